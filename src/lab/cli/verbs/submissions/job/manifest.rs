//! The Job's manifest. `book/src/class.md` explains its settings.

use engine::host::SECRET;
use serde_json::{Value, json};

use crate::{
    args::{GRADE_LIMITS, Job},
    error::status,
};

pub(crate) const RESULTS_DIR: &str = "/results";
const SUBMISSIONS_DIR: &str = "/submissions";

/// `KUBEDRILL_HOME` and the user in the Containerfile.
const HOME_DIR: &str = "/var/lib/kubedrill";
const USER: u32 = 1000;

const CONTAINER: &str = "grade";
const RETRIES_PER_SHARD: u32 = 3;
const LABS_PER_PROCESSOR: u64 = 2;

/// For each lab: its grader, and what a submission can allocate between two measurements.
const EXTRA_MEMORY_MIB: u64 = 512;
/// For each Pod: the nodes' copy of the program, and a prepared lab.
const EXTRA_DISK_MIB: u64 = 1024;

/// What a Job runs.
#[derive(Debug)]
pub(crate) struct Plan<'a> {
    pub name: String,
    /// The arguments of `grade`, except `--shard`.
    pub arguments: Vec<String>,
    /// How many labs a Pod runs at once.
    pub jobs: u64,
    /// For each lab; 0 means no limit.
    pub memory_limit_mib: u64,
    pub disk_limit_mib: u64,
    pub options: &'a Job,
}

impl Plan<'_> {
    /// An Indexed Job with one shard for each index.
    pub(crate) fn manifest(&self) -> Value {
        let shards = self.options.shards;
        let labels = json!({"app.kubernetes.io/name": "kubedrill"});
        json!({
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": {"name": self.name, "labels": labels},
            "spec": {
                "completionMode": "Indexed",
                "completions": shards,
                "parallelism": self.options.parallelism.unwrap_or(shards),
                "backoffLimitPerIndex": RETRIES_PER_SHARD,
                "podFailurePolicy": {"rules": [
                    {
                        "action": "Ignore",
                        "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}],
                    },
                    {
                        "action": "FailJob",
                        "onExitCodes": {
                            "containerName": CONTAINER,
                            "operator": "In",
                            "values": [status::USAGE],
                        },
                    },
                ]},
                "template": {"metadata": {"labels": labels}, "spec": self.pod()},
            },
        })
    }

    fn pod(&self) -> Value {
        let options = self.options;
        json!({
            "restartPolicy": "Never",
            "nodeSelector": {"kubernetes.io/os": "linux"},
            "automountServiceAccountToken": false,
            "enableServiceLinks": false,
            "hostUsers": options.privileged,
            // The Pod's pause process then reaps orphans.
            "shareProcessNamespace": true,
            "securityContext": {
                "runAsNonRoot": true,
                "runAsUser": USER,
                "runAsGroup": USER,
                "fsGroup": USER,
                "fsGroupChangePolicy": "OnRootMismatch",
            },
            "containers": [self.container()],
            "volumes": [
                {
                    "name": "submissions",
                    "persistentVolumeClaim": {
                        "claimName": options.submissions_claim,
                        "readOnly": true,
                    },
                },
                {"name": "results", "persistentVolumeClaim": {"claimName": options.results_claim}},
                // The container's own file system is an overlay, which can't hold the nodes' overlays.
                {"name": "labs", "emptyDir": {}},
                {"name": "tmp", "emptyDir": {}},
            ],
        })
    }

    fn container(&self) -> Value {
        // Because of `fsGroup`, the volume is setgid, which every directory of a node would inherit.
        let script = format!(
            "mkdir \"$TMPDIR\"\n\
             chmod g-s \"$TMPDIR\"\n\
             exec kubedrill grade --shard=\"$((JOB_COMPLETION_INDEX + 1))/{}\" \"$@\"\n",
            self.options.shards
        );
        // Kubernetes would expand `$(NAME)`.
        let arguments = self.arguments.iter().map(|one| one.replace('$', "$$"));
        let mut env = vec![json!({"name": "TMPDIR", "value": format!("{HOME_DIR}/tmp")})];
        if let Some(name) = &self.options.secret_name {
            let source = json!({"secretKeyRef": {"name": name, "key": "secret"}});
            env.push(json!({"name": SECRET, "valueFrom": source}));
        }
        json!({
            "name": CONTAINER,
            "image": self.options.image,
            "command": ["bash", "-ec", script, "bash"],
            "args": Vec::from_iter(arguments),
            "workingDir": SUBMISSIONS_DIR,
            "env": env,
            "resources": self.resources(),
            "securityContext": self.security_context(),
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "volumeMounts": [
                {"name": "submissions", "mountPath": SUBMISSIONS_DIR, "readOnly": true},
                {"name": "results", "mountPath": RESULTS_DIR},
                {"name": "labs", "mountPath": HOME_DIR},
                {"name": "tmp", "mountPath": "/tmp"},
            ],
        })
    }

    /// Enough for every lab to reach its limits, so that kubedrill stops a submission before
    /// Kubernetes stops the Pod. There is no CPU limit, because throttled labs fail checks.
    fn resources(&self) -> Value {
        let or = |limit_mib, default_mib| match limit_mib {
            0 => default_mib,
            limit_mib => limit_mib,
        };
        let memory_mib = or(self.memory_limit_mib, GRADE_LIMITS.memory_limit)
            .saturating_add(EXTRA_MEMORY_MIB)
            .saturating_mul(self.jobs);
        let disk_mib = or(self.disk_limit_mib, GRADE_LIMITS.disk_limit)
            .saturating_mul(self.jobs)
            .saturating_add(EXTRA_DISK_MIB);
        let quantity = |mib: u64| json!(format!("{mib}Mi"));
        let mut resources = json!({"requests": {
            "cpu": self.jobs.div_ceil(LABS_PER_PROCESSOR).to_string(),
            "memory": quantity(memory_mib),
            "ephemeral-storage": quantity(disk_mib),
        }});
        if self.memory_limit_mib > 0 {
            resources["limits"]["memory"] = quantity(memory_mib);
        }
        if self.disk_limit_mib > 0 {
            // A fast disk takes gigabytes between two measurements.
            resources["limits"]["ephemeral-storage"] = quantity(disk_mib.saturating_mul(2));
        }
        resources
    }

    fn security_context(&self) -> Value {
        if self.options.privileged {
            return json!({"privileged": true, "readOnlyRootFilesystem": true});
        }
        let apparmor = match self.options.apparmor {
            true => json!({"type": "Localhost", "localhostProfile": "kubedrill"}),
            false => json!({"type": "Unconfined"}),
        };
        json!({
            "readOnlyRootFilesystem": true,
            // Only newuidmap and newgidmap get these, as file capabilities.
            "capabilities": {"drop": ["ALL"], "add": ["SETUID", "SETGID"]},
            "allowPrivilegeEscalation": true,
            "procMount": "Unmasked",
            "seccompProfile": {"type": "Unconfined"},
            "appArmorProfile": apparmor,
        })
    }
}
