//! Exam packs: weighted labs with one time limit. A pack is a file `packs/NAME.toml` next to the
//! labs' directories.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::{
    Name, defaults,
    diagnostic::{LoadError, did_you_mean, list, nearest},
    model::Lab,
    parse::Format,
    read::Document,
    schema, standard,
    table::Table,
};

/// The domains of the official CKA curriculum.
pub const DOMAINS: [&str; 5] = [
    "troubleshooting",
    "cluster-architecture",
    "services-networking",
    "workloads",
    "storage",
];

/// The curriculum's topics, shortened, in the order of [`DOMAINS`].
const TOPICS: [&[&str]; 5] = [
    &["nodes", "components", "monitoring", "logs", "services"],
    &[
        "rbac",
        "infrastructure",
        "kubeadm",
        "lifecycle",
        "high-availability",
        "helm-kustomize",
        "extension-interfaces",
        "operators",
    ],
    &[
        "pod-connectivity",
        "network-policies",
        "services",
        "gateway-api",
        "ingress",
        "coredns",
    ],
    &[
        "deployments",
        "configmaps-secrets",
        "autoscaling",
        "self-healing",
        "scheduling",
    ],
    &["storage-classes", "volumes", "persistent-volumes"],
];

/// A warning if `competency` (`domain/topic`) is not in the CKA curriculum.
pub fn competency_warning(competency: &str) -> Option<String> {
    let (domain, topic) = competency.split_once('/').unwrap_or((competency, ""));
    let Some(at) = DOMAINS.iter().position(|known| *known == domain) else {
        return Some(match nearest(domain, &DOMAINS) {
            Some(near) => format!("the CKA has no domain `{domain}`; did you mean `{near}`?"),
            None => format!(
                "the CKA has no domain `{domain}`; it has {}",
                list(&DOMAINS)
            ),
        });
    };
    let topics = TOPICS[at];
    if topics.contains(&topic) {
        return None;
    }
    Some(match nearest(topic, topics) {
        Some(near) => format!("`{domain}` has no topic `{topic}`; did you mean `{near}`?"),
        None => format!("`{domain}` has no topic `{topic}`; it has {}", list(topics)),
    })
}

/// A kubedrill exam pack.
#[derive(Deserialize, JsonSchema)]
#[schemars(rename = "packs/NAME.toml")]
struct PackFile {
    pack: Pack,
    #[schemars(length(min = 1))]
    item: Vec<Item>,
}

/// An exam.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Pack {
    /// The file it was read from.
    #[serde(skip)]
    pub file: PathBuf,
    /// The file's name without its extension.
    pub id: Name,
    /// The SHA-256 of the file, in hexadecimal.
    #[serde(skip)]
    pub sha256: String,
    /// A one-line title for lists.
    #[schemars(length(max = defaults::MAX_TITLE_CHARS))]
    pub title: String,
    /// Shown at the start.
    #[serde(default)]
    pub intro: String,
    /// The time limit.
    #[serde(default = "defaults::number::<{ defaults::EXAM_MINUTES }>")]
    #[schemars(range(min = 1, max = 600))]
    pub minutes: u32,
    /// The percentage needed to pass.
    #[serde(default = "defaults::number::<66>")]
    #[schemars(range(min = 1, max = 100))]
    pub pass: u32,
    /// Never empty. The weights add up to 100.
    #[serde(skip)]
    pub items: Vec<Item>,
}

/// A lab in the exam.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Item {
    /// The id of a lab next to the directory `packs`. Each lab can appear only once.
    pub lab: Name,
    /// The lab's directory.
    #[serde(skip)]
    pub dir: PathBuf,
    /// The lab's title.
    #[serde(skip)]
    pub title: String,
    /// The ids of the tasks to include. Defaults to all.
    #[serde(default)]
    pub tasks: Vec<String>,
    /// The lab's percentage of the exam. The weights must add up to 100.
    #[schemars(range(min = 1, max = 100))]
    pub weight: u32,
    /// Which of the lab's competencies it counts towards, as `domain/topic`.
    pub competency: String,
}

/// The JSON schema of a pack file.
pub fn schema() -> Value {
    schema::for_type::<PackFile>()
}

/// The directory with the labs of the pack in `file`.
pub(crate) fn labs_dir(file: &Path) -> &Path {
    let dir = file.parent().and_then(Path::parent);
    dir.unwrap_or(Path::new(".."))
}

/// Loads the pack in `file`, and checks that its labs load too.
///
/// # Errors
/// The file can't be read, or has errors. All of them are returned.
pub fn load(format: &Format, file: &Path) -> Result<Pack, LoadError> {
    let dir = file.parent().unwrap_or(file);
    let text = standard::read(dir, file).map_err(|source| LoadError::Missing {
        path: file.to_owned(),
        source,
    })?;
    let document = Document::parse(&file.to_string_lossy(), &text)?;
    let (PackFile { mut pack, item }, source) = document.read(&schema(), &BTreeMap::new())?;
    let root = source.root();
    pack.file = file.to_owned();
    pack.sha256 = standard::sha256(text.as_bytes());
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    if pack.id != *stem {
        let message = "the pack's id does not match the name of its file";
        root.child("pack")
            .error("id", "lab::id", message, &format!("expected `{stem}`"));
    }
    let tables: Vec<Table<'_>> = root.children("item").collect();
    for (mut item, table) in item.into_iter().zip(&tables) {
        item.validate(table, &pack.items);
        let is_first = pack.items.iter().all(|other| other.lab != item.lab);
        if is_first && let Some(lab) = find_lab(format, table, labs_dir(file), &item.lab) {
            item.resolve(table, lab);
        }
        pack.items.push(item);
    }
    let sum: u32 = pack.items.iter().map(|item| item.weight).sum();
    if sum != 100
        && tables.iter().all(|table| table.is_valid("weight"))
        && let Some(first) = tables.first()
    {
        let message = format!("the weights add up to {sum}");
        first.error("", "lab::weights", &message, "expected 100");
    }
    source.finish().map(|()| pack)
}

impl Item {
    fn validate(&self, table: &Table<'_>, earlier: &[Self]) {
        let domain = self.competency.split('/').next().unwrap_or_default();
        if !DOMAINS.contains(&domain) {
            let message = format!("the CKA has no domain `{domain}`");
            let label = format!("expected `domain/topic` with one of {}", list(&DOMAINS));
            table.error("competency", "lab::competency", &message, &label);
        }
        if earlier.iter().any(|other| other.lab == self.lab) {
            let message = format!("the lab `{}` appears twice", self.lab);
            table.error(
                "lab",
                "lab::duplicate-id",
                &message,
                "expected each lab once",
            );
        }
    }

    /// Checks the item against its lab, and fills in what comes from the lab.
    fn resolve(&mut self, table: &Table<'_>, lab: Lab) {
        let known: Vec<&str> = lab.tasks.iter().map(|task| task.id.as_str()).collect();
        for task in self.tasks.iter().filter(|id| !known.contains(&id.as_str())) {
            let message = format!("the lab `{}` has no task `{task}`", lab.id);
            let label = format!("expected one of {}", list(&known));
            table.error("tasks", "lab::unknown-task", &message, &label);
        }
        if self.tasks.is_empty() {
            self.tasks = known.iter().map(|id| (*id).to_owned()).collect();
        }
        if !lab.competencies.contains(&self.competency) {
            let known: Vec<&str> = lab.competencies.iter().map(String::as_str).collect();
            let message = format!("the lab `{}` does not cover `{}`", lab.id, self.competency);
            let label = format!("expected one of {}", list(&known));
            table.error("competency", "lab::competency", &message, &label);
        }
        self.dir = lab.dir;
        self.title = lab.title;
    }
}

/// Loads the lab `name` from the directory `labs_dir`. Returns `None` after reporting an error.
fn find_lab(format: &Format, table: &Table<'_>, labs_dir: &Path, name: &Name) -> Option<Lab> {
    let dir = labs_dir.join(name);
    if standard::leads_out(labs_dir, &dir) {
        let message = format!("the lab `{name}` is a link that leads out of its directory");
        let label = format!("expected a directory in {}", labs_dir.display());
        table.error("lab", "lab::unknown-lab", &message, &label);
        return None;
    }
    match format.load(&dir, 0, &BTreeMap::new()) {
        Ok(lab) => return Some(lab),
        Err(LoadError::Missing { .. }) if !standard::is_file(&dir.join("lab.toml")) => {
            let names = lab_names(labs_dir);
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            let expected = format!("expected the name of a directory in {}", labs_dir.display());
            let message = format!("there is no lab `{name}`");
            let label = did_you_mean(name, &names, &expected);
            table.error("lab", "lab::unknown-lab", &message, &label);
        }
        Err(error) => {
            let message = format!("could not load the lab `{name}`");
            table.error("lab", "lab::broken-lab", &message, &error.to_string());
        }
    }
    None
}

fn lab_names(labs_dir: &Path) -> Vec<String> {
    standard::entries(labs_dir)
        .iter()
        .filter(|dir| standard::is_file(&dir.join("lab.toml")))
        .filter_map(|dir| Some(dir.file_name()?.to_str()?.to_owned()))
        .collect()
}

/// Explicitly set variables, by lab and name.
pub type Overrides = BTreeMap<Name, BTreeMap<String, String>>;
