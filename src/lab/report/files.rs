//! Finds and reads manifests and results.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use engine::{
    Error,
    class::{Graded, Manifest, Shard},
    state,
};
use grade::Report;

use crate::problem::{Problem, ProblemKind};

/// Far more than any lab has, and few enough that hundredths fit in a `u32`.
const MAX_POINTS: u64 = 1_000_000;

/// What was found in the directories of results, each with its path.
#[derive(Debug, Default)]
pub struct Files {
    pub(crate) manifests: Vec<(String, Manifest)>,
    pub(crate) results: Vec<(String, Graded)>,
    pub(crate) unreadable: Vec<Problem>,
}

/// Reads all JSON files in and below `dirs`, apart from dot files. Links in them aren't followed.
///
/// # Errors
/// One of `dirs` itself can't be read.
pub fn read(dirs: &[PathBuf]) -> Result<Files, Error> {
    for dir in dirs {
        fs::read_dir(dir).map_err(|error| {
            Error::Usage(format!(
                "could not read the directory {}: {error}; expected the `--results` of `kubedrill \
                 grade`",
                dir.display()
            ))
        })?;
    }
    let mut files = Files::default();
    let mut pending = dirs.to_vec();
    // The same directory may be given twice, or inside another.
    let mut seen = BTreeSet::new();
    while let Some(dir) = pending.pop() {
        if seen.insert(fs::canonicalize(&dir).unwrap_or_else(|_| dir.clone()))
            && let Err(error) = files.add_directory(&dir, &mut pending)
        {
            files.skip(&dir, &error);
        }
    }
    Ok(files)
}

impl Files {
    fn add_directory(&mut self, dir: &Path, pending: &mut Vec<PathBuf>) -> io::Result<()> {
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            let (path, kind) = (entry.path(), entry.file_type()?);
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with('.') {
                continue;
            }
            if kind.is_dir() {
                pending.push(path);
            } else if (kind.is_symlink() || path.extension().is_some_and(|end| end == "json"))
                && let Err(error) = self.add_file(&path, &name)
            {
                self.skip(&path, &error);
            }
        }
        Ok(())
    }

    fn add_file(&mut self, path: &Path, name: &str) -> io::Result<()> {
        let shown = path.to_string_lossy().into_owned();
        let unreadable = |error: state::Error| io::Error::other(format!("it {}", error.problem));
        if Shard::from_file_name(name).is_some() {
            let manifest = state::load(path).map_err(unreadable)?;
            if !is_plausible(&manifest) {
                return Err(io::Error::other("it has an impossible shard or weight"));
            }
            self.manifests.push((shown, manifest));
            return Ok(());
        }
        let graded: Graded = state::load(path).map_err(unreadable)?;
        if !graded.report.as_ref().is_none_or(adds_up) {
            return Err(io::Error::other("its points don't add up"));
        }
        self.results.push((shown, graded));
        Ok(())
    }

    fn skip(&mut self, path: &Path, error: &io::Error) {
        let message = format!("{}: {error}", path.display());
        self.unreadable
            .push(Problem::new(ProblemKind::Unreadable, message));
    }
}

fn is_plausible(manifest: &Manifest) -> bool {
    let mut weights = manifest.students.iter().map(|student| {
        let labs = student.labs.iter();
        labs.map(|lab| u64::from(lab.weight)).sum::<u64>()
    });
    (1..=manifest.shard.count).contains(&manifest.shard.index)
        && weights.all(|weight| (1..=100).contains(&weight))
}

fn adds_up(report: &Report) -> bool {
    let (mut points, mut earned) = (0, 0);
    for task in &report.tasks {
        if u64::from(task.earned_hundredths) > u64::from(task.points) * 100 {
            return false;
        }
        points += u64::from(task.points);
        earned += u64::from(task.earned_hundredths);
    }
    points <= MAX_POINTS
        && points == u64::from(report.points)
        && earned == u64::from(report.earned_hundredths)
}
