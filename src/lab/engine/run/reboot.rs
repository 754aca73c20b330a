//! What follows when a learner or a script reboots a node, or switches it off.

use sandbox::{Boot, NodeState, Sandbox};

use crate::{Error, Event, NodeChange, OnEvent, RunningLab, run::boot::await_api};

/// The current runs of all nodes that are up.
pub fn boots(sandbox: &Sandbox) -> Result<Vec<Boot>, Error> {
    let mut boots = Vec::new();
    for node in sandbox.nodes() {
        boots.extend(sandbox.boot(&node)?);
    }
    Ok(boots)
}

/// Call when a shell on `node` has ended, with the [`boots`] from before it started. If a shutdown
/// ended it, reports that, waits, and returns the node's new state.
pub fn follow(
    sandbox: &Sandbox,
    boots: &[Boot],
    node: &str,
    on_event: OnEvent<'_>,
) -> Option<NodeState> {
    let boot = boots.iter().find(|boot| boot.node == node)?;
    if !boot.is_shutting_down() || !sandbox.is_running() {
        return None;
    }
    on_event(Event::Node(node.into(), NodeChange::ShuttingDown));
    // This fails if the whole lab is being stopped.
    let state = sandbox.await_shutdown(boot).ok()?;
    let change = match state {
        NodeState::Up => NodeChange::Rebooting,
        NodeState::Down => NodeChange::SwitchedOff,
    };
    on_event(Event::Node(node.into(), change));
    Some(state)
}

/// Like [`follow`], for the lab's main shell, whose node must not stay off. Returns whether to open
/// a new shell.
pub fn reopens(
    running_lab: &RunningLab,
    boots: &[Boot],
    on_event: OnEvent<'_>,
) -> Result<bool, Error> {
    let node = running_lab.lab.home_node();
    match follow(&running_lab.sandbox, boots, node, on_event) {
        None => return Ok(false),
        Some(NodeState::Up) => {}
        Some(NodeState::Down) => {
            on_event(Event::Node(node.into(), NodeChange::SwitchingOn));
            running_lab.sandbox.reboot(node)?;
        }
    }
    settle(running_lab, boots, on_event)?;
    on_event(Event::Node(node.into(), NodeChange::Up));
    Ok(true)
}

/// Waits for the nodes that have begun to shut down since `boots`, so that none is graded halfway
/// through a reboot.
pub fn settle(
    running_lab: &RunningLab,
    boots: &[Boot],
    on_event: OnEvent<'_>,
) -> Result<(), Error> {
    let control_planes = running_lab.lab.cluster.control_plane_names();
    for boot in boots.iter().filter(|boot| boot.is_shutting_down()) {
        // If the whole lab has stopped, the grader says so.
        let state = running_lab.sandbox.await_shutdown(boot).ok();
        if state == Some(NodeState::Up) && control_planes.contains(&boot.node) {
            await_api(&running_lab.sandbox, &boot.node, on_event);
        }
    }
    Ok(())
}
