//! The grader's requests to a running etcd.

use std::net::Ipv4Addr;

use net::http::{Connection, Keepalive};
use net::tls::ClientConfig;
use wire::request::prefix_end;
use wire::{
    etcdserverpb::{
        Member, MemberListRequest, MoveLeaderRequest, RangeRequest, RangeResponse, StatusRequest,
        StatusResponse, cluster_client::ClusterClient, kv_client::KvClient,
        maintenance_client::MaintenanceClient,
    },
    mvccpb::KeyValue,
};

use super::{TIMEOUT, tls};
use crate::request::Certificates;

/// A member's identity and its view of the cluster.
#[derive(Debug, Clone)]
pub(crate) struct Identity {
    pub cluster_id: u64,
    pub member_id: u64,
    /// The member that leads, as this one sees it; 0 if none does.
    pub leader: u64,
    pub raft_term: u64,
    pub revision: i64,
    pub members: Vec<Member>,
}

impl Identity {
    /// Whether this member is in the same cluster as `other`, and ahead of it.
    pub(crate) fn is_ahead_of(&self, other: &Self) -> bool {
        self.cluster_id == other.cluster_id
            && (self.raft_term, self.revision) > (other.raft_term, other.revision)
    }
}

/// The size limit for responses. A learner may have replaced etcd with anything.
const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// A client of the lab's etcd.
pub(crate) struct Etcd {
    config: ClientConfig,
    /// Trusts the same authority and shows no certificate.
    anonymous: ClientConfig,
}

impl Etcd {
    /// # Errors
    /// The grader's certificates are missing.
    pub(crate) fn new(certificates: &Certificates) -> Result<Self, String> {
        Ok(Self {
            config: tls::config(certificates, "etcd")?,
            anonymous: tls::anonymous(certificates, "etcd")?,
        })
    }

    pub(crate) async fn channel(&self, address: Ipv4Addr) -> Result<Connection, String> {
        Self::connect(&self.config, address).await
    }

    async fn connect(config: &ClientConfig, address: Ipv4Addr) -> Result<Connection, String> {
        let dialer = tls::dialer(config, address, 2379);
        match Connection::open(&dialer, Keepalive::default()).await {
            Ok(connection) => Ok(connection.with_timeout(TIMEOUT)),
            Err(error) => Err(tls::explain(&dialer, &error)),
        }
    }

    /// Asks the member at `address` who it is. The member list is its own view, not a
    /// linearizable one, so that a member without a quorum answers too.
    ///
    /// # Errors
    /// The member does not answer.
    pub(crate) async fn identity(&self, address: Ipv4Addr) -> Result<Identity, String> {
        let channel = self.channel(address).await?;
        let status = MaintenanceClient::new(channel.clone())
            .status(StatusRequest {})
            .await
            .map_err(error_message)?
            .into_inner();
        let members = ClusterClient::new(channel)
            .member_list(MemberListRequest {
                linearizable: false,
            })
            .await
            .map_err(error_message)?
            .into_inner()
            .members;
        let header = status.header.unwrap_or_default();
        Ok(Identity {
            cluster_id: header.cluster_id,
            member_id: header.member_id,
            leader: status.leader,
            raft_term: status.raft_term,
            revision: header.revision,
            members,
        })
    }

    /// The status of the member at `address`.
    ///
    /// # Errors
    /// The member does not answer.
    pub(crate) async fn status(&self, address: Ipv4Addr) -> Result<StatusResponse, String> {
        let mut client = MaintenanceClient::new(self.channel(address).await?);
        let answer = client.status(StatusRequest {}).await;
        let answer = answer.map_err(error_message)?;
        Ok(answer.into_inner())
    }

    /// Asks the leader at `address` to hand over to the member `target_id`.
    ///
    /// # Errors
    /// It does not answer, or is not the leader.
    pub(crate) async fn move_leader(
        &self,
        address: Ipv4Addr,
        target_id: u64,
    ) -> Result<(), String> {
        let mut client = MaintenanceClient::new(self.channel(address).await?);
        let answer = client.move_leader(MoveLeaderRequest { target_id }).await;
        answer.map(drop).map_err(error_message)
    }

    async fn range(channel: Connection, request: RangeRequest) -> Result<RangeResponse, String> {
        let mut client = KvClient::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES);
        let answer = client.range(request).await;
        let answer = answer.map_err(error_message)?;
        Ok(answer.into_inner())
    }

    /// One key, read through a quorum.
    ///
    /// # Errors
    /// The member does not answer, or has no leader.
    pub(crate) async fn get(
        &self,
        address: Ipv4Addr,
        key: &str,
    ) -> Result<Option<KeyValue>, String> {
        self.get_at(address, key, 0).await
    }

    /// One key as it was at `revision`; 0 means now.
    ///
    /// # Errors
    /// As for [`Self::get`], or the revision was compacted.
    pub(crate) async fn get_at(
        &self,
        address: Ipv4Addr,
        key: &str,
        revision: i64,
    ) -> Result<Option<KeyValue>, String> {
        let request = RangeRequest {
            key: key.as_bytes().to_vec().into(),
            revision,
            ..RangeRequest::default()
        };
        let answer = Self::range(self.channel(address).await?, request).await?;
        Ok(answer.kvs.into_iter().next())
    }

    /// The keys that begin with `prefix`, in order; with their values if wanted.
    ///
    /// # Errors
    /// The member does not answer, or has no leader.
    pub(crate) async fn with_prefix(
        &self,
        address: Ipv4Addr,
        prefix: &str,
        with_values: bool,
    ) -> Result<Vec<KeyValue>, String> {
        // An empty prefix starts at the first key.
        let first = if prefix.is_empty() { "\0" } else { prefix };
        let request = RangeRequest {
            key: first.as_bytes().to_vec().into(),
            range_end: prefix_end(prefix.as_bytes()).into(),
            keys_only: !with_values,
            ..RangeRequest::default()
        };
        Ok(Self::range(self.channel(address).await?, request)
            .await?
            .kvs)
    }

    /// All keys that the member has, even if it has no leader.
    ///
    /// # Errors
    /// The member does not answer.
    pub(crate) async fn local_keyspace(&self, address: Ipv4Addr) -> Result<Vec<KeyValue>, String> {
        let request = RangeRequest {
            key: vec![0].into(),
            range_end: vec![0].into(),
            serializable: true,
            ..RangeRequest::default()
        };
        Ok(Self::range(self.channel(address).await?, request)
            .await?
            .kvs)
    }

    /// Whether a client without a certificate can read. Only a TLS alert or an authentication
    /// error means that it can't.
    ///
    /// # Errors
    /// The member neither served nor refused the client: it timed out, or the connection broke.
    pub(crate) async fn allows_anonymous_reads(&self, address: Ipv4Addr) -> Result<bool, String> {
        let request = RangeRequest {
            key: b"/".to_vec().into(),
            range_end: b"0".to_vec().into(),
            limit: 1,
            keys_only: true,
            ..RangeRequest::default()
        };
        match Self::connect(&self.anonymous, address).await {
            Ok(channel) => match KvClient::new(channel).range(request).await {
                Ok(_) => Ok(true),
                Err(status) if is_denial(&status) => Ok(false),
                Err(status) => Err(error_message(status)),
            },
            Err(_) if tls::is_rejected(&tls::dialer(&self.anonymous, address, 2379)).await => {
                Ok(false)
            }
            Err(reason) => Err(reason),
        }
    }
}

/// Whether etcd's authentication refused a request (`api/v3rpc/rpctypes/error.go`).
fn is_denial(status: &tonic::Status) -> bool {
    match status.code() {
        tonic::Code::Unauthenticated | tonic::Code::PermissionDenied => true,
        // Many errors have this code, and etcd's protocol tells them apart only by their messages.
        tonic::Code::InvalidArgument => status.message() == "etcdserver: user name is empty",
        _ => false,
    }
}

/// The member's error message, or the cause behind a generic "transport error".
pub(crate) fn error_message(status: tonic::Status) -> String {
    match std::error::Error::source(&status) {
        Some(cause) => root_cause(cause),
        None => status.message().to_owned(),
    }
}

/// The root cause of an error. The outer errors only say that connecting failed.
fn root_cause(error: &dyn std::error::Error) -> String {
    let mut innermost = error;
    while let Some(cause) = innermost.source() {
        innermost = cause;
    }
    innermost.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_authentication_errors_are_denials() {
        use tonic::Status;
        for (status, expected) in [
            (
                Status::invalid_argument("etcdserver: user name is empty"),
                true,
            ),
            (
                Status::permission_denied("etcdserver: permission denied"),
                true,
            ),
            (
                Status::invalid_argument("etcdserver: key is not provided"),
                false,
            ),
            (Status::unavailable("etcdserver: no leader"), false),
            (Status::deadline_exceeded("timeout"), false),
        ] {
            assert_eq!(is_denial(&status), expected, "{status}");
        }
    }

    #[test]
    fn a_lost_connection_reports_its_root_cause() {
        let said = tonic::Status::unavailable("etcdserver: no leader");
        assert_eq!(error_message(said), "etcdserver: no leader");
        let cut = std::io::Error::from(std::io::ErrorKind::ConnectionReset);
        let lost = tonic::Status::from_error(Box::new(cut));
        assert_eq!(error_message(lost), "connection reset");
    }
}
