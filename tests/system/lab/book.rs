//! Runs the code blocks in the README and the book.
//!
//! A fence's info string decides how:
//!
//! | fence | action |
//! |---|---|
//! | `sh` | run by bash in a directory that has the labs; `sh,status=1` expects exit status 1 |
//! | `sh,typed=exit` | one command, run on a terminal; the word is typed at the node's prompt |
//! | `sh,node` | typed on the first node of the first lab |
//! | `sh,ignore` | not run, for the reason in the comment above it: `<!-- not run: … -->` |
//! | `text`, `toml` | only shown |

use std::collections::BTreeSet;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use crate::support::{Home, LAB, Running, labs, program, run};

/// Pages whose blocks are run in one folder, in this order.
const FOR_LEARNERS: &[&str] = &[
    "README.md",
    "book/src/first-lab.md",
    "book/src/exams.md",
    "book/src/lab-format.md",
    "book/src/differences.md",
    "book/src/threat-model.md",
];
const FOR_AUTHORS: &[&str] = &["book/src/instructors.md"];

const NOT_RUN: &str = "<!-- not run: ";

struct Block {
    /// The page and the line.
    place: String,
    fence: String,
    text: String,
}

fn page(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(name);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// The blocks of a page. One that is not run needs a reason above it.
fn blocks(name: &str) -> Vec<Block> {
    let page = page(name);
    let mut blocks = Vec::new();
    let mut above = "";
    let mut lines = page.lines().enumerate();
    while let Some((number, line)) = lines.next() {
        let Some(fence) = line.strip_prefix("```") else {
            if !line.trim().is_empty() {
                above = line;
            }
            continue;
        };
        let text = lines
            .by_ref()
            .map(|(_, line)| line)
            .take_while(|line| !line.starts_with("```"))
            .map(|line| format!("{line}\n"))
            .collect();
        let place = format!("{name}:{}", number + 1);
        let reason = above.strip_prefix(NOT_RUN);
        assert!(
            fence != "sh,ignore" || reason.is_some_and(|reason| reason.len() > 15),
            "{place}: without a reason why it is not run"
        );
        let fence = fence.to_owned();
        blocks.push(Block { place, fence, text });
    }
    blocks
}

/// A folder like a clone, in which `kubedrill` and the README's `cargo run` are the program
/// under test.
fn clone_in(home: &Home) -> PathBuf {
    let clone = home.path().join("clone");
    let bin = home.path().join("bin");
    fs::create_dir(&clone).expect("made");
    fs::create_dir(&bin).expect("made");
    let copied = Command::new("cp")
        .arg("-r")
        .args([&labs(), &clone.join("labs")])
        .status();
    assert!(copied.expect("cp").success());
    symlink(program(), bin.join("kubedrill")).expect("linked");
    let cargo = "#!/bin/sh\n[ \"$1 $2 $3\" = 'run --release --' ] || exit 97\n\
                 shift 3; exec kubedrill \"$@\"\n";
    fs::write(bin.join("cargo"), cargo).expect("written");
    fs::set_permissions(bin.join("cargo"), fs::Permissions::from_mode(0o755)).expect("set");
    clone
}

fn in_bash(home: &Home, clone: &Path, block: &Block, status: i32) {
    let mut bash = Command::new("bash");
    home.set_up(bash.args(["-e", "-c", &block.text]));
    let path = env::var("PATH").unwrap_or_default();
    let path = format!("{}:{path}", home.path().join("bin").display());
    bash.current_dir(clone).env("PATH", path);
    let ended = run(&mut bash, "");
    assert_eq!(ended.status, status, "{}: {ended:?}", block.place);
}

fn at_a_terminal(home: &Home, block: &Block, word: &str) {
    let line = block.text.trim();
    let line = line.strip_prefix("cargo run --release --").unwrap_or(line);
    let words = line.split_whitespace();
    let words: Vec<&str> = words.skip_while(|word| *word == "kubedrill").collect();
    let mut terminal = Running::on_a_terminal(home, &words);
    terminal.await_text(if word == "finish" { "@base" } else { "root@" });
    terminal.send(&format!("{word}\n"));
    if word == "finish" {
        terminal.await_text("[y/N]");
        terminal.send("y\n");
    }
    let ended = terminal.wait();
    assert_eq!(ended.status, 1, "{}: {ended:?}", block.place);
}

fn on_a_node(home: &Home, block: &Block) {
    let script = format!("set -e\n{}\necho to the end\n", block.text);
    let ended = run(&mut home.kubedrill(["start", LAB, "--discard"]), &script).expect(1);
    assert!(
        ended.stdout.contains("to the end\n"),
        "{}: {ended:?}",
        block.place
    );
}

fn tour(pages: &[&str]) {
    let home = Home::new();
    let clone = clone_in(&home);
    let mut seen = BTreeSet::new();
    for block in pages.iter().flat_map(|page| blocks(page)) {
        // Steps that two pages share run only once.
        let text = block.text.replace("cargo run --release --", "kubedrill");
        if !seen.insert((block.fence.clone(), text)) {
            continue;
        }
        let option = block.fence.split_once('=');
        match (block.fence.as_str(), option) {
            ("sh", _) => in_bash(&home, &clone, &block, 0),
            ("sh,node", _) => on_a_node(&home, &block),
            ("sh,ignore" | "text" | "toml", _) => {}
            (_, Some(("sh,status", status))) => {
                in_bash(&home, &clone, &block, status.parse().expect("a number"));
            }
            (_, Some(("sh,typed", word))) => at_a_terminal(&home, &block, word),
            (other, _) => panic!("{}: what is a block of `{other}`?", block.place),
        }
    }
    home.await_no_processes();
}

#[test]
fn the_student_guide_runs_as_written() {
    tour(FOR_LEARNERS);
}

#[test]
fn the_authoring_guide_runs_as_written() {
    tour(FOR_AUTHORS);
}

/// The command lines in the text of a page: `kubedrill …` between backquotes.
fn mentioned(page: &str) -> Vec<String> {
    let outside: String = page.split("```").step_by(2).collect::<Vec<_>>().join("\n");
    let spans = outside.split('`').skip(1).step_by(2);
    spans
        .filter(|span| span.starts_with("kubedrill "))
        .map(|span| span.split(['<', '…']).next().unwrap_or_default())
        .map(|span| {
            span.split_whitespace()
                .skip(1)
                .collect::<Vec<_>>()
                .join(" ")
        })
        .collect()
}

#[test]
fn every_command_in_the_book_exists() {
    let home = Home::new();
    let book = Path::new(env!("CARGO_MANIFEST_DIR")).join("book/src");
    let pages = fs::read_dir(book).expect("the book").flatten();
    let mut pages: Vec<_> = pages
        .map(|page| format!("book/src/{}", page.file_name().to_string_lossy()))
        .filter(|page| page.ends_with(".md"))
        .collect();
    pages.push("README.md".to_owned());
    let named: BTreeSet<String> = pages
        .iter()
        .flat_map(|name| mentioned(&page(name)))
        .collect();
    assert!(named.len() > 20, "{named:?}");
    for line in named {
        // A command line that parses up to this flag shows its help. A program name must exist.
        let words = line.split(' ').map(|word| match word {
            "PATH" => "/bin/sh",
            "SHELL" => "bash",
            "NODE:PORT" => "node01:80",
            other => other,
        });
        let words = words.chain(["--help"]);
        home.command(words).assert().success();
    }
}
