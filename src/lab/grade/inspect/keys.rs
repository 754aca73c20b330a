//! Lists keys, a page at a time.

use wire::{etcdserverpb::RangeRequest, mvccpb::KeyValue, request::prefix_end};

use super::{
    members::Reader,
    readable::{escape, unescape},
    types::{Entry, Keys, KeysQuery},
};

const PAGE_ENTRIES: usize = 200;

/// How many keys one request fetches. The rest of a larger directory is counted, not read.
const BATCH_KEYS: i64 = 1000;

/// Reads one page, all of it at the same revision.
pub(crate) async fn read(member: &Reader, query: &KeysQuery) -> Result<Keys, String> {
    let revision = member.revision(query.revision)?;
    let request = |prefix: &[u8], from: &[u8]| RangeRequest {
        // No key is empty, and etcd refuses that as the start of a range.
        key: prefix.max(from).max(b"\0".as_slice()).to_vec().into(),
        range_end: prefix_end(prefix).into(),
        revision,
        limit: BATCH_KEYS,
        keys_only: true,
        ..RangeRequest::default()
    };
    let count = async |prefix: &[u8]| {
        let mut request = request(prefix, prefix);
        request.count_only = true;
        member.range(request).await.map(|response| response.count)
    };
    let prefix = unescape(&query.prefix);
    let mut from = unescape(query.from.as_deref().unwrap_or_default());
    let mut entries = Vec::new();
    while entries.len() <= PAGE_ENTRIES {
        let batch = member.range(request(&prefix, &from)).await?;
        for stored in &batch.kvs {
            add(
                &mut entries,
                stored,
                query.directories.then_some(prefix.len()),
            );
        }
        from = match entries.last_mut().filter(|_| batch.more) {
            None => break,
            Some(Entry::Key { key, .. }) => [unescape(key), vec![0]].concat(),
            Some(Entry::Directory { prefix, count: all }) => {
                let directory = unescape(prefix);
                *all = count(&directory).await?;
                prefix_end(&directory)
            }
        };
    }
    let next = entries.drain(entries.len().min(PAGE_ENTRIES)..).next();
    Ok(Keys {
        source: member.source.clone(),
        count: count(&prefix).await?,
        entries,
        next: next.map(|(Entry::Key { key, .. } | Entry::Directory { prefix: key, .. })| key),
    })
}

/// Adds the next key. If it has a `/` after the first `depth` bytes, it counts for that directory.
fn add(entries: &mut Vec<Entry>, stored: &KeyValue, depth: Option<usize>) {
    let key = &stored.key;
    let slash = depth.and_then(|depth| (depth..key.len()).find(|at| key[*at] == b'/'));
    match (slash.map(|at| escape(&key[..=at])), entries.last_mut()) {
        (Some(own), Some(Entry::Directory { prefix, count })) if own == *prefix => *count += 1,
        (Some(prefix), _) => entries.push(Entry::Directory { prefix, count: 1 }),
        (None, _) => entries.push(Entry::Key {
            key: escape(key),
            create_revision: stored.create_revision,
            mod_revision: stored.mod_revision,
            version: stored.version,
        }),
    }
}
