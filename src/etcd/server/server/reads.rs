//! Linearizable reads. All waiting reads share one read index request to the leader.

use std::{sync::Arc, time::Duration};

use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use super::EtcdError;
use crate::progress::{Progress, RequestIds};
use crate::rt;
use crate::{member_metrics::member_metrics, raft::events::Event};

/// Retry interval for an unanswered read index request (`readIndexRetryTime`).
const RETRY: Duration = Duration::from_millis(500);

pub(crate) type Waiting = oneshot::Sender<Result<(), EtcdError>>;

/// What the read loop needs of the member.
pub(crate) struct Reads {
    pub(crate) waiting: mpsc::UnboundedReceiver<Waiting>,
    pub(crate) answers: mpsc::UnboundedReceiver<(u64, u64)>,
    pub(crate) inbox: mpsc::Sender<Event>,
    pub(crate) progress: Arc<Progress>,
    pub(crate) ids: RequestIds,
    pub(crate) timeout: Duration,
    pub(crate) stopping: CancellationToken,
}

impl Reads {
    /// Runs until the member stops.
    pub(crate) async fn run(mut self) {
        let stopping = self.stopping.clone();
        tokio::select! {
            biased;
            () = stopping.cancelled() => {}
            () = self.answer_all() => {}
        }
    }

    async fn answer_all(&mut self) {
        while let Some(first) = self.waiting.recv().await {
            let mut batch = vec![first];
            while let Ok(next) = self.waiting.try_recv() {
                batch.push(next);
            }
            let result = self.confirm().await;
            if result.is_err() {
                member_metrics().failed_reads.inc();
            }
            for waiting in batch {
                // The caller may be gone.
                let _ = waiting.send(result.clone());
            }
        }
    }

    async fn confirm(&mut self) -> Result<(), EtcdError> {
        let index = self.current_index().await?;
        let mut applied = self.progress.applied.subscribe();
        applied
            .wait_for(|applied| *applied >= index)
            .await
            .map(drop)
            .map_err(|_| EtcdError::Stopped)
    }

    /// The leader's commit index, confirmed by a quorum after this was called.
    async fn current_index(&mut self) -> Result<u64, EtcdError> {
        let mut sent = Vec::new();
        let mut leaders = self.progress.leaders.subscribe();
        let mut first_commits = self.progress.first_commits.subscribe();
        let deadline = rt::now() + self.timeout;
        loop {
            // A retry needs its own ID. Otherwise a late heartbeat response to the first attempt would
            // confirm it, and with it every read that the leader has queued since.
            let id = self.ids.next();
            sent.push(id);
            self.inbox
                .send(Event::ReadIndex { context: id })
                .await
                .map_err(|_| EtcdError::Stopped)?;
            let retry = rt::now() + RETRY;
            loop {
                tokio::select! {
                    biased;
                    answer = self.answers.recv() => match answer {
                        Some((context, index)) if sent.contains(&context) => return Ok(index),
                        // A response to an abandoned request.
                        Some(_) => {}
                        None => return Err(EtcdError::Stopped),
                    },
                    _ = leaders.changed() => return Err(EtcdError::LeaderChanged),
                    // A new leader can't answer before an entry of its term is committed.
                    _ = first_commits.changed() => break,
                    () = rt::sleep_until(deadline) => {
                        member_metrics().slow_reads.inc();
                        crate::warn!("etcdserver/v3_server.go:932",
                            "timed out waiting for read index response (local node might have slow network)",
                            "timeout" => go::duration(self.timeout));
                        return Err(EtcdError::Timeout);
                    }
                    () = rt::sleep_until(retry) => {
                        crate::warn!("etcdserver/v3_server.go:920",
                            "waiting for ReadIndex response took too long, retrying",
                            "sent-request-id" => id, "retry-timeout" => "500ms");
                        break;
                    }
                }
            }
        }
    }
}
