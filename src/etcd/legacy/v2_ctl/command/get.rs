//! `get`.

use super::{ExitError, client_and_key, server_error};
use crate::v2_ctl::{Context, code, keys};

/// Shows the value of a key.
pub(crate) fn run(context: &Context) -> Result<(), ExitError> {
    let (mut client, key) = client_and_key(context)?;
    let (sorted, quorum) = (context.is_set("sort"), context.is_set("quorum"));
    let response = keys::get(&mut client, key, false, sorted, quorum).map_err(server_error)?;
    if response.node.dir {
        let text = format!("{}: is a directory", response.node.key);
        return Err(ExitError::line(code::ERROR, text));
    }
    response.show(&context.output());
    Ok(())
}
