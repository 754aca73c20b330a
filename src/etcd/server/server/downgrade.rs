//! Downgrading a cluster by one minor version (`Maintenance.Downgrade`).

use std::time::Duration;

use etcd_version::since_3_6;
use wire::{
    etcdserverpb::{
        DowngradeRequest, DowngradeResponse, InternalRaftRequest,
        downgrade_request::DowngradeAction,
    },
    membershippb::DowngradeInfoSetRequest,
};

use super::{Caller, EtcdError, Server};
use crate::rt;

/// A cluster version: major and minor.
type Version = (i64, i64);

impl Server {
    /// Validates, enables or cancels a downgrade.
    pub async fn downgrade(
        &self,
        request: &DowngradeRequest,
    ) -> Result<DowngradeResponse, EtcdError> {
        match DowngradeAction::try_from(request.action) {
            Ok(DowngradeAction::Validate) => self.downgrade_validate(&request.version).await,
            Ok(DowngradeAction::Enable) => self.downgrade_enable(&request.version).await,
            // Since 3.6, a failure to cancel is only logged.
            Ok(DowngradeAction::Cancel) if since_3_6() => {
                if let Err(error) = self.downgrade_cancel().await {
                    crate::warn!("etcdserver/v3_server.go:1090", "failed to cancel downgrade", "error" => error.to_string());
                }
                Ok(self.downgrade_response())
            }
            Ok(DowngradeAction::Cancel) => self.downgrade_cancel().await,
            Err(_) => Err(EtcdError::UnknownMethod),
        }
    }

    async fn downgrade_validate(&self, target: &str) -> Result<DowngradeResponse, EtcdError> {
        let target = cluster_version(target).ok_or(EtcdError::WrongDowngradeVersionFormat)?;
        // Make sure that the local downgrade state is current.
        self.linearizable_read_notify().await?;
        let present = self.cluster_version();
        let present = present.ok_or(EtcdError::ClusterVersionUnavailable)?;
        let (major, minor) = cluster_version(&present).unwrap_or_default();
        if target != (major, minor - 1) {
            return Err(EtcdError::InvalidDowngradeTargetVersion);
        }
        if self.membership().downgrade.enabled {
            return Err(EtcdError::DowngradeInProcess);
        }
        Ok(self.downgrade_response())
    }

    fn downgrade_response(&self) -> DowngradeResponse {
        let version = self.cluster_version().unwrap_or_default();
        DowngradeResponse {
            header: Some(self.header_at(self.store().revision())),
            version: if since_3_6() {
                super::versions::short(&version)
            } else {
                version
            },
        }
    }

    async fn downgrade_enable(&self, target: &str) -> Result<DowngradeResponse, EtcdError> {
        let refused = |error: &EtcdError| {
            crate::warn!("etcdserver/v3_server.go:1058", "reject downgrade request", "error" => error.to_string());
        };
        self.downgrade_validate(target).await.inspect_err(refused)?;
        let (major, minor) = cluster_version(target).unwrap_or_default();
        let set = DowngradeInfoSetRequest {
            enabled: true,
            ver: format!("{major}.{minor}.0"),
        };
        self.downgrade_set(set).await.inspect_err(refused)
    }

    pub(crate) async fn downgrade_cancel(&self) -> Result<DowngradeResponse, EtcdError> {
        self.linearizable_read_notify().await?;
        if !self.membership().downgrade.enabled {
            return Err(EtcdError::NoInflightDowngrade);
        }
        self.downgrade_set(DowngradeInfoSetRequest::default()).await
    }

    /// Proposes the downgrade state. etcd 3.5 applies this entry without notifying the waiter, so
    /// the request times out even though it succeeded. We do the same.
    async fn downgrade_set(
        &self,
        set: DowngradeInfoSetRequest,
    ) -> Result<DowngradeResponse, EtcdError> {
        let until = rt::now() + self.request_timeout();
        let request = InternalRaftRequest {
            downgrade_info_set: Some(set),
            ..Default::default()
        };
        self.propose(&Caller::nobody(), request).await?;
        if since_3_6() {
            return Ok(self.downgrade_response());
        }
        tokio::select! {
            biased;
            () = rt::sleep_until(until) => Err(EtcdError::Timeout),
            () = self.0.stopping.cancelled() => Err(EtcdError::Stopped),
        }
    }

    /// On the leader, cancels the downgrade once every member has reached the target version.
    pub(crate) async fn monitor_downgrade(self) {
        let period = self.0.config.downgrade_check_time;
        if period == Duration::ZERO {
            return;
        }
        loop {
            rt::sleep(period).await;
            let downgrade = self.membership().downgrade.clone();
            if !self.is_leader() || !downgrade.enabled {
                continue;
            }
            let target = cluster_version(&downgrade.target_version);
            if target.is_none() || !self.all_are_at(target).await {
                continue;
            }
            crate::info!("etcdserver/server.go:2748", "the cluster has been downgraded",
                "cluster-version" => downgrade.target_version);
            match self.downgrade_cancel().await {
                // A timeout is how etcd reports success here.
                Ok(_) | Err(EtcdError::Timeout) => {}
                Err(error) => crate::warn!("etcdserver/server.go:2751",
                    "failed to cancel downgrade", "error" => error.to_string()),
            }
        }
    }

    /// Whether every member reports this version: as its own since 3.6, as the cluster's before.
    async fn all_are_at(&self, target: Option<Version>) -> bool {
        self.member_versions().await.is_some_and(|all| {
            all.iter().all(|one| {
                cluster_version(if since_3_6() {
                    &one.server
                } else {
                    &one.cluster
                }) == target
            })
        })
    }
}

/// "3.4.0", "3.4.7-rc.1" and "3.4" are all version 3.4.
pub(crate) fn cluster_version(text: &str) -> Option<Version> {
    let whole = |text: &str| {
        // Ignore pre-release and build suffixes.
        let numbers = text.split(['-', '+']).next().unwrap_or_default();
        let parts: Vec<&str> = numbers.splitn(3, '.').collect();
        let [major, minor, patch] = parts[..] else {
            return None;
        };
        let _: i64 = patch.parse().ok()?;
        Some((major.parse().ok()?, minor.parse().ok()?))
    };
    whole(text).or_else(|| whole(&format!("{text}.0")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_parsed_like_upstream() {
        for (text, wanted) in [
            ("3.4.0", Some((3, 4))),
            ("3.4", Some((3, 4))),
            ("3.4.23", Some((3, 4))),
            ("3.4.0-rc.1+x", Some((3, 4))),
            ("3", None),
            ("", None),
            ("3.4.0.1", None),
            ("v3.4.0", None),
            ("nonsense", None),
        ] {
            assert_eq!(cluster_version(text), wanted, "{text}");
        }
    }
}
