//! The grader process, which runs the probes inside the lab's network.

use kube_api::resources;
use std::{
    ffi::OsString,
    io::{self, Read, Write},
    net::Ipv4Addr,
    process::ExitCode,
    time::{Duration, SystemTime},
};

use changes::Snapshot;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use sandbox::Sandbox;

use crate::{
    inspect,
    live::{Api, Etcd, Found, Identity},
    node::Node,
    observer::Observer,
    probe::{ProbeContext, SETTLE_TIMEOUT, uid},
    probes,
    request::{Baseline, GradeRequest, GraderMessage},
    retry_budget::RetryBudget,
    state,
    suspend::Step,
    verdict::Outcome,
};

/// Limits this process's memory and processor time, because it reads what a stranger wrote.
///
/// # Errors
/// The kernel refused.
pub fn limit_resources(memory_bytes: u64, processor_seconds: u64) -> nix::Result<()> {
    for (resource, limit) in [
        (Resource::RLIMIT_CPU, processor_seconds),
        (Resource::RLIMIT_DATA, memory_bytes),
        (Resource::RLIMIT_CORE, 0),
    ] {
        let limit = limit.min(getrlimit(resource)?.1);
        setrlimit(resource, limit, limit)?;
    }
    Ok(())
}

/// The entry point: reads a `GradeRequest` from standard input and writes `GraderMessage`s to standard
/// output, as lines of JSON. With [`inspect::ARGUMENT`], it answers an inspector's queries instead.
pub fn run(args: Vec<OsString>) -> ExitCode {
    if args.get(1).is_some_and(|word| word == inspect::ARGUMENT) {
        return inspect::run_worker();
    }
    let answer = match read_request() {
        Ok(request) => handle(&request),
        Err(error) => GraderMessage::Error(format!("the grader could not read its input: {error}")),
    };
    match serde_json::to_writer(io::stdout().lock(), &answer) {
        Ok(()) => ExitCode::SUCCESS,
        Err(_) => ExitCode::FAILURE,
    }
}

fn read_request() -> Result<GradeRequest, String> {
    let mut text = String::new();
    io::stdin()
        .read_to_string(&mut text)
        .map_err(|error| error.to_string())?;
    serde_json::from_str(&text).map_err(|error| error.to_string())
}

fn handle(request: &GradeRequest) -> GraderMessage {
    if let Err(error) = limit_resources(4 << 30, 120) {
        return GraderMessage::Error(format!("the grader could not set its limits: {error}"));
    }
    let sandbox = match Sandbox::attach(&request.sandbox_dir) {
        Ok(Some(sandbox)) => sandbox,
        Ok(None) => return GraderMessage::Error("the lab is not running".into()),
        Err(error) => return GraderMessage::Error(error.to_string()),
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    match runtime {
        Ok(runtime) => runtime.block_on(execute(request, &sandbox)),
        Err(error) => GraderMessage::Error(error.to_string()),
    }
}

/// Reports which check is running. Write errors only mean that nobody is listening.
fn report_progress(check: usize) {
    if let Ok(mut line) = serde_json::to_vec(&GraderMessage::Checking(check)) {
        line.push(b'\n');
        let mut out = io::stdout().lock();
        let _ = out.write_all(&line).and_then(|()| out.flush());
    }
}

/// Records the initial state, or runs the checks.
async fn execute(request: &GradeRequest, sandbox: &Sandbox) -> GraderMessage {
    let clients = Etcd::new(&request.certificates)
        .and_then(|etcd| Ok((etcd, Api::new(&request.certificates, Ipv4Addr::LOCALHOST)?)));
    let (etcd, mut api) = match clients {
        Ok((etcd, api)) => (etcd, choose_server(request, api).await),
        Err(reason) => return GraderMessage::Error(reason),
    };
    let baseline = match &request.baseline {
        Some(baseline) => for_this_cluster(baseline, request, &api).await,
        None => match current_baseline(request, &etcd, &api).await {
            Ok(baseline) => baseline,
            Err(reason) => return GraderMessage::Error(reason),
        },
    };
    api.substitutes.clone_from(&request.substitutes);
    let context = ProbeContext {
        node: Node { sandbox, name: "" },
        addresses: &request.addresses,
        address: api.address(),
        has_kubernetes: !request.control_planes.is_empty(),
        baseline: &baseline,
        now: &Snapshot::default(),
        etcd: &etcd,
        api: &api,
        retry_budget: &RetryBudget::default(),
        certificates: &request.certificates,
        ran: None,
    };
    match (&request.step, &request.baseline) {
        (Some(step), _) => take_step(step, request, Observer(&context)).await,
        (None, Some(_)) => GraderMessage::Outcomes(run_checks(request, &context).await),
        (None, None) => GraderMessage::Baseline(Box::new(Baseline {
            before_faults: snapshot(request, &context).await,
            ..baseline
        })),
    }
}

async fn snapshot(request: &GradeRequest, context: &ProbeContext<'_>) -> Snapshot {
    let mut snapshot = request.read_on_nodes.clone();
    state::complete(&mut snapshot, &request.sources, context, Duration::ZERO).await;
    snapshot
}

async fn run_checks(request: &GradeRequest, lab: &ProbeContext<'_>) -> Vec<Outcome> {
    let (mut outcomes, mut now) = (Vec::new(), request.read_on_nodes.clone());
    for (at, check) in request.checks.iter().enumerate() {
        report_progress(at);
        let mut context = ProbeContext {
            node: Node {
                sandbox: lab.node.sandbox,
                name: &check.node,
            },
            address: *request.addresses.get(&check.node).unwrap_or(&lab.address),
            ran: request.ran.get(at).and_then(Option::as_ref),
            ..*lab
        };
        state::complete(
            &mut now,
            &probes::sources_for(check),
            &context,
            SETTLE_TIMEOUT,
        )
        .await;
        context.now = &now;
        outcomes.push(probes::run(check, &context).await);
    }
    outcomes
}

/// The client of the first API server that is ready, or else of the first.
async fn choose_server(request: &GradeRequest, api: Api) -> Api {
    let addresses = request.control_planes.iter();
    let addresses = addresses.filter_map(|name| request.addresses.get(name));
    let servers: Vec<Api> = addresses.map(|one| api.with_address(*one)).collect();
    for server in servers.iter().filter(|_| servers.len() > 1) {
        if server.ready().await.is_ok() {
            return server.clone();
        }
    }
    servers.into_iter().next().unwrap_or(api)
}

/// In a cluster that was created after the lab started, nothing is as the setup left it. Its
/// revisions begin anew, so the original number would vouch for the learner's own writes.
async fn for_this_cluster(baseline: &Baseline, request: &GradeRequest, api: &Api) -> Baseline {
    let mut baseline = baseline.clone();
    if request.has_new_ca {
        let current = kube_system_uid(api).await.unwrap_or_default();
        if current != baseline.kube_system_uid {
            (baseline.kube_system_uid, baseline.revision) = (current, 0);
        }
    }
    baseline
}

async fn kube_system_uid(api: &Api) -> Result<String, String> {
    let path = resources::NAMESPACES.path("", "kube-system");
    match api.get(&path).await? {
        Found::Object(object) => Ok(uid(&object)),
        Found::Missing => Err("the namespace kube-system does not exist".into()),
    }
}

async fn take_step(step: &Step, request: &GradeRequest, observer: Observer<'_>) -> GraderMessage {
    match step {
        Step::Snapshot => GraderMessage::Snapshot(snapshot(request, observer.0).await),
        Step::Leave => GraderMessage::Left(observer.checkpoint(&request.checks).await),
        Step::Resume { left, booted_at } => {
            GraderMessage::Resumed(observer.settle(left.as_deref(), *booted_at).await)
        }
    }
}

/// The state of the most up-to-date member of the original cluster. Some members may lag, or have
/// been stopped by the setup. `None` if the lab starts without members.
async fn most_advanced_member(
    request: &GradeRequest,
    etcd: &Etcd,
) -> Result<Option<Identity>, String> {
    let (mut furthest, mut last_error) = (None::<Identity>, None);
    for name in &request.members {
        let address = request.addresses.get(name);
        let address = *address.unwrap_or(&Ipv4Addr::LOCALHOST);
        match (etcd.identity(address).await, &furthest) {
            (Ok(one), Some(known)) if !one.is_ahead_of(known) => {}
            (Ok(one), _) => furthest = Some(one),
            (Err(reason), _) => last_error = Some(reason),
        }
    }
    match (furthest, last_error) {
        (None, Some(reason)) => Err(reason),
        (furthest, _) => Ok(furthest),
    }
}

async fn current_baseline(
    request: &GradeRequest,
    etcd: &Etcd,
    api: &Api,
) -> Result<Baseline, String> {
    let mut baseline = Baseline {
        recorded_at: Some(SystemTime::now()),
        ..Baseline::default()
    };
    let known = RetryBudget::default()
        .retry(SETTLE_TIMEOUT, async || {
            most_advanced_member(request, etcd).await
        })
        .await?;
    if let Some(identity) = known {
        baseline.etcd_cluster_id = identity.cluster_id;
        baseline.revision = identity.revision;
        baseline.raft_term = identity.raft_term;
        baseline.leader = identity
            .members
            .iter()
            .find(|member| member.id == identity.leader)
            .map(|member| member.name.clone())
            .unwrap_or_default();
        for member in identity.members {
            baseline.etcd_member_ids.insert(member.name, member.id);
        }
    }
    if request.is_initialized {
        baseline.kube_system_uid = kube_system_uid(api).await?;
    }
    Ok(baseline)
}
