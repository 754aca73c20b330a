//! Builds a kind: start with `from_schema` or [`Resource::custom`], then add its special rules.

use std::sync::Arc;

use serde_json::Value;

use super::{Conversion, Resource, Subresource, split_api_version};
use crate::schema::Schema;
use crate::strategy::Strategy;
use crate::table::{Cells, Column, Printer};

const ALL_VERBS: &[&str] = &[
    "create",
    "delete",
    "deletecollection",
    "get",
    "list",
    "patch",
    "update",
    "watch",
];

fn strings(words: &[&str]) -> Vec<String> {
    words.iter().map(|&word| word.to_owned()).collect()
}

/// The built-in kind with a name such as `apps.v1.Deployment`. It supports all verbs and is stored
/// under its plural. After adding a call, run `.ci/api-schemas`, which generates the kind's data.
pub(super) fn from_schema(name: &str) -> Resource {
    let row = include_str!("../generated/kinds.txt")
        .lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    let columns: Vec<&str> = row.unwrap_or_default().split(' ').collect();
    let [api_version, kind, plural, scope, definition] = columns[..] else {
        panic!("{name} has no schema; run .ci/api-schemas");
    };
    let schema = Schema::builtin(definition);
    Resource::with_schema(api_version, kind, plural, scope == "Namespaced", schema)
}

impl Resource {
    fn with_schema(
        api_version: &str,
        kind: &str,
        plural: &str,
        namespaced: bool,
        schema: Schema,
    ) -> Resource {
        let (group, version) = split_api_version(api_version);
        let mut resource = Resource::named(group, version, kind, plural, namespaced);
        resource.schema = Some(schema);
        resource.verbs = strings(ALL_VERBS);
        resource.stored_at(plural)
    }

    /// A namespaced kind that is defined at run time. It supports all verbs and is stored
    /// under `GROUP/PLURAL`, like a custom resource. `schema` is its OpenAPI v3 schema, in which
    /// `apiVersion`, `kind` and `metadata` are implied.
    pub fn custom(
        api_version: &str,
        kind: &str,
        plural: &str,
        schema: impl Into<Arc<Value>>,
    ) -> Resource {
        let (group, version) = split_api_version(api_version);
        let name: Vec<&str> = group.rsplit('.').chain([version, kind]).collect();
        let schema = Schema::custom(name.join("."), schema.into());
        let mut resource = Resource::with_schema(api_version, kind, plural, true, schema);
        resource.verbs = strings(&[
            "delete",
            "deletecollection",
            "get",
            "list",
            "patch",
            "create",
            "update",
            "watch",
        ]);
        resource
            .stored_at(&format!("{group}/{plural}"))
            .generation()
            .conditional_updates()
    }

    /// Sets the short names.
    pub fn short_names(mut self, names: &[&str]) -> Resource {
        self.short_names = strings(names);
        self
    }

    /// Adds the kind to a category.
    pub fn category(mut self, name: &str) -> Resource {
        self.categories.push(name.to_owned());
        self
    }

    /// Sets the subresources.
    pub fn subresources(mut self, subresources: &[Subresource]) -> Resource {
        self.subresources = subresources.to_vec();
        self
    }

    /// Sets [`Resource::selectable_fields`].
    pub fn selectable(mut self, fields: &[&str]) -> Resource {
        self.selectable_fields = strings(fields);
        self
    }

    /// Sets the table columns that follow the name. Each needs a path: see [`Column::at`].
    pub fn columns(mut self, columns: &[Column]) -> Resource {
        self.printer = Printer::new(columns, None);
        self
    }

    /// Like [`Resource::columns`], for cells that have to be computed.
    pub(super) fn table(mut self, cells: Cells, columns: &[Column]) -> Resource {
        self.printer = Printer::new(columns, Some(cells));
        self
    }

    /// Sets what computes the `conditions` of a table row. Call it after `table`.
    pub(super) fn row_conditions(mut self, conditions: fn(&Value) -> Vec<Value>) -> Resource {
        self.printer.conditions = Some(conditions);
        self
    }

    /// Sets what fills in the defaults of a decoded object.
    pub(super) fn defaults(mut self, defaults: fn(&mut Value)) -> Resource {
        self.defaults = defaults;
        self
    }

    /// Sets what the server changes in an object before it validates it.
    pub(super) fn strategy(mut self, strategy: Strategy) -> Resource {
        self.strategy = strategy;
        self
    }

    pub(super) fn create_on_update(mut self) -> Resource {
        self.create_on_update = true;
        self
    }

    pub(super) fn conditional_updates(mut self) -> Resource {
        self.needs_resource_version = true;
        self
    }

    /// Makes this a view of objects that are stored in another version. Defaults and validation
    /// see the stored version.
    pub(super) fn converted(
        mut self,
        stored: &Arc<Resource>,
        from_storage: fn(&Value) -> Value,
        to_storage: fn(&Value) -> Value,
    ) -> Resource {
        self.conversion = Some(Conversion {
            stored: Arc::clone(stored),
            from_storage,
            to_storage,
        });
        self
    }

    pub(super) fn stored_at(mut self, prefix: &str) -> Resource {
        self.prefix = prefix.to_owned();
        self
    }

    /// The API server answers these verbs itself and stores nothing.
    pub(super) fn not_stored(mut self, verbs: &[&str]) -> Resource {
        self.verbs = strings(verbs);
        self.stored_at("")
    }

    pub(super) fn without_verb(mut self, verb: &str) -> Resource {
        self.verbs.retain(|own| own != verb);
        self
    }

    pub(super) fn generation(mut self) -> Resource {
        self.has_generation = true;
        self
    }

    pub(super) fn initial_status(mut self) -> Resource {
        self.keeps_initial_status = true;
        self
    }

    pub(super) fn expiring(mut self) -> Resource {
        self.expires = true;
        self
    }
}
