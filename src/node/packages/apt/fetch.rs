//! Downloads. As in the real apt, another process does them: here, kubedrill's `curl`.

use std::fs;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use super::cache::{Cache, Offer, Place, split_version};
use super::options::Options;
use super::{Result, lock_directory, size};
use crate::database;

const ARCHIVES: &str = "/var/cache/apt/archives";

/// Why a download failed.
pub(crate) enum Failure {
    /// The server answered with this status.
    Status(String),
    /// No server answered.
    Unreachable(String),
}

impl Failure {
    pub(crate) fn reason(&self) -> &str {
        let (Self::Status(reason) | Self::Unreachable(reason)) = self;
        reason
    }
}

pub(crate) fn get(url: &str) -> std::result::Result<Vec<u8>, Failure> {
    if !url.starts_with("http://") && !url.starts_with("https://") {
        return Err(Failure::Unreachable(
            "kubedrill's apt supports only http and https".into(),
        ));
    }
    let mut curl = Command::new(sandbox::guest::PROGRAM);
    let curl = curl.arg0("curl").args(["-sSL", "--max-time", "120"]);
    let output = curl.args(["-w", "%{http_code}", url]).output();
    let mut output = output.map_err(|error| Failure::Unreachable(error.to_string()))?;
    let code = output
        .stdout
        .split_off(output.stdout.len().saturating_sub(3));
    let host = url.split('/').nth(2).unwrap_or_default();
    match (output.status.code(), &*String::from_utf8_lossy(&code)) {
        (Some(0), "200") => Ok(output.stdout),
        (Some(0), "404") => Err(Failure::Status("404  Not Found".into())),
        (Some(0), code) => Err(Failure::Status(code.into())),
        (Some(6), _) => Err(Failure::Unreachable(format!("Could not resolve '{host}'"))),
        _ => {
            let text = String::from_utf8_lossy(&output.stderr);
            let line = text.lines().next().unwrap_or_default();
            let reason = line.split_once(") ").map_or(line, |(_, reason)| reason);
            Err(Failure::Unreachable(reason.into()))
        }
    }
}

/// Numbers the lines about downloads, and adds up their sizes.
pub(crate) struct Progress<'a> {
    options: &'a Options,
    start: Instant,
    count: usize,
    bytes: u64,
}

impl<'a> Progress<'a> {
    pub(crate) fn new(options: &'a Options) -> Self {
        Self {
            options,
            start: Instant::now(),
            count: 0,
            bytes: 0,
        }
    }

    /// Prints a line such as `Hit:1 …` about the next item.
    pub(crate) fn next(&mut self, word: &str, item: &str) {
        self.count += 1;
        self.again(word, item);
    }

    /// Prints another line about the same item.
    pub(crate) fn again(&self, word: &str, item: &str) {
        self.options.say(&format!("{word}:{} {item}", self.count));
    }

    pub(crate) fn got(&mut self, item: &str, bytes: &[u8]) {
        self.bytes += bytes.len() as u64;
        self.next("Get", &format!("{item} [{}]", size(bytes.len() as u64)));
    }

    pub(crate) fn finish(self) {
        let seconds = self.start.elapsed().as_secs_f64();
        let (total, speed) = (size(self.bytes), size((self.bytes as f64 / seconds) as u64));
        if self.bytes > 0 {
            let line = format!("Fetched {total} in {seconds:.0}s ({speed}/s)");
            self.options.say(&line);
        }
    }
}

fn file_name(offer: &Offer) -> String {
    let (fields, arch) = (&offer.fields, offer.fields.get("Architecture"));
    let name = format!("{}_{}_{arch}.deb", fields.name(), fields.version());
    name.replace(':', "%3a").replace('/', "%2f")
}

/// Where a version's `.deb` file is, or will be once it is downloaded.
pub(crate) fn archive_path(offer: &Offer) -> PathBuf {
    match &offer.places[0] {
        Place::File(path) => path.into(),
        _ => Path::new(ARCHIVES).join(file_name(offer)),
    }
}

/// Whether the file at `path` is this version's.
pub(crate) fn is_at(offer: &Offer, path: &Path) -> bool {
    let is_intact = |bytes: Vec<u8>| mirror::sha256(&bytes) == offer.fields.get("SHA256");
    matches!(offer.places[0], Place::File(_)) || fs::read(path).is_ok_and(is_intact)
}

/// Downloads each version to its path, unless it is there.
pub(crate) fn packages(options: &Options, cache: &Cache, wanted: &[(&Offer, PathBuf)]) -> Result {
    let (mut progress, mut errors) = (Progress::new(options), Vec::new());
    for (offer, path) in wanted.iter().filter(|(offer, path)| !is_at(offer, path)) {
        let (name, version) = (offer.fields.name(), offer.fields.version());
        let origin = cache.origins_of(offer).next().ok_or_else(|| {
            let arch = go::ARCH;
            format!("E: Can't find a source to download version '{version}' of '{name}:{arch}'")
        })?;
        let url = format!("{}/{}", origin.source.uri, offer.fields.get("Filename"));
        let item = match origin.index.component.is_empty() {
            true => format!("{} {name} {version}", origin.index.description),
            false => {
                let arch = offer.fields.get("Architecture");
                format!("{} {name} {arch} {version}", origin.index.description)
            }
        };
        let reason = match get(&url) {
            Ok(bytes) if mirror::sha256(&bytes) == offer.fields.get("SHA256") => {
                progress.got(&item, &bytes);
                database::write(path, 0o644, &bytes).map_err(|error| format!("E: {error}"))?;
                continue;
            }
            Ok(_) => "Hash Sum mismatch".to_owned(),
            Err(failure) => failure.reason().to_owned(),
        };
        progress.next("Err", &format!("{item}\n  {reason}"));
        errors.push(format!("E: Failed to fetch {url}  {reason}"));
    }
    progress.finish();
    if errors.is_empty() {
        Ok(())
    } else {
        Err(errors.join("\n"))
    }
}

/// `apt-get download`.
pub(crate) fn download_packages(options: &Options) -> Result {
    let (cache, mut wanted) = (Cache::load()?, Vec::new());
    for word in &options.names {
        let (name, version) = split_version(word);
        if cache.versions(name).is_empty() {
            return Err(format!("E: Unable to locate package {name}"));
        }
        let offer = cache.select(name, version)?;
        wanted.push((offer, Path::new(".").join(file_name(offer))));
    }
    wanted.sort_by(|a, b| a.1.cmp(&b.1));
    packages(options, &cache, &wanted)
}

/// `apt-get clean`, and `autoclean`, which keeps what can still be downloaded.
pub(crate) fn clean(options: &Options) -> Result {
    let (_lock, cache) = (lock_directory(ARCHIVES)?, Cache::load()?);
    let offers = cache.offers.values().flatten();
    let kept = offers.filter(|offer| options.verb != "clean" && offer.places[0] != Place::Status);
    let kept: Vec<PathBuf> = kept.map(archive_path).collect();
    for path in database::files_in(ARCHIVES) {
        if path.extension() == Some("deb".as_ref()) && !kept.contains(&path) {
            fs::remove_file(&path)
                .map_err(|error| format!("E: {}", database::failure("remove", &path, &error)))?;
        }
    }
    Ok(())
}
