//! The `visudo` program.

use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::{env, fs, io, process::Command};

use posix::getopt::Parser;
use posix::{Outcome, strerror};

use super::sudoers::{MAIN_FILE, Sudoers};
use crate::options::{missing_value, unknown_option};

const USAGE: &str = "usage: visudo [-chqs] [[-f] sudoers ]";

/// The entry point.
pub fn run(args: &[String]) -> Outcome {
    let (mut parser, mut file) = (Parser::new(args), None);
    let (mut only_checks, mut quiet, mut strict) = (false, false, false);
    while let Some(option) = parser.next_option() {
        match option.as_str() {
            "-c" | "--check" => only_checks = true,
            "-q" | "--quiet" => quiet = true,
            "-s" | "--strict" => strict = true,
            "-f" | "--file" => file = Some(parser.value().ok_or(missing_value("visudo", &option))?),
            "-h" | "--help" => {
                println!("{USAGE}");
                return Ok(0);
            }
            _ => return Err(format!("{}\n{USAGE}", unknown_option("visudo", &option))),
        }
    }
    let named = file.or(parser.operands.first().map(String::as_str));
    let path = Path::new(named.unwrap_or(MAIN_FILE));
    if !only_checks {
        return edit(path);
    }
    let text = match named {
        Some("-") => io::read_to_string(io::stdin()),
        _ => fs::read_to_string(path),
    };
    let text = text.map_err(|error| failure("open", path, &error))?;
    let sudoers = Sudoers::parse(path, &text);
    let mut errors = [&sudoers.warnings[..], &sudoers.refusals].concat();
    if strict {
        errors.extend(sudoers.undefined.clone());
    }
    let mut good = Vec::new();
    if errors.is_empty() {
        (sudoers.undefined.iter().filter(|_| !quiet)).for_each(|line| eprintln!("{line}"));
        for file in &sudoers.files {
            let has_mode = fs::metadata(file).is_ok_and(|found| found.mode() & 0o777 == 0o440);
            let file = file.display();
            match has_mode || named.is_some() {
                true => good.push(format!("{file}: parsed OK")),
                false => errors.push(format!("{file}: bad permissions, should be mode 0440")),
            }
        }
    }
    if !quiet {
        errors.iter().for_each(|line| eprintln!("{line}"));
        good.iter().for_each(|line| println!("{line}"));
    }
    Ok(u8::from(!errors.is_empty()))
}

fn failure(action: &str, path: &Path, error: &io::Error) -> String {
    let (path, reason) = (path.display(), strerror(error));
    format!("visudo: unable to {action} {path}: {reason}")
}

/// Opens a copy in an editor, and installs it if it is valid.
fn edit(path: &Path) -> Outcome {
    let draft = PathBuf::from(format!("{}.tmp", path.display()));
    let before = match fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
        read => read.map_err(|error| failure("open", path, &error))?,
    };
    fs::write(&draft, &before).map_err(|error| failure("write", &draft, &error))?;
    let outcome = run_editor(&draft).and_then(|()| install(&draft, path, &before));
    let _ = fs::remove_file(&draft);
    outcome
}

fn run_editor(draft: &Path) -> Result<(), String> {
    let named = ["SUDO_EDITOR", "VISUAL", "EDITOR"].map(env::var);
    let usual = ["editor", "nano", "vi"].map(str::to_owned);
    for editor in named.into_iter().flatten().chain(usual) {
        let mut words = editor.split_whitespace();
        let mut command = Command::new(words.next().unwrap_or_default());
        if command.args(words).arg(draft).status().is_ok() {
            return Ok(());
        }
    }
    Err("visudo: no editor found".to_owned())
}

fn install(draft: &Path, path: &Path, before: &str) -> Outcome {
    let text = fs::read_to_string(draft).map_err(|error| failure("open", draft, &error))?;
    if text == before {
        eprintln!("visudo: {} unchanged", draft.display());
        return Ok(0);
    }
    let sudoers = Sudoers::parse(path, &text);
    let errors = [sudoers.warnings, sudoers.refusals].concat().join("\n");
    if !errors.is_empty() {
        return Err(format!("{errors}\nvisudo: {} unchanged", path.display()));
    }
    fs::set_permissions(draft, fs::Permissions::from_mode(0o440))
        .and_then(|()| fs::rename(draft, path))
        .map_err(|error| failure("write", path, &error))?;
    Ok(0)
}
