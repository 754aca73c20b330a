//! What the API's objects say about readiness and restarts.

use std::collections::{BTreeMap, BTreeSet};

use kube_api::object::{flag, is_condition_true, is_deleting, list, text};
use serde::{Deserialize, Serialize};
use serde_json::Value;

const STATUSES: [&str; 2] = ["initContainerStatuses", "containerStatuses"];

/// How many of something are ready, by a key that stays the same across a break.
pub(crate) type Counts = BTreeMap<String, u64>;

/// A container's status.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Container {
    pub id: String,
    pub restarts: u64,
    pub is_running: bool,
    /// When its current run started, in seconds since the epoch.
    pub started_seconds: Option<i64>,
}

pub(crate) fn container_key(pod_uid: &str, status: &Value) -> String {
    format!("{pod_uid}/{}", text(status, "name"))
}

fn pod_containers(pod: &Value) -> impl Iterator<Item = (String, Container)> {
    let statuses = STATUSES.iter().flat_map(|key| list(&pod["status"], key));
    statuses.map(|status| {
        let started = status.pointer("/state/running/startedAt");
        let micros = started
            .and_then(Value::as_str)
            .and_then(kube_api::time::parse_micro);
        let container = Container {
            id: text(status, "containerID").to_owned(),
            restarts: status["restartCount"].as_u64().unwrap_or(0),
            is_running: status.pointer("/state/running").is_some(),
            started_seconds: micros.map(|micros| micros / 1_000_000),
        };
        (container_key(text(pod, "metadata.uid"), status), container)
    })
}

/// When the newest of a Pod's running containers started, in seconds since the epoch.
pub(crate) fn last_start_seconds(pod: &Value) -> Option<i64> {
    pod_containers(pod)
        .filter_map(|(_, container)| container.started_seconds)
        .max()
}

/// The containers of all `pods`, by [`container_key`].
pub(crate) fn containers(pods: &[Value]) -> BTreeMap<String, Container> {
    pods.iter().flat_map(pod_containers).collect()
}

/// The restarts of each container since `before`. One that was running must restart once, even if it
/// hasn't yet.
pub(crate) fn restarts_since(
    before: &BTreeMap<String, Container>,
    now: &BTreeMap<String, Container>,
) -> Counts {
    let since = before.iter().map(|(key, old)| {
        let restarts = now.get(key).map_or(0, |new| new.restarts);
        let seen = restarts.saturating_sub(old.restarts);
        (key.clone(), seen.max(old.is_running.into()))
    });
    since.filter(|(_, restarts)| *restarts > 0).collect()
}

pub(crate) fn discount_restarts(pod: &mut Value, restarts: &Counts) {
    let uid = text(pod, "metadata.uid").to_owned();
    for key in STATUSES {
        let statuses = pod.pointer_mut(&format!("/status/{key}"));
        for status in statuses.and_then(Value::as_array_mut).into_iter().flatten() {
            let caused = restarts.get(&container_key(&uid, status));
            if let Some((count, caused)) = status["restartCount"].as_u64().zip(caused) {
                status["restartCount"] = count.saturating_sub(*caused).into();
            }
        }
    }
}

/// The running containers, the ready Pods and their listening ports on `nodes`, leaving out the
/// containers in `stale`. They are counted by owner, because a break may replace a Pod, or make another
/// replica the ready one.
pub(crate) fn count_pods(
    pods: &[Value],
    nodes: &BTreeSet<String>,
    stale: &BTreeSet<&str>,
    count_ports: impl Fn(&Value) -> u64,
) -> Counts {
    let mut counts = Counts::new();
    for pod in pods {
        let has_ended = matches!(text(pod, "status.phase"), "Succeeded" | "Failed");
        if has_ended || is_deleting(pod) || !nodes.contains(text(pod, "spec.nodeName")) {
            continue;
        }
        let owners = list(pod, "metadata.ownerReferences");
        let owner = text(owners.first().unwrap_or(&pod["metadata"]), "uid");
        let (old, fresh): (Vec<_>, Vec<_>) = pod_containers(pod)
            .filter(|(_, container)| container.is_running)
            .partition(|(_, container)| stale.contains(container.id.as_str()));
        let is_ready = is_condition_true(pod, "Ready") && old.is_empty();
        // An init container is not meant to keep running.
        let running = match text(pod, "status.phase") {
            "Running" => fresh.len() as u64,
            _ => 0,
        };
        *counts.entry(format!("running {owner}")).or_default() += running;
        *counts.entry(format!("ready {owner}")).or_default() += u64::from(is_ready);
        // Without a readiness probe, a Pod is ready long before it serves, and may still crash.
        let has_own_ports = is_ready && !flag(pod, "spec.hostNetwork");
        let ports = if has_own_ports { count_ports(pod) } else { 0 };
        *counts.entry(format!("listening {owner}")).or_default() += ports;
    }
    counts
}

/// The ports of the listening sockets in the text of `/proc/net/tcp`, in hexadecimal.
pub(crate) fn listening_ports(table: &str) -> impl Iterator<Item = &str> {
    table.lines().filter_map(|line| {
        let mut fields = line.split_whitespace();
        let (address, state) = (fields.nth(1)?, fields.nth(1)?);
        (state == "0A").then_some(address.split_once(':')?.1)
    })
}

/// What controllers derive from `pods`: the available replicas of a workload, or the ready endpoints
/// of an EndpointSlice that have their Pod's current address.
pub(crate) fn count_derived(object: &Value, pods: &[Value]) -> u64 {
    let is_current = |endpoint: &&Value| {
        let is_target = |pod: &&Value| pod["metadata"]["uid"] == endpoint["targetRef"]["uid"];
        let pod = pods.iter().find(is_target);
        endpoint["conditions"]["ready"] == true
            && pod.is_some_and(|pod| pod["status"]["podIP"] == endpoint["addresses"][0])
    };
    let status = &object["status"];
    let available = status["availableReplicas"].as_u64();
    let available = available.or(status["numberAvailable"].as_u64());
    available.unwrap_or_else(|| list(object, "endpoints").iter().filter(is_current).count() as u64)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pod(uid: &str, id: &str, restarts: u64) -> Value {
        let state = json!({"running": {"startedAt": "1970-01-01T00:01:00Z"}});
        json!({
            "metadata": {"uid": uid, "ownerReferences": [{"uid": "set"}]},
            "spec": {"nodeName": "a"},
            "status": {
                "phase": "Running",
                "conditions": [{"type": "Ready", "status": "True"}],
                "containerStatuses": [
                    {"name": "app", "containerID": id, "restartCount": restarts, "state": state},
                ],
            },
        })
    }

    #[test]
    fn a_status_from_before_the_break_is_not_ready() {
        let pods = [pod("1", "old", 0), pod("2", "new", 1)];
        let counts = count_pods(&pods, &["a".into()].into(), &["old"].into(), |_| 2);
        assert_eq!((counts["ready set"], counts["running set"]), (1, 1));
        assert_eq!(counts["listening set"], 2);
        assert!(count_pods(&pods, &["b".into()].into(), &[].into(), |_| 2).is_empty());
    }

    #[test]
    fn only_listening_sockets_have_ports() {
        let table = "  sl  local_address rem_address   st\n\
                     0: 00000000:1F90 00000000:0000 0A\n\
                     1: 0501F40A:1F91 0200F40A:C350 01\n";
        assert_eq!(listening_ports(table).collect::<Vec<_>>(), ["1F90"]);
    }

    #[test]
    fn restarts_before_and_after_a_break_still_count() {
        let before = containers(&[pod("1", "old", 2)]);
        assert_eq!(before["1/app"].started_seconds, Some(60));
        let caused = restarts_since(&before, &containers(&[pod("1", "new", 4)]));
        for (uid, restarts, counted) in [("1", 4, 2), ("1", 5, 3), ("2", 4, 4)] {
            let mut pod = pod(uid, "new", restarts);
            discount_restarts(&mut pod, &caused);
            assert_eq!(
                pod["status"]["containerStatuses"][0]["restartCount"],
                counted
            );
        }
    }
}
