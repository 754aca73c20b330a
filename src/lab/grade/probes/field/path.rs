//! Splits a JSONPath into its steps, and names the field in plain words.

/// A key, and the subscript that follows it.
#[derive(Debug, Default)]
struct Step {
    key: String,
    /// What is between the brackets; empty if there are none.
    subscript: String,
}

/// The steps of a JSONPath. Any text gives some result; `JsonPath` decides what is valid.
fn steps(path: &str) -> Vec<Step> {
    let mut steps = vec![Step::default()];
    let mut chars = path.trim_matches(['{', '}']).chars();
    while let Some(letter) = chars.next() {
        let last = steps.len() - 1;
        match letter {
            '.' => steps.push(Step::default()),
            '\\' => steps[last].key.extend(chars.next()),
            '[' => {
                let mut depth = 1;
                let is_inside = |letter: &char| {
                    depth += i32::from(*letter == '[') - i32::from(*letter == ']');
                    depth > 0
                };
                let inside: String = chars.by_ref().take_while(is_inside).collect();
                if inside.starts_with(['\'', '"']) {
                    let key = inside.replace(['\'', '"', '\\', ' '], "");
                    steps.push(Step {
                        key: key.replace(',', ", "),
                        ..Step::default()
                    });
                } else {
                    steps[last].subscript = inside;
                }
            }
            other => steps[last].key.push(other),
        }
    }
    steps.retain(|step| !step.key.is_empty());
    steps
}

/// The keys along `path`, without subscripts.
pub(crate) fn keys(path: &str) -> Vec<String> {
    steps(path).into_iter().map(|step| step.key).collect()
}

/// Whether `path` asks for several values, however many there are. A filter doesn't.
pub(crate) fn is_list(path: &str) -> bool {
    let is_several = |step: &Step| {
        let is_range = !step.subscript.starts_with('?') && step.subscript.contains(['*', ':', ',']);
        is_range || step.key == "*" || step.key.contains(',')
    };
    steps(path).iter().any(is_several)
}

/// Names the field, as in `the memory limit of container cache`.
pub(crate) fn describe(path: &str) -> String {
    let steps = steps(path);
    let (mut phrases, mut run) = (Vec::new(), Vec::new());
    for (at, step) in steps.iter().enumerate() {
        let is_frame = matches!(
            step.key.as_str(),
            "spec" | "status" | "metadata" | "template" | "jobTemplate" | "*"
        );
        if !step.subscript.is_empty() {
            phrases.extend(plain_keys(&std::mem::take(&mut run)));
            phrases.push(list_item(step));
        } else if !is_frame || at + 1 == steps.len() {
            run.push(step.key.as_str());
        }
    }
    phrases.extend(plain_keys(&run));
    phrases.reverse();
    phrases.join(" of ")
}

/// Names consecutive keys without subscripts.
fn plain_keys(keys: &[&str]) -> Option<String> {
    let description = match keys {
        [] => return None,
        [.., "limits", resource] => format!("{resource} limit"),
        [.., "requests", resource] => format!("{resource} request"),
        ["hard", resource] => format!("quota for {resource}"),
        ["labels", key] => format!("label {key}"),
        ["annotations", key] => format!("annotation {key}"),
        ["data", key] => format!("value of {key}"),
        ["replicas"] => "number of replicas".into(),
        ["availableReplicas"] => "number of available replicas".into(),
        ["readyReplicas"] => "number of ready replicas".into(),
        ["restartCount"] => "number of restarts".into(),
        [state @ ("succeeded" | "failed")] => format!("number of {state} Pods"),
        ["suspend" | "immutable" | "paused" | "unschedulable"] => format!("setting {}", keys[0]),
        _ => keys.join(" "),
    };
    Some(format!("the {description}"))
}

/// Names what a subscript selects: `the first container`, `port 80`.
fn list_item(step: &Step) -> String {
    let (many, one) = match step.key.as_str() {
        "containerStatuses" => ("containers", "container"),
        "initContainers" | "initContainerStatuses" => ("init containers", "init container"),
        "env" => ("variables", "variable"),
        "ingress" => ("ingress rules", "ingress rule"),
        "egress" => ("egress rules", "egress rule"),
        "addresses" => ("addresses", "address"),
        key => (key, key.strip_suffix('s').unwrap_or(key)),
    };
    if let Ok(index) = step.subscript.parse::<i32>() {
        return match index {
            0 => format!("the first {one}"),
            1 => format!("the second {one}"),
            -1 => format!("the last {one}"),
            2.. => format!("{one} number {}", i64::from(index) + 1),
            _ => format!("one of the {many}"),
        };
    }
    let filter = step.subscript.trim_matches(['?', '(', ')']);
    let Some((key, value)) = filter.split_once("==") else {
        return format!("the {many}");
    };
    let value = value.trim().trim_matches(['"', '\'']);
    match key.trim().rsplit('.').next().unwrap_or_default() {
        key if key == one || matches!(key, "name" | "type" | "key") => format!("{one} {value}"),
        key => format!("the {one} with {key} {value}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_named_in_plain_words() {
        for (path, description) in [
            (".spec.backoffLimit", "the backoffLimit"),
            ("{.status.succeeded}", "the number of succeeded Pods"),
            ("spec", "the spec"),
            (".data.name", "the value of name"),
            (r".metadata.labels.a\.io/b", "the label a.io/b"),
            (r".spec.hard['limits\.cpu']", "the quota for limits.cpu"),
            (
                r#".spec.containers[?(@.name=="cache")].resources.limits.memory"#,
                "the memory limit of container cache",
            ),
            (
                ".spec.jobTemplate.spec.template.spec.containers[0].command[*]",
                "the command of the first container",
            ),
            (
                ".spec.ports[?(@.port==80)].targetPort",
                "the targetPort of port 80",
            ),
            (
                ".spec.rules[?(@.hosts[0]=='a.b')].port",
                "the port of the rule with hosts[0] a.b",
            ),
            (".probe['a','b']", "the probe a, b"),
            ("[", ""),
        ] {
            assert_eq!(describe(path), description);
        }
    }
}
