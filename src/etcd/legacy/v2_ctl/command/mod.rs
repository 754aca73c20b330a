//! The v2 commands, one per file.

mod auth;
mod backup;
mod cluster_health;
mod exec_watch;
mod get;
mod ls;
mod member;
mod mk;
mod mkdir;
mod rm;
mod rmdir;
mod role;
mod set;
mod update;
mod user;
mod watch;

use std::io::Read as _;

use super::{
    Context, ExitError,
    client::{Client, Failure},
    code,
};

/// What a command does.
pub(crate) type Action = fn(&Context) -> Result<(), ExitError>;

/// The action of a command in `commands.txt`, by its whole name; `None` for a group.
pub(crate) fn action(path: &str) -> Option<Action> {
    Some(match path {
        "etcdctl auth disable" => auth::disable,
        "etcdctl auth enable" => auth::enable,
        "etcdctl backup" => backup::run,
        "etcdctl cluster-health" => cluster_health::run,
        "etcdctl exec-watch" => exec_watch::run,
        "etcdctl get" => get::run,
        "etcdctl ls" => ls::run,
        "etcdctl member add" => member::add,
        "etcdctl member list" => member::list,
        "etcdctl member remove" => member::remove,
        "etcdctl member update" => member::update,
        "etcdctl mk" => mk::run,
        "etcdctl mkdir" => mkdir::make,
        "etcdctl rm" => rm::run,
        "etcdctl rmdir" => rmdir::run,
        "etcdctl role add" => role::add,
        "etcdctl role get" => role::get,
        "etcdctl role grant" => role::grant,
        "etcdctl role list" => role::list,
        "etcdctl role remove" => role::remove,
        "etcdctl role revoke" => role::revoke,
        "etcdctl set" => set::run,
        "etcdctl setdir" => mkdir::set,
        "etcdctl update" => update::run,
        "etcdctl updatedir" => mkdir::update,
        "etcdctl user add" => user::add,
        "etcdctl user get" => user::get,
        "etcdctl user grant" => user::grant,
        "etcdctl user list" => user::list,
        "etcdctl user passwd" => user::passwd,
        "etcdctl user remove" => user::remove,
        "etcdctl user revoke" => user::revoke,
        "etcdctl watch" => watch::run,
        _ => return None,
    })
}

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
