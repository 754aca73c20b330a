//! The add-ons `ingress-nginx` and `gateway` in a lab. The details of their translation are tested
//! in `src/addons/ingress/tests`.

use crate::support::{Home, SHELL_WAITS};

#[test]
fn an_ingress_and_a_gateway_route_traffic() {
    let home = Home::new();
    let lab = home.bare_lab("workers = 0\naddons = [\"ingress-nginx\", \"gateway\"]");
    let pair = rcgen::generate_simple_self_signed(["shop.test".to_owned()]).unwrap();
    let script = format!(
        "{SHELL_WAITS}echo '{}' >tls.crt\necho '{}' >tls.key\n{}",
        pair.cert.pem(),
        pair.signing_key.serialize_pem(),
        include_str!("ingress_gateway/traffic.sh"),
    );
    let mut start = home.command(["start", "--discard"]);
    let output = start.arg(lab).write_stdin(script).output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(
        text.contains("all answered") && !text.contains("NEVER: "),
        "{text}"
    );
}

mod built_references {
    use std::fs::{self, File};
    use std::process::Command;

    use regex_lite::Regex;
    use testkit::built::reference;

    use crate::support::Home;

    /// Packs the program `$0` as `docker save` would. It also stands in for the suite's CoreDNS,
    /// which must be ready, but which only UDPRoute tests use.
    const PACK_IMAGE: &str = r#"
        tar -cf layer.tar -C "${0%/*}" echo-basic
        echo '{"os": "linux", "architecture": "'$(dpkg --print-architecture)'",
          "config": {"Entrypoint": ["/echo-basic"]},
          "rootfs": {"type": "layers", "diff_ids": ["sha256:'$(sha256sum layer.tar | cut -c-64)'"]}}' >config.json
        echo '[{"Config": "config.json", "Layers": ["layer.tar"], "RepoTags": [
          "registry.k8s.io/gateway-api/echo-basic:v1.5.1",
          "registry.k8s.io/gateway-api/echo-basic:v1.6.0-dev.3",
          "registry.k8s.io/coredns/coredns:v1.12.2"]}]' >manifest.json
        tar -cf image.tar layer.tar config.json manifest.json"#;

    /// `--etcdutl` brings the suite onto the node under that name. It reads the extended features
    /// to test from the GatewayClass.
    const RUN_SUITE: &str = "etcdutl -test.run '^TestConformance$' -test.v -test.timeout 20m \
        -gateway-class nginx -conformance-profiles GATEWAY-HTTP -cleanup-base-resources=false \
        -organization kubedrill -project kubedrill -url https://example.com -version 0 -contact none \
        -report-output /tmp/report.yaml\n";

    #[test]
    #[ignore = "needs the Gateway API conformance suite"]
    fn the_gateway_api_conformance_suite_passes() {
        let home = Home::new();
        let mut pack = Command::new("sh");
        pack.args(["-ec", PACK_IMAGE])
            .arg(reference("gateway-api/echo-basic"));
        assert!(pack.current_dir(home.path()).status().unwrap().success());
        home.command(["image", "load"])
            .arg(home.path().join("image.tar"))
            .assert()
            .success();

        let script = home.path().join("script");
        fs::write(&script, RUN_SUITE).unwrap();
        let mut start = home.kubedrill(["start", "--discard", "--etcdutl"]);
        start.arg(reference("gateway-api/conformance"));
        start.arg(home.bare_lab("workers = 1\naddons = [\"gateway\", \"load-balancer\"]"));
        let output = start.stdin(File::open(script).unwrap()).output().unwrap();
        let log = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        println!("{log}");

        let verdict = Regex::new(r"--- (\w+): TestConformance/(\w+) ").unwrap();
        let mut actual = Vec::from_iter(
            verdict
                .captures_iter(&log)
                .map(|found| format!("{} {}", &found[1], &found[2])),
        );
        let lines = include_str!("ingress_gateway/conformance.txt").lines();
        let mut expected =
            Vec::from_iter(lines.filter(|line| !line.is_empty() && !line.starts_with('#')));
        actual.sort();
        expected.sort_unstable();
        assert_eq!(actual, expected);
        assert!(log.contains("Core tests succeeded"));
    }
}
