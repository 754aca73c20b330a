//! The formula for the levels.

use std::{cmp::Reverse, collections::BTreeMap};

use jiff::{SignedDuration, Timestamp, tz::TimeZone};

use super::Day;
use crate::{
    catalog::{Catalog, Domain, Kind},
    progress::Attempt,
};

/// A result counts in full for this long.
const FRESH_DAYS: i64 = 14;
/// Then its weight falls evenly, to nothing at this age.
const FORGOTTEN_DAYS: i64 = 60;
/// The latest results of this many labs, drills or exams count for a competency.
const MAX_RESULTS: usize = 3;
/// With less weight than that of this many fresh results, the rest counts as zero.
const MIN_RESULTS: i64 = 2;
/// A shorter run without points was only a look at the lab.
const MIN_RUN_SECONDS: u64 = 60;
const MAX_HISTORY_DAYS: i64 = 365;

/// What one attempt says about one competency.
struct Score {
    /// The position of the lab, drill or exam in the catalogue.
    source: usize,
    at: Timestamp,
    /// Earned without aid.
    percent: u32,
}

/// The scores in each competency, newest first.
pub(super) struct Results<'a>(BTreeMap<&'a str, Vec<Score>>);

impl<'a> Results<'a> {
    pub fn new(catalog: &'a Catalog) -> Self {
        let mut all: BTreeMap<&str, Vec<Score>> = BTreeMap::new();
        for (source, entry) in catalog.entries.iter().enumerate() {
            for attempt in entry.attempts.iter().filter(|one| !is_only_a_look(one)) {
                let Some(at) = attempt.graded_at() else {
                    continue;
                };
                let percents: Vec<(&String, u32)> = match entry.kind {
                    Kind::Exam => (attempt.competencies.iter())
                        .map(|one| (&one.competency, one.percent().min(100)))
                        .collect(),
                    Kind::Lab | Kind::Drill => (entry.competencies.iter())
                        .map(|competency| (competency, attempt.unaided_percent()))
                        .collect(),
                };
                for (competency, percent) in percents {
                    let score = Score {
                        source,
                        at,
                        percent,
                    };
                    all.entry(competency).or_default().push(score);
                }
            }
        }
        for scores in all.values_mut() {
            scores.sort_by_key(|score| Reverse(score.at));
        }
        Self(all)
    }

    /// When `competency` last had a result.
    pub fn latest(&self, competency: &str) -> Option<Timestamp> {
        Some(self.0.get(competency)?.first()?.at)
    }

    /// The level of `competency` as it was at `now`.
    pub fn level(&self, competency: &str, now: Timestamp) -> u32 {
        let mut counted: Vec<&Score> = Vec::new();
        let scores = self.0.get(competency).into_iter().flatten();
        for score in scores.filter(|score| score.at <= now) {
            if counted.len() < MAX_RESULTS && counted.iter().all(|one| one.source != score.source) {
                counted.push(score);
            }
        }
        let full_weight = FORGOTTEN_DAYS - FRESH_DAYS;
        let (mut sum, mut weights) = (0, 0);
        for score in counted {
            let age_days = now.duration_since(score.at).as_hours() / 24;
            let weight = (FORGOTTEN_DAYS - age_days).clamp(0, full_weight);
            sum += weight * i64::from(score.percent);
            weights += weight;
        }
        u32::try_from(sum / weights.max(MIN_RESULTS * full_weight)).unwrap_or(0)
    }

    pub fn domain_level(&self, domain: Domain, now: Timestamp) -> u32 {
        let levels = domain.competencies().map(|one| self.level(one.id, now));
        let (sum, count) = levels.fold((0, 0), |(sum, count), level| (sum + level, count + 1));
        sum / count
    }

    pub fn day(&self, now: Timestamp) -> Day {
        let domains = Domain::ALL.map(|domain| self.domain_level(domain, now));
        let weighted = Domain::ALL.into_iter().zip(domains);
        let weighted = weighted.map(|(domain, level)| domain.weight() * level);
        Day {
            date: now.to_zoned(TimeZone::UTC).date().to_string(),
            level: weighted.sum::<u32>() / 100,
            domains,
        }
    }

    pub fn history(&self, now: Timestamp) -> Vec<Day> {
        const DAY_SECONDS: i64 = 86_400;
        let Some(first) = self.0.values().flatten().map(|score| score.at).min() else {
            return Vec::new();
        };
        let day_of = |at: Timestamp| at.as_second().div_euclid(DAY_SECONDS);
        let today = day_of(now);
        let end_of = |day: i64| {
            let midnight = Timestamp::from_second((day + 1) * DAY_SECONDS).ok()?;
            midnight.checked_sub(SignedDuration::from_nanos(1)).ok()
        };
        let days = day_of(first).max(today - MAX_HISTORY_DAYS + 1)..=today;
        let ends = days.filter_map(end_of);
        ends.map(|end| self.day(end.min(now))).collect()
    }
}

fn is_only_a_look(attempt: &Attempt) -> bool {
    attempt.result.earned_hundredths == 0
        && attempt.helped.is_empty()
        && attempt.worked_seconds < MIN_RUN_SECONDS
}
