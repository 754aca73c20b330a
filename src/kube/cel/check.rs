//! The type checker. It also finds unknown names, and literals that can't be valid.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::eval::library;
use crate::syntax::{self, Access, Issue, Item, Kind, Loop, Macro, Node};
use crate::types::{self, BOOL, INT, STRING, Type};
use crate::value::Value;

/// What an expression may refer to.
#[derive(Clone, Default)]
pub(crate) struct Declarations {
    pub variables: Vec<(Arc<str>, Type)>,
    /// Whether the types `Object` and `JSONPatch` exist.
    pub has_patch_types: bool,
}

impl Declarations {
    /// Adds a variable. It hides an earlier one of the same name.
    pub(crate) fn with(mut self, name: &str, kind: Type) -> Declarations {
        self.variables.push((name.into(), kind));
        self
    }
}

pub(crate) struct Checked {
    pub result: Type,
    /// The variables that the expression uses.
    pub uses: BTreeSet<Arc<str>>,
}

/// Parses and checks an expression. The error lists its problems as cel-go does.
pub(crate) fn check(source: &str, declarations: &Declarations) -> Result<Checked, String> {
    let mut checker = Checker {
        scope: declarations.clone(),
        uses: BTreeSet::new(),
        issues: Vec::new(),
        literal_issues: Vec::new(),
        in_format: false,
    };
    let result = checker.node(&*syntax::parse(source)?);
    match [checker.issues, checker.literal_issues]
        .into_iter()
        .find(|issues| !issues.is_empty())
    {
        Some(issues) => Err(syntax::describe(source, issues)),
        None => Ok(Checked {
            result,
            uses: checker.uses,
        }),
    }
}

struct Checker {
    scope: Declarations,
    uses: BTreeSet<Arc<str>>,
    issues: Vec<Issue>,
    /// Reported only if there are no other issues.
    literal_issues: Vec<Issue>,
    /// The list that `format` takes may mix types.
    in_format: bool,
}

fn mismatch(wanted: &Type, found: &Type) -> String {
    format!("expected type '{wanted}' but found '{found}'")
}

impl Checker {
    fn fail(&mut self, node: &Node, message: String) -> Type {
        self.issues.push((node.offset, message));
        Type::Unknown
    }

    fn undeclared(&mut self, node: &Node, name: &str) -> Type {
        let message = format!("undeclared reference to '{name}' (in container '')");
        self.fail(node, message)
    }

    fn expect(&mut self, node: &Node, wanted: &Type) -> Type {
        let found = self.node(node);
        match wanted.join(&found) {
            Some(_) => found,
            None => self.fail(node, mismatch(wanted, &found)),
        }
    }

    fn node(&mut self, node: &Node) -> Type {
        let found = match &node.kind {
            Kind::Literal(Value::Null) => Type::plain("null"),
            Kind::Literal(value) => Type::plain(value.type_name()),
            Kind::Name(name) => self.name(node, name),
            Kind::Select(operand, field, access) => self.select(node, operand, field, *access),
            Kind::Call {
                name,
                is_method,
                args,
            } => self.call(node, name, *is_method, args),
            Kind::List(items) => {
                let types = items.iter().map(|item| (&item.node, self.item(item)));
                let types = types.collect();
                Type::list(self.common(types))
            }
            Kind::Map(None, entries) => {
                let keys = entries.iter().map(|(key, _)| (key, self.node(key)));
                let keys = keys.collect();
                let values = entries
                    .iter()
                    .map(|(_, item)| (&item.node, self.item(item)));
                let values = values.collect();
                Type::map(self.common(keys), self.common(values))
            }
            Kind::Map(Some(name), fields) => self.object(node, name, fields),
            Kind::Loop(each) => self.comprehension(each),
        };
        found.limited()
    }

    fn name(&mut self, node: &Node, name: &Arc<str>) -> Type {
        match self.scope.variables.iter().rfind(|(own, _)| own == name) {
            Some((_, kind)) => {
                self.uses.insert(Arc::clone(name));
                kind.clone()
            }
            None if types::is_name(name) => Type::plain("type"),
            None => self.undeclared(node, name),
        }
    }

    fn select(&mut self, node: &Node, operand: &Node, field: &str, access: Access) -> Type {
        let operand = self.node(operand);
        let inner = operand.arguments("optional").map(|args| &args[0]);
        let found = match inner.unwrap_or(&operand) {
            Type::Named("map", args) => args[1].clone(),
            Type::Object(object) => match &object.fields {
                None => Type::Dyn,
                Some(fields) => match fields.get(&*types::unescape(field)) {
                    Some(found) => found.clone(),
                    None => self.fail(node, format!("undefined field '{field}'")),
                },
            },
            open if open.is_open() => open.clone(),
            other => self.fail(
                node,
                format!("type '{other}' does not support field selection"),
            ),
        };
        match access {
            Access::Test => BOOL,
            Access::Plain if inner.is_none() => found,
            _ => Type::optional(found),
        }
    }

    fn call(&mut self, node: &Node, name: &str, is_method: bool, args: &[Node]) -> Type {
        if matches!(name, "_&&_" | "_||_") {
            args.iter().for_each(|arg| drop(self.expect(arg, &BOOL)));
            return BOOL;
        }
        let outer = self.in_format;
        self.in_format |= name == "format";
        let found = Vec::from_iter(args.iter().map(|arg| self.node(arg)));
        self.in_format = outer;
        let overloads = types::overloads(name);
        if overloads.is_empty() {
            return self.undeclared(node, name);
        }
        if let Some(last) = args.last()
            && let Kind::Literal(Value::String(text)) = &last.kind
            && !library::accepts_literal(name, text)
        {
            let message = format!("invalid {name} argument");
            self.literal_issues.push((last.offset, message));
        }
        let results = overloads.iter();
        let results = results.filter_map(|overload| overload.apply(is_method, &found));
        let result = results.reduce(|a, b| match a.join(&b) {
            Some(both) if a.is_same(&b) => both,
            _ => Type::Dyn,
        });
        result.unwrap_or_else(|| {
            let signature = match found.split_first() {
                Some((receiver, rest)) if is_method => {
                    format!("{receiver}.({})", types::list(rest))
                }
                _ => format!("({})", types::list(&found)),
            };
            let message =
                format!("found no matching overload for '{name}' applied to '{signature}'");
            self.fail(node, message)
        })
    }

    fn item(&mut self, item: &Item) -> Type {
        if !item.is_optional {
            return self.node(&item.node);
        }
        self.unwrapped(&item.node)
    }

    /// The type in an optional value.
    fn unwrapped(&mut self, node: &Node) -> Type {
        let found = self.expect(node, &Type::optional(Type::Unknown));
        let inner = found.arguments("optional").map(|args| args[0].clone());
        inner.unwrap_or(Type::Dyn)
    }

    /// The type of the items, keys or values of a literal, which have to be of one type.
    fn common(&mut self, parts: Vec<(&Node, Type)>) -> Type {
        let mut common = Type::Unknown;
        for (node, found) in parts {
            if !common.is_same(&found) {
                if !self.in_format {
                    let message = mismatch(&common, &found);
                    self.literal_issues.push((node.offset, message));
                }
                return Type::Dyn;
            }
            common = common.join(&found).unwrap_or(Type::Dyn);
        }
        common
    }

    fn object(&mut self, node: &Node, name: &str, fields: &[(Node, Item)]) -> Type {
        let is_patch = name == "JSONPatch";
        if !self.scope.has_patch_types || !is_patch && name.split('.').next() != Some("Object") {
            return self.undeclared(node, name);
        }
        for (key, item) in fields {
            let found = self.item(item);
            let Kind::Literal(Value::String(field)) = &key.kind else {
                continue;
            };
            let problem = match &**field {
                _ if !is_patch => continue,
                "value" => continue,
                "op" | "path" | "from" if STRING.join(&found).is_some() => continue,
                "op" | "path" | "from" => format!(
                    "expected type of field '{field}' is 'string' but provided type is '{found}'"
                ),
                _ => {
                    format!("expected type of field '{field}' is '' but provided type is '{found}'")
                }
            };
            self.fail(key, problem);
        }
        Type::object(name, None)
    }

    /// The types of a loop's index or key, of its value, and of a single variable.
    fn range(&mut self, each: &Loop) -> [Type; 3] {
        if matches!(each.kind, Macro::OptMap | Macro::OptFlatMap) {
            return [Type::Dyn, Type::Dyn, self.unwrapped(&each.range)];
        }
        let range = match self.node(&each.range) {
            Type::Named("list", args) => return [INT, args[0].clone(), args[0].clone()],
            Type::Named("map", args) => return [0, 1, 0].map(|index| args[index].clone()),
            open if open.is_open() => open,
            other => self.fail(&each.range, format!(
                "expression of type '{other}' cannot be range of a comprehension (must be list, map, or dynamic)"
            )),
        };
        [range.clone(), range.clone(), range]
    }

    fn comprehension(&mut self, each: &Loop) -> Type {
        let [key, value, single] = self.range(each);
        let outer = self.scope.variables.len();
        let types = match each.names.len() {
            1 => vec![single.clone()],
            _ => vec![key.clone(), value],
        };
        let names = each.names.iter().cloned();
        self.scope.variables.extend(names.zip(types));
        if let Some(filter) = &each.filter {
            self.expect(filter, &BOOL);
        }
        let body = &each.body;
        let result = match each.kind {
            Macro::All | Macro::Exists | Macro::ExistsOne => {
                self.expect(body, &BOOL);
                BOOL
            }
            Macro::Filter => {
                self.expect(body, &BOOL);
                Type::list(single)
            }
            Macro::SortBy => {
                self.node(body);
                Type::list(single)
            }
            Macro::ToList => Type::list(self.node(body)),
            Macro::ToMap => Type::map(key, self.node(body)),
            Macro::ToEntries => self.expect(body, &Type::map(Type::Unknown, Type::Unknown)),
            Macro::OptMap => Type::optional(self.node(body)),
            Macro::OptFlatMap => Type::optional(self.unwrapped(body)),
        };
        self.scope.variables.truncate(outer);
        result
    }
}
