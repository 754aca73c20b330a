//! Measures a terminal of the desk, through its WebSocket.

use std::{
    fs,
    io::{self, BufRead as _, BufReader},
    path::Path,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use engine::{Error, run::isolated::TemporaryHome};
use lab_format::Name;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::{Value, json};

use crate::client::{Tab, Target};

const KEYSTROKES: usize = 200;

/// What was measured.
#[derive(Debug)]
pub struct Figures {
    /// From each keystroke until its echo has arrived.
    pub echoes: Vec<Duration>,
    /// From the command that prints until its last line has arrived.
    pub output: Duration,
    /// The server's own memory before that output, and the most that it had by the end.
    pub memory_kib: (u64, u64),
}

/// Starts a desk with the lab in `dir`, types in it, and prints `output_bytes` there.
///
/// # Errors
/// The desk or the lab doesn't start.
pub fn measure(dir: &Path, output_bytes: u64) -> Result<Figures, Error> {
    let (home, name) = (TemporaryHome::new()?, Name::from_dir(dir)?);
    let failed = Error::io("measure the desk with", dir);
    // No browser is involved, so there is no need for xterm.js.
    let page = home.path().join("page");
    fs::create_dir_all(page.join("xterm")).map_err(failed)?;
    let mut desk = Command::new("/proc/self/exe")
        .args(["start", "--browser", "--format=json"])
        .arg(dir)
        .env("KUBEDRILL_HOME", home.path())
        .env("KUBEDRILL_DESK_PAGE", page)
        .env("BROWSER", "true")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(failed)?;
    let figures = drive(&mut desk, &name, output_bytes);
    let _ = kill(Pid::from_raw(desk.id().cast_signed()), Signal::SIGTERM);
    let ended = desk.wait_with_output().map_err(failed)?;
    let said = String::from_utf8_lossy(&ended.stderr);
    figures.map_err(|error| Error::Failed(format!("{}\n{}", failed(error), said.trim())))
}

fn drive(desk: &mut Child, name: &Name, output_bytes: u64) -> io::Result<Figures> {
    let silent = || io::Error::other("the desk printed no URL");
    let mut lines = BufReader::new(desk.stdout.take().ok_or_else(silent)?).lines();
    let printed: Value = serde_json::from_str(&lines.next().ok_or_else(silent)??)?;
    let target = printed["url"].as_str().and_then(Target::parse);
    let target = target.ok_or_else(silent)?;
    let (mut page, run) = (target.page()?, json!({"kind": "lab", "name": name}));
    page.call(json!({"type": "watch", "run": run}))?;
    page.await_state(|state| state["phase"]["type"] == "running")?;
    let mut tab = target.tab(&page.open_terminal(&run)?)?;
    tab.type_text("PS1=$((6*7))-ready\r")?;
    tab.await_text("42-ready")?;
    let echoes = (0..KEYSTROKES).map(|at| echo(&mut tab, if at % 2 == 0 { "x" } else { "\x7f" }));
    let echoes = echoes.collect::<io::Result<_>>()?;
    let before_kib = memory_kib(desk.id(), "RssAnon:")?;
    let mapped_kib = memory_kib(desk.id(), "VmRSS:")?.saturating_sub(before_kib);
    // Forget the peak of the lab's start.
    fs::write(format!("/proc/{}/clear_refs", desk.id()), "5")?;
    let (begun, line) = (Instant::now(), "0123456789".repeat(7));
    tab.type_text(&format!(
        "yes {line} | head -c {output_bytes}; echo; echo $((6*7))-done\r"
    ))?;
    tab.await_text("42-done")?;
    let output = begun.elapsed();
    let peak_kib = memory_kib(desk.id(), "VmHWM:")?.saturating_sub(mapped_kib);
    page.call(json!({"type": "stop", "run": run}))?;
    Ok(Figures {
        echoes,
        output,
        memory_kib: (before_kib, peak_kib),
    })
}

/// The time until `key` has moved the cursor.
fn echo(tab: &mut Tab, key: &str) -> io::Result<Duration> {
    let (begun, before) = (Instant::now(), tab.cursor());
    tab.type_text(key)?;
    while tab.cursor() == before {
        tab.receive()?;
    }
    Ok(begun.elapsed())
}

fn memory_kib(pid: u32, field: &str) -> io::Result<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix(field));
    let number = line.and_then(|line| line.split_whitespace().next()?.parse().ok());
    number.ok_or_else(|| io::Error::other(format!("the kernel reports no {field}")))
}
