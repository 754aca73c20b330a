//! Resolves a container's user and groups in its image.

use std::path::Path;

use cri::v1::{LinuxContainerSecurityContext, SupplementalGroupsPolicy};
use sandbox::container::read_in_image;

pub(crate) struct User {
    pub uid: u32,
    pub gid: u32,
    pub groups: Vec<u32>,
    pub home: String,
}

/// `of_image` is `USER[:GROUP]`, with names or numbers; empty means root.
pub(crate) fn resolve(
    context: &LinuxContainerSecurityContext,
    of_image: &str,
    tree: &Path,
) -> Result<User, String> {
    let group = context
        .run_as_group
        .map(|gid| gid.value.to_string())
        .unwrap_or_default();
    let uid = context.run_as_user.map(|uid| uid.value.to_string());
    let (user, group) = match (
        context.run_as_username.as_str(),
        uid.as_deref(),
        group.as_str(),
    ) {
        ("", None, "") => of_image.split_once(':').unwrap_or((of_image, "")),
        ("", None, group) => return Err(format!("user group {group:?} is specified without user")),
        ("", Some(user), group) | (user, _, group) => (user, group),
    };
    let user = if user.is_empty() { "0" } else { user };
    let [users, groups] =
        ["/etc/passwd", "/etc/group"].map(|path| read_in_image(tree, path).unwrap_or_default());
    let (users, groups) = (rows(&users, 6), rows(&groups, 4));
    let account = find(&users, user);
    let uid = id("users", account.map_or(user, |row| row[2]))?;
    let gid = id(
        "groups",
        match group {
            "" => account.map_or("0", |row| row[3]),
            _ => find(&groups, group).map_or(group, |row| row[2]),
        },
    )?;
    let mut extra: Vec<String> = context
        .supplemental_groups
        .iter()
        .map(i64::to_string)
        .collect();
    if let (Some(account), SupplementalGroupsPolicy::Merge) =
        (account, context.supplemental_groups_policy())
    {
        let joined = groups
            .iter()
            .filter(|row| row[3].split(',').any(|member| member == account[0]));
        extra.extend(joined.map(|row| row[2].to_owned()));
    }
    let mut groups = vec![gid];
    for gid in extra {
        let gid = id("groups", &gid)?;
        if !groups.contains(&gid) {
            groups.push(gid);
        }
    }
    Ok(User {
        uid,
        gid,
        groups,
        home: account.map_or("/", |row| row[5]).to_owned(),
    })
}

fn rows(text: &str, min_fields: usize) -> Vec<Vec<&str>> {
    let rows = text.lines().map(|line| line.split(':').collect::<Vec<_>>());
    rows.filter(|row| row.len() >= min_fields).collect()
}

/// A number is never looked up as a name: an image could otherwise turn user 1000 into root.
fn find<'a>(rows: &'a [Vec<&'a str>], key: &str) -> Option<&'a Vec<&'a str>> {
    let column = if key.parse::<i64>().is_ok() { 2 } else { 0 };
    rows.iter().find(|row| row[column] == key)
}

fn id(kind: &str, text: &str) -> Result<u32, String> {
    match text.parse::<i32>() {
        Ok(id @ 0..) => Ok(id as u32),
        _ => Err(format!("no {kind} found for {text:?}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_never_looked_up_as_a_name() {
        let passwd =
            "root:x:0:0::/root:/bin/sh\nshort:x\n1000:x:0:0::/trap:\nweb:x:101:101::/srv:\n";
        let users = rows(passwd, 6);
        for (key, home) in [
            ("root", Some("/root")),
            ("0", Some("/root")),
            ("web", Some("/srv")),
            ("101", Some("/srv")),
            ("1000", None),
            ("short", None),
        ] {
            assert_eq!(find(&users, key).map(|row| row[5]), home, "{key}");
        }
    }

    /// runc accepts IDs from 0 to 2147483647.
    #[test]
    fn ids_are_limited_to_31_bits() {
        for (text, expected) in [
            ("0", Some(0)),
            ("2147483647", Some(2_147_483_647)),
            ("2147483648", None),
            ("4294967296", None),
            ("-1", None),
            ("web", None),
        ] {
            assert_eq!(id("users", text).ok(), expected, "{text}");
        }
    }
}
