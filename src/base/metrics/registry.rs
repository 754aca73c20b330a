//! The global registry. A series is looked up once and then updated without locking.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use parking_lot::Mutex;

use crate::text::{Kind, TextWriter, format_labels};

/// A counter or gauge.
#[derive(Clone, Debug, Default)]
pub struct Cell(Arc<AtomicU64>);

impl Cell {
    /// Adds `n`.
    #[inline]
    pub fn add(&self, n: u64) {
        self.0.fetch_add(n, Ordering::Relaxed);
    }
    /// Adds one.
    #[inline]
    pub fn inc(&self) {
        self.add(1);
    }
    /// Subtracts `n`.
    #[inline]
    pub fn sub(&self, n: u64) {
        // Wraps around below zero, which reading as a signed number undoes.
        self.0.fetch_sub(n, Ordering::Relaxed);
    }
    /// Subtracts one.
    #[inline]
    pub fn dec(&self) {
        self.sub(1);
    }
    /// Sets the value.
    #[inline]
    pub fn set(&self, n: u64) {
        self.0.store(n, Ordering::Relaxed);
    }
    /// The current value.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// A histogram of durations.
#[derive(Clone, Debug)]
pub struct Histogram(Arc<Buckets>);

#[derive(Debug)]
struct Buckets {
    /// Upper bounds in seconds.
    bounds: Vec<f64>,
    /// Not cumulative.
    counts: Vec<AtomicU64>,
    count: AtomicU64,
    /// Nanoseconds.
    sum: AtomicU64,
}

impl Histogram {
    /// Records one observation.
    #[inline]
    pub fn observe(&self, took: Duration) {
        let seconds = took.as_secs_f64();
        if let Some(bucket) = self.0.bounds.iter().position(|bound| seconds <= *bound) {
            self.0.counts[bucket].fetch_add(1, Ordering::Relaxed);
        }
        self.0.count.fetch_add(1, Ordering::Relaxed);
        self.0.sum.fetch_add(
            u64::try_from(took.as_nanos()).unwrap_or(u64::MAX),
            Ordering::Relaxed,
        );
    }
}

/// `start`, `start*2`, … in seconds, as Prometheus' `ExponentialBuckets(start, 2, count)`.
#[must_use]
pub fn exponential_buckets(start: f64, count: usize) -> Vec<f64> {
    std::iter::successors(Some(start), |bound| Some(bound * 2.0))
        .take(count)
        .collect()
}

#[derive(Clone)]
enum Series {
    Cell(Cell),
    /// Nanoseconds, shown as seconds.
    Seconds(Cell),
    Histogram(Histogram),
}

struct Family {
    help: &'static str,
    kind: Kind,
    /// By its labels as they are printed, without braces.
    series: BTreeMap<String, Series>,
}

/// Some labels come from the network, so further series of a family aren't exported.
const MAX_SERIES: usize = 2048;

static REGISTRY: Mutex<BTreeMap<&str, Family>> = Mutex::new(BTreeMap::new());

/// Returns the registered series with this name and these labels, or registers `new`.
fn register(
    name: &'static str,
    kind: Kind,
    help: &'static str,
    labels: &[(&str, &str)],
    new: Series,
) -> Series {
    let mut registry = REGISTRY.lock();
    let family = registry.entry(name).or_insert_with(|| Family {
        help,
        kind,
        series: BTreeMap::new(),
    });
    let labels = format_labels(labels);
    if family.series.len() >= MAX_SERIES && !family.series.contains_key(&labels) {
        return new;
    }
    family.series.entry(labels).or_insert(new).clone()
}

impl Series {
    fn into_cell(self) -> Cell {
        match self {
            Self::Cell(cell) | Self::Seconds(cell) => cell,
            // A name should only ever have one type. If not, return a dummy rather than panic.
            Self::Histogram(_) => Cell::default(),
        }
    }
}

/// Sets a counter that is measured in seconds.
pub fn set_seconds(name: &'static str, help: &'static str, to: Duration) {
    let series = register(
        name,
        Kind::Counter,
        help,
        &[],
        Series::Seconds(Cell::default()),
    );
    let nanos = u64::try_from(to.as_nanos()).unwrap_or(u64::MAX);
    series.into_cell().set(nanos);
}

/// Gets or creates a counter.
pub fn counter(name: &'static str, help: &'static str, labels: &[(&str, &str)]) -> Cell {
    let new = Series::Cell(Cell::default());
    register(name, Kind::Counter, help, labels, new).into_cell()
}

/// Gets or creates a gauge.
pub fn gauge(name: &'static str, help: &'static str, labels: &[(&str, &str)]) -> Cell {
    let new = Series::Cell(Cell::default());
    register(name, Kind::Gauge, help, labels, new).into_cell()
}

/// Gets or creates a histogram. `bounds` are in seconds, ascending.
pub fn histogram(
    name: &'static str,
    help: &'static str,
    bounds: Vec<f64>,
    labels: &[(&str, &str)],
) -> Histogram {
    let new = Histogram(Arc::new(Buckets {
        counts: bounds.iter().map(|_| AtomicU64::new(0)).collect(),
        bounds,
        count: AtomicU64::new(0),
        sum: AtomicU64::new(0),
    }));
    let series = Series::Histogram(new.clone());
    match register(name, Kind::Histogram, help, labels, series) {
        Series::Histogram(histogram) => histogram,
        Series::Cell(_) | Series::Seconds(_) => new,
    }
}

/// Renders all registered metrics for `/metrics`, sorted by name and labels.
#[must_use]
pub fn render() -> String {
    let mut out = TextWriter::default();
    for (name, family) in REGISTRY.lock().iter() {
        out.family(name, family.kind, family.help);
        for (labels, series) in &family.series {
            match series {
                Series::Cell(cell) if family.kind == Kind::Gauge => {
                    out.line(name, labels, &cell.get().cast_signed());
                }
                Series::Cell(cell) => out.line(name, labels, &cell.get()),
                Series::Seconds(cell) => out.line(name, labels, &seconds(cell.get())),
                Series::Histogram(histogram) => histogram.0.write(&mut out, name, labels),
            }
        }
    }
    out.finish()
}

fn seconds(nanos: u64) -> f64 {
    Duration::from_nanos(nanos).as_secs_f64()
}

impl Buckets {
    fn write(&self, out: &mut TextWriter, name: &str, labels: &str) {
        let comma = if labels.is_empty() { "" } else { "," };
        let bucket = format!("{name}_bucket");
        let count = self.count.load(Ordering::Relaxed);
        let mut n = 0;
        for (bound, counted) in self.bounds.iter().zip(&self.counts) {
            n += counted.load(Ordering::Relaxed);
            out.line(&bucket, &format!("{labels}{comma}le=\"{bound}\""), &n);
        }
        out.line(&bucket, &format!("{labels}{comma}le=\"+Inf\""), &count);
        let sum = seconds(self.sum.load(Ordering::Relaxed));
        out.line(&format!("{name}_sum"), labels, &sum);
        out.line(&format!("{name}_count"), labels, &count);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn renders_the_prometheus_text_format() {
        counter("test_total", "Help.", &[("To", "a\"b")]).add(3);
        gauge("test_gauge", "Help.", &[]).set(1);
        gauge("test_gauge", "Help.", &[]).dec();
        gauge("test_gauge", "Help.", &[]).dec();
        set_seconds("test_seconds_total", "Help.", Duration::from_millis(1500));
        histogram("test_seconds", "Help.", exponential_buckets(0.001, 2), &[])
            .observe(Duration::from_millis(2));
        let text = render();
        for line in [
            "# TYPE test_total counter",
            "test_total{To=\"a\\\"b\"} 3",
            "test_gauge -1",
            "# TYPE test_seconds_total counter",
            "test_seconds_total 1.5",
            "test_seconds_bucket{le=\"0.001\"} 0",
            "test_seconds_bucket{le=\"0.002\"} 1",
            "test_seconds_bucket{le=\"+Inf\"} 1",
            "test_seconds_sum 0.002",
            "test_seconds_count 1",
        ] {
            assert!(
                text.lines().any(|found| found == line),
                "{line} is missing in\n{text}"
            );
        }
    }
}
