//! `new`: creates a small working lab to start from.

use std::{fs, path::Path};

use lab_format::Name;

use crate::{
    args::New,
    error::{Error, status},
};

const LAB: &str = r#"[lab]
id = "@ID@"
title = "Keep a value in a ConfigMap"
minutes = 5
competencies = ["workloads/configmaps-secrets"]
intro = """
What students need to know before the first task. One paragraph is enough.
"""
review = """
Shown once the lab is solved. Explain why the solution works.
"""

[cluster]
control_planes = 1
workers = 0

# Random for each run, so that copied answers don't work. Strings in this file are
# templates; solutions find the variables that the text shows in their environment.
[vars]
owner = { pick = ["ada", "grace", "barbara"] }

# Runs before the lab opens. Leave it out if a fresh cluster is enough.
[[setup]]
run = "kubectl create namespace team"

[[task]]
id = "config"
points = 2
text = """
Create a ConfigMap `owner` in the namespace `team`, with the key `name` set to
`{{ owner }}`.
"""
docs = ["https://kubernetes.io/docs/concepts/configuration/configmap/"]
hints = [
  { cost = 0, text = "`kubectl create configmap --help` shows how to set values." },
  { cost = 20, text = "Select the namespace with --namespace or -n." },
  { cost = 50, text = "kubectl create configmap owner -n team --from-literal=name={{ owner }}" },
]

# All checks of a task must pass. `kubedrill schema reference` lists the probes.
[[task.check]]
object = "configmap/owner"
namespace = "team"
field = ".data.name"
value = "{{ owner }}"

[[solution]]
script = "solutions/create.sh"
title = "with kubectl create"

[[wrong]]
script = "wrong/other-namespace.sh"
loses = ["config"]
says = "does not exist"

[[wrong]]
script = "wrong/other-value.sh"
loses = ["config"]
says = "the value of name is someone"
"#;

const SOLUTION: &str = "# task: config
# Students who type `solution` see these commands, and this comment as the reason.
kubectl create configmap owner -n team --from-literal=name=$owner
";

const OTHER_VALUE: &str = "# Uses the wrong name.
kubectl create configmap owner -n team --from-literal=name=someone
";

const OTHER_NAMESPACE: &str = "# Forgets the namespace.
kubectl create configmap owner --from-literal=name=$owner
";

pub fn run(args: &New) -> Result<u8, Error> {
    let dir = &args.dir;
    let id = Name::from_dir(dir)?;
    if dir.symlink_metadata().is_ok() {
        return Err(Error::Usage(format!("{} already exists", dir.display())));
    }
    write(&dir.join("lab.toml"), &LAB.replace("@ID@", &id))?;
    write(&dir.join("solutions/create.sh"), SOLUTION)?;
    write(&dir.join("wrong/other-namespace.sh"), OTHER_NAMESPACE)?;
    write(&dir.join("wrong/other-value.sh"), OTHER_VALUE)?;
    let shown = dir.display();
    eprintln!(
        "Created a working lab. Edit {shown}/lab.toml to make it your own.\n\n  \
         kubedrill start {shown}    try it as a student\n  \
         kubedrill lint {shown}     check its files\n  \
         kubedrill verify {shown}   test that it grades correctly"
    );
    Ok(status::DONE)
}

fn write(path: &Path, text: &str) -> Result<(), Error> {
    let io = Error::io("write", path);
    if let Some(dir) = path.parent() {
        fs::create_dir_all(dir).map_err(io)?;
    }
    fs::write(path, text).map_err(io)
}
