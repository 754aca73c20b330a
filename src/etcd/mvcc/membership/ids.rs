//! Member and cluster IDs (`api/membership/member.go`, `cluster.go`).

use sha1::{Digest as _, Sha1};

/// A member's ID: the first eight bytes of the SHA-1 of its sorted peer URLs, the cluster token
/// and, for a member added to a running cluster, the Unix time in seconds when it was added.
pub fn member_id(peer_urls: &[String], token: &str, added_unix: Option<i64>) -> u64 {
    let mut urls: Vec<&str> = peer_urls.iter().map(String::as_str).collect();
    urls.sort_unstable();
    let mut text = urls.concat();
    text.push_str(token);
    if let Some(seconds) = added_unix {
        text.push_str(&seconds.to_string());
    }
    hash(text.as_bytes())
}

/// A cluster's ID: the first eight bytes of the SHA-1 of its initial members' sorted IDs.
pub fn cluster_id(member_ids: impl IntoIterator<Item = u64>) -> u64 {
    let mut ids: Vec<u64> = member_ids.into_iter().collect();
    ids.sort_unstable();
    let bytes: Vec<u8> = ids.iter().flat_map(|id| id.to_be_bytes()).collect();
    hash(&bytes)
}

fn hash(data: &[u8]) -> u64 {
    let digest = Sha1::digest(data);
    u64::from_be_bytes(std::array::from_fn(|at| digest[at]))
}
