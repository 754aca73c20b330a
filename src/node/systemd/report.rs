//! `unit-report`, which tells the grader how units run, and what the next boot will make of them.

use std::{fs, os::unix::fs::MetadataExt, path::Path};

use crate::invocation::{Invocation, read_text};
use crate::manager::{Manager, enabled_units};
use crate::protocol::{Request, Response, UnitReport, send_request};
use crate::unit::{Condition, Unit};

/// Whether `path` is or leads to a place that a reboot empties.
fn is_volatile(path: &Path) -> bool {
    let is_in_memory = |path: &Path| path.starts_with("/run") || path.starts_with("/dev/shm");
    is_in_memory(path) || fs::canonicalize(path).is_ok_and(|real| is_in_memory(&real))
}

fn lasts(path: &Path) -> bool {
    path.exists() && !is_volatile(path)
}

/// Loads a unit as the next boot will, or says why that won't start it. `parents` require it.
fn startable(name: &str, parents: &[&str]) -> Result<Unit, String> {
    let unit = Unit::load_from(name, lasts).map_err(|error| error.to_string())?;
    let unit = unit.ok_or_else(|| format!("{name} has no unit file that outlasts a reboot"))?;
    if unit.masked {
        return Err(format!("{name} is masked"));
    }
    if let Some(reason) = &unit.refused {
        return Err(format!("{name} is invalid: {reason}"));
    }
    if let Some(unmet) = Condition::first_unmet(&unit.conditions).filter(|_| parents.is_empty()) {
        return Err(format!("{name} is skipped because of {unmet}"));
    }
    if let Some(path) = lost_file(&unit) {
        return Err(format!("{name} needs {path}, which is gone after a reboot"));
    }
    if let Some(program) = unit.start.first().and_then(|one| one.words.first())
        && fs::metadata(program).is_ok_and(|found| found.mode() & 0o111 == 0)
    {
        return Err(format!("{name} needs {program}, which is not executable"));
    }
    let parents = [parents, &[name]].concat();
    for other in &unit.requires {
        if other.ends_with(".service") && !parents.contains(&other.as_str()) {
            startable(other, &parents)?;
        }
    }
    Ok(unit)
}

/// The program, an environment file or a file in an argument, if it is missing after a boot.
fn lost_file(unit: &Unit) -> Option<String> {
    let argv = Invocation::of(unit, lasts).argv;
    let files = unit
        .environment_files
        .iter()
        .filter(|(_, optional)| !optional);
    let values = argv.iter().filter_map(|word| word.rsplit('=').next());
    // ExecStartPre= may create them.
    let named = values
        .map(Path::new)
        .filter(|path| path.is_file() && unit.start_pre.is_empty());
    let mut needed = (files.map(|(path, _)| path.as_path()))
        .chain(argv.first().map(Path::new))
        .chain(named);
    let lost = needed.find(|path| path.is_absolute() && !lasts(path))?;
    Some(lost.display().to_string())
}

/// The enabled units, and all that they depend on.
fn wanted_at_boot() -> Vec<String> {
    let (mut pending, mut wanted) = (enabled_units(), Vec::new());
    while let Some(name) = pending.pop() {
        if !wanted.contains(&name) {
            if let Ok(unit) = startable(&name, &[]) {
                pending.extend([unit.wants, unit.requires].concat());
            }
            wanted.push(name);
        }
    }
    wanted
}

/// The commands of the units that start at boot, with their scripts, as a shell would need them.
/// Each unit begins with the comment `# unit NAME`.
pub(crate) fn boot_commands() -> Vec<String> {
    let mut lines = Vec::new();
    for unit in wanted_at_boot()
        .iter()
        .flat_map(|name| startable(name, &[]))
    {
        lines.push(format!("\n# unit {}", unit.name));
        for command in [unit.start_pre, unit.start, unit.start_post]
            .iter()
            .flatten()
        {
            let is_shell = |word: &&String| {
                matches!(word.rsplit('/').next(), Some("sh" | "bash")) || word.starts_with('-')
            };
            let words = Vec::from_iter(command.words.iter().skip_while(is_shell).cloned());
            let file = words.first().map(Path::new).filter(|path| lasts(path));
            if words.len() == command.words.len() && !command.ignore_failure {
                lines.push("set -e".into());
            }
            lines.extend([words.join(" "), "set +e".into()]);
            lines.extend(file.and_then(read_text));
        }
    }
    lines
}

impl Manager {
    /// Reports on a unit without changing anything.
    pub(crate) fn report(&self, name: &String) -> UnitReport {
        let mut report = UnitReport::default();
        if let Some(service) = self.services.get(name) {
            report.is_active = service.phase.active_state() == "active";
            report.now = service.invocation.clone();
            report.periods.push(service.unit.timer.period());
        }
        match startable(name, &[]) {
            Err(obstacle) => report.obstacle = Some(obstacle),
            Ok(unit) => {
                let is_wanted = wanted_at_boot().contains(name);
                report.obstacle = (!is_wanted).then(|| format!("{name} is disabled"));
                report.at_boot = Invocation::of(&unit, lasts);
                report.periods.push(unit.timer.period());
            }
        }
        report
    }
}

/// Prints one line of JSON with a report for each unit. Without units, prints the commands of a boot.
///
/// # Errors
/// Init doesn't answer.
pub fn run(units: &[String]) -> posix::Outcome {
    let units = Vec::from_iter(units.iter().map(|name| crate::unit::full_name(name)));
    let request = match units.is_empty() {
        true => Request::BootCommands,
        false => Request::Report { units },
    };
    match send_request(&request).map_err(|error| error.to_string())? {
        Response::Reports(reports) => println!("{}", serde_json::json!(reports)),
        Response::BootCommands(lines) => println!("{}", lines.join("\n")),
        _ => return Err("unexpected response from init".to_owned()),
    }
    Ok(0)
}
