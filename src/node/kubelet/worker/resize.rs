//! Gives running containers the resources that were allocated to them.

use cri::{method, v1};

use super::Worker;
use crate::{
    downward::quantity,
    spec,
    state::{self, Applied},
};

impl Worker {
    /// Updates the containers that needn't restart for it, and records how the resize went. After a
    /// failure, the next sync tries again.
    pub(super) async fn resize(&mut self) {
        let mut failure = None;
        for index in 0..self.slots.len() {
            let container = &self.state.containers[index];
            if !container.outdated_resources(&self.pod).is_empty()
                && !container.needs_restart_to_resize(&self.pod)
            {
                failure = failure.or(self.resize_container(index).await.err());
            }
        }
        if let Some(error) = &failure
            && failure != self.state.resize_error
        {
            let message = state::resize_message("error", &self.pod, error);
            self.record(None, "Warning", "ResizeError", &message);
        }
        if failure.is_some() {
            self.sync_in(super::SLOW_RETRY);
        }
        self.state.resize_error = failure;
        if self.has_resize_begun && !self.state.is_resizing(&self.pod) {
            self.has_resize_begun = false;
            let message = state::resize_message("completed", &self.pod, "");
            self.record(None, "Normal", "ResizeCompleted", &message);
        }
    }

    async fn resize_container(&mut self, index: usize) -> Result<(), String> {
        let container = &self.state.containers[index];
        let Some(id) = container.running().map(|run| run.status.id.clone()) else {
            return Ok(());
        };
        let resources = spec::container::resources(&self.pod, &container.spec);
        let limit = resources.memory_limit_in_bytes;
        let old_limit = quantity(container.applied.limit("memory")).map(|old| old.value());
        if limit > 0 && old_limit.is_none_or(|old| old == 0 || limit < old) {
            let used = self.memory_bytes(&id).await.map_err(cri::describe)?;
            if used >= limit.unsigned_abs() {
                return Err(format!(
                    "cannot decrease memory limits: attempting to set container {:?} memory limit \
                     ({limit}) below current usage ({used})",
                    container.name()
                ));
            }
        }
        let request = v1::UpdateContainerResourcesRequest {
            container_id: id,
            linux: Some(resources),
            ..Default::default()
        };
        let update = (self.runtime()).call(method::UPDATE_CONTAINER_RESOURCES, &request);
        update.await.map_err(cri::describe)?;
        let container = &mut self.state.containers[index];
        container.applied = Applied::new(&self.pod, &container.spec);
        Ok(())
    }

    async fn memory_bytes(&self, id: &str) -> cri::Result<u64> {
        let request = v1::Id { id: id.into() };
        let response = (self.runtime()).call(method::CONTAINER_STATS, &request);
        let memory = response.await?.stats.and_then(|stats| stats.memory);
        let used = memory.and_then(|memory| memory.working_set_bytes);
        Ok(used.map_or(0, |bytes| bytes.value))
    }
}
