//! Renders the time that a drill took.

use std::time::Duration;

/// As in `2:05`.
pub(crate) fn minutes_and_seconds(time: Duration) -> String {
    format!("{}:{:02}", time.as_secs() / 60, time.as_secs() % 60)
}

/// As in `2:05, 0:55 under par`.
pub(crate) fn against_par(took: Duration, par_minutes: u32) -> String {
    let par = Duration::from_secs(u64::from(par_minutes) * 60);
    let side = if took > par { "over" } else { "under" };
    let [time, difference] = [took, took.abs_diff(par)].map(minutes_and_seconds);
    match took == par {
        true => format!("{time}, exactly par"),
        false => format!("{time}, {difference} {side} par"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_compared_with_par() {
        for (seconds, shown) in [
            (125, "2:05, 0:55 under par"),
            (180, "3:00, exactly par"),
            (4000, "66:40, 63:40 over par"),
        ] {
            assert_eq!(against_par(Duration::from_secs(seconds), 3), shown);
        }
    }
}
