//! The plugins VolumeBinding, VolumeRestrictions and VolumeZone.

use std::sync::Arc;

use kube_api::object::{self, strings, text};
use kube_api::volumes::claim_names;
use serde_json::Value;

use super::{Context, Reason};
use crate::cache::{Changes, NodeInfo, PodInfo};
use crate::claims::{self, Claim, Reservation, VolumeConflict};
use crate::config::{Plugin, Point};
use crate::topology::ZONE;

/// The labels that restrict a volume to some nodes, each with its successor.
const ZONE_LABELS: [(&str, &str); 4] = [
    (ZONE, ZONE),
    (REGION, REGION),
    ("failure-domain.beta.kubernetes.io/zone", ZONE),
    ("failure-domain.beta.kubernetes.io/region", REGION),
];
const REGION: &str = "topology.kubernetes.io/region";

/// A Pod's claims, and the volumes that it could get.
#[derive(Default)]
pub(crate) struct Volumes {
    pub claims: Vec<Claim>,
    all: Vec<Arc<Value>>,
    bound: Vec<Arc<Value>>,
    /// How many Pods use one of the claims that allow only one.
    exclusive_users: i64,
}

impl Volumes {
    /// Fails with the reason why the Pod can't run on any node.
    pub(crate) fn new(context: Context<'_>) -> Result<Self, String> {
        let Context { pod, stores, .. } = context;
        let mut found = Self::default();
        let claim = |key: &str| stores.claims.get(key);
        match claims::for_pod(pod.view(), claim, |name| stores.classes.get(name)) {
            Ok(claims) if claims.is_empty() => return Ok(found),
            Ok(claims) => found.claims = claims,
            Err(why) if context.profile.has(Point::PreFilter, Plugin::VolumeBinding) => {
                return Err(why);
            }
            Err(_) => return Ok(found),
        }
        found.all = stores.volumes.all();
        let keys = claim_names(&pod.json).map(|name| format!("{}/{name}", pod.namespace));
        let mut is_exclusive = false;
        for claim in keys.filter_map(|key| claim(&key)) {
            let volume = stores.volumes.get(text(&claim, "spec.volumeName"));
            found.bound.extend(volume);
            is_exclusive |= strings(&claim, "spec.accessModes").any(|m| m == "ReadWriteOncePod");
        }
        if is_exclusive {
            let users = context
                .cache
                .pods()
                .filter(|other| found.is_taken_by(other));
            found.exclusive_users = users.count() as i64;
        }
        Ok(found)
    }

    fn is_taken_by(&self, other: &PodInfo) -> bool {
        claims::is_taken_by(&self.claims, other.view())
    }

    pub(crate) fn check_users(&self, changes: &Changes<'_>) -> Result<(), Reason> {
        let users = changes.iter().filter(|(other, _)| self.is_taken_by(other));
        match self.exclusive_users + users.map(|(_, sign)| sign).sum::<i64>() {
            1.. => Err(Reason::Volumes(VolumeConflict::InUse)),
            _ => Ok(()),
        }
    }

    /// What to write so that each claim gets a volume on the node.
    pub(crate) fn reservations(&self, node: &NodeInfo) -> Result<Vec<Reservation>, Reason> {
        claims::reservations(&self.claims, &self.all, node.view()).map_err(Reason::Volumes)
    }

    /// Nodes without any zone or region can use all volumes.
    pub(crate) fn check_zone(&self, node: &NodeInfo) -> Result<(), Reason> {
        let is_outside = |volume: &Arc<Value>| {
            ZONE_LABELS.iter().any(|(key, successor)| {
                let zones = object::label(volume, key);
                let own = node.label(key).or(node.label(successor));
                !zones.is_empty() && !zones.split("__").any(|zone| Some(zone) == own)
            })
        };
        let has_zone = || ZONE_LABELS.iter().any(|(key, _)| node.label(key).is_some());
        match self.bound.iter().any(is_outside) && has_zone() {
            true => Err(Reason::VolumeZone),
            false => Ok(()),
        }
    }
}
