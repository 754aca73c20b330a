//! Turns sets, chains and rules into netlink requests.

use ipnet::Ipv4Net;
use nix::libc::{NLM_F_APPEND, NLM_F_CREATE};

use super::{Chain, Element, Field, Rule, Set, SetKind, Statement, Value, Verdict, uapi::*};
use crate::netfilter::{IPV4, Messages, head};
use register::FIRST;

const MAX_COMMENT_BYTES: usize = 128;
/// Keeps a list of the largest elements below the 64 KiB of an attribute.
pub(crate) const ELEMENTS_PER_MESSAGE: usize = 128;

/// The requests for one table.
pub(crate) struct Requests {
    pub table: &'static str,
    pub messages: Messages,
    /// How many sets the table has ever had. It numbers anonymous maps, for which the kernel would
    /// otherwise search a free name, in quadratic time.
    pub set_count: u32,
}

impl Requests {
    fn push(&mut self, kind: u16, flags: i32, fill: &dyn Fn(&mut Messages)) {
        self.messages.message(kind, flags, &head(IPV4), &|out| {
            out.text(TABLE, self.table);
            fill(out);
        });
    }

    pub(crate) fn add_table(&mut self, text: &str) {
        self.push(message::NEW_TABLE, NLM_F_CREATE, &|out| {
            comment(out, table::USERDATA, userdata::COMMENT, text)
        });
    }

    /// Deletes the table if it exists.
    pub(crate) fn delete_table(&mut self) {
        self.add_table("");
        self.push(message::DELETE_TABLE, 0, &|_| {});
    }

    /// Adds a chain without its rules.
    pub(crate) fn add_chain(&mut self, new: &Chain) {
        self.push(message::NEW_CHAIN, NLM_F_CREATE, &|out| {
            out.text(chain::NAME, &new.name);
            comment(out, chain::USERDATA, userdata::COMMENT, new.comment);
            if let Some(base) = &new.base {
                out.text(chain::TYPE, base.kind);
                out.nest(chain::HOOK, &|out| {
                    out.number(hook::NUMBER, base.hook as u32);
                    out.number(hook::PRIORITY, base.priority as u32);
                });
            }
        });
    }

    pub(crate) fn flush_chain(&mut self, name: &str) {
        self.push(message::DELETE_RULE, 0, &|out| out.text(rule::CHAIN, name));
    }

    pub(crate) fn delete_chain(&mut self, name: &str) {
        self.push(message::DELETE_CHAIN, 0, &|out| out.text(chain::NAME, name));
    }

    /// Adds a set without its elements.
    pub(crate) fn add_set(&mut self, new: &Set) {
        self.push_set(&new.name, &|out| {
            out.number(set::KEY_TYPE, type_of(new.key));
            out.number(
                set::KEY_LENGTH,
                match new.key {
                    [Field::Protocol] => 1,
                    [Field::Port] => 2,
                    fields => 4 * fields.len() as u32,
                },
            );
            comment(out, set::USERDATA, userdata::SET_COMMENT, new.comment);
            match new.kind {
                SetKind::Plain => {}
                SetKind::VerdictMap => {
                    out.number(set::FLAGS, set_flag::MAP);
                    out.number(set::DATA_TYPE, datatype::VERDICT);
                }
                SetKind::Dynamic { timeout_seconds } => {
                    out.number(set::FLAGS, set_flag::DYNAMIC | set_flag::TIMEOUT);
                    out.bytes(
                        set::TIMEOUT,
                        &(u64::from(timeout_seconds) * 1000).to_be_bytes(),
                    );
                }
            }
        });
    }

    fn push_set(&mut self, name: &str, fill: &dyn Fn(&mut Messages)) {
        self.set_count = self.set_count.wrapping_add(1);
        let id = self.set_count;
        self.push(message::NEW_SET, NLM_F_CREATE, &|out| {
            out.text(set::NAME, name);
            out.number(set::ID, id);
            fill(out);
        });
    }

    pub(crate) fn delete_set(&mut self, name: &str) {
        self.push(message::DELETE_SET, 0, &|out| out.text(set::NAME, name));
    }

    pub(crate) fn add_elements(&mut self, set: &str, new: &[(&Vec<Value>, &Element)]) {
        self.push_elements(message::NEW_ELEMENTS, set, new.len(), &|out, index| {
            let (key, new) = new[index];
            value(out, element::KEY, &concatenate(key));
            comment(out, element::USERDATA, userdata::COMMENT, &new.comment);
            if let Some(to) = &new.verdict {
                verdict(out, element::DATA, to);
            }
        });
    }

    pub(crate) fn delete_element(&mut self, set: &str, key: &[Value]) {
        self.push_elements(message::DELETE_ELEMENTS, set, 1, &|out, _| {
            value(out, element::KEY, &concatenate(key))
        });
    }

    fn push_elements(
        &mut self,
        kind: u16,
        set: &str,
        count: usize,
        fill: &dyn Fn(&mut Messages, usize),
    ) {
        for start in (0..count).step_by(ELEMENTS_PER_MESSAGE) {
            self.push(kind, 0, &|out| {
                out.text(elements::SET, set);
                out.nest(elements::LIST, &|out| {
                    for index in start..count.min(start + ELEMENTS_PER_MESSAGE) {
                        out.nest(LIST_ITEM, &|out| fill(out, index));
                    }
                });
            });
        }
    }

    pub(crate) fn add_rule(&mut self, chain: &str, new: &Rule) {
        // Both statements that need a map end their rule.
        let map = match new.statements.last() {
            Some(Statement::RandomVerdict(verdicts)) => {
                self.add_anonymous_map(datatype::VERDICT, verdicts.len(), &|out, index| {
                    verdict(out, element::DATA, &verdicts[index])
                })
            }
            Some(Statement::Dnat(targets)) if targets.len() > 1 => {
                let data_type = type_of(&[Field::Destination, Field::Port]);
                self.add_anonymous_map(data_type, targets.len(), &|out, index| {
                    let target = [
                        Value::Address(*targets[index].ip()),
                        Value::Port(targets[index].port()),
                    ];
                    value(out, element::DATA, &concatenate(&target));
                })
            }
            _ => String::new(),
        };
        self.push(message::NEW_RULE, NLM_F_CREATE | NLM_F_APPEND, &|out| {
            out.text(rule::CHAIN, chain);
            comment(out, rule::USERDATA, userdata::COMMENT, &new.comment);
            out.nest(rule::EXPRESSIONS, &|out| {
                for statement in &new.statements {
                    Expressions(out).statement(statement, &map);
                }
            });
        });
    }

    /// Adds a map with the keys `0..count`, and returns its name.
    fn add_anonymous_map(
        &mut self,
        data_type: u32,
        count: usize,
        fill: &dyn Fn(&mut Messages, usize),
    ) -> String {
        let name = format!("__map{}", self.set_count);
        self.push_set(&name, &|out| {
            out.number(
                set::FLAGS,
                set_flag::ANONYMOUS | set_flag::CONSTANT | set_flag::MAP,
            );
            out.number(set::KEY_TYPE, datatype::INTEGER);
            out.number(set::KEY_LENGTH, 4);
            out.number(set::DATA_TYPE, data_type);
            // An address and a port. The kernel ignores the length for verdicts.
            out.number(set::DATA_LENGTH, 8);
            out.nest(set::DESCRIPTION, &|out| {
                out.number(set::DESCRIPTION_SIZE, count as u32)
            });
            let [a, b, c, d] = userdata::HOST_ENDIAN.to_ne_bytes();
            out.bytes(
                set::USERDATA,
                &[userdata::SET_KEY_BYTE_ORDER, 4, a, b, c, d],
            );
        });
        self.push_elements(message::NEW_ELEMENTS, &name, count, &|out, index| {
            value(out, element::KEY, &(index as u32).to_ne_bytes());
            fill(out, index);
        });
        name
    }
}

fn type_of(fields: &[Field]) -> u32 {
    fields.iter().fold(0, |code, field| {
        let part = match field {
            Field::Source | Field::Destination => datatype::ADDRESS,
            Field::Protocol => datatype::PROTOCOL,
            Field::Port => datatype::PORT,
        };
        code << datatype::BITS | part
    })
}

/// Each of several values is padded to the size of a register.
fn concatenate(values: &[Value]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(4 * values.len());
    for value in values {
        match value {
            Value::Address(address) => bytes.extend_from_slice(&address.octets()),
            Value::Protocol(protocol) => bytes.push(*protocol as u8),
            Value::Port(port) => bytes.extend_from_slice(&port.to_be_bytes()),
        }
        if values.len() > 1 {
            bytes.resize(bytes.len().next_multiple_of(4), 0);
        }
    }
    bytes
}

fn comment(out: &mut Messages, attribute: u16, tag: u8, text: &str) {
    if !text.is_empty() {
        let text = &text.as_bytes()[..text.len().min(MAX_COMMENT_BYTES)];
        out.bytes(
            attribute,
            &[&[tag, text.len() as u8 + 1], text, &[0]].concat(),
        );
    }
}

fn value(out: &mut Messages, attribute: u16, bytes: &[u8]) {
    out.nest(attribute, &|out| out.bytes(data::VALUE, bytes));
}

fn verdict(out: &mut Messages, attribute: u16, to: &Verdict) {
    let (code, chain) = match to {
        Verdict::Accept => (verdict::ACCEPT, None),
        Verdict::Drop => (verdict::DROP, None),
        Verdict::Return => (verdict::RETURN, None),
        Verdict::Jump(chain) => (verdict::JUMP, Some(chain)),
        Verdict::Goto(chain) => (verdict::GOTO, Some(chain)),
    };
    out.nest(attribute, &|out| {
        out.nest(data::VERDICT, &|out| {
            out.number(verdict::CODE, code as u32);
            if let Some(chain) = chain {
                out.text(verdict::CHAIN, chain);
            }
        })
    });
}

/// Compiles statements for the kernel's virtual machine. Operands start in the first register.
struct Expressions<'a>(&'a mut Messages);

impl Expressions<'_> {
    /// `map` is the name of the rule's anonymous map.
    fn statement(&mut self, statement: &Statement, map: &str) -> &mut Self {
        match statement {
            Statement::InCidr(field, cidr) => self.load(&[*field]).compare_cidr(cmp::EQUAL, *cidr),
            Statement::NotInCidr(field, cidr) => {
                self.load(&[*field]).compare_cidr(cmp::NOT_EQUAL, *cidr)
            }
            Statement::IsLocal(field) => self.is_local(*field),
            Statement::Protocol(protocol) => self
                .load(&[Field::Protocol])
                .compare(cmp::EQUAL, &[*protocol as u8]),
            Statement::Ports(first, last) => self.load(&[Field::Port]).between(*first, *last),
            Statement::InSet(fields, set) => self.load(fields).look_up(set, None),
            Statement::InputInterface(prefix) => self.interface(meta::IIFNAME, prefix),
            Statement::OutputInterface(prefix) => self.interface(meta::OIFNAME, prefix),
            Statement::New => self.load_conntrack(ct::STATE).has_bits(ct::NEW),
            Statement::Established => self
                .load_conntrack(ct::STATE)
                .has_bits(ct::ESTABLISHED | ct::RELATED),
            Statement::WasDnatted => self.load_conntrack(ct::STATUS).has_bits(ct::DNAT),
            Statement::HasMark(bits) => self.mark(meta::TO).has_bits(*bits),
            Statement::SetMark(bits) => self.mark(meta::TO).bitwise(!bits, *bits).mark(meta::FROM),
            Statement::ToggleMark(bits) => self.mark(meta::TO).bitwise(!0, *bits).mark(meta::FROM),
            Statement::Update(fields, set) => {
                let numbers = [(dynset::OPERATION, dynset::UPDATE), (dynset::FROM, FIRST)];
                self.load(fields)
                    .push_with("dynset", &numbers, &|out| out.text(dynset::SET, set))
            }
            Statement::VerdictMap(fields, set) => {
                self.load(fields).look_up(set, Some(register::VERDICT))
            }
            // The kernel compares bytes. Random ones need no conversion to the network's order.
            Statement::RandomBelow(limit) => self
                .push("meta", &[(meta::KEY, meta::RANDOM), (meta::TO, FIRST)])
                .compare(cmp::BELOW, &limit.to_be_bytes()),
            Statement::RandomVerdict(verdicts) => self
                .random(verdicts.len())
                .look_up(map, Some(register::VERDICT)),
            Statement::Dnat(targets) => self.dnat(targets, map),
            Statement::Masquerade => self.push("masq", &[(masq::FLAGS, masq::FULLY_RANDOM)]),
            Statement::Reject => {
                self.push_with("reject", &[(reject::TYPE, reject::ICMP)], &|out| {
                    out.bytes(reject::CODE, &[reject::PORT_UNREACHABLE])
                })
            }
            Statement::Verdict(to) => {
                self.push_with("immediate", &[(immediate::TO, register::VERDICT)], &|out| {
                    verdict(out, immediate::DATA, to)
                })
            }
        }
    }

    fn push(&mut self, name: &str, numbers: &[(u16, u32)]) -> &mut Self {
        self.push_with(name, numbers, &|_| {})
    }

    fn push_with(
        &mut self,
        name: &str,
        numbers: &[(u16, u32)],
        rest: &dyn Fn(&mut Messages),
    ) -> &mut Self {
        self.0.nest(LIST_ITEM, &|out| {
            out.text(expression::NAME, name);
            out.nest(expression::DATA, &|out| {
                for &(attribute, number) in numbers {
                    out.number(attribute, number);
                }
                rest(out);
            });
        });
        self
    }

    fn load(&mut self, fields: &[Field]) -> &mut Self {
        for (field, to) in fields.iter().zip(FIRST..) {
            match field {
                Field::Source => self.load_payload(payload::NETWORK, 12, 4, to),
                Field::Destination => self.load_payload(payload::NETWORK, 16, 4, to),
                Field::Port => self.load_payload(payload::TRANSPORT, 2, 2, to),
                Field::Protocol => self.push("meta", &[(meta::KEY, meta::L4PROTO), (meta::TO, to)]),
            };
        }
        self
    }

    fn load_payload(&mut self, base: u32, offset: u32, length: u32, to: u32) -> &mut Self {
        use payload::*;
        let numbers = [(TO, to), (BASE, base), (OFFSET, offset), (LENGTH, length)];
        self.push("payload", &numbers)
    }

    fn load_conntrack(&mut self, key: u32) -> &mut Self {
        self.push("ct", &[(ct::KEY, key), (ct::TO, FIRST)])
    }

    fn load_constant(&mut self, bytes: &[u8], to: u32) -> &mut Self {
        self.push_with("immediate", &[(immediate::TO, to)], &|out| {
            value(out, immediate::DATA, bytes)
        })
    }

    /// Copies the packet's mark to or from the register.
    fn mark(&mut self, direction: u16) -> &mut Self {
        self.push("meta", &[(meta::KEY, meta::MARK), (direction, FIRST)])
    }

    fn random(&mut self, count: usize) -> &mut Self {
        use numgen::*;
        let numbers = [(TO, FIRST), (MODULUS, count as u32), (TYPE, RANDOM)];
        self.push("numgen", &numbers)
    }

    fn bitwise(&mut self, mask: u32, xor: u32) -> &mut Self {
        use bitwise::*;
        let numbers = [(FROM, FIRST), (TO, FIRST), (LENGTH, 4)];
        self.push_with("bitwise", &numbers, &|out| {
            value(out, MASK, &mask.to_ne_bytes());
            value(out, XOR, &xor.to_ne_bytes());
        })
    }

    fn compare(&mut self, operator: u32, bytes: &[u8]) -> &mut Self {
        let numbers = [(cmp::FROM, FIRST), (cmp::OPERATOR, operator)];
        self.push_with("cmp", &numbers, &|out| value(out, cmp::DATA, bytes))
    }

    fn compare_cidr(&mut self, operator: u32, cidr: Ipv4Net) -> &mut Self {
        if cidr.prefix_len() < 32 {
            self.bitwise(cidr.netmask().to_bits().to_be(), 0);
        }
        self.compare(operator, &cidr.network().octets())
    }

    fn between(&mut self, first: u16, last: u16) -> &mut Self {
        if first == last {
            return self.compare(cmp::EQUAL, &first.to_be_bytes());
        }
        self.compare(cmp::AT_LEAST, &first.to_be_bytes())
            .compare(cmp::AT_MOST, &last.to_be_bytes())
    }

    fn has_bits(&mut self, bits: u32) -> &mut Self {
        self.bitwise(bits, 0).compare(cmp::NOT_EQUAL, &[0; 4])
    }

    fn interface(&mut self, key: u32, prefix: &str) -> &mut Self {
        self.push("meta", &[(meta::KEY, key), (meta::TO, FIRST)])
            .compare(cmp::EQUAL, prefix.as_bytes())
    }

    fn is_local(&mut self, field: Field) -> &mut Self {
        use fib::*;
        let side = match field {
            Field::Source => SOURCE,
            _ => DESTINATION,
        };
        self.push("fib", &[(TO, FIRST), (RESULT, ADDRESS_TYPE), (FLAGS, side)])
            .compare(cmp::EQUAL, &LOCAL.to_ne_bytes())
    }

    /// `to` is the register for a map's data.
    fn look_up(&mut self, set: &str, to: Option<u32>) -> &mut Self {
        self.push_with("lookup", &[(lookup::FROM, FIRST)], &|out| {
            out.text(lookup::SET, set);
            if let Some(to) = to {
                out.number(lookup::TO, to);
            }
        })
    }

    fn dnat(&mut self, targets: &[std::net::SocketAddrV4], map: &str) -> &mut Self {
        use nat::*;
        match targets {
            [only] => self
                .load_constant(&only.ip().octets(), FIRST)
                .load_constant(&only.port().to_be_bytes(), FIRST + 1),
            _ => self.random(targets.len()).look_up(map, Some(FIRST)),
        };
        let numbers = [
            (TYPE, DESTINATION),
            (FAMILY, IPV4.into()),
            (ADDRESS, FIRST),
            (PORT, FIRST + 1),
        ];
        self.push("nat", &numbers)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Protocol, decompile, parse_cidr};
    use super::*;
    use crate::netfilter::Attribute;

    #[test]
    fn statements_decompile_to_the_syntax_of_nft() {
        use Statement as S;
        let cidr = |text| parse_cidr(text).unwrap();
        let jump = S::Verdict(Verdict::Jump("next".into()));
        let pair = &[Field::Destination, Field::Port];
        for (statements, expected) in [
            (
                vec![S::InCidr(Field::Source, cidr("10.1.2.3/12"))],
                "ip saddr 10.0.0.0/12",
            ),
            (
                vec![S::NotInCidr(Field::Destination, cidr("10.1.2.3/32"))],
                "ip daddr != 10.1.2.3",
            ),
            (
                vec![S::IsLocal(Field::Source), S::Reject],
                "fib saddr type local reject",
            ),
            (
                vec![S::InputInterface("cali"), jump],
                "iifname \"cali*\" jump next",
            ),
            (
                vec![S::Protocol(Protocol::Tcp), S::Ports(80, 80)],
                "tcp dport 80",
            ),
            (
                vec![S::Protocol(Protocol::Udp), S::Ports(80, 90)],
                "udp dport 80-90",
            ),
            (
                vec![S::InSet(pair, "pairs".into())],
                "ip daddr . th dport @pairs",
            ),
            (vec![S::RandomBelow(258)], "meta random < 258"),
            (vec![S::Established], "ct state established,related"),
            (
                vec![S::WasDnatted, S::Masquerade],
                "ct status dnat masquerade fully-random",
            ),
            (
                vec![S::SetMark(0x4000)],
                "meta mark set meta mark | 0x00004000",
            ),
            (
                vec![S::ToggleMark(0x4000)],
                "meta mark set meta mark ^ 0x00004000",
            ),
            (
                vec![S::Dnat(vec!["10.0.0.1:80".parse().unwrap()])],
                "dnat to 10.0.0.1:80",
            ),
        ] {
            let mut encoded = Messages::default();
            for statement in &statements {
                Expressions(&mut encoded).statement(statement, "");
            }
            let sets = [("pairs".to_owned(), ("@pairs".to_owned(), 8))].into();
            let found = decompile::statements(Attribute(&encoded.0), &sets);
            assert_eq!(found.join(" "), expected);
        }
    }
}
