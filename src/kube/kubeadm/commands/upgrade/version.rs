//! Semantic versions, which may be of releases that kubedrill doesn't have.

use std::cmp::Ordering;
use std::fmt;

use crate::config::version_numbers;
use crate::error::Result;

/// A version as it was written. Its build metadata plays no part in comparisons.
#[derive(Debug, Clone)]
pub(crate) struct Semantic {
    text: String,
    numbers: [u32; 3],
}

impl Semantic {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let numbers = version_numbers(text).ok_or_else(|| {
            let parts = text.strip_prefix('v').unwrap_or(text).split('.');
            match parts.take_while(|part| part.parse::<u32>().is_ok()).count() {
                0 => format!("could not parse {text:?} as version"),
                _ => format!("illegal version string {text:?}"),
            }
        })?;
        Ok(Self {
            text: text.into(),
            numbers,
        })
    }

    pub(crate) fn major(&self) -> u32 {
        self.numbers[0]
    }

    pub(crate) fn minor(&self) -> u32 {
        self.numbers[1]
    }

    /// What follows the hyphen, such as `rc.0`; empty for a release.
    pub(crate) fn pre_release(&self) -> &str {
        let without_build = self.text.split('+').next().unwrap_or_default();
        without_build.split_once('-').map_or("", |(_, rest)| rest)
    }

    /// The text without a leading `v`.
    pub(crate) fn bare(&self) -> &str {
        self.text.trim_start_matches('v')
    }
}

impl Ord for Semantic {
    fn cmp(&self, other: &Self) -> Ordering {
        // Numbers come before words, and a pre-release before its release.
        let key = |version: &Self| {
            let parts = version.pre_release().split('.');
            let parts = parts.map(|part| part.parse::<u64>().map_err(|_| part.to_owned()));
            (
                version.numbers,
                version.pre_release().is_empty(),
                Vec::from_iter(parts),
            )
        };
        key(self).cmp(&key(other))
    }
}

impl PartialOrd for Semantic {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Semantic {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Semantic {}

impl fmt::Display for Semantic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The tag of an image; empty if it has none.
pub(crate) fn image_tag(image: &str) -> String {
    let name = image.split('@').next().unwrap_or_default();
    let last = name.rsplit('/').next().unwrap_or_default();
    last.split_once(':')
        .map_or("", |(_, tag)| tag)
        .replacen('_', "+", 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_ordered_as_in_semantic_versioning() {
        let texts = [
            "1.36.8",
            "v1.36.10",
            "1.37.0-0",
            "1.37.0-rc.2",
            "1.37.0-rc.10",
            "v1.37.0+a-b",
        ];
        let versions = texts.map(|text| Semantic::parse(text).unwrap());
        assert!(versions.is_sorted_by(|a, b| a < b));
        assert_eq!(
            Semantic::parse("1.37").unwrap_err(),
            "illegal version string \"1.37\""
        );
        assert_eq!(
            Semantic::parse("new").unwrap_err(),
            "could not parse \"new\" as version"
        );
    }
}
