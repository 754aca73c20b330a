//! Finds a lab's etcd members, and reads from one.

use std::{collections::BTreeMap, time::Duration};

use futures_util::future::join_all;
use net::http::Connection;
use sandbox::{NodeState, Sandbox};
use wire::etcdserverpb::{
    self, MemberListRequest, RangeRequest, RangeResponse, StatusRequest, StatusResponse,
    cluster_client::ClusterClient, kv_client::KvClient, maintenance_client::MaintenanceClient,
};

use super::types::Source;
use crate::{
    live::{Etcd, error_message},
    topology::Topology,
};

/// The time limit for each of a query's two steps: finding the members, and reading from one.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The size limit for responses. A learner may have replaced etcd with anything.
pub(crate) const MAX_RESPONSE_BYTES: usize = 64 << 20;

/// Gives up on `work` after [`TIMEOUT`].
pub(crate) async fn within<T>(work: impl Future<Output = Result<T, String>>) -> Result<T, String> {
    let result = tokio::time::timeout(TIMEOUT, work).await;
    result.unwrap_or_else(|_| Err(format!("no answer within {} s", TIMEOUT.as_secs())))
}

/// What is looked at.
pub(crate) struct Lab<'a> {
    pub sandbox: &'a Sandbox,
    pub topology: &'a Topology,
    pub etcd: Etcd,
}

/// What a member says about itself and its cluster.
pub(crate) struct Report {
    pub status: StatusResponse,
    /// Empty for a learner, which doesn't tell.
    pub listed: Vec<etcdserverpb::Member>,
}

/// A member that answers.
#[derive(Clone)]
pub(crate) struct Reader {
    pub source: Source,
    pub connection: Connection,
}

/// For each machine, its member's answer or why there is none.
pub(crate) type Answers<'a> = BTreeMap<&'a str, Result<(Report, Reader), String>>;

impl<'a> Lab<'a> {
    /// Whether the machine is switched on.
    pub(crate) fn is_up(&self, node: &str) -> bool {
        (self.sandbox.node_state(node)).is_ok_and(|state| state == NodeState::Up)
    }

    /// Asks all machines at once, because a learner may start a member on any.
    pub(crate) async fn ask_all(&self) -> Answers<'a> {
        let names = || self.topology.addresses.keys().map(String::as_str);
        let answers = join_all(names().map(|node| within(self.ask(node)))).await;
        names().zip(answers).collect()
    }

    async fn ask(&self, node: &str) -> Result<(Report, Reader), String> {
        let address = self.topology.addresses.get(node);
        let address = address.ok_or_else(|| format!("there is no node `{node}`"))?;
        if !self.is_up(node) {
            return Err(format!("{node} is switched off"));
        }
        let connection = self.etcd.channel(*address).await?;
        let mut maintenance = MaintenanceClient::new(connection.clone());
        let status = maintenance.status(StatusRequest {}).await;
        let status = status.map_err(error_message)?.into_inner();
        let mut cluster = ClusterClient::new(connection.clone());
        let listed = cluster.member_list(MemberListRequest::default()).await;
        let listed = listed.map(|list| list.into_inner().members);
        let header = status.header.unwrap_or_default();
        let source = Source {
            node: node.to_owned(),
            cluster_id: format!("{:x}", header.cluster_id),
            revision: header.revision,
        };
        let listed = listed.unwrap_or_default();
        Ok((Report { status, listed }, Reader { source, connection }))
    }

    /// The member on `node`, or else the one that [`Self::choose`] prefers.
    pub(crate) async fn member(&self, node: Option<&str>) -> Result<Reader, String> {
        match node {
            Some(node) => Ok(within(self.ask(node)).await?.1),
            None => self.choose(&self.ask_all().await),
        }
    }

    /// The member whose data kubectl most likely shows. The choice doesn't depend on revisions, so
    /// it is the same from one query to the next.
    pub(crate) fn choose(&self, answers: &Answers<'_>) -> Result<Reader, String> {
        let answering = answers.values().flatten();
        let best = answering.min_by_key(|(Report { status, .. }, reader)| {
            let is_control_plane = self.topology.control_planes.contains(&reader.source.node);
            let is_original = self.topology.members.contains(&reader.source.node);
            let is_usable = status.leader != 0 && !status.is_learner;
            (!is_usable, !is_original, !is_control_plane)
        });
        best.map(|(_, reader)| reader.clone()).ok_or_else(|| {
            let first = self.topology.members.first();
            match first.and_then(|node| answers.get(node.as_str())?.as_ref().err()) {
                Some(reason) => format!("no etcd member answers: {reason}"),
                None => "no etcd member answers".into(),
            }
        })
    }
}

impl Reader {
    /// Reads this member's own data, which needs no quorum.
    pub(crate) async fn range(&self, mut request: RangeRequest) -> Result<RangeResponse, String> {
        request.serializable = true;
        let client = KvClient::new(self.connection.clone());
        let mut client = client.max_decoding_message_size(MAX_RESPONSE_BYTES);
        let response = client.range(request).await;
        Ok(response.map_err(error_message)?.into_inner())
    }

    /// The revision to read at: `wanted`, or else the current one.
    pub(crate) fn revision(&self, wanted: Option<i64>) -> Result<i64, String> {
        match wanted {
            Some(..1) => Err("revisions start at 1".into()),
            wanted => Ok(wanted.unwrap_or(self.source.revision)),
        }
    }
}
