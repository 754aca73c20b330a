//! What the page is told about a run.

use engine::{
    course::{
        view::{HintStatus, TaskView},
        walkthrough::Walkthrough,
    },
    exam::{self, ExamView, Report},
    host::tools::Release,
    run::control::{self, Request, Response},
};

use super::{Known, Run, RunEnd};
use crate::{
    protocol::{Download, ExamState, Kind, LabState, Phase, RunState, Step, TaskState},
    text,
};

/// What the run's files and its socket said last.
#[derive(Debug, Clone, Default)]
pub(crate) enum Seen {
    #[default]
    Absent,
    Saved {
        started_at: String,
    },
    /// It has an owner, but doesn't answer.
    Busy,
    Lab(Box<control::LabState>),
    Exam(Box<ExamView>),
}

impl Run {
    /// When the run was started, if it can be resumed.
    pub(super) fn saved_at(&self) -> Option<String> {
        match self.id.kind {
            Kind::Lab => {
                let record = self.session.load().ok()?;
                record.ready.then_some(record.started_at)
            }
            Kind::Exam => Some(exam::ExamState::load(&self.session).ok()??.started_at),
        }
    }

    /// What there is to see if nobody owns the run.
    pub(super) fn seen_at_rest(&self) -> Seen {
        let saved = |started_at| Seen::Saved { started_at };
        self.saved_at().map_or(Seen::Absent, saved)
    }

    fn seen_through_socket(&self) -> Option<Seen> {
        match self.id.kind {
            Kind::Lab => match self.send(&Request::State, &|_| ()).ok()? {
                Response::State(state) => Some(Seen::Lab(state)),
                _ => None,
            },
            Kind::Exam => {
                let view = exam::send(&self.session, exam::Request::View).ok()?;
                Some(Seen::Exam(Box::new(view)))
            }
        }
    }

    /// Looks at the run again. That takes as long as a check that it is busy with.
    pub(crate) fn refresh(&self) {
        let _refreshing = self.refreshing.lock();
        let phase = self.known.lock().phase.clone();
        let seen = match phase {
            Some(Phase::Running { .. }) => self.seen_through_socket(),
            Some(_) => return,
            None if self.is_elsewhere() => self.seen_through_socket().or(Some(Seen::Busy)),
            None => Some(self.seen_at_rest()),
        };
        self.update(|known| {
            if let Some(seen) = seen.filter(|_| known.phase == phase) {
                // No owner here reports the end of an exam that runs elsewhere.
                if let Seen::Exam(view) = &seen {
                    let is_left = view.ending == Some(exam::Ending::Left);
                    known.outcome = (!is_left).then_some(RunEnd::Finished);
                }
                known.seen = seen;
            }
        });
    }

    /// Where terminals can be opened.
    pub(super) fn nodes(&self) -> Vec<String> {
        let known = self.known.lock();
        nodes(&self.phase_in(&known), &known.seen)
    }

    pub(crate) fn phase(&self) -> Phase {
        self.phase_in(&self.known.lock())
    }

    fn phase_in(&self, known: &Known) -> Phase {
        let step = |step: &str| step.to_owned();
        let is_saved = matches!(known.seen, Seen::Saved { .. });
        match (&known.phase, &known.seen, &known.outcome) {
            (Some(Phase::Running { .. }), Seen::Busy, _) => Phase::Starting {
                step: step("Opening"),
            },
            (Some(phase), ..) => phase.clone(),
            (None, Seen::Exam(view), _) if view.ending.is_some() => Phase::Stopping {
                step: step("The exam has ended"),
            },
            (None, Seen::Lab(_) | Seen::Exam(_), _) => Phase::Running { elsewhere: true },
            (None, Seen::Busy, Some(RunEnd::Finished)) => Phase::Stopping {
                step: step("The exam has ended"),
            },
            (None, Seen::Busy, _) => Phase::Starting {
                step: step("Waiting for the kubedrill that runs it"),
            },
            (None, _, Some(RunEnd::Failed(message))) => Phase::Failed {
                message: message.clone(),
                is_saved,
            },
            (None, Seen::Saved { started_at }, outcome) => Phase::Saved {
                started_at: started_at.clone(),
                next: match outcome {
                    Some(RunEnd::Next(next)) => Some(next.clone()),
                    _ => None,
                },
            },
            (None, Seen::Absent, Some(RunEnd::Finished))
                if Report::exists(self.session.home(), &self.id.name) =>
            {
                Phase::Finished
            }
            (None, Seen::Absent, _) => Phase::Absent,
        }
    }

    /// The run as of the last [`Self::refresh`].
    pub(crate) fn state(&self) -> RunState {
        let known = self.known.lock();
        let phase = self.phase_in(&known);
        let seen = Some(&known.seen).filter(|_| matches!(phase, Phase::Running { .. }));
        let downloads = known.missing_tools.iter().map(|tool| Download {
            name: tool.name(),
            url: Release::of(*tool).url,
        });
        RunState {
            run: self.id.clone(),
            downloads: downloads.collect(),
            nodes: nodes(&phase, &known.seen),
            terminals: known.terminals.iter().map(|one| one.info.clone()).collect(),
            checking: known.checking.clone(),
            lab: match seen {
                Some(Seen::Lab(state)) => Some(lab_state(state)),
                _ => None,
            },
            exam: match seen {
                Some(Seen::Exam(view)) => Some(exam_state(view)),
                _ => None,
            },
            phase,
        }
    }
}

fn nodes(phase: &Phase, seen: &Seen) -> Vec<String> {
    match (phase, seen) {
        (Phase::Running { .. }, Seen::Lab(state)) => state.nodes.clone(),
        (Phase::Running { .. }, Seen::Exam(_)) => vec!["base".into()],
        _ => Vec::new(),
    }
}

fn lab_state(state: &control::LabState) -> LabState {
    let (lab, progress) = (&state.lab, &state.progress);
    let task = |(task, (status, hints)): (&TaskView, &(HintStatus, Vec<String>))| {
        let solved_after = progress.solved_after.get(&task.id);
        let docs = task.docs.iter().filter(|url| text::is_web_link(url));
        TaskState {
            id: task.id.clone(),
            points: task.points,
            node: task.node.clone(),
            text: text::parse(&task.text),
            docs: docs.cloned().collect(),
            hints: hints.iter().map(|hint| text::parse(hint)).collect(),
            hint_status: status.clone(),
            solved_after_seconds: solved_after.map(|after| after.as_secs()),
        }
    };
    LabState {
        title: lab.title.clone(),
        intro: text::parse(&lab.intro),
        minutes: lab.minutes,
        is_drill: lab.is_drill,
        seed: state.seed,
        worked_seconds: progress.worked.as_secs(),
        tasks: lab.tasks.iter().zip(&state.hints).map(task).collect(),
        has_solution: lab.has_solution,
        report: state.report.clone(),
        review: text::parse(&lab.review),
        next: lab.next.clone(),
    }
}

fn exam_state(view: &ExamView) -> ExamState {
    let mut view = view.clone();
    let texts = view.tasks.iter_mut().map(|task| {
        task.docs.retain(|url| text::is_web_link(url));
        text::parse(&task.text)
    });
    ExamState {
        texts: texts.collect(),
        intro: text::parse(&view.intro),
        finish_question: view.finish_question(),
        view,
    }
}

/// The steps of a solution, with their reasons as trees.
pub(crate) fn steps(walkthrough: &Walkthrough) -> Vec<Step> {
    let steps = walkthrough.steps.iter().map(|step| Step {
        starts: step.starts.clone(),
        reason: text::parse(&step.reason),
        commands: step.commands.clone(),
    });
    steps.collect()
}
