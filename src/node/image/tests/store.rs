use std::time::Duration;

use super::*;
use crate::Sources;

#[test]
fn images_are_found_by_any_form_of_their_name() {
    let (_dir, store) = new_store();
    assert!(store.list().unwrap().is_empty());
    let sample = Sample::new("a");
    let id = sample.load(&store, "web").unwrap().id;
    let pinned = format!("web:other@{}", sample.top().digest);
    for name in [
        "web",
        "library/web:latest",
        "docker.io/web",
        "index.docker.io/web",
        &pinned,
        &id,
        &id[7..15],
    ] {
        assert_eq!(store.find(name).unwrap().expect(name).id, id);
    }
    for name in ["", "sha256:", "web:1", "Web", "localhost/web", "../x"] {
        assert!(store.find(name).unwrap().is_none(), "{name}");
    }
}

#[test]
fn removal_keeps_shared_layers_and_trees_in_use() {
    let (_dir, store) = new_store();
    let old = Sample::new("base | old").load(&store, "web").unwrap();
    let new = Sample::new("base | new").load(&store, "web").unwrap();
    assert!(store.find(&old.id).unwrap().unwrap().repo_tags.is_empty());
    store.unpack(&old).unwrap();
    store.remove(&old.id).unwrap().unwrap();
    assert_eq!(listing(&store.unpack(&new).unwrap()), "base new");
    store.prune_trees(&[old.id]).unwrap();
    assert_eq!(counts(&store), [4, 0, 2]);
    store.prune_trees(&[]).unwrap();
    assert_eq!(counts(&store), [4, 0, 1]);
}

#[test]
fn loading_again_repairs_damage_and_removes_leftovers() {
    let (_dir, store) = new_store();
    let sample = Sample::new("a=1");
    sample.load(&store, "web").unwrap();
    fs::create_dir_all(store.ingest().join("kubedrill-killed/tree")).unwrap();
    for (blob, _) in &sample.0 {
        fs::write(store.blob(&blob.digest), "").unwrap();
    }
    assert!(store.list().unwrap().is_empty());
    let image = sample.load(&store, "web").unwrap();
    assert_eq!(listing(&store.unpack(&image).unwrap()), "a=1");
    assert_eq!(counts(&store), [3, 0, 1]);
}

#[test]
fn concurrent_changes_lose_nothing() {
    let (_dir, store) = new_store();
    std::thread::scope(|scope| {
        for thread in 0..4 {
            let store = &store;
            scope.spawn(move || {
                let common = Sample::new("a | b")
                    .load(store, &format!("common:{thread}"))
                    .unwrap();
                assert_eq!(listing(&store.unpack(&common).unwrap()), "a b");
                let own = Sample::new(&format!("c | d={thread}"))
                    .load(store, &format!("own:{thread}"))
                    .unwrap();
                assert_eq!(
                    listing(&store.unpack(&own).unwrap()),
                    format!("c d={thread}")
                );
                store.remove(&own.id).unwrap().unwrap();
                store.prune_trees(&[]).unwrap();
            });
        }
    });
    assert_eq!(
        store.remove("common:0").unwrap().unwrap().repo_tags.len(),
        4
    );
    assert_eq!(counts(&store), [0, 0, 1]);
}

#[test]
fn a_layer_must_match_the_configuration() {
    let (_dir, store) = new_store();
    let forged = Sample::edited("evil", |spec| {
        spec["rootfs"]["diff_ids"][0] = oci::Digest::from_bytes(&layer("good")).to_string().into();
    });
    assert_fails(
        store.unpack(&forged.load(&store, "web").unwrap()),
        "wrong diff id",
    );
    assert_eq!(counts(&store), [3, 0, 0]);
}

#[test]
fn the_users_images_come_before_recipes() {
    let ((_a, user), (_b, node)) = (new_store(), new_store());
    let loaded = Sample::new("mine")
        .with_index(go::ARCH)
        .load(&user, "nginx")
        .unwrap();
    let _hostile = hold_lock(&user.dir);
    let sources = Sources {
        shared: vec![user],
        recipes: true,
        ..Sources::default()
    };
    let pulled = node.pull("nginx", &sources).unwrap();
    assert_eq!(listing(&node.unpack(&pulled).unwrap()), "mine");
    assert_eq!(pulled.repo_digests, loaded.repo_digests);
    assert!(node.pull("nginx:1.27", &sources).unwrap().is_recipe);
}

#[test]
fn an_oversized_image_is_refused_before_its_layers_are_read() {
    for size_bytes in [9 << 30, u64::MAX] {
        let ((_dir, store), mut sample) = (new_store(), Sample::new("a | b"));
        let layers = vec![
            oci::Descriptor {
                size_bytes,
                ..sample.0[0].0.clone()
            };
            2
        ];
        let config = sample.0[2].0.clone();
        sample.add(oci::MANIFEST, oci::Manifest { config, layers }.to_bytes());
        assert_fails(sample.load(&store, "web"), "larger than 16 GiB");
    }
}

fn hold_lock(dir: &Path) -> impl Drop + use<> {
    crate::files::lock(dir, nix::fcntl::FlockArg::LockExclusive, Duration::ZERO).unwrap()
}

#[test]
fn a_lock_that_is_never_released_is_reported() {
    let (_dir, store) = new_store();
    Sample::new("a").load(&store, "web").unwrap();
    let store = store.with_lock_timeout(Duration::ZERO);
    for held in ["", "blobs/sha256"] {
        let _hostile = hold_lock(&store.dir.join(held));
        assert_fails(store.remove("web"), "is locked by another process");
    }
}
