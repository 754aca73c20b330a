//! The server, with one process per connection.

use std::io::{BufRead as _, BufReader, Read, Write as _};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{ChildStdin, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::Duration;

use nix::sys::signal::Signal;
use nix::unistd::Pid;
use sandbox::guest::{self, Context as _, User};
use sandbox::{Error, Exec, Result};

use super::{
    ERROR, EXIT, Hello, INPUT, INPUT_END, KEY, OUTPUT, PORT, USER_KEY, WINDOW, read_frame,
    write_frame,
};

/// How long to wait for the client to disconnect after it is sent the exit status.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Starts the server and returns its PID. The port is open on return, so the node accepts `ssh` as
/// soon as it has booted.
///
/// # Errors
/// The port is taken, or the process can't be started.
pub fn start() -> std::io::Result<u32> {
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, PORT))?;
    let child = Command::new(guest::PROGRAM)
        .arg0("sshd")
        .args(["sandbox-enter", "sshd"])
        .stdin(OwnedFd::from(listener))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    Ok(child.id())
}

/// `sandbox-enter sshd`: accepts connections forever, on the socket that is its standard input.
pub(crate) fn serve() -> Result<u8> {
    let what = "listen for ssh";
    let socket = std::io::stdin().as_fd().try_clone_to_owned();
    let listener = TcpListener::from(socket.context(what)?);
    listener.local_addr().context(what)?;
    // Connections must not keep the port open.
    nix::unistd::dup2_stdin(std::fs::File::open("/dev/null").context(what)?).context(what)?;
    // Ignoring SIGCHLD prevents zombies.
    guest::ignore_signals(&[Signal::SIGCHLD, Signal::SIGPIPE]);
    for stream in listener.incoming() {
        let Ok(stream) = stream else { continue };
        if matches!(guest::fork(), Ok(None)) {
            drop(listener);
            // Restore SIGCHLD, so that we can wait for the command.
            guest::reset_signals();
            guest::ignore_signals(&[Signal::SIGPIPE]);
            let _ = nix::unistd::setsid();
            let _ = stream.set_nodelay(true);
            if let Err(error) = connection(stream.try_clone()) {
                let _ = write_frame(&stream, ERROR, format!("{error}\r\n").as_bytes());
                let _ = write_frame(&stream, EXIT, &255u32.to_be_bytes());
                // Closing with unread input would reset the connection, and lose the message.
                let _ = stream.set_read_timeout(Some(CLOSE_TIMEOUT));
                let _ = std::io::copy(&mut &stream, &mut std::io::sink());
            }
            std::process::exit(0);
        }
    }
    Ok(1)
}

fn connection(stream: std::io::Result<TcpStream>) -> Result<()> {
    let stream = stream.context("accept a connection")?;
    let mut reader = BufReader::new(stream.try_clone().context("read from a connection")?);
    let greeting = super::host_keys::greeting();
    (&stream)
        .write_all(greeting.as_bytes())
        .context("send the host key")?;
    let mut line = String::new();
    reader
        .read_line(&mut line)
        .context("read from a connection")?;
    if line.is_empty() {
        // The client only wanted the key.
        return Ok(());
    }
    let hello: Hello = serde_json::from_str(&line).context("parse the client's request")?;
    let (mut command, window) = command(&hello)?;
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context("run the command")?;
    drop(command);
    let input = child.stdin.take();
    let pid = child.id() as i32;
    let stream = Arc::new(stream);
    let outputs = [
        child
            .stdout
            .take()
            .map(|pipe| (OUTPUT, Box::new(pipe) as Box<dyn Read + Send>)),
        child
            .stderr
            .take()
            .map(|pipe| (ERROR, Box::new(pipe) as Box<dyn Read + Send>)),
    ];
    let lock = Arc::new(Mutex::new(()));
    let mut pumps = Vec::new();
    for (kind, pipe) in outputs.into_iter().flatten() {
        let (stream, lock) = (stream.clone(), lock.clone());
        pumps.push(spawn_thread(move || pump(kind, pipe, &stream, &lock))?);
    }
    let ended = Arc::new(AtomicBool::new(false));
    let (stays, left) = mpsc::channel::<()>();
    let told = ended.clone();
    spawn_thread(move || {
        forward_input(&mut reader, input, window);
        // The client has disconnected, so hang up on the command.
        if !told.load(Ordering::SeqCst) {
            let _ = nix::sys::signal::kill(Pid::from_raw(pid), Signal::SIGHUP);
        }
        drop(stays);
    })?;
    let status = child.wait().context("wait for the command")?;
    ended.store(true, Ordering::SeqCst);
    for pump in pumps {
        let _ = pump.join();
    }
    write_frame(&stream, EXIT, &exit_code(status).to_be_bytes()).context("send the exit status")?;
    let _ = stream.shutdown(Shutdown::Write);
    // Closing a socket with unread data resets it, which would discard output still in flight.
    let _ = left.recv_timeout(CLOSE_TIMEOUT);
    Ok(())
}

fn spawn_thread<T: Send + 'static>(
    run: impl FnOnce() -> T + Send + 'static,
) -> Result<thread::JoinHandle<T>> {
    thread::Builder::new().spawn(run).context("spawn a thread")
}

fn exit_code(status: ExitStatus) -> u32 {
    status.code().map_or(255, |code| code as u32)
}

fn command(hello: &Hello) -> Result<(Command, Option<UnixStream>)> {
    let is_key = |path: &Path| {
        std::fs::read_to_string(path).is_ok_and(|key| hello.key.as_ref() == Some(&key))
    };
    let has_key =
        |user: &User| is_key(KEY.as_ref()) || is_key(&user.home.join(".ssh").join(USER_KEY));
    let user = User::find(&hello.user).ok().filter(has_key);
    let user = user.ok_or_else(|| {
        // An unknown user gets the same error as a wrong key.

        let (name, host) = (&hello.user, posix::hostname());
        let hint = match hello.key {
            Some(_) => "",
            None => {
                "\r\nssh: in a lab, only root has a key and there are no passwords; use `sudo ssh`"
            }
        };
        Error::Spec(format!(
            "{name}@{host}: Permission denied (publickey,password).{hint}"
        ))
    })?;
    let mut exec = match &hello.command {
        // The last word is the name under which the shell reports errors.
        Some(line) => {
            let name = user.shell.rsplit('/').next().unwrap_or_default();
            Exec::new([&user.shell, "-c", line, name].map(str::to_owned))
        }
        None => Exec::new([user.shell.clone(), "--login".to_owned()]),
    };
    exec.user = Some(hello.user.clone());
    exec.tty = hello.tty;
    if hello.tty {
        exec.env.push(("TERM".to_owned(), hello.term.clone()));
    }
    let (ours, theirs) = UnixStream::pair().context("create a socket")?;
    let command = guest::command(exec, hello.tty.then(|| theirs.into()))?;
    if !hello.tty {
        return Ok((command, None));
    }
    resize(&ours, hello.columns, hello.rows);
    Ok((command, Some(ours)))
}

fn resize(mut window: &UnixStream, columns: u16, rows: u16) {
    let mut bytes = [0; 4];
    bytes[..2].copy_from_slice(&rows.to_ne_bytes());
    bytes[2..].copy_from_slice(&columns.to_ne_bytes());
    let _ = window.write_all(&bytes);
}

fn pump(kind: u8, mut pipe: Box<dyn Read + Send>, stream: &TcpStream, lock: &Mutex<()>) {
    let mut bytes = [0; 16384];
    loop {
        let length = match pipe.read(&mut bytes) {
            Ok(0) => return,
            Ok(length) => length,
            Err(error) if error.kind() == std::io::ErrorKind::Interrupted => continue,
            Err(_) => return,
        };
        // The lock only keeps frames from interleaving, so poisoning is harmless.
        let _guard = lock.lock();
        if write_frame(stream, kind, &bytes[..length]).is_err() {
            return;
        }
    }
}

/// Forwards input and window sizes until the client disconnects.
fn forward_input(
    reader: &mut impl Read,
    mut input: Option<ChildStdin>,
    window: Option<UnixStream>,
) {
    while let Ok(Some((kind, bytes))) = read_frame(reader) {
        match kind {
            INPUT => {
                if let Some(pipe) = &mut input
                    && pipe.write_all(&bytes).is_err()
                {
                    input = None;
                }
            }
            INPUT_END => input = None,
            WINDOW if bytes.len() == 4 => {
                let half = |at: usize| u16::from_be_bytes([bytes[at], bytes[at + 1]]);
                if let Some(window) = &window {
                    resize(window, half(0), half(2));
                }
            }
            _ => {}
        }
    }
}
