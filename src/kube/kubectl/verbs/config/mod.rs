//! `kubectl config`. The read-only commands are here, and the editing commands in the submodules.
//!
//! Reference: `kubectl/pkg/cmd/config` of Kubernetes 1.37.

mod edit;
mod entries;
mod property;

use crate::command::{Action, Command};
use crate::cx::{Cx, write_line, write_out};
use crate::error::{Error, Outcome, fail};
use crate::files::{self, Kubeconfig};
use crate::flags::{self, usage_error};
use crate::print::Format;
use crate::print::tabwriter::LIST;
use go::pflag::{Flag, Kind};
use kube_api::kubeconfig::{self, Section};
use kube_api::object::{list, text};
use serde_json::{Map, Value};

#[rustfmt::skip]
pub(crate) static CONFIG: Command = Command {
    path: "config",
    about: "Modify kubeconfig files",
    children: &[
        &CURRENT_CONTEXT,
        &edit::DELETE_CLUSTER,
        &edit::DELETE_CONTEXT,
        &edit::DELETE_USER,
        &GET_CLUSTERS,
        &GET_CONTEXTS,
        &GET_USERS,
        &edit::RENAME_CONTEXT,
        &property::SET,
        &entries::SET_CLUSTER,
        &entries::SET_CONTEXT,
        &entries::SET_CREDENTIALS,
        &property::UNSET,
        &edit::USE_CONTEXT,
        &VIEW,
    ],
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static CURRENT_CONTEXT: Command = Command {
    path: "config current-context",
    about: "Display the current-context",
    action: Action::Local(|cx| current_context(&load(cx)?)),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static GET_CLUSTERS: Command = Command {
    path: "config get-clusters",
    about: "Display clusters defined in the kubeconfig",
    action: Action::Local(|cx| names(&load(cx)?, Section::Clusters, "NAME")),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static GET_CONTEXTS: Command = Command {
    path: "config get-contexts",
    about: "Describe one or many contexts",
    usage: "[(-o|--output=)name)]",
    flags: &[&[
        flags::NO_HEADERS,
        Flag::new("output", Kind::Text, "", "Use 'name' to print only the names.").short('o'),
    ]],
    action: Action::Local(|cx| get_contexts(cx, &load(cx)?)),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static GET_USERS: Command = Command {
    path: "config get-users",
    about: "Display users defined in the kubeconfig",
    action: Action::Local(|cx| names(&load(cx)?, Section::Users, "NAME")),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static VIEW: Command = Command {
    path: "config view",
    about: "Display merged kubeconfig settings or a specified kubeconfig file",
    usage: "[flags]",
    flags: &[flags::PRINTING, &[
        Flag::new("flatten", Kind::Bool, "false", "Inline the referenced files, so that the output is self-contained."),
        Flag::new("merge", Kind::Bool, "true", "Merge all kubeconfig files."),
        Flag::new("minify", Kind::Bool, "false", "Show only the entries that the current context uses."),
        Flag::new("raw", Kind::Bool, "false", "Show keys and certificates instead of redacting them."),
    ]],
    action: Action::Local(|cx| view(cx, &load(cx)?)),
    ..Command::EMPTY
};

/// Loads the kubeconfig. A file that doesn't exist yet counts as empty.
fn load(cx: &Cx) -> Outcome<Kubeconfig> {
    files::load_kubeconfig(&cx.flags, true)
}

/// The help of the running subcommand, which some print after a usage error.
fn help(cx: &Cx) -> String {
    let command = CONFIG
        .children
        .iter()
        .find(|child| child.path == cx.command);
    crate::command::help::for_command(command.unwrap_or(&&CONFIG))
}

fn current_context(config: &Kubeconfig) -> Outcome {
    match current(config) {
        "" => fail("current-context is not set"),
        name => write_line(name),
    }
}

fn current(config: &Kubeconfig) -> &str {
    text(&config.merged, "current-context")
}

fn view(cx: &Cx, config: &Kubeconfig) -> Outcome {
    if !cx.args().is_empty() {
        return usage_error(
            "config view",
            format!("unexpected arguments: [{}]", cx.args().join(" ")),
        );
    }
    if !cx.bool("merge") && cx.text("kubeconfig").is_empty() {
        return fail("if merge==false a precise file must be specified");
    }
    let mut shown = config.merged.clone();
    if cx.bool("minify") {
        shown = kubeconfig::minified(&shown, cx.text("context")).map_err(|e| match e {
            kubeconfig::KubeconfigError::NoContext(name) if name.is_empty() => {
                Error::Message("current-context must exist in order to minify".to_owned())
            }
            kubeconfig::KubeconfigError::NoContext(name) => {
                Error::Message(format!("cannot locate context {name}"))
            }
            other => Error::Message(other.to_string()),
        })?;
    }
    // A self-contained kubeconfig needs its keys.
    if cx.bool("flatten") {
        flatten(&mut shown)?;
    } else if !cx.bool("raw") {
        shown = kubeconfig::redacted(&shown);
    }
    match Format::from_flags(cx, false)? {
        Format::Plain => write_out(&go::yaml::to_string(&shown)),
        other => write_out(&other.render(cx, &shown)?),
    }
}

/// Replaces file paths with the files' contents.
fn flatten(config: &mut Value) -> Outcome {
    for (section, field) in [
        (Section::Clusters, "certificate-authority"),
        (Section::Users, "client-certificate"),
        (Section::Users, "client-key"),
    ] {
        let Some(entries) = config[section.list()].as_array_mut() else {
            continue;
        };
        for entry in entries {
            if let Some(body) = entry[section.body()].as_object_mut() {
                embed(body, field)?;
            }
        }
    }
    Ok(())
}

fn embed(body: &mut Map<String, Value>, field: &str) -> Outcome {
    let Some(path) = body.get(field).and_then(Value::as_str).map(str::to_owned) else {
        return Ok(());
    };
    let bytes = std::fs::read(&path)
        .map_err(|e| Error::Message(format!("open {path}: {}", go::errno(&e))))?;
    body.remove(field);
    let encoded = go::base64::encode(bytes);
    body.insert(format!("{field}-data"), Value::from(encoded));
    Ok(())
}

fn get_contexts(cx: &Cx, config: &Kubeconfig) -> Outcome {
    let contexts = list(&config.merged, "contexts");
    let wanted = cx.args();
    let mut errors = Vec::new();
    for name in wanted {
        if kubeconfig::entry(&config.merged, Section::Contexts, name).is_none() {
            errors.push(Error::Message(format!("context {name} not found")));
        }
    }
    let by_name = match cx.text("output") {
        "" => false,
        "name" => true,
        other => {
            return fail(format!(
                "--output {other} is not available in kubectl config get-contexts; resetting to default output format"
            ));
        }
    };
    let mut rows = String::new();
    if !by_name && !cx.bool("no-headers") {
        rows.push_str("CURRENT\tNAME\tCLUSTER\tAUTHINFO\tNAMESPACE\n");
    }
    for context in contexts {
        let name = text(context, "name");
        if !wanted.is_empty() && !wanted.iter().any(|w| w == name) {
            continue;
        }
        if by_name {
            rows.push_str(&format!("{name}\n"));
            continue;
        }
        let mark = if name == current(config) { "*" } else { "" };
        let body = &context["context"];
        rows.push_str(&format!(
            "{mark}\t{name}\t{}\t{}\t{}\n",
            text(body, "cluster"),
            text(body, "user"),
            text(body, "namespace")
        ));
    }
    write_out(&LIST.format(&rows))?;
    Error::collect(errors)
}

fn names(config: &Kubeconfig, section: Section, head: &str) -> Outcome {
    let all = list(&config.merged, section.list());
    write_line(head)?;
    for entry in all {
        write_line(text(entry, "name"))?;
    }
    Ok(())
}
