//! The objects that the scheduler watches.

use std::sync::Arc;

use kube_api::resources;
use kube_client::Informer;

pub struct Stores {
    pub pods: Arc<Informer>,
    pub nodes: Arc<Informer>,
    pub namespaces: Arc<Informer>,
    pub claims: Arc<Informer>,
    pub classes: Arc<Informer>,
    pub volumes: Arc<Informer>,
    pub budgets: Arc<Informer>,
    pub services: Arc<Informer>,
    pub controllers: Arc<Informer>,
    pub replica_sets: Arc<Informer>,
    pub stateful_sets: Arc<Informer>,
}

impl Stores {
    pub fn new() -> Self {
        Self {
            pods: Informer::new(&resources::PODS, ""),
            nodes: Informer::new(&resources::NODES, ""),
            namespaces: Informer::new(&resources::NAMESPACES, ""),
            claims: Informer::new(&resources::PERSISTENT_VOLUME_CLAIMS, ""),
            classes: Informer::new(&resources::STORAGE_CLASSES, ""),
            volumes: Informer::new(&resources::PERSISTENT_VOLUMES, ""),
            budgets: Informer::new(&resources::POD_DISRUPTION_BUDGETS, ""),
            services: Informer::new(&resources::SERVICES, ""),
            controllers: Informer::new(&resources::REPLICATION_CONTROLLERS, ""),
            replica_sets: Informer::new(&resources::REPLICA_SETS, ""),
            stateful_sets: Informer::new(&resources::STATEFUL_SETS, ""),
        }
    }

    pub fn all(&self) -> [&Arc<Informer>; 11] {
        [
            &self.pods,
            &self.nodes,
            &self.namespaces,
            &self.claims,
            &self.classes,
            &self.volumes,
            &self.budgets,
            &self.services,
            &self.controllers,
            &self.replica_sets,
            &self.stateful_sets,
        ]
    }
}
