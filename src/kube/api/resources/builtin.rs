//! The built-in kinds, one entry each, in discovery order. `builder.rs` explains the methods.
//!
//! Sources, in Kubernetes 1.32: `pkg/registry/*/*/storage` (short names, categories),
//! `pkg/kubeapiserver/default_storage_factory_builder.go` (storage prefixes) and
//! `pkg/printers/internalversion/printers.go` (columns).

use std::sync::{Arc, LazyLock};

use k8s_openapi::api;

use super::builder::of;
use super::{Resource, Subresource};
use crate::table::{self, AGE, Column, NAME, integer, rows, string, wide, workload};
use crate::validate::{self, dns_1035_label, dns_label, path_segment};
use crate::{autoscaling, defaults, events};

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
        .table(rows::config_map, &[integer("Data"), AGE]);
    ENDPOINTS = of::<api::core::v1::Endpoints>()
        .short(&["ep"])
        .stored_at("services/endpoints")
        .defaults(defaults::endpoints)
        .rules(validate::endpoints::endpoints)
        .table(rows::endpoints, &[string("Endpoints"), AGE]);
    EVENTS = event(of::<api::core::v1::Event>())
        .rules(|event| validate::event::event(event, false));
    LIMIT_RANGES = of::<api::core::v1::LimitRange>()
        .short(&["limits"])
        .defaults(defaults::limit_range)
        .rules(validate::quota::limit_range);
    NAMESPACES = of::<api::core::v1::Namespace>()
        .short(&["ns"])
        .without_verb("deletecollection")
        .subresources(&[Subresource::new("finalize", &["update"]), STATUS])
        .selectable(&["status.phase"])
        .name_format(dns_label)
        .defaults(defaults::namespace)
        .columns(&[string("Status").at(".status.phase"), AGE]);
    NODES = of::<api::core::v1::Node>()
        .short(&["no"])
        .stored_at("minions")
        .subresources(&[PROXY.body("", "NodeProxyOptions"), STATUS])
        .initial_status()
        .selectable(&["spec.unschedulable"])
        .defaults(defaults::node)
        .rules(validate::node::node)
        .table(rows::node, &[
            string("Status"), string("Roles"), AGE, string("Version"), wide("Internal-IP"),
            wide("External-IP"), wide("OS-Image"), wide("Kernel-Version"),
            wide("Container-Runtime"),
        ]);
    PERSISTENT_VOLUME_CLAIMS = of::<api::core::v1::PersistentVolumeClaim>()
        .short(&["pvc"])
        .subresources(&[STATUS])
        .defaults(defaults::claim)
        .rules(validate::claim::claim)
        .table(rows::claim, &[
            string("Status"), string("Volume"), string("Capacity"), string("Access Modes"),
            string("StorageClass"), string("VolumeAttributesClass"), AGE, wide("VolumeMode"),
        ]);
    PERSISTENT_VOLUMES = of::<api::core::v1::PersistentVolume>()
        .short(&["pv"])
        .subresources(&[STATUS])
        .initial_status()
        .defaults(defaults::persistent_volume)
        .rules(validate::persistent_volume::volume)
        .table(rows::volume, &[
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
        .table(table::pod::cells, &[
            string("Ready"), string("Status"), string("Restarts"), AGE, wide("IP"), wide("Node"),
            wide("Nominated Node"), wide("Readiness Gates"),
        ])
        .row_conditions(table::pod::row_conditions);
    POD_TEMPLATES = of::<api::core::v1::PodTemplate>()
        .defaults(defaults::pod_template)
        .rules(validate::workload::pod_template)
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
        .table(rows::quota, &[string("Request"), string("Limit"), AGE]);
    SECRETS = of::<api::core::v1::Secret>()
        .selectable(&["type"])
        .defaults(defaults::secret)
        .rules(validate::config::secret)
        .table(rows::secret, &[string("Type"), integer("Data"), AGE]);
    SERVICE_ACCOUNTS = of::<api::core::v1::ServiceAccount>()
        .short(&["sa"])
        .subresources(&[
            Subresource::new("token", CREATE).body("authentication.k8s.io", "TokenRequest"),
        ])
        .table(rows::service_account, &[integer("Secrets"), AGE]);
    SERVICES = of::<api::core::v1::Service>()
        .short(&["svc"])
        .category("all")
        .stored_at("services/specs")
        .subresources(&[PROXY.body("", "ServiceProxyOptions"), STATUS])
        .selectable(&["spec.clusterIP", "spec.type"])
        .name_format(dns_1035_label)
        .defaults(defaults::service)
        .rules(validate::service::service)
        .table(rows::service, &[
            string("Type"), string("Cluster-IP"), string("External-IP"), string("Port(s)"), AGE,
            SELECTOR,
        ]);

    EVENTS_V1 = event(of::<api::events::v1::Event>())
        .converted(events::to_events_v1, events::to_core)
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
            .converted(autoscaling::to_v1, autoscaling::to_v2);

    CRON_JOBS = of::<api::batch::v1::CronJob>()
        .short(&["cj"])
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .defaults(defaults::cron_job)
        .rules(validate::job::cron_job)
        .table(workload::cron_job, &[
            string("Schedule"), string("Timezone"), string("Suspend"), integer("Active"),
            string("Last Schedule"), AGE, CONTAINERS, IMAGES, SELECTOR,
        ]);
    JOBS = of::<api::batch::v1::Job>()
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .selectable(&["status.successful"])
        .defaults(defaults::job)
        .rules(validate::job::job)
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
        .table(rows::csr, &[
            AGE, string("SignerName"), string("Requestor"), string("RequestedDuration"),
            string("Condition"),
        ]);

    INGRESS_CLASSES = of::<api::networking::v1::IngressClass>()
        .generation()
        .defaults(defaults::ingress_class)
        .rules(validate::ingress::class)
        .table(rows::ingress_class, &[string("Controller"), string("Parameters"), AGE]);
    INGRESSES = of::<api::networking::v1::Ingress>()
        .short(&["ing"])
        .stored_at("ingress")
        .subresources(&[STATUS])
        .generation()
        .defaults(defaults::ingress)
        .rules(validate::ingress::ingress)
        .table(rows::ingress, &[
            string("Class"), string("Hosts"), string("Address"), string("Ports"), AGE,
        ]);
    NETWORK_POLICIES = of::<api::networking::v1::NetworkPolicy>()
        .short(&["netpol"])
        .generation()
        .defaults(defaults::network_policy)
        .rules(validate::network_policy::policy)
        .table(rows::network_policy, &[string("Pod-Selector"), AGE]);

    POD_DISRUPTION_BUDGETS = of::<api::policy::v1::PodDisruptionBudget>()
        .short(&["pdb"])
        .subresources(&[STATUS])
        .generation()
        .rules(validate::budget::budget)
        .table(rows::budget, &[
            string("Min Available"), string("Max Unavailable"), integer("Allowed Disruptions"), AGE,
        ]);

    CLUSTER_ROLE_BINDINGS = role_binding(of::<api::rbac::v1::ClusterRoleBinding>())
        .rules(|binding| validate::rbac::binding(binding, false));
    CLUSTER_ROLES = of::<api::rbac::v1::ClusterRole>()
        .name_format(path_segment)
        .rules(|role| validate::rbac::role(role, false));
    ROLE_BINDINGS = role_binding(of::<api::rbac::v1::RoleBinding>())
        .rules(|binding| validate::rbac::binding(binding, true));
    ROLES = of::<api::rbac::v1::Role>()
        .name_format(path_segment)
        .rules(|role| validate::rbac::role(role, true));

    CSI_DRIVERS = of::<api::storage::v1::CSIDriver>()
        .defaults(defaults::driver)
        .rules(validate::storage::driver);
    CSI_NODES = of::<api::storage::v1::CSINode>().rules(validate::storage::node);
    CSI_STORAGE_CAPACITIES = of::<api::storage::v1::CSIStorageCapacity>()
        .rules(validate::storage::capacity);
    STORAGE_CLASSES = of::<api::storage::v1::StorageClass>()
        .short(&["sc"])
        .defaults(defaults::storage_class)
        .rules(validate::storage::class)
        .table(rows::storage_class, &[
            string("Provisioner"), string("ReclaimPolicy"), string("VolumeBindingMode"),
            string("AllowVolumeExpansion"), AGE,
        ]);
    VOLUME_ATTACHMENTS = of::<api::storage::v1::VolumeAttachment>()
        .subresources(&[STATUS])
        .rules(validate::storage::attachment);

    MUTATING_WEBHOOK_CONFIGURATIONS =
        webhooks(of::<api::admissionregistration::v1::MutatingWebhookConfiguration>())
            .defaults(|object| defaults::webhooks(object, true));
    VALIDATING_WEBHOOK_CONFIGURATIONS =
        webhooks(of::<api::admissionregistration::v1::ValidatingWebhookConfiguration>())
            .defaults(|object| defaults::webhooks(object, false));

    CONTROLLER_REVISIONS = of::<api::apps::v1::ControllerRevision>()
        .table(workload::revision, &[string("Controller"), integer("Revision"), AGE]);
    DAEMON_SETS = of::<api::apps::v1::DaemonSet>()
        .short(&["ds"])
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .defaults(defaults::daemon_set)
        .rules(validate::workload::daemon_set)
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
        .table(workload::deployment, &[
            string("Ready"), integer("Up-to-date"), integer("Available"), AGE, CONTAINERS, IMAGES,
            SELECTOR,
        ]);
    REPLICA_SETS = replica_set(of::<api::apps::v1::ReplicaSet>())
        .short(&["rs"])
        .defaults(defaults::replica_set)
        .rules(validate::workload::replica_set);
    STATEFUL_SETS = of::<api::apps::v1::StatefulSet>()
        .short(&["sts"])
        .category("all")
        .subresources(&[SCALE, STATUS])
        .generation()
        .name_format(dns_label)
        .defaults(defaults::stateful_set)
        .rules(validate::workload::stateful_set)
        .table(workload::stateful_set, &[string("Ready"), AGE, CONTAINERS, IMAGES]);

    PRIORITY_CLASSES = of::<api::scheduling::v1::PriorityClass>()
        .short(&["pc"])
        .generation()
        .defaults(defaults::priority_class)
        .rules(validate::class::priority)
        .table(rows::priority_class, &[
            string("Value"), string("Global-Default"), AGE, string("PreemptionPolicy"),
        ]);

    RUNTIME_CLASSES = of::<api::node::v1::RuntimeClass>()
        .rules(validate::class::runtime)
        .columns(&[string("Handler").at(".handler"), AGE]);

    LEASES = of::<api::coordination::v1::Lease>()
        .rules(validate::event::lease)
        .table(rows::lease, &[string("Holder"), AGE]);

    ENDPOINT_SLICES = of::<api::discovery::v1::EndpointSlice>()
        .generation()
        .defaults(defaults::endpoint_slice)
        .rules(validate::endpoints::slice)
        .table(rows::slice, &[string("AddressType"), string("Ports"), string("Endpoints"), AGE]);

    FLOW_SCHEMAS = of::<api::flowcontrol::v1::FlowSchema>()
        .subresources(&[STATUS])
        .generation()
        .defaults(defaults::flow_schema)
        .rules(validate::flow::schema);
    PRIORITY_LEVEL_CONFIGURATIONS = of::<api::flowcontrol::v1::PriorityLevelConfiguration>()
        .subresources(&[STATUS])
        .generation()
        .defaults(defaults::level)
        .rules(validate::flow::level);
}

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
    let fields = [
        "involvedObject.kind",
        "involvedObject.namespace",
        "involvedObject.name",
        "involvedObject.uid",
        "involvedObject.apiVersion",
        "involvedObject.resourceVersion",
        "involvedObject.fieldPath",
        "reason",
        "reportingComponent",
        "source",
        "type",
    ];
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
        .selectable(&fields)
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
        .table(rows::binding, &columns)
}

fn webhooks(kind: Resource) -> Resource {
    kind.category("api-extensions")
        .generation()
        .rules(validate::webhook::configuration)
        .table(rows::webhooks, &[integer("Webhooks"), AGE])
}
