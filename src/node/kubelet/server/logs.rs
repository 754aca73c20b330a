//! Serves container logs from the runtime's log files.

use std::io;

use cri::log::{Options, Reader};
use cri::{method, v1::InspectRequest};
use http::{Response, StatusCode, header};
use jiff::{SignedDuration, Timestamp};
use kube_api::object::{self, text};
use serde_json::Value;

use super::{Body, Query, full};
use crate::context::Context;

const CHUNK_BYTES: usize = 32 << 10;

pub(crate) async fn serve(
    context: &Context,
    pod: &Value,
    container: &str,
    query: &Query,
) -> Response<Body> {
    let runtime = &context.runtime;
    let url = match container_id(pod, container, query.flag("previous")) {
        Ok(url) => url,
        Err(message) => return full(StatusCode::BAD_REQUEST, message),
    };
    let id = go::url::strip_scheme(url).to_owned();
    let request = InspectRequest { id, verbose: false };
    // The real kubelet has sent its status by now, so these errors look like the log's text.
    let Ok(response) = runtime.call(method::CONTAINER_STATUS, &request).await else {
        return full(
            StatusCode::OK,
            format!("unable to retrieve container logs for {url}"),
        );
    };
    let path = response.status.unwrap_or_default().log_path;
    let reader = match Reader::open(&path, options(query, context.now())) {
        Ok(reader) => reader,
        Err(error) => return full(StatusCode::OK, error.to_string()),
    };
    let log = Log {
        reader,
        follow: query.flag("follow").then(|| (runtime.clone(), request.id)),
    };
    let mut response = Response::new(Body::from_stream(futures_util::stream::try_unfold(
        log,
        Log::next_chunk,
    )));
    let plain = header::HeaderValue::from_static("text/plain");
    response.headers_mut().insert(header::CONTENT_TYPE, plain);
    response
}

/// The API server has validated the parameters.
fn options(query: &Query, now: Timestamp) -> Options {
    let since = match query.get("sinceSeconds").parse() {
        Ok(seconds) => now.checked_sub(SignedDuration::from_secs(seconds)),
        Err(_) => query.get("sinceTime").parse(),
    };
    Options {
        tail_lines: query.get("tailLines").parse().ok(),
        since: since.ok(),
        limit_bytes: query.get("limitBytes").parse().ok(),
        timestamps: query.flag("timestamps"),
    }
}

/// The run whose log to show, as `containerd://ID`. In back-off, that is the last one.
fn container_id<'a>(pod: &'a Value, name: &str, previous: bool) -> Result<&'a str, String> {
    let subject = format!("container {name:?} in pod {:?}", object::name(pod));
    let lists = [
        "containerStatuses",
        "initContainerStatuses",
        "ephemeralContainerStatuses",
    ];
    let mut statuses = lists
        .iter()
        .flat_map(|list| object::list(&pod["status"], list));
    let status = statuses
        .find(|status| status["name"] == name)
        .ok_or_else(|| format!("{subject} is not available"))?;
    let current = match previous {
        true => "",
        false if status["state"]["running"].is_object() => text(status, "containerID"),
        false => text(status, "state.terminated.containerID"),
    };
    let ids = [current, text(status, "lastState.terminated.containerID")];
    ids.into_iter().find(|id| !id.is_empty()).ok_or_else(|| {
        match text(status, "state.waiting.reason") {
            _ if previous => format!("previous terminated {subject} not found"),
            "" => format!("{subject} is terminated"),
            "ErrImagePull" => format!("{subject} is waiting to start: image can't be pulled"),
            "ImagePullBackOff" => {
                format!("{subject} is waiting to start: trying and failing to pull image")
            }
            reason => format!("{subject} is waiting to start: {reason}"),
        }
    })
}

struct Log {
    reader: Reader,
    /// The runtime and the container's ID, if the client wants new lines too.
    follow: Option<(cri::Client, String)>,
}

impl Log {
    async fn next_chunk(mut self) -> io::Result<Option<(Vec<u8>, Self)>> {
        let mut chunk = Vec::new();
        loop {
            while chunk.len() < CHUNK_BYTES
                && let Some(line) = self.reader.next_line()?
            {
                chunk.extend_from_slice(&line.text);
            }
            if !chunk.is_empty() {
                return Ok(Some((chunk, self)));
            }
            match &self.follow {
                Some((runtime, id)) if self.reader.wait(runtime, id).await => {}
                _ => return Ok(None),
            }
        }
    }
}
