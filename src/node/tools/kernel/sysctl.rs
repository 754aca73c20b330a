//! The programs `sysctl` and `systemd-sysctl`.

use std::io::{self, Read as _};
use std::{fs, path::PathBuf};

use posix::getopt::Parser;
use posix::{Outcome, glob, strerror};
use regex_lite::Regex;

use super::{
    PARENTS, PARENTS_AT_BOOT, configuration_files, missing_value, settings, significant_lines,
    unknown_option,
};

const USAGE: &str = include_str!("sysctl-help.txt").trim_ascii_end();

const MAIN_FILE: &str = "/etc/sysctl.conf";

#[derive(Default, Clone, Copy, PartialEq)]
enum Mode {
    #[default]
    Operands,
    Write,
    All,
    Load,
    System,
    Help,
}

#[derive(Default, Clone, Copy, PartialEq)]
enum Shown {
    #[default]
    Both,
    Names,
    Values,
    Bytes,
}

#[derive(Default)]
struct Options {
    mode: Mode,
    shown: Shown,
    quiet: bool,
    ignores_unknown: bool,
    dry_run: bool,
    pattern: Option<Regex>,
    operands: Vec<String>,
}

/// A line of a configuration file, or an operand.
struct Assignment {
    /// Relative to `/proc/sys`. In a file, it may have wildcards.
    path: String,
    value: String,
    /// Whether the line begins with `-`.
    may_fail: bool,
}

/// Exchanges dots and slashes, which turns a name into a path and back.
fn exchange_separators(text: &str) -> String {
    let exchange = |c| match c {
        '.' => '/',
        '/' => '.',
        other => other,
    };
    text.chars().map(exchange).collect()
}

pub(super) fn path_of(name: &str) -> String {
    let path = match name.chars().find(|c| matches!(c, '.' | '/')) {
        Some('.') => exchange_separators(name),
        _ => name.to_owned(),
    };
    let parts = path.split('/').filter(|part| !matches!(*part, "" | ".."));
    match parts.collect::<Vec<_>>().join("/") {
        path if path == "net/nf_conntrack_max" => "net/netfilter/nf_conntrack_max".to_owned(),
        path => path,
    }
}

fn parse_assignment(line: &str) -> Option<Assignment> {
    let (name, value) = line.split_once('=')?;
    Some(Assignment {
        path: path_of(name.trim().trim_start_matches('-')),
        value: value.trim().to_owned(),
        may_fail: name.starts_with('-'),
    })
}

/// Replaces wildcards by the settings that match, except those that have a line of their own.
fn expand(assignments: &[Assignment]) -> Vec<Assignment> {
    let mut expanded = Vec::new();
    for assignment in assignments {
        let pattern = &assignment.path;
        let mut paths = vec![pattern.clone()];
        if glob::is_pattern(pattern) {
            let fixed = pattern
                .split('/')
                .take_while(|name| !glob::is_pattern(name));
            paths = Vec::from_iter(settings::list(&fixed.collect::<Vec<_>>().join("/")));
            paths.retain(|path| {
                glob::matches(pattern, path) && assignments.iter().all(|own| own.path != *path)
            });
        }
        expanded.extend(paths.into_iter().map(|path| Assignment {
            path,
            value: assignment.value.clone(),
            may_fail: assignment.may_fail,
        }));
    }
    expanded
}

/// A file's assignments, and the numbers of its lines that are none.
fn parse_file(text: &str) -> (Vec<Assignment>, Vec<usize>) {
    let (mut assignments, mut invalid) = (Vec::new(), Vec::new());
    for (number, line) in significant_lines(text) {
        match parse_assignment(line) {
            Some(assignment) => assignments.push(assignment),
            None => invalid.push(number),
        }
    }
    (assignments, invalid)
}

fn system_files(parents: &[&str]) -> Vec<PathBuf> {
    let mut files = configuration_files(parents, "sysctl.d");
    files.extend(Some(PathBuf::from(MAIN_FILE)).filter(|file| file.exists()));
    files
}

/// The assignments of all configuration files, in order, and the problems with them.
fn configured(parents: &[&str]) -> (Vec<Assignment>, Vec<String>) {
    let (mut all, mut problems) = (Vec::new(), Vec::new());
    for file in system_files(parents) {
        let (assignments, invalid) = parse_file(&fs::read_to_string(&file).unwrap_or_default());
        all.extend(assignments);
        problems.extend(invalid.into_iter().map(|number| {
            let file = file.display();
            format!("{file}:{number}: Line is not an assignment, ignoring.")
        }));
    }
    (expand(&all), problems)
}

/// The value that the configuration files give a setting at the next boot.
pub(super) fn configured_value(path: &str) -> Option<String> {
    let last = configured(PARENTS_AT_BOOT)
        .0
        .into_iter()
        .rfind(|one| one.path == path);
    last.map(|assignment| assignment.value)
}

/// The value that the lines of a configuration file give to the setting at `path`.
pub(super) fn value_in(text: &str, path: &str) -> Option<String> {
    let last = parse_file(text).0.into_iter().rfind(|one| one.path == path);
    last.map(|assignment| assignment.value)
}

/// Applies all configuration files, as at boot. Returns the problems.
pub(super) fn apply_configured() -> Vec<String> {
    let (assignments, mut problems) = configured(PARENTS);
    for assignment in assignments {
        let Assignment { path, value, .. } = &assignment;
        if let Err(error) = settings::write(path, value)
            && !assignment.may_fail
        {
            let reason = strerror(&error);
            problems.push(format!(
                "Couldn't write '{value}' to '{path}', ignoring: {reason}"
            ));
        }
    }
    problems
}

fn parse_options(args: &[String]) -> Result<Options, String> {
    let (mut parser, mut options) = (Parser::new(args), Options::default());
    while let Some(option) = parser.next_option() {
        match option.as_str() {
            "-a" | "-A" | "-X" | "--all" => options.mode = Mode::All,
            "-w" | "--write" if options.mode == Mode::Operands => options.mode = Mode::Write,
            "--system" => (options.mode, options.ignores_unknown) = (Mode::System, true),
            "-p" | "-f" | "--load" => {
                options.mode = Mode::Load;
                options.operands.extend(parser.attached().map(Into::into));
            }
            "-h" | "-d" | "--help" => options.mode = Mode::Help,
            "-N" | "--names" => options.shown = Shown::Names,
            "-n" | "--values" => options.shown = Shown::Values,
            "-b" | "--binary" => options.shown = Shown::Bytes,
            "-q" | "--quiet" => options.quiet = true,
            "-e" | "--ignore" => options.ignores_unknown = true,
            "--dry-run" => options.dry_run = true,
            "-r" | "--pattern" => {
                let text = parser.value().ok_or(missing_value("sysctl", &option))?;
                let invalid = |_| format!("sysctl: invalid pattern: {text}");
                options.pattern = Some(Regex::new(text).map_err(invalid)?);
            }
            "-w" | "--write" | "-o" | "-x" | "--deprecated" => {}
            _ => return Err(format!("{}\n{USAGE}", unknown_option("sysctl", &option))),
        }
    }
    options.operands.append(&mut parser.operands);
    Ok(options)
}

/// The `sysctl` program.
pub fn run(args: &[String]) -> Outcome {
    let options = parse_options(args)?;
    let succeeded = match options.mode {
        Mode::Help => {
            println!("{USAGE}");
            true
        }
        Mode::All => options.show(""),
        Mode::System => {
            let files = system_files(PARENTS);
            for file in files.iter().filter(|_| !options.quiet) {
                println!("* Applying {} ...", file.display());
            }
            options.load(&files)?
        }
        Mode::Load if options.operands.is_empty() => options.load(&[MAIN_FILE.into()])?,
        Mode::Load => options.load(&Vec::from_iter(options.operands.iter().map(PathBuf::from)))?,
        Mode::Operands | Mode::Write if options.operands.is_empty() => return Err(USAGE.into()),
        Mode::Operands | Mode::Write => {
            let operands = options.operands.iter();
            operands.filter(|word| !options.operand(word)).count() == 0
        }
    };
    Ok(u8::from(!succeeded))
}

impl Options {
    fn operand(&self, word: &str) -> bool {
        match parse_assignment(word) {
            Some(assignment) => self.set(&assignment),
            None if self.mode == Mode::Write => {
                eprintln!("sysctl: command line(0): invalid syntax, continuing...");
                false
            }
            None => self.show(&path_of(word)),
        }
    }

    fn selects(&self, path: &str) -> bool {
        let pattern = self.pattern.as_ref();
        pattern.is_none_or(|pattern| pattern.is_match(&exchange_separators(path)))
    }

    fn report_unknown(&self, path: &str) -> bool {
        if !self.ignores_unknown {
            eprintln!("sysctl: cannot stat /proc/sys/{path}: No such file or directory");
        }
        self.ignores_unknown
    }

    fn print(&self, path: &str, value: &str) {
        let name = exchange_separators(path);
        match self.shown {
            Shown::Names => println!("{name}"),
            Shown::Both => value.lines().for_each(|line| println!("{name} = {line}")),
            Shown::Values => value.lines().for_each(|line| println!("{line}")),
            Shown::Bytes => print!("{}", value.trim_end_matches('\n')),
        }
    }

    fn show(&self, path: &str) -> bool {
        let paths = settings::list(path);
        if paths.is_empty() {
            return self.report_unknown(path);
        }
        for path in paths.iter().filter(|path| self.selects(path)) {
            // Some can only be written, and others only the host's root may read.
            if let Ok(value) = fs::read_to_string(settings::file(path)) {
                self.print(path, &value);
            }
        }
        true
    }

    fn load(&self, files: &[PathBuf]) -> Result<bool, String> {
        let mut all = Vec::new();
        for file in files {
            let mut text = String::new();
            let read = match file.to_str() {
                Some("-") => io::stdin().read_to_string(&mut text),
                _ => fs::File::open(file).and_then(|mut file| file.read_to_string(&mut text)),
            };
            let file = file.display();
            read.map_err(|error| format!("sysctl: cannot open \"{file}\": {}", strerror(&error)))?;
            let (assignments, invalid) = parse_file(&text);
            for number in invalid {
                eprintln!("sysctl: {file}({number}): invalid syntax, continuing...");
            }
            all.extend(assignments);
        }
        let selected = expand(&all).into_iter().filter(|it| self.selects(&it.path));
        Ok(selected.filter(|assignment| !self.set(assignment)).count() == 0)
    }

    fn set(&self, assignment: &Assignment) -> bool {
        let Assignment { path, value, .. } = assignment;
        if !settings::file(path).exists() {
            return self.report_unknown(path) || assignment.may_fail;
        }
        let outcome = match self.dry_run {
            true => Ok(()),
            false => settings::write(path, value),
        };
        let name = exchange_separators(path);
        match &outcome {
            Ok(()) if self.quiet => {}
            Ok(()) => self.print(path, &format!("{value}\n")),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                eprintln!("sysctl: permission denied on key \"{name}\"");
            }
            Err(error) => eprintln!("sysctl: setting key \"{name}\": {}", strerror(error)),
        }
        outcome.is_ok() || assignment.may_fail
    }
}

#[cfg(test)]
mod tests {
    use super::path_of;

    #[test]
    fn names_become_paths_that_stay_below_proc_sys() {
        for (name, path) in [
            ("net.ipv4.ip_forward", "net/ipv4/ip_forward"),
            ("net/ipv4/conf/eth0.7/tag", "net/ipv4/conf/eth0.7/tag"),
            ("net.ipv4.conf.eth0/7.tag", "net/ipv4/conf/eth0.7/tag"),
            ("/net/../../../etc/passwd", "net/etc/passwd"),
        ] {
            assert_eq!(path_of(name), path);
        }
    }
}
