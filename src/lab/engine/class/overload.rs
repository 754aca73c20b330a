//! Notices when one run overloads the machine, which can make the checks of others time out.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::{
        atomic::{AtomicU64, Ordering},
        mpsc::{self, RecvTimeoutError},
    },
    thread,
    time::Duration,
};

const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// A cluster has more busy threads than this only for a moment while it starts.
const MAX_BUSY_THREADS_PER_PROCESSOR: usize = 4;
const MIN_BUSY_THREADS: usize = 12;

/// Shared by the runs of a batch.
pub(crate) struct Monitor {
    max_busy_threads: usize,
    /// How often any run was found to overload the machine.
    alarms: AtomicU64,
}

impl Monitor {
    pub(crate) fn new(processors: usize) -> Self {
        Self {
            max_busy_threads: MIN_BUSY_THREADS.max(MAX_BUSY_THREADS_PER_PROCESSOR * processors),
            alarms: AtomicU64::new(0),
        }
    }

    /// Calls `run`, and watches the processes that it starts from this thread. Also returns whether
    /// another run overloaded the machine meanwhile.
    pub(crate) fn watch<T>(&self, run: impl FnOnce() -> T) -> (T, bool) {
        let task = PathBuf::from(format!("/proc/self/task/{}", nix::unistd::gettid()));
        let before = self.alarms.load(Ordering::SeqCst);
        let (running, ended) = mpsc::channel::<()>();
        thread::scope(|scope| {
            let sampler = scope.spawn(move || {
                let (mut own_alarms, mut was_busy) = (0, false);
                while ended.recv_timeout(SAMPLE_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    let is_busy = has_more_busy_threads(&task, self.max_busy_threads);
                    if is_busy && was_busy {
                        own_alarms += 1;
                        self.alarms.fetch_add(1, Ordering::SeqCst);
                    }
                    was_busy = is_busy;
                }
                own_alarms
            });
            let result = run();
            drop(running);
            let own_alarms = sampler.join().unwrap_or(0);
            let alarms = self.alarms.load(Ordering::SeqCst) - before;
            (result, alarms > own_alarms)
        })
    }
}

/// Whether more than `limit` threads that descend from `task`, a directory in `/proc`, are running
/// or waiting for a processor or a disk.
fn has_more_busy_threads(task: &Path, limit: usize) -> bool {
    let (mut tasks, mut busy) = (vec![task.to_owned()], 0);
    while let Some(task) = tasks.pop() {
        // The state follows the name, which is in parentheses and can contain anything.
        let stat = fs::read(task.join("stat")).unwrap_or_default();
        let after_name = stat.rsplit(|byte| *byte == b')').next();
        busy += usize::from(matches!(after_name, Some([b' ', b'R' | b'D', ..])));
        if busy > limit {
            return true;
        }
        let children = fs::read_to_string(task.join("children")).unwrap_or_default();
        for child in children.split_whitespace() {
            let threads = fs::read_dir(format!("/proc/{child}/task")).into_iter();
            tasks.extend(threads.flatten().flatten().map(|thread| thread.path()));
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_is_disturbed_only_by_the_alarms_of_others() {
        let monitor = Monitor::new(1);
        let alarm = || monitor.alarms.fetch_add(1, Ordering::SeqCst);
        assert!(monitor.watch(alarm).1);
        assert!(!monitor.watch(|| ()).1);
    }

    #[test]
    fn a_running_thread_counts_as_busy() {
        let task = Path::new("/proc/thread-self");
        assert!(has_more_busy_threads(task, 0));
        assert!(!has_more_busy_threads(task, 1));
    }
}
