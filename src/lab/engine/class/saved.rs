//! The directory of results: one file per student and lab, and one manifest per shard.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    fs::{self, File},
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

use lab_format::{Name, standard};

use super::{
    BatchEvent, BatchRequest, Class, Graded, Manifest, Roster, Shard, StudentEntry,
    script::is_manifest,
};
use crate::{
    Error, host,
    state::{self, private},
};

/// Leaves room for the lab's name, a hash and the extension within the usual 255 bytes.
const MAX_ENCODED_BYTES: usize = 110;

/// The directory for the results of `assignment` and the submissions in the directory `class`, for
/// when the user names none. It need not exist.
///
/// # Errors
/// The environment names no home directory.
pub fn default_results_dir(assignment: &str, class: &Path) -> Result<PathBuf, Error> {
    let class = class.canonicalize().unwrap_or_else(|_| class.to_owned());
    let hash = standard::sha256(class.as_os_str().as_bytes());
    Ok(host::home()?
        .join("grades")
        .join(format!("{assignment}-{hash:.8}")))
}

/// The name of a result's file: `LAB.STUDENT.json`, with the student percent-encoded. Different
/// names never collide, so nobody can replace another student's grade or a manifest.
pub(crate) fn file_name(lab: &Name, student: &str) -> String {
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

/// Saves `manifest` in `dir`, with the students who were graded there before and are not in the
/// request. Removes the manifests of an earlier split into another number of shards.
pub(crate) fn save_manifest(
    dir: &Path,
    mut manifest: Manifest,
    request: &BatchRequest,
    on_event: &dyn Fn(BatchEvent<'_>),
) -> Result<(), Error> {
    create_private(dir, request).map_err(|error| {
        Error::Failed(format!(
            "could not create {} for the results ({error}); name another directory with --results",
            dir.display()
        ))
    })?;
    // Two late students may be graded at once. Not every network file system can lock a directory.
    let _lock = File::open(dir).and_then(|dir| dir.lock().map(|()| dir));
    let mut earlier = Vec::new();
    for file in standard::entries(dir) {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        if Shard::from_file_name(&name).is_none() {
            continue;
        }
        let on_moved = &mut |moved| on_event(BatchEvent::MovedAside(&moved));
        match state::load_or_move_aside::<Manifest>(&file, on_moved)? {
            Some(found) if found.assignment.id == manifest.assignment.id => earlier.push(found),
            Some(found) => {
                return Err(Error::Usage(format!(
                    "{} has the results of `{}`; give each assignment its own --results",
                    dir.display(),
                    found.assignment.id
                )));
            }
            None => {}
        }
    }
    let kept = add_earlier_students(&mut manifest, &earlier, &request.roster, dir)?;
    state::save(&dir.join(manifest.shard.file_name()), &manifest)?;
    for other in earlier
        .iter()
        .filter(|one| one.shard.count != manifest.shard.count)
    {
        // Another shard may be faster.
        let _ = fs::remove_file(dir.join(other.shard.file_name()));
    }
    if kept > 0 {
        on_event(BatchEvent::KeptStudents(kept));
    }
    Ok(())
}

/// Creates the directory of results, or closes what an earlier version left open there.
fn create_private(dir: &Path, request: &BatchRequest) -> std::io::Result<()> {
    match host::home() {
        Ok(home) if dir.starts_with(home.join("grades")) => private::create_in_home(&home, dir)?,
        _ => private::create_dirs(dir)?,
    }
    private::restrict_entries(dir, &|name| {
        let mut labs = request.assignment.parts.iter().map(|part| &part.lab.id);
        Shard::from_file_name(name).is_some()
            || name.ends_with(".json") && labs.any(|lab| name.starts_with(&format!("{lab}.")))
    })
}

/// Adds the students of the `earlier` manifests who are not in `roster`, and returns their number.
/// Fails if that is impossible. A student has left the class if their submission is gone, and so are
/// their results. A shard is always given the whole class, so it doesn't look for results.
fn add_earlier_students(
    manifest: &mut Manifest,
    earlier: &[Manifest],
    roster: &Roster,
    dir: &Path,
) -> Result<usize, Error> {
    let listed = earlier.iter().flat_map(|one| &one.students);
    let mut others = BTreeMap::from_iter(listed.map(|one| (&one.student, one)));
    let obstacle = earlier
        .iter()
        .find_map(|one| obstacle(one, manifest, others.len()));
    let is_withdrawn = |one: &StudentEntry| {
        let submission = Path::new(&one.submission);
        submission.with_file_name(".").exists() && submission.symlink_metadata().is_err()
    };
    let keeps_grade = |one: &StudentEntry| {
        manifest.shard == Shard::WHOLE && one.labs.iter().any(|lab| dir.join(&lab.result).exists())
    };
    others.retain(|name, one| !roster.has(name) && (keeps_grade(one) || !is_withdrawn(one)));
    let Some(first) = others.keys().next() else {
        return Ok(0);
    };
    if let Some(obstacle) = obstacle {
        return Err(Error::Usage(format!(
            "{} also has the results of other students, such as `{first}`, and this run can't be \
             added to them because {obstacle}: grade the whole class, name another directory with \
             --results, or delete the submissions and results of those who have left",
            dir.display()
        )));
    }
    let students = &mut manifest.students;
    students.extend(others.values().copied().cloned());
    students.sort_by(|one, other| one.student.cmp(&other.student));
    manifest.class = Class::of(students.iter().map(|one| &one.student));
    Ok(others.len())
}

/// Why `new` can't take over the students of `earlier`. All earlier manifests together list `listed`
/// students.
fn obstacle(earlier: &Manifest, new: &Manifest, listed: usize) -> Option<&'static str> {
    [
        ("it has --shard", new.shard != Shard::WHOLE),
        (
            "some of their shards are missing",
            listed < earlier.class.size,
        ),
        (
            "the assignment has changed",
            earlier.assignment != new.assignment,
        ),
        (
            "it has another secret, --seed or --set",
            earlier.values_sha256 != new.values_sha256,
        ),
        (
            "kubedrill's version has changed",
            earlier.kubedrill_version != new.kubedrill_version,
        ),
    ]
    .into_iter()
    .find_map(|(reason, applies)| applies.then_some(reason))
}

/// Why `saved` doesn't hold for `wanted` with these tasks; `None` if it can be reused. Directories
/// don't matter.
pub(crate) fn difference(
    saved: &Graded,
    wanted: &Graded,
    tasks: &[String],
) -> Option<&'static str> {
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
