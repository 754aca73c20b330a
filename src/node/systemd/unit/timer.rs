//! `[Timer]` of a unit file (systemd.timer(5)).

use std::time::Duration;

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
