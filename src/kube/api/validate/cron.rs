//! Validation of cron schedules such as `*/5 8-18 * * mon`, with the errors of `robfig/cron` v3.

/// The allowed values of one schedule field.
struct Place {
    least: u64,
    most: u64,
    names: &'static [&'static str],
}

const PLACES: [Place; 5] = [
    Place {
        least: 0,
        most: 59,
        names: &[],
    },
    Place {
        least: 0,
        most: 23,
        names: &[],
    },
    Place {
        least: 1,
        most: 31,
        names: &[],
    },
    Place {
        least: 1,
        most: 12,
        names: &[
            "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
        ],
    },
    Place {
        least: 0,
        most: 6,
        names: &["sun", "mon", "tue", "wed", "thu", "fri", "sat"],
    },
];

/// Why `schedule` is invalid; `None` if it is valid.
pub(super) fn problem(schedule: &str) -> Option<String> {
    parse(schedule).err()
}

fn parse(schedule: &str) -> Result<(), String> {
    let mut rest = schedule;
    if rest.starts_with("TZ=") || rest.starts_with("CRON_TZ=") {
        rest = rest.split_once(' ').map_or("", |(_, rest)| rest.trim());
    }
    if let Some(duration) = rest.strip_prefix("@every ") {
        return every(duration);
    }
    match rest {
        "@yearly" | "@annually" | "@monthly" | "@weekly" | "@daily" | "@midnight" | "@hourly" => {
            return Ok(());
        }
        _ if rest.starts_with('@') => return Err(format!("unrecognized descriptor: {rest}")),
        _ => {}
    }
    let fields: Vec<&str> = rest.split_whitespace().collect();
    if fields.len() != PLACES.len() {
        return Err(format!(
            "expected exactly 5 fields, found {}: [{}]",
            fields.len(),
            fields.join(" ")
        ));
    }
    let mut ranges = fields.iter().zip(&PLACES).flat_map(|(field, place)| {
        let parts = field.split(',').filter(|part| !part.is_empty());
        parts.map(move |part| range(part, place))
    });
    ranges.find(Result::is_err).unwrap_or(Ok(()))
}

fn range(text: &str, place: &Place) -> Result<(), String> {
    let (span, step) = match text.split_once('/') {
        Some((_, step)) if step.contains('/') => return Err(format!("too many slashes: {text}")),
        Some((span, step)) => (span, Some(step)),
        None => (text, None),
    };
    let (first, last) = match span.split_once('-') {
        Some((first, last)) => (first, Some(last)),
        None => (span, None),
    };
    let (start, mut end) = if matches!(first, "*" | "?") {
        (place.least, place.most)
    } else {
        let start = number(first, place)?;
        match last {
            Some(last) if last.contains('-') => return Err(format!("too many hyphens: {text}")),
            Some(last) => (start, number(last, place)?),
            None => (start, start),
        }
    };
    let mut by = 1;
    if let Some(step) = step {
        by = plain_number(step)?;
        // `N/step` means from N to the end.
        if last.is_none() {
            end = place.most;
        }
    }
    let Place { least, most, .. } = place;
    if start < *least {
        return Err(format!(
            "beginning of range ({start}) below minimum ({least}): {text}"
        ));
    }
    if end > *most {
        return Err(format!(
            "end of range ({end}) above maximum ({most}): {text}"
        ));
    }
    if start > end {
        return Err(format!(
            "beginning of range ({start}) beyond end of range ({end}): {text}"
        ));
    }
    if by == 0 {
        return Err(format!("step of range should be a positive number: {text}"));
    }
    Ok(())
}

fn number(text: &str, place: &Place) -> Result<u64, String> {
    let lower = text.to_lowercase();
    match place.names.iter().position(|name| *name == lower) {
        Some(index) => Ok(place.least + index as u64),
        None => plain_number(text),
    }
}

fn plain_number(text: &str) -> Result<u64, String> {
    let number = go::strconv::atoi(text)
        .map_err(|error| format!("failed to parse int from {text}: {error}"))?;
    u64::try_from(number).map_err(|_| format!("negative number ({number}) not allowed: {text}"))
}

/// A duration as Go writes it, e.g. `1h30m`.
fn every(text: &str) -> Result<(), String> {
    go::parse_duration(text)
        .map(drop)
        .map_err(|error| format!("failed to parse duration @every {text}: {error}"))
}

#[cfg(test)]
mod tests {
    use super::problem;

    #[test]
    fn schedules_have_the_errors_of_the_reference() {
        for good in [
            "* * * * *",
            "*/5 8-18 ? jan-mar MON,fri",
            "0/15 0 1,15 * 0",
            "@hourly",
            "@every 1h30m",
            "TZ=UTC 0 0 * * *",
        ] {
            assert_eq!(problem(good), None, "{good}");
        }
        for (bad, why) in [
            ("61 * * * *", "end of range (61) above maximum (59): 61"),
            ("* * 0 * *", "beginning of range (0) below minimum (1): 0"),
            (
                "5-1 * * * *",
                "beginning of range (5) beyond end of range (1): 5-1",
            ),
            (
                "*/0 * * * *",
                "step of range should be a positive number: */0",
            ),
            ("* * *", "expected exactly 5 fields, found 3: [* * *]"),
            ("* * * * 7", "end of range (7) above maximum (6): 7"),
            (
                "a * * * *",
                "failed to parse int from a: strconv.Atoi: parsing \"a\": invalid syntax",
            ),
            ("1-2-3 * * * *", "too many hyphens: 1-2-3"),
            ("1/2/3 * * * *", "too many slashes: 1/2/3"),
            ("@foo", "unrecognized descriptor: @foo"),
            (
                "@every x",
                "failed to parse duration @every x: time: invalid duration \"x\"",
            ),
        ] {
            assert_eq!(problem(bad).as_deref(), Some(why), "{bad}");
        }
    }
}
