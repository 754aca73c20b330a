//! The files of a node on which packages were installed before its first boot. They are those that
//! apt and dpkg would have left, apart from what maintainer scripts do.

use std::collections::BTreeMap;

use kube_api::version::Release;
use mirror::debian::{Package, Repository};
use sandbox::File;

use crate::apt::{marks, sources};
use crate::archive::{Archive, Contents};
use crate::control::Paragraph;
use crate::database::{self, Record, Selection, State};
use crate::md5::md5;

/// The directories that no package may remove. They belong to the package `base-files`.
const BASE_DIRECTORIES: &str = "/. /etc /etc/default /lib /opt /usr /usr/bin /usr/lib \
    /usr/lib/systemd /usr/lib/systemd/system /usr/local /usr/local/bin /usr/sbin /usr/share /var \
    /var/lib";

const KUBERNETES_KEYRING: &str = "/etc/apt/keyrings/kubernetes-apt-keyring.gpg";

/// How a package came to be installed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    /// By name.
    Manual,
    /// As a dependency.
    Automatic,
    /// By name, followed by `apt-mark hold`.
    Held,
}

/// A machine's packages and sources.
#[derive(Clone)]
pub struct System {
    files: Vec<File>,
    records: BTreeMap<String, Record>,
    automatic: Vec<String>,
}

impl System {
    /// A machine that knows the distribution's repository, and has none of its packages.
    pub fn base() -> Self {
        let control = format!(
            "Package: base-files\nEssential: yes\nPriority: required\nSection: admin\n\
             Maintainer: kubedrill\nArchitecture: {}\nVersion: 1\n\
             Description: the node's basic directories\n",
            go::ARCH
        );
        let list = BASE_DIRECTORIES.replace(' ', "\n") + "\n";
        let mut system = Self {
            files: vec![
                File::new(database::info_path("base-files", "list"), list),
                File::new(database::info_path("base-files", "md5sums"), ""),
                File::new(format!("{}/format", database::INFO), "1\n"),
                File::new(
                    "/etc/apt/trusted.gpg.d/debian.gpg",
                    Repository::Debian.keyring(),
                ),
            ],
            records: BTreeMap::new(),
            automatic: Vec::new(),
        };
        for fields in Paragraph::parse_all(&control) {
            system.add_record(fields, Selection::Install, BTreeMap::new());
        }
        let line = "deb https://deb.debian.org/debian stable main\n";
        system.add_source(sources::MAIN_LIST, line, Repository::Debian);
        system
    }

    /// Adds the repository of a Kubernetes release, as its documentation says.
    pub fn add_kubernetes_source(&mut self, release: &'static Release) {
        let repository = Repository::Kubernetes(release);
        let line = format!(
            "deb [signed-by={KUBERNETES_KEYRING}] https://pkgs.k8s.io/core:/stable:/v{release}/deb/ /\n"
        );
        self.add_source("/etc/apt/sources.list.d/kubernetes.list", &line, repository);
        self.files
            .push(File::new(KUBERNETES_KEYRING, repository.keyring()));
    }

    fn add_source(&mut self, path: &str, line: &str, repository: Repository<'_>) {
        let source = sources::parse_line(line).ok().flatten();
        let (source, indexes) = (source.expect("a valid source"), repository.indexes());
        self.files.extend([
            File::new(path, line),
            File::new(source.release_file(), indexes.release),
            File::new(&source.indexes()[0].file, indexes.packages),
        ]);
    }

    /// Installs a package.
    pub fn install(&mut self, package: &Package, mark: Mark) {
        let archive = Archive::parse(&package.deb()).expect("the mirror's own package");
        for (extension, mode, bytes) in archive.info_files() {
            let path = database::info_path(package.name, extension);
            self.files.push(File::new(path, bytes).mode(mode));
        }
        let (conffiles, mut sums) = (archive.conffiles(), BTreeMap::new());
        for entry in archive.data {
            if let Contents::File(bytes) = entry.contents {
                if conffiles.contains(&entry.path) {
                    sums.insert(entry.path.clone(), md5(&bytes));
                }
                self.files
                    .push(File::new(entry.path, bytes).mode(entry.mode));
            }
        }
        if mark == Mark::Automatic {
            self.automatic.push(package.name.into());
        }
        let selection = match mark {
            Mark::Held => Selection::Hold,
            Mark::Manual | Mark::Automatic => Selection::Install,
        };
        self.add_record(archive.control, selection, sums);
    }

    fn add_record(
        &mut self,
        fields: Paragraph,
        selection: Selection,
        conffiles: BTreeMap<String, String>,
    ) {
        let record = Record {
            fields,
            selection,
            state: State::Installed,
            conffiles,
            ..Record::default()
        };
        self.records.insert(record.fields.name().into(), record);
    }

    /// All files, including dpkg's database and apt's lists.
    pub fn into_files(mut self) -> Vec<File> {
        self.files.extend([
            File::new(
                database::STATUS,
                database::status_text(self.records.values()),
            ),
            File::new(marks::EXTENDED_STATES, marks::text(&self.automatic)),
        ]);
        self.files
    }
}
