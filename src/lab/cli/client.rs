//! Sends requests to the kubedrill process that runs a lab, from a node or from another terminal.

use std::{
    ffi::OsString,
    io::{self, BufRead, BufReader, Write},
    path::{Path, PathBuf},
    process::ExitCode,
    time::{Duration, Instant},
};

/// How long to keep retrying while a lab is starting.
const PATIENCE: Duration = Duration::from_secs(30);

use lab_format::{provision::LAB_DIR, session::Session};
use serde::Deserialize;

use crate::{
    args, clock,
    error::{Error, status},
    looking::Looking,
    page::Page,
    question,
    serve::{self, Answer, Progress, Request},
};

/// One line of a lab's response.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Line {
    Answer(Answer),
    Progress(Progress),
}

/// Sends `request` to the lab at `socket` and prints the answer. If the lab wants confirmation,
/// asks the user and, on yes, sends the request again.
///
/// # Errors
/// Nothing is listening on the socket, or the answer is malformed.
pub fn ask(socket: &Path, request: &Request) -> io::Result<Asked> {
    let answer = exchange(socket, request)?;
    print!("{}", answer.text);
    if !answer.trouble.is_empty() {
        let page = Page::for_stdout();
        eprintln!(
            "{}",
            page.text("", &format!("kubedrill: {}", answer.trouble))
        );
    }
    if answer.question.is_empty() {
        return Ok(Asked::Done(answer.status));
    }
    if !question::sure(&answer.question) {
        eprintln!("Nothing was changed.");
        return Ok(Asked::No);
    }
    let sure = Request {
        can_ask: false,
        task: request.task.clone(),
        word: request.word.clone(),
        ..*request
    };
    ask(socket, &sure)
}

/// The outcome of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Asked {
    Done(u8),
    /// The user didn't confirm.
    No,
}

fn exchange(socket: &Path, request: &Request) -> io::Result<Answer> {
    let mut stream = serve::connect(socket)?;
    serde_json::to_writer(&mut stream, request)?;
    stream.write_all(b"\n")?;
    // No progress line with JSON output.
    let looking = (!request.json).then(|| Looking::on_stderr("checking"));
    let mut lines = BufReader::new(&stream);
    loop {
        let mut line = String::new();
        lines.read_line(&mut line)?;
        match serde_json::from_str(&line)? {
            Line::Answer(answer) => return Ok(answer),
            Line::Progress(progress) => {
                if let Some(line) = &looking {
                    line.at(&progress.looking);
                }
            }
        }
    }
}

/// Sends `request` to the process that runs `session`, waiting for it if the lab is still starting.
/// Returns the exit status.
///
/// # Errors
/// The lab doesn't respond.
pub fn ask_running(session: &Session, request: &Request) -> Result<u8, Error> {
    let begun = Instant::now();
    loop {
        match ask(&session.socket(), request) {
            Err(_) if begun.elapsed() < PATIENCE && session.is_running() => {
                std::thread::sleep(Duration::from_millis(50));
            }
            other => {
                let path = session.socket();
                let asked = other.map_err(|source| Error::Io {
                    what: "reach the lab at",
                    path,
                    source,
                })?;
                return Ok(match asked {
                    Asked::Done(status) => status,
                    Asked::No => status::NOT_SOLVED,
                });
            }
        }
    }
}

/// Whether `name` is one of the lab commands that nodes have, such as `check`.
pub fn is_word(name: &str) -> bool {
    matches!(name, "check" | "task" | "hint") || clock::leaves(name)
}

/// Whether this process runs on a node, where `kubedrill` has only the lab commands.
pub fn is_on_a_node() -> bool {
    Path::new(LAB_DIR).is_dir()
}

/// Runs `kubedrill` on a node; `args[0]` is the program's name. Lab commands work as usual. For
/// anything else, tells the user to run it on their own machine.
pub fn run_on_node(mut args: Vec<OsString>) -> ExitCode {
    let word = args.get(1).map(|word| word.to_string_lossy().into_owned());
    if word.as_deref().is_some_and(is_word) {
        args.remove(0);
        return run_word(args);
    }
    let request = Request::new("words", None);
    let text = match exchange(&socket_of_node(), &request) {
        Ok(answer) => answer.text,
        Err(_) => "This node's lab is not responding. Run kubedrill in another terminal on your\n\
             own machine.\n"
            .to_owned(),
    };
    if matches!(word.as_deref(), Some("help" | "--help" | "-h")) {
        print!("{text}");
        return ExitCode::SUCCESS;
    }
    if let Some(word) = &word {
        // A command that exists on the host is not a typo.
        let near = lab_format::diagnostic::nearest(word, WORDS).filter(|_| !args::is_verb(word));
        let meant = near.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
        eprintln!("kubedrill: `kubedrill {word}` is not available here{meant}");
    }
    eprint!("{text}");
    ExitCode::from(status::USAGE)
}

/// All lab commands.
const WORDS: &[&str] = &["task", "hint", "check", "next", "skip", "goto", "finish"];

fn socket_of_node() -> PathBuf {
    Path::new(LAB_DIR).join("lab.sock")
}

/// Runs the lab command `args[0]` on a node.
pub fn run_word(args: Vec<OsString>) -> ExitCode {
    let mut args = args
        .into_iter()
        .map(|arg| arg.to_string_lossy().into_owned());
    let word = args.next().unwrap_or_default();
    let mut rest: Vec<String> = args.collect();
    if rest.iter().any(|arg| arg == "--help" || arg == "-h") {
        println!("{}", usage(&word));
        return ExitCode::SUCCESS;
    }
    let json = word == "check" && takes_json(&mut rest);
    let most = usize::from(matches!(word.as_str(), "hint" | "goto" | "task" | "check"));
    if rest.len() > most || rest.iter().any(|arg| arg.starts_with('-')) {
        eprintln!(
            "kubedrill: invalid arguments for `{word}`: `{}`\n{}",
            rest.join(" "),
            usage(&word)
        );
        return ExitCode::from(status::USAGE);
    }
    let request = Request {
        json,
        ..Request::new(&word, rest.pop())
    };
    match ask(&socket_of_node(), &request) {
        // Block until the node shuts down, so that the shell doesn't read input meant for the next
        // lab.
        Ok(Asked::Done(status::DONE)) if clock::leaves(&request.word) => loop {
            std::thread::park();
        },
        Ok(Asked::Done(status)) => ExitCode::from(status),
        Ok(Asked::No) => ExitCode::from(status::NOT_SOLVED),
        Err(error) => {
            eprintln!("kubedrill: the lab is not responding: {error}");
            ExitCode::from(status::COULD_NOT_LOOK)
        }
    }
}

/// Removes `--format json` from the arguments and returns whether it was there.
fn takes_json(args: &mut Vec<String>) -> bool {
    let at = args.iter().position(|arg| arg == "--format=json");
    if let Some(at) = at {
        args.remove(at);
        return true;
    }
    let at = args.windows(2).position(|two| two == ["--format", "json"]);
    if let Some(at) = at {
        args.drain(at..at + 2);
    }
    at.is_some()
}

fn usage(word: &str) -> &'static str {
    match word {
        "check" => {
            "usage: check [TASK] [--format json]\n\n\
             Grades the lab: shows one line per task, and what is wrong with the first\n\
             unsolved one. Given a task's id or number, shows all checks of that task."
        }
        "hint" => "usage: hint [TASK]\n\nShows the next hint for the task with this id or number.",
        "next" => {
            "usage: next\n\n\
             In an exam: finishes this lab for good. To come back to it later, use `skip`."
        }
        "skip" => "usage: skip\n\nIn an exam: postpones this lab until you have seen the others.",
        "goto" => {
            "usage: goto LAB\n\n\
             In an exam: postpones this lab and opens another unfinished one.\n\
             `task` shows the labs' numbers."
        }
        "finish" => "usage: finish\n\nEnds the exam and grades it.",
        _ => {
            "usage: task [TASK | all | review]\n\n\
             Shows one line per task, and in an exam also the other labs and the clock.\n\
             Given a task's id or number, shows that task in full. `all` shows everything;\n\
             `review` explains the lab once you have solved it."
        }
    }
}
