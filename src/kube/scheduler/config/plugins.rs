//! Which plugins a profile runs at each extension point.

use super::field::{Field, Result};

/// An extension point.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Point {
    PreEnqueue,
    QueueSort,
    PreFilter,
    Filter,
    PostFilter,
    PreScore,
    Score,
    Reserve,
    Permit,
    PreBind,
    Bind,
    PostBind,
}

use Point::{
    Bind, Filter, Permit, PostBind, PostFilter, PreBind, PreEnqueue, PreFilter, PreScore,
    QueueSort, Reserve, Score,
};

const POINTS: [(Point, &str); 12] = [
    (PreEnqueue, "preEnqueue"),
    (QueueSort, "queueSort"),
    (PreFilter, "preFilter"),
    (Filter, "filter"),
    (PostFilter, "postFilter"),
    (PreScore, "preScore"),
    (Score, "score"),
    (Reserve, "reserve"),
    (Permit, "permit"),
    (PreBind, "preBind"),
    (Bind, "bind"),
    (PostBind, "postBind"),
];

/// A plugin's name is that of its variant.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Plugin {
    SchedulingGates,
    PrioritySort,
    NodeName,
    NodeUnschedulable,
    TaintToleration,
    NodeAffinity,
    NodePorts,
    NodeResourcesFit,
    VolumeRestrictions,
    NodeVolumeLimits,
    VolumeBinding,
    VolumeZone,
    PodTopologySpread,
    InterPodAffinity,
    DefaultPreemption,
    NodeResourcesBalancedAllocation,
    ImageLocality,
    DefaultBinder,
}

const FILTERS: &[Point] = &[PreFilter, Filter];
const FILTERS_AND_SCORES: &[Point] = &[PreFilter, Filter, PreScore, Score];

/// The plugins in their default order, with their default weights and their extension points.
#[rustfmt::skip]
const PLUGINS: [(Plugin, i64, &[Point]); 18] = [
    (Plugin::SchedulingGates, 1, &[PreEnqueue]),
    (Plugin::PrioritySort, 1, &[QueueSort]),
    (Plugin::NodeName, 1, &[Filter]),
    (Plugin::NodeUnschedulable, 1, &[Filter]),
    (Plugin::TaintToleration, 3, &[Filter, PreScore, Score]),
    (Plugin::NodeAffinity, 2, FILTERS_AND_SCORES),
    (Plugin::NodePorts, 1, FILTERS),
    (Plugin::NodeResourcesFit, 1, FILTERS_AND_SCORES),
    (Plugin::VolumeRestrictions, 1, FILTERS),
    (Plugin::NodeVolumeLimits, 1, FILTERS),
    (Plugin::VolumeBinding, 1, &[PreFilter, Filter, PreScore, Score, Reserve, PreBind]),
    (Plugin::VolumeZone, 1, FILTERS),
    (Plugin::PodTopologySpread, 2, FILTERS_AND_SCORES),
    (Plugin::InterPodAffinity, 2, FILTERS_AND_SCORES),
    (Plugin::DefaultPreemption, 1, &[PreEnqueue, PostFilter]),
    (Plugin::NodeResourcesBalancedAllocation, 1, &[PreScore, Score]),
    (Plugin::ImageLocality, 1, &[Score]),
    (Plugin::DefaultBinder, 1, &[Bind]),
];

/// A plugin that runs at the first point must also run at the second.
const NEEDS: [(Point, Point); 4] = [
    (Filter, PreFilter),
    (Score, PreScore),
    (Filter, Reserve),
    (Filter, PreBind),
];

impl Plugin {
    pub(super) fn read(name: &Field<'_>) -> Result<Self> {
        let text = name.text()?;
        let mut all = PLUGINS.iter().map(|row| row.0);
        (all.find(|plugin| plugin.is_named(text)))
            .ok_or_else(|| name.not_supported(format!("plugin {text:?} does not exist")))
    }

    fn is_named(self, name: &str) -> bool {
        format!("{self:?}") == name
    }

    fn extends(self, point: Point) -> bool {
        (PLUGINS.iter()).any(|(plugin, _, points)| *plugin == self && points.contains(&point))
    }
}

/// Plugins in the order in which they run, with their weights.
pub(crate) type Weighted = Vec<(Plugin, i64)>;

/// The lists `enabled` and `disabled` of one extension point.
struct Set<'a> {
    enabled: Weighted,
    disabled: Vec<&'a str>,
}

impl<'a> Set<'a> {
    fn read(set: &Field<'a>, point: Option<Point>) -> Result<Self> {
        let [enabled_list, disabled_list] = set.fields(["enabled", "disabled"])?;
        let (mut enabled, mut disabled) = (Weighted::new(), Vec::new());
        for item in enabled_list.items()? {
            let [name, weight] = item.fields(["name", "weight"])?;
            let plugin = Plugin::read(&name)?;
            if point.is_some_and(|point| !plugin.extends(point)) {
                return Err(name.invalid("the plugin does not extend this extension point"));
            }
            if enabled.iter().any(|(other, _)| *other == plugin) {
                return Err(name.duplicate());
            }
            enabled.push((plugin, weight.number(1, 0..=i32::MAX.into())?.max(1)));
        }
        for item in disabled_list.items()? {
            disabled.push(item.fields(["name", "weight"])?[0].text()?);
        }
        Ok(Self { enabled, disabled })
    }

    /// The inherited plugins that aren't disabled, with this set's weights, then its other plugins.
    fn apply(&self, inherited: impl Iterator<Item = (Plugin, i64)>) -> Weighted {
        let is_disabled = |plugin: Plugin| {
            (self.disabled.iter()).any(|name| *name == "*" || plugin.is_named(name))
        };
        let mut all = Vec::from_iter(inherited.filter(|(plugin, _)| !is_disabled(*plugin)));
        for &(plugin, weight) in &self.enabled {
            match all.iter_mut().find(|(other, _)| *other == plugin) {
                Some(found) => found.1 = weight,
                None => all.push((plugin, weight)),
            }
        }
        all
    }
}

/// Reads a profile's `plugins`. The result is indexed by [`Point`].
pub(super) fn read(field: &Field<'_>) -> Result<Vec<Weighted>> {
    let names = POINTS.iter().map(|(_, name)| *name).chain(["multiPoint"]);
    field.allow(&Vec::from_iter(names))?;
    let defaults = PLUGINS.iter().map(|(plugin, weight, _)| (*plugin, *weight));
    let shared = Set::read(&field.at("multiPoint"), None)?.apply(defaults);
    let mut points = Vec::new();
    for (point, name) in POINTS {
        let set = Set::read(&field.at(name), Some(point))?;
        let inherited = shared.iter().filter(|(plugin, _)| plugin.extends(point));
        let mut plugins = set.apply(inherited.copied());
        // Those that are enabled both here and in `multiPoint` run first.
        plugins.sort_by_key(|(plugin, _)| {
            let position = set.enabled.iter().position(|(own, _)| own == plugin);
            let is_shared = shared.iter().any(|(other, _)| other == plugin);
            position.filter(|_| is_shared).unwrap_or(usize::MAX)
        });
        if plugins.is_empty() && matches!(point, QueueSort | Bind) {
            return Err(field.at(name).required() + ": a profile needs such a plugin");
        }
        points.push(plugins);
    }
    for (point, needed) in NEEDS {
        for (plugin, _) in &points[point as usize] {
            let runs = points[needed as usize].iter().any(|row| row.0 == *plugin);
            if plugin.extends(needed) && !runs {
                let [name, needed] = [point, needed].map(|point| POINTS[point as usize].1);
                let why = format!("{plugin:?} runs at {name}, so it must also run at {needed}");
                return Err(field.at(needed).not_supported(why));
            }
        }
    }
    Ok(points)
}
