//! Takes a request through nginx's phases: rewrites, location, access, content and error pages.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::atomic::{AtomicUsize, Ordering};

use super::config::{ACCESS_LOG, Config, covers, location};
use super::syntax::{Directive, Scope};
use super::variables::BODY_SIZE;
use crate::web::{self, Request, Response, Site};

const MAX_REDIRECTS: usize = 10;
/// nginx's own statuses: close the connection, and plain HTTP on a TLS port.
const CLOSE: u16 = 444;
const NOT_TLS: u16 = 497;

/// How a phase ends.
pub(crate) enum Step {
    Send(Response),
    /// Sends the error page for a status.
    Fail(u16),
    /// Starts over with a URI and query, or in a named location.
    Redirect(String),
    /// Looks for the location again, after a rewrite.
    Relocate,
}

pub(crate) struct Exchange<'a> {
    pub config: &'a Config,
    pub request: &'a Request,
    pub server_name: &'a str,
    /// main, http, the server, and any locations.
    pub scope: Scope<'a>,
    pub method: &'a str,
    pub uri: String,
    pub query: String,
    /// Captures by their numbers, and what `set` and the handlers assign.
    pub variables: BTreeMap<String, String>,
    pub is_internal: bool,
    pub is_error_page: bool,
    number: usize,
}

impl Site for Config {
    fn respond(&self, request: &Request) -> Response {
        static COUNT: AtomicUsize = AtomicUsize::new(1);
        let Some(host) = self.host(request.local, &request.host()) else {
            return Response::empty(CLOSE);
        };
        let mut exchange = Exchange {
            config: self,
            request,
            server_name: host.names.first().map_or("", String::as_str),
            scope: self.scope(host),
            method: &request.method,
            uri: request.path.clone(),
            query: request.query().into(),
            variables: BTreeMap::new(),
            is_internal: false,
            is_error_page: false,
            number: COUNT.fetch_add(1, Ordering::Relaxed),
        };
        let first = match request.fault {
            Some(status) => Step::Fail(status),
            None if request.tls_version.is_empty() && self.is_tls(request.local) => {
                Step::Fail(NOT_TLS)
            }
            None => exchange.start(),
        };
        let response = exchange
            .follow(first)
            .unwrap_or_else(|status| exchange.error_page(status));
        exchange.finish(response)
    }

    fn tls(&self, local: SocketAddr, name: &str) -> Option<net::tls::ServerConfig> {
        [name, ""]
            .iter()
            .find_map(|name| self.host(local, name)?.tls.clone())
            .filter(|_| self.is_tls(local))
    }

    fn user(&self) -> Option<&nix::unistd::User> {
        self.user.as_ref()
    }
}

impl<'a> Exchange<'a> {
    fn start(&mut self) -> Step {
        self.scope.0.truncate(3);
        self.rewrite().break_value().unwrap_or(Step::Relocate)
    }

    fn follow(&mut self, mut step: Step) -> Result<Response, u16> {
        for _ in 0..=2 * MAX_REDIRECTS + 1 {
            step = match step {
                Step::Send(response) => return Ok(response),
                Step::Fail(status) => return Err(status),
                Step::Relocate => self.relocate(),
                Step::Redirect(target) => self.redirect_internally(&target),
            };
        }
        let uri = &self.uri;
        self.log(&format!(
            "rewrite or internal redirection cycle while internally redirecting to \"{uri}\""
        ));
        Err(500)
    }

    fn redirect_internally(&mut self, target: &str) -> Step {
        self.is_internal = true;
        if !target.starts_with('@') {
            let (uri, query) = target.split_once('?').unwrap_or((target, ""));
            (self.uri, self.query) = (uri.into(), query.into());
            return self.start();
        }
        self.scope.0.truncate(3);
        let Some(named) = self
            .scope
            .all("location")
            .into_iter()
            .find(|block| block.has(target))
        else {
            self.log(&format!("could not find named location \"{target}\""));
            return Step::Fail(500);
        };
        self.scope.0.push(named);
        self.handle()
    }

    fn relocate(&mut self) -> Step {
        self.scope.0.truncate(3);
        let blocks = self.scope.all("location");
        let at = |path: &str| blocks.iter().find(|block| location(block).1 == path);
        if at(&self.uri).is_none()
            && at(&format!("{}/", self.uri))
                .is_some_and(|block| block.child("proxy_pass").is_some())
        {
            return self.add_slash();
        }
        self.descend();
        self.handle()
    }

    /// Enters the best location in the current block. Returns whether the choice is final.
    fn descend(&mut self) -> bool {
        let (blocks, depth) = (self.scope.block().all("location"), self.scope.0.len());
        if let Some(exact) = blocks
            .iter()
            .find(|block| location(block) == ("=", &self.uri))
        {
            self.scope.0.push(exact);
            return true;
        }
        let prefixes = blocks.iter().filter(
            |block| matches!(location(block), ("" | "^~", prefix) if self.uri.starts_with(prefix)),
        );
        if let Some(longest) = prefixes.max_by_key(|block| location(block).1.len()) {
            self.scope.0.push(longest);
            if self.descend() || location(longest).0 == "^~" {
                return true;
            }
        }
        let regex = blocks.iter().find(|block| match location(block) {
            ("~", pattern) => self.capture(pattern),
            ("~*", pattern) => self.capture(&format!("(?i){pattern}")),
            _ => false,
        });
        if let Some(block) = regex {
            self.scope.0.truncate(depth);
            self.scope.0.push(block);
            self.descend();
        }
        regex.is_some()
    }

    fn capture(&mut self, pattern: &str) -> bool {
        let Some(captures) = self.config.regexes[pattern].captures(&self.uri) else {
            return false;
        };
        for number in 1..=9 {
            self.variables.insert(
                number.to_string(),
                captures
                    .get(number)
                    .map_or("", |found| found.as_str())
                    .into(),
            );
        }
        true
    }

    fn handle(&mut self) -> Step {
        if self.scope.value("internal").is_some() && !self.is_internal {
            return Step::Fail(404);
        }
        let limit = self
            .scope
            .value("client_max_body_size")
            .and_then(crate::process::parse_bytes);
        let size = self.request.body.len() as u64;
        if (1..size).contains(&limit.unwrap_or(1 << 20)) && !self.is_error_page {
            self.log(&format!(
                "client intended to send too large body: {size} bytes"
            ));
            return Step::Fail(413);
        }
        if self.scope.block().name == "location"
            && let Break(step) = self.rewrite()
        {
            return step;
        }
        if self.denial().is_some() {
            self.log("access forbidden by rule");
            return Step::Fail(403);
        }
        self.content()
    }

    fn denial(&self) -> Option<&'a Directive> {
        let is_rule = |directive: &Directive| matches!(directive.name.as_str(), "allow" | "deny");
        let block = self
            .scope
            .0
            .iter()
            .rfind(|block| block.children.iter().any(is_rule))?;
        let applies = |rule: &&Directive| {
            is_rule(rule) && covers(rule.arg(0), self.request.peer.ip()) == Some(true)
        };
        block
            .children
            .iter()
            .find(applies)
            .filter(|rule| rule.name == "deny")
    }

    /// Runs `set`, `rewrite` and `return` of the current block.
    fn rewrite(&mut self) -> ControlFlow<Step> {
        let mut next = Continue(());
        for directive in &self.scope.block().children {
            let (first, second) = (directive.arg(0), directive.arg(1));
            match directive.name.as_str() {
                "set" => {
                    _ = self
                        .variables
                        .insert(first[1..].to_lowercase(), self.expand(second))
                }
                "return" => return Break(self.return_step(first, second)),
                "rewrite" if self.capture(first) => {
                    let (uri, query) = second.split_once('?').unwrap_or((second, ""));
                    let kept = if second.ends_with('?') {
                        ""
                    } else {
                        &self.query
                    };
                    let query = format!("{}&{kept}", self.expand(query.trim_end_matches('?')));
                    (self.uri, self.query) = (self.expand(uri), query.trim_matches('&').into());
                    self.is_internal = true;
                    let url = self.expand("$uri$is_args$args");
                    match directive.arg(2) {
                        "permanent" => return Break(self.redirect(301, &url)),
                        flag if flag == "redirect" || uri.contains("://") => {
                            return Break(self.redirect(302, &url));
                        }
                        "last" => return Break(Step::Relocate),
                        "break" => return Continue(()),
                        _ => next = Break(Step::Relocate),
                    }
                }
                _ => {}
            }
        }
        next
    }

    fn return_step(&self, status: &str, text: &str) -> Step {
        match status.parse() {
            Err(_) => self.redirect(302, &self.expand(status)),
            Ok(status @ (301..=303 | 307 | 308)) => self.redirect(status, &self.expand(text)),
            Ok(status @ (204 | CLOSE)) => Step::Send(Response::empty(status)),
            Ok(status @ 400..) if text.is_empty() => Step::Fail(status),
            Ok(status) => Step::Send(Response::text(
                status,
                self.content_type(),
                self.expand(text),
            )),
        }
    }

    pub(crate) fn absolute(&self, url: &str) -> String {
        if !url.starts_with('/') || self.scope.value("absolute_redirect") == Some("off") {
            return url.into();
        }
        let host = if self.request.host().is_empty() {
            "$server_addr"
        } else {
            "$host"
        };
        let is_default = matches!(
            (self.request.scheme(), self.request.local.port()),
            ("http", 80) | ("https", 443)
        );
        self.expand(&format!(
            "$scheme://{host}{}",
            if is_default { "" } else { ":$server_port" }
        )) + url
    }

    fn redirect(&self, status: u16, url: &str) -> Step {
        Step::Send(self.page(status).with("Location", &self.absolute(url)))
    }

    pub(crate) fn add_slash(&self) -> Step {
        self.redirect(
            301,
            &(web::escape_path(&self.uri) + &self.expand("/$is_args$args")),
        )
    }

    fn error_page(&mut self, status: u16) -> Response {
        let pages = self.scope.all("error_page");
        let Some([.., code, target]) = pages
            .iter()
            .find(|page| page.has(&status.to_string()))
            .map(|page| &page.args[..])
        else {
            return self.page(status);
        };
        let (target, code) = (
            self.expand(target),
            code.strip_prefix('=')
                .map_or(Some(status), |code| code.parse().ok()),
        );
        self.is_error_page = true;
        if target.starts_with('/') && self.method != "HEAD" {
            self.method = "GET";
        }
        if !target.starts_with(['/', '@']) {
            return self
                .page(code.filter(|code| code / 100 == 3).unwrap_or(302))
                .with("Location", &target);
        }
        match self.follow(Step::Redirect(target)) {
            Ok(mut response) => {
                response.set_status(
                    code.filter(|_| response.status / 100 != 3)
                        .unwrap_or(response.status),
                );
                response
            }
            Err(status) => self.page(status),
        }
    }

    fn signature(&self) -> String {
        match self.scope.value("server_tokens") {
            Some("off") => "nginx".into(),
            _ => format!("nginx/{}", super::version()),
        }
    }

    fn page(&self, status: u16) -> Response {
        let (status, title, detail) = match status {
            NOT_TLS => {
                let title = "The plain HTTP request was sent to HTTPS port";
                (400, title, format!("<center>{title}</center>\r\n"))
            }
            302 => (status, "Found", String::new()),
            401 => (status, "Authorization Required", String::new()),
            _ => (status, reason(status), String::new()),
        };
        let heading = if status == 400 { reason(status) } else { title };
        let page = format!(
            "<html>\r\n<head><title>{status} {title}</title></head>\r\n<body>\r\n\
             <center><h1>{status} {heading}</h1></center>\r\n{detail}\
             <hr><center>{}</center>\r\n</body>\r\n</html>\r\n",
            self.signature()
        );
        Response::text(status, "text/html", page)
    }

    /// Adds the common headers, and prepares the access log.
    fn finish(&mut self, mut response: Response) -> Response {
        let status = response.status;
        self.variables.insert("status".into(), status.to_string());
        let mut logs: Vec<_> = self
            .scope
            .all("access_log")
            .iter()
            .map(|log| (log.arg(0), log.arg(1)))
            .collect();
        if logs.is_empty() {
            logs.push((ACCESS_LOG, ""));
        }
        let mut lines = Vec::new();
        for (file, format) in logs.into_iter().filter(|(file, _)| *file != "off") {
            let format = &self.config.formats[if format.is_empty() {
                "combined"
            } else {
                format
            }];
            lines.push((self.config.logs[file].clone(), self.expand_for_log(format)));
        }
        response.on_sent = Box::new(move |size| {
            for (log, line) in lines {
                log.line(&line.replace(BODY_SIZE, &size.to_string()));
            }
        });
        if status == CLOSE {
            return response;
        }
        let keeps_alive = self.request.keeps_alive() && !matches!(status, 400 | 413 | 500);
        response = response.with("Server", &self.signature()).dated().with(
            "Connection",
            if keeps_alive { "keep-alive" } else { "close" },
        );
        response.reason = reason(status).into();
        let is_local = response
            .headers
            .get("Location")
            .starts_with(&self.absolute("/"));
        response.headers.sort(&format!(
            "Server Date Content-Type Content-Length {} {} Connection",
            if self.variables.contains_key("upstream_status") {
                ""
            } else {
                "Last-Modified"
            },
            if is_local { "Location" } else { "" },
        ));
        if !matches!(status, 200 | 206 | 304) {
            response.headers.remove("Last-Modified Accept-Ranges");
        }
        for header in self.scope.all("add_header") {
            if header.arg(2) == "always"
                || matches!(status, 200 | 201 | 204 | 206 | 301..=304 | 307 | 308)
            {
                response
                    .headers
                    .add(header.arg(0), &self.expand(header.arg(1)));
            }
        }
        response
    }

    pub(crate) fn log(&self, message: &str) {
        self.log_with(message, "");
    }

    pub(crate) fn log_with(&self, message: &str, detail: &str) {
        let context =
            self.expand("client: $remote_addr, server: $server_name, request: \"$request\"");
        let host = match self.request.headers.get("Host") {
            "" => String::new(),
            host => format!(", host: \"{host}\""),
        };
        self.config.log(
            &self.scope,
            "error",
            &format!("*{} {message}, {context}{detail}{host}", self.number),
        );
    }
}

fn reason(status: u16) -> &'static str {
    match status {
        302 => "Moved Temporarily",
        405 => "Not Allowed",
        413 => "Request Entity Too Large",
        503 => "Service Temporarily Unavailable",
        504 => "Gateway Time-out",
        _ => web::reason(status),
    }
}
