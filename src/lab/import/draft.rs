//! An imported lab, and the text of its files.

use std::collections::BTreeMap;

use lab_format::{Name, task_marker};

use crate::{
    note::Note,
    text::{is_unprintable, programs},
};

/// Contents by their paths in the lab's directory.
pub(crate) type Files = BTreeMap<String, Vec<u8>>;

const SOLUTION: &str = "solutions/scenario.sh";

/// The time limit of a scenario's setup scripts, which often sleep.
const SETUP_SECONDS: u32 = 600;

/// What the hint with the solution costs, as in the built-in labs.
const SOLUTION_COST_PERCENT: u32 = 50;

const NO_VERIFIER: &str = r#"# The scenario has no verifier. Replace this check, which always fails.
name = "the task has a check"
command = "echo 'none: the imported scenario has no verifier'; false"
"#;

/// The machines of a lab.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Machines {
    OneNode,
    TwoNodes,
    /// One machine without Kubernetes.
    Plain,
}

impl Machines {
    pub(crate) fn nodes(self) -> &'static [&'static str] {
        match self {
            Self::OneNode => &["controlplane"],
            Self::TwoNodes => &["controlplane", "node01"],
            Self::Plain => &["etcd1"],
        }
    }
}

pub(crate) enum Setup {
    Copy {
        node: &'static str,
        file: String,
        to: String,
    },
    Run {
        node: &'static str,
        script: String,
    },
}

#[derive(Default)]
pub(crate) struct Task {
    pub id: String,
    /// The name of its check.
    pub title: String,
    pub paragraphs: Vec<String>,
    pub hints: Vec<String>,
    /// The texts that explain the solution. They become the last hint.
    pub explanations: Vec<String>,
    /// The command that runs its setup, if the student has to, and those that solve it.
    pub commands: String,
    pub has_solution: bool,
    /// The steps whose scripts the student must start.
    pub deferred: Vec<usize>,
    /// A path in the lab.
    pub verifier: Option<String>,
}

pub(crate) struct Draft {
    pub title: String,
    pub intro: String,
    pub review: String,
    pub minutes: Option<u32>,
    pub machines: Machines,
    pub uses_policies: bool,
    pub addons: Vec<&'static str>,
    pub setup: Vec<Setup>,
    pub tasks: Vec<Task>,
    /// All files but `lab.toml` and the solution.
    pub files: Files,
    pub notes: Vec<Note>,
}

impl Draft {
    pub(crate) fn has_solution(&self) -> bool {
        self.tasks.iter().any(|task| task.has_solution)
    }

    pub(crate) fn into_files(mut self, id: &Name) -> Files {
        let mut text = self.head(id);
        text.extend(self.setup.iter().map(setup_table));
        text.extend(self.tasks.iter().map(task_table));
        if self.has_solution() {
            text += &format!("\n[[solution]]\nscript = \"{SOLUTION}\"\n");
            text += "title = \"the scenario's commands\"\n";
            self.files.insert(SOLUTION.into(), self.solution().into());
        }
        self.files.insert("lab.toml".into(), text.into());
        self.files
    }

    fn head(&self, id: &Name) -> String {
        let mut text = "# Imported from a Killercoda scenario, whose licence applies.\n".to_owned();
        if !self.notes.is_empty() {
            text += "#\n# What is missing here, or works differently:\n";
            text.extend(self.notes.iter().map(|note| format!("# - {note}\n")));
        }
        text += &format!("\n[lab]\nid = \"{id}\"\ntitle = {}\n", string(&self.title));
        text.extend(self.minutes.map(|minutes| format!("minutes = {minutes}\n")));
        let (intro, review) = (string(&self.intro), string(&self.review));
        text += &format!("intro = {intro}\nreview = {review}\n\n[cluster]\n");
        if self.machines == Machines::Plain {
            return text + "control_planes = 0\nspare = 1\nspare_kind = \"bare\"\n";
        }
        let workers = self.machines.nodes().len() - 1;
        let network = if self.uses_policies { "calico" } else { "ptp" };
        let addons = match self.addons.is_empty() {
            true => String::new(),
            false => format!("addons = {:?}\n", self.addons),
        };
        text + &format!("workers = {workers}\nnetwork = \"{network}\"\n{addons}")
    }

    fn solution(&self) -> String {
        let mut script = String::new();
        for task in &self.tasks {
            script += &format!("# task: {}\n", task.id);
            let commands = task.commands.replace(is_unprintable, "");
            // The scenario's own comments must not be taken for ours.
            let is_marker = |line: &&str| {
                let comment = line.trim_start().strip_prefix('#');
                comment.is_some_and(|text| task_marker(text.trim_start_matches('#')).is_some())
            };
            let lines = commands.lines().filter(|line| !is_marker(line));
            script.extend(lines.flat_map(|line| [line, "\n"]));
        }
        // Scripts don't have the shell's alias.
        if script.lines().flat_map(programs).any(|name| name == "k") {
            script.insert_str(0, "k() { kubectl \"$@\"; }\n\n");
        }
        script
    }
}

fn setup_table(step: &Setup) -> String {
    let (node, keys) = match step {
        Setup::Copy { node, file, to } => {
            let (file, to) = (string(file), string(to));
            (node, format!("copy = {file}\nto = {to}\nverbatim = true"))
        }
        Setup::Run { node, script } => {
            let script = string(script);
            (node, format!("run = {script}\nseconds = {SETUP_SECONDS}"))
        }
    };
    format!("\n[[setup]]\nnode = \"{node}\"\n{keys}\n")
}

fn task_table(task: &Task) -> String {
    let text = string(&task.paragraphs.join("\n\n"));
    let mut table = format!("\n[[task]]\nid = \"{}\"\ntext = {text}\n", task.id);
    let explanation = task.explanations.join("\n\n");
    let hints = task.hints.iter().map(|hint| (0, hint));
    let hints = hints.chain([(SOLUTION_COST_PERCENT, &explanation)]);
    for (cost, hint) in hints.filter(|(_, hint)| !hint.is_empty()) {
        table += &format!("\n[[task.hints]]\ncost = {cost}\ntext = {}\n", string(hint));
    }
    // A verifier may pass before its step's scripts have broken anything.
    for number in &task.deferred {
        table += &format!(
            "\n[[task.check]]\nname = \"`start-step {number}` was run\"\n\
             file = \"/var/log/killercoda/{number}.log\"\n"
        );
    }
    table += "\n[[task.check]]\n";
    match &task.verifier {
        Some(file) => {
            let (name, file) = (string(&task.title), string(file));
            table + &format!("name = {name}\nverifier = {file}\n")
        }
        None => table + NO_VERIFIER,
    }
}

/// A TOML string with a template that produces `text`, less its control characters.
fn string(text: &str) -> String {
    let mut template = String::new();
    let is_kept = |letter: &char| !is_unprintable(*letter) && *letter != '\r';
    let mut letters = text.chars().filter(is_kept).peekable();
    while let Some(letter) = letters.next() {
        match (letter, letters.peek()) {
            ('{', Some('{' | '%' | '#')) => template += r#"{{ "{" }}"#,
            _ => template.push(letter),
        }
    }
    match template.contains('\n') && !template.contains("'''") {
        true => format!("'''\n{}\n'''", template.trim_end_matches('\n')),
        // TOML has all escapes that JSON uses here.
        false => serde_json::Value::from(template).to_string(),
    }
}
