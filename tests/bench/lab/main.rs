//! `cargo bench --bench lab -- COMMAND`: measures how long learners and graders wait.
//!
//! It uses only kubedrill's command line, so `--program` can name the build of another commit.

mod class;
mod control_plane;
#[path = "../../support/desk.rs"]
pub mod desk;
mod exam;
mod load;
mod program;
mod terminal;

use std::{
    num::NonZeroUsize,
    path::{Path, PathBuf},
    process::ExitCode,
    time::{Duration, Instant},
};

use clap::{Parser, Subcommand};
use kube_api::version::RELEASES;

use program::{Kubedrill, Shell, output};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[derive(Parser)]
#[command(bin_name = "cargo bench --bench lab --")]
struct Args {
    /// What to measure [default: start]
    #[command(subcommand)]
    benchmark: Option<Benchmark>,
    /// The kubedrill to measure [default: the one that Cargo has built]
    #[arg(long, global = true, default_value = env!("CARGO_BIN_EXE_kubedrill"), hide_default_value = true)]
    program: PathBuf,
    /// The lab's directory, for start, verify, class and desk
    #[arg(long, global = true, default_value = "labs/etcd-backup-restore")]
    lab: PathBuf,
    /// Number of runs, for start, changes, life-cycle and control-plane
    #[arg(long, global = true, default_value = "5")]
    runs: NonZeroUsize,
    /// Cargo passes this flag
    #[arg(long = "bench", global = true, hide = true)]
    _bench: bool,
}

#[derive(Subcommand)]
enum Benchmark {
    /// Starting a lab, and checking it; starting a playground
    Start,
    /// Checking a rule on 5,000 objects
    Changes,
    /// Proving a lab
    Verify,
    /// Grading classes that are made of a lab's solutions and wrong turns
    Class(class::Args),
    /// The memory and the idle CPU of an exam, with all its hosts running
    Exam { pack: String },
    /// A terminal in the desk: a keystroke's echo, and 50 MB of output
    Desk,
    /// Installing and upgrading a cluster of two machines with kubeadm
    LifeCycle,
    /// The API server and the scheduler, with simulated nodes
    ControlPlane(control_plane::Args),
    /// The part of control-plane that runs on the node
    #[command(hide = true)]
    Load(load::Size),
}

fn main() -> ExitCode {
    let result = run(Args::parse()).inspect_err(|error| eprintln!("{error}"));
    u8::from(result.is_err()).into()
}

fn run(args: Args) -> Result<()> {
    let kubedrill = &Kubedrill::new(args.program)?;
    let (lab, runs) = (&std::path::absolute(args.lab)?, args.runs.get());
    match args.benchmark.unwrap_or(Benchmark::Start) {
        Benchmark::Start => start(kubedrill, lab, runs),
        Benchmark::Changes => changes(kubedrill, runs),
        Benchmark::Verify => verify(kubedrill, lab),
        Benchmark::Class(args) => class::run(kubedrill, lab, &args),
        Benchmark::Exam { pack } => exam::run(kubedrill, &pack),
        Benchmark::Desk => terminal::run(kubedrill, lab),
        Benchmark::LifeCycle => life_cycle(kubedrill, runs),
        Benchmark::ControlPlane(args) => control_plane::run(kubedrill, &args, runs),
        Benchmark::Load(size) => load::run(size),
    }
}

fn start(kubedrill: &Kubedrill, lab: &Path, runs: usize) -> Result<()> {
    let (mut start, mut check, mut playground) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..runs {
        let command = kubedrill.start(lab);
        let mut shell = timed(&mut start, || Shell::open(command))?;
        timed(&mut check, || shell.run("check || [ $? = 1 ]"))?;
        drop(shell);
        output(&mut kubedrill.command(["stop"]))?;
        let command = kubedrill.command(["playground", "bench"]);
        // An older build has no such command.
        if timed(&mut playground, || Shell::open(command)).is_err() {
            playground.pop();
        }
    }
    header();
    row("start until a command has run", &mut start);
    row("check", &mut check);
    if playground.len() == runs {
        row("playground until a command has run", &mut playground);
    }
    Ok(())
}

fn changes(kubedrill: &Kubedrill, runs: usize) -> Result<()> {
    let lab = std::path::absolute("tests/bench/lab/changes")?;
    let mut shell = Shell::open(kubedrill.start(&lab))?;
    header();
    for (work, objects) in [
        ("check, one object changed", "web-1"),
        ("check, all objects changed", "--all"),
    ] {
        shell.run(&format!("kubectl -n many label podtemplates {objects} a=b"))?;
        let mut times = Vec::new();
        for _ in 0..runs {
            timed(&mut times, || shell.run("check"))?;
        }
        row(work, &mut times);
    }
    Ok(())
}

fn verify(kubedrill: &Kubedrill, lab: &Path) -> Result<()> {
    let mut times = Vec::new();
    timed(&mut times, || {
        output(kubedrill.command(["verify"]).arg(lab))
    })?;
    header();
    row("verify", &mut times);
    Ok(())
}

/// Installs the previous release on two bare machines, and upgrades them to the newest.
fn life_cycle(kubedrill: &Kubedrill, runs: usize) -> Result<()> {
    let [new, old] = &RELEASES;
    let cluster =
        format!(r#"kubernetes = "{old}", unjoined_control_planes = 1, unjoined_kind = "bare""#);
    let lab = kubedrill.empty_lab(&cluster)?;
    let with_versions = |script| format!("OLD={old} NEW={}\n{script}", new.latest());
    let (mut install, mut upgrade) = (Vec::new(), Vec::new());
    for run in 1..=runs {
        eprintln!("Run {run} of {runs}");
        let mut shell = Shell::open(kubedrill.start(&lab))?;
        timed(&mut install, || {
            shell.run(&with_versions(include_str!("install.sh")))
        })?;
        timed(&mut upgrade, || {
            shell.run(&with_versions(include_str!("upgrade.sh")))
        })?;
    }
    header();
    row("bare machines to a Ready cluster", &mut install);
    row("minor upgrade of both nodes", &mut upgrade);
    Ok(())
}

/// Does `work`, and adds its duration to `times`.
fn timed<T>(times: &mut Vec<Duration>, work: impl FnOnce() -> T) -> T {
    let begun = Instant::now();
    let result = work();
    times.push(begun.elapsed());
    result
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
