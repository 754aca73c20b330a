//! `--log-format=console`, since 3.6: tab-separated columns, with the fields as JSON in the last.

use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::Value;

use super::Level;

static ENABLED: AtomicBool = AtomicBool::new(false);

/// Writes all further lines in this format.
pub fn use_console_format() {
    ENABLED.store(true, Ordering::Relaxed);
}

pub(super) fn is_enabled() -> bool {
    ENABLED.load(Ordering::Relaxed)
}

pub(super) fn render(
    ts: &str,
    level: Level,
    logger: Option<&str>,
    caller: &str,
    message: &str,
    fields: &[(&str, Value)],
) -> String {
    let fields: Vec<_> = fields
        .iter()
        .map(|(name, value)| format!("\"{name}\": {value}"))
        .collect();
    let object = (!fields.is_empty()).then(|| format!("{{{}}}", fields.join(", ")));
    let mut columns = vec![ts, level.name()];
    columns.extend(logger);
    columns.extend([caller, message]);
    columns.extend(object.as_deref());
    columns.join("\t") + "\n"
}
