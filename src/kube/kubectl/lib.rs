//! The built-in `kubectl`, with one file per verb.
//!
//! Output, error messages and exit statuses match kubectl 1.37's. Unsupported features fail with
//! an explicit error.

#![forbid(unsafe_code)]

mod client;
mod command;
mod complete;
mod cx;
mod discovery;
mod dispatch;
mod download;
mod error;
mod files;
mod flags;
mod kustomization;
mod mapping;
mod print;
mod record;
mod source;
mod threeway;
mod verbs;
mod wrap;

use error::{Error, Outcome};
use std::process::ExitCode;

/// Runs `kubectl`.
#[must_use]
pub fn run(words: &[String]) -> ExitCode {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let outcome = match runtime {
        Ok(runtime) => {
            let outcome = runtime.block_on(execute(words.to_vec()));
            // Don't wait for a thread that is still reading standard input.
            runtime.shutdown_background();
            outcome
        }
        Err(e) => Err(Error::Io(e)),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(Error::Io(e)) if e.kind() == std::io::ErrorKind::BrokenPipe => ExitCode::from(141),
        Err(e) => {
            let (message, code) = e.report();
            if !message.is_empty() {
                eprint!(
                    "{message}{}",
                    if message.ends_with('\n') { "" } else { "\n" }
                );
            }
            ExitCode::from(code)
        }
    }
}

async fn execute(words: Vec<String>) -> Outcome {
    if let Some((first, words)) = words.split_first()
        && let Some(described) = cobra::completion::wants_descriptions(first.as_bytes())
    {
        return complete::run(words, described).await;
    }
    dispatch::run(words).await
}
