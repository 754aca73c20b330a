//! Finds labs and exam packs by name or path.

use std::{
    collections::BTreeSet,
    env, fs,
    path::{Path, PathBuf},
};

use lab_format::{Name, Order, standard};

use crate::error::Error;

/// The directories of labs that the user chose, or that came with the program, in order of
/// precedence: `$KUBEDRILL_LABS` and the built-in labs.
fn trusted_shelves() -> Vec<PathBuf> {
    let chosen = env::var_os("KUBEDRILL_LABS").map(PathBuf::from);
    let shelves = chosen.into_iter().chain([standard::BUILTIN.into()]);
    shelves.filter(|shelf| standard::is_dir(shelf)).collect()
}

/// Checks `$KUBEDRILL_LABS`, so that a typing mistake doesn't select a built-in lab instead.
///
/// # Errors
/// It is set, but not to a directory.
pub fn check_environment() -> Result<(), Error> {
    match env::var_os("KUBEDRILL_LABS").map(PathBuf::from) {
        Some(dir) if !dir.as_os_str().is_empty() && !dir.is_dir() => Err(Error::Usage(format!(
            "KUBEDRILL_LABS is {}, which is not a directory",
            dir.display()
        ))),
        _ => Ok(()),
    }
}

/// The search path for labs. `./labs` comes last: the current directory may be anybody's, so it can
/// add labs but never replace one.
fn shelves() -> Vec<PathBuf> {
    let mut shelves = trusted_shelves();
    shelves.extend(Some(PathBuf::from(LABS)).filter(|labs| labs.is_dir()));
    shelves
}

const LABS: &str = "labs";

/// Resolves a path from the command line. If there is no `./labs`, a leading `labs` means the first
/// of the [`shelves`].
pub fn path(typed: &str) -> PathBuf {
    match (Path::new(typed).strip_prefix(LABS), shelves().first()) {
        (Ok(below), Some(shelf)) if !Path::new(LABS).is_dir() => shelf.join(below),
        _ => typed.into(),
    }
}

/// Whether `path` stays in `shelf` after resolving links. Tells the user if it doesn't.
fn stays_in(shelf: &Path, path: &Path) -> bool {
    let leads_out = path.is_symlink() && !standard::is_inside(shelf, path);
    if leads_out {
        let path = path.display();
        eprintln!("kubedrill: ignoring {path}: it is a link that leads out of its directory");
    }
    !leads_out
}

/// Canonicalizes `path`, unless it is built in.
fn absolute(path: &Path) -> Result<PathBuf, Error> {
    if standard::holds(path) {
        return Ok(path.components().collect());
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
    labs.retain(|dir| is_lab(dir) && stays_in(shelf, dir));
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
    let mut found: Vec<PathBuf> = shelves().iter().flat_map(|shelf| on(shelf)).collect();
    let mut names = BTreeSet::new();
    found.retain(|path| names.insert(path.file_name().map(ToOwned::to_owned)));
    found
}

/// The directory of the lab `wanted`, which is a name or a path.
///
/// # Errors
/// There is no such lab.
pub fn lab(wanted: &str) -> Result<PathBuf, Error> {
    let dir = without_file(path(wanted));
    if let Some(lab) = lab_by_name(&shelves(), wanted) {
        mention_namesake(&lab, wanted);
        return absolute(&lab);
    }
    if is_lab(&dir) {
        return absolute(&dir);
    }
    let labs = all();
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
        return Err(Error::Usage(match standard::is_dir(&dir) {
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

/// Like [`lab`], for `grade`, whose current directory may be a student's checkout. A name is never
/// looked up there, and a path means only itself.
///
/// # Errors
/// There is no such lab.
pub fn lab_to_grade(wanted: &str) -> Result<PathBuf, Error> {
    if let Some(lab) = lab_by_name(&trusted_shelves(), wanted) {
        return absolute(&lab);
    }
    let dir = without_file(wanted.into());
    if wanted.parse::<Name>().is_err() && is_lab(&dir) {
        return absolute(&dir);
    }
    let elsewhere = lab(wanted)?;
    Err(Error::Usage(match wanted.contains('/') {
        true => format!("no such directory: {wanted}"),
        false => format!(
            "`grade` doesn't look for `{wanted}` in the current directory, which may be a \
             student's; if you trust {}, give its path",
            elsewhere.display()
        ),
    }))
}

/// The directory of `path` if that names a `lab.toml`, and otherwise `path`.
fn without_file(path: PathBuf) -> PathBuf {
    match path.ends_with("lab.toml") {
        true => path.with_file_name("."),
        false => path,
    }
}

fn lab_by_name(shelves: &[PathBuf], wanted: &str) -> Option<PathBuf> {
    let name: Name = wanted.parse().ok()?;
    let shelf = shelves.iter().find(|shelf| {
        let dir = shelf.join(&name);
        is_lab(&dir) && stays_in(shelf, &dir)
    });
    Some(shelf?.join(name))
}

/// Tells the user if the current directory has a different lab of the same name as `chosen`.
fn mention_namesake(chosen: &Path, name: &str) {
    let text = |dir: &Path| standard::read(dir, &dir.join("lab.toml")).ok();
    let namesakes = [Path::new(LABS).join(name), Path::new(".").join(name)];
    let differs = |dir: &&PathBuf| is_lab(dir) && text(dir) != text(chosen);
    if let Some(other) = namesakes.iter().find(differs) {
        let (source, other) = (standard::source(chosen), other.display());
        eprintln!("Using `{name}` ({source}). For the one in this directory, write `{other}`.");
    }
}

fn pack_by_name(wanted: &str) -> Option<PathBuf> {
    let mut packs = all_packs().into_iter();
    packs.find(|file| file.file_stem() == Some(wanted.as_ref()))
}

/// The exam packs that belong to a directory of labs, sorted by name.
pub fn packs_in(shelf: &Path) -> Vec<PathBuf> {
    let dir = shelf.join(PACKS);
    let mut packs = standard::entries(&dir);
    let is_inside = stays_in(shelf, &dir);
    packs.retain(|file| is_inside && is_pack(file));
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
        // The file itself may be a link, which loading it checks.
        let name = file.file_name().unwrap_or_default();
        return Ok(absolute(&file.with_file_name("."))?.join(name));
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
    if standard::is_dir(&path) && !is_lab(&path) && lab_by_name(&shelves(), wanted).is_none() {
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
