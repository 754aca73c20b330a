//! The machine that kubeadm runs on: its output, files, services and network.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use go::os::path_error;

use crate::error::{Context as _, Result, warn};
use crate::paths::KUBERNETES;
use crate::phases::File;

pub(crate) fn print(text: &str) {
    let mut out = std::io::stdout();
    let _ = out.write_all(text.as_bytes()).and_then(|()| out.flush());
}

pub(crate) fn print_error(text: &str) {
    let _ = std::io::stderr().write_all(text.as_bytes());
}

/// Asks a question, and fails unless the answer is yes.
pub(crate) fn confirm(action: &str, question: &str) -> Result {
    print(&format!("[{action}] {question} [y/N]: "));
    let mut answer = String::new();
    std::io::stdin()
        .read_line(&mut answer)
        .context("couldn't read from standard input")?;
    match answer
        .trim_end_matches(['\r', '\n'])
        .to_lowercase()
        .as_str()
    {
        "y" | "yes" => Ok(()),
        _ => Err("won't proceed; the user didn't answer (Y|y) in order to continue".into()),
    }
}

/// When this command first asked, in Unix seconds. All its certificates start then.
pub(crate) fn start_time() -> i64 {
    static START: OnceLock<i64> = OnceLock::new();
    *START.get_or_init(component::now)
}

/// Waits for a request. kubeadm makes one at a time.
pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
    static RUNTIME: OnceLock<tokio::runtime::Runtime> = OnceLock::new();
    let start = || {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build();
        runtime.unwrap_or_else(|error| go::klog::fatal(&error.to_string()))
    };
    RUNTIME.get_or_init(start).block_on(future)
}

pub(crate) fn exists(path: &str) -> bool {
    Path::new(path).exists()
}

pub(crate) fn read(path: &str) -> Result<String> {
    let operation = if Path::new(path).is_dir() {
        "read"
    } else {
        "open"
    };
    let bytes = fs::read(path).map_err(|error| path_error(operation, Path::new(path), &error))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Creates a directory and its parents, unless they exist.
pub(crate) fn create_directory(path: impl AsRef<Path>, mode: u32) -> Result {
    let created = fs::DirBuilder::new()
        .recursive(true)
        .mode(mode)
        .create(&path);
    created.map_err(|error| path_error("mkdir", path.as_ref(), &error))
}

/// Replaces a file in one step, and creates its directory if necessary.
pub(crate) fn write(file: &File) -> Result {
    let path = fs::canonicalize(&file.path).unwrap_or_else(|_| file.path.clone().into());
    let directory = path.parent().unwrap_or(Path::new("/"));
    create_directory(directory, 0o755)?;
    // The kubelet ignores manifests whose names start with a dot.
    let temporary = directory.join(format!(
        ".{}.new",
        path.file_name().unwrap_or_default().display()
    ));
    let _ = fs::remove_file(&temporary);
    let written = fs::OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(file.mode)
        .open(&temporary)
        .and_then(|mut new| new.write_all(file.text.as_bytes()))
        .and_then(|()| fs::rename(&temporary, &path));
    written.map_err(|error| {
        let _ = fs::remove_file(&temporary);
        path_error("open", &path, &error)
    })
}

/// Removes a file or a directory, if it exists.
pub(crate) fn remove(path: impl AsRef<Path>) -> Result {
    let removed = match fs::symlink_metadata(&path) {
        Ok(found) if found.is_dir() => fs::remove_dir_all(&path),
        Ok(_) => fs::remove_file(&path),
        Err(_) => Ok(()),
    };
    removed.map_err(|error| path_error("unlinkat", path.as_ref(), &error))
}

/// Whether a directory exists and contains something.
pub(crate) fn has_entries(path: &str) -> bool {
    fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_some())
}

/// Creates a directory in `/etc/kubernetes/tmp` whose name starts with `prefix`.
pub(crate) fn temporary_directory(prefix: &str) -> Result<String> {
    let parent = format!("{KUBERNETES}/tmp");
    let path = format!(
        "{parent}/{prefix}{}",
        u32::from_le_bytes(component::random())
    );
    create_directory(&parent, 0o700).context(format!("failed to create directory {parent:?}"))?;
    create_directory(&path, 0o700).context(format!(
        "could not create a temporary directory in {parent:?}"
    ))?;
    Ok(path)
}

/// The directory that a dry run of `command` writes to.
pub(crate) fn dry_run_directory(command: &str) -> Result<String> {
    let variable = format!("KUBEADM_{}_DRYRUN_DIR", command.to_uppercase());
    if let Some(path) = std::env::var(&variable)
        .ok()
        .filter(|path| !path.is_empty())
    {
        return Ok(path);
    }
    let path = temporary_directory(&format!("kubeadm-{command}-dryrun"))
        .context("could not create a temporary directory on dryrun")?;
    warn(
        "constants.go:627",
        &format!(
            "Using dry-run directory {path}. To override it, set the environment variable {variable}"
        ),
    );
    Ok(path)
}

pub(crate) fn is_in_path(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|directory| directory.join(program).is_file())
}

/// Runs a program, and returns its output if it succeeds.
pub(crate) fn output(program: &str, args: &[&str]) -> Result<String> {
    if !is_in_path(program) {
        return Err("executable file not found in $PATH".into());
    }
    let ended = Command::new(program)
        .args(args)
        .stdin(Stdio::null())
        .output();
    let ended = ended.map_err(|error| go::os::exec_error(program.as_bytes(), &error))?;
    match ended.status.code() {
        Some(0) => Ok(String::from_utf8_lossy(&ended.stdout).into_owned()),
        code => Err(format!("exit status {}", code.unwrap_or(-1))),
    }
}

pub(crate) fn systemctl(verb: &str, unit: &str) -> Result {
    if matches!(verb, "start" | "restart") {
        output("systemctl", &["daemon-reload"]).context("failed to reload systemd")?;
    }
    output("systemctl", &[verb, unit]).map(drop)
}

pub(crate) fn has_service(unit: &str) -> bool {
    systemctl("cat", unit).is_ok()
}

/// Stops or restarts the kubelet. A failure is only a warning.
pub(crate) fn try_kubelet(verb: &str) {
    if !is_in_path("systemctl") {
        return say!(
            "[kubelet-start] No supported init system detected, won't make sure the kubelet is running properly."
        );
    }
    let Err(error) = systemctl(verb, "kubelet") else {
        return;
    };
    if !has_service("kubelet") {
        say!(
            "[kubelet-start] Couldn't detect a kubelet service, can't make sure the kubelet is running properly."
        );
    }
    if verb == "stop" {
        warn(
            "kubelet.go:63",
            &format!(
                "[kubelet-start] WARNING: unable to stop the kubelet service momentarily: [{error}]"
            ),
        );
    } else {
        warn(
            "kubelet.go:43",
            &format!("[kubelet-start] WARNING: unable to start the kubelet service: [{error}]"),
        );
        say!("[kubelet-start] Please ensure kubelet is reloaded and running manually.");
    }
}

pub(crate) fn hostname() -> String {
    // Not from /proc, which a directory of `--rootfs` may lack.
    nix::unistd::gethostname()
        .unwrap_or_default()
        .to_string_lossy()
        .to_lowercase()
}

/// The machine's address on its default route.
pub(crate) fn default_address() -> Option<std::net::IpAddr> {
    // Connecting a UDP socket sends nothing. The address is reserved for documentation.
    let socket = std::net::UdpSocket::bind("0.0.0.0:0").ok()?;
    socket.connect("203.0.113.1:9").ok()?;
    Some(socket.local_addr().ok()?.ip())
}
