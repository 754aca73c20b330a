//! The real metrics-server and cert-manager in a lab, installed from their own manifests.

mod built_references {
    use std::{env, fs};

    use testkit::built::reference;

    use crate::support::Home;
    use crate::support::lab::run_with;

    const LAB: &str = r#"
        lab = { id = "programs", title = "Real programs", tools = ["helm"] }
        download = [{ url = "https://example.com/files.tgz", file = "files.tgz", verbatim = true }]
        task = [{ id = "none", text = "None.", check = [{ file = "/root/none" }] }]"#;
    const UNPACK: &str = "mkdir files && curl -fsS https://example.com/files.tgz | tar -xzC files";

    /// Runs a table in a lab that has these images, and the program's manifests in `files`.
    fn run(program: &str, images: &[&str], table: &str) {
        let home = Home::new();
        for image in images {
            let archive = reference(&format!("programs/{image}.tar"));
            let mut load = home.command(["image", "load"]);
            load.arg(archive).assert().success();
        }
        let lab = home.path().join("programs");
        fs::create_dir(&lab).unwrap();
        fs::write(lab.join("lab.toml"), LAB).unwrap();
        let files = reference(&format!("programs/{program}.tgz"));
        fs::copy(files, lab.join("files.tgz")).unwrap();

        let helm = testkit::reference("helm4/helm").with_file_name("");
        let path = format!("{}:{}", helm.display(), env::var("PATH").unwrap());
        let mut start = home.kubedrill(["start", "--discard"]);
        start.arg(lab).env("PATH", path);
        run_with(&mut start, &format!("{UNPACK}\n{table}"));
    }

    #[test]
    #[ignore = "needs `.ci/program-references`"]
    fn metrics_server_feeds_an_autoscaler() {
        let table = include_str!("programs/metrics-server.rows");
        run("metrics-server", &["metrics-server"], table);
    }

    #[test]
    #[ignore = "needs `.ci/program-references`"]
    fn cert_manager_issues_certificates() {
        let images = [
            "cert-manager-cainjector",
            "cert-manager-controller",
            "cert-manager-webhook",
        ];
        let table = include_str!("programs/cert-manager.rows");
        run("cert-manager", &images, table);
    }
}
