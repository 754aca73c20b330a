//! Enforces the limits on what a Pod writes to the node's disk.
//!
//! Source: `pkg/kubelet/eviction` of Kubernetes 1.37.

use cri::{method, v1};
use kube_api::{object, pod_resources, quantity::Quantity};

use super::Worker;
use crate::{downward::quantity, volumes};

const RESOURCE: &str = "ephemeral-storage";

fn exceeds(bytes: u64, limit: Quantity) -> bool {
    u64::try_from(limit.value()).is_ok_and(|limit| limit > 0 && bytes > limit)
}

impl Worker {
    /// The eviction message if an `emptyDir`, the Pod or a container has outgrown its limit.
    pub(super) async fn exceeded_disk_limit(&self) -> Option<String> {
        let paths = &self.context.paths;
        if let Some(message) = volumes::exceeded_limit(paths, &self.pod) {
            return Some(message);
        }
        let pod_limit = *pod_resources::limits(&self.pod).get(RESOURCE)?;
        let mut total: u64 = (object::list(&self.pod, "spec.volumes").iter())
            .map(|spec| volumes::disk_bytes(paths, &self.pod, spec))
            .sum();
        let mut message = None;
        for container in &self.state.containers {
            let Some(run) = container.running() else {
                continue;
            };
            let name = container.name();
            let used = self.layer_bytes(&run.status.id).await.unwrap_or(0)
                + volumes::usage_bytes(&paths.log_dir(&self.pod).join(name));
            total += used;
            let limit = quantity(&container.spec["resources"]["limits"][RESOURCE]);
            if let Some(limit) = limit.filter(|limit| exceeds(used, *limit)) {
                message.get_or_insert(format!(
                    "Container {name} exceeded its local ephemeral storage limit \"{limit}\". "
                ));
            }
        }
        if exceeds(total, pod_limit) {
            return Some(format!(
                "Pod ephemeral local storage usage exceeds the total limit of containers {pod_limit}. "
            ));
        }
        message
    }

    /// The size of a container's writable layer.
    async fn layer_bytes(&self, id: &str) -> Option<u64> {
        let (runtime, id) = (self.runtime(), v1::Id { id: id.into() });
        let response = runtime.call(method::CONTAINER_STATS, &id).await.ok()?;
        Some(response.stats?.writable_layer?.used_bytes?.value)
    }
}
