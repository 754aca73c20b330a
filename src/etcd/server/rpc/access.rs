//! Calls that anyone may make in 3.5.16, but that later releases restrict once authentication is on.

use tonic::Status;

use super::{Context, status};
use crate::server::Caller;

/// What a call requires.
pub enum Access {
    /// Any user.
    User,
    /// The root role.
    Admin,
    /// Write access to the keys of this lease.
    Lease(i64),
    /// Read access to the keys of all leases.
    AllLeases,
}

impl Context {
    /// Fails unless the caller has this access. In 3.5, or without authentication, everyone has.
    pub async fn require_since_3_6(&self, caller: &Caller, access: Access) -> Result<(), Status> {
        let store = self.server.store();
        if !etcd_version::since_3_6() || !store.auth_enabled() {
            return Ok(());
        }
        let who = self
            .server
            .identify(caller)
            .await
            .map_err(|error| status(&error))?;
        let permitted = match access {
            _ if who.username.is_empty() => Err(mvcc::Error::UserEmpty),
            Access::User => Ok(()),
            Access::Admin => store.permit_admin(&who),
            Access::Lease(id) => store.permit_lease_renewal(&who, id),
            Access::AllLeases => store
                .leases()
                .into_iter()
                .try_for_each(|id| store.permit_lease_keys(&who, id)),
        };
        permitted.map_err(|error| status(&error.into()))
    }
}
