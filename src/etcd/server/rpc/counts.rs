//! Counts gRPC calls by service, method and status code, as the reference's interceptors do
//! (`go-grpc-prometheus`).

use std::{
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Instant,
};

use metrics::{Cell, Histogram, counter, histogram};
use tonic::Code;

/// Whether to record call latency (`--metrics=extensive`).
static TIMED: AtomicBool = AtomicBool::new(false);

/// Enables latency histograms.
pub fn time_calls() {
    TIMED.store(true, Ordering::Relaxed);
}

/// The metrics of one method.
pub(super) struct Series {
    labels: [(&'static str, &'static str); 3],
    started: Cell,
    received: Cell,
    received_bytes: Cell,
    sent: Cell,
    sent_bytes: Cell,
    /// Indexed by status code.
    handled: [OnceLock<Cell>; Code::Unauthenticated as usize + 1],
    latency: OnceLock<Histogram>,
}

impl Series {
    pub(super) fn new(service: &'static str, method: &'static str, kind: &'static str) -> Self {
        let labels = [
            ("grpc_method", method),
            ("grpc_service", service),
            ("grpc_type", kind),
        ];
        Self {
            labels,
            started: counter(
                "grpc_server_started_total",
                "Total number of RPCs started on the server.",
                &labels,
            ),
            received: counter(
                "grpc_server_msg_received_total",
                "Total number of RPC stream messages received on the server.",
                &labels,
            ),
            received_bytes: counter(
                "etcd_network_client_grpc_received_bytes_total",
                "The total number of bytes received from grpc clients.",
                &[],
            ),
            sent: counter(
                "grpc_server_msg_sent_total",
                "Total number of gRPC stream messages sent by the server.",
                &labels,
            ),
            sent_bytes: counter(
                "etcd_network_client_grpc_sent_bytes_total",
                "The total number of bytes sent to grpc clients.",
                &[],
            ),
            handled: Default::default(),
            latency: OnceLock::new(),
        }
    }

    pub(super) fn received(&self, bytes: usize) {
        self.received.inc();
        self.received_bytes.add(bytes as u64);
    }

    pub(super) fn sent(&self, messages: u64, bytes: usize) {
        self.sent.add(messages);
        self.sent_bytes.add(bytes as u64);
    }

    fn handled(&self, code: Code) -> &Cell {
        self.handled[code as usize].get_or_init(|| {
            let name = match code {
                // Go spells two of them its own way.
                Code::Ok => "OK".to_owned(),
                Code::Cancelled => "Canceled".to_owned(),
                other => format!("{other:?}"),
            };
            let [method, service, kind] = self.labels;
            counter(
                "grpc_server_handled_total",
                "Total number of RPCs completed on the server, regardless of success or failure.",
                &[("grpc_code", &name), method, service, kind],
            )
        })
    }

    fn latency(&self) -> &Histogram {
        self.latency.get_or_init(|| {
            histogram(
                "grpc_server_handling_seconds",
                "Histogram of response latency (seconds) of gRPC that had been application-level handled by the server.",
                // `prometheus.DefBuckets`
                vec![0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0],
                &self.labels,
            )
        })
    }
}

/// A call in progress.
pub(super) struct Call {
    pub(super) series: &'static Series,
    /// `None` unless calls are timed.
    started: Option<Instant>,
    ended: bool,
}

impl Call {
    pub(super) fn start(series: &'static Series) -> Self {
        series.started.inc();
        Self {
            series,
            started: TIMED.load(Ordering::Relaxed).then(Instant::now),
            ended: false,
        }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.ended
    }

    pub(super) fn end(&mut self, code: Code) {
        if std::mem::replace(&mut self.ended, true) {
            return;
        }
        self.series.handled(code).inc();
        if let Some(started) = self.started {
            self.series.latency().observe(started.elapsed());
        }
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        // The client disconnected before the call finished.
        self.end(Code::Cancelled);
    }
}
