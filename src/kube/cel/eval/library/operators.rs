//! Operators, and the functions that take constant time.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use super::{convert, time};
use crate::error::{Error, fail};
use crate::eval::{EvalResult, Evaluator};
use crate::syntax::Access;
use crate::value::Value::{Bool, Bytes, Double, Int, List, Map, Null, Optional, Uint};
use crate::value::{Key, Order, Value};

type Entries = BTreeMap<Key, Value>;

pub(crate) fn call(evaluator: &mut Evaluator, name: &str, args: &[Value]) -> EvalResult {
    Ok(match (name, args) {
        ("_==_", [a, b]) => equal(evaluator, a, b)?.into(),
        ("_!=_", [a, b]) => (!equal(evaluator, a, b)?).into(),
        ("!_", [Bool(value)]) => Bool(!value),
        ("_<_", [a, b]) => compare(evaluator, a, b)?.is_lt().into(),
        ("_<=_", [a, b]) => compare(evaluator, a, b)?.is_le().into(),
        ("_>_", [a, b]) => compare(evaluator, a, b)?.is_gt().into(),
        ("_>=_", [a, b]) => compare(evaluator, a, b)?.is_ge().into(),
        ("-_", [Double(number)]) => Double(-number),
        ("-_", [number]) => arithmetic("_-_", &Int(0), number)?,
        ("_+_" | "_-_" | "_*_" | "_/_" | "_%_", [a, b]) => {
            evaluator.charge(a.cost() + b.cost())?;
            arithmetic(name, a, b)?
        }
        ("@in", [item, List(items, _)]) => {
            position(evaluator, &items.inner, item)?.is_some().into()
        }
        ("@in", [key, Map(map)]) => {
            evaluator.charge(key.cost())?;
            lookup(&map.inner, key).is_some().into()
        }
        ("_[_]" | "_[?_]", [operand, key]) => {
            evaluator.charge(key.cost())?;
            let kind = if name == "_[_]" {
                Access::Plain
            } else {
                Access::Optional
            };
            access(operand, kind, key, |map| lookup(map, key))?
        }
        ("size", [List(items, _)]) => items.inner.len().into(),
        ("size", [Map(map)]) => map.inner.len().into(),
        ("size", [Bytes(bytes)]) => bytes.len().into(),
        ("type", [value]) => Value::Type(value.type_name().into()),
        ("dyn", [value]) => value.clone(),
        ("optional.none", []) => Optional(None),
        ("optional.of", [value]) => Value::optional(Some(value.clone())),
        ("optional.ofNonZeroValue", [value]) => {
            Value::optional((!is_zero(value)).then(|| value.clone()))
        }
        ("hasValue", [Optional(value)]) => value.is_some().into(),
        ("value", [Optional(Some(value))]) => value.inner.clone(),
        ("value", [Optional(None)]) => return fail("optional.none() dereference"),
        ("first", [List(items, _)]) => Value::optional(items.inner.first().cloned()),
        ("last", [List(items, _)]) => Value::optional(items.inner.last().cloned()),
        _ => return Err(Error::NoOverload),
    })
}

fn is_zero(value: &Value) -> bool {
    match value {
        Null | Bool(false) | Value::Duration(0) => true,
        Value::String(text) => text.is_empty(),
        Bytes(bytes) => bytes.is_empty(),
        List(items, _) => items.inner.is_empty(),
        Map(map) => map.inner.is_empty(),
        other => other.whole() == Some(0),
    }
}

/// Numbers of different types are the same key.
fn lookup<'a>(map: &'a Entries, key: &Value) -> Option<&'a Value> {
    let Some(number) = key.whole() else {
        return map.get(&key.key().ok()?);
    };
    let keys = [
        number.try_into().map(Key::Int),
        number.try_into().map(Key::Uint),
    ];
    keys.into_iter().flatten().find_map(|key| map.get(&key))
}

/// Reads a field, an entry or an item. `find` looks up the key in a map.
pub(crate) fn access(
    operand: &Value,
    access: Access,
    key: &Value,
    find: impl for<'a> Fn(&'a Entries) -> Option<&'a Value>,
) -> EvalResult {
    let container = match operand {
        Optional(Some(value)) => &value.inner,
        other => other,
    };
    let found = match (container, key.whole()) {
        (Map(map), _) => find(&map.inner),
        (List(items, _), Some(index)) => {
            usize::try_from(index).ok().and_then(|i| items.inner.get(i))
        }
        _ => None,
    };
    match (access, found) {
        (Access::Test, _) => Ok(found.is_some().into()),
        (Access::Optional, _) => Ok(Value::optional(found.cloned())),
        _ if matches!(operand, Optional(_)) => Ok(Value::optional(found.cloned())),
        (_, Some(value)) => Ok(value.clone()),
        (_, None) => match (container, key.whole()) {
            (List(..), Some(index)) => fail(format!("index out of bounds: {index}")),
            (List(..), None) => fail(format!(
                "unsupported index type '{}' in list",
                key.type_name()
            )),
            _ => fail(format!("no such key: {}", convert::text(key)?)),
        },
    }
}

pub(crate) fn compare(evaluator: &mut Evaluator, a: &Value, b: &Value) -> Result<Ordering, Error> {
    evaluator.charge(a.cost().min(b.cost()))?;
    match a.compare(b) {
        Some(order) => Ok(order),
        None if a.float().and(b.float()).is_some() => fail("NaN values cannot be ordered"),
        None => Err(Error::NoOverload),
    }
}

pub(crate) fn equal(evaluator: &mut Evaluator, a: &Value, b: &Value) -> Result<bool, Error> {
    evaluator.charge(a.cost().min(b.cost()))?;
    Ok(match (a, b) {
        (List(left, order), List(right, _)) => {
            let (left, right) = (&left.inner, &right.inner);
            left.len() == right.len()
                && (all_equal(evaluator, left.iter().zip(right.iter().map(Some)))?
                    || *order == Order::Ignored
                        && contains_all(evaluator, left, right)?
                        && contains_all(evaluator, right, left)?)
        }
        (Map(left), Map(right)) => {
            let (left, right) = (&left.inner, &right.inner);
            if left.len() != right.len() {
                return Ok(false);
            }
            evaluator.charge(left.keys().map(|key| 1 + key.value().cost()).sum())?;
            let pair = |(key, value)| (value, lookup(right, &Key::value(key)));
            all_equal(evaluator, left.iter().map(pair))?
        }
        (Optional(Some(a)), Optional(Some(b))) => equal(evaluator, &a.inner, &b.inner)?,
        (Null, Null) | (Optional(None), Optional(None)) => true,
        (Value::Type(a), Value::Type(b)) | (Value::Format(a), Value::Format(b)) => a == b,
        (Value::Quantity(a), Value::Quantity(b)) => a.partial_cmp(b) == Some(Ordering::Equal),
        (Value::Ip(a), Value::Ip(b)) => a == b,
        (Value::Cidr(a), Value::Cidr(b)) => a == b,
        (Value::Url(a), Value::Url(b)) => a == b,
        _ => a.compare(b) == Some(Ordering::Equal),
    })
}

fn all_equal<'a>(
    evaluator: &mut Evaluator,
    pairs: impl Iterator<Item = (&'a Value, Option<&'a Value>)>,
) -> Result<bool, Error> {
    for pair in pairs {
        match pair {
            (a, Some(b)) if equal(evaluator, a, b)? => {}
            _ => return Ok(false),
        }
    }
    Ok(true)
}

/// The index of the first item that equals `wanted`.
pub(crate) fn position<'a>(
    evaluator: &mut Evaluator,
    items: impl IntoIterator<Item = &'a Value>,
    wanted: &Value,
) -> Result<Option<usize>, Error> {
    for (index, item) in items.into_iter().enumerate() {
        evaluator.charge(1)?;
        if equal(evaluator, wanted, item)? {
            return Ok(Some(index));
        }
    }
    Ok(None)
}

pub(crate) fn contains_all(
    evaluator: &mut Evaluator,
    all: &[Value],
    some: &[Value],
) -> Result<bool, Error> {
    for item in some {
        if position(evaluator, all, item)?.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}

pub(crate) fn arithmetic(operator: &str, a: &Value, b: &Value) -> EvalResult {
    let whole = |a: i128, b: i128| match operator {
        "_+_" => Ok(a + b),
        "_-_" => Ok(a - b),
        "_*_" => Ok(a.saturating_mul(b)),
        "_/_" => a
            .checked_div(b)
            .map_or_else(|| fail("division by zero"), Ok),
        _ => a.checked_rem(b).map_or_else(|| fail("modulus by zero"), Ok),
    };
    Ok(match (operator, a, b) {
        (_, Int(a), Int(b)) => {
            let result = whole((*a).into(), (*b).into())?.try_into();
            Int(result.or_else(|_| fail("integer overflow"))?)
        }
        (_, Uint(a), Uint(b)) => {
            let result = whole((*a).into(), (*b).into())?.try_into();
            Uint(result.or_else(|_| fail("unsigned integer overflow"))?)
        }
        ("_+_", Double(a), Double(b)) => Double(a + b),
        ("_-_", Double(a), Double(b)) => Double(a - b),
        ("_*_", Double(a), Double(b)) => Double(a * b),
        ("_/_", Double(a), Double(b)) => Double(a / b),
        ("_+_", Value::String(a), Value::String(b)) => [&**a, &**b].concat().into(),
        ("_+_", Bytes(a), Bytes(b)) => Bytes([&**a, &**b].concat().into()),
        ("_+_", List(a, order), List(b, _)) => {
            Value::list_with([&*a.inner, &*b.inner].concat(), *order)
        }
        ("_+_", ..) => time::add(a, b, 1)?,
        ("_-_", ..) => time::add(a, b, -1)?,
        _ => return Err(Error::NoOverload),
    })
}
