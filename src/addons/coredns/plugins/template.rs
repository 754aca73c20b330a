//! The plugin `template`: builds responses from Go templates.

use std::sync::Arc;

use go::template::Template;
use regex_lite::Regex;
use serde_json::{Map, Value, json};
use simple_dns::RCODE;

use super::{BlockSettings, GlobalSettings, OptionalPlugin};
use crate::chain::{Failure, Next, Pending, Plugin, Request};
use crate::corefile::{self, Directive, Result};
use crate::message::{Message, RCODES};
use crate::name;
use crate::record::{self, A, AAAA, ANY, CNAME, Record};

struct Rule {
    zones: Vec<String>,
    kind: u16,
    patterns: Vec<Regex>,
    /// Each with the name of its section.
    records: Vec<(String, Template)>,
    rcode: RCODE,
    fallthrough: Vec<String>,
}

struct Templates(Vec<Rule>);

pub(crate) fn set_up(
    uses: &[Directive],
    site: &mut BlockSettings,
    _: &mut GlobalSettings,
) -> OptionalPlugin {
    let rules = uses
        .iter()
        .map(|directive| Rule::parse(directive, &site.zones));
    Ok(Some(Arc::new(Templates(rules.collect::<Result<_>>()?))))
}

impl Rule {
    fn parse(directive: &Directive, zones: &[String]) -> Result<Self> {
        let text = match directive.words()[1..] {
            ["IN" | "ANY", kind, ..] => kind,
            [] | ["IN" | "ANY"] => return Err(directive.arg_count_error()),
            [class @ ("CH" | "CS" | "HS" | "NONE"), ..] => {
                return Err(corefile::unsupported(class));
            }
            [class, ..] => return Err(directive.error(&format!("invalid query class {class}"))),
        };
        let kind = record::parse_type(text).filter(|kind| record::type_name(*kind) == text);
        let mut rule = Self {
            zones: corefile::zones(&directive.args[2..], zones),
            kind: kind.ok_or_else(|| directive.error(&format!("invalid RR class {text}")))?,
            patterns: Vec::new(),
            records: Vec::new(),
            rcode: RCODE::NoError,
            fallthrough: Vec::new(),
        };
        directive
            .options
            .iter()
            .try_for_each(|option| rule.set_option(option))?;
        if rule.patterns.is_empty() {
            rule.patterns.extend(Regex::new(".*"));
        }
        Ok(rule)
    }

    fn set_option(&mut self, option: &Directive) -> Result<()> {
        match option.words()[..] {
            ["match", _, ..] => {
                for text in &option.args {
                    let invalid = |error| {
                        option.error(&format!(
                            "could not parse regex: {text}, error parsing regexp: {error}"
                        ))
                    };
                    let pattern = kube_api::pattern::compile(text);
                    self.patterns.push(pattern.map_err(invalid)?);
                }
            }
            [section @ ("answer" | "authority" | "additional"), _, ..] => {
                for text in &option.args {
                    let template = Template::parse(text).map_err(|error| {
                        let error = error.to_string().replacen("output", section, 1);
                        option.error(&format!("could not compile template: {text}, {error}"))
                    })?;
                    self.records.push((section.into(), template));
                }
            }
            ["rcode", text] | ["rcode", text, "}"] => {
                match RCODES.iter().position(|name| *name == text) {
                    Some(number) => self.rcode = (number as u16).into(),
                    None => return Err(option.error(&format!("unknown rcode {text}"))),
                }
            }
            ["fallthrough", ..] => self.fallthrough = option.zones_or_root(),
            // Obsolete, and ignored by CoreDNS too.
            ["upstream", ..] => {}
            ["ederror", ..] => return Err(option.unsupported_option()),
            _ => return Err(option.arg_count_error_after(&option.name)),
        }
        Ok(())
    }

    /// What the templates can refer to; `None` if no pattern matches.
    fn data(&self, request: &Request, zone: &str) -> Option<Value> {
        let name = request.name();
        let (pattern, found) = self
            .patterns
            .iter()
            .find_map(|pattern| Some((pattern, pattern.captures(&name)?)))?;
        let texts: Vec<_> = found
            .iter()
            .map(|group| group.map_or("", |group| group.as_str()))
            .collect();
        let mut groups = Map::new();
        for (index, group) in pattern.capture_names().enumerate() {
            groups.insert(index.to_string(), texts[index].into());
            groups.extend(group.map(|group| (group.into(), texts[index].into())));
        }
        let kind = if request.query.kind == ANY {
            self.kind
        } else {
            request.query.kind
        };
        Some(json!({
            "Zone": zone, "Name": name, "Class": "IN", "Type": record::type_name(kind),
            "Regex": pattern.as_str(), "Match": texts, "Group": groups,
            "Question": {"Name": request.query.name}, "Remote": request.client.ip().to_string(),
        }))
    }

    async fn answer(
        &self,
        data: Value,
        request: &Request,
        next: Next<'_>,
    ) -> std::result::Result<Message, Failure> {
        if self.rcode == RCODE::ServerFailure {
            return Err(self.rcode.into());
        }
        let mut reply = request.query.answer(Vec::new());
        reply.rcode = self.rcode;
        for (section, template) in &self.records {
            let mut line = String::new();
            template
                .render(&data, false, &mut line)
                .map_err(|error| error.to_string())?;
            let record = Record::parse(&line)
                .ok_or_else(|| format!("dns: bad or unsupported record: {}", go::quote(&line)))?;
            match section.as_str() {
                "authority" => reply.authority.push(record),
                "additional" => reply.additional.push(record),
                _ => {
                    reply.answers.push(record.clone());
                    if matches!((request.query.kind, record.kind()), (A | AAAA, CNAME))
                        && let Some(target) = request.for_alias(&record.text())
                    {
                        reply
                            .answers
                            .extend(next.server.answer(&target).await.answers);
                    }
                }
            }
        }
        Ok(reply)
    }
}

impl Plugin for Templates {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a> {
        let (name, kind) = (request.name(), request.query.kind);
        for rule in self
            .0
            .iter()
            .filter(|rule| kind == ANY || [kind, ANY].contains(&rule.kind))
        {
            let Some(zone) = name::closest_zone(&name, &rule.zones) else {
                continue;
            };
            if let Some(data) = rule.data(request, zone) {
                return Box::pin(rule.answer(data, request, next));
            } else if name::closest_zone(&name, &rule.fallthrough).is_none() {
                return Box::pin(async { Err(RCODE::ServerFailure.into()) });
            }
        }
        next.serve(request)
    }
}
