//! `kubeconfig`, `forward` and `cp`: reach a running lab from the host.

use std::{
    net::SocketAddr,
    path::Path,
    sync::{Arc, atomic::AtomicBool},
};

use engine::{
    host,
    run::host_access::{self, Access, copy::NodePath, forward},
    state::session::Session,
};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

use crate::{
    args::host_access::HostAccess,
    error::{self, Error, status},
};

pub(crate) fn run(command: &HostAccess) -> Result<u8, Error> {
    match command {
        HostAccess::Kubeconfig { lab, port } => {
            let session = running(lab.as_deref())?;
            print!("{}", host_access::kubeconfig(&session, *port)?);
        }
        HostAccess::Forward { lab, target, port } => {
            forward_port(&running(lab.as_deref())?, &target.0, target.1.get(), *port)?;
        }
        HostAccess::Cp {
            source,
            destination,
            lab,
        } => {
            for warning in copy(lab.as_deref(), source, destination)? {
                error::print_message(&warning);
            }
        }
    }
    Ok(status::DONE)
}

/// Like [`super::running`], but says why an exam doesn't count.
fn running(wanted: Option<&str>) -> Result<Session, Error> {
    super::running(wanted).or_else(|error| {
        let exams = Session::all_exams(&host::home()?)?;
        let is_meant = |exam: &Session| wanted.is_none_or(|name| exam.name == name);
        let is_exam = exams.iter().any(|exam| is_meant(exam) && exam.is_running());
        Err(match is_exam {
            true => Error::Usage(format!("{error}\nNote: {}.", host_access::NOT_IN_AN_EXAM)),
            false => error,
        })
    })
}

fn forward_port(session: &Session, node: &str, to: u16, from: Option<u16>) -> Result<(), Error> {
    let access = Access::request(session)?;
    let address = node.parse().or_else(|_| access.address(node))?;
    let port = forward::Port::open(from, to)?;
    println!("Forwarding 127.0.0.1:{} to {node}:{to}.", port.number);
    eprintln!("Press Ctrl-C to stop.");
    forward::run(session, &port, SocketAddr::from((address, to)))?;
    eprintln!("The lab `{}` has stopped.", session.name);
    Ok(())
}

fn copy(lab: Option<&str>, source: &str, destination: &str) -> Result<Vec<String>, Error> {
    match (on_node(source), on_node(destination)) {
        (None, Some(to)) => Access::request(&running(lab)?)?.upload(Path::new(source), to),
        (Some(from), None) => {
            let access = Access::request(&running(lab)?)?;
            // What has arrived must be removed first.
            let is_cancelled = Arc::new(AtomicBool::new(false));
            for signal in [SIGHUP, SIGINT, SIGTERM] {
                signal_hook::flag::register(signal, Arc::clone(&is_cancelled))
                    .map_err(Error::io("install", "a signal handler"))?;
            }
            access.download(from, Path::new(destination), &is_cancelled)
        }
        _ => Err(Error::Usage(
            "exactly one of the two paths must be on a node, as in `controlplane:/root/pod.yaml`; \
             start a path on this machine with `./` if it has a colon"
                .into(),
        )),
    }
}

/// Reads `NODE:PATH`. As for `scp`, a slash before the colon makes it a path on the host.
fn on_node(text: &str) -> Option<NodePath<'_>> {
    let (node, path) = text.split_once(':')?;
    let path = if path.is_empty() { "." } else { path };
    (!node.is_empty() && !node.contains('/')).then_some(NodePath { node, path })
}
