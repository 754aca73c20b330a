//! A playground is a lab without tasks and without files. Its directory is virtual, and the values
//! that it is given are the keys of its `lab.toml`, such as `cluster.workers`.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use crate::Name;

/// The name of a playground that was given none.
pub const DEFAULT_NAME: &str = "playground";
const PARENT: &str = "playgrounds:";

/// The virtual directory of the playground `name`.
pub fn dir(name: &Name) -> PathBuf {
    Path::new(PARENT).join(name)
}

/// Whether `dir` is that of a playground.
pub fn is_playground(dir: &Path) -> bool {
    dir.parent() == Some(Path::new(PARENT))
}

/// The `lab.toml` of the playground in `dir`. The values of `keys` are TOML.
pub(crate) fn text(dir: &Path, keys: &BTreeMap<String, String>) -> String {
    let id = dir.file_name().unwrap_or_default();
    let mut text = format!("lab.id = {id:?}\nlab.title = \"Playground\"\ntask = []\n");
    text.extend(keys.iter().map(|(key, value)| format!("{key} = {value}\n")));
    text
}
