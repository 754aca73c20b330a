//! The listening sockets. Open connections use a new table from their next request on.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use net::Stream;
use net::http::{Handler, Server};
use net::tls::{self, ClientAuth, KeyPair, Policy, ServerConfig};
use parking_lot::Mutex;
use rustls::server::{ClientHello, ResolvesServerCert};
use tokio::net::TcpListener;
use tokio::task::{JoinHandle, JoinSet};

use crate::proxy::{self, Peer};
use crate::table::{Port, Table};

/// The current configuration of a socket.
struct SharedConfig(Mutex<Arc<Port>>);

impl SharedConfig {
    fn get(&self) -> Arc<Port> {
        self.0.lock().clone()
    }
}

impl fmt::Debug for SharedConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "port {}", self.get().number)
    }
}

impl ResolvesServerCert for SharedConfig {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<KeyPair> {
        let (port, name) = (self.get(), hello.server_name().unwrap_or_default());
        let certificate = port.certificate(name).cloned();
        if certificate.is_none() {
            component::log::warning(
                "server.go",
                &format!(
                    "No listener on port {} matches the TLS server name {name:?}",
                    port.number
                ),
            );
        }
        certificate
    }
}

#[derive(Default)]
pub(crate) struct Sockets(BTreeMap<u16, (Arc<SharedConfig>, JoinHandle<()>)>);

impl Sockets {
    /// Serves exactly this table. A port that is gone, or changes its owner or protocol, closes
    /// its connections.
    ///
    /// # Errors
    /// A port is taken.
    pub(crate) async fn serve(&mut self, mut table: Table) -> Result<(), String> {
        for (number, (current, task)) in std::mem::take(&mut self.0) {
            let old = current.get();
            let is_same = |new: &Port| new.owner == old.owner && new.is_tls == old.is_tls;
            if table.get(&number).is_some_and(is_same)
                && let Some(port) = table.remove(&number)
            {
                *current.0.lock() = Arc::new(port);
                self.0.insert(number, (current, task));
            } else {
                task.abort();
                // The port is free only once the task has ended.
                let _ = task.await;
            }
        }
        for (number, port) in table {
            let current = Arc::new(SharedConfig(Mutex::new(Arc::new(port))));
            let tls = current
                .get()
                .is_tls
                .then(|| Policy::default().server(current.clone(), ClientAuth::None));
            let tls = tls.transpose().map_err(|error| error.to_string())?;
            let task = tokio::spawn(accept(bind(number).await?, tls, current.clone()));
            self.0.insert(number, (current, task));
        }
        Ok(())
    }
}

/// Listens on all of the Pod's addresses.
pub(crate) async fn bind(port: u16) -> Result<TcpListener, String> {
    let bound = TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)).await;
    bound.map_err(|error| format!("listen tcp :{port}: bind: {}", go::errno(&error)))
}

async fn accept(listener: TcpListener, tls: Option<ServerConfig>, current: Arc<SharedConfig>) {
    let mut connections = JoinSet::new();
    loop {
        let Ok((stream, peer)) = listener.accept().await else {
            // Usually the process is out of file descriptors until a connection closes.
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        // A failure here only costs latency.
        let _ = stream.set_nodelay(true);
        while connections.try_join_next().is_some() {}
        connections.spawn(connection(
            Box::new(stream),
            peer.ip(),
            tls.clone(),
            current.clone(),
        ));
    }
}

async fn connection(
    mut stream: Stream,
    address: IpAddr,
    tls: Option<ServerConfig>,
    current: Arc<SharedConfig>,
) {
    let mut server_name = String::new();
    if let Some(config) = tls {
        match tls::accept(config, stream).await {
            Ok(accepted) => {
                (stream, server_name) = (accepted.stream, accepted.server_name.unwrap_or_default())
            }
            Err(error) => {
                return component::log::info(
                    "server.go",
                    &format!("TLS handshake error from {address}: {error}"),
                );
            }
        }
    }
    let peer = Arc::new(Peer {
        address,
        server_name,
    });
    let handler: Handler = Arc::new(move |request| {
        let (port, peer) = (current.get(), peer.clone());
        Box::pin(async move { proxy::handle(&port, &peer, request).await })
    });
    Server::default().serve(stream, handler).await;
}
