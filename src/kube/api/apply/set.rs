//! Sets of field paths, and their `fieldsV1` form.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

/// A tree of paths. A step is `f:NAME` for a field, `k:{…}` for an item of a list with keys, or
/// `v:VALUE` for an item of a set. No child is empty.
#[derive(Clone, Default, PartialEq)]
pub(super) struct FieldSet {
    /// Whether the path that leads here is itself in the set.
    pub member: bool,
    pub children: BTreeMap<String, FieldSet>,
}

impl FieldSet {
    pub(crate) fn from_value(value: &Value) -> FieldSet {
        let mut set = FieldSet::default();
        for (step, below) in value.as_object().into_iter().flatten() {
            if step != "." {
                let mut child = FieldSet::from_value(below);
                child.member = child.is_empty() || below.get(".").is_some();
                set.children.insert(step.clone(), child);
            }
        }
        set
    }

    pub(crate) fn into_value(self) -> Value {
        let mut map = Map::new();
        if self.member && !self.children.is_empty() {
            map.insert(".".to_owned(), Map::new().into());
        }
        for (step, child) in self.children {
            map.insert(step, child.into_value());
        }
        map.into()
    }

    pub(crate) fn is_empty(&self) -> bool {
        !self.member && self.children.is_empty()
    }

    pub(crate) fn insert(&mut self, step: &str, child: FieldSet) {
        if !child.is_empty() {
            self.children.insert(step.to_owned(), child);
        }
    }

    pub(crate) fn add(&mut self, other: &FieldSet) {
        self.member |= other.member;
        for (step, child) in &other.children {
            self.children.entry(step.clone()).or_default().add(child);
        }
    }

    /// Removes the paths that `other` has, and returns them.
    pub(crate) fn take(&mut self, other: &FieldSet) -> FieldSet {
        let mut taken = FieldSet {
            member: self.member && other.member,
            children: BTreeMap::new(),
        };
        self.member &= !other.member;
        self.children.retain(|step, child| {
            if let Some(other) = other.children.get(step) {
                taken.insert(step, child.take(other));
            }
            !child.is_empty()
        });
        taken
    }

    /// Removes a dotted path of fields, and everything below it.
    pub(crate) fn remove(&mut self, path: &str) {
        let (field, rest) = path.split_once('.').unwrap_or((path, ""));
        let step = format!("f:{field}");
        if let Some(mut child) = self.children.remove(&step)
            && !rest.is_empty()
        {
            child.remove(rest);
            self.insert(&step, child);
        }
    }

    /// The paths as errors show them. At each level, members come before longer paths.
    pub(crate) fn paths(&self, prefix: &str, out: &mut Vec<String>) {
        let members = self.children.iter().filter(|(_, child)| child.member);
        out.extend(members.map(|(step, _)| prefix.to_owned() + &describe(step)));
        for (step, child) in &self.children {
            child.paths(&(prefix.to_owned() + &describe(step)), out);
        }
    }
}

/// A step as errors show it: `.name`, `[name="a"]` or `[="a"]`.
pub(super) fn describe(step: &str) -> String {
    match step.split_once(':').unwrap_or_default() {
        ("k", key) => {
            let key: Map<String, Value> = serde_json::from_str(key).unwrap_or_default();
            let parts: Vec<String> = key.iter().map(|(k, v)| format!("{k}={v}")).collect();
            format!("[{}]", parts.join(","))
        }
        ("v", value) => format!("[={value}]"),
        (_, field) => format!(".{field}"),
    }
}
