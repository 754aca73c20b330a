//! RBAC's default roles and bindings. `policy.txt` lists them and describes its format.

use serde_json::{Value, json};

const POLICY: &str = include_str!("policy.txt");
const GROUP: &str = "rbac.authorization.k8s.io";

/// All default objects, with `kind` but without server-assigned metadata.
pub(crate) fn all() -> impl Iterator<Item = Value> {
    POLICY.split("\n\n").skip(1).flat_map(parse)
}

/// A default ClusterRole; null if there is none of that name.
pub(crate) fn cluster_role(name: &str) -> Value {
    let heading = format!("{name}\n");
    let paragraph = POLICY
        .split("\n\n")
        .find(|paragraph| paragraph.starts_with(&heading));
    paragraph
        .and_then(|paragraph| parse(paragraph).pop())
        .unwrap_or_default()
}

/// A paragraph's bindings, followed by its role.
fn parse(paragraph: &str) -> Vec<Value> {
    let mut lines = paragraph.lines();
    let heading = lines.next().unwrap_or("");
    let (namespace, name) = heading.split_once('/').unwrap_or(("", heading));
    let kind = if namespace.is_empty() {
        "ClusterRole"
    } else {
        "Role"
    };
    let new = |kind: &str, name: &str| {
        let mut metadata = super::non_empty(&[("name", name), ("namespace", namespace)]);
        metadata["labels"]["kubernetes.io/bootstrapping"] = json!("rbac-defaults");
        metadata["annotations"]["rbac.authorization.kubernetes.io/autoupdate"] = json!("true");
        json!({"kind": kind, "metadata": metadata})
    };
    let (mut role, mut objects, mut rules) = (new(kind, name), Vec::new(), Vec::new());
    let label = |role: &str| format!("{GROUP}/aggregate-to-{role}");
    for line in lines {
        match line.split_whitespace().collect::<Vec<_>>().as_slice() {
            ["aggregated"] => {
                role["aggregationRule"]["clusterRoleSelectors"] =
                    json!([{"matchLabels": {label(name): "true"}}])
            }
            ["aggregate-to", other] => role["metadata"]["labels"][label(other)] = json!("true"),
            ["binding", own, subjects @ ..] => {
                let mut binding = new(
                    &format!("{kind}Binding"),
                    if *own == "=" { name } else { own },
                );
                binding["roleRef"] = json!({"apiGroup": GROUP, "kind": kind, "name": name});
                if !subjects.is_empty() {
                    binding["subjects"] = subjects.iter().copied().map(subject).collect();
                }
                objects.push(binding);
            }
            [verbs, paths] => {
                rules.push(json!({"verbs": items(verbs), "nonResourceURLs": items(paths)}))
            }
            columns => {
                let fields = ["verbs", "apiGroups", "resources", "resourceNames"];
                rules.push(
                    fields
                        .into_iter()
                        .zip(columns.iter().copied().map(items))
                        .collect(),
                );
            }
        }
    }
    role["rules"] = if rules.is_empty() {
        Value::Null
    } else {
        rules.into()
    };
    objects.push(role);
    objects
}

fn items(column: &str) -> Value {
    column
        .split(',')
        .map(|item| if item == "core" { "" } else { item })
        .collect()
}

fn subject(word: &str) -> Value {
    match word.split_once('=') {
        Some((kind, name)) => json!({"apiGroup": GROUP, "kind": kind, "name": name}),
        None => json!({"kind": "ServiceAccount", "name": word, "namespace": "kube-system"}),
    }
}
