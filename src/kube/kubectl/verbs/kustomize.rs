//! `kubectl kustomize`.

use crate::command::{Action, Command};
use crate::cx::{Cx, write_out};
use crate::error::{Error, Outcome, fail};
use go::pflag::{Flag, Kind};
use kustomize::Restriction;
use std::path::Path;

const NO_HELM: &str = "Not supported: render charts with 'helm template'.";
const NO_PLUGINS: &str = "Not supported: this kubectl runs no plug-ins.";

#[rustfmt::skip]
const REFUSED: &[Flag] = &[
    Flag::new("as-current-user", Kind::Bool, "false", NO_PLUGINS),
    Flag::new("enable-alpha-plugins", Kind::Bool, "false", NO_PLUGINS),
    Flag::new("enable-helm", Kind::Bool, "false", NO_HELM),
    Flag::new("env", Kind::Array, "", NO_PLUGINS).short('e'),
    Flag::new("helm-api-versions", Kind::Array, "", NO_HELM),
    Flag::new("helm-command", Kind::Text, "helm", NO_HELM),
    Flag::new("helm-debug", Kind::Bool, "false", NO_HELM),
    Flag::new("helm-kube-version", Kind::Text, "", NO_HELM),
    Flag::new("mount", Kind::Array, "", NO_PLUGINS),
    Flag::new("network", Kind::Bool, "false", NO_PLUGINS),
    Flag::new("network-name", Kind::Text, "bridge", NO_PLUGINS),
];

#[rustfmt::skip]
pub(crate) static KUSTOMIZE: Command = Command {
    path: "kustomize",
    about: "Build a kustomization target from a directory or URL",
    usage: "DIR [flags]",
    flags: &[REFUSED, &[
        Flag::new("load-restrictor", Kind::Text, "LoadRestrictionsRootOnly", "With LoadRestrictionsNone, a kustomization may read files outside its directory."),
        Flag::new("output", Kind::Text, "", "Write to this file, or one file per object if it is a directory.").short('o'),
    ]],
    action: Action::Local(run),
    ..Command::EMPTY
};

/// Runs `kubectl kustomize [DIR]`.
///
/// # Errors
/// The arguments or the kustomization are invalid, or the output can't be written.
fn run(cx: &Cx) -> Outcome {
    let target = match cx.args() {
        [] => ".",
        [target] => target,
        _ => return fail("specify one path to kustomization.yaml"),
    };
    if let Some(flag) = REFUSED.iter().find(|flag| cx.flags.is_given(flag.name)) {
        return fail(format!(
            "--{} is not supported: this kubectl runs no plug-ins and inflates no charts",
            flag.name
        ));
    }
    let restriction = match cx.text("load-restrictor") {
        "LoadRestrictionsRootOnly" | "" => Restriction::RootOnly,
        "LoadRestrictionsNone" => Restriction::None,
        other => {
            return fail(format!(
                "illegal flag value --load-restrictor {other}; legal values: [LoadRestrictionsRootOnly LoadRestrictionsNone]"
            ));
        }
    };
    let manifests = crate::kustomization::build(target, restriction)?;
    match Path::new(cx.text("output")) {
        path if path.as_os_str().is_empty() => write_out(&manifests),
        path if path.is_dir() => write_each(path, &manifests),
        path => write(path, &manifests),
    }
}

fn write(path: &Path, content: &str) -> Outcome {
    std::fs::write(path, content).map_err(|e| Error::Message(go::os::path_error("open", path, &e)))
}

/// Writes each object to a file that is named after it, and after its namespace if there are several.
fn write_each(directory: &Path, manifests: &str) -> Outcome {
    let objects = go::yaml::parse_documents(manifests)?;
    let namespaces = Vec::from_iter(objects.iter().map(kustomize::effective_namespace));
    let distinct = std::collections::BTreeSet::from_iter(namespaces.iter().flatten());
    for (object, namespace) in objects.iter().zip(&namespaces) {
        let parts = ["apiVersion", "kind", "metadata.name"];
        let mut parts = Vec::from(parts.map(|path| kube_api::object::text(object, path)));
        if let Some(namespace) = namespace.filter(|_| distinct.len() > 1) {
            parts.insert(0, namespace);
        }
        let name = parts.join("_").replace('/', "_").to_lowercase() + ".yaml";
        write(&directory.join(name), &go::yaml::to_string(object))?;
    }
    Ok(())
}
