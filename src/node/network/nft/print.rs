//! Reads a table from the kernel and formats it as nft 1.0 does.

use std::{collections::BTreeMap, io};

use super::{
    decompile::{self, flag_names, type_name, value, verdict, verdict_name},
    uapi::*,
};
use crate::netfilter::{Attribute, Record, Socket};

pub(crate) const FAMILIES: [(&str, u8); 6] = [
    ("inet", 1),
    ("ip", 2),
    ("arp", 3),
    ("netdev", 5),
    ("bridge", 7),
    ("ip6", 10),
];
const HOOKS: [&str; 5] = ["prerouting", "input", "forward", "output", "postrouting"];

/// Which of a table's objects to print, and how.
#[derive(Default)]
pub(crate) struct Selection<'a> {
    /// `chain`, `set` or `map`; empty for all.
    pub kind: &'a str,
    /// Empty for all.
    pub name: &'a str,
    pub handles: bool,
    /// Omit the elements of sets.
    pub terse: bool,
}

impl Selection<'_> {
    fn includes(&self, kind: &str, name: &str) -> bool {
        [kind, ""].contains(&self.kind) && [name, ""].contains(&self.name)
    }

    fn handle(&self, handle: Attribute<'_>) -> String {
        match self.handles {
            true => format!(" # handle {}", handle.number_u64()),
            false => String::new(),
        }
    }
}

/// For example `table ip kube-proxy`.
pub(crate) fn heading(table: &Record) -> String {
    let family = FAMILIES.iter().find(|family| family.1 == table.family());
    let family = family.map_or("unknown", |family| family.0);
    format!("table {family} {}", table.at(TABLE).text())
}

/// Fails with `ENOENT` if the selection names an object that doesn't exist.
pub(crate) fn table(
    socket: &Socket,
    table: &Record,
    selection: &Selection<'_>,
) -> io::Result<String> {
    let table_name = table.at(TABLE).text();
    let dump = |kind| {
        let mut objects = socket.dump(kind, table.family(), &|out| out.text(TABLE, &table_name))?;
        objects.retain(|object| object.at(TABLE).0 == table.at(TABLE).0);
        io::Result::Ok(objects)
    };
    let (mut blocks, mut sets) = (Vec::new(), decompile::Sets::new());
    for set in dump(message::GET_SET)? {
        let (name, elements) = (set.at(set::NAME).text(), read_elements(socket, &set)?);
        let text = if has_flag(&set, set_flag::ANONYMOUS) {
            format!("{{ {} }}", elements.join(", "))
        } else {
            blocks.extend(set_block(&set, &elements, selection));
            format!("@{name}")
        };
        sets.insert(name, (text, set.at(set::KEY_LENGTH).number()));
    }
    let mut rules = BTreeMap::<String, Vec<String>>::new();
    if selection.kind.is_empty() || !selection.name.is_empty() {
        for rule in dump(message::GET_RULE)? {
            let mut words = decompile::statements(rule.at(rule::EXPRESSIONS), &sets);
            words.extend(comment(rule.at(rule::USERDATA), userdata::COMMENT));
            let line = words.join(" ") + &selection.handle(rule.at(rule::HANDLE));
            rules
                .entry(rule.at(rule::CHAIN).text())
                .or_default()
                .push(line);
        }
    }
    for chain in dump(message::GET_CHAIN)? {
        let name = chain.at(chain::NAME).text();
        if selection.includes("chain", &name) {
            let mut lines = Vec::from_iter(comment(chain.at(chain::USERDATA), userdata::COMMENT));
            lines.extend(base_chain(&chain));
            lines.extend(rules.remove(&name).unwrap_or_default());
            let handle = selection.handle(chain.at(chain::HANDLE));
            blocks.push(block(&format!("chain {name} {{{handle}"), &lines));
        }
    }
    if blocks.is_empty() && !selection.name.is_empty() {
        return Err(nix::Error::ENOENT.into());
    }
    if !selection.kind.is_empty() {
        return Ok(format!("{} {{\n{}}}\n", heading(table), blocks.concat()));
    }
    let mut head = format!(
        "{} {{{}",
        heading(table),
        selection.handle(table.at(table::HANDLE))
    );
    if let Some(comment) = comment(table.at(table::USERDATA), userdata::COMMENT) {
        head += &format!("\n\t{comment}");
    }
    Ok(format!("{head}\n{}}}\n", blocks.join("\n")))
}

fn block(head: &str, lines: &[String]) -> String {
    let lines: String = lines.iter().map(|line| format!("\t\t{line}\n")).collect();
    format!("\t{head}\n{lines}\t}}\n")
}

fn base_chain(chain: &Record) -> Option<String> {
    let attachment = Some(chain.at(chain::HOOK)).filter(|hook| hook.exists())?;
    let hook = *HOOKS.get(attachment.at(hook::NUMBER).number() as usize)?;
    let priority = attachment.at(hook::PRIORITY).number() as i32;
    let mut names = vec![
        ("raw", -300),
        ("mangle", -150),
        ("filter", 0),
        ("security", 50),
    ];
    match hook {
        "prerouting" => names.push(("dstnat", -100)),
        "postrouting" => names.push(("srcnat", 100)),
        _ => {}
    }
    let priority = match names
        .into_iter()
        .find(|name| priority.abs_diff(name.1) <= 10)
    {
        Some((name, base)) if priority < base => format!("{name} - {}", base - priority),
        Some((name, base)) if priority > base => format!("{name} + {}", priority - base),
        Some((name, _)) => name.to_owned(),
        None => priority.to_string(),
    };
    let (kind, policy) = (
        chain.at(chain::TYPE).text(),
        verdict_name(chain.at(chain::POLICY)),
    );
    Some(format!(
        "type {kind} hook {hook} priority {priority}; policy {policy};"
    ))
}

fn has_flag(set: &Record, flag: u32) -> bool {
    set.at(set::FLAGS).number() & flag != 0
}

fn set_block(set: &Record, elements: &[String], selection: &Selection<'_>) -> Option<String> {
    let (name, key) = (set.at(set::NAME).text(), set.at(set::KEY_TYPE).number());
    let (mut kind, mut lines) = ("set", vec![format!("type {}", type_name(key))]);
    if has_flag(set, set_flag::MAP) {
        kind = "map";
        lines[0] += &format!(" : {}", type_name(set.at(set::DATA_TYPE).number()));
    }
    if let size @ 1.. = set.at(set::DESCRIPTION).at(set::DESCRIPTION_SIZE).number() {
        lines.push(format!("size {size}"));
    }
    let flags = [
        (set_flag::DYNAMIC, "dynamic"),
        (set_flag::INTERVAL, "interval"),
        (set_flag::TIMEOUT, "timeout"),
    ];
    let flags = flag_names(set.at(set::FLAGS).number(), &flags);
    if !flags.is_empty() {
        lines.push(format!("flags {flags}"));
    }
    if let timeout @ 1.. = set.at(set::TIMEOUT).number_u64() {
        lines.push(format!("timeout {}", duration(timeout)));
    }
    lines.extend(comment(set.at(set::USERDATA), userdata::SET_COMMENT));
    if !elements.is_empty() && !selection.terse {
        let per_line = match key {
            datatype::ADDRESS => 2,
            datatype::PROTOCOL | datatype::PORT => 5,
            _ => 1,
        };
        let rows: Vec<_> = elements
            .chunks(per_line)
            .map(|row| row.join(", "))
            .collect();
        lines.push(format!("elements = {{ {} }}", rows.join(",\n\t\t\t     ")));
    }
    let head = format!("{kind} {name} {{{}", selection.handle(set.at(set::HANDLE)));
    selection
        .includes(kind, &name)
        .then(|| block(&head, &lines))
}

fn read_elements(socket: &Socket, set: &Record) -> io::Result<Vec<String>> {
    let replies = socket.dump(message::GET_ELEMENTS, set.family(), &|out| {
        out.bytes(TABLE, set.at(TABLE).0);
        out.bytes(elements::SET, set.at(set::NAME).0);
    })?;
    let key_type = set.at(set::KEY_TYPE).number();
    let mut sorted = BTreeMap::new();
    for (_, item) in replies
        .iter()
        .flat_map(|reply| reply.at(elements::LIST).children())
    {
        let key = item.at(element::KEY).at(data::VALUE).0;
        let mut words = vec![value(key_type, key)];
        if let expiration @ 1.. = item.at(element::EXPIRATION).number_u64() {
            words.push(format!("expires {}", duration(expiration)));
        }
        words.extend(comment(item.at(element::USERDATA), userdata::COMMENT));
        let target = item.at(element::DATA);
        match set.at(set::DATA_TYPE).number() {
            0 => {}
            datatype::VERDICT => words.push(format!(": {}", verdict(target))),
            other => words.push(format!(": {}", value(other, target.at(data::VALUE).0))),
        }
        // nft compares integers and concatenations as little-endian numbers.
        let mut order = key.to_vec();
        if key_type == datatype::INTEGER || key.len() > 4 {
            order.reverse();
        }
        sorted.insert(order, words.join(" "));
    }
    Ok(sorted.into_values().collect())
}

/// Finds a comment among the tag-length-value entries of user data.
fn comment(Attribute(mut entries): Attribute<'_>, wanted: u8) -> Option<String> {
    loop {
        let (&[tag, length], rest) = entries.split_first_chunk()?;
        let (text, rest) = rest.split_at_checked(length.into())?;
        if tag == wanted {
            return Some(format!("comment \"{}\"", Attribute(text).text()));
        }
        entries = rest;
    }
}

fn duration(mut milliseconds: u64) -> String {
    let mut text = String::new();
    for (unit, size) in [
        ("d", 86_400_000),
        ("h", 3_600_000),
        ("m", 60_000),
        ("s", 1000),
        ("ms", 1),
    ] {
        if milliseconds >= size {
            text += &format!("{}{unit}", milliseconds / size);
            milliseconds %= size;
        }
    }
    text
}
