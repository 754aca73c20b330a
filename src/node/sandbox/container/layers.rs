//! A root file system that is an overlay on an image.

use std::fs;
use std::io::{self, Read as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use nix::mount::MsFlags;

use super::root::{BASE_FLAGS, bind_in, new, top_level_links};
use super::{Bind, ContainerSpec, ImageRoot};
use crate::error::{Context as _, Result};
use crate::node::{ensure_dir, ensure_target, open_path, overlay_with, path_of};
use crate::paths::{CA_BUNDLE, LIBRARY};
use crate::sys;

/// The parts of the node's `/usr` that an image can borrow. `/usr` as a whole can't be a lower
/// layer, because it has locked mounts below it.
const BORROWED: [&str; 6] = ["bin", "sbin", "lib", "lib64", "libexec", "share"];

/// An image that hides the node's bash, but needs it as its shell, has an empty file here.
const SHELL: &str = "/usr/local/lib/shell";

/// An image that has only some of the programs in the node's `/usr/bin` and `/usr/sbin` lists them here.
const COMMANDS: &str = "/usr/local/share/kubedrill/commands";

/// Those directories, and where such an image gets them instead. They stay at the same depth,
/// because programs may look for their libraries in `../lib`.
const HIDDEN: [(&str, &str); 2] = [("/usr/bin", "/usr/.bin"), ("/usr/sbin", "/usr/.sbin")];

/// Reads up to 1 MiB of a text file in an unpacked image. Symlinks stay within the image.
pub fn read_in_image(tree: &Path, path: &str) -> io::Result<String> {
    let flags = libc::O_RDONLY | libc::O_NONBLOCK;
    let file = sys::open_in_root(fs::File::open(tree)?.as_fd(), Path::new(path), flags)?;
    let mut bytes = Vec::new();
    fs::File::from(file).take(1 << 20).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Mounts the image on `root`. Returns the container's paths of any further writable mounts.
pub(super) fn mount(spec: &ContainerSpec, image: &ImageRoot, root: &Path) -> Result<Vec<PathBuf>> {
    let layers = image.changes.join("root");
    if overlay(&[&image.tree], &layers, root).is_err() {
        // Some file systems can't be an upper layer, such as NFS or another overlay.
        new("tmpfs", &image.changes, BASE_FLAGS, "mode=700,size=1g")?;
        overlay(&[&image.tree], &layers, root)?;
    }
    let mut writable = Vec::new();
    if !image.with_node_programs {
        return Ok(writable);
    }
    top_level_links(root)?;
    let commands = read_in_image(&image.tree, COMMANDS).ok();
    for name in BORROWED {
        let path = Path::new("/usr").join(name);
        if let Some(commands) = &commands
            && let Some((_, hidden)) = HIDDEN.iter().find(|(dir, _)| path == Path::new(dir))
        {
            if path.is_dir() {
                borrow_as(root, &path, Path::new(hidden))?;
                mount_commands(image, root, name, commands)?;
                writable.push(path);
            }
            continue;
        }
        let own = image.tree.join("usr").join(name);
        // A distroless image has links here, and gets none of the node's programs.
        if own.is_symlink() {
            continue;
        }
        let needs_mount_point = spec.cwd.starts_with(&path)
            || spec
                .binds
                .iter()
                .any(|bind| bind.mount_path.starts_with(&path));
        if path.is_dir() && (own.is_dir() || needs_mount_point) {
            let lowers: &[&Path] = if own.is_dir() {
                &[&own, &path]
            } else {
                &[&path]
            };
            let target = ensure_target(root, &path, true)?;
            // This fails if the host's `/usr` is an overlay too: they stack only two deep.
            if overlay(lowers, &image.changes.join(name), &path_of(&target)).is_ok() {
                writable.push(path);
                continue;
            }
        }
        borrow_missing(root, &path)?;
    }
    for path in ["/etc/alternatives", "/etc/ld.so.cache", CA_BUNDLE] {
        borrow_missing(root, Path::new(path))?;
    }
    if fs::symlink_metadata(image.tree.join(SHELL.trim_start_matches('/'))).is_ok() {
        borrow_as(root, Path::new("/bin/bash"), Path::new(SHELL))?;
    }
    // Its files can't be mounted one by one after they were replaced on the host.
    borrow(root, Path::new(LIBRARY))?;
    link_replacements(root)?;
    Ok(writable)
}

/// Mounts `/usr/NAME` with the image's own files, and links to those `commands` that the node has there.
fn mount_commands(image: &ImageRoot, root: &Path, name: &str, commands: &str) -> Result<()> {
    let (path, changes) = (Path::new("/usr").join(name), image.changes.join(name));
    // In memory, because hundreds of files on disk would slow down each start.
    let links = changes.join("links");
    ensure_dir(&links, 0o755)?;
    new("tmpfs", &links, BASE_FLAGS, "mode=755,size=1m")?;
    for command in commands.split_whitespace().filter(|one| !one.contains('/')) {
        // Resolved, because `awk` may lead to a program that isn't listed.
        let Ok(program) = path.join(command).canonicalize() else {
            continue;
        };
        let moved = HIDDEN.iter().find_map(|(dir, hidden)| {
            Some(Path::new(hidden).join(program.strip_prefix(dir).ok()?))
        });
        match symlink(moved.unwrap_or(program), links.join(command)) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            linked => linked.with_context(|| format!("link {command}"))?,
        }
    }
    let own = image.tree.join("usr").join(name);
    let lowers: &[&Path] = if own.is_dir() {
        &[&own, &links]
    } else {
        &[&links]
    };
    let target = ensure_target(root, &path, true)?;
    overlay(lowers, &changes, &path_of(&target))
}

/// Links the image's programs to the node's replacement binaries, where it has any.
fn link_replacements(root: &Path) -> Result<()> {
    for binary in fs::read_dir(Path::new(LIBRARY).join("bin"))
        .into_iter()
        .flatten()
        .flatten()
    {
        let dir = ensure_target(root, Path::new("/usr/local/bin"), true)?;
        let link = path_of(&dir).join(binary.file_name());
        if fs::remove_file(&link).is_ok() {
            symlink(binary.path(), link).context("link a replacement binary")?;
        }
    }
    Ok(())
}

fn overlay(lowers: &[&Path], layers: &Path, target: &Path) -> Result<()> {
    for name in ["upper", "work"] {
        ensure_dir(&layers.join(name), 0o755)?;
    }
    // Descriptors avoid escaping colons and commas.
    let lowers = lowers
        .iter()
        .map(|path| open_path(path))
        .collect::<Result<Vec<_>>>()?;
    let paths: Vec<_> = lowers
        .iter()
        .map(|fd| path_of(fd).display().to_string())
        .collect();
    let layers = open_path(layers)?;
    // Without `volatile`, every container's exit would sync the host's whole file system.
    let options = format!("volatile,lowerdir={}", paths.join(":"));
    overlay_with(&options, &path_of(&layers), target, MsFlags::MS_NODEV)
}

/// Mounts a path of the node at the same place in the container, read-only.
fn borrow(root: &Path, path: &Path) -> Result<()> {
    borrow_as(root, path, path)
}

fn borrow_as(root: &Path, path: &Path, target: &Path) -> Result<()> {
    let bind = Bind {
        mount_path: target.to_owned(),
        read_only: true,
        // A node's `/usr/lib` may have a writable mount below it.
        recursive_read_only: true,
        ..Bind::default()
    };
    bind_in(root, &open_path(path)?, &bind)
}

/// Borrows whatever the node has at or below `path` and the container doesn't.
fn borrow_missing(root: &Path, path: &Path) -> Result<()> {
    match fs::symlink_metadata(root.join(path.strip_prefix("/").unwrap_or(path))) {
        Err(_) if path.exists() => borrow(root, path),
        Ok(own) if own.is_dir() && path.is_dir() => fs::read_dir(path)
            .with_context(|| format!("list {}", path.display()))?
            .flatten()
            .try_for_each(|entry| borrow_missing(root, &entry.path())),
        _ => Ok(()),
    }
}
