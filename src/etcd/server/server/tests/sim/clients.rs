//! Clients that read, write and compact a few keys, and record what they see.

use bytes::Bytes;
use wire::etcdserverpb::{self as pb, compare, request_op, response_op};

use super::{
    cluster::{healed, request, world},
    history::{Answer, Operation, Request},
};
use crate::server::{Caller, EtcdError, Server};
use crate::testing::executor::{self, MS, chance, pick, random, reached, sleep, trace};

const KEYS: [&str; 4] = ["/ka0", "/ka1", "/kb0", "/kb1"];

/// The end of the range of keys with this prefix.
pub(super) fn range_end(prefix: &[u8]) -> Bytes {
    [prefix, b"~"].concat().into()
}

/// A value for the next operation. Many span sectors, so that writing them can tear.
pub(super) fn unique_value() -> Bytes {
    let number = world(|world| world.history.operations.len());
    format!("{number},").repeat(pick(&[1, 20, 400])).into()
}

pub(super) async fn read_and_write() {
    while !healed() {
        let at = random(0..4) as usize;
        let key = Bytes::from(KEYS[at]);
        let recent = (world(|world| world.history.seen) - random(0..6) as i64).max(1);
        perform(match random(0..10) {
            0..3 => Request::Put {
                key,
                value: unique_value(),
                lease: 0,
            },
            3..5 => Request::Txn {
                keys: [key, KEYS[3 - at].into()],
                value: unique_value(),
                modified_before: recent,
            },
            5 => Request::Delete {
                prefix: key.slice(..pick(&[3, 4])),
            },
            _ => Request::Range {
                prefix: key.slice(..pick(&[1, 4])),
                revision: pick(&[0, 0, 0, recent]),
                serializable: chance(15),
            },
        })
        .await;
        sleep(random(0..pick(&[2, 200]) * MS)).await;
    }
}

pub(super) async fn maintain() {
    while !healed() {
        if chance(30) {
            if request(async |server| server.defragment().await)
                .await
                .is_ok()
            {
                reached("defragmented");
            }
        } else {
            // The checker needs every revision, so only those it has may go.
            let revision = (world(|world| world.history.watched()) - random(0..10) as i64).max(1);
            world(|world| world.history.compacted = world.history.compacted.max(revision));
            let compact = pb::CompactionRequest {
                revision,
                physical: chance(50),
            };
            if request(async move |server| server.compact(&Caller::nobody(), compact).await)
                .await
                .is_ok()
            {
                reached("compacted");
            }
        }
        sleep(random(0..2000 * MS)).await;
    }
}

/// Sends a request to any member, and waits a while for the answer.
pub(super) async fn perform(asked: Request) {
    let number = begin(asked);
    let _ = request(async move |server| complete(&server, number).await).await;
}

/// Adds an operation to the history and returns its number.
pub(super) fn begin(request: Request) -> usize {
    world(|world| {
        let operations = &mut world.history.operations;
        operations.push(Operation {
            request,
            floor: 0,
            answer: None,
        });
        operations.len() - 1
    })
}

/// Runs an operation. Its start and end are taken at the member, which is the strictest choice.
pub(super) async fn complete(server: &Server, number: usize) -> Result<(), EtcdError> {
    let asked = world(|world| {
        let operation = &mut world.history.operations[number];
        operation.floor = world.history.seen;
        operation.request.clone()
    });
    trace(format_args!("operation {number} begins"));
    let answer = send(server, asked.clone())
        .await
        .inspect_err(|error| check_refusal(&asked, error))?;
    trace(format_args!(
        "operation {number} ends at revision {}",
        answer.revision
    ));
    reached(if answer.wrote {
        "write answered"
    } else {
        "read answered"
    });
    executor::digest(answer.revision as u64);
    world(|world| {
        world.history.seen = world.history.seen.max(answer.revision);
        world.history.operations[number].answer = Some(answer);
    });
    Ok(())
}

fn check_refusal(asked: &Request, error: &EtcdError) {
    use mvcc::Error::{Compacted, FutureRevision, LeaseNotFound};
    let EtcdError::State(error) = error else {
        return;
    };
    match (asked, error) {
        (Request::Put { lease, .. }, LeaseNotFound) => world(|world| world.leases.gone(*lease)),
        (Request::Range { revision, .. }, Compacted)
            if (1..world(|world| world.history.compacted)).contains(revision) => {}
        (
            Request::Range {
                serializable: true, ..
            },
            FutureRevision,
        ) => {}
        _ => panic!("linearizability: a valid request was refused: {error}"),
    }
}

async fn send(server: &Server, asked: Request) -> Result<Answer, EtcdError> {
    let caller = Caller::nobody();
    let (header, wrote, found) = match asked {
        Request::Range {
            prefix: key,
            revision,
            serializable,
        } => {
            let range = pb::RangeRequest {
                range_end: if key.len() == KEYS[0].len() {
                    Bytes::new()
                } else {
                    range_end(&key)
                },
                key,
                revision,
                serializable,
                ..Default::default()
            };
            let answer = server.range(&caller, range).await?;
            (answer.header, false, answer.kvs)
        }
        Request::Put { key, value, lease } => {
            let put = pb::PutRequest {
                key,
                value,
                lease,
                prev_kv: true,
                ..Default::default()
            };
            let answer = server.put(&caller, put).await?;
            (answer.header, true, Vec::from_iter(answer.prev_kv))
        }
        Request::Delete { prefix: key } => {
            let delete = pb::DeleteRangeRequest {
                range_end: range_end(&key),
                key,
                prev_kv: true,
            };
            let answer = server.delete_range(&caller, delete).await?;
            (answer.header, answer.deleted > 0, answer.prev_kvs)
        }
        Request::Txn {
            keys,
            value,
            modified_before,
        } => {
            let mut answer = server
                .txn(&caller, txn(keys, &value, modified_before))
                .await?;
            let Some(response_op::Response::ResponseRange(read)) =
                answer.responses.remove(0).response
            else {
                panic!("linearizability: a transaction skipped its read");
            };
            (answer.header, answer.succeeded, read.kvs)
        }
    };
    Ok(Answer {
        revision: header.unwrap().revision,
        wrote,
        found,
    })
}

fn txn(keys: [Bytes; 2], value: &Bytes, modified_before: i64) -> pb::TxnRequest {
    let op = |request| pb::RequestOp {
        request: Some(request),
    };
    let read = op(request_op::Request::RequestRange(pb::RangeRequest {
        key: keys[0].clone(),
        ..Default::default()
    }));
    let compare = pb::Compare {
        key: keys[0].clone(),
        result: compare::CompareResult::Less.into(),
        target: compare::CompareTarget::Mod.into(),
        target_union: Some(compare::TargetUnion::ModRevision(modified_before)),
        ..Default::default()
    };
    let [first, second] = keys.map(|key| {
        op(request_op::Request::RequestPut(pb::PutRequest {
            key,
            value: value.clone(),
            ..Default::default()
        }))
    });
    pb::TxnRequest {
        compare: vec![compare],
        success: vec![read.clone(), first, second],
        failure: vec![read],
    }
}
