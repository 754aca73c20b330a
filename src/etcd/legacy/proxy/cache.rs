//! The cache for serializable reads. As in etcd, only writes through this proxy invalidate it.
//! Unlike there, a response is only served to the credentials that fetched it.

use std::collections::VecDeque;

use bytes::Bytes;
use http::HeaderMap;
use wire::etcdserverpb::RangeRequest;

const MAX_ENTRIES: usize = 2048;
const MAX_BYTES: usize = 128 << 20;

struct Entry {
    request: RangeRequest,
    metadata: HeaderMap,
    response: Bytes,
}

#[derive(Default)]
pub(crate) struct Cache {
    /// The most recently used first.
    entries: VecDeque<Entry>,
    /// Counts invalidations. A read during which it changed may be stale already.
    pub generation: u64,
}

/// Whether `key` is not beyond a range, given as in a request.
fn reaches(start: &[u8], end: &[u8], key: &[u8]) -> bool {
    match end {
        [] => key <= start,
        [0] => true,
        end => key < end,
    }
}

impl Cache {
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    fn take(&mut self, request: &RangeRequest, metadata: &HeaderMap) -> Option<Entry> {
        let at = self
            .entries
            .iter()
            .position(|entry| entry.request == *request && entry.metadata == *metadata)?;
        self.entries.remove(at)
    }

    pub(crate) fn get(&mut self, request: &RangeRequest, metadata: &HeaderMap) -> Option<Bytes> {
        let entry = self.take(request, metadata)?;
        let response = entry.response.clone();
        self.entries.push_front(entry);
        Some(response)
    }

    /// `generation` is from before the read. Linearizable reads also refresh the cache.
    pub(crate) fn insert(
        &mut self,
        mut request: RangeRequest,
        metadata: &HeaderMap,
        response: Bytes,
        generation: u64,
    ) {
        request.serializable = true;
        self.take(&request, metadata);
        if generation != self.generation {
            return;
        }
        self.entries.push_front(Entry {
            request,
            metadata: metadata.clone(),
            response,
        });
        self.entries.truncate(MAX_ENTRIES);
        let mut total = 0;
        self.entries.retain(
            |Entry {
                 request, response, ..
             }| {
                total += request.key.len() + request.range_end.len() + response.len();
                total <= MAX_BYTES
            },
        );
    }

    /// Drops reads of the latest revision that overlap a range.
    pub(crate) fn invalidate(&mut self, key: &[u8], end: &[u8]) {
        self.generation += 1;
        self.entries.retain(|Entry { request, .. }| {
            request.revision > 0
                || !(reaches(key, end, &request.key)
                    && reaches(&request.key, &request.range_end, key))
        });
    }

    /// Drops reads of compacted revisions.
    pub(crate) fn compact(&mut self, revision: i64) {
        self.generation += 1;
        self.entries
            .retain(|entry| !(1..revision).contains(&entry.request.revision));
    }
}
