//! Lists and sets.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use super::operators::{arithmetic, compare, contains_all, position};
use crate::error::{Error, fail};
use crate::eval::{EvalResult, Evaluator};
use crate::syntax::Macro;
use crate::value::Value::{self, Int, List};

pub(crate) fn call(evaluator: &mut Evaluator, name: &str, args: &[Value]) -> EvalResult {
    let (items, rest) = match args {
        [List(items, _), rest @ ..] => (&items.inner, rest),
        [Int(count)] if name == "lists.range" => {
            evaluator.charge((*count).try_into().unwrap_or(0))?;
            return Ok(Value::list((0..*count).map(Int)));
        }
        _ => return Err(Error::NoOverload),
    };
    Ok(match (name, rest) {
        ("indexOf", [item]) => position(evaluator, items, item)?.map_or(Int(-1), Value::from),
        ("lastIndexOf", [item]) => position(evaluator, items.iter().rev(), item)?
            .map_or(Int(-1), |index| (items.len() - 1 - index).into()),
        ("isSorted", []) => is_sorted(evaluator, items)?.into(),
        ("min", []) => extreme(evaluator, name, items, Ordering::Less)?,
        ("max", []) => extreme(evaluator, name, items, Ordering::Greater)?,
        ("sum", []) => sum(items)?,
        ("sort", []) => sort(
            evaluator,
            items.iter().map(|v| (v.clone(), v.clone())).collect(),
        )?,
        ("reverse", []) => Value::list(items.iter().rev().cloned()),
        ("distinct", []) => distinct(evaluator, items)?,
        ("slice", [Int(start), Int(end)]) => slice(items, *start, *end)?,
        ("flatten", []) => Value::list(flatten(evaluator, items, 1)?),
        ("flatten", [Int(..0)]) => return fail("level must be non-negative"),
        ("flatten", [Int(levels)]) => Value::list(flatten(evaluator, items, *levels)?),
        ("optional.unwrap" | "unwrapOpt", []) => {
            Value::list(items.iter().filter_map(|item| match item {
                Value::Optional(value) => Some(value.as_ref()?.inner.clone()),
                other => Some(other.clone()),
            }))
        }
        ("sets.contains", [List(other, _)]) => contains_all(evaluator, items, &other.inner)?.into(),
        ("sets.equivalent", [List(other, _)]) => (contains_all(evaluator, items, &other.inner)?
            && contains_all(evaluator, &other.inner, items)?)
        .into(),
        ("sets.intersects", [List(other, _)]) => intersects(evaluator, items, &other.inner)?.into(),
        _ => return Err(Error::NoOverload),
    })
}

fn is_sorted(evaluator: &mut Evaluator, items: &[Value]) -> Result<bool, Error> {
    for pair in items.windows(2) {
        if compare(evaluator, &pair[0], &pair[1])?.is_gt() {
            return Ok(false);
        }
    }
    Ok(true)
}

fn extreme(evaluator: &mut Evaluator, name: &str, items: &[Value], better: Ordering) -> EvalResult {
    let Some(mut best) = items.first() else {
        return fail(format!("{name} called on empty list"));
    };
    for item in items {
        if compare(evaluator, item, best)? == better {
            best = item;
        }
    }
    Ok(best.clone())
}

fn sum(items: &[Value]) -> EvalResult {
    let zero = match items.first() {
        None | Some(Int(_)) => Int(0),
        Some(Value::Uint(_)) => Value::Uint(0),
        Some(Value::Double(_)) => Value::Double(0.0),
        Some(Value::Duration(_)) => Value::Duration(0),
        Some(_) => return Err(Error::NoOverload),
    };
    let add = |sum: Value, item| arithmetic("_+_", &sum, item);
    items.iter().try_fold(zero, add)
}

/// Sorts pairs of an item and its key, and returns the items.
pub(crate) fn sort(evaluator: &mut Evaluator, mut pairs: Vec<(Value, Value)>) -> EvalResult {
    let passes = pairs.len().max(2).ilog2() as usize;
    // The sort may panic unless the order is total.
    for (_, key) in &pairs {
        evaluator.charge((1 + key.cost()) * passes)?;
        if key.type_name() != pairs[0].1.type_name() {
            return fail("list elements must have the same type");
        }
        if key.compare(key).is_none() {
            return fail("list elements must be comparable");
        }
    }
    pairs.sort_by(|(_, a), (_, b)| a.compare(b).unwrap_or(Ordering::Equal));
    Ok(Value::list(pairs.into_iter().map(|(item, _)| item)))
}

/// The result of `transformMap` or `transformMapEntry`, from each key and the body's value for it.
pub(crate) fn to_map(
    evaluator: &mut Evaluator,
    rows: Vec<(Value, Value)>,
    kind: Macro,
) -> EvalResult {
    let mut map = BTreeMap::new();
    let mut insert = |key: Value, value: Value| {
        evaluator.charge(1 + key.cost())?;
        match map.insert(key.key()?, value) {
            None => Ok(()),
            Some(_) => {
                let key = super::convert::text(&key)?;
                fail(format!("insert failed: key {key} already exists"))
            }
        }
    };
    for row in rows {
        match row {
            (key, value) if kind == Macro::ToMap => insert(key, value)?,
            (_, Value::Map(entries)) => {
                for (key, value) in &entries.inner {
                    insert(key.value(), value.clone())?;
                }
            }
            _ => return Err(Error::NoOverload),
        }
    }
    Ok(Value::map(map))
}

fn distinct(evaluator: &mut Evaluator, items: &[Value]) -> EvalResult {
    let mut kept = Vec::new();
    for item in items {
        if position(evaluator, &kept, item)?.is_none() {
            kept.push(item.clone());
        }
    }
    Ok(Value::list(kept))
}

fn slice(items: &[Value], start: i64, end: i64) -> EvalResult {
    let why = match [start, end].map(usize::try_from) {
        [Ok(start), Ok(end)] => match items.get(start..end) {
            Some(part) => return Ok(Value::list(part.to_vec())),
            None if start > end => "start index must be less than or equal to end index".into(),
            None => format!("list is length {}", items.len()),
        },
        _ => "negative indexes not supported".to_owned(),
    };
    fail(format!("cannot slice({start}, {end}), {why}"))
}

fn flatten(evaluator: &mut Evaluator, items: &[Value], levels: i64) -> Result<Vec<Value>, Error> {
    let mut flat = Vec::new();
    for item in items {
        match item.items() {
            Some(inner) if levels > 0 => flat.extend(flatten(evaluator, inner, levels - 1)?),
            _ => flat.push(item.clone()),
        }
        evaluator.charge(1)?;
    }
    Ok(flat)
}

fn intersects(evaluator: &mut Evaluator, a: &[Value], b: &[Value]) -> Result<bool, Error> {
    for item in a {
        if position(evaluator, b, item)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}
