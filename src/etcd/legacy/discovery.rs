//! The v2 discovery protocol (`api/v2discovery`). Each member creates a key in a directory, and
//! the first `_config/size` of them form the cluster.

use std::{collections::BTreeSet, time::Duration};

use etcd_server::{
    info,
    server::{Config, parse_cluster},
    warn,
};
use http::{Method, Request, Uri, header};
use net::{
    Dialer,
    http::{Body, Pool},
    tls::{Roots, Trust},
};
use serde_json::Value;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const RESPONSE_LIMIT_BYTES: usize = 4 << 20;

/// Why a member could not find its cluster through a discovery service.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// This member's ID is already registered.
    #[error("discovery: found duplicate id")]
    DuplicateId,
    /// Two registered members have the same name.
    #[error("discovery: found duplicate name")]
    DuplicateName,
    /// Other members have taken all places.
    #[error("discovery: cluster is full")]
    Full,
    /// Worth another try.
    #[error("client: etcd cluster is unavailable or misconfigured; error #0: {0}\n")]
    Unavailable(String),
    /// Any other failure, with its whole message.
    #[error("{0}")]
    Other(String),
}

struct Service {
    pool: Pool,
    /// The URL without its path.
    origin: String,
    directory: String,
    /// This member's ID in hexadecimal, which is the name of its key.
    id: String,
    retries: u32,
}

/// The contents of the directory.
struct Listing {
    size: usize,
    /// The ID and `NAME=URL,…` of the first `size` members, in the order of registration.
    members: Vec<(String, String)>,
    index: u64,
}

/// Registers this member, and waits for the others however long that takes.
pub async fn join(config: &Config, url: &str, proxy: &str) -> Result<Vec<(String, String)>, Error> {
    let mut service = Service::new(url, proxy, mvcc::member_id(&config.peer_urls, url, None))?;
    // Leave no key in the directory of a full cluster.
    service.list().await?;
    let own = Vec::from_iter(
        config
            .peer_urls
            .iter()
            .map(|url| format!("{}={url}", config.name)),
    );
    let form: String = own
        .join(",")
        .bytes()
        .map(|byte| format!("%{byte:02X}"))
        .collect();
    let key = format!("/{}?prevExist=false", service.id);
    service
        .request(Method::PUT, &key, format!("value={form}"))
        .await?;
    let entries = service.wait_for_all().await?;
    let cluster = parse_cluster(&entries.join(","))
        .map_err(|_| Error::Other("discovery: invalid URL".into()))?;
    if BTreeSet::from_iter(cluster.iter().map(|(name, _)| name)).len() != entries.len() {
        return Err(Error::DuplicateName);
    }
    Ok(cluster)
}

/// Logs etcd's advice for a failure, and returns the final error message.
pub fn explain(config: &Config, error: &Error, fall_back: bool) -> String {
    const NEW_TOKEN: &str =
        "do not reuse discovery token; generate a new one to bootstrap a cluster";
    let text = format!("failed to join discovery cluster ({error})");
    match error {
        Error::Full if fall_back => {
            return format!(
                "{text}; --discovery-fallback=proxy is not supported by this server: the v2 proxy is not implemented"
            );
        }
        Error::DuplicateId => {
            warn!("etcdmain/etcd.go:158", "member has been registered with discovery service",
                "name" => config.name, "discovery-token" => config.token, "error" => error.to_string());
            warn!("etcdmain/etcd.go:164", "but could not find valid cluster configuration",
                "data-dir" => config.data_dir.display().to_string());
            warn!(
                "etcdmain/etcd.go:168",
                "check data dir if previous bootstrap succeeded"
            );
            warn!(
                "etcdmain/etcd.go:169",
                "or use a new discovery token if previous bootstrap failed"
            );
        }
        Error::DuplicateName => {
            warn!("etcdmain/etcd.go:172", "member with duplicated name has already been registered",
                "discovery-token" => config.token, "error" => error.to_string());
            warn!(
                "etcdmain/etcd.go:177",
                "cURL the discovery token URL for details"
            );
            warn!("etcdmain/etcd.go:178", NEW_TOKEN);
        }
        _ => {
            warn!("etcdmain/etcd.go:181", "failed to bootstrap; discovery token was already used",
                "discovery-token" => config.token, "error" => text);
            warn!("etcdmain/etcd.go:186", NEW_TOKEN);
        }
    }
    text
}

/// The dialer for a URL, and its path. The default scheme is `http`.
fn locate(url: &str) -> Result<(Dialer, String), Error> {
    let invalid = || Error::Other(format!("discovery: invalid URL {url:?}"));
    let uri: Uri = url.parse().map_err(|_| invalid())?;
    let secure = uri.scheme_str() == Some("https");
    let port = uri.port_u16().unwrap_or(if secure { 443 } else { 80 });
    let address = format!("{}:{port}", uri.host().ok_or_else(invalid)?);
    let tls = secure.then(|| net::tls::client(Trust::Roots(Roots::system()), None));
    Ok((
        Dialer::tcp(&address, tls),
        uri.path().trim_end_matches('/').to_owned(),
    ))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl Service {
    fn new(url: &str, proxy: &str, id: u64) -> Result<Self, Error> {
        let (dialer, directory) = locate(url)?;
        let origin = url
            .trim_end_matches('/')
            .trim_end_matches(&directory)
            .to_owned();
        let mut pool = Pool::new(dialer);
        if !proxy.is_empty() {
            let (proxy, _) = locate(proxy)?;
            info!("v2discovery/discovery.go:116", "running proxy with discovery",
                "proxy-url" => format!("{}://{}", proxy.scheme(), proxy.address));
            pool = pool.with_proxy(proxy);
        }
        Ok(Self {
            pool,
            origin,
            directory,
            id: format!("{id:x}"),
            retries: 0,
        })
    }

    /// Returns the response's node and the store's index. `path` is relative to the directory.
    async fn request(
        &self,
        method: Method,
        path: &str,
        form: String,
    ) -> Result<(Value, u64), Error> {
        let request = Request::builder()
            .method(method)
            .uri(format!("{}{}{path}", self.origin, self.directory))
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(Body::from(form))
            .map_err(|error| Error::Other(error.to_string()))?;
        let exchange = async {
            let (head, body) = self.pool.send(request).await?.into_parts();
            net::Result::Ok((head, net::http::read(body, RESPONSE_LIMIT_BYTES).await?))
        };
        let (head, body) = tokio::time::timeout(REQUEST_TIMEOUT, exchange)
            .await
            .map_err(|_| Error::Unavailable("context deadline exceeded".into()))?
            .map_err(|error| Error::Unavailable(error.to_string()))?;
        if head.status.is_server_error() {
            return Err(Error::Unavailable(head.status.to_string()));
        }
        let json: Value = serde_json::from_slice(&body)
            .map_err(|_| Error::Other("discovery: bad discovery endpoint".into()))?;
        let index = head
            .headers
            .get("X-Etcd-Index")
            .and_then(|index| index.to_str().ok()?.parse().ok());
        match json["errorCode"].as_u64() {
            None => Ok((json["node"].clone(), index.unwrap_or(0))),
            Some(105) => Err(Error::DuplicateId),
            Some(code) => Err(Error::Other(format!(
                "{code}: {} ({}) [{}]",
                text(&json["message"]),
                text(&json["cause"]),
                json["index"]
            ))),
        }
    }

    async fn get(&mut self, path: &str) -> Result<(Value, u64), Error> {
        loop {
            let error = match self.request(Method::GET, path, String::new()).await {
                Err(error @ Error::Unavailable(_)) => error,
                other => return other,
            };
            self.retries = (self.retries + 1).min(8);
            let backoff = Duration::from_secs(1 << self.retries);
            warn!("v2discovery/discovery.go:234", "failed to get from discovery server",
                "discovery-url" => self.origin, "path" => format!("{}{path}", self.directory),
                "error" => error.to_string());
            info!("v2discovery/discovery.go:297", "retry connecting to discovery service",
                "url" => self.origin, "reason" => "cluster status check",
                "backoff" => go::duration(backoff));
            tokio::time::sleep(backoff).await;
        }
    }

    async fn list(&mut self) -> Result<Listing, Error> {
        let (size, _) = self.get("/_config/size").await?;
        let size = text(&size["value"])
            .parse()
            .map_err(|_| Error::Other("discovery: size key is bad".into()))?;
        let (directory, index) = self.get("").await?;
        let mut nodes = Vec::from_iter(directory["nodes"].as_array().into_iter().flatten());
        nodes.sort_by_key(|node| node["createdIndex"].as_u64());
        let members = nodes.iter().filter_map(|node| {
            let id = text(&node["key"]).rsplit('/').next()?;
            (id != "_config").then(|| (id.to_owned(), text(&node["value"]).to_owned()))
        });
        let members = Vec::from_iter(members.take(size));
        if members.len() == size && !members.iter().any(|(id, _)| *id == self.id) {
            return Err(Error::Full);
        }
        Ok(Listing {
            size,
            members,
            index,
        })
    }

    async fn wait_for_all(&mut self) -> Result<Vec<String>, Error> {
        let mut known = 0;
        loop {
            let Listing {
                size,
                members,
                index,
            } = self.list().await?;
            for (id, _) in members.iter().skip(known) {
                if *id == self.id {
                    info!("v2discovery/discovery.go:336", "found self from discovery server",
                        "discovery-url" => self.origin, "self" => id);
                } else {
                    info!("v2discovery/discovery.go:342", "found peer from discovery server",
                        "discovery-url" => self.origin, "peer" => id);
                }
            }
            if members.len() == size {
                info!("v2discovery/discovery.go:378", "found all needed peers from discovery server",
                    "discovery-url" => self.origin, "found-peers" => size);
                return Ok(members.into_iter().map(|(_, entry)| entry).collect());
            }
            if std::mem::replace(&mut known, members.len()) != known {
                info!("v2discovery/discovery.go:352", "found peers from discovery server; waiting for more",
                    "discovery-url" => self.origin, "found-peers" => known, "needed-peers" => size - known);
            }
            let watch = format!(
                "?wait=true&recursive=true&waitIndex={}",
                index.saturating_add(1)
            );
            // However the watch ends, the next listing shows what has changed.
            if self
                .request(Method::GET, &watch, String::new())
                .await
                .is_err()
            {
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
        }
    }
}
