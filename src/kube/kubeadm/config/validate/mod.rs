//! Checks configurations, with kubeadm's messages.

mod networking;

use std::net::IpAddr;

use serde_json::{Value, json};
use validation::{FieldError, dns_subdomain};

use super::*;
use crate::error::{Result, aggregate, go_list};

/// kubeadm's only feature gate.
pub(crate) const ROOTLESS: &str = "RootlessControlPlane";

#[derive(Default)]
struct Errors(Vec<String>);

/// Checks the InitConfiguration and the ClusterConfiguration.
pub(crate) fn init(config: &Config) -> Result {
    let mut errors = Errors::default();
    errors.node(&config.init.node);
    for (index, token) in config.init.bootstrap_tokens.iter().enumerate() {
        errors.bootstrap_token(&format!("bootstrapTokens.{index}"), token);
    }
    errors.cluster(&config.cluster);
    errors.control_plane("", &config.init.endpoint, &config.init.certificate_key);
    aggregate(errors.0)
}

/// Checks a JoinConfiguration.
pub(crate) fn join(config: &JoinConfiguration) -> Result {
    let mut errors = Errors::default();
    errors.discovery(&config.discovery);
    errors.node(&config.node);
    if let Some(own) = &config.control_plane {
        errors.control_plane("controlPlane.", &own.endpoint, &own.certificate_key);
    }
    let path = &config.ca_cert_path;
    if !path.starts_with('/') || !path.ends_with(".crt") {
        errors.add(
            "caCertPath",
            &**path,
            "the ca certificate path must be an absolute path",
        );
    }
    aggregate(errors.0)
}

/// Checks a ResetConfiguration.
pub(crate) fn reset(config: &ResetConfiguration) -> Result {
    let mut errors = Errors::default();
    errors.socket("criSocket", &config.cri_socket);
    errors.absolute("certificatesDir", &config.certificates_dir);
    for (index, flag) in config.unmount_flags.iter().enumerate() {
        if !["MNT_FORCE", "MNT_DETACH", "MNT_EXPIRE", "UMOUNT_NOFOLLOW"].contains(&flag.as_str()) {
            errors.add(
                "unmountFlags",
                format!("index {index}"),
                &format!("unknown unmount flag {flag}"),
            );
        }
    }
    aggregate(errors.0)
}

/// Checks an UpgradeConfiguration.
pub(crate) fn upgrade(config: &UpgradeConfiguration) -> Result {
    let mut errors = Errors::default();
    for (part, patches) in [
        ("apply", &config.apply.patches),
        ("node", &config.node.patches),
    ] {
        if let Some(patches) = patches {
            errors.absolute(&format!("{part}.patches.directory"), &patches.directory);
        }
    }
    errors.pull_policy("apply.imagePullPolicy", &config.apply.image_pull_policy);
    errors.pull_policy("node.imagePullPolicy", &config.node.image_pull_policy);
    aggregate(errors.0)
}

/// What kubeadm says about validity periods that it doesn't recommend.
pub(crate) fn validity_warnings(cluster: &ClusterConfiguration) -> Vec<String> {
    let usual = ClusterConfiguration::default();
    let (leaf, ca) = (cluster.certificate_validity, cluster.ca_validity);
    let limits = [
        (
            "certificateValidityPeriod",
            leaf,
            "recommended default for certificate expiration",
            usual.certificate_validity,
        ),
        (
            "caCertificateValidityPeriod",
            ca,
            "recommended default for CA certificate expiration",
            usual.ca_validity,
        ),
        (
            "certificateValidityPeriod",
            leaf,
            "caCertificateValidityPeriod",
            ca,
        ),
    ];
    let exceeded = limits
        .into_iter()
        .filter(|(_, value, _, limit)| value > limit);
    exceeded
        .map(|(field, value, what, limit)| {
            format!("WARNING: {field}: the value {value} is more than the {what}: {limit}")
        })
        .collect()
}

/// Splits `host` or `host:port`.
pub(crate) fn endpoint(text: &str) -> Result<(&str, &str)> {
    let (host, port) = go::url::split_host_port(text).unwrap_or((text, ""));
    if !port.is_empty() && !port.parse::<u16>().is_ok_and(|port| port > 0) {
        return Err(format!(
            "hostport {text}: port {port} must be a valid number between 1 and 65535, inclusive"
        ));
    }
    if host.parse::<IpAddr>().is_err() && !dns_subdomain(host).is_empty() {
        return Err(format!(
            "hostport {text}: host '{host}' must be a valid IP address or a valid RFC-1123 DNS subdomain"
        ));
    }
    Ok((host, port))
}

impl Errors {
    fn add(&mut self, field: &str, value: impl Into<Value>, detail: &str) {
        self.0
            .push(FieldError::invalid(field, &value.into(), detail).to_string());
    }

    fn absolute(&mut self, field: &str, path: &str) {
        if !path.starts_with('/') {
            self.add(field, path, "path is not absolute");
        }
    }

    fn subdomain(&mut self, field: &str, name: &str) {
        for problem in dns_subdomain(name) {
            self.add(field, name, &problem);
        }
    }

    fn socket(&mut self, field: &str, socket: &str) {
        let scheme = go::url::split_scheme(socket).0.unwrap_or_default();
        if scheme != "unix" {
            self.add(
                field,
                socket,
                &format!("only URL scheme \"unix\" is supported, got {scheme:?}"),
            );
        }
    }

    fn pull_policy(&mut self, field: &str, policy: &str) {
        if !["Always", "IfNotPresent", "Never"].contains(&policy) {
            self.add(field, policy, "invalid pull policy");
        }
    }

    fn args(&mut self, field: &str, args: &[Arg]) {
        for (index, _) in args
            .iter()
            .enumerate()
            .filter(|(_, arg)| arg.name.is_empty())
        {
            self.add(field, format!("index {index}"), "argument has no name");
        }
    }

    fn repository(&mut self, field: &str, repository: &str) {
        let (host, path) = repository.split_once('/').unwrap_or((repository, "name"));
        let is_part = |part: &str| {
            let is_end = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
            part.starts_with(is_end)
                && part.ends_with(is_end)
                && part.chars().all(|c| is_end(c) || "._-".contains(c))
        };
        let is_host =
            is_part(host) || endpoint(&host.to_lowercase()).is_ok_and(|_| !host.ends_with(':'));
        if !(repository.is_empty() || is_host && path.split('/').all(is_part)) {
            self.add(field, repository, "invalid image repository format");
        }
    }

    fn alternative_names(&mut self, field: &str, names: &[String]) {
        const WILDCARD: &str = r"a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, which must consist of lower case alphanumeric characters, '-' or '.' and end with an alphanumeric character (e.g. '*.example.com', regex used for validation is '\*\.[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')";
        for name in names.iter().filter(|name| name.parse::<IpAddr>().is_err()) {
            let problems = dns_subdomain(name.strip_prefix("*.").unwrap_or(name)).join("; ");
            if !problems.is_empty() {
                self.add(field, &**name, &format!("altname is not a valid IP address, DNS label or a DNS label with subdomain wildcards: {problems}; {WILDCARD}"));
            }
        }
    }

    fn node(&mut self, node: &NodeRegistrationOptions) {
        self.subdomain("nodeRegistration.name", &node.name);
        self.socket("nodeRegistration.criSocket", &node.cri_socket);
        self.args(
            "nodeRegistration.kubeletExtraArgs",
            &node.kubelet_extra_args,
        );
        self.pull_policy("nodeRegistration.imagePullPolicy", &node.image_pull_policy);
    }

    fn token(&mut self, field: &str, text: &str) {
        if secrets::split(text).is_err() {
            self.add(field, text, "the bootstrap token is invalid");
        }
    }

    fn bootstrap_token(&mut self, field: &str, token: &BootstrapToken) {
        self.token(&format!("{field}.token"), &token.token);
        let usages = token.usages.iter().map(String::as_str);
        let mut unknown =
            Vec::from_iter(usages.filter(|usage| !["signing", "authentication"].contains(usage)));
        unknown.sort_unstable();
        if !unknown.is_empty() {
            let detail = format!(
                "invalid bootstrap token usage string: {}, valid usage options: signing,authentication",
                unknown.join(",")
            );
            self.add(&format!("{field}.usages"), json!(token.usages), &detail);
        }
        let groups = format!("{field}.groups");
        if !token.groups.is_empty() && !token.usages.iter().any(|usage| usage == "authentication") {
            self.add(
                &groups,
                json!(token.groups),
                "token groups cannot be specified unless --usages includes \"authentication\"",
            );
        }
        for group in &token.groups {
            let is_end = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
            let rest = group
                .strip_prefix("system:bootstrappers:")
                .unwrap_or_default();
            if !rest.ends_with(is_end)
                || rest.len() > 256
                || !rest.chars().all(|c| is_end(c) || ":-".contains(c))
            {
                let detail = format!(
                    r"bootstrap group {group:?} is invalid (must match \Asystem:bootstrappers:[a-z0-9:-]{{0,255}}[a-z0-9]\z)"
                );
                self.add(&groups, json!(token.groups), &detail);
            }
        }
        if !token.expires.is_empty() {
            self.add(
                field,
                "",
                "the BootstrapToken .TTL and .Expires fields are mutually exclusive",
            );
        }
    }

    fn control_plane(&mut self, prefix: &str, endpoint: &APIEndpoint, key: &str) {
        if !(1..=65535).contains(&endpoint.bind_port) {
            self.add(
                &format!("{prefix}localAPIEndpoint.bindPort"),
                endpoint.bind_port,
                "port number is not valid",
            );
        }
        let problem = match secrets::decode_hex(key) {
            Err(error) => format!("certificate key decoding error: {error}"),
            Ok(bytes) if matches!(bytes.len(), 0 | 32) => return,
            Ok(bytes) => format!(
                "invalid certificate key size {}, the key must be an AES key of size 32",
                bytes.len()
            ),
        };
        self.add(&format!("{prefix}certificateKey"), key, &problem);
    }

    fn cluster(&mut self, cluster: &ClusterConfiguration) {
        self.repository("dns.imageRepository", &cluster.dns.image_repository);
        self.networking(cluster);
        self.alternative_names("apiServer.certSANs", &cluster.api_server.cert_sans);
        self.args("apiServer.extraArgs", &cluster.api_server.extra_args);
        self.args(
            "controllerManager.extraArgs",
            &cluster.controller_manager.extra_args,
        );
        self.args("scheduler.extraArgs", &cluster.scheduler.extra_args);
        self.absolute("certificatesDir", &cluster.certificates_dir);
        for (gate, is_on) in &cluster.feature_gates {
            let problem = match gate == ROOTLESS {
                true if !is_on => continue,
                true => "is not supported by kubedrill.",
                false => "is not a valid feature name.",
            };
            self.add(
                "featureGates",
                cluster.feature_gates.encode(),
                &format!("{gate} {problem}"),
            );
        }
        self.repository("imageRepository", &cluster.image_repository);
        match (&cluster.etcd.local, &cluster.etcd.external) {
            (Some(local), None) => {
                self.absolute("etcd.local.dataDir", &local.data_dir);
                self.alternative_names("etcd.local.serverCertSANs", &local.server_cert_sans);
                self.alternative_names("etcd.local.peerCertSANs", &local.peer_cert_sans);
                self.repository("etcd.local.imageRepository", &local.image_repository);
                self.args("etcd.local.extraArgs", &local.extra_args);
            }
            (None, Some(external)) => self.external_etcd(external),
            _ => self.add(
                "etcd",
                "",
                ".Etcd.Local and .Etcd.External are mutually exclusive",
            ),
        }
        let (given, known) = (
            cluster.encryption_algorithm.as_str(),
            ALGORITHMS.map(|known| known.0),
        );
        if !known.contains(&given) {
            self.add(
                "encryptionAlgorithm",
                given,
                &format!(
                    "Invalid encryption algorithm {given:?}. Must be one of {}",
                    go_list(known)
                ),
            );
        }
    }

    fn external_etcd(&mut self, etcd: &ExternalEtcd) {
        let files = [
            ("caFile", &etcd.ca_file),
            ("certFile", &etcd.cert_file),
            ("keyFile", &etcd.key_file),
        ];
        let [has_ca, has_cert, has_key] = files.map(|(_, path)| !path.is_empty());
        if has_cert != has_key {
            self.add("etcd.external", "", "either both or none of .Etcd.External.CertFile and .Etcd.External.KeyFile must be set");
        } else if has_cert && !has_ca {
            self.add("etcd.external", "", "setting .Etcd.External.CertFile and .Etcd.External.KeyFile requires .Etcd.External.CAFile");
        }
        if etcd.endpoints.is_empty() {
            self.add(
                "etcd.external.endpoints",
                "",
                "at least one endpoint must be specified",
            );
        }
        self.urls(
            "etcd.external.endpoints",
            &etcd.endpoints,
            has_ca || has_cert || has_key,
        );
        self.urls("etcd.external.httpEndpoints", &etcd.http_endpoints, false);
        for (field, path) in files.into_iter().filter(|(_, path)| !path.is_empty()) {
            self.absolute(&format!("etcd.external.{field}"), path);
        }
    }

    fn urls(&mut self, field: &str, urls: &[String], needs_https: bool) {
        for text in urls.iter().map(String::as_str) {
            let scheme = match go::url::Url::parse(text) {
                Ok(url) => url.scheme,
                Err(error) => {
                    self.add(field, text, &format!("URL parse error: {error}"));
                    continue;
                }
            };
            if needs_https && scheme != "https" {
                self.add(field, text, "the URL must be using the HTTPS scheme");
            }
            if scheme.is_empty() {
                self.add(field, text, "the URL without scheme is not allowed");
            }
        }
    }

    fn discovery(&mut self, discovery: &Discovery) {
        match (&discovery.bootstrap_token, &discovery.file) {
            (None, None) => self.add("discovery", "", "bootstrapToken or file must be set"),
            (Some(_), Some(_)) => self.add(
                "discovery",
                "",
                "bootstrapToken and file cannot both be set",
            ),
            _ => {}
        }
        if let Some(by_token) = &discovery.bootstrap_token {
            let (field, address) = (
                "discovery.bootstrapToken",
                by_token.api_server_endpoint.as_str(),
            );
            if address.is_empty() {
                self.0
                    .push(FieldError::required(field, "APIServerEndpoint is not set").to_string());
            }
            if by_token.ca_cert_hashes.is_empty() && !by_token.unsafe_skip_ca_verification {
                self.add(&format!("{field}.caCertHashes"), "", "using token-based discovery without caCertHashes can be unsafe. Set unsafeSkipCAVerification as true in your kubeadm config file or pass --discovery-token-unsafe-skip-ca-verification flag to continue");
            }
            self.token(&format!("{field}.token"), &by_token.token);
            if go::url::split_host_port(address).is_none() {
                let problem = match address {
                    "" => "missing port in address".to_owned(),
                    _ if address.contains(':') => {
                        format!("address {address}: too many colons in address")
                    }
                    _ => format!("address {address}: missing port in address"),
                };
                self.add(&format!("{field}.apiServerEndpoint"), address, &problem);
            }
        }
        if discovery.bootstrap_token.is_some() || !discovery.tls_bootstrap_token.is_empty() {
            self.token(
                "discovery.tlsBootstrapToken",
                &discovery.tls_bootstrap_token,
            );
        }
        if let Some(FileDiscovery { path }) = &discovery.file {
            let problem = match go::url::split_scheme(path).0 {
                None if !std::path::Path::new(path).exists() => {
                    "not a valid HTTPS URL or a file on disk"
                }
                None | Some("https") => return,
                Some(_) => "if a URL is used, the scheme must be https",
            };
            self.add("discovery.file.kubeConfigPath", &**path, problem);
        }
    }
}
