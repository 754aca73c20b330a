//! `curl` and GNU `wget`, for HTTP/1.1 with or without TLS.

mod client;
pub(crate) mod curl;
mod curl_messages;
mod tls;
pub(crate) mod wget;

use std::io::{self, Write};
use std::os::unix::process::CommandExt as _;
use std::{env, fs::File, path::Path, process::Command, time::Duration};

use crate::getopt::Options;
use crate::process::{Outcome, unsupported};
use crate::web::{Response, client::Url};

/// Fails for options and protocols that aren't implemented.
fn parse(program: &'static str, spec: &'static str, args: &[String]) -> Result<Options, String> {
    let options = Options::parse(program, spec, args)?;
    match options
        .operands
        .iter()
        .filter_map(|url| scheme(url))
        .find(|scheme| !matches!(*scheme, "http" | "https"))
    {
        Some(scheme) => Err(unsupported(
            program,
            &format!("{program}: protocol {scheme}"),
        )),
        None => Ok(options),
    }
}

/// Executes the host's program instead. If there is none, it fails with `reason`.
fn defer_to_host(program: &str, args: &[String], reason: &str) -> Outcome {
    let path = Path::new("/usr/bin").join(program);
    if path.canonicalize().ok() != env::current_exe().ok() {
        let _ = Command::new(path).arg0(program).args(args).exec();
    }
    eprintln!("{reason}");
    Ok(2)
}

/// What the lab's mirror has to say about a response.
fn note(response: &Response) -> Option<String> {
    let note = response.headers.get("Kubedrill-Note");
    (!note.is_empty()).then(|| format!("Note: {note}.\n"))
}

/// A note for a URL whose host is unknown, if it looks like a download and not like a Service.
fn offline_note(url: &str) -> &'static str {
    let (host, path) = url
        .trim_start_matches("https://")
        .split_once('/')
        .unwrap_or_default();
    match host.contains('.') && url.starts_with("https://") && !path.is_empty() {
        true => "Note: a lab reaches the internet only if kubedrill is given --online.\n",
        false => "",
    }
}

fn scheme(url: &str) -> Option<&str> {
    let scheme = go::url::split_scheme(url).0?;
    scheme.chars().all(char::is_alphanumeric).then_some(scheme)
}

/// The scheme defaults to `http`, and the path to `/`.
fn parse_url(text: &str) -> Option<Url> {
    let text = text.split('#').next()?;
    let mut url = Url::parse(&format!("{}{text}", scheme(text).map_or("http://", |_| "")))?;
    if !url.target.starts_with('/') {
        url.target.insert(0, '/');
    }
    if let Some(host) = url
        .authority
        .strip_suffix(if url.is_tls { ":443" } else { ":80" })
    {
        url.authority = host.into();
    }
    (url.host_and_port().1 != 0 && !text.contains(char::is_whitespace)).then_some(url)
}

/// The URL that a `Location` header refers to.
fn join(base: &Url, location: &str) -> Option<Url> {
    let origin = format!("{}://{}", base.scheme(), base.authority);
    let directory = base.target.split('?').next()?.rsplit_once('/')?.0;
    parse_url(&match location.as_bytes() {
        [] => return None,
        [b'/', b'/', ..] => format!("{}:{location}", base.scheme()),
        [b'/', ..] => format!("{origin}{location}"),
        _ if scheme(location).is_some() => location.into(),
        _ => format!("{origin}{directory}/{location}"),
    })
}

/// `None` if the option is missing or zero. The error is its value.
fn seconds<'a>(options: &'a Options, name: &str) -> Result<Option<Duration>, &'a str> {
    let text = options.get(name).unwrap_or("0");
    let number = text
        .parse()
        .ok()
        .filter(|number| (0.0..1e9).contains(number));
    Ok(Some(Duration::from_secs_f64(number.ok_or(text)?)).filter(|time| !time.is_zero()))
}

/// Removes and returns the `user:password` of a URL.
fn take_credentials(url: &mut Url) -> Option<String> {
    let host = url.authority.split_off(url.authority.rfind('@')?);
    Some(std::mem::replace(&mut url.authority, host[1..].into()))
}

/// Opens a file for writing; `-` is standard output.
fn open(path: &str, appends: bool) -> io::Result<Box<dyn Write>> {
    Ok(match path {
        "-" => Box::new(io::stdout()),
        _ if appends => Box::new(File::options().create(true).append(true).open(path)?),
        _ => Box::new(File::create(path)?),
    })
}

fn with_dashes(option: &str) -> String {
    format!("{}{option}", if option.len() == 1 { "-" } else { "--" })
}

/// The options of a [`Options::parse`] specification, one per line.
fn list_options(spec: &str) -> String {
    let lines = spec.split(' ').map(|word| {
        let names: Vec<_> = word
            .trim_end_matches('=')
            .split('|')
            .map(with_dashes)
            .collect();
        format!(
            " {}{}",
            names.join(", "),
            if word.ends_with('=') { " VALUE" } else { "" }
        )
    });
    lines.collect::<Vec<_>>().join("\n")
}
