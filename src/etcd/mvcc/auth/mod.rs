//! Users, roles and permissions (`auth/store.go`).
//!
//! All of this state is determined by the log: entries carry the password hashes, the random part
//! of simple tokens, and the caller's identity. The server manages the tokens themselves.

mod apply;
mod enforce;
mod ranges;
mod roles;
mod users;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, HashMap};

use prost::Message;
use wire::authpb::{Role, User};

use crate::batch::Batch;
use crate::{Error, Result, bucket};
use ranges::Ranges;

pub(crate) use apply::{Entry, is_auth_request};

/// The name of the superuser and its role.
const ROOT: &str = "root";
/// Longest key that the database takes, in bytes (bbolt's `MaxKeySize`).
const MAX_NAME: usize = 32768;

/// The caller's identity, as stored in a log entry's header. The default is anonymous.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuthInfo {
    /// The user name; empty if anonymous.
    pub username: String,
    /// The auth revision at which the user was authenticated; 0 if anonymous.
    pub revision: u64,
}

/// An entry's effect on the tokens that members keep in memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TokenChange {
    /// Assigns `token` to `user`.
    Assign {
        /// The user's name.
        user: String,
        /// The token.
        token: String,
    },
    /// Invalidates a user's tokens.
    Forget {
        /// The user's name.
        user: String,
    },
    /// Invalidates all tokens.
    ForgetAll,
}

/// The auth data of the cluster.
#[derive(Debug, Default)]
pub(crate) struct Auth {
    pub enabled: bool,
    /// The auth revision, incremented by each change. Never 0 in the database.
    pub revision: u64,
    /// By name, which is the key in the bucket `authUsers`.
    users: BTreeMap<Vec<u8>, User>,
    /// By name, which is the key in the bucket `authRoles`.
    roles: BTreeMap<Vec<u8>, Role>,
    /// Each user's permitted key ranges, merged from their roles.
    ranges: HashMap<Vec<u8>, Ranges>,
}

impl Auth {
    pub(crate) fn new(enabled: bool, revision: u64) -> Auth {
        Auth {
            enabled,
            revision,
            ..Auth::default()
        }
    }

    /// Loads a stored user; [`Auth::restored`] must follow.
    pub(crate) fn restore_user(&mut self, name: &[u8], record: &[u8]) -> Result<()> {
        let user = User::decode(record).map_err(|e| damaged("authUsers", "a user", &e))?;
        self.users.insert(name.to_vec(), user);
        Ok(())
    }

    /// Loads a stored role; [`Auth::restored`] must follow.
    pub(crate) fn restore_role(&mut self, name: &[u8], record: &[u8]) -> Result<()> {
        let role = Role::decode(record).map_err(|e| damaged("authRoles", "a role", &e))?;
        self.roles.insert(name.to_vec(), role);
        Ok(())
    }

    /// Computes the permissions of the loaded users.
    pub(crate) fn restored(&mut self) {
        let names: Vec<Vec<u8>> = self.users.keys().cloned().collect();
        for name in names {
            self.refresh(&name);
        }
    }

    /// Hash of a user's password, and the revision at which it was read.
    pub(crate) fn password(&self, name: &str) -> Result<(Vec<u8>, u64)> {
        if !self.enabled {
            return Err(Error::AuthNotEnabled);
        }
        let user = self.users.get(name.as_bytes()).ok_or(Error::AuthFailed)?;
        match has_no_password(user) {
            true => Err(Error::NoPasswordUser),
            false => Ok((user.password.to_vec(), self.revision)),
        }
    }

    /// Recomputes a user's permissions.
    fn refresh(&mut self, name: &[u8]) {
        match self.users.get(name) {
            Some(user) => {
                let ranges = Ranges::for_user(user, &self.roles);
                self.ranges.insert(name.to_vec(), ranges);
            }
            None => {
                self.ranges.remove(name);
            }
        }
    }

    /// Recomputes the permissions of all users with a role.
    fn refresh_role(&mut self, role: &str) {
        let has = |user: &User| user.roles.iter().any(|name| name == role);
        let names: Vec<Vec<u8>> = self
            .users
            .iter()
            .filter(|(_, user)| has(user))
            .map(|(name, _)| name.clone())
            .collect();
        for name in names {
            self.refresh(&name);
        }
    }

    fn put_user(&mut self, batch: &mut Batch, user: User) {
        let name = user.name.to_vec();
        batch.put(bucket::AUTH_USERS, &name, &user.encode_to_vec());
        self.users.insert(name.clone(), user);
        self.refresh(&name);
    }

    fn put_role(&mut self, batch: &mut Batch, role: Role) {
        let name = role.name.to_vec();
        batch.put(bucket::AUTH_ROLES, &name, &role.encode_to_vec());
        self.roles.insert(name, role);
    }

    fn bump(&mut self, batch: &mut Batch) {
        self.revision += 1;
        let revision = self.revision.to_be_bytes();
        batch.put(bucket::AUTH, bucket::AUTH_REVISION, &revision);
    }

    /// Turns authentication on. Nothing happens if it is on.
    fn enable(&mut self, batch: &mut Batch) -> Result<()> {
        if self.enabled {
            return Ok(());
        }
        let root = self.users.get(ROOT.as_bytes());
        let root = root.ok_or(Error::RootUserNotExist)?;
        if !has_root_role(root) {
            return Err(Error::RootRoleNotExist);
        }
        batch.put(bucket::AUTH, bucket::AUTH_ENABLED, &[1]);
        self.enabled = true;
        Ok(())
    }

    /// Turns authentication off; false if it was off.
    fn disable(&mut self, batch: &mut Batch) -> bool {
        if !self.enabled {
            return false;
        }
        batch.put(bucket::AUTH, bucket::AUTH_ENABLED, &[0]);
        self.bump(batch);
        self.enabled = false;
        true
    }
}

fn has_root_role(user: &User) -> bool {
    user.roles.iter().any(|role| role == ROOT)
}

fn has_no_password(user: &User) -> bool {
    user.options.is_some_and(|options| options.no_password)
}

/// Rejects names that are too long for a database key.
fn check_length(name: &str) -> Result<()> {
    match name.len() > MAX_NAME {
        true => Err(Error::InvalidAuthManagement),
        false => Ok(()),
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn damaged(bucket: &str, expected: &str, error: &dyn std::fmt::Display) -> Error {
    Error::Damaged(format!(
        "bucket `{bucket}` is damaged: expected {expected}, found something else: {error}"
    ))
}
