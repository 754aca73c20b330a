//! Member lists: the proxies that clients should see, and the members that the proxy uses.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use etcd_server::{info, warn};
use http::HeaderMap;
use serde_json::{Value, json};
use wire::etcdserverpb as pb;

use super::{
    grpc::{Result, decode, encode},
    kv::Kv,
    upstream::Upstream,
};

/// How the proxy presents itself.
#[derive(Clone)]
pub(crate) struct Registry {
    pub kv: Arc<Kv>,
    /// `--advertise-client-url`.
    pub address: String,
    /// `--resolver-prefix`; if empty, the proxy lists only itself.
    pub prefix: String,
}

fn host_name() -> String {
    nix::unistd::gethostname()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

fn member(name: &str, address: &str) -> pb::Member {
    pb::Member {
        name: name.into(),
        client_ur_ls: vec![address.into()],
        ..Default::default()
    }
}

impl Registry {
    pub(crate) async fn list(&self) -> Result<Bytes> {
        let mut members = Vec::new();
        if !self.prefix.is_empty() {
            let key = Bytes::from(format!("{}/", self.prefix));
            let request = pb::RangeRequest {
                range_end: wire::request::prefix_end(&key).into(),
                key,
                ..Default::default()
            };
            // With authentication enabled, proxies can neither register nor look.
            let found = self
                .kv
                .range(&HeaderMap::new(), request)
                .await
                .unwrap_or_default();
            members.extend(
                decode::<pb::RangeResponse>(found)?
                    .kvs
                    .iter()
                    .filter_map(|pair| {
                        let entry: Value = serde_json::from_slice(&pair.value).ok()?;
                        let metadata: Value =
                            serde_json::from_str(entry["Metadata"].as_str()?).ok()?;
                        Some(member(metadata["name"].as_str()?, entry["Addr"].as_str()?))
                    }),
            );
        }
        if members.is_empty() {
            members.push(member(&host_name(), &self.address));
        }
        Ok(encode(&pb::MemberListResponse {
            header: None,
            members,
        }))
    }

    /// Keeps this proxy's key alive under the prefix.
    pub(crate) async fn stay_registered(self, ttl_seconds: i64) {
        loop {
            match self.session(ttl_seconds).await {
                Ok(()) => warn!(
                    "grpcproxy/register.go:54",
                    "session expired; possible network partition or server restart"
                ),
                Err(status) => warn!("grpcproxy/register.go:45", "failed to create a session",
                    "error" => status.message()),
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }

    async fn session(&self, ttl: i64) -> Result<()> {
        let (upstream, anonymous) = (&self.kv.upstream, &HeaderMap::new());
        let pb::LeaseGrantResponse { id, .. } = upstream
            .call(
                "Lease/LeaseGrant",
                anonymous,
                &pb::LeaseGrantRequest { ttl, id: 0 },
            )
            .await?;
        let metadata = json!(json!({"name": host_name()}).to_string());
        let put = pb::PutRequest {
            key: format!("{}/{}", self.prefix, self.address).into(),
            value: format!(
                r#"{{"Op":0,"Addr":{},"Metadata":{metadata}}}"#,
                json!(self.address)
            )
            .into(),
            lease: id,
            ..Default::default()
        };
        self.kv.put(anonymous, put).await?;
        info!("grpcproxy/register.go:79", "registered session with lease",
            "addr" => self.address, "lease-ttl" => ttl);
        loop {
            tokio::time::sleep(Duration::from_secs(ttl.unsigned_abs()) / 3).await;
            let renewed: pb::LeaseKeepAliveResponse = upstream
                .call(
                    "Lease/LeaseKeepAlive",
                    anonymous,
                    &pb::LeaseKeepAliveRequest { id },
                )
                .await?;
            if renewed.ttl <= 0 {
                return Ok(());
            }
        }
    }
}

/// Replaces the endpoints by the client URLs of the voting members, again and again.
pub(crate) async fn sync_endpoints(upstream: Arc<Upstream>, interval: Duration) {
    let request = pb::MemberListRequest::default();
    loop {
        tokio::time::sleep(interval).await;
        match upstream
            .call("Cluster/MemberList", &HeaderMap::new(), &request)
            .await
        {
            Ok(pb::MemberListResponse { members, .. }) => {
                let voters = members.into_iter().filter(|member| !member.is_learner);
                let urls = Vec::from_iter(voters.flat_map(|member| member.client_ur_ls));
                if !urls.is_empty() {
                    upstream.set_endpoints(&urls);
                }
            }
            Err(status) => info!("v3/client.go:210", "Auto sync endpoints failed.",
                "error" => status.message()),
        }
    }
}
