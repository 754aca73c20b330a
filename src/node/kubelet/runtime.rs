//! The connection to the container runtime: its health, its events, and the Pods that it has.

use std::{collections::BTreeMap, time::Duration};

use component::{Clock, log};
use cri::{Client, method, method::Method, v1};
use serde_json::{Value, json};
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep, timeout},
};

use crate::{manifest::CONFIG_SOURCE, paths::Paths};

/// The label that ties sandboxes and containers to their Pod.
pub(crate) const POD_UID: &str = "io.kubernetes.pod.uid";
/// The annotation that lets a container be stopped properly once its Pod is unknown.
pub(crate) const GRACE_PERIOD: &str = "io.kubernetes.pod.terminationGracePeriod";

/// How long the runtime may be unreachable, at startup and later. It restarts much faster.
const DOWN_AFTER: Duration = Duration::from_secs(3);
/// As with the real kubelet.
const STATUS_PERIOD: Duration = Duration::from_secs(5);
/// The period while something is wrong, and while a lab's setup may still break something.
const SHORT_PERIOD: Duration = Duration::from_secs(1);
const SHORT_FOR: Duration = Duration::from_secs(20);
/// A kubelet that starts without a Pod network checks more often at first, because a lab's start
/// may be waiting for it.
const EAGER_PERIOD: Duration = Duration::from_millis(50);
const EAGER_FOR: Duration = Duration::from_secs(5);
const LOG_PERIOD: Duration = Duration::from_secs(5);
/// After this long without a list of containers, the real kubelet also blames its PLEG.
const PLEG_THRESHOLD: Duration = Duration::from_secs(180);
const NETWORK_PREFIX: &str = "container runtime network not ready: ";
const STATUS_TIMEOUT: Duration = Duration::from_secs(30);

/// What the Node reports about its runtime.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Health {
    /// Such as `containerd://2.2.0`.
    pub version: String,
    pub is_down: bool,
    /// How long it has been down, once that is longer than [`PLEG_THRESHOLD`].
    pub long_outage: Option<Duration>,
    /// Why Pods can't get a network.
    pub network_error: Option<String>,
}

impl Health {
    fn runtime_errors(&self) -> Vec<String> {
        let pleg = self.long_outage.map(|age| {
            let [age, threshold] = [age, PLEG_THRESHOLD].map(go::duration);
            format!(
                "PLEG is not healthy: pleg was last seen active {age} ago; threshold is {threshold}"
            )
        });
        let down = self.is_down.then(|| "container runtime is down".to_owned());
        down.into_iter().chain(pleg).collect()
    }

    /// Why the Node isn't ready.
    pub(crate) fn problem(&self) -> Option<String> {
        let mut errors = self.runtime_errors();
        errors.extend(self.network_error.clone());
        aggregate(&errors)
    }
}

fn aggregate(errors: &[String]) -> Option<String> {
    match errors {
        [] => None,
        [one] => Some(one.clone()),
        all => Some(format!("[{}]", all.join(", "))),
    }
}

/// Connects to the runtime, which may still be starting.
///
/// # Errors
/// The real kubelet's message.
pub(crate) async fn connect(endpoint: &str) -> Result<(Client, Health), String> {
    let began = Instant::now();
    loop {
        let client = Client::new(endpoint.strip_prefix("unix://").unwrap_or(endpoint));
        match client.call(method::VERSION, &v1::Empty {}).await {
            Ok(found) => {
                let version = format!(
                    "{}://{}",
                    found.runtime_name,
                    found.runtime_version.trim_start_matches('v')
                );
                let fields = [
                    ("containerRuntime", found.runtime_name.as_str()),
                    ("version", &found.runtime_version),
                    ("apiVersion", &found.runtime_api_version),
                ];
                log::info_s(
                    "kuberuntime_manager.go",
                    "Container runtime initialized",
                    &fields,
                );
                let network_error = network_error(&client).await.map_err(cri::describe)?;
                return Ok((
                    client,
                    Health {
                        version,
                        network_error,
                        ..Health::default()
                    },
                ));
            }
            Err(_) if began.elapsed() < DOWN_AFTER => sleep(began.elapsed() / 8).await,
            Err(error) => {
                return Err(format!(
                    "validate service connection: validate CRI v1 runtime API for endpoint {endpoint:?}: {}",
                    cri::describe(error)
                ));
            }
        }
    }
}

async fn network_error(client: &Client) -> cri::Result<Option<String>> {
    let request = v1::StatusRequest::default();
    let response = timeout(STATUS_TIMEOUT, client.call(method::STATUS, &request))
        .await
        .map_err(|_| cri::Status::deadline_exceeded("context deadline exceeded"))??;
    let conditions = response.status.unwrap_or_default().conditions;
    let failed = conditions
        .iter()
        .find(|one| one.r#type == "NetworkReady" && !one.status);
    Ok(failed.map(|failed| {
        format!(
            "{NETWORK_PREFIX}NetworkReady=false reason:{} message:{}",
            failed.reason, failed.message
        )
    }))
}

/// Keeps `health` up to date, forever.
pub(crate) async fn monitor(client: Client, clock: Clock, health: watch::Sender<Health>) {
    let started = Instant::now();
    let (mut last_seen, mut next_log, mut is_healthy) = (started, started, false);
    loop {
        let period = match started.elapsed() {
            age if age < EAGER_FOR && health.borrow().network_error.is_some() => EAGER_PERIOD,
            age if age < SHORT_FOR || !is_healthy => SHORT_PERIOD,
            _ => STATUS_PERIOD,
        };
        clock.tick(period).await;
        // A long pause between two checks doesn't count as an outage.
        last_seen += period.saturating_sub(SHORT_PERIOD);
        let mut now = health.borrow().clone();
        let answer = network_error(&client).await.map_err(cri::describe);
        is_healthy = answer == Ok(None);
        if let Ok(error) = &answer {
            last_seen = Instant::now();
            (now.network_error, now.long_outage) = (error.clone(), None);
        }
        now.is_down = last_seen.elapsed() > DOWN_AFTER;
        if is_healthy {
            next_log = started;
        } else if next_log <= Instant::now() {
            now.long_outage = Some(last_seen.elapsed()).filter(|age| *age > PLEG_THRESHOLD);
            log_problem(&now, answer.err());
            next_log = Instant::now() + LOG_PERIOD;
        }
        if *health.borrow() != now {
            health.send_replace(now);
        }
    }
}

/// The lines of the real kubelet's parts that use the runtime. `error` is why it doesn't answer.
fn log_problem(health: &Health, error: Option<String>) {
    let Some(error) = error else {
        let condition = health.network_error.as_deref().unwrap_or_default();
        let fields = [("networkReady", condition.trim_start_matches(NETWORK_PREFIX))];
        return log::info_s("kubelet.go", "Container runtime network not ready", &fields);
    };
    for (file, message) in [
        ("remote_runtime.go", "Status from runtime service failed"),
        ("kubelet.go", "Container runtime sanity check failed"),
        ("generic.go", "GenericPLEG: Unable to retrieve pods"),
    ] {
        log::error_s(file, message, &[("err", &error)]);
    }
    if let Some(error) = aggregate(&health.runtime_errors()) {
        log::error_s(
            "kubelet.go",
            "Skipping pod synchronization",
            &[("err", &error)],
        );
    }
}

/// Sends a Pod's UID whenever something of it stops or is removed, forever. `None` stands for all
/// Pods: events may have been missed.
pub(crate) async fn watch_events(client: Client, changed: mpsc::UnboundedSender<Option<String>>) {
    use v1::ContainerEventType::{ContainerDeletedEvent, ContainerStoppedEvent};
    loop {
        if let Ok(mut events) = client.open(method::GET_CONTAINER_EVENTS.path, &[]).await {
            let _ = changed.send(None);
            while let Ok(bytes) = events.receive().await {
                let event: v1::ContainerEventResponse = cri::decode(&bytes).unwrap_or_default();
                if matches!(
                    event.container_event_type(),
                    ContainerStoppedEvent | ContainerDeletedEvent
                ) {
                    let _ = changed.send(
                        event
                            .pod_sandbox_status
                            .and_then(|pod| Some(pod.metadata?.uid)),
                    );
                }
            }
        }
        sleep(Duration::from_millis(200)).await;
    }
}

/// Calls a method that takes the ID of a sandbox or a container.
pub(crate) async fn call_with_id(
    client: &Client,
    method: Method<v1::Id, v1::Empty>,
    id: &str,
) -> cri::Result<()> {
    client
        .call(method, &v1::Id { id: id.into() })
        .await
        .map(drop)
}

/// The sandboxes and containers of one Pod, or of all, newest first.
pub(crate) async fn list(
    client: &Client,
    uid: Option<&str>,
) -> cri::Result<(Vec<v1::PodSandbox>, Vec<v1::Container>)> {
    let label_selector = BTreeMap::from_iter(uid.map(|uid| (POD_UID.to_owned(), uid.to_owned())));
    let filter = Some(v1::PodSandboxFilter {
        label_selector: label_selector.clone(),
        ..Default::default()
    });
    let request = v1::ListPodSandboxRequest { filter };
    let mut sandboxes = client.call(method::LIST_POD_SANDBOX, &request).await?.items;
    let filter = Some(v1::ContainerFilter {
        label_selector,
        ..Default::default()
    });
    let request = v1::ListContainersRequest { filter };
    let response = client.call(method::LIST_CONTAINERS, &request).await?;
    let mut containers = response.containers;
    sandboxes.sort_by_key(|sandbox| -sandbox.created_at);
    containers.sort_by_key(|container| -container.created_at);
    Ok((sandboxes, containers))
}

/// The Pods that an earlier kubelet left behind, with just enough of their specs to stop them.
pub(crate) async fn leftovers(client: &Client, paths: &Paths) -> cri::Result<Vec<Value>> {
    let (sandboxes, containers) = list(client, None).await?;
    let mut pods = BTreeMap::new();
    let entries = std::fs::read_dir(paths.pods());
    for entry in entries.into_iter().flatten().flatten() {
        let uid = entry.file_name().to_string_lossy().into_owned();
        pods.insert(uid.clone(), json!({"metadata": {"uid": uid}}));
    }
    for sandbox in sandboxes {
        // Leave sandboxes alone that no kubelet created.
        let Some(source) = sandbox.annotations.get(CONFIG_SOURCE) else {
            continue;
        };
        let v1::PodSandboxMetadata {
            name,
            uid,
            namespace,
            ..
        } = sandbox.metadata.unwrap_or_default();
        let own = containers
            .iter()
            .filter(|one| one.labels.get(POD_UID) == Some(&uid));
        let grace: Option<u64> = own
            .clone()
            .find_map(|one| one.annotations.get(GRACE_PERIOD)?.parse().ok());
        let specs: Vec<Value> = own
            .filter_map(|one| Some(json!({"name": one.metadata.as_ref()?.name})))
            .collect();
        let pod = json!({
            "metadata": {"name": name, "namespace": namespace, "uid": uid, "annotations": {CONFIG_SOURCE: source}},
            "spec": {"containers": specs, "terminationGracePeriodSeconds": grace},
        });
        pods.insert(uid, pod);
    }
    Ok(pods.into_values().collect())
}
