//! Protobuf in etcd and in responses.

use std::process::Command;

use kube_api::object::{self, text};
use kube_api::protobuf::{self, MEDIA_TYPE};
use kube_api::resources::{Registry, Resource};
use serde_json::{Value, json};
use testkit::{Transcript, built};

use crate::support::apiserver::{Request, Response, Server, Setup};
use crate::support::endpoint::{base64, plain};
use crate::support::side::Side;

const MAPS: &str = "/api/v1/namespaces/default/configmaps";

/// An object of `stored.txt`. Nothing in it depends on chance or the time.
struct Sample {
    kind: &'static Resource,
    object: Value,
    key: String,
    path: String,
}

fn samples() -> Vec<Sample> {
    let sample = |yaml: &str| {
        let (mut object, _) = go::yaml::parse_strict(yaml, 1000).expect(yaml);
        let kind = Registry::builtin().by_kind(text(&object, "apiVersion"), text(&object, "kind"));
        let kind = kind.expect(yaml);
        for (field, value) in [
            ("metadata.name", "x"),
            ("metadata.namespace", "default"),
            ("metadata.uid", "0"),
            ("metadata.creationTimestamp", "2020-01-02T03:04:05Z"),
        ] {
            if kind.namespaced || field != "metadata.namespace" {
                object::set_default(&mut object, field, value.into());
            }
        }
        Sample {
            kind,
            key: kind.key("default", object::name(&object)),
            path: kind.path("default", object::name(&object)),
            object,
        }
    };
    let paragraphs = include_str!("stored.txt").split("\n\n");
    paragraphs.map(sample).collect()
}

impl Sample {
    fn put(&self, server: &Server, value_base64: &str) {
        let put = json!({"key": base64(&self.key), "value": value_base64});
        let etcd = plain(server.etcd().client);
        etcd.post("/v3/kv/put", &put).expect("etcd answers");
    }

    fn stored_base64(&self, server: &Server) -> String {
        let etcd = plain(server.etcd().client);
        let range = etcd.post("/v3/kv/range", &json!({"key": base64(&self.key)}));
        text(&range.expect("etcd answers")["kvs"][0], "value").to_owned()
    }

    /// The JSON that a server makes of it, without the resource version.
    fn served(&self, server: &Server) -> String {
        let mut object = server.send(&Request::new("GET", &self.path, "")).json();
        object::remove(&mut object, "metadata.resourceVersion");
        object.to_string()
    }

    /// Puts JSON into etcd, and has the server store it in its own way by an update that changes
    /// nothing.
    fn migrate(&self, server: &Server, json: &str) {
        self.put(server, &base64(json));
        testkit::eventually(&self.path, || {
            let current = server.send(&Request::new("GET", &self.path, "")).body;
            let answer = server.send(&Request::new("PUT", &self.path, current));
            testkit::ensure(answer.status == 200, answer.json())
        });
    }
}

#[test]
fn stored_objects_are_those_of_the_reference() {
    let (ours, samples) = (Server::start(Side::Ours, &Setup::default()), samples());
    let recorded = built::recorded("apiserver/stored", || {
        let program = Command::new(built::reference("node/bin/kube-apiserver"));
        let theirs = ours.beside(program, &Setup::default());
        let mut answers = Transcript::default();
        for sample in &samples {
            sample.migrate(&theirs, &sample.object.to_string());
            let served = sample.served(&theirs);
            answers.add(&sample.key, sample.stored_base64(&theirs));
            answers.add(&sample.path, &served);
            sample.migrate(&ours, &served);
            assert_eq!(sample.served(&theirs), served, "as we wrote it");
        }
        answers
    });
    for sample in &samples {
        let [stored, served] = [&sample.key, &sample.path].map(|asked| recorded.answer(asked));
        sample.put(&ours, stored);
        assert_eq!(sample.served(&ours), served, "as the reference wrote it");
        // The reference stores definitions in an older version.
        if sample.kind.group != "apiextensions.k8s.io" {
            sample.migrate(&ours, served);
            assert_eq!(sample.stored_base64(&ours), stored, "{}", sample.key);
        }
    }

    let flags = &["--storage-media-type=application/json"];
    let writes_json = ours.another(&Setup { flags, files: &[] });
    let map = &samples[0];
    let current = writes_json.send(&Request::new("GET", &map.path, "")).body;
    writes_json.send(&Request::new("PUT", &map.path, current));
    let json = format!("{}\n", recorded.answer(&map.path));
    assert_eq!(map.stored_base64(&ours), base64(&json));
}

/// A request as Go's clients send it. `shape` has further parameters of the accepted type.
fn request(method: &str, path: &str, shape: &str, body: &Value) -> Request {
    let body = protobuf::encode(body).map_or_else(Vec::new, |encoded| encoded.bytes);
    let mut request = Request::new(method, path, body);
    request.headers.extend([
        ("content-type".into(), MEDIA_TYPE.into()),
        ("accept".into(), format!("{MEDIA_TYPE}{shape}, */*")),
    ]);
    request
}

#[track_caller]
fn decoded(response: &Response) -> Value {
    assert_eq!(response.headers["content-type"], MEDIA_TYPE);
    protobuf::decode(&response.body, usize::MAX).expect("protobuf")
}

#[test]
fn clients_get_the_same_in_protobuf_as_in_json() {
    let server = Server::start(Side::Ours, &Setup::default());
    let get = |path: &str, shape: &str| server.send(&request("GET", path, shape, &Value::Null));
    let get_json = |path: &str| server.send(&Request::new("GET", path, "")).json();
    for Sample {
        kind, object, path, ..
    } in samples()
    {
        let collection = kind.path("default", "");
        let created = decoded(&server.send(&request("POST", &collection, "", &object)));
        // A Pod needs the service account, which no controller creates here.
        if kind.kind == "Pod" {
            assert_eq!(created["reason"], "Forbidden");
            continue;
        }
        assert_eq!(created["kind"], kind.kind, "{created}");
        let mut expected = get_json(&path);
        // Protobuf has no place for the types of embedded objects.
        if let Some(claim) = expected.pointer_mut("/spec/volumeClaimTemplates/0") {
            object::remove(claim, "apiVersion");
            object::remove(claim, "kind");
        }
        assert_eq!(decoded(&get(&path, "")), expected);
        let items = &decoded(&get(&collection, ""))["items"];
        let mut items = items.as_array().expect("items").iter();
        assert!(items.any(|item| kind.with_type_meta(item) == expected));
    }
    let missing = format!("{MAPS}/missing");
    assert_eq!(decoded(&get(&missing, "")), get_json(&missing));

    // Of custom objects, only the metadata has a protobuf form.
    let cats = "/apis/example.com/v1/cats";
    let cat = json!({"apiVersion": "example.com/v1", "kind": "Cat", "metadata": {"name": "tom"}});
    let cat = server
        .send(&Request::new("POST", cats, cat.to_string()))
        .json();
    assert_eq!(get(cats, "").json()["items"][0], cat);
    let list = decoded(&get(
        cats,
        ";as=PartialObjectMetadataList;g=meta.k8s.io;v=v1",
    ));
    assert_eq!(list["items"], json!([{"metadata": cat["metadata"]}]));

    let mut watch = server.open(&request(
        "GET",
        &format!("{MAPS}?watch=1"),
        "",
        &Value::Null,
    ));
    let media_type = format!("{MEDIA_TYPE};stream=watch");
    assert_eq!(watch.headers()["content-type"], media_type);
    let expected = protobuf::watch_frame("ADDED", &get(&format!("{MAPS}/x"), "").body);
    let mut frame = Vec::new();
    while frame.len() < expected.len() {
        let chunk = server.wait("an event", net::http::chunk(watch.body_mut()));
        frame.extend_from_slice(&chunk.expect("an event"));
    }
    assert_eq!(frame, expected);
}
