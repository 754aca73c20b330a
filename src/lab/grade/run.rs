//! Runs a probe's command on a node, from outside the lab's network.

use std::{
    io::{Read, Write},
    process::{Child, Stdio},
    thread,
    time::{Duration, Instant},
};

use sandbox::{Exec, Sandbox};
use serde::{Deserialize, Serialize};

use crate::{programs::Place, shell, verdict::Cause};

/// How much of a command's output is kept.
const MAX_OUTPUT_BYTES: u64 = 1 << 16;

/// The result of a probe's command.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum CommandOutput {
    Exited {
        /// 128 and more: a signal; 127: no such program.
        status: i32,
        stdout: String,
        stderr: String,
    },
    /// It was killed after this many seconds.
    TimedOut(u32),
    /// The node is down or can't be entered, or the command gave up with status 125.
    NotRun(String),
    /// The grader failed to run it.
    NotStarted(String),
}

/// The exit status for a failure of the sandbox itself.
const SANDBOX_FAILED: i32 = 125;

/// Runs a script with a node's network and files, but none of its programs. Kills it after `seconds`.
pub(crate) fn on_node(
    sandbox: &Sandbox,
    node: &str,
    script: String,
    seconds: u32,
) -> CommandOutput {
    let programs = Vec::from_iter(Place::Checks.programs());
    let mut command = match sandbox.inspect(node, &programs, &Exec::bash(shell::READER)) {
        Ok(command) => command,
        Err(error) if Cause::of_sandbox(&error) == Cause::Cluster => {
            return CommandOutput::NotRun(error.to_string());
        }
        Err(error) => return CommandOutput::NotStarted(error.to_string()),
    };
    let child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn();
    match child {
        Ok(mut child) => {
            if let Some(mut stdin) = child.stdin.take() {
                // This fails only if the shell didn't start, which its exit status tells.
                thread::spawn(move || stdin.write_all(script.as_bytes()));
            }
            wait(child, seconds)
        }
        Err(error) => CommandOutput::NotStarted(error.to_string()),
    }
}

/// Keeps the start of the output and discards the rest, so that the writer never blocks.
pub(crate) fn drain(from: Option<impl Read + Send + 'static>) -> thread::JoinHandle<String> {
    thread::spawn(move || {
        let mut text = Vec::new();
        if let Some(mut from) = from {
            // What can't be read ends the text.
            let _ = from.by_ref().take(MAX_OUTPUT_BYTES).read_to_end(&mut text);
            let _ = std::io::copy(&mut from, &mut std::io::sink());
        }
        String::from_utf8_lossy(&text).into_owned()
    })
}

fn wait(mut child: Child, seconds: u32) -> CommandOutput {
    let (stdout, stderr) = (drain(child.stdout.take()), drain(child.stderr.take()));
    let deadline = Instant::now() + Duration::from_secs(u64::from(seconds));
    let status = loop {
        match child.try_wait() {
            Ok(Some(status)) => break status,
            Ok(None) if Instant::now() > deadline => {
                // Killing it kills the script and all that it started beside the node.
                let _ = child.kill();
                let _ = child.wait();
                return CommandOutput::TimedOut(seconds);
            }
            Ok(None) => thread::sleep(Duration::from_millis(5)),
            Err(error) => return CommandOutput::NotStarted(error.to_string()),
        }
    };
    let grace = Instant::now() + Duration::from_secs(1);
    while !(stdout.is_finished() && stderr.is_finished()) && Instant::now() < grace {
        thread::sleep(Duration::from_millis(5));
    }
    let text = |thread: thread::JoinHandle<String>| match thread.is_finished() {
        true => thread.join().unwrap_or_default(),
        false => String::new(),
    };
    let (stdout, stderr) = (text(stdout), text(stderr));
    match status.code() {
        Some(SANDBOX_FAILED) => CommandOutput::NotRun(stderr.trim().to_owned()),
        Some(status) => CommandOutput::Exited {
            status,
            stdout,
            stderr,
        },
        None => CommandOutput::NotRun(format!("it ended with {status}")),
    }
}
