//! Tables and numbers as crictl prints them.

/// Columns at least 20 characters wide, three spaces apart. Cells are separated by tabs.
pub(crate) fn table(rows: &[String]) -> String {
    let rows: Vec<Vec<String>> = rows
        .iter()
        .map(|row| row.split('\t').map(str::to_owned).collect())
        .collect();
    go::tabwriter::Layout::spaces(20, 3).table(&rows)
}

/// How long ago a CRI timestamp was.
pub(crate) fn age(unix_nanos: i64) -> String {
    ago(((jiff::Timestamp::now().as_nanosecond() - i128::from(unix_nanos)) / 1_000_000_000) as i64)
}

/// How long ago in words (docker/go-units 0.5 `duration.go`).
fn ago(seconds: i64) -> String {
    let (minutes, hours) = (seconds / 60, (seconds + 1800) / 3600);
    let words = match () {
        () if seconds < 1 => "Less than a second".to_owned(),
        () if seconds == 1 => "1 second".to_owned(),
        () if seconds < 60 => format!("{seconds} seconds"),
        () if minutes == 1 => "About a minute".to_owned(),
        () if minutes < 60 => format!("{minutes} minutes"),
        () if hours == 1 => "About an hour".to_owned(),
        () if hours < 48 => format!("{hours} hours"),
        () if hours < 24 * 7 * 2 => format!("{} days", hours / 24),
        () if hours < 24 * 30 * 2 => format!("{} weeks", hours / 24 / 7),
        () if hours < 24 * 365 * 2 => format!("{} months", hours / 24 / 30),
        () => format!("{} years", hours / 24 / 365),
    };
    format!("{words} ago")
}

/// A size with at least three significant `digits` (docker/go-units 0.5 `size.go`).
pub(crate) fn size(bytes: u64, digits: usize) -> String {
    let mut size = bytes as f64;
    let mut units = ["B", "kB", "MB", "GB"].into_iter();
    let mut unit = units.next().unwrap_or_default();
    while size >= 1000.0 {
        let Some(next) = units.next() else { break };
        size /= 1000.0;
        unit = next;
    }
    let digits = match size {
        size if size >= 100.0 => digits - 3,
        size if size >= 10.0 => digits - 2,
        _ => digits - 1,
    };
    let mut text = format!("{size:.digits$}");
    if text.contains('.') {
        text = text.trim_end_matches('0').trim_end_matches('.').to_owned();
    }
    format!("{text}{unit}")
}

/// The first 13 digits of an id.
pub(crate) fn short_id(id: &str) -> String {
    let id = id.strip_prefix("sha256:").unwrap_or(id);
    id.chars().take(13).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_and_sizes_are_humanized() {
        for (seconds, words) in [
            (0, "Less than a second ago"),
            (1, "1 second ago"),
            (59, "59 seconds ago"),
            (90, "About a minute ago"),
            (3600, "About an hour ago"),
            (60 * 60 * 30, "30 hours ago"),
            (60 * 60 * 72, "3 days ago"),
        ] {
            assert_eq!(ago(seconds), words);
        }
        for (bytes, text) in [(320_368, "320kB"), (57_680_541, "57.7MB"), (5, "5B")] {
            assert_eq!(size(bytes, 3), text);
        }
    }
}
