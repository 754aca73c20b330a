//! The commands, one file each.

mod alarm;
mod auth;
mod compaction;
mod completion;
mod defrag;
mod del;
mod downgrade;
mod endpoint;
mod get;
mod lease;
mod member;
mod move_leader;
mod put;
mod role;
mod snapshot;
pub(crate) mod tables;
mod txn;
mod user;
mod utl;
mod version;
mod watch;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::Instant;

pub use crate::client::block_on;
use crate::client::{self, CallOptions, Client, Config, Retry, RpcError, login};
use crate::exit::{Exit, Outcome, code};
use crate::flags::{self, Invocation, help};
use crate::print::{Format, Printer, Show, Style};
use go::strconv;
use wire::request::prefix_end;

/// `etcdctl options`.
fn options(invocation: &mut Invocation) -> Outcome {
    let flags = cobra::flag_usages(&invocation.inherited());
    crate::print::stdout(format!("All commands take these flags:\n\n{flags}").as_bytes())
}

/// The client and printer of an online command.
pub struct Session {
    /// The client.
    pub client: Client,
    /// The format asked for.
    pub printer: Printer,
    deadline: Instant,
}

impl Session {
    /// Reads the environment and the flags, and makes a client. The time limit
    /// of the command begins now.
    pub fn open(invocation: &mut Invocation) -> Result<Self, Exit> {
        Self::open_with_variables(invocation, &[])
    }

    /// The same for a command that has environment variables of its own.
    pub fn open_with_variables(
        invocation: &mut Invocation,
        variables: &[&str],
    ) -> Result<Self, Exit> {
        let (config, printer) = configure(invocation, variables)?;
        let deadline = client::deadline(invocation);
        Ok(Self {
            client: Client::open(config)?,
            printer,
            deadline,
        })
    }

    /// Sends a request to any endpoint, with the command's timeout.
    pub async fn call<Q, R>(
        &self,
        path: &'static str,
        request: Q,
        retry: Retry,
    ) -> Result<R, RpcError>
    where
        Q: prost::Message + Clone + 'static,
        R: prost::Message + Default + 'static,
    {
        self.call_with(
            path,
            request,
            self.client.options(retry, Some(self.deadline)),
        )
        .await
    }

    /// Sends a request to any endpoint, without a timeout.
    pub async fn call_without_timeout<Q, R>(
        &self,
        path: &'static str,
        request: Q,
        retry: Retry,
    ) -> Result<R, RpcError>
    where
        Q: prost::Message + Clone + 'static,
        R: prost::Message + Default + 'static,
    {
        self.call_with(path, request, self.client.options(retry, None))
            .await
    }

    async fn call_with<Q, R>(
        &self,
        path: &'static str,
        request: Q,
        options: CallOptions,
    ) -> Result<R, RpcError>
    where
        Q: prost::Message + Clone + 'static,
        R: prost::Message + Default + 'static,
    {
        client::unary(self.client.any(), path, request, &options).await
    }

    /// Prints a response in the format asked for.
    pub fn show(&self, response: &(impl Show + ?Sized)) -> Outcome {
        self.printer.show(response)
    }
}

/// The client's configuration and the printer, from environment and flags.
pub fn configure(
    invocation: &mut Invocation,
    variables: &[&str],
) -> Result<(Config, Printer), Exit> {
    invocation.apply_environment("ETCDCTL", variables)?;
    if invocation.flag("debug") {
        for flag in invocation.inherited() {
            let value = invocation.parsed.shown(flag.name).unwrap_or_default();
            tell!("{}={value}", flags::variable("ETCDCTL", flag.name));
        }
    }
    let endpoints = client::endpoints(invocation)?;
    client::check_flags(invocation)?;
    let login = login::from_flags(&invocation.parsed)?;
    let printer = printer(invocation)?;
    Ok((client::config(invocation, endpoints, login)?, printer))
}

/// The printer that `--write-out` and `--hex` ask for.
fn printer(invocation: &Invocation) -> Result<Printer, Exit> {
    let format = Format::parse(invocation.text("write-out"))?;
    Ok(Printer {
        format,
        style: Style {
            hex: invocation.flag("hex"),
            value_only: false,
        },
    })
}

/// Termination signals, for commands that must clean up first.
pub struct Interrupt {
    interrupt: Signal,
    terminate: Signal,
}

impl Interrupt {
    /// Installs the signal handlers.
    pub fn listen() -> Result<Self, Exit> {
        Ok(Self {
            interrupt: signals(SignalKind::interrupt())?,
            terminate: signals(SignalKind::terminate())?,
        })
    }

    /// Waits for the next signal.
    pub async fn wait(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }
}

/// Installs a handler for a signal, which then no longer terminates the process.
pub fn signals(kind: SignalKind) -> Result<Signal, Exit> {
    signal(kind).map_err(|error| Exit::error(format!("cannot install signal handlers: {error}")))
}

/// Converts an RPC error into a command failure.
pub fn failed(error: RpcError) -> Exit {
    Exit::error(error.to_string())
}

/// Reads a lease's ID from an argument.
fn lease_id(argument: &[u8]) -> Result<i64, Exit> {
    strconv::parse_i64(argument, 16)
        .map_err(|error| Exit::bad_args(format!("bad lease ID arg ({error}), expecting ID in Hex")))
}

/// Key and end of range of `--prefix`; an empty key means all keys.
pub fn prefix_range(key: &[u8]) -> (Vec<u8>, Vec<u8>) {
    if key.is_empty() {
        (vec![0], vec![0])
    } else {
        (key.to_vec(), prefix_end(key))
    }
}

/// Key and end of range of `--from-key`.
fn from_key_range(key: &[u8]) -> (Vec<u8>, Vec<u8>) {
    (
        if key.is_empty() {
            vec![0]
        } else {
            key.to_vec()
        },
        vec![0],
    )
}

/// The error for two mutually exclusive flags.
pub fn exclusive(a: &str, b: &str) -> Exit {
    Exit::new(
        code::BAD_ARGS,
        format!("`--{a}` and `--{b}` cannot be set at the same time, choose one"),
    )
}

#[cfg(test)]
mod tests {
    use super::{from_key_range, prefix_end, prefix_range};

    #[test]
    fn ranges() {
        assert_eq!(prefix_end(b"ab"), b"ac");
        assert_eq!(prefix_end(b"a\xff\xff"), b"b");
        assert_eq!(prefix_end(b"\xff"), [0]);
        assert_eq!(prefix_range(b""), (vec![0], vec![0]));
        assert_eq!(from_key_range(b"x"), (b"x".to_vec(), vec![0]));
    }
}
