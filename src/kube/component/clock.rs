//! The wall clock. Timers and monotonic time come from the tokio runtime.

use kube_api::time::rfc3339;
use tokio::time::Instant;

/// Where a component reads the date and time.
#[derive(Clone, Copy)]
pub enum Clock {
    System,
    /// Shows `start_s` at `start`, and then follows the runtime's time, which a test can pause.
    Simulated {
        start_s: i64,
        start: Instant,
    },
}

impl Clock {
    /// Microseconds since the Unix epoch.
    pub fn now_us(self) -> i64 {
        match self {
            Self::System => crate::host::now_micro(),
            Self::Simulated { start_s, start } => {
                start_s * 1_000_000 + start.elapsed().as_micros() as i64
            }
        }
    }

    /// Seconds since the Unix epoch.
    pub fn now(self) -> i64 {
        self.now_us() / 1_000_000
    }

    /// The time as the API writes it: `2026-01-02T03:04:05Z`.
    pub fn rfc3339(self) -> String {
        rfc3339(self.now())
    }
}
