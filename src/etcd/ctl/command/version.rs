//! `etcdctl version` and `etcdutl version`.

use crate::exit::Outcome;
use crate::flags::Invocation;
use crate::print;

/// The command of both programs.
pub fn run(invocation: &mut Invocation) -> Outcome {
    let (program, line) = (invocation.path[0].name, etcd_version::Line::current());
    let (version, api) = (line.version(), line.name());
    print::stdout(format!("{program} version: {version}\nAPI version: {api}\n").as_bytes())
}
