//! Informers for custom kinds, which come and go with their CustomResourceDefinitions.

use std::collections::BTreeMap;
use std::sync::Arc;

use kube_api::object;
use kube_api::resources::Resource;
use kube_client::{Client, Informer};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::task::AbortHandle;

type Handler = Box<dyn Fn(&Arc<Informer>) + Send>;

/// The custom kinds, each in its preferred version.
#[derive(Default)]
pub(crate) struct CustomKinds {
    /// By the name of the definition.
    informers: Mutex<BTreeMap<String, (Arc<Informer>, AbortHandle)>>,
    /// Kinds whose definition was deleted. Their objects may still have dependents.
    deleted: Mutex<BTreeMap<String, Arc<Resource>>>,
    handlers: Mutex<Vec<Handler>>,
}

impl CustomKinds {
    /// Keeps an informer running for each kind in `definitions`.
    pub(crate) fn follow(self: &Arc<Self>, definitions: &Informer, client: Client) {
        let kinds = Arc::clone(self);
        definitions.on_change(move |old, new| {
            if let Some(definition) = new.or(old) {
                kinds.update(object::name(definition), new, &client);
            }
        });
    }

    fn update(&self, name: &str, definition: Option<&Value>, client: &Client) {
        let wanted = definition.and_then(|definition| {
            kube_api::resources::custom::served_versions(definition)
                .into_iter()
                .next()
        });
        let mut informers = self.informers.lock();
        if informers.get(name).map(|(store, _)| &*store.resource) == wanted.as_ref() {
            return;
        }
        self.deleted.lock().remove(name);
        let old = informers.remove(name);
        if let Some(resource) = wanted {
            let store = Informer::new(&Arc::new(resource), "");
            self.handlers
                .lock()
                .iter()
                .for_each(|handler| handler(&store));
            let task = tokio::spawn(Arc::clone(&store).run(client.clone()));
            informers.insert(name.to_owned(), (store, task.abort_handle()));
        }
        let Some((store, task)) = old else { return };
        task.abort();
        if definition.is_none() {
            self.deleted
                .lock()
                .insert(name.to_owned(), Arc::clone(&store.resource));
            drop(informers);
            // The informer may not have seen the last deletions.
            store.replace(Vec::new());
        }
    }

    /// Calls `handler` with each new informer, before it runs. It must not call [`Self::stores`].
    pub(crate) fn on_new(&self, handler: impl Fn(&Arc<Informer>) + Send + 'static) {
        self.handlers.lock().push(Box::new(handler));
    }

    pub(crate) fn stores(&self) -> Vec<Arc<Informer>> {
        self.informers
            .lock()
            .values()
            .map(|(store, _)| Arc::clone(store))
            .collect()
    }

    /// A kind by its group and name, also if its definition was deleted.
    pub(crate) fn find(&self, group: &str, kind: &str) -> Option<Arc<Resource>> {
        let (stores, deleted) = (self.stores(), self.deleted.lock());
        let mut known = stores
            .iter()
            .map(|store| &store.resource)
            .chain(deleted.values());
        known
            .find(|resource| resource.group == group && resource.kind == kind)
            .cloned()
    }

    pub(crate) fn was_deleted(&self, resource: &Resource) -> bool {
        self.deleted.lock().contains_key(&resource.qualified())
    }
}
