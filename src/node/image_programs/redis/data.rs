//! The keys, and the commands on them.

use std::collections::BTreeMap;

use super::resp::{Bytes, Frame, text};
use crate::process::unsupported;

/// The error is the text of an error reply.
pub(crate) type Reply = Result<Frame, String>;

const COMMANDS: &str = "append auth config dbsize decr decrby del echo exists expire get hdel hget hgetall hset \
    incr incrby keys llen lpush lrange mget mset persist pexpireat ping rpush set setex strlen ttl type";

#[derive(Clone, PartialEq)]
struct Entry {
    /// `string`, `list` or `hash`.
    kind: &'static str,
    /// A string is one item, and a hash alternates between fields and values.
    items: Vec<Bytes>,
    expiry_unix_ms: Option<i64>,
}

#[derive(Clone, Default, PartialEq)]
pub(crate) struct Data(BTreeMap<Bytes, Entry>);

fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

fn integer(bytes: &[u8]) -> Result<i64, String> {
    text(bytes)
        .parse()
        .map_err(|_| "ERR value is not an integer or out of range".into())
}

fn deadline(count: &[u8], unit_ms: i64) -> Result<Option<i64>, String> {
    Ok(Some(
        integer(count)?
            .saturating_mul(unit_ms)
            .saturating_add(now_ms()),
    ))
}

fn optional(value: Option<&Bytes>) -> Frame {
    value.cloned().map_or(Frame::Nil, Frame::Bulk)
}

impl Data {
    /// The number of keys.
    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }

    /// The commands that recreate the data.
    pub(crate) fn dump(&self) -> Bytes {
        let mut dump = Vec::new();
        for (key, entry) in &self.0 {
            let command = match entry.kind {
                "list" => "rpush",
                "hash" => "hset",
                _ => "set",
            };
            dump.extend(
                Frame::list([&[command.into(), key.clone()], &entry.items[..]].concat()).encode(),
            );
            if let Some(time) = entry.expiry_unix_ms {
                dump.extend(
                    Frame::list(vec![
                        "pexpireat".into(),
                        key.clone(),
                        time.to_string().into(),
                    ])
                    .encode(),
                );
            }
        }
        dump
    }

    /// `name` is in lower case.
    pub(crate) fn execute(&mut self, name: &str, args: &[Bytes]) -> Reply {
        let now = now_ms();
        self.0
            .retain(|_, entry| entry.expiry_unix_ms.is_none_or(|time| time > now));
        let reply = self.key_command(name, args);
        self.0.retain(|_, entry| !entry.items.is_empty());
        reply
    }

    /// Empty for a missing key.
    fn items(&mut self, key: &Bytes, kind: &'static str) -> Result<&mut Vec<Bytes>, String> {
        let entry = self.0.entry(key.clone()).or_insert(Entry {
            kind,
            items: Vec::new(),
            expiry_unix_ms: None,
        });
        if entry.kind != kind {
            return Err("WRONGTYPE Operation against a key holding the wrong kind of value".into());
        }
        Ok(&mut entry.items)
    }

    fn key_command(&mut self, name: &str, args: &[Bytes]) -> Reply {
        Ok(match (name, args) {
            ("dbsize", []) => Frame::count(self.count()),
            ("del", [_, ..]) => {
                Frame::count(args.iter().filter_map(|key| self.0.remove(key)).count())
            }
            ("exists", [_, ..]) => {
                Frame::count(args.iter().filter_map(|key| self.0.get(key)).count())
            }
            ("type", [key]) => {
                Frame::Status(self.0.get(key).map_or("none", |entry| entry.kind).into())
            }
            ("flushall" | "flushdb", _) => {
                self.0.clear();
                Frame::ok()
            }
            ("keys", [pattern]) => {
                let matches = |key: &str| posix::glob::matches(&text(pattern), key);
                Frame::list(
                    self.0
                        .keys()
                        .filter(|key| matches(&text(key)))
                        .cloned()
                        .collect(),
                )
            }
            ("expire" | "pexpireat", [key, time]) => {
                let time = if name == "expire" {
                    deadline(time, 1000)?
                } else {
                    Some(integer(time)?)
                };
                Frame::Integer(
                    self.0
                        .get_mut(key)
                        .map(|entry| entry.expiry_unix_ms = time)
                        .is_some()
                        .into(),
                )
            }
            ("persist", [key]) => Frame::Integer(
                self.0
                    .get_mut(key)
                    .and_then(|entry| entry.expiry_unix_ms.take())
                    .is_some()
                    .into(),
            ),
            ("ttl", [key]) => Frame::Integer(self.0.get(key).map_or(-2, |entry| {
                entry
                    .expiry_unix_ms
                    .map_or(-1, |time| (time.saturating_sub(now_ms()) + 500) / 1000)
            })),
            _ => return self.string_command(name, args),
        })
    }

    fn string_command(&mut self, name: &str, args: &[Bytes]) -> Reply {
        Ok(match (name, args) {
            ("get", [key]) => optional(self.items(key, "string")?.first()),
            ("mget", [_, ..]) => Frame::Array(
                args.iter()
                    .map(|key| {
                        optional(
                            self.items(key, "string")
                                .ok()
                                .and_then(|items| items.first()),
                        )
                    })
                    .collect(),
            ),
            ("strlen", [key]) => Frame::count(self.items(key, "string")?.concat().len()),
            ("set", [key, value, options @ ..]) => self.set(key, value, options)?,
            ("setex", [key, seconds, value]) => {
                self.set(key, value, &["ex".into(), seconds.clone()])?
            }
            ("mset", [_, ..]) if args.len().is_multiple_of(2) => args
                .chunks(2)
                .try_fold(Frame::Nil, |_, pair| self.set(&pair[0], &pair[1], &[]))?,
            ("append", [key, value]) => {
                let items = self.items(key, "string")?;
                *items = vec![[items.concat(), value.clone()].concat()];
                Frame::count(items[0].len())
            }
            ("incr" | "decr", [key]) | ("incrby" | "decrby", [key, _]) => {
                let step = args.get(1).map_or(Ok(1), |step| integer(step))?;
                let items = self.items(key, "string")?;
                let old = items.first().map_or(Ok(0), |value| integer(value))?;
                let new = if name.starts_with('i') {
                    old.checked_add(step)
                } else {
                    old.checked_sub(step)
                };
                let new = new.ok_or("ERR increment or decrement would overflow")?;
                *items = vec![new.to_string().into()];
                Frame::Integer(new)
            }
            _ => return self.list_command(name, args),
        })
    }

    fn set(&mut self, key: &Bytes, value: &Bytes, options: &[Bytes]) -> Reply {
        let (mut options, mut expiry_unix_ms) = (options.iter(), None);
        while let Some(option) = options.next() {
            match (
                text(option).to_lowercase().as_str(),
                self.0.contains_key(key),
            ) {
                ("nx", true) | ("xx", false) => return Ok(Frame::Nil),
                ("nx" | "xx", _) => {}
                (unit @ ("ex" | "px"), _) => {
                    expiry_unix_ms = deadline(
                        options.next().ok_or("ERR syntax error")?,
                        if unit == "ex" { 1000 } else { 1 },
                    )?
                }
                (other @ ("get" | "keepttl" | "exat" | "pxat"), _) => {
                    return Err(unsupported("redis", &format!("ERR option '{other}'")));
                }
                _ => return Err("ERR syntax error".into()),
            }
        }
        self.0.insert(
            key.clone(),
            Entry {
                kind: "string",
                items: vec![value.clone()],
                expiry_unix_ms,
            },
        );
        Ok(Frame::ok())
    }

    fn list_command(&mut self, name: &str, args: &[Bytes]) -> Reply {
        Ok(match (name, args) {
            ("llen", [key]) => Frame::count(self.items(key, "list")?.len()),
            ("lpush" | "rpush", [key, _, ..]) => {
                let items = self.items(key, "list")?;
                for value in &args[1..] {
                    items.insert(if name == "lpush" { 0 } else { items.len() }, value.clone());
                }
                Frame::count(items.len())
            }
            ("rpop", [key]) => optional(self.items(key, "list")?.pop().as_ref()),
            ("lpop", [key]) => match self.items(key, "list")? {
                items if items.is_empty() => Frame::Nil,
                items => Frame::Bulk(items.remove(0)),
            },
            ("lrange", [key, first, last]) => {
                let items = self.items(key, "list")?;
                let index = |text| {
                    integer(text).map(|index| {
                        if index < 0 {
                            index + items.len() as i64
                        } else {
                            index
                        }
                    })
                };
                let range = index(first)?..=index(last)?;
                Frame::list(
                    (0..)
                        .zip(items.iter())
                        .filter(|(at, _)| range.contains(at))
                        .map(|(_, item)| item.clone())
                        .collect(),
                )
            }
            _ => return self.hash_command(name, args),
        })
    }

    fn hash_command(&mut self, name: &str, args: &[Bytes]) -> Reply {
        Ok(match (name, args) {
            ("hgetall", [key]) => Frame::list(self.items(key, "hash")?.clone()),
            ("hget", [key, field]) => optional(
                self.items(key, "hash")?
                    .chunks(2)
                    .find(|pair| pair[0] == *field)
                    .map(|pair| &pair[1]),
            ),
            ("hset", [key, _, _, more @ ..]) if more.len().is_multiple_of(2) => {
                let items = self.items(key, "hash")?;
                let before = items.len();
                for new in args[1..].chunks(2) {
                    match items.chunks_mut(2).find(|pair| pair[0] == new[0]) {
                        Some(pair) => pair.clone_from_slice(new),
                        None => items.extend_from_slice(new),
                    }
                }
                Frame::count((items.len() - before) / 2)
            }
            ("hdel", [key, _, ..]) => {
                let items = self.items(key, "hash")?;
                let before = items.len();
                *items = items
                    .chunks(2)
                    .filter(|pair| !args[1..].contains(&pair[0]))
                    .flatten()
                    .cloned()
                    .collect();
                Frame::count((before - items.len()) / 2)
            }
            _ if COMMANDS.split(' ').any(|known| known == name) => {
                return Err(format!(
                    "ERR wrong number of arguments for '{name}' command"
                ));
            }
            _ => {
                return Err(unsupported(
                    "redis",
                    &format!("ERR unknown command '{name}', or one that"),
                ));
            }
        })
    }
}
