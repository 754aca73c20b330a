//! apt repositories, and the other downloads with which Kubernetes is installed.

mod catalog;
mod deb;
pub mod openpgp;
mod releases;

use kube_api::version::{RELEASES, Release};

use crate::{Asset, BINARY, Lookup, sha256};
pub use catalog::{containerd, kubernetes_programs, kubernetes_tools};
pub use deb::Package;
use openpgp::Key;

/// The hosts that are served.
pub(crate) const HOSTS: [&str; 3] = ["deb.debian.org", "download.docker.com", "pkgs.k8s.io"];

/// A repository, or one suite of it.
#[derive(Debug, Clone, Copy)]
pub enum Repository<'a> {
    /// The distribution's, which every node is set up with.
    Debian,
    /// Docker's, for this release of Debian or Ubuntu.
    Docker(&'a str),
    /// That of a minor release of Kubernetes.
    Kubernetes(&'static Release),
}

/// A repository's two index files.
pub struct Indexes {
    /// `InRelease`, which is signed and has the checksum of the other.
    pub release: String,
    /// `Packages`.
    pub packages: String,
}

impl Repository<'_> {
    fn key(self) -> Key {
        Key::of(match self {
            Self::Debian => "Debian archive (kubedrill lab)",
            Self::Docker(_) => "Docker Release (kubedrill lab)",
            Self::Kubernetes(_) => "isv:kubernetes (kubedrill lab)",
        })
    }

    /// The public key, as `gpg --dearmor` writes it.
    pub fn keyring(self) -> Vec<u8> {
        self.key().export()
    }

    fn packages(self) -> Vec<Package> {
        match self {
            Self::Debian => catalog::debian(),
            Self::Docker(_) => catalog::docker(),
            Self::Kubernetes(release) => catalog::kubernetes(release),
        }
    }

    /// Where a package is, from the repository's root.
    fn path_of(self, package: &Package) -> String {
        let (file, arch) = (package.file_name(), go::ARCH);
        match self {
            Self::Debian => format!("pool/main/{}/{}/{file}", &package.name[..1], package.name),
            Self::Docker(suite) => format!("dists/{suite}/pool/stable/{arch}/{file}"),
            Self::Kubernetes(_) => format!("{arch}/{file}"),
        }
    }

    /// Where `Packages` is, from the directory of `InRelease`.
    fn packages_path(self) -> String {
        match self {
            Self::Debian => format!("main/binary-{}/Packages", go::ARCH),
            Self::Docker(_) => format!("stable/binary-{}/Packages", go::ARCH),
            Self::Kubernetes(_) => "Packages".into(),
        }
    }

    /// Builds the indexes.
    pub fn indexes(self) -> Indexes {
        let paragraph = |package: &Package| {
            let (control, path, deb) = (package.control(), self.path_of(package), package.deb());
            let (size, sum) = (deb.len(), sha256(&deb));
            format!("{control}Filename: {path}\nSize: {size}\nSHA256: {sum}\n\n")
        };
        let packages: String = self.packages().iter().map(paragraph).collect();
        let names = match self {
            Self::Debian => "Origin: Debian\nLabel: Debian\nSuite: stable\nComponents: main".into(),
            Self::Docker(suite) => {
                format!("Origin: Docker\nLabel: Docker CE\nSuite: {suite}\nComponents: stable")
            }
            Self::Kubernetes(release) => {
                let label = format!("isv:kubernetes:core:stable:v{release}");
                format!(
                    "Origin: obs://build.opensuse.org/{label}/deb\nLabel: {label}\nCodename: deb"
                )
            }
        };
        let release = self.key().sign_text(&format!(
            "{names}\nDate: Tue, 10 Sep 2024 00:00:00 UTC\nArchitectures: {}\nSHA256:\n {} {} {}\n",
            go::ARCH,
            sha256(packages.as_bytes()),
            packages.len(),
            self.packages_path()
        ));
        Indexes { release, packages }
    }

    /// The file at `path`, from the repository's root.
    fn file(self, path: &str) -> Option<Vec<u8>> {
        let (key, indexes) = match self {
            Self::Debian => (None, "dists/stable/".into()),
            Self::Docker(suite) => (Some("gpg"), format!("dists/{suite}/")),
            Self::Kubernetes(_) => (Some("Release.key"), String::new()),
        };
        match path.strip_prefix(&indexes) {
            _ if key == Some(path) => {
                Some(openpgp::armor("PUBLIC KEY BLOCK", &self.keyring()).into())
            }
            Some("InRelease") => Some(self.indexes().release.into()),
            Some(index) if index == self.packages_path() => Some(self.indexes().packages.into()),
            _ => (self.packages().iter())
                .find(|package| self.path_of(package) == path)
                .map(Package::deb),
        }
    }
}

/// The repository that a URL without its scheme belongs to, and the path in it.
fn locate(url: &str) -> Option<(Repository<'_>, &str)> {
    if let Some(path) = url.strip_prefix("deb.debian.org/debian/") {
        return Some((Repository::Debian, path));
    }
    if let Some(rest) = url.strip_prefix("download.docker.com/linux/") {
        let path = (rest.strip_prefix("debian/")).or(rest.strip_prefix("ubuntu/"))?;
        let suite = path.split('/').nth(1).unwrap_or_default();
        return Some((Repository::Docker(suite), path));
    }
    let (minor, path) = (url.strip_prefix("pkgs.k8s.io/core:/stable:/v")?).split_once("/deb/")?;
    let release = RELEASES.iter().find(|one| one.to_string() == minor)?;
    Some((Repository::Kubernetes(release), path))
}

/// What is at a URL without its scheme; `None` if it is none of this module's.
pub(crate) fn find(url: &str) -> Option<Lookup> {
    let url = url.replace("%3a", ":").replace("%3A", ":");
    let url = url.replace("/./", "/").replace("//", "/");
    let (bytes, note) = match locate(&url) {
        Some((repository, path)) => (repository.file(path), "this repository is the lab's own"),
        None if url.starts_with("pkgs.k8s.io/") => {
            let minors: Vec<String> = RELEASES.iter().map(|one| format!("v{one}")).collect();
            return Some(Lookup::Refused(format!(
                "the lab has only the repositories core:/stable:/VERSION/deb/ for {}",
                minors.join(" and ")
            )));
        }
        None => (
            Some(releases::find(&url)?),
            "this file runs the lab's own programs",
        ),
    };
    Some(bytes.map_or(Lookup::NotFound, |bytes| {
        Lookup::Found(Asset {
            bytes,
            media_type: BINARY,
            redirected: url.starts_with("github.com/"),
            note: note.into(),
        })
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn get(url: &str) -> Option<Vec<u8>> {
        match crate::download(&url.replace("ARCH", go::ARCH)) {
            Lookup::Found(asset) => Some(asset.bytes),
            _ => None,
        }
    }

    #[test]
    fn only_published_files_are_served() {
        let github =
            |path: &str| format!("github.com/{path}").replace("/@/", "/releases/download/");
        #[rustfmt::skip]
        let cases = [
            ("pkgs.k8s.io/core:/stable:/v1.37/deb/Release.key".into(), true),
            ("pkgs.k8s.io/core:/stable:/v1.36/deb/./InRelease".into(), true),
            ("pkgs.k8s.io/core:/stable:/v1.37/deb/ARCH/kubelet_1.37.1-1.1_ARCH.deb".into(), true),
            ("pkgs.k8s.io/core:/stable:/v1.36/deb/ARCH/kubelet_1.37.1-1.1_ARCH.deb".into(), false),
            ("pkgs.k8s.io/core:/stable:/v1.35/deb/Release.key".into(), false),
            ("download.docker.com/linux/ubuntu/dists/noble/InRelease".into(), true),
            ("deb.debian.org/debian/dists/sid/InRelease".into(), false),
            ("dl.k8s.io/release/v1.37.0/bin/linux/ARCH/kubeadm".into(), true),
            ("dl.k8s.io/release/v1.37.99/bin/linux/ARCH/kubeadm".into(), false),
            ("dl.k8s.io/release/v1.37.0/bin/linux/mips/kubeadm".into(), false),
            (github("Mirantis/cri-dockerd/@/v0.3.9/cri-dockerd_0.3.9.3-0.ubuntu-jammy_ARCH.deb"), true),
            (github("Mirantis/cri-dockerd/@/v0.3.8/cri-dockerd_0.3.9.3-0.ubuntu-jammy_ARCH.deb"), false),
            (github("kubernetes-sigs/cri-tools/@/v1.37.0/crictl-v1.37.0-linux-ARCH.tar.gz"), true),
            (github("containernetworking/plugins/@/v1.3.0/cni-plugins-linux-ARCH-v1.3.0.tgz"), true),
        ];
        for (url, is_served) in cases {
            assert_eq!(get(&url).is_some(), is_served, "{url}");
        }
    }

    #[test]
    fn a_programs_checksum_matches() {
        let url = "dl.k8s.io/release/v1.36.7/bin/linux/ARCH/kubectl";
        let sum = sha256(&get(url).unwrap());
        assert_eq!(get(&format!("{url}.sha256")), Some(sum.into()));
    }
}
