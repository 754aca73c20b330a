//! Limits how long the grader waits for components that may still be starting.

use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

/// The budget for unsuccessful waits, shared by all checks. It covers a manifest that was just
/// edited, yet a dead cluster is reported quickly however many checks need it.
const TOTAL_BUDGET: Duration = Duration::from_secs(5);

/// The pause between attempts starts short and doubles, so that a wrong answer costs little CPU time.
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(50);
const MAX_RETRY_DELAY: Duration = Duration::from_millis(500);

/// The remaining budget. Successful waits are free, because a cluster starts piece by piece.
#[derive(Debug)]
pub(crate) struct RetryBudget(Mutex<Duration>);

impl Default for RetryBudget {
    fn default() -> Self {
        Self(Mutex::new(TOTAL_BUDGET))
    }
}

impl RetryBudget {
    /// Calls `look` at least once, and retries errors for up to `at_most`. `look` should return
    /// `Ok` for any result that waiting won't change.
    ///
    /// # Errors
    /// The error of the last attempt.
    pub(crate) async fn retry<T, E>(
        &self,
        at_most: Duration,
        mut look: impl AsyncFnMut() -> Result<T, E>,
    ) -> Result<T, E> {
        let begun = Instant::now();
        let mut pause = FIRST_RETRY_DELAY;
        loop {
            let seen = look().await;
            let left = at_most
                .min(self.remaining())
                .saturating_sub(begun.elapsed());
            if seen.is_ok() || left < FIRST_RETRY_DELAY {
                if seen.is_err() {
                    self.take(begun.elapsed());
                }
                return seen;
            }
            tokio::time::sleep(pause.min(left)).await;
            pause = MAX_RETRY_DELAY.min(pause * 2);
        }
    }

    fn remaining(&self) -> Duration {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take(&self, waited: Duration) {
        let mut left = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *left = left.saturating_sub(waited);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOREVER: Duration = Duration::from_secs(1 << 30);

    /// Waits for something that never happens, and returns the number of attempts.
    async fn failed_attempts(budget: &RetryBudget) -> u32 {
        let mut attempts = 0;
        let result = budget.retry(FOREVER, async || {
            attempts += 1;
            Err::<(), _>("not yet")
        });
        assert_eq!(result.await, Err("not yet"));
        attempts
    }

    #[tokio::test]
    async fn a_failed_wait_uses_up_the_budget() {
        let budget = RetryBudget(Mutex::new(Duration::from_millis(250)));
        failed_attempts(&budget).await;
        assert!(budget.remaining() < FIRST_RETRY_DELAY);
        assert_eq!(failed_attempts(&budget).await, 1);
    }

    #[tokio::test]
    async fn a_successful_wait_is_free() {
        let budget = RetryBudget(Mutex::new(FOREVER));
        let mut attempts = 0;
        let result = budget.retry(FOREVER, async || {
            attempts += 1;
            if attempts < 3 { Err(()) } else { Ok(attempts) }
        });
        assert_eq!(result.await, Ok(3));
        assert_eq!(budget.remaining(), FOREVER);
    }
}
