//! The terminals of a run.

use std::{
    process::Command,
    sync::{Arc, atomic::Ordering},
    thread,
};

use engine::{Error, Event, NodeChange, exam, run::reboot};
use sandbox::{Boot, NodeState, Sandbox};

use super::{Run, Runs};
use crate::{
    protocol::{Kind, RunId, Size, TerminalInfo},
    terminal::{Reopen, Terminal},
};

const MAX_TERMINALS: usize = 16;

impl Runs {
    /// Opens a shell on `node`, or on the run's first.
    pub(crate) fn open_terminal(
        &self,
        id: &RunId,
        node: Option<String>,
        size: Size,
    ) -> Result<TerminalInfo, Error> {
        let run = self.get(id.kind, &id.name);
        if run.nodes().is_empty() {
            run.refresh();
        }
        let nodes = run.nodes();
        let stopped = || Error::Usage(format!("`{}` is not running", id.name));
        let first = nodes.first().ok_or_else(stopped)?;
        let node = node.unwrap_or_else(|| first.clone());
        if !nodes.contains(&node) {
            let message = format!(
                "there is no node `{node}`; choose from {}",
                nodes.join(", ")
            );
            return Err(Error::Usage(message));
        }
        let (shell, reopen): (Command, Reopen) = match id.kind {
            Kind::Exam => (exam::shell(&run.session)?, Box::new(|_| None)),
            Kind::Lab => {
                let mut shells = NodeShells {
                    sandbox: Sandbox::attach(&run.session.sandbox_dir())?.ok_or_else(stopped)?,
                    stays_on: node == *first,
                    node: node.clone(),
                    boots: Vec::new(),
                };
                (shells.open()?, Box::new(move |say| shells.reopen(say)))
            }
        };
        let id = self.terminals_so_far.fetch_add(1, Ordering::SeqCst) + 1;
        run.add_terminal(TerminalInfo { id, node }, size, shell, reopen)
    }

    /// The open terminal with this id.
    pub(crate) fn terminal(&self, id: u64) -> Option<Arc<Terminal>> {
        let runs = self.list().into_iter();
        let mut terminals = runs.flat_map(|run| run.known.lock().terminals.clone());
        terminals.find(|terminal| terminal.info.id == id)
    }
}

impl Run {
    fn add_terminal(
        self: &Arc<Self>,
        info: TerminalInfo,
        size: Size,
        shell: Command,
        reopen: Reopen,
    ) -> Result<TerminalInfo, Error> {
        let run = self.clone();
        let on_end = move || run.update(|known| known.terminals.retain(|one| !one.is_closed()));
        self.update(|known| {
            if known.terminals.len() >= MAX_TERMINALS {
                let message = format!("{MAX_TERMINALS} terminals are open; close one first");
                return Err(Error::Usage(message));
            }
            let opened = Terminal::open(info.clone(), size, shell, reopen, on_end);
            let failed = Error::io("open a shell on", &info.node);
            known.terminals.push(opened.map_err(failed)?);
            Ok(info)
        })
    }

    pub(super) fn close_terminals(&self) {
        let terminals = self.update(|known| std::mem::take(&mut known.terminals));
        thread::scope(|scope| {
            for terminal in &terminals {
                scope.spawn(|| terminal.close());
            }
        });
    }
}

/// The shells of one terminal on a lab's node: a new one follows each reboot.
struct NodeShells {
    sandbox: Sandbox,
    node: String,
    /// Whether it is switched on again, because the student can't work without it.
    stays_on: bool,
    /// From before the current shell started.
    boots: Vec<Boot>,
}

impl NodeShells {
    fn open(&mut self) -> Result<Command, Error> {
        if self.stays_on && self.sandbox.node_state(&self.node)? == NodeState::Down {
            self.sandbox.reboot(&self.node)?;
        }
        self.boots = reboot::boots(&self.sandbox)?;
        Ok(self.sandbox.shell(&self.node)?)
    }

    fn reopen(&mut self, say: &(dyn Fn(&str) + Sync)) -> Option<Command> {
        let on_event = |event| match event {
            Event::Node(node, NodeChange::ShuttingDown) => {
                say(&format!("{node} is shutting down."))
            }
            Event::Node(node, NodeChange::SwitchedOff) => say(&format!("{node} is switched off.")),
            _ => {}
        };
        reboot::follow(&self.sandbox, &self.boots, &self.node, &on_event)?;
        let shell = self.open().ok()?;
        say(&format!("{} is up again.", self.node));
        Some(shell)
    }
}
