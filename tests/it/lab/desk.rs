//! `kubedrill desk`, as its page and as an attacker's page would use it. No browser is involved.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::{fs, thread};

use serde_json::{Value, json};
use testkit::{eventually, free_port, wait_until};

use crate::support::desk::{Page, SIZE, Tab, Target};
use crate::support::{Home, Running, process::Process, run};

const LAB: &str = r#"
[lab]
id = "note"
title = "A note"
competencies = ["troubleshooting/components"]
review = "That was `touch`."

[cluster]
workers = 0
system_addons = false

[[task]]
id = "note"
text = """
Create `/root/note` <img src=x onerror=alert(1)> [now](javascript:alert(1)), as
[documented](https://kubernetes.io/docs/).
"""
hints = [{ cost = 10, text = "First." }, { cost = 10, text = "Second." }]

[[task.check]]
file = "/root/note"

[[solution]]
script = "solve.sh"
"#;

const PACK: &str = r#"
[pack]
id = "short"
title = "A short exam"
minutes = 600
pass = 66

[[item]]
lab = "note"
weight = 100
competency = "troubleshooting/components"
"#;

/// A home with the lab `note` and the exam `short` in `./labs`.
fn home() -> Home {
    let home = Home::new();
    for dir in ["labs/note", "labs/packs", "page/xterm"] {
        fs::create_dir_all(home.path().join(dir)).expect("a folder");
    }
    for (file, text) in [
        ("labs/note/lab.toml", LAB),
        ("labs/note/solve.sh", "touch /root/note\n"),
        ("labs/packs/short.toml", PACK),
    ] {
        fs::write(home.path().join(file), text).expect("a file");
    }
    home
}

/// A command that serves a desk without xterm.js, and opens no browser.
fn command(home: &Home, line: &str) -> Command {
    let mut command = home.kubedrill(line.split(' ').chain(["--format=json"]));
    command.env("KUBEDRILL_DESK_PAGE", home.path().join("page"));
    command.env("BROWSER", "true");
    command
}

fn serve(command: &mut Command) -> (Process, Target) {
    let desk = Process::start(command);
    let target = desk.await_log("#token=")["url"]
        .as_str()
        .and_then(Target::parse);
    (desk, target.expect("a URL"))
}

/// The whole response to a GET with these headers, in lower case.
fn get(target: &Target, path: &str, headers: &str) -> String {
    let mut stream = TcpStream::connect(&target.address).expect("a connection");
    let request = format!("GET {path} HTTP/1.1\r\nConnection: close\r\n{headers}\r\n\r\n");
    stream.write_all(request.as_bytes()).expect("a request");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    response.to_lowercase()
}

fn watch(target: &Target, run: &Value) -> Page {
    let mut page = target.page().expect("a page");
    call(&mut page, json!({"type": "watch", "run": run}));
    page
}

#[track_caller]
fn call(page: &mut Page, request: Value) -> Value {
    page.call(request).expect("a result")
}

#[track_caller]
fn await_phase(page: &mut Page, phase: &str) -> Value {
    let state = page.await_state(|state| state["phase"]["type"] == phase);
    state.expect(phase)
}

fn open_tab(target: &Target, page: &mut Page, run: &Value) -> (Value, Tab) {
    let id = page.open_terminal(run).expect("a terminal");
    let tab = target.tab(&id).expect("a tab");
    (id, tab)
}

/// Types `line`, and waits for `output`.
#[track_caller]
fn enter(tab: &mut Tab, line: &str, output: &str) {
    tab.type_text(&format!("{line}\r")).expect("input");
    if let Err(error) = tab.await_text(output) {
        panic!("{error}");
    }
}

/// Why the server closes a terminal's connection.
fn end_of(tab: &mut Tab) -> String {
    loop {
        if let Err(error) = tab.receive() {
            return error.to_string();
        }
    }
}

#[test]
fn only_the_desks_own_page_with_the_token_gets_in() {
    let home = home();
    let (_desk, target) = serve(&mut command(&home, "desk --port=0"));
    let (_other, other) = serve(&mut command(&home, "desk --port=0"));
    let (token, own) = (target.token.as_str(), target.address.as_str());
    assert!(
        own.starts_with("127.0.0.1:") && token.len() == 32,
        "{target:?}"
    );
    for path in ["/socket", "/terminal"] {
        let attach = |token: &str| json!({"token": token, "terminal": 1, "columns": 9, "rows": 9});
        for first in [
            json!({"id": 1, "type": "home"}),
            attach(""),
            attach(&other.token),
            attach(&token[..31]),
            attach(&format!("{token}0")),
        ] {
            let answer = target.connect(path, &first).expect("a socket").receive();
            let refusal = answer.expect_err("no answer").to_string();
            assert_eq!(refusal, "closed with 4401", "{path} {first}");
        }
        let rebound = own.replace("127.0.0.1", "evil.example");
        for (host, origin) in [
            (own, "https://evil.example"),
            (own, "null"),
            (own, &format!("http://{}", other.address)),
            (&rebound, &format!("http://{rebound}")),
            (&rebound, &format!("http://{own}")),
            ("localhost.evil.example", "http://localhost.evil.example"),
        ] {
            let refusal = target.connect_as(path, host, origin).err();
            let refusal = refusal.map(|error| error.to_string()).unwrap_or_default();
            assert!(refusal.contains("403"), "{host} {origin}: {refusal}");
        }
        let without_origin = get(&target, path, &format!("Host: {own}"));
        assert!(
            without_origin.starts_with("http/1.1 403"),
            "{without_origin}"
        );
    }
    let forwarded = target.connect_as("/socket", "localhost:9", "http://localhost:9");
    let mut forwarded = forwarded.expect("a socket");
    forwarded.send(&json!({ "token": token })).expect("a token");
    let welcome = forwarded.receive().expect("a welcome");
    assert!(welcome.starts_with(br#"{"type":"welcome""#));

    for (path, host, status) in [
        ("/", own, "200"),
        ("/", "evil.example", "403"),
        ("/../labs/note/lab.toml", own, "404"),
        ("/xterm/../../labs/note/lab.toml", own, "404"),
    ] {
        let response = get(&target, path, &format!("Host: {host}"));
        assert_eq!(&response[9..12], status, "{path} {host}");
        for policy in [
            "content-security-policy: default-src 'self';",
            "frame-ancestors 'none'",
        ] {
            assert!(response.contains(policy), "{response}");
        }
        assert!(!response.contains("set-cookie") && !response.contains(token));
    }
}

#[test]
fn connections_without_the_token_cannot_exhaust_the_desk() {
    let home = home();
    let (_desk, target) = serve(&mut command(&home, "desk --port=0"));
    let mut owner = target.page().expect("a page");
    call(&mut owner, json!({"type": "watch"}));
    let silent = || TcpStream::connect(&target.address).expect("a connection");
    let origin = format!("http://{}", target.address);
    let upgraded = || target.connect_as("/socket", &target.address, &origin);
    let (mut oldest, mut oldest_socket) = (silent(), upgraded().expect("a socket"));
    let _others = Vec::from_iter((0..70).map(|_| (silent(), upgraded().expect("a socket"))));

    oldest.set_nonblocking(true).expect("a mode");
    wait_until("the oldest to be closed", || {
        matches!(oldest.read(&mut [0]), Ok(0))
    });
    // One that is merely late would get a close frame.
    let end = oldest_socket.receive().expect_err("no answer").to_string();
    assert_ne!(end, "closed with 4401");
    call(&mut owner, json!({"type": "watch"}));
    call(
        &mut target.page().expect("a page"),
        json!({"type": "watch"}),
    );

    let long = json!({"token": target.token, "padding": "x".repeat(70_000)});
    let answer = target.connect("/socket", &long);
    assert!(answer.and_then(|mut socket| socket.receive()).is_err());
}

#[test]
fn the_browser_gets_the_token_from_a_private_file() {
    let home = home();
    // Where there are snaps, the browser may be one, which sees neither /tmp nor hidden files.
    fs::create_dir(home.path().join("snap")).expect("a folder");
    let log = home.path().join("arguments");
    let script = format!("echo \"$0 $*\" >{}\n", log.display());
    fs::write(home.path().join("record"), script).expect("a script");
    let mut desk = command(&home, "desk --port=0");
    let (mut desk, target) = serve(desk.env("BROWSER", "sh record").env("HOME", home.path()));
    let arguments = eventually("the browser", || {
        let text = fs::read_to_string(&log).unwrap_or_default();
        Some(text.clone())
            .filter(|_| text.ends_with('\n'))
            .ok_or(text)
    });
    assert!(!arguments.contains(&target.token), "{arguments}");
    let file = arguments.trim().strip_prefix("record ").expect("a file");
    assert_eq!(Path::new(file).parent(), Some(home.path()));
    let mode = fs::metadata(file).expect("a file").permissions().mode();
    assert_eq!(mode & 0o077, 0);
    let redirect = fs::read_to_string(file).expect("a page");
    assert!(redirect.contains(&format!(
        "url=http://{}/#token={}",
        target.address, target.token
    )));
    assert!(desk.signal("TERM").success());
    assert!(fs::metadata(file).is_err(), "{file} stays");
}

#[test]
fn xterm_js_needs_consent_and_its_checksum() {
    // A program that has it built in fetches nothing.
    let is_embedded = option_env!("KUBEDRILL_XTERM").is_some_and(|dir| !dir.is_empty());
    let (home, port) = (Home::new(), free_port());
    let registry = TcpListener::bind(("127.0.0.1", port)).expect("a port");
    thread::spawn(move || {
        for mut stream in registry.incoming().flatten() {
            let _ = stream.read(&mut [0; 4096]);
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged");
        }
    });
    fs::write(home.path().join("xterm-addon-fit-0.11.0.tgz"), "forged").expect("a file");
    for (flag, archives, status, message) in [
        (
            "--no-open",
            ".",
            2,
            "KUBEDRILL_XTERM: xterm-addon-fit-0.11.0.tgz has the checksum",
        ),
        ("--no-open", "", 2, "`kubedrill desk --download` gets it"),
        (
            "--download",
            "",
            5,
            "xterm-addon-fit-0.11.0.tgz has the checksum",
        ),
    ] {
        if is_embedded && archives.is_empty() {
            continue;
        }
        let mut desk = home.kubedrill(["desk", "--port=0", flag]);
        desk.env("KUBEDRILL_XTERM", archives)
            .env("PATH", home.path());
        desk.env("KUBEDRILL_TOOLS_MIRROR", format!("http://127.0.0.1:{port}"));
        let ended = run(desk.env("XDG_CACHE_HOME", home.path()), "").expect(status);
        assert!(ended.stderr.contains(message), "{ended:?}");
        assert!(
            !home.path().join("kubedrill").exists(),
            "something was cached"
        );
    }
}

#[test]
fn a_lab_is_solved_across_a_reload_and_a_restart_of_the_desk() {
    let (home, lab) = (home(), json!({"kind": "lab", "name": "note"}));
    let (mut desk, target) = serve(&mut command(&home, "start note --browser"));
    let mut page = watch(&target, &lab);
    let state = await_phase(&mut page, "running");
    let text = json!([{"tag": "p", "children": [
        "Create ",
        {"tag": "code", "children": ["/root/note"]},
        " <img src=x onerror=alert(1)> [now](javascript:alert(1)), as ",
        {"tag": "a", "href": "https://kubernetes.io/docs/", "children": ["documented"]},
        ".",
    ]}]);
    assert_eq!(state["lab"]["tasks"][0]["text"], text);
    call(
        &mut page,
        json!({"type": "hint", "lab": "note", "task": "note"}),
    );
    let state = page.await_state(|state| state["lab"]["tasks"][0]["hints"] != json!([]));
    let state = state.expect("a hint").to_string();
    assert!(state.contains("First.") && !state.contains("Second.") && !state.contains("touch"));

    let (id, mut tab) = open_tab(&target, &mut page, &lab);
    let (columns, rows) = SIZE;
    enter(
        &mut tab,
        "echo $TERM $(stty size)",
        &format!("xterm-256color {rows} {columns}"),
    );
    let editor = r"seq 99; printf '\e[?1049h\e[9;20Hedit%s\e[4;7H' ing; read; printf '\e[?1049l'";
    enter(&mut tab, editor, "editing");
    let mut reloaded = target.tab(&id).expect("a tab");
    assert_eq!(end_of(&mut tab), "closed with 4409");
    reloaded.await_text("editing").expect("the screen");
    assert_eq!((reloaded.lines(), reloaded.cursor()), (tab.lines(), (6, 3)));
    enter(
        &mut reloaded,
        "\rtouch /root/note; echo $((6*7))-done",
        "42-done",
    );
    let numbers = Vec::from_iter((1..=99).map(|number| number.to_string()));
    assert!(reloaded.lines().windows(99).any(|lines| lines == numbers));
    let resize = json!({"type": "resize", "columns": 90, "rows": 20});
    reloaded.connection.send(&resize).expect("a size");
    let resized = "until [ \"$(stty size)\" = '20 90' ]; do sleep 0.1; done; echo $((6*7))-resized";
    enter(&mut reloaded, resized, "42-resized");
    reloaded.type_text("check\r").expect("input");
    let state = page.await_state(|state| state["lab"]["review"] != json!([]));
    assert_eq!(
        state.expect("a grade")["lab"]["report"]["earned_hundredths"],
        90
    );

    assert!(desk.signal("INT").success(), "{}", desk.log());
    assert!(
        desk.log().contains("`kubedrill start note` resumes"),
        "{}",
        desk.log()
    );
    home.await_no_processes();
    let (_desk, target) = serve(&mut command(&home, "desk --port=0"));
    let mut page = watch(&target, &lab);
    await_phase(&mut page, "saved");
    call(&mut page, json!({"type": "start", "run": lab}));
    await_phase(&mut page, "running");
    let earned = |page: &mut Page| {
        call(page, json!({"type": "check", "lab": "note"}));
        let state = page.await_state(|state| state["lab"]["report"].is_object());
        state.expect("a grade")["lab"]["report"]["earned_hundredths"].clone()
    };
    assert_eq!(earned(&mut page), 90);
    call(&mut page, json!({"type": "reset", "lab": "note"}));
    let is_new = |state: &Value| state["lab"].is_object() && state["lab"]["report"].is_null();
    page.await_state(is_new).expect("a new run");
    assert_eq!(earned(&mut page), 0);
    call(&mut page, json!({"type": "stop", "run": lab}));
    await_phase(&mut page, "absent");
    assert!(!home.sessions().join("note").exists());
}

#[test]
fn a_lab_that_runs_in_a_terminal_is_shared_and_outlives_the_desk() {
    let (home, lab) = (home(), json!({"kind": "lab", "name": "note"}));
    let mut terminal = Running::on_a_terminal(&home, &["start", "note"]);
    terminal.await_text("Ready after");
    let (mut desk, target) = serve(&mut command(&home, "start note --browser"));
    let mut page = watch(&target, &lab);
    assert_eq!(
        await_phase(&mut page, "running")["phase"]["elsewhere"],
        true
    );
    let refusal = page.call(json!({"type": "leave", "run": lab}));
    assert!(refusal.is_err_and(|error| error.to_string().contains("in a terminal")));
    let (id, mut tab) = open_tab(&target, &mut page, &lab);
    enter(&mut tab, "reboot", "controlplane is up again.");
    enter(
        &mut tab,
        "echo $((6*7))-shared >/root/note; cat /root/note",
        "42-shared",
    );
    call(&mut page, json!({"type": "close_terminal", "terminal": id}));
    assert_eq!(end_of(&mut tab), "closed with 4404");
    let (_, mut tab) = open_tab(&target, &mut page, &lab);
    enter(&mut tab, "cat /root/note", "42-shared");
    assert!(desk.signal("INT").success(), "{}", desk.log());
    terminal.send("cat /root/note\n");
    terminal.await_text("42-shared");
}

#[test]
fn an_exam_is_flagged_finished_and_retried() {
    let (home, exam) = (home(), json!({"kind": "exam", "name": "short"}));
    let (mut desk, target) = serve(&mut command(&home, "exam short --browser"));
    let mut page = watch(&target, &exam);
    assert_eq!(await_phase(&mut page, "running")["nodes"], json!(["base"]));
    call(
        &mut page,
        json!({"type": "flag", "exam": "short", "task": 1, "flagged": true}),
    );
    assert!(desk.signal("INT").success(), "{}", desk.log());
    home.await_no_processes();

    let (mut desk, target) = serve(&mut command(&home, "desk --port=0"));
    let mut page = watch(&target, &exam);
    call(&mut page, json!({"type": "start", "run": exam}));
    let state = await_phase(&mut page, "running");
    assert_eq!(state["exam"]["view"]["tasks"][0]["flagged"], true);
    let (_, mut tab) = open_tab(&target, &mut page, &exam);
    let solve = "ssh host01 sudo touch /root/note && echo $((6*7))-done";
    enter(&mut tab, solve, "42-done");
    call(&mut page, json!({"type": "finish", "exam": "short"}));
    assert_eq!(end_of(&mut tab), "closed with 4404");
    await_phase(&mut page, "finished");
    let report = call(&mut page, json!({"type": "report", "exam": "short"}));
    assert_eq!(report["report"]["passed"], true, "{report}");
    let retry = json!({"type": "retry", "exam": "short", "task": 1});
    assert_eq!(call(&mut page, retry), "note");
    await_phase(
        &mut watch(&target, &json!({"kind": "lab", "name": "note"})),
        "running",
    );
    assert!(desk.signal("INT").success(), "{}", desk.log());
}

#[test]
fn a_terminal_prints_50_mb_without_growing_the_server() {
    let home = home();
    let (desk, target) = serve(&mut command(&home, "start --browser note"));
    let run = json!({"kind": "lab", "name": "note"});
    let mut page = watch(&target, &run);
    await_phase(&mut page, "running");
    let terminal = page.open_terminal(&run).expect("a terminal");
    let mut tab = target.tab(&terminal).expect("a tab");
    let process = Path::new("/proc").join(desk.child.id().to_string());
    let memory_kib = |field: &str| -> u64 {
        let status = fs::read_to_string(process.join("status")).expect("a status");
        let line = status.lines().find_map(|line| line.strip_prefix(field));
        line.and_then(|line| line.split_whitespace().next()?.parse().ok())
            .expect("a size")
    };
    let before_kib = memory_kib("VmRSS:");
    // Forget the peak of the lab's start.
    fs::write(process.join("clear_refs"), "5").expect("a new peak");
    let line = "0123456789".repeat(7);
    let print = format!("yes {line} | head -c 50000000; echo; echo $((6*7))-done\r");
    tab.type_text(&print).expect("input");
    tab.await_text("42-done").expect("all output");
    let peak_kib = memory_kib("VmHWM:");
    assert!(
        peak_kib < before_kib + (20 << 10),
        "from {before_kib} to {peak_kib} KiB"
    );
}

#[test]
fn a_playground_keeps_its_machines_when_it_begins_again() {
    let home = home();
    let line = "playground mine --control-planes=0 --etcd=1 --browser";
    let (_desk, target) = serve(&mut command(&home, line));
    let run = json!({"kind": "lab", "name": "mine"});
    let mut page = watch(&target, &run);
    assert_eq!(await_phase(&mut page, "running")["lab"]["tasks"], json!([]));
    call(&mut page, json!({"type": "leave", "run": run}));
    await_phase(&mut page, "saved");
    call(
        &mut page,
        json!({"type": "start", "run": run, "again": true}),
    );
    assert_eq!(await_phase(&mut page, "running")["nodes"], json!(["etcd1"]));
    call(&mut page, json!({"type": "stop", "run": run}));
}
