//! The top-level modules of a crate must not import each other in a cycle. The files inside one
//! module may.

use std::collections::{BTreeMap, BTreeSet};

use super::{assert_none, crates, files, is_for_tests, shipped_lines, text};

/// For each pair of importer and imported module, a file with such an import.
type Imports = BTreeMap<(String, String), String>;

/// Every path in `code`, with `use` groups expanded: `a::{b, c::d}` gives `a::b` and `a::c::d`.
fn paths(code: &str) -> Vec<Vec<&str>> {
    let (mut found, mut path, mut groups) = (Vec::new(), Vec::new(), Vec::<Vec<&str>>::new());
    let mut rest = code;
    while let Some(first) = rest.chars().next() {
        let end = rest.find(|c: char| !c.is_alphanumeric() && c != '_');
        let (word, after) = rest.split_at(end.unwrap_or(rest.len()));
        if word.is_empty() {
            if !path.is_empty() {
                found.push(std::mem::take(&mut path));
            }
            if first == '}' {
                groups.pop();
            }
            rest = &rest[first.len_utf8()..];
            continue;
        }
        if path.is_empty() {
            path = groups.last().cloned().unwrap_or_default();
        }
        path.push(word);
        if after.starts_with("::{") {
            groups.push(std::mem::take(&mut path));
        }
        rest = after.strip_prefix("::").unwrap_or(after);
    }
    found
}

/// The imports between top-level modules. `sources` has the code by path within the crate.
fn imports(sources: &BTreeMap<&str, String>) -> Imports {
    let modules: BTreeSet<&str> = sources
        .keys()
        .filter_map(|file| file.split(['/', '.']).next())
        .collect();
    // `crate::Name` is a module, or something that `lib.rs` has imported from one.
    let mut homes: BTreeMap<&str, &str> = BTreeMap::new();
    let statements = sources["lib.rs"].split_inclusive(';');
    for path in statements
        .filter_map(|code| code.split_once("use "))
        .flat_map(|(_, tree)| paths(tree))
    {
        if let [module, .., name] = path.strip_prefix(&["crate"]).unwrap_or(&path)
            && modules.contains(module)
        {
            homes.insert(name, module);
        }
    }
    homes.extend(modules.iter().map(|module| (*module, *module)));

    let mut found = Imports::new();
    for (file, code) in sources {
        let module: Vec<&str> = file
            .trim_end_matches(".rs")
            .trim_end_matches("/mod")
            .split('/')
            .collect();
        let up_to_root = vec!["super"; module.len()];
        for path in paths(code) {
            let from_root = path
                .strip_prefix(&["crate"])
                .or(path.strip_prefix(&up_to_root[..]));
            if let Some(&target) = from_root.and_then(|path| homes.get(path.first()?))
                && target != module[0]
            {
                found.insert((module[0].into(), target.into()), (*file).into());
            }
        }
    }
    found
}

fn reaches(imports: &Imports, start: &str, goal: &str) -> bool {
    let (mut seen, mut pending) = (BTreeSet::new(), vec![start]);
    while let Some(module) = pending.pop() {
        if seen.insert(module) {
            let own = imports.keys().filter(|(from, _)| from == module);
            pending.extend(own.map(|(_, to)| to.as_str()));
        }
    }
    seen.contains(goal)
}

/// Describes each import that is part of a cycle.
fn cycles(imports: &Imports) -> Vec<String> {
    let cyclic = imports
        .iter()
        .filter(|((from, to), _)| reaches(imports, to, from));
    cyclic
        .map(|((from, to), file)| format!("{file}: {from} -> {to}"))
        .collect()
}

#[test]
fn top_level_modules_have_no_import_cycles() {
    let mut found = Vec::new();
    for folder in crates() {
        let home = format!("src/{folder}/");
        let mut sources = BTreeMap::new();
        for name in files()
            .iter()
            .filter(|name| name.ends_with(".rs") && !is_for_tests(name))
        {
            if let Some(file) = name.strip_prefix(&home) {
                let text = text(name);
                let lines = shipped_lines(&text)
                    .into_iter()
                    .flat_map(|(_, line)| [line, "\n"]);
                sources.insert(file, lines.collect());
            }
        }
        let cyclic = cycles(&imports(&sources));
        found.extend(
            cyclic
                .iter()
                .map(|import| format!("{home}{import} is part of a cycle")),
        );
    }
    assert_none(found);
}

#[test]
fn cycles_are_found_in_every_import_syntax() {
    for (code, is_cycle) in [
        ("use crate::a::A;", true),
        ("use crate::a::*;", true),
        ("use crate::{\n    c::{X, Y},\n    a,\n};", true),
        ("fn f() { super::super::a::g() }", true),
        ("use crate::A;", true),
        ("use super::a;", false),
        ("use crate::{c::{X, a}};", false),
    ] {
        let sources = [
            ("lib.rs", "mod a;\npub use a::{A, B};"),
            ("a/mod.rs", "use super::b;"),
            ("b/inner.rs", code),
        ];
        let sources = sources.map(|(file, code)| (file, code.to_owned())).into();
        assert_eq!(
            cycles(&imports(&sources)).len(),
            if is_cycle { 2 } else { 0 },
            "{code}"
        );
    }
}
