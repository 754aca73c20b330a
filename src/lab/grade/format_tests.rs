//! Tests of the complete lab format, probes included, and of its error messages.

use std::{collections::BTreeMap, path::Path};

use lab_format::{Lab, LoadError, diagnostic::Diagnostic};
use serde_json::Value;

use crate::{FORMAT, load};

fn mistakes(text: &str) -> Vec<Diagnostic> {
    match FORMAT.parse(Path::new("lab-under-test"), text, 1, &BTreeMap::new()) {
        Err(LoadError::Invalid(found)) => found,
        Err(other) => panic!("{other}"),
        Ok(_) => Vec::new(),
    }
}

const GOOD: &str = r#"
[lab]
id = "lab-under-test"
title = "A lab"

[vars]
app = { pick = ["shop"] }

[[task]]
id = "one"
text = "Make {{ app }}."

[[task.check]]
object = "deploy/{{ app }}"
"#;

#[test]
fn a_valid_file_loads_with_its_templates_rendered() {
    let lab = FORMAT
        .parse(Path::new("lab-under-test"), GOOD, 1, &BTreeMap::new())
        .unwrap();
    assert_eq!(lab.tasks[0].text, "Make shop.");
    assert_eq!(lab.points(), 1);
}

#[test]
fn the_labs_namespace_is_the_default_of_other_tables() {
    let text = GOOD.replace("[vars]", "namespace = '{{ app }}'\n[vars]")
        + "[[task.check]]\nobject = 'pod/a'\nnamespace = 'other'\n\
           [[setup]]\nrun = 'a'\nuntil = { object = 'pod/a', condition = 'Ready' }";
    let lab = FORMAT
        .parse(Path::new("lab-under-test"), &text, 1, &BTreeMap::new())
        .unwrap();
    let namespace = |at: usize| &lab.tasks[0].checks[at].probe["object"]["namespace"];
    assert_eq!([namespace(0), namespace(1)], ["shop", "other"]);
    assert_eq!(lab.setup[0].until.as_ref().unwrap().namespace, "shop");
    let found = mistakes(&text.replace("'{{ app }}'", "'--all'"));
    assert!(found[0].message.contains("not a valid name"), "{found:?}");
}

#[test]
fn the_repositorys_labs_are_valid() {
    let labs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../labs");
    let mut seen = 0;
    let mut pending = vec![labs];
    while let Some(dir) = pending.pop() {
        if !dir.join("lab.toml").exists() {
            pending.extend(lab_format::standard::entries(&dir));
            continue;
        }
        for seed in 0..20 {
            let lab: Lab = load(&dir, seed).unwrap_or_else(|error| panic!("{error:#?}"));
            assert!(
                !lab.solutions.is_empty() && !lab.wrong.is_empty(),
                "{}",
                lab.id
            );
        }
        seen += 1;
    }
    assert!(seen > 0);
}

/// Each row: a good file with one line changed, the rule that must be named, and the
/// text that the place must cover.
#[test]
fn errors_have_a_code_and_a_position() {
    for (good, bad, code, covers) in [
        (
            "title = \"A lab\"",
            "titel = \"A lab\"",
            "lab::unknown-key",
            "titel",
        ),
        ("title = \"A lab\"", "title = 3", "lab::wrong-type", "3"),
        (
            "id = \"one\"",
            "id = \"one\"\npoints = 0",
            "lab::out-of-range",
            "0",
        ),
        ("Make {{ app }}.", "Make {{ ap }}.", "lab::template", "ap"),
        ("Make {{ app }}.", "Make {{ app.", "lab::template", "."),
        (
            "id = \"one\"",
            "id = \"one\"\nnode = \"node07\"",
            "lab::unknown-node",
            "\"node07\"",
        ),
        (
            "{ pick = [\"shop\"] }",
            "{ pick = [] }",
            "lab::variable",
            "{ pick = [] }",
        ),
        (
            "object = \"deploy/{{ app }}\"",
            "objekt = \"x\"",
            "lab::probe",
            "",
        ),
        (
            "object = \"deploy/{{ app }}\"",
            "object = \"shop\"",
            "lab::object",
            "\"shop\"",
        ),
        (
            "object = \"deploy/{{ app }}\"",
            "object = \"configmap/x\"\nvalue = \"there\"",
            "lab::object",
            "\"there\"",
        ),
        (
            "object = \"deploy/{{ app }}\"",
            "object = \"configmap/x\"\nfield = \".data[\"",
            "lab::object",
            "\".data[\"",
        ),
        (
            "[vars]",
            "[[solution]]\nscript = \"../out.sh\"\n[vars]",
            "lab::script",
            "\"../out.sh\"",
        ),
        ("[[task]]", "[[task]\n", "lab::syntax", ""),
        (
            "id = \"lab-under-test\"",
            "id = \"other\"",
            "lab::id",
            "\"other\"",
        ),
        (
            "[[task.check]]",
            "[[task.check]]\nfile = \"/x\"",
            "lab::probe",
            "",
        ),
        (
            "[vars]",
            "[cluster]\ncontrol_planes = 6\n[vars]",
            "lab::out-of-range",
            "6",
        ),
        (
            "[vars]",
            "[cluster]\netcd = 8\n[vars]",
            "lab::out-of-range",
            "8",
        ),
        (
            "[vars]",
            "[cluster]\netcd = 4\nspare = 4\n[vars]",
            "lab::cluster",
            "4",
        ),
        (
            "[vars]",
            "[cluster]\nspare = 1\nspare_kind = \"empty\"\n[vars]",
            "lab::cluster",
            "\"empty\"",
        ),
        (
            "[vars]",
            "[cluster]\nunjoined_workers = 2\n[vars]",
            "lab::cluster",
            "2",
        ),
        (
            "[vars]",
            "[cluster]\nunjoined_kind = 'bare'\n[vars]",
            "lab::cluster",
            "'bare'",
        ),
        (
            "[vars]",
            "[cluster]\nunjoined_control_planes = 1\nunjoined_workers = 0\n[vars]",
            "lab::cluster",
            "0",
        ),
        (
            "[vars]",
            "[cluster]\nunjoined_control_planes = 1\nnetwork = 'calico'\n[vars]",
            "lab::cluster",
            "'calico'",
        ),
        (
            "[vars]",
            "[cluster]\nunjoined_control_planes = 1\nnew_ca = false\n[vars]",
            "lab::cluster",
            "false",
        ),
        (
            "[vars]",
            "[cluster]\nspare_kind = \"bare\"\n[vars]",
            "lab::cluster",
            "\"bare\"",
        ),
        (
            "[vars]",
            "[cluster]\ncontrol_planes = 0\n[vars]",
            "lab::cluster",
            "0",
        ),
        (
            "[vars]",
            "[cluster]\ncontrol_planes = 0\nworkers = 1\netcd = 1\n[vars]",
            "lab::cluster",
            "1",
        ),
        (
            "[vars]",
            "[cluster]\ncontrol_planes = 0\netcd = 1\n[vars]",
            "lab::no-api",
            "",
        ),
        (
            "object = \"deploy/{{ app }}\"",
            "members = 3\nnames = [\"a\"]",
            "lab::members",
            "[\"a\"]",
        ),
        (
            "object = \"deploy/{{ app }}\"",
            "members = 1\npeer_urls = [\"https://a:2380\"]",
            "lab::members",
            "[\"https://a:2380\"]",
        ),
        (
            "object = \"deploy/{{ app }}\"",
            "members = 1\nkept = [\"etcd1\"]",
            "lab::unknown-node",
            "[\"etcd1\"]",
        ),
        (
            "object = \"deploy/{{ app }}\"",
            "data_dir = \"/a\"\ntoken = \"a\"",
            "lab::members",
            "\"a\"",
        ),
        (
            "object = \"deploy/{{ app }}\"",
            "data_dir = \"/a\"\ntoken = \"a\"\ninitial_cluster = \"a=https://b:2380,c\"",
            "lab::members",
            "\"a=https://b:2380,c\"",
        ),
        (
            "object = \"deploy/{{ app }}\"",
            "restore_order = \"/a\"\nbefore = \"/b\"\nnodes = [\"controlplane\", \"etcd1\"]\n\
             [cluster]\nkeep_history = true",
            "lab::unknown-node",
            "[\"controlplane\", \"etcd1\"]",
        ),
    ] {
        assert!(GOOD.contains(good), "{good}");
        let text = GOOD.replacen(good, bad, 1);
        let found = mistakes(&text);
        let hit = found
            .iter()
            .find(|one| one.code == code)
            .unwrap_or_else(|| panic!("{bad}: expected {code}, found {found:#?}"));
        let covered = &text[hit.span.clone()];
        assert!(
            covered.contains(covers),
            "{bad}: {code} points at {covered:?}"
        );
    }
}

/// Each row: a good file with one line changed, and words that help who wrote it.
#[test]
fn mistakes_are_explained_in_plain_words() {
    let object = "object = \"deploy/{{ app }}\"";
    let beside = |key: &str| format!("{object}\n{key}");
    for (good, bad, words) in [
        // What TOML itself refuses.
        (
            "\"A lab\"",
            "A lab",
            "a string needs quotes: expected title = \"A lab\"",
        ),
        (
            "\"A lab\"",
            "\"A lab",
            "a quote is missing: expected title = \"A lab\"",
        ),
        (
            "title = \"A lab\"",
            "title: A lab",
            "not by a colon: expected title = \"A lab\"",
        ),
        (
            "[[task]]",
            "[[task]",
            "a bracket is missing: expected [[task]]",
        ),
        (
            "id = \"one\"",
            "id = \"one\"\nid = \"one\"",
            "duplicate key",
        ),
        // Brackets and lists.
        (
            "[[task]]",
            "[task]",
            "`[task]` needs double brackets: expected `[[task]]`",
        ),
        (
            "[[task.check]]",
            "[task.check]",
            "expected `[[task.check]]`: there can be several",
        ),
        (
            "[lab]",
            "[[lab]]",
            "`[[lab]]` needs single brackets: expected `[lab]`",
        ),
        (
            "id = \"one\"",
            "id = \"one\"\nhints = [\"Look.\"]",
            "expected { cost = 20, text = \"…\" }",
        ),
        (
            "id = \"one\"",
            "id = \"one\"\nhints = \"Look.\"",
            "as in [{ cost = 20, text = \"…\" }]",
        ),
        // What Kubernetes does not know.
        (
            object,
            "object = \"deploi/x\"",
            "not a known kind: did you mean `deploy`?",
        ),
        (object, "object = \"/x\"", "`/x` is not an object reference"),
        (object, &beside("ready = \"3\""), "expected \"3/3\""),
        (
            object,
            "object = \"configmap/x\"\nready = \"1/1\"",
            "a ConfigMap has no ready count",
        ),
        (
            object,
            &beside("field = \".data.a\""),
            "`field` requires `value`: expected `value`",
        ),
        (
            object,
            "access = \"a\"\nverb = \"gett\"\nresource = \"pods\"",
            "did you mean `get`?",
        ),
        (
            object,
            "access = \"a\"\nverb = \"get\"\nresource = \"pod\"",
            "expected the plural, `pods`",
        ),
        (
            object,
            "access = \"a\"\nverb = \"get\"\nresource = \"deployments.aps\"",
            "expected `deployments.apps`",
        ),
        (
            object,
            "access = \"a\"\nverb = \"get\"\nresource = \"jobs\"",
            "expected `jobs.batch`",
        ),
        (
            object,
            "permissions = \"a\"\nexactly = [{ verbs = \"get\", resources = \"jobs\" }]",
            "expected `jobs.batch`",
        ),
        (
            object,
            "connections = \"ingress\"\nof = \"a\"\nexactly = [{ to = \"b/app=db\" }]",
            "`b/app=db` is not among the Pods of `of`",
        ),
        (
            object,
            "answer = \"/a\"\nfact = \"object\"\nof = \"servise/a\"\nfield = \".a\"",
            "did you mean `service`?",
        ),
        (
            "[[task]]",
            "[[setup]]\nrun = \"a\"\nuntil = { object = \"deploy/a\", condition = \"Availible\" }\n[[task]]",
            "did you mean `Available`?",
        ),
    ] {
        assert!(GOOD.contains(good), "{good}");
        let found = mistakes(&GOOD.replacen(good, bad, 1));
        let told: Vec<String> = found
            .iter()
            .map(|one| format!("{one}: {}", one.label))
            .collect();
        assert!(
            told.iter().any(|one| one.contains(words)),
            "{bad}: {told:#?}"
        );
    }
}

#[test]
fn crlf_files_load_the_same() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("lab-under-test");
    std::fs::create_dir(&dir).unwrap();
    let text = format!("{GOOD}[[solution]]\nscript = \"a.sh\"\n[[setup]]\nrun = '''\na\nb\n'''\n");
    std::fs::write(dir.join("lab.toml"), text.replace('\n', "\r\n")).unwrap();
    std::fs::write(dir.join("a.sh"), "one\r\ntwo\r\n").unwrap();
    let lab = load(&dir, 1).unwrap();
    assert_eq!(lab.solutions[0].text, "one\ntwo\n");
    assert_eq!(lab.setup[0].run, "a\nb\n");
}

#[test]
fn all_mistakes_are_reported_at_once_in_the_order_of_the_file() {
    let text = GOOD
        .replace("title = \"A lab\"", "titel = \"A lab\"")
        .replace("{{ app }}.", "{{ nobody }}.")
        + "\n[[task]]\nid = \"one\"\ntext = \"x\"\ncheck = [{ file = \"relative\" }]\n";
    let found = mistakes(&text);
    let codes: Vec<_> = found.iter().map(|one| one.code.as_str()).collect();
    assert_eq!(
        codes,
        [
            "lab::missing-key",
            "lab::unknown-key",
            "lab::template",
            "lab::duplicate-id",
            "lab::path"
        ]
    );
    assert!(
        found
            .windows(2)
            .all(|pair| pair[0].line() <= pair[1].line())
    );
}

/// Each row: a `[cluster]`, the names of its nodes, and where members run at first.
#[test]
fn nodes_are_named_by_role() {
    for (cluster, nodes, members) in [
        ("", "controlplane node01", "controlplane"),
        (
            "control_planes = 3\nworkers = 2",
            "controlplane controlplane2 controlplane3 node01 node02",
            "controlplane controlplane2 controlplane3",
        ),
        (
            "workers = 0\netcd = 2\nspare = 1",
            "controlplane etcd1 etcd2 etcd3",
            "etcd1 etcd2",
        ),
        ("control_planes = 0\nspare = 2", "etcd1 etcd2", ""),
        (
            "control_planes = 2\nunjoined_control_planes = 1",
            "controlplane controlplane2 node01",
            "controlplane",
        ),
        ("unjoined_control_planes = 1", "controlplane node01", ""),
    ] {
        let text = GOOD
            .replace("[vars]", &format!("[cluster]\n{cluster}\n[vars]"))
            .replace("object = \"deploy/{{ app }}\"", "file = \"/x\"");
        let lab = FORMAT
            .parse(Path::new("lab-under-test"), &text, 1, &BTreeMap::new())
            .unwrap();
        assert_eq!(lab.cluster.node_names().join(" "), nodes);
        assert_eq!(lab.cluster.member_names().join(" "), members);
        assert_eq!(Some(lab.home_node()), nodes.split(' ').next());
    }
}

#[test]
fn faults_depend_on_the_seed_and_on_overrides() {
    let text = GOOD.replace(
        "[[task]]",
        "[[fault]]\nwhen = \"{{ app == 'shop' }}\"\nkilled = \"etcd\"\n\
         [[fault]]\nwhen = \"{{ app == 'bank' }}\"\nkilled = \"kubelet\"\n[[task]]",
    );
    let killed = |given: &[(&str, &str)]| {
        let given = given
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect();
        let lab = FORMAT
            .parse(Path::new("lab-under-test"), &text, 1, &given)
            .unwrap();
        format!("{:?}", lab.faults)
    };
    assert!(killed(&[]).contains("\"etcd\"") && !killed(&[]).contains("kubelet"));
    assert!(killed(&[("app", "bank")]).contains("kubelet"));
    let unknown = BTreeMap::from([("nobody".to_owned(), "x".to_owned())]);
    let refused = FORMAT.parse(Path::new("lab-under-test"), &text, 1, &unknown);
    assert!(matches!(refused, Err(LoadError::Invalid(found)) if found[0].code == "lab::variable"));
}

/// The schemas of all probes, and of all kinds of fault, with the header of their table.
fn variants() -> [(&'static str, &'static Vec<Value>); 2] {
    let tables = &FORMAT.schema()["properties"];
    let check = &tables["task"]["items"]["properties"]["check"];
    [("[[task.check]]", check), ("[[fault]]", &tables["fault"])]
        .map(|(header, list)| (header, list["items"]["oneOf"].as_array().unwrap()))
}

#[test]
fn every_probe_and_fault_is_documented_and_has_its_own_key() {
    for (_, all) in variants() {
        for variant in all {
            let key = variant["title"].as_str().unwrap();
            assert!(
                variant["required"]
                    .as_array()
                    .unwrap()
                    .contains(&key.into()),
                "{key}"
            );
            let users = all
                .iter()
                .filter(|one| one["properties"].get(key).is_some());
            assert_eq!(users.count(), 1, "{key} is ambiguous");
            assert!(variant["description"].is_string(), "{key}");
            for (name, field) in variant["properties"].as_object().unwrap() {
                assert!(field["description"].is_string(), "{key}: {name}");
            }
        }
    }
}

#[test]
fn every_key_of_the_wrong_type_gets_exactly_one_error() {
    for (header, all) in variants() {
        for variant in all {
            let fields = variant["properties"].as_object().unwrap();
            let keys: Vec<_> = fields.keys().map(|key| format!("{key} = 1.5")).collect();
            let text = format!("{GOOD}{header}\n{}", keys.join("\n"));
            let found = mistakes(&text);
            let places: Vec<_> = found.iter().map(|one| &text[one.span.clone()]).collect();
            assert_eq!(places, vec!["1.5"; keys.len()], "{found:#?}");
        }
    }
}

/// Each row: the checks of a task, and the code and text of all errors.
#[test]
fn errors_neither_hide_nor_cause_others() {
    for (checks, expected) in [
        // Such a task would always count as solved.
        ("", "missing-key []"),
        ("1, {}, { file = 'a' }", "wrong-type 1; probe {}; path 'a'"),
        (
            "{ file = 'a', exists = 1, x = 2 }",
            "path 'a'; wrong-type 1; unknown-key x",
        ),
        ("{ file = '{{ dir }}/a' }", "template dir"),
        (
            "{ answer = '/a', fact = 'kyes', of = '/' }",
            "choice 'kyes'",
        ),
        (
            "{ members = 99999999999999999999 }",
            "out-of-range 99999999999999999999",
        ),
        ("{ history = '', order = [] }", "cluster ''; path ''"),
        ("{ history = '/a', order = [] }", "cluster '/a'"),
        ("{ file = '', exists = false }", "path ''"),
        ("{ history = [], order = [{}] }", "path []; event {}"),
    ] {
        let text = format!("{GOOD}[[task]]\nid = 'two'\ntext = 'x'\ncheck = [{checks}]");
        let show = |one: &Diagnostic| format!("{} {}", one.code, &text[one.span.clone()]);
        let found: Vec<_> = mistakes(&text).iter().map(show).collect();
        assert_eq!(found.join("; ").replace("lab::", ""), expected);
    }
}

/// `KUBEDRILL_BLESS=1` writes the page anew.
#[test]
fn the_books_reference_is_up_to_date() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../book/src/lab-reference.md");
    let made = lab_format::reference::page(&FORMAT);
    if std::env::var_os("KUBEDRILL_BLESS").is_some() {
        std::fs::write(&page, &made).unwrap();
    }
    let there = std::fs::read_to_string(&page).unwrap();
    assert!(
        there == made,
        "{} is not what the types give",
        page.display()
    );
}

/// Each row: more keys of a task, its checks, and the code and text of all errors.
#[test]
fn conditions_shares_symptoms_and_choices_are_validated() {
    let two = "choices = ['yes', 'no']";
    for (keys, checks, expected) in [
        (
            "",
            "{ object = 'cm/a', fields = [{ value = 'b' }] }",
            "object { value = 'b' }",
        ),
        (
            "",
            "{ pods = 'pod/a', fields = [{ field = '.a' }] }",
            "object '.a'",
        ),
        (
            "",
            "{ object = 'cm/a', field = '.a', matches = '(', message = 'b' }",
            "object '('",
        ),
        (
            "",
            "{ object = 'cm/a', field = '.a', contains = '' }",
            "object ''",
        ),
        ("", "{ object = 'cm/a', field = '.a', values = [] }", ""),
        ("", "{ object = 'cm/a', image = 'b' }", "object 'b'"),
        ("", "{ object = 'cj/a', image = 'b c' }", "object 'b c'"),
        (
            "",
            "{ object = 'cj/a', image = 'b:*', container = 'c' }",
            "",
        ),
        ("", "{ object = 'cj/a', container = 'c' }", "object 'c'"),
        ("", "{ command = 'true' }", "missing-key 'true'"),
        ("", "{ file = '/a', symptom = 'b' }", "symptom 'b'"),
        (
            "",
            "{ file = '/a', percent = 40 }, { file = '/b' }",
            "percent 40",
        ),
        ("", "{ choice = '/a', right = 'a' }", "choices '/a'"),
        (two, "{ choice = '/a', right = 'No' }", ""),
        (two, "{ choice = '/a', right = 'c' }", "choices 'c'"),
        (
            two,
            "{ choice = '/a', right = ['a', 'no'] }",
            "choices ['a', 'no']",
        ),
        (
            "choices = ['b', 'a']",
            "{ choice = '/a', right = 'a' }",
            "choices '/a'",
        ),
        ("choices = ['yes']", "{ file = '/a' }", "choices ['yes']"),
    ] {
        let text = format!("{GOOD}[[task]]\nid = 'two'\ntext = 'x'\n{keys}\ncheck = [{checks}]");
        let show = |one: &Diagnostic| format!("{} {}", one.code, &text[one.span.clone()]);
        let found: Vec<_> = mistakes(&text).iter().map(show).collect();
        assert_eq!(found.join("; ").replace("lab::", ""), expected, "{checks}");
    }
}

#[test]
fn connect_rejects_keys_that_cannot_work() {
    for keys in [
        "connect = 'web:80'",
        "connect = 'tcp://web'",
        "connect = 'http://web:99999'",
        "connect = 'tcp://web:1'; status = 200",
        "connect = 'http://web'; expect = 'dropped'; contains = 'a'",
        "connect = 'http://web'; expect = 'tls-rejected'",
        "connect = 'http://web'; to_pods = 'a=b'; to_service = 'a'",
        "connect = 'http://web'; from_pods = 'a b'",
        "connect = 'http://web'; from_pods = ''",
        "connect = 'http://web'; via = 'node-port'",
    ] {
        let text = GOOD.replace("object = \"deploy/{{ app }}\"", &keys.replace("; ", "\n"));
        let codes: Vec<_> = mistakes(&text).into_iter().map(|one| one.code).collect();
        assert_eq!(codes, ["lab::connect"], "{keys}");
    }
}

/// Each row: text after a good file's check, and words of its only error.
#[test]
fn each_rule_about_checks_setup_and_faults_has_its_error() {
    let check = |keys: &str| format!("[[task.check]]; {keys}");
    let field = |keys: &str| check(&format!("object = 'cm/a'; field = '.a'; {keys}"));
    let rule = |keys: &str| check(&format!("permissions = 'a'; exactly = [{{ {keys} }}]"));
    let ingress = |keys: &str| check(&format!("connections = 'ingress'; {keys}"));
    let many = format!("{:?}", ["get"; 60]);
    for (added, expected) in [
        (
            check("command = 'a'; name = 'b'; status = 125"),
            "exit status 125 means",
        ),
        (
            check("file = '/a'; name = 'b'; symptom = ' '"),
            "`symptom` is empty",
        ),
        (
            check("file = '/a'; name = 'b'; symptom = 'c'; expected = 'd'"),
            "`symptom` can't be combined",
        ),
        (
            check("unchanged = '/a'; except = 'a[0]'"),
            "`a[0]` is not a pattern of fields",
        ),
        (
            check("object = 'cm/a'; label = 'b'"),
            "`label` requires `field`",
        ),
        (
            field("value = 'b'; set = true"),
            "`set` can't be combined with `value`",
        ),
        (field("min = 'b'"), "`b` is not a quantity"),
        (
            check("object = 'cm/a'; name = 'b'; message = 'c'; cel = 'self.'"),
            "`cel` is not a valid CEL expression",
        ),
        (
            check("object = 'cm/a'; name = 'b'; message = 'c'; cel = 'has(related.a)'"),
            "`cel` is not a valid CEL expression",
        ),
        (
            check("object = 'pod/a'; name = 'b'; effective = 'env'; value = 'c'"),
            "`of` doesn't fit `effective`",
        ),
        (
            check("object = 'pod/a'; name = 'b'; effective = 'mount'; of = 'd'; value = 'c'"),
            "`of` doesn't fit `effective`",
        ),
        (
            check("objects = 'pods'"),
            "`objects` requires a kind and `name`",
        ),
        (
            check("objects = 'pods'; name = 'a'; count = 'b'"),
            "`count` is not a number",
        ),
        (
            check("objects = 'b'; name = 'a'; from = '/c'"),
            "`b` is not a built-in kind",
        ),
        (
            check("objects = 'pods'; name = 'a'; where = '('"),
            "`where` is not a valid CEL expression",
        ),
        (check("unchanged = 'web'"), "`web` names nothing"),
        (field("min = '1'; max = '900m'"), "`max` is less than `min`"),
        (field("one_of = []"), "`one_of` in [[task.check]] is empty"),
        (
            check(
                "history = '/a'; order = [{ delete = '/b' }]; image = 'c'; [cluster]; keep_history = true",
            ),
            "there is no object whose fields",
        ),
        (
            check("permissions = 'system:serviceaccount:a'; exactly = []"),
            "`system:serviceaccount:a` is not the name of a user",
        ),
        (
            check("permissions = 'a'; groups = ['system:masters']; exactly = []"),
            "RBAC does not apply",
        ),
        (rule("verbs = 'get'"), "a rule needs either"),
        (
            rule("verbs = 'get', urls = '/a', names = 'b'"),
            "URLs have neither",
        ),
        (
            rule("verbs = 'gett', resources = 'pods'"),
            "`gett` is not an API verb",
        ),
        (
            rule(&format!(
                "verbs = {many}, resources = 'pods', names = {many}"
            )),
            "this rule is too large",
        ),
        (
            ingress("of = '10.0.0.0/8'; exactly = []"),
            "`10.0.0.0/8` names no Pods",
        ),
        (
            ingress("of = 'a'; exactly = [{ from = 'b c' }]"),
            "`b c` names neither",
        ),
        (
            ingress("of = 'a'; exactly = [{ ports = 'http' }]"),
            "`http` is not a port",
        ),
        (
            "[[setup]]; node = 'node01'".into(),
            "a setup step must do one thing",
        ),
        ("[[setup]]; run = 'a'; to = '/b'".into(), "`to` is unused"),
        (
            "[[fault]]; object = 'cm/a'; delete = true; patch_type = 'merge'".into(),
            "`patch_type` is unused",
        ),
        (
            "[[free]]; target = 'a'; facts = ['image']; reason = 'b'".into(),
            "`a` is neither an object nor a file",
        ),
        (
            "[[free]]; target = '/a'; facts = ['contents']; reason = ' '".into(),
            "`reason` is empty",
        ),
    ] {
        let found = mistakes(&format!("{GOOD}{}", added.replace("; ", "\n")));
        let found = Vec::from_iter(found.iter().map(Diagnostic::to_string));
        let is_reported = matches!(&found[..], [one] if one.contains(expected));
        assert!(is_reported, "{expected}: {found:#?}");
    }
}

/// Each row: a choice, the variables that a submission gets, and those that the text depends on.
#[test]
fn variables_in_choices_belong_to_the_text() {
    for (choice, shown, in_text) in [
        ("port 80", "app", "app"),
        ("port {{ port }}", "app port", "app port"),
        ("{{ 'high' if port == '81' else 'low' }}", "app", "app port"),
    ] {
        let text = GOOD
            .replace("[vars]", "[vars]\nport = { number = [81, 82] }")
            .replace(
                "id = \"one\"",
                &format!("id = \"one\"\nchoices = [\"none\", \"{choice}\"]"),
            );
        let lab = FORMAT.parse(Path::new("lab-under-test"), &text, 1, &BTreeMap::new());
        let lab = lab.unwrap();
        assert_eq!(Vec::from_iter(lab.shown).join(" "), shown, "{choice}");
        assert_eq!(Vec::from_iter(lab.text_vars).join(" "), in_text, "{choice}");
    }
}
