//! `grade --print-job`. `.ci/class` runs the Job on a real node.

use crate::support::apiserver::{Request, Server, Setup};
use crate::support::side::Side;
use crate::support::{Home, LAB, run};

#[test]
fn the_api_server_accepts_every_field_of_the_job() {
    let home = Home::new();
    let server = Server::start(Side::Ours, &Setup::default());
    home.bare_lab("workers = 0");
    for (name, flags, expected) in [
        (format!("grade-{LAB}"), [LAB, "--secret-name=course"], LAB),
        ("grade-etcd".into(), ["etcd", "--privileged"], "etcd"),
        (
            "grade-bare".into(),
            ["labs/bare", "--shards=100000"],
            "./labs/bare",
        ),
    ] {
        let mut grade = home.kubedrill(["grade", "--class=class", "--print-job", "--image=image"]);
        grade.env_remove("KUBEDRILL_LABS");
        let job = run(grade.args(flags).current_dir(home.path()), "").expect(0);
        let path = format!(
            "/apis/batch/v1/namespaces/default/jobs/{name}?fieldManager=test&fieldValidation=Strict"
        );
        let created = server.send(&Request::new("APPLY", &path, job.stdout));
        let stored = created.json();
        assert_eq!(created.status, 201, "{stored}");
        // The Job is meant for real clusters, where this field has an effect.
        let warning = "299 - \"spec.template.spec.securityContext.fsGroupChangePolicy has no effect \
                       in kubedrill: the kubelet doesn't read it\"";
        assert_eq!(
            Vec::from_iter(created.headers.get_all("warning")),
            [warning]
        );
        let arguments = stored["spec"]["template"]["spec"]["containers"][0]["args"].as_array();
        assert_eq!(arguments.and_then(|all| all.last()), Some(&expected.into()));
    }
}
