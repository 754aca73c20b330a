//! `vars`: the deprecated way to copy a field, into `$(NAME)` in certain fields.

use std::collections::{BTreeMap, BTreeSet};

use kube_api::object::text;
use kube_api::resources::split_api_version;
use serde_json::Value;

use crate::fields::{Config, Purpose};
use crate::id::{Id, or};
use crate::resource::Resource;
use crate::yaml::{is_scalar, scalar_text};
use crate::{Result, replace};

/// A declared variable.
pub(crate) struct Var {
    name: String,
    source: Id,
    path: String,
}

impl std::fmt::Display for Var {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            out,
            "{{{} {} {{{}}}}}",
            self.name, self.source.gvk, self.path
        )
    }
}

/// Adds variables, whose names must be new.
pub(crate) fn merge(vars: &mut Vec<Var>, more: Vec<Var>) -> Result {
    for var in more {
        if vars.iter().any(|other| other.name == var.name) {
            return Err(format!("var '{}' already encountered", var.name));
        }
        vars.push(var);
    }
    Ok(())
}

/// Adds the entries of `vars`, and marks the resources that they read from.
pub(crate) fn declare(
    resources: &mut [Resource],
    vars: &mut Vec<Var>,
    entries: &[Value],
) -> Result {
    for entry in entries {
        let mut source = Id::from_fields(&entry["objref"]);
        if let Some(api_version) = entry["objref"]["apiVersion"].as_str() {
            let (group, version) = split_api_version(api_version);
            (source.gvk.group, source.gvk.version) = (group.into(), version.into());
        }
        let var = Var {
            name: text(entry, "name").into(),
            source,
            path: or(text(entry, "fieldref.fieldPath"), "metadata.name").into(),
        };
        let is_source = |id: &Id| match var.source.namespace.is_empty() {
            true => id.gvk == var.source.gvk && id.name == var.source.name,
            false => id.is(&var.source),
        };
        let failed = format!("merging vars [{var}]");
        let mut found = Vec::from_iter(
            resources
                .iter_mut()
                .filter(|resource| resource.has_id(is_source)),
        );
        match &mut found[..] {
            [] => {}
            [resource] => resource.vars.push(var.name.clone()),
            many => {
                let count = many.len();
                return Err(format!(
                    "{failed}: found {count} resId matches for var {var} (unable to disambiguate)"
                ));
            }
        }
        merge(vars, vec![var]).map_err(|why| format!("{failed}: {why}"))?;
    }
    Ok(())
}

/// Replaces the variables by their final values.
pub(crate) fn resolve(
    resources: &mut [Resource],
    vars: &[Var],
    config: &Config,
    warnings: &mut Vec<String>,
) -> Result {
    let mut values = Values::default();
    for var in vars {
        let source = resources
            .iter()
            .find(|resource| resource.vars.contains(&var.name));
        let source = source.ok_or_else(|| {
            format!("var '{var}' cannot be mapped to a field in the set of known resources")
        })?;
        // `ports[0]` is `ports.0`.
        let path = crate::select::regex(r"\[(\d+)\]")?.replace_all(&var.path, ".$1");
        let value = replace::look_up(&source.object, &replace::split(&path)?);
        if value.is_null() {
            return Err(format!(
                "field specified in var '{var}' not found in corresponding resource"
            ));
        }
        values.by_name.insert(var.name.clone(), value.clone());
        values.unused.insert(var.name.clone());
    }
    if vars.is_empty() {
        return Ok(());
    }
    let specs = config.get(Purpose::Vars)?;
    for resource in resources {
        for spec in &specs {
            spec.apply(resource, None, &mut |field| {
                match field {
                    Value::Array(items) if !items.iter().all(Value::is_string) => {
                        return Err("invalid value type expect a string".into());
                    }
                    Value::Array(items) => items.iter_mut().for_each(|item| values.expand(item)),
                    Value::Object(map) => map.values_mut().for_each(|item| values.expand(item)),
                    scalar => values.expand(scalar),
                }
                if values.inserted_bytes > MAX_INSERTED_BYTES {
                    return Err("the values of vars have made the objects too large".into());
                }
                Ok(())
            })?;
        }
    }
    if !values.unused.is_empty() {
        let names = Vec::from_iter(values.unused).join(",");
        warnings.push(format!(
            "well-defined vars that were never replaced: {names}"
        ));
    }
    Ok(())
}

const MAX_INSERTED_BYTES: usize = 16 << 20;

#[derive(Default)]
struct Values {
    by_name: BTreeMap<String, Value>,
    unused: BTreeSet<String>,
    inserted_bytes: usize,
}

impl Values {
    /// Expands a string. One that is only a variable takes its type.
    fn expand(&mut self, field: &mut Value) {
        let Some(whole) = field.as_str().map(str::to_owned) else {
            return;
        };
        let (mut rest, mut expanded) = (whole.as_str(), String::new());
        while let Some((before, after)) = rest.split_once('$') {
            expanded.push_str(before);
            let Some((name, after)) = after
                .strip_prefix('(')
                .and_then(|after| after.split_once(')'))
            else {
                expanded.push('$');
                rest = after.strip_prefix('$').unwrap_or(after);
                continue;
            };
            let written = format!("$({name})");
            rest = after;
            let Some(value) = self.by_name.get(name).filter(|value| is_scalar(value)) else {
                expanded.push_str(&written);
                continue;
            };
            self.unused.remove(name);
            let text = scalar_text(value);
            self.inserted_bytes += text.len();
            if self.inserted_bytes > MAX_INSERTED_BYTES {
                return;
            }
            if written == whole {
                *field = value.clone();
                return;
            }
            expanded.push_str(&text);
        }
        *field = (expanded + rest).into();
    }
}
