//! The container runtime, through the CRI.

use std::os::unix::net::UnixStream;
use std::time::Duration;

use cri::method;
use cri::v1::{
    Empty, Id, ImageSpec, ImageStatusRequest, ListPodSandboxRequest, PullImageRequest,
    StatusRequest,
};

use crate::error::{Context as _, Result, aggregate};
use crate::host::block_on;
use crate::paths::CRI_SOCKET;

const KNOWN_SOCKETS: [&str; 3] = [
    CRI_SOCKET,
    "unix:///var/run/crio/crio.sock",
    "unix:///var/run/cri-dockerd.sock",
];

/// The limit for one call, so that a runtime that hangs doesn't stop kubeadm for good.
const CALL_TIMEOUT: Duration = Duration::from_secs(120);

/// The socket of the one runtime that is running, or else containerd's.
pub(crate) fn detect_socket() -> Result<String> {
    let is_open = |socket: &&str| UnixStream::connect(socket.trim_start_matches("unix://")).is_ok();
    match Vec::from_iter(KNOWN_SOCKETS.into_iter().filter(is_open))[..] {
        [] => Ok(CRI_SOCKET.into()),
        [one] => Ok(one.into()),
        ref several => Err(format!(
            "found multiple CRI endpoints on the host. Please define which one do you wish to use by setting the 'criSocket' field in the kubeadm configuration file: {}",
            several.join(", ")
        )),
    }
}

fn call<T>(request: impl Future<Output = cri::Result<T>>) -> Result<T> {
    let answer = block_on(async { tokio::time::timeout(CALL_TIMEOUT, request).await });
    answer
        .unwrap_or_else(|_| Err(cri::Status::deadline_exceeded("context deadline exceeded")))
        .map_err(cri::describe)
}

fn spec(image: &str) -> Option<ImageSpec> {
    Some(ImageSpec {
        image: image.into(),
        ..ImageSpec::default()
    })
}

pub(crate) struct Runtime(cri::Client);

impl Runtime {
    pub(crate) fn connect(socket: &str) -> Result<Self> {
        let client = cri::Client::new(socket.trim_start_matches("unix://"));
        call(client.call(method::VERSION, &Empty {})).context(format!("failed to create new CRI runtime service: validate service connection: validate CRI v1 runtime API for endpoint {socket:?}"))?;
        Ok(Self(client))
    }

    pub(crate) fn check_running(&self) -> Result {
        let answer = call(
            self.0
                .call(method::STATUS, &StatusRequest { verbose: false }),
        )
        .context("container runtime is not running")?;
        let conditions = answer.status.unwrap_or_default().conditions;
        match conditions
            .iter()
            .find(|condition| condition.r#type == "RuntimeReady" && !condition.status)
        {
            Some(failed) => Err(format!(
                "container runtime condition \"RuntimeReady\" is not true. reason: {}, message: {}",
                failed.reason, failed.message
            )),
            None => Ok(()),
        }
    }

    /// The image that the runtime says it uses for sandboxes.
    pub(crate) fn sandbox_image(&self) -> Option<String> {
        let answer = call(
            self.0
                .call(method::STATUS, &StatusRequest { verbose: true }),
        )
        .ok()?;
        let config: serde_json::Value = serde_json::from_str(answer.info.get("config")?).ok()?;
        config["sandboxImage"].as_str().map(Into::into)
    }

    pub(crate) fn has_image(&self, image: &str) -> bool {
        let request = ImageStatusRequest {
            image: spec(image),
            verbose: false,
        };
        call(self.0.call(method::IMAGE_STATUS, &request)).is_ok_and(|answer| answer.image.is_some())
    }

    pub(crate) fn pull(&self, image: &str) -> Result {
        let request = PullImageRequest {
            image: spec(image),
            auth: None,
        };
        call(self.0.call(method::PULL_IMAGE, &request))
            .map(drop)
            .context(format!("failed to pull image {image}"))
    }

    /// Stops and removes all Pods.
    pub(crate) fn remove_pods(&self) -> Result {
        let pods = call(
            self.0
                .call(method::LIST_POD_SANDBOX, &ListPodSandboxRequest::default()),
        )
        .context("failed to list pod sandboxes")?;
        let remove = |id: String| {
            let pod = Id { id };
            call(self.0.call(method::STOP_POD_SANDBOX, &pod))
                .context(format!("failed to stop running pod {}", pod.id))?;
            call(self.0.call(method::REMOVE_POD_SANDBOX, &pod))
                .context(format!("failed to remove pod {}", pod.id))
        };
        aggregate(
            pods.items
                .into_iter()
                .filter_map(|pod| remove(pod.id).err())
                .collect(),
        )
    }
}
