//! Reads the secret from which each student's values are derived.

use std::{env, fs::File, io::Read, os::unix::ffi::OsStringExt, path::Path};

use engine::{class::Secret, host::SECRET};

use crate::error::Error;

const MAX_SECRET_BYTES: u64 = 4096;

/// The secret in `file`, or else in the environment. An empty variable counts as none, because that
/// is how CI systems pass a secret that isn't set.
///
/// # Errors
/// The file is unreadable, empty or too long.
pub(crate) fn read(file: Option<&Path>) -> Result<Option<Secret>, Error> {
    let text = match file {
        Some(file) => read_file(file)
            .map_err(|why| Error::Usage(format!("--secret-file {}: {why}", file.display())))?,
        None => env::var_os(SECRET).unwrap_or_default().into_vec(),
    };
    if (1..Secret::RECOMMENDED_BYTES).contains(&text.trim_ascii().len()) {
        eprintln!("kubedrill: this secret is short enough to guess; try `openssl rand -hex 16`");
    }
    Ok(Secret::new(&text))
}

/// Follows links and reads pipes: the file is the user's own, perhaps in a Secret's volume.
fn read_file(file: &Path) -> Result<Vec<u8>, String> {
    let mut text = Vec::new();
    File::open(file)
        .and_then(|file| file.take(MAX_SECRET_BYTES + 1).read_to_end(&mut text))
        .map_err(|error| error.to_string())?;
    if text.len() as u64 > MAX_SECRET_BYTES {
        return Err(format!("it is longer than {MAX_SECRET_BYTES} bytes"));
    }
    match text.trim_ascii() {
        [] => Err("it is empty".into()),
        _ => Ok(text),
    }
}
