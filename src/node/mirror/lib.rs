//! What a node can download without internet access: the package `etcd-client`, etcd's release
//! archives and the manifests of add-ons.
//!
//! They are generated on demand, for the applets `apt`, `apt-get` and `apt-cache` and for [`download`].
//!
//! This crate opens no sockets, and knows nothing about namespaces, labs or grading.
#![forbid(unsafe_code)]

pub mod addons;
mod apt;
mod archive;
mod release;

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    process::ExitCode,
};

pub use release::{Answer, Asset};

/// The directory of this program on a node. Replacement binaries (`--etcd`…) are in its `bin`.
const LIBRARY: &str = "/usr/local/lib/kubedrill";

/// The applets `apt`, `apt-get` and `apt-cache`.
pub fn run_apt(args: Vec<OsString>) -> ExitCode {
    in_a_node(args, |words| apt::run(&words, Path::new("/")))
}

/// What `curl` and `wget` get from a URL. Outside a lab, every URL is foreign.
pub fn download(url: &str) -> Answer {
    match is_node() {
        true => release::look_up(url, release::machine()),
        false => Answer::Foreign,
    }
}

/// The manifest at a URL, for `kubectl -f`. `None` outside a lab, where it would be mistaken for
/// the real one.
pub fn manifest(url: &str) -> Option<&'static str> {
    let found = addons::find(url.split_once("://")?.1)?;
    is_node().then_some(found.text)
}

fn is_node() -> bool {
    std::env::current_exe().is_ok_and(|exe| exe.starts_with(LIBRARY))
}

/// Runs an applet only on a node, because anywhere else it would modify the host.
fn in_a_node(args: Vec<OsString>, run: impl FnOnce(Vec<String>) -> u8) -> ExitCode {
    let words: Vec<String> = args
        .into_iter()
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    if !is_node() {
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
fn launcher(name: &str, line: etcd_version::Line) -> Option<String> {
    (line != etcd_version::Line::installed()).then(|| {
        let (variable, line, program) = (etcd_version::VARIABLE, line.name(), program(name));
        format!(
            "#!/bin/bash\n{variable}={line} exec -a {name} {} \"$@\"\n",
            program.display()
        )
    })
}
