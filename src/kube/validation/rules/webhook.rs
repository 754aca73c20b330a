//! Validation of admission webhook configurations. (`pkg/apis/admissionregistration/validation`,
//! 1.37.)

use super::field::Field;
use super::{dns_1035_label, dns_subdomain, qualified_name};

/// A ValidatingWebhookConfiguration or a MutatingWebhookConfiguration.
pub(crate) fn configuration(configuration: &Field<'_>) {
    for (hook, repeated) in &configuration.items_with_duplicates("webhooks", &["name"]) {
        webhook(hook);
        review_versions(
            hook,
            "admissionReviewVersions",
            "must specify one of v1, v1beta1",
        );
        let name = hook.at("name");
        if !name.is_empty() && *repeated {
            name.duplicate();
        }
    }
    reserved_name(configuration);
}

pub(super) fn reserved_name(configuration: &Field<'_>) {
    const RESERVED: &str = "names ending with \".static.k8s.io\" are reserved for static manifest-based configurations and cannot be managed via the API";
    let name = configuration.at("metadata.name");
    if name.old.is_none() && name.text().ends_with(".static.k8s.io") {
        name.invalid(RESERVED);
    }
}

fn webhook(hook: &Field<'_>) {
    let name = hook.at("name");
    let before = name.error_count();
    if name.required("") {
        name.format(dns_subdomain);
        if name.error_count() == before && name.text().split('.').count() < 3 {
            name.invalid("should be a domain with at least three segments separated by dots");
        }
    }
    hook.items("rules").iter().for_each(rule);
    hook.at("failurePolicy").one_of(&["Fail", "Ignore"]);
    hook.at("matchPolicy").one_of(&["Equivalent", "Exact"]);
    let effects = hook.at("sideEffects");
    if effects.is_set() {
        effects.one_of(&["None", "NoneOnDryRun"]);
    } else {
        effects.missing("must specify one of None, NoneOnDryRun");
    }
    let seconds = hook.at("timeoutSeconds");
    if seconds
        .value
        .as_i64()
        .is_some_and(|s| !(1..=30).contains(&s))
    {
        seconds.invalid("the timeout value must be between 1 and 30 seconds");
    }
    hook.at("namespaceSelector").selector();
    hook.at("objectSelector").selector();
    hook.at("reinvocationPolicy").one_of(&["IfNeeded", "Never"]);
    client_config(&hook.at("clientConfig"));
    match_conditions(hook);
}

pub(super) fn client_config(client: &Field<'_>) {
    match (client.at("url").is_set(), client.at("service").is_set()) {
        (true, false) => url(&client.at("url")),
        (false, true) => service(&client.at("service")),
        _ => client.missing("exactly one of url or service is required"),
    }
}

/// The conditions of a webhook, or in the spec of a policy.
pub(super) fn match_conditions(hook: &Field<'_>) {
    hook.at("matchConditions").at_most_items(64);
    for (condition, repeated) in hook.items_with_duplicates("matchConditions", &["name"]) {
        let name = condition.at("name");
        if condition.text_at("expression").trim().is_empty() {
            condition.at("expression").missing("");
        }
        if name.required("") {
            name.format(qualified_name);
        }
        if !name.is_empty() && repeated {
            name.duplicate();
        }
    }
}

/// `*` must be the only item.
fn wildcard_alone(list: &Field<'_>, what: &str) {
    let items = list.value.as_array().map_or(&[][..], Vec::as_slice);
    if items.len() > 1 && items.iter().any(|item| item == "*") {
        list.invalid(&format!("if '*' is present, must not specify other {what}"));
    }
}

pub(super) fn rule(rule: &Field<'_>) {
    const OPERATIONS: [&str; 5] = ["*", "CONNECT", "CREATE", "DELETE", "UPDATE"];
    for (field, what) in [
        ("operations", "operations"),
        ("apiGroups", "API groups"),
        ("apiVersions", "API versions"),
    ] {
        rule.at(field).required("");
        wildcard_alone(&rule.at(field), what);
        for item in rule.items(field) {
            match field {
                "operations" => item.one_of(&OPERATIONS),
                "apiVersions" => {
                    item.required("");
                }
                _ => {}
            }
        }
    }
    rule.at("resources").required("");
    resources(rule);
    rule.at("scope").one_of(&["*", "Cluster", "Namespaced"]);
}

/// Resources and subresources must not overlap with a wildcard.
fn resources(rule: &Field<'_>) {
    let items = rule.items("resources");
    let (mut any_sub, mut any_resource) = (Vec::new(), Vec::new());
    let mut plain = false;
    for item in &items {
        if !item.required("") {
            continue;
        }
        let text = item.text();
        let Some((resource, sub)) = text.split_once('/') else {
            plain = text != "*";
            continue;
        };
        if any_sub.contains(&resource) {
            let why = format!("if '{resource}/*' is present, must not specify {text}");
            item.invalid(&why);
        }
        if any_resource.contains(&sub) {
            item.invalid(&format!("if '*/{sub}' is present, must not specify {text}"));
        }
        if sub == "*" {
            any_sub.push(resource);
        }
        if resource == "*" {
            any_resource.push(sub);
        }
    }
    let has = |text: &str| items.iter().any(|item| item.text() == text);
    let list = rule.at("resources");
    if items.len() > 1 && has("*/*") {
        list.invalid("if '*/*' is present, must not specify other resources");
    }
    if has("*") && plain {
        list.invalid("if '*' is present, must not specify other resources without subresources");
    }
}

/// Checks the list `field`. `if_empty` is the detail of the error for an empty one.
pub(super) fn review_versions(hook: &Field<'_>, field: &str, if_empty: &str) {
    let (list, versions) = (hook.at(field), hook.items(field));
    if !list.required(if_empty) {
        return;
    }
    for (version, repeated) in hook.items_with_duplicates(field, &[]) {
        if repeated {
            version.invalid("duplicate version");
        } else {
            version.format(dns_1035_label);
        }
    }
    if !versions
        .iter()
        .any(|v| matches!(v.text(), "v1" | "v1beta1"))
    {
        list.invalid("must include at least one of v1, v1beta1");
    }
}

fn url(url: &Field<'_>) {
    const FORM: &str = "; desired format: https://host[/path]";
    let text = url.text();
    let (scheme, rest) = go::url::split_scheme(text);
    let scheme = scheme.unwrap_or("");
    let (rest, fragment) = rest.split_once('#').unwrap_or((rest, ""));
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let authority = match scheme {
        "" => "",
        _ => rest.split('/').next().unwrap_or(""),
    };
    let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    if scheme != "https" {
        let why = format!("'https' is the only allowed URL scheme{FORM}");
        url.invalid_as(&scheme.into(), &why);
    }
    if host.is_empty() {
        url.invalid_as(&"".into(), &format!("host must be specified{FORM}"));
    }
    for (part, what) in [
        (user, "user information is"),
        (fragment, "fragments are"),
        (query, "query parameters are"),
    ] {
        if !part.is_empty() {
            url.invalid_as(&part.into(), &format!("{what} not permitted in the URL"));
        }
    }
}

fn service(service: &Field<'_>) {
    // Kubernetes swaps these two, reporting each as the other.
    for (field, other) in [("name", "namespace"), ("namespace", "name")] {
        if service.at(other).is_empty() {
            service.at(field).missing("");
        }
    }
    let port = service.at("port");
    if port
        .value
        .as_i64()
        .is_some_and(|p| !(1..=65535).contains(&p))
    {
        port.invalid("port is not valid: must be between 1 and 65535, inclusive");
    }
    let path = service.at("path");
    let text = path.text();
    if matches!(text, "" | "/") {
        return;
    }
    if text == "//" {
        path.invalid("segment[0] may not be empty");
        return;
    }
    if !text.starts_with('/') {
        path.invalid("must start with a '/'");
    }
    let steps = text.get(1..).unwrap_or("");
    let steps = steps.strip_suffix('/').unwrap_or(steps);
    for (index, step) in steps.split('/').enumerate() {
        if step.is_empty() {
            path.invalid(&format!("segment[{index}] may not be empty"));
        } else {
            path.format(|_| {
                let problems = dns_subdomain(step).into_iter();
                problems.map(|text| format!("segment[{index}]: {text}"))
            });
        }
    }
}
