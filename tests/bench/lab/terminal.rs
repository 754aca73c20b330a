//! Measures a terminal of the desk, through its WebSocket.

use std::{
    fs,
    io::{self, BufRead as _, BufReader},
    path::Path,
    process::{Child, Stdio},
    time::{Duration, Instant},
};

use lab_format::Name;
use serde_json::{Value, json};

use crate::desk::{Tab, Target};
use crate::{Kubedrill, Result, header, program::Running, row};

const KEYSTROKES: usize = 200;
const OUTPUT_MB: u64 = 50;

/// Starts a desk with the lab in `dir`, types in it, and prints a lot there.
pub(crate) fn run(kubedrill: &Kubedrill, dir: &Path) -> Result<()> {
    // No browser is involved, so there is no need for xterm.js.
    let page = kubedrill.home.path().join("page");
    fs::create_dir_all(page.join("xterm"))?;
    let desk = kubedrill
        .start(dir)
        .args(["--browser", "--format=json"])
        .env("KUBEDRILL_DESK_PAGE", page)
        .env("BROWSER", "true")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;
    drive(&mut Running(desk).0, &Name::from_dir(dir)?)
}

fn drive(desk: &mut Child, name: &Name) -> Result<()> {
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
    let mut echoes = echoes.collect::<io::Result<Vec<_>>>()?;
    let before_kib = memory_kib(desk.id(), "RssAnon:")?;
    let mapped_kib = memory_kib(desk.id(), "VmRSS:")?.saturating_sub(before_kib);
    // Forget the peak of the lab's start.
    fs::write(format!("/proc/{}/clear_refs", desk.id()), "5")?;
    let (begun, line) = (Instant::now(), "0123456789".repeat(7));
    tab.type_text(&format!(
        "yes {line} | head -c {OUTPUT_MB}MB; echo; echo $((6*7))-done\r"
    ))?;
    tab.await_text("42-done")?;
    let output = begun.elapsed();
    let peak_kib = memory_kib(desk.id(), "VmHWM:")?.saturating_sub(mapped_kib);
    page.call(json!({"type": "stop", "run": run}))?;
    header();
    row("a keystroke's echo (budget 20 ms)", &mut echoes);
    row(&format!("{OUTPUT_MB} MB of output"), &mut [output]);
    let [before, peak] = [before_kib, peak_kib].map(|kib| kib as f64 / 1024.0);
    println!(
        "\nThe server's memory: {before:.1} MiB before that output, at most {peak:.1} MiB during it"
    );
    Ok(())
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
