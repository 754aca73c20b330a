//! Runs a container's startup, liveness and readiness probes.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use serde_json::Value;
use tokio::{
    sync::Notify,
    task::JoinSet,
    time::{Instant, sleep},
};

use crate::action::{Connection, Failure, Target};

/// Containers start much faster than a probe's period. So a new one is probed every `EAGER_PERIOD`
/// until it passes or reaches this age, and those failures don't count.
const EAGER: Duration = Duration::from_secs(1);
/// The same for static Pods, whose initial delay is skipped too: a lab waits for them.
const EAGER_STATIC: Duration = Duration::from_secs(10);
/// The same for add-ons such as CoreDNS, which can't become ready before kube-proxy has started.
const EAGER_CRITICAL: Duration = Duration::from_secs(10);
const EAGER_PERIOD: Duration = Duration::from_millis(25);

/// Events use these names.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Kind {
    Startup,
    Liveness,
    Readiness,
}

impl Kind {
    /// The name in field names and messages.
    pub(crate) fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// A container's probe of this kind; null if it has none.
    pub(crate) fn spec(self, container: &Value) -> &Value {
        &container[self.name() + "Probe"]
    }
}

/// What a container's probes have found so far.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) struct ProbeResults {
    pub started: bool,
    pub ready: bool,
    /// The startup or liveness probe, once it has failed for good.
    pub failed: Option<Kind>,
}

/// The probes of one run of a container. Dropping this stops them.
pub(crate) struct Probes {
    prober: Arc<Prober>,
    _task: JoinSet<()>,
}

struct Prober {
    target: Target,
    started_at: Instant,
    results: Mutex<ProbeResults>,
    changed: Arc<Notify>,
    terminating: Notify,
}

impl Probes {
    /// `age` is how long the container has been running, and `known` what an earlier kubelet found.
    pub(crate) fn start(
        target: Target,
        age: Duration,
        mut known: ProbeResults,
        changed: Arc<Notify>,
    ) -> Self {
        known.started |= target.spec["startupProbe"].is_null();
        known.ready |= target.spec["readinessProbe"].is_null();
        let started_at = Instant::now().checked_sub(age).unwrap_or_else(Instant::now);
        let prober = Arc::new(Prober {
            target,
            started_at,
            results: Mutex::new(known),
            changed,
            terminating: Notify::new(),
        });
        let (mut task, own) = (JoinSet::new(), prober.clone());
        task.spawn(async move {
            if known.started || own.run_until_terminating(Kind::Startup).await {
                tokio::join!(
                    own.run_until_terminating(Kind::Liveness),
                    own.run(Kind::Readiness)
                );
            }
        });
        Self {
            prober,
            _task: task,
        }
    }

    /// Ends the startup and liveness probes. Readiness still matters while a Pod terminates.
    pub(crate) fn keep_only_readiness(&self) {
        self.prober.terminating.notify_one();
    }

    pub(crate) fn results(&self) -> ProbeResults {
        *self.prober.results.lock()
    }
}

impl Prober {
    async fn run_until_terminating(&self, kind: Kind) -> bool {
        tokio::select! {
            passed = self.run(kind) => passed,
            () = self.terminating.notified() => false,
        }
    }

    /// Repeats a probe until its result is final, and returns that result.
    async fn run(&self, kind: Kind) -> bool {
        let probe = kind.spec(&self.target.spec);
        if probe.is_null() {
            return true;
        }
        let number =
            |field: &str, default| probe[field].as_u64().filter(|n| *n > 0).unwrap_or(default);
        let seconds = |field, default| Duration::from_secs(number(field, default));
        let (delay, mut eager) = (seconds("initialDelaySeconds", 0), EAGER);
        if kind != Kind::Liveness && crate::manifest::is_static(&self.target.pod) {
            eager = self.started_at.elapsed() + delay.max(EAGER_STATIC);
        } else {
            if kind != Kind::Liveness
                && self.target.pod["spec"]["priorityClassName"] == "system-cluster-critical"
            {
                eager = EAGER_CRITICAL;
            }
            sleep(delay.saturating_sub(self.started_at.elapsed())).await;
        }
        // The latest result, and how many times in a row it came.
        let mut streak = (true, 0);
        let mut connection = self.connection(kind);
        loop {
            let began = Instant::now();
            let outcome = self
                .target
                .probe(probe, seconds("timeoutSeconds", 1), &mut connection)
                .await;
            if outcome.is_err() && streak.1 == 0 && self.started_at.elapsed() < eager {
                // A command costs far more than a connection.
                sleep(EAGER_PERIOD * if probe["exec"].is_null() { 1 } else { 8 }).await;
                continue;
            }
            if let Some(passed) = self.report(kind, outcome) {
                streak = (passed, if streak.0 == passed { streak.1 + 1 } else { 1 });
                let threshold = if passed {
                    number("successThreshold", 1)
                } else {
                    number("failureThreshold", 3)
                };
                if streak.1 >= threshold && self.publish(kind, passed) {
                    return passed;
                }
            }
            let pause = seconds("periodSeconds", 10).saturating_sub(began.elapsed());
            match streak {
                (true, _) => self.target.context.clock.tick(pause).await,
                (false, _) => sleep(pause).await,
            }
        }
    }

    /// kubeadm has the control plane's readiness probed every second. With a new connection each
    /// time, the handshakes would be a quarter of all that an idle cluster does.
    fn connection(&self, kind: Kind) -> Connection {
        let pod = &self.target.pod;
        let is_control_plane =
            crate::manifest::is_static(pod) && pod["metadata"]["labels"]["tier"] == "control-plane";
        match kind {
            Kind::Readiness if is_control_plane => Connection::KeepAlive(None),
            _ => Connection::Close,
        }
    }

    /// Records a failure's event. Returns whether the probe passed, if it counts.
    fn report(&self, kind: Kind, outcome: Result<(), Failure>) -> Option<bool> {
        let (passed, message) = match outcome {
            Ok(()) => return Some(true),
            Err(Failure::Failed(output)) => {
                (Some(false), format!("{kind:?} probe failed: {output}"))
            }
            Err(Failure::Errored(error)) => (
                None,
                format!("{kind:?} probe errored and resulted in unknown state: {error}"),
            ),
        };
        self.target.record("Warning", "Unhealthy", &message);
        passed
    }

    /// Publishes a result that has reached its threshold. Returns whether it is final.
    fn publish(&self, kind: Kind, passed: bool) -> bool {
        let mut results = self.results.lock();
        let before = *results;
        match (kind, passed) {
            (Kind::Readiness, _) => results.ready = passed,
            (_, true) => results.started = true,
            (_, false) => results.failed = Some(kind),
        }
        if *results != before {
            self.changed.notify_one();
        }
        kind == Kind::Startup || (kind == Kind::Liveness && !passed)
    }
}
