//! A node's processes, seen from outside of the node.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fs;
use std::io;
use std::time::{Duration, SystemTime};

use super::Sandbox;
use crate::error::{Context as _, Error, Result};

/// A process on a node, as the host's `/proc` shows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeProcess {
    /// Its PID on the host.
    pub pid: i32,
    /// The program as it was called, and its arguments.
    pub argv: Vec<String>,
    /// When it started, to a hundredth of a second.
    pub started_at: SystemTime,
}

impl NodeProcess {
    /// The base name of `argv[0]`.
    pub fn name(&self) -> &str {
        let program = self.argv.first().map_or("", String::as_str);
        program.rsplit('/').next().unwrap_or(program)
    }
}

/// Ticks of `/proc/PID/stat` in a second: `USER_HZ`, which is 100 on every
/// architecture that kubedrill is built for.
const TICKS_PER_SECOND: u64 = 100;

/// The parent's PID and the start time in ticks since boot; `None` if the process has exited.
fn parse_stat(text: &str) -> Option<(i32, u64)> {
    // The name may contain spaces and parentheses, so look for the last `)`.
    let mut fields = text[text.rfind(')')? + 1..].split_whitespace();
    if matches!(fields.next()?, "Z" | "X") {
        return None;
    }
    let parent = fields.next()?.parse().ok()?;
    // Field 22 in proc(5); fields 3 and 4 are already consumed.
    Some((parent, fields.nth(17)?.parse().ok()?))
}

/// The parent's PID, and the ticks that the process and its finished children have run. A zombie
/// counts, because its other threads may still run.
fn parse_usage(text: &str) -> Option<(i32, u64)> {
    let mut fields = text[text.rfind(')')? + 1..].split_whitespace();
    let parent = fields.nth(1)?.parse().ok()?;
    // Fields 14 to 17 in proc(5).
    let ticks = fields.skip(9).take(4).flat_map(str::parse::<u64>);
    Some((parent, ticks.sum()))
}

/// When the host booted.
fn boot_time() -> io::Result<SystemTime> {
    let uptime = fs::read_to_string("/proc/uptime")?;
    let seconds: f64 = uptime
        .split(' ')
        .next()
        .and_then(|word| word.parse().ok())
        .ok_or(io::ErrorKind::InvalidData)?;
    Ok(SystemTime::now() - Duration::from_secs_f64(seconds))
}

impl Sandbox {
    /// All live processes on a node, except its init.
    ///
    /// # Errors
    /// The node is down, or `/proc` can't be read.
    pub fn node_processes(&self, node: &str) -> Result<Vec<NodeProcess>> {
        let init = self
            .entry(&self.state()?, node)?
            .init
            .filter(|init| init.is_alive())
            .ok_or_else(|| Error::NodeDown(node.to_owned()))?;
        let boot = boot_time().context("read the machine's uptime")?;
        let known = all_processes(parse_stat).context("list processes")?;
        let mut found = Vec::new();
        for (pid, (_, ticks)) in &known {
            if !is_descendant(&known, *pid, init.pid) {
                continue;
            }
            let Ok(line) = fs::read(format!("/proc/{pid}/cmdline")) else {
                continue;
            };
            let argv = line
                .split(|byte| *byte == 0)
                .map(|word| String::from_utf8_lossy(word).into_owned())
                .collect::<Vec<_>>();
            let since_boot = Duration::from_millis(ticks * 1000 / TICKS_PER_SECOND);
            found.push(NodeProcess {
                pid: *pid,
                argv,
                started_at: boot + since_boot,
            });
        }
        found.sort_by_key(|process| process.pid);
        Ok(found)
    }

    /// The processor time that each process of the sandbox has used, by its PID on the host.
    ///
    /// # Errors
    /// The sandbox isn't running, or `/proc` can't be read.
    pub fn processor_times(&self) -> Result<BTreeMap<i32, Duration>> {
        let first = self.state()?.inside.pid;
        let known = all_processes(parse_usage).context("list processes")?;
        let own = known
            .iter()
            .filter(|(pid, _)| is_descendant(&known, **pid, first));
        let time = |ticks| Duration::from_millis(ticks * 1000 / TICKS_PER_SECOND);
        Ok(own.map(|(pid, (_, ticks))| (*pid, time(ticks))).collect())
    }
}

/// What `parse` makes of the file `stat` of every process.
fn all_processes(parse: fn(&str) -> Option<(i32, u64)>) -> io::Result<HashMap<i32, (i32, u64)>> {
    let mut known = HashMap::new();
    for entry in fs::read_dir("/proc")? {
        if let Ok(pid) = entry?.file_name().to_string_lossy().parse() {
            let text = crate::sys::read_proc(pid, "stat");
            known.extend(text.as_deref().and_then(parse).map(|found| (pid, found)));
        }
    }
    Ok(known)
}

/// The live descendants of a process.
pub fn descendants(ancestor: i32) -> io::Result<Vec<i32>> {
    let known = all_processes(parse_stat)?;
    let pids = known.keys().copied();
    Ok(pids
        .filter(|pid| is_descendant(&known, *pid, ancestor))
        .collect())
}

/// Whether `pid` is a descendant of `ancestor`.
fn is_descendant(known: &HashMap<i32, (i32, u64)>, mut pid: i32, ancestor: i32) -> bool {
    let mut seen = HashSet::new();
    while let Some((parent, _)) = known.get(&pid) {
        if *parent == ancestor {
            return true;
        }
        // The table isn't an atomic snapshot, so a reused PID can form a cycle.
        if !seen.insert(pid) {
            return false;
        }
        pid = *parent;
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_name_ends_at_the_last_parenthesis() {
        let line = "42 (a) b (c)) S 7 1 1 0 -1 4194560 1 2 3 4 5 6 7 8 20 0 1 0 987654 1 2";
        assert_eq!(parse_stat(line), Some((7, 987_654)));
        assert_eq!(parse_usage(line), Some((7, 5 + 6 + 7 + 8)));
        assert_eq!(parse_stat("42 (gone) Z 7 1 1 0"), None);
        assert_eq!(parse_stat("nonsense"), None);
    }

    #[test]
    fn only_descendants_count_and_cycles_terminate() {
        let known = HashMap::from([(2, (1, 0)), (3, (2, 0)), (9, (8, 0)), (8, (9, 0))]);
        assert!(is_descendant(&known, 3, 1));
        assert!(!is_descendant(&known, 1, 1));
        assert!(!is_descendant(&known, 9, 1));
    }
}
