//! Applies the reclaim policy of a released volume.

use kube_api::object::{self, at, text};
use kube_api::quantity::Quantity;
use kube_api::resources::PODS;
use kube_client::{Phase, Pod, Result};
use serde_json::{Value, json};

use super::Binder;

const PROVISIONED_BY: &str = "pv.kubernetes.io/provisioned-by";
const RECYCLER_PREFIX: &str = "recycler-for-";
const RECYCLE_FAILED: &str = "Recycle failed";

pub(crate) fn is_recycler(pod: &Value) -> bool {
    object::name(pod).starts_with(RECYCLER_PREFIX)
}

/// Whether the volume was provisioned for its claim, and is deleted with it.
pub(crate) fn is_disposable(volume: &Value) -> bool {
    !object::annotation(volume, PROVISIONED_BY).is_empty()
        && text(volume, "spec.persistentVolumeReclaimPolicy") == "Delete"
}

impl Binder {
    pub(super) async fn reclaim(&self, volume: &Value) -> Result<()> {
        match text(volume, "spec.persistentVolumeReclaimPolicy") {
            _ if object::is_deleting(volume) => Ok(()),
            "Delete" => self.delete(volume).await,
            "Recycle" => self.recycle(volume).await,
            _ => Ok(()),
        }
    }

    /// The files stay, as with kubeadm, whose controller manager can't see the node's directories.
    async fn delete(&self, volume: &Value) -> Result<()> {
        let (name, path) = (object::name(volume), text(volume, "spec.hostPath.path"));
        let provisioner = object::annotation(volume, PROVISIONED_BY);
        let is_external = !provisioner.is_empty() && !provisioner.starts_with("kubernetes.io/");
        let why = if is_external || at(volume, "spec.csi").is_object() {
            return Ok(());
        } else if path.is_empty() {
            let plugin = match at(volume, "spec.local").is_object() {
                true => "volume plugin",
                false => "deletable volume plugin",
            };
            format!("error getting deleter volume plugin for volume {name:?}: no {plugin} matched")
        } else if path
            .split_once("/tmp/")
            .is_none_or(|(_, rest)| rest.is_empty())
        {
            format!("host_path deleter only supports /tmp/.+ but received provided {path}")
        } else {
            // The policy may have changed since the cache saw it.
            let version = object::resource_version(volume);
            let options = json!({"preconditions": {"resourceVersion": version}});
            let (client, path) = (&self.shared.client, self.volumes.resource.path("", name));
            return client.delete_path(&path, &options).await.map(drop);
        };
        self.fail(volume, "VolumeFailedDelete", &why).await
    }

    /// Has a Pod empty the volume. A failed attempt isn't repeated.
    async fn recycle(&self, volume: &Value) -> Result<()> {
        // The volume's status records an earlier attempt only in its message.
        if text(volume, "status.message").starts_with(RECYCLE_FAILED) {
            return Ok(());
        }
        let Some(pod) = recycler(volume) else {
            let why = "No recycler plugin found for the volume!";
            return self.fail(volume, "VolumeFailedRecycle", why).await;
        };
        let (client, name) = (&self.shared.client, object::name(&pod).to_owned());
        let pod = match client.get(&PODS, "default", &name).await {
            Err(error) if error.is_not_found() => client.create(&PODS, "default", pod).await?,
            found => found?,
        };
        if !Pod(&pod).is_finished() || object::is_deleting(&pod) {
            return Ok(());
        }
        client.delete(&PODS, "default", &name, "", "").await?;
        let released = text(volume, "status.lastPhaseTransitionTime");
        if text(&pod, "metadata.creationTimestamp") < released {
            // It was left over from an earlier claim. Its deletion triggers the next attempt.
            return Ok(());
        }
        if Pod(&pod).is_in(Phase::Failed) {
            let why = at(&pod, "status.message").as_str();
            let why = why.unwrap_or("pod failed, pod.Status.Message unknown");
            let why = format!("{RECYCLE_FAILED}: failed to recycle volume: {why}");
            return self.fail(volume, "VolumeFailedRecycle", &why).await;
        }
        let subject = self.volumes.resource.with_type_meta(volume);
        self.events
            .normal(&subject, "VolumeRecycled", "Volume recycled");
        self.unbind(volume).await
    }

    async fn fail(&self, volume: &Value, reason: &str, message: &str) -> Result<()> {
        if text(volume, "status.phase") != "Failed" {
            let failed = self.set_phase(volume, "Failed", message).await?;
            self.events.warning(&failed, reason, message);
        }
        Ok(())
    }
}

/// The Pod that empties a volume; `None` if its type can't be recycled.
fn recycler(volume: &Value) -> Option<Value> {
    const GIB: i64 = 1 << 30;
    let mut types = ["hostPath", "nfs"].into_iter();
    let kind = types.find(|kind| volume["spec"][kind].is_object())?;
    let size = Quantity::parse(text(volume, "spec.capacity.storage"));
    let size_gib = size.map_or(0, |size| size.value() / GIB);
    Some(json!({
        "metadata": {"name": format!("{RECYCLER_PREFIX}{}", object::name(volume))},
        "spec": {
            "activeDeadlineSeconds": (30 * size_gib).clamp(60, i32::MAX.into()),
            "restartPolicy": "Never",
            "volumes": [{"name": "vol", kind: volume["spec"][kind]}],
            "containers": [{
                "name": "pv-recycler",
                "image": "registry.k8s.io/build-image/debian-base:bookworm-v1.0.6",
                "command": ["find", "/scrub", "-mindepth", "1", "-delete"],
                "volumeMounts": [{"name": "vol", "mountPath": "/scrub"}],
            }],
        },
    }))
}
