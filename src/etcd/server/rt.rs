//! Timers, tasks, threads and randomness for a member's core (`server` and `raft`).
//!
//! In the program these are tokio's and the operating system's. In tests, the simulator can take
//! their place. So that a seed determines its run, the core gets them nowhere else, waits only
//! with `.await`, and makes every `select!` biased.

use std::{
    any::Any,
    hash::{BuildHasher, RandomState},
    io,
    ops::Range,
    sync::OnceLock,
    time::{Duration, Instant, UNIX_EPOCH},
};

use tokio::{
    runtime::{Handle, RuntimeFlavor},
    task::JoinError,
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

#[cfg(test)]
use crate::testing::executor;

/// The time that timers go by.
pub(crate) fn now() -> Instant {
    #[cfg(test)]
    if executor::active() {
        return executor::instant();
    }
    Instant::now()
}

pub(crate) async fn sleep_until(deadline: Instant) {
    #[cfg(test)]
    if executor::active() {
        return executor::sleep_until((deadline - *executor::EPOCH).as_micros() as u64).await;
    }
    tokio::time::sleep_until(deadline.into()).await;
}

/// Sleeps for `duration`, counted from the first poll.
pub(crate) async fn sleep(duration: Duration) {
    match now().checked_add(duration) {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}

/// Rounds the deadline of a periodic timer to a common grid, so that an idle member's timers share
/// their wake-ups. Periods that don't fit the grid are left alone.
pub(crate) fn align(deadline: Instant, period: Duration) -> Instant {
    const GRID_NS: u128 = 100_000_000;
    static ORIGIN: OnceLock<Instant> = OnceLock::new();
    #[cfg(test)]
    if executor::active() {
        return deadline;
    }
    if !period.as_nanos().is_multiple_of(GRID_NS) {
        return deadline;
    }
    // A whole second of the wall clock, where other processes have their timers too.
    let origin = *ORIGIN.get_or_init(|| {
        let wall = UNIX_EPOCH.elapsed().unwrap_or_default();
        let past = Duration::from_nanos(wall.subsec_nanos().into());
        now().checked_sub(past).unwrap_or_else(now)
    });
    let steps = ((deadline - origin).as_nanos() + GRID_NS / 2) / GRID_NS;
    origin + Duration::from_nanos((steps * GRID_NS) as u64)
}

/// Sleeps for one period of a periodic task; see [`align`].
pub(crate) async fn tick(period: Duration) {
    sleep_until(align(now() + period, period)).await;
}

/// The error of [`timeout`].
#[derive(Debug)]
pub(crate) struct Elapsed;

pub(crate) async fn timeout<T>(
    limit: Duration,
    work: impl Future<Output = T>,
) -> Result<T, Elapsed> {
    tokio::select! {
        biased;
        output = work => Ok(output),
        () = sleep(limit) => Err(Elapsed),
    }
}

pub(crate) async fn yield_now() {
    #[cfg(test)]
    if executor::active() {
        return executor::sleep(1).await;
    }
    tokio::task::yield_now().await;
}

/// Starts a detached task.
pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) {
    // Boxed, so that tokio's task code is compiled once.
    let task: crate::network::BoxFuture<'static, ()> = Box::pin(task);
    #[cfg(test)]
    if executor::active() {
        return executor::spawn(executor::current(), task);
    }
    tokio::spawn(task);
}

/// Runs work that may wait for the disk or compute for long. Fails if it panics.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    #[cfg(test)]
    if executor::active() {
        executor::sleep(executor::thread_delay()).await;
        return Ok(work());
    }
    // The types are erased, so that tokio's task code is compiled once.
    let work: Box<dyn FnOnce() -> Box<dyn Any + Send> + Send> = Box::new(|| Box::new(work()));
    let output = tokio::task::spawn_blocking(work).await?;
    Ok(*output.downcast().expect("the work returns a T"))
}

/// Like [`blocking`], for work that borrows from its task. The other tasks move to another thread.
pub(crate) fn block_in_place<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}

/// A random number for jitter, not for secrets. The range must not be empty.
pub(crate) fn random(range: Range<u64>) -> u64 {
    #[cfg(test)]
    if executor::active() {
        return executor::random(range);
    }
    range.start + RandomState::new().hash_one(()) % (range.end - range.start)
}

/// Tasks and threads that shut down together.
#[derive(Default)]
pub(crate) struct Tasks {
    stop: CancellationToken,
    tracker: TaskTracker,
}

impl Tasks {
    /// Starts a task that is cancelled at shutdown.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let task: crate::network::BoxFuture<'static, ()> = Box::pin(task);
        let task = self.stop.child_token().run_until_cancelled_owned(task);
        spawn(self.tracker.track_future(async {
            task.await;
        }));
    }

    /// Starts a task that isn't cancelled, so it must end when the tasks that feed it do.
    pub(crate) fn spawn_to_completion(&self, task: impl Future<Output = ()> + Send + 'static) {
        let task = self.tracker.track_future(task);
        #[cfg(test)]
        if executor::active() {
            return executor::spawn_thread(task);
        }
        spawn(task);
    }

    /// Runs `work` on its own thread, where it may wait for the disk. It isn't cancelled, so it must
    /// end when the tasks that feed it do. The thread drops `guard` when it ends or panics.
    pub(crate) fn thread(
        &self,
        name: &str,
        guard: impl Send + 'static,
        work: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<()> {
        let work = self.tracker.track_future(work);
        #[cfg(test)]
        if executor::active() {
            executor::spawn_thread(work);
            return Ok(());
        }
        let runtime = Handle::current();
        let thread = std::thread::Builder::new().name(name.into());
        thread.spawn(move || {
            let _guard = guard;
            runtime.block_on(work);
        })?;
        Ok(())
    }

    /// Cancels the tasks, and waits for them and the threads to end.
    pub(crate) async fn shutdown(self) {
        self.stop.cancel();
        self.tracker.close();
        self.tracker.wait().await;
    }
}
