//! `start`: boots a lab, runs a shell or a script in it, and grades the result.

use std::{
    io::{self, IsTerminal, Write},
    path::{Path, PathBuf},
    process::{Child, Command},
    sync::atomic::Ordering,
    time::Duration,
};

use desk::{
    LabPlan,
    protocol::{Kind, RunId},
};
use engine::{
    RunningLab,
    authoring::mutation,
    class::Code,
    course::view::{LabView, Progress},
    error::grade_status,
    host::{self, prerequisites},
    run::{
        control::{DrillSeries, LabControl, NextLab, serving},
        guard::Guard,
        limits::{self, Exceeded},
        reboot, recovery, template,
    },
    state::session::{self, Session, seed_or_random},
};
use grade::Report;
use lab_format::{Lab, Name, standard};

use super::desk::Opened;
use crate::{
    args::{Desk, Format, Start},
    error::{self, Error},
    events::{print_event, with_progress},
    find, input, interrupt,
    page::Page,
    print, prompt,
    render::{self, Graded, LabScreen},
    script_output::{Filtered, ScriptOutput},
};

pub fn run(args: Start) -> Result<u8, Error> {
    let dir = find::lab(&args.lab).or_else(|error| saved_lab_dir(&args.lab)?.ok_or(error))?;
    let session = Session::at(&host::home()?, &Name::from_dir(&dir)?);
    let interactive = io::stdin().is_terminal();
    if args.browser {
        return run_in_browser(&args, &dir, &session);
    }
    let watched = session.clone();
    interrupt::install_handlers(&session, move || {
        let has_work = !matches!(recovery::saved_lab(&watched), Ok(None));
        has_work.then(|| {
            format!(
                "`kubedrill start {0}` resumes the lab, `kubedrill stop {0}` deletes it",
                watched.name
            )
        })
    })?;
    let missing = prerequisites::missing_for_learners();
    if interactive && !missing.programs.is_empty() {
        let advice = missing.advice();
        eprintln!("Nodes use the tools on this machine, which is missing {advice}.");
    }
    let running_lab = if wants_resume(&args, &session, interactive)? {
        require_same_lab(&session, &dir)?;
        RunningLab::resume(session.clone(), &print_event)?
    } else {
        let lab = load(&args, &dir)?;
        let overrides = args.binaries.overrides();
        if args.make_template {
            println!("{}", template::make(&lab, &session, overrides)?);
            // The signal handler deletes the session and exits.
            loop {
                std::thread::park();
            }
        }
        let template = args.copy_from.as_ref();
        let template = template.map(|home| Session::at(home, &session.name));
        with_progress("starting", |on_event| {
            RunningLab::prepare_from(template.as_ref(), lab, session.clone(), overrides, on_event)
        })?
    };
    if args.helped {
        running_lab.mark_helped()?;
    }
    if !interactive {
        return run_script(&running_lab, &args);
    }
    let series = DrillSeries {
        domain: None,
        served: vec![session.name.to_string()],
    };
    let (running_lab, control) = attend(running_lab, &series)?;
    if control.stop.load(Ordering::SeqCst) {
        return discard_stopped(&running_lab);
    }
    if let Some(next) = control.next.get() {
        leave(running_lab, &control, next);
        return run(args_for(next, args));
    }
    grade_on_exit(&running_lab, &control)
}

/// The lab in `dir` with the values that were asked for. Offers to download its tools.
fn load(args: &Start, dir: &Path) -> Result<Lab, Error> {
    let seed = seed_or_random(args.seed)?;
    let given = args.given.iter().cloned().collect();
    let is_assignment = args.seed.is_none() && !standard::is_builtin(dir);
    let mut lab = match args.assignment.or(is_assignment.then_some(None)) {
        Some(code) => grade::load_assignment(dir, Code::text_seed(code), seed, &given)?,
        None => grade::load_with(dir, seed, &given)?,
    };
    if !args.only_task.is_empty() {
        lab.tasks.retain(|task| args.only_task.contains(&task.id));
    }
    super::tools::offer(&lab.tools);
    Ok(lab)
}

/// Serves a desk for the lab, and starts the lab unless it is running already.
fn run_in_browser(args: &Start, dir: &Path, session: &Session) -> Result<u8, Error> {
    let wants_new = args.again || args.seed.is_some() || !args.given.is_empty();
    let plan = if session.is_running() && !wants_new {
        require_same_lab(session, dir)?;
        None
    } else if wants_resume(args, session, io::stdin().is_terminal())? {
        require_same_lab(session, dir)?;
        Some(LabPlan::Resume)
    } else {
        Some(LabPlan::Begin {
            lab: load(args, dir)?.into(),
            overrides: args.binaries.overrides(),
            is_helped: args.helped,
        })
    };
    let (opened, name) = (
        Opened::new(Desk::for_browser(args.format))?,
        session.name.clone(),
    );
    if let Some(plan) = plan {
        opened.desk.start_lab(&name, plan)?;
    }
    opened.serve(Some(RunId {
        kind: Kind::Lab,
        name,
    }))
}

/// Shows the tasks and runs the student's shell, again after each reset, until the lab is left or
/// stopped.
pub(super) fn attend(
    mut running_lab: RunningLab,
    series: &DrillSeries,
) -> Result<(RunningLab, LabControl), Error> {
    loop {
        greet(&running_lab)?;
        let control = LabControl::in_series(series.clone());
        interrupt::with_shell(|| run_shell(&running_lab, &control))?;
        let is_stopped = control.stop.load(Ordering::SeqCst);
        let is_reset = control.reset.load(Ordering::SeqCst);
        if is_stopped || is_reset {
            interrupt::restore_screen();
        }
        if is_stopped || control.next.get().is_some() || !is_reset {
            return Ok((running_lab, control));
        }
        running_lab = with_progress("starting", |on_event| running_lab.reset(on_event))?;
    }
}

/// Deletes a lab for which `kubedrill stop` is waiting.
pub(super) fn discard_stopped(running_lab: &RunningLab) -> Result<u8, Error> {
    // The cursor is still on the prompt's line.
    eprintln!("\nThis lab was stopped from another terminal.");
    super::stop::discard(running_lab).map(|()| error::status::DONE)
}

/// Saves and shows the grade of a lab that is left with `next`. Its nodes have stopped.
fn leave(running_lab: RunningLab, control: &LabControl, next: &NextLab) {
    let (page, report) = (Page::for_stdout(), &next.report);
    save_grade(&running_lab, report);
    if report.solved() && !control.was_shown(report) {
        println!("{}\n", page.text("", &running_lab.lab.review));
    }
    println!("{}", render::score(report, page));
    let words = format!(
        "`kubedrill start {0}` returns to this lab, `kubedrill stop {0}` deletes it.",
        running_lab.session.name
    );
    eprintln!("{}\n", page.wrap_hanging("", "", &words));
}

/// The arguments for the next lab, without those that were meant for the previous one.
fn args_for(next: &NextLab, previous: Start) -> Start {
    Start {
        lab: next.dir.to_string_lossy().into_owned(),
        seed: None,
        given: Vec::new(),
        resume: false,
        again: false,
        copy_from: None,
        only_task: Vec::new(),
        helped: false,
        ..previous
    }
}

/// The directory of the saved run `name`, whose lab need not be on the search path.
fn saved_lab_dir(name: &str) -> Result<Option<PathBuf>, Error> {
    let Ok(name) = name.parse() else {
        return Ok(None);
    };
    let record = recovery::lab_to_resume(&Session::at(&host::home()?, &name))?;
    Ok(record
        .map(|record| record.lab_dir)
        .filter(|dir| dir.ends_with(&name)))
}

/// Refuses to resume the run of another lab with the same name as the one in `dir`.
fn require_same_lab(session: &Session, dir: &Path) -> Result<(), Error> {
    let started_from = session.load()?.lab_dir;
    if started_from == dir {
        return Ok(());
    }
    Err(Error::Usage(format!(
        "the saved run of `{}` belongs to another lab of that name ({}, not {}): start that one to \
         resume it, or use --again to start over",
        session.name,
        standard::source(&started_from),
        standard::source(dir)
    )))
}

/// Whether to resume an earlier run. Asks the user unless a flag decides.
fn wants_resume(args: &Start, session: &Session, interactive: bool) -> Result<bool, Error> {
    if session.is_running() {
        return Err(session::Error::Busy(session.name.clone()).into());
    }
    if !args.resume && (args.again || args.discard && !interactive) {
        return super::keep_if_unreadable(session).map(|_| false);
    }
    let record = match (recovery::lab_to_resume(session)?, args.resume) {
        (Some(record), false) => record,
        (Some(_), true) => return Ok(true),
        (None, false) => return Ok(false),
        (None, true) if session.dir().exists() => {
            let message = "the earlier run never finished starting; use --again";
            return Err(Error::Usage(message.into()));
        }
        (None, true) => return Err(session::Error::Missing(session.name.clone()).into()),
    };
    if interactive {
        let (name, when) = (&session.name, ago(&record.started_at));
        return ask_to_resume(&format!("You started `{name}` {when}."));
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

fn greet(running_lab: &RunningLab) -> Result<(), Error> {
    eprintln!(
        "Ready after {:.2} s. You are root on {}. Seed {}.\n",
        running_lab.took.as_secs_f64(),
        running_lab.lab.home_node(),
        running_lab.lab.seed
    );
    let asked = LabScreen {
        lab: &LabView::new(&running_lab.lab),
        progress: running_lab.progress()?,
        page: Page::for_stdout(),
    };
    print!("{}", asked.opening_screen());
    Ok(())
}

/// Runs the student's shell and serves its lab commands.
fn run_shell(running_lab: &RunningLab, control: &LabControl) -> Result<(), Error> {
    serving(running_lab, control, || {
        loop {
            let boots = reboot::boots(&running_lab.sandbox)?;
            let mut shell = running_lab.sandbox.shell(running_lab.lab.home_node())?;
            let mut child = shell
                .spawn()
                .map_err(Error::io("open a shell on", running_lab.lab.home_node()))?;
            wait(&mut child, control, running_lab)?;
            if control.any() {
                return Ok(());
            }
            if !reboot::reopens(running_lab, &boots, &print_event)? {
                return reboot::settle(running_lab, &boots, &print_event);
            }
        }
    })
}

/// Waits for the shell to exit, or ends it when the lab is reset, stopped or left with `next`.
fn wait(child: &mut Child, control: &LabControl, running_lab: &RunningLab) -> Result<(), Error> {
    let to_error = Error::io("wait for", "the shell");
    loop {
        if child.try_wait().map_err(to_error)?.is_some() {
            return Ok(());
        }
        if control.any() {
            // An interactive shell ignores SIGTERM. Stopping its node ends it and restores the
            // terminal.
            match control.next.get() {
                Some(_) => running_lab.leave()?,
                // The files are about to be deleted.
                None => running_lab.sandbox.stop()?,
            }
            child.wait().map_err(to_error)?;
            return Ok(());
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Grades the lab on exit. Omits the details if the last `check` showed the same.
fn grade_on_exit(running_lab: &RunningLab, control: &LabControl) -> Result<u8, Error> {
    let report = with_progress("checking", |on_event| running_lab.check(on_event));
    let words = format!(
        "The nodes are switched off. `kubedrill start {0}` picks up where you left off, \
         `kubedrill stop {0}` deletes the lab.",
        running_lab.session.name
    );
    let page = Page::for_stdout();
    let words = page.wrap_hanging("", "", &words);
    let report = match report {
        Ok(report) => report,
        Err(error) => {
            interrupt::yield_to_signal();
            error::show(&error);
            eprintln!("\nNothing was graded. Your files are kept.\n{words}");
            return Ok(error.status());
        }
    };
    let progress = save_grade(running_lab, &report);
    let lab = LabView::with_grade(&running_lab.lab, &report);
    if control.was_shown(&report) {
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
            page: page.reserve_rows(words.lines().count() + 1),
        };
        print!("{}", graded.exit_summary());
    }
    eprintln!("\n{words}");
    Ok(grade_status(&report))
}

/// Saves a grade. A failure is only reported, so that the grade is still shown.
pub(super) fn save_grade(running_lab: &RunningLab, report: &Report) -> Progress {
    let saved = running_lab.remember(report, &print_event);
    saved.unwrap_or_else(|error| {
        error::show(&error);
        Progress::default()
    })
}

/// Runs standard input as a script, then prints the grade.
fn run_script(running_lab: &RunningLab, args: &Start) -> Result<u8, Error> {
    eprintln!("Ready after {:.2} s.", running_lab.took.as_secs_f64());
    let mut command = running_lab
        .sandbox
        .command(running_lab.lab.home_node(), &running_lab.script_shell())?;
    let failed = Error::io("run the script on", running_lab.lab.home_node());
    input::connect(&mut command).map_err(failed)?;
    // With JSON, standard output is for the grade.
    let output =
        ScriptOutput::connect(&mut command, args.format == Format::Json).map_err(failed)?;
    let unsolved = args.mutate.then(|| mutation::State::read(running_lab));
    let guard = Guard::new(running_lab, args.limits.into(), &mut command)?;
    let graded = guard.watch(|| run_and_grade(running_lab, args, &mut command, &output));
    interrupt::yield_to_signal();
    let report = match graded?.and_then(|report| report.ok_or(Exceeded::Stopped)) {
        Ok(report) => report,
        Err(Exceeded::Stopped) => {
            running_lab.sandbox.stop()?;
            running_lab.session.remove()?;
            let message = "another terminal stopped the lab; nothing was graded";
            return Err(Error::Usage(message.into()));
        }
        Err(exceeded) => {
            eprintln!("Limit exceeded: {exceeded}. The nodes were stopped; nothing was graded.");
            grade::limit_exceeded(&running_lab.lab, &exceeded.to_string())
        }
    };
    save_grade(running_lab, &report);
    interrupt::yield_to_signal();
    let text = match (args.format, unsolved) {
        (_, Some(unsolved)) => {
            render::json(&mutation::run(running_lab, &unsolved?, report.clone())?)?
        }
        (Format::Json, None) => render::json(&report)?,
        // Print the full report, since there is no shell in which to ask for more.
        (Format::Text, None) => render::report(
            &report,
            Some(&LabView::with_grade(&running_lab.lab, &report)),
            Page::for_stdout(),
        ),
    };
    io::stdout()
        .write_all(print::printable(&text, Page::for_stdout().paint).as_bytes())
        .map_err(Error::io("write to", "standard output"))?;
    if args.discard {
        running_lab.sandbox.stop()?;
        running_lab.session.remove()?;
    }
    Ok(grade_status(&report))
}

/// Runs the script's shell, then the checks. Returns `None` if another terminal stopped the lab.
fn run_and_grade(
    running_lab: &RunningLab,
    args: &Start,
    shell: &mut Command,
    output: &ScriptOutput,
) -> Result<Option<Report>, Error> {
    let node = running_lab.lab.home_node();
    let boots = reboot::boots(&running_lab.sandbox)?;
    let control = LabControl::script();
    let is_stopped = || control.stop.load(Ordering::SeqCst);
    let (ended, exceeded) = serving(running_lab, &control, || {
        let out = Filtered::new(io::stderr());
        limits::run(shell, &args.limits.into(), &is_stopped, out)
            .map_err(Error::io("run the script on", node))
    })?;
    interrupt::yield_to_signal();
    output.drain();
    match exceeded {
        Some(Exceeded::Stopped) => Ok(None),
        Some(exceeded) => {
            eprintln!("Limit exceeded: {exceeded}. Grading the current state.");
            Ok(Some(Report {
                remark: format!("{exceeded}; the state at that point was graded"),
                ..running_lab.check(&|_| ())?
            }))
        }
        None => {
            if reboot::follow(&running_lab.sandbox, &boots, node, &print_event).is_some() {
                eprintln!("That ended the script.");
            } else if !ended.success() {
                eprintln!("The script failed ({ended}).");
            }
            reboot::settle(running_lab, &boots, &print_event)?;
            running_lab.check(&|_| ()).map(Some)
        }
    }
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
