//! The `sudo` program. A node has no set-user-ID programs, so users other than root ask init
//! ([`broker`]), which applies the [`sudoers`] files.

pub(crate) mod broker;
mod listing;
mod policy;
mod settings;
mod sudoers;
mod syntax;
pub(crate) mod visudo;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;

use posix::Outcome;
use posix::getopt::Parser;
use sandbox::guest::{self, Plan, User};

use settings::Settings;

const USAGE: &str = "usage: sudo -h | -K | -k | -V\n\
usage: sudo -v [-ABkNnS]\n\
usage: sudo -l [-ABkNnS] [command [arg ...]]\n\
usage: sudo [-ABbEHkNnPS] [-u user] [-g group] [-D directory] [VAR=value] [-i | -s] [command [arg ...]]";

#[derive(Debug, Default, PartialEq)]
struct Options {
    user: Option<String>,
    group: Option<String>,
    /// `-U`: whose rules `-l` shows.
    listed_user: Option<String>,
    login: bool,
    shell: bool,
    keep_env: bool,
    set_home: bool,
    directory: Option<PathBuf>,
    variables: Vec<(String, String)>,
    /// The names in `--preserve-env=`.
    preserved: Vec<String>,
    command: Vec<String>,
    /// `-v`, `-k`, `-K`, `-l`, `-V`, `-h` without a command.
    only: Option<char>,
}

/// Who called `sudo`.
struct Caller {
    name: String,
    uid: u32,
    gid: u32,
    env: Vec<(String, String)>,
    cwd: PathBuf,
}

impl Caller {
    fn this_process() -> Self {
        let text = |text: OsString| text.to_string_lossy().into_owned();
        let uid = nix::unistd::getuid().as_raw();
        Self {
            name: User::find(&uid.to_string()).map_or_else(|_| uid.to_string(), |user| user.name),
            uid,
            gid: nix::unistd::getgid().as_raw(),
            env: std::env::vars_os()
                .map(|(name, value)| (text(name), text(value)))
                .collect(),
            cwd: std::env::current_dir().unwrap_or_else(|_| PathBuf::from("/")),
        }
    }
}

/// The entry point.
pub fn run(words: &[String]) -> Outcome {
    let options = parse(words)?;
    let mut command = options.command.iter().map(String::as_str);
    if options.only.is_none() && command.all(|word| matches!(word, "bash" | "su" | "-")) {
        crate::script::stop_if_shell_has_no_input("sudo");
    }
    match options.only {
        Some('V') => {
            println!("Sudo for kubedrill nodes");
            return Ok(0);
        }
        Some('h') => {
            println!("sudo - execute a command as another user\n\n{USAGE}");
            return Ok(0);
        }
        Some('k' | 'K') => return Ok(0),
        _ if !nix::unistd::geteuid().is_root() => return broker::send_request(words),
        _ => {}
    }
    match policy::decide(&options, &Caller::this_process()) {
        Ok(Some(plan)) => Err(format!("sudo: {}", guest::execute(&plan).1)),
        Ok(None) => Ok(0),
        Err(message) if message.is_empty() => Ok(1),
        Err(message) => Err(message),
    }
}

fn parse(words: &[String]) -> Result<Options, String> {
    let mut options = Options {
        command: words.to_vec(),
        ..Options::default()
    };
    // Options and assignments may alternate, up to the command or `--`.
    loop {
        let words = std::mem::take(&mut options.command);
        let mut parser = Parser::until_operand(&words);
        while let Some(option) = parser.next_option() {
            options.set(&option, &mut parser)?;
        }
        let assignment = parser.word().split_once('=');
        let assignment = assignment.filter(|(name, _)| is_variable(name));
        options.command = parser.operands;
        let Some((name, value)) = assignment else {
            break;
        };
        options.variables.push((name.into(), value.into()));
        options.command.remove(0);
    }
    if !options.command.is_empty() && options.only == Some('k') {
        options.only = None;
    }
    if options.command.is_empty() && !options.login && !options.shell && options.only.is_none() {
        return Err(USAGE.to_owned());
    }
    if options.listed_user.is_some() && options.only != Some('l') {
        let problem = "sudo: the -U option may only be used with the -l option";
        return Err(format!("{problem}\n{USAGE}"));
    }
    Ok(options)
}

impl Options {
    fn set(&mut self, option: &str, parser: &mut Parser<'_>) -> Result<(), String> {
        let word = parser.word();
        let missing = || {
            format!(
                "sudo: option requires an argument -- '{}'\n{USAGE}",
                &word[1..]
            )
        };
        let mut value = || {
            parser
                .value()
                .map(|value| value.trim_start_matches('='))
                .ok_or_else(missing)
        };
        let unrecognized = || Err(format!("sudo: unrecognized option '{word}'\n{USAGE}"));
        match option {
            "-u" | "--user" => self.user = Some(value()?.into()),
            "-g" | "--group" => self.group = Some(value()?.into()),
            "-U" | "--other-user" => self.listed_user = Some(value()?.into()),
            "--list" => self.only = Some('l'),
            "--validate" => self.only = Some('v'),
            "-D" => self.directory = Some(value()?.into()),
            // Accepted and ignored: prompt, timeout and so on.
            "-p" | "-C" | "-T" | "-r" | "-t" => _ = value()?,
            "--preserve-env" if word != option => self
                .preserved
                .extend(value()?.split(',').map(str::to_owned)),
            _ if word.starts_with("--") && word != option => return unrecognized(),
            "-i" | "--login" => self.login = true,
            "-s" | "--shell" => self.shell = true,
            "-E" | "--preserve-env" => self.keep_env = true,
            "-H" | "--set-home" => self.set_home = true,
            "-n" | "-S" | "-A" | "-B" | "-P" | "-N" => {}
            "--non-interactive" | "--stdin" | "--reset-timestamp" => {}
            "--help" => self.only = Some('h'),
            "--version" => self.only = Some('V'),
            "-v" | "-k" | "-K" | "-l" | "-V" | "-h" => self.only = option.chars().nth(1),
            "-b" | "-e" | "-R" => {
                return Err(format!("sudo: kubedrill does not support {option}"));
            }
            _ if word.starts_with("--") => return unrecognized(),
            _ => {
                return Err(format!(
                    "sudo: invalid option -- '{}'\n{USAGE}",
                    &option[1..]
                ));
            }
        }
        Ok(())
    }
}

fn is_variable(name: &str) -> bool {
    let mut bytes = name.bytes();
    bytes
        .next()
        .is_some_and(|first| first.is_ascii_alphabetic() || first == b'_')
        && bytes.all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

/// The arguments to execute, and the shell if there is one, whose name `argv[0]` needn't be.
fn command_line(options: &Options, user: &User) -> (Vec<String>, Option<String>) {
    if !options.login && !options.shell {
        return (options.command.clone(), None);
    }
    let shell = user.shell.clone();
    let mut argv = vec![match options.login {
        true => format!("-{}", shell.rsplit('/').next().unwrap_or("sh")),
        false => shell.clone(),
    }];
    if !options.command.is_empty() {
        let words: Vec<_> = options.command.iter().map(|word| escape(word)).collect();
        argv.extend(["-c".to_owned(), words.join(" ")]);
    }
    (argv, Some(shell))
}

fn plan(options: &Options, caller: &Caller, user: User, settings: &Settings) -> Plan {
    let is_kept =
        |(name, value): &&(String, String)| options.keep_env || settings.keeps(name, value);
    let mut env: BTreeMap<_, _> = caller.env.iter().filter(is_kept).cloned().collect();
    let sets_home = options.set_home || options.login || settings.always_set_home;
    for (name, value) in user.login_environment() {
        if name != "HOME" || sets_home || !env.contains_key("HOME") {
            env.insert(name, value);
        }
    }
    env.insert("PATH".to_owned(), settings.path.clone());
    env.insert("SUDO_USER".to_owned(), caller.name.clone());
    env.insert("SUDO_UID".to_owned(), caller.uid.to_string());
    env.insert("SUDO_GID".to_owned(), caller.gid.to_string());
    let is_preserved = |(name, _): &&(String, String)| options.preserved.contains(name);
    env.extend(caller.env.iter().filter(is_preserved).cloned());
    env.extend(options.variables.iter().cloned());
    env.remove("SUDO_COMMAND");
    let usual = if options.login {
        &user.home
    } else {
        &caller.cwd
    };
    let (argv, program) = command_line(options, &user);
    Plan {
        argv,
        env: env.into_iter().collect(),
        cwd: options.directory.as_ref().unwrap_or(usual).clone(),
        cwd_or_root: true,
        user,
        dies_with_parent: false,
        program,
    }
}

/// Escapes everything except letters, digits, `_`, `-` and `$`, as sudo(8) describes for `-i`.
fn escape(word: &str) -> String {
    let mut out = String::new();
    for c in word.chars() {
        if !(c.is_alphanumeric() || matches!(c, '_' | '-' | '$')) {
            out.push('\\');
        }
        out.push(c);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Options {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        parse(&words).expect("understood")
    }

    #[test]
    fn common_command_lines_are_parsed() {
        let options = parsed(
            "-i ETCDCTL_API=3 etcdctl --endpoints=https://127.0.0.1:2379 snapshot save /opt/b.db",
        );
        assert!(options.login);
        assert_eq!(
            options.variables,
            [("ETCDCTL_API".to_owned(), "3".to_owned())]
        );
        assert_eq!(options.command[0], "etcdctl");
        assert_eq!(options.command.len(), 5);
        let options = parsed("rm -rf /var/lib/etcd-restore");
        assert_eq!(options.command, ["rm", "-rf", "/var/lib/etcd-restore"]);
        assert_eq!(parsed("-u etcd -- ls -l").command, ["ls", "-l"]);
        assert_eq!(parsed("-uetcd id").user.as_deref(), Some("etcd"));
        assert!(parse(&[]).is_err());
        assert_eq!(parsed("-getcd id").group.as_deref(), Some("etcd"));
        assert!(parse(&["-Uetcd", "id"].map(String::from)).is_err());
        assert!(parse(&["-q".to_owned()]).is_err());
    }

    #[test]
    fn a_login_shell_gets_one_escaped_line() {
        let user = User::find("0").expect("root");
        let plan = plan(
            &parsed("-i A=b etcdctl --x=https://h:1 get a*"),
            &Caller::this_process(),
            user,
            &Settings::default(),
        );
        assert_eq!(
            plan.argv[1..],
            ["-c", r"etcdctl --x\=https\:\/\/h\:1 get a\*"]
        );
        assert!(plan.argv[0].starts_with('-'));
        assert!(plan.env.contains(&("A".to_owned(), "b".to_owned())));
    }
}
