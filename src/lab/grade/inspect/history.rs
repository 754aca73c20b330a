//! Reads a key's value and its changes. Only a watch shows those from before a deletion.

use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use wire::{
    etcdserverpb::{
        RangeRequest, WatchCreateRequest, WatchProgressRequest, WatchRequest,
        watch_client::WatchClient, watch_request::RequestUnion,
    },
    mvccpb::{KeyValue, event::EventType},
    request::get,
};

use super::{
    members::{MAX_RESPONSE_BYTES, Reader},
    readable::{self, unescape},
    types::{Change, ChangeKind, History, HistoryQuery},
};
use crate::live::error_message;

const MAX_CHANGES: usize = 100;

/// etcd ignores a request for progress while a watch is catching up, so it is repeated.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(20);

/// How a watch ended.
enum Replay {
    /// With these changes, oldest first.
    Complete(Vec<Change>),
    /// It has to start at this revision.
    Compacted(i64),
}

/// Reads all that `member` still knows of a key.
pub(crate) async fn read(member: &Reader, query: &HistoryQuery) -> Result<History, String> {
    let key = unescape(&query.key);
    let at = async |revision| {
        let request = RangeRequest {
            revision,
            ..get(&key)
        };
        member.range(request).await.map(|mut found| found.kvs.pop())
    };
    let wanted = member.revision(query.revision)?;
    let mut compacted = 0;
    let mut changes = loop {
        match replay(member, &key, compacted.max(1)).await? {
            Replay::Complete(changes) => break changes,
            Replay::Compacted(revision) => compacted = revision,
        }
    };
    // A compaction keeps the version that was current, but no watch delivers it.
    let kept = match compacted {
        0 => None,
        _ => at(compacted).await?,
    };
    let kept = kept.filter(|kept| kept.mod_revision < compacted);
    changes.splice(..0, kept.as_ref().map(written));
    let stored = match kept {
        Some(kept) if (kept.mod_revision..compacted).contains(&wanted) => Some(kept),
        _ => at(wanted).await?,
    };
    Ok(History {
        source: member.source.clone(),
        key: query.key.clone(),
        value: stored.as_ref().map(readable::value),
        more_changes: changes.len().saturating_sub(MAX_CHANGES) as u64,
        changes: changes.into_iter().rev().take(MAX_CHANGES).collect(),
        compacted,
    })
}

fn written(stored: &KeyValue) -> Change {
    Change {
        revision: stored.mod_revision,
        kind: match stored.version {
            1 => ChangeKind::Created,
            _ => ChangeKind::Updated,
        },
    }
}

/// Watches `key` from `start_revision` until the watch has caught up.
async fn replay(member: &Reader, key: &[u8], start_revision: i64) -> Result<Replay, String> {
    let create = RequestUnion::CreateRequest(WatchCreateRequest {
        key: key.to_vec().into(),
        start_revision,
        ..WatchCreateRequest::default()
    });
    let progress = stream::repeat(()).then(|()| async {
        tokio::time::sleep(PROGRESS_INTERVAL).await;
        RequestUnion::ProgressRequest(WatchProgressRequest {})
    });
    let requests = stream::iter([create]).chain(progress);
    let requests = requests.map(|request| WatchRequest {
        request_union: Some(request),
    });
    let client = WatchClient::new(member.connection.clone());
    let mut client = client.max_decoding_message_size(MAX_RESPONSE_BYTES);
    let responses = client.watch(requests).await;
    let mut responses = responses.map_err(error_message)?.into_inner();
    let mut changes = Vec::new();
    while let Some(response) = responses.message().await.map_err(error_message)? {
        if response.compact_revision > 0 {
            return Ok(Replay::Compacted(response.compact_revision));
        } else if response.canceled {
            return Err(response.cancel_reason);
        } else if response.events.is_empty() && !response.created {
            return Ok(Replay::Complete(changes));
        }
        changes.extend(response.events.iter().filter_map(|event| {
            let mut change = written(event.kv.as_ref()?);
            if event.r#type() == EventType::Delete {
                change.kind = ChangeKind::Deleted;
            }
            Some(change)
        }));
    }
    Err("the member ended the watch".into())
}
