//! Writes to an etcd cluster while it fails, and checks that nothing acknowledged is lost.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use serde_json::json;
use testkit::eventually;

use crate::support::endpoint::{Endpoint, base64};
use crate::support::etcd::Cluster;

/// Writes new keys through the members in turn until `stop` is set, and returns the acknowledged
/// ones. Requests that are lost with a leader time out quickly.
pub fn write(
    writer: usize,
    members: &[Endpoint],
    stop: &AtomicBool,
    count: &AtomicUsize,
    pause: Duration,
) -> Vec<String> {
    // It grows while writes time out, so that a slow machine makes progress too.
    const MIN_TIMEOUT: Duration = Duration::from_millis(300);
    let mut timeout = MIN_TIMEOUT;
    let mut acknowledged = Vec::new();
    let mut next = 0;
    while !stop.load(Ordering::SeqCst) {
        let key = format!("{writer}-{next:06}");
        let put = json!({"key": base64(&key), "value": base64(&key)});
        let member = &members[(writer + next) % members.len()];
        next += 1;
        match member.post_within(timeout, "/v3/kv/put", &put) {
            Ok(_) => {
                acknowledged.push(key);
                timeout = MIN_TIMEOUT;
                count.fetch_add(1, Ordering::SeqCst);
                thread::sleep(pause);
            }
            Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => timeout += MIN_TIMEOUT,
            Err(_) => thread::sleep(Duration::from_millis(10)),
        }
    }
    acknowledged
}

/// A member has every acknowledged key.
pub fn expect_all(cluster: &Cluster, at: usize, acknowledged: &[String]) {
    let all = json!({"key": base64("0"), "range_end": base64("9"), "keys_only": true});
    let range = eventually("all keys", || {
        cluster
            .endpoint(at)
            .post("/v3/kv/range", &all)
            .map_err(|error| format!("m{at}: {error}; {}", cluster.logs()))
    });
    let kvs = range["kvs"].as_array().map_or(&[][..], Vec::as_slice);
    let keys: BTreeSet<&str> = kvs.iter().filter_map(|kv| kv["key"].as_str()).collect();
    let lost: Vec<_> = acknowledged
        .iter()
        .filter(|key| !keys.contains(base64(key).as_str()))
        .collect();
    assert!(lost.is_empty(), "m{at} lost {lost:?}; {}", cluster.logs());
}
