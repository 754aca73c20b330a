//! `etcdctl version` and `etcdutl version`.

use crate::exit::Outcome;
use crate::flags::Invocation;
use crate::print;

/// The command of both programs.
pub(crate) fn run(invocation: &mut Invocation) -> Outcome {
    let (program, minor) = (invocation.path[0].name, etcd_version::Minor::current());
    let (version, api) = (minor.version(), minor.name());
    print::stdout(format!("{program} version: {version}\nAPI version: {api}\n").as_bytes())
}
