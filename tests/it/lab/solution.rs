//! `solution` and `next` in a lab's shell, and labs with files and faults on objects.

use std::fs;

use serde_json::{Value, json};

use crate::support::{Home, Running, run};

const SHOP: &str = r#"
[lab]
id = "shop"
title = "A shop"

[cluster]
workers = 0
system_addons = false

[vars]
ns = "mall"

[[setup]]
apply = "manifests/shop.yaml"

[[setup]]
when = "{{ ns != 'mall' }}"
run = "exit 1"

[[setup]]
copy = "manifests/shop.yaml"
to = "/root/new/shop.yaml"

[[fault]]
object = "configmap/hours"
namespace = "{{ ns }}"
patch = "data: {open: never}"

[[fault]]
object = "configmap/prices"
namespace = "{{ ns }}"
delete = true

[[task]]
id = "hours"
text = "Open the shop."
docs = "https://kubernetes.io/docs/concepts/configuration/configmap/"

[[task.check]]
object = "configmap/hours"
namespace = "{{ ns }}"
field = ".data.open"
value = "daily"

[[task]]
id = "prices"
text = "Bring the prices back."

[[task.check]]
object = "configmap/prices"
namespace = "{{ ns }}"

[[solution]]
script = "mend.sh"
"#;

const MANIFESTS: &str = "
apiVersion: v1
kind: Namespace
metadata: {name: {{ ns }} }
---
apiVersion: v1
kind: ConfigMap
metadata: {name: hours, namespace: {{ ns }} }
data: {open: daily}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: prices, namespace: {{ ns }} }
";

const MEND: &str = "# task: hours
# Look first.
eventually 'kubectl -n $ns get configmap hours'
kubectl -n $ns patch configmap hours -p 'data: {open: daily}'
# task: prices
kubectl apply --server-side -f /root/new/shop.yaml
";

fn write(home: &Home, file: &str, text: &str) {
    let path = home.path().join("labs").join(file);
    fs::create_dir_all(path.parent().expect("a parent")).expect("a directory");
    fs::write(path, text).expect("written");
}

fn shop() -> Home {
    let home = Home::new();
    write(&home, "shop/lab.toml", SHOP);
    write(&home, "shop/manifests/shop.yaml", MANIFESTS);
    write(&home, "shop/mend.sh", MEND);
    home
}

#[test]
fn a_stuck_student_is_helped_and_goes_on() {
    let home = shop();
    home.bare_lab("control_planes = 0\netcd = 0\nspare = 1");
    let order = "[[group]]\nabout = \"a\"\nlabs = [\"shop\", \"bare\"]\n";
    write(&home, "order.toml", order);
    let mut terminal = Running::on_a_small_terminal(&home, &["start", "shop"]);
    terminal.await_text("root@");
    for (typed, shown) in [
        ("task 1", "   https://kubernetes.io/docs/concepts/"),
        ("next", "0 of 2 points"),
        ("n", "Nothing was changed."),
        ("solution hours", "[y/N]"),
        ("y", "kubectl -n mall get configmap hours"),
        ("solution hours | bash; check", "1 of 2 points, with help"),
        ("solution 2 | bash; check", "`next` starts the lab `bare`"),
        ("next", "root@etcd1"),
        ("next", "no lab follows `bare`"),
    ] {
        terminal.send(&format!("{typed}\n"));
        terminal.await_text(shown);
    }
    let listed = run(&mut home.kubedrill(["list", "--format=json"]), "").expect(0);
    let rows: Vec<Value> = serde_json::from_str(&listed.stdout).expect("JSON");
    let row = rows.iter().find(|row| row["lab"] == "shop").expect("a row");
    assert_eq!(row["attempts"][0]["helped"], json!(["hours", "prices"]));
    assert_eq!(row["attempts"][0]["solved"], true, "{row}");
    assert_eq!(row["best"]["solved"], false, "{row}");
    let listed = run(&mut home.kubedrill(["list"]), "").expect(0);
    assert!(listed.stdout.contains("solved with help"), "{listed:?}");
    terminal.send("exit\n");
    terminal.await_text("`kubedrill start bare` picks up");
    assert_eq!(terminal.wait().status, 1);
    home.await_no_processes();
}

#[test]
fn a_submission_gets_no_solution() {
    let home = shop();
    write(&home, "ask.sh", "solution | bash\n");
    let mut grade = home.kubedrill(["grade", "labs/shop", "labs/ask.sh"]);
    let ended = run(grade.arg("--format=json"), "").expect(1);
    let graded: Value = serde_json::from_str(&ended.stdout).expect("JSON");
    assert_eq!(graded[0]["report"]["earned_hundredths"], 0, "{ended:?}");
    assert!(ended.stdout.contains("only `task` works"), "{ended:?}");
}

#[test]
fn mistakes_are_reported_in_the_file_that_has_them() {
    let (lab, manifests, script) = ("lab.toml", "manifests/shop.yaml", "mend.sh");
    for (file, taken, put, rule) in [
        (manifests, "hours", "{{ hours }}", "lab::template"),
        (script, "task: prices", "task: price", "lab::unknown-task"),
        (
            script,
            "# Look first.",
            "until a; do sleep 1; done",
            "waiting-loop",
        ),
        (
            lab,
            "apply = \"manifests",
            "apply = \"../shop/manifests",
            "lab::file",
        ),
        (
            lab,
            "copy = \"manifests",
            "copy = \"{{ 'manifests' }}",
            "lab::file",
        ),
        (lab, "run = ", "to = ", "lab::setup"),
        (lab, "{{ ns != 'mall' }}", "maybe", "lab::when"),
        (lab, "delete = true", "delete = false", "lab::fault"),
        (
            lab,
            "https://kubernetes.io",
            "http://kubernetes.io",
            "lab::docs",
        ),
        (
            lab,
            "https://kubernetes.io",
            "https://example.com",
            "docs-host",
        ),
        (lab, "docs = ", "# ", "no-docs"),
    ] {
        let home = shop();
        let path = home.path().join("labs/shop").join(file);
        let text = fs::read_to_string(&path).expect("a file");
        fs::write(&path, text.replacen(taken, put, 1)).expect("written");
        let linted = run(&mut home.kubedrill(["lint", "labs/shop"]), "");
        let mut lines = linted.stdout.lines();
        let (place, rule) = (format!("/{file}:"), format!("[{rule}]"));
        let is_reported = lines.any(|line| line.contains(&place) && line.ends_with(&rule));
        assert!(is_reported, "{rule}: {linted:?}");
    }
}
