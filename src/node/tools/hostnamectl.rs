//! The `hostnamectl` program. The real one needs D-Bus, which nodes don't have, so this one reads
//! the files directly.

use std::fs;
use std::path::Path;

use posix::Outcome;

use crate::ctl::{Output, finish, options, table};

const HOSTNAMECTL: &str = "hostnamectl [OPTIONS...] COMMAND ...\n\n\
Query the names of this node.\n\n\
Commands:\n  \
status      Show current hostname settings\n  \
hostname    Get the hostname";

/// The `hostnamectl` program.
pub fn run(arguments: &[String]) -> Outcome {
    finish(hostname(arguments, Path::new("/")), "hostnamectl")
}

fn read(root: &Path, path: &str) -> String {
    let text = fs::read_to_string(root.join(path)).unwrap_or_default();
    text.trim().to_owned()
}

fn hostname(words: &[String], root: &Path) -> Output {
    let options = options(words)?;
    let words: Vec<&str> = options.verb.iter().map(String::as_str).collect();
    let name = posix::hostname();
    match (&words[..], options.only.as_deref()) {
        ([] | ["status" | "hostname"], Some("--static")) => {
            return Ok(read(root, "etc/hostname") + "\n");
        }
        ([] | ["status" | "hostname"], Some("--transient")) => return Ok(format!("{name}\n")),
        // Nodes have no pretty hostname.
        ([] | ["status" | "hostname"], Some(_)) => return Ok("\n".to_owned()),
        _ => {}
    }
    match words[..] {
        [] | ["status"] => {
            let own = read(root, "etc/hostname");
            let release = read(root, "etc/os-release");
            let system = release
                .lines()
                .find_map(|line| line.strip_prefix("PRETTY_NAME="));
            let mut rows = vec![("Static hostname", own.clone())];
            if own != name {
                rows.push(("Transient hostname", name));
            }
            let boot = read(root, "proc/sys/kernel/random/boot_id");
            let kernel = read(root, "proc/sys/kernel/osrelease");
            rows.extend([
                ("Machine ID", read(root, "etc/machine-id")),
                ("Boot ID", boot.replace('-', "")),
                (
                    "Operating System",
                    system.unwrap_or("n/a").trim_matches('"').to_owned(),
                ),
                ("Kernel", format!("Linux {kernel}")),
                ("Architecture", architecture().to_owned()),
            ]);
            Ok(table(&rows))
        }
        ["hostname"] => Ok(format!("{name}\n")),
        ["--help", ..] => Ok(format!("{HOSTNAMECTL}\n")),
        ["hostname" | "set-hostname", ..] => Err(
            "Could not set hostname: nodes can't be renamed, because they find each other by name"
                .to_owned(),
        ),
        [
            verb @ ("icon-name" | "chassis" | "deployment" | "location"),
            ..,
        ] => Err(format!("hostnamectl {verb} is not supported by this node.")),
        [other, ..] => Err(format!("Unknown command verb '{other}'.")),
    }
}

/// As systemd calls it.
fn architecture() -> &'static str {
    match std::env::consts::ARCH {
        "x86_64" => "x86-64",
        "aarch64" => "arm64",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn the_hostname_is_shown_and_cannot_be_changed() {
        let dir = tempfile::tempdir().expect("a directory");
        let root = dir.path();
        fs::create_dir_all(root.join("etc")).expect("made");
        fs::write(root.join("etc/hostname"), "node-that-is-not-me\n").expect("written");
        let release = "NAME=x\nPRETTY_NAME=\"Some Linux 1\"\n";
        fs::write(root.join("etc/os-release"), release).expect("written");
        let text = hostname(&[], root).expect("a table");
        for expected in [
            "   Static hostname: node-that-is-not-me\n",
            "Transient hostname: ",
            "  Operating System: Some Linux 1\n",
        ] {
            assert!(text.contains(expected), "{text}");
        }
        assert!(hostname(&line("set-hostname other"), root).is_err());
        assert!(hostname(&line("frobnicate"), root).is_err());
    }
}
