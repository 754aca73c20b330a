//! Looks up users in the node's `/etc/passwd` and `/etc/group`.

use std::fs;
use std::path::PathBuf;

use nix::unistd::{Gid, Uid};

use super::DEFAULT_PATH;
use crate::confine::Confinement;
use crate::error::{Context as _, Error, Result};

/// A user to run a command as.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    /// The login name.
    pub name: String,
    /// The user ID, as the node sees it.
    pub uid: u32,
    /// The ID of the primary group.
    pub gid: u32,
    /// The home directory.
    pub home: PathBuf,
    /// The path of the login shell.
    pub shell: String,
    /// The IDs of the supplementary groups.
    pub groups: Vec<u32>,
    /// In a container, replaces `groups` and restricts what the user may do.
    pub confinement: Option<Confinement>,
}

impl User {
    /// Finds a user by name or number (`1000` or `1000:1000`).
    pub fn find(name: &str) -> Result<User> {
        let passwd = fs::read_to_string("/etc/passwd").unwrap_or_default();
        let group = fs::read_to_string("/etc/group").unwrap_or_default();
        look_up(name, &passwd, &group).ok_or_else(|| {
            Error::Spec(format!(
                "unable to find user {name}: no matching entries in passwd file"
            ))
        })
    }

    /// A user whose IDs the container runtime has already resolved.
    pub(crate) fn from_ids(uid: u32, gid: u32, confinement: &Confinement) -> User {
        User {
            gid,
            confinement: Some(confinement.clone()),
            ..without_passwd_entry(uid)
        }
    }

    /// The environment of a login shell.
    pub fn login_environment(&self) -> Vec<(String, String)> {
        [
            ("PATH", DEFAULT_PATH),
            ("HOME", &self.home.to_string_lossy()),
            ("USER", &self.name),
            ("LOGNAME", &self.name),
            ("SHELL", &self.shell),
            ("LANG", "C.UTF-8"),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .to_vec()
    }

    /// Switches this process to the user.
    pub fn switch_to(&self) -> Result<()> {
        if let Some(confinement) = &self.confinement {
            return confinement.apply(self.uid, self.gid);
        }
        let what = || {
            format!(
                "become user {}: only one user is mapped into this lab, unless the host has \
                 newuidmap and a range in /etc/subuid",
                self.name
            )
        };
        let groups: Vec<Gid> = self.groups.iter().copied().map(Gid::from_raw).collect();
        // This fails if only one group is mapped, but then there is no other user either.
        let _ = nix::unistd::setgroups(&groups);
        if self.uid == 0 && self.gid == 0 && nix::unistd::geteuid().is_root() {
            return Ok(());
        }
        let (uid, gid) = (Uid::from_raw(self.uid), Gid::from_raw(self.gid));
        nix::unistd::setresgid(gid, gid, gid).with_context(what)?;
        nix::unistd::setresuid(uid, uid, uid).with_context(what)
    }
}

fn look_up(name: &str, passwd: &str, group: &str) -> Option<User> {
    let number = name
        .split(':')
        .next()
        .and_then(|text| text.parse::<u32>().ok());
    let found = passwd.lines().find_map(|line| {
        let fields: Vec<&str> = line.split(':').collect();
        let uid = fields.get(2)?.parse().ok()?;
        if fields.len() < 7 || (fields[0] != name && Some(uid) != number) {
            return None;
        }
        Some(User {
            name: fields[0].to_owned(),
            uid,
            gid: fields[3].parse().ok()?,
            home: PathBuf::from(fields[5]),
            shell: fields[6].to_owned(),
            groups: Vec::new(),
            confinement: None,
        })
    });
    let mut user = match (found, number) {
        (Some(user), _) => user,
        // Root exists even if the student has deleted the file.
        (None, _) if name == "root" => without_passwd_entry(0),
        (None, Some(uid)) => without_passwd_entry(uid),
        (None, None) => return None,
    };
    if let Some(gid) = name.split_once(':').and_then(|(_, gid)| gid.parse().ok()) {
        user.gid = gid;
    }
    user.groups = vec![user.gid];
    for line in group.lines() {
        let fields: Vec<&str> = line.split(':').collect();
        if fields.len() == 4
            && fields[3].split(',').any(|member| member == user.name)
            && let Ok(gid) = fields[2].parse()
            && !user.groups.contains(&gid)
        {
            user.groups.push(gid);
        }
    }
    Some(user)
}

fn without_passwd_entry(uid: u32) -> User {
    let root = uid == 0;
    User {
        name: if root {
            "root".to_owned()
        } else {
            uid.to_string()
        },
        uid,
        gid: uid,
        home: PathBuf::from(if root { "/root" } else { "/" }),
        shell: if root { "/bin/bash" } else { "/bin/sh" }.to_owned(),
        groups: Vec::new(),
        confinement: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PASSWD: &str =
        "root:x:0:0:root:/root:/bin/bash\netcd:x:998:997::/var/lib/etcd:/bin/false\n";
    const GROUP: &str = "root:x:0:\netcd:x:997:\nadm:x:4:etcd,other\n";

    #[test]
    fn users_are_found_by_name_and_number() {
        let etcd = look_up("etcd", PASSWD, GROUP).expect("etcd");
        assert_eq!(
            (etcd.uid, etcd.gid, etcd.groups.as_slice()),
            (998, 997, &[997, 4][..])
        );
        assert_eq!(look_up("998", PASSWD, GROUP), Some(etcd));
        let other = look_up("5:6", PASSWD, GROUP).expect("a number");
        assert_eq!((other.uid, other.gid), (5, 6));
        assert_eq!(look_up("nobody", PASSWD, GROUP), None);
        assert_eq!(look_up("root", "", "").expect("root").shell, "/bin/bash");
    }
}
