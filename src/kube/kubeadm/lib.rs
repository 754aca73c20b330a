//! The `kubeadm` program: the commands for an existing cluster. It can't create one.
#![forbid(unsafe_code)]

mod addon;
mod cluster;
mod command_line;
mod expiration;
mod help;
mod images;
mod renew;

use std::process::ExitCode;

use serde_json::{Value, json};

pub use addon::{AddonSettings, RenderAddon};
use command_line::CommandLine;

/// All commands of the real kubeadm.
const COMMANDS: [&str; 10] = [
    "certs",
    "completion",
    "config",
    "init",
    "join",
    "kubeconfig",
    "reset",
    "token",
    "upgrade",
    "version",
];

/// The `kubeadm` program.
pub fn run(words: &[String], render: RenderAddon) -> ExitCode {
    match execute(words, render) {
        Ok(text) => {
            print!("{text}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("error: {error}");
            eprintln!("To see the stack trace of this error execute with --v=5 or higher");
            ExitCode::FAILURE
        }
    }
}

fn execute(words: &[String], render: RenderAddon) -> Result<String, String> {
    let line = CommandLine::parse(words);
    let plain: Vec<&str> = line.plain.iter().map(String::as_str).collect();
    let known = || line.error.clone().map_or(Ok(()), Err);
    match plain[..] {
        [] => known().map(|()| help::for_command(&[])),
        _ if line.wants_help => Ok(help::for_command(&plain)),
        ["version", ref rest @ ..] => {
            known().and_then(|()| reject_arguments(rest, "version"))?;
            version(&line.output)
        }
        ["certs" | "certificates", "check-expiration", ref rest @ ..] => {
            known().and_then(|()| reject_arguments(rest, "certs check-expiration"))?;
            expiration::check(&line)
        }
        ["certs" | "certificates", "renew", ref names @ ..] => {
            known()?;
            let now = jiff::Timestamp::now().as_second();
            renew::run(names, renew::dir(), now, || {
                cluster::preamble("renew", &line)
            })
        }
        ["certs" | "certificates"] | ["config"] | ["config", "images"] => {
            Ok(help::for_command(&plain))
        }
        ["certs" | "certificates", other, ..] => Err(unsupported(&format!("certs {other}"))),
        ["config", "images", "list", ref rest @ ..] => {
            known().and_then(|()| reject_arguments(rest, "config images list"))?;
            images::list(line.kubernetes_version.as_deref(), &line.output)
        }
        ["config", "images", other, ..] => Err(unsupported(&format!("config images {other}"))),
        ["init", "phase", "addon"] => Ok(help::for_command(&plain)),
        ["init", "phase", "addon", name, ref rest @ ..] => {
            known().and_then(|()| reject_arguments(rest, &format!("init phase addon {name}")))?;
            addon::install(name, &line, render)
        }
        [command, ..] if COMMANDS.contains(&command) => {
            let shown: Vec<&str> = plain.iter().copied().take(2).collect();
            Err(unsupported(&shown.join(" ")))
        }
        [other, ..] => Err(go::cobra::unknown_command(
            other.as_bytes(),
            "kubeadm",
            &COMMANDS,
        )),
    }
}

/// Rejects positional arguments.
fn reject_arguments(words: &[&str], command: &str) -> Result<(), String> {
    match words {
        [] => Ok(()),
        [word, ..] => Err(format!(
            "unknown command {word:?} for \"kubeadm {command}\""
        )),
    }
}

fn unsupported(what: &str) -> String {
    format!(
        "kubeadm {what} is not part of kubedrill: the lab has already set up its cluster. \
         Supported: version, certs check-expiration, certs renew, config images list, \
         init phase addon"
    )
}

fn format_structured(output: &str, value: &Value) -> Result<String, String> {
    match output {
        "json" => Ok(go::json::pretty(value) + "\n"),
        "yaml" => Ok(go::yaml::to_string(value)),
        _ => Err(format!("invalid output format: {output}")),
    }
}

fn version(output: &str) -> Result<String, String> {
    let version = component::version();
    let info = version.info();
    match output {
        "short" => Ok(format!("{version}\n")),
        "" => Ok(format!("kubeadm version: &{}\n", info.go_syntax())),
        "json" => Ok(format!(
            "{{\n  \"clientVersion\": {}\n}}\n",
            info.json("  ")
        )),
        other => format_structured(other, &json!({ "clientVersion": info.to_value() })),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VERSION: &str = "v1.37.2";

    fn run(words: &str) -> Result<String, String> {
        let words: Vec<String> = words.split_whitespace().map(str::to_owned).collect();
        execute(&words, |_, _| Vec::new())
    }

    #[test]
    fn the_version_is_printed_in_every_format() {
        assert_eq!(run("version -o short").unwrap(), format!("{VERSION}\n"));
        assert_eq!(
            run("version --output=short").unwrap(),
            format!("{VERSION}\n")
        );
        let text = run("version").unwrap();
        assert!(text.starts_with("kubeadm version: &version.Info{Major:\"1\", Minor:\"37\", "));
        let json: Value = serde_json::from_str(&run("version -ojson").unwrap()).unwrap();
        assert_eq!(json["clientVersion"]["gitVersion"], VERSION);
    }

    #[test]
    fn unsupported_commands_are_refused_by_name() {
        for line in ["config print init-defaults", "config images pull"] {
            let error = run(line).unwrap_err();
            assert!(error.contains("is not part of kubedrill"), "{error}");
        }
        let error = run("token create --print-join-command").unwrap_err();
        assert!(
            error.contains("kubeadm token create is not part of"),
            "{error}"
        );
        assert!(
            run("nonsense")
                .unwrap_err()
                .contains("unknown command \"nonsense\"")
        );
    }

    #[test]
    fn help_and_images_follow_the_arguments() {
        assert!(
            run("certs renew --help")
                .unwrap()
                .contains("certs renew [command]")
        );
        assert!(run("certs -h").unwrap().contains("check-expiration"));
        assert!(run("").unwrap().contains("kubeadm [command]"));
        let images = run("config images list --kubernetes-version=v1.37.1 -o json").unwrap();
        assert!(images.contains("kube-scheduler:v1.37.1\""), "{images}");
        let images = run("config images list --kubernetes-version v1.37.2").unwrap();
        assert!(images.contains("kube-scheduler:v1.37.2\n"), "{images}");
    }
}
