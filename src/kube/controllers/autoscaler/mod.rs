//! Scales workloads by their metrics, as HorizontalPodAutoscalers ask.
//! (`pkg/controller/podautoscaler`, 1.37.)
//!
//! `metrics` fetches the numbers, `replicas` turns each metric into a proposal, and `behavior`
//! decides how much of the highest one to follow. The last two are pure.

mod behavior;
mod metrics;
mod replicas;
mod target;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kube_api::flags::Flags;
use kube_api::object::{self, int, list, text};
use kube_api::resources::{HORIZONTAL_POD_AUTOSCALERS, PODS};
use kube_api::selector::LabelSelector;
use kube_client::{Pod, Queue};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::Shared;
use behavior::History;
use replicas::{Calculator, Tolerance};
use target::Target;

const WORKERS: usize = 5;

/// The flags `--horizontal-pod-autoscaler-*`.
pub(crate) struct Settings {
    sync_period_ms: u64,
    downscale_window_ms: i64,
    tolerance: f64,
    cpu_initialization_s: i64,
    readiness_delay_s: i64,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            sync_period_ms: 15_000,
            downscale_window_ms: 300_000,
            tolerance: 0.1,
            cpu_initialization_s: 300,
            readiness_delay_s: 30,
        }
    }
}

impl Settings {
    /// Fails if the tolerance isn't a number.
    pub(crate) fn from_flags(flags: &Flags) -> Result<Self, String> {
        const TOLERANCE: &str = "horizontal-pod-autoscaler-tolerance";
        let default = Self::default();
        let ms = |name: &str, default_ms: i64| {
            let name = format!("horizontal-pod-autoscaler-{name}");
            (flags.duration_ms(&name, default_ms.unsigned_abs())).cast_signed()
        };
        let tolerance = flags.given(TOLERANCE).map(|text| {
            let invalid = format!("invalid argument {text:?} for \"--{TOLERANCE}\" flag");
            text.parse().map_err(|_| invalid + ": it isn't a number")
        });
        let seconds = |name, default_s: i64| ms(name, default_s * 1000) / 1000;
        let period = "horizontal-pod-autoscaler-sync-period";
        Ok(Self {
            // Zero would keep a processor busy.
            sync_period_ms: flags.duration_ms(period, default.sync_period_ms).max(100),
            downscale_window_ms: ms("downscale-stabilization", default.downscale_window_ms),
            tolerance: tolerance.unwrap_or(Ok(default.tolerance))?,
            cpu_initialization_s: seconds(
                "cpu-initialization-period",
                default.cpu_initialization_s,
            ),
            readiness_delay_s: seconds("initial-readiness-delay", default.readiness_delay_s),
        })
    }
}

/// The types of an autoscaler's conditions. The API uses these names.
#[derive(Clone, Copy, Debug)]
enum Condition {
    AbleToScale,
    ScalingActive,
    ScalingLimited,
    ScaledToZero,
}

/// A reason and a message.
type Note = (&'static str, &'static str);

/// What is kept of an autoscaler between syncs.
#[derive(Default)]
struct Memory {
    uid: String,
    history: History,
    /// That of its target, to find autoscalers that compete for Pods.
    selector: Option<LabelSelector>,
}

type Memories = Mutex<BTreeMap<String, Memory>>;

/// Starts the controller. It syncs an autoscaler when its spec changes, and once in each period.
pub(crate) fn start(shared: &Arc<Shared>) {
    let (queue, store) = (Queue::new(), shared.store(&HORIZONTAL_POD_AUTOSCALERS));
    shared.store(&PODS);
    let memories = Arc::<Memories>::default();
    shared.work("autoscaler", &queue, WORKERS, move |shared, key| {
        let memories = Arc::clone(&memories);
        async move {
            // A failed sync is repeated in the next period, not sooner.
            if let Err(error) = sync(&shared, &memories, &key).await {
                component::log::unhandled("horizontal.go", &format!("{key}: {error}"));
            }
            Ok(())
        }
    });
    let changed = Arc::clone(&queue);
    store.on_change(move |old, new| {
        if old.map(|old| &old["spec"]) != new.map(|new| &new["spec"])
            && let Some(autoscaler) = new.or(old)
        {
            changed.add(object::key(autoscaler));
        }
    });
    let period = Duration::from_millis(shared.settings.autoscaler.sync_period_ms);
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(period).await;
            for autoscaler in store.all() {
                queue.add(object::key(&autoscaler));
            }
        }
    });
}

async fn sync(shared: &Shared, memories: &Memories, key: &str) -> Result<(), String> {
    shared.store(&PODS).synced().await;
    let store = shared.store(&HORIZONTAL_POD_AUTOSCALERS);
    let Some(old) = store.get(key) else {
        memories.lock().remove(key);
        return Ok(());
    };
    let mut round = Round {
        shared,
        memories,
        autoscaler: store.resource.with_type_meta(&old),
    };
    let outcome = round.run().await;
    if round.autoscaler["status"] != old["status"] {
        let update = (shared.client).update(&store.resource, &round.autoscaler, "status");
        match update.await {
            Ok(updated) => store.observe(&updated),
            Err(error) if error.is_stale() => {}
            Err(error) => return Err(round.warn("FailedUpdateStatus", error.to_string())),
        }
    }
    outcome
}

/// One sync of an autoscaler, which collects its new status.
struct Round<'a> {
    shared: &'a Shared,
    memories: &'a Memories,
    autoscaler: Value,
}

impl Round<'_> {
    async fn run(&mut self) -> Result<(), String> {
        let found = Target::find(&self.shared.client, &self.autoscaler).await;
        let mut target = found.map_err(|error| {
            let message =
                format!("the HPA controller was unable to get the target's current scale: {error}");
            self.set(Condition::AbleToScale, false, "FailedGetScale", &message);
            self.warn("FailedGetScale", error)
        })?;
        let message = "the HPA controller was able to get the target's current scale";
        self.set(Condition::AbleToScale, true, "SucceededGetScale", message);
        let (current, now_ms) = (target.replicas(), self.now_ms());
        self.with_memory(|memory| memory.history.begin(current, now_ms));
        let generation = self.autoscaler["metadata"]["generation"].clone();
        let status = &mut self.autoscaler["status"];
        status["observedGeneration"] = generation;
        status["currentMetrics"] = Value::Null;
        status["currentReplicas"] = current.into();
        if current == 0 {
            object::remove(status, "currentReplicas");
        }
        let (desired, reason) = self.decide(&target).await?;
        if desired != current {
            self.rescale(&mut target, desired, &reason).await?;
        }
        self.autoscaler["status"]["desiredReplicas"] = desired.into();
        Ok(())
    }

    /// The number of replicas that the target should have now, and the reason for a change.
    async fn decide(&mut self, target: &Target) -> Result<(i64, String), String> {
        const BELOW_MINIMUM: &str = "Current number of replicas below Spec.MinReplicas";
        let (current, (min, max)) = (target.replicas(), behavior::bounds(&self.autoscaler));
        if current == 0 {
            // Unless the autoscaler did that itself, zero replicas switch it off.
            let was_ours = object::is_condition_true(&self.autoscaler, "ScaledToZero");
            if !was_ours || min == 0 && !metrics::work_without_pods(&self.autoscaler) {
                let message = "scaling is disabled since the replica count of the target is zero";
                self.set(Condition::ScalingActive, false, "ScalingDisabled", message);
                return Ok((0, String::new()));
            }
        } else if current > max {
            let reason = "Current number of replicas above Spec.MaxReplicas";
            return Ok((max, reason.into()));
        } else if current < min {
            return Ok((min, BELOW_MINIMUM.into()));
        }
        let proposal = self.propose(target).await;
        let (proposed, metric) =
            proposal.map_err(|error| self.warn("FailedComputeMetricsReplicas", error))?;
        let (window_ms, now_ms) = (self.settings().downscale_window_ms, self.now_ms());
        let decision = self.with_memory(|memory| {
            (memory.history).decide(&self.autoscaler, current, proposed, window_ms, now_ms)
        });
        let (reason, message) = decision.stabilized.unwrap_or(behavior::NOT_STABILIZED);
        self.set(Condition::AbleToScale, true, reason, message);
        let (reason, message) = decision.limited.unwrap_or(behavior::NOT_LIMITED);
        let is_limited = decision.limited.is_some();
        self.set(Condition::ScalingLimited, is_limited, reason, message);
        let reason = match proposed.cmp(&current) {
            std::cmp::Ordering::Greater => format!("{metric} above target"),
            std::cmp::Ordering::Less => "All metrics below target".into(),
            std::cmp::Ordering::Equal if current == 0 => BELOW_MINIMUM.into(),
            std::cmp::Ordering::Equal => String::new(),
        };
        Ok((decision.replicas.max(min), reason))
    }

    /// The highest proposal of any metric, and that metric's description. While a metric fails, the
    /// others can only scale up.
    async fn propose(&mut self, target: &Target) -> Result<(i64, String), String> {
        let pods = self.select_pods(target.selector())?;
        let calculator = Calculator {
            pods: &pods,
            current: target.replicas(),
            observed: target.observed_replicas(),
            tolerance: Tolerance::of(&self.autoscaler, self.settings().tolerance),
            settings: &self.shared.settings.autoscaler,
            now_s: self.shared.clock.now(),
        };
        let reader = metrics::Reader {
            client: &self.shared.client,
            namespace: object::namespace(&self.autoscaler),
            selector: target.selector(),
            calculator,
        };
        let (mut highest, mut statuses, mut failures) = (None, Vec::new(), Vec::new());
        for spec in list(&self.autoscaler, "spec.metrics") {
            match reader.read(spec).await {
                Ok(reading) => {
                    statuses.push(reading.status);
                    if (highest.as_ref()).is_none_or(|(most, _)| reading.replicas > *most) {
                        highest = Some((reading.replicas, reading.description));
                    }
                }
                Err(failure) => {
                    statuses.push(json!({"type": ""}));
                    self.warn(&failure.reason, failure.cause.clone());
                    failures.push(failure);
                }
            }
        }
        let total = statuses.len();
        self.autoscaler["status"]["currentMetrics"] = statuses.into();
        let usable = highest.filter(|(most, _)| failures.is_empty() || *most >= target.replicas());
        if let Some((replicas, metric)) = usable {
            let message =
                format!("the HPA was able to successfully calculate a replica count from {metric}");
            self.set(Condition::ScalingActive, true, "ValidMetricFound", &message);
            return Ok((replicas, metric));
        }
        let first = failures.first().ok_or("the HPA has no metrics")?;
        let cause = &first.cause;
        let message = format!("the HPA was unable to compute the replica count: {cause}");
        self.set(Condition::ScalingActive, false, &first.reason, &message);
        Err(format!(
            "invalid metrics ({} invalid out of {total}), first error is: {}",
            failures.len(),
            first.summary
        ))
    }

    /// The target's Pods. Fails if another autoscaler selects one of them too.
    fn select_pods(&mut self, text: &str) -> Result<Vec<Arc<Value>>, String> {
        if text.is_empty() {
            let message = "the HPA target's scale is missing a selector";
            self.set(Condition::ScalingActive, false, "InvalidSelector", message);
            return Err(self.warn("SelectorRequired", "selector is required".into()));
        }
        let selector = LabelSelector::parse(text).map_err(|error| {
            let what = "couldn't convert selector into a corresponding internal selector object";
            self.deactivate("InvalidSelector", format!("{what}: {error}"))
        })?;
        let namespace = object::namespace(&self.autoscaler);
        let mut pods = self.shared.store(&PODS).in_namespace(namespace);
        let selects = |selector: &LabelSelector, pod: &Value| selector.matches(Pod(pod).labels());
        pods.retain(|pod| selects(&selector, pod));
        self.with_memory(|memory| memory.selector = Some(selector));
        let prefix = format!("{namespace}/");
        let owners: Vec<String> = (self.memories.lock().range(prefix.clone()..))
            .take_while(|(key, _)| key.starts_with(&prefix))
            .filter_map(|(key, memory)| Some((key, memory.selector.as_ref()?)))
            .filter(|(_, selector)| pods.iter().any(|pod| selects(selector, pod)))
            .map(|(key, _)| key.clone())
            .take(2)
            .collect();
        if let [one, other] = &owners[..] {
            let message = format!(
                "pods by selector {text} are controlled by more than one HPA (e.g. [{one} {other}])"
            );
            return Err(self.deactivate("AmbiguousSelector", message));
        }
        Ok(pods)
    }

    async fn rescale(&mut self, target: &mut Target, size: i64, why: &str) -> Result<(), String> {
        let (before, event) = (
            target.replicas(),
            format!("New size: {size}; reason: {why}"),
        );
        if let Err(error) = target.resize(&self.shared.client, size).await {
            let message =
                format!("the HPA controller was unable to update the target scale: {error}");
            self.set(Condition::AbleToScale, false, "FailedUpdateScale", &message);
            return Err(self.warn("FailedRescale", format!("{event}; error: {error}")));
        }
        let message = format!("the HPA controller was able to update the target scale to {size}");
        self.set(Condition::AbleToScale, true, "SucceededRescale", &message);
        let (reason, message) = match size {
            0 => (
                "ScaledToZero",
                "the HPA controller scaled the workload to zero",
            ),
            _ => (
                "NotScaledToZero",
                "the HPA controller did not scale the workload to zero",
            ),
        };
        self.set(Condition::ScaledToZero, size == 0, reason, message);
        self.events()
            .normal(&self.autoscaler, "SuccessfulRescale", event);
        let now_ms = self.now_ms();
        self.with_memory(|memory| (memory.history).scaled(&self.autoscaler, size - before, now_ms));
        self.autoscaler["status"]["lastScaleTime"] = self.shared.clock.rfc3339().into();
        Ok(())
    }

    fn settings(&self) -> &Settings {
        &self.shared.settings.autoscaler
    }

    fn now_ms(&self) -> i64 {
        self.shared.clock.now_us() / 1000
    }

    /// Uses the autoscaler's memory. That of an earlier one with the same name is dropped.
    fn with_memory<T>(&self, work: impl FnOnce(&mut Memory) -> T) -> T {
        let (mut memories, uid) = (self.memories.lock(), object::uid(&self.autoscaler));
        let memory = memories.entry(object::key(&self.autoscaler)).or_default();
        if memory.uid != uid {
            *memory = Memory {
                uid: uid.into(),
                ..Memory::default()
            };
        }
        work(memory)
    }

    fn set(&mut self, kind: Condition, holds: bool, reason: &str, message: &str) {
        let (kind, status) = (format!("{kind:?}"), if holds { "True" } else { "False" });
        let since = object::condition(&self.autoscaler, &kind)
            .filter(|before| before["status"] == status)
            .map_or_else(
                || self.shared.clock.rfc3339(),
                |before| text(before, "lastTransitionTime").into(),
            );
        let condition = json!({"type": kind, "status": status, "lastTransitionTime": since,
            "reason": reason, "message": message});
        object::set_condition(&mut self.autoscaler, condition);
    }

    fn events(&self) -> kube_client::Recorder {
        (self.shared.events).for_component("horizontal-pod-autoscaler")
    }

    /// Records a warning, and returns its message.
    fn warn(&self, reason: &str, message: String) -> String {
        self.events().warning(&self.autoscaler, reason, &message);
        message
    }

    /// Like [`Self::warn`], and shows the message in the condition `ScalingActive`.
    fn deactivate(&mut self, reason: &str, message: String) -> String {
        self.set(Condition::ScalingActive, false, reason, &message);
        self.warn(reason, message)
    }
}

/// A 32-bit field, or 0.
fn number(object: &Value, path: &str) -> i64 {
    int(object, path).map_or(0, |value| value.clamp(0, i32::MAX.into()))
}
