//! `ping` for IPv4, with the output of iputils (20221126) or of BusyBox. It uses the kernel's
//! unprivileged ICMP sockets, and doesn't look up the names of addresses.

use std::collections::HashMap;
use std::io::{self, IoSliceMut};
use std::net::{IpAddr, Ipv4Addr, UdpSocket};
use std::os::fd::{AsFd as _, AsRawFd as _};
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::socket::{
    self, AddressFamily, ControlMessageOwned, MsgFlags, SockFlag, SockProtocol, SockType, sockopt,
};

use crate::getopt::Options;
use crate::process::{self, Outcome, Signals, strerror, unsupported};

const ECHO_REQUEST: u8 = 8;
const ICMP_HEADER_BYTES: usize = 8;
const IP_HEADER_BYTES: usize = 20;
/// What iputils allows ordinary users.
const MIN_INTERVAL: Duration = Duration::from_millis(2);

struct Ping {
    socket: UdpSocket,
    is_busybox: bool,
    is_quiet: bool,
    /// How replies name their sender.
    peer: String,
    size_bytes: usize,
    sent: usize,
    /// When each unanswered request was sent, by sequence number.
    pending: HashMap<u16, Instant>,
    round_trips_ms: Vec<f64>,
    errors: usize,
}

struct Limits {
    /// 0 means no limit.
    count: usize,
    interval: Duration,
    /// How long to wait after the last request.
    wait: Duration,
    deadline: Option<Duration>,
}

impl Limits {
    fn parse(options: &Options) -> Result<Self, String> {
        let seconds = |name| {
            let parse = |text: &str| {
                let seconds = text
                    .parse()
                    .ok()
                    .filter(|seconds| (0.0..1e9).contains(seconds));
                seconds
                    .map(Duration::from_secs_f64)
                    .ok_or(format!("ping: invalid argument: '{text}'"))
            };
            options.get(name).map(parse).transpose()
        };
        Ok(Self {
            count: options.number("c", 0)?.into(),
            interval: seconds("i")?
                .unwrap_or(Duration::from_secs(1))
                .max(MIN_INTERVAL),
            wait: seconds("W")?
                .filter(|wait| !wait.is_zero())
                .unwrap_or(Duration::from_secs(10)),
            deadline: seconds("w")?.filter(|deadline| !deadline.is_zero()),
        })
    }
}

pub(crate) fn run(args: &[String], is_busybox: bool) -> Outcome {
    let options = Options::parse("ping", "4 n q c= i= s= t= w= W=", args)?;
    let host = options
        .operands
        .last()
        .ok_or("ping: usage error: Destination address required")?;
    let limits = Limits::parse(&options)?;
    let outcome = Ping::open(&options, host, is_busybox).map(|mut ping| {
        let took = ping.run(&limits);
        ping.summarize(host, took);
        let needed = if limits.deadline.is_some() {
            limits.count.max(1)
        } else {
            1
        };
        (ping.round_trips_ms.len() < needed).into()
    });
    Ok(outcome.unwrap_or_else(|message| {
        eprintln!("{message}");
        if is_busybox { 1 } else { 2 }
    }))
}

fn open_socket(ttl: u16) -> io::Result<UdpSocket> {
    let fd = socket::socket(
        AddressFamily::Inet,
        SockType::Datagram,
        SockFlag::SOCK_NONBLOCK,
        SockProtocol::Icmp,
    )?;
    socket::setsockopt(&fd, sockopt::Ipv4RecvErr, &true)?;
    socket::setsockopt(&fd, sockopt::Ipv4RecvTtl, &true)?;
    socket::setsockopt(&fd, sockopt::Ipv4Ttl, &ttl.into())?;
    Ok(fd.into())
}

impl Ping {
    fn open(options: &Options, host: &str, is_busybox: bool) -> Result<Self, String> {
        let addresses = process::addresses(host).map_err(|why| match is_busybox {
            true => format!("ping: bad address '{host}'"),
            false => format!("ping: {host}: {why}"),
        })?;
        let ip = addresses
            .into_iter()
            .find(IpAddr::is_ipv4)
            .ok_or_else(|| unsupported("ping", "ping: IPv6"))?;
        let fail = |call, error| format!("ping: {call}: {}", strerror(&error));
        let socket =
            open_socket(options.number("t", 64)?).map_err(|error| fail("socket", error))?;
        let (connected, data_bytes) = (socket.connect((ip, 0)), options.number("s", 56)?);
        let size_bytes = ICMP_HEADER_BYTES + usize::from(data_bytes);
        if is_busybox {
            println!("PING {host} ({ip}): {data_bytes} data bytes");
            connected.map_err(|error| fail("sendto", error))?;
        } else {
            connected.map_err(|error| fail("connect", error))?;
            println!(
                "PING {host} ({ip}) {data_bytes}({}) bytes of data.",
                size_bytes + IP_HEADER_BYTES
            );
        }
        let is_numeric = is_busybox || options.has("n") || host == ip.to_string();
        Ok(Self {
            socket,
            is_busybox,
            is_quiet: options.has("q"),
            peer: if is_numeric {
                ip.to_string()
            } else {
                format!("{host} ({ip})")
            },
            size_bytes,
            sent: 0,
            pending: HashMap::new(),
            round_trips_ms: Vec::new(),
            errors: 0,
        })
    }

    /// Returns the time from the first request to the last.
    fn run(&mut self, limits: &Limits) -> Duration {
        let (signals, began) = (Signals::block(&[]), Instant::now());
        let deadline = limits.deadline.unwrap_or(Duration::MAX);
        let (mut last, mut due) = (Duration::ZERO, Duration::ZERO);
        loop {
            let (now, has_sent_all) = (
                began.elapsed(),
                limits.count > 0 && self.sent == limits.count,
            );
            let has_expired = self.sent > 0 && now >= deadline;
            if has_expired || has_sent_all && (now >= due || self.pending.is_empty()) {
                return last;
            } else if now >= due {
                self.send();
                last = now;
                due = now
                    + if self.sent == limits.count {
                        limits.wait
                    } else {
                        limits.interval
                    };
            }
            let mut fds =
                [signals.as_fd(), self.socket.as_fd()].map(|fd| PollFd::new(fd, PollFlags::POLLIN));
            let _ = ppoll(
                &mut fds,
                Some(due.min(deadline).saturating_sub(now).into()),
                None,
            );
            if fds[0].any() == Some(true) {
                return last;
            }
            while self.receive(MsgFlags::MSG_ERRQUEUE).is_some()
                || self.receive(MsgFlags::empty()).is_some()
            {}
        }
    }

    fn send(&mut self) {
        // BusyBox counts from 0. The kernel fills in the ID and the checksum.
        let sequence = (self.sent + usize::from(!self.is_busybox)) as u16;
        let mut packet = vec![0; self.size_bytes];
        packet[0] = ECHO_REQUEST;
        packet[6..8].copy_from_slice(&sequence.to_be_bytes());
        self.sent += 1;
        self.pending.insert(sequence, Instant::now());
        if let Err(error) = self.socket.send(&packet) {
            eprintln!("ping: sendmsg: {}", strerror(&error));
        }
    }

    /// Reports one reply or ICMP error; `None` if there is none.
    fn receive(&mut self, flags: MsgFlags) -> Option<()> {
        let (mut header, mut control) = ([0; ICMP_HEADER_BYTES], vec![0; 256]);
        let mut parts = [IoSliceMut::new(&mut header)];
        let message = socket::recvmsg::<()>(
            self.socket.as_raw_fd(),
            &mut parts,
            Some(&mut control),
            flags,
        )
        .ok()?;
        // An error comes after the TTL.
        let detail = message.cmsgs().ok()?.last()?;
        let sequence = u16::from_be_bytes([header[6], header[7]]);
        let ms = self.pending.remove(&sequence)?.elapsed().as_secs_f64() * 1000.0;
        let line = match detail {
            ControlMessageOwned::Ipv4Ttl(ttl) => {
                self.round_trips_ms.push(ms);
                let (label, digits) = match self.is_busybox {
                    true => ("seq", 3),
                    false => (
                        "icmp_seq",
                        [1.0, 10.0, 100.0]
                            .iter()
                            .filter(|limit| ms < **limit)
                            .count(),
                    ),
                };
                format!(
                    "{} bytes from {}: {label}={sequence} ttl={ttl} time={ms:.digits$} ms",
                    self.size_bytes, self.peer
                )
            }
            ControlMessageOwned::Ipv4RecvErr(error, Some(sender)) if !self.is_busybox => {
                self.errors += 1;
                let sender = Ipv4Addr::from(sender.sin_addr.s_addr.to_ne_bytes());
                format!(
                    "From {sender} icmp_seq={sequence} {}",
                    describe(error.ee_type, error.ee_code)
                )
            }
            _ => return Some(()),
        };
        if !self.is_quiet {
            println!("{line}");
        }
        Some(())
    }

    fn summarize(&self, host: &str, took: Duration) {
        let (times, sent, received) = (&self.round_trips_ms, self.sent, self.round_trips_ms.len());
        let loss = ((sent - received) as f64 * 1e6 / sent as f64).round() / 1e4;
        let min = times.iter().copied().fold(f64::MAX, f64::min);
        let max = times.iter().copied().fold(0.0, f64::max);
        let mean = times.iter().sum::<f64>() / received as f64;
        let deviation =
            (times.iter().map(|ms| (ms - mean).powi(2)).sum::<f64>() / received as f64).sqrt();
        print!("\n--- {host} ping statistics ---\n{sent} packets transmitted, {received} ");
        if self.is_busybox {
            println!("packets received, {}% packet loss", loss.floor());
            if received > 0 {
                println!("round-trip min/avg/max = {min:.3}/{mean:.3}/{max:.3} ms");
            }
            return;
        }
        let errors = if self.errors > 0 {
            format!("+{} errors, ", self.errors)
        } else {
            String::new()
        };
        println!(
            "received, {errors}{loss}% packet loss, time {}ms",
            took.as_millis()
        );
        if received > 0 {
            print!("rtt min/avg/max/mdev = {min:.3}/{mean:.3}/{max:.3}/{deviation:.3} ms");
        }
        println!();
    }
}

/// An ICMP error by its type and code (RFC 792).
fn describe(kind: u8, code: u8) -> &'static str {
    match (kind, code) {
        (3, 0) => "Destination Net Unreachable",
        (3, 1) => "Destination Host Unreachable",
        (3, 3) => "Destination Port Unreachable",
        (3, 13) => "Packet filtered",
        (5, _) => "Redirect Host",
        (11, _) => "Time to live exceeded",
        _ => "Destination Unreachable",
    }
}
