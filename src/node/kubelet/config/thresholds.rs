//! Eviction thresholds, and which of them are met. No IO: measurements and the time are arguments.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kube_api::{object, quantity::Quantity};
use sandbox::disk::Amount;
use serde_json::Value;
use tokio::time::Instant;

use super::resources::{self, MEMORY, STORAGE};
use super::{duration, quantity};

/// A condition of the Node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Pressure {
    Memory,
    Disk,
    Pid,
}

impl Pressure {
    pub(crate) const ALL: [Self; 3] = [Self::Memory, Self::Disk, Self::Pid];

    /// The condition's type.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Memory => "MemoryPressure",
            Self::Disk => "DiskPressure",
            Self::Pid => "PIDPressure",
        }
    }

    /// The end of the reasons of the condition and of its event, and the condition's message.
    pub(crate) fn wording(self, holds: bool) -> (&'static str, &'static str) {
        match (self, holds) {
            (Self::Memory, true) => (
                "HasInsufficientMemory",
                "kubelet has insufficient memory available",
            ),
            (Self::Memory, false) => (
                "HasSufficientMemory",
                "kubelet has sufficient memory available",
            ),
            (Self::Disk, true) => ("HasDiskPressure", "kubelet has disk pressure"),
            (Self::Disk, false) => ("HasNoDiskPressure", "kubelet has no disk pressure"),
            (Self::Pid, true) => (
                "HasInsufficientPID",
                "kubelet has insufficient PID available",
            ),
            (Self::Pid, false) => ("HasSufficientPID", "kubelet has sufficient PID available"),
        }
    }
}

/// What a threshold is about. Memory is reclaimed first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Signal {
    Memory,
    /// What is left of the memory that isn't reserved.
    PodMemory,
    NodeBytes,
    NodeInodes,
    ImageBytes,
    ImageInodes,
    Pids,
}

impl Signal {
    /// `None` for the signals of `containerfs`, whose thresholds Kubernetes ignores.
    fn parse(name: &str) -> Result<Option<Self>, String> {
        Ok(Some(match name {
            "memory.available" => Self::Memory,
            "allocatableMemory.available" => Self::PodMemory,
            "nodefs.available" => Self::NodeBytes,
            "nodefs.inodesFree" => Self::NodeInodes,
            "imagefs.available" => Self::ImageBytes,
            "imagefs.inodesFree" => Self::ImageInodes,
            "pid.available" => Self::Pids,
            "containerfs.available" | "containerfs.inodesFree" => return Ok(None),
            _ => return Err(format!("unsupported eviction signal {name}")),
        }))
    }

    pub(crate) fn pressure(self) -> Pressure {
        match self {
            Self::Memory | Self::PodMemory => Pressure::Memory,
            Self::Pids => Pressure::Pid,
            _ => Pressure::Disk,
        }
    }

    /// The resource that is running out.
    pub(crate) fn resource(self) -> &'static str {
        match self {
            Self::Memory | Self::PodMemory => MEMORY,
            Self::NodeBytes | Self::ImageBytes => STORAGE,
            Self::NodeInodes | Self::ImageInodes => "inodes",
            Self::Pids => "pids",
        }
    }
}

/// The measurements of one moment.
pub(crate) type Observations = BTreeMap<Signal, Amount>;

#[derive(Debug, Clone, Copy)]
enum Limit {
    Absolute(Quantity),
    /// Of the capacity. Go's precision shows in what is allocatable.
    Fraction(f32),
}

impl Limit {
    fn parse(text: &str) -> Result<Self, String> {
        let Some(number) = text.strip_suffix('%') else {
            return quantity(text).map(Self::Absolute);
        };
        match number.parse::<f32>() {
            Ok(percent) => Ok(Self::Fraction(percent / 100.0)),
            Err(_) => Err(format!("parsing {number:?}: invalid syntax")),
        }
    }

    fn of(self, capacity: u64) -> Quantity {
        match self {
            Self::Absolute(amount) => amount,
            Self::Fraction(part) => resources::bytes((capacity as f64 * f64::from(part)) as u64),
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Threshold {
    pub signal: Signal,
    limit: Limit,
    /// How long it must be met before Pods are evicted; zero for a hard threshold.
    pub grace: Duration,
    /// How much more must be available to end the evictions.
    min_reclaim: Limit,
}

impl Threshold {
    pub(crate) fn limit(&self, observed: Amount) -> Quantity {
        self.limit.of(observed.total)
    }

    /// Whether too little is available. `is_reclaiming` adds the minimum reclaim.
    pub(crate) fn is_met(&self, observations: &Observations, is_reclaiming: bool) -> bool {
        observations.get(&self.signal).is_some_and(|observed| {
            let mut limit = self.limit(*observed);
            if is_reclaiming {
                limit = limit.plus(self.min_reclaim.of(observed.total));
            }
            resources::bytes(observed.available()) < limit
        })
    }
}

/// The eviction settings of the kubelet's configuration.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    pub thresholds: Vec<Threshold>,
    /// How long a condition outlasts its cause.
    transition: Duration,
    /// The longest grace period of a Pod under a soft threshold. If negative, there is no limit.
    pub max_pod_grace_seconds: i64,
}

/// A map from signals to values, which `parse` gets with the signal's name.
fn by_signal<T>(
    settings: &Value,
    field: &str,
    parse: fn(&str, &str) -> Result<Option<T>, String>,
) -> Result<BTreeMap<Signal, (String, T)>, String> {
    let mut found = BTreeMap::new();
    for (name, value) in object::entries(settings, field) {
        let signal = Signal::parse(name)?;
        let value = parse(name, value.as_str().unwrap_or_default())?;
        found.extend(signal.zip(value.map(|value| (name.clone(), value))));
    }
    Ok(found)
}

fn parse_limit(signal: &str, text: &str) -> Result<Option<Limit>, String> {
    let refuse = |kind, rule| Err(format!("eviction {kind} {signal} must be {rule}: {text}"));
    match Limit::parse(text)? {
        _ if matches!(text, "0%" | "100%") => Ok(None),
        Limit::Fraction(part) if part < 0.0 => refuse("percentage threshold", ">= 0%"),
        Limit::Fraction(part) if part > 1.0 => refuse("percentage threshold", "<= 100%"),
        Limit::Absolute(amount) if amount.milli() <= 0 => refuse("threshold", "positive"),
        limit => Ok(Some(limit)),
    }
}

fn parse_grace(_: &str, text: &str) -> Result<Option<Duration>, String> {
    match u64::try_from(go::parse_duration(text)?) {
        Ok(nanos) => Ok(Some(Duration::from_nanos(nanos))),
        Err(_) => Err(format!(
            "invalid eviction grace period specified: {text}, must be a positive value"
        )),
    }
}

fn parse_reclaim(signal: &str, text: &str) -> Result<Option<Limit>, String> {
    match Limit::parse(text)? {
        Limit::Fraction(part) if part <= 0.0 => Err(format!(
            "eviction percentage minimum reclaim {signal} must be positive: {text}"
        )),
        Limit::Absolute(amount) if amount.is_negative() => Err(format!(
            "negative eviction minimum reclaim specified for {signal}"
        )),
        limit => Ok(Some(limit)),
    }
}

impl Settings {
    /// # Errors
    /// The real kubelet's message for an invalid threshold.
    pub(crate) fn new(settings: &Value) -> Result<Self, String> {
        let late = |why| format!("failed to create kubelet: {why}");
        let hard = by_signal(settings, "evictionHard", parse_limit)?;
        let soft = by_signal(settings, "evictionSoft", parse_limit).map_err(late)?;
        let graces = by_signal(settings, "evictionSoftGracePeriod", parse_grace).map_err(late)?;
        let reclaims =
            by_signal(settings, "evictionMinimumReclaim", parse_reclaim).map_err(late)?;
        let new = |signal, limit, grace| Threshold {
            signal,
            limit,
            grace,
            min_reclaim: (reclaims.get(&signal)).map_or(Limit::Fraction(0.0), |found| found.1),
        };
        let mut thresholds = Vec::new();
        for (signal, (_, limit)) in hard {
            let threshold = new(signal, limit, Duration::ZERO);
            thresholds.push(threshold);
            if signal == Signal::Memory {
                let signal = Signal::PodMemory;
                thresholds.push(Threshold {
                    signal,
                    ..threshold
                });
            }
        }
        for (signal, (name, limit)) in soft {
            let missing = "grace period must be specified for the soft eviction threshold";
            let grace = graces
                .get(&signal)
                .ok_or_else(|| late(format!("{missing} {name}")))?;
            thresholds.push(new(signal, limit, grace.1));
        }
        thresholds.sort_by_key(|threshold| threshold.signal);
        Ok(Self {
            thresholds,
            transition: duration(settings, "evictionPressureTransitionPeriod"),
            max_pod_grace_seconds: object::int(settings, "evictionMaxPodGracePeriod").unwrap_or(0),
        })
    }

    /// The hard threshold of a signal; zero if it has none.
    pub(crate) fn hard_limit(&self, signal: Signal, capacity: u64) -> Quantity {
        let mut thresholds = self.thresholds.iter();
        let found = thresholds.find(|one| one.signal == signal && one.grace.is_zero());
        found.map_or(Quantity::ZERO, |threshold| threshold.limit.of(capacity))
    }
}

/// What the earlier measurements have shown.
#[derive(Default)]
pub(crate) struct History {
    /// Since when each threshold has been met, by its index.
    met_since: BTreeMap<usize, Instant>,
    /// The thresholds for which Pods are being evicted.
    reclaiming: BTreeSet<usize>,
    last_seen: BTreeMap<Pressure, Instant>,
}

impl History {
    /// Takes in a measurement. Returns the threshold for which a Pod is to be evicted.
    pub(crate) fn update(
        &mut self,
        settings: &Settings,
        observations: &Observations,
        now: Instant,
    ) -> Option<Threshold> {
        self.last_seen
            .retain(|_, seen| now - *seen < settings.transition);
        for (index, threshold) in settings.thresholds.iter().enumerate() {
            if threshold.is_met(observations, self.reclaiming.remove(&index)) {
                self.last_seen.insert(threshold.signal.pressure(), now);
                if now - *self.met_since.entry(index).or_insert(now) >= threshold.grace {
                    self.reclaiming.insert(index);
                }
            } else {
                self.met_since.remove(&index);
            }
        }
        (self.reclaiming.first()).map(|index| settings.thresholds[*index])
    }

    /// The Node's conditions after the last measurement.
    pub(crate) fn conditions(&self) -> Vec<Pressure> {
        self.last_seen.keys().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Gives the available memory every 10 s. `e` is an eviction, `p` only pressure, `-` neither.
    fn outcomes(fields: &str, available: &[u64]) -> String {
        let fields = format!("{{evictionPressureTransitionPeriod: 25s, {fields}}}");
        let settings = Settings::new(&go::yaml::parse_one(&fields).unwrap()).unwrap();
        let (mut history, mut now) = (History::default(), Instant::now());
        let outcome = |available: &u64| {
            now += Duration::from_secs(10);
            let (total, used) = (1000, 1000 - available);
            let observations = [(Signal::Memory, Amount { total, used })].into();
            match history.update(&settings, &observations, now) {
                Some(_) => 'e',
                None if history.conditions() == [Pressure::Memory] => 'p',
                None => '-',
            }
        };
        available.iter().map(outcome).collect()
    }

    #[test]
    fn thresholds_follow_their_grace_periods_and_minimum_reclaims() {
        let hard = "evictionHard: {memory.available: 10%}";
        assert_eq!(outcomes(hard, &[100, 99, 99, 100, 100, 100]), "-eepp-");
        let reclaim = format!("{hard}, evictionMinimumReclaim: {{memory.available: '50'}}");
        assert_eq!(outcomes(&reclaim, &[120, 99, 149, 150, 120, 120]), "-eepp-");
        let soft = "evictionSoft: {memory.available: '200'}, \
            evictionSoftGracePeriod: {memory.available: 20s}";
        assert_eq!(outcomes(soft, &[199, 199, 200, 199, 199, 199]), "pppppe");
        assert_eq!(
            outcomes("evictionHard: {memory.available: 100%}", &[0]),
            "-"
        );
    }
}
