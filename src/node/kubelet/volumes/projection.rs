//! Volumes whose files come from the API: `configMap`, `secret`, `downwardAPI` and `projected`.

use std::{collections::BTreeMap, fs, future::pending, io, path::Path, time::Duration};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use kube_api::object::{self, list, text};
use kube_api::resources::{CONFIG_MAPS, Resource, SECRETS, SERVICE_ACCOUNTS};
use kube_client::Change;
use net::BoxFuture;
use serde_json::{Value, json};
use tokio::{
    sync::{Notify, Semaphore},
    task::JoinSet,
    time::sleep,
};

use super::{
    files::{self, Files},
    fs_group,
};
use crate::{
    context::{Context, entries},
    downward,
};

/// The field of each kind of volume, and the name of its plugin.
const PLUGINS: [(&str, &str); 4] = [
    ("configMap", "configmap"),
    ("secret", "secret"),
    ("downwardAPI", "downward-api"),
    ("projected", "projected"),
];

/// After a restore of etcd, a watch can miss changes that a read would show.
const MAX_WATCH: Duration = Duration::from_secs(60);

/// `None` for other kinds of volumes.
pub(crate) fn plugin(spec: &Value) -> Option<&'static str> {
    PLUGINS
        .iter()
        .find(|(field, _)| spec.get(field).is_some())
        .map(|(_, plugin)| *plugin)
}

/// One volume.
#[derive(Default)]
pub(crate) struct Projection {
    /// By the index of the source: the API's answer, and a task that ends when that is outdated.
    cache: BTreeMap<usize, (Value, JoinSet<()>)>,
    written: Option<Files>,
}

impl Projection {
    /// Brings the files in `dir` up to date. On failure they stay as they are.
    pub(crate) async fn update(
        &mut self,
        context: &Context,
        pod: &Value,
        spec: &Value,
        dir: &Path,
    ) -> Result<(), String> {
        let sources = spec
            .get("projected")
            .map_or(std::slice::from_ref(spec), |projected| {
                list(projected, "sources")
            });
        let default_mode = PLUGINS
            .iter()
            .find_map(|(field, _)| spec[field]["defaultMode"].as_u64());
        let (mut files, mut errors) = (Files::new(), Vec::new());
        for (index, source) in sources.iter().enumerate() {
            let mut fields = source.as_object().into_iter().flatten();
            let Some((kind, source)) = fields.find(|(field, _)| *field != "name") else {
                continue;
            };
            let cached = self.cache.get_mut(&index);
            if cached.is_none_or(|(_, task)| task.is_empty() || task.try_join_next().is_some()) {
                let fetched = fetch(context, pod, kind, source).await;
                let Ok((answer, expiry)) = fetched.map_err(|error| errors.push(error)) else {
                    continue;
                };
                let mut task = JoinSet::new();
                task.spawn(expiry);
                self.cache.insert(index, (answer, task));
            }
            let projected = project(
                context,
                pod,
                kind,
                source,
                &self.cache[&index].0,
                &mut |item, contents| {
                    let mode = item["mode"].as_u64().or(default_mode).unwrap_or(0o644);
                    files.insert(text(item, "path").into(), (contents, mode as u32));
                },
            );
            errors.extend(projected.err());
        }
        errors.dedup();
        match errors.len() {
            0 => {}
            1 => return Err(errors.remove(0)),
            _ => return Err(format!("[{}]", errors.join(", "))),
        }
        if self.written.as_ref() != Some(&files) {
            write(context, pod, spec, dir, &files).map_err(|error| go::errno(&error))?;
            self.written = Some(files);
        }
        Ok(())
    }
}

/// Completes when a source of one of the volumes has to be fetched again.
pub(crate) async fn any_outdated(volumes: impl Iterator<Item = &mut Projection>) {
    let sources = volumes.flat_map(|volume| volume.cache.values_mut());
    let expiries = FuturesUnordered::from_iter(sources.map(|(_, task)| task.join_next()));
    if expiries.into_future().await.0.is_none() {
        pending().await
    }
}

fn write(
    context: &Context,
    pod: &Value,
    spec: &Value,
    dir: &Path,
    files: &Files,
) -> io::Result<()> {
    // After a restart of the kubelet, a `subPath` may still be using them.
    if files::is_current(dir, files) {
        return Ok(());
    }
    fs::create_dir_all(dir)?;
    if spec.get("configMap").is_some() {
        files::set_mode(dir, 0o777)?;
    } else {
        sandbox::container::mount_tmpfs(dir, super::memory_limit_bytes(pod))?;
    }
    files::write_atomically(dir, files, fs_group(pod), context.now())
}

/// What a source needs from the API, and a future that completes when that may be outdated.
async fn fetch(
    context: &Context,
    pod: &Value,
    kind: &str,
    source: &Value,
) -> Result<(Value, BoxFuture<'static, ()>), String> {
    let resource = match kind {
        "configMap" => &CONFIG_MAPS,
        "secret" => &SECRETS,
        "serviceAccountToken" => {
            let (token, lifetime) = token(context, pod, source).await?;
            return Ok((token, Box::pin(sleep(lifetime))));
        }
        "downwardAPI" => return Ok((Value::Null, Box::pin(pending()))),
        other => return Err(format!("kubedrill does not support {other} projections")),
    };
    let found = context.referenced(resource, pod, source).await?;
    let expiry: BoxFuture<'static, ()> = match object::name(&found) {
        "" => Box::pin(async {}),
        _ if found["immutable"] == true => Box::pin(pending()),
        // Every Pod mounts it, and it hardly ever changes.
        "kube-root-ca.crt" => Box::pin(sleep(Duration::from_secs(600))),
        _ => changed(context, resource, &found),
    };
    Ok((found, expiry))
}

/// Completes when an object changes or can't be watched, and after [`MAX_WATCH`] at the latest.
fn changed(context: &Context, kind: &Resource, known: &Value) -> BoxFuture<'static, ()> {
    let (client, name) = (context.client.clone(), object::name(known));
    let path = kind.path(object::namespace(known), "") + "?fieldSelector=metadata.name%3D" + name;
    let version = object::resource_version(known).to_owned();
    Box::pin(async move {
        // The API server allows 250 streams on the kubelet's connection, which also carries its
        // heartbeats. Any further objects are polled.
        static WATCHES: Semaphore = Semaphore::const_new(100);
        let Ok(_permit) = WATCHES.try_acquire() else {
            return;
        };
        let changed = Notify::new();
        let report = |change| match change {
            Change::Listed(all) if all.first().map(object::resource_version) == Some(&version) => {}
            _ => changed.notify_one(),
        };
        tokio::select! {
            _ = client.list_and_watch(&path, &report) => {}
            () = changed.notified() => {}
            () = sleep(MAX_WATCH) => {}
        }
    })
}

/// A token is renewed after 80 % of its lifetime.
async fn token(
    context: &Context,
    pod: &Value,
    source: &Value,
) -> Result<(Value, Duration), String> {
    let seconds = source["expirationSeconds"].as_u64().unwrap_or(3600);
    let request = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {
        "audiences": source["audience"].as_str().as_slice(),
        "expirationSeconds": seconds,
        "boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": object::name(pod), "uid": object::uid(pod)},
    }});
    let path = SERVICE_ACCOUNTS.path(object::namespace(pod), text(pod, "spec.serviceAccountName"))
        + "/token";
    let answer = context.client.post_path(&path, &request).await;
    Ok((
        answer.map_err(|error| format!("failed to fetch token: {error}"))?,
        Duration::from_secs(seconds / 5 * 4),
    ))
}

/// Calls `add` with the item (`path` and `mode`) and the contents of each of a source's files.
fn project(
    context: &Context,
    pod: &Value,
    kind: &str,
    source: &Value,
    answer: &Value,
    add: &mut dyn FnMut(&Value, Vec<u8>),
) -> Result<(), String> {
    if kind == "serviceAccountToken" {
        let item = json!({"path": source["path"], "mode": fs_group(pod).map(|_| 0o600)});
        add(&item, text(answer, "status.token").into());
    }
    let mut data = entries(answer, "data");
    data.extend(entries(answer, "binaryData"));
    let items = list(source, "items");
    for item in items {
        let key = text(item, "key");
        match (kind, data.get(key)) {
            ("downwardAPI", _) => {
                let allocatable = &context.resources.allocatable;
                add(
                    item,
                    downward::resolve(pod, &Value::Null, item, allocatable)?.into(),
                );
            }
            (_, Some(contents)) => add(item, contents.clone()),
            _ if source["optional"] == true => {}
            ("secret", _) => return Err(format!("references non-existent secret key: {key}")),
            _ => {
                return Err(format!(
                    "configmap references non-existent config key: {key}"
                ));
            }
        }
    }
    if items.is_empty() {
        data.into_iter()
            .for_each(|(key, contents)| add(&json!({"path": key}), contents));
    }
    Ok(())
}
