//! The scheduling loop. One task owns the cache and the queue, and decides for one Pod at a time;
//! bindings run beside it.

use std::sync::Arc;
use std::time::Duration;

use component::{Clock, log};
use kube_api::object::{self, at};
use kube_client::{Client, Node, Pod, Recorder, Result};
use serde_json::Value;
use tokio::sync::{Semaphore, mpsc};

use crate::cache::{Assigned, Cache, PodInfo};
use crate::claims::{self, Binder};
use crate::config::{Config, Plugin, Point, Profile};
use crate::decision::{self, Failure, Nomination, Placement};
use crate::filter::Context;
use crate::queue::{Queue, Wake};
use crate::stores::Stores;
use crate::writer::Writer;

const SOURCE: &str = "schedule_one.go";
const MAX_PARALLEL_BINDINGS: usize = 32;
/// An unschedulable Pod is tried again after this long, even if nothing has changed.
const MAX_WAIT: Duration = Duration::from_secs(300);
/// How long the watch gets to confirm a binding. It never does if etcd is restored meanwhile.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the watch gets to catch up after a conflict.
const CONFLICT_DELAY: Duration = Duration::from_millis(50);

enum Event {
    /// The informer has news about the object with this key.
    Pod(String),
    Node(String),
    /// Something else has changed that may let a Pod fit.
    Other,
    Bound(Arc<PodInfo>),
    BindingFailed(Arc<PodInfo>),
}

struct Scheduler {
    profiles: Vec<(Profile, Writer)>,
    backoff: [Duration; 2],
    stores: Stores,
    binder: Arc<Binder>,
    bindings: Arc<Semaphore>,
    events: mpsc::UnboundedSender<Event>,
    cache: Cache,
    queue: Queue,
    next_node: usize,
}

/// Starts the informers and the loop.
pub(crate) fn start(client: Client, clock: Clock, config: Config) {
    let (stores, (events, inbox)) = (Stores::new(), mpsc::unbounded_channel());
    let binder = Binder::new(client.clone(), &stores.claims, &stores.volumes);
    subscribe(&stores, &events);
    for store in stores.all() {
        tokio::spawn(Arc::clone(store).run(client.clone()));
    }
    let recorder = Recorder::start(client.clone(), clock, "");
    let with_writer = |profile: Profile| {
        let writer = Writer {
            client: client.clone(),
            clock,
            events: recorder.for_component(profile.name.clone().leak()),
            pods: Arc::clone(&stores.pods),
        };
        (profile, writer)
    };
    let scheduler = Scheduler {
        profiles: config.profiles.into_iter().map(with_writer).collect(),
        backoff: config.backoff,
        stores,
        binder: Arc::new(binder),
        bindings: Arc::new(Semaphore::new(MAX_PARALLEL_BINDINGS)),
        events,
        cache: Cache::default(),
        queue: Queue::default(),
        next_node: 0,
    };
    tokio::spawn(scheduler.run(inbox));
}

/// Turns the changes that matter into events.
fn subscribe(stores: &Stores, events: &mpsc::UnboundedSender<Event>) {
    type Matters = fn(Option<&Value>, Option<&Value>) -> bool;
    fn differ(old: Option<&Value>, new: Option<&Value>, paths: &[&str]) -> bool {
        let differs = |path: &&str| old.map(|old| at(old, path)) != new.map(|new| at(new, path));
        paths.iter().any(differs)
    }
    let watch = |store: &kube_client::Informer, matters: Matters, event: fn(String) -> Event| {
        let events = events.clone();
        store.on_change(move |old, new| {
            if let Some(object) = new.or(old).filter(|_| matters(old, new)) {
                // The loop ends only with the process.
                let _ = events.send(event(object::key(object)));
            }
        });
    };
    const NODE: &[&str] = &[
        "spec",
        "metadata.labels",
        "status.allocatable",
        "status.images",
    ];
    watch(&stores.pods, |_, _| true, Event::Pod);
    watch(
        &stores.nodes,
        |old, new| differ(old, new, NODE),
        Event::Node,
    );
    watch(&stores.claims, claims::may_help, |_| Event::Other);
    watch(&stores.classes, |_, _| true, |_| Event::Other);
    watch(&stores.volumes, |_, _| true, |_| Event::Other);
    let relabelled: Matters =
        |old, new| old.and(new).is_some() && differ(old, new, &["metadata.labels"]);
    watch(&stores.namespaces, relabelled, |_| Event::Other);
}

impl Scheduler {
    async fn run(mut self, mut inbox: mpsc::UnboundedReceiver<Event>) {
        log::info_s("shared_informer.go", "Waiting for caches to sync", &[]);
        for store in self.stores.all() {
            store.synced().await;
        }
        log::info_s("shared_informer.go", "Caches are synced", &[]);
        loop {
            while let Ok(event) = inbox.try_recv() {
                self.apply(event);
            }
            if let Some(pod) = self.queue.pop() {
                self.schedule(pod).await;
                tokio::task::yield_now().await;
                continue;
            }
            let event = match self.queue.next_timer() {
                Some(due) => tokio::time::timeout_at(due, inbox.recv())
                    .await
                    .ok()
                    .flatten(),
                None => inbox.recv().await,
            };
            if let Some(event) = event {
                self.apply(event);
            }
        }
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Pod(key) => self.sync_pod(&key),
            Event::Node(name) => {
                match self.stores.nodes.get(&name) {
                    Some(node) => self.cache.set_node(node),
                    None => _ = self.cache.nodes.remove(&name),
                }
                self.queue.wake_after_change();
            }
            Event::Other => self.queue.wake_after_change(),
            Event::Bound(pod) if self.is_assumed(&pod.json) => {
                self.queue.wait(&pod.key, CONFIRMATION_TIMEOUT, Wake::Never);
            }
            Event::BindingFailed(pod) if self.is_assumed(&pod.json) => {
                self.forget(&pod.key);
                self.queue.back_off(&pod.key, self.backoff);
            }
            Event::Bound(_) | Event::BindingFailed(_) => {}
        }
    }

    fn is_assumed(&self, pod: &Value) -> bool {
        let is_same = |found: &Assigned| found.is_assumed() && found.pod.uid() == object::uid(pod);
        self.cache.get(&object::key(pod)).is_some_and(is_same)
    }

    /// Takes back an assumed placement.
    fn forget(&mut self, key: &str) {
        self.cache.remove(key);
        self.queue.wake_after_change();
        self.sync_pod(key);
    }

    fn profile(&self, pod: Pod<'_>) -> Option<&(Profile, Writer)> {
        (self.profiles.iter()).find(|(profile, _)| profile.name == pod.scheduler_name())
    }

    /// Whether the Pod is this scheduler's to place now.
    fn needs_node(&self, pod: Pod<'_>) -> bool {
        let is_ours = self.profile(pod).is_some_and(|(profile, _)| {
            !(pod.is_gated() && profile.has(Point::PreEnqueue, Plugin::SchedulingGates))
        });
        is_ours && pod.node_name().is_none() && pod.is_active()
    }

    /// Brings the cache and the queue up to date with the informer.
    fn sync_pod(&mut self, key: &str) {
        let json = self.stores.pods.get(key);
        let pod = json.filter(|pod| !Pod(pod).is_finished()).map(PodInfo::new);
        let pending = pod.as_ref().filter(|pod| self.needs_node(pod.view()));
        if pending.is_some_and(|pod| self.is_assumed(&pod.json)) {
            return;
        }
        let node = pod.as_ref().and_then(|pod| pod.view().node_name());
        let mut frees_room = match pod.as_ref().zip(node) {
            Some((pod, node)) => {
                let old = self.cache.assign(Arc::clone(pod), node);
                if old.is_none() {
                    self.queue.wake_after_placement();
                }
                old.is_some_and(|old| old.node != node || !old.pod.is_equivalent(pod))
            }
            None => self.cache.remove(key).is_some(),
        };
        let nominee = pending.filter(|pod| !pod.nominated_node().is_empty());
        let old = match nominee {
            Some(pod) => self.cache.nominated.insert(key.to_owned(), Arc::clone(pod)),
            None => self.cache.nominated.remove(key),
        };
        let nominated_node = nominee.map_or("", |pod| pod.nominated_node());
        frees_room |= old.is_some_and(|old| old.nominated_node() != nominated_node);
        match pending {
            Some(pod) => self.queue.put(Arc::clone(pod)),
            None => self.queue.remove(key),
        }
        if frees_room {
            self.queue.wake_after_change();
        }
    }

    async fn schedule(&mut self, pod: Arc<PodInfo>) {
        if self.is_assumed(&pod.json) {
            self.forget(&pod.key);
            return self.queue.back_off(&pod.key, self.backoff);
        }
        let mut next_node = self.next_node;
        let Some((profile, writer)) = self.profile(pod.view()) else {
            return;
        };
        let context = Context::new(&pod, profile, &self.cache, &self.stores);
        let (outcome, writer) = (decision::decide(context, &mut next_node), writer.clone());
        self.next_node = next_node;
        let result = match outcome {
            Ok(placement) => self.place(&pod, placement, writer).await,
            Err(failure) => self.reject(&pod, failure, &writer).await,
        };
        match result {
            Ok(()) => {}
            Err(error) if error.is_stale() => {
                self.queue.wait(&pod.key, CONFLICT_DELAY, Wake::Never)
            }
            Err(error) => {
                log_error(&pod, &error.to_string());
                self.queue.back_off(&pod.key, self.backoff);
            }
        }
    }

    /// Reserves the Pod's volumes, assumes that it is on the node, and binds it in the background.
    async fn place(
        &mut self,
        pod: &Arc<PodInfo>,
        placement: Placement,
        writer: Writer,
    ) -> Result<()> {
        let node = placement.node;
        self.binder.reserve(placement.reservations).await?;
        self.cache.nominated.remove(&pod.key);
        self.cache.assign(Arc::clone(pod), object::name(&node));
        match pod.nominated_node() {
            "" => self.queue.wake_after_placement(),
            _ => self.queue.wake_after_change(),
        }
        let (binder, bindings) = (Arc::clone(&self.binder), Arc::clone(&self.bindings));
        let (pod, events) = (Arc::clone(pod), self.events.clone());
        tokio::spawn(async move {
            let bound = async {
                binder
                    .wait(&placement.claims, Node(&node))
                    .await
                    .map_err(Some)?;
                let _permit = bindings.acquire().await;
                let bound = writer.bind(&pod, object::name(&node)).await;
                bound.map_err(|error| {
                    let why = format!("running Bind plugin \"DefaultBinder\": {error}");
                    (!error.is_stale()).then_some(why)
                })
            };
            let bound = bound.await;
            if let Err(Some(why)) = &bound {
                log_error(&pod, why);
                writer.warn(&pod, why);
            } else if bound.is_ok() && log::is_enabled(2) {
                let fields = [("pod", &*pod.key), ("node", object::name(&node))];
                log::info_s(SOURCE, "Successfully bound pod to node", &fields);
            }
            let _ = events.send(match bound {
                Ok(()) => Event::Bound(pod),
                Err(_) => Event::BindingFailed(pod),
            });
        });
        Ok(())
    }

    /// Reports why the Pod fits nowhere, and preempts. The nomination is written first, so that
    /// no other Pod takes the victims' place.
    async fn reject(&mut self, pod: &PodInfo, failure: Failure, writer: &Writer) -> Result<()> {
        let node = match &failure.nomination {
            Nomination::Keep => pod.nominated_node(),
            Nomination::Clear => "",
            Nomination::Preempt(candidate) => &candidate.node,
        };
        if log::is_enabled(2) {
            let fields = [("pod", &*pod.key), ("err", &failure.message)];
            log::info_s(SOURCE, "Unable to schedule pod; no fit; waiting", &fields);
        }
        writer.warn(pod, &failure.message);
        writer
            .mark_unschedulable(pod, &failure.message, node)
            .await?;
        if let Nomination::Preempt(candidate) = &failure.nomination {
            for victim in candidate
                .victims
                .iter()
                .filter(|victim| !victim.is_deleting)
            {
                match writer.preempt(victim, pod, node).await {
                    Err(error) if error.is_not_found() => {}
                    other => other?,
                }
            }
            for other in self.cache.nominated.values() {
                if other.nominated_node() == node && other.priority < pod.priority {
                    // If this fails, that Pod's next attempt corrects it.
                    let _ = writer.clear_nomination(other).await;
                }
            }
        }
        let wake = match failure.waits_for_pods {
            true => Wake::OnPlacement,
            false => Wake::OnChange,
        };
        self.queue.wait(&pod.key, MAX_WAIT, wake);
        Ok(())
    }
}

fn log_error(pod: &PodInfo, error: &str) {
    let fields = [("err", error), ("pod", pod.key.as_str())];
    log::error_s(SOURCE, "Error scheduling pod; retrying", &fields);
}
