//! The directory of `--results`: one file per lab and submission.

use std::{
    fmt::Write as _,
    io,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

use lab_format::{Name, standard};

use super::Graded;
use crate::error::{Error, status};

/// Leaves room for the lab's name, a hash and the extensions within the usual 255 bytes.
const MAX_ENCODED_BYTES: usize = 110;

/// The file for a submission's result: `LAB.PATH.json`, with the path percent-encoded. Different
/// paths never collide, so nobody can get another student's grade by choosing a name.
pub fn path(results: &Path, lab: &Name, submission: &Path) -> PathBuf {
    let bytes = submission.as_os_str().as_bytes();
    let mut name = String::new();
    for byte in bytes {
        match byte.is_ascii_alphanumeric() || b".-_".contains(byte) {
            true => name.push(char::from(*byte)),
            false => drop(write!(name, "%{byte:02X}")),
        }
    }
    if name.len() > MAX_ENCODED_BYTES {
        name = format!("{name:.MAX_ENCODED_BYTES$}+{}", standard::sha256(bytes));
    }
    results.join(format!("{lab}.{name}.json"))
}

/// The result in `file`; `None` if there is none, or it is inconclusive and worth another try.
///
/// # Errors
/// The file is something else, which must not be overwritten.
pub fn load(file: &Path) -> Result<Option<Graded>, Error> {
    match Graded::read(file) {
        Ok(saved) => Ok(Some(saved).filter(|saved| saved.status() != status::COULD_NOT_CHECK)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::Failed(format!(
            "{} is not a valid result file ({error}); delete it to grade the submission again",
            file.display()
        ))),
    }
}

/// Why `saved` doesn't hold for `wanted`; `None` if it can be reused.
pub fn difference(saved: &Graded, wanted: &Graded) -> Option<&'static str> {
    let (then, now) = (&saved.provenance, &wanted.provenance);
    // A rejected file has no hash, and rejecting it again costs nothing.
    let is_same_file = saved.submission == wanted.submission
        && saved.submission_sha256 == wanted.submission_sha256
        && !wanted.submission_sha256.is_empty();
    [
        ("the submission", is_same_file),
        ("the lab", then.sha256 == now.sha256),
        ("the seed", saved.seed == wanted.seed),
        ("the variables", saved.given == wanted.given),
        (
            "kubedrill's version",
            then.kubedrill_version == now.kubedrill_version,
        ),
        ("the limits", saved.limits == wanted.limits),
        ("the replaced programs", saved.programs == wanted.programs),
    ]
    .into_iter()
    .find_map(|(what, is_same)| (!is_same).then_some(what))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_submission_has_its_own_file() {
        let lab = "l".repeat(63).parse().unwrap();
        let name = |submission: &str| {
            let file = path(Path::new(""), &lab, Path::new(submission));
            file.to_string_lossy().into_owned()
        };
        assert!(name("a/b, c.sh").ends_with("l.a%2Fb%2C%20c.sh.json"));
        assert_ne!(name("a/b.sh"), name("a_b.sh"));
        let long = "é/".repeat(200);
        assert_ne!(name(&format!("{long}a")), name(&format!("{long}b")));
        assert!(name(&long).len() + ".new".len() <= 255);
    }
}
