//! Answers requests.

use std::fs::Metadata;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;

use posix::glob;

use super::config::{Config, Scope, redirect};
use super::{access_log, errno, signature};
use crate::process;
use crate::web::{self, Request, Response, Site, client::Url, files};

const DOCTYPE: &str = "<!DOCTYPE HTML PUBLIC \"-//W3C//DTD HTML 4.01//EN\" \"http://www.w3.org/TR/html4/strict.dtd\">";
const HTML: &str = "text/html; charset=iso-8859-1";

impl Config {
    /// An index into [`Config::hosts`].
    fn select(&self, local: SocketAddr, name: &str) -> usize {
        let mut first = None;
        for (index, host) in (1..).zip(self.main.all("<virtualhost")) {
            let address = host.args[0].replace("_default_", "*");
            // The brackets of an IPv6 address are no character class.
            let pattern = address.replace('[', "[[]");
            if address != local.ip().to_string() && !glob::matches(&pattern, &local.to_string()) {
                continue;
            }
            let names = [host.all("servername"), host.all("serveralias")].concat();
            let mut names = names
                .iter()
                .flat_map(|names| &names.args)
                .filter_map(|name| name.split(':').next());
            if names.any(|pattern| glob::matches(&pattern.to_lowercase(), name)) {
                return index;
            }
            first.get_or_insert(index);
        }
        first.unwrap_or(0)
    }
}

impl Site for Config {
    fn respond(&self, request: &Request) -> Response {
        let index = self.select(request.local, &request.host());
        let exchange = Exchange {
            config: self,
            host: self.hosts().swap_remove(index),
            request,
        };
        let result = match request.fault {
            Some(status) => Err(status),
            None if self.tls[index].is_some() && request.tls_version.is_empty() => Err(400),
            None => exchange.handle(&request.path),
        };
        exchange.finish(result.unwrap_or_else(|status| exchange.error_document(status)))
    }

    fn tls(&self, local: SocketAddr, name: &str) -> Option<net::tls::ServerConfig> {
        self.tls[self.select(local, name)].clone()
    }

    fn user(&self) -> Option<&nix::unistd::User> {
        self.user.as_ref()
    }
}

struct Exchange<'a> {
    config: &'a Config,
    host: Scope<'a>,
    request: &'a Request,
}

/// The rest of `uri`, if it starts with the whole segments of `prefix`.
fn strip_path_prefix<'a>(uri: &'a str, prefix: &str) -> Option<&'a str> {
    uri.strip_prefix(prefix)
        .filter(|rest| prefix.ends_with('/') || rest.is_empty() || rest.starts_with('/'))
}

fn etag(file: &Metadata) -> String {
    format!(
        "\"{:x}-{:x}\"",
        file.len(),
        i128::from(file.mtime()) * 1_000_000 + i128::from(file.mtime_nsec() / 1000)
    )
}

impl Exchange<'_> {
    fn handle(&self, uri: &str) -> Result<Response, u16> {
        let mapping = |name| {
            self.host
                .all(name)
                .into_iter()
                .find_map(|args| Some((&args[1], strip_path_prefix(uri, &args[0])?)))
        };
        if let Some((url, rest)) = mapping("proxypass") {
            self.authorize(uri, Path::new(&format!("proxy:{url}{rest}")))?;
            return self.proxy(url, rest);
        }
        for (status, prefix, url) in self.host.all("redirect").into_iter().filter_map(redirect) {
            if let Some(rest) = strip_path_prefix(uri, prefix) {
                return Ok(self.redirect(status, &format!("{url}{}", self.target(rest))));
            }
        }
        let path = self.config.root.join(match mapping("alias") {
            Some((dir, rest)) => format!("{dir}{rest}"),
            None => format!(
                "{}{uri}",
                self.host.value("documentroot").unwrap_or("htdocs")
            ),
        });
        let scope = self.authorize(uri, &path)?;
        if !matches!(self.request.method.as_str(), "GET" | "HEAD" | "POST") {
            return Err(405);
        }
        let content_type = self
            .config
            .types
            .get(&files::extension(uri))
            .map_or("", String::as_str);
        match files::serve(&path, &self.request.headers, content_type, etag) {
            Ok(response) => Ok(response.with("Accept-Ranges", "bytes")),
            Err(error) => match error.kind() {
                ErrorKind::IsADirectory if uri.ends_with('/') => self.index(&scope, uri, &path),
                ErrorKind::IsADirectory => Ok(self.redirect(301, &self.target(&format!("{uri}/")))),
                ErrorKind::PermissionDenied => self.forbid(
                    "core",
                    &format!(
                        "AH00132: file permissions deny server access: {}",
                        path.display()
                    ),
                ),
                _ => Err(404),
            },
        }
    }

    /// A path with the request's query.
    fn target(&self, path: &str) -> String {
        let target = &self.request.target;
        web::escape_path(path) + target.find('?').map_or("", |at| &target[at..])
    }

    fn forbid(&self, module: &str, message: &str) -> Result<Response, u16> {
        self.config.log(
            &self.host,
            &format!("{module}:error"),
            &format!("[client {}] {message}", self.request.peer),
        );
        Err(403)
    }

    /// Returns the sections that apply.
    fn authorize(&self, uri: &str, path: &Path) -> Result<Scope<'_>, u16> {
        let mut scope = Scope(self.host.0.clone());
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        for kind in ["<directory", "<files", "<location"] {
            let mut sections: Vec<_> = scope.0.iter().flat_map(|outer| outer.all(kind)).collect();
            sections.retain(|section| match kind {
                "<directory" => path.starts_with(&section.args[0]),
                "<files" => glob::matches(&section.args[0], &name),
                _ => strip_path_prefix(uri, &section.args[0]).is_some(),
            });
            if kind == "<directory" {
                sections.sort_by_key(|section| Path::new(&section.args[0]).iter().count());
            }
            scope.0.extend(sections);
        }
        if scope
            .all("require")
            .pop()
            .is_some_and(|args| args[1] == "denied")
        {
            self.forbid(
                "authz_core",
                &format!(
                    "AH01630: client denied by server configuration: {}",
                    path.display()
                ),
            )?;
        }
        Ok(scope)
    }

    fn index(&self, scope: &Scope<'_>, uri: &str, dir: &Path) -> Result<Response, u16> {
        let names = scope
            .all("directoryindex")
            .pop()
            .map_or(vec!["index.html".into()], <[_]>::to_vec);
        if let Some(name) = names.iter().find(|name| dir.join(name).is_file()) {
            return self.handle(&format!("{uri}{name}"));
        }
        if scope.includes("options", "Indexes") != Some(true) {
            return self.forbid("autoindex", &format!(
                "AH01276: Cannot serve directory {}: No matching DirectoryIndex ({}) found, and \
                 server-generated directory index forbidden by Options directive",
                dir.display(), names.join(",")
            ));
        }
        let item = |link: &str, label: &str| {
            format!(
                "<li><a href=\"{}\"> {}</a></li>\n",
                web::escape_path(link),
                files::escape_html(label)
            )
        };
        let mut items = web::normalize(&format!("{uri}.."))
            .map(|parent| item(&parent, "Parent Directory"))
            .unwrap_or_default();
        items.extend(
            files::list(dir)
                .map_err(|_| 403_u16)?
                .iter()
                .map(|(name, _)| item(name, name)),
        );
        let title = format!("Index of /{}", files::escape_html(uri.trim_matches('/')));
        let page = format!(
            "{DOCTYPE}\n<html>\n <head>\n  <title>{title}</title>\n </head>\n <body>\n<h1>{title}</h1>\n<ul>{items}</ul>\n</body></html>\n"
        );
        Ok(Response::text(200, "text/html;charset=ISO-8859-1", page))
    }

    fn proxy(&self, base: &str, rest: &str) -> Result<Response, u16> {
        let (request, url) = (self.request, Url::parse(base).ok_or(500_u16)?);
        let fail = |status: u16, message: String| {
            self.config.log(&self.host, "proxy:error", &message);
            status
        };
        let address = url.resolve().ok_or_else(|| {
            fail(
                500,
                format!("AH00898: DNS lookup failure for: {}", url.authority),
            )
        })?;
        let tcp = process::connect(address, Duration::from_secs(60)).map_err(|error| {
            fail(
                503,
                format!(
                    "{}: AH00957: {}: attempt to connect to {address} ({}) failed",
                    errno(&error),
                    url.scheme(),
                    url.authority
                ),
            )
        })?;
        let mut headers = request.headers.clone().end_to_end();
        if !self.host.is_on("proxypreservehost") {
            headers.remove("Host");
            headers.add("Host", &url.authority);
        }
        headers.add("X-Forwarded-For", &request.peer.ip().to_string());
        headers.add("X-Forwarded-Host", request.headers.get("Host"));
        headers.add("Connection", "close");
        let target = format!("{}{}", url.target, self.target(rest));
        let line = format!(
            "{} /{} HTTP/1.1",
            request.method,
            target.strip_prefix('/').unwrap_or(&target)
        );
        let sent = url.send(tcp, &line, headers, &request.body);
        let mut response = sent.map_err(|_| {
            fail(
                502,
                format!(
                    "AH00898: Error reading from remote server returned by {}",
                    request.path
                ),
            )
        })?;
        response.headers = response.headers.end_to_end();
        response.headers.remove("Date");
        for args in self.host.all("proxypassreverse") {
            if let Some(rest) = response.headers.get("Location").strip_prefix(&args[1]) {
                let url = self.absolute(&format!("{}{rest}", args[0]));
                response.headers.remove("Location");
                response.headers.add("Location", &url);
            }
        }
        Ok(response)
    }

    fn absolute(&self, url: &str) -> String {
        let (host, port) = (self.request.headers.get("Host"), self.request.local.port());
        if !url.starts_with('/') || host.is_empty() {
            return url.into();
        }
        // A virtual host without a name falls back to the port of its address.
        let is_unnamed = self
            .host
            .0
            .get(1)
            .is_some_and(|own| own.all("servername").is_empty());
        match is_unnamed && !host.contains(':') && !matches!(port, 80 | 443) {
            true => format!("{}://{host}:{port}{url}", self.request.scheme()),
            false => format!("{}://{host}{url}", self.request.scheme()),
        }
    }

    fn redirect(&self, status: u16, url: &str) -> Response {
        let url = self.absolute(url);
        page(
            status,
            &format!(
                "The document has moved <a href=\"{}\">here</a>.",
                files::escape_html(&url)
            ),
        )
        .with("Location", &url)
    }

    fn error_document(&self, status: u16) -> Response {
        if let Some(args) = self
            .host
            .all("errordocument")
            .iter()
            .rfind(|args| args[0] == status.to_string())
        {
            if !args[1].starts_with('/') {
                return Response::text(status, HTML, args[1].clone());
            } else if let Ok(mut response) = self.handle(&args[1]) {
                response.set_status(status);
                return response;
            }
        }
        page(
            status,
            match status {
                400 => "Your browser sent a request that this server could not understand.<br />\n",
                403 => "You don't have permission to access this resource.",
                404 => "The requested URL was not found on this server.",
                _ => "The server could not complete your request.",
            },
        )
    }

    /// Adds the common headers, and prepares the access log.
    fn finish(&self, response: Response) -> Response {
        let mut response = response.dated().with(
            "Connection",
            if self.request.keeps_alive() {
                ""
            } else {
                "close"
            },
        );
        if response.headers.get("Server").is_empty() {
            response.headers.add("Server", &signature());
        }
        response.headers.sort("Date Server Location Last-Modified ETag Accept-Ranges Content-Length Content-Range Connection");
        // A virtual host's logs replace those of the main server.
        let logs = self
            .host
            .0
            .iter()
            .map(|host| host.all("customlog"))
            .rfind(|logs| !logs.is_empty());
        let mut lines = Vec::new();
        for log in logs.unwrap_or_default() {
            let named = self
                .host
                .all("logformat")
                .into_iter()
                .rfind(|format| format[1] == log.args[1]);
            let format = named.map_or(&log.args[1], |format| &format[0]);
            lines.push((
                self.config.logs[&log.args[0]].clone(),
                access_log::render(format, self.request, response.status),
            ));
        }
        response.on_sent = Box::new(move |size| {
            for (log, pieces) in lines {
                log.line(&pieces.join(&if size == 0 {
                    "-".into()
                } else {
                    size.to_string()
                }));
            }
        });
        response
    }
}

fn page(status: u16, text: &str) -> Response {
    let reason = web::reason(status);
    let page = format!(
        "{DOCTYPE}\n<html><head>\n<title>{status} {reason}</title>\n</head><body>\n<h1>{reason}</h1>\n<p>{text}</p>\n</body></html>\n"
    );
    Response::text(status, HTML, page)
}
