//! What every request passes before its handler: authentication, auditing, impersonation and
//! authorization.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use http::{HeaderMap, Request, Response, Version};
use net::http::{Body, Incoming};
use net::tls::Certificate;

use crate::app::App;
use crate::audit::{Origin, RequestAudit};
use crate::authn::impersonation::impersonate;
use crate::authz::Attributes;
use crate::notes::Notes;
use crate::request::{Accept, Protobuf, Query, RequestInfo};
use crate::status::Failure;
use crate::user::User;
use crate::{rest, server};

/// The client of a connection.
pub(crate) struct Peer {
    pub address: IpAddr,
    /// Not yet verified.
    pub certificates: Vec<Certificate>,
}

/// Handles one request.
pub(crate) async fn handle(
    app: Arc<App>,
    peer: Arc<Peer>,
    mut request: Request<Incoming>,
) -> Response<Body> {
    let (uri, headers) = (request.uri(), request.headers());
    let accept = Accept::negotiate(headers, Protobuf::Objects).unwrap_or(Accept::DEFAULT);
    let pretty = rest::route::wants_pretty(&request);
    let query = Query::parse(uri.query().unwrap_or(""));
    let info = RequestInfo::parse(request.method(), uri.path(), &query);
    let wanted = Attributes::from_request(&info, &query);
    let id = headers
        .get("audit-id")
        .and_then(|id| id.to_str().ok())
        .map_or_else(component::uuid, str::to_owned);
    let notes = Arc::new(Notes::default());
    let user = Box::pin(app.authenticator.authenticate(&peer.certificates, headers)).await;
    let origin = Origin {
        id: &id,
        uri,
        headers,
        address: peer.address,
    };
    let mut trail = app
        .auditor
        .as_ref()
        .and_then(|auditor| auditor.begin(&origin, user.as_ref(), &wanted, &notes));
    let answer = match authorize(&app, user, &wanted, headers, trail.as_mut()).await {
        Ok(user) => {
            Box::pin(server::respond(
                app,
                user,
                info,
                query,
                Arc::clone(&notes),
                &mut request,
            ))
            .await
        }
        Err(failure) => Err(failure),
    };
    if request.version() < Version::HTTP_2 {
        discard_body(request.into_body()).await;
    }
    let mut response =
        answer.unwrap_or_else(|failure| rest::error_response(&failure, accept.format));
    if pretty {
        response = rest::route::indent(response).await;
    }
    rest::warn(&mut response, &notes.warnings.lock());
    if let Ok(id) = id.parse() {
        response.headers_mut().insert("audit-id", id);
    }
    match trail {
        Some(trail) => trail.finish(response).await,
        None => response,
    }
}

/// Reads a body that no handler wanted. Otherwise an HTTP/1 connection would be closed without
/// notice, and the client's next request would fail.
async fn discard_body(mut body: Incoming) {
    let to_end = async { while let Ok(Some(_)) = net::http::chunk(&mut body).await {} };
    let _ = tokio::time::timeout(Duration::from_secs(5), to_end).await;
}

/// The user that the request runs as, if that user may make it.
async fn authorize(
    app: &App,
    user: Option<User>,
    wanted: &Attributes,
    headers: &HeaderMap,
    trail: Option<&mut RequestAudit>,
) -> Result<User, Failure> {
    let own = user.ok_or_else(Failure::unauthorized)?;
    let assumed = impersonate(
        &app.authenticator.last_modes,
        &app.authorizer,
        &own,
        wanted,
        headers,
    )
    .await?;
    let user = assumed.as_ref().map_or(own, |assumed| assumed.user.clone());
    let decision = app.authorizer.authorize(&user, wanted).await;
    if let Some(trail) = trail {
        trail.record_decision(assumed.as_ref(), &decision);
    }
    match decision.error.as_str() {
        _ if decision.allowed => Ok(user),
        "" => Err(wanted.forbidden(&user, &decision.reason)),
        error => Err(Failure::internal(error)),
    }
}
