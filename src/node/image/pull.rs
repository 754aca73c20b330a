//! Decides where an image comes from.

use crate::error::{Error, Result};
use crate::oci::{self, Digest, Image, Manifest};
use crate::recipe::{self, Recipe};
use crate::reference::Reference;
use crate::registry::Registry;
use crate::{catalog, store::Store};

/// Where [`Store::pull`] looks, in this order. The default is nowhere.
#[derive(Clone, Default)]
pub struct Sources {
    /// Other stores, which are only read.
    pub shared: Vec<Store>,
    /// The built-in images.
    pub recipes: bool,
    /// The registry in the image's name.
    pub registries: bool,
    /// Whether that comes before the built-in images, apart from those of the cluster itself.
    pub prefers_registries: bool,
    /// A URL such as `http://127.0.0.1:5000` that stands in for every registry.
    pub mirror: Option<String>,
    /// The user and password for the registry.
    pub credentials: Option<(String, String)>,
}

impl Store {
    /// Gets an image from the first source that has it, reusing blobs that are already here.
    pub fn pull(&self, name: &str, sources: &Sources) -> Result<Image> {
        let reference = Reference::parse(name)?;
        let name = reference.to_string();
        let original = reference.original();
        let is_missing = || {
            let name = original.to_string();
            (catalog::covers(&name) || recipe::for_repository(&original).is_some())
                && !catalog::exists(&name)
        };
        match self.write_locked(|| self.search(&reference, sources)) {
            Ok(Some(image)) => Ok(image),
            Ok(None) if is_missing() => Err(catalog::not_found_error(&name)),
            Ok(None) => {
                let cause = "the image is not built into kubedrill, and this node has no registry; \
                             get it on the host with `kubedrill image pull`, or start the lab \
                             with --online";
                Err(Error::other(cause).resolving(&name).pulling(&name))
            }
            Err(error) => Err(error.pulling(&name)),
        }
    }

    fn search(&self, reference: &Reference, sources: &Sources) -> Result<Option<Image>> {
        for shared in &sources.shared {
            if let Some(image) = self.copy_from(shared, reference)? {
                return Ok(Some(image));
            }
        }
        let recipe = recipe::for_repository(&reference.original());
        let is_essential = recipe.is_some_and(|it| it.get("essential").is_some());
        if sources.recipes
            && (is_essential || !sources.prefers_registries)
            && let Some(recipe) = Recipe::find(reference)
        {
            let layer = self.put_bytes(oci::LAYER, &recipe.layer()?)?;
            let config = self.put_bytes(oci::CONFIG, recipe.spec(&layer.digest).as_bytes())?;
            let manifest = Manifest {
                config,
                layers: vec![layer],
            };
            let manifest = self.put_bytes(oci::MANIFEST, &manifest.to_bytes())?;
            return self.tag(reference, &manifest.digest, &manifest).map(Some);
        }
        if !sources.registries && sources.mirror.is_none() {
            return Ok(None);
        }
        let mut registry = Registry::new(
            reference,
            sources.mirror.as_deref(),
            sources.credentials.as_ref(),
        )?;
        if sources.recipes {
            // This is a node, and the lab's mirror answers only once it has the whole layer.
            registry.client.timeout = download::cache::TIME_LIMIT;
        }
        let resolved = registry.resolve();
        let (top, bytes) = resolved.map_err(|error| error.resolving(&reference.to_string()))?;
        self.put(&top, &mut bytes.as_slice())?;
        self.tag(reference, &top.digest, &self.import(&registry, &top)?)
            .map(Some)
    }

    fn copy_from(&self, shared: &Store, reference: &Reference) -> Result<Option<Image>> {
        // No lock: any node could hold it, and stall the pulls of other labs. A concurrent removal
        // only fails this pull.
        let (entries, name) = (shared.entries()?, reference.to_string());
        let Some(entry) = entries.iter().find(|entry| entry.name == name) else {
            return Ok(None);
        };
        let manifest = self.import(shared, &entry.manifest)?;
        let prefix = reference.repository() + "@";
        let origin = entries
            .iter()
            .filter(|entry| entry.manifest.digest == manifest.digest)
            .find_map(|entry| Digest::parse(entry.name.strip_prefix(&prefix)?).ok());
        self.tag(
            reference,
            origin.as_ref().unwrap_or(&manifest.digest),
            &manifest,
        )
        .map(Some)
    }
}
