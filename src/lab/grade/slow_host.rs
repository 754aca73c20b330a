//! Keeps a slow machine from costing points.
//!
//! Any check can fail because something didn't answer in time. So while the checks run, a thread
//! sleeps in short steps and measures how late it wakes up. A server that a learner has stopped
//! doesn't delay that thread. A lab that keeps the processors busy does, so it is measured too.
//! Another thread times small writes to the lab's disk, and the lab's own writes are measured likewise.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, Write},
    path::Path,
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::{Duration, Instant},
};

use sandbox::Sandbox;

use crate::verdict::Outcome;

const STEP: Duration = Duration::from_millis(25);
/// The machine is slow if this many steps in a row, one second of sleep, are [`MAX_DELAY`] late in
/// all. That is half of the time for which a check waits for a Pod.
const STEPS: usize = 40;
const MAX_DELAY: Duration = Duration::from_millis(1500);
const READING_INTERVAL: Duration = Duration::from_millis(700);
/// Short-lived processes can use processor time that no reading shows. A lab with more new
/// processes than this from one reading to the next counts as busy.
const MAX_NEW_PROCESSES: usize = 32;
/// A lab that writes more than this from one reading to the next counts as busy.
const MAX_WRITTEN_BYTES: u64 = 4 << 20;
const ATTEMPTS: usize = 3;

/// The processor time of each of the lab's processes, by PID.
type Reading = BTreeMap<i32, Duration>;

/// Whether the machine was slow at some point, given how long each step took.
fn was_slow(steps: &[Duration]) -> bool {
    let delay = |step: &Duration| step.saturating_sub(STEP);
    let mut windows = steps.windows(steps.len().clamp(1, STEPS));
    windows.any(|window| window.iter().map(delay).sum::<Duration>() >= MAX_DELAY)
}

/// To delay the grader, a lab has to keep a processor busy. Half of one allows for CPU quotas.
fn was_busy(before: &Reading, after: &Reading, interval: Duration) -> bool {
    let earlier = |pid| before.get(pid).copied().unwrap_or_default();
    let used = after
        .iter()
        .map(|(pid, time)| time.saturating_sub(earlier(pid)));
    let new = after.keys().filter(|pid| !before.contains_key(pid));
    used.sum::<Duration>() > interval.max(READING_INTERVAL) / 2 || new.count() > MAX_NEW_PROCESSES
}

/// How many bytes the processes have written to disks. Those that can't be inspected count as 0.
fn written_bytes(processes: &Reading) -> u64 {
    let written = |pid| {
        let counters = fs::read_to_string(format!("/proc/{pid}/io")).ok()?;
        counters
            .lines()
            .find_map(|line| line.strip_prefix("write_bytes: ")?.parse::<u64>().ok())
    };
    processes.keys().filter_map(written).sum()
}

/// How long it takes to make a byte durable in `dir`, as etcd must for every write.
fn sync_time(dir: &Path) -> io::Result<Duration> {
    let begun = Instant::now();
    let mut file = tempfile::tempfile_in(dir)?;
    file.write_all(&[0])?;
    file.sync_data()?;
    Ok(begun.elapsed())
}

/// Runs `work`. After each `pause`, and at the end, another thread calls `sample` with the time since
/// the previous call.
fn sampling<T>(
    pause: Duration,
    mut sample: impl FnMut(Duration) + Send,
    work: impl FnOnce() -> T,
) -> T {
    thread::scope(|scope| {
        let (_running, ended) = mpsc::channel::<()>();
        let (mut last, mut is_running) = (Instant::now(), true);
        scope.spawn(move || {
            while is_running {
                is_running = ended.recv_timeout(pause) == Err(RecvTimeoutError::Timeout);
                let before = std::mem::replace(&mut last, Instant::now());
                sample(last - before);
            }
        });
        work()
    })
}

/// Runs `checks`, and again if some fail while the machine is slow. If it stays slow, those failures
/// become "could not check".
pub(crate) fn run<E>(
    sandbox: &Sandbox,
    checks: impl Fn() -> Result<Vec<Outcome>, E>,
) -> Result<Vec<Outcome>, E> {
    repeat(|is_first| {
        let (mut steps, mut is_lab_busy) = (Vec::new(), false);
        let mut is_disk_slow = false;
        // Checks that end sooner haven't waited for the disk.
        let mut try_disk = |interval| {
            is_disk_slow |= interval >= READING_INTERVAL
                && sync_time(sandbox.session_dir()).is_ok_and(|time| time >= MAX_DELAY);
        };
        let with_disk = || sampling(READING_INTERVAL, &mut try_disk, &checks);
        let timed = || sampling(STEP, |step| steps.push(step), with_disk);
        // Reading all processes is costly, and there is rarely a second attempt.
        let outcomes = if is_first {
            timed()
        } else {
            let read = || sandbox.processor_times().unwrap_or_default();
            let mut last = read();
            let mut written = written_bytes(&last);
            let compare = |interval| {
                let before = std::mem::replace(&mut last, read());
                let written_before = std::mem::replace(&mut written, written_bytes(&last));
                is_lab_busy |= was_busy(&before, &last, interval)
                    || written > written_before + MAX_WRITTEN_BYTES;
            };
            sampling(READING_INTERVAL, compare, timed)
        };
        Ok((
            outcomes?,
            (was_slow(&steps) || is_disk_slow) && !is_lab_busy,
        ))
    })
}

/// `attempt` is told whether it is the first, and returns whether the host was slow.
fn repeat<E>(
    mut attempt: impl FnMut(bool) -> Result<(Vec<Outcome>, bool), E>,
) -> Result<Vec<Outcome>, E> {
    let is_failed = |outcome: &Outcome| matches!(outcome, Outcome::Failed { .. });
    let mut outcomes = Vec::new();
    for number in 0..ATTEMPTS {
        let was_slow;
        (outcomes, was_slow) = attempt(number == 0)?;
        if !was_slow || !outcomes.iter().any(is_failed) {
            return Ok(outcomes);
        }
    }
    // The checks share their time for waiting, so one delay can make any of them fail.
    for outcome in outcomes.iter_mut().filter(|outcome| is_failed(outcome)) {
        let reason = "the machine that runs the lab is too slow; try again when it is less busy";
        *outcome = Outcome::grader_error("this", reason);
    }
    Ok(outcomes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_delays_make_a_host_slow() {
        for (what, count, delay_ms, expected) in [
            ("a stopped server", 400, 0, false),
            ("a busy machine", 4000, 20, false),
            ("a short pause", 1, 900, false),
            ("a long pause", 1, 6000, true),
            ("an overloaded machine", 50, 100, true),
        ] {
            let steps = vec![STEP + Duration::from_millis(delay_ms); count];
            assert_eq!(was_slow(&steps), expected, "{what}");
        }
    }

    #[test]
    fn a_lab_is_busy_with_much_processor_time_or_many_new_processes() {
        let ms = Duration::from_millis;
        let before = Reading::from([(1, ms(9000)), (2, ms(9000))]);
        for (used, new, expected) in [(100, 5, false), (900, 0, true), (0, 100, true)] {
            let mut after = Reading::from_iter((10..10 + new).map(|pid| (pid, ms(0))));
            after.insert(1, ms(9000 + used));
            assert_eq!(
                was_busy(&before, &after, ms(1000)),
                expected,
                "{used} {new}"
            );
        }
    }

    #[test]
    fn a_failure_counts_only_if_the_host_was_not_slow() {
        let (pass, fail) = (&Outcome::passed(""), &Outcome::failed("a", "b", "c"));
        for (attempts, verdict) in [
            (&[(fail, false)][..], "failed"),
            (&[(pass, true)], "passed"),
            (&[(fail, true), (pass, true)], "passed"),
            (&[(fail, true), (fail, true), (fail, false)], "failed"),
            (&[(fail, true); 3], "error"),
        ] {
            let mut left = attempts.iter();
            let outcomes = repeat(|_| {
                let (outcome, was_slow) = *left.next().ok_or("too many attempts")?;
                Ok::<_, &str>((vec![outcome.clone(), pass.clone()], was_slow))
            });
            let outcomes = serde_json::json!(outcomes.unwrap());
            assert_eq!(outcomes[0]["verdict"], verdict, "{attempts:?}");
            assert_eq!(outcomes[1]["verdict"], "passed");
        }
    }
}
