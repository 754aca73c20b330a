//! Keeps a lab within its memory and disk limits while a script runs and while it is graded.

use std::{
    process::Command,
    sync::{
        OnceLock,
        mpsc::{self, Receiver, RecvTimeoutError},
    },
    thread,
    time::{Duration, Instant},
};

use sandbox::{
    MemoryCgroup,
    meter::{Meter, Query, Usage},
};

use crate::{
    Error, RunningLab,
    run::limits::{Exceeded, Limits, POLL_INTERVAL, mib},
};
use schedule::{Schedule, host_disk_bytes, host_memory_bytes};

mod schedule;

/// The kernel's limit is an eighth higher than the lab's, but at most this much. Without that room
/// for the page cache, a lab near its limit would keep rereading its programs and never exceed it.
const MAX_CACHE_BYTES: u64 = 128 << 20;

/// A measurement that missed something is repeated, because a process may just have been starting.
/// The run ends once both this time and this number of attempts are used up.
const RETRY_TIMEOUT: Duration = Duration::from_secs(5);
const MIN_ATTEMPTS: u32 = 3;

/// The limit that the nodes have exceeded, if any.
type Finding = Result<Option<Exceeded>, Error>;

/// The memory and disk limits of a lab. If it has a cgroup, dropping it switches the nodes off.
pub(crate) struct Guard<'a> {
    lab: &'a RunningLab,
    limits: Limits,
    cgroup: Option<MemoryCgroup>,
}

impl<'a> Guard<'a> {
    /// Has the kernel limit the memory of the lab and of `script`, where the host allows that.
    ///
    /// # Errors
    /// The host has a cgroup for it, but that can't be set up.
    pub(crate) fn new(
        lab: &'a RunningLab,
        limits: Limits,
        script: &mut Command,
    ) -> Result<Self, Error> {
        let cgroup = match mib(limits.memory_limit) {
            0 => None,
            bytes => {
                let bytes = bytes.saturating_add(MAX_CACHE_BYTES.min(bytes / 8));
                lab.sandbox.limit_memory(bytes, script)?
            }
        };
        tracing::debug!(?cgroup, "the kernel's memory limit");
        Ok(Self {
            lab,
            limits,
            cgroup,
        })
    }

    /// Calls `work`, and measures the nodes before, during and after it. If they exceed a limit,
    /// they are stopped at once and the result of `work` is dropped.
    ///
    /// # Errors
    /// `work` failed, or measuring did for a reason that is not the script's.
    pub(crate) fn watch<T>(
        &self,
        work: impl FnOnce() -> Result<T, Error>,
    ) -> Result<Result<T, Exceeded>, Error> {
        if self.limits.memory_limit == 0 && self.limits.disk_limit == 0 {
            return work().map(Ok);
        }
        let sandbox = &self.lab.sandbox;
        let mut meter = sandbox.meter()?;
        let (memory_bytes, disk_bytes) = (host_memory_bytes(), self.host_disk_bytes());
        let usage = self.measure(&mut meter)?;
        if let Some(exceeded) = self.judge(&usage)? {
            return Err(Error::Usage(format!(
                "{exceeded} before the script started; change the lab, --memory-limit or --disk-limit"
            )));
        }
        let query = self.query(false);
        let memory = Schedule::new(memory_bytes, usage.memory_bytes, query.memory_limit_bytes);
        let disk = Schedule::new(disk_bytes, usage.disk_bytes, query.disk_limit_bytes);
        let first = OnceLock::new();
        let act_on = |finding: Finding| {
            // The kernel may have killed the sandbox, and the meter with it.
            let finding = finding.or_else(|error| self.ask_kernel()?.map(Some).ok_or(error));
            if let Some(found) = finding.transpose()
                && first.set(found).is_ok()
            {
                let _ = sandbox.stop();
            }
        };
        let result = thread::scope(|scope| {
            // Nothing is ever sent: the channels close when the work is done.
            let ((_working, done), (_also_working, also_done)) = (mpsc::channel(), mpsc::channel());
            // Two threads, so that a slow walk through the files doesn't leave memory unwatched.
            scope.spawn(|| act_on(self.watch_everything(meter, disk, done)));
            scope.spawn(|| act_on(self.watch_memory(memory, also_done)));
            work()
        });
        match first.into_inner() {
            Some(found) => found.map(Err),
            None => result.map(Ok),
        }
    }

    fn watch_everything(
        &self,
        mut meter: Meter,
        mut next: Schedule,
        done: Receiver<()>,
    ) -> Finding {
        loop {
            let is_last = done.recv_timeout(POLL_INTERVAL) != Err(RecvTimeoutError::Timeout);
            let host_bytes = self.host_disk_bytes();
            if is_last || next.is_due(host_bytes, Instant::now()) {
                let usage = self.measure(&mut meter)?;
                let exceeded = self.judge(&usage)?;
                if is_last || exceeded.is_some() {
                    return Ok(exceeded);
                }
                next = Schedule::new(
                    host_bytes,
                    usage.disk_bytes,
                    self.query(false).disk_limit_bytes,
                );
            }
        }
    }

    fn watch_memory(&self, mut next: Schedule, done: Receiver<()>) -> Finding {
        let query = self.query(true);
        let must_measure = query.memory_limit_bytes.is_some() && !query.has_cgroup;
        let mut meter = must_measure.then(|| self.lab.sandbox.meter()).transpose()?;
        let mut exceeded = None;
        while exceeded.is_none()
            && done.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout)
        {
            let Some(meter) = &mut meter else {
                exceeded = self.ask_kernel()?;
                continue;
            };
            let host_bytes = host_memory_bytes();
            if next.is_due(host_bytes, Instant::now()) {
                let usage = meter.measure(query)?;
                exceeded = self.compare(&usage);
                next = Schedule::new(host_bytes, usage.memory_bytes, query.memory_limit_bytes);
            }
        }
        Ok(exceeded)
    }

    fn host_disk_bytes(&self) -> u64 {
        host_disk_bytes(self.lab.sandbox.session_dir())
    }

    /// Measures everything, again and again while something is missed.
    fn measure(&self, meter: &mut Meter) -> Result<Usage, Error> {
        let (begun, mut attempts) = (Instant::now(), 0);
        loop {
            let usage = meter.measure(self.query(false))?;
            attempts += 1;
            tracing::debug!(?usage, took = ?begun.elapsed(), attempts, "measured the nodes");
            let is_last = attempts >= MIN_ATTEMPTS && begun.elapsed() > RETRY_TIMEOUT;
            if is_last || usage.unmeasured.is_none() || self.compare(&usage).is_some() {
                return Ok(usage);
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns `None` only for a measurement that missed nothing.
    fn judge(&self, usage: &Usage) -> Finding {
        let unmeasured = usage.unmeasured.clone().map(Exceeded::Unmeasured);
        Ok(self.ask_kernel()?.or(self.compare(usage)).or(unmeasured))
    }

    fn ask_kernel(&self) -> Finding {
        let is_exceeded = self
            .cgroup
            .as_ref()
            .map_or(Ok(false), MemoryCgroup::is_exceeded)?;
        Ok(is_exceeded.then_some(Exceeded::Memory(self.limits.memory_limit)))
    }

    fn query(&self, is_quick: bool) -> Query {
        let bytes = |limit| (limit > 0).then_some(mib(limit));
        Query {
            memory_limit_bytes: bytes(self.limits.memory_limit),
            disk_limit_bytes: bytes(self.limits.disk_limit),
            has_cgroup: self.cgroup.is_some(),
            is_quick,
        }
    }

    fn compare(&self, usage: &Usage) -> Option<Exceeded> {
        let over = |bytes, limit| (limit > 0 && bytes > mib(limit)).then_some(limit);
        let memory = over(usage.memory_bytes, self.limits.memory_limit).map(Exceeded::Memory);
        memory.or(over(usage.disk_bytes, self.limits.disk_limit).map(Exceeded::Disk))
    }
}

impl Drop for Guard<'_> {
    fn drop(&mut self) {
        // A cgroup can be removed only when it is empty.
        if self.cgroup.is_some() && self.lab.sandbox.is_running() {
            let _ = self.lab.leave();
        }
    }
}
