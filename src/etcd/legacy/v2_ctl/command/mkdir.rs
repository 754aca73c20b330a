//! `mkdir` (create), `setdir` (create or update) and `updatedir` (update).

use super::{ExitError, client_and_key, server_error};
use crate::v2_ctl::{
    Context,
    keys::{self, PrevExist, Set},
};

/// `mkdir`.
pub(crate) fn make(context: &Context) -> Result<(), ExitError> {
    write(context, PrevExist::Nothing)
}

/// `setdir`.
pub(crate) fn set(context: &Context) -> Result<(), ExitError> {
    write(context, PrevExist::Anything)
}

/// `updatedir`.
pub(crate) fn update(context: &Context) -> Result<(), ExitError> {
    write(context, PrevExist::Something)
}

fn write(context: &Context, before: PrevExist) -> Result<(), ExitError> {
    let (mut client, key) = client_and_key(context)?;
    let set = Set {
        dir: true,
        before,
        ttl: context.int("ttl"),
        ..Set::default()
    };
    let response = keys::set(&mut client, key, &set).map_err(server_error)?;
    if context.output() != "simple" {
        response.show(&context.output());
    }
    Ok(())
}
