//! Validation of admission policies and their bindings. The API server compiles their expressions.

use serde_json::Value;

use super::field::Field;
use super::webhook::{match_conditions, reserved_name, rule};
use super::{dns_1035_label, dns_subdomain, path_segment, qualified_name};

const MAX_AUDIT_ANNOTATIONS: usize = 20;
const MAX_AUDIT_EXPRESSION_BYTES: usize = 5 * 1024;
const RESERVED_WORDS: &str = "true false null in as break const continue else for function if \
    import let loop package namespace return var void while";

/// A ValidatingAdmissionPolicy.
pub(crate) fn validating(policy: &Field<'_>) {
    let spec = policy.at("spec");
    constraints(&spec);
    conditions_and_variables(&spec);
    if spec.at("validations").is_empty() && spec.at("auditAnnotations").is_empty() {
        for field in ["validations", "auditAnnotations"] {
            spec.at(field)
                .missing("validations or auditAnnotations must contain at least one item");
        }
    }
    spec.items("validations").iter().for_each(validation);
    audit_annotations(&spec, policy.text_at("metadata.name"));
    reserved_name(policy);
}

/// A MutatingAdmissionPolicy.
pub(crate) fn mutating(policy: &Field<'_>) {
    let spec = policy.at("spec");
    constraints(&spec);
    no_deletions(&spec.at("matchConstraints"));
    conditions_and_variables(&spec);
    spec.at("mutations")
        .required("mutations must contain at least one item");
    spec.items("mutations").iter().for_each(mutation);
    let reinvocation = spec.at("reinvocationPolicy");
    if reinvocation.required("") {
        reinvocation.one_of(&["IfNeeded", "Never"]);
    }
    reserved_name(policy);
}

/// A ValidatingAdmissionPolicyBinding.
pub(crate) fn validating_binding(object: &Field<'_>) {
    let spec = object.at("spec");
    binding(&spec, &spec.at("policyName").declared());
    let items = spec.items_with_duplicates("validationActions", &[]);
    for (action, repeated) in &items {
        action.one_of(&["Audit", "Deny", "Warn"]);
        if *repeated {
            action.duplicate();
        }
    }
    let has = |wanted| items.iter().any(|(action, _)| action.text() == wanted);
    let actions = spec.at("validationActions");
    if has("Deny") && has("Warn") {
        actions.invalid("must not contain both Deny and Warn (repeating the same validation failure information in the API response and headers serves no purpose)");
    }
    actions.declared().required("");
    reserved_name(object);
}

/// A MutatingAdmissionPolicyBinding.
pub(crate) fn mutating_binding(object: &Field<'_>) {
    let spec = object.at("spec");
    binding(&spec, &spec.at("policyName"));
    no_deletions(&spec.at("matchResources"));
    reserved_name(object);
}

/// The status of a ValidatingAdmissionPolicy.
pub(crate) fn status(policy: &Field<'_>) {
    for warning in policy.items("status.typeChecking.expressionWarnings") {
        warning.require_fields(&["warning", "fieldRef"]);
    }
    super::status::conditions(policy);
}

fn is_blank(field: &Field<'_>) -> bool {
    field.text().trim().is_empty()
}

fn constraints(spec: &Field<'_>) {
    spec.at("failurePolicy").one_of(&["Fail", "Ignore"]);
    if spec.at("paramKind").is_set() {
        param_kind(&spec.at("paramKind"));
    }
    let constraints = spec.at("matchConstraints");
    if constraints.required("") {
        match_resources(&constraints);
        constraints.at("resourceRules").required("");
    }
}

fn param_kind(parameter: &Field<'_>) {
    let report = |field: &Field<'_>, shown: &str, prefix: &str, problems: Vec<String>| {
        if !problems.is_empty() {
            field.invalid_as(&shown.into(), &format!("{prefix}{}", problems.join(",")));
        }
    };
    let (field, kind) = (parameter.at("apiVersion"), parameter.at("kind"));
    let (group, version) = kube_api::object::split_api_version(field.text());
    if version.contains('/') {
        field.invalid(&format!("unexpected GroupVersion string: {}", field.text()));
    } else if field.required("") {
        if !group.is_empty() {
            report(&field, group, "", dns_subdomain(group));
        }
        match version {
            "" => field.invalid("version must be specified"),
            _ => report(&field, version, "", dns_1035_label(version)),
        }
    }
    if kind.required("") {
        let problems = dns_1035_label(&kind.text().to_lowercase());
        let prefix = "may have mixed case, but should otherwise match: ";
        report(&kind, kind.text(), prefix, problems);
    }
}

fn match_resources(matcher: &Field<'_>) {
    matcher.at("matchPolicy").one_of(&["Equivalent", "Exact"]);
    matcher.at("namespaceSelector").selector();
    matcher.at("objectSelector").selector();
    for list in ["resourceRules", "excludeResourceRules"] {
        for item in matcher.items(list) {
            for (name, repeated) in item.items_with_duplicates("resourceNames", &[]) {
                name.format(path_segment);
                if repeated {
                    name.duplicate();
                }
            }
            rule(&item);
        }
    }
}

/// A deletion has no object to mutate.
fn no_deletions(matcher: &Field<'_>) {
    let path = format!("{}.resourceRules.operations", matcher.path);
    for rule in matcher.items("resourceRules") {
        for operation in rule.items("operations") {
            operation
                .with_path(&path)
                .one_of(&["*", "CONNECT", "CREATE", "UPDATE"]);
        }
    }
}

fn conditions_and_variables(spec: &Field<'_>) {
    match_conditions(spec);
    for variable in spec.items("variables") {
        let (name, expression) = (variable.at("name"), variable.at("expression"));
        let text = name.text();
        if is_blank(&name) {
            name.missing("name is not specified");
        } else if text.starts_with(|c: char| c.is_ascii_digit())
            || !text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
            || RESERVED_WORDS.split(' ').any(|word| word == text)
        {
            name.invalid("must be a valid CEL identifier");
        }
        if is_blank(&expression) {
            expression.missing("expression is not specified");
        }
    }
}

fn validation(validation: &Field<'_>) {
    let [expression, computed, message] =
        ["expression", "messageExpression", "message"].map(|name| validation.at(name));
    if is_blank(&expression) {
        expression.missing("expression is not specified");
    }
    for field in [&computed, &message] {
        if !field.is_empty() && is_blank(field) {
            field.invalid("must be non-empty if specified");
        }
    }
    if message.text().trim().contains(['\n', '\r']) {
        message.invalid("must not contain line breaks");
    }
    validation
        .at("reason")
        .one_of(&["Forbidden", "Invalid", "RequestEntityTooLarge"]);
}

fn audit_annotations(spec: &Field<'_>, policy: &str) {
    let items = spec.items_with_duplicates("auditAnnotations", &["key"]);
    if items.len() > MAX_AUDIT_ANNOTATIONS {
        spec.at("auditAnnotations").invalid(&format!(
            "must not have more than {MAX_AUDIT_ANNOTATIONS} auditAnnotations"
        ));
    }
    for (annotation, repeated) in items {
        let (key, value) = (annotation.at("key"), annotation.at("valueExpression"));
        if policy.is_empty() {
            key.invalid("requires metadata.name be non-empty");
        } else {
            key.with_value(&Value::from(format!("{policy}/{}", key.text())))
                .format(qualified_name);
        }
        if is_blank(&value) {
            value.missing("valueExpression is not specified");
        } else if value.text().trim().len() > MAX_AUDIT_EXPRESSION_BYTES {
            value.missing(&format!(
                "must not exceed {MAX_AUDIT_EXPRESSION_BYTES} bytes in length"
            ));
        }
        if repeated {
            key.duplicate();
        }
    }
}

fn mutation(mutation: &Field<'_>) {
    let kind = mutation.at("patchType");
    let (own, other) = match kind.text() {
        "" => return kind.missing(""),
        "ApplyConfiguration" => ("applyConfiguration", "jsonPatch"),
        "JSONPatch" => ("jsonPatch", "applyConfiguration"),
        _ => return kind.unsupported(&["ApplyConfiguration", "JSONPatch"]),
    };
    let when = format!("be specified when patchType is {}", kind.text());
    let patch = mutation.at(own);
    if !patch.is_set() {
        patch.missing(&format!("must {when}"));
    } else if is_blank(&patch.at("expression")) {
        patch.at("expression").missing("");
    }
    if mutation.at(other).is_set() {
        mutation
            .at(other)
            .invalid_as(&format!("{{{other}}}").into(), &format!("must not {when}"));
    }
}

/// `policy` is where a missing policy name is reported.
fn binding(spec: &Field<'_>, policy: &Field<'_>) {
    if policy.required("") {
        spec.at("policyName").format(dns_subdomain);
    }
    let reference = spec.at("paramRef");
    if reference.is_set() {
        param_ref(&reference);
    }
    match_resources(&spec.at("matchResources"));
}

fn param_ref(reference: &Field<'_>) {
    const EXCLUSIVE: &str = "name and selector are mutually exclusive";
    let (name, selector) = (reference.at("name"), reference.at("selector"));
    let both = name.is_set() && selector.is_set();
    name.optional(path_segment);
    if both {
        name.forbidden(EXCLUSIVE);
    }
    selector.selector();
    if both {
        selector.forbidden(EXCLUSIVE);
    } else if !name.is_set() && !selector.is_set() {
        reference.missing("one of name or selector must be specified");
    }
    let action = reference.at("parameterNotFoundAction");
    if action.required("") {
        action.one_of(&["Deny", "Allow"]);
    }
}
