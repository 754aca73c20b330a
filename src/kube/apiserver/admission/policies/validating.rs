//! ValidatingAdmissionPolicy.

use std::collections::BTreeMap;

use kube_api::object::{at, list, strings, text};
use kube_api::resources::{VALIDATING_ADMISSION_POLICIES, VALIDATING_ADMISSION_POLICY_BINDINGS};
use serde_json::{Value, json};

use super::{Bound, Expressions, Misconfigured, applicable};
use crate::admission::{Request, Verdict};
use crate::status::Failure;

const FAILURE_ANNOTATION: &str = "validation.policy.admission.k8s.io/validation_failure";
const MAX_ANNOTATION_CHARS: usize = 10 * 1024;
const MAX_AUDITED_FAILURES: usize = 50;

pub(crate) async fn validate(request: &Request<'_>, object: &Value) -> Verdict {
    let kinds = [
        &**VALIDATING_ADMISSION_POLICIES,
        &**VALIDATING_ADMISSION_POLICY_BINDINGS,
    ];
    let mut report = Report::default();
    for bound in applicable(request, kinds, object).await? {
        match bound.parameters().await {
            Ok(all) => {
                for params in all {
                    Box::pin(report.evaluate(&bound, object, &params)).await;
                }
            }
            Err(_) if bound.fails_open() => {}
            Err(Misconfigured::Binding(why)) => report.deny(&bound, "", &why),
            Err(Misconfigured::Policy(why)) => {
                let [policy, _] = bound.names();
                let message = format!("ValidatingAdmissionPolicy '{policy}' denied request: {why}");
                report
                    .denial
                    .get_or_insert_with(|| denial(request, "", &message));
            }
        }
    }
    for (key, values) in &report.annotations {
        request.notes.annotate(key, &values.join(", "));
    }
    if !report.audited.is_empty() {
        let failures = format!("[{}]", report.audited.join(","));
        request.notes.annotate(FAILURE_ANNOTATION, &failures);
    }
    report.denial.map_or(Ok(()), Err)
}

/// The results of all policies. They all run, even after one has denied the request.
#[derive(Default)]
struct Report {
    /// The first one.
    denial: Option<Failure>,
    /// Failures as JSON.
    audited: Vec<String>,
    annotations: BTreeMap<String, Vec<String>>,
}

fn denial(request: &Request<'_>, reason: &str, message: &str) -> Failure {
    let mut failure = request.forbidden(message);
    (failure.code, failure.reason) = match reason {
        "Forbidden" => (403, "Forbidden"),
        "RequestEntityTooLarge" => (413, "RequestEntityTooLarge"),
        _ => (422, "Invalid"),
    };
    failure.details["causes"] = json!([{"message": message}]);
    failure
}

impl Report {
    async fn evaluate(&mut self, bound: &Bound<'_>, object: &Value, params: &Value) {
        let mut expressions = match bound.start(object, params).await {
            Ok(Some(expressions)) => expressions,
            Err(why) if !bound.fails_open() => return self.act(bound, 0, "", &why),
            _ => return,
        };
        for (index, validation) in list(bound.spec(), "validations").iter().enumerate() {
            match expressions.evaluate(text(validation, "expression")).await {
                Ok(kube_cel::Value::Bool(true)) => {}
                Ok(_) => {
                    let message = message(&mut expressions, validation).await;
                    self.act(bound, index, text(validation, "reason"), &message);
                }
                Err(_) if bound.fails_open() => {}
                Err(why) => self.act(bound, index, "", &why),
            }
        }
        bound.reset(&mut expressions.evaluator);
        for annotation in list(bound.spec(), "auditAnnotations") {
            match expressions
                .evaluate(text(annotation, "valueExpression"))
                .await
            {
                Ok(value) => {
                    let key = format!("{}/{}", bound.names()[0], text(annotation, "key"));
                    self.annotate(key, value.as_str().unwrap_or("").trim());
                }
                Err(_) if bound.fails_open() => {}
                Err(why) => self.deny(bound, "", &why),
            }
        }
    }

    fn annotate(&mut self, key: String, value: &str) {
        if !value.is_empty() {
            let value = value.chars().take(MAX_ANNOTATION_CHARS).collect();
            let values = self.annotations.entry(key).or_default();
            if !values.contains(&value) {
                values.push(value);
            }
        }
    }

    /// Takes the binding's actions for the validation at `index`, which has failed.
    fn act(&mut self, bound: &Bound<'_>, index: usize, reason: &str, message: &str) {
        const ACTIONS: &str = "spec.validationActions";
        let [policy, binding] = bound.names();
        for action in strings(&bound.binding, ACTIONS) {
            match action {
                "Deny" => self.deny(bound, reason, message),
                "Warn" => bound.view.request.notes.warn(format!(
                    "Validation failed for ValidatingAdmissionPolicy '{policy}' with binding '{binding}': {message}"
                )),
                _ if self.audited.len() < MAX_AUDITED_FAILURES => self.audited.push(format!(
                    r#"{{"message":{},"policy":"{policy}","binding":"{binding}","expressionIndex":{index},"validationActions":{}}}"#,
                    go::json::string(message),
                    at(&bound.binding, ACTIONS)
                )),
                _ => {}
            }
        }
    }

    fn deny(&mut self, bound: &Bound<'_>, reason: &str, message: &str) {
        let [policy, binding] = bound.names();
        let message = format!(
            "ValidatingAdmissionPolicy '{policy}' with binding '{binding}' denied request: {message}"
        );
        self.denial
            .get_or_insert_with(|| denial(bound.view.request, reason, &message));
    }
}

/// The message for a validation that is false.
async fn message(expressions: &mut Expressions<'_>, validation: &Value) -> String {
    if let Some(source) = validation["messageExpression"].as_str()
        && let Ok(value) = expressions.evaluate(source).await
        && let Some(message) = kube_cel::message(&value)
    {
        return message;
    }
    match text(validation, "message").trim() {
        "" => format!(
            "failed expression: {}",
            text(validation, "expression").trim()
        ),
        message => message.to_owned(),
    }
}
