//! Chooses the next drill.

use jiff::Timestamp;

use super::levels::Results;
use crate::catalog::{Catalog, Domain, Entry, Kind};

/// From this age on, a competency is as due as one that was never practised.
const DUE_DAYS: i64 = 25;
/// What each day without practice adds to a competency's need.
const NEED_PER_DAY: i64 = 2;

/// The drill to do next, in `domain` or in any; `None` if there is none that can be started.
/// One that is running or was left unsolved is never chosen, since that would delete its run.
///
/// `served` has the names of the drills of this sitting so far: none comes again before all have
/// come. Among the rest, the drill whose first competency has the greatest need wins, which is what
/// its level lacks of 100, plus 2 for each day without a result, up to 50. Then comes the drill
/// that was done longest ago, then the easier one.
pub fn next_drill<'a>(
    catalog: &'a Catalog,
    domain: Option<Domain>,
    served: &[String],
    now: Timestamp,
) -> Option<&'a Entry> {
    let results = Results::new(catalog);
    let need = |competency: &String| {
        let age = |at| now.duration_since(at).as_hours() / 24;
        let days = results.latest(competency).map_or(DUE_DAYS, age);
        100 - i64::from(results.level(competency, now)) + NEED_PER_DAY * days.clamp(0, DUE_DAYS)
    };
    let drills = catalog.of_kind(Kind::Drill).filter(|drill| {
        drill.is_usable() && !drill.is_unfinished() && (domain.is_none() || drill.domain == domain)
    });
    drills.min_by_key(|drill| {
        (
            served.iter().filter(|name| **name == drill.name).count(),
            served.last() == Some(&drill.name),
            -drill.competencies.first().map_or(0, need),
            drill.graded_at(),
            drill.difficulty,
        )
    })
}
