//! Benchmarks that bring their own lab: a control plane with simulated nodes, ours or upstream's, and
//! installing and upgrading a cluster with kubeadm.

use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

use kube_api::version::RELEASES;
pub use load::{Measurement, Size};
use sandbox::{Exec, guest::PROGRAM};
use serde::Serialize;

use crate::{
    Error, Event, OnEvent, RunningLab,
    run::{
        isolated::TemporaryHome,
        setup::{output_within, run_step},
    },
    state::session::{BinaryOverrides, Session},
};

/// The programs that a directory of upstream programs must have.
pub const PROGRAMS: [&str; 2] = ["kube-apiserver", "kube-scheduler"];

const LAB: &str = r#"lab = { id = "bench", title = "Benchmark" }
task = [{ id = "none", text = "Nothing to do.", check = [{ file = "/root/none" }] }]
"#;
const NODE: &str = "controlplane";
const STEP_SECONDS: u32 = 600;
/// The load gives up by itself if nothing moves.
const LOAD_SECONDS: u32 = 86_400;

/// The runs of both control planes.
#[derive(Debug, Serialize)]
pub struct Comparison {
    #[serde(flatten)]
    pub size: Size,
    pub kubedrill: Vec<Measurement>,
    /// Empty if ours was measured alone.
    pub upstream: Vec<Measurement>,
}

/// Measures a new cluster once: with the [`PROGRAMS`] in `upstream`, or else with ours. Both use
/// our etcd.
///
/// # Errors
/// The lab can't be started, or the control plane fails under the load.
pub fn measure(
    size: Size,
    upstream: Option<&Path>,
    on_event: OnEvent<'_>,
) -> Result<Measurement, Error> {
    let home = TemporaryHome::new()?;
    let programs = upstream.map(|dir| PROGRAMS.map(|name| (name.to_owned(), dir.join(name))));
    let overrides = BinaryOverrides {
        binaries: programs.into_iter().flatten().collect(),
    };
    let cluster = "workers = 0, system_addons = false";
    let lab = start(&home, cluster, overrides, on_event)?;
    let prepare = Exec {
        env: vec![("IS_UPSTREAM".into(), upstream.is_some().to_string())],
        ..Exec::bash(include_str!("run/setup/bench.sh"))
    };
    let step = "preparing the benchmark";
    run_step(&lab.sandbox, NODE, step, &prepare, "", STEP_SECONDS)?;
    // Each simulated node has a connection.
    let script = r#"ulimit -n hard && exec "$@""#;
    let mut load = Exec::new(["bash", "-c", script, "bash", PROGRAM, load::SUBCOMMAND]);
    load.argv.extend(size.args());
    let output = output_within(&lab.sandbox, NODE, "the benchmark", &load, "", LOAD_SECONDS)?;
    lab.sandbox.stop()?;
    serde_json::from_str(&output)
        .map_err(|error| Error::Failed(format!("the benchmark's result is malformed: {error}")))
}

/// How long kubeadm's two big tasks take on a control plane and a worker.
#[derive(Debug, Clone, Copy)]
pub struct LifeCycle {
    /// From bare machines to Ready nodes with a network and DNS.
    pub install: Duration,
    /// To the next minor version, with packages, drains and add-ons.
    pub upgrade: Duration,
}

/// Installs the previous release on two bare machines, and upgrades them to the newest.
///
/// # Errors
/// The lab can't be started, or a command fails.
pub fn measure_life_cycle(on_event: OnEvent<'_>) -> Result<LifeCycle, Error> {
    let [new, old] = &RELEASES;
    let home = TemporaryHome::new()?;
    let cluster =
        format!(r#"kubernetes = "{old}", unjoined_control_planes = 1, unjoined_kind = "bare""#);
    let lab = start(&home, &cluster, BinaryOverrides::default(), on_event)?;
    let time = |step, script| {
        let exec = Exec {
            env: vec![
                ("OLD".into(), old.to_string()),
                ("NEW".into(), new.latest().to_string()),
            ],
            ..Exec::bash(script)
        };
        let begun = Instant::now();
        run_step(&lab.sandbox, NODE, step, &exec, "", STEP_SECONDS).map(|()| begun.elapsed())
    };
    let install = time(
        "installing the cluster",
        include_str!("run/setup/bench-install.sh"),
    )?;
    let upgrade = time(
        "upgrading the cluster",
        include_str!("run/setup/bench-upgrade.sh"),
    )?;
    lab.sandbox.stop()?;
    Ok(LifeCycle { install, upgrade })
}

/// Starts a lab without tasks. `cluster` has the keys of its table `[cluster]`.
fn start(
    home: &TemporaryHome,
    cluster: &str,
    overrides: BinaryOverrides,
    on_event: OnEvent<'_>,
) -> Result<RunningLab, Error> {
    let dir = home.path().join("bench");
    let text = format!("{LAB}cluster = {{ {cluster} }}\n");
    fs::create_dir(&dir)
        .and_then(|()| fs::write(dir.join("lab.toml"), text))
        .map_err(Error::io("write", &dir))?;
    let session = Session::at(home.path(), &"bench".parse()?);
    let lab = RunningLab::prepare(grade::load(&dir, 1)?, session, overrides, on_event)?;
    on_event(Event::Measuring);
    Ok(lab)
}
