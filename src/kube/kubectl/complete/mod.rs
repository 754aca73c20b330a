//! The hidden `kubectl __complete` command, which supplies candidates to the shell completion
//! scripts.
//!
//! Reference: cobra 1.8 (`completions.go`) and `kubectl/pkg/util/completion` of
//! Kubernetes 1.37.

mod arguments;
mod values;

use crate::command::Command;
use crate::cx::Cx;
use crate::error::{Outcome, fail};
use crate::flags::Flags;
use crate::verbs::KUBECTL;
use cobra::Command as _;
use cobra::completion::{self, Answer, Candidate, Directive, Request};
use go::pflag::FlagSet;
use std::time::Duration;

/// Timeout for fetching completions from the server.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Prints the completions for the last word.
///
/// # Errors
/// There is no word at all.
pub(crate) async fn run(words: &[String], described: bool) -> Outcome {
    let Some((last, before)) = words.split_last() else {
        return fail("requires at least 1 arg(s), only received 0");
    };
    // The user is waiting, so offer nothing if the server is slow.
    let answer = tokio::time::timeout(TIMEOUT, complete(before, last)).await;
    let answer = answer.unwrap_or_else(|_| Answer::new(Vec::new(), Directive::NoFiles));
    answer.write(described, &mut std::io::stdout(), &mut std::io::stderr());
    Ok(())
}

async fn complete(before: &[String], last: &str) -> Answer {
    let found = KUBECTL.find(before);
    let command = found.command();
    if command.is_root()
        && let Some(at) = command.first_argument(before)
    {
        return match before[at].as_str() {
            "help" => topics(&before[at + 1..], last),
            _ => completion::unknown_command(before),
        };
    }
    let mut flags = found.flags;
    match completion::request(command.name(), &mut flags, &found.rest, last) {
        Request::Answered(answer) => answer,
        Request::Value { flag, typed } => {
            values::for_flag(&Cx::new(command.path, Flags::new(flags)), flag, typed).await
        }
        Request::Word => complete_word(command, flags, last).await,
    }
}

/// Completes a subcommand or an argument.
async fn complete_word(command: &Command, flags: FlagSet, last: &str) -> Answer {
    let required = completion::required_flags(&flags, last);
    let mut answer = if completion::expects_subcommand(command, &flags) {
        Answer::new(children(command, last), Directive::NoFiles)
    } else {
        arguments::for_command(
            &Cx::new(command.path, Flags::new(flags)),
            &command.arguments,
            last,
        )
        .await
    };
    answer.candidates.splice(0..0, required);
    answer
}

fn children(parent: &Command, start: &str) -> Vec<Candidate> {
    let mut children = completion::subcommands(parent, start);
    if parent.is_root() && "help".starts_with(start) {
        children.push(("help".into(), "Help about any command"));
    }
    children.sort_unstable();
    children
}

/// Completes `kubectl help WORDS`.
fn topics(words: &[String], start: &str) -> Answer {
    let candidates = match KUBECTL.find(words) {
        found if found.rest.is_empty() => children(found.command(), start),
        _ => Vec::new(),
    };
    Answer::new(candidates, Directive::NoFiles)
}
