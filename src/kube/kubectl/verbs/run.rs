//! `kubectl run`, `kubectl expose`.
//!
//! Reference: `kubectl/pkg/cmd/run`, `kubectl/pkg/cmd/expose` of Kubernetes 1.37.

use super::create::{creation_target, save_typed_config};
use super::{attach, int_or_text};
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::discovery;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::mapping::SharedResource;
use crate::print::{DryRun, ResultPrinter, dry_run};
use crate::record::record;
use crate::source::{self, Item, ResolveOptions};
use go::pflag::{Flag, Kind};
use kube_api::object::{list, set_nonempty, text};
use kube_api::resources;
use serde_json::{Map, Value, json};

const OVERRIDE_TYPE_FLAG: Flag = Flag::new(
    "override-type",
    Kind::Text,
    "merge",
    "The patch type of --overrides: merge, json or strategic.",
);
const OVERRIDES_FLAG: Flag = Flag::new(
    "overrides",
    Kind::Text,
    "",
    "JSON that overrides fields of the generated object.",
);

#[rustfmt::skip]
pub(crate) static EXPOSE: Command = Command {
    path: "expose",
    about: "Take a replication controller, service, deployment or pod and expose it as a new Kubernetes service",
    usage: "(-f FILENAME | TYPE NAME) [--port=port] [--protocol=TCP|UDP|SCTP] [--target-port=number-or-name]",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-expose"), OVERRIDE_TYPE_FLAG,
        OVERRIDES_FLAG, flags::RECORD, flags::SAVE_CONFIG,
        Flag::new("cluster-ip", Kind::Text, "", "The Service's cluster IP, or 'None' for a headless Service. Allocated automatically if empty."),
        Flag::new("external-ip", Kind::Text, "", "An additional IP address on which the Service accepts traffic."),
        Flag::new("labels", Kind::Text, "", "Comma-separated key=value labels for the Service. Defaults to the exposed object's labels.").short('l'),
        Flag::new("load-balancer-ip", Kind::Text, "", "The IP address to request for the load balancer."),
        Flag::new("name", Kind::Text, "", "The Service's name. Defaults to the exposed object's name."),
        Flag::new("port", Kind::Text, "", "The Service's port. Defaults to the container's port."),
        Flag::new("protocol", Kind::Text, "", "The Service's protocol: TCP, UDP or SCTP."),
        Flag::new("selector", Kind::Text, "", "Label selector (key=value) for the Service's Pods. Derived from the exposed object by default."),
        Flag::new("session-affinity", Kind::Text, "", "ClientIP always sends a client to the same Pod. Defaults to None."),
        Flag::new("target-port", Kind::Text, "", "The number or name of the port that the Pods listen on. Defaults to the Service's port."),
        Flag::new("type", Kind::Text, "", "The Service's type: ClusterIP, NodePort, LoadBalancer or ExternalName."),
    ]],
    arguments: Arguments::Objects(&["pod", "service", "replicationcontroller", "deployment", "replicaset"]),
    action: Action::Run(|cx| Box::pin(expose(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static RUN: Command = Command {
    path: "run",
    about: "Run a particular image on the cluster",
    usage: "NAME --image=image [--env=\"key=value\"] [--port=port] [--dry-run=server|client] [--overrides=inline-json] [--command] -- [COMMAND] [args...]",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::CASCADE, flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-run"), flags::FORCE,
        flags::GRACE_PERIOD, flags::IMAGE.required(), OVERRIDE_TYPE_FLAG, OVERRIDES_FLAG,
        flags::POD_RUNNING_TIMEOUT, flags::QUIET, flags::RECORD, flags::RESTART.default("Always"),
        flags::SAVE_CONFIG, flags::TIMEOUT, flags::TTY, flags::WAIT,
        Flag::new("annotations", Kind::Array, "", "An annotation for the Pod, as key=value. Can be repeated."),
        Flag::new("attach", Kind::Bool, "false", "Attach to the Pod and print its output. Implied by -i."),
        Flag::new("command", Kind::Bool, "false", "Use everything after -- as the container's command instead of its args."),
        attach::DETACH_KEYS,
        Flag::new("env", Kind::Array, "", "An environment variable for the container, as NAME=value. Can be repeated."),
        Flag::new("expose", Kind::Bool, "false", "Also create a Service for the Pod. Requires --port."),
        Flag::new("image-pull-policy", Kind::Text, "", "When to pull the image: Always, IfNotPresent or Never."),
        Flag::new("labels", Kind::Text, "", "Comma-separated key=value labels for the Pod. Defaults to run=NAME.").short('l'),
        Flag::new("leave-stdin-open", Kind::Bool, "false", "With -i, keep the container's standard input open after the first attach ends."),
        Flag::new("port", Kind::Text, "", "The port that the container listens on."),
        Flag::new("privileged", Kind::Bool, "false", "Run a privileged container."),
        Flag::new("rm", Kind::Bool, "false", "Delete the Pod when its container exits. Requires --attach or -i."),
        Flag::new("stdin", Kind::Bool, "false", "Keep the container's standard input open and attach to it.").short('i'),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// `a=b,c=d` as a map.
fn pairs(text: &str) -> Outcome<Value> {
    let mut map = Map::new();
    for pair in text.split(',').filter(|p| !p.is_empty()) {
        let Some((key, value)) = pair
            .split_once('=')
            .filter(|(_, value)| !value.contains('='))
        else {
            return fail(format!("unexpected label spec: {pair}"));
        };
        if key.is_empty() {
            return fail("unexpected empty label key");
        }
        map.insert(key.to_owned(), Value::from(value));
    }
    Ok(Value::Object(map))
}

/// Applies `--overrides` to an object.
fn with_overrides(cx: &Cx, res: &SharedResource, object: Value) -> Outcome<Value> {
    let text = cx.text("overrides");
    if text.is_empty() {
        return Ok(object);
    }
    let patch = serde_json::from_str(text).or_else(|_| fail("Invalid JSON Patch"))?;
    let bad = |e: kube_api::patch::PatchError| Error::Message(e.to_string());
    match cx.text("override-type") {
        "merge" => Ok(kube_api::patch::merge_patch(&object, &patch)),
        "json" => kube_api::patch::json_patch(&object, &patch).map_err(bad),
        "strategic" => match res.shape() {
            Some(shape) => kube_api::patch::strategic_merge(&object, &patch, &shape).map_err(bad),
            None => fail("strategic overrides need a kind with a schema"),
        },
        other => fail(format!("invalid override type: {other}")),
    }
}

/// Creates a generated object, or does a dry run.
pub(super) async fn create_object(
    cx: &Cx,
    res: &SharedResource,
    mut object: Value,
) -> Outcome<Value> {
    let dry_run = dry_run(cx)?;
    record(cx, &mut object);
    if cx.bool("save-config") && dry_run != DryRun::Client {
        save_typed_config(&mut object);
    }
    let item: Item = source::resolve_namespace(cx, res, object.clone(), "")?;
    if dry_run == DryRun::Client {
        return Ok(if cx.namespace_enforced() {
            item.object
        } else {
            object
        });
    }
    let path = creation_target(cx, item.collection(), dry_run).finish();
    cx.client()?.post(&path, &item.object).await
}

fn pod(cx: &Cx, name: &str, words: &[String], restart: &str) -> Outcome<Value> {
    let mut container = json!({"image": cx.text("image"), "name": name, "resources": {}});
    if !words.is_empty() {
        container[if cx.bool("command") {
            "command"
        } else {
            "args"
        }] = json!(words);
    }
    let mut env = Vec::new();
    for pair in cx.flags.list("env") {
        let Some((key, value)) = pair
            .split_once('=')
            .filter(|(key, _)| super::check_variable(key).is_ok())
        else {
            return fail(format!("invalid env: {pair}"));
        };
        env.push(match value {
            "" => json!({"name": key}),
            _ => json!({"name": key, "value": value}),
        });
    }
    set_nonempty(&mut container, "env", env);
    match cx.text("image-pull-policy") {
        "" => {}
        policy @ ("Always" | "IfNotPresent" | "Never") => {
            container["imagePullPolicy"] = json!(policy)
        }
        other => {
            return fail(format!(
                "invalid image pull policy: {other}, valid values are: Always, IfNotPresent, Never"
            ));
        }
    }
    if !cx.text("port").is_empty() {
        let port =
            go::strconv::atoi(cx.text("port")).or_else(|_| fail("--port must be a number"))?;
        container["ports"] = json!([{"containerPort": port}]);
    }
    if cx.bool("privileged") {
        container["securityContext"] = json!({"privileged": true});
    }
    if cx.bool("stdin") {
        container["stdin"] = Value::from(true);
        if !cx.bool("leave-stdin-open") {
            container["stdinOnce"] = Value::from(true);
        }
    }
    if cx.bool("tty") {
        container["tty"] = Value::from(true);
    }
    let labels = match cx.text("labels") {
        "" => json!({"run": name}),
        text => pairs(text)?,
    };
    let mut object = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"labels": labels, "name": name},
        "spec": {"containers": [container], "dnsPolicy": "ClusterFirst", "restartPolicy": restart},
        "status": {},
    });
    let mut annotations = Map::new();
    for pair in cx.flags.list("annotations") {
        let Some((key, value)) = pair.split_once('=') else {
            return fail(format!("invalid annotations format: {pair}"));
        };
        annotations.insert(key.to_owned(), Value::from(value));
    }
    set_nonempty(&mut object, "metadata.annotations", annotations);
    Ok(object)
}

/// Runs `kubectl run`.
///
/// # Errors
/// The arguments are invalid, a request fails, or the container exits non-zero.
async fn run(cx: &Cx) -> Outcome {
    let Some((name, words)) = cx.args().split_first().filter(|_| cx.flags.dash != Some(0)) else {
        return fail("NAME is required for run");
    };
    if cx.text("image").is_empty() {
        return fail("--image is required");
    }
    let image = cx.text("image");
    if !kube_api::image::is_well_formed(image) {
        return fail(format!(
            "invalid image name {}: invalid reference format",
            go::quote(image)
        ));
    }
    let (stdin, tty) = (cx.bool("stdin"), cx.bool("tty"));
    if tty && !stdin {
        return fail("-i/--stdin is required for containers with -t/--tty=true");
    }
    if cx.bool("expose") && cx.text("port").is_empty() {
        return fail("--port must be set when exposing a service");
    }
    let restart = match cx.text("restart") {
        word @ ("Always" | "OnFailure" | "Never") => word,
        word => {
            return fail(format!(
                "invalid restart policy: {word}, valid values are: Always, OnFailure, Never"
            ));
        }
    };
    let attached = cx.bool("attach") || !cx.flags.is_given("attach") && stdin;
    let dry_run = dry_run(cx)?;
    if cx.bool("rm") && !attached {
        return fail("--rm should only be used for attached containers");
    }
    if attached && dry_run != DryRun::None {
        return fail(
            "--dry-run=[server|client] can't be used with attached containers options (--attach, --stdin, or --tty)",
        );
    }
    let results = ResultPrinter::new(cx)?;
    discovery::ensure_cached(cx, 1).await?;
    let pods = &resources::PODS;
    let object = with_overrides(cx, pods, pod(cx, name, words, restart)?)?;
    let created = create_object(cx, pods, object).await?;
    let mut items = vec![source::from_list_entry(pods, created.clone())];
    if !attached {
        results.print(pods, &created, "created")?;
    }
    if cx.bool("expose") {
        let services = &resources::SERVICES;
        let port: i64 = cx.text("port").parse().unwrap_or(0);
        let mut service = json!({
            "apiVersion": "v1", "kind": "Service",
            "metadata": {"name": name},
            "spec": {"ports": [{"port": port, "protocol": "TCP", "targetPort": port}], "selector": created["metadata"]["labels"]},
            "status": {"loadBalancer": {}},
        });
        if cx.flags.is_given("labels") {
            service["metadata"]["labels"] = created["metadata"]["labels"].clone();
        }
        let service = create_object(cx, services, service).await?;
        if !attached {
            results.print(services, &service, "created")?;
        }
        items.push(source::from_list_entry(services, service));
    }
    if attached {
        attach::follow(cx, &items).await?;
    }
    Ok(())
}

/// What `expose` takes over from an object.
struct Exposed {
    selector: Value,
    ports: Vec<(i64, String)>,
}

fn exposed(item: &Item) -> Outcome<Exposed> {
    let object = &item.object;
    let spec = &object["spec"];
    let (selector, template) = match item.res.kind.as_str() {
        "Pod" => (object["metadata"]["labels"].clone(), spec),
        "Service" => (spec["selector"].clone(), spec),
        "ReplicationController" => (spec["selector"].clone(), &spec["template"]["spec"]),
        "Deployment" | "ReplicaSet" => (
            spec["selector"]["matchLabels"].clone(),
            &spec["template"]["spec"],
        ),
        kind => {
            let group = if item.res.group.is_empty() {
                String::new()
            } else {
                format!(".{}", item.res.group)
            };
            return fail(format!("cannot expose a {kind}{group}"));
        }
    };
    let of = |port: &Value, number: &str| {
        (
            port[number].as_i64().unwrap_or(0),
            text(port, "protocol").to_owned(),
        )
    };
    let ports = if item.res.kind == "Service" {
        list(spec, "ports").iter().map(|p| of(p, "port")).collect()
    } else {
        list(template, "containers")
            .iter()
            .flat_map(|c| list(c, "ports"))
            .map(|p| of(p, "containerPort"))
            .collect()
    };
    Ok(Exposed { selector, ports })
}

/// Runs `kubectl expose`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn expose(cx: &Cx) -> Outcome {
    let results = ResultPrinter::new(cx)?;
    let (items, errors) = source::resolve(cx, cx.args(), ResolveOptions::NAMED).await?;
    Error::collect(errors)?;
    let affinity = cx.text("session-affinity");
    if !matches!(affinity, "" | "None" | "ClientIP") {
        return fail(format!("unknown session affinity: {affinity}"));
    }
    let services = &resources::SERVICES;
    for item in items {
        let service = service_for(cx, &item)?;
        let created = create_object(cx, services, with_overrides(cx, services, service)?).await?;
        results.print(services, &created, "exposed")?;
    }
    Ok(())
}

fn usable_selector(item: &Item, selector: Value) -> Outcome<Value> {
    let why = match item.res.kind.as_str() {
        _ if !list(&item.object, "spec.selector.matchExpressions").is_empty() => {
            "couldn't convert expressions - \"matchExpressions\" to map-based selector format"
        }
        "Pod" if selector.is_null() => "the pod has no labels and cannot be exposed",
        "Service" if selector.is_null() => "the service has no pod selector set",
        _ => return Ok(selector),
    };
    fail(format!(
        "couldn't retrieve selectors via --selector flag or introspection: {why}"
    ))
}

fn service_for(cx: &Cx, item: &Item) -> Outcome<Value> {
    let from = exposed(item)?;
    let selector = match cx.text("selector") {
        "" => usable_selector(item, from.selector)?,
        text => pairs(text)?,
    };
    let name = match cx.text("name") {
        "" => item.name.chars().take(63).collect(),
        name => name.to_owned(),
    };
    let wanted: Vec<i64> = if cx.text("port").is_empty() {
        from.ports.iter().map(|(port, _)| *port).collect()
    } else {
        cx.text("port")
            .split(',')
            .map(go::strconv::atoi)
            .collect::<Result<_, _>>()?
    };
    let headless = cx.text("cluster-ip") == "None";
    if wanted.is_empty() && !headless {
        return fail("couldn't find port via --port flag or introspection");
    }
    let several = wanted.len() > 1;
    let ports: Vec<Value> = wanted
        .iter()
        .enumerate()
        .map(|(i, port)| {
            let own = from
                .ports
                .iter()
                .find(|(p, _)| p == port)
                .map_or("", |(_, protocol)| protocol);
            let protocol = match (cx.text("protocol"), own) {
                ("", "") => "TCP",
                ("", own) => own,
                (given, _) => given,
            };
            let target = match cx.text("target-port") {
                "" => Value::from(*port),
                text => int_or_text(text),
            };
            let mut entry = json!({"port": port, "protocol": protocol, "targetPort": target});
            if several {
                entry["name"] = Value::from(format!("port-{}", i + 1));
            }
            entry
        })
        .collect();
    let mut service = json!({
        "apiVersion": "v1", "kind": "Service",
        "metadata": {"name": name},
        "spec": {"selector": selector},
        "status": {"loadBalancer": {}},
    });
    set_nonempty(&mut service, "spec.ports", ports);
    let labels = match cx.text("labels") {
        "" => item.object["metadata"]["labels"].clone(),
        text => pairs(text)?,
    };
    if labels.as_object().is_some_and(|l| !l.is_empty()) {
        service["metadata"]["labels"] = labels;
    }
    for (flag, field) in [
        ("type", "type"),
        ("cluster-ip", "clusterIP"),
        ("load-balancer-ip", "loadBalancerIP"),
        ("session-affinity", "sessionAffinity"),
    ] {
        let applies = flag != "load-balancer-ip" || cx.text("type") == "LoadBalancer";
        if applies && !cx.text(flag).is_empty() {
            service["spec"][field] = Value::from(cx.text(flag));
        }
    }
    if !cx.text("external-ip").is_empty() {
        service["spec"]["externalIPs"] = json!([cx.text("external-ip")]);
    }
    Ok(service)
}
