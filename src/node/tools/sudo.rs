//! The `sudo` program. For root, it only reproduces the environment handling, user switching and
//! messages of sudo(8). A node has no set-user-ID programs, so other users ask init ([`broker`]),
//! which applies the [`sudoers`] files.

pub(crate) mod broker;
mod policy;
mod sudoers;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;

use posix::Outcome;
use posix::getopt::Parser;
use sandbox::guest::{self, DEFAULT_PATH, Plan, User};

const USAGE: &str = "usage: sudo -h | -K | -k | -V\n\
usage: sudo -v [-ABkNnS]\n\
usage: sudo -l [-ABkNnS] [command [arg ...]]\n\
usage: sudo [-ABbEHkNnPS] [-u user] [-g group] [-D directory] [VAR=value] [-i | -s] [command [arg ...]]";

#[derive(Debug, Default, PartialEq)]
struct Options {
    user: Option<String>,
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
        Some('l') => {
            println!("User root may run the following commands on this host:\n    (ALL : ALL) ALL");
            return Ok(0);
        }
        Some(_) => return Ok(0),
        None => {}
    }
    let name = options.user.as_deref().unwrap_or("root");
    let name = name.strip_prefix('#').unwrap_or(name);
    let user = User::find(name).map_err(|_| policy::unknown_user(name))?;
    let plan = plan(&options, &Caller::this_process(), user);
    let program = plan.argv[0].clone();
    let (status, text) = guest::execute(&plan);
    let command = options.command.first().unwrap_or(&program);
    Err(match status {
        127 => format!("sudo: {command}: command not found"),
        _ => format!("sudo: {text}"),
    })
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
            "-b" | "-e" | "-g" | "-R" | "-U" => {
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

fn plan(options: &Options, caller: &Caller, user: User) -> Plan {
    let mut env: BTreeMap<String, String> = BTreeMap::new();
    let keep = |name: &str, value: &str| {
        let is_harmless =
            matches!(name, "TERM" | "COLORTERM" | "LANG" | "LANGUAGE") || name.starts_with("LC_");
        options.keep_env
            || matches!(name, "DISPLAY" | "LS_COLORS")
            // A path would choose the files that the command loads.
            || is_harmless && !value.contains(['/', '%'])
    };
    let kept = caller.env.iter().filter(|(name, value)| keep(name, value));
    env.extend(kept.cloned());
    let shell_command = if options.command.is_empty() {
        user.shell.clone()
    } else {
        options.command.join(" ")
    };
    for (name, value) in user.login_environment() {
        let kept = options.keep_env && !options.set_home && name == "HOME";
        if !(kept && env.contains_key("HOME")) {
            env.insert(name, value);
        }
    }
    env.insert("PATH".to_owned(), DEFAULT_PATH.to_owned());
    env.insert("SUDO_COMMAND".to_owned(), shell_command);
    env.insert("SUDO_USER".to_owned(), caller.name.clone());
    env.insert("SUDO_UID".to_owned(), caller.uid.to_string());
    env.insert("SUDO_GID".to_owned(), caller.gid.to_string());
    let preserved = caller
        .env
        .iter()
        .filter(|(name, _)| options.preserved.contains(name));
    env.extend(preserved.cloned());
    env.extend(options.variables.iter().cloned());

    let mut cwd = options.directory.as_ref().unwrap_or(&caller.cwd).clone();
    let (argv, program) = if options.login || options.shell {
        let shell = user.shell.clone();
        let base = shell.rsplit('/').next().unwrap_or("sh").to_owned();
        let mut argv = vec![if options.login {
            format!("-{base}")
        } else {
            shell.clone()
        }];
        if options.login && options.directory.is_none() {
            cwd.clone_from(&user.home);
        }
        if !options.command.is_empty() {
            argv.push("-c".to_owned());
            argv.push(
                options
                    .command
                    .iter()
                    .map(|word| escape(word))
                    .collect::<Vec<_>>()
                    .join(" "),
            );
        }
        (argv, Some(shell))
    } else {
        (options.command.clone(), None)
    };
    Plan {
        argv,
        env: env.into_iter().collect(),
        cwd,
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
        assert!(parse(&["-getcd", "id"].map(String::from)).is_err());
        assert!(parse(&["-q".to_owned()]).is_err());
    }

    #[test]
    fn a_login_shell_gets_one_escaped_line() {
        let user = User::find("0").expect("root");
        let plan = plan(
            &parsed("-i A=b etcdctl --x=https://h:1 get a*"),
            &Caller::this_process(),
            user,
        );
        assert_eq!(
            plan.argv[1..],
            ["-c", r"etcdctl --x\=https\:\/\/h\:1 get a\*"]
        );
        assert!(plan.argv[0].starts_with('-'));
        assert!(plan.env.contains(&("A".to_owned(), "b".to_owned())));
    }
}
