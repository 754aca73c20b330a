//! `completion bash|zsh|fish|powershell`: the scripts of `cobra::completion`.

use crate::exit::{Exit, Outcome};
use crate::flags::Invocation;
use crate::print;

/// The command. The shell is a subcommand in 3.5, and an argument later.
pub(crate) fn run(invocation: &mut Invocation) -> Outcome {
    let program = invocation.path[0].name;
    let shell = match invocation.path.get(2) {
        Some(command) => command.name.into(),
        None => String::from_utf8_lossy(&invocation.args()[0]),
    };
    let described = !invocation.flag("no-descriptions");
    match cobra::completion::script(&shell, program, described) {
        Some(script) => print::stdout(script.as_bytes()),
        None => Err(Exit::bad_args(format!("no script for {shell}"))),
    }
}
