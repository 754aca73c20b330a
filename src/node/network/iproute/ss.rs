//! `ss` for TCP, UDP and Unix sockets.

use super::args::{Args, Prefix};
use super::kernel::{INET, INET6};
use super::sockets::{self, ESTABLISHED, LISTENING, Socket, UNCONNECTED};
use super::{Error, Result, unsupported};

/// From state 1 on: the name in filters, and the one that is printed.
const STATES: [(&str, &str); 11] = [
    ("established", "ESTAB"),
    ("syn-sent", "SYN-SENT"),
    ("syn-recv", "SYN-RECV"),
    ("fin-wait-1", "FIN-WAIT-1"),
    ("fin-wait-2", "FIN-WAIT-2"),
    ("time-wait", "TIME-WAIT"),
    ("closed", "UNCONN"),
    ("close-wait", "CLOSE-WAIT"),
    ("last-ack", "LAST-ACK"),
    ("listening", "LISTEN"),
    ("closing", "CLOSING"),
];
/// Sets of states, with a bit for each.
const SERVERS: u32 = 1 << LISTENING | 1 << UNCONNECTED;
const HALF_OPEN_OR_WAITING: u32 = 1 << 3 | 1 << 6;

const OPTIONS: [(char, &str); 10] = [
    ('4', "ipv4"),
    ('6', "ipv6"),
    ('H', "no-header"),
    ('a', "all"),
    ('l', "listening"),
    ('n', "numeric"),
    ('p', "processes"),
    ('t', "tcp"),
    ('u', "udp"),
    ('x', "unix"),
];
const HEADER: [&str; 9] = [
    "Netid",
    "State",
    "Recv-Q",
    "Send-Q",
    "Local Address:",
    "Port",
    "Peer Address:",
    "Port",
    "Process",
];

/// What one end of a socket must look like.
struct Condition {
    /// 0 for the local end, 1 for the peer.
    end: usize,
    address: Prefix,
    port: Option<u32>,
}

#[derive(Default)]
struct Filter {
    /// Zero if none was named.
    states: u32,
    /// A socket must meet all conditions of one alternative.
    alternatives: Vec<Vec<Condition>>,
}

impl Filter {
    fn parse(mut words: Args<'_>) -> Result<Filter> {
        let (mut filter, mut conditions) = (Filter::default(), Vec::new());
        while let Some(word) = words.next() {
            match word {
                "state" => {
                    filter.states |= match words.value()? {
                        "all" => u32::MAX,
                        "connected" => !SERVERS,
                        name => match STATES.iter().position(|state| state.0 == name) {
                            Some(index) => 2 << index,
                            None => return unsupported(name),
                        },
                    }
                }
                "sport" | "dport" | "src" | "dst" => conditions.push(condition(word, &mut words)?),
                "or" => filter.alternatives.push(std::mem::take(&mut conditions)),
                "and" => {}
                // Only parentheses around the whole expression can be ignored.
                "(" if conditions.is_empty() && filter.alternatives.is_empty() => {}
                ")" if words.0.is_empty() => {}
                _ => return unsupported(word),
            }
        }
        filter.alternatives.push(conditions);
        Ok(filter)
    }

    fn matches(&self, socket: &Socket) -> bool {
        let holds = |condition: &Condition| {
            let end = &socket.ends[condition.end];
            let v4 = end.address.strip_prefix(b"\0\0\0\0\0\0\0\0\0\0\xff\xff");
            !end.address.is_empty()
                && condition.address.contains(v4.unwrap_or(&end.address))
                && condition.port.is_none_or(|port| port == end.port)
        };
        self.states >> socket.state & 1 == 1
            && self.alternatives.iter().any(|all| all.iter().all(holds))
    }
}

fn condition(keyword: &str, words: &mut Args<'_>) -> Result<Condition> {
    let value = match words.value()? {
        "=" | "==" | "eq" => words.value()?,
        value => value,
    };
    let alone = if keyword.ends_with("port") {
        ("", value)
    } else {
        (value, "*")
    };
    let (address, port) = value.split_once(':').unwrap_or(alone);
    Ok(Condition {
        end: keyword.starts_with('d').into(),
        port: match port {
            "*" => None,
            _ => Some(port.parse().or_else(|_| unsupported(value))?),
        },
        address: match address {
            "" | "*" => Prefix::default(),
            _ => Prefix::parse(address)?,
        },
    })
}

/// The letters of the options, and the filter.
fn parse(words: &mut Args<'_>) -> Result<(String, Filter)> {
    let (mut letters, mut operands) = (String::new(), Vec::new());
    while let Some(word) = words.next() {
        if let Some((letter, _)) = OPTIONS
            .iter()
            .find(|option| word.strip_prefix("--") == Some(option.1))
        {
            letters.push(*letter);
        } else if word.starts_with("--") {
            return unsupported(word);
        } else if let Some(short) = word.strip_prefix('-') {
            letters += short;
        } else {
            operands.extend(word.split_whitespace().map(str::to_owned));
        }
    }
    match letters
        .chars()
        .find(|letter| OPTIONS.iter().all(|option| option.0 != *letter))
    {
        Some(letter) => unsupported(&format!("-{letter}")),
        None => Ok((letters, Filter::parse(Args(&operands))?)),
    }
}

pub(crate) fn run(words: &mut Args<'_>) -> Result {
    let (letters, mut filter) = parse(words)?;
    if !std::path::Path::new("/proc/net/tcp").exists() {
        return Err(Error::Failed(1, "ss: cannot read /proc/net/tcp".into()));
    }
    let has = |any: &str| letters.contains(|letter| any.contains(letter));
    let wants = |letter, rivals| has(letter) || !has(rivals);
    let (unix, udp, tcp) = (wants("x", "tu46"), wants("u", "tx"), wants("t", "ux"));
    if filter.states == 0 {
        filter.states = match letters.chars().rfind(|letter| "al".contains(*letter)) {
            Some('a') => u32::MAX,
            Some(_) => SERVERS,
            None if tcp || unix => !(SERVERS | HALF_OPEN_OR_WAITING),
            None => 1 << ESTABLISHED,
        };
    }
    let mut all = if unix { sockets::unix() } else { Vec::new() };
    for kind in [udp.then_some("udp"), tcp.then_some("tcp")]
        .into_iter()
        .flatten()
    {
        for family in [
            wants("4", "6").then_some(INET),
            wants("6", "4").then_some(INET6),
        ]
        .into_iter()
        .flatten()
        {
            all.extend(sockets::internet(kind, family));
        }
    }
    let users = has("p").then(sockets::users).unwrap_or_default();
    let services = std::fs::read_to_string("/etc/services")
        .ok()
        .filter(|_| !has("n"))
        .unwrap_or_default();
    let mut rows = Vec::from_iter((!has("H")).then(|| HEADER.map(str::to_owned)));
    for socket in all.iter().filter(|socket| filter.matches(socket)) {
        rows.push(cells(socket, &services, users.get(&socket.inode)));
    }
    for row in &mut rows {
        if !unix && tcp != udp {
            row[0].clear();
        }
        if filter.states.is_power_of_two() {
            row[1].clear();
        }
    }
    print(&rows);
    Ok(())
}

/// `services` is the text of `/etc/services`, or empty for numeric ports.
fn cells(socket: &Socket, services: &str, users: Option<&Vec<String>>) -> [String; 9] {
    const FIRST_EPHEMERAL_PORT: u32 = 32768;
    let port = |end: &sockets::Endpoint| {
        let key = format!("{}/{}", end.port, socket.kind);
        let named = |line: &str| {
            let mut words = line.split_whitespace();
            words
                .next()
                .filter(|name| !name.starts_with('#') && words.next() == Some(&key))
                .map(str::to_owned)
        };
        match end.port {
            0 if !end.address.is_empty() => "*".to_owned(),
            port @ FIRST_EPHEMERAL_PORT.. => port.to_string(),
            port => services
                .lines()
                .find_map(named)
                .unwrap_or_else(|| port.to_string()),
        }
    };
    let ([local, peer], state) = (
        &socket.ends,
        STATES.get(usize::from(socket.state).wrapping_sub(1)),
    );
    [
        socket.kind.to_owned(),
        state.map_or("UNKNOWN", |state| state.1).to_owned(),
        socket.queues[0].to_string(),
        socket.queues[1].to_string(),
        local.shown.clone(),
        port(local),
        peer.shown.clone(),
        port(peer),
        users.map_or_else(String::new, |users| format!(" users:({})", users.join(","))),
    ]
}

/// Aligns addresses and ports at their colon, and leaves out empty columns.
fn print(rows: &[[String; 9]]) {
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or(0);
    let widths: [usize; 9] = std::array::from_fn(width);
    // In a pipe, iproute2 6.1 puts no space before the last column.
    let gap = if std::io::IsTerminal::is_terminal(&std::io::stdout()) {
        " "
    } else {
        ""
    };
    for row in rows {
        let mut line = String::new();
        for (column, (cell, width)) in row.iter().zip(widths).enumerate() {
            line += &match column {
                _ if width == 0 => continue,
                2 | 3 => format!("{cell:0$} ", width.max(6)),
                4 | 6 => format!("{cell:>width$}"),
                7 => format!("{cell:width$}{gap}"),
                8 => format!("{cell:width$}"),
                _ => format!("{cell:width$} "),
            };
        }
        println!("{line}");
    }
}
