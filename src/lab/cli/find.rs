//! Finds labs and exam packs by name or path.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use lab_format::{Order, standard};

use crate::error::Error;

/// The search path for labs, in order of precedence: `./labs`, `$KUBEDRILL_LABS`, and the built-in
/// labs.
fn shelves() -> Vec<PathBuf> {
    let mut shelves = vec![PathBuf::from(LABS)];
    shelves.extend(env::var_os("KUBEDRILL_LABS").map(PathBuf::from));
    shelves.push(standard::SHELF.into());
    shelves.retain(|shelf| standard::is_dir(shelf));
    shelves
}

const LABS: &str = "labs";

/// Resolves a path from the command line. A leading `labs` means the first of the [`shelves`].
pub fn path(typed: &str) -> PathBuf {
    match (Path::new(typed).strip_prefix(LABS), shelves().first()) {
        (Ok(below), Some(shelf)) => shelf.join(below),
        _ => typed.into(),
    }
}

/// Canonicalizes `path`, unless it is built in.
fn absolute(path: &Path) -> Result<PathBuf, Error> {
    if standard::holds(path) {
        return Ok(path.to_owned());
    }
    fs::canonicalize(path).map_err(|source| Error::Io {
        what: "open",
        path: path.to_owned(),
        source,
    })
}

/// The recommended order of labs, concatenated along the search path.
///
/// # Errors
/// An `order.toml` is invalid.
pub fn order() -> Result<Order, Error> {
    let mut all = Order::default();
    for shelf in shelves() {
        all.groups.extend(Order::load(&shelf)?.groups);
    }
    Ok(all)
}

/// The labs in a directory, sorted by name.
pub fn labs_in(shelf: &Path) -> Vec<PathBuf> {
    let mut labs = standard::entries(shelf);
    labs.retain(|dir| is_lab(dir));
    labs
}

fn is_lab(dir: &Path) -> bool {
    standard::is_file(&dir.join("lab.toml"))
}

/// All labs on the search path; the first of each name wins.
pub fn all() -> Vec<PathBuf> {
    nearest_of_each(labs_in)
}

/// Collects what `on` finds in each directory of the search path; the first of each name wins.
fn nearest_of_each(on: impl Fn(&Path) -> Vec<PathBuf>) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> = Vec::new();
    for path in shelves().iter().flat_map(|shelf| on(shelf)) {
        if !found
            .iter()
            .any(|other| other.file_name() == path.file_name())
        {
            found.push(path);
        }
    }
    found
}

/// The directory of the lab `wanted`, which is a name or a path.
///
/// # Errors
/// There is no such lab.
pub fn lab(wanted: &str) -> Result<PathBuf, Error> {
    let path = path(wanted);
    let dir = if path.file_name().is_some_and(|name| name == "lab.toml") {
        path.parent().unwrap_or(Path::new("."))
    } else {
        &path
    };
    if is_lab(dir) {
        return absolute(dir);
    }
    let labs = all();
    if let Some(lab) = labs
        .iter()
        .find(|lab| lab.file_name() == Some(wanted.as_ref()))
    {
        return absolute(lab);
    }
    let names: Vec<&str> = labs
        .iter()
        .filter_map(|lab| lab.file_name()?.to_str())
        .collect();
    if pack_by_name(wanted).is_some() {
        return Err(Error::Usage(format!(
            "`{wanted}` is an exam, not a lab: `kubedrill exam {wanted}`"
        )));
    }
    if wanted.contains('/') {
        return Err(Error::Usage(match standard::is_dir(dir) {
            true => format!("the directory {wanted} has no lab.toml"),
            false => format!("no such directory: {wanted}"),
        }));
    }
    let mut message = format!("there is no lab `{wanted}`");
    match lab_format::diagnostic::nearest(wanted, &names) {
        Some(near) => message += &format!("; did you mean `{near}`?"),
        None => message += "; `kubedrill list` shows the labs",
    }
    Err(Error::Usage(message))
}

fn pack_by_name(wanted: &str) -> Option<PathBuf> {
    let mut packs = all_packs().into_iter();
    packs.find(|file| file.file_stem() == Some(wanted.as_ref()))
}

/// The exam packs that belong to a directory of labs, sorted by name.
pub fn packs_in(shelf: &Path) -> Vec<PathBuf> {
    let mut packs = standard::entries(&shelf.join(PACKS));
    packs.retain(|file| is_pack(file));
    packs
}

/// The directory of exam packs, next to the labs.
const PACKS: &str = "packs";

fn is_pack(file: &Path) -> bool {
    file.extension().is_some_and(|ending| ending == "toml")
        && file.file_name().is_some_and(|name| name != "lab.toml")
        && standard::is_file(file)
}

/// All exam packs on the search path; the first of each name wins.
pub fn all_packs() -> Vec<PathBuf> {
    nearest_of_each(packs_in)
}

/// The file of the exam pack `wanted`, a name or a path.
///
/// # Errors
/// There is no such pack.
pub fn pack(wanted: &str) -> Result<PathBuf, Error> {
    let path = path(wanted);
    let found = if is_pack(&path) {
        Some(path)
    } else {
        pack_by_name(wanted)
    };
    if let Some(file) = found {
        return absolute(&file);
    }
    if lab(wanted).is_ok() {
        return Err(Error::Usage(format!(
            "`{wanted}` is a lab, not an exam: `kubedrill start {wanted}`"
        )));
    }
    let packs = all_packs();
    let names: Vec<&str> = packs
        .iter()
        .filter_map(|file| file.file_stem()?.to_str())
        .collect();
    let mut message = format!("there is no exam `{wanted}`");
    match lab_format::diagnostic::nearest(wanted, &names) {
        Some(near) => message += &format!("; did you mean `{near}`?"),
        None => message += &format!("; choose from {}", names.join(", ")),
    }
    Err(Error::Usage(message))
}

/// The exam packs that `wanted` names: a file, a directory of packs, or a name that no lab has.
/// Empty if it is none of these.
pub fn packs(wanted: &str) -> Vec<PathBuf> {
    let path = path(wanted);
    if standard::is_dir(&path) {
        let inside = path.file_name().is_some_and(|name| name == PACKS);
        return match path.parent().filter(|_| inside) {
            Some(shelf) => packs_in(shelf),
            None => Vec::new(),
        };
    }
    if is_pack(&path) {
        return vec![path];
    }
    let is_lab = lab(wanted).is_ok();
    pack(wanted).ok().filter(|_| !is_lab).into_iter().collect()
}

/// The labs that `wanted` names: one lab, or all labs in a directory.
///
/// # Errors
/// No lab matches.
pub fn labs(wanted: &str) -> Result<Vec<PathBuf>, Error> {
    let path = path(wanted);
    if standard::is_dir(&path) && !is_lab(&path) {
        let labs = labs_in(&path);
        if labs.is_empty() {
            return Err(Error::Usage(format!(
                "{wanted} contains no directory with a lab.toml"
            )));
        }
        return Ok(labs);
    }
    Ok(vec![lab(wanted)?])
}
