//! The one table of what is accepted but has no effect. Using any of it gives a warning, and the
//! list in `book/src/differences.md` is generated from it.
//!
//! After changing [`TABLE`], run this crate's tests with `KUBEDRILL_BLESS=1`.

use serde_json::Value;

use self::Subject::{
    Annotations, Fields, Flags, Kinds, KubeletSettings, LocalApiServices, Settings, Spec, Taints,
};
use crate::object::{at, entries, list, text};

/// Part of each warning. It tells them from those that Kubernetes gives too.
pub const NO_EFFECT: &str = "has no effect in kubedrill";

/// Stands for Pods and for the templates in workloads.
const POD: &str = "Pod";
/// Stands for the control plane's programs, the kubelet and the add-ons.
const ANY_PROGRAM: &str = "";

/// What the names in a [`Row`] are. An add-on's kind is written `KIND.GROUP`.
#[derive(Clone, Copy, PartialEq)]
enum Subject {
    /// Built-in kinds.
    Kinds,
    /// Paths in objects of this kind. `[]` stands for each item of a list.
    Fields(&'static str),
    /// Paths below the `spec` of this kind, without looking into lists.
    Spec(&'static str),
    /// The `spec` of an APIService that has no Service.
    LocalApiServices,
    /// Annotations on objects of this kind.
    Annotations(&'static str),
    /// Keys of a Node's taints.
    Taints,
    /// Flags of these programs, as far as their own tables say that they only accept them.
    Flags(&'static str),
    /// Top-level fields of the kubelet's configuration file.
    KubeletSettings,
    /// Paths in the configuration of this program. Zero and `false` ask for nothing.
    Settings(&'static str),
}

struct Row {
    subject: Subject,
    /// Separated by spaces. Except in `Fields`, a final `*` matches anything. The first match counts.
    names: &'static str,
    /// What does work: `NAME` or `NAME=VALUE`, separated by spaces.
    except: &'static str,
    /// Whether kubeadm sets it. A warning would then be in the log of every healthy cluster.
    is_from_kubeadm: bool,
    why: &'static str,
}

const fn row(subject: Subject, names: &'static str, why: &'static str) -> Row {
    Row {
        subject,
        names,
        except: "",
        is_from_kubeadm: false,
        why,
    }
}

#[rustfmt::skip]
const TABLE: &[Row] = &[
    row(Kinds, "FlowSchema PriorityLevelConfiguration", "requests aren't queued or limited"),
    row(Kinds, "CSIDriver CSIStorageCapacity VolumeAttachment VolumeAttributesClass", "CSI isn't implemented"),

    row(Fields(POD), "spec.securityContext.seLinuxOptions spec.securityContext.seLinuxChangePolicy \
        spec.containers[].securityContext.seLinuxOptions spec.initContainers[].securityContext.seLinuxOptions",
        "nodes have no SELinux"),
    row(Fields(POD), "spec.resourceClaims", "dynamic resource allocation isn't implemented"),
    row(Fields(POD), "spec.securityContext.fsGroupChangePolicy", "the kubelet doesn't read it"),
    row(Fields("CSINode"), "spec.drivers", "CSI isn't implemented"),
    row(Fields("PersistentVolume"), "spec.mountOptions", "volumes are bind mounts"),
    row(Fields("StorageClass"), "mountOptions", "volumes are bind mounts"),
    row(Fields("PersistentVolumeClaim"), "spec.dataSource spec.dataSourceRef", "volumes aren't cloned or restored"),
    row(Fields("PersistentVolumeClaim"), "spec.volumeAttributesClassName", "CSI isn't implemented"),
    row(LocalApiServices, "spec", "the server's own APIs are served whether it is changed or deleted"),
    row(Spec("Installation.operator.tigera.io"), "*", "the operator only checks the pools").except("calicoNetwork.ipPools"),
    row(Taints, "node.kubernetes.io/out-of-service", "it evicts Pods like any taint, but doesn't force their deletion"),

    row(Annotations(POD), "controller.kubernetes.io/pod-deletion-cost", "ReplicaSets delete unready and young Pods first"),
    row(Annotations(POD), "kubernetes.io/ingress-bandwidth kubernetes.io/egress-bandwidth", "traffic isn't shaped"),
    row(Annotations("Service"), "service.kubernetes.io/topology-mode service.kubernetes.io/topology-aware-hints",
        "use spec.trafficDistribution"),
    row(Annotations("ServiceAccount"), "kubernetes.io/enforce-mountable-secrets", "Pods may use any Secret of their namespace"),
    row(Annotations("Ingress"), "nginx.ingress.kubernetes.io/*", "the controller only rewrites paths and redirects to HTTPS")
        .except("rewrite-target use-regex ssl-redirect force-ssl-redirect backend-protocol=HTTP"),
    row(Annotations("Ingress"), "cert-manager.io/*", "write the Certificate yourself").except("issuer cluster-issuer"),
    row(Annotations("Gateway.gateway.networking.k8s.io"), "cert-manager.io/*", "write the Certificate yourself"),

    row(Flags("kube-apiserver"), "runtime-config", "the served versions are fixed"),
    row(Flags("kube-apiserver"), "max-requests-inflight max-mutating-requests-inflight enable-priority-and-fairness",
        "requests aren't queued or limited"),
    row(Flags("kube-apiserver"), "service-account-lookup", "accounts are always looked up"),
    row(Flags("kube-apiserver"), "shutdown-*", "the server shuts down immediately"),
    row(Flags("kube-controller-manager"), "terminated-pod-gc-threshold", "finished Pods aren't collected"),
    row(Flags("kube-controller-manager"), "node-eviction-rate secondary-node-eviction-rate unhealthy-zone-threshold",
        "evictions aren't slowed down"),
    row(Flags("kube-controller-manager"), "cluster-name service-cluster-ip-range", "no controller needs it").set_by_kubeadm(),
    row(Flags("kube-apiserver, kube-controller-manager"), "v", "there is one log level"),
    row(Flags("local-path-provisioner"), "debug", "there is one log level"),
    row(Flags("local-path-provisioner"), "helper-image", "the helper Pod's template names its image"),
    row(Flags(ANY_PROGRAM), "authentication-kubeconfig authorization-kubeconfig client-ca-file requestheader-client-ca-file",
        "the controller manager and the scheduler serve only their health").set_by_kubeadm(),
    row(Flags(ANY_PROGRAM), "tls-min-version tls-cipher-suites", "TLS 1.2 and 1.3 are served with fixed cipher suites"),
    row(Flags(ANY_PROGRAM), "profiling contention-profiling", "there is no profiler"),
    row(Flags(ANY_PROGRAM), "logging-format log-* vmodule", "the log's format is fixed"),
    // `gates::check` warns about each gate instead, and kube-proxy reads `-v`.
    row(Flags(ANY_PROGRAM), "*", "it tunes something that is fixed here").except("feature-gates v"),

    row(KubeletSettings, "cgroupDriver", "the runtime chooses the driver").set_by_kubeadm(),
    row(KubeletSettings, "imageGC* imageMinimumGCAge imageMaximumGCAge", "unused images aren't removed"),
    row(KubeletSettings, "cgroupRoot cgroupsPerQOS cpuCFS* enforceNodeAllocatable kubeReservedCgroup kubeletCgroups \
        podPidsLimit qosReserved systemCgroups systemReservedCgroup", "the kubelet doesn't manage cgroups"),
    row(KubeletSettings, "cpuManager* memoryManager* reservedMemory topologyManager*", "containers aren't pinned to CPUs or memory"),
    row(KubeletSettings, "tlsCipherSuites tlsCurvePreferences tlsMinVersion", "TLS 1.2 and 1.3 are served with fixed cipher suites"),
    row(KubeletSettings, "shutdownGracePeriod*", "a node's shutdown doesn't wait for Pods"),
    row(KubeletSettings, "logging", "the log's format is fixed; only the verbosity is read"),
    row(KubeletSettings, "*", "the kubelet doesn't read it")
        .except("address allowedUnsafeSysctls authentication authorization clusterDNS clusterDomain containerLogMaxFiles \
            containerLogMaxSize containerRuntimeEndpoint crashLoopBackOff enableControllerAttachDetach \
            enableDebuggingHandlers enableServer evictionHard evictionMaxPodGracePeriod evictionMinimumReclaim \
            evictionPressureTransitionPeriod evictionSoft evictionSoftGracePeriod failSwapOn featureGates \
            fileCheckFrequency healthzBindAddress healthzPort kubeReserved maxPods mergeDefaultEvictionSettings \
            nodeLeaseDurationSeconds nodeStatusReportFrequency nodeStatusUpdateFrequency podLogsDir podsPerCore port \
            providerID readOnlyPort registerNode registerWithTaints reservedSystemCPUs resolvConf rotateCertificates seccompDefault \
            serverTLSBootstrap staticPodPath systemReserved tlsCertFile tlsPrivateKeyFile"),

    row(Settings("kube-scheduler"), "parallelism delayCacheUntilActive leaderElection.leaseDuration \
        leaderElection.renewDeadline leaderElection.retryPeriod", "it tunes something that is fixed here"),
    row(Settings("kube-scheduler, kube-proxy"), "enableProfiling enableContentionProfiling", "there is no profiler"),
    row(Settings("kube-scheduler, kube-proxy"), "clientConnection.*", "the client's encoding is fixed, and its rate isn't limited")
        .except("kubeconfig"),
    row(Settings("kube-proxy"), "configSyncPeriod iptables.syncPeriod iptables.minSyncPeriod nftables.syncPeriod \
        nftables.minSyncPeriod", "changes apply at once"),
    row(Settings("kube-proxy"), "bindAddress", "nodes have one address").set_by_kubeadm(),
    row(Settings("kube-proxy"), "bindAddressHardFail conntrack.* detectLocal.* featureGates.* ipvs.* logging.* oomScoreAdj \
        portRange showHiddenMetricsForVersion", "kube-proxy doesn't read it"),
    row(Settings("coredns"), "forward.expire forward.health_check", "connections aren't kept or checked"),
];

impl Row {
    const fn except(self, except: &'static str) -> Self {
        Self { except, ..self }
    }

    const fn set_by_kubeadm(self) -> Self {
        Self {
            is_from_kubeadm: true,
            ..self
        }
    }

    /// Whether the row is about `name`. Exceptions are compared with the part that `*` matches.
    fn covers(&self, name: &str, value: &str) -> bool {
        let is_excepted = |rest: &str| {
            (self.except.split(' ')).any(|one| one == rest || one == format!("{rest}={value}"))
        };
        self.names.split(' ').any(|pattern| {
            pattern.strip_suffix('*').map_or(pattern == name, |prefix| {
                name.strip_prefix(prefix)
                    .is_some_and(|rest| !is_excepted(rest))
            })
        })
    }

    fn warning(&self, what: &str) -> String {
        format!("{what} {NO_EFFECT}: {}", self.why)
    }

    /// What an object of this kind uses of the row, with the values.
    fn uses<'a>(&self, kind: &str, object: &'a Value) -> Vec<(String, &'a Value)> {
        let mut found = Vec::new();
        let part = |wanted: &str| match (wanted, kind) {
            _ if wanted == kind => Some(("", object)),
            (POD, "PodTemplate") => Some(("template.", &object["template"])),
            (POD, "CronJob") => Some((
                "spec.jobTemplate.spec.template.",
                at(object, "spec.jobTemplate.spec.template"),
            )),
            (POD, _) if !kind.contains('.') => {
                Some(("spec.template.", at(object, "spec.template")))
            }
            _ => None,
        };
        match self.subject {
            Kinds if self.covers(kind, "") => found.push((format!("a {kind}"), &Value::Null)),
            Fields(wanted) => {
                if let Some((prefix, part)) = part(wanted) {
                    for path in self.names.split(' ') {
                        find_fields(part, prefix, path, &mut found);
                    }
                }
            }
            Spec(wanted) if wanted == kind => {
                let used = leaves(&object["spec"]).into_iter();
                let used = used.filter(|(path, _)| self.covers(path, ""));
                found.extend(used.map(|(path, value)| (format!("spec.{path}"), value)));
            }
            LocalApiServices if kind == "APIService" && is_unset(at(object, "spec.service")) => {
                found.push(("a Local APIService".into(), &object["spec"]));
            }
            Annotations(wanted) => {
                let part = part(wanted).map_or(&Value::Null, |(_, part)| part);
                for (key, value) in entries(part, "metadata.annotations") {
                    if self.covers(key, value.as_str().unwrap_or_default()) {
                        found.push((format!("annotation {key}"), value));
                    }
                }
            }
            Taints if kind == "Node" => {
                for taint in list(object, "spec.taints") {
                    if self.covers(text(taint, "key"), "") {
                        found.push((format!("taint {}", text(taint, "key")), taint));
                    }
                }
            }
            Kinds | Spec(_) | LocalApiServices | Taints | Flags(_) | KubeletSettings
            | Settings(_) => {}
        }
        found
    }
}

fn find_fields<'a>(
    object: &'a Value,
    prefix: &str,
    path: &str,
    found: &mut Vec<(String, &'a Value)>,
) {
    if let Some((items, rest)) = path.split_once("[].") {
        for (index, item) in list(object, items).iter().enumerate() {
            find_fields(item, &format!("{prefix}{items}[{index}]."), rest, found);
        }
    } else if !is_unset(at(object, path)) {
        found.push((format!("{prefix}{path}"), at(object, path)));
    }
}

/// The dotted paths and values of what is set in nested objects.
fn leaves(object: &Value) -> Vec<(String, &Value)> {
    /// Bounds the paths, which repeat their parents' keys.
    const MAX_LEAVES: usize = 256;
    let (mut found, mut pending) = (Vec::new(), vec![(String::new(), object)]);
    while let Some((prefix, parent)) = pending.pop() {
        for (key, value) in parent.as_object().into_iter().flatten() {
            if found.len() + pending.len() >= MAX_LEAVES {
                return found;
            } else if value.is_object() {
                pending.push((format!("{prefix}{key:.64}."), value));
            } else if !is_unset(value) {
                found.push((format!("{prefix}{key:.64}"), value));
            }
        }
    }
    found
}

/// Whether a value asks for nothing. kubeadm writes unset durations as `0s`.
fn is_unset(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty() || text == "0s",
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

/// The warnings for writing an object. A custom `kind` is `KIND.GROUP`. What `old` had already isn't
/// mentioned again.
pub fn object_warnings(kind: &str, object: &Value, old: Option<&Value>) -> Vec<String> {
    /// More than fit into a response's headers.
    const MAX_PER_ROW: usize = 64;
    let mut warnings = Vec::new();
    for row in TABLE {
        let before = old.map_or(Vec::new(), |old| row.uses(kind, old));
        let uses = row.uses(kind, object).into_iter();
        let new = uses.take(MAX_PER_ROW).filter(|one| !before.contains(one));
        warnings.extend(new.map(|(what, _)| row.warning(&what)));
    }
    warnings
}

fn is_among(programs: &str, program: &str) -> bool {
    programs == ANY_PROGRAM || programs.split(", ").any(|one| one == program)
}

fn warning_for(applies: &dyn Fn(Subject) -> bool, name: &str, what: &str) -> Option<String> {
    let mut rows = TABLE.iter();
    let row = rows.find(|row| applies(row.subject) && row.covers(name, ""))?;
    (!row.is_from_kubeadm).then(|| row.warning(what))
}

/// The log line for a flag that `program` accepts but doesn't read.
pub fn flag_warning(program: &'static str, name: &str) -> Option<String> {
    let applies = |subject| matches!(subject, Flags(programs) if is_among(programs, program));
    warning_for(&applies, name, &format!("flag --{name}"))
}

/// The log lines for the configuration of a program other than the kubelet.
pub fn setting_warnings(program: &str, config: &Value) -> Vec<String> {
    let applies = |subject| matches!(subject, Settings(programs) if is_among(programs, program));
    let settings = leaves(config).into_iter();
    settings
        .filter(|(_, value)| **value != 0 && **value != false)
        .filter_map(|(path, _)| warning_for(&applies, &path, &format!("setting {path}")))
        .collect()
}

/// The log lines for those of the kubelet's settings that differ from their defaults.
pub fn kubelet_warnings(config: &Value) -> Vec<String> {
    let applies = |subject| subject == KubeletSettings;
    let settings = config.as_object().into_iter().flatten();
    settings
        .filter(|(_, value)| !is_unset(value))
        .filter_map(|(name, _)| warning_for(&applies, name, &format!("setting {name}")))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use super::*;
    use crate::resources::{
        API_SERVICES, CRON_JOBS, DEPLOYMENTS, INGRESSES, NODES, PODS, Registry,
    };

    fn yaml(fields: &str) -> Value {
        go::yaml::parse_one(&format!("{{{fields}}}")).unwrap()
    }

    fn subjects(warnings: &[String]) -> Vec<&str> {
        let subjects = warnings.iter().filter_map(|one| one.split_once(NO_EFFECT));
        subjects.map(|(what, _)| what.trim()).collect()
    }

    #[test]
    fn new_uses_in_objects_give_warnings() {
        let pod = "spec: {securityContext: {seLinuxOptions: {}}, \
            containers: [{}, {securityContext: {seLinuxOptions: {level: a}}}]}";
        let field = "spec.containers[1].securityContext.seLinuxOptions";
        let nginx = "nginx.ingress.kubernetes.io";
        for (resource, fields, expected) in [
            (&PODS, pod.to_owned(), field.to_owned()),
            (
                &DEPLOYMENTS,
                format!("spec: {{template: {{{pod}}}}}"),
                format!("spec.template.{field}"),
            ),
            (
                &CRON_JOBS,
                format!("spec: {{jobTemplate: {{spec: {{template: {{{pod}}}}}}}}}"),
                format!("spec.jobTemplate.spec.template.{field}"),
            ),
            (
                &INGRESSES,
                format!(
                    "metadata: {{annotations: {{{nginx}/use-regex: 'true', \
                     {nginx}/backend-protocol: HTTP, {nginx}/auth-type: basic, a: b}}}}"
                ),
                format!("annotation {nginx}/auth-type"),
            ),
            (
                &INGRESSES,
                format!("metadata: {{annotations: {{{nginx}/backend-protocol: HTTPS}}}}"),
                format!("annotation {nginx}/backend-protocol"),
            ),
            (
                &API_SERVICES,
                "spec: {versionPriority: 1}".into(),
                "a Local APIService".into(),
            ),
            (
                &NODES,
                "spec: {taints: [{key: a}, {key: node.kubernetes.io/out-of-service}]}".into(),
                "taint node.kubernetes.io/out-of-service".into(),
            ),
        ] {
            let object = yaml(&fields);
            let warnings = object_warnings(&resource.kind, &object, None);
            assert_eq!(subjects(&warnings), [expected]);
            assert!(object_warnings(&resource.kind, &object, Some(&object)).is_empty());
        }
    }

    #[test]
    fn only_settings_that_someone_added_give_warnings() {
        let config = yaml(
            "port: 1, cgroupDriver: systemd, syncFrequency: 0s, maxPods: 4, eventBurst: 5, podPidsLimit: 9",
        );
        assert_eq!(
            subjects(&kubelet_warnings(&config)),
            ["setting eventBurst", "setting podPidsLimit"]
        );
    }

    #[test]
    fn nested_settings_give_warnings_unless_they_ask_for_nothing() {
        let config = yaml(
            "bindAddress: 0.0.0.0, clientConnection: {kubeconfig: a, qps: 5, burst: 0}, enableProfiling: false, \
             conntrack: {min: 1}, iptables: {syncPeriod: 0s, masqueradeAll: true}, parallelism: 4",
        );
        for (program, expected) in [
            (
                "kube-proxy",
                ["setting conntrack.min", "setting clientConnection.qps"],
            ),
            (
                "kube-scheduler",
                ["setting parallelism", "setting clientConnection.qps"],
            ),
        ] {
            assert_eq!(subjects(&setting_warnings(program, &config)), expected);
        }
    }

    #[test]
    fn custom_objects_give_warnings_only_for_the_kinds_of_add_ons() {
        let object = yaml("spec: {calicoNetwork: {ipPools: [a], mtu: 1}}");
        let warnings = object_warnings("Installation.operator.tigera.io", &object, None);
        assert_eq!(subjects(&warnings), ["spec.calicoNetwork.mtu"]);
        let object = yaml("spec: {template: {spec: {resourceClaims: [a]}}}");
        assert!(object_warnings("Installation.example.org", &object, None).is_empty());
    }

    #[test]
    fn the_table_names_kinds_that_exist() {
        for row in TABLE {
            let kinds = match row.subject {
                Kinds => row.names,
                Fields(kind) | Annotations(kind) if !kind.contains('.') => kind,
                _ => continue,
            };
            for kind in kinds.split(' ') {
                assert!(Registry::builtin().iter().any(|one| one.kind == kind));
            }
        }
    }

    fn markdown(row: &Row) -> String {
        let code = |names: &str| format!("`{}`", names.replace(' ', "`, `"));
        let (place, dashes) = match row.subject {
            Kinds => ("kinds".to_owned(), ""),
            Fields(kind) => (format!("fields of a {kind}"), ""),
            Spec(kind) => (format!("the `spec` of {kind}"), ""),
            LocalApiServices => ("a `Local` APIService".to_owned(), ""),
            Settings(program) => (format!("settings of {program}"), ""),
            Annotations(kind) => (format!("{kind} annotations"), ""),
            Taints => ("taints".to_owned(), ""),
            Flags(ANY_PROGRAM) => ("flags".to_owned(), "--"),
            Flags(program) => (format!("flags of {program}"), "--"),
            KubeletSettings => ("the kubelet's `config.yaml`".to_owned(), ""),
        };
        let names = Vec::from_iter(row.names.split(' ').map(|name| format!("{dashes}{name}")));
        let mut what = match (row.subject, row.names) {
            (Flags(_), "*") => "the others that `--help` lists as accepted".to_owned(),
            (Spec(_), "*") => "everything".to_owned(),
            (_, "*") => "all others".to_owned(),
            _ => code(&names.join(" ")),
        };
        if !row.except.is_empty() {
            what += &format!(", except {}", code(row.except));
        }
        if row.is_from_kubeadm {
            what += " (kubeadm)";
        }
        format!("| {place} | {what} | {} |\n", row.why)
    }

    /// `KUBEDRILL_BLESS=1` writes the section anew.
    #[test]
    fn the_book_has_the_table() {
        const START: &str = "<!-- Generated from src/kube/api/ignored.rs. -->\n";
        const END: &str = "<!-- End of the generated table. -->";
        let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../book/src/differences.md");
        let text = fs::read_to_string(&page).unwrap();
        let (before, rest) = text.split_once(START).unwrap();
        let (found, after) = rest.split_once(END).unwrap();
        let rows: String = TABLE.iter().map(markdown).collect();
        let table = format!("\n| where | what | why |\n|---|---|---|\n{rows}\n");
        if std::env::var_os("KUBEDRILL_BLESS").is_some() {
            fs::write(&page, [before, START, &table, END, after].concat()).unwrap();
        } else {
            assert!(found == table, "run this test with KUBEDRILL_BLESS=1");
        }
    }
}
