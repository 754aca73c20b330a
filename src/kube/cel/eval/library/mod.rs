//! The functions of `functions.txt`. Each module answers `NoOverload` to what isn't its own.

use crate::error::Error;
use crate::eval::{EvalResult, Evaluator};
use crate::value::{Value, parse_time};

pub(crate) mod convert;
mod kubernetes;
pub(crate) mod lists;
mod network;
pub(crate) mod operators;
mod strings;
pub(crate) mod time;

type Library = fn(&mut Evaluator, &str, &[Value]) -> EvalResult;

const LIBRARIES: [Library; 6] = [
    strings::call,
    lists::call,
    convert::call,
    time::call,
    network::call,
    kubernetes::call,
];

/// Calls a function or an operator. A method's receiver is its first argument.
pub(crate) fn call(evaluator: &mut Evaluator, name: &str, args: &[Value]) -> EvalResult {
    match operators::call(evaluator, name, args) {
        Err(Error::NoOverload) => {}
        outcome => return outcome,
    }
    // These may all read their arguments once without further charge.
    evaluator.charge(args.iter().map(Value::cost).sum())?;
    for library in LIBRARIES {
        match library(evaluator, name, args) {
            Err(Error::NoOverload) => {}
            outcome => return outcome,
        }
    }
    Err(Error::NoOverload)
}

/// Whether a string literal can be the last argument of a function.
pub(crate) fn accepts_literal(function: &str, text: &str) -> bool {
    match function {
        "matches" | "find" | "findAll" => strings::compile(text).is_ok(),
        "duration" => go::parse_duration(text).is_ok(),
        "timestamp" => parse_time(text).is_some(),
        _ => true,
    }
}
