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
pub struct RetryBudget(Mutex<Duration>);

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
    pub async fn retry<T, E>(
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

    /// How often and how long something that never comes is looked at.
    async fn wait_in_vain(retry_budget: &RetryBudget) -> (u32, Duration) {
        let (mut looks, begun) = (0, Instant::now());
        let seen = retry_budget.retry(Duration::from_secs(3), async || {
            looks += 1;
            Err::<(), _>("not yet")
        });
        assert_eq!(seen.await, Err("not yet"));
        (looks, begun.elapsed())
    }

    #[tokio::test]
    async fn a_failed_wait_exhausts_the_budget_and_later_checks_try_once() {
        let retry_budget = RetryBudget(Mutex::new(Duration::from_millis(250)));
        let (looks, waited) = wait_in_vain(&retry_budget).await;
        assert!(looks > 1, "{looks}");
        assert!(waited < Duration::from_secs(3), "{waited:?}");
        retry_budget.take(Duration::from_millis(250));
        assert_eq!(wait_in_vain(&retry_budget).await.0, 1);
    }

    #[tokio::test]
    async fn a_successful_wait_costs_no_budget() {
        let retry_budget = RetryBudget::default();
        let mut looks = 0;
        let seen = retry_budget.retry(Duration::from_secs(3), async || {
            looks += 1;
            if looks < 3 { Err(()) } else { Ok(looks) }
        });
        assert_eq!(seen.await, Ok(3));
        assert_eq!(retry_budget.remaining(), TOTAL_BUDGET);
    }
}
