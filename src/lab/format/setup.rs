//! `[[setup]]`: its validation, and the files beside `lab.toml` that its steps use.

use serde_json::Value;

use crate::{
    diagnostic::Diagnostics,
    fault::validate_when,
    model::{Cluster, Lab, Setup},
    scripts, standard,
    table::Table,
    template::Templates,
};

impl Setup {
    pub(crate) fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        validate_when(table, &self.when);
        let actions = ["run", "apply", "copy"];
        if actions.iter().filter(|key| table.has(key)).count() != 1 {
            let label = "expected exactly one of `run`, `apply`, `copy`";
            table.error("", "lab::setup", "a setup step must do one thing", label);
        }
        if table.has("apply") {
            cluster.require_kubernetes(table, "apply");
        }
        match (table.has("copy"), table.has("to")) {
            (true, true) => table.require_absolute("to", &self.to),
            (true, false) => {
                let label = "expected `to`: a path on the node";
                table.error("copy", "lab::setup", "`copy` has no destination", label);
            }
            (false, true) => table.error("to", "lab::setup", "`to` is unused", "expected `copy`"),
            (false, false) => {}
        }
        if let Some(until) = &self.until {
            cluster.require_kubernetes(table, "until");
            until.validate(table);
        }
    }
}

/// Reads and renders the files of all steps, adds them to the lab's hash, and drops the steps that
/// aren't part of this run. `written` is `[[setup]]` before its templates were rendered.
pub(crate) fn load_files(lab: &mut Lab, root: &Table<'_>, written: &Value) {
    let mut templates = Templates::new(&lab.dir.join("lab.toml"), &lab.vars);
    let mut hashes = String::new();
    for (at, (setup, table)) in lab.setup.iter_mut().zip(root.children("setup")).enumerate() {
        let (key, file) = match (&setup.apply, &setup.copy) {
            (Some(file), _) => ("apply", file),
            (_, Some(file)) => ("copy", file),
            _ => continue,
        };
        // Otherwise the hash would depend on the seed.
        if written[at][key] != file.as_str() {
            let message = format!("`{key}` can't be a template");
            let label = "expected a fixed path; `when` chooses between steps";
            table.error(key, "lab::file", &message, label);
            continue;
        }
        let text = scripts::read(&table, key, "file", &lab.dir, file);
        hashes += &standard::sha256(text.as_bytes());
        let mut errors = Diagnostics::new(&lab.dir.join(file).to_string_lossy(), &text);
        let rendered = templates.render(&text, 0..text.len(), &mut errors);
        setup.contents = rendered.unwrap_or_default();
        table.include(errors);
    }
    if !hashes.is_empty() {
        lab.sha256 = standard::sha256(format!("{}{hashes}", lab.sha256).as_bytes());
    }
    lab.setup
        .retain(|setup| setup.when.eq_ignore_ascii_case("true"));
}
