//! `kubectl config set-context`, `set-cluster`, `set-credentials`.

use super::edit::{put_entry, unexpected_arguments};
use super::embed;
use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_line};
use crate::error::{Error, Outcome, fail};
use crate::files::Kubeconfig;
use go::pflag::{Flag, Kind};
use go::quote;
use kube_api::kubeconfig::{self, Section};
use kube_api::object::{list, text};
use serde_json::{Map, Value, json};

const EMBED_CERTS_FLAG: Flag = Flag::new(
    "embed-certs",
    Kind::Bool,
    "false",
    "Embed the files' contents in the kubeconfig instead of their paths.",
);

#[rustfmt::skip]
pub(crate) static SET_CLUSTER: Command = Command {
    path: "config set-cluster",
    about: "Set a cluster entry in kubeconfig",
    usage: "NAME [--server=server] [--certificate-authority=path/to/certificate/authority]",
    flags: &[&[
        EMBED_CERTS_FLAG,
        Flag::new("certificate-authority", Kind::Text, "", "Path to the CA certificate used to verify the server."),
        Flag::new("insecure-skip-tls-verify", Kind::Bool, "false", "Don't verify the server's certificate."),
        Flag::new("proxy-url", Kind::Text, "", "The proxy URL to store in the cluster's kubeconfig entry."),
        Flag::new("server", Kind::Text, "", "The address of the API server, as https://HOST:PORT."),
        Flag::new("tls-server-name", Kind::Text, "", "The name to expect in the server's certificate. Defaults to the server's host name."),
    ]],
    action: Action::Local(|cx| cluster(cx, &super::load(cx)?)),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SET_CONTEXT: Command = Command {
    path: "config set-context",
    about: "Set a context entry in kubeconfig",
    usage: "[NAME | --current] [--cluster=cluster_nickname] [--user=user_nickname] [--namespace=namespace]",
    flags: &[&[
        Flag::new("cluster", Kind::Text, "", "The kubeconfig cluster that the context refers to."),
        Flag::new("current", Kind::Bool, "false", "Change the current context instead of a named one."),
        Flag::new("namespace", Kind::Text, "", "The context's default namespace.").short('n'),
        Flag::new("user", Kind::Text, "", "The kubeconfig user that the context refers to."),
    ]],
    arguments: Arguments::Entry(Section::Contexts),
    action: Action::Local(|cx| context(cx, &super::load(cx)?)),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SET_CREDENTIALS: Command = Command {
    path: "config set-credentials",
    about: "Set a user entry in kubeconfig",
    usage: "NAME [--client-certificate=path/to/certfile] [--client-key=path/to/keyfile] [--token=bearer_token]",
    flags: &[&[
        EMBED_CERTS_FLAG,
        Flag::new("auth-provider", Kind::Text, "", "The authentication provider to store in the user's kubeconfig entry."),
        Flag::new("auth-provider-arg", Kind::List, "", "Comma-separated key=value settings for the authentication provider."),
        Flag::new("client-certificate", Kind::Text, "", "Path to the client certificate."),
        Flag::new("client-key", Kind::Text, "", "Path to the client certificate's private key."),
        Flag::new("exec-api-version", Kind::Text, "", "The API version that the credential plugin uses."),
        Flag::new("exec-arg", Kind::List, "", "Comma-separated arguments for the credential plugin."),
        Flag::new("exec-command", Kind::Text, "", "The credential plugin to store in the user's kubeconfig entry."),
        Flag::new("exec-env", Kind::List, "", "Comma-separated key=value environment variables for the credential plugin."),
        Flag::new("exec-interactive-mode", Kind::Text, "", "Whether the credential plugin may prompt for input: Never, IfAvailable or Always."),
        Flag::new("exec-provide-cluster-info", Kind::Bool, "false", "Pass cluster information to the credential plugin."),
        Flag::new("password", Kind::Text, "", "The password for basic authentication, which the API server no longer supports."),
        Flag::new("token", Kind::Text, "", "The bearer token to authenticate with."),
        Flag::new("username", Kind::Text, "", "The user name for basic authentication, which the API server no longer supports."),
    ]],
    action: Action::Local(|cx| user(cx, &super::load(cx)?)),
    ..Command::EMPTY
};

fn context(cx: &Cx, config: &Kubeconfig) -> Outcome {
    let current = text(&config.merged, "current-context");
    let name = match cx.args() {
        [] if cx.bool("current") => current,
        [name] if !cx.bool("current") && !name.is_empty() => name,
        [] | [_] if !cx.bool("current") => {
            return fail("you must specify a non-empty context name or --current");
        }
        [_] => return fail("you cannot specify both a context name and --current"),
        _ => return unexpected_arguments(cx, "Unexpected"),
    };
    if name.is_empty() {
        return fail("no current context is set");
    }
    let known = kubeconfig::entry(&config.merged, Section::Contexts, name);
    let mut body = known
        .cloned()
        .unwrap_or_else(|| json!({"cluster": "", "user": ""}));
    for field in ["cluster", "user", "namespace"] {
        if cx.flags.is_given(field) {
            body[field] = Value::from(cx.text(field));
        }
    }
    if body["namespace"] == ""
        && let Some(body) = body.as_object_mut()
    {
        body.remove("namespace");
    }
    put_entry(config, Section::Contexts, name, body)?;
    let done = if known.is_some() {
        "modified"
    } else {
        "created"
    };
    write_line(format!("Context {} {done}.", quote(name)))
}

/// The present body of an entry, or an empty one.
fn body(config: &Kubeconfig, section: Section, name: &str) -> Map<String, Value> {
    kubeconfig::entry(&config.merged, section, name)
        .and_then(|body| body.as_object().cloned())
        .unwrap_or_default()
}

/// Sets the string fields that were given, and removes the empty ones.
fn text_fields(cx: &Cx, body: &mut Map<String, Value>, fields: &[&str]) {
    for field in fields.iter().filter(|field| cx.flags.is_given(field)) {
        match cx.text(field) {
            "" => body.remove(*field),
            text => body.insert((*field).to_owned(), Value::from(text)),
        };
    }
}

/// `--embed-certs` requires readable files.
fn check_embedded(cx: &Cx, fields: &[&str]) -> Outcome {
    if !cx.bool("embed-certs") {
        return Ok(());
    }
    if fields.iter().all(|field| cx.text(field).is_empty()) {
        let names: Vec<String> = fields.iter().map(|field| format!("--{field}")).collect();
        return fail(format!(
            "you must specify a {} to embed",
            names.join(" or ")
        ));
    }
    for field in fields.iter().filter(|field| !cx.text(field).is_empty()) {
        let path = cx.text(field);
        std::fs::metadata(path).map_err(|e| {
            let why = go::errno(&e);
            Error::Message(format!(
                "could not stat {field} file {path}: stat {path}: {why}"
            ))
        })?;
    }
    Ok(())
}

/// A flag that names a file: kept as an absolute name, or its content embedded.
fn file_field(cx: &Cx, body: &mut Map<String, Value>, field: &str) -> Outcome {
    if !cx.flags.is_given(field) {
        return Ok(());
    }
    let path = std::path::absolute(cx.text(field))?;
    body.insert(
        field.to_owned(),
        Value::from(path.to_string_lossy().as_ref()),
    );
    body.remove(&format!("{field}-data"));
    if cx.bool("embed-certs") {
        embed(body, field)?;
    }
    Ok(())
}

fn cluster(cx: &Cx, config: &Kubeconfig) -> Outcome {
    let [name] = cx.args() else {
        return unexpected_arguments(cx, "Unexpected");
    };
    if name.is_empty() {
        return fail("you must specify a non-empty cluster name");
    }
    let skip = cx.bool("insecure-skip-tls-verify");
    if skip && !cx.text("certificate-authority").is_empty() {
        return fail(
            "you cannot specify a certificate authority and insecure mode at the same time",
        );
    }
    check_embedded(cx, &["certificate-authority"])?;
    let mut body = body(config, Section::Clusters, name);
    if cx.flags.is_given("server") {
        // The old name was the old server's.
        body.remove("tls-server-name");
    }
    text_fields(cx, &mut body, &["server", "tls-server-name", "proxy-url"]);
    body.entry("server").or_insert_with(|| Value::from(""));
    // As in upstream kubectl, this is reset unless it is given again.
    body.remove("insecure-skip-tls-verify");
    if skip {
        body.remove("certificate-authority");
        body.remove("certificate-authority-data");
        body.insert("insecure-skip-tls-verify".to_owned(), Value::from(true));
    }
    file_field(cx, &mut body, "certificate-authority")?;
    put_entry(config, Section::Clusters, name, Value::Object(body))?;
    write_line(format!("Cluster {} set.", quote(name)))
}

fn user(cx: &Cx, config: &Kubeconfig) -> Outcome {
    let [name] = cx.args() else {
        return unexpected_arguments(cx, "unexpected");
    };
    if name.is_empty() {
        return fail("you must specify a non-empty user name");
    }
    let given = |field: &str| !cx.text(field).is_empty();
    let basic = given("username") || given("password");
    if given("token") && basic {
        return fail(
            "you cannot specify more than one authentication method at the same time: --token, --username/--password",
        );
    }
    check_embedded(cx, &["client-certificate", "client-key"])?;
    let mut body = body(config, Section::Users, name);
    file_field(cx, &mut body, "client-certificate")?;
    file_field(cx, &mut body, "client-key")?;
    text_fields(cx, &mut body, &["token", "username", "password"]);
    if given("token") {
        body.remove("username");
        body.remove("password");
    } else if basic {
        body.remove("token");
    }
    auth_provider(cx, &mut body)?;
    exec_plugin(cx, &mut body)?;
    put_entry(config, Section::Users, name, Value::Object(body))?;
    write_line(format!("User {} set.", quote(name)))
}

/// `key=value` sets, `key-` removes.
fn pairs<'a>(cx: &'a Cx, flag: &str) -> Outcome<Vec<(&'a str, Option<&'a str>)>> {
    let words = cx.flags.list(flag).into_iter();
    words
        .map(
            |word| match (word.split_once('='), word.strip_suffix('-')) {
                (Some((key, value)), _) if !key.is_empty() => Ok((key, Some(value))),
                (None, Some(key)) if !key.is_empty() => Ok((key, None)),
                _ => unexpected_pair(cx, flag, word),
            },
        )
        .collect()
}

fn unexpected_pair<T>(cx: &Cx, flag: &str, word: &str) -> Outcome<T> {
    crate::cx::write_out(&super::help(cx))?;
    fail(format!("invalid {flag} format: {word}"))
}

fn auth_provider(cx: &Cx, body: &mut Map<String, Value>) -> Outcome {
    let name = cx.text("auth-provider");
    let known = body.get("auth-provider").map(|provider| &provider["name"]);
    if cx.flags.is_given("auth-provider") && known != Some(&Value::from(name)) {
        body.insert(
            "auth-provider".to_owned(),
            json!({"config": {}, "name": name}),
        );
    }
    let settings = pairs(cx, "auth-provider-arg")?;
    if let Some(provider) = body.get_mut("auth-provider") {
        for (key, value) in settings {
            match value {
                Some(value) => provider["config"][key] = Value::from(value),
                None => drop(kube_api::object::remove(provider, &format!("config.{key}"))),
            }
        }
    }
    Ok(())
}

/// Configures an exec credential plugin.
fn exec_plugin(cx: &Cx, body: &mut Map<String, Value>) -> Outcome {
    let modes = ["", "Never", "IfAvailable", "Always"];
    if !modes.contains(&cx.text("exec-interactive-mode")) {
        return fail("invalid interactive mode type, can be only IfAvailable, Never, Always");
    }
    let variables = pairs(cx, "exec-env")?;
    if cx.flags.is_given("exec-command") {
        let new = json!({"args": null, "env": null, "provideClusterInfo": false});
        let exec = body.entry("exec").or_insert(new);
        exec["command"] = Value::from(cx.text("exec-command"));
        exec["args"] = Value::Null;
    }
    let Some(exec) = body.get_mut("exec") else {
        return Ok(());
    };
    for (flag, field) in [
        ("exec-api-version", "apiVersion"),
        ("exec-interactive-mode", "interactiveMode"),
    ] {
        if cx.flags.is_given(flag) {
            exec[field] = Value::from(cx.text(flag));
        }
    }
    if cx.flags.is_given("exec-arg") {
        exec["args"] = json!(cx.flags.list("exec-arg"));
    }
    if cx.flags.is_given("exec-provide-cluster-info") {
        exec["provideClusterInfo"] = Value::from(cx.bool("exec-provide-cluster-info"));
    }
    if variables.is_empty() {
        return Ok(());
    }
    let mut env = list(exec, "env").to_vec();
    for (name, value) in variables {
        match (env.iter().position(|old| old["name"] == *name), value) {
            (Some(at), Some(value)) => env[at]["value"] = Value::from(value),
            (Some(at), None) => drop(env.remove(at)),
            (None, Some(value)) => env.push(json!({"name": name, "value": value})),
            (None, None) => {}
        }
    }
    exec["env"] = Value::Array(env);
    Ok(())
}
