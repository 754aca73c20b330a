//! The workloads. Each starts its own cluster and returns one figure per row of its table entry.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

use crate::cluster::{Cluster, Member, NO_FSYNC, Program, memory_mib};
use crate::grpc::{Client, Sender, Timings};
use crate::proto::{self, PUT, RANGE, TXN, VALUE, message};
use crate::{Result, quantile};

const CONNECTIONS: usize = 64;
const WATCH_STREAMS: usize = 10;
const WATCHES_PER_STREAM: u64 = 100;

pub(crate) type Figures = Result<Vec<f64>>;
type Send<'a> = &'a mut dyn FnMut(&mut Sender, u64, &[u8]);

/// One program's turn.
pub(crate) struct Run<'a> {
    pub program: &'a Program,
    pub reference: &'a Program,
    /// Holds files that all turns share.
    pub shared: &'a Path,
    /// How long each rate is measured.
    pub duration: Duration,
    /// Multiplies the sizes of the data sets.
    pub scale: f64,
}

/// Sends puts that cycle through `keys` keys.
fn puts(keys: u64) -> impl FnMut(&mut Sender, u64, &[u8]) {
    move |sender, n, _| sender.call(PUT, &proto::put(n % keys, VALUE))
}

/// Writes key `n % keys` for each `n` of a range, in large transactions.
fn fill(member: &Member, range: Range<u64>, keys: u64, value: &[u8]) -> Result<()> {
    let batch = (60_000 / value.len() as u64).min(128).min(keys);
    let more = |n, _| range.start + n * batch < range.end;
    member.connect(4)?.load(&more, &mut |sender, n, _| {
        let (first, mut txn) = (range.start + n * batch, message());
        for n in first..range.end.min(first + batch) {
            txn = txn.bytes(2, &message().bytes(2, &proto::put(n % keys, value)).0);
        }
        sender.call(TXN, &txn.0);
    })?;
    // Both servers move writes from memory to the database within 100 ms.
    thread::sleep(Duration::from_millis(150));
    Ok(())
}

impl Run<'_> {
    fn scaled(&self, count: u64) -> u64 {
        (count as f64 * self.scale).ceil() as u64
    }

    fn timed(&self, member: &Member, connections: usize, send: Send<'_>) -> Result<Timings> {
        member
            .connect(connections)?
            .load(&|_, elapsed| elapsed < self.duration, send)
    }

    /// The request rate, and the server's CPU seconds per 100,000 requests.
    fn rate_and_cpu(&self, member: &Member, send: Send<'_>) -> Figures {
        let before = member.cpu_seconds()?;
        let timings = self.timed(member, CONNECTIONS, send)?;
        let cpu = (member.cpu_seconds()? - before) / timings.latencies.len() as f64;
        Ok(vec![timings.rate(), cpu * 1e5])
    }

    fn with_keys(&self, size: usize, keys: u64) -> Result<Cluster> {
        let cluster = Cluster::start(self.program, size, &[])?;
        fill(cluster.leader(), 0..keys, keys, VALUE)?;
        Ok(cluster)
    }

    pub(crate) fn synced_puts(&self, size: usize) -> Figures {
        let cluster = Cluster::start(self.program, size, &[])?;
        let member = cluster.leader();
        let idle = memory_mib(&member.process, "VmHWM")?;
        let mut one = member
            .connect(1)?
            .load(&|n, _| n < 200, &mut puts(10_000))?;
        let mut many = self.timed(member, CONNECTIONS, &mut puts(10_000))?;
        Ok(vec![
            many.rate(),
            many.latency_ms(0.99),
            one.latency_ms(0.5),
            cluster.startup_ms,
            idle,
        ])
    }

    pub(crate) fn unsynced_puts(&self, size: usize) -> Figures {
        let cluster = Cluster::start(self.program, size, NO_FSYNC)?;
        self.rate_and_cpu(cluster.leader(), &mut puts(10_000))
    }

    pub(crate) fn reads(&self, size: usize) -> Figures {
        let cluster = self.with_keys(size, 10_000)?;
        let member = cluster.leader();
        let get = |sender: &mut Sender, n: u64, serializable| {
            sender.call(RANGE, &proto::get(n * 7919 % 10_000, serializable));
        };
        let mut figures = self.rate_and_cpu(member, &mut |sender, n, response| {
            assert!(response.is_empty() || response.len() > VALUE.len());
            get(sender, n, false);
        })?;
        figures.push(
            self.timed(member, CONNECTIONS, &mut |sender, n, _| {
                get(sender, n, true)
            })?
            .rate(),
        );
        let mixed = self.timed(member, CONNECTIONS, &mut |sender, n, _| match n % 5 {
            0 => sender.call(PUT, &proto::put(n % 10_000, VALUE)),
            _ => get(sender, n, false),
        })?;
        figures.push(mixed.rate());
        Ok(figures)
    }

    pub(crate) fn lists(&self) -> Figures {
        let cluster = self.with_keys(1, 1000)?;
        let member = cluster.leader();
        let whole = self.timed(member, 4, &mut |sender, _, response| {
            assert!(response.is_empty() || response.len() > 1000 * VALUE.len());
            sender.call(RANGE, &proto::list(proto::PREFIX, 0));
        })?;
        fill(member, 1000..10_000, 10_000, VALUE)?;
        let mut keys: Vec<_> = (0..10_000).map(proto::key).collect();
        keys.sort_unstable();
        let pages = self.timed(member, 4, &mut |sender, n, response| {
            assert!(response.is_empty() || response.len() > 500 * VALUE.len());
            sender.call(RANGE, &proto::list(&keys[n as usize % 20 * 500], 500));
        })?;
        Ok(vec![whole.rate(), pages.rate() / 20.0])
    }

    pub(crate) fn transactions(&self) -> Figures {
        let cluster = Cluster::start(self.program, 1, &[])?;
        let timings = self.timed(cluster.leader(), CONNECTIONS, &mut |sender, _, response| {
            assert!(
                response.is_empty() || proto::int(response, 2) == 1,
                "a comparison failed"
            );
            sender.call(
                TXN,
                &proto::update(sender.number as u64, proto::revision(response)),
            );
        })?;
        Ok(vec![timings.rate()])
    }

    pub(crate) fn leases(&self) -> Figures {
        let cluster = Cluster::start(self.program, 1, &[])?;
        let member = cluster.leader();
        let grants =
            member
                .connect(CONNECTIONS)?
                .load(&|n, _| n < 10_000, &mut |sender, n, _| {
                    sender.call(proto::GRANT, &message().int(1, 600).int(2, n + 1).0);
                })?;
        let renewals = self.timed(member, CONNECTIONS, &mut |sender, n, response| {
            match response {
                [] => sender.open(proto::KEEP_ALIVE),
                _ => assert_eq!(proto::int(response, 3), 600),
            }
            sender.send(&message().int(1, n % 10_000 + 1).0);
        })?;
        Ok(vec![renewals.rate(), grants.rate()])
    }

    pub(crate) fn watches(&self) -> Figures {
        let cluster = Cluster::start(self.program, 1, &[])?;
        let (member, pause) = (cluster.leader(), Duration::from_millis(20));
        let mut watchers = start_watchers(member)?;
        let (_, mut paced) = fan_out(member, &mut watchers, 1, 30, pause)?;
        let (put_rate, events) =
            fan_out(member, &mut watchers, 1, self.scaled(500), Duration::ZERO)?;
        Ok(vec![events.rate(), put_rate, paced.latency_ms(0.99)])
    }

    pub(crate) fn watches_with_writers(&self, writers: usize) -> Figures {
        let cluster = Cluster::start(self.program, 1, &[])?;
        let (member, count) = (cluster.leader(), self.scaled(1000));
        let mut watchers = start_watchers(member)?;
        let (put_rate, mut events) =
            fan_out(member, &mut watchers, writers, count, Duration::ZERO)?;
        Ok(vec![events.rate(), put_rate, events.latency_ms(0.99)])
    }

    /// The longest gap between two puts through a follower, around a signal to the leader. The
    /// client retries a put that takes longer than `timeout_ms`.
    pub(crate) fn failover(&self, signal: Signal, timeout_ms: u64) -> Figures {
        let cluster = Cluster::start(self.program, 3, &[])?;
        let follower = &cluster.members[1];
        let mut client = follower.connect(1)?;
        let term = |response: &[u8]| proto::int(proto::bytes(response, 1), 4);
        let mut first_term = 0;
        for n in 0..100 {
            first_term = term(&client.call(PUT, &proto::put(n, VALUE))?);
        }
        cluster.leader().signal(signal)?;
        let (start, mut gaps, mut in_new_term) = (Instant::now(), Vec::new(), 0);
        let mut last = start;
        while in_new_term < 100 {
            if start.elapsed() > Duration::from_secs(30) {
                return Err("no new leader was elected".into());
            }
            client.timeout = Duration::from_millis(timeout_ms);
            let Ok(response) = client.call(PUT, &proto::put(0, VALUE)) else {
                client = follower.connect(1)?;
                continue;
            };
            gaps.push(last.elapsed().as_secs_f64() * 1e3);
            last = Instant::now();
            in_new_term += u32::from(term(&response) > first_term);
        }
        Ok(vec![quantile(&mut gaps, 1.0)])
    }

    pub(crate) fn memory(&self, count: u64, keys: u64) -> Figures {
        let cluster = Cluster::start(self.program, 1, NO_FSYNC)?;
        let (member, count) = (cluster.leader(), self.scaled(count));
        member
            .connect(CONNECTIONS)?
            .load(&|n, _| n < count, &mut puts(keys))?;
        Ok(vec![
            memory_mib(&member.process, "VmHWM")?,
            memory_mib(&member.process, "RssAnon")?,
        ])
    }

    pub(crate) fn compaction(&self, revisions: u64) -> Figures {
        let cluster = Cluster::start(self.program, 1, &[])?;
        let member = cluster.leader();
        fill(member, 0..self.scaled(revisions), 1000, VALUE)?;
        let mut client = member.connect(1)?;
        let revision = proto::revision(&client.call(RANGE, &proto::get(0, false))?);
        let physical = message().int(1, revision).int(2, 1).0;
        let compaction = thread::spawn(move || client.call(proto::COMPACT, &physical));
        let more = |n, _| n == 0 || !compaction.is_finished();
        let mut timings = member.connect(1)?.load(&more, &mut puts(1000))?;
        compaction.join().expect("the client doesn't panic")?;
        Ok(vec![timings.latency_ms(0.99), timings.seconds * 1e3])
    }

    /// A snapshot of about this size, which the reference makes once.
    fn snapshot(&self, megabytes: u64) -> Result<PathBuf> {
        let path = self.shared.join(format!("{megabytes}.db"));
        if !path.exists() {
            let cluster = Cluster::start(self.reference, 1, NO_FSYNC)?;
            // Two of these values fill a page of 4 KiB.
            let keys = self.scaled(megabytes * 1_000_000 / 2048);
            fill(cluster.leader(), 0..keys, keys, &[b'v'; 1900])?;
            let mut save = self.reference.command("etcdctl");
            save.args(["--endpoints", &cluster.leader().url(), "snapshot", "save"]);
            if !save.arg(&path).status()?.success() {
                return Err(format!("{save:?} failed").into());
            }
        }
        Ok(path)
    }

    pub(crate) fn restore(&self, megabytes: u64) -> Figures {
        let (snapshot, dir) = (self.snapshot(megabytes)?, tempfile::tempdir()?);
        let mut restore = self.program.command("etcdutl");
        restore.args(["snapshot", "restore"]).arg(snapshot);
        restore.arg("--data-dir").arg(dir.path().join("m0"));
        let (start, mut process, mut peak) = (Instant::now(), restore.spawn()?, 0.0);
        while let Ok(mib) = memory_mib(&process, "VmHWM") {
            peak = mib;
            thread::sleep(Duration::from_millis(2));
        }
        if !process.wait()?.success() {
            return Err(format!("{restore:?} failed").into());
        }
        let restore_ms = start.elapsed().as_secs_f64() * 1e3;
        let first = Cluster::start_in(dir, self.program, 1, &[])?;
        drop(first.members);
        let second = Cluster::start_in(first.dir, self.program, 1, &[])?;
        let mut figures = vec![
            restore_ms + first.startup_ms,
            restore_ms,
            peak,
            second.startup_ms,
        ];
        figures.extend(stream_snapshot(second.leader())?);
        Ok(figures)
    }

    /// The server's CPU time per put to a random key, as the number of keys grows.
    pub(crate) fn growth(&self) -> Figures {
        let cluster = Cluster::start(self.program, 1, NO_FSYNC)?;
        let (mut figures, mut present) = (Vec::new(), 0);
        for keys in [10_000, 100_000, 1_000_000, 5_000_000] {
            let keys = self.scaled(keys);
            fill(cluster.leader(), present..keys, keys, VALUE)?;
            present = keys;
            figures.push(self.rate_and_cpu(cluster.leader(), &mut puts(keys))?[1]);
        }
        figures.push(figures[3] / figures[0]);
        Ok(figures)
    }
}

/// Opens the watch streams, each on its own connection, and waits until their watches exist.
fn start_watchers(member: &Member) -> Result<Client> {
    let mut watchers = member.connect(WATCH_STREAMS)?;
    let create = message()
        .bytes(1, proto::PREFIX)
        .bytes(2, proto::PREFIX_END);
    let mut created = [0; WATCH_STREAMS];
    watchers.run(&mut |sender, response| {
        if response.is_empty() {
            sender.open(proto::WATCH);
            for _ in 0..WATCHES_PER_STREAM {
                sender.send(&message().bytes(1, &create.0).0);
            }
        }
        created[sender.number] += proto::int(response, 3);
        created[sender.number] < WATCHES_PER_STREAM
    })?;
    Ok(watchers)
}

/// Makes `count` puts over `writers` connections and waits for all their events. Returns the rate
/// of the puts and the timings of the events.
fn fan_out(
    member: &Member,
    watchers: &mut Client,
    writers: usize,
    count: u64,
    pause: Duration,
) -> Result<(f64, Timings)> {
    let (start, mut writer) = (Instant::now(), member.connect(writers)?);
    let writer = thread::spawn(move || {
        writer.load(&|n, _| n < count, &mut |sender, n, _| {
            thread::sleep(pause);
            let now = start.elapsed().as_secs_f64().to_le_bytes();
            sender.call(PUT, &proto::put(n, &[&VALUE[8..], &now].concat()));
        })
    });
    let (mut received, mut latencies) = ([0; WATCH_STREAMS], Vec::new());
    let mut now = 0.0;
    watchers.run(&mut |sender, response| {
        // For one writer at full speed only the number of events is used. Each has a response of
        // its own then, and the clock would be a bottleneck.
        if writers > 1 || !pause.is_zero() {
            now = start.elapsed().as_secs_f64();
        }
        proto::each(response, 11, &mut |_, event| {
            // An event ends with the value, and the value with the time of the put.
            latencies.push(now - f64::from_le_bytes(*event.last_chunk().expect("a value")));
            received[sender.number] += 1;
        });
        received[sender.number] < count * WATCHES_PER_STREAM
    })?;
    let seconds = start.elapsed().as_secs_f64();
    let put_rate = writer.join().expect("the client doesn't panic")?.rate();
    Ok((put_rate, Timings { seconds, latencies }))
}

/// The rate of a snapshot stream in MB/s, and how many MiB the server's memory grows meanwhile.
fn stream_snapshot(member: &Member) -> Figures {
    // This resets the peak.
    std::fs::write(format!("/proc/{}/clear_refs", member.process.id()), "5")?;
    let before = memory_mib(&member.process, "VmHWM")?;
    let (start, mut bytes) = (Instant::now(), 0);
    member.connect(1)?.run(&mut |sender, response| {
        if response.is_empty() {
            sender.open(proto::SNAPSHOT);
            sender.finish(&[]);
        }
        let length = proto::bytes(response, 3).len();
        bytes += length;
        // The last message is the SHA-256 hash.
        length != 32
    })?;
    let rate = bytes as f64 / 1e6 / start.elapsed().as_secs_f64();
    Ok(vec![rate, memory_mib(&member.process, "VmHWM")? - before])
}
