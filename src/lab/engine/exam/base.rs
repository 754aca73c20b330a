//! `base`, where the candidate's shells start, and the candidate's account on every machine.

use std::{process::Command, time::Duration};

use sandbox::{Exec, NodeState, Sandbox};

use super::minutes;
use crate::{
    Error,
    run::{
        node_program,
        provision::{self, BASE},
        setup::run_step,
    },
    state::{exam::work, session::Session},
};

/// Returns a terminal to its usual state, whatever program was cut off in it: the main screen, no
/// scrolling region, a visible cursor, and the usual codes for keys, mouse and focus.
/// Entering the alternate screen first keeps the cursor in place if that screen wasn't in use.
pub const RESTORE_TERMINAL: &str = "\x1b[?1049h\x1b[?1049l\x1b7\x1b[r\x1b8\x1b[?25h\x1b[?7h\
    \x1b[?1l\x1b>\x1b[>4;m\x1b[?1000l\x1b[?1002l\x1b[?1003l\x1b[?1006l\x1b[?1004l\x1b[?2004l";

/// The account that `account.sh` creates.
pub(super) const CANDIDATE: &str = "candidate";

const SCRIPT_SECONDS: u32 = 60;

/// Who the candidate is on this machine.
pub(super) fn user(has_users: bool) -> &'static str {
    if has_users { CANDIDATE } else { "root" }
}

/// Boots `base`, with the files that it had before a break.
pub(super) fn boot(session: &Session, has_users: bool) -> Result<Sandbox, Error> {
    session.create_lab_dir()?;
    session.stop_leftover_nodes()?;
    let spec = node_program::substitute(&provision::base(session), session)?;
    let sandbox = Sandbox::start(&spec)?;
    add_account(&sandbox, BASE, None, has_users)?;
    Ok(sandbox)
}

/// The host that a node belongs to, and the key that the candidate has for its nodes.
pub(super) struct Membership<'a> {
    pub host: &'a str,
    pub key: &'a str,
}

/// Gives `node` the candidate's account and the exam's prompt, unless it has them.
pub(super) fn add_account(
    sandbox: &Sandbox,
    node: &str,
    membership: Option<&Membership<'_>>,
    has_users: bool,
) -> Result<(), Error> {
    let env = [
        ("user", user(has_users)),
        ("host", membership.map_or("", |one| one.host)),
        ("key", membership.map_or("", |one| one.key)),
        ("key_file", node_tools::USER_KEY),
        ("log", work::LOG),
    ];
    let exec = Exec {
        env: env.map(|(name, value)| (name.into(), value.into())).into(),
        ..Exec::bash(include_str!("account.sh"))
    };
    let (step, bashrc) = ("creating your account", include_str!("bashrc.sh"));
    run_step(sandbox, node, step, &exec, bashrc, SCRIPT_SECONDS)
}

/// Writes a warning to every terminal on `base`, and so to those that are logged in on a host.
pub(super) fn warn(base: &Sandbox, minutes_left: u64) {
    // A terminal that nobody reads must not hold up the others. In raw mode, `\n` isn't enough.
    let script = r#"for terminal in /dev/pts/[0-9]*; do
        printf '\a\r\n*** %s left in the exam ***\r\n' "$1" >"$terminal" &
    done"#;
    let left = minutes(Duration::from_secs(minutes_left * 60));
    let exec = Exec::new(["bash", "-c", script, "bash", &left]);
    if let Err(error) = run_step(base, BASE, "a warning", &exec, "", SCRIPT_SECONDS) {
        tracing::debug!(%error, "could not warn the terminals");
    }
}

/// The candidate's login shell on `base`, like [`Sandbox::shell`]. It is killed when the exam ends;
/// then write [`RESTORE_TERMINAL`] to its terminal.
///
/// # Errors
/// The exam in `session` isn't open.
pub fn shell(session: &Session) -> Result<Command, Error> {
    let exec = Exec {
        tty: true,
        ..Exec::new(["bash", "--login"])
    };
    command(session, exec)
}

/// Like [`shell`], for a script on standard input.
///
/// # Errors
/// As for [`shell`].
pub fn script_shell(session: &Session) -> Result<Command, Error> {
    command(session, crate::script::shell::exec())
}

fn command(session: &Session, exec: Exec) -> Result<Command, Error> {
    let Some(base) = Sandbox::attach(&session.sandbox_dir())? else {
        let message = format!("the exam `{}` is not open", session.name);
        return Err(Error::Usage(message));
    };
    if base.node_state(BASE)? == NodeState::Down {
        base.reboot(BASE)?;
    }
    let user = Some(user(sandbox::maps_users()).to_owned());
    Ok(base.command(BASE, &Exec { user, ..exec })?)
}
