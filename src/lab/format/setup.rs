//! `[[setup]]`: its validation, and the files beside `lab.toml` that its steps and verifiers use.

use std::path::Path;

use serde_json::Value;

use crate::{
    diagnostic::Diagnostics,
    fault::validate_when,
    kube_names::require_namespace,
    model::{Cluster, Lab, Setup},
    scripts, standard,
    table::Table,
    template::Templates,
};

/// The key of the probe that names a script file. Its text is added to its keys as `contents`.
pub const VERIFIER: &str = "verifier";

impl Setup {
    pub(crate) fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        validate_when(table, &self.when);
        let actions = ["run", "apply", "copy"];
        if !actions.iter().any(|key| table.has(key)) || table.has("apply") && table.has("copy") {
            let label = "expected one of `run`, `apply`, `copy`; only `run` can follow another";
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
            (false, _) => {}
        }
        for (action, keys) in [
            ("copy", ["to", "verbatim"]),
            ("apply", ["namespace", "wait"]),
        ] {
            for key in keys
                .into_iter()
                .filter(|key| table.has(key) && !table.has(action))
            {
                let (message, label) =
                    (format!("`{key}` is unused"), format!("expected `{action}`"));
                table.error(key, "lab::setup", &message, &label);
            }
        }
        if table.has("namespace") {
            require_namespace(table, &self.namespace);
        }
        if let Some(until) = &self.until {
            cluster.require_kubernetes(table, "until");
            until.validate(table);
        }
    }
}

/// Validates the keys that change the cluster before the first step.
pub(crate) fn validate_preparation(lab: &Lab, root: &Table<'_>) {
    for (name, key) in [("lab", "namespace"), ("cluster", "control_plane_taint")] {
        let table = root.child(name);
        if table.has(key) && !lab.cluster.is_initialized() {
            let message = format!("`{key}` needs a Kubernetes cluster");
            table.error(
                key,
                "lab::cluster",
                &message,
                "expected a control plane that has joined",
            );
        }
    }
    if let Some(namespace) = &lab.namespace {
        require_namespace(&root.child("lab"), namespace);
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
        let templates = (!setup.verbatim).then_some(&mut templates);
        let (contents, hash) = read_file(&table, key, &lab.dir, file, templates);
        setup.contents = contents;
        hashes += &hash;
    }
    add_hashes(lab, &hashes);
    lab.setup
        .retain(|setup| setup.when.eq_ignore_ascii_case("true"));
}

/// The contents of `file`, which is the value of `key`, and the hash of its source. Without
/// `templates`, it is taken verbatim.
pub(crate) fn read_file(
    table: &Table<'_>,
    key: &str,
    dir: &Path,
    file: &str,
    templates: Option<&mut Templates>,
) -> (Vec<u8>, String) {
    let Some(templates) = templates else {
        let contents = scripts::read_verbatim(table, key, dir, file);
        let hash = standard::sha256(&contents);
        return (contents, hash);
    };
    let text = scripts::read(table, key, "file", dir, file);
    let mut errors = Diagnostics::new(&dir.join(file).to_string_lossy(), &text);
    let rendered = templates.render(&text, 0..text.len(), &mut errors);
    table.include(errors);
    let hash = standard::sha256(text.as_bytes());
    (rendered.unwrap_or_default().into(), hash)
}

/// Makes the lab's hash depend on those of files, if there are any.
pub(crate) fn add_hashes(lab: &mut Lab, hashes: &str) {
    if !hashes.is_empty() {
        lab.sha256 = standard::sha256(format!("{}{hashes}", lab.sha256).as_bytes());
    }
}

/// Reads the scripts of all `verifier` checks, and adds them to the lab's hash. `written` is
/// `[[task]]` before its templates were rendered.
pub(crate) fn load_verifiers(lab: &mut Lab, root: &Table<'_>, written: &Value) {
    // Each check keeps a copy, so many checks could otherwise multiply one file.
    const MAX_TOTAL_BYTES: usize = 16 << 20;
    let mut total_bytes = 0;
    for (at, (task, table)) in lab.tasks.iter_mut().zip(root.children("task")).enumerate() {
        let checks = task.checks.iter_mut().zip(table.children("check"));
        for (number, (check, table)) in checks.enumerate() {
            let file = check.probe[VERIFIER][VERIFIER].as_str();
            let Some(file) = file.filter(|_| table.is_valid(VERIFIER)) else {
                continue;
            };
            let error = |message, label| table.error(VERIFIER, "lab::script", message, label);
            if written[at]["check"][number][VERIFIER] != file {
                error("`verifier` can't be a template", "expected a fixed path");
                continue;
            }
            let text = scripts::read(&table, VERIFIER, "script", &lab.dir, file);
            total_bytes += text.len();
            if total_bytes > MAX_TOTAL_BYTES {
                return error(
                    "the verifiers are too long",
                    "expected at most 16 MiB in all",
                );
            }
            lab.sha256 = standard::sha256(format!("{}{text}", lab.sha256).as_bytes());
            check.probe[VERIFIER]["contents"] = text.into();
        }
    }
}
