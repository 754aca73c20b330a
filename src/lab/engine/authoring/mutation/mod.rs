//! Mutation testing of a lab's checks: changes the solved state one fact at a time, and grades it.
//! A change for the worse must cost points, and another spelling must not.
//!
//! Most things are really changed, and then changed back. Changing a workload would restart its Pods,
//! and a check that failed meanwhile would prove nothing. So the grader is shown altered copies of the
//! workload and its Pods instead.

mod access;
mod machines;
mod rewrites;
mod text;
mod untouched;
mod workloads;

use std::{thread, time::Duration};

use changes::{Area, ChangeSet, Snapshot, Stored, normalize};
use grade::{Report, Substitutes, TaskReport};
use kube_api::object::{controller_of, name, namespace, text, uid};
use lab_format::free::Fact;
use sandbox::Exec;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{Error, RunningLab, run::setup::run_builtin_step};
use text::LabText;

/// How often to grade again while a real change, or its reversal, may not have taken effect.
const SETTLE_ATTEMPTS: u32 = 3;
const SETTLE_PAUSE: Duration = Duration::from_millis(500);

/// One change, and whether it still got full marks.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Mutant {
    /// `kind/name` with the kind in lower case, the path of a file, or a name such as `unit:etcd.service`.
    pub target: String,
    /// The fact that was changed.
    pub fact: Fact,
    /// What was changed, as a sentence about the target.
    pub change: String,
    /// Whether the lab still gave full marks. That is right only if the fact is `spelling`.
    pub survived: bool,
    /// What the first failed check said; empty if none failed.
    pub finding: String,
}

impl Mutant {
    /// Whether a change for the worse kept full marks, or another spelling lost points.
    pub fn is_misjudged(&self) -> bool {
        self.survived != (self.fact == Fact::Spelling)
    }
}

/// The result of [`run`].
#[derive(Debug, Serialize, Deserialize)]
pub struct Mutants {
    /// The grade before any change.
    pub report: Report,
    /// Empty if that grade wasn't full marks.
    pub mutants: Vec<Mutant>,
    /// Whether the last mutation could not be undone, so that the others need a new run.
    pub has_more: bool,
}

/// A change that is yet to be tried.
#[derive(Debug)]
struct Mutation {
    target: String,
    fact: Fact,
    change: String,
    edit: Edit,
}

#[derive(Debug)]
enum Edit {
    Show(Substitutes),
    Run {
        /// `None` for a control plane.
        node: Option<String>,
        script: String,
        /// `None` if the change is final.
        undo: Option<String>,
    },
}

/// A lab before and after its solution.
struct Solved<'a> {
    before: &'a Snapshot,
    after: &'a Snapshot,
    changes: ChangeSet,
    text: LabText,
    /// The clauses of the text that forbid a change.
    prohibitions: LabText,
}

/// An object of the solved lab.
struct SolvedObject<'a> {
    /// How reports name it.
    target: String,
    object: &'a Value,
    /// The same object before the solution ran; `None` if it is new.
    before: Option<&'a Value>,
    /// All objects of the solved lab.
    all: &'a [Value],
    text: &'a LabText,
}

impl SolvedObject<'_> {
    fn with_edit(&self, fact: Fact, change: String, edit: Edit) -> Mutation {
        Mutation {
            target: self.target.clone(),
            fact,
            change,
            edit,
        }
    }

    /// Really replaces the object.
    fn replacement(&self, fact: Fact, change: String, changed: &Value) -> Mutation {
        // Custom kinds can't be replaced without their current version.
        let replace = |object: &Value| {
            format!(
                r#"object={}; version=$(kubectl get -f - -o jsonpath={{.metadata.resourceVersion}} <<<"$object")
            kubectl patch --local -f - --type=merge -p "metadata: {{resourceVersion: '$version'}}" -o json <<<"$object" | kubectl replace -f -"#,
                grade::quote(&object.to_string())
            )
        };
        let (script, undo) = (replace(changed), Some(replace(self.object)));
        self.with_edit(
            fact,
            change,
            Edit::Run {
                node: None,
                script,
                undo,
            },
        )
    }
}

impl<'a> Solved<'a> {
    fn new(before: &'a Snapshot, after: &'a Snapshot, text: LabText) -> Self {
        let (changes, prohibitions) = (ChangeSet::between(before, after), text.prohibitions());
        Self {
            before,
            after,
            changes,
            text,
            prohibitions,
        }
    }

    fn object_mutations(&self) -> Vec<Mutation> {
        let decode = |snapshot: &Snapshot, key: &str| snapshot.object(key).ok().flatten();
        let items = self
            .after
            .items(Area::Key)
            .filter(|(item, _)| item.object().is_some());
        let (all, items): (Vec<_>, Vec<_>) = items
            .filter_map(|(item, _)| Some((decode(self.after, &item.name)?, item)))
            .unzip();
        // If etcd was down or empty, every built-in role would count as the solution's work.
        let cluster = |snapshot| {
            decode(snapshot, "/registry/namespaces/kube-system").map(|one| uid(&one).to_owned())
        };
        let is_comparable = cluster(self.before) == cluster(self.after);
        let (manifests, mut mutations) = (self.given_manifests(), Vec::new());
        for (item, object) in items.iter().zip(&all) {
            let is_touched = match is_comparable {
                true => self.changes.of(item).is_some(),
                false => self.text.states(name(object)),
            };
            let is_kept = self.is_kept(object);
            if !(is_touched || is_kept)
                || controller_of(object).is_some()
                || all
                    .iter()
                    .any(|owner| workloads::is_claim_of(owner, object))
            {
                continue;
            }
            let before = decode(self.before, &item.name);
            let solved = SolvedObject {
                target: item.reference(),
                object,
                before: before.as_ref(),
                all: &all,
                text: &self.text,
            };
            if is_touched {
                mutations.extend(workloads::mutations(&solved));
                mutations.extend(access::mutations(&solved));
                mutations.extend(solved.lost_entries());
                mutations.extend(solved.rewrites());
            }
            let original = match solved.before {
                Some(before) => (is_kept || self.keeps_rest_of(object)).then_some(before),
                None => manifests
                    .iter()
                    .find(|one| one["kind"] == object["kind"] && name(one) == name(object)),
            };
            mutations.extend(
                original
                    .into_iter()
                    .flat_map(|original| solved.other_settings(original)),
            );
        }
        mutations
    }

    /// Whether the text forbids changing more of `object` than the task requires.
    fn keeps_rest_of(&self, object: &Value) -> bool {
        let is_named = |word: &&str| !word.is_empty() && self.text.keeping_rest().states(word);
        object["type"] != "helm.sh/release.v1"
            && [name(object), namespace(object)].iter().any(is_named)
    }

    /// Whether the text forbids changing `object`: by its kind, or by its name alone.
    fn is_kept(&self, object: &Value) -> bool {
        let kind = text(object, "kind");
        let plural = kind
            .strip_suffix('y')
            .map_or(format!("{kind}s"), |stem| format!("{stem}ies"));
        let is_workload = object["spec"].get("template").is_some();
        (self.prohibitions.states(kind) && self.text.states(name(object)))
            || (self.prohibitions.states(&plural)
                && self.text.has(&[&format!("`{}`", namespace(object))]))
            || (is_workload && self.prohibitions.has(&[&format!("`{}`", name(object))]))
    }

    /// The objects in the files that the lab opened with, and that its text names.
    fn given_manifests(&self) -> Vec<Value> {
        let documents = self
            .before
            .items(Area::File)
            .filter_map(|(item, stored)| match stored {
                Stored::File(file) if self.text.states(&item.name) => {
                    normalize::documents(&item.name, &file.contents)
                }
                _ => None,
            });
        documents.flatten().collect()
    }
}

/// Tries the mutations of a solved lab, except for the first `tried`. `before` is its state before the
/// solution, and `report` its current grade.
///
/// # Errors
/// The grader failed, or a change could not be made.
pub fn run(
    running_lab: &RunningLab,
    before: &Snapshot,
    report: Report,
    tried: usize,
) -> Result<Mutants, Error> {
    let mut result = Mutants {
        report,
        mutants: Vec::new(),
        has_more: false,
    };
    if !result.report.solved() {
        return Ok(result);
    }
    let after = running_lab.snapshot()?;
    if running_lab.lab.cluster.is_initialized()
        && let Err(reason) = after.entries(&changes::Source::keyspace())
    {
        return Err(Error::Failed(format!(
            "could not read the objects of the solved lab: {reason}"
        )));
    }
    let solved = Solved::new(before, &after, LabText::new(&running_lab.lab));
    let mut mutations = solved.object_mutations();
    mutations.extend(solved.machine_mutations(&running_lab.lab.tasks));
    // Copies go stale once something really changes.
    mutations.sort_by_key(|mutation| match &mutation.edit {
        Edit::Show(_) => None,
        Edit::Run { undo, .. } => Some(undo.is_none()),
    });
    let mut is_solved = true;
    for mutation in mutations.into_iter().skip(tried) {
        if !is_solved {
            result.has_more = true;
            break;
        }
        let report;
        (report, is_solved) = grade_mutation(running_lab, &mutation)?;
        let Mutation {
            target,
            fact,
            change,
            ..
        } = mutation;
        let finding = report
            .tasks
            .iter()
            .flat_map(TaskReport::findings)
            .next()
            .unwrap_or_default();
        if report.is_inconclusive() {
            return Err(Error::Failed(format!("when {target} {change}: {finding}")));
        }
        result.mutants.push(Mutant {
            target,
            fact,
            change,
            survived: report.solved(),
            finding,
        });
    }
    Ok(result)
}

/// Returns the grade with the mutation, and whether the lab is solved again afterwards.
fn grade_mutation(running_lab: &RunningLab, mutation: &Mutation) -> Result<(Report, bool), Error> {
    let (node, script, undo) = match &mutation.edit {
        Edit::Show(substitutes) => {
            return Ok((running_lab.check_with(substitutes, &|_| ())?, true));
        }
        Edit::Run { node, script, undo } => (node.as_deref(), script, undo),
    };
    let node = node.or_else(|| running_lab.topology.control_plane(&running_lab.sandbox));
    let run = |script: &str| {
        let step = format!("the mutation `{} {}`", mutation.target, mutation.change);
        let exec = Exec::bash([include_str!("common.sh"), script].concat());
        run_builtin_step(&running_lab.sandbox, node.unwrap_or_default(), &step, &exec)
    };
    run(script)?;
    // A check that fails only while a server restarts has not caught anything.
    let report = grade_until(
        running_lab,
        matches!(mutation.fact, Fact::Spelling | Fact::Flag),
    )?;
    let is_undone = undo.as_deref().is_some_and(|undo| run(undo).is_ok());
    Ok((
        report,
        is_undone && grade_until(running_lab, true)?.solved(),
    ))
}

/// Grades until the lab is solved or unsolved as wanted, or the attempts are used up.
fn grade_until(running_lab: &RunningLab, is_solved: bool) -> Result<Report, Error> {
    for _ in 1..SETTLE_ATTEMPTS {
        let report = running_lab.check(&|_| ())?;
        if report.solved() == is_solved {
            return Ok(report);
        }
        thread::sleep(SETTLE_PAUSE);
    }
    running_lab.check(&|_| ())
}

#[cfg(test)]
mod tests;
