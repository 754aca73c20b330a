//! A member's startup and shutdown.

use std::{
    sync::{Arc, OnceLock},
    thread,
    time::Duration,
};

use parking_lot::Mutex;
use raft::RawNode;
use tokio::sync::{Notify, mpsc, watch};
use tokio_util::sync::CancellationToken;

use super::{
    Clock, Config, EtcdError, Inner, Network, Server,
    apply::Applier,
    auth::bcrypt_cost,
    bootstrap::{self, Bootstrapped},
    inbox::Inbox,
    reads::Reads,
};
use crate::progress::{Progress, RequestIds, Waiters};
use crate::raft::{
    disk::{self, Disk},
    driver::Driver,
    events::{Event, OutputChannels},
};
use crate::rt;
use crate::token::Tokens;

/// Capacity of the raft loop's event queue.
const INBOX: usize = 4096;
/// `maxSizePerMsg`: the maximum size of an append.
const MAX_SIZE_PER_MESSAGE: u64 = 1 << 20;
/// `maxInflightMsgs`: appends in flight to one follower.
const MAX_IN_FLIGHT: usize = 512;

/// A guard that stops the member if its thread panics, so that the others don't hang.
struct PanicGuard(Server, &'static str);

impl Drop for PanicGuard {
    fn drop(&mut self) {
        if thread::panicking() {
            self.0
                .fail(EtcdError::Storage(format!("{} panicked", self.1)));
        }
    }
}

impl Server {
    /// Starts a member: opens or creates its data directory, starts the transport and the raft
    /// loop, and begins to publish itself. It can serve requests once [`Server::ready`] returns.
    /// Must be called within a tokio runtime.
    pub async fn start(
        mut config: Config,
        network: Arc<dyn Network>,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, EtcdError> {
        let tokens = Tokens::new(&config.auth_token, config.auth_token_ttl).map_err(|error| {
            crate::warn!("etcdserver/server.go:615", "failed to create token provider",
                "error" => error);
            EtcdError::Start(error)
        })?;
        config.bcrypt_cost = bcrypt_cost(config.bcrypt_cost);
        let peers = network.peer_client();
        let boot = bootstrap::boot(&config, &*peers).await?;
        let (inbox, events) = mpsc::channel(INBOX);
        let (reads, waiting_reads) = mpsc::unbounded_channel();
        let term = boot.applied.term;
        let server = Self(Arc::new(Inner {
            identity: boot.identity,
            bolt_options: boot.backend.options.clone(),
            db: Mutex::new(boot.backend.db.clone()),
            store: boot.backend.store.clone(),
            peers,
            transport: OnceLock::new(),
            progress: Arc::new(Progress::new(boot.applied.index, boot.committed, term)),
            waiters: Waiters::default(),
            ids: RequestIds::new(boot.identity.member_id, clock.wall()),
            tokens,
            inbox,
            reads,
            compaction: Notify::new(),
            watch_created: Notify::new(),
            snapshotter: boot.snapshotter.clone(),
            v2_stats: Arc::new(crate::v2_stats::Stats::new(boot.identity.member_id)),
            ready: watch::Sender::new(false),
            failure: watch::Sender::new(None),
            stopping: CancellationToken::new(),
            stopped: CancellationToken::new(),
            config,
            clock,
        }));
        let transport = network.start(boot.identity, Arc::new(Inbox(Arc::downgrade(&server.0))))?;
        // Nobody else has this server yet.
        let _ = server.0.transport.set(transport);
        server.add_peers(&boot);
        if boot.restarted && server.0.config.initial_corrupt_check {
            // Nothing runs yet that would have to be ended.
            server
                .check_initially()
                .await
                .inspect_err(|_| server.transport().stop())?;
        }
        server.log_start();
        server.log_purging();
        let tasks = server.run(boot, events, waiting_reads)?;
        server.spawn_housekeeping(&tasks);
        rt::spawn(server.clone().end(tasks));
        Ok(server)
    }

    fn add_peers(&self, boot: &Bootstrapped) {
        let transport = self.transport();
        for member in boot.remotes.iter().filter(|member| member.id != self.id()) {
            transport.add_remote(member.id, member.peer_urls.clone());
            transport.add_peer(member.id, member.peer_urls.clone());
        }
        for member in self
            .membership()
            .members
            .values()
            .filter(|member| member.id != self.id())
        {
            transport.add_peer(member.id, member.peer_urls.clone());
        }
    }

    fn log_start(&self) {
        self.log_quota();
        let version = self
            .cluster_version()
            .unwrap_or_else(|| "to_be_decided".into());
        crate::info!("etcdserver/server.go:864", "starting etcd server",
            "local-member-id" => format!("{:x}", self.id()),
            "local-server-version" => etcd_version::version(),
            "cluster-id" => format!("{:x}", self.cluster_id()),
            "cluster-version" => version);
    }

    fn log_purging(&self) {
        let config = &self.0.config;
        let snap = config.data_dir.join("member/snap");
        let wal = config
            .wal_dir
            .clone()
            .unwrap_or_else(|| snap.with_file_name("wal"));
        for (dir, suffix, max) in [
            (&snap, "snap.db", config.max_snapshots),
            (&snap, "snap", config.max_snapshots),
            (&wal, "wal", config.max_wals),
        ] {
            if max > 0 {
                crate::info!("fileutil/purge.go:50", "started to purge file",
                    "dir" => dir.display().to_string(), "suffix" => suffix, "max" => max, "interval" => "30s");
            }
        }
    }

    fn log_quota(&self) {
        const NAME: &str = "v3-applier";
        let bytes = self.0.config.quota_backend_bytes;
        match bytes {
            0 => crate::info!("etcdserver/quota.go:94", "enabled backend quota with default value",
                "quota-name" => NAME,
                "quota-size-bytes" => mvcc::DEFAULT_QUOTA,
                "quota-size" => go::humanize::bytes(mvcc::DEFAULT_QUOTA as u64)),
            ..0 => crate::info!("etcdserver/quota.go:81", "disabled backend quota",
                "quota-name" => NAME, "quota-size-bytes" => bytes),
            _ => crate::info!("etcdserver/quota.go:117", "enabled backend quota",
                "quota-name" => NAME, "quota-size-bytes" => bytes, "quota-size" => go::humanize::bytes(bytes.unsigned_abs())),
        }
    }

    fn run(
        &self,
        boot: Bootstrapped,
        events: mpsc::Receiver<Event>,
        waiting_reads: mpsc::UnboundedReceiver<super::reads::Waiting>,
    ) -> Result<rt::Tasks, EtcdError> {
        let thread_error =
            |error: std::io::Error| EtcdError::Start(format!("cannot start a thread: {error}"));
        let config = &self.0.config;
        let node = self.raft_node(&boot)?;
        let (done, done_receiver) = mpsc::unbounded_channel();
        let tasks = rt::Tasks::default();
        let (disk, disk_jobs) = mpsc::unbounded_channel();
        let deferred = disk::Deferred::default();
        let files = Disk {
            wal: boot.wal,
            snapshotter: boot.snapshotter,
            keep_segments: config.max_wals,
            keep_snapshots: config.max_snapshots,
            deferred: deferred.clone(),
        };
        let watched = PanicGuard(self.clone(), "the log thread");
        tasks
            .thread(
                "etcd-wal",
                watched,
                disk::run(files, disk_jobs, done.clone()),
            )
            .map_err(thread_error)?;

        let (apply, apply_jobs) = mpsc::unbounded_channel();
        let applier = Applier {
            server: self.clone(),
            applied: boot.applied,
            done,
            disk: disk.clone(),
            db_path: boot.db_path,
        };
        tasks.spawn_to_completion(async move {
            let _watched = PanicGuard(applier.server.clone(), "the apply task");
            applier.run(apply_jobs).await;
        });
        tasks.spawn(disk::purge_regularly(disk.clone()));

        let (read_states, answers) = mpsc::unbounded_channel();
        let outlets = OutputChannels {
            disk,
            deferred,
            apply,
            reads: read_states,
            transport: self.transport(),
            store: self.0.store.clone(),
            progress: self.0.progress.clone(),
            waiters: self.0.waiters.clone(),
            clock: self.0.clock.clone(),
            stats: self.0.v2_stats.clone(),
        };
        let driver = Driver::new(node, boot.log, outlets, config.snapshot_catchup_entries);
        let heartbeat = Duration::from_millis(config.heartbeat_ms.max(1));
        let server = self.clone();
        tasks.spawn(async move {
            let watched = PanicGuard(server, "the raft loop");
            if let Err(error) = driver.run(events, done_receiver, heartbeat).await {
                watched.0.fail(error);
            }
        });
        self.background(
            &tasks,
            Reads {
                waiting: waiting_reads,
                answers,
                inbox: self.0.inbox.clone(),
                progress: self.0.progress.clone(),
                ids: RequestIds::new(self.id(), self.0.clock.wall()),
                timeout: self.request_timeout(),
                stopping: self.0.stopping.clone(),
            },
        );
        Ok(tasks)
    }

    fn raft_node(
        &self,
        boot: &Bootstrapped,
    ) -> Result<RawNode<crate::raft::memory::MemoryLog>, EtcdError> {
        let config = &self.0.config;
        let ticks = (config.election_ms / config.heartbeat_ms.max(1)).max(2) as usize;
        let raft_config = raft::Config {
            id: self.id(),
            election_tick: ticks,
            heartbeat_tick: 1,
            applied: boot.applied.index,
            max_size_per_msg: MAX_SIZE_PER_MESSAGE,
            max_inflight_msgs: MAX_IN_FLIGHT,
            check_quorum: true,
            pre_vote: config.pre_vote,
            ..raft::Config::default()
        };
        let logger = crate::log::raft_logger(self.id());
        RawNode::new(&raft_config, boot.log.clone(), &logger)
            .map_err(|error| EtcdError::Start(format!("raft can't start: {error}")))
    }

    fn background(&self, tasks: &rt::Tasks, reads: Reads) {
        tasks.spawn(self.clone().commit_regularly());
        tasks.spawn(reads.run());
        tasks.spawn(self.clone().publish());
        tasks.spawn(self.clone().compact_regularly());
        tasks.spawn(self.clone().feed_watches());
        tasks.spawn(self.clone().expire_leases());
    }

    /// Starts the tasks that run rarely. Because of `inline`, they are compiled in the crate that
    /// starts the member, without optimisation.
    #[inline]
    fn spawn_housekeeping(&self, tasks: &rt::Tasks) {
        tasks.spawn(self.clone().sync_v2());
        tasks.spawn(self.clone().monitor_versions());
        tasks.spawn(self.clone().monitor_downgrade());
        tasks.spawn(self.clone().auto_compact());
        tasks.spawn(self.clone().check_regularly());
        tasks.spawn(self.clone().check_compactions());
        tasks.spawn(self.clone().advance_election_ticks());
    }

    /// Fast-forwards most of the first election timeout once peers are connected (`adjustTicks`),
    /// so that a new cluster elects a leader quickly.
    async fn advance_election_ticks(self) {
        let config = &self.0.config;
        let ticks = config.election_ms / config.heartbeat_ms.max(1);
        if !config.initial_election_tick_advance {
            crate::info!("etcdserver/server.go:770", "skipping initial election tick advance", "election-ticks" => ticks);
            return;
        }
        crate::info!("etcdserver/server.go:773", "starting initial election tick advance", "election-ticks" => ticks);
        for _ in 0..100 {
            rt::sleep(Duration::from_millis(50)).await;
            let others: Vec<_> = self
                .membership()
                .members
                .keys()
                .copied()
                .filter(|id| *id != self.id())
                .collect();
            let transport = self.transport();
            let active = others
                .iter()
                .filter(|id| transport.active_since(**id).is_some())
                .count();
            if self.leader() == 0 && active > 0 && active >= others.len().div_ceil(2) {
                // Only raft's clock moves; if the inbox is closed the member stops.
                let _ = self.send(Event::Ticks(ticks.saturating_sub(2))).await;
                return;
            }
        }
    }

    /// Waits for shutdown and cleans up: first the tasks, then the threads they feed.
    async fn end(self, tasks: rt::Tasks) {
        self.0.stopping.cancelled().await;
        tasks.shutdown().await;
        // The inbox is closed by now, so later proposals fail by themselves.
        self.0.waiters.clear();
        self.transport().stop();
        let db = self.0.db.lock().clone();
        let closed = self.blocking(move |store| {
            let committed = super::background::commit(store);
            // Release the file even if handles to the member remain.
            let _ = db.close();
            committed
        });
        if let Err(error) = closed.await {
            self.fail(error);
        }
        self.0.stopped.cancel();
    }
}
