//! The `health` probe.

use kube_client::Config;
use lab_format::{Cluster, Table};
use net::{Dialer, tls};
use schemars::JsonSchema;
use serde::Deserialize;

use super::{flags, process};
use crate::{
    probe::{Probe, ProbeContext, Result, SETTLE_TIMEOUT},
    probes::local,
    verdict::Outcome,
};

/// Checks that a component on the node is healthy.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct HealthProbe {
    /// The component.
    #[serde(rename = "health")]
    component: Component,
    /// etcd's database must be smaller than this.
    #[serde(default)]
    #[schemars(range(min = 1, max = 8192))]
    size_below_mib: u32,
    /// etcd must reject clients without a certificate, with a TLS alert or an authentication error.
    #[serde(default)]
    refuses_anonymous: bool,
    /// Settings that the running kubelet must have, such as `authorization.mode=Webhook`.
    #[serde(default)]
    settings: Vec<String>,
    /// Another node, whose running kubelet must have the same settings.
    #[serde(default)]
    same_settings_as: String,
}

/// A server whose health can be checked.
#[derive(Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Component {
    /// The member responds, has a leader and has no alarm.
    Etcd,
    /// The node's API server is ready. On other nodes than control planes, the cluster's is checked.
    #[serde(rename = "kube-apiserver")]
    ApiServer,
    /// The node's controller manager is healthy.
    #[serde(rename = "kube-controller-manager")]
    ControllerManager,
    /// The node's scheduler is ready.
    #[serde(rename = "kube-scheduler")]
    Scheduler,
    /// The node's kubelet answers the API server.
    Kubelet,
}

impl Component {
    fn name(&self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::ApiServer => "kube-apiserver",
            Self::ControllerManager => "kube-controller-manager",
            Self::Scheduler => "kube-scheduler",
            Self::Kubelet => "kubelet",
        }
    }
}

impl Probe for HealthProbe {
    const KEY: &str = "health";

    fn default_name(&self) -> String {
        format!("{} is healthy", self.component.name())
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        flags::require_values(table, "settings", &self.settings);
        if !self.same_settings_as.is_empty() {
            cluster.require_node(table, "same_settings_as", &self.same_settings_as);
        }
        if self.component != Component::Kubelet
            && !(self.settings.is_empty() && self.same_settings_as.is_empty())
        {
            let message = "`settings` and `same_settings_as` apply only to the kubelet";
            table.error(
                "",
                "lab::health",
                message,
                "expected `health = \"kubelet\"`",
            );
        }
        if self.component != Component::Etcd && (self.size_below_mib > 0 || self.refuses_anonymous)
        {
            let message = "`size_below_mib` and `refuses_anonymous` apply only to etcd";
            table.error("", "lab::health", message, "expected `health = \"etcd\"`");
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let look = async || match self.component {
            Component::Etcd => etcd(context, self).await,
            Component::ApiServer => api(context).await,
            Component::ControllerManager => controller(context, self, 10257, "/healthz"),
            Component::Scheduler => controller(context, self, 10259, "/readyz"),
            Component::Kubelet => kubelet(context, self).await,
        };
        context.retry_budget.retry(SETTLE_TIMEOUT, look).await
    }
}

/// Checks the node's API server or, if it has none, the cluster's.
async fn api(context: &ProbeContext<'_>) -> Result {
    let own = Cluster::is_control_plane(context.node.name).then_some(context.address);
    let api = own.map_or_else(|| context.api.clone(), |own| context.api.with_address(own));
    let location = format!("https://{}:6443/readyz", api.address());
    match api.ready().await {
        Ok(()) => Ok(Outcome::passed("it is ready")),
        Err(reason) => Err(Outcome::failed(
            location,
            reason,
            "an API server that is ready",
        )),
    }
}

/// Checks a component that listens only on the node's loopback address.
fn controller(context: &ProbeContext<'_>, probe: &HealthProbe, port: u16, path: &str) -> Result {
    let name = probe.component.name();
    let location = format!("{name} on {}", context.node.name);
    let failed = |found| Outcome::failed(&location, found, "it to be healthy");
    if process::newest(&process::all(context, &location)?, name).is_none() {
        return Err(failed("it is not running".to_owned()));
    }
    let dialer = Dialer::tcp(
        &format!("127.0.0.1:{port}"),
        Some(tls::client(tls::Trust::Any, None)),
    );
    local::request(&context.node, Config::new(dialer, "kubedrill"), path, None)?.map_err(failed)?;
    Ok(Outcome::passed("it answers"))
}

async fn kubelet_settings(context: &ProbeContext<'_>, node: &str) -> Result<flags::Settings> {
    let failed = |found| Outcome::failed(format!("the kubelet of {node}"), found, "an answer");
    let text = context
        .api
        .text(&format!("/api/v1/nodes/{node}/proxy/configz"))
        .await
        .map_err(failed)?;
    let document = serde_json::from_str::<serde_json::Value>(&text);
    let document = document.map_err(|error| failed(error.to_string()))?;
    Ok(flags::flatten("", &document["kubeletconfig"]))
}

async fn kubelet(context: &ProbeContext<'_>, probe: &HealthProbe) -> Result {
    const UNSET: &str = "not set";
    let own = kubelet_settings(context, context.node.name).await?;
    let mut wanted = flags::Settings::new();
    if !probe.same_settings_as.is_empty() {
        wanted.extend(own.keys().map(|name| (name.clone(), UNSET.into())));
        wanted.extend(kubelet_settings(context, &probe.same_settings_as).await?);
    }
    let listed = probe.settings.iter().filter_map(|one| one.split_once('='));
    wanted.extend(listed.map(|(name, value)| (name.into(), value.into())));
    for (name, value) in wanted {
        let found = own.get(&name).map_or(UNSET, String::as_str);
        if found != value {
            let location = format!("the kubelet of {}", context.node.name);
            return Err(Outcome::failed(
                location,
                format!("{name} is {found}"),
                value,
            ));
        }
    }
    Ok(Outcome::passed("it answers"))
}

async fn etcd(context: &ProbeContext<'_>, probe: &HealthProbe) -> Result {
    let location = format!("https://{}:2379", context.address);
    let expected = "a healthy etcd";
    let silent = |reason: String| Outcome::failed(&location, reason, expected);
    let status = context.etcd.status(context.address).await.map_err(silent)?;
    if status.leader == 0 {
        return Err(Outcome::failed(
            location,
            "a member without a leader",
            expected,
        ));
    }
    // A read through a quorum, as `endpoint health` makes it.
    context
        .etcd
        .get(context.address, "health")
        .await
        .map_err(silent)?;
    if !status.errors.is_empty() {
        let found = format!("it reports {}", status.errors.join(", "));
        return Err(Outcome::failed(location, found, "no alarm"));
    }
    let limit = u64::from(probe.size_below_mib) << 20;
    let size = u64::try_from(status.db_size).unwrap_or(0);
    if limit > 0 && size >= limit {
        let in_use = status.db_size_in_use / 1_048_576;
        let found = format!(
            "a database of {} MiB, {in_use} MiB of which are in use",
            size / 1_048_576
        );
        let expected = format!("less than {} MiB", probe.size_below_mib);
        return Err(Outcome::failed(location, found, expected));
    }
    let unknown = |reason| {
        let reason =
            format!("a client without a certificate was neither served nor refused: {reason}");
        Outcome::error(&location, reason)
    };
    let lets_anyone_read = async || context.etcd.allows_anonymous_reads(context.address).await;
    if probe.refuses_anonymous && lets_anyone_read().await.map_err(unknown)? {
        let found = "anyone can read without a certificate";
        let expected = "clients without a certificate to be rejected";
        return Err(Outcome::failed(location, found, expected));
    }
    Ok(Outcome::passed(format!(
        "it answers, database {} KiB, no alarm",
        size / 1024
    )))
}
