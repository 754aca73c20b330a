//! Admission: mutates and validates objects between decoding and storage.
//!
//! NamespaceLifecycle, ServiceAccount, Priority, DefaultTolerationSeconds,
//! TaintNodesByCondition, NodeRestriction (its labels), LimitRanger (in [`limits`]),
//! CertificateSubjectRestriction, StorageObjectInUseProtection, the allocation of Service
//! addresses.

use kube_api::object::{self, at, flag, list, set, set_default, text};
use kube_api::resources::{self, Resource};
use serde_json::{Value, json};
use tokio::sync::MutexGuard;

use super::{Context, limits, services};
use crate::app::suffix;
use crate::status::Failure;

/// Objects can only be created in a namespace that exists and isn't terminating.
pub async fn namespace_open(
    context: &Context,
    resource: &Resource,
    name: &str,
) -> Result<(), Failure> {
    if !resource.namespaced {
        return Ok(());
    }
    let namespaces = &resources::NAMESPACES;
    let wanted = &context.info.namespace;
    let found = context.app.lookup(namespaces, "", wanted).await?;
    match found {
        None => Err(Failure::not_found(namespaces, wanted)),
        Some(namespace) if object::deleting(&namespace) => {
            let mut failure = Failure::forbidden(
                resource,
                name,
                &format!(
                    "unable to create new content in namespace {wanted} because it is being terminated"
                ),
            );
            failure.details["causes"] = json!([{"reason": "NamespaceTerminating",
                "message": format!("namespace {wanted} is being terminated"), "field": "metadata.namespace"}]);
            Err(failure)
        }
        Some(_) => Ok(()),
    }
}

/// Runs admission on a new object. The guard, if any, is held until the object is written.
pub async fn on_create<'a>(
    context: &'a Context,
    resource: &Resource,
    object: &mut Value,
) -> Result<Option<MutexGuard<'a, ()>>, Failure> {
    match resource {
        kind if kind.is(&resources::PODS) => pod(context, resource, object).await?,
        kind if kind.is(&resources::SERVICES) => {
            let guard = context.app.allocation.lock().await;
            services::allocate(context, resource, object).await?;
            return Ok(Some(guard));
        }
        kind if kind.is(&resources::NODES) => node(object),
        kind if kind.is(&resources::JOBS) => kube_api::defaults::job_selector(object),
        kind if kind.is(&resources::CERTIFICATE_SIGNING_REQUESTS) => {
            no_masters(resource, object)?;
            set(object, "spec.username", json!(context.user.name));
            set(object, "spec.groups", json!(context.user.groups));
            if !context.user.uid.is_empty() {
                set(object, "spec.uid", json!(context.user.uid));
            }
        }
        kind if kind.is(&resources::PERSISTENT_VOLUME_CLAIMS) => {
            default_storage_class(context, object).await?;
            limits::admit(context, resource, object).await?;
            protect(object, "kubernetes.io/pvc-protection");
        }
        kind if kind.is(&resources::PERSISTENT_VOLUMES) => {
            protect(object, "kubernetes.io/pv-protection")
        }
        _ => {}
    }
    Ok(None)
}

/// Runs admission on an update.
pub async fn on_update<'a>(
    context: &'a Context,
    resource: &Resource,
    old: &Value,
    new: &mut Value,
) -> Result<Option<MutexGuard<'a, ()>>, Failure> {
    if resource.is(&resources::PERSISTENT_VOLUME_CLAIMS) && !object::deleting(old) {
        limits::admit(context, resource, new).await?;
    }
    if resource.is(&resources::SERVICES) {
        let guard = context.app.allocation.lock().await;
        // Addresses that the Service already has count as its own.
        services::allocate(context, resource, new).await?;
        return Ok(Some(guard));
    }
    Ok(None)
}

/// Adds the finalizer that protects storage in use. A controller removes it later.
fn protect(object: &mut Value, finalizer: &str) {
    let mut finalizers = list(object, "metadata.finalizers").to_vec();
    if !finalizers.iter().any(|f| f == finalizer) {
        finalizers.push(json!(finalizer));
        set(object, "metadata.finalizers", json!(finalizers));
    }
}

/// Rejects requests to the API client signer for the `system:masters` group.
fn no_masters(resource: &Resource, object: &Value) -> Result<(), Failure> {
    use base64::Engine as _;
    if text(object, "spec.signerName") != kube_api::signing::API_CLIENT {
        return Ok(());
    }
    let pem = base64::engine::general_purpose::STANDARD.decode(text(object, "spec.request"));
    // A malformed request is rejected later, by validation.
    let request = pem
        .ok()
        .and_then(|pem| kube_api::signing::Request::parse(&pem).ok());
    match request {
        Some(request) if request.organizations.iter().any(|o| o == "system:masters") => {
            Err(Failure::forbidden(
                resource,
                object::name(object),
                "use of kubernetes.io/kube-apiserver-client signer with system:masters group is not allowed",
            ))
        }
        _ => Ok(()),
    }
}

/// Taints a new Node as not ready.
fn node(object: &mut Value) {
    let key = "node.kubernetes.io/not-ready";
    let tainted = list(object, "spec.taints")
        .iter()
        .any(|taint| text(taint, "key") == key);
    if !tainted {
        let mut taints = list(object, "spec.taints").to_vec();
        taints.push(json!({"key": key, "effect": "NoSchedule"}));
        set(object, "spec.taints", json!(taints));
    }
}

async fn default_storage_class(context: &Context, object: &mut Value) -> Result<(), Failure> {
    if !at(object, "spec.storageClassName").is_null() {
        return Ok(());
    }
    let classes = context.app.fresh(&resources::STORAGE_CLASSES).await?;
    let default = classes
        .list("/registry/storageclasses/")
        .items
        .into_iter()
        .find(|class| {
            object::annotation(class, "storageclass.kubernetes.io/is-default-class") == "true"
        });
    if let Some(class) = default {
        set(object, "spec.storageClassName", json!(object::name(&class)));
    }
    Ok(())
}

async fn pod(context: &Context, resource: &Resource, object: &mut Value) -> Result<(), Failure> {
    let mirror = !object::annotation(object, "kubernetes.io/config.mirror").is_empty();
    limits::admit(context, resource, object).await?;
    if mirror {
        if text(object, "spec.nodeName").is_empty() {
            return Err(Failure::forbidden(
                resource,
                object::name(object),
                "a mirror pod must be bound to a node",
            ));
        }
    } else {
        service_account(context, resource, object).await?;
    }
    priority(context, resource, object).await?;
    runtime_class(context, resource, object).await?;
    if !mirror {
        tolerations(object);
    }
    Ok(())
}

/// Adds the default five-minute tolerations for not-ready and unreachable nodes.
fn tolerations(object: &mut Value) {
    let mut tolerations = list(object, "spec.tolerations").to_vec();
    for key in [
        "node.kubernetes.io/not-ready",
        "node.kubernetes.io/unreachable",
    ] {
        let has = tolerations.iter().any(|t| {
            (text(t, "key") == key
                || (text(t, "key").is_empty() && text(t, "operator") == "Exists"))
                && matches!(text(t, "effect"), "NoExecute" | "")
        });
        if !has {
            tolerations.push(json!({"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}));
        }
    }
    set(object, "spec.tolerations", json!(tolerations));
}

/// Rejects a Pod whose RuntimeClass doesn't exist.
async fn runtime_class(
    context: &Context,
    resource: &Resource,
    object: &Value,
) -> Result<(), Failure> {
    let wanted = text(object, "spec.runtimeClassName");
    let classes = &resources::RUNTIME_CLASSES;
    if wanted.is_empty() || context.app.lookup(classes, "", wanted).await?.is_some() {
        return Ok(());
    }
    Err(Failure::forbidden(
        resource,
        object::name(object),
        &format!("pod rejected: RuntimeClass \"{wanted}\" not found"),
    ))
}

async fn priority(
    context: &Context,
    resource: &Resource,
    object: &mut Value,
) -> Result<(), Failure> {
    let classes = &resources::PRIORITY_CLASSES;
    let wanted = text(object, "spec.priorityClassName").to_string();
    let (value, policy) = if wanted.is_empty() {
        let cache = context.app.fresh(classes).await?;
        let default = cache
            .list("/registry/priorityclasses/")
            .items
            .into_iter()
            .find(|c| flag(c, "globalDefault"));
        match default {
            Some(class) => {
                set(
                    object,
                    "spec.priorityClassName",
                    json!(object::name(&class)),
                );
                (
                    object::int(&class, "value").unwrap_or(0),
                    text(&class, "preemptionPolicy").to_string(),
                )
            }
            None => (0, String::new()),
        }
    } else {
        match context.app.lookup(classes, "", &wanted).await? {
            Some(class) => (
                object::int(&class, "value").unwrap_or(0),
                text(&class, "preemptionPolicy").to_string(),
            ),
            None if wanted == "system-node-critical" => (2_000_001_000, String::new()),
            None if wanted == "system-cluster-critical" => (2_000_000_000, String::new()),
            None => {
                return Err(Failure::forbidden(
                    resource,
                    object::name(object),
                    &format!("no PriorityClass with name {wanted} was found"),
                ));
            }
        }
    };
    if let Some(given) = object::int(object, "spec.priority").filter(|given| *given != value) {
        return Err(Failure::forbidden(
            resource,
            object::name(object),
            &format!(
                "the integer value of priority ({given}) must not be provided in pod spec; priority admission controller computed {value} from the given PriorityClass name"
            ),
        ));
    }
    set(object, "spec.priority", json!(value));
    let policy = if policy.is_empty() {
        "PreemptLowerPriority".to_string()
    } else {
        policy
    };
    set_default(object, "spec.preemptionPolicy", json!(policy));
    Ok(())
}

async fn service_account(
    context: &Context,
    resource: &Resource,
    object: &mut Value,
) -> Result<(), Failure> {
    if context
        .app
        .settings
        .disabled_admission
        .iter()
        .any(|name| name == "ServiceAccount")
    {
        return Ok(());
    }
    set_default(object, "spec.serviceAccountName", json!("default"));
    let name = text(object, "spec.serviceAccountName").to_string();
    set(object, "spec.serviceAccount", json!(name));
    let namespace = context.info.namespace.clone();
    let accounts = &resources::SERVICE_ACCOUNTS;
    let mut found = context.app.lookup(accounts, &namespace, &name).await?;
    // A new namespace's service account may not have been created yet.
    for _ in 0..20 {
        if found.is_some() {
            break;
        }
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        found = context.app.lookup(accounts, &namespace, &name).await?;
    }
    let Some(account) = found else {
        return Err(Failure::forbidden(
            resource,
            object::name(object),
            &format!(
                "error looking up service account {namespace}/{name}: serviceaccount \"{name}\" not found"
            ),
        ));
    };
    if at(object, "spec.imagePullSecrets").is_null()
        && !list(&account, "imagePullSecrets").is_empty()
    {
        set(
            object,
            "spec.imagePullSecrets",
            at(&account, "imagePullSecrets").clone(),
        );
    }
    let wants = at(object, "spec.automountServiceAccountToken")
        .as_bool()
        .or_else(|| at(&account, "automountServiceAccountToken").as_bool())
        .unwrap_or(true);
    if wants {
        mount_token(object);
    }
    Ok(())
}

const TOKEN_PATH: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// Mounts the projected token volume into every container that has nothing there.
fn mount_token(object: &mut Value) {
    let existing = list(object, "spec.volumes")
        .iter()
        .map(|v| text(v, "name"))
        .find(|name| name.starts_with("kube-api-access-"))
        .map(str::to_string);
    let name = existing
        .clone()
        .unwrap_or_else(|| format!("kube-api-access-{}", suffix(5)));
    let mut used = false;
    for group in ["initContainers", "containers"] {
        let Some(containers) = object["spec"].get_mut(group).and_then(Value::as_array_mut) else {
            continue;
        };
        for container in containers {
            let has = list(container, "volumeMounts")
                .iter()
                .any(|m| text(m, "mountPath") == TOKEN_PATH);
            if has {
                continue;
            }
            let mut mounts = list(container, "volumeMounts").to_vec();
            mounts.push(json!({"name": name, "readOnly": true, "mountPath": TOKEN_PATH}));
            set(container, "volumeMounts", json!(mounts));
            used = true;
        }
    }
    if used && existing.is_none() {
        let mut volumes = list(object, "spec.volumes").to_vec();
        volumes.push(json!({"name": name, "projected": {"defaultMode": 420, "sources": [
            {"serviceAccountToken": {"expirationSeconds": 3607, "path": "token"}},
            {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
            {"downwardAPI": {"items": [{"path": "namespace",
                "fieldRef": {"apiVersion": "v1", "fieldPath": "metadata.namespace"}}]}}]}}));
        set(object, "spec.volumes", json!(volumes));
    }
}

/// The quality-of-service class of a Pod.
pub fn qos_class(pod: &Value) -> &'static str {
    let mut any = false;
    let mut guaranteed = true;
    for container in list(pod, "spec.containers")
        .iter()
        .chain(list(pod, "spec.initContainers"))
    {
        let get = |kind: &str, name: &str| {
            at(container, &format!("resources.{kind}"))
                .get(name)
                .cloned()
        };
        for name in ["cpu", "memory"] {
            let (request, limit) = (get("requests", name), get("limits", name));
            any |= request.is_some() || limit.is_some();
            guaranteed &= limit.is_some() && (request.is_none() || request == limit);
        }
    }
    match (any, guaranteed) {
        (false, _) => "BestEffort",
        (true, true) => "Guaranteed",
        (true, false) => "Burstable",
    }
}
