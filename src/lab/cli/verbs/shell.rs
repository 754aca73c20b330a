//! `shell`: opens another shell on a node of a running lab or exam.

use std::io::{self, IsTerminal};

use lab_format::session::Session;
use sandbox::{Exec, Fabric};

use super::check;
use crate::{
    args::Shell,
    error::{Error, status},
    page::Page,
    sitting, stage,
};

/// The exit status of a shell that was killed because its node stopped.
const KILLED: u8 = 137;

/// The running lab of an exam. `wanted` names the lab or the exam; `None` matches any.
fn lab_of_an_exam(wanted: Option<&str>) -> Result<Option<Session>, Error> {
    for room in Session::all(&sitting::home(&stage::home()?))? {
        let labs = Session::all(room.dir())?;
        let mut fitting = labs
            .into_iter()
            .filter(|lab| wanted.is_none_or(|name| name == lab.name || name == room.name));
        if let Some(lab) = fitting.find(Session::is_running) {
            return Ok(Some(lab));
        }
    }
    Ok(None)
}

/// Finds a running lab, either standalone or in an exam.
pub(super) fn running(wanted: Option<&str>) -> Result<Session, Error> {
    match super::running(wanted) {
        Ok(session) => Ok(session),
        Err(error) => lab_of_an_exam(wanted)?.ok_or(error),
    }
}

pub fn run(args: &Shell) -> Result<u8, Error> {
    // A lab's name alone means its first node.
    let (wanted, wanted_node) = match &args.lab {
        Some(lab) => (Some(lab.as_str()), args.node.clone()),
        None => check::meant(args.node.as_deref(), None)?,
    };
    let session = running(wanted)?;
    let Some(fabric) = Fabric::attach(&session.fabric_dir())? else {
        let message = format!("the nodes of `{}` are not running", session.name);
        return Err(Error::Usage(message));
    };
    let node = match wanted_node {
        Some(node) => node,
        None => {
            let record = session.load()?;
            let lab = lab_format::load_with(&record.lab_dir, record.seed, &record.given)?;
            lab.home_node().to_owned()
        }
    };
    let nodes = fabric.nodes();
    if !nodes.contains(&node) {
        let message = format!(
            "there is no node `{node}`; choose from {}",
            nodes.join(", ")
        );
        return Err(Error::Usage(message));
    }
    let mut shell = if io::stdin().is_terminal() {
        fabric.shell(&node)?
    } else {
        fabric.command(&node, &Exec::new(["bash", "-s"]))?
    };
    let ended = shell.status().map_err(|source| Error::Io {
        what: "open a shell on",
        path: node.into(),
        source,
    })?;
    // If the shell was killed, its node or the whole lab was stopped.
    let code = ended.code().and_then(|code| u8::try_from(code).ok());
    if code.is_none_or(|code| code == KILLED) {
        let words = format!(
            "The node was switched off: the lab `{}` was exited, stopped or reset.",
            session.name
        );
        eprintln!("\n{}", Page::for_stderr().hang("", "", &words));
    }
    Ok(code.unwrap_or(status::FAILED))
}
