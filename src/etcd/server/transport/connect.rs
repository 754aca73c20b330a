//! The HTTP client for peers. Like the real etcd, it speaks HTTP/1.1.

use std::{collections::HashMap, sync::Arc, time::Duration};

use http::{Request, Response, Uri};
use net::http::{Body, Incoming, Pool};
use net::tls::ClientConfig;
use net::{Address, Dialer};
use parking_lot::Mutex;

/// Connections to all peers; clones share them.
#[derive(Clone)]
pub(crate) struct HttpClient {
    tls: Option<ClientConfig>,
    dial_timeout: Duration,
    /// By scheme, host and port.
    pools: Arc<Mutex<HashMap<String, Arc<Pool>>>>,
}

impl HttpClient {
    /// `dial_timeout` limits connecting, and then the TLS handshake.
    pub(crate) fn new(tls: Option<ClientConfig>, dial_timeout: Duration) -> Self {
        Self {
            tls,
            dial_timeout,
            pools: Arc::default(),
        }
    }

    /// Sends a request to the peer that its URI names.
    pub(crate) async fn request(
        &self,
        request: Request<Body>,
    ) -> Result<Response<Incoming>, String> {
        let pool = self.pool(request.uri())?;
        pool.send(request).await.map_err(|error| error.to_string())
    }

    fn pool(&self, uri: &Uri) -> Result<Arc<Pool>, String> {
        let host = uri.host().ok_or_else(|| format!("no host in {uri}"))?;
        let secure = matches!(uri.scheme_str(), Some("https" | "unixs"));
        if secure && self.tls.is_none() {
            return Err(format!(
                "{uri} requires TLS, but no peer certificate or CA is configured"
            ));
        }
        let port = uri.port_u16().unwrap_or(if secure { 443 } else { 80 });
        let address = match (uri.scheme_str(), uri.authority()) {
            // The socket is a file named `host:port` in the working directory.
            (Some("unix" | "unixs"), Some(file)) => Address::Unix(file.to_string()),
            _ => Address::Tcp(format!("{host}:{port}")),
        };
        let dialer = Dialer {
            address,
            tls: self.tls.clone().filter(|_| secure),
            server_name: Some(host.trim_matches(['[', ']']).to_owned()),
            timeout: self.dial_timeout,
            handshake_timeout: self.dial_timeout,
            connect: None,
        };
        let mut pools = self.pools.lock();
        let pool = pools.entry(format!(
            "{}://{}",
            uri.scheme_str().unwrap_or_default(),
            dialer.address
        ));
        Ok(pool.or_insert_with(|| Arc::new(Pool::new(dialer))).clone())
    }
}
