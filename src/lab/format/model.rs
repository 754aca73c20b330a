//! A lab, with its templates rendered for one seed.
//!
//! Types that derive `JsonSchema` define the file format, and their doc comments are its
//! reference page.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use crate::cluster::{Cluster, Installed, Network, Spare};
pub use crate::outside::{Download, ImageArchive};
pub use crate::table::InlineScript;
pub use crate::until::Until;
use crate::{Name, defaults, fault::Fault, free::Free};

/// A lab with the values of one run.
#[derive(Debug, Clone)]
pub struct Lab {
    /// The directory that contains `lab.toml`.
    pub dir: PathBuf,
    /// The lab's name, which is also the name of its directory.
    pub id: Name,
    /// The SHA-256 of `lab.toml`, which holds everything that decides a grade, in hexadecimal.
    /// Windows line endings are converted first. If setup steps or checks use files, it is the SHA-256 of
    /// that hash followed by theirs.
    pub sha256: String,
    /// The files that it needs besides `lab.toml`, relative to its directory.
    pub files: BTreeSet<String>,
    /// A one-line title for lists.
    pub title: String,
    /// Shown at the start. May be empty.
    pub intro: String,
    /// Shown when every task is solved. May be empty.
    pub review: String,
    /// The namespace to create before the setup.
    pub namespace: Option<String>,
    /// How long the lab should take a prepared learner.
    pub minutes: u32,
    /// The CKA competencies it covers, as `domain/topic`.
    pub competencies: Vec<String>,
    /// The machines, and the cluster that they start with.
    pub cluster: Cluster,
    /// The minor release of etcd's programs on all nodes.
    pub etcd: etcd_version::Minor,
    /// The programs of others that its nodes need.
    pub tools: Vec<Tool>,
    /// The files that its nodes can download.
    pub downloads: Vec<Download>,
    /// The text of `downloads.lock`, with the real files that they can download; empty without one.
    pub pins: String,
    /// The archives whose images its nodes can pull.
    pub images: Vec<ImageArchive>,
    /// The seed that `vars` were drawn from.
    pub seed: u64,
    /// The values of all variables in this run.
    pub vars: BTreeMap<String, String>,
    /// The variables that were set explicitly instead of drawn.
    pub given: BTreeMap<String, String>,
    /// The variables whose values the learner can read in the lab's text. The others are secret.
    pub shown: BTreeSet<String>,
    /// The variables that the lab's text depends on, whether or not it prints them.
    pub text_vars: BTreeSet<String>,
    /// The variables that select a fault, with all their values: those that a `when` depends on or
    /// that a solution sets, unless they have too many values to try.
    pub selectors: BTreeMap<String, Vec<String>>,
    /// Steps that run in order before the lab opens.
    pub setup: Vec<Setup>,
    /// Whether runs with the same values may boot from a copy of the state after the setup.
    pub reuse_setup: bool,
    /// The faults of this run, injected after the setup.
    pub faults: Vec<Fault>,
    /// Empty only in a playground.
    pub tasks: Vec<Task>,
    /// Scripts that must get full marks.
    pub solutions: Vec<Script>,
    /// Scripts that must lose points.
    pub wrong: Vec<WrongTurn>,
    /// Facts that no check needs to cover.
    pub free: Vec<Free>,
    /// The scripts in `lab.toml`, including those of steps that are not part of this run.
    pub inline_scripts: Vec<InlineScript>,
}

impl Lab {
    /// The total points of all tasks.
    pub fn points(&self) -> u32 {
        self.tasks.iter().map(|task| task.points).sum()
    }

    /// The first task's node, where the learner's shell opens.
    pub fn home_node(&self) -> &str {
        match self.tasks.first() {
            Some(task) => &task.node,
            None if self.cluster.control_planes == 0 => "etcd1",
            None => "controlplane",
        }
    }

    /// Whether it is a cluster without tasks or a grade.
    pub fn is_playground(&self) -> bool {
        crate::playground::is_playground(&self.dir)
    }
}

/// A program that is not part of kubedrill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Tool {
    /// Helm 3 or 4.
    Helm,
}

impl Tool {
    /// Every tool.
    pub const ALL: [Self; 1] = [Self::Helm];

    /// The name of its program.
    pub fn name(self) -> &'static str {
        match self {
            Self::Helm => "helm",
        }
    }
}

/// A step that prepares the cluster before the lab opens. It has `apply` or `copy`, or `run`, or one of
/// the first two and `run`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Setup {
    /// The node to run it on. Defaults to the first node.
    #[serde(default)]
    pub node: String,
    /// A bash script. It runs after `apply` or `copy`.
    #[serde(default)]
    pub run: String,
    /// A file of manifests, relative to the lab's directory, for `kubectl apply --server-side`. Its
    /// text is a template, but its path is not. Missing namespaces are created.
    pub apply: Option<String>,
    /// The namespace of the manifests in `apply` that name none.
    #[serde(default = "defaults::namespace")]
    pub namespace: String,
    /// Whether `apply` waits until its Deployments, StatefulSets and DaemonSets are rolled out, its
    /// Pods ready and its Jobs complete.
    #[serde(default)]
    pub wait: bool,
    /// A file to put on the node, relative to the lab's directory. Its text is a template, but its
    /// path is not.
    pub copy: Option<String>,
    /// The path that `copy` writes. Missing directories are created.
    #[serde(default)]
    pub to: String,
    /// Whether `copy` takes the file byte for byte, and not as a template. It may then be binary, and
    /// have up to 1 MiB.
    #[serde(default)]
    pub verbatim: bool,
    /// The contents of the file in `apply` or `copy`, rendered unless `verbatim` is set.
    #[serde(skip)]
    pub contents: Vec<u8>,
    /// A template that produces `true` or `false`: whether to take the step in this run.
    #[serde(default = "crate::fault::always")]
    pub(crate) when: String,
    /// The time limit of `apply`, and that of `run`.
    #[serde(default = "defaults::number::<300>")]
    #[schemars(range(min = 1, max = 3600))]
    pub seconds: u32,
    /// A condition to wait for before the next step, as with `kubectl wait`.
    pub until: Option<Until>,
}

/// One thing that the learner is asked to do.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Task {
    /// A name that is unique within the lab.
    #[schemars(with = "Name")]
    pub id: String,
    /// What the task is worth.
    #[serde(default = "defaults::number::<1>")]
    #[schemars(range(min = 1, max = 100))]
    pub points: u32,
    /// The node to work on. Defaults to the first node. The learner's shell opens on the first
    /// task's node.
    #[serde(default)]
    pub node: String,
    /// The instructions.
    pub text: String,
    /// Links to the documentation that a candidate may use, as https URLs.
    #[serde(default)]
    pub docs: Vec<String>,
    /// The options of a multiple-choice question, shown below the text as a), b), c). The probe
    /// `choice` checks the answer.
    #[serde(default)]
    pub choices: Vec<String>,
    /// Hints, revealed one at a time.
    #[serde(default)]
    pub hints: Vec<Hint>,
    /// The task is solved if all its checks pass. Otherwise it earns nothing, unless they have
    /// `percent`.
    #[serde(rename = "check")]
    #[schemars(length(min = 1))]
    pub checks: Vec<Check>,
    /// What the text forbids, as [checks](#taskcheck) without `percent`. Breaking a rule costs all of
    /// the task's points.
    // Loading moves them to the end of `checks`.
    #[serde(default, skip_serializing)]
    pub(crate) rules: Vec<Check>,
}

/// The letter of a task's choice, by its index.
pub fn choice_letter(index: usize) -> char {
    ('a'..='z').nth(index).unwrap_or('?')
}

/// A hint, which may cost points.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[schemars(extend("x-example" = r#"{ cost = 20, text = "…" }"#))]
pub struct Hint {
    /// The cost, as a percentage of the task's points.
    #[serde(default)]
    #[schemars(range(max = 100))]
    pub cost: u32,
    /// The text to show.
    pub text: String,
}

/// One check of a task. It has these keys, and those of exactly one probe. Paths are absolute
/// paths on the check's node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-rule" = "lab::probe"))]
pub struct Check {
    /// What passing means, in one phrase. By default it is derived from the probe; `command` and
    /// `symptom` require it.
    #[serde(default)]
    pub name: String,
    /// The node to check. Defaults to the task's node.
    #[serde(default)]
    pub node: String,
    /// What a failed check says it expected, where the probe's own words would give away the answer.
    #[serde(default)]
    pub expected: String,
    /// What a user would notice. A failed check then shows only its name and this text, and a passed
    /// one only its name.
    #[serde(default)]
    pub symptom: String,
    /// The share of the task's points that this check earns, provided that all checks without
    /// `percent` pass. A task's shares must add up to 100.
    #[serde(default)]
    #[schemars(range(min = 1, max = 100))]
    pub percent: u32,
    /// Whether it is one of the task's `rules`.
    #[serde(default)]
    #[schemars(skip)]
    pub is_rule: bool,
    /// The validated keys under the probe's name, as in `{"file": {"file": "/a", "mode": "0600"}}`.
    /// The crate `grade` defines the probes.
    #[schemars(skip)]
    pub probe: Value,
}

/// A script from the lab's directory.
#[derive(Debug, Clone)]
pub struct Script {
    /// Its path, relative to the lab's directory.
    pub file: String,
    /// What the script does, in one line.
    pub title: String,
    /// The file's contents.
    pub text: String,
    /// Whether `changes` were applied to the file's text.
    pub changed: bool,
    /// Variables that `verify` sets for this script instead of drawing them.
    pub given: BTreeMap<String, String>,
}

/// A wrong turn: a script that must lose exactly the given tasks.
#[derive(Debug, Clone)]
pub struct WrongTurn {
    /// The script that makes the mistake.
    pub script: Script,
    /// The line of its table in `lab.toml`, starting at 1.
    pub line: usize,
    /// The ids of the tasks it must lose.
    pub loses: Vec<String>,
    /// Text that the report must contain. If empty, any failure will do.
    pub says: String,
}
