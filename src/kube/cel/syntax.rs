//! Parses expressions, and keeps the results for their next use.

use std::collections::BTreeMap;
use std::sync::Arc;

use cel::common::ast::{CallExpr, EntryExpr, Expr, IdedEntryExpr, LiteralValue, SourceInfo};
use cel::{Env, IdedExpr};
use parking_lot::Mutex;

use crate::types;
use crate::value::Value;

/// The only variable with a dot in its name.
pub const REQUEST_RESOURCE: &str = "authorizer.requestResource";

const MAX_CHARS: usize = 100_000;
/// How deep an expression's tree may be. It bounds the recursion of everything that walks one.
const MAX_DEPTH: u16 = 250;
/// The generated parser takes many large frames for each level.
const PARSER_STACK_BYTES: usize = 256 << 20;
const MAX_ISSUES: usize = 100;
/// The cache is emptied when it has this much source text.
const MAX_CACHED_BYTES: usize = 1 << 20;

pub(crate) struct Node {
    /// Where in the source errors about it point, in bytes.
    pub offset: usize,
    pub kind: Kind,
}

pub(crate) enum Kind {
    Literal(Value),
    Name(Arc<str>),
    Select(Box<Node>, Arc<str>, Access),
    /// A function or an operator. A method's receiver is its first argument.
    Call {
        name: String,
        is_method: bool,
        args: Vec<Node>,
    },
    List(Vec<Item>),
    /// A map, or an object of the named type.
    Map(Option<String>, Vec<(Node, Item)>),
    Loop(Box<Loop>),
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Access {
    /// `a.b`
    Plain,
    /// `a.?b`
    Optional,
    /// `has(a.b)`
    Test,
}

/// A value in a list or map. An optional one is left out if it is `optional.none()`.
pub(crate) struct Item {
    pub node: Node,
    pub is_optional: bool,
}

/// A macro that binds variables, such as `list.all(x, x > 0)`.
pub(crate) struct Loop {
    pub kind: Macro,
    pub range: Node,
    /// The item or key; or the index or key, and the value.
    pub names: Vec<Arc<str>>,
    pub filter: Option<Node>,
    pub body: Node,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Macro {
    All,
    Exists,
    ExistsOne,
    Filter,
    ToList,
    ToMap,
    ToEntries,
    SortBy,
    OptMap,
    OptFlatMap,
}

/// A problem, and its offset in the source.
pub(crate) type Issue = (usize, String);

/// Parses an expression. The error lists its problems as cel-go does.
pub(crate) fn parse(source: &str) -> Result<Arc<Node>, String> {
    type Cache = (usize, BTreeMap<String, Result<Arc<Node>, String>>);
    static CACHE: Mutex<Cache> = Mutex::new((0, BTreeMap::new()));
    if let Some(known) = CACHE.lock().1.get(source) {
        return known.clone();
    }
    let size = source.chars().count();
    if size > MAX_CHARS {
        return Err(format!(
            "ERROR: <input>:-1:0: expression code point size exceeds limit: size: {size}, limit {MAX_CHARS}"
        ));
    }
    let parsed = std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().stack_size(PARSER_STACK_BYTES);
        let parser = thread.spawn_scoped(scope, || parse_uncached(source));
        let parser = parser.map_err(|error| format!("cannot start the parser: {error}"))?;
        parser.join().map_err(|_| "the parser failed".to_owned())
    })?;
    let mut cache = CACHE.lock();
    if cache.0 > MAX_CACHED_BYTES {
        *cache = Cache::default();
    }
    cache.0 += source.len() + parsed.as_ref().err().map_or(0, String::len);
    cache.1.insert(source.to_owned(), parsed.clone());
    parsed
}

fn parse_uncached(source: &str) -> Result<Arc<Node>, String> {
    // Without macros, which `Reader` expands.
    let parser = Env::default().parser().max_recursion_depth(MAX_DEPTH);
    let parser = parser.enable_ident_escape_syntax(true);
    let (tree, info) = parser.parse_with_source_info(source).map_err(|all| {
        // The parser reports its limit like any syntax error, so only the text tells them apart.
        if all.errors.iter().any(|e| e.msg.contains("Recursion limit")) {
            return too_deep();
        }
        let errors = all.errors.iter().take(MAX_ISSUES).map(|error| {
            match [error.pos.0, error.pos.1].map(usize::try_from) {
                [Ok(line @ 1..), Ok(column @ 1..)] => locate(source, line, column, &error.msg),
                _ => too_deep(),
            }
        });
        join(errors)
    })?;
    let mut reader = Reader { info, depth: 0 };
    let root = reader.node(&tree);
    root.map(Arc::new)
        .map_err(|issue| describe(source, vec![issue]))
}

fn too_deep() -> String {
    format!("ERROR: <input>:-1:0: expression recursion limit exceeded: {MAX_DEPTH}")
}

/// Lists issues in the order of the source, each with its line.
pub(crate) fn describe(source: &str, mut issues: Vec<Issue>) -> String {
    issues.sort_by_key(|(offset, _)| *offset);
    let described = issues.iter().take(MAX_ISSUES).map(|(offset, message)| {
        let before = source.get(..*offset).unwrap_or("");
        let column = before.rsplit('\n').next().unwrap_or("").chars().count() + 1;
        locate(source, before.matches('\n').count() + 1, column, message)
    });
    join(described)
}

/// Each issue repeats its line of the source, so a long list is cut short.
fn join(issues: impl Iterator<Item = String>) -> String {
    format!("{:.4096}", Vec::from_iter(issues).join("\n"))
}

/// `line` and `column` count from 1.
fn locate(source: &str, line: usize, column: usize, message: &str) -> String {
    const MAX_SNIPPET_BYTES: usize = 16 << 10;
    let head = format!("ERROR: <input>:{line}:{column}: {message}");
    match source.split('\n').nth(line - 1) {
        Some(text) if text.len() <= MAX_SNIPPET_BYTES => {
            // Wide marks go below characters that may be wide.
            let dot = |c: char| if c.is_ascii() { '.' } else { '．' };
            let dots = String::from_iter(text.chars().take(column - 1).map(dot));
            let is_wide = text.chars().nth(column - 1).is_some_and(|c| !c.is_ascii());
            let mark = if is_wide { '＾' } else { '^' };
            format!("{head}\n | {}\n | {dots}{mark}", text.replace('\t', " "))
        }
        _ => head,
    }
}

/// Turns the crate's tree into ours.
struct Reader {
    info: SourceInfo,
    depth: u16,
}

impl Reader {
    fn offset(&self, id: u64) -> usize {
        let range = self.info.offset_for(id);
        range.map_or(0, |(start, _)| start as usize)
    }

    fn node(&mut self, tree: &IdedExpr) -> Result<Node, Issue> {
        let offset = self.offset(tree.id);
        if self.depth == MAX_DEPTH {
            return Err((offset, "max recursion depth exceeded".to_owned()));
        }
        self.depth += 1;
        let kind = match &tree.expr {
            Expr::Literal(value) => Kind::Literal(literal(value)),
            Expr::Ident(name) => Kind::Name(name.trim_start_matches('.').into()),
            Expr::Select(select) => {
                match dotted(tree).filter(|name| name == REQUEST_RESOURCE || types::is_name(name)) {
                    Some(name) => Kind::Name(name.into()),
                    None => self.select(&select.operand, &select.field, Access::Plain)?,
                }
            }
            Expr::Call(call) => self.call(call)?,
            Expr::List(list) => {
                let items = list.elements.iter().enumerate().map(|(index, item)| {
                    self.item(item, list.optional_indices.binary_search(&index).is_ok())
                });
                Kind::List(items.collect::<Result<_, _>>()?)
            }
            Expr::Map(map) => Kind::Map(None, self.entries(&map.entries)?),
            Expr::Struct(object) => Kind::Map(
                Some(object.type_name.clone()),
                self.entries(&object.entries)?,
            ),
            Expr::Comprehension(_) | Expr::Unspecified => {
                return Err((offset, "unexpected expression".to_owned()));
            }
        };
        self.depth -= 1;
        Ok(Node { offset, kind })
    }

    fn select(&mut self, operand: &IdedExpr, field: &str, access: Access) -> Result<Kind, Issue> {
        let operand = Box::new(self.node(operand)?);
        Ok(Kind::Select(operand, field.into(), access))
    }

    fn item(&mut self, tree: &IdedExpr, is_optional: bool) -> Result<Item, Issue> {
        let node = self.node(tree)?;
        Ok(Item { node, is_optional })
    }

    fn entries(&mut self, entries: &[IdedEntryExpr]) -> Result<Vec<(Node, Item)>, Issue> {
        let pairs = entries.iter().map(|entry| match &entry.expr {
            EntryExpr::MapEntry(pair) => Ok((
                self.node(&pair.key)?,
                self.item(&pair.value, pair.optional)?,
            )),
            EntryExpr::StructField(field) => {
                let name = Node {
                    offset: self.offset(entry.id),
                    kind: Kind::Literal(field.field.as_str().into()),
                };
                Ok((name, self.item(&field.value, field.optional)?))
            }
        });
        pairs.collect()
    }

    fn call(&mut self, call: &CallExpr) -> Result<Kind, Issue> {
        let mut name = call.func_name.trim_start_matches('.').to_owned();
        let mut receiver = call.target.as_deref();
        match (receiver, name.as_str(), call.args.as_slice()) {
            (None, "has", [argument]) => {
                let Expr::Select(select) = &argument.expr else {
                    let why = "invalid argument to has() macro".to_owned();
                    return Err((self.offset(argument.id), why));
                };
                return self.select(&select.operand, &select.field, Access::Test);
            }
            (None, "_?._", [operand, field]) => {
                if let Expr::Literal(LiteralValue::String(field)) = &field.expr {
                    return self.select(operand, field.inner(), Access::Optional);
                }
            }
            (Some(range), _, args) => {
                if let Some((kind, names)) = find_macro(&name, args.len()) {
                    return self.expand(kind, range, args.split_at(names));
                }
            }
            _ => {}
        }
        if let Some(Expr::Ident(namespace)) = receiver.map(|receiver| &receiver.expr)
            && !types::overloads(&format!("{namespace}.{name}")).is_empty()
        {
            (name, receiver) = (format!("{namespace}.{name}"), None);
        }
        let args = receiver.into_iter().chain(&call.args);
        Ok(Kind::Call {
            name,
            is_method: receiver.is_some(),
            args: args.map(|arg| self.node(arg)).collect::<Result<_, _>>()?,
        })
    }

    /// `steps` is the body, or a filter and the body.
    fn expand(
        &mut self,
        kind: Macro,
        range: &IdedExpr,
        (names, steps): (&[IdedExpr], &[IdedExpr]),
    ) -> Result<Kind, Issue> {
        let names = names.iter().map(|name| match &name.expr {
            Expr::Ident(name) => Ok(name.as_str().into()),
            _ => Err((
                self.offset(name.id),
                "argument must be a simple name".to_owned(),
            )),
        });
        let names = names.collect::<Result<_, _>>()?;
        let (filter, body) = steps.split_at(steps.len() - 1);
        Ok(Kind::Loop(Box::new(Loop {
            kind,
            names,
            range: self.node(range)?,
            filter: filter.first().map(|tree| self.node(tree)).transpose()?,
            body: self.node(&body[0])?,
        })))
    }
}

/// The macro that a method with this many arguments is, and how many of them are variables.
fn find_macro(name: &str, args: usize) -> Option<(Macro, usize)> {
    Some(match (name, args) {
        ("all", 2 | 3) => (Macro::All, args - 1),
        ("exists", 2 | 3) => (Macro::Exists, args - 1),
        ("exists_one", 2 | 3) | ("existsOne", 3) => (Macro::ExistsOne, args - 1),
        ("filter", 2) => (Macro::Filter, 1),
        ("map", 2 | 3) => (Macro::ToList, 1),
        ("transformList", 3 | 4) => (Macro::ToList, 2),
        ("transformMap", 3 | 4) => (Macro::ToMap, 2),
        ("transformMapEntry", 3 | 4) => (Macro::ToEntries, 2),
        ("sortBy", 2) => (Macro::SortBy, 1),
        ("optMap", 2) => (Macro::OptMap, 1),
        ("optFlatMap", 2) => (Macro::OptFlatMap, 1),
        _ => return None,
    })
}

/// The text of a name such as `a.b.c`.
fn dotted(tree: &IdedExpr) -> Option<String> {
    match &tree.expr {
        Expr::Ident(name) => Some(name.clone()),
        Expr::Select(select) => Some(dotted(&select.operand)? + "." + &select.field),
        _ => None,
    }
}

fn literal(value: &LiteralValue) -> Value {
    match value {
        LiteralValue::Null => Value::Null,
        LiteralValue::Boolean(value) => Value::Bool(*value.inner()),
        LiteralValue::Int(value) => Value::Int(*value.inner()),
        LiteralValue::UInt(value) => Value::Uint(*value.inner()),
        LiteralValue::Double(value) => Value::Double(*value.inner()),
        LiteralValue::String(value) => value.inner().into(),
        LiteralValue::Bytes(value) => Value::Bytes(value.inner().into()),
    }
}
