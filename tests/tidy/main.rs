//! Rules that no compiler checks: dependencies between crates, forbidden calls, stray files, and
//! markers of unfinished work.

mod ci;
mod cycles;
mod groups;
mod kube;
mod labs;
mod timeouts;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;
use std::{env, fs};

use toml::{Table, Value};

/// The files and folders allowed at the top level, besides dotfiles.
const TOP_LEVEL: &[&str] = &[
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "Cargo.lock",
    "Cargo.toml",
    "Containerfile",
    "LICENSE-APACHE",
    "LICENSE-MIT",
    "NOTICE",
    "README.md",
    "SECURITY.md",
    "action.yml",
    "book",
    "build.rs",
    "deny.toml",
    "fixtures",
    "labs",
    "rust-toolchain.toml",
    "src",
    "tests",
];

/// Crates that make system calls for which no safe wrapper exists.
const MAY_BE_UNSAFE: &[&str] = &["node/sandbox"];

/// The most lines that a shipped code file may have.
const MAX_FILE_LINES: usize = 600;

/// The sections of a manifest that list dependencies.
const SECTIONS: [&str; 3] = ["dependencies", "build-dependencies", "dev-dependencies"];

/// The root package's code, apart from its tests.
const ROOT_SOURCES: [&str; 2] = ["build.rs", "src/main.rs"];

/// A call or word that some crates must not contain.
struct Ban {
    crates: &'static [&'static str],
    words: &'static [&'static str],
    why: &'static str,
}

const BANS: &[Ban] = &[
    Ban {
        crates: &["lab/engine", "lab/report"],
        words: &[
            "print!(",
            "println!(",
            "eprint!(",
            "eprintln!(",
            "io::stdin(",
            "io::stdout(",
            "io::stderr(",
            "env::args",
            "env::args_os",
            "process::exit",
        ],
        why: "the engine returns data and events; a front end prints them and reads the arguments",
    },
    Ban {
        crates: &["lab/cli", "lab/format", "lab/grade", "lab/import"],
        words: &["remove_dir_all", "remove_tree", "remove_session"],
        why: "only `Session::remove` and `Session::clear` delete trees: they check ownership first",
    },
    Ban {
        crates: &["lab/engine"],
        words: &["remove_dir_all", "remove_tree"],
        why: "trees are deleted in session/ownership.rs",
    },
    Ban {
        crates: &["lab/report"],
        words: &["SystemTime", "HashMap", "HashSet", "env::var", "fs::write"],
        why: "a report only reads results, and the same results give the same bytes",
    },
    Ban {
        crates: &["node/kubelet", "kube/kubeadm"],
        words: &["ContainerSpec", "Launcher"],
        why: "the kubelet reaches containers only through the CRI",
    },
    Ban {
        crates: &[
            "kube/apiserver",
            "kube/component",
            "kube/kubectl",
            "lab/engine",
            "lab/format",
            "node/kubelet",
            "kube/kubeadm",
        ],
        words: &["v1.36", "v1.37"],
        why: "versions come from the table in kube/api/version.rs",
    },
    Ban {
        crates: &[
            "kube/api",
            "kube/validation",
            "kube/pki",
            "kube/apiserver",
            "kube/client",
            "kube/controllers",
            "kube/kubectl",
            "kube/scheduler",
            "lab/grade",
        ],
        words: &["&'static Resource"],
        why: "kinds come and go at run time; hold an `Arc<Resource>`",
    },
    Ban {
        crates: &[
            "etcd/ctl",
            "etcd/daemon",
            "etcd/legacy",
            "etcd/server",
            "kube/api",
            "kube/validation",
            "kube/pki",
            "kube/apiserver",
            "kube/client",
            "kube/component",
            "kube/controllers",
            "kube/kubectl",
            "kube/scheduler",
            "lab/grade",
            "addons/ingress",
            "node/kubelet",
            "kube/kubeadm",
            "kube/streaming",
            "node/cri",
            "node/crictl",
            "node/runtime",
        ],
        words: &[
            "unknown flag:",
            "flag provided but not defined",
            "flag needs an argument",
            "strconv.",
            "\"TRUE\"",
            "µs",
            "%m%d %H",
            "granit_parser",
        ],
        why: "flags, numbers, durations, klog lines and YAML are implemented once, in base/go",
    },
    Ban {
        crates: &[
            "etcd/ctl",
            "etcd/daemon",
            "etcd/legacy",
            "etcd/server",
            "kube/apiserver",
            "kube/client",
            "kube/component",
            "kube/controllers",
            "kube/kubectl",
            "kube/scheduler",
            "lab/grade",
            "addons/ingress",
            "node/kubelet",
            "kube/kubeadm",
            "kube/streaming",
            "node/cri",
            "node/crictl",
            "node/runtime",
        ],
        words: &[
            "hyper::client",
            "hyper::server",
            "hyper_util",
            "tonic::transport",
            "tokio_rustls",
            "ServerCertVerifier",
            "ClientCertVerifier",
            "RootCertStore",
        ],
        why: "connections and certificate checks are compiled once, in base/net",
    },
    Ban {
        crates: &[
            "etcd/bolt",
            "etcd/mvcc",
            "etcd/wal",
            "etcd/wire",
            "kube/api",
            "kube/validation",
            "kube/pki",
        ],
        words: &[
            "SystemTime::now",
            "Instant::now",
            "Timestamp::now",
            "Zoned::now",
            "now_utc",
            "getrandom",
            "rand::",
            "thread_rng",
        ],
        why: "time and randomness are passed in, so that a run can be repeated",
    },
    Ban {
        crates: &[
            "etcd/bolt",
            "etcd/mvcc",
            "etcd/wal",
            "kube/api",
            "kube/validation",
            "kube/pki",
        ],
        words: &[
            "tokio",
            "std::net",
            "TcpStream",
            "process::Command",
            "async fn",
        ],
        why: "it does no IO: sockets and spawning belong to its callers",
    },
    Ban {
        crates: &["node/systemd", "node/tools"],
        words: &["nix::sched", "nix::mount", "CloneFlags"],
        why: "namespaces and mounts belong in the sandbox; use `sandbox::guest`",
    },
    Ban {
        crates: &["etcd/bolt"],
        words: &["etcd", "kube"],
        why: "it knows pages and buckets, not who uses them",
    },
    Ban {
        crates: &["kube/api", "kube/validation", "kube/kustomize", "kube/pki"],
        words: &["std::fs", "fs::read", "fs::write", "std::env", "env::var"],
        why: "it is pure; files and the environment belong to its callers",
    },
    Ban {
        crates: &[
            "kube/apiserver",
            "kube/component",
            "kube/controllers",
            "kube/scheduler",
            "etcd/bolt",
            "lab/cli",
            "lab/engine",
            "etcd/daemon",
            "etcd/server",
            "etcd/ctl",
            "lab/grade",
            "kube/api",
            "kube/validation",
            "kube/pki",
            "kube/kubectl",
            "node/kubelet",
            "kube/kubeadm",
            "lab/format",
            "etcd/mvcc",
            "kube/client",
            "etcd/wal",
            "etcd/wire",
            "kube/streaming",
            "node/cri",
            "node/crictl",
            "node/runtime",
        ],
        words: &[
            "nix::sched",
            "sched::",
            "nix::mount",
            "CloneFlags",
            "unshare(",
            "setns(",
            "libc::clone",
            "pivot_root(",
            "fork()",
        ],
        why: "namespaces, mounts and forks belong in the sandbox",
    },
    Ban {
        crates: &[
            "etcd/bolt",
            "etcd/mvcc",
            "etcd/wal",
            "etcd/wire",
            "kube/api",
            "kube/validation",
            "kube/pki",
            "kube/client",
            "lab/format",
            "lab/grade",
        ],
        words: &["process::exit"],
        why: "only a program may exit; a library returns an error",
    },
    Ban {
        crates: &[
            "etcd/bolt",
            "etcd/mvcc",
            "etcd/wal",
            "etcd/wire",
            "kube/api",
            "kube/validation",
            "kube/pki",
            "kube/client",
            "lab/format",
        ],
        words: &["print!(", "println!("],
        why: "only the CLI and the programs print",
    },
];

/// Markers of unfinished work, split so that this file does not contain them.
const UNFINISHED: &[&str] = &[
    concat!("TO", "DO"),
    concat!("FIX", "ME"),
    concat!("XX", "X"),
    concat!("HA", "CK"),
    concat!("to", "do!("),
    concat!("unimple", "mented!("),
    concat!("db", "g!("),
];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The tracked files, relative to the root; without git, all files.
fn files() -> &'static [String] {
    static FILES: LazyLock<Vec<String>> = LazyLock::new(list_files);
    &FILES
}

fn list_files() -> Vec<String> {
    let listed = Command::new("git")
        .arg("-C")
        .arg(root())
        .args(["ls-files", "-z"])
        .output();
    if let Some(output) = listed
        .ok()
        .filter(|output| output.status.success() && !output.stdout.is_empty())
    {
        return String::from_utf8_lossy(&output.stdout)
            .split('\0')
            .filter(|name| !name.is_empty() && root().join(name).is_file())
            .map(String::from)
            .collect();
    }
    let mut found = Vec::new();
    walk(root(), &mut found);
    found
}

fn walk(dir: &Path, found: &mut Vec<String>) {
    for entry in fs::read_dir(dir).expect("a readable folder").flatten() {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        if path.is_dir() {
            if name != ".git" && !name.starts_with("target") {
                walk(&path, found);
            }
        } else {
            let relative = path.strip_prefix(root()).expect("below the root");
            found.push(relative.to_string_lossy().into_owned());
        }
    }
}

fn text(name: &str) -> String {
    String::from_utf8_lossy(&fs::read(root().join(name)).expect(name)).into_owned()
}

fn manifest(path: &str) -> Table {
    text(path)
        .parse()
        .unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The names in a section of a manifest; none if there is no such section.
fn names(manifest: &Table, section: &str) -> Vec<String> {
    let table = manifest.get(section).and_then(Value::as_table);
    let names = table.into_iter().flatten();
    names.map(|(name, _)| name.to_owned()).collect()
}

/// The folders of all crates below `src`: `etcd/bolt`.
fn crates() -> Vec<String> {
    let mut crates: Vec<String> = files()
        .iter()
        .filter_map(|name| {
            name.strip_prefix("src/")?
                .strip_suffix("/Cargo.toml")
                .map(String::from)
        })
        .collect();
    crates.sort();
    crates
}

/// The two names that code may use for a crate: its folder's, or with the group's in front where
/// that alone would be unclear (`mvcc`, but `kube_api`).
fn names_for(folder: &str) -> [String; 2] {
    let name = folder.rsplit('/').next().unwrap_or(folder);
    [name.to_owned(), folder.replace('/', "_")]
}

/// The folder of each workspace crate, by the crate's name.
fn folders() -> BTreeMap<String, String> {
    let workspace = manifest("Cargo.toml");
    let crates = workspace["workspace"]["dependencies"].as_table();
    let crates = crates.into_iter().flatten();
    crates
        .filter_map(|(name, item)| {
            let path = item.get("path")?.as_str()?.strip_prefix("src/")?;
            Some((name.to_owned(), path.to_owned()))
        })
        .collect()
}

/// Fails if there are any findings, and lists them all.
fn assert_none(found: Vec<String>) {
    assert!(found.is_empty(), "\n{}\n", found.join("\n"));
}

/// Whether the file runs only in tests, benchmarks or the build.
fn is_for_tests(name: &str) -> bool {
    name.split('/').any(|part| {
        let stem = part.trim_end_matches(".rs");
        matches!(stem, "benches" | "build" | "examples" | "tests" | "testing")
            || stem.ends_with("_tests")
            || stem.ends_with("_test")
    })
}

/// The shipped lines of a file, with their numbers: without comments and the inline test module.
fn shipped_lines(text: &str) -> Vec<(usize, &str)> {
    let lines: Vec<&str> = text.lines().collect();
    let end = lines
        .windows(2)
        .position(|pair| {
            pair[0].trim() == "#[cfg(test)]"
                && pair[1].starts_with("mod ")
                && pair[1].trim_end().ends_with('{')
        })
        .unwrap_or(lines.len());
    lines
        .into_iter()
        .take(end)
        .enumerate()
        .filter(|(_, line)| !line.trim_start().starts_with("//"))
        .map(|(at, line)| (at + 1, line))
        .collect()
}

/// Whether `line` contains `word`, other than as part of a longer name.
fn contains_word(line: &str, word: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '_';
    line.match_indices(word).any(|(at, _)| {
        let before = line[..at].chars().next_back();
        let after = line[at + word.len()..].chars().next();
        let starts = !word.starts_with(is_part) || !before.is_some_and(is_part);
        let ends = !word.ends_with(is_part) || !after.is_some_and(is_part);
        starts && ends
    })
}

/// The packages that `package` depends on, directly or not. `Cargo.lock` also lists optional and
/// test-only dependencies, so this may name too many, but never too few.
fn transitive_dependencies(package: &str) -> BTreeSet<String> {
    let lock = manifest("Cargo.lock");
    let packages = lock["package"].as_array().expect("packages");
    let mut used = BTreeSet::new();
    let mut pending = vec![package];
    while let Some(name) = pending.pop() {
        let versions = packages
            .iter()
            .filter(|one| one["name"].as_str() == Some(name));
        let lists = versions.filter_map(|one| one.get("dependencies")?.as_array());
        let names = lists
            .flatten()
            .filter_map(|one| one.as_str()?.split(' ').next());
        pending.extend(names.filter(|name| used.insert((*name).to_owned())));
    }
    used
}

#[test]
fn the_engine_does_not_depend_on_command_line_crates() {
    let cli = transitive_dependencies("kubedrill-cli");
    let engine = transitive_dependencies("kubedrill-engine");
    assert!(engine.contains("minijinja"), "an indirect dependency");
    for name in ["clap", "clap_builder", "owo-colors"] {
        assert!(cli.contains(name), "{name} is no longer used");
        assert!(
            !engine.contains(name),
            "the engine depends on {name}; `cargo tree -p kubedrill-engine -i {name}` shows how"
        );
    }
}

/// An exception that nothing needs would let the next mistake pass.
#[test]
fn the_tables_in_this_file_have_no_stale_entries() {
    let crates = crates();
    let mut found = Vec::new();
    let with_bans = BANS.iter().flat_map(|ban| ban.crates);
    for name in with_bans.chain(MAY_BE_UNSAFE) {
        if !crates.iter().any(|folder| folder == name) {
            found.push(format!("{name} is not a crate"));
        }
    }
    assert_none(std::mem::take(&mut found));

    for folder in MAY_BE_UNSAFE {
        let home = format!("src/{folder}/");
        let mut own = files().iter().filter(|name| name.starts_with(&home));
        if !own.any(|name| text(name).contains("unsafe {")) {
            found.push(format!("MAY_BE_UNSAFE: {folder} has no unsafe code"));
        }
    }
    for name in TOP_LEVEL.iter().filter(|name| !root().join(name).exists()) {
        found.push(format!("TOP_LEVEL: {name} doesn't exist"));
    }
    assert_none(found);
}

/// The table "The crates" of the architecture page has a row for each crate, and no other.
#[test]
fn the_architecture_page_lists_the_crates() {
    let page = text("book/src/architecture.md");
    let listed: BTreeSet<&str> = page
        .lines()
        .filter_map(|line| line.strip_prefix("| `src/")?.split_once("/` |"))
        .map(|(folder, _)| folder)
        .collect();
    let crates = crates();
    let there: BTreeSet<&str> = crates.iter().map(String::as_str).collect();
    let missing = there.difference(&listed).map(|name| (name, "is missing"));
    let gone = listed.difference(&there).map(|name| (name, "has no crate"));
    let describe = |(name, what)| format!("book/src/architecture.md: src/{name}/ {what}");
    assert_none(missing.chain(gone).map(describe).collect());
}

/// `etcdutl` works on data files offline, while `etcdctl` queries a server.
#[test]
fn only_etcdutl_opens_data_files() {
    let inside = |name: &str| {
        name.starts_with("src/etcd/ctl/snapshot/") || name.starts_with("src/etcd/ctl/etcdutl")
    };
    let mut found = Vec::new();
    for name in files() {
        if !name.starts_with("src/etcd/ctl/")
            || !name.ends_with(".rs")
            || inside(name)
            || is_for_tests(name)
        {
            continue;
        }
        for (line, code) in shipped_lines(&text(name)) {
            // The v2 API's types open no files.
            let code = &code.replace("mvcc::v2::", "");
            if ["bolt::", "mvcc::", "wal::"]
                .iter()
                .any(|name| contains_word(code, name))
            {
                found.push(format!(
                    "{name}:{line}: data files are opened only in src/etcd/ctl/snapshot/: {code}"
                ));
            }
        }
    }
    assert_none(found);
}

#[test]
fn manifests_follow_the_conventions() {
    let mut found = Vec::new();
    let folders = folders();
    for folder in crates() {
        let file = format!("src/{folder}/Cargo.toml");
        let manifest = manifest(&file);
        let mut want = |path: &[&str], expected: &str| {
            let start = manifest.get(path[0]);
            let at = path[1..].iter().fold(start, |at, key| at?.get(key));
            let value = match at {
                Some(Value::String(text)) => text.clone(),
                Some(Value::Boolean(flag)) => flag.to_string(),
                _ => String::new(),
            };
            if value != expected {
                found.push(format!(
                    "{file}: {} must be {expected}, is {value:?}",
                    path.join(".")
                ));
            }
        };
        let [short, long] = names_for(&folder);
        let name = if folders.contains_key(&long) {
            long
        } else {
            short
        };
        let package = format!("kubedrill-{}", name.replace('_', "-"));
        want(&["package", "name"], &package);
        want(&["lib", "name"], &name);
        want(&["lib", "path"], "lib.rs");
        want(&["lints", "workspace"], "true");
        for key in ["version", "edition", "rust-version", "license", "publish"] {
            want(&["package", key, "workspace"], "true");
        }
        for section in SECTIONS {
            for name in names(&manifest, section) {
                want(&[section, &name, "workspace"], "true");
            }
        }
    }
    assert_none(found);
}

/// An unused dependency still costs build time.
#[test]
fn every_dependency_is_used() {
    let mut found = Vec::new();
    let crates = crates().into_iter().map(|name| format!("src/{name}/"));
    for home in crates.chain([String::new()]) {
        let texts: Vec<String> = files()
            .iter()
            .filter(|name| name.ends_with(".rs"))
            .filter(|name| match home.as_str() {
                "" => name.starts_with("tests/") || ROOT_SOURCES.contains(&name.as_str()),
                home => name.starts_with(home),
            })
            .map(|name| text(name))
            .collect();
        let manifest = manifest(&format!("{home}Cargo.toml"));
        for name in SECTIONS.iter().flat_map(|part| names(&manifest, part)) {
            let word = name.replace('-', "_");
            let uses = [format!("{word}::"), format!("use {word}")];
            let is_used = uses
                .iter()
                .any(|word| texts.iter().any(|text| contains_word(text, word)));
            if !is_used {
                found.push(format!("{home}Cargo.toml: nothing uses {name}"));
            }
        }
    }
    assert_none(found);
}

#[test]
fn there_are_no_stray_files() {
    let crates = crates();
    let mut found = Vec::new();
    for name in files() {
        let top = name.split('/').next().unwrap_or_default();
        if !TOP_LEVEL.contains(&top) && !top.starts_with('.') {
            found.push(format!(
                "{name}: the top level holds {TOP_LEVEL:?} and dotfiles"
            ));
        }
        let is_in = |folder: &String| name.starts_with(&format!("src/{folder}/"));
        if top == "src" && name != "src/main.rs" && !crates.iter().any(is_in) {
            found.push(format!("{name}: src/ holds main.rs and groups of crates"));
        }
        let ends = [
            ".orig",
            ".rej",
            ".bak",
            ".tmp",
            ".swp",
            ".log",
            ".proptest-regressions",
            ".profraw",
        ];
        if ends.iter().any(|end| name.ends_with(end)) {
            found.push(format!("{name}: left over"));
        }
    }
    assert_none(found);
}

#[test]
fn crates_avoid_banned_calls() {
    let mut found = Vec::new();
    let crates = crates();
    for name in files() {
        let home = crates
            .iter()
            .find(|folder| name.starts_with(&format!("src/{folder}/")));
        let Some(home) = home.filter(|_| name.ends_with(".rs") && !is_for_tests(name)) else {
            continue;
        };
        let text = text(name);
        let bans = BANS
            .iter()
            .filter(|ban| ban.crates.contains(&home.as_str()));
        let banned: Vec<_> = bans
            .flat_map(|ban| ban.words.iter().map(|word| (*word, ban.why)))
            .filter(|(word, _)| text.contains(word))
            .collect();
        if banned.is_empty() {
            continue;
        }
        for (line, code) in shipped_lines(&text) {
            for (word, why) in banned.iter().filter(|(word, _)| contains_word(code, word)) {
                found.push(format!("{name}:{line}: `{word}` in {home}: {why}"));
            }
        }
    }
    assert_none(found);
}

/// Whether a line of code spells out an escape sequence that sets a colour or a text style.
fn has_colour_code(line: &str) -> bool {
    let line = line.to_lowercase();
    let starts = [
        r"\x1b[",
        r"\u{1b}[",
        r"\u{001b}[",
        r"\033[",
        r"\e[",
        "\x1b[",
    ];
    let mut rests = starts.iter().flat_map(|start| line.split(start).skip(1));
    rests.any(|rest| {
        rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';')
            .starts_with(['m', '{'])
    })
}

#[test]
fn colours_come_from_owo_colors() {
    assert!(has_colour_code(r"\x1B[0;1;32m") && has_colour_code(r"\u{1b}[{code}m"));
    assert!(!has_colour_code(r"\x1b[K"), "erasing a line is allowed");
    let mut found = Vec::new();
    for name in files() {
        if !name.starts_with("src/") || !name.ends_with(".rs") || is_for_tests(name) {
            continue;
        }
        for (line, code) in shipped_lines(&text(name)) {
            if has_colour_code(code) {
                found.push(format!("{name}:{line}: a colour code; use owo_colors"));
            }
        }
    }
    assert_none(found);
}

#[test]
fn unsafe_is_forbidden_where_it_is_not_needed() {
    let mut found = Vec::new();
    let mut roots: Vec<String> = crates()
        .iter()
        .filter(|name| !MAY_BE_UNSAFE.contains(&name.as_str()))
        .map(|name| format!("src/{name}/lib.rs"))
        .collect();
    roots.push("src/main.rs".into());
    for name in roots {
        if !text(&name)
            .lines()
            .any(|line| line == "#![forbid(unsafe_code)]")
        {
            found.push(format!("{name}: lacks #![forbid(unsafe_code)]"));
        }
    }
    assert_none(found);
}

#[test]
fn fixtures_are_small_and_name_the_test_that_records_them() {
    let sources = files().iter().filter(|name| name.ends_with(".rs"));
    let code: String = sources.map(|name| text(name)).collect();
    let archives = text("fixtures/files/README.md");
    let mut found = Vec::new();
    let is_fixture = |name: &&String| name.starts_with("fixtures/") && !name.ends_with("README.md");
    for name in files().iter().filter(is_fixture) {
        let contents = text(name);
        let line = match name.strip_prefix("fixtures/files/") {
            Some(file) => archives
                .lines()
                .find(|row| row.contains(&format!("`{file}`"))),
            None => contents.lines().nth(1),
        };
        let test = line.and_then(|line| line.split_once(".ci/record ")?.1.rsplit("::").next());
        let test = test.map(|test| test.trim_end_matches(['`', ' ', '|']));
        // A test is a function, or a line in a macro's list of scenarios.
        let forms = test.map(|test| [format!("fn {test}()"), format!("\n    {test}\n")]);
        if !forms.is_some_and(|forms| forms.iter().any(|form| code.contains(form))) {
            found.push(format!("{name}: no existing test is named to record it"));
        }
        if fs::metadata(root().join(name)).expect(name).len() > 1 << 20 {
            found.push(format!("{name}: larger than 1 MiB"));
        }
        if contents.contains("/.tmp") || contents.contains("/tmp/kubedrill-") {
            found.push(format!("{name}: contains a temporary path; mask it"));
        }
    }
    assert_none(found);
}

#[test]
fn every_crate_has_a_summary() {
    let found = crates()
        .into_iter()
        .filter(|name| !text(&format!("src/{name}/lib.rs")).starts_with("//! "))
        .map(|name| format!("src/{name}/lib.rs: starts with no `//!` sentence"))
        .collect();
    assert_none(found);
}

#[test]
fn nothing_is_left_unfinished() {
    let mut found = Vec::new();
    let kinds = [".rs", ".toml", ".sh", ".md", ".proto", ".yaml"];
    for name in files() {
        if !kinds.iter().any(|kind| name.ends_with(kind)) && !name.starts_with(".ci/") {
            continue;
        }
        for (at, line) in text(name).lines().enumerate() {
            for word in UNFINISHED.iter().filter(|word| contains_word(line, word)) {
                found.push(format!("{name}:{}: {word}", at + 1));
            }
            if line.trim() == concat!("#[ig", "nore]") {
                found.push(format!(
                    "{name}:{}: an ignored test says why: #[ignore = \"…\"]",
                    at + 1
                ));
            }
        }
    }
    assert_none(found);
}

/// The repository must work on any machine.
#[test]
fn no_file_names_a_local_path_or_private_registry() {
    let mut paths = vec![root().to_string_lossy().into_owned()];
    for name in [
        "CARGO_HOME",
        "CARGO_TARGET_DIR",
        "KUBEDRILL_REFERENCE_BINARIES",
    ] {
        paths.extend(
            env::var(name)
                .ok()
                .filter(|value| Path::new(value).components().count() > 2),
        );
    }
    paths.extend([
        ".cargo/registry".into(),
        ".rustup/toolchains".into(),
        "replace-with".into(),
    ]);
    let mut found = Vec::new();
    for name in files().iter().filter(|name| *name != "tests/tidy/main.rs") {
        for (at, line) in text(name).lines().enumerate() {
            for path in paths.iter().filter(|path| line.contains(path.as_str())) {
                found.push(format!("{name}:{}: {path}", at + 1));
            }
        }
    }
    let public = concat!("registry+https://github.com/rust-lang/", "crates.io-index");
    for package in manifest("Cargo.lock")["package"]
        .as_array()
        .expect("packages")
    {
        let source = package
            .get("source")
            .and_then(Value::as_str)
            .unwrap_or(public);
        if source != public {
            found.push(format!(
                "Cargo.lock: {} comes from {source}",
                package["name"].as_str().unwrap_or_default()
            ));
        }
    }
    assert_none(found);
}

#[test]
fn files_are_short() {
    let mut found = Vec::new();
    for name in files() {
        if !name.starts_with("src/") || !name.ends_with(".rs") || is_for_tests(name) {
            continue;
        }
        let length = text(name).lines().count();
        if length > MAX_FILE_LINES && !name.contains("/generated/") {
            found.push(format!(
                "{name}: {length} lines, {MAX_FILE_LINES} allowed; split it by responsibility"
            ));
        }
    }
    assert_none(found);
}

#[test]
fn simulated_etcd_code_uses_only_rt_and_vfs() {
    let simulated = [
        "mvcc/",
        "wal/",
        "server/raft/",
        "server/server",
        "server/rpc/watch",
    ];
    let bypasses = [
        "tokio::time",
        "tokio::spawn",
        "tokio::task",
        "thread::spawn",
        " fs::",
        "std::fs",
    ];
    let mut found = Vec::new();
    for name in files().iter().filter(|name| !is_for_tests(name)) {
        if !simulated
            .iter()
            .any(|part| name.starts_with(&format!("src/etcd/{part}")))
        {
            continue;
        }
        for pair in shipped_lines(&text(name)).windows(2) {
            let ((number, line), (_, next)) = (pair[0], pair[1]);
            if bypasses.iter().any(|word| line.contains(word)) {
                found.push(format!("{name}:{number}: use `rt` or `vfs`"));
            }
            if line.contains("select!") && next.trim() != "biased;" {
                found.push(format!(
                    "{name}:{number}: no seed controls an unbiased `select!`"
                ));
            }
        }
    }
    assert_none(found);
}
