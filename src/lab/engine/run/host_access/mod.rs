//! Reaching a lab from the host: a kubeconfig, forwarded ports and copies of files.
//!
//! All of it, and [`crate::run::inspect`], goes through a second socket of the lab. That one lies among
//! the grader's files, where neither a node nor another user can open it, and an exam's hosts
//! have none. A connection carries one request and one `Result`, each a line of JSON.

pub mod copy;
pub mod forward;
mod kubeconfig;
mod peer;
mod server;
mod unpack;

use std::{
    collections::BTreeMap,
    io::{self, BufRead as _, BufReader},
    net::Ipv4Addr,
    os::unix::net::UnixStream,
    thread,
    time::Duration,
};

use grade::inspect::types::{HistoryQuery, KeysQuery};
use sandbox::Sandbox;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
pub(crate) use server::serve;

use crate::{
    Error,
    run::socket::{with_short_path, write_line},
    state::session::Session,
};

/// Why an exam's hosts can't be reached.
pub const NOT_IN_AN_EXAM: &str = "an exam can't be reached from the host: as in the real one, all \
                                  work is done in its own terminal";

const RETRY_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    Cluster,
    Keys(KeysQuery),
    History(HistoryQuery),
    /// The machines' addresses. An answer also says that the lab may be reached.
    Addresses,
    /// Opens this port, or any, for the API server.
    Kubeconfig(Option<u16>),
}

/// Why the lab didn't do what was asked.
#[derive(Debug, Serialize, Deserialize)]
enum Failure {
    Refused(String),
    Failed(String),
}

/// A running lab that allows access from the host.
pub struct Access {
    sandbox: Sandbox,
    addresses: BTreeMap<String, Ipv4Addr>,
}

impl Access {
    /// Asks the lab for access, and waits if it is starting.
    ///
    /// # Errors
    /// The lab has stopped, is part of an exam, or is being graded.
    pub fn request(session: &Session) -> Result<Self, Error> {
        let addresses = send_when_ready(session, &Request::Addresses)?;
        let sandbox = Sandbox::attach(&session.sandbox_dir())?;
        let sandbox = sandbox.ok_or_else(|| not_running(session))?;
        Ok(Self { sandbox, addresses })
    }

    /// The address of a machine.
    ///
    /// # Errors
    /// There is no such machine.
    pub fn address(&self, node: &str) -> Result<Ipv4Addr, Error> {
        self.addresses.get(node).copied().ok_or_else(|| {
            let known = Vec::from_iter(self.addresses.keys().map(String::as_str)).join(", ");
            Error::Usage(format!("there is no node `{node}`; choose from {known}"))
        })
    }
}

/// The text of a kubeconfig for programs on the host. From now until it stops or starts over, the lab
/// forwards `port` of 127.0.0.1, or one of its own choice, to its API server.
///
/// # Errors
/// As for [`Access::request`], or the lab has no cluster, or the port is in use.
pub fn kubeconfig(session: &Session, port: Option<u16>) -> Result<String, Error> {
    send_when_ready(session, &Request::Kubeconfig(port))
}

fn not_running(session: &Session) -> Error {
    Error::Usage(format!("the lab `{}` is not running", session.name))
}

fn connect(session: &Session) -> io::Result<UnixStream> {
    with_short_path(&session.host_socket(), UnixStream::connect)
}

pub(crate) fn send<T: DeserializeOwned>(session: &Session, request: &Request) -> Result<T, Error> {
    match connect(session) {
        Ok(stream) => exchange(session, &stream, request),
        Err(_) => Err(not_running(session)),
    }
}

fn send_when_ready<T: DeserializeOwned>(session: &Session, request: &Request) -> Result<T, Error> {
    /// A minute's worth.
    const ATTEMPTS: u32 = 600;
    for _ in 0..ATTEMPTS {
        match connect(session) {
            Ok(stream) => return exchange(session, &stream, request),
            Err(_) if session.is_running() => thread::sleep(RETRY_INTERVAL),
            Err(_) => return Err(not_running(session)),
        }
    }
    let message = format!("the lab `{}` doesn't answer", session.name);
    Err(Error::Failed(message))
}

fn exchange<T: DeserializeOwned>(
    session: &Session,
    stream: &UnixStream,
    request: &Request,
) -> Result<T, Error> {
    let ask = || -> io::Result<Result<T, Failure>> {
        write_line(stream, request)?;
        let mut line = String::new();
        BufReader::new(stream).read_line(&mut line)?;
        Ok(serde_json::from_str(&line)?)
    };
    match ask().map_err(Error::io("reach the lab at", &session.host_socket()))? {
        Ok(answer) => Ok(answer),
        Err(Failure::Refused(message)) => Err(Error::Usage(message)),
        Err(Failure::Failed(message)) => Err(Error::Failed(message)),
    }
}
