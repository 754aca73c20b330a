//! Configures unpacked packages: their conffiles and their `postinst`.

use std::collections::VecDeque;
use std::fs;
use std::path::Path;
use std::process::Command;

use super::session::{Force, Script, Session};
use super::unpack::NEW_CONFFILE;
use crate::database::{Record, State, failure};
use crate::version::Relation;
use crate::{host, md5::md5, read_answer};

const CHOICES: &str = "   What would you like to do about it ?  Your options are:
    Y or I  : install the package maintainer's version
    N or O  : keep your currently-installed version
      D     : show the differences between the versions
      Z     : start a shell to examine the situation
 The default action is to keep your current version.";

impl Session<'_> {
    /// Configures all unpacked packages, in the order of the real dpkg's hash table.
    pub(crate) fn configure_pending(&mut self) {
        let mut names = super::pending(self.database, super::Action::Configure);
        names.sort_by_key(|name| {
            let mix = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(16_777_619);
            name.bytes().fold(2_166_136_261, mix) % 65_521
        });
        self.configure_all(names);
    }

    /// Configures packages, each after those that it depends on.
    pub(crate) fn configure_all(&mut self, names: Vec<String>) {
        let mut queue = VecDeque::from(names);
        let mut deferred = 0;
        while let Some(name) = queue.pop_front() {
            let unmet = self
                .database
                .present(&name)
                .map(|record| self.unmet(record));
            let mut needed = unmet.iter().flatten().flatten();
            if deferred < queue.len() && needed.any(|one| queue.contains(&one.name)) {
                queue.push_back(name);
                deferred += 1;
                continue;
            }
            deferred = 0;
            if let Err(reason) = self.configure(&name) {
                self.fail("package", &name, &reason);
            }
        }
    }

    /// The groups of alternatives that no configured package satisfies.
    fn unmet(&self, record: &Record) -> Vec<Vec<Relation>> {
        let is_met = |relation: &Relation| {
            let mut others = self.database.all_present();
            others.any(|other| other.state == State::Installed && other.fields.satisfies(relation))
                || host::provides(&relation.name)
        };
        let mut groups = record.fields.dependencies();
        groups.retain(|group| !group.iter().any(is_met));
        groups
    }

    fn configure(&mut self, name: &str) -> Result<(), String> {
        let mut record = self.database.records.get(name).cloned().unwrap_or_default();
        match record.state {
            State::Unpacked | State::HalfConfigured => {}
            State::NotInstalled => {
                return Err(format!(
                    "no package named '{name}' is installed, cannot configure"
                ));
            }
            State::Installed => {
                return Err(format!(
                    "package {name} is already installed and configured"
                ));
            }
            state => {
                return Err(format!(
                    "package {name} is not ready for configuration\n cannot configure (current \
                     status '{}')",
                    state.name()
                ));
            }
        }
        let unmet = self.unmet(&record);
        if !unmet.is_empty() {
            let problems: String = unmet.iter().map(|one| self.explain(name, one)).collect();
            if !self.force.depends {
                eprintln!("dpkg: dependency problems prevent configuration of {name}:\n{problems}");
                return Err("dependency problems - leaving unconfigured".into());
            }
            eprintln!(
                "dpkg: {name}: dependency problems, but configuring anyway as you requested:\n\
                 {problems}"
            );
        }
        println!("Setting up {name} ({}) ...", record.fields.version());
        for (path, sum) in record.conffiles.clone() {
            if let Some(sum) = settle_conffile(&path, &sum, self.force)? {
                record.conffiles.insert(path, sum);
                self.database.put(&record)?;
            }
        }
        record.state = State::HalfConfigured;
        self.database.put(&record)?;
        Script::Postinst.run(&record, &["configure", &record.configured])?;
        record.state = State::Installed;
        record.configured = record.fields.version().into();
        self.database.put(&record)
    }

    fn explain(&self, name: &str, group: &[Relation]) -> String {
        let names: Vec<String> = group.iter().map(ToString::to_string).collect();
        let reasons = group.iter().map(|relation| {
            let name = &relation.name;
            match self.database.present(name).map(|one| one.fields.version()) {
                None => format!("  Package {name} is not installed.\n"),
                Some(version) if relation.allows(version) => {
                    format!("  Package {name} is not configured yet.\n")
                }
                Some(version) => format!("  Version of {name} on system is {version}.\n"),
            }
        });
        let reasons: String = reasons.collect();
        format!(
            " {name} depends on {}; however:\n{reasons}",
            names.join(" | ")
        )
    }
}

/// Decides between a conffile and its unpacked version, if there is one, and returns the sum of
/// that. `previous` is its sum in the previous package.
fn settle_conffile(path: &str, previous: &str, force: Force) -> Result<Option<String>, String> {
    let sum_of = |path: &str| fs::read(path).ok().map(|bytes| md5(&bytes));
    let rename = |from: &str, to: &str| {
        fs::rename(from, to).map_err(|error| failure("rename", Path::new(from), &error))
    };
    let unpacked = format!("{path}.dpkg-new");
    let Some(new) = sum_of(&unpacked) else {
        return Ok(None);
    };
    let announce = || println!("Installing new version of config file {path} ...");
    match sum_of(path) {
        None if previous == NEW_CONFFILE => rename(&unpacked, path)?,
        None if force.conf_missing => {
            eprintln!(
                "\nConfiguration file '{path}', does not exist on system.\n\
                 Installing new config file as you requested."
            );
            rename(&unpacked, path)?;
        }
        current if new == previous || current.as_ref() == Some(&new) => {
            super::files::remove(Path::new(&unpacked))?;
        }
        Some(current) if current == previous => {
            announce();
            rename(&unpacked, path)?;
        }
        current => {
            let change = match current {
                _ if previous == NEW_CONFFILE => {
                    "File on system created by you or by a script.\n \
                     ==> File also in package provided by package maintainer."
                }
                Some(_) => {
                    "Modified (by you or by a script) since installation.\n \
                     ==> Package distributor has shipped an updated version."
                }
                None => {
                    "Deleted (by you or by a script) since installation.\n \
                     ==> Package distributor has shipped an updated version."
                }
            };
            if wants_new_version(path, change, force)? {
                announce();
                let _ = fs::rename(path, format!("{path}.dpkg-old"));
                rename(&unpacked, path)?;
            } else {
                rename(&unpacked, &format!("{path}.dpkg-dist"))?;
            }
        }
    }
    Ok(Some(new))
}

fn wants_new_version(path: &str, change: &str, force: Force) -> Result<bool, String> {
    loop {
        eprintln!("\nConfiguration file '{path}'\n ==> {change}");
        let forced = [
            (
                force.conf_default,
                "Keeping old config file as default",
                false,
            ),
            (force.conf_new, "Using new file as you requested", true),
            (
                force.conf_old,
                "Using current old file as you requested",
                false,
            ),
        ];
        if let Some((_, message, answer)) = forced.into_iter().find(|row| row.0) {
            eprintln!(" ==> {message}.");
            return Ok(answer);
        }
        let name = path.rsplit('/').next().unwrap_or(path);
        eprint!("{CHOICES}\n*** {name} (Y/I/N/O/D/Z) [default=N] ? ");
        let answer = read_answer().ok_or("end of file on stdin at conffile prompt")?;
        let unpacked = format!("{path}.dpkg-new");
        match answer.to_lowercase().chars().next() {
            Some('y' | 'i') => return Ok(true),
            Some('n' | 'o') | None => return Ok(false),
            Some('d') => drop(Command::new("diff").args(["-Nu", path, &unpacked]).status()),
            Some('z') => drop(Command::new("bash").arg("-i").status()),
            Some(_) => {}
        }
    }
}
