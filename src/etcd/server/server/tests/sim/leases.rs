//! Clients that hold leases, and the check that none ends early.

use wire::etcdserverpb as pb;

use super::{
    clients::{perform, unique_value},
    cluster::{healed, request, world},
    history::Request,
};
use crate::server::{Caller, EtcdError, Server};
use crate::testing::executor::{self, MS, Micros, chance, pick, random, reached, sleep, trace};

#[derive(Default)]
pub(super) struct Leases {
    /// By ID, from 1.
    all: Vec<Lease>,
    /// The sum of all jumps of monotonic clocks. Members can't tell them from passing time.
    pub(super) clock_jumps: Micros,
}

#[derive(Default)]
struct Lease {
    promised_until: Micros,
    gone_at: Option<Micros>,
    revoked: bool,
}

impl Leases {
    fn now(&self) -> Micros {
        executor::now() + self.clock_jumps
    }

    /// A client has seen that the lease or its keys no longer exist.
    pub(super) fn gone(&mut self, id: i64) {
        let now = self.now();
        let lease = &mut self.all[id as usize - 1];
        if lease.gone_at.is_none() {
            lease.gone_at = Some(now);
            reached(if lease.revoked {
                "lease revoked"
            } else {
                "lease expired"
            });
        }
        self.check(id);
    }

    /// A grant or renewal that was requested at `asked` has succeeded.
    fn promise(&mut self, id: i64, asked: Micros, ttl_seconds: i64) {
        trace(format_args!("lease {id} has {ttl_seconds} s"));
        let lease = &mut self.all[id as usize - 1];
        // Members count whole milliseconds.
        let until = asked + ttl_seconds as u64 * 1000 * MS - MS;
        lease.promised_until = lease.promised_until.max(until);
        self.check(id);
    }

    fn check(&self, id: i64) {
        let lease = &self.all[id as usize - 1];
        let early = lease
            .gone_at
            .map_or(0, |gone| lease.promised_until.saturating_sub(gone));
        assert!(
            lease.revoked || early == 0,
            "lease: {id} ended {} ms early",
            early / MS
        );
    }
}

pub(super) async fn hold() {
    while !healed() {
        sleep(random(0..200 * MS)).await;
        let id = world(|world| {
            world.leases.all.push(Lease::default());
            world.leases.all.len() as i64
        });
        if request(async move |server| grant(&server, id).await)
            .await
            .is_err()
        {
            continue;
        }
        for _ in 0..2 {
            let key = format!("/l{}", random(0..10)).into();
            perform(Request::Put {
                key,
                value: unique_value(),
                lease: id,
            })
            .await;
        }
        while chance(85) && !healed() {
            let _ = request(async move |server| renew(&server, id).await).await;
            sleep(random(0..pick(&[100, 300, 1000]) * MS)).await;
        }
        if chance(25) {
            world(|world| world.leases.all[id as usize - 1].revoked = true);
            let revoke = pb::LeaseRevokeRequest { id };
            let _ =
                request(async move |server| server.lease_revoke(&Caller::nobody(), revoke).await)
                    .await;
        }
    }
}

async fn grant(server: &Server, id: i64) -> Result<(), EtcdError> {
    let asked = world(|world| world.leases.now());
    let granted = server
        .lease_grant(&Caller::nobody(), pb::LeaseGrantRequest { id, ttl: 1 })
        .await?;
    world(|world| world.leases.promise(id, asked, granted.ttl));
    Ok(())
}

async fn renew(server: &Server, id: i64) -> Result<(), EtcdError> {
    let asked = world(|world| world.leases.now());
    match server.lease_keep_alive(id).await {
        Ok(ttl) => {
            reached("lease renewed");
            world(|world| world.leases.promise(id, asked, ttl));
        }
        Err(EtcdError::State(mvcc::Error::LeaseNotFound)) => world(|world| world.leases.gone(id)),
        Err(error) => return Err(error),
    }
    Ok(())
}
