//! Loads labs and packs, using the lab format with this crate's probes.

use std::{collections::BTreeMap, path::Path, sync::LazyLock};

use lab_format::{Format, Lab, LoadError, Pack, pack};

use crate::probes;

/// The complete lab format.
pub static FORMAT: LazyLock<Format> = LazyLock::new(|| Format::new(probes::syntax()));

/// Loads the lab in `dir` and draws its variables from `seed`.
///
/// # Errors
/// The file can't be read, or has errors. All of them are returned.
pub fn load(dir: &Path, seed: u64) -> Result<Lab, LoadError> {
    load_with(dir, seed, &BTreeMap::new())
}

/// Like [`load`], but the variables in `given` are set instead of drawn.
///
/// # Errors
/// As for [`load`], or `given` names an unknown variable.
pub fn load_with(
    dir: &Path,
    seed: u64,
    given: &BTreeMap<String, String>,
) -> Result<Lab, LoadError> {
    FORMAT.load(dir, seed, given)
}

/// Like [`load_with`], but the variables that the lab's text depends on are drawn from `text_seed`.
/// So a learner can be given the text, while `seed` keeps the answers secret.
///
/// # Errors
/// As for [`load_with`].
pub fn load_assignment(
    dir: &Path,
    text_seed: u64,
    seed: u64,
    given: &BTreeMap<String, String>,
) -> Result<Lab, LoadError> {
    let Lab {
        mut vars,
        text_vars,
        ..
    } = load_with(dir, text_seed, given)?;
    vars.retain(|name, _| text_vars.contains(name) || given.contains_key(name));
    load_with(dir, seed, &vars)
}

/// Loads the exam pack in `file`.
///
/// # Errors
/// As for [`load`], or one of the pack's labs doesn't load.
pub fn load_pack(file: &Path) -> Result<Pack, LoadError> {
    pack::load(&FORMAT, file)
}
