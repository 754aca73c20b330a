//! `lint`: finds problems in labs and exam packs without running them.

mod shellcheck;

use std::{
    io::Write as _,
    path::Path,
    process::{Command, Stdio},
};

use engine::script;
use grade::verdict::escape_controls;
use lab_format::{Lab, LoadError, Order, diagnostic::Diagnostic, docs, layout, model::Script};
use serde::Serialize;
use serde_json::json;
use unicode_width::UnicodeWidthStr as _;

use super::submissions::{workflow_data, workflow_property};
use crate::{
    args::{Lint, LintFormat},
    error::{Error, status},
    find, print,
};

/// How many seeds to try, since some errors appear only with certain values.
const SEEDS: u64 = 20;

/// The maximum line length in an indented block: 80 columns minus a task's indent.
const MAX_BLOCK_WIDTH: usize = 77;

/// A longer `command` is better written with other probes.
const MAX_COMMAND_LINES: usize = 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Level {
    /// The lab can't be started or verified.
    Error,
    /// The lab works, but could serve students better.
    Warning,
}

impl Level {
    fn as_str(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warning => "warning",
        }
    }
}

#[derive(Debug, Serialize)]
struct Finding {
    rule: String,
    level: Level,
    file: String,
    /// Starts at 1.
    line: usize,
    message: String,
}

pub(crate) fn run(args: &Lint) -> Result<u8, Error> {
    let mut findings = Vec::new();
    let (mut labs, mut pack_count) = (0, 0);
    for wanted in &args.labs {
        let (dirs, packs) = find::everything_in(wanted)?;
        for dir in dirs {
            labs += 1;
            lint(&dir, &mut findings)?;
        }
        let path = find::path(wanted);
        if let Err(LoadError::Invalid(mistakes)) = Order::load(&path) {
            findings.extend(mistakes.iter().map(|found| to_finding(found, "")));
        }
        for pack in packs {
            pack_count += 1;
            lint_pack(&pack, &mut findings)?;
        }
    }
    let text = match args.format {
        LintFormat::Text => render_text(&findings, labs, pack_count),
        LintFormat::Json => crate::render::json(&json!(findings))?,
        LintFormat::Github => findings.iter().map(annotation).collect(),
        LintFormat::Sarif => crate::render::json(&sarif(&findings))?,
    };
    match args.format {
        LintFormat::Github => print::workflow_commands(&text),
        _ => print!("{text}"),
    }
    Ok(if findings.is_empty() {
        status::DONE
    } else if findings.iter().any(|found| found.level == Level::Error) {
        status::USAGE
    } else {
        status::NOT_SOLVED
    })
}

fn lint_pack(file: &Path, findings: &mut Vec<Finding>) -> Result<(), Error> {
    match grade::load_pack(file) {
        Ok(_) => Ok(()),
        Err(LoadError::Invalid(mistakes)) => {
            findings.extend(mistakes.iter().map(|found| to_finding(found, "")));
            Ok(())
        }
        Err(error) => Err(error.into()),
    }
}

/// Converts a diagnostic to a finding, with `when` appended to its message.
fn to_finding(found: &Diagnostic, when: &str) -> Finding {
    Finding {
        rule: found.code.to_owned(),
        level: Level::Error,
        file: found.file().to_owned(),
        line: found.line(),
        message: format!("{found}: {}{when}", found.label),
    }
}

fn lint(dir: &Path, findings: &mut Vec<Finding>) -> Result<(), Error> {
    let file = dir.join("lab.toml").display().to_string();
    for seed in 0..SEEDS {
        match grade::load(dir, seed) {
            Ok(lab) if seed == 0 => {
                let text = lab_format::standard::read(dir, &dir.join("lab.toml"))
                    .map_err(Error::io("read", &dir.join("lab.toml")))?;
                let mut found = Findings {
                    file: file.clone(),
                    text,
                    findings: Vec::new(),
                };
                lint_contents(&lab, &mut found)?;
                findings.append(&mut found.findings);
            }
            Ok(_) => {}
            Err(LoadError::Invalid(mistakes)) => {
                let when = match seed {
                    0 => String::new(),
                    _ => format!(" (with seed {seed})"),
                };
                findings.extend(mistakes.iter().map(|found| to_finding(found, &when)));
                // Further seeds would repeat the same errors.
                break;
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

/// The findings of one file.
struct Findings {
    file: String,
    text: String,
    findings: Vec<Finding>,
}

impl Findings {
    /// Adds a finding at the first line that contains `mark`, or else at line 1.
    fn add(&mut self, rule: &str, level: Level, mark: &str, message: String) {
        let at = self.text.lines().position(|line| line.contains(mark));
        self.findings.push(Finding {
            rule: rule.to_owned(),
            level,
            file: self.file.clone(),
            line: at.map_or(1, |at| at + 1),
            message,
        });
    }

    fn warn(&mut self, rule: &str, mark: &str, message: impl Into<String>) {
        self.add(rule, Level::Warning, mark, message.into());
    }
}

fn lint_contents(lab: &Lab, found: &mut Findings) -> Result<(), Error> {
    if lab.solutions.is_empty() {
        let message = "no [[solution]]: nothing shows that the lab can be solved".into();
        found.add("no-solution", Level::Error, "[lab]", message);
    }
    if lab.wrong.is_empty() {
        found.warn(
            "no-wrong-turn",
            "[lab]",
            "no [[wrong]]: nothing shows that wrong answers are rejected",
        );
    }
    if lab.review.trim().is_empty() {
        found.warn(
            "no-review",
            "[lab]",
            "no `review`: students won't learn why their solution worked",
        );
    }
    if lab.vars.is_empty() {
        found.warn(
            "same-every-run",
            "[lab]",
            "no [vars]: every run is the same, so copied answers work",
        );
    }
    for competency in &lab.competencies {
        if let Some(message) = lab_format::curriculum::competency_warning(competency) {
            found.warn("unknown-competency", competency, message);
        }
    }
    lint_variables(lab, found);
    lint_tasks(lab, found);
    lint_docs(lab, found);
    lint_waiting(lab, found);
    for wrong in lab.wrong.iter().filter(|wrong| wrong.says.is_empty()) {
        found.findings.push(Finding {
            rule: "wrong-turn-says-nothing".into(),
            level: Level::Warning,
            file: found.file.clone(),
            line: wrong.line,
            message: format!(
                "{} has no `says`: it could be rejected for the wrong reason",
                wrong.script.file
            ),
        });
    }
    let wrong = lab.wrong.iter().map(|wrong| &wrong.script);
    let mut seen = std::collections::BTreeSet::new();
    let scripts = lab.solutions.iter().chain(wrong);
    for script in scripts.filter(|script| seen.insert(&script.file)) {
        check_script(lab, script, found)?;
    }
    lint_shell(lab, found);
    Ok(())
}

fn lint_variables(lab: &Lab, found: &mut Findings) {
    let scripts = lab.solutions.iter().map(|script| &script.text);
    let wrong = lab.wrong.iter().map(|wrong| &wrong.script.text);
    let read = |file| lab_format::standard::read(&lab.dir, &lab.dir.join(file)).ok();
    let files = Vec::from_iter(lab.files.iter().filter_map(read));
    let texts: Vec<&String> = scripts.chain(wrong).chain(&files).collect();
    for name in lab.vars.keys() {
        let uses = found.text.matches(name.as_str()).count();
        let in_scripts = texts.iter().any(|text| text.contains(name.as_str()));
        // The declaration counts as one occurrence.
        if uses < 2 && !in_scripts {
            found.warn(
                "unused-variable",
                name,
                format!("the variable `{name}` is never used"),
            );
        }
    }
}

fn lint_tasks(lab: &Lab, found: &mut Findings) {
    for task in &lab.tasks {
        let mark = format!("id = \"{}\"", task.id);
        // An exam shows no hints.
        if task.hints.is_empty() && !layout::is_exam_task(&lab.dir) {
            found.warn(
                "no-hint",
                &mark,
                format!(
                    "the task `{}` has no hint for students who get stuck",
                    task.id
                ),
            );
        }
        if !task.hints.iter().is_sorted_by_key(|hint| hint.cost) {
            found.warn(
                "hint-order",
                &mark,
                format!(
                    "a hint for `{}` costs less than the one before it; put cheaper hints first",
                    task.id
                ),
            );
        }
        let texts: std::collections::BTreeSet<_> =
            task.hints.iter().map(|hint| hint.text.trim()).collect();
        if texts.len() < task.hints.len() {
            found.warn(
                "dead-hint",
                &mark,
                format!("two hints for `{}` are identical", task.id),
            );
        }
        // Paragraphs are reflowed, but indented blocks are printed verbatim.
        let is_wide = |line: &&str| line.starts_with("    ") && line.width() > MAX_BLOCK_WIDTH;
        if let Some(line) = task.text.lines().find(is_wide) {
            found.warn(
                "wide-block",
                line.trim(),
                format!(
                    "an indented block in `{}` doesn't fit in 80 columns",
                    task.id
                ),
            );
        }
        let lost = lab.wrong.iter().any(|wrong| wrong.loses.contains(&task.id));
        if !lost && !lab.wrong.is_empty() {
            found.warn(
                "task-never-lost",
                &mark,
                format!(
                    "no wrong turn loses `{}`: its checks are never tested with a wrong answer",
                    task.id
                ),
            );
        }
    }
}

fn lint_docs(lab: &Lab, found: &mut Findings) {
    for task in &lab.tasks {
        if task.docs.is_empty() {
            let message = format!("the task `{}` has no `docs` to look things up in", task.id);
            found.warn("no-docs", &format!("id = \"{}\"", task.id), message);
        }
        for url in &task.docs {
            if let Some(host) = docs::host(url).filter(|host| !docs::ALLOWED_HOSTS.contains(host)) {
                let allowed = docs::ALLOWED_HOSTS.join(", ");
                let message = format!("a candidate may not use {host}, only {allowed}");
                found.warn("docs-host", url, message);
            }
        }
    }
}

/// Warns about the loops in solutions that `eventually` should replace.
fn lint_waiting(lab: &Lab, found: &mut Findings) {
    let mut seen = std::collections::BTreeSet::new();
    for solution in lab.solutions.iter().filter(|one| seen.insert(&one.file)) {
        let steps = script::steps(&solution.text);
        let mut lines = (1..).zip(solution.text.lines());
        for command in steps.iter().flat_map(|step| &step.commands) {
            let start = lines.find(|(_, line)| Some(*line) == command.lines().next());
            if script::has_waiting_loop(command) {
                found.findings.push(Finding {
                    rule: "waiting-loop".into(),
                    level: Level::Warning,
                    file: lab.dir.join(&solution.file).display().to_string(),
                    line: start.map_or(1, |(number, _)| number),
                    message: "students would see this loop; wait with `eventually 'COMMAND'`"
                        .into(),
                });
            }
        }
    }
}

fn lint_shell(lab: &Lab, found: &mut Findings) {
    for script in lab.inline_scripts.iter().filter(|script| script.is_check) {
        let lines = script.text.trim().lines().count();
        if lines > MAX_COMMAND_LINES {
            found.findings.push(Finding {
                rule: "long-command".into(),
                level: Level::Warning,
                file: found.file.clone(),
                line: script.line,
                message: format!(
                    "this `command` has {lines} lines; with more than {MAX_COMMAND_LINES}, split it or use other probes"
                ),
            });
        }
    }
    match shellcheck::findings(lab) {
        Ok(findings) => found.findings.extend(findings),
        Err(error) => found.warn("shellcheck", "[lab]", format!("shellcheck failed: {error}")),
    }
}

/// Checks a script's syntax with `bash -n`.
fn check_script(lab: &Lab, script: &Script, found: &mut Findings) -> Result<(), Error> {
    let path = lab.dir.join(&script.file);
    let to_error = Error::io("run", "bash");
    let text = lab_format::standard::read(&lab.dir, &path).map_err(to_error)?;
    let mut bash = Command::new("bash")
        .arg("-n")
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(to_error)?;
    if let Some(mut stdin) = bash.stdin.take() {
        // bash stops reading at the first error.
        let _ = stdin.write_all(text.as_bytes());
    }
    let output = bash.wait_with_output().map_err(to_error)?;
    if output.status.success() {
        return Ok(());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    let first = stderr.lines().next().unwrap_or_default();
    // `bash: line 3: what is wrong`
    let (line, message) = first
        .split_once(": line ")
        .and_then(|(_, rest)| rest.split_once(": "))
        .map_or((1, first), |(line, rest)| (line.parse().unwrap_or(1), rest));
    found.findings.push(Finding {
        rule: "script-syntax".into(),
        level: Level::Error,
        file: path.display().to_string(),
        line,
        message: message.to_owned(),
    });
    Ok(())
}

fn render_text(findings: &[Finding], labs: usize, packs: usize) -> String {
    let mut text = String::new();
    for found in findings {
        let level = found.level.as_str();
        text += &format!(
            "{}:{}: {level}: {} [{}]\n",
            escape_controls(&found.file),
            found.line,
            found.message,
            found.rule
        );
    }
    let noun = |count: usize, noun: &str| match count {
        1 => format!("1 {noun}"),
        _ => format!("{count} {noun}s"),
    };
    let checked = match (labs, packs) {
        (_, 0) => noun(labs, "lab"),
        (0, _) => noun(packs, "pack"),
        _ => format!("{} and {}", noun(labs, "lab"), noun(packs, "pack")),
    };
    text + &format!("{} in {checked}\n", noun(findings.len(), "finding"))
}

fn annotation(found: &Finding) -> String {
    format!(
        "::{} file={},line={},title={}::{}\n",
        found.level.as_str(),
        workflow_property(&found.file),
        found.line,
        workflow_property(&found.rule),
        workflow_data(&found.message)
    )
}

/// The findings as a SARIF 2.1.0 log (OASIS, section 3.13).
fn sarif(findings: &[Finding]) -> serde_json::Value {
    let results: Vec<_> = findings
        .iter()
        .map(|found| {
            json!({
                "ruleId": found.rule,
                "level": found.level.as_str(),
                "message": { "text": found.message },
                "locations": [{
                    "physicalLocation": {
                        "artifactLocation": { "uri": found.file },
                        "region": { "startLine": found.line },
                    },
                }],
            })
        })
        .collect();
    json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": {
                "name": "kubedrill",
                "version": env!("CARGO_PKG_VERSION"),
            } },
            "results": results,
        }],
    })
}
