//! `order.toml`, next to the labs' directories: the recommended order of the labs, in groups. It is
//! used by `kubedrill list` and to suggest the next lab.

use std::{collections::BTreeMap, io, path::Path};

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{Name, defaults, diagnostic::LoadError, read::Document, schema, standard};

/// The file's name.
pub const FILE: &str = "order.toml";

/// The groups, easiest first. Empty if there is no file.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
pub struct Order {
    #[serde(default, rename = "group")]
    pub groups: Vec<Group>,
}

/// Labs on the same topic.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Group {
    /// The topic, shown as a heading.
    #[schemars(length(max = defaults::MAX_TITLE_CHARS))]
    pub about: String,
    /// The names of the labs' directories, easiest first.
    #[serde(default)]
    pub labs: Vec<Name>,
}

impl Order {
    /// Loads the order of the labs in the directory `labs_dir`.
    ///
    /// # Errors
    /// The file can't be read, or has errors. All of them are returned.
    pub fn load(labs_dir: &Path) -> Result<Self, LoadError> {
        let path = labs_dir.join(FILE);
        let text = match standard::read(labs_dir, &path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Self::default()),
            Err(source) => return Err(LoadError::Missing { path, source }),
        };
        let document = Document::parse(&path.to_string_lossy(), &text)?;
        let (order, source) = document.read(&schema::for_type::<Self>(), &BTreeMap::new())?;
        source.finish().map(|()| order)
    }

    /// The lab that comes after `lab`, whatever group it is in.
    pub fn next_after(&self, lab: &str) -> Option<&str> {
        let mut all = self.groups.iter().flat_map(|group| &group.labs);
        all.find(|one| *one == lab)?;
        all.next().map(Name::as_str)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn order(text: &str) -> Result<Order, LoadError> {
        let labs_dir = tempfile::tempdir().expect("a directory");
        fs::write(labs_dir.path().join(FILE), text).expect("written");
        Order::load(labs_dir.path())
    }

    #[test]
    fn the_next_lab_may_be_in_the_next_group() {
        let text = "[[group]]\nabout = \"a\"\nlabs = [\"one\", \"two\"]\n\
                    [[group]]\nabout = \"b\"\nlabs = [\"three\"]\n";
        let order = order(text).expect("no mistakes");
        for (lab, next) in [
            ("one", Some("two")),
            ("two", Some("three")),
            ("three", None),
            ("other", None),
        ] {
            assert_eq!(order.next_after(lab), next, "{lab}");
        }
    }

    #[test]
    fn errors_are_reported_and_a_missing_file_is_allowed() {
        assert!(order("[[group]]\nlabs = [\"one\"]\n").is_err());
        assert!(order("[[groups]]\n").is_err());
        let labs_dir = tempfile::tempdir().expect("a directory");
        let none = Order::load(labs_dir.path()).expect("no file is no mistake");
        assert!(none.groups.is_empty());
    }
}
