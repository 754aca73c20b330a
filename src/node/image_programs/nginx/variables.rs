//! `$variables` in arguments and log formats.

use super::exchange::Exchange;
use super::syntax::Directive;
use crate::process::{hostname, now};

type Getter = fn(&Exchange<'_>) -> String;

/// Stands for the size of the body in a log line until it is known. Values are escaped, so they
/// can't contain it.
pub(crate) const BODY_SIZE: &str = "\0";
const FAMILIES: [&str; 3] = ["http_", "arg_", "cookie_"];
/// Prefixes of variables that the real nginx has and we lack.
const UNSUPPORTED: &str = "binary_remote_addr bytes_sent connection fastcgi_ gzip_ratio limit_ pipe proxy_port \
    proxy_protocol_ realip_ realpath_root request_body request_completion request_id request_length sent_ ssl_ tcpinfo_ upstream_";

fn getter(name: &str) -> Option<Getter> {
    Some(match name {
        "args" | "query_string" => |x| x.query.clone(),
        "content_length" => |x| x.request.headers.get("Content-Length").into(),
        "content_type" => |x| x.request.headers.get("Content-Type").into(),
        "host" => |x| {
            Some(x.request.host())
                .filter(|host| !host.is_empty())
                .unwrap_or(x.server_name.into())
        },
        "hostname" => |_| hostname(),
        "https" => |x| {
            if x.request.tls_version.is_empty() {
                ""
            } else {
                "on"
            }
            .into()
        },
        "is_args" => |x| if x.query.is_empty() { "" } else { "?" }.into(),
        "msec" => |_| now("%s.%3f"),
        "nginx_version" => |_| super::version(),
        "pid" => |_| std::process::id().to_string(),
        "proxy_add_x_forwarded_for" => |x| match x.request.headers.get("X-Forwarded-For") {
            "" => x.request.peer.ip().to_string(),
            earlier => format!("{earlier}, {}", x.request.peer.ip()),
        },
        "remote_addr" => |x| x.request.peer.ip().to_string(),
        "remote_port" => |x| x.request.peer.port().to_string(),
        "request" => |x| x.request.line.clone(),
        "request_method" => |x| x.method.into(),
        "request_time" => |x| format!("{:.3}", x.request.started.elapsed().as_secs_f64()),
        "request_uri" => |x| x.request.target.clone(),
        "scheme" => |x| x.request.scheme().into(),
        "server_addr" => |x| x.request.local.ip().to_string(),
        "server_name" => |x| x.server_name.into(),
        "server_port" => |x| x.request.local.port().to_string(),
        "server_protocol" => |x| x.request.version.clone(),
        "ssl_protocol" => |x| x.request.tls_version.into(),
        "time_iso8601" => |_| now("%FT%T+00:00"),
        "time_local" => |_| now("%d/%b/%Y:%T +0000"),
        "uri" | "document_uri" => |x| x.uri.clone(),
        // Empty until the exchange sets them.
        "body_bytes_sent" | "proxy_host" | "remote_user" | "status" | "upstream_addr"
        | "upstream_status" => |_| String::new(),
        _ => return None,
    })
}

fn substitute(text: &str, value: &mut dyn FnMut(&str) -> String) -> String {
    let mut parts = text.split('$');
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (name, rest) = match part.strip_prefix('{').and_then(|part| part.split_once('}')) {
            Some(braced) => braced,
            None if part.starts_with(|c: char| c.is_ascii_digit()) => part.split_at(1),
            None => part.split_at(
                part.find(|c: char| !c.is_ascii_alphanumeric() && c != '_')
                    .unwrap_or(part.len()),
            ),
        };
        result += &(value(&name.to_lowercase()) + rest);
    }
    result
}

/// Checks that every variable exists.
pub(crate) fn check(main: &Directive) -> Result<(), String> {
    let (mut pending, mut used, mut defined) = (vec![main], Vec::new(), Vec::new());
    while let Some(directive) = pending.pop() {
        pending.extend(&directive.children);
        if directive.name == "set" {
            defined.push(directive.arg(0).trim_start_matches('$').to_lowercase());
        }
        let patterns = match directive.name.as_str() {
            "location" | "server_name" | "gzip_disable" => usize::MAX,
            "rewrite" => 1,
            _ => 0,
        };
        for arg in directive.args.iter().skip(patterns) {
            substitute(arg, &mut |name| {
                used.push((name.to_owned(), directive));
                String::new()
            });
        }
    }
    let exists = |name: &String| {
        getter(name).is_some()
            || defined.contains(name)
            || name.parse::<u8>().is_ok()
            || FAMILIES.iter().any(|family| name.starts_with(family))
    };
    let Some((name, directive)) = used.iter().rfind(|(name, _)| !exists(name)) else {
        return Ok(());
    };
    let is_real = UNSUPPORTED
        .split(' ')
        .chain(["document_root", "request_filename"])
        .any(|prefix| name.starts_with(prefix));
    Err(if is_real {
        directive.unsupported(&format!("${name}"))
    } else {
        format!("unknown \"{name}\" variable")
    })
}

impl Exchange<'_> {
    fn variable(&self, name: &str) -> String {
        let pair = |list: &str, separator, key: &str| {
            let mut pairs = list
                .split(separator)
                .filter_map(|pair: &str| pair.trim().split_once('='));
            pairs
                .find(|pair| pair.0.eq_ignore_ascii_case(key))
                .unwrap_or_default()
                .1
                .to_owned()
        };
        match (self.variables.get(name), name.split_once('_')) {
            (Some(value), _) => value.clone(),
            (_, Some(("http", header))) => {
                self.request.headers.get(&header.replace('_', "-")).into()
            }
            (_, Some(("arg", key))) => pair(&self.query, '&', key),
            (_, Some(("cookie", key))) => pair(self.request.headers.get("Cookie"), ';', key),
            _ => getter(name).map(|get| get(self)).unwrap_or_default(),
        }
    }

    pub(crate) fn expand(&self, text: &str) -> String {
        substitute(text, &mut |name| self.variable(name))
    }

    pub(crate) fn expand_for_log(&self, format: &str) -> String {
        let escape = |byte: u8| match byte {
            b'"' | b'\\' | ..b' ' | 127.. => format!("\\x{byte:02X}"),
            _ => char::from(byte).into(),
        };
        substitute(format, &mut |name| match self.variable(name).as_str() {
            _ if name == "body_bytes_sent" => BODY_SIZE.into(),
            "" => "-".into(),
            value => value.bytes().map(escape).collect(),
        })
    }
}
