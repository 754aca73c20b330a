//! A script does what the same lines would do in the lab's shell, and exported manifests apply.

use std::fs;

use crate::support::{Home, run, run_batch};

#[test]
fn a_script_runs_as_if_it_were_typed() {
    let home = Home::new();
    let mut start = home.kubedrill(["start", "--discard"]);
    start.arg(home.bare_lab("workers = 1"));
    let ended = run(&mut start, include_str!("scripts/typed.sh")).expect(1);
    let printed = "namespace/default\ncontrolplane:/root\nkept\nno input\n\
                   node01:/root\nnode01:/tmp\nstatus 3\ncontrolplane:/root\n\
                   NAMESPACE/DEFAULT\nCONTROLPLANE NODE01\nin the container\n\
                   configmap/a created\n5\nconfigmap/a edited\n\
                   controlplane:/root\nnode01\ncontrolplane\n";
    assert!(ended.stdout.starts_with(printed), "{ended:?}");
    assert!(!ended.stdout.contains("wrong node"), "{ended:?}");
    for text in [
        "line 8: no-such-command",
        "line 14: no-such-command",
        "the command before '&& exit'",
        "ssh: error: the script was stopped",
    ] {
        assert!(ended.stderr.contains(text), "{text}: {ended:?}");
    }
}

const SOLVE_AND_EXPORT: &str = "{
k patch deploy cafe -p 'spec: {template: {spec: {nodeSelector: null}}}'
k delete service/cafe rolebinding/cafe
k expose deploy cafe --port=80 --cluster-ip=10.96.0.77
k create rolebinding cafe --clusterrole=view --user=ada
k create job bake --image=busybox -- true
k rollout status deploy cafe
k run guest --image=nginx
} >&2
k get all -o yaml; echo ---; k get rolebinding cafe -o yaml; echo '# end'";

#[test]
fn an_export_gets_full_marks_and_a_failure_is_explained() {
    let home = Home::new();
    let write = |name: &str, text: &str| {
        let path = home.path().join(name);
        fs::create_dir_all(path.parent().expect("a parent")).expect("a directory");
        fs::write(path, text).expect("written");
    };
    write("labs/cafe/lab.toml", include_str!("scripts/lab.toml"));
    let mut start = home.kubedrill(["start", "labs/cafe", "--discard"]);
    let solved = run(&mut start, SOLVE_AND_EXPORT).expect(0);
    let (export, _) = solved.stdout.split_once("# end").expect("an export");
    write("class/ada/cafe.yaml", export);
    write("class/bob/cafe.sh", "k edit deploy cafe\nseq 50\n");
    write("class/bob/drain.sh", "");
    let grade = "grade labs/cafe --class=class --results=results --format=json";
    let ended = run_batch(&mut home.kubedrill(grade.split(' ')), 2).expect(1);
    let graded: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
    assert_eq!(graded[0]["report"]["earned_hundredths"], 100, "{graded:#}");
    assert!(
        !graded[0]["output"].to_string().contains("failed"),
        "{graded:#}"
    );
    for format in ["text", "html", "gradescope"] {
        let mut report = home.kubedrill(["report", "results", "--student=bob", "--format", format]);
        let feedback = run(&mut report, "").expect(0).stdout;
        for text in ["an editor needs a terminal", "after a lab: drain.sh"] {
            assert!(feedback.contains(text), "{text}: {feedback}");
        }
    }
}
