//! Selects the objects that a command operates on: files, `TYPE NAME…`, `TYPE/NAME…`, selectors.
//!
//! Reference: `cli-runtime/pkg/resource/builder.go` of Kubernetes 1.37.

pub(crate) mod manifest;

use crate::cx::Cx;
use crate::discovery;
use crate::error::{Error, Outcome, fail};
use crate::mapping::{self, SharedResource};
use go::quote;
use kube_api::object::text;
use kube_api::request::Target;
use serde_json::Value;

/// The error when no objects are specified.
pub(crate) const NO_OBJECTS_MESSAGE: &str = "You must provide one or more resources by argument or filename.\nExample resource specifications include:\n   '-f rsrc.yaml'\n   '--filename=rsrc.json'\n   '<resource> <name>'\n   '<resource>'";

/// An object that a command operates on.
#[derive(Debug, Clone)]
pub(crate) struct Item {
    /// Its resource.
    pub res: SharedResource,
    /// Its namespace; empty for cluster-scoped objects.
    pub namespace: String,
    /// Its name; empty when the server will generate it.
    pub name: String,
    /// Its content, when it comes from a file or was fetched.
    pub object: Value,
    /// The file it comes from; empty when named on the command line.
    pub source: String,
}

impl Item {
    /// The path of the object.
    pub(crate) fn path(&self) -> String {
        mapping::path(&self.res, &self.namespace, &self.name)
    }

    /// Fetches the object's present state.
    ///
    /// # Errors
    /// The request fails.
    pub(crate) async fn get(&self, cx: &Cx) -> Outcome<Value> {
        match cx.client()?.get(&self.path()).await {
            Err(e) => Err(missing_namespace_error(cx, &self.namespace, e).await),
            found => found,
        }
    }

    /// The path of the collection.
    pub(crate) fn collection(&self) -> String {
        mapping::path(&self.res, &self.namespace, "")
    }

    /// `deployment.apps/name`
    pub(crate) fn display(&self) -> String {
        mapping::display(&self.res, &self.name)
    }
}

/// The objects of `-f`, for commands that need all of them.
///
/// # Errors
/// Any error of [`manifest::read`].
pub(crate) async fn from_files(cx: &Cx) -> Outcome<Vec<Item>> {
    let (items, errors) = manifest::read(cx).await?;
    Error::collect(errors).map(|()| items)
}

/// Checks that a name addresses one object. An empty one would address the whole collection.
///
/// # Errors
/// The name is empty, or isn't a path segment.
pub(crate) fn check_name(name: &str) -> Outcome {
    match kube_api::names::path_segment(name).join(" ").as_str() {
        _ if name.is_empty() => fail("resource name may not be empty"),
        "" => Ok(()),
        problems => fail(format!(
            "invalid resource name {}: [{problems}]",
            quote(name)
        )),
    }
}

/// The error for an object that names another namespace than the command.
pub(crate) fn wrong_namespace(own: &str, expected: &str) -> Error {
    Error::Message(format!(
        "the namespace from the provided object {} does not match the namespace {}. You must pass '--namespace={own}' to perform this operation.",
        quote(own),
        quote(expected)
    ))
}

/// Determines the namespace of an object that comes from a file or a generator.
///
/// # Errors
/// The object's namespace contradicts `--namespace`.
pub(crate) fn resolve_namespace(
    cx: &Cx,
    res: &SharedResource,
    mut object: Value,
    source: &str,
) -> Outcome<Item> {
    let mut namespace = String::new();
    let local = cx.flags.has("local") && cx.bool("local");
    if local {
        // Nothing is sent, so no namespace is needed.
        namespace = text(&object, "metadata.namespace").to_owned();
    } else if res.namespaced {
        let own = text(&object, "metadata.namespace").to_owned();
        let default = cx.namespace()?;
        if own.is_empty() {
            kube_api::object::set(
                &mut object,
                "metadata.namespace",
                Value::from(default.clone()),
            );
            namespace = default;
        } else if cx.namespace_enforced() && own != default {
            return Err(wrong_namespace(&own, &default));
        } else {
            namespace = own;
        }
    } else {
        kube_api::object::remove(&mut object, "metadata.namespace");
    }
    let name = text(&object, "metadata.name").to_owned();
    Ok(Item {
        res: res.clone(),
        namespace,
        name,
        object,
        source: source.to_owned(),
    })
}

/// What the arguments select.
#[derive(Debug)]
pub(crate) enum Selection {
    /// Objects by name.
    Named(Vec<Item>),
    /// All objects of these kinds that match the selectors.
    Kinds(Vec<SharedResource>),
}

/// Resolves `TYPE NAME…`, `TYPE/NAME…`, `TYPE[,TYPE…]`.
///
/// # Errors
/// Unknown types, mixed forms.
pub(crate) async fn from_args(cx: &Cx, args: &[String]) -> Outcome<Selection> {
    cx.namespace()?;
    let mut items = Vec::new();
    let Some((words, names)) = args.split_first() else {
        return Ok(Selection::Named(items));
    };
    if args.iter().any(|arg| arg.contains('/')) {
        discovery::ensure_cached(cx, 4).await?;
        if !args.iter().all(|arg| arg.contains('/')) {
            return fail(
                "there is no need to specify a resource type as a separate argument when passing arguments in resource/name form (e.g. 'kubectl get resource/<resource_name>' instead of 'kubectl get resource resource/<resource_name>'",
            );
        }
        for arg in args {
            items.push(parse_type_and_name(cx, arg).await?);
        }
        return Ok(Selection::Named(items));
    }
    // One more attempt for each word that may be a category.
    discovery::ensure_cached(cx, 4 + words.split(',').count()).await?;
    let mut kinds: Vec<SharedResource> = Vec::new();
    for word in words.split(',') {
        if word.is_empty() && !names.is_empty() {
            return fail(INCOMPLETE);
        }
        for res in mapping::by_name_or_category(cx, word).await? {
            if !kinds.contains(&res) {
                kinds.push(res);
            }
        }
    }
    if names.is_empty() {
        return Ok(Selection::Kinds(kinds));
    }
    for res in &kinds {
        for name in names {
            items.push(named_item(cx, res, name)?);
        }
    }
    Ok(Selection::Named(items))
}

const INCOMPLETE: &str = "arguments in resource/name form must have a single resource and name";

async fn parse_type_and_name(cx: &Cx, arg: &str) -> Outcome<Item> {
    match arg.split('/').collect::<Vec<_>>()[..] {
        [kind, name] if !kind.is_empty() && !kind.contains(',') && !name.is_empty() => {
            named_item(cx, &mapping::by_name(cx, kind).await?, name)
        }
        [_, _] => fail(INCOMPLETE),
        _ => fail("arguments in resource/name form may not have more than one slash"),
    }
}

fn named_item(cx: &Cx, res: &SharedResource, name: &str) -> Outcome<Item> {
    check_name(name)?;
    if res.namespaced && cx.bool("all-namespaces") {
        return fail("a resource cannot be retrieved by name across all namespaces");
    }
    Ok(Item {
        res: res.clone(),
        namespace: if res.namespaced {
            cx.namespace()?
        } else {
            String::new()
        },
        name: name.to_owned(),
        object: Value::Null,
        source: String::new(),
    })
}

/// Fetches `TYPE/NAME`, or `NAME` of the default type.
///
/// # Errors
/// The argument is invalid, or the request fails.
pub(crate) async fn fetch(cx: &Cx, default: &SharedResource, arg: &str) -> Outcome<Item> {
    let mut item = match arg.contains('/') {
        true => parse_type_and_name(cx, arg).await?,
        false => named_item(cx, default, arg)?,
    };
    item.object = item.get(cx).await?;
    Ok(item)
}

/// Lists the objects of a kind that match the command's selectors.
///
/// # Errors
/// A request fails.
pub(crate) async fn list(
    cx: &Cx,
    res: &SharedResource,
    all_namespaces: bool,
) -> Outcome<Vec<Item>> {
    let selector = |flag: &str| match cx.flags.has(flag) {
        true => cx.text(flag),
        false => "",
    };
    let (fields, labels) = (selector("field-selector"), selector("selector"));
    list_by(cx, res, all_namespaces, fields, labels).await
}

/// Lists the objects of a kind that match the given selectors. Empty selectors match everything.
///
/// # Errors
/// A request fails.
pub(crate) async fn list_by(
    cx: &Cx,
    res: &SharedResource,
    all_namespaces: bool,
    fields: &str,
    labels: &str,
) -> Outcome<Vec<Item>> {
    let namespace = if res.namespaced && !all_namespaces {
        cx.namespace()?
    } else {
        String::new()
    };
    list_in(cx, res, &namespace, fields, labels).await
}

/// Lists the matching objects in a namespace, or in all if it is empty. Empty selectors match
/// everything.
///
/// # Errors
/// A request fails.
pub(crate) async fn list_in(
    cx: &Cx,
    res: &SharedResource,
    namespace: &str,
    fields: &str,
    labels: &str,
) -> Outcome<Vec<Item>> {
    let mut items = Vec::new();
    let mut more = String::new();
    loop {
        let path = Target::new(mapping::path(res, namespace, ""))
            .with_non_empty("fieldSelector", fields)
            .with_non_empty("labelSelector", labels)
            .with("limit", "500")
            .with_non_empty("continue", &more)
            .finish();
        let answer = cx.client()?.get(&path).await;
        let answer = answer.map_err(|e| list_error(e, res, fields, labels))?;
        for object in kube_api::object::list(&answer, "items") {
            items.push(from_list_entry(res, object.clone()));
        }
        text(&answer, "metadata.continue").clone_into(&mut more);
        if more.is_empty() {
            return Ok(items);
        }
    }
}

/// Wraps a list error as kubectl does.
pub(crate) fn list_error(e: Error, res: &SharedResource, fields: &str, labels: &str) -> Error {
    match e {
        Error::Status(mut status)
            if matches!(text(&status, "reason"), "BadRequest" | "NotFound") =>
        {
            let name = format!("{}/{}, Resource={}", res.group, res.version, res.plural);
            let what = match (labels, fields) {
                ("", "") => format!("Unable to list {}", quote(&name)),
                _ => format!(
                    "Unable to find {} that match label selector {}, field selector {}",
                    quote(&name),
                    quote(labels),
                    quote(fields)
                ),
            };
            status["message"] = Value::from(format!("{what}: {}", text(&status, "message")));
            Error::Status(status)
        }
        other => other,
    }
}

/// An object from a list, which lacks the kind that single objects have.
pub(crate) fn from_list_entry(res: &SharedResource, mut object: Value) -> Item {
    if let Some(map) = object.as_object_mut() {
        map.entry("apiVersion")
            .or_insert_with(|| Value::from(res.api_version()));
        map.entry("kind")
            .or_insert_with(|| Value::from(res.kind.as_str()));
    }
    Item {
        res: res.clone(),
        namespace: text(&object, "metadata.namespace").to_owned(),
        name: text(&object, "metadata.name").to_owned(),
        object,
        source: String::new(),
    }
}

/// Options of [`resolve`].
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ResolveOptions {
    /// Allow selectors and `--all` instead of names.
    pub by_selector: bool,
    /// Fetch each named object's present state.
    pub fetch: bool,
}

impl ResolveOptions {
    /// The present state of objects that are named or selected.
    pub(crate) const SELECTED: Self = Self {
        by_selector: true,
        fetch: true,
    };
    /// The present state of objects that are named.
    pub(crate) const NAMED: Self = Self {
        by_selector: false,
        fetch: true,
    };
}

/// The objects of a command that changes existing ones: from files, by name, by
/// selector or by `--all`. Failures to fetch are returned beside what was found.
///
/// # Errors
/// The command line doesn't specify any objects.
pub(crate) async fn resolve(
    cx: &Cx,
    args: &[String],
    wanted: ResolveOptions,
) -> Outcome<(Vec<Item>, Vec<Error>)> {
    let from_file = cx.flags.has_files();
    // The selector of `expose` is the new Service's.
    let selects = |flag: &str| cx.flags.has(flag) && !cx.text(flag).is_empty();
    let selector = cx.command != "expose" && (selects("selector") || selects("field-selector"));
    let all = cx.flags.has("all") && cx.bool("all");
    let everywhere = cx.flags.has("all-namespaces") && cx.bool("all-namespaces");
    let mut items = Vec::new();
    let mut errors = Vec::new();
    if from_file {
        if !args.is_empty() {
            return fail(
                "when paths, URLs, or stdin is provided as input, you may not specify resource arguments as well",
            );
        }
        (items, errors) = manifest::read(cx).await?;
    } else {
        match from_args(cx, args).await? {
            Selection::Named(named) if named.is_empty() => {
                return fail(if all || selector {
                    "at least one resource must be specified to use a selector"
                } else {
                    NO_OBJECTS_MESSAGE
                });
            }
            Selection::Named(_) if selector != all => {
                return fail("name cannot be provided when a selector is specified");
            }
            _ if all && selector && cx.command != "scale" => {
                return fail("setting 'all' parameter but found a non empty selector. ");
            }

            Selection::Named(named) => items = named,
            Selection::Kinds(kinds)
                if wanted.by_selector && (selector || all || type_means_all(cx)) =>
            {
                for res in kinds {
                    match list(cx, &res, everywhere).await {
                        Ok(found) => items.extend(found),
                        Err(e) => errors.push(e),
                    }
                }
                return Ok((items, errors));
            }
            Selection::Kinds(_) => {
                return fail("resource(s) were provided, but no name was specified");
            }
        }
    }
    if wanted.fetch {
        let mut kept = Vec::new();
        for mut item in items {
            match item.get(cx).await {
                Ok(object) => {
                    item.object = object;
                    kept.push(item);
                }
                Err(e) => errors.push(e),
            }
        }
        items = kept;
    }
    Ok((items, errors))
}

/// Whether a type without names selects all its objects, even without `--all`.
fn type_means_all(cx: &Cx) -> bool {
    cx.command.starts_with("rollout ") || matches!(cx.command, "edit" | "apply edit-last-applied")
}

/// If an object wasn't found because its namespace is missing, returns that error instead.
pub(crate) async fn missing_namespace_error(cx: &Cx, namespace: &str, error: Error) -> Error {
    let path = mapping::path(&kube_api::resources::NAMESPACES, "", namespace);
    if error.is_not_found()
        && !matches!(namespace, "" | "default")
        && let Ok(client) = cx.client()
        && let Err(e) = Box::pin(client.get(&path)).await
        && e.is_not_found()
    {
        return e;
    }
    error
}
