//! Shows the engine's events on standard error.

use std::sync::mpsc;

use engine::{Event, NodeChange, OnEvent, ScriptEnd};

use crate::{page::Page, progress_line::ProgressLine};

/// Does `work`, and shows its steps on a progress line that begins with `doing`. Other events are
/// printed once that line is gone.
pub(crate) fn with_progress<T>(doing: &'static str, work: impl FnOnce(OnEvent<'_>) -> T) -> T {
    let line = ProgressLine::on_stderr(doing);
    let (sender, others) = mpsc::channel();
    let result = work(&|event| match event {
        Event::Starting(step) => line.set_step(&step.to_string()),
        Event::Checking(name) => line.set_step(&name),
        other => _ = sender.send(other),
    });
    drop(line);
    others.try_iter().for_each(print_event);
    result
}

/// Prints an event, unless it only reports progress.
pub(crate) fn print_event(event: Event) {
    let text = match event {
        Event::Starting(_) | Event::Checking(_) => return,
        Event::Warning(text) => return crate::error::print_message(&text),
        Event::Script(end) => return print_script_end(&end),
        Event::AwaitingApi => "Waiting up to 15 s for the API server to respond.".into(),
        Event::Settling => "Waiting until everything runs as it did when you left.".into(),
        Event::ApiUnavailable => "The API server is still not responding. If it worked before, \
                                  check\n`crictl ps -a` and `crictl logs`."
            .into(),
        Event::Node(node, NodeChange::ShuttingDown) => format!("\n{node} is shutting down."),
        Event::Node(node, NodeChange::Rebooting) => format!("{node} is rebooting."),
        Event::Node(node, NodeChange::SwitchedOff) => format!("{node} is switched off."),
        Event::Node(_, NodeChange::SwitchingOn) => {
            "Your shell runs there, so it is switched on again. `exit` leaves the lab.".into()
        }
        Event::Node(node, NodeChange::Up) => format!("{node} is up again."),
    };
    for line in text.split('\n') {
        eprintln!("{}", Page::for_stderr().wrap_hanging("", "", line));
    }
}

fn print_script_end(end: &ScriptEnd) {
    match end {
        ScriptEnd::Failed(status) => eprintln!("The script failed ({status})."),
        ScriptEnd::Shutdown => eprintln!("That ended the script."),
        ScriptEnd::Killed(limit) => {
            eprintln!("Limit exceeded: {limit}. Grading the current state.")
        }
        ScriptEnd::NodesStopped(limit) => {
            eprintln!("Limit exceeded: {limit}. The nodes were stopped; nothing was graded.")
        }
    }
}
