//! The command line.

pub(crate) mod host_access;
pub(crate) mod import;

mod codes;
mod course;
mod desk;
mod disk;
mod exam;
mod grade;
mod job;
mod playground;
mod report;
mod tools;
mod verbs;

use std::{fs, os::unix::fs::PermissionsExt, path::PathBuf};

use clap::{
    Args as Group, CommandFactory, Parser, Subcommand, ValueEnum,
    error::{ContextKind, ContextValue, ErrorKind},
};
use engine::{class::Code, state::session};

pub(crate) use self::codes::{Codes, CodesFormat};
pub(crate) use self::course::{Drill, List, ListState};
pub(crate) use self::desk::Desk;
pub(crate) use self::disk::Disk;
pub(crate) use self::exam::Exam;
pub(crate) use self::grade::{GRADE_LIMITS, Grade, GradeFormat};
pub(crate) use self::job::{Job, MAX_JOB_NAME_CHARS};
pub(crate) use self::playground::{Playground, Shape};
pub(crate) use self::report::{Report, ReportFormat};
pub(crate) use self::tools::{Downloads, Tools};
pub(crate) use self::verbs::{
    AuthorVerb, GraderVerb, LabVerb, LearnerVerb, MachineVerb, Verb, command,
};

/// Hands-on practice for the CKA exam, and for anyone who runs etcd: boots a cluster in about a
/// second, gives you a root shell on it, and grades the result.
#[derive(Debug, Parser)]
#[command(
    name = "kubedrill",
    version,
    after_help = "Exit status: 0 done or solved, 1 not solved, 2 wrong usage or an error in a \
         lab file, 3 could not check, 4 this machine can't run labs, 5 any other failure.",
    args_conflicts_with_subcommands = true
)]
pub(crate) struct Args {
    /// Without a command: show your level in each domain and what to do next
    #[command(subcommand)]
    pub verb: Option<Verb>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Format {
    /// Human-readable
    #[default]
    Text,
    /// Machine-readable
    Json,
}

/// A suggestion to print after clap's own error, if there is one.
pub(crate) fn suggestion(error: &clap::Error) -> Option<String> {
    match error.kind() {
        ErrorKind::InvalidSubcommand => {
            let Some(ContextValue::String(word)) = error.get(ContextKind::InvalidSubcommand) else {
                return None;
            };
            let command = Args::command();
            let verbs: Vec<&str> = command
                .get_subcommands()
                .map(clap::Command::get_name)
                .collect();
            let meant = lab_format::diagnostic::nearest(word, &verbs)?;
            Some(format!("Did you mean `kubedrill {meant}`?"))
        }
        ErrorKind::MissingRequiredArgument => {
            let Some(ContextValue::Strings(missing)) = error.get(ContextKind::InvalidArg) else {
                return None;
            };
            let of = |name: &str| missing.iter().any(|one| one.contains(name));
            if of("<LAB") {
                Some("`kubedrill list` shows the labs.".into())
            } else if of("<PACK>") {
                Some("`kubedrill list` shows the exams.".into())
            } else {
                None
            }
        }
        _ => None,
    }
}

/// Whether `word` is one of kubedrill's commands.
pub(crate) fn is_verb(word: &str) -> bool {
    Args::command().find_subcommand(word).is_some()
}

fn name_and_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err("expected NAME=VALUE".into()),
    }
}

/// Checks that `text` names an executable file and returns its absolute path.
fn parse_executable(text: &str) -> Result<PathBuf, String> {
    let path = fs::canonicalize(text).map_err(|error| error.to_string())?;
    let metadata = fs::metadata(&path).map_err(|error| error.to_string())?;
    if metadata.is_dir() {
        return Err("is a directory; give the path of the executable".into());
    }
    if !metadata.is_file() || metadata.permissions().mode() & 0o111 == 0 {
        return Err("not an executable file".into());
    }
    Ok(path)
}

/// Upstream binaries to use instead of ours.
#[derive(Debug, Clone, Default, Group)]
pub(crate) struct BinaryOverrides {
    /// Use this etcd instead of the built-in one
    #[arg(long, value_name = "PATH", value_parser = parse_executable)]
    pub etcd: Option<PathBuf>,
    /// Use this etcdctl instead of the built-in one
    #[arg(long, value_name = "PATH", value_parser = parse_executable)]
    pub etcdctl: Option<PathBuf>,
    /// Use this etcdutl instead of the built-in one
    #[arg(long, value_name = "PATH", value_parser = parse_executable)]
    pub etcdutl: Option<PathBuf>,
    /// Use this kubeadm instead of the built-in one
    #[arg(long, value_name = "PATH", value_parser = parse_executable)]
    pub kubeadm: Option<PathBuf>,
    /// Use this kubectl instead of the built-in one
    #[arg(long, value_name = "PATH", value_parser = parse_executable)]
    pub kubectl: Option<PathBuf>,
    /// Use kube-apiserver, kube-controller-manager and kube-scheduler from this directory
    #[arg(long, value_name = "DIR", value_parser = parse_control_plane)]
    pub control_plane: Option<PathBuf>,
}

impl BinaryOverrides {
    /// One of these flags that was given, such as `--etcd`.
    pub(crate) fn any_flag(&self) -> Option<String> {
        match self.control_plane {
            Some(_) => Some("--control-plane".into()),
            None => Some(format!("--{}", self.overrides().binaries.keys().next()?)),
        }
    }

    pub(crate) fn overrides(&self) -> session::BinaryOverrides {
        let named = [
            ("etcd", &self.etcd),
            ("etcdctl", &self.etcdctl),
            ("etcdutl", &self.etcdutl),
            ("kubeadm", &self.kubeadm),
            ("kubectl", &self.kubectl),
        ];
        let given = named
            .into_iter()
            .filter_map(|(name, path)| Some((name.to_owned(), path.clone()?)));
        let control_plane = (self.control_plane.iter()).flat_map(|dir| {
            session::CONTROL_PLANE_PROGRAMS.map(|name| (name.to_owned(), dir.join(name)))
        });
        session::BinaryOverrides {
            binaries: given.chain(control_plane).collect(),
        }
    }
}

/// Limits for a script on standard input. 0 means no limit.
#[derive(Debug, Clone, Copy, Default, Group)]
pub struct Limits {
    /// Stop a script after this time, then grade; 0 for no limit
    #[arg(long, value_name = "SECONDS", default_value_t = 0)]
    pub time_limit: u64,
    /// Stop a script after this much output, then grade; 0 for no limit
    #[arg(long, value_name = "MIB", default_value_t = 0)]
    pub output_limit: u64,
    /// Stop the nodes without grading if their processes and in-memory files use more memory than
    /// this; 0 for no limit
    #[arg(long, value_name = "MIB", default_value_t = 0)]
    pub memory_limit: u64,
    /// Stop the nodes without grading if their files use more space than this; 0 for no limit
    #[arg(long, value_name = "MIB", default_value_t = 0)]
    pub disk_limit: u64,
}

impl From<Limits> for engine::run::limits::Limits {
    fn from(limits: Limits) -> Self {
        Self {
            time_limit: limits.time_limit,
            output_limit: limits.output_limit,
            memory_limit: limits.memory_limit,
            disk_limit: limits.disk_limit,
        }
    }
}

#[derive(Debug, Group)]
pub(crate) struct Start {
    /// Name or directory of the lab
    pub lab: String,
    /// Seed for the lab's variables [default: random]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Set one of the lab's variables; can be repeated
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = name_and_value)]
    pub given: Vec<(String, String)>,
    /// Get the text that `grade` uses, with your practice code if you have one; the default without
    /// --seed, unless the lab is built in
    #[arg(long, value_name = "CODE")]
    pub assignment: Option<Option<Code>>,
    #[command(flatten)]
    pub mode: StartMode,
    #[command(flatten)]
    pub binaries: BinaryOverrides,
}

/// The flags of `start` that don't choose the lab or its values.
#[derive(Debug, Clone, Copy, Default, Group)]
pub(crate) struct StartMode {
    /// Continue an interrupted run of this lab
    #[arg(long, conflicts_with = "again")]
    pub resume: bool,
    /// Delete an earlier run of this lab and start over
    #[arg(long)]
    pub again: bool,
    /// Let the nodes download files, charts and images from the internet
    #[arg(long)]
    pub online: bool,
    /// Open the lab in your browser, as `kubedrill desk` does
    #[arg(long, conflicts_with_all = ["discard", "Limits"])]
    pub browser: bool,
    /// Format of the grade when standard input is not a terminal, or of the URL
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
    /// When standard input is not a terminal: delete any earlier run first, and this run at its end
    #[arg(long)]
    pub discard: bool,
    #[command(flatten)]
    pub limits: Limits,
}

#[derive(Debug, Group)]
pub(crate) struct LabSelector {
    /// The lab; optional if only one is running
    pub lab: Option<String>,
}

#[derive(Debug, Group)]
pub(crate) struct Shell {
    /// The node [default: the first], or a lab's name for its first node
    pub node: Option<String>,
    /// The lab; optional if only one is running
    #[arg(long)]
    pub lab: Option<String>,
}

#[derive(Debug, Group)]
pub(crate) struct Task {
    /// The lab; optional if only one is running
    pub lab: Option<String>,
    /// The task's id or number; `all` for everything, `review` once the lab is solved
    pub task: Option<String>,
}

#[derive(Debug, Group)]
pub(crate) struct Check {
    /// The lab; optional if only one is running
    pub lab: Option<String>,
    /// The task's id or number, to show all of its checks
    pub task: Option<String>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
}

#[derive(Debug, Group)]
pub(crate) struct Hint {
    /// The task's id or number; omit it to see which tasks have hints left
    pub task: Option<String>,
    /// The lab; optional if only one is running
    #[arg(long)]
    pub lab: Option<String>,
}

#[derive(Debug, Group)]
pub(crate) struct Solution {
    /// The task's id or number; omit it for the whole solution
    pub task: Option<String>,
    /// The lab; optional if only one is running
    #[arg(long)]
    pub lab: Option<String>,
}

#[derive(Debug, Group)]
pub(crate) struct Play {
    /// Name or directory of the lab
    pub lab: String,
    /// Number of the solution, starting at 1 [default: the first for the drawn values]
    #[arg(long)]
    pub solution: Option<usize>,
    /// Don't simulate typing, and don't pause
    #[arg(long)]
    pub fast: bool,
    /// Seed for the lab's variables [default: random]
    #[arg(long)]
    pub seed: Option<u64>,
    #[command(flatten)]
    pub binaries: BinaryOverrides,
}

/// The default for `verify --jobs`. Four runs keep a processor busy, and eight are no faster. More
/// than 32 is untested.
fn verify_jobs() -> usize {
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    (4 * processors).min(32)
}

#[derive(Debug, Group)]
pub(crate) struct Verify {
    /// Labs or exam packs, by name or path, or directories that contain them
    #[arg(required = true)]
    pub labs: Vec<String>,
    /// Also run each solution without each of its commands; it must then lose points
    #[arg(long)]
    pub incomplete: bool,
    /// Solve each lab, change one fact at a time, and list the changes that are graded wrongly
    #[arg(long, conflicts_with_all = ["incomplete", "quick"])]
    pub mutate: bool,
    /// Start each lab once, and grade it before and after its first solution
    #[arg(long, conflicts_with = "incomplete")]
    pub quick: bool,
    /// Run only cases with this text in their name, such as a script's file name, or `without:` for
    /// those that --incomplete adds
    #[arg(long, value_name = "TEXT")]
    pub only: Option<String>,
    /// Run each case this many times with consecutive seeds; the results must match
    #[arg(long, default_value_t = 1)]
    pub repeat: u32,
    /// Seed for the labs' variables [default: random]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Number of cases to run in parallel [default: 4 per processor, at most 32]
    #[arg(long, default_value_t = verify_jobs(), hide_default_value = true)]
    pub jobs: usize,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
    #[command(flatten)]
    pub binaries: BinaryOverrides,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum LintFormat {
    /// Human-readable
    Text,
    /// A list of findings
    Json,
    /// GitHub Actions annotations
    Github,
    /// SARIF 2.1.0, for code scanning services and editors
    Sarif,
}

#[derive(Debug, Group)]
pub(crate) struct Lint {
    /// Labs or exam packs, by name or path, or directories that contain them
    #[arg(required = true)]
    pub labs: Vec<String>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: LintFormat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SchemaKind {
    /// `lab.toml`
    Lab,
    /// An exam pack's file
    Pack,
    /// The grade of a lab, as `check` and `start` print it with `--format json`
    Report,
    /// The grade of an exam, as `exam` prints it
    Exam,
    /// The grades of submissions, as `grade` prints them
    Grade,
    /// The grades of a class, as `report` prints them
    Gradebook,
    /// The reference for lab.toml and packs, in Markdown
    Reference,
}

#[derive(Debug, Group)]
pub(crate) struct Schema {
    /// Which schema to print
    #[arg(value_enum)]
    pub what: SchemaKind,
}

#[derive(Debug, Group)]
pub(crate) struct New {
    /// The directory to create. Its name is the lab's id: lower-case letters, digits and hyphens
    pub dir: PathBuf,
    /// Copy this lab, with its solutions: the name of a built-in one, or a path
    #[arg(long, value_name = "LAB")]
    pub from: Option<String>,
    /// Create an instructor's repository instead: a lab, a pack, example submissions and pipelines
    #[arg(long, conflicts_with = "from")]
    pub pack: bool,
}

/// Checks that `text` names a directory with the control plane, and returns its absolute path.
fn parse_control_plane(text: &str) -> Result<PathBuf, String> {
    for name in session::CONTROL_PLANE_PROGRAMS {
        parse_executable(&format!("{text}/{name}")).map_err(|why| format!("{name}: {why}"))?;
    }
    fs::canonicalize(text).map_err(|error| error.to_string())
}

#[derive(Debug, Subcommand)]
pub(crate) enum Image {
    /// Download images from a registry
    Pull {
        /// Images, such as nginx:1.27
        #[arg(required = true)]
        names: Vec<String>,
        /// Log in as this user, with the password from standard input
        #[arg(long)]
        user: Option<String>,
    },
    /// Import an archive written by `docker save`, `podman save` or skopeo
    Load {
        /// A tar file, optionally gzipped; - for standard input
        file: PathBuf,
        /// Name the archive's only image [default: the names in the archive]
        #[arg(long)]
        name: Option<String>,
    },
    /// List the images that you pulled or loaded
    #[command(alias = "ls")]
    List {
        /// List the built-in images and their limitations instead
        #[arg(long)]
        built_in: bool,
    },
    /// Remove images, each with all of its names
    Rm {
        /// Names or IDs
        #[arg(required = true)]
        names: Vec<String>,
    },
}
