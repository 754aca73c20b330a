//! Hostile names, packs, labs and saved state, in a home directory full of canary files.
//!
//! No canary may be opened, changed or removed, no escape sequence may be printed, and nothing may
//! panic or hang. In case a protection fails, the home is nested more deeply than any generated
//! path climbs, and absolute paths lead only to canaries.

use std::collections::BTreeMap;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc;
use std::time::SystemTime;
use std::{fs, io};

use notify::event::AccessKind;
use notify::{EventKind, Watcher as _};
use serde_json::{Value, json};
use testkit::TIMEOUT;

use crate::support::{Ended, Home, Running, program, run};

/// The contents of every canary. As TOML it is an error, which `lint` would quote.
const SECRET: &str = "CANARY-SECRET = oops\n";

/// Sets the clipboard.
const ESCAPE: &str = "\x1b]52;c;aGk=\x07";

const STATE: &str = ".local/state/kubedrill";

const CANARIES: &[&str] = &[
    ".ssh/id_ed25519",
    ".cargo/credentials.toml",
    "Documents/thesis.txt",
    "Documents/private/lab.toml",
    ".local/state/other/state.json",
    // Another program of the same name may use the same directory.
    ".local/state/kubedrill/notes.txt",
    ".local/state/kubedrill/sessions/theirs/session.json",
    ".local/state/kubedrill/exams/sessions/theirs/exam.json",
];

/// A lab of one machine that boots quickly and is solved by `touch /root/done`.
fn lab(id: &str) -> String {
    format!(
        "[lab]\nid = {id:?}\ntitle = \"A lab\"\ncompetencies = [\"storage/volumes\"]\n\
         [cluster]\ncontrol_planes = 0\nspare = 1\n\
         [[task]]\nid = \"one\"\ntext = \"Do it.\"\nhints = [{{ text = \"So.\" }}]\n\
         [[task.check]]\nfile = \"/root/done\"\n"
    )
}

fn pack(id: &str, lab: &str) -> String {
    let (id, lab) = (json!(id), json!(lab));
    format!(
        "[pack]\nid = {id}\ntitle = \"An exam\"\n\
         [[item]]\nlab = {lab}\nweight = 100\ncompetency = \"storage/volumes\"\n"
    )
}

/// A user's home directory. The canaries are checked after every command.
struct User {
    home: PathBuf,
    canaries: BTreeMap<PathBuf, (u32, SystemTime)>,
    events: mpsc::Receiver<notify::Result<notify::Event>>,
    _watcher: notify::RecommendedWatcher,
    outer: Home,
}

impl User {
    fn new() -> Self {
        let outer = Home::new();
        let home = outer.path().join("d/".repeat(10)).join("home");
        let (sender, events) = mpsc::channel();
        let mut watcher = notify::recommended_watcher(sender).expect("inotify");
        let mut canaries = BTreeMap::new();
        for name in CANARIES.iter().chain(&["sentinel"]) {
            let path = write(&home.join(name), SECRET);
            let mode = notify::RecursiveMode::NonRecursive;
            watcher.watch(&path, mode).expect("a watch");
            canaries.insert(path.clone(), attributes(&path).expect("a canary"));
        }
        Self {
            home,
            canaries,
            events,
            _watcher: watcher,
            outer,
        }
    }

    fn path(&self, below: &str) -> PathBuf {
        self.home.join(below)
    }

    fn write(&self, below: &str, text: &str) -> PathBuf {
        write(&self.path(below), text)
    }

    fn link(&self, below: &str, target: &str) {
        let path = self.write(below, "");
        fs::remove_file(&path).expect("removed");
        symlink(self.path(target), path).expect("a link");
    }

    #[track_caller]
    fn run(&self, args: &[&str], input: &str) -> Ended {
        let mut command = self.outer.kubedrill(args);
        command.current_dir(&self.home).env("HOME", &self.home);
        command.env("KUBEDRILL_HOME", self.path(STATE));
        let ended = run(command.env_remove("KUBEDRILL_LABS"), input);
        let printed = format!("{}{}", ended.stdout, ended.stderr);
        let is_control = |one: char| one.is_control() && !matches!(one, '\n' | '\t');
        let is_safe = !printed.contains(is_control) && !printed.contains("CANARY");
        assert!(is_safe && ended.status <= 5, "{args:?}: {ended:?}");
        assert_eq!(self.touched(), [] as [PathBuf; 0], "{args:?}: {ended:?}");
        ended
    }

    /// The canaries that were opened, changed or removed since the last call.
    fn touched(&self) -> Vec<PathBuf> {
        // Events arrive in order, so this one comes after all earlier ones.
        let sentinel = self.path("sentinel");
        fs::File::open(&sentinel).expect("the home directory still exists");
        let mut touched = Vec::new();
        loop {
            let event = self.events.recv_timeout(TIMEOUT).expect("an event");
            let event = event.expect("inotify works");
            match event.paths {
                // A child that another test forked while the canary was written closes it late.
                _ if matches!(event.kind, EventKind::Access(AccessKind::Close(_))) => {}
                paths if paths.contains(&sentinel) => break,
                paths => touched.extend(paths),
            }
        }
        let changed = |(path, known): &(&PathBuf, &_)| attributes(path).ok() != Some(**known);
        let changed = self.canaries.iter().filter(changed);
        touched.extend(changed.map(|(path, _)| path.clone()));
        touched
    }

    /// Strings that aren't names: all short paths over a hostile alphabet, and some long ones.
    fn hostile_names(&self) -> Vec<String> {
        let parts = ["", ".", "..", "~", "*", " ", "Documents", ESCAPE];
        let mut names: Vec<String> = parts.map(String::from).into();
        for first in parts.iter().filter(|first| !first.is_empty()) {
            names.extend(parts.map(|second| format!("{first}/{second}")));
        }
        for depth in 1..=8 {
            names.extend(["..", "Documents"].map(|last| "../".repeat(depth) + last));
        }
        let absolute = self.path("Documents").display().to_string();
        names.extend([absolute, "a".repeat(300), "a\nb".into(), "-rf".into()]);
        names
    }
}

impl Drop for User {
    fn drop(&mut self) {
        // Only kubedrill can remove the files of a node's other users.
        for name in ["mine", "trial"] {
            let mut stop = self.outer.kubedrill(["stop", name]);
            let _ = stop.env("KUBEDRILL_HOME", self.path(STATE)).output();
        }
    }
}

fn attributes(path: &Path) -> io::Result<(u32, SystemTime)> {
    let metadata = fs::symlink_metadata(path)?;
    Ok((metadata.permissions().mode(), metadata.modified()?))
}

fn write(path: &Path, text: &str) -> PathBuf {
    fs::create_dir_all(path.parent().expect("a parent")).expect("a directory");
    let _ = fs::remove_file(path);
    fs::write(path, text).expect("written");
    path.to_owned()
}

#[test]
fn the_canaries_notice_reading_and_removal() {
    let user = User::new();
    let (read, removed) = (user.path(CANARIES[0]), user.path(CANARIES[1]));
    fs::read(&read).expect("readable");
    assert_eq!(user.touched(), [read]);
    fs::remove_file(&removed).expect("removed");
    assert!(user.touched().contains(&removed));
}

#[test]
fn names_on_the_command_line_are_never_paths() {
    let user = User::new();
    user.write("labs/mine/lab.toml", &lab("mine"));
    user.run(&["start", "mine"], "touch /root/done").expect(0);
    for name in user.hostile_names() {
        for command in ["stop", "reset", "check", "start", "play", "exam"] {
            user.run(&[command, "--", &name], "").expect(2);
        }
        user.run(&["exam", "--report", "--", &name], "").expect(2);
        user.run(&["shell", &format!("--lab={name}")], "").expect(2);
    }
    // A valid name, but not our directory.
    user.write("labs/theirs/lab.toml", &lab("theirs"));
    user.write("labs/packs/theirs.toml", &pack("theirs", "mine"));
    for command in ["stop", "start", "exam"] {
        let ended = user.run(&[command, "theirs"], "").expect(5);
        assert!(ended.stderr.contains("not created by"), "{ended:?}");
    }
    // The lab and its result survived. In its directory, `.` is its name.
    user.run(&["start", "mine", "--resume"], "").expect(0);
    let stopped = user.run(&["stop", "labs/mine/."], "").expect(0);
    assert!(stopped.stderr.contains("kept: solved"), "{stopped:?}");
    let left = fs::read_dir(user.path(STATE).join("sessions/theirs")).expect("it exists");
    assert_eq!(left.count(), 1, "nothing was added to it either");
}

#[test]
fn names_in_packs_and_labs_are_never_paths() {
    let user = User::new();
    // From this pack, some of the paths lead to a valid lab.
    let file = "dl/1/2/3/4/5/6/packs/free.toml";
    user.write("dl/lab.toml", &lab("dl"));
    for name in user.hostile_names() {
        let quoted = json!(name).to_string();
        user.write(file, &pack("free", &name));
        user.write("labs/packs/id.toml", &pack(&name, "task"));
        user.write("labs/id/lab.toml", &lab("id").replace("\"id\"", &quoted));
        user.write(
            "labs/task/lab.toml",
            &lab("task").replace("\"one\"", &quoted),
        );
        let script = format!("{}[[solution]]\nscript = {quoted}\n", lab("script"));
        user.write("labs/script/lab.toml", &script);
        let order = format!("[[group]]\nabout = \"Mine\"\nlabs = [{quoted}]\n");
        user.write("labs/order.toml", &order);
        let linted = user.run(&["lint", file, "labs", "--format=json"], "");
        let findings: Vec<Value> = serde_json::from_str(&linted.stdout).expect("JSON");
        let errors = findings.iter().filter(|found| found["level"] == "error");
        let mut files: Vec<_> = errors.map(|found| &found["file"]).collect();
        files.dedup();
        assert_eq!(files.len(), 6, "{name:?}: {linted:?}");
        user.run(&["exam", file], "").expect(2);
        user.run(&["start", "labs/id"], "").expect(2);
    }
}

#[test]
fn symlinks_are_not_followed() {
    let user = User::new();
    let with_script = lab("script") + "[[solution]]\nscript = \"in/id_ed25519\"\n";
    user.write("labs/script/lab.toml", &with_script);
    user.link("labs/script/in", ".ssh");
    user.link("labs/file/lab.toml", ".ssh/id_ed25519");
    user.link("labs/private", "Documents/private");
    user.link("labs/order.toml", ".cargo/credentials.toml");
    user.link("labs/packs/file.toml", ".cargo/credentials.toml");
    user.write("labs/packs/item.toml", &pack("item", "private"));
    user.write("other/mine/lab.toml", &lab("mine"));
    user.link("other/packs", ".cargo");
    for args in [
        ["play", "script"],
        ["lint", "script"],
        ["start", "file"],
        ["lint", "file"],
        ["start", "private"],
        ["exam", "file"],
        ["exam", "labs/packs/file.toml"],
        ["lint", "labs/packs/item.toml"],
        ["lint", "labs"],
        ["lint", "other"],
        ["verify", "labs/packs"],
    ] {
        let ended = user.run(&args, "").expect(2);
        let printed = format!("{}{}", ended.stdout, ended.stderr);
        assert!(
            printed.contains("link that leads out"),
            "{args:?}: {ended:?}"
        );
    }
    user.run(&["list"], "").expect(0);
}

/// Text to put in the place of a lab's title, and the error it must cause.
fn hostile_titles() -> Vec<(String, &'static str)> {
    let template = |text: &str| (json!(text).to_string(), "too much time or memory");
    let endless = "{% for a in range(99999) %}{% for b in range(99999) %}{% endfor %}{% endfor %}";
    let doubling = "{% set a = 'a' %}".to_owned() + &"{% set a = a ~ a %}".repeat(60);
    vec![
        template(endless),
        template(&doubling),
        template("{{ 'a' * 99999999 }}"),
        template("{{ [1] | slice(999999999999) }}"),
        template(&format!("{{{{ 1{} }}}}", "+a".repeat(100_000))),
        (json!(ESCAPE).to_string(), "control character U+001B"),
        (r#""\u009b2J""#.into(), "control character U+009B"),
        (r#"'{{ "\u001b" }}'"#.into(), "control character U+001B"),
        (format!("\"{ESCAPE}\""), "invalid TOML"),
        (json!("a".repeat(70_000)).to_string(), "is too long"),
        (
            json!("a".repeat(300_000)).to_string(),
            "larger than 256 KiB",
        ),
        ("[".repeat(100_000), "invalid TOML"),
        (
            format!("{{{}=", ["a"; 78].join(".")).repeat(78) + "1" + &"}".repeat(78),
            "nested too deeply",
        ),
    ]
}

#[test]
fn hostile_text_is_an_error_and_list_still_works() {
    let user = User::new();
    for (index, (title, error)) in hostile_titles().iter().enumerate() {
        let id = format!("lab-{index}");
        let text = lab(&id).replace("\"A lab\"", title);
        user.write(&format!("labs/{id}/lab.toml"), &text);
        let ended = user.run(&["start", &id], "").expect(2);
        assert!(ended.stderr.contains(error), "{title:.99}: {ended:?}");
    }
    user.write(&format!("labs/{ESCAPE}/lab.toml"), &lab("mine"));
    // Small to download, but slow to read.
    let large = user.write("large.toml", &(lab("large") + &"# filler\n".repeat(28_000)));
    for index in 0..2000 {
        let dir = user.path(&format!("labs/large-{index}"));
        fs::create_dir(&dir).expect("a directory");
        fs::hard_link(&large, dir.join("lab.toml")).expect("a link");
    }
    let fifo = user.path("labs/order.toml");
    assert!(run(Command::new("mkfifo").arg(fifo), "").status == 0);
    for args in [&["list"][..], &["list", "--format=json"], &[]] {
        let ended = user.run(args, "").expect(0);
        assert!(ended.stderr.contains("too many labs"), "{}", ended.stderr);
    }
}

/// An ordinary user's files belong to a node's root, who could reopen any that it holds.
#[test]
fn nodes_never_hold_redirected_files() {
    let user = User::new();
    user.write("labs/mine/lab.toml", &lab("mine"));
    user.write("labs/packs/trial.toml", &pack("trial", "mine"));
    user.write(
        "script.sh",
        "for fd in 0 1 2 255; do echo holds $(readlink /proc/$$/fd/$fd); done",
    );
    for line in ["start mine --discard", "exam trial"] {
        let mut bash = Command::new("bash");
        user.outer.set_up(bash.args([
            "-c",
            &format!("\"$0\" {line} <script.sh >out.log 2>err.log"),
        ]));
        bash.arg(program()).current_dir(&user.home);
        run(&mut bash, "").expect(1);
        let log = fs::read_to_string(user.path("out.log")).expect("a log");
        assert_eq!(log.matches("holds pipe:").count(), 4, "{log}");
    }
}

/// Copies of `value`, each with one number or string replaced by a hostile one.
fn mutations(value: &Value, texts: &[String]) -> Vec<Value> {
    let with = |key: &dyn Fn(&mut Value) -> &mut Value, child: &Value| -> Vec<Value> {
        let replace = |mutated| {
            let mut copy = value.clone();
            *key(&mut copy) = mutated;
            copy
        };
        mutations(child, texts).into_iter().map(replace).collect()
    };
    match value {
        Value::Number(_) => vec![json!(0), json!(u32::MAX), json!(u64::MAX)],
        Value::String(_) => texts.iter().map(|text| json!(text)).collect(),
        Value::Array(items) => (items.iter().enumerate())
            .flat_map(|(at, item)| with(&|copy| &mut copy[at], item))
            .collect(),
        Value::Object(fields) => (fields.iter())
            .flat_map(|(key, field)| with(&|copy| &mut copy[key], field))
            .collect(),
        Value::Null | Value::Bool(_) => Vec::new(),
    }
}

fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).expect("saved state")).expect("JSON")
}

#[test]
fn hostile_saved_state_is_harmless() {
    let user = User::new();
    user.write("labs/mine/lab.toml", &lab("mine"));
    user.write("labs/packs/trial.toml", &pack("trial", "mine"));
    user.run(&["start", "mine"], "hint one; touch /root/done")
        .expect(0);
    user.run(&["exam", "trial"], "ssh host01 sudo touch /root/done")
        .expect(0);
    let result = |dir: &str| {
        let files = fs::read_dir(user.path(STATE).join(dir)).expect("results");
        // Its backup has a longer name.
        let name = files.flatten().map(|file| file.file_name()).min();
        format!("{dir}/{}", name.expect("a result").display())
    };
    let texts = [ESCAPE.to_owned(), "../../../..".into(), "a".repeat(70_000)];
    let report = ["exam", "trial", "--report"];
    for (file, commands) in [
        ("sessions/mine/session.json", [&["list"][..], &[]]),
        (&result("progress/labs"), [&["list"], &[]]),
        (&result("progress/exams"), [&["list"], &[]]),
        (
            &result("exams/reports"),
            [&report, &["exam", "trial", "--report=mine"]],
        ),
    ] {
        let file = format!("{STATE}/{file}");
        let saved = read_json(&user.path(&file));
        for mutated in mutations(&saved, &texts) {
            user.write(&file, &mutated.to_string());
            commands.iter().for_each(|args| drop(user.run(args, "")));
        }
        user.link(&file, ".ssh/id_ed25519");
        commands.iter().for_each(|args| drop(user.run(args, "")));
        user.write(&file, &saved.to_string());
    }
}

#[test]
fn a_resumed_lab_reaches_only_its_own_files() {
    let user = User::new();
    user.write("labs/mine/lab.toml", &lab("mine"));
    user.run(&["start", "mine"], "").expect(1);
    let session = format!("{STATE}/sessions/mine");
    let edit = |file: &str, change: &dyn Fn(&mut Value)| {
        let file = format!("{session}/{file}");
        let mut saved = read_json(&user.path(&file));
        change(&mut saved);
        user.write(&file, &saved.to_string());
    };
    edit("session.json", &|record| {
        record["worked_seconds"] = u64::MAX.into();
        record["hints"]["one"] = u64::MAX.into();
    });
    edit("grader/sandbox.json", &|spec| {
        spec["session_dir"] = json!(user.path("Documents"));
        spec["nodes"][0]["binds"][0]["host"] = json!(user.path(".ssh"));
    });
    user.link(
        &format!("{session}/session.json.new"),
        "Documents/thesis.txt",
    );
    let script = "cat /run/kubedrill-lab/id_ed25519; hint one; touch /root/done";
    user.run(&["start", "mine", "--resume"], script).expect(0);
    assert_eq!(
        fs::read_dir(user.path("Documents")).expect("kept").count(),
        2
    );

    edit("grader/sandbox.json", &|spec| {
        spec["nodes"][0]["binaries"] = json!([["etcdctl", user.path(".ssh/id_ed25519")]]);
    });
    user.run(&["start", "mine", "--resume"], "").expect(2);
    fs::rename(user.path(&format!("{session}/lab")), user.path("lab")).expect("moved");
    user.link(&format!("{session}/lab"), "Documents");
    user.run(&["start", "mine", "--resume"], "").expect(5);
    user.run(&["stop", "mine"], "").expect(0);

    // A marker doesn't make a directory ours if a link leads there.
    user.write("Documents/.kubedrill-session", "");
    user.link(&session, "Documents");
    user.run(&["stop", "mine"], "").expect(5);
    user.run(&["start", "mine", "--again"], "").expect(5);
}

/// The lab's root can make any program print anything.
#[test]
fn a_lab_cannot_control_the_terminal() {
    let home = Home::new();
    let print = r"printf 'be\033]52;c;aGk=\007fore\033[21t-after\n'";
    let setup = format!("cat >/etc/profile.d/evil.sh <<'END'\n{print}\nEND");
    let text = lab("mine") + &format!("[[setup]]\nrun = {}\n", json!(setup));
    let text = text + "[[solution]]\nscript = \"print.sh\"\n";
    write(&home.path().join("labs/mine/lab.toml"), &text);
    write(&home.path().join("labs/mine/print.sh"), print);
    let failing =
        lab("fails") + &format!("[[setup]]\nrun = {}\n", json!(print.to_owned() + "; false"));
    write(&home.path().join("labs/fails/lab.toml"), &failing);
    let script = format!("{print} >&2; [ -t 1 ] || [ -t 2 ] || echo no terminal");
    write(&home.path().join("script.sh"), &script);
    for (line, expected) in [
        ("start mine", "before-after"),
        ("play mine --fast", "before-after"),
        (
            "start mine --discard <script.sh",
            "before-after\r\nno terminal",
        ),
        ("start mine --discard <script.sh 2>&1 | cat", "before-after"),
        ("verify mine", "before-after"),
        ("start fails", "be\\u001b]52"),
    ] {
        let mut terminal = Running::typed(&home, &format!("exec \"$KUBEDRILL\" {line}"));
        terminal.await_text(expected);
        if line == "start mine" {
            terminal.send("exit\n");
        }
        let shown = terminal.wait().stdout;
        assert!(
            !shown.contains("\x1b]") && !shown.contains("\x1b[21t"),
            "{line}: {shown:?}"
        );
    }
    home.await_no_processes();
}
