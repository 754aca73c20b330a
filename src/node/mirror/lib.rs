//! The URLs that a node can download without internet access: etcd's release archives, which are
//! generated on demand, and the manifests of add-ons.
//!
//! This crate opens no sockets, and knows nothing about namespaces, labs or grading.
#![forbid(unsafe_code)]

pub mod addons;
mod archive;
mod release;

use std::path::{Path, PathBuf};

pub use release::{Asset, Lookup, architecture};

/// The directory of this program on a node. Replacement binaries (`--etcd`…) are in its `bin`.
const LIBRARY: &str = "/usr/local/lib/kubedrill";

/// What `curl` and `wget` get from a URL. Outside a lab, no URL is mirrored.
pub fn download(url: &str) -> Lookup {
    match is_node() {
        true => release::look_up(url, release::architecture()),
        false => Lookup::NotMirrored,
    }
}

/// The manifest at a URL, for `kubectl -f`. `None` outside a lab, where it would be mistaken for
/// the real one.
pub fn manifest(url: &str) -> Option<&'static str> {
    let found = addons::find(url.split_once("://")?.1)?;
    is_node().then_some(found.text)
}

/// Whether this process runs on a node of a lab.
pub fn is_node() -> bool {
    std::env::current_exe().is_ok_and(|exe| exe.starts_with(LIBRARY))
}

/// The binary behind `name`: its replacement if the lab has one, otherwise kubedrill.
pub fn program(name: &str) -> PathBuf {
    let replacement = Path::new(LIBRARY).join("bin").join(name);
    if replacement.exists() {
        replacement
    } else {
        Path::new(LIBRARY).join("kubedrill")
    }
}

/// A script that runs one of etcd's programs as `minor`; `None` if a link to [`program`] does that.
pub fn launcher(name: &str, minor: etcd_version::Minor) -> Option<String> {
    (minor != etcd_version::Minor::installed()).then(|| {
        let (variable, minor, program) = (etcd_version::VARIABLE, minor.name(), program(name));
        format!(
            "#!/bin/bash\n{variable}={minor} exec -a {name} {} \"$@\"\n",
            program.display()
        )
    })
}
