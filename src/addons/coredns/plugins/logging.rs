//! The plugins `errors` and `log`.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::{BlockSettings, GlobalSettings, OptionalPlugin, require_single_use};
use crate::chain::{Failure, Next, Pending, Plugin, Request};
use crate::corefile::{self, Directive, Result};
use crate::message::{MAX_BYTES, Message, rcode_name};
use crate::{name, record::type_name};

const COMMON: &str = "{remote}:{port} - {>id} \"{type} {class} {name} {proto} {size} {>do} \
    {>bufsize}\" {rcode} {>rflags} {rsize} {duration}";

pub(crate) fn errors(
    uses: &[Directive],
    _: &mut BlockSettings,
    _: &mut GlobalSettings,
) -> OptionalPlugin {
    match uses[0].words()[1..] {
        [] | ["stdout"] => {}
        [file] => return Err(uses[0].error(&format!("invalid log file: {file}"))),
        _ => return Err(uses[0].arg_count_error()),
    }
    if let Some(option @ Directive { location, name, .. }) = uses[0].options.first() {
        return Err(match name.as_str() {
            "consolidate" | "stacktrace" => option.unsupported_option(),
            _ => format!(
                "{location} - Syntax error: Unexpected token '{name}', expecting 'Unknown field {name}'"
            ),
        });
    }
    require_single_use(uses)?;
    Ok(Some(Arc::new(Errors)))
}

struct Errors;

impl Plugin for Errors {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a> {
        Box::pin(async move {
            let outcome = next.serve(request).await;
            if let Err(Failure {
                rcode,
                error: Some(error),
            }) = &outcome
            {
                let (name, kind) = (request.name(), type_name(request.query.kind));
                println!(
                    "[ERROR] plugin/errors: {} {name} {kind}: {error}",
                    *rcode as u16
                );
            }
            outcome
        })
    }
}

struct Rule {
    zones: Vec<String>,
    format: String,
    /// Empty means all.
    classes: Vec<String>,
}

struct Log(Vec<Rule>);

pub(crate) fn log(
    uses: &[Directive],
    _: &mut BlockSettings,
    _: &mut GlobalSettings,
) -> OptionalPlugin {
    Ok(Some(Arc::new(Log(uses
        .iter()
        .map(rule)
        .collect::<Result<_>>()?))))
}

fn rule(directive: &Directive) -> Result<Rule> {
    let (zones, format) = match &directive.args[..] {
        [zones @ .., format] if !zones.is_empty() && format.contains('{') => {
            (zones, format.as_str())
        }
        zones => (zones, COMMON),
    };
    let mut classes = Vec::new();
    for option in &directive.options {
        let ["class", _, ..] = option.words()[..] else {
            return Err(option.option_error("class", ""));
        };
        for class in &option.args {
            if !matches!(class.as_str(), "all" | "success" | "denial" | "error") {
                return Err(format!("invalid Class: {class}"));
            }
            classes.push(class.clone());
        }
    }
    Ok(Rule {
        zones: corefile::zones(zones, &[".".into()]),
        format: format
            .replace("{combined}", "{common} \"{>opcode}\"")
            .replace("{common}", COMMON),
        classes,
    })
}

impl Plugin for Log {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a> {
        let Some(rule) = self
            .0
            .iter()
            .find(|rule| name::closest_zone(&request.name(), &rule.zones).is_some())
        else {
            return next.serve(request);
        };
        Box::pin(async move {
            let began = Instant::now();
            let outcome = next.serve(request).await;
            let reply = match &outcome {
                Ok(reply) => reply,
                Err(failure) => &request.query.reply(failure.rcode),
            };
            if rule.classes.is_empty()
                || rule
                    .classes
                    .iter()
                    .any(|class| class == "all" || class == reply.response_class())
            {
                println!(
                    "[INFO] {}",
                    expand(&rule.format, request, reply, began.elapsed())
                );
            }
            outcome
        })
    }
}

fn expand(format: &str, request: &Request, reply: &Message, took: Duration) -> String {
    let query = &request.query;
    let values: [(&str, &dyn ToString); 15] = [
        ("{remote}", &request.client.ip()),
        ("{port}", &request.client.port()),
        ("{>id}", &query.id),
        ("{>opcode}", &0),
        ("{type}", &type_name(query.kind)),
        ("{class}", &"IN"),
        ("{proto}", &request.protocol()),
        ("{size}", &query.encode(MAX_BYTES).len()),
        ("{>do}", &query.wants_dnssec()),
        ("{>bufsize}", &request.limit_bytes()),
        ("{rcode}", &rcode_name(reply.rcode)),
        ("{>rflags}", &reply.flag_names().join(",")),
        ("{rsize}", &reply.encode(MAX_BYTES).len()),
        ("{duration}", &format!("{}s", took.as_secs_f64())),
        ("{name}", &request.name()),
    ];
    values.iter().fold(format.into(), |line, (key, value)| {
        line.replace(key, &value.to_string())
    })
}
