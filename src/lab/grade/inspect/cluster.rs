//! Puts together the picture of a lab.

use std::{collections::BTreeMap, net::Ipv4Addr};

use futures_util::future::{join, join_all};
use kube_api::{
    object::text,
    resources::{self, Resource},
    storage, table,
};
use serde_json::Value;
use wire::{
    etcdserverpb::{self, RangeRequest, RangeResponse},
    mvccpb::KeyValue,
    request::prefix_end,
};

use super::{
    members::{Lab, Reader, Report, within},
    programs::{API_SERVER, ByMachine, ETCD},
    readable::escape,
    types::{Cluster, Health, Member, MemberStatus, Node, Pod},
};
use crate::live::Api;

/// How many objects of a kind are read.
const MAX_OBJECTS: i64 = 500;

/// For each machine, what its member says or why none does.
type Reports<'a> = BTreeMap<&'a str, Result<&'a Report, &'a String>>;

/// Looks at the lab once.
pub(crate) async fn read(lab: &Lab<'_>, api: &Api, programs: &ByMachine) -> Cluster {
    let machine = |(name, address): (&String, &Ipv4Addr)| Node {
        name: name.clone(),
        address: *address,
        is_up: lab.is_up(name),
        programs: programs.get(name).cloned().unwrap_or_default(),
        is_api_ready: None,
        status: None,
        roles: Vec::new(),
    };
    let mut nodes = Vec::from_iter(lab.topology.addresses.iter().map(machine));
    let servers = nodes.iter_mut().filter(|node| runs(node, API_SERVER));
    let ask_server = async |node: &mut Node| {
        let ready = within(api.with_address(node.address).ready()).await;
        node.is_api_ready = Some(ready.is_ok());
    };
    let (_, answers) = join(join_all(servers.map(ask_server)), lab.ask_all()).await;
    let reports = answers
        .iter()
        .map(|(node, answer)| (*node, answer.as_ref().map(|(report, _)| report)));
    let mut cluster = Cluster {
        members: members(&nodes, &reports.collect(), &lab.topology.members),
        nodes,
        ..Cluster::default()
    };
    if !lab.topology.control_planes.is_empty() {
        let added = within(async { add_objects(&mut cluster, &lab.choose(&answers)?).await }).await;
        cluster.objects_error = added.err();
    }
    cluster
}

/// `original` are the machines that had a member at the start. They count only while no member says
/// who belongs to the cluster.
fn members(nodes: &[Node], reports: &Reports<'_>, original: &[String]) -> Vec<Member> {
    let answering = reports.iter();
    let mut members: Vec<Member> = answering
        .filter_map(|(node, report)| Some(answering_member(node, report.ok()?)))
        .collect();
    let listed = Vec::from_iter(reports.values().flatten().flat_map(|one| &one.listed));
    for one in &listed {
        let id = Some(format!("{:x}", one.id));
        if members.iter().all(|known| known.id != id) {
            let node = nodes.iter().find(|node| is_on(one, node));
            let mut member = silent_member(node, reports);
            if !one.name.is_empty() {
                member.name.clone_from(&one.name);
            }
            members.push(Member { id, ..member });
        }
    }
    for node in nodes {
        let is_expected = runs(node, ETCD) || (listed.is_empty() && original.contains(&node.name));
        let is_known = |known: &Member| known.node.as_ref() == Some(&node.name);
        if is_expected && !members.iter().any(is_known) {
            members.push(silent_member(Some(node), reports));
        }
    }
    members.sort_by(|a, b| a.name.cmp(&b.name));
    members
}

fn runs(node: &Node, program: &str) -> bool {
    node.programs.iter().any(|one| one == program)
}

fn is_on(member: &etcdserverpb::Member, node: &Node) -> bool {
    let urls = member.peer_ur_ls.iter();
    let mut hosts = urls.filter_map(|url| url.split_once("://")?.1.split(':').next());
    hosts.any(|host| host == node.name || host.parse() == Ok(node.address))
}

fn answering_member(node: &str, Report { status, listed }: &Report) -> Member {
    let header = status.header.unwrap_or_default();
    let own = listed.iter().find(|one| one.id == header.member_id);
    // An alarm reads `memberID:1 alarm:NOSPACE `.
    let alarms = status.errors.iter();
    let alarms = alarms.filter_map(|error| Some(error.split_once("alarm:")?.1.trim().to_owned()));
    let mut alarms = Vec::from_iter(alarms);
    alarms.sort();
    alarms.dedup();
    let name = own.map(|own| own.name.as_str());
    Member {
        name: name.filter(|name| !name.is_empty()).unwrap_or(node).into(),
        node: Some(node.to_owned()),
        id: Some(format!("{:x}", header.member_id)),
        health: match (status.leader, alarms.is_empty()) {
            (0, _) => Health::NoLeader,
            (_, false) => Health::Alarm,
            (_, true) => Health::Healthy,
        },
        status: Some(MemberStatus {
            cluster_id: format!("{:x}", header.cluster_id),
            is_leader: status.leader == header.member_id,
            is_learner: status.is_learner,
            revision: header.revision,
            raft_term: status.raft_term,
            db_size_bytes: status.db_size,
            version: status.version.clone(),
            alarms,
        }),
        error: None,
    }
}

fn silent_member(node: Option<&Node>, reports: &Reports<'_>) -> Member {
    let (health, error) = match node.and_then(|node| reports.get(node.name.as_str())) {
        None => (Health::Down, "its peer URL names no machine of the lab"),
        Some(Ok(_)) => (Health::Down, "another member runs on its machine"),
        Some(Err(reason)) if node.is_some_and(|node| runs(node, ETCD)) => {
            (Health::Unreachable, reason.as_str())
        }
        Some(Err(reason)) => (Health::Down, reason.as_str()),
    };
    Member {
        name: node.map_or("unstarted", |node| &node.name).to_owned(),
        node: node.map(|node| node.name.clone()),
        id: None,
        health,
        status: None,
        error: Some(error.to_owned()),
    }
}

async fn add_objects(cluster: &mut Cluster, member: &Reader) -> Result<(), String> {
    let nodes = stored(member, &resources::NODES).await?;
    for object in nodes.kvs.iter().filter_map(|kv| storage::decode(&kv.value)) {
        let name = text(&object, "metadata.name");
        if let Some(node) = cluster.nodes.iter_mut().find(|node| node.name == name) {
            let [_, status, roles] = columns(&resources::NODES, &object);
            node.status = Some(status);
            let roles = roles.split(',').filter(|role| *role != "<none>");
            node.roles = roles.map(Into::into).collect();
        }
    }
    let pods = stored(member, &resources::PODS).await?;
    cluster.pods = pods.kvs.iter().map(pod).collect();
    cluster.more_pods = u64::try_from(pods.count.saturating_sub(MAX_OBJECTS)).unwrap_or(0);
    Ok(())
}

async fn stored(member: &Reader, resource: &Resource) -> Result<RangeResponse, String> {
    let prefix = resource.key_prefix("");
    let request = RangeRequest {
        range_end: prefix_end(prefix.as_bytes()).into(),
        key: prefix.into(),
        limit: MAX_OBJECTS,
        ..RangeRequest::default()
    };
    member.range(request).await
}

/// The first columns that `kubectl get` shows.
fn columns<const N: usize>(resource: &Resource, object: &Value) -> [String; N] {
    let cells = table::cells(&resource.printer, object, 0);
    std::array::from_fn(|at| cells.get(at).and_then(Value::as_str).unwrap_or("").into())
}

/// Of a Pod that is encrypted or damaged, only the name is known.
fn pod(stored: &KeyValue) -> Pod {
    let key = escape(&stored.key);
    let mut parts = key.rsplit('/').map(String::from);
    let mut pod = Pod {
        name: parts.next().unwrap_or_default(),
        namespace: parts.next().unwrap_or_default(),
        node: None,
        status: "Unknown".into(),
        ready: String::new(),
        restarts: 0,
        key: key.clone(),
    };
    if let Some(object) = storage::decode(&stored.value) {
        let [_, ready, status, restarts] = columns(&resources::PODS, &object);
        let restarts = restarts.split(' ').next().and_then(|n| n.parse().ok());
        (pod.ready, pod.status, pod.restarts) = (ready, status, restarts.unwrap_or(0));
        pod.node = Some(text(&object, "spec.nodeName").to_owned()).filter(|n| !n.is_empty());
    }
    pod
}

#[cfg(test)]
mod tests {
    use wire::etcdserverpb::{ResponseHeader, StatusResponse};

    use super::*;

    /// Member N is called `mN`, and belongs on the machine `nN`.
    fn report(member_id: u64, leader: u64, ids: &[u64], errors: &[&str]) -> Option<Report> {
        let listed = ids.iter().map(|id| etcdserverpb::Member {
            id: *id,
            name: format!("m{id}"),
            peer_ur_ls: vec![format!("https://10.0.0.{id}:2380")],
            ..Default::default()
        });
        let status = StatusResponse {
            header: Some(ResponseHeader {
                member_id,
                ..Default::default()
            }),
            leader,
            errors: errors.iter().map(ToString::to_string).collect(),
            ..Default::default()
        };
        let listed = listed.collect();
        Some(Report { status, listed })
    }

    #[test]
    fn members_that_do_not_answer_are_shown_while_they_belong_to_the_cluster() {
        let full = ["memberID:1 alarm:NOSPACE "];
        for (first, second_runs, expected) in [
            (report(1, 1, &[1, 2], &[]), false, "m1 Healthy, m2 Down"),
            (
                report(1, 0, &[1, 2], &[]),
                true,
                "m1 NoLeader, m2 Unreachable",
            ),
            (report(1, 1, &[1], &full), false, "m1 Alarm"),
            (report(1, 1, &[1], &[]), true, "m1 Healthy, n2 Unreachable"),
            (report(1, 1, &[1, 9], &[]), false, "m1 Healthy, m9 Down"),
            (None, false, "n1 Down, n2 Down"),
        ] {
            let node = |number: u8, runs: bool| Node {
                name: format!("n{number}"),
                address: [10, 0, 0, number].into(),
                is_up: true,
                programs: Vec::from_iter(runs.then(|| ETCD.into())),
                is_api_ready: None,
                status: None,
                roles: Vec::new(),
            };
            let nodes = [node(1, first.is_some()), node(2, second_runs)];
            let reason = "refused".to_owned();
            let reports = [("n1", first.as_ref().ok_or(&reason)), ("n2", Err(&reason))];
            let found = members(&nodes, &reports.into(), &["n1".into(), "n2".into()]);
            let found = found.iter().map(|m| format!("{} {:?}", m.name, m.health));
            assert_eq!(Vec::from_iter(found).join(", "), expected);
        }
    }
}
