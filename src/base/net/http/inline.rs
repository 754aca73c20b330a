//! Runs the streams of an HTTP/2 connection in the connection's own task, and coalesces its writes.
//!
//! By default hyper spawns a task per stream, and h2 flushes after each data frame above 256 bytes.
//! For short requests, those task switches and system calls cost more than the handlers.

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::task::{Context, Poll, Wake, Waker, ready};

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use futures_util::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::{BoxFuture, Stream};

/// Output is written early once this much is buffered.
const BUFFER_BYTES: usize = 64 * 1024;
/// The buffer that an idle connection may keep.
const IDLE_BUFFER_BYTES: usize = 2048;
/// How often a busy connection is polled before other tasks get their turn.
const MAX_ROUNDS: usize = 16;

/// Starts hyper's stream tasks: in their connection, or else on the runtime.
#[derive(Clone)]
pub(super) struct Executor(pub(super) Option<Inline>);

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Executor {
    fn execute(&self, task: F) {
        let task: BoxFuture<'static, ()> = Box::pin(task);
        match &self.0 {
            Some(inline) => {
                let mut shared = inline.0.lock();
                shared.corked = true;
                shared.started.push(task);
            }
            None => drop(tokio::spawn(task)),
        }
    }
}

/// A connection's socket, shared between hyper and [`Inline::drive`].
#[derive(Clone)]
pub(super) struct Inline(Arc<Mutex<Shared>>);

struct Shared {
    stream: Stream,
    /// Whether flushing is left to `drive`. HTTP/1.1 starts no tasks and so is never corked, which
    /// lets an upgraded connection outlive `drive`.
    corked: bool,
    output: Vec<u8>,
    started: Vec<BoxFuture<'static, ()>>,
}

impl Shared {
    fn poll_drain(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.output.is_empty() {
            match ready!(Pin::new(&mut self.stream).poll_write(context, &self.output))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                written => drop(self.output.drain(..written)),
            }
        }
        Poll::Ready(Ok(()))
    }

    fn poll_uncork(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.corked {
            return Poll::Ready(Ok(()));
        }
        let was_full = self.output.len() >= BUFFER_BYTES;
        ready!(self.poll_drain(context))?;
        if was_full {
            // h2 may be waiting for room.
            context.waker().wake_by_ref();
        } else if self.output.capacity() > IDLE_BUFFER_BYTES {
            self.output = Vec::new();
        }
        Pin::new(&mut self.stream).poll_flush(context)
    }
}

/// Records that one part of a task was woken, and wakes the task unless it is running.
struct WakeFlag {
    woken: AtomicBool,
    task: Arc<AtomicWaker>,
}

impl WakeFlag {
    fn new(task: &Arc<AtomicWaker>) -> (Arc<Self>, Waker) {
        let flag = Arc::new(Self {
            woken: AtomicBool::new(true),
            task: task.clone(),
        });
        (flag.clone(), flag.into())
    }
}

impl Wake for WakeFlag {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.woken.store(true, SeqCst);
        self.task.wake();
    }
}

impl Inline {
    pub(super) fn new(stream: Stream) -> Self {
        Self(Arc::new(Mutex::new(Shared {
            stream,
            corked: false,
            output: Vec::new(),
            started: Vec::new(),
        })))
    }

    /// Runs a connection and its streams to the end. Output is written when all of them wait.
    pub(super) async fn drive(self, mut connection: BoxFuture<'_, ()>) {
        let task = Arc::new(AtomicWaker::new());
        let ((io, io_waker), (handlers, handler_waker)) =
            (WakeFlag::new(&task), WakeFlag::new(&task));
        let is_woken = || io.woken.load(SeqCst) || handlers.woken.load(SeqCst);
        let mut streams = FuturesUnordered::new();
        poll_fn(|context| {
            task.take();
            let io_context = &mut Context::from_waker(&io_waker);
            let mut ended = false;
            for _ in 0..MAX_ROUNDS {
                if handlers.woken.swap(false, SeqCst) {
                    let context = &mut Context::from_waker(&handler_waker);
                    while let Poll::Ready(Some(())) = streams.poll_next_unpin(context) {}
                }
                if io.woken.swap(false, SeqCst) {
                    ended = connection.as_mut().poll(io_context).is_ready();
                    for stream in self.0.lock().started.drain(..) {
                        streams.push(stream);
                        handlers.woken.store(true, SeqCst);
                    }
                }
                if ended || !is_woken() {
                    break;
                }
            }
            let flushed = self.0.lock().poll_uncork(io_context);
            if ended || matches!(flushed, Poll::Ready(Err(_))) {
                return Poll::Ready(());
            }
            task.register(context.waker());
            if is_woken() {
                task.wake();
            }
            Poll::Pending
        })
        .await;
    }
}

impl AsyncRead for Inline {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Inline {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        data: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(data)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut shared = self.0.lock();
        if !shared.corked {
            return Pin::new(&mut shared.stream).poll_write_vectored(context, parts);
        }
        if shared.output.len() >= BUFFER_BYTES {
            let drained = shared.poll_drain(context)?;
            if drained.is_pending() && shared.output.len() >= BUFFER_BYTES {
                return Poll::Pending;
            }
        }
        let before = shared.output.len();
        for part in parts {
            let room = BUFFER_BYTES - shared.output.len();
            shared
                .output
                .extend_from_slice(&part[..part.len().min(room)]);
        }
        Poll::Ready(Ok(shared.output.len() - before))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut shared = self.0.lock();
        if shared.corked {
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut shared.stream).poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut shared = self.0.lock();
        ready!(shared.poll_drain(context))?;
        Pin::new(&mut shared.stream).poll_shutdown(context)
    }
}
