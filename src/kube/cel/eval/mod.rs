//! The evaluator. Each step has a cost, which is charged before the step takes time or memory.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use regex_lite::Regex;
use serde_json::Value as Json;

use self::library::{lists, operators};
use crate::error::{Error, Question, fail};
use crate::syntax::{self, Access, Item, Kind, Loop, Macro, Node};
use crate::types;
use crate::value::{Key, Value};

pub(crate) mod library;

/// What one expression may cost.
const CALL_LIMIT: usize = 1_000_000;
/// How deep evaluation may go, through all variables, and how deep values may be nested.
const MAX_DEPTH: usize = 300;

pub(crate) type EvalResult = Result<Value, Error>;

/// A variable of a policy, which is computed when it is first used.
enum Variable {
    Pending(Arc<str>),
    Known(EvalResult),
}

/// Evaluates expressions that share variables and a budget.
#[derive(Default)]
pub struct Evaluator {
    globals: HashMap<&'static str, Value>,
    /// The variables of loops, the innermost last.
    locals: Vec<(Arc<str>, Value)>,
    variables: HashMap<Arc<str>, Variable>,
    budget: usize,
    /// What the current expression may still cost.
    allowance: usize,
    depth: usize,
    /// Compiled patterns, and the cost of their search for every two bytes.
    pub(crate) patterns: HashMap<Arc<str>, (Regex, usize)>,
    pub(crate) answers: BTreeMap<Question, Value>,
}

impl Evaluator {
    /// What the rules for one object, or the expressions of one policy, may cost together.
    pub const BUDGET: usize = 10_000_000;

    /// Sets what all further expressions may cost together.
    pub fn set_budget(&mut self, budget: usize) {
        self.budget = budget;
    }

    /// Sets a variable such as `object`.
    pub fn bind(&mut self, name: &'static str, value: Value) {
        self.globals.insert(name, value);
    }

    /// Defines `variables.NAME` by an expression, and forgets its value.
    pub fn define(&mut self, name: &str, source: &str) {
        let pending = Variable::Pending(source.into());
        self.variables.insert(name.into(), pending);
    }

    /// Records the authorizer's decision. `reason` and `error` may be empty.
    pub fn answer(&mut self, question: Question, allowed: bool, reason: &str, error: &str) {
        let allowed = if allowed { "true" } else { "" };
        let parts = [("allowed", allowed), ("reason", reason), ("error", error)];
        let parts = parts.map(|(name, text)| (name.to_owned(), text.into()));
        let decision = Value::Authorization(Arc::new(parts.into()));
        self.answers.insert(question, decision);
    }

    /// Computes the value of an expression.
    pub fn evaluate(&mut self, source: &str) -> Result<Value, Error> {
        let root =
            syntax::parse(source).or_else(|why| fail(format!("compilation failed: {why}")))?;
        let locals = std::mem::take(&mut self.locals);
        let allowance = std::mem::replace(&mut self.allowance, CALL_LIMIT);
        let outcome = self.node(&root);
        (self.locals, self.allowance) = (locals, allowance);
        outcome
    }

    /// Converts the result of an expression.
    pub fn to_json(&mut self, value: &Value) -> Result<Json, Error> {
        self.allowance = CALL_LIMIT;
        library::convert::json(self, value)
    }

    pub(crate) fn charge(&mut self, cost: usize) -> Result<(), Error> {
        let (budget, allowance) = (self.budget, self.allowance);
        self.budget = budget.saturating_sub(cost.min(allowance));
        self.allowance = allowance.saturating_sub(cost);
        if cost > allowance {
            return Err(Error::CallLimit);
        }
        if cost > budget {
            return Err(Error::Budget);
        }
        Ok(())
    }

    fn node(&mut self, node: &Node) -> EvalResult {
        if let Kind::Literal(value) = &node.kind {
            return Ok(value.clone());
        }
        self.charge(1)?;
        if self.depth == MAX_DEPTH {
            return fail("expression is nested too deeply");
        }
        self.depth += 1;
        let outcome = match &node.kind {
            Kind::Literal(value) => Ok(value.clone()),
            Kind::Name(name) => self.name(name),
            Kind::Select(operand, field, access) => self.select(operand, field, *access),
            Kind::Call { name, args, .. } => self.call(name, args),
            Kind::List(items) => self.list(items),
            Kind::Map(name, entries) => self.map(entries, name.is_some()),
            Kind::Loop(each) => self.comprehension(each),
        };
        self.depth -= 1;
        match outcome {
            Ok(value) if value.depth() > MAX_DEPTH => fail("value is nested too deeply"),
            Err(Error::Failed(message)) => {
                self.charge(message.len() / 100)?;
                Err(Error::Failed(message))
            }
            other => other,
        }
    }

    fn local(&self, name: &str) -> Option<&Value> {
        let found = self.locals.iter().rfind(|(own, _)| **own == *name);
        found.map(|(_, value)| value)
    }

    fn name(&self, name: &Arc<str>) -> EvalResult {
        match self.local(name).or_else(|| self.globals.get(&**name)) {
            Some(value) => Ok(value.clone()),
            None if types::is_name(name) => Ok(Value::Type(Arc::clone(name))),
            None => fail(format!("no such attribute(s): {name}")),
        }
    }

    fn variable(&mut self, name: &Arc<str>) -> EvalResult {
        let source = match self.variables.get(name) {
            None => return fail(format!("no such key: {name}")),
            Some(Variable::Known(outcome)) => return outcome.clone(),
            Some(Variable::Pending(source)) => Arc::clone(source),
        };
        let outcome = match self.evaluate(&source) {
            Err(error) if error.is_fatal() => return Err(error),
            Err(error) => fail(format!(
                "composited variable \"{name}\" fails to evaluate: {error}"
            )),
            value => value,
        };
        let known = Variable::Known(outcome.clone());
        self.variables.insert(Arc::clone(name), known);
        outcome
    }

    fn select(&mut self, operand: &Node, field: &Arc<str>, access: Access) -> EvalResult {
        self.charge(field.len() / 100)?;
        let key = Value::String(Arc::clone(field));
        let operand = match &operand.kind {
            Kind::Name(name) if **name == *"variables" && self.local(name).is_none() => {
                Value::map([(key.key()?, self.variable(field)?)].into())
            }
            _ => self.node(operand)?,
        };
        operators::access(&operand, access, &key, |map| {
            let plain = map.get(&Key::String(Arc::clone(field)));
            plain.or_else(|| map.get(&Key::String(types::unescape(field).into())))
        })
    }

    fn call(&mut self, name: &str, args: &[Node]) -> EvalResult {
        match (name, args) {
            ("_&&_" | "_||_", _) => {
                let mut decision = Decision::new(name == "_||_");
                for arg in args {
                    if decision.is_final(self.condition(arg))? {
                        break;
                    }
                }
                decision.outcome
            }
            ("_?_:_", [condition, yes, no]) => match self.condition(condition)? {
                true => self.node(yes),
                false => self.node(no),
            },
            ("or" | "orValue", [first, second]) => match self.node(first)? {
                Value::Optional(None) => self.node(second),
                Value::Optional(Some(value)) if name == "orValue" => Ok(value.inner.clone()),
                some @ Value::Optional(_) => Ok(some),
                _ => Err(Error::NoOverload),
            },
            _ => {
                let mut values = Vec::with_capacity(args.len());
                for arg in args {
                    values.push(self.node(arg)?);
                }
                library::call(self, name, &values)
            }
        }
    }

    fn condition(&mut self, node: &Node) -> Result<bool, Error> {
        match self.node(node)? {
            Value::Bool(value) => Ok(value),
            _ => Err(Error::NoOverload),
        }
    }

    fn item(&mut self, item: &Item) -> Result<Option<Value>, Error> {
        self.charge(1)?;
        match self.node(&item.node)? {
            value if !item.is_optional => Ok(Some(value)),
            Value::Optional(value) => Ok(value.map(|value| value.inner.clone())),
            _ => Err(Error::NoOverload),
        }
    }

    fn list(&mut self, items: &[Item]) -> EvalResult {
        let mut values = Vec::new();
        for item in items {
            values.extend(self.item(item)?);
        }
        Ok(Value::list(values))
    }

    fn map(&mut self, entries: &[(Node, Item)], is_object: bool) -> EvalResult {
        self.charge(10)?;
        let mut map = BTreeMap::new();
        for (key, item) in entries {
            let mut key = self.node(key)?;
            self.charge(key.cost())?;
            if let Some(field) = key.as_str().filter(|_| is_object) {
                key = types::unescape(field).into_owned().into();
            }
            if let Some(value) = self.item(item)? {
                map.insert(key.key()?, value);
            }
        }
        Ok(Value::map(map))
    }

    /// Computes a loop's body for these values of its variables; `None` if its filter skips them.
    fn step(&mut self, each: &Loop, values: &[Value]) -> Result<Option<Value>, Error> {
        self.charge(1)?;
        let outer = self.locals.len();
        let names = each.names.iter().cloned();
        self.locals.extend(names.zip(values.iter().cloned()));
        let wanted = each.filter.as_ref().map(|filter| self.condition(filter));
        let outcome = match wanted.unwrap_or(Ok(true)) {
            Ok(true) => self.node(&each.body).map(Some),
            other => other.map(|_| None),
        };
        self.locals.truncate(outer);
        outcome
    }

    fn holds(&mut self, each: &Loop, values: &[Value]) -> Result<bool, Error> {
        match self.step(each, values)? {
            Some(Value::Bool(value)) => Ok(value),
            _ => Err(Error::NoOverload),
        }
    }

    fn comprehension(&mut self, each: &Loop) -> EvalResult {
        let range = self.node(&each.range)?;
        let maps_optional = matches!(each.kind, Macro::OptMap | Macro::OptFlatMap);
        let rows: Box<dyn Iterator<Item = [Value; 2]>> = match &range {
            Value::Optional(None) if maps_optional => return Ok(Value::Optional(None)),
            Value::Optional(Some(value)) if maps_optional => {
                return match self.step(each, std::slice::from_ref(&value.inner))? {
                    Some(result) if each.kind == Macro::OptFlatMap => Ok(result),
                    result => Ok(Value::optional(result)),
                };
            }
            _ if maps_optional => return Err(Error::NoOverload),
            Value::List(items, _) if each.names.len() == 1 => {
                Box::new(items.inner.iter().map(|item| [item.clone(), Value::Null]))
            }
            Value::List(items, _) => {
                let items = items.inner.iter().enumerate();
                Box::new(items.map(|(index, item)| [index.into(), item.clone()]))
            }
            Value::Map(map) => Box::new(map.inner.iter().map(|(k, v)| [k.value(), v.clone()])),
            other => {
                let (first, rest) = other.type_name().split_at(1);
                let found = first.to_uppercase() + rest.trim_end_matches("_type");
                return fail(format!("got 'types.{found}', expected iterable type"));
            }
        };
        if !matches!(each.kind, Macro::All | Macro::Exists) {
            return self.collect(each, rows);
        }
        let mut decision = Decision::new(each.kind == Macro::Exists);
        for row in rows {
            if decision.is_final(self.holds(each, &row))? {
                break;
            }
        }
        decision.outcome
    }

    /// Runs a loop that visits every row.
    fn collect(&mut self, each: &Loop, rows: impl Iterator<Item = [Value; 2]>) -> EvalResult {
        // The first variable and the body's value of each row that is kept.
        let mut kept = Vec::new();
        for row in rows {
            let result = match each.kind {
                Macro::ExistsOne | Macro::Filter => self.holds(each, &row)?.then_some(Value::Null),
                _ => self.step(each, &row)?,
            };
            let [first, _] = row;
            kept.extend(result.map(|result| (first, result)));
        }
        match each.kind {
            Macro::ExistsOne => Ok((kept.len() == 1).into()),
            Macro::Filter => Ok(Value::list(kept.into_iter().map(|(item, _)| item))),
            Macro::SortBy => lists::sort(self, kept),
            Macro::ToMap | Macro::ToEntries => lists::to_map(self, kept, each.kind),
            _ => Ok(Value::list(kept.into_iter().map(|(_, result)| result))),
        }
    }
}

/// The result of `&&`, `||`, `all` or `exists`. A decisive operand wins over errors in the others.
struct Decision {
    decisive: bool,
    outcome: EvalResult,
}

impl Decision {
    fn new(decisive: bool) -> Decision {
        let outcome = Ok(Value::Bool(!decisive));
        Decision { decisive, outcome }
    }

    /// Takes the next operand, and returns whether it decides.
    fn is_final(&mut self, operand: Result<bool, Error>) -> Result<bool, Error> {
        match operand {
            Ok(value) if value == self.decisive => {
                self.outcome = Ok(value.into());
                return Ok(true);
            }
            Err(error) if error.is_fatal() => return Err(error),
            Err(error) if self.outcome.is_ok() => self.outcome = Err(error),
            _ => {}
        }
        Ok(false)
    }
}
