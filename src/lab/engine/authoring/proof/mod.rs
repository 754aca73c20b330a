//! Proves that labs and exam packs grade correctly.

mod cases;
mod exam;
mod expectation;
mod mutants;
mod quick;
mod read_only;
mod result;
mod suspend;
mod values;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
    path::PathBuf,
    sync::{Arc, Mutex, OnceLock},
    time::Instant,
};

use cases::Scenario;
pub use cases::{LEFT_OUT, Optional};
use expectation::{Expectation, findings};
use grade::{Provenance, Report};
use lab_format::Lab;
pub use result::CaseResult;

use crate::{
    Error,
    host::{Home, Requirements, prerequisites, tools},
    run::{
        isolated,
        limits::Limits,
        template::{MIN_RUNS, Template},
    },
    state::session::BinaryOverrides,
};

/// The time limit of a run, in seconds.
const TIME_LIMIT: u64 = 600;

/// A shorter limit for incomplete solutions, which may wait forever.
const INCOMPLETE_TIME_LIMIT: u64 = 180;

const OUTPUT_LIMIT_MIB: u64 = 16;

/// What to prove, and how.
#[derive(Debug, Default)]
pub struct ProofRequest {
    /// The labs' directories.
    pub labs: Vec<PathBuf>,
    /// The packs' files.
    pub packs: Vec<PathBuf>,
    /// Which kinds of cases to run.
    pub coverage: Coverage,
    /// Only the cases of labs with this text in their name; empty for all.
    pub only: String,
    /// How often to run each case, with consecutive seeds. 0 counts as 1.
    pub repeat: u32,
    /// The seed of the first repeat.
    pub seed: u64,
    /// The most cases to run at once. Fewer run if memory or disk space is short.
    pub jobs: usize,
    /// The host's programs that replace built-in ones.
    pub overrides: BinaryOverrides,
}

/// Which cases of each lab run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Coverage {
    /// The untouched lab and then its first solution, in one cluster.
    Quick,
    /// The untouched lab and the solutions for every fault, also across breaks, and all wrong turns.
    #[default]
    All,
    /// Those, and each solution without each of its commands.
    WithIncomplete,
    /// Only solutions, whose results are then changed one fact at a time.
    Mutations,
}

/// The progress of a proof.
#[derive(Debug, Clone, Copy)]
pub enum ProofEvent<'a> {
    /// The cases are known, and are about to run.
    Planned {
        /// How many cases there are.
        cases: usize,
        /// How many cases run at once.
        jobs: usize,
    },
    /// A case has passed or failed.
    Finished(&'a CaseResult),
    /// A case that had passed fails after all, because its repeats disagree.
    RepeatDiffers(&'a CaseResult),
}

type OnProofEvent<'a> = &'a (dyn Fn(ProofEvent<'_>) + Sync);

/// The outcome of a [`ProofRequest`].
pub struct Proofs {
    /// Sorted by lab.
    pub results: Vec<CaseResult>,
    /// The commands that [`Coverage::WithIncomplete`] didn't leave out.
    pub optional: Vec<Optional>,
}

/// A case that is waiting to run.
struct Job {
    /// With the case's values.
    lab: Lab,
    scenario: Scenario,
    repeat: u32,
    /// Shared by the cases that boot from copies of one template. The first to run prepares it.
    template: Option<Arc<OnceLock<Option<Template>>>>,
}

/// Runs the cases, each in its own cluster.
///
/// # Errors
/// A file is invalid, or this machine can't run the cases. A case that fails is a result.
pub fn run(request: &ProofRequest, on_event: OnProofEvent<'_>) -> Result<Proofs, Error> {
    sandbox::preflight()?;
    let home = Home::for_runs();
    home.check_usable()?;
    let mut exams = Vec::new();
    for pack in &request.packs {
        exams.extend(exam::load(pack, request.seed)?);
    }
    let (work, optional) = plan(request)?;
    if work.is_empty() && !request.only.is_empty() {
        return Err(Error::Usage(format!(
            "no case of a lab has `{}` in its name; without --only, `verify` prints every name",
            request.only
        )));
    }
    let missing = prerequisites::missing_for(work.iter().map(|job| job.scenario.script.as_str()));
    if !missing.programs.is_empty() {
        let what = "a script in these labs".to_owned();
        return Err(Error::NoTools { what, missing });
    }
    for job in &work {
        tools::require(&job.lab)?;
    }
    let with_users = work.iter().find(|job| job.lab.cluster.users);
    if let Some(Job { lab, .. }) = with_users.filter(|_| !sandbox::maps_users()) {
        return Err(Error::NoUsers(format!("the lab {}", lab.id)));
    }
    let needs = work
        .iter()
        .map(|job| Requirements::for_cluster(job.lab.cluster));
    let jobs = home.max_parallel_labs(needs, request.jobs)?;
    let cases = work.len() + 2 * exams.len();
    on_event(ProofEvent::Planned { cases, jobs });
    let mut results = run_all(work, jobs, &request.overrides, on_event);
    for exam in &exams {
        for proof in exam::prove(exam, &request.overrides) {
            on_event(ProofEvent::Finished(&proof));
            results.push(proof);
        }
    }
    compare_repeats(&mut results, on_event);
    results.sort_by(|a, b| (&a.lab, a.repeat).cmp(&(&b.lab, b.repeat)));
    Ok(Proofs { results, optional })
}

fn plan(request: &ProofRequest) -> Result<(VecDeque<Job>, Vec<Optional>), Error> {
    let (mut work, mut optional) = (Vec::new(), Vec::new());
    for dir in &request.labs {
        for repeat in 1..=request.repeat.max(1) {
            // Each repeat gets different values, which must not affect the verdicts.
            let lab = grade::load(dir, request.seed.wrapping_add(u64::from(repeat - 1)))?;
            let mut scenarios = match request.coverage {
                Coverage::Quick => vec![quick::scenario(&lab)],
                Coverage::Mutations => mutants::scenarios(&lab),
                Coverage::All | Coverage::WithIncomplete => values::scenarios(&lab),
            };
            if request.coverage == Coverage::WithIncomplete && repeat == 1 {
                scenarios.extend(cases::incomplete(&lab, &mut optional));
            }
            scenarios.retain(|scenario| scenario.name.contains(&request.only));
            work.extend(jobs(&lab, scenarios, repeat)?);
        }
    }
    optional.retain(|one| one.scenario.contains(&request.only));
    // Start the slowest labs first, so that they don't hold up the end.
    work.sort_by_key(|job| Reverse((job.lab.cluster.node_names().len(), job.lab.minutes)));
    Ok((work.into(), optional))
}

/// Groups a lab's cases by their values, and gives each group a template if that pays off.
fn jobs(lab: &Lab, scenarios: Vec<Scenario>, repeat: u32) -> Result<Vec<Job>, Error> {
    let mut groups = BTreeMap::<_, Vec<Scenario>>::new();
    for scenario in scenarios {
        groups
            .entry(scenario.given.clone())
            .or_default()
            .push(scenario);
    }
    let mut jobs = Vec::new();
    for (given, group) in groups {
        let lab = match given.is_empty() {
            true => lab.clone(),
            false => grade::load_with(&lab.dir, lab.seed, &given)?,
        };
        let template = (group.len() > MIN_RUNS).then(Arc::default);
        // Learners start from scratch, so one solution is always proven that way.
        let from_scratch = group.iter().position(Scenario::is_solution);
        jobs.extend(group.into_iter().enumerate().map(|(at, scenario)| Job {
            lab: lab.clone(),
            scenario,
            repeat,
            template: template.clone().filter(|_| Some(at) != from_scratch),
        }));
    }
    Ok(jobs)
}

fn run_all(
    work: VecDeque<Job>,
    jobs: usize,
    overrides: &BinaryOverrides,
    on_event: OnProofEvent<'_>,
) -> Vec<CaseResult> {
    let work = Mutex::new(work);
    let proofs = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                loop {
                    let next = work.lock().ok().and_then(|mut work| work.pop_front());
                    let Some(job) = next else {
                        return;
                    };
                    let proof = prove(&job, overrides);
                    on_event(ProofEvent::Finished(&proof));
                    if let Ok(mut proofs) = proofs.lock() {
                        proofs.push(proof);
                    }
                }
            });
        }
    });
    proofs.into_inner().unwrap_or_default()
}

fn prove(job: &Job, overrides: &BinaryOverrides) -> CaseResult {
    let (lab, scenario, repeat) = (&job.lab, &job.scenario, job.repeat);
    let provenance = Provenance::new(&lab.dir, &lab.sha256);
    let mut proof = CaseResult::new(&lab.id, provenance, &scenario.name, repeat, lab.seed);
    proof.is_untouched = matches!(scenario.expectation, Expectation::Untouched);
    let limits = Limits {
        time_limit: match scenario.expectation {
            Expectation::LosesSomething => INCOMPLETE_TIME_LIMIT,
            _ => TIME_LIMIT,
        },
        output_limit: OUTPUT_LIMIT_MIB,
        ..Limits::default()
    };
    let (script, begun) = (scenario.script.as_bytes(), Instant::now());
    if matches!(scenario.expectation, Expectation::CatchesMutants) {
        match mutants::run(lab, script, overrides) {
            Ok(run) => mutants::judge(lab, run, &mut proof),
            Err(error) => proof.record_error(&error, begun.elapsed()),
        }
        return proof;
    }
    let shared = job.template.as_deref();
    let template = || {
        shared?
            .get_or_init(|| Template::spawn(lab, overrides))
            .as_ref()
    };
    let run = match &scenario.expectation {
        Expectation::Missing(reason) => Err(Error::Failed(reason.clone())),
        Expectation::UntouchedThenSolved => quick::prove(lab, script, &limits, overrides),
        Expectation::SolvesAcrossBreaks => suspend::prove(lab, script, &limits, overrides),
        _ => template()
            .map_or(Ok(None), Template::session)
            .and_then(|template| isolated::run(lab, template, script, &limits, overrides))
            .map(|run| {
                let reason = failure(scenario, &run.report).unwrap_or_default();
                (run, reason)
            }),
    };
    match run {
        Ok((run, reason)) => {
            proof.record(&run.report, run.took);
            proof.reason = reason;
            proof.passed = proof.reason.is_empty();
            proof.transcript = run.transcript;
        }
        Err(error) => proof.record_error(&error, begun.elapsed()),
    }
    proof
}

/// Why the case fails with this report; `None` if it passes.
fn failure(scenario: &Scenario, report: &Report) -> Option<String> {
    let (says, findings) = (&scenario.says, findings(report));
    scenario.expectation.mismatch(report).or_else(|| {
        (!findings.contains(says))
            .then(|| format!("the report does not contain {says:?}; it says: {findings}"))
    })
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
fn compare_repeats(proofs: &mut [CaseResult], on_event: OnProofEvent<'_>) {
    let verdicts = |proof: &CaseResult| match proof.is_untouched {
        true => by_task(&proof.verdicts),
        false => proof.verdicts.clone(),
    };
    for at in 0..proofs.len() {
        let first = proofs
            .iter()
            .find(|other| other.lab == proofs[at].lab && other.scenario == proofs[at].scenario)
            .map(verdicts);
        let own = verdicts(&proofs[at]);
        let proof = &mut proofs[at];
        if let Some(first) = first.filter(|first| *first != own)
            && proof.passed
        {
            proof.passed = false;
            proof.reason = format!("verdicts differ between repeats: {first}, {own}");
            on_event(ProofEvent::RepeatDiffers(proof));
        }
    }
}
