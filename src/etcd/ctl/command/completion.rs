//! `completion bash|zsh|fish|powershell`: the scripts of `go::completion`.

use crate::exit::{Exit, Outcome};
use crate::flags::Invocation;
use crate::print;

/// Installation instructions for a shell's script.
pub const fn about(shell: &str) -> &'static str {
    match shell.as_bytes() {
        b"bash" => {
            "To enable completion in this shell:\n\n$ source <(PROGRAM completion bash)\n\nTo enable it permanently:\n\n$ PROGRAM completion bash > /etc/bash_completion.d/PROGRAM"
        }
        b"fish" => {
            "To enable completion in this shell:\n\n$ PROGRAM completion fish | source\n\nTo enable it permanently:\n\n$ PROGRAM completion fish > ~/.config/fish/completions/PROGRAM.fish"
        }
        b"powershell" => {
            "To enable completion in this shell:\n\nPS> PROGRAM completion powershell | Out-String | Invoke-Expression\n\nTo enable it permanently, add the output to your profile."
        }
        _ => {
            "To enable completion in this shell:\n\n$ source <(PROGRAM completion zsh)\n\nTo enable it permanently:\n\n$ PROGRAM completion zsh > \"${fpath[1]}/_PROGRAM\"\n\nThis requires zsh's completion system: `autoload -U compinit; compinit`."
        }
    }
}

/// The command. The shell is a subcommand in 3.5, and an argument later.
pub fn run(invocation: &mut Invocation) -> Outcome {
    let program = invocation.path[0].name;
    let shell = match invocation.path.get(2) {
        Some(command) => command.name.into(),
        None => String::from_utf8_lossy(&invocation.args()[0]),
    };
    let described = !invocation.flag("no-descriptions");
    match go::completion::script(&shell, program, described) {
        Some(script) => print::stdout(script.as_bytes()),
        None => Err(Exit::bad_args(format!("no script for {shell}"))),
    }
}
