//! Members that find each other through a discovery service or in DNS.

use testkit::{TIMEOUT, Transcript};

use crate::support::endpoint::{plain, url};
use crate::support::member::Site;
use crate::support::name_server::{HOST, INSIDE, rerun_in_a_network_namespace, serve_names};
use crate::support::process::Process;
use crate::support::side::{SIDES, Side};

/// The second member and the service are always ours, so upstream's member has to agree with them.
#[test]
fn a_discovery_service_forms_a_cluster() {
    testkit::compare("etcd/discovery", SIDES, |side| {
        let [service, a, b] = [(); 3].map(|()| Site::new());
        let _service = service.start(Side::Ours, "--enable-v2");
        let mut seen = Transcript::default();
        for (token, size) in [("two", "2"), ("bad", "x")] {
            let path = format!("/v2/keys/{token}/_config/size?value={size}");
            service.client.ask(TIMEOUT, "PUT", &path, "").unwrap();
        }
        let origin = url(service.client.port);
        for path in ["/v2/keys/bad", "/v2/keys/none", "/elsewhere"] {
            let failure = Site::new()
                .spawn(side.etcd(), &format!("--discovery={origin}{path}"))
                .failure();
            // Without the store's index.
            seen.add(path, failure.split(" [").next().unwrap());
        }
        // The service also acts as the proxy: servers accept absolute URLs.
        let flags = format!(
            "--discovery=http://service.invalid/v2/keys/two --discovery-proxy={origin} --discovery-fallback=exit"
        );
        let first = a.spawn(side.etcd(), &flags);
        first.await_log("waiting for more");
        let _second = b.start(Side::Ours, &format!("{flags} --name=b"));
        let first = first.ready();
        let records = first.records().into_iter();
        seen.add_lines(
            "log",
            records
                .filter(|record| record["caller"].to_string().contains("v2discovery"))
                .map(|record| record["msg"].to_string()),
        );
        seen.add(
            "a third member",
            Site::new().spawn(side.etcd(), &flags).failure(),
        );
        drop(first);
        a.spawn(side.etcd(), &flags)
            .await_log("discovery token is ignored");
        let mut again = a.spawn(side.etcd(), &format!("{flags} --data-dir=lost"));
        seen.add(
            "without its data",
            &again.await_log("member has been registered")["error"],
        );
        seen.add("status", again.wait());
        seen
    });
}

#[test]
#[ignore = "needs `ip` and upstream etcd"]
fn srv_records_form_a_mixed_cluster() {
    if std::env::var_os(INSIDE).is_none() {
        return rerun_in_a_network_namespace("etcd::discovery::srv_records_form_a_mixed_cluster");
    }
    let sites = [Site::new(), Site::new()];
    let records = sites
        .iter()
        .flat_map(|site| [("server", site.peer), ("client", site.client.port)]);
    serve_names(
        records
            .map(|(kind, port)| (format!("_etcd-{kind}-blue._tcp.lab.example"), port))
            .collect(),
    );
    let flags = "--discovery-srv=lab.example --discovery-srv-name=blue";
    let members = [0, 1].map(|at| {
        let own = format!(
            "{flags} --name=m{at} --initial-advertise-peer-urls=http://{HOST}:{}",
            sites[at].peer
        );
        sites[at].spawn(SIDES[at].etcd(), &own)
    });
    let _members = members.map(Process::ready);
    for flags in [flags, "--discovery-srv=other.example"] {
        let [theirs, ours] = SIDES.map(|side| Site::new().spawn(side.etcd(), flags).failure());
        assert_eq!(ours, theirs);
    }
    for side in SIDES {
        let start = |more| {
            Process::spawn(
                side.etcd(),
                sites[0].dir.path(),
                &format!("gateway start {flags} {more}"),
            )
        };
        start("").await_log("is insecure");
        let _gateway = start("--insecure-discovery").ready();
        assert_eq!(
            crate::support::endpoint::get(&plain(23790), "/version").status,
            200
        );
    }
}
