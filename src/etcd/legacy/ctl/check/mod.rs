//! `etcdctl check …`: load tests.

pub(crate) mod datascale;
mod load;
mod perf;
mod progress;

use std::sync::Arc;
use std::time::Duration;

use etcd_ctl::{
    client::{self, CallOptions, Client, Config, Retry, RpcError},
    command::{failed, prefix_range},
    exit::{Exit, Outcome, code},
    flags::Invocation,
    print,
};
use tokio::time::Instant;
use wire::etcdserverpb as pb;

pub(crate) use perf::run as perf;

use go::quote;

/// How long cleaning up may take.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(30);

/// The flags that both checks have.
struct Plan {
    prefix: String,
    auto_compact: bool,
    auto_defrag: bool,
}

impl Plan {
    fn from_flags(invocation: &Invocation) -> Self {
        Self {
            prefix: invocation.text("prefix").to_owned(),
            auto_compact: invocation.flag("auto-compact"),
            auto_defrag: invocation.flag("auto-defrag"),
        }
    }

    fn range(&self) -> (Vec<u8>, Vec<u8>) {
        prefix_range(self.prefix.as_bytes())
    }

    /// Fails if the prefix already has keys, since the cleanup would delete them.
    async fn require_no_keys(&self, client: &Client, hint: &str) -> Outcome {
        let (key, range_end) = self.range();
        let request = pb::RangeRequest {
            key: key.into(),
            range_end: range_end.into(),
            limit: 1,
            ..Default::default()
        };
        let options = client.options(Retry::Repeatable, None);
        let path = "/etcdserverpb.KV/Range";
        let found: pb::RangeResponse = client::unary(client.any(), path, request, &options)
            .await
            .map_err(failed)?;
        if found.kvs.is_empty() {
            return Ok(());
        }
        let text = format!(
            "prefix {} has keys. Delete with {hint} first",
            quote(self.prefix.as_bytes())
        );
        Err(Exit::new(code::INVALID_INPUT, text))
    }

    /// Deletes the test keys and returns the resulting revision.
    async fn delete(&self, client: &Client, options: &CallOptions) -> Result<i64, RpcError> {
        let (key, range_end) = self.range();
        let request = pb::DeleteRangeRequest {
            key: key.into(),
            range_end: range_end.into(),
            ..Default::default()
        };
        let path = "/etcdserverpb.KV/DeleteRange";
        let deleted: pb::DeleteRangeResponse =
            client::unary(client.any(), path, request, options).await?;
        Ok(deleted.header.map_or(0, |header| header.revision))
    }

    async fn compact(&self, client: &Client, revision: i64) -> Outcome {
        if !self.auto_compact {
            return Ok(());
        }
        say(format!("Compacting with revision {revision}\n"))?;
        let request = pb::CompactionRequest {
            revision,
            physical: true,
        };
        let path = "/etcdserverpb.KV/Compact";
        let options = client.options(Retry::Once, Some(Instant::now() + CLEANUP_TIMEOUT));
        let _: pb::CompactionResponse = client::unary(client.any(), path, request, &options)
            .await
            .map_err(failed)?;
        say(format!("Compacted with revision {revision}\n"))
    }

    async fn defragment(&self, client: &Client) -> Outcome {
        if !self.auto_defrag {
            return Ok(());
        }
        for endpoint in client.endpoints() {
            let shown = quote(endpoint.as_bytes());
            say(format!("Defragmenting {shown}\n"))?;
            let path = "/etcdserverpb.Maintenance/Defragment";
            let options = client.options(Retry::Once, Some(Instant::now() + CLEANUP_TIMEOUT));
            let _: pb::DefragmentResponse = client
                .call_endpoint(endpoint, path, pb::DefragmentRequest {}, &options)
                .await
                .map_err(|error| Exit::error(error.to_string()))?;
            say(format!("Defragmented {shown}\n"))?;
        }
        Ok(())
    }
}

/// The size of a load by its name or its letter.
fn size<T: Copy>(typed: &str, sizes: [T; 4]) -> Result<T, Exit> {
    let at = match typed {
        "s" | "small" => 0,
        "m" | "medium" => 1,
        "l" | "large" => 2,
        "xl" | "xLarge" => 3,
        _ => {
            return Err(Exit::new(
                code::BAD_FEATURE,
                format!("unknown load option {typed}"),
            ));
        }
    };
    Ok(sizes[at])
}

/// Creates `count` clients with separate connections and a shared auth token.
fn clients(config: Config, count: usize) -> Result<Vec<Arc<Client>>, Exit> {
    let first = Client::open(config.clone())?;
    let more = (1..count).map(|_| Client::new(config.clone()));
    std::iter::once(Ok(first))
        .chain(more)
        .map(|client| client.map(Arc::new))
        .collect()
}

fn say(text: String) -> Outcome {
    print::stdout(text.as_bytes())
}

/// Prints `FAIL: too many errors` and the errors, if there were any. Returns true if so.
fn print_errors(stats: &load::Stats) -> Result<bool, Exit> {
    if stats.errors.is_empty() {
        return Ok(false);
    }
    say("FAIL: too many errors\n".into())?;
    for (error, count) in &stats.errors {
        say(format!("FAIL: ERROR({error}) -> {count}\n"))?;
    }
    Ok(true)
}
