//! Compares `etcd gateway` and `etcd grpc-proxy` with upstream's. The members are always ours.

use std::process::Command;

use serde_json::json;
use testkit::{Transcript, eventually};

use crate::support::certificates::Certificates;
use crate::support::endpoint::{Endpoint, get, metric, plain, url};
use crate::support::member::Site;
use crate::support::process::Process;
use crate::support::side::{SIDES, Side};
use crate::support::{free_port, program};

fn etcdctl(port: u16) -> Command {
    let mut command = Command::new(program());
    command.args([
        "etcdctl",
        "--dial-timeout=30s",
        "--command-timeout=30s",
        &format!("--endpoints=127.0.0.1:{port}"),
    ]);
    command
}

/// Runs etcdctl. What follows ` < ` is its input, with `;` for newlines.
fn ctl(site: &Site, port: u16, line: &str) -> String {
    let (words, input) = line.split_once(" < ").unwrap_or((line, ""));
    let output = assert_cmd::Command::from_std(etcdctl(port))
        .current_dir(&site.dir)
        .args(words.split(' '))
        .write_stdin(input.replace(';', "\n"))
        .output()
        .unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let host = nix::unistd::gethostname().unwrap().into_string().unwrap();
    Vec::from_iter(text.lines().filter(|line| !line.starts_with("{\"level\"")))
        .join("\n")
        .replace(&format!(":{port}"), ":PORT")
        .replace(&format!(", {host},"), ", HOST,")
        .replace(&format!("\\\"{host}\\\"}}"), "HOST}")
}

fn grpc_proxy(side: Side, site: &Site, flags: &str) -> (Process, u16) {
    let port = free_port();
    let scheme = if flags.contains("--cert=") {
        "https://"
    } else {
        ""
    };
    let line = format!(
        "grpc-proxy start --listen-addr=127.0.0.1:{port} --advertise-client-url=127.0.0.1:{port} \
         --endpoints={scheme}127.0.0.1:{} {flags}",
        site.client.port
    );
    (
        Process::spawn(side.etcd(), site.dir.path(), &line).ready(),
        port,
    )
}

#[test]
fn invalid_command_lines_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    Certificates::new(dir.path()).issue("root");
    testkit::compare("etcd/proxy-flags", SIDES, |side| {
        [
            "gateway start --nonsense",
            "gateway start --retry-delay=1",
            "gateway start --endpoints=nowhere",
            "gateway start --endpoints=",
            "gateway start --listen-addr=nowhere",
            "gateway start --endpoints=http://127.0.0.1:23790",
            "gateway --endpoints=nowhere start",
            "gateway --listen-addr nowhere start",
            "gateway --insecure-discovery start",
            "grpc-proxy --resolver-prefix=p start",
            "grpc-proxy start --resolver-prefix=p",
            "grpc-proxy start --resolver-ttl=5",
            "grpc-proxy start --resolver-prefix=p --resolver-ttl=5 --advertise-client-url=",
            "grpc-proxy start --auto-tls --self-signed-cert-validity=0",
            "grpc-proxy start --listen-addr=127.0.0.1:0 --cert=root.crt --key=root.key",
        ]
        .into_iter()
        .map(|line| {
            let mut process = Process::spawn(side.etcd(), dir.path(), line);
            (
                line,
                format!(
                    "{}: {}",
                    process.wait(),
                    process.log().lines().last().unwrap()
                ),
            )
        })
        .collect()
    });
}

#[test]
fn the_gateway_balances_connections_and_skips_dead_members() {
    testkit::compare("etcd/tcp-gateway", SIDES, |side| {
        let (a, b, port) = (Site::new(), Site::new(), free_port());
        let _a = a.start(Side::Ours, "");
        a.client.put("name", "a").unwrap();
        let line = format!(
            "gateway start --listen-addr=127.0.0.1:{port} --retry-delay=50ms --endpoints={},{}",
            url(a.client.port),
            url(b.client.port)
        );
        let gateway = Process::spawn(side.etcd(), a.dir.path(), &line).ready();
        let names = || {
            let mut names = [(); 4].map(|()| plain(port).get("name").unwrap().unwrap());
            names.sort();
            names.concat()
        };
        let mut seen = Transcript::of("b is down", names());
        gateway.await_log("failed to activate");
        let _b = b.start(Side::Ours, "");
        b.client.put("name", "b").unwrap();
        gateway.await_log("\"activated\"");
        seen.add("b is up", names());
        let mut log = Vec::from_iter(
            gateway
                .records()
                .iter()
                .map(|record| record["msg"].to_string()),
        );
        // Attempts overlap, so a failed one may be logged after the one that succeeded.
        let mut known = std::collections::HashSet::new();
        log.retain(|message| known.insert(message.clone()));
        seen.add_lines("log", log);
        seen
    });
}

/// Commands for the proxy, or with `member` in front for the member.
const COMMANDS: &str = r#"member put outside 0 --lease=7
put a 1 --lease=7
put b 2
put b 3 --prev-kv
put  empty
get a --from-key
get a b
member get ns/a ns/z
lease timetolive 7 --keys -w fields
lease keep-alive 7 --once
get b --consistency=s
member put ns/b stale
get b --consistency=s
get b
get b --consistency=s
get a c --consistency=s
put b 4
get a c --consistency=s
txn < value("b") = "4";;put b 5;get a;del c;;;
get a c --consistency=s
del b --from-key --prev-kv
get b --rev=5
member get outside
get a --rev=999
member list
get  --prefix
lock l true
alarm list
snapshot save snapshot.db
compact 6
watch a --rev=2
user add root:pw
user add ann:pw
user grant-role root root
auth enable
get a
get a --user=ann:pw
watch a --user=ann:pw
get a --user=root:pw"#;

#[test]
fn the_grpc_proxy_has_a_namespace_and_a_cache() {
    testkit::compare("etcd/grpc-proxy", SIDES, |side| {
        let (site, mut seen, metrics) = (Site::new(), Transcript::default(), plain(free_port()));
        let _member = site.start(Side::Ours, "--bcrypt-cost=4");
        site.client
            .post("/v3/lease/grant", &json!({"ID": 7, "TTL": 600}))
            .unwrap();
        let flags = format!(
            "--namespace=ns/ --resolver-prefix=_p --resolver-ttl=60 --experimental-serializable-ordering --metrics-addr={}",
            url(metrics.port)
        );
        let (proxy, port) = grpc_proxy(side, &site, &flags);
        proxy.await_log("registered session");
        for path in ["/health", "/proxy/health"] {
            seen.add(
                path,
                eventually(path, || {
                    let answer = get(&plain(port), path);
                    if answer.status == 200 {
                        Ok(answer.body)
                    } else {
                        Err(answer.body)
                    }
                }),
            );
        }
        seen.add("/version", get(&plain(port), "/version").body);
        seen.add(
            "/metrics",
            metric(&metrics, "/metrics", "etcd_server_has_leader"),
        );
        for line in COMMANDS.lines() {
            let output = match line.strip_prefix("member ").filter(|rest| *rest != "list") {
                Some(rest) => ctl(&site, site.client.port, rest),
                None => ctl(&site, port, line),
            };
            // Of `-w fields`, only the keys are the same in every run.
            let stable = output
                .lines()
                .filter(|line| !line.starts_with('"') || line.starts_with("\"Key"));
            seen.add_lines(line, stable.map(str::to_owned));
        }
        for name in ["hits", "misses"] {
            seen.add(
                name,
                metric(
                    &metrics,
                    "/proxy/metrics",
                    &format!("etcd_grpc_proxy_cache_{name}_total"),
                ),
            );
        }
        // Upstream's proxy serves what root has read to anybody.
        let cached = ctl(&site, port, "get a --consistency=s --user=ann:pw");
        assert_eq!(cached.contains("permission denied"), side == Side::Ours);
        seen
    });
}

#[test]
fn watches_are_coalesced_and_survive_a_restart() {
    testkit::compare("etcd/grpc-proxy-watches", SIDES, |side| {
        let site = Site::new();
        let mut member = site.start(Side::Ours, "");
        let (_proxy, port) = grpc_proxy(side, &site, "--namespace=ns/");
        let await_output = |watcher: &Process, text: &str| {
            eventually(text, || {
                watcher
                    .log()
                    .contains(text)
                    .then_some(())
                    .ok_or_else(|| watcher.log())
            })
        };
        // Upstream's proxy has a watch of its own, so only ours is counted.
        let await_watches = |count: &str| {
            eventually("the number of watches", || {
                let found = metric(
                    &site.client,
                    "/metrics",
                    "etcd_debugging_mvcc_watcher_total",
                );
                (found == count || side != Side::Ours)
                    .then_some(())
                    .ok_or(found)
            })
        };
        for value in ["one", "two"] {
            site.client.put("ns/k", value).unwrap();
        }
        let lines = [
            "watch k --rev=3",
            "watch k --rev=2 --prev-kv",
            "watch k --rev=5",
        ];
        let watchers = lines.map(|line| Process::spawn(etcdctl(port), site.dir.path(), line));
        for value in ["three", "four"] {
            site.client.put("ns/k", value).unwrap();
        }
        watchers
            .iter()
            .for_each(|watcher| await_output(watcher, "four"));
        await_watches("1");
        member.signal("TERM");
        let _member = site.start(Side::Ours, "");
        site.client.put("k", "outside").unwrap();
        site.client.put("ns/k", "five").unwrap();
        watchers
            .iter()
            .for_each(|watcher| await_output(watcher, "five\n"));
        let seen = lines
            .iter()
            .zip(watchers.map(|watcher| watcher.log()))
            .collect();
        await_watches("0");
        seen
    });
}

#[test]
fn the_grpc_proxy_uses_tls_on_both_sides() {
    testkit::compare("etcd/grpc-proxy-tls", SIDES, |side| {
        let site = Site::new();
        let certificates = Certificates::new(site.dir.path());
        certificates.issue_as("a", "");
        let serve = "--cert-file=a.crt --key-file=a.key --trusted-ca-file=ca.crt";
        let dial = "--cert=a.crt --key=a.key --cacert=ca.crt";
        let _member = site.start(
            Side::Ours,
            &format!(
                "{serve} --listen-client-urls=https://127.0.0.1:{}",
                site.client.port
            ),
        );
        let (_proxy, port) = grpc_proxy(side, &site, &format!("{serve} {dial}"));
        let mut seen = Transcript::of("put", ctl(&site, port, &format!("put a 1 {dial}")));
        let endpoint = Endpoint {
            port,
            tls: Some(certificates.client("a")),
        };
        seen.add(
            "keys",
            metric(&endpoint, "/metrics", "etcd_debugging_mvcc_keys_total"),
        );
        let (_proxy, port) = grpc_proxy(
            side,
            &site,
            "--auto-tls --cert=a.crt --key=a.key --insecure-skip-tls-verify",
        );
        seen.add(
            "--auto-tls",
            ctl(
                &site,
                port,
                "get a --insecure-transport=false --insecure-skip-tls-verify",
            ),
        );
        seen
    });
}
