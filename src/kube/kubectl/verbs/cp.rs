//! `kubectl cp`, which runs `tar` in the container.
//!
//! Reference: `kubectl/pkg/cmd/cp` of Kubernetes 1.37.

use super::exec;
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Error, Outcome, fail};
use crate::flags;
use go::pflag::{Flag, Kind};
use kube_api::resources;
use serde_json::Value;
use std::fs::{self, File};
use std::io::{self, PipeWriter, Read};
use std::path::{Component, Path, PathBuf};
use streaming::client::command::Session;
use tokio::task::spawn_blocking;

#[rustfmt::skip]
pub(crate) static CP: Command = Command {
    path: "cp",
    about: "Copy files and directories to and from containers",
    usage: "<file-spec-src> <file-spec-dest>",
    flags: &[&[
        flags::CONTAINER,
        Flag::new("no-preserve", Kind::Bool, "false", "Don't keep the files' owners and permissions in the container."),
        Flag::new("retries", Kind::Int, "0", flags::NO_EFFECT),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// `[[NAMESPACE/]POD:]PATH`. Missing parts are empty.
struct Location<'a> {
    namespace: &'a str,
    pod: &'a str,
    path: &'a str,
}

impl<'a> Location<'a> {
    fn parse(arg: &'a str) -> Outcome<Self> {
        let (pod, path) = arg.split_once(':').unwrap_or(("", arg));
        let (namespace, pod) = pod.split_once('/').unwrap_or(("", pod));
        if arg.starts_with(':') || pod.contains('/') {
            return fail("filespec must match the canonical format: [[namespace/]pod:]file/path");
        }
        let path = path
            .strip_suffix('/')
            .filter(|path| !path.is_empty())
            .unwrap_or(path);
        Ok(Self {
            namespace,
            pod,
            path,
        })
    }

    async fn fetch_pod(&self, cx: &Cx) -> Outcome<Value> {
        let namespace = match self.namespace {
            "" => &cx.namespace()?,
            namespace => namespace,
        };
        cx.client()?
            .get(&resources::PODS.path(namespace, self.pod))
            .await
    }
}

async fn run(cx: &Cx) -> Outcome {
    let [from, to] = cx.args() else {
        return fail("source and destination are required");
    };
    let (from, to) = (Location::parse(from)?, Location::parse(to)?);
    match (from.pod.is_empty(), to.pod.is_empty()) {
        (false, false) => fail("one of src or dest must be a local file specification"),
        _ if from.path.is_empty() || to.path.is_empty() => fail("filepath can not be empty"),
        (true, true) => fail("one of src or dest must be a remote file specification"),
        (true, false) => upload(cx, from.path, &to).await,
        (false, true) => download(cx, &from, to.path.into()).await,
    }
}

/// Splits a path into its directory and its last element, which may be `.`.
fn split(path: &str) -> (&str, &str) {
    match path.rsplit_once('/') {
        Some(("", name)) => ("/", name),
        parts => parts.unwrap_or((".", path)),
    }
}

fn failed<'a>(operation: &'a str, path: &'a Path) -> impl Fn(io::Error) -> Error + 'a {
    move |error| Error::Message(go::os::path_error(operation, path, &error))
}

async fn upload(cx: &Cx, from: &str, to: &Location<'_>) -> Outcome {
    if !Path::new(from).exists() {
        return fail(format!("{from} doesn't exist in local filesystem"));
    }
    let pod = to.fetch_pod(cx).await?;
    let container = exec::container(cx, &pod, false)?;
    let mut session = Session::from_stdio(false, false);
    (session.stdout, session.stderr) = (Box::new(io::sink()), Box::new(io::sink()));
    let (directory, name) =
        match exec::execute(cx, &pod, container, &["test", "-d", to.path], session).await {
            Ok(()) => (to.path, split(from).1),
            Err(_) => split(to.path),
        };
    let mut command = vec!["tar"];
    if cx.bool("no-preserve") {
        command.extend(["--no-same-permissions", "--no-same-owner"]);
    }
    command.extend(["-xmf", "-", "-C", directory]);
    let (from, name) = (PathBuf::from(from), PathBuf::from(name));
    let (reader, writer) = io::pipe()?;
    let packing = spawn_blocking(move || {
        let mut archive = tar::Builder::new(writer);
        archive.follow_symlinks(false);
        // BusyBox can't extract sparse files.
        archive.sparse(false);
        pack(&mut archive, &from, &name)
    });
    let mut session = Session::from_stdio(false, false);
    session.stdin = Some(Box::new(reader));
    exec::execute(cx, &pod, container, &command, session).await?;
    packing.await.map_err(io::Error::from)?
}

/// Only empty directories get an entry, so existing ones keep their owner and mode.
fn pack(archive: &mut tar::Builder<PipeWriter>, path: &Path, name: &Path) -> Outcome {
    let mut is_leaf = true;
    if path.is_dir() && !path.is_symlink() {
        for entry in fs::read_dir(path).map_err(failed("open", path))? {
            let entry = entry?;
            pack(archive, &entry.path(), &name.join(entry.file_name()))?;
            is_leaf = false;
        }
    }
    if is_leaf {
        archive
            .append_path_with_name(path, name)
            .map_err(failed("open", path))?;
    }
    Ok(())
}

async fn download(cx: &Cx, from: &Location<'_>, to: PathBuf) -> Outcome {
    let pod = from.fetch_pod(cx).await?;
    let container = exec::container(cx, &pod, false)?;
    let hint = format!(
        r#" (consider using "kubectl exec -n {:?} {:?} -- tar cf - {:?} | tar xf -")"#,
        from.namespace, from.pod, from.path
    );
    // What tar leaves of the path in its entries' names.
    let prefix = PathBuf::from(
        from.path
            .rsplit("../")
            .next()
            .unwrap_or_default()
            .trim_start_matches('/'),
    );
    let (mut reader, writer) = io::pipe()?;
    let unpacking = spawn_blocking(move || -> Outcome {
        unpack(&mut reader, &prefix, &to, hint)?;
        // Padding follows the archive.
        Ok(io::copy(&mut reader, &mut io::sink()).map(drop)?)
    });
    let mut session = Session::from_stdio(false, false);
    // kubectl prints tar's messages on standard output.
    (session.stdout, session.stderr) = (Box::new(writer), Box::new(io::stdout()));
    let outcome = exec::execute(cx, &pod, container, &["tar", "cf", "-", from.path], session).await;
    unpacking.await.map_err(io::Error::from)?.and(outcome)
}

/// The container controls the archive, so no entry may lead outside `to`.
fn unpack(archive: &mut dyn Read, prefix: &Path, to: &Path, mut symlink_hint: String) -> Outcome {
    let destination = |name: &Path| {
        let rest = name
            .strip_prefix(prefix)
            .or_else(|_| fail("tar contents corrupted"))?;
        let is_inside = rest
            .components()
            .all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        let path: PathBuf = to.components().chain(rest.components()).collect();
        if !is_inside {
            eprintln!("warning: file {path:?} is outside target destination, skipping");
        }
        Outcome::Ok(is_inside.then_some(path))
    };
    for entry in tar::Archive::new(archive).entries()? {
        let mut entry = entry?;
        let Some(path) = destination(&entry.path()?)? else {
            continue;
        };
        let (kind, target) = (
            entry.header().entry_type(),
            entry.link_name()?.unwrap_or_default().into_owned(),
        );
        let directory = path.parent().filter(|_| !kind.is_dir()).unwrap_or(&path);
        fs::create_dir_all(directory).map_err(failed("mkdir", directory))?;
        if kind.is_symlink() {
            let hint = std::mem::take(&mut symlink_hint);
            eprintln!("warning: skipping symlink: {path:?} -> {target:?}{hint}");
        } else if kind.is_hard_link() {
            if let Some(original) = destination(&target)? {
                fs::copy(original, &path).map_err(failed("open", &path))?;
            }
        } else if !kind.is_dir() {
            let mut file = File::create(&path).map_err(failed("open", &path))?;
            io::copy(&mut entry, &mut file).map_err(failed("write", &path))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tar::EntryType::{Link, Regular, Symlink};

    #[test]
    fn an_archive_cannot_reach_outside_the_destination() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("secret"), "kept").unwrap();
        let absolute = format!("{}/secret", dir.path().display());
        let mut archive = Vec::new();
        for (kind, name, target) in [
            (Regular, "../secret", ""),
            (Regular, &absolute, ""),
            (Symlink, "up", ".."),
            (Regular, "up/secret", ""),
            (Link, "stolen", "../secret"),
        ] {
            let mut header = tar::Header::new_gnu();
            header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
            header.set_link_name_literal(target).unwrap();
            header.set_entry_type(kind);
            header.set_size(0);
            header.set_cksum();
            archive.extend(header.as_bytes());
        }
        let to = dir.path().join("to");
        unpack(&mut &archive[..], Path::new(""), &to, String::new()).unwrap();
        assert_eq!(fs::read(absolute).unwrap(), b"kept");
        assert!(to.join("up/secret").exists() && !to.join("stolen").exists());
    }
}
