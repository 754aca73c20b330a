//! The plugins, in the order in which Kubernetes runs them.

use net::BoxFuture;
use serde_json::Value;

use super::Operation::{Connect, Create, Delete, Update};
use super::{
    Operation, Request, Verdict, always_pull_images, certificates, claim_resize, default_class,
    external_ips, image_policy, limit_ranger, namespace, node_restriction, node_selector,
    node_taint, pod_resize, pod_security, priority, quota, runtime_class, service_account,
    storage_protection, tolerations, topology_labels, webhooks,
};

type Mutate = for<'a> fn(&'a Request<'a>, &'a mut Value) -> BoxFuture<'a, Verdict>;
type Validate = for<'a> fn(&'a Request<'a>, &'a Value) -> BoxFuture<'a, Verdict>;

pub struct Plugin {
    pub name: &'static str,
    pub by_default: bool,
    operations: &'static [Operation],
    /// Built-in resources such as `pods` or `pods/status`, separated by spaces; `*` is everything.
    resources: &'static str,
    mutate: Option<Mutate>,
    validate: Option<Validate>,
}

const fn on(
    name: &'static str,
    operations: &'static [Operation],
    resources: &'static str,
) -> Plugin {
    Plugin {
        name,
        by_default: true,
        operations,
        resources,
        mutate: None,
        validate: None,
    }
}

const fn off(
    name: &'static str,
    operations: &'static [Operation],
    resources: &'static str,
) -> Plugin {
    Plugin {
        by_default: false,
        ..on(name, operations, resources)
    }
}

impl Plugin {
    const fn mutates(mut self, mutate: Mutate) -> Self {
        self.mutate = Some(mutate);
        self
    }

    const fn validates(mut self, validate: Validate) -> Self {
        self.validate = Some(validate);
        self
    }

    fn handles(&self, request: &Request<'_>) -> bool {
        let wanted = (request.resource.plural.as_str(), request.subresource);
        let listed = self
            .resources
            .split(' ')
            .any(|name| name.split_once('/').unwrap_or((name, "")) == wanted);
        self.operations.contains(&request.operation)
            && (self.resources == "*" || listed && request.resource.is_builtin())
            && request.app.admission.enabled.contains(&self.name)
    }
}

const WRITE: &[Operation] = &[Create, Update];
const ANY: &[Operation] = &[Create, Update, Delete, Connect];

/// Plugins of Kubernetes that can't be enabled here. All are off by default.
pub const UNSUPPORTED: [&str; 4] = [
    "EventRateLimit",
    "LimitPodHardAntiAffinityTopology",
    "OwnerReferencesPermissionEnforcement",
    "PodTolerationRestriction",
];

pub static PLUGINS: &[Plugin] = &[
    off("AlwaysAdmit", &[], ""),
    off("NamespaceAutoProvision", &[Create], "*").mutates(|r, _| Box::pin(namespace::provision(r))),
    on("NamespaceLifecycle", &[Create, Delete], "*")
        .mutates(|r, _| Box::pin(namespace::lifecycle(r))),
    off("NamespaceExists", &[Create, Update, Delete], "*")
        .validates(|r, _| Box::pin(namespace::exists(r))),
    on(
        "LimitRanger",
        WRITE,
        "pods pods/resize persistentvolumeclaims",
    )
    .mutates(|r, o| Box::pin(limit_ranger::mutate(r, o)))
    .validates(|r, o| Box::pin(limit_ranger::validate(r, o))),
    on("ServiceAccount", &[Create], "pods").mutates(|r, o| Box::pin(service_account::mutate(r, o))),
    off("NodeRestriction", &[Create, Update, Delete], "*")
        .mutates(|r, o| Box::pin(node_restriction::check(r, o))),
    on("TaintNodesByCondition", &[Create], "nodes").mutates(|_, o| Box::pin(node_taint::mutate(o))),
    off("AlwaysPullImages", WRITE, "pods")
        .mutates(|r, o| Box::pin(always_pull_images::mutate(r, o)))
        .validates(|r, o| Box::pin(always_pull_images::validate(r, o))),
    off("ImagePolicyWebhook", WRITE, "pods pods/ephemeralcontainers")
        .validates(|r, o| Box::pin(image_policy::validate(r, o))),
    on("PodSecurity", WRITE, pod_security::RESOURCES)
        .validates(|r, o| Box::pin(pod_security::validate(r, o))),
    off("PodNodeSelector", &[Create], "pods").mutates(|r, o| Box::pin(node_selector::mutate(r, o))),
    on("Priority", WRITE, "pods priorityclasses")
        .mutates(|r, o| Box::pin(priority::mutate(r, o)))
        .validates(|r, o| Box::pin(priority::validate(r, o))),
    on("DefaultTolerationSeconds", WRITE, "pods")
        .mutates(|r, o| Box::pin(tolerations::defaults(r, o))),
    off("ExtendedResourceToleration", WRITE, "pods")
        .mutates(|_, o| Box::pin(tolerations::extended(o))),
    on("DefaultStorageClass", &[Create], "persistentvolumeclaims")
        .mutates(|r, o| Box::pin(default_class::storage(r, o))),
    on(
        "StorageObjectInUseProtection",
        &[Create],
        "persistentvolumes persistentvolumeclaims",
    )
    .mutates(|r, o| Box::pin(storage_protection::mutate(r, o))),
    on(
        "PersistentVolumeClaimResize",
        &[Update],
        "persistentvolumeclaims",
    )
    .validates(|r, o| Box::pin(claim_resize::validate(r, o))),
    on("RuntimeClass", &[Create], "pods")
        .mutates(|r, o| Box::pin(runtime_class::mutate(r, o)))
        .validates(|r, o| Box::pin(runtime_class::validate(r, o))),
    on(
        "CertificateApproval",
        &[Update],
        "certificatesigningrequests/approval",
    )
    .validates(|r, _| Box::pin(certificates::require(r, "approve"))),
    on(
        "CertificateSigning",
        &[Update],
        "certificatesigningrequests/status",
    )
    .validates(|r, o| Box::pin(certificates::signing(r, o))),
    on(
        "CertificateSubjectRestriction",
        &[Create],
        "certificatesigningrequests",
    )
    .validates(|r, o| Box::pin(certificates::subject(r, o))),
    on("DefaultIngressClass", &[Create], "ingresses")
        .mutates(|r, o| Box::pin(default_class::ingress(r, o))),
    off("DenyServiceExternalIPs", WRITE, "services")
        .validates(|r, o| Box::pin(external_ips::validate(r, o))),
    on("PodTopologyLabels", &[Create], "pods pods/binding")
        .mutates(|r, o| Box::pin(topology_labels::mutate(r, o))),
    on("PodResizeValidator", &[Update], "pods/resize")
        .validates(|r, o| Box::pin(pod_resize::validate(r, o))),
    on("MutatingAdmissionWebhook", ANY, "*").mutates(|r, o| Box::pin(webhooks::mutate(r, o))),
    on("ValidatingAdmissionWebhook", ANY, "*").validates(|r, o| Box::pin(webhooks::validate(r, o))),
    on("ResourceQuota", WRITE, "*").validates(|r, o| Box::pin(quota::charge(r, o))),
    off("AlwaysDeny", ANY, "*").mutates(|r, _| {
        Box::pin(async { Err(r.forbidden("admission control is denying all modifications")) })
    }),
    // These act on kinds and node features that don't exist here.
    on("ClusterTrustBundleAttest", &[], ""),
    on("MutatingAdmissionPolicy", &[], ""),
    on("NodeDeclaredFeatureValidator", &[], ""),
    on("PodGroupProtection", &[], ""),
    on("ValidatingAdmissionPolicy", &[], ""),
];

pub async fn mutate(request: &Request<'_>, object: &mut Value) -> Verdict {
    let mut earlier: Vec<Mutate> = Vec::new();
    for plugin in PLUGINS {
        let Some(mutate) = plugin.mutate.filter(|_| plugin.handles(request)) else {
            continue;
        };
        let before = (plugin.name == "MutatingAdmissionWebhook").then(|| object.clone());
        mutate(request, object).await?;
        // A container that a webhook injects needs its default limits and its token too.
        if before.is_some_and(|before| before != *object) {
            for again in &earlier {
                again(request, object).await?;
            }
        }
        earlier.push(mutate);
    }
    Ok(())
}

pub async fn validate(request: &Request<'_>, object: &Value) -> Verdict {
    for plugin in PLUGINS {
        if let Some(validate) = plugin.validate.filter(|_| plugin.handles(request)) {
            validate(request, object).await?;
        }
    }
    Ok(())
}
