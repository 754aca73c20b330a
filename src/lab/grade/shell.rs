//! The shell in which a probe's command runs: its functions and its kubeconfig.

use std::{collections::BTreeMap, net::Ipv4Addr};

use sandbox::Exec;
use serde_json::json;

/// Reads the script from standard input. In an argument or a file, a link on the node could lead a
/// check to it, and the check's message would quote it. The script ends with NUL, so that one that was
/// cut short never runs.
pub(crate) const READER: &str =
    r#"IFS= read -rd '' || exit 125; exec </dev/null; eval "unset REPLY; $REPLY""#;

/// `on_node PROGRAM ARGUMENT…` runs a program inside the node, which sees only these words.
const ON_NODE: &str = r#"on_node() { ssh root@127.0.0.1 "$(printf '%q ' "$@")"; }; "#;

/// Quotes `word` for bash.
pub fn quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// The input for [`READER`] that runs `exec`. What it adds takes no line, so that bash's messages have
/// the script's own line numbers.
pub(crate) fn script(exec: &Exec, kubeconfig: Option<&str>) -> String {
    let mut script = ON_NODE.to_owned();
    if let Some(text) = kubeconfig {
        script += &format!("mkdir ~/.kube; echo {} >~/.kube/config; ", quote(text));
    }
    let script = match &exec.argv[..] {
        [program, flag, text] if program == "bash" && flag == "-c" => script + text,
        words => words
            .iter()
            .fold(script, |all, word| all + &quote(word) + " "),
    };
    script + "\0"
}

/// The grader's own access to the API server at `address`. The learner's kubeconfig could lead to
/// another server, or name a program to run.
pub(crate) fn kubeconfig(certificates: &BTreeMap<String, String>, address: Ipv4Addr) -> String {
    let data = |name: &str| certificates.get(name).map(go::base64::encode);
    let config = json!({
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "grader",
        "contexts": [{"name": "grader", "context": {"cluster": "lab", "user": "grader"}}],
        "clusters": [{"name": "lab", "cluster": {
            "server": format!("https://{address}:6443"),
            "certificate-authority-data": data("api-ca.crt"),
        }}],
        "users": [{"name": "grader", "user": {
            "client-certificate-data": data("api-client.crt"),
            "client-key-data": data("api-client.key"),
        }}],
    });
    config.to_string()
}
