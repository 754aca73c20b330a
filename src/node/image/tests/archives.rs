use std::process::Command;

use super::*;

pub(super) fn skopeo(dir: &Path, args: &str) {
    let mut command = Command::new(testkit::built::reference("debian/skopeo"));
    command
        .args(["--insecure-policy", "copy", "-q"])
        .args(args.split(' '));
    assert!(
        command.current_dir(dir).status().unwrap().success(),
        "{args}"
    );
}

#[test]
fn skopeos_archives_are_loaded() {
    let files = testkit::archived_directory("image-archives", &|dir| {
        let layers = "a=1 d/x | b | .wh.a d/.wh..wh..opq d/y | b";
        for (name, sample) in [
            (
                "amd64",
                Sample::edited(layers, |spec| spec["architecture"] = "amd64".into()),
            ),
            (
                "arm64",
                Sample::edited(layers, |spec| spec["architecture"] = "arm64".into()),
            ),
        ] {
            fs::write(dir.join("source"), sample.archive()).unwrap();
            for target in [
                format!("docker-archive:docker-{name}:web:1"),
                format!("oci-archive:oci-{name}:web:1"),
                format!("oci-archive:zstd-{name}:web:1 --dest-compress-format=zstd"),
            ] {
                skopeo(dir, &format!("oci-archive:source {target}"));
            }
        }
    });
    let path = |format| files.path().join(format!("{format}-{}", go::ARCH));
    for format in ["docker", "oci", "zstd"] {
        let (_dir, store) = new_store();
        let image = store.load(&path(format), None).unwrap().remove(0);
        assert_eq!(image.repo_tags, ["docker.io/library/web:1"]);
        assert_eq!(image.config.cmd, ["run"]);
        assert_eq!(listing(&store.unpack(&image).unwrap()), "b d/ d/y");
    }
}

#[test]
fn bad_archives_leave_nothing_behind() {
    let (_dir, store) = new_store();
    let edited = |edit| Sample::edited("a", edit).archive();
    let only = |name, document: Value| {
        let mut tar = tar::Builder::new(Vec::new());
        append(&mut tar, EntryType::Symlink, "link", 0, b"/etc/passwd");
        append(
            &mut tar,
            EntryType::Regular,
            name,
            0,
            document.to_string().as_bytes(),
        );
        tar.into_inner().unwrap()
    };
    let mut tampered = Sample::new("a=1");
    tampered.0[0].1 = layer("a=2");
    for (archive, error) in [
        (b"text".to_vec(), "not a tar archive"),
        (Sample::new("a").archive()[..700].to_vec(), "truncated"),
        (layer("etc/passwd"), "not an image archive"),
        (layer("index.json={"), "invalid JSON"),
        (layer("index.json=7"), "has no images"),
        (
            only("manifest.json", json!([{"Config": "link"}])),
            "\"link\": not found",
        ),
        (
            only(
                "index.json",
                json!({"manifests": [{"digest": "sha256:../x"}]}),
            ),
            "invalid checksum",
        ),
        (tampered.archive(), "unexpected commit digest"),
        (
            edited(|spec| spec["os"] = "windows".into()),
            "no match for platform",
        ),
        (
            Sample::new("a").with_index("sparc").archive(),
            "no match for platform",
        ),
        (
            edited(|spec| spec["rootfs"] = 1.into()),
            "mismatched image rootfs",
        ),
        (
            edited(|spec| spec["config"]["Labels"][oci::RECIPE_LABEL] = "".into()),
            "is reserved",
        ),
    ] {
        assert_fails(load(&store, &archive, Some("web")), error);
        assert_eq!(counts(&store), [0, 0, 0], "{error}");
    }
    assert_fails(
        load(&store, &Sample::new("a").archive(), None),
        "set one with --name",
    );
}

#[test]
fn an_allowance_counts_unpacked_bytes() {
    let gzip = |bytes: &[u8]| {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        std::io::Write::write_all(&mut encoder, bytes).unwrap();
        encoder.finish().unwrap()
    };
    let words = format!("a={}", "0".repeat(600 << 10));
    let mut packed_layer = Sample::new(&words);
    let config = packed_layer.0[1].0.clone();
    let layers = vec![packed_layer.add(&format!("{}+gzip", oci::LAYER), gzip(&layer(&words)))];
    packed_layer.add(oci::MANIFEST, Manifest { config, layers }.to_bytes());
    packed_layer.0.remove(0);

    // Each archive, and how often it fits into 1 MiB.
    for (archive, count) in [
        (packed_layer.archive(), 1),
        (gzip(&Sample::new(&words.replace('0', "00")).archive()), 0),
        (Sample::new(&"a ".repeat(300)).archive(), 0),
    ] {
        let ((dir, store), mut budget) = (new_store(), crate::SizeBudget::new(1 << 20));
        let path = dir.path().join("archive");
        fs::write(&path, archive).unwrap();
        for _ in 0..count {
            store.load_within(&path, Some("web"), &mut budget).unwrap();
        }
        let refused = store.load_within(&path, Some("other"), &mut budget);
        assert_fails(refused, "more than 1 MiB");
        assert!(store.find("other").unwrap().is_none());
    }
}
