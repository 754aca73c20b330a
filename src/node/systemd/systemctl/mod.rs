//! The `systemctl` program: the subset that a cluster operator needs, with systemd's messages.

mod edit;
mod files;
mod properties;
mod show;
mod system;
mod width;

use std::io::IsTerminal as _;

use node_tools::options::{missing_value, unknown_option};
use posix::getopt::Parser;
use posix::glob::{is_pattern, matches};
use sandbox::{Error, Result};

use super::manager::{JobResult, Refusal};
use super::protocol::{Request, Response, UnitInfo, send_request};
use super::unit::full_name;

/// The command-line options.
#[derive(Debug, Default)]
struct Options {
    now: bool,
    no_block: bool,
    no_pager: bool,
    no_legend: bool,
    plain: bool,
    quiet: bool,
    all: bool,
    force: bool,
    full: bool,
    value: bool,
    lines: Option<usize>,
    properties: Vec<String>,
    states: Vec<String>,
    types: Vec<String>,
    signal: Option<String>,
    /// For `edit`.
    drop_in: Option<String>,
    stdin: bool,
}

impl Options {
    /// Whether a unit matches `--type`.
    fn is_of_type(&self, name: &str) -> bool {
        let kind = name.rsplit_once('.').map_or("", |(_, kind)| kind);
        self.types.is_empty() || self.types.iter().any(|one| one == kind)
    }
}

const HELP: &str = include_str!("help.txt").trim_ascii_end();

/// The entry point.
pub fn run(words: &[String]) -> posix::Outcome {
    let (options, words) = match parse(words) {
        Err(text) if text.is_empty() => {
            println!("{HELP}");
            return Ok(0);
        }
        parsed => parsed?,
    };
    let verb = words.first().map_or("list-units", String::as_str);
    let name = |word: &String| match word.parse() {
        Ok(pid) if verb == "status" => unit_of_process(pid),
        _ => Ok(full_name(word)),
    };
    let units = words.iter().skip(1).map(name).collect::<Result<_, _>>()?;
    let outcome = expand(verb, units).and_then(|units| match units {
        Some(units) => dispatch(verb, &units, &options),
        None => Ok(if verb == "is-active" { 3 } else { 0 }),
    });
    outcome.map_err(|error| error.to_string())
}

fn unit_of_process(pid: i32) -> Result<String, String> {
    let mut units = all_units().map_err(|error| error.to_string())?.into_iter();
    let found = units.find(|(_, info)| info.processes.contains(&pid));
    found.map(|(name, _)| name).ok_or_else(|| {
        format!("Failed to get unit for PID {pid}: PID {pid} does not belong to any loaded unit.")
    })
}

/// The `service` program: `systemctl` with its arguments swapped. Source: `service.in` in Debian's
/// init-system-helpers 1.66.
pub fn run_service(words: &[String]) -> posix::Outcome {
    const USAGE: &str =
        "Usage: service < option > | --status-all | [ service_name [ command | --full-restart ] ]";
    let words: Vec<&str> = words.iter().map(AsRef::as_ref).collect();
    let asked: &[&str] = match words[..] {
        ["-h" | "--help", ..] => {
            println!("{USAGE}");
            return Ok(0);
        }
        ["--status-all", ..] => &["list-units", "--type=service", "--all"],
        [name, "--full-restart"] => &["restart", name],
        [name, "force-reload"] => &["reload-or-restart", name],
        [name, command] => &[command, name],
        _ => return Err(USAGE.to_owned()),
    };
    run(&Vec::from_iter(asked.iter().map(|word| word.to_string())))
}

/// Expands globs to the loaded units they match, except for the `list-` commands, which do their
/// own matching. `None` if no unit is left.
fn expand(verb: &str, units: Vec<String>) -> Result<Option<Vec<String>>> {
    let lists = ["list-units", "list-unit-files", "list-timers"].contains(&verb);
    if lists || !units.iter().any(|name| is_pattern(name)) {
        return Ok(Some(units));
    }
    let loaded = all_units()?;
    let mut found = Vec::new();
    for name in units {
        if !is_pattern(&name) {
            found.push(name);
            continue;
        }
        let matching = loaded.iter().filter(|(unit, _)| matches(&name, unit));
        found.extend(matching.map(|(unit, _)| unit.clone()));
    }
    Ok((!found.is_empty()).then_some(found))
}

fn parse(words: &[String]) -> Result<(Options, Vec<String>), String> {
    let (mut options, mut parser) = (Options::default(), Parser::new(words));
    while let Some(name) = parser.next_option() {
        let missing = || missing_value("systemctl", &name);
        let mut argument = || parser.value().map(str::to_owned).ok_or_else(missing);
        let list = |text: String| text.split(',').map(str::to_owned).collect::<Vec<_>>();
        match name.as_str() {
            "--now" => options.now = true,
            "--no-block" => options.no_block = true,
            "--no-pager" => options.no_pager = true,
            "--no-legend" => options.no_legend = true,
            "--plain" => options.plain = true,
            "-q" | "--quiet" => options.quiet = true,
            "-a" | "--all" => options.all = true,
            "-f" | "--force" => options.force = true,
            "-l" | "--full" => options.full = true,
            "--value" => options.value = true,
            "--system" | "--no-ask-password" | "--no-warn" | "--no-reload" | "-i" => {}
            "-n" | "--lines" => {
                let text = argument()?;
                options.lines = Some(
                    text.parse()
                        .map_err(|_| format!("Failed to parse lines '{text}'"))?,
                );
            }
            "-p" | "--property" => options.properties.extend(list(argument()?)),
            "-P" => {
                options.value = true;
                options.properties.extend(list(argument()?));
            }
            "--state" => options.states.extend(list(argument()?)),
            "-t" | "--type" => options.types.extend(list(argument()?)),
            "--drop-in" => options.drop_in = Some(argument()?),
            "--stdin" => options.stdin = true,
            "-s" | "--signal" => options.signal = Some(argument()?),
            "--failed" => options.states.push("failed".to_owned()),
            "-h" | "--help" => return Err(String::new()),
            "--version" => return Err("this node runs kubedrill's init, not systemd".to_owned()),
            other => return Err(unknown_option("systemctl", other)),
        }
    }
    Ok((options, parser.operands))
}

const NEED_UNITS: &str = "start stop restart try-restart condrestart reload reload-or-restart kill \
    cat enable disable reenable mask unmask revert is-enabled is-active is-failed";

fn dispatch(verb: &str, units: &[String], options: &Options) -> Result<u8> {
    match verb {
        _ if units.is_empty() && NEED_UNITS.split(' ').any(|known| known == verb) => {
            Err(Error::Unit("Too few arguments.".to_owned()))
        }
        "daemon-reload" | "daemon-reexec" if !units.is_empty() => {
            Err(Error::Unit("Too many arguments.".to_owned()))
        }
        "start" | "stop" | "restart" | "try-restart" | "condrestart" | "reload"
        | "reload-or-restart" => {
            let verb = if verb == "condrestart" {
                "try-restart"
            } else {
                verb
            };
            jobs(verb, units, options)
        }
        "kill" => kill(units, options),
        "status" => show::status(units, options),
        "show" => properties::show(units, options),
        "list-units" => show::list(units, options),
        "list-unit-files" => files::list(units, options),
        "is-active" | "is-failed" => show::check(verb, units, options),
        "cat" => files::cat(units),
        "enable" | "disable" | "reenable" | "mask" | "unmask" | "revert" => {
            let code = files::change(verb, units, options)?;
            send_request(&Request::DaemonReload)?;
            match verb {
                _ if code != 0 || !options.now => Ok(code),
                "enable" | "reenable" => jobs("start", units, options),
                "disable" | "mask" => jobs("stop", units, options),
                _ => Ok(0),
            }
        }
        "is-enabled" => files::is_enabled(units, options),
        "daemon-reload" | "daemon-reexec" => send_request(&Request::DaemonReload).map(|_| 0),
        "reset-failed" => {
            require_loaded(units, "reset failed state of")?;
            let units = units.to_vec();
            send_request(&Request::ResetFailed { units }).map(|_| 0)
        }
        "is-system-running" => {
            let failed = all_units()?.iter().any(|(_, info)| info.active == "failed");
            println!("{}", if failed { "degraded" } else { "running" });
            Ok(u8::from(failed))
        }
        "get-default" => {
            println!("multi-user.target");
            Ok(0)
        }
        "reboot" | "poweroff" | "halt" => send_request(&Request::Shutdown {
            reboot: verb == "reboot",
        })
        .map(|_| 0),
        "list-timers" => show::timers(units, options),
        "edit" => {
            let code = edit::run(units, options)?;
            send_request(&Request::DaemonReload)?;
            Ok(code)
        }
        "set-property" | "list-sockets" | "list-jobs" | "list-dependencies" | "isolate"
        | "set-default" | "link" | "preset" | "set-environment" | "show-environment"
        | "unset-environment" | "import-environment" | "freeze" | "thaw" | "clean" | "bind" => {
            Err(Error::Unit(format!(
                "systemctl {verb} is not supported by this node's init."
            )))
        }
        other => Err(Error::Unit(format!("Unknown command verb {other}."))),
    }
}

fn all_units() -> Result<Vec<(String, UnitInfo)>> {
    match send_request(&Request::Show { units: Vec::new() })? {
        Response::Units(units) => Ok(units
            .into_iter()
            .filter_map(|(name, info)| Some((name, info?)))
            .collect()),
        _ => Err(Error::Unit("unexpected response from init".to_owned())),
    }
}

fn infos(units: &[String]) -> Result<Vec<(String, Option<UnitInfo>)>> {
    match send_request(&Request::Show {
        units: units.to_vec(),
    })? {
        Response::Units(mut units) => {
            system::reach_targets(&mut units);
            Ok(units)
        }
        _ => Err(Error::Unit("unexpected response from init".to_owned())),
    }
}

fn jobs(verb: &str, units: &[String], options: &Options) -> Result<u8> {
    for (name, info) in infos(units)? {
        if info.is_some_and(|info| info.outdated) {
            warn_outdated(&name);
        }
    }
    let request = Request::Job {
        verb: verb.to_owned(),
        units: units.to_vec(),
        wait: !options.no_block,
    };
    let Response::Jobs(jobs) = send_request(&request)? else {
        return Err(Error::Unit("unexpected response from init".to_owned()));
    };
    let codes = jobs
        .iter()
        .map(|(name, outcome)| report(verb, name, outcome));
    Ok(codes.max().unwrap_or(0))
}

/// Prints why a job failed, and returns the exit status for it.
fn report(verb: &str, name: &str, outcome: &JobResult) -> u8 {
    let failed = format!("Failed to {verb} {name}:");
    let (code, text) = match outcome {
        JobResult::Done => return 0,
        JobResult::NotFound => (
            5,
            format!("{failed} Unit {name} not {}.", missing_state(verb)),
        ),
        JobResult::Missing(other) => (5, format!("{failed} Unit {other} not found.")),
        JobResult::Refused(why @ Refusal::NotActive(_)) => (1, why.to_string()),
        JobResult::Refused(why @ Refusal::NoReloadCommand(_)) => (3, format!("{failed} {why}")),
        JobResult::Refused(why @ (Refusal::BadSetting(_) | Refusal::NoInstance(_))) => {
            let hint = format!("See system logs and 'systemctl status {name}' for details.");
            (1, format!("{failed} {why}\n{hint}"))
        }
        JobResult::Refused(why) => (1, format!("{failed} {why}")),
        JobResult::Failed(result) => (1, describe_failure(name, result)),
    };
    eprintln!("{text}");
    code
}

fn describe_failure(name: &str, result: &str) -> String {
    let why = match result {
        "dependency" => {
            return format!(
                "A dependency job for {name} failed. See 'journalctl -xe' for details."
            );
        }
        "exit-code" => " because the control process exited with error code",
        "signal" => " because a fatal signal was delivered to the control process",
        "timeout" => " because a timeout was exceeded",
        "protocol" => {
            " because the service did not take the steps required by its unit configuration"
        }
        "resources" => " because of unavailable resources or another system error",
        "start-limit-hit" => " because start of the service was attempted too often",
        _ => "",
    };
    let hint = match result {
        "start-limit-hit" => format!(
            "To force a start use \"systemctl reset-failed {name}\"\n\
             followed by \"systemctl start {name}\" again."
        ),
        _ => format!("See \"systemctl status {name}\" and \"journalctl -xeu {name}\" for details."),
    };
    format!("Job for {name} failed{why}.\n{hint}")
}

fn missing_state(verb: &str) -> &'static str {
    // For `stop`, systemd says "not loaded".
    if verb == "stop" { "loaded" } else { "found" }
}

fn warn_outdated(name: &str) {
    eprintln!(
        "Warning: The unit file, source configuration file or drop-ins of {name} changed on disk. \
         Run 'systemctl daemon-reload' to reload units."
    );
}

fn require_loaded(units: &[String], action: &str) -> Result<()> {
    match infos(units)?.iter().find(|(_, info)| info.is_none()) {
        Some((name, _)) => Err(Error::Unit(format!(
            "Failed to {action} unit {name}: Unit {name} not loaded."
        ))),
        None => Ok(()),
    }
}

fn kill(units: &[String], options: &Options) -> Result<u8> {
    require_loaded(units, "kill")?;
    let text = options.signal.as_deref().unwrap_or("SIGTERM");
    let name = if text.starts_with("SIG") {
        text.to_owned()
    } else {
        format!("SIG{text}")
    };
    let signal = text
        .parse::<i32>()
        .ok()
        .or_else(|| {
            name.parse::<nix::sys::signal::Signal>()
                .ok()
                .map(|signal| signal as i32)
        })
        .ok_or_else(|| Error::Unit(format!("Failed to parse signal string {text}.")))?;
    send_request(&Request::Kill {
        units: units.to_vec(),
        signal,
    })
    .map(|_| 0)
}

/// Whether to mark states with colours.
fn uses_colours() -> bool {
    std::io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none()
}
