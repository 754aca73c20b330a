//! Names of labs, exam packs and sessions.

use std::{
    borrow::{Borrow, Cow},
    fmt,
    ops::Deref,
    path::Path,
    str::FromStr,
};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

const MAX_LENGTH: usize = 63;

/// The diagnostic code for an invalid name. It also marks names in a schema.
pub(crate) const RULE: &str = "lab::name";

/// Completes "expected …".
pub(crate) const EXPECTED: &str =
    "1 to 63 lower-case letters, digits and hyphens, not starting with a hyphen";

/// The name of a lab, an exam pack or a session. It is always exactly one path component, and is
/// safe to print and to pass as an argument.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Name(String);

/// Text that is not a [`Name`].
#[derive(Debug, thiserror::Error)]
#[error("`{}` is not a valid name: expected {EXPECTED}", .0.escape_debug())]
pub struct InvalidName(String);

impl Name {
    /// The name of the directory `dir`.
    ///
    /// # Errors
    /// Its last component is not a valid name.
    pub fn from_dir(dir: &Path) -> Result<Self, InvalidName> {
        let name = dir.file_name().unwrap_or(dir.as_os_str());
        name.to_string_lossy().parse()
    }

    /// The name of `file` without its extension.
    ///
    /// # Errors
    /// That is not a valid name.
    pub fn from_file_stem(file: &Path) -> Result<Self, InvalidName> {
        let name = file.file_stem().unwrap_or(file.as_os_str());
        name.to_string_lossy().parse()
    }

    /// The name of the session in which `play` demonstrates this lab.
    #[must_use]
    pub fn for_play(&self) -> Self {
        Self(format!("{:.MAX_LENGTH$}", format!("play-{self}")))
    }

    /// The name as text, which is safe to print and to use as a file name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for Name {
    type Error = InvalidName;

    fn try_from(text: String) -> Result<Self, InvalidName> {
        let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
        let is_valid = (1..=MAX_LENGTH).contains(&text.len())
            && !text.starts_with('-')
            && text.bytes().all(is_allowed);
        match is_valid {
            true => Ok(Self(text)),
            false => Err(InvalidName(text)),
        }
    }
}

impl FromStr for Name {
    type Err = InvalidName;

    fn from_str(text: &str) -> Result<Self, InvalidName> {
        text.to_owned().try_into()
    }
}

impl Deref for Name {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl Borrow<str> for Name {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl AsRef<Path> for Name {
    fn as_ref(&self) -> &Path {
        Path::new(&self.0)
    }
}

impl PartialEq<str> for Name {
    fn eq(&self, other: &str) -> bool {
        self.0 == other
    }
}

impl PartialEq<&str> for Name {
    fn eq(&self, other: &&str) -> bool {
        self.0 == *other
    }
}

impl fmt::Display for Name {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.pad(&self.0)
    }
}

impl JsonSchema for Name {
    fn schema_name() -> Cow<'static, str> {
        "Name".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "pattern": "^[a-z0-9][a-z0-9-]{0,62}$", "x-rule": RULE })
    }
}

#[cfg(test)]
mod tests {
    use std::path::Component;

    use super::*;

    #[test]
    fn every_accepted_name_is_one_path_component() {
        let alphabet = ["a", "0", "-", ".", "/", "\0", "\n", " ", "A", "é", "~", ""];
        let mut texts = vec![String::new()];
        for _ in 0..4 {
            let longer = |text: &String| alphabet.map(|letter| format!("{text}{letter}"));
            texts = texts.iter().flat_map(longer).collect();
        }
        let names: Vec<Name> = texts.iter().filter_map(|text| text.parse().ok()).collect();
        assert!(names.iter().any(|name| name == "a-0"));
        for name in names {
            let parts: Vec<_> = Path::new(name.as_str()).components().collect();
            assert_eq!(parts, [Component::Normal(name.as_str().as_ref())]);
        }
    }

    #[test]
    fn the_length_is_limited() {
        let longest: Name = "a".repeat(MAX_LENGTH).parse().unwrap();
        assert!(longest.for_play().parse::<Name>().is_ok());
        assert!(format!("{longest}a").parse::<Name>().is_err());
        assert!(serde_json::from_str::<Name>("\"..\"").is_err());
    }
}
