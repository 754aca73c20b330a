//! The built-in kinds, one entry each, in discovery order. `builder.rs` explains the methods.
//!
//! Sources, in Kubernetes 1.32: `pkg/registry/*/*/storage` (short names, categories),
//! `pkg/kubeapiserver/default_storage_factory_builder.go` (storage prefixes) and
//! `pkg/printers/internalversion/printers.go` (columns).

use std::sync::{Arc, LazyLock};

use k8s_openapi::api;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions;

use super::builder::of;
use super::{Resource, Subresource, custom};
use crate::table::{self, AGE, Column, NAME, boolean, integer, rows, string, wide, workload};
use crate::validate::{self, dns_label, path_segment, status, warnings};
use crate::{autoscaling, defaults, events, strategy};

/// Defines a static for each kind, and the list of them all.
macro_rules! kinds {
    ($($name:ident = $resource:expr;)*) => {
        $(
            /// A built-in kind.
            pub static $name: LazyLock<Arc<Resource>> = LazyLock::new(|| Arc::new($resource));
        )*
        pub(super) static ALL: &[&LazyLock<Arc<Resource>>] = &[$(&$name),*];
    };
}

kinds! {
    BINDINGS = of::<api::core::v1::Binding>().not_stored(CREATE);
    COMPONENT_STATUSES = of::<api::core::v1::ComponentStatus>()
        .short(&["cs"])
        .not_stored(&["get", "list"])
        .table(rows::component, &[string("Status"), string("Message"), string("Error")]);
    CONFIG_MAPS = of::<api::core::v1::ConfigMap>()
        .short(&["cm"])
        .rules(validate::config::config_map)
        .table(rows::config_map, &[string("Data"), AGE]);
    ENDPOINTS = of::<api::core::v1::Endpoints>()
        .short(&["ep"])
        .stored_at("services/endpoints")
        .rules(validate::endpoints::endpoints)
        .created_by_put()
        .warn(warnings::endpoints)
        .table(rows::endpoints, &[string("Endpoints"), AGE]);
    EVENTS = event(of::<api::core::v1::Event>())
        .rules(|event| validate::event::event(event, false))
        .name_format(path_segment)
        .any_finalizers();
    LIMIT_RANGES = of::<api::core::v1::LimitRange>()
        .short(&["limits"])
        .defaults(defaults::limit_range)
        .rules(validate::quota::limit_range)
        .created_by_put();
    NAMESPACES = of::<api::core::v1::Namespace>()
        .short(&["ns"])
        .without_verb("deletecollection")
        .subresources(&[Subresource::new("finalize", &["update"]), STATUS])
        .selectable(&["status.phase"])
        .name_format(dns_label)
        .defaults(defaults::namespace)
        .strategy(strategy::namespace)
        .rules(validate::namespace::namespace)
        .status_rules(status::namespace)
        .subresource_rules("finalize", validate::namespace::finalize)
        .columns(&[string("Status").at(".status.phase"), AGE]);
    NODES = of::<api::core::v1::Node>()
        .short(&["no"])
        .stored_at("minions")
        .subresources(&[PROXY.body("", "NodeProxyOptions"), STATUS])
        .initial_status()
        .selectable(&["spec.unschedulable"])
        .defaults(defaults::node)
        .rules(validate::node::node)
        .status_rules(validate::node::update)
        .warn(warnings::node)
        .table(rows::node, &[
            string("Status"), string("Roles"), AGE, string("Version"), wide("Internal-IP"),
            wide("External-IP"), wide("OS-Image"), wide("Kernel-Version"),
            wide("Container-Runtime"),
        ]);
    PERSISTENT_VOLUME_CLAIMS = of::<api::core::v1::PersistentVolumeClaim>()
        .short(&["pvc"])
        .subresources(&[STATUS])
        .rules(validate::claim::claim)
        .strategy(strategy::claim)
        .status_rules(status::claim)
        .warn(warnings::claim)
        .table(table::storage::claim, &[
            string("Status"), string("Volume"), string("Capacity"), string("Access Modes"),
            string("StorageClass"), string("VolumeAttributesClass"), AGE, wide("VolumeMode"),
        ]);
    PERSISTENT_VOLUMES = of::<api::core::v1::PersistentVolume>()
        .short(&["pv"])
        .subresources(&[STATUS])
        .defaults(defaults::persistent_volume)
        .rules(validate::persistent_volume::volume)
        .strategy(strategy::persistent_volume)
        .warn(warnings::persistent_volume)
        .table(table::storage::volume, &[
            string("Capacity"), string("Access Modes"), string("Reclaim Policy"), string("Status"),
            string("Claim"), string("StorageClass"), string("VolumeAttributesClass"),
            string("Reason"), AGE, wide("VolumeMode"),
        ]);
    PODS = of::<api::core::v1::Pod>()
        .short(&["po"])
        .category("all")
        .subresources(&[
            Subresource::new("attach", CONNECT).body("", "PodAttachOptions"),
            Subresource::new("binding", CREATE).body("", "Binding"),
            Subresource::part("ephemeralcontainers"),
            Subresource::new("eviction", CREATE).body("policy", "Eviction"),
            Subresource::new("exec", CONNECT).body("", "PodExecOptions"),
            Subresource::new("log", &["get"]),
            Subresource::new("portforward", CONNECT).body("", "PodPortForwardOptions"),
            PROXY.body("", "PodProxyOptions"),
            Subresource::part("resize"),
            STATUS,
        ])
        .selectable(&[
            "spec.nodeName", "spec.restartPolicy", "spec.schedulerName", "spec.serviceAccountName",
            "spec.hostNetwork", "status.phase", "status.podIP", "status.podIPs",
            "status.nominatedNodeName",
        ])
        .defaults(defaults::pod)
        .rules(validate::pod::pod)
        .generation()
        .strategy(strategy::pod::pod)
        .status_rules(validate::pod_status::status)
        .subresource_rules("ephemeralcontainers", validate::pod_update::ephemeral_containers)
        .subresource_rules("resize", validate::pod_update::resize)
        .warn(warnings::pod)
        .table(table::pod::cells, &[
            string("Ready"), string("Status"), string("Restarts"), AGE, wide("IP"), wide("Node"),
            wide("Nominated Node"), wide("Readiness Gates"),
        ])
        .row_conditions(table::pod::row_conditions);
    POD_TEMPLATES = of::<api::core::v1::PodTemplate>()
        .rules(validate::workload::pod_template)
        .generation()
        .warn(warnings::pod_template)
        .table(workload::template, &[string("Containers"), string("Images"), string("Pod Labels")]);
    REPLICATION_CONTROLLERS = replica_set(of::<api::core::v1::ReplicationController>())
        .short(&["rc"])
        .stored_at("controllers")
        .defaults(defaults::replication_controller)
        .rules(validate::workload::replication_controller);
    RESOURCE_QUOTAS = of::<api::core::v1::ResourceQuota>()
        .short(&["quota"])
        .subresources(&[STATUS])
        .rules(validate::quota::quota)
        .status_rules(validate::quota::status)
        .warn(warnings::quota)
        .table(rows::quota, &[string("Request"), string("Limit"), AGE]);
    SECRETS = of::<api::core::v1::Secret>()
        .selectable(&["type"])
        .defaults(defaults::secret)
        .rules(validate::config::secret)
        .warn(warnings::secret)
        .table(rows::secret, &[string("Type"), string("Data"), AGE]);
    SERVICE_ACCOUNTS = of::<api::core::v1::ServiceAccount>()
        .short(&["sa"])
        .subresources(&[
            Subresource::new("token", CREATE).body("authentication.k8s.io", "TokenRequest"),
        ])
        .defaults(defaults::service_account)
        .warn(warnings::service_account)
        .columns(&[AGE]);
    SERVICES = of::<api::core::v1::Service>()
        .short(&["svc"])
        .category("all")
        .stored_at("services/specs")
        .subresources(&[PROXY.body("", "ServiceProxyOptions"), STATUS])
        .selectable(&["spec.clusterIP", "spec.type"])
        .name_format(dns_label)
        .defaults(defaults::service)
        .rules(validate::service::service)
        .created_by_put()
        .strategy(strategy::service)
        .status_rules(status::service)
        .warn(warnings::service)
        .table(rows::service, &[
            string("Type"), string("Cluster-IP"), string("External-IP"), string("Port(s)"), AGE,
            SELECTOR,
        ]);

    CONTROLLER_REVISIONS = of::<api::apps::v1::ControllerRevision>()
        .rules(validate::workload::revision)
        .table(workload::revision, &[string("Controller"), string("Revision"), AGE]);
    DAEMON_SETS = of::<api::apps::v1::DaemonSet>()
        .short(&["ds"])
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .defaults(defaults::daemon_set)
        .rules(validate::workload::daemon_set)
        .strategy(strategy::daemon_set)
        .status_rules(status::daemon_set)
        .warn(warnings::daemon_set)
        .table(workload::daemon_set, &[
            integer("Desired"), integer("Current"), integer("Ready"), integer("Up-to-date"),
            integer("Available"), string("Node Selector"), AGE, CONTAINERS, IMAGES, SELECTOR,
        ]);
    DEPLOYMENTS = of::<api::apps::v1::Deployment>()
        .short(&["deploy"])
        .category("all")
        .subresources(&[SCALE, STATUS])
        .generation()
        .defaults(defaults::deployment)
        .rules(validate::workload::deployment)
        .strategy(strategy::deployment)
        .status_rules(status::deployment)
        .warn(warnings::workload)
        .table(workload::deployment, &[
            string("Ready"), string("Up-to-date"), string("Available"), AGE, CONTAINERS, IMAGES,
            SELECTOR,
        ]);
    REPLICA_SETS = replica_set(of::<api::apps::v1::ReplicaSet>())
        .short(&["rs"])
        .rules(validate::workload::replica_set);
    STATEFUL_SETS = of::<api::apps::v1::StatefulSet>()
        .short(&["sts"])
        .category("all")
        .subresources(&[SCALE, STATUS])
        .generation()
        .name_format(dns_label)
        .defaults(defaults::stateful_set)
        .rules(validate::workload::stateful_set)
        .status_rules(status::stateful_set)
        .warn(warnings::stateful_set)
        .table(workload::stateful_set, &[string("Ready"), AGE, CONTAINERS, IMAGES]);

    EVENTS_V1 = event(of::<api::events::v1::Event>())
        .converted(&EVENTS, events::to_events_v1, events::to_core)
        .rules(|event| validate::event::event(event, true));

    SELF_SUBJECT_REVIEWS = of::<api::authentication::v1::SelfSubjectReview>().not_stored(CREATE);
    TOKEN_REVIEWS = of::<api::authentication::v1::TokenReview>().not_stored(CREATE);

    LOCAL_SUBJECT_ACCESS_REVIEWS = of::<api::authorization::v1::LocalSubjectAccessReview>()
        .not_stored(CREATE);
    SELF_SUBJECT_ACCESS_REVIEWS = of::<api::authorization::v1::SelfSubjectAccessReview>()
        .not_stored(CREATE);
    SELF_SUBJECT_RULES_REVIEWS = of::<api::authorization::v1::SelfSubjectRulesReview>()
        .not_stored(CREATE);
    SUBJECT_ACCESS_REVIEWS = of::<api::authorization::v1::SubjectAccessReview>().not_stored(CREATE);

    HORIZONTAL_POD_AUTOSCALERS =
        autoscaler(of::<api::autoscaling::v2::HorizontalPodAutoscaler>(), table::scaler::cells);
    HORIZONTAL_POD_AUTOSCALERS_V1 =
        autoscaler(of::<api::autoscaling::v1::HorizontalPodAutoscaler>(), table::scaler::cells_v1)
            .converted(&HORIZONTAL_POD_AUTOSCALERS, autoscaling::to_v1, autoscaling::to_v2);

    CRON_JOBS = of::<api::batch::v1::CronJob>()
        .short(&["cj"])
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .rules(validate::job::cron_job)
        .warn(warnings::cron_job)
        .table(workload::cron_job, &[
            string("Schedule"), string("Timezone"), boolean("Suspend"), integer("Active"),
            string("Last Schedule"), AGE, CONTAINERS, IMAGES, SELECTOR,
        ]);
    JOBS = of::<api::batch::v1::Job>()
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .selectable(&["status.successful"])
        .defaults(defaults::job)
        .rules(validate::job::job)
        .strategy(strategy::job)
        .status_rules(validate::job_status::status)
        .warn(warnings::job)
        .table(workload::job, &[
            string("Status"), string("Completions"), string("Duration"), AGE, CONTAINERS, IMAGES,
            SELECTOR,
        ]);

    CERTIFICATE_SIGNING_REQUESTS = of::<api::certificates::v1::CertificateSigningRequest>()
        .short(&["csr"])
        .subresources(&[Subresource::part("approval"), STATUS])
        .selectable(&["spec.signerName"])
        .name_format(path_segment)
        .rules(validate::signing::request)
        .strategy(strategy::signing_request)
        .status_rules(validate::signing::status)
        .subresource_rules("approval", validate::signing::approval)
        .table(rows::csr, &[
            AGE, string("SignerName"), string("Requestor"), string("RequestedDuration"),
            string("Condition"),
        ]);

    INGRESS_CLASSES = of::<api::networking::v1::IngressClass>()
        .generation()
        .rules(validate::ingress::class)
        .table(rows::ingress_class, &[string("Controller"), string("Parameters"), AGE]);
    INGRESSES = of::<api::networking::v1::Ingress>()
        .short(&["ing"])
        .stored_at("ingress")
        .subresources(&[STATUS])
        .generation()
        .rules(validate::ingress::ingress)
        .status_rules(status::ingress)
        .warn(warnings::ingress)
        .table(rows::ingress, &[
            string("Class"), string("Hosts"), string("Address"), string("Ports"), AGE,
        ]);
    NETWORK_POLICIES = of::<api::networking::v1::NetworkPolicy>()
        .short(&["netpol"])
        .generation()
        .defaults(defaults::network_policy)
        .rules(validate::network_policy::policy)
        .warn(warnings::network_policy)
        .table(rows::network_policy, &[string("Pod-Selector"), AGE]);

    POD_DISRUPTION_BUDGETS = of::<api::policy::v1::PodDisruptionBudget>()
        .short(&["pdb"])
        .subresources(&[STATUS])
        .generation()
        .rules(validate::budget::budget)
        .conditional_updates()
        .name_format(path_segment)
        .any_finalizers()
        .status_rules(status::budget)
        .table(rows::budget, &[
            string("Min Available"), string("Max Unavailable"), integer("Allowed Disruptions"), AGE,
        ]);

    CLUSTER_ROLE_BINDINGS = role_binding(of::<api::rbac::v1::ClusterRoleBinding>())
        .rules(|binding| validate::rbac::binding(binding, false));
    CLUSTER_ROLES = of::<api::rbac::v1::ClusterRole>()
        .name_format(path_segment)
        .rules(|role| validate::rbac::role(role, false))
        .created_by_put();
    ROLE_BINDINGS = role_binding(of::<api::rbac::v1::RoleBinding>())
        .rules(|binding| validate::rbac::binding(binding, true));
    ROLES = of::<api::rbac::v1::Role>()
        .name_format(path_segment)
        .rules(|role| validate::rbac::role(role, true))
        .created_by_put();

    CSI_DRIVERS = of::<api::storage::v1::CSIDriver>()
        .rules(validate::storage::driver)
        .conditional_updates()
        .strategy(|new, write| strategy::count_changes(new, write, "spec"))
        .warn(warnings::driver)
        .table(table::storage::driver, &[
            boolean("AttachRequired"), boolean("PodInfoOnMount"), boolean("StorageCapacity"),
            string("TokenRequests"), boolean("RequiresRepublish"), string("Modes"), AGE,
        ]);
    CSI_NODES = of::<api::storage::v1::CSINode>()
        .subresources(&[STATUS])
        .strategy(strategy::status_only)
        .rules(validate::storage::node)
        .conditional_updates()
        .table(table::storage::node, &[integer("Drivers"), AGE]);
    CSI_STORAGE_CAPACITIES = of::<api::storage::v1::CSIStorageCapacity>()
        .rules(validate::storage::capacity)
        .conditional_updates()
        .warn(warnings::capacity);
    STORAGE_CLASSES = of::<api::storage::v1::StorageClass>()
        .short(&["sc"])
        .rules(validate::storage::class)
        .warn(warnings::storage_class)
        .table(table::storage::class, &[
            string("Provisioner"), string("ReclaimPolicy"), string("VolumeBindingMode"),
            string("AllowVolumeExpansion"), AGE,
        ]);
    VOLUME_ATTACHMENTS = of::<api::storage::v1::VolumeAttachment>()
        .subresources(&[STATUS])
        .rules(validate::storage::attachment)
        .conditional_updates()
        .strategy(strategy::status_only)
        .status_rules(status::attachment)
        .table(table::storage::attachment, &[
            string("Attacher"), string("PV"), string("Node"), boolean("Attached"), AGE,
        ]);
    VOLUME_ATTRIBUTES_CLASSES = of::<api::storage::v1::VolumeAttributesClass>()
        .short(&["vac"])
        .rules(validate::storage::attributes_class)
        .columns(&[string("DriverName").at(".driverName"), AGE]);

    MUTATING_WEBHOOK_CONFIGURATIONS =
        webhooks(of::<api::admissionregistration::v1::MutatingWebhookConfiguration>());
    VALIDATING_WEBHOOK_CONFIGURATIONS =
        webhooks(of::<api::admissionregistration::v1::ValidatingWebhookConfiguration>());

    CUSTOM_RESOURCE_DEFINITIONS = of::<apiextensions::v1::CustomResourceDefinition>()
        .short(&["crd", "crds"])
        .category("api-extensions")
        .stored_at("apiextensions.k8s.io/customresourcedefinitions")
        .subresources(&[STATUS])
        .generation()
        .conditional_updates()
        .any_finalizers()
        .defaults(custom::definition::defaults)
        .strategy(custom::definition::strategy)
        .rules(validate::custom::definition::definition)
        .status_rules(validate::custom::definition::status)
        .warn(validate::custom::definition::warnings)
        .table(custom::definition::cells, &[
            string("Scope"), string("Versions"), Column::new("Created At", "date"), wide("Group"),
            wide("Kind"), wide("ShortNames"), boolean("Established").wide(),
        ]);

    PRIORITY_CLASSES = of::<api::scheduling::v1::PriorityClass>()
        .short(&["pc"])
        .rules(validate::class::priority)
        .strategy(strategy::priority_class)
        .table(rows::priority_class, &[
            integer("Value"), boolean("Global-Default"), AGE, string("PreemptionPolicy"),
        ]);

    LEASES = of::<api::coordination::v1::Lease>()
        .rules(validate::event::lease)
        .created_by_put()
        .conditional_updates()
        .any_finalizers()
        .table(rows::lease, &[string("Holder"), AGE]);

    RUNTIME_CLASSES = of::<api::node::v1::RuntimeClass>()
        .rules(validate::class::runtime)
        .created_by_put()
        .conditional_updates()
        .any_finalizers()
        .warn(warnings::runtime_class)
        .columns(&[string("Handler").at(".handler"), AGE]);

    ENDPOINT_SLICES = of::<api::discovery::v1::EndpointSlice>()
        .generation()
        .defaults(defaults::endpoint_slice)
        .rules(validate::endpoints::slice)
        .strategy(|new, write| strategy::count_changes(new, write, "metadata.labels"))
        .warn(warnings::endpoint_slice)
        .table(rows::slice, &[string("AddressType"), string("Ports"), string("Endpoints"), AGE]);

    FLOW_SCHEMAS = of::<api::flowcontrol::v1::FlowSchema>()
        .subresources(&[STATUS])
        .generation()
        .rules(validate::flow::schema)
        .strategy(strategy::status_only)
        .status_rules(status::flow)
        .table(table::flow::schema, &[
            string("PriorityLevel"), string("MatchingPrecedence"), string("DistinguisherMethod"),
            AGE, string("MissingPL"),
        ]);
    PRIORITY_LEVEL_CONFIGURATIONS = of::<api::flowcontrol::v1::PriorityLevelConfiguration>()
        .subresources(&[STATUS])
        .generation()
        .rules(validate::flow::level)
        .strategy(strategy::status_only)
        .status_rules(status::flow)
        .table(table::flow::level, &[
            string("Type"), string("NominalConcurrencyShares"), string("Queues"),
            string("HandSize"), string("QueueLengthLimit"), AGE,
        ]);
}

/// The body of the `scale` subresource. It is in no registry, because it has no path of its own.
pub static SCALES: LazyLock<Resource> = LazyLock::new(|| {
    let columns = [integer("Desired"), integer("Available"), AGE];
    of::<api::autoscaling::v1::Scale>().table(workload::scale, &columns)
});

/// The body of the `eviction` subresource.
pub static EVICTIONS: LazyLock<Resource> = LazyLock::new(of::<api::policy::v1::Eviction>);

/// The body of the `token` subresource.
pub static TOKEN_REQUESTS: LazyLock<Resource> =
    LazyLock::new(of::<api::authentication::v1::TokenRequest>);

// What several kinds have in common.

const CREATE: &[&str] = &["create"];
const CONNECT: &[&str] = &["create", "get"];

const STATUS: Subresource = Subresource::STATUS;
const SCALE: Subresource = Subresource::SCALE;
const PROXY: Subresource =
    Subresource::new("proxy", &["create", "delete", "get", "patch", "update"]);

const CONTAINERS: Column = wide("Containers");
const IMAGES: Column = wide("Images");
const SELECTOR: Column = wide("Selector");

fn event(kind: Resource) -> Resource {
    let (target, sources): (_, &[_]) = match kind.group.as_str() {
        "" => ("involvedObject", &["reportingComponent", "source"]),
        _ => ("regarding", &["reportingController"]),
    };
    let mut kind = kind.selectable(&[sources, &["reason", "type"]].concat());
    for field in "apiVersion fieldPath kind name namespace resourceVersion uid".split(' ') {
        kind.selectable_fields.push(format!("{target}.{field}"));
    }
    let columns = [
        string("Last Seen"),
        string("Type"),
        string("Reason"),
        string("Object"),
        wide("Subobject"),
        wide("Source"),
        string("Message"),
        wide("First Seen"),
        wide("Count"),
        NAME.wide(),
    ];
    kind.short(&["ev"])
        .expiring()
        .created_by_put()
        .table(rows::event, &columns)
}

fn replica_set(kind: Resource) -> Resource {
    let columns = [
        integer("Desired"),
        integer("Current"),
        integer("Ready"),
        AGE,
        CONTAINERS,
        IMAGES,
        SELECTOR,
    ];
    kind.category("all")
        .subresources(&[SCALE, STATUS])
        .generation()
        .selectable(&["status.replicas"])
        .status_rules(status::replica_set)
        .warn(warnings::workload)
        .table(workload::replica_set, &columns)
}

fn autoscaler(kind: Resource, cells: table::Cells) -> Resource {
    let columns = [
        string("Reference"),
        string("Targets"),
        string("MinPods"),
        string("MaxPods"),
        string("Replicas"),
        AGE,
    ];
    kind.short(&["hpa"])
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .defaults(autoscaling::defaults)
        .rules(validate::autoscaler::autoscaler)
        .status_rules(status::autoscaler)
        .table(cells, &columns)
}

fn role_binding(kind: Resource) -> Resource {
    let columns = [
        string("Role"),
        AGE,
        wide("Users"),
        wide("Groups"),
        wide("ServiceAccounts"),
    ];
    kind.name_format(path_segment)
        .defaults(defaults::binding)
        .created_by_put()
        .table(rows::binding, &columns)
}

fn webhooks(kind: Resource) -> Resource {
    kind.category("api-extensions")
        .generation()
        .rules(validate::webhook::configuration)
        .conditional_updates()
        .any_finalizers()
        .table(rows::webhooks, &[integer("Webhooks"), AGE])
}
