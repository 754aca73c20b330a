//! The plugin `loop`: asks the server for a random name, and exits if that query keeps coming back.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use super::{BlockSettings, GlobalSettings, OptionalPlugin, require_single_use};
use crate::chain::{Next, Pending, Plugin, Request};
use crate::corefile::Directive;
use crate::{exchange::exchange, listen, message::Message, name, record};

const ATTEMPTS: u32 = 10;

struct Loop {
    zone: String,
    address: String,
    name: String,
    seen: AtomicU32,
}

pub(crate) fn set_up(
    uses: &[Directive],
    site: &mut BlockSettings,
    shared: &mut GlobalSettings,
) -> OptionalPlugin {
    if let Some(arg) = uses[0].args.first() {
        return Err(uses[0].arg_count_error_after(arg));
    }
    require_single_use(uses)?;
    let random = || u64::from_be_bytes(component::random()) >> 2;
    let plugin = Arc::new(Loop {
        zone: site.zones[0].clone(),
        address: format!("{}:{}", site.hosts()[0], site.ports[0]),
        name: name::join(&format!("{}.{}", random(), random()), &site.zones[0]),
        seen: AtomicU32::new(0),
    });
    shared.self_checks.push(Box::pin(plugin.clone().probe()));
    Ok(Some(plugin))
}

impl Loop {
    async fn probe(self: Arc<Self>) {
        let Ok(server) = listen::resolve(&self.address) else {
            return;
        };
        let query = Message::query(&self.name, record::HINFO);
        for _ in 0..ATTEMPTS {
            self.seen.store(0, Ordering::Relaxed);
            if exchange(server.into(), &query, false, Duration::from_secs(2))
                .await
                .is_ok()
            {
                return;
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
}

impl Plugin for Loop {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a> {
        let is_probe = request.query.kind == record::HINFO && request.query.name == self.name;
        if is_probe && self.seen.fetch_add(1, Ordering::Relaxed) == 2 {
            println!(
                "[FATAL] plugin/loop: Loop ({} -> {}) detected for zone \"{}\", see \
                 https://coredns.io/plugins/loop#troubleshooting. Query: \"HINFO {}\"",
                request.client, self.address, self.zone, self.name
            );
            std::process::exit(1);
        }
        next.serve(request)
    }
}
