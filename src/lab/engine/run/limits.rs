//! Runs a script with limits on time and output. Those on memory and disk usage are in `guard`.

use std::{
    fmt, fs,
    io::{self, Read},
    process::{Child, Command, ExitStatus},
    thread,
    time::{Duration, Instant},
};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::script::streams::Streams;

/// Limits for a script. 0 means no limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Limits {
    /// Seconds. After that, the script is stopped and the state is graded.
    pub time_limit: u64,
    /// MiB, with the same effect.
    pub output_limit: u64,
    /// MiB of processes and in-memory files. Beyond that, the nodes are stopped without grading.
    pub memory_limit: u64,
    /// MiB of the nodes' files, with the same effect.
    pub disk_limit: u64,
}

/// Why a script was stopped early.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Exceeded {
    /// Seconds.
    Time(u64),
    /// MiB.
    Output(u64),
    /// MiB.
    Memory(u64),
    /// MiB.
    Disk(u64),
    /// The nodes kept this in use, and it could be of any size.
    Unmeasured(String),
    /// Another terminal stopped the lab.
    Stopped,
}

impl fmt::Display for Exceeded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Time(seconds) => write!(f, "the script ran for more than {seconds} s"),
            Self::Output(mib) => write!(f, "the script printed more than {mib} MiB"),
            Self::Memory(mib) => {
                write!(f, "the nodes used more than {mib} MiB of memory")
            }
            Self::Disk(mib) => write!(f, "the nodes' files used more than {mib} MiB"),
            Self::Unmeasured(what) => write!(f, "the limits could not be checked for {what}"),
            Self::Stopped => f.write_str("another terminal stopped the lab"),
        }
    }
}

/// How often the limits are polled.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How often a command that has just started is polled.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Runs a script within the time and output limits; a `Guard` sees to the others. `is_stopped` is
/// polled, and cancels the run.
pub(super) fn run(
    shell: Command,
    streams: Streams,
    limits: &Limits,
    is_stopped: &dyn Fn() -> bool,
) -> io::Result<(ExitStatus, Option<Exceeded>)> {
    let max_bytes = match limits.output_limit {
        0 => u64::MAX,
        limit => mib(limit),
    };
    let (mut child, output) = streams.spawn(shell, max_bytes)?;
    let (status, exceeded) = wait_or_kill(&mut child, |ran| match is_stopped() {
        true => Some(Exceeded::Stopped),
        false => exceeded_limit(limits, ran, output.printed_bytes()),
    })?;
    output.drain();
    // A fast script can exceed a limit and exit between two polls.
    let exceeded = exceeded.or_else(|| output_exceeded(limits, output.printed_bytes()));
    Ok((status, exceeded))
}

/// Waits for a node's command, or kills it once `reason_to_kill` has one for the time so far.
pub(super) fn wait_or_kill<T>(
    child: &mut Child,
    reason_to_kill: impl Fn(Duration) -> Option<T>,
) -> io::Result<(ExitStatus, Option<T>)> {
    let begun = Instant::now();
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok((status, None));
        }
        if let Some(reason) = reason_to_kill(begun.elapsed()) {
            // This also kills the process in the node.
            child.kill()?;
            return Ok((child.wait()?, Some(reason)));
        }
        // Long commands are polled less often.
        thread::sleep((begun.elapsed() / 64).clamp(MIN_POLL_INTERVAL, POLL_INTERVAL));
    }
}

/// The last `max_bytes` of a file of output, which a script may have made very long.
///
/// # Errors
/// It can't be read.
pub(crate) fn tail(file: &mut fs::File, max_bytes: u64) -> io::Result<String> {
    let start = file.metadata()?.len().saturating_sub(max_bytes);
    io::Seek::seek(file, io::SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(max_bytes).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

pub(crate) fn mib(limit: u64) -> u64 {
    limit.saturating_mul(1 << 20)
}

fn exceeded_limit(limits: &Limits, ran: Duration, printed: u64) -> Option<Exceeded> {
    if limits.time_limit > 0 && ran >= Duration::from_secs(limits.time_limit) {
        return Some(Exceeded::Time(limits.time_limit));
    }
    output_exceeded(limits, printed)
}

fn output_exceeded(limits: &Limits, printed: u64) -> Option<Exceeded> {
    let limit = limits.output_limit;
    (limit > 0 && printed > mib(limit)).then_some(Exceeded::Output(limit))
}

#[cfg(test)]
mod tests {
    use std::{
        io::Write,
        sync::{Arc, Mutex},
    };

    use super::*;

    /// Captures the output.
    #[derive(Clone, Default)]
    struct Screen(Arc<Mutex<Vec<u8>>>);

    impl Write for Screen {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().expect("a screen").write(bytes)
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn streams(screen: Screen) -> Streams {
        Streams {
            script: Box::new(io::empty()),
            stdout: None,
            stderr: Box::new(screen),
        }
    }

    fn shell(script: &str, limits: Limits) -> (String, bool, Option<Exceeded>) {
        let screen = Screen::default();
        let mut command = Command::new("bash");
        command.args(["-c", script]);
        let (status, exceeded) =
            run(command, streams(screen.clone()), &limits, &|| false).expect("bash runs");
        let text = String::from_utf8(screen.0.lock().expect("a screen").clone()).expect("text");
        (text, status.success(), exceeded)
    }

    #[test]
    fn a_run_ends_at_its_limit() {
        let none = Limits {
            output_limit: 100,
            ..Limits::default()
        };
        let (text, done, exceeded) = shell("echo out; echo err >&2", none);
        assert!(text.contains("out\n") && text.contains("err\n"), "{text}");
        assert_eq!((done, exceeded), (true, None));

        // Background processes don't keep the run from finishing.
        let (text, done, exceeded) = shell("sleep 5 & echo $!", none);
        shell(&format!("kill {text}"), none);
        assert_eq!((done, exceeded), (true, None));

        let limits = Limits {
            time_limit: 1,
            ..none
        };
        let (_, done, exceeded) = shell("exec sleep 100", limits);
        assert_eq!((done, exceeded), (false, Some(Exceeded::Time(1))));

        let limits = Limits {
            output_limit: 1,
            ..none
        };
        let (text, done, exceeded) = shell("exec yes", limits);
        assert!(text.len() < 2 << 20, "{} bytes were kept", text.len());
        assert_eq!((done, exceeded), (false, Some(Exceeded::Output(1))));

        let mut sleep = Command::new("sleep");
        sleep.arg("100");
        let stopped = run(sleep, streams(Screen::default()), &none, &|| true);
        assert_eq!(stopped.expect("sleep runs").1, Some(Exceeded::Stopped));

        // A script that exits before the first poll.
        let limits = Limits {
            output_limit: 1,
            ..none
        };
        let (_, _, exceeded) = shell("exec head -c 3M /dev/zero", limits);
        assert_eq!(exceeded, Some(Exceeded::Output(1)));
    }
}
