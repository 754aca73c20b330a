//! Runs a script in a lab, and decides its grade.

use std::process::{Command, ExitStatus};

use grade::Report;
use serde::{Deserialize, Serialize};

use super::{
    control::{LabControl, serving},
    guard::Guard,
    limits::{self, Exceeded, Limits},
    reboot,
    suspend::yield_to_signal,
};
use crate::{
    Error, Event, OnEvent, RunningLab, ScriptEnd, error::status, script::streams::Streams,
};

/// How [`run_script`] treats the script and the lab.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct ScriptOptions {
    /// What the script and the nodes may use.
    pub limits: Limits,
    /// Whether the lab is deleted once it has a grade.
    pub discard: bool,
}

/// Runs the script in `streams` on the lab's first node, grades the result and saves the grade.
/// `publish` gets the grade before the lab is switched off or deleted.
///
/// After too much time or output, the state at that point is graded. After too much memory or disk
/// space, the nodes are stopped at once and every check fails.
///
/// # Errors
/// There is no grade, as when another terminal has stopped the lab, or `publish` failed.
pub fn run_script<T>(
    lab: &RunningLab,
    streams: Streams,
    options: ScriptOptions,
    on_event: OnEvent<'_>,
    publish: impl FnOnce(&Report) -> Result<T, Error>,
) -> Result<T, Error> {
    let mut shell = lab
        .sandbox
        .command(lab.lab.home_node(), &lab.script_shell())?;
    let guard = Guard::new(lab, options.limits, &mut shell)?;
    let graded = guard.watch(|| run_and_grade(lab, shell, streams, &options.limits, on_event));
    yield_to_signal();
    let report = match graded? {
        Ok(Some(report)) => report,
        Ok(None) => {
            lab.delete()?;
            let message = "another terminal stopped the lab; nothing was graded";
            return Err(Error::Usage(message.into()));
        }
        Err(exceeded) => {
            on_event(Event::Script(ScriptEnd::NodesStopped(exceeded.to_string())));
            grade::limit_exceeded(&lab.lab, &exceeded.to_string())
        }
    };
    if let Err(error) = lab.save_grade(&report, on_event) {
        on_event(Event::Warning(error.to_string()));
    }
    yield_to_signal();
    let published = publish(&report)?;
    if options.discard {
        lab.delete()?;
    }
    Ok(published)
}

/// Like [`run_script`], for a playground. Returns the script's exit status.
///
/// # Errors
/// The script exceeded a limit, or another terminal stopped the lab.
pub fn run_ungraded(
    lab: &RunningLab,
    streams: Streams,
    options: ScriptOptions,
) -> Result<u8, Error> {
    let node = lab.lab.home_node();
    let mut shell = lab.sandbox.command(node, &lab.script_shell())?;
    let guard = Guard::new(lab, options.limits, &mut shell)?;
    let ended = guard.watch(|| run_shell(lab, shell, streams, &options.limits));
    if options.discard || matches!(ended, Ok(Ok((_, Some(Exceeded::Stopped))))) {
        lab.delete()?;
    }
    match ended? {
        Ok((ended, None)) => Ok(ended.code().map_or(status::FAILED, |code| code as u8)),
        Ok((_, Some(exceeded))) | Err(exceeded) => Err(Error::Failed(exceeded.to_string())),
    }
}

/// Runs the script's shell, and answers the lab's sockets meanwhile.
fn run_shell(
    lab: &RunningLab,
    shell: Command,
    streams: Streams,
    limits: &Limits,
) -> Result<(ExitStatus, Option<Exceeded>), Error> {
    let control = LabControl::script();
    let is_stopped = || control.stop_reason().is_some();
    let ended = serving(lab, &control, || {
        limits::run(shell, streams, limits, &is_stopped)
            .map_err(Error::io("run the script on", lab.lab.home_node()))
    });
    yield_to_signal();
    ended
}

/// Runs the script's shell, then the checks. Returns `None` if another terminal stopped the lab.
fn run_and_grade(
    lab: &RunningLab,
    shell: Command,
    streams: Streams,
    limits: &Limits,
    on_event: OnEvent<'_>,
) -> Result<Option<Report>, Error> {
    let node = lab.lab.home_node();
    let boots = reboot::boots(&lab.sandbox)?;
    let (status, exceeded) = run_shell(lab, shell, streams, limits)?;
    match exceeded {
        Some(Exceeded::Stopped) => Ok(None),
        Some(exceeded) => {
            on_event(Event::Script(ScriptEnd::Killed(exceeded.to_string())));
            Ok(Some(Report {
                remark: format!("{exceeded}; the state at that point was graded"),
                ..lab.check(&|_| ())?
            }))
        }
        None => {
            if reboot::follow(&lab.sandbox, &boots, node, on_event).is_some() {
                on_event(Event::Script(ScriptEnd::Shutdown));
            } else if !status.success() {
                on_event(Event::Script(ScriptEnd::Failed(status.to_string())));
            }
            reboot::settle(lab, &boots, on_event)?;
            lab.check(&|_| ()).map(Some)
        }
    }
}
