//! What the control plane's processes use, from `/proc`.

use std::fs;
use std::path::{Path, PathBuf};

use super::{ByProgram, Result};

/// The unit of CPU time in `/proc/PID/stat`.
const TICK_MS: f64 = 10.0;

/// The directories of the API server, the scheduler and etcd.
pub(crate) struct Processes([PathBuf; 3]);

impl Processes {
    pub(crate) fn find() -> Result<Self> {
        Ok(Self([
            find("kube-apiserver")?,
            find("kube-scheduler")?,
            find("etcd")?,
        ]))
    }

    pub(crate) fn cpu_ms(&self) -> Result<ByProgram> {
        self.read("stat", cpu_ms)
    }

    pub(crate) fn peak_memory_mib(&self) -> Result<ByProgram> {
        self.read("status", peak_memory_mib)
    }

    fn read(&self, file: &str, parse: fn(&str) -> Option<f64>) -> Result<ByProgram> {
        let read = |dir: &PathBuf| parse(&fs::read_to_string(dir.join(file)).ok()?);
        let [Some(apiserver), Some(scheduler), Some(etcd)] = self.0.each_ref().map(read) else {
            return Err("a program of the control plane has ended".into());
        };
        Ok(ByProgram {
            apiserver,
            scheduler,
            etcd,
        })
    }
}

fn find(program: &str) -> Result<PathBuf> {
    let runs_it = |dir: &PathBuf| {
        let line = fs::read_to_string(dir.join("cmdline")).unwrap_or_default();
        Path::new(line.split('\0').next().unwrap_or("")).ends_with(program)
    };
    let mut dirs = fs::read_dir("/proc")?.flatten().map(|entry| entry.path());
    Ok((dirs.find(runs_it)).ok_or_else(|| format!("{program} is not running"))?)
}

/// User and system time, the fields 14 and 15 in proc(5).
fn cpu_ms(stat: &str) -> Option<f64> {
    let fields = stat.rsplit_once(')')?.1.split_whitespace();
    let ticks = fields.skip(11).take(2).map(|word| word.parse::<f64>().ok());
    Some(ticks.sum::<Option<f64>>()? * TICK_MS)
}

fn peak_memory_mib(status: &str) -> Option<f64> {
    let kib = status.split_once("VmHWM:")?.1.split_whitespace().next()?;
    Some(kib.parse::<f64>().ok()? / 1024.0)
}
