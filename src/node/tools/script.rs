//! Keeps a script's commands from running on the wrong node, or as the wrong user.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

/// The PID of a script's shell, and the name of the empty pipe that is its commands' input.
const VARIABLE: &str = "_SCRIPT_SHELL";

/// Call before opening a shell. If a script hasn't handed it any lines, as within a function, the
/// lines meant for it would run in the script's own shell. So this ends the script and this process.
pub(crate) fn stop_if_shell_has_no_input(program: &str) {
    let value = std::env::var(VARIABLE).unwrap_or_default();
    if let Some((pid, pipe)) = value.split_once(' ')
        && let Ok(pid @ 2..) = pid.parse()
        && std::fs::read_link("/proc/self/fd/0").is_ok_and(|input| input.as_os_str() == pipe)
    {
        eprintln!(
            "{program}: error: the script was stopped, because it is unclear which of its lines \
             this shell should run. If the command is in a variable, an alias, a function, a loop or a \
             condition, pass them as an argument or a here-document (<<EOF)."
        );
        let _ = kill(Pid::from_raw(pid), Signal::SIGTERM);
        std::process::exit(1);
    }
}
