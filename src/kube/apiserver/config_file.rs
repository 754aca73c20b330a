//! Reads the configuration files that flags name.

use go::quote;
use kube_api::object::text;
use serde_json::Value;

/// A file's contents, or Go's error message.
pub(crate) fn read(path: &str) -> Result<String, String> {
    match std::fs::read(path) {
        Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        // Go opens a directory, and only fails to read it.
        Err(e) if e.kind() == std::io::ErrorKind::IsADirectory => {
            Err(format!("read {path}: is a directory"))
        }
        Err(e) => Err(format!("open {path}: {}", go::errno(&e))),
    }
}

/// Parses YAML or JSON. An empty file is null.
pub(crate) fn parse(source: &str) -> Result<Value, String> {
    let documents = go::yaml::parse_documents(source)
        .map_err(|e| format!("yaml: {}", e.to_string().trim_start_matches("yaml: ")))?;
    Ok(documents.into_iter().next().unwrap_or_default())
}

/// Checks that a document is a `kind` in one of `versions`.
pub(crate) fn check_type(document: &Value, kind: &str, versions: &[&str]) -> Result<(), String> {
    match (text(document, "kind"), text(document, "apiVersion")) {
        ("", _) => Err(format!("Object 'Kind' is missing in '{document}'")),
        (_, "") => Err(format!("Object 'apiVersion' is missing in '{document}'")),
        (given, version) if given == kind && versions.contains(&version) => Ok(()),
        (given, version) => Err(format!(
            "no kind {} is registered for version {} in scheme \"pkg/runtime/scheme.go:111\"",
            quote(given),
            quote(version)
        )),
    }
}

/// Fails if there are any errors, with the distinct ones joined like apimachinery's `Aggregate`.
pub(crate) fn aggregate<E: ToString>(errors: &[E]) -> Result<(), String> {
    let mut seen = std::collections::HashSet::new();
    let mut texts: Vec<String> = errors.iter().map(E::to_string).collect();
    texts.retain(|text| seen.insert(text.clone()));
    match texts.as_slice() {
        [] => Ok(()),
        [one] => Err(one.clone()),
        all => Err(format!("[{}]", all.join(", "))),
    }
}

/// Formats strings like Go's `%q`: `["a" "b"]`.
pub(crate) fn quote_all(items: &[String]) -> String {
    format!(
        "[{}]",
        items.iter().map(quote).collect::<Vec<_>>().join(" ")
    )
}
