//! Strategic merge patches: lists of objects are merged by key, and `$` directives express what
//! plain JSON can't.
//!
//! Source: apimachinery `util/strategicpatch` (0.37).

use std::collections::HashMap;

use serde_json::{Map, Value};

use super::PatchError;
use crate::schema::{self, ListRule, Struct, Type};
use go::fmt::verb_v;

type Fields = Map<String, Value>;

const DIRECTIVE: &str = "$patch";
const RETAIN: &str = "$retainKeys";
const DELETE: &str = "$deleteFromPrimitiveList/";
const ORDER: &str = "$setElementOrder/";

/// Merges `patch` into an object of the structure `shape`; without one, lists are replaced.
pub(super) fn merge(
    mut original: Fields,
    patch: &Fields,
    shape: Option<&Struct>,
) -> Result<Fields, PatchError> {
    match patch.get(DIRECTIVE) {
        None => {}
        Some(Value::String(word)) if word == "delete" => return Ok(Fields::new()),
        Some(Value::String(word)) if word == "replace" => {
            let mut whole = patch.clone();
            whole.remove(DIRECTIVE);
            return Ok(whole);
        }
        Some(other) => return Err(unknown_directive(other, &Value::Object(patch.clone()))),
    }
    retain(&mut original, patch)?;
    // Handle lists with an explicit order first, so that deletions see the added items.
    for (key, order) in patch {
        let Some(field) = key.strip_prefix(ORDER) else {
            continue;
        };
        let before = original.remove(field);
        if let Some(list) = merge_ordered(before, patch.get(field), order, field, shape)? {
            original.insert(field.to_owned(), list);
        }
    }
    for (key, value) in patch {
        if let Some(field) = key.strip_prefix(DELETE) {
            if let (Some(Value::Array(items)), Value::Array(gone)) =
                (original.get_mut(field), value)
            {
                let gone = positions(gone, "");
                items.retain(|item| !gone.contains_key(item));
            }
        } else if value.is_null() {
            original.remove(key);
        } else if key != RETAIN
            && !key.starts_with(ORDER)
            && !patch.contains_key(&format!("{ORDER}{key}"))
        {
            match merge_field(original.remove(key), value, key, shape)? {
                Some(merged) => original.insert(key.clone(), merged),
                None => None,
            };
        }
    }
    Ok(original)
}

fn unknown_directive(directive: &Value, patch: &Value) -> PatchError {
    let (directive, patch) = (verb_v(directive), verb_v(patch));
    PatchError::Unmergeable(format!("unknown patch type: {directive} in map: {patch}"))
}

/// Applies `$retainKeys`: other keys are removed, and the patch may not set them.
fn retain(original: &mut Fields, patch: &Fields) -> Result<(), PatchError> {
    let Some(kept) = patch.get(RETAIN) else {
        return Ok(());
    };
    let kept = kept.as_array().map(|kept| positions(kept, ""));
    let keeps = |key: &String| {
        kept.as_ref()
            .is_some_and(|kept| kept.contains_key(&Value::from(key.as_str())))
    };
    let brought = patch
        .iter()
        .filter(|(key, value)| !value.is_null() && !key.starts_with('$'));
    if kept.is_none() || !brought.map(|(key, _)| key).all(keeps) {
        let why = "invalid patch format of retainKeys";
        return Err(PatchError::Malformed(why.to_owned()));
    }
    original.retain(|key, _| keeps(key));
    Ok(())
}

/// A field's merged value; `None` if the patch only has a directive.
fn merge_field(
    before: Option<Value>,
    value: &Value,
    key: &str,
    shape: Option<&Struct>,
) -> Result<Option<Value>, PatchError> {
    let kind = shape.and_then(|shape| shape.fields.get(key));
    match (before, value) {
        (Some(Value::Object(before)), Value::Object(fields)) => {
            if shape.is_some_and(|shape| schema::is_replaced(&shape.name, key)) {
                return Ok(Some(value.clone()));
            }
            merge(before, fields, nested_struct(kind).as_deref())
                .map(|merged| Some(Value::Object(merged)))
        }
        (Some(Value::Array(before)), Value::Array(items)) => {
            merge_list(before, items, key, shape).map(|merged| Some(Value::Array(merged)))
        }
        _ => Ok(strip_directives(value, true)),
    }
}

fn nested_struct(kind: Option<&Type>) -> Option<std::sync::Arc<Struct>> {
    match kind? {
        Type::Struct(nested) => Some(nested.clone()),
        Type::List(item) => nested_struct(Some(item)),
        _ => None,
    }
}

/// Strips directives, and optionally nulls, from a value that has nothing to merge with.
fn strip_directives(value: &Value, drop_nulls: bool) -> Option<Value> {
    match value {
        Value::Object(fields) if fields.contains_key(DIRECTIVE) => None,
        Value::Object(fields) => {
            let kept = fields.iter().filter(|(_, v)| !drop_nulls || !v.is_null());
            let kept =
                kept.filter_map(|(k, v)| Some((k.clone(), strip_directives(v, drop_nulls)?)));
            Some(Value::Object(kept.collect()))
        }
        Value::Array(items) => {
            let kept = items
                .iter()
                .filter_map(|item| strip_directives(item, drop_nulls));
            Some(Value::Array(kept.collect()))
        }
        other => Some(other.clone()),
    }
}

fn rule_of(shape: Option<&Struct>, field: &str) -> Option<ListRule> {
    shape.and_then(|shape| schema::list_rule(&shape.name, field))
}

fn merge_list(
    before: Vec<Value>,
    items: &[Value],
    key: &str,
    shape: Option<&Struct>,
) -> Result<Vec<Value>, PatchError> {
    match rule_of(shape, key) {
        None => Ok(items.to_vec()),
        Some(rule) if rule.merge_key.is_empty() => {
            let mut merged = before.clone();
            let mut seen = positions(&before, "");
            for item in items {
                if seen.insert(item, 0).is_none() {
                    merged.push(item.clone());
                }
            }
            Ok(sort_merged(merged, items, &before, ""))
        }
        Some(rule) => {
            let kind = shape.and_then(|shape| shape.fields.get(key));
            merge_objects(
                before,
                items,
                rule.merge_key,
                nested_struct(kind).as_deref(),
            )
        }
    }
}

/// Merges lists of objects by their key. What only the patch has comes before what only the
/// server has, unless their neighbours say otherwise.
fn merge_objects(
    mut before: Vec<Value>,
    items: &[Value],
    key: &str,
    shape: Option<&Struct>,
) -> Result<Vec<Value>, PatchError> {
    if items.iter().any(|item| !item.is_object()) {
        let lists = verb_v(&Value::Array(vec![before.into(), items.into()]));
        let why = format!("list element types are not identical: {lists}");
        return Err(PatchError::Unmergeable(why));
    }
    let (mut wanted, mut gone, mut replace) = (Vec::new(), Vec::new(), false);
    for item in items {
        match item.get(DIRECTIVE) {
            None => wanted.push(item.clone()),
            Some(Value::String(word)) if word == "replace" => replace = true,
            Some(Value::String(word)) if word == "delete" => {
                gone.push(value_of(item, key)?.clone());
            }
            Some(Value::String(word)) if word == "merge" => {
                let why = "merging lists cannot yet be specified in the patch";
                return Err(PatchError::Unmergeable(why.to_owned()));
            }
            Some(other) => return Err(unknown_directive(other, item)),
        }
    }
    if replace {
        return Ok(wanted);
    }
    let gone = positions(&gone, "");
    before.retain(|item| !gone.contains_key(merge_key_value(item, key)));
    let (mut merged, mut places) = (before.clone(), positions(&before, key));
    for item in &wanted {
        let value = value_of(item, key)?;
        let place = *places.entry(value).or_insert(merged.len());
        match (merged.get_mut(place), item) {
            (Some(slot), Value::Object(fields)) => {
                let Value::Object(old) = slot.take() else {
                    continue;
                };
                *slot = Value::Object(merge(old, fields, shape)?);
            }
            _ => merged.push(item.clone()),
        }
    }
    Ok(sort_merged(merged, &wanted, &before, key))
}

fn value_of<'a>(item: &'a Value, key: &str) -> Result<&'a Value, PatchError> {
    item.get(key).ok_or_else(|| {
        let item = verb_v(item);
        let why = format!("map: {item} does not contain declared merge key: {key}");
        PatchError::Unmergeable(why)
    })
}

/// A list with `$setElementOrder`, merged with the patch's, if there is one.
fn merge_ordered(
    before: Option<Value>,
    value: Option<&Value>,
    order: &Value,
    key: &str,
    shape: Option<&Struct>,
) -> Result<Option<Value>, PatchError> {
    let malformed = || PatchError::Malformed("invalid patch format of setElementOrder list".into());
    let order = order.as_array().ok_or_else(malformed)?;
    let merge_key = rule_of(shape, key).map_or("", |rule| rule.merge_key);
    let items = match value {
        Some(value) => Some(value.as_array().ok_or_else(malformed)?),
        None => None,
    };
    if let Some(items) = items {
        check_order(items, order, merge_key)?;
    }
    let (merged, server) = match (before, items) {
        (Some(Value::Array(before)), None) => (before.clone(), before),
        (Some(Value::Array(before)), Some(items)) => {
            (merge_list(before.clone(), items, key, shape)?, before)
        }
        (_, Some(items)) => {
            let items = items
                .iter()
                .filter_map(|item| strip_directives(item, false));
            (items.collect(), Vec::new())
        }
        (other, None) => return Ok(other),
    };
    Ok(Some(Value::Array(sort_merged(
        merged, order, &server, merge_key,
    ))))
}

/// Rejects a patch whose items are missing from, or contradict, its `$setElementOrder`.
fn check_order(items: &[Value], order: &[Value], key: &str) -> Result<(), PatchError> {
    let mut left = order.iter();
    let mut kept = items.iter().filter(|item| item.get(DIRECTIVE).is_none());
    if order.is_empty()
        || kept.all(|item| left.any(|o| merge_key_value(o, key) == merge_key_value(item, key)))
    {
        return Ok(());
    }
    let shown = |list: &[Value]| verb_v(&Value::Array(list.to_vec()));
    Err(PatchError::Unmergeable(format!(
        "The order in patch list:\n{}\n doesn't match $setElementOrder list:\n{}\n",
        shown(items),
        shown(order)
    )))
}

/// A list item's merge key value.
fn merge_key_value<'a>(item: &'a Value, key: &str) -> &'a Value {
    if key.is_empty() {
        item
    } else {
        item.get(key).unwrap_or(&Value::Null)
    }
}

/// Sorts a merged list. Items in `order` follow it, the others keep the server's order, and the two
/// are interleaved by their positions on the server.
fn sort_merged(merged: Vec<Value>, order: &[Value], server: &[Value], key: &str) -> Vec<Value> {
    let (order, server) = (&positions(order, key), &positions(server, key));
    let place =
        |list: &HashMap<&Value, usize>, item: &Value| list.get(merge_key_value(item, key)).copied();
    let (mut listed, mut rest): (Vec<Value>, Vec<Value>) = merged
        .into_iter()
        .partition(|item| place(order, item).is_some());
    listed.sort_by_key(|item| place(order, item));
    rest.sort_by_key(|item| place(server, item).unwrap_or(usize::MAX));
    let (mut listed, mut rest) = (listed.into_iter().peekable(), rest.into_iter().peekable());
    let mut result = Vec::new();
    loop {
        let rest_first = match (rest.peek(), listed.peek()) {
            (None, None) => return result,
            (Some(_), None) => true,
            (None, Some(_)) => false,
            (Some(left), Some(right)) => match (place(server, left), place(server, right)) {
                (Some(left), Some(right)) => left < right,
                _ => false,
            },
        };
        result.extend(if rest_first {
            rest.next()
        } else {
            listed.next()
        });
    }
}

/// Where each merge key value first occurs.
fn positions<'a>(list: &'a [Value], key: &str) -> HashMap<&'a Value, usize> {
    let items = list.iter().enumerate().rev();
    items
        .map(|(at, item)| (merge_key_value(item, key), at))
        .collect()
}
