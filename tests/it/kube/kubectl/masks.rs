//! Removes from an answer what may differ between two runs.

use super::NAME;

/// `5s`, `2m10s`, `3d4h`, but not `100m`, which is an amount of CPU.
pub(crate) fn is_age(word: &str) -> bool {
    let mut digits = 0;
    let mut units = 0;
    for c in word.chars() {
        match c {
            '0'..='9' => digits += 1,
            's' | 'm' | 'h' | 'd' | 'y' if digits > 0 => {
                digits = 0;
                units += 1;
            }
            _ => return false,
        }
    }
    units > 0 && digits == 0 && !(units == 1 && word.len() > 3 && word.ends_with('m'))
}

fn is_uid(word: &str) -> bool {
    word.len() == 36
        && word.chars().enumerate().all(|(i, c)| {
            if matches!(i, 8 | 13 | 18 | 23) {
                c == '-'
            } else {
                c.is_ascii_hexdigit()
            }
        })
}

fn is_time(word: &str) -> bool {
    word.len() >= 20
        && word.ends_with('Z')
        && word.as_bytes()[4] == b'-'
        && word.as_bytes()[10] == b'T'
}

pub(crate) fn mask_word(word: &str) -> Option<String> {
    if is_age(word) {
        // An age that grows by a digit between the two is no difference.
        return Some("#".to_owned());
    }
    if is_uid(word) {
        return Some("UID".to_owned());
    }
    if is_time(word) || is_clock(word) {
        return Some("TIME".to_owned());
    }
    // 10.96.0.0/12, the range of services.
    let octets: Vec<u8> = word
        .split('.')
        .filter_map(|part| part.parse().ok())
        .collect();
    if matches!(octets[..], [10, 96..=111, _, _]) {
        return Some("IP".to_owned());
    }
    for prefix in ["kube-api-access-", "kubectl-edit-"] {
        if word.starts_with(prefix) {
            return Some(format!("{prefix}#"));
        }
    }
    let port = word
        .parse::<u32>()
        .is_ok_and(|n| (30000..32768).contains(&n));
    port.then(|| "PORT".to_owned())
}

/// `23:59:59`, as `describe` has it after the date.
fn is_clock(word: &str) -> bool {
    let two_digits = |part: &str| part.len() == 2 && part.bytes().all(|b| b.is_ascii_digit());
    word.split(':').count() == 3 && word.split(':').all(two_digits)
}

/// A log line without its time and process: `W1218 17:30:00.000000    123 `.
fn unstamped(line: &str) -> &str {
    let day = line.get(1..5).unwrap_or_default();
    let is_log = line.starts_with(['I', 'W', 'E', 'F'])
        && day.len() == 4
        && day.bytes().all(|b| b.is_ascii_digit())
        && line.get(5..6) == Some(" ");
    match line.split_once("] ") {
        Some((head, _)) if is_log => &line[head.rfind(' ').unwrap_or(0)..],
        _ => line,
    }
}

/// Replaces what may differ between two runs.
pub(crate) fn mask(text: &str) -> String {
    let text = mask_dates(&text.replace(NAME, "NS")).replace("linux/arm64", "linux/amd64");
    let mut out = String::new();
    for line in text.split_inclusive('\n') {
        let line = without_build(unstamped(line));
        let mut masked = String::new();
        let mut rest = line.as_str();
        while !rest.is_empty() {
            let inside = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | ':' | '+');
            let end = rest.find(|c| !inside(c)).unwrap_or(rest.len());
            if end == 0 {
                let c = rest.chars().next().unwrap_or_default();
                masked.push(c);
                rest = &rest[c.len_utf8()..];
                continue;
            }
            let word = &rest[..end];
            match mask_word(word) {
                // In a table, an age keeps its width, so that the padding after it doesn't vary.
                Some(mask) if is_age(word) && rest[end..].starts_with("  ") => {
                    masked += &format!("{mask:end$}")
                }
                Some(mask) => masked.push_str(&mask),
                None => masked.push_str(word),
            }
            rest = &rest[end..];
        }
        // Versions grow.
        if masked.contains("resourceVersion") || masked.contains("Resource Version:") {
            masked = without_digits(&masked);
        }
        out.push_str(&masked);
    }
    // Addresses vary in length, and so does their padding.
    if out.contains("IP ") || out.contains("PORT") {
        let lines = out
            .lines()
            .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
        return lines.collect::<Vec<_>>().join("\n");
    }
    out
}

/// Masks times such as `Fri, 25 Dec 2026 10:00:00 +0000`, except the fixed ones in the test
/// data, which are all before 2025.
pub(crate) fn mask_dates(text: &str) -> String {
    const LENGTH: usize = "Fri, 25 Dec 2026 10:00:00 +0000".len();
    let parts = text.split_inclusive(" +0000").map(|part| {
        match part.split_at_checked(part.len().wrapping_sub(LENGTH)) {
            Some((before, date))
                if date.ends_with(" +0000")
                    && date.get(3..5) == Some(", ")
                    && date.get(12..16) >= Some("2025") =>
            {
                format!("{before}DATE")
            }
            _ => part.to_owned(),
        }
    });
    parts.collect()
}

fn without_digits(line: &str) -> String {
    let mut out = String::new();
    for c in line.chars() {
        if c.is_ascii_digit() {
            if !out.ends_with('#') {
                out.push('#');
            }
        } else {
            out.push(c);
        }
    }
    out
}

/// A line without the temporary paths of `diff`, build details and certificate hashes.
fn without_build(line: &str) -> String {
    if line.contains("/LIVE-") || line.contains("/MERGED-") {
        let file = line
            .rsplit('/')
            .next()
            .and_then(|rest| rest.split_whitespace().next());
        return format!("{} {}\n", &line[..4], file.unwrap_or_default());
    }
    [
        "v1.37.",
        "gitCommit",
        "buildDate",
        "goVersion",
        "X509SHA256=",
    ]
    .iter()
    .find_map(|word| Some(format!("{}{word}#\n", line.split_once(word)?.0)))
    .unwrap_or_else(|| line.to_owned())
}

/// Removes the lines that client-go logs only when it is slow.
pub(crate) fn without_delays(stderr: &str) -> String {
    let is_delay =
        |line: &str| line.contains("Waited before sending request") || line.contains("Trace[");
    stderr
        .split_inclusive('\n')
        .filter(|line| !is_delay(line))
        .collect()
}
