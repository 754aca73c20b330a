//! Answers requests.

use http::header::{ALLOW, CONTENT_LENGTH, CONTENT_TYPE, HOST, IF_MODIFIED_SINCE, LOCATION};
use http::response::Builder;
use http::{Method, Response, StatusCode, request::Parts};
use mirror::Lookup;

use crate::Files;

const GITHUB: &str = "github.com";
/// Where GitHub redirects the downloads of releases.
pub(crate) const GITHUB_ASSETS: &str = "release-assets.githubusercontent.com";
/// A remark that the nodes' `curl` and `wget` show.
pub(crate) const NOTE: &str = "kubedrill-note";
pub(crate) const REDIRECTS: &str = "this URL redirects; use -L to follow it";
pub(crate) const NOT_FOUND: &str = "the lab has no internet access, and serves only some files of this site; \
    `kubedrill start` and `playground` get the others with --online";

pub(crate) fn respond(files: &Files, request: &Parts, is_tls: bool) -> Response<Vec<u8>> {
    let (head, mut body) = match request.method {
        Method::GET | Method::HEAD => get(files, request, is_tls),
        _ => {
            let (head, body) = refusal(StatusCode::METHOD_NOT_ALLOWED, "this site is read-only");
            (head.header(ALLOW, "GET, HEAD"), body)
        }
    };
    let head = head.header(CONTENT_LENGTH, body.len());
    if request.method == Method::HEAD {
        body.clear();
    }
    finish(head, body)
}

pub(crate) fn finish<B: Default>(head: Builder, body: B) -> Response<B> {
    head.body(body).unwrap_or_else(|_| {
        let mut response = Response::default();
        *response.status_mut() = StatusCode::BAD_REQUEST;
        response
    })
}

pub(crate) fn host(request: &Parts) -> String {
    let header = request
        .headers
        .get(HOST)
        .and_then(|host| host.to_str().ok());
    let host = request.uri.host().or(header).unwrap_or_default();
    host.split(':').next().unwrap_or(host).to_lowercase()
}

/// Whether [`respond`] answers even if real downloads are available.
pub(crate) fn is_ours(files: &Files, request: &Parts, prefers_real: bool) -> bool {
    let address = host(request).replace(GITHUB_ASSETS, GITHUB) + request.uri.path();
    let is_replaced = prefers_real && mirror::is_stand_in(&address);
    files.contains_key(&address)
        || !is_replaced && mirror::download(&address) != Lookup::NotMirrored
}

fn get(files: &Files, request: &Parts, is_tls: bool) -> (Builder, Vec<u8>) {
    let host = host(request);
    let (path, head) = (request.uri.path(), Response::builder());
    if let Some(bytes) = files.get(&format!("{host}{path}")) {
        let head = head.header(CONTENT_TYPE, "application/octet-stream");
        return (head, bytes.clone());
    }
    if !is_tls {
        let target = request.uri.path_and_query().map_or("/", |all| all.as_str());
        let head = head.header(LOCATION, format!("https://{host}{target}"));
        return (head.status(StatusCode::MOVED_PERMANENTLY), Vec::new());
    }
    let origin = if host == GITHUB_ASSETS { GITHUB } else { &host };
    match mirror::download(&format!("https://{origin}{path}")) {
        Lookup::Found(asset) if asset.redirected && host == GITHUB => {
            let head = head
                .header(LOCATION, format!("https://{GITHUB_ASSETS}{path}"))
                .header(NOTE, REDIRECTS);
            (head.status(StatusCode::FOUND), Vec::new())
        }
        // A repository never changes.
        Lookup::Found(_)
            if path.ends_with("/InRelease") && request.headers.contains_key(IF_MODIFIED_SINCE) =>
        {
            (head.status(StatusCode::NOT_MODIFIED), Vec::new())
        }
        Lookup::Found(asset) => {
            let mut head = head
                .header(CONTENT_TYPE, asset.media_type)
                .header(NOTE, asset.note);
            if path.starts_with("/v2/") {
                let digest = format!("sha256:{}", mirror::sha256(&asset.bytes));
                head = head.header("docker-content-digest", digest);
            }
            (head, asset.bytes)
        }
        Lookup::Refused(reason) => refusal(StatusCode::NOT_FOUND, &reason),
        Lookup::NotFound | Lookup::NotMirrored => refusal(StatusCode::NOT_FOUND, NOT_FOUND),
    }
}

pub(crate) fn refusal(status: StatusCode, reason: &str) -> (Builder, Vec<u8>) {
    let head = Response::builder()
        .status(status)
        .header(CONTENT_TYPE, "text/plain; charset=utf-8")
        .header(NOTE, reason);
    (head, format!("{status}: {reason}\n").into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    const SUMS: &str = "/etcd-io/etcd/releases/download/v3.5.16/SHA256SUMS";

    /// The status, followed by the redirect's target or the body.
    fn ask(method: &str, url: &str) -> String {
        let files = Files::from([("github.com/own.txt".into(), b"ours".to_vec())]);
        let request = http::Request::builder().method(method).uri(url).body(());
        let request = request.unwrap().into_parts().0;
        let response = respond(&files, &request, url.starts_with("https"));
        let target = response.headers().get(LOCATION);
        let rest = target.map_or(&response.body()[..], |target| target.as_bytes());
        format!(
            "{} {}",
            response.status().as_u16(),
            String::from_utf8_lossy(rest)
        )
    }

    #[test]
    fn only_stand_ins_give_way_to_real_downloads() {
        for (url, expected) in [
            (
                "https://charts.bitnami.com/bitnami/index.yaml",
                [true, false],
            ),
            (
                "https://registry-1.docker.io/v2/bitnamicharts/nginx/tags/list",
                [true, false],
            ),
            ("https://charts.jetstack.io/index.yaml", [true, true]),
            ("https://dl.k8s.io/release/stable.txt", [true, true]),
            (
                "https://registry-1.docker.io/v2/library/mongo/manifests/8",
                [false, false],
            ),
            ("https://github.com/a/b", [false, false]),
        ] {
            let request = http::Request::get(url).body(()).unwrap().into_parts().0;
            let found = [false, true].map(|real| is_ours(&Files::new(), &request, real));
            assert_eq!(found, expected, "{url}");
        }
    }

    #[test]
    fn files_redirects_and_refusals() {
        for (method, url, start) in [
            ("GET", "https://GitHub.com:443/own.txt?a=b", "200 ours"),
            ("GET", "http://github.com/own.txt", "200 ours"),
            ("GET", "http://ghcr.io/v2/?a", "301 https://ghcr.io/v2/?a"),
            ("GET", "https://ghcr.io/v2/", "200 {}"),
            (
                "GET",
                "https://ghcr.io/own.txt",
                "404 404 Not Found: the lab",
            ),
            ("PUT", "https://github.com/own.txt", "405 "),
        ] {
            assert!(ask(method, url).starts_with(start), "{method} {url}");
        }
        assert_eq!(ask("HEAD", "https://github.com/own.txt"), "200 ");
        let target = format!("https://{GITHUB_ASSETS}{SUMS}");
        assert_eq!(
            ask("GET", &format!("https://github.com{SUMS}")),
            format!("302 {target}")
        );
        assert!(ask("GET", &target).ends_with(".tar.gz\n"));
    }
}
