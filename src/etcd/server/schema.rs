//! Descriptors of the v3 API's messages and methods, from the `.proto` files.

use std::{
    collections::{BTreeMap, HashMap},
    sync::OnceLock,
};

use prost::Message as _;
use prost_types::{
    DescriptorProto, EnumDescriptorProto, FileDescriptorSet,
    field_descriptor_proto::{Label, Type},
};

/// One field of a message.
#[derive(Debug)]
pub struct Field {
    /// Its tag on the wire.
    pub number: u32,
    /// As the `.proto` file spells it.
    pub name: String,
    /// The name in camel case, which JSON may use too.
    pub json_name: String,
    /// The type of one value, even if the field is repeated.
    pub kind: Type,
    /// The message or enum it holds; empty for others.
    pub type_name: String,
    /// Whether it holds a list.
    pub repeated: bool,
    /// The `oneof` it belongs to, with its message.
    pub choice: Option<String>,
}

/// A message type, with its fields in declaration order.
#[derive(Debug, Default)]
pub struct Shape {
    /// Includes the members of each `oneof`.
    pub fields: Vec<Field>,
}

impl Shape {
    /// Finds a field by its `.proto` name or its JSON name.
    pub fn by_name(&self, name: &str) -> Option<&Field> {
        self.fields
            .iter()
            .find(|field| field.name == name || field.json_name == name)
    }
}

/// One method.
#[derive(Debug)]
pub struct Method {
    /// The request's type, for [`Schema::message`].
    pub input: String,
    /// The response's type, for [`Schema::message`].
    pub output: String,
    /// Whether the client sends a stream of requests.
    pub streams_in: bool,
    /// Whether the server sends a stream of responses.
    pub streams_out: bool,
}

/// The whole API. Names of types begin with a dot, as descriptors have them.
#[derive(Debug, Default)]
pub struct Schema {
    messages: HashMap<String, Shape>,
    /// Each enum's value names, by number.
    enums: HashMap<String, BTreeMap<i32, String>>,
    /// By gRPC path, such as `/etcdserverpb.KV/Range`.
    methods: HashMap<String, Method>,
}

impl Schema {
    /// The API of this server.
    pub fn get() -> &'static Self {
        static SCHEMA: OnceLock<Schema> = OnceLock::new();
        SCHEMA.get_or_init(|| {
            // These bytes are generated, and a test checks that they decode.
            Self::read(&FileDescriptorSet::decode(wire::DESCRIPTORS).unwrap_or_default())
        })
    }

    /// Finds a message type by its full name, such as `.etcdserverpb.PutRequest`.
    pub fn message(&self, name: &str) -> Option<&Shape> {
        self.messages.get(name)
    }

    /// The name of an enum's value; `None` if the enum or the number is unknown.
    pub fn enum_name(&self, type_name: &str, number: i32) -> Option<&str> {
        self.enums.get(type_name)?.get(&number).map(String::as_str)
    }

    /// The inverse of [`Self::enum_name`].
    pub fn enum_number(&self, type_name: &str, name: &str) -> Option<i32> {
        self.enums
            .get(type_name)?
            .iter()
            .find(|(_, known)| *known == name)
            .map(|(number, _)| *number)
    }

    /// Finds a method by its gRPC path, such as `/etcdserverpb.KV/Range`.
    pub fn method(&self, path: &str) -> Option<&Method> {
        self.methods.get(path)
    }

    fn read(files: &FileDescriptorSet) -> Self {
        let mut schema = Self::default();
        for file in &files.file {
            let package = format!(".{}", file.package());
            for message in &file.message_type {
                schema.add_message(&package, message);
            }
            for descriptor in &file.enum_type {
                schema.add_enum(&package, descriptor);
            }
            for service in &file.service {
                for method in &service.method {
                    let path = format!("/{}.{}/{}", file.package(), service.name(), method.name());
                    schema.methods.insert(
                        path,
                        Method {
                            input: method.input_type().to_owned(),
                            output: method.output_type().to_owned(),
                            streams_in: method.client_streaming(),
                            streams_out: method.server_streaming(),
                        },
                    );
                }
            }
        }
        schema
    }

    fn add_message(&mut self, scope: &str, message: &DescriptorProto) {
        let name = format!("{scope}.{}", message.name());
        for nested in &message.nested_type {
            self.add_message(&name, nested);
        }
        for nested in &message.enum_type {
            self.add_enum(&name, nested);
        }
        let fields = message.field.iter().map(|field| Field {
            number: u32::try_from(field.number()).unwrap_or_default(),
            name: field.name().to_owned(),
            json_name: field.json_name().to_owned(),
            kind: field.r#type(),
            type_name: field.type_name().to_owned(),
            repeated: field.label() == Label::Repeated,
            choice: field.oneof_index.and_then(|at| {
                let choice = message.oneof_decl.get(usize::try_from(at).ok()?)?;
                Some(format!("{}.{}", &name[1..], choice.name()))
            }),
        });
        let fields = fields.collect();
        self.messages.insert(name, Shape { fields });
    }

    fn add_enum(&mut self, scope: &str, descriptor: &EnumDescriptorProto) {
        let names = descriptor
            .value
            .iter()
            .map(|value| (value.number(), value.name().to_owned()))
            .collect();
        self.enums
            .insert(format!("{scope}.{}", descriptor.name()), names);
    }
}
