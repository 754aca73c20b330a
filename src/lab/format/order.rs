//! `order.toml`, next to the labs' directories: the recommended order of the labs, in tracks and
//! groups. It is used by `kubedrill list` and to suggest the next lab.

use std::{cmp::Reverse, collections::BTreeMap, io, path::Path};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Name, defaults, diagnostic::LoadError, read::Document, schema, standard};

/// The file's name.
pub const FILE: &str = "order.toml";

/// Empty if there is no file.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
pub struct Order {
    /// The courses, in order.
    #[serde(default, rename = "track")]
    pub tracks: Vec<Track>,
    /// Those outside any track.
    #[serde(default, rename = "group")]
    pub groups: Vec<Group>,
}

/// A course. A lab may be in several. New learners are led through the first.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Track {
    /// What `--track` of `kubedrill list` takes.
    pub id: Name,
    /// Shown as a heading.
    #[schemars(length(max = defaults::MAX_TITLE_CHARS))]
    pub title: String,
    /// A lab that serves as an introduction: after it, `next` starts this track's first lab.
    pub intro: Option<Name>,
    /// Whether the drills are part of it.
    #[serde(default)]
    pub drills: bool,
    /// The track's groups of labs, in order.
    #[serde(default, rename = "group")]
    pub groups: Vec<Group>,
}

/// Labs on the same topic.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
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

    /// The lab that comes after `lab`, whatever group it is in. If several tracks have `lab`, the
    /// learner is taken to follow the one in which the lab before it was `done` last, or else the
    /// first.
    pub fn next_after<T: Ord>(
        &self,
        lab: &str,
        done: impl Fn(&Name) -> Option<T>,
    ) -> Option<&Name> {
        let tracks = self.tracks.iter();
        let tracks = tracks.map(|track| (track.intro.as_ref(), &track.groups));
        let mut choices = Vec::new();
        for (intro, groups) in tracks.chain([(None, &self.groups)]) {
            let labs = groups.iter().flat_map(|group| &group.labs);
            let labs = Vec::from_iter(intro.into_iter().chain(labs));
            for at in (0..labs.len()).filter(|at| *labs[*at] == lab) {
                let before = at.checked_sub(1).and_then(|before| done(labs[before]));
                choices.push((Reverse(before), labs.get(at + 1).copied()));
            }
        }
        choices.into_iter().min_by(|a, b| a.0.cmp(&b.0))?.1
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
            let found = order.next_after(lab, |_| None::<u8>);
            assert_eq!(found.map(Name::as_str), next, "{lab}");
        }
    }

    #[test]
    fn a_student_stays_on_their_track() {
        let text = r#"track = [
            { id = "x", title = "X", intro = "both", group = [{ about = "", labs = ["x1", "x2", "both", "x3"] }] },
            { id = "y", title = "Y", group = [{ about = "", labs = ["y1", "both", "y2"] }] },
        ]"#;
        let order = order(text).expect("no mistakes");
        for (done, lab, next) in [
            (&[][..], "both", Some("x1")),
            (&["x2"], "both", Some("x3")),
            (&["x2", "y1"], "both", Some("y2")),
            (&["y1", "x2"], "both", Some("x3")),
            (&[], "x3", None),
        ] {
            let found = order.next_after(lab, |name| done.iter().position(|one| name == one));
            assert_eq!(found.map(Name::as_str), next, "{lab} after {done:?}");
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
