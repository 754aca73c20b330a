//! The state of a Pod, and the status derived from it. No IO: the time is an argument.
//!
//! Sources: `kubelet_pods.go` and `status/generate.go` in `pkg/kubelet` of Kubernetes 1.37.

mod container;
mod resize;

use kube_api::object;
use kube_client::Phase;
use serde_json::{Value, json};

use container::with_reason;
pub(crate) use container::{
    Container, Problem, Reason, Role, Run, is_recursively_read_only, specs,
};
pub(crate) use resize::{Applied, message as resize_message};

/// The conditions that a Pod has only while it is being resized.
pub(crate) const RESIZE_CONDITIONS: [&str; 2] = ["PodResizePending", "PodResizeInProgress"];

/// Whether a status is that of a Pod that will never run again.
pub(crate) fn is_terminal(status: &Value) -> bool {
    Phase::from_status(status).is_some_and(Phase::is_terminal)
}

/// A Pod as messages name it: `name_namespace(uid)`.
pub(crate) fn full_name(pod: &Value) -> String {
    format!(
        "{}_{}({})",
        object::name(pod),
        object::namespace(pod),
        object::uid(pod)
    )
}

/// The number of a container's or sandbox's next run. It stays within what `restartCount` can hold.
pub(crate) fn next_attempt(attempt: u32) -> u32 {
    attempt.saturating_add(1).min(i32::MAX.cast_unsigned())
}

#[derive(Default)]
pub(crate) struct PodState {
    /// In the order of [`specs`].
    pub containers: Vec<Container>,
    /// The ID of its sandbox, while that is ready.
    pub sandbox: Option<String>,
    pub host_ip: String,
    /// Empty until it has one. It is kept when the Pod ends.
    pub pod_ip: String,
    /// Why the kubelet ends the Pod.
    pub failure: Option<Problem>,
    /// Whether that is because of pressure on the node.
    pub is_disrupted: bool,
    /// Whether all of it has been stopped for good.
    pub is_terminated: bool,
    /// Why the node has no room for its new resources.
    pub resize_deferral: Option<String>,
    /// Why its containers couldn't be given the resources that are allocated to them.
    pub resize_error: Option<String>,
}

/// Whether a condition holds, its reason and its message.
type Condition = (bool, &'static str, String);
const SATISFIED: Condition = (true, "", String::new());

impl PodState {
    pub(crate) fn with_role(&self, role: Role) -> impl Iterator<Item = &Container> {
        self.containers.iter().filter(move |one| one.role == role)
    }

    /// Whether only sidecars and ephemeral containers have anything left to do.
    pub(crate) fn is_finished(&self, pod: &Value) -> bool {
        self.failure.is_some()
            || self
                .with_role(Role::Regular)
                .all(|one| one.is_finished(pod))
            || self
                .with_role(Role::Init)
                .any(|one| one.is_finished(pod) && one.exit_code() != Some(0))
    }

    /// Whether a container that was stopped for a restart has just exited. That is not reported:
    /// the API server might take the exit as final, and refuse every later status.
    pub(crate) fn is_between_runs(&self) -> bool {
        self.containers.iter().any(|one| {
            one.must_restart
                && one.waiting.is_none()
                && one.exit_code().is_some()
                && self.sandbox.as_ref().is_some_and(|id| one.ran_in(id))
        })
    }

    /// Whether a container runs with other resources than are allocated to it.
    pub(crate) fn is_resizing(&self, pod: &Value) -> bool {
        (self.containers.iter()).any(|one| !one.outdated_resources(pod).is_empty())
    }

    fn resize_conditions(&self, pod: &Value) -> Vec<(&'static str, Condition)> {
        let [pending, in_progress] = RESIZE_CONDITIONS;
        let mut conditions = Vec::new();
        if let Some(why) = self.resize_deferral.clone().filter(|_| !self.is_terminated) {
            conditions.push((pending, (true, "Deferred", why)));
        }
        if self.is_resizing(pod) {
            let failed = self.resize_error.clone().map(|why| (true, "Error", why));
            conditions.push((in_progress, failed.unwrap_or(SATISFIED)));
        }
        conditions
    }

    fn phase(&self) -> Phase {
        let mut regular = self.with_role(Role::Regular);
        match self.is_terminated {
            true if self.failure.is_none() && regular.all(|one| one.exit_code() == Some(0)) => {
                Phase::Succeeded
            }
            true => Phase::Failed,
            false if regular.all(|one| one.current.is_some()) => Phase::Running,
            false => Phase::Pending,
        }
    }

    /// A condition that holds unless a container `fails` it.
    fn condition_unless(
        &self,
        reason: &'static str,
        adjective: &str,
        fails: fn(&Container) -> bool,
    ) -> Condition {
        let names: Vec<&str> = self
            .containers
            .iter()
            .filter(|one| fails(one))
            .map(Container::name)
            .collect();
        if names.is_empty() {
            return SATISFIED;
        }
        (
            false,
            reason,
            format!("containers with {adjective} status: [{}]", names.join(" ")),
        )
    }

    fn initialized(&self) -> Condition {
        if self.phase() == Phase::Succeeded {
            return (true, "PodCompleted", String::new());
        }
        if self
            .with_role(Role::Regular)
            .any(|one| one.current.is_some())
        {
            return SATISFIED;
        }
        self.condition_unless("ContainersNotInitialized", "incomplete", |one| {
            match one.role {
                Role::Init => one.exit_code() != Some(0),
                role => role == Role::Sidecar && !one.started,
            }
        })
    }

    fn conditions(&self, pod: &Value) -> [(&'static str, Condition); 5] {
        let containers = match self.phase() {
            Phase::Succeeded => (false, "PodCompleted", String::new()),
            Phase::Failed => (false, "PodFailed", String::new()),
            _ => self.condition_unless("ContainersNotReady", "unready", |one| {
                matches!(one.role, Role::Regular | Role::Sidecar) && !one.ready
            }),
        };
        let has_sandbox = (self.sandbox.is_some(), "", String::new());
        let ready = match containers.0 {
            true => readiness_gates(pod),
            false => containers.clone(),
        };
        [
            ("PodReadyToStartContainers", has_sandbox),
            ("Initialized", self.initialized()),
            ("Ready", ready),
            ("ContainersReady", containers),
            ("PodScheduled", SATISFIED),
        ]
    }

    /// The Pod's status. The start time and unchanged conditions' times are taken from `old`.
    pub(crate) fn status(&self, pod: &Value, old: &Value, now: &str) -> Value {
        let with_generation = |mut value: Value| {
            if let Some(generation) = object::int(pod, "metadata.generation") {
                value["observedGeneration"] = generation.into();
            }
            value
        };
        let disruption = (self.failure.clone())
            .filter(|_| self.is_disrupted && self.is_terminated)
            .map(|(_, message)| ("DisruptionTarget", (true, "TerminationByKubelet", message)));
        let conditions = self
            .resize_conditions(pod)
            .into_iter()
            .chain(disruption)
            .chain(self.conditions(pod));
        let conditions = conditions.map(|(kind, (holds, reason, message))| {
            let status = if holds { "True" } else { "False" };
            let before = object::list(old, "conditions").iter().find(|one| one["type"] == kind && one["status"] == status);
            let since = before.and_then(|one| one["lastTransitionTime"].as_str()).unwrap_or(now);
            let condition = json!({"lastProbeTime": null, "lastTransitionTime": since, "status": status, "type": kind});
            with_generation(with_reason(condition, reason, &message))
        });
        let conditions = Vec::from_iter(conditions);
        let mut status = with_generation(json!({
            "conditions": conditions, "hostIP": self.host_ip, "hostIPs": [{"ip": self.host_ip}],
            "phase": format!("{:?}", self.phase()), "startTime": old["startTime"].as_str().unwrap_or(now),
        }));
        if !self.pod_ip.is_empty() {
            status["podIP"] = json!(self.pod_ip);
            status["podIPs"] = json!([{"ip": self.pod_ip}]);
        }
        if let Some(resources) = pod["spec"].get("resources") {
            status["resources"] = resources.clone();
        }
        let initial = self.initial_state(pod);
        for role in [Role::Init, Role::Regular, Role::Ephemeral] {
            let field = role.status_field();
            let mut group: Vec<&Container> = self
                .containers
                .iter()
                .filter(|one| one.role.status_field() == field)
                .collect();
            if role != Role::Init {
                group.sort_by_key(|one| one.name());
            }
            if !group.is_empty() {
                status[field] = group.iter().map(|one| one.status(&initial)).collect();
            }
        }
        match &self.failure {
            Some((reason, message)) if self.is_terminated => {
                with_reason(status, &reason.to_string(), message)
            }
            _ => status,
        }
    }

    /// The state of a container that has never been tried.
    fn initial_state(&self, pod: &Value) -> Value {
        if self.is_terminated && self.initialized().0 {
            return json!({"terminated": {
                "exitCode": 137, "reason": "ContainerStatusUnknown",
                "message": "The container could not be located when the pod was terminated",
            }});
        }
        let reason = match object::list(pod, "spec.initContainers") {
            [] => "ContainerCreating",
            _ => "PodInitializing",
        };
        json!({"waiting": {"reason": reason}})
    }
}

fn readiness_gates(pod: &Value) -> Condition {
    let mut messages = Vec::new();
    for gate in object::list(pod, "spec.readinessGates") {
        let kind = object::text(gate, "conditionType");
        messages.push(
            match object::condition(pod, kind).map(|one| object::text(one, "status")) {
                Some("True") => continue,
                Some(other) => format!(
                    "the status of pod readiness gate {kind:?} is not \"True\", but {other}"
                ),
                None => format!(
                    "corresponding condition of pod readiness gate {kind:?} does not exist."
                ),
            },
        );
    }
    if messages.is_empty() {
        SATISFIED
    } else {
        (false, "ReadinessGatesNotReady", messages.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exited(role: Role, code: i32) -> Container {
        let reported = json!({"containerID": "containerd://a", "restartCount": 0, "state": {"terminated": {"exitCode": code}}});
        Container {
            role,
            current: Run::from_api(&reported),
            ..Container::default()
        }
    }

    #[test]
    fn the_restart_policy_decides_when_a_pod_ends() {
        for (policy, role, code, phase) in [
            ("Always", Role::Regular, 0, Phase::Running),
            ("OnFailure", Role::Regular, 0, Phase::Succeeded),
            ("OnFailure", Role::Regular, 1, Phase::Running),
            ("Never", Role::Regular, 0, Phase::Succeeded),
            ("Never", Role::Regular, 1, Phase::Failed),
            ("Always", Role::Init, 1, Phase::Pending),
            ("Never", Role::Init, 0, Phase::Pending),
            ("Never", Role::Init, 1, Phase::Failed),
            ("Never", Role::Sidecar, 1, Phase::Pending),
        ] {
            let mut state = PodState {
                containers: vec![exited(role, code)],
                ..PodState::default()
            };
            state
                .containers
                .extend((role != Role::Regular).then(Container::default));
            state.is_terminated = state.is_finished(&json!({"spec": {"restartPolicy": policy}}));
            assert_eq!(state.phase(), phase, "{policy}, exit code {code}");
        }
    }

    #[test]
    fn transition_times_stay_while_nothing_changes() {
        let mut state = PodState {
            containers: vec![Container::default()],
            ..PodState::default()
        };
        let first = state.status(&Value::Null, &Value::Null, "1");
        assert_eq!(state.status(&Value::Null, &first, "2"), first);
        state.containers[0].ready = true;
        let pod = json!({"status": state.status(&Value::Null, &first, "3")});
        for (kind, since) in [("Ready", "3"), ("Initialized", "1")] {
            assert_eq!(
                object::condition(&pod, kind).unwrap()["lastTransitionTime"],
                since
            );
        }
    }
}
