//! The `fields` output format, with one field per line: `"Key" : "a"`.

use etcd_version::since_3_6;
use wire::etcdserverpb as pb;
use wire::etcdserverpb::response_op::Response as Op;
use wire::mvccpb::KeyValue;

use super::simple::event_type;
use super::{EndpointHash, EndpointHealth, EndpointStatus, header as header_of};
use go::quote;

fn plain(out: &mut Vec<u8>, name: &str, value: impl std::fmt::Display) {
    out.extend_from_slice(format!("\"{name}\" : {value}\n").as_bytes());
}

fn quoted(out: &mut Vec<u8>, name: &str, value: impl AsRef<[u8]>) {
    plain(out, name, quote(value.as_ref()));
}

/// The header of every response.
pub(crate) fn header(header: &pb::ResponseHeader, out: &mut Vec<u8>) {
    plain(out, "ClusterID", header.cluster_id);
    plain(out, "MemberID", header.member_id);
    if header.revision > 0 || !since_3_6() {
        plain(out, "Revision", header.revision);
    }
    plain(out, "RaftTerm", header.raft_term);
}

/// A response that is nothing but a header.
pub(crate) fn only_header(value: Option<&pb::ResponseHeader>) -> Vec<u8> {
    let mut out = Vec::new();
    head(value, &mut out);
    out
}

/// `role get`.
pub(crate) fn role(response: &pb::AuthRoleGetResponse) -> Vec<u8> {
    let mut out = only_header(response.header.as_ref());
    for permission in &response.perm {
        // Two spaces, as the reference prints them.
        let kind = permission.perm_type().as_str_name();
        plain(&mut out, "PermType", format!(" {kind}"));
        quoted(&mut out, "Key", &permission.key);
        quoted(&mut out, "RangeEnd", &permission.range_end);
    }
    out
}

/// `role list`.
pub(crate) fn roles(response: &pb::AuthRoleListResponse) -> Vec<u8> {
    let mut out = only_header(response.header.as_ref());
    out.extend_from_slice(b"\"Roles\" :");
    for role in &response.roles {
        out.extend_from_slice(format!(" {}", quote(role.as_bytes())).as_bytes());
    }
    out.push(b'\n');
    out
}

fn head(value: Option<&pb::ResponseHeader>, out: &mut Vec<u8>) {
    header(&header_of(value), out);
}

fn key_value(kv: &KeyValue, prefix: &str, out: &mut Vec<u8>) {
    quoted(out, &format!("{prefix}Key"), &kv.key);
    plain(out, &format!("{prefix}CreateRevision"), kv.create_revision);
    plain(out, &format!("{prefix}ModRevision"), kv.mod_revision);
    plain(out, &format!("{prefix}Version"), kv.version);
    quoted(out, &format!("{prefix}Value"), &kv.value);
    plain(out, &format!("{prefix}Lease"), kv.lease);
}

/// `get`.
pub(crate) fn get(response: &pb::RangeResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    for kv in &response.kvs {
        key_value(kv, "", out);
    }
    plain(out, "More", response.more);
    plain(out, "Count", response.count);
}

/// `put`.
pub(crate) fn put(response: &pb::PutResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    if let Some(kv) = &response.prev_kv {
        key_value(kv, "Prev", out);
    }
}

/// `del`.
pub(crate) fn del(response: &pb::DeleteRangeResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    plain(out, "Deleted", response.deleted);
    for kv in &response.prev_kvs {
        key_value(kv, "Prev", out);
    }
}

/// `txn`.
pub(crate) fn txn(response: &pb::TxnResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    plain(out, "Succeeded", response.succeeded);
    for op in &response.responses {
        match &op.response {
            Some(Op::ResponseRange(response)) => get(response, out),
            Some(Op::ResponsePut(response)) => put(response, out),
            Some(Op::ResponseDeleteRange(response)) => del(response, out),
            Some(Op::ResponseTxn(response)) => txn(response, out),
            None => plain(out, "Unknown", "\"\""),
        }
    }
}

/// `watch`.
pub(crate) fn watch(response: &pb::WatchResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    for event in &response.events {
        plain(out, "Type", event_type(event));
        if let Some(previous) = &event.prev_kv {
            key_value(previous, "Prev", out);
        }
        key_value(&event.kv.clone().unwrap_or_default(), "", out);
    }
}

/// `lease grant`.
pub(crate) fn grant(response: &pb::LeaseGrantResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    plain(out, "ID", response.id);
    plain(out, "TTL", response.ttl);
}

/// `lease keep-alive`.
pub(crate) fn keep_alive(response: &pb::LeaseKeepAliveResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    plain(out, "ID", response.id);
    plain(out, "TTL", response.ttl);
}

/// `lease timetolive`.
pub(crate) fn time_to_live(response: &pb::LeaseTimeToLiveResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    plain(out, "ID", response.id);
    plain(out, "TTL", response.ttl);
    plain(out, "GrantedTTL", response.granted_ttl);
    for key in &response.keys {
        quoted(out, "Key", key);
    }
}

/// `lease list`.
pub(crate) fn leases(response: &pb::LeaseLeasesResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    for lease in &response.leases {
        plain(out, "ID", lease.id);
    }
}

/// `member list`.
pub(crate) fn members(response: &pb::MemberListResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    for member in &response.members {
        plain(out, "ID", member.id);
        quoted(out, "Name", &member.name);
        for url in &member.peer_ur_ls {
            quoted(out, "PeerURL", url);
        }
        for url in &member.client_ur_ls {
            quoted(out, "ClientURL", url);
        }
        plain(out, "IsLearner", member.is_learner);
        out.push(b'\n');
    }
}

/// `endpoint health`.
pub(crate) fn health(lines: &[EndpointHealth], out: &mut Vec<u8>) {
    for line in lines {
        quoted(out, "Endpoint", &line.endpoint);
        plain(out, "Health", line.health);
        plain(out, "Took", &line.took);
        plain(out, "Error", &line.error);
        out.push(b'\n');
    }
}

/// `endpoint status`.
pub(crate) fn status(lines: &[EndpointStatus], out: &mut Vec<u8>) {
    for line in lines {
        let response = &line.response;
        head(response.header.as_ref(), out);
        quoted(out, "Version", &response.version);
        if since_3_6() {
            quoted(out, "StorageVersion", &response.storage_version);
        }
        plain(out, "DBSize", response.db_size);
        if since_3_6() {
            plain(out, "DBSizeInUse", response.db_size_in_use);
            plain(out, "DBSizeQuota", response.db_size_quota);
        }
        plain(out, "Leader", response.leader);
        plain(out, "IsLearner", response.is_learner);
        plain(out, "RaftIndex", response.raft_index);
        if !since_3_6() {
            plain(out, "RaftTerm", response.raft_term);
        }
        plain(out, "RaftAppliedIndex", response.raft_applied_index);
        plain(out, "Errors", format!("[{}]", response.errors.join(" ")));
        quoted(out, "Endpoint", &line.endpoint);
        if since_3_6() {
            let downgrade = response.downgrade_info.clone().unwrap_or_default();
            quoted(out, "DowngradeTargetVersion", &downgrade.target_version);
            plain(out, "DowngradeEnabled", downgrade.enabled);
        }
        out.push(b'\n');
    }
}

/// `endpoint hashkv`.
pub(crate) fn hashes(lines: &[EndpointHash], out: &mut Vec<u8>) {
    for line in lines {
        head(line.response.header.as_ref(), out);
        quoted(out, "Endpoint", &line.endpoint);
        plain(out, "Hash", line.response.hash);
        if since_3_6() {
            plain(out, "HashRevision", line.response.hash_revision);
        }
        out.push(b'\n');
    }
}

/// `alarm list`.
pub(crate) fn alarms(response: &pb::AlarmResponse, out: &mut Vec<u8>) {
    head(response.header.as_ref(), out);
    for alarm in &response.alarms {
        plain(out, "MemberID", alarm.member_id);
        plain(out, "AlarmType", alarm.alarm().as_str_name());
        out.push(b'\n');
    }
}

/// Rewrites the IDs in finished output for `--hex`. Those of leases are padded to 16 digits.
pub(crate) fn with_hex_ids(output: &[u8]) -> Vec<u8> {
    let text = String::from_utf8_lossy(output);
    let lists_members = text.contains("\n\"Name\" : ");
    let mut out = Vec::new();
    for line in text.split_inclusive('\n') {
        let (name, value) = line.trim_end().split_once(" : ").unwrap_or_default();
        let name = name.trim_matches('"');
        match (name, value.parse::<u64>()) {
            ("ClusterID" | "MemberID", Ok(id)) => plain(&mut out, name, format!("{id:x}")),
            ("ID", Ok(id)) if lists_members => plain(&mut out, name, format!("{id:x}")),
            ("ID" | "Lease" | "PrevLease", Ok(id)) => plain(&mut out, name, format!("{id:016x}")),
            _ => out.extend_from_slice(line.as_bytes()),
        }
    }
    out
}
