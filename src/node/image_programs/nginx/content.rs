//! The content handlers: files, directory indexes and `proxy_pass`.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::config::{duration, location};
use super::exchange::{Exchange, Step};
use super::syntax::{errno, failed};
use crate::process;
use crate::web::{self, Headers, Response, client::Url, files};

impl Exchange<'_> {
    pub(crate) fn content(&mut self) -> Step {
        let block = self.scope.block();
        if let Some([choices @ .., fallback]) = block
            .child("try_files")
            .map(|directive| &directive.args[..])
        {
            let found = choices.iter().find_map(|choice| {
                let uri = self.expand(choice.strip_suffix('/').unwrap_or(choice));
                (self.file(&uri).metadata().ok()?.is_dir() == choice.ends_with('/')).then_some(uri)
            });
            match (found, fallback.strip_prefix('=')) {
                (Some(uri), _) => self.uri = uri,
                (None, Some(status)) => return Step::Fail(status.parse().unwrap_or(500)),
                (None, None) => return Step::Redirect(self.expand(fallback)),
            }
        }
        match block.child("proxy_pass") {
            Some(directive) => self.proxy(directive.arg(0)),
            None if !matches!(self.method, "GET" | "HEAD" | "POST") => Step::Fail(405),
            // Variables can bring `..` back in.
            None if web::normalize(&self.uri).is_none() => Step::Fail(404),
            None if self.uri.ends_with('/') => self.index(),
            None => self.send_file(),
        }
    }

    fn file(&self, uri: &str) -> PathBuf {
        let base = &self.config.prefix;
        for block in self.scope.0.iter().rev() {
            if let Some(root) = block.child("root") {
                return base.join(self.expand(root.arg(0).trim_end_matches('/')) + uri);
            } else if let Some(alias) = block.child("alias") {
                let rest = match location(block) {
                    ("~" | "~*", _) => "",
                    (_, prefix) => uri.strip_prefix(prefix).unwrap_or(uri),
                };
                return base.join(self.expand(alias.arg(0)) + rest);
            }
        }
        base.join(format!("html{uri}"))
    }

    pub(crate) fn content_type(&self) -> &str {
        let (extension, tables) = (files::extension(&self.uri), self.scope.all("types"));
        let listed = tables
            .iter()
            .flat_map(|table| &table.children)
            .rfind(|row| row.has(&extension));
        match (listed, tables.is_empty(), extension.as_str()) {
            (Some(row), ..) => &row.name,
            (_, true, "html") => "text/html",
            (_, true, "gif") => "image/gif",
            (_, true, "jpg") => "image/jpeg",
            _ => self.scope.value("default_type").unwrap_or("text/plain"),
        }
    }

    fn send_file(&self) -> Step {
        let (path, none) = (self.file(&self.uri), Headers::default());
        let conditions = if self.is_error_page {
            &none
        } else {
            &self.request.headers
        };
        match files::serve(&path, conditions, self.content_type(), files::etag) {
            Ok(_) if self.method == "POST" => Step::Fail(405),
            Ok(response) if response.status == 200 => {
                Step::Send(response.with("Accept-Ranges", "bytes"))
            }
            Ok(response) => Step::Send(response),
            Err(error) if error.kind() == ErrorKind::IsADirectory => self.add_slash(),
            Err(error) => self.inaccessible(&error, &failed("open", &path, &error)),
        }
    }

    fn inaccessible(&self, error: &io::Error, message: &str) -> Step {
        let is_denied = error.kind() == ErrorKind::PermissionDenied;
        if is_denied || self.scope.value("log_not_found") != Some("off") {
            self.log(message);
        }
        Step::Fail(if is_denied { 403 } else { 404 })
    }

    fn index(&self) -> Step {
        let (dir, mut names) = (self.file(&self.uri), self.scope.values("index"));
        if names.is_empty() {
            names.push("index.html".into());
        }
        for name in names.iter().map(|name| self.expand(name)) {
            let path = dir.join(&name);
            match path.metadata() {
                _ if name.starts_with('/') => {
                    return Step::Redirect(format!("{name}?{}", self.query));
                }
                Ok(_) => return Step::Redirect(format!("{}{name}?{}", self.uri, self.query)),
                Err(error) if error.kind() == ErrorKind::NotFound && dir.is_dir() => {}
                Err(error) => {
                    let state = if error.kind() == ErrorKind::PermissionDenied {
                        "forbidden"
                    } else {
                        "not found"
                    };
                    return self
                        .inaccessible(&error, &format!("{path:?} is {state} {}", errno(&error)));
                }
            }
        }
        if self.scope.value("autoindex") == Some("on") {
            return self.autoindex(&dir).unwrap_or_else(|error| {
                self.inaccessible(&error, &failed("opendir", &dir, &error))
            });
        }
        self.log(&format!("directory index of {dir:?} is forbidden"));
        Step::Fail(403)
    }

    fn autoindex(&self, dir: &Path) -> io::Result<Step> {
        let title = format!("Index of {}", files::escape_html(&self.uri));
        let mut page = format!(
            "<html>\r\n<head><title>{title}</title></head>\r\n<body>\r\n<h1>{title}</h1><hr><pre><a href=\"../\">../</a>\r\n"
        );
        let (directories, others): (Vec<_>, _) = files::list(dir)?
            .into_iter()
            .partition(|(_, found)| found.is_dir());
        for (name, found) in directories.iter().chain(&others) {
            let time = jiff::Timestamp::from_second(found.mtime())
                .unwrap_or_default()
                .strftime("%d-%b-%Y %H:%M");
            let size = if found.is_dir() {
                "-".into()
            } else {
                found.len().to_string()
            };
            let label = files::escape_html(name) + "</a>";
            page += &format!(
                "<a href=\"{}\">{label:54} {time} {size:>19}\r\n",
                web::escape_path(name)
            );
        }
        page += "</pre><hr></body>\r\n</html>\r\n";
        let mut response = Response::text(200, "text/html", page);
        response.headers.remove("Content-Length");
        Ok(Step::Send(response))
    }

    fn proxy(&mut self, text: &str) -> Step {
        let Some(url) = Url::parse(&self.expand(text)) else {
            self.log(&format!("invalid URL prefix in \"{}\"", self.expand(text)));
            return Step::Fail(500);
        };
        self.variables
            .insert("proxy_host".into(), url.authority.clone());
        let (prefix, query) = (location(self.scope.block()).1, self.expand("$is_args$args"));
        let target = match (url.target.as_str(), self.uri.strip_prefix(prefix)) {
            ("", _) if !self.is_internal => self.request.target.clone(),
            (target, _) if !target.is_empty() && text.contains('$') => {
                target.replace([' ', '\r', '\n'], "%20")
            }
            ("", _) | (_, None) => web::escape_path(&self.uri) + &query,
            (target, Some(rest)) => format!("{target}{}{query}", web::escape_path(rest)),
        };
        let mut status = 502;
        for address in self.upstreams(text, &url) {
            self.variables
                .insert("upstream_addr".into(), address.to_string());
            let (error, is_connected) = match self.forward(&url, address, &target) {
                Ok(response) => {
                    return self.relay(
                        response,
                        text,
                        if url.target.is_empty() { "" } else { prefix },
                    );
                }
                Err(failure) => failure,
            };
            status = if process::is_timeout(&error) {
                504
            } else {
                502
            };
            let what = match (status, is_connected) {
                (504, _) => "upstream timed out (110: Connection timed out)".into(),
                (_, true) => "upstream prematurely closed connection".into(),
                (_, false) => format!("connect() failed {}", errno(&error)),
            };
            let during = if is_connected {
                "reading response header from"
            } else {
                "connecting to"
            };
            self.log_with(
                &format!("{what} while {during} upstream"),
                &format!(", upstream: \"{}://{address}{target}\"", url.scheme()),
            );
            if is_connected && matches!(self.method, "POST" | "PATCH") {
                break;
            }
        }
        Step::Fail(status)
    }

    /// The addresses to try, in order.
    fn upstreams(&self, text: &str, url: &Url) -> Vec<SocketAddr> {
        let known = &self.config.upstreams;
        let Some(upstream) = known.get(text).or(known.get(&url.authority)) else {
            let found = url.resolve();
            if found.is_none() {
                self.log(&format!(
                    "{} could not be resolved (3: Host not found)",
                    url.authority
                ));
            }
            return found.into_iter().collect();
        };
        let turn = upstream.turn.fetch_add(1, Ordering::Relaxed) % upstream.addresses.len();
        [&upstream.addresses[turn..], &upstream.addresses[..turn]].concat()
    }

    /// The error comes with whether the connection was established.
    fn forward(
        &self,
        url: &Url,
        address: SocketAddr,
        target: &str,
    ) -> Result<Response, (io::Error, bool)> {
        let mut headers = self.request.headers.clone().end_to_end();
        let own = self
            .scope
            .all("proxy_set_header")
            .into_iter()
            .map(|header| (header.arg(0), header.arg(1)));
        for (name, value) in [("Host", "$proxy_host"), ("Connection", "close")]
            .into_iter()
            .chain(own)
        {
            headers.remove(name);
            headers.add(name, &self.expand(value));
        }
        let timeout = |name| {
            self.scope
                .value(name)
                .and_then(duration)
                .unwrap_or(Duration::from_secs(60))
        };
        let tcp = process::connect(address, timeout("proxy_connect_timeout"))
            .map_err(|error| (error, false))?;
        let line = format!(
            "{} {target} HTTP/{}",
            self.method,
            self.scope.value("proxy_http_version").unwrap_or("1.0")
        );
        tcp.set_read_timeout(Some(timeout("proxy_read_timeout")))
            .and_then(|()| url.send(tcp, &line, headers, &self.request.body))
            .map_err(|error| (error, true))
    }

    /// Adapts an upstream's response. A redirect to `theirs` becomes one to `ours`.
    fn relay(&mut self, mut response: Response, theirs: &str, ours: &str) -> Step {
        self.variables
            .insert("upstream_status".into(), response.status.to_string());
        response.headers = response.headers.end_to_end();
        response.headers.remove("Server Date");
        if let Some(url) = self.proxy_redirect(response.headers.get("Location"), theirs, ours) {
            response.headers.remove("Location");
            response.headers.add("Location", &self.absolute(&url));
        }
        Step::Send(response)
    }

    /// What replaces a proxied server's `Location`. By default, `ours` replaces `theirs` in it.
    fn proxy_redirect(&self, location: &str, theirs: &str, ours: &str) -> Option<String> {
        let replace = |old: &str, new: &str| Some(format!("{new}{}", location.strip_prefix(old)?));
        let default = || replace(theirs, ours).filter(|path| path.starts_with('/'));
        let rules = self.scope.all("proxy_redirect");
        if rules.is_empty() {
            return default();
        }
        rules.iter().find_map(|rule| match &rule.args[..] {
            [old, new] => replace(&self.expand(old), &self.expand(new)),
            _ => default().filter(|_| rule.has("default")),
        })
    }
}
