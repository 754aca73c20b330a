//! Limits incoming connections, so that they never take the file descriptors that the log and the
//! database need. Surplus connections wait in the listen queue.

use std::sync::LazyLock;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tokio::sync::{Semaphore, SemaphorePermit};

/// Descriptors that clients can't use (etcd's `reservedInternalFDNum`).
pub const RESERVED: u64 = 150;

/// The limit on open files. Like Go's runtime, the first call raises it to the hard limit.
pub fn limit() -> u64 {
    static LIMIT: LazyLock<u64> = LazyLock::new(|| {
        let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).unwrap_or((1024, 1024));
        setrlimit(Resource::RLIMIT_NOFILE, hard, hard).map_or(soft, |()| hard)
    });
    *LIMIT
}

/// Waits until another connection may be accepted. `internal` ones, to the peer and metrics
/// ports, may also use a part of the reserve, so that clients can't lock them out.
pub(super) async fn acquire(internal: bool) -> SemaphorePermit<'static> {
    static INTERNAL: Semaphore = Semaphore::const_new(64);
    static SHARED: LazyLock<Semaphore> = LazyLock::new(|| {
        Semaphore::new(limit().saturating_sub(RESERVED).clamp(16, 1 << 28) as usize)
    });
    let permit = tokio::select! {
        biased;
        permit = SHARED.acquire() => permit,
        permit = INTERNAL.acquire(), if internal => permit,
    };
    permit.expect("the semaphores are never closed")
}
