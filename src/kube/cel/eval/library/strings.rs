//! Strings and regular expressions. Indexes count code points.

use std::sync::Arc;

use regex_lite::{Regex, RegexBuilder};

use super::convert;
use crate::error::{Error, fail};
use crate::eval::{EvalResult, Evaluator};
use crate::value::Value::{self, Double, Int, List, String as Text, Uint};

pub(crate) fn call(evaluator: &mut Evaluator, name: &str, args: &[Value]) -> EvalResult {
    let (text, rest) = match (name, args) {
        (_, [Text(text), rest @ ..]) => (&**text, rest),
        ("join", [List(items, _)]) => return join(evaluator, &items.inner, ""),
        ("join", [List(items, _), Text(glue)]) => return join(evaluator, &items.inner, glue),
        _ => return Err(Error::NoOverload),
    };
    Ok(match (name, rest) {
        ("size", []) => text.chars().count().into(),
        ("contains", [Text(part)]) => text.contains(&**part).into(),
        ("startsWith", [Text(part)]) => text.starts_with(&**part).into(),
        ("endsWith", [Text(part)]) => text.ends_with(&**part).into(),
        ("lowerAscii", []) => text.to_ascii_lowercase().into(),
        ("upperAscii", []) => text.to_ascii_uppercase().into(),
        ("trim", []) => text.trim().into(),
        ("strings.quote", []) => go::quote(text).into(),
        ("jsonpatch.escapeKey", []) => text.replace('~', "~0").replace('/', "~1").into(),
        ("charAt", [Int(index)]) => {
            String::from_iter(text[offset(text, *index)?..].chars().next()).into()
        }
        ("substring", [Int(start)]) => text[offset(text, *start)?..].into(),
        ("substring", [Int(start), Int(end)]) if start > end => {
            return fail(format!(
                "invalid substring range. start: {start}, end: {end}"
            ));
        }
        ("substring", [Int(start), Int(end)]) => {
            text[offset(text, *start)?..offset(text, *end)?].into()
        }
        ("indexOf", [Text(part)]) => index(text, text.find(&**part)),
        ("indexOf", [Text(part), Int(start)]) => {
            let start = offset(text, *start)?;
            index(text, text[start..].find(&**part).map(|at| start + at))
        }
        ("lastIndexOf", [Text(part)]) => index(text, text.rfind(&**part)),
        ("lastIndexOf", [Text(part), Int(last)]) => {
            let mut end = (offset(text, *last)? + part.len()).min(text.len());
            while !text.is_char_boundary(end) {
                end -= 1;
            }
            index(text, text[..end].rfind(&**part))
        }
        ("replace", [Text(old), Text(new)]) => replace(evaluator, [text, old, new], -1)?,
        ("replace", [Text(old), Text(new), Int(most)]) => {
            replace(evaluator, [text, old, new], *most)?
        }
        ("split", [Text(separator)]) => split(evaluator, text, separator, -1)?,
        ("split", [Text(separator), Int(most)]) => split(evaluator, text, separator, *most)?,
        ("format", [List(values, _)]) => format(evaluator, text, &values.inner)?.into(),
        ("matches", [Text(pattern)]) => regex(evaluator, pattern, text)?.is_match(text).into(),
        ("find", [Text(pattern)]) => {
            let found = regex(evaluator, pattern, text)?.find(text);
            found.map_or("", |found| found.as_str()).into()
        }
        ("findAll", [Text(pattern)]) => find_all(evaluator, text, pattern, -1)?,
        ("findAll", [Text(pattern), Int(most)]) => find_all(evaluator, text, pattern, *most)?,
        _ => return Err(Error::NoOverload),
    })
}

/// The byte offset of a code point, or of the end.
fn offset(text: &str, index: i64) -> Result<usize, Error> {
    let mut offsets = text.char_indices().map(|(at, _)| at).chain([text.len()]);
    let found = usize::try_from(index)
        .ok()
        .and_then(|index| offsets.nth(index));
    found.map_or_else(|| fail(format!("index out of range: {index}")), Ok)
}

fn index(text: &str, offset: Option<usize>) -> Value {
    offset.map_or(Int(-1), |offset| text[..offset].chars().count().into())
}

/// A negative limit is none.
fn limit(most: i64) -> usize {
    most.try_into().unwrap_or(usize::MAX)
}

fn replace(evaluator: &mut Evaluator, [text, old, new]: [&str; 3], most: i64) -> EvalResult {
    let count = text.matches(old).take(limit(most)).count();
    evaluator.charge(count.saturating_mul(new.len()) / 10)?;
    Ok(text.replacen(old, new, count).into())
}

fn split(evaluator: &mut Evaluator, text: &str, separator: &str, most: i64) -> EvalResult {
    let (mut parts, mut rest) = (Vec::new(), Some(text));
    while let Some(text) =
        rest.filter(|text| most != 0 && !(text.is_empty() && separator.is_empty()))
    {
        evaluator.charge(1)?;
        let cut = match text.chars().next() {
            _ if parts.len() + 1 == limit(most) => None,
            Some(first) if separator.is_empty() => Some(text.split_at(first.len_utf8())),
            _ => text.split_once(separator),
        };
        parts.push(cut.map_or(text, |(part, _)| part).into());
        rest = cut.map(|(_, rest)| rest);
    }
    Ok(Value::list(parts))
}

fn join(evaluator: &mut Evaluator, items: &[Value], glue: &str) -> EvalResult {
    let parts = items
        .iter()
        .map(|item| item.as_str().ok_or(Error::NoOverload));
    let parts = parts.collect::<Result<Vec<_>, _>>()?;
    evaluator.charge(
        parts
            .iter()
            .map(|part| part.len() + glue.len())
            .sum::<usize>()
            / 10,
    )?;
    Ok(parts.join(glue).into())
}

/// Compiles a pattern. The number grows with the size of its program, like the time of a search.
pub(crate) fn compile(pattern: &str) -> Result<(Regex, usize), regex_lite::Error> {
    const UNIT_BYTES: usize = 2048;
    let build = |weight: usize| {
        let regex = RegexBuilder::new(pattern)
            .size_limit(weight * UNIT_BYTES)
            .build();
        regex.map(|regex| (regex, weight))
    };
    build(1)
        .or_else(|_| build(8))
        .or_else(|_| build(64))
        .or_else(|_| build(512))
}

/// A compiled pattern, after charging for one search of `text`.
fn regex<'a>(
    evaluator: &'a mut Evaluator,
    pattern: &Arc<str>,
    text: &str,
) -> Result<&'a Regex, Error> {
    if !evaluator.patterns.contains_key(pattern) {
        evaluator.charge(100 + pattern.len())?;
        let compiled = compile(pattern);
        // A search needs memory for each state and group.
        let cost = |(regex, weight): &(Regex, usize)| weight * (200 + 50 * regex.captures_len());
        evaluator.charge(compiled.as_ref().map_or(512 * 200, cost))?;
        let compiled =
            compiled.or_else(|why| fail(format!("error parsing regexp: {why}: `{pattern}`")))?;
        evaluator.patterns.insert(Arc::clone(pattern), compiled);
    }
    evaluator.charge(evaluator.patterns[pattern].1 * (1 + text.len() / 2))?;
    Ok(&evaluator.patterns[pattern].0)
}

fn find_all(evaluator: &mut Evaluator, text: &str, pattern: &Arc<str>, most: i64) -> EvalResult {
    let regex = regex(evaluator, pattern, text)?.clone();
    let mut all = Vec::new();
    for found in regex.find_iter(text).take(limit(most)) {
        // Each search may read all that is left.
        evaluator.charge(evaluator.patterns[pattern].1 * (1 + (text.len() - found.end()) / 20))?;
        all.push(found.as_str().into());
    }
    Ok(Value::list(all))
}

fn format(
    evaluator: &mut Evaluator,
    mut template: &str,
    values: &[Value],
) -> Result<String, Error> {
    let (mut out, mut values) = (String::new(), (0..).map(|index| (index, values.get(index))));
    while let Some((before, clause)) = template.split_once('%') {
        out += before;
        let end = clause.find(|c: char| c != '.' && !c.is_ascii_digit());
        let (precision, rest) = clause.split_at(end.unwrap_or(clause.len()));
        let Some(verb) = rest.chars().next() else {
            return fail("unexpected end of string");
        };
        template = &rest[verb.len_utf8()..];
        if verb == '%' {
            out.push('%');
        } else if let Some((index, value)) = values.next() {
            let value = value.map_or_else(|| fail(format!("index {index} out of range")), Ok)?;
            let precision: u8 = precision.trim_start_matches('.').parse().unwrap_or(6);
            let text = clause_text(evaluator, verb, precision.into(), value)?;
            evaluator.charge(1 + text.len() / 10)?;
            out += &text;
        }
    }
    Ok(out + template)
}

fn clause_text(
    evaluator: &mut Evaluator,
    verb: char,
    precision: usize,
    value: &Value,
) -> Result<String, Error> {
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    let whole = value.whole().unwrap_or_default();
    let (sign, size) = (if whole < 0 { "-" } else { "" }, whole.unsigned_abs());
    Ok(match (verb, value) {
        ('s', _) => show(evaluator, value, false)?,
        ('d', Int(_) | Uint(_)) => whole.to_string(),
        ('f', Double(number)) => format!("{number:.precision$}"),
        ('e', Double(number)) => {
            let text = format!("{number:.precision$e}");
            convert::scientific(&text).map_or(text, |(text, _)| text)
        }
        ('b', Value::Bool(value)) => u8::from(*value).to_string(),
        ('b', Int(_) | Uint(_)) => format!("{sign}{size:b}"),
        ('o', Int(_) | Uint(_)) => format!("{sign}{size:o}"),
        ('x', Int(_) | Uint(_)) => format!("{sign}{size:x}"),
        ('x', Text(text)) => hex(text.as_bytes()),
        ('x', Value::Bytes(bytes)) => hex(bytes),
        ('X', _) => clause_text(evaluator, 'x', precision, value)?.to_uppercase(),
        _ => {
            return fail(format!(
                "error during formatting: %{verb} cannot be used on a value of type {}",
                value.type_name()
            ));
        }
    })
}

/// A value for `%s`. In a list or map, it is shown as a literal.
fn show(evaluator: &mut Evaluator, value: &Value, is_nested: bool) -> Result<String, Error> {
    evaluator.charge(1 + value.cost())?;
    Ok(match value {
        Value::Null => "null".to_owned(),
        Value::Type(name) => name.to_string(),
        Text(text) if is_nested => go::quote(&**text),
        Double(number) if is_nested => format!("{number:.6}"),
        List(items, _) => {
            let items = items.inner.iter().map(|item| show(evaluator, item, true));
            format!("[{}]", items.collect::<Result<Vec<_>, _>>()?.join(", "))
        }
        Value::Map(map) => {
            let entries = map.inner.iter().map(|(key, value)| {
                let key = show(evaluator, &key.value(), true)?;
                Ok(format!("{key}:{}", show(evaluator, value, true)?))
            });
            format!(
                "{{{}}}",
                entries.collect::<Result<Vec<_>, Error>>()?.join(", ")
            )
        }
        other => convert::text(other)?,
    })
}
