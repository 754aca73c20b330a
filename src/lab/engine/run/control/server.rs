//! Answers the requests on a lab's socket.

use std::{
    env, fs, io,
    os::unix::{
        fs::PermissionsExt,
        net::{UnixListener, UnixStream},
    },
    path::Path,
};

use grade::Report;
use lab_format::{Lab, layout, model::Task};
use parking_lot::Mutex;

use super::{
    DrillSeries, LeaveCommand, Message, NextLab, Reply, Request, Response, Selection, onward,
};
use crate::{
    Error, OnEvent, RunningLab,
    course::view::{HintStatus, HintView, LabView},
    host::PARENT,
    run::{
        host_access,
        socket::{self, write_line},
    },
};

/// Why the work in a lab stops.
#[derive(Debug, Clone)]
pub enum StopReason {
    /// The lab is to start over.
    Reset,
    /// The lab is to be graded and kept.
    Leave,
    /// The lab is to be kept without a grade.
    Interrupt,
    /// `next` has graded the lab, and another is to follow.
    Next(Box<NextLab>),
    /// The lab is to be deleted.
    Delete,
}

impl StopReason {
    /// Of several reasons, the first with the highest priority counts.
    fn priority(&self) -> u8 {
        match self {
            Self::Reset => 0,
            Self::Leave | Self::Interrupt => 1,
            Self::Next(_) => 2,
            Self::Delete => 3,
        }
    }
}

/// State shared between the request handler and the thread that runs the lab.
#[derive(Debug, Default)]
pub struct LabControl {
    stop_reason: Mutex<Option<StopReason>>,
    /// What `next` chooses from in a drill.
    pub(super) drills: DrillSeries,
    /// Whether the lab is running a script, which can't start over.
    pub(super) is_script: bool,
    /// The report from the last `check` of the whole lab, if any.
    told: Mutex<Option<Report>>,
    /// The report from the last `check` of any kind.
    pub(super) last: Mutex<Option<Report>>,
}

impl LabControl {
    /// The state for a lab that may be one of a series of drills.
    pub(crate) fn in_series(drills: DrillSeries) -> Self {
        Self {
            drills,
            ..Self::default()
        }
    }

    /// The state for a lab that runs a script from standard input.
    pub(crate) fn script() -> Self {
        Self {
            is_script: true,
            ..Self::default()
        }
    }

    /// Whether `report` has nothing new compared with the last `check`.
    pub(crate) fn was_shown(&self, report: &Report) -> bool {
        let told = self.told.lock();
        told.as_ref().is_some_and(|told| told.is_equivalent(report))
    }

    /// What a lab command has asked for; `None` while the work may go on.
    pub fn stop_reason(&self) -> Option<StopReason> {
        self.stop_reason.lock().clone()
    }

    /// Adds a reason to stop, and returns the one that counts now.
    pub(crate) fn request_stop(&self, reason: StopReason) -> StopReason {
        let mut current = self.stop_reason.lock();
        current.take_if(|earlier| earlier.priority() < reason.priority());
        current.get_or_insert(reason).clone()
    }
}

/// Does `work` while other threads answer the lab's sockets.
///
/// # Errors
/// The socket can't be created, or `work` fails.
pub(crate) fn serving<T>(
    running_lab: &RunningLab,
    control: &LabControl,
    work: impl FnOnce() -> Result<T, Error>,
) -> Result<T, Error> {
    let socket = running_lab.session.socket();
    let opened = listen(&socket).and_then(|listener| Ok((listener, io::pipe()?)));
    let (listener, (done, working)) = opened.map_err(Error::io("listen on", &socket))?;
    let host_socket = running_lab.session.host_socket();
    let for_host = socket::listen(&host_socket).map_err(Error::io("listen on", &host_socket))?;
    // The nodes die with the thread that spawned them, so `work` stays on this thread.
    std::thread::scope(|scope| {
        scope.spawn(|| {
            socket::serve(&listener, sandbox::Peers::OwnerAndNodes, &done, |one| {
                answer(one, running_lab, control)
            })
        });
        scope.spawn(|| host_access::serve(&for_host, running_lab, &done));
        let _working = working;
        work()
    })
}

pub(crate) fn listen(socket: &Path) -> io::Result<UnixListener> {
    let listener = socket::listen(socket)?;
    // A node's users are other users on the host. They get here through a mount, and nobody else can
    // enter the session's directory.
    fs::set_permissions(socket, fs::Permissions::from_mode(0o777))?;
    Ok(listener)
}

fn answer(stream: &UnixStream, running_lab: &RunningLab, control: &LabControl) -> io::Result<()> {
    let request: Request = socket::read_request(stream)?;
    tracing::debug!(?request, "received");
    // The client may have disconnected.
    let on_event = |event| drop(write_line(stream, &Message::Event(event)));
    write_reply(stream, respond(request, running_lab, control, &on_event))
}

pub(crate) fn write_reply(
    stream: &UnixStream,
    response: Result<Response, Error>,
) -> io::Result<()> {
    let reply = Reply {
        response: response.unwrap_or_else(|error| Response::Error {
            status: error.status(),
            message: error.to_string(),
        }),
        no_color: env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty()),
    };
    write_line(stream, &Message::Reply(Box::new(reply)))
}

fn respond(
    request: Request,
    running_lab: &RunningLab,
    control: &LabControl,
    on_event: OnEvent<'_>,
) -> Result<Response, Error> {
    let refuse = |message: &str| Err(Error::Usage(message.into()));
    // Otherwise a submission could try answers until one passes, or turn its failure into "no grade".
    if env::var_os(PARENT).is_some() && !matches!(request, Request::Task(_) | Request::Mode) {
        return refuse("this lab is being graded, so only `task` works");
    }
    match request {
        Request::Mode => Ok(Response::Mode { is_exam: false }),
        Request::State => {
            super::LabState::new(running_lab, control).map(|state| Response::State(state.into()))
        }
        Request::Reset if control.is_script => {
            refuse("this lab is running a script and can't start over; `kubedrill stop` stops it")
        }
        Request::Reset => {
            // Refuse now, while the student still has a running lab.
            let lab = &running_lab.lab;
            if let Err(error) = grade::load_with(&lab.dir, lab.seed, &lab.given) {
                let dir = lab.dir.display();
                return refuse(&format!(
                    "this lab can't start over: {error}; see `kubedrill lint {dir}`"
                ));
            }
            control.request_stop(StopReason::Reset);
            Ok(Response::Resetting)
        }
        Request::Stop => {
            control.request_stop(StopReason::Delete);
            Ok(Response::Accepted)
        }
        _ if running_lab.lab.is_playground() => {
            refuse("a playground has no tasks and no grade; `exit` leaves it")
        }
        Request::Check(task) => check(task.as_deref(), running_lab, control, on_event),
        Request::Task(task) => tasks(task.as_deref(), running_lab),
        Request::Hint(task) => hint(task.as_deref(), running_lab),
        Request::Solution { task, can_ask } => {
            let task = task.map(|task| find(&running_lab.lab, &task));
            onward::solution(task.transpose()?, can_ask, running_lab)
        }
        Request::Leave {
            command: LeaveCommand::Next,
            can_ask,
        } => onward::next(can_ask, running_lab, control, on_event),
        Request::Leave {
            command: LeaveCommand::Skip,
            ..
        } if layout::is_drill(&running_lab.lab.dir) => {
            onward::next(false, running_lab, control, on_event)
        }
        Request::Leave {
            command: LeaveCommand::Skip,
            ..
        } => refuse("`skip` works only in a drill; use `exit` to leave and grade this lab"),
        Request::Leave { .. } | Request::Flag(_) | Request::Exam(_) => {
            refuse("that works only in an exam; use `exit` to leave and grade this lab")
        }
    }
}

fn check(
    wanted: Option<&str>,
    running_lab: &RunningLab,
    control: &LabControl,
    on_event: OnEvent<'_>,
) -> Result<Response, Error> {
    let task = wanted
        .map(|wanted| find(&running_lab.lab, wanted))
        .transpose()?;
    let report = running_lab.check(on_event)?;
    // Show the grade even if it can't be saved.
    let progress = running_lab.save_grade(&report, on_event);
    if task.is_none() {
        *control.told.lock() = Some(report.clone());
    }
    *control.last.lock() = Some(report.clone());
    Ok(Response::Grade {
        lab: LabView::with_grade(&running_lab.lab, &report),
        report: Box::new(report),
        task: task.map(|task| task.id.clone()),
        save_error: progress.as_ref().err().map(Error::to_string),
        progress: progress.unwrap_or_default(),
    })
}

/// Finds a task by id or number.
///
/// # Errors
/// There is no such task.
fn find<'a>(lab: &'a Lab, wanted: &str) -> Result<&'a Task, Error> {
    let tasks = &lab.tasks;
    let by_id = tasks.iter().find(|task| task.id == wanted);
    let by_number = || {
        let at = wanted.parse::<usize>().ok()?.checked_sub(1)?;
        tasks.get(at)
    };
    by_id.or_else(by_number).ok_or_else(|| {
        let ids: Vec<_> = tasks.iter().map(|task| task.id.as_str()).collect();
        let near = lab_format::diagnostic::nearest(wanted, &ids);
        Error::Usage(match near {
            Some(near) => format!("there is no task `{wanted}`; did you mean `{near}`?"),
            None => format!(
                "there is no task `{wanted}`; choose from {}",
                ids.join(", ")
            ),
        })
    })
}

/// Answers `task`: an overview, one task, `all`, or the `review` of a lab that is solved or
/// whose solution was shown.
fn tasks(wanted: Option<&str>, running_lab: &RunningLab) -> Result<Response, Error> {
    let record = running_lab.session.load()?;
    let (lab, progress) = (&running_lab.lab, running_lab.progress_in(&record));
    let is_solved = |task: &Task| progress.solved_after.contains_key(&task.id);
    let is_helped = !record.helped.is_empty();
    let selection = match wanted.map(|wanted| (wanted, find(lab, wanted))) {
        None => Selection::Overview,
        Some((_, Ok(task))) => Selection::Task(
            lab.tasks
                .iter()
                .take_while(|other| other.id != task.id)
                .count(),
        ),
        Some(("all", _)) => Selection::All,
        Some(("review", _)) if is_helped || lab.tasks.iter().all(is_solved) => {
            return Ok(Response::Review(lab.review.clone()));
        }
        Some(("review", _)) => {
            let message = "the review is available once `check` shows that the lab is solved, \
                           or after `solution`";
            return Err(Error::Usage(message.into()));
        }
        Some((_, Err(error))) => return Err(error),
    };
    Ok(Response::Tasks {
        lab: LabView::new(lab),
        progress,
        selection,
    })
}

fn hint(wanted: Option<&str>, running_lab: &RunningLab) -> Result<Response, Error> {
    let mut record = running_lab.session.load()?;
    let only_task = match running_lab.lab.tasks.as_slice() {
        [task] => Some(task.id.as_str()),
        _ => None,
    };
    let Some(wanted) = wanted.or(only_task) else {
        let status =
            |task: &Task| HintStatus::new(task, record.hints.get(&task.id).copied().unwrap_or(0));
        return Ok(Response::Hints(
            running_lab.lab.tasks.iter().map(status).collect(),
        ));
    };
    let task = find(&running_lab.lab, wanted)?;
    let taken = record.hints.entry(task.id.clone()).or_insert(0);
    // The last hint can be read again at no further cost.
    let is_new = *taken < task.hints.len();
    *taken = taken.saturating_add(1).min(task.hints.len());
    let hint = task.hints[..*taken].last().map(|hint| HintView {
        text: hint.text.clone(),
        cost_percent: is_new.then_some(hint.cost),
    });
    let status = HintStatus::new(task, *taken);
    running_lab.session.save(&record)?;
    Ok(Response::Hint(status, hint))
}
