//! The kinds of one cluster, and the ways to look them up.

use std::sync::{Arc, LazyLock};

use super::{Resource, builtin, split_api_version};
use crate::names::{dns_1035_label, dns_subdomain};

/// Kinds in discovery order. If a name is ambiguous, the first kind that has it wins.
#[derive(Clone, Default)]
pub struct Registry {
    pub(super) resources: Vec<Arc<Resource>>,
}

/// Why a kind was not registered.
#[derive(Debug, thiserror::Error)]
#[error("cannot register {resource}: {reason}")]
pub struct RegisterError {
    resource: String,
    reason: String,
}

impl Registry {
    /// The kinds that every cluster has. Clone it to register more.
    pub fn builtin() -> &'static Registry {
        static BUILTIN: LazyLock<Registry> = LazyLock::new(|| Registry {
            resources: builtin::ALL.iter().map(|kind| Arc::clone(kind)).collect(),
        });
        &BUILTIN
    }

    /// Adds a kind, or another version of one. The first version is the preferred one.
    ///
    /// # Errors
    /// A name is malformed or already used in the group, the kind's etcd keys would overlap
    /// with another's, its versions disagree, or a column has no valid path.
    pub fn register(&mut self, resource: Arc<Resource>) -> Result<(), RegisterError> {
        let problem = malformed_name(&resource)
            .or_else(|| resource.printer.column_error())
            .or_else(|| self.iter().find_map(|other| conflict(&resource, other)));
        if let Some(reason) = problem {
            return Err(RegisterError {
                resource: resource.qualified(),
                reason,
            });
        }
        self.resources.push(resource);
        Ok(())
    }

    /// Every version of every kind.
    pub fn iter(&self) -> std::slice::Iter<'_, Arc<Resource>> {
        self.resources.iter()
    }

    /// Every kind in its preferred version.
    pub fn preferred(&self) -> Vec<Arc<Resource>> {
        self.distinct(Resource::is)
    }

    /// One resource for each collection in etcd, however many versions and groups serve it.
    pub fn stored(&self) -> Vec<Arc<Resource>> {
        let mut found = self.distinct(|a, b| a.prefix == b.prefix);
        found.retain(|resource| resource.is_stored());
        found
    }

    fn distinct(&self, same: fn(&Resource, &Resource) -> bool) -> Vec<Arc<Resource>> {
        let mut found: Vec<Arc<Resource>> = Vec::new();
        for resource in self.iter() {
            if !found.iter().any(|earlier| same(earlier, resource)) {
                found.push(Arc::clone(resource));
            }
        }
        found
    }

    /// The resource that a REST path names.
    pub fn by_path(&self, group: &str, version: &str, plural: &str) -> Option<&Arc<Resource>> {
        self.iter()
            .find(|r| r.plural == plural && r.group == group && r.version == version)
    }

    /// The resource for an object's `apiVersion` (`v1`, `apps/v1`) and `kind`.
    pub fn by_kind(&self, api_version: &str, kind: &str) -> Option<&Arc<Resource>> {
        let (group, version) = split_api_version(api_version);
        self.iter()
            .find(|r| r.kind == kind && r.group == group && r.version == version)
    }

    /// Resolves a name as a person types it: plural, singular or short, in any case, optionally
    /// followed by `.group` or `.version.group` (`deploy`, `Pods`, `deployments.v1.apps`).
    pub fn by_name(&self, name: &str) -> Option<&Arc<Resource>> {
        let name = name.to_ascii_lowercase();
        let (word, suffix) = match name.split_once('.') {
            Some((word, suffix)) => (word, Some(suffix)),
            None => (name.as_str(), None),
        };
        let mut named = self.iter().filter(|r| r.names().any(|own| own == word));
        let Some(suffix) = suffix else {
            return named.next();
        };
        let (version, group) = suffix.split_once('.').unwrap_or((suffix, ""));
        named.find(|r| r.group == suffix || (r.version == version && r.group == group))
    }

    /// The members of a category such as `all`, each in its preferred version.
    pub fn by_category(&self, category: &str) -> Vec<Arc<Resource>> {
        let mut found = self.preferred();
        found.retain(|resource| resource.in_category(category));
        found
    }

    /// The resources of a group and version, sorted by plural; empty if it isn't served.
    pub fn in_version(&self, group: &str, version: &str) -> Vec<&Resource> {
        let all = self.iter().map(Arc::as_ref);
        let mut found: Vec<&Resource> = all
            .filter(|r| r.group == group && r.version == version)
            .collect();
        found.sort_by_key(|resource| &resource.plural);
        found
    }

    /// The API groups with their versions, preferred first. The core group's name is empty.
    pub fn groups(&self) -> Vec<(&str, Vec<&str>)> {
        let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
        for r in self.iter() {
            match groups.iter_mut().find(|(group, _)| *group == r.group) {
                Some((_, versions)) if versions.contains(&r.version.as_str()) => {}
                Some((_, versions)) => versions.push(&r.version),
                None => groups.push((&r.group, vec![&r.version])),
            }
        }
        groups
    }
}

/// Names end up in URLs and etcd keys.
fn malformed_name(resource: &Resource) -> Option<String> {
    let invalid = |name: &str, problems: Vec<String>| {
        Some(format!("invalid name {name:?}: {}", problems.first()?))
    };
    let kind = resource.kind.to_ascii_lowercase();
    invalid(&resource.group, dns_subdomain(&resource.group)).or_else(|| {
        let mut labels = resource.names().chain([&*resource.version, &kind]);
        labels.find_map(|name| invalid(name, dns_1035_label(name)))
    })
}

/// Why `new` can't be served next to `other`.
pub(super) fn conflict(new: &Resource, other: &Resource) -> Option<String> {
    if new == other {
        return Some(format!("version {} is already registered", new.version));
    }
    if new.is(other) {
        let agree = new.kind == other.kind
            && new.namespaced == other.namespaced
            && new.prefix == other.prefix;
        return (!agree).then(|| {
            format!(
                "kind, scope or storage differs from version {}",
                other.version
            )
        });
    }
    if new.group == other.group {
        let taken = new
            .names()
            .find(|name| other.names().any(|own| own == *name));
        if let Some(name) = taken.or((new.kind == other.kind).then_some(&new.kind)) {
            return Some(format!("{name:?} is already used by {}", other.qualified()));
        }
    }
    let (keys, other_keys) = (new.key_prefix(""), other.key_prefix(""));
    let overlap = keys.starts_with(&other_keys) || other_keys.starts_with(&keys);
    (overlap && new.is_stored() && new.conversion.is_none())
        .then(|| format!("its keys in etcd would overlap with {}", other.qualified()))
}
