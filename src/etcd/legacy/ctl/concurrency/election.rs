//! Leader election, as in `election.go`.

use etcd_ctl::{
    client::{Client, RpcError, WatchEvent, Watcher},
    exit::Outcome,
};
use wire::etcdserverpb as pb;
use wire::mvccpb::KeyValue;
use wire::request::{self, created_at, delete_op, first_kv, oldest, prefix_end, put_op, range_op};

use super::{CLEANUP_TIMEOUT, Error, Lease, get, is_delete, own_key, txn, wait_for_older};

/// A named election.
pub(crate) struct Election<'a> {
    client: &'a Client,
    prefix: Vec<u8>,
}

/// A candidate's key and its create revision.
pub(crate) struct Candidate {
    /// The key.
    pub key: Vec<u8>,
    revision: i64,
}

impl<'a> Election<'a> {
    /// Creates a handle for the named election.
    pub(crate) fn new(client: &'a Client, name: &[u8]) -> Self {
        let mut prefix = name.to_vec();
        prefix.push(b'/');
        Self { client, prefix }
    }

    /// Campaigns until elected or `interrupted`.
    pub(crate) async fn campaign(
        &self,
        lease: &Lease,
        proposal: &[u8],
        interrupted: impl Future<Output = ()>,
    ) -> Result<Candidate, Error> {
        let candidate = self.register_candidate(lease, proposal).await?;
        let won = tokio::select! {
            won = wait_for_older(self.client, &self.prefix, candidate.revision - 1) => won,
            () = interrupted => Err(Error::Interrupted),
        };
        if won == Err(Error::Interrupted) {
            // Resign now rather than wait for the lease to expire.
            let _ = tokio::time::timeout(CLEANUP_TIMEOUT, self.resign(&candidate)).await;
        }
        won.map(|()| candidate)
    }

    async fn register_candidate(&self, lease: &Lease, proposal: &[u8]) -> Result<Candidate, Error> {
        let key = own_key(&self.prefix, lease.id);
        let own = request::get(&key);
        let request = pb::TxnRequest {
            compare: vec![created_at(&key, 0)],
            success: vec![put_op(&key, proposal, lease.id)],
            failure: vec![range_op(own)],
        };
        let response = txn(self.client, request).await?;
        let mut candidate = Candidate {
            key,
            revision: response.header.map_or(0, |header| header.revision),
        };
        if response.succeeded {
            return Ok(candidate);
        }
        let own = first_kv(&response.responses, 0);
        candidate.revision = own.map_or(0, |kv| kv.create_revision);
        if own.is_none_or(|kv| kv.value[..] != *proposal)
            && let Err(error) = self.proclaim(&candidate, lease, proposal).await
        {
            let _ = self.resign(&candidate).await;
            return Err(error);
        }
        Ok(candidate)
    }

    /// Updates the candidate's value.
    async fn proclaim(
        &self,
        candidate: &Candidate,
        lease: &Lease,
        proposal: &[u8],
    ) -> Result<(), Error> {
        let request = pb::TxnRequest {
            compare: vec![created_at(&candidate.key, candidate.revision)],
            success: vec![put_op(&candidate.key, proposal, lease.id)],
            failure: Vec::new(),
        };
        match txn(self.client, request).await?.succeeded {
            true => Ok(()),
            false => Err(Error::NotLeader),
        }
    }

    /// Withdraws from the election.
    pub(crate) async fn resign(&self, candidate: &Candidate) -> Result<(), RpcError> {
        let request = pb::TxnRequest {
            compare: vec![created_at(&candidate.key, candidate.revision)],
            success: vec![delete_op(&candidate.key)],
            failure: Vec::new(),
        };
        txn(self.client, request).await.map(|_| ())
    }

    /// Calls `tell` with each leader's proclamations, until the watch or `tell` fails.
    pub(crate) async fn observe(
        &self,
        mut tell: impl FnMut(&pb::RangeResponse) -> Outcome,
    ) -> Result<Outcome, RpcError> {
        loop {
            let mut response = get(self.client, oldest(&self.prefix)).await?;
            let now = response.header.unwrap_or_default();
            let (mut header, leader) = match response.kvs.first() {
                Some(leader) => (now, leader.clone()),
                None => {
                    let Some(found) = self.wait_for_first(now.revision).await? else {
                        return Ok(Ok(()));
                    };
                    found
                }
            };
            if let Err(exit) = tell(&pb::RangeResponse {
                header: Some(header),
                kvs: vec![leader.clone()],
                ..Default::default()
            }) {
                return Ok(Err(exit));
            }
            header.revision += 1;
            let mut watcher = self.watch(leader.key.to_vec(), Vec::new(), header.revision);
            let mut leads = true;
            while leads {
                let Some(changes) = events(&mut watcher).await? else {
                    return Ok(Ok(()));
                };
                for event in &changes.events {
                    if is_delete(event) {
                        leads = false;
                        break;
                    }
                    response.header = changes.header;
                    response.kvs = event.kv.iter().cloned().collect();
                    if let Err(exit) = tell(&response) {
                        return Ok(Err(exit));
                    }
                }
            }
        }
    }

    /// Waits for the first candidate; `None` if the watch ends first.
    async fn wait_for_first(
        &self,
        revision: i64,
    ) -> Result<Option<(pb::ResponseHeader, KeyValue)>, RpcError> {
        let end = prefix_end(&self.prefix);
        let mut watcher = self.watch(self.prefix.clone(), end, revision);
        while let Some(changes) = events(&mut watcher).await? {
            let put = changes.events.iter().find(|event| !is_delete(event));
            if let Some(kv) = put.and_then(|event| event.kv.clone()) {
                let header = pb::ResponseHeader {
                    revision: kv.mod_revision,
                    ..changes.header.unwrap_or_default()
                };
                return Ok(Some((header, kv)));
            }
        }
        Ok(None)
    }

    fn watch(&self, key: Vec<u8>, range_end: Vec<u8>, revision: i64) -> Watcher<'a> {
        let mut watcher = Watcher::new(self.client);
        watcher.add(pb::WatchCreateRequest {
            key: key.into(),
            range_end: range_end.into(),
            start_revision: revision,
            ..Default::default()
        });
        watcher
    }
}

/// The next changes; `None` when the watch has ended.
async fn events(watcher: &mut Watcher<'_>) -> Result<Option<pb::WatchResponse>, RpcError> {
    if !watcher.is_active() {
        return Ok(None);
    }
    match watcher.next().await? {
        WatchEvent::Ended { .. } => Ok(None),
        WatchEvent::Response { response, .. } => Ok(Some(response)),
    }
}
