//! `exam`: runs a pack's labs against one clock and grades them at the end.

use std::{
    collections::BTreeMap,
    io::{self, IsTerminal},
    path::Path,
    process::Child,
    sync::atomic::Ordering,
    time::{Duration, Instant},
};

use grade::{Paper, Provenance, Report};
use lab_format::{
    Name, Pack,
    pack::Item,
    progress::{Best, Kind},
    session::{Session, random_seed},
};
use sandbox::Exec;

use super::start::{ago, goes_on, serving};
use crate::{
    args::{Exam, Format},
    clock::{Clock, Leave},
    error::{Error, status},
    find,
    host::{Home, Needs},
    input, interrupt,
    looking::Looking,
    page::Page,
    question, reboot,
    render::{self, Asked},
    script_output::ScriptOutput,
    serve::Wishes,
    sitting::{self, Sitting},
    stage::{self, Stage},
};

const WELCOME: &str = "Each lab has its own cluster. These commands move you through the exam: \
     `next` finishes a lab for good, `skip` postpones it until you have seen the others, `goto` \
     postpones it and opens another, `finish` ends the exam. `task` shows the tasks, the other \
     labs and the clock. You get your grade at the end.";

/// A running exam.
struct Hall {
    pack: Pack,
    room: Session,
    sitting: Sitting,
    interactive: bool,
    /// `None` at a terminal.
    script: Option<input::Script>,
    format: Format,
}

/// How a lab of the exam was left.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Left {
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
    let home = Home::of_sessions()?;
    home.fits()?;
    let room = Session::for_exam(&home.path, &pack.id);
    let interactive = io::stdin().is_terminal();
    if room.is_running() {
        let message = format!(
            "the exam `{}` is already running; `kubedrill shell` opens another shell in it",
            pack.id
        );
        return Err(Error::Usage(message));
    }
    let earlier = earlier(args, &pack, &room, interactive)?;
    let _lock = room.lock()?;
    let sitting = match earlier {
        Some(sitting) => sitting,
        None => {
            let given = given(args, &pack)?;
            let needs = needs(&pack)?;
            room.clear()?;
            needs.into_iter().try_for_each(|one| home.has_room(one))?;
            let seed = match args.seed {
                Some(seed) => seed,
                None => random_seed().map_err(|error| Error::Failed(error.to_string()))?,
            };
            Sitting::new(&pack, seed, given, stage::engine(&args.engine))
        }
    };
    sitting.save(&room)?;
    let goes_on = format!(
        "the clock keeps running. `kubedrill exam {0}` resumes the exam, `kubedrill stop {0}` \
         deletes it",
        pack.id
    );
    interrupt::arm(&room, move || Some(goes_on.clone()))?;
    let script = (!interactive).then(input::Script::from_stdin).transpose();
    let script = script.map_err(|source| Error::Io {
        what: "read",
        path: "standard input".into(),
        source,
    })?;
    let mut hall = Hall {
        pack,
        room,
        sitting,
        interactive,
        script,
        format: args.format,
    };
    hall.welcome();
    hall.sit()
}

/// The unfinished exam to resume, if any. Asks the user unless a flag decides.
fn earlier(
    args: &Exam,
    pack: &Pack,
    room: &Session,
    interactive: bool,
) -> Result<Option<Sitting>, Error> {
    if args.again {
        return Ok(None);
    }
    let Some(sitting) = Sitting::load(room)? else {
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
            ago(&sitting.started_at)
        )));
    }
    let goes_on = args.resume || wants_to_go_on(&pack.id, &sitting)?;
    let known = |lab: &Name| pack.items.iter().any(|item| item.lab == *lab);
    let (then, now) = (
        &sitting.provenance,
        Provenance::new(&pack.file, &pack.sha256),
    );
    let is_same = then.source == now.source && then.sha256 == now.sha256;
    if goes_on && !(is_same && sitting.queue.iter().all(known)) {
        let message = format!(
            "the exam `{}` has changed since you started it ({then}); use --again",
            pack.id
        );
        return Err(Error::Usage(message));
    }
    Ok(goes_on.then_some(sitting))
}

fn wants_to_go_on(id: &str, sitting: &Sitting) -> Result<bool, Error> {
    goes_on(&format!("the exam `{id}`"), &sitting.started_at)
}

/// The values of `--set LAB.NAME=VALUE`.
fn given(args: &Exam, pack: &Pack) -> Result<lab_format::pack::Given, Error> {
    let mut given: lab_format::pack::Given = BTreeMap::new();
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

/// The resources that each lab of the exam needs.
///
/// # Errors
/// A lab can't run on this machine. The student must learn that before the clock starts.
fn needs(pack: &Pack) -> Result<Vec<Needs>, Error> {
    let (mut needs, mut without_users) = (Vec::new(), Vec::new());
    for item in &pack.items {
        let lab = grade::load(&item.dir, 0)?;
        match stage::can_run(&lab) {
            Err(Error::NoUsers(_)) => without_users.push(format!("`{}`", lab.id)),
            other => other?,
        }
        needs.push(Needs::of(lab.cluster));
    }
    if without_users.is_empty() {
        return Ok(needs);
    }
    let labs = without_users.join(", ");
    Err(Error::NoUsers(format!(
        "the exam `{}` (in {labs})",
        pack.id
    )))
}

impl Hall {
    fn clock(&self) -> Duration {
        Duration::from_secs(u64::from(self.pack.minutes) * 60)
    }

    fn time_left(&self) -> Duration {
        self.clock().saturating_sub(self.sitting.elapsed())
    }

    fn welcome(&self) {
        let pack = &self.pack;
        let heading = format!(
            "{}: {} labs, {} minutes, {} % to pass. Seed {}.",
            pack.title,
            pack.items.len(),
            pack.minutes,
            pack.pass,
            self.sitting.seed
        );
        eprintln!("{}", Page::for_stdout().hang("", "", &heading));
        if !pack.intro.trim().is_empty() {
            eprintln!("\n{}", Page::for_stdout().text("", &pack.intro));
        }
        eprintln!("\n{}\n", Page::for_stdout().text("", WELCOME));
    }

    /// Runs the labs in turn, then grades the exam.
    fn sit(&mut self) -> Result<u8, Error> {
        while let Some(lab) = self.sitting.queue.first().cloned() {
            if self.time_left().is_zero() {
                eprintln!("Time is up.");
                break;
            }
            let left = match self.work_on(&lab) {
                Ok((left, report)) => {
                    self.sitting.reports.insert(lab, report);
                    self.sitting.open = None;
                    left
                }
                Err(error) if self.interactive => self.put_off(&lab, &error),
                Err(error) => return Err(error),
            };
            let goes_on = match left {
                Left::Word(leave) => self.sitting.leave(&self.pack, leave),
                Left::Time | Left::Exit => false,
            };
            self.sitting.save(&self.room)?;
            // Without a terminal, the end of the input ends the exam.
            if left == Left::Exit && self.interactive {
                return Ok(self.take_a_break());
            }
            if !goes_on {
                break;
            }
        }
        self.grade_what_is_open()?;
        self.finish()
    }

    /// Reports that a lab failed to run and asks the student how to continue.
    fn put_off(&self, lab: &str, error: &Error) -> Left {
        eprintln!();
        error.show();
        let (other, words) = match self.sitting.queue.len() {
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
            crate::clock::minutes(self.time_left())
        );
        match question::ask(&question, &[other, ('f', "finish")]) {
            // Skipping the only remaining lab retries it.
            Some(0) => Left::Word(Leave::Skip),
            Some(_) => Left::Word(Leave::Finish),
            None => Left::Exit,
        }
    }

    fn take_a_break(&self) -> u8 {
        let words = format!(
            "The nodes are switched off, but the clock keeps running: {} left. `kubedrill exam \
             {1}` resumes this lab, `kubedrill stop {1}` deletes the exam.",
            crate::clock::minutes(self.time_left()),
            self.pack.id
        );
        eprintln!("\n{}", Page::for_stdout().hang("", "", &words));
        status::NOT_SOLVED
    }

    fn item(&self, lab: &str) -> Result<&Item, Error> {
        let item = self.pack.items.iter().find(|item| item.lab == lab);
        item.ok_or_else(|| Error::Usage(format!("the exam has no lab `{lab}`")))
    }

    /// Starts a lab, or resumes it if it was started before.
    fn stage(&self, lab: &Name) -> Result<Stage, Error> {
        let item = self.item(lab)?;
        let session = self.room.lab(lab);
        if session.load().is_ok_and(|record| record.ready) {
            return Stage::resume(session);
        }
        let given = self.sitting.given.get(lab).cloned().unwrap_or_default();
        let mut read = grade::load_with(&item.dir, self.sitting.seed, &given)?;
        read.tasks.retain(|task| item.tasks.contains(&task.id));
        Stage::prepare(read, session, self.sitting.engine.clone())
    }

    /// Runs one lab until the student leaves it, then grades it.
    fn work_on(&mut self, lab: &Name) -> Result<(Left, Report), Error> {
        let stage = self.stage(lab)?;
        self.sitting.open = Some(lab.to_owned());
        self.sitting.save(&self.room)?;
        let here = self.pack.items.iter().position(|item| item.lab == *lab);
        // If the deadline overflows, treat the time as used up.
        let now = Instant::now();
        let ends = now.checked_add(self.time_left()).unwrap_or(now);
        let places = self.sitting.places(&self.pack);
        let clock = Clock::new(places, here.unwrap_or(0), ends, self.sitting.warned);
        let asked = Asked {
            lab: &stage.lab,
            pace: stage.pace()?,
            clock: Some(&clock),
            page: Page::for_stdout(),
        };
        if self.format == Format::Json || !self.interactive {
            eprintln!("{}", asked.everything());
        } else {
            print!("\n{}", asked.opening());
        }
        let wishes = Wishes::exam(clock);
        let mut shell = None;
        let result = serving(&stage, &wishes, || {
            let Some(clock) = &wishes.clock else {
                return Err(Error::Failed("the exam has no clock".into()));
            };
            // Only now does the socket exist, which a script may use at once.
            let (child, left) = self.attend(&stage, clock, &mut shell)?;
            if left == Left::Time {
                eprintln!("\r\nTime is up.\r");
            }
            // The exam command blocks until the nodes stop, so its shell changes nothing meanwhile.
            let report = graded(&stage)?;
            stage.fabric.stop()?;
            child.wait().map_err(trouble)?;
            Ok((left, report))
        });
        if let (Err(_), Some(child)) = (&result, &mut shell) {
            let _ = stage.fabric.stop();
            let _ = child.wait();
        }
        if let Some(clock) = &wishes.clock {
            self.sitting.warned = clock.warned.load(Ordering::SeqCst);
        }
        result
    }

    /// Runs the student's shell, and a new one after each reboot, until they leave the lab.
    fn attend<'a>(
        &self,
        stage: &Stage,
        clock: &Clock,
        shell: &'a mut Option<Child>,
    ) -> Result<(&'a mut Child, Left), Error> {
        let mut boots = reboot::boots(&stage.fabric)?;
        let (child, mut output) = self.shell(stage)?;
        let child = shell.insert(child);
        loop {
            let left = wait(child, clock)?;
            output.drain();
            if left != Left::Exit || !reboot::reopens(stage, &boots)? {
                // When time is up, the shell is still usable, so the grade can't wait.
                if left != Left::Time {
                    reboot::settle(stage, &boots)?;
                }
                return Ok((child, left));
            }
            boots = reboot::boots(&stage.fabric)?;
            (*child, output) = self.shell(stage)?;
        }
    }

    fn shell(&self, stage: &Stage) -> Result<(Child, ScriptOutput), Error> {
        let node = stage.lab.home_node();
        let failed = |source| Error::Io {
            what: "open a shell on",
            path: node.into(),
            source,
        };
        let Some(script) = &self.script else {
            let shell = stage.fabric.shell(node)?.spawn().map_err(failed)?;
            return Ok((shell, ScriptOutput::default()));
        };
        let exec = Exec {
            env: stage.environment(),
            ..Exec::new(["bash", "-s"])
        };
        let mut command = stage.fabric.command(node, &exec)?;
        script.connect(&mut command).map_err(failed)?;
        // With JSON, standard output is for the grade.
        let output = ScriptOutput::connect(&mut command, self.format == Format::Json);
        let output = output.map_err(failed)?;
        Ok((command.spawn().map_err(failed)?, output))
    }

    /// Whether a lab was started and its latest state hasn't been graded.
    fn is_ungraded(&self, lab: &Name) -> bool {
        let session = self.room.lab(lab);
        self.sitting.open.as_ref() == Some(lab)
            || !self.sitting.reports.contains_key(lab)
                && session.load().is_ok_and(|record| record.ready)
    }

    /// Grades the labs that an interruption or a failure left ungraded.
    fn grade_what_is_open(&mut self) -> Result<(), Error> {
        let labs = self.pack.items.iter().map(|item| item.lab.clone());
        let mut labs: Vec<Name> = labs.filter(|lab| self.is_ungraded(lab)).collect();
        while let Some(lab) = labs.pop() {
            match self.stage(&lab).and_then(|stage| graded(&stage)) {
                Ok(report) => drop(self.sitting.reports.insert(lab, report)),
                Err(error) if self.interactive => {
                    error.show();
                    let question = format!(
                        "The lab `{lab}` can't be graded: [t]ry again, or [f]inish the exam \
                         without it? [T/f]"
                    );
                    match question::ask(&question, &[('t', "try again"), ('f', "finish")]) {
                        Some(0) => labs.push(lab),
                        Some(_) => {}
                        None => return Err(error),
                    }
                }
                Err(error) => return Err(error),
            }
        }
        self.sitting.open = None;
        self.sitting.save(&self.room)
    }

    /// Saves and prints the final report, then deletes the exam's session.
    fn finish(&mut self) -> Result<u8, Error> {
        let used = self.sitting.elapsed().min(self.clock());
        let reports = self.pack.items.iter();
        let reports = reports.map(|item| self.sitting.reports.get(&item.lab).cloned());
        let paper = Paper::new(
            &self.pack,
            self.sitting.seed,
            used.as_secs(),
            reports.collect(),
        );
        let kept = sitting::keep_report(&stage::home()?, &paper)?;
        let words = format!(
            "The report is saved in {}; `kubedrill exam {} --report` shows it again.",
            kept.display(),
            self.pack.id
        );
        let page = Page::for_stdout();
        let words = page.hang("", "", &words);
        print_paper(&paper, self.format, page.less(words.lines().count() + 1))?;
        eprintln!("\n{words}");
        let best = Best {
            points: 100,
            earned_hundredths: paper.earned_hundredths,
            solved: paper.passed,
            at: jiff::Timestamp::now().to_string(),
        };
        if let Err(error) = stage::keep_best(Kind::Exam, &self.pack.file, best) {
            eprintln!("kubedrill: {error}");
        }
        self.room.remove()?;
        Ok(if paper.passed {
            status::DONE
        } else if paper.unknown() {
            status::COULD_NOT_LOOK
        } else {
            status::NOT_SOLVED
        })
    }
}

/// Grades a lab of the exam without showing the names of its checks, which would give hints.
fn graded(stage: &Stage) -> Result<Report, Error> {
    let line = Looking::on_stderr("checking");
    line.at("your work in this lab");
    stage.check(&|_| ())
}

fn print_paper(paper: &Paper, format: Format, page: Page) -> Result<(), Error> {
    match format {
        Format::Json => {
            let text = serde_json::to_string_pretty(paper)
                .map_err(|error| Error::Failed(error.to_string()))?;
            println!("{text}");
        }
        Format::Text => print!("{}", render::paper(paper, page)),
    }
    Ok(())
}

/// Shows the report of a finished exam, or only of `lab` if that isn't empty. The pack need not
/// exist any more.
fn show_report(args: &Exam, lab: &str) -> Result<u8, Error> {
    let name = Name::from_file_stem(Path::new(&args.pack))?;
    let mut paper = sitting::kept_report(&stage::home()?, &name)?;
    let page = Page::for_stdout();
    if lab.is_empty() {
        print_paper(&paper, args.format, page)?;
        return Ok(status::DONE);
    }
    let names: Vec<String> = paper
        .items
        .iter()
        .map(|item| item.lab.to_string())
        .collect();
    paper.items.retain(|item| item.lab == lab);
    match (paper.items.first(), args.format) {
        (None, _) => Err(Error::Usage(format!(
            "the exam had no lab `{lab}`; choose from {}",
            names.join(", ")
        ))),
        (Some(_), Format::Json) => print_paper(&paper, Format::Json, page).map(|()| status::DONE),
        (Some(item), Format::Text) => {
            print!("{}", render::item(item, page));
            Ok(status::DONE)
        }
    }
}

fn trouble(source: io::Error) -> Error {
    Error::Io {
        what: "wait for",
        path: "the shell".into(),
        source,
    }
}

/// Waits until the student leaves the lab or time runs out.
fn wait(child: &mut Child, clock: &Clock) -> Result<Left, Error> {
    loop {
        // An exam command takes precedence over the shell exiting.
        if let Some(word) = clock.left() {
            return Ok(Left::Word(word));
        }
        if child.try_wait().map_err(trouble)?.is_some() {
            return Ok(clock.left().map_or(Left::Exit, Left::Word));
        }
        if clock.time_left().is_zero() {
            return Ok(Left::Time);
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}
