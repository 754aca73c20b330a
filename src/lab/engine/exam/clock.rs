//! The exam's clock: warnings, the end, and the time that prompts show.

use std::{sync::PoisonError, time::Duration};

use sandbox::Sandbox;

use super::{Ending, Event, Exam, base};
use crate::{
    Error,
    state::{self, session::Session},
};

const WARNING_MINUTES: [u64; 3] = [5, 15, 30];

/// The clock is the date, which goes on while the machine sleeps, so it has to be looked at.
const TICK: Duration = Duration::from_secs(1);

impl Exam {
    /// Gives the warnings, and returns when the exam ends.
    pub(super) fn keep_time(&self, base: &Sandbox, on_event: &dyn Fn(Event)) -> Ending {
        let mut before = self.state().seconds_left();
        loop {
            let state = self.state();
            if let Some(ending) = state.ending() {
                return ending;
            }
            let now = state.seconds_left();
            if let Some(minutes_left) = warning(before, now) {
                drop(state);
                base::warn(base, minutes_left);
                on_event(Event::Warning { minutes_left });
            } else {
                let woken = self.changed.wait_timeout(state, TICK);
                drop(woken.unwrap_or_else(PoisonError::into_inner));
            }
            before = now;
        }
    }
}

/// The minutes to warn of, if the time left has passed a mark on its way from `before` to `now`.
fn warning(before_seconds: u64, now_seconds: u64) -> Option<u64> {
    let is_passed = |minutes: &u64| (now_seconds..before_seconds).contains(&(minutes * 60));
    // After a jump, the mark itself would be untrue.
    let left = now_seconds.div_ceil(60);
    WARNING_MINUTES.iter().any(is_passed).then_some(left)
}

/// Tells the prompts on the machines of `session` when the time is up.
pub(super) fn publish(session: &Session, deadline: i64) -> Result<(), Error> {
    let path = session.lab_dir().join("deadline");
    Ok(state::write(
        &path,
        format!("{deadline}\n").as_bytes(),
        0o644,
    )?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_mark_gives_one_warning() {
        let seconds = (0..7200).rev();
        let given: Vec<_> = seconds
            .filter_map(|now| Some((now, warning(now + 1, now)?)))
            .collect();
        assert_eq!(given, [(1800, 30), (900, 15), (300, 5)]);
        for (before, now, minutes) in [(1800, 1799, None), (300, 300, None), (7200, 530, Some(9))] {
            assert_eq!(warning(before, now), minutes, "{before} to {now}");
        }
    }
}
