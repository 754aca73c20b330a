//! An exam's own copies of its labs, so that it outlasts an upgrade and edits of its pack.

use std::{fs, io, path::Path};

use lab_format::{
    Lab, Pack,
    pack::{Item, Overrides},
    standard,
};

use super::{ExamState, host_name};
use crate::{
    Error,
    state::{private, session::Session},
};

/// Loads the lab of `item` from `dir`, with only the tasks that count.
pub(super) fn load(item: &Item, dir: &Path, seed: u64, given: &Overrides) -> Result<Lab, Error> {
    let given = given.get(&item.lab).cloned().unwrap_or_default();
    let mut lab = grade::load_with(dir, seed, &given)?;
    lab.tasks.retain(|task| item.tasks.contains(&task.id));
    Ok(lab)
}

/// Copies the files of `lab` into the exam's session, and returns it with that directory.
pub(super) fn copy(lab: Lab, session: &Session) -> Result<Lab, Error> {
    let dir = session.lab_copies_dir().join(&lab.id);
    for file in lab.files.iter().map(String::as_str).chain(["lab.toml"]) {
        let (from, to) = (lab.dir.join(file), dir.join(file));
        let copy = || -> io::Result<()> {
            let bytes = standard::read_bytes(&lab.dir, &from, standard::MAX_IMAGES_BYTES)?;
            private::create_dirs(&to.with_file_name(""))?;
            // Never write through a link.
            let _ = fs::remove_file(&to);
            fs::write(&to, bytes)
        };
        copy().map_err(Error::io("copy", &from))?;
    }
    Ok(Lab { dir, ..lab })
}

/// Loads the copy of the lab of `item`. If that is missing or damaged, copies the original again.
pub(super) fn load_copy(item: &Item, session: &Session, state: &ExamState) -> Result<Lab, Error> {
    let load_unchanged = |dir: &Path| {
        let lab = load(item, dir, state.seed, &state.given);
        lab.ok().filter(|lab| lab.sha256 == item.sha256)
    };
    let dir = session.lab_copies_dir().join(&item.lab);
    if let Some(lab) = load_unchanged(&dir) {
        return Ok(lab);
    }
    let original = load_unchanged(&item.dir).ok_or_else(|| {
        Error::Failed(format!(
            "the exam's copy of a lab in {} is damaged, and the original ({}) has changed: restore \
             one of them, or start over with --again",
            dir.display(),
            standard::source(&item.dir)
        ))
    })?;
    copy(original, session)
}

/// Draws the pack again, for an exam that an earlier kubedrill saved without its labs. They may have
/// changed since, which their grades will say, but each host must still get the same one.
pub(super) fn draw_again(session: &Session, state: &ExamState) -> Result<Pack, Error> {
    let pack = grade::load_pack(&state.pack_file(&session.name))?;
    let pack = pack.drawn_with(state.seed, &state.replacements);
    let mut is_same = pack.items.len() == state.tasks.len();
    for (index, item) in pack.items.iter().enumerate() {
        let record = session.lab(&host_name(index).parse()?).load().ok();
        is_same &= record.is_none_or(|record| {
            record.lab == item.lab && record.tasks.iter().all(|id| item.tasks.contains(id))
        });
    }
    is_same.then_some(pack).ok_or_else(|| {
        Error::Usage(format!(
            "the exam `{}` had other tasks when you started it ({}): restore that version of it, or \
             start over with --again",
            session.name, state.provenance
        ))
    })
}
