//! `wget` for HTTP and HTTPS.

use std::fs::File;
use std::io::{self, Write};
use std::{path::Path, time::Duration};

use crate::getopt::Options;
use crate::process::{self, Outcome, strerror};
use crate::web::{Headers, Response, client::Url};

const OPTIONS: &str = "q|quiet S|server-response spider O|output-document= P|directory-prefix= \
    U|user-agent= T|timeout= t|tries= n= header= post-data= no-check-certificate no-verbose no-cache";

struct Wget {
    options: Options,
    timeout: Duration,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let options = Options::parse("wget", OPTIONS, args)?;
    options
        .operands
        .first()
        .ok_or("Usage: wget [-qS] [--spider] [-O FILE] [-T SEC] [--header STR] URL...")?;
    let seconds = Some(options.number("T", 900)?)
        .filter(|seconds| *seconds > 0)
        .unwrap_or(u16::MAX);
    let wget = Wget {
        options,
        timeout: Duration::from_secs(seconds.into()),
    };
    for (index, url) in wget.options.operands.iter().enumerate() {
        wget.download(url, index > 0)
            .map_err(|why| format!("wget: {why}"))?;
    }
    Ok(0)
}

fn parse(text: &str) -> Result<Url, String> {
    let full = if text.contains("://") {
        text.into()
    } else {
        format!("http://{text}")
    };
    Url::parse(&full).ok_or(format!("not an http or ftp url: {text}"))
}

fn error_message(error: &io::Error, otherwise: String) -> String {
    if process::is_timeout(error) {
        "download timed out".into()
    } else {
        otherwise
    }
}

impl Wget {
    fn log(&self, message: &str) {
        if !self.options.has("q") {
            eprintln!("{message}");
        }
    }

    fn download(&self, text: &str, appends: bool) -> Result<(), String> {
        let url = parse(text)?;
        let base = url
            .target
            .rsplit('/')
            .next()
            .filter(|base| !base.is_empty())
            .unwrap_or("index.html");
        let default = Path::new(self.options.get("P").unwrap_or_default())
            .join(base)
            .display()
            .to_string();
        let (name, mut response) = (self.options.get("O").unwrap_or(&default), self.follow(url)?);
        if self.options.has("spider") {
            self.log("remote file exists");
            return Ok(());
        }
        let (mut output, before, after): (Box<dyn Write>, _, _) = if name == "-" {
            (
                Box::new(io::stdout()),
                "writing to stdout".into(),
                "written to stdout".into(),
            )
        } else {
            let file = match (self.options.has("O"), appends) {
                (true, true) => File::options().append(true).open(name),
                (true, false) => File::create(name),
                (false, _) => File::create_new(name),
            };
            let file =
                file.map_err(|error| format!("can't open '{name}': {}", strerror(&error)))?;
            (
                Box::new(file),
                format!("saving to '{name}'"),
                format!("'{name}' saved"),
            )
        };
        self.log(&before);
        let size = io::copy(&mut response.body, &mut output)
            .and_then(|size| output.flush().map(|()| size));
        let size = size.map_err(|error| error_message(&error, strerror(&error)))?;
        let size = if size < 100_000 {
            size.to_string()
        } else {
            format!("{}k", size >> 10)
        };
        let label = name.rsplit('/').next().unwrap_or_default();
        self.log(&format!(
            "{label:20.20} 100% |{}| {size:>5}  0:00:00 ETA\n{after}",
            "*".repeat(32)
        ));
        Ok(())
    }

    fn follow(&self, mut url: Url) -> Result<Response, String> {
        for _ in 0..16 {
            let response = self.request(&url)?;
            let status = format!("HTTP/1.1 {} {}", response.status, response.reason);
            let is_error = !matches!(response.status, 200..=206 | 300..=303 | 307 | 308);
            if self.options.has("S") {
                eprintln!("  {status}");
                if !is_error {
                    response
                        .headers
                        .0
                        .iter()
                        .for_each(|(name, value)| eprintln!("  {name}: {value}"));
                    eprintln!("  ");
                }
            }
            match response.headers.get("Location") {
                _ if is_error => return Err(format!("server returned error: {status}")),
                location if location.is_empty() || response.status < 300 => return Ok(response),
                path if path.starts_with('/') => url.target = path.into(),
                other => url = parse(other)?,
            }
        }
        Err("too many redirections".into())
    }

    fn request(&self, url: &Url) -> Result<Response, String> {
        let address = url
            .resolve()
            .ok_or(format!("bad address '{}'", url.authority))?;
        self.log(&format!("Connecting to {} ({address})", url.authority));
        let tcp = process::connect(address, self.timeout).map_err(|error| {
            error_message(
                &error,
                format!(
                    "can't connect to remote host ({}): {}",
                    address.ip(),
                    strerror(&error)
                ),
            )
        })?;
        if url.is_tls && !self.options.has("no-check-certificate") {
            eprintln!("wget: note: TLS certificate validation not implemented");
        }
        let (mut headers, body) = (Headers::default(), self.options.get("post-data"));
        headers.add("Host", &url.authority);
        headers.add("User-Agent", self.options.get("U").unwrap_or("Wget"));
        headers.add("Connection", "close");
        headers.add(
            "Content-Type",
            body.map_or("", |_| "application/x-www-form-urlencoded"),
        );
        for (name, value) in self
            .options
            .all("header")
            .iter()
            .filter_map(|header| header.split_once(':'))
        {
            headers.remove(name);
            headers.add(name, value.trim());
        }
        let line = format!(
            "{} /{} HTTP/1.1",
            body.map_or("GET", |_| "POST"),
            url.target.strip_prefix('/').unwrap_or(&url.target)
        );
        url.send(tcp, &line, headers, body.unwrap_or_default().as_bytes())
            .map_err(|error| error_message(&error, "error getting response".into()))
    }
}
