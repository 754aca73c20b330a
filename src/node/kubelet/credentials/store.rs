//! Certificates on disk: one file for each with its key, and a link to the current one.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::{OpenOptionsExt as _, symlink};
use std::path::{Path, PathBuf};

use pki::certificate::{Certificate, Pair};

/// The files `PREFIX-DATE.pem` and `PREFIX-current.pem` in a directory.
pub(crate) struct Store {
    directory: PathBuf,
    prefix: &'static str,
}

impl Store {
    pub(crate) fn new(directory: &Path, prefix: &'static str) -> Self {
        Self {
            directory: std::path::absolute(directory).unwrap_or_else(|_| directory.into()),
            prefix,
        }
    }

    fn path(&self, qualifier: &str) -> PathBuf {
        self.directory
            .join(format!("{}-{qualifier}.pem", self.prefix))
    }

    pub(crate) fn current_path(&self) -> PathBuf {
        self.path("current")
    }

    /// The current certificate; `None` if there is no such file.
    pub(crate) fn current(&self) -> Result<Option<Certificate>, String> {
        let path = self.current_path();
        if !path.exists() {
            return Ok(None);
        }
        let name = path.to_string_lossy();
        component::log::info_s(
            "certificate_store.go",
            "Loading cert/key pair from a file",
            &[("filePath", &name)],
        );
        net::tls::read_file(&path)
            .and_then(|pem| check(&pem))
            .map(Some)
            .map_err(|why| {
                format!("could not convert data from {name:?} into cert/key pair: {why}")
            })
    }

    /// Saves a certificate, and makes it the current one.
    pub(crate) fn update(&self, pair: &Pair, now: i64) -> Result<Certificate, String> {
        let chain = Certificate::parse_all(pair.cert.as_bytes())
            .map_err(|why| format!("invalid certificate data: {why}"))?;
        let pem = String::from_iter(chain.iter().map(Certificate::pem)) + &pair.key;
        let certificate = check(pem.as_bytes())?;
        let (current, updated) = (self.current_path(), self.path("updated"));
        if current.exists() && !current.is_symlink() {
            return Err(format!(
                "expected {current:?} to be a symlink but it is a file"
            ));
        }
        let date = kube_api::time::rfc3339(now).replace(['T', ':'], "-");
        let file = self.path(date.trim_end_matches('Z'));
        write_file(&file, &pem, 0o600)?;
        // Left by an update that was interrupted.
        let _ = fs::remove_file(&updated);
        symlink(&file, &updated)
            .and_then(|()| fs::rename(&updated, &current))
            .map_err(|error| {
                let why = go::errno(&error);
                format!("unable to create a symlink from {current:?} to {file:?}: {why}")
            })?;
        Ok(certificate)
    }
}

/// The certificate in a text that also has its key.
fn check(pem: &[u8]) -> Result<Certificate, String> {
    net::tls::key_pair(pem, pem).map_err(|error| error.to_string())?;
    Certificate::parse(pem)
}

/// Replaces a file in one step, and creates its directory if necessary.
pub(crate) fn write_file(path: &Path, text: &str, mode: u32) -> Result<(), String> {
    let temporary = path.with_extension("tmp");
    let write = || {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let mut options = fs::File::options();
        options.write(true).create(true).truncate(true).mode(mode);
        options.open(&temporary)?.write_all(text.as_bytes())?;
        fs::rename(&temporary, path)
    };
    write().map_err(|error| format!("open {}: {}", path.display(), go::errno(&error)))
}
