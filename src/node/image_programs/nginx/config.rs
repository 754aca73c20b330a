//! Validates the directives' arguments, and opens what they name.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, atomic::AtomicUsize};
use std::{fs, io, time::Duration};

use nix::unistd::{User, geteuid};
use regex_lite::{Regex, RegexBuilder};

use super::syntax::{Directive, Scope, failed};
use super::{hosts::Host, variables};
use crate::process::{self, Log};
use crate::web::client::Url;

const LEVELS: [&str; 8] = [
    "emerg", "alert", "crit", "error", "warn", "notice", "info", "debug",
];
const PROTOCOLS: [&str; 6] = ["SSLv2", "SSLv3", "TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];
pub(crate) const ACCESS_LOG: &str = "/var/log/nginx/access.log";
const COMBINED: &str = r#"$remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent "$http_referer" "$http_user_agent""#;

/// Servers that take turns.
pub(crate) struct Upstream {
    pub addresses: Vec<SocketAddr>,
    pub turn: AtomicUsize,
}

#[derive(Default)]
pub(crate) struct Config {
    pub main: Arc<Directive>,
    /// What relative paths start from, except for certificates.
    pub prefix: PathBuf,
    pub hosts: Vec<Host>,
    pub user: Option<User>,
    pub warnings: Vec<String>,
    /// These are keyed by their text in the configuration.
    pub logs: BTreeMap<String, Arc<Log>>,
    pub formats: BTreeMap<String, String>,
    pub upstreams: BTreeMap<String, Upstream>,
    pub regexes: BTreeMap<String, Regex>,
}

/// A location's modifier, which may be empty, and its pattern.
pub(crate) fn location(directive: &Directive) -> (&str, &str) {
    let first = directive.arg(0);
    if directive.args.len() == 2 {
        return (first, directive.arg(1));
    }
    first.split_at(
        ["=", "~*", "~"]
            .iter()
            .find(|modifier| first.starts_with(**modifier))
            .map_or(0, |modifier| modifier.len()),
    )
}

/// Whether `all`, an address or a CIDR range includes `ip`; `None` if the rule is malformed.
pub(crate) fn covers(rule: &str, ip: IpAddr) -> Option<bool> {
    if rule == "all" {
        return Some(true);
    }
    let network = rule.parse::<IpAddr>().map(ipnet::IpNet::from);
    Some(network.or_else(|_| rule.parse()).ok()?.contains(&ip))
}

pub(crate) fn duration(text: &str) -> Option<Duration> {
    let nanos = go::parse_duration(text).or_else(|_| go::parse_duration(&format!("{text}s")));
    Some(Duration::from_nanos(nanos.ok()?.try_into().ok()?))
}

impl Config {
    /// `dir` is that of the main file.
    pub(crate) fn new(main: Directive, prefix: &Path, dir: &Path) -> Result<Self, String> {
        let main = Arc::new(main);
        let mut config = Self {
            main: main.clone(),
            prefix: prefix.into(),
            ..Self::default()
        };
        config.formats.insert("combined".into(), COMBINED.into());
        if geteuid().is_root() {
            config.user = ["nginx", "nobody"]
                .iter()
                .find_map(|name| User::from_name(name).ok()?);
        }
        let top = Scope(vec![&main]);
        config.check_block(&top)?;
        variables::check(&main)?;
        if let Some(http) = main.child("http") {
            for server in http.all("server") {
                config.add_host(&top.with(http).with(server), dir)?;
            }
            config.check_certificates()?;
        }
        Ok(config)
    }

    pub(crate) fn top(&self) -> Scope<'_> {
        Scope(vec![&self.main])
    }

    fn check_block(&mut self, scope: &Scope<'_>) -> Result<(), String> {
        for directive in scope
            .block()
            .children
            .iter()
            .filter(|child| child.name != "types")
        {
            self.prepare(directive, scope)?;
            if let Some(problem) = argument_error(directive, scope.block()) {
                return Err(directive.error(&problem));
            }
            self.check_block(&scope.with(directive))?;
        }
        Ok(())
    }

    fn prepare(&mut self, directive: &Directive, scope: &Scope<'_>) -> Result<(), String> {
        let (name, first, second) = (directive.name.as_str(), directive.arg(0), directive.arg(1));
        match name {
            "user" if geteuid().is_root() => {
                let user = User::from_name(first).ok().flatten();
                self.user = Some(user.ok_or_else(|| directive.error(&format!("getpwnam(\"{first}\") failed")))?);
            }
            "user" => self.warnings.push(directive.error(
                "the \"user\" directive makes sense only if the master process runs with super-user privileges, ignored",
            )),
            "log_format" if second.starts_with("escape=") => return Err(directive.unsupported(second)),
            "log_format" => _ = self.formats.insert(first.into(), directive.args[1..].concat()),
            "access_log" | "error_log" if first.contains([':', '$']) => return Err(directive.unsupported(&format!("logging to {first}"))),
            "access_log" if directive.args.len() > 2 => return Err(directive.unsupported(directive.arg(2))),
            "access_log" if !second.is_empty() && !self.formats.contains_key(second) => {
                return Err(directive.error(&format!("unknown log format \"{second}\"")));
            }
            "location" => match location(directive) {
                ("~", pattern) => self.compile(pattern, directive)?,
                ("~*", pattern) => self.compile(&format!("(?i){pattern}"), directive)?,
                _ => {}
            },
            "rewrite" => self.compile(first, directive)?,
            "server_name" => {
                for pattern in directive.args.iter().filter_map(|name| name.strip_prefix('~')) {
                    self.compile(pattern, directive)?;
                }
            }
            "proxy_pass" if !first.contains('$') => {
                let url = Url::parse(first).ok_or_else(|| directive.error("invalid URL prefix"))?;
                if !scope.all("upstream").iter().any(|upstream| upstream.has(&url.authority)) {
                    self.add_upstream(first, url.resolve().ok_or_else(|| no_host(directive, &url.authority))?);
                }
            }
            "server" if !second.is_empty() => return Err(directive.unsupported(second)),
            "server" if !first.is_empty() => {
                let missing = || directive.error(&format!("host not found in upstream \"{first}\""));
                self.add_upstream(scope.block().arg(0), process::resolve(first, 80).ok_or_else(missing)?);
            }
            "ssl_ciphers" | "http2" | "gzip" | "charset" | "expires" | "resolver" if first != "off" => self.ignore(directive, name),
            _ => {}
        }
        Ok(())
    }

    pub(crate) fn ignore(&mut self, directive: &Directive, what: &str) {
        self.warnings
            .push(directive.error(&format!("kubedrill's built-in nginx ignores \"{what}\"")));
    }

    fn add_upstream(&mut self, name: &str, address: SocketAddr) {
        let empty = Upstream {
            addresses: Vec::new(),
            turn: AtomicUsize::new(0),
        };
        let addresses = &mut self.upstreams.entry(name.into()).or_insert(empty).addresses;
        if !addresses.contains(&address) {
            addresses.push(address);
        }
    }

    fn compile(&mut self, pattern: &str, directive: &Directive) -> Result<(), String> {
        let regex = RegexBuilder::new(pattern).build();
        let regex = regex.map_err(|error| {
            directive.unsupported(&format!("the pattern \"{pattern}\" ({error})"))
        })?;
        self.regexes.insert(pattern.into(), regex);
        Ok(())
    }

    /// Creates the temporary directories and opens the logs. This is where nginx fails on a
    /// read-only root or as another user.
    pub(crate) fn open_files(&mut self) -> Result<(), String> {
        let main = self.main.clone();
        main.child("events")
            .ok_or("no \"events\" section in configuration")?;
        for http in main.all("http") {
            for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"] {
                let default = format!("/var/cache/nginx/{}_temp", kind.trim_end_matches("_body"));
                let dir = self.prefix.join(
                    http.child(&format!("{kind}_temp_path"))
                        .map_or(&*default, |path| path.arg(0)),
                );
                match fs::create_dir(&dir) {
                    Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
                        return Err(failed("mkdir", &dir, &error));
                    }
                    _ => {}
                }
            }
        }
        self.open_logs(&Scope(vec![&main]))
    }

    fn open_logs(&mut self, scope: &Scope<'_>) -> Result<(), String> {
        let block = scope.block();
        let name = match (block.name.as_str(), block.arg(0)) {
            ("types", _) | ("access_log", "off") => return Ok(()),
            ("access_log" | "error_log", name) => Some(name),
            ("server", "") if scope.value("access_log").is_none() => Some(ACCESS_LOG),
            _ => None,
        };
        if let Some(name) = name {
            let path = self.prefix.join(if name == "stderr" {
                "/dev/stderr"
            } else {
                name
            });
            let log = Log::open(&path).map_err(|error| failed("open", &path, &error))?;
            self.logs.insert(name.into(), Arc::new(log));
        }
        block
            .children
            .iter()
            .try_for_each(|child| self.open_logs(&scope.with(child)))
    }

    /// Writes to the error logs of a scope.
    pub(crate) fn log(&self, scope: &Scope<'_>, level: &str, message: &str) {
        let rank = |level| LEVELS.iter().position(|known| *known == level).unwrap_or(3);
        let (line, logs) = (log_line(level, message), scope.all("error_log"));
        if logs.is_empty() && rank(level) <= rank("error") {
            eprintln!("{line}");
        }
        for log in logs.iter().filter(|log| rank(level) <= rank(log.arg(1))) {
            self.logs[log.arg(0)].line(&line);
        }
    }
}

pub(crate) fn log_line(level: &str, message: &str) -> String {
    let pid = std::process::id();
    format!(
        "{} [{level}] {pid}#{pid}: {message}",
        process::now("%Y/%m/%d %T")
    )
}

fn no_host(directive: &Directive, authority: &str) -> String {
    directive.error(
        &match authority.rsplit_once(':').unwrap_or((authority, "80")) {
            (host, port) if port.parse::<u16>().is_ok() => {
                format!("host not found in upstream \"{host}\"")
            }
            _ => format!("invalid port in upstream \"{authority}\""),
        },
    )
}

/// What is wrong with a directive's arguments.
fn argument_error(directive: &Directive, parent: &Directive) -> Option<String> {
    let (name, args) = (directive.name.as_str(), &directive.args);
    let [first, second, third] = [0, 1, 2].map(|index| directive.arg(index));
    let is_status = |text: &str| text.parse().is_ok_and(|status: u16| status < 1000);
    let invalid_value = || format!("\"{name}\" directive invalid value");
    Some(match name {
        "return" if !(is_status(first) || (args.len() == 1 && first.contains("://"))) => format!("invalid return code \"{first}\""),
        "error_log" if !second.is_empty() && !LEVELS.contains(&second) => format!("invalid log level \"{second}\""),
        "ssl_protocols" => format!("invalid value \"{}\"", args.iter().find(|arg| !PROTOCOLS.iter().any(|known| known.eq_ignore_ascii_case(arg)))?),
        "error_page" => format!("invalid value \"{}\"", args[..args.len() - 1].iter().find(|arg| *arg != "=" && !is_status(arg.trim_start_matches('=')))?),
        "allow" | "deny" if covers(first, [0; 4].into()).is_none() => format!("invalid parameter \"{first}\""),
        "add_header" if !matches!(third, "" | "always") => format!("invalid parameter \"{third}\""),
        "rewrite" if !matches!(third, "" | "last" | "break" | "redirect" | "permanent") => format!("invalid parameter \"{third}\""),
        "set" if !first.starts_with('$') => format!("invalid variable name \"{first}\""),
        "proxy_redirect" if first.starts_with('~') => process::unsupported("nginx", "a regular expression in \"proxy_redirect\""),
        "proxy_redirect" if args.len() == 1 && !matches!(first, "off" | "default") => format!("invalid parameter \"{first}\""),
        "upstream" if directive.child("server").is_none() => "no servers are inside upstream".into(),
        "client_max_body_size" if process::parse_bytes(first).is_none() => invalid_value(),
        "proxy_connect_timeout" | "proxy_read_timeout" if duration(first).is_none() => invalid_value(),
        "worker_processes" if first != "auto" && first.parse::<u32>().is_err() => invalid_value(),
        "proxy_pass" if parent.arg(0).starts_with(['~', '@']) && !first.contains('$') && !Url::parse(first)?.target.is_empty() => {
            "\"proxy_pass\" cannot have URI part in location given by regular expression, or inside \
             named location, or inside \"if\" statement, or inside \"limit_except\" block".into()
        }
        "location" => match location(directive) {
            ("~" | "~*", _) => return None,
            own @ ("" | "=" | "^~", pattern) => {
                let earliest = parent.all(name).into_iter().find(|other| location(other) == own)?;
                (!std::ptr::eq(earliest, directive)).then(|| format!("duplicate location \"{pattern}\""))?
            }
            _ => format!("invalid location modifier \"{first}\""),
        },
        _ => return None,
    })
}
