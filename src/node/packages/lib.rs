//! A node's package manager: `apt`, `apt-get` and `apt-cache`, with their state in dpkg's format.
//!
//! This crate opens no sockets, and knows nothing about namespaces, labs or grading.
#![forbid(unsafe_code)]

mod apt;

use std::{path::Path, process::ExitCode};

/// Runs the program that `words[0]` names. It refuses to run outside a node, where it would modify
/// the host.
pub fn run_apt(words: &[String]) -> ExitCode {
    if !mirror::is_node() {
        let word = words.first().map_or("this command", String::as_str);
        eprintln!("kubedrill: {word} works only on a node; start a lab and run it there");
        return ExitCode::from(2);
    }
    ExitCode::from(apt::run(words, Path::new("/")))
}
