//! Random requests, from a seed so that a failure can be repeated.

use super::super::*;

/// A small generator with a seed, so that a failure can be repeated.
pub(crate) struct Rng(pub u64);

impl Rng {
    pub(crate) fn roll(&mut self, below: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6364136223846793005)
            .wrapping_add(1442695040888963407);
        (self.0 >> 33) % below
    }

    pub(crate) fn key(&mut self) -> String {
        format!("k{:02}", self.roll(15))
    }
}

pub(crate) fn random_txn(rng: &mut Rng, depth: u64) -> pb::TxnRequest {
    use pb::compare::{CompareTarget, TargetUnion};
    let mut txn = pb::TxnRequest::default();
    for _ in 0..rng.roll(3) {
        let number = rng.roll(6) as i64;
        let (target, union) = match rng.roll(5) {
            0 => (CompareTarget::Version, TargetUnion::Version(number)),
            1 => (
                CompareTarget::Create,
                TargetUnion::CreateRevision(number * 9),
            ),
            2 => (CompareTarget::Mod, TargetUnion::ModRevision(number * 9)),
            3 => (CompareTarget::Lease, TargetUnion::Lease(number)),
            _ => (CompareTarget::Value, TargetUnion::Value("v3".into())),
        };
        txn.compare.push(pb::Compare {
            key: rng.key().into(),
            range_end: if rng.roll(4) == 0 {
                "k99".into()
            } else {
                "".into()
            },
            target: target.into(),
            result: rng.roll(4) as i32,
            target_union: Some(union),
        });
    }
    let mut fill = |ops: &mut Vec<pb::RequestOp>| {
        for _ in 0..rng.roll(4) {
            ops.push(op(match rng.roll(if depth == 0 { 5 } else { 6 }) {
                0 => Op::RequestRange(range(&rng.key(), "k99")),
                1 => Op::RequestDeleteRange(delete(&rng.key(), "")),
                2 => Op::RequestDeleteRange(pb::DeleteRangeRequest {
                    prev_kv: true,
                    ..delete(&rng.key(), &rng.key())
                }),
                5 => Op::RequestTxn(random_txn(rng, depth - 1)),
                _ => Op::RequestPut(random_put(rng)),
            }));
        }
    };
    fill(&mut txn.success);
    fill(&mut txn.failure);
    txn
}

pub(crate) fn random_put(rng: &mut Rng) -> pb::PutRequest {
    let mut request = put(&rng.key(), &format!("v{}", rng.roll(9)));
    match rng.roll(10) {
        0 => {
            request.ignore_value = true;
            request.value = bytes::Bytes::new();
        }
        1 => request.ignore_lease = true,
        2 => request.prev_kv = true,
        3 | 4 => request.lease = rng.roll(6) as i64,
        _ => {}
    }
    request
}
