//! Writes a node's files, on its first boot and on later ones.

use std::fs;
use std::io::{Read as _, Write as _};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use super::mounts::ensure_dir;
use super::{LIBRARY, PROGRAM, Plan, etc, usr};
use crate::error::{Context as _, Error, Result};
use crate::spec::File;

/// Debian's `/etc/sudoers`.
const SUDOERS: &str = "\
# kubedrill's sudo never asks for a password. Add your own rules in /etc/sudoers.d.
Defaults\tenv_reset
Defaults\tmail_badpass
Defaults\tsecure_path=\"/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\"
Defaults\tuse_pty

root\tALL=(ALL:ALL) ALL

# Allow members of group sudo to execute any command
%sudo\tALL=(ALL:ALL) ALL

@includedir /etc/sudoers.d
";

/// Directories of a node with their modes.
const DIRECTORIES: [(&str, u32); 29] = [
    ("/etc", 0o755),
    ("/etc/apt/keyrings", 0o755),
    ("/etc/apt/sources.list.d", 0o755),
    ("/etc/bash_completion.d", 0o755),
    ("/etc/modprobe.d", 0o755),
    ("/etc/modules-load.d", 0o755),
    ("/etc/profile.d", 0o755),
    ("/etc/sudoers.d", 0o755),
    ("/etc/sysctl.d", 0o755),
    ("/etc/systemd/system", 0o755),
    ("/var/lib", 0o755),
    ("/var/log", 0o755),
    ("/var/log/journal", 0o755),
    ("/var/cache", 0o755),
    ("/var/spool", 0o755),
    ("/var/opt", 0o755),
    ("/var/mail", 0o755),
    ("/var/backups", 0o755),
    ("/var/tmp", 0o1777),
    ("/opt", 0o755),
    ("/root", 0o700),
    ("/home", 0o755),
    ("/srv", 0o755),
    ("/mnt", 0o755),
    ("/media", 0o755),
    ("/boot", 0o755),
    ("/tmp", 0o1777),
    ("/dev", 0o755),
    ("/run", 0o755),
];

pub(crate) const NSSWITCH: &str = "passwd: files\ngroup: files\nhosts: files dns\n";

const BASHRC: &str = r#"# Read by interactive shells.
[ -z "$PS1" ] && return
PS1='\u@\h:\w\$ '
# Some terminals keep their description in their user's home, where nodes can't see it.
tput longname &>/dev/null || [ $? != 3 ] || TERM=xterm-256color
HISTCONTROL=ignoredups
HISTSIZE=10000
shopt -s histappend checkwinsize
alias ls='ls --color=auto'
alias ll='ls -alF'
alias grep='grep --color=auto'
if [[ $- = *i* && -r /usr/share/bash-completion/bash_completion ]]; then
  . /usr/share/bash-completion/bash_completion
fi
"#;

const PROFILE: &str = r#"# Read by login shells.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH
if [ -n "$BASH_VERSION" ] && [ -r ~/.bashrc ]; then
  . ~/.bashrc
fi
"#;

const SYSTEM_PROFILE: &str = r#"# Read by the login shells of all users.
export PATH=/usr/local/bin:/usr/bin:/bin:/usr/local/games:/usr/games
[ "${EUID:-$(id -u)}" != 0 ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
[ -z "${BASH:+$PS1}" ] || . /etc/bash.bashrc
for _profile in /etc/profile.d/*.sh; do
  [ ! -r "$_profile" ] || . "$_profile"
done
unset _profile
"#;

/// A node has apt and Debian's repositories, whatever the host's distribution is.
const OS_RELEASE: &str = r#"PRETTY_NAME="Debian GNU/Linux 12 (bookworm)"
NAME="Debian GNU/Linux"
VERSION_ID="12"
VERSION="12 (bookworm)"
VERSION_CODENAME=bookworm
ID=debian
"#;

const LOGIN_DEFS: &str = "\
ENV_SUPATH PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
ENV_PATH PATH=/usr/local/bin:/usr/bin:/bin:/usr/local/games:/usr/games
MAIL_DIR /var/mail
UMASK 022
USERGROUPS_ENAB yes
ENCRYPT_METHOD SHA512
";

/// Home, End, Delete, and Ctrl with the arrow keys.
const INPUTRC: &str = r#""\e[1~": beginning-of-line
"\e[4~": end-of-line
"\e[3~": delete-char
"\e[1;5C": forward-word
"\e[1;5D": backward-word
"#;

/// For the host's `runuser`, `passwd` and similar programs.
const PAM: &str = "\
auth sufficient pam_rootok.so
auth required pam_unix.so
password required pam_unix.so sha512
account required pam_permit.so
session required pam_permit.so
";

/// The files that are the same on every new node.
const FIRST_FILES: [(&str, &str); 21] = [
    ("/etc/adduser.conf", ""),
    (
        "/etc/bash.bashrc",
        "[ -z \"$PS1\" ] || PS1='\\u@\\h:\\w\\$ '\n",
    ),
    ("/etc/debian_version", "12\n"),
    ("/etc/default/useradd", "SHELL=/bin/sh\n"),
    ("/etc/fstab", ""),
    ("/etc/inputrc", INPUTRC),
    ("/etc/login.defs", LOGIN_DEFS),
    ("/etc/modules", ""),
    ("/etc/nanorc", "include /usr/share/nano/*.nanorc\n"),
    ("/etc/nsswitch.conf", NSSWITCH),
    ("/etc/os-release", OS_RELEASE),
    ("/etc/pam.d/other", PAM),
    ("/etc/profile", SYSTEM_PROFILE),
    ("/etc/shells", "/bin/sh\n/bin/bash\n"),
    ("/etc/skel/.bashrc", BASHRC),
    ("/etc/skel/.profile", "[ -z \"$BASH\" ] || . ~/.bashrc\n"),
    ("/etc/sysctl.conf", ""),
    ("/etc/timezone", "Etc/UTC\n"),
    ("/etc/vim/vimrc", "runtime! debian.vim\n"),
    ("/root/.bashrc", BASHRC),
    ("/root/.profile", PROFILE),
];

/// Writes the node's files. Runs after `pivot_root`, when the host is no longer reachable.
pub(super) fn write_all(plan: &Plan<'_>, first_boot: bool) -> Result<()> {
    for (path, mode) in DIRECTORIES {
        ensure_dir(Path::new(path), mode)?;
    }
    for (link, target) in [("/var/run", "/run"), ("/var/lock", "/run/lock")] {
        if fs::symlink_metadata(link).is_err() {
            symlink(target, link).with_context(|| format!("link {link}"))?;
        }
    }
    write_atomically(&File::new(crate::paths::SSH_KEY, plan.ssh_key).mode(0o600))?;
    usr::hide_installed_program()?;
    let node = plan.node;
    // Only once, so that a reboot doesn't bring back deleted programs. But where the upper layer
    // of `/usr` is a tmpfs, a reboot loses the links, and the marker with them.
    let marker = Path::new("/usr").join(crate::paths::LINKED_MARKER);
    if first_boot || !marker.exists() {
        usr::reset(&node.hidden);
        link_programs(&node.programs)?;
        link_programs(&missing_procps_programs())?;
        link_at_usual_paths(&node.programs);
        let release = File::new("/usr/lib/os-release", OS_RELEASE);
        let _ = usr::remove_file(&release.path);
        write_atomically(&release)?;
        write_atomically(&File::new(marker, ""))?;
    }
    if first_boot {
        write_atomically(&File::new("/etc/hostname", format!("{}\n", node.name)))?;
        write_atomically(&File::new("/etc/hosts", etc::hosts(node, plan.nodes)))?;
        write_atomically(&File::new(
            "/etc/resolv.conf",
            format!("nameserver {}\n", plan.subnet.gateway()),
        ))?;
        for (path, text) in FIRST_FILES {
            write_atomically(&File::new(path, text))?;
        }
        // It exists already if an earlier first boot was interrupted.
        let _ = symlink("/usr/share/zoneinfo/Etc/UTC", "/etc/localtime");
        write_atomically(&File::new("/etc/machine-id", format!("{}\n", random_id()?)).mode(0o444))?;
        write_atomically(&File::new("/etc/sudoers", SUDOERS).mode(0o440))?;
        etc::accounts(&node.users)
            .iter()
            .try_for_each(write_atomically)?;
        for directory in &node.directories {
            refuse_foreign_owner(plan, &directory.path, directory.uid)?;
            ensure_dir(&directory.path, directory.mode)?;
            if directory.uid != 0 {
                let owner = Some(directory.uid);
                std::os::unix::fs::chown(&directory.path, owner, owner)
                    .with_context(|| format!("change the owner of {}", directory.path.display()))?;
            }
        }
        for file in &node.files {
            refuse_foreign_owner(plan, &file.path, file.uid)?;
            usr::write(file)?;
        }
        for (link, target) in &node.links {
            let _ = fs::remove_file(link);
            symlink(target, link).with_context(|| format!("link {}", link.display()))?;
        }
        for unit in &node.units {
            (plan.enable_unit)(unit)?;
        }
    }
    if !fs::symlink_metadata("/etc/mtab").is_ok_and(|mtab| mtab.is_symlink()) {
        let _ = fs::remove_file("/etc/mtab");
        let _ = symlink("/proc/self/mounts", "/etc/mtab");
    }
    Ok(())
}

/// Rejects an owner other than root if no other user is mapped.
fn refuse_foreign_owner(plan: &Plan<'_>, path: &Path, uid: u32) -> Result<()> {
    if uid == 0 || plan.has_users {
        return Ok(());
    }
    Err(Error::Spec(format!(
        "{} of node {} belongs to user {uid}, but only one user can be mapped here: install \
         newuidmap (package uidmap) and give yourself a range in /etc/subuid",
        path.display(),
        plan.node.name
    )))
}

/// Links programs into PATH. A replacement binary of the same name takes precedence.
fn link_programs(names: &[String]) -> Result<()> {
    let directory = Path::new("/usr/local/bin");
    ensure_dir(directory, 0o755)?;
    for name in names {
        let path = directory.join(name);
        let target = program_target(name);
        if fs::read_link(&path).ok().as_ref() == Some(&target) {
            continue;
        }
        let _ = fs::remove_file(&path);
        symlink(&target, &path).with_context(|| format!("link {}", path.display()))?;
    }
    Ok(())
}

/// Replaces the host's programs that units and scripts call by their full paths.
fn link_at_usual_paths(programs: &[String]) {
    let sbin = "modprobe reboot service shutdown swapoff swapon sysctl";
    let bin = "apt apt-get dpkg journalctl scp ssh sudo systemctl";
    for (directory, names) in [("/usr/sbin", sbin), ("/usr/bin", bin)] {
        let is_listed = |name: &&String| names.split(' ').any(|one| one == *name);
        for name in programs.iter().filter(is_listed) {
            let path = Path::new(directory).join(name);
            let _ = usr::remove_file(&path);
            let _ = symlink(PROGRAM, &path);
        }
    }
}

/// The procps programs that the host lacks, for which nodes get ours.
fn missing_procps_programs() -> Vec<String> {
    let names = ["ps", "pgrep", "pkill"].into_iter();
    names
        .filter(|name| !Path::new("/usr/bin").join(name).exists())
        .map(str::to_owned)
        .collect()
}

/// The binary that provides a program on a node.
pub(crate) fn program_target(name: &str) -> PathBuf {
    let foreign = Path::new(LIBRARY).join("bin").join(name);
    if foreign.exists() {
        foreign
    } else {
        PathBuf::from(PROGRAM)
    }
}

/// Atomically creates or replaces a file under this process's root.
pub(super) fn write_atomically(file: &File) -> Result<()> {
    let what = || format!("write {}", file.path.display());
    if !file.path.is_absolute() {
        return Err(Error::Spec(format!(
            "the path {} of a file must be absolute",
            file.path.display()
        )));
    }
    if let Some(parent) = file.path.parent() {
        fs::create_dir_all(parent).with_context(what)?;
    }
    let name = file.path.file_name().unwrap_or_default().to_string_lossy();
    let temporary = file.path.with_file_name(format!(".{name}.new"));
    let _ = fs::remove_file(&temporary);
    let mut out = fs::OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&temporary)
        .with_context(what)?;
    out.write_all(&file.contents).with_context(what)?;
    out.set_permissions(fs::Permissions::from_mode(file.mode))
        .with_context(what)?;
    if file.uid != 0 {
        std::os::unix::fs::fchown(&out, Some(file.uid), Some(file.uid)).with_context(what)?;
        // A change of owner clears set-id bits.
        out.set_permissions(fs::Permissions::from_mode(file.mode))
            .with_context(what)?;
    }
    fs::rename(&temporary, &file.path).with_context(what)
}

/// 128 random bits, in hexadecimal.
pub(crate) fn random_id() -> Result<String> {
    let mut bytes = [0u8; 16];
    fs::File::open("/dev/urandom")
        .and_then(|mut random| random.read_exact(&mut bytes))
        .context("read random bytes")?;
    Ok(format!("{:032x}", u128::from_be_bytes(bytes)))
}
