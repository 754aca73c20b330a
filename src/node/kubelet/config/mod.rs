//! The kubelet's settings: its configuration file, the drop-in files, and the flags over both.

mod file;
mod flags;
pub(crate) mod resources;
mod schema;
#[cfg(test)]
mod tests;
pub(crate) mod thresholds;
mod validate;

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::PathBuf,
    time::Duration,
};

use component::log;
use kube_api::flags::gates;
use kube_api::object::{self, flag, strings, text};
use serde_json::{Value, json};

pub(crate) use flags::{Flags, help};
use resources::Reservations;
use schema::quantity;

/// The settings in the form in which the kubelet uses them.
#[derive(Debug, Clone)]
pub(crate) struct Config {
    /// The whole `KubeletConfiguration`, with its defaults.
    pub settings: Value,
    pub node: String,
    pub address: Ipv4Addr,
    pub credentials: crate::credentials::Settings,
    /// The directory with the kubelet's own files.
    pub root_dir: PathBuf,
    pub pod_logs_dir: PathBuf,
    /// Empty: no static Pods.
    pub manifests: PathBuf,
    /// How often to reread the manifests even without an inotify event.
    pub file_check: Duration,
    /// The CA for clients of the kubelet's server. If empty, no certificate is accepted.
    pub client_ca: PathBuf,
    pub access: Access,
    pub listeners: Listeners,
    pub rotation: Rotation,
    pub registration: Registration,
    pub reservations: Reservations,
    pub eviction: thresholds::Settings,
    pub fails_with_swap: bool,
    /// The runtime's socket, usually as a `unix://` URL.
    pub runtime_endpoint: String,
    /// The name servers of Pods. If empty, they use the node's.
    pub cluster_dns: Vec<String>,
    pub cluster_domain: String,
    /// The path of the resolver settings that Pods inherit; empty for none.
    pub resolv_conf: String,
    /// Names, or prefixes that end in `*`.
    pub unsafe_sysctls: Vec<String>,
    /// Whether containers without a seccomp profile get the runtime's.
    pub has_seccomp_default: bool,
    pub max_restart_delay: Duration,
}

/// A duration of the configuration. A negative one counts as zero.
fn duration(settings: &Value, path: &str) -> Duration {
    Duration::from_nanos(validate::nanos(settings, path).try_into().unwrap_or(0))
}

/// Who may use the kubelet's server.
#[derive(Debug, Clone)]
pub(crate) struct Access {
    pub anonymous: bool,
    /// Whether bearer tokens are sent to the API server for review. Otherwise they are ignored.
    pub tokens: bool,
    pub always_allow: bool,
    pub token_ttl: Duration,
    pub authorized_ttl: Duration,
    /// Whether logs, exec, attach and port-forward are served.
    pub allows_debugging: bool,
}

impl Access {
    fn new(settings: &Value) -> Self {
        Self {
            anonymous: flag(settings, "authentication.anonymous.enabled"),
            tokens: flag(settings, "authentication.webhook.enabled"),
            always_allow: text(settings, "authorization.mode") == "AlwaysAllow",
            token_ttl: duration(settings, "authentication.webhook.cacheTTL"),
            authorized_ttl: duration(settings, "authorization.webhook.cacheAuthorizedTTL"),
            allows_debugging: flag(settings, "enableDebuggingHandlers"),
        }
    }
}

/// Where the kubelet listens; `None` for what is turned off.
#[derive(Debug, Clone)]
pub(crate) struct Listeners {
    /// The port that the Node's status names.
    pub port: u16,
    pub secure: Option<SocketAddr>,
    /// Plain HTTP, for anyone.
    pub read_only: Option<SocketAddr>,
    pub health: Option<SocketAddr>,
}

impl Listeners {
    fn new(settings: &Value) -> Self {
        let port = |field| u16::try_from(object::int(settings, field).unwrap_or(0)).unwrap_or(0);
        let socket = |address, port| {
            let address = text(settings, address).parse();
            let address = address.unwrap_or(IpAddr::from(Ipv4Addr::UNSPECIFIED));
            (port != 0).then_some(SocketAddr::new(address, port))
        };
        Self {
            port: port("port"),
            secure: socket("address", port("port")).filter(|_| flag(settings, "enableServer")),
            read_only: socket("address", port("readOnlyPort")),
            health: socket("healthzBindAddress", port("healthzPort")),
        }
    }
}

/// When a container's log is rotated.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Rotation {
    pub max_size_bytes: u64,
    /// Including the current file; at least 2.
    pub max_files: usize,
}

impl Rotation {
    fn new(settings: &Value) -> Result<Self, String> {
        let size = text(settings, "containerLogMaxSize");
        let size = quantity(size).map_err(|why| {
            format!(
                "failed to create kubelet: failed to initialize container log manager: failed to \
                 parse container log max size {size:?}: {why}"
            )
        })?;
        Ok(Self {
            // A negative size turns rotation off.
            max_size_bytes: size.value().try_into().unwrap_or(u64::MAX),
            max_files: object::int(settings, "containerLogMaxFiles").unwrap_or(2) as usize,
        })
    }
}

/// How the kubelet creates its Node and keeps it alive.
#[derive(Debug, Clone)]
pub(crate) struct Registration {
    pub is_enabled: bool,
    pub labels: BTreeMap<String, String>,
    pub taints: Vec<Value>,
    pub provider_id: String,
    pub leaves_attaching_to_controller: bool,
    pub lease_seconds: i64,
    /// How often the Lease is renewed, and the status compared with the Node's.
    pub heartbeat: Duration,
    /// How often a status that hasn't changed is posted.
    pub report_period: Duration,
}

impl Registration {
    fn new(settings: &Value, labels: BTreeMap<String, String>) -> Self {
        let lease_seconds = object::int(settings, "nodeLeaseDurationSeconds").unwrap_or(0);
        let renewal = Duration::from_secs(lease_seconds.unsigned_abs()) / 4;
        let heartbeat = duration(settings, "nodeStatusUpdateFrequency").min(renewal);
        Self {
            is_enabled: flag(settings, "registerNode"),
            labels,
            taints: object::list(settings, "registerWithTaints").to_vec(),
            provider_id: text(settings, "providerID").into(),
            leaves_attaching_to_controller: flag(settings, "enableControllerAttachDetach"),
            lease_seconds,
            heartbeat: heartbeat.max(Duration::from_millis(100)),
            report_period: duration(settings, "nodeStatusReportFrequency"),
        }
    }
}

/// Reads and merges the settings, and warns about those that have no effect.
fn effective_settings(flags: &Flags) -> Result<Value, String> {
    let release = component::version().release;
    let check_gates = |settings: &Value| gates::check(release, &validate::feature_gates(settings));
    let mut from_flags = json!({});
    flags.apply(&mut from_flags);
    check_gates(&from_flags).map_err(|why| {
        format!("failed to set feature gates from initial flags-based config: {why}")
    })?;
    let mut settings =
        (flags.get("config")).map_or_else(|| Ok(file::without_file()), file::load)?;
    if let Some(dir) = flags.get("config-dir") {
        settings = file::merge_drop_ins(settings, dir)?;
    }
    flags.apply(&mut settings);
    let mut warnings = check_gates(&settings).map_err(|why| {
        format!(
            "failed to merge global and in-flight KubeletConfiguration while setting defaults, \
             error: {why}"
        )
    })?;
    validate::check(&settings)?;
    for field in ["apiVersion", "kind"] {
        object::remove(&mut settings, field);
    }
    warnings.extend(flags.warnings());
    warnings.extend(kube_api::ignored::kubelet_warnings(&schema::changed(
        &settings,
    )));
    for warning in warnings {
        log::warning("server.go", &warning);
    }
    Ok(settings)
}

impl Config {
    /// Reads the flags and the files that they name. `hostname` is the default node name.
    ///
    /// # Errors
    /// The real kubelet's message for an invalid flag or file.
    pub(crate) fn from_flags(flags: &Flags, hostname: &str) -> Result<Self, String> {
        let labels = (flags.node_labels())
            .map_err(|why| format!("failed to validate kubelet flags: {why}"))?;
        let settings = effective_settings(flags)?;
        let failed = |why| format!("failed to run Kubelet: {why}");
        validate::check_choices(&settings).map_err(failed)?;
        let node = flags.get("hostname-override").unwrap_or(hostname).trim();
        if node.is_empty() {
            return Err(failed("empty hostname is invalid".into()));
        }
        let ignores_eviction = flags.is_on("experimental-allocatable-ignore-eviction");
        let address = flags.get("node-ip").and_then(|ip| ip.parse().ok());
        Ok(Self {
            node: node.to_lowercase(),
            address: address.unwrap_or(Ipv4Addr::UNSPECIFIED),
            credentials: crate::credentials::Settings::from_flags(
                |name| flags.get(name),
                &settings,
            ),
            root_dir: flags.get("root-dir").unwrap_or("/var/lib/kubelet").into(),
            pod_logs_dir: text(&settings, "podLogsDir").into(),
            manifests: text(&settings, "staticPodPath").into(),
            file_check: duration(&settings, "fileCheckFrequency"),
            client_ca: text(&settings, "authentication.x509.clientCAFile").into(),
            access: Access::new(&settings),
            listeners: Listeners::new(&settings),
            reservations: Reservations::new(&settings, ignores_eviction).map_err(failed)?,
            eviction: thresholds::Settings::new(&settings).map_err(failed)?,
            rotation: Rotation::new(&settings).map_err(failed)?,
            registration: Registration::new(&settings, labels),
            fails_with_swap: flag(&settings, "failSwapOn"),
            runtime_endpoint: text(&settings, "containerRuntimeEndpoint").into(),
            // Like the real kubelet, this skips entries that aren't addresses.
            cluster_dns: strings(&settings, "clusterDNS")
                .filter(|ip| ip.parse::<IpAddr>().is_ok())
                .map(String::from)
                .collect(),
            cluster_domain: text(&settings, "clusterDomain").into(),
            resolv_conf: text(&settings, "resolvConf").into(),
            unsafe_sysctls: strings(&settings, "allowedUnsafeSysctls")
                .map(|pattern| pattern.replace('/', "."))
                .collect(),
            has_seccomp_default: flag(&settings, "seccompDefault"),
            max_restart_delay: duration(&settings, "crashLoopBackOff.maxContainerRestartPeriod"),
            settings,
        })
    }

    /// The settings as a `KubeletConfiguration` object.
    pub(crate) fn document(&self) -> Value {
        let mut document = self.settings.clone();
        document["apiVersion"] = file::API_VERSION.into();
        document["kind"] = file::KIND.into();
        document
    }
}
