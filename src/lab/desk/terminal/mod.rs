//! A shell on a pseudo-terminal, which outlives the page that shows it.

mod screen;
mod viewer;

use std::{
    fs::File,
    io::{self, Read as _, Write as _},
    os::{fd::OwnedFd, unix::process::CommandExt as _},
    process::{Child, Command, Stdio},
    sync::{Arc, Weak},
    thread,
    time::Duration,
};

use bytes::Bytes;
use nix::{
    fcntl::{OFlag, open},
    pty::{grantpt, posix_openpt, ptsname_r, unlockpt},
    sys::{
        signal::{Signal, kill},
        stat::Mode,
        termios::{SetArg, cfmakeraw, tcgetattr, tcsetattr},
    },
    unistd::Pid,
};
use parking_lot::{Condvar, Mutex};
use tokio::sync::mpsc;

pub(crate) use self::viewer::Output;
use self::{screen::Screen, viewer::Viewer};
use crate::protocol::{Size, TerminalInfo};

/// How long a shell may take to exit after a hangup, before it is killed.
const HANGUP_TIMEOUT: Duration = Duration::from_secs(2);
/// How many messages of input may wait for a program that doesn't read.
const INPUT_QUEUE_LENGTH: usize = 16;

/// Called when a shell has ended, with a function that shows a line. It may return another shell.
pub(crate) type Reopen = Box<dyn FnMut(&(dyn Fn(&str) + Sync)) -> Option<Command> + Send>;

/// A terminal. It ends with its last shell.
pub(crate) struct Terminal {
    pub info: TerminalInfo,
    pub input: mpsc::Sender<Bytes>,
    state: Mutex<State>,
    shell_ended: Condvar,
}

struct State {
    size: Size,
    screen: Screen,
    /// The pseudo-terminal and its process, which has not been waited for yet.
    shell: Option<(Arc<File>, Pid)>,
    viewer: Option<Viewer>,
    viewers_so_far: u64,
    is_closed: bool,
}

/// `size`, within limits that keep a screen's memory small.
fn limited(size: Size) -> Size {
    Size {
        columns: size.columns.clamp(2, 500),
        rows: size.rows.clamp(1, 200),
    }
}

impl Terminal {
    /// Runs `shell`, and then whatever `reopen` returns. Calls `on_end` after the last.
    pub(crate) fn open(
        info: TerminalInfo,
        size: Size,
        shell: Command,
        mut reopen: Reopen,
        on_end: impl FnOnce() + Send + 'static,
    ) -> io::Result<Arc<Self>> {
        let (input, typed) = mpsc::channel(INPUT_QUEUE_LENGTH);
        let state = State {
            size: limited(size),
            screen: Screen::new(limited(size)),
            shell: None,
            viewer: None,
            viewers_so_far: 0,
            is_closed: false,
        };
        let terminal = Arc::new(Self {
            info,
            input,
            state: Mutex::new(state),
            shell_ended: Condvar::new(),
        });
        let (weak, own) = (Arc::downgrade(&terminal), terminal.clone());
        thread::Builder::new().spawn(move || write_input(&weak, typed))?;
        let (report, started) = std::sync::mpsc::channel();
        // A child may be tied to the thread that spawned it, so this one does both.
        thread::Builder::new().spawn(move || {
            let mut shell = match own.spawn(shell) {
                Ok(shell) => Some(shell),
                Err(error) => return drop(report.send(error)),
            };
            drop(report);
            while let Some((master, child)) = shell {
                own.read_output(&master, child);
                let say = |line: &str| own.show(format!("\r\n{line}\r\n").as_bytes());
                shell = reopen(&say).and_then(|next| own.spawn(next).ok());
            }
            own.close();
            on_end();
        })?;
        started.recv().map_or(Ok(terminal), Err)
    }

    fn spawn(&self, mut shell: Command) -> io::Result<(Arc<File>, Child)> {
        let mut state = self.state.lock();
        if state.is_closed {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        let (master, slave) = open_pseudo_terminal()?;
        set_size(&master, state.size)?;
        let child = shell
            .env("TERM", "xterm-256color")
            .stdin(slave.try_clone()?)
            .stdout(slave.try_clone()?)
            .stderr(slave)
            // Ctrl-C in the desk's own terminal is not for this shell.
            .process_group(0)
            .spawn()?;
        let master = Arc::new(master);
        state.shell = Some((master.clone(), Pid::from_raw(child.id().cast_signed())));
        Ok((master, child))
    }

    fn read_output(&self, mut master: &File, mut child: Child) {
        let mut bytes = [0; 4096];
        loop {
            match master.read(&mut bytes) {
                Ok(length @ 1..) => self.show(&bytes[..length]),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                _ => break,
            }
        }
        self.state.lock().shell = None;
        let _ = child.wait();
        self.shell_ended.notify_all();
    }

    fn show(&self, bytes: &[u8]) {
        let mut state = self.state.lock();
        let text = state.screen.feed(bytes);
        if let Some(viewer) = &mut state.viewer {
            viewer.show(text);
        }
    }

    /// Makes the caller the only viewer. Returns its number and its output; `None` if the terminal
    /// has ended.
    pub(crate) fn attach(&self, size: Size) -> Option<(u64, mpsc::UnboundedReceiver<Output>)> {
        self.resize(size);
        let mut state = self.state.lock();
        if state.is_closed {
            return None;
        }
        state.viewers_so_far += 1;
        let (viewer, output) = Viewer::new(state.viewers_so_far, &state.screen);
        if let Some(earlier) = state.viewer.replace(viewer) {
            earlier.dismiss();
        }
        Some((state.viewers_so_far, output))
    }

    /// Notes that the viewer with this number has written `bytes` more.
    pub(crate) fn written(&self, number: u64, bytes: usize) {
        let State { viewer, screen, .. } = &mut *self.state.lock();
        if let Some(viewer) = viewer.as_mut().filter(|viewer| viewer.number == number) {
            viewer.written(bytes, screen);
        }
    }

    pub(crate) fn resize(&self, size: Size) {
        let (mut state, size) = (self.state.lock(), limited(size));
        if std::mem::replace(&mut state.size, size) == size {
            return;
        }
        state.screen.resize(size);
        if let Some((master, pid)) = &state.shell {
            let _ = set_size(master, size);
            // The kernel tells only processes whose controlling terminal this is.
            let _ = kill(*pid, Signal::SIGWINCH);
        }
    }

    /// Whether it has ended, or is about to.
    pub(crate) fn is_closed(&self) -> bool {
        self.state.lock().is_closed
    }

    /// Hangs up, and waits for the shell to end.
    pub(crate) fn close(&self) {
        let mut state = self.state.lock();
        (state.is_closed, state.viewer) = (true, None);
        for signal in [Signal::SIGHUP, Signal::SIGKILL] {
            if let Some((_, pid)) = state.shell {
                let _ = kill(pid, signal);
                self.shell_ended.wait_for(&mut state, HANGUP_TIMEOUT);
            }
        }
    }
}

/// Writes what is typed to the current shell, until the terminal is dropped.
fn write_input(terminal: &Weak<Terminal>, mut typed: mpsc::Receiver<Bytes>) {
    while let Some(bytes) = typed.blocking_recv() {
        let terminal = terminal.upgrade();
        let shell = terminal.and_then(|terminal| terminal.state.lock().shell.clone());
        if let Some((master, _)) = shell {
            let _ = (&*master).write_all(&bytes);
        }
    }
}

/// Both ends of a new pseudo-terminal. It is raw, since the shell gets another one on its node.
fn open_pseudo_terminal() -> nix::Result<(File, OwnedFd)> {
    let flags = OFlag::O_RDWR | OFlag::O_NOCTTY | OFlag::O_CLOEXEC;
    let master = posix_openpt(flags)?;
    grantpt(&master)?;
    unlockpt(&master)?;
    let slave = open(ptsname_r(&master)?.as_str(), flags, Mode::empty())?;
    let mut settings = tcgetattr(&slave)?;
    cfmakeraw(&mut settings);
    tcsetattr(&slave, SetArg::TCSANOW, &settings)?;
    Ok((OwnedFd::from(master).into(), slave))
}

/// Has `stty` make the call, which nix offers only as unsafe code.
fn set_size(master: &File, size: Size) -> io::Result<()> {
    let mut stty = Command::new("stty");
    stty.args(["cols", &size.columns.to_string()]);
    stty.args(["rows", &size.rows.to_string()]);
    let stty = stty.stdin(master.try_clone()?).stderr(Stdio::null());
    match stty.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(io::Error::other(format!("stty failed with {status}"))),
        Err(error) => Err(io::Error::other(format!("could not run stty: {error}"))),
    }
}
