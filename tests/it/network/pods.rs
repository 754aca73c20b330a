//! Pod networks: installing them, NetworkPolicies, and isolation from other labs and the host.

mod policies;
mod specification;
mod truth_table;

use std::{fs, io, net::TcpListener, process::Command};

use sandbox::{Exec, Sandbox};

use crate::node::kubelet::pods::{run_on, script};
use crate::support::{Home, Host, Running, UNTIL_OK, again_as_an_ordinary_user, run};

/// A running lab, which ends when it is dropped.
pub struct Lab {
    pub sandbox: Sandbox,
    _shell: Running,
    _home: Home,
}

impl Lab {
    /// `shape` is the contents of `[cluster]`.
    pub fn start(shape: &str) -> Self {
        let home = Home::new();
        let mut shell = Running::start(
            home.kubedrill(["start", "--discard"])
                .arg(home.bare_lab(shape)),
        );
        shell.await_text("Ready after");
        let sandbox = Sandbox::attach(&home.sessions().join("bare/sandbox")).expect("its state");
        Self {
            sandbox: sandbox.expect("it runs"),
            _shell: shell,
            _home: home,
        }
    }

    /// Runs a table in the format of `kubelet/pods.rs`.
    #[track_caller]
    fn rows(&self, table: &str) {
        let exec = Exec::bash([UNTIL_OK, &script(table)].concat());
        let ended = run(
            &mut self.sandbox.command("controlplane", &exec).expect("a node"),
            "",
        );
        assert!(
            ended.stdout == "== rows\ndone\n== end\n",
            "{}{}",
            ended.stdout,
            ended.stderr
        );
    }

    /// Runs a program of the host on the router's network, and returns its output.
    #[track_caller]
    fn on_router(&self, command: &Command) -> String {
        run(
            &mut self.sandbox.enter_network(command).expect("a network"),
            "",
        )
        .expect(0)
        .stdout
    }
}

#[test]
fn flannel_and_calico_install_from_their_urls() {
    run_on("network = 'none'", include_str!("pods/install.rows"));
}

#[test]
fn labs_reach_neither_each_other_nor_the_host() {
    let before = Host::now();
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let port = listener.local_addr().expect("an address").port();
    let labs = ["workers = 0", "workers = 0\nnetwork = 'flannel'"].map(Lab::start);
    // Both labs use the same addresses, and the port that is taken on the host.
    for (index, lab) in labs.iter().enumerate() {
        lab.rows(&format!(
            "+ pod web 'echo lab{index} >index.html; httpd -p 808{index}; httpd -f' 'ports: [{{containerPort: 80, hostPort: {port}}}]'\n\
             fetch web → …lab{index}"
        ));
    }
    for (index, lab) in labs.iter().enumerate() {
        let other = 1 - index;
        lab.rows(&format!(
            "request 127.0.0.1 {port} → …lab{index}\n\
             inside web 'wget -qO- 192.168.10.150:{port}' → lab{index}\n\
             pods() {{ kubectl get pods -A -o 'jsonpath={{.items[*].status.podIP}}'; }}\n\
             for ip in $(pods); do request $ip 808{index}; request $ip 808{other}; done 2>&1 | grep ^lab → lab{index}\n\
             inside web ': </dev/tcp/192.0.2.1/80' → …Network is unreachable…"
        ));
        // There is no way out: the router has only `lo`, its bridge and the link to the node.
        let table =
            |name: &str| lab.on_router(Command::new("cat").arg(format!("/proc/self/net/{name}")));
        assert_eq!(table("dev").matches(':').count(), 3, "{}", table("dev"));
        assert!(
            table("route")
                .lines()
                .all(|line| line.split('\t').nth(1) != Some("00000000"))
        );
    }
    let namespace = |lab: &Lab| lab.on_router(Command::new("readlink").arg("/proc/self/ns/net"));
    assert_ne!(namespace(&labs[0]), namespace(&labs[1]));
    listener.set_nonblocking(true).expect("a socket");
    assert_eq!(
        listener.accept().expect_err("no connection").kind(),
        io::ErrorKind::WouldBlock
    );
    assert_eq!(Host::now(), before);
}

#[test]
fn tests_pass_as_an_ordinary_user() {
    // The other two tests already run Calico and Flannel.
    again_as_an_ordinary_user(module_path!(), &["from_their_urls"]);
}

mod built_references {
    use super::*;

    #[test]
    #[ignore = "needs the CNI project's plugins"]
    fn the_reference_plugins_can_replace_ours() {
        let lab = Lab::start("network = 'ptp'");
        for name in ["ptp", "host-local", "bridge", "tuning"] {
            let plugin = testkit::built::reference(&format!("critest-packages/usr/lib/cni/{name}"));
            let file = sandbox::File::new(
                format!("/root/reference/{name}"),
                fs::read(plugin).expect("a plugin"),
            );
            lab.sandbox
                .write_file("controlplane", &file.mode(0o755))
                .expect("a node");
        }
        lab.rows(include_str!("pods/reference.rows"));
    }
}
