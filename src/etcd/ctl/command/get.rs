//! `etcdctl get`.

use wire::etcdserverpb as pb;
use wire::etcdserverpb::range_request::{SortOrder, SortTarget};

use super::{Session, block_on, exclusive, failed, from_key_range, prefix_range};
use crate::client::{self, Retry, RpcError};
use crate::exit::{Exit, Outcome, code};
use crate::flags::{FlagSet, Invocation};
use crate::print::Format;
use go::quote;

/// The command.
pub(crate) fn run(invocation: &mut Invocation) -> Outcome {
    let request = request(&invocation.parsed)?;
    let mut session = Session::open(invocation)?;
    block_on(async {
        let response = if invocation.flag("stream") {
            streamed(&session, request).await
        } else {
            session
                .call("/etcdserverpb.KV/Range", request, Retry::Repeatable)
                .await
        };
        let response = response.map_err(failed)?;
        if invocation.flag("count-only") && session.printer.format != Format::Fields {
            return Err(Exit::bad_args(
                "--count-only is only for `--write-out=fields`",
            ));
        }
        if invocation.flag("print-value-only") {
            if session.printer.format != Format::Simple {
                return Err(Exit::bad_args(
                    "print-value-only is only for `--write-out=simple`",
                ));
            }
            session.printer.style.value_only = true;
        }
        session.show(&response)
    })
}

/// Joins the chunks of a `RangeStream`. The last one has the header and the count.
async fn streamed(
    session: &Session,
    request: pb::RangeRequest,
) -> Result<pb::RangeResponse, RpcError> {
    let options = session.client.options(Retry::Once, Some(session.deadline));
    let path = "/etcdserverpb.KV/RangeStream";
    let mut chunks = client::server_stream(session.client.any(), path, request, &options).await??;
    let (mut kvs, mut last) = (Vec::new(), pb::RangeResponse::default());
    while let Some(pb::RangeStreamResponse { range_response }) =
        client::next(&mut chunks, options.deadline).await?
    {
        last = range_response.unwrap_or_default();
        kvs.append(&mut last.kvs);
    }
    Ok(pb::RangeResponse { kvs, ..last })
}

/// Builds the request from the arguments and flags. Also used by `txn`.
pub(crate) fn request(parsed: &FlagSet) -> Result<pb::RangeRequest, Exit> {
    let args = &parsed.args;
    let Some(key) = args.first() else {
        return Err(Exit::bad_args(
            "get command needs one argument as key and an optional argument as range_end",
        ));
    };
    let (prefix, from_key) = (parsed.boolean("prefix"), parsed.boolean("from-key"));
    if prefix && from_key {
        return Err(exclusive("prefix", "from-key"));
    }
    if parsed.boolean("keys-only") && parsed.boolean("count-only") {
        return Err(exclusive("keys-only", "count-only"));
    }
    let serializable = is_serializable(parsed)?;
    let (key, range_end) = match args.get(1) {
        Some(_) if prefix || from_key => {
            return Err(Exit::bad_args(
                "too many arguments, only accept one argument when `--prefix` or `--from-key` is set",
            ));
        }
        Some(end) => (key.clone(), end.clone()),
        None if prefix => prefix_range(key),
        None if from_key => from_key_range(key),
        None => (key.clone(), Vec::new()),
    };
    let (sort_order, sort_target) = sorting(parsed)?;
    let (min_create_revision, max_create_revision) = bounds(parsed, "Create")?;
    let (min_mod_revision, max_mod_revision) = bounds(parsed, "Mod")?;
    Ok(pb::RangeRequest {
        key: key.into(),
        range_end: range_end.into(),
        limit: parsed.int("limit"),
        revision: parsed.int("rev").max(0),
        sort_order: sort_order.into(),
        sort_target: sort_target.into(),
        serializable,
        keys_only: parsed.boolean("keys-only"),
        count_only: parsed.boolean("count-only"),
        min_create_revision,
        max_create_revision,
        min_mod_revision,
        max_mod_revision,
    })
}

/// The values of `--min-KIND-rev` and `--max-KIND-rev`; 0 means no bound.
fn bounds(parsed: &FlagSet, kind: &str) -> Result<(i64, i64), Exit> {
    let flag = |end: &str| parsed.int(&format!("{end}-{}-rev", kind.to_lowercase()));
    let (min, max) = (flag("min").max(0), flag("max").max(0));
    if max > 0 && min > max {
        let text = format!("getMin{kind}Rev(={min}) > getMax{kind}Rev(={max})");
        return Err(Exit::new(code::BAD_FEATURE, text));
    }
    Ok((min, max))
}

/// Reads `--consistency`.
pub(crate) fn is_serializable(parsed: &FlagSet) -> Result<bool, Exit> {
    match parsed.text("consistency") {
        "s" => Ok(true),
        "l" => Ok(false),
        other => Err(Exit::new(
            code::BAD_FEATURE,
            format!("unknown consistency flag {}", quote(other)),
        )),
    }
}

fn sorting(parsed: &FlagSet) -> Result<(SortOrder, SortTarget), Exit> {
    let order = match parsed.text("order").to_uppercase().as_str() {
        "" => SortOrder::None,
        "ASCEND" => SortOrder::Ascend,
        "DESCEND" => SortOrder::Descend,
        _ => {
            return Err(Exit::new(
                code::BAD_FEATURE,
                format!("bad sort order {}", parsed.text("order")),
            ));
        }
    };
    let target = match parsed.text("sort-by").to_uppercase().as_str() {
        "" | "KEY" => SortTarget::Key,
        "CREATE" => SortTarget::Create,
        "MODIFY" => SortTarget::Mod,
        "VALUE" => SortTarget::Value,
        "VERSION" => SortTarget::Version,
        _ => {
            return Err(Exit::new(
                code::BAD_FEATURE,
                format!("bad sort target {}", parsed.text("sort-by")),
            ));
        }
    };
    // Keys are ascending anyway, so clientv3 omits the option to save the server a sort
    // (client/v3/op.go, WithSort).
    if target == SortTarget::Key && order == SortOrder::Ascend {
        return Ok((SortOrder::None, target));
    }
    Ok((order, target))
}
