//! `verify`: tests that a lab grades correctly.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
    sync::Mutex,
};

use grade::{Provenance, Report, verdict::points};
use lab_format::{Lab, model::Script, session::random_seed};

use super::{
    proof::{Proof, seconds, verdicts},
    scenario, verify_pack,
};
use crate::{
    args::{Engine, Format, Verify},
    error::{Error, status},
    find,
    host::{Home, Needs},
    limits::Limits,
    looks, render, script, tools,
};

/// A test case: a script and the grade it must get.
#[derive(Debug, Clone)]
struct Scenario {
    name: String,
    script: String,
    promise: Promise,
    /// Text that the report must contain; empty matches any report.
    says: String,
    /// Variables with fixed instead of random values.
    given: BTreeMap<String, String>,
}

/// The expected result of a scenario.
#[derive(Debug, Clone)]
enum Promise {
    /// These tasks are lost, all others are solved.
    Loses(Vec<String>),
    /// At least one task is unsolved.
    LosesSomething,
}

/// A command that `--incomplete` doesn't leave out, and why.
struct Optional {
    lab: String,
    scenario: String,
    why: String,
}

/// The time limit of a run, in seconds.
const TIME_LIMIT: u64 = 600;

/// A shorter limit for incomplete solutions, which may wait forever.
const INCOMPLETE_TIME_LIMIT: u64 = 180;

const OUTPUT_LIMIT_MIB: u64 = 16;

pub fn run(args: &Verify) -> Result<u8, Error> {
    sandbox::preflight()?;
    let home = Home::of_runs();
    home.fits()?;
    let seed = match args.seed {
        Some(seed) => seed,
        None => random_seed().map_err(|error| Error::Failed(error.to_string()))?,
    };
    let mut work = VecDeque::new();
    let mut optional = Vec::new();
    let mut exams = Vec::new();
    for wanted in &args.labs {
        let packs = find::packs(wanted);
        for pack in &packs {
            exams.push(verify_pack::exam(pack, seed)?);
        }
        if !packs.is_empty() {
            continue;
        }
        for dir in find::labs(wanted)? {
            for repeat in 1..=args.repeat.max(1) {
                // Each repeat gets different values, which must not affect the verdicts.
                let lab = grade::load(&dir, seed.wrapping_add(u64::from(repeat - 1)))?;
                let mut scenarios = scenarios(&lab);
                if args.quick {
                    scenarios.truncate(1 + lab.solutions.len().min(1));
                }
                for scenario in scenarios {
                    work.push_back((lab.clone(), scenario, repeat));
                }
            }
            if args.incomplete {
                let lab = grade::load(&dir, seed)?;
                for scenario in incomplete(&lab, &mut optional) {
                    work.push_back((lab.clone(), scenario, 1));
                }
            }
        }
    }
    if let Some(only) = &args.only {
        work.retain(|(_, scenario, _)| scenario.name.contains(only.as_str()));
        optional.retain(|one| one.scenario.contains(only.as_str()));
    }
    let missing = tools::missed_by(work.iter().map(|(_, scenario, _)| scenario.script.as_str()));
    if !missing.programs.is_empty() {
        let what = "a script in these labs".to_owned();
        return Err(Error::NoTools { what, missing });
    }
    let with_users = work.iter().find(|(lab, ..)| lab.cluster.users);
    if let Some((lab, ..)) = with_users.filter(|_| !sandbox::maps_users()) {
        return Err(Error::NoUsers(format!("the lab {}", lab.id)));
    }
    // Start the slowest labs first, so that they don't hold up the end.
    work.make_contiguous()
        .sort_by_key(|(lab, ..)| Reverse((lab.cluster.node_names().len(), lab.minutes)));
    let needs = work.iter().map(|(lab, ..)| Needs::of(lab.cluster));
    let jobs = home.side_by_side(needs, args.jobs)?;
    eprintln!(
        "{} cases, seed {seed}, {jobs} in parallel",
        work.len() + 2 * exams.len()
    );
    let mut proofs = run_all(work, jobs, args);
    for exam in &exams {
        for proof in verify_pack::prove(exam, seed, &args.engine) {
            show(&proof, args.format);
            proofs.push(proof);
        }
    }
    compare_repeats(&mut proofs);
    proofs.sort_by(|a, b| (&a.lab, a.repeat).cmp(&(&b.lab, b.repeat)));
    let holds = proofs.iter().all(|proof| proof.holds);
    if args.format == Format::Json {
        let text = serde_json::to_string_pretty(&proofs)
            .map_err(|error| Error::Failed(error.to_string()))?;
        println!("{text}");
    } else {
        let failed = proofs.iter().filter(|proof| !proof.holds).count();
        println!("{} passed, {failed} failed", proofs.len() - failed);
        tell_incomplete(&proofs, &optional);
    }
    Ok(if holds {
        status::DONE
    } else {
        status::NOT_SOLVED
    })
}

/// One scenario per command of each solution, with that command left out. Optional commands are
/// added to `aside` instead.
fn incomplete(lab: &Lab, aside: &mut Vec<Optional>) -> Vec<Scenario> {
    let mut scenarios = Vec::new();
    for solution in &lab.solutions {
        let steps = script::steps(&solution.text);
        let commands: Vec<(&String, Option<String>)> = steps
            .iter()
            .flat_map(|step| {
                let reason = |command: &str| {
                    let mechanical = looks::leaves_all_as_it_is(command).map(str::to_owned);
                    step.optional().or(mechanical)
                };
                step.commands.iter().map(move |one| (one, reason(one)))
            })
            .collect();
        for (left_out, (command, optional)) in commands.iter().enumerate() {
            let shown = first_line(command);
            // Repeats are matched by name, so names must be unique.
            let alike = commands[..left_out]
                .iter()
                .filter(|(earlier, _)| first_line(earlier) == shown)
                .count();
            let nth = match alike {
                0 => String::new(),
                _ => format!(" ({})", alike + 1),
            };
            let file = named(solution);
            let name = format!("{file}{LEFT_OUT}{shown}{nth}");
            if let Some(why) = optional {
                aside.push(Optional {
                    lab: lab.id.to_string(),
                    scenario: name,
                    why: why.clone(),
                });
                continue;
            }
            let kept: Vec<&str> = commands
                .iter()
                .enumerate()
                .filter(|(at, _)| *at != left_out)
                .map(|(_, (command, _))| command.as_str())
                .collect();
            scenarios.push(Scenario {
                name,
                script: kept.join("\n") + "\n",
                promise: Promise::LosesSomething,
                says: String::new(),
                given: solution.given.clone(),
            });
        }
    }
    scenarios
}

/// A command's first line, joined with its backslash continuations.
fn first_line(command: &str) -> String {
    let mut shown = String::new();
    for line in command.lines() {
        let line = line.trim();
        match line.strip_suffix('\\') {
            Some(begun) => {
                shown += begun.trim_end();
                shown += " ";
            }
            None => return shown + line,
        }
    }
    shown
}

/// The name of the scenario with an empty script.
const UNTOUCHED: &str = "untouched";

/// Separates the solution from the omitted command in a scenario's name.
const LEFT_OUT: &str = " without: ";

/// Prints how many incomplete solutions lost points, and lists the optional commands.
fn tell_incomplete(proofs: &[Proof], optional: &[Optional]) {
    let tried: Vec<&Proof> = proofs
        .iter()
        .filter(|proof| proof.scenario.contains(LEFT_OUT))
        .collect();
    if tried.is_empty() && optional.is_empty() {
        return;
    }
    let noticed = tried.iter().filter(|proof| proof.holds).count();
    let list = match optional.len() {
        0 => "",
        _ => ":",
    };
    println!(
        "{noticed} of {} incomplete solutions lose points; {} skipped as optional{list}",
        tried.len(),
        optional.len()
    );
    for Optional { lab, scenario, why } in optional {
        println!("optional  {lab}  {scenario}  ({why})");
    }
}

/// The untouched case, then the solutions, then the wrong turns.
fn scenarios(lab: &Lab) -> Vec<Scenario> {
    let all: Vec<String> = lab.tasks.iter().map(|task| task.id.clone()).collect();
    let mut scenarios = vec![Scenario {
        name: UNTOUCHED.into(),
        script: String::new(),
        promise: Promise::Loses(all),
        says: String::new(),
        given: BTreeMap::new(),
    }];
    scenarios.extend(lab.solutions.iter().map(|solution| Scenario {
        name: named(solution),
        script: solution.text.clone(),
        promise: Promise::Loses(Vec::new()),
        says: String::new(),
        given: solution.given.clone(),
    }));
    scenarios.extend(lab.wrong.iter().map(|wrong| Scenario {
        name: named(&wrong.script),
        script: wrong.script.text.clone(),
        promise: Promise::Loses(wrong.loses.clone()),
        says: wrong.says.clone(),
        given: wrong.script.given.clone(),
    }));
    scenarios
}

/// A scenario's name: the script, its changes, and its fixed variables.
fn named(script: &Script) -> String {
    let mut name = script.file.clone();
    if script.changed {
        name += &format!(" but {}", script.title);
    }
    let values = script.given.iter();
    let values: Vec<String> = values
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    if !values.is_empty() {
        name += &format!(" with {}", values.join(", "));
    }
    name
}

fn run_all(work: VecDeque<(Lab, Scenario, u32)>, jobs: usize, args: &Verify) -> Vec<Proof> {
    let work = Mutex::new(work);
    let proofs = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                loop {
                    let next = work.lock().ok().and_then(|mut work| work.pop_front());
                    let Some((lab, scenario, repeat)) = next else {
                        return;
                    };
                    let proof = prove(&lab, &scenario, repeat, &args.engine);
                    show(&proof, args.format);
                    if let Ok(mut proofs) = proofs.lock() {
                        proofs.push(proof);
                    }
                }
            });
        }
    });
    proofs.into_inner().unwrap_or_default()
}

fn show(proof: &Proof, format: Format) {
    let verdict = if proof.holds { "ok  " } else { "FAIL" };
    let line = format!(
        "{verdict}  {}  {} ({} points, {:.1} s)",
        proof.lab, proof.scenario, proof.score, proof.seconds
    );
    if format == Format::Json {
        eprintln!("{line}");
    } else {
        println!("{line}");
    }
    if !proof.holds {
        eprintln!("      seed {}: {}", proof.seed, proof.why);
        for line in proof.transcript.trim().lines() {
            eprintln!("      | {line}");
        }
    }
}

fn prove(lab: &Lab, scenario: &Scenario, repeat: u32, engine: &Engine) -> Proof {
    let provenance = Provenance::new(&lab.dir, &lab.sha256);
    let mut proof = Proof::open(&lab.id, provenance, &scenario.name, repeat, lab.seed);
    let limits = Limits {
        time_limit: match scenario.promise {
            Promise::Loses(_) => TIME_LIMIT,
            Promise::LosesSomething => INCOMPLETE_TIME_LIMIT,
        },
        output_limit: OUTPUT_LIMIT_MIB,
        ..Limits::default()
    };
    let script = scenario.script.as_bytes();
    match scenario::run(&lab.dir, lab.seed, &scenario.given, script, &limits, engine) {
        Ok(run) => {
            proof.seconds = seconds(run.took);
            proof.score = format!(
                "{} of {}",
                points(run.report.earned_hundredths),
                run.report.points
            );
            proof.verdicts = verdicts(&run.report);
            proof.why = objection(scenario, &run.report);
            proof.holds = proof.why.is_empty();
            proof.transcript = run.transcript;
        }
        Err(error) => proof.why = error.to_string(),
    }
    proof
}

/// How the report differs from the expected result; empty if it matches.
fn objection(scenario: &Scenario, report: &Report) -> String {
    let loses = match &scenario.promise {
        Promise::Loses(_) if !report.remark.is_empty() => return report.remark.clone(),
        Promise::Loses(tasks) => tasks,
        Promise::LosesSomething if report.solved() => {
            return "no check fails when this command is left out".into();
        }
        Promise::LosesSomething => return String::new(),
    };
    for task in &report.tasks {
        let must_lose = loses.contains(&task.id);
        if task.unknown() {
            return format!("`{}` could not be checked: {}", task.id, words(report));
        }
        if must_lose && !task.failed() {
            return format!("`{}` should fail, but passed", task.id);
        }
        if !must_lose && !task.solved() {
            return format!("`{}` should pass, but failed: {}", task.id, words(report));
        }
    }
    if !scenario.says.is_empty() && !words(report).contains(&scenario.says) {
        return format!(
            "the report does not contain {:?}; it says: {}",
            scenario.says,
            words(report)
        );
    }
    String::new()
}

/// The findings of all checks that didn't pass.
fn words(report: &Report) -> String {
    let findings: Vec<String> = report.tasks.iter().flat_map(render::findings).collect();
    findings.join("; ")
}

/// One letter per task: `f` if any check failed, else `u` if any is unknown, else `p`.
fn by_task(verdicts: &str) -> String {
    let letter = |checks: &str| {
        *['f', 'u']
            .iter()
            .find(|one| checks.contains(**one))
            .unwrap_or(&'p')
    };
    verdicts.split('/').map(letter).collect()
}

/// Fails repeats of a scenario that differ in any check. Untouched labs are compared by task
/// instead, because the random fault decides which checks fail.
fn compare_repeats(proofs: &mut [Proof]) {
    let verdicts = |proof: &Proof| match proof.scenario.as_str() {
        UNTOUCHED => by_task(&proof.verdicts),
        _ => proof.verdicts.clone(),
    };
    for at in 0..proofs.len() {
        let first = proofs
            .iter()
            .find(|other| other.lab == proofs[at].lab && other.scenario == proofs[at].scenario)
            .map(verdicts);
        let own = verdicts(&proofs[at]);
        let proof = &mut proofs[at];
        if let Some(first) = first.filter(|first| *first != own)
            && proof.holds
        {
            proof.holds = false;
            proof.why = format!("verdicts differ between repeats: {first}, {own}");
            eprintln!("FAIL  {}  {}: {}", proof.lab, proof.scenario, proof.why);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::first_line;

    #[test]
    fn a_continued_command_is_named_whole() {
        for (command, shown) in [
            ("kubectl get pods", "kubectl get pods"),
            (
                "etcdctl --a=b \\\n  --c=d \\\n  get x",
                "etcdctl --a=b --c=d get x",
            ),
            ("cat >file <<END\ntext\nEND", "cat >file <<END"),
            ("", ""),
        ] {
            assert_eq!(first_line(command), shown);
        }
    }
}
