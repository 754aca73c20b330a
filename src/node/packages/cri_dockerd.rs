//! `cri-dockerd`. The real one runs Pods through Docker Engine, which runs them in containerd. Nodes
//! have no Docker Engine, so this one passes each connection straight to containerd.

use std::net::Shutdown;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::{UnixDatagram, UnixListener, UnixStream};
use std::{env, fs, io, thread};

use posix::{getopt::Parser, strerror};

const CONTAINERD: &str = "/run/containerd/containerd.sock";

const USAGE: &str = "\
Usage: cri-dockerd [--container-runtime-endpoint unix://PATH | fd://]

Serves the Container Runtime Interface. On a kubedrill node, containerd does the work.";

/// Runs the daemon.
pub(crate) fn run(args: &[String]) -> posix::Outcome {
    let mut endpoint = "unix:///var/run/cri-dockerd.sock";
    let mut parser = Parser::new(args);
    while let Some(option) = parser.next_option() {
        let text = match option.as_str() {
            "--container-runtime-endpoint" => {
                endpoint = parser.value().unwrap_or_default();
                continue;
            }
            "-h" | "--help" => USAGE,
            "--version" => "cri-dockerd for kubedrill nodes",
            _ => return Err(format!("cri-dockerd: kubedrill doesn't support {option}")),
        };
        println!("{text}");
        return Ok(0);
    }
    UnixStream::connect(CONTAINERD).map_err(|error| {
        format!(
            "cri-dockerd: cannot connect to unix://{CONTAINERD}: {}",
            strerror(&error)
        )
    })?;
    let listener = listen(endpoint)
        .map_err(|error| format!("cri-dockerd: failed to listen on {endpoint:?}: {error}"))?;
    eprintln!("Serving the CRI on {endpoint}, with containerd as the backend");
    if let Some(path) = env::var_os("NOTIFY_SOCKET") {
        let _ = UnixDatagram::unbound().and_then(|socket| socket.send_to(b"READY=1", path));
    }
    for client in listener.incoming().flatten() {
        thread::spawn(move || relay(&client).map_err(|error| eprintln!("{CONTAINERD}: {error}")));
    }
    Ok(0)
}

fn listen(endpoint: &str) -> io::Result<UnixListener> {
    if endpoint == "fd://" {
        let socket = sandbox::guest::activation_socket();
        return Ok(socket
            .ok_or(io::Error::other("no sockets found via socket activation"))?
            .into());
    }
    let path = endpoint.strip_prefix("unix://");
    let path = path.ok_or(io::Error::other("expected unix://PATH or fd://"))?;
    let _ = fs::remove_file(path);
    let listener = UnixListener::bind(path)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o660))?;
    Ok(listener)
}

fn relay(client: &UnixStream) -> io::Result<()> {
    let server = UnixStream::connect(CONTAINERD)?;
    let copy = |mut from: &UnixStream, mut to: &UnixStream| {
        let _ = io::copy(&mut from, &mut to);
        let _ = to.shutdown(Shutdown::Both);
    };
    thread::scope(|scope| {
        scope.spawn(|| copy(client, &server));
        copy(&server, client);
    });
    Ok(())
}
