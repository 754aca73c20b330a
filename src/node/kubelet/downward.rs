//! The downward API: a Pod's own fields and resources, for its environment and its volumes.

use kube_api::{object, pod_resources::Amounts, quantity::Quantity};
use serde_json::Value;

/// A quantity; a manifest may also give it as a number.
pub(crate) fn quantity(value: &Value) -> Option<Quantity> {
    match value {
        Value::Number(number) => Quantity::parse(&number.to_string()),
        _ => Quantity::parse(value.as_str()?),
    }
}

/// The value of the `fieldRef` or `resourceFieldRef` in `source`. `container` is the default for
/// `containerName`, and `allocatable` that for limits.
pub(crate) fn resolve(
    pod: &Value,
    container: &Value,
    source: &Value,
    allocatable: &Amounts,
) -> Result<String, String> {
    match source.get("resourceFieldRef") {
        Some(reference) => resource(pod, container, reference, allocatable),
        None => Ok(field(pod, object::text(source, "fieldRef.fieldPath"))),
    }
}

fn field(pod: &Value, path: &str) -> String {
    let value = match path
        .strip_suffix("']")
        .and_then(|path| path.split_once("['"))
    {
        Some((map, key)) => &object::at(pod, map)[key],
        None => object::at(pod, path),
    };
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    match value {
        Value::Object(map) => {
            let mut entries: Vec<_> = map.iter().collect();
            entries.sort_by_key(|(key, _)| *key);
            let lines = entries
                .iter()
                .map(|(key, value)| format!("{key}={}", go::quote(&text(value))));
            lines.collect::<Vec<_>>().join("\n")
        }
        Value::Array(addresses) => addresses
            .iter()
            .map(|one| text(&one["ip"]))
            .collect::<Vec<_>>()
            .join(","),
        _ => text(value),
    }
}

fn resource(
    pod: &Value,
    container: &Value,
    reference: &Value,
    allocatable: &Amounts,
) -> Result<String, String> {
    let container = match object::text(reference, "containerName") {
        "" => container,
        name => {
            let found = crate::state::specs(pod)
                .into_iter()
                .find(|(_, spec)| spec["name"] == name);
            found
                .ok_or_else(|| format!("container {name} not found"))?
                .1
        }
    };
    let (kind, name) = object::text(reference, "resource")
        .split_once('.')
        .unwrap_or_default();
    let units = |value: &Value| {
        let amount = quantity(value)?;
        u64::try_from(if name == "cpu" {
            amount.milli()
        } else {
            amount.value()
        })
        .ok()
        .filter(|units| *units > 0)
    };
    let mut amount = units(&container["resources"][kind][name]);
    if kind == "limits" {
        amount = amount
            .or_else(|| units(&pod["spec"]["resources"][kind][name]))
            .or_else(|| units(&allocatable.get(name)?.to_string().into()));
    }
    let divisor = units(&reference["divisor"]).unwrap_or(if name == "cpu" { 1000 } else { 1 });
    Ok(amount.unwrap_or(0).div_ceil(divisor).to_string())
}
