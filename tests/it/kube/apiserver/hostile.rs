//! Hostile requests get a `Status`, within bounded CPU time and memory.

use crate::support::apiserver::{Request, Server, Setup};
use crate::support::side::Side;

const MAPS: &str = "/api/v1/namespaces/default/configmaps";
const MAP: &str = "/api/v1/namespaces/default/configmaps/a?fieldManager=m";
const TEMPLATES: &str = "/api/v1/namespaces/default/podtemplates";

/// For each request.
const MAX_CPU_SECONDS: u64 = if cfg!(debug_assertions) { 20 } else { 3 };
const MAX_RESIDENT_MIB: u64 = 300;

/// A request, and a part of the message that refuses it.
type Case = (Request, &'static str);

/// `pattern` with each number in place of `#`, and the next one in place of `@`.
fn numbered(count: usize, pattern: &str, separator: &str) -> String {
    let item = |n: usize| {
        pattern
            .replace('#', &n.to_string())
            .replace('@', &(n + 1).to_string())
    };
    Vec::from_iter((0..count).map(item)).join(separator)
}

fn nested(depth: usize, inside: &str) -> String {
    "[".repeat(depth) + inside + &"]".repeat(depth)
}

fn post(path: &str, media_type: &str, body: impl Into<Vec<u8>>) -> Request {
    let mut request = Request::new("POST", path, body);
    request
        .headers
        .push(("content-type".into(), format!("application/{media_type}")));
    request
}

fn json_cases() -> Vec<Case> {
    let map = |body: String| post(MAPS, "json", body);
    let labels = |count, label| {
        map(format!(
            r#"{{"metadata":{{"name":"b","labels":{{{}}}}}}}"#,
            numbered(count, label, ",")
        ))
    };
    let containers = |count| {
        let items = numbered(count, r#"{"name":"c#"}"#, ",");
        post(
            TEMPLATES,
            "json",
            format!(r#"{{"template":{{"spec":{{"containers":[{items}]}}}}}}"#),
        )
    };
    let unknown = format!("{{{}}}", numbered(90_000, r#""k#":0"#, ","));
    vec![
        (map(" ".repeat(32 << 20)), "limit is 3145728"),
        (map(nested(1_000_000, "")), "exceeded max depth"),
        (
            map(nested(1, &r#"{"":0},"#.repeat(400_000))),
            "too many values",
        ),
        (labels(1_000_000, r#""k#":"""#), "limit is 3145728"),
        (labels(200_000, r#""k#":"""#), "too many values"),
        (labels(90_000, r#""a-valid-label-#":"""#), "larger than max"),
        (
            labels(90_000, r#""-#":"-""#),
            "metadata.labels: Invalid value",
        ),
        (map(unknown), "name or generateName is required"),
        (containers(40_000), "list items"),
        (containers(9_000), "image: Required value"),
    ]
}

fn yaml_cases() -> Vec<Case> {
    let chain = |count, line: &str| format!("a0: &a0 x\n{}", numbered(count, line, "\n"));
    let indented = format!(
        "{}# comment\na:\n b: \"\n{}\"",
        " ".repeat(100_000),
        "x\n".repeat(100_000)
    );
    let bombs = [
        (
            chain(30, "a@: &a@ [*a#,*a#,*a#,*a#,*a#]"),
            "excessive aliasing",
        ),
        (chain(30, "a@: &a@ {a: *a#, b: *a#}"), "excessive aliasing"),
        (
            chain(1000, &format!("a@: &a@ {}", nested(90, "*a#"))),
            "excessive aliasing",
        ),
        (
            format!(
                "a: &a {}\nb: [{}]",
                "x".repeat(100_000),
                "*a,".repeat(90_000)
            ),
            "excessive aliasing",
        ),
        (nested(100_000, ""), "yaml: "),
        ("- ".repeat(100_000), "yaml: "),
        (format!("a: {}", nested(200, "")), "levels of nesting"),
        (nested(1, &"{a},".repeat(700_000)), "too many values"),
        (indented, "yaml: "),
    ];
    let apply = (Request::new("APPLY", MAP, bombs[0].0.clone()), bombs[0].1);
    let posts = bombs.map(|(body, message)| (post(MAPS, "yaml", body), message));
    posts.into_iter().chain([apply]).collect()
}

fn protobuf_cases() -> Vec<Case> {
    let field = |number: u8, content: &[u8]| {
        let mut bytes = vec![number << 3 | 2];
        prost::encode_length_delimiter(content.len(), &mut bytes).expect("room");
        [&bytes, content].concat()
    };
    let template = |content: &[u8]| {
        let kind = [field(1, b"v1"), field(2, b"PodTemplate")].concat();
        let body = [b"k8s\0".to_vec(), field(1, &kind), field(2, content)].concat();
        post(TEMPLATES, "vnd.kubernetes.protobuf", body)
    };
    let containers = field(2, &field(1, b"c")).repeat(600_000);
    let deep = (0..5000).fold(Vec::new(), |inner, _| field(2, &inner));
    vec![
        (
            template(&field(2, &field(2, &containers))),
            "too many values",
        ),
        (template(&deep), "is invalid"),
        (template(&[0x0b].repeat(1_000_000)), "proto: "),
        (
            template(b"\x0a\xff\xff\xff\xff\xff\xff\xff\xff\x7f"),
            "proto: ",
        ),
    ]
}

fn patch_cases() -> Vec<Case> {
    let patch = |count, operation: &str| {
        Request::new(
            "JSONPATCH",
            MAP,
            nested(1, &numbered(count, operation, ",")),
        )
    };
    let deepen = r#"{"op":"add","path":"/x","value":{}},{"op":"move","from":"/metadata","path":"/x/x"},
        {"op":"move","from":"/x","path":"/metadata"}"#;
    let owners = numbered(9000, r#"{"uid":"u#"}"#, ",");
    let owners = format!(
        r#"{{"apiVersion":"v1","kind":"ConfigMap","metadata":{{"name":"a","ownerReferences":[{owners}]}}}}"#
    );
    vec![
        (
            patch(
                100,
                r#"{"op":"copy","from":"/metadata","path":"/metadata/k#"}"#,
            ),
            "rejected our request",
        ),
        (patch(3000, deepen), "rejected our request"),
        (
            patch(10_001, r#"{"op":"test","path":"/x"}"#),
            "is 10000, got 10001",
        ),
        (Request::new("STRATEGIC", MAP, owners.clone()), "is invalid"),
        (Request::new("APPLY", MAP, owners), "is invalid"),
    ]
}

/// Small requests that could take quadratic time or memory, or worse.
fn amplifying_cases(server: &Server) -> Vec<Case> {
    const PODS: &str = "/api/v1/namespaces/default/pods";
    const RBAC: &str = "/apis/rbac.authorization.k8s.io/v1/namespaces/default";
    let list = |field: &str, count, item| format!("{field}: [{}]", numbered(count, item, ","));
    let object = |path: &str, fields: &str| {
        post(path, "yaml", format!("{{metadata: {{name: b}}, {fields}}}"))
    };
    let pod = |path: &str, fields: &str| {
        object(
            path,
            &format!("spec: {{containers: [{{name: c, image: i, {fields}}}]}}"),
        )
    };
    let ports = list("ports", 3000, "{name: old#, containerPort: @}");
    let binding = "roleRef: {kind: ClusterRole, name: system:aggregate-to-admin}, subjects: [{kind: User, name: ann}]";
    for request in [
        post(
            "/api/v1/namespaces/default/serviceaccounts",
            "yaml",
            "metadata: {name: default}",
        ),
        object(&format!("{RBAC}/rolebindings"), binding),
        pod(PODS, &ports),
    ] {
        assert_eq!(server.send(&request).status, 201, "{}", request.path);
    }
    let mut update = pod(&format!("{PODS}/b"), &ports.replace("old", "new"));
    update.method = "PUT".into();
    let rule =
        ["apiGroups", "resources", "resourceNames", "verbs"].map(|field| list(field, 40, "a#"));
    let mut role = object(
        &format!("{RBAC}/roles"),
        &format!("rules: [{{{}}}]", rule.join(",")),
    );
    role.user = "ann".into();
    let owners = list("ownerReferences", 2000, "{uid: u#, controller: true}");
    let mounts = [
        list("volumeMounts", 4500, "{name: a, mountPath: a#}"),
        list("volumeDevices", 4500, "{name: b, devicePath: b#}"),
    ];
    let spread = list("topologySpreadConstraints", 9000, "{topologyKey: a#}");
    vec![
        (role, "too many RBAC permissions"),
        (update, "too large to show"),
        (
            post(MAPS, "yaml", format!("metadata: {{{owners}}}")),
            "Only one reference",
        ),
        (pod(PODS, &mounts.join(",")), "Not found"),
        (object(PODS, &format!("spec: {{{spread}}}")), "maxSkew"),
    ]
}

/// The CPU time in hundredths of a second, and the peak resident size in MiB.
fn usage(server: &Server) -> (u64, u64) {
    let words = |file: &str, after: &str| -> Vec<u64> {
        let text = std::fs::read_to_string(format!("/proc/{}/{file}", server.process.pid()))
            .expect("a process");
        let words = text.split_once(after).expect(after).1.split_whitespace();
        words.map(|word| word.parse().unwrap_or(0)).collect()
    };
    (
        words("stat", ")")[11..13].iter().sum(),
        words("status", "VmHWM:")[0] / 1024,
    )
}

#[test]
fn hostile_requests_are_refused_within_bounds() {
    let server = Server::start(Side::Ours, &Setup::default());
    let created = server.send(&post(MAPS, "json", r#"{"metadata":{"name":"a"}}"#));
    assert_eq!(created.status, 201);
    let (mut report, mut passed) = (String::new(), true);
    for (request, expected) in [
        json_cases(),
        yaml_cases(),
        protobuf_cases(),
        patch_cases(),
        amplifying_cases(&server),
    ]
    .into_iter()
    .flatten()
    {
        let before = usage(&server).0;
        let status = server.send(&request).json();
        let (ticks, mib) = usage(&server);
        let (ms, message) = (
            (ticks - before) * 10,
            kube_api::object::text(&status, "message"),
        );
        let ok = status["kind"] == "Status"
            && message.contains(expected)
            && ms < MAX_CPU_SECONDS * 1000
            && mib < MAX_RESIDENT_MIB;
        report += &format!("{ok}: {ms} ms, {mib} MiB, {expected:?} in {message:.150}\n");
        passed &= ok;
    }
    println!("{report}");
    assert!(passed);
    let slow = Request::new(
        "GET",
        &format!("{MAP}&resourceVersion=999999&timeout=10ms"),
        "",
    );
    assert_eq!(
        server.send(&slow).json()["message"],
        "Timeout: request did not complete within the allotted timeout"
    );
    assert_eq!(
        server.send(&Request::new("GET", MAP, "")).json(),
        created.json()
    );
}
