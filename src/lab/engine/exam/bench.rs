//! Measures what an exam costs while all its hosts run, and nobody types.

use std::{
    io::{BufRead, BufReader, Write},
    path::Path,
    process::{Child, Stdio},
    thread,
    time::{Duration, Instant},
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use super::host_name;
use crate::{
    Error, Event, OnEvent,
    run::isolated::{self, TemporaryHome},
    state::session::BinaryOverrides,
};

const SEED: u64 = 1;

/// How long the last cluster gets to finish starting its Pods.
const SETTLE: Duration = Duration::from_secs(15);

/// Long enough for several rounds of every periodic task.
const WINDOW: Duration = Duration::from_secs(30);

/// The unit of CPU times in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;

/// What all processes of an exam use together.
#[derive(Debug, Clone, Copy)]
pub struct Usage {
    pub hosts: usize,
    /// Their proportional set sizes, so a shared page counts once.
    pub memory_bytes: u64,
    /// 100 is one core.
    pub cpu_percent: f64,
}

/// Takes the exam in `file` in a child process, and logs in on every host once.
///
/// # Errors
/// The exam or one of its hosts can't be started.
pub fn measure(file: &Path, on_event: OnEvent<'_>) -> Result<Usage, Error> {
    let (home, args) = (TemporaryHome::new()?, ["exam".into(), file.into()]);
    let mut exam = isolated::command(&args, SEED, &BinaryOverrides::default(), &home)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(Error::io("start", file))?;
    let most = grade::load_pack(file).map(|pack| pack.drawn(SEED).items.len());
    let started = most.map_err(Error::from);
    let usage = started.and_then(|most| start_hosts(&mut exam, most));
    let usage = usage.map(|hosts| {
        on_event(Event::Measuring);
        thread::sleep(SETTLE);
        let (begun, before) = (Instant::now(), cpu_ticks());
        thread::sleep(WINDOW);
        let seconds = cpu_ticks().saturating_sub(before) as f64 / TICKS_PER_SECOND;
        Usage {
            hosts,
            cpu_percent: 100.0 * seconds / begun.elapsed().as_secs_f64(),
            memory_bytes: descendants().iter().map(memory_bytes).sum(),
        }
    });
    // This makes it delete its files. The end of its input would have it graded.
    let _input = exam.stdin.take();
    let _ = kill(Pid::from_raw(exam.id().cast_signed()), Signal::SIGTERM);
    exam.wait().map_err(Error::io("wait for", file))?;
    usage
}

/// Starts the hosts of the first `most` tasks, and returns how many there are. An exam leaves out
/// the labs whose tools are missing.
fn start_hosts(exam: &mut Child, most: usize) -> Result<usize, Error> {
    const STARTED: &str = "hosts started: ";
    let names: Vec<_> = (0..most).map(host_name).collect();
    let script = format!(
        "count=0; for host in {}; do task $host &>/dev/null || break; ssh -n $host true || exit; \
         count=$((count + 1)); done; echo {STARTED}$count\n",
        names.join(" ")
    );
    let mut transcript = String::new();
    if let (Some(input), Some(output)) = (&mut exam.stdin, &mut exam.stderr) {
        // If the exam has failed already, its output says why.
        let _ = input.write_all(script.as_bytes());
        for line in BufReader::new(output).lines().map_while(Result::ok) {
            if let Some(Ok(count)) = line.strip_prefix(STARTED).map(str::parse) {
                return Ok(count);
            }
            transcript += &format!("{line}\n");
        }
    }
    let transcript = isolated::quoted(&transcript);
    Err(Error::Failed(format!(
        "not all hosts of the exam started\n{transcript}"
    )))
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
