//! The plugin `loadbalance`: shuffles addresses and mail servers.

use std::sync::Arc;

use super::{BlockSettings, GlobalSettings, OptionalPlugin};
use crate::chain::{Next, Pending, Plugin, Request};
use crate::corefile::{Directive, unsupported};
use crate::record::{A, AAAA, CNAME, MX};

pub(crate) fn set_up(
    uses: &[Directive],
    _: &mut BlockSettings,
    _: &mut GlobalSettings,
) -> OptionalPlugin {
    for directive in uses {
        match directive.words()[1..] {
            [] | ["round_robin"] => {}
            ["round_robin", ..] => return Err(directive.error("unknown property for round_robin")),
            ["weighted", ..] => return Err(unsupported("weighted")),
            [policy, ..] => return Err(format!("unknown policy: {policy}")),
        }
        if let Some(option) = directive.options.first() {
            return Err(option.option_error("", "prefer"));
        }
    }
    Ok(Some(Arc::new(Shuffle)))
}

struct Shuffle;

impl Plugin for Shuffle {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a> {
        Box::pin(async move {
            let mut reply = next.serve(request).await?;
            for section in [&mut reply.answers, &mut reply.additional] {
                section.sort_by_cached_key(|record| match record.kind() {
                    CNAME => (0, [0; 4]),
                    A | AAAA => (2, component::random()),
                    MX => (3, component::random()),
                    _ => (1, [0; 4]),
                });
            }
            Ok(reply)
        })
    }
}
