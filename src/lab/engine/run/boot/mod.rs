//! Boots provisioned nodes and waits for their cluster, for running labs and for templates.

mod cluster;

use std::{collections::BTreeMap, fs, net::Ipv4Addr, os::unix::fs::PermissionsExt};

use grade::topology::Topology;
use lab_format::{Lab, model::Cluster};
use sandbox::{Sandbox, SandboxSpec};

pub(crate) use self::cluster::{Starting, await_api};
use crate::{
    Error, StartStep,
    host::{Home, Requirements, prerequisites, tools},
    run::node_program,
    state::{
        private,
        session::{Lock, Session},
    },
};

/// Checks that this machine can run the lab, apart from free disk space and memory.
///
/// # Errors
/// Names what is missing.
pub(crate) fn can_run(lab: &Lab) -> Result<(), Error> {
    sandbox::preflight()?;
    let mut checks = lab.tasks.iter().flat_map(|task| &task.checks);
    if lab.cluster.awaits_addons || checks.any(grade::sends_traffic) {
        sandbox::check_kernel_features()?;
    }
    if lab.cluster.users && !sandbox::maps_users() {
        return Err(Error::NoUsers(format!("the lab {}", lab.id)));
    }
    tools::require(lab)?;
    super::downloads::require(lab)?;
    let missing = prerequisites::missing_for(prerequisites::scripts(lab));
    if !missing.programs.is_empty() {
        let what = format!("the lab {}", lab.id);
        return Err(Error::NoTools { what, missing });
    }
    Ok(Home::for_sessions()?.check_usable()?)
}

/// Locks and empties the session and calls `build`. Removes the session if that fails.
pub(crate) fn in_empty_session<T>(
    session: &Session,
    cluster: Cluster,
    build: impl FnOnce(Lock) -> Result<T, Error>,
) -> Result<T, Error> {
    let home = Home::for_sessions()?;
    let lock = session.lock()?;
    session.clear()?;
    let room = home.check_room(Requirements::for_cluster(cluster));
    let built = room.map_err(Error::from).and_then(|()| build(lock));
    built.map_err(|error| {
        let full = home.check_not_full();
        // The original error is the one to report.
        let _ = session.remove();
        full.map_or_else(Error::from, |()| error)
    })
}

/// Boots the nodes of a new session, and waits for their cluster.
pub(crate) fn start_cluster(
    lab: &Lab,
    session: &Session,
    spec: &SandboxSpec,
    is_copy: bool,
    reach: &dyn Fn(StartStep),
) -> Result<(Sandbox, Topology), Error> {
    session.save_file(&session.spec_path(), spec)?;
    let topology = topology(spec, lab);
    load_images(lab, session)?;
    reach(StartStep::Nodes);
    let sandbox = boot(lab, spec, session)?;
    reach(StartStep::Cluster);
    let starting = Starting {
        sandbox: &sandbox,
        topology: &topology,
        cluster: lab.cluster,
    };
    match is_copy {
        true => starting.start_copy()?,
        false => starting.initialize(lab, session)?,
    }
    Ok((sandbox, topology))
}

/// Fills the session's image store from the lab's archives.
fn load_images(lab: &Lab, session: &Session) -> Result<(), Error> {
    const MAX_UNPACKED_BYTES: u64 = 2 << 30;
    let store = image::Store::new(session.lab_images_dir());
    let mut budget = image::SizeBudget::new(MAX_UNPACKED_BYTES);
    for image in &lab.images {
        let path = lab.dir.join(&image.archive);
        let loaded = store.load_within(&path, image.name.as_deref(), &mut budget);
        loaded.map_err(|error| Error::Failed(error.to_string()))?;
    }
    Ok(())
}

/// Boots the nodes. They mount the image store, which the user may not have yet, or may have deleted.
pub(crate) fn boot(lab: &Lab, spec: &SandboxSpec, session: &Session) -> Result<Sandbox, Error> {
    let mut spec = spec.clone();
    tools::install(lab, &mut spec)?;
    // These paths may come from saved state, and nodes can read what they lead to.
    for (_, path) in spec.nodes.iter().flat_map(|node| &node.binaries) {
        let is_program =
            |found: fs::Metadata| found.is_file() && found.permissions().mode() & 0o111 != 0;
        if !fs::metadata(path).is_ok_and(is_program) {
            return Err(Error::Usage(format!(
                "{} is not an executable file",
                path.display()
            )));
        }
    }
    let path = session.images_dir();
    let store = private::create_image_store(session.home()).map_err(Error::io("create", &path))?;
    // No container could start, and the lab would wait for its cluster.
    store.check_index().map_err(|error| {
        Error::Failed(format!(
            "{error}; move {} away, and load your images again",
            path.display()
        ))
    })?;
    Ok(Sandbox::start(&node_program::substitute(&spec, session)?)?)
}

pub(crate) fn topology(spec: &SandboxSpec, lab: &Lab) -> Topology {
    let addresses: BTreeMap<String, Ipv4Addr> = spec
        .nodes
        .iter()
        .map(|node| (node.name.clone(), node.address))
        .collect();
    let cluster = lab.cluster;
    let mut control_planes = cluster.control_plane_names();
    if !(cluster.control_plane_endpoint || cluster.new_ca || cluster.unjoined_control_planes > 0) {
        // The workers know only the first, so the others are no substitute for it.
        control_planes.truncate(1);
    }
    Topology {
        addresses,
        control_planes,
        is_initialized: cluster.is_initialized(),
        accepts_new_ca: cluster.new_ca,
        members: cluster.member_names(),
    }
}
