//! Logs slow and failed requests as etcd does (`etcdserver/util.go`,
//! `api/etcdserverpb/raft_internal_stringer.go`, 3.5.16): in protobuf's text format, with values
//! replaced by their sizes, and without passwords.

use std::{fmt::Write as _, time::Duration};

use bytes::{Buf as _, Bytes};
use mvcc::Response;
use prost::{
    Message,
    encoding::{WireType, decode_key, decode_varint},
};
use prost_types::field_descriptor_proto::Type;
use serde_json::Value;
use wire::etcdserverpb::{self as pb, InternalRaftRequest, request_op, response_op};

use super::field;
use crate::{
    error::EtcdError,
    member_metrics::Latency,
    schema::{Field, Schema},
};

/// Logs an applied entry if it was slow or failed.
pub(crate) fn applied(
    request: &InternalRaftRequest,
    outcome: &Result<Response, mvcc::Error>,
    took: Latency,
) {
    let failed = !matches!(outcome, Ok(_) | Err(mvcc::Error::Compacted));
    if !failed && !took.is_too_long() {
        return;
    }
    let response = outcome.as_ref().ok().and_then(size);
    let response = response.map_or_else(String::new, |size| format!("size:{size}"));
    let error = outcome.as_ref().err().map(internal_message);
    let request = entry(request);
    if took.is_too_long() {
        too_long(took, "", &request, &response, error.as_deref());
    }
    if failed {
        let mut fields = vec![
            ("took", field(go::duration(took.elapsed))),
            ("request", field(&request)),
            ("response", field(&response)),
        ];
        fields.extend(error.map(|error| ("error", field(error))));
        let message = "failed to apply request";
        super::write(
            super::Level::Warn,
            None,
            "etcdserver/util.go:123",
            message,
            &fields,
        );
    }
}

/// Logs a slow range request. The time includes waiting for the read index.
pub(crate) fn read_range(
    request: &pb::RangeRequest,
    outcome: &Result<pb::RangeResponse, EtcdError>,
    took: Latency,
) {
    if took.is_too_long() {
        let response = outcome.as_ref().map_or_else(
            |_| String::new(),
            |found| {
                format!(
                    "range_response_count:{} size:{}",
                    found.kvs.len(),
                    found.encoded_len()
                )
            },
        );
        let error = outcome.as_ref().err().map(ToString::to_string);
        let request = text(".etcdserverpb.RangeRequest", request);
        too_long(
            took,
            "read-only range ",
            &request,
            &response,
            error.as_deref(),
        );
    }
}

/// Logs a slow read-only transaction.
pub(crate) fn read_txn(
    request: &pb::TxnRequest,
    outcome: &Result<pb::TxnResponse, EtcdError>,
    took: Latency,
) {
    if took.is_too_long() {
        let response = outcome.as_ref().map_or_else(
            |_| String::new(),
            |done| {
                let ranges = done.responses.iter().filter_map(|op| match &op.response {
                    Some(response_op::Response::ResponseRange(range)) => {
                        Some(format!("range_response_count:{}", range.kvs.len()))
                    }
                    _ => None,
                });
                let ranges: Vec<_> = ranges.collect();
                format!(
                    "responses:<{}> size:{}",
                    ranges.join(" "),
                    done.encoded_len()
                )
            },
        );
        let error = outcome.as_ref().err().map(ToString::to_string);
        too_long(
            took,
            "read-only txn ",
            &txn(request),
            &response,
            error.as_deref(),
        );
    }
}

fn too_long(took: Latency, prefix: &str, request: &str, response: &str, error: Option<&str>) {
    let mut fields: Vec<(&str, Value)> = vec![
        ("took", field(go::duration(took.elapsed))),
        (
            "expected-duration",
            field(go::duration(took.threshold.max(Duration::ZERO))),
        ),
        ("prefix", field(prefix)),
        ("request", field(request)),
        ("response", field(response)),
    ];
    fields.extend(error.map(|error| ("error", field(error))));
    let message = "apply request took too long";
    super::write(
        super::Level::Warn,
        None,
        "etcdserver/util.go:170",
        message,
        &fields,
    );
}

/// etcd's internal text for an error, which may differ from what clients see.
fn internal_message(error: &mvcc::Error) -> String {
    use mvcc::Error as E;
    let own = match error {
        E::LeaseNotFound => "lease not found",
        E::LeaseExists => "lease already exists",
        E::LeaseTtlTooLarge => "too large lease TTL",
        E::AuthNotEnabled => "auth: authentication is not enabled",
        E::RootUserNotExist => "auth: root user does not exist",
        E::RootRoleNotExist => "auth: root user does not have root role",
        E::UserExists => "auth: user already exists",
        E::UserEmpty => "auth: user name is empty",
        E::UserNotFound => "auth: user not found",
        E::RoleExists => "auth: role already exists",
        E::RoleNotFound => "auth: role not found",
        E::RoleEmpty => "auth: role name is empty",
        E::PermissionDenied => "auth: permission denied",
        E::RoleNotGranted => "auth: role is not granted to the user",
        E::PermissionNotGranted => "auth: permission is not granted to the role",
        E::InvalidAuthManagement => "auth: invalid auth management",
        E::AuthOldRevision => "auth: revision in header is old",
        E::Compacted => "mvcc: required revision has been compacted",
        E::FutureRevision => "mvcc: required revision is a future revision",
        E::NoSpace => "mvcc: database space exceeded",
        other => return other.to_string(),
    };
    own.to_owned()
}

/// A response's encoded size.
fn size(response: &Response) -> Option<usize> {
    Some(match response {
        Response::Range(answer) => answer.encoded_len(),
        Response::Put(answer) => answer.encoded_len(),
        Response::DeleteRange(answer) => answer.encoded_len(),
        Response::Txn(answer) => answer.encoded_len(),
        Response::Compaction(answer) => answer.encoded_len(),
        Response::LeaseGrant(answer) => answer.encoded_len(),
        Response::LeaseRevoke(answer) => answer.encoded_len(),
        Response::LeaseCheckpoint(answer) => answer.encoded_len(),
        Response::Alarm(answer) => answer.encoded_len(),
        Response::Authenticate(answer) => answer.encoded_len(),
        Response::AuthEnable(answer) => answer.encoded_len(),
        Response::AuthDisable(answer) => answer.encoded_len(),
        Response::AuthStatus(answer) => answer.encoded_len(),
        Response::UserAdd(answer) => answer.encoded_len(),
        Response::UserDelete(answer) => answer.encoded_len(),
        Response::UserChangePassword(answer) => answer.encoded_len(),
        Response::UserGrantRole(answer) => answer.encoded_len(),
        Response::UserRevokeRole(answer) => answer.encoded_len(),
        Response::UserGet(answer) => answer.encoded_len(),
        Response::UserList(answer) => answer.encoded_len(),
        Response::RoleAdd(answer) => answer.encoded_len(),
        Response::RoleDelete(answer) => answer.encoded_len(),
        Response::RoleGrantPermission(answer) => answer.encoded_len(),
        Response::RoleRevokePermission(answer) => answer.encoded_len(),
        Response::RoleGet(answer) => answer.encoded_len(),
        Response::RoleList(answer) => answer.encoded_len(),
        // No response, or a v2 response, which isn't protobuf.
        _ => return None,
    })
}

/// A log entry.
fn entry(request: &InternalRaftRequest) -> String {
    let header = request.header.clone().unwrap_or_default();
    let header = text(".etcdserverpb.RequestHeader", &header);
    let rest = if let Some(grant) = &request.lease_grant {
        format!(
            "lease_grant:<ttl:{}-second id:{:016x}>",
            grant.ttl, grant.id
        )
    } else if let Some(revoke) = &request.lease_revoke {
        format!("lease_revoke:<id:{:016x}>", revoke.id)
    } else if let Some(login) = &request.authenticate {
        let (name, token) = (&login.name, &login.simple_token);
        format!("authenticate:<name:{name} simple_token:{token}>")
    } else if let Some(add) = &request.auth_user_add {
        format!("auth_user_add:<name:{}>", add.name)
    } else if let Some(change) = &request.auth_user_change_password {
        format!("auth_user_change_password:<name:{}>", change.name)
    } else if let Some(put) = &request.put {
        format!("put:<{}>", text(".etcdserverpb.PutRequest", put))
    } else if let Some(request) = &request.txn {
        format!("txn:<{}>", txn(request))
    } else {
        return text(".etcdserverpb.InternalRaftRequest", request);
    };
    format!("header:<{header}> {rest}")
}

fn txn(request: &pb::TxnRequest) -> String {
    let operations = |list: &[pb::RequestOp]| {
        let shown: Vec<_> = list.iter().map(operation).collect();
        shown.join(" ")
    };
    let compare = request.compare.iter();
    let compare: Vec<_> = compare
        .map(|compare| text(".etcdserverpb.Compare", compare))
        .collect();
    format!(
        "compare:<{}> success:<{}> failure:<{}>",
        compare.join(" "),
        operations(&request.success),
        operations(&request.failure)
    )
}

fn operation(operation: &pb::RequestOp) -> String {
    match &operation.request {
        Some(request_op::Request::RequestPut(put)) => {
            format!("request_put:<{}>", text(".etcdserverpb.PutRequest", put))
        }
        Some(request_op::Request::RequestTxn(request)) => {
            format!("request_txn:<{}>", txn(request))
        }
        _ => text(".etcdserverpb.RequestOp", operation),
    }
}

/// A message in protobuf's compact text format, with a space after each field.
fn text(type_name: &str, message: &impl Message) -> String {
    fields(
        Schema::get(),
        type_name,
        Bytes::from(message.encode_to_vec()),
    )
}

fn fields(schema: &Schema, type_name: &str, mut bytes: Bytes) -> String {
    let Some(shape) = schema.message(type_name) else {
        return String::new();
    };
    // In declaration order, which differs from field number order.
    let mut found: Vec<(usize, String)> = Vec::new();
    while let Ok((number, wire_type)) = decode_key(&mut bytes) {
        let value = match wire_type {
            WireType::Varint => decode_varint(&mut bytes).ok().map(Scalar::Number),
            WireType::LengthDelimited => decode_varint(&mut bytes)
                .ok()
                .and_then(|length| usize::try_from(length).ok())
                .filter(|length| *length <= bytes.remaining())
                .map(|length| Scalar::Bytes(bytes.split_to(length))),
            // No message of this API has others.
            _ => None,
        };
        let Some(value) = value else { break };
        let place = shape.fields.iter().position(|field| field.number == number);
        if let Some(place) = place {
            found.push((place, shown(schema, &shape.fields[place], value)));
        }
    }
    found.sort_by_key(|(place, _)| *place);
    found.into_iter().map(|(_, text)| text).collect()
}

enum Scalar {
    Number(u64),
    Bytes(Bytes),
}

fn shown(schema: &Schema, field: &Field, value: Scalar) -> String {
    let name = &field.name;
    match (field.kind, value) {
        (Type::Message, Scalar::Bytes(inner)) => {
            format!("{name}:<{}> ", fields(schema, &field.type_name, inner))
        }
        (Type::Bytes, Scalar::Bytes(value)) if name == "value" => {
            format!("value_size:{} ", value.len())
        }
        (_, Scalar::Bytes(value)) => format!("{name}:{} ", quoted(&value)),
        (Type::Bool, Scalar::Number(number)) => format!("{name}:{} ", number != 0),
        (Type::Uint64 | Type::Uint32, Scalar::Number(number)) => format!("{name}:{number} "),
        (Type::Enum, Scalar::Number(number)) => {
            let number = i32::try_from(number).unwrap_or_default();
            match schema.enum_name(&field.type_name, number) {
                Some(word) => format!("{name}:{word} "),
                None => format!("{name}:{number} "),
            }
        }
        (_, Scalar::Number(number)) => format!("{name}:{} ", number.cast_signed()),
    }
}

/// Quotes bytes with C escapes.
fn quoted(bytes: &[u8]) -> String {
    let mut out = String::from('"');
    for byte in bytes {
        match byte {
            b'\n' => out.push_str("\\n"),
            b'\r' => out.push_str("\\r"),
            b'\t' => out.push_str("\\t"),
            b'"' => out.push_str("\\\""),
            b'\\' => out.push_str("\\\\"),
            0x20..0x7f => out.push(char::from(*byte)),
            // Writing to a string does not fail.
            _ => drop(write!(out, "\\{byte:03o}")),
        }
    }
    out.push('"');
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(fill: impl FnOnce(&mut InternalRaftRequest)) -> InternalRaftRequest {
        let mut request = InternalRaftRequest {
            header: Some(pb::RequestHeader {
                id: 7,
                ..Default::default()
            }),
            ..Default::default()
        };
        fill(&mut request);
        request
    }

    fn put(key: &'static [u8], value: &'static [u8]) -> pb::PutRequest {
        pb::PutRequest {
            key: key.into(),
            value: value.into(),
            ..Default::default()
        }
    }

    /// The texts are those of the reference's log.
    #[test]
    fn entries_are_logged_like_upstream() {
        let range = |key: &'static [u8]| pb::RequestOp {
            request: Some(request_op::Request::RequestRange(pb::RangeRequest {
                key: key.into(),
                ..Default::default()
            })),
        };
        let txn = pb::TxnRequest {
            compare: vec![
                pb::Compare {
                    target: 3,
                    key: b"b"[..].into(),
                    target_union: Some(pb::compare::TargetUnion::Value(b"zz"[..].into())),
                    ..Default::default()
                },
                pb::Compare {
                    result: 1,
                    target: 2,
                    key: b"b"[..].into(),
                    target_union: Some(pb::compare::TargetUnion::ModRevision(3)),
                    ..Default::default()
                },
            ],
            success: vec![
                pb::RequestOp {
                    request: Some(request_op::Request::RequestPut(put(b"c", b"d"))),
                },
                range(b"c"),
            ],
            failure: vec![range(b"c"), range(b"b")],
        };
        for (request, text) in [
            (
                request(|r| {
                    r.put = Some(pb::PutRequest {
                        prev_kv: true,
                        ..put(b"a", b"x\ny")
                    });
                }),
                r#"header:<ID:7 > put:<key:"a" value_size:3 prev_kv:true >"#,
            ),
            (
                request(|r| r.put = Some(put(b"k\x01\xff\"q\xc3\xa9", b""))),
                r#"header:<ID:7 > put:<key:"k\001\377\"q\303\251" >"#,
            ),
            (
                request(|r| {
                    r.delete_range = Some(pb::DeleteRangeRequest {
                        key: b"a"[..].into(),
                        ..Default::default()
                    });
                }),
                r#"header:<ID:7 > delete_range:<key:"a" > "#,
            ),
            (
                request(|r| r.lease_grant = Some(pb::LeaseGrantRequest { ttl: 60, id: 0x1a })),
                "header:<ID:7 > lease_grant:<ttl:60-second id:000000000000001a>",
            ),
            (
                request(|r| r.alarm = Some(pb::AlarmRequest::default())),
                "header:<ID:7 > alarm:<> ",
            ),
            (
                request(|r| r.txn = Some(txn)),
                "header:<ID:7 > txn:<compare:<target:VALUE key:\"b\" value_size:2  result:GREATER \
                 target:MOD key:\"b\" mod_revision:3 > success:<request_put:<key:\"c\" value_size:1 \
                 > request_range:<key:\"c\" > > failure:<request_range:<key:\"c\" >  \
                 request_range:<key:\"b\" > >>",
            ),
        ] {
            assert_eq!(entry(&request), text);
        }
    }
}
