//! Where labs, drills and exam packs are found.

use std::{
    cell::RefCell,
    collections::BTreeSet,
    env,
    path::{Path, PathBuf},
};

use lab_format::{
    LoadError, Name, Order,
    layout::{DRILLS, PACKS, is_lab, is_pack},
    standard,
};

/// The directory of labs that the current directory may have.
pub const LABS: &str = "labs";

/// `path` as sessions and results name it.
pub fn absolute(path: &Path) -> Result<PathBuf, crate::Error> {
    match standard::is_builtin(path) {
        true => Ok(path.components().collect()),
        false => path.canonicalize().map_err(crate::Error::io("open", path)),
    }
}

/// Directories of labs, in order of precedence. Links that lead out of them are ignored.
#[derive(Debug, Default)]
pub struct SearchPath {
    dirs: Vec<PathBuf>,
    ignored: RefCell<BTreeSet<PathBuf>>,
}

impl SearchPath {
    /// Those of `dirs` that exist.
    pub fn new(dirs: impl IntoIterator<Item = PathBuf>) -> Self {
        let dirs = dirs.into_iter().filter(|dir| standard::is_dir(dir));
        Self {
            dirs: dirs.collect(),
            ..Self::default()
        }
    }

    /// What the user chose, or came with the program: `$KUBEDRILL_LABS` and the built-in labs.
    pub fn trusted() -> Self {
        let chosen = env::var_os("KUBEDRILL_LABS").map(PathBuf::from);
        Self::new(chosen.into_iter().chain([standard::BUILTIN.into()]))
    }

    /// [`Self::trusted`], and then `./labs`: the current directory may be anybody's, so it can add
    /// labs but never replace one.
    pub fn from_env() -> Self {
        Self::new(Self::trusted().dirs.into_iter().chain([LABS.into()]))
    }

    /// The directory that takes precedence.
    pub fn first(&self) -> Option<&Path> {
        self.dirs.first().map(PathBuf::as_path)
    }

    /// A message for each link that was ignored since the last call.
    pub fn take_warnings(&self) -> Vec<String> {
        let warning = |path: PathBuf| {
            let path = path.display();
            format!("ignoring {path}: it is a link that leads out of its directory")
        };
        self.ignored.take().into_iter().map(warning).collect()
    }

    fn stays_inside(&self, dir: &Path, path: &Path) -> bool {
        let leads_out = standard::leads_out(dir, path);
        if leads_out {
            self.ignored.borrow_mut().insert(path.to_owned());
        }
        !leads_out
    }

    /// The subdirectory `name` of `dir`, unless it leads elsewhere.
    fn below(&self, dir: &Path, name: &str) -> Option<PathBuf> {
        Some(dir.join(name)).filter(|path| self.stays_inside(dir, path))
    }

    /// The labs directly in `dir`, sorted by name.
    pub fn labs_in(&self, dir: &Path) -> Vec<PathBuf> {
        let mut labs = standard::entries(dir);
        labs.retain(|lab| is_lab(lab) && self.stays_inside(dir, lab));
        labs
    }

    /// The drills that belong to a directory of labs, sorted by name.
    pub fn drills_in(&self, labs_dir: &Path) -> Vec<PathBuf> {
        let dir = self.below(labs_dir, DRILLS);
        dir.map_or(Vec::new(), |dir| self.labs_in(&dir))
    }

    /// The exam packs that belong to a directory of labs, sorted by name.
    pub fn packs_in(&self, labs_dir: &Path) -> Vec<PathBuf> {
        let dir = self.below(labs_dir, PACKS);
        let mut packs = dir.map_or(Vec::new(), |dir| standard::entries(&dir));
        packs.retain(|file| is_pack(file));
        packs
    }

    /// The labs that only the exam in `pack` has, sorted by name.
    pub fn labs_of_pack(&self, pack: &Path) -> Vec<PathBuf> {
        let dir = pack.with_extension("");
        match self.stays_inside(pack.parent().unwrap_or(pack), &dir) {
            true => self.labs_in(&dir),
            false => Vec::new(),
        }
    }

    /// All labs and drills. The first of each name wins.
    pub fn labs(&self) -> Vec<PathBuf> {
        self.collect(|dir| [self.labs_in(dir), self.drills_in(dir)].concat())
    }

    /// All exam packs. The first of each name wins.
    pub fn packs(&self) -> Vec<PathBuf> {
        self.collect(|dir| self.packs_in(dir))
    }

    fn collect(&self, find_in: impl Fn(&Path) -> Vec<PathBuf>) -> Vec<PathBuf> {
        let mut found = Vec::from_iter(self.dirs.iter().flat_map(|dir| find_in(dir)));
        let mut names = BTreeSet::new();
        found.retain(|path| names.insert(path.file_name().map(ToOwned::to_owned)));
        found
    }

    /// The directory of the lab or drill `name`.
    pub fn lab(&self, name: &str) -> Option<PathBuf> {
        let name: Name = name.parse().ok()?;
        let lab_in = |dir: &Path| {
            Some(dir.join(&name)).filter(|lab| is_lab(lab) && self.stays_inside(dir, lab))
        };
        let mut dirs = self.dirs.iter();
        dirs.find_map(|dir| lab_in(dir).or_else(|| lab_in(&self.below(dir, DRILLS)?)))
    }

    /// The file of the exam pack `name`.
    pub fn pack(&self, name: &str) -> Option<PathBuf> {
        let mut packs = self.packs().into_iter();
        packs.find(|file| file.file_stem() == Some(name.as_ref()))
    }

    /// The order of each directory, or why it can't be loaded.
    pub fn orders(&self) -> impl Iterator<Item = Result<Order, LoadError>> {
        self.dirs.iter().map(|dir| Order::load(dir))
    }
}
