//! The part of the mirror that runs on the host, and so can reach the internet.
//!
//! Nodes can use its socket too, so all rules are enforced here. A connection carries a question and
//! an answer, each a line of JSON, and then the contents of the file.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::{sync::Arc, thread, time::Duration};

use download::PublicAddresses;
use download::cache::{Cache, Entry, Failure, Request};
use parking_lot::Mutex;
use serde_json::json;

use crate::{real::MAX_BODY_BYTES, site::NOT_FOUND};

const MAX_CONNECTIONS: usize = 64;
const CLIENT_TIMEOUT: Duration = Duration::from_secs(60);

/// The real downloads of one lab.
pub struct Downloads {
    /// Shared with the user's other labs.
    pub cache: Cache,
    /// Whether it gets more than its pins.
    pub is_online: bool,
    /// Answers that never change.
    pub pins: Vec<Entry>,
    /// A file that gets a line for each new answer, and the checksums of those so far.
    pub log: Mutex<(File, BTreeMap<Request, String>)>,
}

impl Downloads {
    /// Answers a connection on a thread of its own.
    pub fn accept(self: &Arc<Self>, stream: &UnixStream) -> io::Result<()> {
        if Arc::strong_count(self) > MAX_CONNECTIONS {
            return Err(io::Error::other("too many downloads at once"));
        }
        let (this, stream) = (self.clone(), stream.try_clone()?);
        thread::Builder::new().spawn(move || this.answer(&stream))?;
        Ok(())
    }

    fn answer(&self, mut stream: &UnixStream) -> io::Result<()> {
        stream.set_read_timeout(Some(CLIENT_TIMEOUT))?;
        stream.set_write_timeout(Some(CLIENT_TIMEOUT))?;
        let mut line = String::new();
        BufReader::new(stream.take(2 * MAX_BODY_BYTES as u64)).read_line(&mut line)?;
        if let Ok(name) = serde_json::from_str::<String>(&line) {
            return writeln!(stream, "{}", self.knows(&name));
        }
        let found = self.get(&serde_json::from_str(&line)?);
        writeln!(stream, "{}", json!(found.as_ref().map(|(entry, _)| entry)))?;
        if let Ok((_, mut file)) = found {
            io::copy(&mut file, &mut stream)?;
        }
        Ok(())
    }

    /// Whether `name` should resolve. A mistyped Service must fail as it does anywhere.
    fn knows(&self, name: &str) -> bool {
        let is_from = |entry: &Entry| entry.request.url.split('/').nth(2) == Some(name);
        let is_cached = || self.cache.entries().any(|entry| is_from(&entry));
        let may_ask = self.is_online && name.contains('.') && !name.ends_with(".local");
        self.pins.iter().any(is_from)
            || may_ask && (is_cached() || PublicAddresses::of(name, 443).is_ok())
    }

    fn get(&self, request: &Request) -> Result<(Entry, File), Failure> {
        let (entry, file) = match self.pins.iter().find(|pin| pin.request == *request) {
            Some(pin) => self.cache.open(pin.clone())?,
            None if self.is_online => self.cache.get(request)?,
            None => return Err(Failure(404, NOT_FOUND.into())),
        };
        let (log, logged) = &mut *self.log.lock();
        let earlier = logged.insert(request.clone(), entry.sha256.clone());
        if earlier.as_ref() != Some(&entry.sha256) {
            log.write_all(format!("{}\n", json!(entry)).as_bytes())?;
        }
        Ok((entry, file))
    }
}
