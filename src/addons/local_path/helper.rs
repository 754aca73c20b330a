//! The helper Pod, which makes or removes a volume's directory on its node.

use std::time::Duration;

use kube_api::object::{self, at, list, text};
use kube_api::quantity::Quantity;
use kube_api::resources::PODS;
use kube_client::{Client, Phase, Pod};
use serde_json::{Value, json};

use crate::config::{Config, clean};
use crate::{Settings, volume};

const MAX_NAME_CHARS: usize = 128;

/// What a helper Pod does to a directory.
#[derive(Clone, Copy)]
pub(crate) enum Action {
    Create,
    Delete,
}

impl Action {
    /// The word for it in names and messages.
    pub(crate) fn verb(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Delete => "delete",
        }
    }
}

/// The Pod for an action. `template` is the text of `helperPod.yaml`.
pub(crate) fn pod(
    template: &str,
    action: Action,
    volume: &Value,
    config: &Config,
    settings: &Settings,
) -> Result<Value, String> {
    let mut pod = go::yaml::parse_one(template)
        .map_err(|why| format!("invalid helper pod template: {why}"))?;
    let mut containers = list(&pod, "spec.containers").to_vec();
    let Some(container) = containers.first_mut().filter(|first| first.is_object()) else {
        return Err("helper pod template does not specify any container".to_owned());
    };
    let path = clean(volume::path(volume));
    let Some((parent, _)) = path
        .rsplit_once('/')
        .filter(|(parent, _)| parent.starts_with('/'))
    else {
        return Err(format!(
            "invalid path {path} for {}: cannot find parent dir or volume dir or parent dir is relative",
            action.verb()
        ));
    };
    let (script, command) = match action {
        Action::Create => ("setup", &config.setup_command),
        Action::Delete => ("teardown", &config.teardown_command),
    };
    let host_path = json!({"path": parent, "type": "DirectoryOrCreate"});
    append(
        &mut pod,
        "spec.volumes",
        json!({"name": "data", "hostPath": host_path}),
    );
    append(
        container,
        "volumeMounts",
        json!({"name": "data", "mountPath": parent}),
    );
    container["command"] = json!([command]);
    if command.is_empty() {
        let source =
            json!({"name": settings.config_map, "items": [{"key": script, "path": script}]});
        append(
            &mut pod,
            "spec.volumes",
            json!({"name": "script", "configMap": source}),
        );
        append(
            container,
            "volumeMounts",
            json!({"name": "script", "mountPath": "/script"}),
        );
        container["command"] = json!(["/bin/sh", format!("/script/{script}")]);
    }
    let size = Quantity::parse(text(volume, "spec.capacity.storage"));
    let size_bytes = size.map_or(0, Quantity::value).to_string();
    let mode = text(volume, "spec.volumeMode");
    for (name, value) in [
        ("VOL_DIR", &*path),
        ("VOL_MODE", mode),
        ("VOL_SIZE_BYTES", &*size_bytes),
    ] {
        append(container, "env", json!({"name": name, "value": value}));
    }
    container["args"] = json!([
        "-p",
        path,
        "-s",
        size_bytes,
        "-m",
        mode,
        "-a",
        action.verb()
    ]);

    let name = [object::name(&pod), action.verb(), object::name(volume)].join("-");
    let name = String::from_iter(name.chars().take(MAX_NAME_CHARS));
    for (path, value) in [
        ("metadata.name", json!(name)),
        ("metadata.namespace", json!(settings.namespace)),
        ("spec.containers", json!(containers)),
        ("spec.nodeName", json!(volume::node(volume))),
        ("spec.restartPolicy", json!("Never")),
        ("spec.serviceAccountName", json!(settings.service_account)),
    ] {
        object::set(&mut pod, path, value);
    }
    Ok(pod)
}

fn append(object: &mut Value, path: &str, item: Value) {
    let items = list(object, path).iter().cloned().chain([item]).collect();
    object::set(object, path, items);
}

/// Runs the Pod to its end, and deletes it. One that an earlier run left behind is taken over.
pub(crate) async fn run(client: &Client, pod: &Value, timeout_s: u32) -> Result<(), String> {
    let (namespace, name) = (object::namespace(pod), object::name(pod));
    match client.create(&PODS, namespace, pod.clone()).await {
        Err(error) if !error.is_conflict() => return Err(error.to_string()),
        _ => {}
    }
    let timeout = Duration::from_secs(timeout_s.into());
    let outcome = tokio::time::timeout(timeout, wait(client, namespace, name)).await;
    if let Err(error) = client.delete(&PODS, namespace, name, "", "").await {
        component::log::error(
            "provisioner.go",
            &format!("unable to delete the helper pod: {error}"),
        );
    }
    outcome.unwrap_or_else(|_| Err(format!("create process timeout after {timeout_s} seconds")))
}

async fn wait(client: &Client, namespace: &str, name: &str) -> Result<(), String> {
    let mut pause = Duration::from_millis(50);
    loop {
        tokio::time::sleep(pause).await;
        pause = (pause * 5 / 4).min(Duration::from_secs(1));
        let pod = client.get(&PODS, namespace, name).await;
        let pod = pod.map_err(|error| error.to_string())?;
        if Pod(&pod).is_in(Phase::Succeeded) {
            return Ok(());
        }
        if Pod(&pod).is_in(Phase::Failed) {
            let status = &at(&pod, "status.containerStatuses")[0];
            let why = match object::int(status, "state.terminated.exitCode") {
                Some(code) => format!("exit code {code}"),
                None => text(&pod, "status.message").to_owned(),
            };
            return Err(format!("the helper pod {name} failed: {why}"));
        }
    }
}
