//! Whether a cluster is healthy enough to be upgraded.

use std::time::Duration;

use kube_api::object;
use kube_api::resources::{JOBS, NODES};
use serde_json::json;

use crate::api::Api;
use crate::config::{CONTROL_PLANE_ROLE, Config};
use crate::error::{Context as _, Result, go_list, warn};
use crate::phases::{images, manifests::Component};
use crate::preflight::Ignored;
use crate::wait::poll;
use crate::{host, paths};

const JOB_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs a Job, and looks at the control planes' Nodes and at this machine's manifests.
pub(crate) fn check(api: &Api, config: &Config, ignored: &Ignored) -> Result {
    ignored.run(|checks| {
        checks.check("CreateJob", run_job(api, config));
        checks.check("ControlPlaneNodesReady", control_planes_are_ready(api));
        checks.check("StaticPodManifest", manifests_exist(api.is_dry_run));
    })
}

fn run_job(api: &Api, config: &Config) -> Result {
    let nodes = poll(JOB_TIMEOUT, || api.list(&NODES, "", ""));
    let nodes = nodes
        .context("could not check if there is at least one Node that can schedule a test Pod")?;
    if nodes
        .iter()
        .all(|node| object::flag(node, "spec.unschedulable"))
    {
        warn(
            "health.go:131",
            "The preflight check \"CreateJob\" was skipped because there are no schedulable Nodes in the cluster.",
        );
        return Ok(());
    }
    let name = format!("upgrade-health-check-{}", component::now_micro() / 1000);
    let limit_s = JOB_TIMEOUT.as_secs() + 5;
    let job = json!({
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": { "name": name, "namespace": "kube-system" },
        "spec": {
            "activeDeadlineSeconds": limit_s,
            "backoffLimit": 0,
            "ttlSecondsAfterFinished": limit_s,
            "template": { "spec": {
                "containers": [{ "name": "upgrade-health-check", "image": images::pause(config), "args": ["-v"] }],
                "restartPolicy": "Never",
                "securityContext": { "runAsGroup": 999, "runAsNonRoot": true, "runAsUser": 999 },
                "tolerations": [{ "effect": "NoSchedule", "key": CONTROL_PLANE_ROLE }],
            }},
        },
    });
    let what = format!("Job {name:?} in the namespace \"kube-system\"");
    poll(JOB_TIMEOUT, || {
        api.create(&JOBS, &job)
            .context(format!("could not create {what}"))
    })?;
    if api.is_dry_run {
        return Ok(());
    }
    let completed = poll(JOB_TIMEOUT, || {
        let job = api
            .get(&JOBS, "kube-system", &name)
            .map_err(|error| error.to_string())?;
        object::condition(&job, "Complete")
            .map(drop)
            .ok_or_else(|| "no condition of type Complete".into())
    });
    completed.context(format!(
        "{what} did not complete in {}",
        go::duration(JOB_TIMEOUT)
    ))
}

fn control_planes_are_ready(api: &Api) -> Result {
    let nodes = api.list(
        &NODES,
        "",
        &format!("labelSelector={CONTROL_PLANE_ROLE}%3D"),
    );
    let mut nodes = nodes.context(format!(
        "could not list nodes labeled with {CONTROL_PLANE_ROLE:?}"
    ))?;
    nodes.retain(|node| {
        object::condition(node, "Ready").is_some_and(|ready| ready["status"] != "True")
    });
    match nodes.is_empty() {
        true => Ok(()),
        false => Err(format!(
            "there are NotReady control-planes in the cluster: {}",
            go_list(nodes.iter().map(object::name))
        )),
    }
}

fn manifests_exist(is_dry_run: bool) -> Result {
    let all =
        Component::ALL.map(|component| format!("{}/{}.yaml", paths::MANIFESTS, component.name()));
    if is_dry_run {
        for path in all {
            say!("[dryrun] would check if {path} exists");
        }
        return Ok(());
    }
    let missing = Vec::from_iter(all.iter().filter(|path| !host::exists(path)));
    match missing.is_empty() {
        true => Ok(()),
        false => Err(format!("manifest files not found: {}", go_list(missing))),
    }
}
