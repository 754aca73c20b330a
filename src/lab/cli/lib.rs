//! The user interface: kubedrill's commands, progress, hints and reports.
//!
//! Results go to standard output, messages to standard error. Exit statuses are listed in
//! [`error::status`].
#![forbid(unsafe_code)]

#[macro_use]
mod print;

mod args;
mod client;
mod diagnostic;
mod error;
mod events;
mod find;
mod fit;
mod forwarder;
mod interrupt;
mod log;
mod page;
mod paint;
mod progress_line;
mod prompt;
mod render;
mod secret;
mod streams;
mod template_worker;
mod terminal;
mod verbs;

use std::{ffi::OsString, process::ExitCode};

use clap::FromArgMatches as _;
use engine::{host, run::isolated, state::private};

use crate::page::Page;

pub use client::{is_lab_command, is_on_a_node, run_lab_command, run_on_node};
pub use engine::class::import_manifest;
pub use forwarder::run as run_forwarder;
pub use grade::run_worker as run_grader;
pub use template_worker::run as run_template_worker;

/// Runs a command. `args[0]` is the program's name, and `labs` are the built-in labs.
pub fn run(args: Vec<OsString>, labs: &'static str) -> ExitCode {
    lab_format::standard::register(labs);
    lab_format::template::set_worker_command(template_worker::command);
    if let Some(status) = interrupt::clean_up(&args) {
        return ExitCode::from(status);
    }
    if args.get(1).is_some_and(|word| word == isolated::SUBCOMMAND) {
        return finish(log::init().and_then(|()| verbs::run_isolated()));
    }
    let matches = args::command().try_get_matches_from(args);
    let args = match matches.and_then(|matches| args::Args::from_arg_matches(&matches)) {
        Ok(args) => args,
        Err(error) => {
            // Help and version go to standard output, errors to standard error.
            let text = error.render().to_string();
            match error.use_stderr() {
                true => eprint!("{}", Page::for_stderr().wrap_table(&text)),
                false => print!("{}", Page::for_stdout().wrap_table(&text)),
            }
            if let Some(advice) = args::suggestion(&error) {
                eprintln!("\n{advice}");
            }
            return ExitCode::from(if error.use_stderr() {
                error::status::USAGE
            } else {
                0
            });
        }
    };
    if let Ok(home) = host::home() {
        private::restrict_home(&home);
    }
    let result = log::init()
        .and_then(|()| find::check_environment())
        .and_then(|()| match args.verb {
            Some(verb) => verbs::run(verb),
            None => verbs::overview(args.format),
        });
    finish(result)
}

fn finish(result: Result<u8, error::Error>) -> ExitCode {
    interrupt::yield_to_signal();
    match result {
        Ok(status) => ExitCode::from(status),
        Err(error) => {
            error::show(&error);
            ExitCode::from(error.status())
        }
    }
}
