//! Exam packs: weighted labs with one time limit. A pack is a file `packs/NAME.toml` next to the
//! labs' directories.

mod items;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    path::{Path, PathBuf},
};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::items::{Labs, WrittenItem};
pub(crate) use self::items::{lab_dir, leads_out};
use crate::{
    Name, defaults, diagnostic::LoadError, model::Tool, parse::Format, read::Document, schema,
    standard, table::Table, vars::stable_hash,
};

/// A kubedrill exam pack.
#[derive(Deserialize, JsonSchema)]
#[schemars(rename = "packs/NAME.toml")]
struct PackFile {
    pack: Pack,
    #[schemars(length(min = 1))]
    item: Vec<WrittenItem>,
}

/// An exam.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Pack {
    /// The file it was read from.
    #[serde(skip)]
    pub file: PathBuf,
    /// The file's name without its extension.
    pub id: Name,
    /// The SHA-256 of the hashes of the file and of every lab that it names, in hexadecimal. It is
    /// the same for all draws.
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
    /// Whether the exam's seed decides the order of the labs.
    #[serde(default)]
    pub shuffle: bool,
    /// Every lab that the exam can have, each once. Never empty. After [`Self::drawn`], these are
    /// the labs of one exam, and their weights add up to 100.
    #[serde(skip)]
    pub items: Vec<Item>,
    /// Empty after [`Self::drawn`].
    #[serde(skip)]
    pub pools: Vec<Pool>,
}

/// A lab in the exam.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Item {
    /// The lab's name.
    pub lab: Name,
    /// The lab's directory.
    pub dir: PathBuf,
    /// The lab's hash.
    pub sha256: String,
    /// The lab's title.
    pub title: String,
    /// The programs that the lab needs. Only the draw uses them, so they are not saved.
    #[serde(skip)]
    pub tools: Vec<Tool>,
    /// The ids of the tasks that count. Never empty.
    pub tasks: Vec<String>,
    /// The lab's percentage of the exam.
    pub weight: u32,
    /// What it counts towards in the report.
    pub competency: String,
}

/// Labs of equal weight, of which an exam has only some.
#[derive(Debug, Clone)]
pub struct Pool {
    /// Its part of [`Pack::items`].
    members: Range<usize>,
    /// How many of them an exam has.
    draw: usize,
}

impl Pack {
    /// The exam that `seed` selects: only the labs drawn from the pools, in the pack's order unless
    /// it is shuffled. The result depends on the seed, the pack's id and the labs' names, and is the
    /// same in every release.
    #[must_use]
    pub fn drawn(&self, seed: u64) -> Self {
        let drawn = self.draw(seed).into_iter();
        let mut items: Vec<Item> = drawn.map(|at| self.items[at].clone()).collect();
        if self.shuffle {
            // Not by rank, which is low for whatever a pool yields.
            let scope = format!("packs/{}/order", self.id);
            items.sort_by_cached_key(|item| stable_hash(seed, &scope, &item.lab, 0));
        }
        Self {
            items,
            pools: Vec::new(),
            shuffle: false,
            ..self.clone()
        }
    }

    /// For each lab that `seed` selects and that is not `is_usable`, a usable one that it doesn't
    /// select: from the same pool if possible, else from another. If there is none, the lab is to be left
    /// out.
    pub fn replacements(&self, seed: u64, is_usable: &dyn Fn(&Item) -> bool) -> Replacements {
        let drawn = self.draw(seed);
        let (mut spare, mut replacements) = (Vec::new(), Replacements::new());
        for at in (0..self.items.len()).filter(|at| !drawn.contains(at)) {
            spare.extend(is_usable(&self.items[at]).then_some(at));
        }
        spare.sort_by_cached_key(|at| self.rank(seed, *at));
        for at in drawn.iter().filter(|at| !is_usable(&self.items[**at])) {
            let pool = self.pools.iter().find(|pool| pool.members.contains(at));
            let is_sibling = |other| pool.is_some_and(|pool| pool.members.contains(other));
            let index = spare.iter().position(is_sibling).unwrap_or(0);
            let other = (index < spare.len()).then(|| self.items[spare.remove(index)].lab.clone());
            replacements.insert(self.items[*at].lab.clone(), other);
        }
        replacements
    }

    /// Like [`Self::drawn`], with some labs replaced. A replacement gets the place and the weight.
    /// The weight of a lab that is left out is shared among the others, unless none would remain.
    #[must_use]
    pub fn drawn_with(&self, seed: u64, replacements: &Replacements) -> Self {
        let mut exam = self.drawn(seed);
        for item in &mut exam.items {
            let wanted = replacements.get(&item.lab).and_then(Option::as_ref);
            if let Some(other) = self.items.iter().find(|other| Some(&other.lab) == wanted) {
                *item = Item {
                    weight: item.weight,
                    ..other.clone()
                };
            }
        }
        let stays = |item: &Item| replacements.get(&item.lab) != Some(&None);
        if exam.items.iter().any(stays) {
            exam.items.retain(stays);
            scale_weights(&mut exam.items);
        }
        exam
    }

    /// The labs of a pool with the lowest ranks are drawn.
    fn rank(&self, seed: u64, at: usize) -> u64 {
        // No lab has this name, so the draw says nothing about any variable.
        let scope = format!("packs/{}", self.id);
        stable_hash(seed, &scope, &self.items[at].lab, 0)
    }

    /// The positions in [`Self::items`] of the labs that `seed` selects.
    fn draw(&self, seed: u64) -> BTreeSet<usize> {
        let mut drawn: BTreeSet<usize> = (0..self.items.len()).collect();
        for pool in &self.pools {
            let mut members: Vec<usize> = pool.members.clone().collect();
            members.sort_by_cached_key(|at| self.rank(seed, *at));
            for at in members.iter().skip(pool.draw) {
                drawn.remove(at);
            }
        }
        drawn
    }

    /// A few seeds, starting with `first`, whose exams together have every lab of the pack.
    pub fn covering_seeds(&self, first: u64) -> Vec<u64> {
        /// How many seeds compete for each place in the result.
        const CANDIDATES: usize = 64;
        let mut seeds = vec![first];
        let mut seen = self.draw(first);
        let mut later = (1..=u64::MAX).map(|step| first.wrapping_add(step));
        while seen.len() < self.items.len() {
            let candidates = later.by_ref().take(CANDIDATES);
            let gains = candidates.map(|seed| (&self.draw(seed) - &seen, seed));
            let best = gains.max_by_key(|(new, _)| new.len());
            if let Some((new, seed)) = best.filter(|(new, _)| !new.is_empty()) {
                seen.extend(new);
                seeds.push(seed);
            }
        }
        seeds
    }
}

/// Makes the weights add up to 100 again. Those that lose the most by rounding down are rounded up.
fn scale_weights(items: &mut [Item]) {
    let sum = items.iter().map(|item| item.weight).sum::<u32>().max(1);
    let mut order = Vec::from_iter(0..items.len());
    order.sort_by_key(|at| Reverse(items[*at].weight * 100 % sum));
    for item in items.iter_mut() {
        item.weight = item.weight * 100 / sum;
    }
    let missing = 100 - items.iter().map(|item| item.weight).sum::<u32>();
    for (at, _) in order.into_iter().zip(0..missing) {
        items[at].weight += 1;
    }
}

/// The JSON schema of a pack file.
pub fn schema() -> Value {
    schema::for_type::<PackFile>()
}

/// The directory with the labs of the pack in `file`.
fn labs_dir(file: &Path) -> &Path {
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
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    if pack.id != *stem {
        let message = "the pack's id does not match the name of its file";
        root.child("pack")
            .error("id", "lab::id", message, &format!("expected `{stem}`"));
    }
    let tables: Vec<Table<'_>> = root.children("item").collect();
    validate_weights(&item, &tables);
    let mut labs = Labs::new(format, file);
    for (item, table) in item.into_iter().zip(&tables) {
        let (start, draw) = (pack.items.len(), usize::from(item.draw));
        pack.items.extend(item.resolve(table, &mut labs));
        let members = start..pack.items.len();
        if members.len() > draw {
            pack.pools.push(Pool { members, draw });
        }
    }
    let hashes = standard::sha256(text.as_bytes()) + &labs.hashes;
    pack.sha256 = standard::sha256(hashes.as_bytes());
    source.finish().map(|()| pack)
}

fn validate_weights(items: &[WrittenItem], tables: &[Table<'_>]) {
    let weights = items.iter().map(|item| item.weight * u32::from(item.draw));
    let sum: u32 = weights.sum();
    let is_valid = |table: &Table<'_>| table.is_valid("weight") && table.is_valid("draw");
    if sum != 100
        && tables.iter().all(is_valid)
        && let Some(first) = tables.first()
    {
        let label = match items.iter().any(|item| item.draw > 1) {
            true => "expected 100; a pool's weight counts once for each lab drawn",
            false => "expected 100",
        };
        let message = format!("the weights add up to {sum}");
        first.error("", "lab::weights", &message, label);
    }
}

/// Explicitly set variables, by lab and name.
pub type Overrides = BTreeMap<Name, BTreeMap<String, String>>;

/// Labs of an exam, each with the lab that takes its place; `None` if it is left out.
pub type Replacements = BTreeMap<Name, Option<Name>>;
