//! Finds the files and directories that a kustomization names, and keeps it from reading others.

use std::path::{Component, Path, PathBuf};

use crate::{Files, Restriction, Result};

/// A repository on GitHub. It isn't cloned: its files are downloaded one by one.
#[derive(Clone, PartialEq)]
pub(crate) struct Repository {
    /// `owner/name`.
    pub name: String,
    /// A branch, tag or commit; empty for the default branch.
    pub reference: String,
}

/// Reads on behalf of the kustomization in one directory.
pub(crate) struct Loader<'a> {
    files: &'a dyn Files,
    restriction: Restriction,
    /// The directory: on disk, or from the top of `repository`.
    root: PathBuf,
    repository: Option<Repository>,
    /// The kustomization that named this one.
    parent: Option<&'a Loader<'a>>,
}

/// Whether the name is an HTTP or HTTPS URL.
pub(crate) fn is_url(name: &str) -> bool {
    name.starts_with("https://") || name.starts_with("http://")
}

/// The repository and the directory in it, if the name is an address on GitHub.
pub(crate) fn parse_repository(name: &str) -> Option<(Repository, PathBuf)> {
    let (mut address, query) = name.split_once('?').unwrap_or((name, ""));
    for prefix in ["git::", "https://", "http://", "ssh://", "git@"] {
        address = address.strip_prefix(prefix).unwrap_or(address);
    }
    let path = address.strip_prefix("github.com")?;
    let mut parts = path.strip_prefix(['/', ':'])?.splitn(3, '/');
    let (owner, project) = (parts.next()?, parts.next()?.trim_end_matches(".git"));
    let parameter = |key| query.split('&').find_map(|pair| pair.strip_prefix(key));
    let reference = parameter("ref=").or_else(|| parameter("version="));
    let repository = Repository {
        name: format!("{owner}/{project}"),
        reference: reference.unwrap_or_default().into(),
    };
    let directory = Path::new("/").join(parts.next().unwrap_or_default());
    Some((repository, clean(&directory)))
}

/// The path without `.` and, where possible, `..`.
pub(crate) fn clean(path: &Path) -> PathBuf {
    let mut cleaned = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir if cleaned.file_name().is_some() => drop(cleaned.pop()),
            Component::ParentDir if cleaned.has_root() => {}
            other => cleaned.push(other),
        }
    }
    cleaned
}

fn refuse_other_hosts(name: &str) -> Result {
    match name.contains("://") || name.starts_with("git@") {
        true => Err(format!(
            "'{name}' is not supported: this kubectl reads remote bases only from github.com; clone the repository instead"
        )),
        false => Ok(()),
    }
}

fn resolve(files: &dyn Files, path: &Path) -> Result<PathBuf> {
    let here = files.canonical(Path::new(".")).unwrap_or_default();
    let absolute = clean(&here.join(path));
    files.canonical(&absolute).map_err(|error| {
        let ancestors = absolute.ancestors();
        let missing = ancestors.take_while(|path| files.canonical(path).is_err());
        let cause = go::os::path_error("lstat", missing.last().unwrap_or(path), &error);
        format!("evalsymlink failure on '{}' : {cause}", path.display())
    })
}

fn directory(files: &dyn Files, path: &Path) -> Result<PathBuf> {
    let why = match resolve(files, path) {
        Ok(found) if files.is_directory(&found) => return Ok(found),
        Ok(_) => format!("'{}': file is not directory", path.display()),
        Err(error) => format!("not a valid directory: {error}"),
    };
    Err(format!("must build at directory: {why}"))
}

impl<'a> Loader<'a> {
    /// The loader for the target of a build.
    pub(crate) fn open(
        files: &'a dyn Files,
        target: &str,
        restriction: Restriction,
    ) -> Result<Self> {
        let (repository, root) = match parse_repository(target) {
            Some((repository, root)) => (Some(repository), root),
            None => {
                refuse_other_hosts(target)?;
                (None, directory(files, Path::new(target))?)
            }
        };
        Ok(Loader {
            files,
            restriction,
            root,
            repository,
            parent: None,
        })
    }

    /// The loader for a base or component.
    pub(crate) fn enter(&self, name: &str) -> Result<Loader<'_>> {
        const MAX_DEPTH: usize = 64;
        let path = clean(&self.root.join(name));
        let (repository, root) = match parse_repository(name) {
            Some((repository, root)) => (Some(repository), root),
            None if name.is_empty() => return Err("new root cannot be empty".into()),
            None if name.starts_with('/') => {
                return Err(format!("new root '{name}' cannot be absolute"));
            }
            None => {
                refuse_other_hosts(name)?;
                match &self.repository {
                    Some(_) => (self.repository.clone(), path),
                    None => (None, directory(self.files, &path)?),
                }
            }
        };
        let child = Loader {
            files: self.files,
            restriction: self.restriction,
            root,
            repository,
            parent: Some(self),
        };
        for (depth, visited) in std::iter::successors(Some(self), |at| at.parent).enumerate() {
            if visited.repository == child.repository && visited.root.starts_with(&child.root) {
                return Err(format!(
                    "cycle detected: candidate root '{}' contains visited root '{}'",
                    child.location(),
                    visited.location()
                ));
            }
            if depth == MAX_DEPTH {
                return Err(format!("bases are nested more than {MAX_DEPTH} deep"));
            }
        }
        Ok(child)
    }

    /// The directory, for messages.
    pub(crate) fn location(&self) -> String {
        let root = self.root.display();
        match &self.repository {
            Some(repository) => format!("github.com/{}{root}", repository.name),
            None => root.to_string(),
        }
    }

    /// Whether the directory is in a repository.
    pub(crate) fn is_remote(&self) -> bool {
        self.repository.is_some()
    }

    /// The content of a file or URL.
    pub(crate) fn load(&self, name: &str) -> Result<Vec<u8>> {
        if is_url(name) {
            return self.files.download(name);
        }
        let path = clean(&self.root.join(name));
        let outside = || {
            let (path, root) = (path.display(), self.location());
            Err(format!(
                "security; file '{path}' is not in or below '{root}'"
            ))
        };
        if let Some(Repository { name, reference }) = &self.repository {
            if !path.starts_with(&self.root) {
                return outside();
            }
            let reference = if reference.is_empty() {
                "HEAD"
            } else {
                reference
            };
            let path = path.display();
            let url = format!("https://raw.githubusercontent.com/{name}/{reference}{path}");
            return self.files.download(&url);
        }
        if self.restriction == Restriction::RootOnly {
            let found = resolve(self.files, &path)?;
            if self.files.is_directory(&found) {
                return Err(format!("'{}' must resolve to a file", path.display()));
            }
            if !found.starts_with(&self.root) {
                return outside();
            }
        }
        self.files.read(&path).map_err(|error| {
            let is_directory = self.files.is_directory(&path);
            go::os::path_error(if is_directory { "read" } else { "open" }, &path, &error)
        })
    }

    /// Like [`Loader::load`], as text.
    pub(crate) fn text(&self, name: &str) -> Result<String> {
        Ok(String::from_utf8_lossy(&self.load(name)?).into_owned())
    }
}
