use super::*;
use crate::Sources;

fn pull(store: &Store, name: &str) -> Result<Image> {
    store.pull(
        name,
        &Sources {
            recipes: true,
            ..Sources::default()
        },
    )
}

#[test]
fn every_recipe_contains_its_command() {
    for (names, _) in crate::recipes() {
        let (_dir, store) = new_store();
        let name = match kube_api::image::repository(names[0]) {
            "etcd" => format!("{}:3.5.16-0", names[0]),
            name @ ("kube-apiserver" | "kube-proxy") => {
                kube_api::version::Version::default().image(name)
            }
            _ => names[0].into(),
        };
        let image = pull(&store, &name).unwrap();
        let command = image
            .config
            .entrypoint
            .first()
            .or(image.config.cmd.first())
            .unwrap();
        let path = crate::layer::clean_path(&Path::new("/usr/local/bin").join(command));
        let is_there = store
            .unpack(&image)
            .unwrap()
            .join(&path)
            .symlink_metadata()
            .is_ok();
        assert!(
            is_there || path.ends_with("sh") || path.ends_with("bash"),
            "{name}"
        );
    }
}

#[test]
fn recipes_have_no_unknown_keys() {
    let known = "names from versions limitation essential entrypoint cmd user working_dir stop_signal env ports \
        volumes users groups directories programs busybox from_host unavailable installers commands files links";
    for (name, recipe) in crate::recipe::RECIPES.iter() {
        for key in recipe.as_table().unwrap().keys() {
            assert!(known.split(' ').any(|known| known == key), "{name}.{key}");
        }
    }
}

#[test]
fn the_tag_selects_version_and_base() {
    let (_dir, store) = new_store();
    for (tag, version, base) in [
        ("1.27", "1.27.5", "VERSION_ID=\"13\""),
        ("1.7.9", "1.7.9", "debian"),
        ("stable-alpine", "1.28.0", "alpine"),
    ] {
        let image = pull(&store, &format!("nginx:{tag}")).unwrap();
        assert_eq!(image.config.env[1], format!("NGINX_VERSION={version}"));
        let release = store.unpack(&image).unwrap().join("etc/os-release");
        assert!(fs::read_to_string(release).unwrap().contains(base), "{tag}");
    }
    for (name, error) in [
        ("nginx:1.999", "docker.io/library/nginx:1.999: not found"),
        ("ngnix", "pull access denied"),
        ("Nginx", "must be lowercase"),
        ("someone/tools:nightly", "not built into kubedrill"),
        ("curlimages/curl:nightly", "not found"),
        ("mongo", "not built into kubedrill"),
        ("example.com/nginx", "not built into kubedrill"),
    ] {
        assert_fails(pull(&store, name), error);
    }
}

#[test]
fn small_images_list_their_commands() {
    let (_dir, store) = new_store();
    for (name, expected) in [
        ("busybox", Some("awk ps")),
        ("alpine", Some("awk getent ps")),
        ("curlimages/curl", Some("awk curl getent ps")),
        ("nicolaka/netshoot", Some("awk curl getent jq ps")),
        ("nginx", None),
        ("nginx:alpine", None),
    ] {
        let tree = store.unpack(&pull(&store, name).unwrap()).unwrap();
        let list = fs::read_to_string(tree.join("usr/local/share/kubedrill/commands"));
        let found = list.ok().map(|list| {
            let mut names = vec!["awk", "curl", "getent", "jq", "ps"];
            names.retain(|name| list.split_whitespace().any(|listed| listed == *name));
            names.join(" ")
        });
        assert_eq!(found.as_deref(), expected, "{name}");
    }
}

#[test]
fn a_loaded_image_wins_over_a_built_in_one() {
    let ((_host_dir, host), (_node_dir, node)) = (new_store(), new_store());
    let name = "registry.k8s.io/e2e-test-images/busybox:1.37.0-1";
    let other = Sample::new("mine").load(&host, name).unwrap();
    let sources = Sources {
        shared: vec![host],
        recipes: true,
        ..Sources::default()
    };
    assert_eq!(node.pull(name, &sources).unwrap().id, other.id);
}

#[test]
fn mirrors_have_the_same_images() {
    let (_dir, store) = new_store();
    for (mirrored, original) in [
        ("mirror.gcr.io/library/nginx:1.27", "nginx:1.27"),
        ("mirror.gcr.io/busybox", "busybox"),
        ("gcr.io/google-containers/busybox:1.27", "busybox:1.27"),
        ("gcr.io/google_containers/pause:3.1", "k8s.gcr.io/pause:3.1"),
        (
            "registry.k8s.io/e2e-test-images/busybox:1.36.1-1",
            "busybox:1.36.1",
        ),
        (
            "ghcr.io/nginxinc/nginx-unprivileged",
            "nginxinc/nginx-unprivileged",
        ),
        ("public.ecr.aws/docker/library/redis:7", "redis:7"),
        ("public.ecr.aws/nginx/nginx:alpine", "nginx:alpine"),
        (
            "quay.io/nginx/nginx-unprivileged",
            "nginxinc/nginx-unprivileged",
        ),
    ] {
        let image = pull(&store, mirrored).unwrap();
        assert!(image.repo_tags.contains(&crate::full_name(mirrored)));
        assert_eq!(image.id, pull(&store, original).unwrap().id);
    }
    let missing = "mirror.gcr.io/library/nginx:1.999";
    assert_fails(pull(&store, missing), &format!("{missing}: not found"));
}
