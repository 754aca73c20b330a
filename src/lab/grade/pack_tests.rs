//! Tests of packs: built-in labs, pools and hashes.

use std::{collections::BTreeSet, fs, path::Path};

use lab_format::{LoadError, Pack, Summaries, pack::Item, standard};

use crate::load_pack;

fn lab(id: &str, head: &str) -> String {
    format!(
        "[lab]\nid = {id:?}\ntitle = \"A lab\"\n{head}\n\
         [[task]]\nid = \"one\"\ntext = \"Do it.\"\n[[task.check]]\nfile = \"/one\"\n\
         [[task]]\nid = \"two\"\ntext = \"Do it.\"\n[[task.check]]\nfile = \"/two\"\n"
    )
}

fn write(file: &Path, text: &str) {
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, text).unwrap();
}

/// A directory with the labs `a` to `e` and `both`. `both` and `shipped` are built in.
fn labs() -> tempfile::TempDir {
    let shipped = lab("shipped", "competencies = [\"x/first\", \"x/second\"]");
    let both = lab("both", "[cluster]\nusers = true");
    standard::register(format!("both/lab.toml\0{both}\0shipped/lab.toml\0{shipped}\0").leak());
    let dir = tempfile::tempdir().unwrap();
    for id in ["a", "b", "c", "d", "e", "both"] {
        write(&dir.path().join(id).join("lab.toml"), &lab(id, ""));
    }
    dir
}

fn load(labs: &Path, items: &str) -> Result<Pack, LoadError> {
    let file = labs.join("packs/test.toml");
    let text = format!("item = [{items}]\n[pack]\nid = \"test\"\ntitle = \"A test\"\n");
    write(&file, &text);
    load_pack(&file)
}

const POOLS: &str = r#"{ pool = ["a", "b", { lab = "c", tasks = "two" }], draw = 2, weight = 25 },
    { lab = "shipped", weight = 17 }, { pool = ["d", "e", "both"], weight = 33 }"#;

fn names(pack: &Pack) -> Vec<&str> {
    pack.items.iter().map(|item| item.lab.as_str()).collect()
}

#[test]
fn a_lab_next_to_the_pack_wins_unless_the_item_says_otherwise() {
    let labs = labs();
    for (keys, is_builtin, competency, users) in [
        (r#"lab = "shipped""#, true, "x/first", false),
        (
            r#"pool = ["shipped"], competency = "x/second""#,
            true,
            "x/second",
            false,
        ),
        (r#"lab = "both""#, false, "both", false),
        (r#"lab = "both", builtin = true"#, true, "both", true),
        (
            r#"pool = [{ lab = "both", builtin = true }]"#,
            true,
            "both",
            true,
        ),
    ] {
        let pack = load(labs.path(), &format!("{{ {keys}, weight = 100 }}")).unwrap();
        let item = &pack.items[0];
        assert_eq!(standard::is_builtin(&item.dir), is_builtin, "{keys}");
        assert_eq!(item.competency, competency, "{keys}");
        let summary = Summaries::default().pack(&pack.file).unwrap();
        assert_eq!(summary.users, users, "{keys}");
    }
}

#[test]
fn every_draw_is_a_whole_exam() {
    let pack = load(labs().path(), POOLS).unwrap();
    assert_eq!(pack.items[2].tasks, ["two"]);
    let mut exams = BTreeSet::new();
    for seed in (0..200).chain([u64::MAX]) {
        let drawn = pack.drawn(seed);
        assert_eq!(drawn.items.iter().map(|item| item.weight).sum::<u32>(), 100);
        assert_eq!(names(&drawn.drawn(7)), names(&drawn));
        assert_eq!(drawn.sha256, pack.sha256);
        exams.insert(names(&drawn).join(" "));

        let seeds = pack.covering_seeds(seed);
        assert_eq!((seeds[0], seeds.len()), (seed, 3));
        let items = seeds.into_iter().flat_map(|seed| pack.drawn(seed).items);
        let seen: BTreeSet<_> = items.map(|item| item.lab).collect();
        assert_eq!(seen.len(), pack.items.len());
    }
    assert_eq!(exams.len(), 9, "{exams:?}");
}

#[test]
fn unusable_labs_are_replaced_from_their_own_pool_first() {
    let pack = load(labs().path(), POOLS).unwrap();
    for (unusable, expected) in [
        ("", "b c shipped e"),
        ("c", "b a shipped e"),
        ("d e", "b c shipped both"),
        ("d e both", "b c shipped a"),
        ("a d shipped", "b c both e"),
        ("a d both shipped", "b c e"),
        ("a b c d both shipped", "e"),
        ("a b c d e both shipped", "b c shipped e"),
    ] {
        let is_usable = |item: &Item| !unusable.split(' ').any(|name| item.lab == name);
        let exam = pack.drawn_with(0, &pack.replacements(0, &is_usable));
        assert_eq!(names(&exam).join(" "), expected, "{unusable}");
        assert_eq!(exam.items.iter().map(|item| item.weight).sum::<u32>(), 100);
    }
}

#[test]
fn the_weight_of_a_lab_that_is_left_out_is_shared_in_proportion() {
    let mut pack = load(labs().path(), POOLS).unwrap().drawn(0);
    for (item, weight) in pack.items.iter_mut().zip([10, 20, 30, 40]) {
        item.weight = weight;
    }
    let replacements = pack.replacements(0, &|item| item.weight != 30);
    let items = pack.drawn_with(0, &replacements).items;
    assert_eq!(
        Vec::from_iter(items.iter().map(|item| item.weight)),
        [14, 29, 57]
    );
}

/// Saved exams and practice codes rely on this.
#[test]
fn draws_never_change() {
    let pack = load(labs().path(), POOLS).unwrap();
    let drawn = [0, 1, 2, 3].map(|seed| names(&pack.drawn(seed)).join(" "));
    assert_eq!(
        drawn,
        [
            "b c shipped e",
            "a b shipped d",
            "a c shipped both",
            "b c shipped e"
        ]
    );
}

#[test]
fn a_pack_has_labs_of_its_own_and_may_name_drills() {
    let labs = labs();
    for dir in ["packs/test/a", "packs/other/b", "drills/quick"] {
        let id = dir.rsplit('/').next().unwrap();
        write(&labs.path().join(dir).join("lab.toml"), &lab(id, ""));
    }
    let items = r#"{ pool = ["a", "b", "quick"], weight = 100 }"#;
    let pack = load(labs.path(), items).unwrap();
    let dirs = Vec::from_iter(pack.items.into_iter().map(|item| item.dir));
    let expected = ["packs/test/a", "b", "drills/quick"].map(|dir| labs.path().join(dir));
    assert_eq!(dirs, expected);

    let (own, elsewhere) = (labs.path().join("packs/test"), self::labs());
    fs::rename(&own, labs.path().join("moved")).unwrap();
    std::os::unix::fs::symlink(elsewhere.path(), own).unwrap();
    let Err(LoadError::Invalid(errors)) = load(labs.path(), items) else {
        panic!("a link out of the labs was followed");
    };
    assert!(errors[0].to_string().contains("leads out"), "{errors:?}");
}

#[test]
fn shuffling_changes_only_the_order() {
    let plain = load(labs().path(), POOLS).unwrap();
    let shuffled = Pack {
        shuffle: true,
        ..plain.clone()
    };
    let mut first_labs = BTreeSet::new();
    for seed in 0..200 {
        let (exam, expected) = (shuffled.drawn(seed), plain.drawn(seed));
        assert_eq!(names(&exam), names(&shuffled.drawn(seed).drawn(7)));
        let set = |pack| BTreeSet::from_iter(names(pack));
        assert_eq!(set(&exam), set(&expected));
        first_labs.insert(exam.items[0].lab.clone());
    }
    assert_eq!(first_labs.len(), plain.items.len());
}

#[test]
fn the_hash_covers_the_labs_but_not_their_place() {
    let labs = labs();
    let hash = |labs: &Path| load(labs, POOLS).unwrap().sha256;
    let before = hash(labs.path());
    assert_eq!(before, hash(self::labs().path()));
    write(&labs.path().join("e/lab.toml"), &lab("e", "minutes = 3"));
    assert_ne!(before, hash(labs.path()));
}

#[test]
fn mistakes_in_items_are_named() {
    let labs = labs();
    for (keys, says) in [
        (r#"lab = "shiped""#, "did you mean `shipped`?"),
        (r#"pool = ["a", "bot"]"#, "did you mean `both`?"),
        (
            r#"lab = "shipped", builtin = false"#,
            "the name of a directory",
        ),
        (r#"lab = "a", builtin = true"#, "the name of a built-in lab"),
        (r#"tasks = "one""#, "names no lab"),
        (r#"lab = "a", pool = ["b"]"#, "both `lab` and `pool`"),
        (r#"lab = "a", draw = 1"#, "nothing to draw from"),
        ("pool = []", "is empty"),
        ("pool = [1]", "wrong type"),
        (r#"pool = ["../a"]"#, "not a valid name"),
        (r#"pool = ["a", { lab = "a" }]"#, "appears twice"),
        (r#"pool = ["a"], tasks = "one""#, "not to a pool"),
        (r#"pool = [{ lab = "a", tasks = "on" }]"#, "no task `on`"),
        (r#"pool = ["a"], competency = "x/first""#, "does not cover"),
        (r#"pool = ["a"], draw = 2"#, "from a pool of 1"),
        (r#"pool = ["a"], draw = 0"#, "out of range"),
        (r#"pool = ["a", "b"], draw = 2"#, "add up to 200"),
    ] {
        let loaded = load(labs.path(), &format!("{{ {keys}, weight = 100 }}"));
        let Err(LoadError::Invalid(errors)) = loaded else {
            panic!("{keys}: {loaded:?}");
        };
        let says_it = |error: &lab_format::diagnostic::Diagnostic| {
            format!("{error}: {}", error.label).contains(says)
        };
        assert!(errors.iter().any(says_it), "{keys}: {errors:?}");
    }
}
