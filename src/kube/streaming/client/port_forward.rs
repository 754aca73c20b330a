//! The client's side of port-forward, with client-go's messages.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io::{self, Write as _};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::task::Poll;

use futures_util::future::{Either, select};
use net::BoxFuture;
use tokio::net::{TcpListener, TcpStream};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Notify;

use crate::link::{Link, copy_and_shut_down, spawn};
use crate::spdy;

/// The WebSocket subprotocol.
pub const PROTOCOL: &str = "SPDY/3.1+portforward.k8s.io";

#[derive(Clone, Copy)]
struct Ports {
    /// 0 picks a free port.
    local: u16,
    remote: u16,
}

impl Ports {
    fn parse(text: &str) -> Result<Self, String> {
        let number = |side: &str, text: &str| match go::strconv::parse_uint(text.as_bytes(), 10, 16)
        {
            Ok(number) => Ok(number as u16),
            Err(error) => Err(format!("error parsing {side} port '{text}': {error}")),
        };
        let (local, remote) = match text.split(':').collect::<Vec<_>>()[..] {
            [both] => (both, both),
            ["", remote] => ("0", remote),
            [local, remote] => (local, remote),
            _ => return Err(format!("invalid port format '{text}'")),
        };
        match (number("local", local)?, number("remote", remote)?) {
            (_, 0) => Err("remote port must be > 0".to_owned()),
            (local, remote) => Ok(Self { local, remote }),
        }
    }
}

/// Local ports to forward to a Pod.
pub struct Forwarder {
    /// Each with whether it is required. Of `localhost`'s two addresses, one is enough.
    addresses: BTreeMap<IpAddr, bool>,
    ports: Vec<Ports>,
}

impl Forwarder {
    /// `hosts` are IP addresses or `localhost`; `ports` have the form `[[LOCAL]:]REMOTE`.
    pub fn new(hosts: &[&str], ports: &[String]) -> Result<Self, String> {
        let mut addresses = BTreeMap::new();
        for host in hosts {
            if *host == "localhost" {
                addresses.entry(Ipv4Addr::LOCALHOST.into()).or_insert(false);
                addresses.entry(Ipv6Addr::LOCALHOST.into()).or_insert(false);
            } else {
                addresses.insert(
                    host.parse()
                        .map_err(|_| format!("{host} is not a valid IP"))?,
                    true,
                );
            }
        }
        if addresses.is_empty() {
            return Err("you must specify at least 1 address".to_owned());
        }
        let ports = ports
            .iter()
            .map(|text| Ports::parse(text))
            .collect::<Result<_, _>>()?;
        Ok(Self { addresses, ports })
    }

    /// Forwards until SIGINT. Fails as soon as the Pod refuses a connection, as kubectl does.
    pub fn run(&self, link: Link) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async {
            let mut interrupt =
                signal(SignalKind::interrupt()).map_err(|error| error.to_string())?;
            let listeners = self.listen().await?;
            let (outgoing, failed) = (link.outgoing.clone(), Arc::new(Notify::new()));
            tokio::select! {
                _ = interrupt.recv() => return Ok(()),
                _ = serve(&listeners, spdy::Session::new(link), &failed) => {}
                () = outgoing.closed() => {}
                () = failed.notified() => {}
            }
            Err("lost connection to pod".to_owned())
        })
    }

    async fn listen(&self) -> Result<Vec<(TcpListener, Ports)>, String> {
        let mut all = Vec::new();
        for ports in &self.ports {
            match self.listen_on(*ports).await {
                Ok(listeners) => all.extend(listeners),
                Err(errors) => eprintln!(
                    "Unable to listen on port {}: Listeners failed to create with the following errors: [{}]",
                    ports.local,
                    errors.join(" ")
                ),
            }
        }
        if all.is_empty() {
            let ports: Vec<_> = self
                .ports
                .iter()
                .map(|ports| format!("{{{} {}}}", ports.local, ports.remote))
                .collect();
            return Err(format!(
                "unable to listen on any of the requested ports: [{}]",
                ports.join(" ")
            ));
        }
        Ok(all)
    }

    async fn listen_on(&self, mut ports: Ports) -> Result<Vec<(TcpListener, Ports)>, Vec<String>> {
        let (mut listeners, mut errors, mut failed) = (Vec::new(), Vec::new(), false);
        for (ip, is_required) in &self.addresses {
            let address = SocketAddr::new(*ip, ports.local);
            match TcpListener::bind(address).await {
                Ok(listener) => {
                    let address = listener.local_addr().unwrap_or(address);
                    ports.local = address.port();
                    let _ = writeln!(
                        io::stdout(),
                        "Forwarding from {address} -> {}",
                        ports.remote
                    );
                    listeners.push((listener, ports));
                }
                Err(error) => {
                    let (version, cause) = (if ip.is_ipv4() { 4 } else { 6 }, go::errno(&error));
                    errors.push(format!("unable to create listener: Error listen tcp{version} {address}: bind: {cause}"));
                    failed |= is_required;
                }
            }
        }
        if failed || listeners.is_empty() {
            Err(errors)
        } else {
            Ok(listeners)
        }
    }
}

/// Returns when a listener or the session fails.
async fn serve(
    listeners: &[(TcpListener, Ports)],
    mut session: spdy::Session,
    failed: &Arc<Notify>,
) -> Option<()> {
    for id in 0_u64.. {
        let accept = poll_fn(|cx| {
            let mut polls = listeners.iter().map(|(listener, ports)| {
                listener
                    .poll_accept(cx)
                    .map_ok(|(socket, _)| (socket, *ports))
            });
            polls.find(Poll::is_ready).unwrap_or(Poll::Pending)
        });
        let report =
            |error| go::klog::error_s("Error accepting connection", &[("err", &go::errno(&error))]);
        let (socket, ports) = accept.await.map_err(report).ok()?;
        let _ = writeln!(io::stdout(), "Handling connection for {}", ports.local);
        let (id, port) = (id.to_string(), ports.remote.to_string());
        let headers = |kind| [("streamtype", kind), ("port", &*port), ("requestid", &*id)];
        let mut errors = session.open(&headers("error")).await?;
        errors.writer.close().await;
        let data = session.open(&headers("data")).await?;
        let failed = failed.clone();
        spawn(Box::pin(async move {
            copy(socket, data).await;
            if let Some(cause) = errors.reader.recv().await {
                let text = go::klog::structured(
                    "An error occurred forwarding",
                    &[("err", &String::from_utf8_lossy(&cause))],
                );
                go::klog::error(&format!(
                    "{text} localPort={} remotePort={}",
                    ports.local, ports.remote
                ));
                failed.notify_one();
            }
        }));
    }
    None
}

async fn copy(mut socket: TcpStream, mut data: spdy::Stream) {
    let _ = socket.set_nodelay(true);
    let (mut source, mut sink) = socket.split();
    let first = select(
        data.writer.send_all(&mut source),
        copy_and_shut_down(&mut data.reader, &mut sink),
    )
    .await;
    data.writer.close().await;
    if let Either::Left(((), response)) = first {
        response.await;
    }
}
