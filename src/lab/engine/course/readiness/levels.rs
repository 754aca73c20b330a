//! The formula for the levels.

use std::{cmp::Reverse, collections::BTreeMap};

use jiff::{SignedDuration, Timestamp, tz::TimeZone};

use super::Day;
use crate::course::{
    catalog::{Catalog, Domain, Entry, Kind},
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
    pub(crate) fn new(catalog: &'a Catalog) -> Self {
        let mut all: BTreeMap<&str, Vec<Score>> = BTreeMap::new();
        for (source, entry) in catalog.entries.iter().enumerate() {
            for attempt in counted_attempts(entry) {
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
    pub(crate) fn latest(&self, competency: &str) -> Option<Timestamp> {
        Some(self.0.get(competency)?.first()?.at)
    }

    /// The level of `competency` as it was at `now`.
    pub(crate) fn level(&self, competency: &str, now: Timestamp) -> u32 {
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
            let weight = (FORGOTTEN_DAYS - age_days(score.at, now)).clamp(0, full_weight);
            sum += weight * i64::from(score.percent);
            weights += weight;
        }
        u32::try_from(sum / weights.max(MIN_RESULTS * full_weight)).unwrap_or(0)
    }

    pub(crate) fn domain_level(&self, domain: Domain, now: Timestamp) -> u32 {
        let levels = domain.competencies().map(|one| self.level(one.id, now));
        let (sum, count) = levels.fold((0, 0), |(sum, count), level| (sum + level, count + 1));
        sum / count
    }

    pub(crate) fn day(&self, now: Timestamp) -> Day {
        let domains = Domain::ALL.map(|domain| self.domain_level(domain, now));
        let weighted = Domain::ALL.into_iter().zip(domains);
        let weighted = weighted.map(|(domain, level)| domain.weight() * level);
        Day {
            date: now.to_zoned(TimeZone::UTC).date().to_string(),
            level: weighted.sum::<u32>() / 100,
            domains,
        }
    }

    pub(crate) fn history(&self, now: Timestamp) -> Vec<Day> {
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

/// The whole days from `at` to `now`.
pub(super) fn age_days(at: Timestamp, now: Timestamp) -> i64 {
    now.duration_since(at).as_hours() / 24
}

/// Whether the latest result of a lab or a drill is perfect and still counts in full, so that
/// repeating it would add nothing to a level.
pub(super) fn is_mastered(entry: &Entry, now: Timestamp) -> bool {
    counted_attempts(entry).next_back().is_some_and(|attempt| {
        let is_fresh = |at| age_days(at, now) <= FRESH_DAYS;
        attempt.unaided_percent() == 100 && attempt.graded_at().is_some_and(is_fresh)
    })
}

/// The attempts that give a result, oldest first. One with the seed of an earlier one doesn't if the
/// solution for those values was shown, as it is in the report of every exam.
pub(super) fn counted_attempts(entry: &Entry) -> impl DoubleEndedIterator<Item = &Attempt> {
    let counts = |&(at, attempt): &(usize, &Attempt)| {
        let gave_it_away = |earlier: &Attempt| {
            earlier.seed == attempt.seed && (entry.kind == Kind::Exam || !earlier.helped.is_empty())
        };
        !is_only_a_look(attempt) && !entry.attempts[..at].iter().any(gave_it_away)
    };
    let attempts = entry.attempts.iter().enumerate();
    attempts.filter(counts).map(|(_, attempt)| attempt)
}

fn is_only_a_look(attempt: &Attempt) -> bool {
    attempt.result.earned_hundredths == 0
        && attempt.helped.is_empty()
        && attempt.worked_seconds < MIN_RUN_SECONDS
}
