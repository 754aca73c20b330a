//! The Pod worker: starts, restarts and stops one Pod's containers, and reports their states.

mod ending;
mod launch;

use std::{collections::BTreeMap, path::PathBuf, time::Duration};

use kube_api::object;
use sandbox::container::{Container, Exited};
use serde_json::Value;
use tokio::{sync::mpsc, task::JoinHandle, time::Instant};

pub use launch::new_id;

use crate::{
    backoff::BackOff,
    events::Recorder,
    image::{self, Image},
    probe::{self, Kind, Verdict},
    state::{ContainerState, End, Phase},
};

/// A command from the sync loop to a worker.
#[derive(Debug)]
pub enum Order {
    /// Stop. The grace period in seconds; `None` is the Pod's own.
    Stop { grace: Option<u64> },
    /// Stop one container with a grace period; it may start again after that.
    StopContainer { name: String, grace: u64 },
    /// Remove an exited container and reset its back-off.
    Forget { id: String },
    /// Restart all containers at once, because their sandbox was recreated.
    Remake,
    /// The Pod was edited.
    Update(Box<Value>),
}

/// A message to the sync loop.
#[derive(Debug)]
pub enum Told {
    /// The containers' states have changed.
    States {
        key: String,
        states: Vec<ContainerState>,
    },
    /// All of the Pod's containers have stopped.
    Stopped { key: String },
    /// An attempt to create a mirror Pod has finished; `again` asks for a retry.
    MirrorMade { name: String, again: bool },
}

/// What all workers share.
#[derive(Clone)]
pub struct Shared {
    pub told: mpsc::UnboundedSender<Told>,
    pub recorder: Recorder,
    /// `/var/log/pods`.
    pub logs: PathBuf,
    /// The node's address, where probes go.
    pub address: String,
}

/// A container's exit or probe result.
enum Happened {
    Ended {
        name: String,
        id: String,
        exited: Result<Exited, String>,
    },
    Probed {
        name: String,
        id: String,
        verdict: Verdict,
    },
}

struct Slot {
    spec: Value,
    state: ContainerState,
    backoff: BackOff,
    /// The back-off for failed mounts and pulls.
    retry: BackOff,
    /// When to retry the image pull.
    pull_at: Option<Instant>,
    /// Whether its first start has been scheduled.
    begun: bool,
    /// When to start it; `None` while it is running or if it won't restart.
    start_at: Option<Instant>,
    began: Instant,
    probes: Vec<JoinHandle<()>>,
}

impl Slot {
    fn new(spec: &Value, init: bool) -> Self {
        Self {
            spec: spec.clone(),
            state: ContainerState::new(spec, init),
            backoff: BackOff::default(),
            retry: BackOff::default(),
            pull_at: None,
            begun: false,
            start_at: None,
            began: Instant::now(),
            probes: Vec::new(),
        }
    }

    fn end_probes(&mut self) {
        for probe in self.probes.drain(..) {
            probe.abort();
        }
    }
}

/// A running worker.
struct Worker {
    key: String,
    pod: Value,
    slots: BTreeMap<usize, Slot>,
    shared: Shared,
    happened: mpsc::Sender<Happened>,
    /// Whether the Pod is terminating, which prevents restarts.
    stopping: bool,
}

/// Runs a Pod until it is told to stop. `key` identifies it in messages; `adopted` holds the
/// container states from the previous kubelet.
pub async fn run(
    key: String,
    pod: Value,
    adopted: Vec<ContainerState>,
    shared: Shared,
    mut orders: mpsc::UnboundedReceiver<Order>,
) {
    let (happened, mut happenings) = mpsc::channel(64);
    let slots = slots(&pod);
    let mut worker = Worker {
        key,
        slots,
        shared,
        happened,
        pod,
        stopping: false,
    };
    if !adopted.is_empty() {
        for state in adopted {
            worker.adopt(state);
        }
        worker.tell();
    }
    loop {
        worker.start_due().await;
        let next = worker.slots.values().filter_map(|slot| slot.start_at).min();
        let due = async {
            match next {
                Some(at) => tokio::time::sleep_until(at).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            order = orders.recv() => match order {
                Some(Order::StopContainer { name, grace }) => {
                    worker.stop_container(&name, Duration::from_secs(grace));
                }
                Some(Order::Forget { id }) => worker.forget(&id),
                Some(Order::Remake) => worker.remake(),
                Some(Order::Update(pod)) => worker.update(*pod),
                Some(Order::Stop { grace }) => {
                    worker.stop(grace, &mut happenings).await;
                    return;
                }
                // The kubelet is exiting. Leave the containers running.
                None => return,
            },
            Some(what) = happenings.recv() => worker.handle(what),
            () = due => {}
        }
    }
}

fn slots(pod: &Value) -> BTreeMap<usize, Slot> {
    let inits = object::list(pod, "spec.initContainers");
    let mains = object::list(pod, "spec.containers");
    let mut slots: Vec<Slot> = inits.iter().map(|spec| Slot::new(spec, true)).collect();
    slots.extend(mains.iter().map(|spec| Slot::new(spec, false)));
    if !inits.is_empty() {
        for slot in &mut slots {
            slot.state.phase = Phase::Waiting {
                reason: "PodInitializing".into(),
                message: String::new(),
            };
        }
    }
    slots.into_iter().enumerate().collect()
}

/// The current time in RFC 3339 format.
fn now() -> String {
    kube_api::time::rfc3339(jiff::Timestamp::now().as_second())
}

impl Worker {
    fn tell(&self) {
        let states = self.slots.values().map(|slot| slot.state.clone()).collect();
        let _ = self.shared.told.send(Told::States {
            key: self.key.clone(),
            states,
        });
    }

    fn slot(&mut self, name: &str) -> Option<&mut Slot> {
        self.slots.values_mut().find(|slot| slot.state.name == name)
    }

    fn record(&self, container: &str, kind: &str, reason: &str, message: &str) {
        self.shared
            .recorder
            .record(&self.pod, container, kind, reason, message);
    }

    /// Schedules the init containers one at a time, then all others together.
    fn advance(&mut self) {
        let now = Instant::now();
        let begin = |slot: &mut Slot| {
            if !slot.begun {
                slot.begun = true;
                slot.start_at = Some(now);
            }
        };
        let open = |slot: &&mut Slot| slot.state.init && !slot.state.is_done();
        if let Some(slot) = self.slots.values_mut().find(open) {
            begin(slot);
            return;
        }
        for slot in self.slots.values_mut() {
            begin(slot);
        }
    }

    async fn start_due(&mut self) {
        loop {
            self.advance();
            let now = Instant::now();
            let due: Vec<usize> = self
                .slots
                .iter()
                .filter(|(_, slot)| slot.start_at.is_some_and(|at| at <= now))
                .map(|(index, _)| *index)
                .collect();
            if due.is_empty() {
                return;
            }
            for index in due {
                self.start(index).await;
            }
            self.tell();
        }
    }

    /// Takes over a container from the previous kubelet.
    fn adopt(&mut self, state: ContainerState) {
        let name = state.name.clone();
        let Some((&index, slot)) = self
            .slots
            .iter_mut()
            .find(|(_, slot)| slot.state.name == name && slot.state.image == state.image)
        else {
            return;
        };
        slot.begun = true;
        slot.state = state;
        match slot.state.phase.clone() {
            Phase::Waiting { .. } => slot.start_at = Some(Instant::now()),
            Phase::Terminated(end) => self.ended(&name, end),
            Phase::Running { .. } => {
                if image::classify(&slot.state.image) == Image::Real {
                    let id = slot.state.id.clone();
                    self.watch_end(&name, &id);
                    self.start_probes(index);
                }
            }
        }
    }

    fn watch_end(&self, name: &str, id: &str) {
        let happened = self.happened.clone();
        let (name, id) = (name.to_owned(), id.to_owned());
        tokio::spawn(async move {
            let exited = match Container::open(&id) {
                Ok(container) => container.wait().await.map_err(|error| error.to_string()),
                Err(error) => Err(error.to_string()),
            };
            let _ = happened.send(Happened::Ended { name, id, exited }).await;
        });
    }

    /// Starts the startup probe or, once that has passed, the liveness and readiness probes.
    fn start_probes(&mut self, index: usize) {
        let happened = self.happened.clone();
        let Some(slot) = self.slots.get_mut(&index) else {
            return;
        };
        let kinds: &[Kind] = match slot.state.started {
            true => &[Kind::Liveness, Kind::Readiness],
            false => &[Kind::Startup],
        };
        for kind in kinds {
            let Some(spec) = slot.spec.get(kind.field()) else {
                continue;
            };
            let spec = probe::with_port(spec, &slot.spec);
            let (name, id) = (slot.state.name.clone(), slot.state.id.clone());
            let address = self.shared.address.clone();
            let task = spawn_probe(*kind, spec, address, name, id, happened.clone());
            slot.probes.push(task);
        }
    }

    fn handle(&mut self, what: Happened) {
        match what {
            Happened::Ended { name, id, exited } => {
                let Some(slot) = self.slot(&name).filter(|slot| slot.state.id == id) else {
                    return;
                };
                let Phase::Running { started_at } = &slot.state.phase else {
                    return;
                };
                // If the shim is gone, the exit code is unknown.
                let code = exited.map_or(137, |exited| exited.code);
                let end = End {
                    exit_code: code,
                    reason: if code == 0 { "Completed" } else { "Error" }.into(),
                    message: String::new(),
                    started_at: started_at.clone(),
                    finished_at: now(),
                    container_id: id,
                    attempt: slot.state.restarts,
                    removed: false,
                };
                self.ended(&name, end);
            }
            Happened::Probed { name, id, verdict } => self.probed(&name, &id, &verdict),
        }
        self.tell();
    }

    fn probed(&mut self, name: &str, id: &str, verdict: &Verdict) {
        let Some((&index, slot)) = self
            .slots
            .iter_mut()
            .find(|(_, slot)| slot.state.name == name && slot.state.id == id)
        else {
            return;
        };
        match (verdict.kind, verdict.ok) {
            (Kind::Startup, true) => {
                slot.state.started = true;
                slot.state.ready = slot.spec.get(Kind::Readiness.field()).is_none();
                self.start_probes(index);
            }
            (Kind::Readiness, ok) if verdict.decided => slot.state.ready = ok,
            _ => {}
        }
        if verdict.ok {
            return;
        }
        let word = verdict.kind.word();
        let message = format!("{word} probe failed: {}", verdict.message);
        self.record(name, "Warning", "Unhealthy", &message);
        if verdict.decided && verdict.kind != Kind::Readiness {
            let lower = word.to_lowercase();
            let message = format!("Container {name} failed {lower} probe, will be restarted");
            self.record(name, "Normal", "Killing", &message);
            let grace = self.grace();
            self.stop_container(name, grace);
        }
    }
}

fn spawn_probe(
    kind: Kind,
    spec: Value,
    address: String,
    name: String,
    id: String,
    happened: mpsc::Sender<Happened>,
) -> JoinHandle<()> {
    let (verdicts, mut incoming) = mpsc::channel(1);
    tokio::spawn(async move {
        let probing = probe::run(kind, spec, address, id.clone(), verdicts);
        let forwarding = async {
            while let Some(verdict) = incoming.recv().await {
                let what = Happened::Probed {
                    name: name.clone(),
                    id: id.clone(),
                    verdict,
                };
                if happened.send(what).await.is_err() {
                    return;
                }
            }
        };
        tokio::join!(probing, forwarding);
    })
}
