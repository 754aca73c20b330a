//! Turns the arguments of `grade` into a batch, and runs it.

use std::{
    path::{self, Path, PathBuf},
    process,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use engine::{
    class::{
        self, AssignmentKind, BatchRequest, BatchResult, Graded, LoadedAssignment, Roster, Shard,
        Target, Values, shown,
    },
    run::limits::Limits,
};
use signal_hook::{
    consts::{SIGINT, SIGTERM},
    iterator::Signals,
};

use super::{progress::Progress, table};
use crate::{
    args::{Grade, GradeFormat},
    error::{self, Error, status},
    find,
    page::Page,
    secret,
};

pub(crate) fn run(args: &Grade) -> Result<u8, Error> {
    if args.job.print_job {
        return super::job::run(args);
    }
    let target = find::assignment(&args.lab)?;
    let request = request(args, &target)?;
    let (assignment, is_single) = (&request.assignment, request.roster.students.len() == 1);
    let is_pack = assignment.about.kind == AssignmentKind::Pack;
    exit_on_signal(&request.is_interrupted, request.results.is_some())?;
    // The report of a single lab follows at once, and would repeat its line.
    let lists_grades = !is_single || is_pack || args.format != GradeFormat::Text;
    let result = grade_with_progress(&request, lists_grades);
    while request.is_interrupted.load(Ordering::SeqCst) {
        thread::park();
    }
    let BatchResult {
        graded, unsaved, ..
    } = result?;
    if is_single || args.format != GradeFormat::Text {
        super::print(&graded, args.format)?;
    }
    if args.format == GradeFormat::Text && (is_pack || !is_single) {
        print!("{}", table::render(&graded, assignment, Page::for_stdout()));
    }
    advise(args, &request, &target, &graded);
    // Exit with the worst status: "could not check" outranks "not solved".
    Ok(match graded.iter().map(Graded::status).max() {
        _ if unsaved > 0 => status::COULD_NOT_CHECK,
        Some(status::NOT_SOLVED) if args.no_fail => status::DONE,
        worst => worst.unwrap_or(status::DONE),
    })
}

/// Runs a batch. `lists_grades` is whether a log gets a line for each grade.
fn grade_with_progress(request: &BatchRequest, lists_grades: bool) -> Result<BatchResult, Error> {
    let progress = Mutex::new(Progress::new(lists_grades));
    class::run(request, &|event| {
        let mut progress = progress.lock().unwrap_or_else(PoisonError::into_inner);
        progress.show(event);
    })
}

fn request(args: &Grade, target: &Target) -> Result<BatchRequest, Error> {
    let values = Values {
        seed: args.seed,
        secret: secret::read(args.secret_file.as_deref())?,
    };
    let assignment = LoadedAssignment::load(target, values, &args.given.iter().cloned().collect())?;
    let roster = Roster::find(&args.submissions, args.class.as_deref())?;
    refuse_among_submissions(args)?;
    let is_quick = roster.students.len() == 1 && assignment.about.kind == AssignmentKind::Lab;
    let results = match (&args.results, is_quick) {
        (None, false) => {
            let dir = default_results(args, &assignment)?;
            eprintln!("Saving results in {}", shown(&dir));
            Some(dir)
        }
        (None, true) => {
            if let Some(dir) = default_results(args, &assignment)
                .ok()
                .filter(|dir| dir.exists())
            {
                eprintln!(
                    "This grade is not saved; `--results {}` adds it to the class.",
                    shown(&dir)
                );
            }
            None
        }
        (given, _) => given.clone(),
    };
    Ok(BatchRequest {
        assignment,
        roster,
        shard: args.shard.unwrap_or(Shard::WHOLE),
        jobs: args.jobs.map(usize::from),
        results,
        limits: Limits {
            time_limit: args.time_limit,
            output_limit: args.output_limit,
            memory_limit: args.memory_limit,
            disk_limit: args.disk_limit,
        },
        overrides: args.binaries.overrides(),
        is_interrupted: Arc::default(),
    })
}

/// The results would become a student, and the secret would be run as a script.
fn refuse_among_submissions(args: &Grade) -> Result<(), Error> {
    let absolute = |path: &Path| path.canonicalize().or_else(|_| path::absolute(path)).ok();
    let class = args.class.as_deref().and_then(absolute);
    // Links are never run, and a student's link must not stop the whole class.
    let given: Vec<PathBuf> = args
        .submissions
        .iter()
        .filter(|path| !has_link(path))
        .filter_map(|path| absolute(path))
        .collect();
    for (flag, own) in [
        ("--results", &args.results),
        ("--secret-file", &args.secret_file),
    ] {
        let Some(own) = own.as_deref().and_then(absolute) else {
            continue;
        };
        let below = class.as_ref().and_then(|dir| own.strip_prefix(dir).ok());
        if below.is_some_and(|below| !shown(below).starts_with('.')) || given.contains(&own) {
            let message = format!("{flag} {} is among the submissions; move it", shown(&own));
            return Err(Error::Usage(message));
        }
        // `report` takes every JSON file below the results for a result.
        if class.iter().chain(&given).any(|one| one.starts_with(&own)) {
            return Err(Error::Usage(format!(
                "{flag} {} contains submissions, which could forge results; name another directory",
                shown(&own)
            )));
        }
    }
    Ok(())
}

fn has_link(path: &Path) -> bool {
    // A trailing slash would have a link followed.
    let path: PathBuf = path.components().collect();
    path.ancestors().any(Path::is_symlink)
}

fn default_results(args: &Grade, assignment: &LoadedAssignment) -> Result<PathBuf, Error> {
    let beside_first = || Some(args.submissions.first()?.with_file_name("."));
    let class = args.class.clone().or_else(beside_first).unwrap_or_default();
    class::default_results_dir(&assignment.about.id, &class)
}

/// Exits on SIGINT and SIGTERM, also as a container's first process. The runs notice that their
/// parent is gone, and clean up.
fn exit_on_signal(is_interrupted: &Arc<AtomicBool>, is_saved: bool) -> Result<(), Error> {
    let failed = |error| Error::Failed(format!("could not install signal handlers: {error}"));
    let mut signals = Signals::new([SIGINT, SIGTERM]).map_err(failed)?;
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(is_interrupted)).map_err(failed)?;
    }
    thread::spawn(move || {
        if let Some(signal) = signals.forever().next() {
            eprintln!();
            error::print_message(match is_saved {
                true => "interrupted; finished results are saved, and the same command continues",
                false => "interrupted",
            });
            process::exit(128 + signal);
        }
    });
    Ok(())
}

/// The command with which a student practises.
pub(crate) fn practice_verb(target: &Target) -> &'static str {
    match target {
        Target::Lab(_) => "start",
        Target::Pack(_) => "exam",
    }
}

/// Says how students get the graded text. Not the values themselves, which may be answers.
fn advise(args: &Grade, request: &BatchRequest, target: &Target, graded: &[Graded]) {
    let (verb, lab) = (practice_verb(target), shown(&args.lab));
    let also = match args.given.is_empty() {
        true => "",
        false => ", and your --set for variables in that text",
    };
    if request.assignment.is_per_student() {
        eprintln!("Each student had their own values; `kubedrill codes` prints their codes.");
    } else if graded.iter().any(|one| !one.given.is_empty()) {
        eprintln!("Students get the graded text with `kubedrill {verb} {lab} --assignment`{also}.");
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::symlink};

    use clap::Parser;

    use super::*;

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        grade: Grade,
    }

    fn is_refused(submission: &Path, results: &Path) -> bool {
        let mut args = Line::parse_from(["grade", "lab", "ada.sh"]).grade;
        args.submissions = vec![submission.to_owned()];
        args.results = Some(results.to_owned());
        refuse_among_submissions(&args).is_err()
    }

    #[test]
    fn submissions_cannot_be_below_the_results() {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path().canonicalize().expect("a path");
        assert!(is_refused(&top.join("class/ada"), &top));
        assert!(!is_refused(&top.join("class/ada"), &top.join("results")));
    }

    #[test]
    fn a_link_to_the_results_does_not_stop_the_class() {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path().canonicalize().expect("a path");
        let results = top.join("results");
        fs::create_dir(&results).expect("a directory");
        symlink(&results, top.join("eve")).expect("a link");
        assert!(is_refused(&results, &results));
        assert!(!is_refused(&top.join("eve"), &results));
        assert!(!is_refused(&top.join("eve/"), &results));
    }
}
