//! `nslookup` over UDP. BusyBox 1.29 changed its output and stopped applying the search list to
//! names with a dot, which is why Kubernetes tutorials ask for 1.28. Both are here.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::{fs, time::Duration};

use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, PacketFlag, Question, RCODE, ResourceRecord, TYPE};

use crate::process::{self, Outcome, unsupported};

/// The recipe writes this file.
const VERSION_FILE: &str = "/usr/local/share/kubedrill/busybox-version";
const TYPES: [(&str, TYPE); 5] = [
    ("a", TYPE::A),
    ("aaaa", TYPE::AAAA),
    ("cname", TYPE::CNAME),
    ("ptr", TYPE::PTR),
    ("srv", TYPE::SRV),
];

struct Answer {
    code: RCODE,
    is_authoritative: bool,
    /// The type and data of each record, and its line in the output.
    records: Vec<(TYPE, String, String)>,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let (options, operands): (Vec<_>, Vec<_>) = args.iter().partition(|arg| arg.starts_with('-'));
    let mut types = Vec::new();
    for option in options {
        let name = ["-type=", "-querytype=", "-q="]
            .iter()
            .find_map(|prefix| option.strip_prefix(prefix))
            .unwrap_or_default();
        let known = TYPES
            .iter()
            .find(|(known, _)| known.eq_ignore_ascii_case(name));
        types.push(known.ok_or_else(|| unsupported("nslookup", option))?.1);
    }
    let name = operands
        .first()
        .ok_or("Usage: nslookup [-type=QUERY_TYPE] HOST [DNS_SERVER]")?;
    let host = operands.get(1).map_or_else(
        || net::dns::Resolver::from_file().servers[0].ip().to_string(),
        |host| host.to_string(),
    );
    let server = host
        .parse::<Ipv6Addr>()
        .map(|ip| (ip, 53).into())
        .ok()
        .or_else(|| process::resolve(&host, 53));
    let server = server.ok_or(format!("nslookup: bad address '{host}'"))?;
    let config = fs::read_to_string("/etc/resolv.conf").unwrap_or_default();
    let search = config
        .lines()
        .rev()
        .find_map(|line| line.strip_prefix("search"))
        .unwrap_or_default();
    let mut names: Vec<_> = search
        .split_whitespace()
        .filter(|_| !name.ends_with('.'))
        .map(|domain| format!("{name}.{domain}"))
        .collect();
    if fs::read_to_string(VERSION_FILE).is_ok_and(|version| version.as_str() < "1.29") {
        names.push(name.to_string());
        return old_lookup(server, name, &names);
    }
    if name.contains('.') || names.is_empty() {
        names = vec![name.to_string()];
    }
    match reverse(name) {
        _ if !types.is_empty() => {}
        Some(reversed) => (names, types) = (vec![reversed], vec![TYPE::PTR]),
        None => types = vec![TYPE::A, TYPE::AAAA],
    }
    Ok(lookup(&host, server, &names, &types))
}

fn lookup(host: &str, server: SocketAddr, names: &[String], types: &[TYPE]) -> u8 {
    let (mut status, mut heading) = (0, format!("Server:\t\t{host}\nAddress:\t{server}\n\n"));
    for kind in types {
        for name in names {
            let Some(answer) = send_query(server, name, *kind) else {
                println!(";; connection timed out; no servers could be reached\n");
                return 1;
            };
            print!("{}", std::mem::take(&mut heading));
            let failure = match answer.code {
                RCODE::NoError => "",
                RCODE::NameError => "NXDOMAIN",
                RCODE::Refused => "REFUSED",
                _ => "SERVFAIL",
            };
            if !failure.is_empty() {
                println!("** server can't find {name}: {failure}");
                status = 1;
            } else if !answer.is_authoritative {
                println!("Non-authoritative answer:");
            }
            answer
                .records
                .iter()
                .for_each(|(.., line)| println!("{line}"));
            println!();
        }
    }
    status
}

fn old_lookup(server: SocketAddr, name: &str, names: &[String]) -> Outcome {
    let values = |name: &str, kind| -> Vec<String> {
        let records = send_query(server, name, kind)
            .into_iter()
            .flat_map(|answer| answer.records);
        records
            .filter(|record| record.0 == kind)
            .map(|record| record.1)
            .collect()
    };
    let show = |number: usize, ip: &str| {
        let name = reverse(ip).and_then(|reversed| values(&reversed, TYPE::PTR).pop());
        println!(
            "Address {number}: {ip}{}",
            name.map(|name| format!(" {name}")).unwrap_or_default()
        );
    };
    println!("Server:    {}", server.ip());
    show(1, &server.ip().to_string());
    println!();
    let addresses = match reverse(name) {
        Some(_) => Some(vec![name.into()]),
        None => names
            .iter()
            .map(|name| values(name, TYPE::A))
            .find(|found| !found.is_empty()),
    };
    let addresses = addresses.ok_or(format!("nslookup: can't resolve '{name}'"))?;
    println!("Name:      {name}");
    (1..)
        .zip(addresses)
        .for_each(|(number, ip)| show(number, &ip));
    Ok(0)
}

fn reverse(ip: &str) -> Option<String> {
    let [a, b, c, d] = ip.parse::<Ipv4Addr>().ok()?.octets();
    Some(format!("{d}.{c}.{b}.{a}.in-addr.arpa"))
}

/// `None` if there is no valid response within five seconds.
fn send_query(server: SocketAddr, name: &str, kind: TYPE) -> Option<Answer> {
    let mut query = Packet::new_query(std::process::id() as u16);
    query.set_flags(PacketFlag::RECURSION_DESIRED);
    query.questions.push(Question::new(
        Name::new_unchecked(name),
        kind.into(),
        CLASS::IN.into(),
        false,
    ));
    let socket = UdpSocket::bind(if server.is_ipv4() {
        "0.0.0.0:0"
    } else {
        "[::]:0"
    })
    .ok()?;
    socket.connect(server).ok()?;
    socket
        .set_read_timeout(Some(Duration::from_millis(2500)))
        .ok()?;
    let (bytes, mut buffer) = (query.build_bytes_vec().ok()?, [0; 4096]);
    let size = (0..2).find_map(|_| {
        socket
            .send(&bytes)
            .and_then(|_| socket.recv(&mut buffer))
            .ok()
    })?;
    let packet = Packet::parse(&buffer[..size])
        .ok()
        .filter(|packet| packet.id() == query.id())?;
    Some(Answer {
        code: packet.rcode(),
        is_authoritative: packet.has_flags(PacketFlag::AUTHORITATIVE_ANSWER),
        records: packet.answers.iter().filter_map(describe).collect(),
    })
}

fn describe(record: &ResourceRecord<'_>) -> Option<(TYPE, String, String)> {
    let (label, value) = match &record.rdata {
        RData::A(a) => ("", Ipv4Addr::from(a.address).to_string()),
        RData::AAAA(a) => ("", Ipv6Addr::from(a.address).to_string()),
        RData::CNAME(name) => ("canonical name", name.0.to_string()),
        RData::PTR(name) => ("name", name.0.to_string()),
        RData::SRV(srv) => (
            "service",
            format!(
                "{} {} {} {}",
                srv.priority, srv.weight, srv.port, srv.target
            ),
        ),
        _ => return None,
    };
    let line = match label {
        "" => format!("Name:\t{}\nAddress: {value}", record.name),
        _ => format!("{}\t{label} = {value}", record.name),
    };
    Some((record.rdata.type_code(), value, line))
}
