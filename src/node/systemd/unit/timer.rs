//! `[Timer]` of a unit file (systemd.timer(5)).

use std::time::Duration;

use jiff::{Timestamp, Zoned, tz::TimeZone};

use super::calendar::Calendar;
use crate::syntax::duration;

/// When a timer elapses; empty lists mean never.
#[derive(Debug, Clone, Default)]
pub(crate) struct Timer {
    pub(crate) calendar: Vec<Calendar>,
    /// OnActiveSec=: once, this long after the timer started.
    pub(crate) once: Vec<Duration>,
    /// OnBootSec= and OnStartupSec=: once, this long after the node booted.
    pub(crate) after_boot: Vec<Duration>,
    /// OnUnitActiveSec=: this long after the unit last started.
    pub(crate) after_start: Vec<Duration>,
    /// OnUnitInactiveSec=: this long after the unit last stopped.
    pub(crate) after_end: Vec<Duration>,
    /// Unit=; by default the service of the same name.
    pub(crate) unit: Option<String>,
    /// systemd's error message for an invalid setting.
    pub(crate) error: Option<String>,
}

impl Timer {
    /// Whether it can elapse at all.
    pub(crate) fn is_set(&self) -> bool {
        !(self.calendar.is_empty()
            && self.once.is_empty()
            && self.after_boot.is_empty()
            && self.after_start.is_empty()
            && self.after_end.is_empty())
    }

    /// The seconds between its runs, or why there is no such number.
    pub(crate) fn period(&self) -> Result<u64, String> {
        /// Enough to see a whole week of a half-hourly timer.
        const RUNS: usize = 400;
        let next = |from: &Zoned| self.calendar.iter().filter_map(|one| one.next(from)).min();
        let first = next(&Timestamp::now().to_zoned(TimeZone::UTC));
        let runs = std::iter::successors(first, next).take(RUNS);
        let runs = Vec::from_iter(runs.map(|run| run.timestamp().as_second()));
        let span = self.after_start.iter().chain(&self.after_end).min();
        let span = span.map_or(u64::MAX, Duration::as_secs);
        let mut gaps = runs.windows(2).map(|two| two[1].abs_diff(two[0]).min(span));
        let start = self.once.iter().chain(&self.after_boot).min();
        match (gaps.next(), start) {
            (Some(gap), _) if gaps.all(|other| other == gap) => Ok(gap),
            (Some(_), _) => Err("it runs at uneven intervals".into()),
            _ if span == u64::MAX => Err("it doesn't repeat".into()),
            (_, None) => Err("nothing triggers it for the first time".into()),
            (_, Some(start)) if start.as_secs() > span => Err("its first run is late".into()),
            _ => Ok(span),
        }
    }

    pub(super) fn set(&mut self, key: &str, value: &str) {
        if key.starts_with("On") && value.is_empty() {
            // An empty assignment resets the triggers of all kinds.
            *self = Self {
                unit: self.unit.take(),
                ..Self::default()
            };
            return;
        }
        let list = match key {
            "OnCalendar" => return self.set_calendar(value),
            "Unit" => {
                self.unit = Some(value.to_owned());
                return;
            }
            "OnActiveSec" => &mut self.once,
            "OnBootSec" | "OnStartupSec" => &mut self.after_boot,
            "OnUnitActiveSec" => &mut self.after_start,
            "OnUnitInactiveSec" => &mut self.after_end,
            // Accuracy, delays and wake-ups make no difference here.
            _ => return,
        };
        match duration(value) {
            Some(span) => list.push(span),
            None => {
                self.error = Some(format!("Failed to parse {key}= setting, ignoring: {value}"));
            }
        }
    }

    fn set_calendar(&mut self, value: &str) {
        match Calendar::parse(value) {
            Some(calendar) => self.calendar.push(calendar),
            None => {
                self.error = Some(format!(
                    "Failed to parse calendar specification, ignoring: {value}"
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_evenly_repeating_timers_have_a_period() {
        for (settings, period) in [
            ("OnCalendar=*:0/30", Some(1800)),
            ("OnCalendar=hourly;OnCalendar=*:30", Some(1800)),
            ("OnCalendar=*:30", Some(3600)),
            ("OnCalendar=Mon..Fri *:0/30", None),
            ("OnBootSec=1min;OnUnitActiveSec=30min", Some(1800)),
            ("OnBootSec=1d;OnUnitActiveSec=30min", None),
            ("OnUnitActiveSec=30min", None),
            ("OnBootSec=30min", None),
        ] {
            let mut timer = Timer::default();
            for (key, value) in settings.split(';').filter_map(|one| one.split_once('=')) {
                timer.set(key, value);
            }
            assert_eq!(timer.period().ok(), period, "{settings}");
        }
    }
}
