//! The messages of `fields.txt`, linked to each other and with their fields in protobuf's order.

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::resources::split_api_version;
use crate::tags::{self, Tag};

/// The type of one value.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    Text,
    Bytes,
    Boolean,
    Int32,
    Int64,
    Double,
    Time,
    MicroTime,
    Quantity,
    IntOrString,
    /// A message around JSON text.
    Json,
    /// A message around a list of strings.
    Strings,
    Message(MessageId),
}

/// How a field holds its values.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// One value that is always written, if only as zero.
    Plain,
    Pointer,
    List,
    Map,
    /// A message whose fields are in the enclosing JSON object.
    Inline,
}

pub(super) struct Field {
    pub(super) name: &'static str,
    pub(super) number: u64,
    pub(super) kind: Kind,
    pub(super) layout: Layout,
    pub(super) omit_empty: bool,
    pub(super) omit_zero: bool,
}

pub(super) struct Message {
    /// Sorted by number.
    pub(super) fields: Vec<Field>,
    /// The fields that JSON shows as null if they are missing.
    pub(super) nullable: Vec<&'static str>,
    /// Whether its JSON is that of one of its fields, as with a schema that may also be a boolean.
    pub(super) is_union: bool,
}

#[derive(Clone, Copy)]
pub(super) struct MessageId(usize);

impl MessageId {
    pub(super) fn get(self) -> &'static Message {
        &TABLE.messages[self.0]
    }
}

/// Messages by package and name.
type Ids = HashMap<(&'static str, &'static str), MessageId>;

struct Table {
    ids: Ids,
    messages: Vec<Message>,
}

static TABLE: LazyLock<Table> = LazyLock::new(|| {
    let structs: Vec<_> = tags::all()
        .filter_map(|(name, tags)| Some((name.rsplit_once('.')?, tags)))
        .collect();
    let ids: Ids = (structs.iter().enumerate())
        .map(|(index, (name, _))| (*name, MessageId(index)))
        .collect();
    let link = |&((package, name), tags): &((&'static str, &str), &[Tag])| {
        let mut fields: Vec<Field> = tags.iter().map(|tag| field(tag, package, &ids)).collect();
        fields.sort_by_key(|field| field.number);
        let is_nullable = |field: &&Field| match field.layout {
            Layout::Plain => !field.omit_empty && matches!(field.kind, Kind::Bytes),
            Layout::Inline => false,
            _ => !field.omit_empty,
        };
        Message {
            nullable: Vec::from_iter(fields.iter().filter(is_nullable).map(|field| field.name)),
            is_union: name.starts_with("JSONSchemaPropsOr"),
            fields,
        }
    };
    let messages = structs.iter().map(link).collect();
    Table { ids, messages }
});

fn field(tag: &Tag, package: &'static str, ids: &Ids) -> Field {
    let (layout, name) = match (tag.inline, tag.proto_type.split_at_checked(2)) {
        (Some(name), _) => (Layout::Inline, name),
        (None, Some(("[]", name))) => (Layout::List, name),
        (None, Some(("{}", name))) => (Layout::Map, name),
        _ if tag.pointer => (Layout::Pointer, tag.proto_type),
        _ => (Layout::Plain, tag.proto_type),
    };
    let kind = match name {
        "string" => Kind::Text,
        "bytes" => Kind::Bytes,
        "bool" => Kind::Boolean,
        "int32" => Kind::Int32,
        "int64" => Kind::Int64,
        "double" => Kind::Double,
        "Time" => Kind::Time,
        "MicroTime" => Kind::MicroTime,
        "Quantity" => Kind::Quantity,
        "IntOrString" => Kind::IntOrString,
        "json" => Kind::Json,
        "strings" => Kind::Strings,
        name => {
            let id = ids.get(&name.rsplit_once('.').unwrap_or((package, name)));
            Kind::Message(*id.expect("fields.txt describes the types that it uses"))
        }
    };
    Field {
        name: tag.name,
        number: tag.number,
        kind,
        layout,
        omit_empty: tag.omit_empty,
        omit_zero: tag.omit_zero,
    }
}

/// The message of a kind.
pub(super) fn root(api_version: &str, kind: &str) -> Option<&'static Message> {
    let (group, version) = split_api_version(api_version);
    let package = match group {
        // These belong to every group.
        _ if matches!(kind, "DeleteOptions" | "Status") => "meta.v1".to_owned(),
        "" => format!("core.{version}"),
        "apps" | "autoscaling" | "batch" | "policy" => format!("{group}.{version}"),
        "flowcontrol.apiserver.k8s.io" => format!("flowcontrol.{version}"),
        "rbac.authorization.k8s.io" => format!("rbac.{version}"),
        _ => format!("{}.{version}", group.strip_suffix(".k8s.io")?),
    };
    let ids: &HashMap<(&str, &str), MessageId> = &TABLE.ids;
    Some(ids.get(&(package.as_str(), kind))?.get())
}
