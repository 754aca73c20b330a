use kube_api::resources::{EVENTS, PODS};
use kube_testkit::FakeApi;

use super::*;

const CONFIG: &str = r#"{"nodePathMap": [
    {"node": "DEFAULT_PATH_FOR_NON_LISTED_NODES", "paths": ["/opt/disks/"]},
    {"node": "full", "paths": []}, {"node": "two", "paths": ["/a", "/b"]}]}"#;

fn yaml(fields: &str) -> Value {
    go::yaml::parse_one(&format!("{{{fields}}}")).unwrap()
}

/// The path of the volume for the claim `shop/db` with this spec, or the error.
fn place(config: &str, spec: &str, parameters: &str, node: &str) -> String {
    let claim = yaml(&format!(
        "metadata: {{namespace: shop, name: db, uid: u}}, spec: {{{spec}}}"
    ));
    let class = yaml(&format!("parameters: {{{parameters}}}"));
    let node = match node {
        "" => Value::Null,
        name => yaml(&format!("metadata: {{name: {name}}}")),
    };
    let volume = Config::parse(config)
        .and_then(|config| volume::for_claim(&claim, &class, &node, config.paths("c")?));
    volume.map_or_else(|why| why, |volume| volume::path(&volume).to_owned())
}

#[test]
fn claims_and_classes_decide_the_directory() {
    let pattern = |rest: &str| format!("pathPattern: '{{{{ .PVC.Namespace }}}}/{rest}");
    for (spec, parameters, node, end) in [
        ("", "", "one", "/opt/disks/pvc-u_shop_db"),
        ("", "nodePath: /b", "two", "/b/pvc-u_shop_db"),
        ("", "nodePath: /b", "one", "path /b on node one"),
        ("", "", "full", "no local path available on node full"),
        ("", "", "", "no node was specified"),
        ("accessModes: [ReadWriteMany]", "", "one", "access modes"),
        ("selector: {}", "", "one", "Selector is not supported"),
        ("", &pattern("db/{{ .PVName }}'"), "one", "s/shop/db/pvc-u"),
        ("", &pattern("x'"), "one", "{{ .PVC.Name }}/: shop/x"),
        ("", &pattern("db/..'"), "one", "references: shop/db/.."),
        (
            "",
            &pattern("x', allowUnsafePathPattern: 'true'"),
            "one",
            "/opt/disks/shop/x",
        ),
    ] {
        let found = place(CONFIG, spec, parameters, node);
        assert!(found.ends_with(end), "{spec} {parameters}: {found}");
    }
}

#[test]
fn the_configuration_is_checked() {
    let paths =
        |paths: &str| format!(r#"{{"nodePathMap": [{{"node": "a", "paths": [{paths}]}}]}}"#);
    for (config, end) in [
        ("{}", "are unconfigured"),
        (&paths(r#""""#), "must start with / for path  on node a"),
        (&paths(r#""/a/..""#), "root ('/') as path on node a"),
        (&paths(r#""/a", "/a/""#), "duplicate path /a/ on node a"),
        (r#"{"storageClassConfigs": {"d": {}}}"#, "storage class c"),
        (
            r#"{"storageClassConfigs": {"c": {"sharedFileSystemPath": "/nfs"}}}"#,
            "/nfs/pvc-u_shop_db",
        ),
    ] {
        let found = place(config, "accessModes: [ReadWriteMany]", "", "");
        assert!(found.ends_with(end), "{config}: {found}");
    }
}

/// The provisioner, with a claim `db` that is ready for it.
async fn start() -> FakeApi {
    let api = FakeApi::default();
    let template = "{metadata: {name: helper}, spec: {containers: [{name: c}]}}";
    let data = serde_json::json!({"config.json": CONFIG, "helperPod.yaml": template});
    api.create(&CONFIG_MAPS, "config", &format!("data: {data}"));
    api.create(&NODES, "one", "");
    api.create(
        &STORAGE_CLASSES,
        "c",
        "provisioner: p, reclaimPolicy: Delete",
    );
    let claim = "spec: {storageClassName: c}, metadata: {annotations: {\
        volume.kubernetes.io/storage-provisioner: p, volume.kubernetes.io/selected-node: one}}";
    api.create(&PERSISTENT_VOLUME_CLAIMS, "db", claim);
    let settings = Settings {
        name: "p".to_owned(),
        namespace: "default".to_owned(),
        service_account: "account".to_owned(),
        config_map: "config".to_owned(),
        config_file: None,
        helper_pod_file: None,
    };
    Provisioner::new(api.client(), api.clock(), settings).start();
    api.run_until(1.0).await;
    api
}

/// Ends the one helper Pod, which must run this script on the node.
fn finish(api: &FakeApi, script: &str, phase: &str) {
    let [pod] = &api.list(&PODS)[..] else {
        panic!("expected one helper Pod");
    };
    assert_eq!(pod["spec"]["nodeName"], "one");
    assert_eq!(pod["spec"]["containers"][0]["command"][1], script);
    api.patch(
        &PODS,
        object::name(pod),
        &format!("status: {{phase: {phase}}}"),
    );
}

#[tokio::test(start_paused = true)]
async fn a_volume_exists_as_long_as_its_directory() {
    let api = start().await;
    finish(&api, "/script/setup", "Failed");
    api.run_until(14.0).await;
    assert!(api.list(&PERSISTENT_VOLUMES).is_empty() && api.list(&PODS).is_empty());
    let events = api.list(&EVENTS);
    assert!(
        events
            .iter()
            .any(|event| event["reason"] == "ProvisioningFailed")
    );

    api.run_until(16.0).await;
    finish(&api, "/script/setup", "Succeeded");
    api.run_until(40.0).await;
    let volume = api.list(&PERSISTENT_VOLUMES).remove(0);
    assert_eq!(volume["spec"]["claimRef"]["name"], "db");
    assert!(api.list(&PODS).is_empty());

    let name = object::name(&volume);
    api.patch(&PERSISTENT_VOLUME_CLAIMS, "db", "spec: {volumeName: v}");
    let policy = |policy: &str| {
        format!("spec: {{persistentVolumeReclaimPolicy: {policy}}}, status: {{phase: Released}}")
    };
    api.patch(&PERSISTENT_VOLUMES, name, &policy("Retain"));
    api.run_until(61.0).await;
    assert!(api.list(&PODS).is_empty());
    api.patch(&PERSISTENT_VOLUMES, name, &policy("Delete"));
    api.run_until(62.0).await;
    assert_eq!(api.list(&PERSISTENT_VOLUMES).len(), 1);
    finish(&api, "/script/teardown", "Succeeded");
    api.run_until(64.0).await;
    assert!(api.list(&PERSISTENT_VOLUMES).is_empty());
}
