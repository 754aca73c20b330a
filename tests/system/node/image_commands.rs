//! `kubedrill image`.

use predicates::str::contains;
use testkit::{ensure, eventually};

use crate::support::{Home, Running};

#[test]
fn images_are_loaded_listed_and_removed_around_a_killed_load() {
    let files =
        testkit::archived_directory("image-archives", &|_| panic!("the image crate records it"));
    let name = if cfg!(target_arch = "aarch64") {
        "docker-arm64"
    } else {
        "docker-amd64"
    };
    let (home, archive) = (Home::new(), std::fs::read(files.path().join(name)).unwrap());
    let image = |args: &str| home.command(["image"].into_iter().chain(args.split(' ')));
    let count = |dir| {
        home.path()
            .join("images")
            .join(dir)
            .read_dir()
            .map_or(0, Iterator::count)
    };

    // It holds the store's lock while it waits for its input.
    let stalled = Running::start(&mut home.kubedrill(["image", "load", "-"]));
    eventually("the load to start", || {
        ensure(home.path().join("images/ingest").exists(), stalled.output())
    });
    image("load -")
        .write_stdin(archive)
        .assert()
        .success()
        .stdout(contains("Loaded docker.io/library/web:1"));
    drop(stalled);

    image("rm web:1 typo")
        .assert()
        .code(2)
        .stderr(contains("no such image: typo"));
    image("list")
        .assert()
        .success()
        .stdout(contains("docker.io/library/web:1"));
    image("rm web:1").assert().success();
    assert_eq!([count("blobs/sha256"), count("ingest")], [0, 0]);
    image("pull Web")
        .assert()
        .code(2)
        .stderr(contains("lowercase"));
    image("pull 127.0.0.1:1/web")
        .assert()
        .code(5)
        .stderr(contains("refused"));
    image("list --built-in")
        .assert()
        .success()
        .stdout(contains("hashicorp/http-echo"));
}

mod built_references {
    use std::process::Command;

    use crate::support::{Home, SHELL_WAITS, program, run};

    #[test]
    #[ignore = "needs root, `uidmap` and `.ci/image-references`"]
    fn debians_programs_are_pulled_and_run_with_each_kind_of_user_map() {
        // The last column is the user of nginx's workers.
        for (user, range, worker) in [
            ("0", "", 101),
            ("65534", "nobody:200000:65536", 101),
            ("65534", "", 0),
        ] {
            let home = Home::new();
            home.bare_lab("workers = 0");
            let mut command = Command::new("unshare");
            command
                .args([
                    "--mount",
                    "--net",
                    "--pid",
                    "--mount-proc",
                    "--kill-child",
                    "bash",
                    "-c",
                    include_str!("image_commands/real.sh"),
                    "-",
                ])
                .arg(program())
                .arg(testkit::built::reference("debian/skopeo").with_file_name(""))
                .args([user, range]);
            home.set_up(&mut command);
            let ended = run(
                &mut command,
                &[SHELL_WAITS, include_str!("../../support/pods.sh")].concat(),
            );
            let expected =
                format!("BusyBox\nfrom Debian\nworker {worker}\nOK\n999\nREDIS\nleft: 0\n");
            assert!(
                ended.stdout.contains(&expected),
                "{user} {range}: {ended:?}"
            );
        }
    }
}
