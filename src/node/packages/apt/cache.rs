//! Every version that apt knows of: in its lists, and in dpkg's database.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use posix::glob;

use super::sources::{self, Index, Source};
use super::{Result, marks};
use crate::control::Paragraph;
use crate::database::{Database, Selection, files_in};
use crate::version;

/// An index that has been downloaded.
pub(crate) struct Origin {
    pub source: Source,
    pub index: Index,
    /// The fields of `InRelease`.
    pub release: Paragraph,
}

/// Where a version can be had.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Place {
    /// Nowhere: it is only in dpkg's database.
    Status,
    /// In this one of [`Cache::origins`].
    Repository(usize),
    /// In the file with this path.
    File(String),
}

/// A version of a package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Offer {
    pub fields: Paragraph,
    /// At least one; the first is used.
    pub places: Vec<Place>,
}

impl Offer {
    pub(crate) fn number(&self, field: &str) -> u64 {
        self.fields.get(field).parse::<u32>().map_or(0, u64::from)
    }
}

pub(crate) struct Cache {
    pub database: Database,
    pub origins: Vec<Origin>,
    /// By name, the newest first.
    pub offers: BTreeMap<String, Vec<Offer>>,
    /// The packages that were installed only as dependencies.
    pub automatic: BTreeSet<String>,
}

impl Cache {
    pub(crate) fn load() -> Result<Self> {
        let mut cache = Self {
            database: Database::load().map_err(|error| format!("E: {error}"))?,
            origins: Vec::new(),
            offers: BTreeMap::new(),
            automatic: marks::load(),
        };
        for source in sources::load()? {
            let release = fs::read_to_string(source.release_file()).unwrap_or_default();
            for index in source.indexes() {
                let Ok(text) = fs::read_to_string(&index.file) else {
                    continue;
                };
                for fields in Paragraph::parse_all(&text) {
                    cache.add(fields, Place::Repository(cache.origins.len()));
                }
                cache.origins.push(Origin {
                    source: source.clone(),
                    index,
                    release: release_fields(&release),
                });
            }
        }
        for record in cache.database.records.clone().into_values() {
            if !record.fields.version().is_empty() {
                cache.add(record.fields, Place::Status);
            }
        }
        let pins = files_in("/etc/apt/preferences.d").into_iter();
        for path in pins.chain(["/etc/apt/preferences".into()]) {
            if path.exists() {
                let path = path.display();
                eprintln!(
                    "W: kubedrill's apt doesn't support the pins in {path}; use apt-mark hold"
                );
            }
        }
        Ok(cache)
    }

    pub(crate) fn add(&mut self, fields: Paragraph, place: Place) {
        let offers = self.offers.entry(fields.name().into()).or_default();
        match offers
            .iter_mut()
            .find(|one| one.fields.version() == fields.version())
        {
            Some(offer) => offer.places.push(place),
            None => offers.push(Offer {
                fields,
                places: vec![place],
            }),
        }
        offers.sort_by(|a, b| version::compare(b.fields.version(), a.fields.version()));
    }

    pub(crate) fn versions(&self, name: &str) -> &[Offer] {
        self.offers.get(name).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn installed(&self, name: &str) -> Option<&Offer> {
        let version = self.database.present(name)?.fields.version();
        let mut offers = self.versions(name).iter();
        offers.find(|offer| offer.fields.version() == version)
    }

    /// The version that `install` picks.
    pub(crate) fn candidate(&self, name: &str) -> Option<&Offer> {
        let mut offers = self.versions(name).iter();
        offers
            .find(|offer| offer.places[0] != Place::Status || Some(*offer) == self.installed(name))
    }

    /// The candidate, if an older version is installed.
    pub(crate) fn upgrade(&self, name: &str) -> Option<&Offer> {
        let installed = self.installed(name)?;
        self.candidate(name).filter(|offer| *offer != installed)
    }

    pub(crate) fn is_held(&self, name: &str) -> bool {
        let record = self.database.records.get(name);
        record.is_some_and(|record| record.selection == Selection::Hold)
    }

    pub(crate) fn origins_of<'a>(&'a self, offer: &'a Offer) -> impl Iterator<Item = &'a Origin> {
        offer.places.iter().filter_map(|place| match place {
            Place::Repository(index) => self.origins.get(*index),
            _ => None,
        })
    }

    /// The packages that a name or a pattern means.
    pub(crate) fn matching(&self, pattern: &str) -> Vec<&str> {
        let own = format!(":{}", go::ARCH);
        let pattern = pattern.strip_suffix(&own).unwrap_or(pattern);
        let expression = Some(pattern).filter(|text| text.starts_with('^') || text.ends_with('$'));
        let expression = expression.and_then(|text| regex_lite::Regex::new(text).ok());
        let fits = |name: &&str| match &expression {
            Some(expression) => expression.is_match(name),
            None => glob::matches(pattern, name),
        };
        self.offers
            .keys()
            .map(String::as_str)
            .filter(fits)
            .collect()
    }

    /// The newest version that `wanted` matches, or else the candidate.
    pub(crate) fn select(&self, name: &str, wanted: Option<&str>) -> Result<&Offer> {
        let Some(wanted) = wanted else {
            let missing = || format!("E: Package '{name}' has no installation candidate");
            return self.candidate(name).ok_or_else(missing);
        };
        let mut offers = self.versions(name).iter();
        let found = offers.find(|offer| glob::matches(wanted, offer.fields.version()));
        found.ok_or_else(|| format!("E: Version '{wanted}' for '{name}' was not found"))
    }

    /// Where a version is from: `Debian:stable [amd64]`.
    pub(crate) fn release_of(&self, offer: &Offer) -> String {
        let names = self.origins_of(offer).map(|origin| {
            let suite = Some(origin.release.get("Suite")).filter(|suite| !suite.is_empty());
            let label = origin.release.get("Label");
            format!("{label}:{}", suite.unwrap_or(origin.source.site()))
        });
        let names = match &offer.places[0] {
            Place::File(_) => "local-deb".into(),
            _ => names.collect::<Vec<_>>().join(", "),
        };
        format!("{names} [{}]", offer.fields.get("Architecture"))
    }
}

/// The fields of a signed `InRelease`.
pub(crate) fn release_fields(signed: &str) -> Paragraph {
    let mut paragraphs = Paragraph::parse_all(signed).into_iter();
    paragraphs.nth(1).unwrap_or_default()
}

/// The name and the version in `name=version`.
pub(crate) fn split_version(word: &str) -> (&str, Option<&str>) {
    let parts = word.split_once('=');
    parts.map_or((word, None), |(name, version)| (name, Some(version)))
}
