//! The steps that change resources, in the order in which a kustomization runs them.

use kube_api::object::{flag, int, list, text};
use regex_lite::Regex;
use serde_json::{Map, Value, json};

use crate::budget::{Budget, change_each};
use crate::fields::{self, Config, FieldSpec, Purpose};
use crate::id::{Gvk, or};
use crate::loader::Loader;
use crate::patch::Patch;
use crate::resource::{Resource, check_unique};
use crate::yaml::{is_scalar, scalar_text, size, wrong_kind};
use crate::{Result, kustomization, replace, select};

/// A configured step.
pub(crate) enum Transformer {
    Patch(Patch),
    Namespace(Namespace),
    /// A prefix and a suffix.
    Rename([String; 2], Vec<FieldSpec>),
    /// Labels or annotations.
    Entries(Value, Vec<FieldSpec>),
    /// An entry of `replicas`.
    Replicas(Value, Vec<FieldSpec>),
    /// An entry of `images`.
    Image(Value, Vec<FieldSpec>),
    Replacements(Vec<Value>),
}

/// The settings of the step that sets the namespace.
#[derive(Default)]
pub(crate) struct Namespace {
    name: String,
    specs: Vec<FieldSpec>,
    unset_only: bool,
    subjects: Subjects,
}

/// Which subjects of a binding get the namespace, besides those that name a moved ServiceAccount.
#[derive(Default)]
enum Subjects {
    #[default]
    NamedDefault,
    ServiceAccounts,
    None,
}

/// The steps that a kustomization's fields ask for, each with Kustomize's name for it.
pub(crate) fn from_kustomization(
    fields: &Value,
    config: &Config,
    loader: &Loader<'_>,
) -> Result<Vec<(&'static str, Transformer)>> {
    let mut steps = Vec::new();
    let load =
        |kind: &'static str, settings: Value| match Transformer::load(kind, &settings, loader) {
            Ok(step) => Ok((kind, step)),
            Err(why) => Err(format!(
                "trouble configuring builtin {kind} with config: `\n{}`: {why}",
                go::yaml::to_string(&settings)
            )),
        };
    if !list(fields, "patchesStrategicMerge").is_empty() {
        let paths = json!({"paths": fields["patchesStrategicMerge"]});
        steps.push(load("PatchStrategicMergeTransformer", paths)?);
    }
    for patch in list(fields, "patches") {
        steps.push(load("PatchTransformer", patch.clone())?);
    }
    let [name, prefix, suffix] =
        ["namespace", "namePrefix", "nameSuffix"].map(|key| text(fields, key).to_owned());
    if !name.is_empty() {
        let specs = config.get(Purpose::Namespace)?;
        let step = Namespace {
            name,
            specs,
            ..Namespace::default()
        };
        steps.push(("NamespaceTransformer", Transformer::Namespace(step)));
    }
    if !prefix.is_empty() {
        let step = Transformer::Rename([prefix, String::new()], config.get(Purpose::Prefix)?);
        steps.push(("PrefixTransformer", step));
    }
    if !suffix.is_empty() {
        let step = Transformer::Rename([String::new(), suffix], config.get(Purpose::Suffix)?);
        steps.push(("SuffixTransformer", step));
    }
    steps.extend(labels_and_annotations(fields, config)?);
    for patch in list(fields, "patchesJson6902") {
        let mut settings = patch.as_object().cloned().unwrap_or_default();
        let inline = settings.remove("patch");
        settings.extend(inline.map(|inline| ("jsonOp".into(), inline)));
        steps.push(load("PatchJson6902Transformer", settings.into())?);
    }
    for entry in list(fields, "replicas") {
        let step = Transformer::Replicas(entry.clone(), config.get(Purpose::Replicas)?);
        steps.push(("ReplicaCountTransformer", step));
    }
    for entry in list(fields, "images") {
        let step = Transformer::Image(entry.clone(), config.get(Purpose::Images)?);
        steps.push(("ImageTagTransformer", step));
    }
    if !list(fields, "replacements").is_empty() {
        let settings = json!({"Replacements": fields["replacements"]});
        steps.push(load("ReplacementTransformer", settings)?);
    }
    Ok(steps)
}

fn labels_and_annotations(
    fields: &Value,
    config: &Config,
) -> Result<Vec<(&'static str, Transformer)>> {
    let has = |key: &str| fields[key].as_object().is_some_and(|map| !map.is_empty());
    let mut steps = Vec::new();
    for entry in list(fields, "labels") {
        let mut specs = FieldSpec::list(entry, "fields");
        let more = match (
            flag(entry, "includeSelectors"),
            flag(entry, "includeTemplates"),
        ) {
            (true, _) => config.get(Purpose::CommonLabels)?,
            (false, true) => config.get(Purpose::TemplateLabels)?,
            (false, false) => fields::each("", "+metadata/labels"),
        };
        fields::merge(&mut specs, &[config.get(Purpose::Labels)?, more].concat())
            .map_err(|why| format!("failed to merge labels: {why}"))?;
        steps.push((
            "LabelTransformer",
            Transformer::Entries(entry["pairs"].clone(), specs),
        ));
    }
    if has("commonLabels") || !steps.is_empty() {
        let (labels, specs) = (
            fields["commonLabels"].clone(),
            config.get(Purpose::CommonLabels)?,
        );
        steps.push(("LabelTransformer", Transformer::Entries(labels, specs)));
    }
    if has("commonAnnotations") {
        let (annotations, specs) = (
            fields["commonAnnotations"].clone(),
            config.get(Purpose::Annotations)?,
        );
        steps.push((
            "AnnotationsTransformer",
            Transformer::Entries(annotations, specs),
        ));
    }
    Ok(steps)
}

impl Transformer {
    /// The step that an object in `transformers` configures.
    pub(crate) fn from_object(config: &Value, loader: &Loader<'_>) -> Result<Transformer> {
        let (kind, name) = (text(config, "kind"), text(config, "metadata.name"));
        Transformer::load(kind, config, loader).map_err(|why| {
            format!("plugin {kind}.builtin.[noGrp]/{name}.[noNs] fails configuration: {why}")
        })
    }

    fn load(kind: &str, config: &Value, loader: &Loader<'_>) -> Result<Transformer> {
        let specs = FieldSpec::list(config, "fieldSpecs");
        Ok(match kind {
            "PatchTransformer" => Transformer::Patch(Patch::either(config, loader)?),
            "PatchStrategicMergeTransformer" => {
                Transformer::Patch(Patch::strategic(config, loader)?)
            }
            "PatchJson6902Transformer" => Transformer::Patch(Patch::json(config, loader)?),
            "NamespaceTransformer" => Transformer::Namespace(Namespace {
                name: text(config, "metadata.namespace").into(),
                specs,
                unset_only: flag(config, "unsetOnly"),
                subjects: match text(config, "setRoleBindingSubjects") {
                    "" | "defaultOnly" => Subjects::NamedDefault,
                    "allServiceAccounts" => Subjects::ServiceAccounts,
                    "none" => Subjects::None,
                    other => {
                        return Err(format!(
                            "invalid value {} for setRoleBindingSubjects: must be one of \"defaultOnly\", \"none\" or \"allServiceAccounts\"",
                            go::quote(other)
                        ));
                    }
                },
            }),
            "PrefixTransformer" | "SuffixTransformer" | "PrefixSuffixTransformer" => {
                if config["fieldSpecs"].is_null() {
                    return Err("fieldSpecs is not expected to be nil".into());
                }
                Transformer::Rename(
                    ["prefix", "suffix"].map(|key| scalar_text(&config[key])),
                    specs,
                )
            }
            "LabelTransformer" => Transformer::Entries(config["labels"].clone(), specs),
            "AnnotationsTransformer" => Transformer::Entries(config["annotations"].clone(), specs),
            "ReplicaCountTransformer" => Transformer::Replicas(config["replica"].clone(), specs),
            "ImageTagTransformer" => Transformer::Image(config["imageTag"].clone(), specs),
            "ReplacementTransformer" => {
                let entries = [list(config, "Replacements"), list(config, "replacements")];
                Transformer::Replacements(replace::load(&entries.concat(), loader)?)
            }
            _ => return Err(kustomization::refuse_plugin(config)),
        })
    }

    /// Changes the resources.
    pub(crate) fn run(&self, resources: &mut Vec<Resource>) -> Result {
        match self {
            Transformer::Patch(patch) => patch.run(resources),
            Transformer::Namespace(step) if step.name.is_empty() => Ok(()),
            Transformer::Namespace(step) => {
                change_each(resources, &mut |resource| step.run(resource))?;
                check_unique(resources)
                    .map_err(|why| format!("namespace transformation produces ID conflict: {why}"))
            }
            Transformer::Rename(affixes, specs) => {
                change_each(resources, &mut |resource| rename(resource, affixes, specs))
            }
            Transformer::Entries(Value::Object(pairs), specs) if !pairs.is_empty() => {
                change_each(resources, &mut |resource| {
                    add_entries(resource, pairs, specs)
                })
            }
            Transformer::Entries(..) => Ok(()),
            Transformer::Replicas(entry, specs) => set_replicas(resources, entry, specs),
            Transformer::Image(entry, specs) => set_images(resources, entry, specs),
            Transformer::Replacements(entries) => {
                let budget = Budget::after(resources);
                entries
                    .iter()
                    .try_for_each(|entry| replace::run(resources, entry, &budget))
            }
        }
    }
}

fn set_scalar(field: &mut Value, value: Value) -> Result {
    if !is_scalar(field) {
        return Err(wrong_kind(&value, field));
    }
    *field = value;
    Ok(())
}

impl Namespace {
    fn run(&self, resource: &mut Resource) -> Result {
        resource.remember_id();
        let gvk = Gvk::of(&resource.object);
        let is_binding = matches!(gvk.kind.as_str(), "RoleBinding" | "ClusterRoleBinding");
        let mut change = |field: &mut Value| match self.unset_only && !scalar_text(field).is_empty()
        {
            true => Ok(()),
            false => set_scalar(field, self.name.as_str().into()),
        };
        if !gvk.is_cluster_scoped() {
            FieldSpec::new("", "+metadata/namespace").apply(
                resource,
                Some(&Value::Null),
                &mut change,
            )?;
        }
        let subjects = resource.object.get_mut("subjects").filter(|_| is_binding);
        for subject in subjects.and_then(Value::as_array_mut).into_iter().flatten() {
            let moves = match self.subjects {
                Subjects::NamedDefault => text(subject, "name") == "default",
                Subjects::ServiceAccounts => text(subject, "kind") == "ServiceAccount",
                Subjects::None => false,
            };
            if moves {
                change(&mut subject["namespace"])?;
            }
        }
        for spec in &self.specs {
            let applies = match spec.path.as_str() {
                "metadata/namespace" => false,
                "metadata/name" => resource.object["apiVersion"] == "v1",
                "subjects/namespace" => !is_binding,
                _ => true,
            };
            if applies {
                let changed = spec.apply(resource, Some(&Value::Null), &mut change);
                changed.map_err(|why| format!("namespace transformation failed: {why}"))?;
            }
        }
        Ok(())
    }
}

fn rename(resource: &mut Resource, [prefix, suffix]: &[String; 2], specs: &[FieldSpec]) -> Result {
    let gvk = resource.original_id().gvk;
    let fixed = [
        "CustomResourceDefinition",
        "APIService..apiregistration.k8s.io",
        "Namespace",
    ];
    if fixed.iter().any(|fixed| Gvk::parse(fixed).selects(&gvk)) {
        return Ok(());
    }
    for spec in specs.iter().filter(|spec| spec.gvk.selects(&gvk)) {
        if spec.path == "metadata/name" {
            resource.remember_id();
            let given = |affix: &String| (!affix.is_empty()).then(|| affix.clone());
            resource.prefixes.extend(given(prefix));
            resource.suffixes.extend(given(suffix));
        }
        spec.apply(resource, Some(&Value::Null), &mut |field| {
            let name = format!("{prefix}{}{suffix}", scalar_text(field));
            set_scalar(field, name.into())
        })?;
    }
    Ok(())
}

fn add_entries(resource: &mut Resource, pairs: &Map<String, Value>, specs: &[FieldSpec]) -> Result {
    let empty = json!({});
    let mut change = |field: &mut Value| match field {
        Value::Null => Ok(()),
        Value::Object(entries) => {
            entries.extend(
                pairs
                    .iter()
                    .map(|(key, value)| (key.clone(), scalar_text(value).into())),
            );
            Ok(())
        }
        other => Err(wrong_kind(&empty, other)),
    };
    specs
        .iter()
        .try_for_each(|spec| spec.apply(resource, Some(&empty), &mut change))
}

fn set_replicas(resources: &mut [Resource], entry: &Value, specs: &[FieldSpec]) -> Result {
    let (name, count) = (text(entry, "name"), int(entry, "count").unwrap_or(0));
    let mut found = false;
    for spec in specs {
        for resource in resources.iter_mut() {
            if resource.has_id(|id| id.name == name && spec.gvk.selects(&id.gvk)) {
                found = true;
                spec.apply(resource, Some(&Value::Null), &mut |field| {
                    set_scalar(field, count.into())
                })?;
            }
        }
    }
    let types = Vec::from_iter(specs.iter().map(|spec| spec.gvk.to_string())).join(" ");
    match found {
        true => Ok(()),
        false => Err(format!(
            "resource with name {name} does not match a config with the following GVK [{types}]"
        )),
    }
}

fn set_images(resources: &mut [Resource], entry: &Value, specs: &[FieldSpec]) -> Result {
    let name = text(entry, "name");
    let pattern = select::regex(&format!(
        "^{name}(:[a-zA-Z0-9_.{{}}-]*)?(@sha256:[a-zA-Z0-9_.{{}}-]*)?$"
    ))?;
    let budget = Budget::after(resources);
    let mut change = |field: &mut Value| {
        let before = size(field);
        set_image(field, &pattern, entry)?;
        budget.spend(size(field).saturating_sub(before))
    };
    for resource in resources {
        if resource.object["kind"] != "CustomResourceDefinition" {
            each_container_image(&mut resource.object, &mut change)?;
            for spec in specs {
                spec.apply(resource, None, &mut change)?;
            }
        }
    }
    Ok(())
}

/// Finds containers at any depth, so also in custom resources.
fn each_container_image(value: &mut Value, change: fields::Change<'_>) -> Result {
    match value {
        Value::Array(items) => items
            .iter_mut()
            .try_for_each(|item| each_container_image(item, change)),
        Value::Object(fields) => fields.iter_mut().try_for_each(|(key, part)| {
            each_container_image(part, change)?;
            let containers = part
                .as_array_mut()
                .filter(|_| key == "containers" || key == "initContainers");
            let mut images = containers
                .into_iter()
                .flatten()
                .filter_map(|container| container.get_mut("image"));
            images.try_for_each(&mut *change)
        }),
        _ => Ok(()),
    }
}

fn set_image(field: &mut Value, pattern: &Regex, entry: &Value) -> Result {
    if !is_scalar(field) {
        return Err(wrong_kind(&Value::Null, field));
    }
    let image = scalar_text(field);
    if !pattern.is_match(&image) {
        return Ok(());
    }
    let (rest, digest) = image.split_once('@').unwrap_or((&image, ""));
    let tagged = rest.rsplit_once(':').filter(|(_, tag)| !tag.contains('/'));
    let (name, tag) = tagged.unwrap_or((rest, ""));
    let (tag, digest) = match ["newTag", "digest", "tagSuffix"].map(|key| text(entry, key)) {
        ["", "", ""] => (tag.to_owned(), digest),
        ["", "", suffix] => (format!("{tag}{suffix}"), ""),
        [tag, digest, _] => (tag.to_owned(), digest),
    };
    let mut image = or(text(entry, "newName"), name).to_owned();
    for (separator, part) in [(':', tag.as_str()), ('@', digest)] {
        if !part.is_empty() {
            image.push(separator);
            image.push_str(part);
        }
    }
    *field = image.into();
    Ok(())
}
