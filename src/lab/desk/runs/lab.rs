//! Owning a lab, and asking one.

use std::{
    path::PathBuf,
    sync::{Arc, atomic::Ordering},
    thread,
};

use engine::{
    Error, Event, OnEvent, RunningLab,
    class::Code,
    run::{
        control::{self, DrillSeries, LabControl, Request, Response, serving},
        recovery,
    },
    state::session::{BinaryOverrides, seed_or_random},
};
use lab_format::{Lab, Name, standard};

use super::{Outcome, POLL_INTERVAL, Run, Runs, Wish, state::steps, warn};
use crate::protocol::{Kind, Phase, Solution, Start};

/// How a lab comes to run.
pub enum LabPlan {
    /// From the files of its saved run.
    Resume,
    /// From scratch, deleting a saved run.
    Begin {
        lab: Box<Lab>,
        overrides: BinaryOverrides,
        /// Whether the student has seen the solution, as in an exam's report.
        is_helped: bool,
    },
}

impl LabPlan {
    pub(super) fn begin(lab: Lab, is_helped: bool) -> Self {
        Self::Begin {
            lab: lab.into(),
            overrides: BinaryOverrides::default(),
            is_helped,
        }
    }
}

/// Decides on a plan. It is called on the lab's own thread, since it may take a while.
pub type Planner = Box<dyn FnOnce(&Run) -> Result<LabPlan, Error> + Send>;

/// What `start` means for the lab in `dir`, or else for the one of the run's name.
pub fn plan(run: &Run, dir: Option<PathBuf>, start: Start) -> Result<LabPlan, Error> {
    if start.download {
        run.download_missing_tools()?;
    }
    let saved = run.session.load().ok();
    if !start.again && recovery::lab_to_resume(&run.session)?.is_some() {
        return Ok(LabPlan::Resume);
    }
    // A lab that was started by its path is not on the search path.
    let dir = match dir.or(saved.map(|record| record.lab_dir)) {
        Some(dir) if dir.ends_with(&run.id.name) && standard::is_dir(&dir) => dir,
        _ => run.source()?,
    };
    let (seed, given) = (seed_or_random(start.seed)?, Default::default());
    let lab = match start.seed.is_none() && !standard::is_builtin(&dir) {
        true => grade::load_assignment(&dir, Code::text_seed(None), seed, &given)?,
        false => grade::load_with(&dir, seed, &given)?,
    };
    Ok(LabPlan::begin(lab, false))
}

fn print_warning(event: Event) {
    if let Event::Warning(text) = event {
        warn(&text);
    }
}

impl Runs {
    /// Starts the lab `name` as `plan` says, unless it is running.
    pub fn start_lab(self: &Arc<Self>, name: &Name, plan: Planner) -> Result<(), Error> {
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
            Ok(Some(Outcome::Next(next)))
        })
    }
}

impl Run {
    /// Runs the lab until it is ended. Returns the directory of the lab that `next` asks for.
    fn run_lab(&self, plan: LabPlan, drills: &DrillSeries) -> Result<Option<PathBuf>, Error> {
        let on_event = |event| {
            let step = match event {
                Event::Starting(step) => format!("Starting: {step}"),
                Event::AwaitingApi => "Waiting for the API server".into(),
                Event::Settling => "Waiting until everything runs as it did when you left".into(),
                other => return print_warning(other),
            };
            self.set_phase(Phase::Starting { step });
        };
        let mut running_lab = self.boot(plan, &on_event)?;
        loop {
            let control = LabControl::in_series(drills.clone());
            let wish = serving(&running_lab, &control, || Ok(self.await_end(&control)))?;
            if wish.is_some() || !control.reset.load(Ordering::SeqCst) {
                return self.shut_down(&running_lab, &control, wish);
            }
            let step = "Starting over".into();
            self.set_phase(Phase::Starting { step });
            self.close_terminals();
            running_lab = running_lab.reset(&on_event)?;
        }
    }

    fn boot(&self, plan: LabPlan, on_event: OnEvent<'_>) -> Result<RunningLab, Error> {
        let session = self.session.clone();
        match plan {
            LabPlan::Resume => {
                let step = "Switching the nodes on".into();
                self.set_phase(Phase::Starting { step });
                RunningLab::resume(session, on_event)
            }
            LabPlan::Begin {
                lab,
                overrides,
                is_helped,
            } => {
                let running_lab = RunningLab::prepare(*lab, session, overrides, on_event)?;
                if is_helped {
                    running_lab.mark_helped()?;
                }
                Ok(running_lab)
            }
        }
    }

    /// Opens the lab to the page. Returns once the desk or a lab command wants it ended.
    fn await_end(&self, control: &LabControl) -> Option<Wish> {
        self.update(|known| {
            known.phase = Some(Phase::Running { elsewhere: false });
            known.seen = super::Seen::Busy;
        });
        loop {
            if control.stop.load(Ordering::SeqCst) {
                return Some(Wish::Delete);
            }
            let wish = self.known.lock().wish;
            if wish.is_some() || control.any() {
                return wish;
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    fn shut_down(
        &self,
        running_lab: &RunningLab,
        control: &LabControl,
        wish: Option<Wish>,
    ) -> Result<Option<PathBuf>, Error> {
        let stopping = |step: &str| self.set_phase(Phase::Stopping { step: step.into() });
        if wish == Some(Wish::Delete) {
            stopping("Deleting the lab");
            running_lab.sandbox.stop()?;
            running_lab.session.remove()?;
            return Ok(None);
        }
        let next = control.next.get();
        if let Some(next) = next {
            running_lab.remember(&next.report, &print_warning)?;
        } else if wish == Some(Wish::Leave) {
            stopping("Checking");
            running_lab.remember(&running_lab.check(&|_| ())?, &print_warning)?;
        }
        stopping("Switching the nodes off");
        running_lab.leave()?;
        Ok(next.map(|next| next.dir.clone()))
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
    pub fn ask(&self, request: &Request) -> Result<Response, Error> {
        let response = self.send(request, &print_warning);
        self.refresh();
        response
    }

    pub fn check(&self) -> Result<(), Error> {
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

    pub fn solution(&self, task: Option<String>, is_confirmed: bool) -> Result<Solution, Error> {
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
