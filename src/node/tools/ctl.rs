//! What `hostnamectl` and `timedatectl` share: options and output as in systemd.

use posix::{Outcome, getopt::Parser};

/// A command's output or error message.
pub(crate) type Output = Result<String, String>;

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
    let (mut options, mut parser) = (Options::default(), Parser::new(words));
    while let Some(option) = parser.next_option() {
        match option.as_str() {
            "-h" | "--help" => parser.operands = vec!["--help".to_owned()],
            "-a" | "--all" | "-l" | "--full" | "--no-pager" | "--no-ask-password" => {}
            "--value" => options.value = true,
            "--static" | "--transient" | "--pretty" => options.only = Some(option),
            "-p" | "--property" => match parser.value() {
                Some(name) => options.properties.push(name.to_owned()),
                None => return Err(format!("option requires an argument -- '{option}'")),
            },
            _ => return Err(format!("unrecognized option '{}'", parser.word())),
        }
    }
    options.verb = parser.operands;
    Ok(options)
}

pub(crate) fn finish(answer: Output, program: &str) -> Outcome {
    let is_usage = |text: &str| text.starts_with("option ") || text.starts_with("unrecognized ");
    match answer {
        Ok(text) => print!("{text}"),
        Err(text) if is_usage(&text) => return Err(format!("{program}: {text}")),
        Err(text) => return Err(text),
    }
    Ok(0)
}

/// Formats rows with right-aligned labels, like systemd.
pub(crate) fn table(rows: &[(&str, String)]) -> String {
    let width = rows.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    let rows = rows.iter();
    rows.map(|(name, value)| format!("{name:>width$}: {value}\n"))
        .collect()
}
