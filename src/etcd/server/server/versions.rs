//! The cluster version: how the leader decides it, which servers may run under it, and how the
//! storage version follows it (`etcdserver/version`).

use std::time::Duration;

use etcd_version::{Minor, major_minor, since_3_6};
use mvcc::{Membership, Store};
use wire::{
    etcdserverpb::{InternalRaftRequest, Request},
    membershippb::ClusterVersionSetRequest,
};

use super::{Caller, EtcdError, PeerVersions, Server};
use crate::{log, rt};

/// Major and minor.
type Version = (u64, u64);

/// How often the leader asks for the members' versions (`monitorVersionInterval`).
const INTERVAL: Duration = Duration::from_secs(4);

/// The cluster version while some member's version is unknown.
const UNKNOWN: Version = (3, 0);

impl Server {
    /// As the leader, keeps the cluster version at that of the oldest member, or at the target of
    /// a downgrade.
    pub(crate) async fn monitor_versions(self) {
        let mut first_commits = self.0.progress.first_commits.subscribe();
        // A sole member may lead before this task runs.
        first_commits.mark_changed();
        loop {
            tokio::select! {
                biased;
                _ = first_commits.changed() => {}
                () = rt::sleep(INTERVAL) => {}
            }
            if !self.is_leader() {
                continue;
            }
            let all = self.member_versions().await;
            let oldest =
                all.and_then(|all| all.iter().map(|one| major_minor(&one.server)).min()?);
            let Some((major, minor)) = decide(&self.membership(), oldest) else {
                continue;
            };
            let wanted = format!("{major}.{minor}");
            match self.propose_version(&wanted).await {
                Ok(()) => crate::info!("etcdserver/server.go:2675", "cluster version is updated",
                    "cluster-version" => wanted),
                Err(EtcdError::Stopped) => return,
                Err(error) => crate::warn!("etcdserver/server.go:2682",
                    "failed to update cluster version", "error" => error.to_string()),
            }
        }
    }

    async fn propose_version(&self, wanted: &str) -> Result<(), EtcdError> {
        let api = if since_3_6() { "v3" } else { "v2" };
        match self.cluster_version().as_deref().map(short) {
            None => crate::info!("etcdserver/server.go:2651",
                &format!("setting up initial cluster version using {api} API"),
                "cluster-version" => wanted),
            Some(from) => crate::info!("etcdserver/server.go:2656",
                &format!("updating cluster version using {api} API"),
                "from" => from, "to" => wanted),
        }
        let ver = format!("{wanted}.0");
        let request = InternalRaftRequest {
            cluster_version_set: Some(ClusterVersionSetRequest { ver: ver.clone() }),
            ..Default::default()
        };
        self.propose_metadata(request, "/0/version".into(), ver)
            .await
    }

    /// Proposes a change to the cluster's metadata: `request` since 3.6, a v2 put before.
    pub(super) async fn propose_metadata(
        &self,
        request: InternalRaftRequest,
        v2_path: String,
        v2_value: String,
    ) -> Result<(), EtcdError> {
        if since_3_6() {
            return self.propose(&Caller::nobody(), request).await.map(drop);
        }
        let request = Request {
            method: "PUT".into(),
            path: v2_path.into(),
            val: v2_value.into(),
            ..Request::default()
        };
        self.propose_v2(request).await
    }

    /// What each member reports, including this one; `None` if one is unreachable.
    pub(super) async fn member_versions(&self) -> Option<Vec<PeerVersions>> {
        let mut all = vec![PeerVersions {
            server: etcd_version::version().into(),
            cluster: self.cluster_version().unwrap_or_default(),
        }];
        let membership = self.membership();
        'members: for member in membership
            .members
            .values()
            .filter(|member| member.id != self.id())
        {
            for url in &member.peer_urls {
                let asked = self.0.peers.version(url.clone(), self.request_timeout());
                if let Ok(versions) = asked.await {
                    all.push(versions);
                    continue 'members;
                }
            }
            crate::warn!("etcdserver/cluster_util.go:155", "failed to get version",
                "remote-member-id" => format!("{:x}", member.id));
            return None;
        }
        Some(all)
    }

    /// Reacts if applied entries have changed the cluster version. Returns true if it went down:
    /// a raft snapshot must then hide the earlier entries from the older server.
    pub(super) fn follow_version(&self, before: &Membership) -> Result<bool, EtcdError> {
        let now = self.membership();
        if now.version == before.version {
            return Ok(false);
        }
        adopt(self.store()).inspect_err(|error| self.fail(error.clone()))?;
        Ok(since_3_6() && version_of(&now) < version_of(before))
    }
}

fn version_of(membership: &Membership) -> Option<Version> {
    major_minor(membership.version.as_deref()?)
}

/// The cluster version to change to, if any. `oldest` is `None` if a member didn't answer.
fn decide(membership: &Membership, oldest: Option<Version>) -> Option<Version> {
    let Some(present) = version_of(membership) else {
        return Some(oldest.unwrap_or(UNKNOWN));
    };
    let oldest = oldest?;
    if since_3_6() && membership.downgrade.enabled {
        let target = major_minor(&membership.downgrade.target_version)?;
        let above = (target.0, target.1.saturating_add(1));
        return (present == above && oldest == above).then_some(target);
    }
    (present.0 == oldest.0 && present < oldest).then_some(oldest)
}

/// Refuses a database whose storage version is too new. 3.5.16 doesn't look.
pub(super) fn check_storage(store: &Store) -> Result<(), EtcdError> {
    let version = store.storage_version()?;
    if since_3_6() && major_minor(&version) > Some(Minor::current().numbers()) {
        let error = format!("version {version:?} is not supported");
        crate::error!("etcdserver/bootstrap.go:246", "Failed to validate schema", "error" => error);
        return Err(EtcdError::Start(error));
    }
    Ok(())
}

/// Checks that this server may run under the cluster version, and migrates the database to it.
pub(super) fn adopt(store: &Store) -> Result<(), EtcdError> {
    let membership = store.membership();
    check_cluster(&membership)?;
    if since_3_6()
        && let Some(version) = store.migrate_to_cluster_version()?
    {
        crate::info!("schema/migration.go:65", "updated storage version",
            "new-storage-version" => version);
        if membership.downgrade.enabled {
            crate::info!("version/monitor.go:125", "The server is ready to downgrade",
                "target-version" => membership.downgrade.target_version,
                "server-version" => etcd_version::version());
        }
    }
    Ok(())
}

/// `mustDetectDowngrade`: 3.5 exits with status 1, later releases panic.
fn check_cluster(membership: &Membership) -> Result<(), EtcdError> {
    const CALLER: &str = "membership/downgrade.go:69";
    let own = Some(Minor::current().numbers());
    let target = &membership.downgrade.target_version;
    let (problem, field, version) = if !since_3_6() && !target.is_empty() {
        if major_minor(target) == own {
            return Ok(());
        }
        (
            "not allowed to join when downgrade is enabled",
            "target-cluster-version",
            target.clone(),
        )
    } else if version_of(membership) > own {
        let version = membership.version.as_deref().map(short).unwrap_or_default();
        (
            "lower than determined cluster version",
            "determined-cluster-version",
            version,
        )
    } else {
        return Ok(());
    };
    let message = format!("invalid downgrade; server version is {problem}");
    if since_3_6() {
        let error = Some(format!("the cluster version is {version}"));
        return Err(EtcdError::Panic {
            caller: CALLER,
            message,
            path: None,
            error,
        });
    }
    let fields = [
        (
            "current-server-version",
            log::field(etcd_version::version()),
        ),
        (field, log::field(version)),
    ];
    log::write(log::Level::Fatal, None, CALLER, &message, &fields);
    Err(EtcdError::Start(message))
}

/// Shortens a version to major and minor, e.g. `3.5`.
pub(super) fn short(version: &str) -> String {
    major_minor(version).map_or_else(
        || version.to_owned(),
        |(major, minor)| format!("{major}.{minor}"),
    )
}
