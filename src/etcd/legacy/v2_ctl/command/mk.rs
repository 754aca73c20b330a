//! `mk`.

use super::{ExitError, client_and_key, server_error, value};
use crate::v2_ctl::{
    Context,
    keys::{self, PrevExist, Set},
};

/// Creates a key that doesn't exist yet.
pub(crate) fn run(context: &Context) -> Result<(), ExitError> {
    let (mut client, key) = client_and_key(context)?;
    let (value, ttl) = (value(context)?, context.int("ttl"));
    let done = if context.is_set("in-order") {
        keys::create_in_order(&mut client, key, &value, ttl)
    } else {
        let set = Set {
            value,
            ttl,
            before: PrevExist::Nothing,
            ..Set::default()
        };
        keys::set(&mut client, key, &set)
    };
    done.map_err(server_error)?.show(&context.output());
    Ok(())
}
