//! The kinds that a running server serves.

use std::sync::Arc;

use kube_api::resources::custom::version_order;
use kube_api::resources::{Registry, Resource};
use tokio::sync::watch;

/// A server's registry, which starts with the built-in kinds. A change applies from
/// the next request on, to REST paths, discovery, OpenAPI and metrics alike.
pub(crate) struct Kinds(watch::Sender<Arc<Registry>>);

impl Default for Kinds {
    fn default() -> Kinds {
        Kinds(watch::Sender::new(Arc::new(Registry::builtin().clone())))
    }
}

impl Kinds {
    /// A snapshot of what is served.
    pub(crate) fn current(&self) -> Arc<Registry> {
        Arc::clone(&self.0.borrow())
    }

    /// Serves these kinds besides the built-in ones, and ends the watches of all others.
    pub(crate) fn set_custom(&self, mut custom: Vec<Arc<Resource>>) {
        custom.sort_by(|a, b| {
            (&a.group, version_order(&a.version)).cmp(&(&b.group, version_order(&b.version)))
        });
        let mut registry = Registry::builtin().clone();
        for resource in custom {
            if let Err(error) = registry.register(resource) {
                component::log::error("customresource_handler.go", &error.to_string());
            }
        }
        self.0.send_replace(Arc::new(registry));
    }

    /// Returns once this very registration is gone, even if another has taken its name.
    pub(crate) async fn wait_until_removed(&self, resource: &Arc<Resource>) {
        let gone =
            |registry: &Arc<Registry>| !registry.iter().any(|own| Arc::ptr_eq(own, resource));
        // It can't fail while `self` holds the sender.
        let _ = self.0.subscribe().wait_for(gone).await;
    }
}
