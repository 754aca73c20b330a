//! Compares the values of a field by what they mean, not by how they are written.

use kube_api::cron::{self, Schedule};
use kube_api::quantity::Quantity;
use kube_api::selector::{LabelSelector, selector_text};
use serde_json::Value;

/// What kind of value a field holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldKind {
    /// Anything else.
    Text,
    /// A path in a file system. In a URL, a trailing slash matters.
    Path,
    /// A number with a unit, such as `64Mi`.
    Quantity,
    /// A CronJob's schedule.
    Schedule,
    /// The name of a container image.
    Image,
    /// A label selector.
    Selector,
}

impl FieldKind {
    /// The meaning of the field that `keys` lead to.
    pub fn of(keys: &[&str]) -> Self {
        let has = |any: &[&str]| keys.iter().any(|key| any.contains(key));
        match keys[..] {
            // Users choose the keys of these maps.
            _ if has(&["data", "labels", "annotations", "parameters"]) => Self::Text,
            [.., "matchLabels" | "selector" | "nodeSelector", key] if key != "matchLabels" => {
                Self::Text
            }
            [.., "mountPath" | "subPath" | "workingDir" | "devicePath"]
            | [.., "hostPath" | "local" | "nfs" | "items", "path"] => Self::Path,
            [.., "schedule"] => Self::Schedule,
            [.., "image"] => Self::Image,
            [.., "scopeSelector"] => Self::Text,
            [.., "selector" | "matchLabels"] => Self::Selector,
            [.., key] if key.ends_with("Selector") => Self::Selector,
            [.., "sizeLimit" | "averageValue"] | [.., "target", "value"] => Self::Quantity,
            _ if has(&["requests", "limits", "hard", "used"]) => Self::Quantity,
            _ if has(&["capacity", "allocatable", "overhead"]) => Self::Quantity,
            _ => Self::Text,
        }
    }

    /// Whether `found` means the same as `wanted`. What can't be parsed is compared as text.
    pub fn same(self, found: &str, wanted: &str) -> bool {
        if found == wanted || found.is_empty() || wanted.is_empty() {
            return found == wanted;
        }
        match self {
            Self::Text => false,
            Self::Path => clean_path(found) == clean_path(wanted),
            Self::Quantity => same_quantity(found, wanted),
            Self::Schedule => times(found).is_some_and(|found| Some(found) == times(wanted)),
            Self::Image => same_image(found, wanted),
            Self::Selector => match (parse_selector(found), parse_selector(wanted)) {
                (Some(found), Some(wanted)) => {
                    found.iter().all(|one| wanted.contains(one))
                        && wanted.iter().all(|one| found.contains(one))
                }
                _ => false,
            },
        }
    }
}

/// A path without `.` and needless slashes. `..` stays, because links decide where it leads.
pub fn clean_path(path: &str) -> String {
    let names = path.split('/').filter(|name| !matches!(*name, "" | "."));
    let root = if path.starts_with('/') { "/" } else { "" };
    format!("{root}{}", Vec::from_iter(names).join("/"))
}

/// Compares quantities, or entries of a map of them, such as `cpu=500m`.
fn same_quantity(found: &str, wanted: &str) -> bool {
    let (found_key, found) = found.split_once('=').unwrap_or(("", found));
    let (wanted_key, wanted) = wanted.split_once('=').unwrap_or(("", wanted));
    // `==` would also compare their notations.
    let amounts = Quantity::parse(found).zip(Quantity::parse(wanted));
    let order = amounts.and_then(|(found, wanted)| found.partial_cmp(&wanted));
    found_key == wanted_key && order.is_some_and(std::cmp::Ordering::is_eq)
}

/// `wanted` may end in `:*`, which stands for any tag or digest.
fn same_image(found: &str, wanted: &str) -> bool {
    let (found, wanted) = (full_image(found), full_image(wanted));
    match wanted.strip_suffix(":*") {
        Some(repository) => found
            .strip_prefix(repository)
            .is_some_and(|rest| rest.starts_with([':', '@']) && !rest.contains('/')),
        None => found == wanted,
    }
}

fn full_image(reference: &str) -> String {
    let full = image::full_name(reference);
    match full.split_once('/') {
        Some(("docker.io" | "index.docker.io", path)) => {
            let library = if path.contains('/') { "" } else { "library/" };
            format!("docker.io/{library}{path}")
        }
        _ => full,
    }
}

/// When a schedule fires.
#[derive(PartialEq)]
enum Times {
    EverySeconds(i64),
    /// Bit sets of the minutes and the hours, and for each date, of the weekdays on which it counts.
    Calendar(u64, u64, Vec<u64>),
}

fn times(schedule: &str) -> Option<Times> {
    /// The bit with which `cron::parse` marks a field as unrestricted.
    const STAR: u64 = 1 << 63;
    const ALL_WEEKDAYS: u64 = 0x7f;
    const MONTH_DAYS: [u64; 12] = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
    let [minutes, hours, days, months, weekdays] = match cron::parse(&sunday_as_0(schedule)).ok()? {
        Schedule::Every(seconds) => return Some(Times::EverySeconds(seconds)),
        Schedule::Calendar(sets) => sets,
    };
    // If both kinds of day are restricted, either is enough.
    let either = (days | weekdays) & STAR == 0;
    let weekdays_on = |month: u64, day: u64| match (days & (1 << day) != 0, either) {
        _ if months & (1 << month) == 0 => 0,
        (true, true) => ALL_WEEKDAYS,
        (false, false) => 0,
        _ => weekdays & ALL_WEEKDAYS,
    };
    let dates = (1..).zip(MONTH_DAYS);
    let dates = dates.flat_map(|(month, last)| (1..=last).map(move |day| weekdays_on(month, day)));
    Some(Times::Calendar(
        minutes & !STAR,
        hours & !STAR,
        dates.collect(),
    ))
}

/// Rewrites the weekday 7, which crontab accepts and Kubernetes doesn't.
fn sunday_as_0(schedule: &str) -> String {
    let Some((rest, weekdays)) = schedule.trim().rsplit_once(' ') else {
        return schedule.trim().to_owned();
    };
    let rewrite = |part: &str| match part.strip_suffix("-7") {
        _ if part == "7" => "0".to_owned(),
        Some(first) => format!("{first}-6,0"),
        None => part.to_owned(),
    };
    let parts: Vec<String> = weekdays.split(',').map(rewrite).collect();
    format!("{rest} {}", parts.join(","))
}

/// The selector without requirements. An empty text would mean that there is no selector.
const EMPTY_SELECTOR: &str = "{}";

/// A label selector or a plain map of labels, as `kubectl get -l` takes it. `None` for anything
/// else.
pub fn selector_as_text(value: &Value) -> Option<String> {
    let map = value.as_object()?;
    let is_part = |key: &String| key == "matchLabels" || key == "matchExpressions";
    let text = if map.values().all(Value::is_string) {
        selector_text(&serde_json::json!({ "matchLabels": value }))
    } else if map.keys().all(is_part) {
        selector_text(value)
    } else {
        return None;
    };
    Some(match text.is_empty() {
        true => EMPTY_SELECTOR.to_owned(),
        false => text,
    })
}

/// The requirements in the text of a selector.
pub fn requirements(selector: &str) -> Vec<&str> {
    let mut in_set = false;
    let separates = |letter| {
        in_set = letter == '(' || (in_set && letter != ')');
        letter == ',' && !in_set
    };
    let parts = selector.split(separates).map(str::trim);
    parts.filter(|part| *part != EMPTY_SELECTOR).collect()
}

fn parse_selector(text: &str) -> Option<Vec<LabelSelector>> {
    let parse = |one| LabelSelector::parse(one).ok();
    requirements(text).into_iter().map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row: a field, what the lab wants, values that mean the same, and values that don't.
    const ROWS: &str = "
        .a.mountPath       | /data/db    | /data/db/; //data/./db       | data/db; /data; /data/db/..
        .hostPath.path     | /           | //; /.                       | .
        .httpGet.path      | /ready      | /ready                       | /ready/
        .limits.memory     | 1Gi         | 1024Mi; 1073741824           | 1G; much
        .hard.cpu          | 0.5         | 500m                         | 501m
        .resources.limits  | cpu=1       | cpu=1000m                    | memory=1; 1
        .data.limits       | 1           | 1                            | 1000m
        .spec.replicas     | 1000        | 1000                         | 1k
        .spec.schedule     | 37 23 * * * | 37 23 */1 * *; 37 23 1-31 * 1; 37 23 ? 1-12 0-6 | 37 23 */2 * *; 23 37 * * *
        .spec.schedule     | @daily      | 0 0 * * *; 00  0 * * *       | @hourly; @every 24h
        .spec.schedule     | */20 * * * 5-7 | 0,20,40 0-23 * * SUN,fri,6 | */20 * 1-31 * 0,5,6
        .spec.schedule     | 0 0 * * 7   | @weekly                      | 0 0 * * 6
        .spec.schedule     | 0 0 1 * 1   | 0 0 1 * mon                  | 0 0 1 * *; 0 0 * * 1
        .a.image           | nginx       | docker.io/nginx; index.docker.io/library/nginx:latest | nginx:1; a.io/nginx
        .image             | nginx:1.27  | docker.io/library/nginx:1.27 | nginx; nginx:1.27.1; nginx:1.27@sha256:0
        .image             | nginx:*     | nginx; nginx:1; nginx@sha256:0 | nginx2:1; a/nginx; nginx:80/a
        .spec.podSelector  | app=web     | app in (web); app==web       | app in (web,db); app=web,a=b; {}; app
        .spec.selector     | a in (1,2),!b | !b, a in (2,1)             | a in (1,2)
        .spec.selector.image | a         | a                            | a:latest
    ";

    #[test]
    fn values_are_compared_by_meaning() {
        for row in ROWS.trim().lines() {
            let cells: Vec<&str> = row.split('|').map(str::trim).collect();
            let (meaning, wanted) = (
                FieldKind::of(&Vec::from_iter(cells[0].split('.'))),
                cells[1],
            );
            for (values, same) in [(cells[2], true), (cells[3], false), ("", false)] {
                for found in values.split("; ") {
                    assert_eq!(meaning.same(found, wanted), same, "{found} in {row}");
                }
            }
        }
    }
}
