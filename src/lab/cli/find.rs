//! Finds labs and exam packs by name or path.

use std::{
    env,
    path::{Path, PathBuf},
};

pub(crate) use engine::course::catalog::absolute;
use engine::{
    class::Target,
    course::catalog::{Catalog, Entry, Filter, Kind, LABS, SearchPath},
    host,
};
use lab_format::{
    Name,
    diagnostic::nearest,
    layout::{PACKS, is_lab, is_pack},
    standard,
};

use crate::{error::Error, fit::excerpt, page::Page};

/// How many labs are suggested for a name that is none.
const MAX_SUGGESTIONS: usize = 10;

/// Looks for something on `search_path`, and tells the user what was ignored.
fn search<T>(search_path: SearchPath, look: impl FnOnce(&SearchPath) -> T) -> T {
    let found = look(&search_path);
    print_warnings(&search_path.take_warnings());
    found
}

fn print_warnings(warnings: &[String]) {
    for warning in warnings {
        eprintln!("kubedrill: {warning}");
    }
}

/// The catalogue with the user's results. Tells the user what was ignored.
///
/// # Errors
/// The sessions can't be listed.
pub(crate) fn catalog() -> Result<Catalog, Error> {
    let catalog = Catalog::load(&host::home()?)?;
    print_warnings(&catalog.warnings);
    Ok(catalog)
}

/// Checks `$KUBEDRILL_LABS`, so that a typing mistake doesn't select a built-in lab instead.
///
/// # Errors
/// It is set, but not to a directory.
pub(crate) fn check_environment() -> Result<(), Error> {
    match env::var_os("KUBEDRILL_LABS").map(PathBuf::from) {
        Some(dir) if !dir.as_os_str().is_empty() && !dir.is_dir() => Err(Error::Usage(format!(
            "KUBEDRILL_LABS is {}, which is not a directory",
            dir.display()
        ))),
        _ => Ok(()),
    }
}

/// Resolves a path from the command line. If there is no `./labs`, a leading `labs` means the first
/// of the search path.
pub(crate) fn path(typed: &str) -> PathBuf {
    match (
        Path::new(typed).strip_prefix(LABS),
        SearchPath::from_env().first(),
    ) {
        (Ok(below), Some(labs_dir)) if !Path::new(LABS).is_dir() => labs_dir.join(below),
        _ => typed.into(),
    }
}

/// The labs directly in a directory, sorted by name.
fn labs_in(dir: &Path) -> Vec<PathBuf> {
    search(SearchPath::default(), |search| search.labs_in(dir))
}

/// The directory of the lab or drill `wanted`, which is a name or a path.
///
/// # Errors
/// There is no such lab.
pub(crate) fn lab(wanted: &str) -> Result<PathBuf, Error> {
    let dir = strip_lab_file(path(wanted));
    if let Some(lab) = lab_by_name(wanted) {
        warn_if_shadowed(&lab, wanted);
        return absolute(&lab);
    }
    if is_lab(&dir) {
        return absolute(&dir);
    }
    if pack_by_name(wanted).is_some() {
        let mut message = format!("`{wanted}` is an exam, not a lab: `kubedrill exam {wanted}`");
        if !labs_about(&Catalog::without_results(&SearchPath::from_env()), wanted).is_empty() {
            message += &format!("; `kubedrill list {wanted}` shows the labs about it");
        }
        return Err(Error::Usage(message));
    }
    if wanted.contains('/') {
        return Err(Error::Usage(match standard::is_dir(&dir) {
            true => format!("the directory {wanted} has no lab.toml"),
            false => format!("no such directory: {wanted}"),
        }));
    }
    let catalog = Catalog::without_results(&SearchPath::from_env());
    Err(Error::Usage(format!(
        "there is no lab `{wanted}`; {}",
        suggestions(&catalog, wanted, Page::for_stderr())
    )))
}

/// The labs and drills that `list WORD` shows.
fn labs_about<'a>(catalog: &'a Catalog, word: &str) -> Vec<&'a Entry> {
    let filter = Filter {
        words: vec![word.into()],
        ..Filter::default()
    };
    let labs = catalog.entries.iter().filter(|one| one.kind != Kind::Exam);
    labs.filter(|lab| filter.matches(lab)).collect()
}

/// The labs that are about `wanted`, or else the one whose name is nearly that.
fn suggestions(catalog: &Catalog, wanted: &str, page: Page) -> String {
    let labs = catalog.entries.iter().filter(|one| one.kind != Kind::Exam);
    let found = labs_about(catalog, wanted);
    if found.is_empty() {
        return match nearest(wanted, &Vec::from_iter(labs.map(|lab| lab.name.as_str()))) {
            Some(near) => format!("did you mean `{near}`?"),
            None => "`kubedrill list` shows the labs".into(),
        };
    }
    if let [only] = found[..] {
        return format!("did you mean `{}`?", only.name);
    }
    let shown = &found[..found.len().min(MAX_SUGGESTIONS)];
    let width = shown.iter().map(|lab| lab.name.len()).max().unwrap_or(0);
    let mut text = "did you mean one of these?".to_owned();
    for lab in shown {
        let kind = if lab.kind == Kind::Drill {
            "drill"
        } else {
            "lab"
        };
        let start = format!("  {:<width$}  {kind:<5}  ", lab.name);
        let room = page
            .columns
            .unwrap_or(usize::MAX)
            .saturating_sub(start.len());
        text += &format!("\n{start}{}", excerpt(&lab.title, room));
    }
    if found.len() > shown.len() {
        text += &format!("\n`kubedrill list {wanted}` shows all {}.", found.len());
    }
    text
}

/// The lab or pack for `grade`, whose current directory may be a student's checkout. A name is never
/// looked up there, and a path means only itself.
///
/// # Errors
/// There is no such lab or pack.
pub(crate) fn assignment(wanted: &str) -> Result<Target, Error> {
    let file = match SearchPath::trusted().lab(wanted) {
        Some(_) => None,
        None if is_pack(wanted.as_ref()) => Some(wanted.into()),
        None => search(SearchPath::trusted(), |search| search.pack(wanted)),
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
    if let Some(lab) = search(SearchPath::trusted(), |search| search.lab(wanted)) {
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

fn lab_by_name(wanted: &str) -> Option<PathBuf> {
    search(SearchPath::from_env(), |search| search.lab(wanted))
}

/// Tells the user if the current directory has a different lab of the same name as `chosen`.
fn warn_if_shadowed(chosen: &Path, name: &str) {
    let text = |dir: &Path| standard::read(dir, &dir.join("lab.toml")).ok();
    let namesakes = [LABS, "labs/drills", "."].map(|dir| Path::new(dir).join(name));
    let differs = |dir: &&PathBuf| is_lab(dir) && text(dir) != text(chosen);
    if let Some(other) = namesakes.iter().find(differs) {
        let (source, other) = (standard::source(chosen), other.display());
        eprintln!("Using `{name}` ({source}). For the one in this directory, write `{other}`.");
    }
}

fn pack_by_name(wanted: &str) -> Option<PathBuf> {
    search(SearchPath::from_env(), |search| search.pack(wanted))
}

/// The file of the exam pack `wanted`, a name or a path.
///
/// # Errors
/// There is no such pack.
pub(crate) fn pack(wanted: &str) -> Result<PathBuf, Error> {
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
    let packs = SearchPath::from_env().packs();
    let names: Vec<&str> = packs
        .iter()
        .filter_map(|file| file.file_stem()?.to_str())
        .collect();
    let mut message = format!("there is no exam `{wanted}`");
    match nearest(wanted, &names) {
        Some(near) => message += &format!("; did you mean `{near}`?"),
        None => message += &format!("; choose from {}", names.join(", ")),
    }
    Err(Error::Usage(message))
}

/// The exam packs that `wanted` names: a file, a directory of packs, or a name that no lab has.
/// Empty if it is none of these.
pub(crate) fn packs(wanted: &str) -> Vec<PathBuf> {
    let path = path(wanted);
    if standard::is_dir(&path) {
        let inside = path.file_name().is_some_and(|name| name == PACKS);
        return match path.parent().filter(|_| inside) {
            Some(dir) => search(SearchPath::default(), |search| search.packs_in(dir)),
            None => Vec::new(),
        };
    }
    if is_pack(&path) {
        return vec![path];
    }
    let is_lab = lab(wanted).is_ok();
    pack(wanted).ok().filter(|_| !is_lab).into_iter().collect()
}

/// The labs that `wanted` names: one lab, or the labs directly in a directory.
///
/// # Errors
/// No lab matches.
pub(crate) fn labs(wanted: &str) -> Result<Vec<PathBuf>, Error> {
    let path = path(wanted);
    if standard::is_dir(&path) && !is_lab(&path) && lab_by_name(wanted).is_none() {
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

/// The labs and the packs that `wanted` names. A directory of labs comes with its drills and packs,
/// and a pack with the labs that only it has.
///
/// # Errors
/// Nothing matches.
pub(crate) fn everything_in(wanted: &str) -> Result<(Vec<PathBuf>, Vec<PathBuf>), Error> {
    let (path, mut packs) = (path(wanted), packs(wanted));
    search(SearchPath::default(), |search| {
        let drills = search.drills_in(&path);
        packs.extend(search.packs_in(&path));
        let mut labs = match drills.is_empty() && packs.is_empty() {
            true => labs(wanted)?,
            false => [search.labs_in(&path), drills].concat(),
        };
        labs.extend(packs.iter().flat_map(|pack| search.labs_of_pack(pack)));
        Ok((labs, packs))
    })
}
