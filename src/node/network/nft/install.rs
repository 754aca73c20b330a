//! Keeps a table in the kernel up to date.

use std::{collections::BTreeMap, io, time::Duration};

use super::{
    Chain, Set, Table,
    encode::{ELEMENTS_PER_MESSAGE, Requests},
    fallback,
    uapi::{GENERATION, TABLE, elements, message},
};
use crate::{
    daemon::local_addresses,
    netfilter::{IPV4, Messages, Socket},
};

/// A number that grows by one with each transaction in the network namespace.
pub(super) fn generation(socket: &Socket) -> Option<u32> {
    let replies = socket.dump(message::GET_GENERATION, 0, &|_| {}).ok()?;
    Some(replies.first()?.at(GENERATION).number())
}

/// Owns one table, which stays in the kernel when the installer is dropped.
pub struct Installer {
    socket: Socket,
    transaction_bytes: usize,
    /// `None` if the kernel's state is unknown.
    installed: Option<Table>,
    /// The kernel's generation, unless someone else has changed any table since the last check.
    generation: u32,
    set_count: u32,
    /// Whether the kernel has refused a table, and accepted it after [`fallback::rewrite`].
    needs_fallback: bool,
}

impl Installer {
    /// How often an idle daemon applies its table, to restore what someone has deleted.
    pub const RESYNC_PERIOD: Duration = Duration::from_secs(30);

    /// Fails if the kernel has no netfilter.
    pub fn new() -> io::Result<Self> {
        /// The usual `net.core.wmem_max`. Never asking for more makes all hosts behave alike.
        const SEND_BUFFER_BYTES: usize = 212_992;
        let socket = Socket::open()?;
        Ok(Installer {
            transaction_bytes: socket.reserve(SEND_BUFFER_BYTES)?,
            socket,
            installed: None,
            generation: 0,
            set_count: 0,
            needs_fallback: false,
        })
    }

    /// Sends the differences from the last table. On the first call, or if someone else has changed
    /// the table, it replaces the whole table instead.
    ///
    /// A change of up to 416 KiB (some 500 Services) is atomic. A larger one takes several
    /// transactions, in which each chain and element still changes atomically.
    ///
    /// Fails with `EPERM` without `CAP_NET_ADMIN`, and with `ENOENT` if the table refers to a
    /// missing chain or set, or needs an expression that the kernel lacks. Without `numgen` or `fib`,
    /// the table gets equivalent rules instead.
    pub fn apply(&mut self, mut table: Table) -> io::Result<()> {
        let outcome = (!self.needs_fallback).then(|| self.update(&table));
        match outcome {
            Some(Ok(())) => {}
            Some(Err(error)) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {
                fallback::rewrite(&mut table, &local_addresses()?);
                self.update(&table)?;
                self.needs_fallback = true;
            }
        }
        self.installed = Some(table);
        Ok(())
    }

    fn update(&mut self, table: &Table) -> io::Result<()> {
        let now = generation(&self.socket);
        let is_untouched = now == Some(self.generation);
        self.generation = now.unwrap_or_default();
        let old = self.installed.take();
        let old = old.filter(|old| is_untouched || self.is_intact(old));
        if old.is_none() || self.send(old.as_ref(), table).is_err() {
            self.send(None, table)?;
        }
        Ok(())
    }

    /// Whether the kernel has as many rules as the table, and none of its sets has been emptied.
    /// Elements aren't counted, because a listing is inexact while the kernel resizes their set.
    fn is_intact(&self, table: &Table) -> bool {
        let has_elements = |set: &Set| {
            let replies = self.socket.dump(message::GET_ELEMENTS, IPV4, &|out| {
                out.text(TABLE, table.name);
                out.text(elements::SET, &set.name);
            });
            replies.is_ok_and(|all| all.iter().any(|reply| reply.at(elements::LIST).exists()))
        };
        let wanted: usize = table.chains.iter().map(|chain| chain.rules.len()).sum();
        let rules = self
            .socket
            .dump(message::GET_RULE, IPV4, &|out| out.text(TABLE, table.name));
        let mut filled = table.sets.iter().filter(|set| !set.elements.is_empty());
        rules.is_ok_and(|rules| rules.len() == wanted) && filled.all(has_elements)
    }

    /// Deletes a table if it exists.
    pub fn delete(self, table: &'static str) -> io::Result<()> {
        let mut requests = self.requests(table);
        requests.delete_table();
        self.socket.transaction(&requests.messages.0)
    }

    fn requests(&self, table: &'static str) -> Requests {
        Requests {
            table,
            messages: Messages::default(),
            set_count: self.set_count,
        }
    }

    fn send(&mut self, old: Option<&Table>, new: &Table) -> io::Result<()> {
        let mut plan = Plan {
            requests: self.requests(new.name),
            step_ends: Vec::new(),
        };
        if old.is_none() {
            plan.requests.delete_table();
            plan.step(&|requests| requests.add_table(new.comment));
        }
        plan.change(old.unwrap_or(&Table::default()), new)?;
        self.set_count = plan.requests.set_count;
        let mut start = 0;
        for (index, &end) in plan.step_ends.iter().enumerate() {
            let next = plan.step_ends.get(index + 1);
            if next.is_none_or(|next| next - start > self.transaction_bytes) {
                self.socket
                    .transaction(&plan.requests.messages.0[start..end])?;
                self.generation = self.generation.wrapping_add(1);
                start = end;
            }
        }
        Ok(())
    }
}

/// Requests, grouped into steps that must not be split between transactions.
struct Plan {
    requests: Requests,
    step_ends: Vec<usize>,
}

impl Plan {
    fn step(&mut self, fill: &dyn Fn(&mut Requests)) {
        fill(&mut self.requests);
        self.step_ends.push(self.requests.messages.0.len());
    }

    /// Creates objects before the references to them, and deletes them afterwards. Fails if the
    /// definition of a set or base chain differs, which can't be changed in place.
    fn change(&mut self, old: &Table, new: &Table) -> io::Result<()> {
        let mut old_sets: BTreeMap<_, _> = old.sets.iter().map(|set| (&set.name, set)).collect();
        let mut old_chains: BTreeMap<_, _> = old
            .chains
            .iter()
            .map(|chain| (&chain.name, chain))
            .collect();
        for set in &new.sets {
            match old_sets.get(&set.name) {
                None => self.step(&|requests| requests.add_set(set)),
                Some(old) if (old.key, old.kind) == (set.key, set.kind) => {}
                Some(_) => return Err(io::ErrorKind::AlreadyExists.into()),
            }
        }
        for chain in &new.chains {
            match old_chains.get(&chain.name) {
                None => self.step(&|requests| requests.add_chain(chain)),
                Some(old) if old.base == chain.base => {}
                Some(_) => return Err(io::ErrorKind::AlreadyExists.into()),
            }
        }
        for chain in &new.chains {
            self.change_rules(old_chains.remove(&chain.name), chain);
        }
        for set in &new.sets {
            self.change_elements(old_sets.remove(&set.name), set);
        }
        for name in old_chains.keys() {
            self.step(&|requests| requests.flush_chain(name));
        }
        for name in old_sets.keys() {
            self.step(&|requests| requests.delete_set(name));
        }
        for name in old_chains.keys() {
            self.step(&|requests| requests.delete_chain(name));
        }
        Ok(())
    }

    fn change_rules(&mut self, old: Option<&Chain>, new: &Chain) {
        if old.is_some_and(|old| old.rules == new.rules) {
            return;
        }
        self.step(&|requests| {
            if old.is_some() {
                requests.flush_chain(&new.name);
            }
            for rule in &new.rules {
                requests.add_rule(&new.name, rule);
            }
        });
    }

    fn change_elements(&mut self, old: Option<&Set>, new: &Set) {
        let none = BTreeMap::new();
        let old = old.map_or(&none, |old| &old.elements);
        if *old == new.elements {
            return;
        }
        let mut added = Vec::new();
        for (key, element) in &new.elements {
            match old.get(key) {
                None => added.push((key, element)),
                Some(old) if old == element => {}
                Some(_) => self.step(&|requests| {
                    requests.delete_element(&new.name, key);
                    requests.add_elements(&new.name, &[(key, element)]);
                }),
            }
        }
        for chunk in added.chunks(ELEMENTS_PER_MESSAGE) {
            self.step(&|requests| requests.add_elements(&new.name, chunk));
        }
        for key in old.keys().filter(|key| !new.elements.contains_key(*key)) {
            self.step(&|requests| requests.delete_element(&new.name, key));
        }
    }
}
