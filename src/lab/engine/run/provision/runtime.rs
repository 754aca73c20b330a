//! The packages on a lab's machines.

use std::path::{Path, PathBuf};

use grade::programs::Place;
use kube_api::version::{NODE_FILE, Version};
use lab_format::model::Installed;
use mirror::debian;
use packages::preinstall::{Mark, System};
use sandbox::{File, HostBind, NodeSpec};

use crate::state::session::Session;

/// The user's image store, as nodes see it.
pub(super) fn images_bind(session: &Session) -> HostBind {
    super::read_only(session.images_dir(), "/run/kubedrill/images")
}

/// The store with the lab's own images, as nodes see it.
pub(super) fn lab_images_bind(session: &Session) -> HostBind {
    super::read_only(session.lab_images_dir(), "/run/kubedrill/lab-images")
}

/// Gives a machine apt and dpkg, with the distribution's repository.
pub(super) fn install_package_manager(node: &mut NodeSpec) {
    node.programs.extend(packages::COMMANDS.map(str::to_owned));
    if !Path::new("/usr/bin/gpg").exists() {
        node.programs.push("gpg".into());
    }
    node.files.extend(System::base().into_files());
}

/// Installs the software of a control plane or a worker, and gives it the user's images.
pub(crate) fn install(
    node: &mut NodeSpec,
    session: &Session,
    version: Version,
    installed: Installed,
) {
    node.programs
        .extend(Place::Kubernetes.programs().map(str::to_owned));
    node.binds.push(images_bind(session));
    let mut system = System::base();
    let mut settings = vec![File::new(NODE_FILE, format!("{version}\n"))];
    if installed != Installed::Bare {
        system.install(&debian::containerd(), Mark::Manual);
        node.units.push("containerd.service".into());
        let config = include_str!("containerd.toml");
        settings.push(File::new("/etc/containerd/config.toml", config));
    }
    if installed == Installed::Prepared {
        system.add_kubernetes_source(version.release);
        for package in debian::kubernetes_tools(version.release) {
            system.install(&package, Mark::Automatic);
        }
        for package in debian::kubernetes_programs(version) {
            system.install(&package, Mark::Held);
        }
        node.units.push("kubelet.service".into());
        settings.extend(kernel_files());
        let config = "runtime-endpoint: unix:///run/containerd/containerd.sock\n";
        settings.push(File::new("/etc/crictl.yaml", config));
    }
    for file in system.into_files().into_iter().chain(settings) {
        node.files.retain(|earlier| earlier.path != file.path);
        node.files.push(file);
    }
}

/// Where the host may have programs that would pass for the packages', or that only some labs
/// provide.
pub(super) fn host_programs() -> impl Iterator<Item = PathBuf> {
    let directories = ["/usr/sbin", "/usr/bin"];
    let others = "crio ctr dnf docker dockerd etcd helm kind kustomize minikube nerdctl pacman \
        podman runc snap ufw yum"
        .split(' ');
    let names = packages::PROGRAMS.into_iter().chain(others);
    names.flat_map(move |name| directories.map(|directory| Path::new(directory).join(name)))
}

/// The modules and settings that make a machine ready for Kubernetes, from its next boot on.
fn kernel_files() -> [File; 2] {
    let settings = "net.bridge.bridge-nf-call-iptables = 1\n\
        net.bridge.bridge-nf-call-ip6tables = 1\nnet.ipv4.ip_forward = 1\n";
    [
        File::new("/etc/modules-load.d/k8s.conf", "overlay\nbr_netfilter\n"),
        File::new("/etc/sysctl.d/k8s.conf", settings),
    ]
}
