//! `exam`: takes an exam in this terminal, shows its report, or retries one of its tasks.

use std::{
    io::{self, IsTerminal},
    path::{self, Path, PathBuf},
    sync::mpsc,
    thread,
};

use desk::{Kind, RunId};
use engine::{
    class::Code,
    exam::{self, Ending, Event, ExamState, Options, Report, Request, minutes},
    host::{self, Home},
    run::recovery,
    state::session::{Session, seed_or_random},
};
use lab_format::Name;

use super::{
    desk::Opened,
    start::{ago, ask_to_resume},
};
use crate::{
    args::{Desk, Exam, Format, StartMode},
    error::{self, Error, status},
    find, interrupt,
    page::Page,
    progress_line::ProgressLine,
    prompt,
    render::{self, exam_report},
    streams,
};

pub(crate) fn run(args: &Exam) -> Result<u8, Error> {
    if let Some(task) = &args.report {
        return show_report(args, args.reported.as_ref().unwrap_or(task));
    }
    if let Some(word) = &args.reported {
        let message = format!("unexpected argument `{word}`: `exam` takes one exam");
        return Err(Error::Usage(message));
    }
    if let Some(task) = &args.retry {
        return retry(args, task);
    }
    if args.browser {
        return run_in_browser(args);
    }
    take_and_report(open(args)?, None, args.format)
}

/// Takes the exam with `script`, or else with standard input, and prints its report.
pub(super) fn take_and_report(
    exam: exam::Exam,
    script: Option<Vec<u8>>,
    format: Format,
) -> Result<u8, Error> {
    let session = exam.session().clone();
    let watched = session.clone();
    interrupt::install_handlers(&session, move || Some(how_to_go_on(&watched)))?;
    let taken = take(exam, script, format);
    interrupt::yield_to_signal();
    let Some(report) = taken? else {
        let how = how_to_go_on(&session);
        say(&format!("\nThe hosts are switched off; {how}."));
        return Ok(status::NOT_SOLVED);
    };
    match format {
        Format::Json => print!("{}", render::json(&report)?),
        Format::Text => print!("\n{}", exam_report::whole(&report, Page::for_stdout())),
    }
    say(&format!(
        "The report is saved in {}; `kubedrill exam {} --report` shows it again.",
        report.file(session.home()).display(),
        report.argument()
    ));
    Ok(match (report.grade.passed, report.is_inconclusive()) {
        (true, _) => status::DONE,
        (false, true) => status::COULD_NOT_CHECK,
        (false, false) => status::NOT_SOLVED,
    })
}

/// What to tell a candidate who leaves the exam in `session` without its report.
fn how_to_go_on(session: &Session) -> String {
    let name = &session.name;
    let state = ExamState::load(session).ok().flatten();
    match state.map(|state| state.time_left()) {
        Some(Some(left)) => format!(
            "you have {} left, and the clock keeps running. `kubedrill exam {name}` resumes the \
             exam, `kubedrill stop {name}` deletes it",
            minutes(left)
        ),
        Some(None) => format!("the exam has ended, and `kubedrill exam {name}` grades it"),
        None => format!("`kubedrill exam {name} --report` shows your last report"),
    }
}

/// The file of the pack `wanted`, which is a name or a path. That of an unfinished exam need not be
/// on the search path, nor exist any more.
fn pack_file(wanted: &str) -> Result<PathBuf, Error> {
    let saved = || {
        let name = Name::from_file_stem(Path::new(wanted)).ok()?;
        let session = Session::for_exam(&host::home().ok()?, &name);
        let file = ExamState::load(&session).ok()??.pack_file(&name);
        let is_meant = name == wanted || file == path::absolute(wanted).ok()?;
        (is_meant && file.file_stem()? == name.as_str()).then_some(file)
    };
    find::pack(wanted).or_else(|error| saved().ok_or(error))
}

/// The session of the exam `wanted`. It need not exist.
fn session_for(wanted: &str) -> Result<Session, Error> {
    let name = match wanted.parse() {
        Ok(name) => name,
        Err(_) => Name::from_file_stem(&pack_file(wanted)?)?,
    };
    Ok(Session::for_exam(&host::home()?, &name))
}

/// Serves a desk for the exam, and opens the exam unless it is running already.
fn run_in_browser(args: &Exam) -> Result<u8, Error> {
    let name = Name::from_file_stem(&pack_file(&args.pack)?)?;
    // Whatever the desk lacks must show before the clock starts.
    let opened = Opened::new(Desk::for_browser(args.format))?;
    let wants_new = args.again || args.seed.is_some() || !args.given.is_empty();
    if wants_new || !Session::for_exam(&host::home()?, &name).is_running() {
        opened.desk.start_exam(open(args)?)?;
    }
    opened.serve(Some(RunId {
        kind: Kind::Exam,
        name,
    }))
}

/// Prints a message, wrapped.
fn say(text: &str) {
    for line in text.split('\n') {
        eprintln!("{}", Page::for_stderr().wrap_hanging("", "", line));
    }
}

/// Begins the exam, or resumes it.
fn open(args: &Exam) -> Result<exam::Exam, Error> {
    let session = session_for(&args.pack)?;
    Home::for_sessions()?.check_usable()?;
    if session.is_running() {
        return Err(Error::Usage(format!(
            "the exam `{0}` is already running; `kubedrill shell {0}` opens another shell in it",
            session.name
        )));
    }
    if let Some(state) = unfinished_exam(args, &session)? {
        return exam::Exam::resume(session, state);
    }
    let pack = grade::load_pack(&pack_file(&args.pack)?)?;
    let options = Options {
        given: engine::class::pack_variables(&pack, &args.given.iter().cloned().collect())?,
        seed: seed_or_random(args.assignment.map(Code::text_seed).or(args.seed))?,
        overrides: args.binaries.overrides(),
        // An assignment must have the labs that `grade` uses.
        may_replace: args.assignment.is_none(),
    };
    let drawn = pack.drawn(options.seed);
    super::tools::offer(drawn.items.iter().flat_map(|item| &item.tools));
    super::retry_if_moved_aside(|| exam::Exam::begin(&pack, options.clone()))
}

/// The unfinished exam to resume, if any. Asks the user unless a flag decides.
fn unfinished_exam(args: &Exam, session: &Session) -> Result<Option<ExamState>, Error> {
    if args.again {
        return Ok(None);
    }
    let what = format!("the exam `{}`", session.name);
    let Some(state) = recovery::exam_to_resume(session)? else {
        return match args.resume {
            true => Err(Error::Usage(format!("{what} has not been started"))),
            false => Ok(None),
        };
    };
    if session.name != *args.pack && pack_file(&args.pack)? != state.pack_file(&session.name) {
        return Err(Error::Usage(format!(
            "you have an unfinished exam from another pack of that name ({}): `kubedrill exam {}` \
             resumes it, and --again deletes it",
            state.provenance.source, session.name
        )));
    }
    if !args.resume && !io::stdin().is_terminal() {
        return Err(Error::Usage(format!(
            "{what} was started {} and is unfinished: use --resume to continue or --again to \
             start over",
            ago(&state.started_at)
        )));
    }
    let rest = match state.time_left() {
        Some(left) => format!(", and have {} left", minutes(left)),
        None => ". It has ended, so resuming only grades it".into(),
    };
    let situation = format!("You started {what} {}{rest}.", ago(&state.started_at));
    let resumes = args.resume || ask_to_resume(&situation)?;
    Ok(resumes.then_some(state))
}

/// Runs the exam on another thread, and the candidate's shell on this one.
fn take(
    exam: exam::Exam,
    mut script: Option<Vec<u8>>,
    format: Format,
) -> Result<Option<Report>, Error> {
    let (session, missing_tools) = (exam.session().clone(), exam.replacements().len());
    let (sender, events) = mpsc::channel();
    let engine = thread::spawn(move || exam.run(&|event| _ = sender.send(event)));
    let (mut shell_result, mut progress) = (Ok(()), None);
    for event in events {
        match event {
            Event::Opened => {
                let last = run_on_base(&session, missing_tools, script.take(), format);
                interrupt::yield_to_signal();
                // This fails if the exam has ended meanwhile.
                let _ = exam::send(&session, *last.as_ref().unwrap_or(&Request::Leave));
                shell_result = last.map(drop);
            }
            Event::Ended(Ending::TimeUp) => say("Time is up."),
            Event::Ended(Ending::Left) => progress
                .insert(ProgressLine::on_stderr("stopping"))
                .set_step("the hosts"),
            Event::Grading { done, total } => progress
                .get_or_insert_with(|| ProgressLine::on_stderr("grading"))
                .set_step(&format!("{done} of {total} hosts")),
            Event::SaveProblem(text) => {
                progress = None;
                error::print_message(&text);
            }
            Event::Ended(Ending::Finished) | Event::Warning { .. } => {}
        }
    }
    drop(progress);
    let report = engine.join();
    let report = report.unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
    // Once there is a grade, it doesn't matter that the end came before a shell could open.
    report.map_or_else(|| shell_result.map(|()| None), |report| Ok(Some(report)))
}

/// Runs the candidate's shell or script, and returns what to ask of the exam afterwards.
fn run_on_base(
    session: &Session,
    missing_tools: usize,
    script: Option<Vec<u8>>,
    format: Format,
) -> Result<Request, Error> {
    let view = exam::send(session, Request::View)?;
    let welcome = render::exam::welcome(&view, missing_tools, Page::for_stderr());
    eprint!("{welcome}");
    if !io::stdin().is_terminal() {
        return run_script(session, script, format).map(|_| Request::Finish);
    }
    loop {
        interrupt::with_shell(|| run_shell(session))?;
        if !is_open(session) {
            return Ok(Request::Leave);
        }
        // One `exit` too many is easily typed, and a break ends the shells in all terminals.
        let question = "This is base. Take a break? The hosts are switched off, but the clock keeps \
                        running. [y/N]";
        if prompt::ask(question, &[('n', "no"), ('y', "yes")]) != Some(0) || !is_open(session) {
            return Ok(Request::Leave);
        }
    }
}

fn is_open(session: &Session) -> bool {
    exam::send(session, Request::View).is_ok_and(|view| view.ending.is_none())
}

/// Runs a shell on `base`, and cleans up after it if the end of the exam has cut it off.
fn run_shell(session: &Session) -> Result<u8, Error> {
    let ended = exam::shell(session)?.status();
    let ended = ended.map_err(Error::io("open a shell on", "base"))?;
    if !is_open(session) {
        interrupt::restore_screen();
        eprintln!();
    }
    Ok(exit_status(ended))
}

/// Runs `script`, or else standard input, on `base`.
fn run_script(session: &Session, script: Option<Vec<u8>>, format: Format) -> Result<u8, Error> {
    let failed = Error::io("run the script on", "base");
    let shell = exam::script_shell(session)?;
    let streams = streams::for_script(script, format.into()).map_err(failed)?;
    streams.run(shell).map(exit_status).map_err(failed)
}

fn exit_status(ended: std::process::ExitStatus) -> u8 {
    let code = ended.code().and_then(|code| code.try_into().ok());
    code.unwrap_or(status::FAILED)
}

/// `shell`, in a running exam.
pub(super) fn open_shell(session: &Session, node: Option<&str>) -> Result<u8, Error> {
    if let Some(node) = node.filter(|node| *node != "base") {
        return Err(Error::Usage(format!(
            "in an exam, every shell opens on base: run `kubedrill shell`, and there `ssh {node}`"
        )));
    }
    if !is_open(session) {
        let message = format!("the exam `{}` is starting or has ended", session.name);
        return Err(Error::Usage(message));
    }
    let ended = match io::stdin().is_terminal() {
        true => run_shell(session)?,
        false => run_script(session, None, Format::Text)?,
    };
    if is_open(session) {
        return Ok(ended);
    }
    say("The exam has ended, or was left for a break.");
    Ok(status::DONE)
}

/// The report of the last finished attempt. The pack need not exist any more.
fn saved_report(args: &Exam) -> Result<Report, Error> {
    let name = Name::from_file_stem(Path::new(&args.pack))?;
    let file = find::pack(&args.pack).or_else(|_| path::absolute(&args.pack));
    let (home, file) = (host::home()?, file.map_err(Error::io("find", &args.pack))?);
    let report = match Report::load(&home, &name, Some(&file))? {
        // A pack that was taken by its path is not on the search path.
        None if name == *args.pack => Report::load(&home, &name, None)?,
        report => report,
    };
    report.ok_or_else(|| Report::missing(&args.pack))
}

/// Shows the report: with the details of the task `wanted` or of `all`, unless that is empty.
fn show_report(args: &Exam, wanted: &str) -> Result<u8, Error> {
    let (mut report, page) = (saved_report(args)?, Page::for_stdout());
    let text = match (wanted, args.format) {
        ("" | "all", Format::Json) => render::json(&report)?,
        ("", Format::Text) => exam_report::whole(&report, page),
        ("all", Format::Text) => exam_report::whole(&report, page.unlimited()),
        (_, Format::Text) => exam_report::details(&report, report.find(wanted)?, page),
        (_, Format::Json) => {
            let (task, item) = report.find(wanted)?;
            (report.tasks, report.grade.items) = (vec![task.clone()], vec![item.clone()]);
            render::json(&report)?
        }
    };
    print!("{text}");
    Ok(status::DONE)
}

/// Runs `start` with the lab and the values of a task in the report.
fn retry(args: &Exam, wanted: &str) -> Result<u8, Error> {
    let retry = saved_report(args)?.find(wanted)?.0.retry.clone();
    let mut request = retry.request()?;
    let session = Session::at(&host::home()?, &Name::from_dir(&request.dir)?);
    // `start` would offer to resume that run, and mark it as helped.
    if !args.again && session.load().is_ok_and(|run| !retry.matches(&run)) {
        return Err(Error::Usage(format!(
            "this task is the lab `{}`, of which you have a run with other values; add --again to \
             delete that run",
            session.name
        )));
    }
    request.overrides = args.binaries.overrides();
    let mode = StartMode {
        again: args.again,
        browser: args.browser,
        format: args.format,
        ..StartMode::default()
    };
    super::start::start(request, mode)
}
