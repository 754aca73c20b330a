//! Downloads manifests.

use http::{Request, Response, StatusCode, Uri, header::LOCATION};
use net::http::{Body, Incoming, Pool};
use net::{Dialer, tls};

use crate::error::{Error, Outcome, fail};

const MAX_BYTES: usize = 64 << 20;
/// As in Go.
const MAX_REDIRECTS: usize = 10;

/// The text at an `http` or `https` URL.
///
/// # Errors
/// The server can't be reached, or doesn't answer with 200.
pub(crate) fn text(url: &str) -> Outcome<String> {
    // Callers aren't async, but run in a runtime.
    let download = || -> Outcome<String> {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        runtime.enable_all().build()?.block_on(follow(url))
    };
    let outcome = std::thread::scope(|scope| scope.spawn(download).join());
    outcome.unwrap_or_else(|_| fail(format!("unable to read URL {url:?}")))
}

async fn follow(url: &str) -> Outcome<String> {
    let mut uri = parse(url)?;
    for _ in 0..MAX_REDIRECTS {
        let response = get(&uri).await?;
        let (status, location) = (response.status(), response.headers().get(LOCATION));
        let location = location.and_then(|location| location.to_str().ok());
        if let Some(location) = location.filter(|_| status.is_redirection()) {
            uri = parse(&resolve(&uri, location))?;
        } else if status == StatusCode::OK {
            let body = net::http::read(response.into_body(), MAX_BYTES).await;
            let body = body.map_err(|error| Error::Message(error.to_string()))?;
            return Ok(String::from_utf8_lossy(&body).into_owned());
        } else {
            // The lab's own server says why it lacks a file.
            let note = response.headers().get("kubedrill-note");
            let note = note.and_then(|note| Some(format!("\nNote: {}.", note.to_str().ok()?)));
            return fail(format!(
                "unable to read URL {url:?}, server reported {status}, status code={}{}",
                status.as_u16(),
                note.unwrap_or_default()
            ));
        }
    }
    fail(format!(
        "Get {url:?}: stopped after {MAX_REDIRECTS} redirects"
    ))
}

fn parse(url: &str) -> Outcome<Uri> {
    let invalid = |why: &str| {
        fail(format!(
            "the URL passed to filename {url:?} is not valid: {why}"
        ))
    };
    match url.parse::<Uri>() {
        Ok(uri) if matches!(uri.scheme_str(), Some("http" | "https")) => Ok(uri),
        Ok(_) => invalid("unsupported protocol scheme"),
        Err(error) => invalid(&error.to_string()),
    }
}

/// The URL that a `Location` header refers to.
fn resolve(base: &Uri, location: &str) -> String {
    let scheme = base.scheme_str().unwrap_or_default();
    let authority = base.authority().map_or("", |all| all.as_str());
    let (directory, _) = base.path().rsplit_once('/').unwrap_or_default();
    match location.as_bytes() {
        [b'/', b'/', ..] => format!("{scheme}:{location}"),
        [b'/', ..] => format!("{scheme}://{authority}{location}"),
        _ if location.contains("://") => location.into(),
        _ => format!("{scheme}://{authority}{directory}/{location}"),
    }
}

async fn get(uri: &Uri) -> Outcome<Response<Incoming>> {
    let is_tls = uri.scheme_str() == Some("https");
    let tls = is_tls.then(|| tls::client(tls::Trust::Roots(tls::Roots::system()), None));
    let port = uri.port_u16().unwrap_or(if is_tls { 443 } else { 80 });
    let address = format!("{}:{port}", uri.host().unwrap_or_default());
    let request = Request::get(uri)
        .header("host", uri.authority().map_or("", |all| all.as_str()))
        .body(Body::empty())
        .map_err(|error| Error::Message(error.to_string()))?;
    let pool = Pool::new(Dialer::tcp(&address, tls));
    pool.send(request).await.map_err(|error| match error.kind {
        net::ErrorKind::Refused => Error::Refused(address),
        _ if error.to_string().ends_with("no such host") => Error::Connect(format!(
            "{error}\nNote: a lab reaches the internet only if kubedrill is given --online."
        )),
        _ => Error::Connect(error.to_string()),
    })
}
