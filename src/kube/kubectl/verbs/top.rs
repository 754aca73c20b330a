//! `kubectl top`.
//!
//! Reference: `kubectl/pkg/cmd/top` of Kubernetes 1.37.

use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Outcome, fail};
use crate::flags::{self, usage_error};
use go::pflag::{Flag, Kind};
use kube_api::object::{list, text};

const SORT_BY_FLAG: Flag = Flag::new("sort-by", Kind::Text, "", "Sort the list by cpu or memory.");

const USE_PROTOCOL_BUFFERS_FLAG: Flag =
    Flag::new("use-protocol-buffers", Kind::Bool, "true", flags::NO_EFFECT);

#[rustfmt::skip]
pub static TOP: Command = Command {
    path: "top",
    about: "Display resource (CPU/memory) usage",
    examples: &[
        ("Show the nodes' resource usage (requires a metrics server)", "top node"),
    ],
    children: &[
        &NODE,
        &POD,
    ],
    ..Command::EMPTY
};

#[rustfmt::skip]
pub static NODE: Command = Command {
    path: "top node",
    aliases: &["nodes", "no"],
    about: "Display resource (CPU/memory) usage of nodes",
    usage: "[NAME | -l label]",
    flags: &[&[
        flags::NO_HEADERS, flags::SELECTOR, SORT_BY_FLAG, USE_PROTOCOL_BUFFERS_FLAG,
        Flag::new("show-swap", Kind::Bool, "false", flags::NO_EFFECT),
        Flag::new("show-capacity", Kind::Bool, "false", flags::NO_EFFECT),
    ]],
    examples: &[
        ("Sort the nodes by CPU usage (requires a metrics server)", "top node --sort-by=cpu"),
    ],
    arguments: Arguments::Name("nodes"),
    action: Action::Run(|cx| Box::pin(top(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub static POD: Command = Command {
    path: "top pod",
    aliases: &["pods", "po"],
    about: "Display resource (CPU/memory) usage of pods",
    usage: "[NAME | -l label]",
    flags: &[&[
        flags::ALL_NAMESPACES, flags::FIELD_SELECTOR, flags::NO_HEADERS, flags::SELECTOR,
        SORT_BY_FLAG, USE_PROTOCOL_BUFFERS_FLAG,
        Flag::new("show-swap", Kind::Bool, "false", flags::NO_EFFECT),
        Flag::new("containers", Kind::Bool, "false", "Show each container on a separate line."),
        Flag::new("sum", Kind::Bool, "false", flags::NO_EFFECT),
    ]],
    examples: &[
        ("Sort all Pods by memory usage (requires a metrics server)", "top pod -A --sort-by=memory"),
    ],
    arguments: Arguments::Name("pods"),
    action: Action::Run(|cx| Box::pin(top(cx))),
    ..Command::EMPTY
};

/// Runs `top`: the server here has no metrics, and kubectl says so.
///
/// # Errors
/// Always, unless the server serves metrics, which is not supported either.
async fn top(cx: &Cx) -> Outcome {
    if cx.args().len() > 1 {
        let kind = cx.command.trim_start_matches("top ");
        return usage_error(cx.command, format!("{kind} [NAME | -l label]"));
    }
    if !matches!(cx.text("sort-by"), "" | "cpu" | "memory") {
        return fail("--sort-by accepts only cpu or memory");
    }
    if !cx.args().is_empty() && !cx.text("selector").is_empty() {
        let dashes = if cx.command == "top node" { "--" } else { "" };
        return fail(format!(
            "only one of NAME or {dashes}selector can be provided"
        ));
    }
    let groups = cx.client()?.get("/apis").await?;
    let served = list(&groups, "groups")
        .iter()
        .any(|g| text(g, "name") == "metrics.k8s.io");
    fail(if served {
        "'kubectl top' is not supported by this kubectl, although the server has metrics"
    } else {
        "Metrics API not available"
    })
}
