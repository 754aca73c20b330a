//! The `objects` probe.

mod files;
mod helm;

use std::slice::from_ref;

use kube_api::object::{at, is_deleting, list, name, namespace, text};
use kube_api::{resources::Registry, selector::LabelSelector};
use lab_format::{Cluster, Table, defaults, kube_names::require_object};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::field::{Fields, Item, cel};
use super::{effective::Related, evidence::corroborate, object};
use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks a [set of objects](lab-format.md#sets-of-objects) in the cluster or in files. Each must
/// meet the conditions. Terminating Pods don't count. The check needs a `name`.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct ObjectsProbe {
    /// Kinds or single objects, such as `pods` or `deploy/web`. The kind `release` is a Helm release.
    /// Each entry must match something, unless there is `names`, `count` or `together`.
    objects: Vec<String>,
    /// Their namespace in the cluster; `*` means all.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    /// A manifest or a kustomization's directory to read instead of the cluster. Then `objects` has
    /// built-in kinds, or is `*`.
    #[serde(default)]
    from: String,
    /// Changes that `from` is read with. The files stay as they are.
    #[serde(default)]
    edits: Vec<files::Edit>,
    /// Only objects that match this label selector count.
    #[serde(default)]
    selector: String,
    /// Only objects for which this CEL expression is true count. It must have a value for each.
    #[serde(default, rename = "where")]
    filter: String,
    /// Exactly the names that they must have; `[]` if there must be none.
    names: Option<Vec<String>>,
    /// How many there must be.
    #[serde(default)]
    count: String,
    #[serde(flatten)]
    fields: Fields,
    /// Conditions on the whole set, which is the list `.items`.
    #[serde(default)]
    together: Vec<Item>,
}

/// The items of a `List`, or any other document itself.
pub(super) fn items(document: &Value) -> &[Value] {
    match document["kind"] == "List" {
        true => list(document, "items"),
        false => from_ref(document),
    }
}

fn split(entry: &str) -> (&str, &str) {
    entry.split_once('/').unwrap_or((entry, ""))
}

fn reference(object: &Value) -> String {
    format!("{}/{}", text(object, "kind").to_lowercase(), name(object))
}

impl Probe for ObjectsProbe {
    const KEY: &str = "objects";

    fn default_name(&self) -> String {
        String::new()
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        let error = |key, message: &str, label| table.error(key, "lab::object", message, label);
        if !table.has("name") || self.objects.is_empty() {
            error(
                Self::KEY,
                "`objects` requires a kind and `name`",
                "expected both",
            );
        }
        for (kind, _) in self.objects.iter().map(|entry| split(entry)) {
            match (kind, self.from.is_empty()) {
                (helm::KIND, true) | ("*", false) => {}
                (_, true) => require_object(table, Self::KEY, &format!("{kind}/name")),
                _ if Registry::builtin().by_name(kind).is_some() => {}
                _ => error(
                    Self::KEY,
                    &format!("`{kind}` is not a built-in kind"),
                    "expected one, or `*`",
                ),
            }
        }
        match self.from.as_str() {
            "" if table.has("edits") => error("edits", "`edits` requires `from`", "expected both"),
            "" => cluster.require_kubernetes(table, Self::KEY),
            path => table.require_absolute("from", path),
        }
        for (edit, table) in self.edits.iter().zip(table.children("edits")) {
            table.require_absolute("path", &edit.path);
        }
        if let Err(reason) = LabelSelector::parse(&self.selector) {
            error(
                "selector",
                &reason.to_string(),
                "expected a selector such as app=web",
            );
        }
        if table.has("count") && self.count.parse::<usize>().is_err() {
            error(
                "count",
                "`count` is not a number",
                "expected one, such as \"2\"",
            );
        }
        if table.has("where") {
            cel::validate(table, "where", &self.filter, table.has("related"));
        }
        self.fields
            .validate_live(table, self.objects.first().map_or("", |first| first));
        Item::validate_all(&self.together, table, "together", Some("List"));
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = match self.from.as_str() {
            "" if self.namespace == "*" => "the cluster".into(),
            "" if self.namespace == "default" => self.objects.join(", "),
            "" => format!("namespace {}", self.namespace),
            path => context.node.location(path),
        };
        let mut related = self.fields.related(context, &location).await?;
        let found = self.find(context, &location, &related).await?;
        self.check_names(&location, &found)?;
        let mut paths = self.fields.paths();
        paths.extend(self.together.iter().map(|item| item.condition.source()));
        paths.push(&self.filter);
        for one in &found {
            let own = match self.from.is_empty() {
                true => object::location(namespace(one), &reference(one)),
                false => format!("{} in {location}", reference(one)),
            };
            self.fields
                .check_live(context, &own, one, "", &mut related)
                .await?;
            if self.from.is_empty() {
                corroborate(context, from_ref(one), "", &paths).await?;
            }
        }
        let all = json!({"kind": "List", "items": found});
        for item in &self.together {
            item.condition.check_with(&location, &all, "", &related)?;
        }
        Ok(Outcome::passed(""))
    }
}

impl ObjectsProbe {
    async fn find(
        &self,
        context: &ProbeContext<'_>,
        location: &str,
        related: &Related,
    ) -> Result<Vec<Value>> {
        let namespace = self.namespace.trim_matches('*');
        let may_be_empty =
            self.names.is_some() || !self.count.is_empty() || !self.together.is_empty();
        let in_files = match self.from.as_str() {
            "" => Vec::new(),
            path => files::read(&context.node, path, &self.edits)?,
        };
        let mut found = Vec::new();
        for entry in &self.objects {
            let (kind, wanted) = split(entry);
            let all = match kind {
                _ if !self.from.is_empty() => files::of_kind(&in_files, kind),
                helm::KIND => helm::releases(
                    location,
                    &object::list_all(context, namespace, "secrets", location).await?,
                )?,
                _ => object::list_all(context, namespace, kind, location).await?,
            };
            let before = found.len();
            for mut one in all {
                context.baseline.suspensions.discount_restarts(&mut one);
                if (wanted.is_empty() || name(&one) == wanted)
                    && self.counts(location, &one, related)?
                {
                    found.push(one);
                }
            }
            if found.len() == before && !may_be_empty {
                let what = entry.replace('*', "objects").replace('/', " ");
                return Err(Outcome::failed(location, format!("no matching {what}"), ""));
            }
        }
        Ok(found)
    }

    fn counts(&self, location: &str, object: &Value, related: &Related) -> Result<bool> {
        let selector = LabelSelector::parse(&self.selector);
        let selector =
            selector.map_err(|reason| Outcome::grader_error(location, reason.to_string()))?;
        let counts = selector.matches(at(object, "metadata.labels"))
            && !(object["kind"] == "Pod" && is_deleting(object));
        if !counts || self.filter.is_empty() {
            return Ok(counts);
        }
        let value = cel::evaluate(location, &self.filter, object, related)?;
        value.and_then(|value| value.as_bool()).ok_or_else(|| {
            Outcome::failed(
                location,
                format!("{} lacks a required setting", reference(object)),
                "",
            )
        })
    }

    fn check_names(&self, location: &str, found: &[Value]) -> Result<()> {
        fn listed(mut words: Vec<String>) -> String {
            words.sort();
            if words.is_empty() {
                "none".into()
            } else {
                words.join(", ")
            }
        }
        let names = listed(found.iter().map(|one| name(one).to_owned()).collect());
        let expected = match &self.names {
            Some(wanted) if wanted.len() != found.len() || listed(wanted.clone()) != names => {
                listed(wanted.clone())
            }
            _ if self
                .count
                .parse()
                .is_ok_and(|count: usize| count != found.len()) =>
            {
                format!("exactly {}", self.count)
            }
            _ => return Ok(()),
        };
        let found = listed(found.iter().map(reference).collect());
        Err(Outcome::failed(location, format!("{found:.300}"), expected))
    }
}
