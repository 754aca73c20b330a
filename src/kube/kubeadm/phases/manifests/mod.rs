//! The static Pods of etcd and the control plane.

mod etcd;

use std::collections::{BTreeMap, BTreeSet};

use kube_api::object::{set_nonempty, text};
use serde_json::{Value, json};

pub use self::etcd::{InitialCluster, etcd};
use super::{File, images};
use crate::config::{Arg, Config, ExternalEtcd, HostPathMount, host_port};
use crate::paths::{KUBERNETES, join};

/// The annotation of an API server's Pod with its address and port.
pub const API_ENDPOINT: &str = "kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint";
/// The annotation of an etcd member's Pod with its client URL.
pub const ETCD_URLS: &str = "kubeadm.kubernetes.io/etcd.advertise-client-urls";

/// The directories with a system's CA certificates, besides `/etc/ssl/certs`. Debian has the first three.
pub const CA_DIRECTORIES: [&str; 5] = [
    "/etc/ca-certificates",
    "/usr/share/ca-certificates",
    "/usr/local/share/ca-certificates",
    "/etc/pki/ca-trust",
    "/etc/pki/tls/certs",
];

/// What the manifests depend on besides the configuration. The default is a Debian machine.
#[derive(Debug, Clone)]
pub struct Machine {
    /// Those of [`CA_DIRECTORIES`] that exist.
    pub ca_directories: Vec<&'static str>,
    /// The variables such as `https_proxy`.
    pub proxy_variables: Vec<(String, String)>,
    /// Whether the cluster's CA has no key here.
    pub has_external_ca: bool,
}

impl Default for Machine {
    fn default() -> Self {
        Self {
            ca_directories: CA_DIRECTORIES[..3].to_vec(),
            proxy_variables: Vec::new(),
            has_external_ca: false,
        }
    }
}

/// A component of the control plane.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Component {
    /// `kube-apiserver`.
    ApiServer,
    /// `kube-controller-manager`.
    ControllerManager,
    /// `kube-scheduler`.
    Scheduler,
}

impl Component {
    /// All components, the API server first.
    pub const ALL: [Self; 3] = [Self::ApiServer, Self::ControllerManager, Self::Scheduler];

    /// The name of its program, Pod and image.
    pub fn name(self) -> &'static str {
        match self {
            Self::ApiServer => "kube-apiserver",
            Self::ControllerManager => "kube-controller-manager",
            Self::Scheduler => "kube-scheduler",
        }
    }

    /// Its static Pod.
    pub fn pod(self, config: &Config, machine: &Machine) -> Value {
        let mut pod = match self {
            Self::ApiServer => api_server(config, machine),
            Self::ControllerManager => controller_manager(config, machine),
            Self::Scheduler => scheduler(config),
        };
        let proxies = machine.proxy_variables.iter();
        pod.env.splice(
            ..0,
            proxies.map(|(name, value)| json!({ "name": name, "value": value })),
        );
        // A later volume replaces one of the same name.
        let by_name = BTreeMap::from_iter(
            pod.volumes
                .drain(..)
                .map(|volume| (volume.name.clone(), volume)),
        );
        pod.volumes = by_name.into_values().collect();
        pod.build(
            config,
            self.name(),
            &images::kubernetes(config, self.name()),
        )
    }
}

/// A Pod's manifest in a directory.
pub fn file(directory: &str, pod: &Value) -> File {
    File::private(
        join(directory, &format!("{}.yaml", kube_api::object::name(pod))),
        go::yaml::to_string(pod),
    )
}

/// What differs between the four Pods.
struct Pod {
    annotation: Option<(&'static str, String)>,
    args: Vec<String>,
    env: Vec<Value>,
    requests: Value,
    volumes: Vec<HostPathMount>,
    probes: Probes,
}

struct Probes {
    host: String,
    port: i64,
    scheme: &'static str,
    liveness: &'static str,
    readiness: Option<&'static str>,
    startup: &'static str,
}

impl Probes {
    fn https(host: &str, port: i64) -> Self {
        let host = if matches!(host, "0.0.0.0" | "::") {
            ""
        } else {
            host
        };
        Self {
            host: host.into(),
            port,
            scheme: "HTTPS",
            liveness: "/livez",
            readiness: Some("/readyz"),
            startup: "/livez",
        }
    }

    fn probe(&self, path: &str, failures: u64, period_seconds: u32) -> Value {
        let mut probe = json!({
            "failureThreshold": failures,
            "httpGet": { "path": path, "port": "probe-port", "scheme": self.scheme },
            "periodSeconds": period_seconds,
            "timeoutSeconds": 15,
        });
        set_nonempty(&mut probe, "httpGet.host", self.host.as_str());
        if period_seconds > 1 {
            probe["initialDelaySeconds"] = json!(period_seconds);
        }
        probe
    }
}

impl Pod {
    fn container(&self, config: &Config, name: &str, image: &str) -> Value {
        let mounts = self.volumes.iter().map(|volume| {
            let mut mount = json!({ "mountPath": volume.mount_path, "name": volume.name });
            if volume.read_only {
                mount["readOnly"] = json!(true);
            }
            mount
        });
        let probes = &self.probes;
        let startup_failures = config
            .init
            .timeouts
            .control_plane
            .seconds()
            .unsigned_abs()
            .div_ceil(10);
        let command = Vec::from_iter(
            [name]
                .into_iter()
                .chain(self.args.iter().map(String::as_str)),
        );
        let mut container = json!({
            "command": command,
            "image": image,
            "imagePullPolicy": "IfNotPresent",
            "livenessProbe": probes.probe(probes.liveness, 8, 10),
            "name": name,
            "ports": [{ "containerPort": probes.port, "name": "probe-port", "protocol": "TCP" }],
            "resources": { "requests": self.requests },
            "startupProbe": probes.probe(probes.startup, startup_failures, 10),
            "volumeMounts": Vec::from_iter(mounts),
        });
        if let Some(path) = probes.readiness {
            container["readinessProbe"] = probes.probe(path, 3, 1);
        }
        let env = BTreeMap::from_iter(
            self.env
                .iter()
                .map(|variable| (text(variable, "name"), variable)),
        );
        if !env.is_empty() {
            container["env"] = env.into_values().cloned().collect();
        }
        container
    }

    fn build(mut self, config: &Config, name: &str, image: &str) -> Value {
        let container = self.container(config, name, image);
        self.volumes.sort_by(|a, b| a.name.cmp(&b.name));
        let volumes = self.volumes.iter().map(|volume| json!({ "hostPath": { "path": volume.host_path, "type": volume.path_type }, "name": volume.name }));
        let mut pod = json!({
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": { "labels": { "component": name, "tier": "control-plane" }, "name": name, "namespace": "kube-system" },
            "spec": {
                "containers": [container],
                "hostNetwork": true,
                "priority": 2_000_001_000,
                "priorityClassName": "system-node-critical",
                "securityContext": { "seccompProfile": { "type": "RuntimeDefault" } },
                "volumes": Vec::from_iter(volumes),
            },
            "status": {},
        });
        if let Some((key, value)) = self.annotation {
            pod["metadata"]["annotations"] = json!({ key: value });
        }
        pod
    }
}

fn directory(name: &str, path: &str) -> HostPathMount {
    HostPathMount {
        name: name.into(),
        host_path: path.into(),
        mount_path: path.into(),
        read_only: true,
        path_type: "DirectoryOrCreate".into(),
    }
}

fn kubeconfig_volume(path: &str) -> HostPathMount {
    HostPathMount {
        path_type: "FileOrCreate".into(),
        ..directory("kubeconfig", path)
    }
}

fn certificate_volumes(config: &Config, machine: &Machine) -> Vec<HostPathMount> {
    let system = machine
        .ca_directories
        .iter()
        .map(|path| directory(&path[1..].replace('/', "-"), path));
    let own = [
        directory("k8s-certs", &config.cluster.certificates_dir),
        directory("ca-certs", "/etc/ssl/certs"),
    ];
    system.chain(own).collect()
}

/// The directories with an external etcd's certificates that aren't mounted anyway.
fn external_etcd_volumes(config: &Config, etcd: &ExternalEtcd) -> Vec<HostPathMount> {
    let files = [&etcd.ca_file, &etcd.cert_file, &etcd.key_file];
    let parents = BTreeSet::from_iter(
        files
            .iter()
            .filter_map(|file| Some(file.rsplit_once('/')?.0)),
    );
    let mut mounted = [
        &CA_DIRECTORIES[..],
        &["/etc/ssl/certs", &config.cluster.certificates_dir],
    ]
    .concat();
    let mut volumes = Vec::new();
    for parent in parents {
        if !mounted.iter().any(|path| parent.starts_with(path)) {
            volumes.push(directory(&format!("etcd-certs-{}", volumes.len()), parent));
            mounted.push(parent);
        }
    }
    volumes
}

fn args(list: &[(&str, &str)]) -> Vec<Arg> {
    list.iter()
        .map(|(name, value)| Arg::new(name, value))
        .collect()
}

/// Flags that name files in the certificates' directory.
fn file_args(config: &Config, list: &[(&str, &str)]) -> Vec<Arg> {
    list.iter()
        .map(|(name, file)| Arg::new(name, join(&config.cluster.certificates_dir, file)))
        .collect()
}

fn etcd_client_args(config: &Config) -> Vec<Arg> {
    let etcd = &config.cluster.etcd;
    if let Some(etcd) = &etcd.external {
        let mut all = args(&[
            ("etcd-servers", &etcd.endpoints.join(",")),
            ("etcd-cafile", &etcd.ca_file),
            ("etcd-certfile", &etcd.cert_file),
            ("etcd-keyfile", &etcd.key_file),
        ]);
        all.retain(|arg| !arg.value.is_empty());
        return all;
    }
    let mut all = file_args(
        config,
        &[
            ("etcd-cafile", "etcd/ca.crt"),
            ("etcd-certfile", "apiserver-etcd-client.crt"),
            ("etcd-keyfile", "apiserver-etcd-client.key"),
        ],
    );
    let given = etcd
        .local
        .as_ref()
        .and_then(|local| Arg::find(&local.extra_args, "advertise-client-urls"));
    let own = format!(
        "https://{}",
        host_port(config.init.endpoint.loopback(), 2379)
    );
    all.push(Arg::new("etcd-servers", given.unwrap_or(&own)));
    all
}

fn api_server_args(config: &Config) -> Vec<Arg> {
    let (networking, endpoint) = (&config.cluster.networking, &config.init.endpoint);
    let mut all = args(&[
        ("advertise-address", &endpoint.advertise_address),
        ("allow-privileged", "true"),
        ("enable-admission-plugins", "NodeRestriction"),
        ("enable-bootstrap-token-auth", "true"),
        (
            "kubelet-preferred-address-types",
            "InternalIP,ExternalIP,Hostname",
        ),
        ("requestheader-allowed-names", "front-proxy-client"),
        ("requestheader-extra-headers-prefix", "X-Remote-Extra-"),
        ("requestheader-group-headers", "X-Remote-Group"),
        ("requestheader-username-headers", "X-Remote-User"),
        ("secure-port", &endpoint.bind_port.to_string()),
        (
            "service-account-issuer",
            &format!("https://kubernetes.default.svc.{}", networking.dns_domain),
        ),
        ("service-cluster-ip-range", &networking.service_subnet),
    ]);
    let files = [
        ("client-ca-file", "ca.crt"),
        ("kubelet-client-certificate", "apiserver-kubelet-client.crt"),
        ("kubelet-client-key", "apiserver-kubelet-client.key"),
        ("proxy-client-cert-file", "front-proxy-client.crt"),
        ("proxy-client-key-file", "front-proxy-client.key"),
        ("requestheader-client-ca-file", "front-proxy-ca.crt"),
        ("service-account-key-file", "sa.pub"),
        ("service-account-signing-key-file", "sa.key"),
        ("tls-cert-file", "apiserver.crt"),
        ("tls-private-key-file", "apiserver.key"),
    ];
    all.extend(file_args(config, &files));
    all.extend(etcd_client_args(config));
    if Arg::find(
        &config.cluster.api_server.extra_args,
        "authorization-config",
    )
    .is_none()
    {
        all.push(Arg::new("authorization-mode", "Node,RBAC"));
    }
    all
}

fn api_server(config: &Config, machine: &Machine) -> Pod {
    let (own, endpoint) = (&config.cluster.api_server, &config.init.endpoint);
    let mut volumes = certificate_volumes(config, machine);
    volumes.extend(
        config
            .cluster
            .etcd
            .external
            .iter()
            .flat_map(|etcd| external_etcd_volumes(config, etcd)),
    );
    Pod {
        annotation: Some((API_ENDPOINT, endpoint.to_string())),
        args: Arg::merge(api_server_args(config), &own.extra_args),
        env: own.extra_envs.clone(),
        requests: json!({ "cpu": "250m" }),
        volumes: [volumes, own.extra_volumes.clone()].concat(),
        probes: Probes::https(&endpoint.advertise_address, endpoint.bind_port),
    }
}

/// The flags that the controller manager and the scheduler share.
fn client_args(kubeconfig: &str) -> Vec<Arg> {
    args(&[
        ("authentication-kubeconfig", kubeconfig),
        ("authorization-kubeconfig", kubeconfig),
        ("bind-address", "127.0.0.1"),
        ("kubeconfig", kubeconfig),
        ("leader-elect", "true"),
    ])
}

fn controller_manager(config: &Config, machine: &Machine) -> Pod {
    let (own, networking) = (
        &config.cluster.controller_manager,
        &config.cluster.networking,
    );
    let kubeconfig = join(KUBERNETES, "controller-manager.conf");
    let mut all = client_args(&kubeconfig);
    all.extend(args(&[
        ("cluster-name", &config.cluster.cluster_name),
        ("controllers", "*,bootstrapsigner,tokencleaner"),
        ("use-service-account-credentials", "true"),
    ]));
    let files = [
        ("client-ca-file", "ca.crt"),
        ("requestheader-client-ca-file", "front-proxy-ca.crt"),
        ("root-ca-file", "ca.crt"),
        ("service-account-private-key-file", "sa.key"),
    ];
    all.extend(file_args(config, &files));
    let signing = [
        ("cluster-signing-cert-file", "ca.crt"),
        ("cluster-signing-key-file", "ca.key"),
    ];
    all.extend(match machine.has_external_ca {
        true => args(&signing.map(|(name, _)| (name, ""))),
        false => file_args(config, &signing),
    });
    if !networking.pod_subnet.is_empty() {
        all.extend(args(&[
            ("allocate-node-cidrs", "true"),
            ("cluster-cidr", &networking.pod_subnet),
            ("service-cluster-ip-range", &networking.service_subnet),
        ]));
    }
    let host = Arg::find(&own.extra_args, "bind-address").unwrap_or("127.0.0.1");
    Pod {
        annotation: None,
        args: Arg::merge(all, &own.extra_args),
        env: own.extra_envs.clone(),
        requests: json!({ "cpu": "200m" }),
        volumes: [
            certificate_volumes(config, machine),
            vec![kubeconfig_volume(&kubeconfig)],
            own.extra_volumes.clone(),
        ]
        .concat(),
        probes: Probes {
            liveness: "/healthz",
            readiness: None,
            startup: "/healthz",
            ..Probes::https(host, 10257)
        },
    }
}

fn scheduler(config: &Config) -> Pod {
    let (own, kubeconfig) = (
        &config.cluster.scheduler,
        join(KUBERNETES, "scheduler.conf"),
    );
    Pod {
        annotation: None,
        args: Arg::merge(client_args(&kubeconfig), &own.extra_args),
        env: own.extra_envs.clone(),
        requests: json!({ "cpu": "100m" }),
        volumes: [
            vec![kubeconfig_volume(&kubeconfig)],
            own.extra_volumes.clone(),
        ]
        .concat(),
        probes: Probes::https(
            Arg::find(&own.extra_args, "bind-address").unwrap_or("127.0.0.1"),
            10259,
        ),
    }
}
