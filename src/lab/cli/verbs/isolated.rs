//! The child process of `verify`, `grade` and `reset`, which prints the result of one [`Job`].

use std::{io, thread};

use engine::{
    RunningLab,
    authoring::mutation,
    exam::Exam,
    host,
    run::{isolated::Job, recovery, request::LabRequest, template},
    state::session::Session,
};
use lab_format::Name;

use super::start::run_script;
use crate::{args::Format, error::Error, events::print_event, interrupt, render};

pub(crate) fn run() -> Result<u8, Error> {
    if std::env::var_os(host::PARENT).is_none() {
        return Err(Error::Usage(
            "this is an internal command of kubedrill".into(),
        ));
    }
    let (job, script) = Job::receive(io::stdin().lock()).map_err(Error::io("read", "the job"))?;
    let script = Some(script);
    match job {
        Job::Grade(request, options) => run_script(
            &start(&request)?,
            script,
            options,
            Format::Json,
            render::json,
        ),
        Job::GradeBeforeAndAfter(request, options) => {
            let lab = start(&request)?;
            let before = lab.check(&|_| ())?;
            run_script(&lab, script, options, Format::Json, |after| {
                render::json(&(&before, after))
            })
        }
        Job::GradeAndSnapshot(request, options) => {
            let lab = start(&request)?;
            let before = lab.snapshot()?;
            run_script(&lab, script, options, Format::Json, |report| {
                render::json(&(report, [before, lab.snapshot()?]))
            })
        }
        Job::Mutate(request, options, tried) => {
            let lab = start(&request)?;
            let unsolved = lab.snapshot()?;
            run_script(&lab, script, options, Format::Json, |report| {
                render::json(&mutation::run(&lab, &unsolved, report.clone(), tried)?)
            })
        }
        Job::Template(request) => {
            let session = watched_session(&request)?;
            let is_usable = template::make(&request.load()?, &session, request.overrides)?;
            println!("{is_usable}");
            // The signal handler deletes the session and exits.
            loop {
                thread::park();
            }
        }
        Job::Exam(file, options) => {
            let exam = Exam::begin(&grade::load_pack(&file)?, options)?;
            super::exam::take_and_report(exam, script, Format::Json)
        }
    }
}

/// The lab's session, which a signal or the end of the parent deletes.
fn watched_session(request: &LabRequest) -> Result<Session, Error> {
    let session = Session::at(&host::home()?, &Name::from_dir(&request.dir)?).temporary();
    interrupt::install_handlers(&session, || None)?;
    Ok(session)
}

fn start(request: &LabRequest) -> Result<RunningLab, Error> {
    let session = watched_session(request)?;
    let saved = recovery::lab_to_resume(&session)?;
    request.plan(&session, saved)?.start(&print_event)
}
