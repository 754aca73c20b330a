//! What is installed without a repository: Kubernetes' programs and units, crictl, the CNI plugins,
//! and cri-dockerd's package.

use kube_api::version::{RELEASES, Version};

use super::catalog;
use crate::{ProgramFile, archive, sha256};

/// The file at a URL without its scheme.
pub(super) fn find(url: &str) -> Option<Vec<u8>> {
    let parts: Vec<&str> = url.split('/').collect();
    match parts[..] {
        ["dl.k8s.io", "release", tag, "bin", "linux", arch, file]
        | ["dl.k8s.io", tag, "bin", "linux", arch, file]
            if arch == go::ARCH =>
        {
            program(tag, file)
        }
        ["github.com", owner, name, "releases", "download", tag, file] => match (owner, name) {
            ("Mirantis", "cri-dockerd") => cri_dockerd(tag.strip_prefix('v')?, file),
            ("kubernetes-sigs", "cri-tools") => crictl(tag, file),
            ("containernetworking", "plugins") => cni_plugins(tag, file),
            _ => None,
        },
        ["raw.githubusercontent.com", "kubernetes", "release", _, ..] => {
            match url.split_once("/cmd/krel/templates/latest/")?.1 {
                "kubelet/kubelet.service" => Some(catalog::KUBELET_UNIT.into()),
                "kubeadm/10-kubeadm.conf" => Some(catalog::KUBEADM_DROP_IN.into()),
                _ => None,
            }
        }
        _ => None,
    }
}

fn program(tag: &str, file: &str) -> Option<Vec<u8>> {
    let name = file.strip_suffix(".sha256").unwrap_or(file);
    let text = ProgramFile::new(name, Some(Version::from_tag(tag)?.to_string())).text();
    let bytes = match name == file {
        true => text.into(),
        false => sha256(text.as_bytes()).into(),
    };
    matches!(name, "kubeadm" | "kubectl" | "kubelet").then_some(bytes)
}

/// `file` is like `cri-dockerd_0.3.20.3-0.ubuntu-jammy_amd64.deb`.
fn cri_dockerd(number: &str, file: &str) -> Option<Vec<u8>> {
    let system = file
        .strip_prefix(&format!("cri-dockerd_{number}.3-0."))?
        .strip_suffix(&format!("_{}.deb", go::ARCH))?;
    let is_number = number.split('.').all(|part| part.parse::<u8>().is_ok());
    let (vendor, name) = system.split_once('-')?;
    let is_system = matches!(vendor, "debian" | "ubuntu") && name.chars().all(char::is_lowercase);
    (is_number && is_system).then(|| catalog::cri_dockerd(format!("{number}~3-0~{system}")).deb())
}

/// A release that kubedrill lacks gets the newest crictl.
fn crictl(tag: &str, file: &str) -> Option<Vec<u8>> {
    let release = RELEASES.iter().find(|one| tag == format!("v{one}.0"));
    let version = release.map(|one| one.latest()).unwrap_or_default();
    let text = ProgramFile::new("crictl", Some(version.to_string())).text();
    (file == format!("crictl-{tag}-linux-{}.tar.gz", go::ARCH))
        .then(|| archive::pack_with_mode(&[("crictl".into(), text)], 0o755))
}

fn cni_plugins(tag: &str, file: &str) -> Option<Vec<u8>> {
    let plugins = catalog::CNI_PLUGINS.map(|name| (name.into(), catalog::cni_plugin(name)));
    (file == format!("cni-plugins-linux-{}-{tag}.tgz", go::ARCH))
        .then(|| archive::pack_with_mode(&plugins, 0o755))
}
