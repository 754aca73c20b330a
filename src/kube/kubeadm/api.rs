//! Requests to the API server. A dry run shows them, and sends only those that read.

use std::time::Duration;

use kube_api::object::{self, text};
use kube_api::resources::{Registry, Resource};
use kube_client::Client;
use serde_json::Value;

use crate::credentials::Credentials;
use crate::error::{Context as _, Result};
use crate::host::block_on;
use crate::wait::poll;

#[derive(Clone)]
pub(crate) struct Api {
    pub client: Client,
    pub is_dry_run: bool,
    /// How long to repeat a request that fails.
    pub timeout: Duration,
}

impl Api {
    pub(crate) fn new(credentials: &Credentials, is_dry_run: bool) -> Result<Self> {
        let timeout = crate::config::Timeouts::default().api_call.into();
        Ok(Self {
            client: credentials.client()?,
            is_dry_run,
            timeout,
        })
    }

    /// A client with the kubeconfig in a file.
    pub(crate) fn load(path: &str, is_dry_run: bool) -> Result<Self> {
        Self::new(
            &Credentials::load(path).context("failed to load admin kubeconfig")?,
            is_dry_run,
        )
    }

    /// In a dry run, shows a request and returns `true`.
    fn shows(&self, verb: &str, resource: &Resource, namespace: &str, name: &str) -> bool {
        if self.is_dry_run {
            let group = if resource.group.is_empty() {
                "core"
            } else {
                &resource.group
            };
            say!(
                "[dryrun] Would perform action {verb} on resource {:?} in API group \"{group}/{}\"",
                resource.plural,
                resource.version
            );
            if !name.is_empty() {
                say!("[dryrun] Resource name {name:?}, namespace {namespace:?}");
            }
        }
        self.is_dry_run
    }

    pub(crate) fn get(
        &self,
        resource: &Resource,
        namespace: &str,
        name: &str,
    ) -> kube_client::Result<Value> {
        self.shows("GET", resource, namespace, name);
        block_on(self.client.get(resource, namespace, name))
    }

    /// Like [`Api::get`]; `None` if there is no such object. A dry run needs no cluster.
    pub(crate) fn find(
        &self,
        resource: &Resource,
        namespace: &str,
        name: &str,
    ) -> Result<Option<Value>> {
        match self.get(resource, namespace, name) {
            Ok(found) => Ok(Some(found)),
            Err(_) if self.is_dry_run => {
                say!(
                    "[dryrun] Real object does not exist. Attempting to GET from followup reactors or from the fake client tracker"
                );
                Ok(None)
            }
            Err(error) if error.is_not_found() => Ok(None),
            Err(error) => Err(error.to_string()),
        }
    }

    /// `query` has selectors, such as `labelSelector=tier%3Dcontrol-plane`.
    pub(crate) fn list(
        &self,
        resource: &Resource,
        namespace: &str,
        query: &str,
    ) -> Result<Vec<Value>> {
        self.shows("LIST", resource, namespace, "");
        let list = block_on(self.client.list(resource, namespace, query));
        Ok(object::list(&list.map_err(|error| error.to_string())?, "items").to_vec())
    }

    pub(crate) fn create(&self, resource: &Resource, new: &Value) -> kube_client::Result<Value> {
        if self.shows("CREATE", resource, "", "") {
            return Ok(attached(new));
        }
        block_on(
            self.client
                .create(resource, object::namespace(new), new.clone()),
        )
    }

    fn update(&self, resource: &Resource, new: &Value) -> kube_client::Result<Value> {
        if self.shows("UPDATE", resource, "", "") {
            return Ok(attached(new));
        }
        block_on(self.client.update(resource, new, ""))
    }

    /// Applies a merge patch to an object that has no namespace.
    pub(crate) fn patch(&self, resource: &Resource, name: &str, patch: &Value) -> Result {
        if self.shows("PATCH", resource, "", name) {
            attached(patch);
            return Ok(());
        }
        block_on(self.client.patch(resource, "", name, "", patch))
            .map(drop)
            .map_err(|error| error.to_string())
    }

    pub(crate) fn delete(&self, resource: &Resource, namespace: &str, name: &str) -> Result {
        if self.shows("DELETE", resource, namespace, name) {
            return Ok(());
        }
        block_on(self.client.delete(resource, namespace, name, "", ""))
            .map_err(|error| error.to_string())
    }

    /// Creates an object or replaces it, and returns what the server has then.
    pub(crate) fn apply(&self, new: &Value) -> Result<Value> {
        let kind = text(new, "kind");
        let resource = Registry::builtin()
            .by_kind(text(new, "apiVersion"), kind)
            .ok_or_else(|| format!("unknown kind {kind:?}"))?;
        poll(self.timeout, || {
            let old = self
                .find(resource, object::namespace(new), object::name(new))
                .context(format!("unable to get {kind}"))?;
            let (verb, written) = match old {
                Some(_) => ("update", self.update(resource, new)),
                None => ("create", self.create(resource, new)),
            };
            // Repeating an invalid request doesn't help.
            let is_final = written
                .as_ref()
                .err()
                .is_none_or(|error| error.code().is_some_and(|code| code == 422));
            let written = written.context(format!("unable to {verb} {kind}"));
            if is_final {
                Ok(written)
            } else {
                written.map(Ok)
            }
        })?
    }

    pub(crate) fn apply_all(&self, objects: &[Value]) -> Result {
        objects.iter().try_for_each(|new| self.apply(new).map(drop))
    }
}

fn attached(object: &Value) -> Value {
    say!("[dryrun] Attached object:\n{}", go::yaml::to_string(object));
    object.clone()
}
