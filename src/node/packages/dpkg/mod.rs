//! `dpkg` and `dpkg-query`.

mod configure;
mod files;
mod query;
mod remove;
mod session;
mod unpack;

use std::io::{self, Read as _};
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use posix::getopt::Parser;

use crate::database::{self, Database, LockError, Record, Selection, State};
use crate::version;
pub(crate) use session::{Force, Session};

const USAGE: &str = include_str!("help.txt").trim_ascii_end();

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    Install,
    Unpack,
    Configure,
    Remove,
    Purge,
    SetSelections,
    Query(query::Query),
    Architecture,
    ForeignArchitectures,
    Compare,
    /// One of `dpkg-deb`'s.
    Inspect,
    Help,
    Version,
}

impl Action {
    fn of(option: &str, is_query: bool) -> Option<Self> {
        use query::Query;
        Some(match option {
            "-l" | "--list" => Self::Query(Query::List),
            "-L" | "--listfiles" => Self::Query(Query::Files),
            "-S" | "--search" => Self::Query(Query::Search),
            "-s" | "--status" => Self::Query(Query::Status),
            "-W" | "--show" if is_query => Self::Query(Query::Show),
            "-?" | "--help" => Self::Help,
            "--version" => Self::Version,
            _ if is_query => return None,
            "-i" | "--install" => Self::Install,
            "--unpack" => Self::Unpack,
            "--configure" => Self::Configure,
            "-r" | "--remove" => Self::Remove,
            "-P" | "--purge" => Self::Purge,
            "--set-selections" => Self::SetSelections,
            "--get-selections" => Self::Query(Query::Selections),
            "-V" | "--verify" => Self::Query(Query::Verify),
            "-C" | "--audit" => Self::Query(Query::Audit),
            "--print-architecture" => Self::Architecture,
            "--print-foreign-architectures" => Self::ForeignArchitectures,
            "--compare-versions" => Self::Compare,
            "-b" | "--build" | "-c" | "--contents" | "-e" | "--control" | "-f" | "--field"
            | "-I" | "--info" | "-x" | "--extract" | "-X" | "--vextract" => Self::Inspect,
            _ => return None,
        })
    }
}

#[derive(Default)]
struct Options {
    action: Option<Action>,
    operands: Vec<String>,
    pending: bool,
    format: Option<String>,
    force: Force,
}

/// An error that ends the program with the status 2.
enum Fatal {
    Usage(String),
    Other(String),
}

impl From<String> for Fatal {
    fn from(message: String) -> Self {
        Self::Other(message)
    }
}

/// Runs the program `name`, and returns its exit status.
pub(crate) fn run(name: &str, args: &[String]) -> u8 {
    let outcome = parse(name == "dpkg-query", args).and_then(|options| act(&options, args));
    outcome.unwrap_or_else(|fatal| {
        match fatal {
            Fatal::Usage(message) => {
                eprintln!("{name}: error: {message}\n\nUse --help for a list of commands.");
            }
            Fatal::Other(message) => eprintln!("{name}: error: {message}"),
        }
        2
    })
}

fn parse(is_query: bool, args: &[String]) -> Result<Options, Fatal> {
    let mut options = Options::default();
    let mut parser = Parser::until_operand(args);
    while let Some(option) = parser.next_option() {
        match (Action::of(&option, is_query), option.as_str()) {
            (Some(_), _) if options.action.is_some() => {
                return Err(Fatal::Usage(format!("conflicting action {option}")));
            }
            (Some(action), _) => options.action = Some(action),
            (_, "-a" | "--pending") if !is_query => options.pending = true,
            (_, "-f" | "--showformat") => {
                options.format = parser
                    .value()
                    .map(|text| text.trim_start_matches('=').into());
            }
            (_, "--no-pager") => {}
            _ if !is_query && options.force.add(&option) => {}
            _ => return Err(Fatal::Usage(format!("unknown option {option}"))),
        }
    }
    options.operands = parser.operands;
    Ok(options)
}

fn act(options: &Options, args: &[String]) -> Result<u8, Fatal> {
    let action = options.action;
    match action.ok_or_else(|| Fatal::Usage("need an action option".into()))? {
        Action::Help => println!("{USAGE}"),
        Action::Version => println!("dpkg for kubedrill nodes ({})", go::ARCH),
        Action::Architecture => println!("{}", go::ARCH),
        Action::ForeignArchitectures => {}
        Action::Compare => return compare_versions(&options.operands),
        Action::Inspect => {
            let error = Command::new("dpkg-deb").args(args).exec();
            return Err(format!(
                "this needs the host's dpkg-deb: {}",
                posix::strerror(&error)
            )
            .into());
        }
        Action::Query(query) => {
            return query::run(query, &options.operands, options.format.as_deref());
        }
        action => return change(action, options),
    }
    Ok(0)
}

fn compare_versions(operands: &[String]) -> Result<u8, Fatal> {
    let [left, operator, right] = operands else {
        return Err(Fatal::Usage(
            "--compare-versions takes three arguments: <version> <relation> <version>".into(),
        ));
    };
    let holds = version::holds(left, operator, right);
    let holds = holds.ok_or_else(|| Fatal::Usage("--compare-versions bad relation".into()))?;
    Ok(u8::from(!holds))
}

/// Runs an action that needs the lock.
fn change(action: Action, options: &Options) -> Result<u8, Fatal> {
    let (verb, needs) = match action {
        Action::Install => ("install", "archive file"),
        Action::Unpack => ("unpack", "archive file"),
        Action::Configure => ("configure", "name"),
        Action::Remove => ("remove", "name"),
        Action::Purge => ("purge", "name"),
        _ => ("set-selections", ""),
    };
    let _lock = database::lock(database::FRONTEND_LOCK).map_err(|error| match error {
        LockError::Open(_) => "requested operation requires superuser privilege".to_owned(),
        LockError::Held(pid) => format!(
            "dpkg frontend lock was locked by another process with pid {pid}\n\
             Note: removing the lock file is always wrong, can damage the locked area\n\
             and the entire system. See <https://wiki.debian.org/Teams/Dpkg/FAQ#db-lock>."
        ),
    })?;
    let mut database = Database::load_for_writing()?;
    if action == Action::SetSelections {
        set_selections(&mut database)?;
        return Ok(0);
    }
    let mut names = options.operands.clone();
    if options.pending {
        names.extend(pending(&database, action));
    } else if names.is_empty() {
        return Err(Fatal::Usage(format!(
            "--{verb} needs at least one package {needs} argument"
        )));
    }
    let mut session = Session::new(&mut database, options.force, verb);
    match action {
        Action::Configure if options.pending => session.configure_pending(),
        Action::Configure => session.configure_all(names),
        Action::Remove | Action::Purge => session.remove_all(&names, action == Action::Purge),
        _ => {
            for path in &names {
                std::fs::metadata(path).map_err(|error| {
                    format!(
                        "cannot access archive '{path}': {}",
                        posix::strerror(&error)
                    )
                })?;
            }
            let unpacked = names.iter().filter_map(|path| session.unpack(path));
            let unpacked = unpacked.collect();
            if action == Action::Install {
                session.configure_all(unpacked);
            }
        }
    }
    Ok(u8::from(!session.finish()?))
}

/// The packages that `--pending` means.
fn pending(database: &Database, action: Action) -> Vec<String> {
    let is_pending = |record: &&Record| match (action, record.selection) {
        (Action::Configure, Selection::Install | Selection::Hold) => {
            matches!(record.state, State::Unpacked | State::HalfConfigured)
        }
        (Action::Remove, Selection::Deinstall) => record.is_present(),
        (Action::Remove | Action::Purge, Selection::Purge) => true,
        _ => false,
    };
    let records = database.records.values().filter(is_pending);
    records.map(|record| record.fields.name().into()).collect()
}

fn set_selections(database: &mut Database) -> Result<(), String> {
    let mut text = String::new();
    let read = io::stdin().read_to_string(&mut text);
    read.map_err(|error| format!("read error on standard input: {error}"))?;
    let mut has_unknown = false;
    for (line, number) in text.lines().zip(1..) {
        let (name, selection) = match line.split_whitespace().collect::<Vec<_>>()[..] {
            [] => continue,
            [first, ..] if first.starts_with('#') => continue,
            [name, selection] => (name, selection),
            _ => {
                return Err(format!(
                    "expected a package and a selection at line {number}"
                ));
            }
        };
        let selection = Selection::parse(selection)
            .ok_or_else(|| format!("unknown wanted status at line {number}: {selection}"))?;
        match database.records.get_mut(name) {
            Some(record) => record.selection = selection,
            None => {
                eprintln!(
                    "dpkg: warning: package not in status nor available database at line \
                     {number}: {name}"
                );
                has_unknown = true;
            }
        }
    }
    if has_unknown {
        eprintln!(
            "dpkg: warning: found unknown packages; this might mean the available database\n\
             is outdated, and needs to be updated through a frontend method;\n\
             please see the FAQ <https://wiki.debian.org/Teams/Dpkg/FAQ#set-selections>"
        );
    }
    database.save()
}
