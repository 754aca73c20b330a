//! Parses unit files for services, sockets and timers (systemd.unit(5), systemd.service(5)).

mod calendar;
mod condition;
mod parse;
mod socket;
mod specifiers;
mod timer;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use posix::glob::is_pattern;
use sandbox::{Error, Result};

pub(super) use condition::Condition;
use socket::Socket;
pub(super) use timer::Timer;

/// The unit search path, in order of precedence.
pub(super) const PATHS: [&str; 4] = [
    "/etc/systemd/system",
    "/run/systemd/system",
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
];

/// Type=: when a service counts as started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Type {
    /// At once.
    Simple,
    /// When its program was executed.
    Exec,
    /// When it says READY=1.
    Notify,
    /// When its program has ended.
    Oneshot,
    /// When its program has ended and left a daemon behind.
    Forking,
}

impl Type {
    /// The value as written in a unit file.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Type::Simple => "simple",
            Type::Exec => "exec",
            Type::Notify => "notify",
            Type::Oneshot => "oneshot",
            Type::Forking => "forking",
        }
    }
}

/// Restart=
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Restart {
    No,
    Always,
    OnSuccess,
    OnFailure,
    OnAbnormal,
    OnAbort,
}

impl Restart {
    /// The value as written in a unit file.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Restart::No => "no",
            Restart::Always => "always",
            Restart::OnSuccess => "on-success",
            Restart::OnFailure => "on-failure",
            Restart::OnAbnormal => "on-abnormal",
            Restart::OnAbort => "on-abort",
        }
    }
}

/// KillMode=. Except with `ControlGroup`, only the main process gets the first signal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum KillMode {
    ControlGroup,
    Mixed,
    Process,
}

impl KillMode {
    /// The value as written in a unit file.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            KillMode::ControlGroup => "control-group",
            KillMode::Mixed => "mixed",
            KillMode::Process => "process",
        }
    }
}

/// A command of a unit before its variables are replaced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Command {
    /// The words, quotes removed.
    pub(super) words: Vec<String>,
    /// `-`: a failure counts as success.
    pub(super) ignore_failure: bool,
    /// `@`: the second word is argv[0].
    pub(super) own_argv0: bool,
    /// `:`: variables are not replaced.
    pub(super) literal: bool,
    /// `+`, `!`: run as root whatever User= says.
    pub(super) privileged: bool,
}

/// A loaded service.
#[derive(Debug, Clone)]
pub(super) struct Unit {
    pub(super) name: String,
    pub(super) path: PathBuf,
    pub(super) drop_ins: Vec<PathBuf>,
    /// The modification time of each file when it was loaded, for detecting changes.
    pub(super) read: Vec<(PathBuf, Option<SystemTime>)>,
    pub(super) description: String,
    pub(super) documentation: Vec<String>,
    pub(super) after: Vec<String>,
    pub(super) wants: Vec<String>,
    /// Requires= and BindsTo=.
    pub(super) requires: Vec<String>,
    pub(super) part_of: Vec<String>,
    pub(super) conditions: Vec<Condition>,
    /// Also=: the units that are enabled with it.
    pub(super) also: Vec<String>,
    pub(super) wanted_by: Vec<String>,
    pub(super) required_by: Vec<String>,
    pub(super) aliases: Vec<String>,
    pub(super) kind: Type,
    pub(super) start_pre: Vec<Command>,
    pub(super) start: Vec<Command>,
    pub(super) start_post: Vec<Command>,
    pub(super) stop: Vec<Command>,
    pub(super) stop_post: Vec<Command>,
    pub(super) reload: Vec<Command>,
    pub(super) restart: Restart,
    pub(super) restart_delay: Duration,
    /// `None` means no timeout.
    pub(super) start_timeout: Option<Duration>,
    pub(super) stop_timeout: Option<Duration>,
    pub(super) start_limit: Option<(Duration, u32)>,
    pub(super) user: Option<String>,
    pub(super) group: Option<String>,
    pub(super) environment: Vec<(String, String)>,
    /// EnvironmentFile=: each path, and whether it is optional.
    pub(super) environment_files: Vec<(PathBuf, bool)>,
    pub(super) directory: Option<PathBuf>,
    pub(super) remain_after_exit: bool,
    /// PIDFile=, for forking services.
    pub(super) pid_file: Option<PathBuf>,
    pub(super) identifier: Option<String>,
    pub(super) kill_signal: i32,
    pub(super) kill_mode: KillMode,
    pub(super) open_files: Option<u64>,
    /// Directories to create for it: RuntimeDirectory=, StateDirectory= and so on.
    pub(super) directories: Vec<PathBuf>,
    /// The `[Timer]` section.
    pub(super) timer: Timer,
    /// The `[Socket]` section.
    pub(super) socket: Socket,
    pub(super) masked: bool,
    /// The lines that were ignored, for the journal.
    pub(super) warnings: Vec<String>,
    /// The bad setting that keeps the unit from starting.
    pub(super) refused: Option<String>,
}

/// Appends `.service` unless the name has a unit suffix or is a glob.
pub(super) fn full_name(name: &str) -> String {
    let kinds = [
        ".service", ".target", ".timer", ".socket", ".mount", ".path", ".slice", ".scope", ".swap",
    ];
    if is_pattern(name) || kinds.iter().any(|kind| name.ends_with(kind)) {
        name.to_owned()
    } else {
        format!("{name}.service")
    }
}

fn template_of(name: &str) -> Option<String> {
    let (base, rest) = name.split_once('@')?;
    Some(format!("{base}@.{}", rest.rsplit_once('.')?.1))
}

/// Finds a unit's file. An instance falls back to its template, `name@.service`.
pub(super) fn find(name: &str) -> Option<PathBuf> {
    find_among(name, |_| true)
}

fn find_among(name: &str, counts: fn(&Path) -> bool) -> Option<PathBuf> {
    // Any user can ask init about a name, so it must not lead to a file of their choice.
    if name.contains('/') {
        return None;
    }
    [Some(name.to_owned()), template_of(name)]
        .into_iter()
        .flatten()
        .find_map(|name| {
            PATHS
                .iter()
                .map(|dir| Path::new(dir).join(&name))
                .find(|path| path.exists() && counts(path))
        })
}

fn find_drop_ins(name: &str, counts: fn(&Path) -> bool) -> Vec<PathBuf> {
    let names = || [name.to_owned()].into_iter().chain(template_of(name));
    let mut found: Vec<PathBuf> = PATHS
        .iter()
        .flat_map(|dir| names().map(move |name| format!("{dir}/{name}.d")))
        .filter_map(|dir| fs::read_dir(dir).ok())
        .flat_map(|entries| entries.flatten().map(|entry| entry.path()))
        .filter(|path| {
            path.extension()
                .is_some_and(|extension| extension == "conf")
                && counts(path)
        })
        .collect();
    // A drop-in overrides those of the same name in later directories.
    let mut names: Vec<_> = Vec::new();
    found.retain(|path| {
        let name = path.file_name().map(ToOwned::to_owned);
        let fresh = !names.contains(&name);
        names.push(name);
        fresh
    });
    found.sort_by_key(|path| path.file_name().map(ToOwned::to_owned));
    found
}

pub(super) fn changed_at(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|found| found.modified()).ok()
}

impl Unit {
    /// Loads a service with its drop-ins; `None` if there is no such file.
    pub(super) fn load(name: &str) -> Result<Option<Unit>> {
        Self::load_from(name, |_| true)
    }

    /// Like [`Self::load`], but only from the files that `counts` accepts.
    pub(super) fn load_from(name: &str, counts: fn(&Path) -> bool) -> Result<Option<Unit>> {
        let Some(path) = find_among(name, counts) else {
            return Ok(None);
        };
        let drop_ins = find_drop_ins(name, counts);
        let mut unit = Unit::empty(name, path.clone());
        if fs::read_link(&path).is_ok_and(|target| target == Path::new("/dev/null")) {
            return Ok(Some(Unit {
                masked: true,
                drop_ins,
                ..unit
            }));
        }
        for file in std::iter::once(&path).chain(&drop_ins) {
            unit.read.push((file.clone(), changed_at(file)));
            let text = fs::read_to_string(file).map_err(|error| {
                Error::Unit(format!("could not read {}: {error}", file.display()))
            })?;
            unit.parse(&text);
        }
        unit.drop_ins = drop_ins;
        unit.refused = unit.refused.take().or_else(|| unit.bad_setting());
        Ok(Some(unit))
    }

    /// The units that drop-ins make a built-in target want or require.
    pub(super) fn added_to_target(name: &str) -> Vec<String> {
        let mut target = Unit::empty(name, PathBuf::new());
        for file in find_drop_ins(name, |path| path.is_file() && !path.starts_with("/run")) {
            target.parse(&fs::read_to_string(file).unwrap_or_default());
        }
        [target.wants, target.requires].concat()
    }

    fn bad_setting(&self) -> Option<String> {
        let reason = match self.name.rsplit('.').next()? {
            "service" if self.start.is_empty() && self.stop.is_empty() => {
                "Service has no ExecStart=, ExecStop=, or SuccessAction=."
            }
            "service" if self.start.len() > 1 && self.kind != Type::Oneshot => {
                "Service has more than one ExecStart= setting, which is only allowed for \
                 Type=oneshot services."
            }
            "timer" if !self.timer.is_set() => match &self.timer.error {
                Some(error) => return Some(error.clone()),
                None => "Timer unit lacks value setting.",
            },
            "socket" => match &self.socket.unsupported {
                Some(setting) => &format!("{setting} is not supported by this init."),
                None if self.socket.addresses.is_empty() => "Unit has no Listen setting.",
                None => return None,
            },
            "service" | "timer" | "target" => return None,
            _ => "Only services, sockets and timers can be run by this init.",
        };
        Some(format!("{reason} Refusing."))
    }

    /// Its name and description, as in the journal.
    pub(super) fn title(&self) -> String {
        match self.description == self.name {
            true => self.name.clone(),
            false => format!("{} - {}", self.name, self.description),
        }
    }

    /// systemd's LoadState.
    pub(super) fn load_state(&self) -> &'static str {
        match self.refused {
            _ if self.masked => "masked",
            Some(_) => "bad-setting",
            None => "loaded",
        }
    }

    /// Whether any of its files has changed since it was loaded.
    pub(super) fn is_outdated(&self) -> bool {
        self.read
            .iter()
            .any(|(path, then)| changed_at(path) != *then)
            || find(&self.name).as_ref() != Some(&self.path)
            || find_drop_ins(&self.name, |_| true) != self.drop_ins
    }

    fn empty(name: &str, path: PathBuf) -> Unit {
        Unit {
            name: name.to_owned(),
            path,
            drop_ins: Vec::new(),
            read: Vec::new(),
            description: name.to_owned(),
            documentation: Vec::new(),
            after: Vec::new(),
            wants: Vec::new(),
            requires: Vec::new(),
            part_of: Vec::new(),
            conditions: Vec::new(),
            also: Vec::new(),
            wanted_by: Vec::new(),
            required_by: Vec::new(),
            aliases: Vec::new(),
            kind: Type::Simple,
            start_pre: Vec::new(),
            start: Vec::new(),
            start_post: Vec::new(),
            stop: Vec::new(),
            stop_post: Vec::new(),
            reload: Vec::new(),
            restart: Restart::No,
            restart_delay: Duration::from_millis(100),
            start_timeout: Some(Duration::from_secs(90)),
            stop_timeout: Some(Duration::from_secs(90)),
            start_limit: Some((Duration::from_secs(10), 5)),
            user: None,
            group: None,
            environment: Vec::new(),
            environment_files: Vec::new(),
            directory: None,
            remain_after_exit: false,
            pid_file: None,
            identifier: None,
            kill_signal: libc::SIGTERM,
            kill_mode: KillMode::ControlGroup,
            open_files: None,
            directories: Vec::new(),
            timer: Timer::default(),
            socket: Socket::default(),
            masked: false,
            warnings: Vec::new(),
            refused: None,
        }
    }
}

#[cfg(test)]
mod tests;
