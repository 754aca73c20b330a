//! Answers the requests on a lab's socket for the host.

use std::{
    env, io,
    os::unix::net::{UnixListener, UnixStream},
};

use grade::inspect::Inspector;
use serde_json::{Value, json};

use super::{Failure, Request, kubeconfig::ApiPort};
use crate::{Error, RunningLab, host::PARENT, run::socket};

/// Serves requests until the other end of `done` is closed. The processes that they have started end
/// then too.
pub(crate) fn serve(listener: &UnixListener, lab: &RunningLab, done: &io::PipeReader) {
    let is_graded = env::var_os(PARENT).is_some();
    let refusal =
        is_graded.then_some("this lab is being graded, so it can't be reached from the host");
    let grader_dir = lab.session.grader_dir();
    let mut inspector = Inspector::new(&lab.sandbox, &grader_dir, &lab.topology);
    let mut api_port = ApiPort::default();
    socket::serve(
        listener,
        sandbox::Peers::Owner,
        done,
        |stream: &UnixStream| {
            let request = socket::read_request(stream)?;
            let answer = match refusal {
                Some(reason) => Err(Error::Usage(reason.into())),
                None => respond(request, lab, &mut inspector, &mut api_port),
            };
            let answer = answer.map_err(|error| match error {
                Error::Usage(message) => Failure::Refused(message),
                error => Failure::Failed(error.to_string()),
            });
            socket::write_line(stream, &answer)
        },
    );
}

fn respond(
    request: Request,
    lab: &RunningLab,
    inspector: &mut Inspector<'_>,
    api_port: &mut ApiPort,
) -> Result<Value, Error> {
    Ok(match request {
        Request::Cluster => json!(inspector.cluster().map_err(Error::Failed)?),
        Request::Keys(query) => json!(inspector.keys(query).map_err(Error::Failed)?),
        Request::History(query) => json!(inspector.history(query).map_err(Error::Failed)?),
        Request::Addresses => json!(lab.topology.addresses),
        Request::Kubeconfig(port) => json!(api_port.kubeconfig(lab, port)?),
    })
}
