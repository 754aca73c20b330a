//! The `timedatectl` program. The real one needs D-Bus, which nodes don't have, so this one reads
//! the files directly.

use std::fs;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use jiff::tz::TimeZone;
use posix::Outcome;

use crate::ctl::{Output, finish, options, table};

const TIMEDATECTL: &str = "timedatectl [OPTIONS...] COMMAND ...\n\n\
Query or change the time zone of this node.\n\n\
Commands:\n  \
status              Show current time settings\n  \
show                Show properties of the time zone\n  \
set-timezone ZONE   Set the time zone\n  \
list-timezones      Show known time zones";

/// The `timedatectl` program.
pub fn run(arguments: &[String]) -> Outcome {
    finish(time(arguments, Path::new("/")), "timedatectl")
}

/// The name of the node's time zone.
fn zone(root: &Path) -> String {
    let link = fs::read_link(root.join("etc/localtime")).unwrap_or_default();
    let link = link.to_string_lossy();
    let named = link.split_once("zoneinfo/").map(|(_, name)| name);
    named.unwrap_or("UTC").to_owned()
}

fn time(words: &[String], root: &Path) -> Output {
    let options = options(words)?;
    let words: Vec<&str> = options.verb.iter().map(String::as_str).collect();
    match words[..] {
        [] | ["status"] => {
            let now = Timestamp::now();
            let local = now.to_zoned(TimeZone::system());
            let day = "%a %Y-%m-%d %H:%M:%S";
            Ok(table(&[
                (
                    "Local time",
                    local.strftime("%a %Y-%m-%d %H:%M:%S %Z").to_string(),
                ),
                (
                    "Universal time",
                    format!("{} UTC", now.to_zoned(TimeZone::UTC).strftime(day)),
                ),
                ("RTC time", "n/a".to_owned()),
                (
                    "Time zone",
                    format!("{} ({})", zone(root), local.strftime("%Z, %z")),
                ),
                // The host manages the clock, and nodes can't see its daemons.
                ("System clock synchronized", "n/a".to_owned()),
                ("NTP service", "n/a".to_owned()),
                ("RTC in local TZ", "no".to_owned()),
            ]))
        }
        ["show"] => {
            let zone = zone(root);
            let all = [
                ("Timezone", zone.as_str()),
                ("LocalRTC", "no"),
                ("CanNTP", "no"),
                ("NTP", "no"),
            ];
            let asked = |name: &str| {
                options.properties.is_empty() || options.properties.iter().any(|p| p == name)
            };
            let shown = all.iter().filter(|(name, _)| asked(name));
            Ok(shown
                .map(|(name, value)| match options.value {
                    true => format!("{value}\n"),
                    false => format!("{name}={value}\n"),
                })
                .collect())
        }
        ["list-timezones"] => Ok(zones(root)),
        ["set-timezone", name] => set_zone(name, root),
        ["--help", ..] => Ok(format!("{TIMEDATECTL}\n")),
        ["set-timezone", ..] => Err("Too few arguments.".to_owned()),
        ["set-time" | "set-ntp" | "set-local-rtc", ..] => {
            Err("Failed to set time: a node's clock is the host's and can't be changed".to_owned())
        }
        [other, ..] => Err(format!("Unknown command verb '{other}'.")),
    }
}

/// Where the host has its time zones.
fn zoneinfo(root: &Path) -> PathBuf {
    root.join("usr/share/zoneinfo")
}

fn zones(root: &Path) -> String {
    let table = fs::read_to_string(zoneinfo(root).join("tzdata.zi")).unwrap_or_default();
    // `Z NAME…` defines a zone, `L TARGET NAME` an alias.
    let names = table.lines().filter_map(|line| {
        let mut words = line.split(' ');
        match words.next()? {
            "Z" => words.next(),
            "L" => words.nth(1),
            _ => None,
        }
    });
    let mut names: Vec<&str> = names.chain(["UTC"]).collect();
    names.sort_unstable();
    names.dedup();
    names.join("\n") + "\n"
}

fn set_zone(name: &str, root: &Path) -> Output {
    let plain = Path::new(name)
        .components()
        .all(|part| matches!(part, std::path::Component::Normal(_)));
    if !plain || !zoneinfo(root).join(name).is_file() {
        return Err(format!(
            "Failed to set time zone: Invalid or not installed time zone '{name}'"
        ));
    }
    let failed = |error: std::io::Error| format!("Failed to set time zone: {error}");
    // Replace the link atomically.
    let (link, fresh) = (root.join("etc/localtime"), root.join("etc/.localtime.new"));
    let _ = fs::remove_file(&fresh);
    let target = format!("/usr/share/zoneinfo/{name}");
    std::os::unix::fs::symlink(target, &fresh).map_err(failed)?;
    fs::rename(&fresh, &link).map_err(failed)?;
    let file = root.join("etc/timezone");
    if file.exists() {
        fs::write(file, format!("{name}\n")).map_err(failed)?;
    }
    Ok(String::new())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn a_time_zone_is_set_by_name_alone() {
        let dir = tempfile::tempdir().expect("a directory");
        let root = dir.path();
        fs::create_dir_all(zoneinfo(root).join("Europe")).expect("made");
        fs::create_dir_all(root.join("etc")).expect("made");
        fs::write(zoneinfo(root).join("Europe/Berlin"), "TZif").expect("written");
        let zi = "# version 2025b\nR d 1916\nZ Europe/Berlin 0:53:28 -\nL Europe/Berlin Arctic/Longyearbyen\n";
        fs::write(zoneinfo(root).join("tzdata.zi"), zi).expect("written");
        assert_eq!(zone(root), "UTC");
        let names = time(&line("list-timezones"), root).expect("names");
        assert_eq!(names, "Arctic/Longyearbyen\nEurope/Berlin\nUTC\n");
        for wrong in ["Europe/Nowhere", "../etc", "Europe", "/etc/passwd"] {
            let error = time(&line(&format!("set-timezone {wrong}")), root).expect_err(wrong);
            assert!(error.contains("Invalid or not installed"), "{error}");
        }
        time(&line("set-timezone Europe/Berlin"), root).expect("set");
        assert_eq!(zone(root), "Europe/Berlin");
        let shown = time(&line("show"), root).expect("shown");
        assert!(shown.starts_with("Timezone=Europe/Berlin\n"), "{shown}");
        for property in [
            "show -p Timezone --value",
            "show --property=Timezone --value",
        ] {
            let shown = time(&line(property), root).expect("shown");
            assert_eq!(shown, "Europe/Berlin\n", "{property}");
        }
        for refused in [
            "--frobnicate",
            "show -p",
            "set-time 12:00",
            "set-ntp yes",
            "frobnicate",
        ] {
            assert!(time(&line(refused), root).is_err(), "{refused}");
        }
    }
}
