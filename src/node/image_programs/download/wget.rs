//! GNU `wget`. BusyBox's is in `busybox/`.

use std::io::{self, Write as _};
use std::net::IpAddr;
use std::time::{Duration, Instant};
use std::{fs, path::Path};

use super::client::{Client, Failure, Request, Step, read_some};
use super::tls;
use crate::getopt::Options;
use crate::process::{Outcome, is_timeout, now, strerror};
use crate::web::{Headers, Response, client::Url};

const VERSION: &str = "1.21.3";

/// `n` is for `-nv` and `-nc`. Those from `4` on have no effect.
const OPTIONS: &str = "q|quiet no-verbose no-clobber n= S|server-response spider O|output-document= \
    P|directory-prefix= c|continue|N|timestamping U|user-agent= header= post-data= T|timeout= \
    connect-timeout= t|tries= waitretry= no-check-certificate ca-certificate= certificate= \
    private-key= V|version h|help 4 v|verbose show-progress progress= https-only no-proxy";

/// Exit statuses (wget(1), "EXIT STATUS").
const GENERIC: u8 = 1;
const FILE_IO: u8 = 3;
const NETWORK: u8 = 4;
const CERTIFICATE: u8 = 5;
const AUTHENTICATION: u8 = 6;
const SERVER: u8 = 8;

const MAX_REDIRECTS: u32 = 20;

struct Wget<'a> {
    options: &'a Options,
    client: Client<'a>,
    /// 0 means no limit.
    tries: u16,
    max_pause_seconds: u16,
    is_brief: bool,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let options = match super::parse("wget", OPTIONS, args) {
        Ok(options) => options,
        Err(reason) => return super::defer_to_host("wget", args, &reason),
    };
    let usage = "Usage: wget [OPTION]... [URL]...";
    if options.has("V") {
        println!("GNU Wget {VERSION} (kubedrill)");
        return Ok(0);
    } else if options.has("h") {
        println!("{usage}\n{}", super::list_options(OPTIONS));
        return Ok(0);
    } else if options.operands.is_empty() {
        return Err(format!(
            "wget: missing URL\n{usage}\n\nTry `wget --help' for more options."
        ));
    }
    let seconds = |name| {
        super::seconds(&options, name).map_err(|text| format!("wget: Invalid time period '{text}'"))
    };
    let mut client = Client {
        connect_timeout: seconds("connect-timeout")?.or(seconds("T")?),
        read_timeout: seconds("T")?,
        ..Client::default()
    };
    let tls = &mut client.tls;
    tls.is_insecure = options.has("no-check-certificate");
    [tls.ca_file, tls.certificate_file, tls.key_file] =
        ["ca-certificate", "certificate", "private-key"].map(|name| options.get(name));
    let wget = Wget {
        options: &options,
        client,
        tries: options.number("t", 20)?,
        max_pause_seconds: options.number("waitretry", 10)?,
        is_brief: options.has("no-verbose") || options.all("n").contains(&"v"),
    };
    let urls = options.operands.iter().enumerate();
    Ok(urls
        .filter_map(|(index, url)| wget.download(url, index > 0).err())
        .min()
        .unwrap_or(0))
}

impl Wget<'_> {
    fn log(&self, text: &str) {
        if !self.options.has("q") && !self.is_brief {
            eprint!("{text}");
        }
    }

    fn fail(&self, status: u8, message: &str) -> u8 {
        if !self.options.has("q") {
            eprintln!("{message}");
        }
        status
    }

    fn download(&self, text: &str, appends: bool) -> Result<(), u8> {
        let url = super::parse_url(text)
            .ok_or_else(|| self.fail(GENERIC, &format!("{text}: Invalid URL.")))?;
        let Some(path) = self.output_path(&url) else {
            return Ok(());
        };
        let mut request = self.request(url);
        for _ in 0..=MAX_REDIRECTS {
            let mut response = self.send(&request)?;
            let (status, location) = (response.status, response.headers.get("Location"));
            self.show_head(&response);
            if let Some(note) = super::note(&response).filter(|_| location.is_empty()) {
                self.log(&note);
            }
            match (status, super::join(&request.url, location)) {
                (200..=299, _) => return self.save(&request.url, &mut response, &path, appends),
                (300..=399, Some(url)) => {
                    self.log(&format!("Location: {location} [following]\n"));
                    request.redirect(status, url);
                }
                (401, _) => {
                    return Err(
                        self.fail(AUTHENTICATION, "\nUsername/Password Authentication Failed.")
                    );
                }
                _ if self.options.has("spider") => {
                    return Err(self.fail(SERVER, "Remote file does not exist -- broken link!!!\n"));
                }
                _ => {
                    return Err(self.fail(
                        SERVER,
                        &format!("{} ERROR {status}: {}.\n", now("%F %T"), response.reason),
                    ));
                }
            }
        }
        Err(self.fail(SERVER, &format!("{MAX_REDIRECTS} redirections exceeded.")))
    }

    /// `None` if the file exists and is to be kept.
    fn output_path(&self, url: &Url) -> Option<String> {
        let options = self.options;
        let name = url
            .target
            .rsplit('/')
            .next()
            .filter(|name| !name.is_empty());
        let path =
            Path::new(options.get("P").unwrap_or_default()).join(name.unwrap_or("index.html"));
        let path = options
            .get("O")
            .map_or(path.display().to_string(), Into::into);
        let exists = |path: &String| Path::new(path).exists();
        if exists(&path) && (options.has("no-clobber") || options.all("n").contains(&"c")) {
            self.log(&format!("File '{path}' already there; not retrieving.\n\n"));
            None
        } else if !exists(&path) || options.has("O") || options.has("c") {
            Some(path)
        } else {
            (1..u32::MAX)
                .map(|number| format!("{path}.{number}"))
                .find(|path| !exists(path))
        }
    }

    fn request(&self, mut url: Url) -> Request {
        let (options, mut headers) = (self.options, Headers::default());
        if let Some(user) = super::take_credentials(&mut url) {
            headers.add(
                "Authorization",
                &format!("Basic {}", go::base64::encode(user)),
            );
        }
        headers.add("Host", &url.authority);
        headers.add(
            "User-Agent",
            options.get("U").unwrap_or(&format!("Wget/{VERSION}")),
        );
        headers.add("Accept", "*/*");
        let method = if options.has("post-data") {
            headers.add("Content-Type", "application/x-www-form-urlencoded");
            "POST"
        } else if options.has("spider") {
            self.log("Spider mode enabled. Check if remote file exists.\n");
            "HEAD"
        } else {
            "GET"
        };
        let body = options.get("post-data").unwrap_or_default().into();
        let mut request = Request {
            url,
            method: method.into(),
            headers,
            body,
        };
        request.override_headers(&options.all("header"));
        request
    }

    /// Retries after timeouts and broken connections.
    fn send(&self, request: &Request) -> Result<Response, u8> {
        let (url, host) = (&request.url, request.url.host_and_port().0);
        for attempt in 1..=u16::MAX {
            let label = if attempt > 1 {
                format!("(try:{attempt:2})  ")
            } else {
                String::new()
            };
            self.log(&format!("--{}--  {label}{url}\n", now("%F %T")));
            match self
                .client
                .send(request, &mut |step| self.log(&describe(&step, host)))
            {
                Ok(response) => return Ok(response),
                Err(Failure::Connect(error)) if is_timeout(&error) => {}
                Err(Failure::Connect(error)) if self.is_brief => {
                    return Err(self.fail(NETWORK, &failure_message(&error)));
                }
                Err(Failure::Connect(_)) => return Err(NETWORK),
                Err(Failure::Transfer(error)) if error.kind() == io::ErrorKind::UnexpectedEof => {
                    self.log("No data received.\n")
                }
                Err(Failure::Transfer(error)) => self.log(&format!(
                    "Read error ({}) in headers.\n",
                    error_reason(&error)
                )),
                Err(Failure::UnknownHost | Failure::ResolveTimeout) => {
                    self.log(super::offline_note(&request.url.to_string()));
                    return Err(self.fail(
                        NETWORK,
                        &format!("wget: unable to resolve host address '{host}'"),
                    ));
                }
                Err(Failure::Tls(failure)) => return Err(self.fail_tls(failure, host)),
            }
            if attempt == self.tries {
                break;
            }
            self.log("Retrying.\n\n");
            std::thread::sleep(Duration::from_secs(
                attempt.min(self.max_pause_seconds).into(),
            ));
        }
        self.log("Giving up.\n\n");
        Err(NETWORK)
    }

    fn fail_tls(&self, failure: tls::Failure, host: &str) -> u8 {
        let unverified = |reason| {
            let advice = format!("To connect to {host} insecurely, use `--no-check-certificate'.");
            self.fail(
                CERTIFICATE,
                &format!("ERROR: cannot verify {host}'s certificate: {reason}\n{advice}"),
            )
        };
        let cause = match failure {
            tls::Failure::Untrusted(reason) => return unverified(reason),
            tls::Failure::WrongName(_) => return unverified("it is for another host"),
            tls::Failure::CaFile(path) => format!("ERROR: Failed to open cert {path}."),
            tls::Failure::Identity(reason) => reason,
            tls::Failure::NoVersion => "no protocols available".into(),
            tls::Failure::Handshake(error) => error_reason(&error),
        };
        self.fail(
            NETWORK,
            &format!("{cause}\nUnable to establish SSL connection."),
        )
    }

    fn show_head(&self, response: &Response) {
        let status = format!("{} {}", response.status, response.reason);
        if !self.options.has("S") {
            return self.log(&format!("{status}\n"));
        }
        self.log("\n");
        eprintln!("  HTTP/1.1 {status}");
        for (name, value) in &response.headers.0 {
            eprintln!("  {name}: {value}");
        }
    }

    fn save(
        &self,
        url: &Url,
        response: &mut Response,
        path: &str,
        appends: bool,
    ) -> Result<(), u8> {
        let length = Some(response.headers.get("Content-Length")).filter(|text| !text.is_empty());
        let kind = response
            .headers
            .get("Content-Type")
            .split(';')
            .next()
            .unwrap_or_default();
        self.log(&format!(
            "Length: {} [{kind}]\n",
            length.unwrap_or("unspecified")
        ));
        if self.options.has("spider") {
            self.log("Remote file exists.\n\n");
            return Ok(());
        }
        let unwritable = |error| self.fail(FILE_IO, &format!("{path}: {}", strerror(&error)));
        self.options
            .get("P")
            .map_or(Ok(()), fs::create_dir_all)
            .map_err(unwritable)?;
        let mut output = super::open(path, appends && self.options.has("O")).map_err(unwritable)?;
        let (name, result) = match path {
            "-" => ("STDOUT", "written to stdout".into()),
            _ => (path, format!("'{path}' saved")),
        };
        self.log(&format!("Saving to: '{name}'\n"));
        let (started, mut size) = (Instant::now(), 0);
        loop {
            let bytes = read_some(&mut response.body).map_err(|error| {
                self.fail(
                    NETWORK,
                    &format!("Read error at byte {size} ({}).", error_reason(&error)),
                )
            })?;
            if bytes.is_empty() {
                break;
            }
            output
                .write_all(&bytes)
                .and_then(|()| output.flush())
                .map_err(unwritable)?;
            size += bytes.len();
        }
        let (time, speed) = (
            now("%F %T"),
            size as f64 / started.elapsed().as_secs_f64() / 1024.0,
        );
        self.log(&format!(
            "\n{time} ({speed:.0} KB/s) - {result} [{size}/{size}]\n\n"
        ));
        if self.is_brief && !self.options.has("q") {
            eprintln!("{time} URL:{url} [{size}/{size}] -> \"{path}\" [1]");
        }
        Ok(())
    }
}

fn error_reason(error: &io::Error) -> String {
    match is_timeout(error) {
        true => "Connection timed out".into(),
        false => tls::describe(error).unwrap_or_else(|| strerror(error)),
    }
}

fn failure_message(error: &io::Error) -> String {
    format!("failed: {}.", error_reason(error))
}

fn describe(step: &Step<'_>, host: &str) -> String {
    let is_name = host.parse::<IpAddr>().is_err();
    match step {
        Step::Resolved(addresses) if is_name => {
            let ips: Vec<_> = addresses.iter().map(|at| at.ip().to_string()).collect();
            format!("Resolving {host} ({host})... {}\n", ips.join(", "))
        }
        Step::Connecting(at) if is_name => format!(
            "Connecting to {host} ({host})|{}|:{}... ",
            at.ip(),
            at.port()
        ),
        Step::Connecting(address) => format!("Connecting to {address}... "),
        Step::NotConnected(_, error) => failure_message(error) + "\n",
        Step::Connected(_) => "connected.\n".into(),
        Step::Sending => "HTTP request sent, awaiting response... ".into(),
        Step::Resolved(_) | Step::Secured(_) => String::new(),
    }
}
