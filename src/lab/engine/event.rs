//! What the engine reports while a caller waits.

use std::{
    fmt,
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::Duration,
};

use serde::{Deserialize, Serialize};

/// Receives events, possibly on another thread than the caller's.
pub type OnEvent<'a> = &'a (dyn Fn(Event) + Sync);

/// What the engine reports while it works, for a front end to show.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// A lab that is starting has reached this step.
    Starting(StartStep),
    /// The check of this name has begun.
    Checking(String),
    /// After a resume or a reboot, the API server is taking longer than a healthy one would.
    AwaitingApi,
    /// It never responded. The lab goes on, since the student may be in the middle of a repair.
    ApiUnavailable,
    /// After a resume, what worked on leaving is taking a while to come back.
    Settling,
    /// Something has gone wrong that the user should know of, but the work goes on.
    Warning(String),
    /// The node of this name is shutting down or coming back.
    Node(String, NodeChange),
    /// A script has not ended well.
    Script(ScriptEnd),
}

/// What has ended a script.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScriptEnd {
    /// Its shell exited with this status, such as `exit status: 1`.
    Failed(String),
    /// Its node shut down.
    Shutdown,
    /// It exceeded the limit that this clause describes. The current state is graded.
    Killed(String),
    /// The nodes exceeded the limit that this clause describes, so no check is made.
    NodesStopped(String),
}

/// Does `work`, and reports `event` if that takes longer than `quiet`.
pub(crate) fn notify_if_slow<T>(
    quiet: Duration,
    event: Event,
    on_event: OnEvent<'_>,
    work: impl FnOnce() -> T,
) -> T {
    let (done, waiting) = mpsc::channel::<()>();
    thread::scope(|scope| {
        scope.spawn(move || {
            if waiting.recv_timeout(quiet) == Err(RecvTimeoutError::Timeout) {
                on_event(event);
            }
        });
        let _done = done;
        work()
    })
}

/// The steps of starting a lab, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum StartStep {
    /// The nodes boot.
    Nodes,
    /// The cluster comes up.
    Cluster,
    /// One of the lab's own steps. `number` starts at 1.
    Setup {
        /// The position of the step that is running.
        number: usize,
        /// How many setup steps there are.
        total: usize,
    },
    /// The grader records the original state.
    Baseline,
    /// The lab's faults are injected.
    Faults,
}

impl fmt::Display for StartStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nodes => f.write_str("the nodes"),
            Self::Cluster => f.write_str("the cluster"),
            Self::Setup { number, total } => {
                write!(f, "step {number} of {total} of the lab's setup")
            }
            Self::Baseline => f.write_str("recording the original state"),
            Self::Faults => f.write_str("final preparations"),
        }
    }
}

/// A change in a node's power state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeChange {
    /// The node is stopping its services.
    ShuttingDown,
    /// The node has stopped, and is booting again.
    Rebooting,
    /// The node has stopped, and doesn't boot again by itself.
    SwitchedOff,
    /// The student's shell runs there, so it can't stay off.
    SwitchingOn,
    /// The node has booted.
    Up,
}
