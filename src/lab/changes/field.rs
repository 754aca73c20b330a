//! Compares two normalized values field by field.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use kube_api::jsonpath::to_text;
use posix::glob;
use serde_json::Value;

use crate::value::FieldKind;

/// The lists whose order has a meaning.
pub(crate) const ORDERED: [&str; 8] = [
    "initContainers",
    "envFrom",
    "filters",
    "providers",
    "keys",
    "nameservers",
    "searches",
    "patches",
];

/// The field for a file's permission bits, beside those of its contents.
pub const FILE_MODE: &str = "the file's mode";
/// The field for the ID of a file's owner.
pub const FILE_OWNER: &str = "the file's owner";

/// Each change has a copy of its path. Beyond these limits, a map or a list counts as one value.
const MAX_DEPTH: usize = 20;
const MAX_PATH_BYTES: usize = 512;

/// Longer values aren't shown in messages.
const MAX_SHOWN_BYTES: usize = 60;

/// One value that differs. A new or removed map gives one of these for each value in it.
#[derive(Debug, Clone, PartialEq)]
pub struct FieldChange {
    /// The keys that lead to it; empty if the item has no fields. The entries of a list go by their
    /// name, mount path, port or key, and otherwise by a number.
    pub path: Vec<String>,
    /// `None` if it is new.
    pub before: Option<Value>,
    /// `None` if it was removed.
    pub after: Option<Value>,
    /// How many keys of `path` both versions have.
    shared_keys: usize,
}

impl FieldChange {
    /// Whether some consecutive keys of the path match `pattern`, as in `containers.*.image`.
    pub fn is_within(&self, pattern: &str) -> bool {
        pattern == "*" || (1..=self.path.len()).any(|end| self.has_match_ending_at(end, pattern))
    }

    /// Whether it is part of a new entry in a list or map that `pattern` matches.
    pub fn is_added_to(&self, pattern: &str) -> bool {
        let mut ends = self.shared_keys..=self.path.len();
        self.before.is_none() && ends.any(|end| self.has_match_ending_at(end, pattern))
    }

    fn has_match_ending_at(&self, end: usize, pattern: &str) -> bool {
        let pattern = pattern.trim_start_matches('.');
        // A variable may have the name of a field.
        let mut starts = (0..end).filter(|start| *start == 0 || self.path[start - 1] != "env");
        starts.any(|start| glob::matches(pattern, &self.path[start..end].join(".")))
    }

    pub(crate) fn describe(&self, shows_values: bool) -> String {
        let name = |keys: &[String]| match keys.join(".").as_str() {
            "" => "it".to_owned(),
            path => format!(
                "{:.MAX_PATH_BYTES$}",
                path.trim_start_matches("spec.template.spec.")
            ),
        };
        let shown = |value: &Value| {
            let is_short =
                |text: &String| (1..=MAX_SHOWN_BYTES).contains(&text.len()) && !text.contains('\n');
            Some(to_text(value)).filter(|text| shows_values && is_short(text))
        };
        let field = name(&self.path);
        match (
            self.before.as_ref().map(shown),
            self.after.as_ref().map(shown),
        ) {
            (Some(Some(old)), Some(Some(new))) => format!("{field} is {new} instead of {old}"),
            (Some(_), Some(_)) => format!("{field} has changed"),
            (None, Some(Some(new))) if self.path.last() != Some(&new) => {
                format!("{field} was set to {new}")
            }
            (None, _) => format!("{field} was added"),
            (_, None) => format!(
                "{} was removed",
                name(self.path.get(..=self.shared_keys).unwrap_or(&self.path))
            ),
        }
    }
}

pub(crate) fn compare(before: &Value, after: &Value) -> Vec<FieldChange> {
    let mut comparison = Comparison::default();
    comparison.visit("", Some(before), Some(after), 0);
    comparison.found
}

#[derive(Default)]
struct Comparison {
    path: Vec<String>,
    found: Vec<FieldChange>,
}

/// A key, and its value before and after.
type Pair<'a> = (String, Option<&'a Value>, Option<&'a Value>);

impl Comparison {
    /// An empty `key` doesn't become part of the path.
    fn visit(&mut self, key: &str, old: Option<&Value>, new: Option<&Value>, shared_keys: usize) {
        if old == new {
            return;
        }
        let depth = self.path.len();
        self.path.extend((!key.is_empty()).then(|| key.to_owned()));
        let shared_keys = old.and(new).map_or(shared_keys, |_| self.path.len());
        let is_too_deep =
            depth > MAX_DEPTH || self.path.iter().map(String::len).sum::<usize>() > MAX_PATH_BYTES;
        let pairs = if is_too_deep {
            Vec::new()
        } else {
            children(old, new)
        };
        if is_too_deep || (pairs.is_empty() && !self.means_the_same(old, new)) {
            let (path, before, after) = (self.path.clone(), old.cloned(), new.cloned());
            self.found.push(FieldChange {
                path,
                before,
                after,
                shared_keys,
            });
        }
        for (key, old, new) in pairs {
            self.visit(&key, old, new, shared_keys);
        }
        self.path.truncate(depth);
    }

    fn means_the_same(&self, old: Option<&Value>, new: Option<&Value>) -> bool {
        let keys = Vec::from_iter(self.path.iter().map(String::as_str));
        match old.zip(new) {
            Some((Value::Array(_), Value::Array(_))) => {
                !keys.last().is_some_and(|key| ORDERED.contains(key))
            }
            Some((old, new)) => match FieldKind::of(&keys) {
                FieldKind::Text => false,
                kind => kind.same(&to_text(new), &to_text(old)),
            },
            None => false,
        }
    }
}

/// The entries of two maps or two lists, one of which may be absent. Empty for other values.
fn children<'a>(old: Option<&'a Value>, new: Option<&'a Value>) -> Vec<Pair<'a>> {
    let both = || old.into_iter().chain(new);
    if both().all(Value::is_array) {
        let entries =
            |list: Option<&'a Value>| list.and_then(Value::as_array).map_or(&[][..], |all| all);
        return pair_entries(entries(old), entries(new));
    }
    if !both().all(Value::is_object) {
        return Vec::new();
    }
    let keys = BTreeSet::from_iter(
        both()
            .filter_map(Value::as_object)
            .flat_map(|map| map.keys()),
    );
    let pair = |key: &String| {
        (
            key.clone(),
            old.and_then(|map| map.get(key)),
            new.and_then(|map| map.get(key)),
        )
    };
    keys.into_iter().map(pair).collect()
}

/// What identifies an entry of a list, if anything does.
fn entry_key(entry: &Value) -> Option<String> {
    // A Gateway's listeners go by their names, and a Service's ports by their numbers.
    let port = entry.get("targetPort").and(entry.get("port"));
    let keys = ["mountPath", "containerPort", "name", "key", "port"];
    let key = port.or_else(|| keys.iter().find_map(|key| entry.get(key)));
    key.or((!entry.is_object()).then_some(entry)).map(to_text)
}

/// Pairs the entries that aren't in both lists: first by their keys, and then in order. The last
/// step takes a changed port or mount path for an edit, but another name for another entry.
fn pair_entries<'a>(old: &'a [Value], new: &'a [Value]) -> Vec<Pair<'a>> {
    let steps: [fn(&Value) -> Option<String>; 3] = [
        |entry| Some(entry.to_string()),
        entry_key,
        |entry| {
            let is_movable = ["mountPath", "containerPort", "targetPort"]
                .iter()
                .any(|key| entry.get(key).is_some());
            (is_movable || entry_key(entry).is_none()).then(String::new)
        },
    ];
    let (mut partners, mut unpaired) = (vec![None; old.len()], BTreeSet::from_iter(0..new.len()));
    for key_of in steps {
        let mut waiting = BTreeMap::<_, VecDeque<usize>>::new();
        for at in &unpaired {
            waiting.entry(key_of(&new[*at])).or_default().push_back(*at);
        }
        waiting.remove(&None);
        for (entry, partner) in old
            .iter()
            .zip(&mut partners)
            .filter(|(_, partner)| partner.is_none())
        {
            if let Some(at) = waiting
                .get_mut(&key_of(entry))
                .and_then(VecDeque::pop_front)
            {
                unpaired.remove(&at);
                *partner = Some(&new[at]);
            }
        }
    }
    let added = unpaired.into_iter().map(|at| (None, Some(&new[at])));
    let pairs = old.iter().map(Some).zip(partners).chain(added).enumerate();
    pairs
        .filter(|(_, (old, new))| old != new)
        .map(|(at, (old, new))| {
            (
                old.or(new)
                    .and_then(entry_key)
                    .unwrap_or_else(|| at.to_string()),
                old,
                new,
            )
        })
        .collect()
}
