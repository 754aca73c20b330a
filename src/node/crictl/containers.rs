//! `ps`, `inspect`, `start`, `stop` and `rm`.

use std::{fs, path::Path};

use cri::method;
use cri::v1::{self, Container, ContainerState as State};
use serde_json::{Value, json};

use crate::context::Cx;
use crate::output::{self, Context as _, Details, Error, Result, print};
use crate::table::{age, table};
use crate::{images, json};

/// By the number of the state.
const STATES: [&str; 4] = ["Created", "Running", "Exited", "Unknown"];

fn pod_label<'a>(container: &'a Container, key: &str) -> &'a str {
    container
        .labels
        .get(&format!("io.kubernetes.pod.{key}"))
        .map_or("unknown", String::as_str)
}

/// The containers that match the flags, newest first.
fn select(cx: &Cx, running_only: bool) -> Result<Vec<Container>> {
    let args = &cx.args;
    let state = match args.text("state") {
        "" => running_only.then_some(State::ContainerRunning.into()),
        name => {
            let number = STATES
                .iter()
                .position(|state| state.eq_ignore_ascii_case(name));
            Some(
                number.ok_or("--state should be one of created, running, exited or unknown")?
                    as i32,
            )
        }
    };
    let filter = Some(v1::ContainerFilter {
        id: args.text("id").into(),
        pod_sandbox_id: args.text("pod").into(),
        state: state
            .filter(|_| args.limit().is_none())
            .map(|state| v1::ContainerStateValue { state }),
        label_selector: args.labels()?,
    });
    let response = cx.call(
        method::LIST_CONTAINERS,
        &v1::ListContainersRequest { filter },
    );
    let mut containers = response.context("call list containers RPC")?.containers;
    let (name, namespace) = (args.pattern("name")?, args.pattern("namespace")?);
    containers.retain(|container| {
        container
            .metadata
            .as_ref()
            .is_some_and(|metadata| name.is_match(&metadata.name))
            && namespace.is_match(pod_label(container, "namespace"))
    });
    if let Some(name) = args.value("image") {
        let image = images::find(cx, name).context("check image match")?;
        containers.retain(|container| {
            image
                .as_ref()
                .is_some_and(|image| image.id == container.image_id)
        });
    }
    containers.sort_by_key(|container| -container.created_at);
    containers.truncate(args.limit().unwrap_or(usize::MAX));
    Ok(containers)
}

/// The IDs of the containers that match the flags.
pub(crate) fn select_ids(cx: &Cx, running_only: bool) -> Result<Vec<String>> {
    Ok(select(cx, running_only)
        .context("listing containers")?
        .into_iter()
        .map(|container| container.id)
        .collect())
}

pub(crate) fn list(cx: &Cx) -> Result {
    cx.args.labels()?;
    let containers =
        select(cx, !cx.args.has("all")).context("listing containers: list containers")?;
    let list = v1::ListContainersResponse { containers };
    if let Some(outcome) = output::structured(&cx.args, &|| json::text(&list)) {
        return outcome.context("listing containers");
    }
    if cx.args.has("quiet") {
        return print(
            &list
                .containers
                .into_iter()
                .map(|container| container.id + "\n")
                .collect::<String>(),
        );
    }
    let mut rows =
        vec!["CONTAINER\tIMAGE\tCREATED\tSTATE\tNAME\tATTEMPT\tPOD ID\tPOD\tNAMESPACE".to_owned()];
    let mut verbose = String::new();
    for container in &list.containers {
        let v1::ContainerMetadata { name, attempt } =
            container.metadata.clone().unwrap_or_default();
        let (id, pod_id) = (&container.id, &container.pod_sandbox_id);
        let (pod, namespace) = (
            pod_label(container, "name"),
            pod_label(container, "namespace"),
        );
        let (state, created) = (
            STATES[container.state() as usize],
            age(container.created_at),
        );
        let image = container.image.clone().unwrap_or_default().image;
        verbose += &format!(
            "ID: {id}\nPodID: {pod_id}\nNamespace: {namespace}\nName: {name}\nAttempt: {attempt}\n\
             State: {state}\nImage: {image}\nCreated: {created}\n{}\n",
            output::metadata(&container.labels, &container.annotations)
        );
        let (id, pod_id, image) = (cx.shorten(id), cx.shorten(pod_id), image_cell(cx, image)?);
        rows.push(format!(
            "{id}\t{image}\t{created}\t{state}\t{name}\t{attempt}\t{pod_id}\t{pod}\t{namespace}"
        ));
    }
    print(&if cx.args.has("verbose") {
        verbose
    } else {
        table(&rows)
    })
}

fn image_cell(cx: &Cx, image: String) -> Result<String> {
    if cx.args.has("resolve-image-path")
        && let Some(tag) = images::find(cx, &image)?
            .unwrap_or_default()
            .repo_tags
            .first()
    {
        return Ok(tag.clone());
    }
    Ok(if image.starts_with("sha256:") {
        cx.shorten(&image)
    } else {
        image
    })
}

pub(crate) fn status(cx: &Cx, id: &str) -> Result<v1::ContainerStatus> {
    let request = v1::InspectRequest {
        id: id.into(),
        verbose: false,
    };
    Ok(cx
        .call(method::CONTAINER_STATUS, &request)?
        .status
        .unwrap_or_default())
}

pub(crate) fn inspect(cx: &Cx) -> Result {
    let ids = match &cx.args.rest[..] {
        [] => &select_ids(cx, !cx.args.has("all"))?,
        ids => ids,
    };
    output::inspect(&cx.args, ids, &|id| details(cx, id)).context("get the status of containers")
}

/// Adds the zero values of the fields that our `cri.proto` leaves out.
fn to_json(container: &v1::ContainerStatus) -> Value {
    let mut status = json::value(container);
    for mount in status["mounts"].as_array_mut().into_iter().flatten() {
        for key in ["gidMappings", "mountOptions", "uidMappings"] {
            mount[key] = json!([]);
        }
    }
    if let Some(linux) = status.pointer_mut("/resources/linux") {
        linux["hugepageLimits"] = json!([]);
    }
    if container.stop_signal == 0 {
        status["stopSignal"] = "SIGNAL_RUNTIME_DEFAULT".into();
    }
    status
}

fn details(cx: &Cx, id: &str) -> Result<Details> {
    let request = v1::InspectRequest {
        id: id.into(),
        verbose: !cx.args.has("quiet"),
    };
    let response = cx
        .call(method::CONTAINER_STATUS, &request)
        .context("get container status")?;
    let container = response.status.unwrap_or_default();
    let mut status = to_json(&container);
    let metadata = container.metadata.clone().unwrap_or_default();
    let mut table = format!("ID: {}\nName: {}\n", container.id, metadata.name);
    if metadata.attempt != 0 {
        table += &format!("Attempt: {}\n", metadata.attempt);
    }
    table += &format!("State: {}\n", container.state().as_str_name());
    for (key, label, nanos) in [
        ("createdAt", "Created", container.created_at),
        ("startedAt", "Started", container.started_at),
        ("finishedAt", "Finished", container.finished_at),
    ] {
        status[key] = output::time(nanos).into();
        if nanos != 0 {
            table += &format!("{label}: {}\n", age(nanos));
        }
    }
    if container.state() == State::ContainerExited {
        table += &format!("Exit Code: {}\n", container.exit_code);
    }
    table += &output::metadata(&container.labels, &container.annotations);
    Ok(Details {
        status,
        info: response.info,
        table,
    })
}

pub(crate) fn start(cx: &Cx) -> Result {
    cx.args.id()?;
    for id in &cx.args.rest {
        cx.call(method::START_CONTAINER, &v1::Id { id: id.clone() })
            .context(&format!("starting the container {id:?}"))?;
        print(&format!("{id}\n"))?;
    }
    Ok(())
}

pub(crate) fn stop(cx: &Cx) -> Result {
    let usage = |message: &str| Err(Error::Exit(1, message.to_owned()));
    let ids = match (&cx.args.rest[..], cx.args.has("all")) {
        ([], true) => &select_ids(cx, true)?,
        ([], false) => return usage("you must specify at least one CONTAINER-ID or use --all"),
        (_, true) => return usage("cannot specify CONTAINER-ID(s) when using --all"),
        (ids, false) => ids,
    };
    if ids.is_empty() {
        return print("No running containers found.\n");
    }
    ids.iter().try_for_each(|id| stop_one(cx, id))
}

fn stop_one(cx: &Cx, id: &str) -> Result {
    let context = format!("stopping the container {id:?}");
    if id.is_empty() {
        return Err("ID cannot be empty").context(&context);
    }
    let request = v1::StopContainerRequest {
        container_id: id.into(),
        timeout: cx.args.count("timeout").unwrap_or(0),
    };
    cx.call(method::STOP_CONTAINER, &request)
        .context(&context)?;
    print(&format!("{id}\n"))
}

pub(crate) fn remove(cx: &Cx) -> Result {
    let ids = if cx.args.has("all") {
        &select_ids(cx, false)?
    } else {
        &cx.args.rest
    };
    output::remove_each(&cx.args, "containers", ids, &|id| {
        let status = status(cx, id).context(&format!("getting container status {id:?}"))?;
        if status.state() == State::ContainerRunning {
            if !cx.args.has("force") {
                return Err(format!("container {id:?} is running, please stop it first").into());
            }
            stop_one(cx, id)?;
        }
        cx.call(method::REMOVE_CONTAINER, &v1::Id { id: id.into() })
            .context(&format!("removing container {id:?}"))?;
        if !cx.args.has("keep-logs") {
            remove_logs(&status.log_path);
        }
        print(&format!("{id}\n"))
    })
}

/// Includes rotated files. The kubelet may have removed them already.
fn remove_logs(path: &str) {
    let Some(Ok(entries)) = Path::new(path).parent().map(fs::read_dir) else {
        return;
    };
    for file in entries.flatten().map(|entry| entry.path()) {
        if format!("{}.", file.display()).starts_with(&format!("{path}.")) {
            let _ = fs::remove_file(file);
        }
    }
}
