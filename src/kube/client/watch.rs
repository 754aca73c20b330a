//! Listing and watching a collection.

use kube_api::object;
use serde_json::Value;

use crate::{Client, Result};

/// What [`Client::list_and_watch`] reports.
#[derive(Debug)]
pub enum Change {
    /// All objects. They replace whatever was known before.
    Listed(Vec<Value>),
    /// An object was added or modified.
    Applied(Value),
    /// An object was deleted, or no longer matches the selector. Holds its last state.
    Deleted(Value),
}

impl Client {
    /// Lists a collection, then watches it. `path` may have a query with selectors.
    ///
    /// Fails if the list fails or the watch cannot start. However a running watch ends, the
    /// result is `Ok`, and the caller should list again.
    pub async fn list_and_watch(&self, path: &str, report: &(dyn Fn(Change) + Sync)) -> Result<()> {
        let mut list = self.get_path(path).await?;
        let items = list.get_mut("items").and_then(Value::as_array_mut);
        report(Change::Listed(
            items.map(std::mem::take).unwrap_or_default(),
        ));
        let path = format!(
            "{path}{}watch=true&allowWatchBookmarks=true&resourceVersion={}",
            if path.contains('?') { '&' } else { '?' },
            object::resource_version(&list)
        );
        let mut lines = self.stream(&path, "application/json").await?;
        lines.deadline = None;
        while let Ok(Some(mut event)) = lines.event().await {
            match event["type"].as_str() {
                Some("ADDED" | "MODIFIED") => report(Change::Applied(event["object"].take())),
                Some("DELETED") => report(Change::Deleted(event["object"].take())),
                Some("BOOKMARK") => {}
                _ => break,
            }
        }
        Ok(())
    }
}
