//! Kustomize, as it is built into kubectl: turns a kustomization into manifests.
//!
//! This crate does no IO: files and downloads come through [`Files`].
#![forbid(unsafe_code)]

mod accumulate;
mod budget;
mod fields;
mod generate;
mod id;
mod json_patch;
mod kustomization;
mod loader;
mod origin;
mod patch;
mod references;
mod replace;
mod resource;
mod select;
mod sort;
mod strategic;
#[cfg(test)]
mod tests;
mod transform;
mod vars;
mod yaml;

use std::io;
use std::path::{Path, PathBuf};

use kube_api::object::{set, strings};

use accumulate::{Accumulated, Build};
use kustomization::Kustomization;
use loader::Loader;

/// Errors are Kustomize's messages, unless a caller must tell their kinds apart.
type Result<T = (), E = String> = std::result::Result<T, E>;

/// Where a build reads from.
pub trait Files {
    /// The absolute path without symbolic links.
    fn canonical(&self, path: &Path) -> io::Result<PathBuf>;
    /// Whether there is a directory at the path.
    fn is_directory(&self, path: &Path) -> bool;
    /// A file's content.
    fn read(&self, path: &Path) -> io::Result<Vec<u8>>;
    /// The content at an HTTP or HTTPS URL, or a message for the user.
    fn download(&self, url: &str) -> std::result::Result<Vec<u8>, String>;
}

/// Which files a kustomization may read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Restriction {
    /// Those in or below its directory.
    RootOnly,
    /// All.
    None,
}

/// The result of a build.
pub struct Built {
    /// Lines for standard error, which come before an error too.
    pub warnings: Vec<String>,
    /// YAML documents, or an error message.
    pub manifests: std::result::Result<String, String>,
}

/// Builds the kustomization in `target`: a directory, or one in a repository on GitHub.
/// `version` is the version of Kustomize, for `managedByLabel`.
pub fn build(files: &dyn Files, target: &str, restriction: Restriction, version: &str) -> Built {
    let mut build = Build::default();
    let loader = Loader::open(files, target, restriction);
    let manifests = loader.and_then(|loader| render(&mut build, &loader, version));
    Built {
        warnings: build.warnings,
        manifests,
    }
}

fn render(build: &mut Build, loader: &Loader<'_>, version: &str) -> Result<String> {
    let top = Kustomization::load(loader, &mut build.warnings)?;
    let wants = |option| strings(&top.fields, "buildMetadata").any(|given| given == option);
    let mut all = Accumulated::default();
    build.accumulate(&mut all, loader, &top, &origin::Origin::default())?;
    let mut resources = all.resources;
    generate::add_hashes(&mut resources);
    references::update(&mut resources, &all.config)?;
    vars::resolve(&mut resources, &all.vars, &all.config, &mut build.warnings)?;
    for resource in &resources {
        resource::validate(&resource.object)?;
    }
    resources.retain(|resource| !resource.is_local());
    sort::sort(&mut resources, &top.fields["sortOptions"])?;
    let mut documents = Vec::new();
    for mut resource in resources {
        if wants("managedByLabel") {
            let mut labels = resource.metadata("labels");
            let value = format!("kustomize-{version}");
            labels.insert("app.kubernetes.io/managed-by".into(), value.into());
            set(&mut resource.object, "metadata.labels", labels.into());
        }
        let mut annotations = resource.metadata("annotations");
        annotations.retain(|key, _| !resource::is_build_annotation(key));
        if wants("originAnnotations") {
            let origin = resource.origin.to_yaml();
            annotations.insert("config.kubernetes.io/origin".into(), origin.into());
        }
        if wants("transformerAnnotations") && !resource.transformers.is_empty() {
            let key = "alpha.config.kubernetes.io/transformations";
            annotations.insert(key.into(), origin::list(&resource.transformers).into());
        }
        resource.set_metadata("annotations", annotations);
        documents.push(go::yaml::to_string(&resource.object));
    }
    Ok(documents.join("---\n"))
}

/// The namespace that an object goes to; `None` if Kustomize knows that its kind has none.
pub fn effective_namespace(object: &serde_json::Value) -> Option<&str> {
    let namespace = id::or(kube_api::object::namespace(object), "default");
    (!id::Gvk::of(object).is_cluster_scoped()).then_some(namespace)
}
