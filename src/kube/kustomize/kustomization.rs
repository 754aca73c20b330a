//! Reads and checks `kustomization.yaml`.

use kube_api::object::{list, text};
use serde_json::{Map, Value};

use crate::Result;
use crate::loader::Loader;

const FILE_NAMES: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

/// The structures of the file, with the names that Go's messages use. A field is `name:Type`, or
/// only `name` for a string; `+Type` is an embedded structure.
const STRUCTURES: &str = "\
Kustomization +TypeMeta metadata:ObjectMeta openapi:map namePrefix nameSuffix namespace \
  commonLabels:map labels:[]Label commonAnnotations:map patchesStrategicMerge:[]string \
  patchesJson6902:[]Patch patches:[]Patch images:[]Image imageTags:[]Image \
  replacements:[]ReplacementField replicas:[]Replica vars:[]Var sortOptions:SortOptions \
  resources:[]string components:[]string crds:[]string bases:[]string \
  configMapGenerator:[]ConfigMapArgs secretGenerator:[]SecretArgs helmGlobals:any helmCharts:[]any \
  helmChartInflationGenerator:[]any generatorOptions:GeneratorOptions configurations:[]string \
  generators:[]string transformers:[]string validators:[]string buildMetadata:[]string
TypeMeta kind apiVersion
ObjectMeta name namespace labels:map annotations:map
Label pairs:map includeSelectors:bool includeTemplates:bool fields:[]FieldSpec
FieldSpec +Gvk path create:bool
Gvk group version kind
ResId +Gvk name namespace
Selector +ResId annotationSelector labelSelector
Patch path patch target:Selector options:PatchArgs
PatchArgs allowNameChange:bool allowKindChange:bool
Image name newName tagSuffix newTag digest
ReplacementField +Replacement path
Replacement source:SourceSelector targets:[]TargetSelector sourceValue
SourceSelector +ResId fieldPath options:FieldOptions
TargetSelector select:Selector reject:[]Selector fieldPaths:[]string options:FieldOptions
FieldOptions delimiter index:int encoding create:bool
Replica name count:int64
Var name objref:Target fieldref:FieldSelector
Target apiVersion +Gvk name namespace
FieldSelector fieldPath
SortOptions order legacySortOptions:LegacySortOptions
LegacySortOptions orderFirst:[]string orderLast:[]string
ConfigMapArgs +GeneratorArgs
SecretArgs +GeneratorArgs type
GeneratorArgs namespace name behavior +KvPairSources options:GeneratorOptions
KvPairSources literals:[]string files:[]string envs:[]string env
GeneratorOptions labels:map annotations:map disableNameSuffixHash:bool immutable:bool";

/// Deprecated fields, with their successors.
const DEPRECATED: [(&str, &str); 6] = [
    ("bases", "resources"),
    ("commonLabels", "labels"),
    ("imageTags", "images"),
    ("patchesJson6902", "patches"),
    ("patchesStrategicMerge", "patches"),
    ("vars", "replacements"),
];

const USE_HELM: &str =
    "render the chart with 'helm template' and list the result under 'resources'";

/// Fields that are refused, with what to do instead.
const UNSUPPORTED: [(&str, &str); 5] = [
    ("helmCharts", USE_HELM),
    ("helmChartInflationGenerator", USE_HELM),
    ("validators", "it runs no plug-ins"),
    ("crds", "list the references under 'configurations'"),
    (
        "openapi",
        "change lists of custom resources with a JSON patch",
    ),
];

/// A checked kustomization.
pub(crate) struct Kustomization {
    /// The name of its file.
    pub file_name: &'static str,
    /// Its fields, in their usual spelling, and without those that are null.
    pub fields: Value,
}

impl Kustomization {
    /// Reads the one in the loader's directory.
    pub(crate) fn load(loader: &Loader<'_>, warnings: &mut Vec<String>) -> Result<Kustomization> {
        let (file_name, content) = find(loader)?;
        let parsed = go::yaml::parse_one(&content).map_err(|error| error.to_string());
        let fields = parsed.and_then(|value| decode(&value, "Kustomization", "", ""));
        let mut fields = fields.map_err(|why| format!("invalid Kustomization: {why}"))?;
        for (old, new) in DEPRECATED {
            if !fields[old].is_null() {
                let note = if old == "vars" { "[EXPERIMENTAL] " } else { "" };
                warnings.push(format!(
                    "# Warning: '{old}' is deprecated. Please use '{new}' instead. {note}Run 'kustomize edit fix' to update your Kustomization automatically."
                ));
            }
        }
        let given = fields.as_object().into_iter().flatten();
        let mut given = given.filter(|(_, value)| value.as_str() != Some(""));
        if given.all(|(field, _)| field == "kind" || field == "apiVersion") {
            return Err("kustomization.yaml is empty".into());
        }
        check_type(&fields, loader)?;
        for (field, advice) in UNSUPPORTED {
            if fields[field].is_object() || !list(&fields, field).is_empty() {
                return Err(format!(
                    "'{field}' is not supported by this kubectl: {advice}"
                ));
            }
        }
        for (old, new) in [("bases", "resources"), ("imageTags", "images")] {
            fields[new] = [list(&fields, new), list(&fields, old)].concat().into();
        }
        Ok(Kustomization { file_name, fields })
    }

    /// Whether it changes the resources of the kustomization that names it.
    pub(crate) fn is_component(&self) -> bool {
        self.fields["kind"] == "Component"
    }
}

fn find(loader: &Loader<'_>) -> Result<(&'static str, String)> {
    let (mut found, mut failure) = (Vec::new(), None);
    for name in FILE_NAMES {
        match loader.text(name) {
            Ok(content) if loader.is_remote() => return Ok((name, content)),
            Ok(content) => found.push((name, content)),
            Err(error) => failure = failure.or(Some(error)),
        }
    }
    let root = loader.location();
    if found.len() > 1 {
        return Err(format!(
            "Found multiple kustomization files under: {root}\n"
        ));
    }
    let cause = failure.filter(|_| loader.is_remote());
    found.pop().ok_or_else(|| {
        format!(
            "unable to find one of 'kustomization.yaml', 'kustomization.yml' or 'Kustomization' in directory '{root}'{}",
            cause.map(|cause| format!(": {cause}")).unwrap_or_default()
        )
    })
}

fn check_type(fields: &Value, loader: &Loader<'_>) -> Result {
    let mut problems = Vec::new();
    let kind = Some(text(fields, "kind")).filter(|kind| !kind.is_empty());
    let kind = kind.unwrap_or("Kustomization");
    if !matches!(kind, "Kustomization" | "Component") {
        problems.push("kind should be Kustomization or Component".to_owned());
    }
    let version = match kind {
        "Component" => "kustomize.config.k8s.io/v1alpha1",
        _ => "kustomize.config.k8s.io/v1beta1",
    };
    if !["", version].contains(&text(fields, "apiVersion")) {
        problems.push(format!("apiVersion for {kind} should be {version}"));
    }
    match problems.is_empty() {
        true => Ok(()),
        false => Err(format!(
            "Failed to read kustomization file under {}:\n{}",
            loader.location(),
            problems.join("\n")
        )),
    }
}

/// A field's spelling, its type, and the embedded structures that lead to it.
fn field(structure: &str, key: &str) -> Option<(&'static str, &'static str, String)> {
    let mut lines = STRUCTURES.lines().filter_map(|line| line.split_once(' '));
    let (_, fields) = lines.find(|(name, _)| *name == structure)?;
    fields.split(' ').find_map(|word| {
        if let Some(embedded) = word.strip_prefix('+') {
            let (name, kind, through) = field(embedded, key)?;
            return Some((name, kind, format!(".{embedded}{through}")));
        }
        let (name, kind) = word.split_once(':').unwrap_or((word, "string"));
        let found = (name, kind, String::new());
        name.eq_ignore_ascii_case(key).then_some(found)
    })
}

/// Checks a value as Go's strict decoder does. `owner` and `path` locate it for messages.
fn decode(value: &Value, kind: &str, owner: &str, path: &str) -> Result<Value> {
    let is_structure = |kind: &str| kind.starts_with(char::is_uppercase);
    match (value, kind) {
        (Value::Null, "string") => return Ok("".into()),
        (Value::Null, _) | (_, "any") | (Value::String(_), "string") | (Value::Bool(_), "bool") => {
            return Ok(value.clone());
        }
        (_, "int" | "int64") if value.is_i64() => return Ok(value.clone()),
        (Value::Array(items), _) if kind.starts_with("[]") => {
            let item = |item| decode(item, &kind[2..], owner, path);
            return items.iter().map(item).collect();
        }
        (Value::Object(entries), "map") => {
            let mut map = Map::new();
            for (key, entry) in entries {
                map.insert(key.clone(), decode(entry, "string", owner, path)?);
            }
            return Ok(map.into());
        }
        (Value::Object(entries), _) if is_structure(kind) => {
            let mut map = Map::new();
            for (key, entry) in entries {
                let unknown = || format!("json: unknown field {}", go::quote(key));
                let (name, of, through) = field(kind, key).ok_or_else(unknown)?;
                if !entry.is_null() {
                    let path = format!("{path}{through}.{name}");
                    map.insert(name.into(), decode(entry, of, kind, &path)?);
                }
            }
            return Ok(map.into());
        }
        _ => {}
    }
    let wanted = match kind.strip_prefix("[]") {
        Some(item) if is_structure(item) => format!("[]types.{item}"),
        None if is_structure(kind) => format!("types.{kind}"),
        None if kind == "map" => "map[string]string".into(),
        _ => kind.into(),
    };
    let place = match owner {
        "" => "value".into(),
        _ => format!("struct field {owner}{path}"),
    };
    let got = go::json::type_name(value);
    Err(format!(
        "json: cannot unmarshal {got} into Go {place} of type {wanted}"
    ))
}

/// The error for a generator or transformer that isn't built in.
pub(crate) fn refuse_plugin(config: &Value) -> String {
    let (kind, version) = (text(config, "kind"), text(config, "apiVersion"));
    format!("the plug-in {kind} ({version}) is not supported by this kubectl: it runs no plug-ins")
}
