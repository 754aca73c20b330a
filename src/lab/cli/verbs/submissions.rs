//! `grade`: runs each submission in its own cluster, with resource limits.

mod saved;

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use grade::{
    Provenance, Report,
    verdict::{points, visible},
};
use lab_format::{Lab, keep, standard};
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::scenario;
use crate::{
    args::{Grade, GradeFormat, Shard},
    error::{Error, status},
    find,
    host::Home,
    limits::Limits,
    page::Page,
    render,
    serve::grade_status,
    stage, talk,
};

const MAX_SUBMISSION_BYTES: u64 = 1 << 20;

/// The result for one submission.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub(super) struct Graded {
    /// The file's path, as given on the command line.
    submission: String,
    /// The SHA-256 of its contents, in hexadecimal; empty if it was rejected unread.
    submission_sha256: String,
    /// The lab's name.
    lab: String,
    seed: u64,
    provenance: Provenance,
    limits: Limits,
    /// The SHA-256 of each program that replaced a built-in one, such as `etcd`. Usually empty.
    programs: BTreeMap<String, String>,
    seconds: f64,
    /// Absent if there is no grade.
    report: Option<Report>,
    /// Why there is no grade, which a person should look into; empty if there is one.
    trouble: String,
    /// The last lines of its standard output and standard error; empty if it printed nothing.
    #[serde(default)]
    output: String,
}

impl Graded {
    fn status(&self) -> u8 {
        self.report
            .as_ref()
            .map_or(status::COULD_NOT_LOOK, grade_status)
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

/// What all submissions of a run have in common.
struct Batch<'a> {
    lab: Lab,
    programs: BTreeMap<String, String>,
    args: &'a Grade,
}

pub fn run(args: &Grade) -> Result<u8, Error> {
    sandbox::preflight()?;
    Home::of_runs().fits()?;
    // Report an invalid lab or a missing submission before running anything.
    let dir = find::lab_to_grade(&args.lab)?;
    let seed = match args.seed {
        Some(seed) => seed,
        None => default_seed(&grade::load(&dir, 0)?),
    };
    let mut batch = Batch {
        lab: grade::load(&dir, seed)?,
        programs: BTreeMap::new(),
        args,
    };
    for (name, path) in stage::engine(&args.engine).binaries {
        let program = fs::read(&path).map_err(io("read", &path))?;
        batch.programs.insert(name, standard::sha256(&program));
    }
    let Shard { index, count } = args.shard.unwrap_or(Shard { index: 1, count: 1 });
    let paths = args.submissions.iter().skip(index - 1).step_by(count);
    let submissions = paths
        .map(|path| read(path))
        .collect::<Result<Vec<_>, _>>()?;
    if let Some(results) = &args.results {
        fs::create_dir_all(results).map_err(io("create", results))?;
    }
    let graded = batch.grade_all(&submissions)?;
    print(&graded, args.format)?;
    // Exit with the worst status: "could not check" outranks "not solved".
    Ok(graded
        .iter()
        .map(Graded::status)
        .max()
        .unwrap_or(status::DONE))
}

/// A seed that depends only on the lab, so that all shards and reruns draw the same values.
fn default_seed(lab: &Lab) -> u64 {
    let digits = lab.sha256.get(..15).unwrap_or_default();
    // Short enough to be typed again.
    u64::from_str_radix(digits, 16).unwrap_or_default() % 1_000_000
}

fn io<'a>(what: &'static str, path: &'a Path) -> impl FnOnce(io::Error) -> Error + use<'a> {
    move |source| Error::Io {
        what,
        path: path.to_owned(),
        source,
    }
}

/// Reads a submission. A link could lead to a solution or to a private file, so none is followed.
fn read(path: &Path) -> Result<Submission, Error> {
    let name = visible(path.to_string_lossy());
    let link = path.ancestors().skip(1).find(|dir| dir.is_symlink());
    let contents = match link {
        Some(link) => Contents::BehindLink(visible(link.to_string_lossy())),
        None => match keep::read(path, MAX_SUBMISSION_BYTES) {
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
            for _ in 0..self.args.jobs.max(1).min(submissions.len()) {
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
        let (args, name) = (self.args, &submission.name);
        let mut graded = self.ungraded(submission);
        let results = args.results.as_ref();
        let file = results.map(|dir| saved::path(dir, &self.lab.id, &submission.path));
        if let Some(file) = &file
            && let Some(saved) = saved::load(file)?
        {
            match saved::difference(&saved, &graded) {
                Some(what) => eprintln!("{name}: grading again, because {what} changed"),
                None => {
                    eprintln!("{name}: reusing {}", visible(file.to_string_lossy()));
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
        // For a single submission, the text report follows at once and would repeat this line.
        if args.submissions.len() > 1 || args.format != GradeFormat::Text {
            eprintln!("{name}: {}", summary(&graded));
        }
        if let Some(file) = file {
            keep::replace(&file, json(&graded)?.as_bytes()).map_err(io("write", &file))?;
        }
        Ok(graded)
    }

    fn ungraded(&self, submission: &Submission) -> Graded {
        Graded {
            submission: submission.name.clone(),
            submission_sha256: match &submission.contents {
                Contents::Script(script) => standard::sha256(script),
                Contents::Rejected(_) | Contents::BehindLink(_) => String::new(),
            },
            lab: self.lab.id.to_string(),
            seed: self.lab.seed,
            provenance: Provenance::new(&self.lab.dir, &self.lab.sha256),
            limits: Limits {
                time_limit: self.args.time_limit,
                output_limit: self.args.output_limit,
                memory_limit: self.args.memory_limit,
                disk_limit: self.args.disk_limit,
            },
            programs: self.programs.clone(),
            seconds: 0.0,
            report: None,
            trouble: String::new(),
            output: String::new(),
        }
    }

    fn grade(&self, submission: &Submission, graded: &mut Graded) {
        let (lab, engine) = (&self.lab, &self.args.engine);
        let script = match &submission.contents {
            Contents::Script(script) => script,
            Contents::Rejected(reason) => {
                return graded.report = Some(grade::rejected(lab, reason));
            }
            Contents::BehindLink(link) => {
                graded.trouble =
                    format!("{link} is a symbolic link; if it is yours, give the real path");
                return;
            }
        };
        match scenario::run(
            &lab.dir,
            lab.seed,
            &lab.given,
            script,
            &graded.limits,
            engine,
        ) {
            Ok(run) if run.report.provenance.sha256 != lab.sha256 => {
                graded.trouble = "the lab changed while submissions were being graded".into();
            }
            Ok(run) => {
                graded.seconds = run.took.as_secs_f64();
                graded.report = Some(run.report);
                graded.output = last_lines(&run.transcript);
            }
            Err(error) => graded.trouble = error.to_string(),
        }
    }
}

/// How many lines of a submission's output to keep, and how many characters of each.
const LAST_LINES: usize = 20;
const LONGEST_LINE: usize = 300;

/// The end of a submission's output, with control characters escaped.
fn last_lines(transcript: &str) -> String {
    let own = |line: &&str| !line.starts_with("Ready after ");
    let lines: Vec<&str> = transcript.trim_end().lines().filter(own).collect();
    let last = lines.len().saturating_sub(LAST_LINES);
    let cut = |line: &&str| visible(line.chars().take(LONGEST_LINE).collect::<String>());
    let lines: Vec<String> = lines[last..].iter().map(cut).collect();
    lines.join("\n").trim().to_owned()
}

fn summary(graded: &Graded) -> String {
    match &graded.report {
        None => format!("no grade: {}", graded.trouble),
        Some(report) => {
            let mut text = format!(
                "{} of {} points",
                points(report.earned_hundredths),
                report.points
            );
            let lost = report.lost();
            if !lost.is_empty() {
                text += &format!(", unsolved: {}", lost.join(", "));
            }
            if !report.remark.is_empty() {
                text += &format!(" ({})", report.remark);
            }
            text
        }
    }
}

fn json<T: Serialize>(value: &T) -> Result<String, Error> {
    serde_json::to_string_pretty(value).map_err(|error| Error::Failed(error.to_string()))
}

fn print(graded: &[Graded], format: GradeFormat) -> Result<(), Error> {
    let text = match format {
        GradeFormat::Json => json(&graded)? + "\n",
        GradeFormat::Junit => junit(graded)?,
        GradeFormat::Github => graded.iter().map(annotations).collect(),
        GradeFormat::Text => graded.iter().map(for_people).collect(),
    };
    match format {
        GradeFormat::Github => talk::workflow_commands(&text),
        _ => print!("{text}"),
    }
    Ok(())
}

fn for_people(graded: &Graded) -> String {
    let report = graded
        .report
        .as_ref()
        .map(|report| render::report(report, None, Page::for_stdout().whole()))
        .unwrap_or_else(|| origin(graded));
    // The output matters only if the lab wasn't solved.
    let output = match graded.status() {
        status::DONE => String::new(),
        _ => said(graded, "\n  | "),
    };
    format!(
        "{}: {}\n{report}{}{output}\n",
        graded.submission,
        summary(graded),
        fingerprint(graded)
    )
}

fn origin(graded: &Graded) -> String {
    format!(
        "Lab {}, seed {} ({}).\n",
        graded.lab, graded.seed, graded.provenance
    )
}

/// A line with the submission's hash; empty if it wasn't read.
fn fingerprint(graded: &Graded) -> String {
    match graded.submission_sha256.as_str() {
        "" => String::new(),
        sha256 => format!("Submission sha256 {sha256:.12}.\n"),
    }
}

/// What was graded, as JUnit properties.
fn properties(graded: &Graded) -> [(&'static str, String); 6] {
    let provenance = graded.provenance.clone();
    [
        ("submission_sha256", graded.submission_sha256.clone()),
        ("lab", graded.lab.clone()),
        ("lab_source", provenance.source),
        ("lab_sha256", provenance.sha256),
        ("seed", graded.seed.to_string()),
        ("kubedrill_version", provenance.kubedrill_version),
    ]
}

/// The end of a submission's output, each line preceded by `before`; empty if there was none.
fn said(graded: &Graded, before: &str) -> String {
    match graded.output.is_empty() {
        true => String::new(),
        false => format!(
            "Last lines of output:{before}{}\n",
            graded.output.replace('\n', before)
        ),
    }
}

/// Renders JUnit XML (the format of Ant and Maven): one suite per submission, one case per task.
/// The submission is also the class name, because some tools ignore suites. A task that could not
/// be checked is an error, not a failure.
fn junit(graded: &[Graded]) -> Result<String, Error> {
    let mut report = quick_junit::Report::new("kubedrill");
    for one in graded {
        let mut suite = TestSuite::new(&*one.submission);
        for (name, value) in properties(one) {
            suite.add_property((name, value.as_str()));
        }
        let tasks = one.report.iter().flat_map(|report| &report.tasks);
        // Split the run's time evenly, because tools add up the times of the cases.
        let cases = u32::try_from(tasks.clone().count()).unwrap_or(1).max(1);
        let took = Duration::try_from_secs_f64(one.seconds).unwrap_or_default();
        let mut add = |name: &str, judged: TestCaseStatus| {
            let mut case = TestCase::new(name, judged);
            case.set_classname(&*one.submission).set_time(took / cases);
            if !one.output.is_empty() {
                case.set_system_out(&*one.output);
            }
            suite.add_test_case(case);
        };
        if one.report.is_none() {
            let mut trouble = TestCaseStatus::non_success(NonSuccessKind::Error);
            trouble.set_message(&*one.trouble);
            add("the lab", trouble);
        }
        for task in tasks {
            let judged = if task.solved() {
                TestCaseStatus::success()
            } else {
                let kind = if task.failed() {
                    NonSuccessKind::Failure
                } else {
                    NonSuccessKind::Error
                };
                let mut judged = TestCaseStatus::non_success(kind);
                judged.set_message(render::findings(task).join("\n"));
                judged
            };
            add(&task.id, judged);
        }
        suite.set_time(took);
        report.add_test_suite(suite);
    }
    report
        .to_string()
        .map_err(|error| Error::Failed(error.to_string()))
}

/// A notice with the grade and what it belongs to, and one annotation per unsolved task, all on
/// the submission's first line.
fn annotations(graded: &Graded) -> String {
    let file = workflow_property(&graded.submission);
    let line = |level: &str, title: &str, text: &str| {
        format!(
            "::{level} file={file},line=1,title={}::{}\n",
            workflow_property(title),
            workflow_data(text)
        )
    };
    let about = origin(graded) + &fingerprint(graded);
    let Some(report) = &graded.report else {
        let text = format!("{}\n{}", graded.trouble, about.trim_end());
        return line("warning", "no grade", &text);
    };
    let lost = report.tasks.iter().filter(|task| !task.solved());
    let said = match graded.output.is_empty() {
        true => String::new(),
        false => format!("\n{}", said(graded, "\n").trim_end()),
    };
    let notice = line("notice", &summary(graded), about.trim_end());
    let lost = lost.map(|task| {
        let level = if task.failed() { "error" } else { "warning" };
        let title = format!("{}: {}", report.lab, task.id);
        let findings = render::findings(task).join("\n");
        line(level, &title, &format!("{findings}{said}"))
    });
    std::iter::once(notice).chain(lost).collect()
}

/// Escapes the message of a GitHub Actions workflow command.
pub fn workflow_data(text: &str) -> String {
    text.replace('%', "%25")
        .replace('\r', "%0D")
        .replace('\n', "%0A")
}

/// Escapes a property of a workflow command, where `:` and `,` are special too.
pub fn workflow_property(text: &str) -> String {
    workflow_data(text).replace(':', "%3A").replace(',', "%2C")
}

#[cfg(test)]
mod tests {
    use grade::{Outcome, TaskReport, verdict::CheckReport};

    use super::*;

    fn graded() -> Graded {
        let check = |outcome| CheckReport {
            name: "a check".into(),
            outcome,
        };
        let tasks = vec![
            TaskReport::new("good", 1, 0, vec![check(Outcome::passed("yes"))]),
            TaskReport::new(
                "bad",
                2,
                0,
                vec![check(Outcome::failed("here", "no", "yes"))],
            ),
            TaskReport::new(
                "dark",
                3,
                0,
                vec![check(Outcome::could_not_look("there", "night"))],
            ),
        ];
        let provenance = Provenance {
            source: "built-in".into(),
            sha256: "1ab".into(),
            kubedrill_version: "9.9".into(),
        };
        Graded {
            submission: "a/b, c.sh".into(),
            submission_sha256: "5e".into(),
            lab: "lab".into(),
            seed: 1,
            provenance: provenance.clone(),
            limits: Limits::default(),
            programs: BTreeMap::new(),
            seconds: 1.0,
            report: Some(Report {
                lab: "lab".into(),
                title: "Lab".into(),
                seed: 1,
                provenance,
                given: BTreeMap::new(),
                points: 6,
                earned_hundredths: 100,
                tasks,
                remark: String::new(),
            }),
            trouble: String::new(),
            output: String::new(),
        }
    }

    #[test]
    fn each_case_says_whose_it_is_how_long_it_took_and_what_was_printed() {
        let mut late = graded();
        late.submission = "late.sh".into();
        late.output = last_lines("Ready after 1 s.\none\n\u{1b}[2Jtwo\n");
        assert_eq!(late.output, "one\n\\u{1b}[2Jtwo");
        let text = junit(&[graded(), late]).expect("XML");
        for (words, times) in [
            (r#"classname="a/b, c.sh" time="0.333""#, 3),
            (r#"classname="late.sh" time="0.333""#, 3),
            ("\\u{1b}[2Jtwo</system-out>", 3),
            (r#"name="lab_sha256" value="1ab""#, 2),
            (r#"failures="1" time="1.000""#, 2),
        ] {
            assert_eq!(text.matches(words).count(), times, "{words}: {text}");
        }
        let long = last_lines(&"line\n".repeat(100));
        assert_eq!(long.lines().count(), LAST_LINES);
    }

    #[test]
    fn what_could_not_be_seen_is_no_failure() {
        let text = junit(&[graded()]).expect("XML");
        assert!(
            text.contains(r#"tests="3" skipped="0" failures="1" errors="1""#),
            "{text}"
        );
        assert_eq!(
            annotations(&graded()),
            "::notice file=a/b%2C c.sh,line=1,title=1 of 6 points%2C unsolved%3A bad%2C dark::Lab lab, \
             seed 1 (built-in, sha256 1ab, kubedrill 9.9).%0ASubmission sha256 5e.\n\
             ::error file=a/b%2C c.sh,line=1,title=lab%3A bad::a check: found no, expected yes \
             (here)\n\
             ::warning file=a/b%2C c.sh,line=1,title=lab%3A dark::a check: could not check \
             there: night\n"
        );
        assert_eq!(summary(&graded()), "1 of 6 points, unsolved: bad, dark");
        assert_eq!(graded().status(), status::COULD_NOT_LOOK);
    }
}
