//! A container's environment variables.

use std::collections::BTreeMap;

use kube_api::object::{self, list, text};
use kube_api::resources::{CONFIG_MAPS, SECRETS};
use serde_json::Value;

use crate::{
    context::{Context, entries},
    downward, manifest,
    volumes::Volumes,
};

pub(crate) type Environment = BTreeMap<String, String>;

/// The variables from Services, `envFrom` and `env`, in rising precedence. `pod` has its status.
///
/// # Errors
/// The message for `CreateContainerConfigError`.
pub(crate) async fn resolve(
    context: &Context,
    pod: &Value,
    spec: &Value,
    volumes: &Volumes,
) -> Result<Environment, String> {
    // Static Pods must start without the API.
    if !manifest::is_static(pod) {
        let _ = context.services.clone().wait_for(Option::is_some).await;
    }
    let mut env = Environment::new();
    for service in context.services.borrow().iter().flatten() {
        let is_linked = object::flag(pod, "spec.enableServiceLinks")
            && object::namespace(service) == object::namespace(pod);
        if is_linked || object::key(service) == "default/kubernetes" {
            add_service(&mut env, service);
        }
    }
    for source in list(spec, "envFrom") {
        for (kind, field) in [(&CONFIG_MAPS, "configMapRef"), (&SECRETS, "secretRef")] {
            let Some(reference) = source.get(field) else {
                continue;
            };
            for (key, value) in entries(&context.referenced(kind, pod, reference).await?, "data") {
                env.insert(
                    format!("{}{key}", text(source, "prefix")),
                    String::from_utf8_lossy(&value).into_owned(),
                );
            }
        }
    }
    for variable in list(spec, "env") {
        let value = match variable.get("valueFrom") {
            Some(source) if source.get("fileKeyRef").is_some() => {
                from_file(&source["fileKeyRef"], volumes)?
            }
            Some(source) => value_from(context, pod, spec, source).await?,
            None => Some(expand(text(variable, "value"), &env)),
        };
        env.extend(value.map(|value| (text(variable, "name").into(), value)));
    }
    Ok(env)
}

/// `None` if the source is missing and optional.
async fn value_from(
    context: &Context,
    pod: &Value,
    spec: &Value,
    source: &Value,
) -> Result<Option<String>, String> {
    let (kind, reference) = match (source.get("configMapKeyRef"), source.get("secretKeyRef")) {
        (Some(reference), _) => (&CONFIG_MAPS, reference),
        (_, Some(reference)) => (&SECRETS, reference),
        _ => return downward::resolve(pod, spec, source, &context.resources.allocatable).map(Some),
    };
    let (found, key) = (
        context.referenced(kind, pod, reference).await?,
        text(reference, "key"),
    );
    match entries(&found, "data").get(key) {
        Some(value) => Ok(Some(String::from_utf8_lossy(value).into_owned())),
        None if object::flag(reference, "optional") => Ok(None),
        None => Err(format!(
            "couldn't find key {key} in {} {}",
            kind.kind,
            object::key(&found)
        )),
    }
}

/// Reads `KEY='value'` from a file in a volume.
fn from_file(reference: &Value, volumes: &Volumes) -> Result<Option<String>, String> {
    let (name, key) = (text(reference, "volumeName"), text(reference, "key"));
    let volume = volumes
        .get(name)
        .ok_or_else(|| format!("cannot find the volume {name:?} referenced by FileKeyRef"))?;
    let unreadable = "couldn't parse env file";
    let path = volume
        .resolve(text(reference, "path").as_ref())
        .filter(|path| path.is_file())
        .ok_or(unreadable)?;
    let contents = format!("\n{}", std::fs::read_to_string(&path).or(Err(unreadable))?);
    match contents.split_once(&format!("\n{key}=")) {
        Some((_, rest)) => Ok(Some(
            rest.strip_prefix('\'')
                .and_then(|rest| rest.split_once('\''))
                .ok_or(unreadable)?
                .0
                .into(),
        )),
        None if object::flag(reference, "optional") => Ok(None),
        None => Err(format!(
            "environment variable key {key:?} not found in file {path:?}"
        )),
    }
}

fn add_service(env: &mut Environment, service: &Value) {
    let address = text(service, "spec.clusterIP");
    if matches!(address, "" | "None") {
        return;
    }
    let mut set = |suffix: &str, value: &str| {
        env.insert(
            format!("{}_{suffix}", object::name(service))
                .to_uppercase()
                .replace('-', "_"),
            value.into(),
        );
    };
    set("SERVICE_HOST", address);
    for (index, port) in list(service, "spec.ports").iter().enumerate() {
        let (number, protocol) = (
            port["port"].to_string(),
            text(port, "protocol").to_lowercase(),
        );
        let url = format!("{protocol}://{address}:{number}");
        if index == 0 {
            set("SERVICE_PORT", &number);
            set("PORT", &url);
        }
        if let Some(name) = port["name"].as_str() {
            set(&format!("SERVICE_PORT_{name}"), &number);
        }
        for (suffix, value) in [
            ("", url.as_str()),
            ("_PROTO", &protocol),
            ("_PORT", &number),
            ("_ADDR", address),
        ] {
            set(&format!("PORT_{number}_{protocol}{suffix}"), value);
        }
    }
}

/// Replaces `$(NAME)` if the variable is known, and `$$` with `$`.
pub(crate) fn expand(mut input: &str, env: &Environment) -> String {
    let mut output = String::new();
    while let Some((before, after)) = input.split_once('$') {
        output += before;
        if let Some((name, rest)) = after
            .strip_prefix('(')
            .and_then(|rest| rest.split_once(')'))
        {
            output += env.get(name).unwrap_or(&format!("$({name})"));
            input = rest;
        } else {
            output.push('$');
            input = after.strip_prefix('$').unwrap_or(after);
        }
    }
    output + input
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_variables_are_expanded() {
        let env = Environment::from([("A".into(), "$(A)1".into())]);
        assert_eq!(
            expand("$(A) $$(A) $$$(A) $(B) $A $$ $((1+$$)) $(A $", &env),
            "$(A)1 $(A) $$(A)1 $(B) $A $ $((1+$$)) $(A $"
        );
    }
}
