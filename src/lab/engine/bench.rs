//! Measures a control plane with simulated nodes, ours or upstream's, in a lab of one node.

use std::{fs, path::Path};

pub use load::{Measurement, Size};
use sandbox::{Exec, guest::PROGRAM};
use serde::Serialize;

use crate::{
    Error, Event, OnEvent, RunningLab,
    bootstrap::{output_within, run_step},
    isolated_run::TemporaryHome,
    session::{BinaryOverrides, Session},
};

/// The programs that a directory of upstream programs must have.
pub const PROGRAMS: [&str; 2] = ["kube-apiserver", "kube-scheduler"];

const LAB: &str = r#"lab = { id = "bench", title = "Benchmark" }
cluster = { workers = 0, system_addons = false }
task = [{ id = "none", text = "Nothing to do.", check = [{ file = "/root/none" }] }]
"#;
const NODE: &str = "controlplane";
const PREPARATION_SECONDS: u32 = 600;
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
    let dir = home.path().join("bench");
    fs::create_dir(&dir)
        .and_then(|()| fs::write(dir.join("lab.toml"), LAB))
        .map_err(Error::io("write", &dir))?;
    let programs = upstream.map(|dir| PROGRAMS.map(|name| (name.to_owned(), dir.join(name))));
    let overrides = BinaryOverrides {
        binaries: programs.into_iter().flatten().collect(),
    };
    let session = Session::at(home.path(), &"bench".parse()?);
    let lab = RunningLab::prepare(grade::load(&dir, 1)?, session, overrides, on_event)?;

    on_event(Event::Measuring);
    let prepare = Exec {
        env: vec![("IS_UPSTREAM".into(), upstream.is_some().to_string())],
        ..Exec::bash(include_str!("bootstrap/bench.sh"))
    };
    let step = "preparing the benchmark";
    run_step(&lab.sandbox, NODE, step, &prepare, "", PREPARATION_SECONDS)?;
    // Each simulated node has a connection.
    let script = r#"ulimit -n hard && exec "$@""#;
    let mut load = Exec::new(["bash", "-c", script, "bash", PROGRAM, load::SUBCOMMAND]);
    load.argv.extend(size.args());
    let output = output_within(&lab.sandbox, NODE, "the benchmark", &load, "", LOAD_SECONDS)?;
    lab.sandbox.stop()?;
    serde_json::from_str(&output)
        .map_err(|error| Error::Failed(format!("the benchmark's result is malformed: {error}")))
}
