//! Recognises shell commands without side effects, for `verify --incomplete`.

const READS: &str = "it only looks";
const WAITS: &str = "it only waits";

/// Programs that change nothing, whatever their arguments.
const LOOKING: &[&str] = &[
    "[",
    "awk",
    "break",
    "cat",
    "column",
    "continue",
    "cut",
    "date",
    "df",
    "diff",
    "du",
    "echo",
    "egrep",
    "false",
    "file",
    "grep",
    "head",
    "hostname",
    "id",
    "journalctl",
    "ls",
    "od",
    "paste",
    "pgrep",
    "printf",
    "ps",
    "seq",
    "sha256sum",
    "sort",
    "ss",
    "stat",
    "tail",
    "test",
    "tr",
    "true",
    "uniq",
    "wc",
    "which",
];

/// Bash keywords that precede a command or stand alone.
const KEYWORDS: &[&str] = &[
    "!", "do", "done", "elif", "else", "fi", "if", "then", "time", "until", "while", "{", "}",
];

/// Why omitting `command` can't affect the grade: it only looks, or it only waits. `None` if any
/// part of it may have side effects, including in a loop, in a pipeline or over ssh.
pub(crate) fn read_only_reason(command: &str) -> Option<&'static str> {
    match classify_parts(&crate::script::eventually::as_loops(command))? {
        Part::Nothing => None,
        Part::Looks => Some(READS),
        Part::Waits => Some(WAITS),
    }
}

/// The highest [`Part`] among the simple commands; `None` if one may have side effects.
fn classify_parts(command: &str) -> Option<Part> {
    let mut most = Part::Nothing;
    for piece in pieces(command) {
        most = most.max(classify_piece(&piece)?);
    }
    Some(most)
}

/// Kinds of commands without side effects, in ascending order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    /// Only bash keywords.
    Nothing,
    Looks,
    Waits,
}

/// One of the simple commands that a command is made of.
#[derive(Default)]
struct Piece {
    text: String,
    /// The unquoted part of `text`.
    bare: String,
}

impl Piece {
    /// Whether it writes anywhere but to `/dev/null`.
    fn writes_a_file(&self) -> bool {
        self.bare
            .replace("2>/dev/null", "")
            .replace("> /dev/null", "")
            .replace(">/dev/null", "")
            .contains('>')
    }
}

/// Splits a command into simple commands. A command substitution is a separate piece, and so is the
/// text after it.
fn pieces(command: &str) -> Vec<Piece> {
    let command = command.replace("2>&1", "").replace("\\\n", " ");
    let mut pieces = vec![Piece::default()];
    // For each open substitution, the quote that encloses it.
    let mut quotes = Vec::new();
    let (mut quote, mut before) = (None, ' ');
    for letter in command.chars() {
        let ends = match (quote, letter) {
            (None, '\'' | '"') if before != '\\' => {
                quote = Some(letter);
                false
            }
            (Some(open), _) if open == letter && (open == '\'' || before != '\\') => {
                quote = None;
                false
            }
            (None, '(') => {
                quotes.push(None);
                true
            }
            // A substitution within double quotes runs as well.
            (Some('"'), '(') if before == '$' => {
                quotes.push(quote.take());
                true
            }
            (None, ')') => {
                // A `case` pattern has no opening parenthesis.
                quote = quotes.pop().flatten();
                true
            }
            (None, ';' | '|' | '&' | '\n') => true,
            _ => false,
        };
        before = letter;
        if ends {
            pieces.push(Piece::default());
        } else if let Some(piece) = pieces.last_mut() {
            piece.text.push(letter);
            if quote.is_none() {
                piece.bare.push(letter);
            }
        }
    }
    pieces
}

/// Classifies a simple command; `None` if it may have side effects.
fn classify_piece(piece: &Piece) -> Option<Part> {
    if piece.writes_a_file() {
        return None;
    }
    let mut words: &[&str] = &piece.text.split_whitespace().collect::<Vec<_>>();
    while let [first, rest @ ..] = words {
        if !KEYWORDS.contains(first) {
            break;
        }
        words = rest;
    }
    if let [first, ..] = words
        && matches!(*first, "for" | "case" | "in" | "esac")
    {
        return Some(Part::Nothing);
    }
    let is_prefix = |word: &&&str| matches!(**word, "sudo" | "-i" | "-E") || word.contains('=');
    let prefixes = words.iter().take_while(is_prefix).count();
    if prefixes > 0 && prefixes == words.len() {
        // An assignment, which later commands may depend on.
        return None;
    }
    let [first, rest @ ..] = &words[prefixes..] else {
        return Some(Part::Nothing);
    };
    if let ["ssh", "-n", _node, ..] = &words[prefixes..] {
        return classify_ssh(&piece.text);
    }
    // What is left of a quoted substitution.
    if first
        .chars()
        .all(|letter| matches!(letter, '"' | '\'' | '$'))
    {
        return Some(Part::Nothing);
    }
    classify_program(first, rest)
}

/// Classifies the remote command of `ssh -n NODE COMMAND`.
fn classify_ssh(part: &str) -> Option<Part> {
    let at_node = part.split_once("-n")?.1.trim_start();
    let there = at_node.split_once(char::is_whitespace)?.1.trim();
    match classify_parts(there.trim_matches(['"', '\'']))? {
        // No recognisable command, so assume side effects.
        Part::Nothing => None,
        more => Some(more),
    }
}

/// For each program, the flags whose value is a separate argument. Other flags use `=` or follow
/// the subcommand.
const WITH_VALUE: &[(&str, &[&str])] = &[
    (
        "kubectl",
        &[
            "-n",
            "--namespace",
            "-s",
            "--server",
            "-v",
            "--as",
            "--as-group",
            "--cache-dir",
            "--certificate-authority",
            "--client-certificate",
            "--client-key",
            "--cluster",
            "--context",
            "--kubeconfig",
            "--request-timeout",
            "--token",
            "--user",
            "-l",
            "-o",
            "-f",
            "-c",
        ],
    ),
    (
        "etcdctl",
        &[
            "--endpoints",
            "--cacert",
            "--cert",
            "--key",
            "--user",
            "--password",
            "-w",
            "--write-out",
            "--command-timeout",
            "--dial-timeout",
        ],
    ),
    ("systemctl", &["-H", "-M", "-p", "-t", "-n", "-o"]),
    ("crictl", &["-r", "-i", "-c", "-t"]),
    ("kubeadm", &["--kubeconfig", "--rootfs", "-v"]),
];

/// The positional arguments, starting with the subcommand.
fn verbs<'a>(program: &str, rest: &[&'a str]) -> Vec<&'a str> {
    let known = WITH_VALUE.iter().find(|(name, _)| *name == program);
    let with_value = known.map_or(&[][..], |(_, flags)| flags);
    let (mut verbs, mut words) = (Vec::new(), rest.iter());
    while let Some(word) = words.next() {
        if with_value.contains(word) {
            words.next();
        } else if !word.starts_with('-') {
            verbs.push(*word);
        }
    }
    verbs
}

fn classify_program(first: &str, rest: &[&str]) -> Option<Part> {
    let has = |flags: &[&str]| rest.iter().any(|word| flags.contains(word));
    let looks = match first {
        "sleep" => return Some(Part::Waits),
        "kubectl" | "k" => return classify_kubectl(rest),
        // Labs with several members wrap etcdctl in a shell function named `etcd`.
        "etcd" | "etcdctl" | "etcdutl" => {
            let verbs = verbs("etcdctl", rest);
            match verbs[..] {
                ["get" | "version" | "watch", ..] => true,
                ["endpoint", "status" | "health" | "hashkv", ..] => true,
                ["member" | "alarm" | "lease" | "user" | "role", "list", ..] => true,
                ["user" | "role", "get", ..] | ["lease", "timetolive", ..] => true,
                ["snapshot" | "auth", "status", ..] => true,
                [] => has(&["--version", "--help", "-h"]),
                _ => false,
            }
        }
        "systemctl" => matches!(
            verbs("systemctl", rest)[..],
            [] | [
                "status"
                    | "show"
                    | "is-active"
                    | "is-enabled"
                    | "is-failed"
                    | "cat"
                    | "list-units"
                    | "list-unit-files"
                    | "list-timers"
                    | "list-dependencies",
                ..
            ]
        ),
        "crictl" => matches!(
            verbs("crictl", rest)[..],
            [
                "ps" | "pods"
                    | "logs"
                    | "inspect"
                    | "inspectp"
                    | "images"
                    | "info"
                    | "stats"
                    | "version",
                ..
            ]
        ),
        "openssl" => match rest.first() {
            Some(&("s_client" | "verify" | "version")) => true,
            Some(&("x509" | "req" | "crl" | "rsa" | "ec" | "pkey")) => {
                has(&["-noout"]) && !has(&["-out"])
            }
            _ => false,
        },
        "kubeadm" => matches!(
            verbs("kubeadm", rest)[..],
            ["version", ..]
                | ["certs", "check-expiration", ..]
                | ["token", "list", ..]
                | ["config", "print", ..]
                | ["config", "images", "list", ..]
        ),
        "sed" => !rest.iter().any(|word| {
            let short = word.starts_with('-') && !word.starts_with("--");
            (short && word.contains('i')) || word.starts_with("--in-place")
        }),
        other => LOOKING.contains(&other),
    };
    looks.then_some(Part::Looks)
}

fn classify_kubectl(rest: &[&str]) -> Option<Part> {
    // A dry run changes nothing.
    if rest
        .iter()
        .any(|word| matches!(*word, "--dry-run=client" | "--dry-run=server"))
    {
        return Some(Part::Looks);
    }
    Some(match verbs("kubectl", rest)[..] {
        ["wait", ..] | ["rollout", "status", ..] => Part::Waits,
        [
            "get" | "describe" | "logs" | "version" | "cluster-info" | "top" | "explain" | "diff",
            ..,
        ]
        | ["events" | "api-resources" | "api-versions", ..]
        | ["rollout", "history", ..]
        | ["auth", "can-i" | "whoami", ..]
        | [
            "config",
            "view" | "current-context" | "get-contexts" | "get-clusters" | "get-users",
            ..,
        ] => Part::Looks,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_only_and_waiting_commands_are_recognised() {
        let looks = Some(READS);
        let waits = Some(WAITS);
        for (command, expected) in [
            ("kubectl get deploy before", looks),
            ("sudo etcdctl --write-out=table snapshot status /a", looks),
            ("ETCDCTL_API=3 etcdctl --cert=a member list", looks),
            ("export ETCDCTL_API=3", None),
            ("old=$(pgrep -x etcd)", None),
            ("kubectl get pods 2>&1 >/dev/null", looks),
            ("kubectl get pods -o json | grep -c '\"a\": 1 > 0'", looks),
            ("kubectl get a -o json | kubectl replace -f -", None),
            ("etcdctl member remove \"$(etcdctl member list)\"", None),
            ("etcdctl member remove $(etcdctl member list)", None),
            ("[ -e /a ] && rm /a", None),
            ("[ -e /a ] && ls /a", looks),
            ("ssh -n $node systemctl status etcd", looks),
            ("ssh -n node01 systemctl restart etcd", None),
            ("ssh -n $node \"ls; rm a\"", None),
            ("ssh -n $node \"ls; cat a\"", looks),
            ("etcd --endpoints=$all endpoint status", looks),
            ("etcd --version", looks),
            ("systemctl list-timers", looks),
            ("openssl verify -CAfile a b", looks),
            ("kubectl wait --for=condition=Available deploy/a", waits),
            (
                "for i in $(seq 3); do kubectl get a && break; sleep 1; done",
                waits,
            ),
            (
                "for i in $(seq 3); do etcdctl member promote 1 && break; sleep 1; done",
                None,
            ),
            ("until etcdctl endpoint health; do sleep 1; done", waits),
            ("kubectl get pods > /root/pods", None),
            ("echo \"$(kubectl get pods)\" > /root/pods", None),
            ("echo \"$(grep \"a > b\" c)\"", looks),
            ("grep \"a(b) > c\" d", looks),
            ("grep \"\\\" > c\" d", looks),
            ("case $a in b) ls;; c) ls > d;; esac", None),
            ("case $a in b) ls;; esac", looks),
            ("etcdctl member list | tee /root/members", None),
            ("etcdctl snapshot save /a", None),
            // Only the subcommand counts, not an argument that looks like one.
            ("kubectl rollout undo deploy/a", None),
            ("kubectl rollout status deploy/a", waits),
            ("kubectl -n kube-system rollout history deploy/a", looks),
            ("kubectl create ns logs", None),
            ("kubectl -n logs get pods", looks),
            ("kubectl --context get delete pod a", None),
            ("kubectl delete pod wait", None),
            ("kubectl run get --image=nginx", None),
            (
                "kubectl run a --image=nginx --dry-run=client -o yaml",
                looks,
            ),
            ("kubectl config use-context view", None),
            ("kubectl config view --minify", looks),
            ("kubectl auth can-i delete pods", looks),
            ("kubectl auth reconcile -f can-i", None),
            ("etcdctl put get status", None),
            ("etcdctl --endpoints a --cert get del status", None),
            ("etcdctl -w table endpoint status", looks),
            ("etcdctl user add list", None),
            ("systemctl restart status", None),
            ("systemctl --no-pager status", looks),
            ("crictl rm logs", None),
            ("openssl req -new -key a -out b -noout", None),
            ("openssl x509 -in a -noout -enddate", looks),
            ("kubeadm certs renew check-expiration", None),
            ("sed -ri s/a/b/ c", None),
            ("sed -n --in-place p c", None),
            ("for i in 1 2; do kubectl delete pod $i; done", None),
            ("kubectl delete deploy before", None),
            ("sed -n 1p a", looks),
            ("sed -i 1d a", None),
            ("mv a b", None),
            ("eventually 'kubectl get pods | grep \"a > b\"'", waits),
            ("eventually 'etcdctl member promote 1'", None),
            ("eventually 'kubectl logs a > /root/log'", None),
        ] {
            assert_eq!(read_only_reason(command), expected, "{command}");
        }
    }
}
