//! The formats of `--output`.

use go::pflag::Flag;
use go::template::Template;
use kube_api::jsonpath::JsonPath;
use serde_json::Value;

use super::{Invocation, flags};
use crate::error::{Context as _, Result};
use crate::host;

pub(crate) const FLAG: Flag = flags::text(
    "output",
    "The format: text, json, yaml, jsonpath=TEMPLATE or go-template=TEMPLATE",
)
.default("text")
.short('o');

/// A format other than the command's own text.
pub(crate) enum Format {
    Json,
    Yaml,
    JsonPath(String),
    Template(String),
}

impl Format {
    /// The format that `--output` names; `None` for text.
    pub(crate) fn of(invocation: &Invocation) -> Result<Option<Self>> {
        let output = invocation.flags.text("output");
        Ok(Some(match output.split_once('=').unwrap_or((output, "")) {
            ("text", "") => return Ok(None),
            ("json", "") => Self::Json,
            ("yaml", "") => Self::Yaml,
            ("jsonpath", template) if !template.is_empty() => Self::JsonPath(template.into()),
            ("go-template" | "template", template) if !template.is_empty() => {
                Self::Template(template.into())
            }
            _ => {
                return Err(format!(
                    "could not construct output printer: unable to match a printer suitable for the output format {output:?}, allowed formats are: go-template,json,jsonpath,template,text,yaml"
                ));
            }
        }))
    }

    /// Prints an object of `output.kubeadm.k8s.io`. JSON has its fields in the order of `order`.
    pub(crate) fn print(&self, kind: &str, mut object: Value, order: &[&str]) -> Result {
        object["kind"] = kind.into();
        object["apiVersion"] = "output.kubeadm.k8s.io/v1alpha3".into();
        host::print(&match self {
            Self::Json => {
                ordered_json(&object, &[&["kind", "apiVersion"], order].concat(), "") + "\n"
            }
            Self::Yaml => go::yaml::to_string(&object),
            Self::JsonPath(template) => JsonPath::parse(template)
                .and_then(|path| path.allow_missing_keys(true).render(&object))
                .context("error executing jsonpath")?,
            Self::Template(template) => {
                let mut text = String::new();
                Template::parse(template)
                    .and_then(|template| template.render(&object, true, &mut text))
                    .context("error executing template")?;
                text
            }
        });
        Ok(())
    }
}

fn ordered_json(value: &Value, order: &[&str], indent: &str) -> String {
    let inner = format!("{indent}    ");
    let nested = |value: &Value| ordered_json(value, order, &inner);
    let (open, lines, close) = match value {
        Value::Array(items) if !items.is_empty() => {
            ('[', Vec::from_iter(items.iter().map(nested)), ']')
        }
        Value::Object(fields) if !fields.is_empty() => {
            let mut fields = Vec::from_iter(fields);
            fields.sort_by_key(|(name, _)| order.iter().position(|known| known == name));
            (
                '{',
                fields
                    .iter()
                    .map(|(name, value)| format!("{name:?}: {}", nested(value)))
                    .collect(),
                '}',
            )
        }
        _ => return go::json::compact(value),
    };
    format!(
        "{open}\n{inner}{}\n{indent}{close}",
        lines.join(&format!(",\n{inner}"))
    )
}
