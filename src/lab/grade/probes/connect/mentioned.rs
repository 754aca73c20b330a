//! The names and paths that the cluster's configuration mentions. Only these can be treated
//! differently from a made-up one, so they stand for "all others".

use std::collections::BTreeSet;

use kube_api::jsonpath::to_text;
use posix::glob;
use serde_json::Value;

use super::keys::{ConnectProbe, Scheme, Url};
use crate::{
    live::Found,
    probe::{ProbeContext, Result},
};

const ROUTING: [&str; 3] = [
    "/apis/networking.k8s.io/v1/ingresses",
    "/apis/gateway.networking.k8s.io/v1/gateways",
    "/apis/gateway.networking.k8s.io/v1/httproutes",
];
const COREFILE: &str = "/api/v1/namespaces/kube-system/configmaps/coredns";

/// The limit on the number of hosts times the number of paths.
const MAX_URLS: usize = 2000;

/// The URLs that the probe's `also` and `except` select, with the scheme and port of `example`.
pub(super) async fn urls(
    context: &ProbeContext<'_>,
    probe: &ConnectProbe,
    example: &Url,
) -> Result<Vec<Url>> {
    let sources = match example.scheme {
        _ if probe.also.is_empty() => return Ok(Vec::new()),
        Scheme::Dns => &[COREFILE][..],
        _ => &ROUTING,
    };
    let mut mentioned = Mentioned::default();
    for source in sources {
        let found = context.api.get(source).await;
        if let Found::Object(found) = found.map_err(|reason| probe.cannot_check(&reason))? {
            mentioned.add("", &found);
        }
    }
    mentioned
        .select(probe, example)
        .ok_or_else(|| probe.cannot_check("the configuration has too many names and paths to try"))
}

/// Each entry comes with longer ones, which a pattern may match by mistake.
#[derive(Default)]
struct Mentioned {
    hosts: BTreeSet<String>,
    paths: BTreeSet<String>,
}

impl Mentioned {
    /// Collects from `value`, which is the field `key` or one of its entries.
    fn add(&mut self, key: &str, value: &Value) {
        match (key, value) {
            (_, Value::Array(entries)) => entries.iter().for_each(|entry| self.add(key, entry)),
            ("path", _) => self.add_path(&to_text(value.get("value").unwrap_or(value))),
            (_, Value::Object(fields)) => {
                fields.iter().for_each(|(key, field)| self.add(key, field))
            }
            (
                "host"
                | "hostname"
                | "hostnames"
                | "Corefile"
                | "nginx.ingress.kubernetes.io/server-alias",
                Value::String(text),
            ) => self.add_hosts(text),
            _ => {}
        }
    }

    fn add_hosts(&mut self, text: &str) {
        let text = text
            .to_lowercase()
            .replace(['\\', '[', ']'], "")
            .replace("*.", "any.");
        let lines = text.lines().filter_map(|line| line.split('#').next());
        for word in lines
            .flat_map(|line| line.split(|c: char| !c.is_ascii_alphanumeric() && !".-".contains(c)))
        {
            let name = word.trim_matches('.');
            if name.contains('.') && !name.contains("..") && name.ends_with(char::is_alphabetic) {
                self.hosts.extend([name.into(), format!("x{name}")]);
            }
        }
    }

    /// Of a regular expression, only the literal start counts.
    fn add_path(&mut self, path: &str) {
        let mut parts = path
            .trim_start_matches('^')
            .split(|c: char| !c.is_ascii_alphanumeric() && !"/-_.".contains(c));
        if let Some(path) = parts.next().filter(|path| path.starts_with('/')) {
            let path = path.trim_end_matches('.');
            self.paths.extend([
                path.into(),
                format!("{path}x"),
                format!("{}/x", path.trim_end_matches('/')),
            ]);
        }
    }

    /// `None` if there are too many.
    fn select(mut self, probe: &ConnectProbe, example: &Url) -> Option<Vec<Url>> {
        self.hosts.insert(example.host.clone());
        match example.scheme {
            Scheme::Dns => self.paths = [String::new()].into(),
            _ => self.add_path("/"),
        }
        let scheme = example.uri.scheme_str().unwrap_or_default();
        let port = example
            .uri
            .port()
            .map(|port| format!(":{port}"))
            .unwrap_or_default();
        let url = |host: &String, path: &String| {
            let matches = |pattern: &String| glob::matches(pattern, &format!("{host}{path}"));
            Url::parse(&format!("{scheme}://{host}{port}{path}"))
                .filter(|_| probe.also.iter().any(matches) && !probe.except.iter().any(matches))
        };
        let all = self
            .hosts
            .iter()
            .flat_map(|host| self.paths.iter().filter_map(|path| url(host, path)));
        (self.hosts.len() * self.paths.len() <= MAX_URLS).then(|| all.collect())
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    /// Each row: the probe's keys, the configuration, and the URLs to try.
    const ROWS: &str = r"
        connect: 'http://a.b', also: ['a.b/p/*'] | rules: [{path: /p/q(/.*)}] | a.b/p/q a.b/p/q/x a.b/p/qx
        connect: 'http://a.b', also: ['*'], except: ['*x'] | path: {value: /p} | a.b/ a.b/p
        connect: 'http://a.b:81', also: ['*/'], except: ['a.b/*'] | hostnames: ['*.c'] | any.c:81/ xany.c:81/
        connect: 'dns://a.b', also: ['*'] | Corefile: '.:53 1.2.3.4 ^C[.]d\.$ # e.f' | a.b/ c.d/ xc.d/";

    #[test]
    fn the_configuration_decides_what_is_tried() {
        for row in ROWS.trim().lines() {
            let cells = Vec::from_iter(row.trim().split(" | "));
            let yaml = |at: usize| {
                go::yaml::parse_one(&format!("row: {{{}}}", cells[at])).unwrap()["row"].take()
            };
            let probe = ConnectProbe::deserialize(yaml(0)).unwrap();
            let mut mentioned = Mentioned::default();
            mentioned.add("", &yaml(1));
            let urls = mentioned
                .select(&probe, &Url::parse(&probe.connect).unwrap())
                .unwrap();
            let urls = urls
                .iter()
                .map(|url| go::url::strip_scheme(&url.text).trim_end_matches('/'));
            let expected = cells[2].split(' ').map(|url| url.trim_end_matches('/'));
            assert_eq!(Vec::from_iter(urls), Vec::from_iter(expected), "{row}");
        }
    }
}
