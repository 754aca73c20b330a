//! `etcdctl downgrade …`, since 3.6.

use prost::Message as _;
use wire::etcdserverpb as pb;
use wire::etcdserverpb::downgrade_request::DowngradeAction;

use super::{Session, block_on, failed};
use crate::client::Retry;
use crate::exit::{Exit, Outcome};
use crate::flags::Invocation;
use crate::json::Object;
use crate::print::{Preformatted, json};

/// `downgrade validate`.
pub(crate) fn validate(invocation: &mut Invocation) -> Outcome {
    ask(DowngradeAction::Validate, target(invocation)?, invocation)
}

/// `downgrade enable`.
pub(crate) fn enable(invocation: &mut Invocation) -> Outcome {
    ask(DowngradeAction::Enable, target(invocation)?, invocation)
}

/// `downgrade cancel`.
pub(crate) fn cancel(invocation: &mut Invocation) -> Outcome {
    ask(DowngradeAction::Cancel, String::new(), invocation)
}

fn target(invocation: &Invocation) -> Result<String, Exit> {
    match invocation.args() {
        [] => Err(Exit::bad_args("TARGET_VERSION not provided")),
        [version] if version.is_empty() => Err(Exit::bad_args("target version not provided")),
        [version] => Ok(String::from_utf8_lossy(version).into_owned()),
        _ => Err(Exit::bad_args("too many arguments")),
    }
}

fn ask(action: DowngradeAction, version: String, invocation: &mut Invocation) -> Outcome {
    let session = Session::open(invocation)?;
    let request = pb::DowngradeRequest {
        action: action.into(),
        version,
    };
    block_on(async {
        let response: pb::DowngradeResponse = session
            .call("/etcdserverpb.Maintenance/Downgrade", request, Retry::Once)
            .await
            .map_err(failed)?;
        let (verb, version) = (action.as_str_name().to_lowercase(), &response.version);
        session.show(&Preformatted {
            text: format!("Downgrade {verb} success, cluster version {version}"),
            json: Object::default()
                .option("header", response.header.as_ref(), json::header)
                .text_omit("version", version)
                .end(),
            protobuf: Some(response.encode_to_vec()),
            fields: None,
        })
    })
}
