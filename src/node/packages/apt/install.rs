//! `install`, `remove`, `upgrade` and their variants.

use std::fs;

use super::cache::{Cache, Offer, Place, split_version};
use super::options::{Flag, Options, Program};
use super::plan::Plan;
use super::{Result, fetch, lock_database, marks, summary};
use crate::archive::Archive;
use crate::database::{Database, State};
use crate::dpkg::Session;
use crate::host;

const IMPOSSIBLE: &str = "\
Some packages could not be installed. This may mean that you have
requested an impossible situation or if you are using the unstable
distribution that some required packages have not yet been created
or been moved out of Incoming.
The following information may help to resolve the situation:
";

const UNAVAILABLE: &str = "is not available, but is referred to by another package.
This may mean that the package is missing, has been obsoleted, or
is only available from another source
";

/// What to do with the packages on the command line. An upgrade also covers all others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Request {
    Install,
    Remove,
    Upgrade,
}

pub(crate) fn run(options: &Options, request: Request) -> Result {
    let is_simulated = options.has(Flag::Simulate);
    let _lock = (!is_simulated)
        .then(|| lock_database(options))
        .transpose()?;
    if !is_simulated && Database::was_interrupted() {
        let sudo = std::env::var_os("SUDO_USER").map_or("", |_| "sudo ");
        return Err(format!(
            "E: dpkg was interrupted, you must manually run '{sudo}dpkg --configure -a' to correct \
             the problem. "
        ));
    }
    let mut cache = Cache::load()?;
    options.progress("Reading package lists");
    let words = options.names.iter();
    let words = words.map(|word| add_file(options, &mut cache, word));
    let words = words.collect::<Result<Vec<String>>>()?;
    options.progress("Building dependency tree");
    options.progress("Reading state information");
    let (plan, named) = make_plan(options, &cache, &words, request)?;
    summary::print(options, &plan, request == Request::Upgrade);
    if plan.install.is_empty() && plan.remove.is_empty() && summary::unfinished(&plan).is_empty() {
        return if is_simulated {
            Ok(())
        } else {
            marks::save(&plan.automatic)
        };
    }
    let is_risky = summary::check_risks(options, &plan)?;
    if is_simulated {
        simulate(options, &plan);
        return Ok(());
    }
    summary::print_sizes(options, &plan);
    let is_as_asked = plan.install.len() == named && plan.remove.is_empty();
    if is_risky || !is_as_asked || request == Request::Upgrade {
        summary::confirm(options)?;
    }
    carry_out(options, &plan)
}

/// Makes a `.deb` file on the command line known. Returns the word that stands for it.
fn add_file(options: &Options, cache: &mut Cache, word: &str) -> Result<String> {
    if !word.starts_with(['/', '.']) {
        return Ok(word.into());
    }
    let unsupported = || format!("E: Unsupported file {word} given on commandline");
    let bytes = fs::read(word).map_err(|_| unsupported())?;
    let mut fields = Archive::parse(&bytes).map_err(|_| unsupported())?.control;
    fields.set("Size", &bytes.len().to_string());
    options.remark(&format!(
        "Note, selecting '{}' instead of '{word}'",
        fields.name()
    ));
    let selected = format!("{}={}", fields.name(), fields.version());
    let path = fs::canonicalize(word).map_err(|_| unsupported())?;
    cache.add(fields, Place::File(path.to_string_lossy().into()));
    Ok(selected)
}

/// Returns the plan, and how many packages the command line asks to install.
fn make_plan<'a>(
    options: &Options,
    cache: &'a Cache,
    words: &[String],
    request: Request,
) -> Result<(Plan<'a>, usize)> {
    let mut plan = Plan::new(cache);
    let was_broken = !plan.problems(false).is_empty();
    if was_broken && options.has(Flag::FixBroken) {
        options.say("Correcting dependencies... Done");
        plan.resolve();
    }
    let selected = select(options, cache, words, request)?;
    for offer in &selected {
        plan.requested.insert(offer.fields.name());
        match request {
            Request::Remove => mark_for_removal(options, &mut plan, offer.fields.name()),
            _ => mark_for_installation(options, &mut plan, offer),
        }
    }
    let problems = plan.problems(!words.is_empty());
    if was_broken && !problems.is_empty() && !options.has(Flag::FixBroken) {
        options.say("You might want to run 'apt --fix-broken install' to correct these.");
        println!(
            "The following packages have unmet dependencies:\n{}",
            problems.join("\n")
        );
        return Err(
            "E: Unmet dependencies. Try 'apt --fix-broken install' with no packages (or \
                    specify a solution)."
                .into(),
        );
    }
    if request == Request::Upgrade {
        options.progress("Calculating upgrade");
        let names = cache.offers.keys();
        for name in names.filter(|name| !cache.is_held(name) || options.has(Flag::IgnoreHold)) {
            if let Some(offer) = cache.upgrade(name) {
                plan.install.entry(name).or_insert(offer);
            }
        }
    }
    plan.resolve();
    let problems = plan.problems(true);
    if !problems.is_empty() {
        options.say(IMPOSSIBLE);
        println!(
            "The following packages have unmet dependencies:\n{}",
            problems.join("\n")
        );
        return Err("E: Unable to correct problems, you have held broken packages.".into());
    }
    match options.has(Flag::Autoremove) {
        true => plan.remove.extend(plan.unneeded()),
        false => summary::print_unneeded(options, &plan),
    }
    Ok((plan, selected.len()))
}

/// The versions that the command line means.
fn select<'a>(
    options: &Options,
    cache: &'a Cache,
    words: &[String],
    request: Request,
) -> Result<Vec<&'a Offer>> {
    let (mut selected, mut errors) = (Vec::new(), Vec::new());
    let mut has_unknown_package = false;
    for (pattern, wanted) in words.iter().map(|word| split_version(word)) {
        let names = cache.matching(pattern);
        if names.is_empty() {
            match (host::provides(pattern), request, wanted) {
                (true, Request::Remove, _) | (true, _, Some(_)) => errors.push(format!(
                    "E: {pattern} is part of the node's system, which apt can't change"
                )),
                (true, ..) => options.say(&format!("{pattern} is already the newest version.")),
                (false, ..) => {
                    has_unknown_package = true;
                    errors.push(format!("E: Unable to locate package {pattern}"));
                }
            }
        }
        for name in names {
            if posix::glob::is_pattern(pattern) {
                options.remark(&format!("Note, selecting '{name}' for glob '{pattern}'"));
            }
            match cache.select(name, wanted) {
                Ok(offer) => {
                    let (version, release) = (offer.fields.version(), cache.release_of(offer));
                    if wanted.is_some_and(|wanted| wanted != version) {
                        options.remark(&format!(
                            "Selected version '{version}' ({release}) for '{name}'"
                        ));
                    }
                    selected.push(offer);
                }
                Err(_) if request == Request::Remove => selected.push(&cache.versions(name)[0]),
                Err(error) => {
                    options.say(&format!("Package {name} {UNAVAILABLE}"));
                    errors.push(error);
                }
            }
        }
    }
    if errors.is_empty() {
        return Ok(selected);
    }
    let mut text = errors.join("\n");
    if has_unknown_package {
        text += &options.notice(
            "Nodes have no internet access. `apt list` shows the packages in their sources.",
        );
    }
    Err(text)
}

fn mark_for_removal<'a>(options: &Options, plan: &mut Plan<'a>, name: &'a str) {
    let state = plan.cache.database.records.get(name).map(|one| one.state);
    let gone = if options.has(Flag::Purge) {
        State::NotInstalled
    } else {
        State::ConfigFiles
    };
    if state.is_some_and(|state| state > gone) {
        plan.remove.insert(name);
    } else {
        options.say(&format!(
            "Package '{name}' is not installed, so not removed"
        ));
    }
}

fn mark_for_installation<'a>(options: &Options, plan: &mut Plan<'a>, offer: &'a Offer) {
    let (name, version) = (offer.fields.name(), offer.fields.version());
    let record = plan.cache.database.present(name);
    let is_same = record.is_some_and(|one| one.fields.version() == version && !one.needs_reinstall);
    if record.is_none() && options.has(Flag::OnlyUpgrade) {
        options.say(&format!(
            "Skipping {name}, it is not installed and only upgrades are requested."
        ));
    } else if record.is_some() && options.has(Flag::NoUpgrade) {
        options.say(&format!(
            "Skipping {name}, it is already installed and upgrade is not set."
        ));
    } else if is_same && !options.has(Flag::Reinstall) {
        options.say(&format!(
            "{name} is already the newest version ({version})."
        ));
        if plan.automatic.remove(name) {
            options.say(&format!("{name} set to manually installed."));
        }
    } else if offer.places[0] == Place::Status {
        options.say(&format!(
            "Reinstallation of {name} is not possible, it cannot be downloaded."
        ));
    } else {
        if record.is_none() {
            plan.automatic.remove(name);
        }
        plan.install.insert(name, offer);
    }
}

fn simulate(options: &Options, plan: &Plan<'_>) {
    let old = |name: &str| {
        let installed = plan.cache.installed(name);
        installed.map_or(String::new(), |offer| {
            format!(" [{}]", offer.fields.version())
        })
    };
    let verb = if options.has(Flag::Purge) {
        "Purg"
    } else {
        "Remv"
    };
    for name in &plan.remove {
        println!("{verb} {name}{}", old(name));
    }
    for is_unpacking in [true, false] {
        for offer in plan.in_order() {
            let (name, version) = (offer.fields.name(), offer.fields.version());
            let new = format!("({version} {})", plan.cache.release_of(offer));
            match is_unpacking {
                true => println!("Inst {name}{} {new}", old(name)),
                false => println!("Conf {name} {new}"),
            }
        }
    }
}

fn carry_out(options: &Options, plan: &Plan<'_>) -> Result {
    let offers = plan.in_order().into_iter();
    let wanted: Vec<_> = offers.map(|one| (one, fetch::archive_path(one))).collect();
    fetch::packages(options, plan.cache, &wanted).map_err(|errors| {
        format!(
            "{errors}\nE: Unable to fetch some archives, maybe run apt-get update or try with \
             --fix-missing?"
        )
    })?;
    if options.has(Flag::DownloadOnly) {
        options.say("Download complete and in download only mode");
        return Ok(());
    }
    let mut automatic = plan.automatic.clone();
    automatic.retain(|name| plan.future(name).is_some());
    marks::save(&automatic)?;
    let paths = wanted.iter().map(|(_, path)| path.to_string_lossy().into());
    let paths: Vec<String> = paths.collect();
    let removed: Vec<String> = plan.remove.iter().map(ToString::to_string).collect();
    let mut database = Database::load().map_err(|error| format!("E: {error}"))?;
    if !removed.is_empty() {
        let mut present = removed.clone();
        present.retain(|name| database.present(name).is_some());
        dpkg(options, &mut database, "remove", |dpkg| {
            dpkg.remove_unchecked(&present, false)
        })?;
    }
    dpkg(options, &mut database, "unpack", |dpkg| {
        paths.iter().for_each(|path| drop(dpkg.unpack(path)));
    })?;
    dpkg(options, &mut database, "configure", |dpkg| {
        dpkg.configure_pending()
    })?;
    if options.has(Flag::Purge) {
        let mut left = removed;
        left.retain(|name| database.records[name].state != State::NotInstalled);
        dpkg(options, &mut database, "purge", |dpkg| {
            dpkg.remove_unchecked(&left, true)
        })?;
    }
    // Only `apt-get` keeps what it has downloaded.
    for (offer, path) in wanted.iter().filter(|_| options.program == Program::Apt) {
        if !matches!(offer.places[0], Place::File(_)) {
            let _ = fs::remove_file(path);
        }
    }
    Ok(())
}

/// One run of dpkg.
fn dpkg(
    options: &Options,
    database: &mut Database,
    verb: &'static str,
    work: impl FnOnce(&mut Session<'_>),
) -> Result {
    let mut session = Session::new(database, options.force, verb);
    work(&mut session);
    let failed = |code: u8| format!("E: Sub-process /usr/bin/dpkg returned an error code ({code})");
    match session.finish() {
        Ok(true) => Ok(()),
        Ok(false) => Err(failed(1)),
        Err(error) => Err(format!("dpkg: error: {error}\n{}", failed(2))),
    }
}
