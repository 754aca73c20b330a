//! Runs ShellCheck on a lab's scripts, if it is installed.

use std::{
    collections::BTreeSet,
    fs, io,
    path::Path,
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use grade::verdict::escape_controls;
use lab_format::{Lab, standard};
use serde::Deserialize;

use super::{Finding, Level};

/// Warnings about what is usual at a prompt or in a template: variables that only `eventually`
/// uses, unquoted `$(…)`, constant conditions and words, here-documents for `ssh`, `export A=$(…)`,
/// a plain `cd`, and `mkdir -pm`.
const EXCLUDED: &str = "--exclude=2034,2046,2050,2194,2087,2155,2164,2174";

/// "NAME is referenced but not assigned."
const UNASSIGNED: u32 = 2154;

/// Deeply nested scripts can keep ShellCheck busy for hours.
const TIMEOUT: Duration = Duration::from_secs(60);

struct Script<'a> {
    file: &'a str,
    first_line: usize,
    text: String,
    /// Whether the lab's variables are in its environment.
    has_variables: bool,
}

/// An item of ShellCheck's JSON output.
#[derive(Deserialize)]
struct Comment {
    file: String,
    line: usize,
    code: u32,
    message: String,
}

pub(super) fn findings(lab: &Lab) -> io::Result<Vec<Finding>> {
    let scripts = scripts(lab)?;
    let dir = tempfile::tempdir()?;
    for (index, script) in scripts.iter().enumerate() {
        fs::write(dir.path().join(index.to_string()), &script.text)?;
    }
    let finding = |comment: Comment| {
        let script = scripts.get(comment.file.parse::<usize>().ok()?)?;
        let name = comment.message.split(' ').next()?;
        // ShellCheck doesn't see the assignments in the argument of `eventually`.
        let is_assigned = script.has_variables && lab.vars.contains_key(name)
            || script.text.contains(&format!("{name}=$("));
        (comment.code != UNASSIGNED || !is_assigned).then(|| Finding {
            rule: format!("SC{}", comment.code),
            level: Level::Warning,
            file: lab.dir.join(script.file).display().to_string(),
            line: script.first_line + comment.line.saturating_sub(1),
            message: escape_controls(&comment.message),
        })
    };
    let comments = run(dir.path(), scripts.len())?;
    Ok(comments.into_iter().filter_map(finding).collect())
}

fn scripts(lab: &Lab) -> io::Result<Vec<Script<'_>>> {
    let inline = lab.inline_scripts.iter().map(|script| {
        Ok(Script {
            file: "lab.toml",
            first_line: script.line,
            text: script.text.clone(),
            has_variables: !script.is_check,
        })
    });
    let wrong = lab.wrong.iter().map(|wrong| &wrong.script);
    let files = BTreeSet::from_iter(lab.solutions.iter().chain(wrong).map(|one| &one.file));
    let files = files.into_iter().map(|file| {
        Ok(Script {
            file,
            first_line: 1,
            text: standard::read(&lab.dir, &lab.dir.join(file))?,
            has_variables: true,
        })
    });
    inline.chain(files).collect()
}

/// Checks the files `0`, `1`… in `dir`.
fn run(dir: &Path, count: usize) -> io::Result<Vec<Comment>> {
    if count == 0 {
        return Ok(Vec::new());
    }
    let output = dir.join("output");
    let child = Command::new("shellcheck")
        // Only its settings could let a script's `source` make it read other files.
        .env_remove("SHELLCHECK_OPTS")
        .args([
            "--norc",
            "--shell=bash",
            "--severity=warning",
            "--format=json",
            EXCLUDED,
        ])
        .args((0..count).map(|index| index.to_string()))
        .current_dir(dir)
        .stdin(Stdio::null())
        .stdout(fs::File::create(&output)?)
        .stderr(Stdio::null())
        .spawn();
    // The second error comes from a directory in the `PATH` that can't be searched.
    let absent = [io::ErrorKind::NotFound, io::ErrorKind::PermissionDenied];
    let mut child = match child {
        Err(error) if absent.contains(&error.kind()) => return Ok(Vec::new()),
        child => child?,
    };
    let begun = Instant::now();
    while child.try_wait()?.is_none() {
        if begun.elapsed() > TIMEOUT {
            child.kill()?;
            child.wait()?;
            return Err(io::ErrorKind::TimedOut.into());
        }
        thread::sleep(Duration::from_millis(5));
    }
    Ok(serde_json::from_slice(&fs::read(output)?)?)
}
