//! The hidden `__complete` command, which supplies candidates to the shell completion scripts.

use cobra::Found;
use cobra::completion::{self, Answer, Directive, Request};

use super::Program;
use crate::exit::{Exit, Outcome};

/// Prints the completions for the last word.
pub(crate) fn print(program: &'static Program, words: &[Vec<u8>], described: bool) -> Outcome {
    let Some((last, before)) = words.split_last() else {
        return Err(Exit::error("requires at least 1 arg(s), only received 0"));
    };
    complete(program, before, last).write(
        described,
        &mut std::io::stdout(),
        &mut std::io::stderr(),
    );
    Ok(())
}

fn complete(program: &'static Program, before: &[Vec<u8>], last: &[u8]) -> Answer {
    let found = cobra::find(&program.root, before);
    if found.unknown_word().is_some() {
        return completion::unknown_command(before);
    }
    let Found {
        path,
        flags: mut parsed,
        rest,
    } = found;
    let command = path[path.len() - 1];
    let last = String::from_utf8_lossy(last);
    match completion::request(command.name, &mut parsed, &rest, &last) {
        Request::Answered(answer) => return answer,
        Request::Value { flag, .. } => return values(command.name, flag),
        Request::Word => {}
    }
    let required = completion::required_flags(&parsed, &last);
    let mut answer = Answer::new(Vec::new(), Directive::Default);
    if completion::expects_subcommand(command, &parsed) {
        answer = Answer::new(completion::subcommands(command, &last), Directive::NoFiles);
    }
    answer.candidates.extend(required);
    if let (Some(valid), true) = (&command.one_argument, parsed.args.is_empty()) {
        let matching = valid.iter().filter(|word| word.starts_with(&*last));
        answer
            .candidates
            .extend(matching.map(|word| ((*word).to_owned(), "")));
    }
    if command.name == "help" && path.len() == 2 {
        let topic = cobra::find(&program.root, &parsed.args);
        let candidates = match topic.unknown_word() {
            Some(_) => Vec::new(),
            None => completion::subcommands(topic.command(), &last),
        };
        return Answer::new(candidates, Directive::NoFiles);
    }
    if path
        .get(1)
        .is_some_and(|command| command.name == "completion")
    {
        answer.directive = Directive::NoFiles;
    }
    answer
}

/// The values of a flag, which are offered since 3.6.
fn values(command: &str, flag: &str) -> Answer {
    let words = match (command, flag) {
        _ if !etcd_version::since_3_6() => "",
        (_, "write-out") => "fields json protobuf simple table",
        ("get", "consistency") => "l s",
        ("get", "order") => "ASCEND DESCEND",
        ("get", "sort-by") => "CREATE KEY MODIFY VALUE VERSION",
        ("perf", "load") => "small medium large xLarge",
        _ => "",
    };
    Answer::words(
        words.split_whitespace().map(str::to_owned),
        Directive::Default,
    )
}
