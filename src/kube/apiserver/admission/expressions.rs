//! Evaluates the CEL expressions of webhooks and policies for a request.

use kube_api::object::{list, text};
use kube_cel::{Error, Evaluator, Question};
use serde_json::Value;

use super::Request;
use crate::authz::Attributes;
use crate::config_file::aggregate;
use crate::rules::blocking;
use crate::user::{User, service_account_groups};

/// What the match conditions of one webhook or policy may cost together.
const CONDITIONS_BUDGET: usize = 2_500_000;

pub(crate) struct Expressions<'a> {
    request: &'a Request<'a>,
    pub evaluator: Evaluator,
}

impl<'a> Expressions<'a> {
    /// `described` is the `request` of an AdmissionReview.
    pub(crate) fn new(request: &'a Request<'a>, described: &Value) -> Expressions<'a> {
        let mut evaluator = Evaluator::default();
        for name in ["object", "oldObject"] {
            evaluator.bind(name, (&described[name]).into());
        }
        let fields = described.as_object().into_iter().flatten();
        let rest = fields.filter(|(name, _)| !matches!(name.as_str(), "object" | "oldObject"));
        let rest: Value = rest.map(|(name, part)| (name, part.clone())).collect();
        evaluator.bind("request", (&rest).into());
        evaluator.bind("namespaceObject", kube_cel::Value::Null);
        evaluator.bind("authorizer", kube_cel::admission::authorizer(&[]));
        let own = kube_cel::admission::authorizer(&[
            ("group", &request.resource.group),
            ("resource", &request.resource.plural),
            ("subresource", request.subresource),
            ("namespace", request.namespace),
            ("name", text(described, "name")),
        ]);
        evaluator.bind(kube_cel::REQUEST_RESOURCE, own);
        Expressions { request, evaluator }
    }

    /// The value of an expression, or the message for its error.
    pub(crate) async fn evaluate(&mut self, source: &str) -> Result<kube_cel::Value, String> {
        // Each question is charged to the budget, so there are few.
        loop {
            match blocking(|| self.evaluator.evaluate(source)) {
                Ok(value) => return Ok(value),
                Err(Error::Ask(question)) => self.authorize(question).await,
                Err(error @ Error::Budget) => return Err(error.to_string()),
                Err(error) => {
                    return Err(format!("expression '{source}' resulted in error: {error}"));
                }
            }
        }
    }

    /// Whether all `matchConditions` of `owner` hold. One that is false outweighs any errors.
    pub(crate) async fn conditions_hold(&mut self, owner: &Value) -> Result<bool, String> {
        self.evaluator.set_budget(CONDITIONS_BUDGET);
        let mut errors = Vec::new();
        for condition in list(owner, "matchConditions") {
            match self.evaluate(text(condition, "expression")).await {
                Ok(kube_cel::Value::Bool(false)) => return Ok(false),
                Ok(_) => {}
                Err(error) => errors.push(error),
            }
        }
        aggregate(&errors).map(|()| true)
    }

    async fn authorize(&mut self, question: Question) {
        let part = |name: &str| {
            question
                .get(name)
                .map_or(String::new(), |text| text.to_string())
        };
        let wanted = Attributes {
            verb: part("verb"),
            group: part("group"),
            version: "*".to_owned(),
            resource: part("resource"),
            subresource: part("subresource"),
            namespace: part("namespace"),
            name: part("name"),
            field_selector: part("fieldSelector"),
            path: part("path"),
        };
        let mut account = User {
            name: part("serviceAccount"),
            ..User::default()
        };
        let user = match account.service_account() {
            None => self.request.user,
            Some((namespace, _)) => {
                account.groups = service_account_groups(namespace);
                &account
            }
        };
        let decision = self.request.app.authorizer.authorize(user, &wanted).await;
        self.evaluator.answer(
            question,
            decision.allowed,
            &decision.reason,
            &decision.error,
        );
    }
}
