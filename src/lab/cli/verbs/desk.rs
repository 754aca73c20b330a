//! `desk`, and `--browser` of `start` and `exam`: serves labs and exams to a browser.

use std::{
    env,
    io::{self, Write as _},
    net::{SocketAddr, TcpListener},
    os::unix::process::CommandExt as _,
    path::PathBuf,
    process::{self, Command, Stdio},
    thread,
};

use desk::{Desk, Files, Kind, RunId, xterm};
use engine::host::prerequisites;
use signal_hook::consts::SIGINT;
use tempfile::NamedTempFile;

use crate::{
    args::{self, Format},
    error::{Error, status},
    interrupt,
    page::Page,
    prompt,
};

const DEFAULT_PORT: u16 = 7680;

pub(crate) fn run(args: args::Desk) -> Result<u8, Error> {
    Opened::new(args)?.serve(None)
}

/// A desk whose URL nobody knows yet.
pub(crate) struct Opened {
    pub desk: Desk,
    args: args::Desk,
}

impl Opened {
    /// Gets xterm.js if necessary, and starts listening.
    pub(crate) fn new(args: args::Desk) -> Result<Self, Error> {
        let files = match Files::with_replaced_xterm() {
            Some(files) => files,
            None => Files::new(obtain_xterm(args.download)?),
        };
        let desk = Desk::serve(listen(&args)?, args.public_url.clone(), files)?;
        Ok(Self { desk, args })
    }

    /// Shows the way to the home page or to `run`, and serves until a signal arrives.
    pub(crate) fn serve(self, run: Option<RunId>) -> Result<u8, Error> {
        let mut signals = interrupt::ending_signals()?;
        let url = self.desk.url(run.as_ref());
        match self.args.format {
            Format::Json => println!("{}", serde_json::json!({ "url": url })),
            Format::Text => println!("{url}"),
        }
        self.explain();
        let redirect = (!self.args.no_open).then(|| open_browser(&url));
        signals.forever().next();
        drop(redirect);
        // A closed terminal may send SIGHUP twice, but a second Ctrl-C means "now".
        thread::spawn(move || {
            if signals.forever().any(|signal| signal == SIGINT) {
                process::exit(128 + SIGINT);
            }
        });
        eprintln!("\nClosing the desk.");
        for RunId { kind, name } in self.desk.close() {
            say(&match kind {
                Kind::Lab => format!("The desk or `kubedrill start {name}` resumes that lab."),
                Kind::Exam => format!(
                    "The desk or `kubedrill exam {name}` resumes that exam. Its clock keeps running."
                ),
            });
        }
        Ok(status::DONE)
    }

    fn explain(&self) {
        say(
            "Open this URL in your browser, and keep it to yourself: it gives a shell in your labs. \
             Ctrl-C closes the desk, and keeps them for later.",
        );
        if !self.args.listen.is_loopback() && self.args.public_url.is_none() {
            say(&format!(
                "The desk listens on {} without encryption. Keep its port off networks that you \
                 don't trust.",
                self.args.listen
            ));
        }
        let missing = prerequisites::missing(prerequisites::Need::Learners);
        if !missing.programs.is_empty() {
            let advice = missing.advice();
            say(&format!(
                "Nodes use the tools on this machine, which is missing {advice}."
            ));
        }
    }
}

fn say(words: &str) {
    eprintln!("{}", Page::for_stderr().wrap_hanging("", "", words));
}

fn obtain_xterm(has_consent: bool) -> Result<xterm::Xterm, Error> {
    if let Some(found) = xterm::find()? {
        return Ok(found);
    }
    let question = "The desk's terminal is xterm.js (1.4 MB, MIT licence), which this build doesn't \
                    have. Get it from the npm registry, and keep it?";
    if !(has_consent || prompt::can_ask() && prompt::confirm(question)) {
        return Err(Error::Usage(format!(
            "the desk needs xterm.js: `kubedrill desk --download` gets it from the npm registry. {}",
            xterm::advice()
        )));
    }
    eprintln!("Getting xterm.js...");
    xterm::fetch()
}

fn listen(args: &args::Desk) -> Result<TcpListener, Error> {
    let address = SocketAddr::new(args.listen, args.port.unwrap_or(DEFAULT_PORT));
    let bound = TcpListener::bind(address).or_else(|error| match (args.port, error.kind()) {
        (None, io::ErrorKind::AddrInUse) => TcpListener::bind((args.listen, 0)),
        _ => Err(error),
    });
    bound.map_err(|error| Error::Failed(format!("could not listen on {address}: {error}")))
}

/// A directory that the browser can read. A snap, as Ubuntu's browsers are, has a `/tmp` of its own,
/// and sees no hidden files in the home directory.
fn dir_for_browser() -> PathBuf {
    let home = env::var_os("HOME").map(PathBuf::from);
    home.filter(|home| home.is_absolute() && home.join("snap").is_dir())
        .unwrap_or_else(env::temp_dir)
}

/// Opens `url` in a browser, if there is one. Other users can read its command line, so that names
/// a private file, which leads on to `url`.
fn open_browser(url: &str) -> Option<NamedTempFile> {
    let variable = |name| env::var(name).ok().filter(|value| !value.is_empty());
    let command = variable("BROWSER")
        .or_else(|| variable("WSL_DISTRO_NAME").map(|_| "wslview".into()))
        .or_else(|| {
            (variable("DISPLAY").or(variable("WAYLAND_DISPLAY"))).map(|_| "xdg-open".into())
        })?;
    let mut file = tempfile::Builder::new();
    let file = file.prefix("kubedrill-").suffix(".html");
    let mut file = file.tempfile_in(dir_for_browser()).ok()?;
    let url = url.replace('&', "&amp;");
    let redirect = format!("<meta http-equiv=\"refresh\" content=\"0; url={url}\">");
    writeln!(file, "<!doctype html><title>kubedrill</title>{redirect}").ok()?;
    let mut words = command.split_whitespace().filter(|word| *word != "%s");
    let mut browser = Command::new(words.next()?)
        .args(words)
        .arg(file.path())
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        // Ctrl-C must not close the browser.
        .process_group(0)
        .spawn()
        .ok()?;
    thread::spawn(move || browser.wait());
    Some(file)
}
