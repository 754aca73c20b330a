//! What the programs share: signals, sockets, log files and error messages.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream, ToSocketAddrs as _};
use std::os::fd::AsFd as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::{env, thread, time::Duration};

use nix::sys::signal::{SigSet, Signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};

pub(crate) use posix::{Outcome, hostname, strerror};

pub(crate) fn unsupported(program: &str, what: &str) -> String {
    format!("{what} is not supported by kubedrill's built-in {program}")
}

/// The current time in UTC.
pub(crate) fn now(format: &str) -> String {
    jiff::Timestamp::now().strftime(format).to_string()
}

/// A size such as `64k`, `150M` or `1g`, in powers of 1024.
pub(crate) fn parse_bytes(text: &str) -> Option<u64> {
    let digits = text.trim_end_matches(char::is_alphabetic);
    let power = ["", "k", "m", "g"]
        .iter()
        .position(|unit| unit.eq_ignore_ascii_case(&text[digits.len()..]))?;
    digits.parse::<u64>().ok()?.checked_mul(1 << (10 * power))
}

/// Signals that are received synchronously. Process 1 gets no others.
pub(crate) struct Signals(SignalFd);

impl Signals {
    /// SIGINT, SIGTERM and `others`. Call this before starting any thread.
    pub(crate) fn block(others: &[Signal]) -> Self {
        let set: SigSet = [Signal::SIGINT, Signal::SIGTERM, Signal::SIGCHLD]
            .iter()
            .chain(others)
            .copied()
            .collect();
        set.thread_block().expect("a valid signal set");
        // sigwait(3) would hide the mask in /proc, where the runtime looks before it stops a container.
        Self(
            SignalFd::with_flags(&set, SfdFlags::SFD_CLOEXEC)
                .expect("a file descriptor at startup"),
        )
    }

    /// Waits for the next one, reaping orphans meanwhile.
    pub(crate) fn next(&self) -> Signal {
        loop {
            while waitpid(None, Some(WaitPidFlag::WNOHANG))
                .is_ok_and(|status| status != WaitStatus::StillAlive)
            {}
            if let Ok(Some(info)) = self.0.read_signal()
                && let Ok(signal) = Signal::try_from(info.ssi_signo as i32)
                && signal != Signal::SIGCHLD
            {
                return signal;
            }
        }
    }
}

impl std::os::fd::AsFd for Signals {
    fn as_fd(&self) -> std::os::fd::BorrowedFd<'_> {
        self.0.as_fd()
    }
}

pub(crate) fn pause(args: &[String]) -> Outcome {
    // `kubeadm upgrade` runs this in a Job, to see that the cluster can run Pods.
    if args.iter().any(|arg| arg.eq_ignore_ascii_case("-v")) {
        println!("pause.c v3.10.2");
        return Ok(0);
    }
    let name = match Signals::block(&[]).next() {
        Signal::SIGINT => "Interrupt",
        _ => "Terminated",
    };
    eprintln!("Shutting down, got signal: {name}");
    Ok(0)
}

const DAEMON_VARIABLE: &str = "KUBEDRILL_DAEMONIZED";

/// Runs this command again in the background, and waits until that calls [`notify_ready`] or fails.
/// Returns `None` in the background process.
pub(crate) fn daemonize() -> Option<Outcome> {
    if env::var_os(DAEMON_VARIABLE).is_some() {
        return None;
    }
    let start = || {
        // The child's standard input is the writing end.
        let (reader, writer) = io::pipe()?;
        let mut args = env::args_os();
        Command::new("/proc/self/exe")
            .arg0(args.next().unwrap_or_default())
            .args(args)
            .env(
                DAEMON_VARIABLE,
                fs::read_to_string("/proc/self/comm")?.trim(),
            )
            .stdin(Stdio::from(writer))
            .process_group(0)
            .spawn()?;
        Ok(u8::from(io::read_to_string(reader)?.is_empty()))
    };
    Some(start().map_err(|error: io::Error| format!("can't start in the background: {error}")))
}

/// Releases the process that waits in [`daemonize`], if there is one.
pub(crate) fn notify_ready() {
    use nix::unistd::{dup2_stderr, dup2_stdin, dup2_stdout, write};
    if let Ok(name) = env::var(DAEMON_VARIABLE)
        && let Ok(null) = File::options().read(true).write(true).open("/dev/null")
    {
        let _ = fs::write("/proc/self/comm", name);
        let _ = write(io::stdin(), b"ready");
        let _ = [dup2_stdout(&null), dup2_stderr(&null), dup2_stdin(&null)];
    }
}

/// Sends a signal to the process whose ID is the text of a PID file.
pub(crate) fn signal(pid: &str, signal: Signal) -> io::Result<()> {
    let pid = pid
        .trim()
        .parse()
        .ok()
        .filter(|pid| *pid > 0)
        .ok_or(nix::Error::EINVAL)?;
    Ok(nix::sys::signal::kill(
        nix::unistd::Pid::from_raw(pid),
        signal,
    )?)
}

/// Serves connections in the background, until the listener is shut down.
pub(crate) fn accept(listener: TcpListener, serve: Arc<dyn Fn(TcpStream) + Send + Sync>) {
    thread::spawn(move || {
        for stream in listener.incoming() {
            let serve = serve.clone();
            match stream {
                // Without a thread, the connection is dropped.
                Ok(stream) => drop(thread::Builder::new().spawn(move || serve(stream))),
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => return,
                Err(_) => thread::sleep(Duration::from_millis(50)),
            }
        }
    });
}

/// All addresses of a host, or the message of C's `gai_strerror`.
pub(crate) fn addresses(host: &str) -> Result<Vec<std::net::IpAddr>, String> {
    match (host, 0).to_socket_addrs() {
        Ok(found) => Ok(found.map(|address| address.ip()).collect()),
        Err(error) => Err(strerror(&error).rsplit(": ").take(1).collect()),
    }
}

/// Looks up `host` or `host:port`, preferring IPv4. An empty host and `*` mean any address.
pub(crate) fn resolve(authority: &str, default_port: u16) -> Option<SocketAddr> {
    let (host, port) = match authority
        .rsplit_once(':')
        .filter(|_| !authority.ends_with(']'))
    {
        Some((host, port)) => (host, port.parse().ok()?),
        None => (authority, default_port),
    };
    let host = if matches!(host, "" | "*") {
        "0.0.0.0"
    } else {
        host.trim_matches(['[', ']'])
    };
    (host, port)
        .to_socket_addrs()
        .ok()?
        .min_by_key(SocketAddr::is_ipv6)
}

/// Like [`resolve`], but a number alone is a port.
pub(crate) fn listen_address(text: &str) -> Option<SocketAddr> {
    match text.bytes().all(|byte| byte.is_ascii_digit()) {
        true => resolve("", text.parse().ok()?),
        false => resolve(text, 80),
    }
}

/// The timeout also applies to every read.
pub(crate) fn connect(address: SocketAddr, timeout: Duration) -> io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

pub(crate) fn is_timeout(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock
    )
}

/// A log file.
pub(crate) struct Log(File);

impl Log {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        // Reopening a standard stream fails if its pipe belongs to another user.
        Ok(Self(
            match [path, &path.read_link().unwrap_or_default()].map(Path::to_str) {
                [Some("/proc/self/fd/1" | "/dev/stdout"), _] | [_, Some("/dev/stdout")] => {
                    io::stdout().as_fd().try_clone_to_owned()?.into()
                }
                [Some("/proc/self/fd/2" | "/dev/stderr"), _] | [_, Some("/dev/stderr")] => {
                    io::stderr().as_fd().try_clone_to_owned()?.into()
                }
                _ => File::options().append(true).create(true).open(path)?,
            },
        ))
    }

    /// A full disk doesn't stop a server.
    pub(crate) fn line(&self, text: &str) {
        let _ = (&self.0).write_all(format!("{text}\n").as_bytes());
    }
}
