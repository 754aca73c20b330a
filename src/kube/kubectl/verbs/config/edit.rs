//! Editing kubeconfig files: finding an entry's file, and the commands that operate on whole
//! entries.

use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_line, write_out};
use crate::error::{Outcome, fail};
use crate::files::{Kubeconfig, write_atomically};
use crate::flags::usage_error;
use go::quote;
use kube_api::kubeconfig::{self, Section};
use kube_api::object::text;
use serde_json::Value;
use std::path::{Path, PathBuf};

#[rustfmt::skip]
pub(crate) static DELETE_CLUSTER: Command = Command {
    path: "config delete-cluster",
    about: "Delete the specified cluster from the kubeconfig",
    usage: "NAME",
    arguments: Arguments::Entry(Section::Clusters),
    action: Action::Local(|cx| delete(cx, &super::load(cx)?, Section::Clusters)),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static DELETE_CONTEXT: Command = Command {
    path: "config delete-context",
    about: "Delete the specified context from the kubeconfig",
    usage: "NAME",
    arguments: Arguments::Entry(Section::Contexts),
    action: Action::Local(|cx| delete(cx, &super::load(cx)?, Section::Contexts)),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static DELETE_USER: Command = Command {
    path: "config delete-user",
    about: "Delete the specified user from the kubeconfig",
    usage: "NAME",
    arguments: Arguments::Entry(Section::Users),
    action: Action::Local(|cx| delete(cx, &super::load(cx)?, Section::Users)),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static RENAME_CONTEXT: Command = Command {
    path: "config rename-context",
    about: "Rename a context from the kubeconfig file",
    usage: "CONTEXT_NAME NEW_NAME",
    arguments: Arguments::Entry(Section::Contexts),
    action: Action::Local(|cx| rename(cx, &super::load(cx)?)),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static USE_CONTEXT: Command = Command {
    path: "config use-context",
    aliases: &["use"],
    about: "Set the current-context in a kubeconfig file",
    usage: "CONTEXT_NAME",
    arguments: Arguments::Entry(Section::Contexts),
    action: Action::Local(|cx| use_context(cx, &super::load(cx)?)),
    ..Command::EMPTY
};

/// The file for new entries: the first that exists, otherwise the last.
pub(super) fn default_file(config: &Kubeconfig) -> PathBuf {
    let first = config.files.first().map(|(path, _)| path);
    first
        .or(config.paths.last())
        .cloned()
        .unwrap_or_else(|| PathBuf::from("config"))
}

/// The file that has the entry, otherwise the default one.
pub(super) fn file_with_entry(config: &Kubeconfig, section: Section, name: &str) -> PathBuf {
    let mut files = config.files.iter();
    files
        .find(|(_, value)| kubeconfig::entry(value, section, name).is_some())
        .map_or_else(|| default_file(config), |(path, _)| path.clone())
}

/// Edits a file, creating it if necessary. Doesn't write if nothing changed.
pub(super) fn edit_file(path: &Path, edit: impl FnOnce(&mut Value) -> Outcome) -> Outcome {
    let mut value = match std::fs::read_to_string(path) {
        Ok(text) => kubeconfig::parse(&path.to_string_lossy(), &text)?,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => kubeconfig::empty(),
        Err(e) => {
            return fail(format!("open {}: {}", path.display(), go::errno(&e)));
        }
    };
    let empty = kubeconfig::empty();
    if let (Some(value), Some(empty)) = (value.as_object_mut(), empty.as_object()) {
        for (field, default) in empty {
            value
                .entry(field.clone())
                .or_insert_with(|| default.clone());
        }
    }
    let before = value.clone();
    edit(&mut value)?;
    if value == before {
        return Ok(());
    }
    write_atomically(path, go::yaml::to_string(&value).as_bytes())
}

/// Stores an entry in its file. Paths inside that file's directory are made relative.
pub(super) fn put_entry(
    config: &Kubeconfig,
    section: Section,
    name: &str,
    mut body: Value,
) -> Outcome {
    let path = file_with_entry(config, section, name);
    if let Some(directory) = std::path::absolute(&path)?.parent() {
        kubeconfig::make_paths_relative(&mut body, section, directory);
    }
    edit_file(&path, |value| {
        kubeconfig::set_entry(value, section, name, body);
        Ok(())
    })
}

/// The wrong number of arguments: upstream kubectl prints its help, too.
pub(super) fn unexpected_arguments<T>(cx: &Cx, words: &str) -> Outcome<T> {
    write_out(&super::help(cx))?;
    fail(format!("{words} args: [{}]", cx.args().join(" ")))
}

fn use_context(cx: &Cx, config: &Kubeconfig) -> Outcome {
    let [name] = cx.args() else {
        return unexpected_arguments(cx, "Unexpected");
    };
    if name.is_empty() {
        return fail("empty context names are not allowed");
    }
    if kubeconfig::entry(&config.merged, Section::Contexts, name).is_none() {
        return fail(format!("no context exists with the name: {}", quote(name)));
    }
    edit_file(&default_file(config), |value| {
        value["current-context"] = Value::from(name.as_str());
        Ok(())
    })?;
    write_line(format!("Switched to context {}.", quote(name)))
}

fn rename(cx: &Cx, config: &Kubeconfig) -> Outcome {
    let [old, new] = cx.args() else {
        return unexpected_arguments(cx, "Unexpected");
    };
    let shown = default_file(config);
    let Some(body) = kubeconfig::entry(&config.merged, Section::Contexts, old).cloned() else {
        return fail(format!(
            "cannot rename the context {}, it's not in {}",
            quote(old),
            shown.display()
        ));
    };
    if kubeconfig::entry(&config.merged, Section::Contexts, new).is_some() {
        return fail(format!(
            "cannot rename the context {}, the context {} already exists in {}",
            quote(old),
            quote(new),
            shown.display()
        ));
    }
    edit_file(&file_with_entry(config, Section::Contexts, old), |value| {
        kubeconfig::remove_entry(value, Section::Contexts, old);
        kubeconfig::set_entry(value, Section::Contexts, new, body);
        Ok(())
    })?;
    if text(&config.merged, "current-context") == old {
        edit_file(&default_file(config), |value| {
            value["current-context"] = Value::from(new.as_str());
            Ok(())
        })?;
    }
    write_line(format!("Context {} renamed to {}.", quote(old), quote(new)))
}

fn delete(cx: &Cx, config: &Kubeconfig, section: Section) -> Outcome {
    let [name] = cx.args() else {
        if section == Section::Users {
            return usage_error(cx.command, "user to delete is required");
        }
        return write_out(&super::help(cx));
    };
    let shown = default_file(config);
    if kubeconfig::entry(&config.merged, section, name).is_none() {
        return fail(format!(
            "cannot delete {} {name}, not in {}",
            section.body(),
            shown.display()
        ));
    }
    if section == Section::Contexts && text(&config.merged, "current-context") == name {
        eprintln!(
            "warning: this removed your active context, use \"kubectl config use-context\" to select a different one"
        );
    }
    edit_file(&file_with_entry(config, section, name), |value| {
        kubeconfig::remove_entry(value, section, name);
        Ok(())
    })?;
    write_line(format!(
        "deleted {} {name} from {}",
        section.body(),
        shown.display()
    ))
}
