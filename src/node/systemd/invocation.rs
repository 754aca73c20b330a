//! The command line and the environment that a unit's files give its main process.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::{collections::BTreeMap, fs, path::Path};

use serde::{Deserialize, Serialize};

use crate::{syntax, unit::Unit};

/// How a service's main process is started.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Invocation {
    pub(crate) argv: Vec<String>,
    pub(crate) environment: BTreeMap<String, String>,
    /// The path of its configuration file, and a hash of the lines that aren't comments.
    pub(crate) configuration: Option<(String, u64)>,
}

impl Invocation {
    /// Reads those of the unit's environment files that `counts` accepts.
    pub(crate) fn of(unit: &Unit, counts: fn(&Path) -> bool) -> Self {
        let mut environment = BTreeMap::from_iter(unit.environment.clone());
        for (path, _) in &unit.environment_files {
            if counts(path)
                && let Some(text) = read_text(path)
            {
                environment.extend(syntax::parse_environment_file(&text));
            }
        }
        let words = unit.start.first().map_or(&[][..], |one| &one.words);
        let argv = syntax::replace_variables(words, &Vec::from_iter(environment.clone()));
        Self {
            configuration: configuration(&argv),
            argv,
            environment,
        }
    }
}

/// Reads a small regular file. A FIFO would block init, and a huge file would exhaust its memory.
pub(crate) fn read_text(path: &Path) -> Option<String> {
    let found = fs::metadata(path).ok()?;
    (found.is_file() && found.len() <= 1 << 20).then(|| fs::read_to_string(path).ok())?
}

fn configuration(argv: &[String]) -> Option<(String, u64)> {
    let words = Vec::from_iter(argv.iter().map(String::as_str));
    let path = go::flag::lookup(&words, "config").or(go::flag::lookup(&words, "config-file"));
    let is_containerd = words.first()?.ends_with("containerd");
    let path = path.or(is_containerd.then_some("/etc/containerd/config.toml"))?;
    let text = read_text(Path::new(path))?;
    let mut hasher = DefaultHasher::new();
    let is_setting = |line: &&str| line.trim().starts_with(|first| first != '#');
    Vec::from_iter(text.lines().filter(is_setting)).hash(&mut hasher);
    Some((path.into(), hasher.finish()))
}
