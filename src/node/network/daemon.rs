//! Helpers for daemons that recompute everything whenever anything changes.

use std::{io, net::Ipv4Addr, sync::Arc};

use kube_api::resources::Resource;
use kube_client::{Client, Informer};
use tokio::sync::Notify;

/// A group of informers.
pub struct Watcher {
    client: Client,
    stores: Vec<Arc<Informer>>,
    changed: Arc<Notify>,
}

impl Watcher {
    /// A watcher that doesn't watch any resource yet.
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

/// The addresses of all interfaces.
pub fn local_addresses() -> io::Result<Vec<Ipv4Addr>> {
    let entries = nix::ifaddrs::getifaddrs()?;
    Ok(entries
        .filter_map(|entry| Some(entry.address?.as_sockaddr_in()?.ip()))
        .collect())
}
