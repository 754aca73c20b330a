//! Works out what to install and remove. It doesn't backtrack: a dependency gets its first
//! alternative that has a fitting candidate.

use std::collections::{BTreeMap, BTreeSet};

use super::cache::{Cache, Offer};
use crate::control::Paragraph;
use crate::host;
use crate::version::Relation;

/// Changes to the installed packages.
pub(crate) struct Plan<'a> {
    pub cache: &'a Cache,
    pub install: BTreeMap<&'a str, &'a Offer>,
    pub remove: BTreeSet<&'a str>,
    /// The packages that the command line names.
    pub requested: BTreeSet<&'a str>,
    /// The packages that will count as installed only as dependencies.
    pub automatic: BTreeSet<String>,
}

impl<'a> Plan<'a> {
    pub(crate) fn new(cache: &'a Cache) -> Self {
        Self {
            cache,
            install: BTreeMap::new(),
            remove: BTreeSet::new(),
            requested: BTreeSet::new(),
            automatic: cache.automatic.clone(),
        }
    }

    /// The version that will be installed afterwards.
    pub(crate) fn future(&self, name: &str) -> Option<&'a Offer> {
        let kept = self
            .cache
            .installed(name)
            .filter(|_| !self.remove.contains(name));
        self.install.get(name).copied().or(kept)
    }

    /// All packages that will be installed afterwards.
    fn all(&self) -> Vec<&'a Paragraph> {
        let offers = self
            .cache
            .offers
            .keys()
            .filter_map(|name| self.future(name));
        offers.map(|offer| &offer.fields).collect()
    }

    fn unmet(&self, package: &Paragraph) -> Vec<Vec<Relation>> {
        let all = self.all();
        let is_met = |relation: &Relation| {
            all.iter().any(|other| other.satisfies(relation)) || host::provides(&relation.name)
        };
        let mut groups = package.dependencies();
        groups.retain(|group| !group.iter().any(is_met));
        groups
    }

    /// Whether apt may change a package on its own.
    fn is_free(&self, name: &str) -> bool {
        !self.requested.contains(name) && !self.remove.contains(name)
    }

    /// Adds what the packages need, and removes those that conflict or lose a dependency.
    pub(crate) fn resolve(&mut self) {
        // Each change adds a package to `install` or `remove`, and none leaves `remove`.
        while self.all().into_iter().any(|package| self.mend(package)) {}
    }

    /// Makes one change for the sake of a package. Returns whether there was one to make.
    fn mend(&mut self, package: &'a Paragraph) -> bool {
        let name = package.name();
        let is_new = self.install.contains_key(name);
        let mut others = self.all().into_iter();
        let rival = others.find(|other| {
            package.conflicts_with(other)
                && self.is_free(other.name())
                && !self.install.contains_key(other.name())
        });
        if let Some(rival) = rival.filter(|_| is_new) {
            return self.remove.insert(rival.name());
        }
        let Some(group) = self.unmet(package).into_iter().next() else {
            return false;
        };
        let is_losing = group.iter().any(|one| self.remove.contains(&*one.name));
        let addition = group.iter().find_map(|relation| {
            let offer = self.cache.candidate(&relation.name)?;
            let is_usable = relation.allows(offer.fields.version())
                && self.is_free(&relation.name)
                && !self.cache.is_held(&relation.name)
                && !self.install.contains_key(&*relation.name);
            is_usable.then_some(offer)
        });
        match addition {
            Some(offer) if is_new || !is_losing => {
                let name = offer.fields.name();
                if self.cache.installed(name).is_none() {
                    self.automatic.insert(name.into());
                }
                self.install.insert(name, offer);
                true
            }
            _ => !is_new && self.is_free(name) && self.remove.insert(name),
        }
    }

    /// apt's lines about unmet dependencies and conflicts, worded for the planned state or for the
    /// present one.
    pub(crate) fn problems(&self, is_planned: bool) -> Vec<String> {
        let mut lines = Vec::new();
        for package in self.all() {
            let mut reasons = Vec::new();
            for group in self.unmet(package) {
                let parts = group.iter().map(|one| self.explain(one, is_planned));
                let separator = format!(" or\n{}", " ".repeat(package.name().len() + 13));
                reasons.push(format!(
                    "Depends: {}",
                    parts.collect::<Vec<_>>().join(&separator)
                ));
            }
            for other in self
                .all()
                .into_iter()
                .filter(|other| package.names("Conflicts", other))
            {
                let (name, version) = (other.name(), other.version());
                reasons.push(format!(
                    "Conflicts: {name} but {version} is to be installed"
                ));
            }
            let mut head = format!(" {} :", package.name());
            for reason in reasons {
                lines.push(format!("{head} {reason}"));
                head = " ".repeat(head.len());
            }
        }
        lines
    }

    fn explain(&self, relation: &Relation, is_planned: bool) -> String {
        let reason = match (self.future(&relation.name), is_planned) {
            (Some(offer), true) => format!("{} is to be installed", offer.fields.version()),
            (Some(offer), false) => format!("{} is installed", offer.fields.version()),
            _ if self.cache.candidate(&relation.name).is_none() => "it is not installable".into(),
            (None, true) => "it is not going to be installed".into(),
            (None, false) => "it is not installed".into(),
        };
        format!("{relation} but {reason}")
    }

    /// The automatic packages that nothing will need.
    pub(crate) fn unneeded(&self) -> Vec<&'a str> {
        let is_automatic = |package: &&Paragraph| {
            self.automatic.contains(package.name()) && !self.cache.is_held(package.name())
        };
        let (mut rest, mut needed): (Vec<_>, Vec<_>) =
            self.all().into_iter().partition(is_automatic);
        while let Some(package) = needed.pop() {
            let relations = package.dependencies().concat();
            needed
                .extend(rest.extract_if(.., |other| relations.iter().any(|r| other.satisfies(r))));
        }
        rest.into_iter().map(Paragraph::name).collect()
    }

    /// The versions to install, each after those that it depends on.
    pub(crate) fn in_order(&self) -> Vec<&'a Offer> {
        let mut waiting: Vec<&Offer> = self.install.values().rev().copied().collect();
        let (mut ordered, mut stack) = (Vec::new(), Vec::new());
        while let Some(offer) = stack.pop().or_else(|| waiting.pop()) {
            let relations = offer.fields.dependencies().concat();
            let is_needed =
                |other: &&Offer| relations.iter().any(|one| other.fields.satisfies(one));
            match waiting.iter().rposition(is_needed) {
                Some(index) => stack.extend([offer, waiting.remove(index)]),
                None => ordered.push(offer),
            }
        }
        ordered
    }
}
