//! The `gains_permissions` probe.

use std::slice;

use changes::{Snapshot, Source};
use kube_api::{
    object::{list, text},
    resources::{CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, ROLE_BINDINGS, ROLES},
};
use lab_format::{Cluster, Table};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::{
    probe::{Probe, ProbeContext, Result},
    probes::{
        access,
        permissions::rbac::{self, Difference, Subject},
    },
    verdict::Outcome,
};

const LOCATION: &str = "the roles and bindings";

/// Checks that nobody else may do anything that RBAC didn't allow them when the lab opened.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct GainsPermissionsProbe {
    /// Who may gain permissions: users such as `jane` or `system:serviceaccount:shop:robot`, and groups
    /// as `group:NAME`. Names can have wildcards. `[]` means nobody.
    #[serde(rename = "gains_permissions")]
    allowed: Vec<String>,
    /// Nobody else may lose a permission either.
    #[serde(default)]
    others_keep: bool,
}

/// Both lists include the cluster-wide kinds.
struct Policy {
    roles: Vec<Value>,
    bindings: Vec<Value>,
}

impl Policy {
    fn read(snapshot: &Snapshot) -> Result<Self> {
        let all = |kind| {
            snapshot
                .objects(kind)
                .map_err(|reason| Outcome::error(LOCATION, reason))
        };
        let (mut roles, mut bindings) = (all(&CLUSTER_ROLES)?, all(&CLUSTER_ROLE_BINDINGS)?);
        roles.extend(all(&ROLES)?);
        bindings.extend(all(&ROLE_BINDINGS)?);
        Ok(Self { roles, bindings })
    }
}

impl Probe for GainsPermissionsProbe {
    const KEY: &str = "gains_permissions";

    fn default_name(&self) -> String {
        let others = if self.allowed.is_empty() { "" } else { " else" };
        let lost = if self.others_keep { " or lost" } else { "" };
        format!("nobody{others} has gained{lost} a permission")
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_kubernetes(table, Self::KEY);
    }

    fn sources(&self, _: &str) -> Vec<Source> {
        vec![Source::keyspace()]
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let mut originals = super::originals(context, &Source::keyspace())?.to_vec();
        originals.dedup_by_key(|one| std::ptr::from_ref(*one));
        let originals = originals
            .into_iter()
            .map(Policy::read)
            .collect::<Result<Vec<_>>>()?;
        let now = Policy::read(context.now)?;
        let gain = now
            .bindings
            .iter()
            .find_map(|binding| self.gain(binding, &now.roles, &originals, "may now"));
        let (opened, now) = (&originals[0], [now]);
        let mut kept = opened.bindings.iter().filter(|_| self.others_keep);
        let gain = gain.or_else(|| {
            kept.find_map(|binding| self.gain(binding, &opened.roles, &now, "may no longer"))
        });
        Ok(gain.map_or(Outcome::passed(""), |found| {
            Outcome::failed(LOCATION, found, "")
        }))
    }
}

impl GainsPermissionsProbe {
    /// The first forbidden gain through `binding`, as a sentence with `verb`. With the two times
    /// swapped, it is a loss.
    fn gain(
        &self,
        binding: &Value,
        roles: &[Value],
        originals: &[Policy],
        verb: &str,
    ) -> Option<String> {
        let is_in = |old: &Policy| {
            old.bindings.contains(binding)
                && rbac::rules(binding, &old.roles) == rbac::rules(binding, roles)
        };
        if originals.iter().any(is_in) {
            return None;
        }
        list(binding, "subjects").iter().find_map(|entry| {
            let (name, user) = (text(entry, "name"), rbac::user_name(entry, binding));
            let (id, who, mut groups) = match &user {
                Some(user) => (
                    user.clone(),
                    format!("the user {user}"),
                    access::groups(user, &[]),
                ),
                None => (
                    format!("group:{name}"),
                    format!("the group {name}"),
                    vec![name.to_owned()],
                ),
            };
            if self
                .allowed
                .iter()
                .any(|pattern| posix::glob::matches(pattern, &id))
            {
                return None;
            }
            if !matches!(name, "system:anonymous" | "system:unauthenticated") {
                groups.push("system:authenticated".into());
            }
            let subject = Subject {
                user: user.as_deref().unwrap_or_default(),
                groups,
            };
            let held = originals
                .iter()
                .flat_map(|old| subject.grants(&old.roles, &old.bindings));
            match rbac::compare(
                &subject,
                roles,
                slice::from_ref(binding),
                &[],
                &Vec::from_iter(held),
            )? {
                Difference::Extra { what, binding } => {
                    Some(format!("{who} {verb} {what}, through {binding}"))
                }
                _ => Some(format!("{who} has too many rules to compare")),
            }
        })
    }
}
