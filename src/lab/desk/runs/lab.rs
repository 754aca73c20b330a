//! Owning a lab, and asking one.

use std::{path::PathBuf, sync::Arc, thread};

use engine::{
    Error, Event, OnEvent, RunningLab,
    run::{
        control::{self, DrillSeries, LabControl, Request, Response, StopReason},
        interactive::{Activity, Ending, Frontend, run_interactive},
        recovery,
        request::{LabRequest, Plan},
    },
};
use lab_format::{Name, playground, standard};

use super::{POLL_INTERVAL, Run, RunEnd, Runs, state::steps, warn};
use crate::protocol::{Kind, Phase, Solution, Start};

/// Decides on a plan. It is called on the lab's own thread, since it may take a while.
pub(crate) type Planner = Box<dyn FnOnce(&Run) -> Result<Plan, Error> + Send>;

/// What `start` means for the lab in `dir`, or else for the one of the run's name.
pub(crate) fn plan(run: &Run, dir: Option<PathBuf>, start: Start) -> Result<Plan, Error> {
    if start.download {
        run.download_missing_tools()?;
    }
    if !start.again
        && let Some(saved) = recovery::lab_to_resume(&run.session)?
    {
        return LabRequest::default().plan(&run.session, Some(saved));
    }
    let saved = run.session.load().ok();
    let shape = saved
        .clone()
        .filter(|one| playground::is_playground(&one.lab_dir));
    // A lab that was started by its path is not on the search path.
    let dir = match dir.or(saved.map(|record| record.lab_dir)) {
        Some(dir) if dir.ends_with(&run.id.name) && standard::is_dir(&dir) => dir,
        _ if shape.is_some() => playground::dir(&run.id.name),
        _ => run.source()?,
    };
    let request = LabRequest {
        dir,
        seed: start.seed,
        given: shape.map(|record| record.given).unwrap_or_default(),
        ..LabRequest::default()
    };
    request.plan(&run.session, None)
}

fn print_warning(event: Event) {
    if let Event::Warning(text) = event {
        warn(&text);
    }
}

impl Runs {
    /// Starts the lab `name` as `plan` says, unless it is running.
    pub(crate) fn start_lab(self: &Arc<Self>, name: &Name, plan: Planner) -> Result<(), Error> {
        let (run, runs) = (self.get(Kind::Lab, name), self.clone());
        if run.is_elsewhere() {
            return Ok(());
        }
        run.own(move |run| {
            runs.drills.lock().served.push(run.id.name.to_string());
            let drills = runs.drills.lock().clone();
            let Some(dir) = run.run_lab(plan(run)?, &drills)? else {
                return Ok(None);
            };
            let next = Name::from_dir(&dir)?;
            let plan = |run: &Run| self::plan(run, Some(dir), Start::default());
            runs.start_lab(&next, Box::new(plan))?;
            Ok(Some(RunEnd::Next(next)))
        })
    }
}

impl Frontend for Run {
    fn interact(&self, _: &RunningLab, control: &LabControl) -> Result<StopReason, Error> {
        self.update(|known| {
            known.phase = Some(Phase::Running { elsewhere: false });
            known.seen = super::Seen::Busy;
        });
        loop {
            let own = self.known.lock().stop_reason.clone();
            match own.or_else(|| control.stop_reason()) {
                Some(reason) => return Ok(reason),
                None => thread::sleep(POLL_INTERVAL),
            }
        }
    }

    fn during<T>(&self, activity: Activity, work: impl FnOnce(OnEvent<'_>) -> T) -> T {
        match activity {
            Activity::Resetting => {
                self.show_starting("Starting over");
                self.close_terminals();
            }
            Activity::Checking => self.show_stopping("Checking"),
            Activity::Deleting => self.show_stopping("Deleting the lab"),
        }
        work(&|event| self.show_event(event))
    }
}

impl Run {
    /// Runs the lab until it is ended. Returns the directory of the lab that `next` asks for.
    fn run_lab(&self, plan: Plan, drills: &DrillSeries) -> Result<Option<PathBuf>, Error> {
        if plan.new_lab().is_none() {
            self.show_starting("Switching the nodes on");
        }
        let running_lab = plan.start(&|event| self.show_event(event))?;
        let (running_lab, ending) = run_interactive(running_lab, drills, self)?;
        let next = match ending {
            Ending::Deleted => return Ok(None),
            Ending::Ungraded(error) => return Err(error),
            Ending::Interrupted => None,
            Ending::Graded(grade) => {
                grade.progress?;
                grade.next
            }
        };
        self.show_stopping("Switching the nodes off");
        running_lab.leave()?;
        Ok(next)
    }

    fn show_event(&self, event: Event) {
        match event {
            Event::Starting(step) => self.show_starting(&format!("Starting: {step}")),
            Event::AwaitingApi => self.show_starting("Waiting for the API server"),
            Event::Settling => {
                self.show_starting("Waiting until everything runs as it did when you left")
            }
            other => print_warning(other),
        }
    }

    fn show_starting(&self, step: &str) {
        self.set_phase(Phase::Starting { step: step.into() });
    }

    fn show_stopping(&self, step: &str) {
        self.set_phase(Phase::Stopping { step: step.into() });
    }

    /// Sends a request to the lab, wherever it runs.
    pub(super) fn send(&self, request: &Request, on_event: OnEvent<'_>) -> Result<Response, Error> {
        let reply = control::send(&self.session.socket(), request, on_event);
        let silent = |_| Error::Usage(format!("the lab `{}` is not running", self.id.name));
        match reply.map_err(silent)?.response {
            Response::Error { message, .. } => Err(Error::Usage(message)),
            response => Ok(response),
        }
    }

    /// Sends a request that may change what the page shows.
    pub(crate) fn ask(&self, request: &Request) -> Result<Response, Error> {
        let response = self.send(request, &print_warning);
        self.refresh();
        response
    }

    pub(crate) fn check(&self) -> Result<(), Error> {
        let show = |name| self.update(|known| known.checking = name);
        show(Some(String::new()));
        let response = self.send(&Request::Check(None), &|event| match event {
            Event::Checking(name) => show(Some(name)),
            other => print_warning(other),
        });
        self.refresh();
        show(None);
        match response? {
            Response::Grade {
                save_error: Some(error),
                ..
            } => Err(Error::Failed(error)),
            _ => Ok(()),
        }
    }

    pub(crate) fn solution(
        &self,
        task: Option<String>,
        is_confirmed: bool,
    ) -> Result<Solution, Error> {
        let can_ask = !is_confirmed;
        match self.ask(&Request::Solution { task, can_ask })? {
            Response::Confirm(question) => Ok(Solution::Confirm { question }),
            Response::Solution(walkthrough) => Ok(Solution::Steps {
                steps: steps(&walkthrough),
                title: walkthrough.title,
            }),
            _ => Err(Error::Failed("the lab's answer is no solution".into())),
        }
    }
}
