//! Carries out decisions: bindings, conditions, preemptions and their events.

use std::sync::Arc;

use component::Clock;
use http::Method;
use kube_api::object::{self, text};
use kube_api::resources::PODS;
use kube_client::{Client, Informer, Recorder, Result, STRATEGIC_PATCH};
use serde_json::{Value, json};

use crate::cache::PodInfo;
use crate::preemption;

/// The longest message of an event.
const MAX_NOTE_BYTES: usize = 1024;

/// Writes as one profile. Changed Pods go into the informer, so the next decision sees them.
#[derive(Clone)]
pub(crate) struct Writer {
    pub client: Client,
    pub clock: Clock,
    pub events: Recorder,
    pub pods: Arc<Informer>,
}

impl Writer {
    pub(crate) async fn bind(&self, pod: &PodInfo, node: &str) -> Result<()> {
        let (namespace, name) = (&pod.namespace, object::name(&pod.json));
        let binding = json!({"kind": "Binding", "apiVersion": "v1",
            "metadata": {"name": name, "namespace": namespace, "uid": pod.uid()},
            "target": {"kind": "Node", "name": node}});
        (self
            .client
            .post(&PODS, namespace, name, "binding", &binding))
        .await?;
        let message = format!("Successfully assigned {namespace}/{name} to {node}");
        let events = self.events.with_action("Binding");
        events.normal(&reference(pod), "Scheduled", message);
        Ok(())
    }

    /// Records the event `FailedScheduling`.
    pub(crate) fn warn(&self, pod: &PodInfo, why: &str) {
        let mut note = why.to_owned();
        if note.len() > MAX_NOTE_BYTES {
            let end = (0..=MAX_NOTE_BYTES - 4).rfind(|&end| note.is_char_boundary(end));
            note.replace_range(end.unwrap_or(0).., " ...");
        }
        let events = self.events.with_action("Scheduling");
        events.warning(&reference(pod), "FailedScheduling", note);
    }

    /// Sets the condition `PodScheduled`, and the nominated node, which may be empty.
    pub(crate) async fn mark_unschedulable(
        &self,
        pod: &PodInfo,
        why: &str,
        node: &str,
    ) -> Result<()> {
        let before = object::condition(&pod.json, "PodScheduled");
        let before = before.filter(|condition| condition["status"] == "False");
        if pod.nominated_node() == node && before.is_some_and(|old| old["message"] == why) {
            return Ok(());
        }
        let since = before.map_or_else(
            || self.clock.rfc3339(),
            |old| text(old, "lastTransitionTime").to_owned(),
        );
        let condition = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable",
            "message": why, "lastTransitionTime": since,
            "observedGeneration": pod.json["metadata"]["generation"]});
        let mut new = PODS.with_type_meta(&pod.json);
        object::set_condition(&mut new, condition);
        self.write_status(new, node).await
    }

    pub(crate) async fn clear_nomination(&self, pod: &PodInfo) -> Result<()> {
        self.write_status(PODS.with_type_meta(&pod.json), "").await
    }

    async fn write_status(&self, mut pod: Value, nominated: &str) -> Result<()> {
        object::remove(&mut pod, "status.nominatedNodeName");
        object::set_nonempty(&mut pod, "status.nominatedNodeName", nominated);
        let written = self.client.update(&PODS, &pod, "status").await?;
        self.pods.observe(&written);
        Ok(())
    }

    /// Marks a victim as disrupted, and deletes it with its usual grace period.
    pub(crate) async fn preempt(
        &self,
        victim: &PodInfo,
        preemptor: &PodInfo,
        node: &str,
    ) -> Result<()> {
        let scheduler = preemptor.view().scheduler_name();
        let condition = json!({"type": "DisruptionTarget", "status": "True",
            "reason": preemption::REASON, "lastTransitionTime": self.clock.rfc3339(),
            "message": format!("{scheduler}: preempting to accommodate a higher priority pod"),
            "observedGeneration": victim.json["metadata"]["generation"]});
        let identity = json!({"uid": victim.uid()});
        let patch = json!({"metadata": identity, "status": {"conditions": [condition]}});
        let path = PODS.path(&victim.namespace, object::name(&victim.json));
        let (status, headers) = (
            format!("{path}/status"),
            [("content-type", STRATEGIC_PATCH)],
        );
        (self
            .client
            .json(Method::PATCH, &status, &headers, patch.to_string().into()))
        .await?;
        let options =
            json!({"kind": "DeleteOptions", "apiVersion": "v1", "preconditions": identity});
        let deleted = self.client.delete_path(&path, &options).await?;
        if object::is_deleting(&deleted) {
            self.pods.observe(&deleted);
        }
        let message = format!("Preempted by pod {} on node {node}", preemptor.uid());
        let events = self.events.with_action("Preempting");
        events.normal(&reference(victim), "Preempted", message);
        Ok(())
    }
}

/// As much of a Pod as an event needs.
fn reference(pod: &PodInfo) -> Value {
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {
        "name": object::name(&pod.json), "namespace": pod.namespace, "uid": pod.uid(),
        "resourceVersion": object::resource_version(&pod.json)}})
}
