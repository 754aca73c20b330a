//! `stats` and `statsp`. CPU usage is the difference between two samples.

use std::{thread::sleep, time::Duration};

use cri::{method, v1};
use kube_api::object::{list, text};
use serde_json::Value;

use crate::context::Cx;
use crate::json;
use crate::output::{self, CLEAR_SCREEN, Context as _, Result, print};
use crate::table::{short_id, size, table};

const WATCH_INTERVAL: Duration = Duration::from_millis(500);

fn id(cx: &Cx) -> String {
    cx.args
        .rest
        .first()
        .map_or(cx.args.text("id"), String::as_str)
        .to_owned()
}

pub(crate) fn containers(cx: &Cx) -> Result {
    let filter = Some(v1::ContainerStatsFilter {
        id: id(cx),
        pod_sandbox_id: cx.args.text("pod").into(),
        label_selector: cx.args.labels()?,
    });
    let request = v1::ListContainerStatsRequest { filter };
    let sample = || {
        Ok(json::text(
            &cx.call(method::LIST_CONTAINER_STATS, &request)?,
        ))
    };
    let row = |old: &Value, new: &Value| {
        Some(format!(
            "{}\t{}\t{}\t{}\t{}\t0B",
            short_id(text(new, "attributes.id")),
            text(new, "attributes.metadata.name"),
            cpu_and_memory(cx, old, new)?,
            size(number(new, "writableLayer.usedBytes.value"), 4),
            number(new, "writableLayer.inodesUsed.value"),
        ))
    };
    show(
        cx,
        "CONTAINER\tNAME\tCPU %\tMEM\tDISK\tINODES\tSWAP",
        &sample,
        &row,
    )
    .context("get container stats")
}

pub(crate) fn pods(cx: &Cx) -> Result {
    let filter = Some(v1::PodSandboxStatsFilter {
        id: id(cx),
        label_selector: cx.args.labels()?,
    });
    let request = v1::ListPodSandboxStatsRequest { filter };
    let sample = || {
        Ok(json::text(
            &cx.call(method::LIST_POD_SANDBOX_STATS, &request)?,
        ))
    };
    let row = |old: &Value, new: &Value| {
        let usage = cpu_and_memory(cx, &old["linux"], &new["linux"])?;
        Some(format!(
            "{}\t{}\t{usage}",
            text(new, "attributes.metadata.name"),
            short_id(text(new, "attributes.id"))
        ))
    };
    show(cx, "POD\tPOD ID\tCPU %\tMEM", &sample, &row).context("get pod stats")
}

fn number(stats: &Value, path: &str) -> u64 {
    text(stats, path).parse().unwrap_or(0)
}

/// Two cells; `None` if nothing is running.
fn cpu_and_memory(cx: &Cx, old: &Value, new: &Value) -> Option<String> {
    let increase = |path| number(new, path).saturating_sub(number(old, path)) as f64;
    let percent =
        100.0 * increase("cpu.usageCoreNanoSeconds.value") / increase("cpu.timestamp").max(1.0);
    let memory_bytes = number(new, "memory.workingSetBytes.value");
    (memory_bytes > 0 || cx.args.has("all"))
        .then(|| format!("{percent:.2}\t{}", size(memory_bytes, 4)))
}

/// `sample` returns JSON, and `row` formats one item's old and new sample.
fn show(
    cx: &Cx,
    header: &str,
    sample: &dyn Fn() -> Result<String>,
    row: &dyn Fn(&Value, &Value) -> Option<String>,
) -> Result {
    loop {
        let first = sample()?;
        output::structured(&cx.args, &|| first.clone()).unwrap_or_else(|| {
            sleep(Duration::from_secs(cx.args.count("seconds").unwrap_or(1)));
            let [old, new] =
                [first, sample()?].map(|json| json.parse::<Value>().unwrap_or_default());
            let mut rows = vec![header.to_owned()];
            for new in list(&new, "stats") {
                let old = list(&old, "stats")
                    .iter()
                    .find(|old| old["attributes"] == new["attributes"]);
                rows.extend(old.and_then(|old| row(old, new)));
            }
            rows[1..].sort();
            print(&format!("{CLEAR_SCREEN}{}", table(&rows)))
        })?;
        if !cx.args.has("watch") {
            return Ok(());
        }
        sleep(WATCH_INTERVAL);
    }
}
