//! Reads the common part of sudoers(5): rules and includes. Anything else is refused by name,
//! because skipping a line could grant more than its author meant.

use std::fs;
use std::io::Read as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

const MAX_INCLUDE_DEPTH: usize = 8;

/// Settings that are in effect anyway, or that only concern passwords, mail and logs.
const IGNORED_DEFAULTS: &str = "env_reset use_pty !use_pty !requiretty mail_badpass !mail_badpass \
    authenticate !authenticate lecture !lecture insults !insults pwfeedback timestamp_timeout \
    passwd_tries passwd_timeout !fqdn !visiblepw";

/// One command of a line. The entries of the lists may begin with `!`.
#[derive(Clone)]
pub(super) struct Rule {
    pub(super) users: Vec<String>,
    pub(super) hosts: Vec<String>,
    pub(super) run_as: Vec<String>,
    /// Only shown, since `-g` isn't supported.
    pub(super) run_as_groups: Option<String>,
    /// Only shown, since there are no passwords.
    pub(super) no_password: bool,
    /// `SETENV:` or `NOSETENV:`.
    pub(super) set_env: Option<bool>,
    pub(super) command: String,
}

/// All rules, in order.
pub(super) fn read() -> Result<Vec<Rule>, String> {
    let (path, mut rules) = (Path::new("/etc/sudoers"), Vec::new());
    let text = read_file(path).map_err(|error| {
        format!(
            "{error}\nsudo: no valid sudoers sources found, quitting\n\
             sudo: error initializing audit plugin sudoers_audit"
        )
    })?;
    parse(path, &text, 0, &mut rules)?;
    Ok(rules)
}

/// Reads a file that only root can have written.
fn read_file(path: &Path) -> Result<String, String> {
    let name = path.display();
    let unable = |error: std::io::Error| {
        let errno = nix::Error::from_raw(error.raw_os_error().unwrap_or(libc::EINVAL));
        format!("sudo: unable to open {name}: {}", errno.desc())
    };
    let mut options = fs::OpenOptions::new();
    let opened = options.read(true).custom_flags(libc::O_NONBLOCK).open(path);
    let mut file = opened.map_err(unable)?;
    let found = file.metadata().map_err(unable)?;
    let problem = if !found.is_file() {
        "is not a regular file".to_owned()
    } else if found.uid() != 0 {
        format!("is owned by uid {}, should be 0", found.uid())
    } else if found.mode() & 0o002 != 0 {
        "is world writable".to_owned()
    } else if found.mode() & 0o020 != 0 && found.gid() != 0 {
        format!("is owned by gid {}, should be 0", found.gid())
    } else {
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(unable)?;
        return Ok(String::from_utf8_lossy(&bytes).into_owned());
    };
    Err(format!("sudo: {name} {problem}"))
}

fn parse(path: &Path, text: &str, depth: usize, rules: &mut Vec<Rule>) -> Result<(), String> {
    let mut line = String::new();
    for (index, part) in text.lines().chain([""]).enumerate() {
        let part = without_comment(part).trim();
        if let Some(start) = part.strip_suffix('\\') {
            line += &format!("{start} ");
            continue;
        }
        let line = std::mem::take(&mut line) + part;
        let at_line = |why: String| format!("sudo: {}:{}: {why}", path.display(), index + 1);
        let (word, rest) = line.split_once(char::is_whitespace).unwrap_or((&line, ""));
        let named = path.with_file_name(rest.trim().trim_matches('"'));
        let files = match word {
            "@include" | "#include" => vec![named],
            "@includedir" | "#includedir" => files_in(&named),
            _ => {
                rules.extend(statement(word, rest, &line).map_err(at_line)?);
                continue;
            }
        };
        if depth == MAX_INCLUDE_DEPTH {
            return Err(at_line("too many levels of includes".to_owned()));
        }
        for file in files {
            match read_file(&file) {
                Ok(text) => parse(&file, &text, depth + 1, rules)?,
                Err(warning) => eprintln!("{warning}"),
            }
        }
    }
    Ok(())
}

/// `#` begins a comment, except in `#1000` and `#include`.
fn without_comment(line: &str) -> &str {
    let comment = line.match_indices('#').find(|(at, _)| {
        let rest = &line[at + 1..];
        let word = rest.split(char::is_whitespace).next().unwrap_or_default();
        let is_include = *at == 0 && matches!(word, "include" | "includedir");
        !is_include && !rest.starts_with(|c: char| c.is_ascii_digit())
    });
    comment.map_or(line, |(at, _)| &line[..at])
}

/// As sudo does, skips names with a dot and editors' backups.
fn files_in(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let names = names.filter(|name| !name.contains('.') && !name.ends_with('~'));
    let mut files: Vec<_> = names.map(|name| dir.join(name)).collect();
    files.sort();
    files
}

fn unsupported(what: &str) -> String {
    format!("kubedrill does not support {what}")
}

fn statement(word: &str, rest: &str, line: &str) -> Result<Vec<Rule>, String> {
    if line.is_empty() {
        return Ok(Vec::new());
    }
    if word.ends_with("_Alias") {
        return Err(unsupported(word));
    }
    if !word.starts_with("Defaults") {
        return rule(line);
    }
    let secure_path = format!("secure_path={}", sandbox::guest::DEFAULT_PATH);
    for setting in rest.split(',').map(str::trim) {
        let name = setting.split(['=', '+', '-', ' ']).next().unwrap_or("");
        let is_known = IGNORED_DEFAULTS.split(' ').any(|known| known == name);
        if !is_known && setting.replace(['"', ' '], "") != secure_path {
            return Err(unsupported(&format!("the setting {name}")));
        }
    }
    Ok(Vec::new())
}

/// `USERS HOSTS = [(USERS[:GROUPS])] [TAG:]… COMMAND, …`. A command inherits the users and tags of
/// the one before.
fn rule(line: &str) -> Result<Vec<Rule>, String> {
    let syntax_error = || "syntax error".to_owned();
    let (head, mut rest) = line.split_once('=').ok_or_else(syntax_error)?;
    let head: Vec<_> = head.split(',').map(str::trim).collect();
    let head = head.join(",");
    let (users, hosts) = head.split_once([' ', '\t']).ok_or_else(syntax_error)?;
    let mut rule = Rule {
        users: names(users)?,
        hosts: names(hosts)?,
        run_as: vec!["root".to_owned()],
        run_as_groups: None,
        no_password: false,
        set_env: None,
        command: String::new(),
    };
    let mut rules = Vec::new();
    loop {
        if let Some(inner) = rest.trim_start().strip_prefix('(') {
            let (inner, after) = inner.split_once(')').ok_or_else(syntax_error)?;
            let (users, groups) = inner.split_once(':').unzip();
            rule.run_as = names(users.unwrap_or(inner))?;
            rule.run_as_groups = groups.map(|groups| groups.trim().to_owned());
            rest = after;
        }
        while let Some((tag, after)) = rest.split_once(':').filter(|(tag, _)| is_alias(tag.trim()))
        {
            match tag.trim() {
                tag @ ("NOPASSWD" | "PASSWD") => rule.no_password = tag == "NOPASSWD",
                tag @ ("SETENV" | "NOSETENV") => rule.set_env = Some(tag == "SETENV"),
                tag => return Err(unsupported(&format!("the tag {tag}"))),
            }
            rest = after;
        }
        let (first, after) = rest.split_once(',').unzip();
        rule.command = command(first.unwrap_or(rest))?;
        rules.push(rule.clone());
        match after {
            Some(after) => rest = after,
            None => return Ok(rules),
        }
    }
}

fn is_alias(word: &str) -> bool {
    let is_part = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_';
    word != "ALL" && word.starts_with(|c: char| c.is_ascii_uppercase()) && word.chars().all(is_part)
}

/// A list of names, `%group`, `#uid` and `ALL`.
fn names(list: &str) -> Result<Vec<String>, String> {
    let check = |entry: &str| {
        let name = entry.strip_prefix('!').unwrap_or(entry);
        let plain = name.strip_prefix(['%', '#']).unwrap_or(name);
        let is_part = |c: char| c.is_alphanumeric() || "_-.".contains(c);
        let is_address = plain.parse::<std::net::Ipv4Addr>().is_ok();
        if plain.is_empty() || !plain.chars().all(is_part) || is_alias(name) || is_address {
            return Err(unsupported(&format!("the name \"{entry}\"")));
        }
        Ok(entry.to_owned())
    };
    list.split(',').map(|entry| check(entry.trim())).collect()
}

/// `ALL`, or a path with optional arguments. Only the arguments may have wildcards.
fn command(text: &str) -> Result<String, String> {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let plain = text.strip_prefix('!').map_or(&*text, str::trim_start);
    let (path, arguments) = plain.split_once(' ').unwrap_or((plain, ""));
    let is_path = path.starts_with('/') && !path.contains(['*', '?']);
    let is_special = plain.contains(['\\', '[', ':']) || arguments.starts_with('^');
    if plain != "ALL" && (!is_path || is_special) {
        return Err(unsupported(&format!("the command \"{text}\"")));
    }
    Ok(text.replacen("! ", "!", usize::from(text.starts_with('!'))))
}
