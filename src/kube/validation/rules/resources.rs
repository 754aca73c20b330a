//! Validation of resource requests and limits.

use serde_json::Value;

use super::field::Field;
use super::internal;
use super::names::{dns_label, dns_subdomain, qualified_name};
use super::quota::amount;
use kube_api::object::{list, text};
use kube_api::pod_resources::container_total;
use kube_api::quantity::Quantity;

/// Checks the `resources` of a container of the Pod with that spec.
pub(super) fn container(resources: &Field<'_>, pod: &Value) {
    requirements(resources, container_name);
    claims(resources, pod);
}

/// Checks a Pod's `resourceClaims`.
pub(super) fn device_claims(spec: &Field<'_>) {
    for (claim, repeated) in spec.items_with_duplicates("resourceClaims", &["name"]) {
        let name = claim.at("name");
        if repeated && !name.is_empty() {
            name.duplicate();
        } else {
            name.required_as(dns_label);
        }
        let sources = ["resourceClaimName", "resourceClaimTemplateName"].map(|kind| claim.at(kind));
        let shown = || internal::json("PodResourceClaim", claim.value);
        match sources.iter().filter(|source| source.is_set()).count() {
            0 => claim.invalid_text(
                &shown(),
                "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`",
            ),
            1 => {}
            _ => claim.invalid_text(
                &shown(),
                "at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified",
            ),
        }
        for source in sources.iter().filter(|source| source.is_set()) {
            source.format(dns_subdomain);
        }
    }
}

/// Checks the `resources` of a Pod as a whole.
pub(super) fn pod(spec: &Field<'_>) {
    let resources = &spec.at("resources");
    if spec.text_at("os.name") == "windows" {
        return resources.forbidden("may not be set for a windows pod");
    }
    if resources.at("claims").is_set() {
        resources
            .at("claims")
            .forbidden("claims may not be set for Resources at pod-level");
    }
    requirements(resources, |name, amount| {
        if resource_name(name, amount) && !matches!(name, "cpu" | "memory") && !is_huge_pages(name)
        {
            let shown = Value::from(name);
            amount
                .with_value(&shown)
                .unsupported(&["cpu", "hugepages-", "memory"]);
        }
    });
    claims(resources, spec.value);
    for kind in ["requests", "limits"] {
        for (name, sum) in container_total(spec.value, kind) {
            let own = resources.at(kind).key(&name);
            if (kind == "requests" || is_huge_pages(&name))
                && own.quantity().is_some_and(|own| own < sum)
            {
                own.invalid(&format!(
                    "must be greater than or equal to aggregate container {kind} of {sum}"
                ));
            }
        }
    }
    for container in resources.with_value(spec.value).items("containers") {
        for (name, limit) in container.entries("resources.limits") {
            if let Some(most) = resources.at("limits").key(name).quantity()
                && limit.quantity() > Some(most)
            {
                container.key(name).at("limits").invalid_as(
                    limit.value,
                    &format!("must be less than or equal to pod limits of {most}"),
                );
            }
        }
    }
}

/// Checks the overhead of a Pod or RuntimeClass, which is reported as if it were limits.
pub(super) fn overhead(amounts: &Field<'_>) {
    requirements(
        &amounts.with_value(&serde_json::json!({"limits": amounts.value})),
        container_name,
    );
}

fn requirements(resources: &Field<'_>, name_rules: impl Fn(&str, &Field<'_>)) {
    for (name, limit) in resources.entries("limits") {
        name_rules(name, &limit);
        amount(&limit, name);
        whole_pages(name, &limit);
    }

    for (name, request) in resources.entries("requests") {
        name_rules(name, &request);
        amount(&request, name);
        let limit = resources.at("limits").key(name).quantity();
        let strict = is_huge_pages(name) || !is_native(name);
        let Some(wanted) = request.quantity() else {
            continue;
        };
        let all = resources.at("requests").with_value(request.value);
        match limit {
            Some(limit)
                if strict && wanted.partial_cmp(&limit) != Some(std::cmp::Ordering::Equal) =>
            {
                all.invalid(&format!("must be equal to {name} limit of {limit}"));
            }
            Some(limit) if wanted > limit => {
                all.invalid(&format!(
                    "must be less than or equal to {name} limit of {limit}"
                ));
            }
            None if strict => resources
                .at("limits")
                .missing("Limit must be set for non overcommitable resources"),
            _ => {}
        }
        whole_pages(name, &request);
    }
    let has = |test: fn(&str) -> bool| {
        ["limits", "requests"]
            .iter()
            .any(|group| resources.entries(group).iter().any(|(name, _)| test(name)))
    };
    if has(is_huge_pages) && !has(|name| matches!(name, "cpu" | "memory")) {
        resources.forbidden("HugePages require cpu or memory");
    }
}

/// Whether this is a huge pages resource.
pub(super) fn is_huge_pages(name: &str) -> bool {
    name.starts_with("hugepages-")
}

/// Whether this is a native resource rather than an extended one.
pub(super) fn is_native(name: &str) -> bool {
    !name.contains('/') || name.contains("kubernetes.io/")
}

/// Checks the name of any resource. Returns whether it is valid.
pub(super) fn resource_name(name: &str, amount: &Field<'_>) -> bool {
    const STANDARD: [&str; 11] = [
        "cpu",
        "memory",
        "ephemeral-storage",
        "requests.cpu",
        "requests.memory",
        "requests.ephemeral-storage",
        "limits.cpu",
        "limits.memory",
        "limits.ephemeral-storage",
        "storage",
        "requests.storage",
    ];
    let shown = Value::from(name);
    let problems = qualified_name(name);
    for problem in &problems {
        amount.invalid_as(&shown, problem);
    }
    let standard = name.contains('/')
        || is_huge_pages(name)
        || name.starts_with("requests.hugepages-")
        || STANDARD.contains(&name)
        || super::quota::COUNT_RESOURCES.contains(&name);
    if problems.is_empty() && !standard {
        amount.invalid_as(
            &shown,
            "must be a standard resource type or fully qualified",
        );
    }
    problems.is_empty() && standard
}

/// Checks the name of a resource that a container can have.
pub(super) fn container_name(name: &str, amount: &Field<'_>) {
    resource_name(name, amount);
    let shown = Value::from(name);
    if !name.contains('/') {
        if !matches!(name, "cpu" | "memory" | "ephemeral-storage") && !is_huge_pages(name) {
            amount.invalid_as(&shown, "must be a standard resource for containers");
        }
    } else if !is_native(name)
        && (name.starts_with("requests.")
            || !qualified_name(&format!("requests.{name}")).is_empty())
    {
        amount.invalid_as(&shown, "doesn't follow extended resource name standard");
    }
}

fn whole_pages(name: &str, amount: &Field<'_>) {
    let Some(value) = amount.quantity() else {
        return;
    };

    let page = name
        .strip_prefix("hugepages-")
        .map(|size| Quantity::parse(size).unwrap_or(Quantity::ZERO));
    if let Some(page) = page.map(Quantity::value)
        && (page <= 0 || value.value() % page != 0)
    {
        amount.invalid(&format!(
            "{value} is not positive integer multiple of {name}"
        ));
    }
}

/// A container's claims must refer to the Pod's `resourceClaims`.
fn claims(resources: &Field<'_>, pod: &Value) {
    let mut known: Vec<&str> = list(pod, "resourceClaims")
        .iter()
        .map(|claim| text(claim, "name"))
        .filter(|name| !name.is_empty())
        .collect();
    known.sort_unstable();
    known.dedup();
    let mut seen: Vec<(&str, &str)> = Vec::new();
    for claim in resources.items("claims") {
        let (name, request) = (claim.text_at("name"), claim.text_at("request"));
        let shown = Value::from(name);
        if name.is_empty() {
            claim.missing("");
            continue;
        }
        if !request.is_empty() {
            claim.at("request").format(dns_label);
        }
        let same = |other: &&(&str, &str)| {
            other.0 == name && (other.1 == request || other.1.is_empty() || request.is_empty())
        };
        if !request.is_empty() && seen.contains(&(name, request)) {
            claim
                .with_value(&format!("{name}/{request}").into())
                .duplicate();
        } else if seen.iter().find(same).is_some() {
            claim.with_value(&shown).duplicate();
        }
        seen.push((name, request));
        if !known.contains(&name) {
            let list = match known.as_slice() {
                [] => " which is empty".to_string(),
                known => format!(": {}", known.join(", ")),
            };
            claim.with_value(&shown).not_found(&format!(
                "must be one of the names in pod.spec.resourceClaims{list}"
            ));
        }
    }
}
