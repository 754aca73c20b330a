use super::*;
use crate::layer::{Tree, chmod, remove};

/// Unpacks next to a directory `out`, which must not change. `OUT` is its absolute path.
fn unpack(layers: &str) -> Result<String> {
    let dir = tempfile::tempdir_in("/tmp").unwrap();
    let (root, outside) = (dir.path().join("root"), dir.path().join("out"));
    let mut bystander = Tree::create(&outside)?;
    bystander.apply(&mut layer("secret=1 d/").as_slice())?;
    bystander.finish()?;
    let mut tree = Tree::create(&root)?;
    let result = (layers.replace("OUT", outside.to_str().unwrap()).split('|'))
        .try_for_each(|words| tree.apply(&mut layer(words).as_slice()))
        .and_then(|()| tree.finish())
        .map(|()| listing(&root));
    assert_eq!(outside.join("secret").metadata()?.nlink(), 1, "{layers}");
    chmod(&root, 0o755)?;
    remove(&root)?;
    assert_eq!(listing(dir.path()), "out/ out/d/ out/secret=1", "{layers}");
    Ok(result?)
}

#[test]
fn layers_are_flattened() {
    for (layers, expected) in [
        ("./ ./a=1 b=1 | a=2", "a=2 b=1"),
        ("a d/x b | .wh.a .wh.d .wh.none none/.wh.x", "b"),
        ("d/old | d/.wh..wh..opq d/new", "d/ d/new"),
        ("d/old d/e/old | d/e/new d/.wh..wh..opq", "d/ d/e/ d/e/new"),
        ("a=1 | a=2 .wh.a", "a=2"),
        ("a | .wh..wh..opq b", "b"),
        ("a d/x | a/ a/x d=1", "a/ a/x d=1"),
        ("a=1 b&a | a=2", "a=2 b=1"),
        ("d/:555 d/a:400 | d/b d/.wh.a t/:1777", "d/:555 d/b t/:1777"),
        ("u/b/ b>u/b | b/sh", "b>u/b u/ u/b/ u/b/sh"),
        ("r/ v/r>/r | v/r/pid", "r/ r/pid v/ v/r>/r"),
        ("null! ../../a /b", "a b"),
    ] {
        assert_eq!(unpack(layers).unwrap(), expected, "{layers}");
    }
}

#[test]
fn hostile_layers_stay_inside() {
    for layers in [
        "../out/secret=2 OUT/secret=2",
        "l>OUT l/secret=2 l/new/",
        "l>../out | l/secret=2",
        "l>OUT/secret l=2:600",
        "l>OUT | l/.wh.secret l/.wh..wh..opq ../.wh.out",
        "l>OUT .wh..wh..opq | .wh.l",
        "l/:700 l/d/:700 | l>OUT",
        "l>OUT l/:700",
        "l>OUT/secret h&l:600",
        "a>. b>a/.. b/out/secret=2",
        "o>OUT l>missing/../o l/secret=2",
        ".>OUT secret=2",
    ] {
        unpack(layers).unwrap();
    }
    for (layers, error) in [
        ("h&../out/secret", "no such file"),
        ("h&OUT/secret", "no such file"),
        ("l>OUT h&l/secret", "no such file"),
        (".wh...", "invalid whiteout name"),
        (".wh.", "invalid whiteout name"),
        ("a>b b>a a/x", "too many levels"),
    ] {
        assert_fails(unpack(layers), error);
    }
}

#[test]
fn random_layers_stay_inside() {
    let words: Vec<_> =
        "| a/:700 a/d/:700 a>OUT a>.. a>b b>a/out b>../out a/b>../.. a=2 a/secret=2 \
        b/secret=2 a/b/out/x b&a b&a/secret .wh.a a/.wh.secret b/.wh..wh..opq"
            .split(' ')
            .collect();
    let runs = std::env::var("KUBEDRILL_LAYER_RUNS").map_or(100, |runs| runs.parse().unwrap());
    let unpacked = (0..runs).filter(|seed: &usize| {
        let dice = <sha2::Sha256 as sha2::Digest>::digest(seed.to_le_bytes());
        let chosen: Vec<_> = dice[..6]
            .iter()
            .map(|die| words[usize::from(*die) % words.len()])
            .collect();
        unpack(&chosen.join(" ")).is_ok()
    });
    assert!(unpacked.count() > runs / 5);
}

#[test]
fn oversized_and_truncated_layers_are_refused() {
    let long_name = |name: String| {
        let mut tar = tar::Builder::new(Vec::new());
        append(&mut tar, EntryType::GNULongName, "name", 0, name.as_bytes());
        append(&mut tar, EntryType::Regular, "a", 0, b"");
        tar.into_inner().unwrap()
    };
    let mut huge = tar::Header::new_gnu();
    huge.set_size(1 << 40);
    huge.set_cksum();
    for (bytes, error) in [
        (long_name("a".repeat(2 << 20)), "tar header too long"),
        (long_name("a/".repeat(200)), "file name too long"),
        (huge.as_bytes().to_vec(), "exceeds the limit"),
        (layer("a=12345")[..514].to_vec(), "unexpected EOF"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let mut tree = Tree::create(&dir.path().join("root")).unwrap();
        assert_fails(tree.apply(&mut bytes.as_slice()).map_err(Into::into), error);
    }
}
