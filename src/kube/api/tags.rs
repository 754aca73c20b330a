//! What the struct tags of Kubernetes' Go types say and the OpenAPI schemas don't: field order,
//! protobuf numbers, and when a field is left out of JSON.

use std::collections::HashMap;
use std::sync::LazyLock;

/// One field of a Go struct.
pub struct Tag {
    /// Its name in JSON.
    pub name: &'static str,
    /// Its protobuf field number.
    pub(crate) number: u64,
    /// Its protobuf type; empty for an embedded struct.
    pub(crate) proto_type: &'static str,
    /// Whether zero and unset are different values.
    pub(crate) pointer: bool,
    pub(crate) omit_empty: bool,
    pub(crate) omit_zero: bool,
    /// The struct that is embedded here; JSON inlines its fields.
    pub(crate) inline: Option<&'static str>,
}

fn parse(word: &'static str) -> Option<Tag> {
    let (name, rest) = word.split_once('=')?;
    let (rest, proto_type) = rest.split_once('@').unwrap_or((rest, ""));
    let mut parts = rest.split(':');
    Some(Tag {
        name,
        number: parts
            .next()?
            .trim_end_matches(['*', '!', '?'])
            .parse()
            .ok()?,
        proto_type,
        pointer: rest.contains('*'),
        omit_empty: !rest.contains('!'),
        omit_zero: rest.contains('?'),
        inline: parts.next(),
    })
}

static STRUCTS: LazyLock<HashMap<&str, Vec<Tag>>> = LazyLock::new(|| {
    let lines = include_str!("protobuf/fields.txt").lines();
    lines
        .filter(|line| !line.starts_with('#'))
        .map(|line| line.split_once(' ').unwrap_or((line, "")))
        .map(|(name, fields)| (name, fields.split(' ').filter_map(parse).collect()))
        .collect()
});

/// Every struct, with a name such as `core.v1.Pod`.
pub(crate) fn all() -> impl Iterator<Item = (&'static str, &'static [Tag])> {
    STRUCTS.iter().map(|(name, tags)| (*name, tags.as_slice()))
}

/// The fields of a definition such as `io.k8s.api.core.v1.Pod` or `core.v1.Pod`, in Go's order;
/// empty if it isn't built in.
pub fn for_definition(definition: &str) -> &'static [Tag] {
    let name = (definition.strip_prefix("io.k8s.api."))
        .or_else(|| definition.strip_prefix("io.k8s.apiextensions-apiserver.pkg.apis."))
        .or_else(|| definition.strip_prefix("io.k8s.apimachinery.pkg.apis."))
        .or_else(|| definition.strip_prefix("io.k8s.kube-aggregator.pkg.apis."))
        .unwrap_or(definition);
    STRUCTS.get(name).map_or(&[], Vec::as_slice)
}

/// A field's position in a definition, from 1. The second number is its position within an
/// embedded struct.
pub(crate) fn field_position(definition: &str, field: &str) -> Option<(u64, u64)> {
    (1..)
        .zip(for_definition(definition))
        .find_map(|(index, tag)| {
            if tag.name == field {
                return Some((index, 0));
            }
            Some((index, field_position(tag.inline?, field)?.0))
        })
}

#[cfg(test)]
mod tests {
    use crate::resources::Registry;
    use crate::schema::Type;

    fn check(kind: &Type) {
        match kind {
            Type::List(item) | Type::Map(item) => check(item),
            // Only disabled fields have alpha types.
            Type::Struct(shape) if !shape.name.contains("alpha") => {
                for (field, kind) in &shape.fields {
                    let known = super::field_position(&shape.name, field).is_some();
                    assert!(
                        known || field == "kind" || field == "apiVersion",
                        "{}.{field}",
                        shape.name
                    );
                    check(kind);
                }
            }
            _ => {}
        }
    }

    #[test]
    fn every_field_of_every_kind_has_a_tag() {
        for resource in Registry::builtin().iter() {
            check(&Type::Struct(resource.shape().expect("a schema")));
        }
    }
}
