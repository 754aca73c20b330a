//! Endpoint discovery through DNS SRV records (`--discovery-srv`), queried as Go's resolver does.

use net::dns::{Record, Resolver};

use super::block_on;
use crate::exit::Exit;
use crate::flags::FlagSet;
use go::quote;

/// The service whose records name the endpoints for clients (`client/pkg/srv`).
const SERVICE: &str = "etcd-client";

/// The discovered endpoints; empty without `--discovery-srv`.
pub(crate) fn endpoints(flags: &FlagSet) -> Result<Vec<String>, Exit> {
    find_endpoints(
        flags.text("discovery-srv"),
        flags.text("discovery-srv-name"),
        flags.boolean("insecure-discovery"),
    )
}

/// The endpoints in a domain's SRV records; empty if `domain` is.
pub fn find_endpoints(domain: &str, suffix: &str, insecure: bool) -> Result<Vec<String>, Exit> {
    if domain.is_empty() {
        return Ok(Vec::new());
    }
    let resolver = Resolver::from_file();
    // Use a separate thread: the caller may already be inside a runtime, and runtimes can't nest.
    let look_up = || block_on(async { find(&resolver, domain, suffix).await.map_err(Exit::error) });
    let found = std::thread::scope(|threads| threads.spawn(look_up).join())
        .map_err(|_| Exit::error("the endpoint lookup failed"))??;
    Ok(secure_only(found, insecure))
}

async fn find(resolver: &Resolver, domain: &str, suffix: &str) -> Result<Vec<String>, String> {
    let records = client_records(resolver, domain, suffix).await?;
    Ok(records.into_iter().map(|(url, _)| url).collect())
}

/// A domain's client URLs with their SRV records, those with TLS first. `suffix` is
/// `--discovery-srv-name`. Fails if both lookups fail.
pub async fn client_records(
    resolver: &Resolver,
    domain: &str,
    suffix: &str,
) -> Result<Vec<(String, Record)>, String> {
    let mut endpoints = Vec::new();
    let mut failures = Vec::new();
    for scheme in ["https", "http"] {
        let name = format!("_{}._tcp.{domain}", service(scheme, suffix));
        match resolver.srv(&name).await {
            Ok(records) => endpoints.extend(records.into_iter().map(|record| {
                (
                    format!("{scheme}://{}:{}", record.host, record.port),
                    record,
                )
            })),
            Err(error) => failures.push(error),
        }
    }
    match failures.as_slice() {
        [tls, plain] => Err(format!("dns lookup errors: {tls} and {plain}")),
        _ => Ok(endpoints),
    }
}

/// `etcd-client-ssl-SUFFIX`.
fn service(scheme: &str, suffix: &str) -> String {
    let mut name = SERVICE.to_owned();
    if scheme == "https" {
        name.push_str("-ssl");
    }
    if !suffix.is_empty() {
        name.push_str(&format!("-{suffix}"));
    }
    name
}

/// Drops non-TLS endpoints with a warning, unless `insecure` is set.
fn secure_only(found: Vec<String>, insecure: bool) -> Vec<String> {
    found
        .into_iter()
        .filter(|endpoint| {
            let ignored = !insecure && endpoint.starts_with("http://");
            if ignored {
                tell!(
                    "ignoring discovered insecure endpoint {}",
                    quote(endpoint.as_bytes())
                );
            }
            !ignored
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::time::Duration;

    use simple_dns::rdata::{RData, SRV};
    use simple_dns::{CLASS, Name, Packet, RCODE, ResourceRecord};
    use tokio::net::UdpSocket;

    use super::{Resolver, find, service};

    /// A name server that knows the records of one service.
    async fn server(known: &'static str, records: &'static [(u16, u16, &str, u16)]) -> Resolver {
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let address: SocketAddr = socket.local_addr().unwrap();
        tokio::spawn(async move {
            let mut bytes = [0; 512];
            loop {
                let (length, from) = socket.recv_from(&mut bytes).await.unwrap();
                let query = Packet::parse(&bytes[..length]).unwrap();
                let mut answer = Packet::new_reply(query.id());
                let name = query.questions[0].qname.to_string();
                if name == known {
                    for &(priority, weight, target, port) in records {
                        answer.answers.push(ResourceRecord::new(
                            Name::new(known).unwrap(),
                            CLASS::IN,
                            60,
                            RData::SRV(SRV {
                                priority,
                                weight,
                                port,
                                target: Name::new(target).unwrap(),
                            }),
                        ));
                    }
                } else {
                    *answer.rcode_mut() = RCODE::NameError;
                }
                let bytes = answer.build_bytes_vec().unwrap();
                socket.send_to(&bytes, from).await.unwrap();
            }
        });
        Resolver {
            servers: vec![address],
            wait: Duration::from_secs(5),
        }
    }

    #[tokio::test]
    async fn records_become_endpoints_in_their_order() {
        let resolver = server(
            "_etcd-client._tcp.lab.example",
            &[
                (20, 1, "c.lab.example", 2379),
                (10, 1, "b.lab.example", 2379),
                (10, 5, "a.lab.example", 2381),
            ],
        )
        .await;
        assert_eq!(
            find(&resolver, "lab.example", "").await.unwrap(),
            [
                "http://a.lab.example.:2381",
                "http://b.lab.example.:2379",
                "http://c.lab.example.:2379"
            ]
        );
    }

    #[tokio::test]
    async fn unknown_names_are_reported() {
        let resolver = server("_x._tcp.lab.example", &[]).await;
        let on = resolver.servers[0];
        assert_eq!(
            find(&resolver, "lab.example", "b").await.unwrap_err(),
            format!(
                "dns lookup errors: lookup _etcd-client-ssl-b._tcp.lab.example on {on}: no such host and lookup _etcd-client-b._tcp.lab.example on {on}: no such host"
            )
        );
    }

    #[tokio::test]
    async fn a_silent_server_times_out() {
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let resolver = Resolver {
            servers: vec![socket.local_addr().unwrap()],
            wait: Duration::from_millis(20),
        };
        let said = find(&resolver, "x", "").await.unwrap_err();
        assert!(said.contains("i/o timeout"), "{said}");
    }

    #[test]
    fn services() {
        assert_eq!(service("https", ""), "etcd-client-ssl");
        assert_eq!(service("http", "blue"), "etcd-client-blue");
    }
}
