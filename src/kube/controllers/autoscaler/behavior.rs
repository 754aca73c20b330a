//! How far an autoscaler follows a proposal: stabilization windows, rates and bounds.

use kube_api::object::{int, list, text};
use serde_json::Value;

use super::{Note, number};

pub(crate) const NOT_STABILIZED: Note =
    ("ReadyForNewScale", "recommended size matches current size");
const HELD_DOWN: Note = (
    "ScaleUpStabilized",
    "recent recommendations were lower than current one, applying the lowest recent recommendation",
);
const HELD_UP: Note = (
    "ScaleDownStabilized",
    "recent recommendations were higher than current one, applying the highest recent recommendation",
);
pub(crate) const NOT_LIMITED: Note = (
    "DesiredWithinRange",
    "the desired count is within the acceptable range",
);
const UP_TOO_FAST: Note = (
    "ScaleUpLimit",
    "the desired replica count is increasing faster than the maximum scale rate",
);
const DOWN_TOO_FAST: Note = (
    "ScaleDownLimit",
    "the desired replica count is decreasing faster than the maximum scale rate",
);
const TOO_MANY: Note = (
    "TooManyReplicas",
    "the desired replica count is more than the maximum replica count",
);
const TOO_FEW: Note = (
    "TooFewReplicas",
    "the desired replica count is less than the minimum replica count",
);

#[derive(Clone, Copy, PartialEq)]
enum Direction {
    Up,
    Down,
}

impl Direction {
    fn of(change: i64) -> Self {
        if change > 0 { Self::Up } else { Self::Down }
    }

    fn rules(self, autoscaler: &Value) -> &Value {
        let behavior = &autoscaler["spec"]["behavior"];
        match self {
            Self::Up => &behavior["scaleUp"],
            Self::Down => &behavior["scaleDown"],
        }
    }
}

/// `minReplicas` and `maxReplicas`.
pub(crate) fn bounds(autoscaler: &Value) -> (i64, i64) {
    let min = int(autoscaler, "spec.minReplicas").unwrap_or(1);
    (min, number(autoscaler, "spec.maxReplicas"))
}

pub(crate) struct Decision {
    pub replicas: i64,
    /// Why earlier proposals overruled this one.
    pub stabilized: Option<Note>,
    /// Which rate or bound applied after that.
    pub limited: Option<Note>,
}

/// A number at a point in time.
struct Entry {
    time_ms: i64,
    replicas: i64,
}

/// An autoscaler's recent proposals and changes.
#[derive(Default)]
pub(crate) struct History {
    proposals: Vec<Entry>,
    /// Negative for replicas that were removed.
    changes: Vec<Entry>,
}

impl History {
    /// Counts the size at the first sync as a proposal, so that a new autoscaler, or a restarted
    /// controller, doesn't scale down at once.
    pub(crate) fn begin(&mut self, replicas: i64, time_ms: i64) {
        if self.proposals.is_empty() {
            self.proposals.push(Entry { time_ms, replicas });
        }
    }

    /// Records a change of size, which replaces one that no policy of its direction looks at.
    pub(crate) fn scaled(&mut self, autoscaler: &Value, replicas: i64, time_ms: i64) {
        let direction = Direction::of(replicas);
        let policies = list(direction.rules(autoscaler), "policies").iter();
        let Some(longest_s) = policies.map(|one| number(one, "periodSeconds")).max() else {
            return;
        };
        let outdated = self.changes.iter().rposition(|one| {
            Direction::of(one.replicas) == direction && time_ms - one.time_ms > longest_s * 1000
        });
        if let Some(index) = outdated {
            self.changes.remove(index);
        }
        self.changes.push(Entry { time_ms, replicas });
    }

    /// Records a proposal, and decides on the next size.
    pub(crate) fn decide(
        &mut self,
        autoscaler: &Value,
        current: i64,
        proposed: i64,
        default_down_window_ms: i64,
        now_ms: i64,
    ) -> Decision {
        let window_ms = |direction: Direction, default_ms| {
            int(direction.rules(autoscaler), "stabilizationWindowSeconds")
                .map_or(default_ms, |seconds| seconds.saturating_mul(1000))
        };
        let up_ms = window_ms(Direction::Up, 0);
        let down_ms = window_ms(Direction::Down, default_down_window_ms);
        self.proposals
            .retain(|one| now_ms - one.time_ms < up_ms.max(down_ms));
        let lowest = within(&self.proposals, up_ms, now_ms).fold(proposed, i64::min);
        let highest = within(&self.proposals, down_ms, now_ms).fold(proposed, i64::max);
        self.proposals.push(Entry {
            time_ms: now_ms,
            replicas: proposed,
        });

        // Without `behavior`, older rules apply, which differ from its defaults.
        let has_behavior = autoscaler["spec"]["behavior"].is_object();
        let (wanted, floor, ceiling) = if has_behavior {
            let reach = |direction| self.reach(autoscaler, direction, current, now_ms);
            let wanted = current.clamp(lowest, highest);
            (wanted, reach(Direction::Down), reach(Direction::Up))
        } else {
            (highest, 0, (2 * current).max(4))
        };
        let (min, max) = bounds(autoscaler);
        let (replicas, limited) = if has_behavior && wanted == current {
            (wanted, None)
        } else if wanted > ceiling.min(max) {
            let note = if ceiling < max { UP_TOO_FAST } else { TOO_MANY };
            (ceiling.min(max), Some(note))
        } else if wanted < floor.max(min) {
            let note = if floor > min { DOWN_TOO_FAST } else { TOO_FEW };
            (floor.max(min), Some(note))
        } else {
            (wanted, None)
        };
        let held = if wanted < proposed {
            HELD_DOWN
        } else {
            HELD_UP
        };
        Decision {
            replicas,
            stabilized: (wanted != proposed).then_some(held),
            limited,
        }
    }

    /// The furthest size in one direction that the policies allow now.
    fn reach(&self, autoscaler: &Value, direction: Direction, current: i64, now_ms: i64) -> i64 {
        let rules = direction.rules(autoscaler);
        let steps = list(rules, "policies").iter().map(|policy| {
            let period_ms = number(policy, "periodSeconds") * 1000;
            let start = current - within(&self.changes, period_ms, now_ms).sum::<i64>();
            let value = number(policy, "value");
            let (base, share) = (start as f64, value as f64 / 100.0);
            let step = match (direction, text(policy, "type")) {
                (Direction::Up, "Pods") => start + value - current,
                (Direction::Down, "Pods") => current - (start - value),
                (Direction::Up, _) => i64::from((base * (1.0 + share)).ceil() as i32) - current,
                (Direction::Down, _) => current - i64::from((base * (1.0 - share)) as i32),
            };
            step.max(0)
        });
        let step = match text(rules, "selectPolicy") {
            "Disabled" => None,
            "Min" => steps.min(),
            _ => steps.max(),
        };
        match direction {
            Direction::Up => current + step.unwrap_or(0),
            Direction::Down => current - step.unwrap_or(0),
        }
    }
}

fn within(entries: &[Entry], window_ms: i64, now_ms: i64) -> impl Iterator<Item = i64> {
    // An entry from the future, after the clock was set back, is not in an empty window.
    let is_recent = move |one: &&Entry| (now_ms - one.time_ms).max(0) < window_ms;
    entries.iter().filter(is_recent).map(|one| one.replicas)
}
