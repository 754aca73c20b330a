//! `kubectl autoscale`.
//!
//! Reference: `kubectl/pkg/cmd/autoscale` of Kubernetes 1.37.

use super::run::create_object;
use crate::command::{Action, Arguments, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use crate::print::{DryRun, ResultPrinter, dry_run};
use crate::source::{self, ResolveOptions};
use go::pflag::{Flag, Kind};
use kube_api::object::set_nonempty;
use kube_api::resources;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static AUTOSCALE: Command = Command {
    path: "autoscale",
    about: "Auto-scale a deployment, replica set, stateful set, or replication controller",
    usage: "(-f FILENAME | TYPE NAME | TYPE/NAME) [--min=MINPODS] --max=MAXPODS [--cpu=CPU] [--memory=MEMORY]",
    flags: &[flags::PRINTING, flags::FILES, &[
        flags::DRY_RUN, flags::FIELD_MANAGER.default("kubectl-autoscale"), flags::RECORD,
        flags::SAVE_CONFIG,
        Flag::new("cpu-percent", Kind::Int, "-1", "The target average CPU usage, as a percentage of the Pods' requests.")
            .deprecated("Use --cpu with percentage or resource quantity format (e.g., '70%' for utilization or '500m' for milliCPU)."),
        Flag::new("cpu", Kind::Text, "", "The target average CPU usage: a share of the requests (70%) or an amount (500m)."),
        Flag::new("memory", Kind::Text, "", "The target average memory usage: a share of the requests (70%) or an amount (200Mi)."),
        Flag::new("max", Kind::Int, "-1", "The maximum number of replicas.").required(),
        Flag::new("min", Kind::Int, "-1", "The minimum number of replicas. A negative value uses the server's default."),
        Flag::new("name", Kind::Text, "", "The autoscaler's name. Defaults to the scaled object's name."),
    ]],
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
    let metrics = metrics(cx)?;
    let results = ResultPrinter::new(cx)?;
    let (items, errors) = source::resolve(cx, cx.args(), ResolveOptions::NAMED).await?;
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
        set_nonempty(&mut spec, "metrics", metrics.clone());
        let object = json!({
            "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": name}, "spec": spec,
            "status": {"currentMetrics": null, "desiredReplicas": 0},
        });
        let created = create_object(cx, res, object)
            .await
            .map_err(|e| after_fallback(cx, e))?;
        let is_local = dry_run(cx)? == DryRun::Client;
        results.print(
            res,
            &created,
            if is_local { "created" } else { "autoscaled" },
        )?;
    }
    Ok(())
}

/// Upstream kubectl retries with `autoscaling/v1`, and loses the server's error if it can't.
fn after_fallback(cx: &Cx, error: Error) -> Error {
    let why = match (cx.text("cpu"), cx.text("memory")) {
        ("", _) => "empty input",
        (cpu, "") if cpu.ends_with('%') => return error,
        _ => "%!w(<nil>)",
    };
    Error::Message(format!(
        "failed to create autoscaling/v2 HPA and the configuration is incompatible with autoscaling/v1: {why}"
    ))
}

fn metrics(cx: &Cx) -> Outcome<Vec<Value>> {
    let cpu = match (cx.flags.int("cpu-percent"), cx.text("cpu")) {
        (..=0, cpu) => cpu.to_owned(),
        (percent, "") => format!("{percent}%"),
        _ => return fail("--cpu-percent and --cpu are mutually exclusive"),
    };
    let mut metrics = Vec::new();
    for (name, text, unit) in [
        ("cpu", cpu.trim(), "m"),
        ("memory", cx.text("memory").trim(), "Mi"),
    ] {
        let target = if text.is_empty() {
            continue;
        } else if let Some(number) = text.strip_suffix('%') {
            let Ok(percent @ 0..) = number.parse::<i32>() else {
                return fail(format!("invalid percentage value: {number}"));
            };
            json!({"type": "Utilization", "averageUtilization": percent})
        } else {
            let amount = text
                .parse::<f64>()
                .map_or(text.to_owned(), |number| format!("{number}{unit}"));
            let Some(amount) = kube_api::quantity::Quantity::parse(&amount) else {
                return fail(format!("invalid resource {name} value: {text}"));
            };
            json!({"type": "AverageValue", "averageValue": amount.to_string()})
        };
        metrics.push(json!({"type": "Resource", "resource": {"name": name, "target": target}}));
    }
    Ok(metrics)
}
