//! Mutation testing of a lab's checks: changes the solved state one fact at a time, and grades it.
//!
//! Roles, policies, Services and files are really changed, and then changed back. Changing a
//! workload would restart its Pods, and a check that failed meanwhile would prove nothing. So the
//! grader is shown altered copies of the workload and its Pods instead.

mod access;
mod workloads;

use std::{collections::BTreeMap, thread, time::Duration};

use grade::{Report, Substitutes, TaskReport};
use kube_api::{
    object::{controller_of, list, name, set, text, uid},
    resources::Registry,
};
use lab_format::{Lab, free::Fact};
use sandbox::Exec;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{Error, RunningLab, run::setup::output_of};

/// The kinds that have mutations, and those that their workloads own.
const KINDS: &str = "pods replicasets deployments statefulsets daemonsets jobs cronjobs \
    persistentvolumeclaims persistentvolumes resourcequotas limitranges services networkpolicies \
    roles clusterroles rolebindings clusterrolebindings";

/// How often to grade again while a real change, or its reversal, may not have taken effect.
const SETTLE_ATTEMPTS: u32 = 3;
const SETTLE_PAUSE: Duration = Duration::from_millis(500);

/// One change, and whether it still got full marks.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Mutant {
    /// `kind/name` with the kind in lower case, or the path of a file.
    pub target: String,
    /// The fact that was changed.
    pub fact: Fact,
    /// What was changed, as a sentence about the target.
    pub change: String,
    /// Whether the lab still gave full marks, which means that no check covers the fact.
    pub survived: bool,
}

/// The result of [`run`].
#[derive(Debug, Serialize, Deserialize)]
pub struct Mutants {
    /// The grade before any change.
    pub report: Report,
    /// Empty if that grade wasn't full marks.
    pub mutants: Vec<Mutant>,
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
    Replace { original: Value, changed: Value },
    EmptyFile { node: String, path: String },
}

impl Mutation {
    fn new(object: &Value, fact: Fact, change: impl Into<String>, edit: Edit) -> Self {
        Self {
            target: format!("{}/{}", text(object, "kind").to_lowercase(), name(object)),
            fact,
            change: change.into(),
            edit,
        }
    }
}

/// The parts of a lab's state that have mutations.
pub struct State {
    /// `None` if there is no API server, or it is down.
    objects: Option<Vec<Value>>,
    /// The checksum of each regular file that a task names, by node and path.
    files: BTreeMap<(String, String), String>,
}

impl State {
    /// # Errors
    /// A node can't be entered.
    pub fn read(running_lab: &RunningLab) -> Result<Self, Error> {
        let lab = &running_lab.lab;
        let has_api = lab.cluster.control_planes > 0;
        let objects = has_api.then(|| list_objects(running_lab).ok()).flatten();
        let mut files = BTreeMap::new();
        for task in &lab.tasks {
            const CHECKSUM: &str = r#"[ ! -f "$1" ] || cksum <"$1""#;
            for path in result_files(&task.text) {
                let sum = output_of(&running_lab.sandbox, &task.node, &shell(CHECKSUM, path), "")?;
                if !sum.is_empty() {
                    files.insert((task.node.clone(), path.to_owned()), sum);
                }
            }
        }
        Ok(Self { objects, files })
    }
}

/// Lists at etcd's current revision, because the API server's cache is stale after a restore.
fn list_objects(running_lab: &RunningLab) -> Result<Vec<Value>, Error> {
    // Only a write tells the revision.
    let marker = ["-n", "kube-node-lease", "configmap", "kubedrill-revision"];
    let create = [
        &["create", "-ojsonpath={.metadata.resourceVersion}"][..],
        &marker,
    ]
    .concat();
    let revision = kubectl(running_lab, &create, "")?;
    kubectl(running_lab, &[&["delete"][..], &marker].concat(), "")?;
    let mut objects = Vec::new();
    let kinds = KINDS.split_whitespace();
    for resource in kinds.filter_map(|plural| Registry::builtin().by_name(plural)) {
        let path = resource.path("", "");
        let url = format!("{path}?resourceVersion={revision}&resourceVersionMatch=Exact");
        let listed = kubectl(running_lab, &["get", "--raw", &url], "")?.parse::<Value>();
        let listed = listed.map_err(|error| Error::Failed(format!("{path}: {error}")))?;
        for mut object in list(&listed, "items").iter().cloned() {
            set(&mut object, "apiVersion", listed["apiVersion"].clone());
            set(&mut object, "kind", resource.kind.as_str().into());
            objects.push(object);
        }
    }
    Ok(objects)
}

/// The absolute paths in backticks, except those that running programs depend on.
fn result_files(task_text: &str) -> impl Iterator<Item = &str> {
    let is_in_use = |path: &str| {
        let directories = ["/etc/kubernetes/", "/var/lib/", "/usr/"];
        directories.iter().any(|dir| path.starts_with(dir))
    };
    let quoted = task_text.split('`').skip(1).step_by(2);
    quoted.filter(move |word| word.starts_with('/') && !word.contains(' ') && !is_in_use(word))
}

/// What a student reads of a lab.
struct LabText(String);

impl LabText {
    fn new(lab: &Lab) -> Self {
        let tasks = lab.tasks.iter().map(|task| task.text.as_str());
        Self(tasks.fold(lab.intro.clone(), |all, text| all + "\n" + text))
    }

    /// Whether `word` appears as a whole word.
    fn states(&self, word: &str) -> bool {
        let is_separator = |c: char| c.is_whitespace() || "`,;()*\"".contains(c);
        let mut words = self.0.split(is_separator);
        words.any(|own| own.trim_end_matches(['.', ':']) == word)
    }
}

/// An object that the solution created or changed.
struct ChangedObject<'a> {
    object: &'a Value,
    /// The same object before the solution ran; `None` if it is new or was recreated.
    before: Option<&'a Value>,
    /// All objects of the solved state.
    all: &'a [Value],
    text: &'a LabText,
}

/// The mutations of the objects that differ between the two states. If the API server was down
/// before, any object that the text names counts as new.
fn object_mutations(before: Option<&[Value]>, all: &[Value], text: &LabText) -> Vec<Mutation> {
    let mut mutations = Vec::new();
    for object in all {
        let is_derived = controller_of(object).is_some()
            || all
                .iter()
                .any(|owner| workloads::is_claim_of(owner, object));
        if is_derived || (before.is_none() && !text.states(name(object))) {
            continue;
        }
        let mut earlier = before.into_iter().flatten();
        let before = earlier.find(|other| uid(other) == uid(object));
        let is_same = |other: &Value| {
            ["spec", "rules", "subjects"]
                .iter()
                .all(|key| other[key] == object[key])
        };
        if !before.is_some_and(is_same) {
            let touched = ChangedObject {
                object,
                before,
                all,
                text,
            };
            mutations.extend(workloads::mutations(&touched));
            mutations.extend(access::mutations(object));
        }
    }
    mutations
}

/// Tries every mutation of what has changed since `before`. `report` is the current grade.
///
/// # Errors
/// The grader failed, or a change could not be made or undone.
pub fn run(running_lab: &RunningLab, before: &State, report: Report) -> Result<Mutants, Error> {
    let mut mutants = Vec::new();
    if !report.solved() {
        return Ok(Mutants { report, mutants });
    }
    let solved = State::read(running_lab)?;
    if running_lab.lab.cluster.is_initialized() && solved.objects.is_none() {
        let message = "could not list the objects of the solved lab";
        return Err(Error::Failed(message.into()));
    }
    let all = solved.objects.unwrap_or_default();
    let text = LabText::new(&running_lab.lab);
    // After a fault that lost etcd's data, every built-in role would count as the solution's work.
    let still_exists = |old: &Value| all.iter().any(|object| uid(object) == uid(old));
    let earlier = before.objects.as_deref();
    let earlier = earlier.filter(|objects| objects.iter().any(still_exists));
    let mut mutations = object_mutations(earlier, &all, &text);
    for (place, sum) in solved.files {
        if before.files.get(&place) != Some(&sum) {
            let (node, path) = place;
            mutations.push(Mutation {
                target: path.clone(),
                fact: Fact::Contents,
                change: format!("is empty on {node}"),
                edit: Edit::EmptyFile { node, path },
            });
        }
    }
    // Copies go stale once something really changes.
    mutations.sort_by_key(|mutation| !matches!(mutation.edit, Edit::Show(_)));
    for mutation in mutations {
        mutants.push(Mutant {
            survived: survives(running_lab, &mutation)?,
            target: mutation.target,
            fact: mutation.fact,
            change: mutation.change,
        });
    }
    Ok(Mutants { report, mutants })
}

fn survives(running_lab: &RunningLab, mutation: &Mutation) -> Result<bool, Error> {
    let on_file =
        |node, script, path| output_of(&running_lab.sandbox, node, &shell(script, path), "");
    let mutated = match &mutation.edit {
        Edit::Show(substitutes) => {
            return Ok(running_lab.check_with(substitutes, &|_| ())?.solved());
        }
        Edit::Replace { original, changed } => {
            replace(running_lab, changed)?;
            let report = grade_until(running_lab, false);
            replace(running_lab, original)?;
            report?
        }
        Edit::EmptyFile { node, path } => {
            on_file(node, r#"cp -p "$1" /var/tmp/unmutated && : >"$1""#, path)?;
            let report = running_lab.check(&|_| ());
            on_file(node, r#"cp -p /var/tmp/unmutated "$1""#, path)?;
            report?
        }
    };
    // Otherwise every later mutant would seem to be caught.
    let restored = grade_until(running_lab, true)?;
    if !restored.solved() {
        let findings: Vec<_> = restored
            .tasks
            .iter()
            .flat_map(TaskReport::findings)
            .collect();
        let Mutation { target, change, .. } = mutation;
        return Err(Error::Failed(format!(
            "the lab is no longer solved after undoing that {target} {change}: {}",
            findings.join("; ")
        )));
    }
    Ok(mutated.solved())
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

fn replace(running_lab: &RunningLab, object: &Value) -> Result<(), Error> {
    let mut object = object.clone();
    kube_api::object::remove(&mut object, "metadata.resourceVersion");
    kubectl(running_lab, &["replace", "-f", "-"], &object.to_string()).map(drop)
}

fn kubectl(running_lab: &RunningLab, args: &[&str], input: &str) -> Result<String, Error> {
    // Only the control plane that created the cluster has the first file.
    const KUBECTL: &str = r#"file=/etc/kubernetes/super-admin.conf
        [ -e $file ] || file=/etc/kubernetes/admin.conf
        exec kubectl --kubeconfig=$file --request-timeout=30s "$@""#;
    let exec = Exec::new(["bash", "-c", KUBECTL, "bash"].iter().chain(args).copied());
    let node = running_lab.topology.control_plane(&running_lab.sandbox);
    output_of(&running_lab.sandbox, node.unwrap_or_default(), &exec, input)
}

fn shell(script: &str, argument: &str) -> Exec {
    Exec::new(["bash", "-c", script, "bash", argument])
}

#[cfg(test)]
mod tests;
