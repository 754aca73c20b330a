//! Validation of ResourceQuotas and LimitRanges, and the names of resources.
//! (`pkg/apis/core/validation`, 1.37.)

use std::cmp::Ordering;
use std::collections::BTreeSet;

use super::field::Field;
use super::qualified_name;
use super::resources::{container_name, is_huge_pages, is_native, resource_name};
use kube_api::object::at;
use kube_api::quantity::Quantity;

/// Object count resources, which must be integers.
pub(super) const COUNT_RESOURCES: [&str; 9] = [
    "pods",
    "resourcequotas",
    "services",
    "replicationcontrollers",
    "secrets",
    "configmaps",
    "persistentvolumeclaims",
    "services.nodeports",
    "services.loadbalancers",
];

/// An amount of a resource: not negative, and whole if it is counted.
pub(super) fn amount(field: &Field<'_>, name: &str) {
    field.not_negative();
    let whole = field.quantity().is_none_or(|size| size.milli() % 1000 == 0);
    let extended = !is_native(name) && !name.starts_with("requests.");
    if (COUNT_RESOURCES.contains(&name) || extended) && !whole {
        field.invalid("must be an integer");
    }
}

/// A ResourceQuota.
pub(crate) fn quota(quota: &Field<'_>) {
    let spec = quota.at("spec");
    amounts(&spec, "hard");
    let scopes = spec.at("scopes");
    for scope in spec.items("scopes") {
        scope_applies(&spec, scope.text(), &scopes, &scopes);
    }
    conflicts(&spec.items("scopes"), &scopes);
    let selector = spec.at("scopeSelector");
    let rules = selector.items("matchExpressions");
    for rule in &rules {
        scope_rule(&spec, rule);
    }
    let names: Vec<Field<'_>> = rules.iter().map(|rule| rule.at("scopeName")).collect();
    conflicts(
        &names,
        &selector.at("matchExpressions").with_value(scopes.value),
    );
    let sorted = |list: &serde_json::Value| {
        let items = list.as_array().into_iter().flatten();
        items.map(ToString::to_string).collect::<BTreeSet<_>>()
    };
    if scopes
        .old
        .is_some_and(|old| sorted(old) != sorted(scopes.value))
    {
        scopes.invalid_as(scopes.value, "field is immutable");
    }
}

/// An update of a ResourceQuota through `status`.
pub(crate) fn status(quota: &Field<'_>) {
    amounts(quota, "status.hard");
    amounts(quota, "status.used");
}

fn amounts(owner: &Field<'_>, path: &str) {
    for (name, limit) in owner.entries(path) {
        let known = resource_name(name, &limit) && name != "storage";
        if !known && !name.contains('/') {
            limit.invalid_as(&name.into(), "must be a standard resource for quota");
        }
        amount(&limit, name);
    }
}

/// Checks that a scope exists and applies to every resource in the quota.
fn scope_applies(spec: &Field<'_>, scope: &str, name: &Field<'_>, list: &Field<'_>) {
    const COMPUTE: [&str; 6] = [
        "cpu",
        "memory",
        "limits.cpu",
        "limits.memory",
        "requests.cpu",
        "requests.memory",
    ];
    let fits: &dyn Fn(&str) -> bool = match scope {
        "Terminating"
        | "NotTerminating"
        | "NotBestEffort"
        | "PriorityClass"
        | "CrossNamespacePodAffinity" => &|name| name == "pods" || COMPUTE.contains(&name),
        "BestEffort" => &|name| name == "pods",
        "VolumeAttributesClass" => {
            &|name| matches!(name, "persistentvolumeclaims" | "requests.storage")
        }
        _ => {
            name.invalid("unsupported scope");
            return;
        }
    };
    for (resource, _) in spec.entries("hard") {
        let standard = resource != "storage"
            && super::check(spec.value, None, &|spec| {
                resource_name(resource, spec);
            })
            .is_empty();
        if standard && !resource.contains('/') && !fits(resource) {
            let kind = if list.value.is_array() {
                "[s"
            } else {
                "ScopeSelector"
            };
            list.invalid_typed(kind, "unsupported scope applied to resource");
        }
    }
}

fn conflicts(scopes: &[Field<'_>], list: &Field<'_>) {
    let has = |scope: &str| scopes.iter().any(|other| other.text() == scope);
    for (one, other) in [
        ("BestEffort", "NotBestEffort"),
        ("Terminating", "NotTerminating"),
    ] {
        if has(one) && has(other) {
            list.invalid_as(list.value, "conflicting scopes");
        }
    }
}

fn scope_rule(spec: &Field<'_>, rule: &Field<'_>) {
    // The reference names the list, not the rule.
    let list = spec.at("scopeSelector.matchExpressions");
    let [scope, operator, values] = ["scopeName", "operator", "values"]
        .map(|field| list.at(field).with_value(at(rule.value, field)));
    let selector = list.with_value(at(spec.value, "scopeSelector"));
    scope_applies(spec, scope.text(), &scope, &selector);
    let plain = matches!(
        scope.text(),
        "BestEffort"
            | "NotBestEffort"
            | "Terminating"
            | "NotTerminating"
            | "CrossNamespacePodAffinity"
    );
    if plain && operator.text() != "Exists" {
        operator.invalid("must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity");
    }
    match operator.text() {
        "In" | "NotIn" => {
            values.required(
                "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector",
            );
        }
        "Exists" | "DoesNotExist" if !values.is_empty() => values.invalid(
            "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector",
        ),
        "Exists" | "DoesNotExist" => {}
        _ => operator.invalid("not a valid selector operator"),
    }
}

/// A LimitRange.
pub(crate) fn limit_range(range: &Field<'_>) {
    for (limit, repeated) in &range.items_with_duplicates("spec.limits", &["type"]) {
        let kind = limit.at("type");
        let before = kind.error_count();
        kind.format(qualified_name);
        let standard = matches!(kind.text(), "Pod" | "Container" | "PersistentVolumeClaim");
        if kind.error_count() == before && !kind.text().contains('/') && !standard {
            kind.invalid("must be a standard limit type or fully qualified");
        }
        if *repeated {
            kind.duplicate();
        }
        names(limit, kind.text());
        compare(limit);
    }
}

/// The maps of a limit, in the order of the reference.
const MAPS: [&str; 5] = [
    "max",
    "min",
    "default",
    "defaultRequest",
    "maxLimitRequestRatio",
];

fn names(limit: &Field<'_>, kind: &str) {
    for map in MAPS {
        if kind == "Pod" && map.starts_with("default") {
            if !limit.at(map).is_empty() {
                limit
                    .at(map)
                    .forbidden("may not be specified when `type` is 'Pod'");
            }
            continue;
        }
        if map == "maxLimitRequestRatio" && kind == "PersistentVolumeClaim" {
            let has = |map: &str| limit.at(map).value.get("storage").is_some();
            if !has("min") && !has("max") {
                limit.at("limits").missing(
                    "either minimum or maximum storage value is required, but neither was provided",
                );
            }
        }
        for (name, field) in limit.entries(map) {
            if matches!(kind, "Pod" | "Container") {
                container_name(name, &field);
            } else {
                resource_name(name, &field);
            }
        }
    }
}

/// Checks that each resource's bounds and defaults are consistent.
fn compare(limit: &Field<'_>) {
    let keys: BTreeSet<&str> = MAPS
        .iter()
        .flat_map(|map| limit.entries(map))
        .map(|(name, _)| name)
        .collect();
    for key in keys {
        let [max, min, default, request, ratio] = MAPS.map(|map| {
            let field = limit.at(&format!("{map}[{key}]"));
            field.with_value(
                limit
                    .at(map)
                    .value
                    .get(key)
                    .unwrap_or(&serde_json::Value::Null),
            )
        });
        // Smaller, larger, the field to blame with the value to show, and their names.
        let pairs = [
            (&min, &max, (&min, &min), "min", "max"),
            (
                &min,
                &request,
                (&request, &request),
                "min",
                "default request",
            ),
            (
                &request,
                &max,
                (&request, &request),
                "default request",
                "max",
            ),
            (
                &request,
                &default,
                (&request, &request),
                "default request",
                "default limit",
            ),
            (&min, &default, (&default, &min), "min", "default"),
            (&default, &max, (&default, &max), "default", "max"),
        ];
        for (low, high, (field, shown), low_name, high_name) in pairs {
            if let (Some(a), Some(b)) = (low.quantity(), high.quantity())
                && a.partial_cmp(&b) == Some(Ordering::Greater)
            {
                field.invalid_as(
                    shown.value,
                    &format!("{low_name} value {a} is greater than {high_name} value {b}"),
                );
            }
        }
        if let Some(times) = ratio.quantity() {
            ratios(&ratio, times, min.quantity(), max.quantity());
        }
        let overcommitted = is_native(key) && !is_huge_pages(key);
        if let (Some(a), Some(b), false) = (default.quantity(), request.quantity(), overcommitted)
            && a.partial_cmp(&b) != Some(Ordering::Equal)
        {
            let why = format!("default value {a} must equal to defaultRequest value {b} in {key}");
            request.invalid(&why);
        }
    }
}

fn ratios(field: &Field<'_>, ratio: Quantity, min: Option<Quantity>, max: Option<Quantity>) {
    if ratio < Quantity::from_units(1) {
        field.invalid(&format!("ratio {ratio} is less than 1"));
    }
    if let (Some(min), Some(max)) = (min, max) {
        let most = max.milli() as f64 / min.milli() as f64;
        if ratio.milli() as f64 / 1000.0 > most {
            field.invalid(&format!(
                "ratio {ratio} is greater than max/min = {most:.6}"
            ));
        }
    }
}
