//! Measures how fast this machine grades a class.

use std::{collections::BTreeMap, fs, num::NonZeroUsize, path::Path, time::Instant};

use engine::{
    class::{Graded, LoadedAssignment, Secret, Target, Values},
    error::status,
    host,
};
use lab_format::{Lab, model::Script};

use crate::{Kubedrill, Result, output};

const SECRET: &str = "the secret of a benchmark";

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The number of submissions in each class
    #[arg(default_value = "20")]
    sizes: Vec<NonZeroUsize>,
    /// Give each student their own values
    #[arg(long)]
    per_student: bool,
    /// Number of submissions to grade in parallel [default: as for `grade`]
    #[arg(long)]
    jobs: Option<NonZeroUsize>,
}

pub(crate) fn run(kubedrill: &Kubedrill, dir: &Path, args: &Args) -> Result<()> {
    println!("SUBMISSIONS  SECONDS  PER MINUTE  CPU SECONDS EACH  WRONG GRADES");
    let mut wrong = 0;
    for size in &args.sizes {
        wrong += measure(kubedrill, dir, size.get(), args)?;
    }
    eprintln!("CPU time is that of the whole machine or container, so keep it idle otherwise.");
    match wrong {
        0 => Ok(()),
        _ => Err(format!("{wrong} grades are wrong or missing").into()),
    }
}

/// Grades a class of `size` and prints its row. Returns the number of wrong or missing grades.
fn measure(kubedrill: &Kubedrill, dir: &Path, size: usize, args: &Args) -> Result<usize> {
    let values = Values {
        seed: Some(1),
        secret: Secret::new(SECRET.as_bytes()).filter(|_| args.per_student),
    };
    let assignment = LoadedAssignment::load(&Target::Lab(dir.into()), values, &BTreeMap::new())?;
    let (files, results) = (tempfile::tempdir()?, tempfile::tempdir()?);
    let mut expected = BTreeMap::new();
    for number in 0..size {
        let student = format!("student-{number:06}");
        let lab = assignment.lab_for(&assignment.parts[0], &student)?;
        let (script, solves) = script_for(&lab, number)?;
        let file = files.path().join(format!("{student}.sh"));
        fs::write(&file, &script.text)?;
        let status = match solves {
            true => status::DONE,
            false => status::NOT_SOLVED,
        };
        expected.insert(student, status);
    }
    let mut grade = kubedrill.command(["grade", "--seed=1", "--no-fail", "--format=json"]);
    grade.arg(dir).arg("--class").arg(files.path());
    grade.arg("--results").arg(results.path());
    grade.args(args.jobs.map(|jobs| format!("--jobs={jobs}")));
    grade.env_remove(host::SECRET);
    grade.envs(args.per_student.then_some((host::SECRET, SECRET)));
    let (begun, cpu_before) = (Instant::now(), cpu_seconds());
    let grades: Vec<Graded> = serde_json::from_slice(&output(&mut grade)?)?;
    let seconds = begun.elapsed().as_secs_f64();
    let cpu = cpu_seconds().zip(cpu_before);
    let each = cpu.map(|(after, before)| format!("{:.2}", (after - before) / size as f64));
    let is_right = |one: &&Graded| one.status() == expected[&one.student];
    let wrong = size - grades.iter().filter(is_right).count();
    println!(
        "{size:>11}  {seconds:>7.1}  {:>10.1}  {:>16}  {wrong:>12}",
        size as f64 * 60.0 / seconds,
        each.as_deref().unwrap_or("unknown")
    );
    Ok(wrong)
}

/// The script of the student `number`, and whether it is a solution. Every other one is, so that
/// classes of all sizes are alike.
fn script_for(lab: &Lab, number: usize) -> Result<(&Script, bool)> {
    let fits = |script: &&Script| {
        let mut given = script.given.iter();
        given.all(|(name, value)| lab.vars.get(name) == Some(value))
    };
    let wrong = lab.wrong.iter().map(|wrong| &wrong.script);
    let wrong: Vec<&Script> = wrong.filter(fits).collect();
    let solves = number.is_multiple_of(2) || wrong.is_empty();
    let scripts = match solves {
        true => lab.solutions.iter().filter(fits).collect(),
        false => wrong,
    };
    let at = (number / 2).checked_rem(scripts.len());
    let missing = || format!("`{}` has no solution for its values", lab.id);
    Ok((scripts[at.ok_or_else(missing)?], solves))
}

/// The CPU time used so far. The kernel doesn't add processes that die with their PID namespace to
/// their parents' usage, so this counts the container, or else the machine.
fn cpu_seconds() -> Option<f64> {
    let container = || {
        let text = fs::read_to_string("/sys/fs/cgroup/cpu.stat").ok()?;
        let line = text
            .lines()
            .find_map(|line| line.strip_prefix("usage_usec "));
        Some(line?.parse::<f64>().ok()? / 1e6)
    };
    let machine = || {
        // User, nice and system time, in hundredths of a second.
        let text = fs::read_to_string("/proc/stat").ok()?;
        let busy = text.split_whitespace().skip(1).take(3);
        busy.map(|ticks| Some(ticks.parse::<f64>().ok()? / 100.0))
            .sum()
    };
    container().or_else(machine)
}
