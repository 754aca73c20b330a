//! The `etcd` program: sets up flags, logging, listeners and signals, and runs the member.

mod auto_tls;
mod discovery;
mod host;
mod ports;
mod serving;
mod startup_log;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, ffi::OsString, fs, process::ExitCode};

use etcd_server::{
    info,
    log::{self, Level},
    warn,
};
use serde_json::Value;
use signal_hook::{
    consts::{SIGINT, SIGTERM},
    low_level::emulate_default_handler,
};

use crate::flags::{self, Action, EnvNote, Invalid, Options, ParseError, Values};

/// Runs a member or a proxy until it is told to stop. `args[0]` is the program's name.
///
/// The exit status is etcd's: 0 after `--version`, `--help` or when the member was removed from its
/// cluster, 2 for invalid flags, 1 for all other errors. After SIGTERM or SIGINT, the process shuts
/// down and then dies of that signal (or exits with 0 as PID 1).
#[must_use]
pub fn run(args: Vec<OsString>) -> ExitCode {
    if let Some(code) = etcd_legacy::proxy::run(&args) {
        return code;
    }
    let args: Vec<String> = args
        .into_iter()
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    match configure(&args) {
        Configured::Run(options) => start(&options),
        Configured::Done(code) => code,
    }
}

enum Configured {
    Run(Box<Options>),
    Done(ExitCode),
}

fn configure(args: &[String]) -> Configured {
    // Until the flags say otherwise, everything from info upward goes to standard error.
    let _ = log::install(Level::Info, &[log::Output::Stderr]);
    let words = args.get(1..).unwrap_or_default();

    let values = match flags::command_line(words) {
        Ok(Action::Run(values)) => Ok(values),
        Ok(Action::Help) => {
            eprintln!("{}", flags::USAGE);
            println!("{}", flags::help());
            return Configured::Done(ExitCode::SUCCESS);
        }
        Err(ParseError::Usage(text)) => {
            eprintln!("{text}\n{}", flags::USAGE);
            return Configured::Done(ExitCode::from(2));
        }
        Err(ParseError::Stray(word)) if etcd_version::since_3_6() => {
            Err(format!("{word:?} is not a valid flag"))
        }
        Err(ParseError::Stray(word)) => Err(format!("'{word}' is not a valid flag")),
    };
    if let Ok(values) = &values
        && values.bool("version")
    {
        print_version();
        return Configured::Done(ExitCode::SUCCESS);
    }
    let read = values.and_then(read_settings).map_err(Invalid::Other);
    let options = read.and_then(|mut values| {
        start_logging(&mut values)?;
        let host = host::default_host();
        let used = match &host {
            Ok(host) => values.advertise(host)?,
            Err(_) => false,
        };
        Ok((Options::from_values(&values)?, host, used))
    });
    if let Ok((options, ..)) = &options {
        log_warnings(&options.warnings);
    }
    info!("etcdmain/etcd.go:73", "Running: ", "args" => args);
    match options {
        Ok((options, host, used)) => {
            match host {
                Ok(host) if used => {
                    info!("etcdmain/etcd.go:94", "detected default host for advertise", "host" => host);
                }
                Ok(_) => {}
                Err(error) => {
                    info!("etcdmain/etcd.go:100", "failed to detect default host", "error" => error);
                }
            }
            Configured::Run(Box::new(options))
        }
        Err(invalid) => {
            let error = invalid.to_string();
            warn!("etcdmain/etcd.go:75", "failed to verify flags", "error" => error);
            if matches!(invalid, Invalid::NoAdvertiseUrls) {
                warn!("etcdmain/etcd.go:78", "advertise client URLs are not set", "error" => error);
            }
            Configured::Done(ExitCode::FAILURE)
        }
    }
}

/// Sets up the log, and warns there about deprecated flags.
fn start_logging(values: &mut Values) -> Result<(), String> {
    let warnings = flags::translate(values)?;
    let logging = flags::logging(values)?;
    log::install(logging.level, &logging.outputs).map_err(|error| error.to_string())?;
    if values.text("log-format") == "console" {
        log::use_console_format();
    }
    for warning in &warnings {
        warn!("etcdmain/config.go:270", warning);
    }
    Ok(())
}

fn log_warnings(warnings: &[(&'static str, String)]) {
    for (caller, text) in warnings {
        warn!(caller, text);
    }
}

fn print_version() {
    println!("etcd Version: {}", etcd_version::version());
    println!("Git SHA: kubedrill-{}", env!("CARGO_PKG_VERSION"));
    println!("Go Version: none (Rust)");
    println!("Go OS/Arch: {}/{}", std::env::consts::OS, go::ARCH);
}

/// Takes the configuration file, or else the environment, into account.
fn read_settings(mut values: Values) -> Result<Values, String> {
    let env: BTreeMap<String, String> = std::env::vars_os()
        .map(|(key, value)| {
            (
                key.to_string_lossy().into_owned(),
                value.to_string_lossy().into_owned(),
            )
        })
        .collect();
    let mut path = values.text("config-file").to_owned();
    if path.is_empty() {
        path = env.get("ETCD_CONFIG_FILE").cloned().unwrap_or_default();
    }
    if path.is_empty() {
        log_env_notes(flags::environment(&mut values, &env)?)?;
        return Ok(values);
    }
    let text =
        fs::read_to_string(&path).map_err(|error| format!("open {path}: {}", go::errno(&error)))?;
    let (values, unknown) = flags::parse_file(&text)?;
    for key in unknown {
        warn!("embed/config.go:545", "found an unknown key in the configuration file", "path" => path, "key" => key);
    }
    info!(
        "etcdmain/config.go:374",
        "loaded server configuration, other configuration command line flags and environment variables will be ignored if provided",
        "path" => path,
    );
    Ok(values)
}

fn log_env_notes(notes: Vec<EnvNote>) -> Result<(), String> {
    for note in notes {
        match note {
            EnvNote::Used(name, value) => info!(
                "flags/flag.go:113", "recognized and used environment variable",
                "variable-name" => name, "variable-value" => value,
            ),
            EnvNote::Version(value) => warn!(
                "etcdmain/config.go:399", "cannot set special environment variable",
                "key" => "ETCD_VERSION", "value" => value,
            ),
            EnvNote::Unknown(variable) => warn!(
                "flags/flag.go:93", "unrecognized environment variable",
                "environment-variable" => variable,
            ),
            EnvNote::Shadowed(name) => {
                fatal(
                    "flags/flag.go:85",
                    "conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))",
                    &[("environment-variable", log::field(&name))],
                );
                return Err(format!(
                    "the environment variable {name} and its flag are both set"
                ));
            }
        }
    }
    Ok(())
}

fn fatal(caller: &str, message: &str, fields: &[(&str, Value)]) {
    log::write(Level::Fatal, None, caller, message, fields);
}

fn start(options: &Options) -> ExitCode {
    if options.data_dir_defaulted {
        warn!(
            "etcdmain/etcd.go:107", "'data-dir' was empty; using default",
            "data-dir" => options.server.data_dir.display().to_string(),
        );
    }
    let initialized = match inspect_data_dir(options) {
        Ok(initialized) => initialized,
        Err(code) => return code,
    };
    let runtime = match tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_name("etcd")
        .build()
    {
        Ok(runtime) => runtime,
        Err(error) => {
            fatal(
                "etcdmain/etcd.go:204",
                "discovery failed",
                &[("error", log::field(error.to_string()))],
            );
            return ExitCode::FAILURE;
        }
    };
    let code = runtime.block_on(serving::serve(options, initialized));
    // A long read on a blocking thread must not delay shutdown.
    runtime.shutdown_timeout(std::time::Duration::from_secs(1));
    for signal in [SIGINT, SIGTERM] {
        if code == ExitCode::from(128 + signal as u8) {
            // Shells and systemd tell death by a signal from an exit status.
            let _ = emulate_default_handler(signal);
        }
    }
    code
}

/// Returns whether the data directory already holds a member, and warns about unexpected files.
fn inspect_data_dir(options: &Options) -> Result<bool, ExitCode> {
    let dir = options.server.data_dir.display().to_string();
    let entries = match fs::read_dir(&options.server.data_dir) {
        Ok(entries) => entries,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(false),
        Err(error) => {
            let error = format!("open {dir}: {}", go::errno(&error));
            let fields = [("dir", log::field(&dir)), ("error", log::field(error))];
            fatal(
                "etcdmain/etcd.go:433",
                "failed to list data directory",
                &fields,
            );
            return Err(ExitCode::FAILURE);
        }
    };
    let (mut member, mut proxy) = (false, false);
    for entry in entries.flatten() {
        match entry.file_name().to_string_lossy().as_ref() {
            "member" => member = true,
            "proxy" => proxy = true,
            other => warn!(
                "etcdmain/etcd.go:446", "found invalid file under data directory",
                "filename" => other, "data-dir" => dir,
            ),
        }
    }
    if member && proxy {
        fatal(
            "etcdmain/etcd.go:455",
            "invalid datadir; both member and proxy directories exist",
            &[],
        );
        return Err(ExitCode::FAILURE);
    }
    if proxy {
        let message =
            "the data directory belongs to a v2 proxy, which is not supported by this server";
        fatal(
            "etcdmain/etcd.go:125",
            message,
            &[("data-dir", log::field(&dir))],
        );
        return Err(ExitCode::FAILURE);
    }
    if member {
        info!(
            "etcdmain/etcd.go:116", "server has been already initialized",
            "data-dir" => dir, "dir-type" => "member",
        );
    }
    Ok(member)
}
