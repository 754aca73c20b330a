//! The commands that only show something.

use regex_lite::RegexBuilder;

use super::cache::{Cache, Offer, Origin, Place, split_version};
use super::options::{Flag, Options, Program};
use super::{Result, size};
use crate::database::{STATUS, State};
use crate::md5::md5;

/// The order of the fields that `apt show` prints.
const FIELD_ORDER: &str = "Package Version Priority Essential Section Source \
    Maintainer Installed-Size Provides Pre-Depends Depends Conflicts Replaces \
    Download-Size APT-Manual-Installed APT-Sources Description";

/// The packages that the command line names. Its other words get a notice.
fn named<'a>(options: &'a Options, cache: &'a Cache) -> Vec<(&'a str, Option<&'a str>)> {
    let mut all = Vec::new();
    for (pattern, version) in options.names.iter().map(|word| split_version(word)) {
        let names = cache.matching(pattern);
        if names.is_empty() {
            options.print_notice(&format!("Unable to locate package {pattern}"));
        }
        all.extend(names.into_iter().map(|name| (name, version)));
    }
    all
}

/// A version's line in `apt list` and `apt search`.
fn line(cache: &Cache, offer: &Offer) -> String {
    let (name, version) = (offer.fields.name(), offer.fields.version());
    let suites = offer.places.iter().map(|place| match place {
        Place::Repository(index) => match cache.origins[*index].release.get("Suite") {
            "" => "unknown",
            suite => suite,
        },
        _ => "now",
    });
    let state = cache.database.records.get(name).map(|record| record.state);
    let remark = match (cache.installed(name), cache.upgrade(name)) {
        (Some(old), Some(new)) if old == offer => {
            format!(" [installed,upgradable to: {}]", new.fields.version())
        }
        (Some(old), None) if old == offer => match offer.places[0] {
            Place::Status => " [installed,local]".into(),
            _ if cache.automatic.contains(name) => " [installed,automatic]".into(),
            _ => " [installed]".into(),
        },
        (Some(old), Some(new)) if new == offer => {
            format!(" [upgradable from: {}]", old.fields.version())
        }
        _ if state == Some(State::ConfigFiles) => " [residual-config]".into(),
        _ => String::new(),
    };
    let (suites, arch) = (suites.collect::<Vec<_>>(), offer.fields.get("Architecture"));
    format!("{name}/{} {version} {arch}{remark}", suites.join(","))
}

/// The version that stands for a package.
fn main_version<'a>(cache: &'a Cache, name: &str) -> Option<&'a Offer> {
    cache.candidate(name).or(cache.versions(name).first())
}

pub(crate) fn list(options: &Options) -> Result {
    let cache = Cache::load()?;
    options.progress("Listing");
    let mut listed = Vec::new();
    for name in cache.offers.keys() {
        let is_named = |word: &String| cache.matching(word).contains(&name.as_str());
        let offer = match (options.has(Flag::Installed), options.has(Flag::Upgradable)) {
            _ if !options.names.is_empty() && !options.names.iter().any(is_named) => None,
            (true, _) => cache.installed(name),
            (_, true) => cache.upgrade(name),
            _ => main_version(&cache, name),
        };
        listed.extend(offer);
    }
    for offer in &listed {
        if options.has(Flag::AllVersions) {
            let all = cache.versions(offer.fields.name()).iter();
            println!(
                "{}",
                all.map(|one| line(&cache, one) + "\n").collect::<String>()
            );
        } else {
            println!("{}", line(&cache, offer));
        }
    }
    if let ([only], false) = (&listed[..], options.has(Flag::AllVersions)) {
        note_others(
            options,
            cache.versions(only.fields.name()).len() - 1,
            "version",
        );
    }
    Ok(())
}

fn note_others(options: &Options, count: usize, what: &str) {
    let advice = "Please use the '-a' switch to see";
    match count {
        0 => {}
        1 => options.print_notice(&format!("There is 1 additional {what}. {advice} it")),
        _ => options.print_notice(&format!(
            "There are {count} additional {what}s. {advice} them."
        )),
    }
}

pub(crate) fn search(options: &Options) -> Result {
    if options.names.is_empty() {
        return Err("E: You must give at least one search pattern".into());
    }
    let compile = |pattern: &String| RegexBuilder::new(pattern).case_insensitive(true).build();
    let patterns: std::result::Result<Vec<_>, _> = options.names.iter().map(compile).collect();
    let patterns = patterns.map_err(|_| "E: Regex compilation error")?;
    let cache = Cache::load()?;
    if options.program == Program::Apt {
        options.progress("Sorting");
        options.progress("Full Text Search");
    }
    for offer in cache
        .offers
        .keys()
        .filter_map(|name| main_version(&cache, name))
    {
        let (name, summary) = (offer.fields.name(), offer.fields.summary());
        let text = Some(offer.fields.get("Description")).filter(|_| !options.has(Flag::NamesOnly));
        let texts = [Some(name), text];
        if patterns
            .iter()
            .all(|one| texts.iter().flatten().any(|text| one.is_match(text)))
        {
            match options.program {
                Program::Apt => println!("{}\n  {summary}\n", line(&cache, offer)),
                _ => println!("{name} - {summary}"),
            }
        }
    }
    Ok(())
}

pub(crate) fn show(options: &Options) -> Result {
    let (cache, mut is_found) = (Cache::load()?, false);
    let shows_all = options.program == Program::Cache || options.has(Flag::AllVersions);
    for (name, version) in named(options, &cache) {
        let offers: Vec<&Offer> = match version {
            Some(_) => cache.select(name, version).into_iter().collect(),
            None if shows_all => cache.versions(name).iter().collect(),
            None => main_version(&cache, name).into_iter().collect(),
        };
        for offer in offers {
            is_found = true;
            println!("{}", record(options.program, &cache, offer));
        }
        if !shows_all {
            note_others(options, cache.versions(name).len() - 1, "record");
        }
    }
    if is_found {
        Ok(())
    } else {
        Err("E: No packages found".into())
    }
}

fn record(program: Program, cache: &Cache, offer: &Offer) -> String {
    let name = offer.fields.name();
    let mut fields = match cache.database.records.get(name) {
        Some(record) if offer.places[0] == Place::Status => record.paragraph(),
        _ => offer.fields.clone(),
    };
    if program == Program::Apt {
        for hidden in ["Architecture", "Filename", "Size", "SHA256", "Conffiles"] {
            fields.set(hidden, "");
        }
        fields.set(
            "Installed-Size",
            &size(offer.number("Installed-Size") * 1024),
        );
        fields.set("Download-Size", &size(offer.number("Size")));
        if cache.installed(name) == Some(offer) {
            let is_automatic = cache.automatic.contains(name);
            fields.set(
                "APT-Manual-Installed",
                if is_automatic { "no" } else { "yes" },
            );
        }
        let origin = cache.origins_of(offer).next();
        fields.set("APT-Sources", &origin.map_or(STATUS.into(), describe));
        return fields.sorted(FIELD_ORDER).to_string();
    }
    let description = format!("{}\n", fields.get("Description"));
    let sum = md5(description.as_bytes());
    let text = fields.to_string();
    text.replacen(
        &format!("Description: {description}"),
        &format!("Description: {description}Description-md5: {sum}\n"),
        1,
    )
}

fn describe(origin: &Origin) -> String {
    format!("{} Packages", origin.index.description)
}

pub(crate) fn madison(options: &Options) -> Result {
    let cache = Cache::load()?;
    for (name, _) in named(options, &cache) {
        for offer in cache.versions(name) {
            for origin in cache.origins_of(offer) {
                println!(
                    "{name:>10} | {:>10} | {}",
                    offer.fields.version(),
                    describe(origin)
                );
            }
        }
    }
    Ok(())
}

pub(crate) fn policy(options: &Options) -> Result {
    let cache = Cache::load()?;
    if options.names.is_empty() {
        list_origins(&cache);
    }
    for (name, _) in named(options, &cache) {
        let shown =
            |offer: Option<&Offer>| offer.map_or("(none)", |o| o.fields.version()).to_owned();
        let (installed, candidate) = (cache.installed(name), shown(cache.candidate(name)));
        println!("{name}:\n  Installed: {}", shown(installed));
        println!("  Candidate: {candidate}\n  Version table:");
        for offer in cache.versions(name) {
            let (mark, priority) = match (installed == Some(offer), &offer.places[0]) {
                (true, Place::Status) => ("***", 100),
                (false, Place::Status) => ("   ", -1),
                (true, _) => ("***", 500),
                (false, _) => ("   ", 500),
            };
            println!(" {mark} {} {priority}", offer.fields.version());
            for origin in cache.origins_of(offer) {
                println!("        500 {}", describe(origin));
            }
            if offer.places.contains(&Place::Status) {
                println!("        100 {STATUS}");
            }
        }
    }
    Ok(())
}

fn list_origins(cache: &Cache) {
    println!("Package files:\n 100 {STATUS}\n     release a=now");
    for origin in cache.origins.iter().rev() {
        let names = [
            ('o', "Origin"),
            ('a', "Suite"),
            ('n', "Codename"),
            ('l', "Label"),
        ];
        let values = names.map(|(letter, name)| (letter, origin.release.get(name)));
        let values = values.iter().filter(|(_, value)| !value.is_empty());
        let values: String = values
            .map(|(letter, value)| format!("{letter}={value},"))
            .collect();
        let component = match origin.index.component.as_str() {
            "" => String::new(),
            name => format!("{name},b={}", go::ARCH),
        };
        println!(
            " 500 {}\n     release {values}c={component}",
            describe(origin)
        );
        println!("     origin {}", origin.source.site());
    }
    println!("Pinned packages:");
}

pub(crate) fn depends(options: &Options) -> Result {
    let cache = Cache::load()?;
    let names = named(options, &cache);
    for (name, version) in &names {
        println!("{name}");
        for group in cache.select(name, *version)?.fields.dependencies() {
            for (index, relation) in group.iter().enumerate() {
                let bar = if index + 1 < group.len() { '|' } else { ' ' };
                match options.program {
                    Program::Apt => println!(" {bar}Depends: {relation}"),
                    _ => println!(" {bar}Depends: {}", relation.name),
                }
            }
        }
    }
    if names.is_empty() {
        Err("E: No packages found".into())
    } else {
        Ok(())
    }
}

/// `pkgnames`.
pub(crate) fn names(options: &Options) -> Result {
    let prefix = options.names.first().map_or("", String::as_str);
    let names = Cache::load()?.offers.into_keys();
    names
        .filter(|name| name.starts_with(prefix))
        .for_each(|name| println!("{name}"));
    Ok(())
}
