//! Which fields of which kinds each transformer changes, and how to reach them.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use kube_api::object::{flag, list, text};
use serde_json::{Value, json};

use crate::Result;
use crate::id::Gvk;
use crate::resource::Resource;
use crate::yaml::split_path;

/// A field in objects of some types.
#[derive(Clone, PartialEq)]
pub(crate) struct FieldSpec {
    pub gvk: Gvk,
    /// Names with slashes between them. Lists on the way are entered.
    pub path: String,
    /// Whether a missing field is added.
    pub create: bool,
}

/// What to do with a field.
pub(crate) type Change<'a> = &'a mut dyn FnMut(&mut Value) -> Result;

impl FieldSpec {
    /// `gvk` is as for [`Gvk::parse`]. A `+` before the path means `create`.
    pub(crate) fn new(gvk: &str, path: &str) -> FieldSpec {
        FieldSpec {
            gvk: Gvk::parse(gvk),
            path: path.trim_start_matches('+').into(),
            create: path.starts_with('+'),
        }
    }

    /// Reads the list at `key`.
    pub(crate) fn list(config: &Value, key: &str) -> Vec<FieldSpec> {
        let read = |fields| FieldSpec {
            gvk: Gvk::from_fields(fields),
            path: text(fields, "path").into(),
            create: flag(fields, "create"),
        };
        list(config, key).iter().map(read).collect()
    }

    /// Changes each such field of a resource. A field that is created starts as `empty`; without
    /// that, none is created.
    pub(crate) fn apply(
        &self,
        resource: &mut Resource,
        empty: Option<&Value>,
        change: Change<'_>,
    ) -> Result {
        if !self.gvk.selects(&Gvk::of(&resource.object)) {
            return Ok(());
        }
        let (path, empty) = (split_path(&self.path, '/')?, empty.filter(|_| self.create));
        visit(&mut resource.object, &path, empty, change).map_err(|why| {
            let (path, id) = (&self.path, resource.id());
            format!("considering field '{path}' of object {id}: {why}")
        })
    }
}

fn visit(value: &mut Value, path: &[String], empty: Option<&Value>, change: Change<'_>) -> Result {
    let Some((first, rest)) = path.split_first() else {
        return change(value);
    };
    match value {
        Value::Null => Ok(()),
        Value::Array(items) => items
            .iter_mut()
            .try_for_each(|item| visit(item, path, empty, change))
            .map_err(|why| format!("visit traversal on path: [{}]: {why}", path.join(" "))),
        Value::Object(fields) => {
            let name = first.strip_suffix("[]").unwrap_or(first);
            if name.is_empty() {
                return Err("cannot set or create an empty field name".into());
            }
            let initial = match empty {
                _ if name != first => fields.contains_key(name).then(|| json!([])),
                Some(empty) if rest.is_empty() => Some(empty.clone()),
                Some(_) => Some(json!({})),
                None => None,
            };
            if let Some(initial) = initial.filter(|_| fields.get(name).is_none_or(Value::is_null)) {
                fields.insert(name.into(), initial);
            }
            let field = fields.get_mut(name);
            field.map_or(Ok(()), |field| visit(field, rest, empty, change))
        }
        _ => Err("expected sequence or mapping node".into()),
    }
}

/// Adds those specs that `specs` doesn't have yet.
pub(crate) fn merge(specs: &mut Vec<FieldSpec>, more: &[FieldSpec]) -> Result {
    for new in more {
        let same = |old: &&FieldSpec| old.path == new.path && new.gvk.selects(&old.gvk);
        match specs.iter().find(same) {
            Some(old) if old.create != new.create => return Err("conflicting fieldspecs".into()),
            Some(_) => {}
            None => specs.push(new.clone()),
        }
    }
    Ok(())
}

/// What a list of fields is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
    Prefix,
    Suffix,
    Namespace,
    CommonLabels,
    Labels,
    TemplateLabels,
    Annotations,
    Vars,
    Images,
    Replicas,
}

/// The keys in a file of `configurations`.
const KEYS: [(&str, Purpose); 10] = [
    ("namePrefix", Purpose::Prefix),
    ("nameSuffix", Purpose::Suffix),
    ("namespace", Purpose::Namespace),
    ("commonLabels", Purpose::CommonLabels),
    ("labels", Purpose::Labels),
    ("templateLabels", Purpose::TemplateLabels),
    ("commonAnnotations", Purpose::Annotations),
    ("varReference", Purpose::Vars),
    ("images", Purpose::Images),
    ("replicas", Purpose::Replicas),
];

/// The fields that `configurations` add to the built-in ones.
#[derive(Default)]
pub(crate) struct Config {
    specs: Vec<(Purpose, FieldSpec)>,
    /// A type, and a field that holds the name of such an object.
    pub references: Vec<(Gvk, FieldSpec)>,
}

impl Config {
    /// Adds a file of `configurations`.
    pub(crate) fn read(&mut self, content: &str) -> Result {
        let file = go::yaml::parse_one(content).map_err(|error| error.to_string())?;
        for key in file.as_object().into_iter().flat_map(|file| file.keys()) {
            if let Some((_, purpose)) = KEYS.iter().find(|(known, _)| known == key) {
                let specs = FieldSpec::list(&file, key).into_iter();
                self.specs.extend(specs.map(|spec| (*purpose, spec)));
            } else if key != "nameReference" {
                return Err(format!(
                    "error unmarshaling JSON: while decoding JSON: json: unknown field {}",
                    go::quote(key)
                ));
            }
        }
        for target in list(&file, "nameReference") {
            let specs = FieldSpec::list(target, "fieldSpecs").into_iter();
            let gvk = Gvk::from_fields(target);
            self.references
                .extend(specs.map(|spec| (gvk.clone(), spec)));
        }
        Ok(())
    }

    /// Adds the configuration of a base.
    pub(crate) fn extend(&mut self, other: Config) {
        self.specs.extend(other.specs);
        self.references.extend(other.references);
    }

    /// The built-in and the added fields.
    pub(crate) fn get(&self, purpose: Purpose) -> Result<Vec<FieldSpec>> {
        let mut specs = BUILT_IN.get(&purpose).cloned().unwrap_or_default();
        for (_, added) in self.specs.iter().filter(|(of, _)| *of == purpose) {
            merge(&mut specs, std::slice::from_ref(added))?;
        }
        Ok(specs)
    }
}

/// Where objects of a kind have their Pods' `spec`.
fn pod_spec(kind: &str) -> &'static str {
    match kind {
        "Pod" => "spec",
        "PodTemplate" => "template/spec",
        "CronJob" => "spec/jobTemplate/spec/template/spec",
        _ => "spec/template/spec",
    }
}

/// Every combination of some types and some paths, each separated by spaces.
pub(crate) fn each(types: &str, paths: &str) -> Vec<FieldSpec> {
    let of = |gvk| paths.split(' ').map(move |path| FieldSpec::new(gvk, path));
    types.split(' ').flat_map(of).collect()
}

/// Like [`each`], for paths within a Pod's `spec`.
pub(crate) fn in_pods(types: &str, paths: &str) -> Vec<FieldSpec> {
    let mut specs = each(types, paths);
    for spec in &mut specs {
        spec.path = format!("{}/{}", pod_spec(&spec.gvk.kind), spec.path);
    }
    specs
}

/// Like [`in_pods`], for paths within containers and init containers.
pub(crate) fn in_containers(types: &str, paths: &str) -> Vec<FieldSpec> {
    let within = |list| paths.split(' ').map(move |path| format!("{list}/{path}"));
    let paths = Vec::from_iter(within("containers").chain(within("initContainers")));
    in_pods(types, &paths.join(" "))
}

/// The `labels` or `annotations` of objects and of their templates.
fn metadata(field: &str, stateful_set: &str) -> Vec<FieldSpec> {
    let workloads = format!(
        "ReplicationController.v1 Deployment ReplicaSet DaemonSet Job..batch {stateful_set}"
    );
    let at = |types: &str, path: &str| each(types, &format!("+{path}metadata/{field}"));
    let specs = [
        at("", ""),
        at(&workloads, "spec/template/"),
        at("CronJob..batch", "spec/jobTemplate/"),
        at("CronJob..batch", "spec/jobTemplate/spec/template/"),
    ];
    specs.concat()
}

#[rustfmt::skip]
fn selectors() -> Vec<FieldSpec> {
    let mut specs = [
        each("Service.v1 ReplicationController.v1", "+spec/selector"),
        each("Deployment ReplicaSet DaemonSet StatefulSet..apps", "+spec/selector/matchLabels"),
        each("Job..batch PodDisruptionBudget..policy", "spec/selector/matchLabels"),
        each("CronJob..batch", "spec/jobTemplate/spec/selector/matchLabels"),
        each("NetworkPolicy..networking.k8s.io", "spec/podSelector/matchLabels spec/ingress/from/podSelector/matchLabels spec/egress/to/podSelector/matchLabels"),
    ].concat();
    let mut terms = vec!["topologySpreadConstraints".to_owned()];
    for affinity in ["podAffinity", "podAntiAffinity"] {
        terms.push(format!("affinity/{affinity}/preferredDuringSchedulingIgnoredDuringExecution/podAffinityTerm"));
        terms.push(format!("affinity/{affinity}/requiredDuringSchedulingIgnoredDuringExecution"));
    }
    for term in terms {
        specs.extend(in_pods("Deployment..apps StatefulSet..apps", &format!("{term}/labelSelector/matchLabels")));
    }
    specs
}

#[rustfmt::skip]
static BUILT_IN: LazyLock<BTreeMap<Purpose, Vec<FieldSpec>>> = LazyLock::new(|| {
    let claims = each("StatefulSet..apps", "+spec/volumeClaimTemplates[]/metadata/labels");
    let templates = [metadata("labels", "StatefulSet..apps"), claims].concat();
    let images = ["containers[]/image", "initContainers[]/image", "volumes[]/image/reference"];
    let images = images.map(|path| each("", &format!("+spec/{path} +spec/template/spec/{path}")));
    BTreeMap::from([
        (Purpose::Prefix, each("", "metadata/name")),
        (Purpose::Suffix, each("", "metadata/name")),
        (Purpose::Namespace, [
            each("Namespace", "+metadata/name"),
            each("APIService..apiregistration.k8s.io", "+spec/service/namespace"),
            each("CustomResourceDefinition..apiextensions.k8s.io", "spec/conversion/webhook/clientConfig/service/namespace"),
        ].concat()),
        (Purpose::CommonLabels, [selectors(), templates.clone()].concat()),
        (Purpose::TemplateLabels, templates),
        (Purpose::Annotations, metadata("annotations", "StatefulSet")),
        (Purpose::Images, images.concat()),
        (Purpose::Replicas, each("Deployment StatefulSet ReplicaSet ReplicationController", "+spec/replicas")),
        (Purpose::Vars, [
            in_containers("Pod Deployment ReplicaSet DaemonSet StatefulSet Job CronJob", "args command env/value volumeMounts/mountPath"),
            in_pods("Pod Deployment ReplicaSet DaemonSet Job", "volumes/nfs/server"),
            each("Deployment", "spec/template/metadata/annotations"),
            each("Ingress", "spec/rules/host spec/tls/hosts spec/tls/secretName"),
            each("Service", "spec/ports/port spec/ports/targetPort"),
            each("StatefulSet", "spec/volumeClaimTemplates/spec/nfs/server"),
            each("PersistentVolume", "spec/nfs/server"),
            each("", "metadata/labels metadata/annotations"),
        ].concat()),
    ])
});
