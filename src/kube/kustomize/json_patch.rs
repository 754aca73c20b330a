//! RFC 6902, with the leniency and the messages of the library that Kustomize uses.

use kube_api::object::text;
use serde_json::Value;

use crate::Result;
use crate::yaml::check_size;

/// The operations in a text, which is YAML unless it starts with `[`.
pub(crate) fn parse(content: &str) -> Result<Vec<Value>> {
    let parsed = match content.starts_with('[') {
        true => serde_json::from_str(content).map_err(|error| error.to_string())?,
        false => go::yaml::parse_one(content).map_err(|error| error.to_string())?,
    };
    match parsed {
        Value::Null => Ok(Vec::new()),
        Value::Array(items) if items.iter().all(Value::is_object) => Ok(items),
        other => Err(format!(
            "decoding {}: json: cannot unmarshal {} into Go value of type jsonpatch.Patch",
            go::json::compact(&other),
            go::json::type_name(&other)
        )),
    }
}

/// Applies the operations in order.
pub(crate) fn apply(object: &mut Value, operations: &[Value]) -> Result {
    for operation in operations {
        apply_one(object, operation)?;
        check_size(object)?;
    }
    Ok(())
}

fn apply_one(object: &mut Value, operation: &Value) -> Result {
    let op = operation["op"].as_str().unwrap_or("unknown");
    let (path, value) = (text(operation, "path"), operation["value"].clone());
    let missing = |what: String| format!("{op} operation does not apply: {what}: missing value");
    let failed = |why: String| format!("error in {op} for path: '{path}': {why}");
    match op {
        "add" | "remove" => {
            let place = locate(object, path)
                .ok_or_else(|| missing(format!("doc is missing path: \"{path}\"")))?;
            match op {
                "add" => place.add(value).map_err(failed),
                _ => place.remove().map(drop).map_err(failed),
            }
        }
        "replace" if operation["path"] == "" && value.is_object() => {
            *object = value;
            Ok(())
        }
        "replace" => {
            let place = locate(object, path)
                .ok_or_else(|| missing(format!("doc is missing path: {path}")))?;
            place
                .replace(value)
                .map_err(|_| missing(format!("doc is missing key: {path}")))
        }
        "move" | "copy" => {
            let from = text(operation, "from");
            let source = locate(object, from)
                .ok_or_else(|| missing(format!("doc is missing from path: {from}")))?;
            let key = source.key.clone();
            let value = match op {
                "move" => source
                    .remove()
                    .map_err(|why| format!("error in move for path: '{key}': {why}"))?,
                _ => source
                    .get()
                    .map_err(|why| format!("error in copy for from: '{from}': {why}"))?,
            };
            let place = locate(object, path)
                .ok_or_else(|| missing(format!("doc is missing destination path: {path}")))?;
            place.add(value).map_err(failed)
        }
        "test" => {
            let place =
                locate(object, path).ok_or_else(|| missing(format!("is missing path: {path}")))?;
            match place.get().map_err(failed)? == value {
                true => Ok(()),
                false => Err(format!("testing value {path} failed: test failed")),
            }
        }
        _ => Err(format!("Unexpected kind: {op}")),
    }
}

/// A key in a map, or an index in a list.
struct Place<'a> {
    parent: &'a mut Value,
    key: String,
}

fn locate<'a>(object: &'a mut Value, path: &str) -> Option<Place<'a>> {
    let parts = path.split('/').skip(1);
    let mut parts = Vec::from_iter(parts.map(|part| part.replace("~1", "/").replace("~0", "~")));
    let (key, mut parent) = (parts.pop()?, object);
    for part in parts {
        parent = match parent {
            Value::Array(items) => {
                let at = index(&part, items.len()).ok()?;
                &mut items[at]
            }
            other => other.get_mut(&part)?,
        };
    }
    (parent.is_object() || parent.is_array()).then_some(Place { parent, key })
}

/// A position below `length`. Negative numbers count from the end.
fn index(key: &str, length: usize) -> Result<usize> {
    let number: isize = key
        .parse()
        .map_err(|_| format!("{} is not an index", go::quote(key)))?;
    let at = if number < 0 { length } else { 0 }.checked_add_signed(number);
    at.filter(|at| *at < length).ok_or_else(|| {
        format!("Unable to access invalid index: {number}: invalid index referenced")
    })
}

impl Place<'_> {
    fn get(&self) -> Result<Value> {
        Ok(match &*self.parent {
            Value::Array(items) => items[index(&self.key, items.len())?].clone(),
            map => map[&self.key].clone(),
        })
    }

    fn add(self, value: Value) -> Result {
        match self.parent {
            Value::Array(items) if self.key == "-" => items.push(value),
            Value::Array(items) => items.insert(index(&self.key, items.len() + 1)?, value),
            map => map[self.key] = value,
        }
        Ok(())
    }

    fn replace(self, value: Value) -> Result {
        match self.parent {
            Value::Array(items) => {
                let at = index(&self.key, items.len())?;
                items[at] = value;
            }
            map => map[self.key] = value,
        }
        Ok(())
    }

    fn remove(self) -> Result<Value> {
        match self.parent {
            Value::Array(items) => Ok(items.remove(index(&self.key, items.len())?)),
            map => (map.as_object_mut().and_then(|map| map.remove(&self.key))).ok_or_else(|| {
                format!(
                    "Unable to remove nonexistent key: {}: missing value",
                    self.key
                )
            }),
        }
    }
}
