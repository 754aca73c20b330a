//! Files: kubeconfigs, and manifests given with `-f`.

use crate::error::{Error, Outcome, fail};
use crate::flags::Flags;
use kube_api::kubeconfig;
use serde_json::Value;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};

/// The loaded kubeconfig files.
pub(crate) struct Kubeconfig {
    /// Where changes are written, and every file that was looked for.
    pub paths: Vec<PathBuf>,
    /// Each file's own content, as far as it exists.
    pub files: Vec<(PathBuf, Value)>,
    /// The merged configuration.
    pub merged: Value,
}

/// Loads `--kubeconfig`, the files of `$KUBECONFIG`, or `~/.kube/config`.
///
/// # Errors
/// A file is invalid, or the `--kubeconfig` file is missing and `may_be_made` is false.
pub(crate) fn load_kubeconfig(flags: &Flags, may_be_made: bool) -> Outcome<Kubeconfig> {
    let explicit = flags.text("kubeconfig");
    let paths: Vec<PathBuf> = if !explicit.is_empty() {
        vec![PathBuf::from(explicit)]
    } else if let Some(list) = std::env::var_os("KUBECONFIG").filter(|v| !v.is_empty()) {
        std::env::split_paths(&list)
            .filter(|p| !p.as_os_str().is_empty())
            .collect()
    } else {
        let home = std::env::var_os("HOME").unwrap_or_default();
        vec![Path::new(&home).join(".kube/config")]
    };
    let mut files = Vec::new();
    for path in &paths {
        let text = match std::fs::read_to_string(path) {
            Ok(text) => text,
            Err(e)
                if e.kind() == std::io::ErrorKind::NotFound
                    && (explicit.is_empty() || may_be_made) =>
            {
                continue;
            }
            Err(e) => {
                let shown = path.display();
                let reason = go::errno(&e);
                return if explicit.is_empty() || e.kind() != std::io::ErrorKind::NotFound {
                    fail(format!(
                        "error loading config file \"{shown}\": open {shown}: {reason}"
                    ))
                } else {
                    fail(format!("stat {shown}: {reason}"))
                };
            }
        };
        let mut value = kubeconfig::parse(&path.to_string_lossy(), &text)?;
        // `config view` shows paths as they are written, unless it has to read the files.
        let is_verbatim = flags.has("flatten") && !flags.bool("flatten");
        if !is_verbatim
            && let Some(directory) = std::path::absolute(path)
                .ok()
                .and_then(|p| p.parent().map(Path::to_owned))
        {
            kubeconfig::make_paths_absolute(&mut value, &directory);
        }
        files.push((path.clone(), value));
    }
    let values: Vec<Value> = files.iter().map(|(_, v)| v.clone()).collect();
    Ok(Kubeconfig {
        paths,
        files,
        merged: kubeconfig::merge(&values),
    })
}

/// Replaces a file atomically. A new file gets mode 0600.
///
/// # Errors
/// The directory or file can't be created.
pub(crate) fn write_atomically(path: &Path, content: &[u8]) -> Outcome {
    let directory = path
        .parent()
        .filter(|d| !d.as_os_str().is_empty())
        .unwrap_or(Path::new("."));
    std::fs::create_dir_all(directory)?;
    let mut file = tempfile::NamedTempFile::new_in(directory)?;
    file.write_all(content)?;
    if let Ok(meta) = std::fs::metadata(path) {
        std::fs::set_permissions(file.path(), meta.permissions())?;
    }
    file.persist(path).map_err(|e| Error::Io(e.error))?;
    Ok(())
}

/// A manifest's text and the name that error texts give it.
pub(crate) struct Manifest {
    /// The path, or `STDIN`.
    pub name: String,
    /// The whole text.
    pub text: String,
}

/// Reads what `-f` names: files, directories, URLs, `-`.
///
/// # Errors
/// Something does not exist, or can't be downloaded.
pub(crate) fn read_manifests(names: &[&str], recursive: bool) -> Outcome<Vec<Manifest>> {
    let (mut manifests, mut missing) = (Vec::new(), Vec::new());
    for &name in names {
        if name == "-" {
            let mut text = String::new();
            std::io::stdin().read_to_string(&mut text)?;
            manifests.push(Manifest {
                name: "STDIN".to_owned(),
                text,
            });
            continue;
        }
        if name.starts_with("http://") || name.starts_with("https://") {
            manifests.push(Manifest {
                name: name.to_owned(),
                text: crate::download::text(name)?,
            });
            continue;
        }
        let path = Path::new(name);
        let Ok(meta) = std::fs::metadata(path) else {
            missing.push(Error::Message(format!(
                "the path \"{name}\" does not exist"
            )));
            continue;
        };
        if meta.is_dir() {
            let mut found = Vec::new();
            walk(path, recursive, &mut found)?;
            if found.is_empty() {
                return fail(format!(
                    "error reading [{name}]: recognized file extensions are [.json .yaml .yml]"
                ));
            }
            for file in found {
                manifests.push(read_one(&file)?);
            }
        } else {
            manifests.push(read_one(path)?);
        }
    }
    Error::collect(missing).map(|()| manifests)
}

fn read_one(path: &Path) -> Outcome<Manifest> {
    let name = path.to_string_lossy().into_owned();
    let text = std::fs::read_to_string(path)
        .map_err(|e| Error::Message(format!("open {name}: {}", go::errno(&e))))?;
    Ok(Manifest { name, text })
}

fn walk(directory: &Path, recursive: bool, found: &mut Vec<PathBuf>) -> Outcome {
    let mut entries: Vec<PathBuf> = std::fs::read_dir(directory)?
        .filter_map(|e| e.ok().map(|e| e.path()))
        .collect();
    entries.sort();
    for path in entries {
        if path.is_dir() {
            if recursive {
                walk(&path, recursive, found)?;
            }
        } else if path
            .extension()
            .is_some_and(|e| e == "json" || e == "yaml" || e == "yml")
        {
            found.push(path);
        }
    }
    Ok(())
}
