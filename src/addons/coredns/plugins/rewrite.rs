//! The plugin `rewrite`, with rules for names and types.

use std::sync::Arc;

use regex_lite::Regex;

use super::{BlockSettings, GlobalSettings, OptionalPlugin};
use crate::chain::{Next, Pending, Plugin, Request};
use crate::corefile::{Directive, Result, unsupported};
use crate::name::{self, normalize};
use crate::record::{self, Record};

#[derive(Clone)]
enum Pattern {
    Exact(String),
    Prefix(String),
    Suffix(String),
    Substring(String),
    /// A name and those below it.
    Zone(String),
    Regex(Regex),
}

/// A pattern and its replacement.
#[derive(Clone)]
struct Edit(Pattern, String);

impl Edit {
    fn regex(from: &str, to: &str) -> Result<Self> {
        let regex = kube_api::pattern::compile(from)
            .map_err(|_| format!("invalid regex matching pattern: {from}"))?;
        if (0..=100)
            .filter(|group| to.contains(&format!("{{{group}}}")))
            .count()
            >= regex.captures_len()
        {
            return Err(format!(
                "the rewrite regex pattern ({to}) uses more subexpressions than its corresponding \
                 matching regex pattern ({from})"
            ));
        }
        Ok(Self(Pattern::Regex(regex), normalize(to)))
    }

    /// `None` if the name doesn't match.
    fn apply(&self, name: &str) -> Option<String> {
        let to = &self.1;
        match &self.0 {
            Pattern::Exact(from) => (name == from).then(|| to.clone()),
            Pattern::Prefix(from) => Some(format!("{to}{}", name.strip_prefix(from)?)),
            Pattern::Zone(from) if !name::is_in_zone(name, from) => None,
            Pattern::Suffix(from) | Pattern::Zone(from) => {
                Some(format!("{}{to}", name.strip_suffix(from)?))
            }
            Pattern::Substring(from) => name.contains(from).then(|| name.replace(from, to)),
            Pattern::Regex(regex) => {
                let mut text = to.clone();
                for (index, group) in regex.captures(name)?.iter().enumerate() {
                    text = text.replace(
                        &format!("{{{index}}}"),
                        group.map_or("", |group| group.as_str()),
                    );
                }
                Some(text)
            }
        }
    }
}

/// A change to the records of a response.
#[derive(Clone)]
enum AnswerRewrite {
    Name(Edit),
    Value(Edit),
}

impl AnswerRewrite {
    fn apply(&self, record: &mut Record) -> Option<()> {
        let is_valid = |name: &String| name::syntax_error(name).is_none();
        match self {
            Self::Name(edit) => record.name = edit.apply(&record.name).filter(is_valid)?,
            Self::Value(edit) => {
                let target = record.target_mut()?;
                *target = name::to_wire(&edit.apply(&format!("{target}.")).filter(is_valid)?);
            }
        }
        Some(())
    }
}

enum Rule {
    Name {
        edit: Edit,
        /// Whether the edit is undone in the response.
        is_undone: bool,
        answers: Vec<AnswerRewrite>,
    },
    Type(u16, u16),
}

/// The rules, each with whether the later ones still apply after it has.
struct Rewrite(Vec<(Rule, bool)>);

pub(crate) fn set_up(
    uses: &[Directive],
    _: &mut BlockSettings,
    _: &mut GlobalSettings,
) -> OptionalPlugin {
    Ok(Some(Arc::new(Rewrite(
        uses.iter().map(parse).collect::<Result<_>>()?,
    ))))
}

fn parse(directive: &Directive) -> Result<(Rule, bool)> {
    let mut words = directive.words().split_off(1);
    words.extend(
        directive
            .options
            .iter()
            .flat_map(Directive::words)
            .filter(|word| *word != "}"),
    );
    let mode = words
        .first()
        .ok_or("no rule type specified for rewrite")?
        .to_lowercase();
    let [field, args @ ..] = &words[usize::from(mode == "stop" || mode == "continue")..] else {
        return Err(format!("{mode} rule must begin with a rule type"));
    };
    let kind = |text: &str| {
        record::parse_type(text)
            .ok_or_else(|| format!("invalid type {}", go::quote(&text.to_uppercase())))
    };
    let rule = match (field.to_lowercase().as_str(), args) {
        ("name", [from, to]) => name_rule("exact", from, to, &[])?,
        ("name", [how, from, to, rest @ ..]) => name_rule(&how.to_lowercase(), from, to, rest)?,
        ("name", _) => return Err("too few arguments for a name rule".into()),
        ("type", [from, to]) => Rule::Type(kind(from)?, kind(to)?),
        ("type", _) => return Err("type rules must have exactly two arguments".into()),
        ("answer", _) => return Err("response rewrites must begin with a name rule".into()),
        ("class" | "cname" | "edns0" | "rcode" | "ttl", _) => return Err(unsupported(field)),
        _ => return Err(format!("invalid rule type {}", go::quote(words[0]))),
    };
    Ok((rule, mode == "continue"))
}

fn name_rule(how: &str, from: &str, to: &str, rest: &[&str]) -> Result<Rule> {
    let (is_auto, answers) = answer_rules(how, rest)?;
    let plain = |pattern: fn(String) -> Pattern| Edit(pattern(normalize(from)), normalize(to));
    let edit = match how {
        "exact" => plain(Pattern::Exact),
        "prefix" => plain(Pattern::Prefix),
        "suffix" => plain(Pattern::Suffix),
        "substring" => plain(Pattern::Substring),
        "regex" => Edit::regex(from, to)?,
        _ => {
            return Err(format!(
                "name rule supports only exact, prefix, suffix, substring, and regex name matching, \
                 received: {how}"
            ));
        }
    };
    Ok(Rule::Name {
        edit,
        is_undone: is_auto || how == "exact",
        answers,
    })
}

/// Also returns whether `answer auto` is among them.
fn answer_rules(how: &str, mut words: &[&str]) -> Result<(bool, Vec<AnswerRewrite>)> {
    let rule = format!("for {how} rule");
    match words {
        [] | ["answer", _, ..] => {}
        [_] => return Err(format!("invalid arguments {rule}")),
        _ => {
            return Err(format!(
                "exceeded the number of arguments for a non-answer rule argument {rule}"
            ));
        }
    }
    let (mut is_auto, mut answers) = (false, Vec::new());
    while !words.is_empty() {
        match words.strip_prefix(&["answer"]).unwrap_or(words) {
            ["auto", rest @ ..] => (is_auto, words) = (true, rest),
            [field @ ("name" | "value"), from, to, rest @ ..] => {
                let edit = Edit::regex(from, to)
                    .map_err(|error| format!("{field} answer rule {rule}: {error}"))?;
                answers.push(if *field == "name" {
                    AnswerRewrite::Name(edit)
                } else {
                    AnswerRewrite::Value(edit)
                });
                words = rest;
            }
            [field @ ("name" | "value"), ..] => {
                return Err(format!("{field} answer rule {rule}: 2 arguments required"));
            }
            [other, ..] => {
                return Err(format!(
                    "invalid type {} for answer rule {rule}",
                    go::quote(other)
                ));
            }
            [] => return Err(format!("type missing for answer rule {rule}")),
        }
    }
    if is_auto
        && answers
            .iter()
            .any(|answer| matches!(answer, AnswerRewrite::Name(_)))
    {
        // The typo is CoreDNS's.
        return Err(
            "auto name answer rule cannot be combined with explicit name anwer rules".into(),
        );
    }
    Ok((is_auto, answers))
}

impl Rule {
    /// Returns the changes to make to the response; `None` if the rule doesn't apply.
    fn apply(&self, request: &mut Request) -> Option<Vec<AnswerRewrite>> {
        match self {
            Self::Type(from, to) => (request.query.kind == *from).then(|| {
                request.query.kind = *to;
                Vec::new()
            }),
            Self::Name {
                edit,
                is_undone,
                answers,
            } => {
                let old = request.name();
                request.query.name = edit.apply(&old)?;
                let undo = match edit {
                    _ if !is_undone => return Some(answers.clone()),
                    Edit(Pattern::Suffix(from), to) => {
                        Edit(Pattern::Suffix(to.clone()), from.clone())
                    }
                    _ => Edit(Pattern::Zone(request.name()), old),
                };
                Some(
                    [
                        &[
                            AnswerRewrite::Name(undo.clone()),
                            AnswerRewrite::Value(undo),
                        ],
                        &answers[..],
                    ]
                    .concat(),
                )
            }
        }
    }
}

impl Plugin for Rewrite {
    fn serve<'a>(&'a self, original: &'a Request, next: Next<'a>) -> Pending<'a> {
        Box::pin(async move {
            let (mut request, mut answers) = (original.clone(), Vec::new());
            for (rule, continues) in &self.0 {
                let Some(more) = rule.apply(&mut request) else {
                    continue;
                };
                if name::syntax_error(&request.query.name).is_some() {
                    return Err(
                        format!("invalid name after rewrite: {}", request.query.name).into(),
                    );
                }
                answers.extend(more);
                if !continues {
                    break;
                }
            }
            let mut reply = next.serve(&request).await?;
            (reply.name, reply.kind) = (original.query.name.clone(), original.query.kind);
            for record in reply.records_mut() {
                for answer in answers.iter().rev() {
                    answer.apply(record);
                }
            }
            Ok(reply)
        })
    }
}
