//! Finds labs and exam packs by name or path.

use std::{
    collections::BTreeSet,
    env, fs,
    path::{Path, PathBuf},
};

use engine::submissions::Target;
use lab_format::{Name, Order, standard};

use crate::error::Error;

/// The directories of labs that the user chose, or that came with the program, in order of
/// precedence: `$KUBEDRILL_LABS` and the built-in labs.
fn trusted_dirs() -> Vec<PathBuf> {
    let chosen = env::var_os("KUBEDRILL_LABS").map(PathBuf::from);
    let dirs = chosen.into_iter().chain([standard::BUILTIN.into()]);
    dirs.filter(|labs_dir| standard::is_dir(labs_dir)).collect()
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
fn search_path() -> Vec<PathBuf> {
    let mut dirs = trusted_dirs();
    dirs.extend(Some(PathBuf::from(LABS)).filter(|labs| labs.is_dir()));
    dirs
}

const LABS: &str = "labs";

/// Resolves a path from the command line. If there is no `./labs`, a leading `labs` means the first
/// of the [`search_path`].
pub fn path(typed: &str) -> PathBuf {
    match (Path::new(typed).strip_prefix(LABS), search_path().first()) {
        (Ok(below), Some(labs_dir)) if !Path::new(LABS).is_dir() => labs_dir.join(below),
        _ => typed.into(),
    }
}

/// Whether `path` stays in `labs_dir` after resolving links. Tells the user if it doesn't.
fn check_inside(labs_dir: &Path, path: &Path) -> bool {
    let leads_out = standard::leads_out(labs_dir, path);
    if leads_out {
        let path = path.display();
        eprintln!("kubedrill: ignoring {path}: it is a link that leads out of its directory");
    }
    !leads_out
}

/// Canonicalizes `path`, unless it is built in.
fn absolute(path: &Path) -> Result<PathBuf, Error> {
    if standard::is_builtin(path) {
        return Ok(path.components().collect());
    }
    fs::canonicalize(path).map_err(Error::io("open", path))
}

/// The recommended order of labs, concatenated along the search path.
///
/// # Errors
/// An `order.toml` is invalid.
pub fn order() -> Result<Order, Error> {
    let mut all = Order::default();
    for labs_dir in search_path() {
        all.groups.extend(Order::load(&labs_dir)?.groups);
    }
    Ok(all)
}

/// The labs in a directory, sorted by name.
pub fn labs_in(labs_dir: &Path) -> Vec<PathBuf> {
    let mut labs = standard::entries(labs_dir);
    labs.retain(|dir| is_lab(dir) && check_inside(labs_dir, dir));
    labs
}

fn is_lab(dir: &Path) -> bool {
    standard::is_file(&dir.join("lab.toml"))
}

/// All labs on the search path; the first of each name wins.
pub fn all() -> Vec<PathBuf> {
    collect_from_search_path(labs_in)
}

/// Collects what `on` finds in each directory of the search path; the first of each name wins.
fn collect_from_search_path(on: impl Fn(&Path) -> Vec<PathBuf>) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> = search_path()
        .iter()
        .flat_map(|labs_dir| on(labs_dir))
        .collect();
    let mut names = BTreeSet::new();
    found.retain(|path| names.insert(path.file_name().map(ToOwned::to_owned)));
    found
}

/// The directory of the lab `wanted`, which is a name or a path.
///
/// # Errors
/// There is no such lab.
pub fn lab(wanted: &str) -> Result<PathBuf, Error> {
    let dir = strip_lab_file(path(wanted));
    if let Some(lab) = lab_by_name(&search_path(), wanted) {
        warn_if_shadowed(&lab, wanted);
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

/// The lab or pack for `grade`, whose current directory may be a student's checkout. A name is never
/// looked up there, and a path means only itself.
///
/// # Errors
/// There is no such lab or pack.
pub fn assignment(wanted: &str) -> Result<Target, Error> {
    let dirs = trusted_dirs();
    let is_named = |file: &PathBuf| file.file_stem() == Some(wanted.as_ref());
    let file = match lab_by_name(&dirs, wanted) {
        Some(_) => None,
        None if is_pack(wanted.as_ref()) => Some(wanted.into()),
        None => dirs.iter().flat_map(|dir| packs_in(dir)).find(is_named),
    };
    if let Some(file) = file {
        let name = file.file_name().unwrap_or_default();
        return Ok(Target::Pack(
            absolute(&file.with_file_name("."))?.join(name),
        ));
    }
    lab_to_grade(wanted).map(Target::Lab)
}

fn lab_to_grade(wanted: &str) -> Result<PathBuf, Error> {
    if let Some(lab) = lab_by_name(&trusted_dirs(), wanted) {
        return absolute(&lab);
    }
    let dir = strip_lab_file(wanted.into());
    if wanted.parse::<Name>().is_err() && is_lab(&dir) {
        return absolute(&dir);
    }
    if wanted.ends_with(".toml") {
        return Err(Error::Usage(format!("no such file: {wanted}")));
    }
    let elsewhere = lab(wanted).or_else(|error| pack_by_name(wanted).ok_or(error))?;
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
fn strip_lab_file(path: PathBuf) -> PathBuf {
    match path.ends_with("lab.toml") {
        true => path.with_file_name("."),
        false => path,
    }
}

fn lab_by_name(dirs: &[PathBuf], wanted: &str) -> Option<PathBuf> {
    let name: Name = wanted.parse().ok()?;
    let labs_dir = dirs.iter().find(|labs_dir| {
        let dir = labs_dir.join(&name);
        is_lab(&dir) && check_inside(labs_dir, &dir)
    });
    Some(labs_dir?.join(name))
}

/// Tells the user if the current directory has a different lab of the same name as `chosen`.
fn warn_if_shadowed(chosen: &Path, name: &str) {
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
pub fn packs_in(labs_dir: &Path) -> Vec<PathBuf> {
    let dir = labs_dir.join(PACKS);
    let mut packs = standard::entries(&dir);
    let is_inside = check_inside(labs_dir, &dir);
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
    collect_from_search_path(packs_in)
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
            Some(labs_dir) => packs_in(labs_dir),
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
    if standard::is_dir(&path) && !is_lab(&path) && lab_by_name(&search_path(), wanted).is_none() {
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
