//! The template parser (`text/template/parse`).

use super::TemplateError;
use super::functions;
use crate::strconv::unescape;
use serde_json::Value;

/// A part of a template.
#[derive(Debug, Clone)]
pub(super) enum Node {
    Text(String),
    Action(Pipeline),
    /// `if` and `with`; the latter moves the dot.
    Branch {
        moves: bool,
        condition: Pipeline,
        then: Vec<Node>,
        otherwise: Vec<Node>,
    },
    Range {
        over: Pipeline,
        body: Vec<Node>,
        otherwise: Vec<Node>,
    },
    Break,
    Continue,
}

/// `$a, $b := command | command`
#[derive(Debug, Clone, Default)]
pub(super) struct Pipeline {
    pub variables: Vec<String>,
    /// `=` instead of `:=`
    pub assigns: bool,
    pub commands: Vec<Vec<Operand>>,
}

/// A word of a command, with its place for errors.
#[derive(Debug, Clone)]
pub(super) struct Operand {
    pub kind: Kind,
    /// `.a.b` behind the word.
    pub fields: Vec<String>,
    /// `1:5`: line from 1, column from 0.
    pub place: String,
    pub text: String,
}

#[derive(Debug, Clone)]
pub(super) enum Kind {
    Dot,
    Literal(Value),
    Variable(String),
    Function(String),
    Pipeline(Pipeline),
}

type Parsed<T> = Result<T, TemplateError>;

/// What ended a list of nodes.
enum Terminator {
    End,
    /// With the keyword behind it: `else if`, `else with`.
    Else(String),
    Eof,
}

pub(super) fn parse(text: &str) -> Parsed<Vec<Node>> {
    let mut parser = Parser {
        text,
        at: 0,
        trims: false,
        variables: vec!["$".to_owned()],
        ranges: 0,
    };
    match parser.nodes()? {
        (nodes, Terminator::Eof) => Ok(nodes),
        (_, Terminator::End) => parser.fail("unexpected {{end}}"),
        (_, Terminator::Else(_)) => parser.fail("unexpected {{else}}"),
    }
}

struct Parser<'t> {
    text: &'t str,
    at: usize,
    /// The last action ended in `-}}`.
    trims: bool,
    variables: Vec<String>,
    /// How many ranges are open.
    ranges: usize,
}

fn is_name(c: char) -> bool {
    c == '_' || c.is_alphanumeric()
}

impl<'t> Parser<'t> {
    fn rest(&self) -> &'t str {
        &self.text[self.at..]
    }

    fn peek(&self) -> Option<char> {
        self.rest().chars().next()
    }

    fn eat(&mut self, word: &str) -> bool {
        let found = self.rest().starts_with(word);
        self.at += if found { word.len() } else { 0 };
        found
    }

    fn skip_spaces(&mut self) {
        let rest = self.rest();
        self.at += rest.len() - rest.trim_start().len();
    }

    fn name(&mut self) -> String {
        let rest = self.rest();
        let length = rest.find(|c| !is_name(c)).unwrap_or(rest.len());
        self.at += length;
        rest[..length].to_owned()
    }

    fn fail<T>(&self, why: impl std::fmt::Display) -> Parsed<T> {
        let line = self.text[..self.at].matches('\n').count() + 1;
        Err(TemplateError(format!("{line}: {why}")))
    }

    fn location(&self, at: usize) -> String {
        let before = &self.text[..at];
        let column = at - before.rfind('\n').map_or(0, |line| line + 1);
        format!("{}:{column}", before.matches('\n').count() + 1)
    }

    /// Whether the action ends here.
    fn at_action_end(&self) -> bool {
        self.rest().starts_with("}}") || self.rest().starts_with("-}}")
    }

    fn close(&mut self) -> Parsed<()> {
        self.skip_spaces();
        self.trims = self.eat("-");
        match self.eat("}}") {
            true => Ok(()),
            false if self.rest().is_empty() => self.fail("unclosed action"),
            false => {
                let c = self.peek().unwrap_or_default();
                self.fail(format!("unexpected {:?} in command", c.to_string()))
            }
        }
    }

    /// Text and actions up to an `end` or `else` that belongs to the enclosing block.
    fn nodes(&mut self) -> Parsed<(Vec<Node>, Terminator)> {
        let known = self.variables.len();
        let mut nodes = Vec::new();
        loop {
            let open = self.rest().find("{{");
            let mut text = &self.rest()[..open.unwrap_or(self.rest().len())];
            self.at += text.len();
            let marked = open.is_some() && self.rest().starts_with("{{- ");
            if std::mem::take(&mut self.trims) {
                text = text.trim_start();
            }
            if marked {
                text = text.trim_end();
            }
            if !text.is_empty() {
                nodes.push(Node::Text(text.to_owned()));
            }
            if open.is_none() {
                return Ok((nodes, Terminator::Eof));
            }
            self.at += if marked { "{{- ".len() } else { "{{".len() };
            if self.rest().trim_start().starts_with("/*") {
                match self.rest().find("*/") {
                    Some(end) => self.at += end + "*/".len(),
                    None => return self.fail("unclosed comment"),
                }
                self.close()?;
                continue;
            }
            self.skip_spaces();
            let start = self.at;
            let word = self.name();
            let node = match word.as_str() {
                "end" | "else" => {
                    self.variables.truncate(known);
                    self.skip_spaces();
                    if word == "end" {
                        self.close()?;
                        return Ok((nodes, Terminator::End));
                    }
                    let next = self.name();
                    if next.is_empty() {
                        self.close()?;
                    }
                    return Ok((nodes, Terminator::Else(next)));
                }
                "if" | "with" => self.branch(word == "with")?,
                "range" => self.range()?,
                "break" | "continue" => {
                    if self.ranges == 0 {
                        return self.fail(format!("{{{{{word}}}}} outside {{{{range}}}}"));
                    }
                    self.close()?;
                    match word.as_str() {
                        "break" => Node::Break,
                        _ => Node::Continue,
                    }
                }
                "define" | "template" | "block" => {
                    return self.fail(format!("{{{{{word}}}}} is not supported here"));
                }
                _ => {
                    self.at = start;
                    let pipeline = self.pipeline(false)?;
                    self.close()?;
                    Node::Action(pipeline)
                }
            };
            nodes.push(node);
        }
    }

    fn branch(&mut self, moves: bool) -> Parsed<Node> {
        let known = self.variables.len();
        let condition = self.pipeline(false)?;
        self.close()?;
        let (then, stop) = self.nodes()?;
        let otherwise = self.else_branch(stop)?;
        self.variables.truncate(known);
        Ok(Node::Branch {
            moves,
            condition,
            then,
            otherwise,
        })
    }

    /// What follows the first part of an `if`, `with` or `range`.
    fn else_branch(&mut self, stop: Terminator) -> Parsed<Vec<Node>> {
        match stop {
            Terminator::End => Ok(Vec::new()),
            Terminator::Eof => self.fail("unexpected EOF"),
            Terminator::Else(word) => match word.as_str() {
                "" => match self.nodes()? {
                    (nodes, Terminator::End) => Ok(nodes),
                    (_, Terminator::Eof) => self.fail("unexpected EOF"),
                    (_, Terminator::Else(_)) => self.fail("expected end; found {{else}}"),
                },
                // The inner one eats the only `end`.
                "if" | "with" => Ok(vec![self.branch(word == "with")?]),
                _ => self.fail(format!("unexpected <{word}> in else")),
            },
        }
    }

    fn range(&mut self) -> Parsed<Node> {
        let known = self.variables.len();
        let over = self.pipeline(true)?;
        self.close()?;
        self.ranges += 1;
        let (body, stop) = self.nodes()?;
        self.ranges -= 1;
        let otherwise = self.else_branch(stop)?;
        self.variables.truncate(known);
        Ok(Node::Range {
            over,
            body,
            otherwise,
        })
    }

    fn pipeline(&mut self, in_range: bool) -> Parsed<Pipeline> {
        let mut pipeline = Pipeline::default();
        self.declarations(&mut pipeline, in_range);
        loop {
            pipeline.commands.push(self.command()?);
            if !self.eat("|") {
                break;
            }
        }
        for name in &pipeline.variables {
            if !pipeline.assigns {
                self.variables.push(name.clone());
            } else if !self.variables.contains(name) {
                return self.fail(format!("undefined variable {name:?}"));
            }
        }
        Ok(pipeline)
    }

    /// `$x :=`, `$x =`, and `$i, $x :=` of a range; nothing of it if no sign follows.
    fn declarations(&mut self, pipeline: &mut Pipeline, in_range: bool) {
        let start = self.at;
        let mut names = Vec::new();
        loop {
            self.skip_spaces();
            if !self.eat("$") {
                break;
            }
            names.push(format!("${}", self.name()));
            self.skip_spaces();
            let declares = self.eat(":=");
            if declares || self.eat("=") {
                pipeline.variables = names;
                pipeline.assigns = !declares;
                return;
            }
            if !(in_range && names.len() == 1 && self.eat(",")) {
                break;
            }
        }
        self.at = start;
    }

    fn command(&mut self) -> Parsed<Vec<Operand>> {
        let mut words = Vec::new();
        loop {
            self.skip_spaces();
            if self.rest().is_empty() {
                return self.fail("unclosed action");
            }
            if self.at_action_end() || self.rest().starts_with(['|', ')']) {
                break;
            }
            words.push(self.operand()?);
        }
        match words.is_empty() {
            true => self.fail("missing value for command"),
            false => Ok(words),
        }
    }

    fn operand(&mut self) -> Parsed<Operand> {
        let start = self.at;
        let kind = match self.peek().unwrap_or_default() {
            // A field begins with its own dot.
            '.' if self.rest()[1..].starts_with(is_name) => Kind::Dot,
            '.' => {
                self.at += 1;
                Kind::Dot
            }
            '$' => {
                self.at += 1;
                let name = format!("${}", self.name());
                if !self.variables.contains(&name) {
                    return self.fail(format!("undefined variable {name:?}"));
                }
                Kind::Variable(name)
            }
            '(' => {
                self.at += 1;
                let inner = self.pipeline(false)?;
                if !self.eat(")") {
                    return self.fail("unclosed left paren");
                }
                Kind::Pipeline(inner)
            }
            quote @ ('"' | '`' | '\'') => Kind::Literal(self.quoted(quote)?),
            c if c.is_ascii_digit() || matches!(c, '+' | '-') => Kind::Literal(self.number()?),
            c if is_name(c) => match self.name().as_str() {
                "true" => Kind::Literal(Value::from(true)),
                "false" => Kind::Literal(Value::from(false)),
                "nil" => Kind::Literal(Value::Null),
                name if functions::NAMES.contains(&name) => Kind::Function(name.to_owned()),
                name => return self.fail(format!("function {name:?} not defined")),
            },
            c => return self.fail(format!("unexpected {:?} in operand", c.to_string())),
        };
        let mut fields = Vec::new();
        let mut place = start;
        while self.rest().starts_with('.') && self.rest()[1..].starts_with(is_name) {
            // Go blames the last word that it put on the first.
            if fields.len() == 1 || fields.is_empty() && !matches!(kind, Kind::Dot) {
                place = self.at;
            }
            self.at += 1;
            fields.push(self.name());
        }
        Ok(Operand {
            kind,
            fields,
            place: self.location(place),
            text: self.text[start..self.at].to_owned(),
        })
    }

    fn quoted(&mut self, quote: char) -> Parsed<Value> {
        let inside = &self.rest()[1..];
        let mut escaped = false;
        let end = inside.find(|c| {
            let ends = c == quote && !escaped;
            escaped = c == '\\' && !escaped && quote != '`';
            ends
        });
        let Some(end) = end else {
            return self.fail("unterminated quoted string");
        };
        self.at += end + 2;
        let text = &inside[..end];
        let value = match quote {
            '`' => Some(Value::from(text)),
            '"' => unescape(text, quote).map(Value::from),
            // One letter, which is a number to Go.
            _ => unescape(text, quote).and_then(|letter| {
                let mut letters = letter.chars();
                let only = letters.next().filter(|_| letters.next().is_none());
                only.map(|c| Value::from(u32::from(c)))
            }),
        };
        match value {
            Some(value) => Ok(value),
            None => self.fail("invalid syntax"),
        }
    }

    fn number(&mut self) -> Parsed<Value> {
        let rest = self.rest();
        let inside = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '+' | '-' | '_');
        let length = rest.find(|c| !inside(c)).unwrap_or(rest.len());
        let text = &rest[..length];
        let text = text.strip_suffix('-').unwrap_or(text);
        self.at += text.len();
        let plain = text.replace('_', "");
        let hexadecimal = plain.strip_prefix("0x").map(|x| i64::from_str_radix(x, 16));
        let whole = hexadecimal.unwrap_or_else(|| plain.parse());
        match (whole, plain.parse::<f64>()) {
            (Ok(whole), _) => Ok(Value::from(whole)),
            (_, Ok(number)) => Ok(Value::from(number)),
            _ => self.fail(format!("bad number syntax: {text:?}")),
        }
    }
}
