//! Checks the types and ranges in the configuration file, also of settings that have no effect.

use kube_api::object;
use serde_json::Value;

const FIELDS: &str = include_str!("settings.txt");

/// # Errors
/// Go's message for the first value of a wrong type. Unknown fields are no error.
pub fn check_types(config: &Value) -> Result<(), String> {
    check(config, "v1beta1.KubeletConfiguration", "", "")
}

fn type_of(owner: &str, field: &str) -> Option<&'static str> {
    FIELDS.lines().find_map(|line| {
        let mut words = line.strip_prefix(owner)?.strip_prefix(' ')?.split(' ');
        let go_type = words.next()?;
        words.any(|word| word == field).then_some(go_type)
    })
}

/// The smallest and the largest value of an integer type.
fn bounds(go_type: &str) -> Option<(f64, f64)> {
    match go_type {
        "int32" => Some((i32::MIN.into(), i32::MAX.into())),
        "int64" => Some((i64::MIN as f64, i64::MAX as f64)),
        "v1.VerbosityLevel" => Some((0.0, u32::MAX.into())),
        _ => None,
    }
}

/// `owner` is the innermost struct around the value, and `path` has a dot before each field.
fn check(value: &Value, go_type: &str, owner: &str, path: &str) -> Result<(), String> {
    let found = match value {
        Value::Null => return Ok(()),
        Value::Bool(_) if go_type == "bool" => return Ok(()),
        Value::Bool(_) => "bool".to_owned(),
        Value::String(_) if go_type == "string" => return Ok(()),
        Value::String(text) if go_type == "duration" => return go::parse_duration(text).map(drop),
        Value::String(_) => "string".to_owned(),
        Value::Number(_) if go_type == "float64" => return Ok(()),
        Value::Number(number) => match (bounds(go_type), number.as_f64()) {
            (Some((min, max)), Some(n)) if n.fract() == 0.0 && (min..=max).contains(&n) => {
                return Ok(());
            }
            (Some(_), _) => format!("number {number}"),
            (None, _) => "number".to_owned(),
        },
        Value::Array(items) => match go_type.strip_prefix("[]") {
            Some(inner) => return (items.iter()).try_for_each(|v| check(v, inner, owner, path)),
            None => "array".to_owned(),
        },
        Value::Object(fields) => {
            if let Some(inner) = go_type.strip_prefix("map[string]") {
                return (fields.values()).try_for_each(|v| check(v, inner, owner, path));
            }
            if let Some(("v1" | "v1beta1", name)) = go_type.split_once('.')
                && bounds(go_type).is_none()
            {
                return fields.iter().try_for_each(|(field, value)| {
                    type_of(name, field).map_or(Ok(()), |inner| {
                        check(value, inner, name, &format!("{path}.{field}"))
                    })
                });
            }
            "object".to_owned()
        }
    };
    let go_type = go_type.replace("duration", "string");
    Err(format!(
        "json: cannot unmarshal {found} into Go struct field {owner}{path} of type {go_type}"
    ))
}

/// The values that a number may have.
#[derive(Clone, Copy)]
enum Range {
    NotNegative,
    Between(i64, i64),
}

const HIGH: (&str, &str) = ("imageGCHighThresholdPercent", "image-gc-high-threshold");
const LOW: (&str, &str) = ("imageGCLowThresholdPercent", "image-gc-low-threshold");

/// Each field with its flag. Zero is always allowed.
const RANGES: [((&str, &str), Range); 13] = [
    (("eventBurst", "event-burst"), Range::NotNegative),
    (("eventRecordQPS", "event-qps"), Range::NotNegative),
    (HIGH, Range::Between(0, 100)),
    (LOW, Range::Between(0, 100)),
    (("kubeAPIBurst", "kube-api-burst"), Range::NotNegative),
    (("kubeAPIQPS", "kube-api-qps"), Range::NotNegative),
    (("maxOpenFiles", "max-open-files"), Range::NotNegative),
    (("maxPods", "max-pods"), Range::NotNegative),
    (
        ("oomScoreAdj", "oom-score-adj"),
        Range::Between(-1000, 1000),
    ),
    (("podsPerCore", "pods-per-core"), Range::NotNegative),
    (("readOnlyPort", "read-only-port"), Range::Between(0, 65535)),
    (("registryBurst", "registry-burst"), Range::NotNegative),
    (("registryPullQPS", "registry-qps"), Range::NotNegative),
];

/// # Errors
/// The real kubelet's message for numbers that are out of range.
pub fn check_ranges(config: &Value) -> Result<(), String> {
    let mut errors = Vec::new();
    for ((field, flag), range) in RANGES {
        let value = object::int(config, field).unwrap_or(0);
        let rule = match range {
            Range::NotNegative if value < 0 => "not be a negative number".to_owned(),
            Range::Between(min, max) if !(min..=max).contains(&value) => {
                format!("be between {min} and {max}, inclusive")
            }
            _ => continue,
        };
        errors.push(format!("{field} (--{flag}) {value} must {rule}"));
    }
    let low = object::int(config, LOW.0).unwrap_or(80);
    let high = object::int(config, HIGH.0).unwrap_or(85);
    if low >= high {
        errors.push(format!(
            "{} (--{}) {low} must be less than {} (--{}) {high}",
            LOW.0, LOW.1, HIGH.0, HIGH.1
        ));
    }
    let list = errors.join(", invalid configuration: ");
    let list = match errors.len() {
        0 => return Ok(()),
        1 => format!("invalid configuration: {list}"),
        _ => format!("[invalid configuration: {list}]"),
    };
    Err(format!(
        "failed to validate kubelet configuration, error: {list}, path: &TypeMeta{{Kind:,APIVersion:,}}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The messages are those of kubelet 1.34.
    const ROWS: &str = "\
maxPods: many → string into Go struct field KubeletConfiguration.maxPods of type int32
maxPods: 1.5 → number 1.5 into Go struct field KubeletConfiguration.maxPods of type int32
maxPods: 99999999999 → number 99999999999 into
clusterDNS: 10.0.0.1 → string into Go struct field KubeletConfiguration.clusterDNS of type []string
clusterDNS: [1] → number into Go struct field KubeletConfiguration.clusterDNS of type string
evictionHard: {a: 1} → number into Go struct field KubeletConfiguration.evictionHard of type string
kubeReserved: [a] → array into Go struct field KubeletConfiguration.kubeReserved of type map[string]string
authentication: 3 → KubeletConfiguration.authentication of type v1beta1.KubeletAuthentication
authentication: {anonymous: {enabled: 'no'}} → KubeletAnonymousAuthentication.authentication.anonymous.enabled of type bool
featureGates: {A: x} → KubeletConfiguration.featureGates of type bool
registerWithTaints: [a] → KubeletConfiguration.registerWithTaints of type v1.Taint
registerWithTaints: [{key: 1}] → field Taint.registerWithTaints.key of type string
logging: {verbosity: x} → LoggingConfiguration.logging.verbosity of type v1.VerbosityLevel
memoryThrottlingFactor: x → of type float64
maxPods: -1 → error: invalid configuration: maxPods (--max-pods) -1 must not be a negative number, path
imageGCHighThresholdPercent: 150 → 150 must be between 0 and 100, inclusive
imageGCHighThresholdPercent: 50 → (--image-gc-low-threshold) 80 must be less than imageGCHigh
{maxPods: -1, podsPerCore: -1} → number, invalid configuration: podsPerCore (--pods-per-core) -1 must not be a negative number], path";

    fn verdict(text: &str) -> Result<(), String> {
        let config = go::yaml::parse_one(text).unwrap();
        check_types(&config).and_then(|()| check_ranges(&config))
    }

    #[test]
    fn wrong_types_and_numbers_are_refused() {
        for (text, expected) in ROWS.lines().map(|row| row.split_once(" → ").unwrap()) {
            let error = verdict(text).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }

    #[test]
    fn valid_and_unknown_settings_pass() {
        let text = "{maxPods: 4, maxPod: many, port: null, evictionHard: {nodefs.available: 5%}}";
        assert_eq!(verdict(text), Ok(()));
    }
}
