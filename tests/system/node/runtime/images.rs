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
    ("registry.k8s.io/nginx-slim:0.24", "get 80", "Welcome"),
    (
        "nginxinc/nginx-unprivileged",
        "id -u; get 8080",
        "101\nHTTP/1.1 200",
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

/// Prints where two proxies redirect to.
const REDIRECTS: &str = r#"echo 'server { listen 83; location /x { return 302 /x; }
  location /off { proxy_pass http://127.0.0.1:83/x; proxy_redirect off; }
  location /to { proxy_pass http://127.0.0.1:83/x; proxy_redirect http://127.0.0.1:83/ http://b/; }
}' >/etc/nginx/conf.d/default.conf
nginx && curl -so /dev/null -o /dev/null -w '%{redirect_url} ' localhost:83/off localhost:83/to"#;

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
            let script = format!("{GET}; {script}");
            let shell = if line.contains("alpine") {
                "sh"
            } else {
                "bash"
            };
            await_output(expected, &|| match cri
                .try_exec(&id, &[shell, "-c", &script], 0)
                .expect("exec")
            {
                output if output.contains(expected) => (*expected).into(),
                output => output + &cri.log(&id),
            });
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
                "postgres:16",
                &["--version"],
                "Completed 0",
                "(PostgreSQL) 16.10",
            ),
            (
                "mariadb:11.4",
                &["mariadbd", "-V"],
                "Completed 0",
                "Ver 11.4.8",
            ),
            (
                "redis:7",
                &["redis-cli", "--version"],
                "Completed 0",
                "redis-cli 7.4.6",
            ),
            (
                "perl:5.34.0",
                &["perl", "-e", "print 6 * 7"],
                "Completed 0",
                "42",
            ),
            (
                "mirror.gcr.io/library/busybox",
                &["sh", "-c", "[[ -e /usr/bin/bash ]] || echo no bash"],
                "Completed 0",
                "no bash",
            ),
            (
                "busybox:1.35",
                &[
                    "sh",
                    "-c",
                    "command -v curl python3 perl getent || /bin/echo 6 | awk '{ print $1 * 7 }'",
                ],
                "Completed 0",
                "42",
            ),
            (
                "alpine:3.20",
                &[
                    "sh",
                    "-c",
                    "command -v curl perl dash telnet apt || getent passwd 0",
                ],
                "Completed 0",
                "root:x:0:0",
            ),
            (
                "alpine:3.21",
                &[
                    "sh",
                    "-c",
                    "apk add --no-cache bash curl && bash -c 'curl -sS 127.0.0.1:1'",
                ],
                "Error 7",
                "curl: (7)",
            ),
            (
                "busybox:1.34",
                &["sysctl", "vm.max_map_count"],
                "Completed 0",
                "vm.max_map_count = ",
            ),
            // A distroless image has none of the host's programs.
            (
                "rancher/kubectl",
                &["get", "pods", "--kubeconfig=/usr/sbin/nologin"],
                "Error 1",
                "no such file",
            ),
            ("bash:5", &["-c", "echo {1..3}"], "Completed 0", "1 2 3"),
            (
                "registry.k8s.io/e2e-test-images/agnhost:2.39",
                &["porter"],
                "Error 1",
                "porter is not supported",
            ),
            (
                "busybox:1.36",
                &["telnet", "127.0.0.1", "1"],
                "Error 1",
                "can't connect to remote host (127.0.0.1)",
            ),
            (
                "busybox:1.37",
                &[
                    "sh",
                    "-c",
                    "httpd -p 81 && telnet 127.0.0.1 81 < <(printf 'GET / HTTP/1.0\\r\\n\\r\\n'; sleep 99)",
                ],
                "Error 1",
                "closed by foreign host",
            ),
            (
                "nginx",
                &["sh", "-c", REDIRECTS],
                "Completed 0",
                "http://127.0.0.1:83/x http://b/x",
            ),
            (
                "ubuntu",
                &[
                    "sh",
                    "-c",
                    "apt update && apt-get install -y dnsutils && type dig && apt install emacs",
                ],
                "Error 127",
                "apt: emacs: not available in kubedrill's built-in ubuntu",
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
