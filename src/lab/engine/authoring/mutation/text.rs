//! What a lab's text says. It decides which changes should cost points.

use lab_format::Lab;

/// Phrases that forbid changing what their sentence names.
const KEEPS: [&str; 11] = [
    "not change",
    "not edit",
    "not modify",
    "not touch",
    "without changing",
    "without editing",
    "without touching",
    "unchanged",
    "untouched",
    "as it is",
    "as they are",
];

/// Phrases that forbid further changes to what the solution works on.
const KEEPS_REST: [&str; 6] = [
    "change nothing else",
    "change anything else",
    "set no other",
    "other settings",
    "keep everything else",
    "keep the rest",
];

const TASK_SEPARATOR: &str = "\n\n\x0c";

/// What a learner reads of a lab.
pub(super) struct LabText(pub String);

impl LabText {
    pub(super) fn new(lab: &Lab) -> Self {
        let tasks = lab.tasks.iter().map(|task| task.text.as_str());
        Self(tasks.fold(lab.intro.clone(), |all, text| all + TASK_SEPARATOR + text))
    }

    fn words(&self) -> impl Iterator<Item = &str> {
        let is_separator = |c: char| c.is_whitespace() || "`,;()*\"".contains(c);
        self.0
            .split(is_separator)
            .map(|word| word.trim_end_matches(['.', ':']))
    }

    /// Whether `word` appears as a whole word.
    pub(super) fn states(&self, word: &str) -> bool {
        self.words().any(|own| own == word)
    }

    /// Whether it names `path`, or a directory below the top level that contains it.
    pub(super) fn names_file(&self, path: &str) -> bool {
        let mut paths = self
            .words()
            .filter(|word| word.trim_end_matches('/').matches('/').count() > 1);
        paths.any(|own| std::path::Path::new(path).starts_with(own))
    }

    /// Whether any of the lower-case `phrases` appears.
    pub(super) fn has(&self, phrases: &[&str]) -> bool {
        let text = Vec::from_iter(self.0.split_whitespace()).join(" ");
        let text = text.to_lowercase().replace("n't", " not");
        phrases.iter().any(|phrase| text.contains(phrase))
    }

    /// The clauses that forbid a change.
    pub(super) fn prohibitions(&self) -> Self {
        let mut text = self.0.replace("\n\n", ". ").replace('\n', " ");
        for separator in ["; ", ": ", ", and ", ", but "] {
            text = text.replace(separator, ". ");
        }
        let text = text.replace(" without ", ". without ");
        let clauses = text
            .split(". ")
            .filter(|one| Self((*one).into()).has(&KEEPS));
        Self(Vec::from_iter(clauses).join(". "))
    }

    /// The introduction and the tasks that forbid changing more than they require. Empty if none does.
    pub(super) fn keeping_rest(&self) -> Self {
        let parts = self.0.split_inclusive(TASK_SEPARATOR);
        Self(
            parts
                .filter(|part| Self((*part).into()).has(&KEEPS_REST))
                .collect(),
        )
    }
}
