//! `kubectl api-resources`, `api-versions`, `cluster-info` and `options`.
//!
//! Reference: the packages of these names in `kubectl/pkg/cmd` of Kubernetes
//! 1.37.

use crate::command::{Action, Command};
use crate::cx::{Cx, write_line, write_out};
use crate::discovery;
use crate::error::{Outcome, fail};
use crate::flags;
use crate::mapping::SharedResource;
use crate::print::{Format, tabwriter::LIST};
use go::pflag::{Flag, Kind};
use kube_api::object::{list, text};
use kube_api::request::Target;
use kube_api::resources;
use owo_colors::Style;
use serde_json::{Value, json};
use std::io::IsTerminal as _;

#[rustfmt::skip]
pub(crate) static API_RESOURCES: Command = Command {
    path: "api-resources",
    about: "Print the supported API resources on the server",
    usage: "[flags]",
    flags: &[&[
        flags::NO_HEADERS, flags::SHOW_MANAGED_FIELDS,
        Flag::new("api-group", Kind::Text, "", "Only show resources in this API group. Use '' for the core group."),
        Flag::new("cached", Kind::Bool, "false", flags::NO_EFFECT),
        Flag::new("categories", Kind::List, "", "Only show resources in this category, e.g. all."),
        Flag::new("namespaced", Kind::Bool, "true", "Only show namespaced resources or, if false, cluster-scoped ones."),
        Flag::new("output", Kind::Text, "", "Output format: name, wide, json, yaml or kyaml.").short('o'),
        Flag::new("sort-by", Kind::Text, "", "Sort the list by name or kind."),
        Flag::new("verbs", Kind::List, "", "Only show resources that support all of these comma-separated verbs."),
    ]],
    action: Action::Run(|cx| Box::pin(api_resources(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static API_VERSIONS: Command = Command {
    path: "api-versions",
    about: "Print the supported API versions on the server, in the form of \"group/version\"",
    action: Action::Run(|cx| Box::pin(api_versions(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static CLUSTER_INFO: Command = Command {
    path: "cluster-info",
    about: "Display cluster information",
    usage: "[flags]",
    children: &[
        &super::dump::DUMP,
    ],
    action: Action::Run(|cx| Box::pin(cluster_info(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static OPTIONS: Command = Command {
    path: "options",
    about: "Print the list of flags inherited by all commands",
    action: Action::Local(|_| options()),
    ..Command::EMPTY
};

/// Runs `api-resources`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn api_resources(cx: &Cx) -> Outcome {
    refuse_arguments(cx)?;
    let output = cx.text("output");
    if !matches!(output, "" | "wide" | "name" | "json" | "yaml" | "kyaml") {
        return fail(format!(
            "unable to match a printer suitable for the output format {output:?}, allowed formats are: json,kyaml,name,wide,yaml"
        ));
    }
    if !matches!(cx.text("sort-by"), "" | "name" | "kind") {
        return fail("--sort-by accepts only name or kind");
    }
    discovery::fetch_groups(cx, 1).await?;
    let mut all = discovery::discover(cx).await?.preferred();
    let wants_group = cx.flags.is_given("api-group");
    all.retain(|r| {
        (!wants_group || r.group == cx.text("api-group"))
            && (!cx.flags.is_given("namespaced") || r.namespaced == cx.bool("namespaced"))
            && cx.flags.list("verbs").iter().all(|verb| r.supports(verb))
            && cx.flags.list("categories").iter().all(|c| r.in_category(c))
            && !r.verbs.is_empty()
    });
    // Core resources first, then by group and name.
    match cx.text("sort-by") {
        "name" => all.sort_by(|a, b| a.plural.cmp(&b.plural)),
        "kind" => all.sort_by(|a, b| a.kind.cmp(&b.kind)),
        _ => all.sort_by(|a, b| (&a.group, &a.plural).cmp(&(&b.group, &b.plural))),
    }
    write_out(&match output {
        "" | "wide" | "name" => resource_table(cx, &all),
        _ => Format::from_flags(cx, false)?.render(cx, &resource_list(&all))?,
    })
}

fn resource_list(all: &[SharedResource]) -> Value {
    let entries = all.iter().map(|r| {
        let mut entry = json!({
            "name": r.plural, "singularName": r.kind.to_lowercase(), "namespaced": r.namespaced,
            "group": r.group, "version": r.version, "kind": r.kind, "verbs": r.verbs,
            "shortNames": r.short_names, "categories": r.categories,
        });
        if let Some(fields) = entry.as_object_mut() {
            fields.retain(|_, value| *value != "" && *value != json!([]));
        }
        entry
    });
    let entries = (!all.is_empty()).then(|| Value::from_iter(entries));
    json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": "", "resources": entries})
}

fn resource_table(cx: &Cx, all: &[SharedResource]) -> String {
    let output = cx.text("output");
    let mut rows = String::new();
    if output != "name" && !cx.bool("no-headers") {
        rows.push_str("NAME\tSHORTNAMES\tAPIVERSION\tNAMESPACED\tKIND");
        rows.push_str(if output == "wide" {
            "\tVERBS\tCATEGORIES\n"
        } else {
            "\n"
        });
    }
    for r in all {
        if output == "name" {
            rows.push_str(&r.qualified());
            rows.push('\n');
            continue;
        }
        rows.push_str(&format!(
            "{}\t{}\t{}\t{}\t{}",
            r.plural,
            r.short_names.join(","),
            r.api_version(),
            r.namespaced,
            r.kind
        ));
        if output == "wide" {
            rows.push_str(&format!(
                "\t{}\t{}",
                r.verbs.join(","),
                r.categories.join(",")
            ));
        }
        rows.push('\n');
    }
    LIST.format(&rows)
}

/// Runs `api-versions`.
///
/// # Errors
/// A request fails.
async fn api_versions(cx: &Cx) -> Outcome {
    refuse_arguments(cx)?;
    let prefix = "couldn't get available api versions from server:";
    let known = discovery::fetch_groups(cx, 1).await;
    known.map_err(|e| e.context(prefix))?;
    let served = discovery::discover(cx).await?;
    let mut versions = Vec::from_iter(served.iter().map(|kind| kind.api_version()));
    versions.sort();
    versions.dedup();
    write_out(&(versions.join("\n") + "\n"))
}

fn refuse_arguments(cx: &Cx) -> Outcome {
    match cx.args() {
        [] => Ok(()),
        args => flags::usage_error(
            cx.command,
            format!("unexpected arguments: [{}]", args.join(" ")),
        ),
    }
}

const MORE_HELP: &str =
    "\nTo further debug and diagnose cluster problems, use 'kubectl cluster-info dump'.";

/// Runs `cluster-info`.
///
/// # Errors
/// A request fails.
async fn cluster_info(cx: &Cx) -> Outcome {
    let path = Target::new(resources::SERVICES.path("kube-system", ""))
        .with("labelSelector", "kubernetes.io/cluster-service=true")
        .finish();
    if let Err(e) = discovery::ensure_cached(cx, 5).await {
        write_line(MORE_HELP)?;
        return Err(e);
    }
    let client = cx.client()?;
    let services = client.get(&path).await;
    if services.is_err() {
        write_line(MORE_HELP)?;
    }
    let services = services?;
    // No colours unless standard output is a terminal, as in upstream kubectl.
    let colour = std::io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none();
    let paint = |style: Style, text: &str| {
        if colour {
            style.style(text).to_string()
        } else {
            text.to_owned()
        }
    };
    let (green, yellow) = (Style::new().green(), Style::new().yellow());
    let line = |name: &str, url: &str| {
        format!(
            "{} is running at {}",
            paint(green, name),
            paint(yellow, url)
        )
    };
    let url = client.url();
    write_line(line("Kubernetes control plane", &url))?;
    for service in list(&services, "items") {
        let name = kube_api::object::name(service);
        let shown = match kube_api::object::label(service, "kubernetes.io/name") {
            "" => name,
            label => label,
        };
        let port = match list(service, "spec.ports").first().map(|p| text(p, "name")) {
            None | Some("") => String::new(),
            Some(port) => format!(":{port}"),
        };
        write_line(line(
            shown,
            &format!(
                "{url}/api/v1/namespaces/{}/services/{name}{port}/proxy",
                kube_api::object::namespace(service)
            ),
        ))?;
    }
    write_line(MORE_HELP)
}

/// Runs `options`.
///
/// # Errors
/// Standard output cannot be written.
fn options() -> Outcome {
    write_out(&format!(
        "The following options can be passed to any command:\n\n{}",
        crate::command::help::global_options()
    ))
}
