//! Where a resource came from and what changed it, for `buildMetadata`.

use std::path::PathBuf;

use crate::id::Id;
use crate::loader::{self, Repository};

/// A file or directory, as seen from the top of the build.
#[derive(Clone, Default)]
pub(crate) struct Origin {
    path: PathBuf,
    repository: Option<Repository>,
    /// The generator or transformer that the file configures.
    configured_by: Option<Id>,
}

impl Origin {
    /// The origin of what a kustomization in this directory names.
    pub(crate) fn join(&self, name: &str) -> Origin {
        let (repository, path) = match loader::parse_repository(name) {
            Some((repository, path)) => (Some(repository), path.iter().skip(1).collect()),
            None => (
                self.repository.clone(),
                loader::clean(&self.path.join(name)),
            ),
        };
        Origin {
            path,
            repository,
            configured_by: None,
        }
    }

    /// The origin of what a generator or transformer in this file does.
    pub(crate) fn configured_by(&self, id: Id) -> Origin {
        Origin {
            configured_by: Some(id),
            ..self.clone()
        }
    }

    /// The value of the annotation.
    pub(crate) fn to_yaml(&self) -> String {
        let line = |key: &str, value: &str| match value {
            "" => String::new(),
            _ => format!("{key}: {value}\n"),
        };
        let path = self.path.to_string_lossy();
        let repository = self
            .repository
            .as_ref()
            .map_or(String::new(), |repository| {
                let url = format!("https://github.com/{}", repository.name);
                line("repo", &url) + &line("ref", &repository.reference)
            });
        let Some(id) = &self.configured_by else {
            return line("path", &path) + &repository;
        };
        format!(
            "{repository}configuredIn: {path}\nconfiguredBy:\n  apiVersion: builtin\n  kind: {}\n{}{}",
            id.gvk.kind,
            line("  name", &id.name),
            line("  namespace", &id.namespace)
        )
    }
}

/// Origins as a YAML list.
pub(crate) fn list(origins: &[Origin]) -> String {
    let item =
        |origin: &Origin| format!("- {}\n", origin.to_yaml().trim_end().replace('\n', "\n  "));
    origins.iter().map(item).collect()
}
