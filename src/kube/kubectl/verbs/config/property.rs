//! `kubectl config set`, `unset`: single values by their path.

use super::edit::{default_file, edit_file, file_with_entry, unexpected_arguments};
use crate::command::{Action, Command};
use crate::cx::{Cx, write_line};
use crate::error::{Error, Outcome, fail};
use crate::files::Kubeconfig;

use go::pflag::{Flag, Kind};
use go::quote;
use kube_api::kubeconfig::{self, Section};
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static SET: Command = Command {
    path: "config set",
    about: "Set an individual value in a kubeconfig file",
    usage: "PROPERTY_NAME PROPERTY_VALUE",
    flags: &[&[
        Flag::new("set-raw-bytes", Kind::Bool, "false", "Treat the value of a -data field as plain text instead of base64."),
    ]],
    action: Action::Local(|cx| set(cx, &super::load(cx)?)),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static UNSET: Command = Command {
    path: "config unset",
    about: "Unset an individual value in a kubeconfig file",
    usage: "PROPERTY_NAME",
    action: Action::Local(|cx| unset(cx, &super::load(cx)?)),
    ..Command::EMPTY
};

const SECTIONS: [Section; 3] = [Section::Clusters, Section::Contexts, Section::Users];

/// The fields of an entry that hold a single value.
fn fields(section: Section) -> &'static [&'static str] {
    match section {
        Section::Clusters => &[
            "server",
            "tls-server-name",
            "insecure-skip-tls-verify",
            "certificate-authority",
            "certificate-authority-data",
            "proxy-url",
            "disable-compression",
        ],
        Section::Contexts => &["cluster", "user", "namespace"],
        Section::Users => &[
            "client-certificate",
            "client-certificate-data",
            "client-key",
            "client-key-data",
            "token",
            "tokenFile",
            "as",
            "as-uid",
            "username",
            "password",
        ],
    }
}

/// What a path names.
#[derive(Debug, PartialEq)]
enum Property<'p> {
    CurrentContext,
    /// `users`
    Section(Section),
    /// `users.admin`
    Entry(Section, &'p str),
    /// `users.admin.token`
    Field(Section, &'p str, &'p str),
}

impl<'p> Property<'p> {
    /// Names may hold dots, so an entry's ends at the first word that is a field.
    fn parse(path: &'p str) -> Outcome<Self> {
        if path == "current-context" {
            return Ok(Self::CurrentContext);
        }
        let (first, rest) = path.split_once('.').unwrap_or((path, ""));
        let Some(section) = SECTIONS.into_iter().find(|s| s.list() == first) else {
            return fail(format!("unable to parse {path} after [] at api.Config"));
        };
        if rest.is_empty() {
            return Ok(Self::Section(section));
        }
        let mut dots = rest.match_indices('.').map(|(at, _)| at);
        let found = dots.find(|at| {
            let word = rest[at + 1..].split('.').next().unwrap_or_default();
            fields(section).contains(&word)
        });
        match found {
            None => Ok(Self::Entry(section, rest)),
            Some(at) if fields(section).contains(&&rest[at + 1..]) => {
                Ok(Self::Field(section, &rest[..at], &rest[at + 1..]))
            }
            Some(_) => fail(format!(
                "unable to parse one or more field values of {path}"
            )),
        }
    }
}

/// The text as the field's type.
fn typed_value(cx: &Cx, field: &str, text: &str) -> Outcome<Value> {
    match field {
        "insecure-skip-tls-verify" | "disable-compression" => {
            match go::strconv::parse_bool(text.as_bytes())? {
                true => Ok(Value::from(true)),
                false => Ok(Value::Null),
            }
        }
        data if data.ends_with("-data") && cx.bool("set-raw-bytes") => {
            Ok(Value::from(go::base64::encode(text)))
        }
        data if data.ends_with("-data") => match go::base64::decode(text) {
            Ok(_) => Ok(Value::from(text)),
            Err(e) => fail(format!("error decoding input value: {e}")),
        },
        _ => Ok(Value::from(text)),
    }
}

fn set(cx: &Cx, config: &Kubeconfig) -> Outcome {
    let [path, new] = cx.args() else {
        return unexpected_arguments(cx, "Unexpected");
    };
    if new.is_empty() {
        return fail("you cannot use set to unset a property");
    }
    match Property::parse(path)? {
        Property::CurrentContext => edit_file(&default_file(config), |value| {
            value["current-context"] = Value::from(new.as_str());
            Ok(())
        })?,
        Property::Field(section, name, field) => {
            let new = typed_value(cx, field, new)?;
            edit_file(&file_with_entry(config, section, name), |value| {
                let known = kubeconfig::entry(value, section, name).cloned();
                let mut body = known.unwrap_or_else(|| match section {
                    Section::Clusters => json!({"server": ""}),
                    Section::Contexts => json!({"cluster": "", "user": ""}),
                    Section::Users => json!({}),
                });
                match (new, body.as_object_mut()) {
                    (Value::Null, Some(body)) => drop(body.remove(field)),
                    (new, _) => body[field] = new,
                }
                kubeconfig::set_entry(value, section, name, body);
                Ok(())
            })?;
        }
        Property::Section(_) | Property::Entry(..) => {
            return fail(format!(
                "can't set a map to a value: {} is not a single field",
                quote(path)
            ));
        }
    }
    write_line(format!("Property {} set.", quote(path)))
}

fn unset(cx: &Cx, config: &Kubeconfig) -> Outcome {
    let [path] = cx.args() else {
        return unexpected_arguments(cx, "Unexpected");
    };
    match Property::parse(path)? {
        Property::CurrentContext => {
            for (file, _) in &config.files {
                edit_file(file, |value| {
                    value["current-context"] = Value::from("");
                    Ok(())
                })?;
            }
        }
        Property::Section(section) => {
            for (file, _) in &config.files {
                edit_file(file, |value| {
                    value[section.list()] = Value::Null;
                    Ok(())
                })?;
            }
        }
        Property::Entry(section, name) => {
            edit_file(&file_with_entry(config, section, name), |value| {
                kubeconfig::remove_entry(value, section, name);
                Ok(())
            })?
        }
        Property::Field(section, name, field) => {
            let missing = || Error::Message(format!("current map key `{name}` is invalid"));
            edit_file(&file_with_entry(config, section, name), |value| {
                let known = kubeconfig::entry(value, section, name).cloned();
                let mut body = known.ok_or_else(missing)?;
                match (field, body.as_object_mut()) {
                    // These are always written.
                    ("server" | "cluster" | "user", _) => body[field] = Value::from(""),
                    (_, Some(body)) => drop(body.remove(field)),
                    _ => {}
                }
                kubeconfig::set_entry(value, section, name, body);
                Ok(())
            })?;
        }
    }
    write_line(format!("Property {} unset.", quote(path)))
}

#[cfg(test)]
mod tests {
    use super::Property;
    use kube_api::kubeconfig::Section::{Clusters, Contexts, Users};

    #[test]
    fn paths_name_entries_and_fields() {
        for (path, want) in [
            ("current-context", Property::CurrentContext),
            ("users", Property::Section(Users)),
            ("contexts.a.b", Property::Entry(Contexts, "a.b")),
            (
                "clusters.10.0.0.1.server",
                Property::Field(Clusters, "10.0.0.1", "server"),
            ),
        ] {
            assert_eq!(Property::parse(path).unwrap(), want, "{path}");
        }
        for path in ["foo", "users.a.token.b"] {
            assert!(Property::parse(path).is_err(), "{path}");
        }
    }
}
