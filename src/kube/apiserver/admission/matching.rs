//! Which requests a webhook or a policy applies to, and how it sees them.

use std::sync::Arc;

use kube_api::object::{self, at, list, strings, text};
use kube_api::resources::{NAMESPACES, Resource, split_api_version};
use kube_api::selector::LabelSelector;
use serde_json::{Value, json};

use super::{Operation, Request};
use crate::authz::non_empty;
use crate::conversion;
use crate::status::Failure;

/// A request in the version of its kind that a rule names.
#[derive(Clone)]
pub(crate) struct View<'a> {
    pub request: &'a Request<'a>,
    /// `None` for the request's own version.
    other: Option<Arc<Resource>>,
}

impl<'a> View<'a> {
    /// Applies the list of `rules` and the `matchPolicy` of a webhook or policy.
    pub(crate) fn matching(
        request: &'a Request<'a>,
        matcher: &Value,
        rules: &str,
    ) -> Option<View<'a>> {
        let (rules, own) = (list(matcher, rules), request.resource);
        let is_named = |kind: &Resource| rules.iter().any(|rule| matches(rule, request, kind));
        let mut other = None;
        if !is_named(own) {
            if matcher["matchPolicy"] == "Exact" || rules.is_empty() || !own.is_stored() {
                return None;
            }
            let kinds = request.app.kinds.current();
            let mut equivalent = kinds.iter().filter(|kind| kind.prefix == own.prefix);
            other = Some(Arc::clone(equivalent.find(|kind| is_named(kind))?));
        }
        Some(View { request, other })
    }

    pub(crate) fn kind(&self) -> &Resource {
        self.other.as_deref().unwrap_or(self.request.resource)
    }

    /// An object of the request in this version. The bodies of subresources such as `eviction`
    /// need no conversion.
    pub(crate) async fn show(&self, object: &Value) -> Result<Value, Failure> {
        let kind = self.kind();
        if object["kind"] != kind.kind {
            return Ok(object.clone());
        }
        Ok(kind.to_served(&*conversion::to_served(self.request.app, kind, object).await?))
    }

    /// Turns a changed result of [`View::show`] back into an object of the request.
    pub(crate) async fn restore(&self, mut object: Value) -> Result<Value, Failure> {
        let (kind, own) = (self.kind(), self.request.resource);
        if object["kind"] != kind.kind {
            return Ok(object);
        }
        kind.decode(&mut object).map_err(Failure::internal)?;
        object = kind.to_stored(object);
        kind.apply_defaults(&mut object);
        if self.other.is_some() && own.custom.is_some() {
            object = own.to_served(&*conversion::to_served(self.request.app, own, &object).await?);
        }
        Ok(object)
    }

    /// The `request` of an AdmissionReview, without its `uid`.
    pub(crate) async fn describe(&self, new: &Value) -> Result<Value, Failure> {
        let request = self.request;
        let (new, old) = (self.show(new).await?, self.show(request.old).await?);
        let subject = if new.is_null() { &old } else { &new };
        let name = match request.subresource {
            "" => object::name(subject),
            _ => &request.name,
        };
        let mut described = non_empty(&[
            ("name", name),
            ("namespace", request.namespace),
            ("operation", request.operation.name()),
            ("subResource", request.subresource),
            ("requestSubResource", request.subresource),
        ]);
        for (kind, [kind_field, resource_field]) in [
            (self.kind(), ["kind", "resource"]),
            (request.resource, ["requestKind", "requestResource"]),
        ] {
            let (group, version) = match subject["kind"] == kind.kind {
                true => (&*kind.group, &*kind.version),
                false => split_api_version(text(subject, "apiVersion")),
            };
            described[kind_field] =
                json!({"group": group, "version": version, "kind": subject["kind"]});
            described[resource_field] =
                json!({"group": kind.group, "version": kind.version, "resource": kind.plural});
        }
        let options = |kind: &str| json!({"apiVersion": "meta.k8s.io/v1", "kind": kind});
        described["options"] = match request.operation {
            Operation::Create => options("CreateOptions"),
            Operation::Update => options("UpdateOptions"),
            Operation::Delete => options("DeleteOptions"),
            Operation::Connect => Value::Null,
        };
        described["userInfo"] = request.user.to_value();
        described["dryRun"] = json!(request.dry_run);
        described["object"] = new;
        described["oldObject"] = old;
        Ok(described)
    }
}

fn matches(rule: &Value, request: &Request<'_>, kind: &Resource) -> bool {
    let covers = |pattern: &str, value: &str| pattern == "*" || pattern == value;
    let has = |field: &str, value: &str| strings(rule, field).any(|pattern| covers(pattern, value));
    let other_scope = if kind.namespaced {
        "Cluster"
    } else {
        "Namespaced"
    };
    let names = list(rule, "resourceNames");
    has("operations", request.operation.name())
        && has("apiGroups", &kind.group)
        && has("apiVersions", &kind.version)
        && rule["scope"] != other_scope
        && (names.is_empty() || names.iter().any(|name| *name == *request.name))
        && strings(rule, "resources").any(|pattern| {
            let (plural, subresource) = pattern.split_once('/').unwrap_or((pattern, ""));
            covers(plural, &kind.plural) && covers(subresource, request.subresource)
        })
}

/// Applies the `namespaceSelector` and `objectSelector` of a webhook or policy.
pub(crate) async fn is_selected(
    request: &Request<'_>,
    matcher: &Value,
    new: &Value,
) -> Result<bool, Failure> {
    let selects = |field: &str, object: &Value| {
        matcher[field].is_null()
            || LabelSelector::from_object(&matcher[field]).matches(at(object, "metadata.labels"))
    };
    let in_namespace = if request.resource.namespaced {
        let namespace = request.find(&NAMESPACES, request.namespace).await?;
        selects("namespaceSelector", &namespace.unwrap_or_default())
    } else {
        !request.resource.is(&NAMESPACES)
            || selects(
                "namespaceSelector",
                if new.is_null() { request.old } else { new },
            )
    };
    Ok(in_namespace
        && [new, request.old]
            .iter()
            .any(|object| !object.is_null() && selects("objectSelector", object)))
}
