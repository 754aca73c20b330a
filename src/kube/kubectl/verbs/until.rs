//! Watches an object until it meets a condition.

use crate::cx::Cx;
use crate::error::{Error, Outcome};
use crate::source::Item;
use kube_api::object::text;
use kube_api::request::Target;
use serde_json::Value;
use std::time::Duration;
use tokio::time::Instant;

/// What an observer says about an object's state.
pub(crate) enum Verdict {
    /// The condition isn't met yet.
    NotYet,
    /// The condition is met.
    Done,
}

/// Watches one object until the observer is satisfied. The observer sees every
/// state, `None` when the object does not exist.
///
/// # Errors
/// A request or the observer fails, or the wait ends with [`Error::TimedOut`].
pub(crate) async fn object(
    cx: &Cx,
    item: &Item,
    limit: Duration,
    mut observe: impl FnMut(Option<&Value>) -> Outcome<Verdict>,
) -> Outcome {
    let deadline = Instant::now() + limit;
    loop {
        let version = match cx.client()?.get(&item.path()).await {
            Ok(object) => {
                if let Verdict::Done = observe(Some(&object))? {
                    return Ok(());
                }
                text(&object, "metadata.resourceVersion").to_owned()
            }
            Err(e) if e.is_not_found() => {
                if let Verdict::Done = observe(None)? {
                    return Ok(());
                }
                list_version(cx, item).await?
            }
            Err(e) => return Err(e),
        };
        let path = Target::new(item.collection())
            .with("fieldSelector", &format!("metadata.name={}", item.name))
            .with("resourceVersion", &version)
            .with("watch", "true")
            .finish();
        let watching = follow(cx, &path, &mut observe);
        match tokio::time::timeout_at(deadline, watching).await {
            Err(_) => return Err(Error::TimedOut),
            Ok(Ok(true)) => return Ok(()),
            // The watch ended or its start is too old: look again.
            Ok(Ok(false)) => {}
            Ok(Err(e)) if matches!(e.reason(), "Expired" | "Gone") => {}
            Ok(Err(e)) => return Err(e),
        }
        if Instant::now() >= deadline {
            return Err(Error::TimedOut);
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

async fn list_version(cx: &Cx, item: &Item) -> Outcome<String> {
    let path = Target::new(item.collection())
        .with("fieldSelector", &format!("metadata.name={}", item.name))
        .with("limit", "1")
        .finish();
    let list = cx.client()?.get(&path).await?;
    Ok(text(&list, "metadata.resourceVersion").to_owned())
}

async fn follow(
    cx: &Cx,
    path: &str,
    observe: &mut impl FnMut(Option<&Value>) -> Outcome<Verdict>,
) -> Outcome<bool> {
    let mut stream = cx.client()?.stream(path, "application/json").await?;
    while let Some(event) = stream.event().await? {
        let verdict = match text(&event, "type") {
            "BOOKMARK" => continue,
            "DELETED" => observe(None)?,
            _ => observe(Some(&event["object"]))?,
        };
        if let Verdict::Done = verdict {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Waits until the object with that UID (any, if empty) is gone.
///
/// # Errors
/// As [`object`].
pub(crate) async fn deleted(cx: &Cx, item: &Item, uid: &str, limit: Duration) -> Outcome {
    object(cx, item, limit, |state| {
        Ok(match state {
            None => Verdict::Done,
            Some(now) if !uid.is_empty() && text(now, "metadata.uid") != uid => Verdict::Done,
            Some(_) => Verdict::NotYet,
        })
    })
    .await
    .map_err(|e| match e {
        Error::Message(_) | Error::TimedOut => {
            Error::Message(format!("{e} on {}/{}", item.res.plural, item.name))
        }
        other => other,
    })
}
