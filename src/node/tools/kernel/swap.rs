//! The programs `swapon` and `swapoff`.

use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::{cmp::Reverse, fs};

use posix::getopt::Parser;
use posix::{Outcome, strerror};

use super::{fstab, is_root, lock, missing_value, overwrite, state, unknown_option};

const HEADER: &str = "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n";
const COLUMNS: [&str; 5] = ["NAME", "TYPE", "SIZE", "USED", "PRIO"];

const SWAPON_USAGE: &str = include_str!("swapon-help.txt").trim_ascii_end();

const SWAPOFF_USAGE: &str = "
Usage:
 swapoff [options] [<file>...]

Options:
 -a, --all              disable all swap files
 -v, --verbose          say what is done";

/// The exit statuses of `swapon` and `swapoff`.
const SWAPON_FAILED: u8 = 255;
const SWAPOFF_FAILED: u8 = 4;
const SWAPOFF_REFUSED: u8 = 16;

/// An active swap file.
#[derive(Debug, PartialEq)]
struct Area {
    path: String,
    size_kib: u64,
    /// Negative if the kernel chose it.
    priority: i32,
}

fn parse_areas(text: &str) -> Vec<Area> {
    let area = |line: &str| {
        let mut fields = line.split_whitespace();
        Some(Area {
            path: fields.next()?.replace("\\040", " "),
            size_kib: fields.nth(1)?.parse().ok()?,
            priority: fields.nth(1)?.parse().ok()?,
        })
    };
    text.lines().filter_map(area).collect()
}

/// The format of `/proc/swaps`.
fn format_areas(areas: &[Area]) -> String {
    let line = |area: &Area| {
        let (path, size) = (area.path.replace(' ', "\\040"), area.size_kib);
        let gap = if size < 10_000_000 { "\t\t" } else { "\t" };
        format!("{path:<39} file\t\t{size}{gap}0\t\t{}\n", area.priority)
    };
    HEADER.to_owned() + &String::from_iter(areas.iter().map(line))
}

fn active() -> Vec<Area> {
    parse_areas(&fs::read_to_string(state("swaps")).unwrap_or_default())
}

/// Saves the list. As in the kernel, automatic priorities count down from -2 without gaps.
fn save(mut areas: Vec<Area>) -> io::Result<()> {
    let mut automatic: Vec<_> = areas.iter_mut().filter(|area| area.priority < 0).collect();
    automatic.sort_by_key(|area| Reverse(area.priority));
    for (area, number) in automatic.into_iter().zip(2..) {
        area.priority = -number;
    }
    overwrite(&state("swaps"), &format_areas(&areas))
}

pub(super) fn reset() -> io::Result<()> {
    save(Vec::new())
}

pub(super) fn total_kib() -> u64 {
    active().iter().map(|area| area.size_kib).sum()
}

fn canonical(name: &str) -> String {
    fs::canonicalize(name).map_or(name.to_owned(), |path| path.display().to_string())
}

/// The usable size that a header by `mkswap` gives. Its signature ends the first page.
fn usable_kib(start: &[u8]) -> Option<u64> {
    let is_signed = |page: &usize| start.get(page - 10..*page) == Some(b"SWAPSPACE2".as_slice());
    let page = [4096, 16384, 65536].into_iter().find(is_signed)?;
    let last_page = u32::from_ne_bytes(start.get(1028..1032)?.try_into().ok()?);
    Some(u64::from(last_page) * (page as u64 / 1024))
}

/// Enables a swap file. Warnings go to `warn`.
fn enable(name: &str, priority: Option<i32>, warn: &mut dyn FnMut(String)) -> Result<(), String> {
    if name.starts_with("UUID=") || name.starts_with("LABEL=") {
        return Err(format!("cannot find the device for {name}"));
    }
    let path = canonical(name);
    let unopened = |error| format!("cannot open {path}: {}", strerror(&error));
    let file = fs::File::open(&path).map_err(unopened)?;
    let found = file.metadata().map_err(unopened)?;
    let mode = found.mode() & 0o7777;
    if mode & 0o7077 != 0 {
        warn(format!(
            "{path}: insecure permissions {mode:04o}, 0600 suggested."
        ));
    }
    if found.is_file() && found.blocks() * 512 < found.len() {
        return Err(format!("{path}: skipping - it appears to have holes."));
    }
    let mut start = Vec::new();
    let _ = file.take(65536).read_to_end(&mut start);
    let size_kib = usable_kib(&start).ok_or(format!("{path}: read swap header failed"))?;
    let failed = |error| format!("{path}: swapon failed: {}", strerror(&error));
    let mut areas = active();
    let refusal = match () {
        () if !is_root() => Some(libc::EPERM),
        () if areas.iter().any(|area| area.path == path) => Some(libc::EBUSY),
        () if size_kib == 0 || size_kib * 1024 >= found.len() => Some(libc::EINVAL),
        () => None,
    };
    if let Some(code) = refusal {
        return Err(failed(io::Error::from_raw_os_error(code)));
    }
    areas.push(Area {
        path: path.clone(),
        size_kib,
        priority: (priority.filter(|given| *given >= 0)).map_or(i32::MIN, |it| it.min(32767)),
    });
    save(areas).map_err(failed)
}

/// The swap files of `/etc/fstab` that `swapon -a` would enable, with their priorities.
fn configured(skips_missing: bool, areas: &[Area]) -> Vec<(String, Option<i32>)> {
    let mut wanted = Vec::new();
    for entry in fstab().into_iter().filter(|entry| entry.kind == "swap") {
        let has = |name: &str| entry.options.iter().any(|option| option == name);
        let path = canonical(&entry.source);
        let is_skipped = (skips_missing || has("nofail")) && fs::metadata(&path).is_err();
        if !has("noauto") && !is_skipped && areas.iter().all(|area| area.path != path) {
            let mut options = entry.options.iter();
            let priority = options.find_map(|option| option.strip_prefix("pri=")?.parse().ok());
            wanted.push((path, priority));
        }
    }
    wanted
}

/// The name of the unit that systemd makes for a swap file, which can be masked.
fn unit_name(path: &str) -> String {
    let name = path.trim_start_matches('/').replace('-', "\\x2d");
    name.replace('/', "-") + ".swap"
}

/// The swap files that a boot tries to enable, with their priorities.
fn at_boot() -> Vec<(String, Option<i32>)> {
    let is_masked = |unit: &str| canonical(&format!("/etc/systemd/system/{unit}")) == "/dev/null";
    let mut wanted = configured(false, &[]);
    wanted.retain(|(path, _)| !is_masked("swap.target") && !is_masked(&unit_name(path)));
    wanted
}

pub(super) fn active_paths() -> Vec<String> {
    active().into_iter().map(|area| area.path).collect()
}

/// The swap files that the next boot finds.
pub(super) fn paths_at_boot() -> Vec<String> {
    let paths = at_boot().into_iter().map(|(path, _)| path);
    paths.filter(|path| fs::metadata(path).is_ok()).collect()
}

/// Enables the swap files of `/etc/fstab`, as at boot. Returns the problems.
pub(super) fn enable_configured() -> Vec<String> {
    let mut problems = Vec::new();
    for (path, priority) in at_boot() {
        let outcome = enable(&path, priority, &mut |warning| problems.push(warning));
        problems.extend(outcome.err());
    }
    problems
}

/// A size as util-linux shows it: `16M`, `1.5G`.
fn human_size(bytes: u64) -> String {
    let power = (bytes.checked_ilog2().unwrap_or(0) / 10) as usize;
    let tenths = (bytes as f64 / 1024f64.powi(power as i32) * 10.0).round();
    format!("{}{}", tenths / 10.0, &"BKMGTPE"[power..=power])
}

#[derive(Default)]
struct Table {
    columns: Vec<String>,
    no_headings: bool,
    raw: bool,
    in_bytes: bool,
}

impl Table {
    fn cell(&self, area: &Area, column: &str) -> String {
        let size = |bytes: u64| match self.in_bytes {
            true => bytes.to_string(),
            false => human_size(bytes),
        };
        match column {
            "NAME" => area.path.clone(),
            "TYPE" => "file".to_owned(),
            "SIZE" => size(area.size_kib * 1024),
            "USED" => size(0),
            _ => area.priority.to_string(),
        }
    }

    fn format(&self, areas: &[Area]) -> String {
        let columns = match self.columns.is_empty() {
            true => COLUMNS.map(str::to_owned).to_vec(),
            false => self.columns.clone(),
        };
        let cells = |area| Vec::from_iter(columns.iter().map(|name| self.cell(area, name)));
        let mut rows: Vec<_> = areas.iter().map(cells).collect();
        if !self.no_headings && !rows.is_empty() {
            rows.insert(0, columns.clone());
        }
        let pad = |(index, cell): (usize, &String)| {
            let widths = rows
                .iter()
                .filter(|_| !self.raw)
                .map(|row| row[index].len());
            let width = widths.max().unwrap_or(0);
            match columns[index].as_str() {
                "NAME" | "TYPE" => format!("{cell:<width$}"),
                _ => format!("{cell:>width$}"),
            }
        };
        let line = |row: &Vec<String>| {
            let cells: Vec<_> = row.iter().enumerate().map(pad).collect();
            cells.join(" ").trim_end().to_owned() + "\n"
        };
        rows.iter().map(line).collect()
    }
}

#[derive(Default)]
struct Swapon {
    all: bool,
    skips_missing: bool,
    summary: bool,
    show: bool,
    verbose: bool,
    help: bool,
    priority: Option<i32>,
    table: Table,
    files: Vec<String>,
}

fn parse_swapon(args: &[String]) -> Result<Swapon, String> {
    let (mut parser, mut options) = (Parser::new(args), Swapon::default());
    let hint = |problem: String| format!("{problem}\nTry 'swapon --help' for more information.");
    while let Some(option) = parser.next_option() {
        let missing = || hint(missing_value("swapon", &option));
        match option.as_str() {
            "-a" | "--all" => options.all = true,
            "-e" | "--ifexists" => options.skips_missing = true,
            "-s" | "--summary" => options.summary = true,
            "-v" | "--verbose" => options.verbose = true,
            "-h" | "--help" => options.help = true,
            "--noheadings" => options.table.no_headings = true,
            "--raw" => options.table.raw = true,
            "--bytes" => options.table.in_bytes = true,
            "-p" | "--priority" => {
                let text = parser.value().ok_or_else(missing)?;
                let invalid = |_| format!("swapon: failed to parse priority: '{text}'");
                options.priority = Some(text.parse().map_err(invalid)?);
            }
            "--show" => {
                options.show = true;
                for name in parser.attached().iter().flat_map(|list| list.split(',')) {
                    if !COLUMNS.contains(&name.to_uppercase().as_str()) {
                        return Err(format!("swapon: unknown column: {name}"));
                    }
                    options.table.columns.push(name.to_uppercase());
                }
            }
            _ => return Err(hint(unknown_option("swapon", &option))),
        }
    }
    options.files.append(&mut parser.operands);
    Ok(options)
}

/// The `swapon` program.
pub fn run_swapon(args: &[String]) -> Outcome {
    let options = parse_swapon(args)?;
    if options.help {
        println!("{SWAPON_USAGE}");
        return Ok(0);
    }
    if options.summary || options.show || (!options.all && options.files.is_empty()) {
        let areas = active();
        match options.summary && !areas.is_empty() {
            true => print!("{}", format_areas(&areas)),
            false => print!("{}", options.table.format(&areas)),
        }
        return Ok(0);
    }
    let _lock = lock();
    let mut wanted = match options.all {
        true => configured(options.skips_missing, &active()),
        false => Vec::new(),
    };
    wanted.extend(options.files.iter().map(|file| (file.clone(), None)));
    let mut report = |message: String| eprintln!("swapon: {message}");
    let mut status = 0;
    for (file, priority) in wanted {
        match enable(&file, priority.or(options.priority), &mut report) {
            Ok(()) if options.verbose => println!("swapon {}", canonical(&file)),
            Ok(()) => {}
            Err(message) => {
                report(message);
                status = SWAPON_FAILED;
            }
        }
    }
    Ok(status)
}

/// The `swapoff` program.
pub fn run_swapoff(args: &[String]) -> Outcome {
    let refuse = |problem: &str| {
        eprintln!("{problem}\nTry 'swapoff --help' for more information.");
        Ok(SWAPOFF_REFUSED)
    };
    let (mut parser, mut all, mut verbose) = (Parser::new(args), false, false);
    while let Some(option) = parser.next_option() {
        match option.as_str() {
            "-a" | "--all" => all = true,
            "-v" | "--verbose" => verbose = true,
            "-h" | "--help" => {
                println!("{SWAPOFF_USAGE}");
                return Ok(0);
            }
            _ => return refuse(&unknown_option("swapoff", &option)),
        }
    }
    let mut files = parser.operands;
    if !all && files.is_empty() {
        return refuse("swapoff: bad usage");
    }
    let _lock = lock();
    if all {
        files.extend(active().into_iter().rev().map(|area| area.path));
    }
    let mut status = 0;
    for file in files {
        if verbose {
            println!("swapoff {file}");
        }
        if !is_root() {
            eprintln!("swapoff: Not superuser.");
            return Ok(SWAPOFF_REFUSED);
        }
        if let Err(error) = disable(&file) {
            eprintln!("swapoff: {file}: swapoff failed: {}", strerror(&error));
            status = SWAPOFF_FAILED;
        }
    }
    Ok(status)
}

fn disable(name: &str) -> io::Result<()> {
    let (path, mut areas) = (canonical(name), active());
    let Some(index) = areas.iter().position(|area| area.path == path) else {
        fs::metadata(name)?;
        return Err(io::Error::from_raw_os_error(libc::EINVAL));
    };
    areas.remove(index);
    save(areas)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_has_the_kernels_format() {
        let areas = [Area {
            path: "/my swap".into(),
            size_kib: 16380,
            priority: -2,
        }];
        let text = format_areas(&areas);
        let line = "/my\\040swap                             file\t\t16380\t\t0\t\t-2\n";
        assert_eq!(text, format!("{HEADER}{line}"));
        assert_eq!(parse_areas(&text), areas);
    }

    #[test]
    fn sizes_are_rounded_to_tenths() {
        for (kib, text) in [
            (0, "0B"),
            (16380, "16M"),
            (1_048_572, "1024M"),
            (1536, "1.5M"),
        ] {
            assert_eq!(human_size(kib * 1024), text);
        }
    }
}
