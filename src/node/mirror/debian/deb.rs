//! Writes Debian packages: an `ar` archive with two uncompressed tar archives.

use std::collections::BTreeSet;
use std::path::Path;

use tar::EntryType;

use crate::{ProgramFile, archive};

/// A file to pack. Its path is absolute.
struct File {
    path: String,
    mode: u32,
    text: String,
}

/// A package that the mirror serves.
pub struct Package {
    /// Such as `kubelet`.
    pub name: &'static str,
    /// Such as `1.37.2-1.1`.
    pub version: String,
    /// The control file's other fields, each line with its newline.
    fields: String,
    files: Vec<File>,
    /// The maintainer scripts, whose paths are only names.
    scripts: Vec<File>,
}

impl Package {
    /// A package without files. `relations` are lines such as `Depends: …`.
    pub(super) fn new(
        name: &'static str,
        version: String,
        section: &str,
        relations: &str,
        summary: &str,
    ) -> Self {
        Self {
            name,
            version,
            fields: format!(
                "{relations}Section: {section}\nPriority: optional\nDescription: {summary}\n"
            ),
            files: Vec::new(),
            scripts: Vec::new(),
        }
    }

    fn add(mut self, path: &str, mode: u32, text: &str) -> Self {
        let (path, text) = (path.into(), text.into());
        self.files.push(File { path, mode, text });
        self
    }

    /// Adds a file. As in Debian, those in `/etc` are conffiles, unless they are empty markers.
    pub(super) fn file(self, path: &str, text: &str) -> Self {
        self.add(path, 0o644, text)
    }

    pub(super) fn executable(self, path: &str, text: &str) -> Self {
        self.add(path, 0o755, text)
    }

    /// Adds one of kubedrill's programs to `/usr/bin`.
    pub(super) fn program(self, name: &str, version: Option<String>) -> Self {
        let text = ProgramFile::new(name, version).text();
        self.executable(&format!("/usr/bin/{name}"), &text)
    }

    /// Adds a maintainer script, such as `postinst`.
    pub(super) fn script(mut self, name: &str, commands: &str) -> Self {
        self.scripts.push(File {
            path: format!("/{name}"),
            mode: 0o755,
            text: format!("#!/bin/sh\nset -e\n{commands}"),
        });
        self
    }

    /// `kubelet_1.37.2-1.1_amd64.deb`.
    pub(super) fn file_name(&self) -> String {
        format!("{}_{}_{}.deb", self.name, self.version, go::ARCH)
    }

    /// The control file.
    pub(super) fn control(&self) -> String {
        let sizes = self.files.iter().map(|file| file.text.len().div_ceil(1024));
        format!(
            "Package: {}\nVersion: {}\nArchitecture: {}\nMaintainer: kubedrill\n\
             Installed-Size: {}\n{}",
            self.name,
            self.version,
            go::ARCH,
            sizes.sum::<usize>() + 1,
            self.fields
        )
    }

    /// The `.deb` file. The same package always gives the same bytes.
    pub fn deb(&self) -> Vec<u8> {
        let is_conffile = |file: &&File| file.path.starts_with("/etc/") && !file.text.is_empty();
        let conffiles = self.files.iter().filter(is_conffile);
        let conffiles: String = conffiles.map(|file| file.path.clone() + "\n").collect();
        let control = [("/control", self.control()), ("/conffiles", conffiles)];
        let control = control.map(|(path, text)| File {
            path: path.into(),
            mode: 0o644,
            text,
        });
        let control = control.iter().filter(|file| !file.text.is_empty());
        let mut deb = b"!<arch>\n".to_vec();
        for (name, bytes) in [
            ("debian-binary", b"2.0\n".to_vec()),
            ("control.tar", pack(control.chain(&self.scripts))),
            ("data.tar", pack(&self.files)),
        ] {
            // All three have an even length, so none needs padding.
            let (time, size) = (archive::MODIFIED, bytes.len());
            deb.extend(format!("{name:16}{time:<12}0     0     100644  {size:<10}`\n").bytes());
            deb.extend(bytes);
        }
        deb
    }
}

/// A tar archive in which each directory precedes its contents.
fn pack<'a>(files: impl IntoIterator<Item = &'a File>) -> Vec<u8> {
    let mut tar = Vec::new();
    let mut add = |kind, path: &str, mode, text: &str| {
        let mut header = archive::header(kind, mode, text.len() as u64);
        // `set_path` would drop the `./` with which dpkg's paths begin.
        let name = header.as_old_mut().name.iter_mut();
        name.zip(format!(".{path}").bytes())
            .for_each(|(place, byte)| *place = byte);
        header.set_cksum();
        tar.extend(header.as_bytes());
        tar.extend(text.as_bytes());
        tar.resize(tar.len().next_multiple_of(512), 0);
    };
    let mut seen = BTreeSet::new();
    add(EntryType::Directory, "/", 0o755, "");
    for file in files {
        let parents: Vec<&Path> = Path::new(&file.path).ancestors().skip(1).collect();
        for parent in parents.into_iter().rev().skip(1) {
            if seen.insert(parent) {
                let path = format!("{}/", parent.display());
                add(EntryType::Directory, &path, 0o755, "");
            }
        }
        add(EntryType::Regular, &file.path, file.mode, &file.text);
    }
    tar.extend([0; 1024]);
    tar
}
