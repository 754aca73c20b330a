//! Chooses the next drill.

use jiff::Timestamp;

use super::levels::{Results, age_days, is_mastered};
use crate::course::catalog::{Catalog, Domain, Entry, Kind};

/// From this age on, a competency is as due as one that was never practised.
const DUE_DAYS: i64 = 25;
/// What each day without practice adds to a competency's need.
const NEED_PER_DAY: i64 = 2;

/// The drill to do next, in `domain` or in any; `None` if there is none that can be started.
/// One that is running or was left unsolved is never chosen, since that would delete its run.
///
/// `served` has the names of the drills of this sitting so far: none comes again before all have
/// come. Among the rest, the greatest need wins, which is the drill's gain, plus 2 for each day
/// without a result in its first competency, up to 50. Then comes the drill that was done longest
/// ago, then the easier one.
pub fn next_drill<'a>(
    catalog: &'a Catalog,
    domain: Option<Domain>,
    served: &[String],
    now: Timestamp,
) -> Option<&'a Entry> {
    let results = Results::new(catalog);
    let due = |competency: &String| {
        let latest = results.latest(competency);
        let days = latest.map_or(DUE_DAYS, |at| age_days(at, now));
        NEED_PER_DAY * days.clamp(0, DUE_DAYS)
    };
    let need = |drill: &Entry| {
        i64::from(gain(drill, &results, now)) + drill.competencies.first().map_or(0, due)
    };
    let drills = catalog.of_kind(Kind::Drill).filter(|drill| {
        drill.is_usable()
            && !drill.has_work_to_lose()
            && (domain.is_none() || drill.domain == domain)
    });
    drills.min_by_key(|drill| {
        (
            served.iter().filter(|name| **name == drill.name).count(),
            served.last() == Some(&drill.name),
            -need(drill),
            drill.graded_at(),
            drill.difficulty,
        )
    })
}

/// What the level of the drill's first competency lacks of 100, unless this drill can't raise it.
pub(super) fn gain(drill: &Entry, results: &Results<'_>, now: Timestamp) -> u32 {
    match drill.competencies.first() {
        Some(competency) if !is_mastered(drill, now) => 100 - results.level(competency, now),
        _ => 0,
    }
}
