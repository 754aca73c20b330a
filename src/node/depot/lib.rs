//! What a node can download without internet access: the package `etcd-client` and etcd's release
//! archives.
//!
//! The applets `apt`, `apt-get`, `apt-cache`, `wget` and `curl` generate them on demand from the
//! lab's own programs. Anything else fails as it would with the real tools.
//!
//! This crate opens no sockets, and knows nothing about namespaces, labs or grading.
#![forbid(unsafe_code)]

mod apt;
mod archive;
mod curl;
mod release;
mod wget;

use std::{
    ffi::OsString,
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};

/// The directory of this program on a node. Replacement binaries (`--etcd`…) are in its `bin`.
const LIBRARY: &str = "/usr/local/lib/kubedrill";

/// The applets `apt`, `apt-get` and `apt-cache`.
pub fn run_apt(args: Vec<OsString>) -> ExitCode {
    in_a_node(args, |words| apt::run(&words, Path::new("/")))
}

/// The applet `wget`.
pub fn run_wget(args: Vec<OsString>) -> ExitCode {
    in_a_node(args, |words| wget::run(&words))
}

/// The applet `curl`.
pub fn run_curl(args: Vec<OsString>) -> ExitCode {
    in_a_node(args, |words| curl::run(&words))
}

/// Runs an applet only on a node, because anywhere else it would modify the host.
fn in_a_node(args: Vec<OsString>, run: impl FnOnce(Vec<String>) -> u8) -> ExitCode {
    let words: Vec<String> = args
        .into_iter()
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    let is_node = std::env::current_exe().is_ok_and(|exe| exe.starts_with(LIBRARY));
    if !is_node {
        let word = words.first().map_or("this command", String::as_str);
        eprintln!("kubedrill: {word} works only on a node; start a lab and run it there");
        return ExitCode::from(2);
    }
    ExitCode::from(run(words))
}

/// The binary behind `name`: its replacement if the lab has one, otherwise kubedrill.
fn program(name: &str) -> PathBuf {
    let foreign = Path::new(LIBRARY).join("bin").join(name);
    if foreign.exists() {
        foreign
    } else {
        Path::new(LIBRARY).join("kubedrill")
    }
}

/// A script that runs one of etcd's programs as `line`; `None` if a link to [`program`] does that.
fn launcher(name: &str, line: etcd_line::Line) -> Option<String> {
    (line != etcd_line::Line::installed()).then(|| {
        let (variable, line, program) = (etcd_line::VARIABLE, line.name(), program(name));
        format!(
            "#!/bin/bash\n{variable}={line} exec -a {name} {} \"$@\"\n",
            program.display()
        )
    })
}

/// Executes the host's tool of that name. Returns an exit status only if that fails.
fn become_the_hosts(name: &str, words: &[String]) -> u8 {
    for dir in ["/usr/bin", "/bin"] {
        let path = Path::new(dir).join(name);
        if path.exists() {
            let error = Command::new(&path)
                .args(words.get(1..).unwrap_or_default())
                .exec();
            eprintln!("{name}: {error}");
            return 126;
        }
    }
    eprintln!(
        "{name}: {name} is not installed on the host; without it, nodes can only download etcd \
         releases"
    );
    127
}
