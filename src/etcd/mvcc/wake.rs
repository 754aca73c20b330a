//! How the store notifies the tasks that serve watches.

/// Notified when a stream has responses ready. Called with locks held, so it must only wake a task
/// and never call the store.
pub trait Wake: Send + Sync {
    /// Signals that [`crate::WatchStream::take`] has responses.
    fn wake(&self);
}
