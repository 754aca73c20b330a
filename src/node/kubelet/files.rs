//! Watches the static Pod manifest directory.

use std::{
    collections::HashMap,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::Duration,
};

use component::Clock;
use notify::{RecursiveMode, Watcher};
use serde_json::Value;
use tokio::sync::mpsc;

use crate::manifest::{self, Error};

/// The debounce delay for bursts of changes, such as an editor's rename and write.
const DEBOUNCE: Duration = Duration::from_millis(20);

/// How often to check whether the directory has been replaced.
const POLL_PERIOD: Duration = Duration::from_secs(1);

/// The text and the Pod of each valid manifest, as last read.
type Parsed = HashMap<PathBuf, (String, Value)>;

/// Sends the full list of static Pods whenever it may have changed, until the receiver is dropped.
pub(crate) async fn watch(
    dir: PathBuf,
    node: String,
    check_every: Duration,
    clock: Clock,
    pods: mpsc::UnboundedSender<Vec<Value>>,
) {
    let (changed, mut changes) = mpsc::unbounded_channel();
    // Keeps the channel open if inotify is unavailable.
    let _open = changed.clone();
    let watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| {
        // Ignore reads.
        if !event.is_ok_and(|event| event.kind.is_access()) {
            let _ = changed.send(());
        }
    });
    let mut watcher = watcher.map_err(|error| {
        component::log::error_s(
            "file_linux.go",
            "Unable to watch config path",
            &[("err", &format!("unable to create inotify: {error}"))],
        );
    });
    let (mut watched, mut parsed) = (None, Parsed::new());
    loop {
        if let Ok(watcher) = watcher.as_mut()
            && watched.is_none()
            && let Some(identity) = identity(&dir)
            && watcher.watch(&dir, RecursiveMode::NonRecursive).is_ok()
        {
            watched = Some(identity);
        }
        if pods
            .send(read(&dir, &node, &clock.rfc3339(), &mut parsed))
            .is_err()
        {
            return;
        }
        let due = tokio::time::Instant::now() + check_every;
        loop {
            tokio::select! {
                _ = changes.recv() => {
                    tokio::time::sleep(DEBOUNCE).await;
                    while changes.try_recv().is_ok() {}
                    break;
                }
                () = clock.tick(POLL_PERIOD) => {}
            }
            if watched.is_none() || watched != identity(&dir) || tokio::time::Instant::now() >= due
            {
                break;
            }
        }
        // The directory may have been moved or replaced.
        if watched != identity(&dir) {
            watched = None;
            if let Ok(watcher) = watcher.as_mut() {
                let _ = watcher.unwatch(&dir);
            }
        }
    }
}

/// The directory's device and inode.
fn identity(dir: &Path) -> Option<(u64, u64)> {
    let metadata = std::fs::metadata(dir).ok()?;
    Some((metadata.dev(), metadata.ino()))
}

/// Reads all manifests. Like the real kubelet, logs invalid files every time and skips them.
fn read(dir: &Path, node: &str, now: &str, parsed: &mut Parsed) -> Vec<Value> {
    let mut known = std::mem::take(parsed);
    let mut files: Vec<PathBuf> = match std::fs::read_dir(dir) {
        Ok(entries) => entries.flatten().map(|entry| entry.path()).collect(),
        Err(_) if dir.is_file() => vec![dir.to_owned()],
        Err(error) => {
            let path = dir.display().to_string();
            let error = match error.kind() {
                std::io::ErrorKind::NotFound => "path does not exist, ignoring".to_owned(),
                _ => format!("open {path}: {}", go::errno(&error)),
            };
            component::log::error_s(
                "file_linux.go",
                "Unable to read config path",
                &[("err", &error), ("path", &path)],
            );
            return Vec::new();
        }
    };
    files.sort();

    let mut pods = Vec::new();
    for file in files {
        let name = file
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        // Like the real kubelet, ignore hidden files.
        if name.starts_with('.') || !file.is_file() {
            continue;
        }
        let found = std::fs::read_to_string(&file)
            .map_err(|error| Error::Parse(go::errno(&error)))
            .and_then(|text| match known.remove(&file) {
                Some(same) if same.0 == text => Ok(same),
                _ => manifest::parse(&name, &text, node, now).map(|pod| (text, pod)),
            });
        match found {
            Ok((text, pod)) => {
                // The real kubelet stores them by name, so the last file wins, even if it is a
                // backup (kubernetes/kubernetes#55596).
                let is_same = |other: &Value, key| other["metadata"][key] == pod["metadata"][key];
                pods.retain(|other| !(is_same(other, "name") && is_same(other, "namespace")));
                pods.push(pod.clone());
                parsed.insert(file, (text, pod));
            }
            Err(error) => log_error(&file, error),
        }
    }
    pods
}

fn log_error(file: &Path, error: Error) {
    let path = file.display().to_string();
    let error = match error {
        Error::Invalid(errors) => format!("invalid pod: [{}]", errors.join(", ")),
        Error::Parse(why) => {
            format!("{path}: couldn't parse as pod({why}), please check config file")
        }
    };
    component::log::error_s(
        "file.go",
        "Could not process manifest file",
        &[("err", &error), ("path", &path)],
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    const POD: &str = "apiVersion: v1\nkind: Pod\nmetadata:\n  name: web\nspec:\n  containers:\n  \
                       - name: c\n    image: nginx\n";

    #[test]
    fn invalid_and_hidden_files_are_skipped() {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("a.yaml", POD),
            ("b.yaml", "kind: ["),
            (".hidden.yaml", &POD.replace("web", "hidden")),
            ("c.yaml", &POD.replace("web", "other")),
        ] {
            std::fs::write(dir.path().join(name), text).unwrap();
        }
        let parsed = &mut Parsed::new();
        assert_eq!(read(dir.path(), "node01", "", parsed).len(), 2);
        std::fs::write(dir.path().join("a.yaml"), "kind: [").unwrap();
        assert_eq!(read(dir.path(), "node01", "", parsed).len(), 1);
        assert!(read(&dir.path().join("absent"), "node01", "", parsed).is_empty());
    }

    #[test]
    fn a_backup_hides_an_edit() {
        let dir = tempfile::tempdir().unwrap();
        let edited = dir.path().join("web.yaml");
        std::fs::write(&edited, POD.replace("nginx", "httpd")).unwrap();
        std::fs::write(dir.path().join("web.yaml.bak"), POD).unwrap();
        for (path, image) in [(dir.path(), "nginx"), (&edited, "httpd")] {
            let pods = read(path, "node01", "", &mut Parsed::new());
            let images = pods
                .iter()
                .map(|pod| &pod["spec"]["containers"][0]["image"]);
            assert_eq!(Vec::from_iter(images), [image]);
        }
    }

    #[tokio::test]
    async fn a_replaced_directory_is_watched_again() {
        let dir = tempfile::tempdir().unwrap();
        let manifests = dir.path().join("manifests");
        std::fs::create_dir(&manifests).unwrap();
        let (sender, mut pods) = mpsc::unbounded_channel();
        let watching = watch(
            manifests.clone(),
            "node01".into(),
            Duration::from_secs(600),
            Clock::System,
            sender,
        );
        tokio::spawn(watching);
        assert!(pods.recv().await.unwrap().is_empty());
        std::fs::rename(&manifests, dir.path().join("away")).unwrap();
        std::fs::create_dir(&manifests).unwrap();
        std::fs::write(manifests.join("web.yaml"), POD).unwrap();
        while pods.recv().await.unwrap().is_empty() {}
        std::fs::remove_file(manifests.join("web.yaml")).unwrap();
        while !pods.recv().await.unwrap().is_empty() {}
    }
}
