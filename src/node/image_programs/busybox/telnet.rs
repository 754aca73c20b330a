//! `telnet`, for testing ports. It doesn't negotiate options, and has no escape character.

use std::os::fd::AsRawFd as _;
use std::time::Duration;

use nix::sys::socket::{MsgFlags, recv};

use crate::getopt::Options;
use crate::netcat::socket::{self, Relay};
use crate::process::{self, Outcome, strerror};

pub(crate) fn run(args: &[String]) -> Outcome {
    let options = Options::parse("telnet", "", args)?;
    let (host, port) = match &options.operands[..] {
        [host] => (host, "23"),
        [host, port] => (host, port.as_str()),
        _ => return Err("Usage: telnet HOST [PORT]".into()),
    };
    let port = port
        .parse()
        .map_err(|_| format!("telnet: bad port '{port}'"))?;
    let address = process::resolve(host, port).ok_or(format!("telnet: bad address '{host}'"))?;
    let socket = socket::connect(address, false, 0).map_err(|error| {
        let (ip, why) = (address.ip(), strerror(&error));
        format!("telnet: can't connect to remote host ({ip}): {why}")
    })?;
    println!("Connected to {host}");
    let relay = Relay {
        reads_input: true,
        shuts_down: false,
        outlasts_peer: false,
        idle_limit_secs: 0,
        linger: Some(Duration::ZERO),
    };
    relay.run(&socket);
    let flags = MsgFlags::MSG_PEEK | MsgFlags::MSG_DONTWAIT;
    let is_closed = recv(socket.as_raw_fd(), &mut [0], flags) == Ok(0);
    if is_closed {
        println!("Connection closed by foreign host");
    }
    Ok(is_closed.into())
}
