//! Template evaluation (`text/template/exec.go`).

use super::TemplateError;
use super::functions::{call, is_true};
use super::parse::{Kind, Node, Operand, Pipeline};
use crate::fmt::verb_v;
use serde_json::Value;

/// A value, or Go's "no value".
pub(super) type MaybeValue = Option<Value>;

/// Whether a range continues.
#[derive(PartialEq)]
enum Flow {
    On,
    Break,
    Continue,
}

struct State<'o> {
    lenient: bool,
    variables: Vec<(String, MaybeValue)>,
    out: &'o mut String,
}

pub(super) fn run(
    nodes: &[Node],
    value: &Value,
    lenient: bool,
    out: &mut String,
) -> Result<(), TemplateError> {
    let dot = Some(value.clone());
    let mut state = State {
        lenient,
        variables: vec![("$".to_owned(), dot.clone())],
        out,
    };
    state.nodes(nodes, &dot).map(drop)
}

/// An error at a word.
fn fail<T>(at: &Operand, text: &str, why: impl std::fmt::Display) -> Result<T, TemplateError> {
    Err(TemplateError(format!(
        "{}: executing \"output\" at <{text}>: {why}",
        at.place
    )))
}

impl State<'_> {
    fn nodes(&mut self, nodes: &[Node], dot: &MaybeValue) -> Result<Flow, TemplateError> {
        let known = self.variables.len();
        for node in nodes {
            let flow = match node {
                Node::Text(text) => {
                    self.out.push_str(text);
                    Flow::On
                }
                Node::Action(pipeline) => {
                    let value = self.pipeline(pipeline, dot)?;
                    if pipeline.variables.is_empty() {
                        let shown = value.as_ref().map(verb_v);
                        self.out.push_str(shown.as_deref().unwrap_or("<no value>"));
                    }
                    Flow::On
                }
                Node::Branch {
                    moves,
                    condition,
                    then,
                    otherwise,
                } => {
                    let outside = self.variables.len();
                    let value = self.pipeline(condition, dot)?;
                    let flow = match is_true(&value) {
                        true if *moves => self.nodes(then, &value)?,
                        true => self.nodes(then, dot)?,
                        false => self.nodes(otherwise, dot)?,
                    };
                    self.variables.truncate(outside);
                    flow
                }
                Node::Range {
                    over,
                    body,
                    otherwise,
                } => self.range(over, body, otherwise, dot)?,
                Node::Break => Flow::Break,
                Node::Continue => Flow::Continue,
            };
            if flow != Flow::On {
                self.variables.truncate(known);
                return Ok(flow);
            }
        }
        // A variable ends with the block that declares it.
        self.variables.truncate(known);
        Ok(Flow::On)
    }

    fn range(
        &mut self,
        over: &Pipeline,
        body: &[Node],
        otherwise: &[Node],
        dot: &MaybeValue,
    ) -> Result<Flow, TemplateError> {
        let bare = Pipeline {
            variables: Vec::new(),
            ..over.clone()
        };
        let pairs: Vec<(Value, Value)> = match self.pipeline(&bare, dot)? {
            None => Vec::new(),
            Some(Value::Array(items)) => (0_u64..).map(Value::from).zip(items).collect(),
            Some(Value::Object(map)) => {
                let entries = map.into_iter();
                entries.map(|(k, v)| (Value::from(k), v)).collect()
            }
            Some(other) => match (other.as_u64(), over.commands.last()) {
                (Some(count), _) => (0..count).map(|n| (n.into(), n.into())).collect(),
                (None, Some(words)) => {
                    let why = format!("range can't iterate over {}", verb_v(&other));
                    return fail(&words[0], &words[0].text, why);
                }
                (None, None) => Vec::new(),
            },
        };
        if pairs.is_empty() {
            return self.nodes(otherwise, dot);
        }
        for (key, value) in pairs {
            let outside = self.variables.len();
            let item = Some(value).filter(|value| !value.is_null());
            match over.variables.as_slice() {
                [one] => self.set(one, item.clone(), over.assigns),
                [first, second] => {
                    self.set(first, Some(key), over.assigns);
                    self.set(second, item.clone(), over.assigns);
                }
                _ => {}
            }
            let flow = self.nodes(body, &item)?;
            self.variables.truncate(outside);
            if flow == Flow::Break {
                break;
            }
        }
        Ok(Flow::On)
    }

    fn set(&mut self, name: &str, value: MaybeValue, assigns: bool) {
        let mut known = self.variables.iter_mut().rev();
        match known.find(|(known, _)| assigns && known == name) {
            Some((_, old)) => *old = value,
            None => self.variables.push((name.to_owned(), value)),
        }
    }

    fn pipeline(
        &mut self,
        pipeline: &Pipeline,
        dot: &MaybeValue,
    ) -> Result<MaybeValue, TemplateError> {
        let mut value = None;
        for (at, words) in pipeline.commands.iter().enumerate() {
            let last = (at > 0).then_some(value);
            value = self.command(words, dot, last)?;
            value = value.filter(|value| !value.is_null());
        }
        for name in &pipeline.variables {
            self.set(name, value.clone(), pipeline.assigns);
        }
        Ok(value)
    }

    /// `last` is the result of the previous command in the pipeline.
    fn command(
        &mut self,
        words: &[Operand],
        dot: &MaybeValue,
        last: Option<MaybeValue>,
    ) -> Result<MaybeValue, TemplateError> {
        let (first, rest) = (&words[0], &words[1..]);
        let Kind::Function(name) = &first.kind else {
            if !rest.is_empty() || last.is_some() {
                let why = format!("can't give argument to non-function {}", first.text);
                return fail(first, &first.text, why);
            }
            return self.operand(first, dot);
        };
        let mut args = Vec::new();
        for word in rest {
            let value = self.operand(word, dot)?;
            // These short-circuit.
            let decided =
                matches!(name.as_str(), "and" | "or") && is_true(&value) == (name == "or");
            args.push(value);
            if decided {
                return Ok(args.pop().flatten());
            }
        }
        args.extend(last);
        call(name, args).or_else(|why| {
            let texts: Vec<&str> = words.iter().map(|word| word.text.as_str()).collect();
            fail(
                first,
                &texts.join(" "),
                format!("error calling {name}: {why}"),
            )
        })
    }

    fn operand(&mut self, word: &Operand, dot: &MaybeValue) -> Result<MaybeValue, TemplateError> {
        let mut value = match &word.kind {
            Kind::Dot => dot.clone(),
            Kind::Literal(value) => Some(value.clone()),
            Kind::Variable(name) => {
                let mut known = self.variables.iter().rev();
                known
                    .find(|(known, _)| known == name)
                    .and_then(|(_, value)| value.clone())
            }
            Kind::Function(_) => self.command(std::slice::from_ref(word), dot, None)?,
            Kind::Pipeline(inner) => self.pipeline(inner, dot)?,
        };
        for field in &word.fields {
            value = match value {
                None if self.lenient => None,
                None => {
                    let why = format!("nil data; no entry for key {field:?}");
                    return fail(word, &word.text, why);
                }
                Some(Value::Object(mut map)) => match map.remove(field) {
                    None if !self.lenient => {
                        let why = format!("map has no entry for key {field:?}");
                        return fail(word, &word.text, why);
                    }
                    found => found,
                },
                Some(Value::Null) => {
                    let why = format!("nil pointer evaluating interface {{}}.{field}");
                    return fail(word, &word.text, why);
                }
                Some(_) => {
                    let why = format!("can't evaluate field {field} in type interface {{}}");
                    return fail(word, &word.text, why);
                }
            };
        }
        Ok(value)
    }
}
