//! The URLs that a node can download without internet access: etcd's release archives, which are
//! generated on demand, the manifests of add-ons, Helm charts, and apt repositories.
//!
//! This crate opens no sockets, and knows nothing about namespaces, labs or grading.
#![forbid(unsafe_code)]

pub mod addons;
mod archive;
mod charts;
pub mod debian;
mod labels;
mod lacking;
mod lookup;
mod program_file;
mod release;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

pub use archive::sha256;
pub use charts::is_stand_in;
pub use lookup::{Asset, Lookup};
pub use program_file::{ProgramFile, RUN_PROGRAM_FILE};

/// The directory of this program on a node. Replacement binaries (`--etcd`…) are in its `bin`.
const LIBRARY: &str = "/usr/local/lib/kubedrill";

const BINARY: &str = "application/octet-stream";
const TEXT: &str = "text/plain; charset=utf-8";

/// What is at an `https` URL.
pub fn download(url: &str) -> Lookup {
    release::look_up(url, go::ARCH)
}

/// The hosts of all URLs that are served, or refused with a reason.
pub fn hosts() -> BTreeSet<&'static str> {
    let manifests = addons::MANIFESTS.iter();
    let urls = manifests.flat_map(|manifest| manifest.urls.iter().copied());
    let releases = release::BASE_URLS.map(|(url, _)| url.trim_start_matches("https://"));
    let urls = urls.chain(releases).chain(charts::addresses());
    let urls = urls.chain(lacking::addresses()).chain(labels::BASES);
    let urls = urls.chain(debian::HOSTS);
    urls.filter_map(|url| url.split('/').next()).collect()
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
