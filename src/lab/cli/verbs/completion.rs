//! `completion`: prints a shell's completion script.

use std::path::PathBuf;

use clap::{
    Arg, Command, CommandFactory as _,
    builder::{PossibleValue, PossibleValuesParser},
};
use clap_complete::Shell;
use engine::course::catalog::SearchPath;
use lab_format::Name;

use crate::{
    args::Args,
    error::{Error, status},
};

pub(crate) fn run(shell: Shell) -> Result<u8, Error> {
    let search_path = SearchPath::from_env();
    let (labs, exams) = (names(&search_path.labs()), names(&search_path.packs()));
    let mut command = with_names(Args::command(), &labs, &exams);
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, "kubedrill", &mut script);
    let script = String::from_utf8_lossy(&script).into_owned();
    let script = match shell {
        Shell::Fish => script + &fish_arguments(&command),
        Shell::Zsh => with_zsh_paths(&with_zsh_paths(&script, &labs), &exams),
        _ => script,
    };
    print!("{script}");
    Ok(status::DONE)
}

/// clap's script for fish offers values only after options.
fn fish_arguments(command: &Command) -> String {
    let line = |verb: &Command| {
        let values = verb.get_positionals().next()?.get_possible_values();
        let names = Vec::from_iter(values.iter().map(PossibleValue::get_name)).join(" ");
        let condition = format!("__fish_kubedrill_using_subcommand {}", verb.get_name());
        (!names.is_empty())
            .then(|| format!("complete -c kubedrill -n '{condition}' -a '{names}'\n"))
    };
    command.get_subcommands().filter_map(line).collect()
}

/// Has zsh offer paths where none of `names` fits, as bash and fish do.
fn with_zsh_paths(script: &str, names: &[String]) -> String {
    let names = names.join(" ");
    script.replace(
        &format!(":({names})"),
        &format!(":{{compadd {names} || _files}}"),
    )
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
