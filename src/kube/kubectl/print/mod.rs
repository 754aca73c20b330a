//! Output formats.

pub(crate) mod columns;
mod kyaml;
pub(crate) mod sort;
pub(crate) mod table;
pub(crate) mod tabwriter;

use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::mapping::SharedResource;
use go::template::Template;
use kube_api::jsonpath::JsonPath;
use serde_json::{Value, json};
use std::sync::Once;

/// What `-o` asks for.
#[derive(Debug)]
pub(crate) enum Format {
    /// The human-readable form of the command.
    Plain,
    /// The same with more columns.
    Wide,
    /// Indented JSON.
    Json,
    /// YAML.
    Yaml,
    /// YAML in flow style.
    Kyaml,
    /// `kind.group/name`.
    Name,
    /// A JSONPath template.
    JsonPath(Box<JsonPath>, String),
    /// Each part's results of a JSONPath template as a JSON array.
    JsonPathAsJson(Box<JsonPath>, String),
    /// One of Go's templates, with its text.
    GoTemplate(Box<Template>, String),
    /// Columns by expression.
    Columns(columns::Columns),
}

const GENERAL: &str = "go-template,go-template-file,json,jsonpath,jsonpath-as-json,jsonpath-file,kyaml,name,template,templatefile,yaml";
const GET: &str = "custom-columns,custom-columns-file,go-template,go-template-file,json,jsonpath,jsonpath-as-json,jsonpath-file,kyaml,name,template,templatefile,wide,yaml";

/// Formats that want a template: after `=`, or by `--template`.
const TEMPLATED: &[&str] = &[
    "custom-columns",
    "custom-columns-file",
    "go-template",
    "go-template-file",
    "jsonpath",
    "jsonpath-as-json",
    "jsonpath-file",
    "template",
    "templatefile",
];

fn template_of(text: String) -> Outcome<Format> {
    let template = Template::parse(&text)
        .map_err(|e| Error::Message(format!("error parsing template {text}, {e}")))?;
    Ok(Format::GoTemplate(Box::new(template), text))
}

fn unsupported_format(output: &str, get: bool) -> Error {
    Error::Message(format!(
        "unable to match a printer suitable for the output format {}, allowed formats are: {}",
        go::quote(output),
        if get { GET } else { GENERAL }
    ))
}

impl Format {
    /// From `-o` and `--template`. `get` knows more formats than other commands.
    ///
    /// # Errors
    /// An unknown format, a template that does not parse.
    pub(crate) fn from_flags(cx: &Cx, get: bool) -> Outcome<Self> {
        let output = cx.text("output");
        let template = if cx.flags.has("template") {
            cx.text("template")
        } else {
            ""
        };
        let templated = |name: &&str| TEMPLATED.contains(name);
        let (name, value) = match output.split_once('=') {
            _ if !template.is_empty() => (output, template),
            Some((name, value)) if templated(&name) => (name, value),
            _ => (output, ""),
        };
        let lower = name.to_lowercase();
        let name = match lower.as_str() {
            "" if !template.is_empty() => "go-template",
            plain @ ("json" | "yaml" | "kyaml" | "name") => plain,
            _ => name,
        };
        if value.is_empty() && templated(&name) {
            return fail(match name {
                "custom-columns" | "custom-columns-file" if get => {
                    "custom-columns format specified but no custom columns given"
                }
                "custom-columns" | "custom-columns-file" => {
                    return Err(unsupported_format(output, get));
                }
                _ => "template format specified but no template given",
            });
        }
        let file = |path: &str| {
            std::fs::read_to_string(path).map_err(|e| {
                let reason = go::errno(&e);
                Error::Message(format!(
                    "error reading --template {path}, open {path}: {reason}\n"
                ))
            })
        };
        let lenient =
            !cx.flags.has("allow-missing-template-keys") || cx.bool("allow-missing-template-keys");
        let jsonpath = |text: &str| -> Outcome<Box<JsonPath>> {
            let path = JsonPath::parse(text)
                .map_err(|e| Error::Message(format!("error parsing jsonpath {text}, {e}")))?;
            Ok(Box::new(path.allow_missing_keys(lenient)))
        };
        Ok(match name {
            "" => Self::Plain,
            "wide" if get => Self::Wide,
            "json" => Self::Json,
            "yaml" => Self::Yaml,
            "kyaml" => Self::Kyaml,
            "name" => Self::Name,
            "jsonpath" => Self::JsonPath(jsonpath(value)?, value.to_owned()),
            "jsonpath-file" => {
                let text = file(value)?;
                Self::JsonPath(jsonpath(&text)?, text)
            }
            "jsonpath-as-json" => Self::JsonPathAsJson(jsonpath(value)?, value.to_owned()),
            "go-template" | "template" => template_of(value.to_owned())?,
            "go-template-file" | "templatefile" => template_of(file(value)?)?,
            "custom-columns" if get => Self::Columns(columns::Columns::parse(value)?),
            "custom-columns-file" if get => {
                let text = std::fs::read_to_string(value).map_err(|e| {
                    Error::Message(format!(
                        "error reading template {value}, open {value}: {}",
                        go::errno(&e)
                    ))
                })?;
                Self::Columns(columns::Columns::parse_file(&text)?)
            }
            _ => return Err(unsupported_format(output, get)),
        })
    }

    /// Whether tables from the server are wanted.
    pub(crate) fn is_table(&self) -> bool {
        matches!(self, Self::Plain | Self::Wide)
    }

    /// One object in this format; tables are not made here.
    ///
    /// # Errors
    /// A template cannot be evaluated on the object.
    pub(crate) fn render(&self, cx: &Cx, object: &Value) -> Outcome<String> {
        Ok(match self {
            Self::Plain | Self::Wide => String::new(),
            Self::Json => json(cx, &self.for_display(cx, object)),
            Self::Kyaml => kyaml::from_json(&json(cx, &self.for_display(cx, object))),
            Self::Yaml => go::yaml::to_string(&self.for_display(cx, object)),
            Self::Name => names(object),
            Self::JsonPath(path, text) => path
                .render(object)
                .map_err(|e| template_error(text, &e.to_string(), object))?,
            Self::JsonPathAsJson(path, text) => path
                .render_json(object)
                .map_err(|e| template_error(text, &e.to_string(), object))?,
            Self::GoTemplate(template, text) => {
                let lenient = !cx.flags.has("allow-missing-template-keys")
                    || cx.bool("allow-missing-template-keys");
                let mut out = String::new();
                match template.render(object, lenient, &mut out) {
                    Ok(()) => out,
                    Err(e) => {
                        // Like upstream kubectl, print the debugging help to standard output.
                        crate::cx::write_out(&format!(
                            "{out}Error executing template: {e}. Printing more information for debugging the template:\n\ttemplate was:\n\t\t{text}\n\traw data was:\n\t\t{}\n\tobject given to template engine was:\n\t\t{}\n\n",
                            go::json::compact(object),
                            go::fmt::verb_v(object)
                        ))?;
                        return fail(format!("error executing template {}: {e}", go::quote(text)));
                    }
                }
            }
            Self::Columns(columns) => {
                let mut rows = String::new();
                columns.header(
                    cx.flags.has("no-headers") && cx.bool("no-headers"),
                    &mut rows,
                );
                match object.get("items").and_then(Value::as_array) {
                    Some(items) => items
                        .iter()
                        .try_for_each(|item| columns.row(item, &mut rows))?,
                    None => columns.row(object, &mut rows)?,
                }
                tabwriter::TABLE.format(&rows)
            }
        })
    }

    /// The object without its managed fields, unless they were requested.
    fn for_display(&self, cx: &Cx, object: &Value) -> Value {
        let mut object = object.clone();
        if !(cx.flags.has("show-managed-fields") && cx.bool("show-managed-fields")) {
            strip_managed_fields(&mut object);
        }
        object
    }
}

/// Objects that upstream kubectl generates or decodes are typed, so they print in struct order.
fn json(cx: &Cx, object: &Value) -> String {
    let order = match cx.command.split_once(' ').unwrap_or((cx.command, "")) {
        ("create", "") => return go::json::pretty(object),
        (
            "run" | "expose" | "autoscale" | "create" | "set" | "rollout" | "auth" | "cluster-info"
            | "events",
            _,
        ) => {
            return kube_api::struct_order::json_pretty(object);
        }
        ("api-resources", _) => {
            "name singularName namespaced group version kind apiVersion groupVersion verbs shortNames"
        }
        ("config", _) => {
            "kind apiVersion name server tls-server-name insecure-skip-tls-verify clusters users contexts cluster user"
        }
        ("kuberc", _) => "kind apiVersion defaults name command prependArgs",
        _ => return go::json::pretty(object),
    };
    json_in_order(object, order, "\n") + "\n"
}

/// Indented JSON in which the fields named in `order` come first.
fn json_in_order(value: &Value, order: &str, newline: &str) -> String {
    let inner = format!("{newline}    ");
    let render = |value| json_in_order(value, order, &inner);
    let (open, lines, close): (_, Vec<String>, _) = match value {
        Value::Array(items) if !items.is_empty() => ('[', items.iter().map(render).collect(), ']'),
        Value::Object(map) if !map.is_empty() => {
            let mut fields = Vec::from_iter(map);
            fields.sort_by_key(|(key, _)| order.split(' ').take_while(|name| name != key).count());
            let lines = fields
                .into_iter()
                .map(|(key, value)| format!("{}: {}", json!(key), render(value)));
            ('{', lines.collect(), '}')
        }
        _ => return go::json::compact(value),
    };
    format!(
        "{open}{inner}{}{newline}{close}",
        lines.join(&format!(",{inner}"))
    )
}

fn strip_managed_fields(object: &mut Value) {
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.remove("managedFields");
    }
    if let Some(items) = object.get_mut("items").and_then(Value::as_array_mut) {
        items.iter_mut().for_each(strip_managed_fields);
    }
}

fn template_error(text: &str, why: &str, object: &Value) -> Error {
    Error::Message(format!(
        "error executing jsonpath {}: Error executing template: {why}. Printing more information for debugging the template:\n\ttemplate was:\n\t\t{text}\n\tobject given to jsonpath engine was:\n\t\t{}\n\n\n",
        go::quote(text),
        go::fmt::go_syntax(object)
    ))
}

fn names(object: &Value) -> String {
    if let Some(items) = object.get("items").and_then(Value::as_array) {
        return items.iter().map(names).collect();
    }
    let kind = kube_api::object::text(object, "kind").to_lowercase();
    let version = kube_api::object::text(object, "apiVersion");
    let group = version
        .split_once('/')
        .map_or(String::new(), |(group, _)| format!(".{group}"));
    format!("{kind}{group}/{}\n", kube_api::object::name(object))
}

/// Prints results of commands that change objects: `-o` forms of the object, or
/// `deployment.apps/web created`.
pub(crate) struct ResultPrinter<'a> {
    cx: &'a Cx,
    format: Format,
    printed: std::cell::Cell<usize>,
    suffix: &'static str,
}

impl<'a> ResultPrinter<'a> {
    /// Creates a printer from `-o` and `--dry-run`.
    ///
    /// # Errors
    /// As [`Format::from_flags`].
    pub(crate) fn new(cx: &'a Cx) -> Outcome<Self> {
        let format = Format::from_flags(cx, false)?;
        let suffix = match dry_run(cx)? {
            DryRun::None => "",
            // Upstream kubectl omits the suffix for these commands.
            _ if matches!(cx.command, "patch" | "taint") => "",
            DryRun::Client => " (dry run)",
            DryRun::Server => " (server dry run)",
        };
        Ok(Self {
            cx,
            format,
            printed: std::cell::Cell::new(0),
            suffix,
        })
    }

    /// Prints what happened to an object.
    ///
    /// # Errors
    /// A template cannot be evaluated, or standard output be written.
    pub(crate) fn print(&self, res: &SharedResource, object: &Value, happened: &str) -> Outcome {
        let count = self.printed.get();
        self.printed.set(count + 1);
        match &self.format {
            Format::Plain => {
                let name = match kube_api::object::text(object, "kind") {
                    // A subresource such as `scale` is a kind of its own.
                    kind if !kind.is_empty() && kind != res.kind => names(object),
                    _ => crate::mapping::display(res, kube_api::object::name(object)),
                };
                crate::cx::write_line(format!("{} {happened}{}", name.trim_end(), self.suffix))
            }
            Format::Yaml if count > 0 => {
                crate::cx::write_out(&format!("---\n{}", self.format.render(self.cx, object)?))
            }
            other => crate::cx::write_out(&other.render(self.cx, object)?),
        }
    }
}

impl ResultPrinter<'_> {
    /// Whether `-o` asks for the objects themselves.
    pub(crate) fn prints_objects(&self) -> bool {
        !matches!(self.format, Format::Plain | Format::Name)
    }

    /// Prints the objects: one as it is, several as a list.
    ///
    /// # Errors
    /// A template cannot be evaluated, or standard output be written.
    pub(crate) fn print_list(&self, mut objects: Vec<Value>) -> Outcome {
        let whole = if objects.len() == 1 {
            objects.remove(0)
        } else {
            json!({"apiVersion": "v1", "items": objects, "kind": "List", "metadata": {}})
        };
        crate::cx::write_out(&self.format.render(self.cx, &whole)?)
    }
}

/// The `--dry-run` mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DryRun {
    /// Make the change.
    None,
    /// Nothing is sent.
    Client,
    /// The server validates the change without storing it.
    Server,
}

/// Warns once about a deprecated form of `--dry-run`.
fn warn_deprecated(place: &str, what: &str, better: &str) {
    static WARNED: Once = Once::new();
    WARNED.call_once(|| {
        eprintln!(
            "{} --dry-run{what} is deprecated{} and can be replaced with --dry-run={better}.",
            go::klog::header('W', place),
            if what.is_empty() {
                ""
            } else {
                " (boolean value)"
            }
        );
    });
}

/// The value of `--dry-run`.
///
/// # Errors
/// The value is invalid.
pub(crate) fn dry_run(cx: &Cx) -> Outcome<DryRun> {
    if !cx.flags.has("dry-run") {
        return Ok(DryRun::None);
    }
    match cx.text("dry-run") {
        "none" => Ok(DryRun::None),
        "client" => Ok(DryRun::Client),
        "server" => Ok(DryRun::Server),
        "unchanged" => {
            warn_deprecated("helpers.go:714", "", "client");
            Ok(DryRun::Client)
        }
        other if go::strconv::parse_bool(other.as_bytes()).is_ok() => {
            let on = go::strconv::parse_bool(other.as_bytes())?;
            let (place, better) = if on {
                ("helpers.go:728", "client")
            } else {
                ("helpers.go:731", "none")
            };
            warn_deprecated(place, &format!("={other}"), better);
            Ok(if on { DryRun::Client } else { DryRun::None })
        }
        other => fail(format!(
            "Invalid dry-run value ({other}). Must be \"none\", \"server\", or \"client\"."
        )),
    }
}

/// Adds `dryRun=All` for a server-side dry run.
pub(crate) fn with_dry_run(
    target: kube_api::request::Target,
    dry_run: DryRun,
) -> kube_api::request::Target {
    if dry_run == DryRun::Server {
        target.with("dryRun", "All")
    } else {
        target
    }
}
