//! How well a learner has recently done in each domain of the exam, and what to do next.
//!
//! Everything here is a function of a [`Catalog`] and the time. `book/src/study-plan.md` explains
//! the formula.

mod drills;
mod levels;
mod next;
#[cfg(test)]
mod tests;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

pub use self::drills::next_drill;
use self::levels::Results;
pub use self::next::{Action, NextStep};
use crate::course::catalog::{Catalog, Domain};

/// The level from which a competency needs no more labs, and a mock exam is suggested.
pub const GOAL_PERCENT: u32 = 66;

/// A learner's levels. Each is a percentage, rounded down.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Readiness {
    /// The domains' levels, weighted as in the exam.
    pub level: u32,
    /// The heaviest first.
    pub domains: Vec<DomainLevel>,
    /// The levels at the end of each day (UTC), from the first result to today, for at most a
    /// year. Empty without results.
    pub history: Vec<Day>,
    /// The recommended next step.
    pub next: NextStep,
}

/// The level in one domain.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DomainLevel {
    /// The domain that the level is for.
    pub domain: Domain,
    /// The domain's name, for display.
    pub title: &'static str,
    /// Its percentage of the exam.
    pub weight: u32,
    /// The mean of its competencies' levels.
    pub level: u32,
    /// The level in each of the domain's competencies.
    pub competencies: Vec<CompetencyLevel>,
}

/// The level in one competency.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CompetencyLevel {
    /// `domain/topic`.
    pub competency: &'static str,
    /// The competency's name, for display.
    pub title: &'static str,
    /// From 0 to 100.
    pub level: u32,
    /// When it last had a result: RFC 3339, UTC.
    pub practised_at: Option<String>,
    /// The name of the lab or drill to practise it with.
    pub practice: Option<String>,
}

/// The levels on one day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Day {
    /// As in `2026-12-27`.
    pub date: String,
    /// The overall level, as in [`Readiness::level`].
    pub level: u32,
    /// In the order of [`Readiness::domains`].
    pub domains: [u32; 5],
}

impl Readiness {
    /// The readiness at `now`.
    pub fn new(catalog: &Catalog, now: Timestamp) -> Self {
        let results = Results::new(catalog);
        let domain_level = |domain: Domain| DomainLevel {
            domain,
            title: domain.title(),
            weight: domain.weight(),
            level: results.domain_level(domain, now),
            competencies: Vec::from_iter(domain.competencies().map(|one| CompetencyLevel {
                competency: one.id,
                title: one.title,
                level: results.level(one.id, now),
                practised_at: results.latest(one.id).map(|at| at.to_string()),
                practice: catalog.practice_for(one.id).map(|lab| lab.name.clone()),
            })),
        };
        Self {
            level: results.day(now).level,
            domains: Domain::ALL.map(domain_level).into(),
            history: results.history(now),
            next: next::step(catalog, &results, now),
        }
    }
}
