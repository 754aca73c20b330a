//! What `hostnamectl` and `timedatectl` share: options and output as in systemd.

use std::ffi::OsString;
use std::process::ExitCode;

/// A command's output or error message.
pub(crate) type Output = Result<String, String>;

pub(crate) fn arguments(args: &[OsString]) -> Vec<String> {
    let words = args.iter().skip(1);
    words
        .map(|word| word.to_string_lossy().into_owned())
        .collect()
}

/// The parsed command line.
#[derive(Default)]
pub(crate) struct Options {
    pub(crate) verb: Vec<String>,
    /// `-p`, `--property`: none means all.
    pub(crate) properties: Vec<String>,
    /// `--value`
    pub(crate) value: bool,
    /// `--static`, `--transient`, `--pretty`
    pub(crate) only: Option<String>,
}

pub(crate) fn options(words: &[String]) -> Result<Options, String> {
    let mut options = Options::default();
    let mut rest = words.iter();
    while let Some(word) = rest.next() {
        match word.as_str() {
            "-h" | "--help" => options.verb = vec!["--help".to_owned()],
            "-a" | "--all" | "-l" | "--full" | "--no-pager" | "--no-ask-password" => {}
            "--value" => options.value = true,
            "--static" | "--transient" | "--pretty" => options.only = Some(word.clone()),
            "-p" | "--property" => {
                let name = rest.next();
                let name =
                    name.ok_or_else(|| format!("option requires an argument -- '{word}'"))?;
                options.properties.push(name.clone());
            }
            _ => match word.strip_prefix("--property=").or(word.strip_prefix("-p")) {
                Some(name) => options.properties.push(name.to_owned()),
                None if word.starts_with('-') => {
                    return Err(format!("unrecognized option '{word}'"));
                }
                None => options.verb.push(word.clone()),
            },
        }
    }
    Ok(options)
}

pub(crate) fn finish(answer: Output, program: &str) -> ExitCode {
    match answer {
        Ok(text) => {
            print!("{text}");
            ExitCode::SUCCESS
        }
        Err(text) => {
            match text.starts_with("option ") || text.starts_with("unrecognized ") {
                true => eprintln!("{program}: {text}"),
                false => eprintln!("{text}"),
            }
            ExitCode::FAILURE
        }
    }
}

/// Formats rows with right-aligned labels, like systemd.
pub(crate) fn table(rows: &[(&str, String)]) -> String {
    let width = rows.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    let rows = rows.iter();
    rows.map(|(name, value)| format!("{name:>width$}: {value}\n"))
        .collect()
}
