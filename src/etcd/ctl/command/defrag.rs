//! `etcdctl defrag` and `etcdutl defrag`.

use std::path::Path;

use wire::etcdserverpb as pb;

use super::{block_on, configure, endpoint};
use crate::client::{self, Client, Retry};
use crate::exit::{Exit, Outcome, code};
use crate::flags::Invocation;
use crate::print;
use crate::snapshot;

/// `etcdctl defrag`.
pub(crate) fn run(invocation: &mut Invocation) -> Outcome {
    let data_dir = invocation.text("data-dir");
    if !data_dir.is_empty() {
        tell!(
            "Use `etcdutl defrag` instead. The --data-dir is going to be decomissioned in v3.6.\n"
        );
        return snapshot::defragment(Path::new(data_dir))
            .map_err(|error| Exit::error(error.to_string()));
    }
    let (config, _) = configure(invocation, &[])?;
    let client = Client::open(config)?;
    block_on(async {
        let mut failed = false;
        for endpoint in endpoint::endpoints(invocation, client.config()).await? {
            let options = client.options(Retry::Once, Some(client::deadline(invocation)));
            let path = "/etcdserverpb.Maintenance/Defragment";
            let started = std::time::Instant::now();
            let answer: Result<pb::DefragmentResponse, _> = client
                .call_endpoint(&endpoint, path, pb::DefragmentRequest {}, &options)
                .await;
            let (took, stop) = match etcd_version::since_3_6() {
                true => (format!(". took {}", go::duration(started.elapsed())), "."),
                false => Default::default(),
            };
            match answer {
                Ok(_) => print::stdout(
                    format!("Finished defragmenting etcd member[{endpoint}]{took}\n").as_bytes(),
                )?,
                Err(error) => {
                    failed = true;
                    tell!("Failed to defragment etcd member[{endpoint}]{took}{stop} ({error})");
                }
            }
        }
        if failed {
            Err(Exit::silent(code::ERROR))
        } else {
            Ok(())
        }
    })
}

/// `etcdutl defrag`.
pub(crate) fn offline(invocation: &mut Invocation) -> Outcome {
    let data_dir = invocation.text("data-dir");
    let file = crate::etcdutl::database_file(Path::new(data_dir));
    let done = super::utl::await_database(invocation, &file).and_then(|()| {
        snapshot::defragment(Path::new(data_dir)).map_err(|error| Exit::error(error.to_string()))
    });
    done.map_err(|error| {
        Exit::error(format!(
            "Failed to defragment etcd data[{data_dir}] ({error})"
        ))
    })
}
