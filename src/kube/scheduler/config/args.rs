//! A profile's `pluginConfig`.

use serde_json::{Value, json};

use super::Plugin;
use super::field::{Field, Result};
use crate::topology::{HOSTNAME, ZONE};

const MAX_INT32: i64 = i32::MAX as i64;

/// The arguments of all plugins.
pub(crate) struct Args {
    pub fit: Fit,
    /// The resources whose utilisation should be even.
    pub balanced: Vec<String>,
    /// A `NodeSelector` for all Pods, or null.
    pub added_required: Value,
    pub added_preferred: Vec<Value>,
    pub default_constraints: Vec<Value>,
    pub has_system_constraints: bool,
    pub hard_pod_affinity_weight: i64,
    pub ignores_existing_preferences: bool,
    pub min_candidates_percent: usize,
    pub min_candidates: usize,
}

/// How a resource's utilisation is scored.
pub(crate) enum Strategy {
    LeastAllocated,
    MostAllocated,
    /// Points of utilisation and score, both from 0 to 100, with straight lines between them.
    RequestedToCapacityRatio(Vec<(i128, i128)>),
}

/// The arguments of NodeResourcesFit.
pub(crate) struct Fit {
    pub strategy: Strategy,
    pub weights: Vec<(String, i128)>,
    pub ignored: Vec<String>,
    pub ignored_groups: Vec<String>,
}

const CONFIGURABLE: [Plugin; 6] = [
    Plugin::NodeResourcesFit,
    Plugin::NodeResourcesBalancedAllocation,
    Plugin::NodeAffinity,
    Plugin::PodTopologySpread,
    Plugin::InterPodAffinity,
    Plugin::DefaultPreemption,
];

pub(super) fn read(list: &Field<'_>) -> Result<Args> {
    let mut given = CONFIGURABLE.map(|_| None);
    for item in list.items()? {
        let [name, args] = item.fields(["name", "args"])?;
        let plugin = Plugin::read(&name)?;
        let Some(index) = CONFIGURABLE.iter().position(|other| *other == plugin) else {
            return Err(args.not_supported(format!("{plugin:?} takes no arguments in kubedrill")));
        };
        args.at("kind").one_of(&["", &format!("{plugin:?}Args")])?;
        if given[index].replace(args).is_some() {
            return Err(name.duplicate());
        }
    }
    let [fit, balanced, nodes, spread, pods, preemption] =
        given.map(|args| args.unwrap_or_else(|| Field::root(&Value::Null)));
    let [balanced] = arguments(&balanced, ["resources"])?;
    let [added] = arguments(&nodes, ["addedAffinity"])?;
    let (added_required, added_preferred) = read_node_affinity(&added)?;
    let (default_constraints, has_system_constraints) = read_spread(&spread)?;
    let names = [
        "hardPodAffinityWeight",
        "ignorePreferredTermsOfExistingPods",
    ];
    let [weight, ignores] = arguments(&pods, names)?;
    let names = ["minCandidateNodesPercentage", "minCandidateNodesAbsolute"];
    let [percent, absolute] = arguments(&preemption, names)?;
    let balanced = read_weights(&balanced, 1)?.into_iter();
    Ok(Args {
        fit: read_fit(&fit)?,
        balanced: balanced.map(|(name, _)| name).collect(),
        added_required,
        added_preferred,
        default_constraints,
        has_system_constraints,
        hard_pod_affinity_weight: weight.number(1, 0..=100)?,
        ignores_existing_preferences: ignores.boolean(false)?,
        min_candidates_percent: percent.number(10, 0..=100)? as usize,
        min_candidates: absolute.number(100, 0..=MAX_INT32)? as usize,
    })
}

/// Like [`Field::fields`], but arguments may also state their type.
fn arguments<'a, const N: usize>(args: &Field<'a>, names: [&str; N]) -> Result<[Field<'a>; N]> {
    args.allow(&[&names[..], &["apiVersion", "kind"]].concat())?;
    Ok(names.map(|name| args.at(name)))
}

fn read_weights(list: &Field<'_>, most: i64) -> Result<Vec<(String, i128)>> {
    let mut weights = Vec::new();
    for item in list.items()? {
        let [name, weight] = item.fields(["name", "weight"])?;
        let weight = weight.number(1, 0..=most)?.max(1);
        weights.push((name.text()?.to_owned(), i128::from(weight)));
    }
    if weights.is_empty() {
        weights = vec![("cpu".into(), 1), ("memory".into(), 1)];
    }
    Ok(weights)
}

fn read_fit(args: &Field<'_>) -> Result<Fit> {
    let names = [
        "scoringStrategy",
        "ignoredResources",
        "ignoredResourceGroups",
    ];
    let [scoring, ignored, groups] = arguments(args, names)?;
    let [kind, weights, ratio] =
        scoring.fields(["type", "resources", "requestedToCapacityRatio"])?;
    if scoring.is_set() {
        kind.one_of(&[
            "LeastAllocated",
            "MostAllocated",
            "RequestedToCapacityRatio",
        ])?;
    }
    let strategy = match kind.text()? {
        "RequestedToCapacityRatio" => Strategy::RequestedToCapacityRatio(read_shape(&ratio)?),
        _ if ratio.is_set() => return Err(ratio.invalid("needs type RequestedToCapacityRatio")),
        "MostAllocated" => Strategy::MostAllocated,
        _ => Strategy::LeastAllocated,
    };
    Ok(Fit {
        strategy,
        weights: read_weights(&weights, 100)?,
        ignored: ignored.strings()?,
        ignored_groups: groups.strings()?,
    })
}

fn read_shape(ratio: &Field<'_>) -> Result<Vec<(i128, i128)>> {
    let [shape] = ratio.fields(["shape"])?;
    let mut points: Vec<(i128, i128)> = Vec::new();
    for point in shape.items()? {
        let [utilization, score] = point.fields(["utilization", "score"])?;
        let x = i128::from(utilization.number(0, 0..=100)?);
        if points.last().is_some_and(|last| last.0 >= x) {
            return Err(utilization.invalid("values must be sorted in increasing order"));
        }
        points.push((x, i128::from(score.number(0, 0..=10)?) * 10));
    }
    match points.is_empty() {
        true => Err(shape.required()),
        false => Ok(points),
    }
}

fn read_node_affinity(affinity: &Field<'_>) -> Result<(Value, Vec<Value>)> {
    let [required, preferred] = affinity.fields([
        "requiredDuringSchedulingIgnoredDuringExecution",
        "preferredDuringSchedulingIgnoredDuringExecution",
    ])?;
    for term in required.fields(["nodeSelectorTerms"])?[0].items()? {
        check_term(&term)?;
    }
    let mut terms = Vec::new();
    for item in preferred.items()? {
        let [weight, term] = item.fields(["weight", "preference"])?;
        weight.number(0, 0..=100)?;
        check_term(&term)?;
        terms.push(item.value.clone());
    }
    Ok((required.value.clone(), terms))
}

fn check_term(term: &Field<'_>) -> Result<()> {
    const OPERATORS: [&str; 6] = ["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"];
    let [labels, fields] = term.fields(["matchExpressions", "matchFields"])?;
    for (list, operators) in [(labels, &OPERATORS[..]), (fields, &OPERATORS[..2])] {
        for item in list.items()? {
            let [key, operator, values] = item.fields(["key", "operator", "values"])?;
            if key.text()?.is_empty() {
                return Err(key.required());
            }
            let counts = match operator.one_of(operators)? {
                "In" | "NotIn" => 1..=usize::MAX,
                "Gt" | "Lt" => 1..=1,
                _ => 0..=0,
            };
            if !counts.contains(&values.strings()?.len()) {
                return Err(values.invalid("wrong number of values for the operator"));
            }
        }
    }
    Ok(())
}

/// The default constraints, and whether they are the system's.
fn read_spread(args: &Field<'_>) -> Result<(Vec<Value>, bool)> {
    let [list, kind] = arguments(args, ["defaultConstraints", "defaultingType"])?;
    let items = list.items()?;
    if kind.one_of(&["", "List", "System"])? != "List" {
        if !items.is_empty() {
            return Err(kind.invalid("must be List when .defaultConstraints are not empty"));
        }
        let soft = |key: &str, skew: i64| json!({"topologyKey": key, "maxSkew": skew, "whenUnsatisfiable": "ScheduleAnyway"});
        return Ok((vec![soft(HOSTNAME, 3), soft(ZONE, 5)], true));
    }
    for item in &items {
        let [key, skew, action, domains, affinity, taints, selector] = item.fields([
            "topologyKey",
            "maxSkew",
            "whenUnsatisfiable",
            "minDomains",
            "nodeAffinityPolicy",
            "nodeTaintsPolicy",
            "labelSelector",
        ])?;
        if key.text()?.is_empty() {
            return Err(key.required());
        }
        skew.number(0, 1..=MAX_INT32)?;
        action.one_of(&["DoNotSchedule", "ScheduleAnyway"])?;
        domains.number(1, 1..=MAX_INT32)?;
        for policy in [affinity, taints] {
            policy.one_of(&["", "Honor", "Ignore"])?;
        }
        if selector.is_set() {
            return Err(selector.invalid("selectors are deduced for each pod"));
        }
    }
    Ok((items.iter().map(|item| item.value.clone()).collect(), false))
}
