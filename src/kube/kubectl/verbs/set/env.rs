//! `kubectl set env`.

use super::template::{pod_spec, selected};
use super::{Messages, NO_RESOURCES, from_files, items, update_each};
use crate::command::{Action, Command};
use crate::cx::{Cx, write_line};
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::source::{self, Item, ResolveOptions};
use go::pflag::{Flag, Kind};
use go::quote;
use kube_api::object::{list, map, text};
use kube_api::resources;
use serde_json::{Value, json};
use std::collections::BTreeMap;

#[rustfmt::skip]
pub(crate) static ENV: Command = Command {
    path: "set env",
    about: "Update environment variables on a pod template",
    usage: "RESOURCE/NAME KEY_1=VAL_1 ... KEY_N=VAL_N",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::ALL, flags::CONTAINERS, flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-set"),
        flags::LOCAL, flags::SELECTOR,
        Flag::new("env", Kind::Array, "", "A variable to set (NAME=value) or remove (NAME-).").short('e'),
        Flag::new("from", Kind::Text, "", "Import the variables from configmap/NAME or secret/NAME."),
        Flag::new("keys", Kind::List, "", "With --from, import only these keys."),
        Flag::new("list", Kind::Bool, "false", "Print the variables without changing them."),
        Flag::new("overwrite", Kind::Bool, "true", "Allow existing variables to be replaced."),
        Flag::new("prefix", Kind::Text, "", "A prefix for the variable names."),
        Flag::new("resolve", Kind::Bool, "false", "With --list, print the values of references."),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// The variables to set and remove.
#[derive(Default)]
struct Change {
    set: Vec<Value>,
    remove: Vec<String>,
}

async fn run(cx: &Cx) -> Outcome {
    super::check_usage(cx)?;
    let args = cx.args();
    let is_change = |word: &String| word.contains('=') || word.ends_with('-');
    let from = args.iter().position(is_change).unwrap_or(args.len());
    let (resources, words) = args.split_at(from);
    if !words.iter().all(is_change) {
        return fail(format!(
            "all resources must be specified before environment changes: {}",
            args.join(" ")
        ));
    }
    if resources.is_empty() && !from_files(cx) {
        return fail(NO_RESOURCES);
    }
    let listed = cx.bool("list");
    if listed && !cx.text("output").is_empty() {
        return fail("--list and --output may not be specified together");
    }
    if cx.flags.is_given("keys") && cx.text("from").is_empty() {
        return fail("when specifying --keys, a configmap or secret must be provided with --from");
    }
    let given = cx.flags.list("env").into_iter();
    let mut change = read(given.chain(words.iter().map(String::as_str)))?;
    if !cx.text("from").is_empty() {
        change.set.extend(imported(cx).await?);
    }
    for variable in &mut change.set {
        variable["name"] = json!(format!("{}{}", cx.text("prefix"), text(variable, "name")));
    }
    if listed {
        return print(cx, resources, &change).await;
    }
    let messages = Messages {
        done: "env updated",
        failure: "failed to patch env update to pod template:",
    };
    update_each(cx, resources, messages, |item, object| {
        update(cx, item, pod_spec(item, object)?, &change)
            .map_err(|e| Error::Message(format!("{}/{} {e}\n", item.res.plural, item.name)))
    })
    .await
}

/// `KEY=value`, `KEY-`, and `-` for standard input.
fn read<'a>(words: impl Iterator<Item = &'a str>) -> Outcome<Change> {
    let mut change = Change::default();
    for word in words {
        if word == "-" {
            let input = std::io::read_to_string(std::io::stdin())?;
            let lines = input
                .lines()
                .map(|line| line.split('#').next().unwrap_or(""));
            let pairs = lines.filter_map(|line| line.split_once('='));
            change
                .set
                .extend(pairs.map(|(name, value)| variable(name, value)));
        } else if let Some((name, value)) = word.split_once('=') {
            crate::verbs::check_variable(name)?;
            change.set.push(variable(name, value));
        } else if let Some(name) = word.strip_suffix('-') {
            change.remove.push(name.to_owned());
        } else {
            return fail(format!("unknown environment variable: {word}"));
        }
    }
    let both = |name: &String| change.set.iter().any(|set| set["name"] == **name);
    if change.remove.iter().any(both) {
        return fail(
            "can not both modify and remove the same environment variable in the same command",
        );
    }
    Ok(change)
}

fn variable(name: &str, value: &str) -> Value {
    match value {
        "" => json!({"name": name}),
        _ => json!({"name": name, "value": value}),
    }
}

/// References to the keys of the ConfigMap or Secret of `--from`.
async fn imported(cx: &Cx) -> Outcome<Vec<Value>> {
    let (items, errors) =
        source::resolve(cx, &[cx.text("from").to_owned()], ResolveOptions::SELECTED).await?;
    Error::collect(errors)?;
    let keys = cx.flags.list("keys");
    let mut found = Vec::new();
    for item in items {
        let reference = match item.res.kind.as_str() {
            "ConfigMap" => "configMapKeyRef",
            "Secret" => "secretKeyRef",
            _ => return fail("unsupported resource specified in --from"),
        };
        for key in map(&item.object, "data").into_iter().flat_map(|d| d.keys()) {
            if !keys.is_empty() && !keys.contains(&key.as_str()) {
                continue;
            }
            let name = key.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
            let name = name.to_uppercase();
            if name != *key {
                eprintln!("Warning: key {key} transferred to {name}");
            }
            let from = json!({reference: {"key": key, "name": item.name}});
            found.push(json!({"name": name, "valueFrom": from}));
        }
    }
    Ok(found)
}

fn update(cx: &Cx, item: &Item, spec: &mut Value, change: &Change) -> Outcome {
    let containers = selected(cx, spec);
    if containers.is_empty() {
        eprintln!(
            "Warning: {}/{} does not have any containers matching {}",
            item.res.kind,
            item.name,
            quote(cx.text("containers"))
        );
    }
    for container in containers {
        let mut env = list(container, "env").to_vec();
        for new in &change.set {
            match env.iter_mut().find(|old| old["name"] == new["name"]) {
                Some(old) if !cx.bool("overwrite") && old["value"] != new["value"] => {
                    return fail(format!(
                        "'{}' already has a value ({}), and --overwrite is false",
                        text(old, "name"),
                        text(old, "value")
                    ));
                }
                Some(old) => *old = new.clone(),
                None => env.push(new.clone()),
            }
        }
        env.retain(|old| !change.remove.iter().any(|name| old["name"] == **name));
        match container.as_object_mut() {
            Some(map) if env.is_empty() => drop(map.remove("env")),
            _ => container["env"] = Value::Array(env),
        }
    }
    Ok(())
}

/// `--list`: the variables as they would be.
async fn print(cx: &Cx, resources: &[String], change: &Change) -> Outcome {
    let (items, mut errors) = items(cx, resources).await?;
    for item in &items {
        let mut object = item.object.clone();
        let spec = pod_spec(item, &mut object)?;
        update(cx, item, spec, change)?;
        let containers: Vec<Value> = selected(cx, spec).into_iter().map(|c| c.clone()).collect();
        let mut failed = false;
        for container in &containers {
            let name = text(container, "name");
            write_line(format!(
                "# {} {}, container {name}",
                item.res.kind, item.name
            ))?;
            failed |= print_container(cx, item, container).await?;
        }
        if failed {
            errors.push(Error::Message(
                "failed to retrieve valueFrom references".to_owned(),
            ));
        }
    }
    Error::collect(errors)
}

/// Prints a container's variables; true if a value couldn't be resolved.
async fn print_container(cx: &Cx, item: &Item, container: &Value) -> Outcome<bool> {
    let mut failures: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for variable in list(container, "env") {
        let (name, from) = (text(variable, "name"), &variable["valueFrom"]);
        if from.is_null() {
            write_line(format!("{name}={}", text(variable, "value")))?;
            continue;
        }
        if cx.bool("resolve") {
            match value_of(cx, item, from).await {
                Ok(value) => {
                    write_line(format!("{name}={value}"))?;
                    continue;
                }
                Err(e) => failures.entry(e.to_string()).or_default().push(name),
            }
        }
        write_line(format!("# {name} from {}", reference(from)))?;
    }
    for (why, names) in &failures {
        eprintln!("error retrieving reference for {}: {why}", names.join(", "));
    }
    Ok(!failures.is_empty())
}

/// Where a value comes from, in words.
fn reference(from: &Value) -> String {
    let key =
        |kind: &str, at: &Value| format!("{kind} {}, key {}", text(at, "name"), text(at, "key"));
    if let Some(at) = from.get("configMapKeyRef") {
        key("configmap", at)
    } else if let Some(at) = from.get("secretKeyRef") {
        key("secret", at)
    } else if let Some(at) = from.get("fieldRef") {
        format!("field path {}", text(at, "fieldPath"))
    } else if let Some(at) = from.get("resourceFieldRef") {
        let container = match text(at, "containerName") {
            "" => String::new(),
            name => format!("{name}/"),
        };
        format!("resource field {container}{}", text(at, "resource"))
    } else {
        "invalid valueFrom".to_owned()
    }
}

/// The value behind a reference, as the Pod would get it.
async fn value_of(cx: &Cx, item: &Item, from: &Value) -> Outcome<String> {
    for (field, resource, kind) in [
        ("configMapKeyRef", &resources::CONFIG_MAPS, "config map"),
        ("secretKeyRef", &resources::SECRETS, "secret"),
    ] {
        let Some(at) = from.get(field) else { continue };
        let (name, key) = (text(at, "name"), text(at, "key"));
        let path = resource.path(&cx.namespace()?, name);
        let object = cx.client()?.get(&path).await?;
        let Some(value) = object["data"][key].as_str() else {
            return fail(format!("key {key} not found in {kind} {name}"));
        };
        if resource.is(&resources::CONFIG_MAPS) {
            return Ok(value.to_owned());
        }
        let bytes = go::base64::decode(value);
        let bytes = bytes.map_err(|e| Error::Message(e.to_string()))?;
        return Ok(String::from_utf8_lossy(&bytes).into_owned());
    }
    match text(from, "fieldRef.fieldPath") {
        path @ ("metadata.name" | "metadata.namespace" | "metadata.uid") => {
            Ok(text(&item.object, path).to_owned())
        }
        "" => fail(format!("{} can't be resolved here", reference(from))),
        path => fail(format!("unsupported fieldPath: {path}")),
    }
}

#[cfg(test)]
mod tests {
    use super::{read, reference};
    use serde_json::json;

    #[test]
    fn arguments_set_and_remove_variables() {
        let change = read(["A=b=c", "D-", "E="].into_iter()).unwrap();
        assert_eq!(change.set[0], json!({"name": "A", "value": "b=c"}));
        assert_eq!(change.remove, ["D"]);
        for words in [["A=b", "A-"], ["1=a", "x=y"]] {
            assert!(read(words.into_iter()).is_err(), "{words:?}");
        }
    }

    #[test]
    fn references_are_described_as_upstream_does() {
        for (from, words) in [
            (
                json!({"configMapKeyRef": {"name": "a", "key": "b"}}),
                "configmap a, key b",
            ),
            (
                json!({"secretKeyRef": {"name": "a", "key": "b"}}),
                "secret a, key b",
            ),
            (
                json!({"fieldRef": {"fieldPath": "metadata.name"}}),
                "field path metadata.name",
            ),
            (
                json!({"resourceFieldRef": {"containerName": "c", "resource": "limits.cpu"}}),
                "resource field c/limits.cpu",
            ),
        ] {
            assert_eq!(reference(&from), words);
        }
    }
}
