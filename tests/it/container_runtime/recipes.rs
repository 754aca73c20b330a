//! The built-in images, run with their own entry points.

use cri::method::*;
use cri::v1::*;

use super::node::*;

/// An image with its variables, a script to run in it, and part of that script's output.
const SERVERS: &[(&str, &str, &str)] = &[
    (
        "nginx:1.27-alpine",
        "wget -qO- -T 30 127.0.0.1",
        "Welcome to nginx!",
    ),
    (
        "hashicorp/http-echo ECHO_TEXT=hi",
        "get 5678",
        "\r\n\r\nhi\n",
    ),
    (
        "registry.k8s.io/echoserver:1.10",
        "get 8080",
        "Hostname: web",
    ),
    ("redis", "redis-cli save && ls /data", "dump.rdb"),
    (
        "mysql:8 MYSQL_ROOT_PASSWORD=a",
        "mysqladmin ping -pa",
        "mysqld is alive",
    ),
    (
        "postgres POSTGRES_PASSWORD=a",
        "pg_isready",
        "accepting connections",
    ),
    ("httpd", "get 80", "It works!"),
    ("wordpress", "get 80", "has no PHP"),
    ("registry.k8s.io/hpa-example", "get 80", "OK!"),
    (
        "mariadb MARIADB_ROOT_PASSWORD=a",
        "cat </dev/tcp/127.0.0.1/3306",
        "SQL is not supported",
    ),
];

const GET: &str =
    r"get() { { printf 'GET / HTTP/1.0\r\n\r\n' >&0; cat; } <>/dev/tcp/127.0.0.1/$1; }";

fn start(cri: &Cri, pod: &Id, line: &str, args: &[&str]) -> Id {
    let mut parts = line.split(' ');
    let name = parts.next().expect("an image");
    cri.pull(name);
    let variable = |(key, value): (&str, &str)| KeyValue {
        key: key.into(),
        value: value.into(),
    };
    let config = ContainerConfig {
        image: image(name),
        command: Vec::new(),
        args: words(args),
        envs: parts
            .filter_map(|part| part.split_once('='))
            .map(variable)
            .collect(),
        ..container(&name.replace(['/', ':'], "-"), "")
    };
    cri.run(pod, config)
}

#[test]
fn servers_answer_and_stop_on_their_signal() {
    on_a_node(|cri| {
        let pod = cri.run_pod("web");
        for (line, script, expected) in SERVERS {
            let id = start(cri, &pod, line, &[]);
            eventually(
                expected,
                &|| match cri.exec(&id, &format!("{GET}; {script}")) {
                    output if output.contains(expected) => (*expected).into(),
                    output => output + &cri.log(&id),
                },
            );
            cri.call(
                STOP_CONTAINER,
                &StopContainerRequest {
                    container_id: id.id.clone(),
                    timeout: 50,
                },
            );
            let exit = if line.contains("http-echo") {
                "Error 2"
            } else {
                "Completed 0"
            };
            assert_eq!(cri.exit(&id), exit, "{line}");
        }
    });
}

#[test]
fn commands_end_with_their_message() {
    on_a_node(|cri| {
        let pod = cri.run_pod("web");
        for (name, args, exit, message) in [
            (
                "mysql",
                &[][..],
                "Error 1",
                "password option is not specified",
            ),
            ("postgres", &[], "Error 1", "must specify POSTGRES_PASSWORD"),
            (
                "ubuntu",
                &["apt", "update"],
                "Error 127",
                "apt: not available in kubedrill's built-in ubuntu",
            ),
            (
                "alpine",
                &["nc", "-zvw9", "127.0.0.1", "1"],
                "Error 1",
                "Connection refused",
            ),
            (
                "busybox",
                &["sh", "-c", "httpd && nc -zv 127.0.0.1 80"],
                "Completed 0",
                ":80) open",
            ),
            (
                "busybox:1.28",
                &["nslookup", "a", "127.0.0.1"],
                "Error 1",
                "can't resolve 'a'",
            ),
        ] {
            let id = start(cri, &pod, name, args);
            let (ended, log) = (cri.exit(&id), cri.log(&id));
            assert!(
                ended == exit && log.contains(message),
                "{name}: {ended}: {log}"
            );
        }
    });
}
