//! Back-offs, deadlines and evictions: the real sync loop and Pod worker against a fake API server and a fake
//! runtime, with paused time.

mod eviction;
mod fake_runtime;
mod idle;

use std::sync::Arc;

use kube_api::object::{list, text};
use kube_api::resources::PODS;
use kube_testkit::FakeApi;
use tempfile::TempDir;
use tokio::sync::watch;

use crate::config::{Config, Flags};
use crate::{context::Context, events::Recorder, paths::Paths, pods::Pods};
use fake_runtime::FakeRuntime;

const WAITING: &str = "state.waiting.reason";

/// A node with one Pod, whose container runs for each of `lifetimes_s` in turn, and then forever.
struct Node {
    api: FakeApi,
    context: Arc<Context>,
    runtime: FakeRuntime,
    root: TempDir,
}

impl Node {
    fn start(image: &str, spec: &str, lifetimes_s: &[u64]) -> Self {
        Self::with_flags("", image, spec, lifetimes_s)
    }

    fn with_flags(flags: &str, image: &str, spec: &str, lifetimes_s: &[u64]) -> Self {
        let (api, root) = (FakeApi::default(), TempDir::new().unwrap());
        let runtime = FakeRuntime::new(api.clone(), lifetimes_s);
        let spec = format!("spec: {{containers: [{{name: c, image: {image}}}], {spec}}}");
        api.create(&PODS, "pod", &spec);
        let words = flags.split_whitespace().chain(["--resolv-conf="]);
        let flags = Flags::parse(&Vec::from_iter(words.map(String::from))).unwrap();
        let config = Config::from_flags(&flags, "node").unwrap();
        let paths = Paths::new(root.path(), &config);
        // With its sender gone, the health would seem to change all the time.
        let (health_sender, health) = watch::channel(Default::default());
        let context = Arc::new(Context {
            resources: crate::startup::prepare(&config, &paths).unwrap(),
            config,
            clock: api.clock(),
            paths,
            client: api.client(),
            runtime: runtime.client(),
            recorder: Recorder::new(api.client(), api.clock(), "node"),
            health,
            services: watch::channel(Some(Vec::new())).1,
        });
        let own = context.clone();
        tokio::spawn(async move {
            let _open = health_sender;
            crate::kubelet::run(own, Pods::default(), Vec::new()).await;
        });
        Self {
            api,
            context,
            runtime,
            root,
        }
    }

    /// A field of the container's status in the API, `seconds` after the start.
    async fn container_at(&self, seconds: f64, path: &str) -> String {
        self.api.run_until(seconds).await;
        text(
            &self.api.list(&PODS)[0]["status"]["containerStatuses"][0],
            path,
        )
        .to_owned()
    }

    /// Sets the container's memory. Returns its request as allocated, its limit as applied, its
    /// restarts and the reasons of the resize conditions, a second later.
    async fn resize(&self, request: &str, limit: &str, policy: &str) -> String {
        let container = format!(
            "{{name: c, image: present, resizePolicy: [{{resourceName: memory, restartPolicy: {policy}}}], \
             resources: {{requests: {{memory: {request}}}, limits: {{memory: {limit}}}}}}}"
        );
        let spec = format!("spec: {{containers: [{container}]}}");
        self.api.patch(&PODS, "pod", &spec);
        let later = self.api.elapsed().as_secs_f64() + 1.0;
        let allocated = self.container_at(later, "allocatedResources.memory").await;
        let applied = self.container_at(later, "resources.limits.memory").await;
        let status = &self.api.list(&PODS)[0]["status"];
        let restarts = &status["containerStatuses"][0]["restartCount"];
        let reasons: String = (list(status, "conditions").iter())
            .filter(|one| text(one, "type").starts_with("PodResize"))
            .map(|one| format!(" {}", text(one, "reason")))
            .collect();
        format!("{allocated} {applied} {restarts}{reasons}")
    }
}

#[tokio::test(start_paused = true)]
async fn a_running_container_is_resized_as_far_as_possible() {
    let node = Node::start("present", "", &[]);
    node.api.run_until(1.0).await;
    // The container uses 8Mi.
    for (request, limit, policy, expected) in [
        ("1Mi", "20Mi", "NotRequired", "1Mi 20Mi 0"),
        ("2Mi", "4Mi", "NotRequired", "2Mi 20Mi 0 Error"),
        ("2Mi", "10Mi", "NotRequired", "2Mi 10Mi 0"),
        ("1Pi", "1Pi", "NotRequired", "2Mi 10Mi 0 Deferred"),
        ("2Mi", "10Mi", "NotRequired", "2Mi 10Mi 0"),
        ("2Mi", "4Mi", "RestartContainer", "2Mi 4Mi 1"),
        ("3Mi", "4Mi", "RestartContainer", "3Mi 4Mi 2"),
    ] {
        assert_eq!(node.resize(request, limit, policy).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_crashing_container_restarts_with_back_off() {
    let node = Node::start("present", "", &[2; 8]);
    // The second run ends after 4 s.
    assert_eq!(
        node.container_at(4.5, "state.terminated.reason").await,
        "Error"
    );
    assert_eq!(node.container_at(5.5, WAITING).await, "CrashLoopBackOff");
    assert_eq!(node.container_at(14.5, WAITING).await, "");
    node.api.run_until(1000.0).await;
    assert_eq!(
        node.runtime.restart_delays_s(),
        [0, 10, 20, 40, 80, 160, 300, 300]
    );
}

#[tokio::test(start_paused = true)]
async fn a_lost_runtime_is_down_and_later_fails_the_pleg_check() {
    let (sender, health) = watch::channel(crate::runtime::Health::default());
    let (client, clock) = (cri::Client::new("/absent"), FakeApi::default().clock());
    tokio::spawn(crate::runtime::monitor(client, clock, sender));
    for (seconds, expected) in [
        (170, "container runtime is down"),
        (
            20,
            "[container runtime is down, PLEG is not healthy: pleg was last seen active 3m",
        ),
    ] {
        tokio::time::sleep(std::time::Duration::from_secs(seconds)).await;
        let problem = health.borrow().problem().unwrap();
        assert!(problem.starts_with(expected), "{problem}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_of_over_ten_minutes_resets_the_back_off() {
    let node = Node::start("present", "", &[2, 2, 599, 601, 2]);
    node.api.run_until(1300.0).await;
    assert_eq!(node.runtime.restart_delays_s(), [0, 10, 20, 0, 10]);
}

#[tokio::test(start_paused = true)]
async fn a_failed_pull_is_retried_with_back_off() {
    let node = Node::start("missing", "", &[]);
    assert_eq!(node.container_at(0.5, WAITING).await, "ErrImagePull");
    assert_eq!(node.container_at(9.5, WAITING).await, "ImagePullBackOff");
    assert_eq!(node.container_at(10.5, WAITING).await, "ErrImagePull");
    node.api.run_until(200.0).await;
    assert_eq!(node.runtime.pull_times_s(), [0, 10, 30, 70, 150]);
}

#[tokio::test(start_paused = true)]
async fn a_pod_fails_at_its_active_deadline() {
    let node = Node::start("present", "activeDeadlineSeconds: 35", &[]);
    assert_eq!(
        node.container_at(34.5, "state.running.startedAt").await,
        "2027-01-15T08:00:00Z"
    );
    assert_eq!(
        node.container_at(35.5, "state.terminated.finishedAt").await,
        "2027-01-15T08:00:35Z"
    );
    let status = &node.api.list(&PODS)[0]["status"];
    assert_eq!(
        [&status["phase"], &status["reason"]],
        ["Failed", "DeadlineExceeded"]
    );
}
