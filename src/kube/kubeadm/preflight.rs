//! The checks before `init` and `join`.

use std::collections::BTreeSet;
use std::net::{IpAddr, TcpListener, ToSocketAddrs as _};

use crate::config::{
    Arg, Config, ExternalEtcd, JoinConfiguration, NodeRegistrationOptions, version_numbers,
};
use crate::credentials::Credentials;
use crate::error::{Context as _, Result, warn};
use crate::phases::{images, manifests::Component};
use crate::runtime::Runtime;
use crate::{host, paths};

const OLDEST_EXTERNAL_ETCD: [u32; 3] = [3, 5, 24];

/// The checks whose errors count as warnings, in lower case.
#[derive(Debug, Clone, Default)]
pub(crate) struct Ignored(BTreeSet<String>);

impl Ignored {
    /// Those of the command line and of the configuration.
    pub(crate) fn new(given: &[String], configured: &[String]) -> Result<Self> {
        let names = BTreeSet::from_iter(
            given
                .iter()
                .chain(configured)
                .map(|name| name.to_lowercase()),
        );
        if names.contains("all") && names.len() > 1 {
            return Err(format!(
                "ignore-preflight-errors: Invalid value: {:?}: don't specify individual checks if 'all' is used",
                Vec::from_iter(names).join(",")
            ));
        }
        Ok(Self(names))
    }

    pub(crate) fn has(&self, check: &str) -> bool {
        self.0.contains("all") || self.0.contains(&check.to_lowercase())
    }

    /// Runs checks, shows what they found, and fails if there is an error.
    pub(crate) fn run(&self, run: impl FnOnce(&mut Checks<'_>)) -> Result {
        let mut checks = Checks {
            ignored: self,
            errors: String::new(),
        };
        run(&mut checks);
        if checks.errors.is_empty() {
            return Ok(());
        }
        host::print_error(&format!(
            "[preflight] Some fatal errors occurred:\n{}[preflight] If you know what you are doing, you can make a check non-fatal with `--ignore-preflight-errors=...`\n",
            checks.errors
        ));
        Err("preflight checks failed".into())
    }

    pub(crate) fn check_root(&self) -> Result {
        self.run(|checks| {
            checks.require(
                "IsPrivilegedUser",
                nix::unistd::getuid().is_root(),
                "user is not running as root",
            )
        })
    }

    /// Pulls a control plane's images, and says so.
    pub(crate) fn pull_images(&self, config: &Config, is_dry_run: bool) -> Result {
        if is_dry_run {
            say!("[preflight] Would pull the required images (like 'kubeadm config images pull')");
            return Ok(());
        }
        say!("[preflight] Pulling images required for setting up a Kubernetes cluster");
        say!(
            "[preflight] This might take a minute or two, depending on the speed of your internet connection"
        );
        say!(
            "[preflight] You can also perform this action beforehand using 'kubeadm config images pull'"
        );
        self.run(|checks| checks.images(config))
    }
}

pub(crate) struct Checks<'a> {
    ignored: &'a Ignored,
    errors: String,
}

fn named(check: &str, path: &str) -> String {
    format!("{check}-{}", path.replace('/', "-"))
}

impl Checks<'_> {
    pub(crate) fn warn(&self, name: &str, text: &str) {
        host::print_error(&format!("\t[WARNING {name}]: {text}\n"));
    }

    pub(crate) fn check(&mut self, name: &str, outcome: Result) {
        match outcome {
            Ok(()) => {}
            Err(error) if self.ignored.has(name) => self.warn(name, &error),
            Err(error) => self.errors += &format!("\t[ERROR {name}]: {error}\n"),
        }
    }

    fn require(&mut self, name: &str, holds: bool, otherwise: &str) {
        self.check(name, if holds { Ok(()) } else { Err(otherwise.into()) });
    }

    fn port(&mut self, address: Option<&str>, port: i64) {
        let is_free =
            TcpListener::bind(crate::config::host_port(address.unwrap_or("0.0.0.0"), port)).is_ok();
        self.require(
            &format!("Port-{port}"),
            is_free,
            &format!("Port {port} is in use"),
        );
    }

    fn absent(&mut self, path: &str) {
        self.require(
            &named("FileAvailable", path),
            !host::exists(path),
            &format!("{path} already exists"),
        );
    }

    fn forwarding(&mut self, is_v6: bool) {
        let path = if is_v6 {
            "/proc/sys/net/ipv6/conf/default/forwarding"
        } else {
            "/proc/sys/net/ipv4/ip_forward"
        };
        match host::read(path) {
            Ok(value) => self.require(
                &named("FileContent", path),
                value.starts_with('1'),
                &format!("{path} contents are not set to 1"),
            ),
            Err(_) => self.require(
                &named("FileContent", path),
                false,
                &format!("{path} does not exist"),
            ),
        }
    }

    /// The checks for any node. `version` is the control plane's, if it is known.
    fn common(&mut self, node: &NodeRegistrationOptions, version: Option<&str>) {
        let runtime = Runtime::connect(&node.cri_socket)
            .context("could not connect to the container runtime");
        self.check(
            "CRI",
            runtime
                .as_ref()
                .map_err(String::clone)
                .and_then(Runtime::check_running),
        );
        self.check("ContainerRuntimeVersion", runtime.map(drop));
        if host::read("/proc/swaps").is_ok_and(|swaps| swaps.lines().count() > 1) {
            self.warn("Swap", "swap is supported for cgroup v2 only. The kubelet must be properly configured to use swap. Please refer to https://kubernetes.io/docs/concepts/architecture/nodes/#swap-memory, or disable swap on the node");
        }
        for program in ["losetup", "mount", "cp"] {
            self.require(
                &named("FileExisting", program),
                host::is_in_path(program),
                &format!("{program} not found in system path"),
            );
        }
        let kubelet = kubelet_version().context("couldn't get kubelet version");
        self.check("SystemVerification", kubelet.clone().map(drop));
        let name = node.name.as_str();
        if (name, 0).to_socket_addrs().is_err() {
            self.warn(
                "Hostname",
                &format!("hostname \"{name}\" could not be reached"),
            );
            self.warn(
                "Hostname",
                &format!("hostname \"{name}\": lookup {name}: no such host"),
            );
        }
        self.check(
            "KubeletVersion",
            kubelet.and_then(|kubelet| check_skew(&kubelet, version)),
        );
        if !host::is_in_path("systemctl") {
            self.warn(
                "Service-kubelet",
                "no supported init system detected, skipping checking for services",
            );
        } else if host::systemctl("is-enabled", "kubelet").is_err() {
            self.warn("Service-kubelet", match host::has_service("kubelet") {
                true => "kubelet service is not enabled, please run 'systemctl enable kubelet.service'",
                false => "kubelet service does not exist",
            });
        }
        self.port(None, 10250);
    }

    fn control_plane(&mut self, config: &Config) {
        let (cluster, own) = (&config.cluster, config.kubeadm.release);
        if version_numbers(&cluster.kubernetes_version) >= Some([1, own.minor + 1, 0]) {
            let version = cluster.kubernetes_version.trim_start_matches('v');
            self.warn("KubernetesVersion", &format!("Kubernetes version is greater than kubeadm version. Please consider to upgrade kubeadm. Kubernetes version: {version}. Kubeadm version: {own}.x"));
        }
        self.port(
            Arg::find(&cluster.api_server.extra_args, "bind-address"),
            config.init.endpoint.bind_port,
        );
        self.port(
            Arg::find(&cluster.scheduler.extra_args, "bind-address"),
            10259,
        );
        self.port(
            Arg::find(&cluster.controller_manager.extra_args, "bind-address"),
            10257,
        );
        for name in Component::ALL
            .map(Component::name)
            .into_iter()
            .chain(["etcd"])
        {
            self.absent(&format!("{}/{name}.yaml", paths::MANIFESTS));
        }
    }

    fn etcd(&mut self, config: &Config, needs_certificates: bool) {
        if let Some(local) = &config.cluster.etcd.local {
            let address = Arg::find(&config.cluster.api_server.extra_args, "advertise-address")
                .or(Some(&config.init.endpoint.advertise_address));
            self.port(address, 2379);
            self.port(address, 2380);
            self.require(
                &named("DirAvailable", &local.data_dir),
                !host::has_entries(&local.data_dir),
                &format!("{} is not empty", local.data_dir),
            );
        }
        let external = config
            .cluster
            .etcd
            .external
            .iter()
            .filter(|_| needs_certificates);
        for path in external.flat_map(|etcd| [&etcd.ca_file, &etcd.cert_file, &etcd.key_file]) {
            self.require(
                "ExternalEtcdClientCertificates",
                path.is_empty() || host::exists(path),
                &format!("{path} doesn't exist"),
            );
        }
    }

    /// The checks of `init`.
    pub(crate) fn first_control_plane(&mut self, config: &Config) {
        let networking = &config.cluster.networking;
        self.control_plane(config);
        self.common(&config.init.node, Some(&config.cluster.kubernetes_version));
        let addresses = [
            &networking.service_subnet,
            &networking.pod_subnet,
            &config.init.endpoint.advertise_address,
        ];
        let addresses = addresses
            .into_iter()
            .flat_map(|list| list.split(','))
            .filter(|address| !address.is_empty());
        for is_v6 in BTreeSet::from_iter(addresses.map(|address| address.contains(':'))) {
            self.forwarding(is_v6);
        }
        if let Some(etcd) = &config.cluster.etcd.external {
            for endpoint in &etcd.http_endpoints {
                self.check("ExternalEtcdVersion", check_external_etcd(etcd, endpoint));
            }
        }
        self.etcd(config, true);
    }

    /// The checks of `join --control-plane`, after those of [`Checks::joining_node`].
    pub(crate) fn further_control_plane(&mut self, config: &Config, downloads_certificates: bool) {
        self.control_plane(config);
        self.etcd(config, !downloads_certificates);
    }

    /// The checks of `join`.
    pub(crate) fn joining_node(&mut self, config: &JoinConfiguration) {
        self.absent(paths::KUBELET_CONF);
        self.absent(paths::BOOTSTRAP_KUBELET_CONF);
        self.common(&config.node, None);
        if config.control_plane.is_none() {
            self.absent(&config.ca_cert_path);
        }
        let endpoint = config
            .discovery
            .bootstrap_token
            .as_ref()
            .map_or("", |by_token| &by_token.api_server_endpoint);
        if let Some(address) =
            go::url::split_host_port(endpoint).and_then(|(host, _)| host.parse::<IpAddr>().ok())
        {
            self.forwarding(address.is_ipv6());
        }
    }

    /// Pulls a control plane's images as the pull policy says.
    pub(crate) fn images(&mut self, config: &Config) {
        let runtime = match Runtime::connect(&config.init.node.cri_socket) {
            Ok(runtime) => runtime,
            Err(error) => {
                return self.check(
                    "ImagePull",
                    Err(error).context("could not connect to the container runtime"),
                );
            }
        };
        let (policy, pause) = (&config.init.node.image_pull_policy, images::pause(config));
        if policy == "Never" {
            return;
        }
        if let Some(used) = runtime.sandbox_image().filter(|used| *used != pause) {
            warn(
                "checks.go:920",
                &format!(
                    "detected that the sandbox image {used:?} of the container runtime is inconsistent with that used by kubeadm. It is recommended to use {pause:?} as the CRI sandbox image."
                ),
            );
        }
        for image in images::all(config)
            .iter()
            .filter(|image| policy == "Always" || !runtime.has_image(image))
        {
            self.check(
                "ImagePull",
                runtime
                    .pull(image)
                    .context(format!("failed to pull image {image}")),
            );
        }
    }
}

/// What `kubelet --version` says, without the `v`.
pub(crate) fn kubelet_version() -> Result<String> {
    let output =
        host::output("kubelet", &["--version"]).context("cannot execute 'kubelet --version'")?;
    let version = output
        .trim()
        .strip_prefix("Kubernetes v")
        .filter(|version| version_numbers(version).is_some());
    version
        .map(Into::into)
        .ok_or_else(|| format!("Unable to parse output from Kubelet: {:?}", output.trim()))
}

fn check_skew(kubelet: &str, control_plane: Option<&str>) -> Result {
    let minor = |version: &str| version_numbers(version).map_or(0, |[_, minor, _]| minor);
    if minor(kubelet) < component::version().release.minor - 3 {
        return Err(format!(
            "Kubelet version {kubelet:?} is lower than kubeadm can support. Please upgrade kubelet"
        ));
    }
    match control_plane.filter(|version| minor(kubelet) > minor(version)) {
        Some(version) => Err(format!(
            "the kubelet version is higher than the control plane version. This is not a supported version skew and may lead to a malfunctional cluster. Kubelet version: {kubelet:?} Control plane version: {:?}",
            version.trim_start_matches('v')
        )),
        None => Ok(()),
    }
}

fn check_external_etcd(etcd: &ExternalEtcd, endpoint: &str) -> Result {
    let answer = Credentials::anonymous(endpoint)
        .with_files(&etcd.ca_file, &etcd.cert_file, &etcd.key_file)
        .download("/version")?;
    let answer: serde_json::Value = serde_json::from_str(&answer).unwrap_or_default();
    let version = kube_api::object::text(&answer, "etcdserver");
    match version_numbers(version)
        .ok_or_else(|| format!("couldn't parse external etcd version {version:?}"))?
    {
        numbers if numbers < OLDEST_EXTERNAL_ETCD => Err(format!(
            "this version of kubeadm only supports external etcd version >= 3.5.24-0. Current version: {version}"
        )),
        _ => Ok(()),
    }
}
