//! Builds kustomizations from the disk and the network, for `-k` and `kubectl kustomize`.

use crate::error::{Error, Outcome};
use kustomize::Restriction;
use std::io;
use std::path::{Path, PathBuf};

struct System;

impl kustomize::Files for System {
    fn canonical(&self, path: &Path) -> io::Result<PathBuf> {
        path.canonicalize()
    }

    fn is_directory(&self, path: &Path) -> bool {
        path.is_dir()
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        std::fs::read(path)
    }

    fn download(&self, url: &str) -> Result<Vec<u8>, String> {
        let found = crate::files::read_manifests(&[url], false).map_err(|e| e.to_string())?;
        Ok(String::from_iter(found.into_iter().map(|file| file.text)).into())
    }
}

/// The manifests of a kustomization. Warnings go to standard error.
///
/// # Errors
/// The kustomization is invalid, or one of its files can't be read.
pub(crate) fn build(target: &str, restriction: Restriction) -> Outcome<String> {
    let version = component::version().release.kustomize;
    let built = kustomize::build(&System, target, restriction, version);
    for warning in built.warnings {
        eprintln!("{warning}");
    }
    built.manifests.map_err(Error::Message)
}
