//! `etcdutl migrate`.

use std::path::Path;

use crate::etcdutl::migrate::{Version, migrate};
use crate::exit::{Exit, Outcome};
use crate::flags::Invocation;

/// The command.
pub(crate) fn run(invocation: &mut Invocation) -> Outcome {
    let target = Version::parse(invocation.text("target-version"))
        .map_err(|error| Exit::bad_args(error.to_string()))?;
    let data_dir = Path::new(invocation.text("data-dir"));
    super::await_database(invocation, &crate::etcdutl::database_file(data_dir))?;
    migrate(data_dir, target, invocation.flag("force"))
        .map_err(|error| Exit::error(error.to_string()))
}
