//! `[[solution]]` and `[[wrong]]`: the scripts that `verify` tests a lab with.

use std::{
    collections::BTreeMap,
    path::{Component, Path},
};

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::{
    diagnostic::Diagnostics,
    model::{self, Lab, Script},
    precheck::control_character,
    standard,
    table::Table,
};

/// A script that must get full marks.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct Solution {
    /// The path of a bash script, relative to the lab's directory.
    script: String,
    /// A one-line title. Defaults to the path.
    title: Option<String>,
    /// Variables that `verify` sets for this script instead of drawing them.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, String>")]
    with: Map<String, Value>,
}

/// A wrong turn: a script that must lose exactly the given tasks.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct WrongTurn {
    /// The path of a bash script, relative to the lab's directory. With `changes`, this is
    /// usually a solution.
    script: String,
    /// A one-line title. Defaults to the path.
    title: Option<String>,
    /// Variables that `verify` sets for this script instead of drawing them.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, String>")]
    with: Map<String, Value>,
    /// Replacements to make in the script, in order.
    #[serde(default)]
    changes: Vec<Change>,
    /// The ids of the tasks that the wrong turn must lose.
    #[schemars(length(min = 1), extend("x-rule" = "lab::wrong-turn"))]
    loses: Vec<String>,
    /// Text that the report must contain.
    #[serde(default)]
    says: String,
}

/// A replacement in the script of a wrong turn.
#[derive(Deserialize, JsonSchema)]
#[schemars(extend("x-example" = r#"{ text = "…", becomes = "…" }"#))]
struct Change {
    /// Text in the script. Every occurrence is replaced.
    text: String,
    /// The replacement. By default the text is removed.
    #[serde(default)]
    becomes: String,
}

impl Solution {
    /// Reads the script and validates the variables.
    pub(crate) fn load(self, table: &Table<'_>, lab: &Lab) -> Script {
        let mut given = BTreeMap::new();
        for (name, value) in self.with {
            let message = match value {
                _ if !lab.vars.contains_key(&name) => format!("the lab has no variable `{name}`"),
                Value::String(value) => {
                    given.insert(name, value);
                    continue;
                }
                _ => format!("the value of `{name}` is not a string"),
            };
            let label = "expected a name from [vars] with a string value";
            table
                .child("with")
                .error(&name, "lab::variable", &message, label);
        }
        Script {
            title: self.title.unwrap_or_else(|| self.script.clone()),
            text: read(table, "script", "script", &lab.dir, &self.script),
            file: self.script,
            changed: false,
            given,
        }
    }
}

impl WrongTurn {
    /// Reads the script, applies the changes and validates the task ids.
    pub(crate) fn load(self, table: &Table<'_>, lab: &Lab) -> model::WrongTurn {
        let original = Solution {
            script: self.script,
            title: self.title,
            with: self.with,
        };
        let mut script = original.load(table, lab);
        for (Change { text, becomes }, table) in self.changes.iter().zip(table.children("changes"))
        {
            script.changed = true;
            let growth = script.text.matches(text).count() * becomes.len();
            if (script.text.len() + growth) as u64 > standard::MAX_FILE_BYTES {
                let message = format!("this change makes `{}` too long", script.file);
                let label = format!("expected at most {} KiB", standard::MAX_FILE_BYTES >> 10);
                table.error("becomes", "lab::change", &message, &label);
            } else if !text.is_empty() && script.text.contains(text) {
                script.text = script.text.replace(text, becomes);
            } else if !script.text.is_empty() {
                let message = format!("the script `{}` does not contain `{text}`", script.file);
                table.error(
                    "text",
                    "lab::change",
                    &message,
                    "expected text from the script",
                );
            }
        }
        let known: Vec<&str> = lab.tasks.iter().map(|task| task.id.as_str()).collect();
        for id in self.loses.iter().filter(|id| !known.contains(&id.as_str())) {
            let message = format!("the lab has no task `{id}`");
            let label = match known.is_empty() {
                true => "the lab has no tasks".to_owned(),
                false => format!("expected one of {}", known.join(", ")),
            };
            table.error("loses", "lab::unknown-task", &message, &label);
        }
        model::WrongTurn {
            script,
            line: table.line(),
            loses: self.loses,
            says: self.says,
        }
    }
}

/// The ids in a comment `# task: ID, ID`, given the text after `#`; `None` for other comments.
pub fn task_marker(comment: &str) -> Option<Vec<&str>> {
    let ids = comment.trim().strip_prefix("task:")?;
    Some(ids.split(',').map(str::trim).collect())
}

/// Reports the ids in a solution's `# task:` comments that aren't those of tasks.
pub(crate) fn validate_markers(solution: &Script, table: &Table<'_>, lab: &Lab) {
    let known: Vec<&str> = lab.tasks.iter().map(|task| task.id.as_str()).collect();
    let file = lab.dir.join(&solution.file);
    let mut errors = Diagnostics::new(&file.to_string_lossy(), &solution.text);
    let mut start = 0;
    for line in solution.text.split_inclusive('\n') {
        let comment = line.trim_start().strip_prefix('#');
        let ids = comment.and_then(|comment| task_marker(comment.trim_start_matches('#')));
        if let Some(id) = ids.into_iter().flatten().find(|id| !known.contains(id)) {
            let span = start..start + line.trim_end().len();
            let message = format!("the lab has no task `{id}`");
            let label = format!("expected one of {}", known.join(", "));
            errors.add("lab::unknown-task", span, message, label);
        }
        start += line.len();
    }
    table.include(errors);
}

/// The text of `file`, the value of `key`. `noun` says what it is. Empty after an error.
pub(crate) fn read(table: &Table<'_>, key: &str, noun: &str, dir: &Path, file: &str) -> String {
    read_with(table, key, noun, file, || {
        let text = standard::read(dir, &dir.join(file)).map_err(|error| error.to_string())?;
        match control_character(&text) {
            None => Ok(text),
            Some(found) => Err(format!(
                "it has the control character U+{:04X}",
                found as u32
            )),
        }
    })
}

/// Like [`read`], for any bytes.
pub(crate) fn read_verbatim(table: &Table<'_>, key: &str, dir: &Path, file: &str) -> Vec<u8> {
    read_with(table, key, "file", file, || {
        standard::read_bytes(dir, &dir.join(file), standard::MAX_VERBATIM_BYTES)
            .map_err(|error| error.to_string())
    })
}

/// Calls `read` if `file` is a path inside the lab, and reports its error.
pub(crate) fn read_with<T: Default>(
    table: &Table<'_>,
    key: &str,
    noun: &str,
    file: &str,
    read: impl FnOnce() -> Result<T, String>,
) -> T {
    let code = format!("lab::{noun}");
    let mut parts = Path::new(file).components();
    if !parts.all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
        let message = format!("the {noun} `{file}` is outside the lab");
        let label = "expected a path inside the lab's directory";
        table.error(key, &code, &message, label);
        return T::default();
    }
    table.add_file(file);
    read().unwrap_or_else(|reason| {
        let message = format!("could not read the {noun} `{file}`");
        table.error(key, &code, &message, &reason);
        T::default()
    })
}
