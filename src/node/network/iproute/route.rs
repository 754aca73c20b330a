//! `ip route`. A record's head is `rtmsg`: family, the prefix lengths of destination and source,
//! TOS, table, protocol, scope, type, flags.

use nix::errno::Errno;
use nix::libc::{
    self, RT_TABLE_MAIN, RTA_DST, RTA_GATEWAY, RTA_OIF, RTA_PREFSRC, RTA_PRIORITY, RTN_UNICAST,
    RTPROT_BOOT,
};

use super::args::{Args, Names, Prefix, SCOPES, show_address};
use super::kernel::{self, INET, INET6, Messages, Record, word};
use super::link::Links;
use super::{Error, Options, Result, unsupported};

const RTA_PREF: u16 = 20;
const RTA_UID: u16 = 25;
const TYPES: Names = Names(&[
    (1, "unicast"),
    (2, "local"),
    (3, "broadcast"),
    (4, "anycast"),
    (5, "multicast"),
    (6, "blackhole"),
    (7, "unreachable"),
    (8, "prohibit"),
    (9, "throw"),
]);
const PROTOCOLS: Names = Names(&[
    (0, "unspec"),
    (2, "kernel"),
    (3, "boot"),
    (4, "static"),
    (9, "ra"),
    (12, "bird"),
    (16, "dhcp"),
]);
const TABLES: Names = Names(&[(0, "all"), (253, "default"), (254, "main"), (255, "local")]);
const PREFERENCES: Names = Names(&[(0, "medium"), (1, "high"), (3, "low")]);
const FLAGS: Names = Names(&[(0, "dead"), (2, "onlink"), (4, "linkdown")]);
const CACHE_FLAGS: Names = Names(&[(31, "local"), (29, "mc"), (28, "brd")]);

/// A route to change, or what listed routes must have.
#[derive(Default)]
struct RouteSpec {
    destination: Option<Prefix>,
    family: u8,
    table: Option<u8>,
    protocol: Option<u8>,
    scope: Option<u8>,
    kind: Option<u8>,
    on_link: bool,
    attributes: Vec<(u16, Vec<u8>)>,
}

impl RouteSpec {
    fn parse(family: u8, links: &Links, words: &mut Args<'_>) -> Result<RouteSpec> {
        let mut route = RouteSpec {
            family,
            ..RouteSpec::default()
        };
        while let Some(word) = words.next() {
            let mut address = |word| {
                let prefix = Prefix::parse(word)?;
                route.family = route.family.max(prefix.family());
                Result::Ok(prefix)
            };
            match word {
                "via" => route
                    .attributes
                    .push((RTA_GATEWAY, address(words.value()?)?.bytes)),
                "src" => route
                    .attributes
                    .push((RTA_PREFSRC, address(words.value()?)?.bytes)),
                "dev" | "oif" => route
                    .attributes
                    .push((RTA_OIF, links.index(words.value()?)?.to_ne_bytes().into())),
                "metric" => route
                    .attributes
                    .push((RTA_PRIORITY, words.number(word)?.into())),
                "table" => route.table = Some(TABLES.parse(words.value()?)?),
                "proto" | "protocol" => route.protocol = Some(PROTOCOLS.parse(words.value()?)?),
                "scope" => route.scope = Some(SCOPES.parse(words.value()?)?),
                "onlink" => route.on_link = true,
                "to" | "type" => {}
                _ if TYPES.find(word).is_some() => route.kind = TYPES.find(word),
                _ => route.destination = Some(address(word)?),
            }
        }
        if route.table != Some(0) {
            route.family = route.family.max(INET);
        }
        Ok(route)
    }

    fn has(&self, kind: u16) -> bool {
        self.attributes.iter().any(|attribute| attribute.0 == kind)
    }

    fn matches(&self, route: &Record) -> bool {
        let table = Some(self.table.unwrap_or(RT_TABLE_MAIN)).filter(|table| *table != 0);
        let mut fields = [table, self.protocol, self.scope, self.kind]
            .into_iter()
            .zip(&route.head[4..]);
        fields.all(|(wanted, found)| wanted.is_none_or(|wanted| wanted == *found))
            && self
                .attributes
                .iter()
                .all(|(kind, value)| route.at(*kind).0 == value)
            && self
                .destination
                .as_ref()
                .is_none_or(|to| to.length == route.head[1] && to.contains(route.at(RTA_DST).0))
    }

    fn encode(&self, command: &str) -> Result<Record> {
        let Some(destination) = &self.destination else {
            return Err(Error::Failed(
                1,
                "need at least a destination address".into(),
            ));
        };
        let mut attributes = Messages::default();
        if !destination.bytes.is_empty() {
            attributes.bytes(RTA_DST, &destination.bytes);
        }
        self.attributes
            .iter()
            .for_each(|(kind, value)| attributes.bytes(*kind, value));
        let [table, protocol, scope, kind] = match (command, self.kind.unwrap_or(RTN_UNICAST)) {
            ("get", _) => [0; 4],
            (_, libc::RTN_LOCAL..=libc::RTN_MULTICAST) => {
                return unsupported(&TYPES.name(self.kind.unwrap_or(0)));
            }
            ("delete", _) => [RT_TABLE_MAIN, 0, libc::RT_SCOPE_NOWHERE, 0],
            (_, RTN_UNICAST) if !self.has(RTA_GATEWAY) => {
                [RT_TABLE_MAIN, RTPROT_BOOT, libc::RT_SCOPE_LINK, RTN_UNICAST]
            }
            (_, kind) => [RT_TABLE_MAIN, RTPROT_BOOT, 0, kind],
        };
        let head = [
            [self.family, destination.length, 0, 0],
            [
                self.table.unwrap_or(table),
                self.protocol.unwrap_or(protocol),
                self.scope.unwrap_or(scope),
                self.kind.unwrap_or(kind),
            ],
            (u32::from(self.on_link) << 2).to_ne_bytes(),
        ];
        Ok(Record {
            head: head.concat(),
            attributes: attributes.0,
        })
    }
}

pub(crate) fn run(options: &Options, words: &mut Args<'_>) -> Result {
    let (links, command) = (
        Links::read()?,
        words.command("add change replace delete get"),
    );
    let wanted = RouteSpec::parse(options.family, &links, words)?;
    match command {
        "show" => {
            let mut routes = kernel::dump(libc::RTM_GETROUTE, wanted.family, 12)?;
            routes.retain(|route| {
                matches!(route.head[0], INET | INET6) && wanted.matches(route) && !is_cached(route)
            });
            if routes
                .iter()
                .any(|route| route.at(libc::RTA_MULTIPATH).exists())
            {
                return unsupported("nexthop");
            }
            routes
                .iter()
                .for_each(|route| options.print(&describe(&links, route, &wanted)));
        }
        "get" => {
            let Record { head, attributes } = wanted.encode(command)?;
            for route in kernel::request(libc::RTM_GETROUTE, 0, &head, &attributes)? {
                options.print(&describe(&links, &route, &RouteSpec::default()));
            }
        }
        "add" | "change" | "replace" | "delete" => {
            let Record { head, attributes } = wanted.encode(command)?;
            match kernel::change(libc::RTM_NEWROUTE, command, &head, &attributes) {
                Err(Errno::ENETUNREACH) => {
                    return Err(Error::Failed(
                        2,
                        "Error: Nexthop has invalid gateway.".into(),
                    ));
                }
                other => other?,
            }
        }
        other => return unsupported(other),
    }
    Ok(())
}

fn is_cached(route: &Record) -> bool {
    word(&route.head, 2) & libc::RTM_F_CLONED != 0
}

/// What the filter has asked for is left out.
fn describe(links: &Links, route: &Record, filter: &RouteSpec) -> String {
    let [length, table, protocol, scope, kind] = [1, 4, 5, 6, 7].map(|index| route.head[index]);
    let (flags, destination) = (word(&route.head, 2), route.at(RTA_DST).0);
    let mut parts = Vec::from_iter((kind != RTN_UNICAST).then(|| TYPES.name(kind)));
    parts.push(match usize::from(length) {
        0 => "default".to_owned(),
        bits if bits == destination.len() * 8 => show_address(destination),
        bits => format!("{}/{bits}", show_address(destination)),
    });
    let shown =
        |kind| Some(route.at(kind).0).filter(|value| !value.is_empty() && !filter.has(kind));
    let stored = !is_cached(route);
    for (keyword, value) in [
        ("from", shown(libc::RTA_SRC).map(show_address)),
        ("via", shown(RTA_GATEWAY).map(show_address)),
        (
            "dev",
            shown(RTA_OIF).map(|index| links.name(word(index, 0))),
        ),
        (
            "table",
            (table != RT_TABLE_MAIN && filter.table != Some(table)).then(|| TABLES.name(table)),
        ),
        (
            "proto",
            (stored && protocol != RTPROT_BOOT && filter.protocol.is_none())
                .then(|| PROTOCOLS.name(protocol)),
        ),
        (
            "scope",
            (stored && scope != 0 && filter.scope.is_none()).then(|| SCOPES.name(scope)),
        ),
        ("src", shown(RTA_PREFSRC).map(show_address)),
        (
            "metric",
            shown(RTA_PRIORITY).map(|metric| word(metric, 0).to_string()),
        ),
        ("uid", route.number(RTA_UID).map(|uid| uid.to_string())),
    ] {
        parts.extend(value.map(|value| format!("{keyword} {value}")));
    }
    parts.extend(FLAGS.for_bits(flags).into_iter().map(str::to_owned));
    if !stored && route.head[0] == INET {
        parts.push("\n    cache".to_owned());
        let names = CACHE_FLAGS.for_bits(flags);
        parts.extend((!names.is_empty()).then(|| format!("<{}>", names.join(","))));
    }
    parts.push(shown(RTA_PREF).map_or_else(String::new, |value| {
        format!("pref {}", PREFERENCES.name(value[0]))
    }));
    parts.join(" ")
}
