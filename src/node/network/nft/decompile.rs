//! Turns the kernel's expressions and values back into nft's syntax. It covers everything that
//! [`Statement`](super::Statement) can produce; other expressions are shown as `[name]`.

use std::{collections::BTreeMap, net::Ipv4Addr};

use data_encoding::HEXLOWER;

use super::uapi::*;
use crate::netfilter::Attribute;

/// For each set's name: how rules show it, and the length of its keys in bytes.
pub(crate) type Sets = BTreeMap<String, (String, u32)>;

const STATES: [(u32, &str); 4] = [
    (1, "invalid"),
    (ct::ESTABLISHED, "established"),
    (ct::RELATED, "related"),
    (ct::NEW, "new"),
];

/// What a register holds.
#[derive(Clone, Default)]
struct Operand<'a> {
    /// The expression that was loaded; empty for a constant.
    text: String,
    constant: &'a [u8],
    /// The mask and the XOR that were applied afterwards.
    bitwise: Option<(u32, u32)>,
}

#[derive(Default)]
struct Decompiler<'a> {
    registers: BTreeMap<u32, Operand<'a>>,
    statements: Vec<String>,
}

/// The statements of a rule.
pub(crate) fn statements(expressions: Attribute<'_>, sets: &Sets) -> Vec<String> {
    let mut decompiler = Decompiler::default();
    for (_, item) in expressions.children() {
        let name = item.at(expression::NAME).text();
        let operands = item.at(expression::DATA);
        if let Some((to, operand)) = decompiler.load(&name, operands, sets) {
            decompiler
                .registers
                .insert(register(operands.at(to)), operand);
        } else {
            let statement = decompiler.statement(&name, operands, sets);
            decompiler
                .statements
                .push(statement.unwrap_or(format!("[{name}]")));
        }
    }
    decompiler.statements
}

/// The kernel reports every fourth register by the number of the 16-byte one that it starts.
fn register(attribute: Attribute<'_>) -> u32 {
    match attribute.number() {
        wide @ 1..=4 => register::FIRST + 4 * (wide - 1),
        narrow => narrow,
    }
}

impl<'a> Decompiler<'a> {
    fn read(&self, from: Attribute<'_>) -> Option<Operand<'a>> {
        self.registers.get(&register(from)).cloned()
    }

    /// The key that is looked up in a set, and the set's text.
    fn key(
        &self,
        from: Attribute<'_>,
        set: Attribute<'_>,
        sets: &Sets,
    ) -> Option<(String, String)> {
        let (first, (set, length)) = (register(from), sets.get(&set.text())?);
        let parts = self.registers.range(first..first + length.div_ceil(4));
        let parts: Vec<_> = parts.map(|(_, part)| part.text.as_str()).collect();
        Some((parts.join(" . "), set.clone()))
    }

    /// If an expression writes a data register: the attribute that names it, and its new contents.
    fn load(&self, name: &str, operands: Attribute<'a>, sets: &Sets) -> Option<(u16, Operand<'a>)> {
        let number = |attribute| operands.at(attribute).number();
        let bytes = |attribute| operands.at(attribute).at(data::VALUE).0;
        let mut operand = Operand::default();
        let (to, text) = match name {
            "payload" => match [payload::BASE, payload::OFFSET, payload::LENGTH].map(number) {
                [payload::NETWORK, 12, 4] => (payload::TO, "ip saddr"),
                [payload::NETWORK, 16, 4] => (payload::TO, "ip daddr"),
                [payload::TRANSPORT, 2, 2] => (payload::TO, "th dport"),
                _ => (payload::TO, "[payload]"),
            },
            "meta" => match number(meta::KEY) {
                meta::MARK => (meta::TO, "meta mark"),
                meta::L4PROTO => (meta::TO, "meta l4proto"),
                meta::RANDOM => (meta::TO, "meta random"),
                meta::IIFNAME => (meta::TO, "iifname"),
                meta::OIFNAME => (meta::TO, "oifname"),
                _ => (meta::TO, "[meta]"),
            },
            "ct" if number(ct::KEY) == ct::STATE => (ct::TO, "ct state"),
            "ct" if number(ct::KEY) == ct::STATUS => (ct::TO, "ct status"),
            "fib" if number(fib::FLAGS) == fib::SOURCE => (fib::TO, "fib saddr type"),
            "fib" => (fib::TO, "fib daddr type"),
            "numgen" if number(numgen::TYPE) == numgen::RANDOM => {
                operand.text = format!("numgen random mod {}", number(numgen::MODULUS));
                (numgen::TO, "")
            }
            "lookup" => {
                let (key, map) =
                    self.key(operands.at(lookup::FROM), operands.at(lookup::SET), sets)?;
                operand.text = format!("{key} map {map}");
                (lookup::TO, "")
            }
            "immediate" => {
                operand.constant = bytes(immediate::DATA);
                (immediate::TO, "")
            }
            "bitwise" => {
                operand = self.read(operands.at(bitwise::FROM))?;
                operand.bitwise = Some((native(bytes(bitwise::MASK)), native(bytes(bitwise::XOR))));
                (bitwise::TO, "")
            }
            _ => return None,
        };
        operand.text += text;
        (number(to) != register::VERDICT).then_some((to, operand))
    }

    fn statement(&mut self, name: &str, operands: Attribute<'_>, sets: &Sets) -> Option<String> {
        let at = |attribute| operands.at(attribute);
        Some(match name {
            "cmp" => self.comparison(
                self.read(at(cmp::FROM))?,
                at(cmp::OPERATOR).number(),
                at(cmp::DATA).at(data::VALUE).0,
            )?,
            "lookup" => match self.key(at(lookup::FROM), at(lookup::SET), sets)? {
                (key, map) if at(lookup::TO).exists() => format!("{key} vmap {map}"),
                (key, set) if at(lookup::FLAGS).number() != 0 => format!("{key} != {set}"),
                (key, set) => match key.strip_suffix("th dport") {
                    Some(start) => format!("{start}{} dport {set}", self.take_protocol()),
                    None => format!("{key} {set}"),
                },
            },
            "dynset" if at(dynset::OPERATION).number() == dynset::UPDATE => {
                let (key, set) = self.key(at(dynset::FROM), at(dynset::SET), sets)?;
                format!("update {set} {{ {key} }}")
            }
            "meta" if at(meta::KEY).number() == meta::MARK => {
                let operand = self.read(at(meta::FROM))?;
                let (mask, bits) = operand.bitwise?;
                let operator = if mask == !0 { '^' } else { '|' };
                format!("meta mark set {} {operator} {bits:#010x}", operand.text)
            }
            "nat" if at(nat::TYPE).number() == nat::DESTINATION => {
                match self.read(at(nat::ADDRESS))? {
                    map if map.constant.is_empty() => format!("dnat ip to {}", map.text),
                    address => {
                        let port = value(datatype::PORT, self.read(at(nat::PORT))?.constant);
                        format!(
                            "dnat to {}:{port}",
                            value(datatype::ADDRESS, address.constant)
                        )
                    }
                }
            }
            "masq" if at(masq::FLAGS).number() == masq::FULLY_RANDOM => {
                "masquerade fully-random".into()
            }
            "reject" => "reject".into(),
            "immediate" => verdict(at(immediate::DATA)),
            _ => return None,
        })
    }

    fn comparison(&mut self, left: Operand<'_>, operator: u32, right: &[u8]) -> Option<String> {
        let symbol = ["", "!= ", "< ", "<= ", "> ", ">= "].get(operator as usize)?;
        let (mut text, mask) = (left.text, left.bitwise.map(|bitwise| bitwise.0));
        let right = match (text.as_str(), mask) {
            ("ct state", Some(bits)) => {
                return Some(format!("{text} {}", flag_names(bits, &STATES)));
            }
            ("ct status", Some(ct::DNAT)) => return Some(format!("{text} dnat")),
            ("meta mark", Some(bits)) => {
                text += &format!(" & {bits:#010x}");
                format!("{:#010x}", native(right))
            }
            ("ip saddr" | "ip daddr", None) => value(datatype::ADDRESS, right),
            ("ip saddr" | "ip daddr", Some(mask)) => {
                format!("{}/{}", value(datatype::ADDRESS, right), mask.count_ones())
            }
            ("meta random", None) => u32::from_be(native(right)).to_string(),
            ("meta l4proto", None) => value(datatype::PROTOCOL, right),
            ("iifname" | "oifname", None) => match std::ffi::CStr::from_bytes_until_nul(right) {
                Ok(name) => format!("{name:?}"),
                Err(_) => format!("\"{}*\"", String::from_utf8_lossy(right)),
            },
            ("fib saddr type" | "fib daddr type", None) if native(right) == fib::LOCAL => {
                "local".into()
            }
            ("th dport", None) => return Some(self.port(symbol, &value(datatype::PORT, right))),
            _ => return None,
        };
        Some(format!("{text} {symbol}{right}"))
    }

    /// Merges a port with an earlier lower bound (`80-90`) or protocol (`tcp dport`).
    fn port(&mut self, symbol: &str, port: &str) -> String {
        if let Some(first) = self
            .statements
            .pop_if(|last| symbol == "<= " && last.contains("dport >= "))
        {
            return format!("{}-{port}", first.replace(">= ", ""));
        }
        format!("{} dport {symbol}{port}", self.take_protocol())
    }

    /// Removes an earlier protocol match, and returns the name of the transport header.
    fn take_protocol(&mut self) -> String {
        const PROTOCOL: &str = "meta l4proto ";
        match self
            .statements
            .iter()
            .position(|text| text.starts_with(PROTOCOL))
        {
            Some(index) => self.statements.remove(index).split_off(PROTOCOL.len()),
            None => "th".into(),
        }
    }
}

fn native(bytes: &[u8]) -> u32 {
    u32::from_ne_bytes(bytes.try_into().unwrap_or_default())
}

pub(crate) fn flag_names(bits: u32, names: &[(u32, &str)]) -> String {
    let set = names.iter().filter(|name| bits & name.0 != 0);
    set.map(|name| name.1).collect::<Vec<_>>().join(",")
}

/// Splits the type of a concatenation into its last part and the others, which may be zero.
fn split_type(code: u32) -> (u32, u32) {
    (code >> datatype::BITS, code % (1 << datatype::BITS))
}

pub(crate) fn type_name(code: u32) -> String {
    match split_type(code) {
        _ if code == datatype::VERDICT => "verdict".into(),
        (0, datatype::ADDRESS) => "ipv4_addr".into(),
        (0, datatype::PROTOCOL) => "inet_proto".into(),
        (0, datatype::PORT) => "inet_service".into(),
        (0, other) => format!("[type {other}]"),
        (others, last) => format!("{} . {}", type_name(others), type_name(last)),
    }
}

pub(crate) fn value(code: u32, bytes: &[u8]) -> String {
    match (split_type(code), bytes) {
        ((others @ 1.., last), [start @ .., _, _, _, _]) => format!(
            "{} . {}",
            value(others, start),
            value(last, &bytes[start.len()..])
        ),
        ((_, datatype::ADDRESS), &[a, b, c, d]) => Ipv4Addr::new(a, b, c, d).to_string(),
        ((_, datatype::PORT), &[high, low, ..]) => u16::from_be_bytes([high, low]).to_string(),
        ((_, datatype::PROTOCOL), [6, ..]) => "tcp".into(),
        ((_, datatype::PROTOCOL), [17, ..]) => "udp".into(),
        ((_, datatype::PROTOCOL), [132, ..]) => "sctp".into(),
        ((_, datatype::INTEGER), _) => native(bytes).to_string(),
        _ => format!("0x{}", HEXLOWER.encode(bytes)),
    }
}

pub(crate) fn verdict_name(code: Attribute<'_>) -> &'static str {
    match code.number() as i32 {
        verdict::ACCEPT => "accept",
        verdict::DROP => "drop",
        verdict::JUMP => "jump",
        verdict::GOTO => "goto",
        verdict::RETURN => "return",
        _ => "continue",
    }
}

pub(crate) fn verdict(data: Attribute<'_>) -> String {
    let [code, chain] = [verdict::CODE, verdict::CHAIN].map(|part| data.at(data::VERDICT).at(part));
    format!("{} {}", verdict_name(code), chain.text())
        .trim_end()
        .to_owned()
}
