//! `bench --submissions`: measures how fast this machine grades a class.

use std::{collections::BTreeMap, fs, path::Path, sync::Arc, time::Instant};

use engine::{
    class::{BatchRequest, LoadedAssignment, Roster, Secret, Shard, Target, Values},
    state::session::BinaryOverrides,
};
use lab_format::{Lab, model::Script};

use crate::{
    args::{Bench, GRADE_LIMITS},
    error::{Error, status},
    verbs::submissions::grade_with_progress,
};

pub fn run(dir: &Path, args: &Bench) -> Result<u8, Error> {
    println!("SUBMISSIONS  JOBS  SECONDS  PER MINUTE  CPU SECONDS EACH  WRONG GRADES");
    let mut wrong = 0;
    for size in &args.submissions {
        wrong += measure(dir, size.get(), args)?;
    }
    eprintln!("CPU time is that of the whole machine or container, so keep it idle otherwise.");
    Ok(if wrong == 0 {
        status::DONE
    } else {
        status::NOT_SOLVED
    })
}

/// Grades a class of `size` and prints its row. Returns the number of wrong or missing grades.
fn measure(dir: &Path, size: usize, args: &Bench) -> Result<usize, Error> {
    let values = Values {
        seed: Some(1),
        secret: Secret::new(b"bench").filter(|_| args.per_student),
    };
    let assignment = LoadedAssignment::load(&Target::Lab(dir.into()), values, &BTreeMap::new())?;
    let files = engine::state::private::temporary_dir()
        .map_err(Error::io("create", "a temporary directory"))?;
    let mut is_solution = BTreeMap::new();
    for number in 0..size {
        let student = format!("student-{number:06}");
        let lab = assignment.lab_for(&assignment.parts[0], &student)?;
        let (script, solves) = script_for(&lab, number)?;
        let file = files.path().join(format!("{student}.sh"));
        fs::write(&file, &script.text).map_err(Error::io("write", &file))?;
        is_solution.insert(student, solves);
    }
    let (begun, cpu_before) = (Instant::now(), cpu_seconds());
    let request = BatchRequest {
        assignment,
        roster: Roster::find(&[], Some(files.path()))?,
        shard: Shard::WHOLE,
        jobs: args.jobs.map(usize::from),
        results: Some(files.path().join(".results")),
        limits: GRADE_LIMITS,
        overrides: BinaryOverrides::default(),
        is_interrupted: Arc::default(),
    };
    let result = grade_with_progress(&request, false)?;
    let seconds = begun.elapsed().as_secs_f64();
    let cpu = cpu_seconds().zip(cpu_before);
    let each = cpu.map(|(after, before)| format!("{:.2}", (after - before) / size as f64));
    let wrong = result.graded.iter().filter(|graded| {
        let solves = is_solution[&graded.student];
        graded.status()
            != if solves {
                status::DONE
            } else {
                status::NOT_SOLVED
            }
    });
    let wrong = wrong.count();
    println!(
        "{size:>11}  {:>4}  {seconds:>7.1}  {:>10.1}  {:>16}  {wrong:>12}",
        result.jobs,
        size as f64 * 60.0 / seconds,
        each.as_deref().unwrap_or("unknown")
    );
    Ok(wrong)
}

/// The script of the student `number`, and whether it is a solution. Every other one is, so that
/// classes of all sizes are alike.
fn script_for(lab: &Lab, number: usize) -> Result<(&Script, bool), Error> {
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
    let missing = || Error::Usage(format!("`{}` has no solution for its values", lab.id));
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
