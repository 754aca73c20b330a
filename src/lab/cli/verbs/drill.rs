//! `drill`: serves one drill after another, and keeps nothing of them but the results.

use std::{
    io::{self, IsTerminal},
    path::{Path, PathBuf},
};

use engine::{
    RunningLab,
    course::{catalog::Domain, readiness::next_drill},
    host,
    run::{
        control::DrillSeries,
        interactive::{Ending, FinalGrade, run_interactive},
        request::LabRequest,
    },
    state::session::{Session, seed_or_random},
};
use grade::Report;
use lab_format::Name;

use super::start::plan_new;
use crate::{
    args::Drill,
    error::{self, Error, status},
    events::with_progress,
    find, interrupt,
    page::Page,
    render::against_par,
    terminal::Terminal,
};

/// How a drill went.
struct DrillResult {
    name: Name,
    /// Such as `solved in 2:05, 0:55 under par`.
    text: String,
    is_solved: bool,
}

pub(crate) fn run(args: &Drill) -> Result<u8, Error> {
    let mut next = Some(first_drill(args.domain)?);
    if !io::stdin().is_terminal() {
        let message =
            "`drill` needs a terminal; `kubedrill start DRILL` runs a script in one drill";
        return Err(Error::Usage(message.into()));
    }
    let mut series = DrillSeries {
        domain: args.domain,
        served: Vec::new(),
    };
    let mut outcomes = Vec::new();
    while let Some(dir) = next.take() {
        let running_lab = boot(&find::absolute(&dir)?, outcomes.len() + 1, args)?;
        series.served.push(running_lab.session.name.to_string());
        let (running_lab, ending) = run_interactive(running_lab, &series, &Terminal)?;
        let grade = match ending {
            Ending::Graded(grade) => Some(*grade),
            Ending::Ungraded(error) => {
                error::show(&error);
                None
            }
            Ending::Interrupted => None,
            Ending::Deleted => {
                super::stop::print_discarded(&running_lab)?;
                break;
            }
        };
        let outcome = describe(&running_lab, grade.as_ref());
        if let Some(grade) = grade {
            if let Err(error) = &grade.progress {
                error::show(error);
            }
            next = grade.next;
            running_lab.delete()?;
        } else {
            eprintln!(
                "Your files are kept; `kubedrill start {}` resumes the drill.",
                outcome.name
            );
        }
        if next.is_some() {
            println!("\n{}: {}.\n", outcome.name, outcome.text);
        }
        outcomes.push(outcome);
    }
    print!("{}", summary(&outcomes, Page::for_stdout()));
    Ok(status::DONE)
}

fn first_drill(domain: Option<Domain>) -> Result<PathBuf, Error> {
    let catalog = find::catalog()?;
    let drill = next_drill(&catalog, domain, &[], jiff::Timestamp::now());
    drill.map(|drill| drill.path.clone()).ok_or_else(|| {
        let message = "there is no drill to start; `kubedrill list --kind drill` shows them all";
        Error::Usage(message.into())
    })
}

/// Starts the drill in `dir`, which is this series' `number`, with new values.
fn boot(dir: &Path, number: usize, args: &Drill) -> Result<RunningLab, Error> {
    let session = Session::at(&host::home()?, &Name::from_dir(dir)?);
    let request = LabRequest {
        dir: dir.to_owned(),
        seed: Some(seed_or_random(None)?),
        overrides: args.binaries.overrides(),
        ..LabRequest::default()
    };
    let plan = plan_new(&request, &session)?;
    interrupt::install_handlers(&session, || None)?;
    let heading = format!("Drill {number}: {}", session.name);
    println!("{}", Page::for_stdout().paint.bold(&heading));
    with_progress("starting", |on_event| plan.start(on_event))
}

fn describe(running_lab: &RunningLab, grade: Option<&FinalGrade>) -> DrillResult {
    let report = grade.map(|grade| &grade.report);
    let is_skipped = grade.is_some_and(|grade| grade.next.is_some());
    let took = grade.and_then(|grade| grade.progress.as_ref().ok()?.solved_after.values().max());
    let record = running_lab.session.load();
    let has_hint = record.is_ok_and(|record| record.hints.values().any(|taken| *taken > 0));
    let text = match report {
        Some(report) if report.solved() => {
            let aid = match (report.helped.is_empty(), has_hint) {
                (false, _) => " with help",
                (true, true) => " with a hint",
                (true, false) => "",
            };
            let time = took.map(|took| against_par(*took, running_lab.lab.minutes));
            let time = time.map_or(String::new(), |time| format!(" in {time}"));
            format!("solved{aid}{time}")
        }
        _ if report.is_none_or(Report::is_inconclusive) => "could not be checked".into(),
        _ if is_skipped => "skipped".into(),
        _ => "not solved".into(),
    };
    DrillResult {
        name: running_lab.session.name.clone(),
        text,
        is_solved: report.is_some_and(Report::solved),
    }
}

fn summary(outcomes: &[DrillResult], page: Page) -> String {
    let Some(width) = outcomes.iter().map(|one| one.name.len()).max() else {
        return String::new();
    };
    let solved = outcomes.iter().filter(|one| one.is_solved).count();
    let heading = format!("Drills solved: {solved} of {}", outcomes.len());
    let mut text = format!("\n{}\n", page.paint.bold(&heading));
    for outcome in outcomes {
        text += &format!("  {:<width$}  {}\n", outcome.name.as_str(), outcome.text);
    }
    let message = "`kubedrill` shows your levels, `kubedrill start DRILL` repeats a drill.";
    text + "\n" + &page.paint.dim(&page.wrap_hanging("", "", message)) + "\n"
}
