//! Server blocks: their addresses, names and certificates.

use std::net::SocketAddr;
use std::path::Path;

use net::tls::{self, KeyPairError, ServerConfig};

use super::config::Config;
use super::syntax::{Directive, Scope};
use crate::{process, web};

pub(crate) struct Listen {
    pub address: SocketAddr,
    is_tls: bool,
    is_default: bool,
}

pub(crate) struct Host {
    /// Its position among the server blocks.
    index: usize,
    pub listens: Vec<Listen>,
    pub names: Vec<String>,
    pub tls: Option<ServerConfig>,
}

impl Config {
    pub(crate) fn add_host(&mut self, scope: &Scope<'_>, dir: &Path) -> Result<(), String> {
        let mut listens = Vec::new();
        for directive in scope.all("listen") {
            listens.push(self.listen(directive)?);
        }
        if listens.is_empty() {
            let port = if nix::unistd::geteuid().is_root() {
                80
            } else {
                8000
            };
            listens.push(Listen {
                address: ([0; 4], port).into(),
                is_tls: false,
                is_default: false,
            });
        }
        let tls = scope
            .all("ssl_certificate")
            .first()
            .map(|directive| load_tls(directive, scope, dir))
            .transpose()?;
        self.hosts.push(Host {
            index: self.hosts.len(),
            listens,
            names: scope.values("server_name"),
            tls,
        });
        Ok(())
    }

    fn listen(&mut self, directive: &Directive) -> Result<Listen, String> {
        let text = directive.arg(0);
        let Some(address) = process::listen_address(text).filter(|address| address.port() != 0)
        else {
            let is_port = text.contains(':') || text.parse::<u64>().is_ok();
            let why = if is_port {
                "invalid port"
            } else {
                "host not found"
            };
            return Err(match text.starts_with("unix:") {
                true => directive.unsupported("a Unix socket"),
                false => {
                    directive.error(&format!("{why} in \"{text}\" of the \"listen\" directive"))
                }
            });
        };
        for parameter in &directive.args[1..] {
            match parameter.split('=').next().unwrap_or_default() {
                "ssl" | "default_server" | "default" | "backlog" | "reuseport" | "deferred"
                | "ipv6only" => {}
                "http2" => self.ignore(directive, parameter),
                "quic" | "proxy_protocol" => return Err(directive.unsupported(parameter)),
                _ => return Err(directive.error(&format!("invalid parameter \"{parameter}\""))),
            }
        }
        let is_default = directive.has("default_server") || directive.has("default");
        if is_default
            && self
                .listening_on(address)
                .iter()
                .any(|(_, listen)| listen.is_default)
        {
            return Err(directive.error(&format!("a duplicate default server for {address}")));
        }
        Ok(Listen {
            address,
            is_tls: directive.has("ssl"),
            is_default,
        })
    }

    pub(crate) fn check_certificates(&self) -> Result<(), String> {
        for address in self
            .addresses()
            .into_iter()
            .filter(|address| self.is_tls(*address))
        {
            if let Some(host) = self.host(address, "").filter(|host| host.tls.is_none()) {
                let message =
                    "no \"ssl_certificate\" is defined for the \"listen ... ssl\" directive";
                return Err(self.scope(host).block().error(message));
            }
        }
        Ok(())
    }

    pub(crate) fn addresses(&self) -> Vec<SocketAddr> {
        self.hosts
            .iter()
            .flat_map(|host| &host.listens)
            .map(|listen| listen.address)
            .collect()
    }

    pub(crate) fn scope(&self, host: &Host) -> Scope<'_> {
        let http = self.main.all("http")[0];
        self.top().with(http).with(http.all("server")[host.index])
    }

    fn listening_on(&self, address: SocketAddr) -> Vec<(&Host, &Listen)> {
        let on = |listen: &&Listen| listen.address == address;
        self.hosts
            .iter()
            .filter_map(|host| Some((host, host.listens.iter().find(on)?)))
            .collect()
    }

    /// The servers on this exact address, or else those on the wildcard address.
    fn candidates(&self, mut local: SocketAddr) -> Vec<(&Host, &Listen)> {
        if self.listening_on(local).is_empty() {
            local.set_ip(if local.is_ipv4() {
                [0; 4].into()
            } else {
                [0_u16; 8].into()
            });
        }
        self.listening_on(local)
    }

    pub(crate) fn is_tls(&self, local: SocketAddr) -> bool {
        self.candidates(local)
            .iter()
            .any(|(_, listen)| listen.is_tls)
    }

    /// The server for a name; `None` if a reload has removed the address.
    pub(crate) fn host(&self, local: SocketAddr, name: &str) -> Option<&Host> {
        let best = self
            .candidates(local)
            .into_iter()
            .rev()
            .max_by_key(|(host, listen)| {
                let rank = host
                    .names
                    .iter()
                    .filter_map(|pattern| self.rank(pattern, name))
                    .max();
                rank.unwrap_or((0, listen.is_default.into()))
            });
        Some(best?.0)
    }

    /// Exact names win, then the longest leading wildcard, the longest trailing one, and regexes.
    fn rank(&self, pattern: &str, name: &str) -> Option<(u8, usize)> {
        if let Some(regex) = pattern.strip_prefix('~') {
            return self.regexes[regex].is_match(name).then_some((1, 0));
        }
        let pattern = pattern.to_lowercase();
        let (class, matches) = match pattern.as_bytes() {
            [b'*', ..] => (3, name.ends_with(&pattern[1..])),
            [b'.', ..] => (3, format!(".{name}").ends_with(&pattern)),
            [.., b'*'] => (2, name.starts_with(pattern.trim_end_matches('*'))),
            _ => (4, name == pattern),
        };
        matches.then_some((class, pattern.len()))
    }
}

/// The errors leave out OpenSSL's details.
fn load_tls(directive: &Directive, scope: &Scope<'_>, dir: &Path) -> Result<ServerConfig, String> {
    let no_key = || {
        format!(
            "no \"ssl_certificate_key\" is defined for certificate \"{}\"",
            directive.arg(0)
        )
    };
    let (certificate, key) = (
        dir.join(directive.arg(0)),
        dir.join(scope.value("ssl_certificate_key").ok_or_else(no_key)?),
    );
    let read = |what: &str, path: &Path| {
        std::fs::read(path).map_err(|error| {
            format!(
                "cannot load {what} {path:?}: BIO_new_file() failed (SSL: {})",
                process::strerror(&error)
            )
        })
    };
    let identity = tls::key_pair(&read("certificate", &certificate)?, &read("certificate key", &key)?).map_err(|error| match error {
        KeyPairError::Certificate(_) => format!("cannot load certificate {certificate:?}: PEM_read_bio_X509_AUX() failed (SSL: no start line)"),
        KeyPairError::Mismatch => format!("SSL_CTX_use_PrivateKey({key:?}) failed (SSL: key values mismatch)"),
        _ => format!("cannot load certificate key {key:?}: PEM_read_bio_PrivateKey() failed (SSL: unsupported)"),
    })?;
    let mut protocols = scope.values("ssl_protocols");
    if protocols.is_empty() {
        protocols = vec!["TLSv1.2".into(), "TLSv1.3".into()];
    }
    web::tls_config(identity, &protocols)
        .ok_or_else(|| scope.all("ssl_protocols")[0].unsupported("TLS before 1.2"))
}
