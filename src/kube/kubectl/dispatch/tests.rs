use super::*;

/// Splits as a shell does, as far as quotes go.
fn words(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quote, mut begun) = (Vec::new(), String::new(), None, false);
    for c in line.chars() {
        match (c, quote) {
            ('\'', None) => (quote, begun) = (Some(c), true),
            ('\'', Some(_)) => quote = None,
            (' ', None) => {
                if begun {
                    words.push(std::mem::take(&mut word));
                }
                begun = false;
            }
            _ => {
                word.push(c);
                begun = true;
            }
        }
    }
    assert_eq!(quote, None, "an open quote: {line}");
    if begun {
        words.push(word);
    }
    words
}

fn descendants(parent: &Command) -> Vec<&'static Command> {
    parent
        .listed_subcommands()
        .flat_map(|child| [vec![child], descendants(child)].concat())
        .collect()
}

#[test]
fn arguments_resolve_to_commands() {
    for (line, path, rest) in [
        ("-n x get pods -o wide", "get", "-n x pods -o wide"),
        ("-o json get pods", "get", "-o json pods"),
        (
            "create deploy web --image=x",
            "create deployment",
            "web --image=x",
        ),
        ("create -f token", "create", "-f token"),
        ("create -o name ns x", "create namespace", "-o name x"),
        ("create secret generic a", "create secret generic", "a"),
        (
            "rollout -n y status deploy/x",
            "rollout status",
            "-n y deploy/x",
        ),
    ] {
        let found = KUBECTL.find(&words(line));
        let command = found.command();
        let found = Vec::from_iter(found.rest.into_iter().flat_map(String::from_utf8));
        assert_eq!((command.path, found), (path, words(rest)));
    }
}

#[tokio::test]
async fn invalid_command_lines_are_explained() {
    for (line, message) in [
        (
            "gett",
            "unknown command \"gett\" for \"kubectl\"\n\nDid you mean this?\n\tset\n\tget\n",
        ),
        (
            "-A get pods",
            "Error: flags cannot be placed before plugin name: -A",
        ),
        (
            "rollout foo",
            "unknown command \"foo\"\nSee 'kubectl rollout -h' for help and examples",
        ),
        (
            "alpha .",
            "'kubectl alpha' is not supported by this kubectl: there are no alpha commands",
        ),
        (
            "create cronjob",
            "required flag(s) \"image\", \"schedule\" not set",
        ),
        (
            "wait --timeout=5y",
            "invalid argument \"5y\" for \"--timeout\" flag: time: unknown unit \"y\" in duration \"5y\"\nSee 'kubectl wait --help' for usage.",
        ),
        (
            "get --watch=maybe",
            "invalid argument \"maybe\" for \"-w, --watch\" flag: strconv.ParseBool: parsing \"maybe\": invalid syntax\nSee 'kubectl get --help' for usage.",
        ),
    ] {
        assert_eq!(run(words(line)).await.unwrap_err().to_string(), message);
    }
}

#[test]
fn own_flags_hide_global_ones() {
    let flags = Flags::new(
        parse(&words("create rolebinding --user=ann --cluster=c"))
            .unwrap()
            .1,
    );
    assert_eq!((flags.global("user"), flags.global("cluster")), ("", "c"));
    assert_eq!(flags.list("user"), ["ann"]);
}

#[test]
fn deprecated_flags_work_with_a_warning() {
    let (_, flags) = parse(&words("scale a --record -n=x")).unwrap();
    let notices: Vec<String> = flags.deprecation_notices().collect();
    assert_eq!(
        notices,
        ["Flag --record has been deprecated, --record will be removed in the future"]
    );
    assert_eq!(
        Flags::new(flags).to_command_line(),
        "a --record=true --namespace=x"
    );
}

#[test]
fn every_command_is_reachable_and_has_valid_flags() {
    for command in descendants(&KUBECTL) {
        let path = command.path;
        assert!(
            std::ptr::eq(KUBECTL.find(&words(path)).command(), command),
            "{path}"
        );
        let (set, own) = (KUBECTL.find(&words(path)).flags, command.flags.concat());
        for flag in set.flags() {
            let name = flag.name;
            assert!(
                own.iter().filter(|other| other.name == name).count() <= 1,
                "{path} --{name}"
            );
            if let Some(letter) = flag.short {
                assert_eq!(set.by_shorthand(letter).unwrap().name, name, "{path}");
            }
            assert!(
                flag.kind.parse(flag.default.as_bytes()).is_ok(),
                "{path} --{name}"
            );
            assert!(!flag.help.is_empty(), "{path} --{name}");
        }
    }
}

#[test]
fn every_command_has_valid_examples() {
    for command in descendants(&KUBECTL) {
        let path = command.path;
        let text = help::for_command(command);
        assert!(
            path == "options" || text.contains("\nExamples:\n  # "),
            "{path}"
        );
        for example in text.split("\n  # ").skip(1) {
            let mut lines = example.lines();
            let (about, line) = (lines.next().unwrap(), lines.next().unwrap());
            let paths = Vec::from_iter(line.split("kubectl ").skip(1).map(|call| {
                let mut call = words(call.split(';').next().unwrap().trim_end_matches(')'));
                let end = call
                    .iter()
                    .position(|word| word.starts_with(['|', '<', '>']));
                call.truncate(end.unwrap_or(call.len()));
                let (found, flags) = parse(&call).expect(line);
                cobra::check_required(&flags).expect(line);
                found.path
            }));
            // A group shows examples of its subcommands, and `cp` shows how to do without it.
            assert!(
                paths
                    .iter()
                    .any(|found| words(found).starts_with(&words(path)))
                    || (path == "cp" && paths == ["exec"]),
                "{path}: {line}"
            );
            assert!(about.len() <= 94 && !about.ends_with('.'), "{about}");
        }
    }
}

#[test]
fn descriptions_are_no_wider_than_a_terminal() {
    for command in descendants(&KUBECTL) {
        let text = help::for_command(command);
        let wide = text
            .lines()
            .find(|line| line.starts_with("        ") && line.len() > help::WIDTH);
        assert_eq!(wide, None, "{}", command.path);
    }
    assert!(help::for_command(&KUBECTL).contains("\n  create              Create a resource"));
}

#[test]
fn help_has_upstream_shape() {
    let text = help::for_command(KUBECTL.find(&words("create namespace")).command());
    let parts = [
        "Create a namespace with the specified name.\n\nAliases:\nnamespace, ns\n",
        "\nExamples:\n  # Create a namespace\n  kubectl create namespace shop\n\n  # Only print the manifest\n",
        "\nOptions:\n    --allow-missing-template-keys=true:\n        With -o jsonpath, ",
        "\n\n    -o, --output='':\n        Output format: ",
        "\nUsage:\n  kubectl create namespace NAME [options]\n\nUse \"kubectl options\" for a list",
    ];
    let mut rest = text.as_str();
    for part in parts {
        let at = rest
            .find(part)
            .unwrap_or_else(|| panic!("{part:?} is not in {rest}"));
        rest = &rest[at + part.len()..];
    }
}
