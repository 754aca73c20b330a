//! `backup`, which is `etcdutl backup` with `--with-v3` off unless it is given.

use std::path::PathBuf;

use super::ExitError;
use crate::ctl::backup::{Backup, backup};
use crate::v2_ctl::{Context, code};

/// Copies a data directory that no member uses.
pub(crate) fn run(context: &Context) -> Result<(), ExitError> {
    let optional = |name: &str| {
        let text = context.text(name);
        (!text.is_empty()).then(|| PathBuf::from(text))
    };
    // Upstream etcdctl would default both to the current directory.
    let needed = |name: &str| {
        optional(name).ok_or_else(|| {
            ExitError::line(
                code::ERROR,
                format!("Error: required flag \"{name}\" not set"),
            )
        })
    };
    backup(&Backup {
        data_dir: needed("data-dir")?,
        wal_dir: optional("wal-dir"),
        backup_dir: needed("backup-dir")?,
        backup_wal_dir: optional("backup-wal-dir"),
        with_v3: context.is_set("with-v3"),
    })
    .map_err(|error| ExitError::line(code::ERROR, format!("Error: {error}")))
}
