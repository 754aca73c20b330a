//! `ps`: lists the node's processes.

use std::io::Write as _;

use posix::Outcome;

use super::{
    Process,
    columns::{ALL, Column, Machine, PID},
    processes, user_id,
};

/// The columns of each style, by name.
const DEFAULT_COLUMNS: &str = "pid,tname,time,comm=CMD";
const FULL_COLUMNS: &str = "uid_name,pid,ppid,c,stime,tname,time,cmd";
const BSD_COLUMNS: &str = "pid,tname,stat,bsdtime,args";
const BSD_USER_COLUMNS: &str = "user,pid,%cpu,%mem,vsz,rss,tname,stat,bsdstart,bsdtime,args";

/// The parsed command line.
#[derive(Debug, Default)]
struct Options {
    /// Include other users' processes.
    all_users: bool,
    /// Include processes on other terminals or without one.
    all_terminals: bool,
    /// The selections `-p`, `--ppid`, `-C` and `-u`. A process must match any one of them.
    pids: Vec<i32>,
    parents: Vec<i32>,
    names: Vec<String>,
    users: Vec<u32>,
    /// The arguments of `-o`.
    columns: Vec<String>,
    style: Option<&'static str>,
    /// Columns; `-` before one reverses the order.
    sort: Option<String>,
    no_titles: bool,
    /// Lines may be wider than the terminal.
    wide: bool,
}

/// The entry point.
pub fn run(words: &[String]) -> Outcome {
    let lines = parse(words).and_then(|asked| {
        let all = processes().map_err(|error| format!("/proc: {error}"))?;
        let machine = Machine::read();
        let found = select(all, &asked, &machine)?;
        let columns = sandbox::columns(std::io::stdout()).filter(|_| !asked.wide);
        let mut text = table(&found, &asked, &machine)?;
        for line in text.iter_mut().filter(|_| columns.is_some()) {
            *line = line.chars().take(columns.unwrap_or(usize::MAX)).collect();
        }
        Ok((text, found.is_empty()))
    });
    let (lines, is_empty) = lines.map_err(|text| {
        format!(
            "error: {text}\n\n\
             This is a minimal ps. For the full version, install procps on your own machine."
        )
    })?;
    // Ignore a closed pipe.
    let text: String = lines.into_iter().map(|line| line + "\n").collect();
    let _ = std::io::stdout().write_all(text.as_bytes());
    Ok(u8::from(is_empty))
}

fn parse(words: &[String]) -> Result<Options, String> {
    let mut asked = Options::default();
    let mut rest = words.iter();
    while let Some(word) = rest.next() {
        if let Some(long) = word.strip_prefix("--") {
            let (name, value) = match long.split_once('=') {
                Some((name, value)) => (name, Some(value.to_owned())),
                None => (long, None),
            };
            let mut value = || value.clone().or_else(|| rest.next().cloned());
            match name {
                "sort" => asked.sort = value(),
                "no-headers" | "no-heading" | "noheaders" => asked.no_titles = true,
                "pid" => asked.list('p', value())?,
                "ppid" => asked.list('P', value())?,
                "user" => asked.list('u', value())?,
                "format" => asked.list('o', value())?,
                _ => return Err(format!("unknown option --{name}")),
            }
            continue;
        }
        let (letters, dashed) = match word.strip_prefix('-') {
            Some(letters) => (letters, true),
            None => (word.as_str(), false),
        };
        if !dashed && letters.parse::<i32>().is_ok() {
            asked.list('p', Some(letters.to_owned()))?;
            continue;
        }
        let mut letters = letters.chars();
        while let Some(letter) = letters.next() {
            match (letter, dashed) {
                ('e' | 'A', true) => (asked.all_users, asked.all_terminals) = (true, true),
                ('f', true) => asked.style = Some(FULL_COLUMNS),
                ('a', _) => {
                    asked.all_users = true;
                    asked.style = asked.style.or((!dashed).then_some(BSD_COLUMNS));
                }
                ('x', false) => {
                    asked.all_terminals = true;
                    asked.style = asked.style.or(Some(BSD_COLUMNS));
                }
                ('u', false) => asked.style = Some(BSD_USER_COLUMNS),
                ('w', _) => asked.wide = true,
                ('h', false) => asked.no_titles = true,
                ('o' | 'p', _) | ('C' | 'u' | 'U', true) => {
                    let inside = Some(letters.as_str().to_owned());
                    let inside = inside.filter(|inside| !inside.is_empty());
                    asked.list(letter, inside.or_else(|| rest.next().cloned()))?;
                    break;
                }
                _ => return Err(format!("unsupported option {letter}")),
            }
        }
    }
    Ok(asked)
}

impl Options {
    /// Parses an option's list argument.
    fn list(&mut self, option: char, list: Option<String>) -> Result<(), String> {
        let list = list.ok_or_else(|| format!("a list must follow -{option}"))?;
        if option == 'o' {
            self.columns.push(list);
            return Ok(());
        }
        for word in list.split([',', ' ']).filter(|word| !word.is_empty()) {
            let number = word.parse().map_err(|_| "process ID list syntax error");
            match option {
                'p' => self.pids.push(number?),
                'P' => self.parents.push(number?),
                'C' => self.names.push(word.to_owned()),
                _ => self
                    .users
                    .push(user_id(word).ok_or("user name does not exist")?),
            }
        }
        Ok(())
    }

    /// The columns with their titles.
    fn columns(&self) -> Result<Vec<(&'static Column, String)>, String> {
        let style = self.style.unwrap_or(DEFAULT_COLUMNS).to_owned();
        let lists = match self.columns.is_empty() {
            true => std::slice::from_ref(&style),
            false => &self.columns,
        };
        let words = lists.iter().flat_map(|list| list.split([',', ' ']));
        words
            .filter(|word| !word.is_empty())
            .map(|word| match word.split_once('=') {
                Some((name, title)) => Ok((column(name)?, title.to_owned())),
                None => column(word).map(|column| (column, column.title.to_owned())),
            })
            .collect()
    }
}

fn column(name: &str) -> Result<&'static Column, String> {
    ALL.iter()
        .find(|column| column.names.contains(&name))
        .ok_or_else(|| format!("unknown user-defined format specifier \"{name}\""))
}

fn select(all: Vec<Process>, asked: &Options, machine: &Machine) -> Result<Vec<Process>, String> {
    let own = super::own_pid();
    let own = all.iter().find(|process| process.pid == own).cloned();
    let own = own.unwrap_or_default();
    let listed = !(asked.pids.is_empty()
        && asked.parents.is_empty()
        && asked.names.is_empty()
        && asked.users.is_empty());
    let mut found = all;
    found.retain(|process| {
        if listed {
            return asked.pids.contains(&process.pid)
                || asked.parents.contains(&process.parent)
                || asked.names.contains(&process.name)
                || asked.users.contains(&process.uid);
        }
        let terminal = match asked.all_users {
            // `ps a` selects every process that has a terminal.
            true => process.terminal != 0,
            false => process.terminal == own.terminal,
        };
        (asked.all_users || process.uid == own.uid) && (asked.all_terminals || terminal)
    });
    // The sort is stable, so apply the last key first.
    for key in asked.sort.iter().flat_map(|keys| keys.rsplit(',')) {
        let (name, down) = match key.strip_prefix('-') {
            Some(name) => (name, true),
            None => (key.trim_start_matches('+'), false),
        };
        let show = column(name)?.show;
        found.sort_by(|one, other| {
            let (one, other) = (show(one, machine), show(other, machine));
            let order = match (one.parse::<f64>(), other.parse::<f64>()) {
                (Ok(one), Ok(other)) => one.total_cmp(&other),
                _ => one.cmp(&other),
            };
            if down { order.reverse() } else { order }
        });
    }
    Ok(found)
}

/// The output lines, starting with the header.
fn table(found: &[Process], asked: &Options, machine: &Machine) -> Result<Vec<String>, String> {
    let columns = asked.columns()?;
    let line = |cells: Vec<String>| {
        let mut line = String::new();
        for (at, ((column, title), cell)) in columns.iter().zip(cells).enumerate() {
            let width = match column.width {
                PID => machine.pid_width,
                width => width.unsigned_abs(),
            };
            let width = width.max(title.chars().count());
            let last = at + 1 == columns.len();
            line += &match column.width < 0 {
                true if last => cell,
                true => format!("{cell:<width$} "),
                false if last => format!("{cell:>width$}"),
                false => format!("{cell:>width$} "),
            };
        }
        line
    };
    let titles: Vec<String> = columns.iter().map(|(_, title)| title.clone()).collect();
    let titled = !asked.no_titles && titles.iter().any(|title| !title.is_empty());
    let titles = titled.then(|| line(titles));
    let rows = found.iter().map(|process| {
        let cells = columns.iter();
        line(
            cells
                .map(|(column, _)| (column.show)(process, machine))
                .collect(),
        )
    });
    Ok(titles.into_iter().chain(rows).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The output of `ps LINE` for three sample processes.
    fn ps(line: &str) -> Result<Vec<String>, String> {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let process = |pid, parent, terminal, uid, line: &str| Process {
            pid,
            parent,
            terminal,
            uid,
            state: 'S',
            name: line.split(' ').next().unwrap_or_default().to_owned(),
            arguments: line.split(' ').map(str::to_owned).collect(),
            resident_kib: 4 * pid as u64,
            ..Process::default()
        };
        let all = vec![
            process(1, 0, 0, 0, "init"),
            process(20, 1, 34_817, 0, "bash --login"),
            process(300, 1, 0, 7, "etcd --name=a"),
        ];
        let now: jiff::Timestamp = "2026-12-18T17:30:00Z".parse().expect("a moment");
        let machine = Machine {
            now: now.to_zoned(jiff::tz::TimeZone::UTC),
            uptime: 60.0,
            memory_kib: 1 << 20,
            pid_width: 7,
            users: [(0, "root".to_owned())].into(),
        };
        let asked = parse(&words)?;
        table(&select(all, &asked, &machine)?, &asked, &machine)
    }

    #[test]
    fn prints_as_procps_does() {
        for (line, expected) in [
            (
                "aux",
                "USER         PID %CPU %MEM    VSZ   RSS TTY      STAT START   TIME COMMAND\n\
                 root           1  0.0  0.0      0     4 ?        S    17:29   0:00 init\n\
                 root          20  0.0  0.0      0    80 pts/1    S+   17:29   0:00 bash --login\n\
                 7            300  0.0  0.1      0  1200 ?        S    17:29   0:00 etcd --name=a",
            ),
            (
                "-ef",
                "UID          PID    PPID  C STIME TTY          TIME CMD\n\
                 root           1       0  0 17:29 ?        00:00:00 init\n\
                 root          20       1  0 17:29 pts/1    00:00:00 bash --login\n\
                 7            300       1  0 17:29 ?        00:00:00 etcd --name=a",
            ),
            (
                "a",
                "    PID TTY      STAT   TIME COMMAND\n     20 pts/1    S+     0:00 bash --login",
            ),
            ("-o pid= -C etcd", "    300"),
            ("-C etcd -o args=", "etcd --name=a"),
            (
                "-p 20,1 -o ppid=,comm",
                "        COMMAND\n      0 init\n      1 bash",
            ),
            ("--no-headers -eo comm --sort=-rss", "etcd\nbash\ninit"),
            ("-e --sort -pid -o comm=", "etcd\nbash\ninit"),
            ("-u 7 -o pid,args", "    PID COMMAND\n    300 etcd --name=a"),
            ("--ppid 1 -o comm=", "bash\netcd"),
        ] {
            assert_eq!(ps(line).expect(line).join("\n"), expected, "ps {line}");
        }
        for line in [
            "-Z",
            "auxf",
            "--forest",
            "-o nothing",
            "-p x",
            "-u",
            "-e --sort x",
        ] {
            assert!(ps(line).is_err(), "ps {line}");
        }
    }
}
