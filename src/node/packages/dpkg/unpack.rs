//! Unpacks a package over its previous version.

use std::fs;
use std::path::Path;

use super::files;
use super::session::{Script, Session};
use crate::archive::{self, Archive, Contents};
use crate::database::{self, Record, Selection, State};
use crate::version;

/// In place of the sum of a conffile that has never been configured.
pub(super) const NEW_CONFFILE: &str = "newconffile";

impl Session<'_> {
    /// Unpacks the `.deb` file at `path`. Returns the package's name, or reports why not.
    pub(crate) fn unpack(&mut self, path: &str) -> Option<String> {
        let outcome = read(path).and_then(|archive| {
            self.unpack_archive(&archive, path)?;
            Ok(archive.control.name().to_owned())
        });
        outcome
            .map_err(|reason| self.fail("archive", path, &reason))
            .ok()
    }

    fn unpack_archive(&mut self, archive: &Archive, path: &str) -> Result<(), String> {
        let (name, version) = (archive.control.name(), archive.control.version());
        let (arch, own) = (archive.control.get("Architecture"), go::ARCH);
        if arch != "all" && arch != own {
            return Err(format!(
                "package architecture ({arch}) does not match system ({own})"
            ));
        }
        let old = self.database.records.get(name).cloned();
        let old = old.unwrap_or_else(|| Record::absent(name, arch));
        let old_version = old.fields.version();
        if !matches!(old.selection, Selection::Install | Selection::Hold) {
            println!("Selecting previously unselected package {name}.");
        }
        if old.is_present() && version::compare(old_version, version).is_gt() {
            eprintln!("dpkg: warning: downgrading {name} from {old_version} to {version}");
        }
        let shown = match path.rsplit_once('/') {
            Some((_, file)) if path.len() > 30 => format!(".../{file}"),
            _ => path.into(),
        };
        self.resolve_conflicts(archive, &shown)?;
        self.count_files();
        println!("Preparing to unpack {shown} ...");
        run_first_scripts(archive, &old)?;
        match old.is_present() {
            true => println!("Unpacking {name} ({version}) over ({old_version}) ..."),
            false => println!("Unpacking {name} ({version}) ..."),
        }
        let mut record = Record {
            fields: archive.control.clone(),
            selection: Selection::Install,
            state: State::HalfInstalled,
            needs_reinstall: true,
            ..old.clone()
        };
        self.take_over_files(archive, &mut record)?;
        self.database.put(&record)?;
        self.replace_files(archive, &old)?;
        for path in archive.conffiles() {
            record.conffiles.entry(path).or_insert(NEW_CONFFILE.into());
        }
        (record.state, record.needs_reinstall) = (State::Unpacked, false);
        self.database.put(&record)
    }

    /// Removes the packages that this one conflicts with and replaces, and fails for any others.
    fn resolve_conflicts(&mut self, archive: &Archive, shown: &str) -> Result<(), String> {
        let (new, name) = (&archive.control, archive.control.name());
        let others = self
            .database
            .all_present()
            .map(|other| other.fields.clone());
        let others: Vec<_> = others.filter(|other| new.conflicts_with(other)).collect();
        for other in others {
            if !new.names("Replaces", &other) {
                let (other, version) = (other.name(), other.version());
                eprintln!(
                    "dpkg: regarding {shown} containing {name}:\n {name} conflicts with {other}\n  \
                     {other} (version {version}) is present and installed.\n"
                );
                return Err(format!("conflicting packages - not installing {name}"));
            }
            self.remove(other.name(), false)?;
        }
        Ok(())
    }

    /// Takes the files that other packages have from them, where that is allowed.
    fn take_over_files(&mut self, archive: &Archive, record: &mut Record) -> Result<(), String> {
        let is_shipped = |path: &String| {
            let mut data = archive.data.iter();
            data.any(|entry| entry.path == *path && entry.contents != Contents::Directory)
        };
        let others = self.database.records.values().cloned();
        let others = others.filter(|other| other.fields.name() != archive.control.name());
        for mut other in others.collect::<Vec<_>>() {
            let (name, version) = (other.fields.name(), other.fields.version());
            let (taken, kept): (Vec<_>, Vec<_>) =
                database::list(name).into_iter().partition(is_shipped);
            let Some(first) = taken.first() else {
                continue;
            };
            let is_allowed =
                self.force.overwrite || archive.control.names("Replaces", &other.fields);
            if other.is_present() && !is_allowed {
                return Err(format!(
                    "trying to overwrite '{first}', which is also in package {name} {version}"
                ));
            }
            database::write_list(name, &kept)?;
            let sums = taken.iter().map(|path| other.conffiles.remove_entry(path));
            record.conffiles.extend(sums.flatten());
            self.database.put(&other)?;
        }
        Ok(())
    }

    fn replace_files(&self, archive: &Archive, old: &Record) -> Result<(), String> {
        let (name, conffiles) = (archive.control.name(), archive.conffiles());
        for entry in &archive.data {
            let suffix = if conffiles.contains(&entry.path) {
                ".dpkg-new"
            } else {
                ""
            };
            files::create(entry, Path::new(&format!("{}{suffix}", entry.path)))?;
        }
        if old.is_present() {
            Script::Postrm.run(old, &["upgrade", archive.control.version()])?;
        }
        let mut needed = self.paths_of_others(name);
        needed.extend(archive.data.iter().map(|entry| entry.path.clone()));
        for path in database::list(name).iter().rev() {
            if !needed.contains(path) && !old.conffiles.contains_key(path) {
                files::remove(Path::new(path))?;
            }
        }
        files::remove_info(name, &["list"])?;
        for (extension, mode, bytes) in archive.info_files() {
            database::write(&database::info_path(name, extension), mode, &bytes)?;
        }
        Ok(())
    }
}

fn read(path: &str) -> Result<Archive, String> {
    let bytes = fs::read(path).map_err(|error| database::failure("read", path.as_ref(), &error))?;
    Archive::parse(&bytes).map_err(|error| {
        match error {
            archive::Error::NotAnArchive if bytes.len() < 8 => eprintln!(
                "dpkg-deb: error: unexpected end of file in archive magic version number in {path}"
            ),
            archive::Error::NotAnArchive => {
                eprintln!("dpkg-deb: error: '{path}' is not a Debian format archive");
            }
            archive::Error::Damaged(reason) => eprintln!("dpkg-deb: error: '{path}': {reason}"),
        }
        "dpkg-deb --control subprocess returned error exit status 2".into()
    })
}

/// Runs the old version's `prerm` and the new one's `preinst`.
fn run_first_scripts(archive: &Archive, old: &Record) -> Result<(), String> {
    let (name, version) = (archive.control.name(), archive.control.version());
    if old.state >= State::HalfConfigured {
        Script::Prerm.run(old, &["upgrade", version])?;
    }
    let Some(script) = archive.info.iter().find(|entry| entry.path == "/preinst") else {
        return Ok(());
    };
    let path = Path::new("/var/lib/dpkg/preinst.new");
    files::create(script, path)?;
    let args = match old.state {
        State::NotInstalled => &["install"][..],
        State::ConfigFiles => &["install", old.fields.version(), version],
        _ => &["upgrade", old.fields.version(), version],
    };
    let outcome = Script::Preinst.run_file(path, name, args);
    files::remove(path)?;
    outcome
}
