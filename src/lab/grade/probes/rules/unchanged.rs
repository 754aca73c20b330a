//! The `unchanged` probe.

use std::cell::LazyCell;

use changes::{Change, ChangeKind, ChangeSet, FieldChange, Pattern, Snapshot, Source, field};
use lab_format::{Cluster, Table, defaults, kube_names::require_object};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks that things [mean the same](lab-format.md#rules) as when the lab opened. Undoing a fault is
/// always allowed.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct UnchangedProbe {
    /// Objects such as `deploy/web`, paths of files or directories, `key:KEY`, `member:NAME`,
    /// `unit:NAME`, `package:NAME` or `kernel:SETTING`. Names can have wildcards, and `*/*` is every
    /// object of the namespace.
    #[serde(rename = "unchanged")]
    #[schemars(length(min = 1))]
    targets: Vec<String>,
    /// The objects' namespace; `*` means all.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    /// Fields that may change, such as `replicas`, `containers.web.image` or `--etcd-servers`.
    #[serde(default)]
    except: Vec<String>,
    /// Lists and maps that may get new entries, such as `volumes`.
    #[serde(default)]
    may_add: Vec<String>,
    /// For a workload that the task builds on: anything may be added except a command for an old
    /// container, and its update strategy, policies and timeouts may change.
    #[serde(default)]
    may_extend: bool,
    /// The additions to forbid. By default they are allowed.
    #[serde(default)]
    no_new: Vec<Addition>,
    /// The lab's faults must have been undone too.
    #[serde(default)]
    repaired: bool,
}

#[derive(Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Addition {
    /// New objects, files or keys that a wildcard or a directory matches.
    Objects,
    /// New labels and annotations on the objects themselves.
    Labels,
}

impl Probe for UnchangedProbe {
    const KEY: &str = "unchanged";

    fn default_name(&self) -> String {
        let describe =
            |target: &String| match (target.strip_suffix("/*"), target.strip_suffix(":*")) {
                (Some("*"), _) => "every object".to_owned(),
                (_, Some("kernel")) => "every kernel setting".to_owned(),
                (Some(kind), _) | (_, Some(kind)) if !kind.contains('/') => format!("every {kind}"),
                _ => target.clone(),
            };
        let targets = Vec::from_iter(self.targets.iter().map(describe)).join(", ");
        let verb = if self.targets.len() == 1 { "is" } else { "are" };
        match self.except.len() + self.may_add.len() {
            _ if self.except == ["*"] => format!("{targets} {verb} still there"),
            _ if self.may_extend => format!("no other setting of {targets} is lost"),
            0 => format!("{targets} {verb} unchanged"),
            _ => format!("{targets} {verb} otherwise unchanged"),
        }
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        for target in &self.targets {
            match Pattern::parse(target, "", "") {
                Some(pattern) if pattern.names_kind() => {
                    cluster.require_kubernetes(table, Self::KEY);
                    require_object(table, Self::KEY, target);
                }
                Some(_) => {}
                None => {
                    let label = "expected kind/name, an absolute path, or a name after key:, member:, unit:, package: or kernel:";
                    table.error(
                        Self::KEY,
                        "lab::rule",
                        &format!("`{target}` names nothing"),
                        label,
                    );
                }
            }
        }
        super::validate_fields(table, "except", &self.except);
        super::validate_fields(table, "may_add", &self.may_add);
    }

    fn sources(&self, node: &str) -> Vec<Source> {
        self.patterns(node).map(|pattern| pattern.source).collect()
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        for (target, pattern) in self.targets.iter().zip(self.patterns(context.node.name)) {
            let originals = super::originals(context, &pattern.source)?;
            if !self.no_new.contains(&Addition::Objects)
                && !originals.iter().any(|one| one.tracks(&pattern))
            {
                let reason = "the lab opened without it, or the cluster manages it";
                return Err(Outcome::grader_error(target, reason));
            }
            self.compare(&pattern, originals, context.now)?;
        }
        Ok(Outcome::passed(""))
    }
}

impl UnchangedProbe {
    fn patterns(&self, node: &str) -> impl Iterator<Item = Pattern> {
        self.targets
            .iter()
            .filter_map(move |target| Pattern::parse(target, &self.namespace, node))
    }

    fn compare(
        &self,
        pattern: &Pattern,
        [opened, healthy]: [&Snapshot; 2],
        now: &Snapshot,
    ) -> Result<()> {
        let opened = if self.repaired { healthy } else { opened };
        let made = ChangeSet::matching(opened, now, pattern);
        if let Some((item, reason)) = made.unknown.first() {
            return Err(Outcome::error(item.to_string(), reason));
        }
        let repair = LazyCell::new(|| ChangeSet::matching(opened, healthy, pattern));
        let remaining = LazyCell::new(|| ChangeSet::matching(healthy, now, pattern));
        for Change { item, kind } in made.changes {
            if kind != ChangeKind::Created && self.forbidden(&kind, None).is_none() {
                continue;
            }
            // An item that a fault has deleted or made unreadable has no fields to compare with.
            let Some(since_healthy) = remaining
                .of(&item)
                .and_then(|kind| self.forbidden(kind, None))
            else {
                continue;
            };
            let kind = match kind {
                ChangeKind::Created => Some(since_healthy),
                _ => self.forbidden(&kind, repair.of(&item)),
            };
            if let Some(kind) = kind {
                return Err(Outcome::failed(
                    item.to_string(),
                    Change { item, kind }.describe(),
                    "",
                ));
            }
        }
        Ok(())
    }

    /// The part of a change that is neither allowed nor part of `repair`.
    fn forbidden(&self, change: &ChangeKind, repair: Option<&ChangeKind>) -> Option<ChangeKind> {
        let mut fields = match change {
            ChangeKind::Created if !self.no_new.contains(&Addition::Objects) => return None,
            ChangeKind::Created | ChangeKind::Deleted => return Some(change.clone()),
            ChangeKind::Modified(fields) => fields.clone(),
        };
        let repairs =
            |field: &_| matches!(repair, Some(ChangeKind::Modified(all)) if all.contains(field));
        fields.retain(|field| !self.allows(field) && !repairs(field));
        (!fields.is_empty()).then_some(ChangeKind::Modified(fields))
    }

    fn allows(&self, field: &FieldChange) -> bool {
        // Editors and `cp` change the first two, and `kubectl debug` the third.
        let harmless = [
            field::FILE_MODE,
            field::FILE_OWNER,
            "spec.ephemeralContainers",
        ];
        let mut except = self.except.iter().map(String::as_str).chain(harmless);
        (self.may_extend && extends(field))
            || except.any(|pattern| field.is_within(pattern))
            || self
                .may_add
                .iter()
                .any(|pattern| field.is_added_to(pattern))
            || (super::is_new_label(field) && !self.no_new.contains(&Addition::Labels))
    }
}

/// Whether a workload still does all that it did before this change.
fn extends(field: &FieldChange) -> bool {
    let is_within = |patterns: &[&str]| patterns.iter().any(|pattern| field.is_within(pattern));
    let replaces_program = is_within(&["command", "args"])
        && !is_within(&["exec"])
        && !["containers", "initContainers"]
            .iter()
            .any(|list| field.is_added_to(list));
    (field.before.is_none() && !replaces_program)
        || is_within(&["strategy", "updateStrategy", "*Policy", "*Seconds"])
}

#[cfg(test)]
mod tests {
    use changes::{Section, Stored};
    use serde_json::Value;

    use super::*;

    /// Each row: the rule's keys; an object before the fault, after it and now; the verdict.
    const ROWS: &str = "
                          | a: 1       | a: 1       | a: 2       | broken
        except: [a]       | a: 1       | a: 1       | a: 2       | kept
        except: ['*']     | a: 1       | a: 1       | -          | broken
                          | a: 1, b: 1 | a: 2, b: 2 | a: 2, b: 2 | kept
        may_extend: true  | strategy: a | strategy: a | a: 1     | kept
        may_extend: true  | containers: [{name: a}] | containers: [{name: a}] | containers: [{name: a, args: [x]}] | broken
        may_extend: true  | containers: [{name: a}] | containers: [{name: a}] | containers: [{name: a}, {name: b, args: [x]}] | kept
        may_extend: true  | a: 1       | a: 1       | b: 1       | broken
        except: [a]       | env: [{name: b}] | env: [{name: b}] | env: [{name: b}, {name: a}] | broken
                          | env: [{name: a}, {name: b, value: $(a)}] | env: [{name: a}, {name: b, value: $(a)}] | env: [{name: b, value: $(a)}, {name: a}] | broken
        repaired: true    | a: 1       | a: 2       | a: 2       | broken
                          | a: 1, b: 1 | a: 2, b: 2 | a: 1, b: 2 | kept
                          | a: 1, b: 1 | a: 2, b: 2 | a: 1, b: 3 | broken
                          | a: 1       | -          | a: 1       | kept
                          | a: 1       | -          | a: 2       | broken
                          | -          | -          | a: 1       | kept
        no_new: [objects] | -          | -          | a: 1       | broken
                          |            |            | metadata: {labels: {a: b}} | kept
        no_new: [labels]  |            |            | metadata: {labels: {a: b}} | broken
    ";

    fn yaml(fields: &str) -> Value {
        go::yaml::parse_documents(&format!("{{{fields}}}"))
            .unwrap()
            .remove(0)
    }

    #[test]
    fn repairs_and_additions_are_allowed() {
        for row in ROWS.trim().lines() {
            let cells = Vec::from_iter(row.split('|').map(str::trim));
            let [healthy, opened, now] = [1, 2, 3].map(|at| {
                let entry = (cells[at] != "-").then(|| {
                    (
                        "/registry/minions/a".into(),
                        Stored::Fields(yaml(cells[at])),
                    )
                });
                let (source, entries) = (Source::keyspace(), Ok(entry.into_iter().collect()));
                Snapshot(vec![Section { source, entries }])
            });
            let rule =
                UnchangedProbe::deserialize(yaml(&format!("unchanged: [node/a], {}", cells[0])))
                    .unwrap();
            let pattern = rule.patterns("").next().unwrap();
            let result = rule.compare(&pattern, [&opened, &healthy], &now);
            assert_eq!(result.is_ok(), cells[4] == "kept", "{row}");
        }
    }
}
