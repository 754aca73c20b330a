//! Refuses control characters and excessive nesting, before a file is read any further.

use std::ops::Range;

use toml::de::{DeTable, DeValue};

use crate::diagnostic::Diagnostics;

pub(crate) type Item<'a> = toml::Spanned<DeValue<'a>>;

/// The deepest nesting of tables and lists. It bounds recursion.
const MAX_DEPTH: usize = 16;

/// The first character of `text` that could control a terminal.
pub(crate) fn control_character(text: &str) -> Option<char> {
    text.chars()
        .find(|one| one.is_control() && !matches!(one, '\n' | '\r' | '\t'))
}

/// Looks at every key and value of `table`, which is nested `depth` deep. Returns `None` after
/// reporting a control character or excessive nesting.
pub(crate) fn precheck(
    table: &DeTable<'_>,
    depth: usize,
    diagnostics: &mut Diagnostics,
) -> Option<()> {
    table.iter().try_for_each(|(key, item)| {
        precheck_text(key.get_ref(), key.span(), diagnostics)?;
        precheck_item(item, depth + 1, diagnostics)
    })
}

fn precheck_item(item: &Item<'_>, depth: usize, diagnostics: &mut Diagnostics) -> Option<()> {
    if depth > MAX_DEPTH {
        let label = format!("expected at most {MAX_DEPTH} levels");
        diagnostics.add(
            "lab::syntax",
            item.span(),
            "this is nested too deeply",
            label,
        );
        return None;
    }
    match item.get_ref() {
        DeValue::String(text) => precheck_text(text, item.span(), diagnostics),
        DeValue::Array(items) => {
            (items.iter()).try_for_each(|item| precheck_item(item, depth + 1, diagnostics))
        }
        DeValue::Table(table) => precheck(table, depth, diagnostics),
        _ => Some(()),
    }
}

pub(crate) fn precheck_text(
    text: &str,
    span: Range<usize>,
    diagnostics: &mut Diagnostics,
) -> Option<()> {
    let Some(found) = control_character(text) else {
        return Some(());
    };
    let message = format!(
        "the control character U+{:04X} is not allowed",
        found as u32
    );
    let label = "expected printable text, tabs and line breaks";
    diagnostics.add("lab::control-character", span, message, label);
    None
}
