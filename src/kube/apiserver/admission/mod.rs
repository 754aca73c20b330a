//! Admission control. Plugins first change a write ([`Request::mutate`]), and check it once it has
//! passed validation ([`Request::validate`]). `chain.rs` lists them in order.
//!
//! Source: `plugin/pkg/admission` and `apiserver/pkg/admission/plugin` (1.37).

use std::sync::Arc;

use kube_api::object::{self, list, set, text};
use kube_api::resources::Resource;
use net::BoxFuture;
use serde_json::Value;

use crate::app::App;
use crate::notes::Notes;
use crate::status::Failure;
use crate::user::User;

mod always_pull_images;
mod certificates;
mod chain;
mod claim_resize;
mod config;
mod default_class;
mod expressions;
mod external_ips;
mod image_policy;
mod limit_ranger;
mod matching;
mod namespace;
mod node_restriction;
mod node_selector;
mod node_taint;
mod pod_resize;
mod pod_security;
mod policies;
mod priority;
mod quota;
mod runtime_class;
mod service_account;
mod storage_protection;
mod tolerations;
mod topology_labels;
mod webhooks;

pub(crate) use config::configure;

type Verdict = Result<(), Failure>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operation {
    Create,
    Update,
    Delete,
    /// `exec`, `attach`, `portforward` and `proxy`.
    Connect,
}

impl Operation {
    fn name(self) -> &'static str {
        ["CREATE", "UPDATE", "DELETE", "CONNECT"][self as usize]
    }
}

/// A write to admit. The new object is passed separately, and is null for a deletion.
pub(crate) struct Request<'a> {
    pub app: &'a App,
    pub user: &'a User,
    pub notes: &'a Notes,
    pub operation: Operation,
    pub resource: &'a Resource,
    /// Empty for the object itself.
    pub subresource: &'a str,
    /// Empty for cluster-scoped objects.
    pub namespace: &'a str,
    /// The object's name, or its `generateName` as long as it has none.
    pub name: String,
    /// The stored object; null unless it is being updated or deleted.
    pub old: &'a Value,
    pub dry_run: bool,
}

impl<'a> Request<'a> {
    /// Runs the mutating phase.
    pub(crate) fn mutate(&'a self, object: &'a mut Value) -> BoxFuture<'a, Verdict> {
        Box::pin(chain::mutate(self, object))
    }

    /// Runs the validating phase, which also charges quotas.
    pub(crate) fn validate(&'a self, object: &'a Value) -> BoxFuture<'a, Verdict> {
        Box::pin(chain::validate(self, object))
    }

    /// Runs both phases, for requests that need nothing in between.
    pub(crate) async fn admit(&self, object: &mut Value) -> Verdict {
        self.mutate(object).await?;
        self.validate(object).await
    }

    fn is_create(&self) -> bool {
        self.operation == Operation::Create
    }

    fn forbidden(&self, why: impl AsRef<str>) -> Failure {
        let name = if self.name.is_empty() {
            "Unknown"
        } else {
            &self.name
        };
        Failure::forbidden(self.resource, name, why.as_ref())
    }

    /// An object that is cluster-scoped or in the request's namespace.
    fn find(
        &'a self,
        kind: &'a Resource,
        name: &'a str,
    ) -> BoxFuture<'a, Result<Option<Arc<Value>>, Failure>> {
        Box::pin(self.app.lookup(kind, self.namespace, name))
    }

    /// All objects of a kind that are cluster-scoped or in the request's namespace.
    async fn list(&self, kind: &Resource) -> Result<Vec<Arc<Value>>, Failure> {
        self.app
            .caches
            .list(kind, self.namespace)
            .await
            .ok_or_else(|| self.forbidden("not yet ready to handle request"))
    }
}

/// The name for [`Request::name`].
pub(crate) fn name_of(object: &Value) -> &str {
    match object::name(object) {
        "" => text(object, "metadata.generateName"),
        name => name,
    }
}

/// Appends to the list at `path`, unless it has the item.
fn append_unique(object: &mut Value, path: &str, item: Value) {
    let mut items = list(object, path).to_vec();
    if !items.contains(&item) {
        items.push(item);
        set(object, path, items.into());
    }
}

/// The items of a list in the object's spec.
fn spec_items<'a>(object: &'a mut Value, field: &str) -> &'a mut [Value] {
    let items = object
        .get_mut("spec")
        .and_then(|spec| spec.get_mut(field)?.as_array_mut());
    items.map_or(&mut [], Vec::as_mut_slice)
}
