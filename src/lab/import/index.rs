//! A scenario's `index.json`.

use std::{collections::BTreeMap, path::Path};

use lab_format::standard;
use serde::{Deserialize, de::IgnoredAny};

pub(crate) const FILE: &str = "index.json";

const MAX_STEPS: usize = 100;

type Unknown = BTreeMap<String, IgnoredAny>;

#[derive(Deserialize)]
pub(crate) struct Index {
    pub title: String,
    #[serde(default)]
    pub description: String,
    #[serde(default)]
    pub difficulty: String,
    /// Free text, or a number of minutes.
    pub time: Option<serde_json::Value>,
    #[serde(default)]
    pub details: Details,
    pub backend: Backend,
    #[serde(flatten)]
    unknown: Unknown,
}

#[derive(Deserialize)]
pub(crate) struct Backend {
    pub imageid: String,
    #[serde(flatten)]
    unknown: Unknown,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Details {
    pub intro: Page,
    pub steps: Vec<Page>,
    pub finish: Page,
    /// By host.
    pub assets: BTreeMap<String, Vec<Asset>>,
    #[serde(flatten)]
    unknown: Unknown,
}

/// The introduction, a step or the last page. All but `title` are paths, and empty if absent.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Page {
    pub title: String,
    pub text: String,
    pub background: String,
    pub foreground: String,
    /// The older name of `background`.
    #[serde(rename = "courseData")]
    pub course_data: String,
    /// The older name of `foreground`.
    pub code: String,
    pub verify: String,
    /// Not Killercoda's, but some authors use it.
    pub solution: String,
    #[serde(flatten)]
    unknown: Unknown,
}

#[derive(Deserialize)]
pub(crate) struct Asset {
    /// A path or a pattern below `assets/`.
    pub file: String,
    /// A directory on the host.
    pub target: String,
    #[serde(default)]
    pub chmod: String,
    #[serde(flatten)]
    unknown: Unknown,
}

/// Reads the index of the scenario in `dir`. The error says what is wrong with it.
pub(crate) fn read(dir: &Path) -> Result<Index, String> {
    let text = standard::read(dir, &dir.join(FILE)).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => {
            "there is no such file; name the directory of one scenario".to_owned()
        }
        _ => error.to_string(),
    })?;
    let index: Index = serde_json::from_str(text.trim_start_matches('\u{feff}'))
        .map_err(|error| error.to_string())?;
    if index.details.steps.len() > MAX_STEPS {
        return Err(format!("it has more than {MAX_STEPS} steps"));
    }
    Ok(index)
}

impl Index {
    /// The fields that a lab has no use for, as in `details.steps[].answer`.
    pub(crate) fn unused_fields(&self) -> Vec<String> {
        let Details { intro, finish, .. } = &self.details;
        let mut tables = vec![
            ("", &self.unknown),
            ("backend.", &self.backend.unknown),
            ("details.", &self.details.unknown),
            ("details.intro.", &intro.unknown),
            ("details.finish.", &finish.unknown),
        ];
        let steps = self.details.steps.iter();
        tables.extend(steps.map(|step| ("details.steps[].", &step.unknown)));
        let assets = self.details.assets.values().flatten();
        tables.extend(assets.map(|asset| ("details.assets.*[].", &asset.unknown)));
        let mut fields = Vec::new();
        for (prefix, unknown) in tables {
            fields.extend(unknown.keys().map(|key| format!("{prefix}{key}")));
        }
        let misplaced = [
            ("intro.verify", &intro.verify),
            ("intro.solution", &intro.solution),
            ("finish.verify", &finish.verify),
            ("finish.solution", &finish.solution),
            ("finish.background", &finish.background),
            ("finish.foreground", &finish.foreground),
            ("finish.courseData", &finish.course_data),
            ("finish.code", &finish.code),
        ];
        let misplaced = misplaced.iter().filter(|(_, path)| !path.is_empty());
        fields.extend(misplaced.map(|(name, _)| format!("details.{name}")));
        fields
    }
}

/// The minutes in a text such as `10-15 minutes` (the upper bound) or `1 hour 30 min`.
pub(crate) fn minutes(time: &str) -> Option<u32> {
    let parts = crate::text::regex(r"(?i)(?:[\d.]+\s*(?:-|–|to)\s*)?([\d.]+)\s*([a-z]?)");
    let mut total = 0.0;
    for part in parts.captures_iter(time) {
        let number: f64 = part[1].parse().ok()?;
        total += match &part[2] {
            "h" | "H" => number * 60.0,
            "m" | "M" | "" => number,
            _ => return None,
        };
    }
    (1.0..=600.0).contains(&total).then_some(total as u32)
}
