//! Keeps the status of ResourceQuotas up to date (`pkg/controller/resourcequota`, 1.37).
//!
//! Admission charges an object before it is stored, so a count can miss objects that are on their
//! way. Usage is therefore only lowered when something was freed, and every few minutes.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use kube_api::object::{self, at, list, set};
use kube_api::pod_resources::{self, Amounts, read};
use kube_api::quantity::Quantity;
use kube_api::quota;
use kube_api::resources::{RESOURCE_QUOTAS, Registry, Resource};
use kube_client::{Informer, Queue, Result, work};
use parking_lot::Mutex;
use serde_json::Value;

use super::Shared;

/// How long the charge for a failed write can linger.
const RESYNC: Duration = Duration::from_secs(300);
/// Marks a queued namespace whose usage may only rise.
const RAISE: char = '+';

struct Controller {
    shared: Arc<Shared>,
    queue: Arc<Queue>,
    /// The kinds that some quota has counted.
    watched: Mutex<HashSet<String>>,
}

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let (queue, quotas) = (Queue::new(), shared.store(&RESOURCE_QUOTAS));
    let wake = Arc::clone(&queue);
    quotas.on_change(move |old, new| {
        if let Some(new) = new.filter(|new| old.is_none_or(|old| old["spec"] != new["spec"])) {
            wake.add(object::namespace(new));
        }
    });
    let (wake, all, clock) = (Arc::clone(&queue), Arc::clone(&quotas), shared.clock);
    shared.custom.on_new(move |store| {
        recount_on_change(store, &wake, clock);
        all.all()
            .iter()
            .for_each(|quota| wake.add(format!("{RAISE}{}", object::namespace(quota))));
    });
    let controller = Arc::new(Controller {
        shared: Arc::clone(shared),
        queue: Arc::clone(&queue),
        watched: Mutex::default(),
    });
    work("resourcequota", &queue, 1, move |key| {
        let controller = Arc::clone(&controller);
        async move { controller.sync(&key).await }
    });
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(RESYNC).await;
            for own in quotas.all() {
                queue.add(object::namespace(&own));
            }
        }
    });
}

impl Controller {
    async fn sync(&self, key: &str) -> Result<()> {
        let (client, namespace) = (&self.shared.client, key.trim_start_matches(RAISE));
        let cached = self.shared.store(&RESOURCE_QUOTAS).in_namespace(namespace);
        if cached.is_empty() {
            return Ok(());
        }
        // The informer may not have seen the latest charges.
        let quotas = client.list(&RESOURCE_QUOTAS, namespace, "").await?;
        for old in list(&quotas, "items") {
            let mut used = self.count(old).await;
            let mut charged = read(old, "status.used");
            charged.retain(|name, _| key.starts_with(RAISE) && used.contains_key(name));
            pod_resources::max_each(&mut used, charged);
            let hard = read(old, "spec.hard");
            let mut new = old.clone();
            for (path, amounts) in [("status.hard", hard), ("status.used", used)] {
                if !amounts.is_empty() || !at(old, path).is_null() {
                    set(&mut new, path, quota::to_value(&amounts));
                }
            }
            if new != *old {
                client.update(&RESOURCE_QUOTAS, &new, "status").await?;
            }
        }
        Ok(())
    }

    async fn count(&self, own: &Value) -> Amounts {
        let mut used = Amounts::new();
        let builtin = Registry::builtin()
            .stored()
            .into_iter()
            .map(|kind| (kind, None));
        let custom = self
            .shared
            .custom
            .stores()
            .into_iter()
            .map(|store| (Arc::clone(&store.resource), Some(store)));
        for (kind, custom) in builtin.chain(custom).collect::<Vec<_>>() {
            let names = quota::counted_names(own, "spec.hard", &kind);
            if names.is_empty() || !quota::is_countable(&kind) {
                continue;
            }
            used.extend(names.iter().map(|name| (name.clone(), Quantity::ZERO)));
            let store = custom.unwrap_or_else(|| self.watch(&kind));
            // A custom kind's informer may be stopped first. Objects that it lists later are added then.
            tokio::select! {
                () = store.synced() => {}
                () = tokio::time::sleep(Duration::from_secs(2)), if !kind.is_builtin() => {}
            }
            for item in store.in_namespace(object::namespace(own)) {
                if quota::in_scope(own, &kind, &item) {
                    let mut usage = quota::usage(&kind, &item, self.shared.clock.now());
                    usage.retain(|name, _| names.contains(name));
                    pod_resources::add(&mut used, &usage);
                }
            }
        }
        used
    }

    fn watch(&self, kind: &Arc<Resource>) -> Arc<Informer> {
        let store = self.shared.store(kind);
        if self.watched.lock().insert(kind.qualified()) {
            recount_on_change(&store, &self.queue, self.shared.clock);
        }
        store
    }
}

fn recount_on_change(store: &Informer, queue: &Arc<Queue>, clock: component::Clock) {
    let (wake, kind) = (Arc::clone(queue), Arc::clone(&store.resource));
    let share = move |item: &Value| {
        (
            quota::usage(&kind, item, clock.now()),
            object::int(item, "spec.activeDeadlineSeconds"),
        )
    };
    store.on_change(move |old, new| match (old, new) {
        (None, Some(new)) => wake.add(format!("{RAISE}{}", object::namespace(new))),
        (Some(old), _) if new.map(&share) != Some(share(old)) => wake.add(object::namespace(old)),
        _ => {}
    });
}
