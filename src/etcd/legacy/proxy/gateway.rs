//! `etcd gateway start`: forwards each connection to one member, without looking at its bytes.

use std::{
    net::{SocketAddr, ToSocketAddrs as _},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use etcd_server::{
    http::serve::{SocketOptions, accept, bind},
    info, warn,
};
use go::pflag::FlagSet;
use go::url::{split_host_port, split_scheme};
use net::{Dialer, Stream, dns::Record};

use super::{discovery, flags};

struct Member {
    record: Record,
    address: String,
    active: AtomicBool,
}

struct Gateway {
    members: Vec<Member>,
    turn: AtomicUsize,
    retry_delay: Duration,
}

pub(crate) async fn run(flags: &FlagSet) -> Result<(), String> {
    let found = discovery::endpoints(flags, flags.text("trusted-ca-file")).await?;
    let records = match validate(flags, found.into_iter().map(|(_, record)| record).collect()) {
        Ok(records) => records,
        // etcd prints these on standard output.
        Err(error) => {
            println!("{error}");
            return Ok(());
        }
    };
    let listener = bind(&flags::listen_url(flags), SocketOptions::default())
        .await
        .map_err(|error| error.to_string())?;
    let retry_delay = flags::duration(flags, "retry-delay").unwrap_or(Duration::from_secs(300));
    let gateway = Arc::new(Gateway::new(records, retry_delay));
    etcd_server::notify_ready();
    info!("tcpproxy/userspace.go:87", "ready to proxy client requests",
        "endpoints" => Vec::from_iter(gateway.members.iter().map(|member| &member.address)));
    loop {
        match accept(&listener).await {
            Ok((client, _)) => drop(tokio::spawn(Arc::clone(&gateway).forward(client))),
            // Usually the process is out of file descriptors until a connection closes.
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}

/// Falls back to `--endpoints`, and makes sure that the gateway won't connect to itself.
fn validate(flags: &FlagSet, mut records: Vec<Record>) -> Result<Vec<Record>, String> {
    if records.is_empty() {
        for endpoint in flags.list("endpoints") {
            let address = match split_scheme(endpoint.as_str()) {
                (Some(_), rest) => rest.trim_end_matches('/'),
                (None, address) => address,
            };
            let (host, port) =
                split(address).ok_or_else(|| format!("error parsing endpoint {address:?}"))?;
            records.push(Record {
                priority: 0,
                weight: 0,
                host: host.into(),
                port,
            });
        }
    }
    let resolve = |side: &str, host: &str, port: u16| match (host, port).to_socket_addrs() {
        Ok(found) => Ok(Vec::<SocketAddr>::from_iter(found)),
        Err(_) => Err(format!("failed to resolve {side} host: {host}")),
    };
    let listen = flags.text("listen-addr");
    let (host, port) =
        split(listen).ok_or_else(|| format!("failed to validate listen address: {listen}"))?;
    let own = resolve("listen", host, port)?;
    for Record { host, port, .. } in &records {
        if let Some(same) = resolve("endpoint", host, *port)?
            .iter()
            .find(|address| own.contains(address))
        {
            return Err(format!(
                "SRV or endpoint ({host}:{port}->{same}) should not resolve to the gateway listen addr ({listen})"
            ));
        }
    }
    if records.is_empty() {
        return Err("no endpoints found".into());
    }
    Ok(records)
}

fn split(address: &str) -> Option<(&str, u16)> {
    let (host, port) = split_host_port(address)?;
    Some((host.trim_matches(['[', ']']), port.parse().ok()?))
}

impl Gateway {
    fn new(records: Vec<Record>, retry_delay: Duration) -> Self {
        let members = records.into_iter().map(|record| Member {
            address: if record.host.contains(':') {
                format!("[{}]:{}", record.host, record.port)
            } else {
                format!("{}:{}", record.host, record.port)
            },
            record,
            active: true.into(),
        });
        Self {
            members: members.collect(),
            turn: 0.into(),
            retry_delay,
        }
    }

    /// Takes turns, in proportion to their weights, among the active members of the best priority.
    fn pick(&self) -> Option<usize> {
        let all = self.members.iter().enumerate();
        let mut active = Vec::from_iter(all.filter(|(_, member)| member.active.load(Relaxed)));
        let best = active
            .iter()
            .map(|(_, member)| member.record.priority)
            .min()?;
        active.retain(|(_, member)| member.record.priority == best);
        let turns = active
            .iter()
            .flat_map(|(at, member)| std::iter::repeat_n(*at, member.record.weight.max(1).into()));
        turns
            .clone()
            .nth(self.turn.fetch_add(1, Relaxed) % turns.count())
    }

    async fn forward(self: Arc<Self>, mut client: Stream) {
        while let Some(at) = self.pick() {
            let member = &self.members[at];
            match Dialer::tcp(&member.address, None).dial().await {
                Ok(mut server) => {
                    // Both sides see an error as a closed connection.
                    let _ = tokio::io::copy_bidirectional(&mut client, &mut server).await;
                    return;
                }
                Err(error) if member.active.swap(false, Relaxed) => {
                    warn!("tcpproxy/userspace.go:178", "deactivated endpoint",
                        "address" => member.address, "interval" => go::duration(self.retry_delay),
                        "error" => error.to_string());
                    tokio::spawn(Arc::clone(&self).reactivate(at));
                }
                Err(_) => {}
            }
        }
    }

    async fn reactivate(self: Arc<Self>, at: usize) {
        let member = &self.members[at];
        loop {
            tokio::time::sleep(self.retry_delay).await;
            let Err(error) = Dialer::tcp(&member.address, None).dial().await else {
                break;
            };
            warn!("tcpproxy/userspace.go:210",
                "failed to activate endpoint (stay inactive for another interval)",
                "address" => member.address, "interval" => go::duration(self.retry_delay),
                "error" => error.to_string());
        }
        member.active.store(true, Relaxed);
        info!("tcpproxy/userspace.go:214", "activated", "address" => member.address);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn picks_by_priority_and_weight() {
        let records = [(1, 3), (1, 1), (2, 9)].map(|(priority, weight)| Record {
            priority,
            weight,
            host: "a".into(),
            port: 1,
        });
        let gateway = Gateway::new(records.into(), Duration::ZERO);
        assert_eq!([(); 5].map(|()| gateway.pick().unwrap()), [0, 0, 0, 1, 0]);
        for (failed, next) in [(0, Some(1)), (1, Some(2)), (2, None)] {
            gateway.members[failed].active.store(false, Relaxed);
            assert_eq!(gateway.pick(), next);
        }
    }
}
