//! `curl`.

use std::fs::{self, File};
use std::io::{self, IsTerminal as _, Read as _, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use rustls::version::{TLS12, TLS13};

use super::client::{Client, Failure, Request, Step, read_some};
use super::curl_messages::{self as messages, Error};
use crate::getopt::Options;
use crate::process::{Outcome, unsupported};
use crate::web::{Headers, Response};

const VERSION: &str = "7.88.1";

/// Those from `q` on have no effect.
const OPTIONS: &str = "s|silent S|show-error v|verbose f|fail fail-with-body L|location max-redirs= \
    I|head i|include D|dump-header= o|output= O|remote-name remote-name-all output-dir= create-dirs \
    w|write-out= X|request= H|header= A|user-agent= e|referer= u|user= d|data= data-binary= \
    data-raw= json= url= resolve= m|max-time= connect-timeout= retry= retry-delay= \
    retry-connrefused retry-all-errors k|insecure cacert= E|cert= key= tls-max= tlsv1.3 \
    no-progress-meter|#|progress-bar V|version h|help \
    q 4|ipv4 N|no-buffer g|globoff http1.1 compressed noproxy= proto= R|remote-time \
    J|remote-header-name tlsv1|tlsv1.0|tlsv1.1|tlsv1.2";

pub(crate) fn run(args: &[String]) -> Outcome {
    let options = match super::parse("curl", OPTIONS, args).and_then(require_support) {
        Ok(options) => options,
        Err(reason) => return super::defer_to_host("curl", args, &reason),
    };
    if options.has("V") {
        println!("curl {VERSION} (kubedrill)\nProtocols: http https");
        return Ok(0);
    } else if options.has("h") {
        println!(
            "Usage: curl [options...] <url>\n{}",
            super::list_options(OPTIONS)
        );
        return Ok(0);
    }
    let mut urls = options.all("url");
    urls.extend(options.operands.iter().map(String::as_str));
    let mut result = Err((2, "no URL specified!".into()));
    for (index, url) in urls.iter().enumerate() {
        result = fetch(&options, url, index);
    }
    Ok(result.unwrap_or_else(|(status, message)| {
        eprintln!(
            "curl: {message}\ncurl: try 'curl --help' or 'curl --manual' for more information"
        );
        status
    }))
}

fn require_support(options: Options) -> Result<Options, String> {
    Summary::default().format(options.get("w").unwrap_or_default())?;
    let mut values = options.all("H").into_iter().chain(options.get("w"));
    match values.find(|value| value.starts_with('@')) {
        Some(file) => Err(unsupported("curl", &format!("curl: {file}"))),
        None => Ok(options),
    }
}

/// Transfers one URL, with retries, and returns the exit status. Fails if an option is invalid.
fn fetch(options: &Options, url: &str, index: usize) -> Result<u8, Error> {
    let mut retries = count(options, "retry", 0)?;
    let (delay, mut backoff) = (seconds(options, "retry-delay")?, Duration::from_secs(1));
    let body = body(options)?;
    loop {
        let mut transfer = Transfer {
            options,
            client: client(options)?,
            max_redirects: count(options, "max-redirs", 50)?,
            started: Instant::now(),
            path: output_path(options, url, index),
            output: None,
            summary: Summary::default(),
        };
        transfer.run(url, body.clone());
        let (status, summary) = (transfer.summary.error.0, transfer.summary);
        let is_transient = matches!(status, 6 | 28)
            || matches!(summary.status, 408 | 429 | 500 | 502..=504)
            || status == 7 && options.has("retry-connrefused")
            || status != 0 && options.has("retry-all-errors");
        if retries == 0 || !is_transient {
            print!(
                "{}",
                summary
                    .format(options.get("w").unwrap_or_default())
                    .unwrap_or_default()
            );
            return Ok(status);
        }
        std::thread::sleep(delay.unwrap_or(backoff));
        (retries, backoff) = (retries - 1, (backoff * 2).min(Duration::from_secs(600)));
    }
}

fn not_a_number(name: &str) -> Error {
    (
        2,
        format!(
            "option {}: expected a proper numerical parameter",
            super::with_dashes(name)
        ),
    )
}

fn seconds(options: &Options, name: &str) -> Result<Option<Duration>, Error> {
    super::seconds(options, name).map_err(|_| not_a_number(name))
}

fn count(options: &Options, name: &str, default: u16) -> Result<u16, Error> {
    options
        .number(name, default)
        .map_err(|_| not_a_number(name))
}

fn client(options: &Options) -> Result<Client<'_>, Error> {
    let mut client = Client {
        connect_timeout: seconds(options, "connect-timeout")?,
        deadline: seconds(options, "m")?.map(|limit| Instant::now() + limit),
        ..Client::default()
    };
    for entry in options.all("resolve") {
        let pin = entry.split_once(':').and_then(|(host, rest)| {
            let (port, ips) = rest.split_once(':')?;
            Some((
                host,
                format!("{}:{port}", ips.split(',').next()?).parse().ok()?,
            ))
        });
        client.pinned.push(pin.ok_or((
            49,
            format!("(49) Couldn't parse CURLOPT_RESOLVE entry '{entry}'"),
        ))?);
    }
    let tls = &mut client.tls;
    tls.is_insecure = options.has("k");
    [tls.ca_file, tls.certificate_file, tls.key_file] =
        ["cacert", "E", "key"].map(|name| options.get(name));
    tls.policy.versions = match options.get("tls-max") {
        None | Some("1.3" | "default") => vec![&TLS13, &TLS12],
        Some("1.2") => vec![&TLS12],
        Some("1.0" | "1.1") => Vec::new(),
        Some(_) => return Err((2, "option --tls-max: is badly used here".into())),
    };
    tls.policy
        .versions
        .retain(|version| !options.has("tlsv1.3") || **version == TLS13);
    Ok(client)
}

/// `None` if no option gives one.
fn body(options: &Options) -> Result<Option<Vec<u8>>, Error> {
    let mut parts = Vec::new();
    for name in ["d", "data-binary", "data-raw", "json"] {
        for value in options.all(name) {
            let Some(path) = value.strip_prefix('@').filter(|_| name != "data-raw") else {
                parts.push(value.into());
                continue;
            };
            let mut bytes = Vec::new();
            let result = match path {
                "-" => io::stdin().read_to_end(&mut bytes),
                _ => File::open(path).and_then(|mut file| file.read_to_end(&mut bytes)),
            };
            result.map_err(|_| (26, format!("Failed to open {path}")))?;
            bytes.retain(|byte| name != "d" || !b"\r\n".contains(byte));
            parts.push(bytes);
        }
    }
    Ok((!parts.is_empty()).then(|| parts.join(&b'&')))
}

fn request(options: &Options, url: &str, body: Option<Vec<u8>>) -> Option<Request> {
    let mut url = super::parse_url(url)?;
    let user = super::take_credentials(&mut url);
    let (accept, content_type) = match options.has("json") {
        true => ("application/json", "application/json"),
        false => ("*/*", "application/x-www-form-urlencoded"),
    };
    let mut headers = Headers::default();
    headers.add("Host", &url.authority);
    if let Some(user) = options.get("u").or(user.as_deref()) {
        headers.add(
            "Authorization",
            &format!("Basic {}", go::base64::encode(user)),
        );
    }
    headers.add(
        "User-Agent",
        options.get("A").unwrap_or(&format!("curl/{VERSION}")),
    );
    headers.add("Accept", accept);
    headers.add("Referer", options.get("e").unwrap_or_default());
    let mut method = if options.has("I") { "HEAD" } else { "GET" };
    if let Some(body) = &body {
        method = "POST";
        headers.add("Content-Length", &body.len().to_string());
        headers.add("Content-Type", content_type);
    }
    let method = options.get("X").unwrap_or(method).into();
    let mut request = Request {
        url,
        method,
        headers,
        body: body.unwrap_or_default(),
    };
    request.override_headers(&options.all("H"));
    Some(request)
}

/// Where the URL with this index is saved; `-` is standard output.
fn output_path(options: &Options, url: &str, index: usize) -> String {
    let named = options.all("o");
    let keeps_name = options.has("remote-name-all") || index < named.len() + options.all("O").len();
    let remote = url
        .split(['?', '#'])
        .next()
        .and_then(|path| path.rsplit('/').next());
    let name = named
        .get(index)
        .copied()
        .or(remote.filter(|_| keeps_name))
        .unwrap_or("-");
    match options.get("output-dir") {
        Some(dir) if name != "-" => format!("{dir}/{name}"),
        _ => name.into(),
    }
}

/// What `--write-out` can print.
#[derive(Default)]
struct Summary {
    error: Error,
    status: u16,
    url: String,
    redirect_url: String,
    redirects: u16,
    content_type: String,
    size_bytes: usize,
    remote: Option<SocketAddr>,
    resolved: Duration,
    connected: Duration,
    answered: Duration,
    finished: Duration,
}

impl Summary {
    fn format(&self, template: &str) -> Result<String, String> {
        let template = template
            .replace("\\n", "\n")
            .replace("\\t", "\t")
            .replace("\\r", "\r");
        let (mut text, mut rest) = (String::new(), template.as_str());
        let time = |time: Duration| format!("{:.6}", time.as_secs_f64());
        while let Some((before, after)) = rest.split_once("%{")
            && let Some((name, after)) = after.split_once('}')
        {
            text += before;
            text += &match name {
                "http_code" | "response_code" => format!("{:03}", self.status),
                "exitcode" => self.error.0.to_string(),
                "errormsg" => self.error.1.clone(),
                "url_effective" => self.url.clone(),
                "redirect_url" => self.redirect_url.clone(),
                "num_redirects" => self.redirects.to_string(),
                "content_type" => self.content_type.clone(),
                "size_download" => self.size_bytes.to_string(),
                "remote_ip" => self
                    .remote
                    .map(|at| at.ip().to_string())
                    .unwrap_or_default(),
                "remote_port" => self.remote.map_or(0, |at| at.port()).to_string(),
                "time_namelookup" => time(self.resolved),
                "time_connect" => time(self.connected),
                "time_starttransfer" => time(self.answered),
                "time_total" => time(self.finished),
                _ => return Err(unsupported("curl", &format!("curl: %{{{name}}}"))),
            };
            rest = after;
        }
        Ok(text + rest)
    }
}

/// One attempt at a URL.
struct Transfer<'a> {
    options: &'a Options,
    client: Client<'a>,
    max_redirects: u16,
    started: Instant,
    path: String,
    /// Opened on the first write, so that a failed request leaves no file.
    output: Option<Box<dyn Write>>,
    summary: Summary,
}

fn write_error(_: io::Error) -> Error {
    (23, "Failure writing output to destination".into())
}

impl Transfer<'_> {
    fn is_on_terminal(&self) -> bool {
        self.path == "-" && io::stdout().is_terminal()
    }

    fn run(&mut self, url: &str, body: Option<Vec<u8>>) {
        let options = self.options;
        let has_meter =
            !(options.has("s") || options.has("no-progress-meter") || self.is_on_terminal());
        if has_meter {
            eprintln!("{}", messages::METER_HEADING);
        }
        let request = request(options, url, body);
        let request = request.ok_or((3, "URL using bad/illegal format or missing URL".into()));
        self.summary.error = request
            .and_then(|request| self.follow(request))
            .err()
            .unwrap_or_default();
        self.summary.finished = self.started.elapsed();
        if has_meter {
            eprintln!(
                "{}",
                messages::meter(self.summary.size_bytes, self.summary.finished)
            );
        }
        let (status, message) = &self.summary.error;
        if *status != 0 && (!options.has("s") || options.has("S")) {
            eprintln!("curl: ({status}) {message}");
            if *status == 60 {
                eprintln!("More details here: https://curl.se/docs/sslcerts.html");
            } else if *status == 6 {
                eprint!("{}", super::offline_note(url));
            }
        }
    }

    fn follow(&mut self, mut request: Request) -> Result<(), Error> {
        loop {
            let mut response = self.send(&request)?;
            self.show_head(&response).map_err(write_error)?;
            let status = response.status;
            let next = super::join(&request.url, response.headers.get("Location"));
            let next = next.filter(|_| status / 100 == 3);
            self.summary.redirect_url = next.iter().map(|url| url.to_string()).collect();
            if let Some(url) = next.filter(|_| self.options.has("L")) {
                if self.summary.redirects == self.max_redirects {
                    return Err((
                        47,
                        format!("Maximum ({}) redirects followed", self.max_redirects),
                    ));
                }
                self.summary.redirects += 1;
                request.redirect(status, url);
                request.method = self.options.get("X").unwrap_or(&request.method).into();
                continue;
            }
            if let Some(note) = super::note(&response).filter(|_| !self.options.has("s")) {
                eprint!("{note}");
            }
            if status < 400 || !self.options.has("f") {
                self.save(&request, &mut response)?;
            }
            if status >= 400 && (self.options.has("f") || self.options.has("fail-with-body")) {
                return Err((22, format!("The requested URL returned error: {status}")));
            }
            return Ok(());
        }
    }

    fn send(&mut self, request: &Request) -> Result<Response, Error> {
        let (options, summary, started) = (self.options, &mut self.summary, self.started);
        summary.url = request.url.to_string();
        let response = self.client.send(request, &mut |step| {
            match step {
                Step::Resolved(_) => summary.resolved = started.elapsed(),
                Step::Connected(address) => {
                    (summary.remote, summary.connected) = (Some(address), started.elapsed())
                }
                _ => {}
            }
            if options.has("v") {
                messages::trace(&step, request);
            }
        });
        let response = response
            .map_err(|failure| messages::explain(failure, &request.url, started.elapsed(), 0))?;
        (summary.status, summary.answered) = (response.status, started.elapsed());
        summary.content_type = response.headers.get("Content-Type").into();
        Ok(response)
    }

    fn show_head(&mut self, response: &Response) -> io::Result<()> {
        let line = format!("HTTP/1.1 {} {}", response.status, response.reason);
        if self.options.has("v") {
            eprint!("{}", messages::head("< ", &line, &response.headers));
        }
        let head = messages::head("", &line, &response.headers);
        if let Some(path) = self.options.get("D") {
            super::open(path, self.summary.redirects > 0)?.write_all(head.as_bytes())?;
        }
        if self.options.has("i") || self.options.has("I") {
            self.write(head.as_bytes())?;
        }
        Ok(())
    }

    fn save(&mut self, request: &Request, response: &mut Response) -> Result<(), Error> {
        loop {
            let bytes = read_some(&mut response.body).map_err(|error| {
                messages::explain(
                    Failure::Transfer(error),
                    &request.url,
                    self.started.elapsed(),
                    self.summary.size_bytes,
                )
            })?;
            if self.is_on_terminal() && !self.options.has("o") && bytes.contains(&0) {
                return Err((
                    23,
                    "Binary output can mess up your terminal. Use --output.".into(),
                ));
            }
            self.write(&bytes).map_err(write_error)?;
            self.summary.size_bytes += bytes.len();
            if bytes.is_empty() {
                return Ok(());
            }
        }
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        let output = match &mut self.output {
            Some(output) => output,
            None => {
                let parent = Path::new(&self.path)
                    .parent()
                    .filter(|_| self.options.has("create-dirs"));
                parent.map_or(Ok(()), fs::create_dir_all)?;
                self.output.insert(super::open(&self.path, false)?)
            }
        };
        output.write_all(bytes)?;
        output.flush()
    }
}
