//! The process in a lab's network that forwards a port of the host.

use std::{
    ffi::OsString,
    io,
    net::SocketAddr,
    os::{fd::AsFd as _, unix::net::UnixStream},
    process::ExitCode,
};

use engine::run::host_access::forward;

/// The entry point; see [`forward::SUBCOMMAND`].
pub fn run(args: Vec<OsString>) -> ExitCode {
    let words = args.iter().skip(1).map(|word| word.to_string_lossy());
    let targets: Vec<SocketAddr> = words.filter_map(|word| word.parse().ok()).collect();
    let clients = io::stdin()
        .as_fd()
        .try_clone_to_owned()
        .map(UnixStream::from);
    let Some(clients) = clients.ok().filter(|socket| socket.peer_addr().is_ok()) else {
        return ExitCode::FAILURE;
    };
    forward::relay(&clients, targets.leak(), |target, error| {
        eprintln!("kubedrill: could not connect to {target}: {error}");
    });
    ExitCode::SUCCESS
}
