//! Checks each ValidatingAdmissionPolicy against the schemas of the kinds that it matches, and
//! writes the warnings to its status.

use std::sync::Arc;

use kube_api::object::{at, int, list, strings, text};
use kube_api::resources::{
    CUSTOM_RESOURCE_DEFINITIONS, Registry, Resource, VALIDATING_ADMISSION_POLICIES as POLICIES,
    custom,
};
use serde_json::{Value, json};

use super::Shared;

/// How many kinds a policy is checked against.
const MAX_KINDS: usize = 10;

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    shared.reconcile(
        "validatingadmissionpolicy-status",
        &POLICIES,
        |policy| int(policy, "metadata.generation") > int(policy, "status.observedGeneration"),
        sync,
    );
}

async fn sync(shared: Arc<Shared>, name: String) -> kube_client::Result<()> {
    let definitions = shared.store(&CUSTOM_RESOURCE_DEFINITIONS);
    definitions.synced().await;
    let Some(policy) = shared.store(&POLICIES).get(&name) else {
        return Ok(());
    };
    let warnings = Some(warnings(&policy, &definitions.all())).filter(|all| !all.is_empty());
    let patch = json!({"status": {"observedGeneration": at(&policy, "metadata.generation"),
        "typeChecking": {"expressionWarnings": warnings}}});
    let path = POLICIES.path("", &name) + "/status";
    match shared.client.patch_path(&path, &patch).await {
        Err(error) if !error.is_not_found() => Err(error),
        _ => Ok(()),
    }
}

fn warnings(policy: &Value, definitions: &[Arc<Value>]) -> Vec<Value> {
    let custom = Vec::from_iter(
        definitions
            .iter()
            .flat_map(|own| custom::served_versions(own)),
    );
    let all = || Registry::builtin().iter().map(Arc::as_ref).chain(&custom);
    // Wildcards are not expanded.
    let is_named = |kind: &&Resource| {
        let rules = list(policy, "spec.matchConstraints.resourceRules");
        rules.iter().any(|rule| {
            let has = |field, name: &str| strings(rule, field).any(|own| own == name);
            has("apiGroups", &kind.group)
                && has("apiVersions", &kind.version)
                && has("resources", &kind.plural)
        })
    };
    let kinds = Vec::from_iter(all().filter(is_named).take(MAX_KINDS));
    let wanted = at(policy, "spec.paramKind");
    let params = all().find(|kind| {
        kind.kind == text(wanted, "kind") && kind.api_version() == text(wanted, "apiVersion")
    });
    kube_cel::admission::type_warnings(policy, &kinds, params)
}
