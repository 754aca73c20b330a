//! GET of an object and of a list.
//!
//! As in Kubernetes 1.37 (`storage/cacher`), the latest state of a list comes from the watch cache,
//! and that of a single object from etcd. Earlier states come from etcd.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as B64;
use kube_api::object;
use kube_api::resources::Resource;
use serde_json::{Value, json};

use super::codec::Document;
use super::list_options::ListOptions;
use super::options::resource_version;
use super::{Context, HandlerResult};
use crate::app::App;
use crate::cache::Cache;
use crate::cached::Cached;
use crate::conversion;
use crate::etcd::EtcdError;
use crate::status::Failure;

const TOKEN_VERSION: &str = "meta.k8s.io/v1";
/// The revision in a token that continues with the latest state.
const LATEST: i64 = -1;
/// How many objects are read from etcd at once.
const BATCH_SIZE: i64 = 500;

pub(crate) async fn get(context: &Context, resource: &Resource) -> HandlerResult {
    let (app, namespace, name) = (&context.app, &context.info.namespace, &context.info.name);
    if context.query.is_true("export") {
        return Err(Failure::bad_request(
            "the export parameter, deprecated since v1.14, is no longer supported",
        ));
    }
    let found = match context.query.get("resourceVersion") {
        Some(version) => {
            let cache = app.cache_at(resource, resource_version(version)?).await?;
            cache.get(&resource.key(namespace, name))
        }
        None => app
            .read(resource, namespace, name)
            .await?
            .map(|found| Arc::new(found.0)),
    };
    let object = found.ok_or_else(|| Failure::not_found(resource, name))?;
    let object = conversion::to_served(app, resource, &object).await?;
    super::view::check_scale(context, resource, &object)?;
    context.object(resource, 200, &object)
}

pub(crate) async fn list(context: &Context, resource: &Resource) -> HandlerResult {
    let (items, metadata) = select(context, resource).await?;
    context.list(resource, &items, metadata)
}

/// The objects that a request's list options select, and the metadata of their list.
pub(crate) async fn select(
    context: &Context,
    resource: &Resource,
) -> Result<(Vec<Cached>, Value), Failure> {
    let app = &context.app;
    let mut page = Page {
        options: ListOptions::parse(context, resource)?,
        prefix: resource.key_prefix(&context.info.namespace),
        items: Vec::new(),
        revision: 0,
        remaining: 0,
    };
    let ListOptions {
        version,
        matching,
        token,
        limit,
        ..
    } = &page.options;
    let wanted = resource_version(version)
        .map_err(|error| Failure::bad_request(format!("invalid resource version: {error}")))?;
    let exact = matching == "Exact" || matching.is_empty() && *limit > 0 && wanted > 0;
    if !token.is_empty() {
        let (revision, start) = read_token(token).map_err(|why| {
            Failure::bad_request(format!(
                "invalid continue token: continue key is not valid: {why}"
            ))
        })?;
        if wanted != 0 {
            return Err(Failure::bad_request(
                "specifying resource version is not allowed when using continue",
            ));
        }
        page.read_etcd(context, resource, revision.max(0), &start)
            .await?;
    } else if exact {
        page.read_etcd(context, resource, wanted, "").await?;
    } else if version.is_empty() {
        match app.synced_cache(resource).await {
            Ok(cache) => page.read_cache(app, resource, &cache).await?,
            Err(timeout) if timeout.code == 504 => page.read_etcd(context, resource, 0, "").await?,
            Err(other) => return Err(other),
        }
    } else {
        if wanted == 0 {
            page.options.limit = 0;
        }
        let cache = app.cache_at(resource, wanted).await?;
        page.read_cache(app, resource, &cache).await?;
    }
    let metadata = page.metadata(resource);
    Ok((page.items, metadata))
}

struct Page {
    options: ListOptions,
    prefix: String,
    items: Vec<Cached>,
    revision: i64,
    /// How many objects follow the last item, selected or not.
    remaining: usize,
}

impl Page {
    fn is_full(&self) -> bool {
        self.options.limit > 0 && self.items.len() == self.options.limit
    }

    /// Considers the next object; `None` stands for one that can't be decoded.
    fn offer(&mut self, object: Option<Cached>) {
        if !self.is_full() {
            self.remaining = self.remaining.saturating_sub(1);
            self.items
                .extend(object.filter(|object| self.options.matches(object)));
        }
    }

    async fn read_cache(
        &mut self,
        app: &App,
        resource: &Resource,
        cache: &Cache,
    ) -> Result<(), Failure> {
        let mut listed = cache.list_cached(&self.prefix);
        conversion::cached_to_served(app, resource, &mut listed.items).await?;
        (self.revision, self.remaining) = (listed.revision, listed.items.len());
        for object in listed.items {
            self.offer(Some(object));
        }
        Ok(())
    }

    /// Reads at `revision` (0: the latest), from the key `start` below the prefix.
    async fn read_etcd(
        &mut self,
        context: &Context,
        resource: &Resource,
        revision: i64,
        start: &str,
    ) -> Result<(), Failure> {
        let etcd = &context.app.etcd;
        let mut key = format!("{}{start}", self.prefix);
        self.revision = revision;
        loop {
            let batch = match etcd
                .list(&self.prefix, &key, BATCH_SIZE, self.revision)
                .await
            {
                Err(EtcdError::Compacted) => return Err(expired(start)),
                Err(EtcdError::FutureRevision) => {
                    return Err(Failure::future_version(
                        revision,
                        etcd.revision(&self.prefix).await?,
                    ));
                }
                other => other?,
            };
            if self.revision == 0 {
                self.revision = batch.revision;
            }
            self.remaining = batch.count.try_into().unwrap_or(0);
            for pair in &batch.items {
                if self.is_full() {
                    return Ok(());
                }
                let mut object = crate::cache::decode(pair).map(Arc::new);
                conversion::all_to_served(&context.app, resource, object.as_mut_slice()).await?;
                self.offer(object.map(Cached::Parsed));
                key = format!("{}\0", String::from_utf8_lossy(&pair.key));
            }
            if !batch.more || self.is_full() {
                return Ok(());
            }
        }
    }

    fn metadata(&self, resource: &Resource) -> Value {
        let mut metadata = json!({"resourceVersion": self.revision.to_string()});
        let Some(last) = self.items.last().filter(|_| self.remaining > 0) else {
            return metadata;
        };
        let key = resource.key(last.namespace(), last.name());
        let key = key.strip_prefix(&self.prefix).unwrap_or(&key);
        if self.options.fields.required_value("metadata.name") != Some(key) {
            metadata["continue"] = token(self.revision, &format!("{key}\0")).into();
        }
        if self.options.labels.is_everything() && self.options.fields.terms.is_empty() {
            metadata["remainingItemCount"] = self.remaining.into();
        }
        metadata
    }
}

fn token(revision: i64, start: &str) -> String {
    B64.encode(json!({"v": TOKEN_VERSION, "rv": revision, "start": start}).to_string())
}

/// The revision and the first key of a token.
fn read_token(token: &str) -> Result<(i64, String), String> {
    let bytes = B64.decode(token).map_err(|error| {
        let at = match error {
            base64::DecodeError::InvalidByte(at, _) => at,
            _ => token.len() - 1,
        };
        format!("illegal base64 data at input byte {at}")
    })?;
    let token = Document::json(&bytes, &[])?.value;
    let start = object::text(&token, "start");
    let key = start.strip_prefix('/').unwrap_or(start);
    match (
        object::text(&token, "v"),
        object::int(&token, "rv").unwrap_or(0),
    ) {
        (other, _) if other != TOKEN_VERSION => Err(format!(
            "server does not recognize this encoded version {other}"
        )),
        (_, 0) => Err(format!(
            "incorrect encoded start resourceVersion (version {TOKEN_VERSION})"
        )),
        _ if start.is_empty() => Err(format!("encoded start key empty (version {TOKEN_VERSION})")),
        _ if key.split('/').any(|part| matches!(part, "" | "." | "..")) => Err(start.to_owned()),
        (_, revision) => Ok((revision, key.to_owned())),
    }
}

/// The error for a compacted revision. After the first page, it offers a way to go on.
fn expired(start: &str) -> Failure {
    if start.is_empty() {
        return EtcdError::Compacted.into();
    }
    let message = "The provided continue parameter is too old to display a consistent list result. \
        You can start a new list without the continue parameter, or use the continue token in this \
        response to retrieve the remainder of the results. Continuing with the provided token \
        results in an inconsistent list - objects that were created, modified, or deleted between \
        the time the first chunk was returned and now may show up in the list.";
    Failure {
        continue_token: Some(token(LATEST, start)),
        ..Failure::expired(message)
    }
}
