//! What the steps of one run of dpkg share.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use crate::database::{self, Database, Record};

/// The `--force-…` options.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Force {
    pub conf_old: bool,
    pub conf_new: bool,
    pub conf_default: bool,
    pub conf_missing: bool,
    pub depends: bool,
    pub overwrite: bool,
}

impl Force {
    /// Applies an option such as `--force-confold,confdef`. Returns whether it is known.
    pub(crate) fn add(&mut self, option: &str) -> bool {
        let Some(names) = option.strip_prefix("--force-") else {
            return false;
        };
        for name in names.split(',') {
            match name {
                "confold" => self.conf_old = true,
                "confnew" => self.conf_new = true,
                "confdef" => self.conf_default = true,
                "confmiss" => self.conf_missing = true,
                "depends" => self.depends = true,
                "overwrite" => self.overwrite = true,
                "all" => drop(self.add("--force-confdef,confmiss,depends,overwrite")),
                _ => return false,
            }
        }
        true
    }
}

/// A run that changes packages. Its caller holds the lock.
pub(crate) struct Session<'a> {
    pub(super) database: &'a mut Database,
    pub(super) force: Force,
    /// The action, for messages.
    pub(super) verb: &'static str,
    has_counted_files: bool,
    failed: Vec<String>,
}

impl<'a> Session<'a> {
    pub(crate) fn new(database: &'a mut Database, force: Force, verb: &'static str) -> Self {
        Self {
            database,
            force,
            verb,
            has_counted_files: false,
            failed: Vec::new(),
        }
    }

    /// Saves the database and names what failed. Returns whether everything succeeded.
    pub(crate) fn finish(self) -> Result<bool, String> {
        self.database.save()?;
        if !self.failed.is_empty() {
            let names = self.failed.join("\n ");
            eprintln!("Errors were encountered while processing:\n {names}");
        }
        Ok(self.failed.is_empty())
    }

    /// Reports that a `package` or an `archive` failed.
    pub(super) fn fail(&mut self, kind: &str, name: &str, reason: &str) {
        eprintln!(
            "dpkg: error processing {kind} {name} (--{}):\n {reason}",
            self.verb
        );
        self.failed.push(name.into());
    }

    /// Prints the number of files, once.
    pub(super) fn count_files(&mut self) {
        if !std::mem::replace(&mut self.has_counted_files, true) {
            let names = self.database.records.keys();
            let paths: BTreeSet<String> = names.flat_map(|name| database::list(name)).collect();
            let count = paths.len();
            println!("(Reading database ... {count} files and directories currently installed.)");
        }
    }

    /// The paths that belong to other packages than `name`.
    pub(super) fn paths_of_others(&self, name: &str) -> BTreeSet<String> {
        let others = self.database.records.keys().filter(|other| *other != name);
        others.flat_map(|other| database::list(other)).collect()
    }
}

/// A maintainer script.
#[derive(Clone, Copy)]
pub(super) enum Script {
    Preinst,
    Postinst,
    Prerm,
    Postrm,
}

impl Script {
    pub(super) fn name(self) -> &'static str {
        ["preinst", "postinst", "prerm", "postrm"][self as usize]
    }

    /// Runs the installed package's script, if it has one.
    pub(super) fn run(self, record: &Record, args: &[&str]) -> Result<(), String> {
        let name = record.fields.name();
        self.run_file(&database::info_path(name, self.name()), name, args)
    }

    pub(super) fn run_file(self, path: &Path, package: &str, args: &[&str]) -> Result<(), String> {
        if !path.exists() {
            return Ok(());
        }
        let (age, stage) = match self {
            Self::Preinst => ("new", "pre-installation"),
            Self::Postinst => ("installed", "post-installation"),
            Self::Prerm => ("installed", "pre-removal"),
            Self::Postrm => ("installed", "post-removal"),
        };
        let what = format!("{age} {package} package {stage} script");
        let mut command = Command::new(path);
        command.args(args).current_dir("/");
        command.env("DPKG_MAINTSCRIPT_PACKAGE", package);
        let status = command.env("DPKG_MAINTSCRIPT_NAME", self.name()).status();
        let status = status
            .map_err(|error| format!("unable to execute {what}: {}", posix::strerror(&error)))?;
        match status.code() {
            Some(0) => Ok(()),
            Some(code) => Err(format!(
                "{what} subprocess returned error exit status {code}"
            )),
            None => Err(format!("{what} subprocess was killed by a signal")),
        }
    }
}
