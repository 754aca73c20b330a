//! `kubectl edit`.
//!
//! Reference: `kubectl/pkg/cmd/util/editor/editoptions.go` of Kubernetes 1.37.

use super::create::{creation_target, save_config};
use crate::client::{MERGE_PATCH, STRATEGIC_PATCH};
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::{DryRun, Format, ResultPrinter};
use crate::record::record;
use crate::source::manifest;
use crate::source::{self, Item, ResolveOptions};
use go::pflag::{Flag, Kind};
use kube_api::object::{self, list, text};

use serde_json::{Value, json};
use std::io::Write as _;
use std::path::{Path, PathBuf};

#[rustfmt::skip]
pub(crate) static EDIT: Command = Command {
    path: "edit",
    about: "Edit a resource on the server",
    usage: "(RESOURCE/NAME | -f FILENAME)",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::FIELD_MANAGER.default("kubectl-edit"), flags::RECORD, flags::SAVE_CONFIG,
        flags::SUBRESOURCE, flags::VALIDATE, flags::WINDOWS_LINE_ENDINGS,
        Flag::new("output-patch", Kind::Bool, "false", "Print the patch that is sent to the server."),
    ]],
    arguments: Arguments::Objects(&[]),
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

const EDIT_HEADER: &str = "# Please edit the object below. Lines beginning with a '#' will be ignored,\n# and an empty file will abort the edit. If an error occurs while saving this file will be\n# reopened with the relevant failures.\n#\n";

/// Runs `kubectl edit`.
///
/// # Errors
/// The arguments are invalid, a request fails, or the editor fails.
async fn run(cx: &Cx) -> Outcome {
    let mut items = selected_objects(cx).await?;
    if items.is_empty() {
        return fail("edit cancelled, no objects found");
    }
    for item in &mut items {
        if !cx.text("subresource").is_empty() {
            item.object = cx.client()?.get(&path(cx, item)).await?;
        }
        object::remove(&mut item.object, "metadata.managedFields");
    }
    edit_until_saved(cx, &items, EDIT_HEADER, |item, edited| {
        let shape = item.res.shape();
        let patch = crate::threeway::patch(&item.object, edited, &item.object, shape.as_deref());
        (patch, shape.map_or(MERGE_PATCH, |_| STRATEGIC_PATCH))
    })
    .await
}

fn path(cx: &Cx, item: &Item) -> String {
    match cx.text("subresource") {
        "" => item.path(),
        subresource => format!("{}/{subresource}", item.path()),
    }
}

/// The objects to edit; a type alone means all of its objects.
///
/// # Errors
/// The arguments are invalid or a request fails.
pub(crate) async fn selected_objects(cx: &Cx) -> Outcome<Vec<Item>> {
    let (items, errors) = source::resolve(cx, cx.args(), ResolveOptions::SELECTED).await?;
    Error::collect(errors).map(|()| items)
}

/// Given an item and its edited version, returns the patch and its media type.
type Diff = fn(&Item, &Value) -> (Value, &'static str);

/// Opens the items in the editor, below `head`, until the changes are saved or the user gives up.
///
/// # Errors
/// The editor fails, or the changes can't be saved. They are then kept in a file.
pub(crate) async fn edit_until_saved(cx: &Cx, items: &[Item], head: &str, diff: Diff) -> Outcome {
    let shown = match items {
        [only] => only.object.clone(),
        _ => {
            let objects = Vec::from_iter(items.iter().map(|item| &item.object));
            json!({"apiVersion": "v1", "items": objects, "kind": "List", "metadata": {}})
        }
    };
    let as_json = cx.text("output") == "json";
    let mut body = format(cx)?.render(cx, &shown)?;
    let mut problems = String::new();
    loop {
        let content = if as_json {
            body.clone()
        } else {
            format!("{head}{problems}{body}")
        };
        let (edited, file) = open_editor(&content, as_json)?;
        // Only the header goes: in a block scalar, a line that starts with `#` is data.
        let edited: String = edited
            .split_inclusive('\n')
            .skip_while(|line| line.starts_with('#'))
            .collect();
        let result = if !problems.is_empty() && edited == body {
            fail("Edit cancelled, no valid changes were saved.")
        } else if go::yaml::parse_one(&edited).is_ok_and(|edited| edited == shown) {
            eprintln!("Edit cancelled, no changes made.");
            Ok(String::new())
        } else {
            save(cx, items, &edited, &file, diff).await
        };
        problems = result.inspect_err(|e| {
            if !matches!(e, Error::Exit(_)) {
                eprintln!("A copy of your changes has been stored to {file:?}");
            }
        })?;
        // A leftover temporary file does no harm.
        let _ = std::fs::remove_file(&file);
        if problems.is_empty() {
            return Ok(());
        }
        body = edited;
    }
}

fn format(cx: &Cx) -> Outcome<Format> {
    match cx.text("output") {
        "" | "yaml" => Ok(Format::Yaml),
        "json" => Ok(Format::Json),
        "kyaml" => Ok(Format::Kyaml),
        other => fail(format!(
            "unable to match a printer suitable for the output format {other:?}, allowed formats are: json,kyaml,yaml"
        )),
    }
}

/// `deployments.apps "web"`
fn subject(item: &Item) -> String {
    format!("{} {}", item.res.qualified(), go::quote(&item.name))
}

fn comment(text: &str) -> String {
    format!("# {}\n#\n", text.replace('\n', "\n# "))
}

/// Reports an invalid object, and returns the comment for the reopened file.
fn invalid(item: &Item, causes: &[String]) -> String {
    eprintln!("error: {} is invalid", subject(item));
    comment(&format!(
        "{} was not valid:\n* {}",
        subject(item),
        causes.join("\n* ")
    ))
}

/// Saves the edited text. Returns comments on what the user should correct; empty if nothing.
async fn save(cx: &Cx, items: &[Item], edited: &str, file: &Path, diff: Diff) -> Outcome<String> {
    let objects = match parse(edited, &items[0], manifest::validates(cx)?) {
        Ok(objects) => objects,
        Err(problems) => return Ok(problems),
    };
    if objects.is_empty() {
        eprintln!("Edit cancelled, saved file was empty.");
    }
    let results = ResultPrinter::new(cx)?;
    let (mut problems, mut advice) = (String::new(), None);
    for mut edited in objects {
        let item = original(items, &edited)?;
        if cx.bool("save-config") {
            save_config(&mut edited);
        }
        record(cx, &mut edited);
        if edited == item.object {
            results.print(&item.res, &edited, "skipped")?;
            continue;
        }
        let (patch, media_type) = diff(item, &edited);
        let patch = go::json::compact(&patch);
        if cx.bool("output-patch") {
            crate::cx::write_line(format!("Patch: {patch}"))?;
        }
        let path = creation_target(cx, path(cx, item), DryRun::None).finish();
        match cx.client()?.patch(&path, media_type, patch).await {
            Ok(after) => results.print(&item.res, &after, "edited")?,
            Err(Error::Status(status)) if status["reason"] == "Invalid" => {
                let causes = list(&status, "details.causes").iter();
                let causes =
                    causes.map(|c| format!("{}: {}", text(c, "field"), text(c, "message")));
                problems += &invalid(item, &Vec::from_iter(causes));
            }
            Err(e) if e.is_not_found() => {
                eprintln!("error: {} could not be found on the server", subject(item));
                advice = Some(format!(
                    "The edits you made on deleted resources have been saved to {file:?}"
                ));
            }
            Err(e) => {
                eprintln!("error: {} could not be patched: {e}", subject(item));
                advice = Some(format!(
                    "You can run `kubectl replace -f {}` to try this update again.",
                    file.display()
                ));
            }
        }
    }
    let Some(advice) = advice else {
        return Ok(problems);
    };
    eprintln!("{advice}");
    Err(Error::Exit(1))
}

/// The edited objects, or a comment that says why they can't be read.
fn parse(edited: &str, first: &Item, validates: bool) -> Result<Vec<Value>, String> {
    let syntax = |why: String| comment(&format!("The edited file had a syntax error: {why}"));
    let refused = |why: String| {
        invalid(
            first,
            &[format!(
                "<nil>: Invalid value: \"The edited file failed validation\": {why}"
            )],
        )
    };
    let document = match go::yaml::parse_one(edited) {
        Ok(Value::Null) if !validates => return Ok(Vec::new()),
        Ok(document) => document,
        Err(e) if validates => return Err(refused(e.to_string())),
        Err(e) => return Err(syntax(e.to_string())),
    };
    if validates {
        manifest::validate(&document).map_err(|e| refused(e.to_string()))?;
    }
    let objects = manifest::flatten(document);
    for object in &objects {
        manifest::check_metadata(object, "edited-file").map_err(|e| syntax(e.to_string()))?;
    }
    Ok(objects)
}

/// The item that an edited object came from.
fn original<'a>(items: &'a [Item], edited: &Value) -> Outcome<&'a Item> {
    let is_same = |item: &&Item| {
        ["apiVersion", "kind", "metadata.name"]
            .iter()
            .all(|field| text(edited, field) == text(&item.object, field))
    };
    let Some(first) = items.iter().find(is_same) else {
        return fail("At least one of apiVersion, kind and name was changed");
    };
    let namespace = object::namespace(edited);
    items
        .iter()
        .filter(is_same)
        .find(|item| namespace.is_empty() || namespace == item.namespace)
        .ok_or_else(|| source::wrong_namespace(namespace, &first.namespace))
}

/// Opens the editor on a temporary file and returns what was saved, and where.
///
/// # Errors
/// The editor can't be started, or fails.
fn open_editor(content: &str, as_json: bool) -> Outcome<(String, PathBuf)> {
    let mut file = tempfile::Builder::new()
        .prefix("kubectl-edit-")
        .suffix(if as_json { ".json" } else { ".yaml" })
        .tempfile()?;
    file.write_all(content.as_bytes())?;
    file.flush()?;
    let (_, path) = file.keep().map_err(|e| Error::Io(e.error))?;
    let editor = ["KUBE_EDITOR", "EDITOR"]
        .iter()
        .find_map(|name| std::env::var(name).ok().filter(|v| !v.is_empty()))
        .unwrap_or_else(|| "vi".to_owned());
    // As in upstream kubectl: an editor with flags goes through the shell.
    let mut command = if editor.contains([' ', '"', '\'']) {
        let mut shell = std::process::Command::new("sh");
        shell.arg("-c").arg(format!("{editor} \"$1\"")).arg("sh");
        shell
    } else {
        std::process::Command::new(&editor)
    };
    let status = command.arg(&path).status();
    match status {
        Ok(status) if status.success() => Ok((std::fs::read_to_string(&path)?, path)),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => {
            let _ = std::fs::remove_file(&path);
            fail(format!("unable to launch the editor {editor:?}"))
        }
        _ => {
            let _ = std::fs::remove_file(&path);
            fail(format!("there was a problem with the editor {editor:?}"))
        }
    }
}
