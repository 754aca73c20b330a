//! BusyBox's network tools, which hosts often lack. Reference: BusyBox 1.35.

mod httpd;
mod nc;
mod nslookup;
mod telnet;
mod wget;

use std::os::unix::process::CommandExt as _;
use std::process::Command;

use crate::process::Outcome;

/// The first argument is the tool. It may be a path: that of a script with us as its interpreter.
pub(crate) fn run(args: &[String]) -> Outcome {
    let Some((tool, args)) = args
        .split_first()
        .filter(|(tool, _)| !tool.starts_with('-'))
    else {
        println!(
            "kubedrill's built-in BusyBox has httpd, nc, nslookup, ping, telnet and wget. Other commands are the host's."
        );
        return Ok(0);
    };
    match tool.rsplit('/').next().unwrap_or_default() {
        "httpd" => httpd::run(args),
        "nc" => nc::run(args),
        "nslookup" => nslookup::run(args),
        "ping" => crate::ping::run(args, true),
        "telnet" => telnet::run(args),
        "wget" => wget::run(args),
        name => {
            // A script that names us as its interpreter would loop forever.
            if name == tool {
                let _ = Command::new(name).args(args).exec();
            }
            eprintln!("{name}: applet not found");
            Ok(127)
        }
    }
}
