//! The back-off for restarts and image pulls: none at first, then doubling from 10 s to 5 min
//! (Kubernetes 1.37 `pkg/kubelet/kubelet.go`).

use std::time::Duration;

const INITIAL: Duration = Duration::from_secs(10);
const MAX: Duration = Duration::from_secs(300);
/// A container that has run this long starts over without a back-off.
pub(crate) const RESET_AFTER: Duration = Duration::from_secs(600);

/// The delay that follows `delay`.
pub(crate) fn next(delay: Duration) -> Duration {
    (delay * 2).clamp(INITIAL, MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_delay_doubles_up_to_five_minutes() {
        let delays = std::iter::successors(Some(Duration::ZERO), |delay| Some(next(*delay)));
        let seconds: Vec<u64> = delays.take(8).map(|delay| delay.as_secs()).collect();
        assert_eq!(seconds, [0, 10, 20, 40, 80, 160, 300, 300]);
    }
}
