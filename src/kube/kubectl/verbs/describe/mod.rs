//! `kubectl describe`.
//!
//! Reference: `kubectl/pkg/describe/describe.go` of Kubernetes 1.37. Maps that upstream kubectl
//! prints in random order come sorted here.

mod batch;
mod claim;
mod config;
mod container;
mod events;
mod generic;
mod network;
mod node;
mod page;
mod pod;
mod policy;
mod quota;
mod rbac;
mod scaling;
mod service;
mod storage;
mod volume;
mod workload;

use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_out};
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::source::{self, Item, Selection};
use go::pflag::{Flag, Kind};
use kube_api::object::{controller_of, list, text};
use kube_api::request::Target;
use serde_json::Value;

pub(crate) use events::interval;
pub(crate) use page::{Page, since};
pub(crate) use pod::template as pod_template;

#[rustfmt::skip]
pub(crate) static DESCRIBE: Command = Command {
    path: "describe",
    about: "Show details of a specific resource or group of resources",
    usage: "(-f FILENAME | TYPE [NAME_PREFIX | -l label] | TYPE/NAME)",
    flags: &[flags::FILES, &[
        flags::ALL_NAMESPACES, flags::CHUNK_SIZE, flags::SELECTOR,
        Flag::new("show-events", Kind::Bool, "true", "Show the object's recent events. On by default for a single object."),
    ]],
    arguments: Arguments::Objects(&[]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// Runs `kubectl describe`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn run(cx: &Cx) -> Outcome {
    let (items, mut errors) = selected(cx).await?;
    // Several objects come without their events, unless these are asked for.
    let events = if cx.flags.is_given("show-events") {
        cx.bool("show-events")
    } else {
        errors.is_empty() && items.len() <= 1
    };
    if let ([kind, prefix], [missing]) = (cx.args(), &errors[..])
        && missing.is_not_found()
    {
        let found = by_prefix(cx, kind, prefix).await?;
        if found.is_empty() {
            return Error::collect(errors);
        }
        for item in found {
            write_out(&format!("{}\n", describe(cx, &item, events).await?))?;
        }
        return Ok(());
    }
    if items.is_empty() && errors.is_empty() {
        if cx.bool("all-namespaces") {
            eprintln!("No resources found");
        } else {
            eprintln!("No resources found in {} namespace.", cx.namespace()?);
        }
    }
    let mut between = "";
    for item in &items {
        match describe(cx, item, events).await {
            Ok(page) => {
                write_out(&format!("{between}{page}"))?;
                between = "\n\n";
            }
            Err(e)
                if errors
                    .iter()
                    .any(|known| known.to_string() == e.to_string()) => {}
            Err(e) => errors.push(e),
        }
    }
    Error::collect(errors)
}

/// The objects that the command line names, and what went wrong with others.
async fn selected(cx: &Cx) -> Outcome<(Vec<Item>, Vec<Error>)> {
    let from_files = cx.flags.has_files();
    let named = if from_files {
        if !cx.args().is_empty() {
            return fail(
                "when paths, URLs, or stdin is provided as input, you may not specify resource arguments as well",
            );
        }
        source::from_files(cx).await?
    } else {
        if cx.args().is_empty() {
            return fail(
                "You must specify the type of resource to describe. Use \"kubectl api-resources\" for a complete list of supported resources.",
            );
        }
        match source::from_args(cx, cx.args()).await? {
            Selection::Named(_) if !cx.text("selector").is_empty() => {
                return fail("name cannot be provided when a selector is specified");
            }

            Selection::Named(named) => named,
            Selection::Kinds(kinds) => {
                let (mut items, mut errors) = (Vec::new(), Vec::new());
                for res in kinds {
                    match source::list(cx, &res, cx.bool("all-namespaces")).await {
                        Ok(found) => items.extend(found),
                        Err(e) => errors.push(e),
                    }
                }
                return Ok((items, errors));
            }
        }
    };
    let (mut items, mut errors) = (Vec::new(), Vec::new());
    for mut item in named {
        match item.get(cx).await {
            Ok(object) => {
                item.object = object;
                items.push(item);
            }
            Err(e) => errors.push(e),
        }
    }
    Ok((items, errors))
}

/// The objects whose names start with `prefix`.
async fn by_prefix(cx: &Cx, kind: &str, prefix: &str) -> Outcome<Vec<Item>> {
    let Selection::Kinds(kinds) = source::from_args(cx, &[kind.to_owned()]).await? else {
        return Ok(Vec::new());
    };
    let [res] = &kinds[..] else {
        return fail("you may only specify a single resource type");
    };
    let mut all = source::list(cx, res, false).await?;
    all.retain(|item| item.name.starts_with(prefix));
    Ok(all)
}

async fn describe(cx: &Cx, item: &Item, events: bool) -> Outcome<String> {
    let mut page = Page::default();
    let (group, kind) = (item.res.group.as_str(), item.res.kind.as_str());
    describe_body(cx, &mut page, item).await?;
    if events && events::are_shown_for(group, kind) {
        let found = match events::for_object(cx, item).await {
            Err(e) if kind == "ConfigMap" => return Err(e),
            // As in upstream kubectl, which looks at this error for ConfigMaps only.
            found => found.unwrap_or_default(),
        };
        events::table(&mut page, found);
    }
    Ok(page.finish())
}

/// Everything but the events.
async fn describe_body(cx: &Cx, page: &mut Page, item: &Item) -> Outcome {
    let object = &item.object;
    match (item.res.group.as_str(), item.res.kind.as_str()) {
        ("", "ConfigMap") => config::config_map(page, object),
        ("", "Endpoints") => service::endpoints(page, object),
        ("", "LimitRange") => quota::limit_range(page, object),
        ("", "Namespace") => quota::namespace(cx, page, object).await?,
        ("", "Node") => node::node(cx, page, object).await?,
        ("", "PersistentVolume") => storage::volume(page, object),
        ("", "PersistentVolumeClaim") => storage::claim(cx, page, object).await?,
        ("", "Pod") => pod::pod(page, object),
        ("", "ReplicationController") => {
            workload::replication_controller(cx, page, object).await?;
        }
        ("", "ResourceQuota") => quota::quota(page, object),
        ("", "Secret") => config::secret(page, object),
        ("", "Service") => service::service(cx, page, object).await,
        ("", "ServiceAccount") => config::service_account(page, object),
        ("apps", "DaemonSet") => workload::daemon_set(cx, page, object).await?,
        ("apps", "Deployment") => workload::deployment(cx, page, object).await?,
        ("apps", "ReplicaSet") => workload::replica_set(cx, page, object).await?,
        ("apps", "StatefulSet") => workload::stateful_set(cx, page, object).await?,
        ("autoscaling", "HorizontalPodAutoscaler") => scaling::autoscaler(cx, page, item).await?,
        ("batch", "CronJob") => batch::cron_job(page, object),
        ("batch", "Job") => batch::job(page, object),
        ("certificates.k8s.io", "CertificateSigningRequest") => {
            config::signing_request(page, object)?
        }
        ("discovery.k8s.io", "EndpointSlice") => service::slice(page, object),
        ("networking.k8s.io", "Ingress") => network::ingress(cx, page, object).await,
        ("networking.k8s.io", "IngressClass") => network::ingress_class(page, object),
        ("networking.k8s.io", "IPAddress") => network::address(page, object),
        ("networking.k8s.io", "NetworkPolicy") => policy::network(page, object),
        ("networking.k8s.io", "ServiceCIDR") => network::service_range(page, object),
        ("policy", "PodDisruptionBudget") => policy::disruption(page, object),
        ("rbac.authorization.k8s.io", "Role" | "ClusterRole") => rbac::role(page, object),
        ("rbac.authorization.k8s.io", "RoleBinding" | "ClusterRoleBinding") => {
            rbac::binding(page, object);
        }
        ("scheduling.k8s.io", "PriorityClass") => quota::priority(page, object),
        ("storage.k8s.io", "CSINode") => storage::csi_node(page, object),
        ("storage.k8s.io", "StorageClass") => storage::class(page, object),
        ("storage.k8s.io", "VolumeAttributesClass") => storage::attributes_class(page, object),
        _ => generic::unstructured(page, object),
    }
    Ok(())
}

/// Lists the objects that match the selectors. Empty selectors match everything.
async fn list_matching(cx: &Cx, path: &str, fields: &str, labels: &str) -> Outcome<Vec<Value>> {
    let mut objects = Vec::new();
    let mut more = String::new();
    loop {
        let target = Target::new(path)
            .with_non_empty("fieldSelector", fields)
            .with_non_empty("labelSelector", labels)
            .with("limit", cx.text("chunk-size"))
            .with_non_empty("continue", &more);
        let answer = cx.client()?.get(&target.finish()).await?;
        objects.extend_from_slice(list(&answer, "items"));
        text(&answer, "metadata.continue").clone_into(&mut more);
        if more.is_empty() {
            return Ok(objects);
        }
    }
}

/// Those of [`list_matching`] that the object controls.
async fn list_controlled(cx: &Cx, owner: &Value, path: &str, labels: &str) -> Outcome<Vec<Value>> {
    let mut objects = list_matching(cx, path, "", labels).await?;
    let uid = kube_api::object::uid(owner);
    objects.retain(|object| controller_of(object).is_some_and(|o| text(o, "uid") == uid));
    Ok(objects)
}
