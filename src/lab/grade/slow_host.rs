//! Keeps a slow machine from costing points.
//!
//! Any check can fail because something didn't answer in time. So while the checks run, a thread
//! sleeps in short steps and measures how late it wakes up. A server that a learner has stopped
//! doesn't delay that thread. A lab that keeps the processors busy does, so it is measured too.

use std::{
    collections::{BTreeMap, VecDeque},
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
/// The lab's processes are read each time that the delays add up to this, so rarely on a fast machine.
const DELAY_PER_READING: Duration = Duration::from_millis(300);
/// Short-lived processes can use processor time that no reading shows. A lab with more new
/// processes than this from one reading to the next counts as busy.
const MAX_NEW_PROCESSES: usize = 32;
const ATTEMPTS: usize = 3;

/// The processor time of each of the lab's processes, by PID.
type Reading = BTreeMap<i32, Duration>;

/// What was measured during one run of the checks.
#[derive(Default)]
struct Delays {
    recent: VecDeque<Duration>,
    total: Duration,
    since_reading: Duration,
    was_slow: bool,
    last_reading: Option<Reading>,
    lab_processor_time: Duration,
    most_new_processes: usize,
}

impl Delays {
    fn add(&mut self, delay: Duration, read: impl FnOnce() -> Reading) {
        self.recent.push_front(delay);
        self.recent.truncate(STEPS);
        self.was_slow |= self.recent.iter().sum::<Duration>() >= MAX_DELAY;
        self.total += delay;
        self.since_reading += delay;
        if self.since_reading >= DELAY_PER_READING {
            self.add_reading(read());
        }
    }

    fn add_reading(&mut self, now: Reading) {
        if let Some(before) = &self.last_reading {
            for (pid, time) in &now {
                let earlier = before.get(pid).copied().unwrap_or_default();
                self.lab_processor_time += time.saturating_sub(earlier);
            }
            let new = now.keys().filter(|pid| !before.contains_key(pid));
            self.most_new_processes = self.most_new_processes.max(new.count());
        }
        (self.last_reading, self.since_reading) = (Some(now), Duration::ZERO);
    }

    /// To delay the grader, a lab has to run meanwhile. Half of that time allows for CPU quotas.
    fn is_host_to_blame(&self) -> bool {
        self.was_slow
            && self.lab_processor_time < self.total / 2
            && self.most_new_processes <= MAX_NEW_PROCESSES
    }
}

/// Runs `checks`, and again if some fail while the machine is slow. If it stays slow, those failures
/// become "could not check".
pub(crate) fn run<E>(
    sandbox: &Sandbox,
    checks: impl Fn() -> Result<Vec<Outcome>, E>,
) -> Result<Vec<Outcome>, E> {
    repeat(|is_first| {
        let read = || sandbox.processor_times().unwrap_or_default();
        let mut delays = Delays::default();
        if !is_first {
            delays.add_reading(read());
        }
        let (running, ended) = mpsc::channel::<()>();
        let outcomes = thread::scope(|scope| {
            let (delays, mut last) = (&mut delays, Instant::now());
            scope.spawn(move || {
                let mut is_running = true;
                while is_running {
                    is_running = ended.recv_timeout(STEP) == Err(RecvTimeoutError::Timeout);
                    let before = std::mem::replace(&mut last, Instant::now());
                    delays.add((last - before).saturating_sub(STEP), read);
                }
            });
            let _running = running;
            checks()
        });
        Ok((outcomes?, delays.is_host_to_blame()))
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
    fn the_host_is_to_blame_for_long_delays_that_the_lab_did_not_cause() {
        let ms = Duration::from_millis;
        // For each step: its delay, the lab's processor time, and the processes that it replaces.
        for (what, steps, delay, used, replaced, expected) in [
            ("a stopped server", 400, 0, 0, 0, false),
            ("a busy machine", 4000, 20, 1, 0, false),
            ("a short pause", 1, 900, 0, 0, false),
            ("a long pause", 1, 6000, 0, 0, true),
            ("an overloaded machine", 50, 100, 5, 2, true),
            ("endless loops in the lab", 50, 100, 120, 0, false),
            ("short-lived processes in the lab", 50, 100, 5, 100, false),
        ] {
            let mut delays = Delays::default();
            for step in 1..=steps {
                let others = (0..replaced).map(|pid| (step * 1000 + pid, ms(0)));
                let server = (1, ms(used) * i32::unsigned_abs(step));
                delays.add(ms(delay), || others.chain([server]).collect());
            }
            assert_eq!(delays.is_host_to_blame(), expected, "{what}");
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
