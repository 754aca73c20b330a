//! The v2 commands, one per file.

pub(crate) mod auth;
pub(crate) mod backup;
pub(crate) mod cluster_health;
pub(crate) mod exec_watch;
pub(crate) mod get;
pub(crate) mod ls;
pub(crate) mod member;
pub(crate) mod mk;
pub(crate) mod mkdir;
pub(crate) mod rm;
pub(crate) mod rmdir;
pub(crate) mod role;
pub(crate) mod set;
pub(crate) mod update;
pub(crate) mod user;
pub(crate) mod watch;

use std::io::Read as _;

use super::{
    Context, ExitError,
    client::{Client, Failure},
    code,
};

/// What a command does.
pub(crate) type Action = fn(&Context) -> Result<(), ExitError>;

/// Returns the client and the key argument. Client errors are reported before a missing key.
fn client_and_key(context: &Context) -> Result<(Client, &str), ExitError> {
    let client = Client::new(context)?;
    match context.args.first() {
        Some(key) => Ok((client, key)),
        None => Err(bad_args("key required")),
    }
}

fn bad_args(text: &str) -> ExitError {
    ExitError::error(code::BAD_ARGS, &Failure::Other(text.to_owned()))
}

fn server_error(failure: Failure) -> ExitError {
    ExitError::error(code::SERVER_ERROR, &failure)
}

/// A failure without a prefix, as the member and user commands print it.
fn plain(failure: impl std::fmt::Display) -> ExitError {
    ExitError::line(code::ERROR, failure)
}

/// The second word, or all of standard input.
fn value(context: &Context) -> Result<String, ExitError> {
    if let Some(value) = context.args.get(1) {
        return Ok(value.clone());
    }
    let mut bytes = Vec::new();
    match std::io::stdin().read_to_end(&mut bytes) {
        Ok(_) if !bytes.is_empty() => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        _ => Err(bad_args("value required")),
    }
}

/// Ends the program with success at CTRL+C, whatever it waits for.
fn end_at_interrupt() {
    std::thread::spawn(|| {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        // If this fails, the signal still ends the program.
        let Ok(runtime) = runtime else { return };
        if runtime.block_on(tokio::signal::ctrl_c()).is_ok() {
            std::process::exit(0);
        }
    });
}
