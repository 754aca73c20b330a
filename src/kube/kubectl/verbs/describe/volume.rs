//! Pod volumes and PersistentVolume sources.

use super::claim;
use super::page::{Page, amount, count, pairs, shorten, value_or};
use kube_api::object::{at, flag, list, text};
use serde_json::Value;

/// The volumes of a Pod or, further in, of a Pod template.
pub(super) fn pod_volumes(page: &mut Page, space: &str, volumes: &[Value]) {
    if volumes.is_empty() {
        page.field(&format!("{space}Volumes"), "<none>");
        return;
    }
    page.line(format_args!("{space}Volumes:"));
    let before = if space.is_empty() { "  " } else { "   " };
    for volume in volumes {
        page.line(format_args!("{before}{}:", text(volume, "name")));
        source(page, volume, "pod", "LocalObjectReference");
    }
}

/// The source of a PersistentVolume.
pub(super) fn persistent(page: &mut Page, spec: &Value) {
    source(page, spec, "persistent", "SecretReference");
}

/// The columns of a line in `volume.txt`. Missing ones are empty.
fn columns(line: &str) -> [&str; 3] {
    let mut columns = line.trim_start().split(" | ");
    std::array::from_fn(|_| columns.next().unwrap_or_default())
}

fn source(page: &mut Page, holder: &Value, section: &str, reference: &str) {
    let mut lines = include_str!("volume.txt").lines().map(columns);
    let found = lines
        .find(|[place, field, _]| [section, "any"].contains(place) && holder[field].is_object());
    let Some([_, field, kind]) = found else {
        page.line("  <unknown>");
        return;
    };
    let of = &holder[field];
    page.field("    Type", kind);
    for [title, path, missing] in lines.take_while(|[title, ..]| !title.is_empty()) {
        let shown = match (at(of, path), path) {
            (Value::Object(secret), "secretRef") => {
                // A pointer, as Go prints it.
                let part = |name: &str| secret.get(name).and_then(Value::as_str);
                let namespace = match reference {
                    "SecretReference" => {
                        format!("Namespace:{},", part("namespace").unwrap_or_default())
                    }
                    _ => String::new(),
                };
                let name = part("name").unwrap_or_default();
                format!("&{reference}{{Name:{name},{namespace}}}")
            }
            (Value::Array(names), "targetWWNs") => {
                let names: Vec<&str> = names.iter().filter_map(Value::as_str).collect();
                names.join(", ")
            }
            (limit, "sizeLimit") if amount(limit) == "0" => missing.to_owned(),
            (value, _) => value_or(value, missing),
        };
        if title == "ISCSIInterface" {
            // Upstream kubectl forgot the colon.
            page.line(format_args!("    {title}\t{shown}"));
        } else {
            page.field(&format!("    {title}"), shown);
        }
    }
    match field {
        "csi" => attributes(page, &of["volumeAttributes"]),
        "downwardAPI" => items(page, list(of, "items")),
        "ephemeral" => claim::claim_template(page, &of["volumeClaimTemplate"]),
        "projected" => parts(page, list(of, "sources")),
        _ => {}
    }
}

fn attributes(page: &mut Page, attributes: &Value) {
    let rows = pairs(attributes).into_iter();
    let rows: Vec<String> = rows
        .map(|row| format!("    {}", shorten(&row, 140)))
        .collect();
    page.rows("    VolumeAttributes", &rows);
}

fn items(page: &mut Page, items: &[Value]) {
    page.line("    Items:");
    for item in items {
        for field in ["fieldRef.fieldPath", "resourceFieldRef.resource"] {
            if !text(item, field).is_empty() {
                let (from, to) = (text(item, field), text(item, "path"));
                page.line(format_args!("      {from} -> {to}"));
            }
        }
    }
}

fn parts(page: &mut Page, sources: &[Value]) {
    for source in sources {
        for (title, field) in [
            ("    SecretName", "secret"),
            ("    ConfigMapName", "configMap"),
        ] {
            let of = &source[field];
            if of.is_object() {
                page.field(title, text(of, "name"));
                page.field("    Optional", flag(of, "optional"));
            }
        }
        if source["downwardAPI"].is_object() {
            page.field("    DownwardAPI", "true");
        }
        if source["serviceAccountToken"].is_object() {
            let seconds = count(source, "serviceAccountToken.expirationSeconds");
            page.field("    TokenExpirationSeconds", seconds);
        }
    }
}
