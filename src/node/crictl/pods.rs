//! `pods`, `inspectp`, `stopp` and `rmp`.

use cri::method;
use cri::v1::{self, PodSandbox, PodSandboxMetadata};

use crate::context::Cx;
use crate::json;
use crate::output::{self, Context as _, Details, Error, Result, print};
use crate::table::{age, table};

/// By the number of the state.
const STATES: [&str; 2] = ["Ready", "NotReady"];

/// The sandboxes that match the flags, newest first.
fn select(cx: &Cx) -> Result<Vec<PodSandbox>> {
    let args = &cx.args;
    let state = STATES
        .iter()
        .position(|state| state.eq_ignore_ascii_case(args.text("state")));
    if state.is_none() && !args.text("state").is_empty() {
        return Err("--state should be ready or notready".into());
    }
    let filter = Some(v1::PodSandboxFilter {
        id: args.text("id").into(),
        state: state.map(|state| v1::PodSandboxStateValue {
            state: state as i32,
        }),
        label_selector: args.labels()?,
    });
    let mut pods = cx
        .call(
            method::LIST_POD_SANDBOX,
            &v1::ListPodSandboxRequest { filter },
        )
        .context("call list sandboxes RPC")?
        .items;
    let (name, namespace) = (args.pattern("name")?, args.pattern("namespace")?);
    pods.retain(|pod| {
        pod.metadata
            .as_ref()
            .is_some_and(|own| name.is_match(&own.name) && namespace.is_match(&own.namespace))
    });
    pods.sort_by_key(|pod| -pod.created_at);
    pods.truncate(args.limit().unwrap_or(usize::MAX));
    Ok(pods)
}

fn select_ids(cx: &Cx) -> Result<Vec<String>> {
    Ok(select(cx)
        .context("listing pod sandboxes")?
        .into_iter()
        .map(|pod| pod.id)
        .collect())
}

fn identity(id: &str, metadata: &PodSandboxMetadata) -> String {
    format!(
        "ID: {id}\nName: {}\nUID: {}\nNamespace: {}\n",
        metadata.name, metadata.uid, metadata.namespace
    )
}

pub(crate) fn list(cx: &Cx) -> Result {
    cx.args.labels()?;
    let items = select(cx).context("listing pod sandboxes: list pod sandboxes")?;
    let list = v1::ListPodSandboxResponse { items };
    if let Some(outcome) = output::structured(&cx.args, &|| json::text(&list)) {
        return outcome.context("listing pod sandboxes");
    }
    if cx.args.has("quiet") {
        return print(
            &list
                .items
                .into_iter()
                .map(|pod| pod.id + "\n")
                .collect::<String>(),
        );
    }
    let mut rows = vec!["POD ID\tCREATED\tSTATE\tNAME\tNAMESPACE\tATTEMPT\tRUNTIME".to_owned()];
    let mut verbose = String::new();
    for pod in list.items {
        let state = STATES[pod.state() as usize];
        let runtime = match pod.runtime_handler.as_str() {
            "" => "(default)",
            handler => handler,
        };
        let metadata = pod.metadata.unwrap_or_default();
        verbose += &identity(&pod.id, &metadata);
        if metadata.attempt != 0 {
            verbose += &format!("Attempt: {}\n", metadata.attempt);
        }
        verbose += &format!(
            "Status: {state}\nCreated: {}+0000 UTC\n{}Runtime: {runtime}\n\n",
            output::time(pod.created_at).replace(['T', 'Z'], " "),
            output::metadata(&pod.labels, &pod.annotations)
        );
        let (id, created) = (cx.shorten(&pod.id), age(pod.created_at));
        rows.push(format!(
            "{id}\t{created}\t{state}\t{}\t{}\t{}\t{runtime}",
            metadata.name, metadata.namespace, metadata.attempt
        ));
    }
    print(&if cx.args.has("verbose") {
        verbose
    } else {
        table(&rows)
    })
}

pub(crate) fn inspect(cx: &Cx) -> Result {
    let ids = match &cx.args.rest[..] {
        [] => &select_ids(cx)?,
        ids => ids,
    };
    output::inspect(&cx.args, ids, &|id| details(cx, id)).context("get the status of pod sandboxes")
}

fn details(cx: &Cx, id: &str) -> Result<Details> {
    let request = v1::InspectRequest {
        id: id.into(),
        verbose: !cx.args.has("quiet"),
    };
    let response = cx
        .call(method::POD_SANDBOX_STATUS, &request)
        .context("get pod sandbox status")?;
    let pod = response.status.unwrap_or_default();
    let mut status = json::value(&pod);
    status["createdAt"] = output::time(pod.created_at).into();
    let metadata = pod.metadata.clone().unwrap_or_default();
    let mut table = identity(&pod.id, &metadata);
    table += &format!(
        "Attempt: {}\nStatus: {}\nCreated: {}\n",
        metadata.attempt,
        pod.state().as_str_name(),
        age(pod.created_at)
    );
    if let Some(network) = pod.network {
        table += &format!("IP Addresses: {}\n", network.ip);
    }
    table += &output::metadata(&pod.labels, &pod.annotations);
    Ok(Details {
        status,
        info: response.info,
        table,
    })
}

pub(crate) fn stop(cx: &Cx) -> Result {
    cx.args.rest.first().ok_or(Error::Help)?;
    cx.args.rest.iter().try_for_each(|id| stop_one(cx, id))
}

fn stop_one(cx: &Cx, id: &str) -> Result {
    let context = format!("stopping the pod sandbox {id:?}");
    if id.is_empty() {
        return Err("ID cannot be empty").context(&context);
    }
    cx.call(method::STOP_POD_SANDBOX, &v1::Id { id: id.into() })
        .context(&context)?;
    print(&format!("Stopped sandbox {id}\n"))
}

pub(crate) fn remove(cx: &Cx) -> Result {
    let ids = if cx.args.has("all") {
        &select_ids(cx)?
    } else {
        &cx.args.rest
    };
    output::remove_each(&cx.args, "pods", ids, &|id| {
        let request = v1::InspectRequest {
            id: id.into(),
            verbose: false,
        };
        let response = cx
            .call(method::POD_SANDBOX_STATUS, &request)
            .context(&format!("getting sandbox status of pod {id:?}"))?;
        if response.status.unwrap_or_default().state() == v1::PodSandboxState::SandboxReady {
            if !cx.args.has("force") {
                return Err(format!("pod sandbox {id:?} is running, please stop it first").into());
            }
            stop_one(cx, id)?;
        }
        cx.call(method::REMOVE_POD_SANDBOX, &v1::Id { id: id.into() })
            .context(&format!("removing the pod sandbox {id:?}"))?;
        print(&format!("Removed sandbox {id}\n"))
    })
}
