//! Decides what an ordinary user may do with `sudo`. The messages are those of sudo 1.9.13.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use sandbox::guest::{DEFAULT_PATH, Plan, User};

use super::sudoers::{self, Rule};
use super::{Caller, Options};

/// Returns what to run; `None` if there was only a question, which has been answered. The error is
/// the message for the caller.
pub(super) fn decide(options: &Options, caller: &Caller) -> Result<Option<Plan>, String> {
    let name = options.user.as_deref().unwrap_or("root");
    let target = listed_user(name).ok_or_else(|| unknown_user(name))?;
    let (name, host) = (&caller.name, posix::hostname());
    let rules = rules_for(caller, &host, options.only.is_some())?;
    if options.only.is_some() && (options.command.is_empty() || options.only != Some('l')) {
        if options.only == Some('l') {
            println!("User {name} may run the following commands on {host}:");
            rules.iter().for_each(|rule| println!("    {}", show(rule)));
        }
        return Ok(None);
    }
    let mut plan = super::plan(options, caller, target);
    let word = plan.program.as_ref().unwrap_or(&plan.argv[0]);
    let program = find_program(word, &caller.cwd)
        .ok_or_else(|| format!("sudo: {word}: command not found"))?;
    let line = [&[program.display().to_string()], &plan.argv[1..]].concat();
    let line = line.join(" ");
    // The last match decides.
    let matched = (rules.iter().rev())
        .filter(|rule| allows(&rule.run_as, |entry| is_user(entry, &plan.user)))
        .find_map(|rule| Some((rule, matching_program(rule, &program, &plan.argv[1..])?)))
        .filter(|(rule, _)| !rule.command.starts_with('!'));
    let (rule, allowed) = match (matched, options.only) {
        (Some(_), Some(_)) => {
            println!("{line}");
            return Ok(None);
        }
        (None, Some(_)) => return Err(String::new()),
        (Some(matched), None) => matched,
        (None, None) => {
            return Err(format!(
                "Sorry, user {name} is not allowed to execute '{line}' as {} on {host}.",
                plan.user.name
            ));
        }
    };
    check_options(options, rule, &program)?;
    plan.program = Some(allowed.display().to_string());
    Ok(Some(plan))
}

/// The user with this name or `#uid` in `/etc/passwd`.
pub(super) fn listed_user(name: &str) -> Option<User> {
    let user = User::find(name.strip_prefix('#').unwrap_or(name)).ok()?;
    // `User::find` also accepts `uid:gid`, and makes up users for unknown numbers.
    let is_listed = user.name != user.uid.to_string();
    (is_listed && (name == user.name || name == format!("#{}", user.uid))).then_some(user)
}

fn rules_for(caller: &Caller, host: &str, is_question: bool) -> Result<Vec<Rule>, String> {
    let name = &caller.name;
    let user = listed_user(name).ok_or("sudo: you do not exist in the passwd database")?;
    let mut rules = sudoers::read()?;
    rules.retain(|rule| allows(&rule.users, |entry| is_user(entry, &user)));
    let is_known = !rules.is_empty();
    rules.retain(|rule| allows(&rule.hosts, |entry| entry.eq_ignore_ascii_case(host)));
    if !rules.is_empty() {
        Ok(rules)
    } else if is_question {
        Err(format!("Sorry, user {name} may not run sudo on {host}."))
    } else if is_known {
        Err(format!("{name} is not allowed to run sudo on {host}."))
    } else {
        Err(format!("{name} is not in the sudoers file."))
    }
}

fn check_options(options: &Options, rule: &Rule, program: &Path) -> Result<(), String> {
    let may_set_env = rule.set_env.unwrap_or(rule.command == "ALL");
    let names: Vec<&str> = (options.variables.iter().map(|(name, _)| name))
        .chain(&options.preserved)
        .map(String::as_str)
        .collect();
    if options.directory.is_some() {
        let program = program.display();
        Err(format!(
            "sudo: you are not permitted to use the -D option with {program}"
        ))
    } else if options.keep_env && !may_set_env {
        Err("sudo: sorry, you are not allowed to preserve the environment".to_owned())
    } else if !names.is_empty() && !may_set_env {
        Err(format!(
            "sudo: sorry, you are not allowed to set the following environment variables: {}",
            names.join(", ")
        ))
    } else {
        Ok(())
    }
}

/// Whether the last entry that matches isn't negated.
fn allows(list: &[String], matches: impl Fn(&str) -> bool) -> bool {
    let last = list.iter().rev().find(|entry| {
        let name = entry.trim_start_matches('!');
        name == "ALL" || matches(name)
    });
    last.is_some_and(|entry| !entry.starts_with('!'))
}

fn is_user(entry: &str, user: &User) -> bool {
    let Some(group) = entry.strip_prefix('%') else {
        return entry == user.name || entry == format!("#{}", user.uid);
    };
    let groups = fs::read_to_string("/etc/group").unwrap_or_default();
    groups.lines().any(|line| {
        let mut fields = line.split(':');
        fields.next() == Some(group)
            && (fields.nth(1).and_then(|gid| gid.parse().ok()))
                .is_some_and(|gid| user.groups.contains(&gid))
    })
}

pub(super) fn unknown_user(name: &str) -> String {
    format!("sudo: unknown user {name}\nsudo: error initializing audit plugin sudoers_audit")
}

fn find_program(word: &str, cwd: &Path) -> Option<PathBuf> {
    let dirs = match word.contains('/') {
        true => vec![cwd],
        false => DEFAULT_PATH.split(':').map(Path::new).collect(),
    };
    dirs.iter().map(|dir| dir.join(word)).find(|path| {
        fs::metadata(path)
            .is_ok_and(|found| found.is_file() && found.permissions().mode() & 0o111 != 0)
    })
}

/// The path to execute if the rule is about this command. It is the rule's own, because the caller
/// may be able to redirect theirs.
fn matching_program(rule: &Rule, program: &Path, arguments: &[String]) -> Option<PathBuf> {
    let command = rule.command.trim_start_matches('!');
    if command == "ALL" {
        return Some(program.to_owned());
    }
    let (path, pattern) = command.split_once(' ').unwrap_or((command, "*"));
    let path = match path.ends_with('/') {
        true => Path::new(path).join(program.file_name()?),
        false => PathBuf::from(path),
    };
    // The name matters too: all programs are one file.
    let is_same = path.file_name() == program.file_name()
        && path.canonicalize().ok()? == program.canonicalize().ok()?;
    let fits = if pattern == "\"\"" {
        arguments.is_empty()
    } else {
        // Only `*` and `?` are wildcards here.
        posix::glob::matches(&pattern.replace('[', "[[]"), &arguments.join(" "))
    };
    (is_same && fits).then_some(path)
}

fn show(rule: &Rule) -> String {
    let groups = rule.run_as_groups.as_ref();
    format!(
        "({}{}) {}{}{}",
        rule.run_as.join(", "),
        groups.map_or(String::new(), |groups| format!(" : {groups}")),
        match rule.set_env {
            Some(true) => "SETENV: ",
            Some(false) => "NOSETENV: ",
            None => "",
        },
        if rule.no_password { "NOPASSWD: " } else { "" },
        rule.command
    )
}
