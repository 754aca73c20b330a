//! `replacements`: copies a field of one resource into fields of others.

use go::quote;
use kube_api::object::{flag, int, list, strings, text};
use serde_json::{Value, json};

use crate::Result;
use crate::budget::Budget;
use crate::fields::Change;
use crate::id::{Id, or};
use crate::loader::Loader;
use crate::resource::Resource;
use crate::select::{Selector, regex};
use crate::yaml::{self, check_size, is_scalar, scalar_text, size, unquoted, wrong_kind};

const DEFAULT_PATH: &str = "metadata.name";
const NEEDS_SCALAR: &str = "delimiter option can only be used with scalar nodes";

/// The entries, with those that name a file replaced by its content.
pub(crate) fn load(entries: &[Value], loader: &Loader<'_>) -> Result<Vec<Value>> {
    let mut loaded = Vec::new();
    for entry in entries {
        let path = text(entry, "path");
        if path.is_empty() {
            loaded.push(entry.clone());
            continue;
        }
        if !entry["source"].is_null() || !list(entry, "targets").is_empty() {
            return Err("cannot specify both path and inline replacement".into());
        }
        match go::yaml::parse_one(&loader.text(path)?).map_err(|error| error.to_string())? {
            Value::Array(more) => loaded.extend(more),
            one @ Value::Object(_) => loaded.push(one),
            _ => {
                return Err(
                    "unsupported replacement type encountered within replacement path".into(),
                );
            }
        }
    }
    Ok(loaded)
}

/// Runs one entry.
pub(crate) fn run(resources: &mut [Resource], entry: &Value, budget: &Budget) -> Result {
    let value = match (
        &entry["source"],
        &entry["sourceValue"],
        list(entry, "targets"),
    ) {
        (Value::Null, Value::Null, _) | (_, _, []) => {
            return Err("replacements must specify a source and at least one target".into());
        }
        (source, Value::Null, _) => source_value(resources, source)?,
        (Value::Null, value, _) => value.clone(),
        _ => return Err("value and resource selectors are mutually exclusive".into()),
    };
    for target in list(entry, "targets") {
        if target["select"].is_null() {
            return Err("target must specify resources to select".into());
        }
        let chosen = choose(resources, target)?;
        let mut paths = Vec::from_iter(strings(target, "fieldPaths"));
        if paths.is_empty() {
            paths.push(DEFAULT_PATH);
        }
        for at in chosen {
            for path in &paths {
                let object = &mut resources[at].object;
                write(object, path, &value, &target["options"], budget)?;
            }
        }
    }
    Ok(())
}

/// The positions of a target's resources. Selectors can be large, so only one exists at a time.
fn choose(resources: &[Resource], target: &Value) -> Result<Vec<usize>> {
    let mut chosen = Vec::from_iter(0..resources.len());
    let select = Selector::parse(&target["select"])?;
    chosen.retain(|at| {
        let resource = &resources[*at];
        select.matches_metadata(resource) && resource.has_id(|id| select.matches_id(id))
    });
    drop(select);
    for reject in list(target, "reject") {
        let reject = Selector::parse(reject)?;
        chosen.retain(|at| !reject.rejects(&resources[*at]));
    }
    Ok(chosen)
}

fn source_value(resources: &[Resource], source: &Value) -> Result<Value> {
    let (wanted, options) = (Id::from_fields(source), &source["options"]);
    let (delimiter, index) = (
        text(options, "delimiter"),
        int(options, "index").unwrap_or(0),
    );
    let mut shown = vec![wanted.to_string(), text(source, "fieldPath").into()];
    if !delimiter.is_empty() || flag(options, "create") {
        shown.push(format!(
            "{delimiter}({index}), create={}",
            flag(options, "create")
        ));
    }
    shown.retain(|part| !part.is_empty());
    let mut found = resources.iter().filter(|resource| {
        resource.has_id(|id| {
            wanted.gvk.selects(&id.gvk)
                && (wanted.name.is_empty() || wanted.name == id.name)
                && (wanted.namespace.is_empty() || wanted.namespace == id.effective_namespace())
        })
    });
    let resource = match (found.next(), found.next()) {
        (Some(resource), None) => resource,
        (Some(_), Some(_)) => {
            return Err(format!("multiple matches for selector {}", shown.join(":")));
        }
        (None, _) => return Err(format!("nothing selected by {}", shown.join(":"))),
    };
    let path = or(text(source, "fieldPath"), DEFAULT_PATH);
    let value = look_up(&resource.object, &split(path)?);
    if value.is_null() || *value == json!({}) || *value == json!([]) {
        return Err(format!(
            "fieldPath `{path}` is missing for replacement source {wanted}"
        ));
    }
    if delimiter.is_empty() {
        return Ok(value.clone());
    }
    if !is_scalar(value) {
        return Err(NEEDS_SCALAR.into());
    }
    let whole = scalar_text(value);
    let part = usize::try_from(index)
        .ok()
        .and_then(|index| whole.split(delimiter).nth(index));
    Ok(part
        .ok_or_else(|| format!("options.index {index} is out of bounds for value {whole}"))?
        .into())
}

/// Splits a path at the dots that aren't in brackets. `[a.b]` is the key `a.b`.
pub(crate) fn split(path: &str) -> Result<Vec<String>> {
    let mut parts: Vec<String> = Vec::new();
    for part in yaml::split_path(path, '.')? {
        match parts
            .last_mut()
            .filter(|last| last.starts_with('[') && !last.ends_with(']'))
        {
            Some(last) => {
                *last = format!("{last}.{part}");
                if last.ends_with(']') && !last.contains('=') {
                    *last = last.trim_matches(['[', ']']).into();
                }
            }
            None => parts.push(part),
        }
    }
    Ok(parts)
}

/// The field and the value of `[field=value]`. Without a field, the item itself is meant.
fn item_filter(part: &str) -> Option<(&str, &str)> {
    part.strip_prefix('[')?.strip_suffix(']')?.split_once('=')
}

fn item_text(item: &Value, field: &str) -> String {
    scalar_text(if field.is_empty() { item } else { &item[field] })
}

/// The one value at a path; null if there is none.
pub(crate) fn look_up<'a>(object: &'a Value, path: &[String]) -> &'a Value {
    let step = |value: &'a Value, part: &String| match (value, item_filter(part)) {
        (Value::Array(items), Some((field, wanted))) => {
            items.iter().find(|item| item_text(item, field) == wanted)
        }
        (Value::Array(items), None) if part == "-" => items.last(),
        (Value::Array(items), None) => items.get(part.parse::<usize>().ok()?),
        _ => value.get(part),
    };
    path.iter().try_fold(object, step).unwrap_or(&Value::Null)
}

fn write(
    object: &mut Value,
    path: &str,
    value: &Value,
    options: &Value,
    budget: &Budget,
) -> Result {
    let create = flag(options, "create");
    let verb = if create { "find or create" } else { "find" };
    let missing = format!(
        "unable to {verb} field {} in replacement target",
        quote(path)
    );
    // The first failure, or else success once a field was found.
    let mut outcome = None;
    let mut change = |field: &mut Value| {
        if !matches!(outcome, Some(Err(_))) {
            let before = size(field);
            let assigned = assign(field, value, options);
            outcome =
                Some(assigned.and_then(|()| budget.spend(size(field).saturating_sub(before))));
        }
        Ok(())
    };
    visit(object, &split(path)?, create, budget, &mut change)
        .map_err(|why| format!("{missing}: {why}"))?;
    outcome.ok_or(missing)??;
    check_size(object)
}

fn visit(
    value: &mut Value,
    path: &[String],
    create: bool,
    budget: &Budget,
    change: Change<'_>,
) -> Result {
    let Some((part, rest)) = path.split_first() else {
        return change(value);
    };
    let (index, filter) = (part.parse::<usize>().ok(), item_filter(part));
    let is_item = index.is_some() || filter.is_some() || part == "*";
    let container = if is_item { json!([]) } else { json!({}) };
    if value.is_null() && create {
        *value = container.clone();
    }
    match value {
        Value::Null => Ok(()),
        Value::String(content) => visit_embedded(content, path, create, budget, change),
        Value::Object(fields) if !is_item => {
            if create && !fields.contains_key(part) {
                budget.spend(part.len() + size(&Value::Null))?;
                fields.insert(part.clone(), Value::Null);
            }
            fields
                .get_mut(part)
                .map_or(Ok(()), |field| visit(field, rest, create, budget, change))
        }
        Value::Array(items) if is_item => {
            let mut chosen = Vec::from_iter(0..items.len());
            if let Some(index) = index {
                if create && index == items.len() {
                    budget.spend(size(&Value::Null))?;
                    items.push(Value::Null);
                }
                if index >= items.len() {
                    return Err(format!(
                        "index {index} specified but only {} elements found",
                        items.len()
                    ));
                }
                chosen = vec![index];
            } else if let Some((field, wanted)) = filter {
                let pattern = regex(wanted)?;
                chosen.retain(|at| pattern.is_match(&item_text(&items[*at], field)));
                if create && chosen.is_empty() {
                    budget.spend(part.len() + size(&Value::Null))?;
                    chosen.push(items.len());
                    let wanted = unquoted(wanted);
                    items.push(if field.is_empty() {
                        wanted
                    } else {
                        json!({field: wanted})
                    });
                }
            }
            chosen
                .into_iter()
                .try_for_each(|at| visit(&mut items[at], rest, create, budget, change))
        }
        other => Err(wrong_kind(&container, other)),
    }
}

/// Continues a path in a string that holds JSON or YAML.
fn visit_embedded(
    content: &mut String,
    path: &[String],
    create: bool,
    budget: &Budget,
    change: Change<'_>,
) -> Result {
    let mut inner = yaml::documents(content)?
        .into_iter()
        .next()
        .unwrap_or_default();
    if is_scalar(&inner) {
        return Err(wrong_kind(&json!({}), &inner));
    }
    visit(&mut inner, path, create, budget, change)?;
    let written = match content.trim_start().starts_with(['{', '[']) {
        true if content.contains('\n') && content.contains("  ") => {
            go::json::indented(&inner, "  ")
        }
        true => go::json::compact(&inner),
        false => go::yaml::to_string(&inner),
    };
    // Aliases and quoting can make it longer.
    budget.spend(written.len().saturating_sub(content.len()))?;
    *content = written.trim_end().into();
    Ok(())
}

/// A scalar keeps its type; a new one gets the type that its text has without quotes.
fn assign(field: &mut Value, value: &Value, options: &Value) -> Result {
    let (delimiter, mut new) = (text(options, "delimiter"), scalar_text(value));
    if !delimiter.is_empty() {
        if !is_scalar(field) {
            return Err(NEEDS_SCALAR.into());
        }
        let old = scalar_text(field);
        let mut parts = Vec::from_iter(old.split(delimiter));
        match usize::try_from(int(options, "index").unwrap_or(0)) {
            Err(_) => parts.insert(0, &new),
            Ok(index) if index >= parts.len() => parts.push(&new),
            Ok(index) => parts[index] = &new,
        }
        new = parts.join(delimiter);
    }
    *field = match (&*field, unquoted(&new)) {
        (Value::String(_), _) => new.into(),
        (Value::Null, plain) if is_scalar(value) => plain,
        (Value::Number(_), plain @ Value::Number(_)) | (Value::Bool(_), plain @ Value::Bool(_)) => {
            plain
        }
        (Value::Number(_) | Value::Bool(_), _) => {
            let tag = if field.is_number() { "int" } else { "bool" };
            return Err(format!("yaml: cannot decode !!str `{new}` as a !!{tag}"));
        }
        _ => value.clone(),
    };
    Ok(())
}
