//! The members of a stacked etcd cluster, through etcd's JSON gateway.

use std::time::Duration;

use kube_api::object::{annotation, flag, list, strings, text};
use kube_api::resources::PODS;
use serde_json::{Value, json};

use crate::api::Api;
use crate::credentials::Credentials;
use crate::error::{Context as _, Result, aggregate};
use crate::phases::manifests::ETCD_URLS;
use crate::wait::poll;
use crate::{host, paths};

/// The limit for one request, after which the next member is asked.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Member {
    pub id: u64,
    /// Empty until it has started.
    pub name: String,
    pub peer_url: String,
    pub client_urls: Vec<String>,
    pub is_learner: bool,
}

fn members(answer: &Value) -> Vec<Member> {
    let member = |member: &Value| Member {
        id: text(member, "ID").parse().unwrap_or(0),
        name: text(member, "name").into(),
        peer_url: strings(member, "peerURLs")
            .next()
            .unwrap_or_default()
            .into(),
        client_urls: strings(member, "clientURLs").map(Into::into).collect(),
        is_learner: flag(member, "isLearner"),
    };
    list(answer, "members").iter().map(member).collect()
}

pub(crate) struct Etcd {
    /// The client URLs of the voting members.
    pub endpoints: Vec<String>,
    credentials: Credentials,
    timeout: Duration,
}

impl Etcd {
    /// Finds the members by their Pods. Requests that fail are repeated for `timeout`.
    pub(crate) fn from_cluster(
        api: &Api,
        certificates_dir: &str,
        timeout: Duration,
    ) -> Result<Self> {
        let endpoints = poll(api.timeout, || {
            let pods = api.list(
                &PODS,
                "kube-system",
                "labelSelector=component%3Detcd%2Ctier%3Dcontrol-plane",
            )?;
            let urls = pods.iter().map(|pod| annotation(pod, ETCD_URLS).to_owned());
            let urls = Vec::from_iter(urls.filter(|url| !url.is_empty()));
            if urls.is_empty() {
                Err("context deadline exceeded".into())
            } else {
                Ok(urls)
            }
        });
        let endpoints = endpoints.context("could not retrieve the list of etcd endpoints")?;
        let [ca, cert, key] = ["ca.crt", "healthcheck-client.crt", "healthcheck-client.key"]
            .map(|name| paths::join(certificates_dir, &format!("etcd/{name}")));
        for path in [&cert, &key, &ca] {
            host::read(path).context(format!(
                "error creating etcd client for [{}] endpoints",
                endpoints.join(" ")
            ))?;
        }
        let mut etcd = Self {
            endpoints,
            credentials: Credentials::default().with_files(&ca, &cert, &key),
            timeout,
        };
        let members =
            poll(timeout, || etcd.members()).context("error syncing endpoints with etcd")?;
        etcd.endpoints = members
            .into_iter()
            .filter(|member| !member.is_learner)
            .flat_map(|member| member.client_urls)
            .collect();
        Ok(etcd)
    }

    fn ask(&self, endpoint: &str, path: &str, request: &Value) -> Result<Value> {
        let client = self
            .credentials
            .clone()
            .with_cluster("server", endpoint)
            .client_with_timeout(REQUEST_TIMEOUT)?;
        host::block_on(async {
            let response = client
                .send(http::Method::POST, path, &[], request.to_string().into())
                .await;
            let response = response.map_err(|error| error.to_string())?;
            let is_success = response.status().is_success();
            let body = net::http::read(response.into_body(), 1 << 20)
                .await
                .map_err(|error| error.to_string())?;
            let answer: Value = serde_json::from_slice(&body).context(endpoint)?;
            if is_success {
                Ok(answer)
            } else {
                Err(text(&answer, "message").to_owned())
            }
        })
    }

    /// Asks one member after the other, until one agrees.
    fn ask_any(&self, verb: &str, request: Value) -> Result<Vec<Member>> {
        let mut outcome = Err("etcdclient: no available endpoints".to_owned());
        for endpoint in &self.endpoints {
            outcome = outcome
                .or_else(|_| self.ask(endpoint, &format!("/v3/cluster/member/{verb}"), &request));
        }
        Ok(members(&outcome?))
    }

    pub(crate) fn members(&self) -> Result<Vec<Member>> {
        self.ask_any("list", json!({ "linearizable": true }))
    }

    /// Waits until a majority of the members answers.
    pub(crate) fn check_health(&self) -> Result {
        poll(self.timeout, || {
            let status = |endpoint: &String| {
                self.ask(endpoint, "/v3/maintenance/status", &json!({}))
                    .err()
            };
            let errors = Vec::from_iter(self.endpoints.iter().filter_map(status));
            if errors.len() * 2 < self.endpoints.len() {
                Ok(())
            } else {
                aggregate(errors)
            }
        })
    }

    /// Adds a learner unless it is a member already. Returns all members as `NAME=PEER_URL`.
    pub(crate) fn add_learner(&self, name: &str, peer_url: &str) -> Result<Vec<String>> {
        let all = poll(self.timeout, || match self.members()? {
            all if all.iter().any(|member| member.peer_url == peer_url) => Ok(all),
            _ => self.ask_any("add", json!({ "peerURLs": [peer_url], "isLearner": true })),
        })?;
        let entry = |member: &Member| match member.name.as_str() {
            _ if member.peer_url == peer_url => format!("{name}={peer_url}"),
            "" => format!("{:x}={}", member.id, member.peer_url),
            other => format!("{other}={}", member.peer_url),
        };
        Ok(all.iter().map(entry).collect())
    }

    /// Waits until a learner has started and caught up, and makes it a voting member.
    pub(crate) fn promote(&mut self, peer_url: &str) -> Result {
        let urls = poll(self.timeout, || {
            let member = self
                .members()?
                .into_iter()
                .find(|member| member.peer_url == peer_url);
            let member = member.ok_or("no member id found for peer URL")?;
            if member.name.is_empty() {
                return Err(format!("the etcd member {:x} is not started", member.id));
            }
            if member.is_learner {
                self.ask_any("promote", json!({ "ID": member.id.to_string() }))?;
            }
            Ok(member.client_urls)
        })?;
        self.endpoints.retain(|known| !urls.contains(known));
        self.endpoints.extend(urls);
        Ok(())
    }

    /// Removes a member, unless it is the only one.
    pub(crate) fn remove(&self, peer_url: &str) -> Result {
        poll(self.timeout, || {
            let all = self.members()?;
            match all.iter().find(|member| member.peer_url == peer_url) {
                Some(member) if all.len() > 1 => self
                    .ask_any("remove", json!({ "ID": member.id.to_string() }))
                    .map(drop),
                _ => Ok(()),
            }
        })
    }
}
