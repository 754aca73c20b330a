//! The commands that only read the database.

use std::collections::BTreeMap;
use std::fs;

use posix::glob;

use super::Fatal;
use crate::database::{self, Database, Record, State};
use crate::md5::md5;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Query {
    List,
    Files,
    Search,
    Status,
    Show,
    Selections,
    Verify,
    Audit,
}

const LEGEND: &str = "\
Desired=Unknown/Install/Remove/Purge/Hold
| Status=Not/Inst/Conf-files/Unpacked/halF-conf/Half-inst/trig-aWait/Trig-pend
|/ Err?=(none)/Reinst-required (Status,Err: uppercase=bad)";

/// Runs a query, and returns the exit status.
pub(crate) fn run(query: Query, names: &[String], format: Option<&str>) -> Result<u8, Fatal> {
    let database = Database::load()?;
    let needs = |message: &str| match names.is_empty() {
        true => Err(Fatal::Usage(message.into())),
        false => Ok(()),
    };
    let program = match query {
        Query::Files => {
            needs("--listfiles needs at least one package name argument")?;
            return Ok(describe(&database, names, query));
        }
        Query::Status if names.is_empty() => {
            let names: Vec<String> = database.records.keys().cloned().collect();
            return Ok(describe(&database, &names, query));
        }
        Query::Status => return Ok(describe(&database, names, query)),
        Query::Search => {
            needs("--search needs at least one file name pattern argument")?;
            return Ok(search(&database, names));
        }
        Query::List | Query::Show => "dpkg-query",
        Query::Selections | Query::Verify | Query::Audit => "dpkg",
    };
    let fits = |pattern: &String, record: &Record| glob::matches(pattern, record.fields.name());
    let records = database.records.values().filter(|record| match names {
        [] => record.state != State::NotInstalled,
        _ => names.iter().any(|pattern| fits(pattern, record)),
    });
    let records: Vec<&Record> = records.collect();
    let mut status = 0;
    for pattern in names {
        if !records.iter().any(|record| fits(pattern, record)) {
            eprintln!("{program}: no packages found matching {pattern}");
            status = u8::from(query != Query::Selections);
        }
    }
    let format = format.unwrap_or("${Package}\t${Version}\n");
    match query {
        Query::List => list(&records),
        Query::Show => records
            .iter()
            .for_each(|one| print!("{}", expand(format, one))),
        Query::Verify => records.into_iter().for_each(verify),
        Query::Audit => audit(&records),
        _ => {
            for record in records {
                let name = record.fields.name();
                let tabs = "\t".repeat(6_usize.saturating_sub(name.len() / 8).max(1));
                println!("{name}{tabs}{}", record.selection.name());
            }
        }
    }
    Ok(status)
}

fn list(records: &[&Record]) {
    if records.is_empty() {
        return;
    }
    let rows = records.iter().map(|record| {
        let fields = &record.fields;
        let version = Some(fields.version()).filter(|text| !text.is_empty());
        let summary = Some(fields.summary()).filter(|text| !text.is_empty());
        let summary = summary.unwrap_or("(no description available)");
        [
            fields.name(),
            version.unwrap_or("<none>"),
            fields.get("Architecture"),
            summary,
        ]
    });
    let rows: Vec<[&str; 4]> = rows.collect();
    let widths = rows.iter().fold([14, 12, 12, 33], |widths, row| {
        std::array::from_fn(|column| widths[column].max(row[column].len()))
    });
    let print = |status: &str, [name, version, architecture, summary]: [&str; 4]| {
        let [a, b, c, _] = widths;
        println!("{status} {name:a$} {version:b$} {architecture:c$} {summary}");
    };
    println!("{LEGEND}");
    print("||/", ["Name", "Version", "Architecture", "Description"]);
    println!("+++-{}", widths.map(|width| "=".repeat(width)).join("-"));
    for (record, row) in records.iter().zip(rows) {
        print(&record.abbreviation(), row);
    }
}

/// `--status` and `--listfiles`.
fn describe(database: &Database, names: &[String], query: Query) -> u8 {
    let (lack, advice) = match query {
        Query::Status => (
            " and no information is available",
            "--info (= dpkg-deb --info) to examine archive files",
        ),
        _ => (
            "",
            "--contents (= dpkg-deb --contents) to list archive files contents",
        ),
    };
    let mut status = 0;
    for (index, name) in names.iter().enumerate() {
        if index > 0 {
            println!();
        }
        match database.records.get(name) {
            Some(record) if query == Query::Status => print!("{}", record.paragraph()),
            Some(record) if record.state != State::NotInstalled => {
                database::list(name)
                    .iter()
                    .for_each(|path| println!("{path}"));
            }
            _ => {
                eprintln!("dpkg-query: package '{name}' is not installed{lack}");
                status = 1;
            }
        }
    }
    if status != 0 {
        eprintln!("Use dpkg {advice}.");
    }
    status
}

fn search(database: &Database, patterns: &[String]) -> u8 {
    let mut owners = BTreeMap::<String, Vec<&str>>::new();
    for name in database.records.keys().rev() {
        for path in database::list(name) {
            owners.entry(path).or_default().push(name);
        }
    }
    let mut status = 0;
    for pattern in patterns {
        let pattern = match pattern.starts_with(['*', '[', '?', '/']) {
            true => pattern.trim_end_matches('/').to_owned(),
            false => format!("*{pattern}*"),
        };
        let found = owners
            .iter()
            .filter(|(path, _)| glob::matches(&pattern, path));
        let lines: String = found
            .map(|(path, names)| format!("{}: {path}\n", names.join(", ")))
            .collect();
        print!("{lines}");
        if lines.is_empty() {
            eprintln!("dpkg-query: no path found matching pattern {pattern}");
            status = 1;
        }
    }
    status
}

/// Fills in a format such as `${Package;-20}\n`.
fn expand(format: &str, record: &Record) -> String {
    let (fields, format) = (record.paragraph(), format.replace("\\n", "\n"));
    let format = format.replace("\\t", "\t");
    let mut pieces = format.split("${");
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let (field, rest) = piece.split_once('}').unwrap_or(("", piece));
        let (name, width) = field.split_once(';').unwrap_or((field, ""));
        let abbreviation = record.abbreviation();
        let value = match name.to_lowercase().as_str() {
            "binary:package" | "source:package" => fields.name(),
            "source:version" => fields.version(),
            "binary:summary" | "binary:synopsis" => fields.summary(),
            "db:status-abbrev" => &abbreviation,
            "db:status-want" => record.selection.name(),
            "db:status-status" => record.state.name(),
            name => fields.get(name),
        };
        let width: i16 = width.parse().unwrap_or(0);
        let size = usize::from(width.unsigned_abs());
        text += &match width {
            0 => format!("{value}{rest}"),
            ..0 => format!("{value:<size$.size$}{rest}"),
            _ => format!("{value:>size$.size$}{rest}"),
        };
    }
    text
}

fn verify(record: &Record) {
    let sums = fs::read_to_string(database::info_path(record.fields.name(), "md5sums"));
    let sums = sums.unwrap_or_default();
    for path in database::list(record.fields.name()) {
        let mut lines = sums.lines().filter_map(|line| line.split_once("  "));
        let listed = lines.find(|(_, file)| path.strip_prefix('/') == Some(file));
        let (kind, sum) = match (record.conffiles.get(&path), listed) {
            (Some(sum), _) => ('c', sum.as_str()),
            (None, Some((sum, _))) => (' ', sum),
            (None, None) => continue,
        };
        match fs::read(&path) {
            Ok(bytes) if md5(&bytes) == sum => {}
            Ok(_) => println!("??5?????? {kind} {path}"),
            Err(_) => println!("missing   {kind} {path}"),
        }
    }
}

fn audit(records: &[&Record]) {
    let problems = [
        (
            State::HalfInstalled,
            "The following packages are only half installed, due to problems during\n\
             installation.  The installation can probably be completed by retrying it;\n\
             the packages can be removed using dselect or dpkg --remove:",
        ),
        (
            State::Unpacked,
            "The following packages have been unpacked but not yet configured.\n\
             They must be configured using dpkg --configure or the configure\n\
             menu option in dselect for them to work:",
        ),
        (
            State::HalfConfigured,
            "The following packages are only half configured, probably due to problems\n\
             configuring them the first time.  The configuration should be retried using\n\
             dpkg --configure <package> or the configure menu option in dselect:",
        ),
    ];
    for (state, heading) in problems {
        let found = records.iter().filter(|record| record.state == state);
        let lines: String = found
            .map(|one| format!(" {:20} {:.57}\n", one.fields.name(), one.fields.summary()))
            .collect();
        if !lines.is_empty() {
            println!("{heading}\n{lines}");
        }
    }
}
