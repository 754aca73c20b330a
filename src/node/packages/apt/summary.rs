//! Shows a plan, and asks whether to carry it out.

use std::cmp::Ordering;

use super::cache::Offer;
use super::options::{Flag, Options};
use super::plan::Plan;
use super::{Result, fetch, size};
use crate::database::State;
use crate::{read_answer, version};

/// Prints a heading and its names, unless there are none.
fn list<S: AsRef<str>>(options: &Options, heading: &str, names: &[S]) {
    let mut lines = vec![heading.to_owned()];
    for (index, name) in names.iter().map(AsRef::as_ref).enumerate() {
        match lines.last_mut() {
            Some(line) if index > 0 && line.len() + name.len() < 78 => *line += &format!(" {name}"),
            _ => lines.push(format!("  {name}")),
        }
    }
    if !names.is_empty() {
        options.say(&lines.join("\n"));
    }
}

/// The packages to install whose version compares like this with the installed one; `None` means
/// that none is installed.
fn changing<'a>(plan: &Plan<'a>, order: Option<Ordering>) -> Vec<&'a str> {
    let compare = |name: &str, new: &Offer| {
        let old = plan.cache.installed(name)?;
        Some(version::compare(new.fields.version(), old.fields.version()))
    };
    let all = plan.install.iter();
    let fitting = all.filter(|(name, offer)| compare(name, offer) == order);
    fitting.map(|(name, _)| *name).collect()
}

fn held_changes<'a>(options: &Options, plan: &Plan<'a>) -> Vec<&'a str> {
    let names = plan.cache.offers.keys().map(String::as_str);
    let names = names.filter(|name| plan.cache.is_held(name) && !options.has(Flag::IgnoreHold));
    names
        .filter(|name| plan.future(name) != plan.cache.installed(name))
        .collect()
}

/// The installed packages that aren't configured.
pub(crate) fn unfinished<'a>(plan: &Plan<'a>) -> Vec<&'a str> {
    let records = plan.cache.database.all_present();
    let records = records.filter(|record| record.state != State::Installed);
    records.map(|record| record.fields.name()).collect()
}

pub(crate) fn print_unneeded(options: &Options, plan: &Plan<'_>) {
    let unneeded = plan.unneeded();
    let (heading, pronoun) = match unneeded.len() {
        0 => return,
        1 => ("package was automatically installed and is", "it"),
        _ => ("packages were automatically installed and are", "them"),
    };
    list(
        options,
        &format!("The following {heading} no longer required:"),
        &unneeded,
    );
    let sudo = std::env::var_os("SUDO_USER").map_or("", |_| "sudo ");
    options.say(&format!("Use '{sudo}apt autoremove' to remove {pronoun}."));
}

/// Prints the lists of packages and their totals.
pub(crate) fn print(options: &Options, plan: &Plan<'_>, is_upgrade: bool) {
    let cache = plan.cache;
    let [new, upgraded, reinstalled, downgraded] =
        [None, Some(1), Some(0), Some(-1)].map(|sign| changing(plan, sign.map(|n: i8| n.cmp(&0))));
    let mut extra: Vec<&str> = plan.install.keys().copied().collect();
    extra.retain(|name| !is_upgrade && !plan.requested.contains(name));
    let star = if options.has(Flag::Purge) { "*" } else { "" };
    let removed: Vec<String> = plan
        .remove
        .iter()
        .map(|name| format!("{name}{star}"))
        .collect();
    let mut kept: Vec<&str> = cache.offers.keys().map(String::as_str).collect();
    kept.retain(|name| cache.upgrade(name).is_some() && plan.future(name) == cache.installed(name));
    list(
        options,
        "The following additional packages will be installed:",
        &extra,
    );
    list(options, "The following packages will be REMOVED:", &removed);
    list(
        options,
        "The following NEW packages will be installed:",
        &new,
    );
    if is_upgrade {
        list(
            options,
            "The following packages have been kept back:",
            &kept,
        );
    }
    let held = held_changes(options, plan);
    list(
        options,
        "The following held packages will be changed:",
        &held,
    );
    list(
        options,
        "The following packages will be upgraded:",
        &upgraded,
    );
    list(
        options,
        "The following packages will be DOWNGRADED:",
        &downgraded,
    );
    let optional = |names: &[&str], what: &str| match names.len() {
        0 => String::new(),
        count => format!("{count} {what}, "),
    };
    options.say(&format!(
        "{} upgraded, {} newly installed, {}{}{} to remove and {} not upgraded.",
        upgraded.len(),
        new.len(),
        optional(&reinstalled, "reinstalled"),
        optional(&downgraded, "downgraded"),
        removed.len(),
        kept.len()
    ));
    if let count @ 1.. = unfinished(plan).len() {
        options.say(&format!("{count} not fully installed or removed."));
    }
}

/// Refuses what `-y` alone doesn't allow. Returns whether the plan has such changes.
pub(crate) fn check_risks(options: &Options, plan: &Plan<'_>) -> Result<bool> {
    let is_essential = |offer: &Offer| offer.fields.get("Essential") == "yes";
    let mut removed = plan
        .remove
        .iter()
        .filter_map(|name| plan.cache.installed(name));
    if removed.any(is_essential) {
        return Err(match options.has(Flag::Yes) {
            true => {
                "E: Essential packages were removed and -y was used without \
                     --allow-remove-essential."
            }
            false => {
                "E: Removing essential system-critical packages is not permitted. This might \
                      break the system."
            }
        }
        .into());
    }
    let downgrades = !changing(plan, Some(Ordering::Less)).is_empty();
    let changes_held = !held_changes(options, plan).is_empty();
    if options.has(Flag::Yes) && downgrades && !options.has(Flag::AllowDowngrades) {
        return Err(
            "E: Packages were downgraded and -y was used without --allow-downgrades.".into(),
        );
    }
    if options.has(Flag::Yes) && changes_held && !options.has(Flag::AllowHeld) {
        return Err("E: Held packages were changed and -y was used without \
                    --allow-change-held-packages."
            .into());
    }
    Ok(downgrades || changes_held)
}

/// Prints how much will be downloaded, and how much disk space that takes.
pub(crate) fn print_sizes(options: &Options, plan: &Plan<'_>) {
    let offers = || plan.install.values();
    let total: u64 = offers().map(|offer| offer.number("Size")).sum();
    let missing = offers().filter(|offer| !fetch::is_at(offer, &fetch::archive_path(offer)));
    let missing: u64 = missing.map(|offer| offer.number("Size")).sum();
    if missing != total {
        options.say(&format!(
            "Need to get {}/{} of archives.",
            size(missing),
            size(total)
        ));
    } else if total > 0 {
        options.say(&format!("Need to get {} of archives.", size(total)));
    }
    let bytes = |offer: Option<&Offer>| offer.map_or(0, |one| one.number("Installed-Size") * 1024);
    let names = || plan.cache.offers.keys();
    let before: u64 = names().map(|name| bytes(plan.cache.installed(name))).sum();
    let after: u64 = names().map(|name| bytes(plan.future(name))).sum();
    let change = size(before.abs_diff(after));
    options.say(&match after >= before {
        true => format!("After this operation, {change} of additional disk space will be used."),
        false => format!("After this operation, {change} disk space will be freed."),
    });
}

/// Asks the user. A refusal is an error without a message.
pub(crate) fn confirm(options: &Options) -> Result {
    if options.has(Flag::Yes) {
        return Ok(());
    }
    print!("Do you want to continue? [Y/n] ");
    let answer = match options.has(Flag::No) {
        true => {
            println!("N");
            None
        }
        false => read_answer(),
    };
    if answer.is_some_and(|answer| answer.is_empty() || answer.starts_with(['y', 'Y'])) {
        return Ok(());
    }
    println!("Abort.");
    Err(String::new())
}
