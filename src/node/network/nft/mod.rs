//! nftables over netlink, for the `ip` family. Describe the whole [`Table`] that you want, and an
//! [`Installer`] sends the kernel whatever has changed.

pub(crate) mod command;
mod decompile;
mod encode;
mod fallback;
mod install;
mod print;
mod uapi;

use std::{collections::BTreeMap, net::Ipv4Addr};

use ipnet::Ipv4Net;

pub use install::Installer;

/// Sets and chains may refer to each other in any order. Their names must be unique.
#[derive(Default)]
pub struct Table {
    /// The name, as in `table ip NAME`.
    pub name: &'static str,
    /// Empty for none, like all comments. They are truncated to 128 bytes.
    pub comment: &'static str,
    /// The named sets and maps that the rules use.
    pub sets: Vec<Set>,
    /// The base chains, and the chains that they jump to.
    pub chains: Vec<Chain>,
}

/// A named set or verdict map.
pub struct Set {
    /// The name, which rules write as `@NAME`.
    pub name: String,
    /// Shown by `nft list`; empty for none.
    pub comment: &'static str,
    /// The fields that make up a key. Only their types matter.
    pub key: &'static [Field],
    /// Whether the keys have verdicts, and who adds them.
    pub kind: SetKind,
    /// The elements by key. A key has one value for each field of `key`.
    pub elements: BTreeMap<Vec<Value>, Element>,
}

/// What a [`Set`] holds.
#[derive(Clone, Copy, PartialEq)]
pub enum SetKind {
    /// Keys alone, for [`Statement::InSet`].
    Plain,
    /// A verdict for each key, for [`Statement::VerdictMap`].
    VerdictMap,
    /// Filled by [`Statement::Update`].
    Dynamic {
        /// How long a key stays after its last update.
        timeout_seconds: u32,
    },
}

/// What a [`Set`] stores with a key.
#[derive(Default, PartialEq)]
pub struct Element {
    /// `None` unless the set is a verdict map.
    pub verdict: Option<Verdict>,
    /// Shown by `nft list`; empty for none.
    pub comment: String,
}

impl Set {
    /// An empty set without a comment.
    pub fn new(name: &str, key: &'static [Field], kind: SetKind) -> Self {
        Set {
            name: name.to_owned(),
            comment: "",
            key,
            kind,
            elements: BTreeMap::new(),
        }
    }

    /// Adds a key to a plain set.
    pub fn insert(&mut self, key: &[Value]) {
        self.elements.insert(key.to_vec(), Element::default());
    }

    /// Adds a key to a verdict map, or replaces its verdict.
    pub fn map(&mut self, key: &[Value], verdict: Verdict, comment: &str) {
        let (verdict, comment) = (Some(verdict), comment.to_owned());
        self.elements
            .insert(key.to_vec(), Element { verdict, comment });
    }
}

/// A list of rules, which a packet passes in order.
pub struct Chain {
    /// The name that [`Verdict::Jump`] and [`Verdict::Goto`] refer to.
    pub name: String,
    /// Shown by `nft list`; empty for none.
    pub comment: &'static str,
    /// `None` for a chain that is only jumped to.
    base: Option<Base>,
    rules: Vec<Rule>,
}

#[derive(PartialEq)]
struct Base {
    kind: &'static str,
    hook: Hook,
    priority: i32,
}

#[derive(PartialEq)]
struct Rule {
    statements: Vec<Statement>,
    comment: String,
}

impl Chain {
    /// A regular chain. The kernel limits names to 255 bytes.
    pub fn new(name: &str) -> Self {
        Chain {
            name: name.to_owned(),
            comment: "",
            base: None,
            rules: Vec::new(),
        }
    }

    /// A base chain of type `filter` that accepts by default. Lower priorities run first.
    pub fn filter(name: &str, hook: Hook, priority: i32) -> Self {
        let base = Some(Base {
            kind: "filter",
            hook,
            priority,
        });
        Chain {
            base,
            ..Chain::new(name)
        }
    }

    /// A base chain of type `nat`.
    pub fn nat(name: &str, hook: Hook, priority: i32) -> Self {
        let base = Some(Base {
            kind: "nat",
            hook,
            priority,
        });
        Chain {
            base,
            ..Chain::new(name)
        }
    }

    /// Appends a rule, whose statements run until one doesn't match.
    pub fn rule(&mut self, statements: Vec<Statement>) {
        self.commented_rule(statements, "");
    }

    /// Appends a rule, with a comment that `nft list` shows.
    pub fn commented_rule(&mut self, statements: Vec<Statement>, comment: &str) {
        let comment = comment.to_owned();
        self.rules.push(Rule {
            statements,
            comment,
        });
    }
}

/// The point in a packet's path at which a base chain runs.
#[derive(Clone, Copy, PartialEq)]
pub enum Hook {
    /// For every incoming packet, before it is routed.
    Prerouting,
    /// For packets addressed to this machine.
    Input,
    /// For packets that are routed through this machine.
    Forward,
    /// For packets that this machine's processes send.
    Output,
    /// For every outgoing packet, after it is routed.
    Postrouting,
}

/// A part of a packet.
#[derive(Clone, Copy, PartialEq)]
pub enum Field {
    /// `ip saddr`
    Source,
    /// `ip daddr`
    Destination,
    /// `meta l4proto`
    Protocol,
    /// `th dport`
    Port,
}

/// One part of a key in a [`Set`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Value {
    /// nft's type `ipv4_addr`.
    Address(Ipv4Addr),
    /// nft's type `inet_proto`.
    Protocol(Protocol),
    /// nft's type `inet_service`, in the host's byte order.
    Port(u16),
}

/// A transport protocol. The discriminant is its number in the IP header.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Protocol {
    /// `tcp`.
    Tcp = 6,
    /// `udp`.
    Udp = 17,
    /// `sctp`.
    Sctp = 132,
}

impl Protocol {
    /// Reads the `protocol` of a Kubernetes port, which defaults to TCP.
    pub fn from_api(name: &str) -> Self {
        match name {
            "UDP" => Protocol::Udp,
            "SCTP" => Protocol::Sctp,
            _ => Protocol::Tcp,
        }
    }

    /// The name in lower case.
    pub fn name(self) -> &'static str {
        match self {
            Protocol::Tcp => "tcp",
            Protocol::Udp => "udp",
            Protocol::Sctp => "sctp",
        }
    }
}

/// What happens to a packet next.
#[derive(Clone, PartialEq)]
pub enum Verdict {
    /// Ends this base chain. Other base chains can still drop the packet.
    Accept,
    /// Discards the packet without telling the sender.
    Drop,
    /// Continues after the last jump.
    Return,
    /// Runs the chain of this name, and then continues here.
    Jump(String),
    /// Runs the chain of this name, and doesn't come back.
    Goto(String),
}

/// A match or an action. Each is documented with an example in nft's syntax.
#[derive(Clone, PartialEq)]
pub enum Statement {
    /// `ip saddr 10.0.0.0/8`. The field must be an address.
    InCidr(Field, Ipv4Net),
    /// `ip saddr != 10.0.0.0/8`
    NotInCidr(Field, Ipv4Net),
    /// `fib saddr type local`. The field must be an address.
    IsLocal(Field),
    /// `iifname "cali*"`. Holds the prefix, without the asterisk.
    InputInterface(&'static str),
    /// `oifname "cali*"`
    OutputInterface(&'static str),
    /// `meta l4proto tcp`
    Protocol(Protocol),
    /// `th dport 80-90`, inclusive. Match the protocol first.
    Ports(u16, u16),
    /// `ip daddr . th dport @name`
    InSet(&'static [Field], String),
    /// `ct state new`
    New,
    /// `ct state established,related`
    Established,
    /// `ct status dnat`
    WasDnatted,
    /// `meta mark & 0x4000 != 0`
    HasMark(u32),
    /// `meta mark set meta mark | 0x4000`
    SetMark(u32),
    /// `meta mark set meta mark ^ 0x4000`
    ToggleMark(u32),
    /// `update @name { ip saddr }`
    Update(&'static [Field], String),
    /// `ip daddr vmap @name`
    VerdictMap(&'static [Field], String),
    /// `meta random < 2147483647`, which matches half of the packets.
    RandomBelow(u32),
    /// `numgen random mod 2 vmap { … }`. The list must not be empty, and must have no jumps.
    RandomVerdict(Vec<Verdict>),
    /// `dnat to 10.0.0.1:80`, or to a random one of several. The list must not be empty.
    Dnat(Vec<std::net::SocketAddrV4>),
    /// `masquerade fully-random`
    Masquerade,
    /// `reject`, with ICMP port unreachable.
    Reject,
    /// `accept`, or `jump name`.
    Verdict(Verdict),
}

/// Parses `10.0.0.0/8`, dropping host bits. Returns `None` for anything else, including IPv6.
pub fn parse_cidr(text: &str) -> Option<Ipv4Net> {
    text.parse().ok().as_ref().map(Ipv4Net::trunc)
}
