//! Kinds as data: a [`Resource`] describes one kind, and a [`Registry`] holds the kinds of a
//! cluster.
//!
//! Code that means a particular kind names it (`resources::PODS`), so a typo doesn't compile.
//! A name that comes from outside is looked up in a registry, which may find nothing.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use serde_json::Value;

use crate::object::set;
pub use crate::object::split_api_version;
use crate::schema::{self, DecodeError, Schema, Struct, structural};
use crate::table::Printer;

mod admission;
mod builder;
mod builtin;
pub mod custom;
pub mod discovery;
mod registry;
mod write;

pub use builtin::*;
pub use registry::{RegisterError, Registry};

/// One kind in one API version. Two are equal if they are served at the same path.
pub struct Resource {
    /// API group; empty for the core group.
    pub group: String,
    /// API version, e.g. `v1`.
    pub version: String,
    /// Kind in CamelCase, e.g. `Deployment`.
    pub kind: String,
    /// Plural, lower case: the path segment and the name RBAC uses.
    pub plural: String,
    /// Singular, lower case.
    pub singular: String,
    /// Short names such as `deploy`.
    pub short_names: Vec<String>,
    /// Whether objects live in a namespace.
    pub namespaced: bool,
    /// Categories such as `all`.
    pub categories: Vec<String>,
    /// Subresources, in discovery order.
    pub subresources: Vec<Subresource>,
    /// Verbs, in discovery order.
    pub verbs: Vec<String>,
    /// Path below `/registry/`, without slashes at the ends. Empty for kinds that are never
    /// stored (reviews, bindings) and for kinds known only from discovery.
    pub prefix: String,
    /// What field selectors may use besides `metadata.name` and `metadata.namespace`.
    pub selectable_fields: Vec<String>,
    /// Whether `metadata.generation` counts changes to the spec.
    pub has_generation: bool,
    /// Whether a new object keeps the status it was sent with, despite a status subresource.
    pub keeps_initial_status: bool,
    /// Whether objects expire after the API server's `--event-ttl`.
    pub expires: bool,
    /// Whether a PUT creates the object if it doesn't exist.
    pub create_on_update: bool,
    /// Whether a PUT must carry a `resourceVersion`.
    pub needs_resource_version: bool,
    /// Its table columns.
    pub printer: Printer,
    /// Set if a CustomResourceDefinition defines the kind.
    pub custom: Option<custom::Custom>,
    pub(crate) schema: Option<Schema>,
    defaults: fn(&mut Value),
    strategy: crate::strategy::Strategy,
    conversion: Option<Conversion>,
}

/// Converts between a served version and the one in etcd.
struct Conversion {
    stored: Arc<Resource>,
    from_storage: fn(&Value) -> Value,
    to_storage: fn(&Value) -> Value,
}

/// An endpoint below an object, such as `pods/NAME/log`.
#[derive(Clone)]
pub struct Subresource {
    /// The last segment of its path.
    pub name: Cow<'static, str>,
    /// Empty if the subresource is known only from discovery.
    pub verbs: &'static [&'static str],
    /// Group, version and kind of its body; `None` if that is the object itself.
    body: Option<[&'static str; 3]>,
}

impl Subresource {
    /// With this subresource, writes to the object itself leave `status` alone.
    pub const STATUS: Subresource = Subresource::part("status");
    /// `spec.replicas` and `status.replicas` as a `Scale`.
    pub const SCALE: Subresource = Subresource::part("scale").body("autoscaling", "Scale");

    const fn new(name: &'static str, verbs: &'static [&'static str]) -> Subresource {
        Subresource {
            name: Cow::Borrowed(name),
            verbs,
            body: None,
        }
    }

    /// A part of the object that is read and written separately.
    const fn part(name: &'static str) -> Subresource {
        Subresource::new(name, &["get", "patch", "update"])
    }

    const fn body(mut self, group: &'static str, kind: &'static str) -> Subresource {
        self.body = Some([group, "v1", kind]);
        self
    }
}

/// `apps/v1`, or `v1` for the core group.
fn join_api_version(group: &str, version: &str) -> String {
    if group.is_empty() {
        version.to_owned()
    } else {
        format!("{group}/{version}")
    }
}

impl Resource {
    /// A kind of which only the names and scope are known.
    fn named(group: &str, version: &str, kind: &str, plural: &str, namespaced: bool) -> Resource {
        Resource {
            group: group.to_owned(),
            version: version.to_owned(),
            kind: kind.to_owned(),
            plural: plural.to_owned(),
            singular: kind.to_ascii_lowercase(),
            short_names: Vec::new(),
            namespaced,
            categories: Vec::new(),
            subresources: Vec::new(),
            verbs: Vec::new(),
            prefix: String::new(),
            selectable_fields: Vec::new(),
            has_generation: false,
            keeps_initial_status: false,
            expires: false,
            custom: None,
            schema: None,
            printer: Printer::default(),
            defaults: |_| {},
            strategy: |_, _| {},
            create_on_update: false,
            needs_resource_version: false,
            conversion: None,
        }
    }

    /// Whether this is `other`, in any version. Comparing plurals is not enough: any group
    /// can have its own `services`.
    pub fn is(&self, other: &Resource) -> bool {
        self.plural == other.plural && self.group == other.group
    }

    /// Whether Kubernetes itself defines the kind. Only those take strategic merge patches.
    pub fn is_builtin(&self) -> bool {
        self.schema.as_ref().is_some_and(Schema::is_builtin)
    }

    /// Whether the resource supports a verb such as `list`.
    pub fn supports(&self, verb: &str) -> bool {
        self.verbs.iter().any(|own| own == verb)
    }

    /// Whether the resource has a subresource such as `scale`.
    pub fn has_subresource(&self, name: &str) -> bool {
        self.subresources.iter().any(|own| own.name == name)
    }

    /// Whether the resource is in a category such as `all`.
    pub fn in_category(&self, category: &str) -> bool {
        self.categories.iter().any(|own| own == category)
    }

    /// What people may type for it: the singular, the plural and the short names.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        let long = [&self.singular, &self.plural].into_iter();
        long.chain(&self.short_names).map(String::as_str)
    }

    /// `v1` or `apps/v1`, as in an object's `apiVersion`.
    pub fn api_version(&self) -> String {
        join_api_version(&self.group, &self.version)
    }

    /// `deployments.apps`, or `pods` for the core group: the name in error messages.
    pub fn qualified(&self) -> String {
        self.with_group(&self.plural)
    }

    /// `deployment.apps`, or `pod`: the name `kubectl` prints before a slash.
    pub fn qualified_singular(&self) -> String {
        self.with_group(&self.kind.to_ascii_lowercase())
    }

    /// `Deployment.apps`, or `Pod`.
    pub fn qualified_kind(&self) -> String {
        self.with_group(&self.kind)
    }

    fn with_group(&self, name: &str) -> String {
        if self.group.is_empty() {
            name.to_owned()
        } else {
            format!("{name}.{}", self.group)
        }
    }

    /// Whether objects of this resource are kept in etcd.
    pub fn is_stored(&self) -> bool {
        !self.prefix.is_empty()
    }

    /// The names and types of the kind's fields; `None` if it is known only from discovery.
    pub fn shape(&self) -> Option<Arc<Struct>> {
        self.schema.as_ref().map(Schema::root)
    }

    /// The OpenAPI schema of a custom kind.
    pub fn structural(&self) -> Option<&Value> {
        self.schema.as_ref()?.structural()
    }

    /// Decodes `object` in place, and returns the paths of the unknown fields that it removed.
    ///
    /// # Errors
    /// A field has the wrong type.
    pub fn decode(&self, object: &mut Value) -> Result<Vec<String>, DecodeError> {
        if let Some(schema) = self.structural() {
            return structural::decode(schema, object);
        }
        self.shape()
            .map_or(Ok(Vec::new()), |shape| schema::decode_as(&shape, object))
    }

    /// The version of this kind whose objects are in etcd.
    pub fn stored_version(&self) -> &Resource {
        self.conversion
            .as_ref()
            .map_or(self, |conversion| &conversion.stored)
    }

    /// Fills in the defaults of a decoded object in its stored version, and adds or drops zero
    /// values as Kubernetes' JSON does.
    pub fn apply_defaults(&self, object: &mut Value) {
        if let Some(schema) = self.structural() {
            structural::apply_defaults(schema, object);
            if let Some(metadata) = object.get_mut("metadata") {
                crate::defaults::normalize(schema::object_meta(), metadata);
            }
        } else if let Some(shape) = self.stored_version().shape() {
            crate::defaults::normalize(&shape, object);
        }
        (self.defaults)(object);
    }

    /// An object of this kind in which nothing is set.
    pub fn empty_object(&self) -> Value {
        let mut blank = self
            .shape()
            .map(|shape| crate::defaults::zero_value(&shape))
            .unwrap_or_default();
        blank["metadata"] = serde_json::Map::new().into();
        self.with_type_meta(&blank)
    }

    /// A copy of `object` with `apiVersion` and `kind`, which the items of a list lack.
    pub fn with_type_meta(&self, object: &Value) -> Value {
        let mut object = object.clone();
        set(&mut object, "apiVersion", self.api_version().into());
        set(&mut object, "kind", self.kind.as_str().into());
        object
    }

    /// Converts an object from etcd to this resource's version.
    pub fn to_served(&self, object: &Value) -> Value {
        if let Some(conversion) = &self.conversion {
            let mut object = (conversion.from_storage)(object);
            if let Some(shape) = self.shape() {
                crate::defaults::normalize(&shape, &mut object);
            }
            return object;
        }
        let mut object = object.clone();
        if let Some(custom) = &self.custom {
            custom.load(&mut object);
            custom.convert(&mut object, &self.api_version());
        }
        object
    }

    /// Converts an object of this resource's version to the one in etcd. Custom objects are
    /// validated in their own version, and are left to [`Resource::encode`].
    pub fn to_stored(&self, object: Value) -> Value {
        match &self.conversion {
            Some(conversion) => (conversion.to_storage)(&object),
            None => object,
        }
    }

    /// The last step before a write: converts a custom object to its storage version.
    pub fn encode(&self, object: &mut Value) {
        if let Some(custom) = &self.custom {
            custom.convert(object, &custom.storage_version);
        }
    }

    /// The etcd key of an object: `/registry/<prefix>/[<namespace>/]<name>`.
    pub fn key(&self, namespace: &str, name: &str) -> String {
        if self.namespaced {
            format!("/registry/{}/{namespace}/{name}", self.prefix)
        } else {
            format!("/registry/{}/{name}", self.prefix)
        }
    }

    /// The etcd prefix of a list: of one namespace, or of all if `namespace` is empty.
    pub fn key_prefix(&self, namespace: &str) -> String {
        if self.namespaced && !namespace.is_empty() {
            format!("/registry/{}/{namespace}/", self.prefix)
        } else {
            format!("/registry/{}/", self.prefix)
        }
    }

    /// The REST path of a collection or, with a name, of an object.
    /// `namespace` is ignored for cluster-scoped kinds and means "all" when empty.
    pub fn path(&self, namespace: &str, name: &str) -> String {
        let mut path = if self.group.is_empty() {
            format!("/api/{}", self.version)
        } else {
            format!("/apis/{}/{}", self.group, self.version)
        };
        if self.namespaced && !namespace.is_empty() {
            path.push_str("/namespaces/");
            path.push_str(namespace);
        }
        path.push('/');
        path.push_str(&self.plural);
        if !name.is_empty() {
            path.push('/');
            path.push_str(name);
        }
        path
    }
}

impl PartialEq for Resource {
    fn eq(&self, other: &Resource) -> bool {
        self.is(other) && self.version == other.version
    }
}

impl Eq for Resource {}

impl fmt::Debug for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.path("", ""))
    }
}

#[cfg(test)]
mod tests;
