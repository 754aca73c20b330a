//! Removes and purges packages.

use std::path::Path;

use super::files;
use super::session::{Script, Session};
use crate::database::{self, Record, Selection, State};
use crate::version::Relation;

impl Session<'_> {
    /// Removes packages, unless others still need them.
    pub(crate) fn remove_all(&mut self, names: &[String], purge: bool) {
        for name in self.needed_last(names) {
            let state = self.database.records.get(name).map(|record| record.state);
            let ignore = |reason: &str| {
                eprintln!("dpkg: warning: ignoring request to remove {name}{reason}");
            };
            match state.unwrap_or_default() {
                State::NotInstalled => ignore(" which isn't installed"),
                State::ConfigFiles if !purge => ignore(
                    ", only the config\n files of which are on the system; use --purge to remove \
                     them too",
                ),
                _ => {
                    let outcome = self.check_removal(name, names, purge);
                    if let Err(reason) = outcome.and_then(|()| self.remove(name, purge)) {
                        self.fail("package", name, &reason);
                    }
                }
            }
        }
    }

    /// Removes packages that the database has, for apt, which looks after dependencies itself.
    pub(crate) fn remove_unchecked(&mut self, names: &[String], purge: bool) {
        for name in self.needed_last(names) {
            if let Err(reason) = self.remove(name, purge) {
                self.fail("package", name, &reason);
            }
        }
    }

    fn needed_last<'n>(&self, names: &'n [String]) -> Vec<&'n String> {
        let mut ordered: Vec<&String> = names.iter().collect();
        ordered.sort_by_key(|name| !self.dependents(name, &[]).is_empty());
        ordered
    }

    /// A line for each package outside `leaving` that needs `name`.
    fn dependents(&self, name: &str, leaving: &[String]) -> String {
        let providers = |group: &[Relation]| {
            let all = self.database.all_present().map(|record| &record.fields);
            let all = all.filter(|fields| group.iter().any(|one| fields.satisfies(one)));
            all.map(|fields| fields.name()).collect::<Vec<_>>()
        };
        let mut lines = String::new();
        for other in self.database.all_present().map(|record| &record.fields) {
            let stays = !leaving.iter().any(|one| one == other.name());
            for group in other.dependencies() {
                if stays && providers(&group) == [name] {
                    let names: Vec<String> = group.iter().map(ToString::to_string).collect();
                    lines += &format!(" {} depends on {}.\n", other.name(), names.join(" | "));
                }
            }
        }
        lines
    }

    fn check_removal(&mut self, name: &str, leaving: &[String], purge: bool) -> Result<(), String> {
        let mut record = self.database.records[name].clone();
        if record.fields.get("Essential") == "yes" {
            return Err("this is an essential package; it should not be removed".into());
        }
        record.selection = if purge {
            Selection::Purge
        } else {
            Selection::Deinstall
        };
        self.database.put(&record)?;
        let dependents = self.dependents(name, leaving);
        if !dependents.is_empty() && !self.force.depends {
            eprintln!("dpkg: dependency problems prevent removal of {name}:\n{dependents}");
            return Err("dependency problems - not removing".into());
        }
        if !dependents.is_empty() {
            eprintln!(
                "dpkg: {name}: dependency problems, but removing anyway as you requested:\n\
                 {dependents}"
            );
        }
        Ok(())
    }

    /// Removes a package that the database has.
    pub(super) fn remove(&mut self, name: &str, purge: bool) -> Result<(), String> {
        let mut record = self.database.records[name].clone();
        let version = record.fields.version().to_owned();
        record.selection = if purge {
            Selection::Purge
        } else {
            Selection::Deinstall
        };
        self.count_files();
        if record.is_present() {
            println!("Removing {name} ({version}) ...");
            if record.state >= State::HalfConfigured {
                record.state = State::HalfConfigured;
                self.database.put(&record)?;
                Script::Prerm.run(&record, &["remove"])?;
            }
            record.state = State::HalfInstalled;
            self.database.put(&record)?;
            self.remove_files(&record)?;
            Script::Postrm.run(&record, &["remove"])?;
            files::remove_info(name, &["list", "postrm"])?;
            (record.state, record.needs_reinstall) = (State::ConfigFiles, false);
            self.database.put(&record)?;
        }
        if !record.conffiles.is_empty() || database::info_path(name, "postrm").exists() {
            if !purge {
                return Ok(());
            }
            println!("Purging configuration files for {name} ({version}) ...");
            for path in std::mem::take(&mut record.conffiles).keys() {
                for suffix in ["", ".dpkg-new", ".dpkg-old", ".dpkg-dist", "~"] {
                    files::remove(Path::new(&format!("{path}{suffix}")))?;
                }
            }
            Script::Postrm.run(&record, &["purge"])?;
        }
        for path in self.remove_files(&record)? {
            eprintln!(
                "dpkg: warning: while removing {name}, directory '{path}' not empty so not removed"
            );
        }
        files::remove_info(name, &[])?;
        let architecture = record.fields.get("Architecture");
        self.database.put(&Record::absent(name, architecture))
    }

    /// Removes a package's files, except its conffiles. Returns the directories that only it has,
    /// and that aren't empty.
    fn remove_files(&self, record: &Record) -> Result<Vec<String>, String> {
        let name = record.fields.name();
        let shared = self.paths_of_others(name);
        let (mut kept, mut not_empty) = (Vec::<String>::new(), Vec::new());
        for path in database::list(name).into_iter().rev() {
            let has_kept = kept.iter().any(|one| Path::new(one).starts_with(&path));
            if record.conffiles.contains_key(&path) || (shared.contains(&path) && has_kept) {
                kept.insert(0, path);
            } else if !shared.contains(&path) && !files::remove(Path::new(&path))? {
                not_empty.push(path.clone());
                kept.insert(0, path);
            }
        }
        kept.retain(|path| path != "/.");
        database::write_list(name, &kept)?;
        Ok(not_empty)
    }
}
