//! kube-proxy's flags and its `KubeProxyConfiguration`, with the error messages of 1.37.

use std::net::{IpAddr, SocketAddr};

use ipnet::Ipv4Net;
use kube_api::{
    flags::{Flags, Kind, Table},
    object::{self, at, int, strings, text},
};
use network::nft::parse_cidr;
use serde_json::{Value, json};

pub(crate) const FLAGS: Table = Table {
    own: &[
        ("cleanup", Kind::Switch),
        ("cluster-cidr", Kind::Value),
        ("config", Kind::Value),
        ("detect-local-mode", Kind::Value),
        ("healthz-bind-address", Kind::Value),
        ("hostname-override", Kind::Value),
        ("iptables-localhost-nodeports", Kind::Switch),
        ("kubeconfig", Kind::Value),
        ("masquerade-all", Kind::Switch),
        ("metrics-bind-address", Kind::Value),
        ("nodeport-addresses", Kind::Value),
        ("proxy-mode", Kind::Value),
    ],
    other_flags: include_str!("flags.txt"),
};

/// The file's top-level fields.
const FIELDS: &str = "apiVersion bindAddress bindAddressHardFail clientConnection clusterCIDR \
    configSyncPeriod conntrack detectLocal detectLocalMode enableProfiling featureGates \
    healthzBindAddress hostnameOverride iptables ipvs kind logging metricsBindAddress mode nftables \
    nodePortAddresses oomScoreAdj portRange showHiddenMetricsForVersion windowsRunAsService winkernel";

/// Fields whose Go types are checked.
const TYPES: &[(&str, &str)] = &[
    ("clientConnection.kubeconfig", "string"),
    ("clusterCIDR", "string"),
    ("configSyncPeriod", "string"),
    ("healthzBindAddress", "string"),
    ("metricsBindAddress", "string"),
    ("mode", "v1alpha1.ProxyMode"),
    ("nftables.masqueradeAll", "bool"),
    ("nftables.masqueradeBit", "int32"),
    ("nftables.minSyncPeriod", "string"),
    ("nftables.syncPeriod", "string"),
    ("nodePortAddresses", "[]string"),
];

pub(crate) struct Config {
    pub node: String,
    /// Empty to use the Pod's service account.
    pub kubeconfig: String,
    pub mode: String,
    pub detect_local_mode: String,
    pub cluster_cidr: Option<Ipv4Net>,
    /// CIDRs and keywords. Empty means `primary`.
    pub node_port_addresses: Vec<String>,
    /// Whether NodePorts may answer on 127.0.0.1, which only the mode `iptables` allows.
    pub localhost_node_ports: bool,
    pub masquerade_all: bool,
    pub masquerade_mark: u32,
    pub healthz_address: SocketAddr,
    pub metrics_address: SocketAddr,
}

impl Config {
    /// With `--config`, the only other setting that counts is `--hostname-override`.
    pub(crate) fn load(flags: &Flags) -> Result<Self, String> {
        let file = match flags.get("config") {
            Some(path) => read(path).map_err(|cause| format!("failed complete: {cause}"))?,
            None => from_flags(flags),
        };
        let node = match flags
            .get("hostname-override")
            .unwrap_or(text(&file, "hostnameOverride"))
        {
            "" => component::hostname(),
            name => name.trim().to_lowercase(),
        };
        let mut errors = Errors::default();
        let mode = text(&file, "mode");
        let section = &file[if mode == "nftables" { mode } else { "iptables" }];
        let bit = int(section, "masqueradeBit").unwrap_or(14);
        errors.check(&file);
        let config = Config {
            node,
            kubeconfig: text(&file, "clientConnection.kubeconfig").into(),
            mode: mode.into(),
            detect_local_mode: text(&file, "detectLocalMode").into(),
            cluster_cidr: text(&file, "clusterCIDR").split(',').find_map(parse_cidr),
            node_port_addresses: strings(&file, "nodePortAddresses")
                .map(Into::into)
                .collect(),
            localhost_node_ports: matches!(mode, "" | "iptables")
                && file["iptables"]["localhostNodePorts"] != false,
            masquerade_all: object::flag(section, "masqueradeAll"),
            masquerade_mark: 1 << bit.clamp(0, 31),
            healthz_address: errors.address(
                "HealthzBindAddress",
                text(&file, "healthzBindAddress"),
                ([0, 0, 0, 0], 10256).into(),
            ),
            metrics_address: errors.address(
                "MetricsBindAddress",
                text(&file, "metricsBindAddress"),
                ([127, 0, 0, 1], 10249).into(),
            ),
        };
        match &errors.0[..] {
            [] => Ok(config),
            [only] => Err(format!("failed validate: {only}")),
            several => Err(format!("failed validate: [{}]", several.join(", "))),
        }
    }
}

fn from_flags(flags: &Flags) -> Value {
    let section = json!({
        "localhostNodePorts": flags.switch("iptables-localhost-nodeports", true),
        "masqueradeAll": flags.switch("masquerade-all", false),
    });
    json!({
        "clientConnection": {"kubeconfig": flags.get("kubeconfig")},
        "clusterCIDR": flags.get("cluster-cidr"),
        "detectLocalMode": flags.get("detect-local-mode"),
        "healthzBindAddress": flags.get("healthz-bind-address"),
        "metricsBindAddress": flags.get("metrics-bind-address"),
        "mode": flags.get("proxy-mode"),
        "nodePortAddresses": flags.all("nodeport-addresses"),
        "iptables": section,
        "nftables": section,
    })
}

fn read(path: &str) -> Result<Value, String> {
    let source = std::fs::read_to_string(path).map_err(|error| {
        let is_directory = error.kind() == std::io::ErrorKind::IsADirectory;
        let call = if is_directory { "read" } else { "open" };
        format!("{call} {path}: {}", go::errno(&error))
    })?;
    let mut file = decode(&source).map_err(|cause| format!("failed to decode: {cause}"))?;
    for (field, _) in file.as_object().into_iter().flatten() {
        if FIELDS.split(' ').all(|known| known != field) {
            let cause = format!("strict decoding error: unknown field {field:?}");
            component::log::info_s(
                "options.go",
                "Using lenient decoding as strict decoding failed",
                &[("err", &cause)],
            );
        }
    }
    // kubeadm writes these unset quantities as strings.
    for format in ["json", "text"] {
        let size = file.pointer_mut(&format!("/logging/options/{format}/infoBufferSize"));
        if let Some(size) = size.filter(|size| **size == "0") {
            *size = 0.into();
        }
    }
    for warning in kube_api::ignored::setting_warnings("kube-proxy", &file) {
        component::log::warning("options.go", &warning);
    }
    Ok(file)
}

fn decode(source: &str) -> Result<Value, String> {
    let documents = go::yaml::parse_documents(source).map_err(|error| error.to_string())?;
    let file = documents.into_iter().next().unwrap_or_default();
    match (text(&file, "apiVersion"), text(&file, "kind")) {
        ("kubeproxy.config.k8s.io/v1alpha1", "KubeProxyConfiguration") => {}
        (_, "") => return Err(format!("Object 'Kind' is missing in '{source}'")),
        ("", _) => return Err(format!("Object 'apiVersion' is missing in '{source}'")),
        (version, kind) => {
            let scheme = "k8s.io/kubernetes/pkg/proxy/apis/config/scheme/scheme.go:29";
            return Err(format!(
                "no kind {kind:?} is registered for version {version:?} in scheme {scheme:?}"
            ));
        }
    }
    for &(path, go_type) in TYPES {
        let found = match (at(&file, path), go_type) {
            (Value::String(period), _) if path.ends_with("Period") => {
                go::parse_duration(period)?;
                continue;
            }
            (Value::Null, _)
            | (Value::String(_), "string" | "v1alpha1.ProxyMode")
            | (Value::Bool(_), "bool")
            | (Value::Number(_), "int32")
            | (Value::Array(_), "[]string") => continue,
            (Value::String(_), _) => "string",
            (Value::Bool(_), _) => "bool",
            (Value::Number(_), _) => "number",
            (Value::Array(_), _) => "array",
            (Value::Object(_), _) => "object",
        };
        let parent = match path.split_once('.') {
            Some(("nftables", _)) => "KubeProxyNFTables",
            Some(_) => "ClientConnection",
            None => "KubeProxy",
        };
        return Err(format!(
            "json: cannot unmarshal {found} into Go struct field {parent}Configuration.{path} of type {go_type}"
        ));
    }
    Ok(file)
}

fn is_cidr(text: &str) -> bool {
    text.parse::<ipnet::IpNet>().is_ok()
}

#[derive(Default)]
struct Errors(Vec<String>);

impl Errors {
    fn invalid(&mut self, field: &str, value: &dyn std::fmt::Debug, detail: &str) {
        self.0.push(format!(
            "KubeProxyConfiguration.{field}: Invalid value: {value:?}: {detail}"
        ));
    }

    fn check(&mut self, file: &Value) {
        for section in ["IPTables", "NFTables"] {
            if let Some(bit @ (..0 | 32..)) = int(&file[section.to_lowercase()], "masqueradeBit") {
                let field = format!("KubeProxy{section}Configuration.MasqueradeBit");
                self.invalid(&field, &bit, "must be within the range [0, 31]");
            }
        }
        let mode = text(file, "mode");
        if !matches!(mode, "" | "iptables" | "ipvs" | "nftables") {
            let detail = "must be iptables, ipvs, nftables or blank (blank means the \
                best-available proxy [currently iptables])";
            self.invalid("Mode.ProxyMode", &mode, detail);
        }
        let address = text(file, "bindAddress");
        if !address.is_empty() && address.parse::<IpAddr>().is_err() {
            let detail = "not a valid textual representation of an IP address";
            self.invalid("BindAddress", &address, detail);
        }
        for (index, range) in strings(file, "nodePortAddresses").enumerate() {
            if !is_cidr(range) && !matches!(range, "primary" | "localhost" | "all") {
                let detail =
                    "must be a valid CIDR or one of the keywords 'primary', 'localhost', 'all'";
                self.invalid(&format!("NodePortAddresses[{index}]"), &range, detail);
            }
        }
        let detection = text(file, "detectLocalMode");
        if !matches!(detection, "" | "ClusterCIDR" | "NodeCIDR") {
            let detail = "kubedrill supports only ClusterCIDR and NodeCIDR";
            self.invalid("DetectLocalMode", &detection, detail);
        }
        for (index, range) in text(file, "clusterCIDR").split_terminator(',').enumerate() {
            if !is_cidr(range) && detection != "NodeCIDR" {
                let detail =
                    "must be a valid CIDR block (e.g. 10.100.0.0/16 or fde4:8dba:82e1::/48)";
                self.invalid(
                    &format!("DetectLocalConfiguration.ClusterCIDRs[{index}]"),
                    &range,
                    detail,
                );
            }
        }
    }

    /// Parses an address to listen on. It may be empty, or lack the port.
    fn address(&mut self, field: &str, text: &str, default: SocketAddr) -> SocketAddr {
        let without_port = text.parse().map(|ip| SocketAddr::new(ip, default.port()));
        if let Ok(address) = text.parse().or(without_port) {
            return address;
        }
        match text.rsplit_once(':') {
            _ if text.is_empty() => {}
            Some((ip, port)) if ip.parse::<IpAddr>().is_ok() => {
                self.invalid(field, &port, "must be a valid port")
            }
            Some((ip, _)) => self.invalid(field, &ip, "must be a valid IP"),
            None => self.invalid(field, &text, "must be IP:port"),
        }
        default
    }
}
