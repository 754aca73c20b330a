//! The query commands of `apt` and `apt-cache`: search, list, show, policy, madison.

use std::path::Path;

use mirror::architecture;
use posix::glob;

use super::{
    FAILED, Options, PACKAGE, VERSION, is_installed, note_single_package, status_paragraph,
};

/// The package's one-line description.
const SUMMARY: &str = "etcd client binaries";
const ARCHIVE: &str = "file:/usr/local/lib/kubedrill lab/main";

/// Runs a query and returns the exit status. `cache` selects the terser output of `apt-cache`.
pub fn run(verb: &str, cache: bool, options: &Options, root: &Path) -> u8 {
    let names = &options.names;
    let known = |name: &&String| package_of(name) == PACKAGE;
    match verb {
        "search" => return search(cache, options, root),
        "list" => {
            println!("Listing... Done");
            let there = is_installed(root);
            let fits = |name: &String| glob::matches(name, PACKAGE);
            // There is only one version, so nothing is ever upgradable.
            if (names.is_empty() || names.iter().any(fits))
                && (there || !options.installed_only)
                && !options.upgradable_only
            {
                println!("{}", line(root));
            }
            return 0;
        }
        _ if options.names.is_empty() && verb != "policy" => {
            eprintln!("E: No packages found");
            return FAILED;
        }
        "policy" if options.names.is_empty() => {
            println!("Package files:\n 100 /var/lib/dpkg/status\n     release a=now");
            println!(" 500 {ARCHIVE} {} Packages", architecture());
            println!("Pinned packages:");
            return 0;
        }
        _ => {}
    }
    let mut printed = false;
    for _ in options.names.iter().filter(known) {
        println!("{}", paragraph(verb, root));
        printed = true;
    }
    let unknown: Vec<&String> = options.names.iter().filter(|name| !known(name)).collect();
    for name in &unknown {
        eprintln!("N: Unable to locate package {}", package_of(name));
    }
    // Only `show` fails for an unknown package.
    let failed = verb == "show" && !printed;
    if failed {
        eprintln!("E: No packages found");
    }
    if !unknown.is_empty() {
        note_single_package();
    }
    if failed { FAILED } else { 0 }
}

/// The `name` in `name=version`, `name:arch` or `name/release`.
fn package_of(word: &str) -> &str {
    let end = word.find(['=', ':', '/']).unwrap_or(word.len());
    &word[..end]
}

fn search(cache: bool, options: &Options, root: &Path) -> u8 {
    if options.names.is_empty() {
        eprintln!("E: You must give at least one search pattern");
        return FAILED;
    }
    if !cache {
        println!("Sorting... Done\nFull Text Search... Done");
    }
    let fits = |pattern: &String| matches(pattern, options.names_only);
    let all = options.names.iter().all(fits);
    match (all, cache) {
        (true, true) => println!("{PACKAGE} - {SUMMARY}"),
        (true, false) => println!("{}\n  {SUMMARY}\n", line(root)),
        (false, _) => note_single_package(),
    }
    0
}

/// Whether a pattern matches the package's name or description. The only regular expression syntax
/// supported is `^` and `$`, which is enough for one package.
fn matches(pattern: &str, names_only: bool) -> bool {
    let pattern = pattern.to_lowercase();
    let wanted = pattern.trim_start_matches('^').trim_end_matches('$');
    let fits = |text: &str| {
        let from_start = !pattern.starts_with('^') || text.starts_with(wanted);
        let to_end = !pattern.ends_with('$') || text.ends_with(wanted);
        text.contains(wanted) && from_start && to_end
    };
    fits(PACKAGE)
        || (!names_only && fits(&format!("{SUMMARY}\n the lab's own etcdctl and etcdutl")))
}

/// The package's line in `apt list` and `apt search`.
fn line(root: &Path) -> String {
    let state = if is_installed(root) {
        " [installed]"
    } else {
        ""
    };
    format!("{PACKAGE}/lab {VERSION} {}{state}", architecture())
}

fn paragraph(verb: &str, root: &Path) -> String {
    let there = is_installed(root);
    match verb {
        "madison" => format!(
            "{PACKAGE} | {VERSION:>10} | {ARCHIVE} {} Packages",
            architecture()
        ),
        "policy" => {
            let own = if there { VERSION } else { "(none)" };
            let mark = if there { "***" } else { "   " };
            let mut text = format!(
                "{PACKAGE}:\n  Installed: {own}\n  Candidate: {VERSION}\n  Version table:\n \
                 {mark} {VERSION} 500\n        500 {ARCHIVE} {} Packages",
                architecture()
            );
            if there {
                text += "\n        100 /var/lib/dpkg/status";
            }
            text
        }
        _ => {
            status_paragraph()
                .replace("Status: install ok installed\n", "")
                .trim_end()
                .to_owned()
                + "\n"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_package_is_found_by_name_and_description() {
        for (pattern, names_only, expected) in [
            ("etcd", false, true),
            ("ETCD", true, true),
            ("^etcd", true, true),
            ("client$", true, true),
            ("^client", false, false),
            ("binaries", false, true),
            ("binaries", true, false),
            ("etcdutl", false, true),
            ("nano", false, false),
        ] {
            assert_eq!(matches(pattern, names_only), expected, "{pattern}");
        }
        assert!(
            glob::matches("etcd*", PACKAGE)
                && glob::matches("*client*", PACKAGE)
                && !glob::matches("etcd", PACKAGE)
        );
        assert_eq!(package_of("etcd-client=3.5.16-4"), PACKAGE);
    }

    #[test]
    fn query_output_depends_on_whether_it_is_installed() {
        let dir = tempfile::tempdir().expect("a directory");
        let root = dir.path();
        assert!(paragraph("policy", root).contains("Installed: (none)\n  Candidate: 3.5.16-4\n"));
        assert!(!line(root).contains("[installed]"));
        let list = root.join(super::super::LIST);
        std::fs::create_dir_all(list.parent().expect("a folder")).expect("made");
        std::fs::write(list, "/.\n").expect("written");
        let text = paragraph("policy", root);
        assert!(text.contains("\n *** 3.5.16-4 500\n"), "{text}");
        assert!(
            text.ends_with("\n        100 /var/lib/dpkg/status"),
            "{text}"
        );
        assert!(line(root).ends_with(" [installed]"));
        assert!(!paragraph("show", root).contains("Status:"));
    }
}
