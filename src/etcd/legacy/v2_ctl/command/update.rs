//! `update`.

use super::{ExitError, client_and_key, server_error, value};
use crate::v2_ctl::{
    Context,
    keys::{self, PrevExist, Set},
};

/// Updates an existing key.
pub(crate) fn run(context: &Context) -> Result<(), ExitError> {
    let (mut client, key) = client_and_key(context)?;
    let set = Set {
        value: value(context)?,
        ttl: context.int("ttl"),
        before: PrevExist::Something,
        ..Set::default()
    };
    keys::set(&mut client, key, &set)
        .map_err(server_error)?
        .show(&context.output());
    Ok(())
}
