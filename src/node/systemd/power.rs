//! The `reboot`, `poweroff`, `halt` and `shutdown` programs.

use posix::Outcome;

use super::protocol::{Request, Response, send_request};

/// Asks init to power off or reboot, and returns without waiting.
pub fn run(name: &str, words: &[String]) -> Outcome {
    if words.iter().any(|word| word == "--help") {
        println!(
            "{name} [--force]\n\nShuts this node down; `reboot` and `shutdown -r` boot it again."
        );
        return Ok(0);
    }
    let reboot = reboots(name, words).map_err(|word| {
        format!("{name}: '{word}' is not supported: kubedrill nodes only shut down at once")
    })?;
    let response =
        send_request(&Request::Shutdown { reboot }).map_err(|error| error.to_string())?;
    Ok(u8::from(!matches!(response, Response::Ok)))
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
