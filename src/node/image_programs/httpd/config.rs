//! Reads Apache's configuration. Every module counts as loaded.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::{env, fs, sync::Arc};

use net::tls::ServerConfig;
use nix::unistd::User;

use crate::process::{self, Log, strerror, unsupported};
use crate::web::{self, client::Url, files};

/// The supported directives, by their least and greatest number of arguments.
const DIRECTIVES: [(usize, usize, &str); 6] = [
    (
        1,
        1,
        "serverroot servername documentroot user errorlog pidfile typesconfig include includeoptional \
            sslengine sslcertificatefile sslcertificatekeyfile proxypreservehost allowoverride \
            <virtualhost <directory <location <files <ifmodule",
    ),
    (1, 2, "listen"),
    (
        2,
        2,
        "alias customlog logformat errordocument proxypass proxypassreverse require",
    ),
    (2, 3, "redirect"),
    (
        1,
        usize::MAX,
        "serveralias directoryindex options sslprotocol addtype",
    ),
    // These have no effect here.
    (
        1,
        2,
        "loadmodule group serveradmin loglevel timeout keepalive keepalivetimeout maxkeepaliverequests \
            startservers maxrequestworkers enablesendfile enablemmap sslsessioncache",
    ),
];
const MODULES: [&str; 9] = [
    "alias",
    "autoindex",
    "dir",
    "log_config",
    "mime",
    "proxy",
    "proxy_http",
    "ssl",
    "unixd",
];
const MAX_DEPTH: usize = 32;

/// A directive or a section. Names are in lower case, and those of sections start with `<`.
#[derive(Default)]
pub(crate) struct Directive {
    pub name: String,
    pub args: Vec<String>,
    pub children: Vec<Directive>,
}

impl Directive {
    pub(crate) fn all(&self, name: &str) -> Vec<&Self> {
        self.children
            .iter()
            .filter(|child| child.name == name)
            .collect()
    }
}

/// The main server and the sections that apply, in the order in which they override each other.
pub(crate) struct Scope<'a>(pub Vec<&'a Directive>);

impl<'a> Scope<'a> {
    pub(crate) fn all(&self, name: &str) -> Vec<&'a [String]> {
        self.0
            .iter()
            .flat_map(|section| section.all(name))
            .map(|directive| &directive.args[..])
            .collect()
    }

    pub(crate) fn value(&self, name: &str) -> Option<&'a str> {
        Some(&self.all(name).pop()?[0])
    }

    pub(crate) fn is_on(&self, name: &str) -> bool {
        self.value(name)
            .is_some_and(|value| value.eq_ignore_ascii_case("on"))
    }

    /// Evaluates lists such as `all -TLSv1.2` for one member; `None` if they leave the default.
    pub(crate) fn includes(&self, name: &str, member: &str) -> Option<bool> {
        let mut included = None;
        for words in self.all(name) {
            if !words[0].starts_with(['+', '-']) {
                included = Some(false);
            }
            for word in words {
                if [member, "all"].iter().any(|known| {
                    word.trim_start_matches(['+', '-'])
                        .eq_ignore_ascii_case(known)
                }) {
                    included = Some(!word.starts_with('-'));
                }
            }
        }
        included
    }
}

#[derive(Default)]
pub(crate) struct Config {
    pub main: Directive,
    pub root: PathBuf,
    pub addresses: Vec<SocketAddr>,
    pub user: Option<User>,
    /// Media types by extension.
    pub types: BTreeMap<String, String>,
    pub logs: BTreeMap<String, Arc<Log>>,
    /// For each of [`Config::hosts`].
    pub tls: Vec<Option<ServerConfig>>,
}

type Lines<'a> = dyn Iterator<Item = (usize, &'a str)> + 'a;

impl Config {
    pub(crate) fn read(root: &str, file: &str) -> Result<Self, String> {
        let mut config = Self {
            root: root.into(),
            ..Self::default()
        };
        config.main.children = config.file(&config.root.join(file), 0)?;
        Ok(config)
    }

    /// The main server, and then the virtual hosts.
    pub(crate) fn hosts(&self) -> Vec<Scope<'_>> {
        let others = self
            .main
            .all("<virtualhost")
            .into_iter()
            .map(|host| Scope(vec![&self.main, host]));
        [Scope(vec![&self.main])]
            .into_iter()
            .chain(others)
            .collect()
    }

    fn file(&mut self, path: &Path, depth: usize) -> Result<Vec<Directive>, String> {
        let text = fs::read_to_string(path).map_err(|error| {
            format!(
                "httpd: Could not open configuration file {}: {}",
                path.display(),
                strerror(&error)
            )
        })?;
        self.section(
            path,
            &mut (1..).zip(text.replace("\\\n", "").lines()),
            (0, ""),
            depth,
        )
    }

    /// `opener` is the line and name of the section; empty for a whole file.
    fn section(
        &mut self,
        path: &Path,
        lines: &mut Lines<'_>,
        opener: (usize, &str),
        depth: usize,
    ) -> Result<Vec<Directive>, String> {
        let (mut directives, file) = (Vec::new(), path.display());
        while let Some((number, line)) = lines.next() {
            let fail =
                |why: String| format!("AH00526: Syntax error on line {number} of {file}:\n{why}");
            let mut args = split(line.trim());
            if args.is_empty() {
                continue;
            }
            let spelling = args.remove(0);
            let name = spelling.to_lowercase();
            if let Some(closed) = spelling.strip_prefix("</") {
                return match closed.eq_ignore_ascii_case(opener.1) {
                    true => Ok(directives),
                    false => Err(format!(
                        "httpd: Syntax error on line {number} of {file}: </{closed}> without matching <{closed}> section"
                    )),
                };
            }
            if depth > MAX_DEPTH {
                return Err(fail("Sections or includes are nested too deeply".into()));
            }
            check_shape(&spelling, &args)
                .and_then(|()| self.prepare(&name, &args))
                .map_err(fail)?;
            match name.as_str() {
                "include" | "includeoptional" => {
                    for path in files::glob(&self.root.join(&args[0]))
                        .iter()
                        .filter(|path| name == "include" || path.exists())
                    {
                        directives.extend(self.file(path, depth + 1)?);
                    }
                }
                "<ifmodule" if !has_module(&args[0]) => skip_module(lines),
                "<ifmodule" => directives.extend(self.section(
                    path,
                    lines,
                    (number, &spelling[1..]),
                    depth + 1,
                )?),
                _ => {
                    let children = spelling
                        .strip_prefix('<')
                        .map(|opened| self.section(path, lines, (number, opened), depth + 1));
                    directives.push(Directive {
                        name,
                        args,
                        children: children.transpose()?.unwrap_or_default(),
                    });
                }
            }
        }
        match opener {
            (_, "") => Ok(directives),
            (line, name) => Err(format!(
                "httpd: Syntax error on line {line} of {file}: {file}:{line}: <{name}> was not closed."
            )),
        }
    }

    fn prepare(&mut self, name: &str, args: &[String]) -> Result<(), String> {
        let (first, path) = (args[0].as_str(), self.root.join(&args[0]));
        let refuse = || {
            Err(unsupported(
                "httpd",
                &format!("'{name} {}'", args.join(" ")),
            ))
        };
        match name {
            "serverroot" => self.root = path,
            "listen" => self
                .addresses
                .push(process::listen_address(first).ok_or("Invalid address or port")?),
            "user" => {
                self.user = Some(
                    User::from_name(first)
                        .ok()
                        .flatten()
                        .ok_or(format!("AH00543: httpd: bad user name {first}"))?,
                )
            }
            "documentroot" if !path.is_dir() => {
                return Err(format!(
                    "DocumentRoot '{}' is not a directory, or is not readable",
                    path.display()
                ));
            }
            "sslcertificatefile" | "sslcertificatekeyfile" if !path.is_file() => {
                let kind = if name.contains("key") { "Key" } else { "" };
                return Err(format!(
                    "SSLCertificate{kind}File: file '{}' does not exist or is empty",
                    path.display()
                ));
            }
            "sslprotocol" => {
                let is_known = |word: &&str| {
                    "all SSLv2 SSLv3 TLSv1 TLSv1.1 TLSv1.2 TLSv1.3"
                        .split(' ')
                        .any(|known| known.eq_ignore_ascii_case(word))
                };
                if let Some(word) = args
                    .iter()
                    .map(|arg| arg.trim_start_matches(['+', '-']))
                    .find(|word| !is_known(word))
                {
                    return Err(format!("SSLProtocol: Illegal protocol '{word}'"));
                }
            }
            "typesconfig" => {
                let text = fs::read_to_string(&path).map_err(|_| {
                    format!(
                        "AH01597: could not open mime types config file {}.",
                        path.display()
                    )
                })?;
                text.lines().for_each(|line| self.add_type(&split(line)));
            }
            "addtype" => self.add_type(args),
            "require" if args != ["all", "granted"] && args != ["all", "denied"] => {
                return refuse();
            }
            "allowoverride" if !first.eq_ignore_ascii_case("none") => return refuse(),
            "errorlog" | "customlog" if first.starts_with('|') => return refuse(),
            "<directory" | "<location" if first.contains(['*', '?']) => return refuse(),
            "proxypass" if Url::parse(&args[1]).is_none() => return refuse(),
            "errordocument" if Url::parse(&args[1]).is_some() => return refuse(),
            "redirect" if redirect(args).is_none() => return refuse(),
            "logformat" => _ = super::access_log::parse(first)?,
            "customlog" => _ = super::access_log::parse(&args[1])?,
            _ => {}
        }
        Ok(())
    }

    fn add_type(&mut self, words: &[String]) {
        for extension in words.iter().skip(1) {
            self.types
                .insert(extension.trim_start_matches('.').into(), words[0].clone());
        }
    }

    /// Opens the logs and loads the certificates.
    pub(crate) fn open_files(&mut self) -> Result<(), String> {
        let (mut logs, mut tls) = (BTreeMap::new(), Vec::new());
        for host in self.hosts() {
            for (name, code, kind) in [
                ("errorlog", "AH00091: httpd", "error"),
                ("customlog", "AH00649", "transfer"),
            ] {
                for args in host.all(name) {
                    let path = self.root.join(&args[0]);
                    let log = Log::open(&path).map_err(|error| {
                        format!("{}: {code}: could not open {kind} log file {}.\nAH00015: Unable to open logs", super::errno(&error), path.display())
                    })?;
                    logs.insert(args[0].clone(), Arc::new(log));
                }
            }
            tls.push(
                host.is_on("sslengine")
                    .then(|| self.load_tls(&host))
                    .transpose()?,
            );
        }
        (self.logs, self.tls) = (logs, tls);
        Ok(())
    }

    fn load_tls(&self, host: &Scope<'_>) -> Result<ServerConfig, String> {
        let certificate = host
            .value("sslcertificatefile")
            .ok_or("AH02572: Failed to configure at least one certificate and key")?;
        let key = host.value("sslcertificatekeyfile").unwrap_or(certificate);
        let identity = net::tls::load_key_pair(&self.root.join(certificate), &self.root.join(key));
        let identity =
            identity.map_err(|why| format!("AH02562: Failed to configure certificate: {why}"))?;
        let mut protocols = vec!["TLSv1.2".to_owned(), "TLSv1.3".to_owned()];
        protocols.retain(|protocol| {
            host.includes("sslprotocol", protocol)
                .unwrap_or(host.value("sslprotocol").is_none())
        });
        web::tls_config(identity, &protocols).ok_or_else(|| unsupported("httpd", "TLS before 1.2"))
    }

    /// `source` is a module and a level, such as `core:notice`.
    pub(crate) fn log(&self, scope: &Scope<'_>, source: &str, message: &str) {
        let (time, pid) = (process::now("%a %b %d %T.%6f %Y"), std::process::id());
        let line = format!(
            "[{time}] [{source}] [pid {pid}:tid {}] {message}",
            nix::unistd::gettid()
        );
        match scope.value("errorlog").and_then(|name| self.logs.get(name)) {
            Some(log) => log.line(&line),
            None => eprintln!("{line}"),
        }
    }
}

/// The status, path and URL of a `Redirect`.
pub(crate) fn redirect(args: &[String]) -> Option<(u16, &str, &str)> {
    let [status @ .., path, url] = args else {
        return None;
    };
    let status = match status.first().map(String::as_str) {
        None | Some("temp" | "302") => 302,
        Some("permanent" | "301") => 301,
        _ => return None,
    };
    path.starts_with('/').then_some((status, path, url))
}

fn check_shape(name: &str, args: &[String]) -> Result<(), String> {
    match DIRECTIVES.iter().find(|(.., names)| {
        names
            .split(' ')
            .any(|known| known.eq_ignore_ascii_case(name))
    }) {
        Some(&(least, most, _)) if (least..=most).contains(&args.len()) => Ok(()),
        Some(_) => Err(unsupported(
            "httpd",
            &format!("{name} with {} arguments", args.len()),
        )),
        None => Err(format!(
            "Invalid command '{name}', perhaps misspelled or not supported by kubedrill's built-in httpd"
        )),
    }
}

fn has_module(test: &str) -> bool {
    let name = test.trim_start_matches('!').trim_start_matches("mod_");
    MODULES.contains(&name.trim_end_matches(".c").trim_end_matches("_module"))
        != test.starts_with('!')
}

fn skip_module(lines: &mut Lines<'_>) {
    let mut open = 1;
    for (_, line) in lines {
        let line = line.trim().to_lowercase();
        open +=
            i32::from(line.starts_with("<ifmodule")) - i32::from(line.starts_with("</ifmodule"));
        if open == 0 {
            break;
        }
    }
}

/// The words of a line, with `${VARIABLES}` replaced.
fn split(line: &str) -> Vec<String> {
    let mut line = match line.as_bytes() {
        [b'#', ..] => "",
        [b'<', .., b'>'] => &line[..line.len() - 1],
        _ => line,
    }
    .to_owned();
    if line.contains("${") {
        for (name, value) in env::vars_os() {
            line = line.replace(
                &format!("${{{}}}", name.display()),
                &value.to_string_lossy(),
            );
        }
    }
    crate::getopt::split_words(&line)
}
