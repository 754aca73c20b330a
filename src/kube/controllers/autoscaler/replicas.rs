//! How many replicas one metric asks for. Amounts are in thousandths of their unit.

use std::collections::BTreeMap;
use std::sync::Arc;

use kube_api::object::{self, at, list, text};
use kube_api::{pod_resources, quantity::Quantity, time};
use kube_client::{Phase, Pod};
use serde_json::Value;

use super::Settings;

const NO_PODS: &str = "no pods returned by selector while calculating replica count";

/// How far the ratio of usage to target may be from 1 without a change.
#[derive(Clone, Copy)]
pub(crate) struct Tolerance {
    down: f64,
    up: f64,
}

impl Tolerance {
    pub(crate) fn of(autoscaler: &Value, default: f64) -> Self {
        let [down, up] = ["scaleDown", "scaleUp"].map(|direction| {
            let own = text(&autoscaler["spec"]["behavior"][direction], "tolerance");
            Quantity::parse(own).map_or(default, |own| own.milli() as f64 / 1000.0)
        });
        Self { down, up }
    }

    fn allows(self, ratio: f64) -> bool {
        (1.0 - self.down..=1.0 + self.up).contains(&ratio)
    }
}

/// One Pod's value, measured over the window that ends at `time_s`.
pub(crate) struct Sample {
    pub value: i64,
    pub time_s: i64,
    pub window_s: i64,
}

/// By the Pod's name.
pub(crate) type Samples = BTreeMap<String, Sample>;

/// What each Pod should use on average.
#[derive(Clone, Copy)]
pub(crate) enum Goal<'a> {
    Average(i64),
    /// A share of the requests of one container or, if that is empty, of all.
    Utilization {
        percent: i64,
        resource: &'a str,
        container: &'a str,
    },
}

pub(crate) struct Usage {
    pub replicas: i64,
    pub average: i64,
    /// In percent, for [`Goal::Utilization`].
    pub utilization: Option<i64>,
}

pub(crate) struct Calculator<'a> {
    pub pods: &'a [Arc<Value>],
    /// The replicas that the target asks for.
    pub current: i64,
    /// Those that it has.
    pub observed: i64,
    pub tolerance: Tolerance,
    pub settings: &'a Settings,
    pub now_s: i64,
}

/// The names of the Pods by what is known of them. Those that are ending are in no group.
#[derive(Default)]
struct Groups<'a> {
    ready: Vec<&'a str>,
    unready: Vec<&'a str>,
    /// Without a sample.
    missing: Vec<&'a str>,
}

impl Calculator<'_> {
    /// For a metric that each Pod has. Pods that are unready or lack a sample are assumed to use
    /// whatever makes the change smallest.
    pub(crate) fn per_pod(
        &self,
        samples: &Samples,
        goal: Goal<'_>,
        is_cpu: bool,
    ) -> Result<Usage, String> {
        if self.pods.is_empty() {
            return Err(NO_PODS.into());
        }
        let groups = self.group(samples, is_cpu);
        let mut values: BTreeMap<&str, i64> = (samples.iter())
            .map(|(name, sample)| (name.as_str(), sample.value))
            .collect();
        let ending = self.pods.iter().filter(|pod| is_ending(pod));
        for name in (ending.map(|pod| object::name(pod))).chain(groups.unready.iter().copied()) {
            values.remove(name);
        }
        if values.is_empty() {
            return Err("did not receive metrics for targeted pods (pods might be unready)".into());
        }
        let requests = self.requests(goal)?;
        let (ratio, mut usage) = measure(&values, goal, &requests)?;
        usage.replicas = self.current;
        if groups.missing.is_empty() && (groups.unready.is_empty() || ratio <= 1.0) {
            if !self.tolerance.allows(ratio) {
                usage.replicas = round_up(ratio * groups.ready.len() as f64);
            }
            return Ok(usage);
        }
        if ratio > 1.0 {
            let idle = groups.missing.iter().chain(&groups.unready);
            values.extend(idle.map(|name| (*name, 0)));
        } else if ratio < 1.0 {
            values.extend(groups.missing.iter().map(|name| match goal {
                Goal::Average(target) => (*name, target),
                Goal::Utilization { percent, .. } => {
                    let request = requests.get(name).copied().unwrap_or(0);
                    (*name, request.saturating_mul(percent.max(100)) / 100)
                }
            }));
        }
        let (cautious, _) = measure(&values, goal, &requests)?;
        let replicas = round_up(cautious * values.len() as f64);
        let is_consistent = ratio > 1.0 && cautious > 1.0 && replicas > self.current
            || ratio < 1.0 && cautious < 1.0 && replicas < self.current;
        if is_consistent && !self.tolerance.allows(cautious) {
            usage.replicas = replicas;
        }
        Ok(usage)
    }

    /// For one number that should stay at `target`.
    pub(crate) fn for_total(&self, total: i64, target: i64) -> Result<i64, String> {
        let ratio = total as f64 / target as f64;
        if self.current == 0 {
            return Ok(round_up(ratio));
        }
        if self.tolerance.allows(ratio) {
            return Ok(self.current);
        }
        if self.pods.is_empty() {
            return Err(format!("unable to calculate ready pods: {NO_PODS}"));
        }
        let is_ready = |pod: &&Arc<Value>| Pod(pod).is_in(Phase::Running) && Pod(pod).is_ready();
        let ready = self.pods.iter().filter(is_ready).count();
        Ok(round_up(ratio * ready as f64))
    }

    /// For one number of which each Pod should get `target`.
    pub(crate) fn for_shares(&self, total: i64, target: i64) -> Usage {
        let needed = total as f64 / target as f64;
        let is_tolerable = self.tolerance.allows(needed / self.observed as f64);
        Usage {
            replicas: if is_tolerable {
                self.observed
            } else {
                round_up(needed)
            },
            average: (total as f64 / self.observed.max(1) as f64).ceil() as i64,
            utilization: None,
        }
    }

    fn group(&self, samples: &Samples, is_cpu: bool) -> Groups<'_> {
        let mut groups = Groups::default();
        for pod in self.pods.iter().filter(|pod| !is_ending(pod)) {
            let group = match samples.get(object::name(pod)) {
                _ if Pod(pod).is_in(Phase::Pending) => &mut groups.unready,
                None => &mut groups.missing,
                Some(sample) if is_cpu && self.is_starting(pod, sample) => &mut groups.unready,
                Some(_) => &mut groups.ready,
            };
            group.push(object::name(pod));
        }
        groups
    }

    /// Whether a sample may include the CPU time that the Pod needed to start.
    fn is_starting(&self, pod: &Value, sample: &Sample) -> bool {
        let started = time::parse(text(pod, "status.startTime"));
        let Some((ready, started)) = object::condition(pod, "Ready").zip(started) else {
            return true;
        };
        let changed = time::parse(text(ready, "lastTransitionTime")).unwrap_or(0);
        let is_unready = ready["status"] == "False";
        if started + self.settings.cpu_initialization_s > self.now_s {
            is_unready || sample.time_s < changed + sample.window_s
        } else {
            // It has never been ready.
            is_unready && changed < started + self.settings.readiness_delay_s
        }
    }

    /// Each Pod's request, if the goal needs them.
    fn requests(&self, goal: Goal<'_>) -> Result<BTreeMap<&str, i64>, String> {
        let Goal::Utilization {
            resource,
            container,
            ..
        } = goal
        else {
            return Ok(BTreeMap::new());
        };
        (self.pods.iter())
            .map(|pod| Ok((object::name(pod), request(pod, resource, container)?)))
            .collect()
    }
}

fn is_ending(pod: &Value) -> bool {
    object::is_deleting(pod) || Pod(pod).is_in(Phase::Failed)
}

fn round_up(replicas: f64) -> i64 {
    (replicas.ceil() as i32).max(0).into()
}

fn request(pod: &Value, resource: &str, container: &str) -> Result<i64, String> {
    let name = object::name(pod);
    if container.is_empty() && !pod_resources::read(pod, "spec.resources.requests").is_empty() {
        let found = pod_resources::requests(pod).remove(resource);
        return (found.map(Quantity::milli))
            .ok_or_else(|| format!("missing pod-level request for {resource} in Pod {name}"));
    }
    let init = list(pod, "spec.initContainers").iter();
    let sidecars = init.filter(|one| one["restartPolicy"] == "Always");
    let mut total = None;
    for spec in list(pod, "spec.containers").iter().chain(sidecars) {
        let own = text(spec, "name");
        if container.is_empty() || container == own {
            let amount = at(spec, "resources.requests")[resource].as_str();
            let amount = amount.and_then(Quantity::parse).ok_or_else(|| {
                format!("missing request for {resource} in container {own} of Pod {name}")
            })?;
            total = Some(amount.milli().saturating_add(total.unwrap_or(0)));
        }
    }
    total.ok_or_else(|| format!("container {container} not found in Pod {name}"))
}

/// The ratio of usage to goal, and the usage without a number of replicas.
fn measure(
    values: &BTreeMap<&str, i64>,
    goal: Goal<'_>,
    requests: &BTreeMap<&str, i64>,
) -> Result<(f64, Usage), String> {
    let (mut used, mut requested, mut count) = (0_i128, 0_i128, 0_i128);
    for (name, value) in values {
        match (requests.get(name), goal) {
            (None, Goal::Utilization { .. }) => continue,
            (request, _) => requested += i128::from(request.copied().unwrap_or(0)),
        }
        used += i128::from(*value);
        count += 1;
    }
    let average = (used / count.max(1)) as i64;
    let (ratio, utilization) = match goal {
        Goal::Average(target) => (average as f64 / target as f64, None),
        Goal::Utilization { .. } if requested == 0 => {
            return Err("no metrics returned matched known pods".into());
        }
        Goal::Utilization { percent, .. } => {
            let utilization = (used * 100 / requested).clamp(0, i32::MAX.into()) as i64;
            (utilization as f64 / percent as f64, Some(utilization))
        }
    };
    let usage = Usage {
        replicas: 0,
        average,
        utilization,
    };
    Ok((ratio, usage))
}
