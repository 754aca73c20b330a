//! A lab goes on when its nodes reboot, and when the program that runs it is replaced.

use std::fs;
use std::path::Path;
use std::process::Command;

use testkit::{ensure, eventually};

use crate::support::{Home, Running, SHELL_WAITS, program, rerun_as_an_ordinary_user, run};

const PACK: &str = "[pack]\nid = \"trial\"\ntitle = \"A trial\"\nminutes = 30\n";

/// A lab that is solved as long as its API server answers.
fn lab(home: &Home, name: &str, workers: u32) -> String {
    let dir = home.path().join("labs").join(name);
    fs::create_dir_all(&dir).expect("a directory");
    let text = format!(
        "[lab]\nid = \"{name}\"\ntitle = \"A cluster\"\ncompetencies = [\"storage/none\"]\n\n\
         [cluster]\nsystem_addons = false\nworkers = {workers}\n\n[[task]]\nid = \"none\"\n\
         text = \"None.\"\n\n[[task.check]]\nname = \"the API answers\"\n\
         command = \"kubectl get namespace default\"\n"
    );
    fs::write(dir.join("lab.toml"), text).expect("the lab is written");
    dir.display().to_string()
}

/// The exam `trial`, of two such labs.
fn pack(home: &Home) {
    let mut text = PACK.to_owned();
    for name in ["one", "two"] {
        lab(home, name, 0);
        text +=
            &format!("\n[[item]]\nlab = \"{name}\"\nweight = 50\ncompetency = \"storage/none\"\n");
    }
    fs::create_dir_all(home.path().join("labs/packs")).expect("a directory");
    fs::write(home.path().join("labs/packs/trial.toml"), text).expect("the pack is written");
}

/// Runs a copy of the program on a terminal. The shell makes the copy, because a file that this
/// process has open for writing leaks into other tests' children, and can't be executed meanwhile.
fn copy_on_a_terminal(home: &Home, args: &str) -> Running {
    let line = format!(
        "cp '{}' copy && chmod 755 copy && exec ./copy {args}",
        program().display()
    );
    let mut script = Command::new("script");
    home.set_up(script.args(["-qefc", &line, "/dev/null"]));
    Running::start(&mut script)
}

/// Waits until `text` has been printed `count` times.
#[track_caller]
fn await_count(terminal: &Running, text: &str, count: usize) {
    eventually(&format!("{text:?}, {count} times"), || {
        let output = terminal.output();
        ensure(output.matches(text).count() >= count, output)
    });
}

fn replace(file: &Path) {
    fs::remove_file(file).expect("it is there");
    fs::write(file, "not a program").expect("a file");
}

#[test]
fn a_lab_outlives_its_program() {
    let home = Home::new();
    let mut terminal = copy_on_a_terminal(&home, &format!("start {}", lab(&home, "one", 1)));
    let copy = home.path().join("copy");
    for round in 1..=2 {
        await_count(&terminal, "Ready after", round);
        if round == 1 {
            replace(&copy);
        }
        let script = format!(
            "{SHELL_WAITS}until_ok 'kubectl run new --image=busybox --restart=Never -- echo running'
             until_ok 'kubectl logs new | grep running'; kubectl logs new"
        );
        let ended = run(&mut home.kubedrill(["shell"]), &script).expect(0);
        assert!(ended.stdout.starts_with("running\n"), "{ended:?}");
        terminal.send("reboot\n");
        await_count(&terminal, "controlplane is up again.", round);
        run(&mut home.kubedrill(["check"]), "").expect(0);
        if round == 1 {
            fs::remove_file(&copy).expect("it is there");
            run(&mut home.kubedrill(["reset", "one"]), "").expect(0);
        }
    }
    terminal.send("exit\n");
    terminal.wait().expect(0);
}

#[test]
fn an_exam_outlives_its_program_and_a_reboot() {
    let home = Home::new();
    pack(&home);
    let mut terminal = copy_on_a_terminal(&home, "exam labs/packs/trial.toml");
    terminal.await_text("@base");
    replace(&home.path().join("copy"));
    terminal
        .send("ssh -n host01 sudo reboot; ssh -n host02 sudo poweroff; ssh -n host02 hostname\n");
    await_count(&terminal, "controlplane is shutting down.", 2);
    terminal.await_text("\ncontrolplane\r\n");
    terminal.send("finish </dev/null\n");
    terminal.wait().expect(0);
}

#[test]
fn shells_reconnect_after_a_reboot() {
    let home = Home::new();
    let mut main = Running::on_a_small_terminal(&home, &["start", &lab(&home, "one", 1)]);
    main.await_text("root@controlplane");
    let mut other = Running::on_a_small_terminal(&home, &["shell", "node01"]);
    other.await_text("root@node01");

    main.send("ssh node01; echo back on $(hostname)\n");
    main.await_text("root@node01");
    main.send("reboot\n");
    main.await_text("back on controlplane");
    other.await_text("node01 is rebooting.\r\nnode01 is up again.");
    other.send("poweroff\n");
    let ended = other.wait().expect(0);
    assert!(
        ended.stdout.contains("node01 is switched off."),
        "{ended:?}"
    );

    for (count, command) in ["systemctl reboot", "halt"].into_iter().enumerate() {
        main.send(&format!("touch /run/gone; {command}\n"));
        await_count(&main, "controlplane is up again.", count + 1);
    }
    main.send("test -e /run/gone || echo fresh $((40 + 2)); exit\n");
    let ended = main.wait().expect(0);
    for text in ["is rebooting.", "is switched on again.", "fresh 42"] {
        assert!(ended.stdout.contains(text), "{text}: {ended:?}");
    }
}

#[test]
fn a_script_is_graded_after_its_reboot() {
    let home = Home::new();
    let lab = lab(&home, "one", 0);
    let start = |script| run(&mut home.kubedrill(["start", &lab, "--discard"]), script);
    let ended = start("reboot\necho too late\n").expect(0);
    assert!(
        ended
            .stderr
            .contains("is rebooting.\nThat ended the script."),
        "{ended:?}"
    );
    assert!(!ended.stdout.contains("too late"), "{ended:?}");
    let ended = start("poweroff\n");
    assert!(
        ended.stderr.contains("controlplane is switched off."),
        "{ended:?}"
    );
    assert!([1, 3].contains(&ended.status), "{ended:?}");
}

#[test]
fn a_break_keeps_what_ran_but_a_reboot_does_not() {
    let home = Home::new();
    let dir = home.path().join("labs/units");
    fs::create_dir_all(&dir).expect("a directory");
    let text = "[lab]\nid = \"units\"\ntitle = \"Units\"\n[cluster]\ncontrol_planes = 0\nspare = 1\n\
                [[task]]\nid = \"none\"\ntext = \"None.\"\n\
                [[task.check]]\nunit = \"started.service\"\nactive = true\n\
                [[task.check]]\nunit = \"enabled.service\"\nactive = false\n\
                [[task.check]]\nname = \"etcd\"\ncommand = \"etcdctl endpoint health\"\n";
    fs::write(dir.join("lab.toml"), text).expect("the lab is written");
    let start = |flag, script: &str| run(home.kubedrill(["start", flag]).arg(&dir), script);
    let script = format!(
        "{SHELL_WAITS}for unit in started enabled; do
           printf '[Service]\\nExecStart=/bin/sleep infinity\\n[Install]\\nWantedBy=multi-user.target\\n' \\
             >/etc/systemd/system/$unit.service
         done
         systemctl enable enabled; systemctl start started
         nohup etcd >/var/log/etcd.log 2>&1 </dev/null &
         until_ok 'etcdctl endpoint health'"
    );
    start("--again", &script).expect(0);
    let awaits_etcd = format!("{SHELL_WAITS}until_ok 'etcdctl endpoint health'");
    start("--resume", &awaits_etcd).expect(0);
    start("--resume", "reboot\n").expect(1);
    let ended = start("--resume", "systemctl is-active enabled started").expect(1);
    assert!(ended.stdout.starts_with("active\ninactive\n"), "{ended:?}");
}

#[test]
fn a_resumed_lab_waits_for_a_pod_that_is_ready_before_it_listens() {
    let home = Home::new();
    let dir = home.bare_lab("workers = 0");
    let start = |flag, script: &str| run(home.kubedrill(["start", flag]).arg(&dir), script);
    let fetch = "kubectl exec slow -- curl -fsS localhost";
    let script = format!(
        r#"{SHELL_WAITS}
        kubectl run slow --image=nginx --overrides='{{"spec": {{"nodeName": "controlplane"}}}}' \
          --command -- sh -c 'sleep 4; exec nginx -g "daemon off;"'
        until_ok '{fetch}'"#
    );
    start("--again", &script);
    let ended = start("--resume", fetch);
    assert!(ended.stdout.contains("Welcome to nginx"), "{ended:?}");
}

#[test]
fn neither_next_nor_a_failed_reset_loses_what_ran() {
    let home = Home::new();
    let first = home.bare_lab("control_planes = 0\nspare = 1");
    let (labs, file) = (home.path().join("labs"), first.join("lab.toml"));
    let text = fs::read_to_string(&file).expect("the lab");
    fs::create_dir(labs.join("second")).expect("a directory");
    fs::write(labs.join("second/lab.toml"), text.replace("bare", "second")).expect("a lab");
    let order = "[[group]]\nabout = \"a\"\nlabs = [\"bare\", \"second\"]\n";
    fs::write(labs.join("order.toml"), order).expect("an order");
    let mut terminal = Running::on_a_small_terminal(&home, &["start", "bare"]);
    terminal.await_text("root@");

    fs::write(&file, "[lab").expect("a mistake");
    let refused = run(&mut home.kubedrill(["reset", "bare"]), "").expect(2);
    assert!(refused.stderr.contains("can't start over"), "{refused:?}");
    fs::write(&file, text).expect("the lab");

    terminal.send(
        "printf '[Service]\\nExecStart=/bin/sleep infinity\\n' >/etc/systemd/system/started.service\n\
         systemctl start started; touch /root/none; next\n",
    );
    terminal.await_text("`kubedrill start bare` returns");
    await_count(&terminal, "Ready after", 2);
    terminal.await_text("root@");
    terminal.send("exit\n");
    terminal.wait().expect(1);
    let mut resume = home.kubedrill(["start", "bare", "--resume"]);
    let ended = run(&mut resume, "systemctl is-active started").expect(0);
    assert!(ended.stdout.starts_with("active\n"), "{ended:?}");
}

#[test]
#[ignore = "repeats this module; `.ci/full user` runs it"]
fn tests_pass_as_an_ordinary_user() {
    rerun_as_an_ordinary_user(module_path!(), &[]);
}
