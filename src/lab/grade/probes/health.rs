//! The `health` probe.

use lab_format::{Cluster, Table};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    probe::{Probe, ProbeContext, Result, SETTLE_TIMEOUT},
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
}

impl Probe for HealthProbe {
    const KEY: &str = "health";

    fn default_name(&self) -> String {
        match self.component {
            Component::Etcd => "etcd is healthy".into(),
            Component::ApiServer => "kube-apiserver is healthy".into(),
        }
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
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
