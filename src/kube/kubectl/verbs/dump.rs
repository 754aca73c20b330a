//! `kubectl cluster-info dump`.
//!
//! Reference: `kubectl/pkg/cmd/clusterinfo` of Kubernetes 1.37.

use crate::command::{Action, Command};
use crate::cx::{Cx, write_line, write_out_bytes};
use crate::error::Outcome;
use crate::print::Format;
use crate::{files, flags};
use go::pflag::{Flag, Kind};
use kube_api::object::{self, list, text};
use kube_api::resources;
use serde_json::Value;
use std::path::Path;

#[rustfmt::skip]
pub(crate) static DUMP: Command = Command {
    path: "cluster-info dump",
    about: "Dump relevant information for debugging and diagnosis",
    usage: "[flags]",
    flags: &[&[
        flags::ALL_NAMESPACES, flags::ALLOW_MISSING_TEMPLATE_KEYS, flags::OUTPUT.default("json"),
        flags::POD_RUNNING_TIMEOUT.default("20s"), flags::SHOW_MANAGED_FIELDS, flags::TEMPLATE,
        Flag::new("namespaces", Kind::List, "", "The namespaces to include, instead of kube-system and the current one."),
        Flag::new("output-directory", Kind::Text, "", "Write files to this directory instead of standard output."),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

async fn run(cx: &Cx) -> Outcome {
    let (format, client) = (Format::from_flags(cx, false)?, cx.client()?);
    let extension = match cx.text("output") {
        known @ ("json" | "yaml") => known,
        _ => "txt",
    };
    let dump = async |path: String, file: &str| -> Outcome<Value> {
        let mut objects = client.get(&path).await?;
        // Upstream asks for protobuf, in which an empty list becomes Go's nil.
        if list(&objects, "items").is_empty()
            && let Some(items) = objects.get_mut("items")
        {
            *items = Value::Null;
        }
        write(
            cx,
            &format!("{file}.{extension}"),
            format.render(cx, &objects)?.as_bytes(),
        )?;
        Ok(objects)
    };
    dump(resources::NODES.path("", ""), "nodes").await?;
    for namespace in namespaces(cx).await? {
        for (kind, file) in [
            (&resources::EVENTS, "events"),
            (
                &resources::REPLICATION_CONTROLLERS,
                "replication-controllers",
            ),
            (&resources::SERVICES, "services"),
            (&resources::DAEMON_SETS, "daemonsets"),
            (&resources::DEPLOYMENTS, "deployments"),
            (&resources::REPLICA_SETS, "replicasets"),
        ] {
            dump(kind.path(&namespace, ""), &format!("{namespace}/{file}")).await?;
        }
        let pods = dump(
            resources::PODS.path(&namespace, ""),
            &format!("{namespace}/pods"),
        )
        .await?;
        for pod in list(&pods, "items") {
            write(
                cx,
                &format!("{}/logs.txt", object::key(pod)),
                &logs(cx, pod).await?,
            )?;
        }
    }
    match cx.text("output-directory") {
        "" | "-" => Ok(()),
        directory => write_line(format!("Cluster info dumped to {directory}")),
    }
}

async fn namespaces(cx: &Cx) -> Outcome<Vec<String>> {
    if cx.bool("all-namespaces") {
        let all = cx
            .client()?
            .get(&resources::NAMESPACES.path("", ""))
            .await?;
        return Ok(list(&all, "items")
            .iter()
            .map(|item| object::name(item).to_owned())
            .collect());
    }
    Ok(match &cx.flags.list("namespaces")[..] {
        [] => vec!["kube-system".into(), cx.namespace()?],
        named => named.iter().map(|name| (*name).to_owned()).collect(),
    })
}

async fn logs(cx: &Cx, pod: &Value) -> Outcome<Vec<u8>> {
    let path = resources::PODS.path(object::namespace(pod), object::name(pod));
    let mut out = Vec::new();
    for container in list(pod, "spec.initContainers")
        .iter()
        .chain(list(pod, "spec.containers"))
    {
        let (name, pod) = (text(container, "name"), object::key(pod));
        let mark = |word| format!("==== {word} logs for container {name} of pod {pod} ====\n");
        out.extend(mark("START").bytes());
        match cx
            .client()?
            .bytes(
                http::Method::GET,
                &format!("{path}/log?container={name}"),
                &[],
                "",
            )
            .await
        {
            Ok(log) => out.extend(log),
            Err(error) => out.extend(format!("Request log error: {error}\n").bytes()),
        }
        out.extend(mark("END").bytes());
    }
    Ok(out)
}

fn write(cx: &Cx, file: &str, content: &[u8]) -> Outcome {
    match cx.text("output-directory") {
        "" | "-" => write_out_bytes(content),
        directory => files::write_atomically(&Path::new(directory).join(file), content),
    }
}
