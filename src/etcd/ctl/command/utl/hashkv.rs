//! `etcdutl hashkv`.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use crate::etcdutl::hashkv::hash;
use crate::exit::{Exit, Outcome};
use crate::flags::Invocation;
use crate::print::{self, Format};

/// The command.
pub(crate) fn run(invocation: &mut Invocation) -> Outcome {
    let file = Path::new(OsStr::from_bytes(&invocation.args()[0]));
    let format = Format::parse(invocation.text("write-out"))?;
    super::await_database(invocation, file)?;
    let hash = hash(file, invocation.int("rev")).map_err(|error| Exit::error(error.to_string()))?;
    print::stdout(hash.show(format)?.as_bytes())
}
