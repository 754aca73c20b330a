//! `grade --print-job`: carries the command line over to a Kubernetes Job.

mod manifest;
#[cfg(test)]
mod tests;

use std::{
    env,
    num::NonZeroUsize,
    path::{Component, Path},
};

use clap::ValueEnum;
use engine::{
    class::{LoadedAssignment, Target, Values, shown},
    host::SECRET,
};
use lab_format::standard;

use self::manifest::{Plan, RESULTS_DIR};
use crate::{
    args::{Grade, GradeFormat, MAX_JOB_NAME_CHARS},
    error::{Error, status},
    find, secret,
};

pub(crate) fn run(args: &Grade) -> Result<u8, Error> {
    refuse_local_options(args, secret::read(None)?.is_some())?;
    // Report errors in the lab and in --set here, and not in a Pod's log.
    let target = find::assignment(&args.lab)?;
    let values = Values {
        seed: args.seed,
        secret: None,
    };
    let assignment =
        LoadedAssignment::load(&target, values, &args.given.iter().cloned().collect())?;

    let here = env::current_dir().map_err(Error::io("find", "the current directory"))?;
    for part in &assignment.parts {
        lab_on_volume(&part.lab.dir, &here)?;
    }
    let (Target::Lab(path) | Target::Pack(path)) = &target;
    let lab = lab_on_volume(path, &here)?.unwrap_or_else(|| args.lab.clone());
    let plan = plan(args, &assignment.about.id, lab)?;
    print!("{}", go::yaml::to_string(&plan.manifest()));
    Ok(status::DONE)
}

/// Refuses what only works on this machine. `has_secret` is whether the environment has one.
fn refuse_local_options(args: &Grade, has_secret: bool) -> Result<(), Error> {
    let refuse = |what: &str, advice: &str| {
        let message = format!("{what} can't be carried over to a Job: {advice}");
        Err(Error::Usage(message))
    };
    let in_a_secret = "run `kubectl create secret generic NAME --from-file=secret=FILE`, and pass \
                       `--secret-name NAME` instead";
    if args.secret_file.is_some() {
        return refuse("--secret-file", in_a_secret);
    }
    if has_secret && args.job.secret_name.is_none() {
        return refuse(SECRET, in_a_secret);
    }
    if args.shard.is_some() {
        return refuse(
            "--shard",
            "it grades all shards; --shards sets their number",
        );
    }
    if let Some(flag) = args.binaries.any_flag() {
        return refuse(&flag, "it uses the built-in programs");
    }
    if args.job.submissions_claim == args.job.results_claim {
        let message = "--submissions-claim and --results-claim must differ: the first is read-only";
        return Err(Error::Usage(message.into()));
    }
    Ok(())
}

/// Where the Job finds the lab or pack at the absolute `path`; `None` if it is built in.
fn lab_on_volume(path: &Path, here: &Path) -> Result<Option<String>, Error> {
    if standard::is_builtin(path) {
        return Ok(None);
    }
    let below = on_volume("the lab or pack", path.strip_prefix(here).unwrap_or(path))?;
    Ok(Some(format!("./{below}")))
}

/// Checks that `path` can name something on a volume.
fn on_volume<'a>(what: &str, path: &'a Path) -> Result<&'a str, Error> {
    let stays_inside = |part| matches!(part, Component::Normal(_) | Component::CurDir);
    let why = match path.to_str() {
        Some(text) if path.components().all(stays_inside) => return Ok(text),
        Some(_) => {
            "its volume stands for the current directory, so give a relative path below that"
        }
        None => "the name is not UTF-8",
    };
    let path = shown(path);
    Err(Error::Usage(format!(
        "{what} {path} can't be carried over to a Job: {why}"
    )))
}

/// `id` is that of the lab or pack, and `lab` is how the Job names it.
fn plan<'a>(args: &'a Grade, id: &str, lab: String) -> Result<Plan<'a>, Error> {
    let name = args.job.job_name.clone().unwrap_or_else(|| {
        let name = format!("{:.MAX_JOB_NAME_CHARS$}", format!("grade-{id}"));
        name.trim_end_matches('-').to_owned()
    });
    let results = args.results.as_deref().unwrap_or(Path::new(id));
    // A Pod sees all processors of its node, so the default of `grade` would be too high.
    let jobs = args.jobs.map_or(1, NonZeroUsize::get);
    let mut arguments = vec![
        "--no-fail".to_owned(),
        format!(
            "--results={RESULTS_DIR}/{}",
            on_volume("--results", results)?
        ),
        format!("--jobs={jobs}"),
        format!("--time-limit={}", args.time_limit),
        format!("--output-limit={}", args.output_limit),
        format!("--memory-limit={}", args.memory_limit),
        format!("--disk-limit={}", args.disk_limit),
    ];
    arguments.extend(args.seed.map(|seed| format!("--seed={seed}")));
    for (name, value) in &args.given {
        arguments.push(format!("--set={name}={value}"));
    }
    if args.format != GradeFormat::Text
        && let Some(format) = args.format.to_possible_value()
    {
        arguments.push(format!("--format={}", format.get_name()));
    }
    if let Some(class) = &args.class {
        arguments.push(format!("--class={}", on_volume("--class", class)?));
    }
    arguments.extend(["--".to_owned(), lab]);
    for path in &args.submissions {
        arguments.push(on_volume("the submission", path)?.to_owned());
    }
    Ok(Plan {
        name,
        arguments,
        jobs: jobs as u64,
        memory_limit_mib: args.memory_limit,
        disk_limit_mib: args.disk_limit,
        options: &args.job,
    })
}
