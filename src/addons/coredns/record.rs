//! Resource records of class IN, and their form in zone files (RFC 1035, section 5).

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use simple_dns::rdata::{self, RData};
use simple_dns::{CharacterString, Name, QTYPE};

use crate::name;

pub(crate) const A: u16 = 1;
pub(crate) const NS: u16 = 2;
pub(crate) const CNAME: u16 = 5;
pub(crate) const SOA: u16 = 6;
pub(crate) const PTR: u16 = 12;
pub(crate) const HINFO: u16 = 13;
pub(crate) const MX: u16 = 15;
pub(crate) const TXT: u16 = 16;
pub(crate) const AAAA: u16 = 28;
pub(crate) const SRV: u16 = 33;
pub(crate) const IXFR: u16 = 251;
pub(crate) const AXFR: u16 = 252;
pub(crate) const ANY: u16 = 255;
const CAA: u16 = 257;

pub(crate) fn type_name(kind: u16) -> String {
    match QTYPE::try_from(kind) {
        Ok(QTYPE::TYPE(kind)) => format!("{kind:?}"),
        Ok(kind) => format!("{kind:?}"),
        Err(_) => format!("TYPE{kind}"),
    }
}

/// Ignores case.
pub(crate) fn parse_type(text: &str) -> Option<u16> {
    (A..=CAA)
        .find(|kind| QTYPE::try_from(*kind).is_ok() && type_name(*kind).eq_ignore_ascii_case(text))
}

#[derive(Clone, PartialEq)]
pub(crate) struct Record {
    pub name: String,
    pub ttl: u32,
    pub data: RData<'static>,
}

impl Record {
    pub(crate) fn address(name: &str, ttl: u32, address: IpAddr) -> Self {
        let data = match address {
            IpAddr::V4(ip) => RData::A(ip.into()),
            IpAddr::V6(ip) => RData::AAAA(ip.into()),
        };
        Self {
            name: name.into(),
            ttl,
            data,
        }
    }

    /// `data` is written as in a zone file. `None` if it is malformed, or its type is not supported.
    pub(crate) fn new(name: &str, ttl: u32, kind: u16, data: &str) -> Option<Self> {
        let host = |text: &str| {
            name::syntax_error(text)
                .is_none()
                .then(|| name::to_wire(text))
        };
        let data = match (kind, &data.split_whitespace().collect::<Vec<_>>()[..]) {
            (A, [ip]) => RData::A(ip.parse::<Ipv4Addr>().ok()?.into()),
            (AAAA, [ip]) => RData::AAAA(ip.parse::<Ipv6Addr>().ok()?.into()),
            (CNAME, [target]) => RData::CNAME(host(target)?.into()),
            (NS, [target]) => RData::NS(host(target)?.into()),
            (PTR, [target]) => RData::PTR(host(target)?.into()),
            (MX, [preference, target]) => RData::MX(rdata::MX {
                preference: preference.parse().ok()?,
                exchange: host(target)?,
            }),
            (SRV, [priority, weight, port, target]) => RData::SRV(rdata::SRV {
                priority: priority.parse().ok()?,
                weight: weight.parse().ok()?,
                port: port.parse().ok()?,
                target: host(target)?,
            }),
            (SOA, [server, mailbox, serial, refresh, retry, expire, minimum]) => {
                RData::SOA(rdata::SOA {
                    mname: host(server)?,
                    rname: host(mailbox)?,
                    serial: serial.parse().ok()?,
                    refresh: refresh.parse().ok()?,
                    retry: retry.parse().ok()?,
                    expire: expire.parse().ok()?,
                    minimum: minimum.parse().ok()?,
                })
            }
            (TXT, [_, ..]) => RData::TXT(parse_strings(data)?),
            _ => return None,
        };
        Some(Self {
            name: name.into(),
            ttl,
            data,
        })
    }

    /// Parses `NAME [TTL] [IN] TYPE DATA`.
    pub(crate) fn parse(line: &str) -> Option<Self> {
        let (owner, mut rest) = line.trim().split_once(char::is_whitespace)?;
        let mut ttl = 3600;
        while name::syntax_error(owner).is_none() {
            let word;
            (word, rest) = rest.trim().split_once(char::is_whitespace)?;
            match parse_type(word) {
                Some(TXT) => return Self::new(&name::absolute(owner), ttl, TXT, rest),
                Some(kind) => {
                    return Self::new(
                        &name::absolute(owner),
                        ttl,
                        kind,
                        &rest.replace(['(', ')'], " "),
                    );
                }
                None if word.eq_ignore_ascii_case("IN") => {}
                None => ttl = word.parse().ok()?,
            }
        }
        None
    }

    pub(crate) fn kind(&self) -> u16 {
        self.data.type_code().into()
    }

    /// The data as a zone file has it.
    pub(crate) fn text(&self) -> String {
        match &self.data {
            RData::A(a) => Ipv4Addr::from(a.address).to_string(),
            RData::AAAA(a) => Ipv6Addr::from(a.address).to_string(),
            RData::CNAME(rdata::CNAME(name))
            | RData::NS(rdata::NS(name))
            | RData::PTR(rdata::PTR(name)) => format!("{name}."),
            RData::MX(mx) => format!("{} {}.", mx.preference, mx.exchange),
            RData::SRV(srv) => format!(
                "{} {} {} {}.",
                srv.priority, srv.weight, srv.port, srv.target
            ),
            RData::SOA(soa) => format!(
                "{}. {}. {} {} {} {} {}",
                soa.mname, soa.rname, soa.serial, soa.refresh, soa.retry, soa.expire, soa.minimum
            ),
            RData::TXT(txt) => {
                let strings = txt.iter_raw().map(|(key, value)| match value {
                    Some(value) => go::quote(&[key, b"=", value].concat()),
                    None => go::quote(key),
                });
                strings.collect::<Vec<_>>().join(" ")
            }
            _ => "; kubedrill can't print this type".into(),
        }
    }

    /// The name that the record points to.
    pub(crate) fn target_mut(&mut self) -> Option<&mut Name<'static>> {
        Some(match &mut self.data {
            RData::CNAME(rdata::CNAME(name))
            | RData::NS(rdata::NS(name))
            | RData::PTR(rdata::PTR(name)) => name,
            RData::MX(mx) => &mut mx.exchange,
            RData::SRV(srv) => &mut srv.target,
            RData::SOA(soa) => &mut soa.mname,
            _ => return None,
        })
    }
}

/// Parses words and quoted strings, with the escapes `\X` and `\DDD`.
fn parse_strings(text: &str) -> Option<rdata::TXT<'static>> {
    let mut strings = rdata::TXT::new();
    let mut rest = text.as_bytes().trim_ascii_start();
    while let Some(first) = rest.first() {
        let is_quoted = *first == b'"';
        rest = &rest[usize::from(is_quoted)..];
        let mut string = Vec::new();
        let is_end = |byte: u8| byte == b'"' || !is_quoted && byte.is_ascii_whitespace();
        while rest.first().is_some_and(|byte| !is_end(*byte)) {
            let (byte, length) = match rest {
                [b'\\', b'0'..=b'9', b'0'..=b'9', b'0'..=b'9', ..] => {
                    (str::from_utf8(&rest[1..4]).ok()?.parse().ok()?, 4)
                }
                [b'\\', byte, ..] => (*byte, 2),
                _ => (rest[0], 1),
            };
            string.push(byte);
            rest = &rest[length..];
        }
        if is_quoted {
            rest = rest.strip_prefix(b"\"")?;
        }
        rest = rest.trim_ascii_start();
        strings.add_char_string(CharacterString::new(&string).ok()?.into_owned());
    }
    Some(strings)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// RFC 1035, section 5.1, and RFC 2782 for SRV.
    #[test]
    fn zone_file_lines_are_parsed() {
        #[rustfmt::skip]
        let table = [
            ("a.org. 60 IN A 10.0.0.1", "a.org. 60 A 10.0.0.1"),
            ("a.org. in 60 a 10.0.0.1", "a.org. 60 A 10.0.0.1"),
            ("a.org AAAA 2001:db8:0:0:0:0:0:1", "a.org. 3600 AAAA 2001:db8::1"),
            ("a.org. 5 CNAME b.org.", "a.org. 5 CNAME b.org."),
            ("a.org. 5 MX 10 mail.org.", "a.org. 5 MX 10 mail.org."),
            ("_x._tcp.org. 5 SRV 0 1 9 b.org.", "_x._tcp.org. 5 SRV 0 1 9 b.org."),
            ("org. 5 SOA ns.org. me.org. (1 2 3 4 5)", "org. 5 SOA ns.org. me.org. 1 2 3 4 5"),
            (r#"a.org. 5 TXT one "two (2)" k=v"#, r#"a.org. 5 TXT "one" "two (2)" "k=v""#),
            (r#"a.org. 5 TXT "say \"hi\"""#, r#"a.org. 5 TXT "say \"hi\"""#),
            (r"a.org. 5 TXT a\ b \065\\", r#"a.org. 5 TXT "a b" "A\\""#),
        ];
        for (line, expected) in table {
            let record = Record::parse(line).expect(line);
            let (kind, data) = (type_name(record.kind()), record.text());
            assert_eq!(
                format!("{} {} {kind} {data}", record.name, record.ttl),
                expected
            );
        }
    }

    #[test]
    fn malformed_lines_are_rejected() {
        for line in [
            "a.org. A",
            "a.org. A ::1",
            "a.org. AAAA 10.0.0.1",
            "a..org. A 10.0.0.1",
            "a.org. -1 A 10.0.0.1",
            "a.org. MX mail.org.",
            "a.org. SRV 0 1 65536 b.org.",
            "a.org. TXT \"open",
            r"a.org. TXT \256",
        ] {
            assert!(Record::parse(line).is_none(), "{line}");
        }
    }
}
