//! `completion`: prints a shell's completion script.

use std::path::PathBuf;

use clap::{Arg, Command, CommandFactory as _, builder::PossibleValuesParser};
use clap_complete::Shell;
use engine::catalog::SearchPath;
use lab_format::Name;

use crate::{
    args::Args,
    error::{Error, status},
};

pub fn run(shell: Shell) -> Result<u8, Error> {
    let search_path = SearchPath::from_env();
    let (labs, exams) = (names(&search_path.labs()), names(&search_path.packs()));
    let mut command = with_names(Args::command(), &labs, &exams);
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, "kubedrill", &mut script);
    print!("{}", String::from_utf8_lossy(&script));
    Ok(status::DONE)
}

/// Only valid names, because they become part of the script.
fn names(paths: &[PathBuf]) -> Vec<String> {
    let stems = paths.iter().filter_map(|path| path.file_stem()?.to_str());
    let valid = stems.filter(|stem| stem.parse::<Name>().is_ok());
    valid.map(String::from).collect()
}

/// Offers the names wherever a command takes a lab or an exam.
fn with_names(command: Command, labs: &[String], exams: &[String]) -> Command {
    let offer = |arg: Arg| {
        let names = match arg.get_id().as_str() {
            "lab" | "labs" => labs,
            "pack" if arg.is_positional() => exams,
            _ => return arg,
        };
        arg.value_parser(PossibleValuesParser::new(names.to_vec()))
    };
    (command.mut_args(offer)).mut_subcommands(|one| with_names(one, labs, exams))
}
