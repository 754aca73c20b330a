//! The directory of `--patches`.

use std::cell::OnceCell;
use std::path::{Path, PathBuf};

use kube_api::resources::Registry;
use kube_api::{object::text, patch};
use serde_json::Value;

use crate::error::{Context as _, Result, go_list};
use crate::host;

const TARGETS: [&str; 7] = [
    "etcd",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubeletconfiguration",
    "corednsdeployment",
    "kubeproxydaemonset",
];

#[derive(Debug, Clone, Copy)]
enum Kind {
    Json,
    Merge,
    Strategic,
}

impl Kind {
    fn media_type(self) -> &'static str {
        match self {
            Self::Json => kube_client::JSON_PATCH,
            Self::Merge => kube_client::MERGE_PATCH,
            Self::Strategic => kube_client::STRATEGIC_PATCH,
        }
    }

    fn apply(self, object: &Value, change: &Value) -> Result<Value> {
        let resource =
            Registry::builtin().by_kind(text(object, "apiVersion"), text(object, "kind"));
        match (self, resource.and_then(|resource| resource.shape())) {
            (Self::Json, _) => patch::json_patch(object, change),
            (Self::Strategic, Some(shape)) => patch::strategic_merge(object, change, &shape),
            _ => Ok(patch::merge_patch(object, change)),
        }
        .map_err(|error| error.to_string())
    }
}

struct Patch {
    target: &'static str,
    kind: Kind,
    change: Value,
}

/// The patches in a directory, which is read when they are first needed.
pub(crate) struct Patches {
    directory: String,
    patches: OnceCell<Result<Vec<Patch>>>,
}

impl Patches {
    /// Those of the flag, or else of the configuration. There are none if neither is given.
    pub(crate) fn new(flag: Option<&str>, configured: Option<&crate::config::Patches>) -> Self {
        let directory = flag.or(configured.map(|patches| patches.directory.as_str()));
        Self {
            directory: directory.unwrap_or_default().into(),
            patches: OnceCell::new(),
        }
    }

    /// Applies the patches for `target`.
    pub(crate) fn apply(&self, target: &str, mut object: Value) -> Result<Value> {
        if self.directory.is_empty() {
            return Ok(object);
        }
        let path = &self.directory;
        let patches = self.patches.get_or_init(|| {
            read(path).context(format!("could not list patch files for path {path:?}"))
        });
        for Patch { kind, change, .. } in patches
            .as_ref()?
            .iter()
            .filter(|patch| patch.target == target)
        {
            let media_type = kind.media_type();
            let patched = kind.apply(&object, change).and_then(|new| {
                if new.is_object() {
                    Ok(new)
                } else {
                    Err("invalid JSON document".into())
                }
            });
            object = patched.context(format!("could not apply the following patch of type {media_type:?} to target {target:?}:\n{change}\n"))?;
            say!("[patches] Applied patch of type {media_type:?} to target {target:?}");
        }
        Ok(object)
    }
}

/// The files below a directory, in lexical order.
fn files(directory: &Path) -> Result<Vec<PathBuf>> {
    let entries = std::fs::read_dir(directory)
        .map_err(|error| go::os::path_error("lstat", directory, &error))?;
    let mut entries = Vec::from_iter(entries.flatten());
    entries.sort_by_key(std::fs::DirEntry::file_name);
    let mut all = Vec::new();
    for entry in entries {
        match entry.file_type() {
            Ok(kind) if kind.is_dir() => all.extend(files(&entry.path())?),
            _ => all.push(entry.path()),
        }
    }
    Ok(all)
}

/// The target that a file's name starts with, or why the file is ignored.
fn target(name: &str) -> Result<&'static str> {
    if !name.ends_with(".json") && !name.ends_with(".yaml") {
        return Err("the file extension must be one of [json yaml]".into());
    }
    let target = TARGETS.into_iter().find(|target| name.starts_with(target));
    target.ok_or_else(|| format!("unknown target, must be one of {}", go_list(TARGETS)))
}

fn read(directory: &str) -> Result<Vec<Patch>> {
    say!("[patches] Reading patches from path {directory:?}");
    let (mut patches, mut used, mut ignored) = (Vec::new(), Vec::new(), Vec::new());
    for path in files(Path::new(directory))? {
        let name = path.file_name().unwrap_or_default().display().to_string();
        let Ok(target) =
            target(&name).inspect_err(|why| say!("[patches] Ignoring file {name:?}: {why}"))
        else {
            ignored.push(name);
            continue;
        };
        let kind = match name.split('.').next().and_then(|stem| stem.split_once('+')) {
            None | Some((_, "strategic")) => Kind::Strategic,
            Some((_, "merge")) => Kind::Merge,
            Some((_, "json")) => Kind::Json,
            Some(_) => return Err(
                "unknown or missing patch type after '+', must be one of [json merge strategic]"
                    .into(),
            ),
        };
        let text = host::read(&path.to_string_lossy())
            .context(format!("could not read the file {path:?}"))?;
        if text.is_empty() {
            say!("[patches] Ignoring empty file: {name:?}");
            ignored.push(name);
            continue;
        }
        let changes = go::yaml::parse_documents(&text).context(format!(
            "could not convert patch to JSON:\n{}\n",
            text.trim()
        ))?;
        patches.extend(changes.into_iter().map(|change| Patch {
            target,
            kind,
            change,
        }));
        used.push(name);
    }
    for (what, names) in [
        ("Found the following patch files", used),
        ("Ignored the following files", ignored),
    ] {
        if !names.is_empty() {
            say!("[patches] {what}: {}", go_list(names));
        }
    }
    Ok(patches)
}
