//! Pod networks: installing them, NetworkPolicies, and isolation from other labs and the host.

mod policies;
mod specification;
mod truth_table;

use std::net::TcpListener;
use std::process::Command;
use std::{fs, io};

use crate::support::lab::{Lab, run_on};
use crate::support::{Host, rerun_as_an_ordinary_user};

#[test]
fn flannel_and_calico_install_from_their_urls() {
    run_on("network = 'none'", include_str!("install.rows"));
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
    rerun_as_an_ordinary_user(module_path!(), &["from_their_urls"]);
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
        lab.rows(include_str!("reference.rows"));
    }
}
