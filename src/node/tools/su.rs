//! The `su` program. The host's `su` uses PAM and sets groups, which fails if only one user is
//! mapped.

use std::path::PathBuf;

use posix::Outcome;
use posix::getopt::Parser;
use sandbox::guest::{self, Plan, User};

#[derive(Debug, Default, PartialEq)]
struct Options {
    user: Option<String>,
    login: bool,
    keep_env: bool,
    command: Option<String>,
    shell: Option<String>,
    /// Handed to the shell.
    rest: Vec<String>,
}

/// The entry point.
pub fn run(words: &[String]) -> Outcome {
    let options = parse(words)?;
    if options.command.is_none() && options.rest.is_empty() {
        crate::script::stop_if_shell_has_no_input("su");
    }
    let name = options.user.as_deref().unwrap_or("root");
    let user = User::find(name).map_err(|_| {
        format!("su: user {name} does not exist or the user entry does not contain all the required fields")
    })?;
    if !nix::unistd::geteuid().is_root() {
        return Err("su: Authentication failure\n\
                    su: kubedrill does not support passwords; use `sudo su`"
            .into());
    }
    let (status, text) = guest::execute(&plan(options, user));
    eprintln!("su: {text}");
    Ok(status)
}

fn parse(words: &[String]) -> Result<Options, String> {
    const HINT: &str = "Try 'su --help' for more information.";
    let (mut options, mut parser) = (Options::default(), Parser::new(words));
    while let Some(option) = parser.next_option() {
        let name = option.trim_start_matches('-');
        let missing = || format!("su: option requires an argument -- '{name}'\n{HINT}");
        match option.as_str() {
            "-l" | "--login" => options.login = true,
            "-c" | "--command" => {
                options.command = Some(parser.value().ok_or_else(missing)?.into())
            }
            "-s" | "--shell" => options.shell = Some(parser.value().ok_or_else(missing)?.into()),
            "-m" | "-p" | "--preserve-environment" => options.keep_env = true,
            "-P" | "--pty" | "-f" | "--fast" => {}
            "-h" | "--help" => {
                return Err("Usage: su [options] [-] [<user> [<argument>...]]".to_owned());
            }
            _ if parser.operands.iter().all(|word| word == "-") => {
                return Err(format!(
                    "su: unrecognized option '{}'\n{HINT}",
                    parser.word()
                ));
            }
            // After the user, unknown options are for the shell.
            _ => {
                parser.attached();
                parser.operands.push(parser.word().into());
            }
        }
    }
    options.login |= parser.operands.iter().any(|word| word == "-");
    let mut operands = parser.operands.into_iter().filter(|word| word != "-");
    (options.user, options.rest) = (operands.next(), operands.collect());
    Ok(options)
}

fn plan(options: Options, user: User) -> Plan {
    let shell = options.shell.clone().unwrap_or_else(|| user.shell.clone());
    let login = user.login_environment();
    let mut env: Vec<(String, String)> = Vec::new();
    if options.login {
        env.extend(
            std::env::var("TERM")
                .ok()
                .map(|term| ("TERM".to_owned(), term)),
        );
        env.extend(login);
    } else {
        env.extend(std::env::vars());
        let changed = ["HOME", "SHELL", "USER", "LOGNAME"];
        for (name, value) in login {
            if !options.keep_env && changed.contains(&name.as_str()) {
                env.retain(|(known, _)| *known != name);
                env.push((name, value));
            }
        }
    }
    let base = shell.rsplit('/').next().unwrap_or("sh").to_owned();
    let mut argv = vec![if options.login {
        format!("-{base}")
    } else {
        base
    }];
    if let Some(command) = options.command {
        argv.push("-c".to_owned());
        argv.push(command);
    }
    argv.extend(options.rest);
    let here = std::env::current_dir().unwrap_or_else(|_| PathBuf::from("/"));
    let cwd = if options.login {
        user.home.clone()
    } else {
        here
    };
    Plan {
        argv,
        env,
        cwd,
        cwd_or_root: true,
        user,
        dies_with_parent: false,
        program: Some(shell),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Options {
        let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        parse(&words).expect("understood")
    }

    #[test]
    fn logins_and_commands_are_planned() {
        assert!(parsed("-").login && parsed("-").user.is_none());
        let options = parsed("- etcd -s /bin/sh -c id");
        assert_eq!(options.user.as_deref(), Some("etcd"));
        assert_eq!(options.command.as_deref(), Some("id"));
        let root = User::find("0").expect("root");
        let plan = plan(parsed("-l"), root);
        assert!(plan.argv[0].starts_with('-'));
        assert!(parse(&["--bogus".to_owned()]).is_err());
    }
}
