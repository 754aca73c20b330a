//! Handles Ctrl-C, a closed terminal and `kill`.
//!
//! The lab's processes always die with kubedrill. Its files are deleted too, unless the lab had
//! finished starting and can be resumed. A run started by `verify` is always deleted when its
//! parent exits.

use std::{
    env,
    ffi::OsString,
    fs,
    io::{self, IsTerminal, Write},
    os::unix::process::CommandExt,
    path::Path,
    process,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use engine::{
    exam::RESTORE_TERMINAL,
    host::{self, PARENT},
    run::suspend,
    state::session::Session,
};
use lab_format::Name;
use nix::{
    errno::Errno,
    sys::{
        prctl,
        signal::{self, SigSet, Signal},
        termios::{SetArg, tcgetattr, tcsetattr},
        wait::{WaitPidFlag, WaitStatus, waitpid},
    },
    unistd::getppid,
};
use parking_lot::Mutex;
use signal_hook::{
    consts::{SIGHUP, SIGINT, SIGTERM},
    iterator::Signals,
};

use crate::error::{self, Error};

/// Environment variable that makes kubedrill delete the session directory in its only argument. The
/// value is the status to exit with.
const CLEAN_UP: &str = "KUBEDRILL_CLEAN_UP";

/// How long to keep trying to clean up. `kubedrill stop` deletes anything left over.
const TIMEOUT: Duration = Duration::from_secs(30);

/// How long to wait for the lab's processes before deleting their files anyway.
const CHILDREN_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether a node's shell has the terminal.
static HAS_SHELL: AtomicBool = AtomicBool::new(false);

/// A session, and what says how to resume it.
type Watched = (Session, Box<dyn Fn() -> Option<String> + Send>);

/// The session that a signal ends; `None` until the handlers are installed.
static WATCHED: Mutex<Option<Watched>> = Mutex::new(None);

/// Installs handlers that exit cleanly on SIGHUP, SIGINT and SIGTERM. `kept` returns instructions
/// for resuming the session, or `None` to have it deleted. A later call makes the handlers watch
/// another session.
///
/// # Errors
/// The handlers can't be installed.
pub(crate) fn install_handlers(
    session: &Session,
    kept: impl Fn() -> Option<String> + Send + 'static,
) -> Result<(), Error> {
    if WATCHED
        .lock()
        .replace((session.clone(), Box::new(kept)))
        .is_some()
    {
        return Ok(());
    }
    let mut signals = ending_signals()?;
    let parent = env::var(PARENT).ok();
    let has_parent = parent.is_some();
    // A node's shell puts the terminal in raw mode, and is killed before it can restore it.
    let terminal = tcgetattr(io::stdin()).ok();
    thread::spawn(move || {
        // The lock is never released, so no other session starts meanwhile.
        if let Some(signal) = signals.forever().next()
            && let Some((session, kept)) = &*WATCHED.lock()
        {
            suspend::INTERRUPTED.store(true, Ordering::SeqCst);
            if let Some(terminal) = terminal {
                // In a background job, `tcsetattr` would otherwise suspend us.
                let _ = SigSet::from(Signal::SIGTTOU).thread_block();
                let _ = tcsetattr(io::stdin(), SetArg::TCSANOW, &terminal);
            }
            let kept = kept().filter(|_| !has_parent);
            if kept.is_some() {
                // An exam's labs have sessions of their own.
                let labs = session.labs().unwrap_or_default();
                for lab in labs.iter().chain([session]) {
                    suspend::before_interruption(lab);
                }
            }
            if HAS_SHELL.load(Ordering::SeqCst) {
                restore_screen();
            }
            if let Some(how) = kept {
                eprintln!();
                error::print_message(&format!("interrupted; {how}"));
            } else {
                exec_clean_up(session, 128 + signal);
            }
            process::exit(128 + signal);
        }
    });
    if let Some(parent) = parent {
        let to_error =
            |error| Error::Failed(format!("could not watch the parent process: {error}"));
        prctl::set_pdeathsig(Signal::SIGTERM).map_err(to_error)?;
        if getppid().to_string() != parent {
            // The parent exited before the parent-death signal was set.
            signal::raise(Signal::SIGTERM).map_err(to_error)?;
        }
    }
    Ok(())
}

/// Catches SIGHUP, SIGINT and SIGTERM, and lets the engine know of them at once.
///
/// # Errors
/// The handlers can't be installed.
pub(crate) fn ending_signals() -> Result<Signals, Error> {
    let failed = |error| Error::Failed(format!("could not install signal handlers: {error}"));
    let ending = [SIGHUP, SIGINT, SIGTERM];
    let signals = Signals::new(ending).map_err(failed)?;
    for signal in ending {
        signal_hook::flag::register(signal, Arc::clone(&suspend::INTERRUPTED)).map_err(failed)?;
    }
    Ok(signals)
}

/// Replaces this process with one that deletes `session`, because other threads may still be setting
/// the lab up and would recreate what we delete. Returns only if that fails.
fn exec_clean_up(session: &Session, status: i32) {
    // A second Ctrl-C, or another parent-death signal as the parent's threads exit, must not abort
    // the cleanup.
    let mut deaf = SigSet::empty();
    deaf.extend([Signal::SIGHUP, Signal::SIGINT, Signal::SIGTERM]);
    let _ = deaf.thread_block();
    let _ = process::Command::new("/proc/self/exe")
        .env(CLEAN_UP, status.to_string())
        .arg(session.dir())
        .exec();
}

/// Calls `run`, which gives the terminal to a node's shell. A signal meanwhile restores the screen.
pub(crate) fn with_shell<T>(run: impl FnOnce() -> T) -> T {
    HAS_SHELL.store(true, Ordering::SeqCst);
    let result = run();
    yield_to_signal();
    HAS_SHELL.store(false, Ordering::SeqCst);
    result
}

/// Cleans up after a shell that was cut off, perhaps in an editor.
pub(crate) fn restore_screen() {
    let mut out = io::stdout();
    if out.is_terminal() {
        // `print!` would escape it.
        let _ = write!(out, "{RESTORE_TERMINAL}").and_then(|()| out.flush());
    }
}

/// Blocks if the handlers are ending the program, so that errors caused by the shutdown aren't
/// reported. The desk doesn't install them: it waits for a signal, and then returns.
pub(crate) fn yield_to_signal() {
    while suspend::is_interrupted() && WATCHED.lock().is_some() {
        thread::sleep(Duration::from_millis(100));
    }
}

/// Waits for the lab's processes, which are still our children after the re-exec. While one is
/// alive, it could recreate deleted files.
fn await_children() {
    let begun = Instant::now();
    while begun.elapsed() < CHILDREN_TIMEOUT {
        match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
            Ok(WaitStatus::StillAlive) => thread::sleep(Duration::from_millis(5)),
            Ok(_) | Err(Errno::EINTR) => {}
            Err(_) => return,
        }
    }
}

/// If this process was started with [`CLEAN_UP`], deletes the interrupted session in `args[1]` and
/// returns the exit status.
pub(crate) fn clean_up(args: &[OsString]) -> Option<u8> {
    let status = env::var(CLEAN_UP).ok()?.parse().ok()?;
    let dir = Path::new(args.get(1)?);
    let (home, name) = (host::home().ok()?, Name::from_dir(dir).ok()?);
    let sessions = [Session::at(&home, &name), Session::for_exam(&home, &name)];
    let session = sessions.into_iter().find(|one| one.dir() == dir)?;
    let begun = Instant::now();
    await_children();
    // Their descendants may take a little longer to exit.
    while session.remove().is_err() {
        if begun.elapsed() > TIMEOUT {
            eprintln!("\nkubedrill: interrupted; `kubedrill stop {name}` cleans up");
            break;
        }
        thread::sleep(Duration::from_millis(20));
    }
    if env::var_os(PARENT).is_some() {
        // The home directory was created for this run. Remove only empty directories.
        let _ = fs::remove_dir(home.join("images"));
        let dirs = session.dir().ancestors().skip(1);
        for dir in dirs.take_while(|dir| dir.starts_with(&home)) {
            let _ = fs::remove_dir(dir);
        }
    }
    Some(status)
}
