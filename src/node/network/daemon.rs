//! Helpers for daemons that recompute everything whenever anything changes.

use std::{collections::BTreeMap, io, net::Ipv4Addr, sync::Arc, time::Duration};

use kube_api::{
    object::{key, list, resource_version},
    resources::Resource,
};
use kube_client::{Client, Informer};
use tokio::sync::Notify;

/// A group of informers.
pub struct Watcher {
    client: Client,
    stores: Vec<Arc<Informer>>,
    changed: Arc<Notify>,
}

impl Watcher {
    pub fn new(client: Client) -> Self {
        Watcher {
            client,
            stores: Vec::new(),
            changed: Arc::default(),
        }
    }

    /// Starts an informer. `query` may be empty.
    pub fn watch(&mut self, kind: &Arc<Resource>, query: &str) -> Arc<Informer> {
        let (store, changed) = (Informer::new(kind, query), Arc::clone(&self.changed));
        store.on_change(move |_, _| changed.notify_one());
        tokio::spawn(Arc::clone(&store).run(self.client.clone()));
        self.stores.push(Arc::clone(&store));
        store
    }

    /// Waits until every informer has its first list.
    pub async fn synced(&self) {
        for store in &self.stores {
            store.synced().await;
        }
    }

    /// Waits for a change, unless there has been one since the last call.
    pub async fn changed(&self) {
        self.changed.notified().await;
    }
}

/// Waits until an informer has every change that was made before the call. `query` is the one that
/// it was started with.
///
/// # Errors
/// The API server doesn't list the objects.
pub async fn catch_up(client: &Client, store: &Informer, query: &str) -> kube_client::Result<()> {
    let version = |object: &_| resource_version(object).parse::<u64>().unwrap_or(0);
    let mut pause = Duration::from_millis(2);
    loop {
        let listed = client.list(&store.resource, "", query).await?;
        let held = store.all().into_iter();
        let mut held: BTreeMap<_, _> = held.map(|one| (key(&one), version(&one))).collect();
        let mut items = list(&listed, "items").iter();
        // What the list lacks must be newer than the list.
        if items.all(|item| held.remove(&key(item)) >= Some(version(item)))
            && held.values().all(|extra| *extra > version(&listed))
        {
            return Ok(());
        }
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(Duration::from_millis(500));
    }
}

/// The addresses of all interfaces.
pub fn local_addresses() -> io::Result<Vec<Ipv4Addr>> {
    let entries = nix::ifaddrs::getifaddrs()?;
    Ok(entries
        .filter_map(|entry| Some(entry.address?.as_sockaddr_in()?.ip()))
        .collect())
}
