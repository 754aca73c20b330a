//! `playground`: starts or resumes a cluster without tasks.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal as _};

use engine::{course::catalog::SearchPath, run::request::LabRequest, state::session::Session};
use lab_format::playground::{self, DEFAULT_NAME};
use lab_format::{LoadError, diagnostic::Diagnostic};

use crate::args::{Playground, Shape};
use crate::error::Error;

pub(crate) fn run(args: Playground) -> Result<u8, Error> {
    let mut mode = args.mode;
    let is_script = !io::stdin().is_terminal() && !mode.browser;
    let name = match args.name {
        Some(name) => name,
        None if is_script && !mode.resume && !mode.again => {
            mode.discard = true;
            format!("throwaway-{}", std::process::id()).parse()?
        }
        None => DEFAULT_NAME.parse()?,
    };
    let request = LabRequest {
        dir: playground::dir(&name),
        given: keys(&args.shape),
        ..LabRequest::default()
    };
    let saved = Session::at(&engine::host::home()?, &name).load().ok();
    let is_taken = saved.as_ref().is_some_and(|it| it.lab_dir != request.dir);
    if is_taken || SearchPath::trusted().lab(&name).is_some() {
        let message = format!("`{name}` is the name of a lab; give the playground another");
        return Err(Error::Usage(message));
    }
    let is_replaced = mode.again || mode.discard && is_script && !mode.resume;
    if let Some(saved) = saved.filter(|saved| saved.ready && !is_replaced) {
        if !request.given.is_empty() && request.given != saved.given {
            return Err(Error::Usage(format!(
                "`{name}` exists with other options: leave them out to resume it, use --again to \
                 replace it, or choose another name"
            )));
        }
        mode.resume = true;
    }
    super::start::start(request, mode).map_err(|error| match error {
        Error::Load(LoadError::Invalid(mistakes)) => {
            Error::Usage(Vec::from_iter(mistakes.iter().map(describe)).join("\n"))
        }
        other => other,
    })
}

/// The flags as keys of a `lab.toml`. Their values are the same in JSON and in TOML.
fn keys(shape: &Shape) -> BTreeMap<String, String> {
    let mut flags = serde_json::json!(shape);
    if shape.control_planes > Some(1) {
        flags["control_plane_endpoint"] = true.into();
    }
    let all = flags.as_object().into_iter().flatten();
    all.filter(|(_, value)| !value.is_null())
        .map(|(flag, value)| match flag.as_str() {
            "etcd_version" => ("lab.etcd".into(), value.to_string()),
            _ => (format!("cluster.{flag}"), value.to_string()),
        })
        .collect()
}

/// A mistake in those keys, with the flag that has caused it.
fn describe(mistake: &Diagnostic) -> String {
    let line = mistake.text().lines().nth(mistake.line() - 1);
    let (key, _) = line.and_then(|it| it.split_once(' ')).unwrap_or_default();
    let flag = key.strip_prefix("cluster.").unwrap_or("etcd_version");
    format!("--{flag}: {mistake}; {}", mistake.label).replace('_', "-")
}
