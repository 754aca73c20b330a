//! What lists show of a lab or an exam pack. Templates aren't rendered and scripts aren't read, so
//! the time this takes doesn't depend on what a file says.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use serde_json::Value;

use crate::{Name, curriculum::Difficulty, defaults, pack, read::Document, standard};

/// The headline of a lab or an exam pack. The file may still have errors.
#[derive(Debug, Clone)]
pub struct Summary {
    /// On one line.
    pub title: String,
    /// How long a lab should take, or a pack's time limit.
    pub minutes: u32,
    /// The total of a lab's tasks; 0 for a pack.
    pub points: u32,
    /// Whether the lab, or any lab of the pack, requires users other than root.
    pub users: bool,
    /// Empty for a pack.
    pub competencies: Vec<String>,
    /// What the lab says, if anything.
    pub difficulty: Option<Difficulty>,
}

/// How much text one [`Summaries`] parses: about a thousand ordinary labs.
const BUDGET_BYTES: usize = 8 << 20;

/// Reads summaries. It parses each lab once, and only so much in all, however many files there are.
#[derive(Debug, Default)]
pub struct Summaries {
    labs: BTreeMap<PathBuf, Option<Summary>>,
    read_bytes: usize,
}

impl Summaries {
    /// Whether files were skipped because there were too many.
    pub fn is_exhausted(&self) -> bool {
        self.read_bytes > BUDGET_BYTES
    }

    fn read(&mut self, dir: &Path, file: &Path) -> Option<String> {
        if self.is_exhausted() && !standard::is_builtin(file) {
            return None;
        }
        let text = standard::read(dir, file).ok()?;
        self.read_bytes += text.len();
        Some(text)
    }

    /// The lab in `dir`; `None` if it is unreadable, not TOML, has no title, or was skipped.
    pub fn lab(&mut self, dir: &Path) -> Option<Summary> {
        let dir = dir
            .canonicalize()
            .ok()
            .filter(|_| !standard::is_builtin(dir))
            .unwrap_or_else(|| dir.to_owned());
        if !self.labs.contains_key(&dir) {
            let text = self.read(&dir, &dir.join("lab.toml"));
            let summary = text.and_then(|text| Summary::from_lab(&text));
            self.labs.insert(dir.clone(), summary);
        }
        self.labs[&dir].clone()
    }

    /// Like [`Self::lab`], for the pack in `file`.
    pub fn pack(&mut self, file: &Path) -> Option<Summary> {
        let text = self.read(file.parent()?, file)?;
        let document = Document::parse("", &text).ok()?;
        let items = document.peek("item");
        let mut labs = items.as_array().into_iter().flatten().flat_map(|item| {
            let pool = item["pool"].as_array().map(Vec::as_slice);
            pool.unwrap_or(std::slice::from_ref(item))
        });
        let needs_users = |lab: &Value| {
            let name = lab.as_str().or(lab["lab"].as_str());
            let Some(name) = name.and_then(|name| name.parse::<Name>().ok()) else {
                return false;
            };
            let dir = pack::lab_dir(file, &name, lab["builtin"].as_bool());
            !pack::leads_out(file, &dir) && self.lab(&dir).is_some_and(|lab| lab.users)
        };
        Some(Summary {
            users: labs.any(needs_users),
            ..Summary::from_head(&document.peek("pack"), defaults::EXAM_MINUTES)?
        })
    }
}

impl Summary {
    fn from_lab(text: &str) -> Option<Self> {
        let document = Document::parse("", text).ok()?;
        let tasks = document.peek("task");
        let points = tasks.as_array().into_iter().flatten();
        let points = points.map(|task| number(&task["points"], 1));
        Some(Self {
            points: points.fold(0, u32::saturating_add),
            users: document.peek("cluster")["users"] == true,
            ..Self::from_head(&document.peek("lab"), defaults::LAB_MINUTES)?
        })
    }

    fn from_head(head: &Value, default_minutes: u32) -> Option<Self> {
        let title = head["title"].as_str()?.lines().next()?;
        // A list of strings can be written as a single string.
        let written = &head["competencies"];
        let competencies = written.as_array().map(Vec::as_slice);
        let competencies = competencies.unwrap_or(std::slice::from_ref(written)).iter();
        let competencies = competencies.filter_map(Value::as_str).map(String::from);
        Some(Self {
            competencies: competencies.collect(),
            difficulty: head["difficulty"].as_str().and_then(|one| one.parse().ok()),
            title: title.chars().take(defaults::MAX_TITLE_CHARS).collect(),
            minutes: number(&head["minutes"], default_minutes),
            points: 0,
            users: false,
        })
    }
}

fn number(value: &Value, default: u32) -> u32 {
    let number = value.as_u64().and_then(|number| u16::try_from(number).ok());
    number.map_or(default, u32::from)
}
