//! Rows that the simple and the table format share.

use etcd_version::Minor::{self, V3_5, V3_6};
use wire::etcdserverpb as pb;

use super::{EndpointHash, EndpointHealth, EndpointStatus, header};
use go::humanize;

/// Column names and rows.
pub(crate) type Table = (Vec<&'static str>, Vec<Vec<String>>);

/// `member list`.
pub(crate) fn members(response: &pb::MemberListResponse) -> Table {
    let rows = response.members.iter().map(|member| {
        vec![
            format!("{:x}", member.id),
            if member.name.is_empty() {
                "unstarted".into()
            } else {
                "started".into()
            },
            member.name.clone(),
            member.peer_ur_ls.join(","),
            member.client_ur_ls.join(","),
            member.is_learner.to_string(),
        ]
    });
    (
        vec![
            "ID",
            "Status",
            "Name",
            "Peer Addrs",
            "Client Addrs",
            "Is Learner",
        ],
        rows.collect(),
    )
}

/// `endpoint health`.
pub(crate) fn health(lines: &[EndpointHealth]) -> Table {
    let rows = lines.iter().map(|line| {
        vec![
            line.endpoint.clone(),
            line.health.to_string(),
            line.took.clone(),
            line.error.clone(),
        ]
    });
    (vec!["endpoint", "health", "took", "error"], rows.collect())
}

/// `endpoint status`.
pub(crate) fn status(lines: &[EndpointStatus]) -> Table {
    let cells = |endpoint: &str, status: &pb::StatusResponse| {
        let member = header(status.header.as_ref()).member_id;
        let size = |bytes: i64| humanize::bytes(bytes as u64);
        let used_percent = status.db_size_in_use.saturating_mul(100) / status.db_size.max(1);
        let downgrade = status.downgrade_info.clone().unwrap_or_default();
        vec![
            (V3_5, "endpoint", endpoint.to_owned()),
            (V3_5, "ID", format!("{member:x}")),
            (V3_5, "version", status.version.clone()),
            (V3_6, "storage version", status.storage_version.clone()),
            (V3_5, "db size", size(status.db_size)),
            (V3_6, "in use", size(status.db_size_in_use)),
            (
                V3_6,
                "percentage not in use",
                format!("{}%", 100 - used_percent),
            ),
            (V3_6, "quota", size(status.db_size_quota)),
            (V3_5, "is leader", (status.leader == member).to_string()),
            (V3_5, "is learner", status.is_learner.to_string()),
            (V3_5, "raft term", status.raft_term.to_string()),
            (V3_5, "raft index", status.raft_index.to_string()),
            (
                V3_5,
                "raft applied index",
                status.raft_applied_index.to_string(),
            ),
            (V3_5, "errors", status.errors.join(", ")),
            (V3_6, "downgrade target version", downgrade.target_version),
            (V3_6, "downgrade enabled", downgrade.enabled.to_string()),
        ]
    };
    let rows = lines
        .iter()
        .map(|line| cells_for_minor(cells(&line.endpoint, &line.response)).1);
    (
        cells_for_minor(cells("", &Default::default())).0,
        rows.collect(),
    )
}

/// `endpoint hashkv`.
pub(crate) fn hashes(lines: &[EndpointHash]) -> Table {
    let cells = |endpoint: &str, response: &pb::HashKvResponse| {
        vec![
            (V3_5, "endpoint", endpoint.to_owned()),
            (V3_5, "hash", response.hash.to_string()),
            (V3_6, "hash revision", response.hash_revision.to_string()),
        ]
    };
    let rows = lines
        .iter()
        .map(|line| cells_for_minor(cells(&line.endpoint, &line.response)).1);
    (
        cells_for_minor(cells("", &Default::default())).0,
        rows.collect(),
    )
}

/// The names and values of the cells that this minor release has.
fn cells_for_minor(cells: Vec<(Minor, &'static str, String)>) -> (Vec<&'static str>, Vec<String>) {
    let cells = cells
        .into_iter()
        .filter(|(since, ..)| *since <= Minor::current());
    cells.map(|(_, name, value)| (name, value)).unzip()
}
