//! Looks up IPv4 addresses as glibc does, but with another process's resolver files.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use simple_dns::{CLASS, Name, Packet, PacketFlag, Question, RCODE, TYPE, rdata::RData};

/// A datagram is sent this often, a second apart. A late answer to an earlier one counts.
const UDP_ATTEMPTS: u32 = 4;

/// The address of `name` in a hosts file.
pub(crate) fn look_up_in_hosts(hosts: &str, name: &str) -> Option<Ipv4Addr> {
    hosts.lines().find_map(|line| {
        let mut words = line.split('#').next()?.split_whitespace();
        let address = words.next()?.parse().ok()?;
        words
            .any(|word| word.eq_ignore_ascii_case(name))
            .then_some(address)
    })
}

fn values<'a>(resolv_conf: &'a str, key: &str) -> Vec<&'a str> {
    let lines = resolv_conf
        .lines()
        .filter_map(|line| line.strip_prefix(key));
    lines.flat_map(str::split_whitespace).collect()
}

/// The names to query, in order (resolv.conf(5)).
fn candidates(resolv_conf: &str, name: &str) -> Vec<String> {
    if let Some(absolute) = name.strip_suffix('.') {
        return vec![absolute.into()];
    }
    let mut options = values(resolv_conf, "options").into_iter().rev();
    let ndots = options.find_map(|option| option.strip_prefix("ndots:")?.parse().ok());
    let domains = values(resolv_conf, "search").into_iter();
    let mut names: Vec<_> = domains.map(|domain| format!("{name}.{domain}")).collect();
    let is_first = name.matches('.').count() >= ndots.unwrap_or(1);
    names.insert(if is_first { 0 } else { names.len() }, name.into());
    names
}

/// The result of a DNS lookup.
pub(crate) enum Lookup {
    Found(Vec<Ipv4Addr>),
    /// This server says that there is no address.
    Unknown(Ipv4Addr),
    /// No server gave a usable answer, for this reason.
    Failed(String),
}

pub(crate) fn look_up_in_dns(resolv_conf: &str, name: &str) -> io::Result<Lookup> {
    let servers = values(resolv_conf, "nameserver").into_iter();
    let servers: Vec<_> = servers
        .filter_map(|server| server.parse().ok())
        .take(3)
        .collect();
    let mut result = Lookup::Failed("no name server is configured".into());
    for name in candidates(resolv_conf, name) {
        for server in &servers {
            result = query(*server, &name)?;
            if !matches!(result, Lookup::Failed(_)) {
                break;
            }
        }
        if !matches!(result, Lookup::Unknown(_)) {
            break;
        }
    }
    Ok(result)
}

fn query(server: Ipv4Addr, name: &str) -> io::Result<Lookup> {
    let failed = |what: &str| Ok(Lookup::Failed(format!("the name server {server} {what}")));
    let mut query = Packet::new_query(1);
    query.set_flags(PacketFlag::RECURSION_DESIRED);
    query.questions.push(Question::new(
        Name::new_unchecked(name),
        TYPE::A.into(),
        CLASS::IN.into(),
        false,
    ));
    let query = query.build_bytes_vec().map_err(io::Error::other)?;
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    let response = match exchange_datagram(&socket, (server, 53).into(), &query) {
        Ok(response) => response,
        Err(error) if error.kind() == ErrorKind::TimedOut => return failed("doesn't answer"),
        Err(error) => return failed(&format!("doesn't answer ({})", go::errno(&error))),
    };
    let Ok(response) = Packet::parse(&response) else {
        return failed("sends invalid responses");
    };
    let addresses = response
        .answers
        .iter()
        .filter_map(|record| match &record.rdata {
            RData::A(a) => Some(a.address.into()),
            _ => None,
        });
    let addresses: Vec<_> = addresses.collect();
    match response.rcode() {
        RCODE::NoError if !addresses.is_empty() => Ok(Lookup::Found(addresses)),
        RCODE::NoError | RCODE::NameError => Ok(Lookup::Unknown(server)),
        RCODE::Refused => failed(&format!("answers REFUSED for {name}")),
        _ => failed(&format!("answers SERVFAIL for {name}")),
    }
}

/// Sends `request` and returns the reply, or fails with [`ErrorKind::TimedOut`].
pub(crate) fn exchange_datagram(
    socket: &UdpSocket,
    server: SocketAddr,
    request: &[u8],
) -> io::Result<Vec<u8>> {
    socket.connect(server)?;
    socket.set_read_timeout(Some(Duration::from_secs(1)))?;
    let mut buffer = vec![0; 1 << 16];
    for _ in 0..UDP_ATTEMPTS {
        socket.send(request)?;
        match socket.recv(&mut buffer) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            size => return Ok(buffer[..size?].to_vec()),
        }
    }
    Err(ErrorKind::TimedOut.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ndots_decides_whether_the_search_list_comes_first() {
        for (options, name, expected) in [
            ("", "web", "web.a web.b web"),
            ("", "web.x", "web.x web.x.a web.x.b"),
            ("options edns0 ndots:5", "web.x", "web.x.a web.x.b web.x"),
            ("options ndots:5", "web.x.", "web.x"),
        ] {
            assert_eq!(
                candidates(&format!("search a b\n{options}"), name).join(" "),
                expected
            );
        }
    }
}
