//! `apt update`.

use std::fs;
use std::path::{Path, PathBuf};

use mirror::debian::openpgp::{self, Distrust};

use super::cache::{Cache, release_fields};
use super::fetch::{self, Failure, Progress};
use super::options::{Options, Program};
use super::sources::{self, Index, LISTS, Source};
use super::{Result, lock_directory};
use crate::control::Paragraph;
use crate::database::{self, files_in};

struct Update<'a> {
    options: &'a Options,
    progress: Progress<'a>,
    /// For standard error, each line with a leading newline.
    messages: String,
    /// The same for downloads that failed, which are listed last.
    failures: String,
    is_refused: bool,
}

pub(crate) fn run(options: &Options) -> Result {
    let sources = sources::load()?;
    let _lock = lock_directory(LISTS).inspect_err(|_| options.progress("Reading package lists"))?;
    let mut update = Update {
        options,
        progress: Progress::new(options),
        messages: String::new(),
        failures: String::new(),
        is_refused: false,
    };
    for source in &sources {
        update
            .source(source)
            .map_err(|error| format!("E: {error}"))?;
    }
    if !update.is_refused {
        update.progress.finish();
    }
    options.progress("Reading package lists");
    if update.is_refused {
        return Err(update.messages.trim_start().into());
    }
    if update.failures.is_empty() {
        remove_other_lists(&sources);
    } else {
        update.messages += &update.failures;
        update.messages += "\nW: Some index files failed to download. They have been ignored, or \
                            old ones used instead.";
    }
    if options.program == Program::Apt {
        options.progress("Building dependency tree");
        options.progress("Reading state information");
        let cache = Cache::load()?;
        let upgrades = cache.offers.keys().filter_map(|name| cache.upgrade(name));
        let advice = "can be upgraded. Run 'apt list --upgradable' to see";
        options.say(&match upgrades.count() {
            0 => "All packages are up to date.".into(),
            1 => format!("1 package {advice} it."),
            count => format!("{count} packages {advice} them."),
        });
    }
    if !update.messages.is_empty() {
        eprintln!("{}", update.messages.trim_start());
    }
    Ok(())
}

fn remove_other_lists(sources: &[Source]) {
    let mut kept: Vec<PathBuf> = sources.iter().map(Source::release_file).collect();
    kept.extend(sources.iter().flat_map(Source::indexes).map(|one| one.file));
    for path in files_in(LISTS) {
        if !kept.contains(&path) && !path.ends_with("lock") {
            let _ = fs::remove_file(path);
        }
    }
}

/// The keyrings that may sign a source. Only files named `.asc` may be armoured.
fn keyrings(source: &Source) -> Vec<Vec<u8>> {
    if let Some(key) = openpgp::dearmor(&source.signed_by.replace("\n .\n", "\n\n")) {
        return vec![key];
    }
    let paths = match source.signed_by.as_str() {
        "" => [
            files_in("/etc/apt/trusted.gpg.d"),
            vec!["/etc/apt/trusted.gpg".into()],
        ]
        .concat(),
        named => named.split([',', ' ']).map(PathBuf::from).collect(),
    };
    let read = |path: &PathBuf| match path.extension() == Some("asc".as_ref()) {
        true => openpgp::dearmor(&fs::read_to_string(path).ok()?),
        false => fs::read(path).ok(),
    };
    paths.iter().filter_map(read).collect()
}

fn distrust(source: &Source, signed: &str) -> Option<String> {
    let outcome = openpgp::verify(signed, &keyrings(source));
    Some(match outcome.err().filter(|_| !source.is_trusted)? {
        Distrust::UnknownKey(id) => format!(
            "The following signatures couldn't be verified because the public key is not \
             available: NO_PUBKEY {id}"
        ),
        Distrust::BadSignature(id) => format!("The following signatures were invalid: BADSIG {id}"),
        Distrust::Unsigned => "Clearsigned file isn't valid, got 'NOSPLIT' (does the network \
                               require authentication?)"
            .into(),
    })
}

impl Update<'_> {
    fn source(&mut self, source: &Source) -> Result {
        let (item, url) = (source.describe("InRelease"), source.url("InRelease"));
        let old = fs::read(source.release_file()).ok();
        let bytes = match fetch::get(&url) {
            Ok(bytes) => bytes,
            Err(Failure::Status(reason)) => {
                let release = source.describe("Release");
                self.progress.next("Ign", &item);
                self.progress.next("Err", &format!("{release}\n  {reason}"));
                let verb = if old.is_some() {
                    "no longer has"
                } else {
                    "does not have"
                };
                self.refuse(&format!("'{release}' {verb} a Release file"));
                return Ok(());
            }
            Err(Failure::Unreachable(reason)) => {
                self.fail(&item, &url, &reason);
                return Ok(());
            }
        };
        match old.as_ref() == Some(&bytes) {
            true => self.progress.next("Hit", &item),
            false => self.progress.got(&item, &bytes),
        }
        let signed = String::from_utf8_lossy(&bytes);
        if let Some(reason) = distrust(source, &signed) {
            self.progress.again("Err", &format!("{item}\n  {reason}"));
            if old.is_none() {
                self.messages += &format!("\nW: GPG error: {item}: {reason}");
                self.refuse(&format!("'{item}' is not signed"));
            } else {
                self.messages += &format!(
                    "\nW: An error occurred during the signature verification. The repository is \
                     not updated and the previous index files will be used. GPG error: {item}: \
                     {reason}"
                );
                self.failures += &format!("\nW: Failed to fetch {url}  {reason}");
            }
            return Ok(());
        }
        for index in source.indexes() {
            self.index(source, &index, &release_fields(&signed))?;
        }
        database::write(&source.release_file(), 0o644, &bytes)
    }

    fn index(&mut self, source: &Source, index: &Index, release: &Paragraph) -> Result {
        let mut lines = release.get("SHA256").lines();
        let line = lines.find(|line| line.ends_with(&format!(" {}", index.path)));
        let Some(sum) = line.and_then(|line| line.split_whitespace().next()) else {
            self.messages += &format!(
                "\nW: Skipping acquire of configured file '{}' as repository '{}' doesn't have the \
                 component '{}' (component misspelt in sources.list?)",
                index.path,
                source.describe("InRelease"),
                index.component
            );
            return Ok(());
        };
        let is_current = |path: &Path| fs::read(path).is_ok_and(|old| mirror::sha256(&old) == sum);
        if is_current(&index.file) {
            return Ok(());
        }
        let (item, url) = (
            format!("{} Packages", index.description),
            source.url(&index.path),
        );
        match fetch::get(&url) {
            Ok(bytes) if mirror::sha256(&bytes) == sum => {
                self.progress.got(&item, &bytes);
                database::write(&index.file, 0o644, &bytes)?;
            }
            Ok(_) => self.fail(&item, &url, "Hash Sum mismatch"),
            Err(failure) => self.fail(&item, &url, failure.reason()),
        }
        Ok(())
    }

    fn fail(&mut self, item: &str, url: &str, reason: &str) {
        self.progress.next("Err", &format!("{item}\n  {reason}"));
        self.failures += &format!("\nW: Failed to fetch {url}  {reason}");
    }

    fn refuse(&mut self, what: &str) {
        self.is_refused = true;
        self.messages += &format!("\nE: The repository {what}.");
        for text in [
            "Updating from such a repository can't be done securely, and is therefore disabled by \
             default.",
            "See apt-secure(8) manpage for repository creation and user configuration details.",
        ] {
            self.messages += &self.options.notice(text);
        }
    }
}
