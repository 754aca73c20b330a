use super::*;

fn rewritten(script: &str) -> (String, Vec<usize>) {
    let (mut rewriter, mut text, mut depths) = (Rewriter::default(), Vec::new(), Vec::new());
    for line in script.lines() {
        text.extend(rewriter.line(line.as_bytes()));
        depths.push(rewriter.shells.len());
    }
    text.extend(rewriter.finish());
    (String::from_utf8(text).expect("text"), depths)
}

#[test]
fn shells_are_recognised() {
    for line in [
        "ssh -o A=b -p22 root@$node -q # it's broken",
        "ssh -t node01 'sudo -i' 2>&1",
        "cd /; sudo ssh node01 || exit",
        "sudo -iu etcd",
        "sudo su - etcd -s /bin/bash",
        "su",
        "exec /bin/bash -l",
        "k -n a exec -it $(k get pods -o name | head -1) -- sh",
        "kubectl run a --rm \\\n -it --image busybox",
        "crictl exec -it 12ab sh",
        "chroot /host",
        "echo $((1 << 2)) $'it\\'s'\nssh a",
        "case a in\na) b ;;\nesac\nssh a",
    ] {
        assert_eq!(rewritten(line).1.last(), Some(&1), "{line}");
    }
}

#[test]
fn other_lines_are_unchanged() {
    for script in [
        "ssh node01 uptime\nssh -n node01\nssh -V\nssh a <file\nssh a <<<b\necho | ssh a",
        "ssh a 'b=c; bash <d'\nssh a ''\nssh a 'cat >b' <<END\nsu\nEND",
        "sudo -i id\nsudo -l\nsu - etcd -c id\nsu -c id\nbash a.sh\nbash --version",
        "k exec -it a -- sh -c id\nk exec a -- sh\nk run a -it --image=b --dry-run=client",
        "a=(\nbash\n)\necho 'a\nsu\n' \\\nsh\na |\nbash\nSHELL=/bin/bash",
        "function f {\nbash\n}\nf() { a; su; }\nif a; then b; su; fi",
        "[ $EUID = 0 ] || sudo -i\n[[ $UID != 0 ]] && echo && su\nx=\"$(echo \"a; bash ; b\")\"",
        "a |\n# b\n\nbash",
        "bash <<END\nexit\nEND\nexit\nreboot",
    ] {
        assert_eq!(rewritten(script).0, format!("{script}\n"));
    }
}

#[test]
fn a_shell_ends_where_it_would_on_a_terminal() {
    let cases: [(&str, &[usize]); 7] = [
        (
            "ssh a\ngrep b && exit\nb && exit 1\nb && exit",
            &[1, 1, 1, 0],
        ),
        ("ssh a\nsudo -i\nlogout\nb; exit 1", &[1, 2, 1, 0]),
        ("su\na || exit\nif a; then\nexit\nfi", &[1; 5]),
        ("su\ncat <<E\nexit\nE\nexit", &[1, 1, 1, 1, 0]),
        ("su\nssh a\nsu\nsudo reboot", &[1, 2, 3, 1]),
        ("ssh a <<- 'E'\nsu\n\tE", &[1, 2, 0]),
        ("ssh a <<E\nexit\nreboot\nE", &[1, 1, 1, 0]),
    ];
    for (script, depths) in cases {
        assert_eq!(rewritten(script).1, depths, "{script}");
    }
}

#[test]
fn no_line_causes_a_panic() {
    let parts = Vec::from_iter("ssh |su |sudo |-|<<|é|\\|\n|'|(|)|;|exit".split('|'));
    for number in 0..parts.len().pow(4) {
        let part = |place| parts[number / parts.len().pow(place) % parts.len()];
        rewritten(&String::from_iter((0..4).map(part)));
    }
    rewritten(&format!("ssh a '{0}'\n{0}", "sudo ".repeat(100_000)));
}
