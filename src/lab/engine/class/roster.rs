//! Finds the students of a class, and the file that each handed in for a lab.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    ffi::OsStr,
    fmt::Write as _,
    fs, io,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

use grade::verdict::escape_controls;
use lab_format::state_file;

use super::{AssignmentKind, Class, LabEntry, Shard, script::EXTENSIONS};
use crate::Error;

const MAX_SUBMISSION_BYTES: u64 = 1 << 20;
const MAX_IGNORED_FILES: usize = 20;

/// Why a file can't be run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Unusable {
    /// The student is responsible, and gets no points.
    Rejected(String),
    /// The instructor may be responsible, so there is no grade.
    NoGrade(String),
}

/// A student, and the file or folder that they handed in.
#[derive(Debug)]
pub struct Student {
    /// The name of the student's folder, or of their file without its extension.
    pub name: String,
    pub(super) path: PathBuf,
    is_folder: bool,
    /// Why none of their labs can be graded.
    problem: Option<String>,
}

/// The students of a class, each once, in the order in which they were given.
#[derive(Debug, Default)]
pub struct Roster {
    /// No two students have the same name.
    pub students: Vec<Student>,
    /// Positions in `students`.
    by_name: BTreeMap<String, usize>,
}

impl Roster {
    /// Each of `paths`, and each entry of the directory `class`, is one submission.
    ///
    /// # Errors
    /// One of `paths` doesn't exist, or `class` can't be listed or is empty.
    pub fn find(paths: &[PathBuf], class: Option<&Path>) -> Result<Self, Error> {
        let mut roster = Self::default();
        for path in paths {
            // A trailing slash would have a link followed.
            let path: PathBuf = path.components().collect();
            if let Err(error) = fs::symlink_metadata(&path)
                && error.kind() == io::ErrorKind::NotFound
            {
                let message = format!("could not read the submission {}: {error}", shown(&path));
                return Err(Error::Usage(message));
            }
            // The link may be the student's or the instructor's.
            let link = path.ancestors().skip(1).find(|dir| dir.is_symlink());
            let problem = link.map(|link| {
                let link = shown(link);
                format!("{link} is a symbolic link; if it is yours, give the real path")
            });
            roster.add(path, problem);
        }
        if let Some(dir) = class {
            let unusable = |why: &str| Error::Usage(format!("--class {}: {why}", shown(dir)));
            let entries = entries(dir).map_err(|error| unusable(&error.to_string()))?;
            if entries.is_empty() {
                return Err(unusable("the directory has no submissions"));
            }
            entries.into_iter().for_each(|path| roster.add(path, None));
        }
        Ok(roster)
    }

    fn add(&mut self, path: PathBuf, problem: Option<String>) {
        let is_folder = is_folder(&path);
        let name = student_name(&path, is_folder);
        match self.by_name.entry(name.clone()) {
            Entry::Vacant(free) => {
                free.insert(self.students.len());
                self.students.push(Student {
                    name,
                    path,
                    is_folder,
                    problem,
                });
            }
            Entry::Occupied(taken) => {
                let first = &mut self.students[*taken.get()];
                if first.path != path {
                    let file = |path: &Path| shown(path.file_name().unwrap_or(path.as_os_str()));
                    let mut files = [file(&first.path), file(&path)];
                    files.sort();
                    first.problem = Some(format!(
                        "several submissions have this student's name ({}); remove or rename one",
                        files.join(", ")
                    ));
                }
            }
        }
    }

    pub(super) fn class(&self) -> Class {
        Class::of(self.by_name.keys())
    }

    pub(super) fn has(&self, student: &str) -> bool {
        self.by_name.contains_key(student)
    }

    /// The students of `shard`, in the order in which they were given.
    pub(super) fn shard(&self, shard: Shard) -> Vec<&Student> {
        let sorted = self.by_name.values().copied();
        let mut places: Vec<usize> = sorted.skip(shard.index - 1).step_by(shard.count).collect();
        places.sort_unstable();
        places.into_iter().map(|at| &self.students[at]).collect()
    }
}

impl Student {
    /// The file for the lab `lab`.
    pub(super) fn file(&self, lab: &str, kind: AssignmentKind) -> Result<PathBuf, Unusable> {
        if let Some(problem) = &self.problem {
            return Err(Unusable::NoGrade(problem.clone()));
        }
        let reject = |reason| Err(Unusable::Rejected(reason));
        match (self.is_folder, kind) {
            (false, AssignmentKind::Lab) => Ok(self.path.clone()),
            (false, AssignmentKind::Pack) => reject(format!(
                "a pack takes a folder, with {lab}.sh or {lab}.yaml in it"
            )),
            (true, _) => match lab_files(&self.path, lab).as_slice() {
                [] => reject(format!("the folder has no {lab}.sh or {lab}.yaml")),
                [file] => Ok(self.path.join(file)),
                several => reject(format!(
                    "the folder has {}, but only one file can be graded",
                    several.join(" and ")
                )),
            },
        }
    }

    /// The names in the student's folder that belong to none of `labs`.
    pub(super) fn ignored_files(&self, labs: &[LabEntry]) -> Vec<String> {
        if !self.is_folder {
            return Vec::new();
        }
        let used = Vec::from_iter(labs.iter().flat_map(|one| lab_files(&self.path, &one.lab)));
        let paths = entries(&self.path).unwrap_or_default();
        let names = paths.iter().filter_map(|path| path.file_name().map(shown));
        let ignored = names.filter(|name| !used.contains(name));
        ignored.take(MAX_IGNORED_FILES).collect()
    }

    /// Whether this is a directory of several submissions, and not one for any of `labs`.
    pub(super) fn looks_like_a_class(&self, labs: &[&str]) -> bool {
        let has_lab = |dir: &Path| labs.iter().any(|lab| !lab_files(dir, lab).is_empty());
        let is_submission = |path: &&PathBuf| match is_folder(path) {
            true => has_lab(path),
            false => EXTENSIONS
                .map(OsStr::new)
                .map(Some)
                .contains(&path.extension()),
        };
        self.is_folder
            && !has_lab(&self.path)
            && entries(&self.path).is_ok_and(|all| all.iter().filter(is_submission).count() > 1)
    }
}

/// Reads a submitted file. A link could lead to a solution or a private file, so none is followed.
pub(super) fn read(file: &Path) -> Result<Vec<u8>, Unusable> {
    state_file::read(file, MAX_SUBMISSION_BYTES).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => Unusable::Rejected(error.to_string()),
        _ => Unusable::NoGrade(format!("could not read the submission: {error}")),
    })
}

/// The names of the files for `lab` in a folder. In an unreadable folder, that is the first name
/// tried, so that reading it reports the error.
fn lab_files(folder: &Path, lab: &str) -> Vec<String> {
    let mut found = Vec::new();
    for name in EXTENSIONS.map(|extension| format!("{lab}.{extension}")) {
        match fs::symlink_metadata(folder.join(&name)) {
            Ok(_) => found.push(name),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(_) => return vec![name],
        }
    }
    found
}

/// The entries of a class's directory, sorted. The root of a volume has `lost+found`.
fn entries(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir)? {
        let name = entry?.file_name();
        if !name.as_bytes().starts_with(b".") && name != "lost+found" {
            paths.push(dir.join(name));
        }
    }
    paths.sort();
    Ok(paths)
}

fn is_folder(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|found| found.is_dir())
}

fn student_name(path: &Path, is_folder: bool) -> String {
    let name = match is_folder {
        true => path.file_name(),
        false => path.file_stem(),
    };
    // `.` and `..` have no name of their own.
    let resolved = || Some(shown(path.canonicalize().ok()?.file_name()?));
    let name = name.map(shown).or_else(resolved);
    name.unwrap_or_else(|| shown(path))
}

/// A path or a name, with control characters and bytes that aren't UTF-8 escaped.
pub fn shown(name: &(impl AsRef<OsStr> + ?Sized)) -> String {
    let mut text = String::new();
    for chunk in name.as_ref().as_bytes().utf8_chunks() {
        text += &escape_controls(chunk.valid());
        for byte in chunk.invalid() {
            let _ = write!(text, "\\x{byte:02x}");
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn class(files: &[&[u8]]) -> (tempfile::TempDir, Roster) {
        let dir = tempfile::tempdir().expect("a directory");
        for file in files {
            let path = dir.path().join(OsStr::from_bytes(file));
            fs::create_dir_all(path.parent().expect("a parent")).expect("a directory");
            fs::write(path, "true").expect("written");
        }
        let roster = Roster::find(&[], Some(dir.path())).expect("a class");
        (dir, roster)
    }

    #[test]
    fn shards_take_turns_by_name_whatever_the_order_and_the_prefix() {
        let files: [&[u8]; 6] = [
            b"a.b.sh",
            b"c.d/x",
            b"e\n",
            b"f\xff.sh",
            b"f\xfe",
            b".git/x",
        ];
        let (dir, roster) = class(&files);
        let names = |roster: &Roster, index| -> Vec<String> {
            let students = roster.shard(Shard { index, count: 2 }).into_iter();
            students.map(|student| student.name.clone()).collect()
        };
        assert_eq!(names(&roster, 1), ["a.b", "e\\n", "f\\xff"]);
        assert_eq!(names(&roster, 2), ["c.d", "f\\xfe"]);
        assert_eq!(roster.class(), class(&files).1.class());
        let real = dir.path().canonicalize().expect("a path");
        let paths = ["e\n", "c.d/", "a.b.sh", "c.d"].map(|file| real.join(file));
        let given = Roster::find(&paths, None).expect("a class");
        assert_eq!(names(&given, 1), ["e\\n", "a.b"]);
        assert_eq!(given.students[1].problem, None);
    }

    #[test]
    fn each_student_has_one_file_for_a_lab_or_a_reason() {
        use AssignmentKind::{Lab, Pack};
        let (_dir, roster) = class(&[
            b"a.sh",
            b"b/lab.yml",
            b"c/other.sh",
            b"d/lab.sh",
            b"d/lab.yaml",
            b"e.sh",
            b"e/lab.sh",
        ]);
        for (at, kind, expected) in [
            (0, Lab, "a.sh\")"),
            (0, Pack, "Rejected(\"a pack takes a folder"),
            (1, Pack, "b/lab.yml\")"),
            (2, Lab, "Rejected(\"the folder has no lab.sh"),
            (3, Lab, "Rejected(\"the folder has lab.sh and lab.yaml"),
            (4, Lab, "NoGrade(\"several submissions"),
        ] {
            let found = format!("{:?}", roster.students[at].file("lab", kind));
            assert!(found.contains(expected), "{found}");
        }
    }

    #[test]
    fn a_class_is_told_from_a_folder() {
        let (_dir, roster) = class(&[
            b"class/ada.sh",
            b"class/bob/lab.sh",
            b"misnamed/solution.sh",
            b"student/lab.sh",
            b"student/notes.sh",
        ]);
        let students = roster.students.iter();
        let found = Vec::from_iter(students.map(|one| one.looks_like_a_class(&["lab"])));
        assert_eq!(found, [true, false, false]);
    }
}
