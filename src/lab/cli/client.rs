//! Sends requests to the kubedrill process that runs a lab, from a node or from another terminal.

use std::{
    ffi::OsString,
    io,
    path::{Path, PathBuf},
    process::ExitCode,
    time::{Duration, Instant},
};

use engine::{
    exam,
    run::{
        control::{self, LeaveCommand, Request, Response},
        provision::LAB_DIR,
    },
    state::session::Session,
};

use crate::{
    args,
    error::{Error, status},
    events,
    page::Page,
    prompt, render,
};

/// How long to keep retrying while a lab is starting.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Sends `request` to the lab at `socket`, prints the response and returns the exit status. If the
/// lab wants confirmation, asks the user and, on yes, sends the request again.
fn send_request(socket: &Path, request: &Request, as_json: bool) -> io::Result<u8> {
    let reply = match as_json {
        true => control::send(socket, request, &events::print_event)?,
        false => events::with_progress("checking", |on_event| {
            control::send(socket, request, on_event)
        })?,
    };
    if let (Response::Confirm(question), Some(confirmed)) = (&reply.response, request.confirmed()) {
        if !prompt::confirm(question) {
            eprintln!("Nothing was changed.");
            return Ok(status::NOT_SOLVED);
        }
        return send_request(socket, &confirmed, as_json);
    }
    let mut page = Page::for_stdout();
    page.paint.on &= !reply.no_color;
    let output = render::response(reply.response, as_json, page).map_err(io::Error::other)?;
    print!("{}", output.stdout);
    if !output.error.is_empty() {
        eprintln!("{}", page.text("", &format!("kubedrill: {}", output.error)));
    }
    Ok(output.status)
}

/// Sends `request` to the process that runs `session`, waiting for it if the lab is still starting.
/// Returns the exit status.
///
/// # Errors
/// The lab doesn't respond.
pub(crate) fn send_to_session(
    session: &Session,
    request: &Request,
    as_json: bool,
) -> Result<u8, Error> {
    let begun = Instant::now();
    loop {
        match send_request(&session.socket(), request, as_json) {
            Err(_) if !session.is_running() => {
                let message = format!("the lab `{}` stopped before it answered", session.name);
                return Err(Error::Usage(message));
            }
            Err(_) if begun.elapsed() < TIMEOUT => {
                std::thread::sleep(Duration::from_millis(50));
            }
            other => {
                return other.map_err(Error::io("reach the lab at", &session.socket()));
            }
        }
    }
}

/// The request for the lab command `name`; `None` if there is no such command.
fn request(name: &str, argument: Option<String>) -> Option<Request> {
    let can_ask = prompt::can_ask();
    let command = match name {
        "check" => return Some(Request::Check(argument)),
        "task" => return Some(Request::Task(argument)),
        "hint" => return Some(Request::Hint(argument)),
        "solution" => {
            let task = argument;
            return Some(Request::Solution { task, can_ask });
        }
        "flag" => return Some(Request::Flag(argument)),
        "next" => LeaveCommand::Next,
        "skip" => LeaveCommand::Skip,
        "finish" => LeaveCommand::Finish,
        _ => return None,
    };
    Some(Request::Leave { command, can_ask })
}

/// Whether `name` is one of the lab commands that nodes have, such as `check`.
pub fn is_lab_command(name: &str) -> bool {
    LAB_COMMANDS.contains(&name)
}

/// Whether this process runs on a node, where `kubedrill` has only the lab commands.
pub fn is_on_a_node() -> bool {
    Path::new(LAB_DIR).is_dir()
}

/// Runs `kubedrill` on a node; `args[0]` is the program's name. Lab commands work as usual. For
/// anything else, tells the user to run it on their own machine.
pub fn run_on_node(mut args: Vec<OsString>) -> ExitCode {
    let word = args.get(1).map(|word| word.to_string_lossy().into_owned());
    if word.as_deref().is_some_and(is_lab_command) {
        args.remove(0);
        return run_lab_command(args);
    }
    let reply = control::send(&node_socket(), &Request::Mode, &|_| ()).ok();
    let output =
        reply.and_then(|reply| render::response(reply.response, false, Page::for_stdout()).ok());
    let silent = "This node's lab is not responding. Run kubedrill in another terminal on your\n\
                  own machine.\n";
    let text = output.map_or(silent.to_owned(), |output| output.stdout);
    if matches!(word.as_deref(), Some("help" | "--help" | "-h")) {
        print!("{text}");
        return ExitCode::SUCCESS;
    }
    if let Some(word) = &word {
        // A command that exists on the host is not a typo.
        let near =
            lab_format::diagnostic::nearest(word, LAB_COMMANDS).filter(|_| !args::is_verb(word));
        let meant = near.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
        eprintln!("kubedrill: `kubedrill {word}` is not available here{meant}");
    }
    eprint!("{text}");
    ExitCode::from(status::USAGE)
}

/// All lab commands.
const LAB_COMMANDS: &[&str] = &[
    "task", "hint", "solution", "check", "next", "skip", "flag", "finish",
];

fn node_socket() -> PathBuf {
    Path::new(LAB_DIR).join("lab.sock")
}

/// Runs the lab command `args[0]` on a node.
pub fn run_lab_command(args: Vec<OsString>) -> ExitCode {
    let mut args = args
        .into_iter()
        .map(|arg| arg.to_string_lossy().into_owned());
    let word = args.next().unwrap_or_default();
    let mut rest: Vec<String> = args.collect();
    if rest.iter().any(|arg| arg == "--help" || arg == "-h") {
        println!("{}", usage(&word));
        return ExitCode::SUCCESS;
    }
    let json = word == "check" && take_json_flag(&mut rest);
    let seconds = take_seconds_flag(&word, &mut rest);
    let most = usize::from(matches!(
        word.as_str(),
        "hint" | "solution" | "flag" | "task" | "check"
    ));
    if rest.len() > most || rest.iter().any(|arg| arg.starts_with('-')) {
        eprintln!(
            "kubedrill: invalid arguments for `{word}`: `{}`\n{}",
            rest.join(" "),
            usage(&word)
        );
        return ExitCode::from(status::USAGE);
    }
    let finish_in = seconds.map(|seconds| Request::Exam(exam::Request::FinishIn { seconds }));
    let Some(request) = finish_in.or_else(|| request(&word, rest.pop())) else {
        return ExitCode::from(status::USAGE);
    };
    let leaves = matches!(request, Request::Leave { .. }) || seconds == Some(0);
    match send_request(&node_socket(), &request, json) {
        // Block until the node shuts down, so that the shell doesn't read input meant for the next
        // lab.
        Ok(status::DONE) if leaves => loop {
            std::thread::park();
        },
        Ok(status) => ExitCode::from(status),
        Err(error) => {
            eprintln!("kubedrill: the lab is not responding: {error}");
            ExitCode::from(status::COULD_NOT_CHECK)
        }
    }
}

/// Removes the arguments of `finish --in SECONDS`, and returns the number.
fn take_seconds_flag(word: &str, args: &mut Vec<String>) -> Option<u64> {
    let line = args.join("=");
    let seconds = line.strip_prefix("--in=").filter(|_| word == "finish")?;
    seconds.parse().ok().inspect(|_| args.clear())
}

/// Removes `--format json` from the arguments and returns whether it was there.
fn take_json_flag(args: &mut Vec<String>) -> bool {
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
        "hint" => {
            "usage: hint [TASK]\n\n\
             Shows the next hint for the task with this id or number, or for the only task."
        }
        "solution" => {
            "usage: solution [TASK]\n\n\
             Shows how to solve this run of the lab, or the task with this id or number.\n\
             The attempt is then marked as helped, unless you have already solved the lab."
        }
        "next" => {
            "usage: next\n\n\
             Grades this lab and leaves it, as `exit` does, and starts the following one.\n\
             In a drill: goes on to another, and asks first if this one isn't solved."
        }
        "skip" => "usage: skip\n\nIn a drill: goes on to another.",
        "flag" => {
            "usage: flag [TASK]\n\n\
             In an exam: marks the task with this number, or that of this host, as one to\n\
             come back to, or removes the mark. It has no effect on the grade."
        }
        "finish" => {
            "usage: finish [--in SECONDS]\n\n\
             Ends the exam and grades it. With --in, leaves you no more than that time."
        }
        _ => {
            "usage: task [TASK | all | review]\n\n\
             Shows one line per task, or on a host of an exam that host's task.\n\
             Given a task's id or number, shows that task in full. `all` shows everything;\n\
             `review` explains the lab once you have solved it or seen its solution."
        }
    }
}
