//! The programs `ps`, `pgrep` and `pkill`, for hosts without procps. Both lab scripts and students
//! use them.

mod columns;
mod pgrep;
mod ps;

use std::{fs, io, os::unix::fs::MetadataExt as _, path::Path};

pub use pgrep::run as run_pgrep;
pub use ps::run as run_ps;

/// `USER_HZ`, which is 100 on every architecture that kubedrill is built for.
const TICKS_PER_SECOND: u64 = 100;

/// A process, as described by `/proc/PID`.
#[derive(Debug, Clone, Default, PartialEq)]
struct Process {
    pid: i32,
    parent: i32,
    group: i32,
    session: i32,
    /// The device number of its terminal; 0 for none.
    terminal: i32,
    /// The terminal's foreground process group.
    foreground: i32,
    state: char,
    nice: i32,
    threads: u32,
    /// Ticks of processor time.
    ticks: u64,
    /// Ticks from the machine's boot to its start.
    started: u64,
    virtual_bytes: u64,
    resident_kib: u64,
    uid: u32,
    /// At most 15 bytes, as the kernel keeps it.
    name: String,
    /// Empty for kernel threads and zombies.
    arguments: Vec<String>,
}

impl Process {
    /// The command line, or the name in brackets if there is none.
    fn command(&self) -> String {
        match self.arguments.is_empty() {
            true if self.state == 'Z' => format!("[{}] <defunct>", self.name),
            true => format!("[{}]", self.name),
            false => self.arguments.join(" "),
        }
    }

    fn read(dir: &Path) -> Option<Self> {
        let pid = dir.file_name()?.to_str()?;
        let mut process = parse_stat(&sandbox::guest::read_proc(pid, "stat")?)?;
        // The directory belongs to the effective user, or to root if the process isn't dumpable.
        process.uid = fs::metadata(dir).ok()?.uid();
        process.resident_kib = sandbox::guest::resident_kib(pid).unwrap_or(0);
        let line = fs::read(dir.join("cmdline")).unwrap_or_default();
        let line = String::from_utf8_lossy(&line);
        let line = line.trim_end_matches('\0');
        if !line.is_empty() {
            process.arguments = line.split('\0').map(str::to_owned).collect();
        }
        Some(process)
    }
}

/// A line of `/proc/PID/stat` (proc(5)).
fn parse_stat(text: &str) -> Option<Process> {
    // The name may contain spaces and parentheses, so look for the last `)`.
    let (before, after) = text.rsplit_once(')')?;
    let (pid, name) = before.split_once(" (")?;
    let fields: Vec<&str> = after.split_whitespace().collect();
    // Numbered as in the manual, where the state is field 3.
    let field = |number: usize| fields.get(number - 3).copied();
    let number = |at: usize| field(at)?.parse::<i32>().ok();
    let large = |at: usize| field(at)?.parse::<u64>().ok();
    Some(Process {
        pid: pid.parse().ok()?,
        name: name.to_owned(),
        state: field(3)?.chars().next()?,
        parent: number(4)?,
        group: number(5)?,
        session: number(6)?,
        terminal: number(7)?,
        foreground: number(8)?,
        ticks: large(14)? + large(15)?,
        nice: number(19)?,
        threads: field(20)?.parse().ok()?,
        started: large(22)?,
        virtual_bytes: large(23)?,
        ..Process::default()
    })
}

/// All processes in this PID namespace, sorted by PID. Skips those that exit during the scan.
fn processes() -> io::Result<Vec<Process>> {
    let mut found = Vec::new();
    for entry in fs::read_dir("/proc")? {
        let entry = entry?;
        let is_process = entry.file_name().to_string_lossy().parse::<i32>().is_ok();
        found.extend(is_process.then(|| Process::read(&entry.path())).flatten());
    }
    found.sort_by_key(|process| process.pid);
    Ok(found)
}

/// Resolves a user name or number to a UID.
fn user_id(name: &str) -> Option<u32> {
    let listed = || Some(sandbox::guest::User::find(name).ok()?.uid);
    name.parse().ok().or_else(listed)
}

/// This process's PID in `/proc`; 0 if that belongs to another PID namespace, as in a lab's checks.
fn own_pid() -> i32 {
    let link = fs::read_link("/proc/self").unwrap_or_default();
    link.to_string_lossy().parse().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stat_line_is_parsed_with_any_process_name() {
        let line = "42 (a) b (c)) S 7 41 40 34816 43 4194560 1 2 3 4 50 6 7 8 20 -5 3 0 987654 \
                    4096000 12 18446744073709551615";
        let process = parse_stat(line).expect("a process");
        let expected = Process {
            pid: 42,
            parent: 7,
            group: 41,
            session: 40,
            terminal: 34816,
            foreground: 43,
            state: 'S',
            nice: -5,
            threads: 3,
            ticks: 56,
            started: 987_654,
            virtual_bytes: 4_096_000,
            name: "a) b (c)".into(),
            ..Process::default()
        };
        assert_eq!(process, expected);
        assert_eq!(parse_stat("42 (short) S 7"), None);
        assert_eq!(parse_stat(""), None);
    }

    #[test]
    fn the_list_includes_this_process() {
        let own = std::process::id() as i32;
        let all = processes().expect("/proc");
        let found = all.iter().find(|process| process.pid == own);
        let found = found.expect("this process");
        assert_eq!(found.uid, nix::unistd::geteuid().as_raw());
        assert!(!found.arguments.is_empty());
        assert_eq!(user_id("root"), Some(0));
        assert_eq!(user_id("17"), Some(17));
        assert_eq!(user_id("nobody-of-that-name"), None);
    }
}
