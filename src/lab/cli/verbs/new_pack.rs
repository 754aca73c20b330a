//! `new --pack`: creates an instructor's repository, with a lab, a pack, submissions and pipelines.

use std::path::Path;

use lab_format::copy::Entry;

use super::new;
use crate::error::{Error, status};

/// The id of the lab, which the pack and the submissions name too.
const LAB: &str = "configmap";

const RIGHT: &str = "# A submission gets the values that the lab's text shows as variables.
kubectl create configmap owner -n team --from-literal=name=$owner
";

const ROLL_BACK: &str = r#"# The last revision that worked is the one whose ReplicaSet has ready Pods.
revision=$(kubectl -n ferry get replicasets -o \
  jsonpath='{.items[?(@.status.readyReplicas)].metadata.annotations.deployment\.kubernetes\.io/revision}')
kubectl -n ferry rollout undo deploy/tickets --to-revision="$revision"
kubectl -n ferry rollout status deploy/tickets --timeout=240s
kubectl -n ferry patch deploy tickets -p "spec: {strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: $surge}}}"
"#;

const WRONG: &str = "# A manifest is applied. This one forgets the namespace.
apiVersion: v1
kind: ConfigMap
metadata:
  name: owner
data:
  name: ada
";

/// Everything except the lab: paths and contents.
const FILES: [(&str, &str); 10] = [
    ("README.md", include_str!("../course/README.md")),
    (".gitignore", include_str!("../course/gitignore")),
    (".gitlab-ci.yml", include_str!("../course/gitlab-ci.yml")),
    (
        ".github/workflows/grade.yml",
        include_str!("../course/github-grade.yml"),
    ),
    (
        ".github/workflows/prove.yml",
        include_str!("../course/github-prove.yml"),
    ),
    (
        "labs/packs/homework-1.toml",
        include_str!("../course/homework-1.toml"),
    ),
    ("submissions/homework-1/ada/configmap.sh", RIGHT),
    ("submissions/homework-1/ada/roll-back.sh", ROLL_BACK),
    ("submissions/homework-1/grace/configmap.sh", RIGHT),
    ("submissions/homework-1/linus/configmap.yaml", WRONG),
];

pub(crate) fn run(dir: &Path) -> Result<u8, Error> {
    let lab_dir = Path::new("labs").join(LAB);
    let lab = new::starter(LAB).into_iter();
    let lab = lab.map(|(path, entry)| (lab_dir.join(path), entry));
    let others = FILES.map(|(path, text)| (path.into(), Entry::text(text)));
    new::create(dir, &Vec::from_iter(lab.chain(others)))?;
    eprintln!(
        "Created a lab, a pack, example submissions and pipelines for GitHub and GitLab.\n\
         Keep them private: the lab includes its solution.\n\n\
         Next, read {}",
        dir.join("README.md").display()
    );
    Ok(status::DONE)
}
