//! Constructors for the requests that several programs build.

use bytes::Bytes;

use crate::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, ResponseOp,
    compare::{CompareResult, CompareTarget, TargetUnion},
    range_request::{SortOrder, SortTarget},
    request_op::Request,
    response_op::Response,
};
use crate::mvccpb::KeyValue;

/// The end of the range of all keys that begin with `prefix`; `\0` if the range has no end.
pub fn prefix_end(prefix: &[u8]) -> Vec<u8> {
    match prefix.iter().rposition(|byte| *byte < 0xff) {
        Some(at) => [&prefix[..at], &[prefix[at] + 1]].concat(),
        None => vec![0],
    }
}

/// Reads one key.
pub fn get(key: &[u8]) -> RangeRequest {
    RangeRequest {
        key: Bytes::copy_from_slice(key),
        ..Default::default()
    }
}

/// Reads the oldest key of a prefix.
pub fn oldest(prefix: &[u8]) -> RangeRequest {
    RangeRequest {
        range_end: prefix_end(prefix).into(),
        limit: 1,
        sort_order: SortOrder::Ascend.into(),
        sort_target: SortTarget::Create.into(),
        ..get(prefix)
    }
}

/// A compare that succeeds if the key was created at `revision`; 0 means it doesn't exist.
pub fn created_at(key: &[u8], revision: i64) -> Compare {
    Compare {
        result: CompareResult::Equal.into(),
        target: CompareTarget::Create.into(),
        key: Bytes::copy_from_slice(key),
        target_union: Some(TargetUnion::CreateRevision(revision)),
        ..Default::default()
    }
}

/// A put within a transaction; lease 0 is none.
pub fn put_op(key: &[u8], value: &[u8], lease: i64) -> RequestOp {
    op(Request::RequestPut(PutRequest {
        key: Bytes::copy_from_slice(key),
        value: Bytes::copy_from_slice(value),
        lease,
        ..Default::default()
    }))
}

/// A range within a transaction.
pub fn range_op(request: RangeRequest) -> RequestOp {
    op(Request::RequestRange(request))
}

/// The deletion of one key within a transaction.
pub fn delete_op(key: &[u8]) -> RequestOp {
    op(Request::RequestDeleteRange(DeleteRangeRequest {
        key: Bytes::copy_from_slice(key),
        ..Default::default()
    }))
}

fn op(request: Request) -> RequestOp {
    RequestOp {
        request: Some(request),
    }
}

/// The first key of the range at index `at` of a transaction's responses.
pub fn first_kv(responses: &[ResponseOp], at: usize) -> Option<&KeyValue> {
    match responses.get(at)?.response.as_ref()? {
        Response::ResponseRange(range) => range.kvs.first(),
        _ => None,
    }
}
