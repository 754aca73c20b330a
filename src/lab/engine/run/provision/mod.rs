//! The files of a lab's nodes before their first boot: what kubeadm's phases create, and the commands
//! that students expect in a shell.

pub(crate) mod addons;
mod authorities;
mod etcd_node;
mod joined;
mod layout;
mod network;
mod runtime;
pub(super) mod spare_key;

use std::path::Path;

use grade::programs::Place;
use kubeadm::config::Config;
use kubeadm::phases::{self, objects};
use lab_format::model::{Installed, Lab, Spare};
use sandbox::{File, HostBind, NodeSpec, SandboxSpec};
use time::OffsetDateTime;

use crate::{
    Error,
    state::session::{BinaryOverrides, Session},
};
use authorities::Authorities;
use joined::Joined;
use layout::{Layout, Machine};
pub use network::POD_CIDR_FILE;

/// The directory on a node with the socket for `check`, `task` and `hint`.
pub const LAB_DIR: &str = sandbox::Sites::DIR;

/// The name of the machine on which an exam's candidate sits.
pub(crate) const BASE: &str = "base";

/// A script that kubedrill runs on a node while a lab starts.
pub struct Step {
    /// What it does, for error messages.
    pub name: String,
    /// It may use what `retry.sh` and, on a control plane, `cluster.sh` define.
    pub script: &'static str,
    /// Its standard input.
    pub input: String,
}

/// The error is why a key or a certificate could not be made.
type Result<T, E = String> = std::result::Result<T, E>;

/// The machines of `lab`, laid out for their first boot. The grader's own
/// certificates go to the session, where no node can see them.
///
/// # Errors
/// Certificates can't be made or the grader's can't be written.
pub fn nodes(
    lab: &Lab,
    session: &Session,
    overrides: &BinaryOverrides,
    now: OffsetDateTime,
) -> Result<SandboxSpec, Error> {
    let (layout, now) = (Layout::new(lab), now.unix_timestamp());
    let authorities = Authorities::new(lab.cluster, now).map_err(Error::Certificates)?;
    save_grader_certificates(session, &authorities)?;
    let plain = |machine: &Machine| plain_node(session, overrides, machine);
    let mut sandbox = SandboxSpec::new(session.sandbox_dir());
    for nodes in [
        kubernetes_nodes(&layout, &authorities, session, &plain),
        etcd_nodes(&layout, &authorities, &plain),
    ] {
        sandbox.nodes.extend(nodes.map_err(Error::Certificates)?);
    }
    for node in &mut sandbox.nodes {
        node.files.push(profile(lab));
        node.files.extend(editors());
        // For where the alias doesn't reach, as in `ssh host01 k get pods`.
        node.files
            .push(program("k", "#!/bin/sh\nexec kubectl \"$@\"\n"));
        node.files.push(File::new(
            etcd_version::NODE_FILE,
            format!("{}\n", lab.etcd.name()),
        ));
    }
    if lab.cluster.control_plane_endpoint {
        let servers = layout.control_planes.iter().map(|one| one.address);
        network::add_balancer(&mut sandbox, servers.collect());
    }
    let downloads = lab.downloads.iter();
    let files = downloads.filter_map(|file| Some((file.address()?.into(), file.contents.clone())));
    let sites = mirror_server::sites(&files.collect(), now);
    sandbox.sites = Some(sites.map_err(|error| Error::Certificates(error.to_string()))?);
    Ok(sandbox)
}

/// The machine on which an exam's candidate sits. It has no cluster, and no tools for one.
pub(crate) fn base(exam: &Session) -> SandboxSpec {
    let mut sandbox = SandboxSpec::new(exam.sandbox_dir());
    let mut node = NodeSpec::new(BASE, sandbox.subnet.host(2));
    node.programs = Place::ExamBase.programs().map(str::to_owned).collect();
    node.hidden.extend(runtime::host_programs());
    node.binds.push(socket_bind(exam));
    node.files.extend(editors());
    sandbox.nodes.push(node);
    sandbox
}

/// The control planes, and then the workers.
fn kubernetes_nodes(
    layout: &Layout<'_>,
    authorities: &Authorities,
    session: &Session,
    plain: &dyn Fn(&Machine) -> NodeSpec,
) -> Result<Vec<NodeSpec>> {
    let cluster = layout.lab.cluster;
    let (version, joined) = (cluster.kubernetes.0, cluster.joined_nodes());
    let mut nodes = Vec::new();
    for machine in layout.control_planes.iter().chain(&layout.workers) {
        let mut node = plain(machine);
        if joined.contains(&machine.name) {
            runtime::install(&mut node, session, version, Installed::Prepared);
            Joined::new(layout, authorities, machine).add_files(&mut node)?;
        } else {
            runtime::install(&mut node, session, version, cluster.unjoined_kind);
        }
        if !layout.lab.images.is_empty() {
            node.binds.push(runtime::lab_images_bind(session));
        }
        nodes.push(node);
    }
    network::install(&mut nodes, cluster);
    Ok(nodes)
}

/// The external members, and then the spare machines.
fn etcd_nodes(
    layout: &Layout<'_>,
    authorities: &Authorities,
    plain: &dyn Fn(&Machine) -> NodeSpec,
) -> Result<Vec<NodeSpec>> {
    let (cluster, has_users) = (layout.lab.cluster, sandbox::maps_users());
    let uid = if has_users { etcd_node::UID } else { 0 };
    let mut nodes = Vec::new();
    for (index, machine) in (0..).zip(&layout.etcd) {
        let (mut node, is_member) = (plain(machine), index < cluster.etcd);
        if is_member || cluster.spare_kind == Spare::Prepared {
            etcd_node::prepare(&mut node, authorities, &layout.config(machine), uid)?;
        }
        if is_member {
            etcd_node::enable(&mut node, &layout.initial_cluster(), has_users);
        }
        nodes.push(node);
    }
    Ok(nodes)
}

/// The configuration that `kubeadm init` ran with; `None` if the lab starts without a cluster.
pub(crate) fn initial_config(lab: &Lab) -> Option<Config> {
    let layout = Layout::new(lab);
    Some(layout.config(layout.joined_control_planes().first()?))
}

/// The step that waits for a new cluster, and creates what kubeadm leaves in its API. `ca` is the
/// certificate of its CA.
pub(crate) fn first_boot_step(config: &Config, ca: &str) -> Step {
    Step {
        name: "starting the cluster".into(),
        script: include_str!("../boot/first-boot.sh"),
        input: list(objects::all(config, ca)),
    }
}

/// The objects as input for `kubectl create`.
fn list(items: Vec<serde_json::Value>) -> String {
    serde_json::json!({ "apiVersion": "v1", "kind": "List", "items": items }).to_string()
}

fn node_file(file: phases::File) -> File {
    File::new(file.path, file.text).mode(file.mode)
}

/// A machine with only the commands that every node has.
fn plain_node(session: &Session, overrides: &BinaryOverrides, machine: &Machine) -> NodeSpec {
    let mut node = NodeSpec::new(&machine.name, machine.address);
    node.programs = Place::EveryNode.programs().map(str::to_owned).collect();
    node.binaries = overrides
        .binaries
        .iter()
        .map(|(n, p)| (n.clone(), p.clone()))
        .collect();
    node.binds.push(socket_bind(session));
    node.hidden.extend(runtime::host_programs());
    runtime::install_package_manager(&mut node);
    node
}

fn socket_bind(session: &Session) -> HostBind {
    // Using the socket needs no write access, and this way nobody can replace it.
    read_only(session.lab_dir(), LAB_DIR)
}

fn read_only(host: std::path::PathBuf, node: &str) -> HostBind {
    HostBind {
        host,
        node: node.into(),
        read_only: true,
    }
}

/// Points a saved specification at the directories of `session`. The paths in the file can't be
/// trusted: the session may have been moved, copied or edited.
pub fn rebind(spec: &mut SandboxSpec, session: &Session) {
    let fresh = SandboxSpec::new(session.sandbox_dir());
    (spec.session_dir, spec.program) = (fresh.session_dir, fresh.program);
    for node in &mut spec.nodes {
        let mut binds = vec![
            socket_bind(session),
            runtime::images_bind(session),
            runtime::lab_images_bind(session),
        ];
        binds.retain(|bind| node.binds.iter().any(|saved| saved.node == bind.node));
        node.binds = binds;
    }
}

fn program(name: &str, script: &str) -> File {
    File::new(format!("/usr/local/bin/{name}"), script).mode(0o755)
}

/// Wrappers for the host's editors. `vi` always gets one, since other programs fall back on it.
fn editors() -> impl Iterator<Item = File> {
    [
        "editor", "emacs", "micro", "nano", "pico", "vi", "view", "vim",
    ]
    .into_iter()
    .filter(|name| *name == "vi" || Path::new("/usr/bin").join(name).exists())
    .map(|name| program(name, include_str!("editor.sh")))
}

/// The login profile, including completion of task ids.
fn profile(lab: &Lab) -> File {
    let ids: Vec<&str> = lab.tasks.iter().map(|task| task.id.as_str()).collect();
    // In single quotes bash takes every letter but the quote itself for what it is.
    let ids = ids.join(" ").replace('\'', "");
    let text = format!("TASKS='{ids}'\n{}", include_str!("profile.sh"));
    File::new("/etc/profile.d/kubedrill.sh", text)
}

/// Writes the CA certificates and client key pairs for etcd and the API to the session, out of
/// reach of root on the nodes.
fn save_grader_certificates(session: &Session, authorities: &Authorities) -> Result<(), Error> {
    let texts = authorities.for_grader().map_err(Error::Certificates)?;
    for (name, text) in grade::runner::CERTIFICATE_FILES.into_iter().zip(texts) {
        let path = session.grader_dir().join(name);
        session.write_file(&path, text.as_bytes())?;
    }
    Ok(())
}
