//! A CRI runtime in memory, for one Pod. It has only the image `present`, and all pulls fail.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use cri::method::{self, Method};
use cri::v1::{self, ContainerState, PodSandboxState};
use cri::{Messages, Status};
use futures_util::{StreamExt as _, stream};
use kube_testkit::FakeApi;
use parking_lot::Mutex;
use prost::Message;
use tokio::sync::Notify;

const SECOND_NS: i64 = 1_000_000_000;

#[derive(Default)]
struct State {
    sandboxes: Vec<v1::PodSandbox>,
    /// A container's ID is its index. Removed containers stay, and their entry in the list is `None`.
    containers: Vec<(Option<v1::Container>, v1::ContainerStatus)>,
    lifetimes_s: VecDeque<u64>,
    pull_times_s: Vec<u64>,
    memory_bytes: u64,
}

impl State {
    fn container(&mut self, id: &str) -> &mut (Option<v1::Container>, v1::ContainerStatus) {
        &mut self.containers[id.parse::<usize>().unwrap()]
    }
}

#[derive(Clone)]
pub(crate) struct FakeRuntime {
    api: FakeApi,
    state: Arc<Mutex<State>>,
    exited: Arc<Notify>,
}

fn decode<Q: Message + Default, R>(_: Method<Q, R>, request: &[u8]) -> Q {
    cri::decode(request).unwrap()
}

impl FakeRuntime {
    /// The containers exit with status 1 after `lifetimes_s`, in turn. Later ones keep running.
    pub(crate) fn new(api: FakeApi, lifetimes_s: &[u64]) -> Self {
        let state = State {
            lifetimes_s: lifetimes_s.iter().copied().collect(),
            memory_bytes: 8 << 20,
            ..State::default()
        };
        Self {
            api,
            state: Arc::new(Mutex::new(state)),
            exited: Arc::default(),
        }
    }

    pub(crate) fn client(&self) -> cri::Client {
        let runtime = self.clone();
        cri::Client::with_dialer(kube_testkit::dialer(Arc::new(move |request| {
            let runtime = runtime.clone();
            Box::pin(async move {
                let name = request.uri().path().rsplit('/').next().unwrap().to_owned();
                let request = Messages::new(request.into_body()).receive().await.unwrap();
                cri::respond(match name.as_str() {
                    "GetContainerEvents" => Ok(runtime.events()),
                    _ => runtime
                        .call(&name, &request)
                        .map(|one| stream::iter([one]).boxed()),
                })
            })
        })))
    }

    /// The time between each exit and the next start.
    pub(crate) fn restart_delays_s(&self) -> Vec<i64> {
        let state = self.state.lock();
        let runs = state.containers.windows(2);
        runs.map(|pair| (pair[1].1.started_at - pair[0].1.finished_at) / SECOND_NS)
            .collect()
    }

    pub(crate) fn pull_times_s(&self) -> Vec<u64> {
        self.state.lock().pull_times_s.clone()
    }

    /// What each container uses from now on.
    pub(crate) fn set_memory_bytes(&self, bytes: u64) {
        self.state.lock().memory_bytes = bytes;
    }

    fn now_ns(&self) -> i64 {
        self.api.clock().now_us() * 1000
    }

    fn events(&self) -> stream::BoxStream<'static, Vec<u8>> {
        stream::unfold(self.exited.clone(), |exited| async move {
            exited.notified().await;
            let mut event = v1::ContainerEventResponse::default();
            event.set_container_event_type(v1::ContainerEventType::ContainerStoppedEvent);
            Some((event.encode_to_vec(), exited))
        })
        .boxed()
    }

    fn exit(&self, status: &mut v1::ContainerStatus) {
        status.set_state(ContainerState::ContainerExited);
        (status.exit_code, status.reason) = (1, "Error".into());
        status.finished_at = self.now_ns();
        self.exited.notify_one();
    }

    fn start(&self, state: &mut State, id: String) {
        let status = &mut state.container(&id).1;
        status.set_state(ContainerState::ContainerRunning);
        status.started_at = self.now_ns();
        if let Some(seconds) = state.lifetimes_s.pop_front() {
            let runtime = self.clone();
            tokio::spawn(async move {
                tokio::time::sleep(Duration::from_secs(seconds)).await;
                runtime.exit(&mut runtime.state.lock().container(&id).1);
            });
        }
    }

    fn call(&self, name: &str, request: &[u8]) -> cri::Result<Vec<u8>> {
        let state = &mut *self.state.lock();
        match name {
            "ListPodSandbox" => {
                let items = state.sandboxes.clone();
                return Ok(v1::ListPodSandboxResponse { items }.encode_to_vec());
            }
            "ListContainers" => {
                let listed = state.containers.iter().filter_map(|(listed, status)| {
                    Some(v1::Container {
                        state: status.state,
                        ..listed.clone()?
                    })
                });
                return Ok(v1::ListContainersResponse {
                    containers: listed.collect(),
                }
                .encode_to_vec());
            }
            "ContainerStatus" => {
                let id = decode(method::CONTAINER_STATUS, request).id;
                let response = v1::ContainerStatusResponse {
                    status: Some(state.container(&id).1.clone()),
                    ..Default::default()
                };
                return Ok(response.encode_to_vec());
            }
            "ImageStatus" => {
                let name = decode(method::IMAGE_STATUS, request).image.unwrap().image;
                let response = v1::ImageStatusResponse {
                    image: (name == "present").then(v1::Image::default),
                    ..Default::default()
                };
                return Ok(response.encode_to_vec());
            }
            "PullImage" => {
                state.pull_times_s.push(self.api.elapsed().as_secs());
                return Err(Status::not_found("no such image"));
            }
            "CreateContainer" => {
                let request = decode(method::CREATE_CONTAINER, request);
                let (id, config) = (state.containers.len().to_string(), request.config.unwrap());
                let listed = v1::Container {
                    id: id.clone(),
                    pod_sandbox_id: request.pod_sandbox_id,
                    metadata: config.metadata,
                    created_at: self.now_ns(),
                    ..Default::default()
                };
                let status = v1::ContainerStatus {
                    id: id.clone(),
                    annotations: config.annotations,
                    ..Default::default()
                };
                state.containers.push((Some(listed), status));
                return Ok(v1::Id { id }.encode_to_vec());
            }
            "RunPodSandbox" => state.sandboxes.push(v1::PodSandbox {
                id: "sandbox".into(),
                state: PodSandboxState::SandboxReady.into(),
                ..Default::default()
            }),
            "StopPodSandbox" => state.sandboxes[0].set_state(PodSandboxState::SandboxNotready),
            "PodSandboxStatus" | "UpdateContainerResources" => {}
            "ContainerStats" => {
                let memory = v1::MemoryUsage {
                    working_set_bytes: Some(v1::UInt64Value {
                        value: state.memory_bytes,
                    }),
                    ..Default::default()
                };
                let stats = Some(v1::ContainerStats {
                    memory: Some(memory),
                    ..Default::default()
                });
                return Ok(v1::ContainerStatsResponse { stats }.encode_to_vec());
            }
            "StartContainer" => self.start(state, decode(method::START_CONTAINER, request).id),
            "StopContainer" => {
                let id = decode(method::STOP_CONTAINER, request).container_id;
                self.exit(&mut state.container(&id).1);
            }
            "RemoveContainer" => {
                state
                    .container(&decode(method::REMOVE_CONTAINER, request).id)
                    .0 = None
            }
            other => return Err(Status::unimplemented(other)),
        }
        Ok(Vec::new())
    }
}
