//! `bench`: measures how long students wait on this machine.

mod class;
mod control_plane;
mod desk;
mod exam;

use std::{
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

use engine::{
    RunningLab,
    run::isolated::TemporaryHome,
    state::session::{BinaryOverrides, Session},
};

use crate::{
    args::Bench,
    error::{Error, status},
    events, find,
};

pub fn run(args: &Bench) -> Result<u8, Error> {
    if args.control_plane {
        return control_plane::run(args);
    }
    if let Some(pack) = &args.exam {
        return exam::run(pack);
    }
    if args.life_cycle {
        return life_cycle(args.runs.max(1));
    }
    let dir = find::lab(&args.lab)?;
    if args.desk {
        return desk::run(&dir);
    }
    if !args.submissions.is_empty() {
        return class::run(&dir, args);
    }
    let mut ready = Vec::new();
    let mut whole = Vec::new();
    let mut check = Vec::new();
    for _ in 0..args.runs.max(1) {
        let home = TemporaryHome::new()?;
        measure(&dir, home.path(), &mut ready, &mut whole, &mut check)?;
    }
    header();
    row("start until every node is Ready", &mut ready);
    row("start until the shell opens", &mut whole);
    row("check", &mut check);
    let mut proof = vec![verify(&dir)?];
    row("verify", &mut proof);
    Ok(status::DONE)
}

fn life_cycle(runs: usize) -> Result<u8, Error> {
    let (mut install, mut upgrade) = (Vec::new(), Vec::new());
    for run in 1..=runs {
        eprintln!("Run {run} of {runs}");
        let times = events::with_progress("running", engine::bench::measure_life_cycle)?;
        install.push(times.install);
        upgrade.push(times.upgrade);
    }
    header();
    row("bare machines to a Ready cluster", &mut install);
    row("minor upgrade of both nodes", &mut upgrade);
    Ok(status::DONE)
}

fn measure(
    dir: &Path,
    home: &Path,
    ready: &mut Vec<Duration>,
    whole: &mut Vec<Duration>,
    check: &mut Vec<Duration>,
) -> Result<(), Error> {
    let session = Session::at(home, &"bench".parse()?);
    let begun = Instant::now();
    let lab = grade::load(dir, 1)?;
    let running_lab = events::with_progress("starting", |on_event| {
        RunningLab::prepare(lab, session, BinaryOverrides::default(), on_event)
    })?;
    whole.push(begun.elapsed());
    ready.push(running_lab.ready_after);
    let begun = Instant::now();
    running_lab.check(&|_| ())?;
    check.push(begun.elapsed());
    Ok(running_lab.sandbox.stop()?)
}

/// Times one run of `verify` in a child process.
fn verify(dir: &Path) -> Result<Duration, Error> {
    let io = Error::io("verify", dir);
    let begun = Instant::now();
    let output = Command::new("/proc/self/exe")
        .arg("verify")
        .arg(dir)
        .output()
        .map_err(io)?;
    if !output.status.success() {
        let words = String::from_utf8_lossy(&output.stderr).into_owned();
        return Err(Error::Failed(format!(
            "the lab failed verification\n{}",
            words.trim()
        )));
    }
    Ok(begun.elapsed())
}

fn header() {
    println!(
        "{:<36}  {:>9}  {:>9}  {:>9}",
        "OPERATION", "MEDIAN", "MIN", "MAX"
    );
}

fn row(work: &str, times: &mut [Duration]) {
    times.sort();
    let ms = |at: usize| {
        let decimals = usize::from(times[at] < Duration::from_millis(10));
        format!("{:.decimals$} ms", times[at].as_secs_f64() * 1000.0)
    };
    let last = times.len() - 1;
    println!(
        "{work:<36}  {:>9}  {:>9}  {:>9}",
        ms(last / 2),
        ms(0),
        ms(last)
    );
}
