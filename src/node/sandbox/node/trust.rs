//! Adds a CA to a node's trust store, which otherwise is the host's.

use std::fs;
use std::io::Read as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use super::{bind, files::write_atomically};
use crate::error::Result;
use crate::paths::CA_BUNDLE;
use crate::spec::File;

/// Where programs look on Fedora and its relatives.
const FEDORA_BUNDLE: &str = "/etc/pki/tls/certs/ca-bundle.crt";
/// Keeps the CA trusted when `update-ca-certificates` rebuilds the bundle.
const LOCAL_CA: &str = "/usr/local/share/ca-certificates/kubedrill.crt";
const MAX_BUNDLE_BYTES: u64 = 8 << 20;

/// Runs at each boot, because a mount doesn't last. Errors are ignored: the node works without the
/// CA, and its user may have put anything at these paths.
pub(super) fn add(ca: &str, first_boot: bool) {
    if first_boot {
        let _ = write_atomically(&File::new(LOCAL_CA, ca));
    }
    let usual = fs::canonicalize(CA_BUNDLE).unwrap_or_else(|_| CA_BUNDLE.into());
    let _ = append(&usual, ca, "/run/kubedrill/ca-certificates.crt");
    if let Ok(other) = fs::canonicalize(FEDORA_BUNDLE) {
        let _ = append(&other, ca, "/run/kubedrill/ca-bundle.crt");
    }
}

/// The bundle belongs to the host's root, so it is replaced instead of changed. If its directory isn't
/// writable either, `spare` is mounted over it.
fn append(bundle: &Path, ca: &str, spare: &str) -> Result<()> {
    let mut text = String::new();
    let mut options = fs::File::options();
    if let Ok(file) = options
        .read(true)
        .custom_flags(libc::O_NONBLOCK)
        .open(bundle)
    {
        let _ = file.take(MAX_BUNDLE_BYTES).read_to_string(&mut text);
    }
    if text.ends_with(ca) {
        return Ok(());
    }
    if !text.is_empty() && !text.ends_with('\n') {
        text.push('\n');
    }
    let mut file = File::new(bundle, text + ca);
    write_atomically(&file).or_else(|_| {
        file.path = PathBuf::from(spare);
        write_atomically(&file)?;
        bind(&file.path, bundle, false)
    })
}
