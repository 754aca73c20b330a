//! Reads configurations from files, and fills in what depends on the machine.

use std::net::IpAddr;

use kube_api::object::{split_api_version, text};
use serde_json::Value;

use crate::config::*;
use crate::credentials::Credentials;
use crate::error::{Context as _, Result, warn};
use crate::phases::token;
use crate::{host, paths, runtime};

const KUBELET: (&str, &str) = ("kubelet.config.k8s.io/v1beta1", "KubeletConfiguration");
const KUBE_PROXY: (&str, &str) = ("kubeproxy.config.k8s.io/v1alpha1", "KubeProxyConfiguration");
const KINDS: [&str; 5] = [
    "InitConfiguration",
    "ClusterConfiguration",
    "JoinConfiguration",
    "ResetConfiguration",
    "UpgradeConfiguration",
];

/// The versions of the API that are gone, with the last release that could migrate them.
const OLD_VERSIONS: [(&str, u32); 6] = [
    ("v1alpha1", 11),
    ("v1alpha2", 12),
    ("v1alpha3", 14),
    ("v1beta1", 15),
    ("v1beta2", 22),
    ("v1beta3", 36),
];

/// What an unknown field is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unknown {
    Warning,
    Error,
}

impl Unknown {
    fn report(self, problem: String) -> Result {
        match self {
            Self::Warning => warn("initconfiguration.go:334", &problem),
            Self::Error => return Err(problem),
        }
        Ok(())
    }
}

/// Whether to look for the container runtime, or to assume containerd.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Socket {
    Detect,
    Assume,
}

impl Socket {
    /// Only commands with `--cri-socket` look for it.
    pub(crate) fn of(invocation: &crate::cli::Invocation) -> Self {
        if invocation.has("cri-socket") {
            Self::Detect
        } else {
            Self::Assume
        }
    }

    /// Fills in a socket, or adds its scheme.
    pub(crate) fn complete(self, socket: &mut String) -> Result {
        if socket.is_empty() {
            *socket = if self == Self::Detect {
                runtime::detect_socket()?
            } else {
                paths::CRI_SOCKET.into()
            };
        } else if !socket.starts_with("unix") {
            warn(
                "initconfiguration.go:127",
                &format!(
                    "Usage of CRI endpoints without URL scheme is deprecated and can cause kubelet errors in the future. Automatically prepending scheme \"unix\" to the \"criSocket\" with value {socket:?}. Please update your configuration!"
                ),
            );
            socket.insert_str(0, "unix://");
        }
        Ok(())
    }
}

/// A document of a configuration file.
struct Document(Value);

impl Document {
    fn kind(&self) -> &str {
        text(&self.0, "kind")
    }

    fn api_version(&self) -> &str {
        text(&self.0, "apiVersion")
    }

    /// Its group, version and kind as Go's `%#v` prints them.
    fn go_syntax(&self) -> String {
        let (group, version) = split_api_version(self.api_version());
        format!(
            "schema.GroupVersionKind{{Group:{group:?}, Version:{version:?}, Kind:{:?}}}",
            self.kind()
        )
    }

    fn name(&self) -> String {
        let (group, version) = split_api_version(self.api_version());
        format!("{group}/{version}, Kind={}", self.kind())
    }

    fn is_known(&self) -> bool {
        let own = (self.api_version(), self.kind());
        own == KUBELET || own == KUBE_PROXY || own.0 == API_VERSION && KINDS.contains(&own.1)
    }

    fn check_version(&self) -> Result {
        let (given, kind) = (self.api_version(), self.kind());
        let version = given.strip_prefix("kubeadm.k8s.io/").unwrap_or_default();
        match OLD_VERSIONS.iter().find(|old| old.0 == version) {
            Some((_, minor)) => Err(format!(
                "your configuration file uses an old API spec: {given:?} (kind: {kind:?}). Please use kubeadm v1.{minor} instead and run 'kubeadm config migrate --old-config old-config-file --new-config new-config-file', which will write the new, similar spec using a newer API version."
            )),
            None if version == "v1" => Err(format!(
                "experimental API spec: {given:?} (kind: {kind:?}) is not allowed. You can use the --allow-experimental-api flag if the command supports it."
            )),
            None => Ok(()),
        }
    }

    /// `place` is where kubeadm warns of that.
    fn ignore(&self, place: &str) {
        warn(
            place,
            &format!(
                "[config] WARNING: Ignored configuration document with GroupVersionKind {}",
                self.name()
            ),
        );
    }

    fn decode<T: Field>(&self, unknown: Unknown) -> Result<T> {
        self.check_version()?;
        if !self.is_known() {
            unknown.report(format!("unknown configuration {}", self.go_syntax()))?;
            return Err(format!(
                "no kind {:?} is registered for version {:?} in scheme \"k8s.io/kubernetes/cmd/kubeadm/app/apis/kubeadm/scheme/scheme.go:32\"",
                self.kind(),
                self.api_version()
            ));
        }
        let (mut fields, mut problems) = (self.0.clone(), Vec::new());
        for name in ["apiVersion", "kind"] {
            kube_api::object::remove(&mut fields, name);
        }
        let decoded = T::decode(&fields, &Default::default(), &mut problems);
        let failed = format!("error unmarshaling configuration {}", self.go_syntax());
        match &decoded {
            Err(error) => unknown.report(format!("{failed}: {error}"))?,
            Ok(_) if problems.is_empty() => {}
            Ok(_) => unknown.report(format!(
                "{failed}: strict decoding error: {}",
                problems.join(", ")
            ))?,
        }
        decoded
    }
}

/// The documents of a configuration file, sorted by their API version and kind.
pub(crate) struct Documents(Vec<Document>);

impl Documents {
    pub(crate) fn read(path: &str) -> Result<Self> {
        Self::parse(&host::read(path).context(format!("unable to read config from {path:?} "))?)
    }

    pub(crate) fn parse(text: &str) -> Result<Self> {
        let values = go::yaml::parse_documents(text).context(
            "could not interpret GroupVersionKind; unmarshal error: error converting YAML to JSON",
        )?;
        let mut all: Vec<Document> = Vec::new();
        for document in values.into_iter().map(Document) {
            if document.kind().is_empty() || !document.api_version().contains('/') {
                return Err(format!(
                    "invalid configuration for GroupVersionKind {}: kind and apiVersion is mandatory information that must be specified",
                    document.name()
                ));
            }
            if all.iter().any(|other| other.kind() == document.kind()) {
                return Err(format!(
                    "invalid configuration: kind {:?} is specified twice in YAML file",
                    document.kind()
                ));
            }
            all.push(document);
        }
        all.sort_by_key(Document::name);
        Ok(Self(all))
    }

    pub(crate) fn has<T: Field>(&self) -> bool {
        self.0.iter().any(|document| document.kind() == kind::<T>())
    }

    /// Fails if a document is of a kind that kubeadm has never had.
    pub(crate) fn check_known(&self) -> Result {
        let unknown = self
            .0
            .iter()
            .filter(|document| document.check_version().is_ok() && !document.is_known());
        match Vec::from_iter(unknown.map(Document::go_syntax)).join(", ") {
            list if list.is_empty() => Ok(()),
            list => Err(format!(
                "unknown configuration APIs: []schema.GroupVersionKind{{{list}}}"
            )),
        }
    }

    /// The JoinConfiguration, ResetConfiguration or UpgradeConfiguration.
    pub(crate) fn single<T: Field>(&self, unknown: Unknown) -> Result<T> {
        let (wanted, others): (Vec<_>, Vec<_>) = self
            .0
            .iter()
            .partition(|document| document.kind() == kind::<T>());
        for other in others {
            other.ignore(&format!("{}.go:112", kind::<T>().to_lowercase()));
        }
        wanted
            .first()
            .ok_or_else(|| format!("no {} found in the supplied config", kind::<T>()))?
            .decode(unknown)
    }

    /// The configuration of `init`, before [`complete`].
    pub(crate) fn init(&self, unknown: Unknown) -> Result<Config> {
        let mut config = defaults();
        for document in &self.0 {
            document.check_version()?;
            match (document.api_version(), document.kind()) {
                (_, "InitConfiguration") => config.init = document.decode(unknown)?,
                (_, "ClusterConfiguration") => config.cluster = document.decode(unknown)?,
                KUBELET => config.kubelet = document.0.clone(),
                KUBE_PROXY => config.proxy = document.0.clone(),
                (given, _) => {
                    if !document.is_known() {
                        unknown
                            .report(format!("unknown configuration {}", document.go_syntax()))?;
                    }
                    let group = split_api_version(given).0;
                    match [KUBELET.0, KUBE_PROXY.0]
                        .iter()
                        .find(|known| split_api_version(known).0 == group)
                    {
                        Some(current) if given != *current => {
                            return Err(format!(
                                "unsupported apiVersion {given:?}, you may have to do manual conversion to {current:?} and run kubeadm again"
                            ));
                        }
                        _ => document.ignore("initconfiguration.go:363"),
                    }
                }
            }
        }
        if !self.has::<InitConfiguration>() && !self.has::<ClusterConfiguration>() {
            return Err("no InitConfiguration or ClusterConfiguration kind was found in the configuration file".into());
        }
        Ok(config)
    }
}

/// The configuration of `init` without a file, before [`complete`].
pub(crate) fn defaults() -> Config {
    Config {
        kubeadm: component::version(),
        init: InitConfiguration::default(),
        cluster: ClusterConfiguration::default(),
        kubelet: Value::Null,
        proxy: Value::Null,
    }
}

/// The complete configuration in the file `path`, or else `from_flags`.
pub(crate) fn init(path: Option<&str>, from_flags: Config, socket: Socket) -> Result<Config> {
    let config = path.map_or(Ok(from_flags), |path| {
        Documents::read(path)?.init(Unknown::Warning)
    })?;
    complete(config, socket)
}

/// Fills in what depends on the machine, and validates the result.
pub(crate) fn complete(mut config: Config, socket: Socket) -> Result<Config> {
    for own in config.init.bootstrap_tokens.iter_mut() {
        if own.token.is_empty() {
            own.token = token::generate(component::random());
        }
        token::split(&own.token)?;
    }
    complete_node(&mut config.init.node, true, socket)?;
    complete_endpoint(&mut config.init.endpoint)?;
    for warning in components::warnings(&config) {
        warn("utils.go:69", &warning);
    }
    complete_cluster(&mut config)?;
    for warning in validate::validity_warnings(&config.cluster) {
        warn("validation.go:79", &warning);
    }
    validate::init(&config)?;
    Ok(config)
}

/// Resolves the version, and fills in the defaults that depend on other fields.
pub(crate) fn complete_cluster(config: &mut Config) -> Result {
    let cluster = &mut config.cluster;
    match &mut cluster.etcd {
        Etcd {
            external: Some(etcd),
            ..
        } if etcd.http_endpoints.is_empty() => etcd.http_endpoints = etcd.endpoints.clone(),
        Etcd {
            external: None,
            local,
        } => drop(local.get_or_insert_default()),
        _ => {}
    }
    cluster.kubernetes_version = resolve_version(&cluster.kubernetes_version)?;
    let oldest = config.kubeadm.release.minor - 1;
    if version_numbers(&cluster.kubernetes_version) < Some([1, oldest, 0]) {
        return Err(format!(
            "this version of kubeadm only supports deploying clusters with the control plane version >= 1.{oldest}.0. Current version: {}",
            cluster.kubernetes_version
        ));
    }
    if !cluster.control_plane_endpoint.is_empty()
        && let (host, "") = validate::endpoint(&cluster.control_plane_endpoint)?
    {
        cluster.control_plane_endpoint = host_port(host, config.init.endpoint.bind_port);
    }
    cluster
        .api_server
        .cert_sans
        .iter_mut()
        .for_each(|name| name.make_ascii_lowercase());
    Ok(())
}

fn complete_node(
    node: &mut NodeRegistrationOptions,
    is_control_plane: bool,
    socket: Socket,
) -> Result {
    node.name = if node.name.is_empty() {
        host::hostname()
    } else {
        node.name.trim().to_lowercase()
    };
    if is_control_plane {
        node.taints
            .get_or_insert_with(|| vec![Taint::control_plane()]);
    }
    socket.complete(&mut node.cri_socket)
}

fn complete_endpoint(endpoint: &mut APIEndpoint) -> Result {
    let given = &endpoint.advertise_address;
    let address = match given.parse::<IpAddr>() {
        Ok(address) if address.is_loopback() => {
            return Err("unable to select an IP from lo network interface".into());
        }
        Ok(address) if !address.is_unspecified() => Some(address),
        Err(_) if !given.is_empty() => {
            return Err(format!(
                "couldn't use \"{given}\" as \"apiserver-advertise-address\", must be ipv4 or ipv6 address"
            ));
        }
        _ => host::default_address(),
    };
    if address.is_none() {
        warn(
            "common.go:200",
            "WARNING: could not obtain a bind address for the API Server: no default routes found in \"/proc/net/route\" or \"/proc/net/ipv6_route\"; using: 0.0.0.0",
        );
    }
    endpoint.advertise_address = address.map_or("0.0.0.0".into(), |address| address.to_string());
    Ok(())
}

/// Refuses an address at which no other machine could reach the API server.
pub(crate) fn check_bind_address(endpoint: &APIEndpoint) -> Result {
    match endpoint.advertise_address.parse::<IpAddr>() {
        Ok(IpAddr::V4(address)) if address.is_link_local() || address.is_broadcast() => {}
        Ok(address) if !address.is_unspecified() && !address.is_multicast() => return Ok(()),
        _ => {}
    }
    Err(format!(
        "cannot use {:?} as the bind address for the API Server",
        endpoint.advertise_address
    ))
}

/// Like [`complete`], for `join`.
pub(crate) fn complete_join(
    mut config: JoinConfiguration,
    socket: Socket,
) -> Result<JoinConfiguration> {
    let discovery = &mut config.discovery;
    if let Some(by_token) = discovery
        .bootstrap_token
        .as_ref()
        .filter(|_| discovery.tls_bootstrap_token.is_empty())
    {
        discovery.tls_bootstrap_token = by_token.token.clone();
    }
    if let Some(file) = &mut discovery.file {
        file.path = file.path.trim_start_matches("file://").into();
    }
    complete_node(&mut config.node, config.control_plane.is_some(), socket)?;
    if let Some(own) = &mut config.control_plane {
        complete_endpoint(&mut own.endpoint)?;
    }
    validate::join(&config)?;
    Ok(config)
}

/// Like [`complete`], for `reset`.
pub(crate) fn complete_reset(
    mut config: ResetConfiguration,
    socket: Socket,
) -> Result<ResetConfiguration> {
    socket.complete(&mut config.cri_socket)?;
    validate::reset(&config)?;
    Ok(config)
}

/// Turns a version, or a label such as `stable-1`, into a version that starts with `v`.
pub(crate) fn resolve_version(given: &str) -> Result<String> {
    let label = given.strip_prefix("release/").unwrap_or(given);
    if version_numbers(label).is_some() {
        return Ok(format!("v{}", label.trim_start_matches('v')));
    }
    let (word, release) = label.split_once('-').unwrap_or((label, "1"));
    if !matches!(word, "stable" | "latest")
        || !release
            .split('.')
            .all(|number| number.parse::<u8>().is_ok())
    {
        return Err(format!(
            "version {given:?} doesn't match patterns for neither semantic version nor labels (stable, latest, ...)"
        ));
    }
    let (own, server, path) = (
        component::version(),
        "https://dl.k8s.io",
        format!("/release/{label}.txt"),
    );
    let remote = match Credentials::anonymous(server).download(&path) {
        Ok(body) => body.trim().to_owned(),
        Err(error) => {
            warn(
                "version.go:108",
                &format!(
                    "could not fetch a Kubernetes version from the internet: unable to get URL \"{server}{path}\": {error}"
                ),
            );
            warn(
                "version.go:109",
                &format!("falling back to the local client version: {own}"),
            );
            return Ok(own.to_string());
        }
    };
    let [_, minor, _] = version_numbers(&remote)
        .ok_or_else(|| format!("remote version error: could not parse {remote:?} as version"))?;
    let own_label = format!("stable-{}", own.release);
    if minor <= own.release.minor || label == own_label {
        return Ok(remote);
    }
    host::print_error(&format!(
        "{} remote version is much newer: {remote}; falling back to: {own_label}\n",
        go::klog::header('I', "version.go:260")
    ));
    resolve_version(&own_label)
}
