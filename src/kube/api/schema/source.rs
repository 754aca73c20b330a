//! Where a kind's schema comes from, and how it is reduced to a [`Struct`].

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value};

use super::{Struct, Type};
use crate::object::{entries, flag, text};
use crate::schema::structural::{self, INT_OR_STRING, PRESERVE_UNKNOWN};

/// The schema of a kind. Nothing is generated before it is needed.
pub(crate) struct Schema {
    source: Source,
    root: OnceLock<Arc<Struct>>,
}

enum Source {
    Builtin {
        name: fn() -> Cow<'static, str>,
        generate: fn(&mut SchemaGenerator) -> schemars::Schema,
    },
    Custom {
        name: String,
        schema: Arc<Value>,
    },
}

/// Converted definitions by name.
type Structs = BTreeMap<String, Arc<Struct>>;

impl Schema {
    /// The schema of a type in `k8s-openapi`.
    pub(crate) const fn from_type<T: JsonSchema>() -> Schema {
        Schema {
            source: Source::Builtin {
                name: T::schema_name,
                generate: T::json_schema,
            },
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
    pub(crate) fn name(&self) -> Cow<'_, str> {
        match &self.source {
            Source::Builtin { name, .. } => name(),
            Source::Custom { name, .. } => Cow::Borrowed(name),
        }
    }

    /// Returns its definition, and adds those that it refers to to `generator`.
    pub(crate) fn generate(&self, generator: &mut SchemaGenerator) -> Value {
        match &self.source {
            Source::Builtin { generate, .. } => generate(generator).to_value(),
            Source::Custom { schema, .. } => {
                let mut schema = Value::clone(schema);
                let metadata = generator.subschema_for::<ObjectMeta>().to_value();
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
            let mut generator = SchemaGenerator::default();
            let schema = self.generate(&mut generator);
            let mut converter = Converter {
                definitions: generator.take_definitions(true),
                converted: &mut SHARED.lock().unwrap_or_else(PoisonError::into_inner),
            };
            converter.structure(&self.name(), &schema)
        }))
    }
}

struct Converter<'a> {
    definitions: Map<String, Value>,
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
        // Taken out during the conversion, so that a recursive definition ends in `Any`.
        let Some(definition) = self.definitions.remove(name) else {
            return Type::Any;
        };
        let found = self.type_of(name, &definition);
        self.definitions.insert(name.to_owned(), definition);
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
