//! Plans a shard of a class, and grades it in parallel.

use std::{
    collections::BTreeMap,
    fs, iter,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    thread,
};

use grade::{Provenance, verdict::escape_controls};
use lab_format::{Lab, standard};

use super::{
    Graded, LabEntry, LoadedAssignment, Manifest, Part, Roster, Shard, Student, StudentEntry,
    assignment::LAB_CHANGED,
    overload::Monitor,
    roster::{self, Unusable, shown},
    saved, script,
};
use crate::{
    error::{Error, status},
    host::{Home, Requirements, tools},
    run::{
        isolated,
        limits::Limits,
        template::{MIN_RUNS, Template},
    },
    state::{self, MovedAside, session::BinaryOverrides},
};

/// A run waits about as long as it computes.
const JOBS_PER_PROCESSOR: usize = 2;

/// What to grade, and how.
#[derive(Debug)]
pub struct BatchRequest {
    /// The lab or pack that the class was given.
    pub assignment: LoadedAssignment,
    /// The whole class, including the students of other shards.
    pub roster: Roster,
    /// The part of the class that this run grades.
    pub shard: Shard,
    /// How many labs to run at once, if they fit. `None` uses all processors.
    pub jobs: Option<usize>,
    /// The directory in which results are saved and looked for, if any.
    pub results: Option<PathBuf>,
    /// The limits for each submission's run.
    pub limits: Limits,
    /// The host's programs that replace built-in ones.
    pub overrides: BinaryOverrides,
    /// Once this is set, nothing more is started or saved: whatever interrupts the batch may have
    /// hit its labs too.
    pub is_interrupted: Arc<AtomicBool>,
}

/// The progress of a batch. Each result ends with `Reused` or `Graded`.
#[derive(Debug, Clone, Copy)]
pub enum BatchEvent<'a> {
    /// Grading starts. There will be `results` results.
    Planned {
        /// One for each lab of each student.
        results: usize,
        /// How many labs run at once.
        jobs: usize,
    },
    /// So many students who were graded before, and are not in this run, stay in the class.
    KeptStudents(usize),
    /// A saved result still holds, so the lab is not run again.
    Reused {
        /// The saved result.
        graded: &'a Graded,
        /// The file that holds the result.
        file: &'a Path,
    },
    /// Its saved result doesn't hold, because of a change to `what`, such as `the lab`.
    Outdated {
        /// Names the student and the lab.
        graded: &'a Graded,
        /// What has changed, as a part of a sentence.
        what: &'a str,
    },
    /// A damaged result or manifest has made room for a new one.
    MovedAside(&'a MovedAside),
    /// Other runs may have spoiled this result, so it is graded again at the end, alone.
    Postponed(&'a Graded),
    /// A new result is final.
    Graded(&'a Graded),
    /// A result could not be written.
    Unsaved(&'a state::Error),
}

type OnBatchEvent<'a> = &'a (dyn Fn(BatchEvent<'_>) + Sync);

/// The grades of a shard.
#[derive(Debug)]
pub struct BatchResult {
    /// By student, in the roster's order, and then by lab.
    pub graded: Vec<Graded>,
    /// How many of them could not be saved.
    pub unsaved: usize,
    /// How many labs ran at once.
    pub jobs: usize,
}

/// One lab of one student.
struct Work<'a> {
    /// Its position in [`BatchResult::graded`].
    index: usize,
    student: &'a Student,
    part: &'a Part,
    /// The lab's file, or else what the student handed in.
    file: PathBuf,
    /// The file is read again when its turn comes, so that only running scripts are in memory.
    sha256: Result<String, Unusable>,
    /// Prepared when the first run needs it, and deleted with the lab's last run. `None` if too few
    /// runs have the same values.
    template: Option<Arc<OnceLock<Option<Template>>>>,
}

/// What all runs have in common.
struct Batch<'a> {
    request: &'a BatchRequest,
    programs: BTreeMap<String, String>,
    monitor: Monitor,
    unsaved: AtomicUsize,
    on_event: OnBatchEvent<'a>,
}

/// Grades the students of one shard. Whatever is wrong with a submission is in its own result.
///
/// # Errors
/// This machine can't run labs or the manifest can't be saved, which is found before anything runs;
/// or the batch was interrupted.
pub fn run(request: &BatchRequest, on_event: OnBatchEvent<'_>) -> Result<BatchResult, Error> {
    refuse_class_as_submission(request)?;
    sandbox::preflight()?;
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let mut batch = Batch {
        request,
        programs: BTreeMap::new(),
        monitor: Monitor::new(processors),
        unsaved: AtomicUsize::new(0),
        on_event,
    };
    let mut programs = request.overrides.binaries.clone();
    for part in &request.assignment.parts {
        crate::run::downloads::require(&part.lab)?;
        programs.extend(tools::require(&part.lab)?);
    }
    for (name, path) in &programs {
        let program = fs::read(path).map_err(Error::io("read", path))?;
        let sha256 = standard::sha256(&program);
        batch.programs.insert(name.clone(), sha256);
    }
    let (manifest, mut work) = plan(request);
    let wanted = request.jobs.unwrap_or(JOBS_PER_PROCESSOR * processors);
    let jobs = jobs_that_fit(&request.assignment, wanted.min(work.len()))?;
    if let Some(dir) = &request.results {
        saved::save_manifest(dir, manifest, request, on_event)?;
    }
    let results = work.len();
    on_event(BatchEvent::Planned { results, jobs });
    share_templates(&mut work, &request.assignment);
    let graded = batch.grade_all(work, jobs);
    if batch.is_interrupted() {
        return Err(Error::Failed("interrupted".into()));
    }
    Ok(BatchResult {
        graded,
        unsaved: batch.unsaved.into_inner(),
        jobs,
    })
}

fn refuse_class_as_submission(request: &BatchRequest) -> Result<(), Error> {
    let parts = request.assignment.parts.iter();
    let labs: Vec<&str> = parts.map(|part| part.lab.id.as_str()).collect();
    match request.roster.students.as_slice() {
        [only] if only.looks_like_a_class(&labs) => Err(Error::Usage(format!(
            "{0} would be graded as one student's folder, but has no file such as {1}.sh; if it \
             holds a whole class, write `--class {0}`",
            shown(&only.path),
            labs[0]
        ))),
        _ => Ok(()),
    }
}

fn plan(request: &BatchRequest) -> (Manifest, Vec<Work<'_>>) {
    let assignment = &request.assignment;
    let (mut students, mut work) = (Vec::new(), Vec::new());
    for student in request.roster.shard(request.shard) {
        let mut labs = Vec::new();
        for part in assignment.parts_for(&student.name) {
            let file = student.file(&part.lab.id, assignment.about.kind);
            let bytes = file.clone().and_then(|file| roster::read(&file));
            let sha256 = bytes.map(|bytes| standard::sha256(&bytes));
            let lab = assignment.lab_for(part, &student.name);
            labs.push(LabEntry {
                lab: part.lab.id.to_string(),
                sha256: part.lab.sha256.clone(),
                seed: assignment.seed_for(part, &student.name),
                given: lab.map(|lab| lab.given).unwrap_or_default(),
                submission_sha256: sha256.clone().unwrap_or_default(),
                weight: part.weight,
                tasks: part.task_ids(),
                result: saved::file_name(&part.lab.id, &student.name),
            });
            work.push(Work {
                index: work.len(),
                student,
                part,
                file: file.unwrap_or_else(|_| student.path.clone()),
                sha256,
                template: None,
            });
        }
        students.push(StudentEntry {
            student: student.name.clone(),
            submission: shown(&student.path),
            ignored_files: student.ignored_files(&labs),
            labs,
        });
    }
    students.sort_by(|one, other| one.student.cmp(&other.student));
    let manifest = Manifest {
        assignment: assignment.about.clone(),
        kubedrill_version: env!("CARGO_PKG_VERSION").to_owned(),
        values_sha256: assignment.values_sha256(),
        shard: request.shard,
        class: request.roster.class(),
        students,
    };
    (manifest, work)
}

/// Sorts the work by lab, so that few templates exist at a time.
fn share_templates(work: &mut [Work<'_>], assignment: &LoadedAssignment) {
    if assignment.is_per_student() {
        return;
    }
    work.sort_by_key(|one| one.part.lab.id.as_str());
    for same in work.chunk_by_mut(|one, other| one.part.lab.id == other.part.lab.id) {
        let runs = same.iter().filter(|one| one.sha256.is_ok()).count();
        let template = (runs >= MIN_RUNS).then(Arc::default);
        for one in same {
            one.template.clone_from(&template);
        }
    }
}

/// How many of the largest lab fit into memory and on the disk at once, up to `wanted`.
fn jobs_that_fit(assignment: &LoadedAssignment, wanted: usize) -> Result<usize, Error> {
    let home = Home::for_runs();
    home.check_usable()?;
    let parts = assignment.parts.iter();
    let all = parts.map(|part| Requirements::for_cluster(part.lab.cluster));
    let largest = all.max_by_key(|one| one.memory_bytes).unwrap_or_default();
    // The requirements are those of an idle cluster, and submissions add workloads.
    let further = Requirements {
        memory_bytes: 2 * largest.memory_bytes,
        ..largest
    };
    Ok(home.max_parallel_labs(iter::once(largest).chain(iter::repeat(further)), wanted)?)
}

impl Batch<'_> {
    fn is_interrupted(&self) -> bool {
        self.request.is_interrupted.load(Ordering::SeqCst)
    }

    fn grade_all(&self, work: Vec<Work<'_>>, jobs: usize) -> Vec<Graded> {
        let queue = Mutex::new(work.into_iter());
        let next = || {
            let mut queue = queue.lock().unwrap_or_else(PoisonError::into_inner);
            queue.next().filter(|_| !self.is_interrupted())
        };
        let worker = || {
            let (mut done, mut postponed) = (Vec::new(), Vec::new());
            while let Some(work) = next() {
                match self.finish(&work, jobs == 1) {
                    Some(graded) => done.push((work.index, graded)),
                    None => postponed.push(work),
                }
            }
            (done, postponed)
        };
        let (mut done, mut postponed) = (BTreeMap::new(), Vec::new());
        thread::scope(|scope| {
            let workers: Vec<_> = (0..jobs).map(|_| scope.spawn(worker)).collect();
            for worker in workers {
                let ended = worker.join();
                let (graded, left) = ended.unwrap_or_else(|why| std::panic::resume_unwind(why));
                done.extend(graded);
                postponed.extend(left);
            }
        });
        for work in postponed.into_iter().filter(|_| !self.is_interrupted()) {
            done.extend(self.finish(&work, true).map(|graded| (work.index, graded)));
        }
        done.into_values().collect()
    }

    /// Grades and saves, or reuses a saved result. `None` if there is no final result yet.
    fn finish(&self, work: &Work<'_>, is_alone: bool) -> Option<Graded> {
        let (assignment, student) = (&self.request.assignment, &work.student.name);
        let name = saved::file_name(&work.part.lab.id, student);
        let file = self.request.results.as_ref().map(|dir| dir.join(name));
        let lab = assignment.lab_for(work.part, student);
        let mut graded = self.ungraded(work, lab.as_ref().ok());
        let mut is_doubtful = false;
        match (&lab, &work.sha256) {
            (Err(error), _) => graded.error = error.to_string(),
            (_, Err(Unusable::NoGrade(error))) => graded.error.clone_from(error),
            (Ok(lab), Err(Unusable::Rejected(reason))) => {
                graded.report = Some(grade::rejected(lab, reason));
            }
            (Ok(lab), Ok(_)) => {
                let reused = file
                    .as_ref()
                    .and_then(|file| self.reuse(file, &graded, work));
                if reused.is_some() {
                    return reused;
                }
                let ((), is_disturbed) = self.monitor.watch(|| self.grade(work, lab, &mut graded));
                is_doubtful = match graded.status() {
                    status::DONE => false,
                    status::NOT_SOLVED => is_disturbed,
                    _ => true,
                };
            }
        }
        if self.is_interrupted() {
            return None;
        }
        if is_doubtful && !is_alone {
            (self.on_event)(BatchEvent::Postponed(&graded));
            return None;
        }
        let on_moved = &mut |moved| (self.on_event)(BatchEvent::MovedAside(&moved));
        if let Some(file) = &file
            && let Err(error) = &state::replace(file, &graded, on_moved)
        {
            self.unsaved.fetch_add(1, Ordering::Relaxed);
            (self.on_event)(BatchEvent::Unsaved(error));
        }
        (self.on_event)(BatchEvent::Graded(&graded));
        Some(graded)
    }

    /// The result in `file`, if it is a grade and holds for `wanted`.
    fn reuse(&self, file: &Path, wanted: &Graded, work: &Work<'_>) -> Option<Graded> {
        // Saving the new result deals with a file that can't be read.
        let saved = state::load::<Graded>(file).ok();
        let mut graded = saved.filter(|saved| saved.status() != status::COULD_NOT_CHECK)?;
        if let Some(what) = saved::difference(&graded, wanted, &work.part.task_ids()) {
            let graded = wanted;
            (self.on_event)(BatchEvent::Outdated { graded, what });
            return None;
        }
        // The same files may be somewhere else by now.
        graded.submission.clone_from(&wanted.submission);
        graded.provenance.clone_from(&wanted.provenance);
        if let Some(report) = &mut graded.report {
            report.provenance.clone_from(&wanted.provenance);
        }
        (self.on_event)(BatchEvent::Reused {
            graded: &graded,
            file,
        });
        Some(graded)
    }

    fn ungraded(&self, work: &Work<'_>, lab: Option<&Lab>) -> Graded {
        let (part, student) = (work.part, &work.student.name);
        Graded {
            student: student.clone(),
            submission: shown(&work.file),
            submission_sha256: work.sha256.clone().unwrap_or_default(),
            lab: part.lab.id.to_string(),
            seed: self.request.assignment.seed_for(part, student),
            given: lab.map(|lab| lab.given.clone()).unwrap_or_default(),
            provenance: Provenance::new(&part.lab.dir, &part.lab.sha256),
            limits: self.request.limits,
            programs: self.programs.clone(),
            seconds: 0.0,
            report: None,
            error: String::new(),
            output: String::new(),
        }
    }

    fn grade(&self, work: &Work<'_>, lab: &Lab, graded: &mut Graded) {
        let (limits, overrides) = (&self.request.limits, &self.request.overrides);
        let bytes = roster::read(&work.file).ok();
        let Some(bytes) = bytes.filter(|bytes| standard::sha256(bytes) == graded.submission_sha256)
        else {
            return graded.error = "the submission changed after grading had started".into();
        };
        let script = script::for_file(&work.file, &bytes);
        let template = work.template.as_ref().and_then(|template| {
            let template = template.get_or_init(|| Template::spawn(lab, overrides));
            // Without it, each submission gets a lab from scratch, and any error of its own.
            let session = template.as_ref()?.session();
            session.inspect_err(|error| tracing::warn!(%error)).ok()?
        });
        let run = |template| isolated::run(lab, template, &script, limits, overrides);
        let outcome = match run(template) {
            Err(error) if template.is_some() && !self.is_interrupted() => {
                tracing::warn!(%error, "a copy gave no grade; starting from scratch");
                run(None)
            }
            outcome => outcome,
        };
        match outcome {
            Ok(run) if run.report.provenance.sha256 != lab.sha256 => {
                graded.error = LAB_CHANGED.into();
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

/// How many earlier lines to keep if they have one of these texts.
const EARLIER_ERRORS: usize = 10;
const ERROR_TEXTS: [&str; 9] = [
    ": line ",
    "cannot",
    "could not",
    "denied",
    "error",
    "failed",
    "invalid",
    "no such",
    "not found",
];

/// The end of a submission's output and the last errors before it, with control characters escaped.
fn last_lines(transcript: &str) -> String {
    let lines: Vec<&str> = transcript.trim_end().lines().collect();
    let last = lines.len().saturating_sub(LAST_LINES);
    let cut = |line: &&str| escape_controls(line.chars().take(MAX_LINE_CHARS).collect::<String>());
    let is_error = |line: &&&str| {
        let line = line.to_lowercase();
        ERROR_TEXTS.iter().any(|text| line.contains(text))
    };
    let errors = Vec::from_iter(lines[..last].iter().filter(is_error));
    let gap = errors.first().map(|_| &"[…]");
    let errors = errors[errors.len().saturating_sub(EARLIER_ERRORS)..]
        .iter()
        .copied();
    let lines = Vec::from_iter(errors.chain(gap).chain(&lines[last..]).map(cut));
    lines.join("\n").trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_end_of_the_output_is_kept() {
        let output = last_lines("one\n\u{1b}[2Jtwo\n");
        assert_eq!(output, "one\n\\u{1b}[2Jtwo");
        let long = last_lines(&"line\n".repeat(100));
        assert_eq!(long.lines().count(), LAST_LINES);
        let failed = last_lines(&format!("Error: a\nfine\n{long}"));
        assert_eq!(failed, format!("Error: a\n[…]\n{long}"));
    }
}
