//! Watches: a stream of events, one JSON document per line or one protobuf message per frame.
//!
//! Each watch reads the cache's history at its own pace, so it either gets every event or is told
//! that its resource version has expired.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kube_api::resources::{PODS, Resource};
use kube_api::{object, protobuf};
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;

use super::list_options::ListOptions;
use super::{Body, Context, HandlerResult, json_response};
use crate::cache::Event;
use crate::cached::{Cached, NODE_NAME};
use crate::conversion::cached_to_served;
use crate::request::{Format, Representation};
use crate::status::Failure;

const BOOKMARK_INTERVAL: Duration = Duration::from_secs(60);
/// The last bookmark is sent this long before the watch times out.
const LAST_BOOKMARK_MARGIN: Duration = Duration::from_secs(2);

struct Watcher {
    context: Context,
    resource: Arc<Resource>,
    options: ListOptions,
    /// All events up to this revision have been sent.
    revision: i64,
    deadline: Instant,
    columns_sent: bool,
    out: mpsc::Sender<Bytes>,
}

pub(crate) async fn watch(context: &Context, resource: &Arc<Resource>) -> HandlerResult {
    let options = ListOptions::parse(context, resource)?;
    if context.accept.format == Format::Yaml {
        let streams =
            "application/json;stream=watch, application/vnd.kubernetes.protobuf;stream=watch";
        return Err(Failure::unsupported_media(406, "NotAcceptable", streams));
    }
    let since = super::options::resource_version(&options.version)?;
    let cache = match options.version.as_str() {
        "" => context.app.synced_cache(resource).await?,
        _ => context.app.cache_at(resource, 0).await.map_err(|_| {
            Failure::new(429, "TooManyRequests", "storage is (re)initializing")
                .with_details(json!({"retryAfterSeconds": 1}))
        })?,
    };
    let deadline = Instant::now()
        + Duration::from_secs(match options.timeout_seconds {
            0 => 1800 + u64::from(component::random::<1>()[0]) * 7,
            seconds => seconds,
        });
    let initial = options.send_initial_events.unwrap_or(since == 0);
    let (out, lines) = mpsc::channel(4);
    let mut watcher = Watcher {
        context: context.clone(),
        resource: Arc::clone(resource),
        options,
        revision: if since == 0 { cache.revision() } else { since },
        deadline,
        columns_sent: false,
        out: out.clone(),
    };
    let (app, resource) = (Arc::clone(&context.app), Arc::clone(resource));
    tokio::spawn(async move {
        let mut stopping = app.stopping.subscribe();
        let work = async {
            let Err(failure) = watcher.run(initial).await;
            watcher.send("ERROR", &failure.to_value()).await;
        };
        // The stream simply ends; clients start another watch.
        tokio::select! {
            () = work => {}
            () = sleep_until(deadline) => {}
            () = out.closed() => {}
            () = app.kinds.wait_until_removed(&resource) => {}
            _ = stopping.changed() => {}
        }
    });
    let lines = ReceiverStream::new(lines).map(Ok::<_, std::convert::Infallible>);
    let mut response = json_response(200, &Value::Null).map(|_| Body::from_stream(lines));
    if context.accept.format == Format::Protobuf {
        let media = "application/vnd.kubernetes.protobuf;stream=watch";
        let media = http::HeaderValue::from_static(media);
        response.headers_mut().insert("content-type", media);
    }
    Ok(response)
}

impl Watcher {
    async fn run(&mut self, initial: bool) -> Result<std::convert::Infallible, Failure> {
        let cache = self.context.app.cache(&self.resource);
        if initial {
            self.context
                .app
                .cache_at(&self.resource, self.revision)
                .await?;
            let prefix = self.resource.key_prefix(&self.context.info.namespace);
            let mut listed = cache.list_cached(&prefix);
            cached_to_served(&self.context.app, &self.resource, &mut listed.items).await?;
            for object in listed.items {
                if self.options.matches(&object) {
                    self.emit_cached("ADDED", &object).await?;
                }
            }
            self.revision = listed.revision;
            self.bookmark(json!({"annotations": {"k8s.io/initial-events-end": "true"}}))
                .await?;
        }
        let node = self.options.fields.required_value(NODE_NAME);
        let node = node.filter(|_| self.resource.is(&PODS)).map(String::from);
        let mut progress = match &node {
            Some(node) => cache.subscribe_to_node(node),
            None => cache.subscribe(),
        };
        let mut bookmark = self.next_bookmark();
        loop {
            let found = cache.events_after(self.revision, node.as_deref());
            let (events, reached) = found.map_err(|oldest| {
                Failure::expired(format!(
                    "too old resource version: {} ({oldest})",
                    self.revision
                ))
            })?;
            for event in events {
                self.event(&event).await?;
            }
            self.revision = self.revision.max(reached);
            if Instant::now() >= bookmark {
                self.bookmark(json!({})).await?;
                bookmark = self.next_bookmark();
            }
            let _ = tokio::time::timeout_at(bookmark, progress.changed()).await;
        }
    }

    fn next_bookmark(&self) -> Instant {
        let now = Instant::now();
        let until_last = (self.deadline - now).checked_sub(LAST_BOOKMARK_MARGIN);
        now + until_last.map_or(BOOKMARK_INTERVAL, |wait| wait.min(BOOKMARK_INTERVAL))
    }

    async fn send(&self, kind: &str, object: &Value) {
        let event = match self.context.accept.format {
            Format::Protobuf => match protobuf::encode(object) {
                Some(encoded) => protobuf::watch_frame(kind, &encoded.bytes),
                // Someone put an object of another kind into etcd.
                None => return,
            },
            _ => format!("{{\"type\":\"{kind}\",\"object\":{object}}}\n").into_bytes(),
        };
        // If the client is gone, the task notices and ends.
        let _ = self.out.send(event.into()).await;
    }

    async fn emit(&mut self, kind: &str, object: &Value) -> Result<(), Failure> {
        let mut shown = self.context.present(&self.resource, object)?;
        let is_table = matches!(self.context.accept.shape, Representation::Table(_));
        if is_table && std::mem::replace(&mut self.columns_sent, true) {
            shown["columnDefinitions"] = Value::Null;
        }
        self.send(kind, &shown).await;
        Ok(())
    }

    async fn emit_cached(&mut self, kind: &str, object: &Cached) -> Result<(), Failure> {
        if let Cached::Packed(packed) = object
            && self.context.accept.format == Format::Json
            && self.context.wants_as_stored(&self.resource)
        {
            let line = format!("{{\"type\":\"{kind}\",\"object\":{}}}\n", packed.json());
            let _ = self.out.send(line.into()).await;
            return Ok(());
        }
        self.emit(kind, &object.value()).await
    }

    /// An object that enters or leaves the selection is added or deleted for this watch.
    async fn event(&mut self, event: &Event) -> Result<(), Failure> {
        let namespace = &self.context.info.namespace;
        let everywhere = namespace.is_empty() || !self.resource.namespaced;
        let mut states = [&event.before, &event.after].map(|state| {
            let is_here = |object: &&Cached| everywhere || object.namespace() == namespace;
            state.as_ref().filter(is_here).cloned()
        });
        for state in &mut states {
            cached_to_served(&self.context.app, &self.resource, state.as_mut_slice()).await?;
        }
        let selected = |object: &&Cached| self.options.matches(object);
        let states = states
            .each_ref()
            .map(|state| state.as_ref().filter(selected));
        match states {
            [None, None] => Ok(()),
            [None, Some(after)] => self.emit_cached("ADDED", after).await,
            [Some(_), Some(after)] => self.emit_cached("MODIFIED", after).await,
            [Some(before), None] => {
                let mut last = Arc::unwrap_or_clone(before.value());
                object::set(
                    &mut last,
                    "metadata.resourceVersion",
                    event.revision.to_string().into(),
                );
                self.emit("DELETED", &last).await
            }
        }
    }

    async fn bookmark(&mut self, mut metadata: Value) -> Result<(), Failure> {
        if !self.context.query.is_true("allowWatchBookmarks") {
            return Ok(());
        }
        metadata["resourceVersion"] = self.revision.to_string().into();
        let mut object = self.resource.to_stored(self.resource.empty_object());
        object["metadata"] = metadata;
        self.emit("BOOKMARK", &object).await
    }
}
