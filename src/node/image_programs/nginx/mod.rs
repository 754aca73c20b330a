//! nginx, with the paths of its official image. Reference: nginx 1.22.

mod config;
mod content;
mod exchange;
mod hosts;
mod syntax;
mod variables;

use std::path::{Path, PathBuf};
use std::{env, fs, sync::Arc};

use nix::sys::signal::Signal::{SIGHUP, SIGQUIT, SIGTERM, SIGUSR1};

use self::config::Config;
use self::syntax::{errno, failed};
use crate::getopt::Options;
use crate::process::{self, Outcome, Signals};
use crate::web::Server;

fn version() -> String {
    env::var("NGINX_VERSION").unwrap_or("1.22.1".into())
}

struct Nginx {
    options: Options,
    prefix: PathBuf,
    file: PathBuf,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let options = Options::parse("nginx", "v|V t T q s= p= c= g= e=", args)?;
    if let Some(operand) = options.operands.first() {
        return Err(format!("nginx: invalid option: \"{operand}\""));
    }
    if options.has("v") {
        eprintln!("nginx version: nginx/{}", version());
        return Ok(0);
    }
    let prefix = PathBuf::from(options.get("p").unwrap_or("/etc/nginx"));
    let file = prefix.join(options.get("c").unwrap_or("/etc/nginx/nginx.conf"));
    let nginx = Nginx {
        options,
        prefix,
        file,
    };
    if nginx.options.has("t") || nginx.options.has("T") {
        let failed = format!(
            "nginx: configuration file {} test failed",
            nginx.file.display()
        );
        return nginx
            .test()
            .map_err(|error| format!("{}\n{failed}", nginx.report("emerg", &error)));
    }
    match nginx.options.get("s") {
        Some(name) => nginx.signal(name),
        None => nginx.serve().map_err(|error| nginx.report("emerg", &error)),
    }
}

fn pid_file(config: &Config) -> PathBuf {
    config
        .prefix
        .join(config.top().value("pid").unwrap_or("/run/nginx.pid"))
}

impl Nginx {
    /// Logs a message from before the configuration applies, and returns it for standard error.
    fn report(&self, level: &str, message: &str) -> String {
        let line = config::log_line(level, message);
        let name = self.options.get("e").unwrap_or("/var/log/nginx/error.log");
        if name == "stderr" {
            return line;
        }
        if let Ok(log) = process::Log::open(&self.prefix.join(name)) {
            log.line(&line);
        }
        format!("nginx: [{level}] {message}")
    }

    fn read(&self) -> Result<Config, String> {
        let main = syntax::read(&self.file, self.options.get("g").unwrap_or_default())?;
        let config = Config::new(
            main,
            &self.prefix,
            self.file.parent().unwrap_or(Path::new("/")),
        )?;
        for warning in &config.warnings {
            eprintln!("{}", self.report("warn", warning));
        }
        Ok(config)
    }

    fn test(&self) -> Outcome {
        let (mut config, is_quiet, file) =
            (self.read()?, self.options.has("q"), self.file.display());
        if !is_quiet {
            eprintln!("nginx: the configuration file {file} syntax is ok");
        }
        config.open_files()?;
        if !is_quiet {
            eprintln!("nginx: configuration file {file} test is successful");
        }
        if self.options.has("T") {
            for file in config.main.files() {
                println!(
                    "# configuration file {file}:\n{}",
                    fs::read_to_string(file).unwrap_or_default()
                );
            }
        }
        Ok(0)
    }

    fn signal(&self, name: &str) -> Outcome {
        let signal = match name {
            "stop" => SIGTERM,
            "quit" => SIGQUIT,
            "reload" => SIGHUP,
            "reopen" => SIGUSR1,
            _ => return Err(format!("nginx: invalid option: \"-s {name}\"")),
        };
        let file = pid_file(&self.read().map_err(|error| self.report("emerg", &error))?);
        self.report("notice", "signal process started");
        let pid = fs::read_to_string(&file)
            .map_err(|error| self.report("error", &failed("open", &file, &error)))?;
        let failed = |error| {
            format!(
                "kill({}, {}) failed {}",
                pid.trim(),
                signal as i32,
                errno(&error)
            )
        };
        process::signal(&pid, signal).map_err(|error| self.report("alert", &failed(error)))?;
        Ok(0)
    }

    fn serve(&self) -> Outcome {
        let signals = Signals::block(&[SIGHUP, SIGQUIT, SIGUSR1]);
        let config = self.read()?;
        if config.top().value("daemon") != Some("off")
            && let Some(outcome) = process::daemonize()
        {
            return outcome;
        }
        let (mut server, pid_file) = (Server::default(), pid_file(&config));
        let mut config = activate(config, &mut server)?;
        fs::write(&pid_file, format!("{}\n", std::process::id()))
            .map_err(|error| failed("open", &pid_file, &error))?;
        process::notify_ready();
        let notice = |config: &Config, message: &str| config.log(&config.top(), "notice", message);
        notice(
            &config,
            &format!("nginx/{} (built into kubedrill)", version()),
        );
        notice(&config, "start worker processes");
        loop {
            let signal = signals.next();
            let action = match signal {
                SIGHUP | SIGUSR1 => "reconfiguring",
                SIGQUIT => "shutting down",
                _ => "exiting",
            };
            notice(
                &config,
                &format!("signal {} ({signal}) received, {action}", signal as i32),
            );
            match signal {
                SIGHUP | SIGUSR1 => match self.read().and_then(|new| activate(new, &mut server)) {
                    Ok(new) => config = new,
                    Err(error) => config.log(&config.top(), "emerg", &error),
                },
                SIGQUIT => break server.drain(),
                _ => break,
            }
        }
        notice(&config, "exit");
        let _ = fs::remove_file(pid_file);
        Ok(0)
    }
}

fn activate(mut config: Config, server: &mut Server) -> Result<Arc<Config>, String> {
    config.open_files()?;
    let config = Arc::new(config);
    let served = server.serve(&config.addresses(), config.clone());
    served.map_err(|(address, error)| format!("bind() to {address} failed {}", errno(&error)))?;
    Ok(config)
}
