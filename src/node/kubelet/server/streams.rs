//! Exec, attach and port-forward. The runtime returns a URL on its streaming server, and the
//! kubelet proxies the client's connection to it.

use std::collections::BTreeMap;

use cri::{Client, method, v1};
use http::{Request, Response, StatusCode};
use kube_api::object;
use net::http::Incoming;
use serde_json::Value;

use super::{Body, Query, full};

pub(crate) async fn proxy(
    mut request: Request<Incoming>,
    url: Result<v1::Url, String>,
) -> Response<Body> {
    let response = match url {
        Ok(url) => streaming::client::request(&url.url, request.headers().clone()).await,
        Err(message) => Err(message),
    };
    match response {
        Ok(response) => streaming::client::relay(request.extensions_mut(), response),
        Err(message) => full(StatusCode::INTERNAL_SERVER_ERROR, message),
    }
}

pub(crate) async fn exec(
    runtime: &Client,
    pod: &Value,
    name: &str,
    query: &Query,
) -> Result<v1::Url, String> {
    let id = running_container(runtime, pod, name).await?;
    let tty = query.flag("tty");
    let request = v1::ExecRequest {
        container_id: id.ok_or_else(|| format!("container not found ({name:?})"))?,
        cmd: query.all("command").map(str::to_owned).collect(),
        tty,
        stdin: query.flag("input"),
        stdout: query.flag("output"),
        stderr: query.flag("error") && !tty,
    };
    runtime
        .call(method::EXEC, &request)
        .await
        .map_err(cri::describe)
}

pub(crate) async fn attach(
    runtime: &Client,
    pod: &Value,
    name: &str,
    query: &Query,
) -> Result<v1::Url, String> {
    let id = running_container(runtime, pod, name).await?;
    let tty = query.flag("tty");
    let request = v1::AttachRequest {
        container_id: id
            .ok_or_else(|| format!("container {name} not found in pod {}", full_name(pod)))?,
        // The runtime waits for exactly these streams, and knows whether there is a terminal.
        tty,
        stdin: query.flag("input"),
        stdout: query.flag("output"),
        stderr: query.flag("error") && !tty,
    };
    runtime
        .call(method::ATTACH, &request)
        .await
        .map_err(cri::describe)
}

pub(crate) async fn port_forward(
    runtime: &Client,
    pod: &Value,
    ports: &[u16],
) -> Result<v1::Url, String> {
    let state = v1::PodSandboxState::SandboxReady.into();
    let filter = v1::PodSandboxFilter {
        state: Some(v1::PodSandboxStateValue { state }),
        label_selector: labels(pod),
        ..Default::default()
    };
    let request = v1::ListPodSandboxRequest {
        filter: Some(filter),
    };
    let mut list = runtime
        .call(method::LIST_POD_SANDBOX, &request)
        .await
        .map_err(cri::describe)?;
    let sandbox = list
        .items
        .pop()
        .ok_or_else(|| format!("pod not found ({:?})", full_name(pod)))?;
    let request = v1::PortForwardRequest {
        pod_sandbox_id: sandbox.id,
        port: ports.iter().copied().map(i32::from).collect(),
    };
    runtime
        .call(method::PORT_FORWARD, &request)
        .await
        .map_err(cri::describe)
}

/// Asks the runtime, because the Pod's status lags behind, for example during a postStart hook.
async fn running_container(
    runtime: &Client,
    pod: &Value,
    name: &str,
) -> Result<Option<String>, String> {
    let mut label_selector = labels(pod);
    label_selector.insert("io.kubernetes.container.name".to_owned(), name.to_owned());
    let state = v1::ContainerState::ContainerRunning.into();
    let filter = v1::ContainerFilter {
        state: Some(v1::ContainerStateValue { state }),
        label_selector,
        ..Default::default()
    };
    let request = v1::ListContainersRequest {
        filter: Some(filter),
    };
    let mut list = runtime
        .call(method::LIST_CONTAINERS, &request)
        .await
        .map_err(cri::describe)?;
    Ok(list.containers.pop().map(|container| container.id))
}

fn labels(pod: &Value) -> BTreeMap<String, String> {
    [(
        "io.kubernetes.pod.uid".to_owned(),
        object::uid(pod).to_owned(),
    )]
    .into()
}

fn full_name(pod: &Value) -> String {
    format!("{}_{}", object::name(pod), object::namespace(pod))
}
