//! DNS messages with exactly one question. The crate `simple-dns` does the wire format.

use simple_dns::rdata::OPT;
use simple_dns::{CLASS, Packet, PacketFlag, QCLASS, Question, RCODE, ResourceRecord, TYPE};

use crate::name;
use crate::record::{self, Record};

pub(crate) const MAX_BYTES: usize = 65535;

const FLAGS: [(PacketFlag, &str); 7] = [
    (PacketFlag::RESPONSE, "qr"),
    (PacketFlag::AUTHORITATIVE_ANSWER, "aa"),
    (PacketFlag::TRUNCATION, "tc"),
    (PacketFlag::RECURSION_DESIRED, "rd"),
    (PacketFlag::RECURSION_AVAILABLE, "ra"),
    (PacketFlag::AUTHENTIC_DATA, "ad"),
    (PacketFlag::CHECKING_DISABLED, "cd"),
];

/// The response codes by number.
pub(crate) const RCODES: [&str; 11] = [
    "NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED", "YXDOMAIN", "YXRRSET",
    "NXRRSET", "NOTAUTH", "NOTZONE",
];

pub(crate) fn rcode_name(rcode: RCODE) -> &'static str {
    RCODES.get(rcode as usize).unwrap_or(&"RESERVED")
}

#[derive(Clone)]
pub(crate) struct Message {
    pub id: u16,
    pub flags: PacketFlag,
    pub rcode: RCODE,
    /// The question's name: absolute, with its case preserved.
    pub name: String,
    pub kind: u16,
    pub class: QCLASS,
    pub answers: Vec<Record>,
    pub authority: Vec<Record>,
    pub additional: Vec<Record>,
    pub edns: Option<OPT<'static>>,
    /// The size on the wire; 0 unless the message was received.
    pub size_bytes: usize,
}

impl Message {
    /// A recursive query with a random ID.
    pub(crate) fn query(name: &str, kind: u16) -> Self {
        Self {
            id: u16::from_be_bytes(component::random()),
            flags: PacketFlag::RECURSION_DESIRED,
            rcode: RCODE::NoError,
            name: name::absolute(name),
            kind,
            class: CLASS::IN.into(),
            answers: Vec::new(),
            authority: Vec::new(),
            additional: Vec::new(),
            edns: None,
            size_bytes: 0,
        }
    }

    /// A response without records.
    pub(crate) fn reply(&self, rcode: RCODE) -> Self {
        let kept = PacketFlag::RECURSION_DESIRED | PacketFlag::CHECKING_DISABLED;
        Self {
            id: self.id,
            flags: self.flags & kept | PacketFlag::RESPONSE,
            rcode,
            class: self.class,
            ..Self::query(&self.name, self.kind)
        }
    }

    /// An authoritative response.
    pub(crate) fn answer(&self, answers: Vec<Record>) -> Self {
        let mut reply = self.reply(RCODE::NoError);
        reply.flags |= PacketFlag::AUTHORITATIVE_ANSWER;
        reply.answers = answers;
        reply
    }

    pub(crate) fn parse(bytes: &[u8]) -> Option<Self> {
        let packet = Packet::parse(bytes).ok()?;
        let [question] = &packet.questions[..] else {
            return None;
        };
        let record = |one: &ResourceRecord<'_>| Record {
            name: format!("{}.", one.name),
            ttl: one.ttl,
            data: one.rdata.clone().into_owned(),
        };
        Some(Self {
            id: packet.id(),
            flags: PacketFlag::all()
                .iter()
                .filter(|flag| packet.has_flags(*flag))
                .collect(),
            rcode: packet.rcode(),
            name: format!("{}.", question.qname),
            kind: question.qtype.into(),
            class: question.qclass,
            answers: packet.answers.iter().map(record).collect(),
            authority: packet.name_servers.iter().map(record).collect(),
            additional: packet.additional_records.iter().map(record).collect(),
            edns: packet.opt().cloned().map(OPT::into_owned),
            size_bytes: bytes.len(),
        })
    }

    /// Like CoreDNS, compresses names only if the message is too large, and then drops records.
    pub(crate) fn encode(&self, limit_bytes: usize) -> Vec<u8> {
        let all = self.answers.len() + self.authority.len() + self.additional.len();
        let plain = self.packet(all).build_bytes_vec().unwrap_or_default();
        if plain.len() <= limit_bytes {
            return plain;
        }
        let compress = |count| {
            let mut packet = self.packet(count);
            if count < all {
                packet.set_flags(PacketFlag::TRUNCATION);
            }
            packet.build_bytes_vec_compressed().unwrap_or_default()
        };
        compress(
            Vec::from_iter(1..=all).partition_point(|count| compress(*count).len() <= limit_bytes),
        )
    }

    /// The message with only its first `count` records.
    fn packet(&self, mut count: usize) -> Packet<'static> {
        let mut packet = Packet::new_query(self.id);
        packet.set_flags(self.flags);
        *packet.rcode_mut() = self.rcode;
        packet.opt_mut().clone_from(&self.edns);
        packet.questions.push(Question::new(
            name::to_wire(&self.name),
            TYPE::from(self.kind).into(),
            self.class,
            false,
        ));
        for (from, to) in [
            (&self.answers, &mut packet.answers),
            (&self.authority, &mut packet.name_servers),
            (&self.additional, &mut packet.additional_records),
        ] {
            for one in from.iter().take(count) {
                to.push(ResourceRecord::new(
                    name::to_wire(&one.name),
                    CLASS::IN,
                    one.ttl,
                    one.data.clone(),
                ));
            }
            count -= to.len();
        }
        packet
    }

    pub(crate) fn records_mut(&mut self) -> impl Iterator<Item = &mut Record> {
        self.answers
            .iter_mut()
            .chain(&mut self.authority)
            .chain(&mut self.additional)
    }

    pub(crate) fn flag_names(&self) -> Vec<&'static str> {
        FLAGS
            .iter()
            .filter(|(flag, _)| self.flags.contains(*flag))
            .map(|(_, name)| *name)
            .collect()
    }

    /// The DO bit. `simple-dns` 0.13 puts the high byte of the EDNS flags in `version`.
    pub(crate) fn wants_dnssec(&self) -> bool {
        self.edns
            .as_ref()
            .is_some_and(|edns| edns.version & 0x80 != 0)
    }

    pub(crate) fn has_soa(&self) -> bool {
        self.authority.iter().any(|one| one.kind() == record::SOA)
    }

    /// CoreDNS's class of a response: `success`, `denial` or `error`.
    pub(crate) fn response_class(&self) -> &'static str {
        match self.rcode {
            RCODE::NoError if self.answers.is_empty() && self.has_soa() => "denial",
            RCODE::NoError => "success",
            RCODE::NameError if self.answers.is_empty() => "denial",
            _ => "error",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// RFC 1035, section 4.1.
    #[test]
    fn a_query_has_the_standard_layout() {
        let query = Message {
            id: 0x1234,
            ..Message::query("a.Org", record::SRV)
        };
        let expected = b"\x12\x34\x01\0\0\x01\0\0\0\0\0\0\x01a\x03Org\0\0\x21\0\x01";
        assert_eq!(query.encode(512), expected);
    }

    /// The header and the question take 23 bytes, and each record 21, or 16 if compressed.
    #[test]
    fn a_response_is_compressed_and_then_truncated_to_fit() {
        let record = Record::address("a.org.", 5, [10, 0, 0, 1].into());
        for (records, size, kept) in [(23, 506, 23), (24, 407, 24), (30, 503, 30), (31, 503, 30)] {
            let response = Message::query("a.org", record::A).answer(vec![record.clone(); records]);
            let parsed = Message::parse(&response.encode(512)).unwrap();
            assert_eq!((parsed.size_bytes, parsed.answers.len()), (size, kept));
            assert_eq!(
                parsed.flags.contains(PacketFlag::TRUNCATION),
                kept < records
            );
        }
    }
}
