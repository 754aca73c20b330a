//! `auth enable`, `auth disable` (`client/v2/auth_user.go`).

use super::{ExitError, member::message, plain};
use crate::v2_ctl::{
    Context,
    client::{Client, Failure},
    code,
    http::{HttpResponse, Request},
    say,
};

/// `auth enable`.
pub(crate) fn enable(context: &Context) -> Result<(), ExitError> {
    switch(context, "PUT", "Authentication Enabled")
}

/// `auth disable`.
pub(crate) fn disable(context: &Context) -> Result<(), ExitError> {
    switch(context, "DELETE", "Authentication Disabled")
}

fn switch(context: &Context, method: &'static str, done: &str) -> Result<(), ExitError> {
    if !context.args.is_empty() {
        return Err(ExitError::line(code::ERROR, "No arguments accepted"));
    }
    let mut client = client(context)?;
    let request = Request {
        method,
        path: "/v2/auth/enable".to_owned(),
        ..Request::default()
    };
    ask(&mut client, &request, &[200, 201]).map_err(plain)?;
    say!("{done}");
    Ok(())
}

/// A client; `--debug` prints its endpoints twice.
pub(super) fn client(context: &Context) -> Result<Client, ExitError> {
    let client = Client::new(context)?;
    client.print_endpoints();
    Ok(client)
}

/// Sends a request. Fails with the server's message unless the status is in `wanted`.
pub(super) fn ask(
    client: &mut Client,
    request: &Request,
    wanted: &[u16],
) -> Result<HttpResponse, Failure> {
    let answer = client.ask(request, false)?;
    match wanted.contains(&answer.status) {
        true => Ok(answer),
        false => Err(message(&answer)),
    }
}

/// A request about users or roles: `what` is `users/NAME` or the like.
pub(super) fn request(method: &'static str, what: &str, body: Option<String>) -> Request {
    Request {
        method,
        path: mvcc::v2::path::clean(&format!("/v2/auth/{what}")),
        content_type: body.as_ref().map(|_| "application/json"),
        body,
        ..Request::default()
    }
}
