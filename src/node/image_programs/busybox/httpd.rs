//! `httpd`: static files only.

use std::{io::ErrorKind, path::Path, sync::Arc};

use crate::getopt::Options;
use crate::process::{self, Outcome, strerror, unsupported};
use crate::web::{self, Request, Response, Server, files};

pub(crate) fn run(args: &[String]) -> Outcome {
    let options = Options::parse("httpd", "f v p= h=", args)?;
    if !options.has("f")
        && let Some(outcome) = process::daemonize()
    {
        return outcome;
    }
    let (home, port) = (
        options.get("h").unwrap_or("."),
        options.get("p").unwrap_or("80"),
    );
    std::env::set_current_dir(home).map_err(|error| {
        format!(
            "httpd: can't change directory to '{home}': {}",
            strerror(&error)
        )
    })?;
    let address = process::listen_address(port).ok_or(format!("httpd: bad address '{port}'"))?;
    let is_verbose = options.has("v");
    let site = move |request: &Request| {
        let response = respond(request).dated().with("Connection", "close");
        if is_verbose {
            eprintln!("{}: response:{}", request.peer, response.status);
        }
        response
    };
    let mut server = Server::default();
    server
        .serve(&[address], Arc::new(site))
        .map_err(|(_, error)| format!("httpd: bind: {}", strerror(&error)))?;
    process::notify_ready();
    loop {
        std::thread::park();
    }
}

fn respond(request: &Request) -> Response {
    let page = |status, text: &str| {
        let title = format!("{status} {}", web::reason(status));
        Response::text(
            status,
            "text/html",
            format!(
                "<HTML><HEAD><TITLE>{title}</TITLE></HEAD>\n<BODY><H1>{title}</H1>\n{text}\n</BODY></HTML>\n"
            ),
        )
    };
    let path = format!(
        ".{}{}",
        request.path,
        if request.path.ends_with('/') {
            "index.html"
        } else {
            ""
        }
    );
    if path.starts_with("./cgi-bin/") {
        return page(501, &unsupported("httpd", "CGI"));
    } else if !matches!(request.method.as_str(), "GET" | "HEAD") {
        return page(501, "The requested method is not recognized");
    }
    let content_type = match files::extension(&path).as_str() {
        "html" | "htm" => "text/html",
        "txt" => "text/plain",
        "css" => "text/css",
        _ => "",
    };
    files::serve(
        Path::new(&path),
        &request.headers,
        content_type,
        files::etag,
    )
    .unwrap_or_else(|error| match error.kind() {
        ErrorKind::IsADirectory => {
            page(302, "").with("Location", &(web::escape_path(&request.path) + "/"))
        }
        _ => page(404, "The requested URL was not found"),
    })
}
