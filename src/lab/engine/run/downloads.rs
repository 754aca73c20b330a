//! Real downloads: those that a lab has pinned, and all others if the user allows them.

use std::{collections::BTreeMap, fs, io, sync::Arc, thread};

use download::cache::{Cache, Entry};
use lab_format::{Lab, state_file};
use mirror_server::host::Downloads;
use sandbox::{Peers, Sites};

use super::{control, socket};
use crate::{Error, host::tools, state::session::Session};

/// The user's cache. Like the tools, it is shared by all home directories.
pub fn cache() -> Result<Cache, Error> {
    let tools = tools::cache_dir().ok_or(tools::ToolError::NoCache)?;
    Ok(Cache::new(tools.with_file_name("downloads")))
}

/// The entries of the lab's `downloads.lock`. Of several for one request, the last counts.
pub fn pins(lab: &Lab) -> Result<Vec<Entry>, Error> {
    let entries = serde_json::Deserializer::from_str(&lab.pins).into_iter();
    let invalid = |error| Error::Usage(format!("{}/downloads.lock: {error}", lab.dir.display()));
    let mut pins = BTreeMap::new();
    for pin in entries {
        let pin: Entry = pin.map_err(invalid)?;
        pins.insert(pin.request.clone(), pin);
    }
    Ok(pins.into_values().collect())
}

/// Checks that the cache has all that the lab has pinned, so that no grade depends on it.
pub(crate) fn require(lab: &Lab) -> Result<(), Error> {
    for pin in pins(lab)? {
        let missing = |_| Error::NoDownloads(lab.dir.clone());
        cache()?.open(pin).map_err(missing)?;
    }
    Ok(())
}

/// Serves the lab's real downloads, if it gets any, until the result is dropped.
pub(super) fn serve(lab: &Lab, session: &Session) -> Result<Option<io::PipeWriter>, Error> {
    let [path, marker] = [Sites::SOCKET, Sites::PREFER_REAL].map(|it| session.lab_dir().join(it));
    // An earlier run may have been online.
    let _ = [&path, &marker].map(fs::remove_file);
    if !session.is_online && lab.pins.is_empty() {
        return Ok(None);
    }
    let failed = Error::io("serve downloads on", &path);
    // The checks of other labs rely on the stand-ins.
    if lab.is_playground() {
        fs::write(marker, "").map_err(failed)?;
    }
    let mut log = state_file::open_options();
    let log = log.create(true).append(true).open(session.downloads_path());
    let host = Arc::new(Downloads {
        cache: cache()?,
        is_online: session.is_online,
        pins: pins(lab)?,
        log: (log.map_err(failed)?, Default::default()).into(),
    });
    let listener = control::listen(&path).map_err(failed)?;
    let (done, running) = io::pipe().map_err(failed)?;
    let serve = move || socket::serve(&listener, Peers::OwnerAndNodes, &done, |it| host.accept(it));
    thread::Builder::new().spawn(serve).map_err(failed)?;
    Ok(Some(running))
}
