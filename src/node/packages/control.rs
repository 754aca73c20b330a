//! Debian's control files: paragraphs of fields.

use std::fmt;

use crate::version::Relation;

/// The fields of a package, a repository or a source. A value's further lines keep their indent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Paragraph(Vec<(String, String)>);

impl Paragraph {
    /// All paragraphs of a file. Comments and lines that are no fields are skipped.
    pub(crate) fn parse_all(text: &str) -> Vec<Self> {
        let mut all = vec![Self::default()];
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            let last = all.len() - 1;
            if line.trim().is_empty() {
                all.push(Self::default());
            } else if line.starts_with([' ', '\t']) {
                if let Some((_, value)) = all[last].0.last_mut() {
                    *value += &format!("\n{line}");
                }
            } else if let Some((name, value)) = line.split_once(':') {
                all[last].0.push((name.into(), value.trim().into()));
            }
        }
        all.retain(|paragraph| !paragraph.0.is_empty());
        all
    }

    /// A field's value; empty if it is missing.
    pub(crate) fn get(&self, name: &str) -> &str {
        let found = self
            .0
            .iter()
            .find(|(own, _)| own.eq_ignore_ascii_case(name));
        found.map_or("", |(_, value)| value)
    }

    /// Replaces a field. An empty value removes it.
    pub(crate) fn set(&mut self, name: &str, value: &str) {
        self.0.retain(|(own, _)| !own.eq_ignore_ascii_case(name));
        if !value.is_empty() {
            self.0.push((name.into(), value.into()));
        }
    }

    /// Puts the fields that `order` names first, in that order.
    pub(crate) fn sorted(mut self, order: &str) -> Self {
        let place = |name: &str| order.split(' ').position(|known| known == name);
        self.0
            .sort_by_key(|(name, _)| place(name).unwrap_or(usize::MAX));
        self
    }

    pub(crate) fn name(&self) -> &str {
        self.get("Package")
    }

    pub(crate) fn version(&self) -> &str {
        self.get("Version")
    }

    /// The first line of the description.
    pub(crate) fn summary(&self) -> &str {
        self.get("Description").lines().next().unwrap_or_default()
    }

    /// The groups of alternatives that the package needs.
    pub(crate) fn dependencies(&self) -> Vec<Vec<Relation>> {
        let fields = ["Pre-Depends", "Depends"].map(|field| Relation::parse_all(self.get(field)));
        fields.concat()
    }

    /// Whether this package is, or provides, what `relation` asks for.
    pub(crate) fn satisfies(&self, relation: &Relation) -> bool {
        let provided = Relation::parse_all(self.get("Provides")).concat();
        let provides = |other: &Relation| match &other.limit {
            _ if other.name != relation.name => false,
            Some((_, version)) => relation.allows(version),
            None => relation.limit.is_none(),
        };
        (self.name() == relation.name && relation.allows(self.version()))
            || provided.iter().any(provides)
    }

    /// Whether this package's `field`, such as `Conflicts`, applies to another package.
    pub(crate) fn names(&self, field: &str, other: &Self) -> bool {
        let relations = Relation::parse_all(self.get(field)).concat();
        self.name() != other.name() && relations.iter().any(|one| other.satisfies(one))
    }

    pub(crate) fn conflicts_with(&self, other: &Self) -> bool {
        self.names("Conflicts", other) || other.names("Conflicts", self)
    }
}

impl fmt::Display for Paragraph {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|(name, value)| {
            let space = if value.starts_with('\n') { "" } else { " " };
            writeln!(f, "{name}:{space}{value}")
        })
    }
}
