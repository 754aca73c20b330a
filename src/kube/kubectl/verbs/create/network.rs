//! `create service …`, `create ingress`.

use super::{create_and_print, single_name, skeleton};
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Outcome, fail};
use crate::flags;
use go::pflag::{Flag, Kind};
use kube_api::object::{list, set_nonempty, text};
use serde_json::{Map, Value, json};

const TCP_FLAG: Flag = Flag::new(
    "tcp",
    Kind::List,
    "",
    "Comma-separated ports, each as PORT or PORT:TARGET.",
);

#[rustfmt::skip]
pub(crate) static INGRESS: Command = Command {
    path: "create ingress",
    aliases: &["ing"],
    about: "Create an ingress with the specified name",
    usage: "NAME --rule=host/path=service:port[,tls[=secret]]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        Flag::new("annotation", Kind::Array, "", "An annotation for the Ingress, as key=value. Can be repeated."),
        Flag::new("class", Kind::Text, "", "The IngressClass to use."),
        Flag::new("default-backend", Kind::Text, "", "The service:port for requests that match no rule."),
        Flag::new("rule", Kind::Array, "", "A rule, as host/path=service:port[,tls[=secret]]. A path ending in * matches by prefix. Can be repeated."),
    ]],
    action: Action::Run(|cx| Box::pin(ingress(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SERVICE: Command = Command {
    path: "create service",
    aliases: &["svc"],
    about: "Create a service using a specified subcommand",
    children: &[
        &SERVICE_CLUSTERIP,
        &SERVICE_EXTERNALNAME,
        &SERVICE_LOADBALANCER,
        &SERVICE_NODEPORT,
    ],
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SERVICE_CLUSTERIP: Command = Command {
    path: "create service clusterip",
    about: "Create a ClusterIP service",
    usage: "NAME [--tcp=<port>:<targetPort>]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        TCP_FLAG,
        Flag::new("clusterip", Kind::Text, "", "The Service's cluster IP, or 'None' for a headless Service. Allocated automatically if empty."),
    ]],
    action: Action::Run(|cx| Box::pin(service(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SERVICE_EXTERNALNAME: Command = Command {
    path: "create service externalname",
    about: "Create an ExternalName service",
    usage: "NAME --external-name external.name",
    flags: &[flags::PRINTING, flags::CREATING, &[
        TCP_FLAG,
        Flag::new("external-name", Kind::Text, "", "The external DNS name that the Service is an alias for.").required(),
    ]],
    action: Action::Run(|cx| Box::pin(service(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SERVICE_LOADBALANCER: Command = Command {
    path: "create service loadbalancer",
    about: "Create a LoadBalancer service",
    usage: "NAME [--tcp=port:targetPort]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        TCP_FLAG,
    ]],
    action: Action::Run(|cx| Box::pin(service(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static SERVICE_NODEPORT: Command = Command {
    path: "create service nodeport",
    about: "Create a NodePort service",
    usage: "NAME [--tcp=port:targetPort]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        TCP_FLAG,
        Flag::new("node-port", Kind::Int, "0", "The port to open on each node, from 30000 to 32767. 0 lets the server choose."),
    ]],
    action: Action::Run(|cx| Box::pin(service(cx))),
    ..Command::EMPTY
};

async fn service(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    let kind = match cx.command {
        "create service clusterip" => "ClusterIP",
        "create service nodeport" => "NodePort",
        "create service loadbalancer" => "LoadBalancer",
        _ => "ExternalName",
    };
    let cluster_ip = if kind == "ClusterIP" {
        cx.text("clusterip")
    } else {
        ""
    };
    let tcp = cx.flags.list("tcp");
    if tcp.is_empty() && kind != "ExternalName" && cluster_ip != "None" {
        return fail("at least one tcp port specifier must be provided");
    }
    let mut ports = Vec::new();
    for spec in tcp {
        let mut port = port(spec)?;
        if kind == "NodePort" && cx.flags.int("node-port") != 0 {
            port["nodePort"] = Value::from(cx.flags.int("node-port"));
        }
        ports.push(port);
    }
    let mut object = skeleton("v1", "Service", name);
    object["metadata"]["labels"] = json!({"app": name});
    object["spec"] = json!({"selector": {"app": name}, "type": kind});
    set_nonempty(&mut object, "spec.ports", ports);
    set_nonempty(&mut object, "spec.clusterIP", cluster_ip);
    if kind == "ExternalName" {
        let host = cx.text("external-name");
        if !kube_api::names::dns_subdomain(host).is_empty() {
            return fail(format!("invalid service external name {host}"));
        }
        object["spec"]["externalName"] = Value::from(cx.text("external-name"));
    }
    object["status"] = json!({"loadBalancer": {}});
    create_and_print(cx, object, &format!("failed to create {kind} service:")).await
}

fn number(text: &str) -> Outcome<u64> {
    Ok(go::strconv::parse_uint(text.as_bytes(), 10, 16)?)
}

/// `80`, `80:8080`, `80:http`
fn port(spec: &str) -> Outcome<Value> {
    let (outer, inner) = spec.split_once(':').unwrap_or((spec, spec));
    let outer = number(outer)?;
    let inner = match inner.parse::<i64>() {
        Ok(..=0 | 65536..) if spec.contains(':') => {
            return fail("must be between 1 and 65535, inclusive");
        }
        Ok(n) => Value::from(n),
        Err(_) => Value::from(inner),
    };
    let name = spec.replace(':', "-");
    Ok(json!({"name": name, "port": outer, "protocol": "TCP", "targetPort": inner}))
}

fn backend(service: &str, port: &str) -> Value {
    let port = match port.parse::<u16>() {
        Ok(number) => json!({"number": number}),
        Err(_) => json!({"name": port}),
    };
    json!({"service": {"name": service, "port": port}})
}

async fn ingress(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    let rules = cx.flags.list("rule");
    let default = cx.text("default-backend");
    if rules.is_empty() && default.is_empty() {
        return fail(
            "not enough information provided: every ingress has to either specify a default-backend (which catches all traffic) or a list of rules (which catch specific paths)",
        );
    }
    let mut object = skeleton("networking.k8s.io/v1", "Ingress", name);
    object["spec"] = json!({});
    set_nonempty(&mut object, "spec.ingressClassName", cx.text("class"));
    let mut annotations = Map::new();
    for annotation in cx.flags.list("annotation") {
        let Some((key, value)) = annotation.split_once('=') else {
            return fail(format!(
                "annotation {annotation} is invalid and should be in format key=[value]"
            ));
        };
        annotations.insert(key.to_owned(), Value::from(value));
    }
    set_nonempty(&mut object, "metadata.annotations", annotations);
    if !default.is_empty() {
        let Some((service, port)) = default.split_once(':') else {
            return fail("default-backend should be in format servicename:serviceport");
        };
        object["spec"]["defaultBackend"] = backend(service, port);
    }
    let mut tls: Vec<Value> = Vec::new();
    let mut hosts: Vec<(String, Vec<Value>)> = Vec::new();
    for rule in rules {
        add_rule(rule, &mut hosts, &mut tls)?;
    }
    if !hosts.is_empty() {
        let rules = hosts.into_iter().map(|(host, paths)| {
            let mut rule = json!({"http": {"paths": paths}});
            set_nonempty(&mut rule, "host", host);
            rule
        });
        object["spec"]["rules"] = rules.collect();
    }
    set_nonempty(&mut object, "spec.tls", tls);
    object["status"] = json!({"loadBalancer": {}});
    create_and_print(cx, object, "failed to create ingress:").await
}

/// `host/path=service:port[,tls[=secret]]`; a trailing `*` makes it a prefix.
fn add_rule(rule: &str, hosts: &mut Vec<(String, Vec<Value>)>, tls: &mut Vec<Value>) -> Outcome {
    let bad = || {
        fail(format!(
            "rule {rule} is invalid and should be in format host/path=svcname:svcport[,tls[=secret]]"
        ))
    };
    let (main, options) = rule
        .split_once(',')
        .map_or((rule, None), |(m, o)| (m, Some(o)));
    let Some((place, target)) = main.split_once('=') else {
        return bad();
    };
    let Some((host, path)) = place.split_once('/') else {
        return bad();
    };
    let Some((service, port)) = target.split_once(':') else {
        return bad();
    };
    if service.is_empty()
        || port.is_empty()
        || !host
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "_*-.".contains(c))
    {
        return bad();
    }
    let (path, kind) = match path.strip_suffix('*') {
        Some(path) => (path, "Prefix"),
        None => (path, "Exact"),
    };
    let entry =
        json!({"backend": backend(service, port), "path": format!("/{path}"), "pathType": kind});
    match hosts.iter_mut().find(|(known, _)| known == host) {
        Some((_, paths)) => paths.push(entry),
        None => hosts.push((host.to_owned(), vec![entry])),
    }
    match options {
        None => {}
        Some("tls") => add_tls(tls, host, ""),
        Some(other) => match other.strip_prefix("tls=") {
            Some(secret) => add_tls(tls, host, secret),
            None => return bad(),
        },
    }
    Ok(())
}

/// Lists a host once, together with the other hosts of its Secret. Either name may be empty.
fn add_tls(tls: &mut Vec<Value>, host: &str, secret: &str) {
    if tls
        .iter()
        .any(|entry| list(entry, "hosts").contains(&json!(host)))
    {
        return;
    }
    if let Some(entry) = tls
        .iter_mut()
        .find(|entry| text(entry, "secretName") == secret)
    {
        entry["hosts"] = [list(entry, "hosts"), &[json!(host)]].concat().into();
        return;
    }
    tls.push(match (host, secret) {
        ("", "") => return,
        ("", _) => json!({"secretName": secret}),
        (_, "") => json!({"hosts": [host]}),
        _ => json!({"hosts": [host], "secretName": secret}),
    });
}
