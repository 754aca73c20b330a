//! MutatingAdmissionPolicy.

use kube_api::object::{list, text};
use kube_api::patch::json_patch_limited;
use kube_api::resources::{MUTATING_ADMISSION_POLICIES, MUTATING_ADMISSION_POLICY_BINDINGS};
use serde_json::{Value, json};

use super::{Bound, Expressions, Misconfigured, applicable};
use crate::admission::{Request, Verdict};
use crate::limits::{MAX_BODY_BYTES, check_size};
use crate::status::Failure;

/// Runs all policies, and then again those that ask for it if a later one has changed the object.
pub(crate) async fn mutate(request: &Request<'_>, object: &mut Value) -> Verdict {
    let mut reinvocable = Vec::new();
    for bound in policies(request, object).await? {
        Box::pin(invoke(&bound, object)).await?;
        if is_reinvocable(&bound) {
            reinvocable.push((bound, object.clone()));
        }
    }
    for (bound, seen) in reinvocable {
        if seen != *object {
            Box::pin(invoke(&bound, object)).await?;
        }
    }
    Ok(())
}

/// Runs the policies that ask for it again, after a webhook has changed the object.
pub(crate) async fn reinvoke(request: &Request<'_>, object: &mut Value) -> Verdict {
    for bound in policies(request, object).await? {
        if is_reinvocable(&bound) {
            Box::pin(invoke(&bound, object)).await?;
        }
    }
    Ok(())
}

async fn policies<'a>(request: &'a Request<'a>, object: &Value) -> Result<Vec<Bound<'a>>, Failure> {
    // A deletion has no object to mutate.
    if object.is_null() {
        return Ok(Vec::new());
    }
    let kinds = [
        &**MUTATING_ADMISSION_POLICIES,
        &**MUTATING_ADMISSION_POLICY_BINDINGS,
    ];
    applicable(request, kinds, object).await
}

fn is_reinvocable(bound: &Bound<'_>) -> bool {
    bound.spec()["reinvocationPolicy"] == "IfNeeded"
}

async fn invoke(bound: &Bound<'_>, object: &mut Value) -> Verdict {
    let [policy, binding] = bound.names();
    let refuse = |reason, message: String| {
        if bound.fails_open() {
            return Ok(());
        }
        let mut failure = bound.view.request.forbidden("");
        failure.details["causes"] = json!([{"message": message}]);
        Err(Failure {
            reason,
            message,
            ..failure
        })
    };
    let denied = |why| format!("policy '{policy}' with binding '{binding}' denied request: {why}");
    let all = match bound.parameters().await {
        Ok(all) => all,
        Err(Misconfigured::Binding(why)) => return refuse("Forbidden", denied(why)),
        Err(Misconfigured::Policy(why)) => {
            return refuse(
                "Forbidden",
                format!("policy \"{policy}\" denied request: {why}"),
            );
        }
    };
    for params in all {
        let mut expressions = match bound.start(object, &params).await {
            Ok(Some(expressions)) => expressions,
            Ok(None) => continue,
            Err(why) => {
                refuse("Invalid", denied(why))?;
                continue;
            }
        };
        for mutation in list(bound.spec(), "mutations") {
            match mutated(bound, &mut expressions, mutation, object).await {
                Ok(new) => *object = new,
                Err(why) => refuse("Invalid", denied(why))?,
            }
        }
    }
    Ok(())
}

async fn mutated(
    bound: &Bound<'_>,
    expressions: &mut Expressions<'_>,
    mutation: &Value,
    object: &Value,
) -> Result<Value, String> {
    let shown = bound.view.show(object).await.map_err(|e| e.message)?;
    expressions.evaluator.bind("object", (&shown).into());
    bound.reset(&mut expressions.evaluator);
    let source = match text(mutation, "patchType") {
        "JSONPatch" => text(mutation, "jsonPatch.expression"),
        _ => text(mutation, "applyConfiguration.expression"),
    };
    let value = expressions.evaluate(source).await?;
    let patch = expressions
        .evaluator
        .to_json(&value)
        .map_err(|e| e.to_string())?;
    let new = match &patch {
        Value::Array(operations) => json_patch(&shown, operations)?,
        _ => kube_api::apply::merge(bound.view.kind(), &shown, &patch)
            .map_err(|why| format!("error applying patch: {why}"))?,
    };
    check_size(&new).map_err(|e| e.message)?;
    if ["apiVersion", "kind"]
        .iter()
        .any(|field| new[field] != shown[field])
    {
        return Err("the patch changes the kind of the object".into());
    }
    bound.view.restore(new).await.map_err(|e| e.message)
}

/// If a `test` fails, the object stays as it is.
fn json_patch(object: &Value, operations: &[Value]) -> Result<Value, String> {
    let (mut new, copy_limit) = (object.clone(), MAX_BODY_BYTES / operations.len().max(1));
    for operation in operations {
        let (op, path) = (text(operation, "op"), text(operation, "path"));
        new = match json_patch_limited(new, std::slice::from_ref(operation), copy_limit) {
            Some(next) => next,
            None if op == "test" => return Ok(object.clone()),
            None => {
                return Err(format!(
                    "JSON Patch: {op} operation does not apply: doc is missing path: \"{path}\": missing value"
                ));
            }
        };
    }
    Ok(new)
}
