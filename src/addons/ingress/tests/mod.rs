//! Runs the cases in `ingress.yaml` and `gateway.yaml`. The first document of each lists objects
//! that all its cases have, besides those of `cluster.yaml`. A case has:
//!
//! - `case`: its name;
//! - `objects`: more objects, oldest first, each as `{Kind: key, …}`;
//! - `requests`: rows of `URL [METHOD] [sni=NAME] [header:value]… -> outcome`;
//! - `fields`: rows of `Kind key /json/pointer -> value`, with conditions as `Type=Status/Reason`;
//! - `warnings`: a part of each warning, in order. There must be no others.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use go::pflag::FlagSet;
use http::{HeaderMap, Request, Uri};
use kube_api::object::{self, list, strings, text};
use net::tls::Names;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::plan::{Plan, Verb};
use crate::routing::Target;
use crate::table::Table;
use crate::{gateway, ingress};

type Objects = BTreeMap<(String, String), Value>;
type Translate<'a> = &'a dyn Fn(&Cluster) -> Plan;

/// Expands the short form of an object. `certificate: NAME` generates the data of a Secret.
fn expand(index: usize, short: &Value) -> ((String, String), Value) {
    let mut fields = short.as_object().unwrap().keys();
    let kind = fields
        .find(|name| name.starts_with(char::is_uppercase))
        .unwrap();
    let (key, mut item) = (text(short, kind), short.clone());
    let (namespace, name) = key.split_once('/').unwrap_or(("", key));
    let created = kube_api::time::rfc3339(index as i64);
    for (field, value) in [
        ("namespace", namespace),
        ("name", name),
        ("uid", &name.replace('.', "")),
        ("creationTimestamp", &created),
    ] {
        item["metadata"][field] = value.into();
    }
    if let Some(host) = short["certificate"].as_str() {
        let pair = rcgen::generate_simple_self_signed([host.to_owned()]).unwrap();
        item["data"]["tls.crt"] = BASE64_STANDARD.encode(pair.cert.pem()).into();
        item["data"]["tls.key"] = BASE64_STANDARD
            .encode(pair.signing_key.serialize_pem())
            .into();
    }
    ((kind.clone(), key.into()), item)
}

/// Translates and applies the writes, with an advancing clock, until there are none.
fn settle(objects: &mut Objects, translate: Translate<'_>) -> Plan {
    for round in 0..6 {
        let mut cluster = Cluster::new(kube_api::time::rfc3339(round));
        for ((kind, _), item) in &*objects {
            cluster.insert(kind, Arc::new(item.clone()));
        }
        let plan = translate(&cluster);
        if plan.writes.is_empty() {
            return plan;
        }
        for (verb, kind, mut item) in plan.writes {
            let key = (kind.to_owned(), object::key(&item));
            if kind == "Service" {
                item["spec"]["clusterIP"] = "cluster-ip".into();
            }
            match verb {
                Verb::Delete => objects.remove(&key),
                _ => objects.insert(key, item),
            };
        }
    }
    panic!("the controller never stops writing: {objects:?}");
}

/// The certificate in brackets, then a status, or the endpoints, the path and the changed headers.
fn request(table: &Table, row: &str) -> String {
    let mut words = row.split(' ');
    let uri: Uri = words.next().unwrap().parse().unwrap();
    let mut server_name = uri.host().unwrap();
    let mut builder = Request::get(&uri).header("host", uri.authority().unwrap().as_str());
    for word in words {
        match (word.strip_prefix("sni="), word.split_once(':')) {
            (Some(name), _) => server_name = name,
            (_, Some((name, value))) => builder = builder.header(name, value),
            _ => builder = builder.method(word),
        }
    }
    let number = uri
        .port_u16()
        .unwrap_or(if row.starts_with("https") { 443 } else { 80 });
    let Some(port) = table.values().find(|port| port.number == number) else {
        return "refused".into();
    };
    let certificate = match port.certificate(server_name) {
        _ if !port.is_tls => String::new(),
        Some(pair) => format!("[{}] ", Names::from_der(&pair.cert[0]).dns[0]),
        None => return "no certificate".into(),
    };
    let (mut parts, ()) = builder.body(()).unwrap().into_parts();
    let sent = parts.headers.clone();
    let decision = match port.route(server_name, &mut parts) {
        Ok(decision) => decision,
        Err(status) => return certificate + status.as_str(),
    };
    let mut outcome = match decision.target {
        Target::Redirect(status, location) => {
            format!("{} {}", status.as_str(), location.to_str().unwrap())
        }
        Target::Backend(backend, timeout) => {
            let endpoints = Vec::from_iter(
                backend
                    .endpoints
                    .iter()
                    .flatten()
                    .map(|endpoint| &*endpoint.address),
            );
            let timeout = timeout
                .filter(|limit| limit.as_secs() != 60)
                .map(|limit| format!(" within {limit:?}"));
            format!(
                "({}) {}{}",
                endpoints.join(" "),
                parts.uri.path_and_query().unwrap(),
                timeout.unwrap_or_default()
            )
        }
    };
    let mut response = HeaderMap::new();
    decision
        .response_edits
        .iter()
        .for_each(|edit| edit.apply(&mut response));
    for (mark, headers) in [('>', &parts.headers), ('<', &response)] {
        let mut lines = Vec::from_iter(
            headers
                .iter()
                .map(|(name, value)| format!(" {mark}{name}:{}", value.to_str().unwrap())),
        );
        lines.sort();
        if *headers != sent {
            outcome.extend(lines);
        }
    }
    certificate + &outcome
}

fn field(objects: &Objects, row: &str) -> String {
    let words = Vec::from_iter(row.split(' '));
    let Some(item) = objects.get(&(words[0].into(), words[1].into())) else {
        return "not found".into();
    };
    let value = item.pointer(words[2]).unwrap_or(&Value::Null);
    let conditions = list(value, "conditions").iter().map(|condition| {
        match ["type", "status", "reason"].map(|name| text(condition, name)) {
            [kind, "True", reason] if kind == reason => kind.into(),
            [_, "False", "NoConflicts"] => "NoConflicts".into(),
            [kind, status, reason] => format!("{kind}={status}/{reason}"),
        }
    });
    match Vec::from_iter(conditions).join(" ") {
        summary if summary.is_empty() => value.to_string().replace('"', ""),
        summary => summary,
    }
}

fn run_cases(file: &str, translate: Translate<'_>) {
    let common = go::yaml::parse_one(include_str!("cluster.yaml")).unwrap();
    let documents = go::yaml::parse_documents(file).unwrap();
    let mut failures = Vec::new();
    for case in &documents[1..] {
        let all = [&common, &documents[0], case]
            .map(|part| list(part, "objects"))
            .concat();
        let mut objects = Objects::new();
        objects.extend(
            all.iter()
                .enumerate()
                .map(|(index, short)| expand(index, short)),
        );
        let plan = settle(&mut objects, translate);
        for row in text(case, "requests")
            .lines()
            .chain(text(case, "fields").lines())
        {
            let (question, expected) = row.split_once(" -> ").expect(row);
            let actual = if row.starts_with("http") {
                request(&plan.table, question)
            } else {
                field(&objects, question)
            };
            if actual != expected {
                failures.push(format!("{}: {row}\n  got {actual}", case["case"]));
            }
        }
        let expected = Vec::from_iter(strings(case, "warnings"));
        if expected.len() != plan.warnings.len()
            || !plan
                .warnings
                .iter()
                .zip(expected)
                .all(|(line, part)| line.contains(part))
        {
            failures.push(format!(
                "{}: warnings {:#}",
                case["case"],
                json!(plan.warnings)
            ));
        }
    }
    assert!(
        documents.len() > 1 && failures.is_empty(),
        "{}",
        failures.join("\n")
    );
}

#[test]
fn ingresses_are_translated() {
    let mut flags = FlagSet::new(crate::INGRESS_FLAGS, &[]);
    flags
        .parse(&["--publish-service=system/controller"])
        .unwrap();
    let settings = crate::ingress_settings(&flags).unwrap();
    run_cases(include_str!("ingress.yaml"), &|cluster| {
        ingress::translate(cluster, &settings)
    });
}

#[test]
fn gateways_are_translated() {
    let settings = gateway::Settings {
        controller: "ours".into(),
        service: "system/controller".into(),
    };
    run_cases(include_str!("gateway.yaml"), &|cluster| {
        gateway::translate(cluster, &settings)
    });
}
