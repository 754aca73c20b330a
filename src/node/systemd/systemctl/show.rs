//! Commands that show the state of units: status, list-units, is-active.

use std::fs;

use owo_colors::Style;
use posix::glob::matches;
use sandbox::Result;

use super::super::journal::format_time;
use super::super::journalctl::bytes;
use super::super::manager::Refusal;
use super::files::enablement;
use super::width::{self, last_lines, shorten};
use super::{Options, UnitInfo, all_units, infos, system, uses_colours, warn_outdated};

pub(super) fn check(verb: &str, units: &[String], options: &Options) -> Result<u8> {
    let wanted = if verb == "is-active" {
        "active"
    } else {
        "failed"
    };
    let mut code = if verb == "is-active" { 3 } else { 1 };
    for (_, info) in infos(units)? {
        let state = info.map_or_else(|| "inactive".to_owned(), |info| info.active);
        if state == wanted || (wanted == "active" && state == "reloading") {
            code = 0;
        }
        if !options.quiet {
            println!("{state}");
        }
    }
    Ok(code)
}

/// Whether a unit matches any pattern. An empty list matches all units.
pub(super) fn matches_any(patterns: &[String], name: &str) -> bool {
    patterns.is_empty() || patterns.iter().any(|pattern| matches(pattern, name))
}

pub(super) fn list(patterns: &[String], options: &Options) -> Result<u8> {
    let rows: Vec<(String, UnitInfo)> = all_units()?
        .into_iter()
        .filter(|(name, info)| {
            let shown = options.all || info.active != "inactive" || !options.states.is_empty();
            let states = &options.states;
            shown
                && matches_any(patterns, name)
                && (states.is_empty()
                    || states.contains(&info.active)
                    || states.contains(&info.sub))
                && options.is_of_type(name)
        })
        .collect();
    let widths = [
        rows.iter()
            .map(|(name, _)| name.len())
            .max()
            .unwrap_or(4)
            .max(4),
        rows.iter()
            .map(|(_, info)| info.active.len())
            .max()
            .unwrap_or(6)
            .max(6),
        rows.iter()
            .map(|(_, info)| info.sub.len())
            .max()
            .unwrap_or(3)
            .max(3),
    ];
    let [name_width, active_width, sub_width] = widths;
    let load_width = rows.iter().map(|(_, info)| info.load.len()).max();
    let load_width = load_width.unwrap_or(4);
    let indent = if options.plain { "" } else { "  " };
    if !options.no_legend {
        let (unit, load, active, sub) = ("UNIT", "LOAD", "ACTIVE", "SUB");
        println!(
            "{indent}{unit:<name_width$} {load:<load_width$} {active:<active_width$} {sub:<sub_width$} DESCRIPTION"
        );
    }
    for (name, info) in &rows {
        let mark = if info.active == "failed" && !options.plain {
            "● "
        } else {
            indent
        };
        println!(
            "{mark}{name:<name_width$} {:<load_width$} {:<active_width$} {:<sub_width$} {}",
            info.load, info.active, info.sub, info.description
        );
    }
    if !options.no_legend {
        print!("{}", legend(rows.len(), options));
    }
    Ok(0)
}

/// The legend below a list of units (systemd 252 `output_units_list`).
fn legend(count: usize, options: &Options) -> String {
    let mut text = String::new();
    if count > 0 {
        text += "\nLOAD   = Reflects whether the unit definition was properly loaded.\n\
            ACTIVE = The high-level unit activation state, i.e. generalization of SUB.\n\
            SUB    = The low-level unit activation state, values depend on unit type.\n";
    }
    text += &format!("{count} loaded units listed.");
    let everything = options.all || options.states.iter().any(|state| state == "inactive");
    if !everything && options.states.is_empty() {
        text += " Pass --all to see loaded but inactive units, too.";
    }
    text.push('\n');
    if everything || options.states.is_empty() {
        text += "To show all installed unit files use 'systemctl list-unit-files'.\n";
    }
    text
}

pub(super) fn status(units: &[String], options: &Options) -> Result<u8> {
    let columns = width::columns(options.full);
    if units.is_empty() && !options.all {
        return system::status(options, columns);
    }
    let found = if units.is_empty() {
        all_units()?
            .into_iter()
            .map(|(name, info)| (name, Some(info)))
            .collect()
    } else {
        infos(units)?
    };
    let (mut code, mut shortened) = (0, false);
    for (index, (name, info)) in found.iter().enumerate() {
        let Some(info) = info else {
            eprintln!("Unit {name} could not be found.");
            code = 4;
            continue;
        };
        if index > 0 {
            println!();
        }
        if info.outdated {
            warn_outdated(name);
        }
        print!("{}", describe(name, info, columns));
        let (text, cut) = last_lines(name, options.lines.unwrap_or(10), columns);
        print!("{text}");
        shortened |= cut;
        if code == 0 && !matches!(info.active.as_str(), "active" | "reloading") {
            code = 3;
        }
    }
    if shortened {
        println!("Hint: Some lines were ellipsized, use -l to show in full.");
    }
    Ok(code)
}

fn describe(name: &str, info: &UnitInfo, columns: Option<usize>) -> String {
    let (dot, colour) = match info.active.as_str() {
        "active" | "reloading" => ("●", Style::new().green().bold()),
        "activating" | "deactivating" => ("●", Style::new()),
        "failed" => ("×", Style::new().red().bold()),
        _ => ("○", Style::new()),
    };
    let paint = |text: &str| {
        if uses_colours() {
            colour.style(text).to_string()
        } else {
            text.to_owned()
        }
    };
    let mut text = format!("{} {name}", paint(dot));
    if info.description != name {
        text.push_str(&format!(" - {}", info.description));
    }
    let mut rows = file_rows(name, info);
    rows.push(("Active:", active_line(info, &paint)));
    rows.extend(state_rows(name, info));
    rows.extend(process_rows(name, info, columns));
    for (head, tail) in rows {
        text += &format!("\n{head:>12} {tail}");
    }
    text + "\n"
}

/// Lines of `status`, each with its label.
type Rows = Vec<(&'static str, String)>;

/// Gives only the first of the lines a label.
fn labelled(label: &'static str, lines: impl IntoIterator<Item = String>) -> Rows {
    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    labels.zip(lines).collect()
}

fn file_rows(name: &str, info: &UnitInfo) -> Rows {
    let details = match (info.load.as_str(), enablement(name).unwrap_or("static")) {
        ("masked", _) => format!("Reason: Unit {name} is masked."),
        ("bad-setting", _) => format!("Reason: {}", Refusal::BadSetting(name.to_string())),
        (_, "static") => format!("{}; static", info.path),
        (_, state) => format!("{}; {state}; preset: enabled", info.path),
    };
    let files = info
        .drop_ins
        .iter()
        .filter_map(|path| path.rsplit_once('/'));
    let mut lines = Vec::new();
    for group in Vec::from_iter(files).chunk_by(|one, other| one.0 == other.0) {
        let names: Vec<_> = group.iter().map(|(_, name)| *name).collect();
        lines.extend([group[0].0.to_owned(), format!("└─{}", names.join(", "))]);
    }
    let loaded = vec![("Loaded:", format!("{} ({details})", info.load))];
    [loaded, labelled("Drop-In:", lines)].concat()
}

fn state_rows(name: &str, info: &UnitInfo) -> Rows {
    let now = jiff::Timestamp::now().as_microsecond();
    let when = |micros: i64| {
        let span = time_span(micros.abs_diff(now));
        format!("{}; {span}", format_time(micros, "%a %Y-%m-%d %H:%M:%S %Z"))
    };
    let mut rows = Vec::new();
    if matches!(info.active.as_str(), "inactive" | "failed") {
        rows.extend(info.active_us.map(|span| ("Duration:", time_span(span))));
    }
    let triggers = info.triggered_by.iter().map(|other| format!("● {other}"));
    rows.extend(labelled("TriggeredBy:", triggers));
    match info.next {
        _ if !name.ends_with(".timer") => {}
        0 => rows.push(("Trigger:", "n/a".to_owned())),
        next => rows.push(("Trigger:", format!("{} left", when(next)))),
    }
    if !info.triggers.is_empty() {
        rows.push(("Triggers:", format!("● {}", info.triggers)));
    }
    if let Some((time, unmet)) = &info.skipped {
        let failed = format!("start condition failed at {} ago", when(*time));
        let lines = [failed, format!("└─ {unmet} was not met")];
        rows.extend(labelled("Condition:", lines));
    }
    rows.extend(labelled("Docs:", info.documentation.clone()));
    let addresses = info.listen.iter().map(|it| format!("{it} (Stream)"));
    rows.extend(labelled("Listen:", addresses));
    rows
}

fn process_rows(name: &str, info: &UnitInfo, columns: Option<usize>) -> Rows {
    let mut rows = Vec::new();
    for (command, end) in &info.finished {
        let line = format!("{} {command} ({})", end.pid, end.describe_short());
        rows.push(("Process:", line));
    }
    let running = info.main.map(|pid| (pid, process_name(pid)));
    let ended = (info.last_main.as_ref()).map(|end| (end.pid, end.describe_short()));
    if let Some((pid, state)) = running.or(ended) {
        rows.push(("Main PID:", format!("{pid} ({state})")));
    }
    if !info.status.is_empty() {
        rows.push(("Status:", format!("\"{}\"", info.status)));
    }
    if !info.processes.is_empty() {
        let usage = Usage::for_processes(&info.processes);
        rows.push(("Tasks:", usage.tasks.to_string()));
        rows.push(("Memory:", bytes(usage.memory)));
        rows.push(("CPU:", time_span(usage.cpu_micros)));
    }
    if !info.processes.is_empty() || (!info.listen.is_empty() && info.active == "active") {
        rows.push(("CGroup:", format!("/system.slice/{name}")));
    }
    for (number, pid) in (1..).zip(&info.processes) {
        let is_last = number == info.processes.len();
        let mark = if is_last { "└─" } else { "├─" };
        let line = format!("{mark}{pid} {}", command_line(*pid));
        let room = columns.map(|columns| columns.saturating_sub(13));
        rows.push(("", shorten(&line, room, 100).unwrap_or(line)));
    }
    rows
}

fn active_line(info: &UnitInfo, paint: &dyn Fn(&str) -> String) -> String {
    let mut state = info.active.clone();
    if info.sub != info.active {
        state += &format!(" ({})", info.sub);
    }
    if info.result != "success" && info.active != "active" {
        state += &format!(" (Result: {})", info.result);
    }
    let state = paint(&state);
    if info.since == 0 {
        return state;
    }
    let when = format_time(info.since, "%a %Y-%m-%d %H:%M:%S %Z");
    let now = jiff::Timestamp::now().as_microsecond();
    format!(
        "{state} since {when}; {} ago",
        time_span((now - info.since).max(0) as u64)
    )
}

struct Usage {
    tasks: usize,
    memory: u64,
    cpu_micros: u64,
}

impl Usage {
    fn for_processes(pids: &[i32]) -> Usage {
        let mut usage = Usage {
            tasks: 0,
            memory: 0,
            cpu_micros: 0,
        };
        for pid in pids {
            let tasks = fs::read_dir(format!("/proc/{pid}/task"));
            usage.tasks += tasks.map_or(0, Iterator::count);
            let stat = sandbox::guest::read_proc(pid, "stat").unwrap_or_default();
            let fields: Vec<&str> = stat
                .rsplit(')')
                .next()
                .unwrap_or_default()
                .split_whitespace()
                .collect();
            let number = |at: usize| {
                fields
                    .get(at)
                    .and_then(|f| f.parse::<u64>().ok())
                    .unwrap_or(0)
            };
            // utime and stime are fields 14 and 15 of proc(5), in clock ticks of 1/100 s.
            usage.cpu_micros += (number(11) + number(12)) * 10_000;
            usage.memory += sandbox::guest::resident_kib(pid).unwrap_or(0) * 1024;
        }
        usage
    }
}

fn process_name(pid: i32) -> String {
    sandbox::guest::read_proc(pid, "comm")
        .unwrap_or_default()
        .trim()
        .to_owned()
}

pub(super) fn command_line(pid: i32) -> String {
    let bytes = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    let words = bytes
        .split(|byte| *byte == 0)
        .filter(|word| !word.is_empty());
    let words: Vec<_> = words
        .map(|word| String::from_utf8_lossy(word).into_owned())
        .collect();
    if words.is_empty() {
        format!("[{}]", process_name(pid))
    } else {
        super::properties::quoted(words)
    }
}

/// `2min 5s`, `1h 3min`, `350ms`: the two largest units, as systemd shortens.
pub(super) fn time_span(micros: u64) -> String {
    let seconds = micros / 1_000_000;
    match seconds {
        0 => format!("{}ms", micros / 1000),
        1..60 => format!("{seconds}s"),
        60..3600 => format!("{}min {}s", seconds / 60, seconds % 60),
        3600..86400 => format!("{}h {}min", seconds / 3600, seconds / 60 % 60),
        _ => format!("{} days", seconds / 86400),
    }
}

/// `systemctl list-timers`.
pub(super) fn timers(patterns: &[String], options: &Options) -> Result<u8> {
    let mut found: Vec<(String, UnitInfo)> = all_units()?
        .into_iter()
        .filter(|(name, info)| name.ends_with(".timer") && (options.all || info.sub == "waiting"))
        .filter(|(name, _)| matches_any(patterns, name))
        .collect();
    // Timers that will never fire again come last.
    found.sort_by_key(|(_, info)| match info.next {
        0 => i64::MAX,
        next => next,
    });
    let now = jiff::Timestamp::now().as_microsecond();
    let when = |micros: i64| match micros {
        0 => "-".to_owned(),
        micros => format_time(micros, "%a %Y-%m-%d %H:%M:%S %Z"),
    };
    let span = |micros: i64, tail: &str| match micros {
        0 => "-".to_owned(),
        micros => format!("{}{tail}", time_span((micros - now).unsigned_abs())),
    };
    let mut rows = vec![["NEXT", "LEFT", "LAST", "PASSED", "UNIT", "ACTIVATES"].map(str::to_owned)];
    for (name, info) in &found {
        rows.push([
            when(info.next),
            span(info.next, ""),
            when(info.last),
            span(info.last, " ago"),
            name.clone(),
            info.triggers.clone(),
        ]);
    }
    if options.no_legend {
        rows.remove(0);
    }
    let width = |column: usize| {
        let cells = rows.iter().map(|row| row[column].chars().count());
        cells.max().unwrap_or(0)
    };
    let widths: Vec<usize> = (0..6).map(width).collect();
    for row in &rows {
        let cells: Vec<String> = row
            .iter()
            .zip(&widths)
            .map(|(cell, width)| format!("{cell:<width$}"))
            .collect();
        println!("{}", cells.join(" ").trim_end());
    }
    if !options.no_legend {
        println!("\n{} timers listed.", found.len());
    }
    Ok(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_read_like_systemd() {
        assert_eq!(time_span(350_000), "350ms");
        assert_eq!(time_span(125_000_000), "2min 5s");
        assert_eq!(time_span(7_380_000_000), "2h 3min");
    }
}
