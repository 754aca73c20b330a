//! Whether members hold the same data, and whether anything listens at all.

use std::net::Ipv4Addr;

use net::{Dialer, ErrorKind};
use wire::etcdserverpb::{HashKvRequest, maintenance_client::MaintenanceClient};

use super::{Etcd, TIMEOUT, etcd::error_message};

impl Etcd {
    /// The member's keyspace hash up to `revision`, and its compaction revision. Hashes are
    /// comparable only if their compaction revisions are equal.
    ///
    /// # Errors
    /// The member does not answer, or has not reached that revision.
    pub(crate) async fn hash_kv(
        &self,
        address: Ipv4Addr,
        revision: i64,
    ) -> Result<(u32, i64), String> {
        let channel = self.channel(address).await?;
        let answer = MaintenanceClient::new(channel)
            .hash_kv(HashKvRequest { revision })
            .await
            .map_err(error_message)?
            .into_inner();
        Ok((answer.hash, answer.compact_revision))
    }
}

/// Whether connections to `port` are refused. Unlike a timeout, this proves that nothing is
/// listening.
pub(crate) async fn refuses_connections(address: Ipv4Addr, port: u16) -> bool {
    let mut dialer = Dialer::tcp(&format!("{address}:{port}"), None);
    dialer.timeout = TIMEOUT;
    matches!(dialer.dial().await, Err(error) if error.kind == ErrorKind::Refused)
}
