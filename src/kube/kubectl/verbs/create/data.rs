//! `create configmap`, `create secret …`.

use super::{single_name, skeleton};
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use go::pflag::{Flag, Kind};
use kube_api::object::set_nonempty;
use serde_json::{Map, Value, json};
use std::path::Path;

const APPEND_HASH_FLAG: Flag = Flag::new(
    "append-hash",
    Kind::Bool,
    "false",
    "Append a hash of the contents to the name.",
);
const FROM_ENV_FILE_FLAG: Flag = Flag::new(
    "from-env-file",
    Kind::List,
    "",
    "A file of KEY=value lines. Can be repeated.",
);
const FROM_FILE_FLAG: Flag = Flag::new(
    "from-file",
    Kind::List,
    "",
    "A file to store under a key, as PATH or KEY=PATH. A directory adds each file in it. Can be repeated.",
);
const FROM_LITERAL_FLAG: Flag = Flag::new(
    "from-literal",
    Kind::Array,
    "",
    "A key and its value, as KEY=value. Can be repeated.",
);

#[rustfmt::skip]
pub(crate) static CONFIGMAP: Command = Command {
    path: "create configmap",
    aliases: &["cm"],
    about: "Create a config map from a local file, directory or literal value",
    usage: "NAME [--from-file=[key=]source] [--from-literal=key1=value1]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        APPEND_HASH_FLAG, FROM_ENV_FILE_FLAG, FROM_FILE_FLAG, FROM_LITERAL_FLAG,
    ]],
    action: Action::Run(|cx| Box::pin(configmap(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SECRET: Command = Command {
    path: "create secret",
    about: "Create a secret using a specified subcommand",
    children: &[
        &SECRET_DOCKER_REGISTRY,
        &SECRET_GENERIC,
        &SECRET_TLS,
    ],
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SECRET_DOCKER_REGISTRY: Command = Command {
    path: "create secret docker-registry",
    about: "Create a secret for use with a Docker registry",
    usage: "NAME --docker-username=user --docker-password=password --docker-email=email",
    flags: &[flags::PRINTING, flags::CREATING, &[
        APPEND_HASH_FLAG,
        Flag::new("docker-email", Kind::Text, "", "The email address of the registry account."),
        Flag::new("docker-password", Kind::Text, "", "The password of the registry account."),
        Flag::new("docker-server", Kind::Text, "https://index.docker.io/v1/", "The registry's address."),
        Flag::new("docker-username", Kind::Text, "", "The user name of the registry account."),
        Flag::new("from-file", Kind::List, "", "Read the credentials from a .dockerconfigjson file (or KEY=PATH) instead of the --docker flags."),
    ]],
    action: Action::Run(|cx| Box::pin(registry(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SECRET_GENERIC: Command = Command {
    path: "create secret generic",
    about: "Create a secret from a local file, directory, or literal value",
    usage: "NAME [--type=string] [--from-file=[key=]source] [--from-literal=key1=value1]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        APPEND_HASH_FLAG, FROM_ENV_FILE_FLAG, FROM_FILE_FLAG, FROM_LITERAL_FLAG,
        Flag::new("type", Kind::Text, "", "The Secret's type. Defaults to Opaque."),
    ]],
    action: Action::Run(|cx| Box::pin(generic(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SECRET_TLS: Command = Command {
    path: "create secret tls",
    about: "Create a TLS secret",
    usage: "NAME --cert=path/to/cert/file --key=path/to/key/file",
    flags: &[flags::PRINTING, flags::CREATING, &[
        APPEND_HASH_FLAG,
        Flag::new("cert", Kind::Text, "", "Path to the PEM certificate."),
        Flag::new("key", Kind::Text, "", "Path to the certificate's PEM private key."),
    ]],
    action: Action::Run(|cx| Box::pin(tls(cx))),
    ..Command::EMPTY
};

/// Key and content, in the order of the flags.
type Entries = Vec<(String, Vec<u8>)>;

fn read(path: &str) -> Outcome<Vec<u8>> {
    std::fs::read(path).map_err(|e| {
        let operation = if e.kind() == std::io::ErrorKind::NotFound {
            "open"
        } else {
            "read"
        };
        Error::Message(
            format!(
                "error reading {path}: {operation} {path}: {}",
                go::errno(&e)
            )
            .replace(": open ", ": ")
            .replace(&format!("{path}: {path}: "), &format!("{path}: ")),
        )
    })
}

fn gather(cx: &Cx) -> Outcome<Entries> {
    let (files, literals, env) = (
        cx.flags.list("from-file"),
        list_or_empty(cx, "from-literal"),
        list_or_empty(cx, "from-env-file"),
    );
    if !env.is_empty() && (!files.is_empty() || !literals.is_empty()) {
        return fail("from-env-file cannot be combined with from-file or from-literal");
    }
    let mut entries = Entries::new();
    for source in files {
        from_file(source, &mut entries)?;
    }
    for literal in literals {
        let Some((key, value)) = literal.split_once('=').filter(|(key, _)| !key.is_empty()) else {
            return fail(format!(
                "invalid literal source {literal}, expected key=value"
            ));
        };
        entries.push((key.to_owned(), value.as_bytes().to_vec()));
    }
    for file in env {
        let text = String::from_utf8_lossy(&read(file)?).into_owned();
        for line in text.lines() {
            let line = line.trim_start();
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let key = line.split_once('=').map_or(line, |(key, _)| key);
            crate::verbs::check_variable(key)?;
            match line.split_once('=') {
                Some((key, value)) => entries.push((key.to_owned(), value.as_bytes().to_vec())),
                None => {
                    let value = std::env::var(line).unwrap_or_default();
                    entries.push((line.to_owned(), value.into_bytes()));
                }
            }
        }
    }
    Ok(entries)
}

fn list_or_empty<'a>(cx: &'a Cx, flag: &str) -> Vec<&'a str> {
    if cx.flags.has(flag) {
        cx.flags.list(flag)
    } else {
        Vec::new()
    }
}

fn from_file(source: &str, entries: &mut Entries) -> Outcome {
    let (key, path) = match source.split_once('=') {
        Some(("", path)) => return fail(format!("key name for file path {path} missing")),
        Some((key, "")) => return fail(format!("file path for key name {key} missing")),
        Some((key, path)) if !path.contains('=') => (Some(key), path),
        Some(_) => return fail("key names or file paths cannot contain '='"),
        None => (None, source),
    };
    let meta = std::fs::metadata(path)
        .map_err(|e| Error::Message(format!("error reading {path}: {}", go::errno(&e))))?;
    if !meta.is_dir() {
        let name = Path::new(path)
            .file_name()
            .map(|n| n.to_string_lossy().into_owned());
        let key = key.map(str::to_owned).or(name).unwrap_or_default();
        entries.push((key, read(path)?));
        return Ok(());
    }
    if key.is_some() {
        return fail("cannot give a key name for a directory path");
    }
    let mut inside: Vec<_> = std::fs::read_dir(path)?.filter_map(Result::ok).collect();
    inside.sort_by_key(std::fs::DirEntry::file_name);
    for entry in inside {
        if entry.metadata().is_ok_and(|m| m.is_file()) {
            let file = entry.path().to_string_lossy().into_owned();
            entries.push((
                entry.file_name().to_string_lossy().into_owned(),
                read(&file)?,
            ));
        }
    }
    Ok(())
}

async fn configmap(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    let (mut data, mut binary) = (Map::new(), Map::new());
    for (key, content) in gather(cx)? {
        let problems = kube_api::names::config_key(&key).join(",");
        if !problems.is_empty() {
            return fail(format!(
                "{} is not a valid key name for a ConfigMap: {problems}",
                go::quote(&key)
            ));
        }
        if data.contains_key(&key) || binary.contains_key(&key) {
            return fail(format!(
                "cannot add key \"{key}\", another key by that name already exists in Data for ConfigMap \"{name}\""
            ));
        }
        match String::from_utf8(content) {
            Ok(text) => data.insert(key, Value::from(text)),
            Err(bytes) => binary.insert(key, Value::from(go::base64::encode(bytes.as_bytes()))),
        };
    }
    let mut object = skeleton("v1", "ConfigMap", name);
    set_nonempty(&mut object, "data", data);
    set_nonempty(&mut object, "binaryData", binary);
    finish(cx, object, "failed to create configmap:").await
}

/// Creates a ConfigMap or Secret. `--append-hash` extends its name first.
async fn finish(cx: &Cx, mut object: Value, failure: &str) -> Outcome {
    use sha2::{Digest as _, Sha256};
    // Hexadecimal digits, with those replaced that could spell words.
    const DIGITS: &[u8] = b"gh2k456789mbcdtf";
    if cx.bool("append-hash") {
        let name = kube_api::object::name(&object).to_owned();
        let data = object.get("data").cloned().unwrap_or_else(|| json!({}));
        let mut content = json!({"kind": object["kind"], "name": name, "data": data});
        if object["kind"] == "Secret" {
            content["type"] = json!(kube_api::object::text(&object, "type"));
        } else if let Some(binary) = object.get("binaryData") {
            content["binaryData"] = binary.clone();
        }
        let digest = Sha256::digest(go::json::compact(&content));
        let digits = digest
            .iter()
            .take(5)
            .flat_map(|byte| [byte >> 4, byte & 15]);
        let hash: String = digits
            .map(|digit| char::from(DIGITS[usize::from(digit)]))
            .collect();
        object["metadata"]["name"] = json!(format!("{name}-{hash}"));
    }
    super::create_and_print(cx, object, failure).await
}

fn encode(entries: Entries) -> Outcome<Map<String, Value>> {
    let mut data = Map::new();
    for (key, content) in entries {
        let problems = kube_api::names::config_key(&key).join(",");
        if !problems.is_empty() {
            return fail(format!(
                "{} is not valid key name for a Secret {problems}",
                go::quote(&key)
            ));
        }
        if data
            .insert(key.clone(), Value::from(go::base64::encode(content)))
            .is_some()
        {
            return fail(format!(
                "cannot add key {key}, another key by that name already exists"
            ));
        }
    }
    Ok(data)
}

async fn generic(cx: &Cx) -> Outcome {
    let mut object = skeleton("v1", "Secret", single_name(cx)?);
    let data = encode(gather(cx)?)?;
    set_nonempty(&mut object, "data", data);
    set_nonempty(&mut object, "type", cx.text("type"));
    finish(cx, object, "failed to create secret").await
}

async fn tls(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    if cx.text("key").is_empty() || cx.text("cert").is_empty() {
        return fail("key and cert must be specified");
    }
    let file = |path: &str| {
        std::fs::read(path).map_err(|e| {
            Error::Message(format!(
                "Cannot read file {path}, open {path}: {}",
                go::errno(&e)
            ))
        })
    };
    let (certificate, key) = (file(cx.text("cert"))?, file(cx.text("key"))?);
    check_pair(&certificate, &key)?;
    let mut object = skeleton("v1", "Secret", name);
    object["data"] = Value::Object(encode(vec![
        ("tls.crt".to_owned(), certificate),
        ("tls.key".to_owned(), key),
    ])?);
    object["type"] = Value::from("kubernetes.io/tls");
    finish(cx, object, "failed to create secret").await
}

/// Checks that certificate and key parse and belong together.
fn check_pair(certificate: &[u8], key: &[u8]) -> Outcome {
    match net::tls::key_pair(certificate, key) {
        // Go supports more keys than our TLS does, such as RSA with 1024 bits.
        Ok(_) | Err(net::tls::KeyPairError::UnusableKey) => Ok(()),
        Err(error) => fail(error.to_string()),
    }
}

async fn registry(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    let mut object = skeleton("v1", "Secret", name);
    object["type"] = Value::from("kubernetes.io/dockerconfigjson");
    if cx.flags.is_given("from-file") {
        let mut entries = Entries::new();
        for source in cx.flags.list("from-file") {
            from_file(source, &mut entries)?;
        }
        if let [(key, _)] = &mut entries[..]
            && !cx.flags.list("from-file").concat().contains('=')
        {
            ".dockerconfigjson".clone_into(key);
        }
        object["data"] = Value::Object(encode(entries)?);
        return finish(cx, object, "failed to create secret").await;
    }
    let (user, password, server) = (
        cx.text("docker-username"),
        cx.text("docker-password"),
        cx.text("docker-server"),
    );
    if user.is_empty() || password.is_empty() || server.is_empty() {
        return fail(
            "either --from-file or the combination of --docker-username, --docker-password and --docker-server is required",
        );
    }
    // The order of the fields is that of upstream's struct, not the alphabet's.
    let quote = |text: &str| go::json::compact(&Value::from(text));
    let email = match cx.text("docker-email") {
        "" => String::new(),
        email => format!("\"email\":{},", quote(email)),
    };
    let content = format!(
        "{{\"auths\":{{{}:{{\"username\":{},\"password\":{},{email}\"auth\":{}}}}}}}",
        quote(server),
        quote(user),
        quote(password),
        quote(&go::base64::encode(format!("{user}:{password}")))
    );
    object["data"] = Value::Object(encode(vec![(
        ".dockerconfigjson".to_owned(),
        content.into_bytes(),
    )])?);
    finish(cx, object, "failed to create secret").await
}
