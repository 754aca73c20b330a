//! Grades the hosts of an exam that has ended, and writes its report.

use std::{
    num::NonZeroUsize,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

use grade::{ExamReport, Provenance, exam_report::CompetencyReport};
use lab_format::{Name, pack::Item};

use super::{Ending, Event, Exam, Report, Retry, TaskReport, host::Host, report};
use crate::{
    Error,
    course::{
        catalog::Catalog,
        progress::{Attempt, Best, Kind},
        walkthrough::{Walkthrough, matching_solution},
    },
    host::tools::ToolError,
    run::{reboot, running_lab::record_attempt, suspend},
    state::{
        MovedAside,
        exam::{TaskState, work},
    },
};

impl Exam {
    /// Saves the report and the result, once the hosts are graded.
    pub(super) fn conclude(
        &self,
        ending: Ending,
        on_event: &dyn Fn(Event),
    ) -> Result<Report, Error> {
        let report = self.report(ending);
        let on_moved = &mut |moved: MovedAside| on_event(Event::SaveProblem(moved.to_string()));
        report.save(self.session.home(), on_moved)?;
        let grade = &report.grade;
        let attempt = Attempt {
            started_at: report.started_at.clone(),
            seed: grade.seed,
            worked_seconds: grade.used_seconds,
            helped: Vec::new(),
            hinted_hundredths: 0,
            competencies: measured_competencies(&report),
            result: Best {
                points: 100,
                earned_hundredths: grade.earned_hundredths,
                solved: grade.passed,
                at: jiff::Timestamp::now().to_string(),
            },
        };
        if let Err(error) = record_attempt(Kind::Exam, &self.pack.file, attempt, on_moved) {
            // The report is saved, and has to be shown all the same.
            let message = format!("the result is missing from your progress: {error}");
            on_event(Event::SaveProblem(message));
        }
        Ok(report)
    }

    /// Grades the hosts that were used. It takes several at once, because a check that fails spends
    /// most of its time waiting.
    pub(super) fn grade_hosts(&self, on_event: &(dyn Fn(Event) + Sync)) -> Result<(), Error> {
        let is_due = |host: &&Host| {
            let task = &self.state().tasks[host.index];
            !task.visits.is_empty() && task.report.is_none()
        };
        let (due, unused): (Vec<&Host>, Vec<&Host>) = self.hosts.iter().partition(is_due);
        // One of them runs if the candidate gave up waiting for it.
        unused.into_iter().try_for_each(stop)?;
        let (total, next, done) = (due.len(), AtomicUsize::new(0), AtomicUsize::new(0));
        on_event(Event::Grading { done: 0, total });
        let work = || {
            while let Some(host) = due.get(next.fetch_add(1, Ordering::SeqCst)) {
                match self.grade_host(host) {
                    _ if suspend::is_interrupted() => break,
                    Ok(report) => self.update(|state| {
                        let task = &mut state.tasks[host.index];
                        (task.report, task.failure) = (Some(report), None);
                    }),
                    // The candidate can mend that, and resume the exam.
                    Err(
                        error @ (Error::Host(_)
                        | Error::State(_)
                        | Error::Session(_)
                        | Error::Usage(_)
                        | Error::Tool(ToolError::Missing { .. })),
                    ) => {
                        return Err(error);
                    }
                    Err(error) => {
                        let failure = Some(keep_ungraded(host, &error)?);
                        self.update(|state| state.tasks[host.index].failure = failure);
                    }
                }
                stop(host)?;
                let done = done.fetch_add(1, Ordering::SeqCst) + 1;
                on_event(Event::Grading { done, total });
            }
            Ok(())
        };
        let workers = 2 * thread::available_parallelism().map_or(1, NonZeroUsize::get);
        thread::scope(|scope| {
            let workers: Vec<_> = (0..workers.min(total)).map(|_| scope.spawn(work)).collect();
            workers.into_iter().try_for_each(|worker| {
                let result = worker.join();
                result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
            })
        })
    }

    fn grade_host(&self, host: &Host) -> Result<grade::Report, Error> {
        let mut running = host.lock();
        let lab = match running.take() {
            Some(lab) => lab,
            None => Arc::new(host.resume()?.ok_or_else(|| {
                let failure = self.state().tasks[host.index].failure.clone();
                Error::Failed(failure.unwrap_or_else(|| "the host's files are missing".into()))
            })?),
        };
        let lab = running.insert(lab);
        let begun = self.state().begun();
        let commands = work::recorded(&lab.sandbox, begun);
        self.state().tasks[host.index].commands = commands;
        reboot::settle(lab, &reboot::boots(&lab.sandbox)?, &|_| ())?;
        let original = &self.pack.items[host.index].dir;
        Ok(grade::Report {
            provenance: Provenance::new(original, &lab.lab.sha256),
            ..lab.check(&|_| ())?
        })
    }

    fn report(&self, ending: Ending) -> Report {
        // Without it, the report only lacks its advice.
        let catalog = Catalog::load(self.session.home()).ok();
        let state = self.state();
        let reports = state.tasks.iter().map(|task| task.report.clone()).collect();
        let grade = ExamReport {
            replacements: state.replacements.clone(),
            ..ExamReport::new(&self.pack, state.seed, state.used_seconds(), reports)
        };
        let work = state.tasks.iter();
        let work = work.map(|task| (&task.visits[..], &task.commands[..]));
        let spent_seconds = work::spent_seconds(&work.collect::<Vec<_>>());
        let tasks = self.hosts.iter().map(|host| {
            let at = host.index;
            let item = &grade.items[at];
            let is_solved = item.report.as_ref().is_some_and(grade::Report::solved);
            let catalog = catalog.as_ref().filter(|_| !is_solved);
            let practice = catalog.and_then(|all| all.practice_for(&item.competency));
            let practise = practice.and_then(|entry| entry.name.parse().ok());
            task_report(
                host,
                &self.pack.items[at],
                &state.tasks[at],
                spent_seconds[at],
                practise,
            )
        });
        Report {
            started_at: state.started_at.clone(),
            ending,
            domains: report::domains(&grade.items),
            tasks: tasks.collect(),
            grade,
        }
    }
}

/// The scores that say something about the candidate: none if no host was used, and none for a
/// competency with a task that could not be checked.
fn measured_competencies(report: &Report) -> Vec<CompetencyReport> {
    if report.items().all(|(_, item)| item.report.is_none()) {
        return Vec::new();
    }
    let mut measured = report.grade.competencies.clone();
    for (task, item) in report.items() {
        let graded = item.report.as_ref();
        if task.failure.is_some() || graded.is_some_and(grade::Report::is_inconclusive) {
            measured.retain(|one| one.competency != item.competency);
        }
    }
    measured
}

/// Moves a host that could not be graded out of the exam, whose files are about to be deleted. Returns
/// the explanation for the report.
fn keep_ungraded(host: &Host, error: &Error) -> Result<String, Error> {
    stop(host)?;
    if !host.session.is_ours() {
        return Ok(error.to_string());
    }
    let kept = host.session.move_aside()?;
    Ok(format!(
        "{error}; its files are kept in {}",
        kept.dir().display()
    ))
}

/// Switches a host off for good.
fn stop(host: &Host) -> Result<(), Error> {
    let lab = host.lock().take();
    lab.map_or(Ok(()), |lab| Ok(lab.sandbox.stop()?))
}

fn task_report(
    host: &Host,
    item: &Item,
    task: &TaskState,
    spent_seconds: u64,
    practise: Option<Name>,
) -> TaskReport {
    let lab = &host.lab;
    let given = task.visits.iter();
    let given = given.filter_map(|visit| visit.command(lab.home_node()));
    let mut commands: Vec<_> = given.chain(task.commands.iter().cloned()).collect();
    commands.sort_by_key(|command| command.after_ms);
    commands.dedup_by(|a, b| (&a.node, &a.user, &a.text) == (&b.node, &b.user, &b.text));
    let graded = task.report.iter().flat_map(|report| &report.tasks);
    let only_task = match lab.tasks.as_slice() {
        [task] => Some(task.id.as_str()),
        _ => None,
    };
    let solution = matching_solution(lab).map(|at| &lab.solutions[at]);
    TaskReport {
        number: host.index + 1,
        host: host.name().to_owned(),
        text: host.text(),
        docs: host.docs(),
        flagged: task.flagged,
        spent_seconds,
        missing: graded.flat_map(grade::TaskReport::findings).collect(),
        failure: task.failure.clone(),
        commands,
        solution: solution.map(|solution| Walkthrough::new(lab, solution, only_task)),
        review: lab.review.clone(),
        practise,
        retry: Retry {
            dir: item.dir.clone(),
            seed: lab.seed,
            given: lab.given.clone(),
            tasks: lab.tasks.iter().map(|task| task.id.clone()).collect(),
        },
    }
}
