//! The `ssh` program.

use std::io::{self, BufReader, IsTerminal as _, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::path::Path;
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::{thread, time::Duration};

use nix::errno::Errno;
use nix::sys::signal::{SigSet, Signal};
use posix::getopt::Parser;
use sandbox::guest::{RawMode, User, window_size};

use super::config::{Config, user_file};
use super::{
    ERROR, EXIT, Hello, INPUT, INPUT_END, KEY, OUTPUT, PORT, USER_KEY, WINDOW, read_frame,
    write_frame,
};
use super::{gateway, host_keys};

const USAGE: &str = "usage: ssh [-qTt] [-i identity_file] [-l login_name] [-o option] [-p port]\n           destination [command [argument ...]]";

#[derive(Debug, Default, PartialEq)]
struct Options {
    user: Option<String>,
    host: String,
    port: Option<u16>,
    command: Vec<String>,
    /// `-t`, `-T`.
    tty: Option<bool>,
    /// `-tt`: allocate a remote terminal even without a local one.
    force_tty: bool,
    /// `-o`, `-q`, and later the settings in the file `config_file`.
    config: Config,
    config_file: Option<String>,
    /// `-n`: don't read standard input, which may be the calling script itself.
    no_input: bool,
}

/// The entry point.
pub fn run(words: &[String]) -> ExitCode {
    let outcome = parse(words).and_then(configure).and_then(|options| {
        if options.command.is_empty() && !options.no_input {
            crate::script::stop_if_shell_has_no_input("ssh");
        }
        match Path::new(gateway::SOCKET).exists() {
            true => run_through_gateway(&options),
            false => run_session(&options),
        }
    });
    match outcome {
        Ok(code) => ExitCode::from(code),
        Err(text) => {
            eprintln!("{text}");
            ExitCode::from(255)
        }
    }
}

fn parse(words: &[String]) -> Result<Options, String> {
    let mut options = Options::default();
    // Options may come before the host and after it, up to the command.
    let operands = take_options(&mut options, words)?;
    let (destination, rest) = operands.split_first().ok_or(USAGE)?;
    let plain = destination.strip_prefix("ssh://").unwrap_or(destination);
    let (user, host) = plain.rsplit_once('@').unzip();
    // As with all ssh options, the first value wins.
    options.user = options.user.or(user.map(str::to_owned));
    options.host = host.unwrap_or(plain).to_owned();
    options.command = take_options(&mut options, rest)?;
    if options.host.is_empty() {
        return Err(USAGE.to_owned());
    }
    Ok(options)
}

/// Parses options up to the first operand, and returns the remaining arguments.
fn take_options(options: &mut Options, words: &[String]) -> Result<Vec<String>, String> {
    let mut parser = Parser::until_operand(words);
    while let Some(letter) = parser
        .next_option()
        .and_then(|option| option.chars().nth(1))
    {
        match letter {
            't' => {
                options.force_tty = options.tty == Some(true);
                options.tty = Some(true);
            }
            'T' => (options.tty, options.force_tty) = (Some(false), false),
            'n' => options.no_input = true,
            'q' => options.config.set("loglevel", "quiet"),
            'v' | 'x' | 'X' | 'Y' | 'y' | 'A' | 'a' | 'C' | '4' | '6' | 'k' | 'K' => {}
            'f' | 'N' | 'D' | 'J' | 'L' | 'R' | 'W' => {
                return Err(format!(
                    "ssh: -{letter} is not supported in a lab: all nodes are directly \
                     reachable, and nothing is forwarded"
                ));
            }
            'i' | 'l' | 'o' | 'p' | 'F' | 'E' | 'c' | 'm' | 'b' | 'B' | 'e' | 'I' | 'S' => {
                let value = parser
                    .value()
                    .ok_or_else(|| format!("option requires an argument -- {letter}\n{USAGE}"))?;
                match letter {
                    'l' => options.user = options.user.take().or(Some(value.into())),
                    'p' => {
                        let port = value.parse().map_err(|_| format!("Bad port '{value}'"))?;
                        options.port = options.port.or(Some(port));
                    }
                    'o' => (options.config.set_line(value))
                        .map_err(|problem| format!("command-line: line 0: {problem}"))?,
                    'F' => options.config_file = Some(value.into()),
                    'i' => warn_if_missing(value),
                    _ => {}
                }
            }
            other => return Err(format!("unknown option -- {other}\n{USAGE}")),
        }
    }
    Ok(parser.operands)
}

fn warn_if_missing(identity: &str) {
    if let Err(error) = std::fs::metadata(identity) {
        let reason = posix::strerror(&error);
        eprintln!("Warning: Identity file {identity} not accessible: {reason}.");
    }
}

/// Fills in what the command line has left open.
fn configure(mut options: Options) -> Result<Options, String> {
    let config = &mut options.config;
    config.read(options.config_file.as_deref(), &options.host)?;
    if let Some(name) = config.get("hostname") {
        options.host = name.replace("%h", &options.host);
    }
    options.user = options.user.or(config.get("user").map(str::to_owned));
    if let (None, Some(text)) = (options.port, config.get("port")) {
        options.port = Some(text.parse().map_err(|_| format!("Bad port '{text}'"))?);
    }
    if let (None, Some(wanted @ ("yes" | "no" | "force"))) = (options.tty, config.get("requesttty"))
    {
        (options.tty, options.force_tty) = (Some(wanted != "no"), wanted == "force");
    }
    Ok(options)
}

/// Connects to the server, and checks its key.
fn connect(options: &Options) -> Result<TcpStream, String> {
    let (host, port) = (&options.host, options.port.unwrap_or(PORT));
    let addresses = (host.as_str(), port).to_socket_addrs().ok();
    let address = addresses.and_then(|mut all| all.find(|address| address.is_ipv4()));
    let address = address.ok_or_else(|| {
        format!("ssh: Could not resolve hostname {host}: Name or service not known")
    })?;
    let seconds = options.config.get("connecttimeout");
    let seconds = seconds.and_then(|text| text.parse().ok().filter(|seconds| *seconds > 0));
    let timeout = seconds.map(Duration::from_secs);
    let exchange = || {
        let stream = match timeout {
            Some(timeout) => TcpStream::connect_timeout(&address, timeout)?,
            None => TcpStream::connect(address)?,
        };
        stream.set_nodelay(true)?;
        stream.set_read_timeout(timeout)?;
        let key = host_keys::receive(&stream)?;
        stream.set_read_timeout(None).map(|()| (stream, key))
    };
    let (stream, key) = exchange().map_err(|error| describe_failure(options, &error))?;
    host_keys::verify(&options.config, &host_keys::label(host, port), &key)?;
    Ok(stream)
}

fn describe_failure(options: &Options, error: &io::Error) -> String {
    let reason = match error.kind() {
        io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock => "Connection timed out".to_owned(),
        io::ErrorKind::UnexpectedEof => "Connection closed by remote host".to_owned(),
        _ => posix::strerror(error),
    };
    let (host, port) = (&options.host, options.port.unwrap_or(PORT));
    format!("ssh: connect to host {host} port {port}: {reason}")
}

impl Options {
    /// Whether the remote command gets a terminal. Says so if it can't have the one it wants.
    fn allocates_tty(&self) -> bool {
        let wanted = self.tty.unwrap_or(self.command.is_empty());
        let tty = wanted && (self.force_tty || (io::stdin().is_terminal() && !self.no_input));
        if wanted && !tty && !self.config.is_quiet() {
            eprintln!("Pseudo-terminal will not be allocated because stdin is not a terminal.");
        }
        tty
    }

    fn remote_user(&self) -> String {
        self.user.clone().unwrap_or_else(local_user)
    }

    fn remote_command(&self) -> Option<String> {
        (!self.command.is_empty()).then(|| self.command.join(" "))
    }
}

fn term() -> String {
    std::env::var("TERM").unwrap_or_else(|_| "xterm".to_owned())
}

fn run_through_gateway(options: &Options) -> Result<u8, String> {
    if options.port.is_some_and(|port| port != PORT) {
        return Err(describe_failure(options, &Errno::ECONNREFUSED.into()));
    }
    let login = gateway::Login {
        host: options.host.clone(),
        user: options.remote_user(),
        command: options.remote_command(),
        term: options.allocates_tty().then(term),
    };
    gateway::log_in(&login, options.no_input, options.config.is_quiet())
}

fn run_session(options: &Options) -> Result<u8, String> {
    let (host, stream) = (&options.host, connect(options)?);
    let refused = |error: io::Error| describe_failure(options, &error);
    let (terminal, tty) = (io::stdin().is_terminal(), options.allocates_tty());
    let (columns, rows) = window_size().unwrap_or((80, 24));
    let key = std::fs::read_to_string(KEY);
    let hello = Hello {
        user: options.remote_user(),
        key: (key.or_else(|_| std::fs::read_to_string(user_file(USER_KEY)))).ok(),
        command: options.remote_command(),
        tty,
        term: term(),
        columns,
        rows,
    };
    let mut line = serde_json::to_vec(&hello).map_err(|error| error.to_string())?;
    line.push(b'\n');
    (&stream).write_all(&line).map_err(refused)?;

    // Blocked before threads exist, so that only the thread below gets it.
    let mut resized = SigSet::empty();
    resized.add(Signal::SIGWINCH);
    let _ = resized.thread_block();
    let raw = if tty { RawMode::enter() } else { None };
    let stream = Arc::new(stream);
    let lock = Arc::new(Mutex::new(()));
    if options.no_input {
        let _guard = lock.lock();
        write_frame(&stream, INPUT_END, &[]).map_err(refused)?;
    } else {
        send_input(stream.clone(), lock.clone());
    }
    if tty && terminal {
        send_window_sizes(resized, stream.clone(), lock);
    }
    let code = receive(&stream);
    drop(raw);
    let code = code.unwrap_or_else(|| {
        eprintln!("Connection to {host} closed by remote host.");
        255
    });
    if tty && !options.config.is_quiet() {
        eprintln!("Connection to {host} closed.");
    }
    Ok(code)
}

fn local_user() -> String {
    let uid = nix::unistd::getuid().to_string();
    User::find(&uid).map_or(uid, |user| user.name)
}

fn send_input(stream: Arc<TcpStream>, lock: Arc<Mutex<()>>) {
    thread::spawn(move || {
        let mut bytes = [0; 4096];
        loop {
            let length = io::stdin().read(&mut bytes).unwrap_or(0);
            // The lock only keeps frames from interleaving, so poisoning is harmless.
            let _guard = lock.lock();
            let kind = if length == 0 { INPUT_END } else { INPUT };
            if write_frame(&stream, kind, &bytes[..length]).is_err() || length == 0 {
                return;
            }
        }
    });
}

fn send_window_sizes(signals: SigSet, stream: Arc<TcpStream>, lock: Arc<Mutex<()>>) {
    thread::spawn(move || {
        while signals.wait().is_ok() {
            let Some((columns, rows)) = window_size() else {
                continue;
            };
            let bytes = [columns.to_be_bytes(), rows.to_be_bytes()].concat();
            let _guard = lock.lock();
            if write_frame(&stream, WINDOW, &bytes).is_err() {
                return;
            }
        }
    });
}

/// Prints the remote output and returns the exit status; `None` if the connection was lost.
fn receive(stream: &TcpStream) -> Option<u8> {
    let mut reader = BufReader::new(stream);
    while let Ok(Some((kind, bytes))) = read_frame(&mut reader) {
        match kind {
            OUTPUT => {
                let mut out = io::stdout();
                let _ = out.write_all(&bytes).and_then(|()| out.flush());
            }
            ERROR => {
                let _ = io::stderr().write_all(&bytes);
            }
            EXIT => return bytes.last().copied(),
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Options {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        parse(&words).expect("understood")
    }

    #[test]
    fn options_come_before_the_host_and_after_it() {
        let options = parsed("-o StrictHostKeyChecking=no -t root@node01 ls -t /x");
        assert_eq!(
            (options.user.as_deref(), options.host.as_str()),
            (Some("root"), "node01")
        );
        assert_eq!(options.command, ["ls", "-t", "/x"]);
        assert_eq!((options.tty, options.force_tty), (Some(true), false));
        assert!(parsed("-tt node01").force_tty && parsed("-t -t node01").force_tty);
        assert!(parsed("-n node01 ls").no_input && !options.no_input);
        assert_eq!(parsed("-p2222 -lroot node01").port, Some(2222));
        assert!(parse(&[]).is_err());

        let options = parsed("node01 -p 2222 -vl ada -t uptime -p");
        assert_eq!((options.port, options.tty), (Some(2222), Some(true)));
        assert_eq!(options.user.as_deref(), Some("ada"));
        assert_eq!(options.command, ["uptime", "-p"]);
        assert_eq!(parsed("node01 -v").command, [""; 0]);
        assert_eq!(parsed("node01 -- -v").command, ["-v"]);
        assert_eq!(parsed("-- node01 -q ls").command, ["ls"]);
        assert_eq!(
            parsed("root@node01 -l ada").user.as_deref(),
            Some("root"),
            "the first"
        );
        for (wrong, words) in [
            ("node01 -p", "option requires an argument -- p"),
            ("node01 -p x", "Bad port 'x'"),
            ("node01 -Z ls", "unknown option -- Z"),
            ("node01 -L 1:a:2", "-L is not supported"),
            ("-v", "usage: ssh"),
        ] {
            let line: Vec<String> = wrong.split(' ').map(str::to_owned).collect();
            let text = parse(&line).expect_err(wrong);
            assert!(text.contains(words), "{text}");
        }
    }
}
