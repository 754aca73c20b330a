//! xterm.js, the page's terminal. `package-lock.json` pins its archives, which are checked wherever
//! they come from: the directory in `KUBEDRILL_XTERM`, the program itself, or the cache that
//! [`fetch`] fills.

use std::{
    collections::BTreeMap,
    env, fs,
    io::{self, Read as _},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use engine::{Error, host::tools};
use serde::Deserialize;
use sha2::{Digest as _, Sha512};

/// Names a directory with the archives, when kubedrill is built or when it runs.
const VARIABLE: &str = "KUBEDRILL_XTERM";
const REGISTRY: &str = "https://registry.npmjs.org";
const MAX_ARCHIVE_BYTES: u64 = 16 << 20;
const EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/xterm.rs"));

/// What the page needs: the package, the path in it, and the name below `/xterm/`.
const FILES: [(&str, &str, &str); 5] = [
    ("@xterm/xterm", "lib/xterm.mjs", "xterm.mjs"),
    ("@xterm/xterm", "css/xterm.css", "xterm.css"),
    ("@xterm/xterm", "LICENSE", "LICENSE"),
    ("@xterm/addon-fit", "lib/addon-fit.mjs", "addon-fit.mjs"),
    ("@xterm/addon-fit", "LICENSE", "LICENSE-addon-fit"),
];

/// The files of xterm.js, by name.
#[derive(Debug, Default)]
pub struct Xterm(pub(crate) BTreeMap<&'static str, Bytes>);

/// An entry of `package-lock.json`.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Package {
    name: String,
    version: String,
    resolved: String,
    integrity: String,
}

fn packages() -> Vec<Package> {
    #[derive(Deserialize)]
    struct Lock {
        packages: BTreeMap<String, Package>,
    }
    let lock: Lock = serde_json::from_str(include_str!("package-lock.json")).expect("valid JSON");
    let named = |(path, package): (String, Package)| {
        let name = path.strip_prefix("node_modules/")?.to_owned();
        Some(Package { name, ..package })
    };
    lock.packages.into_iter().filter_map(named).collect()
}

impl Package {
    /// How npm is asked for it.
    fn spec(&self) -> String {
        format!("{}@{}", self.name, self.version)
    }

    /// What `npm pack` calls its archive.
    fn file(&self) -> String {
        let name = self.name.trim_start_matches('@').replace('/', "-");
        format!("{name}-{}.tgz", self.version)
    }

    fn url(&self) -> String {
        self.resolved.replace(REGISTRY, &tools::site(REGISTRY))
    }

    fn checked(&self, archive: Vec<u8>) -> Result<Vec<u8>, String> {
        let found = format!(
            "sha512-{}",
            BASE64_STANDARD.encode(Sha512::digest(&archive))
        );
        match found == self.integrity {
            true => Ok(archive),
            false => Err(format!(
                "{} has the checksum {found}, not {}",
                self.file(),
                self.integrity
            )),
        }
    }

    fn read_in(&self, dir: &Path) -> Result<Vec<u8>, String> {
        let path = dir.join(self.file());
        self.checked(fs::read(&path).map_err(|error| format!("{}: {error}", path.display()))?)
    }

    /// Its archive, if this machine has it.
    fn find(&self) -> Result<Option<Vec<u8>>, String> {
        if let Some(dir) = env::var_os(VARIABLE).filter(|dir| !dir.is_empty()) {
            let read = self.read_in(dir.as_ref());
            return read.map(Some).map_err(|why| format!("{VARIABLE}: {why}"));
        }
        if let Some((_, archive)) = EMBEDDED.iter().find(|(name, _)| *name == self.file()) {
            return self.checked(archive.to_vec()).map(Some);
        }
        // A damaged one is fetched again.
        Ok(cache().and_then(|dir| self.read_in(&dir).ok()))
    }

    /// Asks npm, which knows the user's registry and proxy. `None` if it isn't installed.
    fn pack(&self) -> Option<Result<Vec<u8>, String>> {
        let dir = engine::state::private::temporary_dir().ok()?;
        let mut npm = Command::new("npm");
        // Without a prefix, npm would obey a project that anybody can put in `/tmp`.
        npm.args(["pack", "--ignore-scripts", "--loglevel=error", "--prefix=."]);
        let npm = npm.arg(self.spec()).current_dir(&dir).stdin(Stdio::null());
        let output = npm.output().ok()?;
        let said = String::from_utf8_lossy(&output.stderr);
        Some(match output.status.success() {
            true => self.read_in(dir.path()),
            false => Err(format!(
                "npm failed ({})",
                said.lines().next().unwrap_or("")
            )),
        })
    }

    fn obtain(&self) -> Result<Vec<u8>, String> {
        let before = match self.pack() {
            Some(Ok(archive)) => return Ok(archive),
            Some(Err(why)) => format!("{why}, and then "),
            None => String::new(),
        };
        let archive = download::bytes(&self.url(), MAX_ARCHIVE_BYTES);
        let archive = archive.map_err(|error| error.to_string());
        let archive = archive.and_then(|archive| self.checked(archive));
        archive.map_err(|why| before + &why)
    }

    fn unpack(&self, archive: &[u8], xterm: &mut Xterm) -> io::Result<()> {
        for entry in tar::Archive::new(flate2::read::GzDecoder::new(archive)).entries()? {
            let mut entry = entry?;
            let path = entry.path_bytes().into_owned();
            let wanted = FILES.iter().find(|(package, file, _)| {
                *package == self.name && path.strip_prefix(b"package/") == Some(file.as_bytes())
            });
            if let Some((_, _, name)) = wanted {
                let mut contents = Vec::new();
                entry.read_to_end(&mut contents)?;
                xterm.0.insert(name, contents.into());
            }
        }
        Ok(())
    }
}

fn cache() -> Option<PathBuf> {
    Some(tools::cache_dir()?.join("xterm"))
}

/// xterm.js, if this machine has it.
///
/// # Errors
/// The archives that the user or the build supplied are not the pinned ones.
pub fn find() -> Result<Option<Xterm>, Error> {
    let mut xterm = Xterm::default();
    for package in packages() {
        let Some(archive) = package.find().map_err(Error::Usage)? else {
            return Ok(None);
        };
        let unpacked = package.unpack(&archive, &mut xterm);
        unpacked.map_err(Error::io("unpack", &package.file()))?;
    }
    Ok(Some(xterm))
}

/// How to supply xterm.js to a machine that can't fetch it.
pub fn advice() -> String {
    let specs = Vec::from_iter(packages().iter().map(Package::spec)).join(" ");
    format!(
        "You can also run `npm pack {specs}` on another machine, and set {VARIABLE} to a directory \
         with the two archives, or use a release of kubedrill, which has them built in"
    )
}

/// Gets xterm.js with npm if that is installed, or else by download, and keeps it in the cache.
///
/// # Errors
/// Neither works, or an archive doesn't match its checksum. Such an archive is not kept.
pub fn fetch() -> Result<Xterm, Error> {
    let dir = cache().ok_or(tools::ToolError::NoCache)?;
    let mut xterm = Xterm::default();
    for package in packages() {
        let archive = package
            .obtain()
            .map_err(|why| Error::Failed(format!("could not get xterm.js: {why}. {}", advice())))?;
        let unpacked = package.unpack(&archive, &mut xterm);
        unpacked.map_err(Error::io("unpack", &package.file()))?;
        engine::state::private::create_dirs(&dir).map_err(Error::io("create", &dir))?;
        engine::state::write(&dir.join(package.file()), &archive, 0o600)?;
    }
    Ok(xterm)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lock_file_has_the_declared_versions_from_the_public_registry() {
        let declared: serde_json::Value =
            serde_json::from_str(include_str!("package.json")).unwrap();
        let packages = packages();
        assert_eq!(packages.len(), 2);
        for package in packages {
            assert_eq!(declared["dependencies"][&package.name], package.version);
            assert!(package.resolved.starts_with(REGISTRY), "{package:?}");
            assert!(FILES.iter().any(|(name, ..)| *name == package.name));
        }
    }
}
