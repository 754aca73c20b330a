//! `apt-mark`, and the file in which apt notes the packages that it installed as dependencies.

use std::collections::BTreeSet;
use std::fs;

use super::Result;
use super::cache::Cache;
use super::options::Options;
use crate::control::Paragraph;
use crate::database::{self, Database, LockError, Record, Selection};

pub(crate) const EXTENDED_STATES: &str = "/var/lib/apt/extended_states";

pub(super) fn load() -> BTreeSet<String> {
    let all = Paragraph::parse_all(&fs::read_to_string(EXTENDED_STATES).unwrap_or_default());
    let automatic = all.iter().filter(|one| one.get("Auto-Installed") == "1");
    automatic.map(|one| one.name().into()).collect()
}

/// The file's contents.
pub(crate) fn text<'a>(automatic: impl IntoIterator<Item = &'a String>) -> String {
    let arch = go::ARCH;
    let entry = |name| format!("Package: {name}\nArchitecture: {arch}\nAuto-Installed: 1\n\n");
    automatic.into_iter().map(entry).collect()
}

pub(super) fn save(automatic: &BTreeSet<String>) -> Result {
    database::write(EXTENDED_STATES.as_ref(), 0o644, text(automatic).as_bytes())
        .map_err(|error| format!("E: {error}"))
}

/// The packages that the command line names, and the errors for its other words.
fn named(options: &Options, cache: &Cache) -> Result<(Vec<String>, Result)> {
    let (mut names, mut errors) = (Vec::new(), Vec::new());
    for word in &options.names {
        let found = cache.matching(word);
        if found.is_empty() {
            errors.push(format!("E: Unable to locate package {word}"));
        }
        names.extend(found.into_iter().map(str::to_owned));
    }
    if names.is_empty() {
        errors.push("E: No packages found".into());
        return Err(errors.join("\n"));
    }
    let outcome = if errors.is_empty() {
        Ok(())
    } else {
        Err(errors.join("\n"))
    };
    Ok((names, outcome))
}

/// `hold` and `unhold`.
pub(super) fn hold(options: &Options, hold: bool) -> Result {
    let cache = Cache::load()?;
    let (mut names, outcome) = named(options, &cache)?;
    names.retain(|name| {
        let state = if hold { "set on hold" } else { "not on hold" };
        if cache.is_held(name) == hold {
            options.say(&format!("{name} was already {state}."));
        }
        cache.is_held(name) != hold
    });
    if names.is_empty() {
        return outcome;
    }
    let _lock = database::lock(database::FRONTEND_LOCK).map_err(|error| {
        let reason = match error {
            LockError::Open(_) => "requested operation requires superuser privilege".into(),
            LockError::Held(pid) => {
                format!("dpkg frontend lock was locked by another process with pid {pid}")
            }
        };
        format!(
            "dpkg: error: {reason}\nE: Sub-process dpkg --set-selections returned an error code \
             (2)\nE: Executing dpkg failed. Are you root?"
        )
    })?;
    let mut database = Database::load().map_err(|error| format!("E: {error}"))?;
    for name in &names {
        let record = database.records.entry(name.clone());
        let record = record.or_insert_with(|| Record::absent(name, go::ARCH));
        record.selection = match (hold, record.is_present()) {
            (true, _) => Selection::Hold,
            (false, true) => Selection::Install,
            (false, false) => Selection::Deinstall,
        };
    }
    database.save().map_err(|error| format!("E: {error}"))?;
    for name in names {
        options.say(&match hold {
            true => format!("{name} set on hold."),
            false => format!("Canceled hold on {name}."),
        });
    }
    outcome
}

/// `auto` and `manual`.
pub(super) fn set_automatic(options: &Options, automatic: bool) -> Result {
    let mut cache = Cache::load()?;
    let (names, outcome) = named(options, &cache)?;
    let how = if automatic {
        "automatically"
    } else {
        "manually"
    };
    let mut lines = Vec::new();
    for name in names {
        if cache.installed(&name).is_none() {
            lines.push(format!("{name} can not be marked as it is not installed."));
            continue;
        }
        let is_changed = match automatic {
            true => cache.automatic.insert(name.clone()),
            false => cache.automatic.remove(&name),
        };
        let already = if is_changed { "" } else { " was already" };
        lines.push(format!("{name}{already} set to {how} installed."));
    }
    save(&cache.automatic)?;
    options.say(&lines.join("\n"));
    outcome
}

#[derive(Clone, Copy)]
pub(super) enum Shown {
    Held,
    Automatic,
    Manual,
}

/// `showhold`, `showauto` and `showmanual`.
pub(super) fn show(options: &Options, shown: Shown) -> Result {
    let cache = Cache::load()?;
    for (name, record) in &cache.database.records {
        let fits = match shown {
            Shown::Held => cache.is_held(name),
            Shown::Automatic => record.is_present() && cache.automatic.contains(name),
            Shown::Manual => record.is_present() && !cache.automatic.contains(name),
        };
        let is_named = |word: &String| posix::glob::matches(word, name);
        if fits && (options.names.is_empty() || options.names.iter().any(is_named)) {
            println!("{name}");
        }
    }
    Ok(())
}
