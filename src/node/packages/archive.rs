//! Reads a `.deb` file.

use std::io::{self, Read as _, Write as _};
use std::path::{Component, Path, PathBuf};
use std::process::{Command, Stdio};

use crate::control::Paragraph;
use crate::md5::md5;

/// What is at a path in a package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Contents {
    Directory,
    File(Vec<u8>),
    Link(PathBuf),
}

#[derive(Debug, Clone)]
pub(crate) struct Entry {
    /// Absolute; the root is `/.`, as dpkg lists it.
    pub path: String,
    pub mode: u32,
    pub contents: Contents,
}

/// A package's contents.
pub(crate) struct Archive {
    pub control: Paragraph,
    /// The other control files, such as `/postinst`.
    pub info: Vec<Entry>,
    pub data: Vec<Entry>,
}

/// Why a file isn't a package.
#[derive(Debug)]
pub(crate) enum Error {
    NotAnArchive,
    Damaged(String),
}

impl Archive {
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self, Error> {
        let members = bytes
            .strip_prefix(b"!<arch>\n")
            .ok_or(Error::NotAnArchive)?;
        let read = |name| {
            let missing = || Error::Damaged(format!("the member {name} is missing or truncated"));
            let (suffix, packed) = member(members, name).ok_or_else(missing)?;
            let entries = decompress(suffix, packed).and_then(|tar| entries(&tar));
            entries.map_err(|error| Error::Damaged(format!("{name}{suffix}: {error}")))
        };
        let (mut info, data) = (read("control.tar")?, read("data.tar")?);
        let control = Paragraph::parse_all(&text_of(&info, "/control")).pop();
        let is_valid = |control: &Paragraph| {
            let is_allowed = |c: char| c.is_ascii_alphanumeric() || "+-.".contains(c);
            let name = control.name();
            !name.is_empty() && name.chars().all(is_allowed) && !control.version().is_empty()
        };
        let control = control.filter(is_valid).ok_or_else(|| {
            Error::Damaged("the control file has no valid name and version".into())
        })?;
        info.retain(|entry| entry.path != "/control" && entry.path.rfind('/') == Some(0));
        Ok(Self {
            control,
            info,
            data,
        })
    }

    /// The paths of the files that belong to the administrator.
    pub(crate) fn conffiles(&self) -> Vec<String> {
        let text = text_of(&self.info, "/conffiles");
        let paths = text.lines().filter(|line| line.starts_with('/'));
        paths.map(str::to_owned).collect()
    }

    /// The package's files in dpkg's `info`: their extensions, modes and contents.
    pub(crate) fn info_files(&self) -> Vec<(&str, u32, Vec<u8>)> {
        let (mut list, mut sums, conffiles) = (String::new(), String::new(), self.conffiles());
        for entry in &self.data {
            list += &format!("{}\n", entry.path);
            if let Contents::File(bytes) = &entry.contents
                && !conffiles.contains(&entry.path)
            {
                sums += &format!("{}  {}\n", md5(bytes), &entry.path[1..]);
            }
        }
        let given = self.info.iter().filter_map(|entry| match &entry.contents {
            Contents::File(bytes) => Some((&entry.path[1..], entry.mode, bytes.clone())),
            _ => None,
        });
        let made = [
            ("list", 0o644, list.into()),
            ("md5sums", 0o644, sums.into()),
        ];
        given.chain(made).collect()
    }
}

fn text_of(entries: &[Entry], path: &str) -> String {
    match entries.iter().find(|entry| entry.path == path) {
        Some(Entry {
            contents: Contents::File(bytes),
            ..
        }) => String::from_utf8_lossy(bytes).into(),
        _ => String::new(),
    }
}

/// The first member whose name starts with `prefix`: the rest of its name, and its bytes.
fn member<'a>(mut members: &'a [u8], prefix: &str) -> Option<(&'a str, &'a [u8])> {
    loop {
        let header = str::from_utf8(members.split_off(..60)?).ok()?;
        let size: usize = header.get(48..58)?.trim().parse().ok()?;
        let bytes = members.split_off(..size)?;
        if let Some(suffix) = header.get(..16)?.strip_prefix(prefix) {
            return Some((suffix.trim_end_matches([' ', '/']), bytes));
        }
        members.split_off(..size % 2)?;
    }
}

fn decompress(suffix: &str, packed: &[u8]) -> io::Result<Vec<u8>> {
    let program = match suffix {
        "" => return Ok(packed.to_vec()),
        ".gz" => {
            let mut bytes = Vec::new();
            flate2::read::GzDecoder::new(packed).read_to_end(&mut bytes)?;
            return Ok(bytes);
        }
        ".xz" => "xz",
        ".zst" => "zstd",
        _ => return Err(io::Error::other("unknown compression")),
    };
    let mut command = Command::new(program);
    let command = command.arg("-dc").stdin(Stdio::piped());
    let mut child = (command.stdout(Stdio::piped()).spawn())
        .map_err(|error| io::Error::other(format!("cannot run {program}: {error}")))?;
    let input = child.stdin.take();
    let output = std::thread::scope(|scope| {
        scope.spawn(|| input.map(|mut input| input.write_all(packed)));
        child.wait_with_output()
    })?;
    match output.status.success() {
        true => Ok(output.stdout),
        false => Err(io::Error::other(format!("{program} failed"))),
    }
}

fn entries(tar: &[u8]) -> io::Result<Vec<Entry>> {
    let mut all: Vec<Entry> = Vec::new();
    for entry in tar::Archive::new(tar).entries()? {
        let mut entry = entry?;
        let (path, kind) = (absolute(&entry.path()?)?, entry.header().entry_type());
        let target = entry.link_name()?.unwrap_or_default().into_owned();
        let contents = if kind.is_dir() {
            Contents::Directory
        } else if kind.is_symlink() {
            Contents::Link(target)
        } else if kind.is_hard_link() {
            let target = absolute(&target)?;
            let first = all.iter().find(|entry| entry.path == target);
            first.ok_or(io::ErrorKind::NotFound)?.contents.clone()
        } else if kind.is_file() {
            let mut bytes = Vec::new();
            entry.read_to_end(&mut bytes)?;
            Contents::File(bytes)
        } else {
            return Err(io::Error::other(format!("{path} is a special file")));
        };
        all.push(Entry {
            path,
            mode: entry.header().mode()?,
            contents,
        });
    }
    Ok(all)
}

fn absolute(path: &Path) -> io::Result<String> {
    let mut text = String::new();
    for part in path.components() {
        match part {
            Component::Normal(name) => text += &format!("/{}", name.to_string_lossy()),
            Component::ParentDir => return Err(io::Error::other("a path contains `..`")),
            _ => {}
        }
    }
    Ok(if text.is_empty() { "/.".into() } else { text })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_package_is_read_unless_it_is_truncated() {
        let deb = mirror::debian::containerd().deb();
        let archive = Archive::parse(&deb).unwrap();
        assert_eq!(archive.control.name(), "containerd");
        assert_eq!(archive.conffiles(), ["/etc/containerd/config.toml"]);
        for end in (0..deb.len()).step_by(97) {
            assert!(Archive::parse(&deb[..end]).is_err(), "{end}");
        }
    }
}
