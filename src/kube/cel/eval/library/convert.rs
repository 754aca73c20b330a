//! Conversions between types, and to JSON.

use serde_json::Value as Json;

use super::time;
use crate::error::{Error, fail};
use crate::eval::{EvalResult, Evaluator};
use crate::value::Value::{self, Bool, Bytes, Double, Duration, Int, Timestamp, Uint};
use crate::value::parse_time;

pub(crate) fn call(_: &mut Evaluator, name: &str, args: &[Value]) -> EvalResult {
    let [value] = args else {
        return Err(Error::NoOverload);
    };
    let converted = match (name, value) {
        ("string", _) => Some(text(value)?.into()),
        ("bool", Bool(_))
        | ("bytes", Bytes(_))
        | ("duration", Duration(_))
        | ("timestamp", Timestamp(_)) => Some(value.clone()),
        ("bool", Value::String(text)) => match &**text {
            "1" | "t" | "T" | "true" | "True" | "TRUE" => Some(Bool(true)),
            "0" | "f" | "F" | "false" | "False" | "FALSE" => Some(Bool(false)),
            _ => None,
        },
        ("bytes", Value::String(text)) => Some(Bytes(text.as_bytes().into())),
        ("double", Value::String(text)) => text.parse().ok().map(Double),
        ("double", Int(_) | Uint(_) | Double(_)) => value.float().map(Double),
        ("int", Value::String(text)) => text.parse().ok().map(Int),
        ("uint", Value::String(text)) => text.parse().ok().map(Uint),
        ("int", Duration(nanos)) => Some(Int(*nanos)),
        ("int", Timestamp(time)) => Some(Int(time.as_second())),
        ("int", Int(_) | Uint(_) | Double(_)) => {
            let number = truncated(value).and_then(|number| number.try_into().ok());
            return number.map_or_else(|| fail("integer overflow"), |n| Ok(Int(n)));
        }
        ("uint", Int(_) | Uint(_) | Double(_)) => {
            let number = truncated(value).and_then(|number| number.try_into().ok());
            return number.map_or_else(|| fail("unsigned integer overflow"), |n| Ok(Uint(n)));
        }
        ("duration", Value::String(text)) => go::parse_duration(text).ok().map(Duration),
        ("timestamp", Value::String(text)) => parse_time(text),
        ("timestamp", Int(seconds)) => Some(time::at(i128::from(*seconds) * 1_000_000_000)?),
        _ => return Err(Error::NoOverload),
    };
    let target = match name {
        "duration" => "google.protobuf.Duration",
        "timestamp" => "google.protobuf.Timestamp",
        other => other,
    };
    let refusal = || fail(format!("type conversion error from 'string' to '{target}'"));
    converted.map_or_else(refusal, Ok)
}

fn truncated(number: &Value) -> Option<i128> {
    match number {
        Double(number) => Double(number.trunc()).whole(),
        other => other.whole(),
    }
}

/// The result of `string()`.
pub(crate) fn text(value: &Value) -> Result<String, Error> {
    Ok(match value {
        Value::String(text) => text.to_string(),
        Bool(value) => value.to_string(),
        Int(number) => number.to_string(),
        Uint(number) => number.to_string(),
        Double(number) => float(*number),
        Bytes(bytes) => String::from_utf8(bytes.to_vec())
            .or_else(|_| fail("invalid UTF-8 in bytes, cannot convert to string"))?,
        Duration(nanos) => format!("{}s", *nanos as f64 / 1e9),
        Timestamp(time) => time.to_string(),
        Value::Ip(address) => address.to_string(),
        Value::Cidr(network) => network.to_string(),
        _ => return Err(Error::NoOverload),
    })
}

/// Go's `%g`.
fn float(number: f64) -> String {
    match scientific(&format!("{number:e}")) {
        Some((text, exponent)) if !(-4..6).contains(&exponent) => text,
        _ if number.is_infinite() => format!("{number:+}").replace('i', "I"),
        _ => number.to_string(),
    }
}

/// Rewrites Rust's `1e3` as Go's `1e+03`. Also returns the exponent.
pub(crate) fn scientific(text: &str) -> Option<(String, i32)> {
    let (digits, exponent) = text.split_once('e')?;
    let exponent: i32 = exponent.parse().ok()?;
    Some((format!("{digits}e{exponent:+03}"), exponent))
}

pub(crate) fn json(evaluator: &mut Evaluator, value: &Value) -> Result<Json, Error> {
    evaluator.charge(1 + value.cost())?;
    Ok(match value {
        Value::Null | Value::Optional(None) => Json::Null,
        Value::Optional(Some(value)) => json(evaluator, &value.inner)?,
        Bool(value) => (*value).into(),
        Int(number) => (*number).into(),
        Uint(number) => (*number).into(),
        Double(number) => (*number).into(),
        Bytes(bytes) => go::base64::encode(bytes).into(),
        Value::Quantity(quantity) => quantity.to_string().into(),
        Value::List(items, _) => {
            let items = items.inner.iter().map(|item| json(evaluator, item));
            Json::Array(items.collect::<Result<_, _>>()?)
        }
        Value::Map(map) => {
            let entries = map.inner.iter().map(|(key, value)| {
                evaluator.charge(key.value().cost())?;
                Ok((text(&key.value())?, json(evaluator, value)?))
            });
            Json::Object(entries.collect::<Result<_, Error>>()?)
        }
        other => text(other)
            .or_else(|_| fail(format!("cannot convert {} to JSON", other.type_name())))?
            .into(),
    })
}
