//! A second account tries everything that a lab, an exam, the desk and `grade` have open.

use std::collections::BTreeSet;
use std::env;
use std::fs::{self, File, Permissions};
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::os::fd::AsFd as _;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _, PermissionsExt as _, chown};
use std::os::unix::net::{SocketAddr, UnixStream};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use nix::unistd::{AccessFlags, access};
use sandbox::guest::send_fds;
use testkit::{ensure, eventually};

use crate::support::desk::Target;
use crate::support::{Home, Running, copy_tree, is_root, process::after, program, run};

/// User IDs without accounts, which no other test uses.
const ANN: u32 = 65_531;
const BOB: u32 = 65_532;

/// Set when the test runs again as one of them, to try the targets on its standard input.
const PROBING: &str = "KUBEDRILL_TEST_PROBING";

const LOGIN: &str = "{\"host\":\"host01\",\"user\":\"root\",\"term\":null,\"command\":\"true\"}\n";

/// Its setup leaves a process behind, whose command line is that of the setup.
const LAB: &str = r#"
lab = { id = "note", title = "A note", competencies = ["storage/volumes"] }
cluster = { control_planes = 0, spare = 1 }
vars = { shown = { word = 12 }, hidden = { word = 12 } }
setup = [{ run = "echo {{ shown }} {{ hidden }} >/root/values; { sleep inf; true; } &" }]
task = [{ id = "work", text = "Write {{ shown }}.", check = [{ file = "/root/{{ hidden }}" }] }]
"#;

const PACK: &str = r#"
pack = { id = "trial", title = "A trial" }
item = [{ lab = "note", weight = 100 }]
"#;

fn home_with_course() -> Home {
    let home = Home::new();
    for (file, text) in [
        ("labs/note/lab.toml", LAB),
        ("labs/packs/trial.toml", PACK),
        ("class/ada.sh", ""),
        ("class/eve.sh", "touch /root/running; sleep inf"),
        ("page/xterm/none", ""),
    ] {
        let file = home.path().join(file);
        fs::create_dir_all(file.with_file_name("")).expect("a directory");
        fs::write(file, text).expect("a file");
    }
    home
}

/// Everything below `dir`, without links.
fn walk(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let paths = entries
        .map(|entry| entry.path())
        .filter(|path| !path.is_symlink());
    paths
        .flat_map(|path| [walk(&path), vec![path]].concat())
        .collect()
}

fn is_socket(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|found| found.file_type().is_socket())
}

fn answers(mut stream: impl Read + Write, request: &str) -> bool {
    stream.write_all(request.as_bytes()).is_ok() && matches!(stream.read(&mut [0]), Ok(1))
}

/// Whether this process gets anything out of a path, a `:PORT`, an abstract `@SOCKET` or a desk's URL.
fn reaches(target: &str) -> bool {
    if let Some(port) = target.strip_prefix(':') {
        let stream = TcpStream::connect(format!("127.0.0.1:{port}"));
        return stream.is_ok_and(|stream| answers(stream, "GET / HTTP/1.0\r\n\r\n"));
    }
    if let Some(name) = target.strip_prefix('@') {
        let address = SocketAddr::from_abstract_name(name).expect("a name");
        return UnixStream::connect_addr(&address).is_ok();
    }
    if target.starts_with("http:") {
        let page = Target::parse(target).expect("a URL").page();
        return page.is_ok_and(|mut page| {
            page.call(serde_json::json!({"type": "watch", "run": null}))
                .is_ok()
        });
    }
    if !is_socket(target.as_ref()) {
        let mut modes = [AccessFlags::R_OK, AccessFlags::W_OK, AccessFlags::X_OK].into_iter();
        return modes.any(|mode| access(target, mode).is_ok());
    }
    // A harmless request in each protocol.
    ["\"Mode\"\n", "\"Addresses\"\n", LOGIN]
        .into_iter()
        .any(|request| {
            UnixStream::connect(target).is_ok_and(|stream| {
                let (pipe, _) = io::pipe().expect("a pipe");
                let _ = (request == LOGIN).then(|| send_fds(&stream, &[pipe.as_fd(); 3]));
                // The gateway reads anything else to its end, as the text of an error.
                let _ = (&stream).write_all(request.as_bytes());
                let _ = stream.shutdown(std::net::Shutdown::Write);
                answers(stream, "")
            })
        })
}

/// The `targets` that the user `uid` reaches.
fn reached_by(uid: u32, targets: &[String]) -> Vec<String> {
    let mut again = Command::new("/proc/self/exe");
    again.args(["--nocapture", "another_account_reaches_nothing"]);
    again.env(PROBING, "yes").current_dir("/").uid(uid).gid(uid);
    let said = run(&mut again, &targets.join("\n")).expect(0).stderr;
    said.lines().map(String::from).collect()
}

/// The directories in `/proc` of Ann's processes.
fn processes() -> Vec<PathBuf> {
    let is_hers = |dir: &PathBuf| {
        let status = fs::read_to_string(dir.join("status"));
        status.is_ok_and(|status| status.contains(&format!("Uid:\t{ANN}\t")))
    };
    let all = fs::read_dir("/proc").expect("/proc").flatten();
    all.map(|entry| entry.path()).filter(is_hers).collect()
}

/// The ways into her processes, and the files that they hold open.
fn in_proc() -> Vec<PathBuf> {
    let mut found = Vec::new();
    for dir in processes() {
        found.extend(["root", "cwd", "environ", "mem"].map(|name| dir.join(name)));
        let fds = fs::read_dir(dir.join("fd")).into_iter().flatten().flatten();
        found.extend(fds.map(|fd| fd.path()));
    }
    found
}

/// The ports and abstract sockets that her processes listen on in the host's network.
fn listeners() -> BTreeSet<String> {
    let open = BTreeSet::from_iter(in_proc().into_iter().flat_map(fs::read_link));
    let is_hers = |inode| open.contains(Path::new(&format!("socket:[{inode}]")));
    let tables = ["tcp", "tcp6", "udp", "udp6", "unix"].map(|name| format!("/proc/net/{name}"));
    let rows = String::from_iter(tables.iter().flat_map(fs::read_to_string));
    let listener = |row| match Vec::from_iter(str::split_whitespace(row))[..] {
        [_, local, _, "0A" | "07", _, _, _, _, _, inode, ..] if is_hers(inode) => {
            let port = u16::from_str_radix(local.split_once(':')?.1, 16).ok()?;
            Some(format!(":{port}"))
        }
        [_, _, _, _, _, "01", inode, name] if is_hers(inode) && name.starts_with('@') => {
            Some(name.to_owned())
        }
        _ => None,
    };
    rows.lines().filter_map(listener).collect()
}

/// Ann's programs, and the URL of her desk. She has a umask of 0, and keeps everything in `open`,
/// which all accounts can read.
fn start_everything(home: &Home, open: &Path) -> (Vec<Running>, String) {
    let kubedrill = home.path().join("kubedrill");
    copy_tree(&program(), &kubedrill);
    home.bare_lab("workers = 0");
    run(
        Command::new("chmod").args(["-R", "a+rX"]).arg(home.path()),
        "",
    )
    .expect(0);
    let start = |line: &str, input: &str, awaited: &str| {
        let mut command = after(
            &["sh"],
            "umask 0",
            Command::new(&kubedrill).args(line.split(' ')),
        );
        command.envs(["HOME", "KUBEDRILL_HOME", "TMPDIR"].map(|name| (name, open)));
        command.env("KUBEDRILL_SECRET", "a secret of the whole class");
        command
            .env("KUBEDRILL_DESK_PAGE", home.path().join("page"))
            .env("BROWSER", "true");
        let mut running = Running::start(command.current_dir(home.path()).uid(ANN).gid(ANN));
        running.send(input);
        running.await_text(awaited);
        running
    };
    start("exam trial", "exit\n", "report is saved").wait();
    let grade = "grade labs/note --class class --jobs 2 --time-limit 0 --results open/results";
    let all = vec![
        start("desk --port 0 --format json", "", "#token="),
        start("start bare", "check; echo checked\n", "checked\n"),
        start("kubeconfig bare", "", "server:"),
        start("forward bare controlplane:6443 --port 0", "", "Ctrl-C"),
        start(
            "exam trial",
            "ssh host01 'echo inside; sleep inf'\n",
            "inside\n",
        ),
        start(grade, "", "ada.sh: "),
    ];
    eventually("the second submission", || {
        ensure(
            walk(open).iter().any(|path| path.ends_with("root/running")),
            all[5].output(),
        )
    });
    let printed = all[0].stdout();
    let url = printed.split('"').find(|part| part.contains("#token="));
    (all, url.expect("a URL").to_owned())
}

/// The seeds and values in `files`.
fn secrets(files: &[PathBuf]) -> Vec<String> {
    let mut found = Vec::new();
    for file in files {
        let text = || fs::read_to_string(file).expect("text");
        if file.ends_with("root/values") {
            found.extend(text().split_whitespace().map(String::from));
        } else if file.ends_with("note/session.json") {
            let record: serde_json::Value = serde_json::from_str(&text()).expect("JSON");
            found.push(record["seed"].to_string());
        }
    }
    assert_eq!(
        found.len(),
        5,
        "the exam's values, and the submission's with its seed"
    );
    found
}

#[test]
fn another_account_reaches_nothing() {
    if env::var_os(PROBING).is_some() {
        let targets = io::stdin().lines().map_while(Result::ok);
        return targets
            .filter(|one| reaches(one))
            .for_each(|one| eprintln!("{one}"));
    }
    if !is_root() {
        // Unlike `eprintln!`, this is not captured.
        let _ = writeln!(
            io::stderr(),
            "not tested: a second account, which takes root"
        );
        return;
    }
    let home = home_with_course();
    let open = home.path().join("open");
    // Her own file keeps kubedrill from closing the whole directory.
    fs::create_dir(&open)
        .and_then(|()| fs::write(open.join("public"), ""))
        .expect("created");
    chown(&open, Some(ANN), Some(ANN)).expect("given");
    let (running, url) = start_everything(&home, &open);
    let (desk, token) = url.split_once("#token=").expect("a token");
    let mut files = walk(&open);
    for shared in ["/tmp", "/var/tmp", "/dev/shm"] {
        let entries = fs::read_dir(shared).into_iter().flatten().flatten();
        for hers in entries.filter(|one| one.metadata().is_ok_and(|found| found.uid() == ANN)) {
            files.extend([walk(&hers.path()), vec![hers.path()]].concat());
        }
    }

    // Each server must refuse him by itself too, so give him a link to its socket.
    let mut servers = Vec::from_iter(eventually("her three ports", || {
        let found = listeners();
        ensure(found.len() >= 3, format!("{found:?}")).map(|()| found)
    }));
    servers.retain(|port| !desk.contains(&format!("{port}/")));
    let is_on_host = |path: &Path| !path.iter().any(|part| part == "nodes");
    for socket in files
        .iter()
        .filter(|path| is_socket(path) && is_on_host(path))
    {
        let name = socket.file_name().expect("a name").display();
        let link = home.path().join(format!("{}-{name}", servers.len()));
        fs::hard_link(socket, &link).expect("a link");
        fs::set_permissions(&link, Permissions::from_mode(0o777)).expect("opened");
        servers.push(link.display().to_string());
    }
    let hers = [servers.clone(), vec![url.clone()]].concat();
    assert_eq!(reached_by(ANN, &hers), hers);

    let paths = files.iter().cloned().chain(in_proc());
    let mut targets = Vec::from_iter(paths.map(|path| path.display().to_string()).chain(servers));
    targets.push(format!("{desk}#token={}", "0".repeat(token.len())));
    println!("{} targets, and these servers: {hers:#?}", targets.len());
    assert_eq!(
        reached_by(BOB, &targets),
        [open.join("public").display().to_string()]
    );

    let secrets = [secrets(&files), vec![token.into(), "whole class".into()]].concat();
    for line in processes()
        .iter()
        .flat_map(|dir| fs::read_to_string(dir.join("cmdline")))
    {
        assert!(
            !secrets.iter().any(|secret| line.contains(secret)),
            "{line}"
        );
    }
    drop(running);
    home.await_no_processes();
}

#[test]
fn an_exams_host_gets_only_pipes() {
    let home = home_with_course();
    let mut exam = Running::start(&mut home.kubedrill(["exam", "trial"]));
    exam.send("echo sent >in; ssh host01 'cat; stat -Lc %F /dev/fd/[012]' <in >out 2>/dev/null; cat out; echo end\n");
    exam.await_text("end\n");
    assert_eq!(exam.stdout(), "sent\nfifo\nfifo\nfifo\nend\n");

    let socket = home.path().join("exams/sessions/trial/lab/ssh.sock");
    let mut stream = UnixStream::connect(socket).expect("the gateway");
    let directory = File::open(home.path()).expect("a directory");
    send_fds(&stream, &[directory.as_fd(); 3]).expect("sent");
    stream.write_all(LOGIN.as_bytes()).expect("sent");
    let answer = io::read_to_string(stream).expect("an answer");
    assert!(answer.contains("takes only pipes"), "{answer}");
    exam.send("exit\n");
    exam.wait().expect(1);
}
