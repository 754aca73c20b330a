//! `gpg --dearmor`, for nodes whose host has no GnuPG.

use std::io::{self, Write as _};
use std::{fs, path::Path};

use posix::{getopt::Parser, strerror};

/// Runs the program, and returns its exit status.
pub(crate) fn run(args: &[String]) -> u8 {
    dearmor(args).map_or_else(
        |message| {
            eprintln!("gpg: {message}");
            2
        },
        |()| 0,
    )
}

fn dearmor(args: &[String]) -> Result<(), String> {
    let only = "the host has no GnuPG, and kubedrill's gpg has only --dearmor [--yes] [-o FILE]";
    let (mut parser, mut output) = (Parser::new(args), None);
    let (mut is_asked, mut may_replace) = (false, false);
    while let Some(option) = parser.next_option() {
        match option.as_str() {
            "--dearmor" | "--dearmour" => is_asked = true,
            "-o" | "--output" => output = parser.value().map(str::to_owned),
            "--yes" => may_replace = true,
            "--batch" | "--no-tty" | "-q" | "--quiet" => {}
            _ => return Err(format!("{option}: {only}")),
        }
    }
    let text = match &parser.operands[..] {
        [] if is_asked => io::read_to_string(io::stdin()),
        [file] if is_asked => {
            output.get_or_insert(format!("{file}.gpg"));
            fs::read_to_string(file)
        }
        _ => return Err(only.into()),
    };
    let failed = |error: io::Error| format!("dearmoring failed: {}", strerror(&error));
    let bytes = mirror::debian::openpgp::dearmor(&text.map_err(failed)?);
    let bytes = bytes.ok_or("no valid OpenPGP data found.")?;
    match output.filter(|path| path != "-") {
        Some(path) if Path::new(&path).exists() && !may_replace => {
            Err("dearmoring failed: File exists; use --yes to overwrite it".into())
        }
        Some(path) => fs::write(path, bytes).map_err(failed),
        None => io::stdout().write_all(&bytes).map_err(failed),
    }
}
