//! The kinds that a running server serves.

use std::sync::Arc;

use kube_api::resources::{RegisterError, Registry, Resource};
use tokio::sync::watch;

/// A handle to a server's registry, which starts with the built-in kinds. A change applies from
/// the next request on, to REST paths, discovery, OpenAPI and metrics alike.
#[derive(Clone)]
pub struct Kinds(watch::Sender<Arc<Registry>>);

impl Default for Kinds {
    fn default() -> Kinds {
        Kinds(watch::Sender::new(Arc::new(Registry::builtin().clone())))
    }
}

impl Kinds {
    /// A snapshot of what is served.
    pub fn current(&self) -> Arc<Registry> {
        Arc::clone(&self.0.borrow())
    }

    /// Starts serving a kind.
    ///
    /// # Errors
    /// See [`Registry::register`].
    pub fn register(&self, resource: Resource) -> Result<(), RegisterError> {
        let mut result = Ok(());
        self.0
            .send_modify(|registry| result = Arc::make_mut(registry).register(resource).map(drop));
        result
    }

    /// Stops serving a kind and ends its watches. Its objects stay in etcd. False if it is
    /// built in or not registered.
    pub fn remove(&self, resource: &Resource) -> bool {
        self.0
            .send_if_modified(|registry| Arc::make_mut(registry).remove(resource))
    }

    /// Returns once this very registration is gone, even if another has taken its name.
    pub(crate) async fn removed(&self, resource: &Arc<Resource>) {
        let gone =
            |registry: &Arc<Registry>| !registry.iter().any(|own| Arc::ptr_eq(own, resource));
        // It can't fail while `self` holds a sender.
        let _ = self.subscribe().wait_for(gone).await;
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<Arc<Registry>> {
        self.0.subscribe()
    }
}
