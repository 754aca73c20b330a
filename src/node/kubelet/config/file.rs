//! Reads the configuration file and the drop-in files of `--config-dir`.
//!
//! Sources: `cmd/kubelet/app/server.go` and `pkg/kubelet/kubeletconfig` of Kubernetes 1.37.

use std::{
    fs,
    path::{Path, PathBuf},
};

use component::log;
use kube_api::object::{self, text};
use serde_json::{Value, json};

use super::schema;

pub(crate) const API_VERSION: &str = "kubelet.config.k8s.io/v1beta1";
pub(crate) const KIND: &str = "KubeletConfiguration";

/// The fields in which a relative path starts at the file's directory.
const PATHS: &str = "staticPodPath authentication.x509.clientCAFile tlsCertFile tlsPrivateKeyFile \
    resolvConf volumePluginDir podLogsDir";

const DEFAULT_HARD_THRESHOLDS: [(&str, &str); 5] = [
    ("imagefs.available", "15%"),
    ("imagefs.inodesFree", "5%"),
    ("memory.available", "100Mi"),
    ("nodefs.available", "10%"),
    ("nodefs.inodesFree", "5%"),
];

/// The configuration of a kubelet without a file, which keeps the open defaults of old releases.
pub(crate) fn without_file() -> Value {
    let mut config = json!({
        "authentication": {"anonymous": {"enabled": true}, "webhook": {"enabled": false}},
        "authorization": {"mode": "AlwaysAllow"},
        "readOnlyPort": 10255,
    });
    schema::set_defaults(&mut config);
    config
}

/// `what` is how errors name the file.
fn read(path: &Path, what: &str) -> Result<String, String> {
    let name = path.display();
    let bytes = fs::read(path).map_err(|error| {
        let call = if path.is_dir() { "read" } else { "open" };
        let why = go::errno(&error);
        format!("failed to read {what} {name:?}, error: {call} {name}: {why}")
    })?;
    if bytes.is_empty() {
        return Err(format!("kubelet config file {name:?} was empty"));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// The first document, and the messages about keys that it repeats.
fn parse(source: &str) -> Result<(Value, Vec<String>), String> {
    let (config, repeated) =
        go::yaml::parse_strict(source, usize::MAX).map_err(|error| error.to_string())?;
    let found = match config {
        Value::Null | Value::Object(_) => None,
        Value::Array(_) => Some("array"),
        Value::Bool(_) => Some("bool"),
        Value::Number(_) => Some("number"),
        Value::String(_) => Some("string"),
    };
    if let Some(found) = found {
        return Err(format!(
            "couldn't get version/kind; json parse error: json: cannot unmarshal {found} into Go \
             value of type struct {{ APIVersion string \"json:\\\"apiVersion,omitempty\\\"\"; Kind \
             string \"json:\\\"kind,omitempty\\\"\" }}"
        ));
    }
    match text(&config, "kind") {
        "" => Err(format!("Object 'Kind' is missing in '{source}'")),
        _ => Ok((config, repeated)),
    }
}

/// The configuration, and what a strict decoder says about it if it has unknown or repeated fields.
pub(super) fn decode(source: &str) -> Result<(Value, Option<String>), String> {
    let (mut config, repeated) = parse(source)?;
    match (text(&config, "apiVersion"), text(&config, "kind")) {
        (API_VERSION, KIND) => {}
        ("", _) => return Err(format!("Object 'apiVersion' is missing in '{source}'")),
        (version, kind) => {
            return Err(format!(
                "no kind {kind:?} is registered for version {version:?} in scheme \
                 \"pkg/kubelet/apis/config/scheme/scheme.go:33\""
            ));
        }
    }
    let unknown = schema::conform(&mut config)?;
    let mut problems = Vec::new();
    if !repeated.is_empty() {
        let lines = repeated.join("\n  ");
        problems.push(format!("yaml: unmarshal errors:\n  {lines}"));
    }
    problems.extend(unknown.iter().map(|path| format!("unknown field {path:?}")));
    let strict = format!("strict decoding error: {}", problems.join(", "));
    Ok((config, (!problems.is_empty()).then_some(strict)))
}

/// Reads the file of `--config`, and fills in the defaults.
pub(crate) fn load(name: &str) -> Result<Value, String> {
    let path = std::path::absolute(name).unwrap_or_else(|_| name.into());
    let decoded = read(&path, "kubelet config file")
        .and_then(|source| decode(&source).map_err(|why| format!("failed to decode: {why}")));
    let (mut config, strict_error) = decoded.map_err(|why| {
        format!(
            "failed to load kubelet config file, path: {name}, error: failed to load Kubelet \
             config file {name}, error {why}"
        )
    })?;
    if let Some(error) = strict_error {
        let message = "Using lenient decoding as strict decoding failed";
        log::info_s("codec.go", message, &[("err", &error)]);
    }
    schema::set_defaults(&mut config);
    for field in PATHS.split(' ') {
        if !text(&config, field).is_empty() {
            let full = path.with_file_name("").join(text(&config, field));
            object::set(&mut config, field, full.to_string_lossy().into());
        }
    }
    if config["evictionHard"].is_null() || config["mergeDefaultEvictionSettings"] == true {
        for (signal, threshold) in DEFAULT_HARD_THRESHOLDS {
            if config["evictionHard"][signal].is_null() {
                config["evictionHard"][signal] = threshold.into();
            }
        }
    }
    Ok(config)
}

/// The files that end in `.conf`, in lexical order, also those in subdirectories.
fn drop_ins(path: &Path) -> Result<Vec<PathBuf>, String> {
    let failed = |call, error| format!("{call} {}: {}", path.display(), go::errno(&error));
    let metadata = fs::symlink_metadata(path).map_err(|error| failed("lstat", error))?;
    if !metadata.is_dir() {
        let is_wanted = path.to_string_lossy().ends_with(".conf");
        return Ok(Vec::from_iter(is_wanted.then(|| path.to_owned())));
    }
    let entries = fs::read_dir(path).map_err(|error| failed("open", error))?;
    let mut children = Vec::from_iter(entries.flatten().map(|entry| entry.path()));
    children.sort();
    let found: Result<Vec<_>, _> = children.iter().map(|child| drop_ins(child)).collect();
    Ok(found?.concat())
}

fn load_drop_in(path: &Path) -> Result<Value, String> {
    let failed = |why| {
        format!(
            "failed to load kubelet dropin file, path: {}, {why}",
            path.display()
        )
    };
    let parsed = read(path, "drop-in kubelet config file").and_then(|source| parse(&source));
    let (patch, _) = parsed.map_err(|why| failed(format!("error: {why}")))?;
    match (text(&patch, "apiVersion"), text(&patch, "kind")) {
        (API_VERSION, KIND) => Ok(patch),
        (version, kind) => {
            let (group, version) = object::split_api_version(version);
            let found = format!("{group}/{version}, Kind={kind}");
            Err(failed(format!("unknown apiVersion/kind: {found}")))
        }
    }
}

/// Applies the files of `--config-dir` as merge patches.
pub(crate) fn merge_drop_ins(mut config: Value, dir: &str) -> Result<Value, String> {
    let failed = |why| format!("failed to merge kubelet configs: {why}");
    let patches: Result<Vec<Value>, String> = drop_ins(Path::new(dir))
        .and_then(|files| files.iter().map(|file| load_drop_in(file)).collect());
    let patches = patches.map_err(|why| {
        failed(format!(
            "failed to walk through kubelet dropin directory {dir:?}: {why}"
        ))
    })?;
    for patch in patches {
        config = kube_api::patch::merge_patch(&config, &patch);
    }
    schema::conform(&mut config).map_err(|why| {
        failed(format!(
            "failed to unmarshal merged JSON into kubelet configuration: {why}"
        ))
    })?;
    schema::set_defaults(&mut config);
    Ok(config)
}
