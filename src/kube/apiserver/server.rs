//! The request pipeline: authentication, impersonation, authorization, dispatch.

use std::sync::Arc;

use component::now;
use http::{HeaderMap, Request, Response};
use net::http::Incoming;
use rustls::pki_types::CertificateDer;
use serde_json::json;

use crate::app::App;
use crate::authz::Attributes;
use crate::notes::Notes;
use crate::request::{Accept, Query, RequestInfo, Shape};
use crate::rest::{self, Answer, Body, Context, authorize, route};
use crate::status::Failure;
use crate::user::User;

/// Handles one request.
pub async fn handle(
    app: Arc<App>,
    certificates: Arc<Vec<CertificateDer<'static>>>,
    request: Request<Incoming>,
) -> Response<Body> {
    let yaml = Accept::parse(request.headers()).is_some_and(|a| a.yaml);
    let (notes, pretty) = (Arc::<Notes>::default(), route::wants_pretty(&request));
    let mut response = match answer(app, &certificates, request, Arc::clone(&notes)).await {
        Ok(response) => response,
        Err(failure) => rest::failure(&failure, yaml),
    };
    if pretty {
        response = route::indent(response).await;
    }
    rest::warn(&mut response, &notes.warnings.lock());
    if let Ok(id) = component::uuid().parse() {
        response.headers_mut().insert("audit-id", id);
    }
    response
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> &'a str {
    headers
        .get(name)
        .and_then(|v| v.to_str().ok())
        .unwrap_or("")
}

async fn answer(
    app: Arc<App>,
    certificates: &[CertificateDer<'static>],
    request: Request<Incoming>,
    notes: Arc<Notes>,
) -> Answer {
    let path = request.uri().path().to_string();
    let query = Query::parse(request.uri().query().unwrap_or(""));
    let info = RequestInfo::parse(request.method(), &path, &query);
    let headers = request.headers().clone();
    let user = app
        .authenticator
        .authenticate(certificates, &headers, now())
        .ok_or_else(Failure::unauthorized)?;
    let user = impersonate(&app, user, &headers)?;
    authorize(&app, &user, &info)?;
    // Discovery forms carry parameters that no object has.
    let special = !info.is_resource;
    let accept = match Accept::parse(&headers) {
        Some(accept) => accept,
        None if special
            || matches!(
                info.subresource.as_str(),
                "log" | "exec" | "attach" | "portforward" | "proxy"
            ) =>
        {
            Accept {
                shape: Shape::Plain,
                yaml: false,
            }
        }
        None => return Err(route::not_acceptable(header(&headers, "accept"))),
    };
    let agent = header(&headers, "user-agent")
        .split('/')
        .next()
        .unwrap_or("")
        .to_string();
    let content_type = header(&headers, "content-type")
        .split(';')
        .next()
        .unwrap_or("")
        .trim()
        .to_string();
    let context = Context {
        app,
        user,
        info,
        query,
        accept,
        agent,
        content_type,
        notes,
    };
    route::route(&context, request).await
}

/// Applies the impersonation headers, if the user is allowed to use them.
fn impersonate(app: &App, user: User, headers: &HeaderMap) -> Result<User, Failure> {
    let name = header(headers, "impersonate-user");
    let groups: Vec<String> = headers
        .get_all("impersonate-group")
        .iter()
        .filter_map(|v| v.to_str().ok())
        .map(str::to_string)
        .collect();
    let uid = header(headers, "impersonate-uid");
    if name.is_empty() {
        if !groups.is_empty() || !uid.is_empty() {
            return Err(Failure::internal(
                "requested [{Group}] without impersonating a user",
            ));
        }
        return Ok(user);
    }
    let check = |group: &str, resource: &str, namespace: &str, name: &str| {
        let wanted = Attributes {
            verb: "impersonate".to_string(),
            group: group.to_string(),
            resource: resource.to_string(),
            namespace: namespace.to_string(),
            name: name.to_string(),
            ..Attributes::default()
        };
        let decision = app.authorizer.authorize(&user, &wanted);
        if decision.allowed {
            return Ok(());
        }
        Err(Failure {
            details: json!({"name": name, "kind": resource}),
            ..Failure::new(
                403,
                "Forbidden",
                format!(
                    "{resource} \"{name}\" is forbidden: {}",
                    wanted.refusal(&user)
                ),
            )
        })
    };
    let mut become_user = User {
        name: name.to_string(),
        uid: uid.to_string(),
        groups: groups.clone(),
        ..User::default()
    };
    match name
        .strip_prefix("system:serviceaccount:")
        .and_then(|rest| rest.split_once(':'))
    {
        Some((namespace, account)) => {
            check("", "serviceaccounts", namespace, account)?;
            if groups.is_empty() {
                become_user.groups = vec![
                    "system:serviceaccounts".to_string(),
                    format!("system:serviceaccounts:{namespace}"),
                ];
            }
        }
        None => check("", "users", "", name)?,
    }
    for group in &groups {
        check("", "groups", "", group)?;
    }
    if !uid.is_empty() {
        check("authentication.k8s.io", "uids", "", uid)?;
    }
    let known = if name == "system:anonymous" {
        "system:unauthenticated"
    } else {
        "system:authenticated"
    };
    if !become_user.groups.iter().any(|g| g == known) {
        become_user.groups.push(known.to_string());
    }
    Ok(become_user)
}
