//! A task's host: its lab, which boots at first use and then keeps running.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lab_format::Lab;
use sandbox::NodeState;

use super::base::{self, Membership};
use crate::{
    Error, RunningLab,
    course::view::LabView,
    run::recovery,
    state::session::{self, BinaryOverrides, Session},
};

/// The name of the host of the task with this zero-based index. It says nothing about the lab.
pub fn host_name(index: usize) -> String {
    format!("host{:02}", index + 1)
}

pub(super) struct Host {
    /// Its place among the exam's tasks, from 0.
    pub index: usize,
    pub lab: Lab,
    pub session: Session,
    overrides: BinaryOverrides,
    running: Mutex<Option<Arc<RunningLab>>>,
}

impl Host {
    pub(crate) fn new(
        index: usize,
        lab: Lab,
        exam: &Session,
        overrides: &BinaryOverrides,
    ) -> Result<Self, Error> {
        Ok(Self {
            index,
            lab,
            session: exam.lab(&host_name(index).parse()?),
            overrides: overrides.clone(),
            running: Mutex::new(None),
        })
    }

    pub(crate) fn name(&self) -> &str {
        &self.session.name
    }

    /// The lab's introduction and its tasks, without their titles and ids.
    pub(crate) fn text(&self) -> String {
        let view = LabView::new(&self.lab);
        let mut parts = vec![view.intro.trim().to_owned()];
        for task in &view.tasks {
            if task.node != self.lab.home_node() && !task.spans_nodes {
                parts.push(format!("On `{}`:", task.node));
            }
            parts.push(task.text.trim().to_owned());
        }
        parts.retain(|part| !part.is_empty());
        parts.join("\n\n")
    }

    /// The links of all its tasks, each once.
    pub(crate) fn docs(&self) -> Vec<String> {
        let mut docs: Vec<String> = Vec::new();
        for url in self.lab.tasks.iter().flat_map(|task| &task.docs) {
            if !docs.contains(url) {
                docs.push(url.clone());
            }
        }
        docs
    }

    /// The lab, if it is running. Hold the lock while its nodes boot, so that others wait.
    pub(crate) fn lock(&self) -> MutexGuard<'_, Option<Arc<RunningLab>>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts the lab, or resumes it if it was started before a break.
    pub(crate) fn boot(&self) -> Result<RunningLab, Error> {
        let (session, overrides) = (self.session.clone(), self.overrides.clone());
        let prepare = || RunningLab::prepare(None, self.lab.clone(), session, overrides, &|_| ());
        self.resume()?.map_or_else(prepare, Ok)
    }

    /// Resumes the lab; `None` if it has no saved run.
    pub(crate) fn resume(&self) -> Result<Option<RunningLab>, Error> {
        let Some(mut saved) = recovery::lab_to_resume(&self.session)? else {
            return Ok(None);
        };
        // The home directory may have moved, and an earlier kubedrill named the original lab.
        if saved.record.lab_dir != self.lab.dir {
            saved.record.lab_dir.clone_from(&self.lab.dir);
            self.session.save(&saved.record)?;
        }
        RunningLab::resume(self.session.clone(), saved, &|_| ()).map(Some)
    }

    /// Lets the candidate log in on the nodes of the running `lab`.
    pub(crate) fn add_accounts(&self, lab: &RunningLab, has_users: bool) -> Result<(), Error> {
        let mut key = [0; 16];
        getrandom::fill(&mut key).map_err(|error| session::Error::Random(error.to_string()))?;
        let membership = Membership {
            host: self.name(),
            key: &format!("{:032x}", u128::from_be_bytes(key)),
        };
        for node in lab.sandbox.nodes() {
            if lab.sandbox.node_state(&node)? == NodeState::Up {
                base::add_account(&lab.sandbox, &node, Some(&membership), has_users)?;
            }
        }
        Ok(())
    }
}
