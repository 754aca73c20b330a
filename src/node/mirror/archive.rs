//! Builds archives: charts, and etcd's releases with the official layout but the lab's own programs.

use std::io::Write as _;

use flate2::{Compression, GzBuilder};
use sha2::{Digest, Sha256};
use tar::{EntryType, Header};

use crate::{launcher, program};

/// A fixed modification time (2024-09-10, the release of v3.5.16) keeps checksums reproducible.
pub(crate) const MODIFIED: u64 = 1_725_926_400;

/// Builds an archive such as `etcd-v3.5.16-linux-amd64.tar.gz`. Its programs are links or scripts
/// that run the binary of the node, because copies would take many megabytes each.
pub(crate) fn release(name: &str, programs: &[&str]) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    let readme = format!(
        "# {name}\n\n\
         The lab generated this archive, because it has no internet access. {} are links to the \
         lab's own programs; `etcd --version` shows their version.\n",
        programs.join(", ")
    );
    // 3.4 gets the programs of 3.5.
    let minor =
        etcd_version::Minor::from_version(name.trim_start_matches("etcd-")).unwrap_or_default();
    let pack = || {
        let dir = format!("{name}/");
        add(&mut tar, EntryType::Directory, &dir, 0o755, b"")?;
        for program_name in programs {
            let mut header = header(EntryType::Symlink, 0o777, 0);
            let path = format!("{dir}{program_name}");
            match launcher(program_name, minor) {
                Some(script) => add(&mut tar, EntryType::Regular, &path, 0o755, script.as_ref())?,
                None => tar.append_link(&mut header, path, program(program_name))?,
            }
        }
        let path = dir + "README.md";
        add(&mut tar, EntryType::Regular, &path, 0o644, readme.as_ref())?;
        compress(tar)
    };
    // This can't fail: it writes to memory, and all names fit the format.
    pack().unwrap_or_default()
}

/// Packs text files, given by path.
pub(crate) fn pack(files: &[(String, String)]) -> Vec<u8> {
    pack_with_mode(files, 0o644)
}

/// Like [`pack`], with other permissions.
pub(crate) fn pack_with_mode(files: &[(String, String)], mode: u32) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    let written = files.iter().try_for_each(|(path, text)| {
        add(&mut tar, EntryType::Regular, path, mode, text.as_bytes())
    });
    // As above, this can't fail.
    written.and_then(|()| compress(tar)).unwrap_or_default()
}

fn compress(tar: tar::Builder<Vec<u8>>) -> std::io::Result<Vec<u8>> {
    // No name or timestamp in the gzip header, so that the output is reproducible.
    let mut gzip = GzBuilder::new()
        .mtime(0)
        .write(Vec::new(), Compression::default());
    gzip.write_all(&tar.into_inner()?)?;
    gzip.finish()
}

pub(crate) fn header(kind: EntryType, mode: u32, size: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_size(size);
    header.set_mtime(MODIFIED);
    // When run as root, tar restores the owner, and a lab may have no user other than root.
    header.set_uid(0);
    header.set_gid(0);
    header
}

fn add(
    tar: &mut tar::Builder<Vec<u8>>,
    kind: EntryType,
    path: &str,
    mode: u32,
    contents: &[u8],
) -> std::io::Result<()> {
    let mut header = header(kind, mode, contents.len() as u64);
    tar.append_data(&mut header, path, contents)
}

/// In hexadecimal, as `sha256sum` prints it.
pub fn sha256(bytes: &[u8]) -> String {
    format!("{:x}", Sha256::digest(bytes))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn the_archive_is_reproducible_and_tar_unpacks_it() {
        let dir = tempfile::tempdir().expect("a directory");
        let archive = dir.path().join("etcd.tar.gz");
        let bytes = release("etcd-v3.5.16-linux-amd64", &["etcd", "etcdctl"]);
        std::fs::write(&archive, &bytes).expect("written");
        let unpacked = Command::new("tar")
            .args(["xzf", "etcd.tar.gz"])
            .current_dir(dir.path())
            .status();
        assert!(unpacked.expect("tar runs").success());
        let folder = dir.path().join("etcd-v3.5.16-linux-amd64");
        let link = std::fs::read_link(folder.join("etcd")).expect("a link");
        assert_eq!(link, program("etcd"));
        assert!(folder.join("README.md").is_file());
        assert!(!folder.join("etcdutl").exists());
        assert_eq!(
            bytes,
            release("etcd-v3.5.16-linux-amd64", &["etcd", "etcdctl"])
        );
    }
}
