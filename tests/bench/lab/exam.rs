//! Measures what an exam costs while all its hosts run, and nobody types.

use std::{
    thread,
    time::{Duration, Instant},
};

use nix::unistd::Pid;

use crate::{Kubedrill, Result, Shell};

const MEMORY_BUDGET_MIB: u64 = 1536;
const CPU_BUDGET_PERCENT: u32 = 20;

/// How long the last cluster gets to finish starting its Pods.
const SETTLE: Duration = Duration::from_secs(15);

/// Long enough for several rounds of every periodic task.
const WINDOW: Duration = Duration::from_secs(30);

/// The unit of CPU times in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;

/// Logs in on every host once, and prints their number.
const START_HOSTS: &str = "count=0
    for host in host{01..99}; do
      task $host &>/dev/null || break
      ssh -qn $host true || exit
      count=$((count + 1))
    done
    echo $count";

pub(crate) fn run(kubedrill: &Kubedrill, pack: &str) -> Result<()> {
    let mut shell = Shell::open(kubedrill.command(["exam", "--seed=1", pack]))?;
    let hosts = shell.run(START_HOSTS)?;
    thread::sleep(SETTLE);
    let (begun, before) = (Instant::now(), cpu_ticks());
    thread::sleep(WINDOW);
    let seconds = cpu_ticks().saturating_sub(before) as f64 / TICKS_PER_SECOND;
    let cpu_percent = 100.0 * seconds / begun.elapsed().as_secs_f64();
    let memory_mib = descendants().iter().map(memory_bytes).sum::<u64>() >> 20;
    println!("hosts: {}", hosts.trim());
    println!("memory: {memory_mib} MiB (budget {MEMORY_BUDGET_MIB} MiB)");
    println!("idle CPU: {cpu_percent:.1} % of one core (budget {CPU_BUDGET_PERCENT} %)");
    Ok(())
}

/// The CPU time of our descendants, including those that have exited and were waited for.
fn cpu_ticks() -> u64 {
    let ticks = |pid: &i32| {
        let stat = read_lossy(*pid, "stat");
        let fields = stat.rsplit_once(") ").unwrap_or_default().1.split(' ');
        // utime, stime, cutime and cstime; see proc_pid_stat(5).
        let times = fields.skip(11).take(4);
        times
            .filter_map(|time| time.parse::<u64>().ok())
            .sum::<u64>()
    };
    descendants().iter().map(ticks).sum()
}

fn descendants() -> Vec<i32> {
    sandbox::descendants(Pid::this().as_raw()).unwrap_or_default()
}

/// A file of a process; empty if the process has exited.
fn read_lossy(pid: i32, file: &str) -> String {
    sandbox::guest::read_proc(pid, file).unwrap_or_default()
}

/// A process's proportional set size, or if we may not look, its whole resident set.
fn memory_bytes(pid: &i32) -> u64 {
    let kib = |file, name| {
        let text = read_lossy(*pid, file);
        let line = text.lines().find_map(|line| line.strip_prefix(name))?;
        line.split_whitespace().next()?.parse::<u64>().ok()
    };
    let size = kib("smaps_rollup", "Pss:").or_else(|| kib("status", "VmRSS:"));
    size.unwrap_or(0) * 1024
}
