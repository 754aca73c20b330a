//! Which rules apply to which kind. A kind that isn't listed has only its metadata checked.

use std::sync::LazyLock;

use kube_api::names::{dns_label, dns_subdomain, path_segment};
use kube_api::resources::{self, Resource};

use crate::rules::{
    NameFormat, Rules, api_service, autoscaler, budget, claim, class, config, custom, endpoints,
    event, flow_control, ingress, job, job_status, namespace, network_policy, node,
    persistent_volume, pod, pod_status, pod_update, policy, quota, rbac, service, service_cidr,
    signing, status, storage, warnings, webhook, workload,
};

static BUILTIN: LazyLock<Vec<Validation<'static>>> = LazyLock::new(|| {
    vec![
        kind(&resources::CONFIG_MAPS).rules(config::config_map),
        kind(&resources::ENDPOINTS)
            .rules(endpoints::endpoints)
            .warnings(warnings::endpoints),
        kind(&resources::EVENTS)
            .rules(|event| event::event(event, false))
            .name_format(path_segment)
            .any_finalizers(),
        kind(&resources::LIMIT_RANGES).rules(quota::limit_range),
        kind(&resources::NAMESPACES)
            .rules(namespace::namespace)
            .name_format(dns_label)
            .status(status::namespace)
            .subresource("finalize", namespace::finalize),
        kind(&resources::NODES)
            .rules(node::node)
            .status(node::update)
            .warnings(warnings::node),
        kind(&resources::PERSISTENT_VOLUME_CLAIMS)
            .rules(claim::claim)
            .status(status::claim)
            .warnings(warnings::claim),
        kind(&resources::PERSISTENT_VOLUMES)
            .rules(persistent_volume::volume)
            .warnings(warnings::persistent_volume),
        kind(&resources::PODS)
            .rules(pod::pod)
            .status(pod_status::status)
            .subresource("ephemeralcontainers", pod_update::ephemeral_containers)
            .subresource("resize", pod_update::resize)
            .warnings(warnings::pod),
        kind(&resources::POD_TEMPLATES)
            .rules(workload::pod_template)
            .warnings(warnings::pod_template),
        kind(&resources::REPLICATION_CONTROLLERS)
            .rules(workload::replication_controller)
            .status(status::replica_set)
            .warnings(warnings::workload),
        kind(&resources::RESOURCE_QUOTAS)
            .rules(quota::quota)
            .status(quota::status)
            .warnings(warnings::quota),
        kind(&resources::SECRETS)
            .rules(config::secret)
            .warnings(warnings::secret),
        kind(&resources::SERVICE_ACCOUNTS).warnings(warnings::service_account),
        kind(&resources::SERVICES)
            .rules(service::service)
            .name_format(dns_label)
            .status(status::service)
            .warnings(warnings::service),
        kind(&resources::API_SERVICES)
            .rules(api_service::api_service)
            .name_format(path_segment)
            .any_finalizers()
            .status(api_service::status),
        kind(&resources::CONTROLLER_REVISIONS).rules(workload::revision),
        kind(&resources::DAEMON_SETS)
            .rules(workload::daemon_set)
            .status(status::daemon_set)
            .warnings(warnings::daemon_set),
        kind(&resources::DEPLOYMENTS)
            .rules(workload::deployment)
            .status(status::deployment)
            .warnings(warnings::workload),
        kind(&resources::REPLICA_SETS)
            .rules(workload::replica_set)
            .status(status::replica_set)
            .warnings(warnings::workload),
        kind(&resources::STATEFUL_SETS)
            .rules(workload::stateful_set)
            .name_format(dns_label)
            .status(status::stateful_set)
            .warnings(warnings::stateful_set),
        kind(&resources::EVENTS_V1).rules(|event| event::event(event, true)),
        kind(&resources::HORIZONTAL_POD_AUTOSCALERS)
            .rules(autoscaler::autoscaler)
            .status(status::autoscaler),
        kind(&resources::CRON_JOBS)
            .rules(job::cron_job)
            .warnings(warnings::cron_job),
        kind(&resources::JOBS)
            .rules(job::job)
            .status(job_status::status)
            .warnings(warnings::job),
        kind(&resources::CERTIFICATE_SIGNING_REQUESTS)
            .rules(signing::request)
            .name_format(path_segment)
            .status(signing::status)
            .subresource("approval", signing::approval),
        kind(&resources::INGRESS_CLASSES).rules(ingress::class),
        kind(&resources::INGRESSES)
            .rules(ingress::ingress)
            .status(status::ingress)
            .warnings(warnings::ingress),
        kind(&resources::IP_ADDRESSES)
            .rules(service_cidr::address)
            .name_format(service_cidr::address_name),
        kind(&resources::NETWORK_POLICIES)
            .rules(network_policy::policy)
            .warnings(warnings::network_policy),
        kind(&resources::SERVICE_CIDRS).rules(service_cidr::range),
        kind(&resources::POD_DISRUPTION_BUDGETS)
            .rules(budget::budget)
            .name_format(path_segment)
            .any_finalizers()
            .status(status::budget),
        kind(&resources::CLUSTER_ROLE_BINDINGS)
            .rules(|binding| rbac::binding(binding, false))
            .name_format(path_segment),
        kind(&resources::CLUSTER_ROLES)
            .rules(|role| rbac::role(role, false))
            .name_format(path_segment),
        kind(&resources::ROLE_BINDINGS)
            .rules(|binding| rbac::binding(binding, true))
            .name_format(path_segment),
        kind(&resources::ROLES)
            .rules(|role| rbac::role(role, true))
            .name_format(path_segment),
        kind(&resources::CSI_DRIVERS)
            .rules(storage::driver)
            .warnings(warnings::driver),
        kind(&resources::CSI_NODES).rules(storage::node),
        kind(&resources::CSI_STORAGE_CAPACITIES)
            .rules(storage::capacity)
            .warnings(warnings::capacity),
        kind(&resources::STORAGE_CLASSES)
            .rules(storage::class)
            .warnings(warnings::storage_class),
        kind(&resources::VOLUME_ATTACHMENTS)
            .rules(storage::attachment)
            .status(status::attachment),
        kind(&resources::VOLUME_ATTRIBUTES_CLASSES).rules(storage::attributes_class),
        kind(&resources::MUTATING_ADMISSION_POLICIES)
            .rules(policy::mutating)
            .any_finalizers(),
        kind(&resources::MUTATING_ADMISSION_POLICY_BINDINGS)
            .rules(policy::mutating_binding)
            .any_finalizers(),
        kind(&resources::MUTATING_WEBHOOK_CONFIGURATIONS)
            .rules(webhook::configuration)
            .any_finalizers(),
        kind(&resources::VALIDATING_ADMISSION_POLICIES)
            .rules(policy::validating)
            .status(policy::status)
            .any_finalizers(),
        kind(&resources::VALIDATING_ADMISSION_POLICY_BINDINGS)
            .rules(policy::validating_binding)
            .any_finalizers(),
        kind(&resources::VALIDATING_WEBHOOK_CONFIGURATIONS)
            .rules(webhook::configuration)
            .any_finalizers(),
        kind(&resources::CUSTOM_RESOURCE_DEFINITIONS)
            .rules(custom::definition::definition)
            .any_finalizers()
            .status(custom::definition::status)
            .warnings(custom::definition::warnings),
        kind(&resources::PRIORITY_CLASSES).rules(class::priority),
        kind(&resources::LEASES)
            .rules(event::lease)
            .any_finalizers(),
        kind(&resources::RUNTIME_CLASSES)
            .rules(class::runtime)
            .any_finalizers()
            .warnings(warnings::runtime_class),
        kind(&resources::ENDPOINT_SLICES)
            .rules(endpoints::slice)
            .warnings(warnings::endpoint_slice),
        kind(&resources::FLOW_SCHEMAS)
            .rules(flow_control::flow_schema)
            .status(status::flow),
        kind(&resources::PRIORITY_LEVEL_CONFIGURATIONS)
            .rules(flow_control::priority_level)
            .status(status::flow),
    ]
});

/// How the objects of a kind are checked, in any of its versions.
#[derive(Clone)]
pub(crate) struct Validation<'a> {
    kind: &'a Resource,
    pub(crate) name_format: NameFormat,
    /// Whether finalizers may lack a domain.
    pub(crate) any_finalizers: bool,
    pub(crate) rules: Rules,
    /// Rules that replace `rules` for updates through a subresource.
    pub(crate) subresources: Vec<(&'static str, Rules)>,
    /// Finds the things in a valid object that deserve a warning.
    pub(crate) warnings: Rules,
}

fn kind(kind: &Resource) -> Validation<'_> {
    Validation {
        kind,
        name_format: dns_subdomain,
        any_finalizers: false,
        rules: |_| {},
        subresources: Vec::new(),
        warnings: |_| {},
    }
}

impl<'a> Validation<'a> {
    pub(crate) fn of(resource: &'a Resource) -> Self {
        if !resource.is_builtin() {
            return kind(resource).any_finalizers().warnings(custom::warnings);
        }
        let listed = BUILTIN.iter().find(|entry| entry.kind.is(resource));
        listed.cloned().unwrap_or_else(|| kind(resource))
    }

    fn rules(self, rules: Rules) -> Self {
        Self { rules, ..self }
    }

    fn subresource(mut self, name: &'static str, rules: Rules) -> Self {
        self.subresources.push((name, rules));
        self
    }

    fn status(self, rules: Rules) -> Self {
        self.subresource("status", rules)
    }

    fn warnings(self, warnings: Rules) -> Self {
        Self { warnings, ..self }
    }

    fn any_finalizers(mut self) -> Self {
        self.any_finalizers = true;
        self
    }

    fn name_format(mut self, format: NameFormat) -> Self {
        self.name_format = format;
        self
    }
}
