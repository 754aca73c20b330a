//! Waiting for conditions, so that no test depends on the machine's speed.

use std::fmt::Display;
use std::thread;
use std::time::{Duration, Instant};

/// The limit for anything that a test expects to happen. It only turns a hang into a failure, so
/// it is far longer than an overloaded machine needs.
pub const TIMEOUT: Duration = Duration::from_secs(180);

/// Calls `probe` until it succeeds or [`TIMEOUT`] has passed, and returns its last result.
/// The pauses grow from 2 to 250 ms.
pub fn poll<T, E>(mut probe: impl FnMut() -> Result<T, E>) -> Result<T, E> {
    let start = Instant::now();
    loop {
        let result = probe();
        let waited = start.elapsed();
        if result.is_ok() || waited > TIMEOUT {
            return result;
        }
        thread::sleep((waited / 8).clamp(Duration::from_millis(2), Duration::from_millis(250)));
    }
}

/// Calls `probe` until it succeeds, and returns its value.
///
/// # Panics
/// After [`TIMEOUT`], with `what` and the last error.
#[track_caller]
pub fn eventually<T>(what: &str, probe: impl FnMut() -> Result<T, String>) -> T {
    match poll(probe) {
        Ok(value) => value,
        Err(error) => panic!("timed out waiting for {what}: {error}"),
    }
}

/// [`eventually`] for a condition that has no value and no details to report.
#[track_caller]
pub fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    eventually(what, || ensure(condition(), "still false"));
}

/// Checks that `probe` succeeds five times, spread over at least `period`. A slow machine
/// can't make this fail, but may hide a violation: first wait for a sign that the system has acted.
///
/// # Panics
/// On the first error.
#[track_caller]
pub fn consistently(what: &str, period: Duration, mut probe: impl FnMut() -> Result<(), String>) {
    for sample in 0..5 {
        if sample > 0 {
            thread::sleep(period / 4);
        }
        if let Err(error) = probe() {
            panic!("expected {what} to hold: {error}");
        }
    }
}

/// A probe's result: an error with `details` unless `condition` holds.
pub fn ensure(condition: bool, details: impl Display) -> Result<(), String> {
    condition.then_some(()).ok_or_else(|| details.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn eventually_returns_the_first_success() {
        let mut results = [Err("a".into()), Err("b".into()), Ok(1), Ok(2)].into_iter();
        assert_eq!(eventually("a number", || results.next().unwrap()), 1);
    }

    #[test]
    #[should_panic(expected = "expected a small count to hold: 5")]
    fn consistently_notices_a_late_violation() {
        let mut count = 0;
        consistently("a small count", Duration::ZERO, || {
            count += 1;
            ensure(count < 5, count)
        });
    }
}
