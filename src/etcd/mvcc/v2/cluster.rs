//! The membership in the v2 store of a raft snapshot (`membership/storev2.go`). etcd 3.5 recovers its
//! members from there, so it refuses to start from a snapshot without them.

use serde::Deserialize;

use super::{CLUSTER_PREFIX, KEYS_PREFIX, Store, node::Node, path};
use crate::membership::{Member, Membership, member_from_json, member_to_parts};

/// The data of a raft snapshot for a cluster whose members have never run.
pub fn initial_document(members: &[Member]) -> Vec<u8> {
    let dir = |at: &str, index: u64, children: Vec<Node>| {
        let named = |node: Node| (path::split(&node.path).1.to_owned(), node);
        Node {
            children: Some(children.into_iter().map(named).collect()),
            ..Node::dir(at, index, None)
        }
    };
    let members_path = format!("{CLUSTER_PREFIX}/members");
    let nodes = members.iter().zip(1..).map(|(member, index)| {
        let at = format!("{members_path}/{:x}", member.id);
        let value = member_to_parts(member).0;
        let file = Node::file(&format!("{at}/raftAttributes"), value, index, None);
        dir(&at, index, vec![file])
    });
    let index = members.len() as u64;
    let cluster = vec![dir(&members_path, index, nodes.collect())];
    let top = vec![
        dir(CLUSTER_PREFIX, index, cluster),
        dir(KEYS_PREFIX, index, Vec::new()),
    ];
    let store = Store {
        root: dir("/", index, top),
        index,
        ..Store::default()
    };
    store.save()
}

/// Reads the members, the removed members and the cluster version from the data of a raft snapshot.
/// Empty data has none of them.
pub fn read_membership(document: &[u8]) -> Result<Membership, String> {
    read(document).map_err(|error| format!("the v2 store in a snapshot can't be read: {error}"))
}

fn read(document: &[u8]) -> Result<Membership, String> {
    #[derive(Deserialize)]
    struct Document {
        #[serde(rename = "Root")]
        root: Node,
    }
    let mut found = Membership::default();
    if document.is_empty() {
        return Ok(found);
    }
    let document: Document = serde_json::from_slice(document).map_err(|error| error.to_string())?;
    let Some(cluster) = child(&document.root, "0") else {
        return Ok(found);
    };
    let list = |name| {
        child(cluster, name)
            .into_iter()
            .flat_map(|dir| dir.children.iter().flatten())
    };
    let parse_id = |name: &str| {
        u64::from_str_radix(name, 16).map_err(|_| format!("{name:?} is not a valid member ID"))
    };
    for (name, node) in list("members") {
        let part = |name| match child(node, name) {
            Some(file) => member_from_json(file.value.as_bytes()),
            None => Ok(Member::default()),
        };
        let (id, raft) = (parse_id(name)?, part("raftAttributes")?);
        let member = Member {
            id,
            peer_urls: raft.peer_urls,
            is_learner: raft.is_learner,
            ..part("attributes")?
        };
        found.members.insert(id, member);
    }
    for (name, _) in list("removed_members") {
        found.removed.insert(parse_id(name)?);
    }
    found.version = child(cluster, "version").map(|node| node.value.clone());
    Ok(found)
}

fn child<'a>(node: &'a Node, name: &str) -> Option<&'a Node> {
    node.children.as_ref()?.get(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::v2::Expiry;

    #[test]
    fn the_membership_is_read_from_a_document() {
        let mut member = Member {
            id: 0xbe2d_219f_31d8_3897,
            peer_urls: vec!["http://127.0.0.1:2380".into()],
            ..Member::default()
        };
        let mut store = Store::default();
        store
            .recover(&initial_document(std::slice::from_ref(&member)))
            .unwrap();
        let dir = "/0/members/be2d219f31d83897";
        let raft = store.find(&format!("{dir}/raftAttributes")).unwrap();
        assert_eq!(raft.value, r#"{"peerURLs":["http://127.0.0.1:2380"]}"#);
        let attributes = r#"{"name":"a","clientURLs":["http://127.0.0.1:2379"]}"#;
        for (at, value) in [
            (&*format!("{dir}/attributes"), attributes),
            ("/0/removed_members/7", ""),
            ("/0/version", "3.5.0"),
        ] {
            store.set(at, (false, value), Expiry::default(), 0).unwrap();
        }
        member.name = "a".into();
        member.client_urls = vec!["http://127.0.0.1:2379".into()];
        let read = read_membership(&store.save()).unwrap();
        assert_eq!(read.members, [(member.id, member)].into());
        assert_eq!(read.removed, [7].into());
        assert_eq!(read.version.as_deref(), Some("3.5.0"));
        assert_eq!(read_membership(b""), Ok(Membership::default()));
        assert!(read_membership(b"{}").is_err());
    }
}
