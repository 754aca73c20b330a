//! Generates `book/src/lab-reference.md` from the schemas.

use serde_json::{Value, json};

use crate::{
    order::Order,
    pack,
    parse::Format,
    schema::{self, Shape, Type},
};

const INTRO: &str = "# Lab format reference

This page is generated from the types that the files are read into. `kubedrill schema lab` and
`kubedrill schema pack` print the same information as JSON schemas for editors. For an
introduction, see [Writing a lab](lab-format.md).

Strings are templates, except in `[vars]` and `with`. A list of strings can be written as a single
string. A list item whose template renders as an empty string is dropped. A name is not a template,
and has 1 to 63 lower-case letters, digits and hyphens. A file can have 256 KiB, a list 256 items,
and no text may contain control characters other than tabs and line breaks.
";

/// The page as Markdown, with every table and key of labs, packs and `order.toml`.
pub fn page(format: &Format) -> String {
    let mut page = INTRO.to_owned();
    for (name, schema) in [
        ("lab.toml", format.schema()),
        ("packs/NAME.toml", &pack::schema()),
        ("order.toml", &schema::for_type::<Order>()),
    ] {
        page += &format!("\n## {name}\n");
        let root = Shape(schema);
        for key in root.keys() {
            section(&mut page, key, root.field(key));
        }
    }
    page
}

/// Describes the table, or list of tables, whose dotted name is `name`.
fn section(page: &mut String, name: &str, field: Shape<'_>) {
    let (heading, table) = match field.kind() {
        Type::List => (format!("[[{name}]]"), field.item()),
        _ => (format!("[{name}]"), field),
    };
    *page += &format!("\n### `{heading}`\n\n{}\n", doc(table));
    let common = table.keys();
    keys(page, name, table, &common);
    for (key, variant) in table.variants() {
        *page += &format!("\n#### {key}\n\n{}\n", doc(variant));
        let mut own = variant.keys();
        own.retain(|key| !common.contains(key));
        keys(page, name, variant, &own);
    }
}

/// Lists some keys of a table, followed by their choices and nested tables.
fn keys(page: &mut String, name: &str, table: Shape<'_>, keys: &[&str]) {
    if !keys.is_empty() {
        *page += "\n| key | type | default | description |\n|---|---|---|---|\n";
    }
    // A table with a list of conditions can also hold one condition itself.
    let conditions = keys
        .contains(&"fields")
        .then(|| table.field("fields").item());
    let mut shared = conditions.map(|one| one.keys()).unwrap_or_default();
    shared.retain(|key| keys.contains(key));
    for key in keys.iter().filter(|key| !shared.contains(key)) {
        let field = table.field(key);
        let default = match &field.0["default"] {
            _ if table.requires(key) => "required".to_owned(),
            empty if [Value::Null, json!(""), json!([]), json!({})].contains(empty) => {
                String::new()
            }
            default => format!("`{default}`"),
        };
        *page += &format!(
            "| `{key}` | {} | {default} | {} |\n",
            type_name(field),
            doc(field)
        );
    }
    if !shared.is_empty() {
        let names = shared.join("`, `");
        *page +=
            &format!("\nIt also takes the keys of [a condition](#taskcheckfields): `{names}`.\n");
    }
    let mut nested = String::new();
    // Rules have the keys of checks.
    for key in keys.iter().filter(|key| **key != "rules") {
        let field = table.field(key);
        let inner = if field.kind() == Type::List {
            field.item()
        } else {
            field
        };
        if inner.kind() == Type::Table || inner.variant_field().is_some() {
            let mut text = String::new();
            section(&mut text, &format!("{name}.{key}"), field);
            // Several probes have the same nested table.
            if !page.contains(&text) {
                nested += &text;
            }
        } else if matches!(inner.kind(), Type::Choice | Type::Variants) {
            *page += &format!("\n| `{key}` | meaning |\n|---|---|\n");
            for (word, choice) in inner.choices() {
                *page += &format!("| `\"{word}\"` | {} |\n", doc(choice));
            }
            for (word, variant) in inner.variants() {
                *page += &format!("| `{{ {word} = … }}` | {} |\n", doc(variant));
            }
        }
    }
    *page += &nested;
}

fn doc(shape: Shape<'_>) -> String {
    shape.doc().unwrap_or_default().replace('|', "\\|")
}

fn type_name(shape: Shape<'_>) -> String {
    match shape.kind() {
        Type::Boolean => "boolean".into(),
        Type::Integer => match shape.range().into_inner() {
            (_, i64::MAX) => "integer".into(),
            (min, max) => format!("{min} to {max}"),
        },
        Type::String if shape.is_name() => "name".into(),
        Type::String | Type::Choice => "string".into(),
        Type::List if shape.item().is_name() => "list of names".into(),
        Type::List if shape.is_table_list() => "list of tables".into(),
        Type::List if shape.accepts_string() => "list of strings".into(),
        Type::List => "list".into(),
        Type::Table | Type::Variants | Type::Map => "table".into(),
    }
}
