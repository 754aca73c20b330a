//! The `json` output format, with the field names, order and omissions of etcd's Go types.

use wire::etcdserverpb as pb;
use wire::etcdserverpb::response_op::Response as Op;
use wire::mvccpb::{Event, KeyValue};

use super::{EndpointHash, EndpointHealth, EndpointStatus, header as header_of};
use crate::json::{Object, bytes, list, string};

fn with_header_fields(object: Object, header: &pb::ResponseHeader) -> Object {
    object
        .plain_omit("cluster_id", header.cluster_id)
        .plain_omit("member_id", header.member_id)
        .plain_omit("revision", header.revision)
        .plain_omit("raft_term", header.raft_term)
}

/// The header of a response.
pub(crate) fn header(header: &pb::ResponseHeader) -> String {
    with_header_fields(Object::default(), header).end()
}

fn start(value: Option<&pb::ResponseHeader>) -> Object {
    Object::default().option("header", value, header)
}

/// Lease responses carry the header's fields as their own.
fn flat(value: Option<&pb::ResponseHeader>) -> Object {
    match value {
        Some(header) => with_header_fields(Object::default(), header),
        None => Object::default(),
    }
}

/// A response that is nothing but a header.
pub(crate) fn only_header(value: Option<&pb::ResponseHeader>) -> String {
    start(value).end()
}

fn key_value(kv: &KeyValue) -> String {
    Object::default()
        .bytes_omit("key", &kv.key)
        .plain_omit("create_revision", kv.create_revision)
        .plain_omit("mod_revision", kv.mod_revision)
        .plain_omit("version", kv.version)
        .bytes_omit("value", &kv.value)
        .plain_omit("lease", kv.lease)
        .end()
}

/// `get`.
pub(crate) fn range(response: &pb::RangeResponse) -> String {
    start(response.header.as_ref())
        .list_omit("kvs", &response.kvs, key_value)
        .plain_omit("more", response.more)
        .plain_omit("count", response.count)
        .end()
}

/// `put`.
pub(crate) fn put(response: &pb::PutResponse) -> String {
    start(response.header.as_ref())
        .option("prev_kv", response.prev_kv.as_ref(), key_value)
        .end()
}

/// `del`.
pub(crate) fn delete(response: &pb::DeleteRangeResponse) -> String {
    start(response.header.as_ref())
        .plain_omit("deleted", response.deleted)
        .list_omit("prev_kvs", &response.prev_kvs, key_value)
        .end()
}

/// `txn`.
pub(crate) fn txn(response: &pb::TxnResponse) -> String {
    start(response.header.as_ref())
        .plain_omit("succeeded", response.succeeded)
        .list_omit("responses", &response.responses, |op| {
            let inner = match &op.response {
                Some(Op::ResponseRange(r)) => {
                    Object::default().raw("response_range", &range(r)).end()
                }
                Some(Op::ResponsePut(r)) => Object::default().raw("response_put", &put(r)).end(),
                Some(Op::ResponseDeleteRange(r)) => Object::default()
                    .raw("response_delete_range", &delete(r))
                    .end(),
                Some(Op::ResponseTxn(r)) => Object::default().raw("response_txn", &txn(r)).end(),
                None => "null".into(),
            };
            Object::default().raw("Response", &inner).end()
        })
        .end()
}

fn event(event: &Event) -> String {
    Object::default()
        .plain_omit("type", event.r#type)
        .option("kv", event.kv.as_ref(), key_value)
        .option("prev_kv", event.prev_kv.as_ref(), key_value)
        .end()
}

/// `watch`: the client's own type, whose fields have no tags.
pub(crate) fn watch(response: &pb::WatchResponse) -> String {
    // Responses synthesised by the client have no list, nor do empty ones since 3.7.
    let events = match response.header {
        None => "null".into(),
        Some(_) if response.events.is_empty() && etcd_version::since_3_7() => "null".into(),
        Some(_) => list(&response.events, event),
    };
    Object::default()
        .raw("Header", &header(&header_of(response.header.as_ref())))
        .raw("Events", &events)
        .plain("CompactRevision", response.compact_revision)
        .plain("Canceled", response.canceled)
        .plain("Created", response.created)
        .option(
            "CancelReason",
            etcd_version::since_3_7().then_some(&response.cancel_reason),
            |reason| string(reason),
        )
        .end()
}

/// `lease grant`.
pub(crate) fn grant(response: &pb::LeaseGrantResponse) -> String {
    flat(response.header.as_ref())
        .plain("ID", response.id)
        .plain("TTL", response.ttl)
        .text("Error", &response.error)
        .end()
}

/// `lease keep-alive`.
pub(crate) fn keep_alive(response: &pb::LeaseKeepAliveResponse) -> String {
    flat(response.header.as_ref())
        .plain("ID", response.id)
        .plain("TTL", response.ttl)
        .end()
}

/// `lease timetolive`.
pub(crate) fn time_to_live(response: &pb::LeaseTimeToLiveResponse) -> String {
    let keys = match response.keys.as_slice() {
        [] => "null".into(),
        keys => list(keys, |key| bytes(key)),
    };
    flat(response.header.as_ref())
        .plain("id", response.id)
        .plain("ttl", response.ttl)
        .plain("granted-ttl", response.granted_ttl)
        .raw("keys", &keys)
        .end()
}

/// `lease list`.
pub(crate) fn leases(response: &pb::LeaseLeasesResponse) -> String {
    let leases = list(&response.leases, |lease| {
        Object::default().plain("id", lease.id).end()
    });
    flat(response.header.as_ref()).raw("leases", &leases).end()
}

fn member(member: &pb::Member, hex: bool) -> String {
    let object = match hex {
        true => Object::default().text("ID", &format!("{:x}", member.id)),
        false => Object::default().plain_omit("ID", member.id),
    };
    object
        .text_omit("name", &member.name)
        .list_omit("peerURLs", &member.peer_ur_ls, |u| string(u))
        .list_omit("clientURLs", &member.client_ur_ls, |u| string(u))
        .plain_omit("isLearner", member.is_learner)
        .end()
}

/// A response with the members of the cluster. `hex` has an effect since 3.7.
pub(crate) fn members(
    hex: bool,
    header: Option<&pb::ResponseHeader>,
    added: Option<&pb::Member>,
    all: &[pb::Member],
) -> String {
    let hex = hex && etcd_version::since_3_7();
    Object::default()
        .option(
            "header",
            header,
            if hex { hex_header } else { self::header },
        )
        .option("member", added, |added| member(added, hex))
        .list_omit("members", all, |each| member(each, hex))
        .end()
}

fn hex_header(header: &pb::ResponseHeader) -> String {
    Object::default()
        .text("cluster_id", &format!("{:x}", header.cluster_id))
        .text("member_id", &format!("{:x}", header.member_id))
        .plain("raft_term", header.raft_term)
        .end()
}

/// `member list --hex` before 3.7.
pub(crate) fn member_list_hex(response: &pb::MemberListResponse) -> String {
    let head = header_of(response.header.as_ref());
    let urls = |urls: &[String]| {
        if urls.is_empty() {
            "null".into()
        } else {
            list(urls, |u| string(u))
        }
    };
    let client_urls = if etcd_version::since_3_6() {
        "clientURLs"
    } else {
        "clientURLS"
    };
    Object::default()
        .raw("header", &hex_header(&head))
        .list_omit("members", &response.members, |member| {
            Object::default()
                .text("ID", &format!("{:x}", member.id))
                .text("name", &member.name)
                .raw("peerURLs", &urls(&member.peer_ur_ls))
                .raw(client_urls, &urls(&member.client_ur_ls))
                .end()
        })
        .end()
}

/// `endpoint health`.
pub(crate) fn health(lines: &[EndpointHealth]) -> String {
    list(lines, |line| {
        Object::default()
            .text("endpoint", &line.endpoint)
            .plain("health", line.health)
            .text("took", &line.took)
            .text_omit("error", &line.error)
            .end()
    })
}

/// A list of results per endpoint. Since 3.6, an empty one is a nil slice.
fn results<T>(lines: &[T], each: impl Fn(&T) -> String) -> String {
    if lines.is_empty() && etcd_version::since_3_6() {
        return "null".into();
    }
    list(lines, each)
}

/// `endpoint status`.
pub(crate) fn status(lines: &[EndpointStatus]) -> String {
    results(lines, |line| {
        let r = &line.response;
        let mut status = start(r.header.as_ref())
            .text_omit("version", &r.version)
            .plain_omit("dbSize", r.db_size)
            .plain_omit("leader", r.leader)
            .plain_omit("raftIndex", r.raft_index)
            .plain_omit("raftTerm", r.raft_term)
            .plain_omit("raftAppliedIndex", r.raft_applied_index)
            .list_omit("errors", &r.errors, |e| string(e))
            .plain_omit("dbSizeInUse", r.db_size_in_use)
            .plain_omit("isLearner", r.is_learner);
        if etcd_version::since_3_6() {
            status = status
                .text_omit("storageVersion", &r.storage_version)
                .plain_omit("dbSizeQuota", r.db_size_quota)
                .option("downgradeInfo", r.downgrade_info.as_ref(), |info| {
                    Object::default()
                        .plain_omit("enabled", info.enabled)
                        .text_omit("targetVersion", &info.target_version)
                        .end()
                });
        }
        Object::default()
            .text("Endpoint", &line.endpoint)
            .raw("Status", &status.end())
            .end()
    })
}

/// `endpoint hashkv`.
pub(crate) fn hashes(lines: &[EndpointHash]) -> String {
    results(lines, |line| {
        let mut hash = start(line.response.header.as_ref())
            .plain_omit("hash", line.response.hash)
            .plain_omit("compact_revision", line.response.compact_revision);
        if etcd_version::since_3_6() {
            hash = hash.plain_omit("hash_revision", line.response.hash_revision);
        }
        Object::default()
            .text("Endpoint", &line.endpoint)
            .raw("HashKV", &hash.end())
            .end()
    })
}

/// `alarm list`.
pub(crate) fn alarms(response: &pb::AlarmResponse) -> String {
    start(response.header.as_ref())
        .list_omit("alarms", &response.alarms, |alarm| {
            Object::default()
                .plain_omit("memberID", alarm.member_id)
                .plain_omit("alarm", alarm.alarm)
                .end()
        })
        .end()
}
