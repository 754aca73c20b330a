//! Finds the command that a command line names, parses its flags and runs it.

#[cfg(test)]
mod tests;

use crate::command::{Action, Command, help};
use crate::cx::{Cx, write_out};
use crate::error::{Error, Outcome, fail};
use crate::flags::{Flags, usage_error};
use crate::verbs::{KUBECTL, as_diff_failure, kuberc, plugin};
use cobra::Command as _;
use go::pflag::FlagSet;

/// Runs a command line, given without the program's name.
///
/// # Errors
/// The command line is invalid, or the command fails.
pub(crate) async fn run(mut words: Vec<String>) -> Outcome {
    if let Some(at) = KUBECTL.first_argument(&words)
        && words[at] == "help"
    {
        words.remove(at);
        if let Some(at) = KUBECTL.first_argument(&words)
            && KUBECTL.find(&words).command().is_root()
        {
            eprintln!(
                "Unknown help topic [`{}`]\n\n{}",
                words[at],
                help::for_command(&KUBECTL)
            );
            return Ok(());
        }
        words.push("--help".to_owned());
    }
    let preferences = kuberc::expand(&mut words)?;
    match KUBECTL.find(&words).command().path {
        "" => plugin::exec(&words, 1)?,
        "create" => plugin::exec(&words, 2)?,
        _ => {}
    }
    let (command, mut flags) = parse(&words)?;
    kuberc::apply_defaults(&preferences, &mut flags)?;
    for notice in flags.deprecation_notices() {
        eprintln!("{notice}");
    }
    if flags.boolean("help") {
        return write_out(&help::for_command(command));
    }
    cobra::check_required(&flags).map_err(Error::Message)?;
    let cx = Cx::new(command.path, Flags::new(flags));
    match command.action {
        Action::Run(run) => run(&cx).await,
        Action::Local(run) => run(&cx),
        Action::Group | Action::Unsupported(_) => without_subcommand(command, cx.args()),
    }?;
    if cx.bool("warnings-as-errors") {
        crate::client::deny_warnings()?;
    }
    Ok(())
}

fn parse(words: &[String]) -> Outcome<(&'static Command, FlagSet)> {
    let found = KUBECTL.find(words);
    let command = found.command();
    let path = command.path;
    if let Action::Unsupported(reason) = command.action {
        return fail(format!(
            "'kubectl {path}' is not supported by this kubectl: {reason}"
        ));
    }
    if let Some(word) = found.unknown_word() {
        return Err(unknown_command(&words[0], word));
    }
    let mut flags = found.flags;
    match flags.parse(&found.rest) {
        Ok(()) => Ok((command, flags)),
        Err(error) if path == "diff" => usage_error(path, error).map_err(as_diff_failure),
        Err(error) if command.is_root() => {
            fail(format!("{error}\nSee 'kubectl --help' for usage."))
        }
        Err(error) => fail(format!("{error}\nSee 'kubectl {path} --help' for usage.")),
    }
}

fn unknown_command(first_word: &str, word: &[u8]) -> Error {
    // Upstream kubectl first tries an unknown command as a plugin.
    if first_word.starts_with('-') {
        return Error::Verbatim(format!(
            "Error: flags cannot be placed before plugin name: {first_word}"
        ));
    }
    let synonym = match word {
        b"list" | b"ls" => Some("get"),
        b"rm" | b"remove" => Some("delete"),
        b"inspect" => Some("describe"),
        b"stats" => Some("top"),
        _ => None,
    };
    let names = KUBECTL.children.iter().map(|child| child.name());
    let similar = names.filter(|name| synonym == Some(name) || cobra::is_similar(word, name));
    Error::Message(cobra::unknown_command(word, "kubectl", similar))
}

/// Runs a group. Upstream's groups differ in where they print their help and how they exit.
fn without_subcommand(group: &Command, args: &[String]) -> Outcome {
    match (group.path, args) {
        ("" | "certificate", _) => write_out(&help::for_command(group)),
        ("rollout", []) => write_out(&help::for_command(group)).and(Err(Error::Exit(1))),
        (_, []) => Err(Error::Verbatim(help::for_command(group))),
        (path, _) => usage_error(
            path,
            format!("unknown command {}", go::quote(&args.join(" "))),
        ),
    }
}
