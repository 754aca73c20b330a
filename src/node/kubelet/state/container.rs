//! One container of a Pod: its runs, its restart policy and its status.

use cri::v1::{self, ContainerState};
use kube_api::{object, time};
use kube_client::{Pod, RestartPolicy};
use serde_json::{Value, json};

const ID_PREFIX: &str = "containerd://";
const SECOND_NS: i64 = 1_000_000_000;

#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) enum Role {
    Init,
    /// An init container with `restartPolicy: Always`.
    Sidecar,
    #[default]
    Regular,
    Ephemeral,
}

/// A Pod's container specs, in the order in which they start.
pub(crate) fn specs(pod: &Value) -> Vec<(Role, &Value)> {
    let mut specs = Vec::new();
    for (role, field) in [
        (Role::Init, "initContainers"),
        (Role::Regular, "containers"),
        (Role::Ephemeral, "ephemeralContainers"),
    ] {
        for spec in object::list(&pod["spec"], field) {
            let is_sidecar = role == Role::Init && spec["restartPolicy"] == "Always";
            specs.push((if is_sidecar { Role::Sidecar } else { role }, spec));
        }
    }
    specs
}

impl Role {
    pub(crate) fn status_field(self) -> &'static str {
        match self {
            Self::Init | Self::Sidecar => "initContainerStatuses",
            Self::Regular => "containerStatuses",
            Self::Ephemeral => "ephemeralContainerStatuses",
        }
    }
}

/// One run of a container, which is what the runtime calls a container.
#[derive(Default)]
pub(crate) struct Run {
    pub status: v1::ContainerStatus,
    pub attempt: u32,
    /// The ID of its sandbox.
    pub sandbox: String,
    /// Whether the runtime no longer has it.
    pub is_removed: bool,
}

impl Run {
    /// The run that a container's status in the API describes, for when the runtime has lost it.
    pub(crate) fn from_api(reported: &Value) -> Option<Self> {
        let end = &reported["state"]["terminated"];
        let time_ns = |field| {
            time::parse(object::text(end, field))
                .unwrap_or(0)
                .saturating_mul(SECOND_NS)
        };
        let state = if end.is_null() {
            ContainerState::ContainerRunning
        } else {
            ContainerState::ContainerExited
        };
        let status = v1::ContainerStatus {
            id: object::text(reported, "containerID")
                .strip_prefix(ID_PREFIX)?
                .into(),
            state: state.into(),
            exit_code: object::int(end, "exitCode").unwrap_or(0) as i32,
            reason: object::text(end, "reason").into(),
            started_at: time_ns("startedAt"),
            finished_at: time_ns("finishedAt"),
            ..Default::default()
        };
        Some(Self {
            status,
            attempt: object::int(reported, "restartCount")?.try_into().ok()?,
            ..Self::default()
        })
    }

    pub(crate) fn is_running(&self) -> bool {
        self.status.state() == ContainerState::ContainerRunning
    }

    pub(crate) fn mark_removed(&mut self) {
        self.is_removed = true;
        if self.is_running() {
            self.status.set_state(ContainerState::ContainerExited);
            self.status.exit_code = 137;
            self.status.reason = "ContainerStatusUnknown".into();
            self.status.message =
                "The container could not be located when the pod was deleted.  The container used to be Running".into();
        }
    }

    fn state(&self) -> Value {
        let status = &self.status;
        let [started, finished] =
            [status.started_at, status.finished_at].map(|ns| time::rfc3339(ns / SECOND_NS));
        if self.is_running() {
            return json!({"running": {"startedAt": started}});
        }
        let end = json!({
            "containerID": format!("{ID_PREFIX}{}", status.id), "exitCode": status.exit_code,
            "startedAt": started, "finishedAt": (status.finished_at != 0).then_some(finished),
        });
        json!({"terminated": with_reason(end, &status.reason, &status.message)})
    }
}

/// Adds a reason and a message, unless they are empty.
pub(super) fn with_reason(mut value: Value, reason: &str, message: &str) -> Value {
    for (field, text) in [("reason", reason), ("message", message)] {
        if !text.is_empty() {
            value[field] = text.into();
        }
    }
    value
}

/// Why a container or a sandbox can't start, or why a Pod is ended. The API uses these names.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Reason {
    CrashLoopBackOff,
    CreateContainerConfigError,
    CreateContainerError,
    RunContainerError,
    PostStartHookError,
    InvalidImageName,
    ImageInspectError,
    ErrImageNeverPull,
    ErrImagePull,
    ImagePullBackOff,
    NetworkNotReady,
    FailedCreatePodSandBox,
    DeadlineExceeded,
    Evicted,
}

impl std::fmt::Display for Reason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{self:?}")
    }
}

/// A reason and a message.
pub(crate) type Problem = (Reason, String);

#[derive(Default)]
pub(crate) struct Container {
    pub spec: Value,
    pub role: Role,
    pub current: Option<Run>,
    pub previous: Option<Run>,
    /// Why its next run hasn't started.
    pub waiting: Option<Problem>,
    /// Whether it runs and has passed its startup probe, if it has one.
    pub started: bool,
    pub ready: bool,
    /// Whether it was stopped in order to be restarted, whatever its exit code.
    pub must_restart: bool,
    pub applied: super::Applied,
}

impl Container {
    pub(crate) fn name(&self) -> &str {
        object::text(&self.spec, "name")
    }

    pub(crate) fn running(&self) -> Option<&Run> {
        self.current.as_ref().filter(|run| run.is_running())
    }

    /// `None` unless its latest run has ended.
    pub(crate) fn exit_code(&self) -> Option<i32> {
        self.current
            .as_ref()
            .filter(|run| !run.is_running())
            .map(|run| run.status.exit_code)
    }

    pub(crate) fn ran_in(&self, sandbox: &str) -> bool {
        self.current
            .as_ref()
            .is_some_and(|run| run.sandbox == sandbox)
    }

    /// Its entry in a Pod's status; null if there is none.
    pub(crate) fn reported<'a>(&self, status: &'a Value) -> &'a Value {
        let statuses = object::list(status, self.role.status_field());
        statuses
            .iter()
            .find(|one| one["name"] == self.name())
            .unwrap_or(&Value::Null)
    }

    /// The action of the first of its `restartPolicyRules` that matches its exit code.
    pub(crate) fn rule_action(&self) -> Option<&str> {
        let code = self.exit_code()?.into();
        let rule = object::list(&self.spec, "restartPolicyRules")
            .iter()
            .find(|rule| {
                object::list(rule, "exitCodes.values").contains(&code)
                    == (rule["exitCodes"]["operator"] == "In")
            });
        rule?["action"].as_str()
    }

    pub(crate) fn restart_policy(&self, pod: &Value) -> RestartPolicy {
        let own = RestartPolicy::from_spec(&self.spec);
        match (self.role, own.unwrap_or(Pod(pod).restart_policy())) {
            (Role::Ephemeral, _) => RestartPolicy::Never,
            (Role::Init, RestartPolicy::Always) => RestartPolicy::OnFailure,
            (_, policy) => policy,
        }
    }

    /// Whether it has exited and won't be restarted.
    pub(crate) fn is_finished(&self, pod: &Value) -> bool {
        !self.must_restart
            && self.rule_action().is_none()
            && matches!(
                (self.restart_policy(pod), self.exit_code()),
                (RestartPolicy::Never, Some(_)) | (RestartPolicy::OnFailure, Some(0))
            )
    }

    /// Its status. `initial` is the state of a container that has never been tried.
    pub(super) fn status(&self, initial: &Value) -> Value {
        let (state, last) = match (&self.waiting, &self.current) {
            (Some((reason, message)), run) => {
                let waiting = with_reason(json!({}), &reason.to_string(), message);
                (json!({"waiting": waiting}), run)
            }
            (None, Some(run)) => (run.state(), &self.previous),
            (None, None) => (initial.clone(), &None),
        };
        let ready = match self.role {
            Role::Init => self.exit_code() == Some(0),
            Role::Ephemeral => false,
            _ => self.ready,
        };
        let mut status = json!({
            "name": self.name(), "image": self.spec["image"], "imageID": "", "restartCount": 0, "ready": ready,
            "state": state, "lastState": last.as_ref().map_or(json!({}), Run::state),
        });
        if self.role != Role::Ephemeral {
            status["started"] = self.started.into();
        }
        if let Some(current) = &self.current {
            let run = &current.status;
            status["containerID"] = format!("{ID_PREFIX}{}", run.id).into();
            let resources = match self.running() {
                Some(_) => &self.applied.resources,
                None => &self.spec["resources"],
            };
            status["resources"] = resources.as_object().cloned().unwrap_or_default().into();
            if let Some(requests) = self.spec["resources"].get("requests") {
                status["allocatedResources"] = requests.clone();
            }
            status["restartCount"] = current.attempt.into();
            status["imageID"] = run.image_ref.as_str().into();
            if let Some(image) = &run.image {
                status["image"] = image.image.as_str().into();
            }
            if let Some(user) = run.user.as_ref().and_then(|user| user.linux.as_ref()) {
                status["user"] = json!({"linux": {"uid": user.uid, "gid": user.gid, "supplementalGroups": user.supplemental_groups}});
            }
        }
        if let Some(mounts) = self.spec["volumeMounts"].as_array() {
            status["volumeMounts"] = mounts.iter().map(mount_status).collect();
        }
        status
    }
}

/// Whether a volume mount is read-only together with the mounts below it.
pub(crate) fn is_recursively_read_only(mount: &Value) -> bool {
    matches!(
        object::text(mount, "recursiveReadOnly"),
        "Enabled" | "IfPossible"
    )
}

fn mount_status(mount: &Value) -> Value {
    let mut status = json!({"name": mount["name"], "mountPath": mount["mountPath"]});
    if object::flag(mount, "readOnly") {
        status["readOnly"] = true.into();
        status["recursiveReadOnly"] = if is_recursively_read_only(mount) {
            "Enabled"
        } else {
            "Disabled"
        }
        .into();
    }
    status
}
