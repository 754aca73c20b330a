//! Owning an exam, and its report.

use std::{path::Path, sync::Arc};

use engine::{
    Error,
    exam::{self, Ending, Event, Exam, ExamState, Options, Report, Request},
    run::recovery,
    state::session::seed_or_random,
};
use lab_format::Name;

use super::{Run, RunEnd, Runs, state::steps};
use crate::{
    protocol::{ExamReport, Kind, Phase, ReportTexts, Start},
    text,
};

/// Resumes or begins the exam of the run's name.
pub(crate) fn prepare(run: &Run, start: Start) -> Result<Exam, Error> {
    if start.download {
        run.download_missing_tools()?;
    }
    if !start.again
        && let Some(state) = recovery::exam_to_resume(&run.session)?
    {
        return Exam::resume(run.session.clone(), state);
    }
    // An exam that was started by its path is not on the search path.
    let saved = || Some(ExamState::load(&run.session).ok()??.provenance.source);
    let file = run
        .source()
        .or_else(|error| saved().map(Into::into).ok_or(error))?;
    let pack = grade::load_pack(&file)?;
    let options = Options {
        seed: seed_or_random(start.seed)?,
        may_replace: true,
        ..Options::default()
    };
    Exam::begin(&pack, options)
}

/// The report of the last finished attempt at the exam `name`.
pub(crate) fn report(home: &Path, name: &Name) -> Result<ExamReport, Error> {
    let mut report = last_report(home, name)?;
    let texts = report.tasks.iter_mut().map(|task| {
        task.docs.retain(|url| text::is_web_link(url));
        ReportTexts {
            text: text::parse(&task.text),
            review: text::parse(&task.review),
            solution: task.solution.as_ref().map(steps).unwrap_or_default(),
        }
    });
    let texts = texts.collect();
    Ok(ExamReport { report, texts })
}

fn last_report(home: &Path, name: &Name) -> Result<Report, Error> {
    Report::load(home, name, None)?.ok_or_else(|| Report::missing(name))
}

fn phase_after(event: Event) -> Option<Phase> {
    let step = match event {
        Event::Opened => return Some(Phase::Running { elsewhere: false }),
        Event::SaveProblem(text) => {
            super::warn(&text);
            return None;
        }
        Event::Warning { .. } => return None,
        Event::Ended(Ending::Left) => "Switching the hosts off".into(),
        Event::Ended(Ending::TimeUp) => "Time is up. Grading".into(),
        Event::Ended(Ending::Finished) => "Grading".into(),
        Event::Grading { done, total } => format!("Grading: {done} of {total} hosts"),
    };
    Some(Phase::Stopping { step })
}

impl Runs {
    /// Runs the exam that `prepare` returns, unless the exam `name` is running.
    pub(crate) fn start_exam(
        &self,
        name: &Name,
        prepare: impl FnOnce(&Run) -> Result<Exam, Error> + Send + 'static,
    ) -> Result<(), Error> {
        let run = self.get(Kind::Exam, name);
        match run.is_elsewhere() {
            true => Ok(()),
            false => run.own(|run| run.run_exam(prepare(run)?)),
        }
    }

    /// Runs an exam whose session this process has locked.
    pub(crate) fn adopt_exam(&self, exam: Exam) -> Result<(), Error> {
        let run = self.get(Kind::Exam, &exam.session().name);
        run.own(|run| run.run_exam(exam))
    }

    /// Starts a task of the last finished attempt at `exam` as a lab, and returns its name.
    pub(crate) fn retry(self: &Arc<Self>, exam: &Name, task: usize) -> Result<Name, Error> {
        let report = last_report(&self.home, exam)?;
        let retry = &report.find(&task.to_string())?.0.retry;
        let request = retry.request()?;
        let name = Name::from_dir(&request.dir)?;
        let run = self.get(Kind::Lab, &name);
        if run.is_owned() || run.is_elsewhere() {
            let message = format!("the lab `{name}` is running; leave it or stop it first");
            return Err(Error::Usage(message));
        }
        let saved = recovery::lab_to_resume(&run.session)?;
        let record = saved.as_ref().map(|saved| &saved.record);
        if record.is_some_and(|record| !retry.matches(record) || record.helped != record.tasks) {
            let message = format!(
                "this task is the lab `{name}`, of which you have another run; delete that run first"
            );
            return Err(Error::Usage(message));
        }
        let plan = request.plan(&run.session, saved)?;
        self.start_lab(&name, Box::new(|_| Ok(plan)))?;
        Ok(name)
    }
}

impl Run {
    fn run_exam(&self, exam: Exam) -> Result<Option<RunEnd>, Error> {
        let report = exam.run(&|event| {
            if let Some(phase) = phase_after(event) {
                self.set_phase(phase);
            }
        })?;
        Ok(report.map(|_| RunEnd::Finished))
    }

    /// Sends a request to the exam, wherever it runs.
    pub(crate) fn ask_exam(&self, request: Request) -> Result<(), Error> {
        exam::send(&self.session, request)?;
        self.refresh();
        Ok(())
    }
}
