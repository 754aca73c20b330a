//! Grades submissions, each in its own cluster, with resource limits.

mod manifest;
mod saved;

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::{
        Mutex, OnceLock,
        atomic::{AtomicUsize, Ordering},
    },
};

use grade::{Provenance, Report, verdict::escape_controls};
use lab_format::{Lab, standard, state_file};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    error::{Error, grade_status, status},
    host::Home,
    isolated_run,
    limits::Limits,
    session::BinaryOverrides,
    template::{MIN_RUNS, Template},
};

pub use manifest::{Assignment, AssignmentKind, Class, LabEntry, Manifest, Shard, StudentEntry};

const MAX_SUBMISSION_BYTES: u64 = 1 << 20;

/// The result for one submission.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Graded {
    /// The name of the student's folder, or of their file without its extension.
    pub student: String,
    /// The file's path, as given on the command line.
    pub submission: String,
    /// The SHA-256 of its contents, in hexadecimal; empty if it was rejected unread.
    pub submission_sha256: String,
    /// The lab's name.
    pub lab: String,
    pub seed: u64,
    /// The variables that weren't drawn from the seed: those in the lab's text, and those of `--set`.
    #[serde(default)]
    pub given: BTreeMap<String, String>,
    pub provenance: Provenance,
    pub limits: Limits,
    /// The SHA-256 of each program that replaced a built-in one, such as `etcd`. Usually empty.
    pub programs: BTreeMap<String, String>,
    pub seconds: f64,
    /// Absent if there is no grade.
    pub report: Option<Report>,
    /// Why there is no grade, which a person should look into; empty if there is one.
    pub error: String,
    /// The last lines of its standard output and standard error; empty if it printed nothing.
    #[serde(default)]
    pub output: String,
}

impl Graded {
    /// Reads a saved result, without following a link or waiting for a FIFO.
    ///
    /// # Errors
    /// The file can't be read, or is not a result.
    pub fn read(file: &Path) -> io::Result<Self> {
        let bytes = state_file::read(file, state_file::MAX_STATE_BYTES)?;
        Ok(serde_json::from_slice(&bytes)?)
    }

    /// The exit status for this result alone.
    pub fn status(&self) -> u8 {
        self.report
            .as_ref()
            .map_or(status::COULD_NOT_CHECK, grade_status)
    }
}

/// A file that was handed in.
struct Submission {
    /// Its path, with control characters escaped.
    name: String,
    path: PathBuf,
    contents: Contents,
}

enum Contents {
    Script(Vec<u8>),
    /// It is not a small regular file, for this reason.
    Rejected(String),
    /// This directory on its path is a link, which may be the student's or the instructor's.
    BehindLink(String),
}

/// What to grade, and how.
#[derive(Debug)]
pub struct BatchRequest {
    pub lab_dir: PathBuf,
    /// `None` derives one from the lab.
    pub seed: Option<u64>,
    /// Variables to set instead of drawing them.
    pub given: BTreeMap<String, String>,
    pub submissions: Vec<PathBuf>,
    /// How many to grade at once. 0 counts as 1.
    pub jobs: usize,
    /// The directory in which results are saved and looked for, if any.
    pub results: Option<PathBuf>,
    pub limits: Limits,
    pub overrides: BinaryOverrides,
}

/// What happened to the submission of this name.
#[derive(Debug, Clone, Copy)]
pub enum BatchEvent<'a> {
    Reused {
        submission: &'a str,
        file: &'a Path,
    },
    /// Its saved result doesn't hold, because of a change to `what`, such as `the lab`.
    Outdated {
        submission: &'a str,
        what: &'a str,
    },
    Graded(&'a Graded),
}

type OnBatchEvent<'a> = &'a (dyn Fn(BatchEvent<'_>) + Sync);

/// What all submissions of a run have in common.
struct Batch<'a> {
    lab: Lab,
    programs: BTreeMap<String, String>,
    /// Prepared when the first submission needs it. `None` if there are too few for that to pay off.
    template: Option<OnceLock<Option<Template>>>,
    request: &'a BatchRequest,
    on_event: OnBatchEvent<'a>,
}

/// Grades the submissions, and returns their results in the same order.
///
/// # Errors
/// The lab is invalid or a submission is missing, which is found before anything runs; or a saved
/// result can't be read or written.
pub fn run(request: &BatchRequest, on_event: OnBatchEvent<'_>) -> Result<Vec<Graded>, Error> {
    sandbox::preflight()?;
    Home::for_runs().check_usable()?;
    let seed = match request.seed {
        Some(seed) => seed,
        None => default_seed(&grade::load(&request.lab_dir, 0)?),
    };
    let mut batch = Batch {
        lab: grade::load_assignment(&request.lab_dir, seed, &request.given)?,
        programs: BTreeMap::new(),
        template: (request.submissions.len() >= MIN_RUNS).then(OnceLock::new),
        request,
        on_event,
    };
    for (name, path) in &request.overrides.binaries {
        let program = fs::read(path).map_err(Error::io("read", path))?;
        batch
            .programs
            .insert(name.clone(), standard::sha256(&program));
    }
    let submissions = request.submissions.iter().map(|path| read(path));
    let submissions = submissions.collect::<Result<Vec<_>, _>>()?;
    if let Some(results) = &request.results {
        fs::create_dir_all(results).map_err(Error::io("create", results))?;
    }
    batch.grade_all(&submissions)
}

/// A seed that depends only on the lab, so that all shards and reruns draw the same values.
fn default_seed(lab: &Lab) -> u64 {
    let digits = lab.sha256.get(..15).unwrap_or_default();
    // Short enough to be typed again.
    u64::from_str_radix(digits, 16).unwrap_or_default() % 1_000_000
}

/// Reads a submission. A link could lead to a solution or to a private file, so none is followed.
fn read(path: &Path) -> Result<Submission, Error> {
    let name = escape_controls(path.to_string_lossy());
    let link = path.ancestors().skip(1).find(|dir| dir.is_symlink());
    let contents = match link {
        Some(link) => Contents::BehindLink(escape_controls(link.to_string_lossy())),
        None => match state_file::read(path, MAX_SUBMISSION_BYTES) {
            Ok(script) => Contents::Script(script),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                Contents::Rejected(error.to_string())
            }
            // An unreadable submission is a usage error, not an internal one.
            Err(error) => {
                let message = format!("could not read the submission {name}: {error}");
                return Err(Error::Usage(message));
            }
        },
    };
    let path = path.to_owned();
    Ok(Submission {
        name,
        path,
        contents,
    })
}

impl Batch<'_> {
    fn grade_all(&self, submissions: &[Submission]) -> Result<Vec<Graded>, Error> {
        let next = AtomicUsize::new(0);
        let results = Mutex::new(BTreeMap::new());
        std::thread::scope(|scope| {
            for _ in 0..self.request.jobs.max(1).min(submissions.len()) {
                scope.spawn(|| {
                    loop {
                        let at = next.fetch_add(1, Ordering::Relaxed);
                        let Some(submission) = submissions.get(at) else {
                            return;
                        };
                        let result = self.grade_or_reuse(submission);
                        if let Ok(mut results) = results.lock() {
                            results.insert(at, result);
                        }
                    }
                });
            }
        });
        results
            .into_inner()
            .unwrap_or_default()
            .into_values()
            .collect()
    }

    fn grade_or_reuse(&self, submission: &Submission) -> Result<Graded, Error> {
        let (on_event, name) = (self.on_event, &submission.name);
        let mut graded = self.ungraded(submission);
        let results = self.request.results.as_ref();
        let file = results.map(|dir| saved::path(dir, &self.lab.id, &submission.path));
        if let Some(file) = &file
            && let Some(saved) = saved::load(file)?
        {
            match saved::difference(&saved, &graded) {
                Some(what) => on_event(BatchEvent::Outdated {
                    submission: name,
                    what,
                }),
                None => {
                    on_event(BatchEvent::Reused {
                        submission: name,
                        file,
                    });
                    // The same lab may be somewhere else by now.
                    let provenance = graded.provenance;
                    let report = saved.report.map(|report| Report {
                        provenance: provenance.clone(),
                        ..report
                    });
                    return Ok(Graded {
                        provenance,
                        report,
                        ..saved
                    });
                }
            }
        }
        self.grade(submission, &mut graded);
        on_event(BatchEvent::Graded(&graded));
        if let Some(file) = file {
            let text = serde_json::to_vec_pretty(&graded).map_err(io::Error::from);
            text.and_then(|text| state_file::replace(&file, &text))
                .map_err(Error::io("write", &file))?;
        }
        Ok(graded)
    }

    fn ungraded(&self, submission: &Submission) -> Graded {
        let stem = submission.path.file_stem().unwrap_or_default();
        Graded {
            student: escape_controls(stem.to_string_lossy()),
            submission: submission.name.clone(),
            submission_sha256: match &submission.contents {
                Contents::Script(script) => standard::sha256(script),
                Contents::Rejected(_) | Contents::BehindLink(_) => String::new(),
            },
            lab: self.lab.id.to_string(),
            seed: self.lab.seed,
            given: self.lab.given.clone(),
            provenance: Provenance::new(&self.lab.dir, &self.lab.sha256),
            limits: self.request.limits,
            programs: self.programs.clone(),
            seconds: 0.0,
            report: None,
            error: String::new(),
            output: String::new(),
        }
    }

    fn grade(&self, submission: &Submission, graded: &mut Graded) {
        let (lab, overrides) = (&self.lab, &self.request.overrides);
        let script = match &submission.contents {
            Contents::Script(script) => script,
            Contents::Rejected(reason) => {
                return graded.report = Some(grade::rejected(lab, reason));
            }
            Contents::BehindLink(link) => {
                graded.error =
                    format!("{link} is a symbolic link; if it is yours, give the real path");
                return;
            }
        };
        let template = self.template.as_ref().and_then(|template| {
            let template = template.get_or_init(|| Template::spawn(lab, overrides));
            // Without it, each submission gets a lab from scratch, and any error of its own.
            let session = template.as_ref()?.session();
            session.inspect_err(|error| tracing::warn!(%error)).ok()?
        });
        let run = |template| isolated_run::run(lab, template, script, &graded.limits, overrides);
        let outcome = match run(template) {
            Err(error) if template.is_some() => {
                tracing::warn!(%error, "a copy gave no grade; starting from scratch");
                run(None)
            }
            outcome => outcome,
        };
        match outcome {
            Ok(run) if run.report.provenance.sha256 != lab.sha256 => {
                graded.error = "the lab changed while submissions were being graded".into();
            }
            Ok(run) => {
                graded.seconds = run.took.as_secs_f64();
                graded.report = Some(run.report);
                graded.output = last_lines(&run.transcript);
            }
            Err(error) => graded.error = error.to_string(),
        }
    }
}

/// How many lines of a submission's output to keep, and how many characters of each.
const LAST_LINES: usize = 20;
const MAX_LINE_CHARS: usize = 300;

/// The end of a submission's output, with control characters escaped.
fn last_lines(transcript: &str) -> String {
    let own = |line: &&str| !line.starts_with("Ready after ");
    let lines: Vec<&str> = transcript.trim_end().lines().filter(own).collect();
    let last = lines.len().saturating_sub(LAST_LINES);
    let cut = |line: &&str| escape_controls(line.chars().take(MAX_LINE_CHARS).collect::<String>());
    let lines: Vec<String> = lines[last..].iter().map(cut).collect();
    lines.join("\n").trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_end_of_the_output_is_kept() {
        let output = last_lines("Ready after 1 s.\none\n\u{1b}[2Jtwo\n");
        assert_eq!(output, "one\n\\u{1b}[2Jtwo");
        let long = last_lines(&"line\n".repeat(100));
        assert_eq!(long.lines().count(), LAST_LINES);
    }
}
