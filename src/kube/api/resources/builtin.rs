//! The built-in kinds, one entry each, in discovery order. `builder.rs` explains the methods.
//!
//! Sources, in Kubernetes 1.32: `pkg/registry/*/*/storage` (short names, categories),
//! `pkg/kubeapiserver/default_storage_factory_builder.go` (storage prefixes) and
//! `pkg/printers/internalversion/printers.go` (columns).

use std::sync::{Arc, LazyLock};

use super::builder::from_schema;
use super::{Resource, Subresource, admission, custom};
use crate::table::{self, AGE, Column, NAME, boolean, integer, rows, string, wide, workload};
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
    BINDINGS = from_schema("core.v1.Binding").not_stored(CREATE);
    COMPONENT_STATUSES = from_schema("core.v1.ComponentStatus")
        .short_names(&["cs"])
        .not_stored(&["get", "list"])
        .table(rows::component, &[string("Status"), string("Message"), string("Error")]);
    CONFIG_MAPS = from_schema("core.v1.ConfigMap")
        .short_names(&["cm"])
        .table(rows::config_map, &[string("Data"), AGE]);
    ENDPOINTS = from_schema("core.v1.Endpoints")
        .short_names(&["ep"])
        .stored_at("services/endpoints")
        .create_on_update()
        .table(rows::endpoints, &[string("Endpoints"), AGE]);
    EVENTS = event(from_schema("core.v1.Event"));
    LIMIT_RANGES = from_schema("core.v1.LimitRange")
        .short_names(&["limits"])
        .defaults(defaults::limit_range)
        .create_on_update();
    NAMESPACES = from_schema("core.v1.Namespace")
        .short_names(&["ns"])
        .without_verb("deletecollection")
        .subresources(&[Subresource::new("finalize", &["update"]), STATUS])
        .selectable(&["status.phase"])
        .defaults(defaults::namespace)
        .strategy(strategy::namespace)
        .columns(&[string("Status").at(".status.phase"), AGE]);
    NODES = from_schema("core.v1.Node")
        .short_names(&["no"])
        .stored_at("minions")
        .subresources(&[PROXY.body("", "NodeProxyOptions"), STATUS])
        .initial_status()
        .selectable(&["spec.unschedulable"])
        .defaults(defaults::node)
        .table(rows::node, &[
            string("Status"), string("Roles"), AGE, string("Version"), wide("Internal-IP"),
            wide("External-IP"), wide("OS-Image"), wide("Kernel-Version"),
            wide("Container-Runtime"),
        ]);
    PERSISTENT_VOLUME_CLAIMS = from_schema("core.v1.PersistentVolumeClaim")
        .short_names(&["pvc"])
        .subresources(&[STATUS])
        .strategy(strategy::claim)
        .table(table::storage::claim, &[
            string("Status"), string("Volume"), string("Capacity"), string("Access Modes"),
            string("StorageClass"), string("VolumeAttributesClass"), AGE, wide("VolumeMode"),
        ]);
    PERSISTENT_VOLUMES = from_schema("core.v1.PersistentVolume")
        .short_names(&["pv"])
        .subresources(&[STATUS])
        .defaults(defaults::persistent_volume)
        .strategy(strategy::persistent_volume)
        .table(table::storage::volume, &[
            string("Capacity"), string("Access Modes"), string("Reclaim Policy"), string("Status"),
            string("Claim"), string("StorageClass"), string("VolumeAttributesClass"),
            string("Reason"), AGE, wide("VolumeMode"),
        ]);
    PODS = from_schema("core.v1.Pod")
        .short_names(&["po"])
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
        .generation()
        .strategy(strategy::pod::pod)
        .table(table::pod::cells, &[
            string("Ready"), string("Status"), string("Restarts"), AGE, wide("IP"), wide("Node"),
            wide("Nominated Node"), wide("Readiness Gates"),
        ])
        .row_conditions(table::pod::row_conditions);
    POD_TEMPLATES = from_schema("core.v1.PodTemplate")
        .generation()
        .table(workload::template, &[string("Containers"), string("Images"), string("Pod Labels")]);
    REPLICATION_CONTROLLERS = replica_set(from_schema("core.v1.ReplicationController"))
        .short_names(&["rc"])
        .stored_at("controllers")
        .defaults(defaults::replication_controller);
    RESOURCE_QUOTAS = from_schema("core.v1.ResourceQuota")
        .short_names(&["quota"])
        .subresources(&[STATUS])
        .table(rows::quota, &[string("Request"), string("Limit"), AGE]);
    SECRETS = from_schema("core.v1.Secret")
        .selectable(&["type"])
        .defaults(defaults::secret)
        .table(rows::secret, &[string("Type"), string("Data"), AGE]);
    SERVICE_ACCOUNTS = from_schema("core.v1.ServiceAccount")
        .short_names(&["sa"])
        .subresources(&[
            Subresource::new("token", CREATE).body("authentication.k8s.io", "TokenRequest"),
        ])
        .defaults(defaults::service_account)
        .columns(&[AGE]);
    SERVICES = from_schema("core.v1.Service")
        .short_names(&["svc"])
        .category("all")
        .stored_at("services/specs")
        .subresources(&[PROXY.body("", "ServiceProxyOptions"), STATUS])
        .selectable(&["spec.clusterIP", "spec.type"])
        .defaults(defaults::service)
        .create_on_update()
        .strategy(strategy::service)
        .table(rows::service, &[
            string("Type"), string("Cluster-IP"), string("External-IP"), string("Port(s)"), AGE,
            SELECTOR,
        ]);

    API_SERVICES = from_schema("apiregistration.v1.APIService")
        .category("api-extensions")
        .stored_at("apiregistration.k8s.io/apiservices")
        .subresources(&[STATUS])
        .conditional_updates()
        .strategy(strategy::api_service)
        .table(rows::api_service, &[string("Service"), string("Available"), AGE]);

    CONTROLLER_REVISIONS = from_schema("apps.v1.ControllerRevision")
        .table(workload::revision, &[string("Controller"), string("Revision"), AGE]);
    DAEMON_SETS = from_schema("apps.v1.DaemonSet")
        .short_names(&["ds"])
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .defaults(defaults::daemon_set)
        .strategy(strategy::daemon_set)
        .table(workload::daemon_set, &[
            integer("Desired"), integer("Current"), integer("Ready"), integer("Up-to-date"),
            integer("Available"), string("Node Selector"), AGE, CONTAINERS, IMAGES, SELECTOR,
        ]);
    DEPLOYMENTS = from_schema("apps.v1.Deployment")
        .short_names(&["deploy"])
        .category("all")
        .subresources(&[SCALE, STATUS])
        .generation()
        .defaults(defaults::deployment)
        .strategy(strategy::deployment)
        .table(workload::deployment, &[
            string("Ready"), string("Up-to-date"), string("Available"), AGE, CONTAINERS, IMAGES,
            SELECTOR,
        ]);
    REPLICA_SETS = replica_set(from_schema("apps.v1.ReplicaSet"))
        .short_names(&["rs"]);
    STATEFUL_SETS = from_schema("apps.v1.StatefulSet")
        .short_names(&["sts"])
        .category("all")
        .subresources(&[SCALE, STATUS])
        .generation()
        .defaults(defaults::stateful_set)
        .table(workload::stateful_set, &[string("Ready"), AGE, CONTAINERS, IMAGES]);

    EVENTS_V1 = event(from_schema("events.v1.Event"))
        .converted(&EVENTS, events::to_events_v1, events::to_core);

    SELF_SUBJECT_REVIEWS = from_schema("authentication.v1.SelfSubjectReview").not_stored(CREATE);
    TOKEN_REVIEWS = from_schema("authentication.v1.TokenReview").not_stored(CREATE);

    LOCAL_SUBJECT_ACCESS_REVIEWS = from_schema("authorization.v1.LocalSubjectAccessReview")
        .not_stored(CREATE);
    SELF_SUBJECT_ACCESS_REVIEWS = from_schema("authorization.v1.SelfSubjectAccessReview")
        .not_stored(CREATE);
    SELF_SUBJECT_RULES_REVIEWS = from_schema("authorization.v1.SelfSubjectRulesReview")
        .not_stored(CREATE);
    SUBJECT_ACCESS_REVIEWS = from_schema("authorization.v1.SubjectAccessReview").not_stored(CREATE);

    HORIZONTAL_POD_AUTOSCALERS =
        autoscaler(from_schema("autoscaling.v2.HorizontalPodAutoscaler"), table::autoscaler::cells);
    HORIZONTAL_POD_AUTOSCALERS_V1 =
        autoscaler(from_schema("autoscaling.v1.HorizontalPodAutoscaler"), table::autoscaler::cells_v1)
            .converted(&HORIZONTAL_POD_AUTOSCALERS, autoscaling::to_v1, autoscaling::to_v2);

    CRON_JOBS = from_schema("batch.v1.CronJob")
        .short_names(&["cj"])
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .table(workload::cron_job, &[
            string("Schedule"), string("Timezone"), boolean("Suspend"), integer("Active"),
            string("Last Schedule"), AGE, CONTAINERS, IMAGES, SELECTOR,
        ]);
    JOBS = from_schema("batch.v1.Job")
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .selectable(&["status.successful"])
        .defaults(defaults::job)
        .strategy(strategy::job)
        .table(workload::job, &[
            string("Status"), string("Completions"), string("Duration"), AGE, CONTAINERS, IMAGES,
            SELECTOR,
        ]);

    CERTIFICATE_SIGNING_REQUESTS = from_schema("certificates.v1.CertificateSigningRequest")
        .short_names(&["csr"])
        .subresources(&[Subresource::part("approval"), STATUS])
        .selectable(&["spec.signerName"])
        .strategy(strategy::signing_request)
        .table(rows::csr, &[
            AGE, string("SignerName"), string("Requestor"), string("RequestedDuration"),
            string("Condition"),
        ]);

    INGRESS_CLASSES = from_schema("networking.v1.IngressClass")
        .generation()
        .table(rows::ingress_class, &[string("Controller"), string("Parameters"), AGE]);
    INGRESSES = from_schema("networking.v1.Ingress")
        .short_names(&["ing"])
        .stored_at("ingress")
        .subresources(&[STATUS])
        .generation()
        .table(rows::ingress, &[
            string("Class"), string("Hosts"), string("Address"), string("Ports"), AGE,
        ]);
    IP_ADDRESSES = from_schema("networking.v1.IPAddress")
        .short_names(&["ip"])
        .table(rows::ip_address, &[string("ParentRef"), AGE]);
    NETWORK_POLICIES = from_schema("networking.v1.NetworkPolicy")
        .short_names(&["netpol"])
        .generation()
        .defaults(defaults::network_policy)
        .table(rows::network_policy, &[string("Pod-Selector"), AGE]);
    SERVICE_CIDRS = from_schema("networking.v1.ServiceCIDR")
        .subresources(&[STATUS])
        .table(rows::service_cidr, &[string("CIDRs"), AGE]);

    POD_DISRUPTION_BUDGETS = from_schema("policy.v1.PodDisruptionBudget")
        .short_names(&["pdb"])
        .subresources(&[STATUS])
        .generation()
        .conditional_updates()
        .table(rows::budget, &[
            string("Min Available"), string("Max Unavailable"), integer("Allowed Disruptions"), AGE,
        ]);

    CLUSTER_ROLE_BINDINGS = role_binding(from_schema("rbac.v1.ClusterRoleBinding"));
    CLUSTER_ROLES = from_schema("rbac.v1.ClusterRole")
        .create_on_update();
    ROLE_BINDINGS = role_binding(from_schema("rbac.v1.RoleBinding"));
    ROLES = from_schema("rbac.v1.Role")
        .create_on_update();

    CSI_DRIVERS = from_schema("storage.v1.CSIDriver")
        .conditional_updates()
        .strategy(|new, write| strategy::bump_generation_on_change(new, write, "spec"))
        .table(table::storage::driver, &[
            boolean("AttachRequired"), boolean("PodInfoOnMount"), boolean("StorageCapacity"),
            string("TokenRequests"), boolean("RequiresRepublish"), string("Modes"), AGE,
        ]);
    CSI_NODES = from_schema("storage.v1.CSINode")
        .subresources(&[STATUS])
        .strategy(strategy::status_only)
        .conditional_updates()
        .table(table::storage::node, &[integer("Drivers"), AGE]);
    CSI_STORAGE_CAPACITIES = from_schema("storage.v1.CSIStorageCapacity")
        .conditional_updates();
    STORAGE_CLASSES = from_schema("storage.v1.StorageClass")
        .short_names(&["sc"])
        .table(table::storage::class, &[
            string("Provisioner"), string("ReclaimPolicy"), string("VolumeBindingMode"),
            string("AllowVolumeExpansion"), AGE,
        ]);
    VOLUME_ATTACHMENTS = from_schema("storage.v1.VolumeAttachment")
        .subresources(&[STATUS])
        .conditional_updates()
        .strategy(strategy::status_only)
        .table(table::storage::attachment, &[
            string("Attacher"), string("PV"), string("Node"), boolean("Attached"), AGE,
        ]);
    VOLUME_ATTRIBUTES_CLASSES = from_schema("storage.v1.VolumeAttributesClass")
        .short_names(&["vac"])
        .columns(&[string("DriverName").at(".driverName"), AGE]);

    MUTATING_ADMISSION_POLICIES = admission::mutating_policies();
    MUTATING_ADMISSION_POLICY_BINDINGS = admission::mutating_bindings();
    MUTATING_WEBHOOK_CONFIGURATIONS = admission::mutating_webhooks();
    VALIDATING_ADMISSION_POLICIES = admission::validating_policies();
    VALIDATING_ADMISSION_POLICY_BINDINGS = admission::validating_bindings();
    VALIDATING_WEBHOOK_CONFIGURATIONS = admission::validating_webhooks();

    CUSTOM_RESOURCE_DEFINITIONS = from_schema("apiextensions.v1.CustomResourceDefinition")
        .short_names(&["crd", "crds"])
        .category("api-extensions")
        .stored_at("apiextensions.k8s.io/customresourcedefinitions")
        .subresources(&[STATUS])
        .generation()
        .conditional_updates()
        .defaults(custom::definition::defaults)
        .strategy(custom::definition::strategy)
        .table(custom::definition::cells, &[
            string("Scope"), string("Versions"), Column::new("Created At", "date"), wide("Group"),
            wide("Kind"), wide("ShortNames"), boolean("Established").wide(),
        ]);

    PRIORITY_CLASSES = from_schema("scheduling.v1.PriorityClass")
        .short_names(&["pc"])
        .strategy(strategy::priority_class)
        .table(rows::priority_class, &[
            integer("Value"), boolean("Global-Default"), AGE, string("PreemptionPolicy"),
        ]);

    LEASES = from_schema("coordination.v1.Lease")
        .create_on_update()
        .conditional_updates()
        .table(rows::lease, &[string("Holder"), AGE]);

    RUNTIME_CLASSES = from_schema("node.v1.RuntimeClass")
        .create_on_update()
        .conditional_updates()
        .columns(&[string("Handler").at(".handler"), AGE]);

    ENDPOINT_SLICES = from_schema("discovery.v1.EndpointSlice")
        .generation()
        .defaults(defaults::endpoint_slice)
        .strategy(|new, write| strategy::bump_generation_on_change(new, write, "metadata.labels"))
        .table(rows::slice, &[string("AddressType"), string("Ports"), string("Endpoints"), AGE]);

    FLOW_SCHEMAS = from_schema("flowcontrol.v1.FlowSchema")
        .subresources(&[STATUS])
        .generation()
        .strategy(strategy::status_only)
        .table(table::flow_control::flow_schema, &[
            string("PriorityLevel"), string("MatchingPrecedence"), string("DistinguisherMethod"),
            AGE, string("MissingPL"),
        ]);
    PRIORITY_LEVEL_CONFIGURATIONS = from_schema("flowcontrol.v1.PriorityLevelConfiguration")
        .subresources(&[STATUS])
        .generation()
        .strategy(strategy::status_only)
        .table(table::flow_control::priority_level, &[
            string("Type"), string("NominalConcurrencyShares"), string("Queues"),
            string("HandSize"), string("QueueLengthLimit"), AGE,
        ]);
}

/// The body of the `scale` subresource. It is in no registry, because it has no path of its own.
pub static SCALES: LazyLock<Resource> = LazyLock::new(|| {
    let columns = [integer("Desired"), integer("Available"), AGE];
    from_schema("autoscaling.v1.Scale").table(workload::scale, &columns)
});

/// The body of the `eviction` subresource.
pub static EVICTIONS: LazyLock<Resource> = LazyLock::new(|| from_schema("policy.v1.Eviction"));

/// The body of the `token` subresource.
pub static TOKEN_REQUESTS: LazyLock<Resource> =
    LazyLock::new(|| from_schema("authentication.v1.TokenRequest"));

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
    kind.short_names(&["ev"])
        .expiring()
        .create_on_update()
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
    kind.short_names(&["hpa"])
        .category("all")
        .subresources(&[STATUS])
        .generation()
        .defaults(autoscaling::defaults)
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
    kind.defaults(defaults::binding)
        .create_on_update()
        .table(rows::binding, &columns)
}
