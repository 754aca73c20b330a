//! `rmdir`.

use super::{ExitError, rm::remove};
use crate::v2_ctl::{Context, keys::Delete};

/// Removes an empty directory or a key.
pub(crate) fn run(context: &Context) -> Result<(), ExitError> {
    let delete = Delete {
        dir: true,
        ..Delete::default()
    };
    remove(context, &delete)
}
