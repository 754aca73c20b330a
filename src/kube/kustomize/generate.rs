//! Generates ConfigMaps and Secrets, and the hashes in their names.

use std::collections::BTreeMap;

use go::quote;
use kube_api::object::{copy, entries, flag, set, set_nonempty, strings, text};
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

use crate::loader::Loader;
use crate::origin::Origin;
use crate::resource::Resource;
use crate::yaml::scalar_text;
use crate::{Result, kustomization};

/// What a generator makes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Kind {
    ConfigMap,
    Secret,
}

type Pair = (String, Vec<u8>);

/// Runs a generator that is configured by an object of its own.
pub(crate) fn run_configured(
    resources: &mut Vec<Resource>,
    loader: &Loader<'_>,
    config: &Resource,
) -> Result {
    let (mut args, id) = (config.object.clone(), config.id());
    let kind = match id.gvk.kind.as_str() {
        "ConfigMapGenerator" => Kind::ConfigMap,
        "SecretGenerator" => Kind::Secret,
        _ => return Err(kustomization::refuse_plugin(&args)),
    };
    for (field, value) in [("name", &id.name), ("namespace", &id.namespace)] {
        if text(&args, field).is_empty() {
            args[field] = value.as_str().into();
        }
    }
    let origin = config.origin.configured_by(id);
    run(resources, loader, kind, &args, &Value::Null, origin)
}

/// Generates an object, and adds it or merges it into the one of the same name. `shared` has the
/// options for all generators.
pub(crate) fn run(
    resources: &mut Vec<Resource>,
    loader: &Loader<'_>,
    kind: Kind,
    args: &Value,
    shared: &Value,
    origin: Origin,
) -> Result {
    let options = [shared, &args["options"]];
    let is_set = |option| options.iter().any(|options| flag(options, option));
    let mut new = Resource {
        object: object(loader, kind, args)?,
        needs_hash: !is_set("disableNameSuffixHash"),
        origin,
        ..Resource::default()
    };
    for field in ["labels", "annotations"] {
        let pairs = options.iter().flat_map(|options| entries(options, field));
        new.set_metadata(
            field,
            pairs
                .map(|(key, value)| (key.clone(), value.clone()))
                .collect(),
        );
    }
    if is_set("immutable") {
        new.object["immutable"] = true.into();
    }
    absorb(resources, new, text(args, "behavior")).map_err(|why| {
        format!(
            "merging from generator {}: {why}",
            quote(text(args, "name"))
        )
    })
}

fn object(loader: &Loader<'_>, kind: Kind, args: &Value) -> Result<Value> {
    let name = text(args, "name");
    if name.is_empty() {
        return Err("a configmap must have a name".into());
    }
    let mut object =
        json!({"apiVersion": "v1", "kind": format!("{kind:?}"), "metadata": {"name": name}});
    set_nonempty(&mut object, "metadata.namespace", text(args, "namespace"));
    if kind == Kind::Secret {
        object["type"] = crate::id::or(text(args, "type"), "Opaque").into();
        object["data"] = json!({});
    }
    let mut data = BTreeMap::new();
    for (key, value) in pairs(loader, args).map_err(|why| format!("loading KV pairs: {why}"))? {
        if data.insert(key.clone(), value).is_some() {
            return Err(format!(
                "configmap {name} illegally repeats the key `{key}`"
            ));
        }
    }
    for (key, value) in data {
        let (field, value) = match (kind, std::str::from_utf8(&value)) {
            (Kind::Secret, _) => ("data", base64_lines(&value)),
            (Kind::ConfigMap, Ok(text)) => ("data", text.into()),
            (Kind::ConfigMap, Err(_)) => ("binaryData", base64_lines(&value)),
        };
        object[field][key] = value.into();
    }
    Ok(object)
}

fn base64_lines(bytes: &[u8]) -> String {
    const WIDTH: usize = 70;
    let encoded = go::base64::encode(bytes);
    if encoded.len() < WIDTH {
        return encoded;
    }
    let lines = encoded.as_bytes().chunks(WIDTH);
    lines
        .map(|line| String::from_utf8_lossy(line).into_owned() + "\n")
        .collect()
}

fn pairs(loader: &Loader<'_>, args: &Value) -> Result<Vec<Pair>> {
    let [mut envs, literals, files] =
        ["envs", "literals", "files"].map(|field| Vec::from_iter(strings(args, field)));
    envs.extend(Some(text(args, "env")).filter(|name| !name.is_empty()));
    let failed = |what: &str, sources: &[&str], why: String| {
        format!("{what} [{}]: {why}", sources.join(" "))
    };
    let mut pairs = Vec::new();
    for name in &envs {
        let content = loader
            .text(name)
            .map_err(|why| failed("env source files:", &envs, why))?;
        for line in content
            .trim_start_matches('\u{feff}')
            .lines()
            .map(str::trim_start)
        {
            let (key, value) = line.split_once('=').unwrap_or((line, ""));
            if !key.is_empty() && !key.starts_with('#') {
                pairs.push((key.into(), value.into()));
            }
        }
    }
    for source in &literals {
        pairs.push(literal(source).map_err(|why| failed("literal sources", &literals, why))?);
    }
    for source in &files {
        pairs.push(file(loader, source).map_err(|why| failed("file sources:", &files, why))?);
    }
    Ok(pairs)
}

fn literal(source: &str) -> Result<Pair> {
    let pair = source.split_once('=').filter(|(key, _)| !key.is_empty());
    let (key, value) =
        pair.ok_or_else(|| format!("invalid literal source {source}, expected key=value"))?;
    let within = |mark: char| value.strip_prefix(mark)?.strip_suffix(mark);
    let value = within('"').or_else(|| within('\'')).unwrap_or(value);
    Ok((key.into(), value.into()))
}

fn file(loader: &Loader<'_>, source: &str) -> Result<Pair> {
    let quoted = quote(source);
    let (key, path) = match source.split_once('=') {
        None => (source.rsplit('/').next().unwrap_or(source), source),
        Some((_, path)) if path.contains('=') => {
            return Err(format!(
                "source {quoted} key name or file path contains '='"
            ));
        }
        Some(("", path)) => {
            return Err(format!(
                "missing key name for file path {} in source {quoted}",
                quote(path)
            ));
        }
        Some((key, "")) => {
            return Err(format!(
                "missing file path for key name {} in source {quoted}",
                quote(key)
            ));
        }
        Some(pair) => pair,
    };
    Ok((key.into(), loader.load(path)?))
}

fn absorb(resources: &mut Vec<Resource>, mut new: Resource, behavior: &str) -> Result {
    let id = new.id();
    let shown = format!(
        "id resid.ResId{{Gvk:resid.Gvk{{Group:\"\", Version:\"v1\", Kind:{}, isClusterScoped:false}}, Name:{}, Namespace:{}}}",
        quote(&id.gvk.kind),
        quote(&id.name),
        quote(&id.namespace)
    );
    let mut same = resources
        .iter_mut()
        .filter(|old| old.has_id(|old| old.is(&id)));
    let old = match (same.next(), same.next(), behavior) {
        (Some(_), Some(_), _) => {
            return Err(format!(
                "found multiple objects that could accept merge of {id}"
            ));
        }
        (Some(old), None, "merge" | "replace") => old,
        (Some(_), None, _) => {
            let behavior = if behavior == "create" {
                behavior
            } else {
                "unspecified"
            };
            return Err(format!(
                "{shown} exists; can not use behavior: '{behavior}', behavior must be merge or replace"
            ));
        }
        (None, _, "merge" | "replace") => {
            return Err(format!("{shown} does not exist; cannot merge or replace"));
        }
        (None, _, _) => {
            resources.push(new);
            return Ok(());
        }
    };
    for field in ["labels", "annotations"] {
        let merged = old.metadata(field).into_iter().chain(new.metadata(field));
        new.set_metadata(field, merged.collect());
    }
    copy(&old.object, &mut new.object, "metadata.name");
    copy(&old.object, &mut new.object, "metadata.namespace");
    if behavior == "merge" {
        for field in ["data", "binaryData"] {
            let pairs = entries(&old.object, field).chain(entries(&new.object, field));
            let merged =
                Map::from_iter(pairs.map(|(key, value)| (key.clone(), scalar_text(value).into())));
            kube_api::object::remove(&mut new.object, field);
            set_nonempty(&mut new.object, field, merged);
        }
    } else {
        old.origin = new.origin;
    }
    old.object = new.object;
    old.needs_hash &= new.needs_hash;
    Ok(())
}

/// Appends the hash of its content to the name of each generated object.
pub(crate) fn add_hashes(resources: &mut [Resource]) {
    for resource in resources.iter_mut().filter(|resource| resource.needs_hash) {
        let object = &resource.object;
        let or_empty = |field: &str| object.get(field).cloned().unwrap_or_else(|| "".into());
        let mut content = json!({"kind": object["kind"], "name": "", "data": or_empty("data")});
        let mut optional = "binaryData";
        if object["kind"] == "Secret" {
            content["type"] = or_empty("type");
            optional = "stringData";
        }
        if object[optional].is_object() {
            content[optional] = object[optional].clone();
        }
        // Hexadecimal digits, but none that could spell a word.
        let digit = |value: u8| char::from(b"gh2k456789mbcdtf"[usize::from(value)]);
        let digest = Sha256::digest(go::json::compact(&content));
        let hash = String::from_iter(
            digest[..5]
                .iter()
                .flat_map(|byte| [digit(byte >> 4), digit(byte & 15)]),
        );
        let name = format!("{}-{hash}", resource.id().name);
        resource.remember_id();
        set(&mut resource.object, "metadata.name", name.into());
    }
}
