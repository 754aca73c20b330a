//! The `target` of a patch, and `select` and `reject` of a replacement.

use kube_api::object::text;
use kube_api::selector::LabelSelector;
use regex_lite::Regex;
use serde_json::Value;

use crate::Result;
use crate::id::{Gvk, Id};
use crate::resource::Resource;

/// Compiles a regular expression.
pub(crate) fn regex(pattern: &str) -> Result<Regex> {
    kube_api::pattern::compile(pattern)
        .map_err(|why| format!("error parsing regexp: {why}: `{pattern}`"))
}

/// Patterns for the parts of an identity, and selectors for labels and annotations.
pub(crate) struct Selector {
    /// For group, version, kind, name and namespace; `None` matches anything.
    patterns: [Option<Regex>; 5],
    labels: LabelSelector,
    annotations: LabelSelector,
}

impl Selector {
    /// Reads the fields of a selector.
    pub(crate) fn parse(fields: &Value) -> Result<Selector> {
        let mut patterns = [const { None }; 5];
        let keys = ["group", "version", "kind", "name", "namespace"];
        for (pattern, key) in patterns.iter_mut().zip(keys) {
            if !text(fields, key).is_empty() {
                *pattern = Some(regex(&format!("^(?:{})$", text(fields, key)))?);
            }
        }
        let selector = |key| LabelSelector::parse(text(fields, key)).map_err(|error| error.0);
        Ok(Selector {
            patterns,
            labels: selector("labelSelector")?,
            annotations: selector("annotationSelector")?,
        })
    }

    fn fits(&self, part: usize, value: &str) -> bool {
        let pattern = self.patterns[part].as_ref();
        pattern.is_none_or(|pattern| pattern.is_match(value))
    }

    fn matches_type(&self, gvk: &Gvk) -> bool {
        self.fits(0, &gvk.group) && self.fits(1, &gvk.version) && self.fits(2, &gvk.kind)
    }

    /// Whether the patterns match an identity.
    pub(crate) fn matches_id(&self, id: &Id) -> bool {
        self.matches_type(&id.gvk) && self.fits(3, &id.name) && self.fits(4, &id.namespace)
    }

    /// Whether the labels and annotations match.
    pub(crate) fn matches_metadata(&self, resource: &Resource) -> bool {
        let map = |field| Value::from(resource.metadata(field));
        self.labels.matches(&map("labels")) && self.annotations.matches(&map("annotations"))
    }

    /// Whether the resource is a patch's target, by its original or its current name and namespace.
    pub(crate) fn targets(&self, resource: &Resource) -> bool {
        let ids = [resource.original_id(), resource.id()];
        self.matches_type(&ids[1].gvk)
            && ids.iter().any(|id| self.fits(3, &id.name))
            && ids.iter().any(|id| self.fits(4, id.effective_namespace()))
            && self.matches_metadata(resource)
    }

    /// Whether a replacement leaves the resource out. Identity and metadata each suffice.
    pub(crate) fn rejects(&self, resource: &Resource) -> bool {
        let has_selector = !self.labels.is_everything() || !self.annotations.is_everything();
        let has_pattern = self.patterns.iter().any(Option::is_some);
        has_selector && self.matches_metadata(resource)
            || has_pattern && resource.has_id(|id| self.matches_id(id))
    }
}
