//! The programs of others that a lab declares in `tools`. They come from the `PATH`, or from a cache
//! that [`fetch`] fills. Nothing else downloads them.

use std::{
    env,
    fs::{self, File},
    io::{self, Read as _},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use lab_format::{Lab, model::Tool, standard};
use sandbox::SandboxSpec;

/// Why a tool is not available.
#[derive(Debug, thiserror::Error)]
pub enum ToolError {
    /// A program in a lab's `tools` is missing.
    #[error(
        "the lab {lab} requires {tool}: put the program in your PATH, or download it with \
         `kubedrill tools fetch {tool}`"
    )]
    Missing {
        /// The lab's name.
        lab: String,
        /// The program's name.
        tool: &'static str,
    },
    /// The environment names no directory for downloads.
    #[error("neither XDG_CACHE_HOME nor HOME is set; set one of them")]
    NoCache,
    /// Downloading or unpacking failed. The text says why, and what to do.
    #[error("{0}")]
    Download(String),
}

/// Replaces the scheme and host of the official releases.
const MIRROR_VARIABLE: &str = "KUBEDRILL_TOOLS_MIRROR";
/// Replaces the pinned checksum, for other architectures and for builds of one's own.
const CHECKSUM_VARIABLE: &str = "KUBEDRILL_TOOLS_SHA256";
/// No lab needs it, but the exam has it.
const YQ: &str = "yq";
const MAX_ARCHIVE_BYTES: u64 = 128 << 20;
const MAX_UNPACKED_BYTES: u64 = 512 << 20;

/// The official release that [`fetch`] downloads.
#[derive(Debug, Clone)]
pub struct Release {
    /// The tool's version.
    pub version: &'static str,
    /// Of a gzipped tar archive.
    pub url: String,
    /// The archive's, from the release notes; `None` for a rare architecture.
    sha256: Option<&'static str>,
    /// The program's path in the archive.
    member: String,
}

impl Release {
    /// The release of `tool` for this machine.
    pub fn of(tool: Tool) -> Self {
        let platform = format!("linux-{}", go::ARCH);
        match tool {
            Tool::Helm => {
                let (version, site) = ("v4.2.0", site("https://get.helm.sh"));
                Self {
                    version,
                    url: format!("{site}/helm-{version}-{platform}.tar.gz"),
                    sha256: match go::ARCH {
                        "amd64" => {
                            Some("97dbeb971be4ac4b27e3839976d9564c0fb35c6f3b1da89dd1e292d236af4096")
                        }
                        "arm64" => {
                            Some("1f8de130dfbd04de64978e7b852a7a547be1404956a366608276d2520b678670")
                        }
                        _ => None,
                    },
                    member: format!("{platform}/helm"),
                }
            }
        }
    }
}

/// The scheme and host to download from: `official`, or the user's mirror.
pub fn site(official: &str) -> String {
    match env::var(MIRROR_VARIABLE) {
        Ok(mirror) if !mirror.is_empty() => mirror.trim_end_matches('/').to_owned(),
        _ => official.to_owned(),
    }
}

/// Where downloads are kept. That is not in kubedrill's home directory, which each run of
/// `verify` and `grade` has for itself.
pub fn cache_dir() -> Option<PathBuf> {
    let dir = |name| Some(PathBuf::from(env::var_os(name)?)).filter(|dir| dir.is_absolute());
    let cache = dir("XDG_CACHE_HOME").or_else(|| Some(dir("HOME")?.join(".cache")))?;
    Some(cache.join("kubedrill/tools"))
}

fn cache_path(tool: Tool) -> Option<PathBuf> {
    let release = format!("{}-{}", tool.name(), Release::of(tool).version);
    Some(cache_dir()?.join(release).join(tool.name()))
}

/// The program's file: the first usable one in the `PATH`, or else the one in the cache.
pub fn find(tool: Tool) -> Option<PathBuf> {
    find_program(tool.name(), cache_path(tool))
}

/// The host's `yq`. The Python program of that name is a script, and so doesn't count.
pub fn find_yq() -> Option<PathBuf> {
    find_program(YQ, None)
}

fn find_program(name: &str, cached: Option<PathBuf>) -> Option<PathBuf> {
    let search = env::var_os("PATH").unwrap_or_default();
    let dirs = env::split_paths(&search).filter(|dir| dir.is_absolute());
    let paths = dirs.map(|dir| dir.join(name)).chain(cached);
    paths
        .filter_map(|path| path.canonicalize().ok())
        .find(|path| is_usable(name, path))
}

/// Nodes get only this one file. So it can't be a script, or a link to a launcher such as `snap`.
fn is_usable(program: &str, path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_for_all = |found: fs::Metadata| found.is_file() && found.permissions().mode() & 5 == 5;
    let mut magic = [0; 4];
    name.starts_with(program)
        && fs::metadata(path).is_ok_and(is_for_all)
        && File::open(path).is_ok_and(|mut file| file.read_exact(&mut magic).is_ok())
        && magic == *b"\x7fELF"
}

/// Those of `tools` that this machine lacks, each once.
pub fn missing<'a>(tools: impl IntoIterator<Item = &'a Tool>) -> Vec<Tool> {
    let wanted = Vec::from_iter(tools);
    let is_missing = |tool: &Tool| wanted.contains(&tool) && find(*tool).is_none();
    Tool::ALL.into_iter().filter(is_missing).collect()
}

/// The files of the lab's tools, by name.
///
/// # Errors
/// One is missing.
pub fn require(lab: &Lab) -> Result<Vec<(String, PathBuf)>, ToolError> {
    let file = |tool: Tool| match find(tool) {
        Some(path) => Ok((tool.name().to_owned(), path)),
        None => Err(ToolError::Missing {
            lab: lab.id.to_string(),
            tool: tool.name(),
        }),
    };
    lab.tools.iter().copied().map(file).collect()
}

/// Gives every node the lab's tools, from where they are now, and `yq` if the host has it.
/// A playground gets all tools that the host has.
pub(crate) fn install(lab: &Lab, spec: &mut SandboxSpec) -> Result<(), ToolError> {
    let mut optional = vec![(YQ, find_yq())];
    if lab.is_playground() {
        optional.extend(Tool::ALL.map(|tool| (tool.name(), find(tool))));
    }
    let required = require(lab)?;
    let required = (required.iter()).map(|(name, path)| (name.as_str(), Some(path.clone())));
    for (name, path) in required.chain(optional) {
        for node in &mut spec.nodes {
            // A saved lab may name one that is gone.
            node.binaries.retain(|(other, _)| other != name);
            node.programs.retain(|other| other != name);
            if let Some(path) = &path {
                node.binaries.push((name.into(), path.clone()));
                node.programs.push(name.into());
            }
        }
    }
    Ok(())
}

/// Downloads the official release into the cache, and returns the program's path.
///
/// # Errors
/// The download fails, or doesn't match its checksum. The cache is then unchanged.
pub fn fetch(tool: Tool) -> Result<PathBuf, ToolError> {
    let path = cache_path(tool).ok_or(ToolError::NoCache)?;
    let (name, release) = (tool.name(), Release::of(tool));
    let archive = download(&release).map_err(|cause| {
        ToolError::Download(format!(
            "could not download {name}: {cause}. You can also install it yourself, in your PATH"
        ))
    })?;
    unpack(&archive, &release.member, &path).map_err(|error| {
        let path = path.display();
        ToolError::Download(format!("could not unpack the download to {path}: {error}"))
    })?;
    Ok(path)
}

fn download(release: &Release) -> Result<Vec<u8>, String> {
    let url = &release.url;
    let given = env::var(CHECKSUM_VARIABLE)
        .ok()
        .filter(|given| !given.is_empty());
    let expected = given
        .as_deref()
        .or(release.sha256)
        .ok_or_else(|| format!("the SHA-256 of {url} is unknown; set {CHECKSUM_VARIABLE} to it"))?;
    let archive = download::bytes(url, MAX_ARCHIVE_BYTES).map_err(|error| error.to_string())?;
    let found = standard::sha256(&archive);
    if !found.eq_ignore_ascii_case(expected) {
        return Err(format!("{url} has the SHA-256 {found}, not {expected}"));
    }
    Ok(archive)
}

/// Creates `path` atomically from the file `member` of the archive.
fn unpack(archive: &[u8], member: &str, path: &Path) -> io::Result<()> {
    let unpacked = flate2::read::GzDecoder::new(archive).take(MAX_UNPACKED_BYTES);
    let mut archive = tar::Archive::new(unpacked);
    for entry in archive.entries()? {
        let mut entry = entry?;
        if !entry.header().entry_type().is_file() || *entry.path_bytes() != *member.as_bytes() {
            continue;
        }
        let dir = path.parent().unwrap_or(path);
        crate::state::private::create_dirs(dir)?;
        let mut file = tempfile::NamedTempFile::new_in(dir)?;
        if io::copy(&mut entry, &mut file)? != entry.size() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        (file.as_file()).set_permissions(fs::Permissions::from_mode(0o755))?;
        file.as_file().sync_all()?;
        return file.persist(path).map(drop).map_err(|error| error.error);
    }
    Err(io::Error::other(format!("the archive has no {member}")))
}
