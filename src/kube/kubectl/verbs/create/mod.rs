//! `kubectl create`: from files, and from flags.
//!
//! Reference: `kubectl/pkg/cmd/create` of Kubernetes 1.37. Objects made from flags have the shape
//! that upstream kubectl prints in a client-side dry run: typed structs leave
//! `resources: {}`, `status: {}`.

mod binding;
mod data;
mod network;
mod policy;
mod workload;

pub(crate) use policy::selector;

use crate::command::{Action, Command};
use crate::cx::{Cx, write_line};
use crate::error::{Error, Outcome, fail};
use crate::flags::{self, usage_error};
use crate::print::{DryRun, ResultPrinter, dry_run, with_dry_run};
use crate::record::record;
use crate::source::Item;
use crate::source::manifest;
use go::pflag::{Flag, Kind};
use http::Method;
use kube_api::request::Target;
use kube_api::resources;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static CREATE: Command = Command {
    path: "create",
    about: "Create a resource from a file or from stdin",
    usage: "-f FILENAME",
    flags: &[flags::PRINTING, flags::FILES, flags::CREATING, &[
        flags::RAW, flags::RECORD, flags::WINDOWS_LINE_ENDINGS,
        Flag::new("edit", Kind::Bool, "false", "Not supported. Edit the file first, then create from it."),
        Flag::new("selector", Kind::Text, "", "Only create the objects that match this label selector.").short('l'),
    ]],
    children: &[
        &policy::CLUSTERROLE,
        &binding::CLUSTERROLEBINDING,
        &data::CONFIGMAP,
        &workload::CRONJOB,
        &workload::DEPLOYMENT,
        &network::INGRESS,
        &workload::JOB,
        &NAMESPACE,
        &policy::PODDISRUPTIONBUDGET,
        &policy::PRIORITYCLASS,
        &policy::QUOTA,
        &policy::ROLE,
        &binding::ROLEBINDING,
        &data::SECRET,
        &network::SERVICE,
        &SERVICEACCOUNT,
        &TOKEN,
    ],
    action: Action::Run(|cx| Box::pin(files(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static NAMESPACE: Command = Command {
    path: "create namespace",
    aliases: &["ns"],
    about: "Create a namespace with the specified name",
    usage: "NAME",
    flags: &[flags::PRINTING, flags::CREATING],
    action: Action::Run(|cx| Box::pin(namespace(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SERVICEACCOUNT: Command = Command {
    path: "create serviceaccount",
    aliases: &["sa"],
    about: "Create a service account with the specified name",
    usage: "NAME",
    flags: &[flags::PRINTING, flags::CREATING],
    action: Action::Run(|cx| Box::pin(service_account(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static TOKEN: Command = Command {
    path: "create token",
    about: "Request a service account token",
    usage: "SERVICE_ACCOUNT_NAME",
    flags: &[flags::PRINTING, &[
        Flag::new("audience", Kind::Array, "", "The token's audience. Defaults to the API server. Can be repeated."),
        Flag::new("bound-object-kind", Kind::Text, "", "The kind of object whose deletion invalidates the token: Pod, Secret or Node."),
        Flag::new("bound-object-name", Kind::Text, "", "The name of the object that the token is bound to."),
        Flag::new("bound-object-uid", Kind::Text, "", "The UID of the object that the token is bound to. Defaults to the named object's UID."),
        Flag::new("duration", Kind::Duration, "0s", "The token's lifetime, e.g. 2h. 0s uses the server's default."),
    ]],
    action: Action::Run(|cx| Box::pin(token(cx))),
    ..Command::EMPTY
};

/// The one NAME of a generator.
fn single_name(cx: &Cx) -> Outcome<&str> {
    let before_dash = &cx.args()[..cx.flags.dash.unwrap_or(cx.args().len())];
    match before_dash {
        [name] => Ok(name),
        other => usage_error(
            cx.command,
            format!("exactly one NAME is required, got {}", other.len()),
        ),
    }
}

/// The words after `--`.
fn after_dash(cx: &Cx) -> &[String] {
    cx.flags.dash.map_or(&[], |at| &cx.args()[at..])
}

/// An object's skeleton, as a typed struct prints it.
fn skeleton(api_version: &str, kind: &str, name: &str) -> Value {
    json!({
        "apiVersion": api_version,
        "kind": kind,
        "metadata": {"name": name},
    })
}

/// Query parameters of a creation.
pub(crate) fn creation_target(cx: &Cx, collection: String, dry_run: DryRun) -> Target {
    let validation = match cx.text("validate") {
        "ignore" | "false" => "Ignore",
        "warn" => "Warn",
        // Commands without the flag send typed objects, which lose unknown fields.
        "" if matches!(cx.command, "run" | "expose") => "Ignore",
        _ => "Strict",
    };
    with_dry_run(Target::new(collection), dry_run)
        .with_non_empty("fieldManager", cx.text("field-manager"))
        .with("fieldValidation", validation)
}

/// Creates a generated object (or does a dry run) and prints the result. `failure` prefixes the
/// server's error, for generators that wrap it.
async fn create_and_print(cx: &Cx, mut object: Value, failure: &str) -> Outcome {
    manifest::validates(cx)?;
    let results = ResultPrinter::new(cx)?;
    let dry_run = dry_run(cx)?;
    let (version, kind) = (
        kube_api::object::text(&object, "apiVersion"),
        kube_api::object::text(&object, "kind"),
    );
    let Some(res) = resources::Registry::builtin().by_kind(version, kind) else {
        return fail(format!(
            "no matches for kind \"{kind}\" in version \"{version}\""
        ));
    };
    if res.namespaced && (cx.namespace_enforced() || dry_run != DryRun::Client) {
        let namespace = cx.namespace()?;
        if cx.namespace_enforced() {
            kube_api::object::set(&mut object, "metadata.namespace", Value::from(namespace));
        }
    }
    if cx.bool("save-config") {
        save_typed_config(&mut object);
    }
    if dry_run == DryRun::Client {
        return results.print(res, &object, "created");
    }
    let namespace = if res.namespaced {
        cx.namespace()?
    } else {
        String::new()
    };
    let path = creation_target(cx, res.path(&namespace, ""), dry_run).finish();
    let created = cx
        .client()?
        .post(&path, &object)
        .await
        .map_err(|e| match failure {
            "" => e,
            words => e.context(words),
        })?;
    results.print(res, &created, "created")
}

/// Puts the configuration itself into the annotation that `apply` compares with.
pub(crate) fn save_config(object: &mut Value) {
    let mut bare = object.clone();
    let annotations = bare
        .get_mut("metadata")
        .and_then(|m| m.get_mut("annotations"));
    if let Some(annotations) = annotations.and_then(Value::as_object_mut) {
        annotations.remove(super::LAST_APPLIED);
    }
    kube_api::object::set_annotation(object, super::LAST_APPLIED, &last_applied(&bare));
}

/// Like [`save_config`], for a generated object, whose fields are in struct order.
pub(crate) fn save_typed_config(object: &mut Value) {
    let pretty = kube_api::struct_order::json_pretty(object);
    let lines = pretty
        .lines()
        .map(str::trim)
        .map(|line| match line.split_once("\": ") {
            Some((key, value)) if !key.ends_with('\\') && !key.is_empty() => {
                format!("{key}\":{value}")
            }
            _ => line.to_owned(),
        });
    kube_api::object::set_annotation(
        object,
        super::LAST_APPLIED,
        &(String::from_iter(lines) + "\n"),
    );
}

/// The text of the annotation: the object on one line, as upstream's encoder ends
/// it, with a line break.
pub(crate) fn last_applied(object: &Value) -> String {
    let mut object = object.clone();
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.entry("annotations").or_insert_with(|| json!({}));
    }
    format!("{}\n", go::json::compact(&object))
}

async fn files(cx: &Cx) -> Outcome {
    if !cx.text("raw").is_empty() {
        return raw(cx, Method::POST).await;
    }
    if cx.args().is_empty() && !cx.flags.has_files() {
        return fail("must specify one of -f and -k");
    }
    if !cx.args().is_empty() {
        return usage_error(
            "create",
            format!("Unexpected args: [{}]", cx.args().join(" ")),
        );
    }
    if cx.bool("edit") {
        return fail("--edit is not supported: edit the file, then create from it");
    }
    let results = ResultPrinter::new(cx)?;
    let dry_run = dry_run(cx)?;
    let (items, mut errors) = manifest::read(cx).await?;
    if items.is_empty() && errors.is_empty() {
        return fail("no objects passed to create");
    }
    for item in items {
        match create_item(cx, &item, dry_run).await {
            Ok(created) => results.print(&item.res, &created, "created")?,
            Err(e) => errors.push(e.with_source("creating", &item.source)),
        }
    }
    Error::collect(errors)
}

async fn create_item(cx: &Cx, item: &Item, dry_run: DryRun) -> Outcome<Value> {
    let mut object = item.object.clone();
    if cx.bool("save-config") {
        save_config(&mut object);
    }
    record(cx, &mut object);
    if dry_run == DryRun::Client {
        return Ok(object);
    }
    let path = creation_target(cx, item.collection(), dry_run).finish();
    cx.client()?.create(&path, object).await
}

/// Sends the file to the path in `--raw`.
pub(crate) async fn raw(cx: &Cx, method: Method) -> Outcome {
    let files = cx.flags.list("filename");
    let [_] = files[..] else {
        return fail("--raw can only use a single local file or stdin");
    };
    let manifests = crate::files::read_manifests(&files, false)?;
    let body: String = manifests.into_iter().map(|m| m.text).collect();
    let headers = [("content-type", "application/json")];
    let answer = cx
        .client()?
        .bytes(method, cx.flags.raw_path()?, &headers, body)
        .await?;
    crate::cx::write_out_bytes(&answer)
}

async fn namespace(cx: &Cx) -> Outcome {
    let mut object = skeleton("v1", "Namespace", single_name(cx)?);
    object["spec"] = json!({});
    object["status"] = json!({});
    create_and_print(cx, object, "").await
}

async fn service_account(cx: &Cx) -> Outcome {
    let object = skeleton("v1", "ServiceAccount", single_name(cx)?);
    create_and_print(cx, object, "failed to create serviceaccount:").await
}

async fn token(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    let Some(duration) = cx.flags.duration("duration") else {
        return fail("--duration must be greater than or equal to 0");
    };
    if duration.subsec_nanos() != 0 {
        return fail("--duration cannot be expressed in units less than seconds");
    }
    let mut spec = json!({"audiences": cx.flags.list("audience")});
    if cx.flags.list("audience").is_empty() {
        spec["audiences"] = Value::Null;
    }
    spec["expirationSeconds"] = if duration.is_zero() {
        Value::Null
    } else {
        Value::from(duration.as_secs())
    };
    let kind = cx.text("bound-object-kind");
    if kind.is_empty() {
        for flag in ["name", "uid"] {
            if !cx.text(&format!("bound-object-{flag}")).is_empty() {
                return fail(format!(
                    "--bound-object-{flag} can only be set if --bound-object-kind is provided"
                ));
            }
        }
    } else {
        if !matches!(kind, "Node" | "Pod" | "Secret") {
            return fail("supported --bound-object-kind values are Node, Pod, Secret");
        }
        if cx.text("bound-object-name").is_empty() {
            return fail("--bound-object-name is required if --bound-object-kind is provided");
        }
        spec["boundObjectRef"] = json!({
            "apiVersion": "v1", "kind": kind,
            "name": cx.text("bound-object-name"), "uid": cx.text("bound-object-uid"),
        });
    }
    let request = json!({
        "apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest",
        "metadata": {}, "spec": spec,
    });
    let namespace = cx.namespace()?;
    let path = resources::SERVICE_ACCOUNTS.path(&namespace, name) + "/token";
    let answer = cx
        .client()?
        .post(&path, &request)
        .await
        .map_err(|e| e.context("failed to create token:"))?;
    let token = kube_api::object::text(&answer, "status.token");
    if token.is_empty() {
        return fail("failed to create token: no token in server response");
    }
    if cx.text("output").is_empty() {
        // A line break is only for people.
        return if std::io::IsTerminal::is_terminal(&std::io::stdout()) {
            write_line(token)
        } else {
            crate::cx::write_out(token)
        };
    }
    let format = crate::print::Format::from_flags(cx, false)?;
    crate::cx::write_out(&format.render(cx, &answer)?)
}
