//! Grading a class: packs, each student's own values, shards and interruptions.

use std::fs;

use serde_json::Value;
use testkit::{ensure, eventually};

use crate::support::{Home, Running, run, run_batch};

const SECRET: &str = "0123456789abcdef-and-more";

fn write(home: &Home, file: &str, text: &str) {
    let path = home.path().join(file);
    fs::create_dir_all(path.parent().expect("a parent")).expect("a directory");
    fs::write(path, text).expect("written");
}

/// A lab without Kubernetes. `touch /root/$file` solves `shown`, and nobody can solve `hidden`.
fn write_lab(home: &Home, id: &str) {
    let task = |id: &str, text: &str, file: &str| {
        format!("[[task]]\nid = {id:?}\ntext = {text:?}\n[[task.check]]\nfile = \"/root/{file}\"\n")
    };
    let text = format!(
        "[lab]\nid = {id:?}\ntitle = \"A lab\"\ncompetencies = [\"storage/volumes\"]\n\
         [cluster]\ncontrol_planes = 0\nspare = 1\n\
         [vars]\nfile = {{ word = 12 }}\nanswer = {{ word = 12 }}\n{}{}",
        task("shown", "Create /root/{{ file }}.", "{{ file }}"),
        task("hidden", "Guess.", "{{ answer }}")
    );
    write(home, &format!("labs/{id}/lab.toml"), &text);
}

/// Writes the pack `labs/packs/trial.toml`: the task `shown` of `one` for 70 %, of `two` for 30 %.
fn write_pack(home: &Home) {
    let mut pack = String::from("[pack]\nid = \"trial\"\ntitle = \"An exam\"\n");
    for (lab, weight) in [("one", 70), ("two", 30)] {
        write_lab(home, lab);
        pack += &format!(
            "[[item]]\nlab = {lab:?}\ntasks = [\"shown\"]\nweight = {weight}\n\
             competency = \"storage/volumes\"\n"
        );
    }
    write(home, "labs/packs/trial.toml", &pack);
}

#[test]
fn students_are_graded_on_the_values_of_their_codes_however_the_class_is_split() {
    let home = Home::new();
    write_pack(&home);
    let kubedrill = |line: &str, input: &str| {
        let mut command = home.kubedrill(line.split(' '));
        run(command.env("KUBEDRILL_SECRET", SECRET), input)
    };
    let codes = kubedrill("codes labs/packs/trial.toml ada --format=json", "").expect(0);
    let codes: Value = serde_json::from_str(&codes.stdout).expect("JSON");
    let code = codes[0]["code"].as_str().expect("a code");
    let practice = format!("start labs/one --discard --format=json --assignment {code}");
    let practice: Value = serde_json::from_str(&kubedrill(&practice, "").stdout).expect("JSON");
    let file = practice["given"]["file"].as_str().expect("a name");

    // Bob copies from Ada.
    let script = format!("touch /root/{file}; grep -ah SECRET /proc/*/environ; true");
    write(&home, "class/ada/one.sh", &script);
    write(&home, "class/bob/one.sh", &script);
    let grade = "grade labs/packs/trial.toml --results=results";
    let mistaken = kubedrill(&format!("{grade} class"), "").expect(2);
    assert!(mistaken.stderr.contains("--class"), "{mistaken:?}");
    for shard in ["1/2", "2/2"] {
        let line = format!("{grade} --class=class --shard={shard} --no-fail");
        kubedrill(&line, "").expect(0);
    }

    fs::rename(home.path().join("class"), home.path().join("moved")).expect("renamed");
    write(&home, "results/one.bob.json", "{");
    let whole = kubedrill(&format!("{grade} --class=moved"), "").expect(1);
    for row in [
        "ada      70 %, passed  two",
        "bob      0 %, failed   one, two",
    ] {
        assert!(whole.stdout.contains(row), "{whole:?}");
    }
    for words in ["moved/ada/one.sh: reusing", "one.bob.json is damaged"] {
        assert!(whole.stderr.contains(words), "{whole:?}");
    }
    let saved = fs::read_dir(home.path().join("results")).expect("a directory");
    let saved = saved.map(|file| fs::read_to_string(file.expect("a file").path()).expect("text"));
    let saved: Vec<String> = saved.collect();
    assert_eq!(
        saved.len(),
        6,
        "one manifest, four results and the damaged file"
    );
    assert!(!saved.concat().contains(SECRET));
}

#[test]
fn an_interrupted_class_continues_and_the_interrupted_run_has_no_result() {
    let home = Home::new();
    write_lab(&home, "one");
    write(&home, "class/ada.sh", "touch /root/$file");
    write(&home, "class/bob.sh", "exec sleep infinity");
    let grade = || home.kubedrill(["grade", "labs/one", "--class=class", "--time-limit=0"]);
    let running = Running::start(grade().arg("--jobs=2"));
    eventually("the first grade", || {
        let output = running.output();
        ensure(output.contains("ada.sh: 1 of 2 points"), output)
    });
    running.signal("TERM");
    let ended = running.wait().expect(143);
    assert!(ended.stderr.contains("interrupted"), "{ended:?}");
    home.await_no_processes();

    write(&home, "class/bob.sh", "touch /root/$file");
    let ended = run_batch(&mut grade(), 2).expect(1);
    assert!(ended.stderr.contains("ada.sh: reusing"), "{ended:?}");
    assert!(!ended.stderr.contains("grading again"), "{ended:?}");
    assert!(ended.stdout.contains("bob      1 of 2"), "{ended:?}");
}
