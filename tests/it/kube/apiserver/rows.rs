//! Tables of requests. A row is `METHOD PATH [BODY] [| OPTION]...`; indented lines continue it,
//! and `#` starts a comment line. `LET NAME VALUE` defines `${NAME}`.
//!
//! See [`Request::new`] for the methods. The body is YAML in flow style and is sent as JSON;
//! `raw:TEXT` is sent as it is, with `\n` for a newline, and `base64:DATA` is decoded.
//!
//! | option | meaning |
//! |---|---|
//! | `Name: value` | a header |
//! | `as NAME [GROUP]` | the client certificate; `as` alone sends none |
//! | `show PATH...` | of a success, record only these JSONPaths; `show` alone records no body |
//! | `hide PATH...` | leave out these dotted paths |
//! | `mask REGEX` | replace the matches with `…` |
//! | `save NAME PATH` | define `${NAME}` as a part of the response |
//! | `same PATH VALUE` | record whether that part, before masking, has this value |
//! | `until TEXT` | repeat the request until the answer contains the text |
//! | `events N` | stop reading a watch after N events |
//!
//! An answer has the status, the headers that matter and the body. UIDs, times and resource
//! versions are masked, and `managedFields` is left out unless `show` names it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kube_api::jsonpath::{self, JsonPath};
use regex_lite::Regex;
use serde_json::Value;
use testkit::Transcript;

use crate::support::apiserver::{Request, Response, Server, mask};

/// The text of `apiserver/NAME.rows`.
pub(crate) fn read(name: &str) -> String {
    let root = std::env::var("CARGO_MANIFEST_DIR").unwrap_or(env!("CARGO_MANIFEST_DIR").into());
    let path = format!("{root}/tests/it/kube/apiserver/{name}.rows");
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Sends the requests of a table.
pub(crate) fn run(server: &Server, table: &str) -> Transcript {
    let mut rows: Vec<String> = Vec::new();
    for line in table.lines() {
        match (line.trim(), rows.last_mut()) {
            (text, _) if text.is_empty() || text.starts_with('#') => {}
            (text, Some(row)) if line.starts_with(' ') => *row += &format!(" {text}"),
            (text, _) => rows.push(text.to_owned()),
        }
    }
    let mut variables: Vec<(String, String)> = Vec::new();
    let mut transcript = Transcript::default();
    for row in rows {
        let mut text = row.clone();
        for (name, value) in variables.iter().rev() {
            text = text.replace(&format!("${{{name}}}"), value);
        }
        if let Some((name, value)) = text.strip_prefix("LET ").map(first_word) {
            variables.push((name.into(), value.into()));
            continue;
        }
        let mut parts = text.split(" | ");
        let head = parts.next().unwrap_or_default();
        let options: Vec<_> = parts.map(first_word).collect();
        let (response, answer) = ask(server, &request(head, &options), &options);
        for (name, path) in values(&options, "save").map(first_word) {
            variables.push((name.into(), text_at(&response.json(), path)));
        }
        transcript.add(row, answer);
    }
    transcript
}

type Options<'a> = [(&'a str, &'a str)];

fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

fn values<'a>(options: &'a Options<'a>, name: &'a str) -> impl Iterator<Item = &'a str> {
    let named = options.iter().filter(move |option| option.0 == name);
    named.map(|option| option.1)
}

fn request(head: &str, options: &Options<'_>) -> Request {
    let (method, rest) = first_word(head);
    let (path, body) = first_word(rest);
    let body = match body.split_once(':') {
        _ if body.is_empty() => Vec::new(),
        Some(("raw", text)) => text.replace("\\n", "\n").into(),
        Some(("base64", data)) => STANDARD.decode(data).expect("base64"),
        _ => match go::yaml::parse_one(body) {
            Ok(value) => value.to_string().into(),
            Err(error) => panic!("{head}: {error}"),
        },
    };
    let mut request = Request::new(method, path, body);
    for &(name, value) in options {
        match (name, name.strip_suffix(':')) {
            (_, Some(header)) => request.headers.push((header.into(), value.into())),
            ("as", _) => request.user = value.into(),
            ("show" | "hide" | "mask" | "save" | "same" | "until" | "events", _) => {}
            _ => panic!("{head}: unknown option {name}"),
        }
    }
    request
}

fn ask(server: &Server, request: &Request, options: &Options<'_>) -> (Response, String) {
    let events = values(options, "events").next();
    let lines = events.map_or(usize::MAX, |count| count.parse().expect("a number"));
    let polled = testkit::poll(|| {
        let response = server.send_for_lines(request, lines);
        let directory = server.file("").display().to_string();
        let answer = describe(&response, options).replace(&directory, "");
        match values(options, "until").all(|text| answer.contains(text)) {
            true => Ok((response, answer)),
            false => Err(Box::new((response, answer))),
        }
    });
    // After a timeout, the comparison shows the wrong answer.
    polled.unwrap_or_else(|last| *last)
}

/// A response as it is recorded. `options` are those of a row, such as `("show", "spec")`.
pub(crate) fn describe(response: &Response, options: &Options<'_>) -> String {
    let mut lines = vec![response.status.to_string()];
    for name in ["content-type", "retry-after", "warning"] {
        for value in response.headers.get_all(name) {
            let value = String::from_utf8_lossy(value.as_bytes());
            if value != "application/json" && !value.contains(kube_api::ignored::NO_EFFECT) {
                lines.push(format!("{name}: {value}"));
            }
        }
    }
    let show = values(options, "show").next();
    let show = show.filter(|_| response.status < 300);
    let documents = serde_json::Deserializer::from_slice(&response.body).into_iter();
    match documents.collect::<Result<Vec<Value>, _>>() {
        Ok(documents) => {
            for document in documents {
                describe_document(document, show, options, &mut lines);
            }
        }
        Err(_) if show == Some("") => {}
        Err(_) => lines.push(String::from_utf8_lossy(&response.body).into()),
    }
    let mut text = mask(&lines.join("\n"));
    for pattern in values(options, "mask") {
        let pattern = Regex::new(pattern).expect("a regular expression");
        text = pattern.replace_all(&text, "…").into();
    }
    text
}

fn describe_document(
    mut document: Value,
    show: Option<&str>,
    options: &Options<'_>,
    lines: &mut Vec<String>,
) {
    for (path, value) in values(options, "same").map(first_word) {
        let same = text_at(&document, path) == value;
        lines.push(format!("same {path}: {same}"));
    }
    for path in values(options, "hide").flat_map(str::split_whitespace) {
        kube_api::object::remove(&mut document, path);
    }
    if !show.is_some_and(|paths| paths.contains("managedFields")) {
        remove_managed_fields(&mut document);
    }
    // Their order depends on whether two writes happened in the same second.
    if let Some(Value::Array(entries)) = document.pointer_mut("/metadata/managedFields") {
        let key = ["operation", "manager", "subresource", "apiVersion"];
        entries.sort_by_key(|entry| key.map(|field| entry[field].to_string()));
    }
    let Some(paths) = show else {
        return lines.push(document.to_string());
    };
    for path in paths.split_whitespace() {
        let found = find(&document, path);
        lines.extend(found.iter().map(|value| format!("{path}: {value}")));
    }
}

fn remove_managed_fields(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.remove("managedFields");
            fields.values_mut().for_each(remove_managed_fields);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_managed_fields),
        _ => {}
    }
}

fn find(document: &Value, path: &str) -> Vec<Value> {
    let path = JsonPath::parse(&format!("{{.{path}}}")).expect("a JSONPath");
    let found = path.allow_missing_keys(true).find(document);
    found.unwrap_or_default().concat()
}

fn text_at(document: &Value, path: &str) -> String {
    find(document, path).iter().map(jsonpath::to_text).collect()
}
