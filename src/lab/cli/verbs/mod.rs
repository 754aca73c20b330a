//! kubedrill's commands, one per file.

mod check;
mod codes;
mod completion;
mod desk;
mod disk;
mod doctor;
mod downloads;
mod drill;
mod exam;
mod gradebook;
mod host_access;
mod images;
mod import;
mod isolated;
mod lint;
mod list;
mod new;
mod new_pack;
mod overview;
mod play;
mod playground;
mod schema;
mod shell;
mod start;
mod stop;
mod submissions;
mod tools;
mod verify;
mod which;

use std::path::Path;

use engine::{
    host,
    run::control::Request,
    state::session::{self, Session},
};
use lab_format::Name;

use crate::{
    args::{AuthorVerb, GraderVerb, LabVerb, LearnerVerb, MachineVerb, Verb},
    error::{self, Error},
    find,
};

pub(crate) use isolated::run as run_isolated;
pub(crate) use overview::run as overview;

/// Runs a command and returns its exit status.
///
/// # Errors
/// The command failed. An unsolved lab is a status, not an error.
pub(crate) fn run(verb: Verb) -> Result<u8, Error> {
    match verb {
        Verb::Learner(verb) => match verb {
            LearnerVerb::List(args) => list::run(&args),
            LearnerVerb::Start(args) => start::run(*args),
            LearnerVerb::Drill(args) => drill::run(&args),
            LearnerVerb::Exam(args) => exam::run(&args),
            LearnerVerb::Playground(args) => playground::run(*args),
            LearnerVerb::Desk(args) => desk::run(args),
            LearnerVerb::Play(args) => play::run(&args),
        },
        Verb::Lab(verb) => match verb {
            LabVerb::Task(args) => check::task(&args),
            LabVerb::Check(args) => check::run(&args),
            LabVerb::Hint(args) => check::send(args.lab.as_deref(), &Request::Hint(args.task)),
            LabVerb::Solution(args) => check::solution(&args),
            LabVerb::Shell(args) => shell::run(&args),
            LabVerb::Reset(args) => check::send(args.lab.as_deref(), &Request::Reset),
            LabVerb::Stop(args) => stop::run(&args),
            LabVerb::Disk(args) => disk::run(&args),
            LabVerb::HostAccess(command) => host_access::run(&command),
        },
        Verb::Author(verb) => match verb {
            AuthorVerb::New(args) if args.pack => new_pack::run(&args.dir),
            AuthorVerb::New(args) => new::run(&args),
            AuthorVerb::Import(command) => import::run(&command),
            AuthorVerb::Lint(args) => lint::run(&args),
            AuthorVerb::Verify(args) => verify::run(&args),
            AuthorVerb::Schema(args) => schema::run(&args),
        },
        Verb::Grader(verb) => match verb {
            GraderVerb::Grade(args) => submissions::run(&args),
            GraderVerb::Codes(args) => codes::run(&args),
            GraderVerb::Report(args) => gradebook::run(&args),
        },
        Verb::Machine(verb) => match verb {
            MachineVerb::Doctor {
                apparmor_profile: true,
                ..
            } => Ok(doctor::print_apparmor_profile()),
            MachineVerb::Doctor { format, .. } => doctor::run(format),
            MachineVerb::Image(command) => images::run(command),
            MachineVerb::Downloads(command) => downloads::run(command),
            MachineVerb::Tools { command } => tools::run(command),
            MachineVerb::Completion { shell } => completion::run(shell),
        },
    }
}

/// The session for a lab's name or directory. It need not exist.
fn session_for(home: &Path, wanted: &str) -> Result<Session, Error> {
    let name = wanted.parse().or_else(|invalid| {
        let dir = find::lab(wanted).map_err(|_| invalid)?;
        Name::from_dir(&dir)
    })?;
    Ok(Session::at(home, &name))
}

/// The existing session of the lab, exam or damaged run `wanted`. Its record is not read.
fn saved_session(wanted: &str) -> Result<Session, Error> {
    let home = host::home()?;
    let name = session_for(&home, wanted)?.name;
    let all = [Session::at, Session::for_exam, Session::damaged].map(|kind| kind(&home, &name));
    let found = all.into_iter().find(|session| session.dir().exists());
    found.ok_or_else(|| session::Error::Missing(name).into())
}

/// Calls `replace`. If that has moved an unreadable run out of the way, says so and calls it again.
fn retry_if_moved_aside<T>(replace: impl Fn() -> Result<T, Error>) -> Result<T, Error> {
    match replace() {
        Err(moved @ Error::MovedAside { .. }) => {
            error::show(&moved);
            replace()
        }
        other => other,
    }
}

/// The session named `wanted`, or else the only one that `fits`. `one` and `several` complete the
/// error messages "no lab …" and "several labs …".
fn session(
    wanted: Option<&str>,
    fits: impl Fn(&Session) -> bool,
    (one, several): (&str, &str),
) -> Result<Session, Error> {
    let home = host::home()?;
    if let Some(name) = wanted {
        let session = session_for(&home, name)?;
        session.load()?;
        return Ok(session);
    }
    let mut found: Vec<Session> = Session::all(&home)?.into_iter().filter(fits).collect();
    match found.len() {
        1 => Ok(found.remove(0)),
        0 => Err(Error::Usage(format!(
            "no lab {one}; `kubedrill list` shows the labs"
        ))),
        _ => {
            let names: Vec<_> = found.iter().map(|lab| lab.name.as_str()).collect();
            Err(Error::Usage(format!(
                "several labs {several} {}",
                names.join(", ")
            )))
        }
    }
}

/// The session named `wanted`, which must be running, or else the only running one.
fn running(wanted: Option<&str>) -> Result<Session, Error> {
    let session = session(
        wanted,
        Session::is_running,
        ("is running", "are running; name one of"),
    )?;
    if session.is_running() {
        return Ok(session);
    }
    Err(Error::Usage(format!(
        "the lab `{0}` is not running; `kubedrill start {0}` resumes it",
        session.name
    )))
}
