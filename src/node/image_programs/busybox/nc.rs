//! `nc`, with the options that the official image has and Debian's build lacks (`-u`, `-v`, `-z`).

use std::{fs::File, io, process::Command, thread};

use crate::getopt::Options;
use crate::netcat::socket::{self, Listener, Relay};
use crate::process::{self, Outcome, strerror};

const USAGE: &str = "Usage: nc [-uvz] [-w SEC] HOST PORT, or nc -l [-ku] -p PORT [-e PROG...]";

pub(crate) fn run(args: &[String]) -> Outcome {
    let mut parts = args.splitn(2, |arg| arg == "-e");
    let options = Options::parse(
        "nc",
        "l k n u v z p= s= w=",
        parts.next().unwrap_or_default(),
    )?;
    let program = parts.next().unwrap_or_default();
    if options.has("l") {
        return listen(&options, program);
    }
    let (host, port) = match &options.operands[..] {
        [host, port] => (
            host,
            port.parse().map_err(|_| format!("nc: bad port '{port}'"))?,
        ),
        [host] if host.contains(':') => (host, 0),
        _ => return Err(USAGE.into()),
    };
    let address = process::resolve(host, port).ok_or(format!("nc: bad address '{host}'"))?;
    let timeout_secs = options.number("w", 0)?;
    let mut connected = socket::connect(address, options.has("u"), timeout_secs);
    if options.has("u") && options.has("z") {
        connected = connected.and_then(|socket| socket::probe(&socket).map(|()| socket));
    }
    match &connected {
        _ if !options.has("v") => {}
        Ok(_) => eprintln!("{host} ({address}) open"),
        Err(error) if process::is_timeout(error) => {
            eprintln!("nc: {host} ({address}): Connection timed out")
        }
        Err(error) => eprintln!("nc: {host} ({address}): {}", strerror(error)),
    }
    match connected {
        Ok(socket) if !options.has("z") => relay_streams(socket, program, timeout_secs),
        other => Ok(other.is_err().into()),
    }
}

fn fail(error: io::Error) -> String {
    format!("nc: {}", strerror(&error))
}

fn listen(options: &Options, program: &[String]) -> Outcome {
    options.get("p").ok_or(USAGE)?;
    let (host, is_udp) = (options.get("s").unwrap_or_default(), options.has("u"));
    let address = process::resolve(host, options.number("p", 0)?)
        .ok_or(format!("nc: bad address '{host}'"))?;
    let bind = || {
        Listener::bind(address, is_udp).map_err(|error| format!("nc: bind: {}", strerror(&error)))
    };
    let is_persistent = !program.is_empty() && (options.has("k") || options.all("l").len() > 1);
    let mut listener = bind()?;
    loop {
        let (socket, program) = (listener.accept().map_err(fail)?.0, program.to_vec());
        if is_persistent && !is_udp {
            thread::spawn(move || {
                relay_streams(socket, &program, 0).map_err(|error| eprintln!("{error}"))
            });
            continue;
        }
        drop(listener);
        let status = relay_streams(socket, &program, 0)?;
        if !is_persistent {
            return Ok(status);
        }
        listener = bind()?;
    }
}

/// Connects the socket to a program, or else to the standard streams.
fn relay_streams(socket: File, program: &[String], idle_limit_secs: u16) -> Outcome {
    if let [name, args @ ..] = program {
        let status = Command::new(name)
            .args(args)
            .stdin(socket.try_clone().map_err(fail)?)
            .stdout(socket)
            .status();
        return Ok(status.map_err(fail)?.code().unwrap_or(1) as u8);
    }
    let relay = Relay {
        reads_input: true,
        shuts_down: true,
        outlasts_peer: true,
        idle_limit_secs,
        linger: None,
    };
    relay.run(&socket);
    Ok(0)
}
