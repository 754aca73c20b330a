//! The `reboot`, `poweroff`, `halt` and `shutdown` programs.

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use super::protocol::{Request, Response, send_request};

/// Asks init to power off or reboot, and returns without waiting.
pub(crate) fn run(args: &[OsString]) -> ExitCode {
    let words: Vec<String> = args
        .iter()
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    let name = words
        .first()
        .map(|word| Path::new(word).file_name().unwrap_or_default());
    let name = name.unwrap_or_default().to_string_lossy().into_owned();
    if words[1..].iter().any(|word| word == "--help") {
        println!(
            "{name} [--force]\n\nShuts this node down; `reboot` and `shutdown -r` boot it again."
        );
        return ExitCode::SUCCESS;
    }
    match reboots(&name, &words[1..]) {
        Ok(reboot) => request(reboot),
        Err(word) => {
            eprintln!("{name}: '{word}' is not supported: kubedrill nodes only shut down at once");
            ExitCode::FAILURE
        }
    }
}

/// Whether the command reboots rather than powers off. The error is an argument that asks for
/// something else, such as `-c` (cancel) or a later time.
fn reboots<'a>(name: &str, args: &'a [String]) -> Result<bool, &'a str> {
    let mut reboot = name == "reboot";
    // What follows the time is a message for the users.
    let mut has_time = false;
    for word in args {
        match word.as_str() {
            "-r" | "--reboot" => reboot = true,
            "-p" | "-P" | "--poweroff" | "-H" | "--halt" => reboot = false,
            "-h" | "-f" | "-ff" | "--force" | "-n" | "--no-sync" | "--no-wall" => {}
            "now" | "+0" | "0" => has_time = true,
            _ if has_time && !word.starts_with('-') => {}
            _ => return Err(word),
        }
    }
    Ok(reboot)
}

pub(super) fn request(reboot: bool) -> ExitCode {
    match send_request(&Request::Shutdown { reboot }) {
        Ok(Response::Ok) => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_immediate_shutdown_is_supported() {
        for (line, expected) in [
            ("reboot", Ok(true)),
            ("poweroff -f", Ok(false)),
            ("shutdown -h now", Ok(false)),
            ("shutdown -r now maintenance", Ok(true)),
            ("shutdown -c", Err("-c")),
            ("shutdown now -k", Err("-k")),
            ("shutdown -r +5", Err("+5")),
        ] {
            let words: Vec<String> = line.split(' ').map(String::from).collect();
            assert_eq!(reboots(&words[0], &words[1..]), expected, "{line}");
        }
    }
}
