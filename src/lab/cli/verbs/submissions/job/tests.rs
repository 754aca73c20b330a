use clap::Parser;
use serde_json::{Value, json};

use super::*;

#[derive(Debug, Parser)]
struct Line {
    #[command(flatten)]
    grade: Grade,
}

fn parse(line: &str) -> Result<Grade, String> {
    let words = ["grade"].into_iter().chain(line.split_whitespace());
    let line = Line::try_parse_from(words).map_err(|error| error.to_string())?;
    Ok(line.grade)
}

fn job(flags: &str) -> Result<Value, String> {
    let args = parse(&format!("lab --print-job --image=image {flags}"))?;
    let plan = refuse_local_options(&args, false).and_then(|()| plan(&args, "lab", "lab".into()));
    Ok(plan.map_err(|error| error.to_string())?.manifest())
}

fn container(flags: &str) -> Value {
    job(flags).expect("a Job")["spec"]["template"]["spec"]["containers"][0].take()
}

#[test]
fn the_pods_get_the_same_options() {
    let flags = "a.sh --class=c --results=week/1 --seed=7 --set=a=$(TMPDIR) --jobs=3 --format=json \
                 --time-limit=1 --output-limit=2 --memory-limit=3 --disk-limit=0 -- -b.sh";
    let arguments: Vec<String> =
        serde_json::from_value(container(flags)["args"].take()).expect("strings");
    let in_pod = parse(&arguments.join(" ").replace("$$", "$")).expect("valid arguments");
    let mut expected = parse(&format!("lab --no-fail {flags}")).expect("valid arguments");
    expected.results = Some("/results/week/1".into());
    assert_eq!(format!("{in_pod:?}"), format!("{expected:?}"));
    assert!(arguments.contains(&"--set=a=$$(TMPDIR)".to_owned()));
}

#[test]
fn resources_follow_jobs_and_limits() {
    let sizes = |memory: &str, disk: &str| json!({"memory": memory, "ephemeral-storage": disk});
    for (flags, cpu, mut requests, limits) in [
        (
            "",
            "1",
            sizes("4608Mi", "5120Mi"),
            sizes("4608Mi", "10240Mi"),
        ),
        (
            "--jobs=3 --memory-limit=488 --disk-limit=1000",
            "2",
            sizes("3000Mi", "4024Mi"),
            sizes("3000Mi", "8048Mi"),
        ),
        (
            "--memory-limit=0 --disk-limit=0",
            "1",
            sizes("4608Mi", "5120Mi"),
            Value::Null,
        ),
    ] {
        let resources = &container(&format!("a.sh {flags}"))["resources"];
        requests["cpu"] = cpu.into();
        assert_eq!(resources["requests"], requests, "{flags}");
        assert_eq!(resources["limits"], limits, "{flags}");
    }
}

#[test]
fn a_pod_is_privileged_only_on_request() {
    for (flags, is_privileged) in [("a.sh", false), ("a.sh --privileged", true)] {
        let pod = &job(flags).expect("a Job")["spec"]["template"]["spec"];
        let context = &pod["containers"][0]["securityContext"];
        assert_eq!(context["privileged"] == true, is_privileged);
        assert_eq!(pod["hostUsers"], is_privileged);
        assert_eq!(pod["securityContext"]["runAsNonRoot"], true);
        assert_eq!(pod["automountServiceAccountToken"], false);
    }
}

#[test]
fn a_pod_uses_our_apparmor_profile_only_on_request() {
    for (flags, kind) in [("a.sh", "Unconfined"), ("a.sh --apparmor", "Localhost")] {
        let pod = &job(flags).expect("a Job")["spec"]["template"]["spec"];
        let context = &pod["containers"][0]["securityContext"];
        assert_eq!(context["appArmorProfile"]["type"], kind);
    }
}

#[test]
fn what_a_job_cannot_do_is_refused_by_name() {
    for (flags, expected) in [
        ("a.sh --shard=1/2", "--shard can't"),
        ("a.sh --secret-file=f", "--secret-file can't"),
        ("a.sh --kubectl=/bin/sh", "--kubectl can't"),
        ("a.sh --results=/r", "--results /r can't"),
        ("--class=a/../../c", "--class a/../../c can't"),
        ("/a.sh", "the submission /a.sh can't"),
        ("a.sh --results-claim=submissions", "must differ"),
        ("a.sh --results-claim=a..b", "--results-claim"),
        ("a.sh --job-name=a-", "--job-name"),
        ("a.sh --shards=0", "--shards"),
    ] {
        let error = job(flags).expect_err(flags);
        assert!(error.contains(expected), "{error}");
    }
    for (line, missing) in [
        ("lab a.sh --print-job", "--image"),
        ("lab a.sh --shards=2", "--print-job"),
        ("lab a.sh --privileged", "--print-job"),
    ] {
        assert!(parse(line).expect_err(line).contains(missing), "{line}");
    }
}

#[test]
fn a_secret_is_never_dropped() {
    for (flag, is_accepted) in [("", false), ("--secret-name=s", true)] {
        let args = parse(&format!("lab a.sh --print-job --image=i {flag}")).expect("valid");
        assert_eq!(refuse_local_options(&args, true).is_ok(), is_accepted);
    }
    let variable = &container("a.sh --secret-name=s")["env"][1];
    assert_eq!(variable["name"], SECRET);
    assert_eq!(variable["valueFrom"]["secretKeyRef"]["name"], "s");
}

#[test]
fn a_lab_is_built_in_or_on_the_volume() {
    let find = |path: &Path| lab_on_volume(path, Path::new("/course")).ok();
    assert_eq!(find(&Path::new(standard::BUILTIN).join("a")), Some(None));
    assert_eq!(find(Path::new("/course/a")), Some(Some("./a".into())));
    assert_eq!(find(Path::new("/course")), Some(Some("./".into())));
    assert_eq!(find(Path::new("/courses/a")), None);
}

#[test]
fn a_long_id_gives_a_valid_name() {
    let args = parse("lab a.sh --print-job --image=i").expect("valid");
    let start = "a".repeat(50);
    let plan = plan(&args, &format!("{start}-and-more"), "lab".into());
    assert_eq!(plan.expect("a plan").name, format!("grade-{start}"));
}
