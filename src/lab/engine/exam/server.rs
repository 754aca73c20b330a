//! Answers the requests of front ends, and the commands that are typed on `base` and on the hosts.

use std::{
    io::{self, PipeReader},
    os::unix::net::UnixStream,
    path::Path,
    thread::{self, Scope},
};

use super::{Exam, ExamView, Request, Shown, clock, host::Host};
use crate::{
    Error,
    run::{
        control::{self, LeaveCommand, Response},
        socket,
    },
    state::session::Session,
};

/// Sends `request` to the exam that runs in `session`, in this process or another.
///
/// # Errors
/// The exam isn't open, or refuses the request.
pub fn send(session: &Session, request: Request) -> Result<ExamView, Error> {
    let socket = session.socket();
    let failed = Error::io("reach the exam at", &socket);
    let reply = control::send(&socket, &control::Request::Exam(request), &|_| ());
    match reply.map_err(failed)?.response {
        Response::Exam { view, .. } => Ok(view),
        Response::Error { message, .. } => Err(Error::Usage(message)),
        _ => Err(failed(io::ErrorKind::InvalidData.into())),
    }
}

/// Listens on an exam's sockets, each on a thread of its own.
#[derive(Clone, Copy)]
pub(super) struct Server<'scope, 'env> {
    pub exam: &'env Exam,
    pub scope: &'scope Scope<'scope, 'env>,
    /// Its other end is closed when the exam ends.
    pub closed: &'env PipeReader,
}

impl<'scope, 'env> Server<'scope, 'env> {
    /// Listens for front ends and for the commands on `base`, including its `ssh`.
    pub(crate) fn serve_base(self) -> Result<(), Error> {
        let session = &self.exam.session;
        self.serve_commands(&session.socket(), None)?;
        let name = Path::new(node_tools::gateway::SOCKET).file_name();
        let socket = session.lab_dir().join(name.unwrap_or_default());
        self.listen(&socket, move |stream| {
            let stream = stream.try_clone()?;
            let serve = move || self.serve_ssh(&stream);
            let thread = thread::Builder::new().spawn_scoped(self.scope, serve);
            thread.map(drop)
        })
    }

    /// Listens for the commands that are typed on `host`, or with `None` on `base`.
    pub(crate) fn serve_commands(
        self,
        socket: &Path,
        host: Option<&'env Host>,
    ) -> Result<(), Error> {
        self.listen(socket, move |stream| {
            let request = socket::read_request(stream)?;
            control::write_reply(stream, self.exam.respond(request, host))
        })
    }

    fn listen(
        self,
        socket: &Path,
        answer: impl Fn(&UnixStream) -> io::Result<()> + Send + 'scope,
    ) -> Result<(), Error> {
        let listener = control::listen(socket).map_err(Error::io("listen on", socket))?;
        self.scope.spawn(move || {
            socket::serve(
                &listener,
                sandbox::Peers::OwnerAndNodes,
                self.closed,
                answer,
            )
        });
        Ok(())
    }
}

impl Exam {
    /// `here` is the host on which the command was typed.
    fn respond(&self, request: control::Request, here: Option<&Host>) -> Result<Response, Error> {
        let here = here.map(|host| host.index + 1);
        let shown = match request {
            control::Request::Exam(request) => self.apply(request)?,
            control::Request::Task(None) => here.map_or(Shown::Overview, Shown::Task),
            control::Request::Task(Some(wanted)) if wanted == "all" => Shown::All,
            control::Request::Task(Some(wanted)) => Shown::Task(self.find(&wanted)?),
            control::Request::Flag(wanted) => {
                let task = wanted.map(|wanted| self.find(&wanted)).transpose()?;
                let missing = || Error::Usage("`flag` requires a task, as in `flag 2`".into());
                let (task, flagged) = (task.or(here).ok_or_else(missing)?, None);
                self.apply(Request::Flag { task, flagged })?
            }
            control::Request::Leave {
                command: LeaveCommand::Finish,
                can_ask: true,
            } => {
                return Ok(Response::Confirm(self.view().finish_question()));
            }
            control::Request::Leave {
                command: LeaveCommand::Finish,
                ..
            } => {
                return self.apply(Request::Finish).map(|_| Response::Accepted);
            }
            control::Request::Mode => return Ok(Response::Mode { is_exam: true }),
            _ => {
                let message = "that is not available in an exam, which is graded at the end: \
                               `task` lists the tasks, `finish` ends the exam";
                return Err(Error::Usage(message.into()));
            }
        };
        let view = self.view();
        Ok(Response::Exam { view, shown })
    }

    fn apply(&self, request: Request) -> Result<Shown, Error> {
        match request {
            Request::View => {}
            Request::Flag { task, flagged } => {
                let index = self.find(&task.to_string())? - 1;
                self.update(|state| {
                    let flag = &mut state.tasks[index].flagged;
                    *flag = flagged.unwrap_or(!*flag);
                });
                return Ok(Shown::Flag(task));
            }
            Request::Finish => self.update(|state| state.finish()),
            Request::Leave => self.update(|state| state.leave()),
            Request::FinishIn { seconds } => self.update(|state| {
                state.finish_in(seconds);
                let hosts = self.hosts.iter().map(|host| &host.session);
                for session in hosts.chain([&self.session]) {
                    // This fails for the hosts that haven't been started, which are told then.
                    let _ = clock::publish(session, state.deadline());
                }
            }),
        }
        Ok(Shown::Clock)
    }

    /// The number of the task with the number or the host `wanted`.
    fn find(&self, wanted: &str) -> Result<usize, Error> {
        let is_wanted =
            |host: &&Host| wanted.parse() == Ok(host.index + 1) || host.name() == wanted;
        let found = self.hosts.iter().find(is_wanted);
        found.map(|host| host.index + 1).ok_or_else(|| {
            let count = self.hosts.len();
            Error::Usage(format!(
                "there is no task `{wanted}`; choose from 1 to {count}"
            ))
        })
    }
}
