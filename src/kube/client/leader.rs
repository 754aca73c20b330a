//! Leader election with a Lease in `kube-system`.
//!
//! Only one process of a component runs on a host, so a lease that an earlier
//! process of this host left behind is taken over at once.

use std::time::Duration;

use component::{Clock, hostname, log, uuid};
use kube_api::object::{self, set, text};
use kube_api::resources;
use serde_json::{Value, json};

use crate::{Client, Error};

const SOURCE: &str = "leaderelection.go";
const LEASE_DURATION: Duration = Duration::from_secs(15);
const RENEW_DEADLINE: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_secs(2);

/// Returns the lease if this process holds it. `held` is the previous result, which saves a read.
async fn try_acquire(
    client: &Client,
    clock: Clock,
    name: &str,
    identity: &str,
    held: Option<Value>,
) -> Result<Option<Value>, Error> {
    let leases = &resources::LEASES;
    let time = clock.now_us();
    let stamp = kube_api::time::rfc3339_micro(time);
    if let Some(mut lease) = held {
        set(&mut lease, "spec.renewTime", json!(stamp));
        if let Ok(lease) = client.update(leases, &lease, "").await {
            return Ok(Some(lease));
        }
    }
    let found = client.get(leases, "kube-system", name).await;
    let mut lease = match found {
        Ok(lease) => lease,
        Err(error) if error.is_not_found() => {
            let lease = json!({"metadata": {"name": name, "namespace": "kube-system"},
                "spec": {"holderIdentity": identity, "leaseDurationSeconds": LEASE_DURATION.as_secs(),
                    "acquireTime": stamp, "renewTime": stamp, "leaseTransitions": 0}});
            return client.create(leases, "kube-system", lease).await.map(Some);
        }
        Err(error) => return Err(error),
    };
    let holder = text(&lease, "spec.holderIdentity").to_string();
    let renewed = kube_api::time::parse_micro(text(&lease, "spec.renewTime")).unwrap_or(0);
    let valid =
        (time - renewed).abs() < i64::try_from(LEASE_DURATION.as_micros()).unwrap_or(i64::MAX);
    let ours = holder == identity;
    let left_behind = holder.split('_').next() == Some(hostname().as_str());
    if !ours && !holder.is_empty() && valid && !left_behind {
        return Ok(None);
    }
    if !ours {
        let count = object::int(&lease, "spec.leaseTransitions").unwrap_or(0);
        let count = i32::try_from(count).unwrap_or(0).saturating_add(1);
        set(&mut lease, "spec.leaseTransitions", json!(count));
        set(&mut lease, "spec.acquireTime", json!(stamp));
        set(&mut lease, "spec.holderIdentity", json!(identity));
    }
    set(&mut lease, "spec.renewTime", json!(stamp));
    client.update(leases, &lease, "").await.map(Some)
}

/// Waits until this process leads, and keeps the lease in the background. Calls `lost`
/// if the lease cannot be renewed.
pub async fn lead(client: &Client, clock: Clock, name: &'static str, lost: fn() -> !) {
    let identity = format!("{}_{}", hostname(), uuid());
    let lock = format!("kube-system/{name}");
    log::info_s(
        SOURCE,
        "Attempting to acquire leader lease...",
        &[("lock", &lock)],
    );
    let mut pause = Duration::from_millis(50);
    loop {
        match try_acquire(client, clock, name, &identity, None).await {
            Ok(Some(_)) => break,
            Ok(None) => tokio::time::sleep(RETRY).await,
            Err(error) => {
                if pause > Duration::from_millis(500) {
                    log_failure(&lock, &error);
                }
                tokio::time::sleep(pause).await;
                pause = (pause * 2).min(RETRY);
            }
        }
    }
    log::info_s(SOURCE, "Successfully acquired lease", &[("lock", &lock)]);
    let client = client.clone();
    tokio::spawn(async move {
        let (mut last, mut held) = (tokio::time::Instant::now(), None);
        loop {
            // Components that renew at the same moment share etcd's writes to the disk.
            let past = Duration::from_secs(clock.now().unsigned_abs() % RETRY.as_secs());
            clock.tick(RETRY - past).await;
            let renewal = try_acquire(&client, clock, name, &identity, held.take());
            let is_taken = match tokio::time::timeout(Duration::from_secs(5), renewal).await {
                Ok(Ok(Some(lease))) => {
                    (last, held) = (tokio::time::Instant::now(), Some(lease));
                    continue;
                }
                Ok(Err(error)) => {
                    log_failure(&lock, &error);
                    false
                }
                outcome => outcome.is_ok(),
            };
            if is_taken || last.elapsed() > RENEW_DEADLINE {
                let fields = [("lock", &*lock), ("err", "context deadline exceeded")];
                log::info_s(SOURCE, "Failed to renew lease", &fields);
                lost();
            }
        }
    });
}

fn log_failure(lock: &str, error: &Error) {
    let fields = [("err", &*error.to_string()), ("lock", lock)];
    log::error_s(SOURCE, "Error retrieving lease lock", &fields);
}
