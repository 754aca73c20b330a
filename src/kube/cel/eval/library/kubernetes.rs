//! Quantities, named formats and the authorizer.

use std::cmp::Ordering;
use std::sync::Arc;

use kube_api::names;
use kube_api::quantity::Quantity;

use super::network;
use crate::error::{Error, Question, fail};
use crate::eval::{EvalResult, Evaluator};
use crate::types;
use crate::value::Value::{self, Authorization, Int, String as Text};
use crate::value::parse_time;

/// It allows two checks in an expression.
const AUTHORIZATION_COST: usize = 350_000;

pub(crate) fn call(evaluator: &mut Evaluator, name: &str, args: &[Value]) -> EvalResult {
    Ok(match (name, args) {
        ("isQuantity", [Text(text)]) => Quantity::parse(text).is_some().into(),
        ("quantity", [Text(text)]) => match Quantity::parse(text) {
            Some(quantity) => Value::Quantity(Arc::new(quantity)),
            None => {
                return fail(
                    "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
                );
            }
        },
        (_, [Value::Quantity(own), rest @ ..]) => quantity(name, **own, rest)?,
        (_, [Authorization(own), rest @ ..]) => authorization(evaluator, name, own, rest)?,
        ("format.named", [Text(name)]) => Value::optional(named_format(&format!("format.{name}"))),
        ("validate", [Value::Format(format), Text(text)]) => {
            let problems = format_problems(format, text);
            let any = !problems.is_empty();
            Value::optional(any.then(|| Value::list(problems.into_iter().map(Value::from))))
        }
        (_, []) => named_format(name).ok_or(Error::NoOverload)?,
        _ => return Err(Error::NoOverload),
    })
}

fn quantity(name: &str, own: Quantity, rest: &[Value]) -> EvalResult {
    let other = match rest {
        [] => Quantity::ZERO,
        [Value::Quantity(other)] => **other,
        [Int(units)] => Quantity::from_units(*units),
        _ => return Err(Error::NoOverload),
    };
    let order = own.partial_cmp(&other).unwrap_or(Ordering::Equal);
    let whole = Quantity::from_units(own.value());
    let is_whole = own.partial_cmp(&whole) == Some(Ordering::Equal);
    Ok(match name {
        "sign" | "compareTo" => Int(order as i64),
        "isLessThan" => order.is_lt().into(),
        "isGreaterThan" => order.is_gt().into(),
        "add" => Value::Quantity(Arc::new(own.plus(other))),
        "sub" => Value::Quantity(Arc::new(own.minus(other))),
        "isInteger" => is_whole.into(),
        "asInteger" if is_whole => Int(own.value()),
        "asInteger" => return fail("cannot convert value to integer"),
        "asApproximateFloat" => Value::Double(own.approximate()),
        _ => return Err(Error::NoOverload),
    })
}

/// The result of a function such as `format.uuid`.
fn named_format(function: &str) -> Option<Value> {
    let name = function.strip_prefix("format.")?;
    (name != "named" && !types::overloads(function).is_empty()).then(|| Value::Format(name.into()))
}

fn format_problems(format: &str, text: &str) -> Vec<String> {
    let require = |holds: bool, why: &str| Vec::from_iter((!holds).then(|| why.to_owned()));
    if let Some(format) = format.strip_suffix("Prefix") {
        let stem = text.strip_suffix('-').filter(|stem| !stem.is_empty());
        return format_problems(
            format,
            &stem.map_or(text.to_owned(), |stem| format!("{stem}a")),
        );
    }
    match format {
        "dns1123Label" => names::dns_label(text),
        "dns1123Subdomain" => names::dns_subdomain(text),
        "dns1035Label" => names::dns_1035_label(text),
        "qualifiedName" => names::qualified_name(text),
        "labelValue" => names::label_value(text),
        "uri" => Vec::from_iter(network::url(text).err()),
        "byte" => require(go::base64::decode(text).is_ok(), "invalid base64"),
        "date" => require(
            parse_time(&format!("{text}T00:00:00Z")).is_some(),
            "invalid date",
        ),
        "datetime" => require(parse_time(text).is_some(), "invalid datetime"),
        _ => {
            let digits = text.replace('-', "");
            let is_uuid = digits.len() == 32 && digits.bytes().all(|b| b.is_ascii_hexdigit());
            require(is_uuid, "does not match the UUID format")
        }
    }
}

fn authorization(
    evaluator: &mut Evaluator,
    name: &str,
    own: &Question,
    rest: &[Value],
) -> EvalResult {
    let part = |name: &str| own.get(name).map_or("", |text| text);
    let with = |name: &str, text: &str| {
        let mut question = own.clone();
        question.insert(name.to_owned(), text.into());
        question
    };
    let question = match (name, rest) {
        ("allowed", []) => return Ok((part(name) == "true").into()),
        ("errored", []) => return Ok((!part("error").is_empty()).into()),
        ("reason" | "error", []) => return Ok(part(name).into()),
        ("check", [Text(verb)]) => {
            let question = with("verb", verb);
            evaluator.charge(AUTHORIZATION_COST)?;
            let known = evaluator.answers.get(&question).cloned();
            return known.ok_or(Error::Ask(question));
        }
        ("serviceAccount", [Text(namespace), Text(account)]) => with(
            name,
            &format!("system:serviceaccount:{namespace}:{account}"),
        ),
        ("path" | "resource", [Text(text)]) if text.trim().is_empty() => {
            return fail(format!("{name} must not be empty"));
        }
        (_, [Text(text)]) => with(name, text),
        _ => return Err(Error::NoOverload),
    };
    Ok(Authorization(Arc::new(question)))
}
