//! The status behind `grpc.health.v1.Health`.

use tokio::sync::watch;
use wire::healthpb::health_check_response::ServingStatus;

/// The server's health status, shared between clones.
#[derive(Clone)]
pub struct Serving(watch::Sender<ServingStatus>);

impl Serving {
    /// Starts as `SERVING` without any checks, as in etcd.
    pub(super) fn new() -> Self {
        let serving = Self(watch::Sender::new(ServingStatus::Serving));
        serving.start();
        serving
    }

    /// Watches the status.
    pub fn subscribe(&self) -> watch::Receiver<ServingStatus> {
        self.0.subscribe()
    }

    fn start(&self) {
        crate::info!("v3rpc/health.go:61", "grpc service status changed",
            "service" => "", "status" => ServingStatus::Serving.as_str_name());
        self.0.send_replace(ServingStatus::Serving);
    }

    /// If `stop` is set, reports `NOT_SERVING` until the returned guard is dropped
    /// (`--experimental-stop-grpc-service-on-defrag`).
    pub fn defragmenting(&self, stop: bool) -> DefragGuard {
        if stop {
            crate::warn!("v3rpc/health.go:70", "grpc service status changed",
                "service" => "", "status" => ServingStatus::NotServing.as_str_name(),
                "reason" => "defrag is active");
            self.0.send_replace(ServingStatus::NotServing);
        }
        DefragGuard(self.clone())
    }
}

/// A guard that restores `SERVING` when dropped.
pub struct DefragGuard(Serving);

impl Drop for DefragGuard {
    fn drop(&mut self) {
        self.0.start();
    }
}
