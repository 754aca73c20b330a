//! The labs of an assignment, and which of them a student gets with which values.

use std::{collections::BTreeMap, path::PathBuf};

use lab_format::{Lab, Pack, pack::Overrides, standard};

use super::{Assignment, AssignmentKind, Values};
use crate::{Error, run::request::COMMON_TEXT_SEED};

/// What a class is graded on.
#[derive(Debug, Clone)]
pub enum Target {
    /// A lab's directory.
    Lab(PathBuf),
    /// An exam pack's file.
    Pack(PathBuf),
}

/// A lab that an assignment can have.
#[derive(Debug)]
pub struct Part {
    /// With the values that a class without a secret gets, and only the tasks that count.
    pub lab: Lab,
    /// Its percentage of the assignment.
    pub weight: u32,
    /// The variables that the instructor set.
    given: BTreeMap<String, String>,
}

impl Part {
    /// The ids of the tasks that count.
    pub fn task_ids(&self) -> Vec<String> {
        let tasks = self.lab.tasks.iter();
        tasks.map(|task| task.id.to_string()).collect()
    }
}

/// A lab or a pack, loaded for a class.
#[derive(Debug)]
pub struct LoadedAssignment {
    /// What the manifest records about the assignment.
    pub about: Assignment,
    /// Every lab that a student can get, in the pack's order.
    pub parts: Vec<Part>,
    pack: Option<Pack>,
    values: Values,
}

impl LoadedAssignment {
    /// `given` sets variables: `NAME` for a lab, `LAB.NAME` for a pack.
    ///
    /// # Errors
    /// A file has errors, or `given` names an unknown lab or variable.
    pub fn load(
        target: &Target,
        values: Values,
        given: &BTreeMap<String, String>,
    ) -> Result<Self, Error> {
        let part = |dir, weight, given: BTreeMap<String, String>| {
            let seed = values.shared_seed(&grade::load(dir, 0)?);
            let lab = grade::load_assignment(dir, COMMON_TEXT_SEED, seed, &given)?;
            Ok::<_, Error>(Part { lab, weight, given })
        };
        let pack = match target {
            Target::Lab(_) => None,
            Target::Pack(file) => Some(grade::load_pack(file)?),
        };
        let mut parts = Vec::new();
        if let Target::Lab(dir) = target {
            parts.push(part(dir, 100, given.clone())?);
        }
        if let Some(pack) = &pack {
            let mut given = pack_variables(pack, given)?;
            for item in &pack.items {
                let given = given.remove(item.lab.as_str()).unwrap_or_default();
                let mut part = part(&item.dir, item.weight, given)?;
                part.lab.tasks.retain(|task| item.tasks.contains(&task.id));
                parts.push(part);
            }
        }
        let about = match &pack {
            Some(pack) => about_pack(pack),
            None => about_lab(&parts[0].lab),
        };
        Ok(Self {
            about,
            parts,
            pack,
            values,
        })
    }

    /// Whether each student has their own values.
    pub fn is_per_student(&self) -> bool {
        self.values.secret.is_some()
    }

    /// The labs that `student` gets.
    pub fn parts_for(&self, student: &str) -> Vec<&Part> {
        let seed = self.values.text_seed(&self.about.id, student);
        let drawn = self.pack.as_ref().map(|pack| pack.drawn(seed).items);
        let is_drawn = |part: &&Part| {
            let items = drawn.as_ref();
            items.is_none_or(|items| items.iter().any(|item| item.lab == part.lab.id))
        };
        self.parts.iter().filter(is_drawn).collect()
    }

    pub(super) fn seed_for(&self, part: &Part, student: &str) -> u64 {
        self.values.hidden_seed(&self.about.id, student, &part.lab)
    }

    /// The same for shards with the same secret, `--seed` and `--set`. It says no more about the
    /// secret than a seed does.
    pub(super) fn values_sha256(&self) -> String {
        let mut values = Vec::new();
        for part in &self.parts {
            values.push((self.seed_for(part, ""), &part.given));
        }
        standard::sha256(format!("{values:?}").as_bytes())
    }

    /// The lab with the values of `student`.
    ///
    /// # Errors
    /// The lab has errors with these values, or has changed since it was loaded.
    pub fn lab_for(&self, part: &Part, student: &str) -> Result<Lab, Error> {
        if !self.is_per_student() {
            return Ok(part.lab.clone());
        }
        let text_seed = self.values.text_seed(&self.about.id, student);
        let seed = self.seed_for(part, student);
        let mut lab = grade::load_assignment(&part.lab.dir, text_seed, seed, &part.given)?;
        if lab.sha256 != part.lab.sha256 {
            return Err(Error::Failed(LAB_CHANGED.into()));
        }
        let counted = part.task_ids();
        lab.tasks.retain(|task| counted.contains(&task.id));
        Ok(lab)
    }
}

pub(super) const LAB_CHANGED: &str = "the lab changed while submissions were being graded";

fn about_lab(lab: &Lab) -> Assignment {
    Assignment {
        kind: AssignmentKind::Lab,
        id: lab.id.to_string(),
        title: lab.title.clone(),
        sha256: lab.sha256.clone(),
        pass_percent: None,
    }
}

fn about_pack(pack: &Pack) -> Assignment {
    Assignment {
        kind: AssignmentKind::Pack,
        id: pack.id.to_string(),
        title: pack.title.clone(),
        sha256: pack.sha256.clone(),
        pass_percent: Some(pack.pass),
    }
}

/// Sorts the values of `LAB.NAME` by lab.
pub fn pack_variables(pack: &Pack, given: &BTreeMap<String, String>) -> Result<Overrides, Error> {
    let mut by_lab = Overrides::new();
    for (key, value) in given {
        let mut labs = pack.items.iter().map(|item| &item.lab);
        let found = labs.find_map(|lab| Some((lab, key.strip_prefix(&format!("{lab}."))?)));
        let Some((lab, name)) = found else {
            let message = format!("--set {key}: expected LAB.NAME=VALUE, where LAB is in the pack");
            return Err(Error::Usage(message));
        };
        let values = by_lab.entry(lab.clone()).or_default();
        values.insert(name.to_owned(), value.clone());
    }
    Ok(by_lab)
}
