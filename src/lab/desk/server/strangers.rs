//! Limits the connections that have not shown the token.
//!
//! Any user of the machine can open them, and the labs need this process's file descriptors too.
//! The oldest gives way, because refusing the newest would lock the owner out.

use std::collections::VecDeque;

use parking_lot::Mutex;
use tokio::task::AbortHandle;

/// More than a proxy opens to load the page.
const MAX_STRANGERS: usize = 128;

/// The tasks that serve such connections, oldest first.
#[derive(Default)]
pub(crate) struct Strangers(Mutex<VecDeque<AbortHandle>>);

impl Strangers {
    /// Runs `serve`, until it is the oldest of too many.
    pub(crate) fn spawn(&self, serve: impl Future<Output = ()> + Send + 'static) {
        let mut tasks = self.0.lock();
        tasks.retain(|task| !task.is_finished());
        if tasks.len() >= MAX_STRANGERS
            && let Some(oldest) = tasks.pop_front()
        {
            oldest.abort();
        }
        tasks.push_back(tokio::spawn(serve).abort_handle());
    }
}
