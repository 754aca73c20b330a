//! A load generator: concurrent puts and their latencies.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use etcd_ctl::{
    client::{self, Client, Retry},
    exit::Exit,
};
use tokio::sync::{Mutex, mpsc};
use wire::etcdserverpb as pb;

/// Maximum size of a 64-bit varint, the random part of each key.
const RANDOM_BYTES: usize = 10;

/// The keys and values to write.
#[derive(Debug, Clone)]
pub(crate) struct KeySpec {
    /// The key prefix.
    pub prefix: Vec<u8>,
    /// Bytes of a key without the prefix.
    pub key_bytes: usize,
    /// Bytes of a value.
    pub value_bytes: usize,
}

impl KeySpec {
    /// A put of a random key.
    pub(crate) fn put(&self) -> Result<pb::PutRequest, Exit> {
        let mut key = self.prefix.clone();
        let start = key.len();
        key.resize(start + self.key_bytes, 0);
        getrandom::fill(&mut key[start..start + RANDOM_BYTES])
            .map_err(|error| Exit::error(format!("cannot generate random bytes: {error}")))?;
        Ok(pb::PutRequest {
            key: key.into(),
            value: vec![0; self.value_bytes].into(),
            ..Default::default()
        })
    }
}

/// The result of one put.
struct PutResult {
    error: Option<String>,
    seconds: f64,
}

/// Workers, one per client, that take puts from a queue.
pub(crate) struct Workers {
    queue: mpsc::Sender<pb::PutRequest>,
    answers: mpsc::UnboundedReceiver<PutResult>,
    started: Instant,
}

impl Workers {
    /// Starts a worker for each client; the queue holds one put for each.
    pub(crate) fn start(clients: &[Arc<Client>]) -> Self {
        let (queue, puts) = mpsc::channel::<pb::PutRequest>(clients.len());
        let puts = Arc::new(Mutex::new(puts));
        let (done, answers) = mpsc::unbounded_channel();
        for client in clients {
            let (client, puts, done) = (client.clone(), puts.clone(), done.clone());
            tokio::spawn(async move {
                loop {
                    let put = puts.lock().await.recv().await;
                    let Some(put) = put else { return };
                    if done.send(send(&client, put).await).is_err() {
                        return;
                    }
                }
            });
        }
        Self {
            queue,
            answers,
            started: Instant::now(),
        }
    }

    /// Gives a put to the workers; waits while they are all busy.
    pub(crate) async fn submit(&self, put: pb::PutRequest) {
        // The workers live as long as the queue does.
        let _ = self.queue.send(put).await;
    }

    /// Adds the results received so far to `stats`.
    pub(crate) fn drain(&mut self, stats: &mut Stats) {
        while let Ok(answer) = self.answers.try_recv() {
            stats.add(answer);
        }
    }

    /// Waits for the outstanding results and returns the final statistics.
    pub(crate) async fn finish(mut self, mut stats: Stats) -> Stats {
        drop(self.queue);
        while let Some(answer) = self.answers.recv().await {
            stats.add(answer);
        }
        stats.total = self.started.elapsed();
        stats
    }
}

async fn send(client: &Client, put: pb::PutRequest) -> PutResult {
    let started = Instant::now();
    let options = client.options(Retry::Once, None);
    let answer: Result<pb::PutResponse, _> =
        client::unary(client.any(), "/etcdserverpb.KV/Put", put, &options).await;
    PutResult {
        error: answer.err().map(|error| error.to_string()),
        seconds: started.elapsed().as_secs_f64(),
    }
}

/// Statistics for a run, like etcd's `pkg/report`.
#[derive(Debug, Clone, Default)]
pub(crate) struct Stats {
    /// How long each put that succeeded took, in seconds.
    latencies: Vec<f64>,
    /// The count of each error.
    pub errors: BTreeMap<String, usize>,
    /// From the first put to the last response.
    pub total: Duration,
}

impl Stats {
    fn add(&mut self, answer: PutResult) {
        match answer.error {
            None => self.latencies.push(answer.seconds),
            Some(error) => *self.errors.entry(error).or_default() += 1,
        }
    }

    /// The number of results, including errors.
    pub(crate) fn count(&self) -> usize {
        self.latencies.len() + self.errors.values().sum::<usize>()
    }

    /// Successful puts per second.
    pub(crate) fn per_second(&self) -> f64 {
        self.latencies.len() as f64 / self.total.as_secs_f64()
    }

    /// The highest latency in seconds; 0 if there are no results.
    pub(crate) fn slowest(&self) -> f64 {
        self.latencies.iter().copied().fold(0.0, f64::max)
    }

    /// Standard deviation in seconds; 0 without any.
    pub(crate) fn deviation(&self) -> f64 {
        let count = self.latencies.len().max(1) as f64;
        let average = self.latencies.iter().sum::<f64>() / count;
        let squares = self.latencies.iter().map(|l| (l - average).powi(2));
        (squares.sum::<f64>() / count).sqrt()
    }
}

#[cfg(test)]
mod tests {
    use super::{KeySpec, PutResult, Stats};
    use std::time::Duration;

    #[test]
    fn stats_summarise_a_run() {
        let mut stats = Stats::default();
        for seconds in [0.1, 0.3] {
            stats.add(PutResult {
                error: None,
                seconds,
            });
        }
        stats.add(PutResult {
            error: Some("x".into()),
            seconds: 9.0,
        });
        stats.total = Duration::from_secs(2);
        assert_eq!(stats.count(), 3);
        assert_eq!(stats.per_second(), 1.0);
        assert_eq!(stats.slowest(), 0.3);
        assert!((stats.deviation() - 0.1).abs() < 1e-9);
        assert_eq!(Stats::default().deviation(), 0.0);
    }

    #[test]
    fn keys_differ_and_have_their_length() {
        let shape = KeySpec {
            prefix: b"/p/".to_vec(),
            key_bytes: 256,
            value_bytes: 1024,
        };
        let (a, b) = (shape.put().unwrap(), shape.put().unwrap());
        assert_eq!((a.key.len(), a.value.len()), (259, 1024));
        assert_ne!(a.key, b.key);
    }
}
