//! The implementations of kubectl's commands.

mod apply;
mod attach;
mod auth;
mod autoscale;
mod certificate;
mod cluster;
mod completion;
mod config;
mod cp;
mod create;
mod debug;
mod delete;
mod describe;
mod diff;
mod drain;
mod dump;
mod edit;
mod events;
mod exec;
mod explain;
mod get;
pub(crate) mod kuberc;
mod kustomize;
mod label;
mod logs;
mod node;
mod patch;
pub(crate) mod plugin;
mod pods;
mod port_forward;
mod proxy;
mod reconcile;
mod remote;
mod replace;
mod rollout;
mod run;
mod scale;
mod set;
mod taint;
mod top;
mod until;
mod version;
mod wait;
mod watch;

use crate::command::Command;
use crate::error::{Outcome, fail};
use serde_json::Value;

pub(crate) use diff::as_diff_failure;

pub(crate) use kube_api::apply::LAST_APPLIED;

/// kubectl itself. Its commands are in the order in which upstream's lists and suggests them.
#[rustfmt::skip]
pub(crate) static KUBECTL: Command = Command {
    children: &[
        &create::CREATE,
        &run::EXPOSE,
        &run::RUN,
        &set::SET,
        &explain::EXPLAIN,
        &get::GET,
        &edit::EDIT,
        &delete::DELETE,
        &rollout::ROLLOUT,
        &scale::SCALE,
        &autoscale::AUTOSCALE,
        &certificate::CERTIFICATE,
        &cluster::CLUSTER_INFO,
        &top::TOP,
        &node::CORDON,
        &node::UNCORDON,
        &node::DRAIN,
        &taint::TAINT,
        &describe::DESCRIBE,
        &logs::LOGS,
        &attach::ATTACH,
        &exec::EXEC,
        &port_forward::PORT_FORWARD,
        &proxy::PROXY,
        &cp::CP,
        &auth::AUTH,
        &debug::DEBUG,
        &events::EVENTS,
        &diff::DIFF,
        &apply::APPLY,
        &patch::PATCH,
        &replace::REPLACE,
        &wait::WAIT,
        &kustomize::KUSTOMIZE,
        &label::LABEL,
        &label::ANNOTATE,
        &completion::COMPLETION,
        &Command::unsupported("alpha", "there are no alpha commands"),
        &cluster::API_RESOURCES,
        &cluster::API_VERSIONS,
        &config::CONFIG,
        &kuberc::KUBERC,
        &plugin::PLUGIN,
        &version::VERSION,
        &cluster::OPTIONS,
    ],
    ..Command::EMPTY
};

/// `80` as a number, `25%` or `http` as text.
pub(crate) fn int_or_text(text: &str) -> Value {
    text.parse::<i32>()
        .map_or_else(|_| Value::from(text), Value::from)
}

/// Checks the name of an environment variable. kubectl is stricter than the server.
fn check_variable(name: &str) -> Outcome {
    let first = |c: char| c.is_ascii_alphabetic() || matches!(c, '-' | '.' | '_');
    if !name.starts_with(first) || !name.chars().all(|c| first(c) || c.is_ascii_digit()) {
        return fail(format!(
            "{} is not a valid key name: a valid environment variable name must consist of alphabetic characters, digits, '_', '-', or '.', and must not start with a digit (e.g. 'my.env-name',  or 'MY_ENV.NAME',  or 'MyEnvName1', regex used for validation is '[-._a-zA-Z][-._a-zA-Z0-9]*')",
            go::quote(name)
        ));
    }
    Ok(())
}
