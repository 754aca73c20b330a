//! The wall clock. Timers and monotonic time come from the tokio runtime.

use std::time::Duration;

use kube_api::time::rfc3339;
use tokio::time::Instant;

/// Where a component reads the date and time.
#[derive(Clone, Copy)]
pub enum Clock {
    /// The machine's wall clock.
    System,
    /// Shows `start_s` at `start`, and then follows the runtime's time, which a test can pause.
    Simulated {
        /// The first reading, in Unix seconds.
        start_s: i64,
        /// The runtime's time at the first reading.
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

    /// Sleeps between two rounds of a periodic task, until the whole second that is nearest to the
    /// end of `pause`. The tasks of all processes then wake up together, which costs an idle machine
    /// much less than waking up for each. A pause of well under a second is kept as it is.
    pub async fn tick(self, pause: Duration) {
        const SECOND_US: u64 = 1_000_000;
        if pause < Duration::from_millis(750) {
            return tokio::time::sleep(pause).await;
        }
        let now = Duration::from_micros(self.now_us().unsigned_abs() % SECOND_US);
        let end = pause.saturating_add(now + Duration::from_millis(500));
        tokio::time::sleep(Duration::from_secs(end.as_secs()) - now).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_tick_ends_on_the_nearest_whole_second() {
        let start = Instant::now();
        let clock = Clock::Simulated { start_s: 7, start };
        for (pause_ms, end_ms) in [
            (300, 300),
            (1000, 1000),
            (600, 1600),
            (2000, 4000),
            (990, 5000),
        ] {
            clock.tick(Duration::from_millis(pause_ms)).await;
            assert_eq!(start.elapsed().as_millis(), end_ms);
        }
    }
}
