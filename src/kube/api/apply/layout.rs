//! Walks values by their schema: which fields they have, how they differ, and how they merge.

use std::collections::{BTreeMap, BTreeSet};

use go::fmt::{go_syntax, verb_v};
use serde_json::{Map, Value};

use super::set::{FieldSet, describe};
use crate::resources::Resource;
use crate::schema::structural::{self, EMBEDDED, IMPLICIT_FIELDS, LIST_TYPE, MAP_TYPE};
use crate::schema::{self, Struct, Type};

/// How a value is divided among owners.
#[derive(Clone, Copy)]
pub(super) enum Layout<'a> {
    /// It is owned and replaced as a whole.
    Atomic,
    Struct(&'a Struct),
    Map(&'a Type),
    /// A list whose items are identified by these fields or, without any, by their values.
    List(&'a Type, &'static [&'static str]),
    /// A part of a custom object, and whether it is an API object itself. Without a schema, maps
    /// are divided and lists aren't.
    Custom(&'a Value, bool),
}

/// How two values differ.
#[derive(Default)]
pub(super) struct Diff {
    /// What was added or modified.
    pub changed: FieldSet,
    pub removed: FieldSet,
}

impl<'a> Layout<'a> {
    pub(crate) fn root(resource: &'a Resource, shape: Option<&'a Struct>) -> Layout<'a> {
        match resource.structural() {
            Some(schema) => Layout::Custom(schema, true),
            None => shape.map_or(Layout::Atomic, Layout::Struct),
        }
    }

    fn custom(schema: &'a Value) -> Layout<'a> {
        if schema[MAP_TYPE] == "atomic" {
            return Layout::Atomic;
        }
        Layout::Custom(schema, schema[EMBEDDED] == true)
    }

    /// Whether the parts of `value` can have different owners.
    fn is_granular(self, value: &Value) -> bool {
        match (self, value) {
            (Layout::Struct(_) | Layout::Map(_) | Layout::Custom(..), Value::Object(_))
            | (Layout::List(..), Value::Array(_)) => true,
            (Layout::Custom(schema, _), Value::Array(_)) => {
                matches!(schema[LIST_TYPE].as_str(), Some("set" | "map"))
            }
            _ => false,
        }
    }

    /// Whether a step leads to a named field, rather than to an entry or an item.
    fn declares(self, step: &str) -> bool {
        match (self, step.strip_prefix("f:")) {
            (Layout::Custom(_, true), Some(name)) if IMPLICIT_FIELDS.contains(&name) => true,
            (Layout::Custom(schema, _), Some(name)) => schema["properties"].get(name).is_some(),
            _ => matches!(self, Layout::Struct(_)),
        }
    }

    /// The step to an item of a divided list.
    fn step(self, item: &Value) -> String {
        match self {
            Layout::List(_, keys) => item_step(keys, item),
            Layout::Custom(schema, _) if schema[LIST_TYPE] == "map" => format!(
                "k:{}",
                structural::item_key(schema, item).unwrap_or_default()
            ),
            _ => item_step(&[], item),
        }
    }

    fn from_type(kind: &'a Type) -> Layout<'a> {
        match kind {
            Type::Struct(shape) if !schema::is_atomic(&shape.name) => Layout::Struct(shape),
            Type::Map(item) => Layout::Map(item),
            _ => Layout::Atomic,
        }
    }

    /// The layout of the part that a step leads to.
    fn part(self, step: &str) -> Layout<'a> {
        let field = step.strip_prefix("f:").unwrap_or(step);
        let shape = match self {
            Layout::Atomic => return self,
            Layout::Map(item) | Layout::List(item, _) => return Layout::from_type(item),
            Layout::Struct(shape) => shape,
            Layout::Custom(_, true) if field == "metadata" => {
                return Layout::Struct(schema::object_meta());
            }
            Layout::Custom(schema, _) => {
                return Layout::custom(
                    schema
                        .get("items")
                        .unwrap_or(structural::field(schema, field)),
                );
            }
        };
        match (shape.fields.get(field), field) {
            (Some(Type::List(item)), _) => schema::apply_keys(&shape.name, field)
                .map_or(Layout::Atomic, |keys| Layout::List(item, keys)),
            (Some(Type::Struct(reference)), "claimRef") => Layout::Struct(reference),
            (Some(Type::Map(_)), "nodeSelector" | "selector") | (None, _) => Layout::Atomic,
            (Some(kind), _) => Layout::from_type(kind),
        }
    }

    /// The parts of a value, in order, each with its step.
    fn parts(self, value: &Value) -> Vec<(String, &Value)> {
        match value {
            _ if !self.is_granular(value) => Vec::new(),
            Value::Object(fields) => fields.iter().map(|(k, v)| (format!("f:{k}"), v)).collect(),
            Value::Array(items) => items.iter().map(|v| (self.step(v), v)).collect(),
            _ => Vec::new(),
        }
    }

    /// The fields that applying `value` claims.
    pub(crate) fn fields(self, value: &Value) -> FieldSet {
        let mut set = FieldSet {
            member: !self.is_granular(value),
            ..FieldSet::default()
        };
        for (step, part) in self.parts(value) {
            let mut child = self.part(&step).fields(part);
            child.member |= !self.declares(&step)
                || part.is_null()
                || part.as_object().is_some_and(Map::is_empty);
            set.insert(&step, child);
        }
        set
    }

    /// Collects the paths of the lists, maps and structs in `value` that aren't divided. The
    /// entries of maps are not searched.
    pub(crate) fn find_atomic(self, value: &Value, path: &str, found: &mut Vec<String>) {
        if (value.is_object() || value.is_array()) && !self.is_granular(value) {
            found.push(path.to_owned());
        }
        for (index, (step, part)) in self.parts(value).into_iter().enumerate() {
            let path = match step.strip_prefix("f:") {
                Some(name) if self.declares(&step) => format!("{path}.{name}"),
                Some(_) => continue,
                None => format!("{path}[{index}]"),
            };
            self.part(&step).find_atomic(part, &path, found);
        }
    }

    pub(crate) fn compare(self, old: Option<&Value>, new: Option<&Value>) -> Diff {
        let mut found = Diff::default();
        if old == new {
            return found;
        }
        let mut pairs: BTreeMap<String, [Option<&Value>; 2]> = BTreeMap::new();
        for (side, value) in [old, new].into_iter().enumerate() {
            for (step, part) in self.parts(value.unwrap_or(&Value::Null)) {
                pairs.entry(step).or_default()[side] = Some(part);
            }
        }
        found.removed.member = new.is_none();
        found.changed.member = new.is_some() && (old.is_none() || pairs.is_empty());
        for (step, [old, new]) in pairs {
            let below = self.part(&step).compare(old, new);
            found.changed.insert(&step, below.changed);
            found.removed.insert(&step, below.removed);
        }
        found
    }

    pub(crate) fn merge(self, live: &Value, applied: &Value) -> Value {
        let parts = self.parts(live);
        if parts.is_empty() || !applied.is_null() && !self.is_granular(applied) {
            return applied.clone();
        }
        let Value::Object(fields) = live else {
            return self.merge_items(&parts, &self.parts(applied)).into();
        };
        let mut fields = fields.clone();
        for (name, value) in applied.as_object().into_iter().flatten() {
            fields.insert(name.clone(), self.part(name).merge(&live[name], value));
        }
        fields.into()
    }

    /// Applied items get the applied order. The others keep their place among the shared ones.
    fn merge_items(self, live: &[(String, &Value)], applied: &[(String, &Value)]) -> Vec<Value> {
        let before: BTreeMap<&String, &Value> = live.iter().map(|(k, v)| (k, *v)).collect();
        let wanted: BTreeSet<&String> = applied.iter().map(|(step, _)| step).collect();
        let (mut rest, mut merged) = (live.iter(), Vec::new());
        let mut keep_until = |merged: &mut Vec<Value>, end: Option<&String>| {
            let passed = rest.by_ref().take_while(|(step, _)| Some(step) != end);
            let kept = passed.filter(|(step, _)| !wanted.contains(step));
            merged.extend(kept.map(|(_, item)| (*item).clone()));
        };
        for run in applied.split_inclusive(|(step, _)| before.contains_key(step)) {
            keep_until(&mut merged, run.last().map(|(step, _)| step));
            for (step, item) in run {
                let old = before.get(step).copied().unwrap_or(&Value::Null);
                merged.push(self.part(step).merge(old, item));
            }
        }
        keep_until(&mut merged, None);
        merged
    }

    /// Removes the parts of `value` that are in `released` and not in `owned`. The field of a
    /// struct counts as being in a set if any part of it is.
    pub(crate) fn prune(self, value: &mut Value, released: &FieldSet, owned: Option<&FieldSet>) {
        let keep = |step: String, part: &mut Value| {
            let Some(released) = released.children.get(&step) else {
                return true;
            };
            let owned = owned.and_then(|set| set.children.get(&step));
            self.part(&step).prune(part, released, owned);
            let has = |set: &FieldSet| set.member || self.declares(&step);
            !has(released) || owned.is_some_and(has)
        };
        match value {
            _ if !self.is_granular(value) => {}
            Value::Object(fields) => {
                fields.retain(|name, part| keep(format!("f:{name}"), part));
            }
            Value::Array(items) => {
                items.retain_mut(|item| keep(self.step(item), item));
            }
            _ => {}
        }
    }
}

fn item_step(keys: &[&str], item: &Value) -> String {
    if keys.is_empty() {
        return format!("v:{item}");
    }
    let value = |name: &str| match (item.get(name), name) {
        (Some(value), _) => value.clone(),
        (None, "protocol") => "TCP".into(),
        (None, "port" | "containerPort") => 0.into(),
        (None, _) => "".into(),
    };
    let key: Value = keys.iter().map(|name| (*name, value(name))).collect();
    format!("k:{key}")
}

/// Reports unknown fields, wrong types and repeated keys in an applied configuration.
pub(super) fn check(
    kind: &Type,
    keys: Option<&[&str]>,
    value: &Value,
    path: &str,
    errors: &mut Vec<String>,
) {
    let expected = |what| format!("{what}, got &{{{}}}", verb_v(value));
    let problem = match (kind, value) {
        (Type::Any, _) | (_, Value::Null) => return,
        (Type::Struct(shape), Value::Object(fields)) => {
            for (name, part) in fields {
                let (path, keys) = (
                    format!("{path}.{name}"),
                    schema::apply_keys(&shape.name, name),
                );
                match shape.fields.get(name) {
                    Some(kind) => check(kind, keys, part, &path, errors),
                    None if shape.keeps_unknown => {}
                    None => return errors.push(format!("{path}: field not declared in schema")),
                }
            }
            return;
        }
        (Type::Map(item), Value::Object(fields)) => {
            for (name, part) in fields {
                check(item, None, part, &format!("{path}.{name}"), errors);
            }
            return;
        }
        (Type::List(item), Value::Array(items)) => {
            return check_items(item, keys, items, path, errors);
        }
        (Type::Struct(_) | Type::Map(_), _) => expected("map"),
        (Type::List(_), _) => expected("list"),
        (Type::Boolean, _) if !value.is_boolean() => expected("boolean"),
        (Type::Integer(_) | Type::Number, _) if !value.is_number() => {
            format!(
                "numeric (int or float), got {}",
                schema::dynamic_type(value)
            )
        }
        (Type::Text | Type::Bytes, _) if !value.is_string() => {
            format!(
                "string, got &value.valueUnstructured{{Value:{}}}",
                go_syntax(value)
            )
        }
        _ => return,
    };
    errors.push(format!("{path}: expected {problem}"));
}

fn check_items(
    kind: &Type,
    keys: Option<&[&str]>,
    items: &[Value],
    path: &str,
    errors: &mut Vec<String>,
) {
    let mut seen = BTreeSet::new();
    for (index, item) in items.iter().enumerate() {
        let step = match keys {
            Some([_, ..]) if !item.is_object() => {
                let what = if item.is_null() {
                    "a null element"
                } else {
                    "non-map elements"
                };
                return errors.push(format!(
                    "{path}: element {index}: associative list with keys may not have {what}"
                ));
            }
            Some(keys) => describe(&item_step(keys, item)),
            None => format!("[{index}]"),
        };
        if !seen.insert(step.clone()) {
            errors.push(format!("{path}: duplicate entries for key {step}"));
        }
        // Errors repeat the path, so a huge key must not get into it.
        check(kind, None, item, &format!("{path}{step:.512}"), errors);
    }
}
