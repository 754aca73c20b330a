//! Turns a kubelet's counters into usage.

use std::collections::BTreeMap;

/// Over a shorter time, a container's CPU usage is mostly noise.
const MIN_WINDOW_MS: i64 = 1000;

/// What is measured.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Node,
    /// A Pod's `namespace/name`, and the container's name.
    Container(String, String),
}

#[derive(Debug, Clone, Copy, Default)]
struct Point {
    started_seconds: f64,
    time_ms: i64,
    cpu_seconds: f64,
    memory_bytes: f64,
}

/// The average CPU usage during a window, and the memory in use at its end.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Usage {
    pub end_ms: i64,
    pub window_ms: i64,
    pub nano_cores: u64,
    pub memory_bytes: u64,
}

struct Series {
    /// The start of the next window.
    base: Point,
    usage: Option<Usage>,
}

impl Series {
    fn is_settled(&self) -> bool {
        self.usage
            .is_some_and(|usage| usage.window_ms >= MIN_WINDOW_MS)
    }
}

/// Why a kubelet was scraped.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Scrape {
    /// `--metric-resolution` has passed.
    Regular,
    /// Something has no usage yet. Everything else keeps its window.
    Extra,
}

/// The usage of one node and its containers.
#[derive(Default)]
pub(crate) struct NodeUsage(BTreeMap<Subject, Series>);

impl NodeUsage {
    /// Takes the text of `/metrics/resource`. `now_ms` stands in for missing timestamps.
    pub(crate) fn update(&mut self, text: &str, now_ms: i64, scrape: Scrape) {
        let mut before = std::mem::take(&mut self.0);
        for (subject, point) in parse(text, now_ms) {
            let old = before.remove(&subject).filter(|old| {
                old.base.started_seconds == point.started_seconds
                    && old.base.cpu_seconds <= point.cpu_seconds
                    && old.base.time_ms <= point.time_ms
            });
            let mut series = old.unwrap_or(Series {
                base: point,
                usage: None,
            });
            let window_ms = point.time_ms.saturating_sub(series.base.time_ms);
            // The server is ready once a node has a usage, so its first one needn't be accurate.
            let is_enough = window_ms >= MIN_WINDOW_MS
                || window_ms > 0 && subject == Subject::Node && series.usage.is_none();
            if is_enough && (scrape == Scrape::Regular || !series.is_settled()) {
                let used_seconds = point.cpu_seconds - series.base.cpu_seconds;
                series.usage = Some(Usage {
                    end_ms: point.time_ms,
                    window_ms,
                    nano_cores: (used_seconds * 1e12 / window_ms as f64).round() as u64,
                    memory_bytes: point.memory_bytes as u64,
                });
                series.base = point;
            }
            self.0.insert(subject, series);
        }
    }

    /// Whether everything has a usage that can stay until the next regular scrape.
    pub(crate) fn is_settled(&self) -> bool {
        self.0.values().all(Series::is_settled)
    }

    pub(crate) fn node(&self) -> Option<Usage> {
        self.0.get(&Subject::Node)?.usage
    }

    /// The running containers of the Pod `namespace/name`; `None` unless each has a usage.
    pub(crate) fn pod(&self, key: &str) -> Option<Vec<(String, Usage)>> {
        let first = Subject::Container(key.to_owned(), String::new());
        let mut containers = Vec::new();
        for (subject, series) in self.0.range(first..) {
            match subject {
                Subject::Container(pod, name) if pod == key => {
                    containers.push((name.clone(), series.usage?));
                }
                _ => break,
            }
        }
        (!containers.is_empty()).then_some(containers)
    }
}

/// Skips lines that it doesn't understand. Label values are names, so they need no escapes.
fn parse(text: &str, now_ms: i64) -> BTreeMap<Subject, Point> {
    let mut points: BTreeMap<Subject, Point> = BTreeMap::new();
    for line in text.lines() {
        let mut words = line.split(' ');
        let (Some(series), Some(Ok(value))) = (words.next(), words.next().map(str::parse::<f64>))
        else {
            continue;
        };
        let (name, labels) = series.split_once('{').unwrap_or((series, ""));
        let label = |name: &str| {
            let mut pairs = labels.split([',', '}']).flat_map(|own| own.split_once('='));
            let found = pairs.find(|pair| pair.0 == name);
            found.map_or("", |pair| pair.1.trim_matches('"'))
        };
        let (subject, quantity) = match name.split_once('_') {
            Some(("node", quantity)) => (Subject::Node, quantity),
            Some(("container", quantity)) => {
                let pod = format!("{}/{}", label("namespace"), label("pod"));
                (Subject::Container(pod, label("container").into()), quantity)
            }
            _ => continue,
        };
        let point = points.entry(subject).or_default();
        match quantity {
            "cpu_usage_seconds_total" => {
                point.cpu_seconds = value;
                let time_ms = words.next().and_then(|time| time.parse().ok());
                point.time_ms = time_ms.unwrap_or(now_ms);
            }
            "memory_working_set_bytes" => point.memory_bytes = value,
            "start_time_seconds" => point.started_seconds = value,
            _ => {}
        }
    }
    points.retain(|_, point| point.time_ms > 0);
    points
}

#[cfg(test)]
mod tests {
    use super::Scrape::{Extra, Regular};
    use super::*;

    fn text(time_ms: i64, cpu_seconds: f64, started_seconds: u32) -> String {
        let labels = r#"{container="c",namespace="n",pod="p"}"#;
        format!(
            "# TYPE node_cpu_usage_seconds_total counter\n\
             node_cpu_usage_seconds_total {cpu_seconds} {time_ms}\n\
             container_cpu_usage_seconds_total{labels} {cpu_seconds} {time_ms}\n\
             container_memory_working_set_bytes{labels} 1.048576e+06 {time_ms}\n\
             container_start_time_seconds{labels} {started_seconds}\n\
             nonsense\n"
        )
    }

    #[test]
    fn a_container_needs_two_points_and_keeps_its_window() {
        let mut node = NodeUsage::default();
        for (time_ms, cpu_seconds, started, scrape, expected) in [
            (1000, 1.0, 1, Regular, None),
            (1100, 1.1, 1, Extra, None),
            (3000, 2.0, 1, Extra, Some((500_000_000, 2000))),
            (5000, 4.0, 1, Extra, Some((500_000_000, 2000))),
            (13_000, 4.0, 1, Regular, Some((200_000_000, 10_000))),
            // It has restarted.
            (23_000, 5.0, 20, Regular, None),
            (25_000, 5.0, 20, Extra, Some((0, 2000))),
            // The counter went back.
            (35_000, 1.0, 20, Regular, None),
        ] {
            node.update(&text(time_ms, cpu_seconds, started), 0, scrape);
            let found = node.pod("n/p").map(|containers| containers[0].1);
            let summary = found.map(|usage| (usage.nano_cores, usage.window_ms));
            assert_eq!(summary, expected, "at {time_ms} ms");
            assert!(found.is_none_or(|usage| usage.memory_bytes == 1 << 20));
            assert_eq!(node.is_settled(), expected.is_some());
            assert_eq!(node.pod("n/"), None);
        }
    }

    #[test]
    fn a_node_has_a_usage_at_once_and_loses_it_with_its_kubelet() {
        let mut node = NodeUsage::default();
        node.update(&text(1000, 1.0, 1), 0, Regular);
        node.update(&text(1100, 1.05, 1), 0, Extra);
        assert_eq!(node.node().map(|usage| usage.nano_cores), Some(500_000_000));
        node.update("", 0, Regular);
        assert_eq!(node.node(), None);
    }
}
