//! Where a kind's schema comes from, and how it is reduced to a [`Struct`].

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, OnceLock, PoisonError};

use serde_json::{Map, Value, json};

use super::{Struct, Type};
use crate::object::{entries, flag, text};
use crate::schema::structural::{self, INT_OR_STRING, PRESERVE_UNKNOWN};

pub(super) const OBJECT_META: &str = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta";

/// The built-in JSON Schema of that name, or null if there is none.
pub(super) fn definition(name: &str) -> Value {
    static TEXTS: LazyLock<BTreeMap<&str, &str>> = LazyLock::new(|| {
        let lines = include_str!("../generated/definitions.txt").lines();
        lines.filter_map(|line| line.split_once('\t')).collect()
    });
    let parsed = TEXTS
        .get(name)
        .and_then(|json| serde_json::from_str(json).ok());
    parsed.unwrap_or_default()
}

/// Adds the built-in definitions that `schema` refers to, directly or not, to `found`.
fn add_referenced(schema: &Value, found: &mut Map<String, Value>) {
    if let Some((_, name)) = text(schema, "$ref").rsplit_once('/')
        && !found.contains_key(name)
    {
        // The placeholder ends the search in a recursive definition.
        found.insert(name.to_owned(), Value::Null);
        let target = definition(name);
        add_referenced(&target, found);
        found[name] = target;
    }
    let properties = entries(schema, "properties").map(|(_, property)| property);
    let elements = ["items", "additionalProperties"].map(|keyword| schema.get(keyword));
    for inner in properties.chain(elements.into_iter().flatten()) {
        add_referenced(inner, found);
    }
}

/// The schema of a kind. Nothing is parsed before it is needed.
pub(crate) struct Schema {
    source: Source,
    root: OnceLock<Arc<Struct>>,
}

enum Source {
    Builtin { name: &'static str },
    Custom { name: String, schema: Arc<Value> },
}

/// Converted definitions by name.
type Structs = BTreeMap<String, Arc<Struct>>;

impl Schema {
    /// The built-in definition of that name.
    pub(crate) const fn builtin(name: &'static str) -> Schema {
        Schema {
            source: Source::Builtin { name },
            root: OnceLock::new(),
        }
    }

    /// An OpenAPI v3 schema, to be published as the definition `name`.
    pub(crate) fn custom(name: String, schema: Arc<Value>) -> Schema {
        Schema {
            source: Source::Custom { name, schema },
            root: OnceLock::new(),
        }
    }

    /// The OpenAPI schema of a custom kind.
    pub(crate) fn structural(&self) -> Option<&Value> {
        match &self.source {
            Source::Builtin { .. } => None,
            Source::Custom { schema, .. } => Some(schema),
        }
    }

    pub(crate) fn is_builtin(&self) -> bool {
        matches!(self.source, Source::Builtin { .. })
    }

    /// The name of its definition, e.g. `io.k8s.api.core.v1.Pod`.
    pub(crate) fn name(&self) -> &str {
        match &self.source {
            Source::Builtin { name } => name,
            Source::Custom { name, .. } => name,
        }
    }

    /// Returns its definition, and adds those that it refers to to `referenced`.
    pub(crate) fn publish(&self, referenced: &mut Map<String, Value>) -> Value {
        let schema = self.definition();
        add_referenced(&schema, referenced);
        schema
    }

    fn definition(&self) -> Value {
        match &self.source {
            Source::Builtin { name } => definition(name),
            Source::Custom { schema, .. } => {
                let mut schema = Value::clone(schema);
                let metadata = json!({"$ref": format!("#/$defs/{OBJECT_META}")});
                structural::add_implicit_fields(&mut schema, &metadata);
                schema
            }
        }
    }

    /// The names and types of its fields.
    pub(crate) fn root(&self) -> Arc<Struct> {
        /// Kinds share built-in definitions such as `PodSpec`.
        static SHARED: Mutex<Structs> = Mutex::new(Structs::new());
        Arc::clone(self.root.get_or_init(|| {
            let mut converter = Converter {
                in_progress: Vec::new(),
                converted: &mut SHARED.lock().unwrap_or_else(PoisonError::into_inner),
            };
            converter.structure(self.name(), &self.definition())
        }))
    }
}

struct Converter<'a> {
    /// The definitions being converted. One that refers to itself ends in [`Type::Any`].
    in_progress: Vec<String>,
    converted: &'a mut Structs,
}

impl Converter<'_> {
    fn structure(&mut self, name: &str, schema: &Value) -> Arc<Struct> {
        let mut fields = BTreeMap::new();
        for (field, schema) in entries(schema, "properties") {
            fields.insert(field.clone(), self.type_of(field, schema));
        }
        Arc::new(Struct {
            name: name.to_owned(),
            fields,
            keeps_unknown: flag(schema, PRESERVE_UNKNOWN),
        })
    }

    fn definition(&mut self, name: &str) -> Type {
        if name.ends_with(".Quantity") {
            return Type::Quantity;
        }
        if let Some(known) = self.converted.get(name) {
            return Type::Struct(Arc::clone(known));
        }
        if self.in_progress.iter().any(|outer| outer == name) {
            return Type::Any;
        }
        self.in_progress.push(name.to_owned());
        let found = self.type_of(name, &definition(name));
        self.in_progress.pop();
        if let Type::Struct(new) = &found {
            self.converted.insert(name.to_owned(), Arc::clone(new));
        }
        found
    }

    /// `name` is given to a struct that `schema` defines inline.
    fn type_of(&mut self, name: &str, schema: &Value) -> Type {
        if let Some((_, target)) = text(schema, "$ref").rsplit_once('/') {
            return self.definition(target);
        }
        if flag(schema, INT_OR_STRING) {
            return Type::IntOrString;
        }
        if schema.get("properties").is_some() {
            return Type::Struct(self.structure(name, schema));
        }
        let values = &schema["additionalProperties"];
        match (text(schema, "type"), text(schema, "format")) {
            ("string", "byte") => Type::Bytes,
            ("string", "date-time") => Type::Time,
            ("string", _) => Type::Text,
            ("integer", "int32") => Type::Integer(32),
            ("integer", _) => Type::Integer(64),
            ("boolean", _) => Type::Boolean,
            ("number", _) => Type::Number,
            ("array", _) => Type::List(Box::new(self.type_of(name, &schema["items"]))),
            ("object", _) if values.is_object() => Type::Map(Box::new(self.type_of(name, values))),
            _ => Type::Any,
        }
    }
}
