//! `verify` for exam packs: an untouched exam must score 0, and a solved one 100 %.

use std::{path::Path, time::Instant};

use grade::{Provenance, verdict::points};
use lab_format::{Lab, pack::Overrides};

use super::result::{CaseResult, seconds, verdicts};
use crate::{
    Error,
    exam::{Options, Report, host_name},
    host::tools,
    run::isolated::{self, Job, TemporaryHome},
    state::session::BinaryOverrides,
};

/// One draw of a pack, with its labs in its order.
pub(super) struct Exam {
    pack: lab_format::Pack,
    labs: Vec<Lab>,
    seed: u64,
    /// What tells its cases from those of the pack's other draws.
    suffix: String,
}

/// Loads a pack, and draws exams from it until each of its labs is in one.
///
/// # Errors
/// The pack or one of its labs is unreadable or invalid.
pub(super) fn load(file: &Path, seed: u64) -> Result<Vec<Exam>, Error> {
    let whole = grade::load_pack(file)?;
    let seeds = whole.covering_seeds(seed);
    let mut exams = Vec::new();
    for (number, &seed) in (1..).zip(&seeds) {
        let pack = whole.drawn(seed);
        let labs = pack.items.iter().map(|item| grade::load(&item.dir, seed));
        let labs: Vec<Lab> = labs.collect::<Result<_, _>>()?;
        // Otherwise the exam would replace the lab, and the proof would be of another.
        for lab in &labs {
            tools::require(lab)?;
        }
        exams.push(Exam {
            labs,
            pack,
            seed,
            suffix: match seeds.len() {
                1 => String::new(),
                count => format!(", draw {number} of {count}"),
            },
        });
    }
    Ok(exams)
}

/// Takes the exam twice: untouched and solved.
pub(super) fn prove(exam: &Exam, overrides: &BinaryOverrides) -> [CaseResult; 2] {
    let (mut untouched, mut solved, mut values) = (String::new(), String::new(), Overrides::new());
    for (index, lab) in exam.labs.iter().enumerate() {
        untouched += &on_host(index, "");
        // Prefer a solution that works for any values.
        let any = lab.solutions.iter().find(|one| one.given.is_empty());
        let Some(solution) = any.or(lab.solutions.first()) else {
            solved += &on_host(index, "");
            continue;
        };
        values.insert(lab.id.clone(), solution.given.clone());
        // Other variables may depend on these. If it fails, so does the exam, and says why.
        let with_given = grade::load_with(&lab.dir, exam.seed, &solution.given);
        let script = preamble(with_given.as_ref().unwrap_or(lab)) + &solution.text;
        solved += &on_host(index, &script);
    }
    [
        prove_case(
            exam,
            "untouched",
            &untouched,
            Overrides::new(),
            overrides,
            0,
        ),
        prove_case(exam, "solved", &solved, values, overrides, 100),
    ]
}

/// The command on `base` that runs `script` as root, the way a candidate gets there.
fn on_host(index: usize, script: &str) -> String {
    let host = host_name(index);
    format!("ssh {host} sudo -i <<'END_OF_SOLUTION'\n{script}\nEND_OF_SOLUTION\n")
}

/// Gives a script the variables that the text shows, as in a lab.
fn preamble(lab: &Lab) -> String {
    let mut text = String::new();
    for (name, value) in lab
        .vars
        .iter()
        .filter(|(name, _)| lab.shown.contains(*name))
    {
        text += &format!("export {name}={}\n", grade::quote(value));
    }
    text
}

fn prove_case(
    exam: &Exam,
    scenario: &str,
    script: &str,
    given: Overrides,
    overrides: &BinaryOverrides,
    percent: u32,
) -> CaseResult {
    let provenance = Provenance::new(&exam.pack.file, &exam.pack.sha256);
    let (scenario, seed) = (format!("{scenario}{}", exam.suffix), exam.seed);
    let mut proof = CaseResult::new(&exam.pack.id, provenance, &scenario, 1, seed);
    let options = Options {
        seed,
        given,
        overrides: overrides.clone(),
        may_replace: true,
    };
    let job = Job::Exam(exam.pack.file.clone(), options);
    let begun = Instant::now();
    let run = TemporaryHome::new()
        .and_then(|home| isolated::run_job::<Report>(&job, script.as_bytes(), &home));
    match run {
        Ok(run) => {
            proof.seconds = seconds(run.took);
            proof.score = format!("{} of 100", points(run.report.grade.earned_hundredths));
            let reports = run.report.grade.items.iter();
            let reports = reports.filter_map(|item| item.report.as_ref());
            proof.verdicts = reports.map(verdicts).collect();
            proof.reason = mismatch(&run.report, percent);
            proof.passed = proof.reason.is_empty();
            proof.transcript = run.transcript;
        }
        Err(error) => proof.record_error(&error, begun.elapsed()),
    }
    proof
}

/// Why the grade is not `percent`; empty if it is.
fn mismatch(report: &Report, percent: u32) -> String {
    if let Some(lab) = report.grade.replacements.keys().next() {
        return format!("the lab `{lab}` needs a program that is missing");
    }
    for (task, item) in report.items() {
        if let Some(failure) = &task.failure {
            return format!("the lab `{}` failed: {failure}", item.lab);
        }
        match &item.report {
            None => return format!("the lab `{}` was not started", item.lab),
            Some(report) if report.is_inconclusive() => {
                return format!("part of `{}` could not be checked", item.lab);
            }
            Some(_) => {}
        }
        if item.earned_hundredths != item.weight * percent {
            return format!(
                "`{}` earned {} of {} %, but should earn {percent} % of its weight",
                item.lab,
                points(item.earned_hundredths),
                item.weight
            );
        }
    }
    String::new()
}
