//! Decides whether a session can be resumed or deleted. One whose state can't be read is neither: it
//! is moved aside, with all the learner's work.

use grade::{Baseline, runner::CERTIFICATE_FILES, suspend::Checkpoint};
use pki::certificate::Certificate;
use sandbox::SandboxSpec;

use crate::{
    Error,
    state::{
        self, Problem,
        exam::ExamState,
        session::{Record, Session},
    },
};

/// The state that a lab needs in order to resume. Read it again after any long wait, because another
/// process may have run the lab meanwhile.
pub struct SavedLab {
    /// The lab's values, and the learner's progress in it.
    pub record: Record,
    pub(super) spec: SandboxSpec,
    pub(super) baseline: Baseline,
}

/// The state of the lab in `session`; `None` unless it has finished starting. Changes nothing.
///
/// # Errors
/// A file that the lab needs in order to resume can't be read.
pub fn saved_lab(session: &Session) -> Result<Option<SavedLab>, state::Error> {
    let record = session.load_state::<Record>()?;
    let Some(record) = record.filter(|record| record.ready) else {
        return Ok(None);
    };
    let spec = state::load(&session.spec_path())?;
    let baseline = state::load(&session.baseline_path())?;
    // A lab can do without a checkpoint, as after a kill.
    if let Err(error) = state::load::<Checkpoint>(&session.checkpoint_path())
        && !error.is_lost()
    {
        return Err(error);
    }
    for name in CERTIFICATE_FILES {
        let path = session.grader_dir().join(name);
        let pem = state::read(&path)?;
        let parsed = match name.ends_with(".key") {
            true => pki::key::read(&String::from_utf8_lossy(&pem)).map(drop),
            false => Certificate::parse(&pem).map(drop),
        };
        parsed.map_err(|reason| Problem::Damaged(reason).at(&path))?;
    }
    Ok(Some(SavedLab {
        record,
        spec,
        baseline,
    }))
}

/// Like [`saved_lab`], for a caller that will resume the lab or else start it.
///
/// # Errors
/// [`Error::MovedAside`] if the session was damaged. After any other error it is unchanged.
pub fn lab_to_resume(session: &Session) -> Result<Option<SavedLab>, Error> {
    session.refuse_foreign()?;
    saved_lab(session).map_err(|cause| move_aside_if_lost(session, cause))
}

/// Like [`lab_to_resume`], for an exam. A damaged host costs only its own task, so it doesn't count.
///
/// # Errors
/// As for [`lab_to_resume`].
pub fn exam_to_resume(session: &Session) -> Result<Option<ExamState>, Error> {
    session.refuse_foreign()?;
    ExamState::load(session).map_err(|cause| move_aside_if_lost(session, cause))
}

/// Call this before deleting a session that this process hasn't run.
///
/// # Errors
/// [`Error::MovedAside`] if any of its state can't be read. Then nothing is left to delete.
pub fn before_deleting(session: &Session) -> Result<(), Error> {
    let own = match session.is_exam() {
        true => ExamState::load(session).map(drop),
        false => saved_lab(session).map(drop),
    };
    let hosts = session.labs()?;
    own.and_then(|()| hosts.iter().try_for_each(|host| saved_lab(host).map(drop)))
        .map_err(|cause| move_aside(session, cause))
}

fn move_aside_if_lost(session: &Session, cause: state::Error) -> Error {
    match cause.is_lost() {
        true => move_aside(session, cause),
        false => cause.into(),
    }
}

fn move_aside(session: &Session, cause: state::Error) -> Error {
    match session.move_aside() {
        Ok(to) => Error::MovedAside {
            cause,
            to: Box::new(to),
        },
        Err(error) => error.into(),
    }
}
