//! The user's aliases and default flags in `~/.kube/kuberc`, and `kubectl kuberc`.
//!
//! Reference: `kubectl/pkg/kuberc` and `kubectl/pkg/cmd/kuberc` of Kubernetes 1.37.

use super::KUBECTL;
use crate::command::{Action, Command};
use crate::cx::{Cx, confirm, write_line, write_out};
use crate::error::{Error, Outcome, fail};
use crate::print::Format;
use crate::{files, flags};
use go::pflag::{Flag, FlagSet, Kind};
use kube_api::object::{list, strings, text};
use serde_json::{Value, json};

pub(crate) static KUBERC: Command = Command {
    path: "kuberc",
    about: "Manage kuberc configuration files",
    children: &[&SET, &VIEW],
    ..Command::EMPTY
};

const NO_PLUGINS: &str = "Not supported: this kubectl doesn't run credential plugins.";

#[rustfmt::skip]
static SET: Command = Command {
    path: "kuberc set",
    about: "Set values in the kuberc configuration",
    usage: "--section (defaults|aliases) --command COMMAND",
    flags: &[&[
        flags::OVERWRITE,
        Flag::new("allowlist-entry", Kind::Array, "", NO_PLUGINS),
        Flag::new("appendarg", Kind::Array, "", "An argument that the alias adds after yours. Can be repeated."),
        Flag::new("command", Kind::Text, "", "The command, such as 'get' or 'rollout status'."),
        Flag::new("name", Kind::Text, "", "The alias's name."),
        Flag::new("option", Kind::Array, "", "A flag's default, as flag=value. Can be repeated."),
        Flag::new("policy", Kind::Text, "", NO_PLUGINS),
        Flag::new("prependarg", Kind::Array, "", "An argument that the alias adds before yours. Can be repeated."),
        Flag::new("section", Kind::Text, "", "What to set: defaults or aliases.").required(),
    ]],
    action: Action::Local(set),
    ..Command::EMPTY
};

#[rustfmt::skip]
static VIEW: Command = Command {
    path: "kuberc view",
    about: "Display the current kuberc configuration",
    flags: &[&[
        flags::ALLOW_MISSING_TEMPLATE_KEYS, flags::OUTPUT.default("yaml"), flags::SHOW_MANAGED_FIELDS, flags::TEMPLATE,
    ]],
    action: Action::Local(view),
    ..Command::EMPTY
};

/// Where the preferences are.
struct File {
    path: String,
    /// Whether the user named it, so that it must exist.
    is_explicit: bool,
}

impl File {
    /// `flag` is the value of `--kuberc`. Fails if preferences are turned off.
    fn locate(flag: &str) -> Outcome<Self> {
        let variable = |name| std::env::var(name).unwrap_or_default();
        let named = variable("KUBERC");
        if named == "off" || variable("KUBECTL_KUBERC") == "false" {
            return fail("KUBERC is disabled via KUBERC=off environment variable");
        }
        let named = [flag, &named].into_iter().find(|path| !path.is_empty());
        Ok(Self {
            path: named.map_or_else(|| variable("HOME") + "/.kube/kuberc", str::to_owned),
            is_explicit: named.is_some(),
        })
    }

    /// `None` if the file doesn't exist.
    fn read(&self) -> Outcome<Option<Value>> {
        let preferences = match std::fs::read_to_string(&self.path) {
            Ok(text) => go::yaml::parse_one(&text)?,
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(e) => return fail(format!("open {}: {}", self.path, go::errno(&e))),
        };
        match text(&preferences, "kind") {
            "Preference" => Ok(Some(preferences)),
            _ if preferences.is_null() => Ok(Some(empty())),
            _ => fail(format!("no valid preferences found in {}", self.path)),
        }
    }

    fn write(&self, preferences: &Value) -> Outcome {
        files::write_atomically(
            self.path.as_ref(),
            go::yaml::to_string(preferences).as_bytes(),
        )?;
        write_line(format!("Updated {}", self.path))
    }
}

fn empty() -> Value {
    json!({"apiVersion": "kubectl.config.k8s.io/v1beta1", "kind": "Preference", "aliases": null, "defaults": null})
}

fn preferences_error(why: impl std::fmt::Display) -> Error {
    Error::Verbatim(format!("error occurred while applying preferences {why}"))
}

/// The preferences for a command line; null if there are none.
fn load(words: &[String]) -> Outcome<Value> {
    let words: Vec<&str> = words
        .iter()
        .map(String::as_str)
        .take_while(|word| *word != "--")
        .collect();
    let Ok(file) = File::locate(go::pflag::lookup(&words, "kuberc").unwrap_or_default()) else {
        return Ok(Value::Null);
    };
    let why = match (file.read(), file.is_explicit) {
        (Ok(Some(preferences)), _) => return Ok(preferences),
        (Ok(None), true) => format!("open {}: no such file or directory", file.path),
        (Err(error), true) => error.to_string(),
        (Ok(None), false) => return Ok(Value::Null),
        (Err(error), false) => {
            eprint!("kuberc: no preferences loaded from {}: {error}", file.path);
            return Ok(Value::Null);
        }
    };
    Err(preferences_error(format!("kuberc error kuberc: {why}")))
}

/// Expands an alias in a command line. Returns the alias, or else the command's entry in
/// `defaults`, or else null.
pub(crate) fn expand(words: &mut Vec<String>) -> Outcome<Value> {
    let preferences = load(words)?;
    let command_of = |entry: &Value| {
        Vec::from_iter(text(entry, "command").split_whitespace().map(str::to_owned))
    };
    let command = KUBECTL.find(words).command();
    if !command.is_root() {
        let mut defaults = list(&preferences, "defaults").iter();
        let entry =
            defaults.find(|entry| KUBECTL.find(&command_of(entry)).command().path == command.path);
        return Ok(entry.cloned().unwrap_or_default());
    }
    let mut aliases = list(&preferences, "aliases").iter();
    let found = (words.iter().position(|word| !word.starts_with('-')))
        .and_then(|at| Some((at, aliases.find(|alias| alias["name"] == words[at])?)));
    let Some((at, alias)) = found else {
        return Ok(Value::Null);
    };
    let args = |field| strings(alias, field).map(str::to_owned);
    words.splice(
        at..=at,
        command_of(alias).into_iter().chain(args("prependArgs")),
    );
    words.extend(args("appendArgs"));
    Ok(alias.clone())
}

/// Sets the flags that the result of [`expand`] has defaults for, unless they were given.
pub(crate) fn apply_defaults(entry: &Value, flags: &mut FlagSet) -> Outcome {
    for option in list(entry, "options") {
        let name = text(option, "name");
        if flags.by_name(name).is_none() {
            return Err(preferences_error(format!(
                "invalid flag {name} for command {}",
                text(entry, "command")
            )));
        }
        if !flags.changed(name) {
            flags
                .set(name, text(option, "default").as_bytes())
                .map_err(preferences_error)?;
        }
    }
    Ok(())
}

fn view(cx: &Cx) -> Outcome {
    let file = File::locate(cx.text("kuberc"))?;
    let Some(mut preferences) = file.read()? else {
        write_line(format!("kuberc file not found at {}", file.path))?;
        if !confirm("Would you like to generate a default kuberc file with recommended options?")? {
            return Ok(());
        }
        let enable = |command, flag| json!({"command": command, "options": [{"name": flag, "default": "true"}]});
        let mut preferences = empty();
        preferences["defaults"] = json!([
            enable("apply", "server-side"),
            enable("delete", "interactive")
        ]);
        return file.write(&preferences);
    };
    for section in ["aliases", "defaults"] {
        preferences[section] = json!(list(&preferences, section));
    }
    write_out(&Format::from_flags(cx, false)?.render(cx, &preferences)?)
}

fn check_set(cx: &Cx) -> Outcome {
    let has_args = cx.flags.is_given("prependarg") || cx.flags.is_given("appendarg");
    match (cx.text("section"), cx.text("name").is_empty()) {
        ("credentialplugin", _) => fail(NO_PLUGINS),
        ("aliases", true) => fail("--name is required when --section=aliases"),
        ("defaults", false) => fail("--name should not be specified when --section=defaults"),
        ("defaults", _) if has_args => {
            fail("--prependarg and --appendarg are only valid for --section=aliases")
        }
        ("aliases" | "defaults", _) if cx.text("command").is_empty() => {
            fail("--command is required when --section=aliases or --section=defaults")
        }
        ("aliases" | "defaults", _) => Ok(()),
        (other, _) => fail(format!(
            "--section must be \"defaults\", \"aliases\", or \"credentialplugin\", got: {other}"
        )),
    }
}

fn set(cx: &Cx) -> Outcome {
    let file = File::locate(cx.text("kuberc"))?;
    check_set(cx)?;
    let mut preferences = file.read()?.unwrap_or_else(empty);
    let mut options = Vec::new();
    for option in cx.flags.list("option") {
        let Some((name, value)) = option.split_once('=') else {
            return fail(format!(
                "invalid option format {option:?}, expected flag=value"
            ));
        };
        options.push(json!({"name": name.trim_start_matches('-'), "default": value}));
    }
    let section = cx.text("section");
    let (key, subject, verb) = match section {
        "aliases" => ("name", "alias", "exists"),
        _ => ("command", "defaults for command", "exist"),
    };
    let (mut entries, id) = (list(&preferences, section).to_vec(), cx.text(key));
    let at = entries
        .iter()
        .position(|entry| entry[key] == id)
        .unwrap_or(entries.len());
    if at == entries.len() {
        entries.push(json!({key: id}));
    } else if !cx.bool("overwrite") {
        return fail(format!(
            "{subject} {id:?} already {verb}, use --overwrite to replace"
        ));
    }
    for (field, value) in [
        ("command", json!(cx.text("command"))),
        ("options", json!(options)),
        ("prependArgs", json!(cx.flags.list("prependarg"))),
        ("appendArgs", json!(cx.flags.list("appendarg"))),
    ] {
        if value != json!([]) {
            entries[at][field] = value;
        }
    }
    preferences[section] = json!(entries);
    file.write(&preferences)
}
