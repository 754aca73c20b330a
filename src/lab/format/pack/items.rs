//! `[[item]]` as it is written, and the search for the labs that it names.

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use schemars::JsonSchema;
use serde::Deserialize;

use super::{Item, labs_dir};
use crate::{
    Name,
    diagnostic::{LoadError, did_you_mean, list},
    layout::{DRILLS, is_lab},
    model::Lab,
    parse::Format,
    standard,
    table::Table,
};

/// A lab in the exam, or a pool from which labs are drawn. A pack can name each lab only once.
#[derive(Deserialize, JsonSchema)]
pub(super) struct WrittenItem {
    /// The id of a lab in the directory `packs/NAME`, or else of a lab or a drill next to `packs`,
    /// or else of a built-in one.
    lab: Option<Name>,
    /// `true` accepts only a built-in lab, and `false` only one of the others.
    builtin: Option<bool>,
    /// The ids of the tasks to include. Defaults to all.
    #[serde(default)]
    tasks: Vec<String>,
    /// Instead of `lab`: the labs to draw from. The exam's seed decides.
    #[serde(default)]
    #[schemars(length(min = 1))]
    pool: Vec<Member>,
    /// How many labs to draw from the pool.
    #[serde(default = "one")]
    #[schemars(range(min = 1, max = 100))]
    pub draw: u8,
    /// The percentage of the exam for the lab, or for each lab drawn. The weights of an exam must
    /// add up to 100.
    #[schemars(range(min = 1, max = 100))]
    pub weight: u32,
    /// Which of the lab's competencies it counts towards. Defaults to the first, or to the lab's id
    /// if it has none.
    competency: Option<String>,
}

const fn one() -> u8 {
    1
}

/// A lab in a pool. `"NAME"` is short for `{ lab = "NAME" }`.
#[derive(Deserialize, JsonSchema)]
#[schemars(extend(
    "type" = ["object", "string"],
    "x-example" = r#""NAME", { lab = "NAME", tasks = ["…"] }"#
))]
struct Member {
    /// As in `[[item]]`.
    lab: Name,
    /// As in `[[item]]`.
    builtin: Option<bool>,
    /// As in `[[item]]`.
    #[serde(default)]
    tasks: Vec<String>,
    /// Defaults to the item's.
    competency: Option<String>,
}

impl WrittenItem {
    /// The item's lab, or all labs of its pool. Those with errors are reported and left out.
    pub(crate) fn resolve(self, table: &Table<'_>, labs: &mut Labs<'_>) -> Vec<Item> {
        self.validate(table);
        let mut items = Vec::new();
        if let Some(lab) = self.lab {
            let member = Member {
                lab,
                builtin: self.builtin,
                tasks: self.tasks,
                competency: self.competency.clone(),
            };
            items.extend(member.resolve(table, self.weight, labs));
        }
        for (mut member, table) in self.pool.into_iter().zip(table.children("pool")) {
            member.competency = member.competency.or_else(|| self.competency.clone());
            items.extend(member.resolve(&table, self.weight, labs));
        }
        items
    }

    fn validate(&self, table: &Table<'_>) {
        let error = |key, message: &str, label: &str| table.error(key, "lab::pool", message, label);
        match (table.has("lab"), table.has("pool")) {
            (false, false) => {
                let (message, label) = ("[[item]] names no lab", "expected `lab` or `pool`");
                table.error("", "lab::missing-key", message, label);
            }
            (true, true) => error(
                "pool",
                "[[item]] has both `lab` and `pool`",
                "expected one of them",
            ),
            (true, false) if table.has("draw") => {
                error("draw", "there is nothing to draw from", "expected `pool`");
            }
            (true, false) => {}
            (false, true) => {
                for key in ["tasks", "builtin"]
                    .into_iter()
                    .filter(|key| table.has(key))
                {
                    let message = format!("`{key}` belongs to one lab, not to a pool");
                    let label = format!("expected {{ lab = \"NAME\", {key} = … }} in `pool`");
                    error(key, &message, &label);
                }
                let size = self.pool.len();
                if size > 0 && usize::from(self.draw) > size {
                    let message = format!("can't draw {} labs from a pool of {size}", self.draw);
                    error("draw", &message, &format!("expected at most {size}"));
                }
            }
        }
    }
}

impl Member {
    /// Checks it against its lab, and fills in what comes from the lab.
    fn resolve(mut self, table: &Table<'_>, weight: u32, labs: &mut Labs<'_>) -> Option<Item> {
        let lab = labs.load(table, &self.lab, self.builtin)?;
        let known: Vec<&str> = lab.tasks.iter().map(|task| task.id.as_str()).collect();
        for task in self.tasks.iter().filter(|id| !known.contains(&id.as_str())) {
            let message = format!("the lab `{}` has no task `{task}`", lab.id);
            let label = format!("expected one of {}", list(&known));
            table.error("tasks", "lab::unknown-task", &message, &label);
        }
        if self.tasks.is_empty() {
            self.tasks = known.iter().map(|id| (*id).to_owned()).collect();
        }
        if let Some(competency) = &self.competency
            && !lab.competencies.contains(competency)
        {
            let known: Vec<&str> = lab.competencies.iter().map(String::as_str).collect();
            let message = format!("the lab `{}` does not cover `{competency}`", lab.id);
            let label = match known.is_empty() {
                true => "the lab has no `competencies`".to_owned(),
                false => format!("expected one of {}", list(&known)),
            };
            table.error("competency", "lab::competency", &message, &label);
        }
        let competency = self.competency.or(lab.competencies.into_iter().next());
        Some(Item {
            competency: competency.unwrap_or_else(|| self.lab.to_string()),
            lab: self.lab,
            dir: lab.dir,
            sha256: lab.sha256,
            title: lab.title,
            tools: lab.tools,
            tasks: self.tasks,
            weight,
        })
    }
}

/// Where the pack in `file` looks for labs that aren't built in, in order of precedence.
fn own_dirs(file: &Path) -> [PathBuf; 3] {
    let labs = labs_dir(file);
    [file.with_extension(""), labs.into(), labs.join(DRILLS)]
}

fn builtin_dirs() -> [PathBuf; 2] {
    let labs = Path::new(standard::BUILTIN);
    [labs.into(), labs.join(DRILLS)]
}

/// Where the pack in `file` finds the lab `name`. It may not exist.
pub(crate) fn lab_dir(file: &Path, name: &Name, builtin: Option<bool>) -> PathBuf {
    // A broken link must be an error, not a reason to take another lab.
    let exists =
        |dir: &PathBuf| is_lab(dir) || dir.is_symlink() || dir.join("lab.toml").is_symlink();
    let own = own_dirs(file).map(|dir| dir.join(name));
    let own = own.into_iter().find(exists);
    if builtin.unwrap_or(own.is_none()) {
        let [lab, drill] = builtin_dirs().map(|dir| dir.join(name));
        return if is_lab(&lab) { lab } else { drill };
    }
    own.unwrap_or_else(|| labs_dir(file).join(name))
}

/// Whether a link takes `dir`, from [`lab_dir`], out of the labs of the pack in `file`.
pub(crate) fn leads_out(file: &Path, dir: &Path) -> bool {
    let mut parts = dir.ancestors().take(2);
    parts.any(|part| standard::leads_out(labs_dir(file), part))
}

/// Loads the labs of one pack.
pub(super) struct Labs<'a> {
    format: &'a Format,
    /// The pack's file.
    file: &'a Path,
    named: BTreeSet<Name>,
    /// The labs that a typing mistake could mean: the pack's own, and the built-in ones.
    known: OnceCell<[Vec<String>; 2]>,
    /// The hashes of the labs loaded so far, concatenated.
    pub hashes: String,
}

impl<'a> Labs<'a> {
    pub(crate) fn new(format: &'a Format, file: &'a Path) -> Self {
        Self {
            format,
            file,
            named: BTreeSet::new(),
            known: OnceCell::new(),
            hashes: String::new(),
        }
    }

    /// Returns `None` after reporting an error.
    fn load(&mut self, table: &Table<'_>, name: &Name, builtin: Option<bool>) -> Option<Lab> {
        let error = |code, message: String, label: &str| table.error("lab", code, &message, label);
        // So no draw can have a lab twice.
        if !self.named.insert(name.clone()) {
            let message = format!("the lab `{name}` appears twice");
            error("lab::duplicate-id", message, "expected each lab once");
            return None;
        }
        let dir = lab_dir(self.file, name, builtin);
        if leads_out(self.file, &dir) {
            let message = format!("the lab `{name}` is a link that leads out of its directory");
            let label = format!("expected a directory in {}", labs_dir(self.file).display());
            error("lab::unknown-lab", message, &label);
            return None;
        }
        match self.format.load(&dir, 0, &BTreeMap::new()) {
            Ok(lab) => {
                self.hashes += &lab.sha256;
                return Some(lab);
            }
            Err(LoadError::Missing { .. }) if !is_lab(&dir) => {
                let message = format!("there is no lab `{name}`");
                error("lab::unknown-lab", message, &self.advice(name, builtin));
            }
            Err(reason) => {
                let message = format!("could not load the lab `{name}`");
                error("lab::broken-lab", message, &reason.to_string());
            }
        }
        None
    }

    /// What to write instead of `name`, which is no lab.
    fn advice(&self, name: &Name, builtin: Option<bool>) -> String {
        let names = || [lab_names(&own_dirs(self.file)), lab_names(&builtin_dirs())];
        let known = self.known.get_or_init(names);
        let own = format!("a directory in {}", labs_dir(self.file).display());
        let (known, expected) = match builtin {
            None => (&known[..], format!("a built-in lab or {own}")),
            Some(false) => (&known[..1], own),
            Some(true) => (&known[1..], "a built-in lab".to_owned()),
        };
        let names = known.iter().flatten().map(String::as_str);
        let names: Vec<&str> = names.filter(|known| name != known).collect();
        did_you_mean(name, &names, &format!("expected the name of {expected}"))
    }
}

fn lab_names(dirs: &[PathBuf]) -> Vec<String> {
    dirs.iter()
        .flat_map(|dir| standard::entries(dir))
        .filter(|dir| is_lab(dir))
        .filter_map(|dir| Some(dir.file_name()?.to_str()?.to_owned()))
        .collect()
}
