//! The keys of a `connect` check, and their validation.

use kube_api::selector::LabelSelector;
use lab_format::{Cluster, Table, defaults};
use schemars::JsonSchema;
use serde::Deserialize;

const RULE: &str = "lab::connect";

/// Sends traffic from a node or a Pod, and checks what comes back. By default the client is the
/// check's node, and resolves names with its own `/etc/hosts` and `/etc/resolv.conf`.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct ConnectProbe {
    /// `http://HOST/PATH`, `https://HOST/PATH`, `tcp://HOST:PORT` or `udp://HOST:PORT`.
    /// `dns://NAME` only looks up the name, and ignores `/etc/hosts`.
    pub connect: String,
    /// Patterns of `HOST/PATH`, or of names for `dns://`, such as `shop.example/*`. The check must also
    /// hold for whatever matches among [those that the cluster mentions](lab-format.md#traffic).
    #[serde(default)]
    pub also: Vec<String>,
    /// Patterns to leave out of `also`.
    #[serde(default)]
    pub except: Vec<String>,
    /// What must happen.
    #[serde(default)]
    pub expect: Expect,
    /// The namespace of the Pods and the Service.
    #[serde(default = "defaults::namespace")]
    pub namespace: String,
    /// Connects to every Pod that this label selector matches; there must be at least one. The
    /// URL's host is then used only for the `Host` header and for TLS.
    #[serde(default)]
    pub to_pods: String,
    /// Connects to the Service with this name instead of the URL's host. The URL's port must be one
    /// of the Service's.
    #[serde(default)]
    pub to_service: String,
    /// Which address of `to_service` to use.
    #[serde(default)]
    pub via: Via,
    /// Connects from every Pod that this label selector matches; there must be at least one.
    #[serde(default)]
    pub from_pods: String,
    /// Connects as a new Pod on the check's node would with these labels, such as
    /// `app=web,tier=front`. No Pod is created in the API.
    #[serde(default)]
    pub from_labels: String,
    /// The namespace of `from_pods` or `from_labels`. Defaults to `namespace`.
    #[serde(default)]
    pub from_namespace: String,
    /// Connects from the nodes' router, which is outside the cluster and resolves no names.
    #[serde(default)]
    pub from_outside: bool,
    /// HTTP request headers, such as `Accept: text/plain`.
    #[serde(default)]
    pub headers: Vec<String>,
    /// The text to send over TCP or UDP.
    #[serde(default)]
    pub send: String,
    /// The only TLS version to offer. By default, both are offered.
    #[serde(default)]
    pub tls: Option<TlsVersion>,
    /// The path on the check's node of the certificate that the server must present. By default,
    /// any certificate is accepted.
    #[serde(default)]
    pub server_certificate: String,
    /// The required HTTP status. Redirects aren't followed.
    #[serde(default = "defaults::number::<200>")]
    #[schemars(range(min = 200, max = 599))]
    pub status: u32,
    /// The required `Location` header.
    #[serde(default)]
    pub location: String,
    /// Strings that the response's body must contain. For `dns://`, addresses that the name must
    /// have.
    #[serde(default)]
    pub contains: Vec<String>,
    /// How many times in a row it must work. Raise it to catch one bad endpoint of a Service.
    #[serde(default = "defaults::number::<1>")]
    #[schemars(range(min = 1, max = 100))]
    pub repeat: u32,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Expect {
    /// The server answers. This is the default.
    #[default]
    Answers,
    /// The connection is refused.
    Refused,
    /// The client gets no answer although a node does, as with a NetworkPolicy.
    Dropped,
    /// The server rejects the TLS handshake.
    TlsRejected,
    /// The name server says that the name has no address.
    UnknownName,
}

#[derive(Debug, Clone, Copy, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Via {
    /// Its cluster IP. This is the default.
    #[default]
    ClusterIp,
    /// Its node port, on every node.
    NodePort,
    /// Its external address.
    LoadBalancer,
}

#[derive(Debug, Clone, Copy, Deserialize, JsonSchema)]
pub(crate) enum TlsVersion {
    #[serde(rename = "1.2")]
    V12,
    #[serde(rename = "1.3")]
    V13,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Scheme {
    Http,
    Https,
    Tcp,
    Udp,
    Dns,
}

pub(crate) struct Url {
    pub text: String,
    pub scheme: Scheme,
    pub host: String,
    pub port: u16,
    pub uri: http::Uri,
}

impl Url {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let uri: http::Uri = text.parse().ok()?;
        let (scheme, default_port) = match uri.scheme_str()? {
            "http" => (Scheme::Http, Some(80)),
            "https" => (Scheme::Https, Some(443)),
            "tcp" => (Scheme::Tcp, None),
            "udp" => (Scheme::Udp, None),
            "dns" => (Scheme::Dns, Some(53)),
            _ => return None,
        };
        let host = uri.host().filter(|host| !host.is_empty())?.to_owned();
        let port = if *uri.authority()? == host {
            default_port?
        } else {
            uri.port_u16()?
        };
        Some(Self {
            text: text.into(),
            scheme,
            host,
            port,
            uri,
        })
    }
}

impl ConnectProbe {
    pub(crate) fn source_namespace(&self) -> &str {
        match self.from_namespace.as_str() {
            "" => &self.namespace,
            other => other,
        }
    }
}

pub(crate) fn validate(probe: &ConnectProbe, table: &Table<'_>, cluster: Cluster) {
    for group in [
        &["from_pods", "from_labels", "from_outside"][..],
        &["to_pods", "to_service"],
    ] {
        let given: Vec<_> = group.iter().filter(|key| table.has(key)).collect();
        if let [first, second, ..] = given[..] {
            table.error(
                second,
                RULE,
                &format!("`{second}` conflicts with `{first}`"),
                "expected only one of them",
            );
        }
    }
    for (key, value) in [
        ("to_pods", &probe.to_pods),
        ("to_service", &probe.to_service),
        ("from_pods", &probe.from_pods),
        ("from_labels", &probe.from_labels),
    ] {
        if !table.has(key) {
            continue;
        }
        cluster.require_kubernetes(table, key);
        let is_label = |label: &str| label.matches('=').count() == 1 && !label.contains('!');
        let (is_valid, label) = match key {
            "to_service" => (!value.contains(['=', '/']), "expected a Service's name"),
            "from_labels" => (
                value.split(',').all(is_label),
                "expected labels, as in app=web",
            ),
            _ => (true, "expected a label selector, as in app=web"),
        };
        if !is_valid || value.is_empty() || LabelSelector::parse(value).is_err() {
            table.error(
                key,
                RULE,
                &format!("`{value}` is not valid for `{key}`"),
                label,
            );
        }
    }
    if table.has("also") {
        cluster.require_kubernetes(table, "also");
    }
    for header in probe.headers.iter().filter(|header| !header.contains(':')) {
        table.error(
            "headers",
            RULE,
            &format!("`{header}` is not a header"),
            "expected `Name: value`",
        );
    }
    if table.has("server_certificate") {
        table.require_absolute("server_certificate", &probe.server_certificate);
    }
    match Url::parse(&probe.connect) {
        Some(url) => reject_ineffective_keys(probe, url.scheme, table),
        None => {
            let label = "expected http://HOST, https://HOST, tcp://HOST:PORT, udp://HOST:PORT or dns://NAME";
            table.error(
                "connect",
                RULE,
                &format!("`{}` is not a supported URL", probe.connect),
                label,
            );
        }
    }
}

/// A key that is silently ignored would make a check weaker than it looks.
fn reject_ineffective_keys(probe: &ConnectProbe, scheme: Scheme, table: &Table<'_>) {
    let is_http = matches!(scheme, Scheme::Http | Scheme::Https);
    let has_source_pod = table.has("from_pods") || table.has("from_labels");
    let can_happen = match probe.expect {
        Expect::Answers => true,
        Expect::Refused | Expect::Dropped => scheme != Scheme::Dns,
        Expect::TlsRejected => scheme == Scheme::Https,
        Expect::UnknownName => scheme == Scheme::Dns,
    };
    for (keys, applies, requirement) in [
        (
            "headers status location",
            is_http,
            "an http:// or https:// URL",
        ),
        (
            "tls server_certificate",
            scheme == Scheme::Https,
            "an https:// URL",
        ),
        (
            "send",
            matches!(scheme, Scheme::Tcp | Scheme::Udp),
            "a tcp:// or udp:// URL",
        ),
        (
            "to_pods to_service from_outside",
            scheme != Scheme::Dns,
            "another kind of URL",
        ),
        ("expect", can_happen, "another kind of URL"),
        (
            "status location contains server_certificate",
            probe.expect == Expect::Answers,
            "`expect = \"answers\"`",
        ),
        (
            "also",
            is_http || scheme == Scheme::Dns,
            "another kind of URL",
        ),
        ("except", table.has("also"), "`also`"),
        ("via", table.has("to_service"), "`to_service`"),
        (
            "from_namespace",
            has_source_pod,
            "`from_pods` or `from_labels`",
        ),
    ] {
        for key in keys.split(' ').filter(|key| !applies && table.has(key)) {
            table.error(
                key,
                RULE,
                &format!("`{key}` doesn't apply to this check"),
                &format!("expected {requirement}"),
            );
        }
    }
}
