//! `kubectl autoscale`.
//!
//! Reference: `kubectl/pkg/cmd/autoscale` of Kubernetes 1.32.

use super::run::make;
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::{DryRun, Results, dry_run};
use crate::source::{self, Item, Wanted};
use go::pflag::{Flag, Kind};
use kube_api::resources;
use serde_json::{Value, json};

#[rustfmt::skip]
pub static AUTOSCALE: Command = Command {
    path: "autoscale",
    about: "Auto-scale a deployment, replica set, stateful set, or replication controller",
    usage: "(-f FILENAME | TYPE NAME | TYPE/NAME) [--min=MINPODS] --max=MAXPODS [--cpu-percent=CPU]",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-autoscale"), flags::RECORD,
        flags::SAVE_CONFIG,
        Flag::new("cpu-percent", Kind::Int, "-1", "The target average CPU usage, as a percentage of the Pods' requests."),
        Flag::new("max", Kind::Int, "-1", "The maximum number of replicas.").required(),
        Flag::new("min", Kind::Int, "-1", "The minimum number of replicas. A negative value uses the server's default."),
        Flag::new("name", Kind::Text, "", "The autoscaler's name. Defaults to the scaled object's name."),
    ]],
    examples: &[
        ("Scale between two and five replicas based on CPU usage", "autoscale deployment web --min=2 --max=5 --cpu-percent=80"),
        ("Only print the manifest", "autoscale deployment web --max=5 --dry-run=client -o yaml"),
    ],
    arguments: Arguments::Objects(&["deployment", "replicaset", "replicationcontroller", "statefulset"]),
    action: Action::Run(|cx| Box::pin(autoscale(cx))),
    ..Command::EMPTY
};

/// Runs `kubectl autoscale`.
///
/// # Errors
/// The arguments are invalid or a request fails.
async fn autoscale(cx: &Cx) -> Outcome {
    let (most, least) = (cx.flags.int("max"), cx.flags.int("min"));
    if most < 1 {
        return fail(format!(
            "--max=MAXPODS is required and must be at least 1, max: {most}"
        ));
    }
    if most < least {
        return fail(format!(
            "--max=MAXPODS must be larger or equal to --min=MINPODS, max: {most}, min: {least}"
        ));
    }
    let results = Results::new(cx)?;
    let (items, errors) = source::resolve(
        cx,
        cx.args(),
        Wanted {
            by_selector: false,
            fetch: true,
        },
    )
    .await?;
    Error::collect(errors)?;
    let res = &resources::HORIZONTAL_POD_AUTOSCALERS;
    for item in items {
        if !item.res.has_subresource("scale") {
            return fail(format!(
                "cannot autoscale a {}: could not find scale subresource for {}/{}, Resource={} in discovery information",
                item.res.kind, item.res.group, item.res.version, item.res.plural
            ));
        }
        let name = match cx.text("name") {
            "" => item.name.clone(),
            name => name.to_owned(),
        };
        let mut spec = json!({
            "maxReplicas": most,
            "scaleTargetRef": {"apiVersion": item.res.api_version(), "kind": item.res.kind, "name": item.name},
        });
        if least > 0 {
            spec["minReplicas"] = Value::from(least);
        }
        if cx.flags.int("cpu-percent") >= 0 {
            spec["metrics"] = json!([{"type": "Resource", "resource": {"name": "cpu", "target": {
                "type": "Utilization", "averageUtilization": cx.flags.int("cpu-percent")}}}]);
        }
        let object = json!({
            "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler",
            "metadata": {"creationTimestamp": null, "name": name}, "spec": spec,
        });
        if dry_run(cx)? == DryRun::Client {
            results.print(res, &first_version(cx, &item, &name), "autoscaled")?;
            continue;
        }
        let created = make(cx, res, object).await?;
        results.print(res, &created, "autoscaled")?;
    }
    Ok(())
}

/// The object in the form of `autoscaling/v1`, which Google's kubectl 1.32
/// prints in a dry run.
fn first_version(cx: &Cx, item: &Item, name: &str) -> Value {
    let mut spec = json!({
        "maxReplicas": cx.flags.int("max"),
        "scaleTargetRef": {"apiVersion": item.res.api_version(), "kind": item.res.kind, "name": item.name},
    });
    for (flag, field, least) in [
        ("min", "minReplicas", 1),
        ("cpu-percent", "targetCPUUtilizationPercentage", 0),
    ] {
        if cx.flags.int(flag) >= least {
            spec[field] = Value::from(cx.flags.int(flag));
        }
    }
    json!({
        "apiVersion": "autoscaling/v1", "kind": "HorizontalPodAutoscaler",
        "metadata": {"creationTimestamp": null, "name": name}, "spec": spec,
        "status": {"currentReplicas": 0, "desiredReplicas": 0},
    })
}
