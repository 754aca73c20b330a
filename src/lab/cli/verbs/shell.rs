//! `shell`: opens another shell on a node of a running lab, or on an exam's `base`.

use std::io::{self, IsTerminal};

use engine::{Event, NodeChange, run::reboot, script::shell};
use sandbox::{NodeState, Sandbox};

use super::which::{resolve, running};
use crate::{
    args::Shell,
    error::{Error, status},
    events::print_event,
    interrupt,
    page::Page,
    streams::{self, Destination},
};

/// The exit status of a shell that was killed because its node stopped.
const KILLED: u8 = 137;

pub(crate) fn run(args: &Shell) -> Result<u8, Error> {
    // A lab's name alone means its first node.
    let (wanted, wanted_node) = match &args.lab {
        Some(lab) => (Some(lab.as_str()), args.node.clone()),
        None => resolve(args.node.as_deref(), None)?,
    };
    let session = running(wanted)?;
    if session.is_exam() {
        return super::exam::open_shell(&session, wanted_node.as_deref());
    }
    let Some(sandbox) = Sandbox::attach(&session.sandbox_dir())? else {
        let message = format!("the nodes of `{}` are not running", session.name);
        return Err(Error::Usage(message));
    };
    let node = match wanted_node {
        Some(node) => node,
        None => {
            let record = session.load()?;
            let lab = grade::load_with(&record.lab_dir, record.seed, &record.given)?;
            lab.home_node().to_owned()
        }
    };
    let nodes = sandbox.nodes();
    if !nodes.contains(&node) {
        let message = format!(
            "there is no node `{node}`; choose from {}",
            nodes.join(", ")
        );
        return Err(Error::Usage(message));
    }
    run_shell(&sandbox, &node, &session.name)
}

/// Runs the shell. At a terminal, opens a new one after each reboot.
fn run_shell(sandbox: &Sandbox, node: &str, lab: &str) -> Result<u8, Error> {
    let interactive = io::stdin().is_terminal();
    let ended = loop {
        let boots = reboot::boots(sandbox)?;
        let ended = if interactive {
            sandbox.shell(node)?.status()
        } else {
            let shell = sandbox.command(node, &shell::exec())?;
            streams::for_script(None, Destination::Both).and_then(|streams| streams.run(shell))
        };
        let ended = ended.map_err(Error::io("open a shell on", node))?;
        match reboot::follow(sandbox, &boots, node, &print_event) {
            Some(NodeState::Up) if interactive => {
                print_event(Event::Node(node.into(), NodeChange::Up))
            }
            Some(_) => return Ok(status::DONE),
            None => break ended,
        }
    };
    // If the shell was killed, its node or the whole lab was stopped.
    let code = ended.code().and_then(|code| u8::try_from(code).ok());
    if code.is_none_or(|code| code == KILLED) {
        if interactive {
            interrupt::restore_screen();
        }
        let message =
            format!("The node was switched off: the lab `{lab}` was exited, stopped or reset.");
        eprintln!("\n{}", Page::for_stderr().wrap_hanging("", "", &message));
    }
    Ok(code.unwrap_or(status::FAILED))
}
