//! `crictl`, the command-line client of a container runtime. Its output follows cri-tools 1.37.

#![forbid(unsafe_code)]

mod args;
mod commands;
mod config;
mod containers;
mod context;
mod images;
mod json;
mod logs;
mod output;
mod pods;
mod stats;
mod status;
mod streams;
mod table;

use std::process::ExitCode;

use args::Args;
use commands::{COMMANDS, GLOBAL, HELP};
use context::Cx;
use output::{Error, Result, log, print};

/// Runs `crictl`.
pub fn run(words: &[String]) -> ExitCode {
    match dispatch(words.to_vec()) {
        Ok(()) | Err(Error::Help) => ExitCode::SUCCESS,
        Err(Error::Failed(message)) => {
            log("error", &message);
            ExitCode::FAILURE
        }
        Err(Error::Exit(code, message)) => {
            eprintln!("{message}");
            ExitCode::from(code)
        }
    }
}

fn dispatch(words: Vec<String>) -> Result {
    let global = parse(words, GLOBAL, &commands::help())?;
    if global.has("version") {
        return print(&format!(
            "crictl version v{}.0\n",
            component::version().release
        ));
    }
    let (name, words) = match &global.rest[..] {
        [help, name, ..] if help == "help" || help == "h" => (name, vec!["-h".to_owned()]),
        [name, words @ ..] if name != "help" && name != "h" && !global.has("help") => {
            (name, words.to_vec())
        }
        _ => return print(&commands::help()),
    };
    if let Some(advice) = args::help_text(&format!("instead of {name}")) {
        return Err(format!("crictl {name} is not part of kubedrill: {advice}").into());
    }
    let Some(command) = COMMANDS
        .iter()
        .find(|command| command.names.split(", ").any(|known| known == name))
    else {
        return Err(Error::Exit(3, format!("No help topic for '{name}'")));
    };
    let args = parse(
        words,
        &[&command.flags.concat()[..], &[HELP]].concat(),
        &command.help(),
    )?;
    if args.has("help") || args.rest.len() > command.max_arguments() {
        return print(&command.help());
    }
    let outcome = match command.run {
        Some(run) => run(&Cx::connect(&config::endpoint(&global)?, args)?),
        None => config::run(&global, &args),
    };
    match outcome {
        Err(Error::Help) => print(&command.help()),
        outcome => outcome,
    }
}

fn parse(words: Vec<String>, flags: &[args::Flag], help: &str) -> Result<Args> {
    Args::parse(words, flags).or_else(|error| {
        print(&format!("Incorrect Usage: {error}\n\n{help}"))?;
        Err(error.into())
    })
}
