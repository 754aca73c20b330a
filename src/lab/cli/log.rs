//! The debug log on standard error, which `KUBEDRILL_LOG` turns on.

use std::{env, io};

use tracing_subscriber::{filter::Targets, layer::SubscriberExt, util::SubscriberInitExt};

use crate::error::Error;

/// Starts the log if the variable is set: to a level such as `debug`, or to `MODULE=LEVEL,…`.
///
/// # Errors
/// It is set to anything else.
pub(crate) fn init() -> Result<(), Error> {
    let Some(value) = env::var("KUBEDRILL_LOG")
        .ok()
        .filter(|value| !value.is_empty())
    else {
        return Ok(());
    };
    // Any other word would be taken for the name of a module, and log nothing.
    let is_valid = |part: &str| part.contains('=') || part.parse::<tracing::Level>().is_ok();
    let filter = value.parse::<Targets>().ok();
    let Some(filter) = filter.filter(|_| value.split(',').all(is_valid)) else {
        return Err(Error::Usage(format!(
            "KUBEDRILL_LOG is `{value}`: expected a level such as debug, or MODULE=LEVEL"
        )));
    };
    let lines = tracing_subscriber::fmt::layer().with_writer(io::stderr);
    tracing_subscriber::registry()
        .with(lines)
        .with(filter)
        .init();
    Ok(())
}
