//! A lock that is usually free within microseconds, but that one large request can hold for seconds.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};

/// Longer than a time slice, and much shorter than an election timeout.
const SHORT_WAIT: Duration = Duration::from_millis(20);

/// Calls a function that blocks, after moving the thread's other work elsewhere. Otherwise a few
/// waiting requests would take all threads of a runtime, and stop raft's heartbeats.
pub type Block = fn(&mut dyn FnMut());

pub(crate) struct Lock<T> {
    inner: RwLock<T>,
    block: Option<Block>,
    /// Whether a short wait has already failed, so that others needn't try.
    is_slow: AtomicBool,
}

impl<T> Lock<T> {
    pub(crate) fn new(value: T, block: Option<Block>) -> Self {
        Self {
            inner: RwLock::new(value),
            block,
            is_slow: AtomicBool::new(false),
        }
    }

    pub(crate) fn read(&self) -> RwLockReadGuard<'_, T> {
        let guard = self.inner.try_read_for(self.short_wait());
        guard.unwrap_or_else(|| self.wait(&|| self.inner.read()))
    }

    pub(crate) fn write(&self) -> RwLockWriteGuard<'_, T> {
        let guard = self.inner.try_write_for(self.short_wait());
        guard.unwrap_or_else(|| self.wait(&|| self.inner.write()))
    }

    /// [`Lock::write`], for a lock that is never shared.
    pub(crate) fn lock(&self) -> RwLockWriteGuard<'_, T> {
        self.write()
    }

    fn short_wait(&self) -> Duration {
        if self.is_slow.load(Relaxed) {
            Duration::ZERO
        } else {
            SHORT_WAIT
        }
    }

    #[cold]
    fn wait<Guard>(&self, acquire: &dyn Fn() -> Guard) -> Guard {
        let mut guard = None;
        if let Some(block) = self.block {
            self.is_slow.store(true, Relaxed);
            block(&mut || guard = Some(acquire()));
            self.is_slow.store(false, Relaxed);
        }
        guard.unwrap_or_else(acquire)
    }
}
