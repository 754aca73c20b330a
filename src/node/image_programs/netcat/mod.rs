//! OpenBSD's `nc`, as Debian and Ubuntu ship it. Reference: netcat-openbsd 1.219.

pub(crate) mod socket;

use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;
use std::time::Duration;

use self::socket::{Listener, Relay};
use crate::getopt::Options;
use crate::process::{self, Outcome, strerror, unsupported};

const USAGE: &str =
    "usage: nc [-4dklNnuvz] [-p port] [-q seconds] [-w timeout] [destination] [port]";

pub(crate) fn run(args: &[String]) -> Outcome {
    let options = Options::parse("nc", "4 d h k l N n u v z p= q= w=", args)?;
    let linger_secs = options
        .get("q")
        .filter(|text| !text.starts_with('-'))
        .map(|_| options.number("q", 0))
        .transpose()?;
    let relay = Relay {
        reads_input: !options.has("d"),
        shuts_down: options.has("N") || linger_secs.is_some(),
        outlasts_peer: !options.has("l"),
        idle_limit_secs: options.number("w", 0)?,
        linger: linger_secs.map(|seconds| Duration::from_secs(seconds.into())),
    };
    let operands: Vec<_> = options
        .operands
        .iter()
        .map(String::as_str)
        .chain(options.get("p"))
        .collect();
    match (options.has("l"), &operands[..]) {
        (true, [port]) => listen(&options, "0.0.0.0", port, relay),
        (true, [host, port]) => listen(&options, host, port, relay),
        (false, _) if options.has("p") => Err(unsupported("nc", "nc: a source port")),
        (false, [host, ranges @ ..]) if !ranges.is_empty() => {
            let mut status = 1;
            for range in ranges {
                let (first, last) = range
                    .split_once('-')
                    .filter(|_| parse_port(range).is_err())
                    .unwrap_or((range, range));
                for port in parse_port(first)?..=parse_port(last)? {
                    status &= connect(&options, host, port, &relay)?;
                }
            }
            Ok(status)
        }
        _ => Err(USAGE.into()),
    }
}

/// The first name and `PORT/PROTOCOL` in `/etc/services` of which either is `wanted`.
fn service(wanted: &str) -> Option<[String; 2]> {
    std::fs::read_to_string("/etc/services")
        .ok()?
        .lines()
        .find_map(|line| {
            let mut words = line.split_whitespace();
            let entry = [words.next()?, words.next()?];
            entry.contains(&wanted).then(|| entry.map(String::from))
        })
}

fn parse_port(text: &str) -> Result<u16, String> {
    let port = match text.parse::<i64>() {
        Ok(..1) => Err("too small"),
        Ok(number) => number.try_into().or(Err("too large")),
        Err(_) => service(text)
            .and_then(|[_, port]| port.split('/').next()?.parse().ok())
            .ok_or("invalid"),
    };
    port.map_err(|why| format!("nc: port number {why}: {text}"))
}

fn connect(options: &Options, host: &str, port: u16, relay: &Relay) -> Outcome {
    let addresses = process::addresses(host)
        .map_err(|why| format!("nc: getaddrinfo for host \"{host}\" port {port}: {why}"))?;
    let (is_udp, is_verbose) = (options.has("u"), options.has("v"));
    let protocol = if is_udp { "udp" } else { "tcp" };
    for ip in addresses
        .into_iter()
        .filter(|ip| ip.is_ipv4() || !options.has("4"))
    {
        let peer = if host.parse::<IpAddr>().is_ok() {
            host.into()
        } else {
            format!("{host} ({ip})")
        };
        match socket::connect((ip, port).into(), is_udp, relay.idle_limit_secs) {
            Ok(socket) if is_udp && options.has("z") && socket::probe(&socket).is_err() => {}
            Ok(socket) => {
                if is_verbose {
                    let known =
                        service(&format!("{port}/{protocol}")).filter(|_| !options.has("n"));
                    let name = known.map_or("*".into(), |[name, _]| name);
                    eprintln!("Connection to {peer} {port} port [{protocol}/{name}] succeeded!");
                }
                if !options.has("z") {
                    relay.run(&socket);
                }
                return Ok(0);
            }
            Err(error) if is_verbose => {
                let result = match process::is_timeout(&error) {
                    true => "timed out: Operation now in progress".into(),
                    false => format!("failed: {}", strerror(&error)),
                };
                eprintln!("nc: connect to {peer} port {port} ({protocol}) {result}");
            }
            Err(_) => {}
        }
    }
    Ok(1)
}

fn listen(options: &Options, host: &str, port: &str, mut relay: Relay) -> Outcome {
    let fail = |error| format!("nc: {}", strerror(&error));
    let address: SocketAddr = process::resolve(host, parse_port(port)?)
        .ok_or("nc: getaddrinfo: Name or service not known")?;
    let listener = Listener::bind(address, options.has("u")).map_err(fail)?;
    if options.has("v") {
        let verb = if options.has("u") {
            "Bound"
        } else {
            "Listening"
        };
        eprintln!("{verb} on {host} {}", address.port());
    }
    match listener {
        // The socket stays unconnected, to receive from everyone.
        Listener::Udp(socket) if options.has("k") => {
            (relay.reads_input, relay.idle_limit_secs) = (false, 0);
            relay.run(&OwnedFd::from(socket).into());
        }
        listener => loop {
            let (socket, peer) = listener.accept().map_err(fail)?;
            if options.has("v") {
                eprintln!("Connection received on {} {}", peer.ip(), peer.port());
            }
            relay.run(&socket);
            if !options.has("k") {
                break;
            }
        },
    }
    Ok(0)
}
