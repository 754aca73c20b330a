//! What lists show of a lab or an exam pack. Templates aren't rendered and scripts aren't read, so
//! the time this takes doesn't depend on what a file says.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::{Name, defaults, pack, read::Document, standard};

/// The headline of a lab or an exam pack. The file may still have errors.
#[derive(Debug, Clone)]
pub struct Summary {
    /// On one line.
    pub title: String,
    pub minutes: u32,
    /// The total of a lab's tasks; 0 for a pack.
    pub points: u32,
    /// Whether a lab requires users other than root; false for a pack.
    pub users: bool,
    /// The directories of a pack's labs; empty for a lab.
    pub labs: Vec<PathBuf>,
}

impl Summary {
    /// Reads the lab in `dir`; `None` if it is unreadable, not TOML, or has no title.
    pub fn for_lab(dir: &Path) -> Option<Self> {
        let text = standard::read(dir, &dir.join("lab.toml")).ok()?;
        let document = Document::parse("", &text).ok()?;
        let tasks = document.peek("task");
        let points = tasks.as_array().into_iter().flatten();
        let points = points.map(|task| number(&task["points"], 1));
        Some(Self {
            points: points.fold(0, u32::saturating_add),
            users: document.peek("cluster")["users"] == true,
            ..Self::from_head(&document.peek("lab"), defaults::LAB_MINUTES)?
        })
    }

    /// Like [`Self::for_lab`], for the pack in `file`.
    pub fn for_pack(file: &Path) -> Option<Self> {
        let text = standard::read(file.parent()?, file).ok()?;
        let document = Document::parse("", &text).ok()?;
        let items = document.peek("item");
        let names = items.as_array().into_iter().flatten();
        let names = names.filter_map(|item| item["lab"].as_str()?.parse::<Name>().ok());
        let mut labs: Vec<_> = names.map(|name| pack::shelf(file).join(name)).collect();
        labs.sort();
        labs.dedup();
        Some(Self {
            labs,
            ..Self::from_head(&document.peek("pack"), defaults::EXAM_MINUTES)?
        })
    }

    fn from_head(head: &Value, default_minutes: u32) -> Option<Self> {
        let title = head["title"].as_str()?.lines().next()?;
        Some(Self {
            title: title.chars().take(defaults::MAX_TITLE_CHARS).collect(),
            minutes: number(&head["minutes"], default_minutes),
            points: 0,
            users: false,
            labs: Vec::new(),
        })
    }
}

fn number(value: &Value, default: u32) -> u32 {
    let number = value.as_u64().and_then(|number| u16::try_from(number).ok());
    number.map_or(default, u32::from)
}
