//! The directory of results: one file per student and lab, and one manifest per shard.

use std::{
    fmt::Write as _,
    fs::{self, DirBuilder, Permissions},
    io::{self, Write},
    os::unix::{
        ffi::OsStrExt,
        fs::{DirBuilderExt, PermissionsExt},
    },
    path::{Path, PathBuf},
};

use lab_format::{Name, standard};
use serde::Serialize;

use super::{Graded, Manifest, Shard, script::is_manifest};
use crate::{Error, host};

/// Leaves room for the lab's name, a hash and the extension within the usual 255 bytes.
const MAX_ENCODED_BYTES: usize = 110;

/// Creates the directory for the results of `assignment` and the submissions in the directory
/// `class`, for when the user names none. Results can give answers away, so it is private.
///
/// # Errors
/// It can't be created.
pub fn default_results_dir(assignment: &str, class: &Path) -> Result<PathBuf, Error> {
    let home = host::home()?;
    let class = class.canonicalize().unwrap_or_else(|_| class.to_owned());
    let hash = standard::sha256(class.as_os_str().as_bytes());
    let dir = home.join("grades").join(format!("{assignment}-{hash:.8}"));
    // The users of labs must be able to enter the home directory itself.
    let create = |dir, mode| DirBuilder::new().recursive(true).mode(mode).create(dir);
    match create(&home, 0o755).and_then(|()| create(&dir, 0o700)) {
        Ok(()) => Ok(dir),
        Err(error) => Err(Error::Failed(format!(
            "could not create {} for the results ({error}); name another directory with --results",
            dir.display()
        ))),
    }
}

/// The name of a result's file: `LAB.STUDENT.json`, with the student percent-encoded. Different
/// names never collide, so nobody can replace another student's grade or a manifest.
pub fn file_name(lab: &Name, student: &str) -> String {
    let mut name = String::new();
    for byte in student.bytes() {
        match byte.is_ascii_alphanumeric() || b".-_".contains(&byte) {
            true => name.push(char::from(byte)),
            false => drop(write!(name, "%{byte:02X}")),
        }
    }
    if name.len() > MAX_ENCODED_BYTES {
        let hash = standard::sha256(student.as_bytes());
        name = format!("{name:.MAX_ENCODED_BYTES$}+{hash}");
    }
    format!("{lab}.{name}.json")
}

/// Replaces `file` at once, also if the machine crashes or another one writes the same file.
pub fn save(file: &Path, value: &impl Serialize) -> io::Result<()> {
    let mut new = tempfile::Builder::new()
        .permissions(Permissions::from_mode(0o666))
        .tempfile_in(file.with_file_name("."))?;
    new.write_all(&serde_json::to_vec_pretty(value)?)?;
    new.as_file().sync_data()?;
    new.persist(file)?;
    Ok(())
}

/// Saves `manifest`, and removes those of an earlier split of its class into another number of
/// shards. Returns the id of another assignment if its manifest was replaced.
pub fn save_manifest(dir: &Path, manifest: &Manifest) -> Result<Option<String>, Error> {
    let id = &manifest.assignment.id;
    let id_in = |file: &Path| Some(Manifest::read(file).ok()?.assignment.id);
    fs::create_dir_all(dir).map_err(Error::io("create", dir))?;
    let file = dir.join(manifest.shard.file_name());
    let replaced = id_in(&file).filter(|other| other != id);
    save(&file, manifest).map_err(Error::io("write", &file))?;
    for entry in fs::read_dir(dir).map_err(Error::io("list", dir))?.flatten() {
        let shard = entry.file_name().to_str().and_then(Shard::from_file_name);
        if shard.is_some_and(|shard| shard.count != manifest.shard.count)
            && id_in(&entry.path()).as_ref() == Some(id)
        {
            // Another shard may be faster.
            let _ = fs::remove_file(entry.path());
        }
    }
    Ok(replaced)
}

/// Why `saved` doesn't hold for `wanted` with these tasks; `None` if it can be reused. Directories
/// don't matter.
pub fn difference(saved: &Graded, wanted: &Graded, tasks: &[String]) -> Option<&'static str> {
    let (then, now) = (&saved.provenance, &wanted.provenance);
    let is_same_file = saved.student == wanted.student
        && saved.submission_sha256 == wanted.submission_sha256
        && is_manifest(saved.submission.as_ref()) == is_manifest(wanted.submission.as_ref());
    let saved_tasks = saved.report.iter().flat_map(|report| &report.tasks);
    [
        ("the submission", is_same_file),
        ("the lab", then.sha256 == now.sha256),
        ("the tasks", saved_tasks.map(|task| &task.id).eq(tasks)),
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
    fn every_student_has_their_own_file() {
        let lab = "l".repeat(63).parse().unwrap();
        let name = |student: &str| file_name(&lab, student);
        assert!(name("b, c").ends_with("l.b%2C%20c.json"));
        assert_ne!(name("a b"), name("a%20b"));
        let long = "é".repeat(200);
        assert_ne!(name(&format!("{long}a")), name(&format!("{long}b")));
        assert!(name(&long).len() <= 255);
        let like_a_manifest = file_name(&"shard-1-of-1".parse().unwrap(), "shard-1-of-1");
        assert_eq!(Shard::from_file_name(&like_a_manifest), None);
    }
}
