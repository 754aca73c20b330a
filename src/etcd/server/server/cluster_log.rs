//! Log messages for changes to the membership and cluster version (`api/membership/cluster.go`,
//! `api/capability.go`).

use mvcc::{ConfChanged, Membership};

use super::{Identity, versions::short};

fn ids(identity: Identity) -> (String, String) {
    (
        format!("{:x}", identity.cluster_id),
        format!("{:x}", identity.member_id),
    )
}

/// Logs a configuration change. `before` is the previous membership.
pub(super) fn changed(identity: Identity, before: &Membership, change: &ConfChanged) {
    let (cluster, own) = ids(identity);
    match change {
        ConfChanged::Added(member) => {
            crate::info!("membership/cluster.go:421", "added member",
                "cluster-id" => cluster,
                "local-member-id" => own,
                "added-peer-id" => format!("{:x}", member.id),
                "added-peer-peer-urls" => member.peer_urls);
        }
        ConfChanged::Promoted(_) => {
            crate::info!("membership/cluster.go:535", "promote member",
                "cluster-id" => cluster, "local-member-id" => own);
        }
        ConfChanged::Removed(id) => {
            let urls = before.members.get(id).map(|member| &member.peer_urls);
            crate::info!("membership/cluster.go:472", "removed member",
                "cluster-id" => cluster,
                "local-member-id" => own,
                "removed-remote-peer-id" => format!("{id:x}"),
                "removed-remote-peer-urls" => urls);
        }
        ConfChanged::Updated(member) => {
            crate::info!("membership/cluster.go:554", "updated member",
                "cluster-id" => cluster,
                "local-member-id" => own,
                "updated-remote-peer-id" => format!("{:x}", member.id),
                "updated-remote-peer-urls" => member.peer_urls);
        }
    }
}

/// Logs a change of the cluster version; `None` means not decided yet.
pub(super) fn version(identity: Identity, before: Option<&str>, now: Option<&str>) {
    let Some(to) = now.filter(|_| now != before).map(short) else {
        return;
    };
    let (cluster, own) = ids(identity);
    match before.map(short) {
        None => crate::info!("membership/cluster.go:584", "set initial cluster version",
            "cluster-id" => cluster, "local-member-id" => own, "cluster-version" => to),
        Some(from) => crate::info!("membership/cluster.go:576", "updated cluster version",
            "cluster-id" => cluster, "local-member-id" => own, "from" => from, "to" => to),
    }
    crate::info!("api/capability.go:75", "enabled capabilities for version",
        "cluster-version" => to);
}

/// Logs the membership recovered from a raft snapshot.
pub(super) fn recovered(identity: Identity, membership: &Membership) {
    let (cluster, own) = ids(identity);
    for member in membership.members.values() {
        crate::info!("membership/cluster.go:278", "recovered/added member from store",
            "cluster-id" => cluster,
            "local-member-id" => own,
            "recovered-remote-peer-id" => format!("{:x}", member.id),
            "recovered-remote-peer-urls" => member.peer_urls);
    }
    if let Some(version) = membership.version.as_deref().map(short) {
        crate::info!("membership/cluster.go:287", "set cluster version from store",
            "cluster-version" => version);
        crate::info!("api/capability.go:75", "enabled capabilities for version",
            "cluster-version" => version);
    }
}
