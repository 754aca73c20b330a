//! An API server in memory, for tests with paused time (`#[tokio::test(start_paused = true)]`).
//!
//! It stores, lists and watches objects, checks versions and honours finalizers. It has no
//! defaults, validation, selectors or grace periods. Nothing uses a socket, so tokio advances the
//! time only when every task is waiting for a timer.

#![forbid(unsafe_code)]

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use component::Clock;
use http::{Method, Request, Response, StatusCode};
use kube_api::object;
use kube_api::resources::Resource;
use kube_client::{Client, Config};
use net::Dialer;
use net::http::{Body, Handler, Incoming, Server};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::Instant;

/// The time at which a test starts, in seconds since the Unix epoch: 2027-01-15T08:00:00Z.
const START_S: i64 = 1_800_000_000;

/// A dialer whose connections lead to `handler`, in memory.
pub fn dialer(handler: Handler) -> Dialer {
    let connect = move || -> net::Stream {
        let (client, server) = tokio::io::duplex(1 << 16);
        let handler = handler.clone();
        tokio::spawn(async move { Server::default().serve(Box::new(server), handler).await });
        Box::new(client)
    };
    Dialer {
        connect: Some(Arc::new(connect)),
        ..Dialer::tcp("fake:80", None)
    }
}

/// Clones share their objects. The helpers for tests use the namespace `default`.
#[derive(Clone)]
pub struct FakeApi {
    start: Instant,
    /// By the kind's plural and the object's key.
    objects: Arc<Mutex<BTreeMap<(String, String), Value>>>,
    /// Each change's plural and watch event. A version is a length of this list.
    history: watch::Sender<Vec<(String, Value)>>,
    /// The end of the paths that fail, and the times of those requests.
    outage: Arc<Mutex<(Option<&'static str>, Vec<Duration>)>>,
}

impl Default for FakeApi {
    fn default() -> Self {
        Self {
            start: Instant::now(),
            objects: Arc::default(),
            history: watch::Sender::default(),
            outage: Arc::default(),
        }
    }
}

impl FakeApi {
    /// A clock that starts at a fixed date and follows the runtime's time.
    pub fn clock(&self) -> Clock {
        Clock::Simulated {
            start_s: START_S,
            start: self.start,
        }
    }

    /// A client whose requests this fake answers.
    pub fn client(&self) -> Client {
        let api = self.clone();
        let handler: Handler = Arc::new(move |request| Box::pin(api.clone().serve(request)));
        Client::new(Config::new(dialer(handler), "test"))
    }

    /// The time since the test started.
    pub fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    /// Lets everything run until `seconds` after the start.
    pub async fn run_until(&self, seconds: f64) {
        tokio::time::sleep_until(self.start + Duration::from_secs_f64(seconds)).await;
    }

    /// Creates an object from the fields of a YAML map in flow style.
    pub fn create(&self, kind: &Resource, name: &str, fields: &str) {
        let mut new = kind.with_type_meta(&yaml(fields));
        new["metadata"]["name"] = json!(name);
        if kind.namespaced {
            object::set_default(&mut new, "metadata.namespace", json!("default"));
        }
        self.insert(&kind.plural, new).expect("a new name");
    }

    /// Merges the fields of a YAML map in flow style into an object.
    pub fn patch(&self, kind: &Resource, name: &str, fields: &str) {
        let mut found = self.get(kind, name).expect("an existing object");
        json_patch::merge(&mut found, &yaml(fields));
        self.store(&kind.plural, found);
    }

    /// The first object of this kind and name, in any namespace.
    pub fn get(&self, kind: &Resource, name: &str) -> Option<Value> {
        self.list(kind)
            .into_iter()
            .find(|found| object::name(found) == name)
    }

    /// The objects of a kind, by name. Generated names sort in the order of creation.
    pub fn list(&self, kind: &Resource) -> Vec<Value> {
        self.items(&kind.plural)
    }

    /// Answers requests whose path ends in `suffix` with status 500; `None` ends that.
    pub fn fail_requests(&self, suffix: Option<&'static str>) {
        self.outage.lock().0 = suffix;
    }

    /// When those requests came.
    pub fn failed_requests(&self) -> Vec<Duration> {
        self.outage.lock().1.clone()
    }

    fn items(&self, plural: &str) -> Vec<Value> {
        let objects = self.objects.lock();
        let found = objects.iter().filter(|(key, _)| key.0 == plural);
        found.map(|(_, object)| object.clone()).collect()
    }

    fn insert(&self, plural: &str, mut new: Value) -> Result<Value, StatusCode> {
        let serial = format!("{:05}", self.history.borrow().len());
        let generated = format!("{}{serial}", object::text(&new, "metadata.generateName"));
        object::set_default(&mut new, "metadata.name", json!(generated));
        new["metadata"]["uid"] = json!(serial);
        new["metadata"]["generation"] = json!(1);
        new["metadata"]["creationTimestamp"] = json!(self.clock().rfc3339());
        let key = (plural.to_owned(), object::key(&new));
        if self.objects.lock().contains_key(&key) {
            return Err(StatusCode::CONFLICT);
        }
        Ok(self.store(plural, new))
    }

    /// Writes an object, or removes it if it is being deleted and has no finalizers.
    fn store(&self, plural: &str, mut new: Value) -> Value {
        let version = self.history.borrow().len() + 1;
        new["metadata"]["resourceVersion"] = json!(version.to_string());
        let (key, mut objects) = ((plural.to_owned(), object::key(&new)), self.objects.lock());
        let kind =
            if object::is_deleting(&new) && object::list(&new, "metadata.finalizers").is_empty() {
                objects.remove(&key);
                "DELETED"
            } else {
                objects
                    .insert(key, new.clone())
                    .map_or("ADDED", |_| "MODIFIED")
            };
        let event = json!({"type": kind, "object": new});
        self.history
            .send_modify(|history| history.push((plural.to_owned(), event)));
        new
    }

    async fn serve(self, request: Request<Incoming>) -> Response<Body> {
        let (head, body) = request.into_parts();
        let body = net::http::read(body, usize::MAX).await.expect("a body");
        let body = serde_json::from_slice(&body).unwrap_or_default();
        let target = Target::parse(head.uri.path());
        if let Some((_, version)) = head
            .uri
            .query()
            .and_then(|query| query.split_once("resourceVersion="))
        {
            return Response::new(self.watch(target.plural, version.parse().expect("a version")));
        }
        let outcome = match &mut *self.outage.lock() {
            (Some(suffix), times) if head.uri.path().ends_with(*suffix) => {
                times.push(self.elapsed());
                Err(StatusCode::INTERNAL_SERVER_ERROR)
            }
            _ => self.handle(&head.method, &target, body),
        };
        let mut response = Response::new(Body::empty());
        match outcome {
            Ok(object) => *response.body_mut() = object.to_string().into(),
            Err(code) => *response.status_mut() = code,
        }
        response
    }

    fn handle(
        &self,
        method: &Method,
        target: &Target<'_>,
        mut body: Value,
    ) -> Result<Value, StatusCode> {
        let Target {
            plural,
            namespace,
            name,
        } = *target;
        if name.is_empty() && method == Method::GET {
            let version = self.history.borrow().len().to_string();
            return Ok(
                json!({"metadata": {"resourceVersion": version}, "items": self.items(plural)}),
            );
        }
        if name.is_empty() {
            body["metadata"]["namespace"] = json!(namespace);
            return self.insert(plural, body);
        }
        let is_target =
            |found: &Value| (object::namespace(found), object::name(found)) == (namespace, name);
        let mut found = self
            .items(plural)
            .into_iter()
            .find(is_target)
            .ok_or(StatusCode::NOT_FOUND)?;
        if !["", object::resource_version(&found)].contains(&object::resource_version(&body)) {
            return Err(StatusCode::CONFLICT);
        }
        match *method {
            Method::GET => return Ok(found),
            Method::PUT => found = body,
            Method::PATCH => json_patch::merge(&mut found, &body),
            Method::DELETE => {
                found["metadata"]["deletionTimestamp"] = json!(self.clock().rfc3339())
            }
            _ if body["kind"] == "Binding" => {
                found["spec"]["nodeName"] = body["target"]["name"].take()
            }
            _ => return Err(StatusCode::METHOD_NOT_ALLOWED),
        }
        Ok(self.store(plural, found))
    }

    fn watch(&self, plural: &str, version: usize) -> Body {
        let start = (self.history.subscribe(), plural.to_owned(), version);
        Body::from_stream(futures_util::stream::unfold(
            start,
            |(mut history, plural, seen)| async move {
                let all = history.wait_for(|all| all.len() > seen).await.ok()?;
                let new = all[seen..].iter().filter(|change| change.0 == plural);
                let lines: String = new.map(|(_, event)| format!("{event}\n")).collect();
                let seen = all.len();
                drop(all);
                Some((Ok::<_, Infallible>(lines), (history, plural, seen)))
            },
        ))
    }
}

/// What a path names. A subresource counts as its object.
struct Target<'a> {
    plural: &'a str,
    namespace: &'a str,
    name: &'a str,
}

impl<'a> Target<'a> {
    fn parse(path: &'a str) -> Self {
        let prefix = if path.starts_with("/api/") { 3 } else { 4 };
        let parts = Vec::from_iter(path.split('/').skip(prefix));
        let (namespace, rest) = match &parts[..] {
            ["namespaces", namespace, rest @ ..] if !rest.is_empty() => (*namespace, rest),
            rest => ("", rest),
        };
        Self {
            plural: rest[0],
            namespace,
            name: rest.get(1).unwrap_or(&""),
        }
    }
}

fn yaml(fields: &str) -> Value {
    go::yaml::parse_one(&format!("{{{fields}}}")).expect("valid YAML")
}
