//! The real crictl and critest as clients. `book/src/architecture.md` discusses the results.

use sandbox::{File, HostBind};
use testkit::built::reference;

use super::node::Node;

fn run(script: &str) -> String {
    let node = Node::boot(&|node| {
        for name in ["crictl", "critest"] {
            node.binaries
                .push((name.into(), reference(&format!("k1.37/{name}"))));
        }
        let nginx = reference("critest-packages/usr/sbin/nginx");
        node.binds.push(HostBind {
            host: nginx.ancestors().nth(3).expect("a parent").into(),
            node: "/opt/packages".into(),
            read_only: true,
        });
        node.files
            .push(File::new("/root/registry.py", include_str!("registry.py")));
    });
    node.bash(&[include_str!("references.sh"), script].concat())
}

#[test]
#[ignore = "needs critest, and a range of user IDs"]
fn critest_fails_only_where_the_book_says() {
    let output = run("critest -ginkgo.no-color");
    assert!(output.contains("106 Passed"));
    let failed: Vec<_> = output
        .lines()
        .filter(|line| line.contains("[FAIL] "))
        .collect();
    assert!(
        matches!(failed[..], [one] if one.contains("public image with digest")),
        "{failed:#?}"
    );
}

#[test]
#[ignore = "needs critest"]
fn streaming_tests_pass_over_websocket() {
    let output = run(
        "critest -ginkgo.no-color -ginkgo.focus Streaming -websocket-{exec,attach,portforward}",
    );
    assert!(output.contains("5 Passed | 0 Failed"));
}
