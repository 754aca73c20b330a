//! Where the API server is and how to authenticate, like client-go's `rest.Config`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use kube_api::kubeconfig::{self, Overrides, ResolvedContext};
use net::Dialer;
use net::tls::{self, ClientConfig, Roots, Trust};
use serde_json::{Map, Value};

use crate::{Error, Result};

/// The settings of a [`Client`](crate::Client).
#[derive(Clone)]
pub struct Config {
    /// The server's address and the TLS settings.
    pub dialer: Dialer,
    /// Prepended to all paths. Empty, or with a leading and no trailing slash.
    pub base_path: String,
    /// Sent with every request.
    pub headers: Vec<(&'static str, String)>,
    /// Read for every request, because the kubelet rotates it. Overrides the token in `headers`.
    pub token_file: Option<PathBuf>,
    /// The limit for a request, including its body; `None` waits forever.
    pub timeout: Option<Duration>,
    /// Use one HTTP/2 connection, which suits programs with many watches. HTTP/1.1 starts
    /// faster and supports upgrades; it is always used without TLS.
    pub http2: bool,
    /// Called once for each distinct warning from the server.
    pub on_warning: Option<fn(&str)>,
}

impl Config {
    /// HTTP/1.1 without a timeout. `agent` is the User-Agent.
    pub fn new(dialer: Dialer, agent: &str) -> Self {
        Self {
            dialer,
            base_path: String::new(),
            headers: vec![("user-agent", agent.to_owned())],
            token_file: None,
            timeout: None,
            http2: false,
            on_warning: None,
        }
    }

    /// Like [`Config::new`], for a kubeconfig's context. Reads the files that it names. As in
    /// kubectl, the default server is `http://localhost:8080`.
    pub fn from_context(context: &ResolvedContext, agent: &str) -> Result<Self> {
        let server = field(&context.cluster, "server").unwrap_or("http://localhost:8080");
        let (secure, address, base_path) = parse_server(server)?;
        let mut dialer = Dialer::tcp(&address, None);
        if secure {
            dialer.tls = Some(tls_config(context)?);
            let host = address
                .rsplit_once(':')
                .map_or("", |(host, _)| host)
                .trim_matches(['[', ']']);
            let name = field(&context.cluster, "tls-server-name").unwrap_or(host);
            if !tls::is_server_name(name) {
                return fail(format!("{name:?} is not a host name or an address"));
            }
            dialer.server_name = Some(name.to_owned());
        }
        let mut config = Self::new(dialer, agent);
        config.base_path = base_path.to_owned();
        if let Some(credentials) = authorization(&context.user)? {
            config.headers.push(("authorization", credentials));
        }
        if field(&context.user, "token").is_none() {
            config.token_file = field(&context.user, "tokenFile").map(PathBuf::from);
        }
        Ok(config)
    }

    /// The settings of a long-running program, from the current context of a kubeconfig:
    /// HTTP/2, 5 seconds to connect and 30 for a request.
    pub fn from_kubeconfig(path: &Path, agent: &str) -> Result<Self> {
        Self::load(path, agent, true)
    }

    /// Like [`Config::from_kubeconfig`], without the user's credentials.
    pub fn anonymous(path: &Path, agent: &str) -> Result<Self> {
        Self::load(path, agent, false)
    }

    fn load(path: &Path, agent: &str, credentials: bool) -> Result<Self> {
        let file = path.display().to_string();
        let invalid = |reason: &dyn std::fmt::Display| Error::Config(format!("{file}: {reason}"));
        let bytes = tls::read_file(path).map_err(Error::Config)?;
        let parsed = kubeconfig::parse(&file, &String::from_utf8_lossy(&bytes));
        let mut parsed = parsed.map_err(|error| Error::Config(error.to_string()))?;
        kubeconfig::make_paths_absolute(&mut parsed, path.parent().unwrap_or(Path::new("/")));
        let mut context =
            kubeconfig::resolve_context(&parsed, &Overrides::default()).map_err(|e| invalid(&e))?;
        if field(&context.cluster, "server").is_none() {
            return Err(invalid(&"the cluster has no server"));
        }
        if !credentials {
            context.user.clear();
        }
        Self::long_running(&context, agent).map_err(|e| invalid(&e))
    }

    /// Like [`Config::from_kubeconfig`], for a Pod's service account and the `kubernetes` Service.
    /// Fails as client-go's `InClusterConfig` does outside a Pod, or without a token.
    pub fn in_cluster(agent: &str) -> Result<Self> {
        const ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
        let [Ok(host), Ok(port)] =
            ["KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT"].map(std::env::var)
        else {
            return fail(
                "unable to load in-cluster configuration, KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT must be defined",
            );
        };
        let token = format!("{ACCOUNT}/token");
        tls::read_file(Path::new(&token)).map_err(Error::Config)?;
        let mut context = ResolvedContext::default();
        let ResolvedContext { cluster, user, .. } = &mut context;
        cluster.insert("server".into(), format!("https://{host}:{port}").into());
        cluster.insert(
            "certificate-authority".into(),
            format!("{ACCOUNT}/ca.crt").into(),
        );
        user.insert("tokenFile".into(), token.into());
        Self::long_running(&context, agent)
    }

    /// Like [`Config::from_kubeconfig`], for a context that is already loaded.
    pub fn long_running(context: &ResolvedContext, agent: &str) -> Result<Self> {
        let mut config = Self::from_context(context, agent)?;
        config.http2 = true;
        config.dialer.timeout = Duration::from_secs(5);
        config.timeout = Some(Duration::from_secs(30));
        Ok(config)
    }
}

fn fail<T>(message: impl Into<String>) -> Result<T> {
    Err(Error::Config(message.into()))
}

/// A string field, unless it is empty.
fn field<'a>(entry: &'a Map<String, Value>, name: &str) -> Option<&'a str> {
    entry.get(name)?.as_str().filter(|text| !text.is_empty())
}

/// Whether the server uses TLS, its `host:port`, and its base path.
fn parse_server(server: &str) -> Result<(bool, String, &str)> {
    let (secure, rest) = match go::url::split_scheme(server) {
        (Some("https"), rest) => (true, rest),
        (Some("http"), rest) => (false, rest),
        (Some(_), _) => {
            return fail(format!(
                "unsupported scheme in server address {server:?}; use https://"
            ));
        }
        (None, _) => (server.ends_with(":443"), server),
    };
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let has_port = authority.rsplit_once(':').is_some_and(|(host, port)| {
        port.bytes().all(|b| b.is_ascii_digit()) && (!host.contains(':') || host.ends_with(']'))
    });
    let address = if has_port {
        authority.to_owned()
    } else {
        format!("{authority}:{}", if secure { 443 } else { 80 })
    };
    Ok((secure, address, path.trim_end_matches('/')))
}

fn tls_config(ResolvedContext { cluster, user, .. }: &ResolvedContext) -> Result<ClientConfig> {
    let authority = data_or_file(cluster, "certificate-authority")?;
    let trust = if cluster.get("insecure-skip-tls-verify") == Some(&Value::Bool(true)) {
        Trust::Any
    } else {
        let has_data = authority.as_ref().is_some_and(|pem| !pem.is_empty());
        let roots = authority.map_or_else(Roots::system, |pem| Roots::from_pem(&pem));
        if has_data && roots.is_empty() {
            return fail("unable to load root certificates: unable to parse bytes as PEM block");
        }
        Trust::Roots(roots)
    };
    let pem = data_or_file(user, "client-certificate")?.zip(data_or_file(user, "client-key")?);
    let identity = pem.map(|(certificate, key)| tls::key_pair(&certificate, &key));
    let identity = identity
        .transpose()
        .or_else(|error| fail(error.to_string()))?;
    Ok(tls::client(trust, identity))
}

/// The bytes of `NAME-data` (base64) or of the file `NAME`.
fn data_or_file(entry: &Map<String, Value>, name: &str) -> Result<Option<Vec<u8>>> {
    let field = |name: &str| field(entry, name);
    if let Some(data) = field(&format!("{name}-data")) {
        let data = STANDARD.decode(data.trim());
        return data
            .map(Some)
            .map_err(|e| Error::Config(format!("illegal base64 in {name}-data: {e}")));
    }
    let Some(file) = field(name) else {
        return Ok(None);
    };
    match std::fs::read(file) {
        Ok(data) => Ok(Some(data)),
        Err(e) => fail(format!(
            "unable to read {name} {file} due to open {file}: {}",
            go::errno(&e)
        )),
    }
}

fn authorization(user: &Map<String, Value>) -> Result<Option<String>> {
    let field = |name: &str| field(user, name);
    if let Some(token) = field("token") {
        return Ok(Some(format!("Bearer {token}")));
    }
    if let Some(file) = field("tokenFile") {
        let token = std::fs::read_to_string(file).map_err(|e| {
            Error::Config(format!(
                "failed to read token file {file:?}: open {file}: {}",
                go::errno(&e)
            ))
        })?;
        return Ok(Some(format!("Bearer {}", token.trim())));
    }
    if let (Some(name), Some(password)) = (field("username"), field("password")) {
        let pair = STANDARD.encode(format!("{name}:{password}"));
        return Ok(Some(format!("Basic {pair}")));
    }
    for (refused, what) in [
        ("exec", "credential plugins (users[].user.exec)"),
        ("auth-provider", "auth providers"),
    ] {
        if user.contains_key(refused) {
            return fail(format!(
                "{what} are not supported; use a client certificate or a token"
            ));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_urls_get_default_ports() {
        for (server, secure, address, path) in [
            ("https://a/", true, "a:443", ""),
            ("http://[::1]", false, "[::1]:80", ""),
            ("https://[::1]:6443/k8s/c/", true, "[::1]:6443", "/k8s/c"),
            ("a:443", true, "a:443", ""),
        ] {
            assert_eq!(
                parse_server(server).unwrap(),
                (secure, address.into(), path)
            );
        }
        assert!(parse_server("ftp://a").is_err());
    }
}
