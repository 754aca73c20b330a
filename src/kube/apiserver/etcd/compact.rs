//! Periodic compaction, with the protocol of Kubernetes (`storage/etcd3/compact.go`).
//!
//! In each round, the API servers race to increase the version of one key. The winner compacts up
//! to the revision that it saw in the previous round, so a full interval of history always remains.

use std::time::Duration;

use wire::etcdserverpb as pb;

use super::{Etcd, EtcdError, WriteResult};

const KEY: &str = "compact_rev_key";

/// What a server saw in a round; zero before the first.
#[derive(Clone, Copy, Default)]
struct Round {
    key_version: i64,
    revision: i64,
}

impl Etcd {
    /// Compacts for as long as the server runs; never if `interval` is zero.
    pub(crate) async fn compact_every(self, interval: Duration) {
        let mut last = Round::default();
        while !interval.is_zero() {
            tokio::time::sleep(interval).await;
            if let Err(error) = self.compact(&mut last).await {
                let address = &self.target().address;
                component::log::error(
                    "compact.go",
                    &format!("etcd: endpoint ([{address}]) compact failed: {error}"),
                );
            }
        }
    }

    async fn compact(&self, last: &mut Round) -> Result<(), EtcdError> {
        let Round {
            key_version,
            revision,
        } = *last;
        let (pair, current) = self.get(KEY).await?;
        let (version, modified) = pair.map_or((0, 0), |pair| (pair.version, pair.mod_revision));
        *last = Round {
            key_version: version,
            revision: current,
        };
        if version != key_version {
            return Ok(());
        }
        let value = revision.to_string().into_bytes();
        let WriteResult::Done(current) = self.put(KEY, value, modified, 0).await? else {
            return Ok(());
        };
        *last = Round {
            key_version: version + 1,
            revision: current,
        };
        if revision > 0 {
            let request = pb::CompactionRequest {
                revision,
                physical: false,
            };
            let compact = |channel| async move {
                pb::kv_client::KvClient::new(channel).compact(request).await
            };
            self.call(self.timeout, compact).await?;
        }
        Ok(())
    }
}
