//! SRV lookups, as Go's resolver does them.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, PacketFlag, QCLASS, QTYPE, Question, RCODE, TYPE};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};
use tokio::time::timeout;

use crate::BoxFuture;

const RESOLV_CONF: &str = "/etc/resolv.conf";

/// The timeout and number of attempts per name server (`resolv.conf(5)`).
const WAIT: Duration = Duration::from_secs(5);
const ATTEMPTS: u32 = 2;

/// Maximum UDP response size. Longer responses are fetched over TCP.
const UDP_BYTES: usize = 1232;

/// An SRV record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// Lower values are preferred.
    pub priority: u16,
    /// The share of connections among records of the same priority.
    pub weight: u16,
    /// With the final dot.
    pub host: String,
    /// The port of the service on `host`.
    pub port: u16,
}

/// The name servers that are asked, one after the other.
pub struct Resolver {
    /// In the order in which they are tried.
    pub servers: Vec<SocketAddr>,
    /// The timeout of one query.
    pub wait: Duration,
}

impl Resolver {
    /// The servers in `/etc/resolv.conf`, falling back to localhost as Go does.
    pub fn from_file() -> Self {
        let text = std::fs::read_to_string(RESOLV_CONF).unwrap_or_default();
        let mut servers: Vec<SocketAddr> = text
            .lines()
            .filter_map(|line| line.trim().strip_prefix("nameserver"))
            .filter_map(|address| address.trim().parse::<IpAddr>().ok())
            .map(|ip| SocketAddr::from((ip, 53)))
            .collect();
        if servers.is_empty() {
            servers.push(SocketAddr::from(([127, 0, 0, 1], 53)));
        }
        Self {
            servers,
            wait: WAIT,
        }
    }

    /// The SRV records of a name, most preferred first. A name without records is an error.
    pub fn srv<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Vec<Record>, String>> {
        Box::pin(async move {
            let found = self.services(name).await;
            let mut records = found.map_err(|why| format!("lookup {name}{why}"))?;
            records.sort_by_key(|record| (record.priority, std::cmp::Reverse(record.weight)));
            Ok(records)
        })
    }

    /// The SRV records of a name. The error follows `lookup NAME` in Go's text.
    async fn services(&self, name: &str) -> Result<Vec<Record>, String> {
        let mut last = ": no such host".to_owned();
        for _ in 0..ATTEMPTS {
            for server in &self.servers {
                match timeout(self.wait, query(*server, name)).await {
                    Ok(Ok(records)) if records.is_empty() => {
                        return Err(format!(" on {server}: no such host"));
                    }
                    Ok(Ok(records)) => return Ok(records),
                    Ok(Err(why)) => last = format!(" on {server}: {why}"),
                    Err(_) => last = format!(" on {server}: i/o timeout"),
                }
            }
        }
        Err(last)
    }
}

/// Asks one name server; no records when it says that there are none.
async fn query(server: SocketAddr, name: &str) -> Result<Vec<Record>, String> {
    let id = getrandom::u32().map_err(|error| error.to_string())? as u16;
    let mut query = Packet::new_query(id);
    query.set_flags(PacketFlag::RECURSION_DESIRED);
    query.questions.push(Question::new(
        Name::new(name).map_err(|_| "no such host".to_owned())?,
        QTYPE::TYPE(TYPE::SRV),
        QCLASS::CLASS(CLASS::IN),
        false,
    ));
    let bytes = query.build_bytes_vec().map_err(|error| error.to_string())?;
    let answer = over_udp(server, id, &bytes).await?;
    match read(&answer)? {
        Answer::Records(records) => Ok(records),
        Answer::TooLong => match read(&over_tcp(server, &bytes).await?)? {
            Answer::Records(records) => Ok(records),
            Answer::TooLong => Err("server misbehaving".into()),
        },
    }
}

/// The result of a query.
enum Answer {
    Records(Vec<Record>),
    /// The response was truncated; retry over TCP.
    TooLong,
}

fn read(bytes: &[u8]) -> Result<Answer, String> {
    let packet = Packet::parse(bytes).map_err(|_| "cannot unmarshal DNS message".to_owned())?;
    if packet.has_flags(PacketFlag::TRUNCATION) {
        return Ok(Answer::TooLong);
    }
    match packet.rcode() {
        RCODE::NoError | RCODE::NameError => {}
        _ => return Err("server misbehaving".into()),
    }
    let records = packet
        .answers
        .iter()
        .filter_map(|record| match &record.rdata {
            RData::SRV(srv) => Some(Record {
                priority: srv.priority,
                weight: srv.weight,
                host: format!("{}.", srv.target.to_string().trim_end_matches('.')),
                port: srv.port,
            }),
            _ => None,
        });
    Ok(Answer::Records(records.collect()))
}

async fn over_udp(server: SocketAddr, id: u16, query: &[u8]) -> Result<Vec<u8>, String> {
    let failed = |operation: &str, error: &std::io::Error| {
        format!(
            "{operation} udp {server}: {operation}: {}",
            go::errno(error)
        )
    };
    let any: IpAddr = match server {
        SocketAddr::V4(_) => [0, 0, 0, 0].into(),
        SocketAddr::V6(_) => [0u16; 8].into(),
    };
    let socket = UdpSocket::bind((any, 0))
        .await
        .map_err(|error| failed("dial", &error))?;
    socket
        .connect(server)
        .await
        .map_err(|error| failed("dial", &error))?;
    socket
        .send(query)
        .await
        .map_err(|error| failed("write", &error))?;
    let mut bytes = vec![0; UDP_BYTES];
    loop {
        let length = socket
            .recv(&mut bytes)
            .await
            .map_err(|error| failed("read", &error))?;
        // Ignore responses with the wrong ID, which may be spoofed.
        if bytes[..length].starts_with(&id.to_be_bytes()) {
            bytes.truncate(length);
            return Ok(bytes);
        }
    }
}

async fn over_tcp(server: SocketAddr, query: &[u8]) -> Result<Vec<u8>, String> {
    let exchange = async {
        let mut stream = TcpStream::connect(server).await?;
        let mut framed = (query.len() as u16).to_be_bytes().to_vec();
        framed.extend_from_slice(query);
        stream.write_all(&framed).await?;
        let length = stream.read_u16().await?;
        let mut bytes = vec![0; usize::from(length)];
        stream.read_exact(&mut bytes).await?;
        Ok(bytes)
    };
    exchange
        .await
        .map_err(|error: std::io::Error| format!("dial tcp {server}: {}", go::errno(&error)))
}
