//! What validating and mutating admission policies share: bindings, parameters and variables.

use std::sync::Arc;

use kube_api::object::{self, at, list, text};
use kube_api::resources::{self, NAMESPACES, Resource};
use kube_api::selector::LabelSelector;
use kube_cel::Evaluator;
use serde_json::Value;

use super::Request;
use super::expressions::Expressions;
use super::matching::{View, is_selected};
use crate::conversion;
use crate::status::Failure;

pub(crate) mod mutating;
pub(crate) mod validating;

/// A policy with one of its bindings, both of which match a request.
struct Bound<'a> {
    policy: Arc<Value>,
    binding: Arc<Value>,
    view: View<'a>,
}

/// The pairs of a policy and a binding that apply to a request, ordered by their names.
async fn applicable<'a>(
    request: &'a Request<'a>,
    [policies, bindings]: [&Resource; 2],
    new: &Value,
) -> Result<Vec<Bound<'a>>, Failure> {
    let mut found = Vec::new();
    // A broken policy must not prevent its own removal.
    if is_policy_or_binding(request.resource) {
        return Ok(found);
    }
    for policy in request.list(policies).await? {
        let constraints = at(&policy, "spec.matchConstraints");
        let Some(view) = View::matching(request, constraints, "resourceRules") else {
            continue;
        };
        if !admits(request, constraints, new).await? {
            continue;
        }
        for binding in request.list(bindings).await? {
            let matcher = at(&binding, "spec.matchResources");
            let has_rule = list(matcher, "resourceRules").is_empty()
                || View::matching(request, matcher, "resourceRules").is_some();
            if text(&binding, "spec.policyName") == object::name(&policy)
                && has_rule
                && admits(request, matcher, new).await?
            {
                let (policy, view) = (Arc::clone(&policy), view.clone());
                found.push(Bound {
                    policy,
                    binding,
                    view,
                });
            }
        }
    }
    Ok(found)
}

fn is_policy_or_binding(kind: &Resource) -> bool {
    [
        &resources::MUTATING_ADMISSION_POLICIES,
        &resources::MUTATING_ADMISSION_POLICY_BINDINGS,
        &resources::VALIDATING_ADMISSION_POLICIES,
        &resources::VALIDATING_ADMISSION_POLICY_BINDINGS,
    ]
    .iter()
    .any(|own| kind.is(own))
}

/// Applies a matcher's exclusions and selectors.
async fn admits(request: &Request<'_>, matcher: &Value, new: &Value) -> Result<bool, Failure> {
    Ok(
        View::matching(request, matcher, "excludeResourceRules").is_none()
            && is_selected(request, matcher, new).await?,
    )
}

/// Why a policy can't be evaluated.
enum Misconfigured {
    Policy(String),
    Binding(String),
}

impl<'a> Bound<'a> {
    fn spec(&self) -> &Value {
        &self.policy["spec"]
    }

    fn fails_open(&self) -> bool {
        self.spec()["failurePolicy"] == "Ignore"
    }

    /// The names of the policy and the binding.
    fn names(&self) -> [&str; 2] {
        [&self.policy, &self.binding].map(|own| object::name(own))
    }

    /// The values of `params`. The policy is evaluated once for each.
    async fn parameters(&self) -> Result<Vec<Value>, Misconfigured> {
        let (wanted, reference) = (
            &self.spec()["paramKind"],
            at(&self.binding, "spec.paramRef"),
        );
        if wanted.is_null() {
            return Ok(vec![Value::Null]);
        }
        let (api_version, name) = (text(wanted, "apiVersion"), text(wanted, "kind"));
        let kinds = self.view.request.app.kinds.current();
        let Some(kind) = kinds
            .by_kind(api_version, name)
            .filter(|kind| kind.is_stored())
        else {
            let (group, version) = resources::split_api_version(api_version);
            return Err(Misconfigured::Policy(format!(
                "failed to configure policy: failed to find resource referenced by paramKind: '{group}/{version}, Kind={name}'"
            )));
        };
        if reference.is_null() {
            return Ok(vec![Value::Null]);
        }
        let found = find_parameters(self.view.request, kind, reference).await;
        found.map_err(|why| Misconfigured::Binding(format!("failed to configure binding: {why}")))
    }

    /// Prepares the policy's expressions; `None` if its match conditions exclude the request.
    async fn start(&self, new: &Value, params: &Value) -> Result<Option<Expressions<'a>>, String> {
        let request = self.view.request;
        let described = self.view.describe(new).await.map_err(|e| e.message)?;
        let mut expressions = Expressions::new(request, &described);
        expressions.evaluator.bind("params", params.into());
        if !expressions.conditions_hold(self.spec()).await? {
            return Ok(None);
        }
        if request.resource.namespaced {
            let namespace = request.find(&NAMESPACES, request.namespace).await;
            let namespace = namespace.map_err(|e| e.message)?.unwrap_or_default();
            expressions
                .evaluator
                .bind("namespaceObject", (&*namespace).into());
        }
        self.reset(&mut expressions.evaluator);
        Ok(Some(expressions))
    }

    /// Renews the budget, and forgets the values of the variables.
    fn reset(&self, evaluator: &mut Evaluator) {
        evaluator.set_budget(Evaluator::BUDGET);
        for variable in list(self.spec(), "variables") {
            evaluator.define(text(variable, "name"), text(variable, "expression"));
        }
    }
}

async fn find_parameters(
    request: &Request<'_>,
    kind: &Resource,
    reference: &Value,
) -> Result<Vec<Value>, String> {
    let namespace = match (kind.namespaced, text(reference, "namespace")) {
        (true, "") if request.namespace.is_empty() => {
            return Err("cannot use namespaced paramRef in policy binding that matches cluster-scoped resources".into());
        }
        (_, "") => request.namespace,
        (true, namespace) => namespace,
        (false, _) => {
            return Err(
                "paramRef.namespace must not be provided for a cluster-scoped `paramKind`".into(),
            );
        }
    };
    let Some(mut found) = request.app.caches.list(kind, namespace).await else {
        return Err(format!(
            "paramKind kind `{}` not yet synced to use for admission",
            kind.kind
        ));
    };
    let selector = LabelSelector::from_object(&reference["selector"]);
    found.retain(|own| match text(reference, "name") {
        "" => selector.matches(at(own, "metadata.labels")),
        name => object::name(own) == name,
    });
    if found.is_empty() && reference["parameterNotFoundAction"] == "Deny" {
        return Err(
            "no params found for policy binding with `Deny` parameterNotFoundAction".into(),
        );
    }
    conversion::all_to_served(request.app, kind, &mut found)
        .await
        .map_err(|e| e.message)?;
    Ok(found.iter().map(|own| kind.to_served(own)).collect())
}
