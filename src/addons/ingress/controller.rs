//! The loop of both controllers. After any change, it translates all objects again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use component::log;
use kube_api::object;
use kube_api::resources::{self, Resource};
use kube_client::{Client, Informer, Recorder};
use net::http::{Handler, Server};
use serde_json::Value;
use tokio::sync::Notify;

use crate::cluster::Cluster;
use crate::plan::{Plan, Verb};
use crate::server::{self, Sockets};

const MIN_RETRY_DELAY: Duration = Duration::from_millis(100);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(10);
/// The pause between translations, which batches a burst of changes.
const BATCH_DELAY: Duration = Duration::from_millis(10);

pub(crate) struct Controller {
    /// What to watch besides Services, EndpointSlices and Secrets.
    pub kinds: Vec<Arc<Resource>>,
    /// Opens once the first table is being served.
    pub health_port: u16,
    pub translate: Box<dyn Fn(&Cluster) -> Plan>,
}

impl Controller {
    /// Returns only if a port can't be opened. `name` is the source of Events.
    pub(crate) async fn run(self, name: &'static str, client: Client) -> Result<(), String> {
        let (events, mut versions) = (
            Recorder::start(client.clone(), component::Clock::System, name),
            BTreeSet::new(),
        );
        let changed = Arc::new(Notify::new());
        let stores = self.watch(&client, &changed).await;
        let (mut sockets, mut logged) = (Sockets::default(), BTreeSet::new());
        let mut conflicts = BTreeMap::new();
        let (mut health_port, mut retry) = (Some(self.health_port), MIN_RETRY_DELAY);
        loop {
            let mut cluster = Cluster::new(kube_api::time::rfc3339(component::now()));
            for (kind, store) in &stores {
                store
                    .all()
                    .into_iter()
                    .for_each(|item| cluster.insert(kind, item));
            }
            let mut plan = (self.translate)(&cluster);
            // Serve and log first, so that both are done when a status announces them.
            sockets.serve(std::mem::take(&mut plan.table)).await?;
            plan.warnings
                .difference(&logged)
                .for_each(|warning| log::warning("controller.go", warning));
            logged = plan.warnings;
            versions = record_events(&events, &plan.served, &versions);
            for (key, ingress) in &plan.conflicts {
                if !conflicts.contains_key(key) {
                    events.warning(ingress, "Conflict", &key.1);
                }
            }
            conflicts = plan.conflicts;
            if let Some(port) = health_port.take() {
                let ok: Handler =
                    Arc::new(|_| Box::pin(async { http::Response::new("ok".into()) }));
                tokio::spawn(Server::default().listen(server::bind(port).await?, None, ok));
                log::info("controller.go", "Caches are synced; serving traffic");
            }
            let mut failed = false;
            for (verb, kind, item) in plan.writes {
                let Err(error) = write(&client, &stores[kind], verb, &item).await else {
                    continue;
                };
                failed = true;
                if !error.is_conflict() && !error.is_not_found() && !error.is_terminating() {
                    log::error(
                        "controller.go",
                        &format!("{kind} {}: {verb:?} failed: {error}", object::key(&item)),
                    );
                }
            }
            tokio::time::sleep(BATCH_DELAY).await;
            tokio::select! {
                () = changed.notified() => retry = MIN_RETRY_DELAY,
                () = tokio::time::sleep(retry), if failed => retry = MAX_RETRY_DELAY.min(retry * 2),
            }
        }
    }

    /// Starts the informers and waits for their first lists. Returns them by kind.
    async fn watch(
        &self,
        client: &Client,
        changed: &Arc<Notify>,
    ) -> BTreeMap<String, Arc<Informer>> {
        let mut stores = BTreeMap::new();
        let common = [
            &*resources::SERVICES,
            &*resources::ENDPOINT_SLICES,
            &*resources::SECRETS,
        ];
        for resource in self.kinds.iter().chain(common) {
            let (store, changed) = (Informer::new(resource, ""), changed.clone());
            store.on_change(move |_, _| changed.notify_one());
            tokio::spawn(store.clone().run(client.clone()));
            stores.insert(resource.kind.clone(), store);
        }
        for store in stores.values() {
            store.synced().await;
        }
        stores
    }
}

/// Records an Event for each object whose resource version isn't `known`. Returns all their versions.
fn record_events(
    events: &Recorder,
    served: &[Value],
    known: &BTreeSet<String>,
) -> BTreeSet<String> {
    let version = |item| object::resource_version(item).to_owned();
    for item in served.iter().filter(|item| !known.contains(&version(item))) {
        events.normal(item, "Sync", "Scheduled for sync");
    }
    served.iter().map(version).collect()
}

async fn write(
    client: &Client,
    store: &Informer,
    verb: Verb,
    item: &Value,
) -> kube_client::Result<()> {
    let (resource, namespace, name) =
        (&store.resource, object::namespace(item), object::name(item));
    let written = match verb {
        Verb::Create => client.create(resource, namespace, item.clone()).await,
        Verb::Patch => client.patch(resource, namespace, name, "", item).await,
        Verb::UpdateStatus => {
            client
                .update(resource, &resource.with_type_meta(item), "status")
                .await
        }
        Verb::Delete => {
            return client
                .delete(resource, namespace, name, object::uid(item), "")
                .await;
        }
    };
    store.observe(&written?);
    Ok(())
}
