//! The methods of the runtime service and the image service.

use std::marker::PhantomData;

use crate::v1::*;

/// A method with requests of type `Q` and responses of type `R`.
pub struct Method<Q, R> {
    /// The HTTP path.
    pub path: &'static str,
    types: PhantomData<fn(Q) -> R>,
}

macro_rules! service {
    ($service:literal $($constant:ident = $name:ident($request:ty) -> $response:ty;)*) => {
        $(#[doc = concat!("The call `", stringify!($name), "` of the CRI's `", $service, "`.")]
        pub const $constant: Method<$request, $response> = Method {
            path: concat!("/runtime.v1.", $service, "/", stringify!($name)),
            types: PhantomData,
        };)*
    };
}

service! {
    "RuntimeService"
    VERSION = Version(Empty) -> VersionResponse;
    STATUS = Status(StatusRequest) -> StatusResponse;
    RUNTIME_CONFIG = RuntimeConfig(Empty) -> RuntimeConfigResponse;
    UPDATE_RUNTIME_CONFIG = UpdateRuntimeConfig(Empty) -> Empty;
    RUN_POD_SANDBOX = RunPodSandbox(RunPodSandboxRequest) -> Id;
    STOP_POD_SANDBOX = StopPodSandbox(Id) -> Empty;
    REMOVE_POD_SANDBOX = RemovePodSandbox(Id) -> Empty;
    POD_SANDBOX_STATUS = PodSandboxStatus(InspectRequest) -> PodSandboxStatusResponse;
    LIST_POD_SANDBOX = ListPodSandbox(ListPodSandboxRequest) -> ListPodSandboxResponse;
    CREATE_CONTAINER = CreateContainer(CreateContainerRequest) -> Id;
    START_CONTAINER = StartContainer(Id) -> Empty;
    STOP_CONTAINER = StopContainer(StopContainerRequest) -> Empty;
    REMOVE_CONTAINER = RemoveContainer(Id) -> Empty;
    CONTAINER_STATUS = ContainerStatus(InspectRequest) -> ContainerStatusResponse;
    LIST_CONTAINERS = ListContainers(ListContainersRequest) -> ListContainersResponse;
    UPDATE_CONTAINER_RESOURCES = UpdateContainerResources(UpdateContainerResourcesRequest) -> Empty;
    REOPEN_CONTAINER_LOG = ReopenContainerLog(Id) -> Empty;
    EXEC_SYNC = ExecSync(ExecSyncRequest) -> ExecSyncResponse;
    EXEC = Exec(ExecRequest) -> Url;
    ATTACH = Attach(AttachRequest) -> Url;
    PORT_FORWARD = PortForward(PortForwardRequest) -> Url;
    CONTAINER_STATS = ContainerStats(Id) -> ContainerStatsResponse;
    LIST_CONTAINER_STATS = ListContainerStats(ListContainerStatsRequest) -> ListContainerStatsResponse;
    POD_SANDBOX_STATS = PodSandboxStats(Id) -> PodSandboxStatsResponse;
    LIST_POD_SANDBOX_STATS = ListPodSandboxStats(ListPodSandboxStatsRequest) -> ListPodSandboxStatsResponse;
    GET_CONTAINER_EVENTS = GetContainerEvents(Empty) -> ContainerEventResponse;
}

service! {
    "ImageService"
    LIST_IMAGES = ListImages(Empty) -> ListImagesResponse;
    IMAGE_STATUS = ImageStatus(ImageStatusRequest) -> ImageStatusResponse;
    PULL_IMAGE = PullImage(PullImageRequest) -> Id;
    REMOVE_IMAGE = RemoveImage(RemoveImageRequest) -> Empty;
    IMAGE_FS_INFO = ImageFsInfo(Empty) -> ImageFsInfoResponse;
}
