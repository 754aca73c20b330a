//! Loads patches, and finds their targets.

use go::quote;
use kube_api::object::{copy, flag, set_default, strings, text};
use serde_json::{Value, json};

use crate::budget::change_each;
use crate::loader::Loader;
use crate::resource::{self, Resource, check_unique};
use crate::select::Selector;
use crate::{Result, json_patch, strategic};

/// The patches of one entry.
#[derive(Default)]
pub(crate) struct Patch {
    /// Either these strategic merge patches, or `operations`.
    objects: Vec<Resource>,
    operations: Vec<Value>,
    /// Null if each patch names its target itself.
    target: Value,
    /// Where the patch is, for messages; `None` for the deprecated fields.
    source: Option<String>,
    allows_name_change: bool,
    allows_kind_change: bool,
}

impl Patch {
    /// An entry of `patches`, which may be of either type.
    pub(crate) fn either(config: &Value, loader: &Loader<'_>) -> Result<Patch> {
        let shown = go::yaml::to_string(config);
        let (content, source) = match (text(config, "patch").trim(), text(config, "path")) {
            ("", "") => return Err(format!("must specify one of patch and path in\n{shown}")),
            (inline, "") => (inline.to_owned(), format!("[patch: {}]", quote(inline))),
            ("", path) => {
                let content = loader.text(path).map_err(|why| {
                    format!("failed to get the patch file from path({path}): {why}")
                })?;
                (content, format!("[path: {}]", quote(path)))
            }
            _ => {
                return Err(format!(
                    "patch and path can't be set at the same time\n{shown}"
                ));
            }
        };
        let (objects, operations) = match (resource::parse(&content), json_patch::parse(&content)) {
            (Ok(objects), _) => (objects, Vec::new()),
            (_, Ok(operations)) => (Vec::new(), operations),
            _ => return Err(format!("unable to parse SM or JSON patch from {source}")),
        };
        Ok(Patch {
            objects,
            operations,
            target: config["target"].clone(),
            source: Some(source),
            allows_name_change: flag(config, "options.allowNameChange"),
            allows_kind_change: flag(config, "options.allowKindChange"),
        })
    }

    /// All of `patchesStrategicMerge`.
    pub(crate) fn strategic(config: &Value, loader: &Loader<'_>) -> Result<Patch> {
        let (paths, inline) = (
            Vec::from_iter(strings(config, "paths")),
            text(config, "patches"),
        );
        let mut patch = Patch::default();
        for entry in &paths {
            patch.objects.extend(
                resource::parse(entry)
                    .or_else(|_| resource::read(loader, entry).map_err(|error| error.message))?,
            );
        }
        patch.objects.extend(resource::parse(inline)?);
        match patch.objects.is_empty() {
            true => Err(format!(
                "patch appears to be empty; files=[{}], Patch={inline}",
                paths.join(" ")
            )),
            false => Ok(patch),
        }
    }

    /// An entry of `patchesJson6902`.
    pub(crate) fn json(config: &Value, loader: &Loader<'_>) -> Result<Patch> {
        if text(config, "target.name").is_empty() {
            return Err("must specify the target name".into());
        }
        let path = text(config, "path");
        let content = match (text(config, "jsonOp"), path) {
            ("", "") => return Err("empty file path and empty jsonOp".into()),
            (inline, "") => inline.to_owned(),
            ("", _) => loader.text(path)?,
            _ => return Err("must specify a file path or jsonOp, not both".into()),
        };
        let operations = json_patch::parse(&content)?;
        if operations.is_empty() {
            return Err(format!(
                "patch appears to be empty; file={path}, JsonOp={content}"
            ));
        }
        Ok(Patch {
            operations,
            target: config["target"].clone(),
            ..Patch::default()
        })
    }

    /// Patches the targets.
    pub(crate) fn run(&self, resources: &mut Vec<Resource>) -> Result {
        let source = self.source.as_deref().unwrap_or_default();
        if self.target.is_null() {
            if !self.operations.is_empty() {
                return Err(format!("must specify a target for JSON patch {source}"));
            }
            return self
                .objects
                .iter()
                .try_for_each(|patch| self.merge_by_name(resources, patch));
        }
        if self.objects.len() > 1 {
            return Err(format!(
                "Multiple Strategic-Merge Patches in one `patches` entry is not allowed to set `patches.target` field: {source}"
            ));
        }
        let selector = Selector::parse(&self.target)?;
        change_each(resources, &mut |resource| match self.objects.first() {
            _ if !selector.targets(resource) => Ok(()),
            Some(patch) => self.merge(resource, patch, true),
            None => self.operate(resource),
        })?;
        resources.retain(|resource| !resource.object.is_null());
        if self.objects.is_empty() {
            Ok(())
        } else {
            check_unique(resources)
        }
    }

    fn merge_by_name(&self, resources: &mut Vec<Resource>, patch: &Resource) -> Result {
        let id = patch.id();
        let mut same = resources
            .iter_mut()
            .filter(|resource| resource.has_id(|other| other.is(&id)));
        let count = match (same.next(), same.next()) {
            (Some(resource), None) => {
                self.merge(resource, patch, self.source.is_none())?;
                resources.retain(|resource| !resource.object.is_null());
                return Ok(());
            }
            (Some(_), Some(_)) => "multiple",
            (None, _) => "no",
        };
        let why =
            format!("{count} matches for Id {id}; failed to find unique target for patch {id}");
        Err(match self.source {
            Some(_) => format!("no resource matches strategic merge patch \"{id}\": {why}"),
            None => why,
        })
    }

    /// `was_selected`: Kustomize copies such a patch for each target, and turns the values of its
    /// labels and annotations into strings, even null.
    fn merge(&self, resource: &mut Resource, patch: &Resource, was_selected: bool) -> Result {
        if self.allows_name_change || self.allows_kind_change {
            resource.remember_id();
        }
        let (old, mut patch) = (resource.object.clone(), patch.clone());
        copy(&old, &mut patch.object, "apiVersion");
        if was_selected {
            for field in ["labels", "annotations"] {
                let mut entries = patch.metadata(field);
                for (key, value) in &mut entries {
                    if patch.object["metadata"][field][key].is_null() {
                        *value = "null".into();
                    }
                }
                patch.set_metadata(field, entries);
            }
        }
        resource.object = strategic::merge(resource.object.take(), &patch.object)?;
        for (path, may_change) in [
            ("kind", self.allows_kind_change),
            ("metadata.name", self.allows_name_change),
            ("metadata.namespace", false),
        ] {
            if !may_change && !resource.object.is_null() {
                copy(&old, &mut resource.object, path);
            }
        }
        Ok(())
    }

    fn operate(&self, resource: &mut Resource) -> Result {
        if self.source.is_some() {
            resource.remember_id();
        }
        // Kustomize keeps earlier names in annotations, so patches can rely on that map.
        if !resource.previous.is_empty() || resource.needs_hash {
            set_default(&mut resource.object, "metadata.annotations", json!({}));
        }
        json_patch::apply(&mut resource.object, &self.operations)
    }
}
