//! The hidden `__complete` command, which supplies candidates to the shell completion scripts.

use go::completion::{self, Answer, Directive, Request};

use super::{Command, Program, find, flag_set, listed};
use crate::exit::{Exit, Outcome};

/// Prints the completions for the last word.
pub fn print(program: &'static Program, words: &[Vec<u8>], described: bool) -> Outcome {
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
    let Ok((path, rest)) = find::find(&program.root, before) else {
        return completion::unknown_command(before);
    };
    let command = path[path.len() - 1];
    let last = String::from_utf8_lossy(last);
    let mut parsed = flag_set(&path);
    match completion::request(command.name, &mut parsed, &rest, &last) {
        Request::Answered(answer) => return answer,
        Request::Value { flag, .. } => return values(command.name, flag),
        Request::Word => {}
    }
    let required = completion::required_flags(&parsed, &last);
    let mut answer = Answer::new(Vec::new(), Directive::Default);
    let own_flag_set = command.flags.iter().any(|flag| parsed.changed(flag.name));
    if parsed.args.is_empty() && !own_flag_set {
        answer = children(command, &last);
    }
    answer.candidates.extend(required);
    if let (Some(valid), true) = (command.one_argument, parsed.args.is_empty()) {
        let matching = valid.iter().filter(|word| word.starts_with(&*last));
        answer
            .candidates
            .extend(matching.map(|word| ((*word).to_owned(), "")));
    }
    if command.name == "help" && path.len() == 2 {
        return topics(&program.root, &parsed.args, &last);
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

fn children(command: &'static Command, start: &str) -> Answer {
    let children = listed(command);
    let directive = match children.is_empty() {
        true => Directive::Default,
        false => Directive::NoFiles,
    };
    let candidates = children
        .iter()
        .filter(|child| child.name.starts_with(start))
        .map(|child| (child.name.to_owned(), child.about));
    Answer::new(candidates.collect(), directive)
}

/// Commands below those that `help` names already.
fn topics(root: &'static Command, words: &[Vec<u8>], start: &str) -> Answer {
    let candidates = match find::topic(root, words) {
        Some(path) => children(path[path.len() - 1], start).candidates,
        None => Vec::new(),
    };
    Answer::new(candidates, Directive::NoFiles)
}
