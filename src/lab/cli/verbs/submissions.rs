//! `grade`: runs each submission in its own cluster, with resource limits.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use grade::{
    Report,
    verdict::{points, visible},
};
use lab_format::{keep, session::random_seed};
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
};

/// The result for one submission.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub(super) struct Graded {
    /// The file's path, as given on the command line.
    submission: String,
    seconds: f64,
    /// Absent if there is no grade.
    report: Option<Report>,
    /// Why there is no grade, which is never the submission's fault; empty if there is one.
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

pub fn run(args: &Grade) -> Result<u8, Error> {
    sandbox::preflight()?;
    Home::of_runs().fits()?;
    let dir = find::lab(&args.lab)?;
    let seed = match args.seed {
        Some(seed) => seed,
        None => random_seed().map_err(|error| Error::Failed(error.to_string()))?,
    };
    // Report an invalid lab or a missing submission before running anything.
    grade::load(&dir, seed)?;
    let submissions = read(&args.submissions, args.shard)?;
    if let Some(results) = &args.results {
        fs::create_dir_all(results).map_err(io("create", results))?;
    }
    let graded = grade_all(&dir, seed, &submissions, args)?;
    print(&graded, args.format)?;
    // Exit with the worst status: "could not check" outranks "not solved".
    Ok(graded
        .iter()
        .map(Graded::status)
        .max()
        .unwrap_or(status::DONE))
}

fn io<'a>(what: &'static str, path: &'a Path) -> impl FnOnce(std::io::Error) -> Error + use<'a> {
    move |source| Error::Io {
        what,
        path: path.to_owned(),
        source,
    }
}

/// Reads the submissions in this shard, returning each one's name and script.
fn read(paths: &[PathBuf], shard: Option<Shard>) -> Result<Vec<(String, Vec<u8>)>, Error> {
    let Shard { index, count } = shard.unwrap_or(Shard { index: 1, count: 1 });
    paths
        .iter()
        .skip(index - 1)
        .step_by(count)
        .map(|path| {
            let script = fs::read(path).map_err(|error| {
                // An unreadable submission is a usage error, not an internal one.
                Error::Usage(format!(
                    "could not read the submission {}: {error}",
                    path.display()
                ))
            })?;
            Ok((path.display().to_string(), script))
        })
        .collect()
}

fn grade_all(
    dir: &Path,
    seed: u64,
    submissions: &[(String, Vec<u8>)],
    args: &Grade,
) -> Result<Vec<Graded>, Error> {
    let next = AtomicUsize::new(0);
    let graded = Mutex::new(Vec::new());
    let trouble = Mutex::new(None);
    std::thread::scope(|scope| {
        for _ in 0..args.jobs.max(1) {
            scope.spawn(|| {
                loop {
                    let at = next.fetch_add(1, Ordering::Relaxed);
                    let Some((name, script)) = submissions.get(at) else {
                        return;
                    };
                    match one(dir, seed, name, script, args) {
                        Ok(one) => {
                            if let Ok(mut graded) = graded.lock() {
                                graded.push((at, one));
                            }
                        }
                        Err(error) => {
                            if let Ok(mut trouble) = trouble.lock() {
                                *trouble = Some(error);
                            }
                        }
                    }
                }
            });
        }
    });
    if let Some(error) = trouble.into_inner().unwrap_or_default() {
        return Err(error);
    }
    let mut graded = graded.into_inner().unwrap_or_default();
    graded.sort_by_key(|(at, _)| *at);
    Ok(graded.into_iter().map(|(_, one)| one).collect())
}

/// Grades a submission, or reuses its saved result.
fn one(dir: &Path, seed: u64, name: &str, script: &[u8], args: &Grade) -> Result<Graded, Error> {
    let kept = args
        .results
        .as_ref()
        .map(|results| results.join(format!("{}.json", file_name(name))));
    if let Some(path) = kept.as_deref().filter(|path| path.exists()) {
        let text = fs::read(path).map_err(io("read", path))?;
        let graded: Graded = serde_json::from_slice(&text).map_err(|error| {
            Error::Failed(format!(
                "{} is not a valid result file ({error}); delete it to grade the submission again",
                path.display()
            ))
        })?;
        eprintln!("{name}: reusing {}", path.display());
        return Ok(graded);
    }
    let limits = Limits {
        time_limit: args.time_limit,
        output_limit: args.output_limit,
        memory_limit: args.memory_limit,
        disk_limit: args.disk_limit,
    };
    let graded = match scenario::run(dir, seed, &BTreeMap::new(), script, &limits, &args.engine) {
        Ok(run) => Graded {
            submission: name.to_owned(),
            seconds: run.took.as_secs_f64(),
            report: Some(run.report),
            trouble: String::new(),
            output: last_lines(&run.transcript),
        },
        Err(error) => Graded {
            submission: name.to_owned(),
            seconds: 0.0,
            report: None,
            trouble: error.to_string(),
            output: String::new(),
        },
    };
    // For a single submission, the text report follows at once and would repeat this line.
    if args.submissions.len() > 1 || args.format != GradeFormat::Text {
        eprintln!("{name}: {}", summary(&graded));
    }
    // Don't save an inconclusive result, so that the next run tries again.
    if let Some(path) = kept.filter(|_| graded.status() != status::COULD_NOT_LOOK) {
        let text = json(&graded)?;
        keep::replace(&path, text.as_bytes()).map_err(io("write", &path))?;
    }
    Ok(graded)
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

/// Percent-encodes a submission's path as a file name. Different paths never collide, so nobody can
/// get another student's grade by choosing a name.
fn file_name(name: &str) -> String {
    name.bytes()
        .map(|byte| match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'.' | b'-' | b'_' => {
                char::from(byte).to_string()
            }
            _ => format!("%{byte:02X}"),
        })
        .collect()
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
    print!("{text}");
    Ok(())
}

fn for_people(graded: &Graded) -> String {
    let report = graded
        .report
        .as_ref()
        .map(|report| render::report(report, None, Page::for_stdout().whole()))
        .unwrap_or_default();
    // The output matters only if the lab wasn't solved.
    let output = match graded.status() {
        status::DONE => String::new(),
        _ => said(graded, "\n  | "),
    };
    format!(
        "{}: {}\n{report}{output}\n",
        graded.submission,
        summary(graded)
    )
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

/// One annotation per unsolved task, on the submission's first line.
fn annotations(graded: &Graded) -> String {
    let file = workflow_property(&graded.submission);
    let line = |level: &str, title: &str, text: &str| {
        format!(
            "::{level} file={file},line=1,title={}::{}\n",
            workflow_property(title),
            workflow_data(text)
        )
    };
    let Some(report) = &graded.report else {
        return line("warning", "no grade", &graded.trouble);
    };
    let lost = report.tasks.iter().filter(|task| !task.solved());
    let said = match graded.output.is_empty() {
        true => String::new(),
        false => format!("\n{}", said(graded, "\n").trim_end()),
    };
    lost.map(|task| {
        let level = if task.failed() { "error" } else { "warning" };
        let title = format!("{}: {}", report.lab, task.id);
        let findings = render::findings(task).join("\n");
        line(level, &title, &format!("{findings}{said}"))
    })
    .collect()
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
        Graded {
            submission: "a/b, c.sh".into(),
            seconds: 1.0,
            report: Some(Report {
                lab: "lab".into(),
                title: "Lab".into(),
                seed: 1,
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
            "::error file=a/b%2C c.sh,line=1,title=lab%3A bad::a check: found no, expected yes \
             (here)\n\
             ::warning file=a/b%2C c.sh,line=1,title=lab%3A dark::a check: could not check \
             there: night\n"
        );
        assert_eq!(summary(&graded()), "1 of 6 points, unsolved: bad, dark");
        assert_eq!(graded().status(), status::COULD_NOT_LOOK);
        assert_eq!(file_name("a/b, c.sh"), "a%2Fb%2C%20c.sh");
        assert_ne!(file_name("a/b.sh"), file_name("a_b.sh"));
    }
}
