//! Checks which members and token a data directory was bootstrapped with.
//!
//! An initial member's ID is a hash of its peer URLs and the token. For members added later, it
//! also includes the time (etcd 3.5 `server/etcdserver/api/membership/member.go`).

use std::collections::BTreeMap;

use mvcc::{Member, member_id};

/// What was found, and what was expected.
type Mismatch = (String, String);

/// Checks that the members are exactly those of `initial_cluster`, bootstrapped with `token`.
pub(crate) fn check_members(
    members: &BTreeMap<u64, Member>,
    initial_cluster: &str,
    token: &str,
) -> Result<(), Mismatch> {
    let mut wanted: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (name, url) in initial_cluster
        .split(',')
        .filter_map(|one| one.split_once('='))
    {
        wanted.entry(name).or_default().push(url.to_owned());
    }
    for (name, urls) in &mut wanted {
        urls.sort_unstable();
        let named = members.values().find(|member| member.name == *name);
        let Some(member) = named else {
            let known: Vec<&str> = members.values().map(|one| one.name.as_str()).collect();
            return Err((
                format!("its members are {}", known.join(", ")),
                format!("a member called {name}"),
            ));
        };
        let mut peer_urls = member.peer_urls.clone();
        peer_urls.sort_unstable();
        if peer_urls != *urls {
            return Err((
                format!("its member {name} is at {}", peer_urls.join(", ")),
                format!("{name} at {}", urls.join(", ")),
            ));
        }
        if member.id != member_id(urls, token, None) {
            return Err((
                format!(
                    "its member {name} ({:x}) has a different cluster token",
                    member.id
                ),
                format!("members bootstrapped with the token {token}"),
            ));
        }
    }
    let stranger = members
        .values()
        .find(|member| !wanted.contains_key(member.name.as_str()));
    match stranger {
        None => Ok(()),
        Some(stranger) => Err((
            format!(
                "it has an extra member {} ({:x})",
                stranger.name, stranger.id
            ),
            format!("{} members", wanted.len()),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: &str = "https://192.168.10.1:2380";
    const B: &str = "https://192.168.10.2:2380";

    fn member(name: &str, urls: &[&str], token: &str) -> Member {
        let peer_urls: Vec<String> = urls.iter().map(|url| (*url).to_owned()).collect();
        Member {
            id: member_id(&peer_urls, token, None),
            peer_urls,
            name: name.to_owned(),
            ..Member::default()
        }
    }

    fn verdict(members: &[Member], initial_cluster: &str) -> Result<(), Mismatch> {
        let members = members.iter().map(|one| (one.id, one.clone())).collect();
        check_members(&members, initial_cluster, "t")
    }

    #[test]
    fn initial_members_are_identified_by_name_url_and_token() {
        let both = format!("a={A},b={B}");
        let (a, b) = (member("a", &[A], "t"), member("b", &[B], "t"));
        for (members, wanted, found) in [
            (vec![a.clone(), b.clone()], both.as_str(), ""),
            (vec![a.clone()], &both, "its members are a"),
            (
                vec![a.clone(), b.clone()],
                &format!("a={A}"),
                "it has an extra member b",
            ),
            (
                vec![a.clone(), member("b", &[A], "u")],
                &both,
                "its member b is at https://192.168.10.1:2380",
            ),
            (
                vec![a.clone(), member("b", &[B], "u")],
                &both,
                "its member b (",
            ),
            (vec![member("a", &[B, A], "t")], &format!("a={A},a={B}"), ""),
            (vec![], &both, "its members are "),
        ] {
            let seen = verdict(&members, wanted);
            match seen {
                Ok(()) => assert_eq!(found, "", "{members:?}"),
                Err((seen, _)) => {
                    assert!(!found.is_empty() && seen.starts_with(found), "{seen}");
                }
            }
        }
    }
}
