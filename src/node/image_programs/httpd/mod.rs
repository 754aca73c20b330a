//! Apache's httpd, with the paths of its official image. Reference: Apache 2.4.

mod access_log;
mod config;
mod exchange;

use std::{env, fs, io, sync::Arc};

use nix::sys::signal::Signal::{SIGHUP, SIGTERM, SIGUSR1, SIGWINCH};

use self::config::Config;
use crate::getopt::Options;
use crate::process::{self, Outcome, Signals, strerror};
use crate::web::Server;

fn signature() -> String {
    format!(
        "Apache/{} (Unix)",
        env::var("HTTPD_VERSION").unwrap_or("2.4".into())
    )
}

/// `(13)Permission denied`.
fn errno(error: &io::Error) -> String {
    format!("({}){}", error.raw_os_error().unwrap_or(0), strerror(error))
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let options = Options::parse("httpd", "v t d= f= k= D=", args)?;
    if options.has("v") {
        println!("Server version: {}", signature());
        return Ok(0);
    }
    let read = || {
        Config::read(
            options.get("d").unwrap_or("/usr/local/apache2"),
            options.get("f").unwrap_or("conf/httpd.conf"),
        )
    };
    let config = read()?;
    if options.has("t") {
        eprintln!("Syntax OK");
        return Ok(0);
    }
    let pid_file = config.root.join(
        config.hosts()[0]
            .value("pidfile")
            .unwrap_or("logs/httpd.pid"),
    );
    if let Some(action) = options.get("k").filter(|action| *action != "start") {
        let actions = [
            ("stop", SIGTERM),
            ("graceful-stop", SIGWINCH),
            ("restart", SIGHUP),
            ("graceful", SIGUSR1),
        ];
        let (_, signal) = actions
            .iter()
            .find(|(name, _)| *name == action)
            .ok_or(format!("httpd: unknown action: -k {action}"))?;
        let sent = fs::read_to_string(pid_file).and_then(|pid| process::signal(&pid, *signal));
        return sent
            .map(|()| 0)
            .map_err(|_| "httpd (no pid file) not running".into());
    }
    if !options.all("D").contains(&"FOREGROUND")
        && let Some(outcome) = process::daemonize()
    {
        return outcome;
    }
    let (signals, mut server) = (
        Signals::block(&[SIGHUP, SIGUSR1, SIGWINCH]),
        Server::default(),
    );
    let mut config = activate(config, &mut server)?;
    fs::write(&pid_file, format!("{}\n", std::process::id())).map_err(|error| {
        format!(
            "{}: AH00099: could not create {}",
            errno(&error),
            pid_file.display()
        )
    })?;
    process::notify_ready();
    let notice = |config: &Config, message: &str| {
        config.log(&config.hosts()[0], "mpm_event:notice", message)
    };
    loop {
        notice(
            &config,
            &format!(
                "AH00489: {} configured -- resuming normal operations",
                signature()
            ),
        );
        match signals.next() {
            SIGHUP | SIGUSR1 => config = activate(read()?, &mut server)?,
            SIGWINCH => {
                notice(
                    &config,
                    "AH00492: caught SIGWINCH, shutting down gracefully",
                );
                break server.drain();
            }
            _ => break notice(&config, "AH00491: caught SIGTERM, shutting down"),
        }
    }
    let _ = fs::remove_file(pid_file);
    Ok(0)
}

fn activate(mut config: Config, server: &mut Server) -> Result<Arc<Config>, String> {
    const NO_SOCKETS: &str =
        "no listening sockets available, shutting down\nAH00015: Unable to open logs";
    config.addresses.first().ok_or(NO_SOCKETS)?;
    config.open_files()?;
    let config = Arc::new(config);
    server
        .serve(&config.addresses, config.clone())
        .map_err(|(address, error)| {
            format!(
                "{}: AH00072: make_sock: could not bind to address {address}\n{NO_SOCKETS}",
                errno(&error)
            )
        })?;
    Ok(config)
}
