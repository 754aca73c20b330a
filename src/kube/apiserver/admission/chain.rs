//! The plugins, in the order in which Kubernetes runs them.

use net::BoxFuture;
use serde_json::Value;

use super::Operation::{Connect, Create, Delete, Update};
use super::{
    Operation, Request, Verdict, always_pull_images, certificates, claim_resize, default_class,
    external_ips, image_policy, limit_ranger, namespace, node_restriction, node_selector,
    node_taint, pod_resize, pod_security, policies, priority, quota, runtime_class,
    service_account, storage_protection, tolerations, topology_labels, webhooks,
};

type Mutate = for<'a> fn(&'a Request<'a>, &'a mut Value) -> BoxFuture<'a, Verdict>;
type Validate = for<'a> fn(&'a Request<'a>, &'a Value) -> BoxFuture<'a, Verdict>;

pub(crate) struct Plugin {
    pub name: &'static str,
    pub by_default: bool,
    operations: &'static [Operation],
    /// Built-in resources such as `pods` or `pods/status`, separated by spaces; `*` is everything.
    resources: &'static str,
    mutate: Option<Mutate>,
    /// Set if users configure what it changes. It runs instead of `mutate` the second time.
    reinvoke: Option<Mutate>,
    validate: Option<Validate>,
}

/// Logs which plugins run, in their order.
pub(crate) fn log_loaded(enabled: &[&str]) {
    let names = |has_phase: fn(&Plugin) -> bool| {
        let plugins = PLUGINS.iter().filter(|plugin| has_phase(plugin));
        let names = plugins.map(|plugin| plugin.name);
        Vec::from_iter(names.filter(|name| enabled.contains(name)))
    };
    for (phase, names) in [
        ("mutating", names(|plugin| plugin.mutate.is_some())),
        ("validating", names(|plugin| plugin.validate.is_some())),
    ] {
        let (count, names) = (names.len(), names.join(","));
        let text = format!(
            "Loaded {count} {phase} admission controller(s) successfully in the following order: {names}."
        );
        component::log::info("plugins.go", &text);
    }
}

const fn enabled(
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
        reinvoke: None,
        validate: None,
    }
}

const fn disabled(
    name: &'static str,
    operations: &'static [Operation],
    resources: &'static str,
) -> Plugin {
    Plugin {
        by_default: false,
        ..enabled(name, operations, resources)
    }
}

impl Plugin {
    const fn mutates(mut self, mutate: Mutate) -> Self {
        self.mutate = Some(mutate);
        self
    }

    const fn configurable(mut self, reinvoke: Mutate) -> Self {
        self.reinvoke = Some(reinvoke);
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
pub(crate) const UNSUPPORTED: [&str; 4] = [
    "EventRateLimit",
    "LimitPodHardAntiAffinityTopology",
    "OwnerReferencesPermissionEnforcement",
    "PodTolerationRestriction",
];

pub(crate) static PLUGINS: &[Plugin] = &[
    disabled("AlwaysAdmit", &[], ""),
    disabled("NamespaceAutoProvision", &[Create], "*")
        .mutates(|r, _| Box::pin(namespace::provision(r))),
    enabled("NamespaceLifecycle", &[Create, Delete], "*")
        .mutates(|r, _| Box::pin(namespace::lifecycle(r))),
    disabled("NamespaceExists", &[Create, Update, Delete], "*")
        .validates(|r, _| Box::pin(namespace::exists(r))),
    enabled(
        "LimitRanger",
        WRITE,
        "pods pods/resize persistentvolumeclaims",
    )
    .mutates(|r, o| Box::pin(limit_ranger::mutate(r, o)))
    .validates(|r, o| Box::pin(limit_ranger::validate(r, o))),
    enabled("ServiceAccount", &[Create], "pods")
        .mutates(|r, o| Box::pin(service_account::mutate(r, o))),
    disabled("NodeRestriction", &[Create, Update, Delete], "*")
        .mutates(|r, o| Box::pin(node_restriction::check(r, o))),
    enabled("TaintNodesByCondition", &[Create], "nodes")
        .mutates(|_, o| Box::pin(node_taint::mutate(o))),
    disabled("AlwaysPullImages", WRITE, "pods")
        .mutates(|r, o| Box::pin(always_pull_images::mutate(r, o)))
        .validates(|r, o| Box::pin(always_pull_images::validate(r, o))),
    disabled("ImagePolicyWebhook", WRITE, "pods pods/ephemeralcontainers")
        .validates(|r, o| Box::pin(image_policy::validate(r, o))),
    enabled("PodSecurity", WRITE, pod_security::RESOURCES)
        .validates(|r, o| Box::pin(pod_security::validate(r, o))),
    disabled("PodNodeSelector", &[Create], "pods")
        .mutates(|r, o| Box::pin(node_selector::mutate(r, o))),
    enabled("Priority", WRITE, "pods priorityclasses")
        .mutates(|r, o| Box::pin(priority::mutate(r, o)))
        .validates(|r, o| Box::pin(priority::validate(r, o))),
    enabled("DefaultTolerationSeconds", WRITE, "pods")
        .mutates(|r, o| Box::pin(tolerations::defaults(r, o))),
    disabled("ExtendedResourceToleration", WRITE, "pods")
        .mutates(|_, o| Box::pin(tolerations::extended_resources(o))),
    enabled("DefaultStorageClass", &[Create], "persistentvolumeclaims")
        .mutates(|r, o| Box::pin(default_class::storage(r, o))),
    enabled(
        "StorageObjectInUseProtection",
        &[Create],
        "persistentvolumes persistentvolumeclaims",
    )
    .mutates(|r, o| Box::pin(storage_protection::mutate(r, o))),
    enabled(
        "PersistentVolumeClaimResize",
        &[Update],
        "persistentvolumeclaims",
    )
    .validates(|r, o| Box::pin(claim_resize::validate(r, o))),
    enabled("RuntimeClass", &[Create], "pods")
        .mutates(|r, o| Box::pin(runtime_class::mutate(r, o)))
        .validates(|r, o| Box::pin(runtime_class::validate(r, o))),
    enabled(
        "CertificateApproval",
        &[Update],
        "certificatesigningrequests/approval",
    )
    .validates(|r, _| Box::pin(certificates::require(r, "approve"))),
    enabled(
        "CertificateSigning",
        &[Update],
        "certificatesigningrequests/status",
    )
    .validates(|r, o| Box::pin(certificates::signing(r, o))),
    enabled(
        "CertificateSubjectRestriction",
        &[Create],
        "certificatesigningrequests",
    )
    .validates(|r, o| Box::pin(certificates::subject(r, o))),
    enabled("DefaultIngressClass", &[Create], "ingresses")
        .mutates(|r, o| Box::pin(default_class::ingress(r, o))),
    disabled("DenyServiceExternalIPs", WRITE, "services")
        .validates(|r, o| Box::pin(external_ips::validate(r, o))),
    enabled("PodTopologyLabels", &[Create], "pods pods/binding")
        .mutates(|r, o| Box::pin(topology_labels::mutate(r, o))),
    enabled("PodResizeValidator", &[Update], "pods/resize")
        .validates(|r, o| Box::pin(pod_resize::validate(r, o))),
    enabled("MutatingAdmissionPolicy", ANY, "*")
        .mutates(|r, o| Box::pin(policies::mutating::mutate(r, o)))
        .configurable(|r, o| Box::pin(policies::mutating::reinvoke(r, o))),
    enabled("MutatingAdmissionWebhook", ANY, "*")
        .mutates(|r, o| Box::pin(webhooks::mutate(r, o)))
        .configurable(|_, _| Box::pin(async { Ok(()) })),
    enabled("ValidatingAdmissionPolicy", ANY, "*")
        .validates(|r, o| Box::pin(policies::validating::validate(r, o))),
    enabled("ValidatingAdmissionWebhook", ANY, "*")
        .validates(|r, o| Box::pin(webhooks::validate(r, o))),
    enabled("ResourceQuota", WRITE, "*").validates(|r, o| Box::pin(quota::charge(r, o))),
    disabled("AlwaysDeny", ANY, "*").mutates(|r, _| {
        Box::pin(async { Err(r.forbidden("admission control is denying all modifications")) })
    }),
    // These act on kinds and node features that don't exist here.
    enabled("ClusterTrustBundleAttest", &[], ""),
    enabled("NodeDeclaredFeatureValidator", &[], ""),
    enabled("PodGroupProtection", &[], ""),
];

pub(crate) async fn mutate(request: &Request<'_>, object: &mut Value) -> Verdict {
    let mut earlier: Vec<Mutate> = Vec::new();
    for plugin in PLUGINS {
        let Some(mutate) = plugin.mutate.filter(|_| plugin.handles(request)) else {
            continue;
        };
        let before = plugin.reinvoke.map(|_| object.clone());
        mutate(request, object).await?;
        // A container that is injected needs its default limits and its token too.
        if before.is_some_and(|before| before != *object) {
            for again in &earlier {
                again(request, object).await?;
            }
        }
        earlier.push(plugin.reinvoke.unwrap_or(mutate));
    }
    Ok(())
}

pub(crate) async fn validate(request: &Request<'_>, object: &Value) -> Verdict {
    for plugin in PLUGINS {
        if let Some(validate) = plugin.validate.filter(|_| plugin.handles(request)) {
            validate(request, object).await?;
        }
    }
    Ok(())
}
