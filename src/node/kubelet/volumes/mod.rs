//! Sets up a Pod's volumes and keeps their contents up to date.
//!
//! Source: `pkg/volume` of Kubernetes 1.37.

mod files;
mod host;
mod projection;

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use kube_api::object::{self, list, text};
use sandbox::container::{mount_tmpfs, remove_tree, unmount};
use serde_json::Value;
use tokio::sync::watch;

use crate::{context::Context, downward::quantity, paths::Paths, state};
pub(crate) use files::usage_bytes;
use projection::Projection;

/// The shortest time between updates of mounted ConfigMaps and Secrets, and the longest between retries.
const REFRESH: Duration = Duration::from_secs(2);

/// A volume that is ready to be mounted.
#[derive(Clone)]
pub(crate) struct Volume {
    pub path: PathBuf,
    pub read_only: bool,
}

/// By name.
pub(crate) type Volumes = BTreeMap<String, Volume>;

impl Volume {
    /// Resolves the links in a path below the volume; `None` if it is missing or leads outside.
    pub(crate) fn resolve(&self, below: &Path) -> Option<PathBuf> {
        let root = self.path.canonicalize().ok()?;
        root.join(below)
            .canonicalize()
            .ok()
            .filter(|path| path.starts_with(&root))
    }

    /// Like [`Volume::resolve`], but creates missing directories, with the volume's mode.
    pub(crate) fn sub_path(&self, below: &Path) -> Option<PathBuf> {
        self.resolve(below).or_else(|| {
            let path = self.sub_path(below.parent()?)?.join(below.file_name()?);
            fs::create_dir(&path).ok()?;
            fs::set_permissions(&path, fs::metadata(&self.path).ok()?.permissions()).ok()?;
            Some(path)
        })
    }
}

/// Publishes the volumes once all are ready, then refreshes them for as long as the Pod exists.
pub(crate) async fn manage(
    context: Arc<Context>,
    mut pods: watch::Receiver<Arc<Value>>,
    ready: watch::Sender<Option<Volumes>>,
) {
    let (mut volumes, mut projections) = (Volumes::new(), BTreeMap::<String, Projection>::new());
    let mut failures = 0_u32;
    loop {
        let pod = pods.borrow_and_update().clone();
        let mut errors = Vec::new();
        for spec in list(&pod, "spec.volumes")
            .iter()
            .filter(|spec| is_used(&pod, spec))
        {
            let name = text(spec, "name");
            let outcome = match projection::plugin(spec) {
                Some(plugin) => {
                    let projection = projections.entry(name.into()).or_default();
                    let path = directory(&context.paths, &pod, plugin, spec);
                    let updated = projection.update(&context, &pod, spec, &path).await;
                    updated
                        .map(|()| projected(&pod, name, path))
                        .map_err(|why| set_up_failed(name, &why))
                }
                None if volumes.contains_key(name) => continue,
                None => set_up(&context, &pod, spec).await,
            };
            match outcome {
                Ok(volume) => drop(volumes.insert(name.into(), volume)),
                Err(error) => errors.push(error),
            }
        }
        if errors.is_empty() && ready.borrow().as_ref().map(Volumes::len) != Some(volumes.len()) {
            ready.send_replace(Some(volumes.clone()));
        }
        failures = if errors.is_empty() { 0 } else { failures + 1 };
        // The first retries are quick and silent: what is missing is often just being created.
        for error in errors
            .iter()
            .filter(|_| failures >= 4 && failures.is_power_of_two())
        {
            component::log::error_s(
                "kubelet.go",
                "Unable to attach or mount volumes for pod; skipping pod",
                &[("err", error), ("pod", &object::key(&pod))],
            );
            context
                .recorder
                .record(&pod, "", "Warning", "FailedMount", error);
        }
        let pause = match failures {
            1..=6 => Duration::from_millis(20 << failures),
            _ => REFRESH,
        };
        let is_due = async {
            tokio::time::sleep(pause).await;
            if failures == 0 {
                projection::any_outdated(projections.values_mut()).await;
            }
        };
        tokio::select! {
            changed = pods.changed() => if changed.is_err() { return },
            () = is_due => {}
        }
    }
}

/// A volume of ConfigMaps, Secrets and the like. It is mounted read-only, so the runtime couldn't
/// create the mount points of other volumes in it. As in Kubernetes, they are always directories.
fn projected(pod: &Value, name: &str, path: PathBuf) -> Volume {
    let volume = Volume {
        path,
        read_only: true,
    };
    let target = |mount| Path::new("/").join(text(mount, "mountPath"));
    for (_, spec) in state::specs(pod) {
        let mounts = list(spec, "volumeMounts");
        for outer in mounts.iter().filter(|mount| mount["name"] == name) {
            for inner in mounts.iter().filter(|inner| *inner != outer) {
                if let Ok(below) = target(inner).strip_prefix(target(outer)) {
                    // If this fails, the container's start reports it.
                    volume.sub_path(below);
                }
            }
        }
    }
    volume
}

fn is_used(pod: &Value, volume: &Value) -> bool {
    state::specs(pod).iter().any(|(_, spec)| {
        list(spec, "volumeMounts")
            .iter()
            .chain(list(spec, "volumeDevices"))
            .any(|mount| mount["name"] == volume["name"])
    })
}

fn directory(paths: &Paths, pod: &Value, plugin: &str, spec: &Value) -> PathBuf {
    paths.pod_dir(pod).join(format!(
        "volumes/kubernetes.io~{plugin}/{}",
        text(spec, "name")
    ))
}

fn fs_group(pod: &Value) -> Option<u32> {
    object::int(pod, "spec.securityContext.fsGroup")?
        .try_into()
        .ok()
}

fn set_up_failed(volume: &str, why: &str) -> String {
    format!("MountVolume.SetUp failed for volume {volume:?} : {why}")
}

/// Sets up a volume whose contents aren't the kubelet's.
async fn set_up(context: &Context, pod: &Value, spec: &Value) -> Result<Volume, String> {
    let name = text(spec, "name");
    let kind = spec
        .as_object()
        .and_then(|spec| spec.keys().find(|key| *key != "name"));
    let path = match kind.map_or("emptyDir", String::as_str) {
        "emptyDir" => empty_dir(&context.paths, pod, spec).map_err(|error| go::errno(&error)),
        "hostPath" => host::host_path(&spec["hostPath"]),
        "persistentVolumeClaim" | "ephemeral" => return host::claim(context, pod, spec).await,
        other => Err(format!("kubedrill does not support {other} volumes")),
    };
    path.map(|path| Volume {
        path,
        read_only: false,
    })
    .map_err(|why| set_up_failed(name, &why))
}

fn size_limit_bytes(spec: &Value) -> Option<u64> {
    u64::try_from(quantity(&spec["emptyDir"]["sizeLimit"])?.value())
        .ok()
        .filter(|limit| *limit > 0)
}

/// No volume in memory may be larger than this. A Pod has a limit if all its containers have one.
fn memory_limit_bytes(pod: &Value) -> Option<u64> {
    let is_limited = |owner: &Value| !owner["resources"]["limits"]["memory"].is_null();
    let all = (state::specs(pod).iter())
        .all(|(role, spec)| *role == state::Role::Ephemeral || is_limited(spec));
    let limit = kube_api::pod_resources::limits(pod).get("memory")?.value();
    let limit = u64::try_from(limit).ok()?;
    (limit > 0 && (all || is_limited(&pod["spec"]))).then_some(limit)
}

fn empty_dir(paths: &Paths, pod: &Value, spec: &Value) -> io::Result<PathBuf> {
    let path = directory(paths, pod, "empty-dir", spec);
    let mut is_new = !path.exists();
    fs::create_dir_all(&path)?;
    if spec["emptyDir"]["medium"] == "Memory" {
        let limits = [size_limit_bytes(spec), memory_limit_bytes(pod)];
        is_new = mount_tmpfs(&path, limits.into_iter().flatten().min())?;
    }
    if is_new {
        files::set_mode(&path, 0o777)?;
        files::set_group(&path, fs_group(pod), 0o660)?;
    }
    Ok(path)
}

/// What a volume takes of the node's disk, if it is an `emptyDir`.
pub(crate) fn disk_bytes(paths: &Paths, pod: &Value, spec: &Value) -> u64 {
    if spec["emptyDir"]["medium"] == "Memory" {
        return 0;
    }
    usage_bytes(&directory(paths, pod, "empty-dir", spec))
}

/// The eviction message if an `emptyDir` has outgrown its `sizeLimit`.
pub(crate) fn exceeded_limit(paths: &Paths, pod: &Value) -> Option<String> {
    let exceeds =
        |spec| size_limit_bytes(spec).is_some_and(|limit| disk_bytes(paths, pod, spec) > limit);
    let spec = list(pod, "spec.volumes")
        .iter()
        .find(|spec| exceeds(spec))?;
    Some(format!(
        "Usage of EmptyDir volume {} exceeds the limit {}. ",
        spec["name"], spec["emptyDir"]["sizeLimit"]
    ))
}

/// Removes a Pod's directory with the volumes in it. Blocks.
pub(crate) fn tear_down(paths: &Paths, pod: &Value) {
    let dir = paths.pod_dir(pod);
    for plugin in files::children(&dir.join("volumes")) {
        files::children(&plugin)
            .iter()
            .for_each(|volume| unmount(volume));
    }
    if let Err(error) = remove_tree(&dir) {
        component::log::error_s(
            "kubelet_volumes.go",
            "Failed to remove orphaned pod dir",
            &[("err", &go::errno(&error)), ("podUID", object::uid(pod))],
        );
    }
}
