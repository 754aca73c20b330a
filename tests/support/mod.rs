//! What the tests share: fixtures for etcd, the API server, nodes and labs, and commands with timeouts.
//! Waits are in `testkit`.

#![allow(
    clippy::new_without_default,
    reason = "constructors here create files and processes"
)]

pub mod apiserver;
pub mod certificates;
pub mod control_plane;
pub mod desk;
pub mod endpoint;
pub mod etcd;
pub mod etcdctl;
pub mod http2;
pub mod lab;
pub mod load;
pub mod member;
pub mod name_server;
pub mod nodes;
pub mod process;
pub mod scenarios;
pub mod side;
pub mod versions;

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::io::{Read, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::{env, fs, thread};

use testkit::{TIMEOUT, ensure, eventually};

/// The lab that most tests start.
pub const LAB: &str = "etcd-backup-restore";

/// Where the program is when the tests run as another user.
pub const PROGRAM: &str = "KUBEDRILL_TEST_PROGRAM";
const LABS: &str = "KUBEDRILL_TEST_LABS";
/// Set when the tests run a second time as an ordinary user.
const AGAIN: &str = "KUBEDRILL_TEST_AGAIN";
/// A user ID without an account.
const NOBODY: u32 = 65_533;

/// The program under test.
pub fn program() -> PathBuf {
    testkit::reset_signals_for_children();
    env::var_os(PROGRAM).map_or_else(|| env!("CARGO_BIN_EXE_kubedrill").into(), PathBuf::from)
}

/// One of the programs in it, such as `kubectl`.
pub fn our_command(name: &str) -> Command {
    let mut command = Command::new(program());
    command.arg(name);
    command
}

/// The labs of this repository.
pub fn labs() -> PathBuf {
    env::var_os(LABS).map_or_else(
        || Path::new(env!("CARGO_MANIFEST_DIR")).join("labs"),
        PathBuf::from,
    )
}

pub use testkit::{free_port, reference};

/// A program that a test only needs as a client or a server, such as `3.5/etcd`: upstream's
/// in live mode, ours otherwise.
pub fn peer(path: &str) -> Command {
    if testkit::is_live() {
        return Command::new(reference(path));
    }
    let mut command = Command::new(program());
    command.args(Path::new(path).file_name());
    command
}

/// Copies a file or a directory, like `cp -r`. Use it for programs too: a file that this process
/// wrote may still be open in a child that another test forked, and then it can't be executed.
#[track_caller]
pub fn copy_tree(from: &Path, to: &Path) {
    assert_cmd::Command::new("cp")
        .arg("-r")
        .args([from, to])
        .assert()
        .success();
}

pub fn is_root() -> bool {
    nix_uid() == 0
}

fn nix_uid() -> u32 {
    std::os::unix::fs::MetadataExt::uid(&fs::metadata("/proc/self").expect("/proc/self"))
}

/// How a command ended.
#[derive(Debug)]
pub struct Ended {
    /// The exit status; 128 plus the signal's number if a signal ended it.
    pub status: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Ended {
    /// Asserts the exit status, and shows the output if it differs.
    #[track_caller]
    pub fn expect(self, status: i32) -> Self {
        assert_eq!(
            self.status, status,
            "\n--- stdout\n{}\n--- stderr\n{}",
            self.stdout, self.stderr
        );
        self
    }
}

/// What a command has printed: standard output, standard error.
type Captured = Arc<(Mutex<Vec<u8>>, Mutex<Vec<u8>>)>;

/// A running command; killed when dropped.
pub struct Running {
    child: Child,
    stdout: Option<JoinHandle<()>>,
    stderr: Option<JoinHandle<()>>,
    captured: Captured,
}

fn collect(
    mut from: impl Read + Send + 'static,
    captured: Captured,
    is_error: bool,
) -> JoinHandle<()> {
    thread::spawn(move || {
        let mut buffer = [0; 4096];
        while let Ok(count @ 1..) = from.read(&mut buffer) {
            let text = if is_error { &captured.1 } else { &captured.0 };
            text.lock()
                .expect("no panic while held")
                .extend(&buffer[..count]);
        }
    })
}

fn command_line(args: &[&str]) -> String {
    format!(
        "exec \"$KUBEDRILL\"{}",
        args.iter()
            .map(|arg| format!(" '{arg}'"))
            .collect::<Vec<_>>()
            .concat()
    )
}

impl Running {
    pub fn start(command: &mut Command) -> Self {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap_or_else(|error| panic!("{command:?}: {error}"));
        let captured = Captured::default();
        let stdout = child
            .stdout
            .take()
            .map(|from| collect(from, Arc::clone(&captured), false));
        let stderr = child
            .stderr
            .take()
            .map(|from| collect(from, Arc::clone(&captured), true));
        Self {
            child,
            stdout,
            stderr,
            captured,
        }
    }

    /// kubedrill on a terminal of its own; what is printed comes as standard output.
    pub fn on_a_terminal(home: &Home, args: &[&str]) -> Self {
        Self::typed(home, &command_line(args))
    }

    /// The same on a terminal of 80 columns and 24 rows.
    pub fn on_a_small_terminal(home: &Home, args: &[&str]) -> Self {
        Self::typed(
            home,
            &format!("stty cols 80 rows 24; {}", command_line(args)),
        )
    }

    /// A shell command on a terminal of its own. `$KUBEDRILL` is the program under test.
    pub fn typed(home: &Home, line: &str) -> Self {
        let mut command = Command::new("script");
        command.args([
            "--quiet",
            "--return",
            "--flush",
            "--command",
            line,
            "/dev/null",
        ]);
        home.set_up(command.env("KUBEDRILL", program()));
        Self::start(&mut command)
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Writes to its standard input, and leaves it open.
    pub fn send(&mut self, text: &str) {
        let stdin = self.child.stdin.as_mut().expect("not closed yet");
        stdin.write_all(text.as_bytes()).expect("it reads");
        stdin.flush().expect("it reads");
    }

    /// Everything that it has printed so far, standard output first.
    pub fn output(&self) -> String {
        let (stdout, stderr) = &*self.captured;
        let text = |bytes: &Mutex<Vec<u8>>| {
            String::from_utf8_lossy(&bytes.lock().expect("no panic while held")).into_owned()
        };
        text(stdout) + &text(stderr)
    }

    /// Its standard output so far.
    pub fn stdout(&self) -> String {
        String::from_utf8_lossy(&self.captured.0.lock().expect("no panic while held")).into_owned()
    }

    /// Waits until it has printed `text`.
    #[track_caller]
    pub fn await_text(&mut self, text: &str) {
        eventually(&format!("{text:?}"), || {
            let (closed, output) = (self.has_closed_output(), self.output());
            assert!(
                output.contains(text) || !closed,
                "ended without {text:?}: {output}"
            );
            ensure(output.contains(text), output)
        });
    }

    pub fn has_closed_output(&self) -> bool {
        [&self.stdout, &self.stderr]
            .into_iter()
            .flatten()
            .all(JoinHandle::is_finished)
    }

    /// Sends SIGKILL, and waits for the exit.
    pub fn kill(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Sends a signal by name.
    pub fn signal(&self, name: &str) {
        testkit::signal(self.pid(), name);
    }

    /// Waits for its exit, even if other processes still hold its output open.
    #[track_caller]
    pub fn wait_for_exit_only(mut self) {
        (self.stdout, self.stderr) = (None, None);
        self.wait();
    }

    /// Waits for the exit of a command that runs several labs. Each piece of output gets a timeout of
    /// its own.
    #[track_caller]
    pub fn wait_while_printing(self) -> Ended {
        while !self.has_closed_output() {
            let before = self.output();
            eventually("the command's next output", || {
                ensure(self.has_closed_output() || self.output() != before, &before)
            });
        }
        self.wait()
    }

    /// Waits for its exit.
    #[track_caller]
    pub fn wait(mut self) -> Ended {
        let status = eventually("the command to exit", || {
            self.child
                .try_wait()
                .expect("a child")
                .ok_or_else(|| self.output())
        });
        eventually(
            "processes that outlive the command to close its output",
            || ensure(self.has_closed_output(), self.output()),
        );
        let (stdout, stderr) = &*self.captured;
        let text = |bytes: &Mutex<Vec<u8>>| {
            String::from_utf8_lossy(&bytes.lock().expect("no panic while held")).into_owned()
        };
        use std::os::unix::process::ExitStatusExt as _;
        Ended {
            status: status
                .code()
                .unwrap_or_else(|| 128 + status.signal().unwrap_or(0)),
            stdout: text(stdout),
            stderr: text(stderr),
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Runs a command to its end with `input` on its standard input.
#[track_caller]
pub fn run(command: &mut Command, input: &str) -> Ended {
    let mut running = Running::start(command);
    let mut stdin = running.child.stdin.take().expect("piped");
    let input = input.to_owned();
    // The command may end without reading all of it.
    thread::spawn(move || {
        let _ = stdin.write_all(input.as_bytes());
    });
    running.wait()
}

/// Runs `grade` on `count` submissions, whose names end in `.sh`. Each gets a timeout of its own, so
/// the size of the batch doesn't matter.
#[track_caller]
pub fn run_batch(grade: &mut Command, count: usize) -> Ended {
    let running = Running::start(grade);
    for wanted in 1..=count {
        eventually("the next submission's grade", || {
            let (closed, output) = (running.has_closed_output(), running.output());
            let graded = output.lines().filter(|line| {
                let name = line.split_once(": ").map_or("", |(name, _)| name);
                name.ends_with(".sh")
            });
            ensure(closed || graded.count() >= wanted, output)
        });
    }
    running.wait()
}

/// `until_ok` and `always_ok`, the counterparts of `eventually` and `consistently` for scripts.
pub const SHELL_WAITS: &str = include_str!("waits.sh");

/// A temporary `KUBEDRILL_HOME`. Dropping it stops its labs.
pub struct Home {
    dir: tempfile::TempDir,
}

impl Home {
    pub fn new() -> Self {
        let dir = tempfile::Builder::new()
            .prefix("kubedrill-")
            .tempdir()
            .expect("a directory");
        // The lab's users pass through it.
        fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o755)).expect("open it");
        Self { dir }
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    pub fn sessions(&self) -> PathBuf {
        self.dir.path().join("sessions")
    }

    /// A lab without real tasks; `shape` is the contents of its `[cluster]`.
    /// It has kube-proxy and CoreDNS only if `shape` mentions a network or add-ons, so that no Pods
    /// start in the background of a test that counts them.
    ///
    /// If `shape` has a line `[cluster]`, the lines before it belong to `[lab]`.
    pub fn bare_lab(&self, shape: &str) -> PathBuf {
        let (head, shape) = shape.split_once("[cluster]\n").unwrap_or(("", shape));
        let shape = match shape.contains("network") || shape.contains("addons") {
            true => shape.to_owned(),
            false => format!("system_addons = false\n{shape}"),
        };
        let dir = self.path().join("labs/bare");
        fs::create_dir_all(&dir).expect("a folder");
        let lab = format!(
            "[lab]\nid = \"bare\"\ntitle = \"A cluster\"\n{head}\n[cluster]\n{shape}\n\n[[task]]\n\
             id = \"none\"\ntext = \"None.\"\n\n[[task.check]]\nfile = \"/root/none\"\n"
        );
        fs::write(dir.join("lab.toml"), lab).expect("the lab is written");
        dir
    }

    /// `kubedrill` with these arguments.
    pub fn kubedrill<S: AsRef<OsStr>>(&self, args: impl IntoIterator<Item = S>) -> Command {
        let mut command = Command::new(program());
        command.args(args);
        self.set_up(&mut command);
        command
    }

    /// A one-shot `kubedrill` command, for assertions on its status and output.
    pub fn command<S: AsRef<OsStr>>(
        &self,
        args: impl IntoIterator<Item = S>,
    ) -> assert_cmd::Command {
        // assert_cmd's own timeout installs a SIGCHLD handler, which would interrupt the
        // socket reads of other tests.
        let mut command = Command::new("timeout");
        command
            .arg(TIMEOUT.as_secs().to_string())
            .arg(program())
            .args(args);
        self.set_up(&mut command);
        assert_cmd::Command::from_std(command)
    }

    /// The environment in which kubedrill uses this home.
    pub fn set_up(&self, command: &mut Command) {
        command
            .env("KUBEDRILL_HOME", self.dir.path())
            .env("KUBEDRILL_LABS", labs())
            .env("TERM", "dumb")
            .current_dir(self.dir.path());
    }

    /// What `list` says of the lab: `running`, `interrupted` or nothing.
    pub fn state(&self) -> String {
        let ended = run(&mut self.kubedrill(["list", "--format", "json"]), "").expect(0);
        let rows: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
        let row = rows
            .as_array()
            .and_then(|rows| rows.iter().find(|row| row["lab"] == LAB));
        row.expect("the lab is listed")["state"]
            .as_str()
            .expect("a word")
            .to_owned()
    }

    /// The processes that belong to this home.
    pub fn processes(&self) -> Vec<String> {
        processes_in(self.path())
    }

    #[track_caller]
    pub fn await_no_processes(&self) {
        await_no_processes(self.path());
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        let sessions = fs::read_dir(self.sessions())
            .into_iter()
            .flatten()
            .flatten();
        for session in sessions {
            let mut stop = self.kubedrill([OsStr::new("stop"), &session.file_name()]);
            let _ = stop.stdin(Stdio::null()).output();
        }
    }
}

/// The processes whose command line or mounts mention `dir`.
fn processes_in(dir: &Path) -> Vec<String> {
    let needle = dir.to_string_lossy().into_owned();
    let text =
        |path: PathBuf| String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned();
    let own = std::process::id().to_string();
    fs::read_dir("/proc")
        .expect("/proc")
        .flatten()
        .filter(|entry| entry.file_name().to_string_lossy() != own)
        .map(|entry| {
            let line = text(entry.path().join("cmdline")).replace('\0', " ");
            let mounts = text(entry.path().join("mountinfo"));
            (entry.file_name(), line, mounts)
        })
        .filter(|(_, line, mounts)| line.contains(&needle) || mounts.contains(&needle))
        .map(|(pid, line, _)| format!("{} {line}", pid.to_string_lossy()))
        .collect()
}

/// Waits until no process mentions `dir`.
#[track_caller]
pub fn await_no_processes(dir: &Path) {
    // One scan can miss a process that forks or executes meanwhile.
    eventually("all processes to exit", || {
        (0..3)
            .map(|_| processes_in(dir))
            .try_for_each(|left| ensure(left.is_empty(), left.join("\n")))
    });
}

/// The host state that a lab could change: mounts, links and addresses.
#[derive(Debug, PartialEq, Eq)]
pub struct Host {
    mounts: BTreeSet<String>,
    links: BTreeSet<String>,
    addresses: String,
}

impl Host {
    pub fn now() -> Self {
        let mounts = fs::read_to_string("/proc/self/mountinfo").expect("mounts");
        let links = fs::read_dir("/sys/class/net")
            .into_iter()
            .flatten()
            .flatten();
        Self {
            mounts: mounts.lines().map(String::from).collect(),
            links: links
                .map(|link| link.file_name().to_string_lossy().into_owned())
                .collect(),
            addresses: fs::read_to_string("/proc/self/net/fib_trie").unwrap_or_default(),
        }
    }
}

/// As root, runs the other tests of a module again as an ordinary user. `module` is the
/// caller's `module_path!()`, `skip` is what needs root.
pub fn rerun_as_an_ordinary_user(module: &str, skip: &[&str]) {
    if !is_root() || env::var_os(AGAIN).is_some() {
        // They run as one already.
        return;
    }
    let dir = tempfile::tempdir().expect("a directory");
    fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o777)).expect("open it");
    let (tests, kubedrill) = (dir.path().join("tests"), dir.path().join("kubedrill"));
    copy_tree(&env::current_exe().expect("this program"), &tests);
    copy_tree(&program(), &kubedrill);
    let copied = Command::new("cp")
        .arg("-r")
        .args([&labs(), &dir.path().join("labs")])
        .status();
    assert!(copied.expect("cp").success());
    let module = module.split_once("::").map_or("", |(_, rest)| rest);
    let mut command = Command::new(&tests);
    command.args([&format!("{module}::"), "--test-threads=2"]);
    for name in skip.iter().chain(&["tests_pass_as_an_ordinary_user"]) {
        command.args(["--skip", name]);
    }
    let output = command
        .current_dir(dir.path())
        .env(PROGRAM, &kubedrill)
        .env(LABS, dir.path().join("labs"))
        .env(AGAIN, "yes")
        .env("TMPDIR", dir.path())
        .env("HOME", dir.path())
        .uid(NOBODY)
        .gid(NOBODY)
        .output()
        .expect("output");
    let words = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{words}");
    assert!(!words.contains(" 0 passed"), "{words}");
}
