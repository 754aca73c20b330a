//! `exam`: runs a pack's labs against one clock and grades them at the end.

use std::{
    collections::BTreeMap,
    io::{self, IsTerminal},
    path::Path,
    process::Child,
    time::Duration,
};

use engine::{
    RunningLab,
    control::{LabControl, serving},
    exam::{self, ExamHandle, ExamRun, ExamState, Leave, minutes},
    host::{self, Home},
    reboot,
    session::{Session, seed_or_random},
    submissions::Code,
    view::LabView,
};
use grade::{ExamReport, Report};
use lab_format::{Name, Pack};

use super::start::{ago, ask_to_resume};
use crate::{
    args::{Exam, Format},
    error::{self, Error, status},
    events::{print_event, with_progress},
    find, input, interrupt,
    page::Page,
    progress_line::ProgressLine,
    prompt,
    render::{self, LabScreen},
    script_output::ScriptOutput,
};

const WELCOME: &str = "Each lab has its own cluster. These commands move you through the exam: \
     `next` finishes a lab for good, `skip` postpones it until you have seen the others, `goto` \
     postpones it and opens another, `finish` ends the exam. `task` shows the tasks, the other \
     labs and the clock. You get your grade at the end.";

/// An exam, and the terminal or script that takes it.
struct Candidate {
    exam: ExamRun,
    interactive: bool,
    /// `None` at a terminal.
    script: Option<input::Script>,
    format: Format,
}

/// How a lab of the exam was left.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LabExit {
    Word(Leave),
    /// The clock has run out.
    Time,
    /// The shell ended.
    Exit,
}

pub fn run(args: &Exam) -> Result<u8, Error> {
    if let Some(lab) = &args.report {
        return show_report(args, args.reported.as_ref().unwrap_or(lab));
    }
    if let Some(word) = &args.reported {
        let message = format!("unexpected argument `{word}`: `exam` takes one exam");
        return Err(Error::Usage(message));
    }
    let pack = grade::load_pack(&find::pack(&args.pack)?)?;
    let home = Home::for_sessions()?;
    home.check_usable()?;
    let room = Session::for_exam(&home.path, &pack.id);
    let interactive = io::stdin().is_terminal();
    if room.is_running() {
        let message = format!(
            "the exam `{}` is already running; `kubedrill shell` opens another shell in it",
            pack.id
        );
        return Err(Error::Usage(message));
    }
    let exam = match unfinished_exam(args, &pack, &room, interactive)? {
        Some(state) => ExamRun::resume(&pack, state)?,
        None => {
            let given = variable_overrides(args, &pack)?;
            let seed = seed_or_random(args.assignment.map(Code::text_seed).or(args.seed))?;
            super::tools::offer(pack.drawn(seed).items.iter().flat_map(|item| &item.tools));
            // An assignment must have the labs that `grade` uses.
            let may_replace = args.assignment.is_none();
            ExamRun::begin(&pack, seed, given, args.binaries.overrides(), may_replace)?
        }
    };
    let goes_on = format!(
        "the clock keeps running. `kubedrill exam {0}` resumes the exam, `kubedrill stop {0}` \
         deletes it",
        exam.pack.id
    );
    interrupt::install_handlers(&room, move || Some(goes_on.clone()))?;
    let script = (!interactive).then(input::Script::from_stdin).transpose();
    let script = script.map_err(Error::io("read", "standard input"))?;
    let mut candidate = Candidate {
        exam,
        interactive,
        script,
        format: args.format,
    };
    candidate.welcome();
    candidate.run_labs()
}

/// The unfinished exam to resume, if any. Asks the user unless a flag decides.
fn unfinished_exam(
    args: &Exam,
    pack: &Pack,
    room: &Session,
    interactive: bool,
) -> Result<Option<ExamState>, Error> {
    if args.again {
        return Ok(None);
    }
    let Some(state) = ExamState::load(room)? else {
        return match args.resume {
            true => Err(Error::Usage(format!(
                "the exam `{}` has not been started",
                pack.id
            ))),
            false => Ok(None),
        };
    };
    if !args.resume && !interactive {
        return Err(Error::Usage(format!(
            "the exam `{}` was started {} and is unfinished: use --resume to continue or \
             --again to start over",
            pack.id,
            ago(&state.started_at)
        )));
    }
    let what = format!("the exam `{}`", pack.id);
    let resumes = args.resume || ask_to_resume(&what, &state.started_at)?;
    Ok(resumes.then_some(state))
}

/// The values of `--set LAB.NAME=VALUE`.
fn variable_overrides(args: &Exam, pack: &Pack) -> Result<lab_format::pack::Overrides, Error> {
    let mut given: lab_format::pack::Overrides = BTreeMap::new();
    for (name, value) in &args.given {
        let place = name.split_once('.').and_then(|(lab, name)| {
            Some((&pack.items.iter().find(|item| item.lab == lab)?.lab, name))
        });
        let Some((lab, name)) = place else {
            let message =
                format!("--set {name}: expected LAB.NAME=VALUE, where LAB is in the exam");
            return Err(Error::Usage(message));
        };
        let values = given.entry(lab.to_owned()).or_default();
        values.insert(name.to_owned(), value.clone());
    }
    Ok(given)
}

impl Candidate {
    fn welcome(&self) {
        let pack = &self.exam.pack;
        let heading = format!(
            "{}: {} labs, {} minutes, {} % to pass. Seed {}.",
            pack.title,
            pack.items.len(),
            pack.minutes,
            pack.pass,
            self.exam.seed()
        );
        eprintln!("{}", Page::for_stdout().wrap_hanging("", "", &heading));
        for words in render::replacements(self.exam.replacements()) {
            eprintln!("\n{}", Page::for_stdout().wrap_hanging("", "", &words));
        }
        if !pack.intro.trim().is_empty() {
            eprintln!("\n{}", Page::for_stdout().text("", &pack.intro));
        }
        eprintln!("\n{}\n", Page::for_stdout().text("", WELCOME));
    }

    /// Runs the labs in turn, then grades the exam.
    fn run_labs(&mut self) -> Result<u8, Error> {
        while let Some(lab) = self.exam.unfinished().first().cloned() {
            if self.exam.time_left().is_zero() {
                eprintln!("Time is up.");
                break;
            }
            let left = match self.run_lab(&lab) {
                Ok((left, report)) => {
                    self.exam.record(&lab, report);
                    left
                }
                Err(error) if self.interactive => self.handle_failed_lab(&lab, &error),
                Err(error) => return Err(error),
            };
            let goes_on = self.exam.leave(match left {
                LabExit::Word(leave) => Some(leave),
                LabExit::Time | LabExit::Exit => None,
            })?;
            // Without a terminal, the end of the input ends the exam.
            if left == LabExit::Exit && self.interactive {
                return Ok(self.pause());
            }
            if !goes_on {
                break;
            }
        }
        self.grade_remaining()?;
        self.finish()
    }

    /// Reports that a lab failed to run and asks the student how to continue.
    fn handle_failed_lab(&self, lab: &str, error: &Error) -> LabExit {
        eprintln!();
        error::show(error);
        let (other, words) = match self.exam.unfinished().len() {
            ..=1 => (
                ('t', "try again"),
                "[t]ry again, or [f]inish the exam? [T/f]",
            ),
            _ => (
                ('a', "another lab"),
                "go to [a]nother lab, or [f]inish the exam? [A/f]",
            ),
        };
        let question = format!(
            "The lab `{lab}` is not available right now. The exam continues with {} left: {words}",
            minutes(self.exam.time_left())
        );
        match prompt::ask(&question, &[other, ('f', "finish")]) {
            // Skipping the only remaining lab retries it.
            Some(0) => LabExit::Word(Leave::Skip),
            Some(_) => LabExit::Word(Leave::Finish),
            None => LabExit::Exit,
        }
    }

    fn pause(&self) -> u8 {
        let words = format!(
            "The nodes are switched off, but the clock keeps running: {} left. `kubedrill exam \
             {1}` resumes this lab, `kubedrill stop {1}` deletes the exam.",
            minutes(self.exam.time_left()),
            self.exam.pack.id
        );
        eprintln!("\n{}", Page::for_stdout().wrap_hanging("", "", &words));
        status::NOT_SOLVED
    }

    fn boot(&self, lab: &Name) -> Result<RunningLab, Error> {
        with_progress("starting", |on_event| self.exam.boot(lab, on_event))
    }

    /// Runs one lab until the student leaves it, then grades it.
    fn run_lab(&mut self, lab: &Name) -> Result<(LabExit, Report), Error> {
        let running_lab = self.boot(lab)?;
        let clock = self.exam.enter(lab)?;
        let asked = LabScreen {
            lab: &LabView::new(&running_lab.lab),
            progress: running_lab.progress()?,
            clock: Some(&clock.view()),
            page: Page::for_stdout(),
        };
        if self.format == Format::Json || !self.interactive {
            eprintln!("{}", asked.full_text());
        } else {
            print!("\n{}", asked.opening_screen());
        }
        let control = LabControl::exam(clock);
        let mut shell = None;
        let result = serving(&running_lab, &control, || {
            let Some(clock) = &control.clock else {
                return Err(Error::Failed("the exam has no clock".into()));
            };
            // Only now does the socket exist, which a script may use at once.
            let (child, left) = self.run_shells(&running_lab, clock, &mut shell)?;
            interrupt::yield_to_signal();
            if left == LabExit::Time {
                eprintln!("\r\nTime is up.\r");
            }
            // The exam command blocks until the nodes stop, so its shell changes nothing meanwhile.
            let report = grade_lab(&running_lab)?;
            running_lab.leave()?;
            child.wait().map_err(wait_error)?;
            Ok((left, report))
        });
        if let (Err(_), Some(child)) = (&result, &mut shell) {
            let _ = running_lab.leave();
            let _ = child.wait();
        }
        if let Some(clock) = &control.clock {
            self.exam.save_confirmations(clock);
        }
        result
    }

    /// Runs the student's shell, and a new one after each reboot, until they leave the lab.
    fn run_shells<'a>(
        &self,
        running_lab: &RunningLab,
        clock: &ExamHandle,
        shell: &'a mut Option<Child>,
    ) -> Result<(&'a mut Child, LabExit), Error> {
        let mut boots = reboot::boots(&running_lab.sandbox)?;
        let (child, mut output) = self.shell(running_lab)?;
        let child = shell.insert(child);
        loop {
            let left = wait(child, clock)?;
            output.drain();
            if left != LabExit::Exit || !reboot::reopens(running_lab, &boots, &print_event)? {
                // When time is up, the shell is still usable, so the grade can't wait.
                if left != LabExit::Time {
                    reboot::settle(running_lab, &boots, &print_event)?;
                }
                return Ok((child, left));
            }
            boots = reboot::boots(&running_lab.sandbox)?;
            (*child, output) = self.shell(running_lab)?;
        }
    }

    fn shell(&self, running_lab: &RunningLab) -> Result<(Child, ScriptOutput), Error> {
        let node = running_lab.lab.home_node();
        let failed = Error::io("open a shell on", node);
        let Some(script) = &self.script else {
            let shell = running_lab.sandbox.shell(node)?.spawn().map_err(failed)?;
            return Ok((shell, ScriptOutput::default()));
        };
        let mut command = running_lab
            .sandbox
            .command(node, &running_lab.script_shell())?;
        script.connect(&mut command).map_err(failed)?;
        // With JSON, standard output is for the grade.
        let output = ScriptOutput::connect(&mut command, self.format == Format::Json);
        let output = output.map_err(failed)?;
        Ok((command.spawn().map_err(failed)?, output))
    }

    /// Grades the labs that an interruption or a failure left ungraded.
    fn grade_remaining(&mut self) -> Result<(), Error> {
        let mut labs = self.exam.ungraded();
        while let Some(lab) = labs.pop() {
            match self
                .boot(&lab)
                .and_then(|running_lab| grade_lab(&running_lab))
            {
                Ok(report) => self.exam.record(&lab, report),
                Err(error) if self.interactive => {
                    error::show(&error);
                    let question = format!(
                        "The lab `{lab}` can't be graded: [t]ry again, or [f]inish the exam \
                         without it? [T/f]"
                    );
                    match prompt::ask(&question, &[('t', "try again"), ('f', "finish")]) {
                        Some(0) => labs.push(lab),
                        Some(_) => {}
                        None => return Err(error),
                    }
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Saves and prints the final report, then deletes the exam's session.
    fn finish(&mut self) -> Result<u8, Error> {
        let (exam_report, kept) = self.exam.finish()?;
        let words = format!(
            "The report is saved in {}; `kubedrill exam {} --report` shows it again.",
            kept.display(),
            self.exam.pack.id
        );
        let page = Page::for_stdout();
        let words = page.wrap_hanging("", "", &words);
        print_report(
            &exam_report,
            self.format,
            page.reserve_rows(words.lines().count() + 1),
        )?;
        eprintln!("\n{words}");
        if let Err(error) = self.exam.record_attempt(&exam_report) {
            eprintln!("kubedrill: {error}");
        }
        self.exam.session.remove()?;
        Ok(if exam_report.passed {
            status::DONE
        } else if exam_report.is_inconclusive() {
            status::COULD_NOT_CHECK
        } else {
            status::NOT_SOLVED
        })
    }
}

/// Grades a lab of the exam without showing the names of its checks, which would give hints.
fn grade_lab(running_lab: &RunningLab) -> Result<Report, Error> {
    let line = ProgressLine::on_stderr("checking");
    line.set_step("your work in this lab");
    running_lab.check(&|_| ())
}

fn print_report(exam_report: &ExamReport, format: Format, page: Page) -> Result<(), Error> {
    match format {
        Format::Json => print!("{}", crate::render::json(exam_report)?),
        Format::Text => print!("{}", render::render(exam_report, page)),
    }
    Ok(())
}

/// Shows the report of a finished exam, or only of `lab` if that isn't empty. The pack need not
/// exist any more.
fn show_report(args: &Exam, lab: &str) -> Result<u8, Error> {
    let name = Name::from_file_stem(Path::new(&args.pack))?;
    let mut exam_report = exam::saved_report(&host::home()?, &name)?;
    let page = Page::for_stdout();
    if lab.is_empty() {
        print_report(&exam_report, args.format, page)?;
        return Ok(status::DONE);
    }
    let names: Vec<String> = exam_report
        .items
        .iter()
        .map(|item| item.lab.to_string())
        .collect();
    exam_report.items.retain(|item| item.lab == lab);
    match (exam_report.items.first(), args.format) {
        (None, _) => Err(Error::Usage(format!(
            "the exam had no lab `{lab}`; choose from {}",
            names.join(", ")
        ))),
        (Some(_), Format::Json) => {
            print_report(&exam_report, Format::Json, page).map(|()| status::DONE)
        }
        (Some(item), Format::Text) => {
            print!("{}", render::item(item, page));
            Ok(status::DONE)
        }
    }
}

fn wait_error(source: io::Error) -> Error {
    Error::io("wait for", "the shell")(source)
}

/// Waits until the student leaves the lab or time runs out.
fn wait(child: &mut Child, clock: &ExamHandle) -> Result<LabExit, Error> {
    loop {
        // An exam command takes precedence over the shell exiting.
        if let Some(word) = clock.left() {
            return Ok(LabExit::Word(word));
        }
        if child.try_wait().map_err(wait_error)?.is_some() {
            return Ok(clock.left().map_or(LabExit::Exit, LabExit::Word));
        }
        if clock.time_left().is_zero() {
            return Ok(LabExit::Time);
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}
