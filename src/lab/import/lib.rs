//! Turns a Killercoda scenario into a lab, and says what could not be carried over.
//!
//! A scenario comes from a stranger: none of it is run, and nothing outside its directory is read.
#![forbid(unsafe_code)]

mod addons;
mod assets;
mod convert;
mod draft;
mod index;
mod markdown;
mod needs;
mod note;
mod source;
#[cfg(test)]
mod tests;
mod text;

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use lab_format::{InvalidName, LoadError, Name};
use serde::Serialize;

use crate::draft::Files;
pub use crate::note::{Kind, Note};

/// Why nothing was imported.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The scenario can't be read, or can't become a lab.
    #[error("could not import {}: {reason}", path.display())]
    Scenario {
        /// The scenario, or the file in it that is at fault.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// The output directory's name is not a valid name for a lab.
    #[error("{0}; choose another directory with --output")]
    Name(#[from] InvalidName),
    /// The output directory already exists.
    #[error("{} already exists; choose another directory with --output", .0.display())]
    Exists(PathBuf),
    /// The lab could not be written.
    #[error("could not write {}: {source}", path.display())]
    Write {
        /// The file or directory that was being written.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
}

/// A lab that was written.
#[derive(Debug, Serialize)]
pub struct Imported {
    /// Its directory.
    pub lab: String,
    /// How many tasks the lab has.
    pub tasks: usize,
    /// How many of the tasks have a verifier. The others can't be passed.
    pub graded_tasks: usize,
    /// Whether a solution could be made from the scenario.
    pub has_solution: bool,
    /// What could not be carried over, or works differently.
    pub notes: Vec<Note>,
}

/// Imports the scenario in `dir`. The lab's directory is `output`, or else `labs/NAME`. It appears
/// complete or not at all.
///
/// # Errors
/// The scenario is unusable, or the lab's directory exists or can't be written.
pub fn killercoda(dir: &Path, output: Option<&Path>) -> Result<Imported, Error> {
    let refuse = |reason: String| Error::Scenario {
        path: dir.join(index::FILE),
        reason: grade::verdict::escape_controls(reason),
    };
    let index = index::read(dir).map_err(refuse)?;
    let output = output.map_or_else(|| Path::new("labs").join(name_for(dir)), Path::to_owned);
    let id = Name::from_dir(&output)?;
    let draft = convert::convert(dir, &index).map_err(refuse)?;
    let imported = Imported {
        lab: output.display().to_string(),
        tasks: draft.tasks.len(),
        graded_tasks: draft.tasks.iter().flat_map(|task| &task.verifier).count(),
        has_solution: draft.has_solution(),
        notes: draft.notes.clone(),
    };
    let failed = |source| Error::Write {
        path: output.clone(),
        source,
    };
    let temporary = stage(&output, &id, &draft.into_files(&id)).map_err(failed)?;
    let staged = temporary.path().join(&id);
    if let Err(error) = grade::load(&staged, 0) {
        return Err(refuse(format!("its lab is invalid: {}", reason(&error))));
    }
    // Creating the directory claims its name, and a rename replaces only an empty one.
    match fs::create_dir(&output) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            return Err(Error::Exists(output));
        }
        created => created.map_err(failed)?,
    }
    if let Err(error) = fs::rename(&staged, &output) {
        let _ = fs::remove_dir(&output);
        return Err(failed(error));
    }
    Ok(imported)
}

/// Writes the lab into a temporary directory beside `output`.
fn stage(output: &Path, id: &Name, files: &Files) -> io::Result<tempfile::TempDir> {
    let parent = std::path::absolute(output)?.with_file_name("");
    fs::create_dir_all(&parent)?;
    let temporary = tempfile::TempDir::with_prefix_in(".import-", parent)?;
    for (name, bytes) in files {
        let path = temporary.path().join(id).join(name);
        fs::create_dir_all(path.with_file_name(""))?;
        fs::write(path, bytes)?;
    }
    Ok(temporary)
}

/// The first mistake, without the path of the temporary directory.
fn reason(error: &LoadError) -> String {
    match error {
        LoadError::Missing { source, .. } => format!("lab.toml: {source}"),
        LoadError::Invalid(mistakes) => mistakes
            .first()
            .map(|first| format!("{first}: {}", first.label))
            .unwrap_or_default(),
    }
}

/// A lab's name that resembles the name of `dir`.
fn name_for(dir: &Path) -> String {
    let dir = fs::canonicalize(dir).unwrap_or_else(|_| dir.to_owned());
    let name = dir.file_name().unwrap_or_default().to_string_lossy();
    let words = name.split(|letter: char| !letter.is_ascii_alphanumeric());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let name = words.join("-").to_ascii_lowercase();
    match name.as_str() {
        // The lab would take the place of `labs` itself, or of its directory of packs.
        "" | "drills" | "packs" => "scenario".to_owned(),
        name => format!("{name:.63}"),
    }
}
