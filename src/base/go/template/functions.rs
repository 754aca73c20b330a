//! The built-in template functions (`text/template/funcs.go`), and kubectl's own.

use super::eval::MaybeValue;
use crate::fmt::{type_of, verb_v};
use crate::quote;
use serde_json::Value;
use std::cmp::Ordering;

pub(super) const NAMES: &[&str] = &[
    "and",
    "base64decode",
    "eq",
    "exists",
    "ge",
    "gt",
    "html",
    "index",
    "le",
    "len",
    "lt",
    "ne",
    "not",
    "or",
    "print",
    "printf",
    "println",
    "slice",
    "urlquery",
];

/// Empty and zero values are false.
pub(super) fn is_true(value: &MaybeValue) -> bool {
    match value {
        None | Some(Value::Null) => false,
        Some(Value::Bool(b)) => *b,
        Some(Value::Number(n)) => n.as_f64() != Some(0.0),
        Some(Value::String(s)) => !s.is_empty(),
        Some(Value::Array(items)) => !items.is_empty(),
        Some(Value::Object(map)) => !map.is_empty(),
    }
}

fn shown(value: &MaybeValue) -> String {
    value.as_ref().map_or_else(|| "<nil>".to_owned(), verb_v)
}

/// Calls a template function by name.
pub(super) fn call(name: &str, args: Vec<MaybeValue>) -> Result<MaybeValue, String> {
    let least = match name {
        "print" | "println" | "urlquery" | "html" => 0,
        "eq" | "ne" | "lt" | "le" | "gt" | "ge" => 2,
        _ => 1,
    };
    if args.len() < least {
        return Err(format!(
            "wrong number of args for {name}: want at least {least} got {}",
            args.len()
        ));
    }
    let text = |text: String| Ok(Some(Value::from(text)));
    match name {
        "and" | "or" => Ok(args.into_iter().next_back().flatten()),
        "not" => Ok(Some(Value::from(!is_true(&args[0])))),
        "eq" => {
            for other in &args[1..] {
                if equal(&args[0], other)? {
                    return Ok(Some(Value::from(true)));
                }
            }
            Ok(Some(Value::from(false)))
        }
        "ne" => Ok(Some(Value::from(!equal(&args[0], &args[1])?))),
        "lt" | "le" | "gt" | "ge" => {
            let order = order(&args[0], &args[1])?;
            Ok(Some(Value::from(match name {
                "lt" => order == Ordering::Less,
                "le" => order != Ordering::Greater,
                "gt" => order == Ordering::Greater,
                _ => order != Ordering::Less,
            })))
        }
        "len" => match &args[0] {
            Some(Value::String(s)) => Ok(Some(Value::from(s.len()))),
            Some(Value::Array(items)) => Ok(Some(Value::from(items.len()))),
            Some(Value::Object(map)) => Ok(Some(Value::from(map.len()))),
            None => Err("len of nil pointer".to_owned()),
            Some(other) => Err(format!("len of type {}", type_of(other))),
        },
        "index" => args[1..].iter().try_fold(args[0].clone(), index),
        "exists" => {
            let found = args[1..].iter().try_fold(args[0].clone(), index);
            Ok(Some(Value::from(found.is_ok_and(|found| found.is_some()))))
        }
        "slice" => slice(&args),
        "print" => text(print(&args)),
        "println" => text(args.iter().map(shown).collect::<Vec<_>>().join(" ") + "\n"),
        "printf" => text(printf(&shown(&args[0]), &args[1..])),
        "html" => text(escape_html(&print(&args))),
        "urlquery" => text(crate::url::query_escape(&print(&args))),
        _ => match crate::base64::decode(shown(&args[0])) {
            Ok(bytes) => text(String::from_utf8_lossy(&bytes).into_owned()),
            Err(error) => Err(format!("base64 decode failed: {error}")),
        },
    }
}

fn order(a: &MaybeValue, b: &MaybeValue) -> Result<Ordering, String> {
    let incompatible = || "incompatible types for comparison".to_owned();
    match (a, b) {
        (Some(Value::String(a)), Some(Value::String(b))) => Ok(a.cmp(b)),
        (Some(Value::Number(a)), Some(Value::Number(b))) if a.is_f64() == b.is_f64() => {
            let (a, b) = (a.as_f64(), b.as_f64());
            a.partial_cmp(&b).ok_or_else(incompatible)
        }
        (Some(Value::Bool(_) | Value::Array(_) | Value::Object(_)), _) => {
            Err("invalid type for comparison".to_owned())
        }
        _ => Err(incompatible()),
    }
}

fn equal(a: &MaybeValue, b: &MaybeValue) -> Result<bool, String> {
    match (a, b) {
        (Some(Value::Array(_) | Value::Object(_)), _) => {
            Err("non-comparable type in comparison".to_owned())
        }
        (None, _) | (_, None) => Ok(a.is_none() && b.is_none()),
        (Some(Value::Bool(a)), Some(Value::Bool(b))) => Ok(a == b),
        _ => order(a, b).map(Ordering::is_eq),
    }
}

/// An element of a list by its number, or of a map by its key.
fn index(value: MaybeValue, by: &MaybeValue) -> Result<MaybeValue, String> {
    match (value, by) {
        (None, _) => Err("index of untyped nil".to_owned()),
        (Some(Value::Object(mut map)), Some(Value::String(key))) => Ok(map.remove(key)),
        (Some(Value::Array(mut items)), Some(Value::Number(n))) => {
            let at = n.as_u64().and_then(|n| usize::try_from(n).ok());
            match at.filter(|at| *at < items.len()) {
                Some(at) => Ok(Some(items.swap_remove(at))),
                None => Err(format!("index out of range: {n}")),
            }
        }
        (Some(Value::Array(_) | Value::Object(_)), Some(by)) => Err(format!(
            "cannot index slice/array with type {}",
            type_of(by)
        )),
        (Some(other), _) => Err(format!("can't index item of type {}", type_of(&other))),
    }
}

fn slice(args: &[MaybeValue]) -> Result<MaybeValue, String> {
    let length = match &args[0] {
        Some(Value::String(s)) => s.len(),
        Some(Value::Array(items)) => items.len(),
        _ => return Err(format!("can't slice item {}", shown(&args[0]))),
    };
    let bound = |at: usize, default: usize| match args.get(at) {
        None => Ok(default),
        Some(found) => {
            let number = found.as_ref().and_then(Value::as_u64);
            let number = number.and_then(|n| usize::try_from(n).ok());
            let number = number.filter(|n| *n <= length);
            number.ok_or_else(|| format!("index out of range: {}", shown(found)))
        }
    };
    let (from, to) = (bound(1, 0)?, bound(2, length)?);
    if from > to {
        return Err(format!("invalid slice index: {from} > {to}"));
    }
    Ok(match &args[0] {
        Some(Value::Array(items)) => Some(Value::from(items[from..to].to_vec())),
        Some(Value::String(s)) => {
            let bytes = &s.as_bytes()[from..to];
            Some(Value::from(String::from_utf8_lossy(bytes).as_ref()))
        }
        _ => None,
    })
}

/// Like `fmt.Sprint`: adds a space between operands when neither is a string.
fn print(args: &[MaybeValue]) -> String {
    let is_text = |value: &MaybeValue| matches!(value, Some(Value::String(_)));
    let mut out = String::new();
    for (at, value) in args.iter().enumerate() {
        if at > 0 && !is_text(value) && !is_text(&args[at - 1]) {
            out.push(' ');
        }
        out.push_str(&shown(value));
    }
    out
}

fn escape_html(text: &str) -> String {
    let mut out = String::new();
    for c in text.chars() {
        match c {
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '&' => out.push_str("&amp;"),
            '"' => out.push_str("&#34;"),
            '\'' => out.push_str("&#39;"),
            other => out.push(other),
        }
    }
    out
}

/// `%-20s`, `%5d`, `%.2f`: flags, width, precision and the verb.
fn printf(format: &str, args: &[MaybeValue]) -> String {
    let mut out = String::new();
    let mut args = args.iter();
    let mut rest = format;
    while let Some(at) = rest.find('%') {
        out.push_str(&rest[..at]);
        let spec = &rest[at + 1..];
        let Some(end) =
            spec.find(|c: char| !matches!(c, '-' | '+' | ' ' | '#' | '.') && !c.is_ascii_digit())
        else {
            return out + "%!(NOVERB)";
        };
        let verb = spec[end..].chars().next().unwrap_or_default();
        rest = &spec[end + verb.len_utf8()..];
        if verb == '%' {
            out.push('%');
            continue;
        }
        let Some(value) = args.next() else {
            out.push_str(&format!("%!{verb}(MISSING)"));
            continue;
        };
        let (width, precision) = spec[..end].split_once('.').unwrap_or((&spec[..end], ""));
        // Rust's formatting panics beyond 16 bits.
        let precision = precision.parse::<u16>().ok().map(usize::from);
        let flags = width.len() - width.trim_start_matches(['-', '+', ' ', '#', '0']).len();
        let (flags, width) = width.split_at(flags);
        let width = width.parse::<u16>().map_or(0, usize::from);
        let text = one(verb, value, precision, flags);
        let missing = width.saturating_sub(text.chars().count());
        match (flags.contains('-'), flags.contains('0')) {
            (true, _) => out.push_str(&format!("{text}{}", " ".repeat(missing))),
            (_, true) => out.push_str(&format!("{}{text}", "0".repeat(missing))),
            _ => out.push_str(&format!("{}{text}", " ".repeat(missing))),
        }
    }
    out.push_str(rest);
    let extra: Vec<String> = args
        .map(|value| match value {
            Some(value) => format!("{}={}", type_of(value), verb_v(value)),
            None => "<nil>".to_owned(),
        })
        .collect();
    if !extra.is_empty() {
        out.push_str(&format!("%!(EXTRA {})", extra.join(", ")));
    }
    out
}

/// One value by its verb.
fn one(verb: char, value: &MaybeValue, precision: Option<usize>, flags: &str) -> String {
    let sign = if flags.contains('+') { "+" } else { "" };
    match (verb, value) {
        ('v', value) => shown(value),
        ('s', Some(Value::String(s))) => match precision {
            Some(most) => s.chars().take(most).collect(),
            None => s.clone(),
        },
        ('s', Some(value @ (Value::Array(_) | Value::Object(_)))) => verb_v(value),
        ('q', Some(Value::String(s))) => quote(s),
        ('x', Some(Value::String(s))) => s.bytes().map(|b| format!("{b:02x}")).collect(),
        ('t', Some(Value::Bool(b))) => b.to_string(),
        ('d', Some(Value::Number(n))) if !n.is_f64() => match n.as_i64() {
            Some(n) if n >= 0 => format!("{sign}{n}"),
            _ => n.to_string(),
        },
        ('x', Some(Value::Number(n))) if !n.is_f64() => n
            .as_i64()
            .map_or_else(|| n.to_string(), |n| format!("{n:x}")),
        ('f', Some(Value::Number(n))) if n.is_f64() => {
            format!("{:.*}", precision.unwrap_or(6), n.as_f64().unwrap_or(0.0))
        }
        (verb, Some(value)) => format!("%!{verb}({}={})", type_of(value), verb_v(value)),
        (verb, None) => format!("%!{verb}(<nil>)"),
    }
}
