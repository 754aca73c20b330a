//! The `scale` subresource of an autoscaler's target.

use std::sync::Arc;

use kube_api::object::{self, list, text};
use kube_api::request::escape;
use kube_api::resources::{Registry, Resource, discovery, split_api_version};
use kube_client::Client;
use serde_json::Value;

use super::number;

/// How often an update is tried if others keep changing the target.
const ATTEMPTS: u32 = 5;

pub(crate) struct Target {
    path: String,
    scale: Value,
}

impl Target {
    /// Reads the scale. Of the reference's `apiVersion`, only the group counts.
    pub(crate) async fn find(client: &Client, autoscaler: &Value) -> Result<Self, String> {
        let reference = &autoscaler["spec"]["scaleTargetRef"];
        let resource = find_kind(client, reference).await?;
        let name = escape(text(reference, "name"));
        let path = resource.path(object::namespace(autoscaler), &name) + "/scale";
        let scale = client.get_path(&path).await.map_err(|e| e.to_string())?;
        Ok(Self { path, scale })
    }

    /// The number that the target asks for.
    pub(crate) fn replicas(&self) -> i64 {
        number(&self.scale, "spec.replicas")
    }

    /// The number that it has.
    pub(crate) fn observed_replicas(&self) -> i64 {
        number(&self.scale, "status.replicas")
    }

    pub(crate) fn selector(&self) -> &str {
        text(&self.scale, "status.selector")
    }

    pub(crate) async fn resize(
        &mut self,
        client: &Client,
        replicas: i64,
    ) -> kube_client::Result<()> {
        let mut attempt = 1;
        loop {
            object::set(&mut self.scale, "spec.replicas", replicas.into());
            match client.put_path(&self.path, &self.scale).await {
                Err(error) if error.is_conflict() && attempt < ATTEMPTS => attempt += 1,
                outcome => return outcome.map(drop),
            }
            self.scale = client.get_path(&self.path).await?;
        }
    }
}

/// The kind that a `CrossVersionObjectReference` names. Discovery is asked unless it is built in.
pub(crate) async fn find_kind(client: &Client, reference: &Value) -> Result<Arc<Resource>, String> {
    let (group, _) = split_api_version(text(reference, "apiVersion"));
    let kind = text(reference, "kind");
    let find = |registry: &Registry| {
        let mut all = registry.iter();
        all.find(|one| one.group == group && one.kind == kind)
            .cloned()
    };
    if let Some(found) = find(Registry::builtin()) {
        return Ok(found);
    }
    for version in versions(client, group).await? {
        let resources = client.get_path(&format!("/apis/{version}")).await;
        let mut registry = Registry::default();
        let resources = resources.map_err(|error| error.to_string())?;
        discovery::read_resource_list(&mut registry, &version, &resources);
        if let Some(found) = find(&registry) {
            return Ok(found);
        }
    }
    Err(format!("no matches for kind {kind:?} in group {group:?}"))
}

/// The `apiVersion`s of a named group, the preferred one first; none if it isn't served.
pub(crate) async fn versions(client: &Client, group: &str) -> Result<Vec<String>, String> {
    match client.get_path(&format!("/apis/{}", escape(group))).await {
        Ok(found) => Ok((list(&found, "versions").iter())
            .map(|version| text(version, "groupVersion").to_owned())
            .collect()),
        Err(error) if error.is_not_found() => Ok(Vec::new()),
        Err(error) => Err(error.to_string()),
    }
}
