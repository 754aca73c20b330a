//! Collects the resources of a kustomization and of its bases, and runs its steps on them.

use go::quote;
use kube_api::object::{list, strings};

use crate::fields::Config;
use crate::id::{Gvk, Id};
use crate::kustomization::{Kustomization, refuse_plugin};
use crate::loader::{self, Loader};
use crate::origin::Origin;
use crate::resource::{self, FileError, Resource, check_unique};
use crate::transform::{self, Transformer};
use crate::vars::{self, Var};
use crate::{Result, generate};

/// Bases that each include the next one twice would otherwise never finish.
const MAX_KUSTOMIZATIONS: usize = 5000;

/// The state of a whole build.
#[derive(Default)]
pub(crate) struct Build {
    pub warnings: Vec<String>,
    kustomizations: usize,
}

/// What a kustomization passes to the one that names it.
#[derive(Default)]
pub(crate) struct Accumulated {
    pub resources: Vec<Resource>,
    pub config: Config,
    pub vars: Vec<Var>,
}

impl Accumulated {
    fn add(&mut self, resources: Vec<Resource>) -> Result {
        let count = self.resources.len();
        self.resources.extend(resources);
        check_unique(&self.resources).inspect_err(|_| self.resources.truncate(count))
    }
}

/// The identity of a step that a kustomization's own fields configure.
fn built_in(kind: &str) -> Id {
    Id {
        gvk: Gvk::parse(kind),
        ..Id::default()
    }
}

impl Build {
    /// Adds the kustomization's resources to `all`, and then changes all of them.
    pub(crate) fn accumulate(
        &mut self,
        all: &mut Accumulated,
        loader: &Loader<'_>,
        kustomization: &Kustomization,
        origin: &Origin,
    ) -> Result {
        let (fields, file) = (&kustomization.fields, origin.join(kustomization.file_name));
        for name in strings(fields, "resources") {
            let added = self.add_resource(all, loader, name, origin);
            added.map_err(|why| format!("accumulating resources: {why}"))?;
        }
        for name in strings(fields, "configurations") {
            all.config.read(&loader.text(name)?)?;
        }
        for (field, kind) in [
            ("configMapGenerator", generate::Kind::ConfigMap),
            ("secretGenerator", generate::Kind::Secret),
        ] {
            for args in list(fields, field) {
                let origin = file.configured_by(built_in(&format!("{kind:?}Generator")));
                let options = &fields["generatorOptions"];
                generate::run(&mut all.resources, loader, kind, args, options, origin)?;
            }
        }
        for config in self.plugins(loader, kustomization, "generators", origin)? {
            generate::run_configured(&mut all.resources, loader, &config)?;
        }
        for name in strings(fields, "components") {
            let failed = |step: &str, why: String| {
                // Each level of quoting doubles the backslashes.
                let why = quote(&format!("{why:.4096}"));
                format!("accumulating components: {step} {why}")
            };
            let inner = loader
                .enter(name)
                .map_err(|why| failed("loader.New", why))?;
            let added = self.add_directory(all, &inner, &origin.join(name), true);
            added.map_err(|why| failed("accumulateDirectory:", why))?;
        }
        let mut steps = Vec::new();
        for (kind, step) in transform::from_kustomization(fields, &all.config, loader)? {
            steps.push((step, file.configured_by(built_in(kind))));
        }
        for config in self.plugins(loader, kustomization, "transformers", origin)? {
            let step = Transformer::from_object(&config.object, loader)?;
            steps.push((step, config.origin.configured_by(config.id())));
        }
        for (step, origin) in steps {
            step.run(&mut all.resources)?;
            for resource in &mut all.resources {
                resource.transformers.push(origin.clone());
            }
        }
        vars::declare(&mut all.resources, &mut all.vars, list(fields, "vars"))
    }

    /// The objects that `generators` or `transformers` names or contains.
    fn plugins(
        &mut self,
        loader: &Loader<'_>,
        kustomization: &Kustomization,
        field: &str,
        origin: &Origin,
    ) -> Result<Vec<Resource>> {
        let (mut all, mut names) = (Accumulated::default(), Vec::new());
        for entry in strings(&kustomization.fields, field) {
            match resource::parse(entry) {
                Ok(inline) => all.add(from_file(inline, &origin.join(kustomization.file_name)))?,
                Err(_) => names.push(entry),
            }
        }
        for name in names {
            self.add_resource(&mut all, loader, name, origin)?;
        }
        match all
            .resources
            .iter()
            .find(|config| config.object["apiVersion"] != "builtin")
        {
            Some(config) => Err(refuse_plugin(&config.object)),
            None => Ok(all.resources),
        }
    }

    /// Adds a file or, failing that, a directory.
    fn add_resource(
        &mut self,
        all: &mut Accumulated,
        loader: &Loader<'_>,
        name: &str,
        origin: &Origin,
    ) -> Result {
        let origin = origin.join(name);
        let Err(as_file) = add_file(all, loader, name, &origin) else {
            return Ok(());
        };
        let added = match loader.enter(name) {
            Ok(inner) => self.add_directory(all, &inner, &origin, false),
            Err(_) if as_file.is_malformed || loader::is_url(name) && !name.contains(".git") => {
                return Err(as_file.message);
            }
            Err(why) => Err(why),
        };
        added.map_err(|why| format!("accumulation err='{}': {why}", as_file.message))
    }

    fn add_directory(
        &mut self,
        all: &mut Accumulated,
        loader: &Loader<'_>,
        origin: &Origin,
        is_component: bool,
    ) -> Result {
        self.kustomizations += 1;
        if self.kustomizations > MAX_KUSTOMIZATIONS {
            return Err(format!(
                "the build has more than {MAX_KUSTOMIZATIONS} bases and components"
            ));
        }
        let root = loader.location();
        let kustomization = Kustomization::load(loader, &mut self.warnings)
            .map_err(|why| format!("couldn't make target for path '{root}': {why}"))?;
        let failed = |why| format!("recursed accumulation of path '{root}': {why}");
        match (is_component, kustomization.is_component()) {
            (true, false) => Err(format!(
                "expected kind 'Component' for path '{root}' but got 'Kustomization'"
            )),
            (false, true) => Err(format!("expected kind != 'Component' for path '{root}'")),
            (true, true) => self
                .accumulate(all, loader, &kustomization, origin)
                .map_err(failed),
            (false, false) => {
                let mut base = Accumulated::default();
                self.accumulate(&mut base, loader, &kustomization, origin)
                    .map_err(failed)?;
                all.config.extend(base.config);
                let merged = all
                    .add(base.resources)
                    .and_then(|()| vars::merge(&mut all.vars, base.vars));
                merged.map_err(|why| format!("recursed merging from path '{root}': {why}"))
            }
        }
    }
}

fn from_file(mut resources: Vec<Resource>, origin: &Origin) -> Vec<Resource> {
    for resource in &mut resources {
        resource.origin = origin.clone();
    }
    resources
}

fn add_file(
    all: &mut Accumulated,
    loader: &Loader<'_>,
    name: &str,
    origin: &Origin,
) -> Result<(), FileError> {
    let resources = resource::read(loader, name)
        .and_then(|resources| {
            check_unique(&resources)?;
            Ok(resources)
        })
        .map_err(|error| FileError {
            message: format!("accumulating resources from '{name}': {}", error.message),
            ..error
        })?;
    all.add(from_file(resources, origin))
        .map_err(|why| format!("merging resources from '{name}': {why}").into())
}
