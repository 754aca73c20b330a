//! `ip` and `ss`, with the output of iproute2 6.1. What they don't implement is passed on to the
//! host's program if there is one, and is otherwise refused by name.

mod address;
mod args;
mod kernel;
mod link;
mod neighbour;
mod route;
mod sockets;
mod ss;

use std::ffi::OsString;
use std::os::unix::{fs::MetadataExt as _, process::CommandExt as _};
use std::path::Path;
use std::process::{Command, ExitCode};

use args::{Args, expand};
use kernel::{INET, INET6};

enum Error {
    /// An exit status and a message.
    Failed(u8, String),
    /// The word that isn't implemented. Nothing has been changed or printed yet.
    Unsupported(String),
}

type Result<T = ()> = std::result::Result<T, Error>;

impl From<nix::errno::Errno> for Error {
    fn from(errno: nix::errno::Errno) -> Self {
        // Unlike `Errno::desc`, this has the C library's wording.
        let text = std::io::Error::from(errno).to_string();
        Error::Failed(
            2,
            format!(
                "RTNETLINK answers: {}",
                text.split(" (os").next().unwrap_or_default()
            ),
        )
    }
}

fn unsupported<T>(word: &str) -> Result<T> {
    Err(Error::Unsupported(word.to_owned()))
}

/// The `ip` program.
pub fn run_ip(args: Vec<OsString>) -> ExitCode {
    run("ip", ip, &args[1..])
}

/// The `ss` program.
pub fn run_ss(args: Vec<OsString>) -> ExitCode {
    run("ss", ss::run, &args[1..])
}

fn run(name: &str, program: fn(&mut Args<'_>) -> Result, args: &[OsString]) -> ExitCode {
    let words: Vec<String> = args
        .iter()
        .map(|arg| arg.to_string_lossy().into())
        .collect();
    let (status, message) = match program(&mut Args(&words)) {
        Ok(()) => return ExitCode::SUCCESS,
        Err(Error::Failed(status, message)) => (status, message),
        Err(Error::Unsupported(word)) => {
            exec_host_program(name, args);
            (
                1,
                format!("{name}: \"{word}\" is not supported by kubedrill's built-in {name}"),
            )
        }
    };
    eprintln!("{message}");
    status.into()
}

/// Becomes another program of this name in `PATH`, and returns if there is none.
fn exec_host_program(name: &str, args: &[OsString]) {
    // Overlays and copies give this program other inodes, but not another size.
    let size = |path: &Path| path.metadata().ok().map(|file| file.size());
    let Some(own) = size(Path::new("/proc/self/exe")) else {
        return;
    };
    for directory in std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()) {
        let program = directory.join(name);
        if size(&program).is_some_and(|other| other != own) {
            let _ = Command::new(program).args(args).exec();
        }
    }
}

/// The options in front of the object.
#[derive(Default)]
struct Options {
    /// An address family; 0 means the object's default.
    family: u8,
    brief: bool,
    one_line: bool,
}

impl Options {
    fn print(&self, record: &str) {
        println!(
            "{}",
            record.replace('\n', if self.one_line { "\\" } else { "\n" })
        );
    }
}

const USAGE: &str = "\
Usage: ip [-4 | -6] [-brief] [-oneline] OBJECT [COMMAND]
  ip address [show | add | replace | delete | flush]
  ip link [show | set | add | delete]
  ip neighbour [show | add | replace | delete | flush]
  ip netns exec NAME COMMAND
  ip route [show | get | add | replace | change | delete]";

fn ip(words: &mut Args<'_>) -> Result {
    let mut options = Options::default();
    loop {
        let word = words.next().unwrap_or("help");
        let word = if word.starts_with("--") {
            &word[1..]
        } else {
            word
        };
        match expand(
            word,
            "address route neighbor neighbour link help -4 -6 -batch -brief -oneline -help",
        ) {
            "-4" => options.family = INET,
            "-6" => options.family = INET6,
            "-brief" => options.brief = true,
            "-oneline" => options.one_line = true,
            "address" => return address::run(&options, words),
            "link" => return link::run(&options, words),
            "neighbor" | "neighbour" if !options.brief => return neighbour::run(&options, words),
            "route" => return route::run(&options, words),
            _ if word == "netns" && words.next() == Some("exec") => return netns_exec(words.0),
            "help" | "-help" => return Err(Error::Failed(255, USAGE.to_owned())),
            _ => return unsupported(word),
        }
    }
}

/// `ip netns exec`. iproute2's own fails on a node, because it can't mount a new `/sys` there.
fn netns_exec(words: &[String]) -> Result {
    let failed = |message: &str| Err(Error::Failed(255, message.to_owned()));
    let (name, command) = match words {
        [] => return failed("No netns name specified"),
        [_] => return failed("No command specified"),
        [name, command @ ..] => (name, command),
    };
    let path = format!("/run/netns/{name}");
    if !Path::new(&path).exists() {
        return failed(&format!(
            "Cannot open network namespace {name:?}: No such file or directory"
        ));
    }
    let error = Command::new("nsenter")
        .args([&format!("--net={path}"), "--"])
        .args(command)
        .exec();
    failed(&format!(
        "exec of \"nsenter\" failed: {}",
        go::errno(&error)
    ))
}
