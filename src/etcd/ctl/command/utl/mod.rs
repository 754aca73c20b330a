//! `etcdutl`'s commands other than `snapshot` and `defrag`.

pub(crate) mod check;
pub(crate) mod hashkv;
pub(crate) mod migrate;

use std::path::Path;
use std::time::Duration;

use crate::etcdutl::await_lock;
use crate::exit::{Exit, Outcome};
use crate::flags::Invocation;

/// Since 3.6, fails if a database is missing. Since 3.7, also waits `--timeout` for its lock.
pub(crate) fn await_database(invocation: &Invocation, file: &Path) -> Outcome {
    if etcd_version::since_3_6()
        && let Err(error) = std::fs::metadata(file)
    {
        return Err(Exit::error(go::os::path_error("stat", file, &error)));
    }
    if !etcd_version::since_3_7() {
        return Ok(());
    }
    let timeout_nanos = invocation.parsed.duration("timeout");
    let timeout = (timeout_nanos != 0).then(|| Duration::from_nanos(timeout_nanos.max(1) as u64));
    await_lock(file, timeout).map_err(|error| Exit::error(error.to_string()))
}
