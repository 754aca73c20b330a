//! The output columns of `ps`.

use std::{collections::HashMap, fs};

use jiff::{Timestamp, Zoned, tz::TimeZone};

use super::{Process, TICKS_PER_SECOND};

/// The system information that columns need.
pub(super) struct Machine {
    pub(super) now: Zoned,
    /// Seconds since the machine's boot.
    pub(super) uptime: f64,
    pub(super) memory_kib: u64,
    /// The width of a PID column.
    pub(super) pid_width: usize,
    /// User names by UID.
    pub(super) users: HashMap<u32, String>,
}

impl Machine {
    pub(super) fn read() -> Self {
        let text = |path| fs::read_to_string(path).unwrap_or_default();
        let memory = text("/proc/meminfo");
        let kib = memory.split_whitespace().nth(1);
        let users = text("/etc/passwd");
        let user = |line: &str| {
            let mut fields = line.split(':');
            let name = fields.next()?.to_owned();
            Some((fields.nth(1)?.parse().ok()?, name))
        };
        let uptime = text("/proc/uptime");
        let uptime = uptime.split(' ').next();
        Self {
            now: Timestamp::now().to_zoned(TimeZone::system()),
            uptime: uptime.and_then(|word| word.parse().ok()).unwrap_or(0.0),
            memory_kib: kib.and_then(|word| word.parse().ok()).unwrap_or(1),
            // The largest number is one less than the limit.
            pid_width: text("/proc/sys/kernel/pid_max").trim().len().max(5),
            // The first entry for a UID wins.
            users: users.lines().rev().filter_map(user).collect(),
        }
    }

    /// Seconds since the process began; never 0.
    fn age(&self, process: &Process) -> f64 {
        (self.uptime - process.started as f64 / TICKS_PER_SECOND as f64).max(0.01)
    }

    fn started(&self, process: &Process) -> Zoned {
        let age = jiff::SignedDuration::from_secs_f64(self.age(process));
        self.now
            .checked_sub(age)
            .unwrap_or_else(|_| self.now.clone())
    }

    /// Average CPU usage since the process started, in tenths of a percent.
    fn cpu_permille(&self, process: &Process) -> u64 {
        let seconds = process.ticks as f64 / TICKS_PER_SECOND as f64;
        (1000.0 * seconds / self.age(process)) as u64
    }

    fn user(&self, process: &Process) -> String {
        let number = || process.uid.to_string();
        self.users.get(&process.uid).cloned().unwrap_or_else(number)
    }
}

type Formatter = fn(&Process, &Machine) -> String;

/// A column. `width` is its minimum width, negative for left alignment. The last column is never
/// padded on the right.
pub(super) struct Column {
    pub(super) names: &'static [&'static str],
    pub(super) title: &'static str,
    pub(super) width: isize,
    pub(super) show: Formatter,
}

const fn column(
    names: &'static [&'static str],
    title: &'static str,
    width: isize,
    show: Formatter,
) -> Column {
    Column {
        names,
        title,
        width,
        show,
    }
}

/// A placeholder width that means [`Machine::pid_width`].
pub(super) const PID: isize = 0;

pub(super) const ALL: &[Column] = &[
    column(&["pid", "tgid"], "PID", PID, |p, _| p.pid.to_string()),
    column(&["ppid"], "PPID", PID, |p, _| p.parent.to_string()),
    column(&["pgid", "pgrp"], "PGID", PID, |p, _| p.group.to_string()),
    column(&["sid", "sess", "session"], "SID", PID, |p, _| {
        p.session.to_string()
    }),
    column(&["user", "uname"], "USER", -8, |p, m| {
        truncate_user(&m.user(p))
    }),
    column(&["euser"], "EUSER", -8, |p, m| truncate_user(&m.user(p))),
    column(&["uid_name"], "UID", -8, |p, m| truncate_user(&m.user(p))),
    column(&["uid", "euid"], "UID", 5, |p, _| p.uid.to_string()),
    column(&["comm", "ucmd", "ucomm"], "COMMAND", -15, |p, _| {
        match p.state {
            'Z' => format!("{} <defunct>", p.name),
            _ => p.name.clone(),
        }
    }),
    column(&["cmd"], "CMD", -27, |p, _| p.command()),
    column(&["args", "command"], "COMMAND", -27, |p, _| p.command()),
    column(&["stat"], "STAT", -4, |p, _| state(p)),
    column(&["state", "s"], "S", 1, |p, _| p.state.to_string()),
    column(&["tty", "tt"], "TT", -8, |p, _| terminal(p.terminal)),
    column(&["tname"], "TTY", -8, |p, _| terminal(p.terminal)),
    column(&["time", "cputime"], "TIME", 8, |p, _| {
        let seconds = p.ticks / TICKS_PER_SECOND;
        match seconds / 86_400 {
            0 => format_hms(seconds),
            days => format!("{days}-{}", format_hms(seconds % 86_400)),
        }
    }),
    column(&["bsdtime"], "TIME", 6, |p, _| {
        let seconds = p.ticks / TICKS_PER_SECOND;
        format!("{}:{:02}", seconds / 60, seconds % 60)
    }),
    column(&["etime"], "ELAPSED", 11, |p, m| elapsed(m.age(p) as u64)),
    column(&["etimes"], "ELAPSED", 7, |p, m| {
        (m.age(p) as u64).to_string()
    }),
    column(&["lstart"], "STARTED", 24, |p, m| {
        m.started(p).strftime("%a %b %e %H:%M:%S %Y").to_string()
    }),
    column(&["stime", "start_time"], "STIME", 5, start_time),
    column(&["bsdstart"], "START", 5, start_time),
    column(&["start"], "STARTED", 8, |p, m| {
        m.started(p).strftime("%H:%M:%S").to_string()
    }),
    column(&["pcpu", "%cpu"], "%CPU", 4, |p, m| {
        tenths(m.cpu_permille(p))
    }),
    column(&["c"], "C", 2, |p, m| {
        (m.cpu_permille(p) / 10).min(99).to_string()
    }),
    column(&["pmem", "%mem"], "%MEM", 4, |p, m| {
        tenths(1000 * p.resident_kib / m.memory_kib)
    }),
    column(&["rss", "rssize", "rsz"], "RSS", 5, |p, _| {
        p.resident_kib.to_string()
    }),
    column(&["vsz", "vsize"], "VSZ", 6, |p, _| {
        (p.virtual_bytes / 1024).to_string()
    }),
    column(&["ni", "nice"], "NI", 3, |p, _| p.nice.to_string()),
    column(&["nlwp", "thcount"], "NLWP", 4, |p, _| {
        p.threads.to_string()
    }),
];

fn tenths(number: u64) -> String {
    format!("{}.{}", number / 10, number % 10)
}

/// Truncates a user name to 8 characters.
fn truncate_user(name: &str) -> String {
    match name.chars().count() {
        ..=8 => name.to_owned(),
        _ => name.chars().take(7).chain(['+']).collect(),
    }
}

fn format_hms(seconds: u64) -> String {
    let (hours, minutes) = (seconds / 3600, seconds / 60 % 60);
    format!("{hours:02}:{minutes:02}:{:02}", seconds % 60)
}

/// `[[DD-]hh:]mm:ss`
fn elapsed(seconds: u64) -> String {
    match (seconds / 86_400, seconds % 86_400) {
        (0, ..3600) => format!("{:02}:{:02}", seconds / 60, seconds % 60),
        (0, _) => format_hms(seconds),
        (days, rest) => format!("{days:02}-{}", format_hms(rest)),
    }
}

/// The start time if that was today, the date if this year, otherwise the year.
fn start_time(process: &Process, machine: &Machine) -> String {
    let (start, now) = (machine.started(process), &machine.now);
    let form = match (start.year() == now.year(), start.date() == now.date()) {
        (_, true) => "%H:%M",
        (true, _) => "%b%d",
        _ => "%Y",
    };
    start.strftime(form).to_string()
}

fn state(process: &Process) -> String {
    let marks = [
        ('<', process.nice < 0),
        ('N', process.nice > 0),
        ('s', process.session == process.pid),
        ('l', process.threads > 1),
        (
            '+',
            process.foreground == process.group && process.terminal != 0,
        ),
    ];
    let marks = marks.into_iter().filter(|(_, holds)| *holds);
    std::iter::once(process.state)
        .chain(marks.map(|(mark, _)| mark))
        .collect()
}

/// The name of a terminal by its device (Linux, `Documentation/admin-guide/devices.txt`).
fn terminal(device: i32) -> String {
    let major = device >> 8 & 0xfff;
    let minor = device & 0xff | device >> 12 & 0xfff00;
    match (major, minor) {
        (0, 0) => "?".into(),
        (4, ..64) => format!("tty{minor}"),
        (4, _) => format!("ttyS{}", minor - 64),
        (136..=143, _) => format!("pts/{}", (major - 136) * 256 + minor),
        _ => "?".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_read_as_in_procps() {
        let now: Timestamp = "2026-12-18T17:30:00Z".parse().expect("a moment");
        let machine = Machine {
            now: now.to_zoned(TimeZone::UTC),
            uptime: 200_000.0,
            memory_kib: 1 << 20,
            pid_width: 7,
            users: HashMap::from([(0, "root".into()), (7, "systemd-resolve".into())]),
        };
        let process = Process {
            pid: 40,
            parent: 1,
            group: 40,
            session: 40,
            terminal: 34_818,
            foreground: 40,
            state: 'S',
            nice: 0,
            threads: 9,
            ticks: 360_500,
            started: 19_280_000,
            virtual_bytes: 2048 * 1024,
            resident_kib: 102_400,
            uid: 7,
            name: "etcd".into(),
            arguments: vec!["etcd".into(), "--name=a".into()],
        };
        for (name, expected) in [
            ("pid", "40"),
            ("user", "systemd+"),
            ("uid", "7"),
            ("comm", "etcd"),
            ("args", "etcd --name=a"),
            ("stat", "Ssl+"),
            ("tty", "pts/2"),
            ("time", "01:00:05"),
            ("bsdtime", "60:05"),
            ("etime", "02:00:00"),
            ("etimes", "7200"),
            ("lstart", "Fri Dec 18 15:30:00 2026"),
            ("stime", "15:30"),
            ("pcpu", "50.0"),
            ("c", "50"),
            ("pmem", "9.7"),
            ("rss", "102400"),
            ("vsz", "2048"),
        ] {
            let column = ALL.iter().find(|column| column.names.contains(&name));
            let show = column.expect(name).show;
            assert_eq!(show(&process, &machine), expected, "{name}");
        }
        let older = Process {
            started: 10_000_000,
            ..process
        };
        assert_eq!(start_time(&older, &machine), "Dec17");
        assert_eq!(elapsed(100_000), "01-03:46:40");
        assert_eq!(elapsed(61), "01:01");
    }
}
