//! What a front end asks for when it starts a lab.

use std::{collections::BTreeMap, path::PathBuf};

use lab_format::{Lab, playground::is_playground, standard};
use serde::{Deserialize, Serialize};

use super::recovery::{self, SavedLab};
use crate::{
    Error, OnEvent, RunningLab,
    state::session::{BinaryOverrides, Session, seed_or_random},
};

/// The seed of an assignment's text in a class without practice codes.
pub(crate) const COMMON_TEXT_SEED: u64 = 0;

/// Which lab to start, and with which values. The seed and the values give the answers away, so they
/// must never reach a command line or a node.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct LabRequest {
    /// The lab's directory, as an absolute path.
    pub dir: PathBuf,
    /// The seed from which variables are drawn; `None` for a random one.
    pub seed: Option<u64>,
    /// Makes the lab an assignment: the variables in its text are drawn from this seed instead, as
    /// `grade` draws them. A lab that is not built in is also an assignment if it has neither seed.
    pub text_seed: Option<u64>,
    /// The variables that are set instead of drawn.
    pub given: BTreeMap<String, String>,
    /// The ids of the tasks to include; empty for all.
    pub tasks: Vec<String>,
    /// Programs of the host that replace the built-in ones.
    pub overrides: BinaryOverrides,
    /// Whether the learner has seen the solution for these values, as in an exam's report.
    pub is_helped: bool,
    /// The home directory of a template, of which a copy is booted instead of running the setup.
    pub template_home: Option<PathBuf>,
}

impl LabRequest {
    /// The request that gives the values and the tasks of `lab` again.
    pub fn same_as(lab: &Lab, overrides: &BinaryOverrides) -> Self {
        Self {
            dir: lab.dir.clone(),
            seed: Some(lab.seed),
            given: lab.given.clone(),
            tasks: lab.tasks.iter().map(|task| task.id.clone()).collect(),
            overrides: overrides.clone(),
            ..Self::default()
        }
    }

    /// Reads the lab and chooses its values.
    ///
    /// # Errors
    /// The lab is missing or invalid, or `given` names an unknown variable.
    pub fn load(&self) -> Result<Lab, Error> {
        let seed = seed_or_random(self.seed)?;
        let is_assignment =
            self.seed.is_none() && !standard::is_builtin(&self.dir) && !is_playground(&self.dir);
        let mut lab = match self.text_seed.or(is_assignment.then_some(COMMON_TEXT_SEED)) {
            Some(text_seed) => grade::load_assignment(&self.dir, text_seed, seed, &self.given)?,
            None => grade::load_with(&self.dir, seed, &self.given)?,
        };
        lab.tasks
            .retain(|task| self.tasks.is_empty() || self.tasks.contains(&task.id));
        Ok(lab)
    }

    /// Plans to resume `saved`, or else to begin a run that replaces whatever is in `session`.
    ///
    /// # Errors
    /// As for [`Self::load`], or [`Error::MovedAside`] if the run to replace can't be read. A second
    /// call then finds the session empty.
    pub fn plan(&self, session: &Session, saved: Option<SavedLab>) -> Result<Plan, Error> {
        let origin = match saved {
            Some(saved) => Origin::Saved(saved.into()),
            None => {
                let lab = self.load()?;
                recovery::before_deleting(session)?;
                Origin::New(lab.into())
            }
        };
        Ok(Plan {
            request: self.clone(),
            session: session.clone(),
            origin,
        })
    }
}

/// A request whose files have been read. Nothing has been deleted or booted yet.
pub struct Plan {
    request: LabRequest,
    session: Session,
    origin: Origin,
}

enum Origin {
    New(Box<Lab>),
    Saved(Box<SavedLab>),
}

impl Plan {
    /// The lab that will begin; `None` if a saved run will be resumed.
    pub fn new_lab(&self) -> Option<&Lab> {
        match &self.origin {
            Origin::New(lab) => Some(lab),
            Origin::Saved(_) => None,
        }
    }

    /// Boots the lab. Its nodes end with the calling thread.
    ///
    /// # Errors
    /// This machine can't run the lab, or a step failed. Nothing is left running.
    pub fn start(self, on_event: OnEvent<'_>) -> Result<RunningLab, Error> {
        let (request, session) = (self.request, self.session);
        let running_lab = match self.origin {
            Origin::Saved(saved) => RunningLab::resume(session, *saved, on_event)?,
            Origin::New(lab) => {
                let template = request
                    .template_home
                    .map(|home| Session::at(&home, &session.name));
                RunningLab::prepare(
                    template.as_ref(),
                    *lab,
                    session,
                    request.overrides,
                    on_event,
                )?
            }
        };
        if request.is_helped {
            running_lab.mark_helped()?;
        }
        Ok(running_lab)
    }
}
