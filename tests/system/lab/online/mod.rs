//! `--online`, against Debian's servers in the test's own namespaces. No public site is reached.

mod built_references {
    use std::process::Command;

    use crate::support::{Home, Running, SHELL_WAITS, program};

    /// Runs `script` after `internet.sh`.
    fn check(script: &str) {
        let (home, mut command) = (Home::new(), Command::new("unshare"));
        let all = [SHELL_WAITS, include_str!("internet.sh"), script].concat();
        command
            .args("--mount --net --pid --mount-proc --kill-child bash -c".split(' '))
            .args([&all, "-"])
            .arg(program())
            .arg(testkit::built::reference("debian/tinyproxy").with_file_name(""));
        home.set_up(&mut command);
        let ended = Running::start(&mut command).wait_while_printing();
        print!("{}{}", ended.stderr, ended.stdout);
        ended.expect(0);
    }

    #[test]
    #[ignore = "needs root and `.ci/image-references`"]
    fn real_downloads_work_through_a_proxy_and_with_the_servers_stopped() {
        check(include_str!("real.sh"));
    }

    #[test]
    #[ignore = "needs root and `.ci/image-references`"]
    fn a_hostile_lab_reaches_nothing_private_and_plants_nothing() {
        check(include_str!("hostile.sh"));
    }

    #[test]
    #[ignore = "needs root and `.ci/image-references`"]
    fn pinned_downloads_are_fetched_once_and_graded_offline() {
        check(include_str!("pins.sh"));
    }

    /// `--nocapture` shows the figures.
    #[test]
    #[ignore = "needs root and `.ci/image-references`"]
    fn a_gigabyte_takes_little_memory() {
        check(include_str!("large.sh"));
    }
}
