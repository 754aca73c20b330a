//! The command line and the environment that a unit's files give its main process.

use std::{collections::BTreeMap, fs, path::Path};

use serde::{Deserialize, Serialize};

use crate::{syntax, unit::Unit};

/// How a service's main process is started.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Invocation {
    pub(crate) argv: Vec<String>,
    pub(crate) environment: BTreeMap<String, String>,
}

impl Invocation {
    /// Reads those of the unit's environment files that `counts` accepts.
    pub(crate) fn of(unit: &Unit, counts: fn(&Path) -> bool) -> Self {
        let mut environment = BTreeMap::from_iter(unit.environment.clone());
        for (path, _) in &unit.environment_files {
            // A FIFO would block init.
            if counts(path) && path.is_file() {
                let text = fs::read_to_string(path).unwrap_or_default();
                environment.extend(syntax::parse_environment_file(&text));
            }
        }
        let words = unit.start.first().map_or(&[][..], |one| &one.words);
        let argv = syntax::replace_variables(words, &Vec::from_iter(environment.clone()));
        Self { argv, environment }
    }
}
