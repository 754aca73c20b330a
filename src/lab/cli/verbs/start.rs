//! `start`: boots a lab, runs a shell or a script in it, and grades the result.

use std::{
    io::{self, IsTerminal, Write},
    path::{Path, PathBuf},
};

use desk::{Kind, RunId};
use engine::{
    RunningLab,
    class::Code,
    course::view::LabView,
    error::grade_status,
    host::{self, prerequisites},
    run::{
        control::DrillSeries,
        interactive::{Ending, FinalGrade, run_interactive},
        recovery::{self, SavedLab},
        request::{LabRequest, Plan},
        scripted::{self, ScriptOptions},
    },
    state::session::{self, Session},
};
use grade::Report;
use lab_format::{Name, playground::is_playground, standard};

use super::desk::Opened;
use crate::{
    args::{Desk, Format, Start, StartMode},
    error::{self, Error, status},
    events::{print_event, with_progress},
    find, interrupt,
    page::Page,
    print, prompt,
    render::{self, Graded},
    streams::{self, Destination},
    terminal::Terminal,
};

pub(crate) fn run(args: Start) -> Result<u8, Error> {
    let mut request = LabRequest {
        dir: find::lab(&args.lab).or_else(|error| saved_lab_dir(&args.lab)?.ok_or(error))?,
        seed: args.seed,
        text_seed: args.assignment.map(Code::text_seed),
        given: args.given.into_iter().collect(),
        overrides: args.binaries.overrides(),
        ..LabRequest::default()
    };
    if is_playground(&request.dir) {
        let (home, name) = (host::home()?, Name::from_dir(&request.dir)?);
        // Starting over keeps its machines, unless `--set` says otherwise.
        let saved = Session::at(&home, &name).load()?.given;
        request.given = saved.into_iter().chain(request.given).collect();
    }
    start(request, args.mode)
}

/// Runs the lab in the browser, in this terminal, or with the script on standard input.
pub(super) fn start(request: LabRequest, mode: StartMode) -> Result<u8, Error> {
    let mut session = Session::at(&host::home()?, &Name::from_dir(&request.dir)?);
    session.is_online = mode.online;
    let interactive = io::stdin().is_terminal();
    if mode.browser {
        return run_in_browser(&request, mode, &session);
    }
    if mode.discard && !mode.resume && !interactive {
        session = session.temporary();
    }
    let watched = session.clone();
    let is_throwaway = mode.discard && !interactive && is_playground(&request.dir);
    if session.is_running() {
        return Err(session::Error::Busy(session.name.clone()).into());
    }
    interrupt::install_handlers(&session, move || {
        let has_work = !is_throwaway && !matches!(recovery::saved_lab(&watched), Ok(None));
        has_work.then(|| {
            format!(
                "`kubedrill start {0}` resumes the lab, `kubedrill stop {0}` deletes it",
                watched.name
            )
        })
    })?;
    let missing = prerequisites::missing(prerequisites::Need::Learners);
    if interactive && !missing.programs.is_empty() {
        let advice = missing.advice();
        eprintln!("Nodes use the tools on this machine, which is missing {advice}.");
    }
    let plan = choose_plan(&request, mode, &session)?;
    let running_lab = match plan.new_lab() {
        Some(_) => with_progress("starting", |on_event| plan.start(on_event))?,
        None => plan.start(&print_event)?,
    };
    if interactive {
        return run_in_terminal(running_lab, request);
    }
    eprintln!("Ready after {:.2} s.", running_lab.took.as_secs_f64());
    let options = ScriptOptions {
        limits: mode.limits.into(),
        discard: mode.discard,
    };
    if running_lab.lab.is_playground() {
        let streams = streams::for_script(None, Destination::Both);
        let streams = streams.map_err(Error::io("read", "the script"))?;
        return scripted::run_ungraded(&running_lab, streams, options);
    }
    run_script(&running_lab, None, options, mode.format, |report| {
        let lab = LabView::with_grade(&running_lab.lab, report);
        match mode.format {
            Format::Json => render::json(report),
            // Print the full report, since there is no shell in which to ask for more.
            Format::Text => Ok(render::report(report, Some(&lab), Page::for_stdout())),
        }
    })
}

/// Plans to resume the earlier run or to replace it, as the flags or the user decide.
fn choose_plan(request: &LabRequest, mode: StartMode, session: &Session) -> Result<Plan, Error> {
    let Some(saved) = run_to_resume(mode, session)? else {
        return plan_new(request, session);
    };
    require_same_lab(session, &saved.record.lab_dir, &request.dir)?;
    request.plan(session, Some(saved))
}

/// Plans a run that replaces any earlier one, and offers to download its tools.
pub(super) fn plan_new(request: &LabRequest, session: &Session) -> Result<Plan, Error> {
    let plan = super::retry_if_moved_aside(|| request.plan(session, None))?;
    super::tools::offer(plan.new_lab().into_iter().flat_map(|lab| &lab.tools));
    Ok(plan)
}

/// Serves a desk for the lab, and starts the lab unless it is running already.
fn run_in_browser(request: &LabRequest, mode: StartMode, session: &Session) -> Result<u8, Error> {
    let name = session.name.clone();
    let wants_new = mode.again || request.seed.is_some() || !request.given.is_empty();
    let plan = if session.is_running() && !wants_new && !mode.online {
        require_same_lab(session, &session.load()?.lab_dir, &request.dir)?;
        None
    } else {
        Some(choose_plan(request, mode, session)?)
    };
    let opened = Opened::new(Desk::for_browser(mode.format))?;
    if let Some(plan) = plan {
        opened.desk.start_lab(&name, plan)?;
    }
    opened.serve(Some(RunId {
        kind: Kind::Lab,
        name,
    }))
}

/// Runs the learner's shell and shows how the lab has ended. After `next`, starts the next lab.
fn run_in_terminal(running_lab: RunningLab, request: LabRequest) -> Result<u8, Error> {
    let series = DrillSeries {
        domain: None,
        served: vec![running_lab.session.name.to_string()],
    };
    let (running_lab, ending) = run_interactive(running_lab, &series, &Terminal)?;
    let grade = match ending {
        Ending::Graded(grade) => *grade,
        Ending::Deleted => {
            return super::stop::print_discarded(&running_lab).map(|()| status::DONE);
        }
        Ending::Interrupted => {
            eprintln!("\n{}", how_to_resume(&running_lab));
            return Ok(status::DONE);
        }
        Ending::Ungraded(error) => {
            interrupt::yield_to_signal();
            error::show(&error);
            let advice = how_to_resume(&running_lab);
            eprintln!("\nNothing was graded. Your files are kept.\n{advice}");
            return Ok(error.status());
        }
    };
    if let Err(error) = &grade.progress {
        error::show(error);
    }
    let Some(dir) = &grade.next else {
        return Ok(show_last_grade(&running_lab, grade));
    };
    show_score(&running_lab, &grade);
    drop(running_lab);
    let next = LabRequest {
        dir: find::absolute(dir)?,
        text_seed: request.text_seed,
        overrides: request.overrides,
        ..LabRequest::default()
    };
    start(next, StartMode::default())
}

/// The directory of the saved run `name`, whose lab need not be on the search path.
fn saved_lab_dir(name: &str) -> Result<Option<PathBuf>, Error> {
    let Ok(name) = name.parse() else {
        return Ok(None);
    };
    let saved = recovery::lab_to_resume(&Session::at(&host::home()?, &name))?;
    Ok(saved
        .map(|saved| saved.record.lab_dir)
        .filter(|dir| dir.ends_with(&name)))
}

/// Refuses to resume the run of another lab with the same name as the one in `dir`.
fn require_same_lab(session: &Session, started_from: &Path, dir: &Path) -> Result<(), Error> {
    if started_from == dir {
        return Ok(());
    }
    Err(Error::Usage(format!(
        "the saved run of `{}` belongs to another lab of that name ({}, not {}): start that one to \
         resume it, or use --again to start over",
        session.name,
        standard::source(started_from),
        standard::source(dir)
    )))
}

/// The earlier run, if it is to be resumed. Asks the user unless a flag decides.
fn run_to_resume(mode: StartMode, session: &Session) -> Result<Option<SavedLab>, Error> {
    let interactive = io::stdin().is_terminal();
    if session.is_running() {
        return Err(session::Error::Busy(session.name.clone()).into());
    }
    if !mode.resume && (mode.again || mode.discard && !interactive) {
        return Ok(None);
    }
    let record = match (recovery::lab_to_resume(session)?, mode.resume) {
        (Some(saved), false) => saved.record,
        (Some(saved), true) => return Ok(Some(saved)),
        (None, false) => return Ok(None),
        (None, true) if session.dir().exists() => {
            let message = "the earlier run never finished starting; use --again";
            return Err(Error::Usage(message.into()));
        }
        (None, true) => return Err(session::Error::Missing(session.name.clone()).into()),
    };
    if interactive {
        let (name, when) = (&session.name, ago(&record.started_at));
        return match ask_to_resume(&format!("You started `{name}` {when}."))? {
            // The state may have changed while the question was open.
            true => run_to_resume(
                StartMode {
                    resume: true,
                    ..mode
                },
                session,
            ),
            false => Ok(None),
        };
    }
    // Never delete someone's work silently.
    Err(Error::Usage(format!(
        "`{}` was started {} and its files still exist: use --resume to continue, --again to \
         start over, or --discard to start over and delete the lab afterwards",
        session.name,
        ago(&record.started_at)
    )))
}

/// Asks the user whether to resume (true) or start over, after the sentence `situation`.
pub(super) fn ask_to_resume(situation: &str) -> Result<bool, Error> {
    let question = format!("{situation} [r]esume it, or [s]tart over? [R/s] ");
    match prompt::ask(&question, &[('r', "resume"), ('s', "start over")]) {
        Some(chosen) => Ok(chosen == 0),
        None => Err(Error::Usage("no answer; use --resume or --again".into())),
    }
}

/// Formats how long ago `moment` was, in minutes, hours or days.
pub(super) fn ago(moment: &str) -> String {
    let Ok(moment) = moment.parse::<jiff::Timestamp>() else {
        return format!("at {moment}");
    };
    let minutes = jiff::Timestamp::now().duration_since(moment).as_secs() / 60;
    let (number, unit) = match minutes {
        ..1 => return "just now".into(),
        1..120 => (minutes, "minute"),
        120..2880 => (minutes / 60, "hour"),
        _ => (minutes / 1440, "day"),
    };
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {unit}{plural} ago")
}

/// Shows the grade of a lab that is left with `next`.
fn show_score(running_lab: &RunningLab, grade: &FinalGrade) {
    let page = Page::for_stdout();
    if grade.report.solved() && !grade.was_shown {
        println!("{}\n", page.text("", &running_lab.lab.review));
    }
    println!("{}", render::score(&grade.report, page));
    let advice = format!(
        "`kubedrill start {0}` returns to this lab, `kubedrill stop {0}` deletes it.",
        running_lab.session.name
    );
    eprintln!("{}\n", page.wrap_hanging("", "", &advice));
}

fn how_to_resume(running_lab: &RunningLab) -> String {
    let advice = format!(
        "The nodes are switched off. `kubedrill start {0}` picks up where you left off, \
         `kubedrill stop {0}` deletes the lab.",
        running_lab.session.name
    );
    Page::for_stdout().wrap_hanging("", "", &advice)
}

/// Shows the grade after `exit`, without details if the last `check` showed them. Returns the exit
/// status.
fn show_last_grade(running_lab: &RunningLab, grade: FinalGrade) -> u8 {
    let (page, advice) = (Page::for_stdout(), how_to_resume(running_lab));
    let (report, progress) = (grade.report, grade.progress.unwrap_or_default());
    let lab = LabView::with_grade(&running_lab.lab, &report);
    if grade.was_shown {
        println!(
            "No change since your last `check`. {}",
            render::score(&report, page)
        );
        print!("{}", render::suggest_next_lab(&report, &lab, page));
    } else {
        // Print the review first, so that the grade stays on screen.
        if report.solved() && page.rows.is_some() {
            println!("{}\n", page.text("", &lab.review));
        }
        let graded = Graded {
            report: &report,
            lab: &lab,
            progress: &progress,
            page: page.reserve_rows(advice.lines().count() + 1),
        };
        print!("{}", graded.exit_summary());
    }
    eprintln!("\n{advice}");
    grade_status(&report)
}

/// Runs `script`, or else standard input, and prints the grade as `render` has it.
pub(super) fn run_script(
    running_lab: &RunningLab,
    script: Option<Vec<u8>>,
    options: ScriptOptions,
    format: Format,
    render: impl FnOnce(&Report) -> Result<String, Error>,
) -> Result<u8, Error> {
    let destination = match options.limits.output_limit {
        0 => format.into(),
        _ => Destination::Transcript,
    };
    let streams = streams::for_script(script, destination)
        .map_err(Error::io("run the script on", running_lab.lab.home_node()))?;
    scripted::run_script(running_lab, streams, options, &print_event, |report| {
        let text = print::printable(&render(report)?, Page::for_stdout().paint);
        io::stdout()
            .write_all(text.as_bytes())
            .map_err(Error::io("write to", "standard output"))?;
        Ok(grade_status(report))
    })
}

#[cfg(test)]
mod tests {
    use super::ago;

    #[test]
    fn elapsed_time_is_shown_in_one_unit() {
        let before = |seconds: i64| {
            let moment = jiff::Timestamp::now() - jiff::SignedDuration::from_secs(seconds);
            ago(&moment.to_string())
        };
        assert_eq!(before(5), "just now");
        assert_eq!(before(61), "1 minute ago");
        assert_eq!(before(3 * 3600), "3 hours ago");
        assert_eq!(before(3 * 86_400), "3 days ago");
        assert_eq!(ago("once"), "at once");
    }
}
