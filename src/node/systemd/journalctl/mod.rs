//! The `journalctl` program.

mod files;
mod options;

use std::collections::VecDeque;
use std::io::{self, Write as _};
use std::process::{Command, Stdio};
use std::time::Duration;

use jiff::{Timestamp, tz::TimeZone};

use super::journal::{Entry, Reader, format_time};
pub(super) use files::bytes;
use options::{HELP, Options, parse};
use posix::Outcome;

/// The entry point.
pub fn run(words: &[String]) -> Outcome {
    let options = match parse(words) {
        Err(text) if text.is_empty() => {
            println!("{HELP}");
            return Ok(0);
        }
        parsed => parsed?,
    };
    // A closed pipe (`| head`) ends the program quietly.
    sandbox::guest::reset_signals();
    if let Some(action) = &options.action {
        return files::run(action, options.quiet).map(|()| 0);
    }
    let boot = options.boot.map(boot_at).transpose()?;
    let mut reader = Reader::open();
    let found = collect(&mut reader, &options, boot.as_deref());
    let host = posix::hostname();
    let mut text = String::new();
    if found.is_empty() && !options.follow && !options.quiet && options.output.starts_with("short")
    {
        text.push_str("-- No entries --\n");
    }
    for entry in &found {
        text.push_str(&show(entry, &options, &host));
        text.push('\n');
    }
    if options.follow {
        print!("{text}");
        return follow(&mut reader, &options, &host);
    }
    print_paged(&text, &options);
    Ok(u8::from(found.is_empty() && options.grep.is_some()))
}

/// The boot ID for `-b OFFSET`: 1 is the first boot, 0 the current one, -1 the previous one.
fn boot_at(offset: i64) -> Result<String, String> {
    let mut boots: Vec<String> = Vec::new();
    let mut reader = Reader::open();
    while let Some(entry) = reader.next() {
        if boots.last() != Some(&entry.boot) {
            boots.push(entry.boot);
        }
    }
    let last = boots.len() as i64 - 1;
    let index = if offset > 0 {
        offset - 1
    } else {
        last + offset
    };
    let found = usize::try_from(index).ok().and_then(|at| boots.get(at));
    found.cloned().ok_or_else(|| {
        format!(
            "Data from the specified boot ({offset:+}) is not available: No such boot ID in journal"
        )
    })
}

/// The value of a field of an entry, as `-o json` names it.
fn field(entry: &Entry, name: &str) -> Option<String> {
    // Messages from init about a unit have `UNIT` instead of `_SYSTEMD_UNIT`.
    let own = entry.pid != 1;
    match name {
        "_SYSTEMD_UNIT" if own => Some(entry.unit.clone()),
        "UNIT" if !own => Some(entry.unit.clone()),
        "SYSLOG_IDENTIFIER" | "_COMM" => Some(entry.identifier.clone()),
        "_PID" => Some(entry.pid.to_string()),
        "PRIORITY" => Some(entry.priority.to_string()),
        "MESSAGE" => Some(entry.message.clone()),
        "_HOSTNAME" => Some(posix::hostname()),
        "_BOOT_ID" => Some(entry.boot.clone()),
        _ => None,
    }
}

/// Values of one field are alternatives; fields must all match.
fn has_fields(entry: &Entry, wanted: &[(String, String)]) -> bool {
    wanted.iter().all(|(name, _)| {
        let value = field(entry, name);
        wanted
            .iter()
            .any(|(other, wanted)| other == name && value.as_ref() == Some(wanted))
    })
}

fn matches(entry: &Entry, options: &Options, boot: Option<&str>) -> bool {
    let of_unit = |wanted: &String| posix::glob::matches(wanted, &entry.unit);
    // The kernel belongs to the host, so a node's journal has no kernel messages.
    !options.kernel
        && (options.units.is_empty() || options.units.iter().any(of_unit))
        && has_fields(entry, &options.fields)
        && (options.identifiers.is_empty() || options.identifiers.contains(&entry.identifier))
        && options.since.is_none_or(|since| entry.time >= since)
        && options.until.is_none_or(|until| entry.time <= until)
        && (options.priority.as_ref()).is_none_or(|range| range.contains(&entry.priority))
        && (options.grep.as_ref()).is_none_or(|pattern| pattern.is_match(&entry.message))
        && boot.is_none_or(|boot| entry.boot == boot)
}

fn collect(reader: &mut Reader, options: &Options, boot: Option<&str>) -> Vec<Entry> {
    let limit = match (options.lines, options.all_lines) {
        (_, true) => usize::MAX,
        (Some(lines), _) => lines,
        (None, _) if options.follow => 10,
        (None, _) if options.end => 1000,
        (None, _) => usize::MAX,
    };
    let mut kept: VecDeque<Entry> = VecDeque::new();
    while let Some(entry) = reader.next() {
        if matches(&entry, options, boot) {
            kept.push_back(entry);
            if kept.len() > limit {
                kept.pop_front();
            }
        }
    }
    let mut found: Vec<Entry> = kept.into();
    if options.reverse {
        found.reverse();
    }
    found
}

fn show(entry: &Entry, options: &Options, host: &str) -> String {
    let iso = |format: &str| {
        let mut head = match Timestamp::from_microsecond(entry.time) {
            Ok(time) if options.utc => time.to_zoned(TimeZone::UTC).strftime(format).to_string(),
            _ => format_time(entry.time, format),
        };
        if options.hostname {
            head += &format!(" {host}");
        }
        let source = match options.output.as_str() {
            "with-unit" if entry.pid == 1 => "init.scope",
            "with-unit" => &entry.unit,
            _ => &entry.identifier,
        };
        entry.after(&format!("{head} {source}[{}]: ", entry.pid))
    };
    match options.output.as_str() {
        "cat" => entry.message.clone(),
        "json" | "json-pretty" => {
            let fields = serde_json::json!({
                "__REALTIME_TIMESTAMP": entry.time.to_string(),
                "_SYSTEMD_UNIT": entry.unit,
                "SYSLOG_IDENTIFIER": entry.identifier,
                "_PID": entry.pid.to_string(),
                "PRIORITY": entry.priority.to_string(),
                "MESSAGE": entry.message,
                "_HOSTNAME": host,
                "_BOOT_ID": entry.boot,
            });
            match options.output.as_str() {
                "json" => fields.to_string(),
                _ => serde_json::to_string_pretty(&fields).unwrap_or_default(),
            }
        }
        "short-iso" => iso("%Y-%m-%dT%H:%M:%S%z"),
        "short-iso-precise" => iso("%Y-%m-%dT%H:%M:%S.%6f%z"),
        "short-unix" => iso("%s.%6f"),
        "short-precise" => iso("%b %d %H:%M:%S.%6f"),
        "short-full" | "with-unit" => iso("%a %Y-%m-%d %H:%M:%S %Z"),
        _ => iso("%b %d %H:%M:%S"),
    }
}

fn follow(reader: &mut Reader, options: &Options, host: &str) -> Outcome {
    loop {
        while let Some(entry) = reader.next() {
            if matches(&entry, options, None)
                && writeln!(io::stdout(), "{}", show(&entry, options, host)).is_err()
            {
                return Ok(0);
            }
        }
        std::thread::sleep(Duration::from_millis(100));
        reader.follow_rotation();
    }
}

/// Pages long output through `less` on a terminal, like journalctl.
fn print_paged(text: &str, options: &Options) {
    use std::io::IsTerminal as _;
    if !options.no_pager && io::stdout().is_terminal() && text.lines().count() > 20 {
        let mut pager = Command::new("less");
        pager.env("LESS", "FRSXMK").stdin(Stdio::piped());
        if options.end {
            pager.arg("+G");
        }
        if let Ok(mut child) = pager.spawn() {
            if let Some(mut input) = child.stdin.take() {
                let _ = input.write_all(text.as_bytes());
            }
            let _ = child.wait();
            return;
        }
    }
    let _ = io::stdout().write_all(text.as_bytes());
}
